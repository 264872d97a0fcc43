"""Access logs of buckets: who asked for what stands in objects of another bucket."""

import re

from conftest import ACCESS, SECRET, client, refusal
from lib.orlop import Cluster, Node

LINE = re.compile(r'(\S+) (\S+) \[([^]]*)\] (\S+) (\S+) (\S+) (\S+) (\S+) "([^"]*)" (\S+) (\S+) (\S+) (\S+) (\S+) (\S+) "([^"]*)" "([^"]*)" .*')


def test_logs():
    with Node() as node:
        s3 = client(node.url + "/s3", ACCESS, SECRET)
        for name in ("asked", "dated", "logs"):
            s3.create_bucket(Bucket=name)
        by_day = {"TargetBucket": "logs", "TargetPrefix": "", "TargetObjectKeyFormat":
                  {"PartitionedPrefix": {"PartitionDateSource": "EventTime"}}}
        s3.put_bucket_logging(Bucket="dated", BucketLoggingStatus={"LoggingEnabled": by_day})
        assert s3.get_bucket_logging(Bucket="dated")["LoggingEnabled"] == by_day
        s3.put_object(Bucket="dated", Key="o", Body=b"")
        assert "LoggingEnabled" not in s3.get_bucket_logging(Bucket="asked")
        wanted = {"LoggingEnabled": {"TargetBucket": "logs", "TargetPrefix": "of/asked/"}}
        assert refusal(s3.put_bucket_logging, Bucket="asked", BucketLoggingStatus={"LoggingEnabled": {"TargetBucket": "none", "TargetPrefix": ""}}) \
            == ("InvalidTargetBucketForLogging", 400)
        s3.put_bucket_logging(Bucket="asked", BucketLoggingStatus=wanted)
        assert s3.get_bucket_logging(Bucket="asked")["LoggingEnabled"] == wanted["LoggingEnabled"]
        s3.put_object(Bucket="asked", Key="a b", Body=b"12345")
        s3.get_object(Bucket="asked", Key="a b")["Body"].read()
        refusal(s3.get_object, Bucket="asked", Key="none")
        s3.put_bucket_logging(Bucket="asked", BucketLoggingStatus={})
        s3.put_object(Bucket="asked", Key="unseen", Body=b"")
        node.stop()  # a clean end stores what there is
        node.start()
        s3 = client(node.url + "/s3", ACCESS, SECRET)
        names = [o["Key"] for o in s3.list_objects_v2(Bucket="logs")["Contents"]]
        folders = r"main/us-east-1/dated/(\d{4})/(\d\d)/(\d\d)/\1-\2-\3-00-00-00-[0-9A-F]{16}"
        assert re.fullmatch(folders, names.pop(0))
        assert len(names) == 1 and re.fullmatch(r"of/asked/\d{4}(-\d\d){5}-[0-9A-F]{16}", names[0])
        lines = [LINE.fullmatch(x) for x in s3.get_object(Bucket="logs", Key=names[0])["Body"].read().decode().splitlines()]
        told = [(m[2], m[5], m[7], m[8], m[10], m[11]) for m in lines if m]
        assert ("asked", "main", "REST.PUT.OBJECT", "a%20b", "200", "-") in told
        assert ("asked", "main", "REST.GET.OBJECT", "a%20b", "200", "-") in told
        assert ("asked", "main", "REST.GET.OBJECT", "none", "404", "NoSuchKey") in told
        assert len(told) == len(lines) and not any(t[3] == "unseen" for t in told)
        assert {m[4] for m in lines if m} == {"127.0.0.1"}


def test_logs_of_a_proxy():
    """Who is asked has no disks of its own."""
    with Cluster(1, 1) as c:
        proxy = c.proxies[0]
        s3 = client(f"http://127.0.0.1:{proxy.port}/s3", ACCESS, SECRET)
        for name in ("asked", "logs"):
            s3.create_bucket(Bucket=name)
        s3.put_bucket_logging(Bucket="asked", BucketLoggingStatus={"LoggingEnabled": {"TargetBucket": "logs", "TargetPrefix": ""}})
        s3.put_object(Bucket="asked", Key="o", Body=b"12345")
        proxy.stop()
        s3 = client(f"http://{c.targets[0].host}:{c.targets[0].port}/s3", ACCESS, SECRET)
        assert len(s3.list_objects_v2(Bucket="logs")["Contents"]) == 1

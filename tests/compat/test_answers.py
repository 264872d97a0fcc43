"""AIStore's clients get the answers that they expect."""

import contextlib
import hashlib
import io
import json
import pathlib
import sys
import urllib.error
import urllib.request

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from lib.node import until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "clouds"))
from double import Blob
from place import Place


def sdk(account, token):
    return boto3.client("s3", "us-east-1", endpoint_url=account.cluster.members[0].node.url + "/s3", verify=account.ca_file,
                        aws_access_key_id="any", aws_secret_access_key="any", aws_session_token=token, config=Config(signature_version="s3v4"))


def test_a_jwt_is_a_session_token(admin, user, bucket):
    s3 = sdk(user, user.token)
    for size in 0, 1, 5, 100_000, 9 << 20:
        s3.upload_fileobj(io.BytesIO(bytes(size)), bucket, str(size))
        assert s3.get_object(Bucket=bucket, Key=str(size))["Body"].read() == bytes(size)
    with pytest.raises(ClientError, match="AccessDenied"):
        s3.create_bucket(Bucket="not-permitted")
    with pytest.raises(ClientError, match="InvalidToken"):
        sdk(user, user.token[:-8] + "A" * 8).get_object(Bucket=bucket, Key="5")
    admin.orlop("token", "revoke", "-", stdin=user.token)
    with pytest.raises(ClientError, match="InvalidToken"):
        s3.get_object(Bucket=bucket, Key="5")


def test_a_jwt_with_signed_chunks_or_a_signed_url(cluster, user, bucket):
    signature = ";chunk-signature=" + "0" * 64
    head = {"Authorization": "AWS4-HMAC-SHA256 Credential=any", "X-Amz-Security-Token": user.token, "Content-Encoding": "aws-chunked",
            "X-Amz-Content-Sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "X-Amz-Decoded-Content-Length": "2"}
    link = sdk(user, user.token).generate_presigned_url("get_object", {"Bucket": bucket, "Key": "0"})
    with user.wire() as w:
        for name in "012345":
            w.expect(w.request("PUT", f"/s3/{bucket}/{name}", f"2{signature}\r\nhi\r\n0{signature}\r\n\r\n", head))
            assert w.get(bucket, name)[2] == b"hi"
    with pytest.raises(urllib.error.HTTPError) as refused:
        urllib.request.urlopen(link, context=cluster.access[0])
    assert b"A JWT cannot sign a URL" in refused.value.read()


def test_a_mirror_reports_all_copies(cluster, admin, bucket):
    said = admin.orlop("bucket", "props", "set", f"ais://{bucket}", "mirror.enabled=true", "mirror.copies=2", "--wait").stderr
    assert "stores 6 copies" in said and cluster.members[0].log().count(f"{bucket} stores 6 copies") == 1
    size = 1_234_567
    with admin.wire() as w:
        w.expect(w.put(bucket, "a", bytes(size)))
        until("six files", lambda: sum(size <= f.stat().st_size < size + 9000 for f in cluster.root.glob("*/mp*/orlop/content/*/*")) == 6)
        assert w.head(bucket, "a")[1]["Ais-Mirror-Copies"] == "6"
        assert json.loads(w.action("GET", f"/v1/buckets/{bucket}", "list", {"props": "name,copies"})[2])["entries"][0]["copies"] == 6


def test_cold_readers_is_accepted_with_a_warning(admin, bucket) -> None:
    for where in ["bucket", "props", "set", f"ais://{bucket}"], ["config", "set"]:
        for value in 8, 0:
            assert "no effect" in admin.orlop(*where, f"chunks.cold_readers={value}").stderr


def test_on_demand_is_accepted_with_a_warning(admin, bucket):
    for where in ["config", "set"], ["bucket", "props", "set", f"ais://{bucket}"]:
        for value in "true", "false":
            assert "no effect" in admin.orlop(*where, f"rate_limit.backend.on_demand={value}").stderr


def test_an_unknown_s3_operation_is_not_taken_for_another(admin, bucket):
    with admin.wire() as w:
        for method in "GET", "PUT", "DELETE":
            w.expect(w.request(method, f"/s3/{bucket}?future-setting"), 501)
            w.expect(w.request(method, f"/s3/{bucket}?future=&id=1"), 501)
        w.expect(w.put(bucket, "a", b"kept"))
        for method in "PUT", "DELETE":
            w.expect(w.request(method, f"/s3/{bucket}/a?future"), 501)
        assert w.request("GET", f"/s3/{bucket}/a?nocache")[2] == b"kept"
        w.expect(w.request("GET", f"/s3/{bucket}?prefix=&other="))


@pytest.mark.parametrize("provider", ["aws", "azure", "gcp", "oci"])
def test_uncached_objects_are_counted_and_listed(provider, monkeypatch):
    md5 = hashlib.md5(b"12345")
    if provider == "aws":
        monkeypatch.setattr(Blob, "etag", md5.hexdigest())
    with contextlib.closing(Place(provider, 1)) as s:
        s.bucket("far")["a"] = Blob(b"12345", md5=md5.digest())

        def ask(action, **value):
            return s.wire.expect(s.wire.action("GET", s.of("far"), action, value), 200, 202)[2]

        assert json.loads(ask("list", props="name,checksum"))["entries"][0]["checksum"] == md5.hexdigest()
        assert "checksum" not in json.loads(ask("list", props="name,checksum,modified"))["entries"][0]
        job = ask("summary-bck", cached=False, present=True).decode()
        (row,) = until("the summary", lambda: json.loads(ask("summary-bck", uuid=job)))
        assert (row["ObjCount"]["obj_count_remote"], row["TotalSize"]["size_all_remote_objs"]) == ("1", "5")

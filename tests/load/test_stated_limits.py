"""The limits of size and count in docs/reference/limits.md are true, at a node and through a gateway.

Each row of LIMITS sends input at the limit, which must be accepted and read back, and well past it, which must be refused for good."""

import functools
import http.client
import http.server
import io
import json
import os
import pty
import re
import subprocess
import sys
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import pytest
from botocore.exceptions import ClientError

from lib.cluster import Cluster
from lib.node import BINARY, ROOT, Node, until

KIB, MIB = 1 << 10, 1 << 20
DATA = b"data"
INDEXED = 64 * MIB // (48 + 4000)  # members with the names of member_name()


class Refused(Exception):
    def __init__(self, status, text):
        super().__init__(status, text)
        self.status = status


@pytest.fixture(scope="module")
def web():
    """The URL of a server that supports no method."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def shared_cluster(web):
    args = "--memory", "256MiB", "--s3-webhook", f"hook={web}/events", "--download-from", "127.0.0.1/32"
    with Cluster(both=3, proxies=0, targets=0, mountpaths=1, secure=True, faults=False, args=args) as started:
        yield started.rebalanced()


@pytest.fixture(scope="module")
def shared_gateway(shared_cluster):
    return shared_cluster.add_gateway(False).start()


@pytest.fixture(scope="module")
def orlop(tmp_path_factory):
    """The Python package."""
    folder = tmp_path_factory.mktemp("python")
    subprocess.run([ROOT / "python/build-in-place", folder], check=True)
    sys.path.insert(0, str(folder))
    return __import__("orlop")


@pytest.fixture(autouse=True)
def many_headers(monkeypatch):
    monkeypatch.setattr(http.client, "_MAXHEADERS", 20_000)


class Client:
    """An administrator's clients at one node or gateway."""

    def __init__(self, admin, at, bucket, orlop, web):
        self.admin, self.at, self.bucket, self.web = admin, at, bucket, web
        self.wire, self.s3 = admin.wire(at), admin.s3(at)
        self.python = orlop.Bucket(f"ais://{bucket}", endpoint=at.node.url, token=admin.token, ca_file=admin.ca_file, patience=0)
        self.path = self.wire.path(bucket, "a")

    def native(self, method, path, body=None, headers=None):
        status, _, text = self.wire.request(method, path, json.dumps(body) if isinstance(body, dict) else body, headers)
        if status >= 300:
            raise Refused(status, text[:300])
        return text

    def put(self, name="a", headers=None):
        self.native("PUT", self.wire.path(self.bucket, name), DATA, headers)

    def reads(self, name="a", data=DATA, metadata=None):
        uri = f"ais://{self.bucket}/{name}"
        assert self.admin.orlop("cat", uri, stdin=b"", at=self.at).stdout == self.python.get(name) == data
        if metadata:
            assert metadata.items() <= self.python.info(name).metadata.items()
            assert metadata.items() <= self.admin.json("stat", uri, at=self.at)["custom"].items()


# ---- objects and buckets


def object_name(c, n):
    c.put("n" * n)
    c.reads("n" * n)


def bucket_name(c, n):
    name = c.bucket.ljust(n, "n")
    c.native("POST", f"/v1/buckets/{name}", {"action": "create-bck"})
    c.admin.orlop("ls", f"ais://{name}", at=c.at)


def s3_bucket_name(c, n):
    c.s3.create_bucket(Bucket=c.bucket.ljust(n, "n"))
    c.admin.orlop("ls", f"ais://{c.bucket.ljust(n, 'n')}", at=c.at)


def complete(c, parts):
    where = {"Bucket": c.bucket, "Key": "a"}
    where["UploadId"] = c.s3.create_multipart_upload(**where)["UploadId"]
    sent = [{"PartNumber": n, "ETag": c.s3.upload_part(PartNumber=n, Body=data, **where)["ETag"]} for n, data in parts.items()]
    c.s3.complete_multipart_upload(MultipartUpload={"Parts": sent}, **where)
    c.reads(data=b"".join(parts.values()))


def part_number(c, n):
    complete(c, {n: DATA})


def part_size(c, n):
    complete(c, {1: bytes(n), 2: DATA})


def s3_metadata(c, n):
    """In as many keys as a request has room for."""
    metadata = {f"k{i:02}": "v" for i in range(85)}
    metadata["k00"] *= n - 4 * 85 + 1
    c.s3.put_object(Bucket=c.bucket, Key="a", Body=DATA, Metadata=metadata)
    assert c.s3.get_object(Bucket=c.bucket, Key="a")["Metadata"] == metadata
    c.reads(metadata={f"x-amz-meta-{key}": value for key, value in metadata.items()})


def short_keys(size):
    """Each takes 8 bytes."""
    return {f"k{i:04}": "v" for i in range(size // 8)}


def native_metadata(c, n):
    c.put()
    c.native("PATCH", c.path, {"value": short_keys(n)})
    c.reads(metadata=short_keys(n))
    assert c.s3.get_object(Bucket=c.bucket, Key="a")["Body"].read() == DATA


def metadata_of_patches(c, n):
    c.put()
    pairs = list(short_keys(n).items())
    for i in range(0, len(pairs), 256):
        c.native("PATCH", c.path, {"value": dict(pairs[i : i + 256])})
    c.s3.put_object_tagging(Bucket=c.bucket, Key="a", Tagging={"TagSet": tag_set(10)})  # They do not count.
    c.reads(metadata=dict(pairs))


def metadata_of_puts(c, n):
    """A native PUT retains the keys of the object that it replaces."""
    metadata = {f"k{i:02}": "v" * (KIB - 6) for i in range(n // KIB)}
    for key, value in metadata.items():
        c.put(headers={"Ais-Custom-Md": f"{key}={value}"})
    c.reads(metadata=metadata)


def tag_set(n):
    return [{"Key": f"{i:03}".ljust(128, "k"), "Value": "v" * 256} for i in range(n)]


def object_tags(c, n):
    c.put()
    c.s3.put_object_tagging(Bucket=c.bucket, Key="a", Tagging={"TagSet": tag_set(n)})
    assert c.s3.get_object_tagging(Bucket=c.bucket, Key="a")["TagSet"] == tag_set(n)
    c.reads()


def bucket_works(c):
    c.admin.orlop("bucket", "head", f"ais://{c.bucket}", at=c.at)
    c.put()
    c.reads()


def bucket_tags(c, n):
    c.s3.put_bucket_tagging(Bucket=c.bucket, Tagging={"TagSet": tag_set(n)})
    assert c.s3.get_bucket_tagging(Bucket=c.bucket)["TagSet"] == tag_set(n)
    bucket_works(c)


def policy(c, n):
    statement = {"Sid": "", "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{c.bucket}/public"}
    document = {"Version": "2012-10-17", "Statement": [statement]}
    statement["Sid"] = "s" * (n - len(json.dumps(document)))
    c.s3.put_bucket_policy(Bucket=c.bucket, Policy=json.dumps(document))
    assert json.loads(c.s3.get_bucket_policy(Bucket=c.bucket)["Policy"]) == document
    bucket_works(c)


def lifecycle_rules(c, n, id_size=4):
    rules = [{"ID": f"{i:0{id_size}}", "Status": "Enabled", "Filter": {"Prefix": f"{i}/"}, "Expiration": {"Days": 9}} for i in range(n)]
    c.s3.put_bucket_lifecycle_configuration(Bucket=c.bucket, LifecycleConfiguration={"Rules": rules})
    assert c.s3.get_bucket_lifecycle_configuration(Bucket=c.bucket)["Rules"] == rules
    bucket_works(c)


def rules_size(c, n):
    lifecycle_rules(c, n // 400, 255)  # The XML of such a rule has just under 400 bytes.


def cors_rules(c, n):
    rules = [{"AllowedMethods": ["GET"], "AllowedOrigins": [f"https://{i}.example"]} for i in range(n)]
    c.s3.put_bucket_cors(Bucket=c.bucket, CORSConfiguration={"CORSRules": rules})
    assert c.s3.get_bucket_cors(Bucket=c.bucket)["CORSRules"] == rules
    bucket_works(c)


def notification_rules(c, n):
    rule = {"QueueArn": "arn:aws:sqs:us-east-1:1:hook", "Events": ["s3:ObjectCreated:*"]}
    rules = [{**rule, "Id": str(i), "Filter": {"Key": {"FilterRules": [{"Name": "prefix", "Value": f"{i}/"}]}}} for i in range(n)]
    c.s3.put_bucket_notification_configuration(Bucket=c.bucket, NotificationConfiguration={"QueueConfigurations": rules})
    assert len(c.s3.get_bucket_notification_configuration(Bucket=c.bucket)["QueueConfigurations"]) == n
    bucket_works(c)


def grants(c, n):
    c.put()
    owner = c.s3.get_object_acl(Bucket=c.bucket, Key="a")["Owner"]
    grant = {"Grantee": {"Type": "CanonicalUser", "ID": owner["ID"]}, "Permission": "READ"}
    c.s3.put_object_acl(Bucket=c.bucket, Key="a", AccessControlPolicy={"Owner": owner, "Grants": [grant] * n})
    assert c.s3.get_object_acl(Bucket=c.bucket, Key="a")["Grants"]
    c.reads()


# ---- requests


def send_head(c, count=0, size=0):
    """A request with exactly so many headers or bytes. It is sent to a name of each node, to be relayed and redirected."""
    for name in "abcdef":
        path = c.wire.path(c.bucket, name)
        headers = {"Host": "localhost", "Authorization": f"Bearer {c.admin.token}", "Content-Length": "4", "Accept-Encoding": "identity",
                   "Orlop-Relay": "always"}
        headers |= {f"X-{i}": "v" for i in range(count - len(headers))}
        if size:
            lines = [f"PUT {path} HTTP/1.1", *(f"{key}: {value}" for key, value in headers.items()), "X-Pad: ", "", ""]
            headers["X-Pad"] = "p" * (size - len("\r\n".join(lines)))
        c.native("PUT", path, DATA, headers)
    c.reads()


def header_count(c, n):
    send_head(c, count=n)


def head_size(c, n):
    send_head(c, size=n)


def request_line(c, n):
    path = "/v1/health?pad="
    c.native("GET", path + "p" * (n - len(f"GET {path} HTTP/1.1")))


def json_body(c, n):
    c.put()
    c.native("PATCH", c.path, json.dumps({"value": {"k": "v"}}).ljust(n))
    c.reads(metadata={"k": "v"})


def deleted_keys(c, n):
    c.put("0")
    deleted = c.s3.delete_objects(Bucket=c.bucket, Delete={"Objects": [{"Key": str(i)} for i in range(n)]})["Deleted"]
    assert len(deleted) == n and "0" not in c.python


def batch_entries(c, n):
    c.put()
    if n > 65_536:  # The clients would not send it.
        c.native("GET", f"/v1/ml/moss/{c.bucket}", {"in": [{"objname": "a"}] * n, "strm": True, "mime": ".tar"})
    assert [bytes(data) for data in c.python.get_many(["a"] * n)] == [DATA] * n


def download(c, **request):
    job = json.loads(c.native("POST", "/v1/download", {"bucket": {"name": c.bucket}, **request}))
    c.native("DELETE", "/v1/download/abort", job)
    c.native("GET", "/v1/download", job)
    c.admin.orlop("job", "ls", at=c.at)


def download_urls(c, n):
    download(c, type="range", template=f"{c.web}/{{1..{n}}}")


def download_size(c, n):
    download(c, type="multi", objects=[f"{c.web}/{i}".ljust(500, "n") for i in range(n // 512)])


def listing_page(c, n):
    """A larger page is cut, and not refused."""
    if n <= 1000:
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda i: c.python.put(f"{i:04}", b""), range(1001)))
    page = c.s3.list_objects_v2(Bucket=c.bucket, MaxKeys=n)
    assert page["KeyCount"] == 1000 and page["IsTruncated"] and len(c.python.names()) == 1001
    if page["KeyCount"] < n:
        raise Refused(200, "cut")


def presigned_lifetime(c, n):
    c.put()
    url = c.s3.generate_presigned_url("get_object", {"Bucket": c.bucket, "Key": "a"}, ExpiresIn=n)
    connection = http.client.HTTPSConnection(c.at.host, c.at.port, context=c.admin.cluster.access.tls)
    connection.request("GET", url[url.index("/s3/") :])
    response = connection.getresponse()
    if (body := response.read()) != DATA:
        raise Refused(response.status, body)


def member_name(i):
    return f"{i:06}".ljust(4000, "n")


@functools.cache
def shard(members):
    with tarfile.open(fileobj=(file := io.BytesIO()), mode="w:gz", format=tarfile.GNU_FORMAT, compresslevel=1) as tar:
        for i in range(members):
            info = tarfile.TarInfo(member_name(i))
            info.size = 6
            tar.addfile(info, io.BytesIO(b"%06d" % i))
    return file.getvalue()


def shard_index(c, n):
    """Past the limit, only the listing is refused."""
    c.python.put("a.tgz", shard(n))
    wanted = range(n - 1, 0, -n // 8)
    assert [bytes(data) for data in c.python.get_many([("a.tgz", member_name(i)) for i in wanted])] == [b"%06d" % i for i in wanted]
    assert c.python.get("a.tgz", member=member_name(n - 1)) == b"%06d" % (n - 1)
    listed = c.admin.orlop("shard", "ls", f"ais://{c.bucket}/a.tgz", status=None, at=c.at)
    if "limited to 64 MiB" in listed.stderr:
        raise Refused(listed.returncode, listed.stderr)
    assert listed.stdout.split() == [member_name(i) for i in range(n)], listed.stderr


class Limit(NamedTuple):
    item: str  # in limits.md
    stated: str  # there
    send: object
    within: int
    past: int
    status: int


RULES = "lifecycle rules; CORS rules; notification rules; ACL grants"
HEAD = "request line; all headers; number of headers"
LIMITS = [
    Limit("object name", "1,024 bytes", object_name, 1024, 4000, 400),
    Limit("bucket name", "64 characters", bucket_name, 64, 200, 400),
    Limit("bucket name", "63 through S3", s3_bucket_name, 63, 200, 400),
    Limit("parts per multipart upload", "10,000", part_number, 10_000, 100_000, 400),
    Limit("parts per multipart upload", "at least 5 MiB", part_size, 5 * MIB, MIB, 400),
    Limit("user metadata per object", "2 KiB through S3", s3_metadata, 2 * KIB, 20 * KIB, 400),
    Limit("user metadata per object", "8 KiB", native_metadata, 8 * KIB, 70 * KIB, 400),
    Limit("user metadata per object", "8 KiB", metadata_of_patches, 8 * KIB, 32 * KIB, 400),
    Limit("user metadata per object", "8 KiB", metadata_of_puts, 8 * KIB, 32 * KIB, 400),
    Limit("tags", "10 per object", object_tags, 10, 100, 400),
    Limit("tags", "50 per bucket", bucket_tags, 50, 500, 400),
    Limit("bucket policy", "20 KiB", policy, 20 * KIB, 200 * KIB, 400),
    Limit(RULES, "1,000", lifecycle_rules, 1000, 3000, 400),
    Limit(RULES, "; 100", cors_rules, 100, 1000, 400),
    Limit(RULES, "; 100", notification_rules, 100, 500, 400),
    Limit(RULES, "; 100", grants, 100, 1000, 400),
    Limit(RULES, "256 KiB", rules_size, 256 * KIB, 390 * KIB, 400),
    Limit(HEAD, "16 KiB", request_line, 16 * KIB, 32 * KIB, 414),
    Limit(HEAD, "64 KiB", head_size, 64 * KIB, 80 * KIB, 431),
    Limit(HEAD, "; 100", header_count, 100, 101, 431),
    Limit("JSON request body", "1 MiB", json_body, MIB, 2 * MIB, 413),
    Limit("keys per S3 DeleteObjects", "1,000", deleted_keys, 1000, 10_000, 400),
    Limit("entries per get-batch", "65,536", batch_entries, 65_536, 600_000, 413),
    Limit("listing page", "1,000 keys", listing_page, 1000, 10_000, 200),
    Limit("URLs per download request", "100,000", download_urls, 100_000, 1_000_000, 400),
    Limit("URLs per download request", "512 KiB", download_size, 512 * KIB, 900 * KIB, 413),
    Limit("lifetime of a presigned URL", "7 days", presigned_lifetime, 7 * 86400, 70 * 86400, 400),
    Limit("index of one shard", "64 MiB", shard_index, INDEXED, INDEXED * 5 // 4, 1),
]
# No single request reaches the other limits of these tables: they depend on the disks, on history, or on concurrent requests.
OTHERS = {
    "object size",
    "versions of one name in a replicated bucket",
    "retained deleted buckets",
    "users, roles and keys in a backup",
    "objects that a get-batch keeps open on each target",
    "concurrent POST form uploads per node",
    "`x-amz-client-token` values of renames that a target remembers",
    "lists of names of all running jobs",
    "names of unavailable objects in a health report",
    "failed objects of a job that a target logs",
}


def stated_limits():
    page = (ROOT / "docs/reference/limits.md").read_text()
    tables = re.findall(r"^\| Item \| Limit \|\n(.*?)\n\n", page[: page.index("## Cluster\n")], re.M | re.S)
    return dict(re.findall(r"^\| (.*?) \| (.*) \|$", "\n".join(tables), re.M))


def test_the_table_has_every_stated_limit():
    stated = stated_limits()
    assert stated.keys() == {limit.item for limit in LIMITS} | OTHERS
    assert [limit for limit in LIMITS if limit.stated not in stated[limit.item]] == []


@pytest.mark.parametrize("through", ["node", "gateway"])
@pytest.mark.parametrize("limit", LIMITS, ids=lambda limit: limit.send.__name__)
def test_a_limit_is_true(cluster, shared_gateway, admin, bucket, orlop, web, limit, through):
    c = Client(admin, shared_gateway if through == "gateway" else cluster.members[0], bucket, orlop, web)
    limit.send(c, limit.within)
    with pytest.raises((Refused, ClientError)) as refusal:
        limit.send(c, limit.past)
    e = refusal.value
    assert (e.status if isinstance(e, Refused) else e.response["ResponseMetadata"]["HTTPStatusCode"]) == limit.status, e


# ---- what happens beyond a limit


def test_a_batch_reads_each_shard_without_an_index_once():
    count = INDEXED + 1
    with Node(args=["--log-level", "info,flow=debug"]) as node, node.wire(120) as w:
        w.expect(w.create_bucket("shards"))
        data = shard(count)
        for name in "a.tgz", "b.tgz":
            w.expect(w.put("shards", name, data))
        wanted = [(name, i) for i in range(count - 1, 0, -600) for name in ("a.tgz", "b.tgz")]
        entries = [{"objname": name, "archpath": "./" * (i % 2) + member_name(i)} for name, i in wanted]
        for _ in range(2):
            body = w.expect(w.request("GET", "/v1/ml/moss/shards", json.dumps({"in": entries, "strm": True, "mime": ".tar"})))[2]
            with tarfile.open(fileobj=io.BytesIO(body)) as tar:
                assert [tar.extractfile(member).read() for member in tar] == [b"%06d" % i for _, i in wanted]
        assert node.log().count("reading a whole shard") == 4
        assert node.log().count("a.tgz has no index") == node.log().count("b.tgz has no index") == 1


def cli(node, *words, **options):
    return subprocess.run([BINARY.removesuffix("d"), *words, "--endpoint", node.url], check=True, **options)


def test_refusals_do_not_flood_the_log():
    with Node() as node, node.wire() as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.put("data", "a", DATA))
        cli(node, "quota", "set", "ais://data", "--requests", "1")
        before = node.log()
        for path, status in ("/v1/objects/data/a", 429), ("/s3/data/a", 503):
            assert sum(w.request("GET", path)[0] == status for _ in range(300)) > 100
        assert "request " not in node.log().removeprefix(before)


def test_jobs_with_errors_do_not_flood_the_log():
    with Node() as node, node.wire() as w:
        w.expect(w.create_bucket("data"))
        body = json.dumps({"action": "delete-listrange", "value": {"objnames": ["a", "b"]}})
        for _ in range(150):
            w.expect(w.request("DELETE", "/v1/buckets/data", body))
        until("the errors of 100 jobs", lambda: node.log().count("/b doesn't exist") >= 100)
        assert node.log().count("/b doesn't exist") < 150


def test_file_attributes_have_room_beside_full_metadata():
    with Node() as node, node.wire() as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.put("data", "a", DATA))
        path = "/v1/objects/data/a"
        w.expect(w.request("PATCH", path, json.dumps({"value": {"k": "v" * 8188}})))
        for value, status in ("1577836800.000000000", 200), ("1" * 100, 400):
            assert w.request("PUT", path, DATA, {"Ais-Custom-Md": f"x-amz-meta-mtime={value}"})[0] == status


def test_python_escapes_the_names_in_its_warnings(orlop, caplog):
    with Node() as node:
        bucket = orlop.Bucket("ais://runs", endpoint=node.url).create()
        bucket.put("run/a\u009b2J\u202e-step-5/notes.txt", DATA)
        assert orlop.checkpoints.newest("ais://runs/run", endpoint=node.url) is None
    assert r"a\x9b2J\u202e-step-5" in caplog.text


def test_names_reach_no_log_or_terminal_unescaped():
    name = "a\u009b2J\u202egpj.é"
    with Node() as node, node.wire() as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.put("data", name, DATA))
        cli(node, "config", "set", "log.requests=all")
        w.conn.sock.sendall(f"GET /v1/objects/data/{name} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
        w.close()
        until("the request's line", lambda: w.get("data", name) and "gpj" in node.log())
        assert not re.search("[\u009b\u202e]", node.log())
        reader, terminal = pty.openpty()
        cli(node, "ls", "ais://data", stdout=terminal)
        assert "a??2J???gpj.é" in os.read(reader, 4096).decode()

"""The requests of AIStore 5.3 are obeyed or refused, and listings and types are those of that release."""

import hashlib
import io
import json
import random
import tarfile

import pytest
from aistore.sdk import Client, ListObjectFlag

from lib.orlop import Node
from lib.wire import JSON

NO_RECURSION = "2048"


@pytest.fixture
def sdk_bucket(cluster, folder_user, bucket, monkeypatch):
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", folder_user.ca_file)
    return Client(cluster.members[0].node.url, ca_cert=folder_user.ca_file, token=folder_user.token).bucket(bucket)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return f"{crc ^ 0xFFFFFFFF:08x}"


@pytest.mark.parametrize("kind", ["crc32c", "md5", "sha256", "xxhash2"])
def test_the_checksum_of_a_completion(folder_user, bucket, kind):
    with folder_user.wire() as w:
        of_bucket = w.expect(w.put(bucket, "team/whole", b"one two"))[1]["Ais-Checksum-Value"]
        right = {"crc32c": crc32c(b"one two"), "xxhash2": of_bucket}.get(kind) or hashlib.new(kind, b"one two").hexdigest()
        w.expect(w.put(bucket, "team/o", b"old"))
        upload = w.upload_create(bucket, "team/o")[1]
        for number, part in enumerate((b"one ", b"two"), 1):
            w.expect(w.upload_part(bucket, "team/o", upload, number, part))
        message = json.dumps({"action": "mpt-complete", "value": [{"part-number": n, "etag": ""} for n in (1, 2)]})

        def complete(value):
            headers = {**JSON, "Ais-Checksum-Type": kind, "Ais-Checksum-Value": value}
            return w.request("POST", f"{w.path(bucket, 'team/o')}?uploadId={upload}", message, headers)

        status, _, body = complete("0" * len(right))
        assert status == 400 and right.encode() in body, body
        assert w.get(bucket, "team/o")[2] == b"old"
        w.expect(complete(right.upper()))
        assert w.get(bucket, "team/o")[2] == b"one two"


def test_metadata_in_a_listing(sdk_bucket, admin, bucket):
    stored = {"recorded": "2027-01-09 12:30:00", "share": "50%20", "both": "50%20 a:b", "odd: key": "x", "time": "12:30"}
    with admin.wire() as w:
        w.expect(w.put(bucket, "team/o", b"x"))
        w.expect(w.action("PATCH", w.path(bucket, "team/o"), "", stored))
    assert sdk_bucket.list_all_objects(prefix="team/", props="name,custom")[0].custom_metadata == stored


def test_only_the_members_of_archives(sdk_bucket):
    with tarfile.open(fileobj=(shard := io.BytesIO()), mode="w") as archive:
        archive.addfile(tarfile.TarInfo("cat.jpg"))
    for name, data in {"a.txt": b"x", "b.txt": b"x", "c.tar": shard.getvalue(), "d/e.tar": shard.getvalue()}.items():
        sdk_bucket.object(f"team/{name}").get_writer().put_content(data)

    def listed(*flags, size=0):
        return [e.name for e in sdk_bucket.list_all_objects(prefix="team/", page_size=size, flags=[ListObjectFlag.IN_ARCH_ONLY, *flags])]

    assert listed() == listed(size=1) == ["team/c.tar/cat.jpg", "team/d/e.tar/cat.jpg"]
    assert listed(ListObjectFlag.NO_RECURSION) == ["team/c.tar/cat.jpg"]


def one_level(names, prefix, opens):
    """With `opens`, the folder that the prefix names is replaced by its entries."""
    def entry(name):
        skip = len(prefix) + (opens and name.startswith(prefix + "/"))
        return name[: name.find("/", skip) + 1] or name

    return sorted({entry(name) for name in names if name.startswith(prefix)})


def pages(w, bucket, query="", headers=JSON, **message):
    found, token = [], ""
    while True:
        body = json.dumps({"action": "list", "value": {"flags": NO_RECURSION, "continuation_token": token, **message}})
        page = json.loads(w.expect(w.request("GET", f"/v1/buckets/{bucket}{query}", body, headers))[2])
        assert len(page["entries"] or []) <= message["pagesize"]
        found += [e["name"] for e in page["entries"] or []]
        if not (token := page["continuation_token"]):
            return found


def test_the_siblings_of_a_folder(folder_user, bucket, seed):
    rng = random.Random(seed)
    names = {"team/" + "/".join(rng.choices(["a", "a-1", "a.b", "a0", "ab"], k=rng.randint(1, 3))) for _ in range(40)}
    names |= {"team/a/x", "team/a-1", "team/ab/y"}
    with folder_user.wire() as w:
        for name in names:
            w.expect(w.put(bucket, name, b""))
        for prefix in "team/a", "team/a/a", "team/ab", "team/a-", "team/none":
            wanted = one_level(names, prefix, opens=True)
            inside = one_level(names, prefix + "/", opens=False) or wanted
            for size in 1, 2, 3, 100:
                assert pages(w, bucket, prefix=prefix, pagesize=size) == wanted, (prefix, size)
                assert pages(w, bucket, "?as-folder=true", prefix=prefix, pagesize=size) == inside, (prefix, size)
            assert pages(w, bucket, headers={**JSON, "User-Agent": "orlop/0.8.0"}, prefix=prefix, pagesize=2) == inside
            for at, after in enumerate(wanted, 1):
                assert pages(w, bucket, prefix=prefix, pagesize=100, start_after=after) == wanted[at:], (prefix, after)
    listed = [json.loads(line)["name"] for line in folder_user.orlop("--json", "ls", f"ais://{bucket}/team/a").stdout.splitlines()]
    assert listed == one_level(names, "team/a/", opens=False)


def test_an_attached_cluster(admin):
    names = ["a-1", "a/x", "a/y/z", "a/z", "ab/c"]
    with Node() as node, node.wire() as far, admin.wire() as w:
        far.expect(far.create_bucket("data"))
        for name in names:
            far.expect(far.put("data", name, b"x"))
        attach = {"Ais-Remote-Ais-Alias": "far", "Ais-Remote-Ais-Url": node.url}
        w.expect(w.request("PUT", "/v1/cluster/attach?what=remote", None, attach))
        for size in 1, 2, 3, 4, 100:
            assert pages(w, "data", "?namespace=@far", prefix="a", pagesize=size) == one_level(names, "a", opens=True)
        status, _, body = w.action("POST", "/v1/buckets/data?namespace=@far&tid=t1", "prefetch-listrange", {"template": ""})
        assert status == 400 and b"tid" in body, body
        w.expect(w.request("PUT", "/v1/cluster/detach?what=remote", None, attach))


def test_an_unknown_flag_of_a_listing(user, bucket):
    with user.wire() as w:
        status, _, body = w.action("GET", f"/v1/buckets/{bucket}", "list", {"flags": str(1 << 17 | 1)})
    assert status == 400 and b"131072" in body, body


@pytest.mark.parametrize("mime", ["application/gzip", "Application/X-GZIP", ".tar.gz"])
def test_a_batch_as_gzip(user, bucket, mime):
    with user.wire() as w:
        w.expect(w.put(bucket, "o", b"x"))
        message = json.dumps({"in": [{"objname": "o"}], "mime": mime, "strm": True})
        _, headers, body = w.expect(w.request("GET", f"/v1/ml/moss/{bucket}", message, JSON))
    with tarfile.open(fileobj=io.BytesIO(body), mode="r:gz") as archive:
        assert archive.getnames() == [f"{bucket}/o"]
    assert json.loads(user.orlop("--json", "job", "show", headers["Ais-Xaction-Id"]).stdout.splitlines()[0])["snap"]["kind"] == "get-batch"


def test_the_stored_content_type(folder_user, bucket, gateway):
    folder_user.orlop("put", "--content-type=text/html", "-", f"ais://{bucket}/team/page", stdin="<script>")
    with folder_user.wire() as w, folder_user.wire(gateway) as far:
        w.expect(w.put(bucket, "team/native", b"<svg>", {"Ais-Custom-Md": "Content-Type=image/svg+xml"}))
        w.expect(w.put(bucket, "team/plain", b"<script>", {"Content-Type": "text/html"}))
        for name, wanted in ("team/page", "text/html"), ("team/native", "image/svg+xml"):
            ranged = w.request("GET", w.path(bucket, name), None, {"Range": "bytes=1-2"})
            for _, headers, _ in [ranged, w.head(bucket, name), *(at.get(bucket, name) for at in (w, w, w, far, far))]:
                assert headers.get_all("Content-Type") == [wanted]
                assert (headers["Content-Security-Policy"], headers["X-Content-Type-Options"]) == ("sandbox", "nosniff")
        assert w.get(bucket, "team/plain")[1]["Content-Type"] == "application/octet-stream"

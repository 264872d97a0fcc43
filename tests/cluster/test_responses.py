"""The response to a write is true: its headers are obeyed or refused, it names the right objects, and it can be repeated."""

import concurrent.futures
import json
import re

import pytest

DATA = b"the data"


@pytest.fixture(scope="module")
def gateways(shared_cluster):
    return [shared_cluster.add_gateway(trusted).start() for trusted in (False, True)]


@pytest.fixture
def wires(cluster, admin, gateways):
    """Clients at every node, so that one is at the owner, and at both kinds of gateway."""
    opened = [admin.wire(at) for at in (*cluster.members, *gateways)]
    yield opened
    for w in opened:
        w.close()


def field(reply, name):
    return re.search(f"<{name}>(.*?)</{name}>", reply[2].decode())[1]


def read(w, path):
    return w.expect(w.request("GET", path))[2]


@pytest.mark.parametrize("header", ["x-amz-rdma-token", "X-Minio-Rdma-Request"])
def test_a_write_by_rdma_is_declined(wires, bucket, header):
    path, rdma = f"/s3/{bucket}/model.pt", {header: "0102030405060708:00100000"}
    wires[0].expect(wires[0].request("PUT", path, DATA))
    upload = field(wires[0].request("POST", path + "?uploads"), "UploadId")
    for w in wires:
        for target in path, f"{path}?uploadId={upload}&partNumber=1":
            _, head, body = w.expect(w.request("PUT", target, b"", rdma), 501)
            assert (head["x-amz-rdma-reply"], head["ETag"]) == ("501", None) and b"RDMA" in body
        w.expect(w.request("PUT", f"/v1/objects/{bucket}/model.pt", b"", rdma), 501)
        _, head, body = w.expect(w.request("GET", path, None, rdma))
        assert (head["x-amz-rdma-reply"], body) == (None, DATA)
    assert b"<Part>" not in read(wires[0], f"{path}?uploadId={upload}")


def test_headers_that_must_not_be_ignored(wires, bucket):
    s3, native = f"/s3/{bucket}/o", f"/v1/objects/{bucket}/o"
    since, piece = {"If-Unmodified-Since": "Sat, 01 Jan 2000 00:00:00 GMT"}, {"Content-Range": "bytes 4-6/8"}
    copy = {"x-amz-copy-source": f"{bucket}/other"}
    refused = [("PUT", s3, b"new", since), ("PUT", s3, b"new", piece), ("PUT", s3, b"new", {"Content-Range": "bytes 0-2/8"}),
               ("PUT", s3, b"", {**copy, **since}), ("PUT", s3, b"", {**copy, "x-amz-copy-source-range": "bytes=0-1"}),
               ("DELETE", s3, None, since), ("DELETE", s3, None, {"If-None-Match": "*"}), ("POST", s3 + "?uploads", None, since),
               ("PUT", s3 + "?tagging", b"<Tagging><TagSet/></Tagging>", {"If-Match": '"0"'}),
               ("POST", f"/s3/{bucket}", b"--x--", {"Content-Type": "multipart/form-data; boundary=x", "If-None-Match": "*"}),
               ("PUT", native, b"new", piece), ("PUT", native, b"", copy), ("PUT", native, b"new", {"x-amz-write-offset-bytes": "8"}),
               ("PUT", native, b"new", {"x-amz-server-side-encryption": "AES256"}),
               ("PUT", native, b"new", {"x-amz-object-lock-legal-hold": "ON"}), ("DELETE", native, None, {"x-amz-if-match-size": "1"})]
    wires[0].expect(wires[0].request("PUT", f"/s3/{bucket}/other", b"other"))
    for w in wires:
        for path in s3, native:  # these headers change nothing
            w.expect(w.request("PUT", path, DATA, {"Content-Range": "bytes 0-7/8", "x-amz-unknown": "1", "x-minio-source-mtime": "1"}))
        for request in refused:
            status, _, body = w.request(*request)
            assert status == 501 and list(request[3])[-1].encode() in body, (request, body)
        assert read(w, s3) == DATA


def test_the_start_of_an_upload_checks_its_condition(wires, bucket):
    """MinIO's SDKs send it only there."""
    path, w = f"/s3/{bucket}/o", wires[0]
    w.expect(w.request("POST", path + "?uploads", None, {"If-None-Match": "*"}))
    etag = w.expect(w.request("PUT", path, DATA))[1]["ETag"]
    for w in wires:
        for condition, status in ({"If-None-Match": "*"}, 412), ({"If-Match": '"0"'}, 412), ({"If-Match": etag}, 200):
            w.expect(w.request("POST", path + "?uploads", None, condition), status)


def etag_of(w, path):
    return w.expect(w.request("HEAD", path + "?props=etag" * path.startswith("/v1/")))[1]["ETag"]


def check_native_conditions(w, bucket, data):
    path, s3 = f"/v1/objects/{bucket}/o", f"/s3/{bucket}/o"
    w.expect(w.request("PUT", path, data, {"If-Match": "*"}), 412)
    w.expect(w.request("DELETE", path, None, {"If-Match": "*"}), 404)
    first = w.expect(w.request("PUT", path, data, {"If-None-Match": "*"}))[1]["ETag"]
    assert first == etag_of(w, path)
    for false in ({"If-None-Match": "*"}, {"if-none-match": "*"}, {"If-Match": '"0"'}, {"If-None-Match": first},
                  {"If-None-Match": etag_of(w, s3)}, {"If-Match": first, "If-None-Match": first}):
        w.expect(w.request("PUT", path, b"late", false), 412)
        w.expect(w.request("DELETE", path, None, false), 412)
    assert read(w, path) == data
    for i, true in enumerate([lambda: {"If-Match": etag_of(w, path)}, lambda: {"If-Match": f'"0", {etag_of(w, s3)}'},
                              lambda: {"If-Match": "*"}, lambda: {"If-None-Match": first}]):
        w.expect(w.request("PUT", path, data + b"%d" % i, true()))
        assert read(w, path) == data + b"%d" % i
    w.expect(w.request("PUT", path, b"late", {"If-Match": first}), 412)
    w.expect(w.request("DELETE", path, None, {"If-Match": etag_of(w, s3)}))
    w.expect(w.request("HEAD", path), 404)


def test_native_conditions(wires, bucket):
    for w in wires:
        check_native_conditions(w, bucket, DATA)
    check_native_conditions(wires[-1], bucket, bytes(5 << 20))  # a trusted gateway writes this size itself


def test_one_of_several_native_writers_wins(wires, bucket):
    path = f"/v1/objects/{bucket}/o"
    condition = {"If-None-Match": "*"}
    with concurrent.futures.ThreadPoolExecutor(len(wires)) as pool:
        for _ in range(5):
            replies = list(pool.map(lambda w, c=condition: w.request("PUT", path, b"%d" % id(w), c), wires))
            assert sorted(r[0] for r in replies) == [200] + [412] * (len(wires) - 1)
            winner = next(i for i, r in enumerate(replies) if r[0] == 200)
            assert read(wires[0], path) == b"%d" % id(wires[winner])
            condition = {"If-Match": replies[winner][1]["ETag"]}


def test_a_native_copy_if_absent(wires, bucket):
    path, absent = f"/v1/objects/{bucket}/", {"If-None-Match": "*"}
    for size in 10, 300_000:
        wires[0].expect(wires[0].request("PUT", path + "first", b"1" * size))
        wires[0].expect(wires[0].request("PUT", path + "second", b"2" * size))
        for i, w in enumerate(wires * 3):
            name = f"copy-{size}-{i}"
            query = f"?object_to=ais/@%23/{bucket}/{name}"
            w.expect(w.request("PUT", path + "first" + query, None, absent))
            w.expect(w.request("PUT", path + "second" + query, None, absent), 412)
            w.expect(w.request("PUT", path + name + query, None, absent), 412)
            w.expect(w.request("PUT", path + "second" + query, None, {"If-None-Match": '"0"'}), 501)
            for other in "&what-fits=true", "&etl_name=x", "&append_type=append", "&archpath=a":
                w.expect(w.request("PUT", path + "second" + query + other, None, absent), 501)
            assert read(w, path + name) == b"1" * size


def test_other_native_changes_obey_or_refuse(wires, bucket):
    path, false = f"/v1/objects/{bucket}/o", {"If-Match": '"0"'}
    wires[0].expect(wires[0].request("PUT", path, DATA))
    for w in wires:
        upload = path + "?uploadId=" + w.expect(w.action("POST", path, "mpt-upload"))[2].decode()
        for method, target, body in (("PUT", path + "?append_type=append", "x"), ("PUT", path + "?archpath=a", "x"),
                                     ("PUT", f"{path}?object_to=ais/@%23/{bucket}/copy", None), ("PUT", upload + "&partNumber=1", "x"),
                                     ("PATCH", path, '{"value": {"a": "b"}}'), ("POST", path, '{"action": "rename-obj", "name": "p"}'),
                                     ("DELETE", f"/v1/versions/{bucket}?object=o&version=null", None)):
            assert b"If-Match" in w.expect(w.request(method, target, body, false), 501)[2]
        w.expect(w.request("PUT", path, b"new", {"If-Unmodified-Since": "Sat, 01 Jan 2000 00:00:00 GMT"}), 501)
        w.expect(w.request("PUT", path, b"new", {"If-Match": ""}), 400)
        w.expect(w.request("PUT", upload + "&partNumber=1", DATA))
        completion = json.dumps({"action": "mpt-complete", "value": [{"part-number": 1}]})
        w.expect(w.request("POST", upload, completion, false), 412)
        etag = w.expect(w.request("POST", upload, completion, {"If-Match": etag_of(w, path)}))[1]["ETag"]
        assert etag == etag_of(w, path)
    assert wires[0].names(bucket) == ["o"] and read(wires[0], path) == DATA


def uploaded(w, path):
    """The target and the body of the completion of a new upload."""
    target = f"{path}?uploadId={field(w.expect(w.request('POST', path + '?uploads')), 'UploadId')}"
    etag = w.expect(w.request("PUT", target + "&partNumber=1", DATA))[1]["ETag"]
    return target, f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"


def keep_versions(w, bucket):
    w.expect(w.request("PUT", f"/s3/{bucket}?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))


@pytest.mark.parametrize("redundancy", [1, 3])
def test_a_repeated_completion(admin, wires, redundancy):
    w, bucket = wires[0], f"repeated{redundancy}"
    path = f"/s3/{bucket}/o"
    w.expect(w.create_bucket(bucket, {"redundancy": str(redundancy)}))
    keep_versions(w, bucket)
    aborted, completion = uploaded(w, path), uploaded(w, path)
    w.expect(w.request("DELETE", aborted[0]), 204)
    first = w.expect(w.request("POST", *completion, {"If-None-Match": "*"}))
    assert first[1]["x-amz-version-id"]
    w.expect(w.request("PUT", path + "?tagging", "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"))
    for w in wires:
        again = w.expect(w.request("POST", *completion, {"If-None-Match": "*"}))
        assert (again[1]["x-amz-version-id"], field(again, "ETag")) == (first[1]["x-amz-version-id"], field(first, "ETag"))
        assert field(w.request("POST", *aborted), "Code") == "NoSuchUpload"
    assert read(w, f"/s3/{bucket}?versions").count(b"<Version>") == 1
    w.expect(w.request("PUT", path, None, {"x-amz-copy-source": f"{bucket}/o", "x-amz-metadata-directive": "REPLACE"}))
    for request in completion, aborted:  # the copy is the result of neither
        assert field(w.request("POST", *request), "Code") == "NoSuchUpload"


def test_plus_in_a_copy_source(wires, bucket):
    w, to = wires[0], f"/s3/{bucket}/copy"
    keep_versions(w, bucket)
    version = {name: w.expect(w.request("PUT", f"/s3/{bucket}/{name}", name))[1]["x-amz-version-id"]
               for name in ("a%20b", "a%2Bb", "c%2Bd", "e%20f%2Bg")}
    sources = {"a+b": "a%20b", "a%2Bb": "a%2Bb", "c+d": "c%2Bd", "e+f%2Bg": "e%20f%2Bg",
               **{f"a+b?versionId={version[name]}": name for name in ("a%20b", "a%2Bb")}}
    for w in wires:
        for source, name in sources.items():
            w.expect(w.request("PUT", to, None, {"x-amz-copy-source": f"{bucket}/{source}"}))
            assert read(w, to) == name.encode(), source
        w.expect(w.request("PUT", to, None, {"x-amz-copy-source": f"{bucket}/x+y"}), 404)
        upload = f"{to}?uploadId={field(w.request('POST', to + '?uploads'), 'UploadId')}"
        w.expect(w.request("PUT", upload + "&partNumber=1", None, {"x-amz-copy-source": f"{bucket}/e+f%2Bg"}))
        assert field(w.request("GET", upload), "Size") == str(len("e%20f%2Bg"))


def test_the_chosen_copy_source_is_authorized(cluster, admin, user, bucket):
    denied = [f"arn:aws:s3:::{bucket}/{name}" for name in ("secret one", "open+two")]
    with admin.wire() as w:
        for name in "secret%20one", "secret%2Bone", "open%20two", "open%2Btwo":
            w.expect(w.request("PUT", f"/s3/{bucket}/{name}", name))
        statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": denied}
        w.expect(w.request("PUT", f"/s3/{bucket}?policy", json.dumps({"Version": "2012-10-17", "Statement": [statement]})), 200, 204)
    cluster.idle()
    for member in cluster.members:
        with user.wire(member) as w:
            for source, status in ("secret+one", 403), ("open%2Btwo", 403), ("open+two", 200):
                w.expect(w.request("PUT", f"/s3/{bucket}/copy", None, {"x-amz-copy-source": f"{bucket}/{source}"}), status)
            assert read(w, f"/s3/{bucket}/copy") == b"open%20two"


def test_a_prefix_that_is_longer_than_any_name_lists_nothing(admin, bucket):
    admin.s3().put_object(Bucket=bucket, Key="a" * 1024, Body=DATA)
    for length, count in (1024, 1), (1025, 0), (1500, 0):
        assert admin.s3().list_objects_v2(Bucket=bucket, Prefix="a" * length)["KeyCount"] == count
        assert len(admin.s3().list_object_versions(Bucket=bucket, Prefix="a" * length).get("Versions", [])) == count


def test_hidden_files_can_be_listed_and_deleted(admin, bucket):
    names = ["..a", ".b", "d/..c", "d/.DS_Store", "d/a.jpg"]
    with admin.wire() as w:
        for name in names:
            w.expect(w.request("PUT", f"/v1/objects/{bucket}/{name}", DATA))
        for prefix in ".", "..", "d/.", "d/..":
            page = json.loads(w.expect(w.action("GET", f"/v1/buckets/{bucket}", "list", {"prefix": prefix}))[2])
            assert [e["name"] for e in page["entries"]] == [n for n in names if n.startswith(prefix)]
        assert ".DS_Store" in admin.orlop("ls", f"ais://{bucket}/d/.").stdout
        assert "--glob" in admin.orlop("rm", "-r", f"ais://{bucket}/d/.", status=3).stderr
        for pattern in "d/.*", ".*":
            admin.orlop("rm", "--force", "--glob", f"ais://{bucket}/{pattern}")
        assert w.names(bucket) == ["d/a.jpg"]


@pytest.mark.parametrize("redundancy", [1, 3])
def test_uploads_in_a_namespace(cluster, admin, user, bucket, gateways, redundancy):
    """`user` has rights only in the bucket of the same name outside the namespace."""
    uri, query = f"ais://#team/{bucket}", "?namespace=%23team"
    with admin.wire() as w:
        w.expect(w.action("POST", f"/v1/buckets/{bucket}{query}", "create-bck", {"redundancy": str(redundancy)}))
        w.expect(w.action("POST", f"/v1/objects/{bucket}/namesake", "mpt-upload"))
        for i in range(6):
            path = f"/v1/objects/{bucket}/d/{i}{query}"
            w.expect(w.request("PUT", f"{path}&partNumber=1&uploadId={w.expect(w.action('POST', path, 'mpt-upload'))[2].decode()}", DATA))

    def listed(where, at=None):
        return [(row["uri"], row["bytes"]) for row in map(json.loads, admin.orlop("--json", "uploads", "ls", where, at=at).stdout.splitlines())]

    for at in *cluster.members, *gateways:
        assert listed(uri, at) == [(f"{uri}/d/{i}", len(DATA)) for i in range(6)]
    assert user.orlop("uploads", "ls", uri, status=None).returncode != 0 != user.orlop("uploads", "rm", "-r", uri, status=None).returncode
    admin.orlop("uploads", "rm", f"{uri}/d/0")
    assert len(listed(uri + "/d/")) == 5
    admin.orlop("uploads", "rm", "-r", uri)
    assert (listed(uri), listed(f"ais://{bucket}")) == ([], [(f"ais://{bucket}/namesake", 0)])
    admin.orlop("uploads", "ls", f"ais://#other/{bucket}", status=3)

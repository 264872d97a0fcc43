"""A cluster behaves as clients expect: sorts of .tar.gz, drop-lcache, the log of a failed start, and the ETags of reads."""

import io
import re
import socket
import tarfile

import pytest

from lib.node import Node, StartFailed

RELAY = {"Orlop-Relay": "always"}


def shard(name):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:gz") as tar:
        member = tarfile.TarInfo(name)
        member.size = 3
        tar.addfile(member, io.BytesIO(b"abc"))
    return data.getvalue()


@pytest.mark.parametrize(("given", "output", "written"),
                         [(".tar.gz", "", ".tar.gz"), (".tgz", "", ".tgz"), (".tgz", ".tar.gz", ".tar.gz"), (".tar.gz", ".tar", ".tar")])
def test_a_sort_keeps_the_spelling_of_an_extension(admin, bucket, given, output, written):
    spec = (f'{{"input_bck": {{"name": "{bucket}"}}, "input_format": {{"template": "in-{{0..1}}"}}, "input_extension": "{given}",'
            f'"output_extension": "{output}", "output_format": "out-{{0..0}}", "output_shard_size": "1MiB"}}')
    with admin.wire() as w:
        for i in range(2):
            w.expect(w.put(bucket, f"in-{i}{given}", shard(f"{i}.txt")))
        admin.orlop("job", "wait", w.expect(w.request("POST", "/v1/sort", spec))[2].decode())
        with tarfile.open(fileobj=io.BytesIO(w.expect(w.get(bucket, f"out-0{written}"))[2])) as tar:
            assert tar.getnames() == ["0.txt", "1.txt"]


def test_a_native_put_stores_the_metadata_headers_of_s3(admin, bucket):
    with admin.wire() as w:
        w.expect(w.put(bucket, "o", b"x", {"X-Amz-Meta-User": "guest", "Ais-Custom-Md": "z=1"}))
    assert admin.s3().head_object(Bucket=bucket, Key="o")["Metadata"]["user"] == "guest"


def cached_objects(admin, member):
    with admin.wire(member) as w:
        return int(re.search(r"^orlop_store_cache_entries\S* (\d+)", w.expect(w.request("GET", "/metrics"))[2].decode(), re.M)[1])


def test_drop_lcache_empties_every_cache(cluster, admin, user, bucket):
    with admin.wire() as w:
        names = (f"o{i}" for i in range(1000))

        def all_have_many():
            name = next(names)
            w.expect(w.put(bucket, name, b"data"))
            for _ in range(3):
                w.expect(w.get(bucket, name))
            return all(cached_objects(admin, m) >= 10 for m in cluster.members)

        while not all_have_many():
            pass
        with user.wire() as other:
            other.expect(other.action("PUT", "/v1/cluster", "clear-lcache"), 403)
        w.expect(w.action("PUT", "/v1/cluster", "clear-lcache"))
        assert all(cached_objects(admin, m) < 10 for m in cluster.members)  # A node can read its own records meanwhile.
        assert w.expect(w.get(bucket, "o0"))[2] == b"data"


@pytest.mark.parametrize("early", [False, True])
def test_the_log_file_has_the_reason_for_a_failed_start(tmp_path, early):
    """Options are checked before the log is opened, and the port is bound afterwards."""
    with socket.create_server(("127.0.0.1", 0)) as taken:
        fault = ["--loops", "many"] if early else ["--s3-listen", f"127.0.0.1:{taken.getsockname()[1]}"]
        node = Node([tmp_path / "disk"], args=["--log-dir", tmp_path / "log", *fault])
        with pytest.raises(StartFailed):
            node.start()
    reason = re.search(r"^orlopd: (.*)", node.log(), re.M)[1]
    assert node.log().count(reason) == 1
    assert f"cannot start: {reason}" in (tmp_path / "log/orlopd.log").read_text()


@pytest.mark.parametrize("props", [[], ["checksum.type=none"], ["checksum.enable_read_range=true"]])
def test_a_read_gives_the_etag_and_obeys_if_range(cluster, admin, user, bucket, add_gateway, props):
    places = cluster.members if props else [*cluster.members, *(add_gateway(trusted).start() for trusted in (False, True))]
    if props:
        admin.orlop("bucket", "props", "set", f"ais://{bucket}", *props)
    path, data = f"/v1/objects/{bucket}/o", b"0123456789" * 20_000
    with user.wire() as w:
        w.expect(w.put(bucket, "o", b"x" * len(data)))
        old = w.expect(w.get(bucket, "o"))[1]["ETag"]
        w.expect(w.put(bucket, "o", data, {"If-Match": old}))
        w.expect(w.put(bucket, "o", b"lost update", {"If-Match": old}), 412)
        etag = w.expect(w.request("HEAD", path + "?props=etag"))[1]["ETag"]
    part = {"Range": "bytes=2-4"}
    cases = [({}, 200), (part, 206), (part | {"If-Range": etag}, 206),
             *((part | {"If-Range": other}, 200) for other in (old, f"W/{etag}", "*", "Tue, 05 Jan 2027 10:00:00 GMT"))]
    for at in places:
        with user.wire(at) as w:
            for relay in {}, RELAY:
                for headers, want in cases:
                    status, head, body = w.request("GET", path, None, headers | relay)
                    assert (status, head["ETag"], body) == (want, etag, data[2:5] if want == 206 else data), headers


def test_the_etag_of_an_encrypted_object(tmp_path):
    (keys := tmp_path / "master.keys").touch(0o600)
    keys.write_text("11" * 32 + "\n")
    bucket = "data"
    with Node(args=["--s3-seal-keys", keys]) as node, node.wire() as w:
        w.expect(w.create_bucket(bucket))
        w.expect(w.request("PUT", f"/s3/{bucket}/o", b"secret", {"x-amz-server-side-encryption": "AES256"}))
        etag = w.expect(w.get(bucket, "o"))[1]["ETag"]
        assert etag == w.expect(w.request("HEAD", w.path(bucket, "o") + "?props=etag"))[1]["ETag"]
        w.expect(w.put(bucket, "o", b"new", {"If-Match": etag}))


def test_a_condition_does_not_confirm_a_guess(admin, bucket):
    right = admin.s3().put_object(Bucket=bucket, Key="o", Body=b"secret")["ETag"]
    wrong, path = f'"{"0" * 32}"', f"/v1/objects/{bucket}/o"
    with admin.add_user(f"--bucket={bucket}=PUT").wire() as w:
        w.expect(w.get(bucket, "o"), 403)
        for guess in right, wrong:
            w.expect(w.request("PUT", path, b"x", {"If-Match": wrong, "If-None-Match": guess}), 403)
            w.expect(w.request("PUT", f"{path}?append_type=replace&edit-if={guess}", b"x"), 403)
        w.expect(w.request("PUT", f"{path}?append_type=replace&edit-if=absent", b"x"), 412)


def test_a_reader_sees_open_uploads(admin, bucket):
    with admin.wire() as w:
        upload = w.upload_create(bucket, "open")[1]
        w.expect(w.upload_part(bucket, "open", upload, 1, b"12345"))
    reader = admin.add_user(f"--bucket={bucket}=ro")
    listed = reader.orlop("uploads", "ls", f"ais://{bucket}")
    assert f"ais://{bucket}/open" in listed.stdout
    for done in listed, reader.orlop("du", "--all", f"ais://{bucket}"):
        assert "the sizes of unfinished uploads, such as that to open, count as 0" in done.stderr
    assert "permission" in reader.orlop("uploads", "rm", f"ais://{bucket}/open", status=None).stderr
    assert admin.json("uploads", "ls", f"ais://{bucket}")["bytes"] == 5

"""Jobs that read a remote bucket get what is there now, and leave no copy of their source."""

import contextlib
import hashlib
import io
import json
import random
import tarfile

import pytest
from botocore.exceptions import ClientError

import azure_double
from double import Blob, Double
from lib.cluster import Cluster
from lib.namespaces import etl_rules
from lib.node import free_port
from place import azure_environment

NAMES = [f"{i}.tar" for i in range(6)]


@pytest.fixture(scope="module")
def cloud():
    with contextlib.closing(Double(free_port(), azure_double.Azure, 1)) as double:
        yield double


@pytest.fixture(scope="module")
def shared_cluster(cloud, tmp_path_factory):
    rules = tmp_path_factory.mktemp("etl") / "rules.json"
    rules.write_text(json.dumps(etl_rules("cat")))
    with pytest.MonkeyPatch.context() as patch:
        for name, value in azure_environment(cloud.port).items():
            patch.setenv(name, value)
        with Cluster(0, 0, both=3, secure=True, args=["--etl", rules], faults=False) as started:
            started.admin("set-config", {"backend": {"azure": {}}})
            yield started.rebalanced()


@pytest.fixture
def source(cloud, admin, bucket):
    name = f"remote-{bucket}"
    cloud.buckets[name] = {}
    admin.orlop("bucket", "create", f"az://{name}")
    return name


def shard(member, data):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        info = tarfile.TarInfo(member)
        info.size = len(data)
        tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def post(admin, method, path, message):
    with admin.wire() as w:
        admin.orlop("job", "wait", w.expect(w.request(method, path, json.dumps(message)))[2].decode())


def copy_bucket(admin, source, to):
    admin.orlop("bucket", "cp", f"az://{source}", f"ais://{to}", "--wait")


def copy_list(admin, source, to, options=()):
    value = {"objnames": NAMES, "tobck": {"name": to, "provider": "ais"}, **dict(options)}
    post(admin, "POST", f"/v1/buckets/{source}?provider=azure", {"action": "copy-listrange", "value": value})


def copy_objects(admin, source, to):
    admin.orlop("cp", "-r", f"az://{source}/", f"ais://{to}/")


def copy_through_s3(admin, source, to):
    s3 = admin.s3()
    for name in NAMES:
        s3.copy_object(Bucket=to, Key=name, CopySource=f"{source}/{name}")


def transform(admin, source, to):
    if to not in admin.orlop("etl", "ls").stdout:
        admin.orlop("etl", "add", to, "--", "cat")
    admin.orlop("etl", "run", to, f"az://{source}", f"ais://{to}")
    assert "6 up to date" in admin.orlop("etl", "run", to, f"az://{source}", f"ais://{to}").stdout


def archive(admin, source, to):
    value = {"objnames": NAMES, "archname": "all.tar", "tobck": {"name": to, "provider": "ais"}}
    post(admin, "PUT", f"/v1/buckets/{source}?provider=azure", {"action": "archive", "value": value})


def reshard(admin, source, to):
    post(admin, "POST", "/v1/sort", {"input_bck": {"name": source, "provider": "azure"}, "output_bck": {"name": to},
                                     "input_extension": ".tar", "input_format": {"template": "{0..5}"},
                                     "output_format": "out-{0..0}", "output_shard_size": "10MiB"})


@pytest.mark.parametrize("job", [copy_bucket, copy_list, copy_objects, copy_through_s3, transform, archive, reshard])
def test_each_run_reads_the_current_objects(cloud, admin, source, bucket, job):
    with admin.wire() as w:
        for text in b"<first>", b"<again>", b"<third>":
            for i, name in enumerate(NAMES):
                cloud.put(source, name, Blob(shard(f"{i}.txt", text + bytes(60_000 * i))))
            job(admin, source, bucket)
            assert sum(w.get(bucket, name)[2].count(text) for name in w.names(bucket)) == len(NAMES)
            if text == b"<again>":
                assert ".tar" not in admin.orlop("ls", "--cached", f"az://{source}").stdout
                admin.orlop("prefetch", "--wait", f"az://{source}")
                cloud.given.clear()
                job(admin, source, bucket)
                assert not cloud.given, "current cached copies are used"


def test_the_default_of_aistores_clients_gets_the_current_objects(cloud, admin, source, bucket):
    for text in b"old", b"new":
        for name in NAMES:
            cloud.put(source, name, Blob(text))
        admin.orlop("prefetch", "--wait", f"az://{source}")
    del cloud.buckets[source][NAMES[3]]
    copy_list(admin, source, bucket, {"objnames": [NAMES[1]], "latest-ver": False})
    with admin.wire() as w:
        for name in NAMES[2:4]:
            w.expect(w.request("PUT", f"/v1/objects/{source}/{name}?provider=azure&latest-ver=false&object_to=ais/@%23/{bucket}/{name}"))
        assert [w.get(bucket, name)[2] for name in NAMES[1:4]] == [b"new", b"new", b"old"]
    copy_list(admin, source, source, {"objnames": [NAMES[0]], "tobck": {"name": source, "provider": "azure"}, "latest-ver": True})
    assert admin.orlop("cat", f"az://{source}/{NAMES[0]}").stdout == "new"


def test_ranges_of_an_outdated_copy_are_refused(cloud, admin, source, bucket):
    s3 = admin.s3()
    upload = s3.create_multipart_upload(Bucket=bucket, Key="copy")["UploadId"]

    def copy_part(name):
        s3.upload_part_copy(Bucket=bucket, Key="copy", UploadId=upload, PartNumber=1,
                            CopySource=f"{source}/{name}", CopySourceRange="bytes=0-2")

    for name in NAMES:
        s3.put_object(Bucket=source, Key=name, Body=b"old")
        copy_part(name)
        cloud.put(source, name, Blob(b"new and longer"))
        for _ in range(2):  # a retry must not truncate the new object
            with pytest.raises(ClientError, match=r"PreconditionFailed.*orlop evict"):
                copy_part(name)
    admin.orlop("evict", "--wait", f"az://{source}/{NAMES[0]}")
    copy_part(NAMES[0])


@pytest.fixture
def outdated(cloud, admin, source):
    for text in b"<old>", b"<newer>":
        for name in NAMES:
            cloud.put(source, name, Blob(text))
        admin.orlop("prefetch", "--wait", f"az://{source}")
    return f"az://{source}/"


def test_a_shard_gets_the_current_objects(admin, outdated, bucket):
    admin.orlop("shard", "create", outdated, f"ais://{bucket}/all.tar")
    assert admin.orlop("cat", f"ais://{bucket}/all.tar").stdout.count("<newer>") == len(NAMES)


def test_a_repeated_move_gets_the_current_object(admin, outdated, tmp_path):
    move = "mv", outdated + NAMES[0], str(tmp_path / "file")
    assert "was not deleted" in admin.orlop(*move, status=None).stderr
    admin.orlop(*move)
    assert (tmp_path / "file").read_bytes() == b"<newer>"


def test_a_copy_downloads_each_byte_once(cloud, admin, source, bucket, seed):
    objects = {name: random.Random(seed + i).randbytes(i * 700_001) for i, name in enumerate(NAMES)}
    for name, data in objects.items():
        cloud.put(source, name, Blob(data))
    before = cloud.sent
    copy_bucket(admin, source, bucket)
    assert cloud.sent - before == sum(map(len, objects.values()))
    with admin.wire() as w:
        assert {name: w.get(bucket, name)[2] for name in NAMES} == objects


@pytest.mark.parametrize("setting", ["checksum.validate_cold_get=true", "checksum.type=md5"])
def test_damaged_data_is_not_copied(cloud, admin, source, bucket, setting):
    admin.orlop("bucket", "props", "set", f"az://{source}", setting)
    for name in NAMES:
        cloud.buckets[source][name] = Blob(bytes(600_000), md5=hashlib.md5(b"other").digest())
    done = admin.orlop("bucket", "cp", f"az://{source}", f"ais://{bucket}", "--wait", status=None)
    assert done.returncode != 0 and "checksum" in done.stderr
    with admin.wire() as w:
        assert w.names(bucket) == []

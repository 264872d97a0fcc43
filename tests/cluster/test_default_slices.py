"""4+2 on six nodes: as the cluster's default, through ec.*, and as the destination of copies and renames."""

import os
import pathlib
import re
import tempfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import Cluster
from lib.node import ROOT

SIZE = 16 << 20


@pytest.fixture(scope="module")
def cluster():
    """It is on a disk, because the kernel does not count writes to tmpfs."""
    with tempfile.TemporaryDirectory(dir=ROOT / "build") as root, Cluster(0, 5, both=1, mountpaths=1, secure=True, root=root) as started:
        yield started.rebalanced()


def redundancy(admin, bucket):
    return admin.json("bucket", "props", "show", f"ais://{bucket}")["redundancy"]


def test_create_bucket_gets_the_default(admin):
    admin.orlop("config", "set", "redundancy.erasure_coding=4+2")
    admin.s3().create_bucket(Bucket="by-default")
    admin.orlop("bucket", "create", "ais://chosen", "-p", "redundancy=2")
    assert "only one of them" in admin.orlop("config", "set", "ec.enabled=true", status=1).stderr
    admin.orlop("config", "set", "redundancy.erasure_coding=")
    admin.s3().create_bucket(Bucket="shipped")
    assert [redundancy(admin, name) for name in ("by-default", "chosen", "shipped")] == ["4+2", "2", "3"]


@pytest.mark.parametrize(("value", "cause"), [("8+2", "requires 10 targets"), ("3", "expected D+P"), ("4+0", "expected D+P")])
def test_an_impossible_default_is_refused(admin, value, cause):
    assert cause in admin.orlop("config", "set", f"redundancy.erasure_coding={value}", status=1).stderr


def test_a_bucket_with_ec_properties_accepts_other_changes(admin):
    admin.orlop("config", "set", "ec.enabled=true", "ec.data_slices=4", "ec.parity_slices=2")
    admin.s3().create_bucket(Bucket="inherited")
    admin.orlop("config", "set", "ec.enabled=false")
    admin.orlop("bucket", "props", "set", "ais://inherited", "lru.enabled=true")
    assert redundancy(admin, "inherited") == "4+2"


def test_copies_and_renames_write_only_their_slices(cluster, admin, bucket):
    def written():
        return sum(int(re.search(r"^write_bytes: (\d+)", pathlib.Path(f"/proc/{m.pid}/io").read_text(), re.M)[1]) for m in cluster.members)

    s3, data = admin.s3(), os.urandom(SIZE)
    admin.orlop("bucket", "create", "ais://sliced", "-p", "redundancy=4+2")
    s3.put_object(Bucket=bucket, Key="model", Body=data, Metadata={"step": "7"})
    for name, change in {"a": lambda: admin.orlop("cp", f"ais://{bucket}/model", "ais://sliced/a"),
                         "b": lambda: admin.orlop("mv", "ais://sliced/a", "ais://sliced/b"),
                         "c": lambda: admin.orlop("cp", "ais://sliced/b", "ais://sliced/c"),
                         "d": lambda: s3.copy_object(Bucket="sliced", Key="d", CopySource="sliced/c")}.items():
        before = written()
        change()
        ratio = (written() - before) / SIZE
        print(f"{name}: {ratio:.2f} times the size")
        assert 1.5 <= ratio < 2, name  # staging the object would make it 2.5
        copy = s3.get_object(Bucket="sliced", Key=name)
        assert (copy["Body"].read() == data, copy["Metadata"]["step"]) == (True, "7")
    assert [o["Key"] for o in s3.list_objects_v2(Bucket="sliced")["Contents"]] == ["b", "c", "d"]


def test_copies_and_renames_outlast_a_failed_target(cluster, admin):
    """The target is a holder of all objects, and probably the owner of some new names."""
    def change(name):
        with admin.wire() as w:
            w.expect(w.request("PUT", f"/s3/failing/copy-{name}", headers={"x-amz-copy-source": f"/failing/{name}"}))
        admin.orlop("mv", f"ais://failing/{name}", f"ais://failing/moved-{name}")

    s3, objects = admin.s3(), {str(i): os.urandom(2 << 20) for i in range(6)}
    admin.orlop("bucket", "create", "ais://failing", "-p", "redundancy=4+2")
    for name, data in objects.items():
        s3.put_object(Bucket="failing", Key=name, Body=data)
    cluster.members[-1].kill()
    with ThreadPoolExecutor(len(objects)) as pool:
        list(pool.map(change, objects))
    for name, data in objects.items():
        assert all(s3.get_object(Bucket="failing", Key=f"{kind}-{name}")["Body"].read() == data for kind in ("copy", "moved"))

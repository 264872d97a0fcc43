"""Pages with files while a target is down, before a rebalance, and in encrypted buckets (docs/design/pages.md).

The jobs are those of a user with one folder."""

import contextlib
import os
import random
from collections.abc import Iterator

import pytest

from lib import pages
from lib.accounts import Account, admin_of, numbers
from lib.cluster import Cluster

MARK = b"plaintext of a sample"
OBJECTS = {f"{i:04}": MARK + random.Random(i).randbytes(33_000 if i % 2 else i) for i in range(600)}
# A record holds this plaintext, but not its ciphertext. The same goes for a group.
OBJECTS |= {f"edge{size}": MARK.ljust(size, b"x") for size in (32768, 1 << 20)}


@pytest.fixture(scope="module")
def c(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    (keys := tmp_path_factory.mktemp("keys") / "master").touch(0o600)
    keys.write_text(os.urandom(32).hex())
    c = Cluster(0, 1, both=3, mountpaths=1, secure=True, args=["--s3-seal-keys", keys])
    for member in c.members:
        member.env["ORLOP_FAULT"] = pages.ALWAYS_GROUPS
    with c:
        yield c.rebalanced()


@pytest.fixture(scope="module")
def user(c: Cluster) -> Account:
    return admin_of(c).add_folder_user("none", "team/")


def new_bucket(user: Account, *settings: str) -> str:
    """The bucket's folder team/in/ has the objects. A second bucket, whose name ends in -out, is for their copies."""
    admin, bucket = admin_of(user.cluster), f"bucket{next(numbers)}"
    for name in bucket, f"{bucket}-out":
        admin.orlop("bucket", "create", f"ais://{name}")
        if settings:
            admin.orlop("bucket", "settings", "set", f"ais://{name}", *settings)
    admin.give_folder(user, bucket, f"{bucket}-out")
    with pages.files({f"team/in/{name}": data for name, data in OBJECTS.items()}) as folder, in_pages(user.cluster, "promote"):
        assert pages.wait(user.cluster, pages.start_promote(user.cluster, bucket, folder, rcr=True)) == ""
    return bucket


@contextlib.contextmanager
def in_pages(c: Cluster, what: str, most: float = 0.75) -> Iterator[None]:
    """Single changes take about three commits for each object."""
    targets = [member for member in c.targets if member.alive()]
    before = pages.metric(targets, "store_commit_batches_total")
    yield
    commits = (pages.metric(targets, "store_commit_batches_total") - before) / len(OBJECTS)
    print(f"{what}: {commits:.2f} commits for each object")
    assert commits < most


def contents(user: Account, bucket: str, folder: str) -> dict[str, bytes]:
    bucket += "" if folder == "in/" else "-out"
    with user.folder_wire() as w:
        return {name.rpartition("/")[2]: w.expect(w.get(bucket, name))[2] for name in w.names(bucket, prefix=folder)}


def copy(user: Account, bucket: str, to: str) -> None:
    user.orlop("bucket", "cp", f"ais://{bucket}", f"ais://{bucket}-out", "--prefix=team/in/", f"--prepend=team/{to}/", "--wait")


def test_encrypted_objects(c: Cluster, user: Account) -> None:
    bucket = new_bucket(user, "encryption", "on")
    with in_pages(c, "copy"):
        copy(user, bucket, "out")
    assert contents(user, bucket, "in/") == contents(user, bucket, "out/") == OBJECTS
    stored = [path for member in c.members for path in member.dirs[0].rglob("*") if path.is_file()]
    assert len(stored) > 3 * len(OBJECTS) and [path for path in stored if path.exists() and MARK in path.read_bytes()] == []


@pytest.mark.parametrize("settings", [(), ("versioning", "on")], ids=["flat", "versions"])
def test_while_a_target_is_down_and_after_its_return(c: Cluster, user: Account, settings: tuple[str, ...]) -> None:
    """No rebalance runs, so the bucket stays unsettled, and the commits are only those of the jobs."""
    bucket, victim = new_bucket(user, *settings), c.members[3]
    assert victim.alive()
    copy(user, bucket, "old")
    c.admin("set-config", {"rebalance": {"enabled": False}})
    assert victim.stop() == 0
    assert contents(user, bucket, "in/") == contents(user, bucket, "old/") == OBJECTS  # The takeovers of reads commit too.
    with in_pages(c, "copy"):
        copy(user, bucket, "new")
    with in_pages(c, "overwrite"):
        copy(user, bucket, "new")
    with contextlib.nullcontext() if settings else in_pages(c, "delete"):  # A new holder must first get the old version.
        user.orlop("rm", "-r", "--force", f"ais://{bucket}-out/team/old/")

    victim.start()
    c.settle()
    assert contents(user, bucket, "in/") == OBJECTS
    with in_pages(c, "copy after the return"):
        copy(user, bucket, "newer")
    user.orlop("rm", "-r", "--force", f"ais://{bucket}/team/in/")
    c.admin("set-config", {"rebalance": {"enabled": True}})
    c.rebalanced()
    assert [contents(user, bucket, f"{folder}/") for folder in ("in", "old", "new", "newer")] == [{}, {}, OBJECTS, OBJECTS]


def test_a_holder_without_memory_for_groups_reads_each_file() -> None:
    """The first call has 4 MiB of files, and a few bytes more than half of the holder's budget."""
    objects = {f"{i:03}": random.Random(i).randbytes(256 << 10) for i in range(120)}
    with Cluster(0, 0, both=1, mountpaths=1, secure=True, faults=False) as c:
        with c.wire() as w:
            w.expect(w.create_bucket("data", {"redundancy": "2"}))
        with pages.files(objects) as folder:
            assert pages.wait(c, pages.start_promote(c, "data", folder)) == ""
        small = c.add("target").start("--join", c.token(), "--memory", "8MiB")
        c.settle().rebalanced()
        assert "no memory is free for a group of files" in small.log()
        assert "is not on all of its targets" not in c.members[0].log()
        files = {path.read_bytes()[:256 << 10] for path in small.dirs[0].glob("orlop/content/*/*")}
        assert files == set(objects.values())

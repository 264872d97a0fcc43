"""Pages of changes (docs/design/pages.md): their costs, and their results beside clients, crashes and a hung disk."""

import contextlib
import pathlib
import random
import shutil
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import loopfs, pages, sick
from lib.cluster import Member
from lib.node import BINARY
from lib.orlop import Cluster, until
from lib.pages import files, metric, start_promote
from lib.slow_syncs import SlowSyncs

COUNT = 1200
SMALL = {f"{i:04}": random.Random(i).randbytes(i) for i in range(COUNT)}
SOME = dict(list(SMALL.items())[1:301])


def fill(c: Cluster, bucket: str, objects: dict[str, bytes], props: dict[str, object] | None = None) -> None:
    def put(names: list[str]) -> None:
        with c.wire(timeout=60) as w:
            for name in names:
                w.expect(w.put(bucket, name, objects[name]))

    with c.wire() as w:
        w.expect(w.create_bucket(bucket, props or {"redundancy": "3"}))
    with ThreadPoolExecutor(8) as clients:
        list(clients.map(put, [list(objects)[i::8] for i in range(8)]))


def contents(c: Cluster, bucket: str) -> dict[str, bytes]:
    with c.wire(timeout=60) as w:
        return {name: w.expect(w.get(bucket, name))[2] for name in w.names(bucket)}


@pytest.fixture(scope="module")
def syncs(tmp_path_factory: pytest.TempPathFactory) -> SlowSyncs:
    return SlowSyncs(tmp_path_factory.mktemp("syncs"))


@pytest.fixture(scope="module")
def nodes(syncs: SlowSyncs) -> Iterator[Cluster]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(syncs.library))
        with Cluster(1, 3, 0, mountpaths=2, copies=3) as c:
            fill(c.rebalanced(), "small", SMALL)
            fill(c, "some", SOME)
            yield c


def targets(c: Cluster) -> list[Member]:
    return c.members[1:]


@contextlib.contextmanager
def in_pages(c: Cluster, what: str, copies: int) -> Iterator[None]:
    """Single changes need more than one commit for every three copies, and with three copies two calls for each object.
    A commit has at most one sync, and a call is one task of a worker. The limits allow for the tasks that
    start and end the job."""
    counters = "store_commit_batches_total", "worker_tasks_total"
    before = [metric(targets(c), name) for name in counters]
    yield
    commits, tasks = ((metric(targets(c), name) - was) / COUNT for name, was in zip(counters, before, strict=True))
    print(f"{what}: {commits:.3f} commits and {tasks:.3f} tasks for each object")
    assert commits < 0.2 * copies and tasks < 0.5 * copies


@pytest.mark.parametrize("redundancy", ["1", "3"])
def test_syncs_and_calls(nodes: Cluster, redundancy: str) -> None:
    bucket = f"costs-{redundancy}"
    fill(nodes, bucket, {}, {"redundancy": redundancy})
    with in_pages(nodes, "copy", int(redundancy)):
        assert pages.wait(nodes, pages.start_copy(nodes, "small", bucket)) == ""
    assert contents(nodes, bucket) == SMALL
    with in_pages(nodes, "delete", int(redundancy)):
        assert pages.wait(nodes, pages.start_delete(nodes, bucket)) == ""
    assert contents(nodes, bucket) == {}
    with files(SMALL) as folder, in_pages(nodes, "promote", int(redundancy)):
        assert pages.wait(nodes, start_promote(nodes, bucket, folder)) == ""
    assert contents(nodes, bucket) == SMALL
    with nodes.wire(timeout=60) as w, in_pages(nodes, "DeleteObjects", int(redundancy)):
        for keys in list(SMALL)[:1000], list(SMALL)[1000:]:
            assert pages.delete_objects(w, bucket, keys) == keys
    assert contents(nodes, bucket) == {}


def test_each_name_has_its_own_result(nodes: Cluster) -> None:
    mixed = SOME | {f"0100-{size}": random.randbytes(size) for size in (32768, 32769, 300_000)}
    fill(nodes, "results", {name: b"old" for name in list(SOME)[::3]})
    old = contents(nodes, "results")
    with files(mixed) as folder:
        assert pages.wait(nodes, start_promote(nodes, "results", folder, dls=True)) == ""
        assert sorted(path.name for path in folder.iterdir()) == sorted(old)
    assert contents(nodes, "results") == mixed | old

    fill(nodes, "versions", old)
    with nodes.wire(timeout=60) as w:
        w.expect(w.request("PUT", "/s3/versions?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
        w.expect(w.request("PUT", "/s3/results/0005", mixed["0005"], {"x-amz-meta-color": "red"}))
        assert pages.wait(nodes, pages.start_copy(nodes, "results", "versions")) == ""
        assert contents(nodes, "versions") == mixed | old
        assert w.request("HEAD", "/s3/versions/0005")[1]["x-amz-meta-color"] == "red"
        assert pages.wait(nodes, pages.start_delete(nodes, "versions")) == ""
        listed = w.expect(w.request("GET", "/s3/versions?versions"))[2]
        assert (listed.count(b"<Version>"), listed.count(b"<DeleteMarker>")) == (len(mixed) + len(old), len(mixed))


def test_files_of_many_shared_folders_are_stored_once(nodes: Cluster) -> None:
    nested = {f"{folder}{i}": f"{folder}{i}".encode() for folder in ("", "a/", "a/a/", "ab/", "b/a/") for i in range(30)}
    fill(nodes, "nested", {})
    with nodes.wire(timeout=60) as w, files(nested) as folder:
        w.expect(w.request("PUT", "/s3/nested?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
        assert pages.wait(nodes, start_promote(nodes, "nested", folder, rcr=True, ovw=True)) == ""
        assert w.expect(w.request("GET", "/s3/nested?versions"))[2].count(b"<Version>") == len(nested)
    assert contents(nodes, "nested") == nested


def test_some_new_names_are_too_long(nodes: Cluster) -> None:
    """The job reports them, and copies the others. The limit is 1,024 bytes."""
    source = {name.ljust((10, 974, 975)[i % 3], "x"): SOME[name] for i, name in enumerate(list(SOME)[:60])}
    prefix = "p" * 50
    fill(nodes, "long", source)
    errors = pages.wait(nodes, pages.start_copy(nodes, "long", "longer", prepend=prefix))
    assert "was not copied: object name is too long" in errors
    assert contents(nodes, "longer") == {prefix + name: data for name, data in source.items() if len(name) <= 974}


def beside_clients(c: Cluster, bucket: str, work: Callable[[], None], made: dict[str, bytes]) -> None:
    """A client must read its own write, or else, once for each name, what `work` has made of it."""
    over, begun = threading.Event(), threading.Barrier(5)

    def client(names: list[str]) -> dict[str, bytes]:
        last: dict[str, bytes] = {}
        changed: set[str] = set()
        with c.wire(timeout=60) as w:
            def check(name: str) -> None:
                status, _, data = w.expect(w.get(bucket, name), 200, 404)
                if status == 404 or data != last[name]:
                    assert (data if status == 200 else None) == made.get(name) and name not in changed, name
                    changed.add(name)

            begun.wait(60)
            for name in iter(lambda: random.choice(names), None):
                if name in last:
                    check(name)
                last[name] = b"client" + random.randbytes(8)
                w.expect(w.put(bucket, name, last[name]))
                if over.is_set():
                    break
            for name in last:
                check(name)
        return last

    with ThreadPoolExecutor(4) as pool:
        clients = [pool.submit(client, list(SOME)[i:24:4]) for i in range(4)]
        try:
            begun.wait(60)
            work()
        finally:
            over.set()
        written = {name for client in clients for name in client.result()}
    assert {n: data for n, data in contents(c, bucket).items() if n not in written} == {n: data for n, data in made.items() if n not in written}


def test_clients_write_the_same_names(nodes: Cluster, syncs: SlowSyncs) -> None:
    def copy() -> None:
        assert pages.wait(nodes, pages.start_copy(nodes, "some", "shared")) == ""

    def delete() -> None:
        with nodes.wire(timeout=60) as w:
            assert pages.delete_objects(w, "shared", list(SOME)) == list(SOME)

    fill(nodes, "shared", {})
    with syncs.of([m.pid for m in targets(nodes)], 0.02):  # so that the clients mostly hold their locks
        beside_clients(nodes, "shared", copy, SOME)
        beside_clients(nodes, "shared", delete, {})


@pytest.mark.parametrize("kind", ["copy", "promote", "delete"])
def test_a_node_dies_in_the_middle_of_a_page(nodes: Cluster, syncs: SlowSyncs, kind: str) -> None:
    """The victim has written pages as owner and as holder, and has synced none."""
    bucket, victim = f"crash-{kind}", targets(nodes)[["copy", "promote", "delete"].index(kind)]
    others = [m for m in targets(nodes) if m is not victim]
    fill(nodes.rebalanced(), bucket, SOME if kind == "delete" else {})
    before, failovers = metric(others, "store_commits_total"), nodes.members[0].log().count(" is down")
    with files(SOME) as folder:
        with syncs.of([victim.pid], 600):
            job = (pages.start_copy(nodes, "some", bucket) if kind == "copy" else
                   pages.start_delete(nodes, bucket) if kind == "delete" else start_promote(nodes, bucket, folder, dls=True))
            until("pages at the other targets", lambda: metric(others, "store_commits_total") - before > 100)
            kept = len(list(folder.iterdir()))
            assert kept == len(SOME) or nodes.members[0].log().count(" is down") > failovers, "a source was removed before its object was confirmed"
            victim.kill()
        pages.wait(nodes, job)
    if kind == "delete":
        command = [pathlib.Path(BINARY).with_name("orlop"), "--endpoint", nodes.members[0].node.url, "job", "show", job]
        assert " at least " in subprocess.check_output(command, text=True), "the victim's count is lost"
    expected = {} if kind == "delete" else SOME
    assert contents(nodes, bucket) == expected
    victim.start()
    assert contents(nodes.rebalanced(), bucket) == expected


@pytest.mark.parametrize("crash", [False, True])
def test_promote_deletes_exactly_the_sources_that_it_has_stored(nodes: Cluster, syncs: SlowSyncs, crash: bool) -> None:
    """Two owners have read and delivered their pages, and wait for the third holder. Meanwhile a program writes some files again."""
    bucket, (witness, owner, slow) = f"sources-{crash}".lower(), targets(nodes)
    again = {name: bytes(byte ^ 1 for byte in data) for name, data in list(SOME.items())[::5]}
    fill(nodes.rebalanced(), bucket, {})
    before, failovers = metric([witness], "store_commits_total"), nodes.members[0].log().count(" is down")
    with files(SOME) as folder:
        with syncs.of([slow.pid], 600):
            job = start_promote(nodes, bucket, folder, dls=True)
            until("the pages of both owners", lambda: metric([witness], "store_commits_total") - before > 150)
            for name, data in again.items():
                (folder / name).write_bytes(data)
            if crash:
                owner.kill()
        errors = pages.wait(nodes, job)
        left = {path.name: path.read_bytes() for path in folder.iterdir()}
    if crash:
        owner.start()
    assert left.items() <= again.items(), "a source is left although its object was stored"
    assert contents(nodes.rebalanced(), bucket) | left == SOME | again, "a source was deleted although its bytes were not stored"
    assert "has changed since it was read" in errors or nodes.members[0].log().count(" is down") > failovers


def test_a_hung_disk_holds_only_its_own_names() -> None:
    """Half of the names have no copy on that disk, and must be completed before its writes time out.

    Each healthy target commits 200 deletes and updates in any case. It commits about 50 more for the healthy disk of the
    third owner, and about 50 confirmations of its own names, although that holder has not responded to its page."""
    if reason := loopfs.why_not("ext4"):
        pytest.skip(reason)
    c = Cluster(1, 3, 0, mountpaths=2, copies=3)
    c.keep, victim = True, c.members[1]
    fs = loopfs.LoopFs("ext4", c.root, 400)

    def delete(keys: list[str]) -> list[str]:
        with c.wire(timeout=120) as w:
            return pages.delete_objects(w, "data", keys)

    with contextlib.ExitStack() as undo:
        undo.callback(shutil.rmtree, c.root, ignore_errors=True)
        undo.callback(fs.detach)
        fs.attach()
        fs.mount()
        victim.dirs[1] = fs.mnt / "disk"
        fill(undo.enter_context(c).rebalanced(), "data", SOME)
        before = metric(c.members[2:], "store_commits_total")
        with ThreadPoolExecutor(1) as pool, sick.hung(fs):
            first = pool.submit(delete, list(SOME))
            until("the names of healthy disks", lambda: metric(c.members[2:], "store_commits_total") - before > 535, every=0.2)
            assert not first.done() and " is down" not in c.members[0].log()
        left = sorted(set(SOME) - set(first.result()))
        until("the other deletes", lambda: not left or delete(left) == left)
        assert contents(c, "data") == {}

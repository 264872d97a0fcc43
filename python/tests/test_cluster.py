"""Samples out of several targets: each is asked for its own, and any of them may go away."""

import os
import pathlib
import random
import re
import shutil
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

import orlop
from lib.orlop import ROOT, Cluster, Node, scratch, until

SAMPLES = 300


def content_of(name):
    return name.encode() * (int(name[1:]) * 7 + 1)


@pytest.fixture(scope="module")
def cluster():
    root = scratch("orlop-python-")
    with Cluster(proxies=1, targets=3, mountpaths=1, root=root, copies=1) as c:
        yield c
    shutil.rmtree(root)


def bucket_of(cluster, uri):
    return orlop.Bucket(uri, endpoint=f"http://127.0.0.1:{cluster.proxies[0].port}")


@pytest.fixture(scope="module")
def bucket(cluster):
    b = bucket_of(cluster, "ais://b").create()
    for i in range(SAMPLES):
        b.put(f"s{i:04d}", content_of(f"s{i:04d}"))
    return b


def batches_of(cluster, counter="getbatch.n"):
    """Batches, or objects in them, that each target has put together."""
    return [t.ask("/v1/daemon?what=node_stats")["tracker"].get(counter, 0) for t in cluster.targets]


def test_each_target_gives_its_own(cluster, bucket):
    names = bucket.names()
    before = batches_of(cluster)
    samples = bucket.get_many([*names, "nothing", *reversed(names)], missing_ok=True)
    assert samples[SAMPLES] is None
    del samples[SAMPLES]
    assert [s.name for s in samples] == names + names[::-1]
    assert all(bytes(s) == content_of(s.name) for s in samples)
    assert all(a > b for a, b in zip(batches_of(cluster), before))
    with pytest.raises(orlop.NotFound):
        bucket.get_many([*names, "nothing"])


@pytest.mark.parametrize("ahead, is_coded", [(1, False), (2, False), (7, False), (2, True)])
def test_responses_that_exceed_their_share_change_no_order(cluster, ahead, is_coded):
    bucket, rng = bucket_of(cluster, f"ais://mixed{ahead}"), random.Random(ahead)
    bucket.create(**({"redundancy": "2+1"} if is_coded else {}))
    contents = {f"o{i}": rng.randbytes(size) for i, size in enumerate([0, 9, 900, 30_000, 200_000, 900_000] * 2)}
    for name, data in contents.items():
        bucket.put(name, data)
    names = [name for _ in range(30) for name in rng.choices(rng.sample([*contents, "gone"], 2), k=rng.choice([1, 3, 30]))]
    samples = bucket.epoch(names, shuffle=False, ahead=ahead, ahead_bytes=400_000, missing_ok=True)
    assert [None if sample is None else bytes(sample) for sample in samples] == list(map(contents.get, names))
    bucket.destroy()


def test_after_a_rename(cluster):
    """Objects stay where the bucket's first name puts them, and each target is asked for those that it has."""
    old, new = bucket_of(cluster, "ais://old").create(), bucket_of(cluster, "ais://new")
    for i in range(100):
        old.put(f"s{i:04d}", content_of(f"s{i:04d}"))
    wire = cluster.wire()
    wire.expect(wire.action("POST", "/v1/buckets/old?provider=ais&bck_to=ais/@%23/new/", "move-bck"))
    until("the new name", lambda: len(new.names()) == 100)
    has = Counter(re.search(r"t\[(\w+)\]", str(wire.head("new", n)[1]))[1] for n in new.names())
    before = batches_of(cluster, "getbatch.obj.n")
    assert all(bytes(s) == content_of(s.name) for s in new.get_many(new.names()))
    after = batches_of(cluster, "getbatch.obj.n")
    assert [y - x for x, y in zip(before, after)] == [has[t.ids()["target"]] for t in cluster.targets]


def test_a_target_is_lost_in_the_middle(cluster):
    """For good, as far as this epoch knows: the others have what it had."""
    coded = bucket_of(cluster, "ais://coded")
    coded.create(ec={"enabled": True, "data_slices": 1, "parity_slices": 1})
    for i in range(100):
        coded.put(f"s{i:04d}", content_of(f"s{i:04d}"))
    epoch = coded.epoch(coded.names(), seed=5, batch=16, ahead=1)
    seen = [next(epoch) for _ in range(20)]
    cluster.targets[2].kill()
    seen += epoch
    cluster.targets[2].start()
    cluster.settle()
    assert sorted(s.name for s in seen) == coded.names()
    assert all(bytes(s) == content_of(s.name) for s in seen)


def test_a_target_dies_in_the_middle(cluster, bucket):
    epoch = bucket.epoch(bucket.names(), seed=5, batch=32, ahead=1)
    seen = [next(epoch) for _ in range(40)]
    victim = cluster.targets[1]

    def failed_batches():
        return sum(m.ask("/v1/daemon?what=node_stats")["tracker"].get("err.getbatch.n", 0) for m in cluster.members if m is not victim)

    def restart():
        try:
            until("a batch that fails without the target", lambda: failed_batches() > before)
        finally:
            victim.start()

    before = failed_batches()
    victim.kill()
    with ThreadPoolExecutor(1) as pool:
        restarted = pool.submit(restart)
        seen += epoch
    restarted.result()
    assert sorted(s.name for s in seen) == bucket.names()
    assert all(bytes(s) == content_of(s.name) for s in seen)


def test_from_the_disk():
    """Nothing is in memory: the same samples, read by several threads of the node."""
    root = pathlib.Path(tempfile.mkdtemp(prefix="orlop-python-", dir=ROOT / "build"))
    with Node([root / "disk"]) as node:
        bucket = orlop.Bucket("ais://b", endpoint=node.url).create()
        for i in range(SAMPLES):
            bucket.put(f"s{i:04d}", content_of(f"s{i:04d}") * (40 if i % 10 == 0 else 3))
        node.stop()
        os.sync()
        for path in root.rglob("*"):
            if path.is_file():
                with path.open("rb") as f:
                    os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        node.start()
        samples = bucket.get_many(bucket.names()[::-1])
    shutil.rmtree(root)
    assert len(samples) == SAMPLES
    for s in samples:
        assert bytes(s) == content_of(s.name) * (40 if int(s.name[1:]) % 10 == 0 else 3)

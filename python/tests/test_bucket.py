"""The package as a user with one folder: objects, many at once, epochs, and what processes do with them."""

import io
import multiprocessing
import os
import pickle
import random
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import in_a_folder
import pytest

import orlop
from lib.held_ranges import held_ranges
from lib.node import PATIENCE

bucket, filled, bare_bucket = in_a_folder.bucket, in_a_folder.filled, in_a_folder.bare_bucket


def test_a_large_object_uses_several_connections(node, bare_bucket):
    bare_bucket.put("large", data := random.Random(1).randbytes((1 << 20) + 1) * 64)
    with held_ranges(node.host, node.port, 0, 3) as (url, reached):
        same = orlop.Bucket(bare_bucket.uri, endpoint=url).get("large") == data
        assert same and reached.is_set()


def test_conditional_puts(bucket):
    bucket.put("o", b"first", if_absent=True, metadata={"kind": "text"})
    first = bucket.info("o")
    assert first.metadata["kind"] == "text"
    with pytest.raises(orlop.Exists, match="it exists"):
        bucket.put("o", b"late", if_absent=True)
    for data, stored in (io.BytesIO(b"file"), b"file"), (iter([b"pie", b"ces"]), b"pieces"), (b"", b""):
        bucket.put("o", data, if_match=bucket.info("o").etag)
        for name in "o", "absent":
            with pytest.raises(orlop.Changed, match="was not stored"):
                bucket.put(name, b"late", if_match=first.etag)
        assert bucket.get("o") == stored and "absent" not in bucket
    for wrong in {"if_absent": True, "if_match": first.etag}, {"if_match": ""}:
        with pytest.raises(ValueError, match="if_match"):
            bucket.put("o", b"late", **wrong)


def test_objects(bucket):
    bucket.put("a/b.txt", b"hello", metadata={"kind": "text"})
    assert bucket.get("a/b.txt") == b"hello"
    assert bucket.get("a/b.txt", offset=1, length=3) == b"ell"
    assert bucket.get("a/b.txt", offset=-2) == b"lo"
    room = bytearray(4)
    assert bucket.readinto("a/b.txt", room, offset=1) == 4
    assert room == b"ello"
    info = bucket.info("a/b.txt")
    assert info.size == 5
    assert info.metadata["kind"] == "text"
    assert "a/b.txt" in bucket
    bucket.copy("a/b.txt", "a/c.txt")
    bucket.rename("a/c.txt", "d.txt")
    assert bucket.names() == ["a/b.txt", "d.txt"]
    assert [(e.name, e.is_dir) for e in bucket.whole.list("team/", recursive=False)] == [
        ("team/a/", True),
        ("team/d.txt", False),
    ]
    bucket.delete("d.txt")
    with pytest.raises(orlop.NotFound):
        bucket.delete("d.txt")
    bucket.delete("d.txt", missing_ok=True)


@pytest.mark.parametrize(
    "make",
    [
        bytes,
        bytearray,
        memoryview,
        io.BytesIO,
        lambda b: iter([b[:10], b"", b[10:]]),
        lambda b: Unseekable(b),
    ],
    ids=["bytes", "bytearray", "memoryview", "file", "pieces", "pipe"],
)
def test_bodies(bucket, make):
    content = os.urandom(300_000)
    bucket.put("x", make(content))
    assert bucket.get("x") == content


class Unseekable(io.RawIOBase):
    def __init__(self, content):
        self._f = io.BytesIO(content)

    def readable(self):
        return True

    def readinto(self, b):
        return self._f.readinto(b)


def test_a_body_that_fails_stores_nothing(bucket):
    def pieces():
        yield b"begin"
        raise RuntimeError("no more")

    with pytest.raises(RuntimeError, match="no more"):
        bucket.put("half", pieces())
    assert "half" not in bucket


def test_errors(bucket, site):
    with pytest.raises(FileNotFoundError) as e:
        bucket.get("nothing")
    assert e.value.status == 404
    with pytest.raises(orlop.NotFound):
        orlop.Bucket("ais://no-such-bucket", **site.options(site.admin)).put("x", b"")
    with pytest.raises(ValueError, match="names no bucket"):
        orlop.Bucket("ais://b/object")
    with pytest.raises(TypeError):
        bucket.put("x", "text")
    with pytest.raises(TypeError):
        bucket.whole.get_many("name")
    with pytest.raises(ValueError):
        bucket.whole.get_many(["a\0b"])
    with pytest.raises(ConnectionError):
        orlop.Bucket("ais://b", endpoint="http://127.0.0.1:1").get("x")


def test_names_that_are_no_utf8(bucket):
    bucket, name = bucket.whole, b"team/caf\xe9.txt"
    bucket.put(name, b"1")
    (listed,) = bucket.names("team/")  # as characters that stand for the bytes: the server knows them
    assert bucket.get(listed) == b"1"
    assert [bytes(s) for s in bucket.get_many([listed, name])] == [b"1", b"1"]


def test_many(filled):
    names = filled.names("team/")
    samples = filled.get_many(names[::7])
    assert [s.name for s in samples] == names[::7]
    assert all(bytes(s) == content_of(s.name) for s in samples)
    assert filled.get_many(["team/nothing", names[0]], missing_ok=True)[0] is None
    with pytest.raises(orlop.NotFound):
        filled.get_many(["team/nothing"])
    one = samples[3]
    del samples
    assert memoryview(one) == content_of(one.name)  # its memory lives as long as it does


def content_of(name):
    name = name.removeprefix("team/")
    return name.encode() * (int(name[1:]) % 50 + 1)


def read(bucket, **options):
    return [s.name for s in bucket.epoch(bucket.names("team/"), **options)]


def test_epoch(filled):
    names = filled.names("team/")
    order = read(filled, seed=7)
    assert sorted(order) == names
    assert order != names
    assert order == read(filled, seed=7, batch=10)
    assert order != read(filled, seed=7, epoch=1)
    assert order == read(filled, seed=7)
    epoch = filled.epoch(names, seed=7)
    first = [next(epoch).name for _ in range(123)]
    assert epoch.position == 123
    epoch.close()
    assert first + read(filled, seed=7, start=123) == order
    parts = [read(filled, seed=7, rank=r, world=3) for r in range(3)]
    assert [order[r::3] for r in range(3)] == parts


def test_another_number_of_readers_goes_on(filled):
    """Two ranks read a part, four go on, then two again: every sample once, in the order of one."""
    order, done = read(filled, seed=1), 0
    for world, each in ((2, 40), (4, 24), (2, 1000)):
        taken = []
        for rank in range(world):
            epoch = filled.epoch(filled.names("team/"), seed=1, rank=rank, world=world, block=8, skip=done)
            taken += [s.name for _, s in zip(range(each), epoch)]
        assert sorted(taken) == sorted(order[done : done + world * each])
        done += len(taken)
    assert done == len(order)


def train(samples):
    """The loss of a small model after one epoch: a neuron that learns to add."""
    weights, loss = [0.0] * 4, 0.0
    for s in samples:
        x = struct.unpack("4d", s)
        wrong = sum(w * v for w, v in zip(weights, x)) - sum(x)
        weights = [w - 0.1 * wrong * v for w, v in zip(weights, x)]
        loss = wrong * wrong
    return loss


def test_same_loss_as_from_files(bucket, tmp_path):
    r = random.Random(1)
    for i in range(400):
        content = struct.pack("4d", *(r.random() for _ in range(4)))
        (tmp_path / f"{i:03d}").write_bytes(content)
        bucket.put(f"{i:03d}", content)
    order = read(bucket.whole, seed=2)
    loss = train(bucket.whole.epoch(bucket.whole.names("team/"), seed=2))
    assert loss == train((tmp_path / n.removeprefix("team/")).read_bytes() for n in order)
    assert loss < 1e-3


def _read_all(bucket, rank, out):
    wrong = sum(
        bytes(s) != content_of(s.name)
        for s in bucket.epoch(bucket.names("team/"), seed=3, rank=rank, world=4, batch=16)
    )
    out.put((rank, wrong))


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_processes(filled, method):
    """A bucket that was used before serves children, however they are started; each gets its own samples."""
    filled.get_many(filled.names("team/")[:4])
    context = multiprocessing.get_context(method)
    out = context.Queue()
    children = [context.Process(target=_read_all, args=(filled, r, out)) for r in range(4)]
    for c in children:
        c.start()
    assert sorted(out.get(timeout=120) for _ in children) == [(r, 0) for r in range(4)]
    for c in children:
        c.join()
        assert c.exitcode == 0


def test_an_epoch_does_not_follow_a_fork(filled):
    epoch = filled.epoch(filled.names("team/"), batch=8)
    next(epoch)
    child = os.fork()
    if child == 0:
        try:
            for _ in range(20):
                next(epoch)
        except ValueError as e:
            os._exit(0 if "fork" in str(e) else 2)
        os._exit(1)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 0
    assert len(list(epoch)) == len(filled.names("team/")) - 1


def test_threads(filled):
    names, wrong = filled.names("team/"), []

    def work(k):
        for i in range(0, len(names), 20):
            wrong.extend(
                s.name
                for s in filled.get_many(names[i + k % 3 : i + 20])
                if bytes(s) != content_of(s.name)
            )

    threads = [threading.Thread(target=work, args=(k,)) for k in range(6)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert wrong == []


def test_a_restart_in_the_middle(bare_bucket, node):
    for name in (names := [f"{i:03}" for i in range(500)]):
        bare_bucket.put(name, b"data")
    epoch = bare_bucket.epoch(names, seed=5, batch=16, ahead=1)
    seen = [next(epoch).name for _ in range(40)]
    node.stop()

    def restart():
        """The node returns only after the epoch has sent it a request in vain."""
        try:
            with socket.create_server((node.host, node.port)) as stand_in:
                stand_in.settimeout(PATIENCE)
                stand_in.accept()[0].close()
        finally:
            node.start()

    with ThreadPoolExecutor(1) as pool:
        restarted = pool.submit(restart)
        seen += [s.name for s in epoch]
    restarted.result()
    assert sorted(seen) == names


def test_ctrl_c(silent):
    """A server that does not answer: the signal's exception comes at once, not after the time-out."""
    bucket = orlop.Bucket("ais://b", endpoint=silent, timeout=600)

    def interrupt(*_):
        raise KeyboardInterrupt

    before = signal.signal(signal.SIGALRM, interrupt)
    try:
        for call in (lambda: bucket.get("x"), lambda: next(bucket.epoch(["x"]))):
            signal.setitimer(signal.ITIMER_REAL, 0.2)
            began = time.monotonic()
            with pytest.raises(KeyboardInterrupt):
                call()
            assert time.monotonic() - began < 300
    finally:
        signal.signal(signal.SIGALRM, before)


def test_pickle(filled):
    again = pickle.loads(pickle.dumps(filled))
    assert again.names("team/") == filled.names("team/")


def test_read_ahead_is_bounded_in_bytes(bucket):
    """What has not been fetched when the object is replaced arrives with the new data."""
    bucket.put("large", b"a" * (1 << 20))
    epoch = bucket.whole.epoch(["team/large"] * 200, ahead_bytes=16 << 20, shuffle=False)
    assert [next(epoch).position for _ in range(100)] == list(range(100))
    bucket.put("large", b"b" * (1 << 20))
    rest = bytes(memoryview(s)[0] for s in epoch)
    assert len(rest) == 100 and rest.count(b"a") <= 16


def test_the_import_leaves_out_what_few_programs_use():
    program = """
import sys, orlop
slow = {"orlop.frozen", "orlop.checkpoints", "multiprocessing", "importlib.abc", "logging", "concurrent.futures", "json", "urllib.parse"}
assert not slow & (set(sys.modules) - before), slow & set(sys.modules)
assert all(getattr(orlop, name) and name in dir(orlop) for name in orlop.__all__) and orlop.frozen.freeze is orlop.freeze
assert not hasattr(orlop, "nothing")
"""
    subprocess.run([sys.executable, "-c", "import sys; before = set(sys.modules)" + program], check=True)

"""A rate limit slows a job down, and does not end it. Samples of any size are read in bounded memory."""

import os
import pickle
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from corpora import frozen, jsonl, metric, rows

import orlop
from lib.orlop import ROOT, Node, until
from orlop._client import _streams

KIB, MIB = 1 << 10, 1 << 20


def limit(node, bucket, *arguments):
    subprocess.run([ROOT / "build/release/orlop", "--endpoint", node.url, "quota", "set", bucket.uri, *arguments], check=True)


@pytest.fixture
def bucket(node, bucket):
    yield bucket
    limit(node, bucket, "--traffic", "1TiB")  # Otherwise the removal of the bucket would wait too.


def exhaust(node, bucket, rate, seconds):
    """Sets a traffic limit, and spends so many seconds of it in advance."""
    bucket.put("debt", bytes(rate * seconds))
    limit(node, bucket, "--traffic", str(rate))

    def is_refused():
        return node.wire().get(bucket.uri[6:], "debt")[0] == 429

    until("the limit applies", is_refused)


def impatient(bucket):
    """A Bucket with the default patience, for which that is as short as if its two minutes had passed."""
    return orlop.Bucket(bucket.uri, **bucket._options, _own_patience=0.01)


def warnings_of(caplog, bucket):
    return [r.message for r in caplog.records if "rate limit" in r.message and f"{bucket.uri}:" in r.message]


def test_32_readers_finish_under_a_traffic_limit(node, bucket, caplog):
    for i in range(40):
        bucket.put(f"{i:02}", b"%02d" % i * (5 * KIB))
    names = [f"{i % 40:02}" for i in range(32 * 40)]
    exhaust(node, bucket, 2 * MIB, 3)

    def read(rank):
        samples = orlop.Bucket(bucket.uri, **bucket._options).epoch(names, rank=rank, world=32, shuffle=False)
        return [bytes(sample)[:2].decode() for sample in samples]

    with ThreadPoolExecutor(32) as pool:
        assert list(pool.map(read, range(32))) == [names[rank::32] for rank in range(32)]
    (warning,) = warnings_of(caplog, bucket)
    assert "the limit of bytes per second" in warning


def test_a_traffic_limit_makes_requests_smaller(node, bucket):
    def requests():
        before = metric(node, "ais_target_getbatch_count")
        assert len(list(bucket.epoch(["a"] * 400, ahead=1))) == 400
        return metric(node, "ais_target_getbatch_count") - before

    bucket.put("a", bytes(3 * KIB))
    unlimited = requests()
    limit(node, bucket, "--traffic", "300KiB")
    assert requests() > unlimited


def test_only_the_default_patience_is_extended(node, bucket, monkeypatch):
    bucket.put("a", b"1")
    exhaust(node, bucket, KIB, 1000)
    given = orlop.Bucket(bucket.uri, endpoint=node.url, patience=0.2)
    monkeypatch.setenv("ORLOP_RETRY", "200ms")
    from_environment = orlop.Bucket(bucket.uri, endpoint=node.url)
    for samples in bucket.epoch(["a"], patience=0.2), given.epoch(["a"]), from_environment.epoch(["a"]):
        with pytest.raises(orlop.Busy, match="limit of bytes"):
            next(samples)
    for each in given, from_environment, pickle.loads(pickle.dumps(given)):
        with pytest.raises(orlop.Busy, match="limit of bytes"):
            each.get("a")


def test_checkpoints_and_freeze_wait(node, bucket, monkeypatch, caplog):
    import torch

    import orlop.torch

    monkeypatch.setattr(_streams, "PART", 256 * KIB)
    bucket.put("f/a.jsonl", jsonl(rows(0, 9)))
    state, slow = {"weights": torch.arange(300_000, dtype=torch.int32)}, impatient(bucket)
    exhaust(node, bucket, MIB, 2)
    orlop.torch.save(state, f"{bucket.uri}/step-1.pt", **slow._options)
    assert orlop.torch.load(f"{bucket.uri}/step-1.pt", **slow._options)["weights"].equal(state["weights"])
    exhaust(node, slow, MIB, 2)
    assert len(frozen(slow, "lines", {})) == 9
    assert len(warnings_of(caplog, bucket)) == 1


def test_a_batch_of_several_requests_gets_through(node, bucket):
    """A node refuses a request that lacks too many objects, so this batch takes nine requests or more."""
    bucket.put("a", b"1")
    names = ["a", *(f"gone{i}" for i in range(39))]
    limit(node, bucket, "--requests", "4")
    assert [sample is not None for sample in impatient(bucket).get_many(names, missing_ok=True)] == [True] + [False] * 39


WAITING = """
import orlop, sys
from orlop._client import _streams
from orlop._sets import _engines
bucket, _streams.PART = orlop.Bucket(sys.argv[1], endpoint=sys.argv[2]), 1024
version, parts = _streams.Version(bucket, "debt"), _streams._Parts(bucket, "new")
parts.write(bytes(1024))
parts._sending[0][0].result()
print(flush=True)
input()
try:
    eval(sys.argv[3])
finally:
    parts.abort()
"""


@pytest.mark.parametrize(
    "call",
    [
        "next(bucket.epoch(['debt']))",
        "bucket.get('debt')",
        "version.read(0, 9000)",
        "parts.write(bytes(9000))",
        "list(_engines.run(bucket.get, ['debt'] * 9, 2))",
    ],
)
def test_ctrl_c_ends_the_wait(node, bucket, call):
    bucket.put("debt", bytes(1000 * KIB))
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    with subprocess.Popen([sys.executable, "-c", WAITING, bucket.uri, node.url, call], text=True, **pipes) as job:
        try:
            job.stdout.readline()
            exhaust(node, bucket, KIB, 1000)
            print(file=job.stdin, flush=True)
            assert "a rate limit slows" in job.stderr.readline()
            job.send_signal(signal.SIGINT)
            assert "KeyboardInterrupt" in job.communicate(timeout=60)[1]
        finally:
            job.kill()


MEASURED = """
import orlop, re, sys

def kib(key):
    return int(re.search(key + r":\\s*(\\d+)", open("/proc/self/status").read())[1])

bucket = orlop.Bucket(sys.argv[1], endpoint=sys.argv[2])
names, before, checksums = sys.argv[4:], kib("VmRSS"), []
for sample in bucket.epoch(names, shuffle=False, ahead_bytes=int(sys.argv[3])):
    checksums.append(f"{orlop._core.xxh64(sample):016x}")
    del sample
print(kib("VmHWM") - before, *checksums)
"""


def peak_bytes(bucket, names, ahead_bytes):
    command = [sys.executable, "-c", MEASURED, bucket.uri, bucket._core.endpoint, str(ahead_bytes), *names]
    kib, *checksums = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.split()
    stored = {entry.name: entry.checksum for entry in bucket.list()}
    assert checksums == [stored[name] for name in names]
    return int(kib) * KIB


@pytest.mark.parametrize("size", [MIB, 40 * MIB])
def test_large_samples_after_small_ones(bucket, size):
    for i in range(3):
        bucket.put(f"small{i}", b"%d" % i)
        bucket.put(f"large{i}", os.urandom(size))
    small, large = [f"small{i % 3}" for i in range(600)], [f"large{i % 3}" for i in range(240 * MIB // size)]
    assert peak_bytes(bucket, [*small, *large, *small, large[0], *small], 16 * MIB) <= 2 * 16 * MIB + size


def test_a_sample_above_1_gib(tmp_path):
    size = (1 << 30) + MIB
    with Node([tmp_path / "disk"]) as node:
        bucket = orlop.Bucket("ais://videos", endpoint=node.url).create()
        bucket.put("set/a", b"a")
        bucket.put("set/b", bytes(size))
        assert peak_bytes(bucket, [*["set/a"] * 40, "set/b", "set/a"], 64 * MIB) <= 2 * 64 * MIB + size
        table = orlop.freeze(f"{bucket.uri}/set", f"{bucket.uri}/set.frozen", endpoint=node.url)
        subprocess.run([sys.executable, "-m", "orlop", "check", table.uri, "--endpoint", node.url], check=True)
        bucket.destroy()

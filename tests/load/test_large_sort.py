"""Three nodes of 256 MiB sort ten million members in the memory that one million take. It requires root and 15 GB."""

import contextlib
import json
import shlex
import tarfile
import tempfile

from lib.cgroup import Cap
from lib.cluster import Cluster
from lib.node import BINARY, until
from lib.wire import Wire

MEMBERS = 20_000  # of each input shard
KEYS = 100  # of each output shard; only the members of the last one have data, which saves half of the space
BLOCK, NAME = 512, 11
COMPLEMENT = bytes.maketrans(b"0123456789", b"9876543210")


def suffix(shard: int) -> bytes:
    """The digits always have the same sum, so the checksums of the headers fit every shard."""
    return b"%03d" % shard + (b"%03d" % shard).translate(COMPLEMENT)


def member(key: int) -> bytes:
    """The data is one block, which begins like the name."""
    head = tarfile.TarInfo(f"{key:05}{suffix(0).decode()}")
    head.size = BLOCK if key % KEYS == KEYS - 1 else 0
    return head.tobuf(tarfile.USTAR_FORMAT) + head.name.encode().ljust(BLOCK)[: head.size]


def put_shards(w: Wire, bucket: str, count: int) -> None:
    """Neighbors in the output come from different shards."""
    blocks = bytearray(b"".join(member(i * 7919 % MEMBERS) for i in range(MEMBERS)))
    for shard in range(count):
        for at, digit in enumerate(suffix(shard), 5):
            blocks[at::BLOCK] = bytes([digit]) * (len(blocks) // BLOCK)
        w.expect(w.put(bucket, f"in-{shard:03}.tar", bytes(blocks + bytes(2 * BLOCK))))


def check_output(w: Wire, bucket: str, count: int) -> None:
    suffixes = [suffix(shard) for shard in range(count)]
    assert [name for name in w.names(bucket) if name.startswith("out-")] == [f"out-{i:03}.tar" for i in range(MEMBERS // KEYS)]
    for i in range(MEMBERS // KEYS):
        tar = w.expect(w.get(bucket, f"out-{i:03}.tar"))[2]
        keys = range(i * KEYS, (i + 1) * KEYS)
        wanted = b"".join((b"%05d" % key + end) * (2 if key == keys[-1] else 1) for key in keys for end in suffixes)
        assert all(tar[at::BLOCK].rstrip(b"\0") == wanted[at::NAME] for at in range(NAME)), i


def peak_of_sort(count: int) -> float:
    """The highest resident memory of a node, in MiB."""
    with contextlib.ExitStack() as stack:
        root = stack.enter_context(tempfile.TemporaryDirectory(prefix="orlop-sort-", dir="/var/tmp"))  # files in memory would count
        c = Cluster(0, 0, 3, mountpaths=1, copies=1, faults=False, root=root)
        for m in c.members:
            cap = stack.enter_context(Cap(256, m.name))
            m.binary = c.root / f"capped-{m.name}"
            m.binary.write_text(f'#!/bin/sh\nexec {shlex.join([*cap.command(), str(BINARY)])} "$@"\n')
            m.binary.chmod(0o755)
        w = stack.enter_context(stack.enter_context(c).rebalanced().wire(timeout=300))
        w.expect(w.create_bucket("data", {"durability": "fast"}))
        put_shards(w, "data", count)
        request = {"input_bck": {"name": "data"}, "input_format": {"template": f"in-{{000..{count - 1:03}}}.tar"},
                   "output_format": "out-{000..999}.tar", "output_shard_size": str(count * BLOCK)}
        job, peaks = w.expect(w.request("POST", "/v1/sort", json.dumps(request)))[2].decode(), []

        def has_ended() -> bool:
            peaks.extend(m.node.rss_mib() for m in c.members)
            reports = json.loads(w.expect(w.request("GET", f"/v1/sort?uuid={job}"))[2]).values()
            assert not any(r["aborted"] for r in reports), reports
            return all(r["archived"] for r in reports)

        until("the end of the sort", has_ended, timeout=1800, every=0.2)
        check_output(w, "data", count)
        print(f"{count * MEMBERS} members: {max(peaks):.0f} MiB")
        return max(peaks)


def test_the_memory_does_not_grow_with_the_members() -> None:
    one, ten = peak_of_sort(50), peak_of_sort(500)
    assert ten < one + 16  # 16 MiB would be 2 bytes for each further member

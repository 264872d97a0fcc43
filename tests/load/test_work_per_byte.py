"""How often the daemons copy, checksum and encrypt each byte, and how many system calls they make. count_work.c counts."""

import collections
import contextlib
import hashlib
import json
import os
import random
import struct
import zlib

import pytest

from lib.orlop import Cluster, Node, Wire

MIB = 1 << 20
SIZE = 40 * MIB + 12345
DATA = random.Random(1).randbytes(SIZE)
# Bytes for each byte of the object, and calls for each MiB. `cached` bytes were copied to or from the page cache, and
# `huge` bytes were requested as huge pages. After each of the `pauses` of a body, a daemon passes on an incomplete piece.
# `allocated` bytes are in new aligned buffers. The `opens` and `reads` of data files are totals, and so are the
# duplicates and closes of their `descriptors`, and the changes of their `mappings`.
Work = collections.namedtuple("Work", "copied summed encrypted cached file_calls socket_calls huge pauses allocated opens reads descriptors mappings")


@contextlib.contextmanager
def counted(folder, daemons, size=SIZE):
    """Yields a list, which afterwards has the work of each daemon."""
    def read(daemon):
        return struct.unpack(f"{len(Work._fields)}Q", (folder / str(daemon.pid)).read_bytes())

    before, works = [read(d) for d in daemons], []
    units = 1, 1, 1, 1, MIB, MIB, 1, MIB, 1, size, size, size, size
    yield works
    for daemon, old in zip(daemons, before):
        works.append(Work(*(round((b - a) / size * unit, 3) for a, b, unit in zip(old, read(daemon), units))))
    print(*works, sep="\n")


def assert_body(response, data):
    body = Wire.expect(response)[2]
    assert (len(body), zlib.crc32(body)) == (len(data), zlib.crc32(data))


def evict(paths):
    for path in paths:
        with path.open("rb") as f:
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def assert_not_copied(work):
    assert work.copied < 0.2 + work.pauses / 8  # a pause makes at most two pieces so short that they are gathered


def assert_stored_directly(work):
    """A write has 2 MiB. If the kernel calls the disk rotational, it has all that is queued, up to 16 MiB."""
    assert_not_copied(work)
    assert work.cached < 0.05 and 1 / 16 < work.file_calls < 1


def test_a_put_is_not_copied(folder):
    with Node([folder / "data"]) as node, node.wire() as w:
        w.expect(w.create_bucket("whole"))
        w.expect(w.create_bucket("chunked", {"chunks": {"objsize_limit": "8MiB", "chunk_size": "5001KiB"}}))
        for path in "/s3/whole/a", "/v1/objects/whole/b", "/s3/chunked/c":
            with counted(folder, [node]) as works:
                w.expect(w.request("PUT", path, DATA))
            assert_stored_directly(works[0])
            assert 0.99 < works[0].summed < 1.05
            assert_body(w.request("GET", path), DATA)


def test_concurrent_uploads_are_copied_once_for_their_md5(folder):
    """The copy lets them share the lanes of MD5. One client leaves in the middle of its body."""
    size, step = 12 * MIB + 1, MIB + 7
    with Node([folder / "data"]) as node, node.wire() as w, contextlib.ExitStack() as stack:
        w.expect(w.create_bucket("data"))
        conns = [stack.enter_context(node.wire()).conn for _ in range(5)]
        with counted(folder, [node], size * len(conns)) as works:
            for i, conn in enumerate(conns):
                conn.request("PUT", f"/s3/data/{i}", headers={"Content-Length": str(size)})
            for at in range(0, size, step):
                for i, conn in enumerate(conns):
                    if i == len(conns) - 1 and at + step >= size:
                        conn.close()
                    else:
                        conn.send(DATA[i + at:i + min(at + step, size)])
            for i, conn in enumerate(conns[:-1]):
                assert conn.getresponse().headers["ETag"] == f'"{hashlib.md5(DATA[i:i + size]).hexdigest()}"'
        assert works[0].cached < 0.05 and 0.1 < works[0].copied < 1.2 + works[0].pauses / 8


def test_only_the_second_read_loads_the_page_cache(folder):
    with Node([folder / "data"]) as node, node.wire() as w:
        w.expect(w.create_bucket("data"))
        for size in 315 << 10, 9 * MIB + 1, len(DATA):
            w.expect(w.put("data", str(size), DATA[:size]))
            for cached in 0, 1:
                with counted(folder, [node], size) as works:
                    assert_body(w.get("data", str(size)), DATA[:size])
                assert (round(works[0].copied), round(works[0].summed), round(works[0].cached)) == (0, 1, cached)
                assert cached or works[0].file_calls * size / MIB < size // (2 * MIB) + 3
            if size > 2 * MIB and os.sysconf("SC_PAGE_SIZE") == 4096:
                assert works[0].huge > 0.5, "sendfile is slower with small pages"


def test_a_first_get_is_one_open_and_one_read(folder):
    with Node([folder / "data"]) as node, node.wire() as w:
        w.expect(w.create_bucket("data"))
        for prefix, size in ("/s3", 315 << 10), ("/v1/objects", MIB):
            path = f"{prefix}/data/{size}"
            w.expect(w.request("PUT", path, DATA[:size]))
            evict(folder.glob("data/**/content/*/*"))
            with counted(folder, [node], size) as first:
                assert_body(w.request("GET", path), DATA[:size])
            assert (first[0].opens, first[0].reads, first[0].cached) == (1, 1, 0) and first[0].allocated < 0.9
            with counted(folder, [node], size) as second:
                assert_body(w.request("GET", path), DATA[:size])
            assert second[0].opens == 0


def test_a_batch_reads_each_small_object_once(folder):
    """The first batches fill the cache, and each is larger than the cache's usual share for reading ahead."""
    size, names = 20 << 10, [str(i) for i in range(800)]
    with Node([folder / "data"]) as node, node.wire() as w:
        w.expect(w.create_bucket("data", {"durability": "fast"}))
        for name in names:
            w.expect(w.put("data", name, DATA[:size]))
        assert node.stop() == 0
    evict(folder.rglob("*.blob"))
    with Node([folder / "data"], args=["--cache-size", "8MiB"]) as node, node.wire() as w:
        for name in names[::20]:  # otherwise several helpers could load the same block of metadata at once
            w.expect(w.request("HEAD", f"/v1/objects/data/{name}"))
        with counted(folder, [node], size * len(names)) as works:
            for first in range(8):
                message = {"in": [{"objname": name} for name in names[first::8]], "strm": True}
                assert w.request("GET", "/v1/ml/moss/data", json.dumps(message))[2].count(DATA[:size]) == 100
        assert 1 <= works[0].cached < 1.08


@pytest.mark.parametrize("trusted", [False, True])
def test_a_put_through_a_gateway(folder, trusted):
    with Cluster(proxies=0, targets=0, both=3, mountpaths=1, root=folder, args=["--trusted-network"] * trusted, faults=False) as c:
        gateway = c.rebalanced().add_gateway().start(*([] if trusted else ["--trusted-network"]))  # one side is not enough
        with gateway.wire(120) as w, c.wire(timeout=120) as direct:
            for copies in 3, 1:
                direct.expect(direct.create_bucket(f"copies{copies}", {"redundancy": copies}))
                with counted(folder, [gateway, *c.members]) as works:
                    w.expect(w.request("PUT", f"/s3/copies{copies}/a", DATA))
                assert works[0].cached < 0.05, "the gateway has written a scratch file"
                assert round(sum(work.encrypted for work in works)) == (0 if trusted else copies)
                assert all(work.socket_calls < 16 + 2 * work.pauses for work in works)
                if not trusted:  # plain records have their own checksum, and are copied instead of decrypted
                    holders = [work for work in works[1:] if work.summed > 0.5]
                    assert_not_copied(works[0])
                    assert len(holders) == copies
                    for work in holders:
                        assert_stored_directly(work)
                        assert work.summed < 1.05

            direct.expect(direct.create_bucket("slices", {"redundancy": "2+1"}))
            with counted(folder, [gateway]) as works:
                w.expect(w.request("PUT", "/s3/slices/a", DATA))
            assert works[0].socket_calls < 25  # 1.5 times the data, in sends of 64 KiB

            with counted(folder, c.members) as reads:
                assert_body(w.request("GET", "/s3/copies1/a"), DATA)
            assert sum(work.cached for work in reads) < 0.5
            # With several holders, a slow read is repeated and can outlast its request. So nothing is counted from here on.
            for bucket in "copies3", "slices":
                assert_body(w.request("GET", f"/s3/{bucket}/a"), DATA)

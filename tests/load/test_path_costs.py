"""What reads and small writes cost a node with 192 CPUs, two disks, copies and TLS. All results are counts of count_work.c."""

import contextlib
import http.client
import json
import math
import os
import pathlib
import random
import re
from collections.abc import Iterator

from lib.cluster import Cluster, Member
from lib.large_server import LargeServer
from load.test_work_per_byte import MIB, Work, assert_body, counted, evict

KIB = 1 << 10
LARGE = 140 * MIB
CHUNK = 8 * MIB
# For each file: four to load huge pages, two to watch verified ones, and four more if the reader overtakes its helpers.
MAPPING_CHANGES = 10
DATA = random.Random(1).randbytes(4 * MIB + 1) * 35


@contextlib.contextmanager
def large_node(root: pathlib.Path, memory_gib: int = 256, secure: bool = True, **env: str) -> Iterator[tuple[LargeServer, Member]]:
    """It has a copy of each object of the bucket `data`."""
    server = LargeServer(root / "server", memory_gib=memory_gib)
    cluster = Cluster(proxies=0, targets=1, both=1, root=root, mountpaths=2, copies=2, secure=secure, faults=False)
    node = cluster.members[0]
    node.env = {**server.env, "LD_PRELOAD": f"{server.env['LD_PRELOAD']} {root}/count.so", **env}
    with cluster:
        with cluster.rebalanced().wire(node) as w:
            w.expect(w.create_bucket("data"))
        yield server, node


def store(root: pathlib.Path, node: Member, sizes: dict[str, int]) -> None:
    with node.wire(120) as w:
        for name, size in sizes.items():
            w.expect(w.request("PUT", f"/s3/data/{name}", DATA[:size]))
    files = [path for path in root.glob("**/content/**/*") if path.is_file()]
    for path in files:
        with path.open("rb") as f:
            os.fdatasync(f.fileno())  # the large server skips its syncs
    evict(files)


def get(root: pathlib.Path, node: Member, name: str, size: int) -> Work:
    with node.wire(120) as w, counted(root, [node], size) as works:
        assert_body(w.request("GET", f"/s3/data/{name}"), DATA[:size])
    return works[0]


def test_only_the_third_read_loads_the_page_cache(folder: pathlib.Path) -> None:
    sizes = {"short": 315 * KIB, "medium": 7 * MIB + 1, "large": LARGE}
    with large_node(folder) as (_, node):
        store(folder, node, sizes)
        firsts, seconds, thirds = ([get(folder, node, *item) for item in sizes.items()] for _ in range(3))
        for size, first, second, third in zip(sizes.values(), firsts, seconds, thirds):
            files = math.ceil(size / CHUNK)
            for work in first, second:
                assert (round(work.cached, 1), round(work.summed), work.mappings) == (0, 1, 0)
                assert work.copied < 2.2, "only TLS copies the data: into its record, and to gather records"
                assert work.opens <= 2 * files and work.descriptors <= files
            assert second.reads <= first.reads and second.opens <= first.opens
            assert third.mappings <= MAPPING_CHANGES * files
            assert third.mappings > 0 or os.sysconf("SC_PAGE_SIZE") != 4096
        for item in sizes.items():
            get(folder, node, *item)
        assert passed(node) == 2 * len(sizes), "data that is read often comes from memory"


def passed(node: Member) -> int:
    """The reads that bypassed the page cache."""
    with node.wire() as w:
        return int(re.search(rb"^orlop_store_passed_total\S* (\d+)", w.expect(w.request("GET", "/metrics"))[2], re.M)[1])


def test_a_second_read_without_tls_keeps_its_mappings(folder: pathlib.Path) -> None:
    with large_node(folder, secure=False) as (_, node):
        store(folder, node, {"large": LARGE})
        assert get(folder, node, "large", LARGE).mappings == 0
        assert get(folder, node, "large", LARGE).mappings <= MAPPING_CHANGES * math.ceil(LARGE / CHUNK)
        assert passed(node) == 1


def test_a_sample_takes_one_descriptor_and_no_copy(folder: pathlib.Path) -> None:
    """The bucket is larger than memory. One read in 32 loads the page cache by chance."""
    size, names = 110 * KIB, [str(i) for i in range(128)]
    with large_node(folder, ORLOP_TEST_PAGE_CACHE="2MiB") as (server, node):
        store(folder, node, dict.fromkeys(names, size))
        batch = f"/v1/ml/moss/data?tid={node.ids()['target']}"  # otherwise a random target serves it
        with node.wire(120) as w, server.counted() as counts, counted(folder, [node], size * len(names)) as works:
            for name in names[:64]:
                assert_body(w.request("GET", f"/s3/data/{name}"), DATA[:size])
            message = {"in": [{"objname": name} for name in names[64:]], "strm": True}
            assert w.request("GET", batch, json.dumps(message))[2].count(DATA[:size]) == 64
        assert counts.proc_opens == 0 and 64 < counts.direct_reads <= len(names)
        assert works[0].descriptors <= len(names), "one close for each file"
        assert works[0].allocated < 0.2 and works[0].copied < 2.2


def test_slow_readers_share_the_buffers(folder: pathlib.Path) -> None:
    """With 14 GiB, the pool has about 130 buffers: half for sharing, and two for each reader. Each range is a first read."""
    with large_node(folder, memory_gib=14) as (server, node), contextlib.ExitStack() as stack:
        store(folder, node, {"large": LARGE})

        def begin(offset: int, length: int) -> http.client.HTTPResponse:
            conn = stack.enter_context(node.node.wire(120)).conn
            conn.request("GET", "/s3/data/large",
                         headers={"Range": f"bytes={offset}-", "Authorization": f"Bearer {node.cluster.access.token}"})
            response = conn.getresponse()
            assert response.read(length) == DATA[offset:offset + length]
            return response

        with counted(folder, [node], MIB) as works:
            with server.counted() as counts:
                begin(0, 16 * MIB)
            assert 16 * MIB <= counts.direct_bytes <= 72 * MIB, "the window grows only by what was sent"
            readers = {i * MIB: begin(i * MIB, MIB) for i in range(1, 32)}
            for offset, response in readers.items():
                assert response.read(6 * MIB) == DATA[offset + MIB:offset + 7 * MIB]
        assert passed(node) == 32 and works[0].cached < 1 and works[0].mappings == 0


def test_a_small_put_is_one_direct_write_and_one_awaited_helper(folder: pathlib.Path) -> None:
    """The node receives each body from the client, and owns about half of the names."""
    size, count = 315 * KIB, 32
    with large_node(folder) as (server, node), node.wire(120) as w:
        w.expect(w.request("PUT", "/s3/data/first", DATA[:size]))
        with server.counted() as counts, counted(folder, [node], size * count) as works:
            for i in range(count):
                w.expect(w.request("PUT", f"/s3/data/{i}", DATA[:size]))
        work = works[0]
        assert work.opens == work.descriptors == count and work.mappings == 0
        assert work.cached < 0.1, "only the last page and the journal use the page cache"
        assert sum(counts.locks["disk call"]) < 3 * count, "a hand-over takes this lock twice"

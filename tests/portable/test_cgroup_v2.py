"""A node sees the limits of a real cgroup v2, and its cache yields to other programs. The kernel runs in QEMU."""

import json
import pathlib
import re
import tempfile
from collections.abc import Iterator

import pytest

from lib.node import BINARY, free_port, until
from lib.qemu import PATIENCE, Guest
from lib.wire import Wire

MIB = 1 << 20
PARENT = "/sys/fs/cgroup/parent"
OBJECTS, DATA = 4500, bytes(range(250)) * 120


@pytest.fixture(scope="module")
def machine() -> Iterator[tuple[Guest, Wire]]:
    """The node may use 90% of the memory, as under the systemd unit."""
    port = free_port()
    with tempfile.TemporaryDirectory(prefix="orlop-qemu-", dir="/var/tmp") as name, Guest(pathlib.Path(name), [BINARY], [], [port]) as g:
        g.run(f"mount -t cgroup2 none /sys/fs/cgroup && mkdir -p {PARENT}/node {PARENT}/sibling /other && mount -t tmpfs -o size=100% none /other")
        g.run(f"echo +memory >/sys/fs/cgroup/cgroup.subtree_control && echo +memory >{PARENT}/cgroup.subtree_control")
        g.run(f"echo {meminfo(g, 'MemTotal') * 9 // 10}M >{PARENT}/node/memory.max")
        g.run(f": >/tmp/log; (sh -c 'echo $$ >{PARENT}/node/cgroup.procs; exec orlopd --insecure --listen 0.0.0.0:{port} /disk/data' >/tmp/log 2>&1 &)")
        until("the node", lambda: re.search("^ready ", g.run("cat /tmp/log"), re.M), PATIENCE, every=1)
        with Wire(port, PATIENCE) as w:
            yield g, w


def meminfo(g: Guest, name: str) -> int:
    return int(g.run(f"grep {name} /proc/meminfo").split()[1]) >> 10


def metric(w: Wire, name: str) -> int:
    return int(re.search(rf"^{re.escape(name)} (\d+)$", w.expect(w.request("GET", "/metrics"))[2].decode(), re.M)[1]) // MIB


def free_mib(w: Wire) -> int:
    (target,) = json.loads(w.expect(w.request("GET", "/v1/cluster?what=sysinfo"))[2])["target"].values()
    return target["mem_avail"] // MIB


def test_memory_high_is_a_limit(machine: tuple[Guest, Wire]) -> None:
    g, w = machine
    assert metric(w, "orlop_memory_limit_bytes") == meminfo(g, "MemTotal") * 9 // 10
    g.run(f"echo 500M >{PARENT}/node/memory.high")
    limit, free = metric(w, "orlop_memory_limit_bytes"), free_mib(w)
    g.run(f"echo max >{PARENT}/node/memory.high")
    assert limit == 500 and 400 < free < 500


def test_a_sibling_takes_the_memory_of_the_parent(machine: tuple[Guest, Wire]) -> None:
    g, w = machine
    g.run(f"echo 600M >{PARENT}/memory.max; mkfifo /tmp/pipe; exec 7<>/tmp/pipe")
    before = free_mib(w)
    # dd keeps its buffer while the pipe is full.
    g.run(f"sh -c 'echo $$ >{PARENT}/sibling/cgroup.procs; exec dd if=/dev/zero of=/tmp/pipe bs=300M count=1' & head -c 1 /tmp/pipe")
    after = free_mib(w)
    g.run(f"kill $!; wait $!; echo max >{PARENT}/memory.max")
    assert 500 < before < 600 and 280 < before - after < 320


def test_the_cache_yields_to_a_program_outside_the_group(machine: tuple[Guest, Wire]) -> None:
    g, w = machine

    def cached() -> int:
        return metric(w, 'orlop_memory_bytes{purpose="object_cache"}')

    def has_grown() -> bool:
        assert all(w.expect(w.get("data", str(i)))[2] == DATA for i in range(OBJECTS))
        return cached() > 120

    w.expect(w.create_bucket("data", {"durability": "fast"}))
    for i in range(OBJECTS):
        w.expect(w.put("data", str(i), DATA))
    until("a grown cache", has_grown, PATIENCE)
    before = cached()
    g.run(f"sync; echo 3 >/proc/sys/vm/drop_caches; fallocate -l {meminfo(g, 'MemAvailable') - 40}M /other/file")
    until("a smaller cache", lambda: cached() < before * 3 // 4, PATIENCE, every=1)
    print(f"the cache went from {before} to {cached()} MiB")

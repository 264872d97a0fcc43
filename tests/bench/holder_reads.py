"""./dev bench redundancy --reads: reads of three copies on three targets, when one fails or has a slow disk, and their CPU time."""

from __future__ import annotations

import contextlib
import itertools
import pathlib
import re
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from lib.liborlop import Liborlop
from lib.model_disk import ModelDisk
from lib.orlop import BINARY, Cluster, Wire
from measure import cpu_s

Figures = Iterator[tuple[str, str]]
READERS, ROUNDS = 4, 5
HEALTHY_S, SLOW_S = 0.005, 0.1  # of a disk read
WRK_SCRIPT = """paths, i = {%s}, 0
function request() i = i %% #paths + 1; return wrk.format("%s", paths[i], nil, %s) end"""


def fill(c: Cluster, sizes: list[int]) -> list[str]:
    def write(first: int) -> None:
        with c.wire(timeout=60) as w:
            for i in range(first, len(sizes), 8):
                w.expect(w.put("b", f"o{i}", bytes(sizes[i])))

    with c.rebalanced().wire() as w:
        w.expect(w.create_bucket("b", {"redundancy": "3"}))
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(write, range(8)))
    return [f"o{i}" for i in range(len(sizes))]


def longest_reads(fault: str) -> Figures:
    """Each client reads its own object ten times a second. The fault comes after one second, and the failover before the end."""
    with Cluster(1, 3, mountpaths=1) as c:
        gateway = c.add_gateway().start()
        names, proxy = fill(c, [4096, 400_000] * 6), c.proxies[0]
        library = Liborlop(f"http://{proxy.host}:{proxy.port}", "b")
        holder, victim = c.targets[:2]
        entries = {"at a holder": holder, "at a proxy": proxy, "at a gateway": gateway, "with liborlop": None}

        def longest(way: str, name: str) -> float:
            most = 0.0
            with (entries[way] or proxy).wire(40) as w:
                while (began := time.monotonic()) < end:
                    if entries[way] is None:
                        library.get(name)
                    else:
                        w.expect(w.request("GET", f"/s3/b/{name}"))
                    most = max(most, time.monotonic() - began)
                    time.sleep(0.1)
            return most

        end = time.monotonic() + 4.5
        with ThreadPoolExecutor(len(entries) * len(names)) as pool:
            results = {way: pool.map(longest, itertools.repeat(way), names) for way in entries}
            time.sleep(1)
            (victim.kill if fault == "killed" else victim.pause)()
        victim.kill()
        for way, seconds in results.items():
            yield f"longest read {way}, one target {fault}", f"{max(seconds):.2f} s"


def p99(ports: list[int], names: list[str], disks: list[ModelDisk], slow: ModelDisk | None) -> float:
    def read(first: int) -> list[float]:
        seconds = []
        with contextlib.ExitStack() as stack:
            wires = [stack.enter_context(Wire(port, 60)) for port in ports]
            for w, name in zip(itertools.cycle(wires), names[first::READERS]):
                began = time.monotonic()
                w.expect(w.request("GET", f"/s3/b/{name}"))
                seconds.append(time.monotonic() - began)
        return seconds

    with contextlib.ExitStack() as stack, ThreadPoolExecutor(READERS) as pool:
        for disk in disks:
            disk.evict()
            stack.enter_context(disk.watched(SLOW_S if disk is slow else HEALTHY_S))
        return statistics.quantiles(itertools.chain(*pool.map(read, range(READERS))), n=100)[-1]


def slow_disk() -> Figures:
    """Each object is read once, from a disk. A proxy first has 300 reads to notice the slow target."""
    with contextlib.ExitStack() as stack:
        c = Cluster(1, 3, mountpaths=1, args=["--cache-size", "4MiB"])
        c.keep = True  # until its disks are unmounted
        stack.callback(shutil.rmtree, c.root)
        disks = []
        for m in c.targets:
            m.dir.mkdir(parents=True)
            disks.append(ModelDisk(m.dir, stack))
            m.dirs = [disks[-1].path / "data"]
        names = iter(fill(stack.enter_context(c), [40_000] * 2700))
        for way, members, counts in (("a proxy", c.proxies, (600, 300, 1200)), ("the holders in turn", c.targets, (300, 0, 300))):
            ports = [m.port for m in members]
            healthy, *_, slow = (p99(ports, list(itertools.islice(names, count)), disks, disk)
                                 for count, disk in zip(counts, (None, disks[1], disks[1])) if count)
            yield f"p99 at {way}, one disk 20 times slower", f"{slow * 1e3:.0f} ms, {slow / healthy:.1f} times the healthy p99"


def cpu_us(c: Cluster, method: str, paths: list[list[str]]) -> float:
    """Eight connections to each member send its paths for a second."""
    before, clients = cpu_s(c.members), []
    for m, own in zip(c.members, paths):
        script = c.root / f"{m.port}.lua"
        script.write_text(WRK_SCRIPT % (",".join(f'"{path}"' for path in own), method, 'string.rep("x", 4096)' if method == "PUT" else "nil"))
        clients.append(subprocess.Popen(["wrk", "-t1", "-c8", "-d1s", "-s", script, f"http://{m.host}:{m.port}"], stdout=subprocess.PIPE, text=True))
    text = "".join(client.communicate()[0] for client in clients)
    counts = re.findall(r"(\d+) requests in", text)
    if len(counts) != len(clients) or "Non-2xx" in text or "Socket errors" in text:
        raise RuntimeError(f"wrk failed: {text}")
    return (cpu_s(c.members) - before) * 1e6 / sum(map(int, counts))


def owned_paths(port: int, names: list[str]) -> list[str]:
    with Wire(port) as w:
        return [f"/v1/objects/b/{name}" for name in names if w.head("b", name)[0] == 200]


def cpu_times(before: pathlib.Path | None) -> Figures:
    """Ratios are medians of rounds that alternate."""
    with contextlib.ExitStack() as stack:
        clusters = []
        for binary in (BINARY, *([str(before)] if before else [])):
            clusters.append(c := Cluster(0, 0, 3, mountpaths=1))
            for m in c.members:
                m.binary = binary
            names = fill(stack.enter_context(c), [4096] * 300)
        c = clusters[0]
        native, s3 = [owned_paths(m.port, names) for m in c.members], [[f"/s3/b/{name}" for name in names]] * 3
        cpu_us(c, "GET", s3)  # fills the caches
        ratio = statistics.median(cpu_us(c, "GET", s3) / cpu_us(c, "GET", native) for _ in range(ROUNDS))
        yield "CPU time of a cached S3 GET of 4 KiB at any holder", f"{ratio:.2f} times a native GET at the owner"
        if before:
            puts = [[f"/s3/b/{node}/{name}" for name in names] for node in range(3)]
            ratios = [cpu_us(c, "PUT", puts) / cpu_us(clusters[1], "PUT", puts) for _ in range(2 * ROUNDS - 1)]
            yield "CPU time of an S3 PUT of 4 KiB", f"{statistics.median(ratios):.2f} times that of --before ({min(ratios):.2f} to {max(ratios):.2f})"


def figures(before: pathlib.Path | None) -> Figures:
    return itertools.chain(longest_reads("killed"), longest_reads("paused"), cpu_times(before), slow_disk())

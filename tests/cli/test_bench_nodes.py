"""`orlop bench` reports on the nodes and their disks."""

import os
import pathlib
import re
import signal
import subprocess
import time

import pytest

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import until
from test_bench import results, start

SLOW_DISK = r"""
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
int fdatasync(int fd)
{
        char link[64], path[4096] = "";
        snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
        if (readlink(link, path, sizeof(path) - 1) > 0 && strstr(path, DISK) && access(SWITCH, F_OK) == 0)
                usleep(50000);
        return syscall(SYS_fdatasync, fd);
}
"""
SMALL = ("--only=small", "--size=4MiB", "--jobs=4")


def test_one_slow_disk_among_twelve_is_named(tmp_path):
    cluster = Cluster(both=3, proxies=0, targets=0, mountpaths=4, secure=True, faults=False)
    disk, switch, library = cluster.members[1].dirs[2], tmp_path / "slow", tmp_path / "slow-disk.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", f'-DDISK="{disk}/"', f'-DSWITCH="{switch}"', "-o", library],
                   input=SLOW_DISK.encode(), check=True)
    cluster.members[1].env["LD_PRELOAD"] = str(library)
    with cluster:
        admin = Account(cluster.rebalanced(), "admin", cluster.access.token)
        admin.orlop("bucket", "create", "ais://bench")
        user = admin.add_user("--bucket=bench=rw")

        def first_line(*options):
            with start(user, "ais://bench", *SMALL, "--time=1h", *options) as bench:
                line = next(line for line in bench.stdout if '"test"' in line or "slow: disk" in line)
                bench.terminate()
            return line

        assert results(first_line("--json"))["small write"]["outliers"] == []
        switch.touch()
        outliers = results(first_line("--json"))["small write"]["outliers"]
        assert [(one["disk"], one["what"]) for one in outliers if one["disk"]] == [(str(disk), "commit")]
        assert re.match(rf"  slow: disk {disk} of node \w+ \({cluster.members[1].host}:{cluster.members[1].cluster_port}\): [\d.]+ ms per commit", first_line())
        switch.unlink()


def test_requests_begin_at_all_endpoints(cluster, admin, user, bucket):
    def asked():
        texts = [admin.wire(m).request("GET", "/metrics")[2].decode() for m in cluster.members]
        return [sum(map(int, re.findall(rf'^ais_proxy_put_count\{{.*"ais://{bucket}".*\}} (\d+)$', text, re.M))) for text in texts]

    endpoints = ",".join(m.node.url for m in cluster.members)
    rows = results(user.orlop("--endpoint", endpoints, "bench", f"ais://{bucket}", "--json", "--only=small", "--size=960KiB", "--time=1s", "--jobs=1").stdout)
    assert asked() == [pytest.approx(rows["small write"]["requests"] / 3, abs=1)] * 3


def test_the_plan_counts_a_machine_once(user, bucket):
    words = "bench", f"ais://{bucket}", "--dry-run", "--size=32MiB"
    assert 0 < user.json(*words)["memory_bytes"] <= os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    assert re.findall(r"up to ([\d,]+ \w+)", user.orlop(*words).stdout) == ["256 objects", "1 object", "1 part"]


@pytest.mark.own_cluster
def test_a_node_that_is_down_is_noted(cluster, admin, user, bucket):
    cluster.members[2].stop()
    until("the node to be down", lambda: "is down" in admin.orlop("health", status=None).stdout)
    done = user.orlop("bench", f"ais://{bucket}", "--only=large", "--large=1MiB", "--size=2MiB", "--time=100ms")
    assert re.search(r"warning: the cluster is not healthy \(node \w+ is down\)", done.stderr) and "room on some targets is unknown" in done.stderr
    assert "may have got less than redundancy 3" in done.stdout
    assert re.fullmatch(rf"orlop: warning: target \w+ \[{cluster.members[2].host}:{cluster.members[2].cluster_port}\] is down.*\n", admin.orlop("top", "--every=100ms").stderr)
    user.orlop("put", "-", f"ais://{bucket}/sample", stdin="x")
    done = user.orlop("bench", f"ais://{bucket}", "--read-only")
    assert "1 object with" in done.stdout and "not healthy" in done.stdout and not re.search("writes|--size", done.stdout + done.stderr)


def test_the_share_from_the_disks_is_measured():
    """The data is in the build directory, which is on a disk. It is dropped from the page cache between two tests."""
    folder = pathlib.Path(__file__).resolve().parents[2] / f"build/bench-share-{os.getpid()}"
    folder.mkdir()
    cluster = Cluster(both=1, proxies=0, targets=0, mountpaths=1, secure=True, faults=False, root=folder)
    cluster.keep = False
    with cluster:
        admin = Account(cluster, "admin", cluster.access.token)
        admin.orlop("bucket", "create", "ais://bench")
        begin = int(time.time()) + 2
        with start(admin, "ais://bench", "--json", "--only=large", "--large=1MiB", "--size=16MiB", "--time=2s", f"--start={begin}") as bench:
            bench.stdout.readline()
            bench.send_signal(signal.SIGSTOP)
            for file in cluster.members[0].dirs[0].glob("orlop/content/*/*"):
                with file.open("rb") as f:
                    os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            bench.send_signal(signal.SIGCONT)
            rows = results(bench.stdout.read())
    assert rows["large read"]["from_disks_pct"] > 80 and rows["large reread"]["from_disks_pct"] < 50

"""Listings and batches are charged to the memory for requests, and a node sees the memory that is really free."""

import json
import os
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.orlop import Node, until

MIB = 1 << 20
NAMES = [f"{i:05}".rjust(900, "n") for i in range(12_000)]


@pytest.fixture(scope="module")
def node():
    with Node(args=["--memory", "8MiB"]) as started:
        with started.wire() as w:
            w.expect(w.create_bucket("b", {"durability": "fast"}))
            w.expect(w.put("b", "item", bytes(30_000)))
            for name in NAMES:
                w.expect(w.put("b", name, b""))
        yield started


def test_pages_end_early_when_they_get_no_more_memory(node):
    """One page of all names would take more than --memory."""

    def listed(_):
        with node.wire(120) as w:
            return w.names("b", size=len(NAMES) + 1)

    with ThreadPoolExecutor(4) as pool:
        assert all(names == ["item", *NAMES] for names in pool.map(listed, range(4)))


def test_only_long_listings_wait_for_a_place(node):
    """src/flow/list/turns_test.c checks the bound itself."""
    clients = os.cpu_count() + 6

    def waits_after(size):
        def listed(_):
            with node.wire(120) as w:
                w.expect(w.action("GET", "/v1/buckets/b", "list", {"props": "name", "pagesize": size}), 200, 503)

        with node.wire() as w, ThreadPoolExecutor(clients) as pool:
            list(pool.map(listed, range(4 * clients)))
            return int(re.search(rb'limit="listings"} (\d+)', w.expect(w.request("GET", "/metrics"))[2])[1])

    before = waits_after(1)
    assert waits_after(100) == before
    until("a listing that has waited", lambda: waits_after(1000) > before)


def test_a_batch_that_can_never_fit_is_not_told_to_wait(node):
    with node.wire(120) as w:
        replies = [
            w.request("GET", "/v1/ml/moss/b", json.dumps({"in": [{"objname": "item"}] * count}))
            for count in (10, 250, 1000, 3000, 6000, 9000, 12_000, 20_000)
        ]
    assert {status for status, _, _ in replies} == {200, 413}
    assert any(b"split it" in body for status, _, body in replies if status == 413)


def group(limit="max", high="max", used=100, file=0, slabs=0):
    """The files of a cgroup v2, from sizes in MiB."""
    limits = {name: size if size == "max" else size * MIB for name, size in (("memory.max", limit), ("memory.high", high))}
    return limits | {"memory.current": used * MIB, "memory.stat": f"file {file * MIB}\nslab_reclaimable {slabs * MIB}"}


@pytest.mark.parametrize(
    ("available", "parent", "own", "free"),
    [
        (3000, group(), group(), 3000),
        (3000, group(), group(limit=2000), 1900),
        (20, group(), group(limit=3600), 20),  # Another program has taken the machine's memory.
        (3000, group(), group(limit=2000, high=1500), 1400),
        (3000, group(limit=3000, used=2900), group(limit=2000), 100),  # A sibling has taken the parent's memory.
        (3000, group(), group(limit=2000, used=1900, file=500, slabs=700), 1300),
    ],
)
def test_free_memory_is_the_least_of_the_machine_and_all_groups(tmp_path, available, parent, own, free):
    """The node sees these files in a mount namespace, on a machine of 4 GiB."""
    for folder, files in (tmp_path / "groups/parent", parent), (tmp_path / "groups/parent/own", own):
        folder.mkdir(parents=True)
        for name, text in files.items():
            (folder / name).write_text(f"{text}\n")
    (tmp_path / "meminfo").write_text(f"MemTotal: {4 << 20} kB\nMemFree: {available << 10} kB\nMemAvailable: {available << 10} kB\n")
    (tmp_path / "cgroup").write_text("0::/parent/own\n")
    mounts = 'for pair in groups:/sys/fs/cgroup meminfo:/proc/meminfo cgroup:/proc/$$/cgroup; do mount --bind "$0/${pair%:*}" "${pair#*:}" || exit; done'
    with Node(prefix=["unshare", "-rm", "sh", "-c", mounts + '; exec "$@"', str(tmp_path)]) as node, node.wire() as w:
        targets = json.loads(w.expect(w.request("GET", "/v1/cluster?what=sysinfo"))[2])["target"]
        assert [target["mem_avail"] for target in targets.values()] == [free * MIB]

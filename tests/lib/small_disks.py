"""Clusters on small file systems, which a test can fill. They require root."""

from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator, Sequence

from lib import sick
from lib.cluster import Cluster
from lib.fixtures import Account
from lib.namespaces import own_mounts
from lib.node import skip, until

MIB = 1 << 20


def _mount(stack: contextlib.ExitStack, path: pathlib.Path, *how: object) -> None:
    path.mkdir(parents=True)
    subprocess.run(["mount", *map(str, how), path], check=True)
    stack.callback(subprocess.run, ["umount", "--lazy", path], check=True)


@contextlib.contextmanager
def small_cluster(sizes: Sequence[int], targets_per_disk: int = 1, by_size: bool = False) -> Iterator[Account]:
    """One proxy, and targets with one tmpfs for each size in MiB, of at most 1024. It yields the administrator."""
    if os.geteuid() != 0:
        skip("mounting a small file system requires root")
    own_mounts()
    cluster = Cluster(proxies=1, targets=len(sizes) * targets_per_disk, mountpaths=1, secure=True, faults=False)
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, cluster.root, ignore_errors=True)
        for i, mib in enumerate(sizes):
            disk = cluster.root / f"disk{i}"
            _mount(stack, disk, "-t", "tmpfs", "-o", f"size={mib}m", "none")
            for member in cluster.targets[i * targets_per_disk:(i + 1) * targets_per_disk]:
                member.dirs = [disk / member.name]
                member.env["ORLOP_WEIGHT"] = f"{mib}MiB" if by_size else "equal"
        with cluster:
            assert cluster.access
            admin = Account(cluster, "admin", cluster.access.token)
            if by_size:
                admin.orlop("cluster", "placement", "set", "size")
            until("the reserves", lambda: all(sick.has_reserve(m.dirs[0]) for m in cluster.targets))
            cluster.rebalanced()
            yield admin

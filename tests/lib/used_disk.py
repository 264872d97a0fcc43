"""A small file system for tests of full disks, whatever the machine's own disks contain. It requires root.

It is 8 % full. That is below every default watermark, and above the lowest ones that can be set, 1 to 4 %."""

from __future__ import annotations

import contextlib
import os
import pathlib
import subprocess
import tempfile
from collections.abc import Iterator

from lib.namespaces import own_mounts
from lib.node import skip

SIZE = 3 << 30


@contextlib.contextmanager
def used_disk() -> Iterator[pathlib.Path]:
    """An empty directory on that file system."""
    if os.geteuid() != 0:
        skip("mounting a small file system requires root")
    own_mounts()
    with tempfile.TemporaryDirectory(prefix="orlop-disk-") as top:
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SIZE}", "tmpfs", top], check=True)
        try:
            with open(f"{top}/ballast", "wb") as ballast:
                os.posix_fallocate(ballast.fileno(), 0, SIZE * 8 // 100)
            (folder := pathlib.Path(top, "nodes")).mkdir()
            yield folder
        finally:
            subprocess.run(["umount", "--lazy", top], check=True)

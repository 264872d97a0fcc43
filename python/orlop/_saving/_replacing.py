"""Replaces local files atomically, and removes the temporary files of writers that were stopped."""

from __future__ import annotations

import fcntl
import os
import re
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import BinaryIO

_TEMPORARY = re.compile(r"\.(?:(?P<boot>[0-9a-f-]{36})\.)?[0-9a-f]{32}\.tmp")
_IDLE_SECONDS = 3600


@cache
def _boot() -> str:
    """Identifies the running kernel, which all containers of a machine share."""
    with suppress(OSError):
        return Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    return str(uuid.uuid4())


def lock(file: BinaryIO, how: int = fcntl.LOCK_EX) -> None:
    """Without locks, as on some Lustre mounts, each process does the work."""
    with suppress(OSError):
        fcntl.flock(file, how)


def replace(path: Path, folder: Path, write: Callable[[BinaryIO], bool]) -> bool:
    """Calls `write` with a temporary file in `folder`, which becomes `path` if the result is true."""
    while True:
        temporary = folder / f".{_boot()}.{uuid.uuid4().hex}.tmp"
        try:
            with temporary.open("xb") as file:
                lock(file)
                if not write(file):
                    return False
                file.flush()
                os.fsync(file.fileno())
                path.parent.mkdir(parents=True, exist_ok=True)
                with suppress(FileNotFoundError):  # Another process took this one for stopped.
                    temporary.replace(path)
                    return True
        finally:
            temporary.unlink(missing_ok=True)


def _is_abandoned(path: Path, boot: str | None) -> bool:
    """A free lock proves it only on the writer's machine, because the locks of a network file system may be local."""
    with path.open("r+b") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
        except OSError:
            boot = None
        return boot == _boot() or os.fstat(file.fileno()).st_mtime < time.time() - _IDLE_SECONDS


def remove_abandoned(folder: Path) -> None:
    """Removes the temporary files that stopped writers have left in a folder. Files that this user may not remove stay."""
    for path in folder.glob(".*.tmp"):
        with suppress(OSError):
            if (name := _TEMPORARY.fullmatch(path.name)) and _is_abandoned(path, name["boot"]):
                path.unlink()

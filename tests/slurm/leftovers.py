"""The processes and mounts of a test's job."""

import contextlib
import pathlib


def marked(mark):
    """The names of the processes that have TEST_JOB=mark in their environment, by process ID."""
    found = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if f"TEST_JOB={mark}".encode() in (process / "environ").read_bytes().split(b"\0"):
                found[int(process.name)] = (process / "comm").read_text().strip()
    return found


def mounts_below(folder, pid="thread-self"):
    rows = map(str.split, pathlib.Path(f"/proc/{pid}/mounts").read_text().splitlines())
    return [row[1] for row in rows if row[2] == "fuse.orlop" and row[1].startswith(str(folder))]

"""A test's own mount namespace, and whether ETL transformers can get namespaces. A chroot and many containers forbid that."""

import ctypes
import functools
import subprocess
import sys


@functools.cache
def own_mounts():
    """A namespace of mounts for this process and its children: whoever makes one meanwhile (ip netns does) would get a copy of ours, and hold file systems that were cut off."""
    libc = ctypes.CDLL(None)
    new_ns, recursive, private = 0x00020000, 1 << 14, 1 << 18
    if libc.unshare(new_ns) == 0:
        libc.mount(b"none", b"/", None, recursive | private, None)  # fails below a chroot, where they are private mostly


def available():
    return subprocess.run(["unshare", "-Urpmnf", "--mount-proc", "true"], capture_output=True, check=False).returncode == 0


def etl_rules(*commands):
    """The contents of an --etl file, for tests that use transformers but do not test their sandbox."""
    if available():
        return {"commands": commands}
    print('this machine allows no namespaces, so transformers run with "open"', file=sys.stderr)
    return {"commands": commands, "open": True}

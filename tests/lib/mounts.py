"""Mounts of a bucket, for tests and benchmarks."""

import concurrent.futures
import contextlib
import errno
import os
import pathlib
import signal
import subprocess

from lib.loopfs import own_mounts
from lib.orlop import BINARY, scratch, skip

ENV = {k: v for k, v in os.environ.items() if not k.startswith(("ORLOP_", "AIS_", "AWS_"))}
PIDS = {}  # of the running mounts, by directory


def require_fuse():
    try:
        os.close(os.open("/dev/fuse", os.O_RDWR))
    except OSError as e:
        skip(f"/dev/fuse cannot be used here: {e.strerror}")
    if os.geteuid() != 0:
        skip("mounting requires root here")
    own_mounts()


@contextlib.contextmanager
def mounted(url, bucket, *options, contained=False, status=0, env=None):
    """A contained mount has its own PID namespace, as in a sidecar or a CSI driver's pod, and an empty /proc."""
    at = scratch("orlop-mount-")
    program = pathlib.Path(BINARY).with_name("orlop-mount")
    command = [program, bucket if "://" in bucket else f"ais://{bucket}", at, f"--endpoint={url}", "--foreground", *options]
    if contained:
        subprocess.run(["mount", "--bind", "--make-shared", at, at], check=True)
        command = ["unshare", "--pid", "--fork", "--kill-child", "--mount", "--propagation=unchanged",
                   "sh", "-ec", 'mount -t tmpfs none /proc; exec "$@"', "-", *command]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env={**ENV, **(env or {})}) as p:
        try:
            assert "mounted" in p.stdout.readline()
            PIDS[at] = p.pid
            yield at
        finally:
            if subprocess.run(["umount", at], check=False).returncode:
                p.send_signal(signal.SIGKILL if contained else signal.SIGINT)
            assert p.wait(600) == status  # the mount asserts that it has freed all names and buffers
            if contained:
                subprocess.run(["umount", at], check=True)
            at.rmdir()


def outcome(call, *args):
    """The result, or the name of the error."""
    try:
        return call(*args)
    except OSError as e:
        return errno.errorcode[e.errno]


def in_parallel(call, items):
    with concurrent.futures.ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(call, items))


def append(path, data):
    with open(path, "ab") as f:
        return f.write(data)


def objects(wire, bucket):
    return {name: wire.expect(wire.get(bucket, name))[2] for name in wire.names(bucket)}

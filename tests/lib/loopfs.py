"""File systems on loop devices: made, mounted, cut off as by a power failure, mounted again. Root only."""

import ctypes
import errno
import fcntl
import os
import pathlib
import shutil
import struct
import subprocess
import time

from lib.namespaces import own_mounts

# FS_IOC_SHUTDOWN of ext4 and XFS_IOC_GOINGDOWN are one number: _IOR('X', 125, __u32); 2: nothing more is written, not even the log.
SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2
LOOP_CONFIGURE, LOOP_CLR_FD, LOOP_CTL_GET_FREE = 0x4C0A, 0x4C01, 0x4C82  # linux/loop.h; `losetup` would be two processes more for each image

# Tests put a small file system beside large ones to fill or break it, so it must get a full share of the objects.
os.environ.setdefault("ORLOP_WEIGHT", "equal")

libc = ctypes.CDLL(None, use_errno=True)


def run(*args):
    r = subprocess.run(args, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if r.returncode != 0:
        raise RuntimeError(f"{' '.join(args)}: {r.stdout.strip()}")
    return r.stdout


def why_not(fs):
    """Why this machine can not do it, or None."""
    if os.geteuid() != 0:
        return "mounting loop file systems needs root"
    return None if shutil.which(f"mkfs.{fs}") else f"no mkfs.{fs}"


def loop_attach(image):
    """The path of a loop device over this file."""
    for _ in range(100):
        with open("/dev/loop-control") as control:
            path = f"/dev/loop{fcntl.ioctl(control, LOOP_CTL_GET_FREE)}"
        with open(path, "r+b", buffering=0) as dev, open(image, "r+b", buffering=0) as f:
            try:
                fcntl.ioctl(dev, LOOP_CONFIGURE, struct.pack("<II", f.fileno(), 0).ljust(304, b"\0"))
                return path
            except OSError as e:
                if e.errno != errno.EBUSY:  # another one took it in between
                    raise
    raise OSError(errno.EBUSY, "no free loop device")


def loop_detach(path):
    with open(path, "rb", buffering=0) as dev:
        fcntl.ioctl(dev, LOOP_CLR_FD)


class HeldElsewhere(Exception):
    """The file system that was cut off lives on in somebody else's namespace of mounts: nothing can be mounted anew."""


class LoopFs:
    journal_mib = 4

    def __init__(self, fs, base, mib, inodes=None):
        own_mounts()
        self.inodes = inodes  # of ext4; None: its default
        self.fs = fs
        self.image = pathlib.Path(base) / f"{fs}.img"
        self.mnt = pathlib.Path(base) / f"mnt-{fs}"
        self.mnt.mkdir(exist_ok=True)
        self.mib = mib
        self.dev = None

    def attach(self):
        with open(self.image, "wb") as f:
            f.truncate(self.mib << 20)
        self.dev = loop_attach(self.image)
        self.make()

    def make(self):
        if self.fs == "xfs":
            run("mkfs.xfs", "-q", "-f", self.dev)
        else:  # a small journal is sooner full, and sooner read after a cut
            run(f"mkfs.{self.fs}", "-q", "-F", "-J", f"size={self.journal_mib}", "-E", "lazy_itable_init=1,lazy_journal_init=1",
                *(["-N", str(self.inodes)] if self.inodes else []), self.dev)

    def mount(self, options=""):
        """A namespace of mounts that somebody made meanwhile may hold the file system that was cut off: then it is that one again, and one waits."""
        for _ in range(150):
            if libc.mount(self.dev.encode(), str(self.mnt).encode(), self.fs.encode(), 0, options.encode()) != 0:
                raise OSError(ctypes.get_errno(), f"mount {self.dev}: {os.strerror(ctypes.get_errno())}")
            try:
                os.listdir(self.mnt)
                (self.mnt / ".probe").mkdir()
                (self.mnt / ".probe").rmdir()
                return
            except OSError as e:
                if e.errno != errno.EIO:
                    return
            self.umount()
            time.sleep(0.2)
        raise HeldElsewhere(f"{self.mnt} that was cut off is still mounted in another namespace")

    def remount(self, read_only):
        run("mount", "-o", "remount," + ("ro" if read_only else "rw"), str(self.mnt))

    def cut(self):
        """The power goes: what is not on the device by now never will be."""
        fd = os.open(self.mnt, os.O_RDONLY)
        try:
            fcntl.ioctl(fd, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(fd)

    def umount(self):
        for _ in range(200):  # descriptors of a killed process are closed a moment later
            if libc.umount2(str(self.mnt).encode(), 0) == 0:
                return
            time.sleep(0.005)
        raise OSError(ctypes.get_errno(), f"umount {self.mnt}: {os.strerror(ctypes.get_errno())}")

    def flushes(self):
        """How often the device has been told to empty its cache."""
        return int(pathlib.Path("/sys/block", os.path.basename(self.dev), "stat").read_text().split()[15])

    def used_share(self):
        s = os.statvfs(self.mnt)
        return 1 - s.f_bavail / s.f_blocks

    def detach(self):
        if self.dev is None:
            return
        libc.umount2(str(self.mnt).encode(), 2)  # lazily: whoever still uses it; one that was cut off does not even say that it is mounted
        loop_detach(self.dev)
        self.dev = None
        self.image.unlink(missing_ok=True)

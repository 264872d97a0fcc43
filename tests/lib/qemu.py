"""A virtual machine with one of Debian's kernels, for features that the machine's own kernel may lack.

It requires no root and no KVM. The guest has busybox, the given programs and an empty ext4 at /disk. It cannot open
connections, and its forwarded ports are on the host's loopback."""

from __future__ import annotations

import lzma
import pathlib
import platform
import re
import shutil
import subprocess
from collections.abc import Iterable
from typing import NamedTuple

from lib.node import ROOT, skip, until


class System(NamedTuple):
    arch: str  # Debian's name
    packages: tuple[str, ...]
    qemu: tuple[str, ...]
    console: str
    folders: tuple[str, ...] = ()  # of the packages, which the guest gets whole

    @property
    def root(self) -> pathlib.Path:
        return ROOT / f"build/qemu-{self.arch}"


CLOUD = System("amd64", ("linux-image-cloud-amd64", "busybox-static"), ("qemu-system-x86_64", "-cpu", "max", "-m", "1536"), "ttyS0")
# Debian 13's kernel with pages of 16 KiB, below Debian 12's libraries.
LARGE_PAGES = System(
    "arm64", ("trixie:?reverse-depends(?exact-name(linux-image-arm64-16k))", "busybox-static", "libc6"),
    ("qemu-system-aarch64", "-M", "virt", "-cpu", "neoverse-n1", "-smp", "2", "-m", "4096"), "ttyAMA0",
    ("lib/aarch64-linux-gnu", "usr/lib/aarch64-linux-gnu"))
DRIVERS = ("virtio", "virtio_ring", "virtio_pci", "virtio_pci_legacy_dev", "virtio_pci_modern_dev", "virtio_blk", "virtio_net",
           "net_failover", "failover", "crc16", "crc32c_generic", "mbcache", "jbd2", "ext4")
PATIENCE = 600  # seconds; every instruction is emulated
INIT = """#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /proc /sys /dev /disk /tmp
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
depmod; for name in virtio_pci virtio_blk virtio_net crc32c_generic ext4; do modprobe $name; done
mount -t ext4 /dev/vda /disk
ip link set lo up; ip link set eth0 up; ip addr add 10.0.2.15/24 dev eth0
stty -echo; echo "<booted>"
while read -r number command; do echo "<begin $number>"; eval "$command" 2>&1; echo "<end $number $?>"; done
"""


def copy(source: pathlib.Path, root: pathlib.Path, path: str) -> None:
    (root / path).parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, root / path)


def make_initramfs(system: System, root: pathlib.Path, programs: Iterable[str], modules: Iterable[str]) -> bytes:
    """Modules that are built into the kernel have no file."""
    copy(system.root / "bin/busybox", root, "bin/busybox")
    for folder in system.folders:
        shutil.copytree(system.root / folder, root / folder, symlinks=True, dirs_exist_ok=True)
    for module in system.root.glob("**/lib/modules/**/*.ko*"):
        if module.name.partition(".")[0] in (*DRIVERS, *modules):
            to = root / str(module.relative_to(system.root)).removeprefix("usr/").removesuffix(".xz")
            to.parent.mkdir(parents=True, exist_ok=True)
            to.write_bytes(lzma.decompress(module.read_bytes()) if module.suffix == ".xz" else module.read_bytes())
    for program in programs:
        subprocess.run(["strip", "-o", root / "bin" / pathlib.Path(program).name, program], check=True)
        for library in re.findall(r"\s/(\S+) \(0x", subprocess.check_output(["ldd", program], text=True)):
            # The guest has no ld.so.cache, so it would not find a compiler's libraries in their own directory.
            path = library if library.startswith("lib") else f"lib/{pathlib.Path(library).name}"
            copy(pathlib.Path("/", library), root, path)
    (root / "init").write_text(INIT)
    (root / "init").chmod(0o755)
    names = "".join(f"{path.relative_to(root)}\n" for path in sorted(root.rglob("*")))
    return subprocess.run(["cpio", "-o", "-H", "newc"], input=names.encode(), cwd=root, capture_output=True, check=True).stdout


class Guest:
    """Whatever is in folder/root is part of the guest's root. `modules` can be loaded there with modprobe."""

    def __init__(self, folder: pathlib.Path, programs: Iterable[str], modules: Iterable[str], ports: Iterable[int],
                 system: System = CLOUD):
        if platform.machine() != "x86_64" or not shutil.which(system.qemu[0]):
            skip("this test requires amd64 and QEMU: ./dev setup qemu")
        subprocess.run([ROOT / "dist/unpack-debian", system.root, system.arch, *system.packages], check=True)
        (folder / "initramfs").write_bytes(make_initramfs(system, folder / "root", programs, tuple(modules)))
        subprocess.run(["/sbin/mkfs.ext4", "-q", "-b", "4096", folder / "disk", "4G"], check=True, stdout=subprocess.DEVNULL)
        forwards = "".join(f",hostfwd=tcp:127.0.0.1:{port}-:{port}" for port in ports)
        self.console, self.commands = folder / "console", 0
        with self.console.open("w") as console:
            self.process = subprocess.Popen(
                [*system.qemu, "-accel", "tcg", "-nodefaults", "-no-reboot", "-display", "none",
                 "-serial", "stdio", "-kernel", max(system.root.glob("boot/vmlinuz-*")), "-initrd", folder / "initramfs",
                 "-append", f"console={system.console} quiet panic=-1 mitigations=off cryptomgr.notests no_timer_check",
                 "-drive", f"file={folder}/disk,format=raw,if=virtio,cache=unsafe",
                 "-netdev", f"user,id=net,restrict=on{forwards}", "-device", "virtio-net-pci,netdev=net,romfile="],
                stdin=subprocess.PIPE, stdout=console, text=True)

    def __enter__(self) -> Guest:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()

    def wait_for(self, pattern: str) -> re.Match[str]:
        def printed() -> re.Match[str] | None:
            text = self.console.read_text(errors="replace")
            assert self.process.poll() is None, text[-3000:]
            return re.search(pattern, text, re.S)

        return until(pattern, printed, PATIENCE)

    def run(self, command: str) -> str:
        """The output of one line for the guest's shell, which must succeed."""
        self.wait_for("<booted>")
        self.commands += 1
        print(self.commands, command, file=self.process.stdin, flush=True)
        output, status = self.wait_for(rf"<begin {self.commands}>\n(.*)<end {self.commands} (\d+)>").groups()
        assert status == "0", f"{command}: {output}"
        return output

"""A virtual machine with Debian's cloud kernel, for features that the machine's own kernel may lack.

It requires no root and no KVM. The guest has busybox, the given programs and an empty ext4 at /disk. It cannot open
connections, and its forwarded ports are on the host's loopback."""

from __future__ import annotations

import pathlib
import platform
import re
import shutil
import subprocess
from collections.abc import Iterable

from lib.node import ROOT, skip, until

SYSTEM = ROOT / "build/qemu-system"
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


def make_initramfs(root: pathlib.Path, programs: Iterable[str], modules: Iterable[str]) -> bytes:
    """Modules that are built into the kernel have no file."""
    copy(SYSTEM / "bin/busybox", root, "bin/busybox")
    for module in SYSTEM.glob("lib/modules/**/*.ko"):
        if module.stem in (*DRIVERS, *modules):
            copy(module, root, str(module.relative_to(SYSTEM)))
    for program in programs:
        subprocess.run(["strip", "-o", root / "bin" / pathlib.Path(program).name, program], check=True)
        for library in re.findall(r"\s/(\S+) \(0x", subprocess.check_output(["ldd", program], text=True)):
            copy(pathlib.Path("/", library), root, library)
    (root / "init").write_text(INIT)
    (root / "init").chmod(0o755)
    names = "".join(f"{path.relative_to(root)}\n" for path in sorted(root.rglob("*")))
    return subprocess.run([SYSTEM / "bin/busybox", "cpio", "-o", "-H", "newc"], input=names.encode(), cwd=root, capture_output=True, check=True).stdout


class Guest:
    """Whatever is in folder/root is part of the guest's root. `modules` can be loaded there with modprobe."""

    def __init__(self, folder: pathlib.Path, programs: Iterable[str], modules: Iterable[str], ports: Iterable[int]):
        if platform.machine() != "x86_64" or not shutil.which("qemu-system-x86_64"):
            skip("this test requires amd64 and QEMU: ./dev setup qemu")
        subprocess.run([ROOT / "dist/unpack-debian", SYSTEM, "amd64", "linux-image-cloud-amd64", "busybox-static"], check=True)
        (folder / "initramfs").write_bytes(make_initramfs(folder / "root", programs, tuple(modules)))
        subprocess.run(["/sbin/mkfs.ext4", "-q", "-b", "4096", folder / "disk", "4G"], check=True, stdout=subprocess.DEVNULL)
        forwards = "".join(f",hostfwd=tcp:127.0.0.1:{port}-:{port}" for port in ports)
        self.console, self.commands = folder / "console", 0
        with self.console.open("w") as console:
            self.process = subprocess.Popen(
                ["qemu-system-x86_64", "-accel", "tcg", "-cpu", "max", "-m", "1536", "-nodefaults", "-no-reboot", "-display", "none",
                 "-serial", "stdio", "-kernel", next(SYSTEM.glob("boot/vmlinuz-*")), "-initrd", folder / "initramfs",
                 "-append", "console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests no_timer_check",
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

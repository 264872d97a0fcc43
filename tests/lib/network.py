"""A network of their own for the daemons of a cluster, so that a test can part them. Root only."""

from __future__ import annotations

import os
import shutil
import subprocess
from typing import Protocol

from lib.node import skip


class Host(Protocol):
    """What has an address, in a network namespace."""

    number: int
    host: str
    ns: str


def run(*args: str) -> None:
    subprocess.run(args, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)


def fails(*args: str) -> bool:
    return subprocess.run(args, capture_output=True, check=False).returncode != 0


def need_namespaces() -> None:
    """Skips the test where there are none."""
    if os.geteuid() != 0:
        skip("network namespaces need root")
    for tool in ("ip", "iptables"):
        if not shutil.which(tool):
            skip(f"network namespaces need {tool}")
    probe = f"orlop-probe-{os.getpid()}"
    if fails("ip", "netns", "add", probe):
        skip("network namespaces can not be made here")
    barred = fails("ip", "-n", probe, "link")
    run("ip", "netns", "del", probe)
    if barred:
        fails("umount", "/run/netns")  # `ip` has mounted it, for nothing
        skip("network namespaces can not be entered here (in a chroot that is no mount, for one)")


def rule(change: str, frm: Host, to: Host) -> list[str]:
    """What adds or deletes the rule that drops packets from one at the other."""
    filtered = ["iptables", change, "INPUT", "-s", frm.host, "-j", "DROP"]
    return ["ip", "netns", "exec", to.ns, *filtered]


class Network:
    """One bridge with the address 10.77.`net`.1, and a namespace for each host."""

    def __init__(self, number: int, net: int, mtu: int = 1500):
        self.number, self.bridge, self.mtu = number, f"orl{number}", ["mtu", str(mtu)]
        self.hosts: list[Host] = []
        self.isolated: list[str] = []
        self.cuts: set[tuple[Host, Host]] = set()
        run("ip", "link", "add", self.bridge, *self.mtu, "type", "bridge")
        run("ip", "addr", "add", f"10.77.{net}.1/24", "dev", self.bridge)
        run("ip", "link", "set", self.bridge, "up")

    def add(self, host: Host) -> None:
        veth = f"v{self.number}-{host.number}"
        self.hosts.append(host)
        run("ip", "netns", "add", host.ns)
        run("ip", "link", "add", veth, *self.mtu, "type", "veth", "peer", "name", "eth0", *self.mtu, "netns", host.ns)
        run("ip", "link", "set", veth, "master", self.bridge, "up")
        run("ip", "-n", host.ns, "addr", "add", f"{host.host}/24", "dev", "eth0")
        run("ip", "-n", host.ns, "link", "set", "eth0", "up")
        run("ip", "-n", host.ns, "link", "set", "lo", "up")

    def cut(self, frm: Host, to: Host) -> None:
        """`to` no longer hears `frm`."""
        if (frm, to) not in self.cuts:
            self.cuts.add((frm, to))
            run(*rule("-A", frm, to))

    def isolate(self, host: Host) -> None:
        """Drops all packets from and to a host, also those of clients."""
        self.isolated.append(veth := f"v{self.number}-{host.number}")
        run("ip", "link", "set", veth, "nomaster")

    def heal(self) -> None:
        while self.isolated:
            run("ip", "link", "set", self.isolated.pop(), "master", self.bridge)
        for frm, to in self.cuts:
            fails(*rule("-D", frm, to))
        self.cuts.clear()

    def close(self) -> None:
        for h in self.hosts:
            fails("ip", "netns", "del", h.ns)
        fails("ip", "link", "del", self.bridge)

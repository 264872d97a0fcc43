"""Hosts with several network cards, whose nodes start from AIStore's files. Root only.

The calling thread moves into a network namespace of its own, which has an address in every network."""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from lib.network import need_namespaces, run
from lib.node import BINARY, Node, scratch, until
from lib.wire import Follower

PORT = 21081
CLONE_NEWNET = 0x40000000


@contextlib.contextmanager
def own_network() -> Iterator[None]:
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as before:
        assert libc.unshare(CLONE_NEWNET) == 0
        try:
            run("ip", "link", "set", "lo", "up")
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


class FileNode(Node):
    """A node that gets no --listen, unless its arguments have one."""

    def _spawn(self, command: list[str]) -> subprocess.Popen[bytes]:
        at = command.index("--listen")
        return super()._spawn(command[:at] + command[at + 2:])


class Hosts(contextlib.ExitStack):
    """Each card is named like its network."""

    def __init__(self, count: int, networks: Sequence[str], ipv6: bool = False) -> None:
        super().__init__()
        need_namespaces()
        self.networks, self.ipv6 = networks, ipv6
        self.spaces = [f"orlop-{os.getpid()}-{i}" for i in range(count)]
        self.nodes: list[Node] = []

    def __enter__(self) -> Hosts:
        self.enter_context(own_network())
        self.root = scratch("orlop-hosts-")
        self.callback(shutil.rmtree, self.root)
        mask = "/64 nodad" if self.ipv6 else "/24"
        for net in self.networks:
            self.ip(None, f"link add {net} up mtu 9000 type bridge", f"address add {self.address(98, net)}{mask} dev {net}")
        for i, space in enumerate(self.spaces):
            run("ip", "netns", "add", space)
            self.callback(run, "ip", "netns", "del", space)
            for net in self.networks:
                self.ip(None, f"link add {net}-{i} up mtu 9000 master {net} type veth peer name {net} mtu 9000 netns {space}")
                self.ip(i, f"address add {self.address(i, net)}{mask} dev {net}", f"link set {net} up", "link set lo up")
        return self

    def ip(self, host: int | None, *commands: str) -> None:
        where = [] if host is None else ["-n", self.spaces[host]]
        subprocess.run(["ip", *where, "-batch", "-"], input="\n".join(commands), text=True, check=True)

    def address(self, host: int, net: str) -> str:
        return ("fd77:{}::{}" if self.ipv6 else "10.77.{}.{}").format(self.networks.index(net) + 1, host + 1)

    def files(self, host: int, host_net: Mapping[str, str]) -> list[str]:
        """Writes a host's local configuration, and returns the option for it. One port serves all networks."""
        home = self.root / str(host)
        ports = dict.fromkeys(["port", "port_intra_control", "port_intra_data"], str(PORT))
        local = {"confdir": str(home), "fspaths": {f"{home}/disk": ""}, "host_net": {**ports, **host_net}}
        home.with_suffix(".json").write_text(json.dumps(local))
        return [f"-local_config={home}.json"]

    def start(self, options: Sequence[Sequence[str | pathlib.Path]]) -> None:
        """Starts a cluster, with these options for each host."""
        for i, own in enumerate(options):
            first = ["--join", self.orlop("cluster", "token").split()[0]] if i else ["--init"]
            node = FileNode([], PORT, {"KUBERNETES_SERVICE_HOST": ""}, ["--insecure", *own, *first], self.address(i, self.networks[0]),
                            ["ip", "netns", "exec", self.spaces[i]])
            self.nodes.append(self.enter_context(node))
        until("all targets", lambda: len(self.targets()) == len(options))
        self.orlop("cluster", "rebalance", "status", "--wait")

    def orlop(self, *words: str) -> str:
        return subprocess.check_output([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", self.nodes[0].url, *words], text=True)

    def targets(self) -> list[dict[str, Any]]:
        with self.wire(self.networks[0]) as w:
            return list(json.loads(w.expect(w.request("GET", "/v1/daemon?what=smap"))[2])["tmap"].values())

    def wire(self, net: str) -> Follower:
        return Follower(PORT, 60, self.address(0, net))

    def listening(self, host: int) -> set[str]:
        return {line.split()[3] for line in subprocess.check_output(["ss", "-N", self.spaces[host], "-ltnH"], text=True).splitlines()}

    @contextlib.contextmanager
    def sent(self) -> Iterator[dict[str, list[int]]]:
        """At its end, the result has the bytes that each host has sent, by network."""
        def counters() -> dict[str, int]:
            return {link["ifname"]: link["stats64"]["rx"]["bytes"] for link in json.loads(subprocess.check_output(["ip", "-s", "-j", "link"]))}
        result: dict[str, list[int]] = {}
        before = counters()
        yield result
        after = counters()
        result.update({net: [after[f"{net}-{i}"] - before[f"{net}-{i}"] for i in range(len(self.spaces))] for net in self.networks})

"""Several daemons that are one cluster: start, stop, kill, pause, cut off, join, leave.
See orlop.py."""

from __future__ import annotations

import concurrent.futures
import contextlib
import ipaddress
import json
import os
import pathlib
import random
import shutil
import signal
import ssl
import sys
import time
from collections.abc import Callable, Iterable
from typing import Any

from lib import idle, tokens
from lib.network import Network, need_namespaces
from lib.node import (
    BINARY,
    PATIENCE,
    Node,
    free_port,
    make_cert,
    need_binary,
    note_fault,
    scratch,
    until,
)
from lib.supervisor import Supervisor
from lib.wire import DISCONNECTED, Access, Follower, Unavailable, hosts

Map = dict[str, Any]  # the cluster's map, as the native API has it
LONG_LEASE = {"ORLOP_TEST_LEASE": "8"}  # seconds, instead of 2
FIRST_ADDRESS = ipaddress.IPv4Address("127.0.0.1")  # Each further member or gateway gets the next.


class Member:
    """One daemon of a cluster. role: "proxy", "target" or "both"."""

    def __init__(self, cluster: Cluster, number: int, role: str):
        self.cluster, self.number, self.role = cluster, number, role
        self.name = f"{role}{number}"
        if cluster.netns:
            self.host, self.port = f"10.77.{cluster.net}.{number + 2}", 8080
            self.cluster_port = 9080
        else:
            self.host, self.port = str(FIRST_ADDRESS + number), cluster.base + 2 * number
            self.cluster_port = self.port + 1
        self.dir = cluster.root / self.name
        disks = [self.dir / f"mp{i}" for i in range(cluster.mountpaths)]
        self.dirs = [self.dir] if role == "proxy" else disks
        self.ns = f"orlop-{cluster.base}-{number}" if cluster.netns else ""
        self.node: Node | None = None
        # These hold from its next start on.
        self.label: str | None = None
        self.env: dict[str, str] = {}
        self.binary = BINARY

    def args(self, *more: str) -> list[str]:
        """Its options; a subclass may have others."""
        a = ["--role", self.role, "--cluster-listen", f"{self.host}:{self.cluster_port}",
             "--state", str(self.dir / "state")]
        if self.cluster.netns:
            a.append("--insecure")
        if self.label:
            a += ["--label", self.label]
        return [*a, *self.cluster.args, *more]

    def start(self, *more: str, timeout: float | None = None) -> Member:
        for d in [*self.dirs, self.dir / "state"]:
            d.mkdir(parents=True, exist_ok=True)
        prefix = ["ip", "netns", "exec", self.ns] if self.ns else []
        if not self.ns:
            hosts[self.port] = hosts[self.cluster_port] = self.host
        self.node = Node(self.dirs, self.port, args=self.args(*more), host=self.host, prefix=prefix,
                         binary=self.binary, closes=self.cluster.closes,
                         env=self.env if self.cluster.faults else {**LONG_LEASE, **self.env})
        self.node.access = self.cluster.access
        self.cluster.supervisor.watch(self.node, self.name)
        note_fault()
        self.node.start(timeout or PATIENCE)
        return self

    @property
    def pid(self) -> int:
        assert self.node
        return self.node.pid

    def alive(self) -> bool:
        return self.node is not None and self.node.alive()

    def require_real_lease(self) -> None:
        assert self.cluster.faults or self.role == "gateway", (
            "a test that stops, pauses or cuts off a node requires the real lease: "
            "remove faults=False, or mark it with @pytest.mark.own_cluster")

    def kill(self) -> None:
        self.require_real_lease()
        if self.node:
            self.node.kill()

    def stop(self, timeout: float = PATIENCE) -> int | None:
        """SIGTERM; the exit status, or None when it had to be killed."""
        assert self.node
        self.require_real_lease()
        return self.node.stop(timeout)

    def expect_exit(self, status: int) -> None:
        """The test ends this process in another way than kill() or stop(). A signal is negative."""
        assert self.node
        self.node.allowed_exits.add(status)

    def pause(self) -> None:
        assert self.node
        self.require_real_lease()
        self.node.pause()

    def go_on(self) -> None:
        os.kill(self.pid, signal.SIGCONT)

    def wipe(self) -> None:
        shutil.rmtree(self.dir)

    def log(self) -> str:
        return self.node.log() if self.node else ""

    def wire(self, timeout: float = 20) -> Follower:
        return Follower(self.port, timeout, self.host, self.cluster.access)

    def ask(self, path: str, timeout: float = 5) -> Any:
        """The JSON of one GET at this member."""
        assert self.node
        with self.node.wire(timeout) as w:
            status, _, body = w.request("GET", path)
        if status != 200:
            raise (Unavailable if status == 503 else AssertionError)(f"{self.name} {path}: {status} {body[:200]!r}")
        return json.loads(body)

    def map(self) -> Map:
        smap: Map = self.ask("/v1/daemon?what=smap")
        return smap

    def ids(self, smap: Map | None = None) -> dict[str, str]:
        """Its ids in the map: {"proxy": id, "target": id}."""
        smap = smap or self.cluster.map()
        out = {}
        for kind, key in (("proxy", "pmap"), ("target", "tmap")):
            for i, n in smap[key].items():
                net = n["public_net"]
                if (net["node_ip_addr"], int(net["daemon_port"])) == (self.host, self.port):
                    out[kind] = i
        return out

    def ready(self) -> bool:
        assert self.node
        try:
            with self.node.wire(5) as w:
                return w.request("GET", "/v1/health?prr=true")[0] == 200
        except OSError:
            return False


class Gateway(Member):
    """A trusted gateway, with a cache in `cache` unless that is None. It is not among the cluster's members."""

    def __init__(self, cluster: Cluster, number: int, token: str):
        super().__init__(cluster, number, "gateway")
        self.dirs, self.token = [], token
        self.cache: pathlib.Path | None = self.dir / "cache"

    def args(self, *more: str) -> list[str]:
        cache = ["--cache", str(self.cache)] if self.cache else []
        insecure = ["--insecure"] if self.cluster.netns else []
        no_weight = ["--weight", ""]  # loopfs.py sets one in the environment
        return ["--role", "gateway", "--join", self.token, *no_weight, *cache, *insecure, *self.cluster.args, *more]


class Forwarder(Gateway):
    """A gateway without secrets. Its S3 port is `cluster_port`. By default it has TLS if the nodes do, so that the same clients work."""

    def __init__(self, cluster: Cluster, number: int):
        super().__init__(cluster, number, "")
        first, self.tls = cluster.proxies[0], cluster.access is not None
        self.endpoint = f"{'https' if cluster.access else 'http'}://{first.host}:{first.port}"

    def args(self, *more: str) -> list[str]:
        given = self.cluster.args
        a = ["--role", "gateway", "--endpoint", self.endpoint, "--s3-listen", f"{self.host}:{self.cluster_port}", "--weight", ""]
        if self.cluster.access:
            cert, key = (given[given.index(option) + 1] for option in ("--tls-cert", "--tls-key"))
            a += ["--ca-file", cert, *(["--tls-cert", cert, "--tls-key", key] if self.tls else [])]
        elif self.cluster.netns:
            a.append("--insecure")
        return [*a, *(["--cache", str(self.cache)] if self.cache else []), *more]


class Cluster:
    """proxies, targets: how many processes with one role; both: with two roles. The first member
    makes the cluster. mountpaths: of each target. args: options of every daemon, from its next
    start on. root: a directory that stays. netns: each daemon gets a network namespace of its own
    on one bridge (root only), so that cut() can part them. copies: of new buckets, instead of the
    product's default. supervisor.py describes which exits of the daemons fail the test.
    secure: clients need TLS and a token; wire() has both. faults=False: the test takes no node
    away, so the nodes get a longer lease, which a busy machine does not make them lose.
    closes: as for Node. past: the nodes have had a disk replaced, and were upgraded (past.py)."""

    def __init__(self, proxies: int = 3, targets: int = 3, both: int = 0, mountpaths: int = 2,
                 netns: bool = False, args: Iterable[object] = (), seed: int | str | None = None,
                 root: str | pathlib.Path | None = None, copies: int | None = None, mtu: int = 1500,
                 secure: bool = False, faults: bool = True, closes: bool = False, past: bool = False):
        need_binary()
        self.faults, self.closes, self.past = faults, closes, past
        self.rng, self.copies, self.mtu = random.Random(seed), copies, mtu
        self.netns, self.mountpaths, self.args = netns, mountpaths, [str(a) for a in args]
        if netns:
            need_namespaces()
        self.base = free_port(40)  # room for those who join later
        self.net = random.SystemRandom().randrange(1, 250)
        self.network: Network | None = None
        self.keep = root is not None
        self.root = pathlib.Path(root) if root else scratch("orlop-cluster-")
        self.access = self.secure() if secure else None
        self.supervisor = Supervisor()
        self.members: list[Member] = []
        self.gateways: list[Gateway] = []
        for role, n in (("both", both), ("proxy", proxies), ("target", targets)):
            for _ in range(n):
                self.add(role)

    def secure(self) -> Access:
        """Makes the daemons require TLS and tokens, and returns an administrator's access."""
        cert, key = make_cert(self.root, [ip for n in range(20) for ip in (str(FIRST_ADDRESS + n), f"10.77.{self.net}.{n + 2}")])
        secret = self.root / "token.key"
        secret.touch(0o600)
        secret.write_text(os.urandom(32).hex())
        self.args += ["--tls-cert", str(cert), "--tls-key", str(key), "--token-key", str(secret)]
        return Access(ssl.create_default_context(cafile=cert), tokens.token(secret.read_text(), "root", 7 * 86400, admin=True))

    def add(self, role: str) -> Member:
        """One more member, not started yet."""
        m = Member(self, len(self.members) + len(self.gateways), role)
        self.members.append(m)
        return m

    @property
    def proxies(self) -> list[Member]:
        return [m for m in self.members if m.role in ("proxy", "both")]

    @property
    def targets(self) -> list[Member]:
        return [m for m in self.members if m.role in ("target", "both")]

    # -- life

    def __enter__(self) -> Cluster:
        return self if self.members[0].node else self.start()  # it may run already

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None and kind is not SystemExit:
            self.tell()
        self.close()

    def tell(self) -> None:
        """What each daemon said last."""
        for m in [*self.members, *self.gateways]:
            print(f"---- {m.name} ({'alive' if m.alive() else 'ended'})", file=sys.stderr)
            print("\n".join(m.log().splitlines()[-25:]), file=sys.stderr)

    def start(self) -> Cluster:
        from lib import past  # That module reads src/, which a sandboxed transformer cannot see.

        try:
            if self.netns:
                self.network = Network(self.base, self.net, self.mtu)
                for m in self.members:
                    self.network.add(m)
            for m in self.members if self.past else ():
                m.binary = past.first_binary()
            self.members[0].start("--init")
            self.set_copies()
            if rest := self.members[1:]:
                token = self.token(len(rest))
                with concurrent.futures.ThreadPoolExecutor(8) as pool:
                    list(pool.map(lambda m: m.start("--join", token), rest))
            self.settle()
            if self.past:
                past.live_through(self)
            self.supervisor.expect_heartbeats()
        except BaseException:
            self.tell()
            self.close()
            raise
        return self

    def restart_all(self, binary: str) -> None:
        """Stops all members at once, and starts them with that daemon."""
        nodes = [m.node for m in self.members if m.node]
        for node in nodes:
            node.terminate()
        assert [node.stop() for node in nodes] == [0] * len(nodes)
        for m in self.members:
            m.binary = binary
        with concurrent.futures.ThreadPoolExecutor(len(self.members)) as pool:
            list(pool.map(Member.start, self.members))
        self.settle()

    def set_copies(self) -> None:
        """Released versions, and an unfinished upgrade, lack the setting and keep one copy anyway. A cluster that requires a
        token refuses the request and keeps the default."""
        if self.copies is None:
            return
        with self.members[0].wire() as w:
            reply = w.action("PUT", "/v1/cluster", "set-config", {"redundancy": {"copies": self.copies}})
        w.expect(reply, 200, 400, 401, 409)

    def close(self) -> None:
        """Each running daemon must stop with 0, unless the test is failing already."""
        failure = sys.exc_info()[1]
        if isinstance(failure, SystemExit) and not failure.code:
            failure = None
        try:
            if failure is None:
                self.heal()
                self.supervisor.stop_all()
        finally:
            self.supervisor.kill_all()
            if self.network:
                self.network.close()
            if not self.keep:
                shutil.rmtree(self.root, ignore_errors=True)
        self.supervisor.check_exits()
        if failure is None or isinstance(failure, Unavailable):
            self.supervisor.check_heartbeats()

    def token(self, uses: int = 1, ttl_s: int = 3600) -> str:
        """A join token; asked for again when the primary was lost meanwhile."""
        value = {"ttl": ttl_s * 10**9, "uses": uses}
        return until("a join token", lambda: self.admin("orlop-token", value, method="POST"), despite=AssertionError)

    def join(self, role: str = "target") -> Member:
        """One more member, started and in the map."""
        m = self.add(role)
        if self.network:
            self.network.add(m)
        m.start("--join", self.token())
        until(f"{m.name} in the map", m.ids)
        return m

    def add_gateway(self, trusted: bool = True) -> Gateway:
        """One more gateway, not started yet. A trusted one has a token of its own."""
        number = len(self.members) + len(self.gateways)
        if trusted:
            g = Gateway(self, number, until("a gateway token", lambda: self.admin("orlop-token", {"role": "gateway"}, method="POST")))
        else:
            g = Forwarder(self, number)
        self.gateways.append(g)
        if self.network:
            self.network.add(g)
        return g

    # -- network

    def cut(self, a: Member, b: Member, one_way: bool = False) -> None:
        """a and b no longer hear each other (one_way: b no longer hears a)."""
        assert self.network
        a.require_real_lease()
        note_fault()
        self.network.cut(a, b)
        if not one_way:
            self.network.cut(b, a)

    def part(self, side_a: Iterable[Member], side_b: Iterable[Member]) -> None:
        others = list(side_b)
        for a in side_a:
            for b in others:
                self.cut(a, b)

    def heal(self) -> None:
        """Everybody hears everybody again."""
        if self.network:
            self.network.heal()

    # -- state

    def up(self) -> list[Member]:
        """The members that the test intends to be running."""
        running = [m for m in self.members if m.alive()]
        self.supervisor.check_exits()
        return running

    def wire(self, member: Member | None = None, timeout: float = 20) -> Follower:
        if member is None:
            alive = [m for m in self.proxies if m.alive()]
            if not alive:
                raise ConnectionError("no proxy is alive")
            member = self.rng.choice(alive)
        return member.wire(timeout)

    def map(self, timeout: float | None = None) -> Map:
        """The map as some live proxy has it."""
        def ask() -> Map | None:
            for m in self.proxies:
                if m.alive():
                    with contextlib.suppress(*DISCONNECTED, Unavailable):
                        return m.map()
            return None
        return until("a proxy that answers", ask, timeout)

    def wait_map(self, condition: Callable[[Map], object], what: str = "the map",
                 timeout: float | None = None) -> Map:
        """Until the map of every live member fulfils the condition; returns one."""
        def all_have() -> Map:
            maps = [m.map() for m in self.up()]
            return maps[0] if maps and all(condition(x) for x in maps) else {}
        return until(what, all_have, timeout)

    def primary(self, timeout: float | None = None) -> Member:
        """The member that leads, as all live proxies agree."""
        def agreed() -> Member | None:
            live = [m for m in self.proxies if m.alive()]
            ids = {m.map()["proxy_si"]["daemon_id"] for m in live}
            leads = [m for m in live if {m.ids().get("proxy")} == ids]
            return leads[0] if leads else None
        return until("one primary", agreed, timeout)

    def settle(self, timeout: float | None = None) -> Cluster:
        """Until every live member is in the map, where it is now, and ready, and as many proxies vote as shall:
        1, 3, 5 or 7."""
        def whole(smap: Map) -> bool:
            want_p = sum(m.role != "target" for m in self.up())
            want_t = sum(m.role != "proxy" for m in self.up())
            found = sum(len(m.ids(smap)) for m in self.up())
            return len(smap["pmap"]) == want_p and len(smap["tmap"]) == want_t and found == want_p + want_t
        self.wait_map(whole, "all members in the map", timeout)
        until("all members ready", lambda: all(m.ready() for m in self.up()), timeout)
        until("all voters vote", self.voters_complete, timeout)
        return self

    def voters_complete(self) -> bool:
        """Whether the largest odd number of live proxies votes, up to seven: as the leader has it.
        One that lost its log, and is not needed for the vote, knows of no voter."""
        live = [m for m in self.proxies if m.alive()]
        for m in live:
            said = m.ask("/v1/orlop/cluster")
            if any(x["id"] == said["member"] and x["primary"] for x in said["members"]):
                votes = sum(x["votes"] and x["up"] for x in said["members"])
                return votes >= min(len(live) - (len(live) % 2 == 0), 7)
        return False

    def rebalanced(self, timeout: float | None = None, settles: bool = True) -> Cluster:
        """Until no rebalance runs and, if all members are up, the placement has settled.
        Pass settles=False where a skipped rebalance or an absent disk prevents that."""
        asked = json.dumps({"kind": "rebalance", "show_active": True})

        def idle() -> bool:
            with self.wire() as w:
                status, _, body = w.request("GET", "/v1/cluster?what=qryxstats", asked)
            return status == 404 or status == 200 and not any(json.loads(body).values())

        def quiet() -> bool:
            if not idle():
                return False
            time.sleep(1.2)  # another one may follow
            return idle()

        def none_is_due() -> bool:
            self.supervisor.check_exits()
            with self.wire() as w:
                state = json.loads(w.expect(w.request("GET", "/v1/orlop/cluster"))[2])
            return state["settled"] or not all(m["up"] for m in state["members"])
        if settles:  # No job runs before the primary has started one, or in the 5 s before it repeats one.
            until("a settled placement", none_is_due, max(timeout or 0, 2 * PATIENCE), 0.2)
        until("rebalance to end", quiet, timeout, 0.5)
        return self

    def idle(self, despite: str = "") -> Cluster:
        """Until the nodes have looked for background work, and have finished what they found (idle.py).
        despite: a kind of job that may keep running, such as the rebalance that waits for a node to return."""
        with self.wire(timeout=PATIENCE) as w:
            idle.wait(w, despite)
        return self

    def admin(self, action: str, value: Any = None, name: str = "", method: str = "PUT",
              path: str = "/v1/cluster") -> str:
        """One cluster action, at any proxy; its text."""
        with self.wire(timeout=60) as w:
            _, _, body = w.expect(w.action(method, path, action, value, name))
        return body.decode().strip()

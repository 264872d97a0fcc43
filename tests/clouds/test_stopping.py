"""Each kind of wait ends soon when its job is stopped, its client leaves or its node stops. A commit does not."""

import contextlib
import itertools
import json
import re
import socket
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import pytest

from azure_double import Azure
from double import Blob, Double, Refused
from lib.cluster import Cluster, Member
from lib.fixtures import Account
from lib.node import free_port, until
from lib.wire import Wire
from place import azure_environment

# Without a stop, the shortest of these waits takes 60 seconds: two attempts at a silent cloud.
SOON = 25
STALL, DRAIN = 10, 15  # after which a client counts as gone, and a stopping node ends its requests


class Hard(Azure):
    """Matches "METHOD path range" against the patterns in modes["silent"] and modes["busy"], until `go_on` is set."""

    def check(self) -> None:
        super().check()
        line = f"{self.command} {self.path} {self.headers.get('Range', '')}"
        for mode in "silent", "busy":
            if not self.cloud.go_on.is_set() and any(re.search(pattern, line) for pattern in self.cloud.modes[mode]):
                self.cloud.modes["met"].append(line)
                if mode == "busy":
                    raise Refused(503, "ServerBusy")
                assert self.cloud.go_on.wait(300)


class Wait(NamedTuple):
    """{cloud} and {local} are buckets. Each has the object {key}, which the node under test owns."""

    request: str | None  # a method, a path, and the source of a copy
    job: str
    silent: str = ""
    busy: str = ""
    behind: str = ""  # a request of another client, which comes first and stays
    props: dict[str, Any] | None = None
    size: int = 3
    elsewhere: bool = False  # the other node owns the cloud's object
    mark: str = ""  # is logged by each waiter, where the cloud cannot tell that the wait has begun


GET, HEAD, PUT = (method + " /s3/{cloud}/{key}" for method in ("GET", "HEAD", "PUT"))
UPLOAD, PREFETCH = "bucket cp ais://{local} az://{cloud}", "prefetch az://{cloud}"
WAITS = {
    "response": Wait(HEAD, PREFETCH, silent="(HEAD|GET) .*/{cloud}/"),
    "listing": Wait("GET /s3/{cloud}", PREFETCH, silent="GET .*/{cloud}.*comp=list"),
    "retry": Wait(PUT, UPLOAD, busy="PUT .*/{cloud}/"),
    "lock": Wait(PUT, UPLOAD, busy="PUT .*/{cloud}/", behind=PUT, mark="waits for the write lock"),
    "fetch": Wait(GET, PREFETCH, silent="GET .*/{cloud}/", behind=GET, mark="of a fetch"),
    "ranges": Wait(None, PREFETCH, silent="GET .*/{cloud}/.* bytes=", size=32 << 20),  # a client's fetch outlives it
    "rate": Wait(HEAD, PREFETCH, props={"rate_limit": {"backend": {"enabled": True, "interval": "10m", "max_tokens": 1}}},
                 mark="waits for its turn"),
    "owner": Wait("PUT /s3/{local}/{key} {cloud}/{key}", UPLOAD, silent="GET .*/{cloud}/", busy="PUT .*/{cloud}/", elsewhere=True),
}


class Bed:
    def __init__(self, cluster: Cluster, cloud: Double, stack: contextlib.ExitStack) -> None:
        self.cluster, self.cloud, self.stack = cluster, cloud, stack
        self.admin = Account(cluster, "admin", cluster.access.token)
        self.node = next(m for m in cluster.members if m is not cluster.primary())
        self.wire = stack.enter_context(self.admin.wire(cluster.primary()))
        self.requests: dict[str, Wire] = {}
        self.jobs: dict[str, str] = {}

    def owner_after_put(self, path: str) -> Member:
        self.wire.expect(self.wire.request("PUT", path, b"new"))
        location = self.wire.expect(self.wire.request("HEAD", path + "&props=location"))[1]["Ais-Location"]
        return next(m for m in self.cluster.members if m.ids()["target"] in location)

    def prepare(self, cloud: str, wait: Wait) -> dict[str, str]:
        w, local = self.wire, f"local-{cloud}"
        self.cloud.buckets[cloud] = {}
        w.expect(w.request("HEAD", f"/v1/buckets/{cloud}?provider=azure"))
        w.expect(w.create_bucket(local))
        for key in itertools.count():
            here, there = f"/v1/objects/{local}/{key}?provider=ais", f"/v1/objects/{cloud}/{key}?provider=azure"
            fits = (self.owner_after_put(there) is not self.node) == wait.elsewhere
            w.expect(w.request("DELETE", there))
            if self.owner_after_put(here) is self.node and fits:
                break
            w.expect(w.request("DELETE", here))
        names = {"cloud": cloud, "local": local, "key": str(key)}
        self.cloud.put(cloud, str(key), Blob(b"o" * wait.size))
        if wait.props:
            w.expect(w.action("PATCH", f"/v1/buckets/{cloud}?provider=azure", "set-bprops", wait.props))
            for member in self.cluster.members:  # uses up each target's turn
                self.send("GET /s3/{cloud}", names, member)
            self.send(HEAD, names)
        for mode, pattern in ("silent", wait.silent), ("busy", wait.busy):
            self.cloud.modes[mode] += [pattern.format(**names)] if pattern else []
        if wait.behind:
            self.send(wait.behind, names)
            self.await_cloud(cloud)
        return names

    def await_cloud(self, cloud: str) -> None:
        until(f"a request for {cloud}", lambda: any(f"/{cloud}" in line for line in self.cloud.modes["met"]))

    @contextlib.contextmanager
    def waiter(self, wait: Wait) -> Iterator[None]:
        """Ends when the job or request that has been started inside has logged that it waits."""
        before = self.node.log().count(wait.mark)
        yield
        if wait.mark:
            until(f"the line '{wait.mark}'", lambda: self.node.log().count(wait.mark) > before)

    def send(self, request: str, names: dict[str, str], at: Member | None = None) -> Wire:
        method, path, *source = request.format(**names).split()
        w = self.stack.enter_context(self.admin.wire(at or self.node))
        headers = {"Authorization": f"Bearer {self.admin.token}", **({"x-amz-copy-source": source[0]} if source else {})}
        w.conn.request(method, path, b"new" if method == "PUT" and not source else None, headers)
        return w

    def parts(self, job: str) -> list[dict[str, Any]]:
        parts = json.loads(self.wire.expect(self.wire.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"id": job})))[2])
        return [snap for snaps in parts.values() for snap in snaps]

    def has_ended(self, job: str) -> bool:
        return all(part["is_idle"] for part in self.parts(job))


@pytest.fixture
def bed(monkeypatch: pytest.MonkeyPatch) -> Iterator[Bed]:
    with contextlib.ExitStack() as stack:
        cloud = stack.enter_context(contextlib.closing(Double(free_port(), Hard, 1)))
        cloud.modes.update(silent=[], busy=[], met=[])
        for name, value in (azure_environment(cloud.port) | {"ORLOP_LOG_LEVEL": "debug"}).items():
            monkeypatch.setenv(name, value)
        cluster = stack.enter_context(Cluster(0, 0, both=2, mountpaths=1, secure=True))
        stack.callback(cloud.go_on.set)
        cluster.admin("set-config", {"backend": {"azure": {}}})
        yield Bed(cluster.rebalanced(), cloud, stack)


def hang_up(w: Wire) -> None:
    """The node cannot tell this from a client that has left, and the test can still read the response."""
    socket.socket.shutdown(w.conn.sock, socket.SHUT_WR)


def close_the_clients(bed: Bed) -> None:
    for w in bed.requests.values():
        hang_up(w)
    deadline, outcomes = time.monotonic() + STALL + SOON, {}
    for kind, w in bed.requests.items():
        w.conn.sock.settimeout(max(deadline - time.monotonic(), 0.1))
        try:
            response = w.conn.getresponse()  # a slow copy has its error in the body of a 200
            outcomes[kind] = 503 if b"<Code>ServiceUnavailable" in response.read() else response.status
        except TimeoutError:
            outcomes[kind] = 0
    assert outcomes == dict.fromkeys(bed.requests, 503)


def stop_the_jobs(bed: Bed) -> None:
    for job in bed.jobs.values():
        bed.cluster.admin("stop", {"ID": job})
    deadline = time.monotonic() + SOON
    for kind, job in bed.jobs.items():
        until(f"the end of the wait for the {kind}", lambda job=job: bed.has_ended(job), max(deadline - time.monotonic(), 1))
    errors = {kind: part["err"] for kind, job in bed.jobs.items() for part in bed.parts(job) if part.get("err")}
    assert not errors, "a stopped job blames a cloud or a node for the end of its wait"


def stop_the_node(bed: Bed) -> None:
    assert bed.node.stop(timeout=DRAIN + 2 * SOON) == 0  # a node whose waits go on exits with 3
    bed.cloud.go_on.set()
    bed.node.start()
    for kind, wait in WAITS.items():
        if wait.job == PREFETCH and not wait.props:  # a resumed copy leaves such a recent object alone, and the rate stays low
            bed.admin.orlop("job", "wait", bed.jobs[kind])


@pytest.mark.parametrize("stop", [stop_the_jobs, close_the_clients, stop_the_node])
def test_every_wait_ends(bed: Bed, stop: Callable[[Bed], None]) -> None:
    names = {kind: bed.prepare(kind, wait) for kind, wait in WAITS.items()}
    for kind, wait in WAITS.items():
        if stop is not close_the_clients:
            with bed.waiter(wait):
                bed.jobs[kind] = bed.admin.json(*wait.job.format(**names[kind]).split())["job"]
        if stop is not stop_the_jobs and wait.request:
            with bed.waiter(wait):
                bed.requests[kind] = bed.send(wait.request, names[kind])
        if (wait.silent or wait.busy) and (kind in bed.jobs or kind in bed.requests):
            bed.await_cloud(kind)
    assert not [kind for kind, job in bed.jobs.items() if bed.has_ended(job)]
    stop(bed)


def test_a_relayed_read_ends_with_its_node(bed: Bed) -> None:
    names = bed.prepare("relayed", Wait(GET, PREFETCH, silent="GET .*/{cloud}/", elsewhere=True))
    bed.send(GET, names)
    bed.await_cloud("relayed")
    assert bed.node.stop(timeout=DRAIN + 2 * SOON) == 0


def test_a_commit_is_awaited(bed: Bed) -> None:
    """Otherwise a reader would cache the old object just before the cloud replaces it."""
    names = {cloud: bed.prepare(cloud, Wait(PUT, UPLOAD, silent="PUT .*/{cloud}/")) for cloud in ("job", "client")}

    def read() -> set[bytes]:
        return {bed.wire.expect(bed.wire.request(*GET.format(**n).split()))[2] for n in names.values()}
    assert read() == {b"ooo"}  # with a cached copy, the first request of a write has the right guard
    job = bed.admin.json(*UPLOAD.format(**names["job"]).split())["job"]
    client = bed.send(PUT, names["client"])
    for cloud in names:
        bed.await_cloud(cloud)
    bed.cluster.admin("stop", {"ID": job})
    hang_up(client)
    time.sleep(STALL + 3)
    assert read() == {b"ooo"}
    bed.cloud.go_on.set()
    assert client.conn.getresponse().status == 200
    until("the end of the job", lambda: bed.has_ended(job))
    assert read() == {b"new"}

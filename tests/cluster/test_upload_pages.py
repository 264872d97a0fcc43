"""Uploads in pages (docs/format/pages.md): their costs, and that each object is judged and recorded like a single PUT."""

import collections
import contextlib
import hashlib
import http.client
import http.server
import io
import json
import pathlib
import ssl
import threading
import urllib.parse
from collections.abc import Iterator
from typing import NamedTuple

import pytest

from lib.accounts import Account
from lib.cluster import Cluster, Member
from lib.node import free_port, until
from lib.wire import Wire
from test_samples import samples, total, write

OBJECTS = samples(150, 40_000)
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


class Front(http.server.ThreadingHTTPServer):
    """A reverse proxy of the first node, which can lose the responses to pages."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def forward(self) -> None:
            body, front = self.rfile.read(int(self.headers["Content-Length"] or 0)), self.server
            headers = {name: value for name, value in self.headers.items() if name != "Expect"}
            with contextlib.closing(http.client.HTTPSConnection(front.node.host, front.node.port, context=front.tls)) as node:
                node.request(self.command, self.path, body, headers)
                response = node.getresponse()
                body = response.read()
            if self.command == "PUT" and self.path.startswith("/v1/pages"):
                front.lost += body.count(b"HTTP/1.1 200 ")
                self.close_connection = True
                return
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name not in ("Content-Length", "Transfer-Encoding", "Connection"):
                    self.send_header(name, value)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_HEAD = do_POST = do_PUT = do_OPTIONS = forward

        def log_message(self, *_: object) -> None:
            pass

    def __init__(self, c: Cluster):
        self.node, self.tls, self.lost = c.members[0], c.access.tls, 0
        super().__init__((self.node.host, free_port()), self.Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*(c.args[c.args.index(option) + 1] for option in ("--tls-cert", "--tls-key")))
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url = f"https://{self.node.host}:{self.server_port}"


class Hook(http.server.ThreadingHTTPServer):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.server.records += json.loads(self.rfile.read(int(self.headers["Content-Length"])))["Records"]
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", free_port()), self.Handler)
        self.records: list[dict] = []


@contextlib.contextmanager
def serving[T: http.server.HTTPServer](server: T) -> Iterator[T]:
    with server:
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


@pytest.fixture(scope="module")
def hook() -> Iterator[Hook]:
    with serving(Hook()) as started:
        yield started


@pytest.fixture(scope="module")
def shared_cluster(hook: Hook, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    (keys := tmp_path_factory.mktemp("keys") / "keys").touch(0o600)
    keys.write_text("ab" * 32)
    c = Cluster(0, 0, 3, secure=True, faults=False, args=["--s3-seal-keys", keys])
    for member in c.members:
        member.env |= {"ORLOP_AUDIT": str(c.root / f"audit-{member.name}.log"), "ORLOP_S3_WEBHOOK": f"hook=http://127.0.0.1:{hook.server_port}/"}
    with c:
        yield c.rebalanced()


def audited(c: Cluster, bucket: str, count: int) -> list[dict]:
    """The lines of the bucket's objects, without redirects, once there are so many."""
    def lines() -> list[dict] | None:
        found = [json.loads(line) for log in c.root.glob("audit-*.log") for line in log.read_text().split("\n")[:-1]]
        found = [line for line in found if line.get("bucket") == bucket and "object" in line and line["op"] == "PUT" and line["status"] != 307]
        return found if len(found) >= count else None

    return until("the audit lines", lines)


def stored(admin: Account, bucket: str, folder: str = "team/") -> dict[str, bytes]:
    with admin.wire() as w:
        return {name.removeprefix(folder): w.expect(w.get(bucket, name))[2] for name in w.names(bucket)}


@contextlib.contextmanager
def in_pages(admin: Account, count: int) -> Iterator[None]:
    """A single PUT takes 1.7 requests, two calls and three commits. Each call is a task of a worker."""
    names = "orlop_http_requests_total", "orlop_worker_tasks_total", "orlop_store_commit_batches_total", "orlop_http_connections_accepted_total"
    before = [total(admin, name) for name in names]
    yield
    requests, tasks, commits, connections = ((total(admin, name) - was) / count for name, was in zip(names, before, strict=True))
    print(f"for each object: {requests:.2f} requests, {tasks:.2f} tasks, {commits:.2f} commits, {connections:.2f} connections")
    assert requests < 0.5 and tasks < 2 and commits < 1.2 and connections < 0.3


# ---- the commands ----

@pytest.mark.same_user
@pytest.mark.parametrize("command", [["put", "-r"], ["sync"], ["mv", "-r"]], ids=lambda words: words[0])
def test_a_folder_goes_in_pages(admin: Account, folder_user: Account, bucket: str, tmp_path: pathlib.Path, command: list[str]) -> None:
    objects = OBJECTS | {"empty": b"", "a b+c%d?é.txt": b"odd", "largest": bytes(1 << 20), "too large": bytes((1 << 20) + 1)}
    counters = "ais_proxy_put_count", "ais_target_put_count", "ais_target_put_bytes"
    before = [total(admin, name) for name in counters]
    with in_pages(admin, len(objects)):
        summary = folder_user.json(*command, write(tmp_path, objects), f"ais://{bucket}/team/")
    size = sum(map(len, objects.values()))
    assert (summary.get("objects", summary.get("copied")), summary["bytes"], summary["failed"]) == (len(objects), size, 0)
    assert [total(admin, name) - was for name, was in zip(counters, before, strict=True)] == [len(objects), len(objects), size]
    assert stored(admin, bucket) == objects
    assert len(list(tmp_path.iterdir())) == (0 if command[0] == "mv" else len(objects))
    with folder_user.wire() as w:
        assert w.request("HEAD", w.path(bucket, "team/0001.jpg"))[1]["Content-Type"] == "image/jpeg"
    lines = audited(admin.cluster, bucket, len(objects))
    assert sorted((x["object"], x["user"], x["status"], x["allowed"]) for x in lines) == sorted((f"team/{name}", folder_user.name, 200, True) for name in objects)


def test_restore_goes_in_pages(admin: Account, bucket: str, tmp_path: pathlib.Path) -> None:
    (files := tmp_path / "files").mkdir()
    admin.orlop("put", "-r", write(files, OBJECTS), f"ais://{bucket}/team/")
    admin.orlop("backup", f"ais://{bucket}", tmp_path / "vault")
    with in_pages(admin, len(OBJECTS)):
        admin.orlop("restore", "-j", 2, tmp_path / "vault", f"ais://{bucket}=ais://{bucket}-new")
    assert stored(admin, f"{bucket}-new") == OBJECTS
    listed = [[(o["Key"], o["LastModified"], o["ETag"]) for o in admin.s3().list_objects_v2(Bucket=name)["Contents"]] for name in (bucket, f"{bucket}-new")]
    assert listed[0] == listed[1]

    with serving(Front(admin.cluster)) as front:  # A repeated write fails its condition.
        summary = admin.json("--endpoint", front.url, "restore", "-j", 2, tmp_path / "vault", f"ais://{bucket}=ais://{bucket}-lost")
    assert front.lost > 0 and summary["restored"] == len(OBJECTS)
    assert stored(admin, f"{bucket}-lost") == OBJECTS


@pytest.mark.same_user
def test_a_lost_response_repeats_each_object_once(admin: Account, folder_user: Account, bucket: str, tmp_path: pathlib.Path) -> None:
    with admin.wire() as w, serving(Front(admin.cluster)) as front:
        w.expect(w.request("PUT", f"/s3/{bucket}?versioning", VERSIONING))
        folder_user.orlop("--endpoint", front.url, "put", "-r", "-j", 2, write(tmp_path, dict(list(OBJECTS.items())[:40])), f"ais://{bucket}/team/")
        assert front.lost > 0 and w.expect(w.request("GET", f"/s3/{bucket}?versions"))[2].count(b"<Version>") == 40 + front.lost
    assert stored(admin, bucket) == dict(list(OBJECTS.items())[:40])


@pytest.mark.same_user
@pytest.mark.parametrize("trusted", [False, True])
def test_through_a_gateway(admin: Account, folder_user: Account, bucket: str, add_gateway, tmp_path: pathlib.Path, trusted: bool) -> None:
    """A trusted gateway records each object itself, and so takes single PUTs."""
    gateway = add_gateway(trusted)
    gateway.env["ORLOP_AUDIT"] = str(admin.cluster.root / "audit-gateway.log") if trusted else ""
    gateway.start()
    with contextlib.nullcontext() if trusted else in_pages(admin, len(OBJECTS)):
        folder_user.orlop("put", "-r", write(tmp_path, OBJECTS), f"ais://{bucket}/team/", at=gateway)
    assert stored(admin, bucket) == OBJECTS
    assert len(audited(admin.cluster, bucket, len(OBJECTS))) == len(OBJECTS)


# ---- the request ----

class Put(NamedTuple):
    url: str
    data: bytes = b"data"
    lines: str = ""

    def head(self) -> bytes:
        return f"PUT {self.url} HTTP/1.1\r\nHost: page\r\nContent-Length: {len(self.data)}\r\n{self.lines}\r\n".encode()


def responses(body: bytes) -> list[tuple[int, http.client.HTTPMessage, bytes]]:
    found, stream = [], io.BytesIO(body)
    while line := stream.readline():
        headers = http.client.parse_headers(stream)
        found.append((int(line.split()[1]), headers, stream.read(int(headers["Content-Length"]))))
    return found


def locate(w: Wire, puts: list[Put]) -> list[tuple[int, http.client.HTTPMessage, bytes]]:
    return responses(w.expect(w.request("POST", "/v1/pages", b"".join(put.head() for put in puts)))[2])


def page(w: Wire, target: str, puts: list[Put]) -> list[int]:
    body = b"".join(put.head() + put.data for put in puts)
    return [status for status, _, _ in responses(w.expect(w.request("PUT", f"/v1/pages?tid={target}", body))[2])]


class Owner(NamedTuple):
    target: str
    names: list[str]  # below a folder of the user, and outside of it
    foreign: list[str]


def owner_at(admin: Account, bucket: str, member: Member) -> Owner:
    names = [f"{folder}/{i}" for folder in ("team", "other") for i in range(100)]
    with admin.wire(member) as w:
        own = {name: headers["Orlop-Target"] for name, (status, headers, _) in zip(names, locate(w, [Put(w.path(bucket, name)) for name in names])) if status == 204}
    return Owner(*set(own.values()), [name for name in own if name.startswith("team/")], [name for name in own if name.startswith("other/")])


def signed(w: Wire, puts: list[Put]) -> list[Put]:
    urls = [urllib.parse.urlsplit(headers["Location"]) for _, headers, _ in locate(w, puts)]
    return [put._replace(url=f"{url.path}?{url.query}") for put, url in zip(puts, urls, strict=True)]


def without_token(c: Cluster, member: Member) -> Wire:
    w = Wire(member.port, host=member.host, access=c.access)
    w.access = None
    return w


@pytest.mark.same_user
@pytest.mark.parametrize("redirected", [False, True])
def test_each_object_has_its_own_result(admin: Account, folder_user: Account, bucket: str, redirected: bool) -> None:
    c, data = admin.cluster, OBJECTS["0000.jpg"]
    owner = owner_at(admin, bucket, c.members[redirected])
    absent, checksum = "?append_type=replace&edit-if=absent", "Ais-Checksum-Type: md5\r\nAis-Checksum-Value: {}\r\n"
    admin.orlop("quota", "set", f"ais://{bucket}", "--size", "6MiB")
    with folder_user.wire() as w, without_token(c, c.members[1]) as direct:
        w.expect(w.put(bucket, owner.names[1], b"old"))
        path = [w.path(bucket, name) for name in owner.names]
        puts = [Put(path[0] + absent, data), Put(path[1] + absent, data), Put(path[2], data, checksum.format("0" * 32)),
                Put(path[3], bytes(1 << 20)), Put(path[4], data, checksum.format(hashlib.md5(data).hexdigest())), Put(path[5], b"")]
        forbidden = Put(w.path(bucket, owner.foreign[0]), data)
        if redirected:
            assert locate(w, [forbidden])[0][0] == 403
            puts = signed(w, puts)
        admin.orlop("quota", "set", f"ais://{bucket}", "--size", "900KiB")
        statuses = page(direct, owner.target, puts) if redirected else page(w, owner.target, [forbidden, *puts])
    wrong_sum = statuses[-4]
    assert statuses == [403] * (not redirected) + [200, 412, wrong_sum, 507, 200, 200] and wrong_sum >= 400
    assert stored(admin, bucket, "") == {owner.names[0]: data, owner.names[1]: b"old", owner.names[4]: data, owner.names[5]: b""}
    lines = collections.Counter((line["object"], line["status"], line["allowed"], line["user"]) for line in audited(c, bucket, 8))
    assert lines == collections.Counter([(owner.foreign[0], 403, False, folder_user.name), (owner.names[1], 200, True, folder_user.name),
                                         *((name, status, True, folder_user.name) for name, status in zip(owner.names, statuses[-6:]))])


@pytest.mark.same_user
def test_a_redirect_permits_only_its_name_condition_and_length(admin: Account, folder_user: Account, bucket: str) -> None:
    c = admin.cluster
    owner = owner_at(admin, bucket, c.members[1])
    with folder_user.wire() as w, without_token(c, c.members[1]) as direct, without_token(c, c.members[2]) as third:
        (put,) = signed(w, [Put(w.path(bucket, owner.names[0]) + "?append_type=replace&edit-if=absent")])
        changed = [put._replace(url=put.url.replace(owner.names[0], name)) for name in (owner.names[1], owner.foreign[0])]
        changed += [put._replace(url=put.url.replace("append_type=replace&edit-if=absent&", "")), put._replace(data=b"longer"),
                    put._replace(url=put.url.partition("?")[0])]
        for other in changed:
            assert direct.request("PUT", f"/v1/pages?tid={owner.target}", other.head() + other.data)[0] == 401, other
        good = put.head() + put.data
        malformed = [put._replace(lines="If-None-Match: *\r\n").head() + put.data, put._replace(lines="Authorization: Bearer x\r\n").head() + put.data,
                     good[:-1], good + b"PUT /v1/obj", good.replace(b"PUT", b"GET", 1), good + b"nonsense\r\n\r\n"]
        for body in malformed:
            assert direct.request("PUT", f"/v1/pages?tid={owner.target}", body)[0] == 400, body
        assert third.request("PUT", f"/v1/pages?tid={owner.target}", good)[0] == 409
        assert direct.request("POST", "/v1/pages", put.head())[0] == 401
        assert [status for status, _, _ in locate(w, [Put(w.path(bucket, owner.names[0]) + query) for query in ("?append_type=append", "?object_to=x")])] == [400] * 2
        assert stored(admin, bucket) == {}
        assert page(direct, owner.target, [put]) == [200]


@pytest.mark.same_user
def test_each_object_counts_against_a_rate_limit_once(admin: Account, folder_user: Account, bucket: str) -> None:
    """The endpoint's share is ten requests at once, and then one in two minutes."""
    here, there = (owner_at(admin, bucket, member) for member in admin.cluster.members[:2])
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", "rate_limit.frontend.enabled=true", "rate_limit.frontend.max_tokens=90",
                "rate_limit.frontend.interval=60m", "rate_limit.frontend.burst_size=30")
    with folder_user.wire() as w, without_token(admin.cluster, admin.cluster.members[1]) as direct:
        assert page(direct, there.target, signed(w, [Put(w.path(bucket, name)) for name in there.names[:6]])) == [200] * 6
        assert page(w, here.target, [Put(w.path(bucket, name)) for name in here.names[:6]]) == [200] * 4 + [429] * 2
        assert [status for status, _, _ in locate(w, [Put(w.path(bucket, name)) for name in there.names[:3]])] == [429, 204, 204]


@pytest.mark.same_user
def test_each_object_has_its_event(admin: Account, folder_user: Account, bucket: str, hook: Hook, tmp_path: pathlib.Path) -> None:
    """The owner commits them singly, also those that come in a page."""
    owner, objects = owner_at(admin, bucket, admin.cluster.members[0]), dict(list(OBJECTS.items())[:12])
    with admin.wire() as w:
        w.expect(w.request("PUT", f"/s3/{bucket}?notification", "<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:us-east-1:1:hook</Queue>"
                           "<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>"))
    folder_user.orlop("put", "-r", write(tmp_path, objects), f"ais://{bucket}/team/")
    with folder_user.wire() as w:
        assert page(w, owner.target, [Put(w.path(bucket, name)) for name in owner.names[:12]]) == [200] * 12
    until("the events", lambda: len(hook.records) >= 24)
    assert sorted((urllib.parse.unquote(x["s3"]["object"]["key"]), x["userIdentity"]["principalId"]) for x in hook.records) == sorted(
        (name, folder_user.name) for name in [*owner.names[:12], *(f"team/{name}" for name in objects)])


@pytest.mark.same_user
def test_an_encrypted_bucket_gets_no_plaintext(admin: Account, folder_user: Account, bucket: str, tmp_path: pathlib.Path) -> None:
    objects = {name: b"secret picture" + data for name, data in list(OBJECTS.items())[:40]}
    admin.s3().put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    folder_user.orlop("put", "-r", write(tmp_path, objects), f"ais://{bucket}/team/")
    assert stored(admin, bucket) == objects
    assert not any(b"secret picture" in path.read_bytes() for member in admin.cluster.members for disk in member.dirs for path in disk.glob("orlop/content/*/*"))

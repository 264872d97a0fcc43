"""TLS to clients: its system calls and copies, which count_tls.c counts, its cipher suites, and slow clients."""

from __future__ import annotations

import contextlib
import http.client
import os
import pathlib
import random
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

import pytest

from lib.node import BINARY, Node, free_port, make_cert, until
from lib.wire import Access, Wire

MIB = 1 << 20
DATA = random.Random(1).randbytes(16 * MIB)
PATH = "/s3/data/a"
ORLOP = pathlib.Path(BINARY).with_name("orlop")


class Work(NamedTuple):
    sends: int
    receives: int
    waits: int  # calls that found the socket full or empty
    looks: int  # at /proc/self/pagemap
    copied: int  # bytes, by memcpy() or out of the page cache
    timeouts: int  # waits for a socket's input that have expired


@pytest.fixture(scope="module")
def folder() -> Iterator[pathlib.Path]:
    """It is on a disk, because a file system in memory has no direct I/O."""
    with tempfile.TemporaryDirectory(prefix="orlop-tls-", dir="/var/tmp") as path:
        subprocess.run(["cc", "-shared", "-fPIC", "-o", f"{path}/count.so", pathlib.Path(__file__).with_name("count_tls.c")], check=True)
        make_cert(pathlib.Path(path))
        yield pathlib.Path(path)


def counting(folder: pathlib.Path) -> dict[str, str]:
    return {"LD_PRELOAD": f"{folder}/count.so", "COUNT_TLS": str(folder)}


def context(folder: pathlib.Path, version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> ssl.SSLContext:
    tls = ssl.create_default_context(cafile=folder / "cert.pem")
    tls.maximum_version = version
    return tls


def daemon(folder: pathlib.Path, dirs: list[pathlib.Path], *args: object, **env: str) -> Node:
    return Node(dirs, args=["--tls-cert", folder / "cert.pem", "--tls-key", folder / "key.pem", *args], env={**counting(folder), **env})


def wire(folder: pathlib.Path, port: int, version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> Wire:
    w = Wire(port, 60, access=Access(context(folder, version), ""))
    w.access = None  # no token
    return w


@pytest.fixture(scope="module")
def node(folder: pathlib.Path) -> Iterator[Node]:
    with daemon(folder, [folder / "disk1", folder / "disk2"]) as started, wire(folder, started.port) as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.request("PUT", PATH, DATA))
        yield started


def work_of(folder: pathlib.Path, pid: int) -> Work:
    return Work(*struct.unpack("6Q", (folder / str(pid)).read_bytes()))


def counted(folder: pathlib.Path, pid: int, w: Wire, method: str, path: str) -> Work:
    before = work_of(folder, pid)
    body = w.expect(w.request(method, path, DATA if method == "PUT" else None))[2]
    assert (body == (DATA if method == "GET" else b"")) is True  # a plain comparison would print 16 MiB
    work = Work(*(b - a for a, b in zip(before, work_of(folder, pid), strict=True)))
    print(method, work)
    return work


def assert_gathered(work: Work, calls_per_mib: int = 9) -> None:
    """Each record on its own would take 64 calls for each MiB. OpenSSL copies each byte once, and the gathering once more."""
    assert work.sends + work.receives <= 16 * calls_per_mib + work.waits
    assert work.sends + work.receives + work.waits > 16 and len(DATA) < work.copied


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_a_node_moves_eight_records_in_a_call(folder: pathlib.Path, node: Node, version: ssl.TLSVersion) -> None:
    with wire(folder, node.port, version) as w:
        for method in "PUT", "GET":
            work = counted(folder, node.pid, w, method, f"/v1/objects/data/{version.name}")
            assert_gathered(work)
            assert work.copied < 2.2 * len(DATA)
        assert "AES128" in w.conn.sock.cipher()[0].replace("_", "")
        assert w.conn.sock.version() == version.name.replace("_", ".")


def await_page_cache(folder: pathlib.Path, node: Node, w: Wire) -> None:
    until("a read from the page cache", lambda: counted(folder, node.pid, w, "GET", PATH).copied > 2.9 * len(DATA), every=0)


def test_a_cached_read_looks_at_pagemap_once_for_each_mib(folder: pathlib.Path, node: Node) -> None:
    with wire(folder, node.port) as w:
        await_page_cache(folder, node, w)
        work = counted(folder, node.pid, w, "GET", PATH)
    assert_gathered(work)
    assert work.copied < 3.1 * len(DATA)
    assert 16 <= work.looks <= 17 + work.waits


def test_a_gateway_gathers_on_both_sides(folder: pathlib.Path, node: Node) -> None:
    s3_port = free_port()
    upstream = "--role", "gateway", "--endpoint", node.url, "--ca-file", folder / "cert.pem", "--s3-listen", f"127.0.0.1:{s3_port}"
    with daemon(folder, [], *upstream) as gateway, wire(folder, gateway.port) as w:
        until("the gateway", lambda: w.expect(w.request("HEAD", PATH)))
        for method in "PUT", "GET":
            assert_gathered(counted(folder, gateway.pid, w, method, "/s3/data/forwarded"), 20)


def test_the_client_library_gathers(folder: pathlib.Path, node: Node) -> None:
    (folder / "sent").write_bytes(DATA)
    env = {**os.environ, **counting(folder), "ORLOP_ENDPOINT": node.url, "ORLOP_CA_FILE": f"{folder}/cert.pem"}
    for words in ("put", folder / "sent", "ais://data/client"), ("get", "ais://data/client", folder / "received"):
        with subprocess.Popen([ORLOP, *words], env=env) as client:
            assert client.wait() == 0
        print(words[0], work := work_of(folder, client.pid))
        assert_gathered(work, 17)
    assert ((folder / "received").read_bytes() == DATA) is True


@pytest.mark.parametrize(("setting", "with_1_3", "with_1_2"), [
    ("Ciphersuites = TLS_AES_256_GCM_SHA384", "TLS_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES128-GCM-SHA256"),
    ("CipherString = DEFAULT:!AES128", "TLS_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384"),
    ("CipherString = ECDHE-ECDSA-AES256-SHA384", "TLS_AES_128_GCM_SHA256", None),  # not an AEAD suite
    ("MinProtocol = TLSv1.3", "TLS_AES_128_GCM_SHA256", None),
])
def test_the_machines_configuration_applies(folder: pathlib.Path, setting: str, with_1_3: str, with_1_2: str | None) -> None:
    def suite(version: ssl.TLSVersion) -> str | None:
        with socket.create_connection(("127.0.0.1", strict.port)) as s, contextlib.suppress(ssl.SSLError), \
                context(folder, version).wrap_socket(s, server_hostname="localhost") as secured:
            return secured.cipher()[0]
        return None

    (folder / "openssl.cnf").write_text(f"openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\n{setting}\n")
    with daemon(folder, [folder / "strict"], OPENSSL_CONF=f"{folder}/openssl.cnf") as strict:
        assert (suite(ssl.TLSVersion.TLSv1_3), suite(ssl.TLSVersion.TLSv1_2)) == (with_1_3, with_1_2)


def test_a_certificate_without_the_nodes_address_is_reported(tmp_path: pathlib.Path) -> None:
    def orlop(host: str, *words: object) -> str:
        done = subprocess.run([ORLOP, "--endpoint", f"https://{host}:{renewed.port}", *words], capture_output=True, text=True, check=False)
        return done.stdout + done.stderr

    cert, key = make_cert(tmp_path)
    with Node([tmp_path / "disk"], args=["--tls-cert", cert, "--tls-key", key]) as renewed:
        assert "lacks" not in (report := orlop("localhost", "--ca-file", cert, "doctor")) and "expires" in report
        assert "--ca-file" in orlop("localhost", "doctor")
        shutil.copy(cert, tmp_path / "both.pem")
        make_cert(tmp_path, ["127.0.0.2"])
        with (tmp_path / "both.pem").open("a") as both:
            both.write(cert.read_text())
        trusting = "--ca-file", tmp_path / "both.pem"
        assert "certificate loaded" in orlop("localhost", *trusting, "tls", "load")
        assert "the certificate for clients lacks 127.0.0.1" in orlop("localhost", *trusting, "doctor")
        for command in "ls", "doctor":
            assert "a name that the server's certificate contains" in orlop("127.0.0.1", *trusting, command)


def test_kernel_tls_is_used_or_reported(folder: pathlib.Path) -> None:
    """test_kernel_tls.py runs a kernel that certainly has it."""
    with daemon(folder, [folder / "kernel"], "--kernel-tls") as asked, wire(folder, asked.port) as w:
        w.expect(w.create_bucket("data"))
        work = [counted(folder, asked.pid, w, method, PATH) for method in ("PUT", "GET")]
        metrics = w.expect(w.request("GET", "/metrics"))[2].decode()
        env = {**os.environ, "ORLOP_ENDPOINT": asked.url, "ORLOP_CA_FILE": f"{folder}/cert.pem"}
        findings = subprocess.run([ORLOP, "doctor"], env=env, capture_output=True, text=True, check=False).stdout
        has_module = "tls" in pathlib.Path("/proc/sys/net/ipv4/tcp_available_ulp").read_text().split()
        assert f"\norlop_kernel_tls_connections_total {int(has_module)}\n" in metrics
        assert f"\norlop_kernel_tls_refused_total {int(not has_module)}\n" in metrics
        assert ("modprobe tls" in asked.log(), "modprobe tls" in findings) == (not has_module, not has_module)
        if not has_module:
            assert_gathered(work[1])


def narrow_connection(tls: ssl.SSLContext, port: int) -> ssl.SSLSocket:
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    s.settimeout(60)
    s.connect(("127.0.0.1", port))
    return tls.wrap_socket(s, server_hostname="localhost")


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_stopped_readers_get_all_bytes_and_delay_nobody(folder: pathlib.Path, node: Node, version: ssl.TLSVersion) -> None:
    """Each has a second request in the pipeline, which the node has read ahead."""
    size, tls = 6 * MIB + 1, context(folder, version)
    request = f"GET {PATH} HTTP/1.1\r\nHost: localhost\r\nRange: bytes=0-%d\r\n\r\n".encode()
    with contextlib.ExitStack() as stack, wire(folder, node.port) as w:
        readers = [stack.enter_context(narrow_connection(tls, node.port)) for _ in range(4)]
        for s in readers:
            s.sendall(request % (size - 1) + request % 9)
        until("full sockets", lambda: b"\norlop_http_tails_parked 4\n" in w.expect(w.request("GET", "/metrics"))[2])
        counted(folder, node.pid, w, "GET", PATH)
        for s in readers:
            stream = s.makefile("rb")
            for n in size, 10:
                assert stream.readline().startswith(b"HTTP/1.1 206")
                assert http.client.parse_headers(stream)["Content-Length"] == str(n)
                assert (stream.read(n) == DATA[:n]) is True


def test_many_stopped_readers_take_little_memory(folder: pathlib.Path) -> None:
    """The first 64 of a loop hold eight records twice, before and after encryption. The others hold at most two, encrypted."""
    tls, request = context(folder), f"GET {PATH} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()
    with daemon(folder, [folder / "crowded"], "--loops", 1) as crowded, wire(folder, crowded.port) as w, contextlib.ExitStack() as stack:
        w.expect(w.create_bucket("data"))
        w.expect(w.request("PUT", PATH, DATA))
        await_page_cache(folder, crowded, w)
        readers, mib = [], []
        for count in 70, 270:
            while len(readers) < count:
                readers.append(stack.enter_context(narrow_connection(tls, crowded.port)))
                readers[-1].sendall(request)
                assert readers[-1].recv(1) == b"H"
            until("full sockets", lambda: f"\norlop_http_tails_parked {len(readers)}\n".encode() in w.expect(w.request("GET", "/metrics"))[2])
            mib.append(crowded.rss_mib())
        print(f"{(mib[1] - mib[0]) * 1024 / 200:.0f} KiB for each")
        assert (mib[1] - mib[0]) * 1024 / 200 < 90
        stream = readers[-1].makefile("rb")
        assert stream.readline().startswith(b"TTP/1.1 200") and http.client.parse_headers(stream)
        assert (stream.read(MIB) == DATA[:MIB]) is True


def test_an_upload_that_pauses_inside_records(folder: pathlib.Path, node: Node) -> None:
    """The node parks the connection while OpenSSL has a part of a record, and must notice the end of the body."""
    body, received, to_send = DATA[:300_001], ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context(folder).wrap_bio(received, to_send, server_hostname="localhost")
    with socket.create_connection(("127.0.0.1", node.port), 60) as s:
        def repeat(step: Callable[[], bytes | None]) -> bytes:
            while True:
                try:
                    return step() or b""
                except ssl.SSLWantReadError:
                    s.sendall(to_send.read())
                    assert received.write(s.recv(MIB)) > 0

        repeat(tls.do_handshake)
        tls.write(f"PUT /s3/data/paused HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
        records = to_send.read()
        cuts = [0, 3, 20_000, 150_000, 150_002, len(records) - 17_000, len(records) - 1, len(records)]
        for start, end in zip(cuts, cuts[1:]):
            before = work_of(folder, node.pid).timeouts
            s.sendall(records[start:end])
            if end - start > 1 << 14:  # This piece completes a record. A worker waits for more, and then parks the connection.
                until("a worker to stop waiting", lambda n=before: work_of(folder, node.pid).timeouts > n, every=0.01)
            time.sleep(0.01)  # so that the short pieces arrive on their own
        assert repeat(tls.read).startswith(b"HTTP/1.1 200")
    with wire(folder, node.port) as w:
        assert (w.expect(w.request("GET", "/s3/data/paused"))[2] == body) is True

"""--kernel-tls with a kernel that has it: a node and a gateway under QEMU, whose clients are on the host."""

from __future__ import annotations

import contextlib
import http.client
import pathlib
import random
import re
import socket
import ssl
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import NamedTuple

import pytest

from lib.node import BINARY, free_port, make_cert, until
from lib.qemu import PATIENCE, Guest
from lib.wire import Access, Wire

DATA = random.Random(1).randbytes((3 << 20) + 12345)
CIPHER_MODULES = ("gcm", "ctr", "ghash-generic", "gf128mul")  # without ChaCha20
TRACE = "/sys/kernel/tracing"
TLS_OPTIONS = "--insecure --kernel-tls --tls-cert /cert.pem --tls-key /key.pem"


class Machine(NamedTuple):
    guest: Guest
    cert: pathlib.Path
    node: int  # ports
    gateway: int

    def context(self, version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> ssl.SSLContext:
        tls = ssl.create_default_context(cafile=self.cert)
        tls.maximum_version = version
        return tls

    def wire(self, tls: ssl.SSLContext | None = None, port: int = 0) -> Wire:
        w = Wire(port or self.node, PATIENCE, access=Access(tls or self.context(), ""))
        w.access = None  # no token
        return w

    def start(self, name: str, options: str) -> str:
        """Returns the daemon's log."""
        def log_when_ready() -> str:
            log = self.guest.run(f"cat /tmp/{name}")
            assert "has exited" not in log, log
            return log if "\nready " in log else ""

        self.guest.run(f"touch /tmp/{name}; ({{ orlopd {TLS_OPTIONS} {options}; echo it has exited; }} >/tmp/{name} 2>&1 &)")
        return until(name, log_when_ready, PATIENCE, every=1)

    def sent_by_sendfile(self) -> int:
        """The bytes since the previous call."""
        results = re.findall(r"-> (0x\w+)", self.guest.run(f"grep -v 0xffff {TRACE}/trace; : >{TRACE}/trace"))
        return sum(int(result, 16) for result in results)

    def cache(self, w: Wire, path: str) -> None:
        """Reads an object until the node sends all of it from the page cache."""
        def is_cached() -> bool:
            self.sent_by_sendfile()
            assert_data(w, path)
            return self.sent_by_sendfile() == len(DATA)

        until("a read by sendfile", is_cached, PATIENCE)


def assert_data(w: Wire, path: str, start: int = 0, end: int = len(DATA)) -> None:
    headers = {"Range": f"bytes={start}-{end - 1}"} if end - start < len(DATA) else {}
    assert (w.expect(w.request("GET", path, None, headers), 200, 206)[2] == DATA[start:end]) is True  # without printing megabytes


def connections(w: Wire) -> tuple[int, int]:
    """With kernel TLS, and without it."""
    values = dict(re.findall(rb"^orlop_kernel_tls_(\w+)_total (\d+)$", w.expect(w.request("GET", "/metrics"))[2], re.M))
    return int(values[b"connections"]), int(values[b"refused"])


@pytest.fixture(scope="module")
def machine() -> Iterator[Machine]:
    """The node starts before the module is loaded. Its sockets are small, so that they are often full."""
    with tempfile.TemporaryDirectory(prefix="orlop-qemu-", dir="/var/tmp") as name:
        (root := pathlib.Path(name, "root")).mkdir()
        cert, ports = make_cert(root)[0], (free_port(), free_port())
        with Guest(root.parent, [BINARY], ["tls", *CIPHER_MODULES], ports) as guest:
            m = Machine(guest, cert, *ports)
            guest.run(f"mount -t tracefs tracefs {TRACE} && echo 1 >{TRACE}/events/syscalls/sys_exit_sendfile64/enable")
            guest.run("echo 4096 16384 65536 >/proc/sys/net/ipv4/tcp_wmem")
            assert "the kernel has not loaded the module tls" in m.start("node", f"--listen 0.0.0.0:{m.node} /disk/data")
            with m.wire() as w:
                assert connections(w) == (0, 1)
            guest.run(f"modprobe -a tls {' '.join(CIPHER_MODULES)}")
            with m.wire() as w:
                assert connections(w) == (1, 1)
                w.expect(w.create_bucket("data"))
                w.expect(w.put("data", "a", DATA))
                m.cache(w, "/s3/data/a")
            yield m
            assert guest.run("awk '/TlsRxSw/ { print $2 }' /proc/net/tls_stat") == "0\n", "the kernel has decrypted requests"


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize("api", ["/s3", "/v1/objects"])
def test_both_apis_use_sendfile(machine: Machine, api: str, version: ssl.TLSVersion) -> None:
    with machine.wire(machine.context(version)) as w:
        machine.sent_by_sendfile()
        assert_data(w, f"{api}/data/a")
        assert machine.sent_by_sendfile() == len(DATA)
        assert_data(w, f"{api}/data/a", 70_001, 1_200_000)
        for size in 0, 1, 20_000, 315 << 10:
            path = f"{api}/data/{version.name}-{size}"
            w.expect(w.request("PUT", path, DATA[:size]))
            assert w.expect(w.request("GET", path))[2] == DATA[:size]
        assert "a" in w.names("data")
        assert w.request("GET", f"{api}/data/absent")[0] == 404


def test_a_cipher_that_the_kernel_lacks_is_served_and_counted(machine: Machine) -> None:
    tls = machine.context(ssl.TLSVersion.TLSv1_2)
    tls.set_ciphers("ECDHE+CHACHA20")
    with machine.wire() as observer, machine.wire(tls) as w:
        used, refused = connections(observer)
        machine.sent_by_sendfile()
        assert_data(w, "/s3/data/a")
        assert (machine.sent_by_sendfile(), connections(observer)) == (0, (used, refused + 1))


def test_a_client_that_hangs_up_is_no_refusal(machine: Machine) -> None:
    with machine.wire() as observer:
        refused = connections(observer)[1]
        for _ in range(5):
            machine.context().wrap_socket(socket.create_connection(("127.0.0.1", machine.node), PATIENCE), server_hostname="localhost").close()
        until("their end", lambda: b"\norlop_http_connections_open 1\n" in observer.expect(observer.request("GET", "/metrics"))[2], PATIENCE)
        assert connections(observer)[1] == refused


def test_a_key_update_closes_the_connection_after_a_response(machine: Machine, tmp_path: pathlib.Path) -> None:
    """At a second request for a key, OpenSSL would announce one that the kernel does not use."""
    output = tmp_path / "output"
    with output.open("w") as file, subprocess.Popen(["openssl", "s_client", "-connect", f"127.0.0.1:{machine.node}"],
                                                    stdin=subprocess.PIPE, stdout=file, stderr=file, text=True) as client:
        print("K", file=client.stdin, flush=True)
        until("the key update", lambda: b"KEYUPDATE" in output.read_bytes(), PATIENCE)
        print("GET /v1/health HTTP/1.1\r\nHost: localhost\r\n\r", file=client.stdin, flush=True)
        client.wait(PATIENCE)
    assert re.search(rb"HTTP/1.1 200 OK.*Connection: close", output.read_bytes(), re.S)


def test_slow_clients_get_the_last_record_before_the_close(machine: Machine) -> None:
    """The sizes differ by less than a record, so that some responses end just when their socket is full."""
    sizes = range(100_000, 500_000, 8_000)
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(socket.socket()) for _ in sizes]
        for i, size in enumerate(sizes):
            readers[i].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            readers[i].connect(("127.0.0.1", machine.node))
            readers[i] = stack.enter_context(machine.context().wrap_socket(readers[i], server_hostname="localhost"))
            readers[i].settimeout(PATIENCE)
            readers[i].sendall(f"GET /s3/data/a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nRange: bytes=0-{size - 1}\r\n\r\n".encode())
        time.sleep(1)
        for s, size in zip(readers, sizes, strict=True):
            response = http.client.HTTPResponse(s)
            response.begin()
            assert (response.read() == DATA[:size]) is True


@pytest.mark.parametrize("api", ["/s3", "/v1/objects"])
def test_a_flipped_bit_is_not_sent(machine: Machine, api: str) -> None:
    """The verified page is replaced on the disk, and another program reads it back into the page cache."""
    path = f"{api}/data/flipped-{len(api)}"
    with machine.wire() as w:
        files = "find /disk/data -path '*/content/*' -size +3000k"
        before = set(machine.guest.run(files).split())
        w.expect(w.request("PUT", path, DATA))
        (file,) = set(machine.guest.run(files).split()) - before
        machine.cache(w, path)
        machine.guest.run(f"dd if={file} of=/tmp/page bs=4096 skip=500 count=1")
        byte = int(machine.guest.run("od -An -N1 -tu1 /tmp/page"))
        machine.guest.run(f"printf '\\{byte ^ 1:03o}' | dd of=/tmp/page conv=notrunc")
        machine.guest.run(f"dd if=/tmp/page of={file} bs=4096 seek=500 oflag=direct conv=notrunc && md5sum {file}")
        try:
            assert w.request("GET", path)[0] >= 500
        except http.client.IncompleteRead as cut:
            assert DATA.startswith(cut.partial)
        assert_data(w, "/s3/data/a")


def test_a_gateway_uses_it_for_its_clients(machine: Machine) -> None:
    machine.start("gateway", f"--role gateway --endpoint https://127.0.0.1:{machine.node} --ca-file /cert.pem --cache-size 64MiB "
                             f"--listen 0.0.0.0:{machine.gateway} --s3-listen 127.0.0.1:9010")
    with machine.wire(port=machine.gateway) as w:
        until("the gateway", lambda: w.expect(w.request("HEAD", "/s3/data/a")), PATIENCE)
        for path in "/s3/data/a", "/v1/objects/data/a", "/s3/data/a":
            assert_data(w, path)
        used, refused = connections(w)
        assert used > 0 and refused == 0

"""What the tests of replication share: profiles, the command, a link that can fail, and a bucket as S3 clients see it."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import json
import os
import pathlib
import random
import socket
import subprocess
import threading
import xml.etree.ElementTree as ET
from typing import Any
from urllib.parse import quote

from lib.orlop import PATIENCE, ROOT, Wire, free_port, host_of, until

ORLOP = ROOT / "build/release/orlop"
KEY = ("site-key", "a-secret-of-the-other-site")


def use_profiles(home: pathlib.Path, **ports: int) -> None:
    """Daemons that start from now on have a profile for each of these endpoints, and no other AWS setting."""
    for name in [n for n in os.environ if n.startswith("AWS_") or n.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(HOME=str(home), AWS_EC2_METADATA_DISABLED="true")
    (home / ".aws").mkdir(parents=True, exist_ok=True)
    (home / ".aws/credentials").write_text("".join(
        f"[{name}]\nendpoint_url = http://127.0.0.1:{port}\naws_access_key_id = {KEY[0]}\naws_secret_access_key = {KEY[1]}\n"
        for name, port in ports.items()))


def master_keys(path: pathlib.Path) -> pathlib.Path:
    path.touch(0o600)
    path.write_text(os.urandom(32).hex() + "\n")
    return path


def orlop(port: int, *args: object, code: int | None = 0) -> str:
    p = subprocess.run([ORLOP, "--endpoint", f"http://{host_of(port)}:{port}", *map(str, args)], capture_output=True, text=True,
                       stdin=subprocess.DEVNULL, timeout=10 * PATIENCE)
    assert code in (None, p.returncode), (args, p.returncode, p.stdout, p.stderr)
    return p.stdout + p.stderr


def state(port: int, bucket: str) -> dict[str, Any]:
    with Wire(port) as w:
        row: dict[str, Any] = json.loads(w.expect(w.request("GET", f"/v1/replication/{bucket}"))[2])[0]
    return row


def wait_current(port: int, bucket: str) -> None:
    def current() -> bool:
        row = state(port, bucket)
        assert row["state"] == "current", row
        return True
    until(f"the replication of {bucket}", current, 3 * PATIENCE, 0.2, despite=AssertionError)


def s3(w: Wire, method: str, path: str, body: bytes | str | None = None, headers: dict[str, str] | None = None,
       status: int | None = None) -> Any:
    """status None: any success."""
    if isinstance(body, str):
        headers = {"Content-MD5": base64.b64encode(hashlib.md5(body.encode()).digest()).decode(), **(headers or {})}
    reply = w.request(method, f"/s3/{path}", body, headers)
    assert reply[0] == status if status else reply[0] < 300, (method, path, reply[0], reply[2][:400])
    return reply


def xml(body: bytes) -> ET.Element:
    root = ET.fromstring(body)
    for element in root.iter():
        element.tag = element.tag.rpartition("}")[2]
    return root


def contents(port: int, bucket: str, headers: dict[str, dict[str, str]] | None = None) -> list[dict[str, Any]]:
    """Every version, with its data and all that S3 says about it. headers: what reading a name requires."""
    own = {"date", "x-amz-request-id", "x-amz-replication-status", "x-amz-version-id", "x-amz-expiration"}
    found, markers = [], ""
    with Wire(port, PATIENCE) as w:
        while True:
            page = xml(s3(w, "GET", f"{bucket}?versions{markers}")[2])
            for e in (e for e in page if e.tag in ("Version", "DeleteMarker")):
                version: dict[str, Any] = {"kind": e.tag, **{c.tag: c.text for c in e if c.tag != "Owner"}}
                if e.tag == "Version":
                    path = f"{bucket}/{quote(version['Key'])}?versionId={version['VersionId']}"
                    _, head, data = s3(w, "GET", path, headers=(headers or {}).get(version["Key"]))
                    version |= {k.lower(): v for k, v in head.items() if k.lower() not in own}
                    version |= {"data": hashlib.md5(data).hexdigest(), "public": b"AllUsers" in s3(w, "GET", f"{path}&acl")[2]}
                    if "x-amz-tagging-count" in version:
                        version["tags"] = s3(w, "GET", f"{path}&tagging")[2]
                found.append(version)
            if page.findtext("IsTruncated") != "true":
                return found
            markers = f"&key-marker={quote(page.findtext('NextKeyMarker') or '', safe='')}&version-id-marker={page.findtext('NextVersionIdMarker')}"


def assert_equal(a: list[dict[str, Any]], b: list[dict[str, Any]]) -> None:
    assert a == b, ("only at the source", [v for v in a if v not in b][:3], "only at the replica", [v for v in b if v not in a][:3])


class Link:
    """A load balancer before the other site. While it is cut, bytes wait in it, and arrive late when it heals."""

    def __init__(self, ports: list[int]):
        self.ports, self.port = ports, free_port()
        self.open = threading.Event()
        self.open.set()
        self.listener = socket.create_server(("127.0.0.1", self.port), backlog=256)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            threading.Thread(target=self.connect, args=(self.listener.accept()[0],), daemon=True).start()

    def connect(self, client: socket.socket) -> None:
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", random.choice(self.ports))) as server:
            back = threading.Thread(target=self.carry, args=(server, client), daemon=True)
            back.start()
            self.carry(client, server)
            back.join()

    def alter(self, data: bytes) -> bytes:
        return data

    def carry(self, a: socket.socket, b: socket.socket) -> None:
        with contextlib.suppress(OSError):
            b.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := a.recv(1 << 16):
                self.open.wait()
                b.sendall(self.alter(data))
        with contextlib.suppress(OSError):
            b.shutdown(socket.SHUT_WR)

"""The stores of `./dev bench cpu` and `samples`, each with TLS, and an S3 client for them. They run in a network that has only loopback."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import http.client
import json
import os
import pathlib
import re
import signal
import ssl
import subprocess
import sys
import threading
import time
import urllib.parse
import zlib
from collections.abc import Callable, Sequence
from typing import NamedTuple

from lib.minio import isolate
from lib.orlop import free_port, until
from lib.signer import Request
from other_stores import KEY, start

HOST = "10.99.0.1"  # in a container, MinIO refuses the addresses of 127/8
NODES, DISKS = 3, 2
KEYS = {"RSA 2048": ["rsa:2048"], "ECDSA P-256": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]}
Body = bytes | memoryview | None


class Certificate(NamedTuple):
    cert: pathlib.Path
    key: pathlib.Path


class Shape(NamedTuple):
    """AIStore has only the nodes and disks."""

    nodes: int = NODES
    disks: int = DISKS
    redundancy: str = "3"
    encrypted: bool = False
    prefix: Sequence[str] = ()  # of a node's command
    options: Sequence[str] = ()
    proxy: bool = False


TUTORIAL = Shape()


def isolate_with_default_tls() -> None:
    """Runs this script again in a network that has only loopback, and there with OpenSSL's default settings.

    A machine's openssl.cnf can prefer a key exchange that makes a handshake four times as expensive, and the stores in Go do not read it."""
    isolate()
    if os.environ.get("OPENSSL_CONF") != os.devnull:
        os.execve(sys.executable, [sys.executable, *sys.argv], {**os.environ, "OPENSSL_CONF": os.devnull})


def prepare_network(folder: pathlib.Path, key: str = "RSA 2048") -> Certificate:
    """MinIO requires these file names, and trusts the folder CAs."""
    files = Certificate(folder / "certs/public.crt", folder / "certs/private.key")
    (folder / "certs/CAs").mkdir(parents=True)
    subprocess.run(["ip", "address", "replace", f"{HOST}/32", "dev", "lo"], check=True)
    subprocess.run(["openssl", "req", "-x509", "-newkey", *KEYS[key], "-nodes", "-days", "2", "-subj", "/CN=store", "-addext",
                    f"subjectAltName=IP:{HOST}", "-keyout", files.key, "-out", files.cert], check=True, capture_output=True)
    os.link(files.cert, folder / "certs/CAs/public.crt")
    return files


@dataclasses.dataclass
class Store:
    """Requests are spread over the bucket's URLs, but a repeated request goes to the same node. Each thread keeps its connections."""

    urls: list[str]
    pids: list[list[int]]  # of the nodes, and of the gateway or the proxies if they are counted apart
    folder: pathlib.Path
    files: Certificate
    key: tuple[str, str] | None = None
    has_parts: bool = True
    redirects: bool = False
    endpoints: Sequence[str] = ()  # of the native API
    token: str = ""
    admin_token: str = ""
    is_native: bool = False  # `urls` are those of the AIStore API
    restart: Callable[[], None] | None = None  # stops all nodes, and starts them again

    def __post_init__(self) -> None:
        self.tls, self.local = ssl.create_default_context(cafile=self.files.cert), threading.local()

    def exchange(self, method: str, url: str, body: Body, headers: dict[str, str]) -> tuple[http.client.HTTPResponse, bytes]:
        to, given = urllib.parse.urlsplit(url), dict(headers)
        if self.key and not to.path.startswith("/v1/"):
            query = dict(urllib.parse.parse_qsl(to.query, keep_blank_values=True))
            headers = Request(url, method, to.path, query, headers).sign(*self.key, payload="UNSIGNED-PAYLOAD").headers
        kept = self.local.__dict__.pop(to.netloc, None)
        connection = kept or (http.client.HTTPSConnection(to.netloc, context=self.tls, timeout=300) if to.scheme == "https"
                              else http.client.HTTPConnection(to.netloc, timeout=300))
        try:
            connection.request(method, f"{to.path}?{to.query}".removesuffix("?"), body, headers)
            response = connection.getresponse()
        except (ConnectionError, ssl.SSLError):
            if kept is None:
                raise
            return self.exchange(method, url, body, given)  # it was idle for too long
        data = response.read()
        self.local.__dict__[to.netloc] = connection
        return response, data

    def announce(self, url: str, headers: dict[str, str]) -> tuple[http.client.HTTPResponse, bytes]:
        """Sends the head of a PUT on a connection of its own, as AIStore's SDK does with TLS."""
        to = urllib.parse.urlsplit(url)
        with contextlib.closing(http.client.HTTPSConnection(to.netloc, context=self.tls, timeout=60)) as connection:
            connection.request("PUT", to.path, headers={**headers, "Connection": "close", "User-Agent": "ais/python"})
            response = connection.getresponse()
            return response, response.read()

    def request(self, method: str, path: str, body: Body = None, **headers: str) -> tuple[http.client.HTTPResponse, bytes]:
        """A proxy that redirects is asked without the object, as a client that waits for 100 Continue would ask it."""
        url = path if "://" in path else self.urls[zlib.crc32(f"{method} {path} {headers}".encode()) % len(self.urls)] + path
        headers |= {"Authorization": f"Bearer {self.token}"} if self.is_native and self.token else {}
        if self.is_native and method == "PUT":
            response, data = self.announce(url, {**headers, "Content-Length": str(len(body or b""))})
        else:
            response, data = self.exchange(method, url, None if self.redirects and method == "PUT" else body, headers)
        for _ in range(3):
            if response.status not in (301, 307):
                break
            response, data = self.exchange(method, response.headers["Location"], body, headers)
        assert response.status < 300, f"{method} {url}: {response.status} {data[:300]!r}"
        return response, data

    def native(self, method: str, url: str, body: bytes, token: str) -> bytes:
        return self.request(method, url, body, **({"Authorization": f"Bearer {token}"} if token else {}))[1]

    def await_request(self, method: str, path: str, body: Body = None) -> Store:
        until(f"{method} {path} at {self.urls[0]}", lambda: self.request(method, path, body), 180, every=0.5, despite=AssertionError)
        return self


def start_orlop(daemon: pathlib.Path, command: pathlib.Path, folder: pathlib.Path, files: Certificate,
                stack: contextlib.ExitStack, shape: Shape = TUTORIAL) -> tuple[Store, Store]:
    """The tutorial's cluster: directly, and behind a gateway without secrets and without a cache.

    With `shape.proxy`, one more node is only a proxy. It is the last of the endpoints."""
    for name in "token.key", "password", "seal.keys":
        (folder / name).touch(0o600)
        (folder / name).write_text(os.urandom(32).hex())
    ports = [free_port(3) for _ in range(shape.nodes + shape.proxy + 1)]
    endpoint = f"https://{HOST}:{ports[0]}"
    admin = subprocess.check_output([command, "token", "make", "--key", folder / "token.key", "--user", "root", "--admin"], text=True)
    env = {**os.environ, "ORLOP_ENDPOINT": endpoint, "ORLOP_CA_FILE": str(files.cert), "ORLOP_TOKEN": admin.strip()}

    def orlop(*words: str) -> str:
        return until(" ".join(words), lambda: subprocess.run([command, *words], env=env, capture_output=True, text=True, check=True), 180).stdout

    def node(i: int, port: int) -> Callable[[], int]:
        return functools.partial(
            start, stack, folder, *shape.prefix, daemon, *shape.options, *(["--s3-seal-keys", folder / "seal.keys"] if shape.encrypted else []),
            "--listen", f"{HOST}:{port}", "--s3-listen", f"{HOST}:{port + 1}", "--cluster-listen", f"{HOST}:{port + 2}",
            "--tls-cert", files.cert, "--tls-key", files.key, "--token-key", folder / "token.key", "--log-level", "error",
            *(["--join", orlop("cluster", "token").split()[0]] if i > 0 else ["--init"]),
            *([folder / f"{i}-{d}" for d in range(shape.disks)] if i < shape.nodes else ["--role", "proxy", folder / "proxy"]))

    def await_cluster() -> None:
        until("the cluster", lambda: f"{shape.nodes} targets, settled" in orlop("cluster", "show"), 180)

    def restart() -> None:
        for pid in pids:
            os.kill(pid, signal.SIGTERM)
        for pid in pids:
            os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
        pids[:] = [start_node() for start_node in nodes]
        await_cluster()

    nodes, pids = [], []
    for i, port in enumerate(ports[:-1]):
        nodes.append(node(i, port))
        pids.append(nodes[-1]())
    await_cluster()
    orlop("bucket", "create", "ais://bench", "-p", f"redundancy={shape.redundancy}")
    if shape.encrypted:
        orlop("bucket", "settings", "set", "ais://bench", "encryption", "on")
    orlop("role", "add", "trainers", "--bucket", "bench=rw")
    orlop("user", "add", "alice", "--role", "trainers", "--password-file", str(folder / "password"))
    access, secret = re.findall(r"^(?:access|secret) key\s+(\S+)", orlop("s3", "key", "add", "alice"), re.M)
    token = orlop("login", "alice", "--password-file", str(folder / "password")).strip()
    gateway = start(stack, folder, daemon, "--role", "gateway", "--endpoint", endpoint, "--ca-file", files.cert, "--log-level", "error",
                    "--listen", f"127.0.0.1:{ports[-1]}", "--s3-listen", f"127.0.0.1:{ports[-1] + 1}")
    return (Store([f"https://{HOST}:{port + 1}/bench" for port in ports[:-1]], [pids], folder, files, (access, secret),
                  endpoints=[f"https://{HOST}:{port}" for port in ports[:-1]], token=token, admin_token=admin.strip(), restart=restart),
            Store([f"http://127.0.0.1:{ports[-1] + 1}/bench"], [pids, [gateway]], folder, files, (access, secret)))


def by_native_api(store: Store, proxies: slice, targets: slice) -> Store:
    """The same bucket through the AIStore API, where the last proxy redirects every request. The slices select from the nodes."""
    return dataclasses.replace(store, urls=[f"{store.endpoints[-1]}/v1/objects/bench"], has_parts=False, is_native=True,
                               pids=[store.pids[0][targets], store.pids[0][proxies]])


def start_minio(folder: pathlib.Path, files: Certificate, stack: contextlib.ExitStack) -> Store:
    """A third of the disks have parity, so it survives the loss of one node."""
    ports = [free_port() for _ in range(NODES)]
    disks = [f"https://{HOST}:{port}{folder}/{port}-{d}" for port in ports for d in range(DISKS)]
    pids = [start(stack, folder, isolate() / "minio", "server", "--quiet", "--certs-dir", files.cert.parent, "--address", f"{HOST}:{port}", *disks,
                  MINIO_ROOT_USER=KEY[0], MINIO_ROOT_PASSWORD=KEY[1], MINIO_BROWSER="off", MINIO_UPDATE="off", MINIO_CI_CD="1",
                  MINIO_STORAGE_CLASS_STANDARD=f"EC:{DISKS}") for port in ports]
    return Store([f"https://{HOST}:{port}/bench" for port in ports], [pids], folder, files, KEY).await_request("PUT", "")


def start_aistore(programs: pathlib.Path, folder: pathlib.Path, files: Certificate, stack: contextlib.ExitStack,
                  shape: Shape = TUTORIAL) -> Store:
    """Each node is a proxy and a target. `programs` has aisnode, and the cluster configuration ais.json."""
    ports = {(i, role): free_port(3) for i in range(shape.nodes) for role in ("proxy", "target")}
    primary, pids = f"https://{HOST}:{ports[0, 'proxy']}", []
    config = json.loads((programs / "ais.json").read_text())
    config["proxy"] = dict.fromkeys(("primary_url", "original_url", "discovery_url"), primary)
    config["net"]["http"].update(use_https=True, server_crt=str(files.cert), server_key=str(files.key), skip_verify=True)
    for (i, role), port in ports.items():
        (home := folder / f"{role}{i}").mkdir()
        net = {key + suffix: value for k, suffix in enumerate(("", "_intra_control", "_intra_data"))
               for key, value in (("hostname", HOST), ("port", str(port + k)))}
        local = {"confdir": str(home), "log_dir": str(home / "log"), "host_net": net, "fspaths": {},
                 "test_fspaths": {"root": f"{home}/", "count": shape.disks, "instance": i + 1}}
        (home / "ais.json").write_text(json.dumps(config))
        (home / "local.json").write_text(json.dumps(local))
        pids.append(start(stack, home, programs / "aisnode", f"-config={home}/ais.json", f"-local_config={home}/local.json", f"-role={role}", f"-ntargets={shape.nodes}"))
        time.sleep(0.5)  # the primary must be first
    endpoints = [f"https://{HOST}:{ports[i, 'proxy']}" for i in range(shape.nodes)]
    store = Store([f"{url}/s3/bench" for url in endpoints], [pids], folder, files, redirects=True, endpoints=endpoints)
    store.await_request("GET", f"{primary}/v1/health?prr=true")
    return store.await_request("POST", f"{primary}/v1/buckets/bench?provider=ais", b'{"action":"create-bck"}')


def start_nginx(folder: pathlib.Path, files: Certificate, stack: contextlib.ExitStack) -> Store:
    """One process that serves plain files."""
    port = free_port()
    (folder / "nginx.conf").write_text(f"""user root; daemon off; master_process off; pid pid; events {{}}
        http {{
            access_log off; client_max_body_size 0; client_body_buffer_size 256k; client_body_temp_path body;
            output_buffers 2 256k; keepalive_requests 100000;
            server {{
                listen {HOST}:{port} ssl; ssl_protocols TLSv1.3; ssl_certificate {files.cert}; ssl_certificate_key {files.key};
                root {folder}/files; dav_methods PUT; create_full_put_path on;
            }}
        }}""")
    pid = start(stack, folder, "nginx", "-p", folder, "-c", "nginx.conf", "-e", "stderr")
    return Store([f"https://{HOST}:{port}/bench"], [[pid]], folder, files, has_parts=False)

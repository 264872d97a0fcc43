"""AIStore and MinIO for benchmarks, as one node or as a cluster. The user provides AIStore's program."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import subprocess
import time
import urllib.parse

from lib.cluster import Member
from lib.minio import isolate
from lib.model_disk import Store
from lib.network import Network
from lib.orlop import Cluster, Wire, free_port, until

KEY = "bench", "benchmark"


def start(stack: contextlib.ExitStack, home: pathlib.Path, *command: object, **env: str) -> int:
    environment = {**os.environ, "HOME": str(home), **env}
    process = subprocess.Popen(list(map(str, command)), env=environment, stdout=subprocess.DEVNULL)
    stack.enter_context(process)
    stack.callback(process.kill)
    return process.pid


class AIStore(Store):
    """A proxy and a target. `programs` has aisnode, and the cluster configuration ais.json."""

    def __init__(self, programs: pathlib.Path, disks: list[pathlib.Path], home: pathlib.Path, stack: contextlib.ExitStack):
        super().__init__(free_port())
        config = json.loads((programs / "ais.json").read_text())
        config["proxy"] = dict.fromkeys(("primary_url", "original_url", "discovery_url"), f"http://127.0.0.1:{self.port}")
        self.pids: list[int] = []
        for disk in disks:
            disk.mkdir()
        for role, port in ("proxy", self.port), ("target", free_port()):
            (folder := home / role).mkdir()
            local = {"confdir": str(folder), "log_dir": str(folder / "log"), "fspaths": {str(disk): f"disk{i}" for i, disk in enumerate(disks)},
                     "host_net": {"hostname": "127.0.0.1", "port": str(port),
                                  "hostname_intra_control": "127.0.0.1", "port_intra_control": str(free_port())}}
            (folder / "ais.json").write_text(json.dumps(config))
            (folder / "local.json").write_text(json.dumps(local))
            self.pids.append(start(stack, home, programs / "aisnode", f"-config={folder}/ais.json", f"-local_config={folder}/local.json",
                                   f"-role={role}", "-ntargets=1"))

    def request(self, method: str, path: str, body: str | bytes | None = None, **headers: str) -> bytes:
        if method != "PUT":
            return super().request(method, path, body, **headers)
        with Wire(self.port) as w:  # the proxy closes the connection instead of reading a large body
            to = urllib.parse.urlsplit(w.expect(w.request(method, path, b""), 307)[1]["Location"])
        return Store(to.port or 0).request(method, f"{to.path}?{to.query}", body)

    def create_bucket(self) -> None:
        until("AIStore", lambda: self.request("GET", "/v1/health?prr=true") == b"", despite=AssertionError)
        super().create_bucket()

    def index_shards(self) -> None:
        job = self.request("POST", "/v1/buckets/data?provider=ais", json.dumps({"action": "index-shard", "value": {}}))
        query = json.dumps({"id": job.decode()})
        until("the index", lambda: json.loads(self.request("GET", "/v1/cluster?what=status", query))["end_time"])


class MinIO(Store):
    """`programs` has minio and mc. It stores no parity, so that each byte is written once."""

    objects, batches = "/data/", ""

    def __init__(self, programs: pathlib.Path, disks: list[pathlib.Path], home: pathlib.Path, stack: contextlib.ExitStack):
        super().__init__(free_port())
        self.mc = [str(programs / "mc"), "--config-dir", str(home / "mc")]
        self.pids = [start(stack, home, programs / "minio", "server", "--quiet", "--address", f"127.0.0.1:{self.port}", *disks,
                           MINIO_UPDATE="off", MINIO_BROWSER="off", MINIO_STORAGE_CLASS_STANDARD="EC:0")]

    def create_bucket(self) -> None:
        env = {**os.environ, "MC_HOST_m": f"http://minioadmin:minioadmin@127.0.0.1:{self.port}"}
        until("MinIO", lambda: subprocess.run([*self.mc, "mb", "-p", "m/data"], env=env, capture_output=True, check=False).returncode == 0)
        subprocess.run([*self.mc, "anonymous", "set", "public", "m/data"], env=env, capture_output=True, check=True)


def start_minio(c: Cluster, stack: contextlib.ExitStack) -> list[int]:
    """Uses the hosts of a cluster that has not started. A third of each erasure set is parity."""
    c.network = Network(c.base, c.net, c.mtu)
    drives = [f"http://{m.host}:{m.port}{folder}" for m in c.members for folder in m.dirs]
    set_size = max(n for n in range(2, 17) if len(drives) % n == 0)
    env = {"PATH": os.environ["PATH"], "HOME": str(c.root), "MINIO_ROOT_USER": KEY[0], "MINIO_ROOT_PASSWORD": KEY[1],
           "MINIO_BROWSER": "off", "MINIO_UPDATE": "off", "MINIO_CI_CD": "1",
           "MINIO_STORAGE_CLASS_STANDARD": f"EC:{set_size // 3}",
           "MC_HOST_m": f"http://{KEY[0]}:{KEY[1]}@{c.members[0].host}:{c.members[0].port}"}
    pids = []
    for m in c.members:
        c.network.add(m)
        server = subprocess.Popen(["ip", "netns", "exec", m.ns, isolate() / "minio", "server", "--address", f":{m.port}", *drives],
                                  env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        stack.enter_context(server)
        stack.callback(server.kill)
        pids.append(server.pid)
    publish = ["sh", "-c", '"$0" mb -p m/bench && "$0" anonymous set public m/bench', str(isolate() / "mc")]
    until("MinIO's bucket", lambda: subprocess.run(publish, env=env, capture_output=True, check=True), 180, every=1)
    time.sleep(5)  # its nodes write with fewer drives until all have connected
    return pids


def start_aistore(c: Cluster, programs: pathlib.Path, stack: contextlib.ExitStack) -> list[int]:
    """Runs a proxy and a target on each host of a cluster that has not started. `programs` is as for AIStore."""
    c.network = Network(c.base, c.net, c.mtu)
    first = c.members[0]
    config = json.loads((programs / "ais.json").read_text())
    config["proxy"] = dict.fromkeys(("primary_url", "original_url", "discovery_url"), f"http://{first.host}:{first.port}")
    pids = []
    for m in c.members:
        c.network.add(m)
        for role, port in ("proxy", m.port), ("target", m.port + 1):
            (folder := m.dir / role).mkdir(parents=True)
            local = {"confdir": str(folder), "log_dir": str(folder / "log"), "fspaths": {},
                     "test_fspaths": {"root": str(folder), "count": 1, "instance": m.number + 1},  # the targets share a disk
                     "host_net": {"hostname": m.host, "port": str(port), "hostname_intra_control": m.host, "port_intra_control": str(port + 1000)}}
            (folder / "ais.json").write_text(json.dumps(config))
            (folder / "local.json").write_text(json.dumps(local))
            pids.append(start(stack, folder, "ip", "netns", "exec", m.ns, programs / "aisnode", f"-config={folder}/ais.json",
                              f"-local_config={folder}/local.json", f"-role={role}", f"-ntargets={len(c.members)}"))

    def create_bucket() -> bool:
        with first.wire() as w:
            w.expect(w.request("GET", "/v1/health?prr=true"))
            return bool(w.expect(w.create_bucket("bench")))
    until("AIStore's bucket", create_bucket, 180, every=0.5, despite=AssertionError)
    return pids


def start_nginx(gateway: Member, stack: contextlib.ExitStack) -> int:
    """A stock proxy in a gateway's place. It knows no placement, so it sends everything to the first node.
    Its cache, if the gateway has one, neither asks a node about a hit nor verifies it."""
    node = gateway.cluster.members[0]
    caching = f"""proxy_cache_path {gateway.cache} keys_zone=objects:8m use_temp_path=off; proxy_cache objects; sendfile on;
        proxy_cache_key $request_method$request_uri$http_range; proxy_cache_convert_head off; proxy_cache_valid 200 206 1h;"""
    gateway.dir.mkdir()
    (gateway.dir / "nginx.conf").write_text(f"""user root; daemon off; master_process off; pid pid; events {{}}
        http {{
            access_log off; client_max_body_size 0; client_body_buffer_size 256k; client_body_temp_path body; proxy_temp_path temp;
            {caching if gateway.cache else "proxy_buffering off;"}
            upstream node {{ server {node.host}:{node.port}; keepalive 32; }}
            server {{ listen {gateway.host}:{gateway.port}; location / {{
                proxy_pass http://node; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $http_host;
                proxy_set_header Range $http_range; proxy_request_buffering off; proxy_buffer_size 256k; proxy_buffers 4 256k;
            }} }}
        }}""")
    pid = start(stack, gateway.dir, "ip", "netns", "exec", gateway.ns, "nginx", "-p", gateway.dir, "-c", "nginx.conf", "-e", "stderr")
    with gateway.wire() as w:
        until("nginx", lambda: w.request("GET", "/v1/health"))
    return pid

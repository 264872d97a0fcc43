"""One node of AIStore or MinIO for benchmarks, from programs that the user provides."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import subprocess
import urllib.parse

from lib.model_disk import Store
from lib.orlop import Wire, free_port, until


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

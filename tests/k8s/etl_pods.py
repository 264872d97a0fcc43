"""Transformers as pods, made by the chart's nodes through the real API server."""

from __future__ import annotations

import base64
import json
import pathlib
from typing import Any

from bed import Bed
from lib.node import WrongResult
from lib.orlop import Follower, until
from lib.wire import Access

IMAGE = "bed/upper:1"
THEIRS = "app.kubernetes.io/managed-by=orlop"
NAMES = [f"text-{i}" for i in range(30)]  # some for each target
POD = """apiVersion: v1
kind: Pod
metadata: {{name: upper}}
spec:
  containers:
  - name: server
    image: {image}
    imagePullPolicy: Never
    ports: [{{name: default, containerPort: {port}}}]
    readinessProbe: {{httpGet: {{path: /health, port: default}}, periodSeconds: 1}}
"""


class Store:
    """The native API of the chart's nodes."""

    def __init__(self, host: str, access: Access):
        self.host, self.access = host, access

    def request(self, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
        with Follower(8080, 200, self.host, self.access) as wire:
            status, _, data = wire.request(method, path, body)
        return status, data

    def ask(self, method: str, path: str, body: bytes | None = None) -> bytes:
        status, data = self.request(method, path, body)
        assert status < 300, (method, path, status, data)
        return data

    def init(self, image: str = IMAGE, port: int = 8000, timeout: str = "150s") -> tuple[int, str]:
        spec = base64.b64encode(POD.format(image=image, port=port).encode()).decode()
        message = {"name": "upper", "spec": spec, "init_timeout": timeout}
        status, data = self.request("PUT", "/v1/etl", json.dumps(message).encode())
        return status, data.decode()

    def stage(self) -> str:
        return str(json.loads(self.ask("GET", "/v1/etl"))[0]["stage"])

    def transforms(self) -> bool:
        for name in NAMES:
            got = self.ask("GET", f"/v1/objects/data/{name}?etl_name=upper")
            if got != name.upper().encode():
                raise WrongResult(name, got)
        return True


def theirs(bed: Bed) -> list[dict[str, Any]]:
    """The pods that nodes have made."""
    return list(bed.get(f"/api/v1/namespaces/default/pods?labelSelector={THEIRS}")["items"])


def owners(bed: Bed) -> dict[str, str]:
    """The nodes' pods that own a transformer: the uid of each name."""
    references = [o["metadata"]["ownerReferences"][0] for o in theirs(bed)]
    return {r["name"]: r["uid"] for r in references}


def remove(bed: Bed, store: Store) -> None:
    store.ask("DELETE", "/v1/etl/upper")
    until("the end of its pods", lambda: not theirs(bed), despite=AssertionError)


def try_them(bed: Bed, store: Store, nodes: list[str]) -> None:
    bed.load(bed.image_of(IMAGE, pathlib.Path(__file__).with_name("upper.c")))
    for name in [*NAMES, "fatal"]:
        store.ask("PUT", f"/v1/objects/data/{name}", name.encode())
    status, said = store.init()
    assert status == 200, said
    store.transforms()
    before = owners(bed)
    assert sorted(before) == nodes, before
    told = json.loads(store.ask("GET", "/v1/etl/upper/logs"))
    logs = [base64.b64decode(one["logs"]).decode() for one in told]
    assert len(logs) == len(nodes) and all("PUT /data/text-" in log for log in logs), logs

    bed.kubectl("delete", "pod", nodes[1], "--force", "--grace-period=0")
    until("a new node's transformer", lambda: owners(bed)[nodes[1]] != before[nodes[1]], despite=AssertionError)
    until("its work", store.transforms, despite=AssertionError)

    def uids() -> set[str]:
        return {p["metadata"]["uid"] for p in theirs(bed)}
    drained = uids()
    bed.kubectl("drain", "bed", f"--pod-selector={THEIRS}")
    bed.kubectl("uncordon", "bed")
    until("others", lambda: len(uids() - drained) == len(nodes), despite=AssertionError)
    until("their work", store.transforms, despite=AssertionError)

    assert store.request("GET", "/v1/objects/data/fatal?etl_name=upper")[0] == 400
    until("a pod in its place", store.transforms, despite=AssertionError)
    errors = store.ask("GET", "/v1/etl/upper").decode()
    assert "exit code 3" in errors and "PUT /data/fatal" in errors, errors
    remove(bed, store)

    status, said = store.init(port=70000)
    assert status == 400 and "must be between 1 and 65535" in said, said
    remove(bed, store)
    status, said = store.init("bed/none:1", timeout="20s")
    assert status == 400 and "ErrImageNeverPull" in said, said
    remove(bed, store)

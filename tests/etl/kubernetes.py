"""The part of Kubernetes' API that a node asks for pods, with a service account to come with. What is not as the API's reference
describes it is refused. A pod's container is played by a web server on loopback, whatever image it names."""

from __future__ import annotations

import contextlib
import http.server
import json
import pathlib
import re
import ssl
import threading
import time
import urllib.parse
import urllib.request
from typing import Any

from lib.node import make_cert

SPACE, TOKEN = "storage", "of-the-account"
GONE_S = 0.5  # a deleted pod is still there for so long
LABEL = re.compile(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")
VALUE = re.compile(r"([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?")
NODE = {"metadata": {"name": "node-0", "uid": "5f0e"}, "spec": {"nodeName": "machine-7"}, "status": {"phase": "Running"}}


def need(right: bool, what: str) -> None:
    if not right:
        raise ValueError(what)


def is_port(value: object) -> bool:
    return type(value) is int and 0 < value < 65536


def check_metadata(o: dict[str, Any], kind: str) -> None:
    meta = o["metadata"]
    need(o["apiVersion"] == "v1" and o["kind"] == kind, "apiVersion, kind")
    need(bool(LABEL.fullmatch(meta["name"])), "metadata.name")
    need(meta.get("namespace", SPACE) == SPACE, "metadata.namespace")
    need(all(VALUE.fullmatch(v) for v in meta["labels"].values()), "metadata.labels")
    need(all({"apiVersion", "kind", "name", "uid"} <= set(r) for r in meta.get("ownerReferences", [])), "metadata.ownerReferences")


def check_pod(o: dict[str, Any]) -> None:
    check_metadata(o, "Pod")
    need(o["spec"].get("restartPolicy", "Always") in ("Always", "OnFailure", "Never"), "spec.restartPolicy")
    need(len(o["spec"]["containers"]) > 0, "spec.containers")
    for c in o["spec"]["containers"]:
        need(bool(LABEL.fullmatch(c["name"])) and isinstance(c["image"], str), "containers: name, image")
        need(all(isinstance(word, str) for word in c.get("command", []) + c.get("args", [])), "containers.command, args")
        need(all(isinstance(e["name"], str) and isinstance(e.get("value", ""), str) for e in c.get("env", [])), "containers.env")
        need(all(is_port(p["containerPort"]) for p in c.get("ports", [])), "containers.ports.containerPort")


class Kubernetes:
    """server: what plays a container. An image "none" can not be fetched; one "forbidden" is refused."""

    def __init__(self, folder: pathlib.Path, server: type[http.server.BaseHTTPRequestHandler]):
        self.folder = folder
        self.server = type("Container", (server,), {"log_message": lambda *_: None})
        self.pods: dict[str, Any] = {"node-0": NODE}
        self.containers: dict[str, http.server.HTTPServer] = {}
        self.lock = threading.RLock()
        cert, key = make_cert(folder)
        (folder / "ca.crt").write_bytes(cert.read_bytes())
        (folder / "token").write_text(TOKEN)
        (folder / "namespace").write_text(SPACE)
        kubernetes = self

        class Handler(Api):
            k = kubernetes

        self.web = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(cert, key)
        self.web.socket = tls.wrap_socket(self.web.socket, server_side=True)
        threading.Thread(target=self.web.serve_forever, daemon=True).start()
        self.env = {"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(self.web.server_port), "HOSTNAME": "node-0"}

    def names(self) -> list[str]:
        """Of pods that are not about to go, but for the node's own."""
        with self.lock:
            return [name for name, o in self.pods.items()
                    if o is not NODE and "deletionTimestamp" not in o["metadata"]]

    def pod(self) -> dict[str, Any]:
        with self.lock:
            return next(o for o in self.pods.values() if o is not NODE)

    def run(self, pod: dict[str, Any]) -> None:
        c = pod["spec"]["containers"][0]
        pod["status"] = {"phase": "Pending", "containerStatuses": [{"state": {"waiting": {"reason": "ContainerCreating"}}}]}
        if c["image"] == "none":
            pod["status"]["containerStatuses"] = [{"state": {"waiting": {"reason": "ErrImagePull", "message": "there is none"}}}]
            return
        server = http.server.ThreadingHTTPServer(("127.0.0.1", c["ports"][0]["containerPort"]), self.server)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.containers[pod["metadata"]["name"]] = server

    def look(self, pod: dict[str, Any]) -> None:
        """The kubelet's part: whether it is ready."""
        server, c = self.containers.get(pod["metadata"]["name"]), pod["spec"].get("containers", [{}])[0]
        if server is None or pod["status"]["phase"] == "Failed":
            return
        with contextlib.suppress(OSError):
            path = c["readinessProbe"]["httpGet"]["path"]
            with urllib.request.urlopen(f"http://127.0.0.1:{server.server_port}{path}", timeout=10):
                pod["status"] = {"phase": "Running", "podIP": "127.0.0.1",
                                 "conditions": [{"type": "Ready", "status": "True"}]}

    def end(self, name: str) -> None:
        server = self.containers.pop(name, None)
        if server:
            server.shutdown()
            server.server_close()

    def fail(self) -> None:
        """The program of the one pod ends."""
        with self.lock:
            pod = self.pod()
            self.end(pod["metadata"]["name"])
            state = {"terminated": {"reason": "OOMKilled", "exitCode": 137}}
            pod["status"] = {"phase": "Failed", "containerStatuses": [{"state": state}]}

    def delete(self, name: str) -> None:
        with self.lock:
            self.end(name)
            self.pods[name]["metadata"].setdefault("deletionTimestamp", time.monotonic())

    def close(self) -> None:
        for name in list(self.containers):
            self.end(name)
        self.web.shutdown()
        self.web.server_close()


class Api(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    k: Kubernetes

    def answer(self, status: int, what: Any) -> None:
        data = what.encode() if isinstance(what, str) else json.dumps(what).encode()
        self.send_response(status)
        self.send_header("Content-Type", "text/plain" if isinstance(what, str) else "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def refuse(self, status: int, reason: str, message: str) -> None:
        self.answer(status, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "message": message, "code": status})

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = urllib.parse.urlsplit(self.path).path
        m = re.fullmatch(rf"/api/v1/namespaces/{SPACE}/pods(?:/([^/]+))?(/log)?", path)
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            return self.refuse(401, "Unauthorized", "Unauthorized")
        if not m or (body and self.headers["Content-Type"] != "application/json"):
            return self.refuse(404, "NotFound", f"{path}: the server could not find the requested resource")
        name, log = m.groups()
        with self.k.lock:
            objects = self.k.pods
            for old in [n for n, o in objects.items() if o["metadata"].get("deletionTimestamp", time.monotonic()) < time.monotonic() - GONE_S]:
                del objects[old]
            if self.command == "POST" and not name:
                return self.create(json.loads(body))
            if name not in objects:
                return self.refuse(404, "NotFound", f'pods "{name}" not found')
            if self.command == "DELETE":
                self.delete(name, json.loads(body))
            elif self.command == "GET":
                if not log:
                    self.k.look(objects[name])
                self.answer(200, "all is well\n" if log else objects[name])
            else:
                self.refuse(405, "MethodNotAllowed", "the server does not allow this method on the requested resource")

    do_GET = do_POST = do_DELETE = do_PUT = serve

    def create(self, o: dict[str, Any]) -> None:
        try:
            check_pod(o)
        except (ValueError, KeyError, TypeError, AttributeError) as e:
            return self.refuse(422, "Invalid", f"Pod is invalid: {e!r}")
        name = o["metadata"]["name"]
        if name in self.k.pods:
            return self.refuse(409, "AlreadyExists", f'pods "{name}" already exists')
        if o["spec"]["containers"][0]["image"] == "forbidden":
            return self.refuse(403, "Forbidden", "pods is forbidden: violates PodSecurity")
        self.k.run(o)
        self.k.pods[name] = o
        self.answer(201, o)

    def delete(self, name: str, options: dict[str, Any]) -> None:
        need(options["kind"] == "DeleteOptions" and type(options.get("gracePeriodSeconds", 0)) is int, "DeleteOptions")
        self.k.delete(name)
        self.answer(200, self.k.pods[name])

    def log_message(self, *_: object) -> None:
        pass

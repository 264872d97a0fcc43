"""A Kubernetes of one machine: control plane, kubelet, kube-proxy, containerd and runc in namespaces of their own, which take all of it
along when they end. Pods have addresses and names; volumes are folders. Nothing leaves the machine, nor is anything installed.

    with Bed(folder, programs) as bed:      # as root, in the namespaces that enter() makes
        bed.load(image)
        bed.kubectl("get", "pods")"""

from __future__ import annotations

import contextlib
import hashlib
import http.client
import io
import json
import os
import pathlib
import re
import socketserver
import ssl
import subprocess
import sys
import tarfile
import threading
import time
import urllib.request
from collections.abc import Mapping
from typing import Any, ClassVar

from lib.orlop import until

NODE = "10.88.0.1"  # of the machine, on the bridge of the pods
SERVICES = "10.0.0.0/24"
DOMAIN = "cluster.local"
TOKEN = "of-the-bed"
PAUSE = "bed/pause:1"
CACHE_S, MISS_CACHE_S = 25, 5  # for which DNS repeats the address of a pod, and that it has none
# What kubelet writes where a container may not.
SYSCTLS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1}


def enter() -> None:
    """Starts this script again in namespaces of its own."""
    if os.environ.get("IN_BED"):
        return
    command = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, *sys.argv]
    sys.exit(subprocess.run(command, env={**os.environ, "IN_BED": "1"}).returncode)


def run(*command: object, **more: Any) -> str:
    done = subprocess.run([str(c) for c in command], text=True, capture_output=True, **more)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))[:200]}: {done.stderr.strip()[-2000:]}")
    return done.stdout


def is_ready(pod: dict[str, Any]) -> bool:
    conditions = {c["type"]: c["status"] for c in pod["status"].get("conditions", [])}
    return "deletionTimestamp" not in pod["metadata"] and conditions.get("Ready") == "True"


class Names(socketserver.BaseRequestHandler):
    """Answers who asks for the address of a pod or a service: the little of DNS that this takes."""

    table: Mapping[str, list[str]] = {}
    cache: ClassVar[dict[str, tuple[float, list[str] | None]]] = {}

    def look_up(self, name: str) -> list[str] | None:
        """The names of services are not cached, because a new installation gives them other addresses."""
        expires, found = self.cache.get(name, (0.0, None))
        if time.monotonic() >= expires or "-nodes." not in name:
            found = self.table.get(name)
            self.cache[name] = time.monotonic() + (CACHE_S if found else MISS_CACHE_S), found
        return found

    def handle(self) -> None:
        data, sock = self.request
        labels, at = [], 12
        while data[at]:
            labels.append(data[at + 1:at + 1 + data[at]].decode(errors="replace").lower())
            at += 1 + data[at]
        question, kind = data[12:at + 5], int.from_bytes(data[at + 1:at + 3], "big")
        found = self.look_up(".".join(labels))
        answers = [bytes(map(int, a.split("."))) for a in found or []] if kind == 1 else []
        flags = b"\x84\x00" if found is not None else b"\x84\x03"
        head = data[:2] + flags + b"\0\1" + len(answers).to_bytes(2, "big") + b"\0\0\0\0"
        body = b"".join(b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + a for a in answers)
        sock.sendto(head + question + body, self.client_address)


def add_file(tar: tarfile.TarFile, name: str, content: bytes, mode: int = 0o644) -> None:
    info = tarfile.TarInfo(name)
    info.size, info.mode = len(content), mode
    tar.addfile(info, io.BytesIO(content))


def write_image(path: pathlib.Path, name: str, layer: bytes, config: dict[str, Any]) -> None:
    """An image of one layer, as `docker save` writes it."""
    digest = hashlib.sha256(layer).hexdigest()
    doc = {"architecture": "amd64", "os": "linux", "config": config, "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]}}
    with tarfile.open(path, "w") as tar:
        add_file(tar, "layer.tar", layer)
        add_file(tar, "config.json", json.dumps(doc).encode())
        manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
        add_file(tar, "manifest.json", json.dumps(manifest).encode())


def extend_image(base: pathlib.Path, path: pathlib.Path, name: str, programs: Mapping[str, pathlib.Path]) -> None:
    """The image `base` under another name, with one more layer."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for where, program in programs.items():
            add_file(tar, where, program.read_bytes(), 0o755)
    with tarfile.open(base) as old, tarfile.open(path, "w") as new:
        def content(member: str) -> bytes:
            file = old.extractfile(member)
            assert file, member
            return file.read()
        (manifest,) = json.loads(content("manifest.json"))
        config = json.loads(content(manifest["Config"]))
        config["rootfs"]["diff_ids"].append(f"sha256:{hashlib.sha256(layer.getvalue()).hexdigest()}")
        config.pop("history", None)
        layers = {f"{i}.tar": data for i, data in enumerate([*map(content, manifest["Layers"]), layer.getvalue()])}
        for member, data in layers.items():
            add_file(new, member, data)
        add_file(new, "config.json", json.dumps(config).encode())
        add_file(new, "manifest.json", json.dumps([{"Config": "config.json", "RepoTags": [name], "Layers": list(layers)}]).encode())


class Bed:
    """folder: for all that it writes; programs: where kubelet, containerd and the others are."""

    def __init__(self, folder: pathlib.Path, programs: list[pathlib.Path], cni: pathlib.Path):
        self.dir, self.cni = folder, cni
        self.env = {**os.environ, "PATH": ":".join([*map(str, programs), os.environ["PATH"]]), "HOME": str(folder),
                    "KUBECONFIG": str(folder / "kubeconfig"), "TMPDIR": str(folder / "tmp")}
        self.processes: list[subprocess.Popen[bytes]] = []
        self.volumes = 0
        self.disk = folder / "disk"  # of the kubelet and the images
        self.ca = folder / "ca.crt"

    def file(self, name: str, content: object, mode: int = 0o600) -> pathlib.Path:
        path = self.dir / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        path.chmod(mode)
        return path

    def start(self, *command: object) -> None:
        name = pathlib.Path(str(command[0])).name
        with open(self.dir / f"{name}.log", "wb") as log:
            self.processes.append(subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                   env=self.env, cwd=self.dir))

    def run(self, *command: object, stdin: str | None = None) -> str:
        return run(*command, env=self.env, input=stdin)

    def kubectl(self, *args: object, stdin: str | None = None) -> str:
        return self.run("kubectl", *args, stdin=stdin)

    def get(self, path: str) -> Any:
        """The JSON of one object or list of the API."""
        rq = urllib.request.Request(f"https://{NODE}{path}", headers={"Authorization": f"Bearer {TOKEN}"})
        with urllib.request.urlopen(rq, timeout=10, context=ssl._create_unverified_context()) as answer:
            return json.load(answer)

    def post(self, path: str, body: str) -> int:
        """The status of the response."""
        headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
        with contextlib.closing(http.client.HTTPSConnection(NODE, timeout=30, context=ssl._create_unverified_context())) as c:
            c.request("POST", path, body, headers)
            return c.getresponse().status

    def issue_certificate(self, secret: str, names: list[str]) -> None:
        """Creates a private CA, and a Secret with its certificate for these names."""
        new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"]
        ca_key, cert, key = (self.dir / name for name in ("ca.key", "tls.crt", "tls.key"))
        run(*new, "-subj", "/CN=bed", "-addext", "keyUsage=keyCertSign", "-keyout", ca_key, "-out", self.ca)
        run(*new, "-subj", f"/CN={secret}", "-CA", self.ca, "-CAkey", ca_key, "-addext", "basicConstraints=CA:FALSE",
            "-addext", f"subjectAltName=DNS:{',DNS:'.join(names)}", "-keyout", key, "-out", cert)
        self.kubectl("create", "secret", "tls", secret, "--cert", cert, "--key", key)

    def tls(self) -> ssl.SSLContext:
        """For clients that trust that CA."""
        return ssl.create_default_context(cafile=self.ca)

    # -- life

    def __enter__(self) -> Bed:
        (self.dir / "tmp").mkdir(parents=True, exist_ok=True)
        # A CSI driver has its state in /run, and its mounts must propagate to the kubelet.
        run("mount", "-t", "tmpfs", "none", "/run")
        # The kubelet's default thresholds are percentages, so it gets a small disk that does not depend on the machine's.
        self.disk.mkdir()
        run("mkfs.ext4", "-q", "-m0", "-O", "^has_journal", self.dir / "disk.img", "4G")
        run("mount", "-o", "loop", self.dir / "disk.img", self.disk)
        run("mount", "--make-rshared", "/")
        self.network()
        self.control_plane()
        self.node()
        self.storage()
        return self

    def __exit__(self, *_: object) -> None:
        for p in reversed(self.processes):
            p.terminate()
        for p in self.processes:
            with contextlib.suppress(subprocess.TimeoutExpired):
                p.wait(10)
        run("umount", "--lazy", self.disk)

    def network(self) -> None:
        for c in ("link set lo up", "link add cni0 type bridge", f"addr add {NODE}/16 dev cni0", "link set cni0 up"):
            run("ip", *c.split())
        # Else the bridge takes that of a pod, and is not reached for seconds when that one goes.
        run("ip", "link", "set", "cni0", "address", "02:00:0a:58:00:01")
        run("ip", "route", "add", SERVICES, "dev", "cni0")
        search = " ".join(f"{s}{DOMAIN}" for s in ("default.svc.", "svc.", ""))
        resolv = self.file("resolv.conf", f"nameserver {NODE}\nsearch {search}\noptions ndots:5 timeout:2\n", 0o644)
        run("mount", "--bind", resolv, "/etc/resolv.conf")
        bridge = {"type": "bridge", "bridge": "cni0", "isGateway": True, "hairpinMode": True,
                  "ipam": {"type": "host-local", "dataDir": str(self.dir / "addresses"), "routes": [{"dst": "0.0.0.0/0"}],
                           "ranges": [[{"subnet": "10.88.0.0/16"}]]}}
        self.file("cni/pods.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [bridge]})

    def control_plane(self) -> None:
        key = self.dir / "accounts.key"
        run("openssl", "genrsa", "-out", key, "2048")
        self.file("tokens.csv", f'{TOKEN},admin,admin,"system:masters"\n')
        self.file("kubeconfig", {
            "apiVersion": "v1", "kind": "Config", "current-context": "bed",
            "clusters": [{"name": "bed", "cluster": {"server": f"https://{NODE}", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "bed", "user": {"token": TOKEN}}],
            "contexts": [{"name": "bed", "context": {"cluster": "bed", "user": "bed"}}]})
        self.start("etcd", "--data-dir", self.dir / "etcd", "--unsafe-no-fsync", "--log-level=warn")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=0.0.0.0", f"--advertise-address={NODE}",
                   "--secure-port=443", f"--cert-dir={self.dir}/certs", f"--service-cluster-ip-range={SERVICES}",
                   "--authorization-mode=RBAC", f"--token-auth-file={self.dir}/tokens.csv",
                   "--service-account-issuer=https://kubernetes.default.svc", f"--service-account-key-file={key}",
                   f"--service-account-signing-key-file={key}", "--kubelet-preferred-address-types=InternalIP", "--allow-privileged")
        until("the API server", lambda: self.kubectl("get", "--raw", "/readyz") == "ok", 180, despite=AssertionError)
        own = [f"--{x}kubeconfig={self.dir}/kubeconfig" for x in ("", "authentication-", "authorization-")]
        self.start("kube-controller-manager", *own, f"--service-account-private-key-file={key}", "--leader-elect=false",
                   f"--root-ca-file={self.dir}/certs/apiserver.crt")
        self.start("kube-scheduler", *own, "--leader-elect=false")
        server = socketserver.ThreadingUDPServer((NODE, 53), Names)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        threading.Thread(target=self.follow_names, daemon=True).start()

    def follow_names(self) -> None:
        """What a cluster's DNS tells: pods with a subdomain by name, headless services by their ready pods, and other services by their own address."""
        pause = threading.Event()
        while not pause.wait(0.5):
            table: dict[str, list[str]] = {}
            with contextlib.suppress(OSError, ValueError):
                pods = [p for p in self.get("/api/v1/pods")["items"] if p["status"]["phase"] not in ("Succeeded", "Failed")]
                for s in self.get("/api/v1/services")["items"]:
                    spec, where = s["spec"], s["metadata"]["namespace"]
                    name = f"{s['metadata']['name']}.{where}.svc.{DOMAIN}"
                    if spec["clusterIP"] != "None":
                        table[name] = [spec["clusterIP"]]
                        continue
                    for p in pods:
                        ip, labels = p["status"].get("podIP"), p["metadata"].get("labels", {})
                        mine = spec.get("selector") and spec["selector"].items() <= labels.items() and p["metadata"]["namespace"] == where
                        if not (mine and ip and (is_ready(p) or spec.get("publishNotReadyAddresses"))):
                            continue
                        table.setdefault(name, []).append(ip)
                        if p["spec"].get("subdomain") == s["metadata"]["name"]:
                            table[f"{p['spec']['hostname']}.{name}"] = [ip]
                Names.table = table

    def node(self) -> None:
        for c in [*pathlib.Path("/sys/fs/cgroup").glob("*/"), "/sys/fs/cgroup"]:
            subprocess.run(["mount", "-o", "bind,remount,ro", str(c)], capture_output=True)
        for name, value in SYSCTLS.items():
            run("mount", "--bind", self.file(f"sysctl/{name}", f"{value}\n"), f"/proc/sys/{name}")
        runc = self.file("runc", '#!/bin/sh\nexec runc --rootless=true "$@"\n', 0o755)
        cri = 'plugins."io.containerd.grpc.v1.cri"'
        off = ",".join(f'"io.containerd.snapshotter.v1.{s}"' for s in ("devmapper", "btrfs", "zfs", "aufs"))
        self.file("containerd.toml", f"""version = 2
root = "{self.disk}/containerd"
state = "{self.dir}/containerd.state"
disabled_plugins = [{off}]
[grpc]
  address = "{self.dir}/containerd.sock"
[{cri}]
  sandbox_image = "docker.io/{PAUSE}"
  disable_cgroup = true
  disable_apparmor = true
  restrict_oom_score_adj = true
  disable_hugetlb_controller = true
  [{cri}.cni]
    bin_dir = "{self.cni}"
    conf_dir = "{self.dir}/cni"
  [{cri}.containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [{cri}.containerd.runtimes.runc.options]
      BinaryName = "{runc}"
""")
        self.file("kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "address": NODE,
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"}, "cgroupDriver": "cgroupfs", "cgroupsPerQOS": False,
            "enforceNodeAllocatable": [], "failSwapOn": False, "makeIPTablesUtilChains": False, "oomScoreAdj": 0,
            "clusterDNS": [NODE], "clusterDomain": DOMAIN, "resolvConf": "", "podLogsDir": f"{self.dir}/logs",
            "containerRuntimeEndpoint": f"unix://{self.dir}/containerd.sock", "volumePluginDir": f"{self.dir}/plugins",
            # Without cgroups kubelet crashes when it thinks that a pod is to be resized.
            "featureGates": {"InPlacePodVerticalScaling": False}})
        self.start("containerd", "-c", self.dir / "containerd.toml")
        until("containerd", lambda: self.ctr("version"), despite=AssertionError)
        self.load(self.pause_image())
        self.start("kubelet", "--config", self.dir / "kubelet.json", "--kubeconfig", self.dir / "kubeconfig", "--root-dir",
                   self.disk / "kubelet", "--cert-dir", self.dir / "kubelet-certs", "--hostname-override", "bed", "--node-ip", NODE)
        until("the node", lambda: " Ready " in self.kubectl("get", "nodes"), 180, despite=AssertionError)
        # The size of the connection table is a setting of the whole machine: 0 leaves it alone.
        self.start("kube-proxy", "--kubeconfig", self.dir / "kubeconfig", "--hostname-override=bed", "--proxy-mode=iptables",
                   "--conntrack-max-per-core=0", "--oom-score-adj=0")
        until("kube-proxy", lambda: self.routes("kubernetes"), 180)

    def routes(self, service: str) -> set[str]:
        """The addresses to which kube-proxy sends the connections of a Service in the default namespace."""
        return set(re.findall(rf'"default/{service}:\w+ -> ([\d.]+):', self.run("iptables-save", "-t", "nat")))

    def ctr(self, *args: object) -> str:
        return self.run("ctr", "-a", self.dir / "containerd.sock", "-n", "k8s.io", *args)

    def load(self, image: pathlib.Path) -> None:
        """Takes an image out of a file, as `docker load` does."""
        self.ctr("images", "import", image)

    def pause_image(self) -> pathlib.Path:
        """What holds the namespaces of a pod."""
        source = self.file("pause.c", "#include <signal.h>\n#include <unistd.h>\nstatic void end(int s) { (void)s; _exit(0); }\n"
                           "int main(void) { signal(SIGINT, end); signal(SIGTERM, end); for (;;) pause(); }\n")
        return self.image_of(PAUSE, source)

    def image_of(self, name: str, source: pathlib.Path) -> pathlib.Path:
        """An image that has one program, of this C file."""
        program, image = self.dir / source.stem, self.dir / f"{source.stem}.tar"
        run("cc", "-static", "-o", program, source)
        layer = io.BytesIO()
        with tarfile.open(fileobj=layer, mode="w") as tar:
            add_file(tar, "program", program.read_bytes(), 0o755)
        write_image(image, f"docker.io/{name}", layer.getvalue(), {"Entrypoint": ["/program"]})
        return image

    def storage(self) -> None:
        self.apply({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
                    "metadata": {"name": "folders", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}})

    def apply(self, *documents: dict[str, Any]) -> None:
        self.kubectl("apply", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": documents}))

    def add_volumes(self, n: int) -> None:
        """Folders that any user can write, because kubelet does not apply fsGroup to them."""
        first, self.volumes = self.volumes, self.volumes + n
        folders = [self.dir / "volumes" / str(i) for i in range(first, self.volumes)]
        for f in folders:
            f.mkdir(parents=True)
            f.chmod(0o777)
        self.apply(*({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"folder-{f.name}"},
                      "spec": {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "folders",
                               "persistentVolumeReclaimPolicy": "Retain", "hostPath": {"path": str(f)}}} for f in folders))

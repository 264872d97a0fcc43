"""The Job of examples/training/on_kubernetes.yaml, with the CSI driver's chart and a gateway. Under the Job, the driver is
upgraded, and the gateway is restarted while another pod writes a large file. Then one of the Job's pods is evicted.
The pods get PyTorch from this machine, through a host path."""

from __future__ import annotations

import json
import os
import pathlib
import re
import shutil
import sys
import urllib.request
from typing import Any

import shared_host
from bed import Bed, extend_image, is_ready, run
from lib.orlop import ROOT, until

EXAMPLES = ROOT / "examples/training"
TORCH = (ROOT / "build/conda-torch").resolve()
GATEWAY = "http://store-orlop-gateway.default.svc:8080"
NODES = "https://store-orlop.default.svc:8080"
STEPS_PER_EPOCH = 7  # 200 pictures, 16 for each of two ranks
PATIENCE = 300


def prepare() -> None:
    """Builds the driver and the Python package. This requires the network, so it precedes the bed."""
    if not shutil.which("go"):
        sys.exit("k8s: the step train requires Go 1.24 or later: install it, or name the other steps")
    run(ROOT / "csi/make")
    # The pods mount this Python, so it must have its own libraries.
    python = run(ROOT / "tests/lib/conda", "torch", f"python={(ROOT / '.python-version').read_text().strip()}", "pip").strip() + "/python"
    run(python, "-m", "pip", "install", "-r", ROOT / "python/tests/requirements.txt")
    run(python, "-m", "pip", "install", "--no-build-isolation", "--no-deps", "--force-reinstall", ROOT, env={"CC": "cc", **os.environ})


def pods(bed: Bed, namespace: str, selector: str) -> list[Any]:
    return list(bed.get(f"/api/v1/namespaces/{namespace}/pods?labelSelector={selector}")["items"])


def restart(bed: Bed, namespace: str, selector: str) -> None:
    (old,) = pods(bed, namespace, selector)
    bed.kubectl("delete", "pod", "-n", namespace, old["metadata"]["name"])
    until(f"another pod with {selector}", lambda: any(map(is_ready, pods(bed, namespace, selector))), PATIENCE, 1)


def helm_driver(bed: Bed, tag: str) -> None:
    values = {"endpoint": f"{GATEWAY},{NODES}", "caSecret": "ca", "kubeletDir": f"{bed.disk}/kubelet",
              "image": {"tag": tag, "pullPolicy": "Never"}, "scratchLimit": f"{shared_host.LIMIT_MIB}Mi"}
    bed.run("helm", "upgrade", "--install", "orlop-csi", ROOT / "csi/chart", "--namespace=kube-system", "--wait", "--values=-", stdin=json.dumps(values))


def install_driver(bed: Bed, image: pathlib.Path) -> None:
    extended = bed.dir / "csi.tar"
    extend_image(image, extended, "localhost/orlop-csi:latest", {"usr/bin/orlop-csi": ROOT / "build/csi/orlop-csi"})
    bed.load(extended)
    bed.kubectl("create", "secret", "generic", "ca", "-n", "kube-system", f"--from-file={bed.ca}")
    helm_driver(bed, "latest")


def upgrade_driver(bed: Bed) -> None:
    """`helm upgrade --wait` to a new image succeeds, and replaces only the driver."""
    bed.ctr("images", "tag", "localhost/orlop-csi:latest", "localhost/orlop-csi:next")
    helm_driver(bed, "next")
    containers = [p["spec"]["containers"][0] for p in pods(bed, "kube-system", "app.kubernetes.io/name=orlop-csi")]
    assert sorted((c["name"], c["image"].split(":")[1]) for c in containers) == [("driver", "next"), ("mounter", "latest")], containers


def fill_cluster(bed: Bed, node: str, token: str) -> None:
    def orlop(*words: str, stdin: str | None = None) -> None:
        bed.kubectl("exec", "-i", node, "--", "env", f"ORLOP_TOKEN={token}", "orlop", f"--endpoint={NODES}", "--insecure", *words, stdin=stdin or "")
    run(TORCH / "bin/python", "-B", EXAMPLES / "pictures.py",
        env={"ORLOP_ENDPOINT": NODES, "ORLOP_CA_FILE": str(bed.ca), "ORLOP_TOKEN": token, "HOME": str(bed.dir)})
    orlop("bucket", "create", "ais://runs")
    orlop("issuer", "add", "prod", "https://kubernetes.default.svc", "--audience=orlop", "--client", "", "--keys-file=/dev/stdin",
          stdin=bed.kubectl("get", "--raw", "/openid/v1/jwks"))
    orlop("role", "add", "trainer", "--bucket=pictures=ro", "--bucket=runs=rw", "--group=prod:system:serviceaccount:ml:trainer")


def start_job(bed: Bed) -> None:
    bed.kubectl("create", "namespace", "ml")
    bed.kubectl("create", "configmap", "train", "-n", "ml", "--from-literal=epochs=1000000", f"--from-file={bed.ca}",
                *(f"--from-file={EXAMPLES}/{name}.py" for name in ("pictures", "on_kubernetes")))
    listed = bed.kubectl("create", "--dry-run=client", "--output=jsonpath={@}{'\\n'}", "-f", EXAMPLES / "on_kubernetes.yaml")
    *others, job = map(json.loads, listed.replace(NODES.replace("https", "http"), NODES).splitlines())
    pod = job["spec"]["template"]["spec"]
    (container,) = pod["containers"]
    container |= {"image": "localhost/orlop:latest", "imagePullPolicy": "Never"}
    container["env"] += [{"name": "PATH", "value": f"{TORCH}/bin:/usr/bin"}, {"name": "OMP_NUM_THREADS", "value": "1"},
                         {"name": "ORLOP_CA_FILE", "value": "/code/ca.crt"}]
    container["volumeMounts"].append({"name": "torch", "mountPath": str(TORCH), "readOnly": True})
    pod["volumes"].append({"name": "torch", "hostPath": {"path": str(TORCH)}})
    bed.apply(*others, job)


def rank(bed: Bed, index: int, phase: str) -> str:
    """Waits for the pod of this rank to be in this phase, and returns its name."""
    def names() -> list[str]:
        return [p["metadata"]["name"] for p in pods(bed, "ml", f"batch.kubernetes.io/job-completion-index={index}") if p["status"]["phase"] == phase]
    until(f"rank {index} to be {phase}", names, PATIENCE, 1)
    return names()[0]


def saved_step(bed: Bed, pod: str) -> int:
    return max(map(int, re.findall(r"saved step (\d+)", bed.kubectl("logs", "-n", "ml", pod))), default=0)


def await_checkpoints(bed: Bed, pod: str, when: str) -> None:
    """The second of two further checkpoints was begun after this call."""
    before = saved_step(bed, pod)

    def advanced() -> bool:
        assert bed.get(f"/api/v1/namespaces/ml/pods/{pod}")["status"]["phase"] == "Running", f"{when}: {bed.kubectl('logs', '-n', 'ml', pod)[-3000:]}"
        return saved_step(bed, pod) >= before + 20
    until(f"checkpoints {when}", advanced, PATIENCE, 2)
    print(f"k8s: train: checkpoints {when}", flush=True)


def evict_and_resume(bed: Bed, first: str) -> None:
    """The node takes no new pods until the Job has been given an end."""
    victim = rank(bed, 1, "Running")
    bed.kubectl("cordon", "bed")
    eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": victim}})
    assert bed.post(f"/api/v1/namespaces/ml/pods/{victim}/eviction", eviction) == 201
    assert rank(bed, 0, "Failed") == first
    step = saved_step(bed, first)
    epochs = step // STEPS_PER_EPOCH + 3
    bed.kubectl("patch", "configmap", "train", "-n", "ml", "--patch", json.dumps({"data": {"epochs": str(epochs)}}))
    bed.kubectl("uncordon", "bed")
    logs = [bed.kubectl("logs", "-n", "ml", rank(bed, index, "Succeeded")) for index in (0, 1)]
    assert all(f"resumed at step {step}\n" in log for log in logs), (step, logs)
    assert f"finished at step {epochs * STEPS_PER_EPOCH}\n" in logs[0] and "evaluated 200 files" in logs[0], (epochs, logs[0])
    print(f"k8s: train: resumed at step {step}, and finished at step {epochs * STEPS_PER_EPOCH}", flush=True)


def request(bed: Bed, url: str, token: str, body: bytes | None = None) -> bytes:
    message = urllib.request.Request(url, body, {"Authorization": f"Bearer {token}"}, method="PUT" if body else "GET")
    with urllib.request.urlopen(message, timeout=30, context=bed.tls()) as response:
        return bytes(response.read())


def served(bed: Bed, token: str) -> float:
    """The bytes that the present gateway has read from its cache, which keeps some data only in memory."""
    metrics = request(bed, f"{GATEWAY}/metrics", token).decode()
    return sum(map(float, re.findall(r'^orlop_host_cache_read_bytes_total.*"(?:disk|memory)".* (\S+)$', metrics, re.M)))


def restart_gateway(bed: Bed, token: str) -> None:
    """Only the Job reads meanwhile."""
    restart(bed, "default", "app.kubernetes.io/name=orlop-gateway")
    until("the running Job to use the new gateway's cache", lambda: served(bed, token), PATIENCE, 1)


def await_cached_volume(bed: Bed, token: str) -> None:
    """The Job must have ended, so that only the neighbor reads."""
    before = served(bed, token)

    def is_cached() -> bool:
        shared_host.read_large_file(bed, 4)
        return served(bed, token) > before
    until("the neighbor's mount to use the new gateway's cache", is_cached, PATIENCE, 1)


def start_neighbor(bed: Bed, token: str) -> None:
    """A file that it mounts by subPath follows its object."""
    url = f"{NODES}/s3/runs/settings/rate"
    request(bed, url, token, b"0.1")
    shared_host.start(bed)
    assert shared_host.shell(bed, "cat /rate") == "0.1"
    request(bed, url, token, b"0.02")
    until("the new file", lambda: shared_host.shell(bed, "cat /rate") == "0.02", PATIENCE, 1)


def try_training(bed: Bed, image: pathlib.Path, node: str, token: str) -> None:
    """The release `store` must have gateways with a cache."""
    install_driver(bed, image)
    fill_cluster(bed, node, token)
    start_job(bed)
    start_neighbor(bed, token)
    first = rank(bed, 0, "Running")
    await_checkpoints(bed, first, "at the start")
    upgrade_driver(bed)
    await_checkpoints(bed, first, "after the driver's upgrade")
    shared_host.write_large_file(bed, lambda: restart_gateway(bed, token))
    await_checkpoints(bed, first, "after the gateway's restart")
    evict_and_resume(bed, first)
    await_cached_volume(bed, token)
    shared_host.lose_mount(bed)

    bed.kubectl("delete", "-f", EXAMPLES / "on_kubernetes.yaml", "--cascade=foreground")
    assert request(bed, f"{NODES}/s3/runs/train/checkpoint.pt", token).startswith(b"PK"), "the checkpoint must outlive its claim"
    assert "kubernetes.io~csi" not in pathlib.Path("/proc/self/mounts").read_text()
    bed.run("helm", "uninstall", "orlop-csi", "--namespace=kube-system", "--wait")

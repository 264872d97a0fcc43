"""A pod that shares its host with the training Job. It is not root, and its volumes have the default attributes."""

from __future__ import annotations

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import signal
from collections.abc import Callable
from typing import Any

from bed import Bed, is_ready
from lib.orlop import until

POD = "neighbor"
LIMIT_MIB = 64  # of the host's scratch space
GRACE_MIB = 32  # which a mount that has waited for long may hold above the limit
EVICTION_SHARE = 0.15  # the kubelet's default for a disk that also has the images
PATIENCE = 300


def pod(bed: Bed) -> Any:
    return bed.get(f"/api/v1/namespaces/ml/pods/{POD}")


def shell(bed: Bed, script: str) -> str:
    return bed.kubectl("exec", "-n", "ml", POD, "--", "bash", "-o", "pipefail", "-ec", script)


def await_warning(bed: Bed, text: str) -> None:
    path = f"/api/v1/namespaces/ml/events?fieldSelector=type=Warning,involvedObject.uid={pod(bed)['metadata']['uid']}"
    until(f"an event with {text!r}", lambda: any(text in e["message"] for e in bed.get(path)["items"]), PATIENCE, 1)


def start(bed: Bed) -> None:
    def volume(name: str, bucket: str, prefix: str) -> dict[str, Any]:
        return {"name": name, "csi": {"driver": "csi.orlop", "readOnly": bucket == "pictures", "volumeAttributes": {"bucket": bucket, "prefix": prefix}}}
    volumes = [volume("output", "runs", POD), volume("typo", "pictures", "trian"), volume("settings", "runs", "settings")]
    mounts = [{"name": "output", "mountPath": "/output"}, {"name": "typo", "mountPath": "/typo"}, {"name": "settings", "mountPath": "/rate", "subPath": "rate"}]
    container = {"name": "main", "image": "localhost/orlop:latest", "imagePullPolicy": "Never", "volumeMounts": mounts,
                 "command": ["sh", "-c", "until [ -e /tmp/exit ]; do sleep 1; done"],
                 "securityContext": {"runAsUser": 2000, "runAsGroup": 2000, "capabilities": {"drop": ["ALL"]}}}
    bed.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": POD, "namespace": "ml"},
               "spec": {"serviceAccountName": "trainer", "terminationGracePeriodSeconds": 1, "containers": [container], "volumes": volumes}})
    until("the neighbor", lambda: is_ready(pod(bed)), PATIENCE, 1)
    await_warning(bed, "trian")
    shell(bed, "cd /output; tar -C /etc -c skel | tar -x; cp -a skel copy; chmod 600 copy/.profile; diff -r /etc/skel copy")


def write_large_file(bed: Bed, disturb: Callable[[], None]) -> None:
    """The file has ten times the scratch limit, and stays open during `disturb`. Half of it on the disk would make the kubelet evict pods."""
    def free() -> int:
        return shutil.disk_usage(bed.disk).free

    def write() -> str:
        data = (f"head -c {2 * LIMIT_MIB}M /dev/urandom; touch /tmp/begun; head -c {6 * LIMIT_MIB}M /dev/urandom; "
                f"timeout {PATIENCE} sh -c 'until [ -e /tmp/disturbed ]; do sleep 1; done'; head -c {2 * LIMIT_MIB}M /dev/urandom")
        return shell(bed, f"mkfifo /tmp/copy; cksum < /tmp/copy & ({data}) | tee /tmp/copy | dd of=/output/large bs=1M iflag=fullblock; wait")

    def meanwhile() -> None:
        shell(bed, f"timeout {PATIENCE} sh -c 'until [ -e /tmp/begun ]; do sleep 0.2; done'")
        disturb()
        shell(bed, "touch /tmp/disturbed")

    ballast = bed.disk / "ballast"
    bed.run("fallocate", "--length", free() - int(EVICTION_SHARE * shutil.disk_usage(bed.disk).total) - (5 * LIMIT_MIB << 20), ballast)
    before = least = free()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writing, disturbing = pool.submit(write), pool.submit(meanwhile)
        while concurrent.futures.wait([writing], 0.02).not_done:
            least = min(least, free())
        written = writing.result()
        disturbing.result()
    ballast.unlink()
    taken = (before - least) >> 20
    assert int(written.split()[1]) == 10 * LIMIT_MIB << 20 and taken <= LIMIT_MIB + GRACE_MIB, (written, taken)
    assert shell(bed, "dd if=/output/large bs=1M iflag=direct | cksum") == written
    reasons = {e["reason"] for e in bed.get("/api/v1/events")["items"]}
    assert not reasons & {"Evicted", "EvictionThresholdMet", "NodeHasDiskPressure"}, reasons
    print(f"k8s: train: a neighbor wrote {10 * LIMIT_MIB} MiB with {taken} MiB of the host's disk, and no pod was evicted", flush=True)


def read_large_file(bed: Bed, mib: int) -> None:
    shell(bed, f"dd if=/output/large of=/dev/null bs=1M count={mib} iflag=direct")


def lose_mount(bed: Bed) -> None:
    """The pod gets an event, and its next container has a volume that works."""
    target = f"{pod(bed)['metadata']['uid']}/volumes/kubernetes.io~csi/output/mount".encode()
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):  # only the bed's processes are visible
        with contextlib.suppress(OSError):
            if target in path.read_bytes():
                found.append(int(path.parent.name))
    (process,) = found
    os.kill(process, signal.SIGKILL)
    await_warning(bed, "Delete the pod")
    shell(bed, "! ls /output")
    shell(bed, "(sleep 1; touch /tmp/exit) > /dev/null 2>&1 &")
    until("another container", lambda: is_ready(p := pod(bed)) and p["status"]["containerStatuses"][0]["restartCount"], PATIENCE, 1)
    shell(bed, "diff -r /etc/skel /output/copy; rm /output/large")
    bed.kubectl("delete", "pod", "-n", "ml", POD)
    print("k8s: train: a dead mount was reported", flush=True)

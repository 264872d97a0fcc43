"""What administrators do during the soak test, and the faults. Each leaves the cluster as it found it."""

from __future__ import annotations

import base64
import hashlib
import json
import os
import pathlib
import subprocess
import time

from lib.cluster import Cluster, Member
from lib.node import BINARY, PATIENCE, WrongResult, until
from lib.wire import Unavailable

DAY_SECONDS = 10
OUTAGE_SECONDS = 4  # The node is declared down after 2.5.
LIFECYCLE = b"""<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>
<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>
<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>
<AbortIncompleteMultipartUpload><DaysAfterInitiation>7</DaysAfterInitiation></AbortIncompleteMultipartUpload>
</Rule></LifecycleConfiguration>"""


def orlop(cluster: Cluster, *words: object, stdin: str = "") -> str:
    node = cluster.members[0].node
    assert node and cluster.access
    env = {**os.environ, "ORLOP_ENDPOINT": node.url, "ORLOP_TOKEN": cluster.access.token, "ORLOP_CA_FILE": str(cluster.root / "cert.pem")}
    done = subprocess.run([pathlib.Path(BINARY).with_name("orlop"), *map(str, words)], env=env, input=stdin,
                          capture_output=True, text=True, timeout=10 * PATIENCE, check=False)
    if done.returncode != 0:
        kind = Unavailable if done.returncode == 5 or "try again in a moment" in done.stderr else AssertionError
        raise kind(f"orlop {' '.join(map(str, words))} exited with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


def set_up(cluster: Cluster) -> None:
    checksum = {"Content-MD5": base64.b64encode(hashlib.md5(LIFECYCLE).digest()).decode()}
    with cluster.wire() as w:
        for bucket, redundancy in ("copies", "3"), ("slices", "2+1"), ("versions", "3"):
            orlop(cluster, "bucket", "create", f"ais://{bucket}", "-p", f"redundancy={redundancy}")
            w.expect(w.request("PUT", f"/s3/{bucket}?lifecycle", LIFECYCLE, checksum))
        w.expect(w.request("PUT", "/s3/versions?versioning", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))


def use_bucket(cluster: Cluster, number: int) -> None:
    """Creates a bucket, has a job empty it, and deletes it."""
    name = f"scratch{number}"
    with cluster.wire() as w:
        w.expect(w.create_bucket(name))
        for i in range(3):
            w.expect(w.put(name, str(i), b"x"))
        job = w.expect(w.action("DELETE", f"/v1/buckets/{name}", "delete-listrange", {"template": "{0..2}"}))[2].decode()
        orlop(cluster, "job", "wait", job.strip())
        if left := w.names(name):
            raise WrongResult(f"job {job} has left {left}")
        w.expect(w.destroy_bucket(name))


def use_account(cluster: Cluster, number: int) -> None:
    """Creates and removes a role, a user and an access key."""
    name = f"guest{number}"
    with cluster.wire() as w:
        w.expect(w.request("POST", "/v1/authn/roles", json.dumps({"name": name})))
        orlop(cluster, "user", "add", name, "--role", name)
        key = json.loads(w.expect(w.action("POST", "/v1/orlop", "add-s3-key", {}, name))[2])["access_key"]
        for path in f"orlop/s3-keys/{key}", f"authn/users/{name}", f"authn/roles/{name}":
            w.expect(w.request("DELETE", f"/v1/{path}"), 200, 204)


def crash(member: Member) -> None:
    member.kill()
    time.sleep(OUTAGE_SECONDS)
    member.start()


def restart(member: Member) -> None:
    assert member.stop() == 0, f"{member.name} did not stop cleanly"
    member.start()


def pause(member: Member) -> None:
    member.pause()
    time.sleep(OUTAGE_SECONDS)
    member.go_on()


def wait_for_recovery(cluster: Cluster) -> None:
    def recovered() -> bool:
        states = [member.ask("/v1/orlop/cluster") for member in cluster.members]
        return all(state["settled"] and all(m["up"] for m in state["members"]) for state in states)
    cluster.settle()
    until("all nodes to be up and rebalanced", recovered, 5 * PATIENCE, 0.5)


FAULTS = (crash, restart, pause)

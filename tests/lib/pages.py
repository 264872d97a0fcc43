"""The requests whose changes are committed in pages (docs/design/pages.md)."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import json
import pathlib
import re
import tempfile
from collections.abc import Iterator

from lib.cluster import Member
from lib.orlop import Cluster, until
from lib.wire import Wire

PROMOTE_ROOT = pathlib.Path("/var/lib/ais/promote")
# As ORLOP_FAULT, it keeps a node from syncing files singly after a group that a busy machine has made slow.
ALWAYS_GROUPS = "point:store.groups.pause:1+:EIO"


def start(c: Cluster, method: str, path: str, action: str, value: object, name: str = "") -> str:
    """Returns the job's ID."""
    with c.wire() as w:
        return w.expect(w.request(method, path, json.dumps({"action": action, "value": value, "name": name})))[2].decode()


def start_copy(c: Cluster, source: str, destination: str, **options: object) -> str:
    return start(c, "POST", f"/v1/buckets/{source}?provider=ais&bck_to=ais/@%23/{destination}/", "copy-bck", options)


def metric(members: list[Member], name: str) -> int:
    total = 0
    for member in members:
        with member.wire() as w:
            total += int(float(re.findall(rf"^orlop_{name}\S* (\S+)", w.expect(w.request("GET", "/metrics"))[2].decode(), re.M)[0]))
    return total


@contextlib.contextmanager
def files(objects: dict[str, bytes]) -> Iterator[pathlib.Path]:
    PROMOTE_ROOT.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=PROMOTE_ROOT) as folder:
        for name, data in objects.items():
            pathlib.Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path(folder, name).write_bytes(data)
        yield pathlib.Path(folder)


def start_promote(c: Cluster, bucket: str, folder: pathlib.Path, **options: bool) -> str:
    return start(c, "POST", f"/v1/objects/{bucket}", "promote", {"src": str(folder), **options}, str(folder))


def start_delete(c: Cluster, bucket: str) -> str:
    return start(c, "DELETE", f"/v1/buckets/{bucket}?provider=ais", "delete-listrange", {"template": "*"})


def wait(c: Cluster, job: str) -> str:
    """Returns the job's errors."""
    def ended() -> list[dict[str, str]] | None:
        with c.wire() as w:
            reply = w.expect(w.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"id": job})))
        parts = [part for parts in json.loads(reply[2]).values() for part in parts]
        return parts if all(part["end-time"] > "0002" for part in parts) else None

    return "".join(part["err"] + part["abort-err"] for part in until(f"the end of {job}", ended, 120, 0.1))


def delete_objects(w: Wire, bucket: str, keys: list[str]) -> list[str]:
    """Returns the keys whose deletion was acknowledged."""
    body = f"<Delete>{''.join(f'<Object><Key>{key}</Key></Object>' for key in keys)}</Delete>".encode()
    status, _, text = w.request("POST", f"/s3/{bucket}?delete", body, {"Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()})
    assert status == 200 or status >= 500, (status, text)
    return re.findall(r"<Deleted><Key>(.*?)</Key>", text.decode())

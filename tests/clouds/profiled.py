"""A cluster whose clouds are the doubles with all profiles (profiles.py)."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import pathlib
import subprocess
import tempfile
from collections.abc import Iterator
from unittest import mock

import azure_double
import gcs_double
from aws_double import KEY, SECRET
from double import Blob, Double
from lib.cluster import Cluster
from lib.node import BINARY, PATIENCE, free_port, until
from lib.wire import Reply
from place import azure_environment, gcp_environment
from profiles import PROFILES, S3_PROFILES, Profile
from s3_store import Store, default_encryption, described

SCHEMES = {"aws": "s3", "gcp": "gs", "azure": "az"}


class Clouds:
    cluster: Cluster

    def __init__(self, home: pathlib.Path) -> None:
        self.doubles = {"aws": Double(free_port(), Store, 1), "gcp": Double(free_port(), gcs_double.Gcs, 1),
                        "azure": Double(free_port(), azure_double.Azure, 1)}
        self.doubles["gcp"].modes["kms"] = True
        self.s3, self.numbers = self.doubles["aws"], itertools.count(1)
        self.config, keys = home / ".aws/config", f"aws_access_key_id = {KEY}\naws_secret_access_key = {SECRET}\n"
        self.config.parent.mkdir()
        self.config.write_text("".join(f"[profile {name}]\n{keys}endpoint_url = {p.endpoint}\n{p.aws_config}" for name, p in S3_PROFILES.items())
                               + f"[default]\n{keys}endpoint_url = {PROFILES['plain'].endpoint}\n")
        own = {name: value for name, value in os.environ.items() if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
        self.env = own | {"HOME": str(home), "HTTP_PROXY": f"http://127.0.0.1:{self.s3.port}", "NO_PROXY": "127.0.0.0/8",
                          **gcp_environment(self.doubles["gcp"].port), **azure_environment(self.doubles["azure"].port)}

    def orlop(self, *words: object, status: int | None = 0, env: dict[str, str] | None = None) -> str:
        """Runs the command, and returns both of its outputs."""
        command = [str(pathlib.Path(BINARY).with_name("orlop")), "--endpoint", self.cluster.members[0].node.url, *map(str, words)]
        done = subprocess.run(command, env=self.env | (env or {}), capture_output=True, text=True, timeout=5 * PATIENCE, check=False)
        assert done.returncode != 0 if status is None else done.returncode == status, f"{words}: {done.returncode} {done.stdout} {done.stderr}"
        self.wait_for_metadata()
        return done.stdout + done.stderr

    def wait_for_metadata(self) -> None:
        """Waits until every node has the settings that any node has now."""
        def indexes() -> list[int]:
            return [int(member.ask("/v1/orlop/cluster", PATIENCE)["index"]) for member in self.cluster.members]
        newest = max(indexes())
        until("the same cluster metadata on all nodes", lambda: min(indexes()) >= newest)

    def request(self, method: str, path: str, body: bytes | str | None = None, headers: dict[str, str] | None = None) -> Reply:
        """Each request goes to the next node."""
        members = self.cluster.members
        with members[next(self.numbers) % len(members)].wire(PATIENCE) as wire:
            return wire.request(method, path, body, headers)

    def new_bucket(self, p: Profile) -> str:
        """Creates a bucket in the cloud only."""
        name = f"{p.name}-{next(self.numbers)}"
        self.doubles[p.provider].buckets[name] = {}
        return name

    def added_bucket(self, p: Profile) -> str:
        """Creates a bucket in the cloud, and adds it to the cluster with the profile's settings."""
        name = self.new_bucket(p)
        settings = {"profile": p.name, **p.settings} if p.provider == "aws" else {}
        self.orlop("bucket", "create", f"{SCHEMES[p.provider]}://{name}", *(f"-pextra.aws.{key}={value}" for key, value in settings.items()))
        return name

    def store(self, p: Profile, bucket: str, key: str, data: bytes) -> Blob:
        """Writes an object directly to an S3 store, as if that had happened a minute ago."""
        blob = described(data, default_encryption(p))
        blob.when -= 60
        return self.s3.put(bucket, key, blob)

    def replication(self, bucket: str) -> dict[str, object]:
        rows = json.loads(self.orlop("--json", "replication", "show", f"ais://{bucket}"))
        return dict(rows[0] if isinstance(rows, list) else rows)


@contextlib.contextmanager
def running(nodes: int, *args: str) -> Iterator[Clouds]:
    with tempfile.TemporaryDirectory(prefix="orlop-profiles-") as home, contextlib.ExitStack() as stack:
        clouds = Clouds(pathlib.Path(home))
        for double in clouds.doubles.values():
            stack.callback(double.close)
        with mock.patch.dict(os.environ, clouds.env, clear=True):
            clouds.cluster = stack.enter_context(Cluster(0, 0, both=nodes, mountpaths=1, faults=False, args=args))
        clouds.cluster.admin("set-config", {"backend": {provider: {} for provider in clouds.doubles}})
        clouds.cluster.rebalanced()
        clouds.wait_for_metadata()
        yield clouds
        assert not (problems := [problem for double in clouds.doubles.values() for problem in double.problems]), problems

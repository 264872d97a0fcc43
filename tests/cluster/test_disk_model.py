"""A seeded model of one node whose disks are unmounted, lost, replaced and returned, while its jobs are interrupted.

A user with one folder writes and reads the data. The operator does only what health and the erase tell them to do.
After each event, the model checks:
* Once health has passed, the loss of any one disk loses nothing that is mirrored, no version is listed twice,
  and health counts every object.
* Once an erase has passed, no attached disk has the data of a deleted object."""

import json
import random
import re
import shutil
import subprocess

import pytest

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import until
from lib.slow_syncs import SlowSyncs

MIRROR = ["mirror.enabled=true", "mirror.copies=2"]
CHUNKS = ["chunks.objsize_limit=64KiB", "chunks.chunk_size=32KiB"]
MIRRORED = "plain", "versions", "parts", "encrypted"
SPREAD = "spread"  # This bucket has no mirror, so only its deleted data is checked.
FOLDER = "team/"
SIZES = 64, 3_200, 40_000, 128_000
ERASE = "job", "start", "cleanup-store", "--erase"


class Model:
    def __init__(self, cluster, slow, seed):
        self.cluster, self.member, self.slow, self.rng = cluster, cluster.members[0], slow, random.Random(seed)
        self.admin = Account(cluster, "admin", cluster.access.token)
        self.orlop, self.admin_s3 = self.admin.orlop, self.admin.s3()
        self.stored = {bucket: {} for bucket in [*MIRRORED, SPREAD]}  # (name, version): data
        self.deleted = []  # the marks of deleted data
        for bucket in MIRRORED:
            self.orlop("bucket", "create", f"ais://{bucket}", *(f"--props={p}" for p in MIRROR))
        self.orlop("bucket", "create", f"ais://{SPREAD}", *(f"--props={p}" for p in CHUNKS))
        self.orlop("bucket", "settings", "set", "ais://versions", "versioning", "on")
        self.orlop("bucket", "settings", "set", "ais://encrypted", "encryption", "on")
        self.s3 = self.admin.add_user(*(f"--prefix={bucket}/{FOLDER}=rw" for bucket in self.stored)).s3()

    # ---- clients ----

    def forget(self, bucket, key):
        if key in self.stored[bucket]:
            self.deleted.append(self.stored[bucket].pop(key)[:32])

    def put(self, bucket, name, data):
        to = {"Bucket": bucket, "Key": name}
        if bucket != "parts":
            return self.s3.put_object(**to, Body=data)
        to["UploadId"] = self.s3.create_multipart_upload(**to)["UploadId"]
        part = {"PartNumber": 1, "ETag": self.s3.upload_part(**to, PartNumber=1, Body=data)["ETag"]}
        return self.s3.complete_multipart_upload(**to, MultipartUpload={"Parts": [part]})

    def change(self, count, buckets=(*MIRRORED, SPREAD)):
        for _ in range(count):
            bucket = self.rng.choice(buckets)
            if self.stored[bucket] and self.rng.random() < 0.35:
                name, version = key = self.rng.choice(list(self.stored[bucket]))
                if bucket == "versions":  # The user may not delete a version permanently.
                    self.admin_s3.delete_object(Bucket=bucket, Key=name, VersionId=version)
                else:
                    self.s3.delete_object(Bucket=bucket, Key=name)
                self.forget(bucket, key)
                continue
            name = f"{FOLDER}o{self.rng.randrange(3 if bucket == 'versions' else 10)}"
            data = self.rng.randbytes(16).hex().encode() * (self.rng.choice(SIZES) // 32)
            key = name, self.put(bucket, name, data).get("VersionId", "null")
            self.forget(bucket, key)
            self.stored[bucket][key] = data

    # ---- events ----

    def restart(self, meanwhile=lambda: None):
        self.member.kill()
        meanwhile()
        self.member.start()
        self.cluster.settle()

    def interrupted(self, *command):
        """Runs a command that starts a job, and stops that job or kills the node."""
        with self.slow.of([self.member.pid], 0.02):
            self.orlop(*command)
            if self.rng.random() < 0.4:
                self.member.kill()
            else:
                for line in self.orlop("--json", "job", "ls", "--running").stdout.splitlines():
                    self.orlop("job", "stop", json.loads(line)["snap"]["id"], status=None)  # The job may have finished.
        if not self.member.alive():
            self.restart()
        self.change(12, MIRRORED)

    def unmount(self, disk):
        away = disk.with_suffix(".away")
        self.restart(lambda: (disk / "orlop").rename(away))
        self.orlop("mountpath", "enable", disk, status=1)
        self.change(12, MIRRORED)
        self.verify()
        away.rename(disk / "orlop")
        self.interrupted("mountpath", "enable", disk)

    def replace(self, disk):
        self.restart(lambda: shutil.rmtree(disk))
        self.interrupted("mountpath", "attach", "--anew", disk)

    def lose_and_return(self, disk):
        self.interrupted("mountpath", "detach", "--give-up", disk)
        self.await_health()
        self.check_any_loss([d for d in self.member.dirs if d != disk])
        self.interrupted("mountpath", "attach", disk)

    def empty_and_return(self, disk):
        self.orlop("mountpath", "detach", disk)
        self.change(12)
        self.interrupted("mountpath", "attach", disk)

    def mirror_again(self, _):
        """The objects that are written meanwhile have chunks on all disks."""
        bucket = self.rng.choice(MIRRORED)
        props = "bucket", "props", "set", f"ais://{bucket}"
        self.orlop(*props, "mirror.enabled=false", "--wait")
        self.orlop(*props, *CHUNKS, "--wait")
        self.change(20, [bucket])
        self.interrupted(*props, "chunks.objsize_limit=0", *MIRROR)

    # ---- checks ----

    def verify(self):
        rows = {row["bucket"]: row for row in self.admin.json("health", status=None)["buckets"]}
        for bucket in MIRRORED:
            row = rows[f"ais://{bucket}"]
            assert (row["healthy"] + row["unprotected"], row["unavailable"]) == (len(self.stored[bucket]), 0), row
            versions = self.s3.list_object_versions(Bucket=bucket, Prefix=FOLDER).get("Versions", [])
            listed = [(v["Key"], v["VersionId"]) for v in versions]
            assert sorted(listed) == sorted(self.stored[bucket]), bucket
            for (name, version), data in self.stored[bucket].items():
                which = {"VersionId": version} if bucket == "versions" else {}
                assert self.s3.get_object(Bucket=bucket, Key=name, **which)["Body"].read() == data, (bucket, name, version)

    def await_health(self):
        def passes():
            report = self.admin.json("health", status=None)
            for bucket in re.findall(r'"orlop job start mirror (\S+)"', " ".join(report["problems"])):
                self.orlop("job", "start", "mirror", bucket, "--wait")
            for row in report["buckets"]:
                if row["bucket"] == f"ais://{SPREAD}" and row["unavailable"] and not report["disks_down"]:
                    for key in list(self.stored[SPREAD]):
                        self.s3.delete_object(Bucket=SPREAD, Key=key[0])
                        self.forget(SPREAD, key)
            return report["healthy"]
        until("health to pass", passes)

    def check_any_loss(self, disks):
        """Each loss happens to a copy of the node, so that it repairs nothing for the next."""
        self.member.kill()
        original = self.member.dir.rename(self.member.dir.with_suffix(".original"))
        for disk in disks:
            shutil.copytree(original, self.member.dir, ignore=shutil.ignore_patterns("reserve", disk.name))
            self.restart()
            self.verify()
            self.member.kill()
            shutil.rmtree(self.member.dir)
        self.restart(lambda: original.rename(self.member.dir))

    def check_erase(self):
        def passes():
            done = self.orlop(*ERASE, "--wait", status=None)
            if advice := re.search(r'"orlop (job start [^"]+)"', done.stdout + done.stderr):
                self.orlop(*advice[1].split(), status=None)
            return done.returncode == 0
        until("the erase to pass", passes)
        found = subprocess.run(["grep", "-rlaF", "--exclude-dir=reserve", "-f", "-", *self.member.dirs],
                               input=b"\n".join(self.deleted), capture_output=True)
        assert self.deleted and found.stdout == b""


@pytest.fixture
def model(seed, tmp_path, monkeypatch):
    slow = SlowSyncs(tmp_path)
    monkeypatch.setenv("LD_PRELOAD", str(slow.library))
    (keys := tmp_path / "master.keys").touch(0o600)
    keys.write_text("11" * 32 + "\n")
    with Cluster(0, 0, both=1, mountpaths=4, secure=True, past=True, args=["--s3-seal-keys", keys]) as cluster:
        yield Model(cluster, slow, seed)


def test_health_and_the_erase_tell_the_truth(model):
    m = model
    events = [m.unmount, m.replace, m.lose_and_return, m.empty_and_return, m.mirror_again]
    m.change(80)
    for number, event in enumerate(m.rng.sample(events, len(events))):
        print(event.__name__)
        event(m.rng.choice(m.member.dirs))
        m.await_health()
        m.check_any_loss(m.member.dirs)
        m.change(12)
        if number:
            m.cluster.idle()
            m.interrupted(*(ERASE if number % 2 else ("job", "start", "scrub")))
        m.check_erase()
        m.verify()

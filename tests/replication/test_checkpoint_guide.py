"""Runs docs/train/checkpoints.md through an outage of the cloud and the loss of the cluster.

With ARCHIVE=ceph, the cloud is Debian's Ceph."""

import contextlib
import os
import random
import re
import subprocess
import time

import pytest

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import PATIENCE, ROOT, free_port, until
from sites import KEY, Link

GUIDE = (ROOT / "docs/train/checkpoints.md").read_text().partition("\n## Checkpoints in the cloud\n")[2]
SET_UP, MAKE_KEY, JOB, WAIT, _ORBAX = re.findall(r"^```\w+\n(.*?)^```", GUIDE, re.M | re.S)
RIGHTS = re.search(r"`(--bucket .*?)`", GUIDE)[1].split()
FILES = {"__0_0.distcp", "__1_0.distcp", ".metadata"}


class SlowLink(Link):
    def alter(self, data):
        time.sleep(len(data) / 2e6)  # a marker would overtake the weights
        return data


@pytest.fixture
def link(cloud, tmp_path, monkeypatch):
    with contextlib.ExitStack() as stack:
        port, key = cloud.port, KEY
        if os.environ.get("ARCHIVE") == "ceph":
            monkeypatch.syspath_prepend(ROOT / "tests/clouds")
            from servers import KEYS, Ceph
            port, key = stack.enter_context(contextlib.closing(Ceph(free_port()))).port, KEYS
        slow = SlowLink([port])
        (tmp_path / "credentials").write_text(f"[default]\nendpoint_url = http://127.0.0.1:{slow.port}\nregion = us-east-1\n"
                                              f"aws_access_key_id = {key[0]}\naws_secret_access_key = {key[1]}\n")
        monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "credentials"))
        yield slow


def shell(account, commands):
    return subprocess.run(["bash", "-ec", commands], env=account.env(), check=True, stdout=subprocess.PIPE, text=True).stdout


@contextlib.contextmanager
def site(*args, set_up=SET_UP):
    with Cluster(0, 0, both=3, mountpaths=1, secure=True, args=args) as cluster:
        admin = Account(cluster.rebalanced(), "admin", cluster.access.token)
        shell(admin, set_up)
        user = admin.add_user(*RIGHTS)
        user.token = shell(user, f"cd {cluster.root}; {MAKE_KEY} cat job.key").strip()
        yield cluster, admin, user


def torch_python():
    return os.environ.get("TORCH_PYTHON") or subprocess.check_output([ROOT / "python/tests/environment"], text=True).strip()


@contextlib.contextmanager
def job(user, package):
    python = torch_python()
    env = user.env() | {"PYTHONPATH": str(package), "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(free_port()), "WORLD_SIZE": "2",
                        "GLOO_SOCKET_IFNAME": "lo", "OMP_NUM_THREADS": "1"}
    ranks = [subprocess.Popen([python, ROOT / "tests/replication/guide_rank.py", JOB], env=env | {"RANK": str(rank)}, text=True,
                              stdin=subprocess.DEVNULL if rank else subprocess.PIPE, stdout=subprocess.PIPE) for rank in range(2)]
    try:
        yield ranks
    finally:
        for rank in ranks:
            rank.kill()
            rank.wait()


def own_lines(lines):
    """PyTorch 2.10 reports its connections on standard output."""
    return (line for line in lines if not line.startswith("[Gloo]"))


def checkpoints(user, bucket):
    """The files of each step that has a marker."""
    found = {}
    for step, file in re.findall(r"step-(\d+)/([\w.]+)", user.orlop("ls", "-r", f"{bucket}/llm/").stdout):
        found.setdefault(int(step), set()).add(file)
    return {step: files & FILES for step, files in found.items() if ".metadata" in files}


def newest_without_the_cloud(user, package):
    program = "import orlop.checkpoints as c; print(c.newest('ais://runs/llm', 's3://archive/llm'))"
    done = subprocess.run([torch_python(), "-c", program], env=user.env() | {"PYTHONPATH": str(package)}, text=True,
                          capture_output=True, check=True, timeout=1.5 * PATIENCE)  # the usual patience is 120 s
    assert "cannot look for a newer checkpoint" in done.stderr
    return done.stdout.strip()


def test_another_cluster_resumes_with_equal_weights(link, tmp_path, seed):
    subprocess.run([ROOT / "python/build-in-place", tmp_path], check=True)
    rng, weights = random.Random(seed), {}
    with site("--s3-day", "1s") as (cluster, admin, user), job(user, tmp_path) as (first, _):
        def begin_saves(count):
            for _ in range(count):
                _, step, digest = next(own_lines(first.stdout)).split()
                weights[int(step)] = digest
                print(file=first.stdin, flush=True)

        begin_saves(2)
        until("two checkpoints in the cloud", lambda: set(checkpoints(user, "s3://archive")) == {1, 2}, every=0.5)
        until("their local expiry", lambda: "step-" not in user.orlop("ls", "-r", "ais://runs").stdout, every=0.5)
        link.open.clear()
        begin_saves(3)
        until("three overdue checkpoints", lambda: "ais://runs: 9 object(s)" in admin.orlop("health", status=None).stdout, every=0.5)
        assert checkpoints(user, "ais://runs") == dict.fromkeys((3, 4, 5), FILES)
        assert newest_without_the_cloud(user, tmp_path) == "ais://runs/llm/step-00000005"
        link.open.set()
        assert "all earlier writes have been replicated" in shell(user, WAIT)
        begin_saves(rng.randint(1, 4))
        time.sleep(rng.uniform(0, 2))
        for member in cluster.members:
            member.kill()

    with site() as (_, _, user):
        survivors = checkpoints(user, "s3://archive")
        assert survivors == dict.fromkeys({*survivors, 1, 2, 3, 4, 5}, FILES)
        newest = max(survivors)
        print(f"{max(weights)} saves had begun, and the newest marker is that of step {newest}")
        with job(user, tmp_path) as ranks:
            for rank in ranks:
                output = "".join(own_lines(rank.communicate(timeout=10 * PATIENCE)[0].splitlines(True)))
                assert rank.returncode == 0
                assert output.startswith(f"loaded {newest} {weights[newest]}\nresumed from s3://archive/llm/step-{newest:08}\n")
        assert checkpoints(user, "s3://archive") == dict.fromkeys({*survivors, *range(newest, 11)}, FILES)

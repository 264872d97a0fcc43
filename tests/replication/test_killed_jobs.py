"""Real frameworks on two ranks are killed at random moments, and so is their cluster.

Each run has a new machine. At every step, its weights must equal those of a run that was never interrupted.
DeepSpeed saves through a mount, which requires access to /dev/fuse."""

import contextlib
import hashlib
import importlib
import itertools
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import time

import pytest

from lib.node import PATIENCE, ROOT, free_port, until
from test_checkpoint_guide import SET_UP, site

IMPORTS = {"dcp": "torch._dynamo", "trainer": "transformers.trainer", "lightning": "lightning", "deepspeed": "deepspeed"}
LOCAL, ARCHIVE = "ais://runs/llm", "s3://archive/llm"


@pytest.fixture(scope="module")
def jobs(tmp_path_factory):
    os.environ.update(OMP_NUM_THREADS="1", MKL_NUM_THREADS="1", HF_HUB_OFFLINE="1", DS_ACCELERATOR="cpu")  # before the imports
    subprocess.run([ROOT / "python/build-in-place", package := tmp_path_factory.mktemp("package")], check=True)
    sys.path.insert(0, str(package))
    return importlib.import_module("framework_jobs")


def install_deepspeed():
    wanted = ROOT / "tests/replication/deepspeed.txt"
    target = ROOT / f"build/deepspeed-{hashlib.sha256(wanted.read_bytes()).hexdigest()[:8]}"
    if not target.exists():
        subprocess.run([sys.executable, "-m", "pip", "--quiet", "install", "--no-deps", "--no-compile", "--no-build-isolation",
                        "--target", target, "-r", wanted], check=True)
    return target


@contextlib.contextmanager
def mounted(user, path):
    path.mkdir()
    with subprocess.Popen(["orlop", "mount", "ais://runs", path, "--foreground"], env=user.env()) as mount:
        try:
            until("the mount", path.is_mount)
            yield mount
        finally:
            mount.kill()
            subprocess.run(["fusermount3", "-uz", path])


class Runs:
    """The runs of one job. Ranks are forked, which saves them the import of the framework."""

    def __init__(self, jobs, framework, folder, rng):
        self.job, self.steps, self.rng = getattr(jobs, f"with_{framework}"), jobs.STEPS, rng
        self.mounts, self.machines = framework == "deepspeed", (folder / str(n) for n in itertools.count())
        self.weights, self.step_seconds = None, None

    def rank(self, rank, env, places, local, most):
        def report(step, model):
            if rank == 0:
                digest = hashlib.sha256(b"".join(p.detach().numpy().tobytes() for p in model.parameters())).hexdigest()
                with (local / "steps").open("a") as log:
                    log.write(f"{step} {digest} {time.monotonic()}\n")
            if next(taken) == most:  # A late kill must leave steps for the next runs.
                signal.pause()

        taken = itertools.count()
        os.environ.update(env, RANK=str(rank), LOCAL_RANK=str(rank), WORLD_SIZE="2", LOCAL_WORLD_SIZE="2", GROUP_RANK="0",
                          TORCHELASTIC_RUN_ID="test", MASTER_ADDR="127.0.0.1", GLOO_SOCKET_IFNAME="lo")
        report(self.steps, self.job(places, local, report))
        sys.modules["torch"].distributed.barrier()

    def run(self, user, places, kill=None):
        """Returns the step at which it resumed, and the last one that it is known to have saved."""
        def lines():
            return [line.split() for line in (local / "steps").read_text().splitlines()]

        (local := next(self.machines)).mkdir()
        (local / "steps").touch()
        env = user.env() | {"MASTER_PORT": str(free_port())}
        ranks = [multiprocessing.get_context("fork").Process(target=self.rank, args=(r, env, places, local, kill and 3)) for r in range(2)]
        with mounted(user, local / "mount") if self.mounts else contextlib.nullcontext():
            try:
                for rank in ranks:
                    rank.start()
                until("two steps", lambda: len(lines()) > 1 or any(r.exitcode for r in ranks), timeout=3 * PATIENCE, every=0.01)
                assert not any(r.exitcode for r in ranks)
                if kill:
                    time.sleep(self.rng.uniform(0, 2 * self.step_seconds))
                    kill(ranks)
                for rank in ranks:
                    rank.join(0.5 if kill else 3 * PATIENCE)
                    assert kill or rank.exitcode == 0
            finally:
                for rank in ranks:
                    rank.kill()
        weights = {int(step): digest for step, digest, _ in lines()}
        if self.weights is None:
            assert len(set(weights.values())) == self.steps + 1
            self.weights, self.step_seconds = weights, (float(lines()[-1][2]) - float(lines()[1][2])) / (self.steps - 1)
        print(f"{places}: steps {min(weights)} to {max(weights)}")
        assert weights.items() <= self.weights.items()
        return min(weights), max(weights)


@pytest.mark.parametrize("framework", IMPORTS)
def test_a_killed_job_resumes_with_equal_weights(jobs, framework, cloud, tmp_path, seed, monkeypatch):
    def slow(method, name, _):
        if method == "DELETE":
            deleted.append(name)
        if method == "PUT":
            time.sleep(random.Random(f"{seed}{name}").uniform(0, 0.5))

    if framework == "deepspeed":
        if not os.access("/dev/fuse", os.W_OK):
            pytest.skip("a mount requires /dev/fuse")
        monkeypatch.syspath_prepend(install_deepspeed())
    importlib.import_module(IMPORTS[framework])
    rng, deleted, saved = random.Random(f"{seed}{framework}"), [], 0
    runs, set_up = Runs(jobs, framework, tmp_path, rng), SET_UP.replace("--last .complete", "--last .complete --last latest")
    cloud.objects.clear()
    with site(set_up=set_up) as (cluster, _, user):
        runs.run(user, ["ais://runs/uninterrupted"])
        cloud.before = slow
        for _ in range(3):
            resumed, reached = runs.run(user, [LOCAL, ARCHIVE], kill=lambda ranks: rng.choice(ranks).kill())
            assert resumed >= saved
            saved = reached
        user.orlop("replication", "wait", "ais://runs", "--until-now")
        uploaded = saved
        resumed, saved = runs.run(user, [LOCAL, ARCHIVE], kill=lambda _: [member.kill() for member in cluster.members])
        assert resumed >= uploaded

        with site(set_up=set_up) as (_, _, elsewhere):
            assert runs.run(elsewhere, [LOCAL, ARCHIVE])[0] >= uploaded
            elsewhere.orlop("replication", "wait", "ais://runs", "--until-now")
            found = jobs.newest(ARCHIVE, endpoint=elsewhere.env()["ORLOP_ENDPOINT"], token=elsewhere.token, ca_file=elsewhere.ca_file)
            assert str(jobs.STEPS) in found and "archive/llm/latest" not in deleted

        cloud.fail()
        for member in cluster.members:
            member.start()
        cluster.rebalanced()
        assert runs.run(user, [LOCAL])[0] >= saved
        if framework == "trainer":  # it keeps two, but deletes none that the cloud lacks
            assert user.orlop("ls", "-r", LOCAL).stdout.count("/.complete") >= jobs.STEPS - saved - 1 > 2

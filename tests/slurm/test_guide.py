"""Runs docs/train/slurm.md under Debian's Slurm. Start it with tests/slurm/guide.

The two hosts have their own names and mounts, and share the scratch folder."""

import os
import pathlib
import re
import shutil
import subprocess
import tomllib
import uuid

import pytest

from leftovers import marked, mounts_below
from lib.mounts import require_fuse
from lib.node import ROOT, free_port, until

SCRIPT = re.search(r"^```bash\n(.*?)^```", (ROOT / "docs/train/slurm.md").read_text(), re.M | re.S)[1]
UNPACKED = ROOT / "build/slurm/usr"
HOSTS = "gpu1", "gpu2"
SAMPLES, EPOCHS, WAIT_S = 160, 3, 500
CONFIG = """ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
SlurmctldPort={port}
SrunPortRange=30000-30999
AuthType=auth/none
CredType=cred/none
AuthInfo=cred_expire=10
PluginDir={plugins}
MailProg=/bin/true
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/%n
SlurmctldPidFile={folder}/slurmctld.pid
SlurmdPidFile={folder}/%n.pid
SlurmdParameters=config_overrides
ProctrackType=proctrack/linuxproc
MpiDefault=none
MessageTimeout=60
SchedulerParameters=sched_interval=1,batch_sched_delay=0
PreemptType=preempt/partition_prio
PreemptMode=REQUEUE
KillWait=10
{hosts}
PartitionName=low Nodes=ALL Default=YES PriorityTier=1 GraceTime=300
PartitionName=high Nodes=ALL PriorityTier=2
"""
# In place of the examples' pictures.py. It records what it trains on, and waits for the test in its third step.
PICTURES = """import os, pathlib, signal, torch
DATA = "ais://pictures/train/"
RUN, RANK = os.environ.get("SLURM_RESTART_COUNT", "0"), os.environ["SLURM_PROCID"]

def decode(sample):
    return {"numbers": int(bytes(sample))}

class Model(torch.nn.Linear):
    def __init__(self):
        super().__init__(1, 1)
        self.steps = 0

    def forward(self, numbers):
        self.steps += 1
        if self.steps == 3 and RUN in "01":
            signals, wakeup = os.pipe()
            os.set_blocking(wakeup, False)
            signal.set_wakeup_fd(wakeup)
            pathlib.Path(f"waiting-{RUN}-{RANK}").touch()
            while os.read(signals, 1)[0] not in (signal.SIGTERM, signal.SIGUSR1):
                pass
            pathlib.Path(f"scratch/pictures-{os.environ['SLURM_JOB_ID']}/note-{RUN}-{RANK}").write_text(os.environ["ORLOP_ENDPOINT"])
        with open(f"trained-{RANK}", "a") as f:
            print(*numbers.tolist(), file=f)
        return {"loss": self.weight.sum() + self.bias.sum()}
"""


class Slurm:
    def __init__(self, folder):
        self.folder, self.mark = folder, uuid.uuid4().hex
        (plugins,) = UNPACKED.glob("lib/*/slurm-wlm")
        hosts = "\n".join(f"NodeName={host} NodeAddr=127.0.0.1 Port={free_port()} CPUs=2" for host in HOSTS)
        (folder / "slurm.conf").write_text(CONFIG.format(port=free_port(), plugins=plugins, folder=folder, hosts=hosts))
        (folder / "hosts").write_text(f"127.0.0.1 localhost {' '.join(HOSTS)} {os.uname().nodename}\n")
        self.env = {"SLURM_CONF": str(folder / "slurm.conf"), "LD_LIBRARY_PATH": f"{plugins}:{plugins.parent}", "HOME": str(folder),
                    "PATH": f"{UNPACKED}/bin:{UNPACKED}/sbin:{os.environ['PATH']}"}
        self.daemons = [self._start("localhost", "slurmctld-wlm -D")]
        self.daemons += [self._start(host, f"slurmd-wlm -D -N {host} -d {UNPACKED}/sbin/slurmstepd-wlm") for host in HOSTS]

    def _start(self, host, command):
        script = f"hostname {host}; mount --bind hosts /etc/hosts; mkdir {host}; exec {command}"
        return subprocess.Popen(["unshare", "--uts", "--mount", "sh", "-ec", script], env=self.env, cwd=self.folder)

    def shell(self, script, stdin=""):
        return subprocess.run(["sh", "-ec", script], env=self.env, cwd=self.folder, input=stdin, text=True,
                              stdout=subprocess.PIPE, check=True).stdout.strip()

    def submit(self, script):
        return self.shell(f"TEST_JOB={self.mark} sbatch --parsable", script.replace("/scratch", f"{self.folder}/scratch"))

    def state(self, job):
        return self.shell(f"squeue --noheader --states=all --jobs={job} --format=%T")

    def has_ended(self, job):
        return self.state(job) in ("COMPLETED", "FAILED", "CANCELLED")

    def await_tasks(self, job, pattern):
        def are_waiting():
            assert not self.has_ended(job)
            return len(list(self.folder.glob(pattern))) == 4

        until("all tasks wait", are_waiting, WAIT_S, every=1)
        processes, mounts, caches = self.holdings()
        assert processes.count("orlopd") == len(mounts) == len(caches) == len(HOSTS)

    def holdings(self):
        mounts = [at for daemon in self.daemons for at in mounts_below(self.folder, daemon.pid)]
        return list(marked(self.mark).values()), mounts, list(self.folder.glob("scratch/orlop-run-*"))


@pytest.fixture
def slurm(admin, tmp_path_factory):
    """Its user has a profile with a saved login."""
    assert os.getppid() == 1, "start this file with tests/slurm/guide"
    require_fuse()
    s = Slurm(tmp_path_factory.mktemp("slurm"))
    name, env = f"user{s.mark[:8]}", admin.env()
    admin.orlop("bucket", "create", "--ignore-existing", "ais://pictures")
    admin.orlop("role", "add", name, "--bucket=pictures=rw")
    admin.orlop("user", "add", name, "--role", name, "--password-file=-", stdin=s.mark)
    s.env["PATH"] = f"{UNPACKED}/bin:{pathlib.Path(os.environ['TORCH_PYTHON']).parent}:{env['PATH']}"
    s.shell(f"orlop profile set lab {env['ORLOP_ENDPOINT']} --ca-file {admin.ca_file}; orlop profile use lab; "
            f"orlop login {name} --save --password-file=-", s.mark)
    yield s
    for log in s.folder.glob("slurm-*.out"):
        print(log.read_text())
    for daemon in s.daemons:
        daemon.kill()
        daemon.wait()


@pytest.mark.parametrize("program", ["touch waiting-$SLURM_PROCID; sleep 999", 'trap "" TERM; touch waiting-$SLURM_PROCID; sleep 999'],
                         ids=["exits", "is-killed"])
def test_a_cancelled_job_leaves_nothing(slurm, program):
    job = slurm.submit(SCRIPT.replace("python with_slurm.py", f"sh -c '{program}'"))
    slurm.await_tasks(job, "waiting-*")
    slurm.shell(f"scancel {job}")
    until("the job is cancelled", lambda: slurm.state(job) == "CANCELLED", WAIT_S, every=1)
    until("nothing is left", lambda: slurm.holdings() == ([], [], []))


def install_package(folder):
    """With the entry point by which fsspec finds ais://."""
    subprocess.run([ROOT / "python/build-in-place", folder], check=True)
    points = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["entry-points"]["fsspec.specs"]
    info = folder / "orlop-0.dist-info"
    info.mkdir(exist_ok=True)
    (info / "METADATA").write_text("Name: orlop\nVersion: 0\n")
    (info / "entry_points.txt").write_text(f"[fsspec.specs]\nais = {points['ais']}\n")


def test_a_preempted_job_resumes_at_the_next_sample(slurm):
    folder = slurm.folder
    install_package(folder / "package")
    slurm.env |= {"PYTHONPATH": str(folder / "package"), "GLOO_SOCKET_IFNAME": "lo", "OMP_NUM_THREADS": "1", "MASTER_PORT": str(free_port())}
    for name in "with_slurm.py", "with_lightning.py":
        shutil.copy(ROOT / "examples/training" / name, folder)
    (folder / "pictures.py").write_text(PICTURES)
    slurm.shell(f"mkdir set; for i in $(seq {SAMPLES}); do echo $i > set/$i; done; orlop cp -r set ais://pictures/train/")

    job = slurm.submit(SCRIPT)
    slurm.await_tasks(job, "waiting-0-*")
    urgent = slurm.shell("sbatch --parsable --partition=high --nodes=2 --wrap=true")
    slurm.await_tasks(job, "waiting-1-*")
    assert slurm.state(urgent) == "COMPLETED"
    slurm.shell(f"scancel --signal=USR1 {job}")  # as before the time limit
    until("the job has ended", lambda: slurm.has_ended(job), WAIT_S, every=1)
    assert slurm.state(job) == "COMPLETED"
    assert slurm.holdings() == ([], [], [])

    steps = zip(*((folder / f"trained-{rank}").read_text().splitlines() for rank in range(4)), strict=True)
    trained = [int(number) for step in steps for batch in step for number in batch.split()]
    epochs = [sorted(trained[at : at + SAMPLES]) for at in range(0, len(trained), SAMPLES)]
    assert epochs == [list(range(1, SAMPLES + 1))] * EPOCHS
    restored = re.findall(r"Restoring states from the checkpoint path at ais://\S+/step=(\d+)", (folder / f"slurm-{job}.out").read_text())
    assert restored == ["3", "6"]
    for run in "01":
        assert len({slurm.shell(f"orlop cat ais://pictures/note-{run}-{rank}") for rank in range(4)}) == len(HOSTS)

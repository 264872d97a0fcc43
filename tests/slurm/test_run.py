"""`orlop run` with the variables and signals of a scheduler. test_guide.py uses the real Slurm."""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from leftovers import marked, mounts_below
from lib.mounts import require_fuse
from lib.node import PATIENCE, free_port, until

WAITS = "echo $ORLOP_ENDPOINT; read line; "
# Counts its signals until the test has sent SIGRTMIN after them, and then saves.
SAVES = """import os, signal
numbers = {signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2, signal.SIGINT, signal.SIGHUP, signal.SIGRTMIN}
signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
print("ready", flush=True)
while (number := signal.sigwait(numbers)) != signal.SIGRTMIN:
    print(int(number), flush=True)
with open("mnt/saved", "w") as f:
    f.write("weights")
"""


class Job:
    def __init__(self, user, bucket, folder):
        self.folder, self.mark, self.tasks = folder, uuid.uuid4().hex, []
        self.env = user.env() | {"TEST_JOB": self.mark, "SLURM_JOB_ID": self.mark, "SLURM_STEP_ID": "0"}
        self.mount = f"--mount=ais://{bucket}=mnt"

    def start(self, *words, before=(), **env):
        task = subprocess.Popen([*before, "orlop", "run", "--cache=cache", *words], env=self.env | env, cwd=self.folder, text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        self.tasks.append(task)
        task.first_line = lambda: task.stdout.readline().strip()
        return task

    def signal(self, number, name=None):
        for pid, its_name in marked(self.mark).items():
            if name in (None, its_name):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)

    def caches(self):
        return list(self.folder.glob("cache/*"))

    def assert_gone(self):
        assert (self.caches(), mounts_below(self.folder), marked(self.mark)) == ([], [], {})


def finish(task, status=0):
    output = task.communicate("\n", timeout=3 * PATIENCE)[0]
    assert task.returncode == status, output
    return output


@pytest.fixture
def job(user, bucket, tmp_path):
    require_fuse()
    started = Job(user, bucket, tmp_path)
    yield started
    started.signal(signal.SIGKILL)
    for task in started.tasks:
        task.wait()
    for at in mounts_below(tmp_path):
        subprocess.run(["umount", "-l", at], check=True)


@pytest.mark.parametrize("to", ["task", "group", "all"])
def test_the_program_gets_each_signal_once_and_saves(job, user, bucket, to):
    task = job.start(job.mount, sys.executable, "-c", SAVES)
    assert task.first_line() == "ready"
    until("the witness runs", lambda: "signal-witness" in marked(job.mark).values())
    send = {"task": task.send_signal, "group": lambda n: os.killpg(task.pid, n), "all": job.signal}[to]
    for number in signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2, signal.SIGINT, signal.SIGHUP:
        send(number)
        assert int(task.stdout.readline()) == number
    task.send_signal(signal.SIGRTMIN)
    assert finish(task) == ""
    assert user.orlop("cat", f"ais://{bucket}/saved").stdout == "weights"
    job.assert_gone()


def test_the_child_of_a_killed_script_still_saves(job, user, bucket):
    child = "trap 'sleep 1; echo weights > mnt/saved; exit' TERM; echo ready; while :; do sleep 0.1; done"
    task = job.start(job.mount, "sh", "-c", 'sh -c "$0"; true', child)
    assert task.first_line() == "ready"
    task.terminate()
    finish(task, -signal.SIGTERM)
    assert user.orlop("cat", f"ais://{bucket}/saved").stdout == "weights\n"
    job.assert_gone()


@pytest.mark.parametrize("killed", ["group", "task", "orlop-reaper"])
def test_a_worker_in_its_own_session_still_saves_after_a_sigkill(job, user, bucket, killed):
    """torchrun starts its workers in that way."""
    worker = "trap 'sleep 1; echo weights > mnt/saved; exit' TERM; echo ready; while :; do sleep 0.1; done"
    task = job.start(job.mount, "sh", "-c", 'setsid sh -c "$0"; true', worker)
    assert task.first_line() == "ready"
    {"group": lambda: os.killpg(task.pid, signal.SIGKILL), "task": task.kill}.get(killed, lambda: job.signal(signal.SIGKILL, killed))()
    finish(task, -signal.SIGKILL)
    until("the job is gone", lambda: not marked(job.mark))
    assert user.orlop("cat", f"ais://{bucket}/saved").stdout == "weights\n"
    job.assert_gone()


def test_a_read_only_mount(job, user, bucket, capfd):
    user.orlop("put", "-", f"ais://{bucket}/a", stdin="one")
    assert finish(job.start(f"{job.mount}:ro", "sh", "-c", "cat mnt/a; touch mnt/b"), 1) == "one"
    assert "Read-only file system" in capfd.readouterr().err
    job.assert_gone()


def test_rw_is_no_part_of_the_directory(job, user, bucket):
    finish(job.start(f"{job.mount}:rw", "sh", "-c", "mkdir -p mnt; echo weights > mnt/saved"))
    assert user.orlop("cat", f"ais://{bucket}/saved").stdout == "weights\n"
    job.assert_gone()


def test_the_hub_is_left_alone_only_if_the_cluster_has_none(job, admin, user, capfd):
    def endpoint(*words, **env):
        return finish(job.start(*words, "sh", "-c", "echo ${HF_ENDPOINT#$ORLOP_ENDPOINT}", **env)).strip()

    own, login = "http://hub.invalid", job.env["ORLOP_TOKEN"]
    job.env = {k: v for k, v in job.env.items() if not k.startswith(("HF_", "HUGGING_"))} | {"HF_HOME": str(job.folder)}
    assert (endpoint(), endpoint(HF_ENDPOINT=own, HF_TOKEN="hf_abc")) == ("", own)
    assert endpoint(f"--endpoint=http://127.0.0.1:{free_port()}") == "/hf"
    assert "Hugging Face" not in capfd.readouterr().err
    for token in login, f"{login}+hf_abc", ":".join(user.s3_key):
        assert endpoint(HF_TOKEN=token) == "/hf"
    assert endpoint("env", f"HF_TOKEN={login}") == "/hf"
    (job.folder / "token").write_text(login)
    assert endpoint() == "/hf"
    assert capfd.readouterr().err.count("cannot reach the Hugging Face Hub") == 5
    (job.folder / "token").unlink()
    admin.orlop("config", "set", 'backend={"hf": {}}')
    until("all nodes have the backend", lambda: endpoint(HF_ENDPOINT=own) == "/hf")


def test_a_file_that_is_mapped_until_the_exit_is_stored(job, user, bucket):
    program = ("import mmap, os; fd = os.open('mnt/a', os.O_RDWR | os.O_CREAT); os.ftruncate(fd, 1 << 22); "
               "m = mmap.mmap(fd, 0); os.closerange(3, 99); m[:] = b'x' * len(m); os._exit(0)")
    finish(job.start(job.mount, sys.executable, "-c", program))
    assert user.orlop("cat", f"ais://{bucket}/a").stdout.count("x") == 1 << 22


def test_tasks_share_until_the_last_has_exited(job, user, bucket):
    first = job.start(job.mount, "sh", "-c", WAITS + "exit 7")
    url = first.first_line()
    others = [job.start(job.mount, "sh", "-c", WAITS + f"echo {i} > mnt/{i}") for i in range(7)]
    assert {task.first_line() for task in others} == {url}
    assert len(job.caches()) == len(mounts_below(job.folder)) == 1
    finish(first, 7)
    for task in others:
        finish(task)
    assert user.orlop("cat", f"ais://{bucket}/6").stdout == "6\n"
    job.assert_gone()


def test_short_tasks_start_and_leave_at_the_same_time(job):
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda _: finish(job.start(job.mount, "mountpoint", "mnt")), range(32)))
    job.assert_gone()


def test_hosts_and_steps_keep_their_own_caches_in_one_folder(job):
    other_host = ["unshare", "--uts", "--net", "sh", "-ec", 'hostname other; ip link set lo up; exec "$@"', "-"]
    tasks = []
    for options in {"before": other_host}, {}, {"SLURM_STEP_ID": "1"}:
        tasks.append(job.start("sh", "-c", WAITS, **options))
        assert tasks[-1].first_line()
    assert len(job.caches()) == 3
    for task in tasks:
        finish(task)
    job.assert_gone()


def test_another_job_cannot_take_the_mount_point(job, capfd):
    assert job.start(job.mount, "sh", "-c", WAITS).first_line()
    assert finish(job.start(job.mount, "echo", "started", SLURM_JOB_ID="2"), 1) == ""
    assert "already mounted" in capfd.readouterr().err
    assert len(mounts_below(job.folder)) == 1


@pytest.mark.parametrize("is_same_step", [False, True])
def test_a_later_start_removes_what_a_killed_job_left(job, is_same_step):
    assert job.start(job.mount, "sh", "-c", WAITS).first_line()
    job.signal(signal.SIGSTOP)
    job.signal(signal.SIGKILL)
    until("the job is dead", lambda: not marked(job.mark))
    assert job.caches() and mounts_below(job.folder)
    finish(job.start(job.mount, "ls", "mnt") if is_same_step else job.start("true", SLURM_JOB_ID="2"))
    job.assert_gone()


def test_a_task_that_is_cancelled_during_the_start_waits_for_the_clean_up(job):
    """With cgroup tracking, Slurm kills all processes of a step once its tasks have exited."""
    with socket.create_server(("127.0.0.1", free_port())) as silent:  # it holds the gateway's start up
        task = job.start(f"--endpoint=http://127.0.0.1:{silent.getsockname()[1]}", "echo", "started")
        with silent.accept()[0]:
            task.terminate()
    assert finish(task, -signal.SIGTERM) == ""
    job.assert_gone()


def test_a_file_is_moved_into_the_mount_without_the_right_to_set_its_time(job, user, bucket):
    """Lightning saves in that way, and would leave each checkpoint in /tmp."""
    program = "import shutil; open('saved', 'w').write('weights'); shutil.move('saved', 'mnt/saved')"
    finish(job.start(job.mount, sys.executable, "-c", program))
    assert user.orlop("cat", f"ais://{bucket}/saved").stdout == "weights"


def test_a_killed_gateway_returns(job, bucket):
    task = job.start("sh", "-c", WAITS + f"ORLOP_RETRY=30s orlop ls ais://{bucket}")
    assert task.first_line()
    job.signal(signal.SIGKILL, "orlopd")
    finish(task)
    job.assert_gone()


@pytest.mark.parametrize("name", ["orlop-mount", "orlop-keeper"])
def test_a_save_into_a_killed_mount_fails(job, name):
    task = job.start(job.mount, "sh", "-c", "trap '' TERM; " + WAITS + "touch mnt/saved")
    assert task.first_line()
    job.signal(signal.SIGKILL, name)
    until("the mount is dead", lambda: "orlop-mount" not in marked(job.mark).values())
    finish(task, 1)


@pytest.mark.parametrize("selected", [{}, {"ORLOP_PROFILE": "lab"}])
def test_a_saved_login_reaches_the_gateway_without_slurm(job, user, admin, bucket, selected):
    user.orlop("put", "-", f"ais://{bucket}/a", stdin="one")
    name, url = f"{user.name}-saved", job.env["ORLOP_ENDPOINT"]
    admin.orlop("user", "add", name, "--role", user.name, "--password-file=-", stdin=job.mark)
    job.env = {k: v for k, v in job.env.items() if not k.startswith(("ORLOP_", "SLURM_"))} | {"XDG_CONFIG_HOME": str(job.folder)}
    subprocess.run(["sh", "-ec", f"orlop profile set lab {url} --ca-file {user.ca_file}; orlop profile use lab; "
                    f"echo {job.mark} | orlop login {name} --save --password-file=-"], env=job.env, check=True)
    output = finish(job.start(job.mount, "sh", "-ec", f"cat mnt/a; orlop gateway warm ais://{bucket}", **selected))
    assert output.startswith("one") and "100%" in output


def test_a_key_file_replaces_the_login(job, user, bucket):
    (job.folder / "job.key").touch(0o600)
    (job.folder / "job.key").write_text(":".join(user.s3_key))
    script = f"echo one > mnt/a; cd /; orlop cat ais://{bucket}/a"
    assert finish(job.start("--token-file=job.key", job.mount, "sh", "-ec", script, ORLOP_TOKEN="expired")) == "one\n"


def test_the_aistore_sdk_gets_the_login(job, user):
    def token_of_sdk(*words, **env):
        return finish(job.start(*words, "sh", "-c", 'echo "$AIS_AUTHN_TOKEN"', **env)).strip()

    (job.folder / "job.key").touch(0o600)
    (job.folder / "job.key").write_text('{"token": "from-the-file"}')
    assert token_of_sdk() == user.token
    assert token_of_sdk("--token-file=job.key") == "from-the-file"
    assert token_of_sdk(AIS_AUTHN_TOKEN="chosen") == "chosen"
    assert token_of_sdk(AIS_AUTHN_TOKEN="outer", ORLOP_COPIED_TOKEN="outer") == user.token


def test_own_clients_follow_a_renewed_token_file(job, user, bucket):
    (job.folder / "job.key").touch(0o600)
    (job.folder / "job.key").write_text("expired")
    read = f"orlop cat ais://{bucket}/a"
    user.orlop("put", "-", f"ais://{bucket}/a", stdin="one")
    script = f'if {read}; then exit 9; fi; AIS_AUTHN_TOKEN="$NEW" {read}; echo "$NEW" > job.key; {read}'
    assert finish(job.start("--token-file=job.key", "sh", "-ec", script, NEW=user.token)) == "oneone"


@pytest.mark.parametrize(("given", "expected"), [({"NO_PROXY": ".example.com"}, ".example.com,127.0.0.1"), ({"no_proxy": "*"}, "*")])
def test_clients_bypass_the_proxy(job, given, expected):
    job.env = {k: v for k, v in job.env.items() if not k.lower().endswith("_proxy")}
    program = "import os, urllib.request as u; e = os.environ; u.urlopen(e['ORLOP_ENDPOINT'] + '/v1/health'); print(e['no_proxy'], e['NO_PROXY'])"
    task = job.start(sys.executable, "-c", program, http_proxy=f"http://127.0.0.1:{free_port()}", **given)
    assert finish(task).split() == [expected] * 2


def test_mistakes_name_their_cause(job, capfd):
    for words, status, cause in [
        (["no-such-program"], 127, "cannot run no-such-program"),
        (["srun", "true"], 2, "srun orlop run"),
        (["--", "orlop", "run", "--", "echo", "started"], 2, "this is a gateway"),
        (["--mount=ais://a=/proc/mnt", "true"], 1, "choose a directory that you can write"),
        (["--mount=ais://a", "true"], 2, "URI=DIR"),
        (["--mount=ais://a=cache", "true"], 2, "contains the cache"),
        (["--token-file=", "true"], 2, "--token-file is empty"),
        (["--ca-file=missing.pem", "true"], 2, "missing.pem"),
        ([job.mount, "--mount=ais://missing=other", "true"], 1, "no permission for ais://missing"),
    ]:
        finish(job.start(*words), status)
        assert cause in capfd.readouterr().err
        job.assert_gone()


def test_a_gateway_and_a_mount_started_by_hand_survive_warnings(job, bucket):
    url = f"http://127.0.0.1:{free_port()}"
    del job.env["ORLOP_WEIGHT"]  # of the tests' nodes
    for words, ready in [
        (["orlopd", "--role=gateway", f"--endpoint={job.env['ORLOP_ENDPOINT']}", f"--listen={url[7:]}"], "ready "),
        (["orlop", "mount", "-f", f"--endpoint={url}", f"ais://{bucket}", job.folder], " mounted at "),
    ]:
        job.tasks.append(subprocess.Popen(words, env=job.env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        while ready not in (line := job.tasks[-1].stdout.readline()):
            assert line
            print(line)
    job.signal(signal.SIGUSR1)
    job.signal(signal.SIGUSR2)
    pathlib.Path(job.folder, "saved").write_text("weights")
    assert mounts_below(job.folder)
    for process in reversed(job.tasks):
        process.terminate()
        assert process.wait(PATIENCE) == 0

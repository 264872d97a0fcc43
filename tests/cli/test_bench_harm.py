"""`orlop bench` fills no disk or quota, and stays out of other people's data. The cases with small disks require root."""

import json
import os
import pty
import shutil
import subprocess
import time

import pytest

from lib.node import PATIENCE, free_port, until
from lib.small_disks import MIB, small_cluster
from test_bench import assert_empty, counters, results, start

HUGE = ("--only=large", "--large=1MiB", "--size=2TiB")
TINY = ("--only=small", "--size=16KiB", "--time=1ms")


@pytest.fixture
def nearly_full():
    """One target at 60% with its watermark at 70%, and a retained bucket. The reserve of so small a disk lies below 90%."""
    with small_cluster([1000]) as admin:
        admin.orlop("config", "set", "space.cleanupwm=40", "space.lowwm=50", "space.highwm=70", "space.keep_removed=72h")
        for name in ("thesis", "bench"):
            admin.orlop("bucket", "create", f"ais://{name}")
        admin.orlop("put", "-", "ais://thesis/a", stdin="the only copy")
        admin.orlop("bucket", "rm", "--force", "ais://thesis")
        fill_to(admin, 60)
        yield admin


def fill_to(admin, percent):
    disk = admin.cluster.targets[0].dirs[0].parent
    usage = shutil.disk_usage(disk)
    with open(disk / f"ballast{percent}", "wb") as f:
        os.posix_fallocate(f.fileno(), 0, usage.total * percent // 100 - usage.used)


def assert_unharmed(admin):
    assert "space: high" not in admin.cluster.targets[0].log()
    admin.orlop("bucket", "restore", "ais://thesis")
    assert admin.orlop("cat", "ais://thesis/a").stdout == "the only copy"
    assert_empty(admin, "bench")


def test_the_plan_is_cut_to_half_of_the_room(nearly_full):
    user = nearly_full.add_user("--bucket=bench=rw")
    with start(user, "ais://bench", "--json", *HUGE, "--time=1h") as bench:
        written = json.loads(bench.stdout.readline())
        user.orlop("put", "-", "ais://bench/beside", stdin=bytes(MIB))
        user.orlop("rm", "ais://bench/beside")
        bench.terminate()
        assert "the plan was cut" in bench.communicate(timeout=PATIENCE)[1]
    assert 45 * MIB < written["bytes"] <= 50 * MIB
    assert_unharmed(nearly_full)


def test_several_hosts_share_that_half(nearly_full):
    """Together, the four plans are twice the room. All hosts keep their data until all have written."""
    begin = int(time.time()) + 4
    hosts = [start(nearly_full, "ais://bench", "--json", f"--start={begin}", *HUGE, "--time=1h") for _ in range(4)]
    written = [json.loads(host.stdout.readline()) for host in hosts]
    for host in hosts:
        host.terminate()
        assert "warning" not in host.communicate(timeout=PATIENCE)[1]
    assert any(row["out_of_room"] for row in written)
    assert 40 * MIB < sum(row["bytes"] for row in written) < 80 * MIB
    assert_unharmed(nearly_full)


def test_nothing_is_written_without_room(nearly_full):
    fill_to(nearly_full, 69)
    before = counters(nearly_full)["put_count"]
    assert "too little for the large tests" in nearly_full.orlop("bench", "ais://bench", status=1).stderr
    assert counters(nearly_full)["put_count"] == before
    assert_unharmed(nearly_full)


def test_half_of_a_quota_is_left(admin, user, bucket):
    words = ("bench", f"ais://{bucket}", "--json", "--only=small", "--time=100ms")
    admin.orlop("quota", "set", f"ais://{bucket}", "--size=1MiB")
    assert user.json(*words, "--dry-run")["max_bytes"] == MIB // 2
    admin.orlop("quota", "set", f"ais://{bucket}", "--objects=10")
    assert user.json(*words, "--dry-run")["max_bytes"] == 5 * 16384
    assert 0 < results(user.orlop(*words).stdout)["small write"]["objects"] <= 5


def on_a_terminal(user, answer, *words):
    """Returns the exit status and the screen."""
    ours, theirs = pty.openpty()
    with subprocess.Popen(["setsid", "--ctty", "--wait", "orlop", "bench", *words], env=user.env(), stdin=theirs, stdout=theirs, stderr=theirs) as bench:
        os.write(ours, answer)
        bench.wait(PATIENCE)
    os.write(theirs, b"THE END")
    screen = b""
    while not screen.endswith(b"THE END"):
        screen += os.read(ours, 65536)
    os.close(ours)
    os.close(theirs)
    return bench.returncode, screen.decode()


def test_other_objects_need_consent(admin, user, bucket):
    user.orlop("put", "-", f"ais://{bucket}/samples/0", stdin="x")
    words, before = (f"ais://{bucket}/elsewhere", *TINY), counters(admin)["put_count"]
    status, screen = on_a_terminal(user, b"\n", *words)
    assert (status, counters(admin)["put_count"]) == (1, before) and "has other objects" in screen and "[y/N]" in screen
    assert on_a_terminal(user, b"y\n", *words)[0] == 0
    status, screen = on_a_terminal(user, b"", *words, "--yes")
    assert status == 0 and "[y/N]" not in screen
    before = counters(admin)["put_count"]
    assert "--yes" in user.orlop("bench", *words, status=1).stderr and counters(admin)["put_count"] == before


def test_other_runs_do_not_count(user, colleague, bucket):
    with start(colleague, f"ais://{bucket}/a", "--only=small", "--size=1MiB", "--time=1h", "--jobs=1") as other:
        until("an object", lambda: user.orlop("ls", "-r", f"ais://{bucket}").stdout)
        alone = user.orlop("bench", f"ais://{bucket}", *TINY).stderr
        user.orlop("put", "-", f"ais://{bucket}/z", stdin="sorts after the run")
        beside = user.orlop("bench", f"ais://{bucket}", "--dry-run").stderr
        other.terminate()
    assert "warning" not in alone and "has other objects" in beside


@pytest.mark.own_cluster(both=1, args=["--s3-webhook", f"hook=http://127.0.0.1:{free_port()}/"])
def test_notifications_need_consent(admin, user, bucket):
    rule = {"QueueArn": "arn:orlop:webhook:hook", "Events": ["s3:ObjectCreated:*"]}
    admin.s3().put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"QueueConfigurations": [rule]})
    status, screen = on_a_terminal(user, b"n\n", f"ais://{bucket}", *TINY)
    assert (status, counters(admin)["put_count"]) == (1, 0) and "has notifications" in screen

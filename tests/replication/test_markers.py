"""Commit markers go last, parts travel together, and an ordinary user can wait for their writes."""

import json
import os
import subprocess
import sys
import threading
import time

import pytest

from lib.node import PATIENCE, ROOT, Node, free_port, until
from sites import KEY, Link, orlop, s3, state

SHARDS = [f"run/step-1/shard-{i}" for i in range(6)]
MARKER = "run/step-1/.metadata"


def write(account, bucket, *names, data=b"weights"):
    with account.wire() as w:
        for name in names:
            w.expect(w.put(bucket, name, data))


def await_waiting_marker(admin, bucket):
    until("the marker's warning", lambda: "the commit marker" in admin.json("replication", "show", bucket, status=None)["warning"], every=1)


def hang(cloud, suffix):
    """Uploads of these names wait for the event that this returns."""
    go = threading.Event()

    def before(method, name, _):
        if method == "PUT" and name.endswith(suffix):
            go.wait()
    cloud.before = before
    return go


def test_markers_wait_for_a_slow_shard_and_for_earlier_patterns(admin, user, bucket, cloud, replicate):
    replicate("--no-deletes", "--last=*/.metadata", "--last=latest")
    go = hang(cloud, "shard-3")
    markers = [".metadata", *(f"run/{i}/.metadata" for i in range(12))]  # every target gets some
    write(user, bucket, *SHARDS, *markers, "run/latest")
    await_waiting_marker(admin, bucket)
    assert set(cloud.names(bucket)) < set(SHARDS)
    go.set()
    user.orlop("replication", "wait", bucket, "--until-now")
    arrived = cloud.names(bucket)
    assert (sorted(arrived[:6]), sorted(arrived[6:-1]), arrived[-1]) == (SHARDS, sorted(markers), "run/latest")


def test_the_first_copy_sends_no_marker_while_a_shard_is_refused(admin, user, bucket, cloud, replicate):
    write(user, bucket, *SHARDS, MARKER)
    cloud.fail(403, "shard-3")
    admin.orlop("replication", "set", bucket, f"s3://{bucket}", "--no-deletes", "--last=.metadata")
    await_waiting_marker(admin, bucket)
    assert MARKER not in cloud.names(bucket)
    assert user.s3().head_object(Bucket=bucket, Key=MARKER)["ReplicationStatus"] == "PENDING"
    assert "shard-3" in admin.orlop("health", status=None).stdout
    cloud.recover()
    replicate("--no-deletes", "--last=.metadata")
    assert cloud.names(bucket)[6:] == [MARKER]


def test_more_markers_than_the_backlog_may_have(user, bucket, cloud, replicate):
    write(user, bucket, *(f"{i}/{file}" for i in range(20) for file in ("shard", ".metadata")))
    replicate("--no-deletes", "--last=.metadata", "--max-backlog=2")
    assert [name.partition("/")[2] for name in cloud.names(bucket)] == ["shard"] * 20 + [".metadata"] * 20


@pytest.mark.own_cluster
def test_markers_wait_for_the_shards_of_a_lost_node(cluster, user, bucket, cloud, replicate):
    replicate("--no-deletes", "--last=.metadata")
    cloud.fail()
    shards = [f"shard-{i}" for i in range(20)]
    write(user, bucket, *shards, *(f"{i}/.metadata" for i in range(10)))
    cluster.members[2].kill()
    cloud.recover()
    user.orlop("replication", "wait", bucket, "--until-now")
    assert len(cloud.names(bucket)) == 30 and set(cloud.names(bucket)[:20]) == set(shards)


def delete(account, bucket, *names):
    client = account.s3()
    for name in names:
        client.delete_object(Bucket=bucket, Key=name)


def test_a_checkpoint_that_loses_an_unsent_file_gets_no_marker(admin, user, bucket, cloud, replicate):
    def markers():
        return {name.split("/")[1] for name in cloud.names(bucket) if name.endswith("/.metadata")}

    def await_withheld():
        until("the withheld markers", lambda: markers() - {"4", "5"} or admin.json("replication", "show", bucket, status=None)["failed"] == 3, every=0.5)
        for step in 4, 5:
            user.orlop("replication", "wait", f"ais://{bucket}/run/{step}/")
        assert markers() == {"4", "5"}

    replicate("--no-deletes", "--last=.metadata")
    write(user, bucket, "run/4/sent")
    user.orlop("replication", "wait", bucket, "--until-now")
    cloud.fail()
    write(user, bucket, "run/5/scratch")
    delete(user, bucket, "run/5/scratch")
    for step in range(1, 6):
        write(user, bucket, *(f"run/{step}/{file}" for file in ("a", "b", "nested/c", ".metadata.tmp")))
        user.orlop("mv", f"ais://{bucket}/run/{step}/.metadata.tmp", f"ais://{bucket}/run/{step}/.metadata")
    delete(user, bucket, "run/4/sent", "run/1/a", "run/2/b", "run/3/nested/c")
    cloud.recover()
    await_withheld()
    assert "marker is withheld" in admin.orlop("health", status=None).stdout
    assert "was deleted before" in user.orlop("replication", "wait", f"ais://{bucket}/run/1/", "--max-wait=2s", status=1).stderr

    admin.orlop("replication", "set", bucket, f"s3://{bucket}", "--no-deletes", "--last=.metadata")  # new senders, and a comparison
    await_withheld()
    delete(user, bucket, "run/1/.metadata", "run/2/.metadata")
    write(user, bucket, "run/3/nested/c", "run/3/.metadata")
    user.orlop("replication", "wait", bucket, "--until-now")
    assert markers() == {"3", "4", "5"}


def test_an_orlop_destination_gets_no_such_marker_either():
    link = Link([port := free_port()])
    env = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{link.port}", "AWS_ACCESS_KEY_ID": KEY[0], "AWS_SECRET_ACCESS_KEY": KEY[1]}
    with Node(1, env=env, args=["--s3-listen", f"127.0.0.1:{port}"]) as node, node.wire() as w:
        orlop(node.port, "bucket", "create", "ais://runs")
        write(node, "runs", "whole/a")
        orlop(node.port, "replication", "set", "ais://runs", "s3://copy", "--no-deletes", "--last=done")
        orlop(node.port, "replication", "wait", "ais://runs")
        link.open.clear()
        write(node, "runs", "torn/a", "torn/done", "whole/done")
        for name in "torn/a", "whole/a":
            s3(w, "DELETE", f"runs/{name}")
        link.open.set()
        until("the withheld marker", lambda: "torn/done: this commit marker is withheld" in state(node.port, "runs")["error"], every=0.5)
        orlop(node.port, "replication", "wait", "ais://runs/whole/")
        assert w.names("copy") == ["whole/a", "whole/done"]


def arrive(user, bucket):
    user.orlop("replication", "wait", bucket, "--until-now", "--max-wait=90s")


def watch(cloud, bucket):
    """Returns a growing list of the shards whose upload found the marker in the cloud."""
    exposed = []

    def before(method, name, _):
        if method == "PUT" and "shard" in name and MARKER in cloud.names(bucket):
            exposed.append(name)
    cloud.before = before
    return exposed


def test_a_marker_that_is_renamed_first_waits_for_its_folder(admin, user, bucket, cloud, replicate):
    shard = "run/step-1/nested/shard"
    write(user, bucket, f"old/{shard}", f"old/{MARKER}")
    replicate("--no-deletes", "--last=.metadata", "--prefix=run/")
    cloud.fail()
    for name in MARKER, shard:
        user.orlop("mv", f"ais://{bucket}/old/{name}", f"ais://{bucket}/{name}")
        time.sleep(1.5)  # more than the allowance for clock skew
    cloud.fail(403, "shard")
    await_waiting_marker(admin, bucket)
    assert cloud.names(bucket) == []
    cloud.recover()
    replicate("--no-deletes", "--last=.metadata", "--prefix=run/")
    assert cloud.names(bucket) == [shard, MARKER]


def test_a_marker_that_has_outrun_a_slow_copy_is_withdrawn(user, bucket, cloud, replicate):
    replicate("--no-deletes", "--last=.metadata")
    write(user, bucket, MARKER)
    arrive(user, bucket)
    exposed = watch(cloud, bucket)
    write(user, bucket, *SHARDS)
    arrive(user, bucket)
    assert (exposed, cloud.names(bucket)[6:]) == ([], [MARKER])


def test_an_overwritten_checkpoint_has_no_marker_while_it_is_mixed(user, bucket, cloud, replicate):
    files = ["run/step-1/nested/shard", *SHARDS]
    write(user, bucket, *files, MARKER, "run/step-10/.metadata")
    replicate("--no-deletes", "--last=.metadata")
    exposed = watch(cloud, bucket)
    for data, deleted_first in (b"second", []), (b"third", [MARKER]):
        delete(user, bucket, *deleted_first)
        write(user, bucket, files[0], data=data)
        until("the first shard", lambda data=data: cloud.objects[f"{bucket}/{files[0]}"][0] == data)
        write(user, bucket, *SHARDS, MARKER, data=data)
        arrive(user, bucket)
        assert (exposed, cloud.names(bucket)[7:]) == ([], ["run/step-10/.metadata", MARKER])
        assert {cloud.objects[f"{bucket}/{name}"][0] for name in (*files, MARKER)} == {data}

    cloud.before = lambda method, name, query: 403 if method == "DELETE" else None
    write(user, bucket, SHARDS[0], data=b"fourth")
    until("the refusal", lambda: "refuses" in user.orlop("replication", "wait", f"ais://{bucket}/{SHARDS[0]}", "--max-wait=1s", status=1).stderr)
    assert cloud.objects[f"{bucket}/{SHARDS[0]}"][0] == b"third"


def test_logs_neither_starve_nor_withdraw_a_marker(user, bucket, cloud, replicate):
    log, unknown = "run/step-1/train.log", "run/step-1/progress"
    deleted = []

    def before(method, name, _):
        if method == "DELETE" and name.startswith(f"{bucket}/"):
            deleted.append(name)
        if method == "PUT" and name == f"{bucket}/{unknown}" and MARKER not in cloud.names(bucket):
            time.sleep(0.3)
            write(user, bucket, unknown)  # it is always in the backlog

    replicate("--no-deletes", "--last=.metadata")
    cloud.before = before
    write(user, bucket, log, unknown, *SHARDS, MARKER)
    until("the marker", lambda: MARKER in cloud.names(bucket))
    arrive(user, bucket)
    write(user, bucket, log, unknown, data=b"more")
    arrive(user, bucket)
    assert (deleted, cloud.objects[f"{bucket}/{log}"][0]) == ([], b"more")


@pytest.mark.parametrize("versioned", [False, True])
def test_an_orlop_destination_loses_and_regains_its_marker(versioned):
    port = free_port()
    env = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}", "AWS_ACCESS_KEY_ID": KEY[0], "AWS_SECRET_ACCESS_KEY": KEY[1]}
    with Node(1, env=env, args=["--s3-listen", f"127.0.0.1:{port}"]) as node, node.wire() as w:
        orlop(node.port, "bucket", "create", "ais://runs")
        if versioned:
            s3(w, "PUT", "runs?versioning", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
        write(node, "runs", "a", "done")
        orlop(node.port, "replication", "set", "ais://runs", "s3://copy", "--no-deletes", "--last=done")
        orlop(node.port, "replication", "wait", "ais://runs")
        for rest in ["done"], []:
            write(node, "runs", "a", data=os.urandom(7))
            until("the withdrawal", lambda: w.names("copy") == ["a"], every=0.2)
            write(node, "runs", *rest)
            orlop(node.port, "replication", "wait", "ais://runs", "--until-now")
            assert w.names("copy") == ["a", "done"]


def test_a_job_that_keeps_its_last_two_checkpoints(user, bucket, cloud, replicate):
    def files(step):
        return [f"run/{step}/{file}" for file in ("a", "b", ".metadata")]

    replicate("--no-deletes", "--last=.metadata", "--last=latest")
    cloud.fail()
    for step in range(5):
        write(user, bucket, *files(step), "run/latest")
        if step >= 2:
            delete(user, bucket, *files(step - 2))
    cloud.recover()
    user.orlop("replication", "wait", bucket, "--until-now", "--max-wait=90s")
    assert set(cloud.names(bucket)) == {*files(3), *files(4), "run/latest"}


def test_rules_that_would_separate_markers_from_their_files_are_refused(admin, bucket, replicate):
    def refusal(*options):
        return admin.orlop("replication", "set", bucket, f"s3://{bucket}", *options, status=1).stderr

    assert "requires --no-deletes" in refusal("--last=.metadata")
    for option in "--no-existing", "--tag=a=b":
        assert "cannot be combined" in refusal("--no-deletes", "--last=.metadata", option)
    replicate("--no-deletes", "--last=.metadata")
    assert "cannot be combined" in refusal("--no-existing")
    replicate("--reset", "--no-existing")


@pytest.mark.parametrize("pattern", ["", "ais://runs/.metadata", "step-[0-9]/done", "*.done"])
def test_a_pattern_that_would_miss_its_markers_is_refused(admin, bucket, pattern):
    assert "expected a pattern" in admin.orlop("replication", "set", bucket, "s3://other", "--last", pattern, status=1).stderr


def test_parts_travel_together(user, bucket, cloud, replicate):
    replicate()
    together, data = threading.Barrier(3, timeout=PATIENCE), os.urandom(33 << 20)

    def before(method, name, query):
        if "partNumber" in query:
            together.wait()
    cloud.before = before
    user.orlop("put", "-", f"ais://{bucket}/model", stdin=data)
    user.orlop("replication", "wait", f"ais://{bucket}/model")
    assert (cloud.objects[f"{bucket}/model"][0], "-" in cloud.objects[f"{bucket}/model"][1]["ETag"]) == (data, True)

    cloud.before = lambda method, name, query: 403 if query.get("partNumber") == "2" else None
    user.orlop("cp", f"ais://{bucket}/model", f"ais://{bucket}/torn")
    until("the refusal", lambda: "refuses" in user.orlop("replication", "wait", f"ais://{bucket}/torn", "--max-wait=1s", status=1).stderr)
    until("the abort", lambda: not cloud.uploads)
    assert cloud.names(bucket) == ["model"]
    user.orlop("rm", f"ais://{bucket}/torn")


def test_a_wait_ignores_later_writes_and_other_prefixes(user, colleague, bucket, cloud, replicate):
    def progress(mark):
        with user.wire() as w:
            return json.loads(w.expect(w.request("GET", f"/v1/replicated/{bucket}?until={mark}"))[2])

    replicate("--no-deletes")
    go = hang(cloud, "mine/a")
    write(user, bucket, "mine/a")
    assert "mine/a has not arrived" in user.orlop("replication", "wait", bucket, "--until-now", "--max-wait=1s", status=1).stderr
    first = progress(0)
    assert not first["arrived"]
    time.sleep(2)  # A target's clock lags by the delay of its last heartbeat, which a lease limits to 2 s.
    cloud.fail(403, "theirs/b")
    write(colleague, bucket, "theirs/b")
    go.set()
    until("the earlier write", lambda: progress(first["until"])["arrived"])
    write(user, bucket, "mine/c")
    user.orlop("replication", "wait", f"ais://{bucket}/mine/")
    assert cloud.names(bucket) == ["mine/a", "mine/c"] and not progress(0)["arrived"]


def test_a_wait_that_cannot_succeed_is_refused(admin, user, bucket, replicate):
    assert "is not replicated" in user.orlop("replication", "wait", bucket, "--until-now", status=1).stderr
    replicate("--prefix=logs/")
    assert "run/ is not replicated" in user.orlop("replication", "wait", f"ais://{bucket}/run/", status=1).stderr
    assert "--until-now" in user.orlop("replication", "wait", bucket, status=1).stderr
    with admin.add_user("--bucket=other=rw").wire() as w:
        assert w.request("GET", f"/v1/replicated/{bucket}")[0] == 403


def test_waiting_in_python(user, bucket, cloud, replicate, tmp_path):
    def error_of(arguments):
        return subprocess.run([sys.executable, "-c", f"import orlop; orlop.Bucket('ais://{bucket}').wait_replicated({arguments})"],
                              env=user.env() | {"PYTHONPATH": str(tmp_path)}, capture_output=True, text=True).stderr

    subprocess.run([ROOT / "python/build-in-place", tmp_path], check=True)
    assert "errors.Invalid" in error_of("")
    replicate()
    go = hang(cloud, "model")
    user.orlop("put", "-", f"ais://{bucket}/a+b é/model", stdin="weights")
    assert f"TimedOut: ais://{bucket} was not replicated within 0.2 s: a+b é/model" in error_of("'a+b é/', timeout=0.2")
    assert "errors.Invalid" in error_of(f"'ais://{bucket}/a'")
    go.set()
    assert error_of("") == "" and cloud.names(bucket) == ["a+b é/model"]

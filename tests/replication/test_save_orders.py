"""The cloud stays usable while frameworks save in their own orders, and the cluster reads what it has uploaded."""

import os
import threading

import pytest

from lib.node import PATIENCE, Node, free_port, until
from sites import KEY, orlop, s3
from test_markers import SHARDS, arrive, delete, hang, write

FLAG = "run/step-1-unfinished"


def record_deletes(cloud):
    deleted = []
    cloud.before = lambda method, name, _: deleted.append(name.partition("/")[2]) if method == "DELETE" else None
    return deleted


@pytest.fixture
def cached(admin, bucket, replicate):
    replicate("--no-deletes", "--last=.metadata")
    admin.orlop("config", "set", 'backend={"aws": {}}')
    admin.orlop("bucket", "create", f"s3://{bucket}")
    return lambda name, **options: admin.orlop("cat", f"s3://{bucket}/{name}", **options).stdout


def test_the_cluster_reads_what_it_has_uploaded(user, bucket, cloud, cached):
    names = [*SHARDS, marker := "run/step-1/.metadata"]
    for text in "first", "second":
        write(user, bucket, *names, data=text.encode())
        arrive(user, bucket)
        assert set(map(cached, names)) == {text}

    go = hang(cloud, SHARDS[0])
    write(user, bucket, SHARDS[0], data=b"third")
    until("the withdrawal", lambda: not cached(marker, status=None), every=0.5)
    go.set()


def test_a_fetch_in_progress_leaves_no_old_copy(user, bucket, cloud, cached, monkeypatch):
    fetching, go, respond = threading.Event(), threading.Event(), cloud.RequestHandlerClass.respond

    def late(request, status, body=b"", headers=()):
        if request.command == "GET" and body == b"old":
            fetching.set()
            go.wait(PATIENCE)
        respond(request, status, body, headers)

    write(user, bucket, "model", data=b"old")
    arrive(user, bucket)
    monkeypatch.setattr(cloud.RequestHandlerClass, "respond", late)
    (reader := threading.Thread(target=cached, args=["model"], kwargs={"status": None})).start()
    assert fetching.wait(PATIENCE)
    write(user, bucket, "model", data=b"new")
    user.orlop("replication", "wait", bucket, "--until-now", "--max-wait=3s", status=1)
    go.set()
    reader.join()
    arrive(user, bucket)
    assert cached("model") == "new"


def test_a_pointer_stays_during_the_next_save(user, bucket, cloud, replicate):
    large = os.urandom(600_000)

    def save(step):
        write(user, bucket, f"run/{step}/shard", "run/progress.txt", data=os.urandom(8))
        write(user, bucket, "run/zero_to_fp32.py")
        write(user, bucket, "run/tokenizer", data=large)
        write(user, bucket, "run/latest", data=b"%d" % step)

    save(1)
    write(user, bucket, "run/2/shard")  # of a job that was killed
    replicate("--no-deletes", "--last=latest")
    deleted = record_deletes(cloud)
    for step in 2, 3:
        save(step)
        arrive(user, bucket)
    assert (deleted, cloud.objects[f"{bucket}/run/latest"][0]) == ([], b"3")
    write(user, bucket, "run/tokenizer", data=large[:-1] + bytes([large[-1] ^ 1]))
    until("the withdrawal for other bytes", lambda: deleted == ["run/latest"])


@pytest.mark.parametrize("versioned", [False, True])
def test_an_unfinished_flag_is_deleted_last(admin, user, bucket, cloud, replicate, versioned):
    if versioned:
        admin.s3().put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    others = [f"run/{i}-unfinished" for i in range(9)]  # every target gets some
    write(user, bucket, FLAG, *others, "run/empty", data=b"")
    write(user, bucket, "notes-unfinished")
    replicate("--no-deletes", "--last=metadata.json")
    go = hang(cloud, "metadata.json")
    write(user, bucket, *SHARDS, "run/step-1/metadata.json")
    write(user, bucket, "run/brief-unfinished", data=b"")
    delete(user, bucket, FLAG, *others, "run/brief-unfinished", "run/empty", "notes-unfinished")
    assert "its delete waits" in user.orlop("replication", "wait", f"ais://{bucket}/{FLAG}", "--max-wait=4s", status=1).stderr
    assert set(cloud.names(bucket)) >= {FLAG, *others}
    go.set()
    for settle in lambda: arrive(user, bucket), lambda: replicate("--no-deletes", "--last=metadata.json"):
        settle()
        assert set(cloud.names(bucket)) == {*SHARDS, "run/step-1/metadata.json", "run/empty", "notes-unfinished"}


@pytest.mark.parametrize("versioned", [False, True])
def test_both_rules_at_an_orlop_destination(versioned):
    port = free_port()
    env = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}", "AWS_ACCESS_KEY_ID": KEY[0], "AWS_SECRET_ACCESS_KEY": KEY[1]}
    with Node(1, env=env, args=["--s3-listen", f"127.0.0.1:{port}"]) as node, node.wire() as w:
        orlop(node.port, "bucket", "create", "ais://runs")
        if versioned:
            s3(w, "PUT", "runs?versioning", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
        write(node, "runs", FLAG, data=b"")
        write(node, "runs", "script", "latest")
        orlop(node.port, "replication", "set", "ais://runs", "s3://copy", "--no-deletes", "--last=latest")
        orlop(node.port, "replication", "wait", "ais://runs")
        write(node, "runs", "script")
        orlop(node.port, "replication", "wait", "ais://runs/script")
        assert w.names("copy") == ["latest", FLAG, "script"]
        s3(w, "DELETE", f"runs/{FLAG}")
        orlop(node.port, "replication", "wait", "ais://runs", "--until-now")
        assert w.names("copy") == ["latest", "script"]

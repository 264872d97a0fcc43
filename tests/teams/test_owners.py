"""Jobs and ETLs belong to the users who started them, and colleagues do not block each other."""

import json
import re
import signal
import subprocess

from lib.node import until
from teams.objects import contents, fill


def refused(account, *words, **options):
    done = account.orlop(*words, status=None, **options)
    assert done.returncode and "no permission" in done.stderr, (words, done.stdout, done.stderr)


def running(account):
    return set(re.findall(r"(\S+) +etl-bck +running", account.orlop("job", "ls").stdout))


def interrupted(account, *words):
    """Presses Ctrl-C during `orlop etl run`, and returns the ID of the job that it advises to stop."""
    with subprocess.Popen(["orlop", "etl", "run", "--progress", *words], env=account.env(), stderr=subprocess.PIPE, text=True) as process:
        progress = process.stderr.readline()
        assert progress.startswith("etl-bck:"), progress
        process.send_signal(signal.SIGINT)
        return re.search(r'"orlop job stop (\w+)"', process.stderr.read())[1]


def test_users_stop_only_their_own_jobs(cluster, admin, user, bucket, define):
    uri, slow = f"ais://{bucket}", define("sh", "-c", "sleep 600")
    bob = admin.add_user(f"--prefix={bucket}/bob/=rw")
    fill(user, bucket, {"alice/raw/a": b"a", "bob/raw/a": b"a"})
    hers = interrupted(user, slow, f"{uri}/alice/raw/", f"{uri}/alice/clean/")
    his = interrupted(bob, slow, f"{uri}/bob/raw/", f"{uri}/bob/clean/")
    assert (running(user), running(bob)) == ({hers, his}, {his})
    assert f"by {bob.name}" in user.orlop("job", "show", his).stdout
    for member in cluster.members:
        refused(user, "job", "stop", his, at=member)
    refused(user, "job", "stop", "--kind=etl-inline")
    refused(user, "job", "start", "scrub")
    refused(user, "fetch", f"{cluster.members[0].node.url}/v1/health", f"{uri}/health")

    key = admin.json("s3", "key", "add", bob.name, f"--prefix={bucket}/bob/=ro")
    refused(type(bob)(cluster, bob.name, f"{key['access_key']}:{key['secret_key']}"), "job", "stop", his)

    user.orlop("job", "stop", "--kind=etl-bck", at=cluster.members[1])
    until("her job to stop", lambda: running(user) == {his})
    bob.orlop("job", "stop", his, at=cluster.members[2])
    until("his job to stop", lambda: not running(user))
    assert his in bob.orlop("job", "ls").stdout


def test_jobs_conflict_only_if_their_names_overlap(user, colleague, bucket, define):
    uri, quick = f"ais://{bucket}", define("cat")
    fill(user, bucket, {"raw/a": b"a"})
    job = interrupted(user, define("sh", "-c", "sleep 600"), f"{uri}/raw/", f"{uri}/alice/")
    colleague.orlop("etl", "run", quick, f"{uri}/raw/", f"{uri}/alice2/")
    for source, destination in ("raw/", "alice/more/"), ("alice/", "bob/"), ("alice2/", "raw/"):
        said = colleague.orlop("etl", "run", quick, f"{uri}/{source}", f"{uri}/{destination}", status=1).stderr
        assert f"[{job}] of user {user.name}" in said and "orlop job stop" not in said
    user.orlop("job", "stop", job)
    user.orlop("job", "wait", job, status=1)
    colleague.orlop("etl", "run", quick, f"{uri}/raw/", f"{uri}/alice/")


def test_users_sort_where_they_may_write(cluster, admin, user, bucket):
    uri, bob = f"ais://{bucket}", admin.add_user(f"--prefix={bucket}/bob/=rw", f"--prefix={bucket}/shared/=ro")
    fill(user, bucket, {"raw/a.txt": b"a"})
    user.orlop("shard", "create", f"{uri}/raw/", f"{uri}/private/s-%d.tar")
    user.orlop("shard", "sort", f"{uri}/private/", f"{uri}/shared/s-%d.tar")
    bob.orlop("shard", "sort", f"{uri}/shared/s-{{0..0}}.tar", f"{uri}/bob/s-%d.tar", at=cluster.members[2])
    assert list(contents(user, bucket, "bob/")) == ["s-0.tar"]
    refused(bob, "shard", "sort", f"{uri}/private/", f"{uri}/bob/t-%d.tar")
    refused(bob, "shard", "sort", f"{uri}/bob/", f"{uri}/shared/t-%d.tar")
    refused(bob, "shard", "sort", f"{uri}/bob/", f"{uri}-new/t-%d.tar")
    [own] = json.loads(bob.wire().request("GET", "/v1/sort")[2])
    for method in "GET", "DELETE":
        assert [account.wire().request(method, f"/v1/sort?uuid={own['id']}")[0] for account in (user, bob)] == [403, 200]


def test_a_role_with_the_right_manages_its_own_etls(cluster, admin, user, bucket, define):
    shared = define("cat")
    alice, bob = (admin.add_user(f"--prefix={bucket}/{folder}/=rw", "--etl") for folder in ("alice", "bob"))
    for account in user, admin.add_user(f"--bucket={bucket}=su", "--all=rw,CREATE-BUCKET"):
        refused(account, "etl", "add", "mine", "cat")
    assert "--etl file" in alice.orlop("etl", "add", "mine", "tr", status=None).stderr
    assert "only administrators" in alice.orlop("etl", "add", "mine", f"--results=ais://{bucket}", "cat", status=None).stderr
    alice.orlop("etl", "add", "mine", "--", "sh", "-c", "exit 1", at=cluster.members[1])
    assert "already exists" in bob.orlop("etl", "add", "mine", "cat", status=1).stderr
    assert re.fullmatch(f"{shared} .*objects\nmine .* of {alice.name}\n", alice.orlop("etl", "ls").stdout)
    assert ["mine" in account.orlop("etl", "ls").stdout for account in (admin, bob, user)] == [True, False, False]

    fill(user, bucket, {"alice/a": b""})
    alice.orlop("cat", "--etl=mine", f"ais://{bucket}/alice/a", status=1)
    assert [error["obj_name"] for error in alice.json("etl", "show", "mine")["obj_errors"]] == [f"ais://{bucket}/alice/a"]
    for verb in "show", "logs", "stop", "start", "rm":
        refused(bob, "etl", verb, "mine", at=cluster.members[2])
        refused(alice, "etl", verb, shared)
        alice.orlop("etl", verb, "mine")

    for i in range(4):
        alice.orlop("etl", "add", f"mine{i}", "cat")
    assert "at most 4" in alice.orlop("etl", "add", "mine", "cat", status=1).stderr
    assert "no longer define" in admin.orlop("role", "set", bob.name).stderr
    refused(bob, "etl", "add", "his", "cat")


def test_only_users_who_may_create_a_bucket_are_told_to(admin):
    for access, offered in ("rw", False), ("rw,CREATE-BUCKET", True):
        said = admin.add_user(f"--all={access}").orlop("ls", "ais://not-there-at-all", status=3).stderr
        assert ("orlop bucket create" in said) == offered, said

"""orlop versions restore -r --at TIME, and the restore of one version while versioning is suspended."""

import datetime
import json
import shlex
import subprocess

import pytest

pytestmark = pytest.mark.same_user


def versions(who, uri):
    return [json.loads(line) for line in who.orlop("--json", "versions", "ls", uri).stdout.splitlines()]


def after_last_change(who, uri):
    """The time comes from the cluster's clock, so no test has to sleep."""
    newest = max(datetime.datetime.fromisoformat(v["modified"]) for v in versions(who, uri))
    return newest + datetime.timedelta(milliseconds=1)


def write(who, bucket, objects):
    """None deletes the object."""
    with who.wire() as w:
        for name, data in objects.items():
            w.expect(w.delete(bucket, "team/" + name) if data is None else w.put(bucket, "team/" + name, data))


def read(who, bucket):
    with who.wire() as w:
        return {name.removeprefix("team/"): w.expect(w.get(bucket, name))[2] for name in w.names(bucket, prefix=who.folder)}


def restore(who, uri, at, *options, status=0):
    return who.json("versions", "restore", "-r", "--at", at, *options, uri, status=status)


def counts(summary):
    return {key: summary[key] for key in ("restored", "deleted", "unchanged", "kept", "failed") if summary[key]}


BEFORE = {"d/same": b"same", "d/changed": b"old", "d/deleted": b"gone", "d/rewritten": b"equal", "d2/outside": b"old"}
MISTAKE = {"d/changed": b"new", "d/deleted": None, "d/rewritten": b"equal", "d/newer": b"new", "d2/outside": b"new"}
AFTER = {name: data for name, data in (BEFORE | MISTAKE).items() if data is not None}
RESTORED = BEFORE | {"d/newer": b"new", "d2/outside": b"new"}


@pytest.fixture
def versioned(admin, bucket):
    admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", "on")
    return f"ais://{bucket}/team/"


@pytest.fixture
def at(admin, bucket, versioned):
    """Makes the mistake, and returns a time before it."""
    write(admin, bucket, BEFORE)
    moment = after_last_change(admin, versioned)
    write(admin, bucket, MISTAKE)
    return moment


def test_a_dry_run_changes_nothing(folder_user, versioned, at):
    listed = versions(folder_user, versioned)
    old = {v["name"].removeprefix("team/"): v["version"] for v in listed}
    lines = folder_user.orlop("versions", "restore", "-rn", "--delete", "--at", at, versioned + "d/").stdout.splitlines()
    assert lines[1:] == [f"restore {versioned}d/changed version {old['d/changed']}",
                         f"restore {versioned}d/deleted version {old['d/deleted']}", f"delete {versioned}d/newer",
                         "dry run: 2 restored (7 B), 1 deleted, 2 already right, 0 failed"]
    assert versions(folder_user, versioned) == listed


@pytest.mark.parametrize("options", [[], ["--delete"]])
def test_a_user_with_a_prefix_restores_and_undoes(admin, bucket, versioned, at, options):
    owner = admin.add_user(f"--prefix={bucket}/team/d/=rw")
    printed = owner.orlop("versions", "restore", "-r", "--at", at, *options, versioned + "d/").stdout
    assert read(admin, bucket) == {name: data for name, data in RESTORED.items() if not (options and name == "d/newer")}
    assert ("1 kept" in printed) == (not options)

    again = restore(owner, versioned + "d/", printed.splitlines()[0].split()[-1], *options)
    assert counts(again) == {"unchanged": 4, **({} if options else {"kept": 1})} and "undo" not in again

    owner.orlop(*shlex.split(printed.partition("to undo this run: orlop ")[2]))
    assert read(admin, bucket) == AFTER
    assert "no permission" in owner.orlop("versions", "restore", "-r", "--at", at, versioned + "d2/", status=1).stderr


def test_the_undo_quotes_the_name(folder_user, bucket, versioned):
    folder = "it's $(a) \u00e9/"
    write(folder_user, bucket, {folder + "a&b=c": b"data"})
    moment = after_last_change(folder_user, versioned)
    write(folder_user, bucket, {folder + "a&b=c": None})
    undo = restore(folder_user, versioned + folder, moment)["undo"]
    assert read(folder_user, bucket) == {folder + "a&b=c": b"data"}
    subprocess.run(["sh", "-c", undo], env=folder_user.env(), check=True, capture_output=True)
    assert read(folder_user, bucket) == {}


def test_data_without_a_common_checksum_is_compared(admin, bucket, versioned):
    large = bytes(5 << 20)
    write(admin, bucket, {"equal": large, "differs": large, "empty": b""})
    moment = after_last_change(admin, versioned)
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", "checksum.type=none")
    write(admin, bucket, {"equal": large, "differs": large[:-1] + b"x", "empty": b""})
    assert counts(restore(admin, versioned, moment)) == {"restored": 1, "unchanged": 2}
    assert counts(restore(admin, versioned, moment)) == {"unchanged": 3}
    assert read(admin, bucket) == {"equal": large, "differs": large, "empty": b""}


def test_a_multipart_object_is_restored_once(folder_user, bucket, versioned, tmp_path):
    (tmp_path / "large").write_bytes(bytes(range(256)) * 45000)
    folder_user.orlop("put", "--part-size=5MiB", tmp_path / "large", versioned + "large")
    moment = after_last_change(folder_user, versioned)
    write(folder_user, bucket, {"large": None})
    assert [counts(restore(folder_user, versioned, moment)) for _ in range(2)] == [{"restored": 1}, {"unchanged": 1}]


def test_failures_are_named_and_have_one_hint(admin, bucket, versioned, at):
    reader = admin.add_user(f"--bucket={bucket}=ro")
    error = reader.orlop("versions", "restore", "-r", "--at", at, versioned, status=1).stderr
    assert error.count("has no permission") == 3 and error.count("hint:") == 1 and "to continue: orlop versions" in error

    partial = admin.add_user(f"--prefix={bucket}/=ro", f"--prefix={bucket}/team/d2/=rw")
    summary = restore(partial, versioned, at, status=4)
    assert counts(summary) == {"restored": 1, "unchanged": 2, "kept": 1, "failed": 2} and not summary["complete"]


def test_a_read_only_bucket_is_named_once(admin, folder_user, bucket, versioned, at):
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", "access=ro")
    error = folder_user.orlop("versions", "restore", "-r", "--at", at, versioned, status=1).stderr
    assert error.count("the bucket is read-only") == 1 and error.count("access=su") == 1 and "no permission" not in error


def test_a_move_from_a_read_only_bucket_names_its_copy(admin, bucket):
    admin.orlop("bucket", "create", f"ais://{bucket}-to")
    admin.orlop("put", "-", f"ais://{bucket}/a", stdin="one")
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", "access=ro")
    error = admin.orlop("mv", f"ais://{bucket}/a", f"ais://{bucket}-to/a", status=1).stderr
    assert f"ais://{bucket}/a was copied, but not deleted" in error and "read-only" in error
    assert admin.orlop("cat", f"ais://{bucket}-to/a").stdout == "one"


def test_times_and_zones(folder_user, versioned, at):
    def dry_run(time):
        return subprocess.run(["orlop", "--json", "versions", "restore", "-rn", "--at", time, versioned],
                              env=folder_user.env() | {"TZ": "XYZ-05:30"}, capture_output=True, text=True, check=True)

    plain = at.strftime("%Y-%m-%d %H:%M:%S.%f")
    eastern = at.astimezone(datetime.timezone(datetime.timedelta(hours=2))).isoformat()
    for time in plain, plain + " UTC", eastern:
        done = dry_run(time)
        printed = json.loads(done.stdout.splitlines()[-1])["at"]
        assert printed.endswith("Z") and datetime.datetime.fromisoformat(printed) == at
        assert ("it means UTC" in done.stderr and f"--at {printed[:-1]}+05:30" in done.stderr) == (time == plain)


def test_mistakes_change_nothing(folder_user, versioned, at):
    listed = versions(folder_user, versioned)
    for words, status, cause in [
            (["-r", "--at", "2200-01-01", versioned], 2, "2200-01-01T00:00:00Z is in the future"),
            (["-r", "--at", "2026-12-24 06:44 CET", versioned], 2, "offset from UTC"),
            (["-r", "--at", "yesterday", versioned], 2, "2h"),
            (["-r", "--at", "300d", "--delete", versioned], 3, "has no version from before"),
            (["-r", "--at", at, versioned + "mistyped/"], 3, "has no version from before"),
            (["-r", versioned], 2, "requires --at"),
            (["--at", at, versioned], 2, "--at requires -r"),
            (["--delete", versioned + "d/same", "null"], 2, "--delete requires -r"),
            ([versioned + "d/same"], 2, "name a version")]:
        assert cause in folder_user.orlop("versions", "restore", *words, status=status).stderr
    assert versions(folder_user, versioned) == listed


def test_a_bucket_without_versions_is_refused(folder_user, bucket):
    write(folder_user, bucket, {"a": b"data"})
    assert "versioning is off" in folder_user.orlop("versions", "restore", "-r", "--at=0s", f"ais://{bucket}/team", status=1).stderr


@pytest.mark.parametrize("null_is_current", [True, False])
def test_no_restore_destroys_the_version_null(admin, cluster, bucket, versioned, null_is_current):
    def set_versioning(state):
        admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", state)

    write(admin, bucket, {"a": b"first", "b": b"first"})
    first = {v["name"].removeprefix("team/"): v["version"] for v in versions(admin, versioned)}
    moment = after_last_change(admin, versioned)
    set_versioning("suspended")
    write(admin, bucket, {"a": b"only copy", "b": None})
    if not null_is_current:
        set_versioning("on")
        write(admin, bucket, {"a": b"third"})
        set_versioning("suspended")

    for member in cluster.members:
        with admin.wire(member) as w:
            status, _, body = w.request("POST", f"/v1/versions/{bucket}?object=team/a&version={first['a']}")
        assert status == 409 and b"enable versioning" in body
    assert "versioning on" in admin.orlop("versions", "restore", "-r", "--at", moment, versioned, status=1).stderr
    assert admin.orlop("versions", "cat", versioned + "a", "null").stdout == "only copy"

    admin.orlop("versions", "restore", versioned + "b", first["b"])  # The copy replaces only a delete marker.
    assert read(admin, bucket)["b"] == b"first"

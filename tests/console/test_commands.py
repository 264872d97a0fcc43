"""Each command that a page shows is run beside its action, with equal results. The last test takes nodes away."""

import json
import os
import pathlib
import re
import subprocess
import sys
import urllib.parse

import pytest
from playwright.sync_api import expect

import samples
from lib.fixtures import Account
from lib.orlop import Cluster, until


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    """As in conftest.py, and with a master key."""
    keys = tmp_path_factory.mktemp("master") / "keys"
    keys.touch(0o600)
    keys.write_text("ab" * 32 + "\n")
    with Cluster(proxies=0, targets=0, both=3, args=["--loops", 1, "--s3-seal-keys", keys], secure=True) as cluster:
        yield Account(cluster.rebalanced(), "admin", cluster.access.token)


def shell(root, command, folder):
    env = root.env()
    if command.startswith("aws "):
        env = {"PATH": f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(folder), "AWS_CA_BUNDLE": root.ca_file,
               "AWS_ACCESS_KEY_ID": root.s3_key[0], "AWS_SECRET_ACCESS_KEY": root.s3_key[1], "AWS_EC2_METADATA_DISABLED": "true"}
    done = subprocess.run(["bash", "-c", command], env=env, cwd=folder, input="correct horse", capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, f"{command}: {done.stderr}"
    return done.stdout


def request(root, method, path, body=None):
    with root.wire() as wire:
        return wire.expect(wire.request(method, path, body))[2]


def test_the_commands_for_files_do_the_same(tab, root, tmp_path):
    """The page works on the bucket by-page, and its commands on by-hand."""
    def run(command):
        shell(root, command.replace("by-page", "by-hand"), tmp_path)

    def names():
        with root.wire() as wire:
            assert wire.names("by-page") == wire.names("by-hand")
            return wire.names("by-page")

    files = ["holiday/big one.bin", "holiday/day/2.txt", "holiday2", "note.txt"]
    for name in files:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
    for bucket in "by-page", "by-hand":
        root.orlop("mb", bucket)
    tab.open("browse", bucket="by-page", prefix="p/").sees("Nothing here yet")
    for chosen in ["holiday"], ["holiday2", "note.txt"]:
        tab.upload(*(tmp_path / name for name in chosen))
        tab.sees("Uploaded 2 of 2 files")
        run(tab.main.locator(".uploads code").text_content())
        tab.close_uploads()
    assert names() == [f"p/{name}" for name in files]

    tab.click("Download holiday/")
    tab.sees("2 objects")
    (saved := tmp_path / "saved").mkdir()
    shell(root, tab.command(), saved)
    assert tab.unzipped()[1] == {str(file.relative_to(saved)): file.read_bytes() for file in saved.rglob("*") if file.is_file()}
    for name in "holiday/", "note.txt":
        tab.click(f"Select {name}", "checkbox")
    tab.click("Delete selected")
    tab.fill({"Type “delete” to confirm": "delete"})
    run(tab.submit("Delete", "Deleted"))
    assert names() == ["p/holiday2"]
    tab.open("settings", bucket="by-page").click("Delete bucket…")
    tab.fill({"Type “by-page” to confirm": "by-page"})
    run(tab.submit("Delete bucket", "Bucket deleted"))
    assert "by-" not in root.orlop("ls").stdout


POLICY = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:GetObjectAcl", "Resource": "arn:aws:s3:::twin-a/*"}]}
RULES = {"Rules": [
    {"ID": "tagged", "Status": "Disabled", "Filter": {"And": {"Prefix": "1", "Tags": [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": ""}], "ObjectSizeLessThan": 9}},
     "NoncurrentVersionExpiration": {"NoncurrentDays": 2, "NewerNoncurrentVersions": 3}},
    {"ID": "markers", "Status": "Enabled", "Filter": {}, "Expiration": {"ExpiredObjectDeleteMarker": True}},
]}
SETTINGS, ROLE, USER = "bucket settings show twin-a", "role ls --json | grep twin-a", "user ls | grep twin-a | tr -s ' '"
TAGS = "tags show twin-a/x --json"
# The view, the button, the fields or check boxes, the dialog's button, and the command that prints the result.
ACTIONS = [
    ("buckets", "Create bucket", {"Name": "twin-a", "Redundancy": "2"}, "Create", "bucket props show twin-a | grep redundancy"),
    ("settings", "Change redundancy", {"Redundancy": "3"}, "Save", "bucket props show twin-a | grep redundancy"),
    ("settings", "Change versioning", {}, "Enable", SETTINGS),
    ("settings", "Change quota", {"Size in GiB": "1.5", "Objects": "7"}, "Save", "quota ls | grep twin-a"),
    ("settings", "Change policy", {"Policy": json.dumps(POLICY)}, "Save", SETTINGS),
    ("settings", "Add a rule", {"Name": "it's new", "Prefix": "tmp/", "Delete objects after days": "3"}, "Add rule", SETTINGS),
    ("settings", "Remove the rule markers", {}, "Remove", SETTINGS),
    ("object", "Edit tags", {"Key 1": "a b", "Value 1": "c=d"}, "Save", TAGS),
    ("object", "Edit tags", {"Key 1": "-n"}, "Save", TAGS),
    ("object", "Edit tags", {"Key 1": "a=b"}, "Save", TAGS),
    ("object", "Edit tags", {"Key 1": ""}, "Save", TAGS),
    ("browse", "New folder", {"Name": "-new one"}, "Create", "ls ais://twin-a"),
    ("settings", "Change encryption", {"Encrypt new objects": "AES256"}, "Save", SETTINGS),
    ("settings", "Change encryption", {"Encrypt new objects": "aws:kms", "Key name": "named"}, "Save", SETTINGS),
    ("settings", "Change encryption", {"Encrypt new objects": ""}, "Save", SETTINGS),
    ("settings", "Change versioning", {}, "Suspend", SETTINGS),
    ("settings", "Change versioning", {}, "Enable", SETTINGS),
    ("settings", "Change object lock", {"Default retention": "GOVERNANCE", "Days": "7"}, "Save", SETTINGS),
    ("roles", "Add a role", {"Name": "twin-a", "Bucket 1": "ais://twin-a", "All other buckets": "Read"}, "Save", ROLE),
    ("roles", "Edit twin-a", {"Bucket 1": "None", "Description": "less"}, "Save", ROLE),
    ("users", "Add a user", {"User name": "twin-a", "Password": "correct horse", "twin-a": True}, "Save", USER),
    ("users", "Edit twin-a", {"twin-a": False}, "Save", USER),
    ("users", "Disable twin-a", {}, "Disable", USER),
    ("users", "Delete twin-a", {}, "Delete", f"{USER} || true"),
    ("roles", "Delete twin-a", {}, "Delete", f"{ROLE} || true"),
]


def test_the_commands_of_dialogs_do_the_same(tab, root, tmp_path):
    """The page works on twin-a, and its commands on twin-b."""
    def state(command, twin):
        return shell(root, "orlop " + command.replace("twin-a", twin), tmp_path).replace(twin, "twin")

    (tmp_path / "policy.json").write_text(json.dumps(POLICY).replace("twin-a", "twin-b"))
    root.orlop("s3", "kms", "add", "named")
    for view, button, fields, submit, show in ACTIONS:
        if button == "Change quota":
            for twin in "twin-a", "twin-b":
                root.orlop("put", "-", f"ais://{twin}/x", stdin="x")
                root.orlop("bucket", "settings", "set", twin, "lifecycle", json.dumps(RULES))
        before = state(f"{show} || true", "twin-a")
        tab.open("nowhere").sees("no such page")
        tab.open(view, bucket="twin-a", key="x").click(button)
        expect(tab.dialog.get_by_role("button", name=submit, exact=True)).to_be_visible()
        for label, value in fields.items():
            if isinstance(value, bool):
                tab.dialog.get_by_role("checkbox", name=label).set_checked(value)
            else:
                tab.fill({label: value})
        command = tab.submit(submit)
        expect(tab.dialog).to_have_count(0)
        shell(root, command.replace("twin-a", "twin-b"), tmp_path)
        assert before != state(show, "twin-a") == state(show, "twin-b"), command


def test_the_command_that_deletes_a_locked_bucket_does_the_same(tab, root, tmp_path):
    for bucket in "locked-a", "locked-b":
        root.orlop("mb", bucket)
        for setting in "versioning", "object-lock":
            root.orlop("bucket", "settings", "set", bucket, setting, "on")
    tab.open("settings", bucket="locked-a").click("Delete bucket…")
    tab.fill({"Type “locked-a” to confirm": "locked-a"})
    shell(root, tab.submit("Delete bucket", "Bucket deleted").replace("locked-a", "locked-b"), tmp_path)
    assert "locked-" not in root.orlop("ls").stdout


def test_the_commands_for_versions_do_the_same(tab, root, tmp_path):
    def versions(name):
        """The ID and the data of each version, newest first. A delete marker has no data."""
        listed = re.findall(r"<(Version|DeleteMarker)>.*?<VersionId>(.*?)<", request(root, "GET", f"/s3/history?versions&prefix={name}").decode())
        return {id: request(root, "GET", f"/s3/history/{name}?versionId={id}") if kind == "Version" else None for kind, id in listed}

    root.orlop("mb", "history")
    root.orlop("bucket", "settings", "set", "history", "versioning", "on")
    for name in "by-page", "by-hand":
        for data in "1", "2":
            root.orlop("put", "-", f"ais://history/{name}", stdin=data)
        root.orlop("rm", f"ais://history/{name}")
    tab.open("object", bucket="history", key="by-page", tab="versions")
    for row, button, submit, left in [(0, "Delete this version", "Delete", [b"2", b"1"]), (1, "Restore", "Restore", [b"1", b"2", b"1"]),
                                      (1, "Delete this version", "Delete", [b"1", b"1"])]:
        ours, theirs = (list(versions(name))[row] for name in ("by-page", "by-hand"))
        tab.row(ours).get_by_role("button", name=button).click()
        command = tab.submit(submit)
        expect(tab.dialog).to_have_count(0)
        shell(root, command.replace("by-page", "by-hand").replace(ours, theirs), tmp_path)
        assert list(versions("by-page").values()) == list(versions("by-hand").values()) == left, command


def test_the_commands_that_read_and_share_do_the_same(tab, root, tmp_path):
    shard = samples.tar({"one.txt": b"a member"})
    root.orlop("mb", "shared")
    request(root, "PUT", "/s3/shared/d/my%20shard.tar", shard)
    tab.open("object", bucket="shared", key="d/my shard.tar").sees("a member")
    shell(root, tab.main.locator(".command code").text_content(), tmp_path)
    assert tab.download(lambda: tab.click("Download")) == ("my shard.tar", (tmp_path / "my shard.tar").read_bytes())

    tab.click("Share")
    tab.fill({"Valid for": "900"})
    command = tab.submit("Create link")
    for link in tab.dialog.locator(".long code").text_content(), shell(root, command, tmp_path).strip():
        assert tab.page.request.get(link).body() == shard
        assert urllib.parse.parse_qs(link)["X-Amz-Expires"] == ["900"]
    tab.click("Done")


def test_the_commands_for_keys_do_the_same(tab, root, tmp_path):
    """The page works on the keys of `ours`, and its commands on those of `theirs`."""
    def keys(user):
        listed = json.loads(request(root, "GET", "/v1/orlop/s3-keys?details=true"))["keys"]
        return sorted((key for key in listed if key["user"] == user), key=lambda key: int(key["created"]))

    def state(user):
        return [(key.get("policy"), bool(key.get("disabled")), key.get("expires") and round((int(key["expires"]) - int(key["created"])) / 3600e9))
                for key in keys(user)]

    ours, theirs = (root.add_user("--all=ro").name for _ in range(2))
    policy = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]})
    (tmp_path / "policy.json").write_text(policy)
    tab.open("keys")
    for button, fields, submit, count in [
        ("Create a key", {"User": ours, "Expires": "720", "Policy (optional)": policy}, "Create", 1),
        ("Disable KEY", {}, "Disable", 1),
        ("Enable KEY", {}, "Enable", 1),
        ("Rotate KEY", {"The old key stops working": "0"}, "Rotate", 1),
        ("Rotate KEY", {"The old key stops working": "1"}, "Rotate", 2),
        ("Delete KEY", {}, "Delete", 1),
    ]:
        before = keys(ours)
        our_key, their_key = (keys(user)[-1]["access_key"] if before else "KEY" for user in (ours, theirs))
        tab.click(button.replace("KEY", our_key))
        tab.fill(fields)
        command = tab.submit(submit)
        if fields:
            tab.click("Done")
        expect(tab.dialog).to_have_count(0)
        shell(root, command.replace(our_key, their_key).replace(ours, theirs), tmp_path)
        assert keys(ours) != before and len(keys(ours)) == count and state(ours) == state(theirs), command


def test_the_command_for_a_role_keeps_an_unchanged_policy(tab, root, tmp_path):
    root.orlop("role", "add", "folder", "--prefix", "train/a=ro")
    tab.open("roles").click("Edit folder")
    tab.fill({"Description": "one folder"})
    shell(root, tab.command(), tmp_path)
    tab.click("Cancel")
    role = json.loads(request(root, "GET", "/v1/authn/roles/folder"))
    assert role["desc"] == "one folder" and "train/a/*" in json.dumps(role["policy"])


def test_the_commands_for_jobs_do_the_same(tab, root, tmp_path):
    def jobs(kind):
        rows = map(str.split, root.orlop("job", "ls").stdout.splitlines())
        return {row[0]: row[2] for row in rows if row[1] == kind}

    tab.open("jobs")
    for kind in "scrub", "rebalance", "cleanup-store", "lifecycle":
        def finished(count):
            until(f"{count} more of {kind}", lambda: [state for id, state in jobs(kind).items() if id not in earlier] == ["finished"] * count)

        earlier = jobs(kind)
        tab.click("Start a job")
        tab.fill({"Job": kind})
        command = tab.submit("Start", "Job started")
        finished(1)
        shell(root, command, tmp_path)
        finished(2)

    def endless_job():
        value = {"template": "{1..9000000}", "num-workers": -1}
        return request(root, "DELETE", "/v1/buckets/endless", json.dumps({"action": "delete-listrange", "value": value})).decode()

    root.orlop("mb", "endless")
    ours = endless_job()
    tab.row(ours).get_by_role("button", name="Stop…").click()
    command = tab.submit("Stop", "Job stopped")
    theirs = endless_job()
    shell(root, command.replace(ours, theirs), tmp_path)
    for job in ours, theirs:
        expect(tab.row(job).locator(".badge")).to_have_text("Stopped")


def test_the_commands_for_nodes_do_the_same(tab, root, tmp_path):
    """The page changes a node and changes it back. Its commands then pass through the same states."""
    def members():
        return json.loads(request(root, "GET", "/v1/orlop/cluster"))["members"]

    def state():
        if rebalances:
            root.orlop("cluster", "rebalance", "status", "--wait")
        disks = json.loads(request(root, "GET", "/v1/cluster?what=mountpaths"))["targets"].get(node["target"], {})
        return [(m["proxy_flags"], m["target_flags"]) for m in members() if m["id"] == node["id"]], disks.get("disabled") or [], disks.get("waiting_dd") or []

    def settled():
        def lacks_the_mark(flags):  # The primary marks a node in maintenance (4) shortly after its rebalance (16).
            return any(target & 20 == 4 for _, target in flags)

        return until("the node to settle", lambda: not (now := state())[2] and not lacks_the_mark(now[0]) and now)

    def press(id, button, submit):
        tab.main.locator("section").filter(has_text=id).get_by_role("button", name=button, exact=True).first.click()
        confirms = submit in ("Decommission", "Declare lost")
        if confirms:
            tab.fill({f"Type “{id}” to confirm": id})
        if submit == "Declare lost":
            tab.sees("No object was found that only this node stores")
        command = tab.submit(submit)
        expect(tab.dialog).to_have_count(0)
        return command + " --force" * confirms  # instead of confirming at the terminal

    node = next(m for m in members() if not m["primary"] and m["port"] != root.cluster.members[0].cluster_port)
    tab.open("nodes")
    for steps in [
        [("Disable…", "Disable"), ("Enable…", "Enable")],
        [("Maintenance…", "Start maintenance"), ("End maintenance…", "End maintenance")],
        [("Decommission…", "Decommission"), ("Cancel decommission…", "Return to service")],
    ]:
        rebalances = steps[0][1] != "Decommission"
        if not rebalances:
            root.orlop("config", "set", "rebalance.enabled=false")  # so that the node stays until the decommission is cancelled
        before = settled()
        done = [(press(node["id"], *step), settled()) for step in steps]
        assert done[0][1] != before == done[1][1]
        for command, result in done:
            shell(root, command, tmp_path)
            assert settled() == result, command

    root.orlop("config", "set", "rebalance.enabled=true")
    extra = [root.cluster.join("target") for _ in range(2)]
    root.cluster.rebalanced()
    ours, theirs = (next(m["id"] for m in members() if m["port"] == one.cluster_port) for one in extra)
    for one in extra:
        one.kill()
    until("both to be down", lambda: sum(not m["up"] for m in members()) == 2)
    shell(root, press(ours, "Declare lost…", "Declare lost").replace(ours, theirs), tmp_path)
    until("both to be gone", lambda: not {ours, theirs} & {m["id"] for m in members()})

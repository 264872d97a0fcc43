"""The overview, bucket settings, users, roles, keys and jobs; and what a restricted user sees."""

import base64
import hashlib
import itertools
import json
import re
import threading
from unittest import mock

import pytest
from playwright.sync_api import expect

from bed import PASSWORD, orlop
from lib.cluster import Gateway
from lib.orlop import Follower, until
from lib.signer import Request


def test_overview(admin, bed):
    stop = threading.Event()

    def read():
        with Follower(bed.cluster.members[1].port) as wire:
            while not stop.wait(0.1):
                wire.request("GET", "/s3/landscapes/audio/wind.wav", None, {"Authorization": f"Bearer {bed.token}"})

    reader = threading.Thread(target=read)
    reader.start()
    try:
        admin.open().sees("Your data is safe", "3 of 3", "6 disks in service", "free of", "Usable space", "An estimate of how much more data fits")
        expect(admin.main.locator(".chart-legend .get strong")).to_have_text([re.compile(r"^[1-9].* KiB/s"), re.compile(r"[1-9].* ms")])
    finally:
        stop.set()
        reader.join()
    expect(admin.row("landscapes")).to_contain_text("3 copies24")
    admin.check("overview")
    admin.click("Full check")
    expect(admin.dialog).to_contain_text("Your data is safe")


def test_system_buckets_come_last(admin, bed):
    bed.wire.expect(bed.request("POST", "/s3/landscapes/unfinished?uploads"), 200)
    options = admin.open("can").main.get_by_label("Bucket").locator("option")
    expect(options.last).to_have_text(re.compile(r"^ais://\.sys"))
    expect(admin.main.get_by_label("Bucket")).to_have_value(re.compile(r"^ais://\w"))
    expect(admin.open().main.get_by_role("group", name="Buckets").get_by_role("row").nth(1)).not_to_contain_text(".sys")
    bed.orlop("uploads", "rm", "ais://landscapes/unfinished")


def test_overview_counts_batches(admin, bed):
    """The page's own rates, times their intervals, add up to the bytes of the batch."""
    size = len(bed.s3("GET", "landscapes", "shards/train-000.tar"))
    admin.open().sees("Your data is safe")

    def rates():
        return admin.page.evaluate("import('./lib/cluster.js').then(async m => (await m.loadNodes(new AbortController().signal)).rates)")

    def shown():
        return sum(b["get"]["bytes"] * (b["at"] - a["at"]) / 1000 for a, b in itertools.pairwise(rates()) if a["at"] >= since)

    began = admin.page.evaluate("Date.now()")
    since = until("a new rate", lambda: [rate for rate in rates() if rate["at"] > began])[0]["at"]
    bed.orlop("get-batch", "ais://landscapes", "/dev/null", *["shards/train-000.tar"] * 20)
    until("the bytes of the batch", lambda: shown() == pytest.approx(20 * size, rel=0.1))
    gateway = Gateway(bed.cluster, 3, bed.orlop("cluster", "token", "--role=gateway").split()[0])
    with mock.patch.object(bed.cluster, "args", bed.cluster.args[:-2]):  # Gateways run no ETL.
        gateway.start()
    try:
        orlop(gateway.node.url, "get-batch", "ais://landscapes", "/dev/null", *["shards/train-000.tar"] * 20, token=bed.token)
        until("the bytes of the gateway's batch", lambda: shown() == pytest.approx(40 * size, rel=0.1))
    finally:
        gateway.stop()
    kinds = admin.page.evaluate("import('./lib/cluster.js').then(async m => (await m.loadJobs(false)).map(job => job.kind))")
    assert "get-batch" not in kinds and "get-batch" in bed.orlop("job", "ls", "--json")


def test_overview_shows_replication(admin, bed):
    bed.create("standby")
    bed.orlop("replication", "demote", "ais://standby", "--force")
    admin.open("buckets").open().sees("Replication")
    expect(admin.row("ais://standby")).to_contain_text("Read-only replica")
    bed.wire.expect(bed.request("DELETE", "/s3/standby"), 204)


def test_bucket_settings(admin, bed):
    def change(setting, fields, button, done):
        admin.click(f"Change {setting}")
        expect(admin.dialog).to_be_visible()
        admin.fill(fields)
        return admin.submit(button, done)

    def shows(setting, text):
        expect(admin.main.locator(".setting").filter(has=admin.page.get_by_role("heading", name=setting))).to_contain_text(text)

    admin.open("buckets").click("Create bucket")
    admin.fill({"Name": "no good", "Redundancy": "2"})
    admin.click("Create")
    expect(admin.dialog.get_by_role("alert")).to_contain_text("name is invalid")
    admin.fill({"Name": "archive"})
    admin.sees("1 TB of data takes 2 TB of disk space and survives the loss of 1 node.")
    admin.check("create")
    assert admin.submit("Create", "Bucket created") == "orlop bucket create ais://archive -p redundancy=2"
    admin.click("Settings of archive", "link")
    shows("Redundancy", "2 copies")
    change("redundancy", {"Redundancy": "2+1"}, "Save", "Redundancy changed")
    change("versioning", {}, "Enable", "Versioning enabled")
    change("object lock", {"Default retention": "GOVERNANCE", "Days": "7"}, "Save", "Object Lock saved")
    change("encryption", {"Encrypt new objects": "AES256"}, "Save", "Encryption saved")
    assert "--size 2GiB" in change("quota", {"Size in GiB": "2"}, "Save", "Quota saved")
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::archive/*"}]}
    admin.click("Change policy")
    admin.fill({"Policy": "{"})
    admin.click("Save")
    admin.sees("not valid JSON")
    admin.fill({"Policy": json.dumps(policy)})
    admin.sees("gives access to clients without credentials")
    admin.submit("Save", "Policy saved")
    for name, fields in [("logs", {"Prefix": "logs/", "Delete objects after days": "30"}), ("<old> & gone", {"Delete older versions after days": "9"})]:
        admin.click("Add a rule")
        admin.fill({"Name": name, **fields})
        admin.sees("This also deletes existing")
        admin.submit("Add rule", "Rule added")
    for setting, text in [("Redundancy", "takes 1.5 TB"), ("Versioning", "Enabled"), ("Object Lock", "7 days in governance mode"),
                          ("Encryption", "With the master key"), ("Policy", "Public"), ("Quota", "of 2.0 GiB")]:
        shows(setting, text)
    admin.sees("Delete objects after 30 days", "Delete older versions after 9 days")
    admin.check("settings")
    admin.click("Remove the rule logs")
    admin.submit("Remove", "Rule removed")
    for query, text in [("versioning", b"Enabled"), ("object-lock", b"<Days>7<"), ("encryption", b"AES256"), ("policy", b"s3:GetObject"), ("lifecycle", b"&lt;old&gt;")]:
        assert text in bed.s3("GET", "archive", query=f"?{query}")
    assert b"logs/" not in bed.s3("GET", "archive", query="?lifecycle")

    bed.orlop("cluster", "rebalance", "status", "--wait")
    admin.click("Delete bucket…")
    admin.fill({"Type “archive” to confirm": "archive"})
    admin.submit("Delete bucket", "Bucket deleted")
    bed.s3("HEAD", "archive", status=404)
    bed.create("doomed", {"a": b"12345"})
    admin.open("settings", bucket="doomed").sees("3 copies")
    admin.click("Delete bucket…")
    admin.sees("with 1 object (5 B). It cannot be undone.")
    admin.fill({"Type “doomed” to confirm": "doomed"})
    admin.submit("Delete bucket", "Bucket deleted")
    bed.s3("HEAD", "doomed", status=404)


def test_users_roles_and_keys(admin, bed):
    def role(name):
        return json.loads(bed.request("GET", f"/v1/authn/roles/{name}")[2])

    admin.open("roles").click("Add a role")
    admin.fill({"Name": "writers", "Description": "<b>Write</b> checkpoints", "Bucket 1": "ais://checkpoints",
                "Access to bucket 1": "Read and write", "All other buckets": "Read", "OpenID Connect groups": "ml\nops"})
    admin.check("role")
    assert "--bucket checkpoints=rw --all ro --group ml --group ops" in admin.submit("Save", "Role saved")
    bed.orlop("role", "add", "same", "--bucket", "checkpoints=rw", "--all", "ro", "--group", "ml", "--group", "ops", "--desc", "<b>Write</b> checkpoints")
    assert role("writers") == {**role("same"), "name": "writers"}
    bed.orlop("role", "set", "same", "--bucket", "checkpoints=GET,PUT", "--bucket", "teams=su", "--all", "rw,CREATE-BUCKET", "--prefix", "landscapes/a=ro")
    admin.open("users").open("roles")
    for name in ("vision", "same"):  # saving the same description loses nothing
        before = role(name)
        admin.click(f"Edit {name}")
        admin.submit("Save", "Nothing was changed")
        admin.click(f"Edit {name}")
        admin.fill({"Description": "other"})
        admin.fill({"Description": before.get("desc", "")})
        admin.submit("Save", "Role saved")
        assert role(name) == before
    admin.check("roles")
    admin.click("Edit same")
    admin.fill({"Policy (optional)": ""})
    admin.submit("Save", "Role saved")
    assert "policy" in before and "policy" not in role("same")

    admin.click("Users", "link")
    admin.click("Add a user")
    admin.fill({"User name": "bob", "Password": PASSWORD})
    admin.dialog.get_by_label("writers").check()
    assert admin.submit("Save", "User saved") == "orlop user add bob --role writers --password-file -"
    bob = bed.login("bob")
    orlop(bed.url, "put", "-", "ais://checkpoints/by-bob", token=bob, stdin="x")
    admin.check("users")
    admin.row("bob").get_by_role("link", name="Permissions").click()
    admin.fill({"Bucket": "ais://landscapes"})
    admin.click("Check")
    expect(admin.row("Read objects").locator(".badge")).to_have_text(["Allowed", "Allowed"])
    expect(admin.row("Write objects").locator(".badge")).to_have_text(["Denied", "Denied"])
    admin.check("permissions")

    admin.click("Access keys", "link")
    admin.click("Create a key")
    admin.fill({"User": "bob", "Expires": "720"})
    admin.submit("Create")
    admin.sees("It is not shown again")
    access, secret = admin.dialog.locator("code").all_text_contents()
    admin.click("Done")

    def status():
        return Request(bed.url, "GET", "/s3/checkpoints/by-bob").sign(access, secret).send()[0]

    assert status() == 200
    admin.check("keys")
    admin.click(f"Delete {access}")
    admin.submit("Delete", "Key deleted")
    assert status() == 403

    admin.click("Roles", "link")
    admin.click("Delete writers")
    admin.sees("Its users: bob.")
    admin.submit("Delete", "Role deleted")
    admin.click("Users", "link")
    admin.click("Edit bob")
    admin.dialog.get_by_label("vision").check()
    admin.submit("Save", "User saved")
    expect(admin.row("bob")).to_contain_text("vision")
    admin.click("Delete bob")
    admin.submit("Delete", "User deleted")
    assert "bob" not in bed.orlop("user", "ls")


def test_jobs(admin, bed):
    admin.open("jobs").click("Start a job")
    assert admin.submit("Start", "Job started") == "orlop job start scrub"
    expect(admin.row("scrub")).to_contain_text("Done")

    # Real jobs end too soon to be watched, so the real response is changed to one from the middle of the job.
    def halfway(route):
        targets = route.fetch().json()
        started = admin.page.evaluate("new Date(Date.now() - 600_000).toISOString()")
        for part in (part for parts in targets.values() for part in parts if part["kind"] == "scrub"):
            part.update({"start-time": started, "end-time": "0001-01-01T00:00:00Z", "total-objs": "4000"})
            part["stats"]["loc-objs"] = "1000"
        route.fulfill(json=targets)

    admin.page.route("**/cluster?what=qryxstats", halfway)
    expect(admin.row("scrub")).to_contain_text(re.compile(r"3,000 of 12,000 objects.* about 3\d min left"))
    expect(admin.row("scrub").get_by_role("progressbar")).to_have_attribute("aria-valuenow", "25")
    admin.check("jobs")
    admin.click("Stop…")
    expect(admin.dialog).to_be_visible()
    admin.page.unroute_all(behavior="wait")
    admin.submit("Stop")
    expect(admin.dialog.get_by_role("alert")).to_contain_text("had already ended")


def test_restricted_user(tabs, bed, tmp_path):
    alice = tabs(bed.url, color_scheme="dark").sign_in(bed.login("alice"))
    alice.sees("All nodes and disks are up", "3 of 3")
    expect(alice.page.get_by_role("navigation").get_by_role("link")).to_have_text(["Overview", "Buckets", "Nodes", "Jobs", "Permissions", "Access keys"])
    alice.check("restricted-overview")
    for view, params in [("users", {}), ("browse", {"bucket": "checkpoints"}), ("settings", {"bucket": "checkpoints"}),
                         ("object", {"bucket": "teams", "key": "speech/notes.txt"})]:
        alice.open("nowhere").sees("no such page")
        alice.open(view, **params).sees("You do not have permission")
    alice.open("nodes").sees("Primary")
    expect(alice.main.get_by_role("button")).to_have_count(0)
    alice.open("buckets").click("Count objects")
    expect(alice.row("landscapes")).to_contain_text("24")
    expect(alice.row("teams").get_by_role("cell").nth(1)).to_have_text("–")
    alice.sees("you may list only a part of it")
    expect(alice.row("checkpoints")).to_have_count(0)

    alice.open("object", bucket="landscapes", key="shards/train-000.tar").sees("30 samples", "coast at dusk")
    alice.open("browse", bucket="landscapes").sees("No write access")
    assert alice.download(lambda: alice.click("Download README.md"))[1] == bed.objects["landscapes"]["README.md"]
    alice.click("Delete README.md")
    alice.click("Delete")
    expect(alice.dialog.get_by_role("alert")).to_contain_text("Access Denied", ignore_case=True)
    alice.open("settings", bucket="landscapes").click("Change versioning")
    alice.click("Enable")
    expect(alice.dialog.get_by_role("alert")).to_contain_text("Access Denied", ignore_case=True)

    alice.open("browse", bucket="teams", prefix="speech/").sees("type it into the search field")
    alice.check("forbidden")
    alice.open("browse", bucket="teams").sees("you have access to these", "Read and write")
    alice.check("own-folders")
    alice.page.get_by_role("link", name="vision/").click()
    alice.sees("notes.txt")
    alice.open("browse", bucket="teams").sees("you have access to these")
    alice.fill({"Search by prefix": "vision/"})
    alice.sees("vision/notes.txt")
    (tmp_path / "found.txt").write_text("found")
    with alice.page.expect_file_chooser() as chooser:
        alice.click("Upload files")
    chooser.value.set_files(tmp_path / "found.txt")
    alice.sees("Uploaded 1 of 1 file")
    assert bed.s3("GET", "teams", "vision/found.txt") == b"found"
    bed.s3("DELETE", "teams", "vision/found.txt", status=204)
    alice.page.reload()
    alice.click("vision/notes.txt", "link")
    alice.sees("ours")
    alice.click("vision", "link")
    (tmp_path / "mine.txt").write_text("mine")
    with alice.page.expect_file_chooser() as chooser:
        alice.click("Upload files")
    chooser.value.set_files(tmp_path / "mine.txt")
    alice.sees("Uploaded 1 of 1 file")
    assert bed.s3("GET", "teams", "vision/mine.txt") == b"mine"
    alice.click("Delete mine.txt")
    alice.submit("Delete", "Deleted")
    alice.click("Permissions", "link")
    alice.fill({"Bucket": "ais://teams", "Object or prefix": "vision/a"})
    alice.click("Check")
    expect(alice.row("Write objects")).to_contain_text("Allowed")


def test_user_without_a_role(tabs, bed):
    bed.orlop("user", "add", "guest", "--prefix", "teams/vision/=ro", "--password-file", "-", stdin=PASSWORD)
    guest = tabs(bed.url)
    guest.page.clock.install()
    guest.sign_in(bed.login("guest")).sees("Open a bucket by its name")
    guest.check("no-role")
    guest.requests.clear()
    with guest.page.expect_response(lambda response: "what=qryxstats" in response.url) as jobs:
        guest.page.clock.run_for(60_000)
    assert jobs.value.status == 200, "every user may list their own jobs"
    guest.open("buckets").sees("Create bucket", "Your buckets", "teams", "Open a bucket by its name")
    assert {r.url for r in guest.requests if "/v1/cluster" in r.url} == {jobs.value.url}, "refused requests were repeated"
    guest.fill({"Bucket or folder": "s3://teams/vision/"})
    guest.click("Open")
    guest.click("notes.txt", "link")
    guest.sees("ours")
    bed.orlop("user", "rm", "guest")


def test_deleting_yourself_needs_confirmation(admin):
    admin.open("users").click("Delete root")
    expect(admin.dialog).to_contain_text("You are signed in as this user")
    expect(admin.dialog.get_by_role("button", name="Delete", exact=True)).to_be_disabled()


def test_lifecycle_filters_are_shown(admin, bed):
    bed.create("filtered")
    rule = b"""<LifecycleConfiguration><Rule><ID>temporary</ID><Status>Enabled</Status>
        <Filter><And><Tag><Key>tmp</Key><Value>1</Value></Tag><ObjectSizeGreaterThan>2048</ObjectSizeGreaterThan></And></Filter>
        <NoncurrentVersionExpiration><NoncurrentDays>2</NoncurrentDays><NewerNoncurrentVersions>3</NewerNoncurrentVersions></NoncurrentVersionExpiration>
        </Rule></LifecycleConfiguration>"""
    bed.s3("PUT", "filtered", body=rule, headers={"Content-MD5": base64.b64encode(hashlib.md5(rule).digest()).decode()}, query="?lifecycle")
    admin.open("settings", bucket="filtered").sees("Tagged tmp=1", "Larger than 2.0 KiB", "Keep the newest 3 older versions")
    expect(admin.row("temporary")).not_to_contain_text("All objects")


def test_narrow_screen_theme_and_keyboard(admin):
    admin.page.set_viewport_size({"width": 380, "height": 760})
    admin.click("Switch between light and dark")
    assert admin.page.evaluate("getComputedStyle(document.body).backgroundColor") == "rgb(12, 15, 21)"
    for view, params, text in [("overview", {}, "3 of 3"), ("browse", {"bucket": "landscapes"}, "labels.csv"), ("nodes", {}, "Primary"),
                               ("object", {"bucket": "landscapes", "key": "labels.csv"}, "18 rows"), ("settings", {"bucket": "teams"}, "No rules")]:
        admin.open(view, **params).sees(text)
        admin.check(f"narrow-{view}")
    admin.click("Switch between light and dark")
    admin.page.set_viewport_size({"width": 1360, "height": 860})

    admin.open("buckets").sees("landscapes")
    expect(admin.main).to_be_focused()
    for key in ("Tab", "Enter"):
        admin.page.keyboard.press(key)
    expect(admin.dialog.get_by_label("Name")).to_be_focused()
    admin.page.keyboard.press("Escape")
    expect(admin.page.get_by_role("button", name="Create bucket")).to_be_focused()
    admin.page.keyboard.press("Enter")
    expect(admin.dialog.get_by_label("Name")).to_be_focused()
    admin.page.keyboard.type("typed\n")
    expect(admin.row("typed")).to_be_visible()

"""A button changes only what it names, and a page that was left open undoes no change that was made elsewhere."""

import json

import pytest
from playwright.sync_api import expect

CONFLICT = "changed elsewhere"


def test_replace_concerns_one_upload(tab, root, tmp_path):
    files = [tmp_path / name for name in ("doc.txt", "keep.txt")]
    for file in files:
        file.write_text("new")
    for bucket in "prod", "scratch":
        root.orlop("mb", bucket)
        for file in files:
            root.orlop("put", "-", f"ais://{bucket}/d/{file.name}", stdin="old")
        tab.open("browse", bucket=bucket, prefix="d/").sees(bucket, "keep.txt")
        tab.upload(*files)
    prod, scratch = (tab.main.get_by_role("group", name=f"Upload to ais://{bucket}/d/") for bucket in ("prod", "scratch"))
    expect(scratch).to_contain_text("Replacing an object in ais://scratch/d/")
    tab.check("replace")
    scratch.get_by_role("button", name="Skip keep.txt").click()
    scratch.get_by_role("button", name="Replace 1 object").click()
    expect(scratch).to_contain_text("Uploaded 1 of 2 files")
    prod.get_by_role("button", name="Skip 2 files").click()
    expect(tab.main.get_by_role("button", name="Replace")).to_have_count(0)
    stored = [root.orlop("cat", f"ais://{bucket}/d/{file.name}").stdout for bucket in ("prod", "scratch") for file in files]
    assert stored == ["old", "old", "new", "old"]
    tab.close_uploads()


@pytest.fixture(scope="module")
def run(root):
    def run_line(line):
        return root.orlop(*line.split(), stdin="correct horse").stdout

    for line in "mb train", "mb secret", "put - train/x", "role add one", "role add two":
        run_line(line)
    return run_line


def test_an_open_page_gives_no_revoked_access_back(tab, root, run):
    def may(access, bucket):
        return root.orlop("can", "ann", access, f"ais://{bucket}", status=None).returncode == 0

    run("role add team --bucket train=ro --bucket secret=rw")
    run("role add spy --bucket secret=ro")
    run("user add ann --role team --role spy")
    tab.open("roles").sees("ais://secret: Read and write")
    run("role set team --bucket train=ro")
    tab.click("Edit team")
    tab.fill({"Access to bucket 1": "Read and write"})
    tab.submit("Save", "Role saved")
    assert may("PUT", "train") and not may("PUT", "secret")

    tab.open("users").sees("spy")
    run("user set ann --role team")
    tab.click("Edit ann")
    tab.dialog.get_by_role("checkbox", name="one", exact=True).check()
    tab.submit("Save", "User saved")
    expect(tab.row("ann").locator(".badge")).to_have_count(2)
    assert not may("GET", "secret")


def policy(action):
    statement = {"Effect": "Deny", "Principal": "*", "Action": action, "Resource": "arn:aws:s3:::train/private/*"}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]}, separators=(",", ":"))


@pytest.mark.parametrize("view,button,fields,meanwhile,state", [
    ("roles", "Edit one", {"Description": "ML"}, "role set one --bucket train=ro", "role ls --json"),
    ("users", "Edit bea", {"New password": "another horse"}, "user set bea --role two", "user ls"),
    ("settings", "Change quota", {"Objects": "7"}, "quota set ais://train --size 12345", "quota ls"),
    ("settings", "Change policy", {"Policy": policy("s3:PutObject")}, f"bucket settings set train policy {policy('s3:GetObject')}", "bucket settings show train"),
    ("object", "Edit tags", {"Key 1": "ours"}, "tags set ais://train/x theirs=1", "tags show ais://train/x"),
], ids=["role", "user", "quota", "policy", "tags"])
def test_a_change_behind_an_open_dialog_is_a_conflict(tab, run, view, button, fields, meanwhile, state):
    if view == "users":
        run("user add bea --role one")
    tab.open(view, bucket="train", key="x").click(button)
    tab.fill(fields)
    run(meanwhile)
    before = run(state)
    tab.click("Save")
    expect(tab.dialog.get_by_role("alert")).to_contain_text(CONFLICT)
    assert run(state) == before


def test_a_changed_lifecycle_rule_is_not_reported_as_removed(tab, run):
    def expire(days):
        rule = {"ID": "r", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": days}}
        run("bucket settings set secret lifecycle " + json.dumps({"Rules": [rule]}, separators=(",", ":")))

    expire(30)
    tab.open("settings", bucket="secret").sees("after 30 days")
    expire(7)
    tab.click("Remove the rule r")
    tab.submit("Remove")
    expect(tab.dialog.get_by_role("alert")).to_contain_text(CONFLICT)
    tab.click("Cancel")
    tab.sees("after 7 days")
    tab.click("Remove the rule r")
    tab.submit("Remove", "Rule removed")
    assert "tmp/" not in run("bucket settings show secret")

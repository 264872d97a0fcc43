"""Permissions, Jobs and the overview agree with what the cluster does. The last tests take nodes away."""

import json
import re

import pytest
from playwright.sync_api import expect

from lib.orlop import until


def ask(tab, user, bucket, **fields):
    tab.open("nowhere").sees("no such page")
    tab.open("can", user=user.name).fill({"Bucket": f"ais://{bucket}", "Object or prefix": "a/x"})
    tab.fill(fields)
    tab.click("Check")
    return tab.row("Read objects")


def reads(user, bucket):
    """The badges that real requests of both APIs deserve."""
    with user.wire() as wire:
        return [{200: "Allowed", 403: "Denied"}[wire.request("GET", f"{api}/{bucket}/a/x")[0]] for api in ("/v1/objects", "/s3")]


CONDITIONS = [
    ("Deny", {"Bool": {"aws:SecureTransport": "true"}}, "Denied"),
    ("Deny", {"Bool": {"aws:SecureTransport": "false"}}, "Allowed"),
    ("Deny", {"NotIpAddress": {"aws:SourceIp": "127.0.0.0/8"}}, "Allowed"),
    ("Deny", {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}, "Denied"),
    ("Allow", {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}, "Allowed"),
    ("Allow", {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}, "Denied"),
]


@pytest.mark.parametrize("number", range(len(CONDITIONS)))
def test_permissions_agree_with_real_requests(tab, root, number):
    (effect, condition, outcome), bucket = CONDITIONS[number], f"guarded{number}"
    root.orlop("mb", bucket)
    root.orlop("put", "-", f"ais://{bucket}/a/x", stdin="x")
    user = root.add_user(*([f"--bucket={bucket}=rw"] if effect == "Deny" else []))
    statement = {"Effect": effect, "Principal": {"AWS": user.name}, "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*", "Condition": condition}
    root.orlop("bucket", "settings", "set", bucket, "policy", json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    assert reads(user, bucket) == [outcome] * 2
    expect(ask(tab, user, bucket).locator(".badge")).to_have_text(["Depends"] * 2)
    row = ask(tab, user, bucket, **{"Client’s address": "127.0.0.1", "Client uses TLS": "true"})
    expect(row.locator(".badge")).to_have_text([outcome] * 2)
    said = root.orlop(*tab.main.locator(".command code").text_content().split()[1:], status=int(outcome == "Denied"))
    assert "decided differently" not in said.stdout


def test_permissions_name_the_rule(tab, root):
    for bucket in "train", "other":
        root.orlop("mb", bucket)
    user = root.add_user("--bucket=train=ro")
    root.orlop("role", "add", "wide", "--all=su")
    root.orlop("user", "set", user.name, "--role", user.name, "--role", "wide")
    expect(ask(tab, user, "train").locator("td small .name")).to_have_text([f"The rule for ais://train in role {user.name} permits it"] * 2)
    overridden = f"The rule for ais://train in role {user.name} overrides the rule for all other buckets in role wide"
    expect(tab.row("Write objects").locator("td small .name")).to_have_text([overridden] * 2)
    tab.check("rules")
    expect(ask(tab, user, "other")).to_contain_text("The rule for all other buckets in role wide permits it")
    ask(tab, user, "other", Action="s3:GetBucketTagging")
    expect(tab.row("s3:GetBucketTagging")).to_contain_text(re.compile("Only S3 has this action.*Allowed"))


def test_permissions_name_a_denied_folder(tab, root):
    root.orlop("mb", "office")
    user = root.add_user("--bucket=office=rw")
    statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::office/data/hr/*"}
    root.orlop("bucket", "settings", "set", "office", "policy", json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    for place, verdict in {"data/hr/": "Denied", "data/it/": "Allowed", "": "Partly allowed", "data/": "Partly allowed"}.items():
        row = ask(tab, user, "office", **{"Object or prefix": place, "Client uses TLS": "true"})
        expect(row.locator(".badge")).to_have_text([verdict] * 2)
        expect(tab.row("Write objects").locator(".badge")).to_have_text(["Allowed"] * 2)
        root.orlop("can", user.name, "GET", f"ais://office/{place}", status=int(verdict != "Allowed"))
    expect(row).to_contain_text("Except data/hr/:")
    tab.sees("ais://office/data/, with TLS")
    tab.check("partly-allowed")


@pytest.fixture(scope="module")
def many(root):
    root.orlop("mb", "many")
    with root.wire() as wire:
        for n in range(60):
            wire.expect(wire.put("many", str(n), b"x"))
    return "ais://many"


def test_a_failed_copy_says_so(tab, root, many):
    root.orlop("mb", "small")
    root.orlop("quota", "set", "ais://small", "--objects", "2")
    job = root.json("bucket", "cp", many, "ais://small")["job"]
    root.orlop("job", "wait", job, status=1)
    row = tab.open("jobs").row(job)
    expect(row.locator(".badge.bad")).to_have_text("Failed")
    expect(row).to_contain_text(re.compile("ais://many → ais://small.*quota", re.S))


@pytest.mark.parametrize("cause", ["permission", "request"])
def test_only_a_deliberate_stop_is_called_stopped(tab, root, cause):
    root.orlop("mb", cause)
    user = root.add_user(f"--bucket={cause}=rw")
    endless = {"action": "delete-listrange", "value": {"template": "{1..9000000}", "num-workers": -1}}
    with user.wire() as wire:
        job = wire.expect(wire.request("DELETE", f"/v1/buckets/{cause}", json.dumps(endless)))[2].decode()
    if cause == "request":
        user.orlop("job", "stop", job)
    else:
        root.orlop("bucket", "props", "set", f"ais://{cause}", "access=ro")
    root.orlop("job", "wait", job, status=1)
    expect(tab.open("jobs").row(job).locator(".badge")).to_have_text("Stopped" if cause == "request" else "Failed")


def test_one_object_is_singular(root):
    root.orlop("mb", "lone")
    root.orlop("put", "-", "ais://lone/x", stdin="x")
    root.orlop("bucket", "cp", "ais://lone", "ais://lone-copy", "--wait")
    assert re.search(r" 1 object, .*ais://lone ", root.orlop("job", "ls").stdout)


def test_a_finished_job_keeps_its_count(tab, root, many):
    def counted():
        expect(tab.open("jobs").row(job)).to_contain_text(re.compile(r"Done\s*60 objects"))
        assert re.search(rf"{job} +copy-bck +finished .*\b60\b", root.orlop("job", "ls").stdout)
        tab.open("nowhere").sees("no such page")

    job = root.json("bucket", "cp", many, "ais://whole")["job"]
    root.orlop("job", "wait", job)
    with root.wire() as wire:
        until("the job's document", lambda: json.loads(wire.request("GET", "/v1/cluster?what=status", json.dumps({"id": job}))[2])["end_time"])
    counted()
    victim = root.cluster.members[2]
    victim.kill()
    until("the node to be down", lambda: "is down" in root.orlop("health", status=None).stdout)
    counted()
    expect(tab.open().row("many")).to_contain_text("2 copies instead of 3 (1 target down)")
    assert "3 copies" not in " ".join(tab.main.get_by_role("row").all_inner_texts())
    tab.check("copies-down")
    victim.start()
    root.cluster.rebalanced()
    counted()
    expect(tab.open("jobs").row("rebalance").first.locator(".badge")).to_have_text("Done")
    assert "Failed" not in tab.row("rebalance").locator(".badge").all_text_contents()

    def all_fail(route):  # Whether a restart interrupts a rebalance depends on its timing.
        targets = route.fetch().json()
        for part in (part for parts in targets.values() for part in parts if part["kind"] == "rebalance"):
            part.update({"aborted": True, "abort-err": "a target is down", "err": "a target is down"})
        route.fulfill(json=targets)

    tab.page.route("**/cluster?what=qryxstats", all_fail)
    badges = tab.row("rebalance").locator(".badge")
    expect(badges.first).to_have_text("Failed")
    assert set(badges.all_text_contents()[1:]) == {"Superseded"}
    tab.check("superseded")
    tab.page.unroute_all(behavior="wait")


def test_the_overview_shows_the_copies_that_exist(tab, root, many):
    def has_two_copies(*texts):
        root.orlop("cluster", "rebalance", "status", "--wait")
        assert re.search(rf"{many} +2 copies", root.orlop("health", status=None).stdout)
        tab.open().sees("Redundancy is reduced", "at most 2 copies", *texts)
        expect(tab.main.get_by_role("group", name="Buckets").get_by_role("row").filter(has_text="many")).to_contain_text("2 copies instead of 3")
        assert not re.search("3 copies|3 of 3|is safe", tab.main.inner_text())

    with root.wire() as wire:
        members = json.loads(wire.request("GET", "/v1/orlop/cluster")[2])["members"]
    node = next(m for m in members if not m["primary"] and m["port"] != root.cluster.members[0].cluster_port)
    card = tab.main.locator("section").filter(has_text=node["id"])
    tab.open().sees("Your data is safe", "3 of 3 nodes in service")
    assert "whole cluster" not in root.orlop("health").stdout + tab.main.inner_text()
    tab.open("nodes")
    card.get_by_role("button", name="Maintenance…").click()
    tab.sees("Objects will have at most 2 copies", "the loss of one more voter stops the whole cluster")
    tab.submit("Start maintenance", "Maintenance started")
    has_two_copies("2 of 3 nodes in service, 1 in maintenance")

    tab.open("nodes")
    tab.main.get_by_role("button", name="Maintenance…", exact=True).first.click()
    tab.sees("Objects will have at most 1 copy")
    tab.click("Cancel")
    card.get_by_role("button", name="Decommission…").click()
    tab.sees("Objects will have at most 2 copies", "Only the primary will vote")
    tab.fill({f"Type “{node['id']}” to confirm": node["id"]})
    next(m for m in root.cluster.members if m.cluster_port == node["port"]).expect_exit(0)
    tab.submit("Decommission", "Decommission started")
    expect(card).to_have_count(0)
    expect(tab.main.locator("dd").filter(has_text="Voter")).to_have_count(1)
    has_two_copies("2 of 2 nodes in service", "If it fails, the whole cluster stops")
    said = "the primary votes, so its loss would stop the whole cluster"
    tab.sees(said)
    assert said in root.orlop("health").stdout

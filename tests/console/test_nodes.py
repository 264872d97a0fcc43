"""Maintenance, and a node that is down. These tests run last: they leave the cluster with two nodes."""

import json
import re

from playwright.sync_api import expect

from bed import orlop
from lib.orlop import Cluster, until


def members(bed):
    return json.loads(bed.request("GET", "/v1/orlop/cluster")[2])["members"]


def card_of(admin, member):
    return admin.main.locator("section").filter(has_text=member["id"])


def test_maintenance(admin, bed):
    member = next(m for m in members(bed) if not m["primary"] and m["port"] != bed.cluster.members[0].cluster_port)
    card = card_of(admin.open("nodes"), member)
    card.get_by_role("button", name="Disable…").first.click()
    admin.submit("Disable", "Disk disabled")
    expect(card).to_contain_text("Disabled")
    admin.check("nodes")
    card.get_by_role("button", name="Disable…").click()
    admin.sees("only disk in service")
    admin.click("Cancel")
    card.get_by_role("button", name="Enable…").click()
    admin.submit("Enable", "Disk enabled")
    bed.orlop("cluster", "rebalance", "status", "--wait")
    card.get_by_role("button", name="Maintenance…").click()
    admin.submit("Start maintenance", "Maintenance started")
    expect(card.get_by_role("heading")).to_contain_text("Maintenance")
    bed.orlop("cluster", "rebalance", "status", "--wait")
    card.get_by_role("button", name="End maintenance…").click()
    admin.submit("End maintenance", "Maintenance ended")
    bed.orlop("cluster", "rebalance", "status", "--wait")
    expect(card.get_by_role("heading")).to_contain_text("Up")


def test_node_down(admin, bed, tmp_path):
    bed.create("scratch", {f"{i}": b"x" for i in range(60)}, "-p", "redundancy=1")
    victim = bed.cluster.members[2]
    member = next(m for m in members(bed) if m["port"] == victim.cluster_port)
    admin.open().sees("some data has only one copy")
    address = f"{member['host']}:{member['port']}"
    assert "one more voter" not in bed.orlop("health")
    victim.kill()
    admin.sees("Some data is unavailable", f"Node {member['id']} ({address}) is down", "2 of 3")
    for command in "health", "status", "doctor", "cluster nodes", "cluster show":
        assert address in bed.orlop(*command.split(), check=False), command
    admin.sees("If one more voter fails, the whole cluster stops")
    assert "one more voter would stop the whole cluster" in bed.orlop("health", check=False)
    expect(admin.main.get_by_role("group", name="Nodes").get_by_role("row").filter(has_text=member["id"])).to_contain_text(f"{victim.host}:{victim.port}")
    admin.sees("A target does not report its space")
    admin.check("down-overview")
    admin.open("buckets")
    expect(admin.row("scratch")).to_contain_text("Unavailable")
    admin.open("browse", bucket="scratch").sees("This is unavailable", "A node or disk may be down")  # never an empty or a shorter list
    admin.check("down-browse")

    admin.open("object", bucket="landscapes", key="shards/train-000.tar").sees("30 samples", "coast at dusk")
    admin.open("browse", bucket="teams")
    (tmp_path / "late.txt").write_text("late")
    with admin.page.expect_file_chooser() as chooser:
        admin.click("Upload files")
    chooser.value.set_files(tmp_path / "late.txt")
    admin.sees("Uploaded 1 of 1 file")
    admin.click("Close the upload")
    assert admin.download(lambda: admin.click("Download late.txt"))[1] == b"late"
    admin.open("jobs").sees("rebalance")

    card_of(admin.open("nodes"), member).get_by_role("button", name="Declare lost…").click()
    admin.sees("These objects will be lost for good", "ais://scratch: about")
    admin.fill({f"Type “{member['id']}” to confirm": member["id"]})
    admin.check("down-lost")
    admin.submit("Declare lost", "Node removed")
    expect(card_of(admin, member)).to_have_count(0)
    until("two nodes", lambda: len(members(bed)) == 2)


def test_decommission(admin, bed):
    bed.orlop("cluster", "rebalance", "status", "--wait")
    member = next(m for m in members(bed) if not m["primary"])
    bed.orlop("config", "set", "rebalance.enabled=false")  # so that it stays until the decommission is cancelled
    card = card_of(admin.open("nodes"), member)
    card.get_by_role("button", name="Decommission…").click()
    admin.fill({f"Type “{member['id']}” to confirm": member["id"]})
    admin.submit("Decommission", "Decommission started")
    card.get_by_role("button", name="Cancel decommission…").click()
    admin.submit("Return to service", "Decommission cancelled")
    expect(card.get_by_role("heading")).to_contain_text("Up")


def test_outage(tabs):
    with Cluster(proxies=0, targets=0, both=3, args=["--loops", 1]) as cluster:
        cluster.rebalanced()
        first, *others = cluster.members
        orlop(first.node.url, "mb", "data")
        orlop(first.node.url, "put", "-", "ais://data/x", stdin="x")
        tab = tabs(first.node.url).open()
        tab.sees("Your data is safe")
        for member in others:
            member.kill()
        tab.sees("The cluster is unavailable", "1 of 3")
        text = tab.main.inner_text()
        assert set(re.findall(r"\d of 3\b(?![.\d])", text)) == {"1 of 3"} and not re.search("Healthy|is safe|can make", text), text
        tab.check("outage-overview")
        tab.open("jobs").sees("The cluster is unavailable", "cannot list jobs")
        tab.open().sees("1 of 3")
        first.kill()
        tab.sees("This is unavailable", "cannot be reached")
        expect(tab.main).not_to_contain_text("1 of 3")
        tab.check("outage-unreachable")
        tab.page.close()

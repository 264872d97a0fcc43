"""A missing disk is handled from its row, on a cluster of three with TLS."""

import shlex
import tempfile

from playwright.sync_api import expect

from lib.orlop import until


def unmount(root, member):
    """Restarts the node with an empty mount point in place of its second disk. Returns where that disk is now."""
    disk = member.dirs[1]
    assert member.stop() == 0
    away = disk.rename(tempfile.mkdtemp(dir=disk.parent))
    disk.mkdir()
    member.start()
    root.cluster.settle()
    return away


def fill(root, bucket, *options):
    root.orlop("bucket", "create", f"ais://{bucket}", *options)
    with root.wire() as wire:
        for n in range(60):
            wire.expect(wire.put(bucket, str(n), b"x"))


def readable(root, bucket):
    with root.wire() as wire:
        return all(wire.get(bucket, str(n))[0] == 200 for n in range(60))


def test_a_rebuilt_disk_is_replaced_by_its_command(tab, root):
    fill(root, "three")
    member = root.cluster.members[1]
    unmount(root, member)
    until("the disk to be rebuilt", lambda: not root.json("health", status=None)["disks_down"])
    row = tab.open("nodes").row(str(member.dirs[1]))
    expect(row.locator(".badge.bad")).to_have_text("Missing")
    tab.check("missing-disk")
    row.get_by_role("button", name="Repair…").click()
    tab.sees("Nobody has disabled", "rebuilt from other copies")
    expect(tab.dialog).not_to_contain_text("lost for good")
    root.orlop(*shlex.split(tab.dialog.locator(".command code").last.text_content())[1:])
    tab.click("Cancel")
    expect(row.locator(".badge")).to_have_text("Up")
    root.cluster.rebalanced()
    assert readable(root, "three")


def test_a_rebuilt_disk_stays_missing_when_another_disk_changes(tab, root):
    fill(root, "changed")
    member = root.cluster.members[1]
    disk, node = str(member.dirs[1]), ("--node", member.ids()["target"])
    other = member.dirs[0].with_name("added")
    assert member.stop() == 0
    member.dirs.append(other)
    member.start()
    root.cluster.settle()

    def check_missing():
        until("the disk to be rebuilt", lambda: not root.json("health", status=None)["disks_down"])
        warnings = [text for text in root.json("health", status=None)["warnings"] if disk in text]
        assert len(warnings) == 1 and "is missing" in warnings[0]
        tab.open("jobs")
        expect(tab.open("nodes").row(disk).locator(".badge")).to_have_text("Missing")

    unmount(root, member)
    check_missing()
    root.orlop("mountpath", "disable", str(other), *node)
    check_missing()
    expect(tab.row(str(other)).locator(".badge")).to_have_text("Disabled")
    assert member.stop() == 0
    member.start()
    root.cluster.settle()
    check_missing()
    expect(tab.row(str(other)).locator(".badge")).to_have_text("Disabled")
    root.orlop("mountpath", "enable", str(other), *node)
    check_missing()
    root.orlop("mountpath", "attach", disk, "--anew", *node)
    root.cluster.rebalanced()
    assert readable(root, "changed")


def test_an_unmounted_disk_returns_with_its_objects(tab, root):
    fill(root, "single", "-p", "redundancy=1")
    member = root.cluster.members[2]
    away = unmount(root, member)
    row = tab.open("nodes").row(str(member.dirs[1]))
    expect(row.locator(".badge.bad")).to_have_text("Missing")
    row.get_by_role("button", name="Repair…").click()
    tab.sees("may have the only copy", "lost for good")
    expect(tab.dialog.get_by_role("listitem").filter(has_text="ais://single")).to_have_count(1)
    expect(tab.dialog).not_to_contain_text("ais://three")
    tab.check("missing-disk-dialog")
    tab.click("Enable")
    expect(tab.dialog.get_by_role("alert")).to_contain_text("mount the disk")
    for entry in away.iterdir():  # The node's sandbox knows only the directory that it started with.
        entry.rename(member.dirs[1] / entry.name)
    tab.click("Enable")
    expect(tab.dialog).to_have_count(0)
    expect(row.locator(".badge")).to_have_text("Up")
    root.cluster.rebalanced()
    assert readable(root, "single")

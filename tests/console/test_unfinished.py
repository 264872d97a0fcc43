"""Uploads, downloads and links that cannot succeed say so, on a cluster of three with TLS."""

import json
import os
import re

import pytest
from playwright.sync_api import expect

PASSWORD = "correct horse"


def sign_in(tab, name):
    tab.fill({"User name": name, "Password": PASSWORD})
    tab.click("Sign in")
    expect(tab.page.get_by_role("button", name="Sign out")).to_be_visible()


@pytest.mark.parametrize("leaves", [False, True], ids=["password", "leaves the page"])
def test_an_upload_outlives_its_sign_in(tabs, root, tmp_path, leaves):
    name = f"writer{int(leaves)}"
    root.orlop("mb", name)
    root.orlop("user", "add", name, f"--prefix={name}/own/=rw", "--password-file=-", stdin=PASSWORD)
    files = [tmp_path / f"{n:02}.txt" for n in range(12)]
    for file in files:
        file.write_text(file.name)
    tab, held = tabs(root.cluster.members[0].node.url).open("browse", bucket=name, prefix="own/"), []
    sign_in(tab, name)
    tab.page.route(slow := re.compile(r"/own/0[2-4]\.txt"), lambda route: held.append(route))
    tab.upload(*files)
    tab.sees("2 done")
    with root.wire() as wire:
        token = json.loads(tab.page.evaluate("sessionStorage.credentials"))["token"]
        wire.expect(wire.request("DELETE", "/v1/authn/tokens", json.dumps({"token": token})))
    tab.page.unroute(slow)
    tab.sees("Sign in to Orlop", "Uploaded 2 of 12 files", "Sign in again to retry 10 files")
    expect(tab.main.get_by_role("listitem").filter(has_text="the sign-in has ended")).to_have_count(10)
    tab.check("upload-signed-out")
    if leaves:  # as a sign-in with OpenID Connect does
        tab.page.reload()
    sign_in(tab, name)
    if leaves:
        expect(tab.main.get_by_role("listitem").filter(has_text="Choose it again").locator(".name")).to_have_text([file.name for file in files[2:]])
    else:
        tab.click("Retry 10 files")
        tab.sees("Uploaded 12 of 12 files")
        assert all(file.name in root.orlop("ls", f"ais://{name}/own/").stdout for file in files)


def test_a_file_that_was_edited_meanwhile(tab, root, tmp_path):
    root.orlop("mb", "edited")
    root.orlop("put", "-", "ais://edited/doc.txt", stdin="old")
    (tmp_path / "doc.txt").write_text("first")
    os.utime(tmp_path / "doc.txt", (10**9, 10**9))  # Chromium overlooks a change within a second.
    tab.open("browse", bucket="edited").upload(tmp_path / "doc.txt")
    tab.sees("Already exists")
    (tmp_path / "new").write_text("the second draft")
    (tmp_path / "new").replace(tmp_path / "doc.txt")
    tab.click("Replace 1 object")
    tab.sees("The file has changed or was removed. Choose it again.")
    expect(tab.main.get_by_role("button", name="Retry")).to_have_count(0)
    assert root.orlop("cat", "ais://edited/doc.txt").stdout == "old"
    tab.close_uploads()


@pytest.mark.parametrize("rights", ["LIST-OBJECTS", "LIST-OBJECTS,HEAD-OBJECT"])
def test_share_and_download_report_a_refusal(tabs, root, rights):
    name = f"closed{len(rights)}"
    root.orlop("mb", name)
    root.orlop("put", "-", f"ais://{name}/a.txt", stdin="a")
    tab = tabs(root.cluster.members[0].node.url).sign_in(root.add_user(f"--bucket={name}={rights}").token)
    tab.open("browse", bucket=name).click("Download a.txt")
    expect(tab.page.locator(".toast")).to_have_text("You may not read this object.")
    tab.click("Share a.txt")
    tab.click("Create link")
    expect(tab.dialog.get_by_role("alert")).to_have_text("You may not read this object.")


def test_a_long_command_leaves_the_buttons_in_the_window(tab, root):
    root.orlop("mb", "hundred")
    with root.wire() as wire:
        for n in range(100):
            wire.expect(wire.put("hundred", f"a-rather-long-name-of-an-object-{n:03}.txt", b""))
    tab.open("browse", bucket="hundred").main.get_by_label("Select all").check()
    tab.click("Delete selected")
    tab.sees("100 objects")
    for button in "Delete", "Cancel":
        expect(tab.dialog.get_by_role("button", name=button, exact=True)).to_be_in_viewport(ratio=1)
    assert tab.command().count("ais://hundred/") == 100
    tab.check("long-command")
    tab.click("Cancel")


def test_the_last_page_of_versions(tab, root):
    root.orlop("mb", "history")
    root.orlop("bucket", "settings", "set", "history", "versioning", "on")
    with root.wire() as wire:
        for name in ["a"] * 100 + ["a.bak"]:
            wire.expect(wire.put("history", name, b""))
    tab.open("object", bucket="history", key="a", tab="versions").sees("100 versions")
    expect(tab.main.get_by_role("button", name="Next")).to_have_count(0)
    tab.main.get_by_role("button", name="Restore").last.click()
    tab.submit("Restore", "Version restored")
    tab.click("Next")
    tab.sees("1 version on page 2")
    tab.click("Restore")
    tab.submit("Restore", "Version restored")
    tab.sees("100 versions on page 1")

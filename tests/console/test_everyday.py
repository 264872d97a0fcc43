"""Folders, order and search, and the position in a view."""

import io
import zipfile

from playwright.sync_api import expect

from lib.orlop import Node


def test_folders(admin, bed):
    objects = {"d/ü b.txt": b"text", "d/e/data": bytes(range(256)) * 99, "d/empty": b""}
    bed.create("folders", {**objects, "d2/back\\slash": b"other"})
    admin.open("browse", bucket="folders", prefix="d/").click("New folder")
    admin.fill({"Name": "e"})
    admin.submit("Create")
    admin.sees("already exists")
    admin.fill({"Name": "new"})
    admin.submit("Create", "Folder created")
    admin.sees("Nothing here yet")
    admin.click("folders", "link")
    admin.click("Download d/")
    admin.sees("4 objects")
    admin.check("folder-download")
    name, data = admin.download(lambda: admin.click("Download"))
    archive = zipfile.ZipFile(io.BytesIO(data))
    assert name == "d.zip" and {n: archive.read(n) for n in archive.namelist()} == {**objects, "d/new/": b""}
    expect(admin.dialog).to_have_count(0)
    admin.click("Download folder")
    admin.sees("not a safe file name", "orlop get -r ais://folders/")
    admin.click("Done")


def test_order_search_and_place(tabs):
    with Node(args=["--loops", 1]) as node:
        wire = node.wire()
        wire.create_bucket("many", {"durability": "fast"})
        for i in range(205):
            wire.expect(wire.put("many", f"n{i:03}", b"x" * i))
        wire.expect(wire.put("many", "sub/a-Needle.txt", b"x"))
        tab = tabs(node.url).open("browse", bucket="many")
        names = tab.main.locator("a.entry")
        tab.main.get_by_role("button", name="Next").focus()
        for key, page in ("Enter", 2), ("Enter", 3), ("Shift+Tab", 3), ("Enter", 2):
            tab.page.keyboard.press(key)
            tab.sees(f"on page {page}")
        tab.click("n180", "link")
        tab.sees("Versions")
        for step in tab.page.go_back, tab.page.reload:
            step()
            expect(names.nth(80)).to_have_text("n180")
            expect(names.nth(80)).to_be_in_viewport()
        tab.click("Size")
        expect(names.nth(1)).to_have_text("n204")  # after the folder
        tab.fill({"Search by prefix": "needle"})
        tab.click("Search within names and subfolders")
        expect(names).to_have_text(["sub/a-Needle.txt"])
        tab.page.reload()
        expect(names).to_have_text(["sub/a-Needle.txt"])
        expect(tab.main.get_by_role("searchbox")).to_have_value("needle")
        tab.click("Select all", "checkbox")
        tab.check("search")
        tab.page.close()


def test_system_buckets_are_marked(admin, bed):
    upload = bed.s3("POST", "teams", "big", query="?uploads").decode().split("UploadId>")[1].removesuffix("</")
    bed.s3("DELETE", "teams", "big", query=f"?uploadId={upload}", status=204)
    admin.open("buckets")
    expect(admin.row(".sys-uploads").first).to_contain_text("System")
    expect(admin.row("teams")).not_to_contain_text("System")
    admin.check("system-buckets")

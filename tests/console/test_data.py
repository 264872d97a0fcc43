"""Browsing, uploading, downloading, sharing, deleting, tags, versions and previews."""

import gzip
import json
import os
import random
import subprocess
import urllib.error
import urllib.parse
import urllib.request

import pytest
from playwright.sync_api import expect

import samples
from bed import BIN
from lib.orlop import Node

VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def images_shown(tab, count):
    expect(tab.main.locator("img")).to_have_count(count)
    assert tab.page.evaluate("() => Promise.all([...document.querySelectorAll('main img')].map(i => i.decode().then(() => i.naturalWidth)))") == [192] * count


def test_browse(admin):
    admin.open("buckets")
    expect(admin.row("landscapes")).to_contain_text("24")
    admin.check("buckets")
    admin.click("landscapes", "link")
    expect(admin.row("labels.csv")).to_be_visible()
    admin.check("browse")
    admin.click("train/", "link")
    admin.sees("18 items")
    admin.click("Show as a grid")
    images_shown(admin, 18)
    admin.check("grid")
    admin.click("Show as a list")
    admin.fill({"Search by prefix": "001"})
    admin.sees("8 items")
    admin.fill({"Search by prefix": "x"})
    admin.sees("No matches")
    admin.open("browse", bucket="missing").sees("Not found", "does not exist")
    admin.check("failed")


def test_a_large_folder_takes_one_listing_request(tabs):
    count = 1_000_000 if os.environ.get("LONG") == "1" else 2000
    with Node(args=["--loops", 1]) as node:
        node.wire().create_bucket("large", {"durability": "fast"})
        subprocess.run([BIN / "orlop-bench", "--total", str(count), "put", f"127.0.0.1:{node.port}", "32", "1", "/v1/objects/large/all/", "1", ""],
                       check=True, capture_output=True)
        assert node.wire().request("GET", "/v1/orlop/health")[2].count(b'"unprotected":%d' % count) == 2
        tab = tabs(node.url).open("browse", bucket="large", prefix="all/")
        tab.sees("100 items on page 1")
        assert ["max-keys=100&" in r.url for r in tab.requests if r.method != "HEAD" and ("/s3/" in r.url or "/v1/buckets" in r.url)] == [True]
        first = tab.main.locator("a.entry").all_text_contents()
        tab.click("Next")
        tab.sees("100 items on page 2")
        assert tab.main.locator("a.entry").first.text_content() > first[-1]
        tab.click("Previous")
        expect(tab.main.locator("a.entry")).to_have_text(first)
        tab.page.close()


def drop(tab, *paths):
    """Drags files and folders from outside the browser, as a user does."""
    devtools = tab.page.context.new_cdp_session(tab.page)
    data = {"items": [], "files": [str(path) for path in paths], "dragOperationsMask": 1}
    for kind in ("dragEnter", "dragOver", "drop"):
        devtools.send("Input.dispatchDragEvent", {"type": kind, "x": 700, "y": 500, "data": data})
        if kind == "dragOver":
            tab.sees("Drop to upload")


def test_upload_download_share_delete(admin, bed, tmp_path):
    bed.create("inbox")
    files = {"set/a.txt": b"a", "set/deep/b.txt": b"b", "set/empty": b"", "large.bin": random.Random(1).randbytes(33 << 20)}
    for name, data in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(data)
    admin.open("browse", bucket="inbox").sees("Nothing here yet")
    admin.check("empty")
    held = []
    admin.page.route("**/large.bin?orlop-provider=ais&uploadId=*", lambda route: held.append(route))
    drop(admin, tmp_path / "set", tmp_path / "large.bin")
    admin.sees("3 done · 33.0 MiB of 33.0 MiB", "1 item")
    expect(admin.page.get_by_role("progressbar", name="Upload progress")).to_be_visible()
    admin.check("uploading")
    admin.page.unroute("**/large.bin?orlop-provider=ais&uploadId=*")
    admin.sees("Uploaded 4 of 4 files")
    assert {name: bed.s3("GET", "inbox", name) for name in bed.names("inbox")} == files
    assert bed.request("HEAD", "/s3/inbox/large.bin")[1]["ETag"].endswith('-2"')

    (tmp_path / "set/a.txt").write_bytes(b"new")
    with admin.page.expect_file_chooser() as chooser:
        admin.click("Upload folder")
    chooser.value.set_files(tmp_path / "set")
    admin.sees("Already exists")
    assert bed.s3("GET", "inbox", "set/a.txt") == b"a"
    admin.click("Replace 3 objects")
    admin.sees("Uploaded 3 of 3 files")
    admin.click("Close the upload")

    admin.click("set/", "link")
    assert admin.download(lambda: admin.click("Download a.txt")) == ("a.txt", b"new")
    admin.click("Share a.txt")
    admin.submit("Create link")
    link = admin.dialog.locator(".long code").text_content()
    admin.check("share")
    assert bed.token not in link and urllib.request.urlopen(link).read() == b"new"
    with pytest.raises(urllib.error.HTTPError, match="403"):
        urllib.request.urlopen(link.replace("set/a.txt", "large.bin"))
    session = urllib.parse.parse_qs(link)["X-Amz-Security-Token"][0]  # it must be of no use without its secret
    for header in ({"Authorization": f"Bearer {session}"}, {"X-Amz-Security-Token": session}):
        assert bed.wire.request("GET", "/s3/inbox/set/a.txt", None, header)[0] in (400, 403)
        assert bed.wire.request("GET", "/v1/authn/whoami", None, header)[0] == 401
    admin.click("Done")

    admin.click("inbox", "link")
    expect(admin.row("large.bin")).to_be_visible()
    admin.click("Select all", "checkbox")
    admin.click("Delete selected")
    admin.sees("4 objects (33.0 MiB) will be deleted permanently")
    expect(admin.dialog.get_by_role("button", name="Delete")).to_be_disabled()
    admin.fill({"Type “delete” to confirm": "delete"})
    admin.check("delete")
    assert admin.submit("Delete", "Deleted") == "orlop rm ais://inbox/large.bin && orlop rm -r ais://inbox/set/"
    assert bed.names("inbox") == []


def test_versions_tags_and_metadata(admin, bed):
    bed.create("drafts")
    bed.s3("PUT", "drafts", body=VERSIONING, query="?versioning")
    bed.s3("PUT", "drafts", "plan.txt", b"first", {"x-amz-server-side-encryption": "AES256"})
    bed.s3("PUT", "drafts", "plan.txt", b"second!", {"x-amz-meta-author": "Ada"})
    admin.open("object", bucket="drafts", key="plan.txt").sees("second!", "authorAda")
    admin.click("Edit tags")
    admin.fill({"Key 1": "split", "Value 1": "train"})
    admin.check("tags")
    admin.submit("Save", "Tags saved")
    admin.sees("splittrain")
    assert b"<Key>split</Key><Value>train</Value>" in bed.s3("GET", "drafts", "plan.txt", query="?tagging")

    admin.click("Delete")
    admin.sees("you can restore them")
    admin.submit("Delete", "Deleted")
    admin.sees("Nothing here yet")
    admin.click("Show deleted")
    admin.click("plan.txt", "link")
    admin.sees("Delete marker", "3 versions")
    admin.check("versions")
    assert admin.download(admin.row("5 B").get_by_label("Download this version").click)[1] == b"first"
    admin.row("5 B").get_by_role("button", name="Restore").click()
    admin.submit("Restore", "Version restored")
    _, headers, data = bed.request("GET", "/s3/drafts/plan.txt")
    assert (data, headers["x-amz-server-side-encryption"]) == (b"first", "AES256")
    admin.sees("4 versions")
    admin.row("7 B").get_by_label("Delete this version").click()
    admin.sees("(7 B) will be deleted permanently")
    admin.submit("Delete", "Version deleted")
    admin.sees("3 versions")


def test_a_restore_keeps_the_version_null(admin, bed):
    name = "a b/c+d&e.txt"
    bed.create("paused")
    bed.s3("PUT", "paused", body=VERSIONING, query="?versioning")
    bed.s3("PUT", "paused", name, b"first")
    bed.s3("PUT", "paused", body=VERSIONING.replace(b"Enabled", b"Suspended"), query="?versioning")
    bed.s3("PUT", "paused", name, b"only copy")
    admin.open("object", bucket="paused", key=name, tab="versions").sees("2 versions")
    admin.row("5 B").get_by_role("button", name="Restore").click()
    admin.submit("Restore")
    expect(admin.dialog).to_contain_text("would destroy the version null")
    assert bed.s3("GET", "paused", name) == b"only copy"

    bed.s3("PUT", "paused", body=VERSIONING, query="?versioning")
    admin.submit("Restore", "Version restored")
    admin.sees("3 versions")
    assert bed.s3("GET", "paused", name) == b"first"


def test_previews(admin, bed):
    def show(key, bucket="landscapes"):
        return admin.open("object", bucket=bucket, key=key)

    show("train/0003.png").sees("192 × 144 pixels")
    admin.check("image")
    show("audio/wind.wav")
    expect(admin.main.locator("audio")).to_have_js_property("duration", 2)
    admin.check("audio")
    show("dataset.json").sees('"seed": 18446744073709551615,')
    admin.check("json")
    show("labels.csv").sees("18 rows and 5 columns")
    expect(admin.row("0001.png").locator("bdi")).to_have_text(["0001.png", "coast", "192", "144", "wide, calm"])
    admin.check("csv")
    show("index.bin").sees("0040  40 41 42", "the first 512 B of 2.0 KiB")
    admin.requests.clear()
    show("tiny/model.safetensors", "checkpoints").sees("10 tensors", "125,632", "1000 × 64")
    reads = [r.headers["range"] for r in admin.requests if r.method == "GET" and r.url.endswith(".safetensors?orlop-provider=ais")]
    assert len(reads) == 2 and int(reads[1].split("-")[1]) < 2000
    admin.check("tensors")
    bed.s3("PUT", "checkpoints", "bad.safetensors", b"\xff" * 64)
    show("bad.safetensors", "checkpoints").sees("not a safetensors file")
    bed.s3("DELETE", "checkpoints", "bad.safetensors", status=204)

    show("shards/train-000.tar").sees("30 samples in 90 members", "coast at dusk")
    admin.click("Next")
    images_shown(admin, 6)
    admin.check("shard")
    admin.main.get_by_role("listitem").filter(has_text="000025").get_by_role("button", name=".json").click()
    expect(admin.dialog).to_contain_text('"label": 1')
    assert admin.download(lambda: admin.click("Download")) == ("000025.json", b'{"label": 1}')


def test_etl_beside_its_input(admin, bed, tabs):
    admin.open("object", bucket="landscapes", key="README.md", tab="etl").sees("No ETL is running")
    bed.orlop("etl", "add", "capitals", "--", "tr", "a-z", "A-Z")
    bed.orlop("etl", "add", "failing", "--", "false")
    admin.click("Preview", "link")
    admin.click("Transform", "link")
    expect(admin.main.locator("pre")).to_contain_text(["pictures of hills", "PICTURES OF HILLS"])
    admin.check("etl")
    assert "PICTURES OF HILLS" in bed.orlop(*admin.main.locator(".command code").text_content().split()[1:])
    admin.fill({"ETL": "failing"})
    admin.sees("This could not be loaded")
    for member in bed.cluster.members:  # the owner and the others
        reply = member.node.wire().request("GET", "/s3/teams/vision/notes.txt?x-orlop-etl=capitals", None, {"Authorization": f"Bearer {bed.token}"})
        assert (reply[0], reply[2]) == (200, b"OURS")
    bed.s3("GET", "teams", "vision/notes.txt", headers={"Range": "bytes=0-1"}, query="?x-orlop-etl=capitals", status=501)
    bed.s3("GET", "landscapes", "shards/train-000.tar", query="?x-orlop-etl=capitals&x-orlop-archpath=000000.txt", status=400)
    alice = {"Authorization": f"Bearer {bed.login('alice')}"}
    bed.s3("GET", "teams", "speech/notes.txt", headers=alice, query="?x-orlop-etl=capitals", status=403)
    tab = tabs(bed.url).sign_in(bed.login("alice"))
    tab.open("object", bucket="teams", key="vision/notes.txt", tab="etl")
    expect(tab.main.locator("pre")).to_contain_text(["ours", "OURS"])

    bed.orlop("etl", "add", "slow", "--object-timeout=10m", "--", "sleep", "600")
    job = {"id": "slow", "prefix": "vision/notes", "prepend": "vision/out/", "relative": True}
    wire = bed.cluster.members[0].node.wire()
    wire.expect(wire.request("POST", "/v1/buckets/teams?bck_to=ais/@%23/teams/", json.dumps({"action": "etl-bck", "value": job}), alice))
    tab.open("jobs").click("Stop…")
    tab.submit("Stop", "Job stopped")
    expect(tab.row("etl-bck")).to_contain_text("stopped", ignore_case=True)


def test_content_encoding(admin, bed):
    bed.create("encoded")
    bed.s3("PUT", "encoded", "a.csv.gz", gzip.compress(b"x,y\n" + b"left,right\n" * 50), {"Content-Encoding": "gzip"})
    bed.s3("PUT", "encoded", "wrong.txt", b"this is not compressed", {"Content-Encoding": "gzip"})
    admin.open("object", bucket="encoded", key="a.csv.gz").sees("50 rows and 2 columns", "Content encoding")
    admin.open("object", bucket="encoded", key="wrong.txt").sees("does not match its Content-Encoding")


MARKUP = "<img src=x onerror=alert(1)>\"'&amp;<script>alert(2)<\\script>"
SCRIPT = "<script>alert(3)</script>"


def test_markup_stays_text(admin, bed):
    def is_inert():
        expect(admin.main.locator("script, iframe, object, embed, img[src=x], b")).to_have_count(0)

    names = [f"{MARKUP}.txt", "a b+c%2F?d#e=$(f);`g`.txt", "/lead//double.txt", "日本語/ü.txt", "gnp.\u202etxt.exe", "w" * 900]
    bed.create("markup", {name: name.encode() for name in names})
    for name in names:
        admin.open("object", bucket="markup", key=name)
        expect(admin.main.locator("pre")).to_have_text(name)
        is_inert()
        assert admin.download(lambda: admin.click("Download"))[1] == name.encode()
        command = admin.main.locator(".command code").text_content().replace("orlop get", "printf %s", 1)
        assert subprocess.check_output(["bash", "-c", command], env={"LC_ALL": "C.UTF-8"}).decode() == f"ais://markup/{name}"

    bed.s3("PUT", "markup", "page.html", SCRIPT.encode(), {"Content-Type": "text/html", "x-amz-meta-note": MARKUP})
    bed.s3("PUT", "markup", "logo.svg", f'<svg xmlns="http://www.w3.org/2000/svg" width="9" height="7">{SCRIPT}</svg>'.encode(), {"Content-Type": "image/svg+xml"})
    contents = {"a.json": b'{"<b>k</b>": "<b>v</b>"}', "a.csv": b"<b>k</b>\n<b>v</b>\n", "a.tar": samples.tar({"<b>k.txt": b"<b>v</b>"}),
                "a.safetensors": samples.safetensors({"<b>k": [1]}, {"k": "<b>v</b>"})}
    for name, data in contents.items():
        bed.s3("PUT", "markup", name, data)
        admin.open("object", bucket="markup", key=name).sees(name, "<b>k", "<b>v</b>")
        is_inert()
    admin.open("object", bucket="markup", key="page.html").sees(SCRIPT, MARKUP)
    admin.open("object", bucket="markup", key="logo.svg").sees("9 × 7 pixels")
    assert admin.main.locator("img").get_attribute("src").startswith("data:")
    admin.open("browse", bucket=MARKUP).sees(MARKUP)
    admin.open("object", bucket="markup", key="x/../page.html").sees("is not valid")
    admin.open("browse", bucket="markup").sees(MARKUP, "gnp.\\u202etxt.exe")
    is_inert()
    admin.check("markup")
    admin.click("Select all", "checkbox")
    admin.click("Delete selected")
    admin.fill({"Type “delete” to confirm": "delete"})
    admin.submit("Delete", "Deleted")
    assert bed.names("markup") == []
    bed.orlop("bucket", "rm", "ais://markup")

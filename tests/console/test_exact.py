"""Listings, downloads and previews show what is stored, and a shown command does the same as its page."""

import datetime
import decimal
import gzip
import io
import json
import subprocess
import tarfile
import zipfile

import pyarrow
import pyarrow.parquet
import pytest
from playwright.sync_api import expect

import samples


def store(root, bucket, objects, headers=None):
    with root.wire() as wire:
        for name, data in objects:
            wire.expect(wire.request("DELETE" if data is None else "PUT", f"/s3/{bucket}/{name}", data, headers), 200, 204)


def unzipped(tab):
    name, data = tab.download(lambda: tab.dialog.get_by_role("button", name="Download", exact=True).click())
    expect(tab.dialog).to_have_count(0)
    archive = zipfile.ZipFile(io.BytesIO(data))
    return name, {member: archive.read(member) for member in archive.namelist()}


def test_deleted_objects_are_found(tab, root):
    root.orlop("mb", "history")
    root.orlop("bucket", "settings", "set", "history", "versioning", "on")
    deleted = ["gone/a", "gone/deep/b", "mixed/a", "report.txt"]
    store(root, "history", [(name, b"x") for name in ["checkpoint.pt"] * 260 + [*deleted, "mixed/b", "zeta"]] + [(name, None) for name in deleted])
    names, marked = tab.main.locator("a.entry"), tab.row("Deleted").locator("a.entry")
    tab.open("browse", bucket="history").sees("3 items")
    tab.click("Show deleted")
    expect(names).to_have_text(["checkpoint.pt", "gone/", "mixed/", "report.txt", "zeta"], use_inner_text=True)
    expect(marked).to_have_text(["gone/", "report.txt"])
    expect(tab.main.get_by_role("button", name="Next")).to_have_count(0)
    tab.click("gone/", "link")
    expect(marked).to_have_text(["deep/", "a"])
    tab.click("deep/", "link")
    expect(marked).to_have_text(["b"])

    # Whatever the page size, each name comes once, and no page is empty.
    pages = """async count => {
        const { loadPage } = await import('./lib/listing.js');
        const pages = [];
        for (let token; !pages.length || token;) {
            const page = await loadPage({ name: 'history' }, { withDeleted: true, delimiter: '/', count, token });
            pages.push(page.entries.map(entry => [entry.key, entry.deleted]));
            token = page.next;
        }
        return pages;
    }"""
    for count in 1, 2, 5:
        found = tab.page.evaluate(pages, count)
        assert all(found)
        assert sorted(sum(found, [])) == [["checkpoint.pt", False], ["gone/", True], ["mixed/", False], ["report.txt", True], ["zeta", False]]


def test_a_user_with_a_prefix_downloads_and_searches_the_folder_on_screen(tabs, root):
    root.orlop("mb", "teams")
    store(root, "teams", [("team-a/x", b"ours"), ("team-a/sub/needle", b"n"), ("team-b/y", b"theirs")])
    user = tabs(root.cluster.members[0].node.url).sign_in(root.add_user("--prefix=teams/team-a/=ro").token)
    user.open("browse", bucket="teams").fill({"Search by prefix": "team-a/"})
    user.sees("team-a/sub/")
    user.click("Download folder")
    assert unzipped(user) == ("team-a.zip", {"x": b"ours", "sub/needle": b"n"})
    user.fill({"Search by prefix": "team-a/eedl"})
    user.click("Search within names and subfolders")
    expect(user.main.locator("a.entry")).to_have_text(["sub/needle"])


def test_downloads_have_the_stored_bytes(tab, root):
    packed = gzip.compress(b"a,b\n" * 100)
    root.orlop("mb", "stored")
    store(root, "stored", [("d/data.csv.gz", packed)], {"Content-Encoding": "gzip"})
    store(root, "stored", [("z/data", b"file"), ("z/data/x", b"below")])
    tab.open("browse", bucket="stored", prefix="d/")
    assert tab.download(lambda: tab.click("Download data.csv.gz")) == ("data.csv.gz", packed)
    tab.click("Download folder")
    assert unzipped(tab) == ("d.zip", {"data.csv.gz": packed})
    store(root, "stored", [("d/data.csv.gz", None)])
    tab.click("Download data.csv.gz")
    tab.sees("This object no longer exists")
    tab.open("browse", bucket="stored", prefix="z/").sees("2 items")
    tab.click("Download folder")
    tab.sees("is both an object and a folder")


@pytest.fixture(scope="module")
def preview(root, root_tab):
    def stored_and_opened(name, data):
        store(root, "previews", [(name, data)])
        return root_tab.open("object", bucket="previews", key=name)

    root.orlop("mb", "previews")
    return stored_and_opened


def test_a_shard_does_not_look_more_complete_than_it_is(tab, preview):
    preview("cut.tar", samples.tar({f"{n}.txt": bytes(700) for n in range(90)})[:20_000]).sees("could not be loaded", "cut off")
    with tarfile.open(fileobj=(file := io.BytesIO()), mode="w") as archive:
        for text in b"first", b"later":
            member = tarfile.TarInfo("a.txt")
            member.size = len(text)
            archive.addfile(member, io.BytesIO(text))
    preview("twice.tar", file.getvalue()).sees("Only the last of each name can be read", "later")
    expect(tab.main.get_by_role("button", name=".txt")).to_have_count(1)


def test_table_values_are_exact(tab, preview):
    price, money = decimal.Decimal("12345678901234567890.12"), pyarrow.decimal128(30, 2)
    columns = [
        ("a", pyarrow.array([{"x": 1, "y": 2}, None, {}]), ['{"x": 1, "y": 2}', "", '{"x": null, "y": null}']),
        ("a", pyarrow.array([3, 4, 5]), ["3", "4", "5"]),
        ("list", pyarrow.array([[price, None], None, []], pyarrow.list_(money)), [f"[{price}, null]", "", "[]"]),
        ("struct", pyarrow.array([{"t": datetime.time(1, 2, 3)}, None, {}]), ['{"t": "01:02:03"}', "", '{"t": null}']),
        ("map", pyarrow.array([[(5, price), (5, None)], None, []], pyarrow.map_(pyarrow.int32(), money)), [f"{{5: {price}, 5: null}}", "", "{}"]),
        ("maps", pyarrow.array([[[("k", 1)], [], None], [], None], pyarrow.list_(pyarrow.map_(pyarrow.string(), pyarrow.int8()))), ['[{"k": 1}, {}, null]', "[]", ""]),
        ("zero", pyarrow.array([-0.0, 0.0, None]), ["-0", "0", ""]),
        ("text", pyarrow.array(["x", "", None]), ["x", "", ""]),
    ]
    names, arrays, expected = map(list, zip(*columns))
    pyarrow.parquet.write_table(pyarrow.Table.from_arrays(arrays, names), file := io.BytesIO())
    preview("exact.parquet", file.getvalue()).sees("3 rows and 8 columns")
    expect(tab.main.locator(".rows th bdi")).to_have_text(names)
    rows = tab.main.locator(".rows tbody tr")
    assert [rows.nth(n).locator("bdi").all_text_contents() for n in range(3)] == [list(row) for row in zip(*expected)]
    assert [rows.nth(n).locator("td").last.locator(".null").count() for n in range(3)] == [0, 0, 1]
    preview("latin.csv", "word\nGrüße\n".encode("cp1252")).sees("not valid UTF-8", "Gr\ufffd\ufffde")


def shell(root, command, folder):
    done = subprocess.run(["bash", "-c", command], env=root.env(), cwd=folder, input="correct horse", capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, f"{command}: {done.stderr}"
    return done.stdout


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
    assert unzipped(tab)[1] == {str(file.relative_to(saved)): file.read_bytes() for file in saved.rglob("*") if file.is_file()}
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
# The view, the button, the fields or check boxes, the dialog's button, and the command that prints the result.
ACTIONS = [
    ("buckets", "Create bucket", {"Name": "twin-a", "Redundancy": "2"}, "Create", "bucket props show twin-a | grep redundancy"),
    ("settings", "Change redundancy", {"Redundancy": "3"}, "Save", "bucket props show twin-a | grep redundancy"),
    ("settings", "Change versioning", {}, "Enable", SETTINGS),
    ("settings", "Change quota", {"Size in GiB": "1.5", "Objects": "7"}, "Save", "quota ls | grep twin-a"),
    ("settings", "Change policy", {"Policy": json.dumps(POLICY)}, "Save", SETTINGS),
    ("settings", "Add a rule", {"Name": "it's new", "Prefix": "tmp/", "Delete objects after days": "3"}, "Add rule", SETTINGS),
    ("settings", "Remove the rule markers", {}, "Remove", SETTINGS),
    ("object", "Edit tags", {"Key 1": "a b", "Value 1": "c=d"}, "Save", "tags show twin-a/x"),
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
    for view, button, fields, submit, show in ACTIONS:
        if button == "Change versioning":
            for twin in "twin-a", "twin-b":
                root.orlop("put", "-", f"ais://{twin}/x", stdin="x")
                root.orlop("bucket", "settings", "set", twin, "lifecycle", json.dumps(RULES))
        before = state(f"{show} || true", "twin-a")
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

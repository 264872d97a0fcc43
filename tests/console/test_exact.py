"""Listings, downloads and previews show what is stored, and errors name their cause."""

import datetime
import decimal
import gzip
import io
import tarfile

import pyarrow
import pyarrow.parquet
import pytest
from playwright.sync_api import expect

import samples
from lib.orlop import until


def store(root, bucket, objects, headers=None):
    with root.wire() as wire:
        for name, data in objects:
            wire.expect(wire.request("DELETE" if data is None else "PUT", f"/s3/{bucket}/{name}", data, headers), 200, 204)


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
    assert user.unzipped() == ("team-a.zip", {"x": b"ours", "sub/needle": b"n"})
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
    assert tab.unzipped() == ("d.zip", {"data.csv.gz": packed})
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
    preview("open.tar", samples.tar({"a.txt": b"whole"})[:1024]).sees("no end marker", "1 sample")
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


def test_a_refused_tag_names_the_cause(tab, preview):
    preview("tagged", b"x").click("Edit tags")
    for key, value, cause in [("é" * 129, "v", "129 characters, and the limit is 128"), ("k", "v" * 257, "257 characters, and the limit is 256"),
                              ("aws:x", "v", 'cannot begin with "aws:"'), ("a,b", "v", "@ are allowed"), ("", "v", "has no key")]:
        tab.fill({"Key 1": key, "Value 1": value})
        tab.click("Save")
        expect(tab.dialog.get_by_role("alert")).to_contain_text(cause)


def test_an_expired_link_explains_itself(tabs, root, preview):
    store(root, "previews", [("shared", b"x")])
    link = root.orlop("share", "ais://previews/shared", "--expires", "1s").stdout.strip()
    page = tabs(link).page
    until("the link to expire", lambda: page.request.get(link).status == 403)
    assert "<Code>AccessDenied</Code>" in page.request.get(link).text(), "programs get XML"
    assert page.goto(link).status == 403
    expect(page.locator("body")).to_have_text("This link has expired or does not work. Ask its sender for a new one. AccessDenied: Request has expired")


def test_the_list_of_keys_shows_their_state(tab, root):
    user = root.add_user("--all=ro").name
    old = root.orlop("s3", "key", "add", user, "--prefix", "train/a=ro", "--format", "token").stdout.split(":")[0]
    root.orlop("s3", "key", "rotate", old, "--grace", "1h")
    root.orlop("user", "disable", user)
    tab.open("keys")
    expect(tab.row(user).filter(has_text="User disabled")).to_have_count(2)
    expect(tab.row(user).get_by_role("button", name="Rotate")).to_have_count(1)
    expect(tab.row(old)).to_contain_text("Rotated")
    expect(tab.row(old).get_by_role("button", name="Rotate")).to_have_count(0)
    tab.click(f"Policy of {old}")
    assert "train/a/*" in tab.dialog.get_by_label("Policy", exact=True).input_value()
    tab.click("Done")
    usual = tab.page.viewport_size
    tab.page.set_viewport_size({"width": 1280, "height": 800})
    try:
        expect(tab.row(old).get_by_role("link", name="Permissions")).to_be_visible()
    finally:
        tab.page.set_viewport_size(usual)


def test_turning_the_page_says_that_the_selection_is_cleared(tab, root):
    root.orlop("mb", "pages")
    store(root, "pages", ((f"{i:03}", b"x") for i in range(101)))
    tab.open("browse", bucket="pages").click("Select 000", role="checkbox")
    tab.click("Next")
    expect(tab.page.locator(".toast")).to_contain_text("selection was cleared")

"""The files of a frozen data set have the rows that training reads, on a cluster of three with TLS."""

import gzip

import pytest
from playwright.sync_api import expect

import orlop
from orlop.corpus import load


@pytest.fixture(scope="module")
def bucket(root, tmp_path_factory):
    root.orlop("mb", "sets")
    root.orlop("bucket", "settings", "set", "sets", "versioning", "on")
    with pytest.MonkeyPatch.context() as patch:
        for name in "ORLOP_ENDPOINT", "ORLOP_TOKEN", "ORLOP_CA_FILE":
            patch.setenv(name, root.env()[name])
        patch.setenv("ORLOP_CACHE", str(tmp_path_factory.mktemp("cache")))
        yield orlop.Bucket("ais://sets")


def freeze(tab, name, **options):
    """Returns the rows of the Python package, and opens the file in the console."""
    frozen = orlop.freeze(f"ais://sets/{name}", f"ais://sets/{name}.frozen", engine=1, unit="rows", **options)
    tab.open("object", bucket="sets", key=f"{name}.frozen").click(name, "link")
    return [{key: str(value) for key, value in row.items()} for row in load(frozen)]


def shows(tab, rows):
    expect(tab.main.locator(".rows th bdi")).to_have_text(list(rows[0]))
    expect(tab.main.locator(".rows td bdi")).to_have_text([value for row in rows for value in row.values()])


@pytest.mark.parametrize("api", ["native", "s3"])
def test_a_replaced_table_shows_its_frozen_version(tab, root, bucket, api):
    name = f"{api}.csv"
    with root.wire() as wire:
        wire.expect(wire.request("PUT", f"/{'s3' if api == 's3' else 'v1/objects'}/sets/{name}", b"n,label\n1,cat\n2,dog\n"))
    rows = freeze(tab, name)
    shows(tab, rows)
    expect(tab.main.locator(".notice")).to_have_count(0)
    bucket.put(name, b"n,label\n3,cow\n4,hen\n")
    tab.page.reload()
    tab.sees("was changed after the data set was frozen. This is the frozen version")
    shows(tab, rows)
    tab.check("frozen-file")
    root.orlop("versions", "rm", f"ais://sets/{name}", first_version(root, name))
    tab.page.reload()
    tab.sees("was changed after", "no version with the frozen data")
    expect(tab.main.locator(".rows")).to_have_count(0)


def first_version(root, name):
    with root.wire() as wire:
        listing = wire.expect(wire.request("GET", f"/s3/sets?versions&prefix={name}"))[2].decode()
    return listing.split(f"<Key>{name}</Key><VersionId>")[-1].partition("<")[0]


def test_a_deleted_table_shows_its_frozen_version(tab, root, bucket):
    bucket.put("gone.csv", b"n,label\n1,cat\n")
    rows = freeze(tab, "gone.csv")
    root.orlop("rm", "ais://sets/gone.csv")
    tab.page.reload()
    tab.sees("was deleted after")
    shows(tab, rows)


CASES = {
    "bare.csv": (b"cat,a\ndog,b\nhen,c\n", {"header": False}),
    "named.csv": (b"cat,a\ndog,b\n", {"header": ["animal", "kind"]}),
    "header.csv": (b"word,count\nthe,100\nword,5\n", {"header": True}),
    "colon.csv": (b'n:text\n1:"a,b"\n2:c,d\n', {"delimiter": ":", "quoting": "none"}),
    "untidy.csv": (b"sep=;\nn; label ;\n1;a;\n;;\n2;b;\n", {}),
    "russian.csv.gz": (gzip.compress("n,text\n1,привет\n".encode("cp1251")), {"encoding": "cp1251"}),
}


@pytest.mark.parametrize("name", CASES)
def test_the_stored_options_apply(tab, bucket, name):
    data, options = CASES[name]
    bucket.put(name, data)
    shows(tab, freeze(tab, name, **options))

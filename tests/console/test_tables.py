"""Tables and frozen data sets. The console's rows are compared with those of the Python package."""

import base64
import csv
import datetime
import decimal
import gzip
import io
import json
import os
import pathlib
import random
from compression import zstd

import pyarrow
import pyarrow.parquet
import pytest
from playwright.sync_api import expect

import orlop
import samples
from orlop.corpus import load

TEXTS = ["plain", "wide, calm; warm", 'a "quoted" word', "two\nlines", "Grüße €", "<b>bold</b>", "", "back\\slash"]
ROWS = [{"id": 2**60 + n, "code": f"{n:04}", "text": TEXTS[n % len(TEXTS)]} for n in range(60)]
TYPED = {
    "price": decimal.Decimal("-12345678901234567890.10"), "day": datetime.date(1969, 7, 20), "time": datetime.time(1, 2, 3),
    "moment": datetime.datetime(1960, 1, 2, 3, 4, 5, 6), "yes": True, "share": 0.25, "tags": [{"a": [1, None], "b": "x"}],
}


def parquet(rows, **options):
    pyarrow.parquet.write_table(pyarrow.Table.from_pylist(rows), file := io.BytesIO(), **options)
    return file.getvalue()


def delimited(rows, **dialect):
    csv.writer(file := io.StringIO(), **dialect).writerows([rows[0], *(row.values() for row in rows)])
    return file.getvalue()


def lines(rows):
    return "".join(json.dumps(row) + "\r\n\n" for row in rows).encode("utf-8-sig")


FILES = {
    "excel.csv": delimited(ROWS).encode("utf-8-sig"),
    "excel-german.csv": delimited(ROWS[:9], delimiter=";").encode(),
    "excel-unicode.tsv": delimited(ROWS[:9], delimiter="\t").encode("utf-16"),
    "excel-mac.csv": delimited(ROWS[:9], lineterminator="\r", quoting=csv.QUOTE_ALL).encode(),
    "declared.csv": ("sep=:\r\n" + delimited(ROWS[:9], delimiter=":")).encode(),
    "pandas.csv": b",a\n0,x\n\n1,",
    "untidy.csv": b'n, label ,\r\n1,a,\r\n,,\r\n   \r\n"","",""\r\n2,b,\r\n',
    "untidy.tsv": b'n\tlabel\n1\t"a"\n\t\n',
    "spark.csv": b'n,text\n1,"say \\"a,b\\""\n',
    "open-quote.tsv": b'n\ttext\n1\t"Go\n2\tnow\n',
    "long-quote.tsv": b'n\ttext\n1\t"Go\n2\tnow\n3\tplease"\n',
    "pipes.csv": b'n|text\n1|"Well, yes" he said\n2|No, never\n',
    "packed.csv.gz": gzip.compress(delimited(ROWS[:9]).encode()),
    "lines.jsonl": lines([*ROWS, {"__proto__": {"2": float("nan"), "1": [1.0, None]}}]),
    "packed.jsonl.zst": zstd.compress(lines(ROWS[:9])),
    "groups.parquet": parquet(ROWS, row_group_size=55),
    **{f"{codec}.parquet": parquet([TYPED, {}], compression=codec) for codec in ("none", "gzip", "brotli", "zstd", "lz4")},
}


@pytest.fixture(scope="module")
def bucket(bed, tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("ORLOP_CACHE", str(tmp_path_factory.mktemp("cache")))
        created = orlop.Bucket("ais://tables", endpoint=bed.url, token=bed.token).create()
        yield created
        created.destroy()


@pytest.fixture
def show(admin, bucket):
    def stored_and_opened(name, data=None):
        if data is not None:
            bucket.put(name, data)
        admin.requests.clear()
        expect(admin.open("object", bucket="tables", key=name).main.get_by_role("heading", level=1)).to_have_text(os.path.basename(name))
        return admin

    return stored_and_opened


def freeze(bucket, name, **options):
    return orlop.freeze(f"{bucket.uri}/{name}", f"{bucket.uri}/{name}.frozen", engine=1, **options, **bucket._options)


def as_text(row):
    return {key: json.dumps(v) if isinstance(v, (bool, list, dict)) else str(v) for key, v in row.items() if v not in (None, "")}


def cells(tab):
    return tab.main.locator(".rows tbody tr").evaluate_all("rows => rows.map(row => [...row.cells].map(cell => cell.textContent))")


def bytes_read(tab, name):
    return sum(int(r.response().headers["content-length"]) for r in tab.requests if r.method == "GET" and r.url.endswith(f"{name}?orlop-provider=ais"))


@pytest.mark.parametrize("name", FILES)
def test_rows_equal_those_of_python(show, bucket, name):
    tab, shown = show(name, FILES[name]), []
    expected = list(map(as_text, load(freeze(bucket, name, unit="lines" if ".jsonl" in name else "rows"))))
    tab.sees(f"{len(expected)} row")
    while len(shown) < len(expected):
        if shown:
            tab.click("Next")
            tab.sees(f"rows {len(shown) + 1} to")
        titles, rows = tab.main.locator(".rows th bdi").all_text_contents(), cells(tab)
        assert [int(row[0]) for row in rows] == list(range(len(shown) + 1, len(shown) + len(rows) + 1))
        shown += [as_text(dict(zip(titles, row[1:]))) for row in rows]
    assert shown == expected
    assert tab.main.locator(".rows b").count() == 0


@pytest.mark.parametrize("name,types", [
    ("none.parquet", "decimal date time timestamp boolean float64 list"),
    ("excel.csv", "integer string string"),
    ("untidy.csv", "integer string"),
    ("lines.jsonl", "integer string string"),
])
def test_columns_have_their_types(show, name, types):
    expect(show(name, FILES[name]).main.locator(".rows th small")).to_have_text(types.split())


def test_class_labels_and_durations_in_a_table_of_the_whole_width(show):
    label = {"_type": "ClassLabel", "names": ["cat", "<b>dog</b>"]}
    features = {"label": label, "tags": {"_type": "List", "feature": label}}
    durations = {unit: pyarrow.array([90_500, -60, 0], pyarrow.duration(unit)) for unit in ("s", "ms", "us", "ns")}
    columns = {"label": [1, -1, None], "tags": [[0, 0], [], None], **durations}
    pyarrow.parquet.write_table(pyarrow.table(columns, metadata={"huggingface": json.dumps({"info": {"features": features}})}), file := io.BytesIO())
    tab = show("labels.parquet", file.getvalue())
    expect(tab.main.locator(".rows th small")).to_have_text(["class label", "class labels", *["duration"] * 4])
    assert cells(tab) == [
        ["1", "<b>dog</b> (1)", "[cat (0), cat (0)]", "1 d 1 h 8 min 20 s", "1 min 30.5 s", "0.0905 s", "0.0000905 s"],
        ["2", "-1", "[]", "-1 min", "-0.06 s", "-0.00006 s", "-0.00000006 s"],
        ["3", "", "", *["0 s"] * 4],
    ]
    assert tab.main.locator(".rows").bounding_box()["width"] > 0.9 * tab.main.bounding_box()["width"]
    tab.check("class-labels")


def test_random_tables_equal_those_of_python(admin, bucket):
    rng, texts, expected = random.Random(os.environ.get("SEED", "1")), [], []
    for n in range(60):
        delimiter = rng.choice(",;\t|")
        rows = [{key: "".join(rng.choices(['"', '"', "x", "y ", "\\", ", ", "é"], k=rng.randrange(4))) for key in "ab"} for _ in range(3)]
        text = delimited(rows, delimiter=delimiter) if n % 2 else "\n".join(map(delimiter.join, ["ab", *map(dict.values, rows)]))
        bucket.put(f"random/{n}.csv", text.encode())
        try:
            table = freeze(bucket, f"random/{n}.csv", unit="rows", header=True)
        except orlop.Invalid:  # The console shows such a file with a warning.
            continue
        texts.append(text)
        expected.append([[value or "" for value in row.values()] for row in load(table)])
    script = "async texts => { const m = await import('./tables/csv.js'); return texts.map(text => m.csvTable(text, true).slice(0, 9).rows); }"
    assert len(texts) > 30 and admin.page.evaluate(script, texts) == expected


def test_pictures_and_sounds_appear_beside_their_rows(show, bucket, bed):
    picture, sound = samples.picture(1, 12, 9), samples.sound(1)
    bucket.put("media/a.png", picture)
    bucket.put("media/a.wav", sound)
    names = ["media/a.png", "./a.png", "ais://tables/media/a.png", f"data:image/png;base64,{base64.b64encode(picture).decode()}", "a.wav", "gone.png"]
    names.append(bed.url.replace("127.0.0.1", "elsewhere.test") + "/a.png")
    embedded = [{"bytes": picture, "path": None}, {"bytes": sound, "path": "b.wav"}, {"bytes": None, "path": "a.png"}]
    tab = show("media/named.jsonl", lines({"file": name} for name in names))
    for row in range(4):
        expect(tab.main.locator("tbody tr").nth(row).locator("img")).to_have_js_property("naturalWidth", 12)
    expect(tab.row("a.wav").locator("audio")).to_have_js_property("duration", 1)
    tab.row("elsewhere").scroll_into_view_if_needed()
    expect(tab.row("gone.png")).to_contain_text("Not found")
    tab.check("named-media")
    assert all(r.url.removeprefix("blob:").startswith((bed.url, "data:")) for r in tab.requests)
    show("media/embedded.parquet", parquet([{"data": value} for value in embedded]))
    expect(tab.row("b.wav").locator("audio")).to_have_js_property("duration", 1)
    expect(tab.row("a.png").locator("img")).to_have_js_property("naturalWidth", 12)
    tab.main.locator("tbody tr").first.locator("img").click()
    expect(tab.dialog).to_contain_text("12 × 9 pixels")
    tab.click("Done")


def test_a_page_of_parquet_costs_the_footer_and_one_row_group(show):
    """LONG=1 has 1 GiB."""
    group = pyarrow.table({"n": range(128), "data": [os.urandom(128 << 10 if os.environ.get("LONG") == "1" else 512) for _ in range(128)]})
    with pyarrow.parquet.ParquetWriter(file := io.BytesIO(), group.schema, compression="none") as writer:
        for _ in range(64):
            writer.write_table(group)
    metadata, tab = pyarrow.parquet.read_metadata(file), show("large.parquet", file.getbuffer())
    tab.sees("8,192 rows")
    tab.click("Next")
    tab.sees("rows 51 to 100")
    print(f"read {bytes_read(tab, 'large.parquet')} of {len(file.getbuffer())} bytes")
    assert 0 < bytes_read(tab, "large.parquet") <= 8 + metadata.serialized_size + metadata.row_group(0).total_byte_size


def test_a_column_above_the_limit_is_left_out(show):
    table = pyarrow.table({"n": range(260), "huge": pyarrow.chunked_array([pyarrow.array([bytes(1 << 20)])] * 260)})
    pyarrow.parquet.write_table(table, file := io.BytesIO(), compression="zstd", use_dictionary=False, write_statistics=False)
    show("huge.parquet", file.getvalue()).sees("up to 256 MiB of a row group, so it leaves out: huge", "rows 1 to 50")


@pytest.mark.parametrize("name,pack", [("long.csv", bytes), ("long.csv.gz", gzip.compress), ("long.csv.zst", zstd.compress)])
def test_text_is_read_as_far_as_it_is_shown(show, name, pack):
    rows = [{"n": n, "text": f"row {n}é\n{os.urandom(8000).hex()}\n"} for n in range(149)]
    tab = show(name, pack(delimited(rows).encode()))
    tab.sees("rows 1 to 50")
    assert bytes_read(tab, name) == 1 << 20
    for texts in ("rows 51 to 100", "row 65é", "row 99é"), ("149 rows", "row 148é"):
        tab.click("Next")
        tab.sees(*texts)


def test_bad_files_are_explained(show):
    show("cut.parquet", FILES["groups.parquet"][:-9]).sees("truncated")
    show("cut.csv.gz", FILES["packed.csv.gz"][:-9]).sees("gzip data is damaged")
    show("bad.jsonl", b'{"a": 1}\n{"a": \n').sees("Row 2 is not valid JSON")
    show("bad.csv", b'a,b\n1,"x\n2\n').sees("quotes of this file do not match", "Row 2 does not have", "2 rows")
    show("bare.csv", b"a,1\nb,2\n").sees("looks like data", "2 rows")
    show("bad.frozen", b"text").sees("not a frozen data set")


def previews(tab, files):
    """For each name and data, the result of fuzz.js."""
    parse = tab.page.evaluate_handle(f"() => {{ const parse = {pathlib.Path(__file__).with_name('fuzz.js').read_text()} return parse; }}")
    cases = [{"name": name, "base64": base64.b64encode(data).decode()} for name, data in files]
    return parse.evaluate("(parse, cases) => Promise.all(cases.map(parse))", cases)


@pytest.fixture
def fuzzed(tabs, bed):
    """hyparquet reports the first damaged column, and leaves the rejected promises of the others unhandled."""
    tab = tabs(bed.url).sign_in(bed.token)
    tab.page.evaluate("addEventListener('unhandledrejection', event => event.preventDefault())")
    return tab


def test_a_page_header_without_sizes_does_not_hang_the_tab(fuzzed):
    files = [parquet([{"a": [1, None]}], compression="none", data_page_version=version) for version in ("1.0", "2.0")]
    results = previews(fuzzed, [("a.parquet", data[:at] + b"\0" + data[at + 1 :]) for data in files for at in range(4, 60)])
    assert any("a page of the column a is damaged" in str(result) for result in results)


def test_mutated_files_give_rows_or_an_explanation(fuzzed, bucket):
    rng = random.Random(os.environ.get("SEED", "1"))
    bucket.put("fuzz/t.csv", b"file,n\nt.csv,1\ngone,2\n")
    freeze(bucket, "fuzz"), freeze(bucket, "fuzz/t.csv", unit="rows", objects={"a": "fuzz/{file}"})
    files = FILES | {name: bucket.get(name) for name in ("fuzz.frozen", "fuzz/t.csv.frozen")}

    def mutated(original):
        data = bytearray(original)
        for _ in range(rng.randint(1, 3)):
            at = rng.randrange(len(data))
            data[at : at + 1] = bytes([rng.choice([rng.randrange(256), rng.choice(original), 0, 255])]) * rng.choice([0, 1, 1, 1, 1, 2])
        return data[: rng.randrange(10 * len(data))]

    for name, data in files.items():
        whole, *results = previews(fuzzed, [(name, data), *((name, mutated(data)) for _ in range(60))])
        assert whole in range(1, 51), name
        assert [result for result in results if result not in range(51) and not str(result).startswith("Error: Th")] == [], name


def test_a_frozen_data_set_shows_its_summary(show, bucket):
    bucket.put("px/a.png", samples.picture(1, 12, 9))
    bucket.put("set.csv", b"file,<b>n</b>\na.png,1\ngone.png,2\n")
    bucket.put("set.tar", samples.tar({"a.txt": b"a"}))
    table = freeze(bucket, "set.csv", unit="rows", objects={"image": "px/{file}"})
    tab = show("set.csv.frozen")
    tab.sees("Samples2", "file, <b>n</b>", "image: px/{file}", "Missing when frozen: 1px/gone.png", "px/a.png", f"{table.digest:016x}")
    tab.check("frozen")
    tab.click("set.csv", "link")
    tab.sees("image (object as it is now)")
    expect(tab.row("px/a.png").locator("img")).to_have_js_property("naturalWidth", 12)
    expect(tab.main.get_by_text("Not found")).to_have_count(1)
    freeze(bucket, "px"), freeze(bucket, "set.tar", unit="samples")
    expect(show("px.frozen").row("px/a.png").locator("img")).to_have_js_property("naturalWidth", 12)
    bucket.rename("px/a.png", "px/b.png")
    freeze(bucket, "px", replace=True)
    show("set.tar.frozen").sees("Shards as they are now: 1set.tar")
    show("px.frozen").sees("px/b.png")
    show("cut.frozen", bucket.get("px.frozen")[:-3]).sees("damaged or truncated")

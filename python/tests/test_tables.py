"""Tables and folders as people have them, and what reading them costs. These tests do not import PyTorch."""

import bz2
import csv
import datetime
import gzip
import io
import os
import random
import subprocess
import sys
import tarfile

import numpy
import pyarrow
import pyarrow.compute
import pytest
from corpora import bytes_sent, frozen, jsonl, parquet

import orlop
from lib.orlop import ROOT, Node
from orlop.__main__ import main
from orlop._tables import _csv, _formats
from orlop.corpus import load

TEXTS = 'say "é"', "a,b;c\td", "two\r\n\nlines", "", "NA"
TABLE = [{"n": n, "text": TEXTS[n % 5], "x": 0.5 if n == 39 else n % 3 or None} for n in range(40)]


def saved(**dialect):
    writer = csv.DictWriter(file := io.StringIO(), TABLE[0], **dialect)
    writer.writeheader()
    writer.writerows(TABLE)
    return file.getvalue()


SPREADSHEETS = {
    "excel.csv": saved().encode("utf-8-sig"),
    "german.CSV": saved(delimiter=";").encode(),
    "wide.csv.gz": gzip.compress(saved().encode("utf-32")),
    "declared.csv": b"sep=|\n" + saved(delimiter="|").rstrip().encode(),
    "mac.csv": saved(lineterminator="\r", quoting=csv.QUOTE_ALL).encode(),
    "unicode.tsv": saved(delimiter="\t").encode("utf-16"),
    "packed.csv.gz": gzip.compress(saved(lineterminator="\n\n").encode()),
}


@pytest.mark.parametrize("name", SPREADSHEETS)
def test_csv_as_spreadsheets_save_it(bucket, name, monkeypatch):
    for constant in "BLOCK_BYTES", "CHUNK_BYTES", "_READ_BYTES":
        monkeypatch.setattr(_formats, constant, 99)
    corpus = load(frozen(bucket, "rows", {name: SPREADSHEETS[name], "empty.csv": b""}))
    assert list(corpus) == sorted(corpus.read(), key=lambda row: row["n"]) == TABLE


@pytest.mark.parametrize("encoding,text", [("cp1251", "отличный"), ("gbk", "质量很好亅"), ("shift_jis", "表ポ"), ("cp1252", "schön"), ("utf-16-le", "表")])
def test_another_encoding_is_refused_until_it_is_named(bucket, monkeypatch, encoding, text):
    """The last byte of 亅 and ポ is that of the delimiter."""
    monkeypatch.setattr(_formats, "_READ_BYTES", 3)
    data = f"n|text\r\n1|a\r\n2|{text}\r\n".encode(encoding)
    expected = [{**row, "n": int(row["n"])} for row in csv.DictReader(io.TextIOWrapper(io.BytesIO(data), encoding), delimiter="|")]
    with pytest.raises(orlop.Invalid, match=f"a.csv, line {1 if '16' in encoding else 3} .*--encoding"):
        frozen(bucket, "rows", {"a.csv": data})
    assert list(load(frozen(bucket, "rows", {"b.csv.gz": gzip.compress(data)}, encoding=encoding))) == expected * 2
    assert list(load(frozen(bucket, "rows", {"c.csv": data.decode(encoding).encode("utf-8-sig")}))) == expected * 3
    for unit, line in ("text", text), ("lines", f'{{"text": "{text}"}}'):
        assert list(load(frozen(bucket, unit, {"a": line.encode(encoding)}, unit, encoding=encoding))) == [{"text": text}]


@pytest.mark.parametrize("unit,name", [("rows", "a.csv"), ("text", "a")])
def test_a_file_in_utf8_is_not_read_in_another_encoding(bucket, unit, name):
    text = "text\nпривет\n"
    expected = list(load(frozen(bucket, unit, {name: text.encode("cp1251"), f"b{name}": b"text\nhello\n"}, encoding="cp1251")))
    for given in {"encoding": "cp1251"}, {}:
        with pytest.raises(orlop.Invalid, match=f'f/{name} is valid UTF-8.*encoding="utf-8"'):
            frozen(bucket, unit, {name: text.encode()}, **given)
    assert list(load(frozen(bucket, unit, {}, encoding="utf-8"))) == expected and {"text": "привет"} in expected


def test_a_wrong_encoding_is_refused(bucket):
    for encoding, message in ("ascii", "line 3 is not valid ascii"), ("hex", "encoding must be"), ("none", "encoding must be"):
        with pytest.raises(orlop.Invalid, match=message):
            frozen(bucket, "rows", {"a.csv": b"n,t\n1,a\n2,\xe4\n"}, encoding=encoding)
    with pytest.raises(orlop.Invalid, match="encoding requires"):
        frozen(bucket, "objects", {}, encoding="cp1252")


def test_a_guess_of_an_earlier_release_is_read_but_not_reused(bucket, in_release_0_6):
    bucket.put("f/a.csv", "n,text\n1,schön\n".encode("cp1252"))
    in_release_0_6('orlop.freeze(sys.argv[1] + "/f", sys.argv[1] + "/f.frozen", unit="rows")', bucket.uri)
    assert list(load(f"{bucket.uri}/f.frozen", **bucket._options)) == [{"n": 1, "text": "schön"}]
    with pytest.raises(orlop.Invalid, match="line 2 is not valid UTF-8"):
        frozen(bucket, "rows", {})
    words = ["freeze", "--unit=rows", "--replace", "--encoding=cp1252", "--endpoint", bucket._options["endpoint"]]
    assert main([*words, f"{bucket.uri}/f", f"{bucket.uri}/f.frozen"]) == 0


@pytest.mark.parametrize("delimiter", ",;\t")
@pytest.mark.parametrize("heading", [
    "Report\nid,name,score", "Report,,\n,,\nid,name,score", "Report,,\nSpring,,\nid,name,score", "# a\n# b\nid,name,score",
    "Person,,Result\nid,name,score", "id,name,score\nnumber,text,points",
])
def test_a_title_or_a_second_header_row_is_refused(bucket, heading, delimiter):
    with pytest.raises(orlop.Invalid, match="remove any title, comment or second header row"):
        frozen(bucket, "rows", {"a.csv": f"{heading}\n1,a,5\n2,b,6\n3,c,7\n".replace(",", delimiter).encode()})


def test_usual_tables_are_not_taken_for_titles(bucket):
    for i, data in enumerate([b",text\n0,a\n1,b\n", b"text,\na,\nb,\n", b"t,n\na,NA\nb,1\nc,2\n", b"t\na;b\nc\nd;e\nf\n"]):
        assert len(frozen(bucket, "rows", {"a.csv": data}, str(i))) == data.count(b"\n") - 1
    assert len(frozen(bucket, "rows", {"a.csv": b"t,n\na,unknown\nb,1\nc,2\n"}, header=True)) == 3


def test_no_first_row_is_lost_silently(bucket, with_versions, caplog):
    for data in b"1,good\n0,bad\n", b"ham,hi\nham,ho\n":
        with pytest.raises(orlop.Invalid, match="f/a.csv.*looks like data.*header=False"):
            frozen(bucket, "rows", {"a.csv": data})
    for header, keys, n in (False, ["f0", "f1"], 2), (["a", "b"], ["a", "b"], 2), (True, ["ham", "hi"], 1):
        assert [list(row) for row in load(frozen(bucket, "rows", {}, header=header))] == [keys] * n
    assert not caplog.records
    frozen(bucket, "rows", {"a.csv": b"cat,chat\ndog,chien\n"}, "g")
    assert "first row is taken for the column names (['cat', 'chat'])" in caplog.text


UNTIDY = b',,\r\nn, label ,\r\n1,a,\r\n,,\r\n"","",""\r\n2,b, \r\n , ,\r\n'


@pytest.mark.parametrize("name,delimiter", [("a.csv", b","), ("a.csv", b";"), ("a.tsv", b"\t")])
def test_blank_rows_trailing_delimiters_and_padded_names(bucket, name, delimiter, monkeypatch):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 5)
    table = frozen(bucket, "rows", {name: (UNTIDY + b"   \r\n").replace(b",", delimiter), "b.csv": b"n,label\n3,4\n"})
    assert list(load(table)) == [{"n": 1, "label": "a"}, {"n": 2, "label": "b"}, {"n": 3, "label": "4"}]
    assert load(table).column("label") == ["a", "b", "4"]
    assert len(frozen(bucket, "rows", {"a.csv": b'n\n1\n""\n  \n'}, "one")) == 2
    assert list(load(frozen(bucket, "rows", {"a.csv": b"a, a,\n1,2,3\n"}, "used"))) == [{"a": 1, " a": 2, "f2": 3}]


def test_the_names_and_rows_of_release_040_stay(bucket, monkeypatch):
    data = b"n, m,\n,,\n" + b"".join(b"%d,%d,\n" % (n, n) for n in range(30))
    with monkeypatch.context() as patch:
        patch.setattr(orlop.frozen, "_METHOD", 4)
        frozen(bucket, "rows", {"a.csv": data}, "old")
    old, new = load(frozen(bucket, "rows", {"a.csv": data + b",,\n"}, "old")), frozen(bucket, "rows", {"a.csv": data})
    assert len(old) == 32 and old[1] == {"n": 0, " m": 0, "f2": None}
    row = load(new)[7]
    assert " m" in row and (row[" m"], row.get(" m"), row.copy().pop(" m"), row.pop("f2")) == (7, 7, 7, None)
    assert load(new, columns=[" m", "m", "f2"])[7] == {" m": 7, "m": 7, "f2": None}
    for by in None, " m", ["n", " m"]:
        assert set(load(new).split([1, 1], by=by)[1].column("m")) == set(old.split([1, 1], by=by)[1].column(" m")) - {None}
    for name in " m", "m":
        assert load(frozen(bucket, "rows", {}, types={name: str}))[7]["m"] == "7"


def test_a_few_odd_values_among_numbers_are_named(bucket, caplog, monkeypatch):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 50)
    values = [*range(30), "NA", "", "unknown", 4.5, "?"]
    files = {"a.csv": "\n".join(["n,age,title", *(f"{n},{value},{'book' if n else 1984}" for n, value in enumerate(values))]).encode()}
    frozen(bucket, "rows", files, "declared", types={"age": str})
    assert "as text" not in caplog.text
    frozen(bucket, "rows", files)
    assert "'age' is read as text, because it has 31 numbers and 2 other values; the first is 'unknown' in row 33" in caplog.text
    assert "'title'" not in caplog.text


def test_csv_values(bucket):
    files = {"a.tsv": b'id\tsays\tday\n1\t"No," he said\t2020-01-02\n', "b.tsv": b"id\n18446744073709551615\n"}
    assert list(load(frozen(bucket, "rows", files))) == [
        {"id": "1", "says": '"No," he said', "day": datetime.date(2020, 1, 2)},
        {"id": "18446744073709551615", "says": None, "day": None},
    ]
    files = {"a.csv": b"a,b,c\n9007199254740993,9007199254740993,0x10\n", "b.csv": b"a,b,c\n1,0.5,0.5\n"}
    assert next(iter(load(frozen(bucket, "rows", files, "h")))) == {"a": 2**53 + 1, "b": str(2**53 + 1), "c": "0x10"}
    for data, message in (b'a,b\n1,"x\n2,y\n', "not closed"), (b"a,b\n1,2,3\n", "2 columns"), (b"a,a\n1,2", "same name"):
        with pytest.raises(orlop.Invalid, match=f"g/a.csv.*{message}"):
            frozen(bucket, "rows", {"a.csv": data}, "g")


@pytest.mark.parametrize("name,delimiter", [("a.csv", ","), ("a.csv", ";"), ("a.tsv", "\t")])
def test_csv_with_the_escapes_of_spark(bucket, name, delimiter, monkeypatch):
    def written(text):
        return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"' if set(text) & {delimiter, '"', "\n"} else text

    monkeypatch.setattr(_formats, "BLOCK_BYTES", 500)
    rng = random.Random(1)
    rows = [{key: "".join(rng.choices('"\\\nxy' + delimiter, k=4)) for key in "ab"} for _ in range(300)]
    data = "\n".join(delimiter.join(map(written, row)) for row in ["ab", *map(dict.values, rows)])
    assert list(load(frozen(bucket, "rows", {name: data.encode()}, header=True))) == rows


def test_identifiers_in_csv_remain_text(bucket):
    (row,) = load(frozen(bucket, "rows", {"a.csv": b"a,b,c,d,e,f\n01234,+4930123456,0x1F,0,0.5,+1\n"}))
    assert list(row.values()) == ["01234", "+4930123456", "0x1F", 0, 0.5, 1]


@pytest.mark.parametrize("files,message", [
    ({"part-0.csv": b"a,b\nc,d\n", "part-1.csv": b"a,f\ng,h\n"}, "first row differs.*header=False"),
    ({"a.csv": "n,text\n1,äö\n".encode() + b"2,\xc3\n"}, "line 3 is not valid UTF-8"),
    ({"a.jsonl": jsonl(TABLE)}, 'unit "lines"'),
    ({"a.csv.bz2": bz2.compress(b"n\n1\n")}, "bzip2"),
    ({"a.txt": "n\tm\n1\t2\n".encode("utf-16")}, "be named.*tsv"),
])
def test_csv_that_would_be_misread_is_refused(bucket, files, message):
    with pytest.raises(orlop.Error, match=message):
        frozen(bucket, "rows", files)


SPEECH = [["LJ1", '"Printing, in', "printing, in"], ["LJ2", 'an art," he', "an art, he"], ["LJ3", 'says, "no"', "says, no"]]


@pytest.mark.parametrize("table", [SPEECH, SPEECH[2:], [SPEECH[0], ["LJ2", 'an art."', "art"]]])
@pytest.mark.parametrize("name,delimiter", [("a.csv", "|"), ("a.tsv", "\t")])
def test_sentences_with_quotes_keep_their_rows(bucket, table, name, delimiter):
    data = "\n".join(map(delimiter.join, table)).encode()
    for header in ["id", "raw", "text"], False:
        assert [list(row.values()) for row in load(frozen(bucket, "rows", {name: data}, header=header))] == table


def test_the_reader_can_be_told(bucket, caplog):
    def read(data, **how):
        bucket.delete("f.frozen", missing_ok=True)
        return [list(row.values()) for row in load(frozen(bucket, "rows", {"a.csv": data}, **how))]

    assert read(b"1,a|b|c\n2,d|e|f\n", header=False) == [[1, "a|b|c"], [2, "d|e|f"]]
    assert read(data := b'n,t\n1,"a\n2,b"\n') == [[1, "a\n2,b"]] and 'quoting="none"' in caplog.text
    assert read(data, quoting="none") == [[1, '"a'], [2, 'b"']]
    assert read(data.replace(b",", b"\t"), quoting="double") == [[1, "a\n2\tb"]]
    assert read(b'n,t\n1,"a\\\\b"\n', quoting="backslash") == [[1, "a\\b"]]
    assert read(data := b"a,b,c\n1,007,1\n", types={"a": str, "b": "int", "c": float}) == [["1", 7, 1.0]]
    assert read(data) == [[1, "007", 1]]
    for how, message in (
        ({"types": {"d": int}}, "column 'd'"),
        ({"types": {"b": bool}}, "column 'b'.*007"),
        ({"types": {"a": list}}, "one of str"),
        ({"delimiter": "||"}, "one ASCII"),
        ({"quoting": 3}, "quoting must"),
    ):
        with pytest.raises(orlop.Invalid, match=message):
            read(data, **how)
    bucket.put("g/a.txt", b'1:"2\n')
    words = "--unit=rows --delimiter=: --quoting=none --header=a,b --type=a=str --endpoint".split()
    assert main(["freeze", *words, bucket._options["endpoint"], f"{bucket.uri}/g", f"{bucket.uri}/g.frozen"]) == 0
    table = orlop.Frozen(f"{bucket.uri}/g.frozen", **bucket._options)
    assert list(load(table)) == [{"a": "1", "b": '"2'}]
    assert table._told == {"header": ["a", "b"], "delimiter": ":", "quoting": "none", "types": {"a": "str"}}


def test_freezing_again_keeps_what_the_reader_was_told(bucket, caplog):
    frozen(bucket, "rows", {"a.txt": b"x 1\n"}, delimiter=" ", header=["a", "b"], types={"b": str})
    assert list(load(frozen(bucket, "rows", {"b.txt": b"a b\ny 2\n"}))) == [{"a": "x", "b": "1"}, {"a": "y", "b": "2"}]
    assert "using header=['a', 'b'], delimiter=' '" in caplog.text
    assert load(frozen(bucket, "rows", {}, types={})).column("b") == [1, 2]
    for name in "ab":
        bucket.delete(f"f/{name}.txt")
    assert list(load(frozen(bucket, "rows", {"a": parquet([{"n": 1}])}))) == [{"n": 1}]


def test_values_that_a_number_would_change_remain_text(bucket, monkeypatch):
    texts = [["1.9", "1.10"], ["1.200", "640"], ["1", "12E3"], ["1", "-007"], ["1", "1e+999"], ["1.5", "0." + "123" * 7], ["NA", "null"]]
    numeric = [["2.50", "1.25"], ["1.0", "1.25"], ["1e-05", "1.000000000000000056e-01"], ["NA", "3"], ["0", "0.001"]]
    data = "\n".join(map(",".join, zip(*texts, *numeric))).encode()
    for block_bytes in 1, 1000:
        monkeypatch.setattr(_formats, "BLOCK_BYTES", block_bytes)
        table = load(frozen(bucket, "rows", {"a.csv": data}, str(block_bytes), header=False))
        columns = [list(column) for column in zip(*map(dict.values, table))]
        assert columns == [*texts, [2.5, 1.25], [1, 1.25], [1e-5, 0.1], [None, 3], [0, 0.001]]


def test_plain_text(bucket, monkeypatch):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 5)
    text = ' one\r\n\n \n"twö\rthree'
    files = {"a.txt": text.encode("utf-8-sig"), "b.txt": text.encode("utf-16"), "c.gz": gzip.compress(text.encode())}
    assert [row["text"] for row in load(frozen(bucket, "text", files))] == [" one", '"twö', "three"] * 3
    with pytest.raises(orlop.Invalid, match="line 2 is not valid UTF-8"):
        frozen(bucket, "text", {"d": b"a\n\xff"})


@pytest.mark.parametrize("unit,write", [("rows", parquet), ("lines", jsonl)])
def test_a_folder_of_spark(bucket, unit, write):
    files = {
        "_committed_7": b'{"added": []}',
        "year=2023/_started_7": b"",
        "year=2023/lang=a%2Fb/train-0": write([{"n": 1, "title": "t"}]),
        "year=2024/lang=__HIVE_DEFAULT_PARTITION__/test-0": write([{"n": 2}]),
    }
    with pytest.raises(orlop.Invalid, match="evaluation data would be trained on.*all_files=True"):
        frozen(bucket, unit, files)
    table = frozen(bucket, unit, {}, all_files=True)
    assert list(load(table, columns=["title", "year"])) == [{"title": "t", "year": 2023}, {"title": None, "year": 2024}]
    assert [(row["n"], row["lang"]) for row in load(table, partitions=True)] == [(1, "a/b"), (2, None)]
    assert next(iter(load(table))) == {"n": 1, "title": "t"}
    with pytest.raises(orlop.Invalid, match="no column 'titel'"):
        load(table, columns=["titel"])


def test_a_file_beside_its_compressed_copy_is_refused(bucket):
    with pytest.raises(orlop.Invalid, match="'f/a.jsonl' also in compressed form"):
        frozen(bucket, "lines", {"a.jsonl": jsonl(TABLE), "a.jsonl.gz": gzip.compress(jsonl(TABLE))})
    assert list(load(orlop.freeze(f"{bucket.uri}/f/*.gz", f"{bucket.uri}/f.frozen", unit="lines", **bucket._options))) == TABLE


def test_parquet_types_equal_those_of_pyarrow(bucket):
    columns = {
        "view": pyarrow.array(["a", None, "c"] * 7, pyarrow.string_view()),
        "category": pyarrow.array(["a", "b", None] * 7).dictionary_encode(),
        "map": pyarrow.array([[("k", 1)], None, []] * 7, pyarrow.map_(pyarrow.string(), pyarrow.int8())),
        "nested": [[{"a": [1.5]}], [], None] * 7,
        "nothing": [None] * 21,
    }
    pyarrow.parquet.write_table(table := pyarrow.table(columns), file := io.BytesIO(), 4, write_page_index=True)
    assert list(load(frozen(bucket, "rows", {"a": file.getvalue()}))) == table.to_pylist()


def test_freezing_in_a_cloud_fetches_only_footers(node, bucket):
    data = parquet({"x": random.Random(n).randbytes(10_000)} for n in range(300))
    bucket.put("t/a b?.parquet", data)
    with Node(env={"AWS_ENDPOINT_URL": f"{node.url}/s3", "AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s"}) as front:
        subprocess.run([ROOT / "build/release/orlop", "--endpoint", front.url, "config", "set", 'backend={"aws":{}}'], check=True)
        where, before = f"s3://{bucket.uri[6:]}/t", bytes_sent(node)
        table = orlop.freeze(where, f"{where}.frozen", unit="rows", endpoint=front.url)
        assert bytes_sent(node) - before < len(data) / 20
        assert len(list(load(table))) == 300


READER = """
import re, sys, orlop.corpus
rows = orlop.corpus.load(sys.argv[1], endpoint=sys.argv[2])._order
groups = orlop._corpora._layouts.Groups(rows.sizes, rows.memory(), rows.groups, 7, 0)
n = int(groups._ends[3])
del groups
print(sum(1 for _ in orlop._corpora._orders.read(rows, 7, 0, [orlop._corpora._shares.Progress([n], [0], 16)], 0, {})))
print(re.search(r"VmHWM:\\s+(\\d+)", open("/proc/self/status").read())[1])
assert "torch" not in sys.modules
"""


def test_2500_files_of_1000_row_groups(node, bucket):
    """The index lists one file 2,500 times, and a worker reads four whole groups. A row group decodes to 250 kB."""
    rng, schema = random.Random(1), pyarrow.schema({"text": pyarrow.string()})
    group = pyarrow.table([[rng.randbytes(1000).hex() + " " * 23_000 for _ in range(10)]], schema)
    with pyarrow.parquet.ParquetWriter(file := io.BytesIO(), schema) as writer:
        for _ in range(1000):
            writer.write_table(group)
    one = frozen(bucket, "rows", {"a": file.getvalue()})
    blocks = numpy.tile(numpy.array(one._blocks).reshape(-1, 5), (2500, 1))
    blocks[:, 0] = numpy.arange(2500).repeat(1000)
    header = {"bucket": bucket.uri, "unit": "rows", "samples": 2500 * len(one), "files": one._files * 2500, "method": 2}
    bucket.put("all.frozen", orlop._sets._frozen_file.encode(3, header, blocks.data, bytes(one._memory) * 2500))
    uri = orlop.Frozen(f"{bucket.uri}/all.frozen", endpoint=node.url).uri
    before = bytes_sent(node)
    count, peak_kib = map(int, subprocess.check_output([sys.executable, "-c", READER, uri, node.url], cwd="/").split())
    ratio = (bytes_sent(node) - before) / (file.tell() * count / len(one))
    print(f"{count} rows: {ratio:.2f} times their bytes, {peak_kib >> 10} MiB")
    assert count > 10_000 and 0.9 < ratio < 1.2 and peak_kib < 500 << 10


def test_the_columns_of_a_wide_table_share_each_pattern(bucket, monkeypatch):
    """Compiling a pattern for each column took most of the time."""
    match, calls = pyarrow.compute.match_substring_regex, []
    monkeypatch.setattr(pyarrow.compute, "match_substring_regex", lambda *args: calls.append(1) or match(*args))
    columns = [["1", "2"], ["1.5", ""], ["007", "1"], ["1.10", "1.9"], ["a", "1"], ["", ""]] * 200
    lines = [[f"c{i}" for i in range(len(columns))], *zip(*columns)]
    first, _ = load(frozen(bucket, "rows", {"a.csv": "\n".join(map(",".join, lines)).encode()}, header=True))
    assert list(first.values()) == [1, 1.5, "007", "1.10", "a", None] * 200
    assert 0 < len(calls) < 20


def test_json_that_is_too_deep_is_not_called_invalid(bucket):
    assert len(load(frozen(bucket, "lines", {"a.jsonl": b'{"a":' * 400 + b"1" + b"}" * 400}))) == 1
    for depth in 1000, 100_000:
        with pytest.raises(orlop.Invalid, match="line 1 is nested too deeply.* 400 levels"):
            frozen(bucket, "lines", {"a.jsonl": b'{"a":' * depth + b"1" + b"}" * depth}, "g")


def test_blocks_of_a_wide_table_are_parsed_together_with_the_same_types(bucket, monkeypatch):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 1)
    columns = [["1", "2", "3"], ["1", "", "2.5"], ["1", "true", "0"], ["true", "", "false"], ["1.10", "NA", "1.9"]] * 60
    data = "\n".join(map(",".join, [[f"c{i}" for i in range(len(columns))], *zip(*columns)])).encode()
    together = list(load(frozen(bucket, "rows", {"a.csv": data}, header=True)))
    monkeypatch.setattr(_csv, "_WIDE_ROWS", 1)
    assert together == list(load(frozen(bucket, "rows", {"a.csv": data}, "g", header=True)))
    assert list(together[0].values())[:5] == [1, 1.0, "1", True, "1.10"]


def test_no_member_of_a_shard_vanishes_or_appears(bucket, tmp_path, in_release_0_6):
    for name in "0.cls", "._0.cls":
        (tmp_path / name).write_text("7")
    os.link(tmp_path / "0.cls", tmp_path / "1.cls")
    linked, whole = (subprocess.check_output(["tar", "-c", *how, "._0.cls", "0.cls", "1.cls"], cwd=tmp_path) for how in ([], ["--hard-dereference"]))
    bucket.put("members/a.tar", linked)
    in_release_0_6('orlop.freeze(sys.argv[1] + "/members", sys.argv[1] + "/members.frozen", unit="members")', bucket.uri)
    assert list(map(bytes, orlop.Frozen(f"{bucket.uri}/members.frozen", **bucket._options).read())) == [b"7"] * 2
    for unit in "members", "samples":
        with pytest.raises(orlop.Invalid, match=f"{unit}/a.tar.*1.cls.*--hard-dereference"):
            frozen(bucket, unit, {"a.tar": linked}, unit)
    with pytest.raises(tarfile.ReadError, match="--hard-dereference"):
        list(orlop.shards.samples(bucket, "members/a.tar"))
    assert [name for _, name in frozen(bucket, "members", {"a.tar": whole})] == tarfile.open(fileobj=io.BytesIO(whole)).getnames()[1:]

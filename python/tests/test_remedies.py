"""A refusal's remedy works. Each case gets the refusal, finds the remedy in its message, and follows it.

test_layouts.py does the same for folders and shards, and test_sides.py for splits. These tests do not import PyTorch.
"""

import bz2
import gzip
import re

import numpy
import pytest
from corpora import frozen, jsonl, npy, parquet, rows, tar

import orlop
import orlop.checkpoints
from orlop.corpus import load, mix

ROWS, TOKENS = rows(0, 3), numpy.arange(3, dtype="uint16")
LINES, TABLE = jsonl(ROWS), parquet(ROWS)
DELTA = {"a.parquet": TABLE, "_delta_log/0.json": b"{}"}


def csv(text, encoding="utf-8"):
    return {"a.csv": text.encode(encoding)}


# The unit, the files, the remedy in the message, and the change that follows it. Each result has three samples.
FREEZING = [
    ("lines", {"a": TABLE}, 'the unit "rows"', {"unit": "rows"}),
    ("rows", {"a.jsonl": LINES}, 'the unit "lines"', {"unit": "lines"}),
    ("lines", {"a": b"a\nb\nc"}, 'the unit "text"', {"unit": "text"}),
    ("lines", csv("n\n1\n2\n3"), 'CSV the unit "rows"', {"unit": "rows"}),
    ("lines", {"a": bz2.compress(LINES)}, "with gzip", {"files": {"a": gzip.compress(LINES)}}),
    ("lines", {"a.json": b"[{}, {}, {}]"}, r"jq -c '\.\[\]'", {"files": {"a.json": b"{}\n{}\n{}\n"}}),
    ("text", {"a": "é\nb\nc".encode("cp1252")}, 'encoding="cp1252"', {"encoding": "cp1252"}),
    ("text", {"a": "a\nb\nc".encode("utf-16-le")}, "name its encoding", {"encoding": "utf-16-le"}),
    ("rows", csv("n,t\n1,é\n2,b\n3,c", "cp1252"), 'encoding="cp1252"', {"encoding": "cp1252"}),
    ("rows", csv("1,2\n3,4\n5,6"), "header=False", {"header": False}),
    ("rows", csv("1,2\n3,4\n5,6"), "a list of names", {"header": ["a", "b"]}),
    ("rows", csv("2023,2024\n1,2\n3,4\n5,6"), "header=True", {"header": True}),
    ("rows", csv("a,a\n1,2\n3,4"), "header=False", {"header": False}),
    ("rows", csv("name,age\nBo,unknown\nAl,3\nCy,4"), "header=True", {"header": True}),
    ("rows", csv("name,share\nwho,%\nBo,2\nAl,3\nCy,4"), "second header row", {"files": csv("name,share\nBo,2\nAl,3\nCy,4")}),
    ("rows", csv("n;x\n1;1,5\n2;2,5\n3;3,5"), 'decimal=","', {"decimal": ","}),
    ("rows", csv("n;x\n1;1,5\n2;2,5\n3;3,5"), r"types=\{'x': str\}", {"types": {"x": str}}),
    ("rows", {"a.txt": b"n|x\n1|2\n3|4\n5|6"}, "`delimiter`", {"delimiter": "|"}),
    ("rows", {"a.parquet": TABLE, **csv("n\n1")}, r"\*\.parquet", {"pattern": "*.parquet"}),
    ("rows", DELTA, r"\*\.parquet", {"pattern": "*.parquet"}),
    ("rows", {"a.arrow": b"", "a.parquet": TABLE}, "with a pattern", {"pattern": "*.parquet"}),
    ("lines", {"deep/a.jsonl": LINES, "pattern": "*.jsonl"}, r"\*\*/", {"pattern": "**/*.jsonl"}),
    ("tokens", {"a.bin": TOKENS.tobytes()}, "dtype, such as uint16", {"dtype": "uint16"}),
    ("tokens", {"a.npy": npy(TOKENS), "b.log": b"ok"}, "with a pattern", {"pattern": "*.npy"}),
    ("tokens", {"a.npy": npy(numpy.ones((3, 2), "uint16", order="F"))}, "ascontiguousarray", {"files": {"a.npy": npy(TOKENS)}}),
    ("members", {"a.tar": bz2.compress(tar(dict.fromkeys("abc", b"")))}, "convert it to TAR", {"files": {"a.tar": tar(dict.fromkeys("abc", b""))}}),
]


@pytest.mark.parametrize(("unit", "files", "remedy", "change"), FREEZING, ids=[case[2] for case in FREEZING])
def test_freezing(bucket, unit, files, remedy, change):
    def freeze(files, pattern, **how):
        for name, data in files.items():
            bucket.put(f"f/{name}", data)
        return orlop.freeze(f"{bucket.uri}/f/{pattern}", f"{bucket.uri}/f.frozen", **how, **bucket._options)

    first = {"unit": unit, "files": (files := dict(files)), "pattern": files.pop("pattern", "")}
    with pytest.raises((orlop.Invalid, orlop.NotFound), match=remedy):
        freeze(**first)
    assert len(freeze(**first | change)) == 3


@pytest.mark.parametrize("mark", ["?", "-", "--", "."])
def test_a_missing_value_in_the_first_row_is_no_second_header(bucket, mark):
    assert load(frozen(bucket, "rows", csv(f"name,age\nBo,{mark}\nAl,3\nCy,4\n"))).column("name") == ["Bo", "Al", "Cy"]


def test_reading_and_deriving(bucket):
    table = frozen(bucket, "lines", {"a": jsonl({"n": n, "file": f"{n}.jpg"} for n in range(20))})
    tokens = frozen(bucket, "tokens", {"a": npy(TOKENS)}, "t")
    corpus, uri, how = load(table), bucket.uri, {"unit": "lines", **bucket._options}
    for n in range(20):
        bucket.put(f"images/{n}.jpg", b"x")
    manifest, mask = load(table, objects={"image": "images/{file}"}), numpy.arange(20) < 3
    by_function = orlop.freeze(f"{uri}/f", f"{uri}/by.frozen", objects={"image": lambda row: f"images/{row['file']}"}, **how)
    corpus.pack(2, lambda row: [1], counts=f"{uri}/a.counts")
    cases = [
        ("`window`", lambda: load(tokens), lambda: load(tokens, window=3)),
        (r"corpus\.load", lambda: table[0], lambda: load(table)[0]),
        ("flatnonzero", lambda: corpus.subset(mask), lambda: corpus.subset(numpy.flatnonzero(mask))),
        ("before map", lambda: corpus.map(dict).split([1, 1]), lambda: corpus.split([1, 1])[0].map(dict)),
        (r"corpus\.load", lambda: mix([table]), lambda: mix([load(table)])),
        ("other weights", lambda: corpus.split([1, 1e-9]), lambda: corpus.split([1, 1])),
        ("a function of the name", lambda: load(f"{uri}/images", **bucket._options).split([1, 1], by="n"), lambda: load(f"{uri}/images", **bucket._options).split([1, 1], by=str)),
        ("objects=False", manifest.to_dataset, lambda: load(table, objects=False)),
        ("objects=False", lambda: load(by_function), lambda: load(by_function, objects=False)),
        (r"names=manifest\.column", lambda: manifest.pack(1, bytes), lambda: load(bucket, names=[f"images/{name}" for name in manifest.column("file")]).pack(1, bytes)),
        ("a template", lambda: orlop.freeze(f"{uri}/f", f"{uri}/m.frozen", objects="file", **how), lambda: orlop.freeze(f"{uri}/f", f"{uri}/m.frozen", objects={"file": "images/{file}"}, **how)),
        ("replace it", lambda: orlop.freeze(f"{uri}/f", table.uri, **how), lambda: orlop.freeze(f"{uri}/f", table.uri, replace=True, **how)),
        ("another name", lambda: corpus.pack(2, lambda row: [2], counts=f"{uri}/a.counts"), lambda: corpus.pack(2, lambda row: [2], counts=f"{uri}/b.counts")),
        ("another dtype", lambda: corpus.tokenize(f"{uri}/w.frozen", lambda row: [999], dtype="uint8"), lambda: corpus.tokenize(f"{uri}/w.frozen", lambda row: [999], dtype="uint16")),
    ]
    for remedy, refused, followed in cases:
        with pytest.raises(orlop.Error, match=remedy):
            refused()
        assert len(followed()) > 0, remedy


@pytest.mark.parametrize("name", ["step-100.pkl", "model_step=7.h5", "checkpoint.pt", "resnet50.pth", "model.pkl", "last.pth.tar", "rank0-step5.pt"])
def test_renaming_a_checkpoint(bucket, name):
    bucket.put(f"run/{name}", b"weights")
    with pytest.raises(orlop.Invalid) as refusal:
        orlop.checkpoints.newest(f"{bucket.uri}/run", **bucket._options)
    advised = re.search(r"as in (\S+)\. ", str(refusal.value))[1]
    bucket.rename(f"run/{name}", f"run/{advised}")
    assert orlop.checkpoints.newest(f"{bucket.uri}/run", **bucket._options) == f"{bucket.uri}/run/{advised}"
    assert ("after its step" in str(refusal.value)) == (not name.endswith(("100.pkl", "7.h5")))

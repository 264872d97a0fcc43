"""A refusal's remedy works. Each case gets the refusal, finds the remedy in its message, and follows it.

test_remedies_in_training.py has the cases that require PyTorch. The last test finds the messages that have no case.
"""

import bz2
import gzip
import os
import re
from functools import partial
from pathlib import Path
from urllib.request import urlopen

import fsspec
import numpy
import pytest
import remedies
from corpora import frozen, jsonl, keep_versions, npy, parquet, rows, tar
from remedies import done, endpoint, follow  # noqa: F401

import orlop
from lib.orlop import BINARY
from orlop.__main__ import _form, _parser, _run
from orlop._changes import _copying
from orlop._saving import _publishing
from orlop.checkpoints import download, mark, newest
from orlop.corpus import load, mix
from orlop.local import _program

ROWS, TOKENS = rows(0, 3), numpy.arange(3, dtype="uint16")
LINES, TABLE = jsonl(ROWS), parquet(ROWS)
DELTA = {"a.parquet": TABLE, "_delta_log/0.json": b"{}"}


def csv(text, encoding="utf-8"):
    return {"a.csv": text.encode(encoding)}


# The unit, the files, the remedy in the message, and the change that follows it. Each result has three samples.
FREEZING = [
    ("lines", {"a": TABLE}, 'Parquet file: freeze it with the unit "rows"', {"unit": "rows"}),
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
    ("rows", csv("2023,2024\n1,2\n3,4\n5,6"), "header=True if it has", {"header": True}),
    ("rows", csv("a,a\n1,2\n3,4"), "or pass header=False", {"header": False}),
    ("rows", csv("name,age\nBo,unknown\nAl,3\nCy,4"), "header=True", {"header": True}),
    ("rows", csv("name,share\nwho,%\nBo,2\nAl,3\nCy,4"), "second header row", {"files": csv("name,share\nBo,2\nAl,3\nCy,4")}),
    ("rows", csv("n;x\n1;1,5\n2;2,5\n3;3,5"), 'pass decimal=","', {"decimal": ","}),
    ("rows", csv("n;x\n1;1,5\n2;2,5\n3;3,5"), r"types=\{'x': str\}", {"types": {"x": str}}),
    ("rows", csv("n;x\n1;1,500\n2;2,500\n3;3,500"), "if they separate thousands, remove them", {"files": csv("n;x\n1;1500\n2;2500\n3;3500")}),
    ("rows", csv("n;x\n1;1,5\n2;2,5\n3;3,5"), "To read that column as text", {"types": {"x": str}}),
    ("rows", {**csv("n;x\n1;1.000,5\n2;2.000,5\n3;3.000,5"), "how": {"decimal": ","}}, "remove the points", {"files": csv("n;x\n1;1000,5\n2;2000,5\n3;3000,5")}),
    ("rows", {**csv("n,x\n1,1\n2,2\n3,y"), "how": {"types": {"x": int}}}, "correct the value, or `types`", {"types": {"x": str}}),
    ("rows", {**csv("a,b\nc,d\n"), "b.csv": b"e,f\n"}, "header=False", {"header": False}),
    ("rows", csv("a,a\n1,2\n3,4\n5,6"), "rename one", {"files": csv("a,b\n1,2\n3,4\n5,6")}),
    ("text", {"a": "é\nb".encode(), "b": "é".encode("cp1252"), "how": {"encoding": "cp1252"}}, "convert the files that are not UTF-8", {"files": {"b": "é".encode()}, "encoding": "utf-8"}),
    ("lines", {"a": b"[" * 5000 + b"]" * 5000}, "or store it as a string", {"files": {"a": jsonl(["[" * 5000 + "]" * 5000] * 3)}}),
    *(("lines", {"a.json": b"[1]"}, "name it .jsonl", {"files": {f"{n}{name}": b"[1]" for n in range(3)}, "pattern": "*.jsonl"}) for name in (".jsonl", ".json.jsonl")),
    ("rows", {"a.txt": b"n|x\n1|2\n3|4\n5|6"}, "`delimiter`", {"delimiter": "|"}),
    ("rows", {"a.parquet": TABLE, **csv("n\n1")}, r"the tables with a pattern such as \*\.parquet", {"pattern": "*.parquet"}),
    ("rows", DELTA, r"the files with a pattern such as \*\.parquet", {"pattern": "*.parquet"}),
    ("rows", {"a.arrow": b"", "a.parquet": TABLE}, "other files with a pattern", {"pattern": "*.parquet"}),
    ("lines", {"deep/a.jsonl": LINES, "pattern": "*.jsonl"}, r"\*\*/", {"pattern": "**/*.jsonl"}),
    ("tokens", {"a.bin": TOKENS.tobytes()}, "dtype, such as uint16", {"dtype": "uint16"}),
    ("tokens", {"a.npy": npy(TOKENS), "b.log": b"ok"}, "token arrays with a pattern", {"pattern": "*.npy"}),
    ("tokens", {"a.npy": npy(numpy.ones((3, 2), "uint16", order="F"))}, "ascontiguousarray", {"files": {"a.npy": npy(TOKENS)}}),
    ("members", {"a.tar": bz2.compress(tar(dict.fromkeys("abc", b"")))}, "convert it to TAR", {"files": {"a.tar": tar(dict.fromkeys("abc", b""))}}),
]


@pytest.mark.parametrize(("unit", "files", "remedy", "change"), FREEZING, ids=[case[2] for case in FREEZING])
def test_freezing(bucket, unit, files, remedy, change):
    def freeze(files, pattern, **how):
        for name, data in files.items():
            bucket.put(f"f/{name}", data)
        return orlop.freeze(f"{bucket.uri}/f/{pattern}", f"{bucket.uri}/f.frozen", **how, **bucket._options)

    first = {"unit": unit, "files": (files := dict(files)), "pattern": files.pop("pattern", ""), **files.pop("how", {})}
    with pytest.raises((orlop.Invalid, orlop.NotFound), match=remedy):
        freeze(**first)
    assert len(freeze(**first | change)) == 3


@pytest.mark.parametrize("mark", ["?", "-", "--", "."])
def test_a_missing_value_in_the_first_row_is_no_second_header(bucket, mark):
    assert load(frozen(bucket, "rows", csv(f"name,age\nBo,{mark}\nAl,3\nCy,4\n"))).column("name") == ["Bo", "Al", "Cy"]


def command(*words):
    """Unlike main(), it raises a refusal."""
    return _run(_parser().parse_args(list(map(str, words)))) == 0


def pictures(bucket, count=20):
    """A table whose rows name objects."""
    for n in range(count):
        bucket.put(f"images/{n}.jpg", b"x")
    return frozen(bucket, "lines", {"a": jsonl({"n": n, "file": f"{n}.jpg", "path": f"images/{n}.jpg", "none": []} for n in range(count))})


def test_arguments_of_freeze(bucket, monkeypatch, tmp_path):
    table, uri = pictures(bucket), bucket.uri

    def freeze(name, **how):
        return lambda: orlop.freeze(f"{uri}/f", f"{uri}/{name}.frozen", **{"unit": "lines"} | how)

    def function(row):
        return row["path"]

    follow("replace=True (--replace)", freeze("f"), freeze("f", replace=True), freeze("other"))
    follow("pass `unit` (--unit)", freeze("f", unit=None, replace=True), freeze("f", replace=True))
    follow("`objects` requires a table", freeze("a", unit=None, objects="path"), freeze("a", objects="path"))
    follow("use a template such as", freeze("b", objects="file"), freeze("b", objects={"file": "images/{file}"}))
    follow("check `objects`", freeze("c", objects="none"), freeze("c", objects={"image": function}))
    follow(
        "pass `objects` again", freeze("c", replace=True), freeze("c", replace=True, objects={"image": function}), freeze("d", previous=f"{uri}/c.frozen", objects=False),
        lambda: load(f"{uri}/c.frozen", objects=False), lambda: command("freeze", f"{uri}/f", f"{uri}/c.frozen", "--unit=lines", "--replace", "--no-objects"),
    )
    follow("store its rows or a manifest", lambda: orlop.freeze(load(table).subset([1]), f"{uri}/e.frozen"), lambda: frozen(bucket, "lines", {"a": jsonl(load(table).subset([1]))}, "e"))
    follow("name a frozen data set in it", lambda: orlop.Frozen(uri), lambda: orlop.Frozen(f"{uri}/f.frozen"))
    follow("a pattern is accepted only by freeze()", lambda: load(f"{uri}/images/*.jpg"), lambda: load(orlop.freeze(f"{uri}/images/*.jpg", f"{uri}/g.frozen")))
    follow("as in image={file}", lambda: _form("{file}"), lambda: command("freeze", f"{uri}/f", f"{uri}/h.frozen", "--unit=lines", "--objects=image=images/{file}"))
    follow("freeze it again with --objects", lambda: command("show", "--missing", table.uri), lambda: command("show", "--missing", f"{uri}/h.frozen"))
    follow("run python -m orlop check", lambda: command("show", "--missing", f"{uri}/g.frozen"), done(lambda: bucket.delete("images/0.jpg"), lambda: not command("check", f"{uri}/g.frozen")))
    (tmp_path / "file").touch()
    monkeypatch.setenv("ORLOP_CACHE", str(tmp_path / "file"))
    follow("set ORLOP_CACHE", lambda: orlop.Frozen(table.uri), done(lambda: monkeypatch.setenv("ORLOP_CACHE", str(tmp_path / "new")), lambda: orlop.Frozen(table.uri)))


def test_names_in_folders_and_shards(bucket):
    def freeze(unit, folder, files=(), **how):
        return lambda: len(frozen(bucket, unit, dict(files), folder, **how))

    def shard(*names):
        return {"a.tar": tar(dict.fromkeys(names, b"x"))}

    def gives(count, call):
        return lambda: call() == count

    cats, numbered = shard("cat.1.jpg", "cat.2.jpg"), shard("1.2.1", "1.2.2")
    follow("If they are separate samples", freeze("samples", "a", cats), gives(2, freeze("samples", "a", dot="last")), gives(1, freeze("samples", "a", dot="first")))
    follow(
        "Add an extension to the files", freeze("samples", "b", numbered, dot="last"), gives(2, freeze("members", "c", numbered)),
        gives(1, freeze("samples", "b", dot="first")), gives(2, freeze("samples", "b", shard("1.2.1.dcm", "1.2.2.dcm"), dot="last")),
    )
    follow("pass all_files=True", freeze("objects", "d", {"train/a": b"1", "test/a": b"2"}), gives(2, freeze("objects", "d", all_files=True)))
    twice = {"x/a.jsonl": LINES, "x/a.jsonl.gz": gzip.compress(LINES), "y/b.json": LINES, "y/c.txt.gz": gzip.compress(LINES)}
    follow("choose the files with a pattern", freeze("lines", "e", twice), lambda: orlop.freeze(f"{bucket.uri}/e/x/*.jsonl", f"{bucket.uri}/e.frozen", unit="lines"))


def test_reading_and_deriving(bucket, small_tasks, monkeypatch, tmp_path):
    monkeypatch.setattr("datasets.config.HF_DATASETS_CACHE", tmp_path)
    table, uri = pictures(bucket), bucket.uri
    tokens, pinned = frozen(bucket, "tokens", {"a": npy(TOKENS)}, "t"), orlop.freeze(f"{uri}/f", f"{uri}/p.frozen", unit="lines", objects="path")
    corpus, objects, manifest = load(table), load(f"{uri}/images"), load(table, objects={"image": "images/{file}"})
    mask, packed = numpy.arange(20) < 3, corpus.pack(2, lambda row: [1], counts=f"{uri}/a.counts")

    def tokenize(documents, name, token=1, **how):
        return lambda: documents.tokenize(f"{uri}/{name}.frozen", lambda row: [token], **{"engine": 1} | how)

    follow("give a positive `window`", lambda: load(tokens), lambda: load(tokens, window=3))
    follow("which are read in blocks", lambda: table[0], lambda: load(table)[0])
    follow("leave out `names`", lambda: load(table, ["a"]), lambda: load(table))
    follow("pass sorted(names)", lambda: load(bucket, {"images/0.jpg"}), lambda: load(bucket, sorted({"images/0.jpg"}))[0])
    follow("numpy.flatnonzero(mask)", lambda: corpus.subset(mask), lambda: corpus.subset(numpy.flatnonzero(mask)))
    follow("() before map(), pack() and mix()", lambda: corpus.map(dict).split([1, 1]), lambda: corpus.split([1, 1])[0].map(dict))
    follow("open each with orlop.corpus.load()", lambda: mix([table]), lambda: mix([load(table)]))
    follow("index it before pack()", lambda: packed[0], lambda: corpus[0], lambda: len(load(tokenize(corpus, "a")(), window=2)[0]))
    follow("split the documents before tokenize()", lambda: load(tokens, window=1).split([1, 1], by="n"), tokenize(corpus.split([1, 1], by="n")[0], "b"))
    follow("a function of the name", lambda: objects.split([1, 1], by="n"), lambda: objects.split([1, 1], by=str))
    follow("and this tokenizer: choose another name", lambda: corpus.pack(2, lambda row: [2], counts=f"{uri}/a.counts"), lambda: corpus.pack(2, lambda row: [2], counts=f"{uri}/b.counts"))
    follow("choose another dtype", tokenize(corpus, "c", 999, dtype="uint8"), tokenize(corpus, "c", 999, dtype="uint16"))
    follow("choose another name", tokenize(corpus, "f", replace=True), tokenize(corpus, "d"))
    parent, two_files = os.getpid(), load(frozen(bucket, "lines", {"a": LINES, "b": LINES}, "two"))
    in_parent = partial(two_files.tokenize, f"{uri}/e.frozen", lambda row: [1] if os.getpid() == parent else os._exit(1))
    follow("or pass engine=1", lambda: in_parent(engine=2), lambda: in_parent(engine=1))
    follow("as in load(bucket, names=[...])", lambda: manifest.pack(1, bytes), lambda: load(bucket, names=[f"images/{name}" for name in manifest.column("file")]).pack(1, bytes))
    follow("load only the table with objects=False", load(pinned).to_dataset, load(pinned, objects=False).to_dataset)
    odd = frozen(bucket, "rows", {"a.parquet": parquet([{"n": 1, "odd": b"x"}]), "b.parquet": parquet([{"n": 2, "odd": 1}])}, "odd")
    follow("leave it out with `columns`", load(odd).to_dataset, load(odd, columns=["n"]).to_dataset)
    bucket.put("other/0.jpg", b"y")
    other = {"image": "other/{file}"}
    follow(
        "freeze the table with these `objects`", lambda: load(pinned, objects=other)[0],
        lambda: load(orlop.freeze(f"{uri}/f", f"{uri}/q.frozen", unit="lines", objects=other, previous=pinned))[0]["image"] == b"y",
    )


def test_a_split_with_an_empty_part(bucket):
    corpus, equal = load(pictures(bucket)), load(frozen(bucket, "lines", {"a": b"{\"a\": 1}\n" * 20}, "equal"))
    follow("choose other weights or another seed", lambda: corpus.split([1, 1e-9]), lambda: corpus.split([1, 1]))
    follow("separate equal rows with run=1", lambda: equal.split([1, 1]), lambda: equal.split([1, 1], run=1))
    objects, manifest = load(orlop.freeze(f"{bucket.uri}/images", f"{bucket.uri}/o.frozen")), load(f"{bucket.uri}/f.frozen", objects="path")
    for refused in partial(objects.split, [1, 1e-9]), partial(manifest.split, [1, 1e-9]), partial(equal.split, [1, 1], by="a"):
        with pytest.raises(orlop.Invalid, match="leaves a part empty") as refusal:
            refused()
        assert "run" not in str(refusal.value), "split() would refuse that argument"


def test_a_changed_file(bucket):
    table = frozen(bucket, "lines", {"a": LINES})
    bucket.put("f/a", LINES * 2)
    follow(
        "restore it, or freeze again", lambda: list(load(table)), done(lambda: bucket.put("f/a", LINES), lambda: list(load(table)) == ROWS),
        lambda: len(list(load(frozen(bucket, "lines", {"a": LINES * 2})))) == 6,
    )


def test_a_bucket(bucket, tmp_path):
    objects = frozen(bucket, "objects", {"a": b"1"})
    samples = frozen(bucket, "samples", {"a.tar": tar({"0.jpg": b"1"})}, "s")
    (tmp_path / "a").write_text("text")
    follow("or pass list(frozen)", lambda: bucket.get_many(objects), lambda: list(objects.read()), lambda: bucket.get_many(list(objects)))
    follow("use Frozen.read() or orlop.torch.Samples", lambda: bucket.get_many(samples), lambda: list(samples.read()))
    with pytest.raises(orlop.Invalid) as refusal:
        bucket.get_many(samples)
    assert "list(frozen)" not in str(refusal.value), "a WebDataset sample is no object or member"

    def put(data, **how):
        return done(lambda: bucket.put("f/a", data, **how), lambda: bucket.get("f/a") == b"text")

    follow("pass the etag from info()", put(b"text", if_match=""), put(b"text", if_match=bucket.info("f/a").etag))
    follow("encode it", put("text"), put("text".encode()))  # noqa: UP012
    with (tmp_path / "a").open() as text, (tmp_path / "a").open("rb") as binary:
        follow("open it with mode 'rb'", put(text), put(binary))


def test_copies(node, bucket, monkeypatch, tmp_path):
    table, uri = pictures(bucket, 2), bucket.uri
    pinned = orlop.freeze(f"{uri}/f", f"{uri}/p.frozen", unit="lines", objects="path")

    def copy(folder, data=pinned, **how):
        return lambda: data.copy(f"{uri}/{folder}", **how)

    follow("such as ais://archive/train-v1/", copy("a.frozen"), copy("a/"))
    follow("choose a folder in it", lambda: orlop.freeze(f"{uri}/images", f"{uri}/deep/o.frozen").copy(uri), lambda: orlop.Frozen(f"{uri}/deep/o.frozen").copy(f"{uri}/b"))
    follow("Freeze it again with --objects", copy("c", table), copy("c", table, table_only=True), copy("d"))
    follow("leave out --table-only", copy("e", table_only=True), copy("e"))
    follow("and copy that data set", lambda: load(f"{uri}/c/f.frozen", objects="path"), lambda: load(copy("d")(), objects="path")[0])
    follow("can only be read by name", lambda: copy("d")().bucket.names(), lambda: orlop.Bucket(uri).names())
    bucket.put("g/images/0.jpg", b"other")
    follow("needs: delete it, or choose another folder", copy("g"), copy("h"), done(lambda: bucket.delete("g/images/0.jpg"), copy("g")))
    bucket.put("i/p.frozen", b"other")
    follow("and is not a copy of", copy("i"), copy("j"))
    one = frozen(bucket, "objects", {"a": b"1"}, "one")
    with monkeypatch.context() as patch:
        patch.setattr(_copying._Copier, "_send", lambda self, source, to, name: to.whole.put(to.root + name, b"damaged"))
        follow("delete it and repeat the copy", copy("k", one), done(patch.undo, lambda: bucket.delete("k/one/a"), copy("k", one)))
    (tmp_path / "token").write_text("own")
    words = "copy", one.uri, f"{uri}/l", "--to-endpoint", f"{node.url},{node.url}"  # which counts as another cluster
    monkeypatch.setenv("ORLOP_TOKEN", "secret")
    follow(
        "would be sent to the other cluster", lambda: command(*words), lambda: command(*words, "--to-token-file", tmp_path / "token"),
        done(lambda: monkeypatch.delenv("ORLOP_TOKEN"), lambda: command(*words, "--token-file", tmp_path / "token")),
    )


def test_models(bucket, monkeypatch, tmp_path):
    name, model = f"{bucket.uri}/models/prod.frozen", tmp_path / "model"
    model.mkdir()
    (model / "weights").write_bytes(b"1")
    bucket.put("models/other.frozen", b"other")

    def publish(source=model, name=name):
        return lambda: command("publish", source, name)

    def download(name=name):
        return lambda: command("download", name, tmp_path / "disk")

    follow("name the folder that has", publish(model / "weights"), publish())
    follow("is not a published model", publish(name=f"{bucket.uri}/models/other.frozen"), publish())
    for text, stored in zip(["differs from the model's file", "lists other files than"], reversed(bucket.names("models/prod.versions/")), strict=True):
        bucket.put(stored, bucket.get(frozen(bucket, "objects", {"a": b"2"})._name))
        follow(text, publish(), done(partial(bucket.delete, stored), publish()))
    follow("choose a name outside", publish(f"{bucket.uri}/models"), publish(f"{bucket.uri}/models", f"{bucket.uri}/outside.frozen"))
    follow("publish it with", download(f"{bucket.uri}/f"), done(publish(f"{bucket.uri}/f"), download()))
    (current := tmp_path / "disk/current").unlink()
    current.mkdir()
    follow("move it away", download(), done(lambda: current.rename(tmp_path / "away"), download()))
    (model / "link").symlink_to(tmp_path / "away")
    follow("replace it with a copy", publish(), done((model / "link").unlink, publish()))
    with monkeypatch.context() as patch:
        patch.setattr(_publishing, "local_checksum", lambda *_: 7)
        follow("when nothing writes to it", publish(), done(patch.undo, publish()))


def test_checkpoints(bucket, tmp_path):
    run = f"{bucket.uri}/run"
    for name in "step-1/a", "step-2/a", "step-2/b", "step-3/a":
        bucket.put(f"run/{name}", b"x")
    mark(f"{run}/step-1"), mark(f"{run}/step-2")
    bucket.delete("run/step-2/b")
    follow("find a whole checkpoint with newest()", lambda: download(f"{run}/step-2", tmp_path), lambda: download(newest(run), tmp_path))
    for remedy in partial(bucket.delete, "run/step-3/.complete"), partial(mark, f"{run}/step-3"):
        bucket.put("run/step-3/.complete", b"?")
        follow("or call mark() if", lambda: download(f"{run}/step-3", tmp_path), done(remedy, lambda: download(f"{run}/step-3", tmp_path)))
    bucket.put("run/step-4.pt", b"weights")
    follow("pass its folder to newest(), or load", lambda: newest(f"{run}/step-4.pt"), lambda: newest(run) == f"{run}/step-4.pt")
    bucket.put("new/initial.pt", b"weights")
    follow("may be a checkpoint", lambda: newest(f"{bucket.uri}/new"), lambda: newest(f"{bucket.uri}/new", ignore=["initial.pt"]) is None)
    follow("as pathlib leaves it", lambda: newest(Path(run)), lambda: newest(run))
    bucket.put("deep/saves/step-1.pt", b"weights")
    follow("deep/saves to newest()", lambda: newest(f"{bucket.uri}/deep"), lambda: newest(f"{bucket.uri}/deep/saves"))
    bucket.put("yolo/weights/last.pt", b"weights")
    follow("move it out of", lambda: newest(f"{bucket.uri}/yolo"), done(lambda: bucket.rename("yolo/weights/last.pt", "yolo/step-100.pt"), lambda: newest(f"{bucket.uri}/yolo")))


def test_fsspec(node, bucket):
    fs, uri = fsspec.filesystem("ais", endpoint=node.url), bucket.uri
    bucket.put("a/b", b"1")
    keep_versions(node, bucket)
    follow("is not supported; use one of", lambda: fs.open(f"{uri}/a/b", "r+b"), lambda: fs.open(f"{uri}/a/b", "rb").read())
    follow("read versions through the S3 API", lambda: fs.cat_file(f"{uri}/a/b", version_id="null"), lambda: urlopen(f"{node.url}/s3/{uri[6:]}/a/b?versionId=null").read() == b"1")
    follow("is a directory: pass recursive=True", lambda: fs.mv(f"{uri}/a", f"{uri}/c"), done(lambda: fs.mv(f"{uri}/a", f"{uri}/c", recursive=True), lambda: "c/b" in bucket))
    follow("not empty: pass recursive=True", lambda: fs.rm(f"{uri}/c"), done(lambda: fs.rm(f"{uri}/c", recursive=True), lambda: not bucket.names()))


def test_a_local_node(monkeypatch):
    monkeypatch.setenv("PATH", "")
    follow("add Orlop's programs to the PATH", lambda: _program("orlopd"), done(lambda: monkeypatch.setenv("PATH", os.path.dirname(BINARY)), lambda: _program("orlopd")))


@pytest.mark.parametrize("name", ["step-100.pkl", "model_step=7.h5", "checkpoint.pt", "resnet50.pth", "model.pkl", "last.pth.tar", "rank0-step5.pt"])
def test_renaming_a_checkpoint(bucket, name):
    bucket.put(f"run/{name}", b"weights")
    with pytest.raises(orlop.Invalid) as refusal:
        newest(f"{bucket.uri}/run", **bucket._options)
    advised = re.search(r"as in (\S+)\. ", str(refusal.value))[1]
    bucket.rename(f"run/{name}", f"run/{advised}")
    assert newest(f"{bucket.uri}/run", **bucket._options) == f"{bucket.uri}/run/{advised}"
    assert ("after its step" in str(refusal.value)) == (not name.endswith(("100.pkl", "7.h5")))


# Texts that have an order, but are warnings.
WARNINGS = [
    "tasks reads all samples", "RANK is 0 in task", "(the memory of each worker)", "too large to shuffle well", "because the output", "advance() has counted",
    "because advance() c", "a wrapped Samples resumes", "is now read with other workers", "lacks the epoch of the Samples", "repeats the same samples",
    "cannot save the epoch", "For a new model, split by", "good samples to keep", "under new names", "for numbers, pass types", "is read as text, because",
    "fields have floats", "packed in runs of", "To resume from one of those",
]
# The remedies that another test follows, because it has their set-up, or finds an argument in the message.
ELSEWHERE = {
    "freeze {}": "test_layouts.py::test_folders",
    "freeze it as a manifest": "test_layouts.py::test_splits_that_list_files_are_frozen_as_a_manifest",
    "pass {}": "test_sides.py::test_every_sample_keeps_its_side_or_the_user_is_told",
    "the samples that were never edited": "test_sides.py::test_every_sample_keeps_its_side_or_the_user_is_told",
    "the unedited rows": "test_sides.py::test_edits_that_cannot_be_followed_are_refused_with_a_by_that_works",
    "from before the rename": "test_sides.py::test_the_advice_for_a_rename_that_release_040_has_recorded",
    "undo that change": "test_sides.py::test_the_advice_to_undo_a_change",
    "turn on versioning": "test_sides.py::test_every_sample_keeps_its_side_or_the_user_is_told",
    "accept_fingerprints=True": "test_copies.py::test_an_earlier_set_accepts_a_fingerprint_only_on_request",
    "add the callback orlop.lightning.Resume": "test_lightning.py::test_a_wrapped_data_set_needs_the_callback",
    "call ray.init() first": "on_clusters.py::test_ray",
    "an extension that newest() chooses": "test_remedies.py::test_renaming_a_checkpoint",
    "name it after its step": "test_remedies.py::test_renaming_a_checkpoint",
    "pass {} to newest()": "test_remedies.py::test_checkpoints",
    "differs from the model's file": "test_remedies.py::test_models",
    "remove it from that folder": "../../tests/folders/test_models.py::test_a_folder_with_a_stray_file_is_not_verified",
    "lists other files than": "test_remedies.py::test_models",
}
# Following these requires a package index, a cloud, or several processes that fail in a certain way.
NOT_FOLLOWED = ["pip install {}", "use `orlop share`", "load another checkpoint", "or do not prepare the DataLoader"]


def test_every_remedy_has_a_case():
    """If this fails for a new message, add a call of follow() with a part of its text that no other message has."""
    for test in ELSEWHERE.values():
        file, _, name = test.partition("::")
        assert f"def {name}(" in (Path(__file__).parent / file).read_text(), test
    texts, listed = remedies.stated(), [*WARNINGS, *ELSEWHERE, *NOT_FOLLOWED]
    patterns = [*(case[2] for case in FREEZING), *map(re.escape, remedies.followed() + listed)]
    matches = ([text for text in texts if re.fullmatch(pattern, text)] or [text for text in texts if re.search(pattern, text)] for pattern in patterns)
    covered = {found[0] for found in matches if len(found) == 1}
    assert not (missing := [text for text in texts if text not in covered]), "\n".join(missing)
    assert [part for part in listed if not any(part in text for text in texts)] == []

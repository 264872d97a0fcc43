"""Manifests that are frozen with their objects, their splits, and the commands show, check and diff."""

import json
import os
import pickle
import random
import subprocess
import sys
from collections import Counter

import in_a_folder
import pytest
from corpora import SEED, bytes_sent, frozen, jsonl, keep_versions, npy, parquet, tar
from torch.utils.data import DataLoader

import orlop
from orlop.__main__ import main
from orlop._changes import _differences, _pinning
from orlop._sets import _builders, _sample_list
from orlop.corpus import load
from orlop.torch import Samples

bucket, filled, bare_bucket = in_a_folder.bucket, in_a_folder.filled, in_a_folder.bare_bucket
TEMPLATE = {"image": "team/px/{file}"}


@pytest.fixture
def command(site, capsys):
    """Runs a command with and without --json. Returns the JSON, and leaves the other output in `text`."""

    def run(*words, status=0):
        assert main([*words, "--endpoint", site.url]) == status
        run.text = "".join(capsys.readouterr())
        assert main([*words, "--endpoint", site.url, "--json"]) == status
        printed = capsys.readouterr().out
        return json.loads(printed) if status in (0, 4) else None

    return run


def manifest(bucket, files="abcd", **options):
    for name in "abcd":
        bucket.put(f"px/{name}", name.encode())
    return frozen(bucket, "lines", {"t": jsonl({"file": name} for name in files)}, **{"objects": TEMPLATE, **options})


def freeze(bucket, where, name, **options):
    return orlop.freeze(f"{bucket.uri}/{where}", f"{bucket.uri}/{name}.frozen", **bucket._options, **options)


def images(corpus):
    return b"".join(row["image"] for row in corpus)


def changes(result):
    return sorted(" ".join(change.values()) for change in result["changes"])


@pytest.mark.parametrize("method", [1, 2, 3, 4])
def test_replaced_objects_are_read_as_they_were_frozen(site, bucket, command, monkeypatch, method):
    monkeypatch.setattr(orlop.frozen, "_METHOD", method)
    keep_versions(site, bucket)
    table = manifest(bucket)
    bucket.put("px/b", b"other")
    bucket.delete("px/c")
    corpus = pickle.loads(pickle.dumps(load(table)))
    assert images(corpus) == images(corpus[:]) == images(Samples(table.uri, shuffle=False, endpoint=site.url)) == b"abcd"
    result = command("check", table.uri)
    assert (result["current"], result["earlier_version"], result["unreadable"]) == (3, 2, 0)


def test_without_versions_a_replaced_object_is_a_bad_sample(bucket, command):
    table = manifest(bucket)
    bucket.put("px/b", b"other")
    bucket.delete("px/c")
    for read in list, lambda corpus: corpus[1], lambda corpus: corpus[2]:
        with pytest.raises(orlop.Changed, match="px/[bc] was changed or deleted"):
            read(load(table))
    assert set(images(Samples(table, skip_bad=True))) == set(b"ad")
    bucket.put("f/t", b"{}")
    assert [f["name"] for f in command("check", table.uri, status=4)["findings"]] == [f"{bucket.uri}/{n}" for n in ("f/t", "px/b", "px/c")]


@pytest.mark.parametrize("listed", [100, 0])
def test_missing_objects_are_named_and_stay_out(bucket, command, caplog, monkeypatch, listed):
    monkeypatch.setattr(_pinning, "_LISTED_PER_NAME", listed)
    table = manifest(bucket, ["a", "late", None, "./a", "\x1b[2J"])
    for warning in "2 of 3 objects are missing", "'team/px/late'", "row 3", "1 rows have a duplicate key":
        assert warning in caplog.text
    bucket.put("px/late", b"late")
    assert list(table.missing()) == ["team/px/late", "team/px/\x1b[2J"] and set(images(Samples(table, skip_bad=True))) == set(b"a")
    with pytest.raises(orlop.NotFound, match="was missing"):
        load(table)[1]
    assert command("show", "--missing", table.uri)["missing"][0] == f"{bucket.uri}/px/late" and "\x1b" not in command.text
    assert command("check", table.uri)["missing_when_frozen"] == 2


def test_a_second_freeze_keeps_pinning_and_reads_no_objects(site, bucket):
    manifest(bucket)
    bucket.put("px/a", bytes(1 << 20))
    before = bytes_sent(site)
    second = frozen(bucket, "lines", {})
    assert bytes_sent(site) - before < 1 << 20 and len(load(second)[0]["image"]) == 1 << 20
    assert frozen(bucket, "lines", {}).digest == second.digest
    assert load(second, objects=False)[0] == load(frozen(bucket, "lines", {}, objects=False))[0] == {"file": "a"}


def test_mistakes_are_refused(bucket, command):
    with pytest.raises(orlop.NotFound, match="none of the objects"):
        manifest(bucket, objects={"image": "team/{file}"})
    for objects, message in [("fil", "no column"), ({"a": "{file.x}"}, "no field 'x'"), ({"a": "{file"}, "braces")]:
        with pytest.raises(orlop.Invalid, match=message):
            manifest(bucket, objects=objects)
    with pytest.raises(orlop.Invalid, match="requires a table"):
        freeze(bucket, "f", "f", objects="file")
    with pytest.raises(orlop.NotFound, match="for 'mask' exists, such as 'team/typo/a'"):
        manifest(bucket, objects={**TEMPLATE, "mask": "team/typo/{file}"})
    with pytest.raises(orlop.Invalid, match="no row names its objects"):
        manifest(bucket, objects={**TEMPLATE, "mask": "team/px/{file:05d}"})
    assert "f.frozen" not in bucket
    command("show", bucket.whole.uri, status=2)
    assert "is a bucket" in command.text
    table = manifest(bucket, objects={"image": lambda row: "team/px/" + row["file"]})
    assert images(load(table, objects=TEMPLATE)) == b"abcd"
    with pytest.raises(orlop.Invalid, match="pass `objects` again"):
        load(table)
    with pytest.raises(orlop.Invalid, match="frozen with other objects"):
        list(Samples(table, objects={"image": "team/px384/{file}"}, skip_bad=True))
    command("show", f"{bucket.uri}/none.frozen", status=3)
    command("check", f"{bucket.uri}/px/a", status=2)
    command("diff", table.uri, freeze(bucket, "px", "px").uri, status=2)


def test_every_form_of_name_is_pinned(site, bucket, filled, command):
    bucket.put("s.tar", tar({"m": b"member"}))
    bucket.put("en/007.jpg", b"seven")
    row = {"s": {"path": "./007.jpg", "n": 7, "tar": "team/s.tar"}, "a.b": "m", "all": ["ais://filled/team/s0000", "./team/en/007.jpg"]}
    bucket.put("f/lang=en/t.parquet", parquet([row]))
    forms = "dot=team/{lang}/{s.path}", "index=team/en/{s[n]:03}.jpg", "member=s.tar::{a.b}", "all"
    uri = f"{bucket.uri}/f.frozen"
    assert command("freeze", "--replace", "--unit=rows", *(f"--objects={form}" for form in forms), f"{bucket.uri}/f", uri)["pinned_objects"] == 3
    (read,) = load(uri, endpoint=site.url)
    assert [read[key] for key in ("dot", "index", "member", "all")] == [b"seven", b"seven", b"member", [b"s0000", b"seven"]]
    own = [f"{bucket.uri}/{name}" for name in ("f/lang=en/t.parquet", "en/007.jpg", "s.tar")]
    assert command("show", "--objects", uri)["objects"] == [*own, "ais://filled/team/s0000"] == command.text.split()
    bucket.put("s.tar", tar({"m": b"other"}))
    assert [f["name"] for f in command("check", uri, status=4)["findings"]] == [f"{bucket.uri}/s.tar/m"]


def test_an_earlier_shard_has_its_members_under_every_spelling(site, bucket):
    keep_versions(site, bucket)
    bucket.put("s.tar", tar({"./a": b"a", "b": b"b", "/c": b"c"}))
    rows = jsonl({"shard": "team/s.tar", "member": start + name} for start in ("", "./", "/") for name in "abc")
    table = frozen(bucket, "lines", {"t": rows}, objects={"image": ("shard", "member")})
    bucket.delete("s.tar")
    assert images(load(table)) == b"abc" * 3


def test_the_original_does_not_pass_for_its_copy(site, bucket, command):
    manifest(bucket, objects={"image": bucket.uri + "/px/{file}"})
    copy = site.folder(f"{bucket.whole.uri[6:]}-copy")
    uri = f"{copy.uri}/f.frozen"
    copy.put("f.frozen", bucket.get("f.frozen"))
    assert command("check", uri)["buckets"] == {bucket.whole.uri: 5} and f"pass --bucket {copy.whole.uri}" in command.text
    copy.put("f/t", bucket.get("f/t"))
    assert command("check", "--bucket", copy.whole.uri, uri, status=4)["needs_original"] and f"still needs {bucket.whole.uri}" in command.text
    copy.put("f.frozen", bucket.get("f.frozen")[:-1])  # The cache has the whole list.
    assert main(["check", uri, "--endpoint", site.url]) not in (0, 4)
    site.destroy(copy)


def test_patterns_choose_objects(bucket, command):
    for name in "p/1.jpg", "p/2.jpg", "p/2.txt", "p/q/3.jpg", "r*s/4":
        bucket.put(name, f"team/{name}".encode())
    for pattern, n in ("p/*.jpg", 2), ("p/{1..2}.jpg", 2), ("p/2*", 2), ("r*s", 1), ("**/*.jpg", 3):
        chosen = freeze(bucket, pattern, "v", replace=True)
        assert [bytes(sample).decode() for sample in chosen.read()] == list(chosen) and len(chosen) == n
    summary = command("show", chosen.uri)
    assert (summary["samples"], summary["folders"], summary["extensions"]) == (3, {"team/p/": 2, "team/p/q/": 1}, {".jpg": 3})
    with pytest.raises(orlop.NotFound, match="within one folder"):
        freeze(bucket, "*.jpg", "none")
    for pattern in "p/*.{jpg,txt}", "p/?.jpg", "p/[12]*":
        with pytest.raises(orlop.NotFound, match="is not a wildcard"):
            freeze(bucket, pattern, "none")


def test_freeze_warns_of_each_bucket_without_versions(site, bucket, filled, caplog):
    manifest(bucket), freeze(bucket, "px", "px")
    assert caplog.text.count(f"orlop bucket settings set {bucket.whole.uri} versioning on") == 2
    keep_versions(site, bucket)
    caplog.clear()
    manifest(bucket, [f"{filled.uri}/team/s0001"], objects={"image": "file"})
    assert len(caplog.records) == 1 and f"{filled.uri} keeps no versions" in caplog.text


@pytest.mark.parametrize("name", ["v1", "sets/v1"])
def test_check_of_a_copied_folder_names_the_original(bucket, command, name):
    bucket.put("a/px/1", b"1")
    bucket.put("a/t", jsonl([{"file": 1}]))
    original = freeze(bucket, "a/t", f"a/{name}", unit="lines", objects={"image": "team/a/px/{file}"}).uri
    for each in "t", f"{name}.frozen":
        bucket.copy(f"a/{each}", f"old/b/{each}")
    assert not command("check", original)["needs_original"]
    assert command("check", copy := f"{bucket.uri}/old/b/{name}.frozen", status=4)["copy_of"] == original
    bucket.delete(f"a/{name}.frozen")
    command("check", copy)
    assert f"This checked the data in {bucket.uri}/a/," in command.text


@pytest.mark.parametrize("form", ["team/px/{file}", "team/px/{ file}", lambda row: "team/px/" + row[" file"]])
def test_batches_have_both_names_of_a_padded_column(bucket, form):
    manifest(bucket)
    table = frozen(bucket, "rows", {"t.csv": b"n, file\n1,a\n2,b\n3,c\n4,d\n"}, "csv", objects={"image": form})
    assert held_out(table, form) == held_out(table, "team/px/{file}")
    for objects in False, {"image": form}:
        for size in None, 4:
            data = Samples(load(table, objects=objects), batch_size=size, shuffle=False)
            (batch,) = DataLoader(data, batch_size=None if size else 4, num_workers=1, multiprocessing_context="fork" if callable(form) else None)
            assert batch["file"] == batch[" file"] == list("abcd") and " file" not in list(batch)


def test_duplicate_sample_keys_are_reported(bucket, caplog):
    frozen(bucket, "samples", {"a.tar": tar({"1.jpg": b"", "1.cls": b""})})
    assert "duplicate" not in caplog.text
    frozen(bucket, "samples", {"b.tar": tar({"1.png": b""})})
    assert "1 samples have a duplicate key, such as '1' in 'team/f/a.tar' and 'team/f/b.tar'" in caplog.text


def held_out(table, form):
    return load(table, objects={"image": form}).split([4, 1])[1].column("n")


ROWS = [{"n": n, "file": f"{n}.jpg", "s": {"path": f"./{n}.jpg", "other": n}} for n in range(60)]


def test_a_split_does_not_depend_on_the_folder(site, bucket, caplog):
    keep_versions(site, bucket)
    table = frozen(bucket, "rows", {"t": parquet(ROWS)})
    templates = "px224/{file}", "ais://other/px384/{file}.webp", "{file}/image", "px/{s.path}"
    for form in *templates, lambda row: "team/px/" + row.get("file"), lambda row: "team/px/{file}".format(**row):
        assert held_out(table, form) == held_out(table, "file")
    assert held_out(table, "file")[:6] == [1, 3, 9, 11, 26, 27]  # Stored data sets refer to this result.
    assert not caplog.text


def test_a_split_does_not_depend_on_the_order_of_objects(bucket):
    bucket.put("px/0.jpg", b"")
    bucket.put("masks/0", b"")
    first = frozen(bucket, "rows", {"t": parquet(ROWS)}, objects=TEMPLATE)
    forms = {"mask": "team/masks/{n}", **TEMPLATE}
    second = freeze(bucket, "f", "second", unit="rows", objects=forms, previous=first)
    for corpus in load(second), load(second, objects=forms):
        assert corpus.split([4, 1])[1].column("n") == held_out(first, "team/px/{file}")


def test_rows_of_one_object_stay_together(bucket):
    table = frozen(bucket, "lines", {"t": jsonl({"n": n, "id": f"{n}.jpg#{k}"} for n in range(40) for k in range(3))})
    assert set(Counter(held_out(table, lambda row: "team/px/" + row["id"].split("#")[0])).values()) == {3}


def test_an_earlier_data_set_keeps_its_split_and_warns(bucket, monkeypatch, caplog):
    with monkeypatch.context() as patch:
        patch.setattr(orlop.frozen, "_METHOD", 3)
        table = frozen(bucket, "rows", {"t": parquet(ROWS)})
    bucket.put("px/0.jpg", b"")
    by_name = load(table).split([4, 1], by=lambda row: "team/px/" + row["file"])[1].column("n")
    assert held_out(table, "team/px/{file}") == held_out(frozen(bucket, "rows", {}, objects=TEMPLATE), "team/px/{file}") == by_name
    assert caplog.text.count("keeps the splits of the release") == 2


@pytest.mark.parametrize("unit,write", [("lines", jsonl), ("rows", parquet)])
def test_the_difference_of_manifests(site, bucket, command, unit, write):
    keep_versions(site, bucket)
    uris = []
    for version, files in ("v1", "abc"), ("v2", "dca"):
        bucket.put("t", write({"file": name} for name in files))
        for name in files:
            bucket.put(f"px/{name}", version.encode() if name == "c" else b"")
        uris.append(freeze(bucket, "t", version, unit=unit, objects=TEMPLATE).uri)
    expected = ["added object team/px/d", "added row team/t:1", "changed file team/t", "changed object team/px/c", "removed object team/px/b", "removed row team/t:2"]
    assert changes(command("diff", *uris, status=4)) == expected
    assert command("diff", uris[0], uris[0])["same"]


def test_what_cannot_be_compared_is_reported(bucket, command):
    for n in 1, 2:
        bucket.put("t", parquet([{"n": n}]))
        bucket.put("ids.npy", npy([n] * n))
        freeze(bucket, "t", f"t{n}", unit="rows"), freeze(bucket, "ids.npy", f"i{n}", unit="tokens")
    assert command("diff", f"{bucket.uri}/t1.frozen", f"{bucket.uri}/t2.frozen", status=4)["not_compared"] == ["row"]
    assert command("diff", f"{bucket.uri}/i1.frozen", f"{bucket.uri}/i2.frozen", status=4)["properties"]["samples"] == {"old": 1, "new": 2}


def test_the_difference_of_shards_equals_a_model(bucket, command, monkeypatch):
    monkeypatch.setattr(_differences, "_GROUP_ENTRIES", 9)
    monkeypatch.setattr(_differences, "_BUFFERED_ENTRIES", 20)
    monkeypatch.setattr(_sample_list, "_PAGE", 7)
    rng, models, uris = random.Random(SEED), [], []
    for version in "v1", "v2":
        shards = [{f"{key}.x": bytes([rng.randrange(2)]) for key in rng.sample(range(60), 30)} for _ in range(3)]
        models.append(Counter(member for shard in shards for member in shard.items()))
        uris.append(frozen(bucket, "samples", {f"{i}.tar": tar(shard) for i, shard in enumerate(shards)}, version).uri)
    gone, come = (Counter(name for name, _ in (a - b).elements()) for a, b in (models, models[::-1]))
    found = [change for change in command("diff", *uris, status=4)["changes"] if change["kind"] == "sample"]
    for word, expected in ("added", come - gone), ("removed", gone - come), ("changed", gone & come):
        assert Counter(os.path.basename(c["name"]) + ".x" for c in found if c["change"] == word) == expected
    assert command("check", uris[0])["current"] == command("show", uris[0])["members"] == 90


def test_show_and_diff_need_less_memory_than_the_lists(node, bare_bucket):
    """LONG=1 has ten million samples. Otherwise long names make the two lists larger than the limit."""
    n, width = (10_000_000, 24) if os.environ.get("LONG") == "1" else (150_000, 950)
    for version in 0, 1:
        builder = _builders.Builder(bare_bucket, "objects", "train/", 1)
        builder.add_objects((f"train/{i % 1000}/{i:0{width}}.jpg", i + (version and i % 100 == 1), 0) for i in range(version, n + version))
        bare_bucket.put(f"{version}.frozen", builder.encode())
    program = "import sys; from orlop.__main__ import main; main(); sys.stderr.write(open('/proc/self/status').read())"

    def run(*words):
        done = subprocess.run([sys.executable, "-c", program, *words, "--json", "--endpoint", node.url], capture_output=True, text=True, check=True)
        mebibytes = int(done.stderr.partition("VmHWM:")[2].split()[0]) >> 10
        print(f"{words[0]}: {mebibytes} MiB")
        assert mebibytes < (128 if words[0] == "show" else 256)
        return json.loads(done.stdout)

    old, new = (f"{bare_bucket.uri}/{version}.frozen" for version in (0, 1))
    assert run("show", old)["extensions"] == {".jpg": n}
    assert run("diff", old, new)["counts"] == {"object": {"added": 1, "removed": 1, "changed": n // 100}}

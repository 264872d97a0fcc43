"""Samples as the nodes transform them."""

import io
import json
import shutil

import pytest
from PIL import Image

import orlop
from lib.orlop import Node, scratch

THUMBS = [["jpg"], ["png"], ["webp"], ["ppm"], ["keep"], ["png", "keep"]]


@pytest.fixture(scope="module")
def bucket():
    base = scratch("orlop-python-etl-")
    (base / "etl.json").write_text(json.dumps({"commands": ["*"], "open": True}))
    with Node([base / "disk"], args=["--etl", base / "etl.json"]) as node:
        wire = node.wire(timeout=170)
        commands = {"upper": ["tr", "a-z", "A-Z"], "first": ["head", "-c", "{}"]}
        commands["sevens"] = ["sh", "-c", "grep -o '1*7' || exit 99"]
        commands |= {"thumb-" + "-".join(w): ["@image", "8x8", *w] for w in THUMBS}
        for name, command in commands.items():
            spec = {
                "name": name,
                "communication": "io://",
                "obj_timeout": "60s",
                "runtime": {"image": "command", "command": command},
            }
            wire.expect(wire.request("PUT", "/v1/etl", json.dumps(spec)))
        b = orlop.Bucket("ais://b", endpoint=node.url).create()
        for i in range(20):
            b.put(f"o{i:02}", b"object %d" % i)
        yield b
    shutil.rmtree(base)


def test_many(bucket):
    names = bucket.names()
    whole = [b"OBJECT %d" % i for i in range(20)]
    assert [bytes(s) for s in bucket.get_many(names, etl="upper")] == whole
    cut = bucket.get_many(["o07", "nothing"], missing_ok=True, etl="first,upper", etl_args="3")
    assert bytes(cut[0]) == b"OBJ" and cut[1] is None


def test_epoch(bucket):
    samples = list(bucket.epoch(bucket.names(), seed=3, batch=7, etl="upper"))
    assert sorted(bytes(s) for s in samples) == sorted(b"OBJECT %d" % i for i in range(20))


def test_transformed_samples_may_exceed_the_read_ahead(bucket):
    bucket.put("large", b"a" * 3_000_000)
    names = [*["o01"] * 20, "large", "large", "o01"]
    assert list(map(len, bucket.epoch(names, shuffle=False, etl="upper", ahead_bytes=100_000))) == [*[8] * 20, 3_000_000, 3_000_000, 8]
    bucket.delete("large")


def test_dropped_samples_count_as_missing(bucket):
    from orlop.torch import Samples

    got = bucket.get_many(bucket.names(), missing_ok=True, etl="sevens")
    assert {i: bytes(s) for i, s in enumerate(got) if s is not None} == {7: b"7\n", 17: b"17\n"}
    assert sorted(map(bytes, *Samples(bucket, etl="sevens", skip_bad=True, batch_size=20, collate=list))) == [b"17\n", b"7\n"]
    with pytest.raises(orlop.NotFound, match="dropped"):
        list(Samples(bucket, etl="sevens"))


def test_manifests(bucket):
    from orlop.corpus import load
    from orlop.torch import Samples

    orlop.Bucket("ais://tables", **bucket._options).create().put("t.csv", b"file,label\nais://b/o06,x\nais://b/o07,y\n")
    table = orlop.freeze("ais://tables/t.csv", "ais://tables/plain.frozen", unit="rows", **bucket._options)
    pinned = orlop.freeze("ais://tables/t.csv", "ais://tables/pinned.frozen", unit="rows", objects="file", **bucket._options)
    for where, options in (table, {"objects": "file"}), (load(table, objects="file").map(dict), {}), (pinned, {"verify": False}):
        assert list(Samples(where, etl="sevens", skip_bad=True, batch_size=20, collate=list, **options)) == [[{"file": b"7\n", "label": "y"}]]
    for where, reason in (pinned, "pass verify=False"), (table, "unless it consists of manifests"):
        with pytest.raises(ValueError, match=reason):
            Samples(where, etl="sevens")


def test_errors(bucket):
    with pytest.raises(orlop.NotFound):
        bucket.get_many(["o01"], etl="nobody")
    with pytest.raises(orlop.Error, match="o01.*exit status"):
        bucket.get_many(["o01"], etl="first", etl_args="x")


@pytest.mark.parametrize("words", THUMBS, ids="-".join)
def test_images_have_three_channels(bucket, words):
    pictures = orlop.Bucket("ais://pictures", **bucket._options).create(exist_ok=True)
    for mode in "L", "RGB", "RGBA":
        file = io.BytesIO()
        Image.new("RGB", (32, 24), (100, 100, 100)).convert(mode).save(file, "PNG")
        pictures.put(mode, file.getvalue())
    etl = "thumb-" + "-".join(words)
    images = [Image.open(io.BytesIO(s)) for s in pictures.get_many(["L", "RGB", "RGBA"], etl=etl)]
    kept = ["L", "RGB", "RGBA" if "png" in words else "RGB"]
    assert [i.mode for i in images] == (kept if "keep" in words else ["RGB"] * 3)
    assert {i.convert("RGB").getpixel((4, 4)) for i in images} == {(100, 100, 100)}
    pictures.put("broken", b"<html>")
    with pytest.raises(orlop.Invalid, match="broken"):
        pictures.get_many(["L", "broken"], etl=etl)

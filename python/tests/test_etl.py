"""Samples as the nodes transform them."""

import io
import json

import pytest
from in_a_folder import Site
from PIL import Image

import orlop
from lib.accounts import recommended_cluster

THUMBS = [["jpg"], ["png"], ["webp"], ["ppm"], ["keep"], ["png", "keep"]]


@pytest.fixture(scope="module")
def etl_site(tmp_path_factory):
    (rules := tmp_path_factory.mktemp("etl") / "etl.json").write_text(json.dumps({"commands": ["*"], "open": True}))
    with recommended_cluster(faults=False, args=["--etl", rules]) as cluster:
        site = Site(cluster)
        wire = site.wire(timeout=170)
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
        yield site


@pytest.fixture(scope="module")
def bucket(etl_site):
    folder = etl_site.folder("b")
    for i in range(20):
        folder.put(f"o{i:02}", b"object %d" % i)
    return folder.whole


@pytest.fixture(scope="module")
def pictures(etl_site):
    return etl_site.folder("pictures").whole


def test_many(bucket):
    names = bucket.names("team/")
    whole = [b"OBJECT %d" % i for i in range(20)]
    assert [bytes(s) for s in bucket.get_many(names, etl="upper")] == whole
    cut = bucket.get_many(["team/o07", "team/nothing"], missing_ok=True, etl="first,upper", etl_args="3")
    assert bytes(cut[0]) == b"OBJ" and cut[1] is None


def test_epoch(bucket):
    samples = list(bucket.epoch(bucket.names("team/"), seed=3, batch=7, etl="upper"))
    assert sorted(bytes(s) for s in samples) == sorted(b"OBJECT %d" % i for i in range(20))


def test_transformed_samples_may_exceed_the_read_ahead(bucket):
    bucket.put("team/large", b"a" * 3_000_000)
    names = [*["team/o01"] * 20, "team/large", "team/large", "team/o01"]
    assert list(map(len, bucket.epoch(names, shuffle=False, etl="upper", ahead_bytes=100_000))) == [*[8] * 20, 3_000_000, 3_000_000, 8]
    bucket.delete("team/large")


def test_dropped_samples_count_as_missing(bucket):
    from orlop.torch import Samples

    got = bucket.get_many(bucket.names("team/"), missing_ok=True, etl="sevens")
    assert {i: bytes(s) for i, s in enumerate(got) if s is not None} == {7: b"7\n", 17: b"17\n"}
    assert sorted(map(bytes, *Samples("ais://b/team/", **bucket._options, etl="sevens", skip_bad=True, batch_size=20, collate=list))) == [b"17\n", b"7\n"]
    with pytest.raises(orlop.NotFound, match="dropped"):
        list(Samples("ais://b/team/", **bucket._options, etl="sevens"))


def test_manifests(etl_site, bucket):
    from orlop.corpus import load
    from orlop.torch import Samples

    etl_site.folder("tables").put("t.csv", b"file,label\nais://b/team/o06,x\nais://b/team/o07,y\n")
    table = orlop.freeze("ais://tables/team/t.csv", "ais://tables/team/plain.frozen", unit="rows", **bucket._options)
    pinned = orlop.freeze("ais://tables/team/t.csv", "ais://tables/team/pinned.frozen", unit="rows", objects="file", **bucket._options)
    for where, options in (table, {"objects": "file"}), (load(table, objects="file").map(dict), {}), (pinned, {"verify": False}):
        assert list(Samples(where, etl="sevens", skip_bad=True, batch_size=20, collate=list, **options)) == [[{"file": b"7\n", "label": "y"}]]
    for where, reason in (pinned, "pass verify=False"), (table, "unless it consists of manifests"):
        with pytest.raises(ValueError, match=reason):
            Samples(where, etl="sevens")


def test_errors(bucket):
    with pytest.raises(orlop.NotFound):
        bucket.get_many(["team/o01"], etl="nobody")
    with pytest.raises(orlop.Error, match="o01.*exit status"):
        bucket.get_many(["team/o01"], etl="first", etl_args="x")


@pytest.mark.parametrize("words", THUMBS, ids="-".join)
def test_images_have_three_channels(pictures, words):
    for mode in "L", "RGB", "RGBA":
        file = io.BytesIO()
        Image.new("RGB", (32, 24), (100, 100, 100)).convert(mode).save(file, "PNG")
        pictures.put(f"team/{mode}", file.getvalue())
    etl = "thumb-" + "-".join(words)
    images = [Image.open(io.BytesIO(s)) for s in pictures.get_many(["team/L", "team/RGB", "team/RGBA"], etl=etl)]
    kept = ["L", "RGB", "RGBA" if "png" in words else "RGB"]
    assert [i.mode for i in images] == (kept if "keep" in words else ["RGB"] * 3)
    assert {i.convert("RGB").getpixel((4, 4)) for i in images} == {(100, 100, 100)}
    pictures.put("team/broken", b"<html>")
    with pytest.raises(orlop.Invalid, match="broken"):
        pictures.get_many(["team/L", "team/broken"], etl=etl)

"""The rows of a manifest can name ranges of an object, and can share an object."""

import json
import random

import in_a_folder
import pytest
from corpora import SEED, frozen, jsonl, keep_versions, metric

import orlop
from orlop.__main__ import main
from orlop._corpora._repeats import read_once
from orlop.corpus import load

bucket, bare_bucket = in_a_folder.bucket, in_a_folder.bare_bucket
VIDEO = random.Random(1).randbytes(200_000)
EPISODES = [{"n": n, "file": "team/video.mp4", "offset": 10_000 * n, "length": 10_000} for n in range(20)]
CLIPS = [VIDEO[10_000 * n : 10_000 * (n + 1)] for n in range(20)]
RANGE = {"clip": ("file", "offset", "length")}


def episodes(bucket, table=EPISODES, objects=RANGE):
    bucket.put("video.mp4", VIDEO)
    return frozen(bucket, "lines", {"e.jsonl": jsonl(table)}, objects=objects)


@pytest.mark.parametrize("objects", [RANGE, {"clip": ("file", "{n}0000", "{length}")}, {"clip": lambda row: ("./team/video.mp4", row["offset"], 1e4)}])
def test_a_row_has_its_range(bucket, objects):
    corpus = load(episodes(bucket, objects=objects), objects=objects)
    assert [row["clip"] for row in corpus] == CLIPS and corpus[7]["clip"] == CLIPS[7]
    assert sorted(row["n"] for part in corpus.split([1, 1]) for row in part) == list(range(20))
    assert bucket.get("f.frozen", offset=8, length=4) == b"\7\0\0\0"


@pytest.mark.parametrize("has_versions", [False, True])
def test_each_range_is_pinned(site, bucket, has_versions, capsys):
    if has_versions:
        keep_versions(site, bucket)
    corpus = load(table := episodes(bucket))
    bucket.put("video.mp4", VIDEO[:30_000] + b"edited" + VIDEO[30_006:195_000])
    for n in range(20):
        if n in (3, 19) and not has_versions:
            with pytest.raises(orlop.Changed, match=rf"video.mp4\[{n}0000:"):
                corpus[n]
        else:
            assert corpus[n]["clip"] == CLIPS[n]
    assert main(["check", table.uri, "--endpoint", site.url, "--json"]) == (0 if has_versions else 4)
    names = [finding["name"] for finding in json.loads(capsys.readouterr().out)["findings"]]
    assert names == [f"{bucket.uri}/video.mp4[30000:40000]", f"{bucket.uri}/video.mp4[190000:200000]"]
    if has_versions:
        assert [row["clip"] for row in corpus] == CLIPS
    assert main(["show", table.uri, "--endpoint", site.url, "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["extensions"] == {".mp4": 20}


def test_a_wrong_range_is_a_bad_sample(bucket):
    wrong = [{"offset": -1}, {"length": 0}, {"offset": None}, {"offset": 1.5}, {"length": "ten"}, {"length": True}]
    table = episodes(bucket, [EPISODES[0], {**EPISODES[19], "length": 10_001}, *({**EPISODES[1], **each} for each in wrong)])
    assert list(table.missing()) == [("team/video.mp4", 190_000, 10_001)] and load(table)[0]["clip"] == CLIPS[0]
    for n in range(2, len(table)):
        with pytest.raises(orlop.Invalid, match="whole number"):
            load(table)[n]


def test_a_shared_file_is_fetched_once(node, bare_bucket):
    corpus = load(episodes(in_a_folder.Folder(bare_bucket), objects="file"))
    for read in corpus.read, lambda: corpus[list(range(20))]:
        before = metric(node, "ais_target_getbatch_obj_bytes")
        assert [row["file"] for row in read()] == [VIDEO] * 20
        assert metric(node, "ais_target_getbatch_obj_bytes") - before == len(VIDEO)


@pytest.mark.parametrize("most_bytes", [0, 25, 1000])
def test_shared_files_stay_within_their_memory(most_bytes):
    names, fetched = random.Random(SEED).choices("abcdefgh", k=200), []

    def read(_, wanted):
        for name in wanted:
            fetched.append(name)
            yield name.encode() * 10

    results = read_once(read, most_bytes, None, names)
    for name, data in zip(names, results):
        assert data == name.encode() * 10 and results.gi_frame.f_locals["size"] <= most_bytes + 10
    assert (len(fetched) == 8) == (most_bytes == 1000)
    assert len(fetched) <= 1 + sum(a != b for a, b in zip(names, names[1:]))

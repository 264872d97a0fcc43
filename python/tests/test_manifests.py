"""Tables that name objects, and random access."""

import pickle
import random
import runpy
from concurrent.futures import ThreadPoolExecutor

import in_a_folder
import numpy
import pytest
import torch
from corpora import SEED, frozen, jsonl, metric, numbers, parquet, rows, tar
from torch.utils.data import DataLoader, WeightedRandomSampler

import orlop
from lib.orlop import ROOT
from orlop._corpora import _manifests
from orlop._tables import _formats
from orlop.corpus import load, mix
from orlop.torch import Samples

bucket, filled = in_a_folder.bucket, in_a_folder.filled

TABLE = [{"n": n, "image": f"ais://filled/team/s{n:04}"} for n in range(500)]
CSV = "\n".join(["n,image", *(f"{n},ais://filled/team/s{n:04}" for n in range(500))]).encode()


def checked(row):
    assert row["image"] == b"s%04d" % row["n"] * (row["n"] % 50 + 1)
    return row["n"]


@pytest.mark.parametrize("unit,files", [("lines", {"a": jsonl(TABLE)}), ("rows", {"a": parquet(TABLE)}), ("rows", {"a.csv": CSV})])
def test_a_manifest_has_the_order_of_its_table(site, bucket, filled, monkeypatch, unit, files):
    monkeypatch.setattr(_manifests, "_FIRST_WINDOW", 100)
    table, options = frozen(bucket, unit, files), {"batch_size": 10, "seed": 3, "collate": list}
    expected, before = list(Samples(table, decode=lambda row: row["n"], **options)), metric(site, "ais_target_getbatch_count")
    data = Samples(table, objects="image", decode=checked, **options)
    assert list(data) == expected
    assert 0 < metric(site, "ais_target_getbatch_count") - before < 20 * len(site.members)
    data.set_epoch(0)
    data.advance(7)
    resumed = Samples(pickle.loads(pickle.dumps(load(table, objects="image"))), decode=checked, **options)
    resumed.load_state_dict(data.state_dict())
    assert sorted(sum(expected[:7] + list(DataLoader(resumed, batch_size=None, num_workers=2)), [])) == list(range(500))


def test_the_forms_of_names(bucket):
    bucket.put("s-0.tar", tar({"a.wav": b"member"}))
    bucket.put("wavs/7.wav", b"seven")
    table = frozen(bucket, "lines", {"a": jsonl([{"id": 7, "shard": 0, "member": "a.wav", "all": ["./team/wavs/7.wav"] * 2}])})
    objects = {"a": "team/wavs/{id}.wav", "b": ("team/s-{shard}.tar", "member"), "all": "all", "c": lambda row: f"team/wavs/{row['id']}.wav"}
    (batch,) = Samples(table, objects=objects, columns=["id"], batch_size=1)
    assert [batch[key] for key in objects] == [[b"seven"], [b"member"], [[b"seven"] * 2], [b"seven"]]
    for wrong in "imag", {"a": "{imag}.jpg"}, "{id}.wav", {}, {"a": 1}:
        with pytest.raises(orlop.Invalid, match="no column 'imag'|objects"):
            load(table, objects=wrong)


def test_bad_rows(site, bucket):
    names = ["team/a", None, "", "../a", "team/gone", 1.5, "http://example.org/a", ["team/a", "team/gone"], "team/a", "team/broken"]
    bucket.put("a", b"1")
    bucket.put("broken", b"x")
    table = frozen(bucket, "lines", {"a": jsonl({"image": name} for name in names)})
    manifest, bad = load(table, objects="image"), []
    data = Samples(manifest, batch_size=10, shuffle=False, decode=lambda row: int(row["image"]), skip_bad=lambda n, _: bad.append(n))
    assert [batch.tolist() for batch in data] == [[1, 1]]
    assert data.skipped == 8 and (bad[3], bad[-1]) == ("team/gone", "team/broken")
    with pytest.raises(orlop.NotFound, match="gone"):
        manifest[4]
    site.allow("mistyped")
    with pytest.raises(orlop.NotFound, match="bucket"):
        list(Samples(table, objects={"image": lambda row: "ais://mistyped/team/a"}, skip_bad=True))


def test_a_sorted_manifest_keeps_its_sides(bucket, filled):
    def held_out(table):
        return set(map(checked, load(frozen(bucket, "lines", {"a": jsonl(table)}), objects="image").split([4, 1])[1]))

    assert held_out(TABLE[::2]) == {n for n in held_out(TABLE[::-1]) if n % 2 == 0}


def test_a_split_takes_any_spelling_of_a_name_and_bad_rows(bucket, caplog):
    def held_out(start, objects, bad):
        table = [*({"n": n, "image": f"{start}{n}"} for n in range(50)), {"n": -1, "image": bad}]
        return load(frozen(bucket, "lines", {"a": jsonl(table)}), objects={"image": objects}).split([1, 1])[1].column("n")

    assert held_out("", "image", None) == held_out("./", "image", {}) == held_out("ais://b/", lambda row: row["image"].lower(), None)
    assert "no attribute 'lower'" in caplog.text


def test_options_apply_to_an_opened_data_set(bucket, filled, silent):
    table = frozen(bucket, "lines", {"a": jsonl(TABLE)})
    for opened in table, bucket.whole:
        with pytest.raises(orlop.TimedOut):
            load(opened, endpoint=silent, timeout=0.1, patience=0)[0]
    assert checked(load(table, objects="image")[0]) == 0


def test_a_mask_is_not_taken_for_indexes(corpora):
    corpus = corpora["lines"][0]
    for mask in [False, True], numpy.array([False, True]), torch.tensor([False, True]):
        for select in corpus.__getitem__, corpus.subset:
            with pytest.raises(orlop.Invalid, match="flatnonzero"):
                select(mask)


def test_random_access_gives_the_stored_order(corpora):
    rng = random.Random(SEED)
    for name, (corpus, _) in corpora.items():
        if name in ("packed", "mixed"):
            with pytest.raises(orlop.Invalid, match="no random access"):
                corpus[0]
            continue
        stored, indexes = list(map(numbers, corpus)), rng.choices(range(-len(corpus), len(corpus)), k=40)
        with ThreadPoolExecutor(4) as pool:
            assert list(pool.map(corpus.map(numbers).__getitem__, indexes)) == [stored[i] for i in indexes]
        assert list(map(numbers, pickle.loads(pickle.dumps(corpus))[indexes])) == [stored[i] for i in indexes]
        assert list(map(numbers, corpus.subset(range(5, 9))[1:])) == stored[6:9]
        with pytest.raises(IndexError):
            corpus[len(corpus)]


def test_random_access_to_more_than_the_budget(bucket, monkeypatch, caplog):
    monkeypatch.setattr(_formats, "CHUNK_BYTES", 500)
    corpus = load(frozen(bucket, "rows", {"a": parquet(rows(0, 300))}), shuffle_bytes=5000)
    indexes = random.Random(SEED).sample(range(300), 30)
    assert [corpus[i]["n"] for i in indexes] == indexes
    assert corpus._order._access._used <= 5000 and caplog.text.count("pass shuffle_bytes=") == 1


def test_a_sampler_asks_each_target_once_for_a_batch(site, bucket, filled):
    manifest = load(frozen(bucket, "rows", {"a": parquet(TABLE)}), objects="image").split([4, 1])[0]
    sampler = WeightedRandomSampler([n % 2 for n in manifest.column("n")], 200)
    before = metric(site, "ais_target_getbatch_count")
    batches = list(DataLoader(manifest.map(checked), batch_size=50, sampler=sampler))
    assert [int((batch % 2).sum()) for batch in batches] == [50] * 4
    assert metric(site, "ais_target_getbatch_count") - before == 4 * len(site.members)
    assert len(list(map(checked, mix([manifest, manifest], samples=20).read()))) == 20


@pytest.mark.parametrize("recipe", ["image_text", "audio"])
def test_recipe(node, monkeypatch, capsys, recipe):
    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)
    runpy.run_path(ROOT / f"examples/training/{recipe}.py", run_name="__main__")
    *parts, total = (int(word) for word in capsys.readouterr().out.split() if word.isdigit())
    assert sum(parts) == total > 30 and all(parts)

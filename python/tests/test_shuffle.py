"""The layout of the files does not show in batches, splits and mixes. These tests do not import PyTorch."""

import gzip
import json
import random
import re
from collections import Counter
from itertools import islice

import numpy
import pytest
from corpora import SEED, frozen, jsonl, npy, numbers, parquet

import orlop
from orlop._corpora import _orders
from orlop._corpora._shares import Deal, progress, with_deal
from orlop._tables import _formats
from orlop.corpus import load, mix

CLASSES, EACH, BATCH = 16, 256, 32
SORTED = [{"label": n // EACH, "n": n} for n in range(CLASSES * EACH)]
BY_CLASS = [SORTED[at : at + EACH] for at in range(0, len(SORTED), EACH)]
LAYOUTS = {
    "one row group": ("rows", {"a": parquet(SORTED)}),
    "small row groups": ("rows", {"a": parquet(SORTED, row_group_size=100)}),
    "a table for each class": ("rows", dict(enumerate(map(parquet, BY_CLASS)))),
    "csv": ("rows", {"a.csv": b"label,n\n" + b"".join(b"%d,%d\n" % (row["label"], row["n"]) for row in SORTED)}),
    "lines": ("lines", {"a": jsonl(SORTED)}),
    "one gzip file": ("lines", {"a": gzip.compress(jsonl(SORTED))}),
    "a gzip file for each class": ("lines", {i: gzip.compress(jsonl(rows)) for i, rows in enumerate(BY_CLASS)}),
    "tokens": ("tokens", {"a": npy(numpy.arange(CLASSES).repeat(2 * EACH))}),
}


@pytest.fixture(autouse=True)
def small_blocks(monkeypatch):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 1700)
    monkeypatch.setattr(_formats, "CHUNK_BYTES", 3400)


def label(sample):
    return sample["label"] if isinstance(sample, dict) else int(sample[0])


def readers(corpus, deals, done=0, epoch=0):
    counts = progress(deals, len(corpus), done)
    return [_orders.read(corpus._order, SEED, epoch, counts, i, {}) for i in range(len(counts[-1].given))]


def variety(batches):
    """The classes in a batch, relative to a full shuffle."""
    full = CLASSES * (1 - (1 - 1 / CLASSES) ** len(batches[0]))
    return numpy.mean([len(set(map(label, batch))) for batch in batches]) / full


def first_batches(corpus):
    return [list(islice(r, BATCH)) for r in readers(corpus, [Deal(0, 2, BATCH, 2, 1, 16)]) for _ in range(6)]


def varieties(corpus, run=None):
    def packed(part, tokens):
        return part.pack(4, lambda sample: [label(sample)] * tokens)

    train, other = corpus.split([3, 1], seed=SEED, run=run)
    operations = {
        "shuffle": corpus,
        "split": other,
        "subset": corpus.subset(range(0, len(corpus), 3)),
        "pack": packed(corpus, 3),
        "pack long documents": packed(other, 50),
        "mix": mix([train, other], [1, 1], samples=4 * len(corpus)),
        "all": mix([packed(train, 3), other], [3, 1]),
    }
    found = {name: variety(first_batches(result)) for name, result in operations.items()}
    found["held out"] = variety([list(corpus.split([99, 1], seed=SEED + i, run=run)[1]) for i in range(5)])
    print("lowest:", min(found.values()))
    return found


@pytest.mark.parametrize("layout", LAYOUTS)
def test_near_a_full_shuffle(bucket, with_versions, layout, caplog):
    window, run = (2, 1) if layout == "tokens" else (None, None)
    found = varieties(load(frozen(bucket, *LAYOUTS[layout]), window=window), run)
    assert min(found.values()) > 0.8, found
    assert not caplog.records


def test_a_corpus_larger_than_the_budget(bucket, monkeypatch):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 500)
    corpus = load(frozen(bucket, *LAYOUTS["lines"]), shuffle_bytes=330_000)
    assert corpus._order.groups > 4
    found = varieties(corpus)
    assert min(found.values()) > 0.8, found


@pytest.mark.parametrize("method,budget", [(1, None), (2, 50_000)])
def test_a_poor_shuffle_is_reported_and_the_remedy_works(bucket, with_versions, caplog, monkeypatch, method, budget):
    monkeypatch.setattr(orlop.frozen, "_METHOD", method)
    table = frozen(bucket, *LAYOUTS["one gzip file"])
    poor = load(table, shuffle_bytes=budget)
    next(mix([poor.map(dict)]).read())
    good = load(table, shuffle_bytes=int(re.search(r"shuffle_bytes=(\d+) << 20", caplog.text)[1]) << 20)
    caplog.clear()
    next(good.read()), next(load(table, shuffle_bytes=0).read())
    assert not caplog.records
    assert variety(first_batches(poor)) < 0.3 and variety(first_batches(good)) > 0.8
    assert poor._order.digest != good._order.digest
    assert list(poor.split([9, 1])[1]) == list(good.split([9, 1])[1])


@pytest.mark.parametrize("method,budget", [(2, 0), (3, 100_000), (3, None)])
def test_strands_and_strata_have_each_sample_once(bucket, monkeypatch, method, budget):
    monkeypatch.setattr(orlop.frozen, "_METHOD", method)
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 100)
    monkeypatch.setattr(orlop._corpora._blocks, "_STRATA", range(7, 8))
    corpus = load(frozen(bucket, "lines", {"a": jsonl(range(2000))}), shuffle_bytes=budget)
    train, rest = corpus.split([4, 1], seed=SEED)
    assert sorted(n for part in (train, *rest.split([1, 2, 3], seed=SEED)) for n in part) == list(range(2000))
    packed = train.pack(7, lambda n: [n] * (n % 5), pad=-1)
    whole = [numbers(s) for s in packed.read(seed=SEED)]
    assert Counter(n for s in whole for n in s) == {n: n % 5 for n in train if n % 5}
    for start in 1, 150, 333, len(whole) - 1:
        assert [numbers(s) for s in packed.read(seed=SEED, start=start)] == whole[start:]


@pytest.mark.parametrize("workers", [1, 3])
def test_a_mix_repeats_nothing_early(corpora, workers):
    both = mix([corpora["lines"][0], corpora["rows"][0]], [1, 1], samples=900)
    steps = zip(*readers(both, [Deal(0, 1, 1, workers, 1, 16)]))
    drawn = [row["n"] for step in steps for row in step if row["n"] < 101]
    for at in range(0, 404, 101):
        assert len(set(drawn[at : at + 101])) >= 101 - 2 * (workers - 1)


@pytest.mark.parametrize("fixture", ["corpora", "earlier_corpora"])
def test_other_weights_keep_each_position(request, fixture):
    rng, found = random.Random(SEED), request.getfixturevalue(fixture)
    parts = [found[name] for name in ("lines", "rows", "tokens", "packed")]
    for _ in range(5):
        after, seen = None, []
        for _ in range(3):
            chosen = [corpus for corpus, _ in rng.sample(parts, 3)]
            both, deals, done = mix(chosen, [rng.randint(2, 3) for _ in chosen], after=after), [], 0
            for stop in rng.randint(1, 15), rng.randint(16, 30):
                deals = with_deal(deals, Deal(done, *(rng.randint(1, 2) for _ in range(5))))
                for reader, a, b in zip(readers(both, deals, done), *(deals[-1].delivered(len(both), n) for n in (done, stop))):
                    seen += [numbers(sample) for sample in islice(reader, b - a)]
                done = stop
            state = {"seed": SEED, "epoch": 0, "done": done, "shuffle": 1, "digest": both._order.digest}
            after = both, {**state, "deals": json.dumps(deals)}
        for corpus, expected in parts:
            own = [sample for sample in seen if sample[0] in expected]
            own += map(numbers, islice(mix([corpus], after=after).read(seed=99), len(corpus) - len(own)))
            assert sorted(n for sample in own for n in sample) == expected
    with pytest.raises(orlop.Invalid, match="not that of the corpus"):
        mix([corpus], after=(corpus, after[1]))


def test_document_boundaries(bucket):
    corpus = load(frozen(bucket, "lines", {"a": jsonl([[1, 2], None, [3, 4, 5, 6]])}))
    packed = corpus.pack(5, lambda row: row, eos=0, pad=9, boundaries=True)
    assert [{key: array.tolist() for key, array in sample.items()} for sample in packed] == [
        {"input_ids": [1, 2, 0, 3, 4], "position_ids": [0, 1, 2, 0, 1], "document_ids": [0, 0, 0, 1, 1]},
        {"input_ids": [5, 6, 0, 9, 9], "position_ids": [0, 1, 2, 0, 1], "document_ids": [0, 0, 0, -1, -1]},
    ]

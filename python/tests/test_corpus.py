"""Rows, lines and tokens, and their splits, packing and mixes. These tests do not import PyTorch."""

import bz2
import codecs
import gzip
import pickle
import random
from collections import Counter
from compression import zstd
from itertools import islice

import numpy
import pytest
from corpora import (
    SEED,
    bytes_sent,
    frozen,
    jsonl,
    megatron_index,
    npy,
    numbers,
    parquet,
    rows,
    tokenize,
)

import orlop
from orlop import _core
from orlop._corpora import _orders
from orlop._corpora._shares import Deal, progress, with_deal
from orlop._tables import _formats
from orlop.corpus import load, mix

LINES = jsonl(rows(0, 50))
TOKENS = numpy.arange(100, dtype="uint16")
LLMC = numpy.array([20240520, 1, 100, *[0] * 253], "<i4").tobytes() + TOKENS.tobytes()


def flat(samples):
    return [n for sample in samples for n in numbers(sample)]


def read_by_all(corpus, deals, done, stop, epoch=0):
    """What all readers of the latest deal deliver while the job goes from `done` to `stop`."""
    counts = progress(deals, len(corpus), done)
    for reader, (a, b) in enumerate(zip(counts[-1].delivered, deals[-1].delivered(len(corpus), stop))):
        yield from islice(_orders.read(corpus._order, 7, epoch, counts, reader, {}), b - a)


def test_each_sample_arrives_once_however_often_the_readers_change(corpora, earlier_corpora):
    rng = random.Random(SEED)
    for name, (corpus, expected) in [*corpora.items(), *earlier_corpora.items()] * 5:
        seen, deals, done, epoch = [], [], 0, rng.randrange(3)
        while done < len(corpus):
            if not deals or rng.random() < 0.7:
                layout = [rng.randint(1, 4) for _ in range(5)]
            deals = with_deal(deals, Deal(done, *layout))
            stop = min(done + rng.randrange(len(corpus)), len(corpus))
            seen += flat(read_by_all(corpus, deals, done, stop, epoch))
            done = stop
        assert sorted(seen) == expected, (name, deals)


def test_the_order_depends_on_seed_epoch_and_position(corpora):
    for name, (corpus, expected) in corpora.items():
        whole = list(corpus.read(seed=1, epoch=2))
        assert flat(pickle.loads(pickle.dumps(corpus)).read(seed=1, epoch=2, start=37)) == flat(whole[37:])
        assert flat(corpus.read(seed=2, epoch=2)) != flat(whole) != flat(corpus.read(seed=1, epoch=3))
        assert flat(corpus) == expected or name == "mixed"


def test_the_order_stays_what_saved_positions_refer_to(earlier_corpora):
    both = mix([earlier_corpora[name][0] for name in ("packed", "tokens", "subset")])
    deals = [Deal(0, 2, 3, 2, 1, 4), Deal(42, 3, 1, 2, 2, 4)]
    assert _core.xxh64(repr(flat(read_by_all(both, deals, 60, len(both)))).encode()) == 13935683369087232515


def test_the_order_of_method_2_stays_too(bucket, monkeypatch):
    monkeypatch.setattr(orlop.frozen, "_METHOD", 2)
    table = frozen(bucket, "lines", {f"{i:02}": jsonl(rows(30 * i, 30 * i + 30)) for i in range(50)})
    train, held_out = load(table, shuffle_bytes=10 << 20).split([9, 1])
    both = mix([train.pack(9, tokenize), held_out, load(table, shuffle_bytes=0)], [2, 2, 1], samples=500)
    deals = [Deal(0, 2, 3, 2, 1, 4), Deal(42, 3, 1, 2, 2, 4)]
    assert train._order.groups == 4
    assert _core.xxh64(repr(flat(read_by_all(both, deals, 60, len(both)))).encode()) == 13179387546282133597


@pytest.mark.parametrize(
    "data",
    [
        codecs.BOM_UTF8 + LINES.replace(b"\n", b"\r\n \r\n\n").rstrip(),
        LINES.decode().encode("utf-16"),
        gzip.compress(codecs.BOM_UTF8 + LINES[:333]) + gzip.compress(LINES[333:]) + bytes(9),
        b"\x50\x2a\x4d\x18\1\0\0\0x" + b"".join(map(zstd.compress, LINES.splitlines(True))),
    ],
    ids=["windows", "utf-16", "gzip members", "zstd frames"],
)
def test_lines_as_people_save_them(bucket, data, monkeypatch):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 100)
    monkeypatch.setattr(_formats, "_READ_BYTES", 33)
    files, shown = {"a": data, "empty": b"", "README.md": b"# text"}, []
    assert list(load(frozen(bucket, "lines", files, progress=shown.append))) == rows(0, 50)
    assert shown == sorted(shown) and shown[0] < shown[-1] == 50


@pytest.mark.parametrize(
    "unit,files,message",
    [
        ("lines", {"a.gz": gzip.compress(LINES + b"\n{broken\n")}, "f/a.gz, line 52 is not valid JSON"),
        ("lines", {"a": b'{}\n"\xff"'}, "line 2 .*UTF-8"),
        ("lines", {"a": gzip.compress(LINES)[:-3]}, "truncated"),
        ("lines", {"a": zstd.compress(LINES)[:-3]}, "truncated"),
        ("lines", {"a.json": b'[{"n": 1}, {"n": 2}]'}, "one JSON array"),
        ("lines", {"a": bz2.compress(LINES)}, "compressed with bzip2"),
        ("lines", {"a": parquet(rows(0, 5))}, 'unit "rows"'),
        ("rows", {"a": parquet(rows(0, 5)), "_delta_log/0.json": b"{}"}, "Delta Lake"),
        ("tokens", {"a.bin": LLMC[:-2]}, "100 tokens of uint16 take"),
        ("tokens", {"a.bin": LLMC, "run.log": b"done"}, "several types"),
        ("tokens", {"a.pt": b"1234"}, "not an uncompressed array"),
        ("rows", {"a": LINES}, "not a Parquet file"),
        ("tokens", {"a.bin": b"1234"}, "give its dtype"),
        ("tokens", {"a.npy": npy(TOKENS)[:-2]}, "100 tokens of uint16 take"),
        ("tokens", {"a.npy": npy(TOKENS / 2)}, "expected integers"),
        ("tokens", {"a.bin": b"1234", "a.idx": megatron_index([1, 2])}, "3 tokens"),
    ],
)
def test_a_bad_file_is_named(bucket, unit, files, message):
    with pytest.raises(orlop.Invalid, match=message):
        frozen(bucket, unit, files)
    assert "f.frozen" not in bucket


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize(
    "unit,files",
    [
        ("lines", {"a": LINES}),
        ("lines", {"a": gzip.compress(LINES)}),
        ("lines", {"a": zstd.compress(LINES)}),
        ("rows", {"a": parquet(rows(0, 50))}),
        ("tokens", {"a": npy(TOKENS)}),
        ("tokens", {"a.idx": megatron_index([40, 60]), "a.bin": TOKENS.tobytes()}),
    ],
)
def test_random_damage_is_read_or_refused(bucket, unit, files):
    rng, name, refused = random.Random(1), next(iter(files)), 0
    for _ in range(60):
        data = bytearray(files[name])
        data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
        try:
            corpus = load(frozen(bucket, unit, {**files, name: data}), window=5 if unit == "tokens" else None)
            assert len(list(corpus)) == len(corpus)
        except orlop.Invalid as e:
            assert "f/a" in str(e)
            refused += 1
    assert refused


def test_only_the_data_of_a_folder_is_read(bucket, caplog):
    names = "a.jsonl", "_k=1/b.jsonl", ".ipynb_checkpoints/a.jsonl", "_temporary/0/a.jsonl", "._a.jsonl"
    assert len(frozen(bucket, "lines", dict.fromkeys(names, LINES), "_in/.here")) == 100
    assert "left out 3" in caplog.text
    for i, files in enumerate([{"a.bin": LLMC}, {"a.ds": TOKENS.tobytes(), "a.ds.index": bytes(8)}]):
        assert flat(load(frozen(bucket, "tokens", files, f"t{i}", dtype="uint16"), window=4)) == list(range(100))


def test_patterns(bucket):
    def matches(pattern):
        options = {"unit": "lines", "replace": True, **bucket._options}
        return list(load(orlop.freeze(f"{bucket.uri}/{pattern}", f"{bucket.uri}/a.frozen", **options)))

    for i, name in enumerate(["1/a.jsonl", "2/b/a.jsonl", "2/c.jsonl", "a.jsonl", "a.jsonl.old"]):
        bucket.put(name, b"%d" % i)
    for pattern, expected in {"*.jsonl": [3], "a*": [3, 4], "**/a.jsonl": [0, 1, 3], "{1..2}/*": [0, 1, 2]}.items():
        assert matches(pattern) == expected
    with pytest.raises(orlop.NotFound, match="no object matches"):
        matches("*.gz")


def test_packing_drops_a_document_with_its_eos(corpora):
    packed = corpora["lines"][0].pack(2, lambda row: None if row["n"] % 40 else [row["n"]], eos=7)
    assert sorted(s.tolist() for s in packed.read()) == [[0, 7], [40, 7], [80, 7]]


def test_columns_and_windows(bucket):
    for unit, data in ("rows", parquet(rows(0, 50))), ("lines", LINES):
        table = frozen(bucket, unit, {"a": data})
        assert next(iter(load(table, columns=["n"]))) == {"n": 0}
        with pytest.raises(orlop.Invalid, match="f/a.*txet"):
            list(load(table, columns=["txet"]))
    tokens = frozen(bucket, "tokens", {"a": npy(TOKENS.astype(">i4").reshape(4, 25)), "b": npy(TOKENS[:3])})
    assert [w.tolist() for w in load(tokens, window=41, stride=40)] == [[*range(41)], [*range(40, 81)]]
    for options in {}, {"window": 0}, {"window": 101}, {"window": 4, "columns": ["n"]}:
        with pytest.raises(orlop.Invalid):
            load(tokens, **options)
    bucket.put("f/a", npy(TOKENS.astype("<i4").reshape(4, 25)))
    with pytest.raises(orlop.Changed, match="f/a"):
        list(load(tokens, window=4))


@pytest.mark.parametrize("fixture,tolerance", [("corpora", 8), ("earlier_corpora", 0)])
def test_splits_and_subsets(request, fixture, tolerance):
    corpora = request.getfixturevalue(fixture)
    for name in "lines", "tokens", "objects", "subset":
        corpus, expected = corpora[name]
        parts = corpus.split([0.8, 0.1, 0.1], seed=3)
        assert sorted(n for part in parts for n in flat(part)) == expected
        assert abs(len(parts[0]) - round(0.8 * len(corpus))) <= tolerance
        assert flat(parts[0]) != flat(corpus.split([0.8, 0.1, 0.1], seed=4)[0])
        assert flat(parts[0].subset(range(5, 40, 3))) == flat(list(parts[0])[5:40:3])
        for indexes in [], [1, 1], [-1], range(1000):
            with pytest.raises(orlop.Invalid):
                corpus.subset(indexes)


def test_a_mix_keeps_its_weights_and_continues_each_corpus(corpora):
    large, small = corpora["lines"][0].subset(range(90)), corpora["rows"][0].subset(range(10))
    both = mix([large, small], [0.75, 0.25])
    seen = [n for epoch in range(3) for n in flat(both.read(epoch=epoch))]
    assert Counter(seen) == Counter([*range(90), *[*range(200, 210)] * 3])
    assert all(sum(n >= 200 for n in seen[at : at + 4]) == 1 for at in range(0, 120, 4))
    assert Counter(flat(mix([large, small], [3, 1], samples=120).read())) == Counter(seen)
    for weights in [1], [1, 0], [1, float("nan")]:
        with pytest.raises(orlop.Invalid, match="weights"):
            mix([large, small], weights)


@pytest.mark.parametrize("fixture,most_calls", [("corpora", 4 + 101), ("earlier_corpora", 24)])
def test_packing_counts_once(request, bucket, fixture, most_calls):
    corpora = request.getfixturevalue(fixture)
    lines, counts, calls = corpora["lines"][0], f"{bucket.uri}/a.counts", []
    stream = [t for row in lines for t in (*tokenize(row), 0)]
    assert flat(lines.pack(8, tokenize, eos=0, counts=counts)) == stream[: len(stream) // 8 * 8]
    again = lines.pack(5, lambda row: calls.append(row) or tokenize(row), eos=0, counts=counts)
    assert len(list(again.read(start=len(again) - 1))) == 1 and len(calls) <= most_calls
    with pytest.raises(orlop.Invalid, match="choose another name"):
        lines.pack(8, lambda row: [1], counts=counts)
    with pytest.raises(orlop.Invalid, match="same tokens"):
        list(lines.pack(8, lambda row: tokenize(row) + [1] * (row["n"] == 50), eos=0, counts=counts))
    objects = corpora["objects"][0]
    assert sorted(bytes(s.tolist()) for s in objects.pack(3, bytes).read()) == list(map(bytes, objects))


@pytest.mark.parametrize("kind", ["tokens", "lines", "gzip", "rows"])
def test_a_streamed_epoch_reads_what_it_needs(node, bucket, kind):
    rng = random.Random(1)
    texts = [{"text": rng.randbytes(1500).hex()} for _ in range(100)]
    data = {"tokens": npy(numpy.arange(40_000)), "rows": parquet(texts)}.get(kind, jsonl(texts))
    data = gzip.compress(data) if kind == "gzip" else data
    needed, options = 30 * len(data), {"window": 512} if kind == "tokens" else {"columns": ["text"]}
    if kind == "rows":
        data = parquet({**row, "other": rng.randbytes(3000)} for row in texts)
    corpus = load(frozen(bucket, kind.replace("gzip", "lines"), dict.fromkeys(range(30), data)), shuffle_bytes=0, **options)
    n, before = len(corpus), bytes_sent(node)
    assert sum(1 for _ in read_by_all(corpus, [Deal(0, 2, 4, 2, 1, 16)], 0, n)) == n
    assert 0.9 < (bytes_sent(node) - before) / needed < 1.2
    before = bytes_sent(node)
    assert sum(1 for _ in read_by_all(corpus, [Deal(0, 1, 1, 1, 1, 2)], n - 200, n)) == 200
    assert bytes_sent(node) - before < 0.2 * needed


def test_a_shuffled_epoch_reads_at_most_one_more_group_for_each_worker(node, bucket):
    data = npy(numpy.arange(1000))
    corpus = load(frozen(bucket, "tokens", dict.fromkeys(range(250), data)), window=100, shuffle_bytes=9 << 20)
    n, before = len(corpus), bytes_sent(node)
    assert sum(1 for _ in read_by_all(corpus, [Deal(0, 2, 4, 2, 1, 16)], 0, n)) == n
    assert 0.9 < (bytes_sent(node) - before) / (250 * len(data)) < 1 + 4 / corpus._order.groups < 1.2


@pytest.mark.parametrize("unit", ["objects", "lines"])
@pytest.mark.parametrize("checksum", ["xxhash2", "crc32c"])
def test_a_frozen_set_in_a_copied_bucket(node, bucket, unit, checksum):
    original = orlop.Bucket(f"{bucket.uri}-original", endpoint=node.url).create(checksum={"type": checksum})
    frozen(original, unit, {"a": b"1", "b": b"2"})
    opened = lambda: orlop.Frozen(f"{bucket.uri}/f.frozen", endpoint=node.url)
    for name in original.names():
        bucket.put(name, original.get(name))
        assert opened().bucket.uri == (bucket if name == "f/b" else original).uri
    original.destroy()
    assert [int(sample) for sample in load(opened())] == [1, 2]

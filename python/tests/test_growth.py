"""Data sets that grow and change: their splits, what a new day reads, and earlier versions. These tests do not import PyTorch."""

import datetime
import json
import os
import pickle
import random
import subprocess
import time
from collections import Counter

import in_a_folder
import numpy
import pytest
from corpora import SEED, bytes_sent, frozen, jsonl, keep_versions, metric, npy, parquet, rows, tar

import orlop
from lib.orlop import ROOT
from orlop import _core
from orlop._corpora import _splitting
from orlop._sets import _engines
from orlop._tables import _formats
from orlop._tables._identity import data_of
from orlop._tokens import _tokenizing
from orlop.corpus import load, mix

folder = in_a_folder.bucket  # `bucket` is on the standalone node
WEIGHTS = [0.7, 0.2, 0.1]


def as_csv(table):
    return b"n,speaker\n" + b"".join(b"%d,%d\n" % (row["n"], row["speaker"]) for row in table)


FORMATS = {"jsonl": ("lines", jsonl), "parquet": ("rows", parquet), "csv": ("rows", as_csv)}


def pytest_generate_tests(metafunc):
    if "suffix" in metafunc.fixturenames:
        metafunc.parametrize("suffix", FORMATS if metafunc.config.getoption("--long") else ["jsonl"])


def test_no_sample_changes_sides_in_30_days(bucket, monkeypatch, suffix):
    """Files are added, extended, deleted, rewritten, renamed and resharded. Rows are removed, inserted and duplicated."""
    unit, write = FORMATS[suffix]
    monkeypatch.setattr(_splitting, "_COUNTED_ROWS", 100)
    rng, files, numbers, sides = random.Random(SEED), {}, iter(range(10**6)), {}

    def new_rows():
        return [{"n": next(numbers), "speaker": rng.randrange(60)} for _ in range(rng.randint(20, 60))]

    def put(table, name=None):
        files[name := name or f"{rng.choice('abc')}/{rng.random():.6}.{suffix}"] = table
        bucket.put(f"f/{name}", write(table))

    def delete(name):
        bucket.delete(f"f/{name}")
        return files.pop(name)

    def reshard(name):
        table = delete(name) + delete(rng.choice(sorted(files)))
        rng.shuffle(table)
        for i, part in enumerate([name, None, None]):
            put(table[i::3], part)

    changes = [
        lambda name: put(new_rows()),
        lambda name: put(files[name] + new_rows(), name),
        lambda name: put(files[name][1:], name),
        lambda name: put(new_rows()[:2] + files[name], name),
        lambda name: put(files[name][::2]),
        lambda name: put([*{row["n"]: row for row in reversed(files[name])}.values()], name),
        lambda name: put(delete(name)),
        reshard,
        delete,
    ]
    for _ in range(4):
        put(new_rows())
    for day in range(30):
        monkeypatch.setattr(_formats, "BLOCK_BYTES", 700 + 20 * day)
        changes[day % len(changes)](rng.choice(sorted(files)))
        today = frozen(bucket, unit, {})
        if day % 2:  # Nothing depends on the history.
            today = orlop.freeze(f"{bucket.uri}/f", f"{bucket.uri}/{day}.frozen", unit=unit, **bucket._options)
        for by in None, "speaker":
            train, *others = load(today).split(WEIGHTS, by=by, seed=SEED)
            parts = [list(part) for part in (*train.split([1, 1], by=by, seed=SEED), *others)]
            assert sorted(row["n"] for part in parts for row in part) == sorted(row["n"] for t in files.values() for row in t)
            for side, part in enumerate(parts):
                assert all(sides.setdefault((by, row[by or "n"]), side) == side for row in part), day
    counts = Counter(side for (by, _), side in sides.items() if by is None)
    assert [counts[side] / counts.total() for side in range(4)] == pytest.approx([0.35, 0.35, 0.2, 0.1], abs=0.1)


def held_out(corpus, **how):
    return sorted(pickle.loads(pickle.dumps(corpus.split([2, 1], **how)[1])).column("n"))


def test_a_row_keeps_its_side_in_any_format(node, bucket, monkeypatch):
    table = [{"n": n, "x": n / 8, "s": f"é {n}", "b": n % 2 == 0, "d": "2020-01-02", "gap": n % 3 or None} for n in range(60)]
    spelt = [f'{r["n"]},{r["x"]:.4f},"{r["s"]}",{r["b"]},{r["d"]},{r["gap"] or "NA"}' for r in table]
    as_pandas = [{**row, "d": datetime.date(2020, 1, 2), "gap": float(row["gap"] or "nan"), "__index_level_0__": 7} for row in table]
    compact = [json.dumps(dict(reversed(row.items())), ensure_ascii=False, separators=",:") for row in table]
    sets = [
        frozen(bucket, "lines", {"a": jsonl(table)}, "a"),
        frozen(bucket, "lines", {"a": "\n".join(compact).encode()}, "b"),
        frozen(bucket, "rows", {"a.csv": "\n".join([",".join(table[0]), *spelt]).encode()}, "c"),
        frozen(bucket, "rows", {"a": parquet(as_pandas)}, "d"),
    ]
    before = bytes_sent(node)
    for each in sets[:3]:
        load(each).split([2, 1])
    assert bytes_sent(node) == before
    monkeypatch.setattr(orlop._sets._builders, "_MOST_KEYS", 59)
    sets.append(frozen(bucket, "lines", {"a": jsonl(table)}, "e"))
    expected = held_out(load(sets[0]))
    assert all(held_out(load(each, columns=["n"])) == held_out(load(each), by=list(table[0])) == expected for each in sets)


def test_a_large_corpus_is_split_by_place_until_that_would_move_rows(folder, caplog, monkeypatch):
    monkeypatch.setattr(orlop._sets._builders, "_MOST_KEYS", 70)
    monkeypatch.setattr(orlop._sets._sides, "_KEYED_BYTES", 100)
    small = held_out(load(frozen(folder, "lines", {"a": jsonl(rows(0, 60))}, "small")))
    outgrown = load(frozen(folder, "lines", {"b": jsonl(rows(60, 90))}, "small"))
    with pytest.raises(orlop.Invalid, match="only one of them is small enough.*by="):
        held_out(outgrown)
    assert [n for n in held_out(outgrown, by=["text", "n"]) if n < 60] == small

    large = load(frozen(folder, "rows", {"a": parquet(rows(0, 60))}, "large"))
    first = held_out(large)
    assert first == held_out(large, run=1) and "too large to be split by the values" in caplog.text
    grown = held_out(load(frozen(folder, "rows", {"b": parquet(rows(60, 90))}, "large")))
    assert [n for n in grown if n < 60] == first
    with pytest.raises(orlop.Invalid, match="'team/large/a' was rewritten.*by=.*run=1"):
        held_out(load(frozen(folder, "rows", {"a": parquet(rows(1, 60))}, "large")))


@pytest.mark.parametrize("edit,why", [({"score": 1}, "columns .* have become"), ({"text": "edited"}, "other values")])
def test_a_split_is_refused_after_all_rows_were_edited(folder, caplog, edit, why):
    first = load(frozen(folder, "lines", {"a": jsonl(rows(0, 60))}))
    expected = held_out(first), held_out(first, by="n")
    frozen(folder, "lines", {"a": jsonl({**row, **edit} for row in rows(0, 60))})
    edited = load(frozen(folder, "lines", {}))
    with pytest.raises(orlop.Invalid, match=f"'team/f/a' was rewritten.*{why}"):
        held_out(edited)
    assert held_out(edited, by="n") == expected[1]
    assert "text" in edit or held_out(edited, by=["text", "n"]) == expected[0]
    assert held_out(edited, run=1) and "'team/f/a' was rewritten" in caplog.text


def test_windows_keep_their_sides_or_are_refused(folder, small_tasks, caplog):
    def days(numbers):
        documents = frozen(folder, "lines", {n: jsonl(rows(50 * n, 50 * n + 50)) for n in numbers}, "d")
        yield load(documents).tokenize(f"{folder.uri}/t.frozen", lambda row: [row["n"]], replace=True, engine=1)
        yield frozen(folder, "tokens", {n: npy(numpy.arange(50 * n, 50 * n + 50)) for n in numbers})

    def sides(numbers):
        return [{int(window[0]) for window in load(each, window=1).split([1, 1])[1]} for each in days(numbers)]

    assert all(before == {n for n in after if n >= 50} for before, after in zip(sides([1]), sides([0])))
    assert "accept that with run=1" in caplog.text
    folder.delete("d/1")
    folder.rename("f/1", "f/one")
    for each in days([]):
        with pytest.raises(orlop.Invalid, match="other sides.*run=1"):
            load(each, window=1).split([1, 1])
        assert load(each, window=1).split([1, 1], run=1)


def test_members_keep_their_sides_in_other_shards(folder):
    def sides(shards):
        files = {f"{i}.tar": tar({f"{n}.txt": b"%d" % n for n in range(i, 40, shards)}) for i in range(shards)}
        return {sample["__key__"] for sample in load(frozen(folder, "samples", files)).split([1, 1])[1]}

    assert sides(2) == sides(3)


def test_objects_keep_their_sides(bucket, with_versions, caplog):
    def sides(corpus, **how):
        return {sample.name: side for side, part in enumerate(corpus.split([2, 1], **how)) for sample in part}

    days = []
    for day in range(2):
        listed = frozen(bucket, "objects", {f"{n % 20}/{n}": b"x" for n in range(day, 100, 2)})
        days.append((sides(load(listed)), sides(load(f"{bucket.uri}/f", **bucket._options), by=os.path.dirname)))
    assert all(before.items() < after.items() for before, after in zip(*days))
    assert len({(os.path.dirname(name), side) for name, side in days[1][1].items()}) == 20
    assert not caplog.records
    load(bucket).split([2, 1])
    assert "freeze them or pass by=" in caplog.text


def test_runs_and_mistakes_of_a_split(bucket, monkeypatch, caplog):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 500)
    monkeypatch.setattr(orlop._corpora._blocks, "_STRATA_BYTES", 0)
    corpus = load(frozen(bucket, "lines", {"a": jsonl(rows(0, 3000))}))
    corpus.split([99, 1])
    assert "pass run=" in caplog.text
    parts = corpus.split([9, 1], run=30)
    assert [len(part) for part in parts] == [len(list(part)) for part in parts]
    assert set(Counter(row["n"] // 30 for row in parts[1]).values()) == {30}
    for how, message in ({"by": "m"}, "no column"), ({"by": lambda row: 1}, "too few"), ({"by": set}, "gives"), ({"by": "n", "run": 2}, "run"):
        with pytest.raises(orlop.Invalid, match=message):
            corpus.split([9, 1], **how)
    with pytest.raises(orlop.Invalid, match="list of columns"):
        corpus.split([9, 1], by=[])


def test_an_earlier_method_is_kept_and_reported(bucket, with_versions, monkeypatch, caplog):
    with monkeypatch.context() as patch:
        patch.setattr(orlop.frozen, "_METHOD", 2)
        before = frozen(bucket, "rows", {"b.csv": b"n,v\n1,1.10\n2,1.9\n"})
    assert frozen(bucket, "rows", {}).digest == before.digest and not caplog.records
    list(mix([load(before)] * 2).read())
    assert "same corpus twice" in caplog.text
    assert frozen(bucket, "rows", {"a.csv": b"n,v\n3,1\n"})._method == 2
    assert "split() moves samples" in caplog.text


def documents(day):
    return [{"n": 20 * day + n, "text": "x" * 4000} for n in range(20)]


@pytest.mark.parametrize("unit,write", [
    ("lines", jsonl),
    ("rows", lambda table: "\n".join(["n,text", *(f"{row['n']},{row['text']}" for row in table)]).encode()),
    ("samples", lambda table: tar({"a.json": jsonl(table)})),
    ("objects", jsonl),
], ids=["lines", "csv", "shards", "objects"])
def test_freezing_one_per_cent_more_reads_at_most_three(node, bucket, unit, write):
    source = orlop.Bucket(f"{bucket.uri}-md5", endpoint=node.url).create(checksum={"type": "md5"})
    ending = ".csv" if unit == "rows" else ""
    first = frozen(source, unit, {f"{day}{ending}": write(documents(day)) for day in range(100)}, engine=1)
    source.put(f"f/50a{ending}", data := write(documents(100)))
    how, before = {"unit": unit, "engine": 1, **bucket._options}, bytes_sent(node)
    second = orlop.freeze(f"{source.uri}/f", f"{bucket.uri}/2.frozen", previous=first, **how)
    assert 1 <= (bytes_sent(node) - before) / len(data) < 3
    assert second.digest == orlop.freeze(f"{source.uri}/f", f"{bucket.uri}/again.frozen", **how).digest
    source.destroy()


@pytest.mark.parametrize("unit", ["lines", "objects"])
def test_tokenizing_reuses_unchanged_files(node, bucket, with_versions, monkeypatch, caplog, unit):
    monkeypatch.setattr(_tokenizing, "TASK_BYTES", 1 << 20)
    monkeypatch.setattr(orlop._corpora._blocks, "_OBJECTS_PER_BLOCK", 1)
    left_out = -1

    def tokenize(sample):
        n = sample["n"] if unit == "lines" else int(bytes(sample)[6:].partition(b",")[0])
        return None if n == left_out else [n, n]

    def sent():
        return bytes_sent(node) + metric(node, "ais_target_getbatch_obj_bytes")

    def day(files, version="v1"):
        corpus = load(frozen(bucket, unit, files))
        corpus = corpus.split([9, 1])[0] if unit == "lines" else corpus
        before = sent()
        tokens = corpus.tokenize(f"{bucket.uri}/t.frozen", tokenize, version=version, replace=True, engine=1)
        read, found = sent() - before, [int(n) for (n,) in load(tokens, window=1)]
        assert sorted(found) == sorted(n for sample in corpus for n in tokenize(sample) or ())
        return found, read / len(jsonl(documents(0)))

    first, _ = day({i: jsonl(documents(i)) for i in range(100)})
    second, read = day({"50a": jsonl(documents(100))})
    assert second[: len(first)] == first != second and read < 3
    bucket.delete("f/7")
    assert day({33: jsonl(documents(101))})[1] < 12
    assert "tokenized again" not in caplog.text
    left_out = second[len(second) // 2]
    assert day({}, "v2")[1] > 90 and "tokenized again" in caplog.text


def test_a_full_quota_is_reported_and_the_next_call_succeeds(node, bucket, small_tasks):
    def limit(size):
        subprocess.run([ROOT / "build/release/orlop", "--endpoint", node.url, "quota", "set", bucket.uri, "--size", size], check=True)

    def tokenize():
        return corpus.tokenize(f"{bucket.uri}/t.frozen", lambda row: [row["n"]], engine=2)

    corpus = load(frozen(bucket, "lines", {"a": jsonl(rows(0, 50)), "b": jsonl(rows(50, 60))}))
    bucket.put("f/c", jsonl(rows(60, 70)))
    limit("1KiB")
    for call in tokenize, lambda: frozen(bucket, "lines", {}):
        with pytest.raises(orlop.Error, match="quota of .* is used up"):
            call()
    limit("1GiB")
    assert len(tokenize()) == 60 and len(frozen(bucket, "lines", {})) == 70


def test_a_changed_vocabulary_is_not_reused(bucket):
    corpus, vocabulary = load(frozen(bucket, "lines", {"a": jsonl(rows(0, 9))})), numpy.array([1])
    for token in 1, 2:
        vocabulary[0] = token
        tokens = corpus.tokenize(f"{bucket.uri}/t.frozen", lambda row: vocabulary, version="forgotten", replace=True)
        assert next(iter(load(tokens, window=9))).tolist() == [token] * 9


@pytest.mark.parametrize("unit", ["lines", "objects"])
def test_a_token_that_was_added_to_a_library_s_tokenizer_appears(bucket, small_tasks, monkeypatch, caplog, unit):
    from tokenizers import Tokenizer, models, pre_tokenizers

    monkeypatch.setattr(orlop._corpora._blocks, "_OBJECTS_PER_BLOCK", 2)
    tokenizer = Tokenizer(models.WordLevel({"?": 0, "some": 1, "words": 2}, unk_token="?"))
    tokenizer.pre_tokenizer = pre_tokenizers.Whitespace()
    texts = {"b": "some words", "c": "words", "d": "some", "e": "<|tool|> words", "f": "words some", "g": "some some", "a": "words words"}

    def encode(sample):
        return tokenizer.encode((sample if unit == "lines" else json.loads(bytes(sample)))["text"]).ids

    def tokenize(names=""):
        caplog.clear()
        corpus = load(frozen(bucket, unit, {name: jsonl([{"text": texts[name]}]) for name in names}))
        return corpus.tokenize(f"{bucket.uri}/t.frozen", encode, version=tokenizer.get_vocab_size(), replace=True, engine=1)

    tokenize("bcdefg")
    grown = tokenize("a")
    assert "tokenized again" not in caplog.text
    tokenizer.add_special_tokens(["<|unused|>"])
    same = tokenize()
    assert "tokenized again" in caplog.text and load(same, window=1)._order.digest == load(grown, window=1)._order.digest
    tokenizer.add_special_tokens(["<|tool|>"])
    changed = tokenize()
    assert [int(n) for (n,) in load(changed, window=1)] == [n for text in texts.values() for n in tokenizer.encode(text).ids]
    assert sum(a["name"] != b["name"] for a, b in zip(same._files, changed._files, strict=True)) == 1
    assert tokenize().digest == changed.digest and "tokenized again" not in caplog.text


@pytest.mark.parametrize("versions", [(None, None), ("v1", None), (None, "v1"), ("v1", "v2")])
def test_a_filter_that_no_probe_meets_applies_unless_the_version_is_the_same(bucket, small_tasks, versions):
    corpus, banned = load(frozen(bucket, "lines", {n: jsonl(rows(n, n + 1)) for n in range(3)})), set()
    for version in versions:
        tokens = corpus.tokenize(f"{bucket.uri}/t.frozen", lambda row: None if row["n"] in banned else [row["n"]], version=version, replace=True, engine=2)
        assert {int(n) for (n,) in load(tokens, window=1)} == {0, 1, 2} - banned
        banned.add(2)


def test_tokens_of_an_earlier_release_keep_their_order_and_positions(bucket, small_tasks, in_release_0_8):
    program = """
import orlop.corpus
for name in "ba":
    orlop.Bucket(sys.argv[1]).put(f"f/{name}", b'{"n": %d}' % ord(name))
    documents = orlop.freeze(sys.argv[1] + "/f", sys.argv[1] + "/f.frozen", unit="lines", replace=True)
    orlop.corpus.load(documents).tokenize(sys.argv[1] + "/t.frozen", lambda row: [row["n"]], replace=True)
"""
    in_release_0_8(program, bucket.uri)
    documents, earlier = (orlop.Frozen(f"{bucket.uri}/{name}.frozen", **bucket._options) for name in "ft")
    for version in None, "v1", "v1", 2:
        tokens = load(documents).tokenize(earlier.uri, lambda row: (row["n"],), version=version, replace=True)
        assert load(tokens, window=2)[0].tolist() == list(b"ba") and tokens._tokenizer == earlier._tokenizer
        assert load(tokens, window=1)._order.digest == load(earlier, window=1)._order.digest
    signed = load(documents).tokenize(earlier.uri, lambda row: (row["n"],), version=2, dtype="int32", replace=True)
    assert {file["dtype"] for file in signed._files} == {"<i4"} and signed._tokenizer != earlier._tokenizer


def test_a_data_set_of_another_unit_is_not_replaced_by_mistake(folder):
    lines, how = frozen(folder, "lines", {"a": jsonl(rows(0, 9))}), {"replace": True, **folder._options}
    with pytest.raises(orlop.Invalid, match='unit "lines".*another name'):
        load(lines).tokenize(lines.uri, lambda row: [1], replace=True)
    with pytest.raises(orlop.Invalid, match='unit "lines".*--unit'):
        orlop.freeze(f"{folder.uri}/f", lines.uri, **how)
    assert orlop.Frozen(lines.uri, **folder._options).digest == lines.digest
    assert orlop.freeze(f"{folder.uri}/f", lines.uri, unit="objects", **how).unit == "objects"


def test_windows_span_the_files_of_tokenize(bucket, with_versions, small_tasks, caplog):
    corpus = load(frozen(bucket, "lines", {f"{i:02}": jsonl(rows(10 * i, 10 * i + 10)) for i in range(20)}))
    stream = [n for n in range(200) if n % 30 < 13 for _ in range(3)]
    tokens = corpus.tokenize(f"{bucket.uri}/t.frozen", lambda row: [row["n"]] * 3 * (row["n"] % 30 < 13), engine=1)
    for window, stride in (7, 7), (65, 64), (20, 3):
        expected = [stream[at : at + window] for at in range(0, len(stream) - window + 1, stride)]
        windows = load(tokens, window=window, stride=stride)
        assert [w.tolist() for w in windows] == sorted(w.tolist() for w in windows.read()) == expected
        assert windows[-1].tolist() == expected[-1]
    assert not caplog.records
    load(frozen(bucket, "tokens", dict.fromkeys("abc", npy(numpy.arange(15))), "own"), window=10)
    assert "33.3 % of the tokens are never read" in caplog.text


def test_a_forked_tokenizer_does_not_hang_in_silence(bucket, with_versions, small_tasks, monkeypatch, caplog):
    def tokenize(row):
        assert os.environ["TOKENIZERS_PARALLELISM"] == "false"
        while row["n"] and "idle" not in bucket:
            time.sleep(0.1)
        return [1]

    monkeypatch.setenv("TOKENIZERS_PARALLELISM", "true")
    monkeypatch.setattr(_engines, "_IDLE_SECONDS", 0.1)
    monkeypatch.setattr(_engines.log, "warning", lambda text: "engine=1" in text and bucket.put("idle", b""))
    corpus = load(frozen(bucket, "lines", {"a": jsonl(rows(0, 1)), "b": jsonl(rows(1, 2))}))
    assert len(corpus.tokenize(f"{bucket.uri}/t.frozen", tokenize, engine=2)) == 2


@pytest.mark.parametrize("unit,write", [("lines", jsonl), ("rows", parquet)])
def test_a_corpus_reads_the_versions_that_it_froze(site, folder, monkeypatch, unit, write):
    monkeypatch.setattr(_formats, "BLOCK_BYTES", 5000)
    table = [{"n": n, "text": "x" * 99} for n in range(100, 400)]
    edited = [{**row, "n": 999} if row["n"] == 170 else row for row in table]  # in none of the fingerprint's ranges
    folder.put("f/b", write(table))
    keep_versions(site, folder)
    folder.put("f/a", write(edited))
    corpus = load(frozen(folder, unit, dict.fromkeys("ac", write(table))))
    begun = iter(corpus)
    first = next(begun)
    for name in "ab":
        folder.put(f"f/{name}", write(edited))
    folder.delete("f/c")
    assert [first, *begun] == list(corpus) == table * 3


def test_a_corpus_that_is_twice_in_a_mix_has_two_orders(corpora, caplog):
    lines, table = corpora["lines"][0], corpora["rows"][0]
    drawn = [row["n"] for row in mix([mix([table, lines]), lines.map(dict)]).read()]
    assert Counter(drawn) == Counter([*range(200, 283), *range(101), *range(101)])
    assert sum(8 - len(set(drawn[at : at + 8])) for at in range(0, 280, 8)) < 10
    assert not caplog.records


def test_the_splits_of_method_3_stay(corpora):
    lines, objects = corpora["lines"][0], corpora["objects"][0]
    parts = [*lines.split(WEIGHTS)[0].split([1, 1]), *lines.split([1, 1], by="text", seed=2), lines.split([1, 1], run=3)[0]]
    found = [[row["n"] for row in part] for part in parts], [s.name for s in objects.split(WEIGHTS)[1]]
    assert _core.xxh64(repr((found, list(mix([lines, lines]).read()))).encode()) == 10523513546133276019
    row = {"b": [1, 2], "a": " 0.123456789", "c": {"d": [0.5, "x", None]}, "e": "TRUE", "f": "n/a"}
    assert data_of(row) == b"a\x010.1234568\0b\x011,2,\0c\1d\x010.5,x,,\0e\x011"

"""Values arrive with the types and shapes that the formats' own readers give them."""

import io
import json
import pickle
import random

import numpy
import pyarrow.json
from corpora import SEED, frozen, jsonl
from torch.utils.data import DataLoader

import orlop
from orlop._sets import _indexing
from orlop._tables import _floats, _formats
from orlop.corpus import load
from orlop.torch import Samples


def scored(start, stop):
    """As JavaScript, Go and jq write them."""
    draw = random.Random(SEED + start)

    def score():
        return draw.choice([0, 0.25, 0.5, 1])

    return [
        {"id": i, "label": score(), "ok": True, "grid": [[score(), 2]], "turns": [{"n": 1, "by": {"score": score()}}]}
        for i in range(start, stop)
    ]


def test_whole_scores_in_json_lines_are_floats(bucket):
    from transformers import default_data_collator

    whole = [{**row, "label": 1} for row in scored(0, 40)]  # Only the other file shows that the labels are floats.
    files = {"a.jsonl": jsonl(whole), "b.jsonl": jsonl(scored(40, 200))}
    expected = pyarrow.json.read_json(io.BytesIO(b"".join(files.values()))).to_pylist()
    table = frozen(bucket, "lines", files)
    corpus = pickle.loads(pickle.dumps(load(table)))
    assert repr(list(corpus)) == repr(corpus[:]) == repr(expected)
    assert repr(corpus.column("label")) == repr([row["label"] for row in expected])
    batches = DataLoader(Samples(table, columns=["id", "label"]), batch_size=8, collate_fn=default_data_collator)
    labels = {i: label for batch in batches for i, label in zip(batch["id"].tolist(), batch["labels"].tolist())}
    assert labels == {row["id"]: row["label"] for row in expected}


def test_integers_that_a_float_would_round_stay(bucket):
    values = [0.5, 2**53, 2**53 + 1, 10**20, 10**400, True, None, "1", [3], {"x": 3}]
    found = list(load(frozen(bucket, "lines", {"a.jsonl": jsonl(values)})))
    assert repr(found) == repr([0.5, 2.0**53, 2**53 + 1, 1e20, 10**400, True, None, "1", [3.0], {"x": 3}])


def test_a_map_does_not_displace_the_columns(bucket, monkeypatch, caplog):
    monkeypatch.setattr(_floats, "MOST_FIELDS", 3)
    lines = [{"weights": {f"word{i}": 0.5 for i in range(9)}, "label": 1}, {"label": 0.5}]
    assert repr(load(frozen(bucket, "lines", {"a.jsonl": jsonl(lines)})).column("label")) == "[1.0, 0.5]"
    assert "integers in the further ones remain integers" in caplog.text


def test_templates_take_numbers_as_they_are_written(bucket):
    for name in "1", "1.5":
        bucket.put(f"clips/{name}", name.encode())
    table = frozen(bucket, "lines", {"a.jsonl": jsonl([{"at": 1}, {"at": 1.5}])}, objects={"clip": "clips/{at}"})
    corpus = load(table)
    assert repr(list(map(dict, corpus))) == repr(corpus[:]) == repr([{"at": 1.0, "clip": b"1"}, {"at": 1.5, "clip": b"1.5"}])
    assert repr(corpus.column("at")) == "[1.0, 1.5]"


EARLIER_RUN = """
import json
from orlop.corpus import load
orlop._formats.BLOCK_BYTES = 500
corpus = load(orlop.freeze(sys.argv[1] + "/f", sys.argv[1] + "/f.frozen", unit="lines", replace=True))
parts = [*corpus.split([1, 1]), *corpus.split([1, 1], by=str), *corpus.split([1, 1], by=["id", "grid"])]
parts.append(corpus.pack(7, lambda row: str(row).encode()))
print(json.dumps([[part._order.digest, [str(row["id"] if type(row) is dict else row) for row in part.read()]] for part in parts]))
"""


def test_freezing_again_keeps_positions_and_splits(bucket, in_release_0_6, monkeypatch):
    files = {"a.jsonl": jsonl(scored(0, 30)), "b.jsonl": jsonl({"id": i, "label": 1, "grid": []} for i in range(30, 60))}
    for name, data in files.items():
        bucket.put(f"f/{name}", data)
    before = in_release_0_6(EARLIER_RUN, bucket.uri)
    assert type(load(f"{bucket.uri}/f.frozen", **bucket._options)[59]["label"]) is int

    indexed, index = [], _indexing.Indexer.__call__
    monkeypatch.setattr(_indexing.Indexer, "__call__", lambda self, task: indexed.append(task[0]) or index(self, task))
    assert _formats.BLOCK_BYTES != 500, "the files keep their blocks, although new ones would be larger"
    table = frozen(bucket, "lines", {})
    corpus = load(table)
    assert type(corpus[59]["label"]) is float
    parts = [*corpus.split([1, 1]), *corpus.split([1, 1], by=str), *corpus.split([1, 1], by=["id", "grid"])]
    parts.append(corpus.pack(7, lambda row: str(row).encode()))
    now = [[part._order.digest, [str(row["id"] if type(row) is dict else row) for row in part.read()]] for part in parts]
    assert now == json.loads(before)
    assert frozen(bucket, "lines", {}).digest == table.digest and indexed == ["f/a.jsonl", "f/b.jsonl"]

    count = "from orlop.corpus import load; print(len(list(load(sys.argv[1]))))"
    assert in_release_0_6(count, table.uri) == b"60\n"
    bucket.delete("f/a.jsonl")
    rest = orlop.freeze(f"{bucket.uri}/f", f"{bucket.uri}/rest.frozen", unit="lines", previous=table, **bucket._options)
    assert type(load(rest)[0]["label"]) is int and len(indexed) == 2

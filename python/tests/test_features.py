"""Parquet's logical types and the features of Hugging Face datasets arrive as that package reads them."""

import datetime
import decimal
import io
import json
import uuid

import datasets
import pyarrow
import pyarrow.parquet
import pytest
from corpora import frozen, jsonl, parquet

import orlop
from orlop.corpus import load
from orlop.torch import Samples

CALL = {"type": "function", "function": {"name": "weather", "arguments": {"city": "Tromsø", "days": [1, 2]}}}
QUESTION = {"role": "user", "content": "42"}


def chats(start, stop, answer=None):
    return [{"id": n, "messages": [QUESTION, answer or {"role": "assistant", "tool_calls": [CALL]}]} for n in range(start, stop)]


@pytest.fixture(autouse=True)
def own_cache(tmp_path, monkeypatch):
    monkeypatch.setattr(datasets.config, "HF_DATASETS_CACHE", tmp_path)


def stored(data):
    data.to_parquet(file := io.BytesIO())
    return file.getvalue()


def with_json(rows):
    return stored(datasets.Dataset.from_list(rows, on_mixed_types="use_json"))


def written(columns):
    pyarrow.parquet.write_table(pyarrow.table(columns), file := io.BytesIO(), store_schema=False)
    return file.getvalue()


def test_tool_calls_are_not_encoded_twice(bucket):
    corpus = load(frozen(bucket, "rows", {"a.parquet": with_json(chats(0, 40))}))
    assert list(corpus) == list(corpus.to_dataset()) == chats(0, 40) and corpus[3] == chats(3, 4)[0]
    assert next(iter(Samples(corpus, batch_size=2)))["messages"] == [chats(0, 1)[0]["messages"]] * 2
    seen = set()
    corpus.split([1, 1], by=lambda row: seen.add(type(row["messages"][1])) or row["id"])
    assert seen == {str}


def test_json_is_parsed_at_any_depth_and_keeps_the_sides_of_its_text(bucket):
    def columns(kind):
        texts = pyarrow.array([json.dumps({"n": n}) if n else None for n in range(40)], kind)
        nested = pyarrow.StructArray.from_arrays([pyarrow.ListArray.from_arrays(range(41), texts)], ["inner"])
        return {"n": range(40), "top": texts, "nested": nested, "map": pyarrow.MapArray.from_arrays(range(41), ["k"] * 40, texts)}

    typed, plain = (load(frozen(bucket, "rows", {"a": written(columns(kind))}, name)) for name, kind in (("j", pyarrow.json_()), ("s", "string")))
    assert list(typed) == [{"n": n, "top": v, "nested": {"inner": [v]}, "map": [("k", v)]} for n in range(40) for v in [{"n": n} if n else None]]
    for by in None, "top":
        assert typed.split([1, 1], by=by)[1].column("n") == plain.split([1, 1], by=by)[1].column("n")
    with pytest.raises(orlop.Invalid, match="bad/a has a value that cannot be read"):
        list(load(frozen(bucket, "rows", {"a": written({"a": pyarrow.array(["{"], pyarrow.json_())})}, "bad")))


def test_a_manifest_names_objects_from_json(bucket):
    for n in range(20):
        bucket.put(f"px/{n}", b"%d" % n)
    table = written({"meta": pyarrow.array([json.dumps({"path": f"px/{n}"}) for n in range(20)], pyarrow.json_())})
    parts = load(frozen(bucket, "rows", {"a": table}, objects={"image": "{meta.path}"})).split([1, 1])
    assert sorted(int(row["image"]) for part in parts for row in part) == list(range(20))


def test_other_logical_types_equal_those_of_datasets(bucket, tmp_path):
    moment = datetime.datetime(2024, 2, 29, 1, 2, 3, 4000)
    values = [moment, moment.replace(tzinfo=datetime.UTC), moment.date(), moment.time(), decimal.Decimal("1.50"), b"\xff"]
    columns = {f"c{i}": pyarrow.array([value, None]) for i, value in enumerate(values)}
    columns |= {kind: pyarrow.array([1, None]).cast(kind) for kind in ("uint8", "uint64", "float16", "float32", "duration[ms]", "timestamp[ns]")}
    columns["category"] = pyarrow.array(["a", None]).dictionary_encode()
    pyarrow.parquet.write_table(pyarrow.table(columns), path := tmp_path / "a.parquet")
    corpus, own = load(frozen(bucket, "rows", {"a": path.read_bytes()})), datasets.Dataset.from_parquet(str(path))
    assert list(corpus) == list(own) == list(corpus.to_dataset()) and corpus.to_dataset().features == own.features


def test_a_type_that_datasets_lacks_is_named(bucket):
    table = frozen(bucket, "rows", {"a": written({"id": pyarrow.array([uuid.UUID(int=7).bytes], pyarrow.uuid()), "n": [1]})})
    assert load(table)[0]["id"] == uuid.UUID(int=7)
    with pytest.raises(orlop.Invalid, match="'id'.*`columns`"):
        load(table).to_dataset()
    assert list(load(table, columns=["n"]).to_dataset()) == [{"n": 1}]


def test_features_are_kept_and_only_the_dataset_decodes_them(bucket):
    from PIL import Image

    features = datasets.Features(
        image=datasets.Image(), label=datasets.ClassLabel(names=["cat", "dog"]), grid=datasets.Array2D((1, 2), "int32"),
        pair=datasets.List(datasets.Value("float32"), 2), meta={"any": datasets.Json()},
    )
    row = {"image": Image.new("L", (3, 2)), "label": 1, "grid": [[1, 2]], "pair": [0.5, 1], "meta": {"any": {"a": 1}}}
    corpus = load(frozen(bucket, "rows", dict.fromkeys("ab", stored(datasets.Dataset.from_list([row], features)))))
    assert corpus[0]["image"].keys() == {"bytes", "path"} and corpus[0]["label"] == 1
    data = corpus.to_dataset()
    assert data.features == features and data[1]["image"].size == (3, 2) and {**data[1], "image": 0} == {**row, "image": 0}


def test_files_and_rows_may_differ_in_their_types(bucket):
    plain = chats(0, 3, {"role": "assistant", "content": "no"})
    days = load(frozen(bucket, "rows", {"1": with_json(plain), "2": with_json(chats(3, 6))}))
    assert list(days.to_dataset()) == plain + chats(3, 6)
    late = [{"n": n, "tools": ["a"] if n > 1100 else [], "note": "x" if n > 1100 else None, "any": "1" if n % 2 else 1} for n in range(1200)]
    assert list(load(frozen(bucket, "lines", {"a": jsonl(late)}, "lines")).to_dataset()) == late
    files = {"a": parquet([{"note": None}]), "k=1/b": parquet([{"note": "x", "n": 1}])}
    table = load(frozen(bucket, "rows", files, "nulls"), partitions=True)
    assert list(table.to_dataset()) == list(table)
    assert list(load(frozen(bucket, "rows", {"a.csv": b"n,day\n1,\n2,2020-01-02\n"}, "csv")).to_dataset()["day"]) == [None, datetime.date(2020, 1, 2)]


def test_the_fingerprint_covers_the_data_the_split_the_part_and_the_columns(bucket):
    def variants(files):
        version = frozen(bucket, "lines", files)
        whole = load(version)
        return [whole, load(version, columns=["id"]), *whole.split([1, 1], by="id"), whole.split([1, 1], by="id", seed=1)[0], whole.subset(range(9))]

    prints = []
    first, edited = ({"a": jsonl({"id": n, "text": text} for n in range(40))} for text in "ab")
    for files in first, {}, edited:
        for corpus in variants(files):
            assert list(data := corpus.to_dataset()) == list(corpus)
            prints.append(data._fingerprint)
    assert prints[:6] == prints[6:12] and len(set(prints)) == 12

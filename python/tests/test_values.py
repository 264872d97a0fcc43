"""Values arrive with the types and shapes that the formats' own readers give them."""

import datetime
import decimal
import io
import itertools
import json
import pickle
import random
import re
import uuid

import numpy
import pandas
import pyarrow as pa
import pyarrow.json
import pyarrow.parquet
import pytest
import torch
from corpora import SEED, frozen, jsonl
from torch.utils.data import DataLoader

import orlop
from orlop._loader import _collation
from orlop._sets import _indexing
from orlop._tables import _floats, _formats
from orlop.corpus import load, mix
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


def test_a_mix_gives_a_column_one_type_of_number(bucket):
    whole = load(frozen(bucket, "lines", {"a.jsonl": jsonl([{"id": i, "label": 1} for i in range(6)])}, folder="whole"))
    halves = load(frozen(bucket, "rows", {"a.csv": b"id,label\n" + b"7,0.5\n" * 6}, folder="halves"))
    classes = whole.map(lambda row: {"id": 9, "label": 3})

    def types(corpus):
        return {(repr(row["id"])[-2:] == ".0", repr(row["label"])) for row in Samples(corpus)}

    assert types(mix([whole, classes, halves])) == {(False, "1.0"), (False, "3"), (False, "0.5")}
    assert types(mix([whole, classes])) == {(False, "1"), (False, "3")}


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

    bucket.delete("f/a.jsonl")
    rest = orlop.freeze(f"{bucket.uri}/f", f"{bucket.uri}/rest.frozen", unit="lines", previous=table, **bucket._options)
    assert type(load(rest)[0]["label"]) is int and len(indexed) == 2


def parquet(table):
    pyarrow.parquet.write_table(table, file := io.BytesIO())
    return file.getvalue()


def test_parquet_files_that_disagree_on_integers_and_floats(bucket, in_release_0_6):
    from transformers import default_data_collator

    whole = [{"id": i, "label": 1, "ok": True, "grid": [[0, 2]], "turns": [{"n": 1, "by": {"score": 1}}]} for i in range(40)]
    tables = [pa.Table.from_pylist(whole), pa.Table.from_pylist(scored(40, 80))]
    expected = pa.concat_tables(tables, promote_options="permissive").to_pylist()
    for name, table in zip("ab", tables):
        bucket.put(f"f/{name}.parquet", parquet(table))
    before = in_release_0_6(EARLIER_RUN.replace('"lines"', '"rows"'), bucket.uri)

    table = frozen(bucket, "rows", {})
    assert frozen(bucket, "rows", {}).digest == table.digest
    corpus = load(table)
    assert repr(list(corpus)) == repr(corpus[:]) == repr(expected)
    batches = DataLoader(Samples(table, columns=["id", "label"]), batch_size=8, collate_fn=default_data_collator)
    labels = {i: label for batch in batches for i, label in zip(batch["id"].tolist(), batch["labels"].tolist())}
    assert labels == {row["id"]: row["label"] for row in expected}
    assert {row["grid"].dtype for row in Samples(table)} == {torch.float64}

    parts = [*corpus.split([1, 1]), *corpus.split([1, 1], by=str), *corpus.split([1, 1], by=["id", "grid"])]
    parts.append(corpus.pack(7, lambda row: str(row).encode()))
    now = [[part._order.digest, [str(row["id"] if type(row) is dict else row) for row in part.read()]] for part in parts]
    assert now == json.loads(before)


def stored(bucket, table):
    data = parquet(table)
    return frozen(bucket, "rows", {"a.parquet": data}), pyarrow.parquet.read_table(io.BytesIO(data))


def batch_of(table):
    (batch,) = Samples(table, batch_size=len(table), shuffle=False)
    return batch


def in_torch(numbers):
    """Integers are widened for PyTorch's losses."""
    return torch.from_numpy(numbers.astype("int64") if numbers.dtype.kind in "iu" and numbers.dtype != "uint64" else numbers.copy())


def assert_same(found, expected, name):
    assert isinstance(found, torch.Tensor) and (found.dtype, found.tolist()) == (expected.dtype, expected.tolist()), name


def test_every_arrow_type_of_numbers(bucket):
    columns, expected = {}, {}
    for dtype in "bool int8 int16 int32 int64 uint8 uint16 uint32 uint64 float16 float32 float64".split():
        cube = (numpy.arange(48).reshape(2, 2, 3, 4) / 3).astype(dtype)
        kind, flat = pa.from_numpy_dtype(cube.dtype), pa.array(cube.ravel())
        lists = pa.FixedSizeListArray.from_arrays(flat, 24)
        tensors = pa.ExtensionArray.from_storage(pa.fixed_shape_tensor(kind, (2, 3, 4)), lists)
        turned = pa.ExtensionArray.from_storage(pa.fixed_shape_tensor(kind, (2, 3, 4), permutation=(1, 2, 0)), lists)
        offsets, rows = pa.array([0, 24, 48]), cube.reshape(2, 24)
        forms = {
            "scalar": (flat[:2], cube.ravel()[:2]),
            "dictionary": (flat[:2].dictionary_encode() if dtype != "float16" else flat[:2], cube.ravel()[:2]),
            "fixed_size_list": (lists, rows),
            "list": (pa.ListArray.from_arrays(offsets, flat), rows),
            "large_list": (pa.LargeListArray.from_arrays(offsets, flat), rows),
            "list_view": (pa.ListViewArray.from_arrays([0, 24], [24, 24], flat), rows),
            "large_list_view": (pa.LargeListViewArray.from_arrays([0, 24], [24, 24], flat), rows),
            "lists": (pa.ListArray.from_arrays([0, 6, 12], pa.FixedSizeListArray.from_arrays(flat, 4)), cube.reshape(2, 6, 4)),
            "tensor": (tensors, cube if dtype == "bool" else tensors.to_numpy_ndarray()),
            "permuted": (turned, cube.transpose(0, 2, 3, 1)),  # by Arrow's specification; to_numpy_ndarray() repeats numbers here
            "tensors": (pa.ListArray.from_arrays([0, 1, 2], tensors), cube[:, None]),
        }
        for form, (column, numbers) in forms.items():
            columns[f"{form} of {dtype}"], expected[f"{form} of {dtype}"] = column, numbers
    struct = pa.StructArray.from_arrays(list(columns.values()), list(columns))
    table, _ = stored(bucket, pa.table({**columns, "struct": struct}))
    batch, rows = batch_of(table), list(load(table))
    for name, numbers in expected.items():
        assert_same(batch[name], in_torch(numbers), name)
        assert_same(batch["struct"][name], in_torch(numbers), name)
        assert [row[name] for row in rows] == [row["struct"][name] for row in rows] == numbers.tolist(), name


def plain(value):
    if isinstance(value, dict):
        return {name: plain(column) for name, column in value.items()}
    if isinstance(value, list):
        return list(map(plain, value))
    return value.tolist() if hasattr(value, "tolist") else value


def test_a_batch_keeps_the_numbers_of_files_that_disagree_on_their_type(bucket):
    numbers = [
        *[(True, "bool"), (-3, "int8"), (3, "int64"), (2**60 + 1, "int64"), (5, "uint64"), (2**63 + 1, "uint64")],
        *[(0.5, "float16"), (2**-20 + 1, "float32"), (0.1, "float64")],
    ]
    files = {"a.parquet": {}, "b.parquet": {}}
    for pair in itertools.permutations(numbers, 2):
        for columns, (number, dtype) in zip(files.values(), pair):
            columns[f"{pair}"] = scalar = pa.array(numpy.array([number], dtype))
            columns[f"lists of {pair}"] = pa.ListArray.from_arrays([0, 1], scalar)
    table = frozen(bucket, "rows", {name: parquet(pa.table(columns)) for name, columns in files.items()})
    expected = {name: [columns[name][0].as_py() for columns in files.values()] for name in files["a.parquet"]}
    for options, workers in itertools.product([{}, {"decode": dict}, {"collate": _collation.by_column}], [0, 1]):
        data, context = Samples(table, batch_size=2, shuffle=False, **options), "fork" if workers else None
        (batch,) = DataLoader(data, batch_size=None, collate_fn=plain, num_workers=workers, multiprocessing_context=context)
        assert {name: found for name, found in batch.items() if found != expected[name]} == {}, (options, workers)
    batch = batch_of(table)
    for pair in itertools.permutations([(3, "int64"), (2**63 + 1, "uint64")]):
        assert batch[f"{pair}"].dtype == batch[f"lists of {pair}"].dtype == torch.uint64


def test_every_other_arrow_type(bucket):
    moment, span = datetime.datetime(2020, 1, 2, 3, 4, 5), datetime.timedelta(seconds=7)
    values = {
        None: [pa.null()],
        "é": [pa.string(), pa.large_string(), pa.string_view(), pa.dictionary(pa.int8(), pa.string())],
        b"ab": [pa.binary(), pa.large_binary(), pa.binary_view(), pa.binary(2)],
        uuid.UUID(int=7).bytes: [pa.uuid()],
        decimal.Decimal("1.10"): [kind(5, 2) for kind in (pa.decimal32, pa.decimal64, pa.decimal128, pa.decimal256)],
        moment.date(): [pa.date32(), pa.date64()],
        moment.time(): [pa.time32("s"), pa.time32("ms"), pa.time64("us"), pa.time64("ns")],
        moment: [pa.timestamp(unit, zone) for unit in ("s", "ms", "us", "ns") for zone in (None, "Europe/Berlin")],
        span: [pa.duration(unit) for unit in ("s", "ms", "us", "ns")],
        (("k", 0.5),): [pa.map_(pa.string(), pa.float32())],
        ("a", "b"): [pa.list_(pa.string())],
    }
    columns = {str(kind): pa.array([value] * 2, kind) for value, kinds in values.items() for kind in kinds}
    columns["with a null"] = pa.array([1, None])
    table, theirs = stored(bucket, pa.table(columns))
    assert repr(list(load(table))) == repr(theirs.to_pylist())
    assert repr(batch_of(table)) == repr(theirs.to_pydict())


def described(value):
    if isinstance(value, torch.Tensor):
        return str(value.dtype), repr(value.tolist())
    if isinstance(value, (dict, list, tuple)):
        return type(value), list(map(described, value.items() if isinstance(value, dict) else value))
    return type(value), repr(value)


@pytest.mark.parametrize("shuffle", [False, True])
def test_batches_that_skip_dicts_equal_those_made_of_dicts(bucket, monkeypatch, shuffle):
    draw = random.Random(SEED)
    choices = {
        pa.int8(): [1, -2],
        pa.uint64(): [1, 2**64 - 1],
        pa.float32(): [0.1, float("nan")],
        pa.float64(): [0.1, 2.0**60],
        pa.bool_(): [True, False],
        pa.string(): ["", "é"],
        pa.date32(): [datetime.date(2020, 1, 2)],
        pa.list_(pa.int32()): [[1, 2]] * 9 + [[], [None, 1]],
        pa.list_(pa.bool_()): [[True], [False]],
        pa.struct({"a": pa.float32(), "b": pa.list_(pa.string())}): [{"a": 0.5, "b": ["x"]}] * 9 + [{}],
    }
    columns = {str(kind): pa.array(draw.choices([*values * 9, None], k=60), kind) for kind, values in choices.items()}
    floats = {name: column for name, column in columns.items() if re.search("float|double", name)}
    files = {"a": columns, "b": dict(list(columns.items())[:0:-1]), "c": {"other": range(60), **floats}}
    table = frozen(bucket, "rows", {f"part={name}/x.parquet": parquet(pa.table(own)) for name, own in files.items()})
    monkeypatch.setattr(orlop.frozen, "_METHOD", 1)  # With this method, a row has only the columns of its own file.
    earlier = frozen(bucket, "rows", {f"{name}.parquet": parquet(pa.table(own)) for name, own in files.items()}, "earlier")
    for corpus in load(table), load(table, columns=["int8", "part"]), load(table, shuffle_bytes=0), load(earlier):
        expected = list(Samples(corpus, batch_size=4, shuffle=shuffle, collate=_collation.by_column))
        with monkeypatch.context() as patch:
            patch.delattr(_collation, "are_plain_rows")  # which only dicts need
            assert described(list(Samples(corpus, batch_size=4, shuffle=shuffle, skip_bad=True))) == described(expected)


def test_tensors_keep_their_sides_in_a_split(bucket, in_release_0_6):
    tensors = pa.FixedShapeTensorArray.from_numpy_ndarray(numpy.arange(240, dtype="float32").reshape(40, 2, 3))
    bucket.put("f/a.parquet", parquet(pa.table({"n": range(40), "x": tensors})))
    program = """from orlop.corpus import load
print(load(orlop.freeze(sys.argv[1] + "/f", sys.argv[1] + "/f.frozen", unit="rows")).split([1, 1], by=str)[1].column("n"))"""
    held_out = json.loads(in_release_0_6(program, bucket.uri))
    assert load(f"{bucket.uri}/f.frozen", **bucket._options).split([1, 1], by=str)[1].column("n") == held_out


def test_every_feature_of_datasets(bucket, tmp_path, monkeypatch):
    import datasets

    monkeypatch.setattr(datasets.config, "HF_DATASETS_CACHE", tmp_path)
    numbers = {
        "Value": (datasets.Value("float32"), 0.1),
        "ClassLabel": (datasets.ClassLabel(names=["cat", "dog"]), 1),
        "List": (datasets.List(datasets.Value("float32")), [0.1, 2]),
        "LargeList": (datasets.LargeList(datasets.Value("int32")), [1, 2]),
        "Sequence": (datasets.Sequence(datasets.Array2D((1, 2), "float32")), [[[0.1, 2]]]),
        "Array2D": (datasets.Array2D((2, 3), "float32"), numpy.full((2, 3), 0.1)),
        "Array3D": (datasets.Array3D((None, 1, 2), "float32"), numpy.full((3, 1, 2), 0.1)),
        "Array4D": (datasets.Array4D((1, 2, 1, 2), "uint8"), numpy.full((1, 2, 1, 2), 7)),
        "Array5D": (datasets.Array5D((1, 2, 1, 2, 1), "bool"), numpy.full((1, 2, 1, 2, 1), True)),
    }
    others = {
        "Translation": (datasets.Translation(["de", "en"]), {"de": "Katze", "en": "cat"}),
        "TranslationVariableLanguages": (datasets.TranslationVariableLanguages(["de", "en"]), {"de": ["a", "b"], "en": "c"}),
        "Json": (datasets.Json(), {"a": 1}),
    }
    files = "Audio", "BioSequence", "BioStructure", "Image", "Mesh", "Nifti", "Pdf", "Video"
    assert {*numbers, *others, *files, "Features"} == {name for name in dir(datasets.features) if name[0].isupper()}

    features = datasets.Features({name: feature for name, (feature, _) in (numbers | others).items()})
    table = datasets.Dataset.from_dict({name: [value] * 2 for name, (_, value) in (numbers | others).items()}, features).data.table
    for name in files:  # Encoding these features would require a library for each.
        features[name] = getattr(datasets.features, name)(decode=False)
        table = table.append_column(name, pa.array([{"bytes": b"data", "path": "a"}] * 2, features[name]()))
    ours, table = stored(bucket, table.replace_schema_metadata(features.arrow_schema.metadata))
    theirs = datasets.Dataset(table)
    assert list(load(ours)) == list(theirs) == list(load(ours).to_dataset()) and load(ours).to_dataset().features == features
    batch, tensors = batch_of(ours), theirs.select_columns(list(numbers)).with_format("torch")[:]
    for name in numbers:
        assert_same(batch[name], tensors[name], name)


GERMAN = "id;score;price;version\n" + "".join(f"{i};{i},5;1.00{i},5;1,{i + 5}\n" for i in range(9))


def test_decimal_commas(bucket, caplog):
    with pytest.raises(orlop.Invalid, match="'score' have commas.*--decimal.*'0,5' in row 1"):
        frozen(bucket, "rows", {"a.csv": GERMAN.encode()})
    with pytest.raises(orlop.Invalid, match="'price' have points.*no thousands separators"):
        frozen(bucket, "rows", {}, decimal=",")
    table = frozen(bucket, "rows", {}, types=dict.fromkeys(["score", "price", "version"], str))
    assert load(table).column("score")[:2] == ["0,5", "1,5"]
    sides = [part.column("id") for part in load(table).split([1, 1])]

    caplog.clear()
    expected = pandas.read_csv(io.StringIO(GERMAN), sep=";", decimal=",", dtype={"version": str}).to_dict("records")
    assert repr(list(load(frozen(bucket, "rows", {}, decimal=",", types={"price": str})))) == repr(expected)
    assert "column 'score'" not in caplog.text and "'version' remains text" in caplog.text
    dates = frozen(bucket, "rows", {"a.csv": b"n;day;tags\n0,5;01.02.2024;1,2,3\n"}, "dates", decimal=",")
    assert list(load(dates)) == [{"n": 0.5, "day": "01.02.2024", "tags": "1,2,3"}]
    again = load(frozen(bucket, "rows", {}))
    assert list(again) == expected and [part.column("id") for part in again.split([1, 1])] == sides

    bare = frozen(bucket, "rows", {"a.csv": b"1,5;2,5\n3,5;4,5\n"}, "bare", header=["a", "b"], decimal=",")
    assert load(bare)[1] == {"a": 3.5, "b": 4.5}
    for name, data, header in ("one", b"price\n1,5\n2,5\n", None), ("named", b"1,5\n2,5\n", ["price"]), ("quoted", b'n,price\n1,"1,5"\n2,"2,5"\n', None):
        assert load(frozen(bucket, "rows", {"a.csv": data}, name, header=header, decimal=",")).column("price") == [1.5, 2.5]
    with pytest.raises(orlop.Invalid, match="decimal must be"):
        frozen(bucket, "rows", {}, decimal=";")


def test_timestamps_of_spark_keep_their_values(bucket, in_release_0_6):
    times = [datetime.datetime(9999, 12, 31, 23, 59, 59, 999999), datetime.datetime(1, 1, 1), datetime.datetime(2024, 2, 29, 1, 2, 3, 4)]
    written = pa.table({"until": times, "all": [[time] for time in times]})
    pyarrow.parquet.write_table(written, file := io.BytesIO(), flavor="spark", store_schema=False)
    bucket.put("f/a.parquet", file.getvalue())
    in_release_0_6('orlop.freeze(sys.argv[1] + "/f", sys.argv[1] + "/f.frozen", unit="rows")', bucket.uri)
    earlier = load(f"{bucket.uri}/f.frozen", **bucket._options)
    assert earlier[0]["until"].year == 1816
    again = load(frozen(bucket, "rows", {}))
    assert list(again) == pyarrow.parquet.read_table(file, coerce_int96_timestamp_unit="us").to_pylist() == written.to_pylist()
    assert list(load(frozen(bucket, "rows", {}))) == list(again)

    pyarrow.parquet.write_table(written.slice(2), file := io.BytesIO(), flavor="spark", store_schema=False)
    bucket.put("usual/a.parquet", file.getvalue())
    in_release_0_6('orlop.freeze(sys.argv[1] + "/usual", sys.argv[1] + "/usual.frozen", unit="rows")', bucket.uri)
    position = load(f"{bucket.uri}/usual.frozen", **bucket._options)._order.digest
    assert load(frozen(bucket, "rows", {}, "usual"))._order.digest == position

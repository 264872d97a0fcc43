"""Copies a table into the cache of Hugging Face datasets, for Corpus.to_dataset(). It requires that package.

A column has the feature that its Parquet files agree on. The feature of any other column follows from all of its values.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from contextlib import suppress
from itertools import batched
from pathlib import Path
from typing import Any

import datasets
import filelock
import pyarrow
from datasets import Features, Json, LargeList, List, Value
from datasets.arrow_writer import ArrowWriter
from datasets.features.features import generate_from_arrow_type

from .._tables import _formats
from ..errors import Invalid
from ._blocks import Blocks
from ._orders import digest_of

_FORMAT = 1  # of the cached file
_BATCH_ROWS = 256
_NULL, _INTEGER, _FLOAT, _JSON = Value("null"), Value("int64"), Value("float64"), Json()
_SCALARS = {type(None): _NULL, bool: Value("bool"), float: _FLOAT, str: Value("string"), bytes: Value("binary")}


def _declared(table: Blocks) -> dict[str, Any]:
    """The features that all files agree on. Those that datasets has stored with a file, such as ClassLabel, are kept."""
    if not isinstance(table._format, _formats.Rows):
        return {}
    found: dict[str, Any] = {}
    opened = table.opener()
    for number, file in enumerate(table._frozen._files):
        schema = _formats.arrow_schema(opened(number), file)
        for field in schema:
            feature = None
            with suppress(ValueError):  # datasets lacks some types, such as maps.
                feature = Features.from_arrow_schema(pyarrow.schema([field.with_nullable(True)], schema.metadata))[field.name]
            if feature != _NULL:
                found[field.name] = feature if found.get(field.name, feature) == feature else None
    return {name: feature for name, feature in found.items() if feature is not None and name in (table._columns or found)}


def _widened(feature: Any, value: Any) -> Any:
    """A feature that also holds this value. Only Json returns values of several types, or objects with different keys, as they are."""
    if value is None or feature is _JSON:
        return feature
    if isinstance(value, dict):
        fields = dict.fromkeys(value, _NULL) if feature is _NULL else feature
        is_alike = value and isinstance(fields, dict) and fields.keys() == value.keys()
        return {key: _widened(inner, value[key]) for key, inner in fields.items()} if is_alike else _JSON
    if isinstance(value, (list, tuple)):
        if feature is not _NULL and not isinstance(feature, List):
            return _JSON
        inner = _NULL if feature is _NULL else feature.feature
        for each in value:
            inner = _widened(inner, each)
        return List(inner)
    if type(value) is int:
        own = _INTEGER if value.bit_length() < 64 else _JSON
    elif (own := _SCALARS.get(type(value))) is None:
        own = _JSON  # If datasets lacks the type, writing the value raises an error that names its column.
        with suppress(ValueError):
            own = generate_from_arrow_type(pyarrow.infer_type([value]))
    if feature is _NULL or feature == own:
        return own
    return _FLOAT if (feature, own) in ((_INTEGER, _FLOAT), (_FLOAT, _INTEGER)) else _JSON


def _features(table: Blocks, rows: Iterable[Any]) -> Features:
    declared, found = _declared(table), dict[str, Any]()
    for row in rows:
        if not isinstance(row, dict):
            raise Invalid(f"to_dataset() requires rows with columns, but {table._frozen.uri} has the line {row!r:.80}")
        for name, value in row.items():
            found[name] = declared[name] if name in declared else _widened(found.get(name, _NULL), value)
        if declared and found.keys() <= declared.keys():
            break
    return Features(found | declared)


def _encoded(feature: Any, value: Any) -> Any:
    if value is None:
        return None
    if isinstance(feature, Json):
        return json.dumps(value, ensure_ascii=False)
    if isinstance(feature, dict):
        return {key: _encoded(inner, value[key]) for key, inner in feature.items()}
    if isinstance(feature, (List, LargeList)) and not isinstance(feature.feature, Value):
        return [_encoded(feature.feature, inner) for inner in value]
    return value


def _storage(kind: Any) -> Any:
    """pyarrow.array() cannot build nested extension types. The writer restores them."""
    kind = getattr(kind, "storage_type", kind)
    if pyarrow.types.is_struct(kind):
        return pyarrow.struct([(field.name, _storage(field.type)) for field in kind])
    return pyarrow.list_(_storage(kind.value_type)) if hasattr(kind, "value_type") else kind


def _write(table: Blocks, rows: Iterable[Any], path: Path, fingerprint: str) -> None:
    features = _features(table, rows)
    kinds = {field.name: _storage(field.type) for field in features.arrow_schema}

    def column(name: str, batch: tuple[Any, ...]) -> Any:
        try:
            return pyarrow.array([_encoded(features[name], row.get(name)) for row in batch], kinds[name])
        except (TypeError, ValueError) as e:
            raise Invalid(f"datasets cannot store the column {name!r} of {table._frozen.uri} ({e}): leave it out with `columns`") from None

    with ArrowWriter(features=features, path=str(path), fingerprint=fingerprint) as writer:
        for batch in batched(rows, _BATCH_ROWS, strict=False):
            writer.write_table(pyarrow.table({name: column(name, batch) for name in features}))
        writer.finalize()


def dataset_of(table: Blocks, rows: Iterable[Any]) -> Any:
    """`rows` has the table's rows, and can be read twice. One process writes the file while the others wait."""
    fingerprint = f"{digest_of(_FORMAT, table._frozen.digest, table.identity, table._columns, bool(table._partitions)):016x}"
    path = Path(datasets.config.HF_DATASETS_CACHE, "orlop", fingerprint, "rows.arrow")
    path.parent.mkdir(parents=True, exist_ok=True)
    with filelock.FileLock(path.with_suffix(".lock")):
        if not path.exists():
            _write(table, rows, unfinished := path.with_suffix(".incomplete"), fingerprint)
            unfinished.replace(path)
    return datasets.Dataset.from_file(str(path))

"""Tables whose rows name objects or members of shards."""

from __future__ import annotations

import logging
import string
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from itertools import chain, islice
from operator import itemgetter
from typing import Any

from ._keys import By
from ._orders import Order, Reader, Wrapper
from ._shares import Progress
from ._skipping import is_of_the_sample
from ._source import Bad, Row, Source, name_of
from .bucket import AHEAD_BYTES, Bucket
from .errors import Invalid

Namer = Callable[[Any], Any]  # from a row to a name
Read = Callable[[Bucket, list[Any]], Iterator[Any]]  # from names to their objects

_FIRST_WINDOW, _WINDOW = 1024, 8192  # rows whose objects are requested together
_FORMS = 'a column, a template such as "wavs/{id}.wav", a pair of them for a shard and a member, or a function of the row'


def _filled(template: str, fields: list[str], row: dict[str, Any]) -> str | None:
    return None if any(row[field] in (None, "") for field in fields) else template.format_map(row)


def _paired(shard: Namer, member: Namer, row: dict[str, Any]) -> tuple[Any, Any]:
    return shard(row), member(row)


def _namer(form: Any, columns: list[str]) -> Namer:
    """The columns that it uses are appended to `columns`."""
    if callable(form):
        return form  # type: ignore[no-any-return]
    if isinstance(form, (tuple, list)) and len(form) == 2:
        return partial(_paired, _namer(form[0], columns), _namer(form[1], columns))
    if not isinstance(form, str):
        raise Invalid(f"`objects` has {form!r:.80}; expected {_FORMS}")
    if not (fields := [field for _, field, _, _ in string.Formatter().parse(form) if field is not None]):
        columns.append(form)
        return itemgetter(form)
    columns += fields
    return partial(_filled, form, fields)


class Manifest:
    """The `objects` of load(). Names are relative to the table's bucket, unless they begin with a scheme."""

    def __init__(self, objects: Any, bucket: Bucket) -> None:
        if isinstance(objects, str):
            objects = [objects]
        if isinstance(objects, list) and all(isinstance(key, str) and "{" not in key for key in objects):
            objects = {key: key for key in objects}
        if not (isinstance(objects, Mapping) and objects):
            raise Invalid(f'objects must be a column, a list of columns, or a dict such as {{"image": X}}, where X is {_FORMS}')
        self.columns: list[str] = []
        self._namers = {key: _namer(form, self.columns) for key, form in objects.items()}
        self.keys = list(objects)
        self._bucket, self._first = bucket, next(iter(objects.values()))
        self._others: dict[str, Bucket] = {}

    def identity(self) -> By:
        """What identifies a row in a split: the name of its first object, however the row spells it."""
        forms, columns = self._first if isinstance(self._first, (tuple, list)) else [self._first], list[str]()
        namer, has_warned = _namer(self._first, columns), False

        def identify(row: Any) -> Any:
            nonlocal has_warned
            try:
                name = namer(row)
                return [self._located(each)[1] for each in name] if type(name) is list else self._located(name)[1]
            except Exception as e:
                if not is_of_the_sample(e):
                    raise
                if not has_warned:
                    logging.getLogger("orlop").warning("split: rows without a valid name are kept in one part; the first: %r", e)
                    has_warned = True
                return None

        return By(identify) if any(map(callable, forms)) else By(identify, columns, f"name of {list(forms)!r}")

    def _located(self, name: Any) -> tuple[Bucket, Any]:
        if type(name) is tuple and len(name) == 2:
            bucket, shard = self._located(name[0])
            return bucket, (shard, _text(name[1]))
        scheme, is_uri, path = (name := _text(name)).partition("://")
        if not is_uri:
            return self._bucket, name.removeprefix("./")
        *home, rest = path.split("/", 2 if path.startswith(("@", "#")) else 1)
        if (uri := f"{scheme}://{'/'.join(home)}") not in self._others:
            self._others[uri] = Bucket(uri, **self._bucket._options)
        return self._others[uri], rest

    def _column(self, namer: Namer, rows: list[Any], read: Read) -> tuple[list[Any], Iterator[Any]]:
        """For each row: the name, and the object, a list of objects, or a Bad."""
        names: list[Any] = []
        for row in rows:
            try:
                names.append(namer(row))
            except Exception as e:
                names.append(Bad(name_of(row), e))
        with suppress(TypeError):  # Most columns have only names within the table's bucket.
            if "://" not in (text := " ".join(names)) and "./" not in text:
                return names, read(self._bucket, names)
        wanted: dict[Bucket, list[Any]] = {}
        plans = [self._plan(row, name, wanted) for row, name in zip(rows, names)]
        streams = {bucket: read(bucket, own) for bucket, own in wanted.items()}

        def value(plan: Any) -> Any:
            if type(plan) is not list:
                return plan if type(plan) is Bad else next(streams[plan])
            found = [next(streams[bucket]) for bucket in plan]
            return next((data for data in found if type(data) is Bad), None) or list(map(bytes, found))

        return names, map(value, plans)

    def _plan(self, row: Any, name: Any, wanted: dict[Bucket, list[Any]]) -> Any:
        """The bucket of a name, the buckets of a list of names, or a Bad. The names are added to `wanted`."""
        if type(name) is Bad:
            return name
        try:
            located = list(map(self._located, name if type(name) is list else [name]))
        except ValueError as e:
            return Bad(name_of(row), e)
        for bucket, each in located:
            wanted.setdefault(bucket, []).append(each)
        return [bucket for bucket, _ in located] if type(name) is list else located[0][0]

    def join(self, rows: list[Any], read: Read) -> Iterator[Any]:
        """The rows with their objects; a Bad for each row that lacks one."""
        if set(map(type, rows)) != {dict}:
            raise Invalid("a manifest requires rows with columns, but this one has lines that are not JSON objects")
        (key, names, values), *others = [(key, *self._column(namer, rows, read)) for key, namer in self._namers.items()]
        joined = _with_objects(key, map(Row, rows), names, values)  # copies, so that `rows` retains no objects
        for key, _, values in others:
            joined = _with_objects(key, joined, names, values)
        return joined


def _with_objects(key: str, rows: Iterator[Any], names: list[Any], values: Iterator[Any]) -> Iterator[Any]:
    for row, name, data in zip(rows, names, values):
        if type(row) is Bad or type(data) is Bad:
            yield row if type(row) is Bad else data
        else:
            row.name, row[key] = name, data if type(data) is list else bytes(data)
            yield row


def _text(name: Any) -> str:
    if not (isinstance(name, str) or type(name) is int):
        raise Invalid(f"a row of the manifest has {name!r:.80} instead of an object's name")
    return str(name)


class Joined(Wrapper):
    """The rows of a table in their own order, each with its objects."""

    def __init__(self, inner: Order, manifest: Manifest) -> None:
        super().__init__(inner)
        self.manifest = manifest

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        how = {"verify": True, "etl": None, "etl_args": None, **reader.options, "skip_bad": True}
        how["ahead_bytes"] = how.get("ahead_bytes", AHEAD_BYTES) // len(self.manifest.keys)

        def read_ahead(bucket: Bucket, names: list[Any]) -> Iterator[Any]:
            return Source.of(bucket, names).read(iter(range(len(names))), **how)

        def windows() -> Iterator[Iterator[Any]]:
            rows, n = self._inner.read(span, deals, reader), _FIRST_WINDOW
            while window := list(islice(rows, n)):
                yield self.manifest.join(window, read_ahead)
                n = _WINDOW

        return chain.from_iterable(windows())

    def take(self, indexes: list[int]) -> list[Any]:
        return list(self.manifest.join(self._inner.take(indexes), lambda bucket, names: iter(bucket.get_many(names))))

"""Tables whose rows name objects, members of shards, or ranges of objects."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from itertools import chain, islice
from numbers import Real
from typing import Any

from .. import _core
from .._client._printable import log
from .._client._rooted import Rooted, frozen_uri, named_from
from .._sets import _pins, _renames, _sides
from .._sets._pins import TextName
from .._sets._sample_list import SampleList
from .._sets._skipping import is_of_the_sample
from .._sets._source import Bad, Data, Row, Source, aliased_row, as_frozen, name_of, read_ahead
from .._sets._templates import Form, Namer, Watched, namer_of, parts_of, split_uri, without_dots
from .._sets._templates import (
    _filled as _filled,  # Release 0.3.0 pickled these two under this module's name.
)
from .._sets._templates import _paired as _paired
from .._tables import _aliases, _floats, _folders
from ..bucket import AHEAD_BYTES, Bucket
from ..errors import Invalid, NotFound
from . import _splitting
from ._keys import By
from ._orders import Order, Reader, Wrapper
from ._repeats import Read, read_once
from ._shares import Progress

_FIRST_WINDOW, _WINDOW = 1024, 8192  # rows whose objects are requested together


class Manifest:
    """The `objects` of load(). Names are relative to the table's bucket, unless they begin with a scheme."""

    _table: SampleList | None = None  # Release 0.3.0 pickled none.

    def __init__(self, forms: Mapping[str, Form], table: SampleList) -> None:
        if isinstance(table.bucket, Rooted) and table._pins is None:
            raise Invalid(
                f"{table.uri} is a copy of only a table, without the objects that its rows name: "
                "freeze the original table with `objects`, and copy that data set"
            )
        self._table, self.columns = table, list[str]()
        self._namers = {key: namer_of(form, self._stored_columns(), self.columns) for key, form in forms.items()}
        self.keys = list(forms)
        self._bucket, self._first = table.bucket, next(iter(forms.values()))
        self._others: dict[str, Bucket] = {}

    def _stored_columns(self) -> set[str]:
        return {column for file in (self._table._files if self._table else ()) for column in _aliases.accepted(file)}

    def uses_partitions(self) -> bool:
        """Whether a name requires the value of a folder such as lang=en."""
        assert self._table is not None
        folders = _folders.partitions([file["name"] for file in self._table._files])[0]
        return not folders.keys().isdisjoint(set(self.columns) - self._stored_columns())

    def identity(self) -> By:
        """What identifies a row in a split. A row whose object has moved keeps its first identity."""
        own = self.own_identity()
        self._warn_of_sides()
        if self._table is None or not (history := self._table._history()):
            return own
        description = own.description and f"{own.description} after {_core.xxh64(self._table._history_text)}"
        return By(lambda row: _renames.first_name(history, _splitting.name_of(own.function(row))), own.columns, description, True)

    def own_identity(self) -> By:
        """The values from which a row's first object is named. Before method 4, it is that name."""
        forms, columns = parts_of(self._first), list[str]()
        namer, has_warned = namer_of(self._first, self._stored_columns(), columns), False
        is_by_values = self._table is not None and self._table._method > 3
        is_function = any(map(callable, forms))

        def identify(row: dict[str, object]) -> object:
            nonlocal has_warned
            try:
                name = namer(watched := Watched(row)) if is_by_values else namer(row)
                spelled = [self._spelled(each)[1] for each in name] if type(name) is list else self._spelled(name)[1]
                return watched.identity(spelled, is_function) if is_by_values else spelled
            except Exception as e:
                if not is_of_the_sample(e):
                    raise
                if not has_warned:
                    log.warning("split: rows without a valid name are kept in one part; the first: %r", e)
                    has_warned = True
                return None

        description = f"{'values' if is_by_values else 'name'} of {list(forms)!r}"
        return By(identify, parses_json=True) if is_function else By(identify, columns, description, True)

    def _warn_of_sides(self) -> None:
        if self._table is None:
            return
        if self._table._method < 4 and any(not isinstance(form, str) or "{" in form for form in parts_of(self._first)):
            log.warning(
                "%s keeps the splits of the release that froze it, in which rows change sides if `objects` names another folder: "
                "keep the first entry of `objects` as it is, or, for a new model, freeze under a new name without `previous`. That %s",
                self._table.uri, _sides.REDRAWS,
            )
        if self.is_pinned and (why := self._table._moved.get("objects")):
            _sides.warn(self._table, why)
        elif not (self.is_pinned and "edits" in self._table._moved):  # freeze() has not followed the objects.
            why = _sides.edits(self._table)
            _sides.warn(self._table, why, "This concerns only edits of the columns that name a row's first object")

    def _spelled(self, name: object) -> tuple[Bucket, TextName]:
        """The splits of earlier releases refer to this spelling."""
        if type(name) is tuple and len(name) == 2:
            bucket, shard = self._spelled(name[0])
            return bucket, (_text(shard), _text(name[1]))
        if type(name) is tuple and len(name) == 3:
            bucket, file = self._spelled(name[0])
            return bucket, (_text(file), _number(name[1], "an offset", 0), _number(name[2], "a length", 1))
        uri, rest = split_uri(_text(name))
        if not uri:
            return self._bucket, rest.removeprefix("./")
        if uri not in self._others:
            self._others[uri] = named_from(self._bucket, uri)
        return self._others[uri], rest

    def _located(self, name: object) -> tuple[Bucket, TextName]:
        bucket, rest = self._spelled(name)
        return bucket, _pins.with_object(rest, without_dots(_pins.object_of(rest)))

    def _pin_name(self, bucket: Bucket, name: TextName) -> bytes:
        return _pins.encode_name("" if bucket is self._bucket else f"{frozen_uri(bucket)}/", name)

    def pin_names(self, key: str, row: object) -> list[bytes]:
        """The objects that a row has under one of the `keys`."""
        name = self._namers[key](row)
        return [self._pin_name(*self._located(each)) for each in (name if type(name) is list else [name])]

    def first_checksums(self, row: object) -> list[int]:
        """Of the pinned objects that a row has under the first key."""
        assert self._table is not None and self._table._pins is not None
        pins = self._table._pins
        numbers = map(pins.find, self.pin_names(self.keys[0], row))
        return [pins.checksums[number] for number in numbers if number is not None and number in pins.present]

    @property
    def is_pinned(self) -> bool:
        return self._table is not None and self._table._pins is not None

    def verifying(self, read: Read) -> Read:
        """Makes `read` return the frozen versions of the objects, if they are pinned."""
        if (table := self._table) is None or (pins := table._pins) is None:
            return read

        def number_of(bucket: Bucket, name: TextName) -> int:
            if (number := pins.find(self._pin_name(bucket, name))) is None:
                raise Invalid(
                    f"{table.uri} was frozen with other objects than {name!r}: freeze the table with these `objects` "
                    "under another name, with this data set as `previous`"
                )
            return number

        def verified(bucket: Bucket, names: list[TextName]) -> Iterator[Data | Bad]:
            numbers = [number_of(bucket, name) for name in names]
            current = read(bucket, [name for name, number in zip(names, numbers) if number in pins.present])
            for name, number in zip(names, numbers):
                if number in pins.present:
                    yield as_frozen(bucket, name, next(current), pins.checksums[number], table)
                else:
                    yield Bad(name, NotFound(f"{name!r} was missing from {bucket.uri} when {table.uri} was frozen"))

        return verified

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
        """The rows with their objects; a Bad for each row that lacks one. `rows` have their numbers as written."""
        if (kinds := set(map(type, rows))) not in ({dict}, {_aliases.Aliased}):
            raise Invalid("a manifest requires rows with columns, but this one has lines that are not JSON objects")
        (key, names, values), *others = [(key, *self._column(namer, rows, read)) for key, namer in self._namers.items()]
        copies = map(Row, rows) if dict in kinds else map(aliased_row, rows)  # so that `rows` retains no objects
        joined = _with_objects(key, copies, names, values)
        for key, _, values in others:
            joined = _with_objects(key, joined, names, values)
        tree = self._table._float_tree if self._table is not None else None
        return map(partial(_floats.converted, tree), joined) if tree else joined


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


def _number(value: object, what: str, least: int) -> int:
    """A template gives text, and a column of CSV or Parquet that has nulls can give floats."""
    is_whole = (isinstance(value, str) and value.isdecimal()) or (isinstance(value, Real) and not isinstance(value, bool) and value % 1 == 0)
    if not is_whole or not least <= (number := int(value)) < 1 << 62:  # type: ignore[call-overload]
        raise Invalid(f"a row of the manifest has {value!r:.80} instead of {what}, which is a whole number from {least}")
    return int(number)


class Joined(Wrapper):
    """The rows of a table in their own order, each with its objects."""

    def __init__(self, inner: Order, manifest: Manifest) -> None:
        super().__init__(inner)
        self.manifest = manifest

    def check_options(self, etl: str | None, verify: bool) -> None:
        if etl and verify and self.manifest.is_pinned:
            raise ValueError(
                "transformed objects cannot be compared with the checksums that the manifest has pinned: "
                "pass verify=False to read the objects as they are now"
            )

    def read(self, span: range, deals: list[Progress], reader: Reader) -> Iterator[Any]:
        if reader.names_only:
            return self._inner.read(span, deals, reader)
        how = {"verify": True, "etl": None, "etl_args": None, **reader.options, "skip_bad": True}
        memory = how.pop("ahead_bytes", AHEAD_BYTES) // len(self.manifest.keys)

        def reading(ahead_bytes: int) -> Read:
            def current(bucket: Bucket, names: list[Any]) -> Iterator[Any]:
                return Source.of(bucket, names).read(iter(range(len(names))), ahead_bytes=ahead_bytes, **how)

            return self.manifest.verifying(current) if how["verify"] else current

        def read(bucket: Bucket, names: list[Any]) -> Iterator[Any]:
            if how["etl"] or len(set(names)) == len(names):  # An ETL may give each row another result.
                return reading(memory)(bucket, names)
            return read_once(reading(memory - memory // 2), memory // 2, bucket, names)

        def windows() -> Iterator[Iterator[Any]]:
            rows, n = self._inner.read(span, deals, reader), _FIRST_WINDOW
            while window := list(islice(rows, n)):
                yield self.manifest.join(window, read)
                n = _WINDOW

        return chain.from_iterable(windows())

    def take(self, indexes: list[int]) -> list[Any]:
        def current(bucket: Bucket, names: list[TextName]) -> Iterator[Data | Bad]:
            try:
                batch = bucket._core.get_many(names, self.manifest.is_pinned, None, None)
            except Invalid as e:
                if e.status != 416:  # A range is beyond the end of its object.
                    raise
                yield from read_ahead(bucket, names)
                return
            # A batch does not say why an object is missing, and a pinned one may have an earlier version.
            for name, data in zip(names, batch):
                yield next(read_ahead(bucket, [name])) if data is None else data

        read = partial(read_once, self.manifest.verifying(current), sys.maxsize)  # The batch has all objects in memory anyway.
        return list(self.manifest.join(self._inner.take(indexes), read))

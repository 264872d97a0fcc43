"""Reads and decodes the items that a cursor has left."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import chain, islice
from typing import TYPE_CHECKING, Any

import torch
from torch.utils.data import default_collate

from .. import _core
from .._corpora import _orders
from .._corpora._shares import Deal, Progress, progress
from .._sets import _skipping
from .._sets._source import Bad, copy_out, name_of
from ..errors import Error
from . import _collation

if TYPE_CHECKING:
    from ..torch import Samples
    from ._cursors import Cursor

_SUBSTITUTE_TRIES = 1000
OMITTED = object()  # stands for a step that has only bad samples


class Reading:
    def __init__(self, data: Samples, cursor: Cursor, shuffle: bool, names_only: bool = False) -> None:
        self._data, self._cursor, self._names_only = data, cursor, names_only
        self._seed = cursor.seed if shuffle else None
        # Windows that no function of the program sees are copied only once, into their batch. Such rows become no dicts.
        self._is_plain = data.batch_size and data.decode is copy_out and data.collate is default_collate
        self._tokens = data._corpus.stored_tokens() if self._is_plain and data._corpus is not None else None
        self._tuples = data._corpus.as_tuples() if self._is_plain and data._corpus is not None else None
        self._options: dict[str, Any] = {
            "verify": data.verify,
            "skip_bad": bool(data.skip_bad),
            "batch": data.request,
            "ahead": data.ahead,
            "ahead_bytes": data.ahead_bytes,
            "etl": data.etl,
            "etl_args": data.etl_args,
        }

    def items(self, omits: bool) -> Iterator[Any]:
        """A step without a good sample is OMITTED with `omits`. Otherwise it repeats a good sample."""
        data, cursor = self._data, self._cursor
        items, batch = cursor.items(), cursor.share.batch
        if cursor.taken == items:
            return
        if data._corpus is None:
            samples = data._source.read(self._indexes(cursor.taken, items), **self._options)
        else:
            samples = chain(self._own_blocks(), self._first(1))  # the last step may be padding
        collate = data.collate
        if collate is default_collate:
            collate = _collation.stack if data._corpus is None else _collation.by_column if self._tuples is None else _collation.of_tuples
        good: list[Any] = []  # the latest decoded samples
        tally = self._tally() if data.skip_bad else None
        for item in range(cursor.taken, items):
            size = batch if item < items - 1 else len(cursor.places(item))
            if self._tokens is not None:
                yield _collation.stack_as_int64(list(islice(samples, size)))
                continue
            found = self._decode(islice(samples, size), tally)
            good = found or good[-1:] or self._substitute()  # which fails if no sample is good
            if tally:
                tally.repeated += not found and not omits
                if item == items - 1:
                    tally.finish()
            if omits and not found:
                yield OMITTED
            else:
                yield collate(good) if data.batch_size else good[0]

    def names(self, items: int) -> list[Any]:
        """Of the samples in the next items. It requires `names_only`."""
        data, cursor = self._data, self._cursor
        count = sum(len(cursor.places(item)) for item in range(cursor.taken, cursor.taken + items))
        if data._corpus is None:
            return [data.names[i] for i in islice(self._indexes(cursor.taken, cursor.items()), count)]
        return list(islice(chain(self._own_blocks(), self._first(1)), count))

    def _tally(self) -> _skipping.Tally:
        data, cursor, share = self._data, self._cursor, self._cursor.share
        key, samples = [cursor.epoch, cursor.done, cursor.turns.workers], (share.n - cursor.done) // share.world
        return _skipping.Tally(data._position, key, cursor.worker, samples, data.skip_bad, data.max_bad)

    @cached_property
    def _order(self) -> Sequence[int]:
        n, unmarked = self._cursor.share.n, self._data._unmarked
        if self._seed is None:
            return unmarked or range(n)
        order = memoryview(_core.order(self._seed, self._cursor.epoch, n)).cast("I")
        return array("I", map(unmarked.__getitem__, order)) if unmarked else order

    def _indexes(self, item: int, items: int) -> Iterator[int]:
        cursor, order = self._cursor, self._order
        share, turn = cursor.share, cursor.turns.length if cursor.turns.workers > 1 else items
        while item < items:
            places, run = cursor.places(item), min(turn - item % turn, items - 1 - item)
            if share.batch == 1 and run:  # one slice, except for the last step, which may be padding
                yield from order[places.start : places.start + run * share.world : share.world]
                item += run
            else:
                yield from order[places.start : places.stop]
                item += 1

    def _own_blocks(self) -> Iterator[Any]:
        cursor, share = self._cursor, self._cursor.share
        deals = [Deal(*deal) for deal in cursor.deals]
        workers = cursor.turns.workers
        reader = share.rank * workers + (deals[-1].worker_at(cursor.done) + cursor.place_in_turn) % workers
        counts = progress(deals, share.n, cursor.done)
        counts[-1].delivered[reader] += cursor.taken * share.batch
        return self._from_corpus(counts, reader)

    def _from_corpus(self, deals: list[Progress], reader: int) -> Iterator[Any]:
        assert self._data._corpus is not None
        order = self._tokens or self._tuples or self._data._corpus
        tensor = torch.from_numpy if self._data.decode is copy_out else None
        return _orders.read(order, self._seed, self._cursor.epoch, deals, reader, self._options, tensor, self._names_only)

    def _first(self, n: int) -> Iterator[Any]:
        if self._data._corpus is None:
            return self._data._source.read(iter(self._order[:n]), **self._options)
        return self._from_corpus([Progress([min(n, self._cursor.share.n)], [0], 1)], 0)

    def _decode(self, samples: Iterable[Any], tally: _skipping.Tally | None) -> list[Any]:
        decode, skip_bad = self._data.decode, self._data.skip_bad
        if decode is copy_out and self._data._corpus is not None:
            decode = _collation.with_tensors
            if self._is_plain:
                samples = rows = list(samples)
                if self._tuples is not None or _collation.are_plain_rows(rows):
                    if tally:
                        tally.read += len(rows)
                    return rows
        good = []
        for sample in samples:
            if tally:
                tally.read += 1
            if type(sample) is not Bad:
                try:
                    good.append(decode(sample))
                    continue
                except Exception as e:
                    sample = Bad(name_of(sample), e)
                    e.add_note(f"while decoding the sample {sample.name!r}")
            if not skip_bad or not _skipping.is_of_the_sample(sample.error):
                raise sample.error
            if tally:
                tally.skip(sample)
        return good

    def _substitute(self) -> list[Any]:
        """A good sample for a worker whose first step has only bad ones."""
        for sample in self._first(_SUBSTITUTE_TRIES):
            if good := self._decode(iter([sample]), None):
                return good
        tried = min(self._cursor.share.n, _SUBSTITUTE_TRIES)
        raise Error(f"none of {tried} samples could be read and decoded; see the skipped samples")

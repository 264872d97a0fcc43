"""Documents packed into sequences of equal length.

The number of tokens in each chunk is counted beforehand. That gives the length of an epoch, and the chunk in which any
sequence begins, so the position needs no buffer of leftover tokens.
"""

from __future__ import annotations

import json
import logging
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import chain, islice
from typing import Any

import numpy

from ._blocks import Chunk, Layout, Selection
from ._orders import Reader, Sequential, digest_of
from ._source import Bad, name_of
from .bucket import locate_object
from .errors import Invalid, NotFound, _add_note

_FORMAT = 1
_PROBED_DOCUMENTS = 4
_CHUNKS_PER_LANE = 10  # a lane's last sequence reaches into one more chunk


class Packed(Sequential):
    def __init__(
        self,
        documents: Selection,
        length: int,
        tokenize: Callable[[Any], Sequence[int] | None],
        eos: int | None,
        pad: int | None,
        where: str | None,
        progress: Callable[[int], object] | None,
    ) -> None:
        self._documents, self._length, self._tokenize = documents, length, tokenize
        self._eos, self._pad = eos, pad
        with ThreadPoolExecutor(1) as pool:
            reader = Reader(0, None, pool, {}, {})
            first = documents.samples(0, range(min(documents.size, _PROBED_DOCUMENTS)), reader)
            key = digest_of(documents.digest, [self._tokens(sample).tolist() for sample in first])
            counts = self._load(where, key) if where else None
            if counts is None:
                counts = self._count(reader, progress or _log_progress(documents.size))
                if where:
                    bucket, name = locate_object(where, documents.options)
                    bucket.put(name, json.dumps({"format": _FORMAT, "key": key, "tokens": counts}).encode())
        self._counts = numpy.fromiter(chain.from_iterable(counts), "int64")
        self._first_chunks = numpy.cumsum([0, *map(len, counts)])
        self._sizes = numpy.array([sum(block) for block in counts], "int64")
        self._total = int(self._sizes.sum())
        self.size = self._total // length + (pad is not None and self._total % length > 0)
        self.digest = digest_of(key, length, pad, self._total)
        if self.size == 0:
            raise Invalid(f"the documents have {self._total} tokens, fewer than one sequence of {length}")

    def _tokens(self, sample: Any) -> Any:
        if type(sample) is Bad:
            raise sample.error
        try:
            result = self._tokenize(sample)
        except Exception as e:
            _add_note(e, f"while tokenizing the sample {name_of(sample)!r}")
            raise
        if result is None:
            return numpy.empty(0, "int64")
        tokens = numpy.asarray(memoryview(result) if isinstance(result, bytes) else result)
        if tokens.ndim != 1 or (len(tokens) and tokens.dtype.kind not in "iu"):
            raise Invalid(f"tokenize must return a flat sequence of integers, not {result!r:.80}")
        return tokens if self._eos is None else numpy.append(tokens, self._eos)

    def _load(self, where: str, key: int) -> list[list[int]] | None:
        bucket, name = locate_object(where, self._documents.options)
        try:
            stored = json.loads(bucket.get(name))
            if (stored["format"], stored["key"]) == (_FORMAT, key):
                return list(stored["tokens"])
        except NotFound:
            bucket._has_prefix(name)  # a missing bucket fails now, not after the count
            return None
        except (KeyError, TypeError, ValueError):
            pass
        raise Invalid(f"{where} does not have the counts of these documents and this tokenizer: choose another name")

    def _count(self, reader: Reader, progress: Callable[[int], object]) -> list[list[int]]:
        documents, done = self._documents, 0
        counts: list[list[int]] = [[] for _ in documents.sizes]

        def chunks() -> Iterator[Chunk]:
            return chain.from_iterable(documents.chunks(block, None, 0) for block in range(len(counts)))

        for chunk, samples in zip(chunks(), documents.fetch(chunks(), reader)):
            counts[chunk.block].append(sum(len(self._tokens(sample)) for sample in samples))
            progress(done := done + len(chunk.rows))
        return counts

    def most_lanes(self, samples: int) -> int:
        return len(self._counts) * samples // self.size // _CHUNKS_PER_LANE

    def block_start(self, epoch: int, position: int, reader: Reader) -> int:
        token = Layout.of(self._sizes, epoch, reader).block_start(position * self._length)
        return -(-token // self._length)

    def _stream(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        """The documents' tokens from the start of a span of tokens to the end of its last chunk."""
        layout = Layout.of(self._sizes, epoch, reader)

        def wanted() -> Iterator[tuple[Chunk, int, int]]:
            for block, start, stop in layout.blocks(span):
                counts = map(int, self._counts[self._first_chunks[block] :])
                for chunk, count in zip(self._documents.chunks(block, reader.seed, epoch), counts):
                    if start < count and stop > 0:
                        yield chunk, count, start
                    start, stop = start - count, stop - count

        fetched = self._documents.fetch((chunk for chunk, _, _ in wanted()), reader)
        for (_, count, skip), samples in zip(wanted(), fetched):
            seen = 0
            for tokens in map(self._tokens, samples):
                yield tokens[max(skip - seen, 0) :]
                seen += len(tokens)
            if seen != count:
                raise Invalid(
                    f"documents that had {count} tokens now have {seen}: tokenize must always return the "
                    "same tokens, and another tokenizer requires another name for `counts`"
                )

    def _sequences(self, stream: Iterator[Any]) -> Iterator[Any]:
        sequence, filled = numpy.empty(self._length, "int64"), 0
        for tokens in stream:
            while n := min(len(tokens), self._length - filled):
                sequence[filled : filled + n], tokens = tokens[:n], tokens[n:]
                filled += n
                if filled == self._length:
                    yield sequence
                    sequence, filled = numpy.empty(self._length, "int64"), 0
        sequence[filled:] = self._pad  # reached only if the epoch has an incomplete sequence
        yield sequence

    def samples(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        tokens = range(span.start * self._length, min(span.stop * self._length, self._total))
        stream = self._stream(epoch, tokens, reader)
        sequences = self._sequences(stream)
        yield from islice(sequences, len(span) - 1)
        last = next(sequences)
        for _ in stream:  # checks the count of the last chunk
            pass
        yield last


def _log_progress(total: int) -> Callable[[int], None]:
    shown = time.monotonic()

    def progress(done: int) -> None:
        nonlocal shown
        if time.monotonic() > shown + 10:
            shown = time.monotonic()
            logging.getLogger("orlop").warning("pack: counted the tokens of %d of %d documents", done, total)

    return progress

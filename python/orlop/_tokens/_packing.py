"""Documents packed into sequences of equal length.

The number of tokens in each chunk is counted beforehand. That gives the length of an epoch, and the chunk in which any
sequence begins, so the position needs no buffer of leftover tokens.

The documents of a group are shuffled across its chunks. They are therefore also counted by strand, which is a fixed random
part of every block. A group is packed strand by strand, so a reader tokenizes at most one strand to find its start.
Neighbouring sequences are then shuffled, because a long document fills many of them.
"""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from itertools import chain, islice, starmap
from types import CodeType
from typing import Any

import numpy

from .._corpora._blocks import Chunk, Draw, Objects
from .._corpora._layouts import Layout, permutation
from .._corpora._orders import Reader, Sequential, digest_of
from .._sets._engines import Journal, NoJournal
from ..bucket import locate_object
from ..errors import Invalid, NotFound
from ._tokenizing import Tokenizer, strands_of

_FORMAT = 1
_MOST_STRANDS = 64
_MOST_COUNTS = 1 << 21
_DOCUMENTS_PER_STRAND = 512  # at least
_DOCUMENTS_PER_RUN = 512  # of the sequences that are shuffled together
_BUDGET_PER_TOKEN = 64  # two runs of int64 take a quarter of the budget
_CHUNKS_PER_LANE = 10  # a lane's last sequence reaches into one more chunk


def _code_of(value: Any) -> Any:
    """An interrupted count of other code is not resumed. Reading verifies each count, so a change that this misses raises there."""
    if isinstance(value, CodeType):
        return value.co_code.hex(), value.co_names, list(map(_code_of, value.co_consts))
    return sorted(map(repr, value)) if isinstance(value, frozenset) else repr(value)


class Packed(Sequential):
    _boundaries = False

    def __init__(
        self,
        tokenizer: Tokenizer,
        length: int,
        pad: int | None,
        boundaries: bool,
        where: str | None,
        engine: Any,
        progress: Callable[[int], object],
    ) -> None:
        documents = self._documents = tokenizer.documents
        self._tokenize, self._eos = tokenizer.function, tokenizer.eos
        self._length, self._pad, self._boundaries = length, pad, boundaries
        self.budget, self.groups, self.method = documents.budget, documents.groups, documents.method
        key = tokenizer.key()
        stored = self._load(where, key) if where else None
        stored = stored or self._count(tokenizer, key, where, engine, progress)
        counts = stored["tokens"]
        self._counts = numpy.fromiter(chain.from_iterable(counts), "int64")
        self._first_chunks = numpy.cumsum([0, *map(len, counts)])
        self._sizes = numpy.array([sum(block) for block in counts], "int64")
        self._strands = numpy.array(stored["strands"], "int64") if "strands" in stored else self._sizes[:, None]
        self._total = int(self._sizes.sum())
        self.size = self._total // length + (pad is not None and self._total % length > 0)
        self.digest = digest_of(key, length, pad, self._total)
        if self.budget is not None:
            tokens = min(_DOCUMENTS_PER_RUN * self._total // documents.size, self.budget // _BUDGET_PER_TOKEN)
            self._run = max(tokens // length, 1)
            self.digest = digest_of(self.digest, documents.digest, self._run)
        if self.size == 0:
            raise Invalid(f"the documents have {self._total} tokens, fewer than one sequence of {length}")

    def advice(self) -> list[str]:
        if isinstance(self._documents, Objects) and self.budget != 0 and not self.groups and len(self._sizes) > 1:
            return [
                "objects are packed in runs of 64 neighbours, so the order of their names shows in the batches: "
                "for a new run, pass shuffle_bytes=256 << 20 to load()"
            ]
        return self._documents.advice()

    def _load(self, where: str, key: int) -> dict[str, Any] | None:
        bucket, name = locate_object(where, self._documents.options)
        try:
            stored = json.loads(bucket.get(name))
            if (stored["format"], stored["key"]) == (_FORMAT, key):
                return {**stored, "tokens": list(stored["tokens"])}
        except NotFound:
            bucket._has_prefix(name)  # a missing bucket fails now, not after the count
            return None
        except (KeyError, TypeError, ValueError):
            pass
        raise Invalid(f"{where} does not have the counts of these documents and this tokenizer: choose another name")

    def _count(
        self, tokenizer: Tokenizer, key: int, where: str | None, engine: Any, progress: Callable[[int], object]
    ) -> dict[str, Any]:
        # A plain call shows every document to the tokenizer, which may build its vocabulary from them.
        documents, code = self._documents, _code_of(getattr(tokenizer.function, "__code__", None))
        journal = Journal("count", key, where, code) if where or engine else NoJournal()
        strands = min(_MOST_STRANDS, _MOST_COUNTS // len(documents.sizes), documents.size // _DOCUMENTS_PER_STRAND)
        counts = tokenizer.count(max(strands, 1) if documents.method > 1 and not isinstance(documents, Objects) else 1, journal, engine or 1, progress)
        if where:
            bucket, name = locate_object(where, documents.options)
            bucket.put(name, json.dumps({"format": _FORMAT, "key": key, **counts}).encode())
        journal.remove()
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
            yield from self._counted(samples, count, skip)

    def _grouped_stream(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        """The documents' tokens from the start of a span of tokens to the end of its last strand."""
        expected: deque[tuple[int, int, int]] = deque()  # for each drawn strand: documents, tokens, tokens to skip
        n = self._strands.shape[1]

        def draw(chunks: list[Chunk], start: int, stop: int) -> Draw:
            counts = self._strands[sorted({chunk.block for chunk in chunks})].sum(axis=0).tolist()
            strands = numpy.concatenate([strands_of(chunk, n).astype("uint8") for chunk in chunks])
            order = permutation(len(strands), reader.seed, epoch, -3, chunks[0].block)
            strands, parts = strands[order], []
            for strand in permutation(n, reader.seed, epoch, -6, chunks[0].block).tolist():
                if start < counts[strand] and stop > 0 and len(part := order[strands == strand]):
                    parts.append(part)
                    expected.append((len(part), counts[strand], start))
                start, stop = start - counts[strand], stop - counts[strand]
            return Draw(chunks, numpy.concatenate(parts))

        groups = self._documents.grouped(self._sizes, epoch, span, reader)
        samples = self._documents.gather(starmap(draw, groups), reader)
        for first in samples:
            documents, count, skip = expected.popleft()
            yield from self._counted(chain([first], islice(samples, documents - 1)), count, skip)

    def _counted(self, samples: Iterable[Any], count: int, skip: int) -> Iterator[Any]:
        seen = 0
        for tokens in map(Tokenizer(self._documents, self._tokenize, self._eos).tokens, samples):
            yield tokens[max(skip - seen, 0) :]
            seen += len(tokens)
        if seen != count:
            raise Invalid(
                f"documents that had {count} tokens now have {seen}: tokenize must always return the "
                "same tokens, and another tokenizer requires another name for `counts`"
            )

    def _cut(self, stream: Iterator[Any]) -> Iterator[tuple[Any, list[int]]]:
        """Each sequence, with the lengths of its pieces of documents."""
        sequence, filled, pieces = numpy.empty(self._length, "int64"), 0, []
        for tokens in stream:
            while n := min(len(tokens), self._length - filled):
                sequence[filled : filled + n], tokens = tokens[:n], tokens[n:]
                filled += n
                pieces.append(n)
                if filled == self._length:
                    yield sequence, pieces
                    sequence, filled, pieces = numpy.empty(self._length, "int64"), 0, []
        sequence[filled:] = self._pad  # reached only if the epoch has an incomplete sequence
        yield sequence, pieces

    def _sequences(self, source: Callable[..., Any], epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        tokens = range(span.start * self._length, min(span.stop * self._length, self._total))
        stream = source(epoch, tokens, reader._replace(tensor=None, names_only=False))
        sequences = self._cut(stream)
        yield from islice(sequences, len(span) - 1)
        last = next(sequences)
        for _ in stream:  # checks the last count
            pass
        yield last

    def _shuffled(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        """The next run is tokenized while this one is delivered, so that the batches come evenly."""
        n = self._run
        whole = range(span.start // n * n, min(-(-span.stop // n) * n, self.size))
        sequences = self._sequences(self._grouped_stream, epoch, whole, reader)
        ahead: list[Any] = []
        for first in whole[::n]:
            run, ahead = [*ahead, *islice(sequences, n - len(ahead))], []
            for i in permutation(len(run), reader.seed, epoch, -7, first)[max(span.start - first, 0) : span.stop - first]:
                yield run[i]
                ahead += islice(sequences, 1)

    def samples(self, epoch: int, span: range, reader: Reader) -> Iterator[Any]:
        if self.groups and reader.seed is not None:
            sequences = self._shuffled(epoch, span, reader)
        else:
            sequences = self._sequences(self._stream, epoch, span, reader)
        return starmap(_with_boundaries, sequences) if self._boundaries else (tokens for tokens, _ in sequences)


def _with_boundaries(tokens: Any, pieces: list[int]) -> dict[str, Any]:
    lengths = [*pieces, len(tokens) - sum(pieces)]  # The last piece is the padding.
    return {
        "input_ids": tokens,
        "position_ids": numpy.arange(len(tokens)) - numpy.repeat(numpy.cumsum([0, *pieces]), lengths),
        "document_ids": numpy.repeat([*range(len(pieces)), -1], lengths),
    }

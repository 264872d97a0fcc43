"""The passes that tokenize a whole corpus on an engine: the count for packing, and writing token arrays."""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import Any

import numpy

from .. import _core, frozen
from .._client._limits import Pool
from .._client._printable import log
from .._client._streams import Version
from .._corpora._blocks import Chunk, Selection
from .._corpora._layouts import permutation
from .._corpora._orders import Reader, digest_of
from .._sets import _builders, _engines, _reuse
from .._sets._indexing import Reporter
from .._sets._source import Bad, name_of
from .._tables import _formats
from ..bucket import Bucket
from ..errors import Invalid, NotFound

TASK_BYTES = 4 << 20
_LARGEST_TASK_BYTES = 256 << 20
_TASKS = 1024
_PROBED_DOCUMENTS = 4
_MOST_PROBES, _ARRAYS_PER_PROBE = 8, 64

Task = tuple[int, int]  # a range of blocks



def strands_of(chunk: Chunk, strands: int) -> Any:
    """The strand of each document of an unshuffled chunk (_packing.py). It is the same in every epoch."""
    first = digest_of(chunk.block, chunk.number) % strands
    return (permutation(len(chunk.rows), 0, -4, chunk.block, chunk.number) + first) % strands


def _digest(documents: Iterable[Any]) -> int:
    return digest_of([_core.xxh64(tokens.astype("int64").tobytes()) for tokens in documents])


def _remove_if_outdated(journal: _engines.Journal, work: Callable[[Any], Any], tasks: Sequence[Any], engine: Any) -> None:
    """The function can have another vocabulary or threshold than in the interrupted call, so one finished task is done again."""
    if tasks and (earlier := journal.get(tasks[0])) is not None:
        (again,) = _engines.run(work, tasks[:1], engine, 1)
        if again.get("digest") != earlier.get("digest"):
            journal.remove()


@dataclass
class Tokenizer:
    documents: Selection
    function: Callable[[Any], Sequence[int] | None]
    eos: int | None

    def tokens(self, sample: Any) -> Any:
        if type(sample) is Bad:
            raise sample.error
        try:
            result = self.function(sample)
        except Exception as e:
            e.add_note(f"while tokenizing the sample {name_of(sample)!r}")
            raise
        if result is None:
            return numpy.empty(0, "int64")
        tokens = numpy.asarray(memoryview(result) if isinstance(result, bytes) else result)
        if tokens.ndim != 1 or (len(tokens) and tokens.dtype.kind not in "iu"):
            raise Invalid(f"tokenize must return a flat sequence of integers, not {result!r:.80}")
        return tokens if self.eos is None else numpy.append(tokens, self.eos)

    def key(self) -> int:
        """Identifies the documents, and the tokenizer by its first results."""
        with Pool(1) as pool:
            span = range(min(self.documents.size, _PROBED_DOCUMENTS))
            first = self.documents.samples(0, span, Reader(0, None, pool, {}, {}))
            return digest_of(self.documents.identity, [self.tokens(sample).tolist() for sample in first])

    def _tasks(self) -> list[Task]:
        sums = numpy.cumsum(self.documents.memory())
        total = int(sums[-1])
        step = min(max(total // _TASKS, TASK_BYTES), _LARGEST_TASK_BYTES)
        firsts = numpy.unique(sums.searchsorted(numpy.arange(0, total, step), "right")).tolist()
        return list(zip(firsts, [*firsts[1:], len(sums)]))

    def _read(self, task: Task, found: Reporter) -> Iterator[tuple[Chunk, Iterator[Any]]]:
        def chunks() -> Iterator[Chunk]:
            return chain.from_iterable(self.documents.chunks(block, None, 0) for block in range(*task))

        done = int(self.documents.sizes[: task[0]].sum())
        with Pool(1) as pool:
            for chunk, samples in zip(chunks(), self.documents.fetch(chunks(), Reader(0, None, pool, {}, {}))):
                yield chunk, map(self.tokens, samples)
                found(done := done + len(chunk.rows))

    def _run(
        self, work: Callable[..., Any], journal: _engines.Journal, engine: Any, progress: Callable[[int], object], **how: Any
    ) -> Iterator[Any]:
        tasks, done = self._tasks(), 0
        _remove_if_outdated(journal, partial(work, Reporter()), tasks, engine)
        for i, result in enumerate(journal.run(partial(work, Reporter(progress)), tasks, engine, **how)):
            progress(done := done + int(self.documents.sizes[slice(*tasks[i])].sum()))
            yield result

    def _count(self, strands: int, found: Reporter, task: Task) -> dict[str, Any]:
        by_chunk: list[list[int]] = [[] for _ in range(*task)]
        by_strand = numpy.zeros((len(by_chunk), strands), "int64")
        for chunk, documents in self._read(task, found):
            lengths = list(map(len, documents))
            by_chunk[chunk.block - task[0]].append(sum(lengths))
            numpy.add.at(by_strand[chunk.block - task[0]], strands_of(chunk, strands), lengths)
        return {"tokens": by_chunk, "strands": by_strand.tolist(), "digest": digest_of(by_chunk)}

    def count(
        self, strands: int, journal: _engines.Journal, engine: Any, progress: Callable[[int], object]
    ) -> dict[str, Any]:
        """For each block, the tokens in each of its chunks and strands."""
        counts: dict[str, Any] = {"tokens": [], "strands": []} if strands > 1 else {"tokens": []}
        for result in self._run(partial(self._count, strands), journal, engine, progress):
            for key, blocks in counts.items():
                blocks += result[key]
        return counts

    def _write(self, bucket: Bucket, folder: str, dtype: Any, found: Reporter, task: Task, earlier: str = "") -> dict[str, Any]:
        """The result has no file if the array with the name `earlier` has the same tokens."""
        limits, count, digest, probe = numpy.iinfo(dtype), 0, 0, None
        with tempfile.TemporaryFile() as file:

            def write_header() -> int:
                file.seek(0)
                header = {"descr": dtype.str, "fortran_order": False, "shape": (count,)}
                numpy.lib.format.write_array_header_1_0(file, header)
                return file.tell()

            start = write_header()
            for _, chunk in self._read(task, found):
                tokens = numpy.concatenate(documents := list(chunk), dtype="int64", casting="unsafe")
                probe = _digest(documents) if probe is None else probe
                if len(wrong := tokens[(tokens < limits.min) | (tokens > limits.max)]):
                    raise Invalid(f"the token {wrong[0]} does not fit the type {dtype}: choose another dtype")
                file.write(data := tokens.astype(dtype).tobytes())
                count, digest = count + len(tokens), digest_of(digest, _core.xxh64(data))
            if earlier.endswith(f"-{digest:016x}.npy"):
                return {}
            padded = write_header()
            assert padded == start, "NumPy pads the header to 128 bytes"
            file.seek(0)
            # The digest in the name keeps the arrays of other data sets from being overwritten.
            bucket.put(name := f"{folder}/{task[0]:09}-{digest:016x}.npy", file)
        version = Version(bucket, name)
        entry = {**_formats.describe(name, version), "dtype": dtype.str, "probe": probe}
        # A cloud's object has a checksum only while it is cached.
        if entry["checksum"] and bucket.uri.startswith("ais:") and "source" not in version.info.metadata:
            entry.update(etag="", version="")  # They differ each time the task runs.
        block = _formats.Block(0, start, entry["size"], count, 1)
        return {"file": entry, "blocks": [(block, entry["size"])], "digest": digest}

    def _folder(self, name: str) -> str:
        return f"{name.removesuffix(frozen.SUFFIX)}.tokens/{self.documents.identity:016x}"

    def _write_again(self, bucket: Bucket, name: str, dtype: Any, array: tuple[str, list[int]]) -> dict[str, Any]:
        """`array` is the name of an earlier array, and its units."""
        own = replace(self, documents=self.documents.of_units(numpy.array(array[1], "int64")))
        blocks = numpy.flatnonzero(own.documents.sizes).tolist()
        return own._write(bucket, own._folder(name), dtype, Reporter(), (blocks[0], blocks[-1] + 1), array[0])

    def _probe(self, units: Any) -> int:
        """The digest of the first chunk of these units, as _write() has stored it."""
        documents = self.documents.of_units(units)
        first = next(documents.chunks(int(numpy.flatnonzero(documents.sizes)[0]), None, 0))
        with Pool(1) as pool:
            return _digest(map(self.tokens, next(documents.fetch(iter([first]), Reader(0, None, pool, {}, {})))))

    def _is_stale(self, earlier: frozen.Frozen, version: str | None, kept: list[tuple[int, Any]]) -> bool:
        """Whether the earlier arrays may have other tokens than the function gives now."""
        probes = kept[:: max(_ARRAYS_PER_PROBE, -(-len(kept) // _MOST_PROBES))]
        if version is None:
            why = "this call has no `version`"
        elif version != earlier._tokenizer_version:
            why = f"{earlier.uri} has another `version` or `eos`, or none"
        elif any(self._probe(numpy.sort(units)) != earlier._files[i]["probe"] for i, units in probes):
            why = f"the function gives other tokens than for {earlier.uri}, although `version` is the same"
        else:
            return False
        log.warning("all documents are tokenized again, because %s. Arrays with the same tokens are kept", why)
        return True

    def write(
        self, to: str, dtype: str, version: str | int | None, overwrite: bool, previous: Any, engine: Any, progress: Callable[[int], object]
    ) -> frozen.Frozen:
        """Arrays that are reused come first, so that the windows of a corpus that only grows stay the same."""
        if str(dtype) not in (names := ("uint8", "uint16", "int16", "uint32", "int32", "int64")):
            raise Invalid(f"dtype must be one of {', '.join(names)}, not {dtype!r}")
        if not isinstance(version, str | int | None):
            raise Invalid(f'version must be a string or an integer, such as "v1", not {version!r:.80}')
        bucket, name = frozen._destination(to, overwrite, self.documents.options)
        signatures = self.documents.signatures()
        builder = _builders.BlockBuilder(bucket, "tokens", frozen._new_method("tokens"), tokenizer=digest_of(self.eos, str(dtype)))
        given = builder.tokenizer_version = None if version is None else f"{digest_of(str(version), self.eos):016x}"
        is_new, journals = numpy.ones(len(signatures), bool), list[_engines.Journal]()

        def journal_of(tokenizer: Tokenizer, job: str) -> _engines.Journal:
            """Without a version, an interrupted call may have had another function."""
            journals.append(_engines.Journal(tokenizer.documents.identity, bucket.uri, job, given, str(dtype)) if given else _engines.NoJournal())
            return journals[-1]

        def is_valid(result: dict[str, Any]) -> bool:
            return not result or _is_stored(bucket, result["file"])

        earlier = frozen._previous(previous, bucket, name, "tokens", "choose another name")
        if earlier is not None and (kept := _kept(earlier, signatures, bucket, numpy.dtype(dtype))):
            results = iter(list[Any]([{}] * len(kept)))
            if is_stale := self._is_stale(earlier, given, kept):
                again, journal = partial(self._write_again, bucket, name, numpy.dtype(dtype)), journal_of(self, name)
                arrays = [(earlier._files[i]["name"], sorted(units.tolist())) for i, units in kept]
                _remove_if_outdated(journal, again, arrays, engine)
                results = journal.run(again, arrays, engine, is_valid)
            done, sizes = 0, self.documents.units()
            for (i, units), result in zip(kept, results, strict=True):
                if result:
                    builder.add({**result["file"], "signatures": len(units)}, result["blocks"])
                else:
                    builder.add(earlier._files[i], _reuse.blocks_of(earlier, i))
                builder.signatures.frombytes(signatures[numpy.sort(units) if result else units].tobytes())
                is_new[units] = False
                if is_stale:
                    progress(done := done + int(sizes[units].sum()))
        if is_new.any():
            rest = self if is_new.all() else replace(self, documents=self.documents.of_units(numpy.flatnonzero(is_new)))
            folder, reused = rest._folder(name), self.documents.size - rest.documents.size
            work = partial(rest._write, bucket, folder, numpy.dtype(dtype))
            results = rest._run(work, journal_of(rest, folder), engine, lambda n: progress(reused + n), is_valid=is_valid)
            for result, own in zip(results, rest._by_task(signatures[is_new]), strict=True):
                builder.add({**result["file"], "signatures": len(own)}, result["blocks"])
                builder.signatures.frombytes(own.tobytes())
        if earlier is not None and earlier._tokenizer and _names(builder._files) == _names(earlier._files):
            builder._more["tokenizer"] = earlier._tokenizer  # Saved positions refer to it, and releases up to 0.8.0 computed another.
        stored = frozen._store(builder, bucket, name, earlier) if len(builder) else None
        for journal in journals:
            journal.remove()
        if stored is None:
            raise Invalid(f"tokenize returned no tokens for any of the {self.documents.size} documents")
        return stored

    def _by_task(self, signatures: Any) -> list[Any]:
        before = numpy.cumsum(self.documents.sizes)[[stop - 1 for _, stop in self._tasks()[:-1]]]
        return numpy.split(signatures, numpy.cumsum(self.documents.units()).searchsorted(before, "right"))


def _names(files: list[_formats.File]) -> list[tuple[str, str]]:
    """An array's name has the digest of its tokens."""
    return [(file["name"], file["dtype"]) for file in files]


def _kept(earlier: frozen.Frozen, signatures: Any, bucket: Bucket, dtype: Any) -> list[tuple[int, Any]]:
    """The arrays whose documents are all still there, each with the numbers of its signatures."""
    kept, order, at = [], signatures.argsort(), 0
    if earlier._tokenizer is None or earlier._files[0]["dtype"] != dtype.str:
        log.warning("%s has another dtype, or was not written by tokenize(), so all documents are tokenized again", earlier.uri)
        return []
    if not signatures.any():
        log.warning("%s can be reused only for a frozen data set of documents, so all documents are tokenized again", earlier.uri)
    for i, file in enumerate(earlier._files):
        own, at = numpy.array(earlier._signatures[at : at + file["signatures"]], "uint64"), at + file["signatures"]
        units = order[signatures.searchsorted(own, sorter=order) % len(signatures)]
        if own.all() and (signatures[units] == own).all() and _is_stored(bucket, file):
            kept.append((i, units))
    return kept


def _is_stored(bucket: Bucket, file: _formats.File) -> bool:
    try:
        return _formats.is_same(file, Version(bucket, file["name"]))
    except NotFound:
        return False

"""Rows, lines, token windows and objects as samples that can be split, packed and mixed. It requires NumPy.

    web, held_out = orlop.corpus.load("ais://text/web.frozen", columns=["text"]).split([0.99, 0.01])
    code = orlop.corpus.load("ais://text/code.frozen", window=2048)
    both = orlop.corpus.mix([web.pack(2048, tokenize), code], [0.7, 0.3])
    data = orlop.torch.Samples(both, batch_size=8)
"""

from __future__ import annotations

import math
import operator
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Any

import numpy

from ._client._printable import log
from ._corpora import _orders
from ._corpora._blocks import Blocks, Objects, Selection
from ._corpora._manifests import Joined, Manifest
from ._corpora._shares import Deal, Progress
from ._corpora._shares import progress as _progress
from ._corpora._splitting import bounds
from ._loader._cursors import are_level, furthest, position_of
from ._sets import _engines, _sides
from ._sets._source import Bad, copy_out
from ._sets._templates import ObjectsArgument, forms_of
from ._tables._formats import require
from ._tokens._packing import Packed
from ._tokens._tokenizing import Tokenizer
from .bucket import Bucket, Name
from .errors import Invalid
from .frozen import Frozen, _source_of


class Corpus:
    """An immutable set of samples, made by `load()` or `mix()`. `len()` is the number of samples in an epoch.

    Give it to `orlop.torch.Samples`, which holds the position. Iterating over it yields the samples without shuffling.
    Unless it is packed or mixed, `corpus[i]` is the i-th of those, and `corpus[[i, j]]` is a list whose objects come with one
    request. It is thus a data set for PyTorch's samplers and a source for Grain. Each process caches `shuffle_bytes` of rows."""

    def __init__(self, order: _orders.Order) -> None:
        self._order = order

    def __len__(self) -> int:
        return self._order.size

    def __repr__(self) -> str:
        return f"<orlop.corpus.Corpus of {len(self)} samples>"

    def __iter__(self) -> Iterator[Any]:
        return self.read(shuffle=False)

    def __getitem__(self, index: Any) -> Any:
        if isinstance(index, slice):
            return self.__getitems__(range(len(self))[index])
        is_many = isinstance(index, (list, range)) or getattr(index, "ndim", 0) > 0
        return self.__getitems__(index) if is_many else self.__getitems__([index])[0]

    def __getitems__(self, indexes: Iterable[int]) -> list[Any]:
        every = range(len(self))
        samples = self._order.take(wanted) if (wanted := [every[_number(i)] for i in indexes]) else []
        for sample in samples:
            if type(sample) is Bad:
                raise sample.error
        return list(map(copy_out, samples))

    def column(self, name: str) -> list[Any]:
        """A column's value for each sample, such as the weights or lengths for a sampler. No objects are read."""
        if not isinstance(table := self._selection("column"), Blocks):
            raise Invalid("column() requires rows or lines, but this corpus has objects")
        return [row[name] for row in Corpus(table.with_columns([name]))]

    def to_dataset(self) -> Any:
        """Copies the rows into the cache of Hugging Face datasets, and returns them as a `datasets.Dataset`, in their stored order.

        The features that Parquet files have stored, such as ClassLabel, Image and Json, are kept. The feature of any other column
        follows from all of its values. A later call uses the cache if the data set, the split, the part and the columns are the same."""
        table = self._selection("to_dataset")
        if isinstance(self._order, Joined):
            raise Invalid("to_dataset() cannot copy a manifest's objects: load only the table with objects=False, or read it with Samples")
        if not isinstance(table, Blocks) or table._frozen.unit == "tokens":
            raise Invalid('to_dataset() requires a data set with the unit "rows", "lines" or "text": read other samples with Samples')
        require("datasets", "to_dataset()")
        from ._corpora._hugging_face import dataset_of

        return dataset_of(table, self)

    def read(self, *, seed: int = 0, epoch: int = 0, start: int = 0, shuffle: bool = True) -> Iterator[Any]:
        """Yields an epoch, except for its first `start` samples. It does not require PyTorch."""
        if not 0 <= start <= len(self):
            raise Invalid(f"start must be between 0 and {len(self)}, not {start}")
        if shuffle:
            self._order.warn()
        deals = [Progress([len(self)], [start], _orders.LANES)]
        for sample in _orders.read(self._order, seed if shuffle else None, epoch, deals, 0, {}):
            if type(sample) is Bad:
                raise sample.error
            yield sample

    def _selection(self, call: str) -> Selection:
        order = self._order._inner if isinstance(self._order, Joined) else self._order
        if not isinstance(order, Selection):
            raise Invalid(f"call {call}() before map(), pack() and mix()")
        return order

    def _documents(self, call: str) -> Selection:
        if isinstance(self._order, Joined):
            raise Invalid(f"{call}() cannot read a manifest's objects: form their names from manifest.column(), and load them as in load(bucket, names=[...])")
        return self._selection(call).as_written()

    def _of(self, part: Selection) -> Corpus:
        return Corpus(self._order.around(part) if isinstance(self._order, Joined) else part)

    def subset(self, indexes: Iterable[int]) -> Corpus:
        """The samples with these numbers, such as `range(1000)`. They keep the order that they have in the corpus."""
        whole = self._selection("subset")
        if isinstance(indexes, range) and indexes.step == 1:
            if not 0 <= indexes.start < indexes.stop <= len(self):
                raise Invalid(f"{indexes} is empty, or is not within the {len(self)} samples")
            return self._of(whole.between(None, indexes))
        numbers = numpy.sort(numpy.fromiter(map(_number, indexes), "int64"))
        if not (len(numbers) and 0 <= numbers[0] <= numbers[-1] < len(self) and numpy.diff(numbers).all()):
            raise Invalid(f"a subset requires one or more different numbers from 0 to {len(self) - 1}")
        return self._of(whole.only(numbers))

    def split(
        self,
        weights: Sequence[float],
        *,
        seed: int = 0,
        by: str | list[str] | Callable[[Any], Any] | None = None,
        run: int | None = None,
    ) -> list[Corpus]:
        """Divides the samples at random into parts of about these relative sizes. A sample keeps its side as the data changes.

        By default, the side follows from a row's values, an object's or member's name, or the columns from which a manifest
        names its first object. Equal rows thus stay together. For Parquet, this call reads
        the table. Above 4 GiB of Parquet or 100 million other rows, the default is `run=1`, with a warning.
        If each version is frozen with `previous`, moved objects keep their sides, and so do edited rows that a unique column
        identifies. After such an edit of Parquet, this call raises Invalid. It also raises if a rewritten file could not be compared,
        as in a bucket without versioning. A warning says if other samples may have moved.

        Samples with the same `by` stay together. It is a column such as "id" or "speaker", a list of columns, or a function
        of the row, the object's name, or a member's (shard, name). This call then reads the table; columns are read once per
        file and machine. `by` gets Parquet's type JSON as its stored text. Changing `by`, `run` or `seed` draws all sides again, which invalidates the held-out part for earlier models.

        With `run`, and for token windows, the side follows from the file's name and the sample's number in it, and `run`
        neighbours stay together. That reads nothing, but rewriting or renaming a file moves its samples.

        Without `by`, the split of objects that are not frozen changes with the data."""
        whole, weights = self._selection("split"), _checked(weights)
        is_list = isinstance(by, list) and len(by) > 0 and all(isinstance(column, str) for column in by)
        if not (by is None or is_list or isinstance(by, str) or callable(by)):
            raise Invalid(f"`by` must be a column, a list of columns, or a function that returns a value or a tuple, not {by!r:.80}")
        key = self._order.manifest.identity() if by is None and isinstance(self._order, Joined) else by
        if run is not None:
            if not (key is None and isinstance(whole, Blocks) and whole.method > 2 and type(run) is int and 0 < run < 1 << 32):
                raise Invalid("run must be a positive number, and requires rows, lines or tokens of this release, without `by` or `objects`")
            parts = whole.split_by_place(weights, seed, run)
        elif key is not None:
            parts = whole.split_by(key, weights, seed)
            if by is not None:
                whole.warn_of_by(by)
        elif whole.method > 2:
            parts = whole.split_by_identity(weights, seed)
        else:
            if isinstance(whole, Objects) and not isinstance(whole._source.names, Frozen):
                log.warning(
                    "split() moves these objects between the parts when others are added: for a new model, freeze them or pass by=str. "
                    "Either %s", _sides.REDRAWS
                )
            parts = whole.split(_apportion(len(self), weights), seed)
        return [self._of(part) for part in parts]

    def map(self, function: Callable[[Any], Any]) -> Corpus:
        """Applies a function to each sample when it is read, for example to give the parts of a mix the same form."""
        return Corpus(_orders.Mapped(self._order, function))

    def pack(
        self,
        length: int,
        tokenize: Callable[[Any], Sequence[int] | None],
        *,
        eos: int | None = None,
        pad: int | None = None,
        counts: str | None = None,
        boundaries: bool = False,
        engine: Any = None,
        progress: Callable[[int], object] | None = None,
    ) -> Corpus:
        """Concatenates the tokens of the shuffled documents, and cuts them into int64 arrays of `length` tokens.

        `tokenize` must always return the same tokens for a sample, or None to drop it. `eos` is appended to each document.
        The last, incomplete array of an epoch is filled with `pad`, or is left out if there is no `pad`.
        With `boundaries`, a sample is a dict of three arrays: `input_ids`; `position_ids`, which start at 0 with each
        document and each array; and `document_ids`, which number the documents of the array and are -1 for padding.

        This call tokenizes every document to count the tokens, and calls `progress` with the number of documents so far.
        `counts` names an object, such as "ais://text/web.counts", in which the result is stored for later calls.
        The count runs in this process, unless `engine` is "local" (all cores) or another engine of `orlop.freeze()`.
        With `counts` or `engine`, a count that was interrupted resumes."""
        if length < 1:
            raise Invalid(f"length must be at least 1, not {length}")
        _engines.check(engine)
        hint = '; engine="local" uses all cores' if engine is None else ""
        progress = progress or _engines.log_progress(f"pack: counted the tokens of %d of {len(self)} documents{hint}")
        tokenizer = Tokenizer(self._documents("pack"), tokenize, eos)
        return Corpus(Packed(tokenizer, length, pad, boundaries, counts, engine, progress))

    def tokenize(
        self,
        to: str,
        tokenize: Callable[[Any], Sequence[int] | None],
        *,
        eos: int | None = None,
        dtype: str = "uint32",
        version: str | int | None = None,
        replace: bool = False,
        previous: str | Frozen | None = None,
        engine: Any = None,
        progress: Callable[[int], object] | None = None,
    ) -> Frozen:
        """Stores the documents' tokens as .npy files, and freezes them as `to`. Read that with `load(to, window=...)`.

        For "ais://text/a.frozen", the files are below "ais://text/a.tokens/". `tokenize`, `eos` and `progress` are those of
        `pack()`. `engine` is that of `orlop.freeze()`, and defaults to all cores. Windows span the files.

        `version`, such as "v1", is your name for the function with its vocabulary and filters. Change it whenever they change.
        Only a call with the same `version` resumes an interrupted call, or reuses the tokens of `previous`. Otherwise, or if
        a few probed documents give other tokens, all documents are tokenized again. If the tokens are equal, saved positions stay valid.

        `previous` is the result of an earlier call, and defaults to the one that `replace` overwrites. The new data set refers
        to its files where their documents and tokens are unchanged, so keep them."""
        _engines.check(engine)
        progress = progress or _engines.log_progress(f"tokenize: %d of {len(self)} documents")
        return Tokenizer(self._documents("tokenize"), tokenize, eos).write(to, dtype, version, replace, previous, engine, progress)


def load(
    where: str | Bucket | Frozen,
    names: Sequence[Name] | None = None,
    *,
    columns: Sequence[str] | None = None,
    objects: ObjectsArgument = None,
    window: int | None = None,
    stride: int | None = None,
    partitions: bool = False,
    shuffle_bytes: int | None = None,
    **options: Any,
) -> Corpus:
    """Opens a frozen data set of any unit, or the objects of a bucket or folder.

    A row or line is a dict, with only the `columns` if they are given. Token arrays require `window`: a sample is an int64
    array of that many tokens, and one begins every `stride` tokens (default: `window`). The `options` are those of `Bucket`.

    `objects` makes a table a manifest: a row then has the bytes of the objects that it names. It is a column, a list of
    columns, or a dict from the key in the row to a column, a template such as "wavs/{id}.wav", a pair of those for a shard
    and a member, three of those for a file, an offset and a length in bytes, or a function of the row.
    A name is relative to the table's bucket, or is a URI. If the table was
    frozen with `objects`, that is the default, and the objects are read as they were then. `objects=False` gives only the table.

    Folders such as lang=en become columns if `columns` names them, or with `partitions`. `shuffle_bytes` is the memory in
    which each worker shuffles this corpus (default: 256 MiB); 0 streams files that are already shuffled. Objects
    that are packed or mixed get this shuffle only if `shuffle_bytes` is given."""
    if shuffle_bytes is not None and (type(shuffle_bytes) is not int or shuffle_bytes < 0):
        raise Invalid(f"shuffle_bytes must be a number of bytes, such as 256 << 20, not {shuffle_bytes!r}")
    source = _source_of(where, names, options)
    unit = getattr(source.names, "unit", "objects")
    if (columns is not None or objects is not None or partitions) and unit not in ("rows", "lines", "text"):
        raise Invalid(
            f'`columns`, `objects` and `partitions` require a frozen data set with the unit "rows", "lines" or "text", not {unit}'
        )
    if (window, stride) != (None, None) and unit != "tokens":
        raise Invalid(f'`window` and `stride` require a data set that was frozen with the unit "tokens", not {unit}')
    if isinstance(source.names, Frozen) and source.has_blocks:
        manifest = Manifest(forms, source.names) if (forms := forms_of(objects, source.names)) else None
        if manifest and columns and not isinstance(columns, str):
            columns = [*columns, *manifest.columns]
        elif manifest and manifest.uses_partitions():
            partitions = True
        table = Blocks(source.names, columns, window, stride, partitions, shuffle_bytes)
        if manifest and manifest.columns:
            table.with_columns(manifest.columns)  # which refuses unknown columns
        return Corpus(Joined(table.as_written(), manifest) if manifest else table)
    source.warn_of_markers()
    return Corpus(Objects(source, None, shuffle_bytes))


def mix(
    corpora: Sequence[Corpus],
    weights: Sequence[float] | None = None,
    *,
    samples: int | None = None,
    after: tuple[Corpus, dict[str, Any]] | None = None,
) -> Corpus:
    """Interleaves corpora evenly. `weights` are their shares of the samples; by default, each sample is read once per epoch.

    An epoch has `samples` samples. By default it ends when the first corpus is used up. In the next epoch, each corpus
    continues where it stopped, and it is shuffled again whenever it is used up. A corpus that occurs twice has two shuffles.

    `after` is an earlier corpus or mix, and the state of the Samples or StatefulDataLoader that read it. Each corpus then
    begins with the samples that this run has left, in the order of its seed. A corpus that it lacked begins at its start."""
    if not corpora or not all(isinstance(corpus, Corpus) for corpus in corpora):
        raise Invalid("mix() requires a list of corpora: open each with orlop.corpus.load()")
    weights = _checked([len(corpus) for corpus in corpora] if weights is None else weights)
    if len(weights) != len(corpora):
        raise Invalid(f"mix() got {len(corpora)} corpora and {len(weights)} weights")
    if samples is None:
        scale = min(len(corpus) / weight for corpus, weight in zip(corpora, weights))
        sizes = [max(round(scale * weight), 1) for weight in weights]
    else:
        sizes = _apportion(samples, weights)
    mixed = _orders.Mixed([corpus._order for corpus in corpora], sizes).distinct(set())
    return Corpus(mixed if after is None else _continued(mixed, after))


def _states(value: Any, digest: int) -> Iterator[dict[str, Any]]:
    if isinstance(value, dict) and value.get("digest") == digest:
        yield value
    elif isinstance(value, (dict, list)):
        for part in value.values() if isinstance(value, dict) else value:
            yield from _states(part, digest)


def _continued(mixed: _orders.Mixed, after: tuple[Corpus, dict[str, Any]]) -> _orders.Mixed:
    if not (isinstance(after, (tuple, list)) and len(after) == 2 and all(map(isinstance, after, (Corpus, dict)))):
        raise Invalid("after must be a pair of the earlier corpus and the state that was saved while it was read")
    earlier = after[0]._order
    if not (states := list(_states(after[1], earlier.digest))):
        raise Invalid("the state in `after` is not that of the corpus in `after`: build that corpus as the earlier run did")
    if not are_level(states) or after[1].get("_steps_since_snapshot"):
        raise Invalid("the state in `after` is not one position of the job: save it without a filtering wrapper and with snapshot_every_n_steps=1")
    if states[0].get("gaps", "null") != "null":
        raise Invalid("the state in `after` is not one position of the job, because bad samples were left out: read with shuffle=True, and without pad=False and exactly_once=True")
    position = position_of(furthest(states))
    deals = [Deal(*deal) for deal in position["deals"] if deal[0] <= position["done"]]
    deals = deals or [Deal(0, 1, 1, 1, 1, _orders.LANES)]
    seed = position["seed"] if states[0]["shuffle"] else None
    unread = _orders.unread(earlier, seed, position["epoch"], _progress(deals, earlier.size, position["done"]))
    known = len(unread)
    mixed = mixed.continued(unread)
    mixed.paused = unread
    if unread and (new := len(mixed.corpora()) - known + len(unread)):
        log.warning(
            "mix: %d earlier corpora are left out, and %d begin at their start. A corpus keeps its position only with "
            "the same samples, packing, columns and shuffle_bytes", len(unread), new
        )
    return mixed


def _number(index: Any) -> int:
    if isinstance(index, (bool, numpy.bool_)) or str(getattr(index, "dtype", "")) == "torch.bool":
        raise Invalid("samples are selected by their numbers, not by True and False: pass numpy.flatnonzero(mask)")
    return operator.index(index)


def _checked(weights: Sequence[float]) -> Sequence[float]:
    if len(weights) == 0 or not all(0 < weight < math.inf for weight in weights):
        raise Invalid(f"weights must be positive numbers, not {weights}")
    return [float(weight) for weight in weights]


def _apportion(n: int, weights: Sequence[float]) -> list[int]:
    sizes = [end - start for start, end in pairwise(bounds(weights, n))]
    if min(sizes) < 1:
        raise Invalid(f"{n} samples are too few for the weights {weights}: a part would be empty")
    return sizes

"""The check that a listing does not have evaluation data beside training data, or a file beside its compressed copy.

A level is the entries of one folder, or all entries of one depth. It counts as splits if most of its folders, or most of
its files, have the name of a split. The classes bullet_train/ and test_tube/ among a thousand others are thus no splits.
In a folder with few entries, whole names such as train.csv and test.csv count without a majority, and so do folders
whose names differ only in the split's name.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from posixpath import splitext
from typing import NamedTuple

from .._tables._folders import NOT_DATA
from ..errors import Invalid, NotFound

Select = Callable[[str], Iterable[str]]  # the sorted names of the data that a prefix or pattern means

_SPLIT = re.compile(
    r"(?:(?<![A-Za-z])|(?=[A-Z][a-z]))"  # A capital letter also divides words, as in KDDTrain and trainA.
    r"(?i:(?:(train)|test|validation|valid|val|dev|eval|evaluation|t10k)(?:ing)?(?:set|data|images)?)"
    r"(?:(?![A-Za-z])|(?<=[a-z])(?=[A-Z]))"
)
_FEW = 32  # More entries can be the classes of a vocabulary, which has the words train and test.
_COMPRESSED = ".gz", ".zst", ".zstd"
_OVERRIDE = "To take all of them, pass all_files=True (--all-files)"


def _word(entry: str) -> re.Match[str] | None:
    """The split's name within a file's or folder's name. web-dev-train.jsonl is for training."""
    if (first := _SPLIT.search(entry)) is None:
        return None
    return next((word for word in _SPLIT.finditer(entry) if word[1]), first)


class _Mixture(NamedTuple):
    """Two paths of one level. That of a folder ends with a slash."""

    training: str
    evaluation: str


@dataclass
class _Entries:
    """The folders of a level, or its files."""

    count: int = 0
    named: int = 0
    examples: dict[bool, str] = field(default_factory=dict)  # by whether they are for training
    whole: dict[bool, str] = field(default_factory=dict)  # the same, of those that have only a split's name and an extension


def _paired(folders: list[str]) -> _Mixture | None:
    """Finds boxes_train/ beside boxes_test/, and scans/ beside scans_test/.

    The second pair must be most of the folders, because classes can be named like that. web/ and web-dev/ are topics."""
    for path in folders:
        parent, slash, entry = path[:-1].rpartition("/")
        if (word := _word(entry)) is None or word[1]:
            continue
        before, after = parent + slash + entry[: word.start()], entry[word.end() :] + "/"
        for other in folders:
            between = _SPLIT.fullmatch(other[len(before) : -len(after)])
            if between and between[1] and other.startswith(before) and other.endswith(after):
                return _Mixture(other, path)
        plain = before.rstrip("-_.") + "/"
        if word.start() and after == "/" and word[0].lower() != "dev" and plain in folders and len(folders) < 4:
            return _Mixture(plain, path)
    return None


class _Level:
    def __init__(self) -> None:
        self.folders, self.files = _Entries(), _Entries()
        self._first_folders: list[str] = []

    def add(self, path: str, word: re.Match[str] | None) -> None:
        entries = self.folders if path.endswith("/") else self.files
        entries.count += 1
        if entries is self.folders and entries.count <= _FEW:
            self._first_folders.append(path)
        if word:
            entries.named += 1
            entries.examples.setdefault(bool(word[1]), path)
            if word[0] == word.string.partition(".")[0]:
                entries.whole.setdefault(bool(word[1]), path)

    def mixture(self, is_one_folder: bool = True) -> _Mixture | None:
        found: dict[bool, str] = {}
        for kind in self.files, self.folders:
            if 2 * kind.named > kind.count:
                found |= kind.examples
            elif is_one_folder and kind.count <= _FEW and len(kind.whole) == 2:
                found |= kind.whole
        if len(found) == 2:
            return _Mixture(found[True], found[False])
        return _paired(self._first_folders) if is_one_folder and self.folders.count <= _FEW else None


class Levels:
    """Takes sorted names one by one. Its memory does not grow with their number."""

    def __init__(self, names: Iterable[str] = ()) -> None:
        self._folder, self._path, self._open = "", list[str](), [_Level()]
        self._depths, self._found = defaultdict[int, _Level](_Level), list[_Mixture]()
        for name in names:
            self.add(name)

    def _count(self, entry: str, path: str) -> None:
        is_hidden = entry.startswith((".", "_")) and "=" not in entry
        if not (is_hidden or path.lower().endswith(NOT_DATA)):
            word = _word(entry)
            self._open[-1].add(path, word)
            self._depths[len(self._path)].add(path, word)

    def _leave(self) -> None:
        self._path.pop()
        if found := self._open.pop().mixture():
            self._found = [_outermost([*self._found, found])]

    def add(self, name: str) -> None:
        folder, _, file = name.rpartition("/")
        if folder != self._folder:
            self._folder, parts = folder, name.split("/")[:-1]
            while self._path != parts[: len(self._path)]:
                self._leave()
            for part in parts[len(self._path) :]:
                self._count(part, "/".join([*self._path, part, ""]))
                self._path.append(part)
                self._open.append(_Level())
        self._count(file, name)

    def mixture(self) -> _Mixture | None:
        others = [level.mixture() for level in self._open] + [level.mixture(is_one_folder=False) for level in self._depths.values()]
        found = [*self._found, *filter(None, others)]
        return _outermost(found) if found else None


def _depth(path: str) -> int:
    return path.count("/", 0, -1)


def _outermost(found: list[_Mixture]) -> _Mixture:
    return min(found, key=lambda each: _depth(each.training))


def _ending(where: str) -> str:
    """The ending that a pattern requires of a name, such as ".jsonl"."""
    return where.rpartition("/")[2].partition("*")[2].lstrip("*")


def _training_patterns(where: str, example: str, wanted: set[str]) -> Iterator[str]:
    """Beginning with the plainest."""
    *parents, entry = example.removesuffix("/").split("/")
    others = {tuple(name.split("/")[: len(parents)]) for name in wanted}
    parent = "".join(f"{part}/" if all(other[i] == part for other in others) else "*/" for i, part in enumerate(parents))
    word, ending = _word(entry), _ending(where)
    stems = (f"{entry[: word.end()]}*", f"*{word[0]}*") if word else ()
    if not example.endswith("/"):
        yield from (parent + stem + end for end in dict.fromkeys([ending, splitext(entry)[1]]) for stem in stems)
        yield example
        return
    for folder in *(parent + stem for stem in (entry, *stems)), example[:-1]:
        yield f"{folder}/**/*{ending}" if ending else f"{folder}/*" if "*" in folder else f"{folder}/"


def _best(patterns: Iterable[str], wanted: set[str], select: Select) -> str | None:
    """The pattern that selects the most of the wanted names, selects no others, and passes this check."""
    best, most = None, 0
    for pattern in dict.fromkeys(patterns):
        with suppress(Invalid, NotFound):
            names = list(select(pattern))
            if len(names) > most and wanted.issuperset(names):
                if (inner := Levels(names).mixture()) is None:
                    best, most = pattern, len(names)
                elif len(names) == len(wanted):  # Such as train/ with the subfolders train/ and val/.
                    return _for_training(pattern, inner, select)
        if most == len(wanted):
            break
    return best


def _for_training(where: str, found: _Mixture, select: Select) -> str | None:
    depth, is_folder = _depth(found.training), found.training.endswith("/")
    entry = found.training.split("/")[depth]

    def is_wanted(name: str) -> bool:
        parts = name.split("/")[depth:]
        return bool(parts and (len(parts) > 1) == is_folder and (parts[0] == entry or ((word := _word(parts[0])) and word[1])))

    wanted = set(filter(is_wanted, select(where)))
    return _best(_training_patterns(where, found.training, wanted), wanted, select)


def _copies(names: list[str]) -> dict[str, str]:
    """The names that are also present in compressed form, each with the extension of that form."""
    compressed = {stem: kind for stem, kind in map(splitext, names) if kind in _COMPRESSED}
    return {name: compressed[name] for name in compressed.keys() & names}


def _one_form(where: str, names: list[str], select: Select) -> str | None:
    """A pattern that selects each of these files once. None if there is no such pattern, or no file has a copy."""
    if not (twice := _copies(names)):
        return None
    first = min(twice)
    last_word = re.search(r"[-_][A-Za-z]+$", first)  # in place of an extension, as in train-images-idx3-ubyte
    kinds = splitext(first)[1] or (last_word[0] if last_word else ""), twice[first]
    start = where.partition("*")[0] if "*" in where or not first.startswith(f"{where}/") else f"{where}/"
    stems = [f"{start}*", f"{start}**/*", *([where] if where.endswith("*") else [])]
    patterns = [stem + kind for kind in kinds if kind for stem in stems]
    forms = set(names) - {stem + kind for stem, kind in twice.items()}, set(names) - twice.keys()
    whole = (pattern for form in forms if (pattern := _best(patterns, form, select)) and len(list(select(pattern))) == len(form))
    return next(whole, None)


def _advice(bucket: str, pattern: str | None) -> str:
    return "choose the files with a pattern" if pattern is None else f"freeze {f'{bucket}/{pattern}'!r}"


def _unassigned(names: Iterable[str], found: _Mixture) -> str:
    """Advice for a source such as Pascal VOC, whose splits are only lists of the files that are stored beside them."""
    if found.training.endswith("/"):
        return ""
    depth, count, others, example = _depth(found.training), 0, 0, None
    folder = found.training.split("/")[:depth]
    for name in names:
        parts = name.split("/")
        count += 1
        if parts[:-1] != folder and not any(_word(part) for i, part in enumerate(parts) if [part] != folder[i : i + 1]):
            others, example = others + 1, name
    if 2 * others <= count:
        return ""
    return (
        f" Most files, such as {example!r}, are in no split and would then be left out. "
        "If the training data lists their names, freeze it as a manifest, with `objects` (--objects)."
    )


def check_splits(bucket: str, where: str, levels: Levels, select: Select) -> None:
    if found := levels.mixture():
        if pattern := _for_training(where, found, select):
            pattern = _one_form(pattern, list(select(pattern)), select) or pattern
        raise Invalid(
            f"{bucket}/{where} has both {found.training!r} and {found.evaluation!r}, so evaluation data would be trained on. "
            f"For the training data, {_advice(bucket, pattern)}.{_unassigned(select(where), found)} {_OVERRIDE}"
        )


def check_copies(bucket: str, where: str, names: list[str], select: Select) -> None:
    if twice := _copies(names):
        raise Invalid(
            f"{bucket}/{where} has {min(twice)!r} also in compressed form, so its samples would be read twice. "
            f"For one form, {_advice(bucket, _one_form(where, names, select))}. {_OVERRIDE}"
        )

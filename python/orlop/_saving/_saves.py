"""The files and folders that a job has saved: what their names, times and first bytes tell about them."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass
from fnmatch import fnmatchcase
from functools import cached_property
from itertools import accumulate, batched

from ..bucket import _PAGE, Bucket, Entry
from ._safetensors import HEADER_MAX

_WEIGHTS = (".pt", ".pth", ".pt.tar", ".pth.tar", ".safetensors")
_STEP = r"(?:step|iter)s?[=_-]?(\d+)"
_EPOCH = r"epoch[=_-]?(\d+)"
_STEP_PATTERNS = (
    _STEP,
    _EPOCH,
    r"[=_-](\d+)(?:[_-]\D*\d+\.\d+)+\D*$",  # before metrics, as in resnet-02-0.31.ckpt
    r"(\d+)\D*$",
)
_LIGHTNING_METRIC = re.compile(r"(?<!global)_(?:step|epoch)=\d+\.\d+")  # as in train_loss_step=0.52
_SET_OFF_NUMBER = re.compile(r"(?:^|[=_.-]|steps?|iters?|epoch|ckpt|checkpoint)\d+(?:[_.-]|$)")  # not as in resnet50.pth
_ONE_OF_SEVERAL = re.compile(r"\d-of-\d|(?<![a-z])(?:rank|rng_state)[=_-]?\d")  # a shard, or the state of one rank
_TEMPORARY = re.compile(
    r"^\.|^tmp\w{8}\b|(?<![a-z])tmp(?![a-z=])"  # the second is a name from Python's tempfile
    r"|^temp[._-](?!\d)|[._-](?:temp|part|partial|incomplete)(?:\.[a-z.]+|/)?$"  # not as in temp_0.07-step-5.pt
)
_MODEL_FILE = re.compile(
    r"\.(?i:ckpt|chkpt|pth?|safetensors|distcp|bin|zip|tar|pkl|pickle|joblib|h5|hdf5|keras|npz|msgpack|nemo|pdparams)(?![a-z])"
    r"|\.(?:complete|metadata)$|_METADATA$|(?:checkpoint|ckpt)[^/]*$"
)
_REPORT = re.compile(r"\.(?:txt|log|jsonl?|csv|ya?ml|md|pyc?|ipynb|sh|png|jpg|html|md5|sha\d+)$|-unfinished$")
_WITHOUT_SUFFIX = re.compile(r"[^.]*(?:model|step|iter|epoch)s?[=_-]?\d[^.]*")  # as in model_20270104_0930_5
_CHECKPOINT_WORD = re.compile(r"checkpoint|ch?kpt|model|weights|snapshot|(?<![a-z])(?:last|latest|best|state|steps?|iter|epoch)(?![a-z])")
_CHECKPOINT_FOLDER = re.compile(r"(?:^|/)(?:checkpoint|ch?kpt|weight)s?/[^/]*(?<!\.distcp)$")  # in which every model file counts
_OTHER_NUMBER = re.compile(r"(?<![a-z])(?:version|run|exp|trial|seed|fold|rank)[=_-]?\d+|\d{4}-\d\d-\d\d[\d_-]*|\d+\.\d+")
_FILES_PER_FOLDER = 1000  # beyond these, a folder's time may be too early
_ZIP_START, _ZIP_END = b"PK\x03\x04", b"PK\x05\x06"
_ZIP_END_BYTES, _ZIP_COMMENT_MAX = 22, 65535


def _without_metrics(name: str) -> str:
    """Lightning also appends -v1 to a name that exists."""
    base = re.sub(r"-v\d+\.ckpt$", "", name.rstrip("/").rpartition("/")[2])
    return _LIGHTNING_METRIC.sub("", base) if re.search(r"\b(?:step|epoch)=", base) else base


def step_of(name: str) -> int:
    """It is -1 for a name without a number."""
    base = _without_metrics(name)
    return next((int(found[1]) for pattern in _STEP_PATTERNS if (found := re.search(pattern, base))), -1)


def has_checkpoint_suffix(name: str) -> bool:
    return name.endswith((".ckpt", *_WEIGHTS))


def _is_model_file(name: str) -> bool:
    return bool(_MODEL_FILE.search(name)) and not _REPORT.search(name)


def _may_be_checkpoint(name: str) -> bool:
    return _is_model_file(name) or (bool(_WITHOUT_SUFFIX.fullmatch(name)) and not _REPORT.search(name))


def is_named_like_checkpoint(name: str) -> bool:
    """True for files such as net.pt and model.pkl, but not for data such as train.bin."""
    return has_checkpoint_suffix(lower := name.lower()) or (_may_be_checkpoint(lower) and bool(_CHECKPOINT_WORD.search(lower)))


def renaming(path: str) -> str:
    """The advice that makes newest() choose this file, whose path is relative to the job's folder."""
    folder, _, name = path.rpartition("/")
    move = f"move it out of {folder}/ and " if folder else ""
    if not name.endswith(_WEIGHTS) and re.search(_STEP, name):
        return f"{move}give it an extension that newest() chooses, as in {name}.ckpt"
    return f"{move}name it after its step, as in step-100{next((suffix for suffix in _WEIGHTS if name.endswith(suffix)), '.ckpt')}"


class Ignored:
    """The paths that match one of the patterns, or are in a folder that does."""

    def __init__(self, patterns: str | Iterable[str]) -> None:
        self.patterns = [os.fspath(pattern).strip("/") for pattern in (patterns if isinstance(patterns, Iterable) and not isinstance(patterns, str) else [patterns])]

    def __contains__(self, path: object) -> bool:
        paths = accumulate(str(path).rstrip("/").split("/"), "{}/{}".format) if self.patterns else ()
        return any(each == pattern or fnmatchcase(each, pattern) for each in paths for pattern in self.patterns)


@dataclass
class Save:
    """A file or a folder, by its path in a job's folder. A folder's name ends with a slash."""

    name: str
    size: int
    checksum: str
    written: str  # RFC 3339 in UTC with a fixed width, or ""; of a folder, the last write of a model file

    @cached_property
    def step(self) -> int:
        return step_of(self.name)

    @cached_property
    def epoch(self) -> int | None:
        """Only of a name that has a step too."""
        base = _without_metrics(self.name)
        found = re.search(_EPOCH, base)
        return int(found[1]) if found and re.search(_STEP, base) else None

    @property
    def is_folder(self) -> bool:
        return self.name.endswith("/")

    @property
    def is_temporary(self) -> bool:
        return any(map(_TEMPORARY.search, re.findall(r"[^/]+/?", self.name)))

    @property
    def has_checkpoint_name(self) -> bool:
        has_step = bool(_SET_OFF_NUMBER.search(self.name)) and not _ONE_OF_SEVERAL.search(self.name)
        return self.name.endswith(".ckpt") or (self.name.endswith(_WEIGHTS) and has_step)

    @property
    def may_be_checkpoint(self) -> bool:
        return bool(self.written) if self.is_folder else _may_be_checkpoint(self.name)

    def may_follow(self, other: Save) -> bool:
        """Whether its step or its epoch is higher."""
        return self.step > other.step or (self.epoch is not None and other.epoch is not None and self.epoch > other.epoch)

    def rivals(self, other: Save) -> bool:
        """Whether two files have the same step, but other words and contents, as step-5.pt and step-5-ema.pt do."""
        if self.is_folder or other.is_folder or self.step < 0 or (self.step, self.epoch) != (other.step, other.epoch):
            return False
        own, others = (re.findall(r"[^\W\d_]+", _without_metrics(save.name).removesuffix(".ckpt")) for save in (self, other))
        return own != others and not (self.checksum and self.checksum == other.checksum)

    def is_copy_of(self, other: Save) -> bool:
        """As last.pt can be. A name with a number stands for another save, even if the weights are equal."""
        return self.step < 0 and bool(self.checksum) and (self.size, self.checksum) == (other.size, other.checksum)


def newest_first(saves: list[Save]) -> list[Save]:
    """Steps can restart in each epoch, and epochs in each job. Where the two orders differ, the times decide."""
    by_step = sorted(saves, key=lambda save: (save.step, len(save.name), save.name), reverse=True)
    with_epoch = [save for save in by_step if save.epoch is not None]
    by_epoch = sorted(with_epoch, key=lambda save: save.epoch or 0, reverse=True)
    pairs = zip(with_epoch, by_epoch, strict=True)
    if next((first.written > second.written for first, second in pairs if first is not second), True):
        return by_step
    replacements = iter(by_epoch)
    return [save if save.epoch is None else next(replacements) for save in by_step]


def _entries(bucket: Bucket, prefix: str, recursive: bool, abridged: bool = False) -> Iterator[tuple[Entry, str]]:
    """An abridged listing leaves out the end of a very large folder."""
    after, most = None, 2 * _FILES_PER_FOLDER if abridged else _PAGE
    while True:
        times: list[str] = []
        page = [Entry(*entry) for entry in bucket._core.list(prefix or None, after, recursive, most, times, True)]
        yield from zip(page, times, strict=True)
        if len(page) < most:
            return
        after = page[-1].name
        folder = prefix + after[len(prefix) :].partition("/")[0]
        if abridged and page[-_FILES_PER_FOLDER].name.startswith(f"{folder}/"):
            after = f"{folder}0"  # "0" follows "/"


def listed(bucket: Bucket, prefix: str) -> list[Save]:
    """Folders have no time yet."""
    found = ((entry.name[len(prefix) :], entry, written) for entry, written in _entries(bucket, prefix, recursive=False))
    return [Save(name, 0, "", "") if name.endswith("/") else Save(name, e.size, e.checksum, written) for name, e, written in found if name]


def add_folder_times(bucket: Bucket, prefix: str, saves: list[Save], ignored: Container[str]) -> None:
    folders = {save.name: save for save in saves if save.is_folder}
    for entry, written in _entries(bucket, prefix, recursive=True, abridged=True) if folders else ():
        name, slash, rest = entry.name[len(prefix) :].partition("/")
        if (folder := folders.get(name + slash)) and _is_model_file(rest) and name + slash + rest not in ignored:
            folder.written = max(folder.written, written)


def _has_step(folder: str) -> bool:
    """True for 100, step-100 and model_100, but not for resnet50, version_0 or a date."""
    return bool(re.search(_STEP, folder) or _SET_OFF_NUMBER.search(_OTHER_NUMBER.sub("", folder)))


def may_be_overwritten(path: str) -> bool:
    """Whether a file is named like a checkpoint, and is in no folder that has a step."""
    *folders, name = path.lower().split("/")
    is_named = is_named_like_checkpoint(name) or (_is_model_file(name) and bool(_CHECKPOINT_FOLDER.search(path.lower())))
    return is_named and not any(map(_has_step, folders))


def folder_at_risk(path: str) -> Save | None:
    """The checkpoint whose last file this is, if it lies deeper than newest() looks, and in no other folder that has a step."""
    *folders, name = path.split("/")
    if name not in (".metadata", ".complete") or len(folders) < 2 or any(_has_step(folder.lower()) for folder in folders[:-1]):
        return None
    return Save(path.removesuffix(name), 0, "", "")


def pages(bucket: Bucket, prefix: str) -> Iterator[list[Save]]:
    """All files at any depth."""
    for page in batched(_entries(bucket, prefix, recursive=True), _PAGE, strict=False):
        yield [Save(e.name[len(prefix) :], e.size, e.checksum, written) for e, written in page if not e.name.endswith("/")]


def is_truncated(bucket: Bucket, name: str, size: int) -> bool:
    """False for formats that do not tell. `torch.save()` writes a ZIP file, whose directory comes last."""
    if size == 0:
        return True
    head = bytes(bucket.get(name, length=min(size, 9)))
    if _ZIP_START.startswith(head[:4]):
        tail = bucket.get(name, offset=max(0, size - _ZIP_END_BYTES - _ZIP_COMMENT_MAX))
        return not 0 <= tail.rfind(_ZIP_END) <= len(tail) - _ZIP_END_BYTES
    length = int.from_bytes(head[:8], "little")
    if not name.endswith(".safetensors") or head[8:] != b"{" or length > HEADER_MAX:
        return False
    if size < 8 + length:
        return True
    try:
        tensors = json.loads(bucket.get(name, offset=8, length=length))
        return any(8 + length + tensor["data_offsets"][1] > size for key, tensor in tensors.items() if key != "__metadata__")
    except (ValueError, TypeError, LookupError):
        return False

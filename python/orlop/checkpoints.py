"""Finds the newest whole checkpoint of a job, in its bucket or in the archive. It does not require PyTorch.

    if found := orlop.checkpoints.newest("ais://runs/llm", "s3://archive/llm"):
        path = orlop.checkpoints.download(found, "/scratch/llm")

`options` are those of `orlop.Bucket`.
"""

from __future__ import annotations

import json
import logging
import os
import re
import shutil
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from . import _login, _streams
from .bucket import Bucket, locate, locate_object
from .errors import Changed, Denied, Error, Invalid, NotFound

_MARKER = ".complete"
_WEIGHTS = (".pt", ".pth", ".safetensors")
_POINTERS = ("latest", "latest_checkpointed_iteration.txt")  # of DeepSpeed and Megatron
_DCP_FILE = re.compile(rb"__\d+_\d+\.distcp")  # found without unpickling, which could run code
_STEP_PATTERNS = (
    r"(?:step|iter)s?[=_-]?(\d+)",
    r"epoch[=_-]?(\d+)",
    r"[=_-](\d+)(?:[_-]\D*\d+\.\d+)+\D*$",  # before metrics, as in resnet-02-0.31.ckpt
    r"(\d+)\D*$",
)
_LIGHTNING_METRIC = re.compile(r"(?<!global)_(?:step|epoch)=\d+\.\d+")  # as in train_loss_step=0.52
_SET_OFF_NUMBER = re.compile(r"(?:^|[=_.-]|steps?|iters?|epoch|ckpt|checkpoint)\d+(?:[_.-]|$)")  # not as in resnet50.pth
_ONE_OF_SEVERAL = re.compile(r"\d-of-\d|(?<![a-z])(?:rank|rng_state)[=_-]?\d")  # a shard, or the state of one rank
_BRIEF_WAITS = {"patience": 15, "timeout": 15}  # seconds; a failover takes less
_COPY_BYTES = 64 << 20

_log = logging.getLogger("orlop")


def newest(where: str, *archives: str, **options: Any) -> str | None:
    """The address of the whole checkpoint with the highest step directly below these folders, or None.

    The step is the number after `step`, `iter` or `epoch` in its name, or else the last integer. Of equal steps, the first
    folder's is returned. A file is a checkpoint if it ends with `.ckpt`, or has a step and ends with `.pt`, `.pth` or
    `.safetensors`. The numbers in `resnet50.pth`, `rng_state_3.pth` and `model-00001-of-00002.safetensors` are not steps.
    A folder is whole if it has all files that `mark()` or `torch.distributed.checkpoint` has recorded, or if the pointer of
    DeepSpeed or Megatron names it.

    If an earlier folder has a checkpoint, an unavailable archive gives a warning, and the default of `patience` and `timeout`
    is 15 seconds there. Otherwise it raises its error."""
    best = None
    for place in where, *archives:
        bucket, prefix = _locate_folder(place, _BRIEF_WAITS | options if best else options)
        _login.warn_of_expiry(bucket)
        try:
            name = next(_whole(bucket, prefix, _step(best) if best else None), None)
        except Error as error:
            if best is None or isinstance(error, (Denied, Invalid, NotFound)):
                raise
            _log.warning("cannot look for a newer checkpoint than %s in %s: %s", best, place, error)
            continue
        if name:
            best = f"{place.rstrip('/')}/{name}"
    return best


def mark(where: str, **options: Any) -> None:
    """Records that a folder is a whole checkpoint, by listing its files in `.complete`.

    Call it on one rank, after all ranks have closed their files. Delete `.complete` before you overwrite the folder."""
    bucket, prefix = _locate_folder(where, options)
    files = _files(bucket, prefix)
    files.pop(_MARKER, None)
    if not files:
        raise NotFound(f"{where} has no files, so it cannot be marked as a checkpoint")
    _write_marker(bucket, prefix, files)


def download(where: str, to: str | os.PathLike[str], **options: Any) -> str:
    """Copies a checkpoint into the local folder `to`, under its own name, and returns its path there.

    It replaces local files of the same names. Several ranks may download to one folder at the same time."""
    if not where:
        raise Invalid("there is no checkpoint to download: newest() returns None until the job has saved one, so check its result")
    bucket, name = locate_object(where.rstrip("/"), options)
    files = _files(bucket, f"{name}/")
    recorded = _read_marker(bucket, f"{name}/") if _MARKER in files else files
    if not recorded.items() <= files.items():
        raise Changed(f"{where} lacks files that its {_MARKER} lists: find a whole checkpoint with newest()")
    base = name.rpartition("/")[2]
    for rest in [f"/{file}" for file in recorded] or [""]:
        if {"", ".", ".."} & set((base + rest).split("/")):
            raise Invalid(f"{bucket.uri}/{name}{rest} cannot be downloaded, because its name is not a path below {to}")
        _download_file(bucket, name + rest, Path(to, base + rest))
    return str(Path(to, base))


def _download_file(bucket: Bucket, name: str, path: Path) -> None:
    _log.info("downloading %s/%s", bucket.uri, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_name(f".{uuid.uuid4().hex}.tmp")
    try:
        with _streams.reader(bucket, name) as source, partial.open("wb") as file:
            shutil.copyfileobj(source, file, _COPY_BYTES)
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)


def _locate_folder(where: str, options: dict[str, Any]) -> tuple[Bucket, str]:
    if "://" not in str(where):
        raise Invalid(f"{where} is a local path; expected a folder in a bucket, such as ais://runs/llm")
    return locate(where.rstrip("/") + "/", options)


def _files(bucket: Bucket, prefix: str) -> dict[str, int]:
    """The size of each file below a folder."""
    return {e.name[len(prefix) :]: e.size for e in bucket.list(prefix) if not e.name.endswith("/")}


def _write_marker(bucket: Bucket, prefix: str, files: dict[str, int]) -> None:
    bucket.put(prefix + _MARKER, json.dumps({"format": 1, "files": files}).encode())


def _read_marker(bucket: Bucket, prefix: str) -> dict[str, int]:
    text = bucket.get(prefix + _MARKER)
    try:
        marker = json.loads(text)
        if marker["format"] == 1 and marker["files"]:
            return dict(marker["files"])
    except (ValueError, TypeError, KeyError):
        pass
    raise Invalid(f"{bucket.uri}/{prefix}{_MARKER} has an unknown format: delete it, or call mark() if the checkpoint is whole")


def _step(name: str) -> int:
    """It is -1 for a name without a number. Lightning appends -v1 to a name that exists."""
    base = re.sub(r"-v\d+\.ckpt$", "", name.rstrip("/").rpartition("/")[2])
    base = _LIGHTNING_METRIC.sub("", base) if re.search(r"\b(?:step|epoch)=", base) else base
    return next((int(found[1]) for pattern in _STEP_PATTERNS if (found := re.search(pattern, base))), -1)


def _is_saved_step(name: str) -> bool:
    return name.endswith(_WEIGHTS) and bool(_SET_OFF_NUMBER.search(name)) and not _ONE_OF_SEVERAL.search(name)


def _whole(bucket: Bucket, prefix: str, above: int | None = None) -> Iterator[str]:
    """The names of a folder's whole checkpoints with a step above this one, newest first."""
    names = {entry.name[len(prefix) :] for entry in bucket.list(prefix, recursive=False)}
    for name in sorted(names, key=lambda name: (_step(name), len(name), name), reverse=True):
        if above is not None and _step(name) <= above:
            return
        if name.rstrip("/").removesuffix(".ckpt") + "-unfinished" in names:  # NeMo
            continue
        if not name.endswith("/"):
            if name.endswith(".ckpt") or _is_saved_step(name):
                yield name
            elif name.endswith(_WEIGHTS) and _step(name) >= 0:
                _log.warning("skipped %s/%s%s, whose name does not give a step as step-100.pt does", bucket.uri, prefix, name)
        elif _is_whole(bucket, prefix, name, names):
            yield name[:-1]
        else:
            _log.warning("skipped %s/%s%s, which is not a whole checkpoint", bucket.uri, prefix, name)


def _is_whole(bucket: Bucket, prefix: str, folder: str, siblings: set[str]) -> bool:
    files = _files(bucket, prefix + folder)
    try:
        if _MARKER in files:
            return _read_marker(bucket, prefix + folder).items() <= files.items()
        for inner in "", "weights/":  # the second is NeMo's
            if f"{inner}.metadata" in files:
                needed = {name.decode() for name in _DCP_FILE.findall(bucket.get(f"{prefix}{folder}{inner}.metadata"))}
                if f"{inner}common.pt" in files:  # Megatron writes one more file
                    needed.add("metadata.json")
                return all(inner + name in files for name in needed)
        tags = [bucket.get(prefix + name).decode(errors="replace").strip() for name in _POINTERS if name in siblings]
    except NotFound:  # it has expired or been withdrawn since the listing
        return False
    return bool(files) and any(folder in (f"{tag}/", f"iter_{tag:0>7}/") for tag in tags)

"""Finds the newest whole checkpoint of a job, in its bucket or in the archive. It does not require PyTorch.

    if found := orlop.checkpoints.newest("ais://runs/llm", "s3://archive/llm"):
        path = orlop.checkpoints.download(found, "/scratch/llm")

`options` are those of `orlop.Bucket`.
"""

from __future__ import annotations

import json
import os
import re
import shutil
from collections.abc import Container, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, BinaryIO

from ._client import _login, _streams
from ._client._printable import log
from ._saving import _published, _replacing, _saves
from ._saving._saves import Save
from ._sets._frozen_file import SUFFIX
from ._sets._sample_list import SampleList
from .bucket import Bucket, check_address, locate, locate_object, looks_like_address
from .errors import Changed, Denied, Error, Invalid, NotFound

_MARKER = ".complete"
_POINTERS = ("latest", "latest_checkpointed_iteration.txt")  # of DeepSpeed and Megatron
_DCP_FILE = re.compile(rb"__\d+_\d+\.distcp")  # found without unpickling, which could run code
_BRIEF_WAITS = {"_own_patience": 15, "timeout": 15}  # seconds; a failover takes less
_COPY_BYTES = 64 << 20
_NAMES_IN_WARNING = 5



def newest(where: str, *archives: str, ignore: str | Iterable[str] = (), **options: Any) -> str | None:
    """The address of the whole checkpoint with the highest step directly below these folders, or None.

    The step is the number after `step`, `iter` or `epoch` in its name, or else the last integer. If steps restart in each
    epoch, the epoch counts first. Of equal steps, the first folder's is returned. A file is a checkpoint if it ends with `.ckpt`,
    or has a step and ends with `.pt`, `.pth`, `.pt.tar`, `.pth.tar` or `.safetensors`. The numbers in `resnet50.pth`,
    `rng_state_3.pth` and `model-00001-of-00002.safetensors` are not steps. A folder is whole if it has all files that `mark()` or
    `torch.distributed.checkpoint` has recorded, or if the pointer of DeepSpeed or Megatron names it.

    It skips temporary names, empty files, and ZIP and safetensors files that are truncated. The logger `orlop` gets a warning for
    each of them, and for other possible checkpoints if they were written later than the result.

    It raises Invalid instead of returning None if a folder has a whole file such as `checkpoint.pt` or `weights/last.pt`, at any
    depth outside the folders that have a step, because a job that starts again would overwrite that file. So does a whole
    folder further down, such as `checkpoints/step-500/`. It also raises if an address is such a file. `ignore` names files and
    folders that are no checkpoints, relative to each folder. It takes patterns such as `"pretrained"` or `"data/*.pt"`.

    If an earlier folder has a checkpoint, an unavailable archive gives a warning, and the default of `patience` and `timeout`
    is 15 seconds there. Otherwise it raises its error."""
    ignored = _saves.Ignored(ignore)
    if address := _search(where, archives, options, ignored):
        return address
    for place in where, *archives:
        bucket, prefix = _locate_folder(place, options)
        if path := next(_whole_files(bucket, prefix, ignored), None):
            name = path.rstrip("/")
            file = f"{bucket.uri}/{prefix}{name}"
            folder, _, base = file.rpartition("/")
            is_chosen_there = path.endswith("/") or Save(base, 0, "", "").has_checkpoint_name
            remedy = f"pass {folder} to newest()" if "/" in name and is_chosen_there else _saves.renaming(name)
            raise Invalid(
                f"newest() finds no checkpoint with a step and a known extension, but {file} may be a checkpoint, and a job that "
                f"starts again could overwrite it. To resume from that file, load it by its address, or {remedy}. "
                f"If it is no checkpoint, such as initial weights, pass ignore={[*ignored.patterns, name]!r}"
            )
    return None


def _search(where: str, archives: Sequence[str], options: dict[str, Any], ignored: Container[str] = ()) -> str | None:
    """The result of newest(), which also refuses to return None beside a possible checkpoint."""
    best, address = None, None
    for place in where, *archives:
        bucket, prefix = _locate_folder(place, _BRIEF_WAITS | options if best else options)
        _login.warn_of_expiry(bucket)
        try:
            found = _choose(bucket, prefix, best, ignored)
        except Error as error:
            if best is None or isinstance(error, (Denied, Invalid, NotFound)):
                raise
            log.warning("cannot look for a newer checkpoint than %s in %s: %s", address, place, error)
            continue
        if found:
            best, address = found, f"{place.rstrip('/')}/{found.name.rstrip('/')}"
    return address


def mark(where: str, **options: Any) -> None:
    """Records that a folder is a whole checkpoint, by listing its files in `.complete`.

    Call it on one rank, after all ranks have closed their files. Delete `.complete` before you overwrite the folder."""
    bucket, prefix = _locate_folder(where, options)
    files = _files(bucket, prefix)
    files.pop(_MARKER, None)
    if not files:
        raise NotFound(f"{where} has no files, so it cannot be marked as a checkpoint")
    _write_marker(bucket, prefix, files)


def download(where: str | SampleList, to: str | os.PathLike[str], **options: Any) -> str:
    """Copies a checkpoint into the local folder `to`, under its own name, and returns its path there.

    It replaces local files of the same names. Several ranks may download to one folder at the same time.

    If `where` is a frozen data set of objects, such as a published model, or its URI, the result is a folder in `to` that is
    named after its digest. Each file is verified, and only missing or differing files are fetched. It raises Changed if a
    frozen version no longer exists."""
    if looks_like_address(to):
        raise Invalid(f"{to} is an address, but download() writes to a local folder")
    if isinstance(where, SampleList):
        return str(_published.download(where._with_options(options) if options else where, Path(to)))
    if not where:
        raise Invalid("there is no checkpoint to download: newest() returns None until the job has saved one, so check its result")
    check_address(where, needs_scheme=True)
    bucket, name = locate_object(where.rstrip("/"), options)
    if name.endswith(SUFFIX) and name in bucket:
        return str(_published.download(_published.opened(bucket, name), Path(to)))
    recorded = _recorded_files(bucket, f"{name}/")
    base = name.rpartition("/")[2]
    cleaned = set[Path]()
    for rest in [f"/{file}" for file in recorded] or [""]:
        if {"", ".", ".."} & set((base + rest).split("/")):
            raise Invalid(f"{bucket.uri}/{name}{rest} cannot be downloaded, because its name is not a path below {to}")
        if (path := Path(to, base + rest)).parent not in cleaned:
            _replacing.remove_abandoned(path.parent)
            cleaned.add(path.parent)
        _download_file(bucket, name + rest, path)
    return str(Path(to, base))


def _download_file(bucket: Bucket, name: str, path: Path) -> None:
    log.info("downloading %s/%s", bucket.uri, name)
    path.parent.mkdir(parents=True, exist_ok=True)

    def write(file: BinaryIO) -> bool:
        with _streams.reader(bucket, name) as source:
            shutil.copyfileobj(source, file, _COPY_BYTES)
        return True

    _replacing.replace(path, path.parent, write)


def _locate_folder(where: str, options: dict[str, Any]) -> tuple[Bucket, str]:
    check_address(where, needs_scheme=True)
    return locate(where.rstrip("/") + "/", options)


def _files(bucket: Bucket, prefix: str) -> dict[str, int]:
    """The size of each file below a folder."""
    return {e.name[len(prefix) :]: e.size for e in bucket.list(prefix) if not e.name.endswith("/")}


def _recorded_files(bucket: Bucket, prefix: str) -> dict[str, int]:
    """The files that the folder's marker lists, or all if it has none."""
    files = _files(bucket, prefix)
    recorded = _read_marker(bucket, prefix) if _MARKER in files else files
    if not recorded.items() <= files.items():
        raise Changed(f"{bucket.uri}/{prefix[:-1]} lacks files that its {_MARKER} lists: find a whole checkpoint with newest()")
    return recorded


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


def _is_file(bucket: Bucket, name: str) -> bool:
    try:
        return bucket.info(name).size > 0
    except (Denied, NotFound):  # A user's rights may begin below the folder of that name.
        return False


def _listed(bucket: Bucket, prefix: str) -> list[Save]:
    """The saves in a folder. The address of a file is refused, because it would look like an empty folder."""
    saves, name = _saves.listed(bucket, prefix), prefix[:-1]
    if not saves and _saves.is_named_like_checkpoint(name.rpartition("/")[2]):
        if "*" in name or _is_file(bucket, name):
            raise Invalid(f"{bucket.uri}/{name} is a file or a pattern: pass its folder to newest(), or load the file by its address")
        if _saves.has_checkpoint_suffix(name):
            log.warning("chose no checkpoint in %s/%s, which is named like a file: pass its folder to newest()", bucket.uri, name)
    return saves


def _whole_files(bucket: Bucket, prefix: str, ignored: Container[str]) -> Iterator[str]:
    """The paths of whole checkpoint folders, and of whole files that are named like checkpoints, outside the folders that have a step."""
    for page in _saves.pages(bucket, prefix):
        names = {save.name for save in page}
        for save in sorted(page, key=lambda save: save.written, reverse=True):
            at_risk = _saves.folder_at_risk(save.name) or (save if _saves.may_be_overwritten(save.name) else None)
            if at_risk and at_risk.name not in ignored and _flaw(bucket, prefix, at_risk, names) is None:
                yield at_risk.name


def _choose(bucket: Bucket, prefix: str, to_beat: Save | None, ignored: Container[str]) -> Save | None:
    """The newest whole checkpoint of one folder, if it is newer than an earlier folder's. It warns of what it passes over."""
    saves = [save for save in _listed(bucket, prefix) if save.name not in ignored]
    candidates = [save for save in saves if save.is_folder or save.has_checkpoint_name]
    if to_beat and not any(save.may_follow(to_beat) for save in candidates):
        return None
    _saves.add_folder_times(bucket, prefix, saves, ignored)
    names, skipped, chosen = {save.name for save in saves}, set(), None
    for save in _saves.newest_first(candidates):
        if to_beat and not save.may_follow(to_beat):
            break
        if (flaw := _flaw(bucket, prefix, save, names)) is None:
            chosen = save
            break
        log.warning("skipped %s/%s%s, %s", bucket.uri, prefix, save.name, flaw)
        skipped.add(save.name)
    if to_beat and not chosen:  # An archive's times are those of the uploads, so they cannot be compared with another folder's.
        return None
    if to_beat and chosen and to_beat.may_follow(chosen):  # The step and the epoch disagree.
        if chosen.written > to_beat.written:
            _warn_of_others(f"{bucket.uri}/{prefix}", to_beat, [chosen])
        return None
    others = [save for save in saves if save.may_be_checkpoint and save.name not in skipped]
    if others := [save for save in others if not chosen or (save.written > chosen.written and not save.is_copy_of(chosen))]:
        _warn_of_others(f"{bucket.uri}/{prefix}", chosen, others)
    if chosen and (rivals := [save.name for save in candidates if save.rivals(chosen) and save.name not in skipped and save not in others]):
        log.warning(
            "chose the checkpoint %s, but %s/%s has other files of that step: %s. Save each step as one file, or as a folder with mark()",
            chosen.name, bucket.uri, prefix, ", ".join(rivals[:_NAMES_IN_WARNING]))
    return chosen


def _flaw(bucket: Bucket, prefix: str, save: Save, siblings: set[str]) -> str | None:
    if save.is_temporary:
        return "whose name is temporary"
    if save.name.rstrip("/").removesuffix(".ckpt") + "-unfinished" in siblings:
        return "which NeMo has marked as unfinished"
    if save.is_folder:
        return None if _is_whole(bucket, prefix, save.name, siblings) else "which is not a whole checkpoint"
    try:
        return "which is empty or truncated" if _saves.is_truncated(bucket, prefix + save.name, save.size) else None
    except NotFound:
        return "which was deleted after the listing"
    except Denied:  # The caller may list it, and load it with other credentials.
        return None


def _warn_of_others(folder: str, chosen: Save | None, others: list[Save]) -> None:
    latest = sorted(others, key=lambda save: save.written, reverse=True)
    names = ", ".join(save.name for save in latest[:_NAMES_IN_WARNING])
    if len(latest) > _NAMES_IN_WARNING:
        names += f" and {len(latest) - _NAMES_IN_WARNING} more"
    advice = "To resume from one of those, pass its address yourself. Give each checkpoint a step and a known extension, as in step-100.pt or step-100.ckpt"
    if chosen:
        log.warning("chose the checkpoint %s, but %s has possible checkpoints that were written later: %s. %s", chosen.name, folder, names, advice)
    else:
        log.warning("chose no checkpoint in %s, although it has possible ones: %s. %s", folder, names, advice)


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

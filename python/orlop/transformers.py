"""Checkpoints in a bucket for Hugging Face's Trainer, whose `output_dir` can only be a local folder.

    checkpoints = orlop.transformers.Checkpoints("ais://runs/llm", keep=3)
    trainer = Trainer(model, arguments, train_dataset=data, callbacks=[checkpoints])
    trainer.train(resume_from_checkpoint=checkpoints.resume(arguments))
"""

from __future__ import annotations

import json
import re
import shutil
import socket
import uuid
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import torch.distributed as dist
from transformers import TrainerCallback

from . import checkpoints
from ._client import _streams
from ._client._printable import log
from ._saving import _saves
from ._sets import _versions
from .bucket import looks_like_address
from .checkpoints import _MARKER
from .errors import Changed, Error, Exists, Invalid, NotFound, TimedOut

_STATE = "trainer_state.json"
_BEGUN = ".upload.tmp"  # tells an interrupted upload from a checkpoint that was stored in another way
_RUN = ".run"  # names the run that may write the folder
_LOADED_IF_PRESENT = re.compile(
    r"(?:(?:pytorch_|adapter_)?model|(?:adapter_)?config|optimizer|scheduler|scaler|rng_state(?:_\d+)?)"
    r"\.(?:safetensors|bin|pth?|json)(?:\.index\.json)?"
)
_Listing = dict[str, tuple[int, int]]  # each file's time of last change, and its size



class Checkpoints(TrainerCallback):
    """Stores each checkpoint of the Trainer below `where`, and marks it when all ranks have finished.

    The last `keep` checkpoints and the best one are retained, and so are those that still await their replication.
    `keep=None` retains all. `archive` is the folder to which `where` is replicated. `options` are those of `orlop.Bucket`.
    The ranks need no shared file system. A run takes `where` when its training begins, and the next save of an earlier run
    then raises Changed. It supports transformers 4.57 to 5.27."""

    def __init__(self, where: str, *, archive: str | None = None, keep: int | None = 3, **options: Any) -> None:
        if keep is not None and keep < 1:
            raise Invalid("keep must be at least 1, or None to retain all checkpoints")
        self._bucket, self._prefix = checkpoints._locate_folder(where, options)
        self._places = [where, archive] if archive else [where]
        self._keep, self._options = keep, options
        self._run = ""  # what this run has written to _RUN
        self._last_step = 0  # which this run has stored, or from which it has started
        self._earlier: dict[str, _Listing] = {}  # the local checkpoints when training began
        self._has_checked_versions = False

    def resume(self, args: Any) -> str | None:
        """Downloads the newest whole checkpoint into `args.output_dir`, and returns its path, or None if there is none.

        Every rank must call it with its `TrainingArguments`. Each machine gets the whole checkpoint, and the best one too."""
        _check_arguments(args)
        found = _on_ranks(args, self._newest, args.process_index == 0)[0]
        if found is None:
            return None
        _on_ranks(args, lambda: self._download(args, found), args.local_process_index == 0)
        return str(Path(args.output_dir, found.rpartition("/")[2]))

    def on_train_begin(self, args: Any, state: Any, control: Any, **kwargs: Any) -> None:
        _check_arguments(args)
        self._last_step = state.global_step
        self._earlier = {folder.name: _list(folder) for folder in Path(args.output_dir).glob("checkpoint-*")}
        self._run = _on_ranks(args, lambda: self._take_folder(state.global_step), args.process_index == 0)[0]
        # The state has the best checkpoint's path on the previous machine. Transformers 4 expects it to exist, and 5 drops it.
        if (best := _best_step(state)) is not None:
            paths = [path for path in (str(Path(args.output_dir, f"checkpoint-{best}")), state.best_model_checkpoint) if path]
            exist = _on_ranks(args, lambda: [Path(path).is_dir() for path in paths], args.process_index == 0)[0]
            state.best_model_checkpoint = paths[exist.index(True)] if any(exist) else None

    def on_save(self, args: Any, state: Any, control: Any, **kwargs: Any) -> None:
        folder = Path(args.output_dir, f"checkpoint-{state.global_step}")
        prefix, is_first = f"{self._prefix}{folder.name}/", args.process_index == 0
        # This also waits until all ranks have written their files.
        if not _on_ranks(args, lambda: self._begin(prefix, state.global_step), is_first)[0]:
            return
        shares = _divide(_on_ranks(args, lambda: self._list_saved(folder)))
        files = {name: size for share in shares for name, size in share.items()}
        if _STATE not in files:
            raise NotFound(f"{folder} has no {_STATE} of this run, so it is not stored as a checkpoint")
        if is_first and (left := sorted(self._earlier.get(folder.name, {}).keys() - files.keys())):
            log.warning("%s has files of an earlier run, which are not stored: %s", folder, ", ".join(left))
        _on_ranks(args, lambda: self._upload(folder, prefix, shares[args.process_index]))
        _on_ranks(args, lambda: self._commit(prefix, files), is_first)
        self._last_step = state.global_step
        if is_first and self._keep is not None:
            try:
                self._prune(state.global_step, _best_step(state))
            except Error as error:
                log.warning("old checkpoints remain in %s until the next save: %s", self._places[0], error)

    def _newest(self, with_archive: bool = True) -> str | None:
        """The callback writes only folders, so a file beside them, such as the final model, does not stop a run."""
        return checkpoints._search(self._places[0], self._places[1:] if with_archive else [], self._options)

    def _take_folder(self, step: int) -> str:
        """The later of two runs wins, because a lock would block a job that is requeued after a kill."""
        self._check_start(step)  # A refused run must not stop the one that has the folder.
        run = f"{uuid.uuid4().hex} on {socket.gethostname()}"
        self._bucket.put(self._prefix + _RUN, run.encode())
        if self._keep is not None and not self._has_checked_versions:
            self._has_checked_versions = True
            _versions.warn_if_deletes_free_nothing(self._bucket, f"{self._prefix}checkpoint-", f"keep={self._keep}")
        return run

    def _check_run(self) -> None:
        with suppress(NotFound):  # It has expired, so no run has started lately.
            run = self._bucket.get(self._prefix + _RUN).decode(errors="replace")
            if self._run and run != self._run:
                raise Changed(
                    f"this checkpoint is not stored, because a later run ({run}) has taken {self._places[0]}: "
                    "give each run its own folder"
                )

    def _check_start(self, step: int) -> None:
        """Otherwise this run would overwrite another, and a restart would continue that other run."""
        found = self._newest(with_archive=step == 0)
        if found and _saves.step_of(found) > step:
            raise Exists(
                f"training starts at step {step}, but {found} exists: pass resume_from_checkpoint=checkpoints.resume(arguments) "
                "to train(), stop any other run that still saves there, or give this run another folder"
            )
        if step == 0 and (others := [each for each, files in self._stored().items() if _STATE in files and _BEGUN not in files]):
            raise Exists(
                f"training from step 0 would overwrite {self._bucket.uri}/{self._prefix}checkpoint-{max(others)}, which is not "
                "marked as whole: if it is whole, call orlop.checkpoints.mark() on it; otherwise give this run another folder"
            )

    def _download(self, args: Any, found: str) -> None:
        log.warning("resuming from %s", found)
        folder = self._copy_into(args.output_dir, found)
        best = Path(json.loads((folder / _STATE).read_bytes()).get("best_model_checkpoint") or folder).name
        if best == folder.name:
            return
        for place in self._places:
            if checkpoints._is_whole(*checkpoints._locate_folder(place, self._options), f"{best}/", set()):
                self._copy_into(args.output_dir, f"{place.rstrip('/')}/{best}")
                return
        log.warning("the best checkpoint, %s, is no longer in %s", best, " or ".join(self._places))

    def _copy_into(self, output_dir: str, found: str) -> Path:
        """The Trainer would prefer an earlier run's model.safetensors in the local folder to this run's adapter."""
        folder = Path(checkpoints.download(found, output_dir, **self._options))
        own = checkpoints._recorded_files(*checkpoints._locate_folder(found, self._options))
        for path in list(folder.iterdir()):
            if path.name not in own and _LOADED_IF_PRESENT.fullmatch(path.name):
                with suppress(FileNotFoundError):  # Another machine shares the folder.
                    path.replace(f"{path}.earlier")
                    log.warning("renamed %s to %s.earlier, because it is not a part of %s", path, path.name, found)
        return folder

    def _list_saved(self, folder: Path) -> _Listing:
        earlier = self._earlier.get(folder.name, {})
        return {name: stamp for name, stamp in _list(folder).items() if stamp != earlier.get(name)}

    def _begin(self, prefix: str, step: int) -> bool:
        """False if the step is stored. The Trainer can save a step twice, and a second upload would withdraw the first."""
        self._check_run()
        if step == self._last_step and checkpoints._is_whole(self._bucket, self._prefix, f"checkpoint-{step}/", set()):
            return False
        self._bucket.put(prefix + _BEGUN, b"")
        self._bucket.delete(prefix + _MARKER, missing_ok=True)
        return True

    def _commit(self, prefix: str, files: dict[str, int]) -> None:
        self._check_run()
        checkpoints._write_marker(self._bucket, prefix, files)
        self._bucket.delete(prefix + _BEGUN, missing_ok=True)

    def _upload(self, folder: Path, prefix: str, names: dict[str, int]) -> None:
        for name in names:
            log.info("uploading %s", folder / name)
            _streams.upload(self._bucket, prefix + name, partial(self._write, folder / name))

    def _write(self, path: Path, to: Any) -> None:
        with path.open("rb") as file:
            shutil.copyfileobj(file, to, _streams.PART)
        self._check_run()  # before the upload is completed, which could replace a later run's file

    def _stored(self) -> dict[int, list[str]]:
        """The files of each step."""
        stored: dict[int, list[str]] = {}
        for name in self._bucket.names(f"{self._prefix}checkpoint-"):
            if found := re.match(r"checkpoint-([1-9]\d*)/(.*)", name[len(self._prefix) :]):
                stored.setdefault(int(found[1]), []).append(found[2])
        return stored

    def _prune(self, step: int, best: int | None) -> None:
        stored = {each: files for each, files in self._stored().items() if each <= step}
        retained = sorted((each for each, files in stored.items() if _MARKER in files), reverse=True)[: self._keep]
        for old in stored.keys() - {*retained, best}:
            prefix = f"{self._prefix}checkpoint-{old}/"
            if not self._awaits_replication(prefix):
                for name in sorted(stored[old], key=lambda name: name != _MARKER):
                    self._bucket.delete(prefix + name, missing_ok=True)

    def _awaits_replication(self, prefix: str) -> bool:
        try:
            self._bucket.wait_replicated(prefix, timeout=0)
        except TimedOut:
            return True
        except Invalid:  # the folder is not replicated
            pass
        return False


def _check_arguments(args: Any) -> None:
    if looks_like_address(args.output_dir):
        raise Invalid(f"the Trainer takes output_dir={args.output_dir!r} for a local path: name a local folder there")
    if getattr(args, "enable_jit_checkpoint", False):
        raise Invalid("enable_jit_checkpoint saves without telling callbacks, so its checkpoint would not be stored: turn it off")
    if args.world_size > 1 and not dist.is_initialized():
        raise Invalid("Checkpoints requires torch.distributed if there are several ranks")


def _best_step(state: Any) -> int | None:
    path = state.best_model_checkpoint
    return _saves.step_of(path) if path else getattr(state, "best_global_step", None)


def _on_ranks(args: Any, work: Callable[[], Any], takes_part: bool = True) -> list[Any]:
    """Waits for all ranks, and returns their results. If one fails, all raise its error instead of waiting for it."""
    try:
        own = work() if takes_part else None
    except OSError as error:
        own = error
    results = [own] * args.world_size
    if args.world_size > 1:
        dist.all_gather_object(results, own)
    for result in own, *results:
        if isinstance(result, OSError):
            raise result
    return results


def _list(folder: Path) -> _Listing:
    found = {path.relative_to(folder).as_posix(): path.stat() for path in folder.rglob("*") if path.is_file()}
    return {name: (stat.st_ctime_ns, stat.st_size) for name, stat in found.items() if name != _MARKER}


def _divide(listings: list[_Listing]) -> list[dict[str, int]]:
    """Gives each file to one rank that has its newest copy. Other machines can have copies from an interrupted run."""
    shares: list[dict[str, int]] = [{} for _ in listings]
    loads = [0] * len(listings)
    for name in sorted(set().union(*listings)):
        (_, size), _, rank = max((files[name], -loads[rank], rank) for rank, files in enumerate(listings) if name in files)
        shares[rank][name] = size
        loads[rank] += size
    return shares

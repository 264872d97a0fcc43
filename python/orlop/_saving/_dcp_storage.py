"""A writer and a reader for torch.distributed.checkpoint, with which an interrupted save cannot load as a mix of two.

PyTorch overwrites the data files under the old metadata. This writer deletes that metadata first. With
use_collectives=False, no rank waits for that and each has metadata of its own, so the ranks also record which save it is.
If the folder cannot be listed, as in a bucket with one copy while a node is down, the data files get new names instead.
"""

from __future__ import annotations

import contextlib
import copy
import io
import os
import re
import secrets
import uuid
from collections import Counter
from collections.abc import Generator
from dataclasses import replace
from functools import partial
from queue import Queue
from typing import Any

import torch.distributed as dist
from torch.distributed.checkpoint import FileSystemReader, FileSystemWriter
from torch.distributed.checkpoint.filesystem import FileSystemBase
from torch.futures import Future

from .._client import _streams
from .._client._limits import Pool
from ..bucket import _OPTIONS, check_address, locate
from ..checkpoints import _MARKER
from ..errors import Busy, Changed, NotFound, TimedOut, Unreachable
from ._dcp_reading import Loading

_SHARED_ID = "orlop-"
_FAILOVER_SECONDS = 15  # A bucket with redundancy can be listed again sooner.
_UNAVAILABLE = Busy, TimedOut, Unreachable
_saves: Counter[tuple[str, str]] = Counter()


def _shared_save_id(path: str) -> str:
    """An ID that is equal on all ranks, without waiting for them: that of the launch, and a count of its saves."""
    key = f"orlop/launch/{os.environ.get('TORCHELASTIC_RESTART_COUNT', 0)}"
    launch = dist.distributed_c10d._get_default_store().compare_set(key, "", uuid.uuid4().hex).decode()
    _saves[launch, path] += 1
    return f"{_SHARED_ID}{launch}-{_saves[launch, path]}"


def _finished(value: Any) -> Future[Any]:
    future: Future[Any] = Future()
    future.set_result(value)
    return future


def _with_new_names(plans: list[Any]) -> list[Any]:
    """No file of an earlier save is then overwritten, so its metadata stays true until the new metadata replaces it.

    The names keep the form __NUMBER_NUMBER.distcp, by which newest() finds them in the metadata."""
    save = 10**17 + secrets.randbelow(9 * 10**17)
    return [replace(plan, storage_data=replace(plan.storage_data, prefix=f"__{save}{rank}_")) for rank, plan in enumerate(plans)]


class _Folder(FileSystemBase):
    """The folder of one checkpoint, for PyTorch's handling of the metadata. Its paths are addresses."""

    def __init__(self, where: Any, options: dict[str, Any]) -> None:
        self._options = options
        self.init_path(where)

    def init_path(self, path: Any) -> str:
        """PyTorch calls it with a `checkpoint_id`, which replaces the address."""
        check_address(path, needs_scheme=True)
        self.bucket, name = locate(path, self._options)
        self.prefix = name.rstrip("/") + "/" if name else ""
        self.address = f"{self.bucket.uri}/{self.prefix}".rstrip("/")
        self._unnamed: dict[str, bytes] = {}
        return self.address

    def name(self, path: Any) -> str:
        return str(path).removeprefix(f"{self.bucket.uri}/")

    @contextlib.contextmanager
    def create_stream(self, path: Any, mode: str) -> Generator[Any]:
        """PyTorch renames the metadata after writing it. An object appears whole, so it is stored only under its final name."""
        if mode == "rb":
            with _streams.reader(self.bucket, self.name(path)) as file:
                yield file
        else:
            yield (written := io.BytesIO())
            self._unnamed[path] = written.getvalue()

    def rename(self, path: Any, new_path: Any) -> None:
        data = self._unnamed.pop(path)
        _streams.upload(self.bucket, self.name(new_path), lambda file: file.write(data))

    def concat_path(self, path: Any, suffix: str) -> str:
        return f"{path}/{suffix}"

    def mkdir(self, path: Any) -> None:
        _streams.create_if_absent(self.bucket)

    @classmethod
    def validate_checkpoint_id(cls, checkpoint_id: Any) -> bool:
        return isinstance(checkpoint_id, str)

    def exists(self, path: Any) -> bool:
        """PyTorch looks for old metadata to delete before the rename. The upload replaces that anyway, and a bucket with one
        copy could not tell if it has lost a node during the save."""
        return not self._unnamed and self.name(path) in self.bucket

    def rm_file(self, path: Any) -> None:
        self.bucket.delete(self.name(path), missing_ok=True)  # Another rank may have been faster.


class _Stream:
    """In place of the folder, it gives PyTorch the file of an upload."""

    def __init__(self, file: Any) -> None:
        self._file = file

    def create_stream(self, path: Any, mode: str) -> contextlib.nullcontext[Any]:
        return contextlib.nullcontext(self._file)


class Writer(FileSystemWriter):
    fs: Any

    def __init__(self, where: str, **options: Any) -> None:
        folder = _Folder(where, {key: options.pop(key) for key in _OPTIONS if key in options})
        super().__init__(folder.address, **options | {"sync_files": False})  # A stored object is always durable.
        self.fs, self.path = folder, folder.address

    def _write_data(self, planner: Any, file_queue: Queue[Any]) -> Future[Any]:
        """PyTorch has divided the plan into files. Each is an upload, which writes the file again if its parts are lost."""
        store, files = partial(self._store, planner), list(file_queue.queue)
        if self.thread_count == 1:  # on the caller's thread, which has the current CUDA stream
            results = list(map(store, files))
        else:
            with Pool(self.thread_count, thread_name_prefix="orlop-save") as pool:
                results = list(pool.map(store, files))
        return _finished([result for some in results for result in some])

    def _store(self, planner: Any, file: tuple[str, str, list[Any]]) -> list[Any]:
        results: list[Any] = []

        def write(stream: Any) -> None:
            writer, only = copy.copy(self), Queue[Any]()
            writer.fs, writer.thread_count = _Stream(stream), 1
            if self.thread_count > 1:  # PyTorch copies ahead from a GPU only with one thread.
                writer.per_thread_copy_ahead = 0
            only.put(file)
            results[:] = FileSystemWriter._write_data(writer, planner, only).wait()

        _streams.upload(self.fs.bucket, self.fs.name(file[0]), write)
        return results

    def _metadata_exists(self) -> bool:
        """With `overwrite`, PyTorch asks only in order to warn, so the save does not wait for a node that is down."""
        if not self.overwrite:
            return super()._metadata_exists()
        asking = copy.copy(self)
        asking.fs = copy.copy(self.fs)
        asking.fs.bucket = _streams.impatient(self.fs.bucket)
        with contextlib.suppress(*_UNAVAILABLE):
            return FileSystemWriter._metadata_exists(asking)
        return False

    def prepare_global_plan(self, plans: list[Any]) -> list[Any]:
        """It runs before any data is written: on the coordinator, or without collectives on every rank."""
        stale = {_MARKER, ".metadata"}
        if getattr(self, "use_collectives", True):
            may_rename = all(plan.usable for plan in plans)  # A rank that has cached its plan keeps the names in it.
            bucket = _streams.impatient(self.fs.bucket, _FAILOVER_SECONDS) if may_rename else self.fs.bucket
            try:
                present = {entry.name.rpartition("/")[2] for entry in bucket.list(self.fs.prefix, recursive=False)}
            except _UNAVAILABLE:
                if not may_rename:
                    raise
                return _with_new_names(super().prepare_global_plan(plans))
            stale |= {name for name in present if re.fullmatch(r"__\d+\.metadata", name)}
        else:
            stale.add(f"__{self.rank}.metadata")
            if dist.is_initialized():
                self.save_id = _shared_save_id(str(self.path))
        for name in sorted(stale):
            if self.fs.exists(path := f"{self.path}/{name}"):
                self.fs.rm_file(path)
        return super().prepare_global_plan(plans)


class Reader(FileSystemReader):
    fs: Any

    def __init__(self, where: str, _extension_registry: Any = None, **options: Any) -> None:
        folder = _Folder(where, options)
        super().__init__(folder.address, _extension_registry)
        self.fs, self.path = folder, folder.address

    def read_data(self, plan: Any, planner: Any) -> Future[None]:
        def open_file(name: str) -> _streams.Version:
            return _streams.Version(self.fs.bucket, self.fs.prefix + name)

        Loading(planner, self.transforms).run(plan.items, self.storage_data, open_file)
        return _finished(None)

    def read_metadata(self, *args: Any, **kwargs: Any) -> Any:
        own: Any = super().read_metadata(*args, **kwargs)
        if rank := kwargs.get("rank"):
            try:
                first: Any = super().read_metadata(rank=0)
            except NotFound:  # Each rank has a folder of its own, or rank 0 fails by itself.
                return own
            ids = {str(metadata.storage_meta.save_id) for metadata in (own, first)}
            if len(ids) > 1 and any(each.startswith(_SHARED_ID) for each in ids):
                raise Changed(f"{self.path} has ranks 0 and {rank} of different saves, because one was interrupted: load another checkpoint")
        return own

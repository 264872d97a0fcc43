"""Reads and writes objects and training samples in Orlop.

    import orlop

    train = orlop.Bucket("ais://train")
    for sample in train.epoch(train.names(), seed=7, epoch=3):
        image = decode(sample)          # any buffer will do: no copy is made

`orlop.torch` has data sets and checkpoints for PyTorch, `orlop.fs` the file system for fsspec, `orlop.shards` the samples
of WebDataset's archives, and `orlop.corpus` text and tokens for language models. `orlop.checkpoints` finds a job's newest
checkpoint.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from . import _core, _moved, errors
from ._client import _waiting
from ._core import Epoch, Sample
from ._core import version as __version__
from .bucket import Bucket, Entry, Info
from .errors import (
    Busy,
    Changed,
    Damaged,
    Denied,
    Error,
    Exists,
    Invalid,
    NotFound,
    TimedOut,
    Unreachable,
)

# With lazy imports, a module that nobody uses would never run, so the hooks are installed by calls.
_core.set_errors(errors._BY_CODE)
_moved.install()
_waiting.install()

if TYPE_CHECKING:
    from . import checkpoints
    from .frozen import Frozen, freeze
else:

    def __getattr__(name: str) -> Any:
        """These names take most of the time of an import, so they are loaded at their first use."""
        if name in ("checkpoints", "frozen", "shards"):
            return import_module(f"{__name__}.{name}")
        if name in ("Frozen", "freeze"):
            return globals().setdefault(name, getattr(import_module(f"{__name__}.frozen"), name))
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})


__all__ = [
    "Bucket",
    "Busy",
    "Changed",
    "Damaged",
    "Denied",
    "Entry",
    "Epoch",
    "Error",
    "Exists",
    "Frozen",
    "Info",
    "Invalid",
    "NotFound",
    "Sample",
    "TimedOut",
    "Unreachable",
    "__version__",
    "checkpoints",
    "freeze",
]

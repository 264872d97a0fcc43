"""Reads and writes objects and training samples in Orlop.

    import orlop

    train = orlop.Bucket("ais://train")
    for sample in train.epoch(train.names(), seed=7, epoch=3):
        image = decode(sample)          # any buffer will do: no copy is made

`orlop.torch` has data sets and checkpoints for PyTorch, `orlop.fs` the file system for fsspec, `orlop.shards` the samples
of WebDataset's archives, and `orlop.corpus` text and tokens for language models. `orlop.checkpoints` finds a job's newest
checkpoint.
"""

from . import _moved, checkpoints  # noqa: F401 (_moved lets old pickles load)
from ._client import _limits, _printable  # noqa: F401 (these hook into the C extension and the logger)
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
from .frozen import Frozen, freeze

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

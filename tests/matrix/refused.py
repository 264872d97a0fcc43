"""The combinations that Orlop refuses, and the known gaps of those that it accepts.

The matrix test requires that everything listed here is refused with this status and changes
nothing, and that everything else works. docs/reference/feature-matrix.md is generated from these tables: after a
change, run `tests/matrix/features --write`."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection


@dataclasses.dataclass(frozen=True)
class RefusedPair:
    features: tuple[str, str]
    statuses: tuple[int, ...]  # the native API and S3 may differ
    reason: str


@dataclasses.dataclass(frozen=True)
class RefusedOperation:
    """Both APIs refuse these operations in a bucket with this feature."""
    operations: tuple[str, ...]
    feature: str
    status: int
    reason: str


PAIRS = [
    RefusedPair(("cloud", "versioned"), (501,), "Versioning is a setting of the cloud's bucket, which Orlop never changes. "
                "It can be enabled there; Orlop then serves the current version."),
    RefusedPair(("cloud", "locked"), (501,), "Object lock requires versioning."),
    RefusedPair(("cloud", "encrypted"), (501,), "The cloud must get plaintext, or its other clients could not read the object; use the "
                "cloud's default encryption. Encryption of the cached copy alone is not implemented: encrypt the disks."),
]

OPERATIONS = [
    RefusedOperation(("ACL",), "cloud", 501,
                     "A cloud's ACL names the cloud's accounts, not Orlop's users, and a public one would publish the object at "
                     "the cloud's own address. Share such objects with the policy of a bucket that has `backend_bck`."),
    RefusedOperation(("retention", "legal hold"), "cloud", 501,
                     "A lock belongs to a version in the cloud, and Orlop addresses only the current one. Set it with the cloud's tools."),
    RefusedOperation(("lifecycle",), "cloud", 501,
                     "The rules of a cloud's bucket apply to all of its clients, and Orlop never changes that bucket's configuration. "
                     "Set them with the cloud's tools."),
]


@dataclasses.dataclass(frozen=True)
class Gap:
    """Orlop accepts the request, but does less than a user would expect."""
    title: str
    text: str


UPLOADS_HAVE_ONE_COPY = Gap(
    "Unfinished uploads are not mirrored",
    "Unless the bucket has a `redundancy` above 1, the parts of a multipart upload and the pieces of an append "
    "are stored on one disk until the upload is completed. While that disk or its node is down, the upload gets 503. If the disk is "
    "lost or damaged, the client must start the upload again. The existing object is not affected.")
GAPS = [UPLOADS_HAVE_ONE_COPY]


def refused_pair(a: str, b: str) -> RefusedPair | None:
    return next((row for row in PAIRS if set(row.features) == {a, b}), None)


def refused_operation(operation: str, features: Collection[str | None]) -> RefusedOperation | None:
    return next((row for row in OPERATIONS if operation in row.operations and row.feature in features), None)

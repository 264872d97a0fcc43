"""The features that a bucket can have, and the kinds of bucket that they combine into."""

from __future__ import annotations

import dataclasses
import itertools
from collections.abc import Callable

from client import Client, Response
from model import OK
from refused import refused_pair

NODE, DISK, FILE = "node", "disk", "file"  # what an event can take away


@dataclasses.dataclass(frozen=True)
class Feature:
    name: str
    title: str
    setting: str  # for docs/reference/feature-matrix.md
    enable: Callable[[Client], Response] | None  # None: it is chosen when the bucket is created
    survives: frozenset[str] = frozenset()


def properties(**values: object) -> Callable[[Client], Response]:
    return lambda client: client.action("PATCH", "", "set-bprops", values)


def enable_coding(client: Client) -> Response:
    """2+1 requires four targets. With three, the bucket gets 1+1."""
    data = 2 if len(client.ports) >= 4 else 1
    return properties(ec={"enabled": True, "data_slices": data, "parity_slices": 1,
                          "objsize_limit": 50_000})(client)


def enable_versioning(client: Client) -> Response:
    return client.s3("PUT", "", "versioning",
                     "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")


def enable_lock(client: Client) -> Response:
    response = enable_versioning(client)
    if response.status != OK:
        return response
    return client.s3("PUT", "", "object-lock",
                     "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
                     "<DefaultRetention><Mode>COMPLIANCE</Mode><Days>2</Days></DefaultRetention>"
                     "</Rule></ObjectLockConfiguration>")


def enable_encryption(client: Client) -> Response:
    return client.s3("PUT", "", "encryption",
                     "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
                     "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
                     "</Rule></ServerSideEncryptionConfiguration>")


ANYTHING = frozenset({NODE, DISK, FILE})
REDUNDANT = ("replicated", "sliced")  # values of the property `redundancy`
FEATURES = {f.name: f for f in (
    Feature("replicated", "Replicated", "`redundancy=3`", properties(redundancy=3), ANYTHING),
    Feature("sliced", "Sliced", "`redundancy=2+1`, or any other D+P", properties(redundancy="2+1"), ANYTHING),
    Feature("mirrored", "Mirrored", "`mirror.enabled=true mirror.copies=2`",
            properties(mirror={"enabled": True, "copies": 2}), frozenset({DISK, FILE})),
    Feature("coded", "Erasure-coded", "`ec.enabled=true ec.parity_slices=1`", enable_coding,
            ANYTHING),
    Feature("versioned", "Versioned", "the setting `versioning`", enable_versioning),
    Feature("locked", "Locked", "the setting `object-lock`, which requires versioning",
            enable_lock),
    Feature("encrypted", "Encrypted", "the setting `encryption`", enable_encryption),
    Feature("cloud", "Cloud-backed", "a bucket of a cloud, such as `s3://NAME`", None,
            frozenset({NODE, FILE})),
)}


@dataclasses.dataclass(frozen=True)
class Kind:
    """A bucket is created with redundancy=1, whatever the cluster's default, and then gets these."""
    features: tuple[str, ...] = ()
    late: str | None = None  # one more feature, which is enabled during the event
    spread: bool = False  # its data has chunks on all disks of a node

    @property
    def name(self) -> str:
        late = [f"then-{self.late}"] if self.late else []
        return "-".join([*(self.features or ["plain"]), *late, *(["spread"] if self.spread else [])])

    @property
    def has_slices(self) -> bool:
        return "sliced" in (*self.features, self.late)

    @property
    def replicates_uploads(self) -> bool:
        """Whether an upload that begins before the event has more than one copy."""
        return any(name in (*REDUNDANT, "coded") for name in self.features)

    def survives(self, fault: str) -> bool:
        return any(fault in FEATURES[name].survives for name in self.features)


def pairs() -> list[tuple[str, str]]:
    """Every two features. Locked buckets are versioned already, and a bucket has one redundancy."""
    return [pair for pair in itertools.combinations(FEATURES, 2)
            if set(pair) not in ({"versioned", "locked"}, set(REDUNDANT))]


def redundant(kinds: list[Kind]) -> list[Kind]:
    """Erasure coding replaces the redundancy, so it is added only during the event."""
    return [Kind((first, *kind.features), kind.late) for first in REDUNDANT for kind in kinds
            if not any(refused_pair(first, name) for name in kind.features)
            and "coded" not in kind.features]


_OTHERS = [name for name in FEATURES if name not in REDUNDANT]
_SINGLE = [Kind(), *(Kind((name,)) for name in _OTHERS), Kind(late="coded")]
_DOUBLE = [*(Kind(pair) for pair in pairs() if set(pair) <= set(_OTHERS) and not refused_pair(*pair)),
           Kind(late="mirrored"), Kind(late="versioned")]
# Every sample has the basic kinds, and a few of the combined ones.
BASIC = [*_SINGLE, Kind(("replicated",)), Kind(("replicated", "locked")), Kind(("sliced", "versioned"))]
COMBINED = [kind for kind in (*_DOUBLE, Kind(late="replicated"), Kind(late="sliced"),
                              Kind(("replicated",), "sliced"), Kind(("sliced",), "replicated"),
                              Kind(("coded",), "replicated"),
                              *redundant(_SINGLE + _DOUBLE))
            if kind not in BASIC]
# Every sample has one of these.
SPREAD = [Kind(features, spread=True) for features in (("replicated", "versioned"), ("sliced",))]

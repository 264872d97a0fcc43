"""Enables every two features in both orders. Orlop must refuse exactly the pairs in refused.py."""

from __future__ import annotations

from collections.abc import Iterator

from bucket import Bucket, Violation
from kinds import FEATURES, Kind, pairs
from lib.orlop import until
from model import UNAVAILABLE
from refused import refused_pair
from world import World


def try_pair(w: World, seed: str, first: str, second: str) -> Iterator[str]:
    """Yields what is wrong."""
    b = Bucket(Kind((first,)), w.ports, seed, ())
    b.client.bucket = f"{first}-and-{second}"
    w.create(b)
    w.enable(b, first)

    def settings() -> str:
        w.wait_for_metadata()
        return until("HEAD", lambda: b.client.native("HEAD").headers.get("Ais-Bucket-Props"))
    before, row = settings(), refused_pair(first, second)
    if row is None:
        w.enable(b, second)
    else:
        response = until(second, lambda: (r := b.enable(second)).status != UNAVAILABLE and r, despite=AssertionError)
        if response.status not in row.statuses:
            yield f"{response} instead of {row.statuses}"
        if settings() != before:
            yield "the refused request has changed the bucket"
    b.client.close()


def check(w: World, seed: str) -> list[Violation]:
    orders = [order for a, b in pairs() for order in ((a, b), (b, a)) if FEATURES[order[1]].enable]
    return [Violation("new bucket", first, f"enabling {second}", detail)
            for first, second in orders for detail in try_pair(w, seed, first, second)]

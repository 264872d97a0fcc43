"""Contents to store, how two of them differ, and figures of many measurements."""

from __future__ import annotations

import random
import time
from collections.abc import Iterable, Iterator, Sequence


class Bytes:
    """Contents that differ in every place: a line that tells key and generation, then a slice of
    one random pool."""

    def __init__(self, seed: int | str, pool: int = 4 << 20):
        self.pool = random.Random(seed).randbytes(pool)

    def of(self, key: str, gen: int, size: int) -> bytes:
        head = f"{key}:{gen}:{size}\n".encode()
        if size <= len(head):
            return head[:size]
        at = (hash_of(key) * 31 + gen * 7919) % (len(self.pool) // 2)
        body = self.pool[at:at + size - len(head)]
        while len(head) + len(body) < size:
            body += self.pool[:size - len(head) - len(body)]
        return head + body


def hash_of(text: str) -> int:
    """A number of 32 bits that is the same in every run, unlike Python's hash()."""
    value = 0
    for c in text.encode():
        value = (value * 131 + c) & 0xFFFFFFFF
    return value


def describe(data: bytes, want: bytes) -> str:
    """Where two contents differ, for messages."""
    if data == want:
        return "equal"
    shorter = min(len(data), len(want))
    at = next((i for i in range(shorter) if data[i] != want[i]), shorter)
    return (f"{len(data)} bytes instead of {len(want)}, first difference at {at}, "
            f"begins {data[:40]!r}")


def percentile(values: Sequence[float], p: float) -> float:
    """The nearest value; 0 if there are none."""
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * p / 100))] if ordered else 0


def counted[T](items: Iterable[T], total: int, what: str, seconds: float | None = None) -> Iterator[T]:
    """The items in turn, with a line a minute about how far it is. They end early when this much
    time has passed."""
    began = told = time.monotonic()
    for n, item in enumerate(items, 1):
        yield item
        now = time.monotonic()
        if now - told > 60:
            told = now
            minutes = (now - began) / 60
            print(f"  {n:,} of {total:,} {what} after {minutes:.0f} min", flush=True)
        if seconds is not None and now - began > seconds and n < total:
            print(f"  time is over after {n:,} of {total:,} {what}", flush=True)
            return

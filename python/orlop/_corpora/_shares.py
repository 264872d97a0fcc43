"""Which samples of an epoch each rank and worker reads. These are pure functions.

Each step takes the next `world * batch` places of the epoch. A rank's steps go to its workers in the turns in which a
DataLoader asks them. One number, `done`, therefore says how many samples each reader (a worker of a rank) has delivered.

For objects, a place is an index into the epoch's order. A corpus is read in blocks, which readers must not share, so each
reader gets a contiguous part of the order instead. That division is a Deal. A job that resumes with other readers adds a
deal, which divides what the earlier deals have left (docs/design/training.md).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Sequence
from itertools import accumulate
from typing import NamedTuple

Spans = list[range]


class Share(NamedTuple):
    """A rank's part of an order of `n` samples. `done` is the number of samples before the first step."""

    n: int
    rank: int
    world: int
    batch: int
    drop_last: bool
    pad: bool

    def steps(self, done: int) -> int:
        whole, rest = divmod(self.n - done, self.world * self.batch)
        return whole + (not self.drop_last and rest > (0 if self.pad else self.rank))

    def after(self, done: int, steps: int) -> int:
        return min(done + steps * self.world * self.batch, self.n)

    def is_over(self, done: int) -> bool:
        """Whether no rank has a step left."""
        return self._replace(rank=0).steps(done) == 0

    def places(self, done: int, step: int) -> range:
        """The places in the order that this rank reads in a step."""
        first = done + step * self.world * self.batch
        size, larger = divmod(min(self.n - first, self.world * self.batch), self.world)
        if size == 0 and self.rank >= larger:
            padding = (self.rank - larger) % self.n
            return range(padding, padding + 1)
        first += self.rank * size + min(self.rank, larger)
        return range(first, first + size + (self.rank < larger))


class Turns(NamedTuple):
    """Each of the `workers` delivers `length` steps in its turn."""

    workers: int
    length: int

    def items(self, worker: int, steps: int) -> int:
        """How many of the first `steps` steps are this worker's."""
        rounds, rest = divmod(steps, self.workers * self.length)
        return rounds * self.length + min(max(rest - worker * self.length, 0), self.length)

    def step(self, worker: int, item: int) -> int:
        """The step in which the worker delivers its item with this number."""
        rounds, rest = divmod(item, self.length)
        return (rounds * self.workers + worker) * self.length + rest

    def worker(self, step: int) -> int:
        return step // self.length % self.workers


class Deal(NamedTuple):
    """The readers among which the rest of an epoch was divided when `done` samples had been delivered."""

    done: int
    world: int
    batch: int
    workers: int
    turn: int
    lanes: int  # the blocks that a reader interleaves

    def delivered(self, n: int, done: int) -> list[int]:
        """How many samples each reader has delivered when the job is at `done`. Padding is not counted."""
        turns = Turns(self.workers, self.turn)
        steps, rest = divmod(done - self.done, self.world * self.batch)
        counts = [turns.items(w, steps) * self.batch for w in range(self.workers)] * self.world
        for rank in range(min(self.world, rest)):
            places = Share(n, rank, self.world, self.batch, False, False).places(self.done, steps)
            counts[rank * self.workers + turns.worker(steps)] += len(
                range(places.start, min(places.stop, done))
            )
        return counts

    def worker_at(self, done: int) -> int:
        """The worker whose turn it is."""
        return Turns(self.workers, self.turn).worker((done - self.done) // (self.world * self.batch))


def with_deal(earlier: Iterable[Sequence[int]], new: Deal) -> list[Deal]:
    """The deals of a pass. The same readers continue their deal, and so read what an unbroken run would."""
    deals = [Deal(*deal) for deal in earlier if deal[0] < new.done] or [new._replace(done=0)]
    between_turns = (new.done - deals[-1].done) % (new.world * new.batch * new.turn) == 0
    return deals if deals[-1][1:] == new[1:] and between_turns else [*deals, new]


class Progress(NamedTuple):
    """For each reader of a deal, the number of samples that it was given and that it has delivered."""

    given: list[int]
    delivered: list[int]
    lanes: int


def progress(deals: Sequence[Deal], n: int, done: int) -> list[Progress]:
    ends = [*(deal.done for deal in deals[1:]), done]
    return [Progress(d.delivered(n, n), d.delivered(n, end), d.lanes) for d, end in zip(deals, ends)]


def in_proportion(n: int, sizes: Sequence[int], offset: int) -> list[int]:
    """Divides n, which is at most the sum of the sizes, in proportion to them. `offset` decides the rounding."""
    total = sum(sizes)
    assert n <= total
    ends = [(n * end + offset % total) // total if n else 0 for end in accumulate(sizes, initial=0)]
    return [end - start for start, end in zip(ends, ends[1:])]


def length(spans: Spans) -> int:
    return sum(map(len, spans))


def cut(spans: Spans, sizes: Iterable[int]) -> list[Spans]:
    """Consecutive parts of these sizes, and then the rest."""
    rest = deque(filter(None, spans))
    parts: list[Spans] = []
    for size in sizes:
        parts.append([])
        while size:
            span = rest.popleft()
            if len(span) > size:
                rest.appendleft(span[size:])
            parts[-1].append(span[:size])
            size -= len(span[:size])
    return [*parts, list(rest)]


def after_round_robin(lanes: list[Spans], taken: int) -> list[Spans]:
    """What is left after `taken` samples were taken from the lanes in turn. The lane that is next comes first."""
    while (lanes := [lane for lane in lanes if lane]) and taken >= len(lanes):
        rounds = min(taken // len(lanes), *map(length, lanes))
        taken -= rounds * len(lanes)
        lanes = [cut(lane, [rounds])[1] for lane in lanes]
    return lanes[taken:] + [cut(lane, [1])[1] for lane in lanes[:taken]]

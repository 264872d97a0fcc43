"""Each sample arrives once, however Samples is wrapped, divided and resumed."""

import datetime
import gzip
import io
import random
import resource
import warnings
from functools import partial
from itertools import islice

import pytest
import torch
from corpora import SEED, frozen, jsonl, numbers, parquet, rows
from torch.utils.data import ChainDataset, DataLoader, IterableDataset
from torchdata.stateful_dataloader import StatefulDataLoader
from training import number

from orlop._loader import _frameworks
from orlop.corpus import mix
from orlop.torch import Samples

pytestmark = pytest.mark.filterwarnings(
    "ignore:This DataLoader will create",
    "ignore:a wrapped Samples resumes",
    "error:Samples.advance.. has counted",
    "error:Samples cannot resume",
)


class Forwarding(IterableDataset):
    def __init__(self, *parts):
        self.parts = parts

    def __iter__(self):
        for part in self.parts:
            yield from part

    def state_dict(self):
        return {i: part.state_dict() for i, part in enumerate(self.parts)}

    def load_state_dict(self, state):
        for i, part in enumerate(self.parts):
            part.load_state_dict(state[i])


class Packing(Forwarding):
    """Takes a varying number of samples for each item, so its workers drift apart."""

    def __iter__(self):
        item = []
        for sample in super().__iter__():
            item += sample
            if sum(sample) % 3 == 0:
                yield item
                item = []
        if item:
            yield item


class Repeating(Forwarding):
    def __iter__(self):
        while True:
            yield from super().__iter__()


def joined(lists):
    return [n for part in lists for n in part]


def listed(sample, plus=0):
    return [number(sample) + plus]


def forked(workers):
    """For workers that must inherit the test's patches or warning filters."""
    return {"num_workers": workers, "multiprocessing_context": "fork" if workers else None}


# How to wrap two data sets, and whether the number of ranks may change.
WRAPPERS = {
    "advance": (lambda a, b: Forwarding(a), True),
    "bare": (lambda a, b: a, True),
    "forwarding": (lambda a, b: Forwarding(a), True),
    "packing": (lambda a, b: Packing(a), False),
    "sum": (lambda a, b: b + a, False),
    "own chain": (lambda a, b: Forwarding(b, a), False),
}


@pytest.mark.parametrize("wrapper", WRAPPERS)
def test_each_sample_arrives_once(corpora, filled, wrapper, request):
    """Source × wrapper × ranks × workers × point of resumption, in the first or second epoch. Ranks run one by one."""
    rng, names = random.Random(f"{SEED} {wrapper}"), filled.names()
    wrap, elastic = WRAPPERS[wrapper]
    cases = [(source, 0) for source in ("names", *corpora)]
    for _ in range(10 if request.config.option.long else 1):
        cases += [(rng.choice(["names", "names", *corpora]), rng.choice([2, 2, 3]))]
    for source, workers in cases:
        corpus, expected = corpora.get(source, (None, list(range(77))))
        if wrapper in ("sum", "own chain"):
            expected = [*range(-13, 0), *expected]
        batch, own_batches, epoch = rng.randint(1, 4), rng.random() < 0.5, rng.randrange(2)
        seen, states, runs, world = [], [], [], rng.randint(1, 2 if workers else 3)
        for steps in rng.randint(1, 8), rng.randint(1, 3), None:
            if elastic:
                world = rng.randint(1, 3)
            if wrapper == "advance" and workers:
                workers = rng.randint(1, 3)
            runs.append((world, workers, steps))
            saved, states = states, []
            for rank in range(world):
                options = {"rank": rank, "world": world, "pad": False, "collate": joined}
                options["batch_size"] = batch if own_batches else None
                a = Samples(filled, names[:77], decode=listed, **options)
                a = Samples(corpus, decode=numbers, **options) if corpus else a
                b = Samples(filled, names[:13], decode=partial(listed, plus=-13), **options)
                loader = (DataLoader if wrapper == "advance" else StatefulDataLoader)(
                    wrap(a, b),
                    batch_size=1 if own_batches else batch,
                    collate_fn=joined,
                    num_workers=workers,
                    multiprocessing_context=("fork", "forkserver")[len(runs) % 2] if workers else None,
                    persistent_workers=workers > 0 and rng.random() < 0.5,
                )
                holder = a if wrapper == "advance" else loader
                if saved:
                    holder.load_state_dict(saved[0 if elastic else rank])
                elif epoch:
                    list(loader)
                if not saved or not saved[0 if elastic else rank].get("_iterator_finished"):
                    for item in islice(loader, steps):
                        seen += item
                        if wrapper == "advance":
                            a.advance(1 if own_batches else batch)
                    states.append(holder.state_dict())
                else:
                    states.append(saved[0 if elastic else rank])
        assert sorted(seen) == expected, (source, batch, own_batches, epoch, runs)


@pytest.mark.parametrize("workers", [0, 2])
@pytest.mark.parametrize("wrap,stateful", [(Repeating, False), (Repeating, True), (Forwarding, True)])
def test_a_resumed_run_equals_an_unbroken_one(corpora, wrap, stateful, workers):
    def run(state, steps):
        data, seen = Samples(corpora["lines"][0], batch_size=15, decode=numbers, collate=joined), []
        loader = (StatefulDataLoader if stateful else DataLoader)(wrap(data), batch_size=None, num_workers=workers)
        holder = loader if stateful else data
        if state:
            holder.load_state_dict(state)
        while len(seen) < steps:
            for batch in islice(loader, steps - len(seen)):
                seen.append(batch)
                if not stateful:
                    data.advance()
        return seen, holder.state_dict()

    seen, state = [], None
    for steps in 6, 2, 6, 7:  # an epoch has 7
        more, state = run(state, steps)
        seen += more
    assert seen == run(None, 21)[0]
    assert sorted(joined(seen[7:14])) == list(range(101)) and seen[:7] != seen[7:14]


def test_ranks_of_a_corpus_take_the_same_number_of_steps(corpora):
    ranks = [list(Samples(corpora["lines"][0], batch_size=5, rank=r, world=4)) for r in range(4)]
    assert [len(batches) for batches in ranks] == [6] * 4
    assert {int(n) for batch in joined(ranks) for n in batch["n"]} == set(range(101))


def test_a_frozen_set_of_tokens_gives_tensors(corpora, node):
    batches = list(Samples("ais://corpora/tokens.frozen", window=4, batch_size=45, shuffle=False, endpoint=node.url))
    assert torch.equal(torch.stack(batches), torch.arange(1000, 1360).view(2, 45, 4))
    plain, decoded = (Samples(corpora["tokens"][0], batch_size=11, rank=3, world=4, **o) for o in ({}, {"decode": abs}))
    assert [(b.dtype, b.tolist()) for b in plain] == [(torch.int64, b.tolist()) for b in decoded]


@pytest.mark.parametrize("unit,name,write", [("rows", "a.parquet", parquet), ("lines", "a.jsonl", jsonl)])
def test_rows_are_collated_by_column(bucket, unit, name, write):
    day = datetime.date(2020, 1, 2) if unit == "rows" else "2020-01-02"
    table = [
        {"ids": [1, 2, 3], "ragged": [1], "n": 1, "null": 1, "tags": ["a", "b"], "day": day, "meta": {"x": [0.5]}},
        {"ids": [4, 5, 6], "ragged": [2, 3], "n": 2, "null": None, "tags": ["c", "d"], "day": day, "meta": {"x": [2.0]}},
    ]
    where = frozen(bucket, unit, {name: write(table)})
    (batch,) = Samples(where, batch_size=2, shuffle=False)
    assert batch["n"].tolist() == [1, 2] and batch["meta"]["x"].tolist() == [[0.5], [2.0]]
    assert [ids.tolist() for ids in batch["ragged"]] == [[1], [2, 3]]
    assert (batch["null"], batch["tags"], batch["day"]) == ([1, None], [["a", "b"], ["c", "d"]], [day, day])
    (decoded,) = Samples(where, batch_size=2, shuffle=False, decode=dict)
    (by_loader,) = DataLoader(Samples(where, columns=["ids"], shuffle=False), batch_size=2)
    assert batch["ids"].tolist() == decoded["ids"].tolist() == by_loader["ids"].tolist() == [[1, 2, 3], [4, 5, 6]]


def test_columns_keep_their_types(bucket):
    import pyarrow  # If it is imported first, it loads a libstdc++ that is too old for conda-forge's PyTorch.

    hashes, floats = [2**63 + 12345, 2**60 + 1], pyarrow.list_(pyarrow.float32())
    columns = {
        "hash": (hashes, pyarrow.uint64(), torch.uint64),
        "score": ([0.5, 2], pyarrow.float32(), torch.float32),
        "vector": ([[0.5, 2], [1, 3]], floats, torch.float32),
        "fixed": ([[0.5, 2], [1, 3]], pyarrow.list_(pyarrow.float16(), 2), torch.float16),
        "matrix": ([[[0.5]], [[2]]], pyarrow.list_(floats), torch.float32),
        "ids": ([[1], [2]], pyarrow.list_(pyarrow.int16()), torch.int64),
    }
    table = pyarrow.table({name: pyarrow.array(values, kind) for name, (values, kind, _) in columns.items()})
    pyarrow.parquet.write_table(table, file := io.BytesIO())
    where = frozen(bucket, "rows", {"a": file.getvalue()})
    for (batch,) in Samples(where, batch_size=2, shuffle=False), DataLoader(Samples(where, shuffle=False), 2):
        assert {k: (v.tolist(), v.dtype) for k, v in batch.items()} == {k: (c[0], c[2]) for k, c in columns.items()}
    (decoded,) = Samples(where, batch_size=2, shuffle=False, decode=dict)
    assert decoded["hash"].tolist() == hashes


def test_a_ragged_batch_takes_few_descriptors(bucket):
    table = [{"ids": [n] * (n % 5) if n % 7 else None} for n in range(3000)]
    data = Samples(frozen(bucket, "rows", {"a": parquet(table)}), batch_size=3000, shuffle=False)
    limit = lambda _: resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
    (batch,) = DataLoader(data, batch_size=None, worker_init_fn=limit, timeout=200, **forked(1))
    assert [{"ids": ids.tolist() if torch.is_tensor(ids) else ids} for ids in batch["ids"]] == table
    assert len({ids.untyped_storage().data_ptr() for ids in batch["ids"] if torch.is_tensor(ids)}) == 1


@pytest.mark.parametrize("stateful", [False, True])
def test_a_run_adds_a_corpus(corpora, stateful):
    (lines, expected), (table, _) = corpora["lines"], corpora["rows"]
    data, seen = Samples(lines, batch_size=7, seed=5, decode=numbers, collate=joined), []
    loader = (StatefulDataLoader if stateful else DataLoader)(data, batch_size=None, num_workers=2)
    for batch in islice(loader, 5):
        seen += batch
        if not stateful:
            data.advance()
    both = mix([table, lines], [1, 3], after=(lines, (loader if stateful else data).state_dict()))
    seen += [row["n"] for row in Samples(both) if row["n"] in expected]
    assert sorted(seen[:101]) == expected


class Zipping(Forwarding):
    def __iter__(self):
        return zip(*self.parts)


@pytest.mark.filterwarnings("error:Samples repeats")
@pytest.mark.parametrize("workers", [0, 2])
def test_an_early_end_is_reported_when_the_next_pass_begins(filled, workers):
    data = Samples(filled, decode=number)
    loader = DataLoader(Zipping(data, range(8)), batch_size=4, **forked(workers))
    first = [batch.tolist() for batch, _ in loader]
    data.set_epoch(1)
    assert [batch.tolist() for batch, _ in loader] != first
    with pytest.raises(UserWarning, match="ended early: call its set_epoch"):
        list(islice(loader, max(workers, 1)))


@pytest.mark.filterwarnings("error:Samples repeats")
def test_a_look_is_no_early_end_but_a_break_is(filled):
    loader = DataLoader(Samples(filled, decode=number), batch_size=4)
    next(iter(loader))
    list(islice(loader, 3))
    with pytest.raises(UserWarning, match="ended early"):
        next(iter(loader))


@pytest.mark.parametrize("source", ["names", "mixed"])
def test_an_explicit_position_does_not_depend_on_the_caller(corpora, filled, source, monkeypatch):
    monkeypatch.setattr(_frameworks, "_frames", lambda *modules: iter(()))
    where, expected = corpora.get(source, (filled, list(range(500))))
    options = {"batch_size": 7, "pad": False, "collate": joined}
    options["decode"] = numbers if source in corpora else listed
    seen, state = [], None
    for world, workers, steps in (2, 2, 3), (3, 0, 2), (1, 3, None):
        for rank in range(world):
            data = Samples(where, rank=rank, world=world, **options)
            if state:
                data.load_state_dict(state)
            data.set_epoch(3)
            for batch in islice(DataLoader(Forwarding(data), batch_size=None, **forked(workers)), steps):
                seen += batch
                data.advance()
        state = data.state_dict()
    assert sorted(seen) == expected


@pytest.mark.parametrize("stop", [2, 5, None])
@pytest.mark.parametrize("own,loaders,workers,steps", [(16, 1, 0, 16), (None, 4, 0, 1), (2, 3, 0, 1), (2, 3, 2, 3)])
def test_another_unit_and_batches_of_batches_resume_exactly(corpora, own, loaders, workers, steps, stop):
    corpus, expected = corpora["lines"]
    data, resumed = (Samples(corpus, batch_size=size, decode=numbers, collate=joined) for size in (own, None))
    seen = []
    for batch in islice(DataLoader(data, batch_size=loaders, collate_fn=joined, num_workers=workers), stop):
        seen += batch
        data.advance(steps)
    resumed.load_state_dict(data.state_dict())
    assert sorted(seen + joined(resumed)) == expected


def test_a_loop_that_buffers_or_skips_keeps_its_count(filled):
    data = Samples(filled, batch_size=2, decode=number)
    batches = iter(data)
    for _ in range(3):
        for _ in list(islice(batches, 8)):
            data.advance()
    assert data.state_dict()["done"] == 48
    next(batches)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        data.advance(10)
    assert data.done == 68


def test_what_cannot_be_exact_is_said(filled):
    with pytest.warns(UserWarning, match="within ChainDataset: give"):
        next(iter(StatefulDataLoader(ChainDataset([Samples(filled)]))))

    def packed(world):
        data = Samples(filled, decode=listed, rank=0, world=world)
        return StatefulDataLoader(Packing(data), batch_size=None, num_workers=2)

    first, second = packed(1), packed(2)
    list(islice(first, 9))
    second.load_state_dict(first.state_dict())
    with pytest.raises(ValueError, match="only with the same number of ranks"):
        list(second)


@pytest.mark.parametrize(
    "batch_size,wrap,options,steps,message",
    [
        (4, Forwarding, {"num_workers": 2}, 4, "samples more"),
        (None, Forwarding, {"batch_size": 4, "num_workers": 2}, 1, "samples fewer"),
        (None, Packing, {}, 1, "samples fewer"),
        (None, Packing, {"num_workers": 2}, 3, "regrouped"),
        (2, Forwarding, {"batch_size": 2, "num_workers": 2}, 2, "regrouped"),
        (2, Forwarding, {"in_order": False, "num_workers": 2}, 1, "reordered"),
    ],
)
def test_a_position_that_differs_from_what_was_read_warns(filled, batch_size, wrap, options, steps, message):
    data = Samples(filled, batch_size=batch_size, shuffle=False, decode=listed)
    with pytest.warns(UserWarning, match="Samples.advance.. has counted|Samples cannot resume"):
        for _ in islice(DataLoader(wrap(data), **options), 20):
            data.advance(steps)
    with pytest.warns(UserWarning, match=message):
        data.state_dict()


def test_prefetching_and_a_look_at_a_batch_do_not_warn(filled):
    data = Samples(filled, decode=number)
    for step, _ in zip(range(1, 30), DataLoader(data, batch_size=4, num_workers=2, prefetch_factor=9)):
        data.advance(4)
        if step in (10, 15):
            next(iter(data))
        assert data.state_dict()["done"] == 4 * step


@pytest.mark.filterwarnings("ignore:StatefulDataLoader cannot save")
@pytest.mark.parametrize("workers", [0, 2])
@pytest.mark.parametrize("chained", [False, True])
def test_the_loader_states_of_earlier_releases(filled, workers, chained):
    """They have no cursor, and those of `a + b` have no position at all."""

    def earlier(state):
        return {k: earlier(v) if isinstance(v, dict) else v for k, v in state.items() if k not in ("cursor", "deals")}

    def make(chain):
        a, b = (Samples(filled, decode=number, seed=seed) for seed in (1, 2))
        return StatefulDataLoader(chain(a, b) if chained else a, batch_size=50, collate_fn=list, num_workers=workers)

    first, second = make(lambda *both: ChainDataset(both)), make(lambda a, b: a + b)
    batches = iter(first)
    list(islice(batches, 3))
    second.load_state_dict(earlier(first.state_dict()))
    assert list(second) == list(batches)


@pytest.fixture
def datasets(monkeypatch, tmp_path):
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("HF_HOME", str(tmp_path))
    import datasets

    return datasets


def generate(bucket, parts):
    for names in parts:
        yield from ({"n": n} for n in Samples(bucket, names, decode=number))


@pytest.mark.parametrize("method", ["fork", "forkserver"])
def test_within_a_hugging_face_data_set(datasets, filled, method):
    for shards in 1, 3:
        parts = [filled.names()[i:60:shards] for i in range(shards)]
        data, epochs = datasets.IterableDataset.from_generator(generate, gen_kwargs={"bucket": filled, "parts": parts}), []
        for epoch in range(2):
            data.set_epoch(epoch)
            epochs.append([row["n"] for row in DataLoader(data, batch_size=None, num_workers=2, multiprocessing_context=method)])
        assert epochs[0] != epochs[1] and sorted(epochs[0]) == sorted(epochs[1]) == list(range(60))


def test_datasets_streams_compressed_files(datasets, node, bucket):
    import orlop.fs  # noqa: F401

    bucket.put("a.jsonl.gz", gzip.compress(jsonl(rows(0, 9))))
    options = {"split": "train", "streaming": True, "storage_options": {"endpoint": node.url}}
    assert list(datasets.load_dataset("json", data_files=f"{bucket.uri}/a.jsonl.gz", **options)) == rows(0, 9)


class OneWorker(Forwarding):
    def __iter__(self):
        if torch.utils.data.get_worker_info().id == self.worker:
            yield from super().__iter__()


def test_workers_do_not_join_an_abandoned_pass_with_the_same_seed(filled):
    """accelerate abandons a pass in prepare(), and load_state() makes PyTorch draw its seed again."""

    def read(data, epoch, worker):
        wrapped, seed = OneWorker(data), torch.Generator().manual_seed(1)
        wrapped.worker = worker
        data.set_epoch(epoch)
        return list(DataLoader(wrapped, batch_size=None, num_workers=2, generator=seed))

    used, fresh = (Samples(filled, filled.names()[:20], decode=number) for _ in range(2))
    read(used, epoch=0, worker=1)
    assert read(used, epoch=1, worker=0) == read(fresh, epoch=1, worker=0)

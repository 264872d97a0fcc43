"""An evaluation gets each good sample once, and resumes exactly although steps are left out."""

import json
import random
import re
from itertools import islice

import pytest
from corpora import SEED, frozen, jsonl
from torch.utils.data import DataLoader, IterableDataset
from torchdata.stateful_dataloader import StatefulDataLoader

import orlop
from orlop.torch import Samples

COUNT = 90
BAD = {0, 1, 2, 3, 4, *random.Random(SEED).sample(range(COUNT), 20), 40, 41, 42, 43, 87, 88, 89}
GOOD = sorted(set(range(COUNT)) - BAD)


def decode(sample):
    if (n := sample["n"] if isinstance(sample, dict) else int(sample.name[1:])) in BAD:
        raise ValueError("the picture is damaged")
    return n


def flat(batches):
    return [int(n) for batch in batches for n in batch]


@pytest.fixture(params=["objects", "lines"])
def samples(request, filled, bucket):
    lines = {"a.jsonl": jsonl({"n": n} for n in range(COUNT))}
    where = (filled, filled.names()[:COUNT]) if request.param == "objects" else (frozen(bucket, "lines", lines),)
    return lambda **how: Samples(*where, **{"decode": decode, "shuffle": False, "pad": False, "skip_bad": True, **how})


@pytest.mark.parametrize("workers, own, theirs", [(0, None, 4), (0, 2, None), (3, None, 4), (2, 2, None)])
def test_one_rank_repeats_nothing_and_resumes(samples, workers, own, theirs, recwarn):
    def opened():
        data = samples(batch_size=own)
        return data, DataLoader(data, batch_size=theirs, num_workers=workers)

    data, loader = opened()
    batches, states = [], []
    for batch in loader:
        batches.append(batch.tolist())
        data.advance(theirs or 1)
        states.append(json.loads(json.dumps(data.state_dict())))
    assert sorted(flat(batches)) == GOOD and data.skipped == len(BAD)
    assert sorted(flat(loader)) == GOOD and data.epoch == 1

    for stop in 1, len(batches) // 2, len(batches) - 2:
        data, loader = opened()
        data.load_state_dict(states[stop - 1])
        for batch in islice(loader, 1):
            assert batch.tolist() == batches[stop]
            data.advance(theirs or 1)
        assert sorted(flat(loader)) == sorted(flat(batches[stop + 1 :]))
    assert [str(w.message) for w in recwarn if "Samples" in str(w.message)] == []


@pytest.mark.parametrize("workers", [0, 2])
def test_one_process_evaluates_each_good_sample_once_by_default(samples, workers):
    data, resumed = samples(pad=True), samples(pad=True)
    assert sorted(flat(DataLoader(data, batch_size=8, num_workers=workers))) == GOOD
    seen = []
    for batch in islice(DataLoader(data, batch_size=8, num_workers=workers), 3):
        seen += batch.tolist()
        data.advance(8)
    resumed.load_state_dict(data.state_dict())
    assert sorted(seen + flat(DataLoader(resumed, batch_size=8, num_workers=workers))) == GOOD
    assert len(list(samples(pad=True, shuffle=True))) == COUNT


def test_a_stateful_loader_resumes(samples):
    first, second = (StatefulDataLoader(samples(), batch_size=4, num_workers=2) for _ in range(2))
    seen = flat(islice(first, 5))
    second.load_state_dict(first.state_dict())
    assert sorted(seen + flat(second)) == GOOD


def test_several_ranks_keep_their_steps_equal_unless_told(samples, caplog):
    padded = [list(samples(rank=rank, world=2)) for rank in range(2)]
    assert list(map(len, padded)) == [COUNT // 2] * 2
    assert sum(map(int, re.findall(r"repeated (\d+) good samples", caplog.text))) == len(BAD)

    seen, states = [], []
    for rank in range(4):  # which do not divide the samples evenly
        data, resumed = (samples(rank=rank, world=4, pad=True, exactly_once=True) for _ in range(2))
        for n in islice(data, 7):
            seen.append(n)
            data.advance()
        states.append(data.state_dict())
        resumed.load_state_dict(states[-1])
        seen += resumed
    assert sorted(seen) == GOOD
    resumed.load_state_dict(states[0])
    with pytest.raises(ValueError, match="only on the rank that saved it"):
        list(resumed)


def test_only_bad_samples_are_an_error(filled):
    with pytest.raises(orlop.Error, match="none of 3 samples"):
        list(Samples(filled, filled.names()[:3], decode=decode, skip_bad=True, exactly_once=True))
    with pytest.raises(ValueError, match="drop_last"):
        Samples(filled, exactly_once=True, drop_last=True)


def test_a_wrapper_that_repeats_the_data_set_is_told_that_advance_is_inexact(filled):
    data = Samples(filled, filled.names()[:COUNT], decode=decode, skip_bad=True, pad=False)

    class Endless(IterableDataset):
        def __iter__(self):
            while True:
                yield from data

    for _ in islice(DataLoader(Endless(), batch_size=None), COUNT):
        data.advance()
    with pytest.warns(UserWarning, match="cannot follow the bad samples"):
        data.state_dict()

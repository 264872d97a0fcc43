"""names_of_step() returns what a DataLoader has delivered in that step."""

from itertools import islice
from operator import attrgetter

import pytest
from torch.utils.data import DataLoader

from orlop.corpus import mix
from orlop.torch import Samples

FIRST_ROWS = {"a.jsonl": 0, "b.jsonl.gz": 40, "c.jsonl.zst": 75, "a.parquet": 200, "b.parquet": 260}
FIRST_TOKENS = {"a.npy": 1000, "b.raw": 1120, "c.bin": 1240}


def number_in(sample):
    return sample["n"] if isinstance(sample, dict) else int(sample[0]) if hasattr(sample, "dtype") else int(bytes(sample))


def number_of(name):
    """Each sample of the test corpora holds a number that follows from its file and row."""
    if not isinstance(name, tuple):
        return int(name.rpartition("/")[2]) if isinstance(name, str) else int(name[0])
    file, row = name[0].rpartition("/")[2], name[1]
    return FIRST_ROWS[file] + row if file in FIRST_ROWS else FIRST_TOKENS[file] + 4 * row


@pytest.mark.parametrize("workers, own, theirs", [(0, 8, None), (3, 8, None), (2, None, 8)])
def test_corpora(corpora, workers, own, theirs):
    corpus = mix([corpora["mixed"][0], corpora["subset"][0].map(dict)])
    data = Samples(corpus, batch_size=own, seed=5, decode=number_in, rank=1, world=2)
    data.set_epoch(3)
    batches = [batch.tolist() for batch in DataLoader(data, batch_size=theirs, num_workers=workers)]
    job = {"epoch": 3, "rank": 1, "world": 2, "workers": workers, "loader_batch_size": theirs}
    alone = Samples(corpus, batch_size=own, seed=5)
    assert [list(map(number_of, alone.names_of_step(step, **job))) for step in range(len(batches))] == batches
    with pytest.raises(IndexError, match=f"has {len(batches)} steps"):
        alone.names_of_step(len(batches), **job)


def test_objects(filled):
    data = Samples(filled, batch_size=16, seed=2, decode=attrgetter("name"), rank=2, world=3)
    batches = list(DataLoader(data, batch_size=None, num_workers=2))
    assert [data.names_of_step(step, epoch=0, rank=2, world=3, workers=2) for step in range(len(batches))] == batches


def test_a_job_that_resumed_with_other_workers(corpora):
    first, second = (Samples(corpora["lines"][0], batch_size=4, decode=number_in) for _ in range(2))
    for _ in islice(DataLoader(first, batch_size=None, num_workers=2), 5):
        first.advance()
    second.load_state_dict(state := first.state_dict())
    batches = [batch.tolist() for batch in second]
    assert [list(map(number_of, first.names_of_step(step, after=state, rank=0, world=1, workers=0))) for step in range(len(batches))] == batches

"""How Samples divides an epoch, when it begins the next one, and what it does with bad samples."""

import copy
import errno
import itertools
import pickle
import random

import numpy
import pandas
import pyarrow
import pytest
from torch.utils.data import DataLoader, IterableDataset
from torchdata.stateful_dataloader import StatefulDataLoader
from training import number

import orlop
from lib.orlop import until
from orlop._corpora._shares import Share
from orlop.corpus import load
from orlop.torch import Objects, Samples


def flat(batches):
    return [int(n) for batch in batches for n in batch]


def test_shares():
    rng = random.Random(1)
    for _ in range(3000):
        n, world, batch = rng.randint(1, 60), rng.randint(1, 7), rng.randint(1, 9)
        done, drop_last, pad = rng.randint(0, n), rng.random() < 0.3, rng.random() < 0.7
        shares = [Share(n, rank, world, batch, drop_last, pad) for rank in range(world)]
        steps = [[s.places(done, step) for step in range(s.steps(done))] for s in shares]
        places = sorted(p for rank in steps for step in rank for p in step)
        rest = (n - done) % (world * batch)
        assert all(1 <= len(step) <= batch for rank in steps for step in rank)
        if pad or drop_last:
            assert len({len(rank) for rank in steps}) == 1
        if drop_last:
            assert places == list(range(done, n - rest))
        elif pad and 0 < rest < world:
            assert set(places) >= set(range(done, n)) and len(places) == n - done + world - rest
        else:
            assert places == list(range(done, n))


@pytest.mark.parametrize("workers", [0, 3])
def test_workers_change_neither_order_nor_length(filled, workers):
    options = {"decode": number, "rank": 1, "world": 3}
    alone = list(Samples(filled, **options))
    loader = DataLoader(Samples(filled, **options), batch_size=16, num_workers=workers)
    batches = list(loader)
    assert flat(batches) == alone and len(alone) == 167
    assert len(batches) == len(loader)


def test_in_order_and_exact(filled):
    ranks = [
        Samples(filled, decode=number, shuffle=False, pad=False, rank=r, world=3) for r in range(3)
    ]
    assert [list(data) for data in ranks] == [list(range(r, 500, 3)) for r in range(3)]


def test_drop_last(filled):
    data = Samples(filled, batch_size=64, decode=number, drop_last=True, rank=0, world=2)
    assert [len(batch) for batch in data] == [64] * 3 and len(data) == 3


def test_a_sample_knows_its_name_and_position(filled):
    names = filled.names()
    assert all(Samples(filled, decode=lambda s: names[s.position] == s.name))


@pytest.mark.parametrize("workers", [0, 2])
def test_a_whole_pass_begins_the_next_epoch_and_a_look_does_not(filled, workers):
    data = Samples(filled, batch_size=10, decode=number)
    loader = DataLoader(data, batch_size=None, num_workers=workers)
    look = next(iter(loader)).tolist()
    first, second = flat(loader), flat(loader)
    assert first[:10] == look and data.epoch == 1
    assert first != second and sorted(first) == sorted(second)
    data.set_epoch(1)
    assert flat(loader) == second


def test_set_epoch_keeps_the_position_of_the_same_epoch(filled):
    data = Samples(filled, batch_size=10, decode=number)
    data.set_epoch(4)
    whole = flat(copy.deepcopy(data))
    data.advance(7)
    resumed = Samples(filled, batch_size=10, decode=number)
    resumed.load_state_dict(data.state_dict())
    resumed.set_epoch(4)
    assert flat(pickle.loads(pickle.dumps(resumed))) == flat(resumed) == whole[70:]


def test_an_earlier_epoch_after_loading_warns(filled):
    data = Samples(filled)
    data.load_state_dict({**data.state_dict(), "epoch": 2, "done": 7})
    with pytest.warns(UserWarning, match="begin the loop at data.epoch"):
        data.set_epoch(0)


def test_a_state_without_a_digest_goes_on_in_the_same_order(filled):
    data = Samples(filled, decode=lambda s: s.name)
    data.load_state_dict({"seed": 5, "epoch": 2, "done": 123, "samples": 500})
    assert list(data) == [s.name for s in filled.epoch(filled.names(), seed=5, epoch=2, skip=123)]


def test_a_state_of_other_names_is_refused(filled):
    names = filled.names()
    state = Samples(filled, names[:-1]).state_dict()
    with pytest.raises(ValueError, match="other samples"):
        Samples(filled, names[1:]).load_state_dict(state)


@pytest.mark.parametrize("workers", [0, 2])
def test_a_state_without_progress_is_saved_but_not_loaded(filled, workers):
    data, resumed = (Samples(filled, batch_size=10, decode=number) for _ in range(2))
    loader = DataLoader(data, batch_size=None, num_workers=workers)
    data.load_state_dict(start := {**data.state_dict(), "done": 70})
    next(iter(loader))
    assert data.state_dict() == start
    batches = iter(loader)
    for _ in range(20):
        next(batches)
    with pytest.warns(UserWarning, match="advance"):
        state = data.state_dict()
    assert state.keys() == start.keys()
    with pytest.raises(ValueError, match=r'without advance.*"done": 70'):
        resumed.load_state_dict(state)
    assert {**state, "done": 70} == start
    list(batches)
    resumed.load_state_dict(data.state_dict())
    assert flat(resumed) == flat(loader) and resumed.epoch == data.epoch == 1


@pytest.mark.parametrize(("own", "batches", "options"), [
    (20, 25, {"batch_size": None, "num_workers": 2, "multiprocessing_context": "fork"}),
    (None, 32, {"batch_size": 16, "num_workers": 2, "persistent_workers": True}),
    (None, 31, {"batch_size": 16, "drop_last": True}),
])
def test_without_advance_only_the_last_batch_ends_the_epoch(filled, own, batches, options):
    data = Samples(filled, batch_size=own, decode=number)
    loader = iter(DataLoader(data, **options))
    for _ in range(batches - 1):
        next(loader)
    until("the workers have read the epoch", lambda: "num_workers" not in options or data._position.read()["ended"])
    with pytest.warns(UserWarning, match="advance"):
        assert data.state_dict()["done"] < 0
    next(loader)
    state = data.state_dict()
    del loader
    assert (state["epoch"], state["done"]) == (1, 0) and data.state_dict() == state


def test_a_loop_that_was_left_near_its_end_has_no_progress(filled):
    data = Samples(filled, batch_size=20, decode=number)
    for step, _ in enumerate(DataLoader(data, batch_size=None, num_workers=2, multiprocessing_context="fork")):
        if step == 22:
            until("the workers have read the epoch", lambda: data._position.read()["ended"])
            break
    with pytest.warns(UserWarning, match="advance"):
        assert data.state_dict()["done"] < 0


@pytest.mark.parametrize("workers", [0, 2])
@pytest.mark.parametrize("advance", [False, True])
def test_stateful_loader_stopped_again_and_again(filled, workers, advance):
    def make():
        data = Samples(filled, batch_size=50, decode=number)
        return data, StatefulDataLoader(data, batch_size=None, num_workers=workers)

    _, loader = make()
    expected = flat(loader) + flat(loader)
    seen, state = [], None
    for steps in 3, 1, 4, 11, 11:  # the fourth run reaches the end of the first epoch
        data, loader = make()
        if state:
            loader.load_state_dict(state)
        for batch in itertools.islice(loader, steps):
            seen += batch.tolist()
            data.advance(advance)
        state = loader.state_dict()
    assert seen == expected


class Forever(IterableDataset):
    def __init__(self, data, set_epoch):
        self.data, self.set_epoch = data, set_epoch

    def __iter__(self):
        while True:
            yield from self.data
            if self.set_epoch:
                self.data.set_epoch(self.data.epoch + 1)


@pytest.mark.parametrize("set_epoch", [False, True])
def test_repeated_within_workers(filled, set_epoch):
    data = Samples(filled, filled.names()[:40], batch_size=10, decode=number)
    alone = copy.deepcopy(data)
    loader = DataLoader(Forever(data, set_epoch), batch_size=None, num_workers=2)
    assert flat(itertools.islice(loader, 24)) == [n for _ in range(6) for n in flat(alone)]


def test_a_folder_is_not_a_prefix(node, bucket):
    for name in "train/cat/1.jpg", "train_holdout/cat/2.jpg":
        bucket.put(name, b"picture")
    wire = node.wire()
    wire.expect(wire.request("PUT", f"/s3/{bucket.uri[6:]}/train/cat/", b""))
    assert Samples(f"{bucket.uri}/train", endpoint=node.url).names == ["train/cat/1.jpg"]
    assert len(Objects(f"{bucket.uri}/trai", endpoint=node.url)) == 2
    with pytest.raises(orlop.NotFound, match="trian"):
        Samples(f"{bucket.uri}/trian", endpoint=node.url)


def test_folder_markers_in_given_names(node, bucket):
    wire, contents = node.wire(), {"a/": b"", "a/1": b"1", "b/": b"", "b/empty": b"", "page/": b"text"}
    for name, data in contents.items():
        wire.expect(wire.request("PUT", f"/s3/{bucket.uri[6:]}/{name}", data))
    names, expected = bucket.names(), [(1, "a/1"), (3, "b/empty"), (4, "page/")]
    assert names == list(contents)
    data = Samples(bucket, names, decode=lambda s: (s.position, s.name))
    assert len(data) == 3 and sorted(data) == expected
    epoch = bucket.epoch(iter(names))
    first = next(epoch)
    assert sorted(s.name for s in [first, *bucket.epoch(names, start=epoch.position)]) == [n for _, n in expected]


def test_bad_samples(bucket, caplog):
    for i in range(8):
        bucket.put(str(i), b"broken" if i in (0, 1, 4) else b"%d" % i)
    options = {"names": [*"01234567", "gone"], "shuffle": False, "decode": lambda s: int(bytes(s))}
    with pytest.raises(ValueError) as raised:
        list(Samples(bucket, **{**options, "names": ["2", "4"]}))
    assert "'4'" in raised.value.__notes__[0]
    bad = []
    data = Samples(bucket, batch_size=2, skip_bad=lambda *e: bad.append(e), **options)
    assert [batch.tolist() for batch in data] == [[2, 3], [5], [6, 7]]
    assert [(name, type(e)) for name, e in bad] == [(n, ValueError) for n in "014"] + [
        ("gone", orlop.NotFound)
    ]
    assert list(Samples(bucket, skip_bad=True, **options)) == [2, 3, 5, 6, 7]
    assert list(Samples(bucket, skip_bad=True, rank=0, world=2, **options)) == [2, 2, 2, 6, 6]
    assert "'gone'" in caplog.text
    with pytest.raises(orlop.Error, match="none of 2 samples"):
        list(Samples(bucket, skip_bad=True, **{**options, "names": ["0", "1"]}))


def ignore(*_):
    pass


@pytest.mark.parametrize("workers", [0, 2])
def test_any_number_of_missing_samples_is_counted(filled, workers, caplog):
    names = [*filled.names(), *(f"gone{i}" for i in range(296)), "../a", "", "a\n", ("a", "..")]
    options = {"names": names, "batch_size": 50, "decode": number, "skip_bad": ignore}
    data = Samples(filled, max_bad=0.4, **options)
    for _ in range(2):
        assert sorted(flat(DataLoader(data, batch_size=None, num_workers=workers))) == list(range(500))
        assert data.skipped == 300
    assert workers or "skipped 300 of 800 samples" in caplog.text
    with pytest.raises(orlop.Error, match="exceeds max_bad=0.3"):
        list(DataLoader(Samples(filled, max_bad=0.3, **options), batch_size=None, num_workers=workers))
    assert [sample is None for sample in filled.get_many(names[:-4], missing_ok=True)] == [False] * 500 + [True] * 296


@pytest.mark.parametrize("error", [orlop.Unreachable(), orlop.Denied(), orlop.Busy(), TimeoutError(), OSError(errno.EIO, "")])
def test_an_outage_is_no_bad_sample(filled, error):
    def fail(sample):
        raise error

    def wrap(sample):
        try:
            fail(sample)
        except OSError:
            raise KeyError("no label") from None

    for where, options in (filled, {"decode": fail}), (filled, {"decode": wrap}), (load(filled).map(fail), {}):
        data = Samples(where, skip_bad=True, **options)
        with pytest.raises((type(error), KeyError)):
            next(iter(data))
        assert data.skipped == 0


def test_names_may_be_any_sequence(filled):
    table = pandas.DataFrame({"name": filled.names(), "n": range(500)}).sample(50, random_state=1)
    for names in table.name, numpy.array(list(table.name)), pyarrow.chunked_array([list(table.name)]), dict.fromkeys(table.name):
        assert [Objects(filled, names, decode=number)[i] for i in (0, 49)] == list(table.n.iloc[[0, 49]])
        assert list(Samples(filled, names, decode=number, shuffle=False)) == list(table.n)
        assert list(map(number, filled.get_many(names))) == list(map(number, filled.epoch(names, shuffle=False)))
    for names in table, set(table.name), "s0001", table.name.shift():
        with pytest.raises((TypeError, orlop.Invalid), match="names"):
            Samples(filled, names)


@pytest.mark.parametrize("options", [{"rank": 1}, {"rank": 2, "world": 2}, {"batch_size": 0}, {"max_bad": 0.1}])
def test_bad_options(filled, options):
    with pytest.raises(ValueError):
        Samples(filled, **options)


def test_a_state_of_another_order_is_refused(filled):
    data = Samples(filled)
    Samples(filled, shuffle=False).load_state_dict(data.state_dict())
    data.advance(3)
    with pytest.raises(ValueError, match="shuffle=True"):
        Samples(filled, shuffle=False).load_state_dict(data.state_dict())


def test_an_epoch_without_a_step_is_an_error(filled):
    with pytest.raises(ValueError, match="500 samples.* takes 512"):
        iter(Samples(filled, batch_size=256, drop_last=True, rank=0, world=2))
    with pytest.raises(orlop.NotFound, match="`names` is empty"):
        Samples(filled, [])


def test_a_mistyped_argument_is_named(filled):
    with pytest.raises(TypeError, match="unknown argument shufle"):
        Samples(filled, shufle=False)

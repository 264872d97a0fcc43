"""Data sets under srun and mpirun, without a process group."""

import errno
import fcntl
import warnings
from functools import partial
from itertools import chain
from operator import attrgetter

import pytest
import torch
from torch.utils.data import DataLoader

import orlop
from orlop._client import _launchers
from orlop.torch import Samples

SLURM = "SLURM_PROCID", "SLURM_STEP_NUM_TASKS"
SECOND_TASK = dict(zip(SLURM, "12"))


@pytest.fixture
def read(filled, monkeypatch):
    def two_epochs(env, **options):
        """The names in the second epoch, and the warnings of both."""
        with monkeypatch.context() as patch, warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            patch.setattr(_launchers, "_warned", [0])
            for name, value in env.items():
                patch.setenv(name, value)
            data = Samples(filled, seed=1, decode=lambda sample: sample.name, **options)
            list(data)
            data.set_epoch(1)
            return list(data), [str(w.message) for w in caught]

    return two_epochs


@pytest.mark.parametrize("names", [SLURM, ("OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE"), ("PMI_RANK", "PMI_SIZE")])
def test_the_launcher_gives_the_rank(read, names):
    first, second = (read({**SECOND_TASK, "WORLD_SIZE": "2", names[0]: task, names[1]: "2"}) for task in "01")
    assert len(first[0] + second[0]) == len(set(first[0] + second[0])) == 500
    assert first[1] == second[1] == []


@pytest.mark.parametrize(
    ("env", "warning"),
    [
        (SECOND_TASK, "each of the 2 tasks reads all samples"),
        ({**SECOND_TASK, "WORLD_SIZE": "2", "RANK": "0"}, "RANK is 0 in task 1"),
    ],
)
def test_a_guess_gives_one_warning(read, env, warning):
    (said,) = read(env)[1]
    assert warning in said
    assert read(env, rank=0, world=1)[1] == []


@pytest.mark.parametrize("env", [{"WORLD_SIZE": "2"}, {**SECOND_TASK, "WORLD_SIZE": "4"}])
def test_a_world_without_a_rank_is_refused_as_by_pytorch(read, monkeypatch, env):
    with pytest.raises(ValueError, match="RANK is not set"):
        read(env)
    assert len(read(env, rank=0, world=1)[0]) == 500
    monkeypatch.setenv("WORLD_SIZE", env["WORLD_SIZE"])
    with pytest.raises(ValueError, match="RANK"):
        torch.distributed.init_process_group("gloo")


@pytest.mark.parametrize("workers", [0, 2])
def test_a_process_without_its_rank_may_look_at_one_batch(filled, monkeypatch, workers):
    monkeypatch.setenv("WORLD_SIZE", "2")
    data = Samples(filled, decode=attrgetter("name"))
    assert next(iter(data)) in filled.names()
    batches = iter(DataLoader(data, batch_size=8, num_workers=workers, multiprocessing_context="fork" if workers else None))
    assert len(next(batches)) == 8
    with pytest.raises(ValueError, match="RANK is not set"):
        next(batches)
    monkeypatch.setenv("RANK", "1")
    assert list(data) == list(Samples(filled, decode=attrgetter("name"), rank=1, world=2))


@pytest.mark.parametrize("method", ["fork", "forkserver"])
def test_workers_follow_the_variables_of_their_rank(filled, monkeypatch, method):
    """A fork server keeps the environment with which it has started."""
    monkeypatch.setenv("WORLD_SIZE", "2")
    seen = []
    for rank in "01":
        monkeypatch.setenv("RANK", rank)
        data = Samples(filled, decode=attrgetter("name"), batch_size=50)
        seen += chain(*DataLoader(data, batch_size=None, num_workers=1, multiprocessing_context=method))
    assert sorted(seen) == filled.names()


def note_warnings(path, _worker):
    def note(message, *_):
        with path.open("a") as file:
            print(message, file=file)

    warnings.showwarning = note


def test_the_workers_of_two_epochs_give_one_warning(filled, monkeypatch, tmp_path):
    for name, value in SECOND_TASK.items():
        monkeypatch.setenv(name, value)
    data = Samples(filled, decode=len, batch_size=250)
    loader = DataLoader(data, batch_size=None, num_workers=1, worker_init_fn=partial(note_warnings, tmp_path / "said"))
    assert len([*loader, *loader]) == 4
    assert (tmp_path / "said").read_text().count("reads all samples") == 1


def test_a_batch_script_and_torchrun_get_no_warning(read):
    assert read({"SLURM_PROCID": "0", "SLURM_NTASKS": "4"})[1] == []
    assert read({**SECOND_TASK, "RANK": "3", "WORLD_SIZE": "4"})[1] == []


def test_a_frozen_set_opens_without_flock(node, bucket, tmp_path, monkeypatch):
    def refuse(*_):
        raise OSError(errno.ENOSYS, "Function not implemented")

    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)
    bucket.put("set/a", b"one")
    orlop.freeze(f"{bucket.uri}/set/", f"{bucket.uri}/set.frozen")
    monkeypatch.setenv("ORLOP_CACHE", str(tmp_path / "empty"))
    monkeypatch.setattr(fcntl, "flock", refuse)
    assert list(Samples(f"{bucket.uri}/set.frozen", decode=bytes)) == [b"one"]

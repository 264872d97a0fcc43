"""Data sets and checkpoints for PyTorch."""

import in_a_folder
import pytest
import torch
import torch.distributed.checkpoint as dcp
from torch.utils.data import DataLoader

import orlop.torch as ot

bucket, filled = in_a_folder.bucket, in_a_folder.filled
TEAM = "ais://filled/team"


def number(sample):
    return int(bytes(sample)[1:5])


@pytest.mark.parametrize("workers", [0, 2])
def test_samples(filled, workers):
    data = ot.Samples(TEAM, batch_size=16, seed=1, decode=number)
    seen = [
        int(x) for batch in DataLoader(data, batch_size=None, num_workers=workers) for x in batch
    ]
    assert sorted(seen) == list(range(500))
    data.set_epoch(1)
    again = [
        int(x) for batch in DataLoader(data, batch_size=None, num_workers=workers) for x in batch
    ]
    assert sorted(again) == list(range(500))
    assert again != seen


def steps(data, world, workers, many, monkeypatch):
    """What all processes of a training read in so many steps."""
    seen = []
    monkeypatch.setenv("WORLD_SIZE", str(world))
    for rank in range(world):
        monkeypatch.setenv("RANK", str(rank))
        for _, batch in zip(range(many), DataLoader(data, batch_size=None, num_workers=workers)):
            seen += batch.tolist()
    return seen


def test_resume_with_other_processes(filled, monkeypatch):
    """Two processes with two workers read a part, then four with one, then one with three: every sample once."""
    data = ot.Samples(TEAM, batch_size=8, seed=4, decode=number)
    seen = []
    for world, workers, many in ((2, 2, 9), (4, 1, 5), (1, 3, 1000)):
        seen += steps(data, world, workers, many, monkeypatch)
        data.advance(many)
        state = data.state_dict()
        data = ot.Samples(TEAM, batch_size=8, decode=number)
        data.load_state_dict(state)
    assert sorted(seen) == list(range(500))


def test_objects(filled):
    data = ot.Objects(TEAM, decode=number)
    assert data[17] == 17
    seen = [
        int(x)
        for batch in DataLoader(data, batch_size=32, shuffle=True, num_workers=2)
        for x in batch
    ]
    assert sorted(seen) == list(range(500))


def test_frombuffer(filled):
    (sample,) = filled.get_many(["team/s0003"])
    assert torch.frombuffer(sample, dtype=torch.uint8)[:5].tolist() == list(b"s0003")


def test_checkpoints(bucket):
    state = {"w": torch.arange(1000.0), "step": 7}
    ot.save(state, f"{bucket.uri}/model.pt")
    back = ot.load(f"{bucket.uri}/model.pt")
    assert back["step"] == 7
    assert torch.equal(back["w"], state["w"])
    where = f"{bucket.uri}/dcp/1"
    dcp.save({"w": state["w"]}, storage_writer=ot.storage_writer(where))
    into = {"w": torch.zeros(1000)}
    dcp.load(into, storage_reader=ot.storage_reader(where))
    assert torch.equal(into["w"], state["w"])


def train(batches):
    """A small model's loss after one epoch."""
    torch.manual_seed(0)
    model = torch.nn.Linear(4, 1)
    step = torch.optim.SGD(model.parameters(), lr=0.01)
    loss = torch.tensor(0.0)
    for x in batches:
        loss = ((model(x) - x.sum(1, keepdim=True)) ** 2).mean()
        step.zero_grad()
        loss.backward()
        step.step()
    return float(loss)


def test_same_loss_as_from_files(bucket, tmp_path):
    generator = torch.Generator().manual_seed(1)
    for i in range(256):
        content = torch.rand(4, generator=generator).numpy().tobytes()
        (tmp_path / f"{i:03d}").write_bytes(content)
        bucket.put(f"{i:03d}", content)

    def decode(sample):
        return torch.frombuffer(bytearray(sample), dtype=torch.float32)

    data = ot.Samples(bucket.uri, batch_size=8, seed=2, decode=decode)
    order = [s.name.removeprefix("team/") for s in bucket.whole.epoch(bucket.whole.names("team/"), seed=2, block=8)]
    files = [
        torch.stack([decode((tmp_path / n).read_bytes()) for n in order[i : i + 8]])
        for i in range(0, 256, 8)
    ]
    assert train(DataLoader(data, batch_size=None)) == train(files)

"""Files that are opened through fsspec transfer about as much as is read from them."""

import random

import torch
import torch.distributed.checkpoint as dcp
from corpora import SEED, bytes_sent

import orlop.torch
from orlop.fs import OrlopFileSystem


def test_a_distributed_checkpoint(node, bucket):
    state = torch.nn.ModuleList(torch.nn.TransformerEncoderLayer(64, 2, 256) for _ in range(6)).state_dict()
    dcp.save(state, storage_writer=orlop.torch.storage_writer(f"{bucket.uri}/1", endpoint=node.url))
    loaded, before = {key: torch.zeros_like(value) for key, value in state.items()}, bytes_sent(node)
    dcp.load(loaded, storage_reader=orlop.torch.storage_reader(f"{bucket.uri}/1", endpoint=node.url))
    assert 0.9 < (bytes_sent(node) - before) / sum(e.size for e in bucket.list()) < 1.2
    assert all(torch.equal(state[key], loaded[key]) for key in state)


def test_windows_lines_and_random_reads(node, bucket):
    rng = random.Random(SEED)
    bucket.put("a", data := rng.randbytes(1 << 20))
    with OrlopFileSystem(endpoint=node.url).open(f"{bucket.uri}/a") as file:
        before = bytes_sent(node)
        for at in range(1000, 1_000_000, 50_000):
            file.seek(at)
            assert file.read(2048) == data[at : at + 2048]
        assert bytes_sent(node) - before <= 20 * 2048
        file.seek(0)
        assert b"".join(file) == data and bytes_sent(node) - before < 1.2 * len(data)
        for _ in range(500):
            at, n = file.seek(len(data) - rng.randrange(40_000)), rng.randrange(9000)
            assert file.read(n) == data[at : at + n]

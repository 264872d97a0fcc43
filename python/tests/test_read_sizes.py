"""Readers transfer about as much as is read from them, in few requests."""

import random
import threading

import pytest
import torch
import torch.distributed.checkpoint as dcp
from corpora import SEED, bytes_sent, frozen, metric, parquet

import orlop.torch
from orlop._tables import _formats
from orlop.corpus import load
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


@pytest.mark.parametrize("chosen, runs", [(None, 1), (["c41", "c40", "c42", "c7", "nested"], 3)])
def test_adjacent_columns_of_parquet_take_one_request(node, bucket, chosen, runs):
    rng = random.Random(SEED)
    rows = [{f"c{i}": rng.randbytes(100) for i in range(100)} | {"nested": {"a": n, "b": [n]}} for n in range(400)]
    corpus = load(frozen(bucket, "rows", {"a": (data := parquet(rows, row_group_size=100))}), columns=chosen)
    requests, sent = metric(node, "ais_target_get_count"), bytes_sent(node)
    assert list(corpus) == [{name: row[name] for name in chosen or row} for row in rows]
    assert 0 < metric(node, "ais_target_get_count") - requests <= 2 + 4 * (1 + runs)  # with the parts of the footer
    assert bytes_sent(node) - sent < len(data) * (0.1 if chosen else 1.01)


def test_a_row_group_of_documents_takes_one_request(node, bucket):
    rng = random.Random(SEED)
    rows = [{"n": n, "text": rng.randbytes(3000), "label": n % 3} for n in range(2000)]
    corpus = load(frozen(bucket, "rows", {"a": (data := parquet(rows, row_group_size=500))}))
    requests, sent = metric(node, "ais_target_get_count"), bytes_sent(node)
    assert list(corpus) == rows
    assert 0 < metric(node, "ais_target_get_count") - requests <= 4 * 4  # with the parts of the footer, which threads may fetch again
    assert bytes_sent(node) - sent < len(data) * 1.01


@pytest.mark.parametrize("chosen, each", [(None, 1), (["a"], 2)])
def test_a_small_parquet_file_takes_few_requests(node, bucket, chosen, each):
    rows = [{"a": n, "b": str(n), "c": n / 2} for n in range(50)]
    corpus = load(frozen(bucket, "rows", dict.fromkeys(range(10), parquet(rows))), columns=chosen)
    before = metric(node, "ais_target_get_count")
    assert list(corpus) == [{name: row[name] for name in chosen or row} for row in rows] * 10
    assert metric(node, "ais_target_get_count") - before == 10 * each


@pytest.mark.parametrize("ahead_bytes, least, most", [(256 << 20, 4, 8), (100_000, 1, 4), (1000, 1, 1)])
def test_small_files_are_read_several_at_once(bucket, monkeypatch, ahead_bytes, least, most):
    files = {f"{i:02}": parquet({"n": i * 20 + n, "text": f"{n:1000}"} for n in range(20)) for i in range(40)}
    data = orlop.torch.Samples(frozen(bucket, "rows", files), shuffle=False, ahead_bytes=ahead_bytes)
    read, begun, delivered, leads = _formats.Rows.read, [], [], []
    overlap = threading.Barrier(least, timeout=60)

    def watched(self, version, file, *more):
        begun.append(file["name"])
        leads.append(len(begun) - len(delivered) // 20)
        if 20 <= int(file["name"][-2:]) < 20 + least:
            overlap.wait()
        return read(self, version, file, *more)

    monkeypatch.setattr(_formats.Rows, "read", watched)
    delivered.extend(row["n"] for row in data)
    assert delivered == list(range(800)) and len(begun) == 40
    assert max(leads) <= most + 1  # with the file that is being delivered

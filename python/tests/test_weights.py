"""Saves need no local disk and survive the loss of a node. Loads are parallel, and their memory is bounded.

The cluster is the recommended one, and the user has one folder."""

import itertools
import json
import multiprocessing
import os
import pathlib
import pickle
import signal
import tempfile
import threading
import tracemalloc
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import fsspec
import pytest
import safetensors.torch
import torch
import torch.distributed.checkpoint as dcp
from lightning.fabric.plugins import TorchCheckpointIO
from torch.distributed.checkpoint.metadata import ChunkStorageMetadata
from torch.distributed.checkpoint.planner_helpers import create_read_items_for_chunk_list

import orlop
import orlop.fs
import orlop.torch as ot
from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import PATIENCE
from orlop._client import _streams
from orlop._saving import _dcp_reading, _dcp_storage, _weights
from orlop.checkpoints import download, mark, newest

PART = 1 << 18
KINDS = "save", "dcp", "async_save", "lightning"
DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
_numbers = itertools.count()


@pytest.fixture(scope="module")
def cluster():
    with Cluster(both=3, proxies=0, targets=0, mountpaths=1, secure=True) as started, pytest.MonkeyPatch.context() as patch:
        admin = Account(started.rebalanced(), "admin", started.access.token)
        admin.orlop("bucket", "create", "ais://runs")
        admin.orlop("bucket", "create", "ais://single", "-p", "redundancy=1")
        user = admin.add_user("--prefix=runs/team/=rw", "--prefix=single/team/=rw")
        started.owner = admin.add_user("--bucket=single=rw")  # may list the whole bucket
        for name in "ORLOP_ENDPOINT", "ORLOP_TOKEN", "ORLOP_CA_FILE":
            patch.setenv(name, user.env()[name])
        yield started
        orlop.fs.OrlopFileSystem.clear_instance_cache()


@pytest.fixture
def run(cluster, monkeypatch, tmp_path):
    """A new folder. Any temporary file fails the test."""
    monkeypatch.setattr(_streams, "PART", PART)
    monkeypatch.setattr(orlop.fs, "_IN_MEMORY", PART)
    monkeypatch.setattr(tempfile, "TemporaryFile", lambda **_: pytest.fail("a temporary file was made"))
    orlop.fs.OrlopFileSystem.clear_instance_cache()
    return f"ais://runs/team/{next(_numbers)}"


@pytest.fixture
def reads(monkeypatch):
    """The lengths of the ranges that are read."""
    lengths, fill = [], _streams.Version._fill
    monkeypatch.setattr(_streams.Version, "_fill", lambda self, at, view: (lengths.append(len(view)), fill(self, at, view))[1])
    return lengths


def put(where, data):
    orlop.Bucket("ais://runs").put(where.removeprefix("ais://runs/"), data)


def make_state(rows=600):
    return {"large": torch.rand(rows, 1024, device=DEVICE), **{f"small{n}": torch.rand(99, device=DEVICE).bfloat16() for n in range(20)}}


def zeros(state):
    return {key: torch.zeros_like(value) for key, value in state.items()}


def assert_same(loaded, state):
    assert loaded.keys() == state.keys()
    for key, value in state.items():
        assert (loaded[key].dtype, loaded[key].shape) == (value.dtype, value.shape), key
        assert torch.equal(*(tensor.cpu().flatten().view(torch.uint8) for tensor in (loaded[key], value))), key


def save(kind, state, where, **options):
    if kind == "save":
        ot.save(state, where, **options)
    elif kind == "lightning":
        TorchCheckpointIO().save_checkpoint(state, where)
    elif kind == "dcp":
        dcp.save(state, storage_writer=ot.storage_writer(where, **options), no_dist=True)
    else:
        dcp.async_save(state, storage_writer=ot.storage_writer(where, **options), no_dist=True).result()


def load(kind, into, where, **options):
    if kind in ("save", "lightning"):
        return ot.load(where) if kind == "save" else TorchCheckpointIO().load_checkpoint(where)
    dcp.load(into, storage_reader=ot.storage_reader(where), no_dist=True, **options)
    return into


@pytest.mark.parametrize("kind", KINDS)
def test_neither_a_temporary_file_nor_a_copy(run, kind):
    state = make_state(rows=3000)
    save(kind, make_state(rows=1), f"{run}/imports")
    load(kind, make_state(rows=1), f"{run}/imports")
    tracemalloc.start()  # sees bytes and bytearrays, not the memory of tensors
    try:
        save(kind, state, f"{run}/1")
        saving = tracemalloc.get_traced_memory()[1]
        tracemalloc.reset_peak()
        base, loaded = tracemalloc.get_traced_memory()[0], load(kind, zeros(state), f"{run}/1")
        loading = tracemalloc.get_traced_memory()[1] - base
    finally:
        tracemalloc.stop()
    assert_same(loaded, state)
    size = state["large"].nbytes
    assert saving < size * (1.6 if kind == "lightning" else 0.5) and loading < size / 2  # Lightning has a buffer of its own.


def test_only_data_that_cannot_change_is_sent_from_its_place(run, monkeypatch):
    send, sources = _streams._Parts._send_part, {}

    def note_and_send(self, number, data):
        sources[number] = type(data.obj)
        send(self, number, data)

    def write(file):
        for piece in data, (reused := bytearray(data)), data:
            file.write(piece)
        reused[:] = bytes(len(data))

    monkeypatch.setattr(_streams._Parts, "_send_part", note_and_send)
    save("lightning", make_state(), f"{run}/1")
    assert [sources.pop(number) for number in sorted(sources)] == [bytes] * 9 + [bytearray]
    bucket, name, data = orlop.Bucket("ais://runs"), run.removeprefix("ais://runs/") + "/2", os.urandom(2 * PART + 5)
    _streams.upload(bucket, name, write)
    assert bucket.get(name) == 3 * data and [number for number in sorted(sources) if sources[number] is bytes] == [1, 2, 6]


@pytest.mark.parametrize("options", [{"thread_count": 3}, {"single_file_per_rank": False}, {"sync_files": True, "timeout": 30}])
def test_options_of_the_writer(run, options):
    writer = pickle.loads(pickle.dumps(ot.storage_writer(f"{run}/other", **options)))  # as for a process that saves
    dcp.save(state := make_state(), storage_writer=writer, checkpoint_id=f"{run}/1/", no_dist=True)
    assert_same(load("dcp", zeros(state), newest(run)), state)
    files = orlop.Bucket("ais://runs").names(run.removeprefix("ais://runs/") + "/")
    assert len(files) == 1 + (len(state) if "single_file_per_rank" in options else options.get("thread_count", 1))


def test_a_transaction_stores_nothing_before_its_commit(run, monkeypatch):
    fs, data, temporary = fsspec.filesystem("ais"), os.urandom(2 * PART), []
    monkeypatch.setattr(tempfile, "TemporaryFile", lambda **how: temporary.append(1) or tempfile.NamedTemporaryFile(**how))
    with pytest.raises(KeyError), fs.transaction:
        fs.pipe(f"{run}/a", data)
        raise KeyError
    with fs.transaction:
        with fs.open(f"{run}/a", "wb") as file:
            assert file.write(data) == file.tell() == len(data) and not temporary
            file.seek(1)
            file.write(b"changed")
        fs.pipe(f"{run}/b", data)
        assert len(temporary) == 2 and not fs.exists(run)
    assert fs.cat(f"{run}/a") == data[:1] + b"changed" + data[8:] and fs.cat(f"{run}/b") == data


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_the_node_of_each_upload_is_lost(cluster, run, monkeypatch, fault):
    """All kinds of saves run at once, to three copies and to one. The node fails when each has sent two parts to it."""
    victim, state, wire = cluster.targets[1], make_state(), cluster.wire()
    monkeypatch.setenv("ORLOP_ENDPOINT", victim.node.url)
    monkeypatch.setitem(fsspec.config.conf, "ais", options := {"timeout": 5})
    mine, jobs = f"t[{victim.ids()['target']}]", []
    for bucket, kind in itertools.product(["runs", "single"], KINDS):
        for n in itertools.count():
            folder = f"team/{fault}/{kind}-{n}"
            name = folder + "/__0_0.distcp" * (kind in ("dcp", "async_save"))
            wire.expect(wire.put(bucket, name, b"old"))
            if mine in wire.head(bucket, name)[1]["Ais-Location"]:
                break
        jobs.append((kind, f"ais://{bucket}/{folder}"))
    together, send, attempts = threading.Barrier(len(jobs), getattr(victim, fault), 5 * PATIENCE), _streams._Parts._send_part, Counter()

    def fail_and_send(self, number, data):
        key = self._bucket.uri, self._name
        if number == 3:
            attempts[key] += 1
            if attempts[key] == 1:
                together.wait()
        send(self, number, data)

    monkeypatch.setattr(_streams._Parts, "_send_part", fail_and_send)
    try:
        with ThreadPoolExecutor(len(jobs)) as pool:
            list(pool.map(lambda job: save(job[0], state, job[1], **options), jobs))
        assert len(attempts) == len(jobs) and all(count > 1 for (uri, _), count in attempts.items() if uri == "ais://single")
        for kind, where in jobs:
            assert_same(load(kind, zeros(state), where), state)
    finally:
        victim.go_on() if victim.alive() else victim.start()
    cluster.settle().rebalanced()
    for kind, where in jobs:
        assert_same(load(kind, zeros(state), where), state)


def test_a_save_begins_while_the_node_with_the_only_copy_is_down(cluster, run, monkeypatch):
    """The earlier checkpoints have their metadata on that node, so nothing can delete it. One overwrite is interrupted."""
    victim, wire, old, new = cluster.targets[1], cluster.wire(), make_state(), make_state()
    monkeypatch.setenv("ORLOP_TOKEN", cluster.owner.env()["ORLOP_TOKEN"])
    monkeypatch.setattr(_dcp_storage, "_FAILOVER_SECONDS", 0)

    def has_lost_metadata(folder):
        wire.expect(wire.put("single", f"{folder}/.metadata", b"old"))
        return f"t[{victim.ids()['target']}]" in wire.head("single", f"{folder}/.metadata")[1]["Ais-Location"]

    folders = filter(has_lost_metadata, (f"down/{n}/step-1" for n in itertools.count()))
    interrupted, *others = (f"ais://single/{folder}" for folder in itertools.islice(folders, 3))
    for where in interrupted, *others:
        save("dcp", old, where)
    jobs = dict(zip(KINDS, ["ais://single/down/1.pt", *others, "ais://single/down/1.ckpt"], strict=True))
    victim.kill()
    try:
        for kind, where in jobs.items():
            save(kind, new, where)
            assert_same(load(kind, zeros(new), where), new)
        with monkeypatch.context() as patch, pytest.raises(dcp.CheckpointException, match="interrupted"):
            patch.setattr(_dcp_storage._Folder, "rename", lambda *_: pytest.fail("interrupted"))
            save("dcp", new, interrupted)
        with pytest.raises(dcp.CheckpointException, match="orlop.errors.Busy"):
            save("dcp", new, interrupted, overwrite=False, patience=0)
        with pytest.raises(orlop.Busy):
            newest("ais://single/down", patience=0)
    finally:
        victim.start()
    cluster.settle().rebalanced()
    for kind, where in jobs.items():
        assert_same(load(kind, zeros(new), where), new)
    assert_same(load("dcp", zeros(old), interrupted), old)
    assert all(newest(where.removesuffix("/step-1")) == where for where in (interrupted, *others))


def _save_until_killed(run):
    """The guide's loop. Training changes the weights during each upload, and the process dies in the middle of the second."""
    _streams.PART, send, changed = PART, _streams._Parts._send_part, threading.Event()

    def wait_and_send(self, number, data):
        assert changed.wait(5 * PATIENCE)
        if number == 5 and "step-2" in self._name:
            os.kill(os.getpid(), signal.SIGKILL)
        send(self, number, data)

    _streams._Parts._send_part = wait_and_send
    state, writer = {"weights": torch.ones(600, 1024, device=DEVICE)}, ot.storage_writer(run, cache_staged_state_dict=DEVICE == "cuda")
    for step in 1, 2:
        changed.clear()
        saving = dcp.async_save(state, storage_writer=writer, checkpoint_id=f"{run}/step-{step}", no_dist=True)
        state["weights"] += 1
        changed.set()
        saving.result()


def test_a_job_is_killed_during_async_save(run):
    process = multiprocessing.get_context("spawn" if DEVICE == "cuda" else "fork").Process(target=_save_until_killed, args=[run])
    process.start()
    process.join()
    assert process.exitcode == -signal.SIGKILL and newest(run) == f"{run}/step-1"
    assert_same(load("dcp", {"weights": torch.zeros(600, 1024)}, newest(run)), {"weights": torch.ones(600, 1024)})


def test_a_load_reads_few_ranges_together(run, reads, monkeypatch):
    save("dcp", state := {f"t{n}": torch.rand(2000) for n in range(180)}, run)
    together, fill = threading.Barrier(4, timeout=5 * PATIENCE), _streams.Version._fill
    first = iter(range(4))
    monkeypatch.setattr(_streams.Version, "_fill", lambda *args: (next(first, None) is None or together.wait(), fill(*args)))
    assert_same(load("dcp", zeros(state), run), state)
    assert 4 <= len(reads) <= 8


def test_tensors_of_any_layout(run, reads):
    state = {
        "transposed": torch.rand(300, 700).T, "channels": torch.rand(2, 3, 200, 300).to(memory_format=torch.channels_last),
        "long": torch.arange(100_001), "conjugate": torch.rand(70_000, dtype=torch.complex64).conj(), "scalar": torch.tensor(7.0),
        "empty": torch.zeros(0, 3), "converted": torch.rand(500, 300), "text": "x" * 2 * PART, "step": 5,
    }
    save("dcp", state, run)
    into = {key: torch.zeros(value.shape, dtype=value.dtype, device=DEVICE) if torch.is_tensor(value) else None for key, value in state.items()}
    into["converted"], state["converted"] = torch.zeros(300, 500, dtype=torch.half, device=DEVICE).T, state["converted"].half()
    load("dcp", into, run)
    assert all(torch.equal(into[key].cpu(), value) if torch.is_tensor(value) else into[key] == value for key, value in state.items())
    assert sum(reads) < 1.1 * sum(entry.size for entry in orlop.Bucket("ais://runs").list(run.removeprefix("ais://runs/") + "/"))


@pytest.mark.parametrize(("offsets", "sizes"), [((100, 0), (150, 1024)), ((3, 500), (590, 7))])
def test_a_rank_reads_its_part_through_its_planner(run, reads, offsets, sizes):
    """The planner has one scratch tensor for all items, which is valid only until its commit."""
    save("dcp", state := {key: torch.rand(600, 1024) for key in "ab"}, run)
    scratch, parts = torch.zeros(sizes, device=DEVICE), {}

    class Planner(dcp.DefaultLoadPlanner):
        def create_local_plan(self):
            chunks, saved = [ChunkStorageMetadata(torch.Size(offsets), torch.Size(sizes))], self.metadata.state_dict_metadata
            return dcp.LoadPlan([item for key in state for item in create_read_items_for_chunk_list(key, saved[key], chunks)])

        def resolve_tensor(self, item):
            return scratch.zero_()

        def commit_tensor(self, item, tensor):
            parts[item.dest_index.fqn] = tensor.clone()

    load("dcp", zeros(state), run, planner=Planner())
    assert_same(parts, {key: value.narrow(0, offsets[0], sizes[0]).narrow(1, offsets[1], sizes[1]) for key, value in state.items()})
    assert max(reads) <= PART and sum(reads) < 2 * 1.05 * sizes[0] * 4096


def test_a_distributed_load_reaches_the_cpu_without_a_copy(run, monkeypatch):
    save("dcp", state := {str(n): torch.rand(n, PART // 12) for n in range(1, 8)}, run)
    monkeypatch.setattr(_dcp_reading.Loading, "_destination", lambda *_: pytest.fail("a buffer was used"))
    flat = torch.zeros(30, PART // 12)
    into = dict(zip(state, flat[1:-1].split(list(range(1, 8))), strict=True))
    stale = (torch.ones(1, requires_grad=True) * flat).sum()
    load("dcp", dict(into), run)
    assert_same(into, state)
    assert not flat[0].any() and not flat[-1].any()
    with pytest.raises(RuntimeError, match="modified by an inplace operation"):
        stale.backward()


def test_tied_weights_get_one_whole_tensor(run, monkeypatch):
    save("dcp", state := {key: torch.rand(600, 1024) for key in "ab"}, run)
    monkeypatch.setattr(_dcp_reading, "_straight", lambda *_: pytest.fail("two items were written at once"))
    load("dcp", dict.fromkeys(state, tied := torch.zeros(600, 1024)), run)
    assert any(torch.equal(tied, value) for value in state.values())


def test_a_truncated_file_of_a_checkpoint(run):
    save("dcp", state := make_state(), run)
    put(f"{run}/__0_0.distcp", b"short")
    with pytest.raises(dcp.CheckpointException, match="__0_0.distcp has 5 bytes"):
        load("dcp", state, run)


def test_an_address_never_becomes_a_local_folder(run, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    shortened = pathlib.Path(run) / "step-1"
    calls = (ot.storage_writer, ot.storage_reader, ot.load, newest, mark, lambda where: ot.save(1, where),
             lambda where: download(where, "out"), lambda where: ot.storage_writer(run).reset(where))
    for call, where in itertools.product(calls, [shortened, str(shortened), tmp_path, str(tmp_path), "./step-1", "checkpoints/step-1"]):
        with pytest.raises(orlop.Invalid, match=f"'{run}/step-1'" if "ais:" in str(where) else "is a local path"):
            call(where)
    save("dcp", make_state(), f"{run}/step-1")
    for to in shortened, run:
        with pytest.raises(orlop.Invalid, match="is an address"):
            download(newest(run), to)
    assert not os.listdir()


@pytest.mark.parametrize("folder", ["checkpoints/step-500", "checkpoints/last"])
def test_newest_does_not_overlook_a_distributed_checkpoint_further_down(run, folder):
    save("dcp", {"a": torch.ones(2)}, f"{run}/step-9/model")  # a part of an unfinished checkpoint
    assert newest(run) is None
    save("dcp", {"a": torch.ones(2)}, f"{run}/{folder}")
    with pytest.raises(orlop.Invalid, match=f"pass {run}/checkpoints to newest.*ignore=\\['{folder}'\\]"):
        newest(run)
    assert newest(f"{run}/checkpoints") == f"{run}/{folder}"
    assert newest(run, ignore=pathlib.Path(folder)) is None


def test_safetensors(run, reads):
    types = torch.bool, torch.uint8, torch.int16, torch.int64, torch.half, torch.double, torch.float8_e4m3fn, torch.complex64
    state = make_state() | {str(dtype): (torch.rand(3, 5) * 9).to(dtype) for dtype in types} | {"scalar": torch.tensor(1.0), "empty": torch.ones(0, 2)}
    put(f"{run}/weights", data := safetensors.torch.save(state, {"format": "pt"}))
    assert_same(ot.load(f"{run}/weights"), state)
    assert max(reads) <= PART and sum(reads) <= len(data) + 1 and len(reads) < len(data) // PART + 8
    for where in DEVICE, torch.device(DEVICE), {"cpu": DEVICE}, lambda storage, _: storage.to(device=torch.device(DEVICE)):
        assert_same(loaded := ot.load(f"{run}/weights", map_location=where), state)
        assert all(tensor.device.type == DEVICE and tensor.untyped_storage().nbytes() == tensor.nbytes for tensor in loaded.values())
    assert ot.load(f"{run}/weights", map_location="meta")["large"].is_meta
    ot.save(state, f"{run}/misnamed.safetensors")
    assert_same(ot.load(f"{run}/misnamed.safetensors"), state)


def test_large_tensors_reach_the_cpu_without_a_copy(run, monkeypatch):
    put(run, safetensors.torch.save(state := {str(n): torch.rand(n * PART // 16) for n in range(1, 7)}))
    monkeypatch.setattr(_weights, "_scatter", lambda *_: pytest.fail("a buffer was used"))
    assert_same(ot.load(run), state)


def test_a_model_is_whole_or_refused(run):
    def refused(cause, where=run):
        with pytest.raises(orlop.Invalid, match=cause):
            ot.load(where)

    for where in run, f"{run}/":
        with pytest.raises(orlop.NotFound):
            ot.load(where)
    put(f"{run}/config.json", b"{}")
    refused("without safetensors files")
    state, shard = {"a": torch.rand(70_000), "b": torch.rand(5)}, "model-0000{}-of-00002.safetensors".format
    put(f"{run}/{shard(1)}", safetensors.torch.save({"a": state["a"]}))
    refused(f"{shard(2)} is missing")
    second = safetensors.torch.save({"b": state["b"]})
    for damaged in second[:20], second[:-1], second + b"x", second.replace(b"[5]", b"[6]"), second.replace(b"F32", b"F33"), second.replace(b"shape", b"shope"):
        put(f"{run}/{shard(2)}", damaged)
        refused(f"{shard(2)} cannot be loaded as safetensors")
    put(f"{run}/{shard(2)}", second)
    assert_same(ot.load(run), state)
    put(f"{run}/consolidated.safetensors", safetensors.torch.save(state))
    refused("both .* have the tensor a")
    put(f"{run}/model.safetensors.index.json", json.dumps({"weight_map": {"a": shard(1), "b": shard(2), "c": shard(2)}}).encode())
    refused("lacks the tensor c")
    put(f"{run}/model.safetensors.index.json", json.dumps({"weight_map": {"a": shard(1), "b": shard(2)}}).encode())
    assert_same(ot.load(f"{run}/", map_location=DEVICE), state)
    put("ais://runs/team/model.safetensors", second)
    assert_same(ot.load("ais://runs/team"), {"b": state["b"]})  # The user's rights begin below this name.
    with pytest.raises(orlop.Denied):
        ot.load("ais://runs/other")

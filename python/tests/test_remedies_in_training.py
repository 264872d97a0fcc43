"""The cases of test_remedies.py that require PyTorch."""

import json
import warnings
from functools import partial
from itertools import islice
from operator import attrgetter
from types import SimpleNamespace

import pytest
import safetensors.torch
import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from corpora import frozen, jsonl, npy, rows
from numpy import arange
from remedies import done, endpoint, follow  # noqa: F401
from test_frameworks import on_ranks
from torch.utils.data import DataLoader
from torchdata.stateful_dataloader import StatefulDataLoader

import orlop.torch as ot
from orlop.checkpoints import download, mark
from orlop.corpus import load, mix
from orlop.torch import Samples

name_of = attrgetter("name")


@pytest.fixture
def eight(bucket):
    return frozen(bucket, "objects", {str(n): b"%d" % n for n in range(8)})


def read(where, *names, **how):
    return lambda: list(Samples(where, *names, **how))


def after(steps, data):
    """The state after some steps."""
    for _ in islice(data, steps):
        data.advance()
    return data.state_dict()


def resumed(data, state):
    data.load_state_dict(state)
    return data


def test_arguments(bucket, eight):
    table = frozen(bucket, "lines", {"a": jsonl({"file": f"f/{n}"} for n in range(8))}, "t", objects="file")
    tokens = load(frozen(bucket, "tokens", {"a": npy(arange(4))}, "n"), window=2)
    follow("give both, with 0 <= rank < world", read(eight, rank=0), read(eight, rank=0, world=2))
    follow("connection options to orlop.corpus.load()", read(load(table), columns=["file"]), read(load(table, columns=["file"])))
    follow("read other samples with Samples", tokens.to_dataset, read(tokens))
    follow("transformed samples cannot", lambda: Samples(eight, etl="any"), lambda: Samples(eight, etl="any", verify=False))
    follow("transformed objects cannot", lambda: Samples(table, etl="any"), lambda: Samples(table, etl="any", verify=False))


def test_states(node, bucket, eight):
    def samples(**how):
        return Samples(eight, decode=name_of, **how)

    def rest(count, state, **how):
        return lambda: len(list(resumed(samples(**how), state))) == count

    follow("finish that epoch with the same setting", rest(5, after(3, samples()), shuffle=False), rest(5, after(3, samples())))
    next(batches := iter(data := samples())), next(batches), next(batches)
    with pytest.warns(UserWarning, match="lacks the progress"):
        state = data.state_dict()
    follow("To go on from this state and repeat", rest(8, state), rest(8, {**state, "done": 0}), rest(5, after(3, samples())))
    (wire := node.wire()).expect(wire.request("PUT", f"/s3/{bucket.uri[6:]}/f/marker/", b""))
    early = {"seed": 0, "epoch": 0, "done": 3, "samples": 9}
    follow("pass names=bucket.names(prefix)", lambda: resumed(Samples(f"{bucket.uri}/f/"), early), lambda: list(resumed(Samples(bucket, bucket.names("f/")), early)))


def fails_for_odd(sample):
    return 1 // (1 - int(bytes(sample)) % 2)


def test_states_without_bad_samples(eight):
    def samples(rank, **how):
        return Samples(load(eight), decode=fails_for_odd, skip_bad=True, rank=rank, world=2, **how)

    exact = {"exactly_once": True, "shuffle": False}
    state = after(1, samples(0, **exact))
    other = resumed(samples(1, **exact), state)
    follow("restore those, or call set_epoch()", lambda: list(other), lambda: list(resumed(samples(0, **exact), state)), done(lambda: other.set_epoch(1), lambda: list(other) is not None))
    corpus = load(eight)
    follow("because bad samples were left out: read with", lambda: mix([corpus], after=(corpus, state)), lambda: mix([corpus], after=(corpus, after(1, samples(0)))))


def test_continuing_a_mix(bucket):
    table = frozen(bucket, "lines", {"a": jsonl(rows(0, 20))})
    corpus = load(table)

    def saved(every):
        batches = iter(loader := StatefulDataLoader(Samples(corpus), batch_size=None, num_workers=1, multiprocessing_context="fork", snapshot_every_n_steps=every))
        assert len(list(islice(batches, 3))) == 3
        return lambda: mix([corpus], after=(corpus, loader.state_dict()))

    state = after(3, Samples(corpus))
    follow("build that corpus as the earlier run did", lambda: mix([corpus], after=(corpus.subset(range(9)), state)), lambda: mix([corpus], after=(load(table), state)))
    follow("snapshot_every_n_steps=1", saved(2), saved(1))


def test_ranks(eight, monkeypatch):
    def job(rank):
        dist.init_process_group("gloo")
        warnings.filterwarnings("ignore", "Samples")
        names = list(eight)[: 8 - rank]
        own, same, differing = Samples(eight.bucket, names, rank=0, world=1), Samples(eight), Samples(eight.bucket, [f"f/{n % 8}" for n in range(400 - rank)])
        if rank == 0:
            assert list(same) and list(differing)
        dist.barrier()
        if rank == 1:
            assert list(same)
            follow("Give all ranks the same frozen data set", lambda: list(DataLoader(differing, collate_fn=list)), lambda: len(list(own)) == 7)

    on_ranks(2, job)
    monkeypatch.setenv("WORLD_SIZE", "2")
    follow("but RANK is not set", read(eight), done(lambda: monkeypatch.setenv("RANK", "1"), lambda: len(read(eight)()) == 4))
    monkeypatch.delenv("RANK")
    follow("or pass `rank` and `world`", read(eight), read(eight, rank=1, world=2))


def test_loading_a_folder(bucket, tmp_path):
    def loads(name):
        return lambda: ot.load(f"{bucket.uri}/{name}")["w"].item() == 1

    def loads_distributed():
        dcp.load(loaded := {"w": torch.zeros(1)}, storage_reader=ot.storage_reader(f"{bucket.uri}/dcp"))
        return loaded["w"].item() == 1

    state = {"w": torch.ones(1)}
    for name in "ab":
        bucket.put(f"two/{name}.safetensors", safetensors.torch.save(state))
    follow("have the tensor", loads("two"), loads("two/a.safetensors"))
    for name in "ab":
        bucket.put(f"two/{name}.safetensors.index.json", json.dumps({"weight_map": {"w": f"{name}.safetensors"}}).encode())
    moves = (partial(bucket.rename, name, name.replace("two", "own", 1)) for name in bucket.names("two/b."))
    follow("give each its own folder", loads("two"), loads("two/a.safetensors"), done(*moves, loads("own")), loads("two"))
    ot.save(state, f"{bucket.uri}/plain/model.pt")
    follow(": name the file to load", loads("plain"), loads("plain/model.pt"))
    dcp.save(state, storage_writer=ot.storage_writer(f"{bucket.uri}/dcp"))
    follow("with storage_reader()", loads("dcp"), loads_distributed)
    model = frozen(bucket, "objects", {"model.safetensors": safetensors.torch.save(state)})
    follow("pass it to orlop.checkpoints.download()", lambda: ot.load(model.uri),
           lambda: safetensors.torch.load_file(f"{download(model.uri, tmp_path)}/model.safetensors")["w"].item() == 1)


def test_the_trainers_callback(bucket, tmp_path):
    from orlop.transformers import Checkpoints

    def arguments(**others):
        return SimpleNamespace(**{"output_dir": tmp_path, "world_size": 1, "process_index": 0, "local_process_index": 0} | others)

    def state(step):
        return SimpleNamespace(global_step=step, best_model_checkpoint=None)

    def begin(folder, step=0, **others):
        (callback := Checkpoints(f"{bucket.uri}/{folder}")).on_train_begin(arguments(**others), state(step), None)
        return callback

    def save(callback, step):
        (folder := tmp_path / f"checkpoint-{step}").mkdir()
        (folder / "trainer_state.json").write_text(json.dumps({"global_step": step}))
        callback.on_save(arguments(), state(step), None)
        return True

    def resume(folder):
        return begin(folder, int(Checkpoints(f"{bucket.uri}/{folder}").resume(arguments()).rpartition("-")[2]))

    follow("name a local folder there", lambda: begin("a", output_dir="ais://runs/llm"), lambda: begin("a"))
    follow("turn it off", lambda: begin("a", enable_jit_checkpoint=True), lambda: begin("a", enable_jit_checkpoint=False))
    first, second = begin("a"), begin("a")
    follow("give each run its own folder", lambda: save(first, 1), lambda: save(begin("b"), 2) and save(second, 3))
    follow("pass resume_from_checkpoint=", lambda: begin("a"), lambda: resume("a"), lambda: begin("c"))
    bucket.put("d/checkpoint-5/trainer_state.json", b"{}")
    follow("call orlop.checkpoints.mark() on it", lambda: begin("d"), lambda: begin("e"), done(lambda: mark(f"{bucket.uri}/d/checkpoint-5"), lambda: resume("d")))

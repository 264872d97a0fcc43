"""Real frameworks on several ranks: stop within an epoch, go on with another number of ranks, and count every sample.

Ranks are forked from the test process, which saves each of them the import of the frameworks."""

import contextlib
import functools
import importlib
import json
import multiprocessing
import multiprocessing.forkserver
import os
import runpy
import signal
import warnings
from collections import Counter

import pytest
import torch.distributed as dist
import training

import orlop
from lib.orlop import PATIENCE, ROOT, Cluster, free_port, until
from orlop.torch import Samples

os.environ.update(HF_HUB_OFFLINE="1", HF_HUB_DISABLE_TELEMETRY="1")  # read when it is imported

N = 100  # 8 whole steps, and 4 samples that 3 ranks cannot share evenly
STEPS = 9

IMPORTS = {
    "ddp": "torch._dynamo",
    "stateful": "torchdata.stateful_dataloader",
    "lightning": "lightning",
    "lightning_plain": "lightning",
    "accelerate": "accelerate",
    "accelerate_sharded": "accelerate",
    "trainer": "transformers.trainer",
}
WORKERS = {
    "none": {},
    "fork": {"num_workers": 2, "multiprocessing_context": "fork"},
    "spawn": {"num_workers": 2, "multiprocessing_context": "spawn", "persistent_workers": True},
    "forkserver": {"num_workers": 2, "multiprocessing_context": "forkserver"},
    "persistent": {"num_workers": 2, "multiprocessing_context": "fork", "persistent_workers": True},
}
SAMPLE = [(framework, "persistent") for framework in IMPORTS if framework != "lightning_plain"] + [
    ("ddp", "none"),
    ("stateful", "none"),
    ("lightning_plain", "fork"),
    ("accelerate", "forkserver"),
]


def pytest_generate_tests(metafunc):
    if "workers" in metafunc.fixturenames:
        every = [(framework, workers) for framework in IMPORTS for workers in WORKERS]
        metafunc.parametrize("framework,workers", every if metafunc.config.option.long else SAMPLE)


def on_ranks(world, job, launcher=True, exitcode=0):
    """Runs job(rank) in so many processes, with the environment that torchrun gives them."""
    port = free_port()

    def main(rank):
        os.environ.update(MASTER_ADDR="127.0.0.1", MASTER_PORT=str(port), GLOO_SOCKET_IFNAME="lo")
        if launcher:
            os.environ.update(RANK=str(rank), LOCAL_RANK=str(rank), GROUP_RANK="0")
            os.environ.update(WORLD_SIZE=str(world), LOCAL_WORLD_SIZE=str(world))
            os.environ.update(TORCHELASTIC_RUN_ID="test")
        multiprocessing.forkserver._forkserver.__init__()  # the parent's fork server is not ours
        multiprocessing.set_forkserver_preload(["orlop.torch"])
        job(rank)
        if dist.is_initialized():
            dist.barrier()  # hangs if a rank has taken another number of steps

    ranks = [
        multiprocessing.get_context("fork").Process(target=main, args=(r,)) for r in range(world)
    ]
    for p in ranks:
        p.start()
    try:
        for p in ranks:
            p.join(5 * PATIENCE)
            assert p.exitcode == exitcode
    finally:
        for p in ranks:
            p.kill()
            p.join()


def train(filled, framework, workers, folder, world, stop):
    """The (epoch, numbers) of each step, over all ranks."""
    importlib.import_module(IMPORTS[framework])
    samples = functools.partial(Samples, filled, filled.names()[:N], seed=3)

    def job(rank):
        seen = []
        batch = training.GLOBAL_BATCH // world
        note = lambda data, numbers: seen.append((data.epoch, numbers.tolist()))
        getattr(training, framework)(samples, batch, WORKERS[workers], folder, stop, note)
        (folder / f"seen{rank}").write_text(json.dumps(seen))

    on_ranks(world, job)
    ranks = [json.loads((folder / f"seen{rank}").read_text()) for rank in range(world)]
    return [
        (step[0][0], [n for _, numbers in step for n in numbers])
        for step in zip(*ranks, strict=True)
    ]


def check(steps, padding):
    assert [epoch for epoch, _ in steps] == [
        e for e in range(training.EPOCHS) for _ in range(STEPS)
    ]
    epochs = [
        [n for e, numbers in steps if e == epoch for n in numbers]
        for epoch in range(training.EPOCHS)
    ]
    for seen in epochs:
        assert set(seen) == set(range(N))
        assert len(seen) - N <= padding, Counter(seen).most_common(3)
    assert len({frozenset(seen[: training.GLOBAL_BATCH]) for seen in epochs}) == training.EPOCHS


def test_stop_and_resume(filled, framework, workers, tmp_path):
    steps = train(filled, framework, workers, tmp_path, world=2, stop=STEPS + 3)
    steps += train(filled, framework, workers, tmp_path, world=3, stop=None)
    # Without a batch size of its own, Samples repeats 2 samples for 3 ranks; accelerate's shards fill their last batches.
    check(steps, padding={"ddp": 0, "lightning": 0, "accelerate_sharded": 8}.get(framework, 2))


@pytest.mark.parametrize("stop", [5, STEPS])
def test_lightning_with_another_global_batch(filled, tmp_path, monkeypatch, stop):
    """Lightning's own count of batches is wrong for the new ranks."""
    steps = train(filled, "lightning", "none", tmp_path, world=1, stop=stop)
    monkeypatch.setattr(training, "GLOBAL_BATCH", 24)
    steps += train(filled, "lightning", "none", tmp_path, world=2, stop=None)
    for epoch in range(training.EPOCHS):
        assert sorted(n for e, numbers in steps if e == epoch for n in numbers) == list(range(N))


def test_a_spawned_worker_knows_its_rank(filled, tmp_path):
    """The launcher sets no RANK, as with torch.multiprocessing.spawn() and srun."""
    data = Samples(filled, batch_size=10, decode=training.number)

    def job(rank):
        dist.init_process_group("gloo", rank=rank, world_size=2)
        loader = training.DataLoader(
            data, batch_size=None, num_workers=1, multiprocessing_context="spawn"
        )
        (tmp_path / str(rank)).write_text(json.dumps([int(n) for batch in loader for n in batch]))

    on_ranks(2, job, launcher=False)
    seen = [n for rank in "01" for n in json.loads((tmp_path / rank).read_text())]
    assert sorted(seen) == list(range(500))


def test_accelerate_refuses_a_second_division(filled):
    from accelerate import Accelerator

    def job(rank):
        loader = training.DataLoader(Samples(filled, rank=rank, world=2), batch_size=4)
        with pytest.raises(ValueError, match="accelerate divides"):
            next(iter(Accelerator(cpu=True).prepare(loader)))

    on_ranks(2, job)


@pytest.mark.parametrize("world,dispatch,num_workers", [(1, None, 2), (2, None, 0), (2, False, 2)])
def test_accelerates_stateful_loader(filled, tmp_path, world, dispatch, num_workers):
    from accelerate import Accelerator, DataLoaderConfiguration

    def prepare():
        config = DataLoaderConfiguration(use_stateful_dataloader=True, dispatch_batches=dispatch)
        accelerator = Accelerator(cpu=True, dataloader_config=config)
        data = Samples(filled, filled.names()[:48], decode=training.number)
        return accelerator, accelerator.prepare(training.DataLoader(data, batch_size=4, num_workers=num_workers))

    def job(rank):
        (accelerator, loader), whole, steps = prepare(), [], 12 // world
        stops = {1: 3, steps + 3: 2, 2 * steps: 1}  # with the passes that are left
        for batch in (batch for _ in range(3) for batch in loader):
            whole.append(accelerator.gather(batch).tolist())
            if len(whole) in stops:
                accelerator.save_state(tmp_path / str(len(whole)))
        assert sorted(sum(whole[steps : 2 * steps], [])) == list(range(48)) and whole[0] != whole[steps]
        for stop, passes in stops.items():
            accelerator, loader = prepare()
            accelerator.load_state(tmp_path / str(stop))
            assert [accelerator.gather(b).tolist() for _ in range(passes) for b in loader] == whole[stop:], stop

    on_ranks(world, job, launcher=world > 1)


def test_trainers_data_seed_and_predict(filled, corpora, tmp_path):
    from transformers import Trainer, TrainingArguments

    seen = []

    class Echo(training.Model):
        def forward(self, numbers):
            seen.extend(numbers.tolist())
            return super().forward(numbers) if self.training else {"logits": numbers}

    def job(_):
        data = Samples(filled, filled.names()[:N], decode=training.as_features)
        options = {"use_cpu": True, "save_strategy": "no", "disable_tqdm": True, "dataloader_num_workers": 2}
        run = Trainer(Echo(), TrainingArguments(tmp_path, num_train_epochs=1, data_seed=5, **options), train_dataset=data)
        run.train()
        assert seen == list(Samples(filled, data.names, seed=5, decode=training.number))
        assert run.predict(data).predictions.tolist() == list(range(N))
        lines = Samples(corpora["lines"][0], decode=lambda row: {"numbers": row["n"]})
        assert run.predict(lines).predictions.tolist() == list(range(101))

    on_ranks(1, job, launcher=False)


@pytest.mark.parametrize("num_workers", [0, 1])
def test_ranks_compare_what_they_read(filled, num_workers):
    def job(rank):
        def read(data):
            return list(training.DataLoader(data, batch_size=50, num_workers=num_workers))

        dist.init_process_group("gloo")
        warnings.filterwarnings("error", "Samples")
        if rank == 0:
            assert read(Samples(filled, filled.names()[:7]))  # only this rank has it
            other = Samples(filled, filled.names()[:400])
        else:
            other = Samples(filled, filled.names()[:399])
        same, later = Samples(filled), Samples(filled)
        later.set_epoch(rank)
        if rank == 0:
            assert read(same) and read(other) and read(later)
        dist.barrier()
        if rank == 1:
            assert read(same)
            with pytest.raises(UserWarning, match="rank 1 reads 399 samples.*rank 0 has 400"):
                read(other)
            with pytest.raises(UserWarning, match="epoch 1.*epoch 0"):
                read(later)
            warnings.filterwarnings("ignore", "Samples")
            with pytest.raises(ValueError, match="differs among the ranks"):
                read(other)

    on_ranks(2, job)


# ---- examples/ ----

EXAMPLES = ROOT / "examples/training"


@pytest.fixture(scope="module")
def pictures(node):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("ORLOP_ENDPOINT", node.url)
        patch.syspath_prepend(EXAMPLES)
        runpy.run_path(EXAMPLES / "pictures.py", run_name="__main__")
        yield orlop.Bucket("ais://pictures")


@pytest.mark.parametrize("example", ["lightning", "accelerate", "trainer"])
def test_example(pictures, example, tmp_path):
    importlib.import_module(IMPORTS[example])

    def job(_):
        with contextlib.chdir(tmp_path):
            runpy.run_path(EXAMPLES / f"with_{example}.py", run_name="__main__")

    def stored():
        return {name: pictures.info(name).version for name in pictures.names(f"runs/{example}")}

    on_ranks(1, job, launcher=False)
    assert (first := stored())
    if example != "accelerate":
        on_ranks(1, job, launcher=False)
        taken = {"runs/trainer/.run": "2"} if example == "trainer" else {}  # each start takes the folder
        assert stored() == first | taken  # it has resumed after the last checkpoint


def test_example_under_torchrun(pictures):
    """The launcher is forked, so that only its ranks import PyTorch."""
    from torch.distributed.run import main as torchrun

    address = ["--master-addr=127.0.0.1", f"--master-port={free_port()}"]
    on_ranks(1, lambda _: torchrun(["--nproc-per-node=2", *address, str(EXAMPLES / "with_ddp.py")]), launcher=False)
    assert orlop.torch.load("ais://pictures/runs/ddp.pt")["data"]["epoch"] == 2


def test_the_language_model_is_killed_and_loses_a_node(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(EXAMPLES)
    importlib.import_module(IMPORTS["ddp"])
    example, texts = importlib.import_module("language_model"), importlib.import_module("texts")

    def run(world, step, disturb, exitcode):
        def job(rank):
            log, train_step, steps = open(tmp_path / f"{world}-{rank}", "w"), example.train_step, []

            def noting(model, optimizer, batch):
                loss = train_step(model, optimizer, batch)
                print(json.dumps([loss, batch.tolist()]), file=log, flush=True)
                steps.append(loss)
                if len(steps) == step:
                    dist.barrier()
                    disturb(rank)
                return loss

            example.train_step = noting
            example.main()

        on_ranks(world, job, exitcode=exitcode)
        return [[json.loads(line) for line in (tmp_path / f"{world}-{r}").open()] for r in range(world)]

    def die(rank):
        (tmp_path / f"dying{rank}").touch()  # a rank that died within the barrier would fail the other
        until("both ranks have left the barrier", lambda: len(list(tmp_path.glob("dying*"))) == 2)
        os.kill(os.getpid(), signal.SIGKILL)

    with Cluster(proxies=0, targets=0, both=3, copies=3, mountpaths=1) as cluster:
        victim = cluster.proxies[1]
        monkeypatch.setenv("ORLOP_ENDPOINT", f"http://{victim.host}:{victim.port}")
        texts.main()
        expected = Counter(tuple(window.tolist()) for window in example.corpus().read(seed=example.SEED))
        before = run(2, example.SAVE_EVERY + 3, die, -signal.SIGKILL)
        victim.expect_exit(-signal.SIGKILL)
        after = run(3, 2, lambda rank: rank or os.kill(victim.pid, signal.SIGKILL), 0)
        victim.kill()
    kept = [steps[: example.SAVE_EVERY] for steps in before] + after
    assert Counter(tuple(window) for steps in kept for _, batch in steps for window in batch) == expected
    assert after[0][-1][0] < before[0][0][0] / 2

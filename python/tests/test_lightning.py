"""Lightning on one rank: a run that resumes from any kind of checkpoint trains on the batches of an unbroken run."""

import copy
import importlib
import logging
from operator import itemgetter

import pytest
import torch
from torch.utils.data import DataLoader, IterableDataset
from torchdata.stateful_dataloader import StatefulDataLoader
from training import number

from orlop.torch import Samples

N, BATCH, STEPS, EPOCHS = 10, 4, 3, 3


@pytest.fixture(autouse=True)
def quiet(caplog):
    for package in "lightning.pytorch", "pytorch_lightning":
        caplog.set_level(logging.ERROR, package)


@pytest.fixture
def samples(filled):
    names = filled.names()
    return lambda n=N, **more: Samples(filled, names[:n], decode=number, **{"batch_size": BATCH, **more})


def batches_of(data, **more):
    return DataLoader(data, batch_size=None, **more)


class Run:
    """A Trainer and its model. With a `folder`, it saves a checkpoint wherever Lightning's own callbacks can."""

    def __init__(self, loader, folder=None, *, val=None, estimate=False, package="lightning.pytorch", **options):
        L = importlib.import_module(package)
        self.seen, self.saved, self.validated = seen, saved, validated = [], [], []

        class Module(L.LightningModule):
            def __init__(self):
                super().__init__()
                self.weight = torch.nn.Parameter(torch.ones(1))

            def training_step(self, numbers):
                seen.append((numbers[0] if isinstance(numbers, list) else numbers).tolist())
                return self.weight.sum()

            def validation_step(self, numbers):
                validated.extend(numbers.tolist())

            def configure_optimizers(self):
                assert not estimate or self.trainer.estimated_stepping_batches
                return torch.optim.SGD(self.parameters(), lr=0)

            def train_dataloader(self):
                return loader()

            def save(self, *_):
                if folder:
                    saved.append((folder / f"{len(saved)}.ckpt", len(seen)))
                    self.trainer.save_checkpoint(saved[-1][0])

            on_train_batch_end = on_validation_end = on_train_epoch_end = on_train_end = save

        off = ("logger", "enable_checkpointing", "enable_progress_bar", "enable_model_summary")
        options = {"max_epochs": EPOCHS, "num_sanity_val_steps": 0, **dict.fromkeys(off, False), **options}
        self.trainer, self.module, self.val = L.Trainer(accelerator="cpu", **options), Module(), val

    def fit(self, checkpoint=None):
        self.trainer.fit(self.module, val_dataloaders=self.val and self.val(), ckpt_path=checkpoint)
        return self


def unbroken(data, epochs=EPOCHS, steps=STEPS):
    return [batch.tolist() for _ in range(epochs) for batch in list(data)[:steps]]


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"validate": True},
        {"validate": True, "val_check_interval": 2},
        {"estimate": True},
        {"limit_train_batches": 2},
        {"reload_dataloaders_every_n_epochs": 1},
        {"max_epochs": -1, "max_steps": EPOCHS * STEPS},
        {"max_epochs": -1, "max_steps": EPOCHS * STEPS, "validate": True},
        {"loader": lambda s: DataLoader(s(batch_size=None), batch_size=BATCH)},
        {"loader": lambda s: StatefulDataLoader(s(), batch_size=None)},
        {"loader": lambda s: batches_of(s(), num_workers=2, persistent_workers=True), "estimate": True, "few": True},
        {"package": "pytorch_lightning", "few": True},
    ],
    ids=lambda options: "+".join(options),
)
def test_resume_from_every_checkpoint(samples, tmp_path, options):
    options = dict(options)
    make, few = options.pop("loader", lambda s: batches_of(s())), options.pop("few", False)
    if options.pop("validate", False):
        options["val"] = lambda: batches_of(samples(shuffle=False))
    whole = Run(lambda: make(samples), tmp_path, **options).fit()
    assert whole.seen == unbroken(samples(), steps=options.get("limit_train_batches", STEPS))
    assert sorted(whole.validated) == sorted(list(range(N)) * EPOCHS * ("val" in options))
    second_epoch = [(path, n) for path, n in whole.saved if 0 < n - len(whole.seen) // 3 <= len(whole.seen) // 3]
    for path, n in second_epoch[:: 3 if few else 1]:
        assert Run(lambda: make(samples), **options).fit(path).seen == whole.seen[n:], (path, n)


@pytest.mark.parametrize("stop", [4, 6])
@pytest.mark.parametrize("same_trainer", [False, True])
def test_max_steps_is_raised(samples, tmp_path, stop, same_trainer):
    data = samples()
    run = Run(lambda: batches_of(data), tmp_path, max_epochs=-1, max_steps=stop).fit()
    if same_trainer:
        run.trainer.fit_loop.epoch_loop.max_steps = 9
        seen = run.fit().seen
    else:
        seen = run.seen + Run(lambda: batches_of(samples()), max_epochs=-1, max_steps=9).fit(run.saved[-1][0]).seen
    # The same Trainer begins a new epoch.
    rest = unbroken(samples(), 4)[6 if same_trainer else stop :]
    assert seen == (unbroken(samples())[:stop] + rest)[:9]


def test_a_checkpoint_without_a_position(samples, tmp_path):
    whole = Run(lambda: batches_of(samples()), tmp_path).fit()
    for path, n in whole.saved[4:8]:
        checkpoint = torch.load(path, weights_only=False)
        del checkpoint["loops"]["fit_loop"]["state_dict"]["combined_loader"]
        torch.save(checkpoint, path)
        assert Run(lambda: batches_of(samples())).fit(path).seen == whole.seen[n:]


def test_other_samples(samples, tmp_path):
    (within, _), _, _, (at_end, _), *_ = Run(lambda: batches_of(samples()), tmp_path).fit().saved
    with pytest.raises(ValueError, match="has 14 samples"):
        Run(lambda: batches_of(samples(14))).fit(within)
    with pytest.warns(UserWarning, match="changed data set"):
        assert Run(lambda: batches_of(samples(14))).fit(at_end).seen == unbroken(samples(14), steps=4)[4:]


def test_the_data_set_goes_on_by_itself_afterwards(samples):
    loader, expected = batches_of(samples()), unbroken(samples(), 5)
    seen = Run(lambda: loader, max_epochs=2).fit().seen + Run(lambda: loader, max_epochs=1).fit().seen
    assert seen + unbroken(loader, 2) == expected


@pytest.mark.parametrize("hook,ahead", [("on_train_epoch_start", 0), ("on_train_epoch_end", 1)])
def test_the_program_selects_the_epochs(samples, hook, ahead):
    data = samples()
    run = Run(lambda: batches_of(data))
    setattr(run.module, hook, lambda: data.set_epoch(2 * (run.trainer.current_epoch + ahead)))
    every = unbroken(samples(), 5)
    assert run.fit().seen == every[0:3] + every[6:9] + every[12:15]


class Wrapped(IterableDataset):
    def __init__(self, data):
        self.data = data

    def __iter__(self):
        return map(copy.copy, self.data)

    def __len__(self):
        return len(self.data)


def test_a_wrapped_data_set_needs_the_callback(samples, tmp_path):
    from orlop.lightning import Resume

    def run(*folder):
        data = samples()
        return Run(lambda: batches_of(Wrapped(data)), *folder, callbacks=[Resume(data)])

    whole = run(tmp_path).fit()
    for path, n in whole.saved[4:8]:
        assert run().fit(path).seen == unbroken(samples())[n:]
    with pytest.raises(ValueError, match=r"Resume\(data\).*data.epoch = 1"):
        Run(lambda: batches_of(Wrapped(samples()))).fit(whole.saved[4][0])
    (data := samples()).epoch = 1
    assert Run(lambda: batches_of(Wrapped(data))).fit(whole.saved[4][0]).seen


@pytest.mark.parametrize("kind", ["wrapped", "persistent", "two loaders", "two loaders with workers"])
def test_an_epoch_that_ends_early_is_followed_by_the_next(samples, tmp_path, kind):
    def loader():
        if "two" in kind:
            return [StatefulDataLoader(samples(n), batch_size=None, num_workers=2 * ("workers" in kind)) for n in (100, 20)]
        workers = {"num_workers": 2, "persistent_workers": True} if kind == "persistent" else {}
        return batches_of(Wrapped(samples(100)), **workers)

    whole = Run(loader, tmp_path, limit_train_batches=2).fit()
    assert whole.seen == unbroken(samples(100), steps=2)
    for path, n in whole.saved[3 if "two" in kind else 4 : 6]:
        assert Run(loader, limit_train_batches=2).fit(path).seen == whole.seen[n:], path


def test_a_corpus_resumes_with_other_workers(corpora, tmp_path):
    def loader(workers):
        return batches_of(Samples(corpora["lines"][0], batch_size=30, decode=itemgetter("n")), num_workers=workers)

    whole = Run(lambda: loader(2), tmp_path, max_epochs=2).fit()
    path, n = whole.saved[6]
    assert sorted(sum(whole.seen[4:n] + Run(lambda: loader(0), max_epochs=2).fit(path).seen, [])) == list(range(101))


@pytest.mark.parametrize("workers", [0, 1])
def test_exactly_once_with_skip_bad_is_only_for_validation(samples, workers):
    def once():
        return batches_of(samples(exactly_once=True, skip_bad=True), num_workers=workers)

    with pytest.raises(ValueError, match="cannot use exactly_once=True with skip_bad"):
        Run(once).fit()
    run = Run(lambda: batches_of(samples()), val=once, max_epochs=1).fit()
    assert sorted(run.validated) == list(range(N))

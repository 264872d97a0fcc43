"""Starting from anything but the last whole save is never silent.

Jobs save until they are killed at a random moment, and start again on a new machine. Their weights are equal to their step.
Plain PyTorch and Lightning save some steps under a name without a number, which newest() can only warn of."""

import contextlib
import itertools
import json
import logging
import multiprocessing
import os
import random
import time

import lightning
import pytest
import torch
from transformers import Trainer, TrainerCallback, TrainingArguments

import orlop.fs
import orlop.torch
from lib.node import PATIENCE, until
from mounting import mounted
from orlop.checkpoints import download, mark, newest
from orlop.transformers import Checkpoints

KILLS = 6
ENDLESS = 10**6


class Model(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.layer = torch.nn.Linear(2, 1)
        for n in range(4):
            self.register_buffer(f"weights{n}", torch.zeros(1 << 17))

    def forward(self, x):
        return {"loss": self.layer(x).square().mean()}

    def training_step(self, x):
        return self(x)["loss"]

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=0.01)

    def set_step(self, step):
        for weights in self.buffers():
            weights.fill_(step)

    def step(self):
        (step,) = torch.cat(list(self.buffers())).unique()
        return int(step)


class Job:
    """One start of a job. It reports its warnings, the step that it has loaded, and each save that has returned."""

    def __init__(self, uri, local, has_mount):
        self.uri, self.local, self.has_mount = uri, local, has_mount
        self.folder = str(local / "mount") if has_mount else uri

    def report(self, kind, *values):
        with (self.local / "reports").open("a") as file:
            file.write(json.dumps([kind, *values]) + "\n")

    def reports(self, kind):
        lines = (self.local / "reports").read_text().split("\n")[:-1]
        return [values for its_kind, *values in map(json.loads, lines) if its_kind == kind]

    def run(self, framework, env):
        os.environ.update(env)
        handler = logging.Handler(logging.WARNING)
        handler.emit = lambda record: self.report("warning", record.getMessage())
        logging.getLogger("orlop").addHandler(handler)
        getattr(self, f"with_{framework}")(Model())

    def newest_path(self):
        found = newest(self.uri)
        return found and (found.replace(self.uri, self.folder) if self.has_mount else download(found, self.local))

    def with_torch(self, model):
        if path := self.newest_path():
            model.load_state_dict(torch.load(path))
        self.report("loaded", model.step())
        for step in itertools.count(model.step() + 1):
            model.set_step(step)
            name = f"epoch-{step // 4}-step-{step % 4}.pt" if step % 3 else "last.pt"
            (torch.save if self.has_mount else orlop.torch.save)(model.state_dict(), f"{self.folder}/{name}")
            self.report("saved", step, name)

    def with_lightning(self, model):
        class Saving(lightning.Callback):
            def on_train_start(_, trainer, model):
                assert model.step() == trainer.global_step
                self.report("loaded", model.step())

            def on_train_batch_end(_, trainer, model, *unused):
                model.set_step(step := trainer.global_step)
                name = f"step={step}.ckpt" if step % 3 else "last.ckpt"
                trainer.save_checkpoint(f"{self.folder}/{name}")
                self.report("saved", step, name)

        trainer = lightning.Trainer(max_steps=ENDLESS, callbacks=[Saving()], accelerator="cpu", logger=False, enable_checkpointing=False,
                                    enable_progress_bar=False, enable_model_summary=False)
        trainer.fit(model, torch.utils.data.DataLoader(torch.ones(ENDLESS, 2)), ckpt_path=self.newest_path())

    def with_trainer(self, model):
        """Each epoch has two steps, and its second is saved twice."""
        class Saving(TrainerCallback):
            def on_train_begin(_, args, state, control, **unused):
                assert model.step() == state.global_step
                self.report("loaded", model.step())

            def on_step_end(_, args, state, control, **unused):
                model.set_step(state.global_step)
                control.should_save = True

            def on_save(_, args, state, control, **unused):
                name = f"checkpoint-{state.global_step}"
                if self.has_mount:
                    mark(f"{self.uri}/{name}")
                self.report("saved", state.global_step, name)

        output = self.folder if self.has_mount else str(self.local / "output")
        arguments = TrainingArguments(output, max_steps=ENDLESS, save_strategy="no" if self.has_mount else "epoch", use_cpu=True,
                                      per_device_train_batch_size=1, disable_tqdm=True, ignore_data_skip=True, report_to=[])
        callbacks = [] if self.has_mount else [Checkpoints(self.uri, keep=1)]
        trainer = Trainer(model, arguments, train_dataset=[{"x": torch.ones(2)}] * 2, callbacks=[*callbacks, Saving()])
        trainer.train(callbacks[0].resume(arguments) if callbacks else self.newest_path())


def run_until_killed(job, framework, user, rng):
    job.local.mkdir()
    (job.local / "reports").touch()
    process = multiprocessing.get_context("fork").Process(target=job.run, args=(framework, user.env()))
    with mounted(user, job.uri, job.local / "mount") if job.has_mount else contextlib.nullcontext() as mount:
        process.start()
        try:
            times = []
            for count in 0, rng.randint(1, 2):
                until("a save", lambda count=count: len(job.reports("saved")) > count or process.exitcode is not None, timeout=3 * PATIENCE, every=0.005)
                times.append(time.monotonic())
            time.sleep(rng.uniform(0, times[1] - times[0]))
            assert process.exitcode is None
            if mount and rng.random() < 0.3:  # The host crashes. Otherwise the mount stores the unfinished file.
                mount.kill()
        finally:
            process.kill()
            process.join()


@pytest.mark.parametrize("versions", ["plain", "versioned"])
@pytest.mark.parametrize("way", ["directly", "mount"])
@pytest.mark.parametrize("framework", ["torch", "lightning", "trainer"])
def test_a_restart_gets_the_last_save_or_a_warning(admin, user, bucket, tmp_path, seed, framework, way, versions):
    if versions == "versioned":
        admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", "on")
    rng, (step, name) = random.Random(f"{seed}{framework}{way}{versions}"), (0, None)
    for start in range(KILLS + 1):
        job = Job(f"ais://{bucket}/run", tmp_path / str(start), way == "mount")
        run_until_killed(job, framework, user, rng)
        ((loaded,),), warnings = job.reports("loaded"), [text for (text,) in job.reports("warning")]
        print(f"saved {name} of step {step}, loaded step {loaded}:", *warnings, sep="\n  ")
        if loaded < step:
            assert name.startswith("last.") and loaded == step - 1
            assert any(name in text for text in warnings)
        step, name = job.reports("saved")[-1]

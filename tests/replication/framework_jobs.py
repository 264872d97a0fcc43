"""Tiny jobs that save after each step, and resume as docs/train/checkpoints.md says.

Each takes the folders for newest(), its machine's local folder, and a function that gets the finished steps and the model."""

import os

import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from torch.distributed.checkpoint.state_dict import get_state_dict, set_state_dict

import orlop.torch
from orlop.checkpoints import download, newest

STEPS = 16


class Model(torch.nn.Sequential):
    def __init__(self):
        torch.manual_seed(1)
        super().__init__(torch.nn.Linear(64, 64), torch.nn.Linear(64, 64))

    def forward(self, x):
        return {"loss": super().forward(x).square().mean()}


def batch(step):
    return torch.randn(4, 64, generator=torch.Generator().manual_seed(2 * step + dist.get_rank()))


def with_dcp(places, local, report):
    dist.init_process_group("gloo")
    model = torch.nn.parallel.DistributedDataParallel(Model())
    optimizer = torch.optim.Adam(model.parameters())

    def state_at(step):
        return dict(zip(("model", "optimizer"), get_state_dict(model, optimizer)), step=step)

    state = state_at(0)
    if found := newest(*places):
        dcp.load(state, storage_reader=orlop.torch.storage_reader(found))
        set_state_dict(model, optimizer, model_state_dict=state["model"], optim_state_dict=state["optimizer"])
    for step in range(state["step"], STEPS):
        report(step, model)
        optimizer.zero_grad()
        model(batch(step))["loss"].backward()
        optimizer.step()
        dcp.save(state_at(step + 1), storage_writer=orlop.torch.storage_writer(f"{places[0]}/step-{step + 1}"))
    return model


def with_trainer(places, local, report):
    from transformers import Trainer, TrainerCallback, TrainingArguments

    from orlop.transformers import Checkpoints

    class Report(TrainerCallback):
        def on_step_begin(self, args, state, control, model, **_):
            report(state.global_step, model)

    arguments = TrainingArguments(str(local / "output"), max_steps=STEPS, save_steps=1, save_total_limit=1, use_cpu=True, disable_tqdm=True)
    checkpoints = Checkpoints(places[0], archive=places[1] if places[1:] else None, keep=2)
    model, data = Model(), [{"x": x} for x in torch.randn(80, 64)]
    Trainer(model, arguments, train_dataset=data, callbacks=[checkpoints, Report()]).train(checkpoints.resume(arguments))
    return model


def with_lightning(places, local, report):
    import lightning

    import orlop.fs  # noqa: F401  (pip would register ais://)

    class Module(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.model = Model()

        def training_step(self, _):
            report(self.global_step, self)
            return self.model(batch(self.global_step))["loss"]

        def configure_optimizers(self):
            return torch.optim.Adam(self.parameters())

    saving = lightning.pytorch.callbacks.ModelCheckpoint(places[0], every_n_train_steps=1, save_top_k=-1)
    trainer = lightning.Trainer(max_steps=STEPS, callbacks=[saving], logger=False, accelerator="cpu", devices=2, enable_progress_bar=False)
    found = newest(*places)
    trainer.fit(model := Module(), torch.utils.data.DataLoader(range(100)), ckpt_path=found and download(found, local))
    return model


def with_deepspeed(places, local, report):
    import deepspeed

    deepspeed.ops.__compatible_ops__["deepspeed_shm_comm"] = False  # It would compile an optional extension.
    deepspeed.init_distributed("gloo")
    model = Model()
    config = {"train_micro_batch_size_per_gpu": 4, "zero_optimization": {"stage": 1, "reduce_bucket_size": 1 << 16}}
    engine, *_ = deepspeed.initialize(model=model, optimizer=torch.optim.Adam(model.parameters()), config=config)
    if found := newest(*places):
        engine.load_checkpoint(*os.path.split(download(found, local)))
    for step in range(engine.global_steps, STEPS):
        report(step, model)
        engine.backward(engine(batch(step))["loss"])
        engine.step()
        engine.save_checkpoint(places[0].replace("ais://runs", str(local / "mount")))
    return model

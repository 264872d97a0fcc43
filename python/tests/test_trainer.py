"""The Trainer's callback stores only its own run's checkpoints, and withdraws none."""

import functools
import importlib.metadata
import json
import logging
import pathlib
import re
import shutil
import subprocess
import sys

if importlib.metadata.version("transformers").startswith("4."):
    sys.modules["datasets"] = None  # These tests do not use it, and its newest release does not suit transformers 4.

import pytest
import torch
from test_frameworks import on_ranks
from test_resuming import Model, endpoint, put  # noqa: F401
from transformers import Trainer, TrainerCallback, TrainingArguments

import orlop
from lib.orlop import BINARY
from orlop.checkpoints import newest
from orlop.transformers import Checkpoints

DATA = [{"x": torch.full([4], n / 10), "labels": torch.ones(1)} for n in range(10)]


def forked(test):
    """The Trainer leaves global state behind, which would disturb the ranks that other tests fork."""
    return functools.wraps(test)(lambda **fixtures: on_ranks(1, lambda _: test(**fixtures), launcher=False))


def at_step(step, action):
    class Callback(TrainerCallback):
        def on_step_end(self, args, state, control, **_):
            if state.global_step == step:
                action(control)

    return Callback()


def train(where, output, *callbacks, keep=2, **options):
    torch.manual_seed(1)
    defaults = {"max_steps": 4, "save_steps": 2, "per_device_train_batch_size": 1, "lr_scheduler_type": "constant", "learning_rate": 0.01}
    arguments = TrainingArguments(str(output), use_cpu=True, disable_tqdm=True, report_to=[], **defaults | options)
    checkpoints = Checkpoints(where, keep=keep)
    trainer = Trainer(Model(4, 1), arguments, train_dataset=DATA, eval_dataset=DATA[:1], callbacks=[checkpoints, *callbacks])
    trainer.train(resume_from_checkpoint=checkpoints.resume(arguments))
    return trainer


@forked
def test_a_second_save_of_a_step_leaves_it_whole(bucket, tmp_path):
    def preempt(control):
        control.should_save = control.should_training_stop = True

    class Saves(TrainerCallback):
        def on_save(self, args, state, control, **_):
            saves.append(state.global_step)

    class Uploads(logging.Handler):
        def emit(self, record):
            if record.msg.startswith("uploading") and saves:
                assert newest(bucket.uri) == f"{bucket.uri}/checkpoint-{saves[-1]}"

    saves = []
    logging.getLogger("orlop").setLevel(logging.INFO)
    logging.getLogger("orlop").addHandler(Uploads())
    train(bucket.uri, tmp_path, at_step(15, preempt), Saves(), keep=1, max_steps=30, save_strategy="epoch")
    assert saves == [10, 15, 15] and newest(bucket.uri) == f"{bucket.uri}/checkpoint-15"


@forked
def test_an_earlier_runs_files_are_neither_stored_nor_loaded(bucket, tmp_path, caplog):
    (folder := tmp_path / "checkpoint-2").mkdir()
    for name in "adapter_model.safetensors", "notes.txt":
        (folder / name).write_text("of an earlier run")
    train(f"{bucket.uri}/run", tmp_path, max_steps=2)
    assert {pathlib.Path(name).name for name in bucket.names("run/")}.isdisjoint({"adapter_model.safetensors", "notes.txt"})
    assert "files of an earlier run, which are not stored: adapter_model.safetensors, notes.txt" in caplog.text
    resumed = train(f"{bucket.uri}/run", tmp_path)
    assert {path.name for path in folder.glob("[an]*")} == {"adapter_model.safetensors.earlier", "notes.txt"}
    assert torch.equal(resumed.model.weight, train(f"{bucket.uri}/straight", tmp_path / "straight").model.weight)


@pytest.mark.parametrize("moment", ["before its save", "during its upload"])
@forked
def test_the_later_run_takes_the_folder(bucket, tmp_path, moment):
    def start_later_run(*_):
        logging.getLogger("orlop").setLevel(logging.WARNING)
        train(bucket.uri, tmp_path / "later", max_steps=2, learning_rate=0.5)
        stored.update({name: bucket.get(name) for name in bucket.names()})

    class Uploads(logging.Handler):
        def emit(self, record):
            if record.msg.startswith("uploading"):
                start_later_run()

    stored, callbacks = {}, [at_step(1, start_later_run)] if moment == "before its save" else []
    logging.getLogger("orlop").setLevel(logging.INFO)
    logging.getLogger("orlop").addHandler(Uploads())
    with pytest.raises(orlop.Changed, match="a later run"):
        train(bucket.uri, tmp_path / "earlier", *callbacks)
    assert "checkpoint-2/.complete" in stored and stored == {name: bucket.get(name) for name in bucket.names()}


@forked
def test_a_refused_run_leaves_the_folder_to_its_owner(bucket, tmp_path):
    def start_without_resuming(_):
        arguments = TrainingArguments(str(tmp_path / "other"), use_cpu=True, report_to=[])
        with pytest.raises(orlop.Exists):
            Trainer(Model(4, 1), arguments, train_dataset=DATA, callbacks=[Checkpoints(bucket.uri)]).train()

    put(bucket, "model.safetensors")  # newest() refuses such a file, but the callback cannot overwrite it.
    train(bucket.uri, tmp_path / "owner", at_step(3, start_without_resuming))
    assert newest(bucket.uri) == f"{bucket.uri}/checkpoint-4"


@forked
def test_versions_get_one_warning_with_a_rule_that_ends_it(bucket, tmp_path, caplog):
    def warnings(run, **options):
        caplog.clear()
        train(f"{bucket.uri}/{run}", tmp_path / run, keep=options.pop("keep", 1), **options)
        return [message for message in caplog.messages if "frees no space" in message]

    def set_up(*words):
        subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "bucket", "settings", "set", bucket.uri, *words], check=True)

    assert not warnings("plain")
    set_up("versioning", "on")
    assert not warnings("all", keep=None)
    (warning,) = warnings("run")
    rule = json.loads(re.search(r"{.*", warning)[0])
    assert rule["Filter"] == {"Prefix": "run/checkpoint-"}
    set_up("lifecycle", json.dumps({"Rules": [rule]}))
    assert not warnings("run", max_steps=6) and warnings("other")


@pytest.mark.parametrize("is_best_stored", [True, False])
@forked
def test_a_moved_job_finds_its_best_checkpoint(bucket, tmp_path, is_best_stored):
    """The loss falls, and a greater one counts as better. So the first checkpoint stays the best."""
    options = {"eval_strategy": "steps", "eval_steps": 2, "metric_for_best_model": "loss", "greater_is_better": True, "save_total_limit": 1}
    train(bucket.uri, tmp_path / "first", **options)
    shutil.rmtree(tmp_path / "first")
    if not is_best_stored:
        bucket.delete("checkpoint-2/.complete")
    state = train(bucket.uri, tmp_path / "second", max_steps=6, **options).state
    assert (state.global_step, state.best_model_checkpoint) == (6, str(tmp_path / "second/checkpoint-2") if is_best_stored else None)


@forked
def test_a_job_that_moves_after_its_last_save_loads_the_best_model(bucket, tmp_path):
    options = {"eval_strategy": "steps", "eval_steps": 2, "metric_for_best_model": "loss", "greater_is_better": True, "load_best_model_at_end": True}
    best = train(bucket.uri, tmp_path / "first", **options).model.weight
    shutil.rmtree(tmp_path / "first")
    assert torch.equal(train(bucket.uri, tmp_path / "second", **options).model.weight, best)

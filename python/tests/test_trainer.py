"""The Trainer's callback stores only its own run's checkpoints, and withdraws none."""

import functools
import logging

import torch
from test_frameworks import on_ranks
from test_resuming import Model, endpoint, put  # noqa: F401
from transformers import Trainer, TrainerCallback, TrainingArguments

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

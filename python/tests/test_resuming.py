"""A job finds its newest whole checkpoint, and never loads a mix of two."""

import io
import os
import pathlib
import re
import subprocess

import pytest
import safetensors.torch
import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from test_frameworks import on_ranks

import orlop
import orlop.corpus
import orlop.local
import orlop.torch as ot
from lib.orlop import BINARY
from orlop.checkpoints import download, mark, newest


@pytest.fixture(autouse=True)
def endpoint(node, monkeypatch):
    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)


def put(bucket, *names):
    for name in names:
        bucket.put(name, name.encode())


@pytest.mark.parametrize(("names", "wanted"), [
    ([], None),
    (["train.bin", "notes-5.txt", "checkpoint-7/trainer_state.json"], None),
    (["epoch=0-step=9-loss=0.9.ckpt", "epoch=0-step=10-loss=0.1.ckpt", "last-v11.ckpt"], "epoch=0-step=10-loss=0.1.ckpt"),
    (["step=5.ckpt", "step=5-v1.ckpt"], "step=5-v1.ckpt"),
    (["resnet50-01-0.93.ckpt", "resnet50-02-0.31.ckpt"], "resnet50-02-0.31.ckpt"),
    (["net_9_loss=0.9_acc=0.55.pt", "net_10_loss=0.2_acc=0.7.pt"], "net_10_loss=0.2_acc=0.7.pt"),
    (["epoch=1-loss_step=2.50.ckpt", "epoch=2-loss_step=0.50.ckpt"], "epoch=2-loss_step=0.50.ckpt"),
    (["llama-3.1-20.pt", "llama-3.1-100.pt"], "llama-3.1-100.pt"),
    (["7b-20.pt", "7b-100.pt"], "7b-100.pt"),
    (["resnet50.pth", "llama-7b.pt", "step10.pt", "checkpoint9.pth"], "step10.pt"),
    (["step-1.pt", "rng_state_7.pth", "model-00001-of-00002.safetensors", "step-5-rank-0.pt"], "step-1.pt"),
    (["step=1/weights/.metadata", "step=2/weights/.metadata", "step=2-unfinished"], "step=1"),
    (["1/.metadata", "1/common.pt", "1/metadata.json", "2/.metadata", "2/common.pt"], "1"),
])
def test_names(bucket, names, wanted):
    put(bucket, "run2/step=999.ckpt", *(f"run/{name}" for name in names))
    assert newest(f"{bucket.uri}/run") == (wanted and f"{bucket.uri}/run/{wanted}")


@pytest.mark.parametrize(("names", "wanted", "named"), [  # in the order of their writes
    (["step-9.pt", "best.pt", "step-10.pt", "log.txt", "checkpoint.json"], "step-10.pt", None),
    (["1/.metadata", "2/.metadata", "1/notes.txt"], "2", None),
    (["checkpoint-9.pth.tar", "checkpoint-10.pth.tar"], "checkpoint-10.pth.tar", None),
    (["epoch-1-step-900.pt", "epoch-2-step-100.pt"], "epoch-2-step-100.pt", None),
    (["epoch-1-step-900/.metadata", "epoch-2-step-100/.metadata"], "epoch-2-step-100", None),
    (["epoch=5-step=900.ckpt", "epoch=0-step=1000.ckpt"], "epoch=0-step=1000.ckpt", None),
    (["temp_0.07-step-5.pt", "partial-tuning-step-6.pt"], "partial-tuning-step-6.pt", None),
    (["step=8.ckpt", "last.ckpt"], "step=8.ckpt", "last.ckpt"),
    (["step-8/.metadata", "last/__0_0.distcp"], "step-8", "last/"),
    (["step-900.pt", "step-100.pt"], "step-900.pt", "step-100.pt"),
    (["model_9_acc_91.pt", "model_10_acc_88.pt"], "model_9_acc_91.pt", "model_10_acc_88.pt"),
    (["step-9.pt", "step-10"], "step-9.pt", "step-10"),
    (["step-9.pt", "step-9.pt.sha256", "step-9-unfinished.log"], "step-9.pt", None),
    (["step-9.pt", "step-9-ema.pt"], "step-9-ema.pt", "that step: step-9.pt"),
    (["model_9.pt", "optimizer_9.pt"], "optimizer_9.pt", "that step: model_9.pt"),
    (["step-9-ema.pt", "step-9.pt"], "step-9-ema.pt", "later: step-9.pt"),
    (["step=5.ckpt", "step=5-v1.ckpt"], "step=5-v1.ckpt", None),
    (["step-9.pt", "STEP-10.PT"], "step-9.pt", "STEP-10.PT"),
    (["data.zip"], None, "data.zip"),
    (["1/.metadata", "2.tmp/.metadata"], "1", "2.tmp/"),
    *((["step-1.pt", name], "step-1.pt", name) for name in ("step-2.tmp.pt", "tmp-step-2.pt", ".step-2.pt", "step-2.part.pt", "step-2.pt.tmp", "tmpab_12_cd.pt")),
])
def test_nothing_is_passed_over_in_silence(bucket, caplog, names, wanted, named):
    put(bucket, *names)
    assert newest(bucket.uri) == (wanted and f"{bucket.uri}/{wanted}")
    assert [named in message for message in caplog.messages] == ([True] if named else [])


@pytest.mark.parametrize("name", ["last.ckpt", "*.ckpt"])
def test_a_file_in_place_of_the_folder_is_refused(bucket, name):
    put(bucket, "run/last.ckpt")
    with pytest.raises(orlop.Invalid, match="pass its folder"):
        newest(f"{bucket.uri}/run/{name}")
    assert newest(f"{bucket.uri}/checkpoints") is None and newest(f"{bucket.uri}/new.ckpt") is None


@pytest.mark.parametrize("name", ["checkpoint.pt", "latest.pt", "net.pth", "model.safetensors", "state.pkl", "rl_model_1000_steps.zip", "model_20270104_0930_5",
                                  "weights/last.pt", "checkpoint/model.pt", "checkpoints/net.pkl", "checkpoints/step-5.pt", "resnet50/best.pth",
                                  "lightning_logs/version_0/checkpoints/last.ckpt", "2027-01-04/last.pt", "w[1]/last.pt"])
def test_a_restart_does_not_overwrite_a_checkpoint_without_a_step(bucket, name):
    run, empty = f"{bucket.uri}/run", f"{bucket.uri}/empty"
    ot.save({"step": 500}, f"{run}/{name}")
    for places in [run], [run, empty], [empty, run]:
        with pytest.raises(orlop.Invalid, match=re.escape(f"{run}/{name} may be a checkpoint")):
            newest(*places)
    assert torch.load(io.BytesIO(bucket.get(f"run/{name}"))) == {"step": 500}
    assert newest(run, ignore=name) is None and newest(run, ignore=["other", name.partition("/")[0]]) is None
    put(bucket, "archive/step-9.pt")
    assert newest(run, f"{bucket.uri}/archive") == f"{bucket.uri}/archive/step-9.pt"


def test_an_interrupted_first_save_is_no_checkpoint(bucket):
    torch.save({"step": 1}, file := io.BytesIO())
    for name, data in {"checkpoint.pt": file.getvalue()[:-30], "step-1.pt": b"", "latest.pt.tmp": file.getvalue(), "1/model.pt": file.getvalue()}.items():
        bucket.put(name, data)
        bucket.put(f"weights/{name}", data)
    put(bucket, "data/train.bin", "data/0.tar", "model_100/model.pt", "tmp/last.pt", ".cache/a/last.pt", "code/checkpoint.pyc", "checkpoint/__0_0.distcp")
    assert newest(bucket.uri) is None


def test_the_advice_about_a_file_in_a_folder_works(bucket, caplog, monkeypatch):
    monkeypatch.setattr("orlop._saving._saves._FILES_PER_FOLDER", 2)
    put(bucket, *(f"out/images/{n}.jpg" for n in range(9)), "out/weights/step-5.pt", "pretrained/net.pt")
    with pytest.raises(orlop.Invalid, match=r"move it out of pretrained/ .* ignore=\['out', 'pretrained/net.pt'\]"):
        newest(bucket.uri, ignore="out/")
    with pytest.raises(orlop.Invalid, match=f"pass {bucket.uri}/out/weights to newest"):
        newest(bucket.uri, ignore="pretrained")
    caplog.clear()
    assert newest(bucket.uri, ignore="*.pt") is None and "possible" not in caplog.text
    assert newest(f"{bucket.uri}/out/weights") == f"{bucket.uri}/out/weights/step-5.pt"


def test_a_later_copy_is_no_reason_to_warn(bucket, caplog):
    put(bucket, "step-5.pt")
    bucket.copy("step-5.pt", "last.pt")
    assert newest(bucket.uri) == f"{bucket.uri}/step-5.pt" and not caplog.messages


def test_a_large_folder_does_not_hide_the_next(bucket, caplog, monkeypatch):
    monkeypatch.setattr("orlop._saving._saves._FILES_PER_FOLDER", 2)
    put(bucket, "5/.metadata", *(f"data/{n}.jpg" for n in range(9)), "data0/model.pt")
    assert newest(bucket.uri) == f"{bucket.uri}/5" and "later: data0/." in caplog.text


@pytest.mark.parametrize("suffix", ["pt", "safetensors"])
def test_a_truncated_file_is_skipped(bucket, caplog, suffix):
    torch.save(state := {"a": torch.ones(30_000)}, file := io.BytesIO())
    data = file.getvalue() if suffix == "pt" else safetensors.torch.save(state)
    bucket.put(f"step-1.{suffix}", data)
    for size in 0, 20, len(data) // 2, len(data) - 1:
        caplog.clear()
        bucket.put(f"step-2.{suffix}", data[:size])
        assert newest(bucket.uri) == f"{bucket.uri}/step-1.{suffix}"
        assert f"step-2.{suffix}, which is empty or truncated" in caplog.text


def test_epochs_count_in_the_archive_too(bucket, caplog):
    local, archive = f"{bucket.uri}/local", f"{bucket.uri}/archive"
    put(bucket, "archive/epoch-1-step-900.pt", "local/epoch-2-step-100.pt")
    assert newest(local, archive) == f"{local}/epoch-2-step-100.pt" and not caplog.messages
    put(bucket, "archive/epoch-3-step-50.pt")
    assert newest(local, archive) == f"{local}/epoch-2-step-100.pt" and "later: epoch-3-step-50.pt" in caplog.text
    put(bucket, "archive/epoch-3-step-100.pt")
    assert newest(local, archive) == f"{archive}/epoch-3-step-100.pt"


@pytest.mark.parametrize(("pointer", "text", "stem"), [("latest", b"global_step1", "global_step"), ("latest_checkpointed_iteration.txt", b"1\n", "iter_000000")])
def test_pointers(bucket, pointer, text, stem):
    put(bucket, f"{stem}1/model.pt", f"{stem}2/model.pt")
    bucket.put(pointer, text)
    assert newest(bucket.uri) == f"{bucket.uri}/{stem}1"


def test_the_archive_replaces_a_checkpoint_that_has_begun_to_expire(bucket, tmp_path):
    local, archive = places = f"{bucket.uri}/local", f"{bucket.uri}/archive"
    for place in "local", "archive":
        put(bucket, f"{place}/9/a", f"{place}/9/nested/b")
        mark(f"{bucket.uri}/{place}/9")
        dcp.save({"a": torch.ones(1)}, storage_writer=ot.storage_writer(f"{bucket.uri}/{place}/10"))
    for wanted, file in (f"{local}/10", "__0_0.distcp"), (f"{archive}/10", ".metadata"), (f"{local}/9", "nested/b"):
        assert newest(*places) == wanted
        bucket.delete(f"{wanted}/{file}".removeprefix(f"{bucket.uri}/"))
    assert pathlib.Path(download(newest(*places), tmp_path), "nested/b").read_text() == "archive/9/nested/b"
    with pytest.raises(orlop.Changed):
        download(f"{local}/9", tmp_path)


def test_a_mistake_is_not_an_empty_folder(bucket, tmp_path):
    put(bucket, "run/1.pt", "bad/1/.complete")
    for call in lambda: newest(f"{bucket.uri}/run", "ais://mistyped"), lambda: mark(f"{bucket.uri}/none"), lambda: download(f"{bucket.uri}/none", tmp_path):
        with pytest.raises(orlop.NotFound):
            call()
    for where in "/mnt/runs", f"{bucket.uri}/bad":
        with pytest.raises(orlop.Invalid):
            newest(where)
    with pytest.raises(orlop.Invalid, match="no checkpoint to download"):
        download(newest(f"{bucket.uri}/none"), tmp_path)


@pytest.mark.parametrize("collectives", [True, False])
def test_an_interrupted_overwrite_does_not_load(bucket, collectives):
    where = f"{bucket.uri}/last"

    def save(rank, step, writer):
        dcp.save({f"layer{rank}": torch.full([9], step)}, storage_writer=writer, use_collectives=collectives)

    def load(rank):
        dcp.load(state := {f"layer{rank}": torch.full([9], 0)}, storage_reader=ot.storage_reader(where))
        return state[f"layer{rank}"][0]

    def overwrite(rank):
        dist.init_process_group("gloo")
        for step in 1, 2:
            save(rank, step, ot.storage_writer(where))
            assert load(rank) == step

    def die(rank):
        dist.init_process_group("gloo")
        writer = ot.storage_writer(where)
        if rank:
            setattr(writer, "write_data" if collectives else "prepare_local_plan", lambda *_: os._exit(0))
        with pytest.raises((RuntimeError, dcp.CheckpointException)):
            save(rank, 3, writer)
        os._exit(0)

    def refuse(rank):
        dist.init_process_group("gloo")
        with pytest.raises((RuntimeError, AssertionError, dcp.CheckpointException)) as refusal:
            load(rank)
        assert collectives or not rank or "different saves" in str(refusal.value)
        os._exit(0)

    for job in overwrite, die, refuse, overwrite:
        on_ranks(2, job)


class Model(torch.nn.Linear):
    def forward(self, x, labels):
        return {"loss": (super().forward(torch.nn.functional.dropout(x, training=self.training)) - labels).square().mean()}


def test_the_trainer_resumes_on_other_machines(bucket, tmp_path):
    from transformers import Trainer, TrainingArguments

    from orlop.transformers import Checkpoints

    def train(rank, run, machine, steps, resumes=True):
        os.environ.update(LOCAL_RANK="0", LOCAL_WORLD_SIZE="1")
        torch.manual_seed(1)
        data = [{"x": x, "labels": x[:1]} for x in torch.rand(32, 4)]
        arguments = TrainingArguments(
            f"{tmp_path}/{machine}{rank}", max_steps=steps, save_steps=1, eval_steps=1, eval_strategy="steps", use_cpu=True,
            load_best_model_at_end=True, metric_for_best_model="loss", greater_is_better=True, save_on_each_node=machine != "resumed",
            learning_rate=0.01, lr_scheduler_type="constant", per_device_train_batch_size=2, disable_tqdm=True)
        checkpoints = Checkpoints(f"{bucket.uri}/{run}", keep=2)
        trainer = Trainer(Model(4, 1), arguments, train_dataset=data, eval_dataset=data[:16], callbacks=[checkpoints])
        trainer.train(resume_from_checkpoint=checkpoints.resume(arguments) if resumes else None)
        return trainer.model.weight

    def job(rank):
        best = train(rank, "straight", "only", 6)
        train(rank, "stopped", "first", 3)
        assert torch.equal(train(rank, "stopped", "resumed", 6), best)
        with pytest.raises(orlop.Exists, match="resume_from_checkpoint"):
            train(rank, "stopped", "forgetful", 6, resumes=False)
        with pytest.raises(orlop.Exists, match="not marked"):
            train(rank, "copied", "new", 6)

    put(bucket, "stopped/checkpoint-4/trainer_state.json", "stopped/checkpoint-4/.upload.tmp")  # as after a killed upload
    put(bucket, "stopped/notes", "copied/checkpoint-4/trainer_state.json")
    on_ranks(2, job)
    assert {name.split("/")[1] for name in bucket.names("stopped/")} == {"checkpoint-1", "checkpoint-5", "checkpoint-6", "notes", ".run"}
    assert "stopped/checkpoint-6/rng_state_1.pth" in bucket and not (tmp_path / "resumed0/checkpoint-2").exists()
    assert bucket.get("stopped/checkpoint-6/model.safetensors") == bucket.get("straight/checkpoint-6/model.safetensors")


@pytest.mark.parametrize("option", [{"output_dir": "ais://runs/llm"}, {"enable_jit_checkpoint": True}])
def test_arguments_that_would_keep_checkpoints_local_are_refused(bucket, option):
    from transformers import TrainingArguments

    from orlop.transformers import Checkpoints

    def job(_):
        with pytest.raises(orlop.Invalid, match=next(iter(option))):
            Checkpoints(bucket.uri).resume(TrainingArguments(**option))

    on_ranks(1, job, launcher=False)


def test_a_job_is_told_once_when_its_login_ends(monkeypatch, caplog):
    def shell(commands):
        return subprocess.check_output(["bash", "-ec", commands], text=True).strip()

    monkeypatch.setenv("PATH", str(pathlib.Path(BINARY).parent), prepend=os.pathsep)
    with orlop.local.Node() as node:
        monkeypatch.setenv("ORLOP_ENDPOINT", node.endpoint)
        monkeypatch.setenv("ORLOP_TOKEN", node.token)
        node.bucket("ais://data").create().put("a.jsonl", b'{"text": "a"}\n')
        orlop.freeze("ais://data/a.jsonl", "ais://data/a.frozen", unit="lines")
        shell("echo a password | orlop user add ann --admin --password-file -")
        login = shell("echo a password | orlop login ann --password-file -")
        key = shell("orlop s3 key add ann --format token")
        for token, count in (login, 1), (key, 0):
            monkeypatch.setenv("ORLOP_TOKEN", token)
            for start in ot.Samples, ot.Objects, newest, lambda where: ot.Samples(orlop.corpus.load(f"{where}/a.frozen")):
                monkeypatch.setattr("orlop._client._login._warned", set())
                caplog.clear()
                start("ais://data"), start("ais://data")
                assert caplog.text.count("a login that expires at 20") == count

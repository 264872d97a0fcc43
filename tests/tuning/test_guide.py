"""An ordinary user follows docs/train/fine-tuning.md with a tiny model."""

import json
import os
import pathlib
import random
import re
import string
import subprocess
import sys

import pytest

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs/train/fine-tuning.md").read_text()

KILLER = """
import os, signal, transformers

class Killer(transformers.TrainerCallback):
    def on_step_end(self, args, state, control, **_):
        if (state.global_step, args.process_index) == ({step}, {rank}):
            os.kill(os.getpid(), signal.SIGKILL)
"""

PLAIN_TRAINER = """
import os
import orlop.torch
from transformers import AutoModelForCausalLM, AutoTokenizer, DataCollatorForLanguageModeling, Trainer, TrainingArguments

tokenizer, model = (kind.from_pretrained("model") for kind in (AutoTokenizer, AutoModelForCausalLM))
data = orlop.torch.Samples(os.environ["PROJECT"] + "/lines.frozen", decode=lambda row: dict(tokenizer(row["text"])))
arguments = TrainingArguments("output", num_train_epochs=1, per_device_train_batch_size=2, use_cpu=True, {advice})
trainer = Trainer(model, arguments, DataCollatorForLanguageModeling(tokenizer, mlm=False), data)
assert trainer.train().global_step == 4
"""


def blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE, re.M | re.S)


@pytest.fixture
def model(tmp_path):
    """Each character is a token. Dropout makes the losses depend on the random state of each rank."""
    import tokenizers
    import transformers

    vocabulary = {token: i for i, token in enumerate(["<pad>", "<end>", *string.printable])}
    transformers.PreTrainedTokenizerFast(
        tokenizer_object=tokenizers.Tokenizer(tokenizers.models.BPE(vocabulary, [])), pad_token="<pad>", eos_token="<end>",
        chat_template="{% for m in messages %}{{ m.role }}: {{ m.content }}<end>{% endfor %}",
    ).save_pretrained(tmp_path / "model")
    transformers.set_seed(1)
    sizes = {"hidden_size": 16, "intermediate_size": 16, "num_hidden_layers": 1, "num_attention_heads": 2}
    config = transformers.LlamaConfig(vocab_size=len(vocabulary), attention_dropout=0.1, pad_token_id=0, eos_token_id=1, **sizes)
    transformers.LlamaForCausalLM(config).save_pretrained(tmp_path / "model")


@pytest.fixture
def shell(admin, user, bucket, tmp_path):
    """Runs commands, and returns their output with the guide's name of the bucket."""
    admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", "on")
    env = {**user.env(), "PROJECT": f"ais://{bucket}/alice", "MODEL": "model", "HF_HUB_OFFLINE": "1", "OMP_NUM_THREADS": "1"}
    env.update(HF_HOME=tmp_path / "cache/hf", ORLOP_CACHE=tmp_path / "cache/orlop", PATH=f"{os.path.dirname(sys.executable)}:{env['PATH']}")
    env.update(GLOO_SOCKET_IFNAME="lo", PET_MASTER_PORT="29500")

    def run(script, succeeds=True):
        done = subprocess.run(["bash", "-euc", script], cwd=tmp_path, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        assert (done.returncode == 0) == succeeds, done.stdout[-8000:]
        return done.stdout.replace(f"ais://{bucket}/", "ais://train/")

    return run


def test_equal_losses_after_a_kill(shell, model, bucket, tmp_path, seed):
    def losses(output):
        last = max(map(int, re.findall(r"checkpoint-(\d+)", shell("orlop ls $PROJECT/runs/v1/"))))
        state = json.loads(shell(f"orlop cat $PROJECT/runs/v1/checkpoint-{last}/trainer_state.json"))
        return [entry["loss"] for entry in state["log_history"]], re.search(r"v1: loss \d.*", output)[0]

    _, store, write, train, resume, next_day = blocks("sh")
    expected = losses(first := shell(store + write + train))
    assert len(set(expected[0])) > 40 and "no versions" not in first

    shell("rm -r output; orlop rm -r $PROJECT/runs/")
    rng = random.Random(seed)
    script = (tmp_path / "tune.py").read_text().replace("[checkpoints]", "[checkpoints, Killer()]")
    (tmp_path / "tune.py").write_text(KILLER.format(step=(step := rng.randrange(11, 41)), rank=rng.randrange(2)) + script)
    assert "SIGKILL" in shell(train, succeeds=False)
    resumed = shell("rm -r cache\n" + write + resume)
    assert f"runs/v1/checkpoint-{(step - 1) // 10 * 10}" in resumed
    assert losses(resumed) == expected

    output = first + resumed + shell(next_day)
    for line in "".join(blocks("text")).splitlines():
        assert re.search(re.escape(line).replace("…", ".*"), output), line

    def held_out(version):
        split = re.search(r"\.split\(.*\)", write)[0]
        (tmp_path / "ids.py").write_text(f"from orlop.corpus import load\nprint(*load('ais://{bucket}/alice/{version}.frozen'){split}[1].column('id'))")
        warnings = shell("python ids.py > ids.txt").splitlines()
        assert all("this job uses a login" in line for line in warnings), warnings
        ids = (tmp_path / "ids.txt").read_text().split()
        assert re.search(f"{version}: loss .* on {len(ids)} held-out", output)
        return ids

    assert held_out("v1") == [each for each in held_out("v2") if each.startswith("1-")]


def test_a_replaced_file_is_read_again(shell, tmp_path):
    """Hugging Face's cache must not hide the change, also if the frozen data set keeps its name."""
    converting = re.search(r"parts = .*\n.*\n", PAGE)[0]
    (tmp_path / "read.py").write_text(blocks("python")[0] + f"""
import sys, orlop.corpus
project, version = os.environ["PROJECT"], "v1"
{converting}
for data in chats, train, held_out, load_dataset("parquet", data_files=files, split="train", streaming=True):
    assert sys.argv[1] in next(iter(data))["messages"][0]["content"]
""")
    # Offline, datasets downloads from no file system. It would call the hub only to count the download.
    store = "unset HF_HUB_OFFLINE; export HF_UPDATE_DOWNLOAD_COUNTS=0\n" + blocks("sh")[1].replace("freeze", "freeze --replace")
    for word in "plus", "with":
        shell(store.replace("plus", word) + f"python read.py {word}")


def test_the_plain_trainer_with_batches_of_different_lengths(shell, model, user, bucket, tmp_path):
    user.orlop("put", "-", f"ais://{bucket}/alice/lines.txt", stdin="\n".join("x" * n for n in range(2, 18)))
    (tmp_path / "plain.py").write_text(PLAIN_TRAINER.format(advice=re.search(r"`(accelerator_config=.*?)`", PAGE)[1]))
    shell("python -m orlop freeze --unit text $PROJECT/lines.txt $PROJECT/lines.frozen; torchrun --nproc-per-node=2 plain.py")

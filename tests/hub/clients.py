"""The real huggingface_hub, transformers, datasets and `hf`, with nothing but HF_ENDPOINT set. Run it by tests/hub/python.

The same program loads a model and a data set three times, each with an empty cache of its own: from the double, through
Orlop, and through a restarted Orlop while the double is stopped. All results must be equal."""

import io
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from hub_double import Hub, Limits, isolate
from lib.orlop import Node

MODEL, GATED, PRIVATE, DATA = "acme/tiny-bert", "acme/gated-bert", "acme/private-bert", "acme/reviews"
KERNEL, TOKEN = "acme/attention", "hf_reader"


def make_model():
    import torch
    import transformers

    torch.manual_seed(1)
    words = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]", "hello", "world"]
    config = transformers.BertConfig(vocab_size=9000, hidden_size=32, num_hidden_layers=1, num_attention_heads=2, intermediate_size=32)
    with tempfile.TemporaryDirectory() as folder:
        transformers.BertModel(config).save_pretrained(folder)
        transformers.BertTokenizer(vocab={w: i for i, w in enumerate(words)}).save_pretrained(folder)
        return {p.name: p.read_bytes() for p in pathlib.Path(folder).iterdir()}


def make_data():
    import pyarrow
    import pyarrow.parquet

    files = {"README.md": b"---\nlicense: mit\n---\nReviews.\n"}
    for split, rows in (("train", 300), ("test", 20)):
        out = io.BytesIO()
        pyarrow.parquet.write_table(pyarrow.table({"id": range(rows), "text": [f"{split} {i}" for i in range(rows)]}), out)
        files[f"data/{split}-00000-of-00001.parquet"] = out.getvalue()
    return files


def raised(what, *args, **more):
    try:
        what(*args, **more)
    except Exception as e:
        return type(e).__name__
    return None


def contents(folder):
    return {str(p.relative_to(folder)): p.read_bytes().hex() for p in pathlib.Path(folder).rglob("*") if p.is_file() and ".cache" not in p.parts}


def use_all():
    """What a user does. Its results are printed as JSON."""
    import datasets
    import huggingface_hub as hf
    import transformers

    tokens = transformers.AutoTokenizer.from_pretrained(MODEL)("hello world", return_tensors="pt")
    api, fs = hf.HfApi(), hf.HfFileSystem()
    local = pathlib.Path(os.environ["HF_HOME"], "local")
    subprocess.run([sys.executable, "-m", "huggingface_hub.cli.hf", "download", DATA, "--repo-type", "dataset", "--local-dir", local],
                   check=True, stdout=subprocess.DEVNULL)
    with fs.open(f"{MODEL}/model.safetensors", block_size=1000) as f:
        f.seek(70_000)
        middle = f.read(100).hex()

    def run(name, **more):
        return transformers.AutoModel.from_pretrained(name, **more)(**tokens).last_hidden_state.tolist()

    return {
        "refused": [raised(hf.hf_hub_download, GATED, "model.safetensors"), raised(hf.snapshot_download, GATED, token="hf_stranger"),
                    raised(hf.hf_hub_download, PRIVATE, "config.json"), raised(api.model_info, "acme/nothing"),
                    raised(hf.hf_hub_download, MODEL, "config.json", revision="nothing")] if os.environ["HUB_IS_UP"] else None,
        "model": run(MODEL),
        "gated": run(GATED, token=TOKEN),
        "private": contents(hf.snapshot_download(PRIVATE, token=TOKEN)),
        "renamed": contents(hf.snapshot_download("tiny-bert")),
        "pull request": contents(hf.snapshot_download(MODEL, revision="refs/pr/1")),
        "data": {split: rows.to_list() for split, rows in datasets.load_dataset(DATA).items()},
        "streamed": list(datasets.load_dataset(DATA, split="test", streaming=True)),
        "command": contents(local),
        "range": middle,
        "files": sorted(api.list_repo_files(DATA, repo_type="dataset")),
        "glob": fs.glob(f"datasets/{DATA}/data/*.parquet"),
        "paths": sorted(repr(p) for p in api.get_paths_info(MODEL, ["config.json", "model.safetensors", "nothing"])),
        "info": repr(api.model_info(MODEL, files_metadata=True)),
        "refs": repr(api.list_repo_refs(MODEL)),
        "commits": repr(api.list_repo_commits(MODEL)),
        "kernel": contents(hf.snapshot_download(KERNEL, repo_type="kernel", revision="v1")),
        "kernel versions": repr(api.list_repo_refs(KERNEL, repo_type="kernel")),
        "publisher": api.get_organization_overview("acme").trustedKernelPublisher,
        "missing": raised(hf.hf_hub_download, MODEL, "nothing.json"),
    }


def outlast_the_limits(limits):
    """The client's pauses advance the hub's clock, so that a window of five minutes passes at once."""
    import huggingface_hub as hf

    def sleep(seconds, really=time.sleep):
        limits.skipped.value += seconds
        really(min(seconds, 3))  # Orlop remembers a refusal for two seconds

    with mock.patch("time.sleep", sleep):
        return [pathlib.Path(hf.hf_hub_download("acme/limited", f"{i}.bin")).read_text() for i in range(4)]


def with_a_list_from_the_hub():
    """A direct download has left a list of files with Xet hashes in the client's cache."""
    import huggingface_hub as hf

    folder = pathlib.Path(hf.snapshot_download(MODEL, allow_patterns="config.json"))
    (tree,) = folder.parents[1].glob("trees/*.json")
    listed = json.loads(tree.read_text())
    listed["files"]["model.safetensors"]["xet_hash"] = "e" * 64
    tree.write_text(json.dumps(listed))
    download = [sys.executable, "-c", f"import huggingface_hub as hf; hf.snapshot_download({MODEL!r})"]
    error = subprocess.run(download, capture_output=True, text=True).stderr
    subprocess.run(download, env={**os.environ, "HF_HUB_DISABLE_XET": "1"}, check=True)
    return error


def forked(work, **env):
    """Runs it in a process of its own, because the libraries read their variables when they are imported. PyTorch does not."""
    with tempfile.TemporaryDirectory() as home:
        out = pathlib.Path(home, "result")
        if (pid := os.fork()) == 0:
            status = 1
            try:
                os.environ.update(env, HF_HOME=home, HF_HUB_DISABLE_PROGRESS_BARS="1", HF_DATASETS_DISABLE_PROGRESS_BARS="1")
                out.write_text(json.dumps(work()))
                status = 0
            except BaseException:
                sys.excepthook(*sys.exc_info())
            finally:
                os._exit(status)
        assert os.waitpid(pid, 0)[1] == 0, f"the client failed with {env}"
        return json.loads(out.read_text())


def compare(got, want):
    for what in want:
        assert got[what] == want[what], f"{what}: {str(got[what])[:500]} instead of {str(want[what])[:500]}"


def main():
    isolate()
    import torch  # noqa: F401  (once for all clients)

    model = {name: bytes.fromhex(data) for name, data in forked(lambda: {n: d.hex() for n, d in make_model().items()}).items()}
    assert len(model["model.safetensors"]) > 1 << 20
    with Hub() as hub, Node(env={"HF_ENDPOINT": hub.url}) as node:
        hub.add(MODEL, model).commit({"config.json": b"{}", "a b/ü+%.txt": b"odd", "empty": b""}, "refs/pr/1")
        hub.add(GATED, model, gated=True, readers={TOKEN})
        hub.add(PRIVATE, {"config.json": b"{}"}, private=True, readers={TOKEN})
        hub.add(DATA, {n: bytes.fromhex(d) for n, d in forked(lambda: {n: d.hex() for n, d in make_data().items()}).items()}, "datasets")
        hub.add(KERNEL, {"README.md": b"A kernel."}, "kernels").commit({"build/torch-cpu/__init__.py": b"pass"}, "v1")
        hub.add("acme/limited", {f"{i}.bin": b"%d" % i for i in range(4)})
        hub.renamed["tiny-bert"], hub.publishers["acme"] = MODEL, True
        with node.wire() as w:
            w.expect(w.action("PUT", "/v1/cluster", "set-config", {"backend": {"hf": {}}}))

        direct = forked(use_all, HF_ENDPOINT=hub.url, HUB_IS_UP="1")
        assert direct["refused"] == ["GatedRepoError"] * 2 + ["RepositoryNotFoundError"] * 2 + ["RevisionNotFoundError"], direct["refused"]
        assert len(direct["data"]["train"]) == 300 and len(direct["streamed"]) == 20 and direct["model"] == direct["gated"]
        hub.transfers.clear()
        hub.problems.clear()  # the client itself sends its token to a CDN on the same host
        hub.faults.extend([429, 503])
        compare(forked(use_all, HF_ENDPOINT=f"{node.url}/hf", HUB_IS_UP="1"), direct)
        assert max(hub.transfers.values()) <= 2, hub.transfers  # two repositories have the same files
        print("through Orlop: the same results", flush=True)

        assert "set HF_HUB_DISABLE_XET=1" in forked(with_a_list_from_the_hub, HF_ENDPOINT=f"{node.url}/hf")
        hub.limits = Limits()
        hub.limits.use_up("api")
        hub.limits.use_up("resolvers", seconds=2 * Limits.WINDOW, left=2)  # this window outlasts the other
        assert forked(lambda: outlast_the_limits(hub.limits), HF_ENDPOINT=f"{node.url}/hf") == ["0", "1", "2", "3"]
        assert 2 <= hub.limits.refused <= 4, hub.limits.refused
        print("at the hub's rate limits: the download waits", flush=True)

        hub.stop()
        with node.wire() as w:
            w.expect(w.request("PUT", "/v1/cluster/set-config?hub.revalidate=1s"))
        assert node.stop() == 0
        node.start()
        compare(forked(use_all, HF_ENDPOINT=f"{node.url}/hf", HUB_IS_UP=""), {**direct, "refused": None})
        print("without the hub: the same results")


main()

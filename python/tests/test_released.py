"""The states, checkpoints, frozen data sets and token counts of each release continue as they did in that release."""

import json
import tarfile

import pytest
import released
import torch
import torch.distributed.checkpoint as dcp

import orlop
from lib.orlop import ROOT


@pytest.fixture
def bucket(node):
    bucket = released.fill(node)
    yield bucket
    bucket.destroy()


@pytest.mark.parametrize("release", ["0b05e56", "e082f44", "fbb526d"])
def test_a_run_continues(node, bucket, release, tmp_path):
    with tarfile.open(ROOT / f"tests/released/loaders/{release}.tar.xz") as tar:
        tar.extractall(tmp_path)
    saved = json.loads((tmp_path / "saved.json").read_text())
    for name, data in saved["objects"].items():
        bucket.put(name, bytes.fromhex(data))
    for case, rest in saved["rest"].items():
        plain, distributed = released.opened(case, node.url), released.opened(case, node.url)
        plain.load_state_dict(torch.load(tmp_path / f"{case}.pt"))
        assert list(plain) == rest, case
        dcp.load({"loader": distributed}, checkpoint_id=tmp_path / case)
        assert list(distributed) == rest, case

    # Some programs freeze at every start.
    for unit in released.UNITS:
        if before := saved["objects"].get(f"{unit}.frozen"):
            where = f"{bucket.uri}/{unit}"
            orlop.freeze(where, f"{where}.frozen", unit=unit, replace=True, endpoint=node.url)
            assert bucket.get(f"{unit}.frozen") == bytes.fromhex(before)

    state = {**released.opened("folder-own", node.url).state_dict(), "step": 0}
    with pytest.raises(dcp.CheckpointException, match="Missing key.*loader.step"):
        dcp.load({"loader": state}, checkpoint_id=tmp_path / "folder-own")

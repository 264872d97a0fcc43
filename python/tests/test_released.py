"""The states, checkpoints, frozen data sets and token counts of each release continue as they did in that release."""

import json
import re
import tarfile

import pytest
import recording
import torch
import torch.distributed.checkpoint as dcp

import orlop
from lib.orlop import ROOT


def without_etags(frozen):
    """The files were stored again, so they have other ETags, which the digest covers."""
    return frozen[:16] + re.sub(rb'"etag": .*?, ', b"", frozen[24:])


@pytest.fixture
def bucket(node):
    bucket = recording.fill(node)
    yield bucket
    bucket.destroy()


@pytest.mark.parametrize("release", ["0b05e56", "e082f44", "fbb526d", "faf25c5", "b4fb283", "4299e51", "26eae0a"])
def test_a_run_continues(node, bucket, release, tmp_path):
    with tarfile.open(ROOT / f"tests/released/loaders/{release}.tar.xz") as tar:
        tar.extractall(tmp_path)
    saved = json.loads((tmp_path / "saved.json").read_text())
    for name, data in saved["objects"].items():
        bucket.put(name, bytes.fromhex(data))
    for case, rest in saved["rest"].items():
        plain, distributed = recording.opened(case, node.url), recording.opened(case, node.url)
        plain.load_state_dict(torch.load(tmp_path / f"{case}.pt"))
        assert list(plain) == rest, case
        dcp.load({"loader": distributed}, checkpoint_id=tmp_path / case)
        assert list(distributed) == rest, case

    # Some programs freeze at every start.
    for unit in recording.UNITS:
        if before := saved["objects"].get(f"{unit}.frozen"):
            where = f"{bucket.uri}/{unit}"
            orlop.freeze(where, f"{where}.frozen", unit=unit, replace=True, endpoint=node.url)
            assert without_etags(bucket.get(f"{unit}.frozen")) == without_etags(bytes.fromhex(before))

    state = {**recording.opened("folder-own", node.url).state_dict(), "step": 0}
    with pytest.raises(dcp.CheckpointException, match="Missing key.*loader.step"):
        dcp.load({"loader": state}, checkpoint_id=tmp_path / "folder-own")

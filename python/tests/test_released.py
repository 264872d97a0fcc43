"""The states, checkpoints, frozen data sets and token counts of each release continue as they did in that release."""

import importlib.util
import json
import pickle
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
    end = 24 + int.from_bytes(frozen[12:16], "little")
    header = re.sub(rb', "identity": \d+, "(int96|floats)": .*', b"}", frozen[24:end]).rstrip()  # Positions do not refer to these keys.
    return frozen[:12] + re.sub(rb'"etag": .*?, ', b"", header) + frozen[end:]


@pytest.fixture
def bucket(node):
    bucket = recording.fill(node)
    yield bucket
    bucket.destroy()


@pytest.mark.parametrize("release", ["0b05e56", "e082f44", "fbb526d", "faf25c5", "b4fb283", "4299e51", "26eae0a", "d874a0d", "7f30576"])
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


PICKLING = """
import pathlib, pickle
from orlop.corpus import load, mix
from orlop.torch import Objects, Samples

uri = sys.argv[1]
for unit in "objects", "lines", "rows", "tokens":
    orlop.freeze(f"{uri}/{unit}", f"{uri}/{unit}.frozen", unit=unit)
table = orlop.freeze(f"{uri}/csv", f"{uri}/csv.frozen", unit="rows", objects={"data": "objects/{n:02}"})
lines, rows = load(f"{uri}/lines.frozen"), load(f"{uri}/rows.frozen")
parts = [lines.split([3, 1])[0], rows.split([3, 1], run=2)[1], load(table), load(f"{uri}/objects.frozen").map(bytes)]
parts += [load(f"{uri}/tokens.frozen", window=4), load(f"{uri}/objects.frozen").pack(5, bytes)]
data = [Samples(mix(parts), batch_size=4, decode=str), Samples(f"{uri}/objects/", batch_size=4), Objects(f"{uri}/objects.frozen")]
data[0].advance(3)
pickled, modules = pickle.dumps(data), [path.stem for path in pathlib.Path(orlop.__file__).parent.glob("*.py")]
sys.stdout.buffer.write(pickle.dumps((pickled, [list(each) for each in data], modules)))
"""


def test_pickled_data_sets_load(node, bucket, in_release_0_6, monkeypatch):
    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)
    for name, data in {**recording.corpus_files(), "csv/a.csv": b"n, m\n1,2\n3,4\n"}.items():
        bucket.put(name, data)
    pickled, expected, modules = pickle.loads(in_release_0_6(PICKLING, bucket.uri))
    assert b"orlop._blocks" in pickled
    assert [list(data) for data in pickle.loads(pickled)] == expected
    assert [name for name in modules if not importlib.util.find_spec(f"orlop.{name}")] == ["_functions"]  # which no pickle names

"""A job of an ordinary user, on a node that requires tokens."""

import json
import subprocess

import pytest
import torch
import torch.distributed.checkpoint as dcp

import orlop
import orlop.torch as ot
from lib.orlop import ROOT, Node
from lib.tokens import RW, token
from orlop.fs import OrlopFileSystem

SECRET = "a-secret-of-the-tests-that-is-long-enough"


@pytest.fixture(scope="module")
def node():
    with Node() as n:
        wire = n.wire()
        wire.expect(wire.create_bucket("runs"))
        admin = {"Authorization": f"Bearer {token(SECRET, admin=True)}"}
        for setting in (
            f"auth.signature.method=HS256&auth.signature.key={SECRET}",
            "auth.client_auth_required=true",
        ):
            wire.expect(wire.request("PUT", f"/v1/cluster/set-config?{setting}", headers=admin))
        yield n


def test_a_token_file_is_read_again(node, tmp_path):
    file = tmp_path / "token"
    file.write_text(token(SECRET, cluster=RW, lives=-3600))
    bucket = orlop.Bucket("ais://runs", endpoint=node.url, token_file=str(file))
    with pytest.raises(orlop.Denied):
        bucket.put("a", b"1")
    file.write_text(token(SECRET, cluster=RW))
    bucket.put("a", b"1")
    assert bucket.get("a") == b"1"


def test_fsspec_and_loaders_use_the_saved_login(node, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    saved = tmp_path / "orlop/profiles.json"
    saved.parent.mkdir()
    saved.touch(0o600)
    saved.write_text(json.dumps({"endpoints": {node.url: {"token": token(SECRET, admin=True)}}}))
    fs = OrlopFileSystem(endpoint=node.url, skip_instance_cache=True)
    fs.pipe_file("runs/saved/a", b"1")
    assert fs.ls("", detail=False) == ["runs"]
    samples = ot.Samples("ais://runs/saved/", endpoint=node.url)
    loader = torch.utils.data.DataLoader(samples, batch_size=None, num_workers=1, multiprocessing_context="spawn")
    assert list(loader) == [b"1"]


def test_distributed_checkpoint_without_the_right_to_create_buckets(node):
    options = {"endpoint": node.url, "token": token(SECRET, cluster=RW)}
    dcp.save({"w": torch.ones(9)}, storage_writer=ot.storage_writer("ais://runs/1", **options))
    state = {"w": torch.zeros(9)}
    dcp.load(state, storage_reader=ot.storage_reader("ais://runs/1", **options))
    assert state["w"].sum() == 9
    with pytest.raises(orlop.Denied):
        OrlopFileSystem(**options).makedirs("other/x", exist_ok=True)
    with pytest.raises(orlop.Denied):
        OrlopFileSystem(endpoint=node.url).exists("runs/1")


def test_a_user_with_rights_on_one_folder(node, tmp_path):
    admin = token(SECRET, admin=True)
    wire = node.wire()
    versioning = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    wire.expect(wire.request("PUT", "/s3/runs?versioning", versioning, headers={"Authorization": f"Bearer {admin}"}))

    def key(name, *rights):
        command = [ROOT / "build/release/orlop", "--endpoint", node.url, "--json", "s3", "key", "add", name, *rights]
        pair = json.loads(subprocess.check_output(command, env={"ORLOP_TOKEN": admin}))
        return {"endpoint": node.url, "token": f"{pair['access_key']}:{pair['secret_key']}"}

    team = key("team", "--prefix", "runs/team/=rw")
    fs = OrlopFileSystem(**team)
    fs.pipe_file("runs/team/data/a", b"old")
    assert fs.isdir("runs/team")
    with pytest.raises(orlop.Denied):
        fs.exists("runs/other")

    frozen = orlop.freeze("ais://runs/team/data", "ais://runs/team/v1.frozen", **team)
    fs.pipe_file("runs/team/data/a", b"new")
    assert list(frozen.read()) == [b"old"]
    allow = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::runs/*"}
    (tmp_path / "policy").write_text(json.dumps({"Version": "2012-10-17", "Statement": [allow]}))
    reader = key("reader", "--policy", tmp_path / "policy")
    with pytest.raises(orlop.Changed, match="s3:ListBucketVersions"):
        list(orlop.Frozen(frozen.uri, **reader).read())

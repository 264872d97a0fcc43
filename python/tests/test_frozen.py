"""Frozen data sets."""

import json
import os
import pathlib
import pickle
import random
import struct
import subprocess
import sys

import in_a_folder
import pytest
import torch
from corpora import keep_versions, tar
from torch.utils.data import DataLoader

import orlop
from orlop._client import _streams
from orlop.torch import Objects, Samples

bucket, bare_bucket = in_a_folder.bucket, in_a_folder.bare_bucket


def freeze_objects(bucket):
    contents = {f"train/{name}": name.encode() * 3 for name in ("a", "b c", "b c&d", "é")}
    for name, data in contents.items():
        bucket.put(name, data)
    contents = {f"team/{name}": data for name, data in contents.items()}
    return contents, orlop.freeze(f"{bucket.uri}/train", f"{bucket.uri}/v1.frozen")


def read(data):
    return dict(iter(Samples(data, decode=lambda s: (s.name, bytes(s)))))


@pytest.mark.parametrize("checksum", ["xxhash2", "xxhash", "md5", "none"])
def test_new_objects_are_not_in_it(site, checksum):
    bucket = site.folder(f"frozen-{checksum}", checksum={"type": checksum})
    contents, frozen = freeze_objects(bucket)
    bucket.put("train/later", b"x")
    assert list(frozen) == list(pickle.loads(pickle.dumps(frozen))) == sorted(contents)
    assert read(frozen.uri) == contents
    assert Objects(frozen)[-1] == contents["team/train/é"]
    assert len(Samples(bucket.uri)) == 5  # the list is no sample


@pytest.mark.parametrize("versions", [False, True])
@pytest.mark.parametrize("change", ["put", "delete"])
def test_a_changed_object(site, bucket, versions, change):
    if versions:
        keep_versions(site, bucket)
    contents, frozen = freeze_objects(bucket)
    for _ in range(2):
        bucket.put("train/b c", b"123456789")
    if change == "delete":
        bucket.delete("train/b c")
    if versions:
        assert read(frozen) == contents
        assert Objects(frozen)[1] == contents["team/train/b c"]
        return
    for attempt in (lambda: read(frozen), lambda: Objects(frozen)[1]):
        with pytest.raises(orlop.Changed, match="train/b c"):
            attempt()
    bad = []
    list(Samples(frozen, skip_bad=lambda name, _: bad.append(name)))
    assert bad == ["team/train/b c"]


def test_a_resume_checks_the_list(bucket):
    _, frozen = freeze_objects(bucket)
    state = Samples(frozen).state_dict()
    Samples(frozen.uri).load_state_dict(state)
    bucket.put("train/a", b"other")
    with pytest.raises(orlop.Exists):
        orlop.freeze(f"{bucket.uri}/train", frozen.uri)
    orlop.freeze(f"{bucket.uri}/train", frozen.uri, replace=True)
    with pytest.raises(ValueError, match="other samples"):
        Samples(frozen.uri).load_state_dict(state)


def test_webdataset_samples(site, bucket):
    keep_versions(site, bucket)
    for shard in range(3):
        numbers = range(10 * shard, 10 * shard + 10)
        files = {
            f"./d/{n}.{e}": b"%s %d" % (e.encode(), n) for n in numbers for e in ("jpg", "cls")
        }
        bucket.put(f"s-{shard:02}.tar", tar({"README": b"no sample", **files}))
    pattern = bucket.uri + "/s-{00..02}.tar"
    frozen = orlop.freeze(pattern, f"{bucket.uri}/s.frozen", unit="samples")
    assert len(orlop.freeze(bucket.uri, f"{bucket.uri}/m.frozen", unit="members")) == 63
    bucket.put("s-01.tar", tar({"./d/10.jpg": b"new"}))
    seen = []
    for rank in range(2):
        data = Samples(frozen.uri, seed=1, rank=rank, world=2)
        for sample in DataLoader(data, batch_size=None, num_workers=rank * 2):
            n = int(sample["__key__"].split("/")[-1])
            assert (sample["jpg"], sample["cls"]) == (b"jpg %d" % n, b"cls %d" % n)
            seen.append(n)
    assert sorted(seen) == list(range(30)) != seen


def test_what_cannot_be_frozen(bucket):
    bucket.put("text", b"no archive" * 100)
    to = f"{bucket.uri}/x.frozen"
    with pytest.raises(orlop.NotFound, match="no samples"):
        orlop.freeze(f"{bucket.uri}/none", to)
    with pytest.raises(orlop.Invalid, match="text is not a readable archive"):
        orlop.freeze(bucket.uri, to, unit="samples")
    with pytest.raises(orlop.Invalid, match="must end in .frozen"):
        orlop.freeze(bucket.uri, f"{bucket.uri}/x")
    with pytest.raises(ValueError, match="verify=False"):
        Samples(orlop.freeze(bucket.uri, to), etl="thumb")


def test_a_damaged_list(node, bare_bucket, monkeypatch):
    """Random damage is found by the digest. With a digest that fits the damage, parsing still fails cleanly."""
    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)
    bucket = in_a_folder.Folder(bare_bucket)
    _, frozen = freeze_objects(bucket)
    good, rng = bucket.get("v1.frozen"), random.Random(1)
    cached = pathlib.Path(os.environ["ORLOP_CACHE"], f"{frozen.digest:016x}.frozen")
    cached.unlink()
    for _ in range(150):
        bad = good[: rng.choice([len(good), rng.randrange(25, len(good))])]
        bad[rng.randrange(24, len(bad))] ^= 1 << rng.randrange(8)
        bucket.put("v1.frozen", bad)
        with pytest.raises(orlop.Damaged):
            orlop.Frozen(frozen.uri)
        struct.pack_into("<Q", bad, 16, orlop._core.xxh64(bad[24:]))
        bucket.put("v1.frozen", bad)
        try:
            assert len(list(orlop.Frozen(frozen.uri))) == 4
        except (orlop.Damaged, ValueError):
            pass


def test_command(bucket):
    def run(*words):
        command = [sys.executable, "-m", "orlop", "freeze", *words]
        return subprocess.run(command, capture_output=True, text=True, cwd="/")

    bucket.put("a", b"1")
    assert json.loads(run(bucket.uri, f"{bucket.uri}/a.frozen", "--json").stdout)["samples"] == 1
    failed = run(f"{bucket.uri}/none", f"{bucket.uri}/b.frozen")
    assert failed.returncode == 3 and "no samples" in failed.stderr


def test_it_is_read_without_pytorch(site, bucket):
    keep_versions(site, bucket)
    contents, frozen = freeze_objects(bucket)
    bucket.put("train/a", b"new")
    assert {s.name: bytes(s) for s in frozen.read()} == contents
    assert [s.name for s in frozen.read([-1, 0])] == ["team/train/é", "team/train/a"]
    for call in bucket.whole.epoch, bucket.whole.get_many:
        with pytest.raises(orlop.Invalid, match="Frozen.read"):
            call(frozen)


@pytest.mark.parametrize("damage", [lambda data: data[:-1] + b"?", lambda data: b""])
def test_a_damaged_cache_is_filled_again(bucket, tmp_path, monkeypatch, damage):
    monkeypatch.setenv("ORLOP_CACHE", str(tmp_path))
    contents, frozen = freeze_objects(bucket)
    (file,) = tmp_path.glob("*.frozen")
    file.write_bytes(damage(file.read_bytes()))
    assert list(orlop.Frozen(frozen.uri)) == sorted(contents)


def test_a_cache_that_cannot_be_written(bucket, monkeypatch):
    uri = freeze_objects(bucket)[1].uri
    monkeypatch.setenv("ORLOP_CACHE", "/dev/null/cache")
    with pytest.raises(orlop.Error, match="set ORLOP_CACHE"):
        orlop.Frozen(uri)


def test_a_folder_of_shards_with_other_files(bucket, caplog):
    bucket.put("w/0.tar", tar({"a.jpg": b"1"}))
    bucket.put("w/0_stats.json", b"{}")
    assert list(orlop.freeze(f"{bucket.uri}/w", f"{bucket.uri}/w.frozen", unit="samples")) == [("team/w/0.tar", "a")]
    assert "0_stats.json" in caplog.text
    with pytest.raises(orlop.NotFound, match="freeze the shards"):
        Samples(f"{bucket.uri}/w/{{0..0}}.tar")


def test_an_encrypted_bucket(site, monkeypatch):
    """The listing must have the checksum of the plaintext, and a range that of the same version."""
    monkeypatch.setattr(_streams, "PART", 1 << 20)
    rule = "<Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
    bucket, wire = site.folder("secret"), site.wire()
    keep_versions(site, bucket)
    document = f"<ServerSideEncryptionConfiguration>{rule}</ServerSideEncryptionConfiguration>"
    wire.expect(wire.request("PUT", "/s3/secret?encryption", document.encode()))
    state = torch.rand(700_000)
    orlop.torch.save(state, "ais://secret/team/train/m.pt")
    assert torch.equal(orlop.torch.load("ais://secret/team/train/m.pt"), state)
    contents, frozen = freeze_objects(bucket)
    contents["team/train/m.pt"] = bucket.get("train/m.pt")
    bucket.put("train/a", b"new")
    assert read(frozen) == contents


def test_the_members_of_a_sample_need_not_be_neighbours(bucket):
    bucket.put("s.tar", tar({f"{n}.{e}": b"%d" % n for e in ("jpg", "cls") for n in range(3)}))
    frozen = orlop.freeze(bucket.uri, f"{bucket.uri}/s.frozen", unit="samples")
    for samples in frozen.read(), orlop.shards.samples(bucket.whole, "team/s.tar"):
        assert [bytes(s["jpg"]) + bytes(s["cls"]) for s in samples] == [b"00", b"11", b"22"]

"""Frozen.copy() makes a copy that needs no original, and a frozen model is published in one step."""

import json
import os
import pickle
import shutil
import subprocess
import threading
from pathlib import Path
from types import SimpleNamespace

import numpy
import pytest
from corpora import frozen, jsonl, keep_versions, npy, parquet, rows, tar
from test_copies import ROWS, upload_in_parts

import orlop
from lib.orlop import BINARY, Cluster, Node, scratch
from orlop.__main__ import main
from orlop._changes import _copying
from orlop._client import _streams
from orlop.checkpoints import download
from orlop.corpus import load

SHARDS = {f"{s}.tar": tar({f"{s}-{n}.{kind}": f"{kind} {s} {n}".encode() for n in range(9) for kind in ("a", "b")}) for s in range(3)}
FILES = {
    "objects": {f"{n % 3}/é {n}": b"object %d" % n for n in range(30)},
    "members": SHARDS,
    "samples": SHARDS,
    "rows": {"a.parquet": parquet(rows(0, 30), row_group_size=7), "b.parquet": parquet(rows(30, 50))},
    "lines": {"a.jsonl": jsonl(rows(0, 30)), "b.jsonl": jsonl(rows(30, 50))},
    "text": {name: "".join(f"{name} {n}\n" for n in range(20)).encode() for name in ("a.txt", "b.txt")},
    "tokens": {f"{n}.npy": npy(numpy.arange(100 * n, 100 * n + 100, dtype="uint16")) for n in range(2)},
}


@pytest.fixture(scope="module")
def node():
    """The first of three nodes, which replaces the single node of the other tests."""
    root = scratch("orlop-python-")
    with Cluster(proxies=1, targets=3, mountpaths=1, root=root, faults=False) as cluster:
        first = cluster.proxies[0]
        yield SimpleNamespace(url=f"http://127.0.0.1:{first.port}", wire=first.wire)
    shutil.rmtree(root)


def command(node, *words):
    subprocess.run([Path(BINARY).with_name("orlop"), "--endpoint", node.url, *map(str, words)], check=True)


@pytest.fixture(scope="module")
def other_site():
    root = scratch("orlop-python-")
    (keys := root / "keys").touch(0o600)
    keys.write_text("ab" * 32 + "\n")
    with Node([root / "disk"], args=["--s3-seal-keys", keys]) as started:
        yield started
    shutil.rmtree(root)


@pytest.fixture(params=["this cluster", "another cluster"])
def archive(request, node, other_site, bucket):
    site = node if request.param == "this cluster" else other_site
    return orlop.Bucket(f"{bucket.uri}-archive", endpoint=site.url).create()


def plain(sample):
    if isinstance(sample, dict):
        return {key: plain(value) for key, value in sample.items() if key != "__url__"}
    if isinstance(sample, numpy.ndarray):
        return sample.tolist()
    return bytes(sample) if isinstance(sample, (orlop.Sample, bytearray)) else sample


def seen_by_a_job(data):
    """The identity to which positions refer, the rest of an epoch, random access, and a split."""
    corpus = pickle.loads(pickle.dumps(load(data, window=4) if data.unit == "tokens" else load(data)))
    parts = corpus.read(seed=3, epoch=1, start=5), corpus[[7, 2]], corpus.split([1, 1])[1]
    names = [] if data._has_blocks or data.unit == "samples" else [sample.name for sample in data.read()]
    return corpus._order.digest, names, [list(map(plain, part)) for part in parts]


def empty(bucket):
    bucket.destroy()
    bucket.create()


def replace_some(bucket):
    for i, name in enumerate(name for name in bucket.names() if name != "f.frozen"):
        if i % 2 == 0 or name in ("video", "shard.tar"):
            bucket.put(name, b"replaced")
        elif i % 4 == 1:
            bucket.delete(name)


def manifest(bucket):
    other = orlop.Bucket(f"{bucket.uri}-other", **bucket._options).create()
    table = [{"own": f"p/{n}", "uri": f"{other.uri}/p/{n}", "member": f"0-{n % 9}.a", "at": 3 * n} for n in range(20)]
    for n in range(20):
        bucket.put(f"p/{n}", b"own %d" % n)
        other.put(f"p/{n}", b"other %d" % n)
    bucket.put("shard.tar", SHARDS["0.tar"])
    bucket.put("video", bytes(range(100)))
    table = [{**row, "shard": "shard.tar", "file": "video", "length": 5} for row in table]
    objects = {"own": "own", "uri": "uri", "member": ("shard", "member"), "clip": ("file", "at", "length")}
    return frozen(bucket, "lines", {"m.jsonl": jsonl(table)}, objects=objects), other


@pytest.mark.parametrize("unit", [*FILES, "manifest"])
def test_a_copy_needs_no_original(node, bucket, archive, unit, tmp_path, capsys):
    keep_versions(node, bucket)
    original, other = manifest(bucket) if unit == "manifest" else (frozen(bucket, unit, FILES[unit]), None)
    expected = seen_by_a_job(original)
    replace_some(bucket)
    copy = original.copy(f"{archive.uri}/v 1", **archive._options)
    empty(bucket)
    if other:
        other.destroy()
    assert copy.uri == f"{archive.uri}/v 1/f.frozen" and seen_by_a_job(copy) == expected
    endpoint = "--endpoint", archive._options["endpoint"]
    assert main(["show", "--objects", copy.uri, *endpoint]) == 0
    assert {*capsys.readouterr().out.splitlines(), copy.uri} == {f"{archive.uri}/{name}" for name in archive.names()}

    if archive._options["endpoint"] == node.url:
        command(node, "backup", archive.uri, tmp_path / "backup", "--no-state")
        command(node, "restore", tmp_path / "backup", f"{archive.uri}={archive.uri}-restored")
        last = orlop.Frozen(f"{archive.uri}-restored/v 1/f.frozen", endpoint=node.url)
    else:
        last = copy.copy(f"{bucket.uri}/back", endpoint=node.url)
    archive.destroy()
    assert seen_by_a_job(last) == expected
    assert main(["check", last.uri, "--endpoint", node.url]) == 0


def test_a_file_without_a_checksum_is_verified(node, bucket, archive, monkeypatch):
    monkeypatch.setattr(_streams, "PART", 30_000)
    upload_in_parts(node, bucket, ROWS)
    original = frozen(bucket, "lines", {})
    digests = {original.copy(f"{archive.uri}/v1", **archive._options).digest for _ in range(2)}
    assert len(digests) == 1
    archive.put("v2/f/a b.jsonl", jsonl(ROWS).replace(b"0250", b"0251"))
    with pytest.raises(orlop.Exists, match="other data"):
        original.copy(f"{archive.uri}/v2", **archive._options)
    empty(bucket)
    assert list(load(f"{archive.uri}/v1/f.frozen", **archive._options)) == ROWS


def test_a_second_run_sends_what_is_missing(node, bucket, archive, capsys):
    original = frozen(bucket, "objects", FILES["objects"])
    words = ["copy", original.uri, f"{archive.uri}/v1/", "--endpoint", node.url, "--to-endpoint", archive._options["endpoint"], "--json"]
    bucket.put(original[29], b"replaced")
    assert main(words) == 1 and "no readable version" in capsys.readouterr().err
    assert len(archive.names()) == 29 and "v1/f.frozen" not in archive
    bucket.put(original[29], FILES["objects"][original[29][2:]])
    assert main(words) == 0
    assert json.loads(capsys.readouterr().out).items() >= {"objects": 30, "present": 29}.items()

    archive.put(f"v2/{original[0]}", b"a colleague's data")
    archive.put("v3/f.frozen", b"a colleague's list")
    for folder in "v2", "v3":
        with pytest.raises(orlop.Exists):
            original.copy(f"{archive.uri}/{folder}", **archive._options)
    assert archive.get(f"v2/{original[0]}") == b"a colleague's data" and archive.names("v3/") == ["v3/f.frozen"]


@pytest.mark.parametrize("is_replaced", [False, True])
def test_an_object_that_appears_meanwhile_is_kept(node, bucket, archive, is_replaced, monkeypatch):
    keep_versions(node, bucket)
    original, send = frozen(bucket, "objects", {"a": b"frozen"}), _copying._Copier._send
    if is_replaced:
        bucket.put("f/a", b"replaced")

    def send_too_late(self, source, to, name):
        archive.put(to.root + name, b"frozen" if to.root == "equal/" else b"a colleague's data")
        return send(self, source, to, name)

    monkeypatch.setattr(_copying._Copier, "_send", send_too_late)
    with pytest.raises(orlop.Exists, match="other data"):
        original.copy(f"{archive.uri}/other", **archive._options)
    assert archive.names() == ["other/f/a"] and archive.get("other/f/a") == b"a colleague's data"
    assert list(map(bytes, original.copy(f"{archive.uri}/equal", **archive._options).read())) == [b"frozen"]


def test_a_source_that_is_replaced_meanwhile(node, bucket, archive, monkeypatch):
    keep_versions(node, bucket)
    original, send = frozen(bucket, "objects", {"a": b"frozen"}), _copying._Copier._send

    def send_too_late(*arguments):
        bucket.put("f/a", b"replaced")
        return send(*arguments)

    monkeypatch.setattr(_copying._Copier, "_send", send_too_late)
    original.copy(f"{archive.uri}/v1", **archive._options)
    assert archive.get("v1/f/a") == b"frozen"


@pytest.mark.parametrize("algorithm, default", [("AES256", None), ("aws:kms", None), ("AES256", "aws:kms")])
def test_earlier_versions_stay_encrypted(other_site, bucket, algorithm, default):
    source, to = (orlop.Bucket(bucket.uri + end, endpoint=other_site.url).create() for end in ("", "-to"))
    header = "x-amz-server-side-encryption"
    keep_versions(other_site, source)
    with other_site.wire() as w:
        if default:
            rule = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": default}}]}
            w.expect(w.action("PUT", f"/v1/settings/{to.uri[6:]}", "set-setting", rule, "encryption"))
        for name in "current", "earlier":
            w.expect(w.request("PUT", f"/s3/{source.uri[6:]}/f/{name}", name.encode(), {header: algorithm}))
        original = frozen(source, "objects", {})
        source.put("f/earlier", b"replaced")
        original.copy(f"{to.uri}/v1")
        for name in "current", "earlier":
            _, headers, data = w.expect(w.request("GET", f"/s3/{to.uri[6:]}/v1/f/{name}"))
            assert (headers.get(header), data) == (default or algorithm, name.encode())


def test_a_moved_folder_reads_its_own_objects(node, bucket):
    expected = seen_by_a_job(original := frozen(bucket, "objects", FILES["objects"]))
    original.copy(f"{bucket.uri}/v1")
    bucket.copy("v1/f.frozen", "alias.frozen")
    assert seen_by_a_job(orlop.Frozen(f"{bucket.uri}/alias.frozen", endpoint=node.url)) == expected
    command(node, "mv", "-r", f"{bucket.uri}/v1/", f"{bucket.uri}/moved/")
    assert seen_by_a_job(orlop.Frozen(f"{bucket.uri}/moved/f.frozen", endpoint=node.url)) == expected


def test_what_cannot_stand_alone_is_refused(node, bucket):
    table = frozen(bucket, "lines", {"m.jsonl": jsonl([{"image": "cat.jpg"}])}, "sets/f")
    with pytest.raises(orlop.Invalid, match="cat.jpg"):
        table.copy(f"{bucket.uri}/v1")
    with pytest.raises(orlop.Invalid, match="has the original objects"):
        table.copy(bucket.uri, table_only=True)
    copy = table.copy(f"{bucket.uri}/v1", table_only=True)
    assert list(load(copy)) == [{"image": "cat.jpg"}]
    with pytest.raises(orlop.Invalid, match="only a table"):
        load(copy, objects="image")


def test_a_missing_bucket_is_named(bucket):
    table, other = manifest(bucket)
    other.destroy()
    with pytest.raises(orlop.NotFound, match=other.uri):
        list(load(table))


def test_another_cluster_does_not_get_the_token(bucket, other_site, monkeypatch):
    original = frozen(bucket, "objects", {"a": b"a"})
    archive = orlop.Bucket(bucket.uri, endpoint=other_site.url).create()
    monkeypatch.setenv("ORLOP_TOKEN", "secret")
    with pytest.raises(orlop.Invalid, match="ORLOP_TOKEN would be sent"):
        original.copy(f"{archive.uri}/v1", endpoint=other_site.url)
    assert original.copy(f"{archive.uri}/v1", endpoint=other_site.url, token="own").bucket._core.token() == "own"


def model(number):
    return {name: f"{name} of model {number}".encode() for name in ("config.json", "model.safetensors", "tokenizer/vocab.txt")}


def files_in(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}


def test_readers_never_get_a_mixed_model(node, bucket, tmp_path):
    digests = [frozen(bucket, "objects", model(n), f"v{n}").digest for n in range(3)]
    bucket.copy("v0.frozen", "prod.frozen")
    loaded, has_ended = [], threading.Event()

    def read():
        while not has_ended.is_set():
            folder = download(f"{bucket.uri}/prod.frozen", tmp_path / str(len(loaded) // 4), endpoint=node.url)
            loaded.append((Path(folder).name, files_in(folder)))

    with orlop._client._limits.Pool(2) as pool:
        readers = [pool.submit(read) for _ in range(2)]
        try:
            for switch in range(1, 51):
                bucket.copy(f"v{switch % 3}.frozen", "prod.frozen")
                assert files_in(download(f"{bucket.uri}/prod.frozen", tmp_path / "own", endpoint=node.url)) == model(switch % 3)
        finally:
            has_ended.set()
        for reader in readers:
            reader.result()
    whole = {f"{digest:016x}": model(n) for n, digest in enumerate(digests)}
    assert loaded and all(files == whole[name] for name, files in loaded)


def test_a_download_has_only_the_frozen_data(node, bucket, tmp_path):
    published = frozen(bucket, "objects", model(1))
    copy = published.copy(f"{bucket.uri}/kept")
    Path(folder := download(published, tmp_path), "config.json").write_bytes(b"edited")
    assert files_in(download(published, tmp_path)) == model(1)
    bucket.put("f/config.json", b"replaced")
    os.remove(f"{folder}/config.json")
    with pytest.raises(orlop.Changed, match="config.json"):
        download(published, tmp_path)
    assert not list(tmp_path.rglob("*.tmp")) and "config.json" not in files_in(folder)
    assert files_in(download(copy, tmp_path)) == model(1)
    with pytest.raises(orlop.Invalid, match="only a frozen data set of objects"):
        download(frozen(bucket, "text", FILES["text"], "t"), tmp_path)


@pytest.mark.parametrize("unit", [*FILES, "manifest"])
def test_samples_resume_on_a_copy_and_after_a_restore(node, other_site, bucket, unit, tmp_path):
    from orlop.torch import Samples  # which imports PyTorch

    def job(data):
        return Samples(data, batch_size=4, seed=5, decode=plain, collate=list, window=4 if unit == "tokens" else None)

    keep_versions(node, bucket)
    original, other = manifest(bucket) if unit == "manifest" else (frozen(bucket, unit, FILES[unit]), None)
    batches = iter(first := job(original))
    next(batches)
    first.advance()
    state, rest = json.dumps(first.state_dict()), list(batches)
    replace_some(bucket)
    archive = orlop.Bucket(f"{bucket.uri}-archive", endpoint=other_site.url).create()
    copy = original.copy(f"{archive.uri}/v1", endpoint=other_site.url)
    sources = [bucket, other] if other else [bucket]
    command(node, "backup", *(source.uri for source in sources), tmp_path / "backup", "--no-state")
    for source in sources:
        empty(source)
    command(other_site, "restore", tmp_path / "backup")
    for data in copy, orlop.Frozen(original.uri, endpoint=other_site.url):
        (resumed := job(data)).load_state_dict(json.loads(state))
        assert len(rest) > 3 and list(resumed) == rest

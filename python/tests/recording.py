"""Records what a release of the package saves, and what it reads after loading that (see test_released.py).

    PYTHONPATH=FOLDER_OF_THE_RELEASED_PACKAGE python python/tests/recording.py tests/released/loaders/COMMIT.tar.xz
"""

import contextlib
import gzip
import importlib.util
import json
import pathlib
import sys
import tarfile
import tempfile
from itertools import islice

import torch
import torch.distributed.checkpoint as dcp
from torchdata.stateful_dataloader import StatefulDataLoader

import orlop
from orlop.torch import Samples

URI = "ais://released"
UNITS = "objects", "lines", "rows", "tokens"


def fill(node):
    bucket, wire = orlop.Bucket(URI, endpoint=node.url).create(), node.wire()
    for i in range(40):
        bucket.put(f"objects/{i:02}", b"%d" % i)
    wire.expect(wire.request("PUT", "/s3/released/folder/", b""))
    return bucket


def corpus(url):
    from orlop.corpus import load, mix

    objects, lines, rows = (load(f"{URI}/{unit}.frozen", endpoint=url) for unit in UNITS[:3])
    packed = lines.split([9, 1])[0].pack(5, lambda row: [row.get("n", 0)] * 3, counts=f"{URI}/lines.counts")
    tokens = load(f"{URI}/tokens.frozen", window=4, endpoint=url)
    parts = [objects.map(bytes), rows.split([3, 1], seed=2)[1], packed, tokens]
    return mix(parts, [1, 1, 1, 1], samples=240)


def text(sample):
    name = sample.name if hasattr(sample, "name") else str(sample)
    return list(name) if isinstance(name, tuple) else name  # The name of a range is a tuple, which JSON lacks.


def opened(case, url):
    """The data set of a case such as "frozen-2", and the object that has its state."""
    source, workers = case.split("-")
    options = {"seed": 3, "batch_size": 4, "decode": text, "collate": list}
    if source == "corpus":
        data = Samples(corpus(url), **options)
    elif source == "manifest":
        from orlop.corpus import load

        data = Samples(load(f"{URI}/manifest.frozen", objects={"data": "objects/{n:02}"}, endpoint=url).split([4, 1])[0], **options)
    elif source in ("copy", "ranges"):
        from orlop.corpus import load

        where = f"{URI}/copied/objects.frozen" if source == "copy" else load(f"{URI}/ranges.frozen", endpoint=url)
        data = Samples(where, **options, **({"endpoint": url} if source == "copy" else {}))
    elif source == "markers":
        data = Samples(URI, ["folder/", *(f"objects/{i:02}" for i in range(40))], endpoint=url, **options)
    else:
        data = Samples(f"{URI}/objects{'.frozen' if source == 'frozen' else '/'}", endpoint=url, **options)
    if workers == "own":
        return data
    method = "fork" if int(workers) else None  # The corpus has a lambda.
    return StatefulDataLoader(data, batch_size=None, num_workers=int(workers), multiprocessing_context=method)


def corpus_files():
    from corpora import jsonl, npy, parquet, rows

    return {
        "lines/_committed_1": b'{"added": []}',
        "lines/a.jsonl": jsonl(rows(0, 40)),
        "lines/b.jsonl.gz": gzip.compress(jsonl(rows(40, 70))),
        "rows/a.parquet": parquet(rows(100, 190), row_group_size=13),
        "tokens/a.npy": npy(torch.arange(1000, 1200).numpy()),
    }


def record(node):
    bucket, sources, rest = fill(node), ["folder", "markers"], {}
    if hasattr(orlop, "freeze"):
        sources.append("frozen")
        if importlib.util.find_spec("orlop.corpus"):
            sources.append("corpus")
            for name, data in corpus_files().items():
                bucket.put(name, data)
        for unit in UNITS if "corpus" in sources else UNITS[:1]:
            orlop.freeze(f"{URI}/{unit}", f"{URI}/{unit}.frozen", unit=unit, endpoint=node.url)
    if importlib.util.find_spec("orlop._manifests"):
        sources.append("manifest")
        orlop.freeze(f"{URI}/lines/a.jsonl", f"{URI}/manifest.frozen", unit="lines", endpoint=node.url)
    if hasattr(getattr(orlop, "Frozen", None), "copy"):
        sources += ["copy", "ranges"]
        orlop.Frozen(f"{URI}/objects.frozen", endpoint=node.url).copy(f"{URI}/copied/")
        clips = [{"file": "tokens/a.npy", "offset": 128 + 24 * i, "length": 8 + i % 9} for i in range(40)]
        bucket.put("clips.jsonl", "".join(json.dumps(clip) + "\n" for clip in clips).encode())
        orlop.freeze(f"{URI}/clips.jsonl", f"{URI}/ranges.frozen", unit="lines", objects={"clip": ("file", "offset", "length")},
                     endpoint=node.url)
    for source in sources:
        for workers in ("own", 0, 2) if source in ("folder", "corpus") else ("own", 0):
            case = f"{source}-{workers}"
            loader, resumed = opened(case, node.url), opened(case, node.url)
            for _ in islice(loader, 4):
                if workers == "own":
                    loader.advance()
            torch.save(loader.state_dict(), f"{case}.pt")
            dcp.save({"loader": loader}, checkpoint_id=case)
            resumed.load_state_dict(torch.load(f"{case}.pt"))
            rest[case] = list(resumed)
    objects = {n: bucket.get(n).hex() for n in bucket.names() if not n.startswith(("objects/", "folder/"))}
    pathlib.Path("saved.json").write_text(json.dumps({"objects": objects, "rest": rest}))


def main(archive):
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests"))
    from lib.orlop import Node

    with Node() as node, tarfile.open(archive, "w:xz") as tar:
        with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
            record(node)
            tar.add(".")


if __name__ == "__main__":
    main(sys.argv[1])

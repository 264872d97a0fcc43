"""Small corpora in every format. Each sample holds its own number, so that tests can count what arrives."""

import gzip
import io
import json
import os
import random
import struct
import tarfile
from compression import zstd

import numpy
import pyarrow
import pyarrow.parquet
import pytest

import orlop
from orlop._tables import _formats
from orlop.corpus import load, mix

SEED = int(os.environ.get("SEED", "1")) if os.environ.get("LONG") == "1" else 1


def jsonl(rows):
    return b"".join(json.dumps(row).encode() + b"\n" for row in rows)


def parquet(rows, **options):
    file = io.BytesIO()
    pyarrow.parquet.write_table(pyarrow.Table.from_pylist(list(rows)), file, **options)
    return file.getvalue()


def npy(array):
    file = io.BytesIO()
    numpy.save(file, array)
    return file.getvalue()


def megatron_index(lengths):
    """For tokens of uint16."""
    n, offsets = len(lengths), 2 * numpy.cumsum([0, *lengths[:-1]])
    return struct.pack(f"<9sQBQQ{n}i{n}q{n + 1}q", b"MMIDIDX", 1, 8, n, n + 1, *lengths, *offsets, *range(n + 1))


def frozen(bucket, unit, files, folder="f", **options):
    for name, data in files.items():
        bucket.put(f"{folder}/{name}", data)
    where = f"{bucket.uri}/{folder}"
    return orlop.freeze(where, f"{where}.frozen", unit=unit, replace=True, **bucket._options, **options)


def metric(node, name):
    wires = [member.wire() for member in getattr(node, "members", [node])]
    metrics = [line for wire in wires for line in wire.expect(wire.request("GET", "/metrics"))[2].decode().splitlines()]
    return sum(float(line.split()[-1]) for line in metrics if line.startswith(name))


def bytes_sent(node):
    return metric(node, "ais_target_get_bytes")


def keep_versions(node, bucket):
    wire, document = node.wire(), b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    wire.expect(wire.request("PUT", f"/s3/{bucket.uri.split('/')[2]}?versioning", document))


def tar(files):
    with tarfile.open(fileobj=(file := io.BytesIO()), mode="w") as archive:
        for name, data in files.items():
            (info := tarfile.TarInfo(name)).size = len(data)
            archive.addfile(info, io.BytesIO(data))
    return file.getvalue()


def rows(start, stop):
    return [{"n": n, "text": "é" * (n % 7)} for n in range(start, stop)]


def tokenize(row):
    return [100_000 + 10 * row["n"] + i for i in range(row["n"] % 6)]


def numbers(sample):
    """What must arrive once: a row's or object's number, or each token except for padding."""
    if isinstance(sample, numpy.ndarray):
        return [token for token in sample.tolist() if token >= 0]
    return [sample["n"] if isinstance(sample, dict) else int(bytes(sample))]


def build(bucket, method=3):
    """Corpora of many small blocks and chunks, each with the numbers that an epoch has."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(_formats, "BLOCK_BYTES", 100)
        patch.setattr(_formats, "CHUNK_BYTES", 150)
        patch.setattr(orlop.frozen, "_METHOD", method)
        files = {
            "a.jsonl": jsonl(rows(0, 40)),
            "b.jsonl.gz": gzip.compress(jsonl(rows(40, 60))) + gzip.compress(jsonl(rows(60, 75))),
            "c.jsonl.zst": zstd.compress(jsonl(rows(75, 101))),
        }
        lines = load(frozen(bucket, "lines", files, "lines"))
        files = {"a.parquet": parquet(rows(200, 260), row_group_size=13), "b.parquet": parquet(rows(260, 283))}
        table = load(frozen(bucket, "rows", files, "rows"), columns=["n"])
        a, b, c = numpy.arange(1000, 1360, dtype="uint16").reshape(3, -1)
        files = {"a.npy": npy(a), "b.raw": b.tobytes(), "c.bin": c.tobytes(), "c.idx": megatron_index([50, 70])}
        tokens = load(frozen(bucket, "tokens", files, "tokens", dtype="uint16"), window=4)
        objects = load(frozen(bucket, "objects", {str(n): b"%d" % n for n in range(400, 470)}, "objects"))
    chosen, part = sorted(random.Random(1).sample(range(101), 60)), table.split([3, 1])[0]
    found = {
        "lines": (lines, range(101)),
        "rows": (table, range(200, 283)),
        "tokens": (tokens, range(1000, 1360)),
        "objects": (objects.subset(range(3, 70)), range(403, 470)),
        "subset": (lines.subset(chosen), chosen),
        "split": (part, [row["n"] for row in part]),
        "packed": (lines.pack(3, tokenize, pad=-1), [t for row in rows(0, 101) for t in tokenize(row)]),
    }
    parts = [found[name] for name in ("split", "objects", "tokens", "packed")]
    found["mixed"] = mix([corpus for corpus, _ in parts]), [n for _, expected in parts for n in expected]
    return {name: (corpus, sorted(expected)) for name, (corpus, expected) in found.items()}

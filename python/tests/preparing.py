"""What every engine must do. test_preparing.py uses local processes, and on_clusters.py uses Ray and Dask."""

import io
import os
import tarfile

import pytest
from corpora import frozen, jsonl, rows

import orlop
from orlop.corpus import load

FILES = {i: jsonl(rows(200 * i, 200 * i + 200)) for i in range(8)}
TOKENS = [token for n in range(1600) if n % 3 for token in (n, n, 0)]


class Interrupt(Exception):
    pass


def tokenizer(log):
    """It notes the process and the number of one document of each file."""

    def tokenize(row):
        if row["n"] % 200 == 100:
            with open(log, "a") as file:
                file.write(f"{os.getpid()} {row['n']}\n")
        return [row["n"]] * 2 if row["n"] % 3 else None

    return tokenize


def calls(log):
    found = [tuple(map(int, line.split())) for line in log.read_text().splitlines()]
    log.unlink()
    return found


def stored_tokens(where):
    return [int(window[0]) for window in load(where, window=1)]


def check_engine(bucket, engine, log):
    with tarfile.open(fileobj=(shard := io.BytesIO()), mode="w") as tar:
        tar.addfile(tarfile.TarInfo("a.txt"))
    for unit, files in ("samples", dict.fromkeys("ab", shard.getvalue())), ("objects", FILES), ("lines", FILES):
        alone = frozen(bucket, unit, files, unit, engine=1)
        assert frozen(bucket, unit, {}, unit, engine=engine).digest == alone.digest
    corpus, tokenize, results = load(alone), tokenizer(log), []
    for each in 1, engine:
        shown = []
        corpus.pack(8, tokenize, counts=f"{bucket.uri}/a.counts", engine=each)
        tokens = corpus.tokenize(f"{bucket.uri}/a.frozen", tokenize, eos=0, version="v1", engine=each, progress=shown.append)
        assert stored_tokens(tokens) == TOKENS
        assert shown == sorted(shown) and shown[0] < shown[-1] == 1600
        assert {process == os.getpid() for process, _ in calls(log)} == {each == 1}
        results.append((tokens.digest, bucket.get("a.counts")))
        bucket.delete("a.counts")
        bucket.delete("a.frozen")
    assert results[0] == results[1]

    def interrupt(done):
        if done >= 1000:
            raise Interrupt

    with pytest.raises(Interrupt):
        corpus.tokenize(tokens.uri, tokenize, eos=0, version="v1", engine=engine, progress=interrupt)
    calls(log)
    assert corpus.tokenize(tokens.uri, tokenize, eos=0, version="v1", engine=engine).digest == tokens.digest
    assert sorted(n for _, n in calls(log)) == [100, 1100, 1300, 1500]  # The first task is done again as a check.
    with pytest.raises(orlop.Invalid, match="lines/3, line 1"):
        frozen(bucket, "lines", {3: b"{"}, "lines", engine=engine)

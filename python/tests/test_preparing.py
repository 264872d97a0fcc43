"""freeze(), the count of pack() and tokenize() in local processes."""

import multiprocessing
import os
import pathlib
import signal

import in_a_folder
import pytest
from corpora import frozen
from preparing import FILES, TOKENS, calls, check_engine, stored_tokens, tokenizer

import orlop
from lib.orlop import until
from orlop.corpus import load

bucket, bare_bucket = in_a_folder.bucket, in_a_folder.bare_bucket
pytestmark = pytest.mark.usefixtures("small_tasks")


def killed(call):
    """Kills a process that has finished five of the eight files, and waits until its workers have exited."""
    workers = multiprocessing.RawArray("i", 2)

    def die(done):
        if done >= 1000:
            workers[:] = [child.pid for child in multiprocessing.active_children()]
            os.kill(os.getpid(), signal.SIGKILL)

    process = multiprocessing.get_context("fork").Process(target=call, kwargs={"engine": 2, "progress": die})
    process.start()
    process.join()
    assert process.exitcode == -signal.SIGKILL
    until("the workers have exited", lambda: all(map(has_exited, workers)))


def has_exited(process):
    try:
        return "zombie" in pathlib.Path(f"/proc/{process}/status").read_text()
    except OSError:
        return True


def test_local_processes(bucket, tmp_path):
    check_engine(bucket, 3, tmp_path / "log")


def test_work_resumes_after_a_kill(bucket, tmp_path, caplog):
    killed(lambda **how: frozen(bucket, "lines", FILES, **how))
    corpus = load(frozen(bucket, "lines", {0: b"\n" + FILES[0]}))
    assert "4 of 8 tasks are finished" in caplog.text
    tokenize = tokenizer(log := tmp_path / "log")
    for call in (
        lambda **how: corpus.pack(8, tokenize, **how),
        lambda **how: corpus.tokenize(f"{bucket.uri}/a.frozen", tokenize, eos=0, version="v1", **how),
    ):
        killed(call)
        calls(log)
        result = call(engine="local")
        assert sorted(n for _, n in calls(log)) == [100, 1100, 1300, 1500]
    assert stored_tokens(result) == TOKENS


@pytest.mark.parametrize("change", ["tokenizer", "array", "no version"])
def test_outdated_work_is_not_resumed(bucket, change):
    corpus, to, limit = load(frozen(bucket, "lines", FILES)), f"{bucket.uri}/a.frozen", 150
    version, banned = None if change == "no version" else "v1", None

    def tokenize(row):
        return [row["n"]] if row["n"] % 200 < limit and row["n"] != banned else None

    with pytest.raises(ZeroDivisionError):
        corpus.tokenize(to, tokenize, version=version, engine=1, progress=lambda done: 1 / (done - 1000))
    if change == "tokenizer":
        limit = 50
    elif change == "no version":
        banned = 400
    else:
        bucket.whole.delete(bucket.whole.names("team/a.tokens/")[2])
    assert stored_tokens(corpus.tokenize(to, tokenize, version=version)) == [n for n in range(1600) if n % 200 < limit and n != banned]


def test_the_count_of_another_function_is_not_resumed(bucket):
    corpus = load(frozen(bucket, "lines", FILES))
    with pytest.raises(ZeroDivisionError):
        corpus.pack(1, lambda row: [1], engine=1, progress=lambda done: 1 / (done - 1000))
    assert len(corpus.pack(1, lambda row: None if row["n"] == 400 else [1], engine=1)) == 1599


def test_mistakes(bare_bucket):
    corpus, to, seen = load(frozen(bare_bucket, "lines", FILES)), f"{bare_bucket.uri}/a.frozen", set()
    corpus.pack(8, lambda row: seen.add(row["n"]) or [1])
    assert len(seen) == 1600, "by default, pack() calls the tokenizer in this process"
    for tokenize, options, message in (
        (lambda row: [70_000], {"dtype": "uint16"}, "70000 does not fit"),
        (lambda row: None, {}, "no tokens"),
        (lambda row: [1], {"engine": "spark"}, "engine must be"),
        (lambda row: [1] if row["n"] < 900 else os._exit(1), {"engine": 2}, "worker process died"),
    ):
        with pytest.raises(orlop.Error, match=message):
            corpus.tokenize(to, tokenize, **options)
        assert "a.frozen" not in bare_bucket

"""liborlop repeats a part of a batch whose target is silent, and that target may still serve the first attempt.

`orlop bench` reports those retries, and they account for all that the nodes' metrics count in addition."""

import pytest

from test_bench import assert_empty, assert_reads_match, counters, results, start

WORDS = ("--only=small", "--size=1MiB", "--time=3s", "--jobs=16")


def run_with_a_paused_node(admin, user, bucket, *words):
    """Returns the output. The node is paused from the end of the reads to the end of the batches."""
    member, text = admin.cluster.members[-1], ""
    with start(user, f"ais://{bucket}", *WORDS, *words) as bench:
        try:
            for line in bench.stdout:
                if "small read" in line and "small read" not in text:
                    member.pause()
                elif "small batches" in line:
                    member.go_on()
                text += line
        finally:
            member.go_on()
        assert bench.wait() == 0, bench.stderr.read()
    assert_empty(admin, bucket)
    return text


@pytest.mark.own_cluster
def test_retries_explain_the_metrics(admin, user, bucket):
    before = counters(admin)
    rows = results(run_with_a_paused_node(admin, user, bucket, "--json"))
    assert rows["small batches"]["retries"] > 0
    assert_reads_match(counters(admin) - before, rows)


@pytest.mark.own_cluster
def test_retries_are_noted(admin, user, bucket):
    assert "small batches" in run_with_a_paused_node(admin, user, bucket).partition("Requests were retried in: ")[2].partition("\n")[0]

"""The nodes serve exactly the batches that `orlop bench` reports.

On an overloaded machine they have once counted more. The cause is not known."""

from test_bench import QUICK, counters, results


def test_batches_match_the_metrics(admin, user, bucket):
    before = counters(admin)
    batches = results(user.orlop("bench", f"ais://{bucket}", "--json", *QUICK).stdout)["small batches"]
    counted = counters(admin) - before
    assert (counted["getbatch_obj_count"], counted["getbatch_obj_bytes"]) == (batches["objects"], batches["bytes"]), (batches, counted)

"""The shared fixtures give what tests/README.md promises."""

import pytest


def test_three_nodes_and_three_copies(cluster, user, bucket):
    assert len(cluster.map()["tmap"]) == 3
    assert user.wire().bucket_props(bucket)["redundancy"] == "3"


def test_a_colleague_reads_it(user, colleague, admin, bucket):
    user.orlop("put", "-", f"ais://{bucket}/a", stdin="one")
    for account in colleague, admin:
        assert account.s3().get_object(Bucket=bucket, Key="a")["Body"].read() == b"one"


def test_the_user_is_no_administrator(user):
    assert user.wire().create_bucket("another")[0] == 403


@pytest.mark.own_cluster(both=1)
def test_own_cluster(cluster, shared_cluster):
    assert (len(cluster.members), len(shared_cluster.members)) == (1, 3)

"""`orlop bench` sends nothing to a cloud or to another site."""

import pytest

QUICK = ("--only=small", "--size=16KiB", "--time=1ms")


@pytest.mark.parametrize("options", [(), ("--prefix=runs/",)])
def test_a_replicated_bucket_is_refused(user, bucket, replicate, options):
    replicate("--no-deletes", *options)
    assert "is replicated" in user.orlop("bench", f"ais://{bucket}", *QUICK, status=1).stderr


def test_a_cloud_bucket_is_refused(admin, user, bucket, replicate):
    replicate("--no-deletes")  # creates the cloud's bucket
    admin.orlop("replication", "rm", f"ais://{bucket}")
    admin.orlop("config", "set", 'backend={"aws": {}}')
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", f"backend_bck=s3://{bucket}")
    for uri in (f"ais://{bucket}", f"s3://{bucket}", f"ais://@far/{bucket}"):
        assert "is stored in a cloud" in user.orlop("bench", uri, *QUICK, status=1).stderr

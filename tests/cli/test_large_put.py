"""A node redirects a PUT before its body has arrived, and discards at most 64 MiB of that body."""


def test_a_redirect_is_noticed_under_tls(cluster, user, bucket, tmp_path):
    file = tmp_path / "large"
    with file.open("wb") as f:
        f.truncate(100 << 20)
    for member in cluster.members[:2]:  # at least one of them is not the owner
        user.orlop("put", str(file), f"ais://{bucket}/large", at=member)
        assert user.s3().head_object(Bucket=bucket, Key="large")["ContentLength"] == 100 << 20

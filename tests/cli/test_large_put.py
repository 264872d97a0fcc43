"""A node redirects a PUT before its body has arrived, and discards at most 64 MiB of that body."""


def test_a_redirect_is_noticed_under_tls(cluster, folder_user, bucket, tmp_path):
    file = tmp_path / "large"
    with file.open("wb") as f:
        f.truncate(100 << 20)
    for member in cluster.members[:2]:  # at least one of them is not the owner
        folder_user.orlop("put", str(file), f"ais://{bucket}/team/large", at=member)
        assert folder_user.s3().head_object(Bucket=bucket, Key="team/large")["ContentLength"] == 100 << 20

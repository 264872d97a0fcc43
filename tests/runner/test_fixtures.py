"""The shared fixtures give what tests/README.md promises."""

import time

import pytest

SIZE = 600_000


def data_files(folder):
    return [path for path in folder.rglob("?" * 32) if path.is_file()]


def test_three_nodes_and_three_copies(cluster, user, bucket):
    assert len(cluster.map()["tmap"]) == 3
    assert user.wire().bucket_props(bucket)["redundancy"] == "3"


def test_a_colleague_reads_it(user, colleague, admin, bucket):
    user.orlop("put", "-", f"ais://{bucket}/a", stdin="one")
    for account in colleague, admin:
        assert account.s3().get_object(Bucket=bucket, Key="a")["Body"].read() == b"one"


def test_the_user_is_no_administrator(user):
    assert user.wire().create_bucket("another")[0] == 403


def test_each_node_and_gateway_has_its_own_address(cluster, gateway):
    advertised = {node["public_net"]["node_ip_addr"] for node in cluster.map()["tmap"].values()}
    assert len(advertised | {gateway.host}) == 4


def test_a_folder_user_has_only_that_folder(folder_user, folder_colleague, bucket):
    for account, other in (folder_user, folder_colleague), (folder_colleague, folder_user):
        account.orlop("put", "-", f"ais://{bucket}/{account.folder}a", stdin="one")
        assert account.s3().get_object(Bucket=bucket, Key=f"{account.folder}a")["Body"].read() == b"one"
        with other.wire() as w:
            replies = w.get(bucket, f"{account.folder}a"), w.put(bucket, f"{account.folder}a", "two"), w.put(bucket, "a", "two")
        assert [status for status, _, _ in replies] == [403] * 3


@pytest.mark.own_cluster(both=1)
def test_own_cluster(cluster, shared_cluster):
    assert (len(cluster.members), len(shared_cluster.members)) == (1, 3)


def test_each_node_stores_on_two_disks(cluster, user, bucket):
    with user.wire() as w:
        for i in range(24):
            w.expect(w.put(bucket, f"o{i}", bytes(SIZE)))
    for member in cluster.members:
        assert len(member.dirs) == 2 and all(map(data_files, member.dirs))


@pytest.mark.own_cluster
def test_idle_waits_until_deleted_files_are_gone(cluster, user, bucket):
    with user.wire() as w:
        w.expect(w.put(bucket, "o", bytes(SIZE)))
        assert len(data_files(cluster.root)) == 3
        w.expect(w.delete(bucket, "o"), 200, 204)
    assert data_files(cluster.idle().root) == []


def test_a_gateway_without_secrets_serves_both_apis(user, bucket, gateway):
    assert not {"--join", "--token-key"}.intersection(gateway.node.args)
    user.orlop("put", "-", f"ais://{bucket}/a", stdin="one", at=gateway)
    assert user.s3(at=gateway).get_object(Bucket=bucket, Key="a")["Body"].read() == b"one"


def test_the_shared_cluster_outlasts_a_stall_and_refuses_faults(cluster):
    stalled = next(m for m in cluster.members if m is not cluster.primary())
    for fault in stalled.kill, stalled.stop, stalled.pause:
        with pytest.raises(AssertionError, match="requires the real lease"):
            fault()
    stalled.node.pause()
    time.sleep(3.5)  # With the real lease, a node is down after 2.5 s.
    stalled.go_on()
    assert not any(m.node.declared_down for m in cluster.members)

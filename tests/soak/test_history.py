"""Work follows the request, not the number of past events."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import Cluster
from lib.node import PATIENCE, Node, WrongResult, free_port, until
from replication import sites
from soak.gauges import count_entries, metric

ABORT_UPLOADS = """<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>00</Prefix></Filter>
<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload>
</Rule></LifecycleConfiguration>"""


def fill(cluster, bucket, names):
    def put(share):
        with cluster.wire() as w:
            for name in share:
                w.expect(w.request("PUT", f"/s3/{bucket}/{name}", b"x"))
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(put, (names[i::4] for i in range(4))))


def delete(w, bucket, names):
    for at in range(0, len(names), 500):
        keys = "".join(f"<Object><Key>{name}</Key></Object>" for name in names[at:at + 500])
        assert b"<Error>" not in sites.s3(w, "POST", f"{bucket}?delete", f"<Delete>{keys}</Delete>")[2]


def test_purges_share_commits_and_empty_the_backlog(monkeypatch):
    monkeypatch.setenv("ORLOP_TEST_TOMBSTONE_AGE", "30s")
    with Cluster(proxies=0, targets=0, both=2, mountpaths=1).start().rebalanced() as cluster, cluster.wire() as w:
        node, names = cluster.members[0], [f"q/{i}" for i in range(1000)]
        w.expect(w.create_bucket("queue"))
        fill(cluster, "queue", [*names, "stays"])
        delete(w, "queue", names)
        batches = metric(node, "store_commit_batches_total")
        assert metric(node, "store_tombstones") + metric(node, "store_purged_tombstones_total") >= 1000
        until("the purge", lambda: metric(node, "store_tombstones") == 0, 3 * PATIENCE, 1)
        assert metric(node, "store_purged_tombstones_total") == 1000
        assert metric(node, "store_commit_batches_total") - batches < 200
        assert w.names("queue") == ["stays"]


def test_listings_pass_long_runs_of_delete_markers(cluster, admin, bucket):
    s3 = admin.s3()
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    live = ["a", "f/0150x", "f/z", "m0150x", "z"]
    fill(cluster, bucket, live)
    delete(admin.wire(), bucket, [f"{prefix}{i:04}" for prefix in ("e/", "f/", "m") for i in range(300)])
    for size in 1, 1000:
        assert admin.wire().names(bucket, size) == live
        found = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Delimiter="/", MaxKeys=size).build_full_result()
        assert [entry["Key"] for entry in found["Contents"]] == ["a", "m0150x", "z"]
        assert found["CommonPrefixes"] == [{"Prefix": "f/"}]


def test_pages_of_uploads_from_several_targets(admin):
    admin.orlop("bucket", "create", "ais://single", "-p", "redundancy=1")
    s3 = admin.s3()
    keys = [f"{folder}{i}" for folder in ("a &/", "b", "c+/") for i in range(8)] + ["b3"] * 4
    uploads = sorted((key, s3.create_multipart_upload(Bucket="single", Key=key)["UploadId"]) for key in keys)
    for prefix, delimiter in ("", ""), ("a &", ""), ("c+", ""), ("", "/"):
        found = s3.get_paginator("list_multipart_uploads").paginate(
            Bucket="single", Prefix=prefix, Delimiter=delimiter, MaxUploads=2).build_full_result()
        assert [(u["Key"], u["UploadId"]) for u in found["Uploads"]] == [u for u in uploads if u[0].startswith("b" if delimiter else prefix)]
        assert [p["Prefix"] for p in found.get("CommonPrefixes", [])] == (["a &/", "c+/"] if delimiter else [])


@pytest.mark.parametrize("nodes", [1, 2])
def test_more_uploads_than_fit_into_one_arena_are_listed_and_expire(nodes):
    """One node stores uploads in rows of its own, and two nodes replicate them."""
    keys, metadata = [f"{i:04}{'k' * 1000}" for i in range(6000 if nodes == 1 else 1100)], {"x-amz-meta-a": "m" * 2000}
    with Cluster(proxies=0, targets=0, both=nodes, args=["--s3-day", "1s"]) as cluster, cluster.rebalanced().wire(timeout=PATIENCE) as w:
        w.expect(w.create_bucket("data"))
        for key in *keys, "stays":
            sites.s3(w, "POST", f"data/{key}?uploads", headers=metadata)
        assert count_entries(cluster.members[0], "data?uploads", "Upload") == len(keys) + 1
        page = sites.xml(sites.s3(w, "GET", "data?uploads&max-uploads=3&key-marker=0500")[2])
        assert [key.text[:4] for key in page.iter("Key")] == ["0500", "0501", "0502"]
        sites.s3(w, "PUT", "data?lifecycle", ABORT_UPLOADS)
        until("the expiry", lambda: b"<Upload>" not in sites.s3(w, "GET", "data?uploads&max-uploads=1&prefix=00")[2], 3 * PATIENCE, 1)
        assert count_entries(cluster.members[0], "data?uploads", "Upload") == len(keys) + 1 - 100


def test_pages_of_uploads_stop_reading_finished_uploads():
    with Cluster(proxies=0, targets=0, both=1, mountpaths=1) as cluster, cluster.rebalanced().wire() as w:
        w.expect(w.create_bucket("data"))
        sites.s3(w, "POST", "data/stays?uploads")
        for _ in range(300):
            upload = sites.xml(sites.s3(w, "POST", "data/aborted?uploads")[2]).findtext("UploadId")
            sites.s3(w, "DELETE", f"data/aborted?uploadId={upload}")

        def skipped_by_pages(pages):
            before = metric(cluster.members[0], "store_skipped_records_total")
            for _ in range(pages):
                if [key.text for key in sites.xml(sites.s3(w, "GET", "data?uploads")[2]).iter("Key")] != ["stays"]:
                    raise WrongResult("the listing of uploads")
            return metric(cluster.members[0], "store_skipped_records_total") - before
        assert skipped_by_pages(1) > 0
        until("the compaction", lambda: skipped_by_pages(20) == 0)


def test_new_buckets_cause_no_scan_of_the_change_log(tmp_path):
    port, count, changes = free_port(), 200, 10
    sites.use_profiles(tmp_path, other=port)
    keys = {"ORLOP_ACCESS_KEY": sites.KEY[0], "ORLOP_SECRET_KEY": sites.KEY[1]}
    with (Cluster(proxies=0, targets=0, both=2) as cluster, Node(args=["--s3-listen", f"127.0.0.1:{port}"], env=keys) as replica,
          cluster.rebalanced().wire() as w, replica.wire() as there):
        node = cluster.members[0]
        w.expect(w.create_bucket("data"))
        there.expect(there.create_bucket("data"))
        sites.orlop(node.port, "replication", "set", "ais://data", "s3://data", "--aws-profile", "other")
        sites.wait_current(node.port, "data")
        fill(cluster, "data", [str(i) for i in range(count)])
        sites.wait_current(node.port, "data")
        skipped = []
        for i in range(changes):
            before = metric(node, "store_skipped_records_total")
            w.expect(w.create_bucket(f"other{i}"))
            sites.orlop(node.port, "replication", "wait", "ais://data")
            skipped.append(metric(node, "store_skipped_records_total") - before)
        assert min(skipped) < count / 2, skipped  # The whole log is still scanned once a minute.


def test_a_clean_restart_brings_what_changed_meanwhile():
    with Cluster(proxies=0, targets=0, both=3).start().rebalanced() as cluster, cluster.members[0].wire() as w:
        first, _, last = cluster.members
        w.expect(w.create_bucket("data"))
        fill(cluster, "data", [f"{i:04}" for i in range(300)])
        for stop, is_short in (last.stop, True), (last.stop, True), (last.kill, False):
            seen = len(first.log())
            stop()
            until("a write", lambda: w.expect(w.put("data", "0001", b"new")))
            delete(w, "data", ["0002"])
            last.start()
            cluster.settle().rebalanced()
            assert ("compares only" in first.log()[seen:]) == is_short
            with last.wire() as there:
                assert there.request("GET", "/s3/data/0001")[2] == b"new"
        assert first.ask("/v1/orlop/health", 60)["objects"]["healthy"] == 299

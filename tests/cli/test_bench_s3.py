"""`orlop bench --api s3`: at a node, through a gateway, and at another store."""

import http.server
import re
import signal
import subprocess
import threading

from lib.node import PATIENCE, free_port, until
from test_bench import QUICK, TESTS, assert_empty, assert_reads_match, counters, results

S3_TESTS = [test for test in TESTS if "batches" not in test]


def start(env, *words):
    return subprocess.Popen(["orlop", "bench", "--api=s3", "--json", *words], env=env, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def bench(env, *words, status=0):
    with start(env, *words) as running:
        out, errors = running.communicate(timeout=5 * PATIENCE)
    assert running.returncode == status, errors
    return results(out), errors


def with_key(user, at=None):
    return {**user.env(at), "ORLOP_ACCESS_KEY": user.s3_key[0], "ORLOP_SECRET_KEY": user.s3_key[1]}


def as_another_store(user):
    """Nothing but the S3 endpoint, and AWS's variables, can lead to the cluster."""
    env = {"PATH": user.env()["PATH"], "HOME": str(user.cluster.root), "ORLOP_ENDPOINT": "http://127.0.0.1:1", "ORLOP_TOKEN": "orlop-token",
           "ORLOP_ACCESS_KEY": "orlop-key", "ORLOP_SECRET_KEY": "orlop-secret",
           "AWS_ACCESS_KEY_ID": user.s3_key[0], "AWS_SECRET_ACCESS_KEY": user.s3_key[1], "AWS_CA_BUNDLE": user.ca_file}
    return env, f"--s3-endpoint={user.cluster.members[0].node.url}/s3"


def test_counts_match_the_metrics(admin, user, bucket):
    before = counters(admin)
    rows, _ = bench(with_key(user), f"ais://{bucket}", *QUICK)
    counted = counters(admin) - before
    assert list(rows) == S3_TESTS
    assert counted["put_bytes"] == sum(row["bytes"] for test, row in rows.items() if test.endswith("write"))
    assert_reads_match(counted, rows)
    assert_empty(admin, bucket)
    assert "require an access key" in bench({**user.env(), "AWS_SECRET_ACCESS_KEY": ""}, f"ais://{bucket}", status=2)[1]


def test_several_parts_through_a_gateway(admin, user, bucket, gateway):
    rows, _ = bench(with_key(user, gateway), f"ais://{bucket}", "--only=checkpoint", "--size=32MiB", "--time=1h")
    assert [(row["requests"], row["bytes"]) for row in rows.values()] == [(2, 32 << 20)] * 2
    assert_empty(admin, bucket)


def test_an_interruption_aborts_the_upload(admin, user, bucket):
    with start(with_key(user), f"ais://{bucket}", "--only=checkpoint", "--size=2GiB", "--time=1h") as running:
        until("the upload", lambda: admin.orlop("uploads", "ls", f"ais://{bucket}").stdout)
        running.send_signal(signal.SIGINT)
        assert "no test data is left" in running.communicate(timeout=PATIENCE)[1]
    assert_empty(admin, bucket)


def test_a_dead_endpoint_is_avoided(admin, user, bucket):
    env = with_key(user)
    dead = re.sub(r":\d+$", f":{free_port()}", env["ORLOP_ENDPOINT"])
    rows, _ = bench(env, f"ais://{bucket}", f"--endpoint={dead},{env['ORLOP_ENDPOINT']}", "--only=small", "--size=1MiB", "--jobs=1", "--time=1s")
    for row in rows.values():
        assert row["retries"] <= 1 + row["seconds"] / 5, row  # The endpoint is tried again every 5 seconds.
    bench(env, f"ais://{bucket}", f"--endpoint={dead},{env['ORLOP_ENDPOINT']}", "--only=checkpoint", "--size=1MiB")
    assert_empty(admin, bucket)


def test_mistakes_with_another_store(user, bucket):
    env, endpoint = as_another_store(user)
    assert "begins with https://" in bench(env, f"s3://{bucket}", "--s3-endpoint=127.0.0.1:1", status=2)[1]
    assert "AWS_ACCESS_KEY_ID" in bench({**env, "AWS_SECRET_ACCESS_KEY": "wrong"}, f"s3://{bucket}", endpoint, status=1)[1]
    ca = env.pop("AWS_CA_BUNDLE")
    bench(env, f"s3://{bucket}", endpoint, f"--ca-file={ca}", "--only=small", "--size=16KiB", "--time=1ms")


def test_another_store(admin, user, bucket):
    env, endpoint = as_another_store(user)
    rows, errors = bench(env, f"s3://{bucket}", endpoint, *QUICK)
    assert list(rows) == S3_TESTS and "room in the bucket is unknown" in errors and errors.count("warning") == 1
    assert_empty(admin, bucket)
    user.orlop("put", "-", f"ais://{bucket}/sample", stdin="x")
    assert "has other objects" in bench(env, f"s3://{bucket}", endpoint, "--only=small", "--size=16KiB", "--time=1ms", status=1)[1]
    for setting, reason in ("versioning", "S3 versioning"), ("object-lock", "Object Lock"):
        admin.orlop("bucket", "settings", "set", f"ais://{bucket}", setting, "on")
        assert reason in bench(env, f"s3://{bucket}", endpoint, *QUICK, status=1)[1]


def test_another_store_gets_no_token(user):
    seen = []

    class Store(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append(self.requestline + str(self.headers))
            self.send_error(403)

    with http.server.HTTPServer(("127.0.0.1", free_port()), Store) as store:
        threading.Thread(target=store.serve_forever, daemon=True).start()
        bench(as_another_store(user)[0], "s3://bench", f"--s3-endpoint=http://127.0.0.1:{store.server_port}", status=1)
        store.shutdown()
    assert seen and all(user.s3_key[0] in request and "orlop-token" not in request and "orlop-key" not in request for request in seen)

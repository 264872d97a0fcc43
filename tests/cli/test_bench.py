"""`orlop bench` on the tutorial's cluster, as an ordinary user."""

import collections
import json
import pathlib
import re
import signal
import subprocess
import time

import pytest

from lib.node import PATIENCE, until

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "docs/deploy/measuring.md"
QUICK = ("--size=16MiB", "--large=1MiB", "--time=300ms", "--jobs=4")
TESTS = ["small write", "small read", "small batches", "large write", "large read", "large reread",
         "checkpoint write", "checkpoint read", "small delete"]


def results(text):
    return {row["test"]: row for row in map(json.loads, text.splitlines())}


def counters(admin):
    """The targets' counters, summed over the nodes."""
    total = collections.Counter()
    for member in admin.cluster.members:
        text = admin.wire(member).request("GET", "/metrics")[2].decode()
        for name, value in re.findall(r"^ais_target_(\w+)\{.*\} (\S+)$", text, re.M):
            total[name] += float(value)
    return total


def assert_reads_match(counted, rows):
    """The nodes served what was reported. Only a retry can add to that, and at most one request's worth."""
    for suffix, field, metric in [("read", "requests", "get_count"), ("read", "bytes", "get_bytes"),
                                  ("batches", "objects", "getbatch_obj_count"), ("batches", "bytes", "getbatch_obj_bytes")]:
        tests = [row for test, row in rows.items() if test.endswith(suffix)]
        repeated = sum(row["retries"] * row[field] // row["requests"] for row in tests)
        assert 0 <= counted[metric] - sum(row[field] for row in tests) <= repeated, (metric, counted, rows)


def assert_empty(admin, bucket):
    assert admin.orlop("ls", "-r", f"ais://{bucket}").stdout == ""
    assert admin.orlop("uploads", "ls", f"ais://{bucket}").stdout == ""


def start(user, *words):
    return subprocess.Popen(["orlop", "bench", *words], env=user.env(), text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def test_counts_match_the_metrics(admin, user, bucket):
    before = counters(admin)
    done = user.orlop("bench", f"ais://{bucket}", "--json", *QUICK)
    counted, rows = counters(admin) - before, results(done.stdout)
    assert list(rows) == TESTS
    assert f"writing at most 16 MiB below ais://{bucket}/orlop-bench-" in done.stderr.replace(".0 ", " ")

    def total(field, *words):
        return sum(row[field] for test, row in rows.items() if test.endswith(words))

    assert counted["put_count"] == total("objects", "write")
    assert counted["put_bytes"] == total("bytes", "write") <= 16 << 20
    assert_reads_match(counted, rows)
    assert counted["del_count"] == total("objects", "write")
    assert rows["small read"]["objects"] >= rows["small write"]["objects"] == rows["small delete"]["objects"] > 0
    assert all(rows[f"{kind} read"]["bytes"] == rows[f"{kind} write"]["bytes"] > 0 for kind in ("large", "checkpoint"))
    assert [test for test, row in rows.items() if row.get("fits_memory")] == [test for test in TESTS if test.endswith(("read", "batches"))]
    assert_empty(admin, bucket)


def test_a_checkpoint_of_several_parts_through_a_gateway(admin, user, bucket, gateway):
    rows = results(user.orlop("bench", f"ais://{bucket}", "--json", "--only=checkpoint", "--size=48MiB", "--time=1h", at=gateway).stdout)
    assert [(row["requests"], row["objects"], row["bytes"]) for row in rows.values()] == [(3, 1, 48 << 20)] * 2
    assert_empty(admin, bucket)


def test_the_table_and_its_notes(user, bucket):
    user.orlop("put", "-", f"ais://{bucket}/mine/kept", stdin="mine")
    text = user.orlop("bench", f"ais://{bucket}/mine", "--yes", *QUICK).stdout
    assert re.match(rf"writing at most .* below ais://{bucket}/mine/orlop-bench-\w+/, with redundancy 3", text)
    assert re.findall(r"^(\w+ \w+) +[\d,]+ ", text, re.M) == TESTS
    assert re.search(r"from the disks: small read \d+%, small batches \d+%, large read \d+%, large reread \d+%, checkpoint read \d+%", text)
    assert "not healthy" not in text
    assert user.orlop("ls", "-r", f"ais://{bucket}").stdout == "mine/kept\n"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP])
def test_an_interruption_leaves_nothing(admin, user, bucket, number):
    with start(user, f"ais://{bucket}", "--only=small", "--size=1MiB", "--time=1h") as bench:
        until("an object", lambda: user.orlop("ls", "-r", f"ais://{bucket}").stdout)
        bench.send_signal(number)
        assert "no test data is left" in bench.communicate(timeout=PATIENCE)[1]
    assert bench.returncode == 130
    assert_empty(admin, bucket)


def test_an_interruption_in_a_namespace_leaves_nothing(admin):
    admin.orlop("bucket", "create", "ais://#team/bench")
    before = counters(admin)["put_bytes"]
    with start(admin, "ais://#team/bench", "--only=checkpoint", "--size=2GiB", "--time=1h") as bench:
        until("a part", lambda: counters(admin)["put_bytes"] > before)
        bench.terminate()
        assert "no test data is left" in bench.communicate(timeout=PATIENCE)[1]


def test_an_interruption_aborts_the_upload(admin, user, bucket):
    with start(user, f"ais://{bucket}", "--only=checkpoint", "--size=2GiB", "--time=1h") as bench:
        until("the upload", lambda: admin.orlop("uploads", "ls", f"ais://{bucket}").stdout)
        bench.terminate()
        assert "no test data is left" in bench.communicate(timeout=PATIENCE)[1]
    assert bench.returncode == 130
    assert_empty(admin, bucket)


@pytest.mark.parametrize("size", [100, 1024, 2000])
def test_wrong_bytes_fail_the_run(admin, user, bucket, size):
    """The replacement has a valid checksum, so only the comparison with what was written can notice it."""
    with start(user, f"ais://{bucket}", "--only=small", "--small=1KiB", "--size=1KiB", "--time=1h", "--jobs=1") as bench:
        name = until("the object", lambda: user.orlop("ls", "-r", f"ais://{bucket}").stdout.strip())
        written = user.orlop("cat", f"ais://{bucket}/{name}", stdin=b"").stdout
        user.orlop("put", "-", f"ais://{bucket}/{name}", stdin=(written * 2)[:size] if size != 1024 else written[:-1] + bytes([written[-1] ^ 1]))
        error = bench.communicate(timeout=PATIENCE)[1]
    assert bench.returncode == 1
    assert f"{name} differs from what was written, at byte {1023 if size == 1024 else min(size, 1024)}\n" in error
    assert_empty(admin, bucket)


def test_a_refused_write_leaves_nothing(admin, user, bucket):
    policy = {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*/0000005"}]}
    admin.s3().put_bucket_policy(Bucket=bucket, Policy=json.dumps(policy))
    assert "large write" in user.orlop("bench", f"ais://{bucket}", "--only=large", "--large=256KiB", "--size=256MiB", "--time=1h", status=1).stderr
    assert_empty(admin, bucket)


def test_two_hosts_add_up(admin, user, colleague, bucket):
    begin = int(time.time()) + 5
    hosts = [start(who, f"ais://{bucket}", "--json", f"--start={begin}", *QUICK) for who in (user, colleague)]
    outputs = [host.communicate(timeout=5 * PATIENCE)[0] for host in hosts]
    assert [host.returncode for host in hosts] == [0, 0]
    for rows in map(results, outputs):
        assert all(row["start_ms"] >= begin * 1000 + i * 375 for i, row in enumerate(rows.values()))
    program = re.search(r"jq -rs '(.*?)'", GUIDE.read_text(), re.S)[1]
    summed = subprocess.check_output(["jq", "-rs", program], input="".join(outputs), text=True)
    both = [results(output)["large read"] for output in outputs]
    seconds = (max(row["end_ms"] for row in both) - min(row["start_ms"] for row in both)) / 1000
    rate = float(re.search(r"^large read: (\d+) MiB/s", summed, re.M)[1])
    assert rate == pytest.approx(sum(row["bytes"] for row in both) / 2**20 / seconds, abs=1)
    assert_empty(admin, bucket)


@pytest.mark.parametrize(("settings", "reason"), [
    ([("versioning", "on")], "S3 versioning"),
    ([("versioning", "on"), ("versioning", "suspended")], "S3 versioning"),
    ([("versioning", "on"), ("object-lock", "on")], "Object Lock")])
def test_buckets_that_retain_data_are_refused(admin, user, bucket, settings, reason):
    for setting in settings:
        admin.orlop("bucket", "settings", "set", f"ais://{bucket}", *setting)
    assert reason in user.orlop("bench", f"ais://{bucket}", *QUICK, status=1).stderr
    assert admin.orlop("versions", "ls", f"ais://{bucket}").stdout == ""


def test_a_user_who_cannot_delete_writes_nothing(admin, bucket):
    writer = admin.add_user(f"--bucket={bucket}=ro,PUT")
    assert "can be deleted" in writer.orlop("bench", f"ais://{bucket}", *QUICK, status=1).stderr
    assert_empty(admin, bucket)


def test_a_user_of_one_folder(admin, bucket):
    words = ("bench", f"ais://{bucket}/mine", "--yes", "--only=small", "--size=64KiB", "--time=100ms")
    user = admin.add_folder_user(bucket, "mine/")
    user.orlop(*words)
    assert_empty(admin, bucket)
    for state in "on", "suspended":
        admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", state)
        assert "has S3 versioning" in user.orlop(*words, status=1).stderr


def test_a_read_only_run_reads_each_object_once(admin, bucket):
    admin.orlop("bucket", "settings", "set", f"ais://{bucket}", "versioning", "on")
    w, reader = admin.wire(), admin.add_user(f"--bucket={bucket}=ro")
    sizes = {**{f"set/{i:02}": 100 * i for i in range(20)}, "set/large": 2 << 20}
    for name, size in {**sizes, "set-beside": 7}.items():
        w.expect(w.put(bucket, name, bytes(size)))
    words, before = ("bench", f"ais://{bucket}/set", "--read-only", "--time=1h"), counters(admin)
    rows = results(reader.orlop(*words, "--json").stdout)
    counted = counters(admin) - before
    assert {test: row["objects"] for test, row in rows.items()} == {"existing read": 11, "existing batches": 10}
    assert sum(row["bytes"] for row in rows.values()) == sum(sizes.values())
    assert_reads_match(counted, rows)
    assert counted["put_count"] == counted["del_count"] == 0
    assert reader.json(*words, "--size=1000", "--dry-run")["max_objects"] == 5
    assert "Nothing was written" in reader.orlop(*words).stdout
    assert "has no objects" in reader.orlop("bench", f"ais://{bucket}/none", "--read-only", status=3).stderr


def test_a_dry_run_only_plans(admin, user, bucket):
    before = counters(admin)["put_count"]
    plan = user.json("bench", f"ais://{bucket}", "--dry-run")
    assert plan["cut"] == (plan["room_bytes"] < 8 << 30) == (plan["max_bytes"] != 4 << 30)
    assert counters(admin)["put_count"] == before


@pytest.mark.parametrize("words", ["--size=1MiB", "--small=0", "--large=2GiB", "--time=0s", "--only=tiny", "--start=1", "--jobs=0",
                                   "--only=small --large=1MiB", "--only=checkpoint --jobs=2", "--only=checkpoint --size=0",
                                   "--read-only --only=small", "--api=ftp", "--s3-endpoint=http://127.0.0.1:1", "--read-only --api=s3"])
def test_bad_options_are_named(admin, words):
    assert words.split()[-1].partition("=")[0] in admin.orlop("bench", "ais://any", *words.split(), status=2).stderr.splitlines()[0]

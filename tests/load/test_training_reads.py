"""What shuffled, uncached samples cost six nodes in bytes, calls and disk reads, and what an epoch with read plans survives."""

import collections
import contextlib
import io
import json
import os
import pathlib
import random
import re
import subprocess
import tarfile
import tempfile
import types

import pytest

from lib.cluster import LONG_LEASE
from lib.liborlop import Liborlop
from lib.orlop import PATIENCE, Cluster, until
from lib.sick import flip
from load.test_work_per_byte import counted

KIB, MIB = 1 << 10, 1 << 20
DATA = random.Random(1).randbytes(10 * MIB)
ENCRYPTED = {"x-amz-server-side-encryption": "AES256"}
METRICS = {"between": "ais_target_stream_out_bytes", "calls": "ais_target_stream_out_count",
           "plans": r'orlop_read_transfers_total{[^}]*path="planned"[^}]*}'}


@contextlib.contextmanager
def nodes(count, **options):
    """Every bucket is larger than their memory, so one read in 32 loads the page cache by chance.
    The lease is long, so that reads meet a killed or paused node before the cluster has noticed it."""
    with tempfile.TemporaryDirectory(prefix="orlop-work-", dir="/var/tmp") as path:
        root = pathlib.Path(path)
        subprocess.run(["cc", "-shared", "-fPIC", "-o", root / "count.so", pathlib.Path(__file__).with_name("count_work.c")], check=True)
        (keys := root / "keys").touch(0o600)
        keys.write_text("11" * 32 + "\n")
        c = Cluster(0, 0, count, mountpaths=1, root=root, args=["--s3-seal-keys", keys, "--loops", "1"], **options)
        for m in c.members:
            m.env = {**LONG_LEASE, "LD_PRELOAD": str(root / "count.so"), "COUNT_WORK": path, "ORLOP_TEST_PAGE_CACHE": "256KiB"}
        with c:
            yield c.rebalanced()


@pytest.fixture(scope="module")
def six():
    with nodes(6) as c:
        yield c


def call(at, method, path, body=None, headers=None):
    with at.wire(PATIENCE) as w:
        return w.expect(w.request(method, path, body, headers))[2]


def data_files(c):
    return {path for path in c.root.glob("**/content/*/*") if path.is_file()}


def make_cold(c):
    for path in data_files(c):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as f:  # a repair replaces damaged files
            os.fdatasync(f.fileno())
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def fill(c, bucket, redundancy, objects, headers=None, **props):
    with c.wire(timeout=PATIENCE) as w:
        w.expect(w.create_bucket(bucket, {"redundancy": redundancy, **props}))
        for name, data in objects.items():
            w.expect(w.request("PUT", f"/s3/{bucket}/{name}", data, headers))
    make_cold(c)
    return objects


def samples(size, count):
    return {f"{size}-{i}": DATA[i * 4099:][:size] for i in range(count)}


def ballast():
    """A node judges the size of a bucket by the objects that it owns, so each must own one that exceeds its memory."""
    return samples(260 * KIB, 80)


def shard(members):
    with tarfile.open(fileobj=(out := io.BytesIO()), mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, data in members.items():
            (info := tarfile.TarInfo(name)).size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return {"shard.tar": out.getvalue()}


def counters(members):
    total = collections.Counter()
    for m in members:
        text = call(m, "GET", "/metrics").decode()
        for key, name in METRICS.items():
            total[key] += sum(map(float, re.findall(rf"^{name}(?:{{.*}})? (\S+)", text, re.M)))
        total["disk"] += int(re.search(r"^read_bytes: (\d+)", pathlib.Path(f"/proc/{m.pid}/io").read_text(), re.M)[1])
    return total


@contextlib.contextmanager
def measured(c, expected):
    """Bytes `between` nodes, from the `disk` and through the page cache (`cached`) are for each delivered byte.
    `calls` for data, `plans` and `reads` of data files are for each sample."""
    size, cost, before = sum(map(len, expected.values())), types.SimpleNamespace(), counters(c.members)
    with counted(c.root, c.members, size) as works:
        yield cost
    after = counters(c.members)
    cost.between, cost.disk = ((after[key] - before[key]) / size for key in ("between", "disk"))
    cost.calls, cost.plans = ((after[key] - before[key]) / len(expected) for key in ("calls", "plans"))
    cost.cached, cost.reads = sum(w.cached for w in works), sum(w.reads for w in works) / len(expected)
    print(*(f"{key} {value:.2f}" for key, value in vars(cost).items()), sep=", ")


def client(at, bucket):
    return contextlib.closing(Liborlop(f"{'https' if at.cluster.access else 'http'}://{at.host}:{at.port}", f"ais://{bucket}"))


def check(got, expected):
    is_same = got == expected
    assert is_same, "wrong data"


def epoch(c, bucket, expected, batch=4, at=None):
    with client(at or c.members[0], bucket) as lib, measured(c, expected) as cost:
        check(dict(lib.epoch(list(expected), batch)), expected)
    return cost


def batch(c, at, bucket, expected, inside=None):
    items = [{"objname": inside, "archpath": name} if inside else {"objname": name} for name in expected]
    path = f"/v1/ml/moss/{bucket}?tid={at.ids()['target']}"
    with measured(c, expected) as cost:
        body = call(at, "GET", path, json.dumps({"in": items, "strm": True}))
    with tarfile.open(fileobj=io.BytesIO(body)) as tar:
        check([tar.extractfile(entry).read() for entry in tar], list(expected.values()))
    return cost


def owner_of(c, bucket, name):
    with c.wire() as w:
        location = w.expect(w.head(bucket, name))[1]["Ais-Location"]
    return next(m for m in c.members if m.ids()["target"] in location)


def indexed(c, bucket, members):
    """Returns the shard's owner and the cost of the first read, for each byte of the members."""
    owner, first = owner_of(c, bucket, "shard.tar"), next(iter(members))
    with measured(c, members) as cost:
        check(call(owner, "GET", f"/v1/objects/{bucket}/shard.tar?archpath={first}"), members[first])
    make_cold(c)
    return owner, cost


def shuffled(members, step):
    """Neighbors would share a block."""
    return dict(random.Random(1).sample(list(members.items())[::step], len(members) // step))


def test_large_samples_come_from_their_own_targets(six):
    objects = fill(six, "single", "1", samples(MIB, 8))
    for size in 1, 4:
        assert epoch(six, "single", objects, size).between == 0


def test_a_small_member_of_slices_moves_only_its_own_bytes(six):
    members = samples(10 * KIB, 256)
    fill(six, "small", "4+2", shard(members))
    owner, _ = indexed(six, "small", members)
    cost = batch(six, owner, "small", shuffled(members, 2), "shard.tar")
    assert cost.between <= 1 and cost.calls < 1.2
    assert batch(six, owner, "small", members, "shard.tar").calls < 0.2, "members in order share their blocks"


def test_a_member_costs_the_disk_its_own_pages(six):
    members = samples(110 * KIB, 128)
    fill(six, "members", "1", shard(members))
    owner, first = indexed(six, "members", members)
    assert first.disk < 1.05, "indexing reads the shard once"
    wanted = shuffled(members, 2)
    cost = batch(six, owner, "members", wanted, "shard.tar")
    assert 0.75 < cost.disk < 1.15 and cost.reads < 1.6
    make_cold(six)
    with measured(six, wanted) as cost:
        for name, data in wanted.items():
            check(call(owner, "GET", f"/v1/objects/members/shard.tar?archpath={name}"), data)
    assert 0.75 < cost.disk < 1.15  # what the batch has cached by chance is mapped, and cannot be evicted


def test_a_damaged_member_comes_from_another_copy(six):
    members, before = samples(110 * KIB, 8), data_files(six)
    fill(six, "damaged", "3", shard(members))
    files = data_files(six) - before
    owner, _ = indexed(six, "damaged", members)
    (file,) = (path for path in files if path.is_relative_to(owner.dir))
    flip(file, 250 * KIB)
    make_cold(six)
    for name, data in members.items():
        check(call(owner, "GET", f"/v1/objects/damaged/shard.tar?archpath={name}"), data)


@pytest.mark.parametrize("size, count", [(50 * KIB, 192), (110 * KIB, 96), (MIB, 24), (5 * MIB, 2)])
def test_ciphertext_is_read_once_and_directly(six, size, count):
    """Each node must get more than its memory, or it rightly caches its objects."""
    objects = fill(six, f"secret-{size}", "1", samples(size, count), ENCRYPTED)
    cost = epoch(six, f"secret-{size}", objects, 1 if size > 2 * MIB else 4)
    assert cost.between == 0 and cost.disk < 1.15 and cost.cached < 0.35 and cost.reads <= 2 + size // (2 * MIB)


def test_a_batch_uses_its_own_copy_of_ciphertext(six):
    objects, members = samples(110 * KIB, 12), {f"member{name}": data for name, data in samples(110 * KIB, 6).items()}
    fill(six, "own", "3", objects | shard(members), ENCRYPTED)
    for expected, inside in (objects, None), (members, "shard.tar"):
        costs = [batch(six, m, "own", expected, inside) for m in six.members]
        assert sum(cost.between for cost in costs) == pytest.approx(3), "only the three nodes without a copy fetch it"


def test_slices_are_read_once_and_directly(six):
    fill(six, "sliced", "4+2", (objects := samples(MIB, 24)) | ballast())
    with measured(six, objects) as cost:
        for name, data in objects.items():
            check(call(six.members[0], "GET", f"/s3/sliced/{name}"), data)
    assert cost.disk < 1.05 and cost.cached < 0.2 and cost.reads < 4.5


def test_an_epoch_follows_plans_from_one_mib_on(six):
    large, small = samples(MIB, 16) | samples(9 * MIB + 1, 1), samples(MIB - 1, 2) | samples(KIB, 2) | samples(0, 1)
    fill(six, "plans", "4+2", large | small | ballast())
    cost = epoch(six, "plans", large)
    assert (cost.between, cost.plans) == (0, 1) and cost.disk < 1.05 and cost.cached < 0.2
    assert epoch(six, "plans", small).plans == 0
    mixed = dict(list(large.items())[:3]) | small
    with client(six.members[0], "plans") as lib:
        check(dict(lib.epoch([*mixed, "missing"], 9, missing_ok=True)), mixed | {"missing": None})


@pytest.mark.parametrize("name", ["__plan__", "__404__"])
def test_a_bucket_may_be_named_like_the_folder_of_omitted_items(six, name):
    objects = fill(six, name, "4+2", samples(MIB, 1) | samples(KIB, 2))
    with client(six.members[0], name) as lib:
        check(dict(lib.epoch([*objects, "missing"], 4, missing_ok=True)), objects | {"missing": None})


def test_some_epochs_get_no_plans(six, monkeypatch):
    objects = samples(MIB, 2)
    fill(six, "sealed", "4+2", objects, ENCRYPTED)
    fill(six, "limited", "4+2", objects, rate_limit={"frontend": {"enabled": True, "max_tokens": 1000, "interval": "1s"}})
    fill(six, "far", "4+2", objects)
    gateway = six.add_gateway(trusted=False).start()
    assert epoch(six, "sealed", objects).plans == epoch(six, "limited", objects).plans == 0
    assert epoch(six, "far", objects, at=gateway).plans == 0
    monkeypatch.setenv("ORLOP_RELAY", "1")
    assert epoch(six, "far", objects).plans == 0


def test_a_small_member_of_a_missing_slice_costs_no_whole_stripe():
    members = samples(10 * KIB, 256)
    with nodes(6) as c:
        data = fill(c, "small", "4+2", shard(members))["shard.tar"]
        owner, _ = indexed(c, "small", members)
        of_data = [path for path in data_files(c) if any(data[i * 64 * KIB:][:64 * KIB] in path.read_bytes() for i in range(4))]
        victim = next(m for m in reversed(c.members) if m is not owner and any(path.is_relative_to(m.dir) for path in of_data))
        assert victim.stop() == 0
        c.wait_map(lambda smap: len(smap["tmap"]) == 5)
        others = types.SimpleNamespace(root=c.root, members=[m for m in c.members if m is not victim])
        assert batch(others, owner, "small", shuffled(members, 2), "shard.tar").between < 2
        for start, size in (0, 1), (1, 64 * KIB), *((i * 61 * KIB, 20 * KIB + i) for i in range(1, 9)), (len(data) - 5, 5):
            with owner.wire() as w:
                reply = w.request("GET", "/s3/small/shard.tar", None, {"Range": f"bytes={start}-{start + size - 1}"})
            check(w.expect(reply, 206)[2], data[start:start + size])


def test_a_node_requests_all_slices_before_it_waits(six):
    (name, data), = fill(six, "together", "4+2", samples(MIB, 1)).items()
    owner = owner_of(six, "together", name)
    with owner.wire() as w:
        plan = w.expect(w.request("GET", f"/v1/objects/together/{name}", None, {"Orlop-Plan": "assume"}), 203)[2]
    ports = map(int, re.findall(rb"http://[\d.]+:(\d+)/", plan))
    first, *later = (m for port in ports for m in six.members if m.port == port and m is not owner)
    before = counters(later)["calls"]
    with owner.node.wire(PATIENCE) as w, measured(six, {name: data}) as cost:
        first.pause()
        try:
            w.conn.request("GET", f"/v1/objects/together/{name}")
            until("the later slices to be requested", lambda: counters(later)["calls"] >= before + len(later))
        finally:
            first.go_on()
        check(w.conn.getresponse().read(), data)
    assert cost.calls == 1 + len(later), "it has not given up the first slice and decoded"


def test_an_epoch_with_plans_survives_a_flipped_bit_and_a_killed_holder(monkeypatch):
    with nodes(4, secure=True) as c:
        monkeypatch.setenv("ORLOP_TOKEN", c.access.token)
        monkeypatch.setenv("ORLOP_CA_FILE", c.args[c.args.index("--tls-cert") + 1])
        *others, victim = c.members

        def damage():
            for path in data_files(c):
                if path.is_relative_to(victim.dir):
                    flip(path, 300 * KIB)
            make_cold(c)

        for fault in damage, victim.kill:
            objects, got = fill(c, fault.__name__, "3+1", samples(MIB, 16)), {}
            before = counters(others)
            with client(others[0], fault.__name__) as lib:
                for name, data in lib.epoch(list(objects), 2):
                    if not got:
                        fault()
                    got[name] = data
            check(got, objects)
            after = counters(others)
            assert after["plans"] > before["plans"] and after["between"] > before["between"], "both ways were used"

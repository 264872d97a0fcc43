"""Repairs leave the last 2% below space.out_of_space to clients (docs/design/store.md#space). It requires root."""

import concurrent.futures
import contextlib
import gzip
import json
import os
import random
import re
import shutil
import tarfile
import threading

import pytest

from lib import loopfs, sick
from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import skip, until

KIB, MIB = 1 << 10, 1 << 20
CHUNKED = ["chunks.objsize_limit=2MiB", "chunks.chunk_size=1MiB"]
MIRRORED = ["mirror.enabled=true", "mirror.copies=2"]


class Disk:
    """A file system of 2 GiB or more, so that the marks are 5% and 7% of free space."""

    def __init__(self, fs):
        self.fs = fs
        usage = shutil.disk_usage(fs.mnt)
        self.clients_space = (usage.used + usage.free) // 50
        self.mark = (usage.used + usage.free) // 100 * 7

    def free(self):
        return shutil.disk_usage(self.fs.mnt).free

    def leave(self, room):
        """Another program takes all but this room for repairs."""
        sick.set_usage(self.fs, 93 - room / self.clients_space * 2)

    def release(self):
        (self.fs.mnt / "ballast").unlink(missing_ok=True)

    def cost(self, size):
        return size


class InodeDisk:
    """The same with few inodes. Each counts as one unit of UNIT bytes, so that the scenarios need no other numbers."""

    INODES = 8192
    UNIT = MIB // 80  # The tolerance of marks_hold() is half of the clients' inodes, because inodes are not reserved.

    def __init__(self, fs):
        self.fs = fs
        self.mark = (1024 + os.statvfs(fs.mnt).f_files // 100 * 2) * self.UNIT

    def free(self):
        return os.statvfs(self.fs.mnt).f_ffree * self.UNIT

    def leave(self, room):
        """Leaves two inodes for each MiB of room."""
        (self.fs.mnt / "ballast").mkdir()
        for i in range((self.free() - self.mark) // self.UNIT - 2 * room // MIB):
            os.mknod(f"{self.fs.mnt}/ballast/{i}")

    def release(self):
        shutil.rmtree(self.fs.mnt / "ballast", ignore_errors=True)

    def cost(self, size):
        return self.UNIT


def data_files(disk):
    """The sizes of a disk's data files, by their first bytes."""
    found = {}
    for path in disk.fs.mnt.glob("disk/orlop/content/*/*"):
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            found[file.read(16)] = os.fstat(file.fileno()).st_size
    return found


class FullCluster:
    """Targets with two disks each, and a model of their objects. The second target has a third disk, which it can lose."""

    def __init__(self, stack, rng, sizes):
        self.stack, self.rng, self.disks, self.model = stack, rng, {}, {}
        self.cluster = Cluster(proxies=1, targets=len(sizes), secure=True)
        stack.callback(shutil.rmtree, self.cluster.root, ignore_errors=True)
        self.mounts = stack.enter_context(contextlib.ExitStack())
        for member in self.cluster.targets[1:2]:
            member.dirs.append(None)
        for member, mib in zip(self.cluster.targets, sizes):
            self.mount(member, mib)
        stack.enter_context(self.cluster)
        self.admin = Account(self.cluster, "admin", self.cluster.access.token)
        self.admin.orlop("config", "set", "redundancy.repair_delay=0s")
        for member in self.cluster.targets:
            self.await_reserves(member)
        self.cluster.rebalanced()

    def mount(self, member, mib):
        member.env["ORLOP_WEIGHT"] = "equal"
        self.disks[member] = [Disk(self.mounts.enter_context(sick.own_file_system(member, i, mib))) for i in range(len(member.dirs))]

    def await_reserves(self, member):
        until("the reserves", lambda: all(sick.has_reserve(path) for path in member.dirs))

    def all_disks(self):
        return [disk for disks in self.disks.values() for disk in disks]

    def add_bucket(self, bucket, props, sizes):
        self.admin.orlop("bucket", "create", f"ais://{bucket}", *(f"--props={prop}" for prop in props))
        with self.admin.wire() as w:
            for i, size in enumerate(sizes):
                self.put(w, bucket, f"o{i}", size)

    def put(self, w, bucket, name, size):
        data = self.rng.randbytes(size)
        w.expect(w.put(bucket, name, data))
        self.model[bucket, name] = data

    def join(self, mib, rooms):
        """The rebalance is disabled until the new node's disks have been filled."""
        self.admin.orlop("config", "set", "rebalance.enabled=false")
        member = self.cluster.add("target")
        self.mount(member, mib)
        member.start("--join", self.cluster.token())
        until("the join", member.ids)
        self.await_reserves(member)
        self.fill(member, rooms)
        return member

    def fill(self, member, rooms):
        """A node far from its marks notices another program's files only with its next sample."""
        for disk, room in zip(self.disks[member], rooms):
            disk.leave(room)

        def least_usage():
            with self.admin.wire(member) as w:
                return json.loads(w.expect(w.request("GET", "/v1/daemon?what=node_status"))[2])["capacity"]["pct_min"]

        until("a sample of the disks", lambda: least_usage() >= 85)

    def start_rebalance(self):
        self.admin.orlop("config", "set", "rebalance.enabled=true")
        self.admin.orlop("cluster", "rebalance", "start")

    def repair(self):
        return self.admin.json("health", status=None)["repair"]

    def await_waiting(self):
        """Until the repair waits for space, and the disks have stopped filling."""
        until("a repair that waits", lambda: self.repair()["waiting"], None, 0.5)
        seen = []
        until("steady disks", lambda: seen.append(sum(d.free() for d in self.all_disks()) // MIB) or seen[-4:] == [seen[-1]] * 4, None, 0.5)
        repair = self.repair()
        assert repair["waiting"] and repair["seconds_left"] is None, repair

    def last_copies(self, lost):
        """The first bytes of the files of replicated objects that only one target has whole without that disk."""
        targets = [{start: size for disk in disks if disk is not lost for start, size in data_files(disk).items()}
                   for member, disks in self.disks.items() if member.alive()]
        stored, last = set().union(*targets), set()
        for (bucket, _), data in self.model.items():
            starts = {data[at:at + 16] for at in range(0, len(data), MIB)} & stored
            is_sliced = bucket == "slices" and all(target.get(data[:16], 0) < len(data) for target in targets)
            if not is_sliced and sum(starts <= target.keys() for target in targets) == 1:
                last |= starts
        return last

    @contextlib.contextmanager
    def marks_hold(self, event, last_copies=frozenset()):
        """No disk gets more than 1 MiB beyond the repairs' mark, or beyond what clients have taken before.

        Only the second copy of an object that had one left may take the clients' space."""
        disks, done = self.all_disks(), threading.Event()
        floors = [min(disk.mark, disk.free()) for disk in disks]
        missing = [last_copies - data_files(disk).keys() for disk in disks]

        def watch():
            least = [disk.free() for disk in disks]
            while not done.wait(0.01):
                least = [min(free, disk.free()) for disk, free in zip(disks, least)]
            return least

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            watching = pool.submit(watch)
            try:
                yield
            finally:
                done.set()
        allowed = [sum(disk.cost(size) for start, size in data_files(disk).items() if start in starts)
                   for disk, starts in zip(disks, missing)]
        beyond = max(floor - free - more for floor, free, more in zip(floors, watching.result(), allowed))
        print(f"{event}: the fullest disk was {beyond // KIB} KiB beyond its mark; last copies took {sum(allowed) // KIB} KiB")
        assert beyond <= MIB, event

    def write_a_little(self):
        """So little that it fits the tolerance of marks_hold()."""
        with self.admin.wire() as w:
            for bucket in self.buckets():
                self.put(w, bucket, f"tiny{len(self.model)}", 100)

    def buckets(self):
        return sorted({bucket for bucket, _ in self.model})

    def read_all(self):
        with self.admin.wire() as w:
            for (bucket, name), data in self.model.items():
                assert w.expect(w.get(bucket, name))[2] == data, (bucket, name)

    def change_some(self):
        """New objects, overwrites and deletes in every bucket."""
        with self.admin.wire() as w:
            for bucket in self.buckets():
                names = self.rng.sample(sorted(name for b, name in self.model if b == bucket), 6)
                for name in [*names[:3], *(f"new{len(self.model)}-{i}" for i in range(3))]:
                    self.put(w, bucket, name, self.rng.choice([1, 20 * KIB, 100 * KIB]))
                for name in names[3:]:
                    w.expect(w.delete(bucket, name))
                    w.expect(w.head(bucket, name), 404)
                    del self.model[bucket, name]

    def reserved(self):
        texts = [self.admin.wire(m).request("GET", "/metrics")[2].decode() for m in self.cluster.targets if m.alive()]
        return sum(int(re.search(r"^orlop_store_reserved_bytes (\d+)$", text, re.M)[1]) for text in texts)

    def finish(self):
        """With space again, the repair ends, and nothing stays reserved."""
        for disk in self.all_disks():
            disk.release()
        self.cluster.rebalanced()
        self.read_all()
        with self.admin.wire() as w:
            for bucket in self.buckets():
                assert w.names(bucket) == sorted(name for b, name in self.model if b == bucket)
        assert not self.repair()["waiting"]
        until("the end of all reservations", lambda: self.reserved() == 0)


class InodeCluster(FullCluster):
    def mount(self, member, mib):
        member.env["ORLOP_WEIGHT"] = "equal"
        self.disks[member] = [InodeDisk(self.mounts.enter_context(sick.own_file_system(member, i, mib, InodeDisk.INODES)))
                              for i in range(len(member.dirs))]

    def fill(self, member, rooms):
        """A node with so few inodes measures them for each repair."""
        for disk, room in zip(self.disks[member], rooms):
            disk.leave(room)


@pytest.fixture
def full_cluster(seed):
    if os.geteuid() != 0:
        skip("mounting a small file system requires root")
    loopfs.own_mounts()
    with contextlib.ExitStack() as stack:
        yield lambda *sizes, kind=FullCluster: kind(stack, random.Random(seed), sizes)


def all_sizes(rng, count):
    return [0, 6 * MIB, *(int(2 ** rng.uniform(6, 21.5)) for _ in range(count))]


def test_a_full_cluster_keeps_serving(full_cluster):
    keep_serving(full_cluster(2300, 2300, 2600, 2600, 3000, 3000))


def test_a_cluster_without_inodes_keeps_serving(full_cluster):
    c = full_cluster(2300, 2300, 2600, 2600, 3000, 3000, kind=InodeCluster)
    c.add_bucket("files", [], [40 * KIB] * 300)
    keep_serving(c)


def keep_serving(c):
    for bucket, props in {"copies": [], "slices": ["redundancy=2+2"], "chunks": CHUNKED, "mirrors": MIRRORED}.items():
        c.add_bucket(bucket, props, all_sizes(c.rng, 60))
    for member, disks in c.disks.items():
        c.fill(member, [c.rng.randrange(3 * MIB) for _ in disks])

    def lose_node():
        lost = c.cluster.targets[0]
        target = lost.ids()["target"]
        lost.kill()
        c.cluster.wait_map(lambda smap: target not in smap["tmap"])
        c.admin.orlop("cluster", "remove", target, "--lost", "--force")

    def lose_disk():
        member = c.cluster.targets[1]
        c.admin.orlop("mountpath", "detach", member.dirs[0], "--node", member.ids()["target"], "--give-up")

    def change_redundancy():
        for bucket, redundancy in ("copies", "2+2"), ("slices", "3"), ("chunks", "4"):
            c.admin.orlop("bucket", "props", "set", f"ais://{bucket}", f"redundancy={redundancy}", "--force")

    c.join(2300, [2 * MIB, 5 * MIB])
    for event in c.start_rebalance, lose_node, lose_disk, change_redundancy:
        two_losses = event in (lose_disk, change_redundancy)
        last_copies = c.last_copies(c.disks[c.cluster.targets[1]][0]) if two_losses else frozenset()
        with c.marks_hold(event.__name__, last_copies):
            event()
            c.write_a_little()
            c.await_waiting()
            c.read_all()
        c.change_some()
    c.finish()


@pytest.mark.parametrize(("redundancy", "size", "count"), [(2, 256 * KIB, 200), (1, 256 * KIB, 200), (2, 30 * KIB, 1000), (1, 30 * KIB, 1500)])
def test_a_new_owner_stops_at_the_mark(full_cluster, redundancy, size, count):
    """Neither the rebalance nor a client that reads everything makes a new owner fetch more than fits."""
    c = full_cluster(2300)
    c.add_bucket("data", [f"redundancy={redundancy}"], [size] * count)
    c.join(2300, [4 * MIB, 4 * MIB])
    with c.marks_hold("join"):
        c.start_rebalance()
        c.await_waiting()
        c.read_all()
    status = c.admin.json("cluster", "rebalance", "status")
    assert status["waiting"] and "seconds_left" not in status
    for _ in range(5):
        c.change_some()
    c.finish()


def test_large_repairs_do_not_starve_each_other(full_cluster):
    """Eight copies begin together, and four fit."""
    c = full_cluster(2300)
    c.add_bucket("data", ["redundancy=2", *CHUNKED], [20 * MIB] * 8)
    member = c.join(2300, [25 * MIB, 65 * MIB])
    with c.marks_hold("join"):
        c.start_rebalance()
        c.await_waiting()
    room = sum(disk.free() - disk.mark for disk in c.disks[member])
    assert 0 < room < 20 * MIB
    c.finish()


def test_a_full_new_owner_reads_versions_and_deletes(full_cluster):
    """Both buckets have one copy, so their new owner cannot defer any data."""
    c = full_cluster(2300)
    c.add_bucket("plain", ["redundancy=1"], all_sizes(c.rng, 30))
    c.add_bucket("versions", ["redundancy=1"], [])
    s3, versions = c.admin.s3(), []
    s3.put_bucket_versioning(Bucket="versions", VersioningConfiguration={"Status": "Enabled"})
    for i in range(40):
        key, data = f"o{i % 16}", c.rng.randbytes(c.rng.choice([0, 100, MIB, 5 * MIB]))
        versions.append((key, s3.put_object(Bucket="versions", Key=key, Body=data)["VersionId"], data))
    for i in range(6):
        s3.delete_object(Bucket="versions", Key=f"o{i}")

    def read_versions(keys):
        for key, version, data in versions:
            if key in keys:
                assert s3.get_object(Bucket="versions", Key=key, VersionId=version)["Body"].read() == data

    member = c.join(2300, [0, 0])
    with c.marks_hold("reads of versions"):
        read_versions({f"o{i}" for i in range(0, 16, 2)})
    for disk in c.disks[member]:
        sick.set_usage(disk.fs, 96)
    until("a full node", lambda: "out of space" in c.admin.orlop("health", status=None).stdout)
    read_versions({f"o{i}" for i in range(16)})
    with c.admin.wire() as w:
        for i in range(6):
            w.expect(w.get("versions", f"o{i}"), 404)
        for bucket, name in list(c.model)[:-1]:
            w.expect(w.delete(bucket, name))
            del c.model[bucket, name]
    c.start_rebalance()
    c.finish()
    read_versions({f"o{i}" for i in range(16)})


def test_a_conversion_that_waits_reports_no_progress(full_cluster):
    """Progress would end the pause between attempts, each of which writes slices and discards them."""
    c = full_cluster(2300, 2300, 2300, 2300)
    c.add_bucket("data", [], [300 * KIB] * 60)
    full = c.cluster.targets[-1]
    c.fill(full, [-MIB for _ in c.disks[full]])
    c.admin.orlop("bucket", "props", "set", "ais://data", "redundancy=2+2", "--force")
    c.await_waiting()
    rows = [json.loads(line) for line in c.admin.orlop("--json", "job", "ls", "--kind", "rebalance").stdout.splitlines()]
    assert [int(row["snap"]["stats"]["out-objs"]) for row in rows if row["state"] == "running"] == [0] * 4
    c.finish()


def test_a_mirror_job_waits_for_space(full_cluster):
    c = full_cluster(2300)
    c.add_bucket("data", ["redundancy=1"], [MIB] * 30)
    c.fill(c.cluster.targets[0], [3 * MIB, 3 * MIB])
    with c.marks_hold("mirror"):
        c.admin.orlop("bucket", "props", "set", "ais://data", *MIRRORED, "--force")
        until("the advice", lambda: "no room for missing mirror copies" in c.admin.orlop("health", status=None).stdout)
    c.finish()
    until("all copies", lambda: sum(len(list(path.glob("orlop/content/??/*"))) for path in c.cluster.targets[0].dirs) == 60)
    until("a healthy cluster", lambda: c.admin.orlop("health", status=None).returncode == 0)


def test_a_sort_unpacks_no_more_than_clients_may_write(full_cluster):
    """A dry run writes only the scratch file. The larger shard would fit on a disk, but not below space.out_of_space."""
    c = full_cluster(2300)
    c.add_bucket("data", ["redundancy=1"], [])
    sizes = {"small.tgz": 10 * MIB, "large.tgz": 100 * MIB}
    with c.admin.wire() as w:
        for name, size in sizes.items():
            member = tarfile.TarInfo("zeros")
            member.size = size
            w.expect(w.put("data", name, gzip.compress(member.tobuf() + bytes(size + 1024), 1)))
    c.fill(c.cluster.targets[0], [0, 0])
    sort = "shard", "sort", "--dry-run"
    assert "out of space" in c.admin.orlop(*sort, "ais://data/large.tgz", "ais://data/out-{0..9}.tar", status=1).stderr
    until("the release of the space", lambda: all(disk.free() > disk.mark - 5 * MIB for disk in c.all_disks()))
    c.admin.orlop(*sort, "ais://data/small.tgz", "ais://data/out-{0..9}.tar")
    assert c.reserved() == 0


@pytest.mark.own_cluster
def test_an_owner_without_disks_for_the_mirror_relays_reads(cluster, admin):
    """The owner's refused copies must leave no files either, or repeated reads and repairs would fill its disk."""
    admin.orlop("bucket", "create", "ais://data", *(f"--props={prop}" for prop in MIRRORED))
    objects = {f"o{i}": os.urandom(100 * KIB) for i in range(40)}
    member = cluster.members[1]
    admin.orlop("mountpath", "detach", "--force", member.dirs[1], "--node", member.ids()["target"])
    member.dirs.pop()
    member.stop()
    cluster.wait_map(lambda smap: len(smap["tmap"]) == 2)
    with admin.wire() as w:
        for name, data in objects.items():
            w.expect(w.put("data", name, data))
        member.start()
        cluster.wait_map(lambda smap: len(smap["tmap"]) == 3)
        for name, data in objects.items():
            assert w.expect(w.get("data", name))[2] == data
    admin.orlop("config", "set", "rebalance.enabled=false")
    admin.orlop("cluster", "rebalance", "stop", status=None)
    until("the end of the refused copies", lambda: not any((member.dirs[0] / "orlop/content").glob("??/*")))

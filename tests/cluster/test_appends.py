"""Appends that link the old files leave the right bytes and checksums on every holder. tests/load/test_costs.py has their costs."""

import base64
import gzip
import hashlib
import io
import random
import tarfile
import zlib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.cluster import Member
from lib.orlop import Cluster, Node, Wire, until

KIB, MIB = 1 << 10, 1 << 20
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
CHUNKS = {"chunks": {"objsize_limit": "256KiB", "chunk_size": "256KiB"}}
# Around the limits of a buffer in memory, a block, and the data that is merged.
SIZES = [1, 511, 512, 20_000, 64 * KIB, 100_000, 256 * KIB, 256 * KIB + 1, MIB]


@pytest.fixture(scope="module")
def nodes() -> Iterator[Cluster]:
    with Cluster(0, 0, 3, mountpaths=2, faults=False) as c:
        yield c.rebalanced()


def tar_of(members: dict[str, bytes]) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def members_of(shard: bytes) -> list[tuple[str, int]]:
    assert shard.endswith(bytes(1024))
    with tarfile.open(fileobj=io.BytesIO(shard)) as tar:
        return [(member.name, zlib.crc32(shard[member.offset_data:member.offset_data + member.size])) for member in tar]


def summary(members: dict[str, bytes]) -> list[tuple[str, int]]:
    return [(name, zlib.crc32(data)) for name, data in members.items()]


def owner_of(c: Cluster, w: Wire, bucket: str, name: str) -> Member:
    location = w.expect(w.request("HEAD", w.path(bucket, name) + "?props=location"))[1]["Ais-Location"]
    return next(m for m in c.targets if m.ids()["target"] in location)


def add_member(w: Wire, bucket: str, name: str, data: bytes) -> None:
    w.expect(w.request("PUT", f"/v1/objects/{bucket}/o.tar?archpath={name}", data, {"Ais-Pine": "2"}))


def read_verified(w: Wire, bucket: str, name: str, query: str = "") -> bytes:
    """The bucket's checksum is MD5."""
    _, headers, data = w.expect(w.request("GET", w.path(bucket, name) + query))
    assert headers["Ais-Checksum-Value"] == hashlib.md5(data).hexdigest()
    return data


def create(w: Wire, bucket: str, props: dict[str, object] | None = None) -> None:
    w.expect(w.create_bucket(bucket, {"checksum": {"type": "md5"}, **(props or {})}))


def files_of(node: Member | Node) -> dict[int, int]:
    """The sizes of its data files by inode. It is empty while files are being deleted."""
    try:
        return {(about := path.stat()).st_ino: about.st_size for disk in node.dirs for path in disk.glob("orlop/content/*/" + "?" * 32)}
    except FileNotFoundError:
        return {}


@pytest.mark.parametrize("kind, props", [("plain", {}), ("chunks", CHUNKS), ("fast", {"durability": "fast"}),
                                         ("mirror", {"mirror": {"enabled": True, "copies": 2}}), ("sliced", {"redundancy": "2+1"})])
def test_members_of_any_size(nodes: Cluster, kind: str, props: dict[str, object], seed: int) -> None:
    """The shard begins as a client's upload, whose padding the first append removes."""
    rng, bucket = random.Random(seed), f"members-{kind}"
    members = {"first": rng.randbytes(300_000)}
    with nodes.wire(timeout=120) as w:
        create(w, bucket, props)
        w.expect(w.request("PUT", f"/s3/{bucket}/o.tar", tar_of(members)))
        with owner_of(nodes, w, bucket, "o.tar").wire(120) as owner:
            for i, size in enumerate([*rng.sample(SIZES, len(SIZES)), 9 * MIB, 1]):
                members[f"m{i}"] = rng.randbytes(size)
                add_member(owner, bucket, f"m{i}", members[f"m{i}"])
                assert members_of(read_verified(w, bucket, "o.tar")) == summary(members)
        for name, data in members.items():
            assert w.expect(w.request("GET", f"/v1/objects/{bucket}/o.tar?archpath={name}"))[2] == data
        w.expect(w.destroy_bucket(bucket))


def test_each_s3_checksum_covers_the_whole_object(nodes: Cluster, seed: int) -> None:
    """The remembered state serves only its own algorithm and version."""
    sums = {"crc32": lambda data: zlib.crc32(data).to_bytes(4, "big"), "sha256": lambda data: hashlib.sha256(data).digest()}
    rng = random.Random(seed)
    with nodes.wire(timeout=120) as w:
        create(w, "sums")
        for _ in range(2):
            data = rng.randbytes(300_000)
            w.expect(w.request("PUT", "/s3/sums/o", data))
            for kind in "crc32", "crc32", "sha256", "sha256", "crc32":
                more, header = rng.randbytes(1000), f"x-amz-checksum-{kind}"
                headers = {"x-amz-write-offset-bytes": str(len(data)), header: base64.b64encode(sums[kind](more)).decode()}
                assert w.request("PUT", "/s3/sums/o", bytes(1000), headers)[0] == 400
                w.expect(w.request("PUT", "/s3/sums/o", more, headers))
                data += more
                stored = w.expect(w.request("HEAD", "/s3/sums/o", None, {"x-amz-checksum-mode": "ENABLED"}))[1][header]
                assert stored == base64.b64encode(sums[kind](data)).decode() and read_verified(w, "sums", "o") == data


def test_the_apis_take_turns_on_one_object(nodes: Cluster) -> None:
    """Bytes that follow the end marker are no members, so the next member replaces them."""
    members = {"first": bytes(8 * MIB), "second": b"2"}
    with nodes.wire(timeout=120) as w:
        create(w, "turns")
        w.expect(w.request("PUT", "/s3/turns/o.tar", tar_of({"first": members["first"]})))
        add_member(w, "turns", "second", b"2")
        shard = read_verified(w, "turns", "o.tar")
        w.expect(w.request("PUT", "/s3/turns/o.tar", b"s3", {"x-amz-write-offset-bytes": str(len(shard))}))
        w.expect(w.flush("turns", "o.tar", w.append("turns", "o.tar", "", b"native")[1]))
        assert read_verified(w, "turns", "o.tar") == shard + b"s3native"
        add_member(w, "turns", "third", b"3")
        assert members_of(read_verified(w, "turns", "o.tar")) == summary(members | {"third": b"3"})
        w.expect(w.action("PATCH", "/v1/buckets/turns", "set-bprops", {"checksum": {"type": "sha256"}}))
        add_member(w, "turns", "fourth", b"4")
        _, headers, shard = w.expect(w.get("turns", "o.tar"))
        assert headers["Ais-Checksum-Value"] == hashlib.sha256(shard).hexdigest()
        second = tar_of({"behind": b"the end marker"})
        w.expect(w.flush("turns", "o.tar", w.append("turns", "o.tar", "", second)[1]))
        assert w.request("PUT", "/v1/objects/turns/o.tar?archpath=fifth", b"5", {"Ais-Pine": "1"})[0] == 400
        assert zlib.crc32(w.expect(w.get("turns", "o.tar"))[2]) == zlib.crc32(shard + second)


def test_a_refused_member_leaves_the_shard_unchanged(nodes: Cluster) -> None:
    shard = tar_of({"first": b"1"})
    wrong, right = ({"Ais-Checksum-Type": "md5", "Ais-Checksum-Value": hashlib.md5(data).hexdigest()} for data in (b"other", b"data"))
    with nodes.wire(timeout=120) as w:
        create(w, "refused")
        for name, old, query, headers, status, words in [
            ("o.tar", shard + shard, "archpath=m", {"Ais-Pine": "1"}, 400, b"end marker"),
            ("o.tgz", gzip.compress(shard + shard), "archpath=m", {"Ais-Pine": "1"}, 400, b"end marker"),
            ("o.tar", shard, "archpath=", {"Ais-Pine": "1"}, 400, b"must name a file"),
            ("o.tar", shard, "archpath=dir/", {"Ais-Pine": "2"}, 400, b"must name a file"),
            ("o.tar", shard, "archpath=m", {"Ais-Pine": "2", **wrong}, 500, b"BAD CHECKSUM"),
            ("o.tar", shard, "archpath=m", wrong, 500, b"BAD CHECKSUM"),
        ]:
            w.expect(w.put("refused", name, old))
            assert words in w.expect(w.request("PUT", f"/v1/objects/refused/{name}?{query}", b"data", headers), status)[2]
            assert read_verified(w, "refused", name) == old
        w.expect(w.request("PUT", "/v1/objects/refused/o.tar?archpath=m", b"data", {"Ais-Pine": "1", **right}))


def test_old_versions_stay_as_they_were(nodes: Cluster, seed: int) -> None:
    rng = random.Random(seed)
    members, digests = {"first": rng.randbytes(8 * MIB)}, []
    with nodes.wire(timeout=120) as w:
        create(w, "versions")
        w.expect(w.request("PUT", "/s3/versions?versioning", VERSIONING))
        w.expect(w.request("PUT", "/s3/versions/o.tar", tar_of(members)))
        for i in range(5):
            members[f"m{i}"] = rng.randbytes(30_000)
            add_member(w, "versions", f"m{i}", members[f"m{i}"])
            digests.append((w.expect(w.request("HEAD", "/s3/versions/o.tar"))[1]["x-amz-version-id"], summary(members)))
        rng.shuffle(digests)
        for version, expected in digests:
            assert members_of(w.expect(w.request("GET", f"/s3/versions/o.tar?versionId={version}"))[2]) == expected
            w.expect(w.request("DELETE", f"/s3/versions/o.tar?versionId={version}"), 204)


def test_readers_see_whole_versions_beside_several_appenders(nodes: Cluster) -> None:
    def append(client: int) -> None:
        with nodes.wire(timeout=120) as w:
            for i in range(15):
                add_member(w, "crowd", f"{client}-{i}", bytes([client + 1]) * 30_000)

    with nodes.wire(timeout=120) as w, ThreadPoolExecutor(3) as pool:
        create(w, "crowd")
        w.expect(w.request("PUT", "/s3/crowd/o.tar", tar_of({"first": bytes(300_000)})))
        appenders, seen = [pool.submit(append, client) for client in range(3)], []
        while not all(appender.done() for appender in appenders):
            now = members_of(read_verified(w, "crowd", "o.tar"))
            assert now[:len(seen)] == seen
            seen = now
        for appender in appenders:
            appender.result()
        assert len(set(members_of(read_verified(w, "crowd", "o.tar")))) == 46


def test_a_job_appends_data_of_unknown_size(nodes: Cluster, seed: int) -> None:
    rng = random.Random(seed)
    members = {"first": rng.randbytes(300_000)}
    with nodes.wire(timeout=120) as w:
        create(w, "job")
        w.expect(w.request("PUT", "/s3/job/o.tar", tar_of(members)))
        for name, size in ("small", 10), ("medium", MIB), ("large", 9 * MIB):
            members[name] = rng.randbytes(size)
            w.expect(w.request("PUT", f"/s3/job/{name}", members[name]))
            w.expect(w.action("PUT", "/v1/buckets/job", "archive", {"archname": "o.tar", "objnames": [name], "aate": True, "tobck": {"name": "job"}}))
            nodes.idle()
            assert members_of(read_verified(w, "job", "o.tar")) == summary(members)


def test_holders_have_every_append(seed: int) -> None:
    """One holder has lost its files, and the owner is killed."""
    rng = random.Random(seed)
    members = {"first": rng.randbytes(MIB)}

    def append(count: int) -> None:
        for _ in range(count):
            name = f"m{len(members)}"
            members[name] = rng.randbytes(50_000)
            add_member(w, "data", name, members[name])

    with Cluster(0, 0, 3, mountpaths=1) as c:
        with c.rebalanced().wire(timeout=120) as w:
            create(w, "data")
            w.expect(w.request("PUT", "/s3/data/o.tar", tar_of(members)))
            owner = owner_of(c, w, "data", "o.tar")
            damaged, intact = (m for m in c.targets if m is not owner)
            append(3)
            first, = until("the old files to go", lambda: len(large := [inode for inode, size in files_of(intact).items() if size > MIB]) == 1 and large)
            until("the holder's files", lambda: len(files_of(intact)) == 3)
            assert damaged.stop() == 0
            for path in damaged.dirs[0].glob("orlop/content/*/" + "?" * 32):
                path.unlink()
            damaged.start()
        with c.settle().rebalanced().wire(timeout=120) as w:
            append(3)
            assert first in until("the files", lambda: files_of(intact))
        owner.kill()
        c.wait_map(lambda smap: len(smap["tmap"]) == 2, "the failover")
        for holder in damaged, intact:
            with holder.wire(120) as w:
                assert members_of(w.expect(w.request("GET", "/s3/data/o.tar"))[2]) == summary(members)
        with intact.wire(120) as w:
            append(2)
            assert members_of(read_verified(w, "data", "o.tar")) == summary(members)

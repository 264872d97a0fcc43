"""What a small operation on something large costs. TABLE has each operation at two sizes that are ten times apart.
`-s` prints the costs. The kernel counts the bytes and calls of files, and count_costs.c counts the rest."""

import base64
import io
import json
import pathlib
import random
import struct
import subprocess
import tarfile
import tempfile
import zlib
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple
from urllib.parse import quote

import pytest

from lib import idle
from lib.cluster import Member
from lib.orlop import BINARY, Cluster, Node, Wire, until

KIB, MIB = 1 << 10, 1 << 20
LITTLE = random.Random(1).randbytes(1000)


class Cost(NamedTuple):
    read: int
    written: int
    calls: int  # that read or write
    links: int
    syncs: int
    records: int  # that were looked up or scanned


# What background work may add to the cheapest of several runs.
NOISE = Cost(read=128 * KIB, written=32 * KIB, calls=100, links=0, syncs=10, records=20)
# A job also stores its state and is polled, as often as its duration has it.
JOB_NOISE = Cost(read=2 * MIB, written=2 * MIB, calls=1000, links=0, syncs=100, records=20)


@pytest.fixture(scope="module")
def counters() -> Iterator[pathlib.Path]:
    with tempfile.TemporaryDirectory(prefix="orlop-costs-") as path, pytest.MonkeyPatch.context() as patch:
        source = pathlib.Path(__file__).with_name("count_costs.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", f"{path}/count.so", source], check=True)
        patch.setenv("LD_PRELOAD", f"{path}/count.so")
        patch.setenv("COUNT_COSTS", path)
        yield pathlib.Path(path)


def costs_of(work: Callable[[], object], counters: pathlib.Path, daemons: Sequence[Member | Node]) -> list[Cost]:
    def so_far(pid: int) -> Cost:
        io_ = {key: int(value) for key, value in map(str.split, pathlib.Path(f"/proc/{pid}/io").read_text().splitlines())}
        return Cost(io_["rchar:"], io_["wchar:"], io_["syscr:"] + io_["syscw:"], *struct.unpack_from("3Q", (counters / str(pid)).read_bytes()))

    before = [so_far(d.pid) for d in daemons]
    work()
    return [Cost(*(b - a for a, b in zip(old, so_far(d.pid), strict=True))) for d, old in zip(daemons, before, strict=True)]


@pytest.fixture(scope="module")
def nodes(counters: pathlib.Path) -> Iterator[Cluster]:
    with Cluster(0, 0, 3, mountpaths=1, faults=False) as c:
        yield c.rebalanced()


def tar_of(members: dict[str, bytes]) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


class Subject:
    """The buckets of one size. Each method is an operation, and `run` differs between its runs."""

    def __init__(self, c: Cluster, scale: int):
        self.w, self.bucket, self.many = c.wire(timeout=120), f"large-{scale}", f"many-{scale}"
        self.run, self.count = 0, 200 * scale
        member = random.Random(scale).randbytes(64 * KIB)
        shard = tar_of({f"{i}.bin": member for i in range(132 * scale)})
        self.sizes = dict.fromkeys(["s3", "mount", "native"], len(shard))
        for bucket in self.bucket, self.many:
            self.ok(self.w.create_bucket(bucket))
        self.ok(self.w.request("PUT", f"/s3/{self.bucket}/o.tar", shard))
        self.ok(self.w.put(self.bucket, "small", LITTLE))
        for name in [*self.sizes, "grows.tar", "job.tar", "renamed-0"]:
            self.copy_to(name)
        self.upload = self.w.upload_create(self.many, "upload")[1]

        def fill(first: int) -> None:
            with c.wire(timeout=120) as w:
                for i in range(first, self.count, 4):
                    self.ok(w.put(self.many, f"dir/{i:05}", b"x"))
                    if i % 4 == 0:
                        self.ok(w.request("POST", f"/s3/{self.many}/abandoned/{i}?uploads"))
                    if i % 8 == 1:
                        self.ok(w.upload_part(self.many, "upload", self.upload, i, b"x"))
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(fill, range(4)))

    @staticmethod
    def ok(reply: tuple[int, Any, bytes]) -> bytes:
        return Wire.expect(reply, 200, 204, 206)[2]

    def request(self, method: str, name: str, query: str = "", body: bytes | str | None = None, **headers: str) -> bytes:
        return self.ok(self.w.request(method, self.w.path(self.bucket, name) + query, body, headers))

    def copy_to(self, name: str) -> None:
        self.request("PUT", "o.tar", f"?object_to=ais/@%23/{self.bucket}/{name}")

    def job(self, method: str, bucket: str, action: str, value: dict[str, Any]) -> None:
        job = self.ok(self.w.action(method, f"/v1/buckets/{bucket}", action, value)).decode().strip('"\n')
        subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", f"http://{self.w.conn.host}:{self.w.conn.port}", "job", "wait", job],
                       check=True, capture_output=True, env={})

    def page(self, bucket: str, **value: Any) -> list[str]:
        page = json.loads(self.ok(self.w.action("GET", f"/v1/buckets/{bucket}", "list", value)))
        return [entry["name"] for entry in page["entries"]]

    def batch(self, bucket: str, entry: dict[str, Any]) -> None:
        self.ok(self.w.request("GET", f"/v1/ml/moss/{bucket}", json.dumps({"in": [entry], "strm": True, "mime": ".tar"})))

    # -- a large object or shard

    def head(self) -> None:
        self.request("HEAD", "o.tar")

    def read_range(self) -> None:
        at = (self.run + 1) * MIB
        assert len(self.request("GET", "o.tar", Range=f"bytes={at}-{at + 999}")) == 1000

    def read_member(self) -> None:
        assert len(self.request("GET", "o.tar", f"?archpath={100 + self.run}.bin")) == 64 * KIB

    def read_members_by_prefix(self) -> None:
        assert 64 * KIB < len(self.request("GET", "o.tar", f"?archregx={110 + self.run}.&archmode=prefix")) < 128 * KIB

    def batch_of_member(self) -> None:
        self.batch(self.bucket, {"objname": "o.tar", "archpath": f"{120 + self.run}.bin"})

    def batch_of_range(self) -> None:
        self.batch(self.bucket, {"objname": "o.tar", "start": (self.run + 4) * MIB, "length": 1000})

    def set_metadata(self) -> None:
        self.request("PATCH", "native", body=json.dumps({"value": {"run": str(self.run)}}))

    def set_tags(self, name: str = "native") -> None:
        tags = f"<Tagging><TagSet><Tag><Key>run</Key><Value>{self.run}</Value></Tag></TagSet></Tagging>"
        self.ok(self.w.request("PUT", f"/s3/{self.bucket}/{name}?tagging", tags))

    def rename(self) -> None:
        self.ok(self.w.rename(self.bucket, f"renamed-{self.run}", f"renamed-{self.run + 1}"))

    def copy(self) -> None:
        self.copy_to(f"copy-{self.run}")

    def delete(self) -> None:
        self.request("DELETE", f"copy-{self.run}")

    def append_member(self) -> None:
        self.request("PUT", "grows.tar", f"?archpath=new-{self.run}", LITTLE, **{"Ais-Pine": "1"})

    def append_member_and_read_it(self) -> None:
        self.append_member()
        assert self.request("GET", "grows.tar", f"?archpath=new-{self.run}") == LITTLE

    def job_append(self) -> None:
        self.job("PUT", self.bucket, "archive", {"archname": "job.tar", "objnames": ["small"], "aate": True, "tobck": {"name": self.bucket}})

    def append_through_s3(self) -> None:
        headers = {"x-amz-write-offset-bytes": str(self.sizes["s3"]), "x-amz-checksum-crc32": CRC32}
        self.ok(self.w.request("PUT", f"/s3/{self.bucket}/s3", LITTLE, headers))
        self.sizes["s3"] += len(LITTLE)

    def set_tags_and_append(self) -> None:
        self.set_tags("s3")
        self.append_through_s3()

    def append_and_flush(self) -> None:
        self.ok(self.w.flush(self.bucket, "native", self.w.append(self.bucket, "native", "", LITTLE)[1]))

    def edit(self, offset: int) -> None:
        etag = self.w.expect(self.w.request("HEAD", self.w.path(self.bucket, "mount") + "?props=etag"))[1]["Etag"]
        keep = self.sizes["mount"]
        self.sizes["mount"] = max(keep, offset + len(LITTLE))
        self.request("PUT", "mount", f"?append_type=edit&edit-if={quote(etag)}&edit-keep={keep}&edit-size={self.sizes['mount']}",
                     struct.pack("<QQ", offset, len(LITTLE)) + LITTLE)

    def append_as_the_mount(self) -> None:
        self.edit(self.sizes["mount"])

    def overwrite_as_the_mount(self) -> None:
        self.edit(1)

    # -- a bucket with many objects, uploads and parts

    def put_object(self) -> None:
        self.ok(self.w.put(self.many, f"new/{self.run}", LITTLE))

    def delete_object(self) -> None:
        self.ok(self.w.delete(self.many, f"dir/{self.run:05}"))

    def head_bucket(self) -> None:
        assert self.w.bucket_props(self.many)

    def set_property(self) -> None:
        self.ok(self.w.action("PATCH", f"/v1/buckets/{self.many}", "set-bprops", {"checksum": {"validate_warm_get": self.run % 2 == 0}}))

    def list_page(self) -> None:
        assert len(self.page(self.many, pagesize=10)) == 10

    def list_last_page(self) -> None:
        assert self.page(self.many, prefix="dir/", start_after=f"dir/{self.count - 2:05}") == [f"dir/{self.count - 1:05}"]

    def list_prefix(self) -> None:
        assert len(self.page(self.many, prefix="dir/0010")) == 10

    def list_top_level(self) -> None:
        assert "dir/" in self.page(self.many, flags=str(NO_RECURSION))

    def list_versions(self) -> None:
        assert b"dir/00109" in self.ok(self.w.request("GET", f"/v1/versions/{self.many}?prefix=dir/0010"))

    def batch_of_object(self) -> None:
        self.batch(self.many, {"objname": "dir/00100"})

    def job_copy_list(self) -> None:
        self.job("POST", self.many, "copy-listrange", {"objnames": ["dir/00100"], "tobck": {"name": self.bucket}})

    def job_copy_prefix(self) -> None:
        self.job("POST", self.many, "copy-listrange", {"template": "dir/00101", "tobck": {"name": self.bucket}})

    def job_delete_template(self) -> None:
        self.job("DELETE", self.many, "delete-listrange", {"template": f"dir/0002{{{2 * self.run}..{2 * self.run + 1}}}"})

    def put_part(self) -> None:
        self.ok(self.w.upload_part(self.many, "upload", self.upload, 9000 + self.run, LITTLE))

    def create_and_abort_upload(self) -> None:
        upload = self.w.upload_create(self.many, "brief")[1]
        self.ok(self.w.action("DELETE", self.w.path(self.many, "brief") + f"?uploadId={upload}", "mpt-abort"))

    def list_uploads_of_key(self) -> None:
        assert self.ok(self.w.request("GET", f"/s3/{self.many}?uploads&prefix=upload")).count(b"<Upload>") == 1


NO_RECURSION = 2048
CRC32 = base64.b64encode(zlib.crc32(LITTLE).to_bytes(4, "big")).decode()
# The operations, and their costs that grow with the whole. docs/migrate/differences-from-aistore.md gives the reasons.
TABLE = {
    Subject.head: "",
    Subject.read_range: "",
    Subject.read_member: "",
    Subject.read_members_by_prefix: "",
    Subject.batch_of_member: "",
    Subject.batch_of_range: "",
    Subject.set_metadata: "",
    Subject.set_tags: "",
    Subject.rename: "",
    Subject.copy: "read calls",
    Subject.delete: "",
    Subject.append_member: "",
    Subject.append_member_and_read_it: "read written calls",
    Subject.job_append: "",
    Subject.append_through_s3: "",
    Subject.set_tags_and_append: "",
    Subject.append_and_flush: "",
    Subject.append_as_the_mount: "",
    Subject.overwrite_as_the_mount: "read written calls",
    Subject.put_object: "",
    Subject.delete_object: "",
    Subject.head_bucket: "",
    Subject.set_property: "",
    Subject.list_page: "",
    Subject.list_last_page: "",
    Subject.list_prefix: "",
    Subject.list_top_level: "",
    Subject.list_versions: "",
    Subject.batch_of_object: "",
    Subject.job_copy_list: "",
    Subject.job_copy_prefix: "",
    Subject.job_delete_template: "",
    Subject.put_part: "",
    Subject.create_and_abort_upload: "",
    Subject.list_uploads_of_key: "",
}


@pytest.fixture(scope="module")
def subjects(nodes: Cluster) -> Iterator[list[Subject]]:
    both = [Subject(nodes, scale) for scale in (1, 10)]
    nodes.idle()
    yield both
    for subject in both:
        subject.w.close()


@pytest.mark.parametrize("operation", TABLE, ids=lambda operation: operation.__name__)
def test_table(operation: Callable[[Subject], None], subjects: list[Subject], nodes: Cluster, counters: pathlib.Path) -> None:
    """The cheapest run counts, because the first one builds an index or reads the object for its checksum."""
    def cost(subject: Subject, run: int) -> Cost:
        subject.run = run
        return Cost(*map(sum, zip(*costs_of(lambda: operation(subject), counters, nodes.members), strict=True)))

    runs = [[cost(subject, run) for subject in subjects] for run in range(4)]
    small, large = (Cost(*map(min, zip(*of_size, strict=True))) for of_size in zip(*runs, strict=True))
    print(f"\n{operation.__name__:26}", *(f"{name} {a}/{b}" for name, a, b in zip(Cost._fields, small, large, strict=True)), end=" ")
    noise = JOB_NOISE if operation.__name__.startswith("job_") else NOISE
    growing = {name for name, a, b, extra in zip(Cost._fields, small, large, noise, strict=True) if b > 2 * a + extra}
    assert growing <= set(TABLE[operation].split()), (small, large)


def test_a_delete_does_not_revisit_the_buckets_that_were_deleted_earlier(counters: pathlib.Path) -> None:
    with Node() as node, node.wire() as w:
        for _ in range(200):
            w.expect(w.request("PUT", "/s3/scratch"))
            w.expect(w.request("DELETE", "/s3/scratch"), 204)
        idle.wait(w)
        tombstones_passed = struct.unpack("4Q", (counters / str(node.pid)).read_bytes())[3]
        assert tombstones_passed < 200, tombstones_passed


def data_files(node: Member) -> int:
    return sum(1 for disk in node.dirs for _ in disk.glob("orlop/content/*/" + "?" * 32))


@pytest.mark.parametrize("api", ["tar", "s3"])
def test_a_thousand_appends(api: str, counters: pathlib.Path) -> None:
    """Each copy is written and read at most ten times, and has at most 32 files."""
    block = random.Random(2).randbytes(101_000)
    pieces = [block[i:i + 100_000] for i in range(1000)]
    size = sum(map(len, pieces))

    def append_all() -> None:
        for i, piece in enumerate(pieces):
            if api == "tar":
                w.expect(w.request("PUT", f"/v1/objects/log/o.tar?archpath={i}", piece, {"Ais-Pine": "2"}))
            else:
                w.expect(w.request("PUT", "/s3/log/o.tar", piece, {"x-amz-write-offset-bytes": str(i * len(piece))}))

    with Cluster(0, 0, 2, mountpaths=1, copies=2, faults=False) as c, c.rebalanced().wire(timeout=120) as w:
        w.expect(w.create_bucket("log"))
        for node, cost in zip(c.members, costs_of(append_all, counters, c.members), strict=True):
            print(f"\n{api}: {cost.written / size:.1f} times written, {cost.read / size:.1f} times read, {data_files(node)} files, {cost}")
            assert size < cost.written <= 10 * size and cost.read <= 10 * size
            until("the old files to go", lambda node=node: 1 < data_files(node) <= 32)
        data = w.expect(w.get("log", "o.tar"))[2]
    if api == "tar":
        with tarfile.open(fileobj=io.BytesIO(data)) as tar:
            data = b"".join(tar.extractfile(member).read() for member in tar)
    assert zlib.crc32(data) == zlib.crc32(b"".join(pieces))

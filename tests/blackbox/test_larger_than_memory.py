"""Cold objects of a bucket that is larger than memory, which are read past the page cache."""

import io
import os
import random
import tarfile
import tempfile
import zipfile
from collections.abc import Iterator
from typing import Any

import pytest
import requests

from lib.orlop import Node
from wire import Wire

pytestmark = pytest.mark.orlop_only

SIZES = [40_000] * 1200 + [262_144] * 40 + [0, 100, 32_768, 32_769, 262_145, 1_000_000]
DATA = {f"o{i}": random.Random(i).randbytes(size) for i, size in enumerate(SIZES)}


class Cold(Wire):
    def __init__(self, node: Node):
        super().__init__(node.url)
        self.node = node

    def files(self) -> list[Any]:
        return [p for d in self.node.dirs for p in d.glob("orlop/content/**/*") if p.is_file()]

    def fill(self, bck: str, data: dict[str, bytes], **props: Any) -> None:
        assert self.bucket("POST", bck, "create-bck", {"durability": "fast"} | props).ok
        for name, body in data.items():
            assert self.put(bck, name, body).ok

    def cool(self) -> None:
        for path in self.files():
            with path.open("rb") as f:
                os.fsync(f.fileno())
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def passed(self) -> int:
        lines = self.request("GET", "/metrics").text.splitlines()
        return next(int(x.split()[1]) for x in lines if x.startswith("orlop_store_passed_total"))

    def batch(self, bck: str, items: list[Any], **message: Any) -> list[tuple[str, bytes]]:
        message["in"] = [x if isinstance(x, dict) else {"objname": x} for x in items]
        r = self.request("GET", f"/v1/ml/moss/{bck}", json=message | {"strm": True, "onob": True})
        r.raise_for_status()
        if message.get("mime") == ".zip":
            with zipfile.ZipFile(io.BytesIO(r.content)) as z:
                return [(i.filename, z.read(i)) for i in z.infolist()]
        with tarfile.open(fileobj=io.BytesIO(r.content)) as tar:
            return [(m.name, f.read()) for m in tar if (f := tar.extractfile(m))]


@pytest.fixture
def cold() -> Iterator[Cold]:
    with (tempfile.TemporaryDirectory(prefix="orlop-test-", dir="/var/tmp") as on_disk,
          Node([f"{on_disk}/a", f"{on_disk}/b"], env={"ORLOP_TEST_PAGE_CACHE": "1"}) as node):
        yield Cold(node)


def test_batch_of_many_windows(cold):
    """More items than stay open, some twice, and one that is missing."""
    cold.fill("b", DATA)
    cold.cool()
    names = random.Random(1).sample(list(DATA), len(DATA)) + ["o0", "none", "o1200", "o0"]
    want = [(n, DATA[n]) if n in DATA else (f"__404__/{n}", b"") for n in names]
    assert cold.batch("b", names, coer=True, sums=True) == want
    assert cold.passed() >= 1241


def test_reader_who_stops(cold):
    """He keeps the one window that this node has. Others do without, until he is done."""
    names = list(DATA)
    first, second, third = names[:1000], names[1000:1100], names[1100:1200]
    cold.fill("b", DATA)
    cold.cool()
    message = {"in": [{"objname": n} for n in first], "strm": True}
    with requests.get(f"{cold.url}/v1/ml/moss/b", json=message, stream=True, timeout=60) as stopped:
        assert cold.batch("b", second) == [(n, DATA[n]) for n in second]
        assert len(stopped.content) > 40_000_000
    assert cold.passed() == 1000
    for name in third:
        assert cold.batch("b", [name]) == [(name, DATA[name])]
    assert cold.passed() > 1000


def test_packed_batch_and_ranges(cold):
    some = dict(list(DATA.items())[1190:])
    cold.fill("b", some)
    cold.cool()
    items = [{"objname": "o1190", "start": 7, "length": 39_000},
             {"objname": "o1191", "start": 7, "length": 10}, *list(some)[2:]]
    want = [DATA["o1190"][7:39_007], DATA["o1191"][7:17], *list(some.values())[2:]]
    assert [body for _, body in cold.batch("b", items, mime=".zip")] == want
    assert cold.passed() == 52


@pytest.mark.parametrize("props", [{}, {"mirror": {"enabled": True, "copies": 2}, "durability": "durable"}], ids=["single", "mirror"])
def test_members(cold, props):
    members, shard = {f"m{i}": random.Random(i).randbytes(110_000) for i in range(200)}, io.BytesIO()
    with tarfile.open(fileobj=shard, mode="w") as tar:
        for name, body in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(body)
            tar.addfile(info, io.BytesIO(body))
    cold.fill("b", {"s.tar": shard.getvalue()}, **props)
    names = random.Random(1).sample(list(members)[::2], 100)
    items = [{"objname": "s.tar", "archpath": n} for n in names]
    cold.batch("b", items[:1])  # builds the index
    cold.cool()
    assert [body for _, body in cold.batch("b", items)] == [members[n] for n in names]
    assert cold.passed() >= 50


def test_single_reads(cold):
    body = DATA["o1200"]
    cold.fill("b", dict.fromkeys("abcd", body))
    cold.cool()
    assert cold.get("b", "a").content == body
    assert cold.request("GET", "/s3/b/b").content == body
    assert cold.get("b", "c", headers={"Range": "bytes=5-200000"}).content == body[5:200_001]
    assert cold.get("b", "d", headers={"Range": "bytes=5-9"}).content == body[5:10]
    assert cold.passed() == 3


def damage(path: Any, at: int) -> None:
    data = bytearray(path.read_bytes())
    data[at] ^= 1
    path.write_bytes(data)


@pytest.mark.parametrize("at", [20_000, -1], ids=["data", "footer"])
def test_damage_is_never_sent(cold, at):
    cold.fill("b", {"a": DATA["o0"], "b": DATA["o1"]})
    for path in cold.files():
        damage(path, at)
    cold.cool()
    assert cold.get("b", "a").status_code == 500
    with pytest.raises(requests.RequestException):
        cold.batch("b", ["b"])


@pytest.mark.parametrize("at", [20_000, -1], ids=["data", "footer"])
def test_another_copy_serves(cold, at):
    some = dict(list(DATA.items())[:40])
    cold.fill("b", some, mirror={"enabled": True, "copies": 2}, durability="durable")
    for path in cold.files():
        if cold.node.dirs[0] in path.parents:
            damage(path, at)
    cold.cool()
    pairs = list(some.items())
    assert cold.batch("b", list(some)[:20]) == pairs[:20]
    assert [(name, cold.get("b", name).content) for name, _ in pairs[20:]] == pairs[20:]

"""What does not lie here yet: who gets its bytes, when, and what stays if they do not all come."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import pathlib
import re
from typing import Any

from double import Blob
from lib.node import has_data
from lib.orlop import until
from lib.wire import JSON
from place import Place

MIB = 1 << 20


class Reader:
    """A GET whose body is read as it comes."""

    def __init__(self, s: Place, path: str, headers: dict[str, str] | None = None) -> None:
        self.conn = http.client.HTTPConnection("127.0.0.1", s.node.port, timeout=60)
        self.conn.request("GET", path, headers=headers or {})
        self.answer = self.conn.getresponse()

    def rest(self) -> bytes | None:
        """None: the connection broke, or, if that was known before the first byte, the answer is an error."""
        try:
            body = self.answer.read()
            return body if self.answer.status in (200, 206) else None
        except (http.client.HTTPException, OSError):
            return None
        finally:
            self.conn.close()


def status(s: Place, job: str) -> dict[str, Any]:
    told: dict[str, Any] = json.loads(s.wire.expect(s.wire.request("GET", "/v1/cluster?what=status", json.dumps({"id": job}), JSON))[2])
    return told


def is_here(s: Place, bucket: str, name: str) -> bool:
    return s.wire.request("HEAD", s.at(bucket, name, "&presence=2"))[0] == 200


def followed(s: Place) -> None:
    """The first bytes come while the cloud still holds back the rest, to all who ask, by one request to it."""
    s.bucket("followed")
    data = s.bytes.of("o", 1, 3 * MIB + 7)
    s.cloud.put("followed", "o", Blob(data))
    s.cloud.pause = MIB
    readers = [Reader(s, s.at("followed", "o")) for _ in range(3)]
    ranged = Reader(s, s.at("followed", "o"), {"Range": "bytes=500000-600000"})
    try:
        for r in readers:
            assert r.answer.status == 200 and r.answer.read(MIB // 2) == data[:MIB // 2]
        assert ranged.answer.status == 206 and ranged.rest() == data[500000:600001]
        assert not is_here(s, "followed", "o"), "half an object is shown"
    finally:
        s.cloud.go_on.set()
    for r in readers:
        assert r.rest() == data[MIB // 2:]
    assert is_here(s, "followed", "o") and len(s.cloud.given) == 1, s.cloud.given
    assert s.wire.request("GET", s.at("followed", "o"))[2] == data and len(s.cloud.given) == 1


def broken(s: Place) -> None:
    """A cloud that breaks off is asked for the rest. If that never comes, or is another object's by now, or damaged, the
    reader gets a broken connection, and nothing stays."""
    s.bucket("broken")
    data = s.bytes.of("o", 1, 4 * MIB)
    s.cloud.put("broken", "o", Blob(data))
    s.cloud.cut = 1500 * 1024
    assert Reader(s, s.at("broken", "o")).rest() == data and len(s.cloud.given) == 3, s.cloud.given
    s.evict("broken")

    s.cloud.cut = 300 * 1024
    s.cloud.put("broken", "o", Blob(data[:MIB]))
    assert Reader(s, s.at("broken", "o")).rest() == data[:MIB]
    s.evict("broken")

    s.cloud.cut, s.cloud.pause = MIB, MIB - 1
    new = s.bytes.of("o", 2, 4 * MIB)
    s.cloud.put("broken", "o", Blob(data))
    reader = Reader(s, s.at("broken", "o"))
    assert reader.answer.read(MIB // 2) == data[:MIB // 2]
    s.cloud.put("broken", "o", Blob(new))
    s.cloud.go_on.set()
    assert reader.rest() is None, "two objects in one answer"
    until("the end", lambda: has_data(s.wire.request("GET", s.at("broken", "o")), new, data))
    s.evict("broken")

    s.cloud.cut = s.cloud.pause = 1 << 62
    s.wire.expect(s.wire.action("PATCH", s.of("broken"), "set-bprops", {"checksum": {"validate_cold_get": True}}))
    s.cloud.put("broken", "o", Blob(data, md5=b"0123456789abcdef"))
    assert Reader(s, s.at("broken", "o")).rest() is None and not is_here(s, "broken", "o"), "damaged on the way"


def foreign(s: Place) -> None:
    """What answers in the cloud's place is neither an object nor a list, and not the client's fault."""
    s.bucket("foreign")
    s.cloud.put("foreign", "o", Blob(b"x"))
    s.cloud.put("foreign", "p", Blob(b"x"))
    assert s.wire.request("GET", s.at("foreign", "p"))[2] == b"x"
    s.cloud.foreign = True
    try:
        for status in (s.wire.request("GET", s.at("foreign", "o"))[0], s.wire.action("GET", s.of("foreign"), "list", {})[0],
                       s.wire.request("HEAD", s.at("foreign", "o"))[0]):
            assert status == 503, status
        assert s.wire.request("GET", s.at("foreign", "p"))[2] == b"x" and not is_here(s, "foreign", "o")
    finally:
        s.cloud.foreign = False
    assert s.wire.request("GET", s.at("foreign", "o"))[2] == b"x"


def healed(s: Place) -> None:
    """A copy that a power cut or a disk has damaged comes again from the cloud, for the very reader who meets it."""
    s.bucket("healed")
    want = {f"heal{i}": s.bytes.of(f"heal{i}", 1, 300_000 + i * 900_000) for i in range(6)}
    for name, data in want.items():
        s.cloud.put("healed", name, Blob(data))
        assert s.wire.request("GET", s.at("healed", name))[2] == data
    s.node.stop()
    files = [f for d in s.node.dirs for f in d.rglob("*") if f.is_file() and f.read_bytes()[:4] == b"heal"]
    assert len(files) == len(want), files
    for i, file in enumerate(files):
        if i % 3 == 0:
            file.unlink()
        elif i % 3 == 1:
            os.truncate(file, 100_000)
        else:
            file.write_bytes(bytes(file.stat().st_size))
    s.node.start()
    s.wire = s.node.wire()
    s.cloud.given.clear()
    for _ in range(2):
        for name, data in want.items():
            assert s.wire.request("GET", s.at("healed", name))[2] == data, name
    assert len(s.cloud.given) == len(want), s.cloud.given


def ranges(s: Place) -> None:
    """A large object comes by ranges, each of the same version, however the cloud fails."""
    s.bucket("ranges")
    data = s.bytes.of("o", 1, 5 * MIB + 11)
    s.cloud.put("ranges", "o", Blob(data))

    def fetch(**how: object) -> None:
        value = {"full-size": 0, "chunk-read-timeout": "1m", **how}
        job = s.wire.expect(s.wire.action("POST", s.of("ranges").replace("/buckets/", "/objects/"), "blob-download", value, "o"))[2].decode()
        told = until(f"the end of {job}", lambda: (t := status(s, job))["end_time"] and t)
        assert not told["err"] and not told["aborted"], told

    fetch(**{"chunk-size": 128 * 1024, "num-workers": 4})
    assert s.wire.request("GET", s.at("ranges", "o"))[2] == data
    asked = sorted(int(m[1]) for _, r in s.cloud.given if (m := re.match(r"bytes=(\d+)-", r)))
    assert set(asked) >= set(range(128 * 1024, len(data), 128 * 1024)), asked


def far_range(s: Place) -> None:
    """A range far inside an object is served while the cloud holds back what precedes it. The whole object follows."""
    s.bucket("ahead")
    data = s.bytes.of("o", 1, 6 * MIB)
    s.cloud.put("ahead", "o", Blob(data))
    s.cloud.pause = MIB
    try:
        for path in (s.at("ahead", "o"), "/s3/ahead/o"):
            reader = Reader(s, path, {"Range": "bytes=-65536"})
            assert reader.answer.status == 206 and reader.rest() == data[-65536:] and not is_here(s, "ahead", "o")
    finally:
        s.cloud.go_on.set()
    until("the whole object", lambda: is_here(s, "ahead", "o"))
    assert s.wire.request("GET", s.at("ahead", "o"))[2] == data and s.cloud.sent == len(data) + 2 * 65536


def only_ranges(s: Place) -> None:
    """With extra.cold_range=none a range costs its own bytes. It survives broken connections, and never mixes two versions."""
    s.bucket("only")
    data = s.bytes.of("o", 1, 4 * MIB)
    s.cloud.put("only", "o", Blob(data))
    for wrong in ({"checksum": {"skip_md5": True}}, {"extra": {"cold_range": "some"}},
                  {"extra": {"cold_range": "none"}, "checksum": {"validate_cold_get": True}}):
        assert s.wire.action("PATCH", s.of("only"), "set-bprops", wrong)[0] == 400, wrong
    s.wire.expect(s.wire.action("PATCH", s.of("only"), "set-bprops", {"extra": {"cold_range": "none"}}))
    for path in (s.at("only", "o"), "/s3/only/o"):
        for wanted, part in (("0-9", data[:10]), ("-70000", data[-70000:]), ("4000000-", data[4000000:]), ("100-1500000", data[100:1500001])):
            s.cloud.sent = 0
            status, _, body = s.wire.request("GET", path, headers={"Range": "bytes=" + wanted})
            assert (status, body) == (206, part) and s.cloud.sent == len(part), (path, wanted, status, s.cloud.sent)
        assert s.wire.request("GET", path, headers={"Range": "bytes=5000000-"})[0] == 416
        assert s.wire.request("GET", path.replace("only/o", "only/p"), headers={"Range": "bytes=0-9"})[0] == 404
    s.cloud.cut = MIB
    assert Reader(s, s.at("only", "o"), {"Range": "bytes=5-"}).rest() == data[5:]
    s.cloud.pause = MIB - 1
    reader = Reader(s, s.at("only", "o"), {"Range": "bytes=5-"})
    s.cloud.put("only", "o", Blob(data[::-1]))
    s.cloud.go_on.set()
    assert reader.rest() is None and not is_here(s, "only", "o")
    s.cloud.cut = s.cloud.pause = 1 << 62
    assert s.wire.request("GET", s.at("only", "o"))[2] == data[::-1] and is_here(s, "only", "o"), "a whole read is cached"


def piece_files(s: Place) -> list[pathlib.Path]:
    found = []
    for file in (f for d in s.node.dirs for f in d.glob("orlop/content/**/*")):
        with contextlib.suppress(OSError), file.open("rb") as f:
            found += [file] if f.read(5) == b"piece" else []
    return found


def pieces(s: Place) -> None:
    """With extra.cold_range=pieces each piece of a version is fetched once. Damage is repaired, and evictions free the space."""
    piece = 256 * 1024
    data = b"".join(b"piece" + s.rng.randbytes(piece - 5) for _ in range(9))[:-100_000]
    s.bucket("pieces")
    s.cloud.put("pieces", "d/o", Blob(data))
    s.wire.expect(s.wire.action("PATCH", s.of("pieces"), "set-bprops", {"extra": {"cold_range": "pieces"}}))

    def cost(first: int, end: int) -> int:
        s.cloud.sent = 0
        path = s.rng.choice([s.at("pieces", "d/o"), "/s3/pieces/d/o"])
        reply = s.wire.request("GET", path, headers={"Range": f"bytes={first}-{end - 1}"})
        assert reply[0] == 206 and reply[2] == data[first:end], (first, end, reply[0])
        return s.cloud.sent

    have: set[int] = set()
    for first in [len(data) - 1, *s.rng.sample(range(len(data)), 8), 0]:
        end = min(first + s.rng.choice([1, piece, 3 * piece]), len(data)) if first else len(data)
        new = set(range(first // piece, (end - 1) // piece + 1)) - have
        assert cost(first, end) == sum(len(data[i * piece:(i + 1) * piece]) for i in new), (first, end)
        have |= new
    assert not is_here(s, "pieces", "d/o") and s.listed("pieces", flags="1") == []
    s.node.stop()
    assert len(files := piece_files(s)) == 9
    files[0].write_bytes(bytes(files[0].stat().st_size))
    s.wire = s.node.start().wire()
    assert 0 < cost(0, len(data)) <= piece and cost(0, len(data)) == 0
    data = data[:5] + b"new" + data[8:]
    s.cloud.put("pieces", "d/o", Blob(data))
    assert cost(0, 10) == piece, "a piece of the old version"
    for evict in ({"template": "d/"}, {"objnames": ["d/o"]}, None):
        cost(0, 10)
        assert piece_files(s)
        s.wire.expect(s.wire.action("DELETE", s.of("pieces") + "&keep_bck_md=true", "evict-listrange" if evict else "evict-remote-bck", evict))
        until(f"no piece after evicting {evict}", lambda: not piece_files(s))


def pages(s: Place) -> None:
    """Prefetch asks for the next names while objects still come, and reports the bytes that it fetched."""
    s.bucket("pages")
    want = {f"o{i:04}": b"%d" % i for i in range(1050)} | {"o0000": s.bytes.of("o", 1, MIB)}
    for name, data in want.items():
        s.cloud.put("pages", name, Blob(data))
    for name in ("o0007", "o1007"):
        assert s.wire.request("GET", s.at("pages", name))[2] == want[name]
    s.cloud.pause = MIB // 2

    def lists() -> int:
        return s.cloud.requests - len(s.cloud.given)

    before = lists()
    job = s.wire.expect(s.wire.action("POST", s.of("pages"), "prefetch-listrange", {}))[2].decode()
    try:
        until("the first page but what is held back, and the names behind it", lambda: len(s.cloud.given) == 1001 and lists() == before + 2)
        assert not status(s, job)["end_time"]
    finally:
        s.cloud.go_on.set()
    told = until(f"the end of {job}", lambda: (t := status(s, job))["end_time"] and t)
    assert not told["err"] and not told["aborted"], told
    (snap,), = json.loads(s.wire.expect(s.wire.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"id": job}), JSON))[2]).values()
    fetched = sum(len(data) for name, data in want.items() if name not in ("o0007", "o1007"))
    assert (int(snap["stats"]["loc-objs"]), int(snap["stats"]["loc-bytes"])) == (len(want), fetched), snap
    assert len(s.cloud.given) == len(want) and all(is_here(s, "pages", n) for n in want)


def differences(s: Place) -> None:
    """A list tells which copies the cloud has changed or deleted since; so does HEAD, for who wants the latest."""
    there = s.bucket("diff")
    names = [f"o{i}" for i in range(9)]
    for n in names:
        s.cloud.put("diff", n, Blob(n.encode()))
    for n in names[:6]:
        assert s.wire.request("GET", s.at("diff", n))[2] == n.encode()
    s.cloud.put("diff", "o1", Blob(b"XX"))
    s.cloud.put("diff", "o2", Blob(b"longer"))
    del there["o0"], there["o4"], there["o5"]
    want = {"o0": 64 + 2048, "o1": 64 + 1024, "o2": 64 + 1024, "o3": 64, "o4": 64 + 2048, "o5": 64 + 2048, "o6": 0, "o7": 0, "o8": 0}
    for size in (0, 1, 2, 4):
        assert flags(s, "diff", "4096", size) == want, size
        assert flags(s, "diff", "4097", size) == {n: f for n, f in want.items() if f}, f"cached, {size}"
    for n, status in (("o0", 410), ("o1", 409), ("o3", 200), ("o8", 200)):
        assert s.wire.request("HEAD", s.at("diff", n, "&latest-ver=true"))[0] == status, n
    for n in ("o7", "o8"):
        del there[n]
    del there["o6"]
    assert set(flags(s, "diff", "4096", 0)) == {f"o{i}" for i in range(6)}


def flags(s: Place, bucket: str, wanted: str, size: int) -> dict[str, int]:
    out: dict[str, int] = {}
    token = ""
    while True:
        asked = {"flags": wanted, "pagesize": size, "continuation_token": token}
        page = json.loads(s.wire.expect(s.wire.action("GET", s.of(bucket), "list", asked))[2])
        for e in page["entries"] or []:
            assert e["name"] not in out, e
            out[e["name"]] = e["flags"]
        token = page["continuation_token"]
        if not token:
            return out


def kept_out(s: Place) -> None:
    """With Disable-Cold-GET reads bring nothing: what lies here is served, and the rest is not there."""
    s.bucket("out")
    for n in ("here", "there"):
        s.cloud.put("out", n, Blob(n.encode()))
    assert s.wire.request("GET", s.at("out", "here"))[2] == b"here"
    s.wire.expect(s.wire.action("PATCH", s.of("out"), "set-bprops", {"features": "2048"}))
    before = len(s.cloud.given)
    assert s.wire.request("GET", s.at("out", "here"))[2] == b"here" and s.wire.request("GET", s.at("out", "there"))[0] == 404
    assert len(s.cloud.given) == before


def looked_at(s: Place) -> None:
    """A bucket can be looked at without becoming one of the cluster's."""
    s.bucket("looked")
    s.cloud.put("looked", "o", Blob(b"x"))
    known = s.of("").replace("?", "?presence=2&")
    for flag, status in (("64", 404), ("256", 200)):
        assert s.wire.action("GET", s.of("looked"), "list", {"flags": flag})[0] == status, flag
    assert s.wire.request("HEAD", s.of("looked") + "&dont_add_remote_bck_md=true")[0] == 200
    assert s.wire.request("HEAD", s.at("looked", "o", "&dont_add_remote_bck_md=true"))[0] == 200
    assert s.wire.request("HEAD", s.at("looked", "p", "&dont_add_remote_bck_md=true"))[0] == 404
    assert "looked" not in {b["name"] for b in json.loads(s.wire.expect(s.wire.request("GET", known))[2])}
    assert flags(s, "looked", "0", 0) == {"o": 0}
    assert "looked" in {b["name"] for b in json.loads(s.wire.expect(s.wire.request("GET", known))[2])}


def taken_blind(s: Place) -> None:
    """A bucket becomes known without a question to the cloud, for who may read it alone."""
    s.bucket("blind")
    s.cloud.put("blind", "o", Blob(b"x"))
    before, s.cloud.faults = s.cloud.requests, 1.0
    assert s.wire.request("HEAD", s.of("blind"))[0] == 503 and s.cloud.requests > before
    before = s.cloud.requests
    for name in ("blind", "guessed"):
        s.wire.expect(s.wire.action("POST", s.of(name) + "&dont_head_remote_bck=true", "create-bck"))
        assert s.wire.request("HEAD", s.of(name) + "&presence=2")[0] == 200, name
    assert s.cloud.requests == before, "the cloud was asked"
    s.cloud.faults = 0.0
    assert s.wire.request("GET", s.at("blind", "o"))[2] == b"x" and s.wire.request("GET", s.at("guessed", "o"))[0] == 404


def mirrored(s: Place) -> None:
    """What is fetched has as many copies as its bucket wants."""
    s.bucket("mirrored")
    s.wire.expect(s.wire.request("HEAD", s.of("mirrored")))
    s.wire.expect(s.wire.action("PATCH", s.of("mirrored"), "set-bprops", {"mirror": {"enabled": True, "copies": 2}}))
    for name, size in (("small", 900), ("large", 2 * MIB)):
        data = s.bytes.of(name, 1, size)
        s.cloud.put("mirrored", name, Blob(data))
        assert s.wire.request("GET", s.at("mirrored", name))[2] == data
        until(f"two copies of {name}", lambda name=name: s.wire.request("HEAD", s.at("mirrored", name))[1]["Ais-Mirror-Copies"] == "2")


ALL = (followed, broken, foreign, healed, ranges, far_range, only_ranges, pieces, pages, differences, kept_out, looked_at, taken_blind, mirrored)

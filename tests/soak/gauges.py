"""Measures what must not grow while the live data stays the same, judges it, and draws it."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
from collections.abc import Sequence
from typing import NamedTuple

from lib.cluster import Member
from soak.clients import BUCKETS

Sample = dict[str, float]
SAMPLES_MIN = 12
CPU = "CPU time, % of the clients'"  # Other work on the machine slows both alike.


class Gauge(NamedTuple):
    noise: float  # A smaller rise is no growth.
    is_count: bool = False  # It depends neither on timing nor on caches that fill, so a short run can judge it.


GAUGES = {
    "cluster documents": Gauge(2, True), "metric series": Gauge(8, True), "descriptors": Gauge(64, True),
    "threads": Gauge(32, True), "files": Gauge(64), "tombstones": Gauge(500), "records skipped by a listing": Gauge(2000),
    "anonymous memory, MiB": Gauge(16), "object data, MiB": Gauge(16), "metadata database, MiB": Gauge(64),
    "MANIFEST, KiB": Gauge(1024), "Raft log, MiB": Gauge(25), "unfinished uploads": Gauge(10), "versions and delete markers": Gauge(200),
    CPU: Gauge(25),
}


def metrics(member: Member) -> str:
    with member.wire() as w:
        return w.expect(w.request("GET", "/metrics"))[2].decode()


def metric(member: Member, name: str) -> int:
    """The sum of the series whose names and labels begin so. There must be one."""
    values = re.findall(rf"^orlop_{re.escape(name)}(?:\W\S*)? (\d+)", metrics(member), re.M)
    assert values, f"{member.name} has no metric {name}"
    return sum(map(int, values))


def cpu_seconds(member: Member) -> float:
    fields = pathlib.Path(f"/proc/{member.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def count_documents(member: Member) -> int:
    """Leaves out the history of jobs, which has a fixed length, and the permanent records of removed accounts."""
    text = (member.dir / "state/orlop/control/state.json").read_text()
    documents: dict[str, str | None] = {}
    for line in text.splitlines(keepends=True):
        if line.startswith("{") and line.endswith("\n"):
            documents.update((key, body) for key, _, body in json.loads(line)["documents"])
    assert documents, "state.json has no documents"
    return sum(body is not None and not key.startswith(("job/", "authn/gone:", "authn/removed:", "user/"))
               for key, body in documents.items())


def skipped_by_listing(member: Member) -> int:
    before = metric(member, "store_skipped_records_total")
    with member.wire() as w:
        w.names("copies")
    return metric(member, "store_skipped_records_total") - before


def count_entries(member: Member, listing: str, tags: str) -> int:
    """Counts the entries on all pages of an S3 listing of versions or uploads."""
    count, markers = 0, ""
    names = {"Key": "key-marker", "VersionId": "version-id-marker", "UploadId": "upload-id-marker"}
    with member.wire() as w:
        while True:
            page = w.expect(w.request("GET", f"/s3/{listing}{markers}"))[2].decode()
            count += len(re.findall(f"<(?:{tags})>", page))
            if "<IsTruncated>true" not in page:
                return count
            markers = "".join(f"&{names[kind]}={value}" for kind, value in re.findall(r"<Next(\w+)Marker>(.*?)<", page))


def measure(member: Member) -> Sample:
    """All gauges except the CPU time."""
    status = pathlib.Path(f"/proc/{member.pid}/status").read_text()
    process = {name: int(value) for name, value in re.findall(r"(RssAnon|Threads):\s+(\d+)", status)}
    sizes = {}
    for folder, _, names in os.walk(member.dir):
        for path in (os.path.join(folder, name) for name in names):
            with contextlib.suppress(FileNotFoundError):
                sizes[os.path.relpath(path, member.dir)] = os.path.getsize(path)

    def mib(pattern: str) -> float:
        return sum(size for path, size in sizes.items() if re.search(pattern, path)) / 2**20
    return {"cluster documents": count_documents(member), "metric series": len(re.findall("^[a-z]", metrics(member), re.M)),
            "descriptors": len(os.listdir(f"/proc/{member.pid}/fd")), "threads": process["Threads"], "files": len(sizes),
            "tombstones": metric(member, "store_tombstones"), "records skipped by a listing": skipped_by_listing(member),
            "unfinished uploads": sum(count_entries(member, f"{bucket}?uploads", "Upload") for bucket in BUCKETS),
            "versions and delete markers": count_entries(member, "versions?versions", "Version|DeleteMarker"),
            "anonymous memory, MiB": process["RssAnon"] / 1024, "object data, MiB": mib("/(content|trash)/"),
            "metadata database, MiB": mib("/records/"), "MANIFEST, KiB": 1024 * mib("/MANIFEST"), "Raft log, MiB": mib("/raft/")}


def floors(values: Sequence[float]) -> list[float]:
    """The minimum of each quarter except the first, in which caches fill. Minima ignore garbage that is collected later."""
    assert len(values) >= SAMPLES_MIN
    return [min(values[len(values) * i // 4:len(values) * (i + 1) // 4]) for i in (1, 2, 3)]


def grows(values: Sequence[float], gauge: Gauge) -> bool:
    first, second, third = floors(values)
    return min(second - first, third - second) > max(gauge.noise, 0 if gauge.is_count else first / 10)


def draw(samples: list[Sample], growing: list[str]) -> str:
    """An SVG with one chart for each gauge, over the number of requests."""
    width, height, shapes, last = 280, 80, [], samples[-1]["requests"]
    for i, name in enumerate(GAUGES):
        top = max(sample[name] for sample in samples) or 1
        points = " ".join(f"{width * s['requests'] / last:.1f},{height * (1 - s[name] / top):.1f}" for s in samples)
        shapes.append(f'<g transform="translate({60 + i % 3 * 350} {30 + i // 3 * 135})">'
                      f'<text y="-8" font-weight="bold">{name}{" (grows)" if name in growing else ""}</text>'
                      f'<path d="M0 0V{height}H{width}" fill="none" stroke="#8a8f98"/>'
                      f'<polyline points="{points}" fill="none" stroke="{"#c0392b" if name in growing else "#1f6fb2"}"/>'
                      f'<g text-anchor="end"><text x="-4" y="8">{top:,.0f}</text><text x="-4" y="{height}">0</text>'
                      f'<text x="{width}" y="{height + 15}">{last:,.0f} requests</text></g></g>')
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="1060" height="{(len(GAUGES) + 2) // 3 * 135}" font-family="sans-serif" '
            f'font-size="12"><rect width="100%" height="100%" fill="white"/>{"".join(shapes)}</svg>\n')

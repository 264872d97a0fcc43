"""Objects of the size of a picture: the connections, calls and flushes that each costs (docs/design/pages.md)."""

import contextlib
import functools
import pathlib
import random
import re

import pytest

from lib.node import until

SIZE = 110 << 10


def samples(count: int, size: int = SIZE) -> dict[str, bytes]:
    return {f"{i:04}.jpg": random.Random(i).randbytes(size) for i in range(count)}


def write(folder: pathlib.Path, objects: dict[str, bytes]) -> pathlib.Path:
    for name, data in objects.items():
        (folder / name).write_bytes(data)
    return folder


def total(admin, name: str) -> int:
    """The sum of a metric over all nodes. It opens one connection to each."""
    found = 0
    for member in admin.cluster.members:
        with admin.wire(member) as w:
            found += sum(int(float(value)) for value in re.findall(rf"^{name}(?:{{.*}})? (\S+)", w.expect(w.request("GET", "/metrics"))[2].decode(), re.M))
    return found


def locate(w, bucket: str, name: str, length: int = 5) -> tuple[int, str]:
    """Returns the status and the location, and follows no redirect."""
    w.conn.request("OPTIONS", w.path(bucket, name), headers={"Orlop-Put-Length": str(length), "Authorization": f"Bearer {w.access.token}"})
    response = w.conn.getresponse()
    response.read()
    assert response.headers["Orlop-Located"] == "1" and not response.will_close
    return response.status, response.headers["Location"]


def test_uploads_keep_their_connections(admin, folder_user, bucket, tmp_path):
    """Each worker needs a connection to each node, and loses one before it has seen a redirect. A mirror takes no pages."""
    with admin.wire() as w:
        w.expect(w.create_bucket(bucket := f"{bucket}-mirror", {"redundancy": "1", "mirror": {"enabled": True, "copies": 2}}))
    admin.give_folder(folder_user, bucket)
    objects, workers, nodes = samples(90), 4, len(admin.cluster.members)
    before = [total(admin, name) for name in ("ais_proxy_put_count", "orlop_http_connections_accepted_total")]
    folder_user.orlop("put", "-r", "-j", workers, write(tmp_path, objects), f"ais://{bucket}/team/")
    assert total(admin, "orlop_http_connections_accepted_total") - before[1] - nodes <= workers * (nodes + 1) + 2
    assert total(admin, "ais_proxy_put_count") - before[0] == len(objects)
    with admin.wire() as w:
        assert {name: w.expect(w.get(bucket, f"team/{name}"))[2] for name in objects} == objects


def test_the_data_travels_with_the_update(admin, folder_user, bucket):
    """A PUT is up to two tasks at the owner, and one at each other holder. Staging adds one at each holder. Background
    calls are tasks too, and come in bursts, so the cheapest PUT of each size counts."""
    def count() -> int:
        texts = (meter.expect(meter.request("GET", "/metrics"))[2].decode() for meter in meters)
        return sum(int(float(n)) for text in texts for n in re.findall(r"^orlop_worker_tasks_total(?:{.*})? (\S+)", text, re.M))

    def is_carried(size: int) -> bool:
        objects[size], before = random.randbytes(size), count()
        w.expect(w.put(bucket, names[size], objects[size]))
        return count() - before - len(meters) <= 4  # Reading the metrics is a task at each node.

    objects, sizes = {}, (32769, SIZE, 256 << 10, (256 << 10) + 1)
    with contextlib.ExitStack() as stack:
        w, *meters = map(stack.enter_context, [folder_user.wire(), *map(admin.wire, admin.cluster.members)])
        names = dict(zip(sizes, (name for name in map("team/{}".format, range(200)) if locate(w, bucket, name)[0] == 204)))
        for size in sizes[:-1]:
            until(f"a PUT of {size} bytes without staging", functools.partial(is_carried, size))
        assert not any(is_carried(sizes[-1]) for _ in range(10))
    for member in admin.cluster.members:
        stored = b"".join(path.read_bytes() for disk in member.dirs for path in disk.glob("orlop/content/*/*"))
        assert all(data in stored for data in objects.values()), "a holder has no file"


def test_locating_a_put_stores_nothing_and_is_authorized(admin, folder_user, bucket):
    with folder_user.wire() as w:
        found = {f"team/{i}": locate(w, bucket, f"team/{i}") for i in range(40)}
        assert {status for status, _ in found.values()} == {204, 307}
        assert {locate(w, bucket, f"other/{i}")[0] for i in range(40)} == {403}
    with admin.wire() as w:
        assert w.names(bucket) == []


def test_a_located_put_counts_against_a_rate_limit_once(admin, folder_user, bucket):
    """The proxy's share is one request in an hour. A node that owns the name leaves that to the PUT."""
    with folder_user.wire() as w:
        names = {locate(w, bucket, f"team/{i}")[0]: f"team/{i}" for i in range(40)}
        admin.orlop("bucket", "props", "set", f"ais://{bucket}", "rate_limit.frontend.enabled=true", "rate_limit.frontend.max_tokens=3",
                    "rate_limit.frontend.interval=60m", "rate_limit.frontend.burst_size=1")
        assert [locate(w, bucket, names[status])[0] for status in (204, 204, 307)] == [204, 204, 307]
        assert 429 in [locate(w, bucket, names[307])[0] for _ in range(3)]


@pytest.mark.own_cluster(both=1, faults=False)
def test_an_upload_counts_once_against_a_traffic_limit(admin, folder_user, bucket):
    """The object takes 300 seconds to pay for. With further nodes, that would depend on what the owner borrows."""
    admin.orlop("quota", "set", f"ais://{bucket}", "--traffic", "1KiB")
    with folder_user.wire() as w:
        w.expect(w.put(bucket, "team/a", bytes(300 << 10)))
        _, headers, _ = until("the charge", lambda: (reply := w.head(bucket, "team/a"))[0] == 429 and reply)
    assert 200 < int(headers["Retry-After"]) <= 301

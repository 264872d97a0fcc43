"""How many requests a job sends a cloud for each object, and how many of them at a time."""

import collections
import io
import json
import pathlib
import random
import tarfile
import tempfile
import threading
from collections.abc import Callable, Iterator

import pytest

import aws_double
import azure_double
import gcs_double
import oci_double
from double import Blob, Request
from lib.orlop import PATIENCE, until
from place import Place

DOUBLES = {"aws": aws_double.Aws, "azure": azure_double.Azure, "gcp": gcs_double.Gcs, "oci": oci_double.Oci}
PROMOTE_ROOT = pathlib.Path("/var/lib/ais/promote")
KIB = 1 << 10


class Traffic:
    """Counts the requests about objects. After the first one, they are held until `wanted` have come together."""

    def __init__(self, wanted: int = 0) -> None:
        self.wanted, self.waiting, self.methods = wanted, 0, collections.Counter[str]()
        self.lock, self.together = threading.Lock(), threading.Event()

    def arrive(self, method: str) -> None:
        with self.lock:
            self.methods[method] += 1
            if self.methods.total() == 1:
                return
            self.waiting += 1
            if self.waiting >= self.wanted:
                self.together.set()
        if not self.together.wait(PATIENCE / 4):
            self.wanted = 0


class Watched(Place):
    def __init__(self, provider: str) -> None:
        self.traffic, self.jobs = Traffic(), 0

        def check(request: Request) -> None:
            if "item-" in request.path.split("?")[0]:
                self.traffic.arrive(request.command)
            DOUBLES[provider].check(request)

        super().__init__(provider, 1, type("Watched", (DOUBLES[provider],), {"check": check}))
        self.wire.expect(self.wire.create_bucket("own"))
        self.bucket("far")

    def fill(self, sizes: list[int]) -> dict[str, bytes]:
        objects = {f"item-{i:04}": random.randbytes(size) for i, size in enumerate(sizes)}
        for name, data in objects.items():
            self.cloud.put("far", name, Blob(data))
        return objects

    def run(self, method: str, path: str, action: str, value: object, at_once: int = 0, name: str = "") -> dict[str, int]:
        def has_ended() -> bool:
            reply = self.wire.expect(self.wire.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"id": job})))
            (part,), = json.loads(reply[2]).values()
            if part["err"] or part["abort-err"]:
                pytest.fail(str(part))
            return bool(part["end-time"] > "0002" or part["is_idle"])

        self.traffic = traffic = Traffic(at_once)
        job = self.wire.expect(self.wire.request(method, path, json.dumps({"action": action, "value": value, "name": name})))[2].decode()
        until(action, has_ended)
        assert traffic.wanted == at_once, f"fewer than {at_once} requests came at a time"
        assert not self.cloud.problems
        return dict(traffic.methods)

    def copy(self, at_once: int = 0) -> dict[str, int]:
        return self.run("POST", self.of("far"), "copy-listrange", {"tobck": {"name": "own", "provider": "ais"}}, at_once)

    def pack(self, objects: dict[str, bytes], at_once: int = 0) -> dict[str, int]:
        value = {"archname": "all.tar", "tobck": {"name": "own", "provider": "ais"}}
        requests = self.run("PUT", self.of("far"), "archive", value, at_once)
        with tarfile.open(fileobj=io.BytesIO(self.wire.get("own", "all.tar")[2])) as tar:
            assert [(m.name, tar.extractfile(m).read()) for m in tar] == list(objects.items())
        return requests


@pytest.fixture
def place(request: pytest.FixtureRequest) -> Iterator[Watched]:
    watched = Watched(getattr(request, "param", "aws"))
    yield watched
    watched.close()


def each_provider(test: Callable[..., None]) -> Callable[..., None]:
    return pytest.mark.parametrize("place", DOUBLES, indirect=True)(test)


@each_provider
def test_a_delete_takes_its_guard_from_the_listing(place: Watched) -> None:
    place.fill([10] * 260)
    assert place.run("DELETE", place.of("far"), "delete-listrange", {"template": "item-"}, at_once=60) == {"DELETE": 260}
    assert not place.bucket("far")


@each_provider
def test_an_object_that_changes_after_the_listing_is_deleted(place: Watched) -> None:
    place.fill([10])
    place.cloud.meanwhile.append(("^DELETE ", lambda: place.fill([20])))
    requests = place.run("DELETE", place.of("far"), "delete-listrange", {"template": "item-"})
    assert requests["DELETE"] == 2 and not place.bucket("far")


@each_provider
def test_a_copy_validates_cached_objects_by_the_listing(place: Watched) -> None:
    objects = place.fill([10] * 20)
    place.run("POST", place.of("far"), "prefetch-listrange", {})
    assert place.copy() == {}
    objects |= place.fill([10])
    assert sum(place.copy().values()) <= 3, "only the changed object is requested"
    assert {name: place.wire.get("own", name)[2] for name in objects} == objects


def test_a_copy_has_many_transfers(place: Watched) -> None:
    objects = place.fill([10] * 130)
    assert place.copy(at_once=30) == {"GET": 130}
    place.bucket("far").clear()
    value = {"tobck": {"name": "far", "provider": "aws"}}
    assert place.run("POST", "/v1/buckets/own", "copy-listrange", value, at_once=30) == {"PUT": 130}
    assert {name: blob.data for name, blob in place.bucket("far").items()} == objects


def test_a_promote_has_many_transfers(place: Watched) -> None:
    PROMOTE_ROOT.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=PROMOTE_ROOT) as folder:
        for i in range(130):
            pathlib.Path(folder, f"item-{i}").write_text(str(i))
        requests = place.run("POST", "/v1/objects/far?provider=aws", "promote", {"src": folder, "ovw": True, "dls": True}, 30, folder)
        assert requests == {"PUT": 130} and not list(pathlib.Path(folder).iterdir())
    assert {name: blob.data for name, blob in place.bucket("far").items()} == {f"item-{i}": b"%d" % i for i in range(130)}


@pytest.mark.parametrize(("size", "count", "at_once"), [(10 * KIB, 100, 32), (110 * KIB, 100, 32), (5 * KIB * KIB, 6, 5)])
def test_an_archive_fetches_many_objects_with_one_request_each(place: Watched, size: int, count: int, at_once: int) -> None:
    assert place.pack(place.fill([size] * count), at_once) == {"GET": count}


def test_an_archive_streams_objects_that_do_not_fit_into_memory(place: Watched) -> None:
    place.pack(place.fill([10, 0, 33 * KIB * KIB, *[KIB] * 70]))

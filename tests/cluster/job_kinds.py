"""One job of each kind, with the model of its result, for interrupted-jobs.

A kind is a function that prepares its bucket and returns a Job. Kinds that read use the buckets of fill()."""

import dataclasses
import json
import random
from collections.abc import Callable

import dsort
from lib.orlop import until
from redundant import VERSIONING, health, orlop

rng = random.Random(1)
OBJECTS = {f"o{i:02}": rng.randbytes(50_000 if i % 6 == 0 else 100) for i in range(24)}
NAMES = sorted(OBJECTS)
SHARDS = {f"in-{i}.tar": dsort.samples(i, 8, rng) for i in range(8)}
AWS = "?provider=aws"
KINDS = []


@dataclasses.dataclass
class Job:
    start: Callable[[], str]
    objects: dict | None = None  # what its bucket must hold at the end
    check: Callable[[str], object] = lambda _: True
    polled: bool = False  # `check` is how a client waits for it
    local: bool = False  # it works on each target's own disks or cache, so it may report a target that went down
    id: str = ""


def kind(function):
    KINDS.append(function)
    return function


def fill(x, props):
    x.bucket("src", OBJECTS, props)
    x.bucket("shards", {name: dsort.pack(members, ".tar") for name, members in SHARDS.items()})
    x.ask("PUT", "/v1/etl", {"name": "same", "communication": "io://", "runtime": {"image": "command", "command": ["cat"]}})
    for name, data in OBJECTS.items():
        (x.files / name).write_bytes(data)


def action(x, method, path, name, value, subject=""):
    return lambda: x.ask(method, path, {"action": name, "value": value, "name": subject}).decode().strip('"')


def by_name(x, name, bucket=""):
    return action(x, "PUT", "/v1/cluster", "start", {"Kind": name, "Bck": {"name": bucket}})


def whole(x, b, name, value):
    return action(x, "POST", f"/v1/buckets/src?bck_to=ais/@%23/{b}/", name, value)


def members(x, b, name):
    return dsort.unpack(x.ask("GET", f"/v1/objects/{b}/{name}"), ".tar")


@kind
def copy_bucket(x, b):
    x.bucket(b)
    return Job(whole(x, b, "copy-bck", {}), dict(OBJECTS))


@kind
def copy_creates_one_version(x, b):
    x.bucket(b)
    x.ask("PUT", f"/s3/{b}?versioning", VERSIONING)
    return Job(whole(x, b, "copy-bck", {}), check=lambda _: x.ask("GET", f"/s3/{b}?versions").count(b"<Version>") == len(NAMES))


@kind
def synchronize(x, b):
    x.bucket(b, {f"extra{i}": b"old" for i in range(8)} | dict.fromkeys(NAMES[:8], b"old"))
    return Job(whole(x, b, "copy-bck", {"synchronize": True}), check=lambda _: x.objects(b) == OBJECTS)


@kind
def copy_list(x, b):
    x.bucket(b)
    return Job(action(x, "POST", "/v1/buckets/src", "copy-listrange", {"objnames": NAMES, "tobck": {"name": b}}), dict(OBJECTS))


@kind
def etl_bucket(x, b):
    x.bucket(b)
    return Job(whole(x, b, "etl-bck", {"id": "same"}), dict(OBJECTS))


@kind
def etl_list(x, b):
    x.bucket(b)
    value = {"id": "same", "template": "o{00..23}", "tobck": {"name": b}}
    return Job(action(x, "POST", "/v1/buckets/src", "etl-listrange", value), dict(OBJECTS))


@kind
def delete(x, b):
    x.bucket(b, OBJECTS)
    return Job(action(x, "DELETE", f"/v1/buckets/{b}", "delete-listrange", {"template": "o"}), {})


@kind
def archive(x, b):
    x.bucket(b)
    name = x.name_at_victim(b)
    start = action(x, "PUT", "/v1/buckets/src", "archive", {"archname": name, "tobck": {"name": b}})
    return Job(start, check=lambda _: members(x, b, name) == list(OBJECTS.items()))


@kind
def append(x, b):
    x.bucket(b, {"a.tar": dsort.pack([("first", b"1")], ".tar")})
    start = action(x, "PUT", "/v1/buckets/src", "archive", {"archname": "a.tar", "tobck": {"name": b}, "aate": True, "objnames": NAMES})
    return Job(start, check=lambda _: members(x, b, "a.tar") == [("first", b"1"), *OBJECTS.items()])


@kind
def sort(x, b):
    x.bucket(b)
    spec = {"input_bck": {"name": "shards"}, "output_bck": {"name": b}, "input_format": {"template": "in-"}, "input_extension": ".tar",
            "output_format": "out-{00..99}", "output_shard_size": "8KiB", "algorithm": {"kind": "shuffle"}}

    def check(job):
        with x.wire() as w:
            reports = dsort.wait(w, job)
        assert not any(r["aborted"] for r in reports.values()), reports
        found = [m for data in x.objects(b).values() for m in dsort.unpack(data, ".tar")]
        return sorted(found) == sorted(m for shard in SHARDS.values() for m in shard)
    return Job(lambda: x.ask("POST", "/v1/sort", spec).decode(), check=check, polled=True)


@kind
def download(x, b):
    x.bucket(b)
    request = {"type": "range", "bucket": {"name": b}, "template": x.origin + "/o{00..23}", "overwrite": True}

    def check(job):
        def ended():
            report = json.loads(x.ask("GET", "/v1/download", {"id": job}))
            return not report["finished_time"].startswith("0001") and report
        report = until("the download", ended, despite=AssertionError)
        return not report["aborted"] and report["error_cnt"] == 0
    return Job(lambda: json.loads(x.ask("POST", "/v1/download", request))["id"], dict(OBJECTS), check, polled=True)


@kind
def promote(x, b):
    x.bucket(b)
    return Job(action(x, "POST", f"/v1/objects/{b}", "promote", {"src": str(x.files), "ovw": True}, str(x.files)), dict(OBJECTS))


@kind
def promote_creates_one_version(x, b):
    start = promote(x, b).start
    x.ask("PUT", f"/s3/{b}?versioning", VERSIONING)
    return Job(start, check=lambda _: x.ask("GET", f"/s3/{b}?versions").count(b"<Version>") == len(NAMES))


@kind
def copy_to_cloud(x, b):
    x.cloud_bucket(b, {})
    return Job(action(x, "POST", f"/v1/buckets/src?bck_to=aws/@%23/{b}/", "copy-bck", {}), check=lambda _: x.in_cloud(b) == OBJECTS)


def cached(x, b):
    with x.wire() as w:
        return [n for n in NAMES if w.request("HEAD", f"/v1/objects/{b}/{n}{AWS}")[1].get("Ais-Present") == "true"]


@kind
def prefetch(x, b):
    x.cloud_bucket(b, OBJECTS)
    return Job(action(x, "POST", f"/v1/buckets/{b}{AWS}", "prefetch-listrange", {}), check=lambda _: cached(x, b) == NAMES)


@kind
def blob_download(x, b):
    x.cloud_bucket(b, {"o00": OBJECTS["o00"]})
    return Job(action(x, "POST", f"/v1/objects/{b}{AWS}", "blob-download", {}, "o00"), check=lambda _: cached(x, b) == ["o00"])


@kind
def evict(x, b):
    x.cloud_bucket(b, OBJECTS)
    for name in NAMES:
        x.ask("GET", f"/v1/objects/{b}/{name}{AWS}")
    return Job(action(x, "DELETE", f"/v1/buckets/{b}{AWS}", "evict-listrange", {"template": "o"}), check=lambda _: not cached(x, b), local=True)


@kind
def inventory(x, b):
    x.cloud_bucket(b, OBJECTS)
    show = action(x, "GET", f"/v1/buckets/{b}{AWS}", "show-inventory", None)
    return Job(action(x, "POST", f"/v1/buckets/{b}{AWS}", "create-inventory", {}),
               check=lambda _: [i["ntotal"] for i in json.loads(show()).values()] == [len(NAMES)])


def summed(x, bucket, name, job):
    def ask():
        with x.wire() as w:
            status, _, body = w.expect(w.action("GET", f"/v1/buckets/{bucket}", name, {"uuid": job}), 200, 202)
        return status == 200 and json.loads(body)
    return until(name, ask, despite=AssertionError)


@kind
def summary(x, _b):
    return Job(action(x, "GET", "/v1/buckets/src", "summary-bck", {}), polled=True,
               check=lambda job: int(summed(x, "src", "summary-bck", job)[0]["ObjCount"]["obj_count_present"]) == len(NAMES))


@kind
def shard_summary(x, _b):
    return Job(action(x, "GET", "/v1/buckets/shards", "summary-shard", {}), polled=True,
               check=lambda job: int(summed(x, "shards", "summary-shard", job)["tar-objs"]) == len(SHARDS))


@kind
def index(x, _b):
    return Job(action(x, "POST", "/v1/buckets/shards", "index-shard", {}))


@kind
def rechunk(x, b):
    x.bucket(b, OBJECTS)
    return Job(action(x, "POST", f"/v1/buckets/{b}", "rechunk", {"objsize-limit": 40_000, "chunk-size": 16384}), check=lambda _: x.objects(b) == OBJECTS,
               local=True)


@kind
def encrypt(x, b):
    x.bucket(b, OBJECTS)
    orlop(x.c, "bucket", "settings", "set", f"ais://{b}", "encryption", "on")

    def check(_):
        with x.wire() as w:
            return all(w.request("HEAD", f"/s3/{b}/{n}")[1].get("x-amz-server-side-encryption") for n in NAMES) and x.objects(b) == OBJECTS
    return Job(by_name(x, "encrypt", b), check=check)


@kind
def rewrap(x, _b):
    return Job(by_name(x, "rewrap-keys", "src"))


@kind
def lifecycle(x, b):
    x.bucket(b)
    rule = "<Filter/><Status>Enabled</Status><Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>"
    x.ask("PUT", f"/s3/{b}?lifecycle", f"<LifecycleConfiguration><Rule>{rule}</Rule></LifecycleConfiguration>")
    for name in NAMES:
        x.ask("PUT", f"/v1/objects/{b}/{name}", b"old")
    return Job(by_name(x, "lifecycle", b), check=lambda _: not x.objects(b))


@kind
def ec_encode(x, b):
    x.bucket(b, OBJECTS, {"ec": {"enabled": True, "data_slices": 1, "parity_slices": 1}})
    return Job(by_name(x, "ec-encode", b), check=lambda _: x.objects(b) == OBJECTS and "unavailable" not in health(x.c, b))


@kind
def rename(x, b):
    x.bucket(b, {"o": b"1"})
    return Job(action(x, "POST", f"/v1/buckets/{b}?bck_to=ais/@%23/{b}-new/", "move-bck", None), check=lambda _: x.objects(b + "-new") == {"o": b"1"})


@kind
def mirror(x, b):
    x.bucket(b, {"o": b"1"})
    return Job(action(x, "POST", f"/v1/buckets/{b}", "make-n-copies", 1), local=True)


@kind
def scrub(x, _b):
    return Job(by_name(x, "scrub", "src"), local=True)


@kind
def cleanup(x, _b):
    return Job(by_name(x, "cleanup-store"), local=True)


@kind
def lru(x, _b):
    return Job(by_name(x, "lru"), local=True)


@kind
def warm_up(x, _b):
    return Job(by_name(x, "load-lom-cache", "src"), local=True)

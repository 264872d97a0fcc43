"""What the real services do and a simple server would not: orders, empty pages, errors inside a 200, redirects, narrow rights."""

from __future__ import annotations

import gzip
import hashlib
import io
import json
import pathlib
import re
import subprocess
import tarfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import quote

import azure_double
import coherence
import cold
from double import Blob, Refused, slash_first
from lib.node import BINARY
from lib.orlop import until
from lib.wire import JSON
from place import Place

MIB = 1 << 20


def fill(s: Place, bucket: str, names: list[str]) -> list[str]:
    s.bucket(bucket).clear()
    for n in names:
        s.cloud.put(bucket, n, Blob(n.encode()))
    return sorted(names, key=str.encode)


def finished(s: Place, job: bytes) -> dict[str, Any]:
    told: dict[str, Any] = until("the end of the job", lambda: (t := cold.status(s, job.decode()))["end_time"] and t)
    return told


def copy(s: Place, bucket: str, to: str) -> dict[str, Any]:
    return finished(s, s.wire.expect(s.wire.action("POST", s.of(bucket) + "&bck_to=" + quote(f"ais/@#/{to}/", safe=""), "copy-bck", {}))[2])


# ---- listings ----

def lake(s: Place) -> None:
    """A Data Lake account is listed completely and in bytewise order, wherever its pages end. Its directories are no objects."""
    s.cloud.modes["lake"] = True
    parts = ["a", "a-", "a.b", "a b", "a-a", "a0", "b"]
    for short in (2, 5, 5000):
        s.cloud.modes["short"] = short
        paths = {"/".join(s.rng.choices(parts, k=s.rng.choice((1, 2, 3, 3, 3)))) for _ in range(45)}
        names = fill(s, "lake", [p for p in sorted(paths) if not any(q.startswith(p + "/") for q in paths)])
        for size in (0, 3):
            assert s.listed("lake", pagesize=size) == names, (short, size)
        after = s.rng.choice(names)
        assert s.listed("lake", after) == names[names.index(after) + 1:], after
        assert s.listed("lake", prefix="a-") == [n for n in names if n.startswith("a-")]
        top = sorted({"".join(n.partition("/")[:2]) for n in names}, key=str.encode)
        assert s.listed("lake", flags="2048", pagesize=2) == top
    s.cloud.modes["short"] = 10
    names = fill(s, "lake", [f"{d}/{i:02}" for d in ("train", "train-2") for i in range(25)] + ["train.csv", "val.csv"])
    assert not copy(s, "lake", "copied")["err"] and s.wire.names("copied") == names
    assert [s.wire.request(method, s.at("lake", "train"))[0] for method in ("HEAD", "GET")] == [404, 404]


def skipping(s: Place) -> None:
    """A short page from the middle of a container does not cost a request for each short page before it."""
    names = fill(s, "skipped", [f"{i:04}" for i in range(600)])
    s.wire.expect(s.wire.request("HEAD", s.of("skipped")))
    before = s.cloud.requests
    assert s.listed("skipped", "0589", pagesize=5) == names[590:] and s.cloud.requests - before <= 4


def empty_pages(s: Place) -> None:
    """A listing continues after pages that are empty and truncated."""
    names = fill(s, "sparse", [f"o{i}" for i in range(7)])
    s.cloud.modes["empty"] = 3
    assert s.listed("sparse", pagesize=3) == names


def unordered(s: Place) -> None:
    """A store that speaks S3 but lists in another order gives an error, never a short listing."""
    names = fill(s, "tree", [f"{d}/{i}" for d in ("a", "a-2") for i in range(4)] + ["b"])
    s.cloud.modes["order"] = slash_first
    assert s.listed("tree") == names, "one page can be sorted"
    for size in range(1, 9):
        try:
            got = s.listed("tree", pagesize=size)
        except AssertionError as e:
            assert "bytewise order" in str(e), e
        else:
            raise AssertionError(f"pages of {size}: {got}")


def odd_names(s: Place) -> None:
    """A job skips the names that Orlop does not accept, and reports them."""
    names = fill(s, "odd", ["./stray", "a/../b", "o1", "o2"])[2:]
    assert "skipped an object" in copy(s, "odd", "even")["err"] and s.wire.names("even") == names
    assert "skipped an object" in finished(s, s.wire.expect(s.wire.action("POST", s.of("odd"), "prefetch-listrange", {}))[2])["err"]


# ---- transient failures ----

def error_in_200(s: Place) -> None:
    """CompleteMultipartUpload can fail after it has sent status 200; it is then sent again."""
    there, data = s.bucket("late"), s.bytes.of("o", 1, 17 * MIB)
    s.cloud.once.append(("POST .*uploadId", Refused(200, "InternalError")))
    s.wire.expect(s.wire.request("PUT", s.at("late", "o"), data))
    assert there["o"].data == data


def completion_without_etag(s: Place) -> None:
    """The ETag of a multipart upload follows from its parts, if the store does not send it."""
    coherence.known(s, "untagged")
    s.cloud.modes["no etag"] = True
    sums = b"".join(hashlib.md5(bytes(n)).digest() for n in (16 * MIB, 1))
    reply = s.wire.expect(s.wire.request("PUT", "/s3/untagged/o", bytes(16 * MIB + 1)))
    assert reply[1]["ETag"] == f'"{hashlib.md5(sums).hexdigest()}-2"', reply[1]["ETag"]


def other_region(s: Place) -> None:
    """All first readers of a bucket in another region are served, not only the one that learns the region."""
    names = fill(s, "far", [f"o{i}" for i in range(6)])
    s.wire.expect(s.wire.request("HEAD", s.of("far")))
    handler: Any = s.cloud.server.RequestHandlerClass
    together = threading.Barrier(len(names), timeout=25)
    handler.check = lambda rq: "/eu-west-1/" in rq.headers["Authorization"] or together.wait()
    s.cloud.modes["region"] = "eu-west-1"
    with ThreadPoolExecutor(len(names)) as pool:
        got = list(pool.map(lambda n: s.node.wire().request("GET", s.at("far", n))[2].decode(), names))
    del handler.check
    assert got == names, got


def transcoded(s: Place) -> None:
    """An object that is stored with gzip is served as it is stored, also by stores that would decompress it."""
    packed = gzip.compress(b"hello " * 100)
    s.bucket("packed")["o"] = Blob(packed, headers={"content-encoding": "gzip"})
    s.cloud.modes["transcode"] = True
    assert s.wire.request("HEAD", s.at("packed", "o"))[0] == 200 and s.wire.request("GET", s.at("packed", "o"))[2] == packed


def busy_token_service(s: Place) -> None:
    """A token service that fails for a moment is asked again."""
    fill(s, "tokens", ["o"])
    s.node.stop()
    s.wire = s.node.start().wire()
    s.cloud.once += [("/token", Refused(503, "busy")), ("/token", Refused(429, "slow down"))]
    assert s.wire.request("GET", s.at("tokens", "o"))[2] == b"o"


def resumed(s: Place) -> None:
    """A resumable upload survives chunks that are stored in part and responses that are lost. A refused one is cancelled."""
    there, data = s.bucket("resumed"), s.bytes.of("o", 1, 17 * MIB + 5)
    s.cloud.modes["short"] = 9 * MIB
    s.cloud.lose += ["PUT .*upload_id.* 308$", "PUT .*upload_id.* 200$"]
    s.wire.expect(s.wire.request("PUT", s.at("resumed", "o"), data, {"Ais-Custom-Md": "Content-Type=image/jpeg"}))
    assert there["o"].data == data and there["o"].headers == {"content-type": "image/jpeg"}
    s.wire.expect(s.wire.request("PUT", s.at("resumed", "twins"), b"x", {"Ais-Custom-Md": "Content-Type=a/old", "ais-custom-md": "content-type=a/new"}))
    assert there["twins"].headers == {"content-type": "a/new"}
    s.cloud.once.append(("PUT .*upload_id", Refused(403, "no")))
    assert s.wire.request("PUT", s.at("resumed", "p"), data)[0] == 403 and "p" not in there and not s.cloud.uploads
    s.cloud.once.append(("PUT .*upload_id", Refused(410, "the session is gone")))
    assert s.wire.request("PUT", s.at("resumed", "p"), data)[0] == 503 and "p" not in there


def reasons(s: Place) -> None:
    """A refusal by Google's XML API reaches the client with its reason."""
    fill(s, "why", ["o"])
    s.cloud.once.append(("GET /why/o", Refused(403, "Billing is disabled")))
    assert "Billing is disabled" in json.loads(s.wire.request("GET", s.at("why", "o"))[2])["message"]


# ---- narrow rights ----

def container_sas(s: Place) -> None:
    """A SAS for one container opens it, although it cannot read the container's properties; so does one that cannot list."""
    with_sas = Place("azure", 1, env={"AZURE_STORAGE_KEY": "", "AZURE_STORAGE_SAS_TOKEN": azure_double.SAS})
    try:
        object_rights(with_sas, "comp=list")
    finally:
        with_sas.close()


def object_roles(s: Place) -> None:
    """Google's roles for objects open a bucket, although they lack storage.buckets.get."""
    s.cloud.modes["object roles"] = True
    object_rights(s, r"/o\?")


def object_rights(s: Place, listing: str) -> None:
    assert fill(s, "shared", ["o"]) == s.listed("shared")
    fill(s, "unlisted", ["o"])
    s.cloud.once.append((listing, Refused(403, "Denied")))
    assert s.wire.request("GET", s.at("unlisted", "o"))[2] == b"o"
    assert s.wire.request("HEAD", s.of("missing"))[0] == 404
    fill(s, "closed", ["o"])
    s.cloud.once += [(listing, Refused(403, "Denied")), ("/closed/.*check", Refused(403, "Denied"))]
    assert s.wire.request("HEAD", s.of("closed"))[0] == 403


def requester_pays(s: Place) -> None:
    """A requester-pays bucket is refused until the property accepts the charges."""
    fill(s, "paid", ["o"])
    s.cloud.modes["requester pays"] = True
    assert s.wire.request("GET", s.at("paid", "o"))[0] in (400, 403)
    s.wire.expect(s.wire.action("POST", s.of("paid"), "create-bck", {"extra": {"requester_pays": True}}))
    assert s.wire.request("GET", s.at("paid", "o"))[2] == b"o" and s.listed("paid") == ["o"]
    assert s.wire.create_bucket("free", {"extra": {"requester_pays": True}})[0] == 400


# ---- AIStore's features ----

def metric(s: Place, name: str) -> float:
    return sum(map(float, re.findall(rf"^ais_target_{name}{{.*}} (\S+)$", s.wire.request("GET", "/metrics")[2].decode(), re.M)))


def adapts(s: Place) -> None:
    """Throttling halves a limited rate, and the request is retried num_retries times. Only a lower bound of time is checked."""
    names = fill(s, "slow", ["a", "b", "c", "d", "e", "f"])
    limit = {"enabled": True, "interval": "1s", "max_tokens": 100, "num_retries": 1}
    s.wire.expect(s.wire.action("PATCH", s.of("slow"), "set-bprops", {"rate_limit": {"backend": limit}}))
    s.cloud.modes["throttle"], before, retries = lambda: True, s.cloud.requests, metric(s, "ratelim_retry_get_count")
    for _ in range(4):
        assert s.wire.request("GET", s.at("slow", "a"))[0] == 503
        time.sleep(0.3)  # the rate is halved at most four times a second
    assert s.cloud.requests == before + 8
    assert metric(s, "ratelim_retry_get_count") == retries + 4 and metric(s, "ratelim_retry_get_ns_total") > 0
    del s.cloud.modes["throttle"]
    began = time.monotonic()
    assert [s.wire.request("GET", s.at("slow", n))[2].decode() for n in names] == names
    assert time.monotonic() - began > 0.7, "five gaps of 160 ms or more, instead of 10"
    s.cloud.once.append(("PUT", Refused(503, "SlowDown")))
    s.wire.expect(s.wire.request("PUT", s.at("slow", "g"), b"x"))
    assert metric(s, "ratelim_retry_put_count") == 1 and metric(s, "ratelim_retry_put_ns_total") > 0


def disabled(s: Place) -> None:
    """A disabled provider gets no request, also after a restart. Cached objects are still served."""
    fill(s, "off", ["cached", "cold"])
    s.wire.expect(s.wire.request("GET", s.at("off", "cached")))
    s.wire.expect(s.wire.request("PUT", "/v1/cluster/disable-bend/aws"))
    before = s.cloud.requests
    for _ in range(2):
        for reply in (s.wire.request("GET", s.at("off", "cold")), s.wire.action("GET", s.of("off"), "list", {})):
            assert reply[0] >= 400 and b"disabled" in reply[2], reply
        assert s.wire.request("GET", s.at("off", "cached"))[2] == b"cached" and s.cloud.requests == before
        s.node.stop()
        s.wire = s.node.start().wire()
    assert s.wire.request("PUT", "/v1/cluster/enable-bend/gcp")[0] == 400
    s.wire.expect(s.wire.request("PUT", "/v1/cluster/enable-bend/aws"))
    assert s.wire.request("GET", s.at("off", "cold"))[2] == b"cold"


def counted(s: Place) -> None:
    """A blob download refuses a missing object and can use one stream. It and prefetch move their metrics."""
    fill(s, "blobs", ["small"])
    for name in ("one", "two"):
        s.cloud.put("blobs", name, Blob(bytes(MIB)))
    objects = s.of("blobs").replace("/buckets/", "/objects/")
    want = {"getblob_count": 1, "getblob_bytes": MIB, "err_getblob_count": 1, "prefetch_cold_count": 1, "prefetch_cold_bytes": 5,
            "prefetch_blob_count": 1, "prefetch_blob_bytes": MIB, "err_prefetch_count": 1, "ver_change_bytes": 5}
    before = {name: metric(s, name) for name in want}
    assert s.wire.action("POST", objects, "blob-download", {}, "typo")[0] == 404
    s.cloud.once.append(("GET /blobs/one", Refused(403, "AccessDenied")))
    assert finished(s, s.wire.expect(s.wire.action("POST", objects, "blob-download", {}, "one"))[2])["err"]
    assert not finished(s, s.wire.expect(s.wire.action("POST", objects, "blob-download", {"num-workers": -1, "chunk-size": 65536}, "one"))[2])["err"]
    assert s.cloud.given == [("/blobs/one", "")]
    wanted = {"objnames": ["one", "small", "two", "typo"], "blob-threshold": MIB}
    finished(s, s.wire.expect(s.wire.action("POST", s.of("blobs"), "prefetch-listrange", wanted))[2])
    s.cloud.put("blobs", "small", Blob(b"new"))
    assert s.wire.request("GET", s.at("blobs", "small", "&latest-ver=true"))[2] == b"new"
    assert {name: metric(s, name) - before[name] for name in want} == want and metric(s, "prefetch_cold_ns_total") > 0
    assert s.wire.action("GET", "/v1/buckets?provider=ais", "list", None, "absent")[2].strip() == b"[]"


def idle_copy(s: Place) -> None:
    """AIStore's clients wait for the copy of a cloud bucket by asking for the active job until it is idle."""
    fill(s, "idle", ["o"])
    job = copy(s, "idle", "idle-copy")["uuid"]
    reply = s.wire.request("GET", "/v1/cluster?what=qryxstats", json.dumps({"id": job, "show_active": True}), {"Content-Type": "application/json"})
    ((snap,),) = json.loads(s.wire.expect(reply)[2]).values()
    assert snap["id"] == job and snap["is_idle"], snap


def downloads(s: Place) -> None:
    """A download from the bucket's cloud fetches what is missing or stale. It and a sort also work through backend_bck."""
    names = fill(s, "down", ["a-1.x", "a-2.x", "a-3.y", "b-4.x"])
    s.wire.expect(s.wire.create_bucket("front", {"backend_bck": {"name": "down", "provider": s.provider}}))

    def download(**more: object) -> tuple[int, ...]:
        asked = json.dumps({"type": "backend", "bucket": {"name": "front"}, **more})
        job = json.loads(s.wire.expect(s.wire.request("POST", "/v1/download", asked, JSON))[2])["id"]
        finished(s, job.encode())
        told = json.loads(s.wire.expect(s.wire.request("GET", "/v1/download", json.dumps({"id": job}), JSON))[2])
        return tuple(told[k] for k in ("total", "finished_cnt", "skipped_cnt", "error_cnt"))

    assert download(prefix="a-", suffix=".x") == (2, 2, 0, 0)
    assert (cached := s.listed("down", flags="1")) == names[:2], cached
    s.cloud.put("down", "a-1.x", Blob(b"new"))
    assert download() == (4, 4, 1, 0) and s.wire.get("front", "a-1.x")[2] == b"new"
    del s.bucket("down")["a-2.x"]
    assert download() == (3, 3, 3, 0) and cold.is_here(s, "down", "a-2.x")
    assert download(synchronize=True) == (4, 4, 3, 0) and not cold.is_here(s, "down", "a-2.x")
    assert download(type="single", from_remote=True, object_name="absent") == (1, 0, 0, 1)
    for i in range(1100):
        s.cloud.put("down", f"many-{i:04}", Blob(b"x"))
    assert download(prefix="many-", suffix="99") == (11, 11, 0, 0), "more than one page"
    shard = io.BytesIO()
    with tarfile.open(fileobj=shard, mode="w") as tar:
        tar.add(__file__, "sample.py")
    s.wire.expect(s.wire.put("front", "in-0.tar", shard.getvalue()))
    sort = {"input_bck": {"name": "front"}, "input_extension": ".tar", "input_format": {"template": "in-{0..0}"}, "output_format": "out-{0..0}",
            "output_shard_size": "1MiB"}
    s.wire.expect(s.wire.request("POST", "/v1/sort", json.dumps(sort), JSON))
    until("the sorted shard in the cloud", lambda: "out-0.tar" in s.bucket("down"))


def options(s: Place) -> None:
    """Options of listings take effect, and those of jobs that cannot are refused."""
    fill(s, "options", ["d/o", "top"])
    assert b"the cloud was not asked" in s.wire.expect(s.wire.action("GET", s.of("options"), "list", {"flags": "64"}), 404)[2]
    status, _, body = s.wire.action("GET", s.of("options"), "summary-bck", {"dont_add_remote": True})
    assert status == 501 and b"dont_add_remote" in body, body
    s.cloud.once.append(("HEAD /options", Refused(403, "AccessDenied")))
    assert s.listed("options", flags=str(128 | 2048 | 8192)) == ["top"] and s.cloud.once.pop(), "no lookup, one level, no directories"
    assert s.wire.action("POST", s.of("options"), "rechunk", {"sync-remote": True})[0] == 501
    assert b"not supported" in s.wire.action("POST", s.of("absent"), "create-bck")[2]


def blob_by_get(s: Place) -> None:
    """A blob download that a GET starts is one job for all its readers. It shows progress, and stopping it ends them."""
    s.bucket("byget")
    s.cloud.put("byget", "o", Blob(bytes(2 * MIB)))

    def jobs(**query: object) -> list[dict[str, Any]]:
        asked = json.dumps({"kind": "blob-download", "buckets": [{"name": "byget", "provider": s.provider}], **query})
        reply = s.wire.request("GET", "/v1/cluster?what=qryxstats", asked, JSON)
        return [j for of_node in json.loads(reply[2]).values() for j in of_node] if reply[0] == 200 else []

    for stopped in (True, False):
        s.cloud.pause, before = MIB, metric(s, "getblob_bytes")
        s.cloud.go_on.clear()
        readers = [cold.Reader(s, s.at("byget", "o"), {"Ais-Blob-Download": "true", "Ais-Blob-Workers": "-1"}) for _ in range(2)]
        (job,) = until("progress", lambda: [j for j in jobs(show_active=True) if int(j["stats"]["loc-bytes"]) > 0])
        if stopped:
            s.wire.expect(s.wire.action("PUT", "/v1/cluster", "stop", {"id": job["id"]}))
            until("the job's end", lambda: not jobs(show_active=True))
        s.cloud.go_on.set()
        assert [r.rest() for r in readers] == 2 * [None if stopped else bytes(2 * MIB)]
        assert finished(s, job["id"].encode())["aborted"] == stopped and cold.is_here(s, "byget", "o") != stopped
        assert metric(s, "getblob_bytes") - before == (0 if stopped else 2 * MIB)
    for size in 1, 10_000, 100_000:
        s.cloud.put("byget", name := f"small{size}", Blob(b"x" * size))
        assert s.wire.request("GET", s.at("byget", name), None, {"Ais-Blob-Download": "true"})[2] == b"x" * size
        (job,) = (j for j in jobs() if j.get("ctlmsg") == name)
        assert not finished(s, job["id"].encode())["aborted"]
    objects = s.of("byget").replace("/buckets/", "/objects/")
    assert b"full-size" in s.wire.action("POST", objects, "blob-download", {"full-size": 5}, "o")[2]


def evicted_checksum(s: Place) -> None:
    """HEAD of an object that is not cached has the cloud's checksum."""
    s.bucket("sums")
    s.wire.expect(s.wire.request("PUT", s.at("sums", "o"), b"data"))
    s.evict("sums")
    head = s.wire.expect(s.wire.request("HEAD", s.at("sums", "o")))[1]
    assert (head["Ais-Checksum-Type"], head["Ais-Checksum-Value"]) == ("md5", hashlib.md5(b"data").hexdigest()), head.items()


def foreign_blocks(s: Place) -> None:
    """Uncommitted blocks of another program make a large write fail. The error names the remedy, and the remedy works."""
    there, large = s.bucket("blocks"), bytes((16 << 20) + 1)
    s.cloud.uploads["blocks/o"] = {"MQ==": b"theirs"}
    status, _, body = s.wire.request("PUT", s.at("blocks", "o"), large)
    assert status == 400 and b"uncommitted blocks" in body and "o" not in there, (status, body)
    for data in (b"", large):
        s.wire.expect(s.wire.request("PUT", s.at("blocks", "o"), data))
    assert there["o"].data == large


def command_line(s: Place) -> None:
    """The command line sets the properties of cloud buckets, lists them, and gives hints that fit."""
    def orlop(*args: str, code: int = 0) -> str:
        done = subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", f"http://127.0.0.1:{s.node.port}", *args],
                              capture_output=True, text=True, check=False)
        assert done.returncode == code, (args, done)
        return done.stdout + done.stderr

    fill(s, "line", ["o"])
    assert "gs://line" not in (used := orlop("ls", "gs://")) and "--all" in used
    assert "gs://line" in orlop("bucket", "ls", "--all", "gs://") and "gs://line" in orlop("bucket", "ls", "--all")
    orlop("bucket", "create", "gs://line", "-p", "extra.requester_pays=true")
    orlop("bucket", "props", "set", "gs://line", "extra.aws.max_pagesize=10", "extra.cold_range=pieces", "lru.enabled=true")
    assert "gte" in orlop("bucket", "props", "set", "gs://line", "rate_limit.backend.per_op_max_tokens=gte:5", code=1)
    orlop("bucket", "cp", "gs://line", "ais://kept", "--wait")
    assert not json.loads(orlop("bucket", "props", "show", "ais://kept", "--json"))["lru"]["enabled"], "a copy is not a cache"
    orlop("bucket", "create", "ais://front")
    orlop("bucket", "props", "set", "ais://front", "backend_bck=gs://line")
    assert orlop("cat", "ais://front/o") == "o"
    orlop("bucket", "props", "set", "ais://front", "backend_bck=none")
    orlop("cat", "ais://front/o", code=3)
    assert "bucket create" not in orlop("ls", "gs://no-such-bucket-here", code=3)
    s.cloud.once.append(("DELETE", Refused(403, "No")))
    assert "--token-file" not in orlop("rm", "gs://line/o", code=1)
    orlop("config", "set", 'backend={"gcp": {}, "azure": {}}')
    assert "no usable credentials for azure" in orlop("ls", "az://line", code=3)


TESTS = {"aws": (*coherence.ALL, coherence.odd_conditions, coherence.odd_guards, coherence.parts_sent_once,
                 coherence.conflicting_guards, coherence.damaged_object, coherence.true_conditions_refused, coherence.changed_back,
                 coherence.uncached_overwrite, completion_without_etag,
                 adapts, disabled, counted, idle_copy, downloads, options, blob_by_get, requester_pays, empty_pages, unordered, odd_names, error_in_200, other_region, transcoded),
         "azure": (*coherence.ALL, coherence.versions, coherence.parts_sent_once, evicted_checksum, foreign_blocks, skipping, lake, container_sas),
         "gcp": (*coherence.ALL, coherence.versions, busy_token_service, resumed, reasons, object_roles, requester_pays, command_line),
         "oci": (*coherence.ALL, coherence.parts_sent_once)}


def run(provider: str, seed: int, only: list[str] | None = None) -> None:
    tests = [t for t in TESTS.get(provider, ()) if not only or t.__name__ in only]
    if not tests:
        return
    s = Place(provider, seed)
    try:
        for test in tests:
            s.cloud.calm()
            test(s)
            assert not s.cloud.once and not s.cloud.lose and not s.cloud.problems, (s.cloud.once, s.cloud.lose, s.cloud.problems[:5])
            assert not s.cloud.meanwhile, s.cloud.meanwhile
            print(f"{provider}: {test.__name__}", flush=True)
    finally:
        s.close()

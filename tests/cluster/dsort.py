"""Sorting the members of shards over several targets (dsort), for tests/cluster/jobs: every algorithm and format, order by a key map, reactions, a kill in the middle."""

import hashlib
import io
import json
import random
import shutil
import subprocess
import tarfile
import zipfile

from lib.orlop import until

IN, OUT = "sort-in", "sort-out"


def lz4(how, data):
    return subprocess.run(["lz4", "-q", how], input=data, stdout=subprocess.PIPE, check=True).stdout


def pack(members, ext):
    """An archive of {name: bytes}, in order."""
    out = io.BytesIO()
    if ext == ".zip":
        with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as z:
            for name, data in members:
                z.writestr(name, data)
    else:
        with tarfile.open(fileobj=out, mode="w:gz" if ext == ".tgz" else "w") as t:
            for name, data in members:
                info = tarfile.TarInfo(name)
                info.size = len(data)
                t.addfile(info, io.BytesIO(data))
    return lz4("-zc", out.getvalue()) if ext == ".tar.lz4" else out.getvalue()


def unpack(data, ext):
    if ext == ".zip":
        with zipfile.ZipFile(io.BytesIO(data)) as z:
            return [(i.filename, z.read(i)) for i in z.infolist()]
    with tarfile.open(fileobj=io.BytesIO(lz4("-dc", data) if ext == ".tar.lz4" else data)) as t:
        return [(i.name, t.extractfile(i).read()) for i in t]


def samples(shard, n, rng):
    """Records of two files: an image and its class, which is a number."""
    out = []
    for i in rng.sample(range(n), n):
        stem = f"s{shard:02}/{hashlib.md5(b'%d-%d' % (shard, i)).hexdigest()[:12]}"
        out += [(stem + ".jpg", rng.randbytes(rng.randrange(1, 3000))), (stem + ".cls", b"%d" % rng.randrange(-50, 50))]
    return out


def fill(w, ext, shards=12, n=25, seed=1):
    rng, all_ = random.Random(seed), []
    w.expect(w.create_bucket(IN))
    for s in range(shards):
        members = samples(s, n, rng)
        all_ += members
        w.expect(w.put(IN, f"in-{s:02}{ext}", pack(members, ext)))
    return all_


def sort(w, ext=".tar", check=True, **spec):
    """Runs a sort to its end; returns the reports of all targets, and the job's id."""
    spec = {"input_bck": {"name": IN}, "output_bck": {"name": OUT}, "input_format": {"template": "in-{00..11}"}, "output_format": "out-{0000..9999}",
            "input_extension": ext, "output_shard_size": "100KiB", "description": "a test", **spec}
    status, _, body = w.request("POST", "/v1/sort", json.dumps(spec))
    assert status == 200, (status, body)
    job = body.decode()
    assert job.startswith("srt-"), job
    reports = wait(w, job)
    if check:
        assert not any(r["aborted"] for r in reports.values()), reports
    return reports, job


def wait(w, job):
    def over():
        status, _, body = w.request("GET", f"/v1/sort?uuid={job}")
        reports = json.loads(body)
        return status == 200 and all(r["archived"] for r in reports.values()) and reports
    return until("the sort", over)


def result(w, ext=".tar"):
    """Members of all output shards in order, and how many shards there are."""
    names = w.names(OUT)
    assert all(n.endswith(ext) for n in names), names
    return [m for n in sorted(names) for m in unpack(w.get(OUT, n)[2], ext)], len(names)


def stems(members):
    out = [name.split(".")[0] for name, _ in members]
    assert out[::2] == out[1::2], "a record was torn"
    return out[::2]


def test_dsort(c, _n):
    """All algorithms; what comes out is what went in, records stay together, and each target wrote what is its own."""
    w = c.wire(timeout=60)
    given = fill(w, ".tar")
    classes = {name.split(".")[0]: int(data) for name, data in given if name.endswith(".cls")}
    orders = {
        "alphanumeric": lambda s: s == sorted(s),
        "md5": lambda s: s == sorted(s, key=lambda x: hashlib.md5(x.encode() + b".jpg").hexdigest()),
        "none": lambda s: s == stems(given),
    }
    for kind, right in orders.items():
        reports, _ = sort(w, algorithm={"kind": kind})
        got, shards = result(w)
        assert sorted(got) == sorted(given) and right(stems(got)) and shards > 3, kind
        assert sum(int(r["Metrics"]["shard_creation"]["created_count"]) for r in reports.values()) == shards
        assert sum(int(r["Metrics"]["local_extraction"]["extracted_record_count"]) for r in reports.values()) == len(given)
        w.destroy_bucket(OUT)
    sort(w, algorithm={"kind": "content", "extension": ".cls", "content_key_type": "int", "decreasing": True})
    keys = [classes[s] for s in stems(result(w)[0])]
    assert keys == sorted(keys, reverse=True)
    w.destroy_bucket(OUT)
    shuffles = []
    for seed in ("7", "7", "8"):
        sort(w, algorithm={"kind": "shuffle", "seed": seed})
        shuffles.append(stems(result(w)[0]))
        w.destroy_bucket(OUT)
    assert shuffles[0] == shuffles[1] != shuffles[2] and sorted(shuffles[0]) == sorted(shuffles[2])
    sort(w, dry_run=True)
    assert w.request("HEAD", f"/v1/buckets/{OUT}?provider=ais")[0] == 404
    w.destroy_bucket(IN)


def test_dsort_formats(c, _n):
    """From and to each format."""
    w = c.wire(timeout=60)
    for ext, to in ((".tgz", ".tar"), (".zip", ".tgz"), (".tar", ".zip"), *([(".tar.lz4", ".tar.lz4")] if shutil.which("lz4") else [])):
        given = fill(w, ext, seed=ext)
        sort(w, ext, output_extension=to)
        got, _ = result(w, to)
        assert sorted(got) == sorted(given) and stems(got) == sorted(stems(given)), (ext, to)
        w.destroy_bucket(OUT)
        w.destroy_bucket(IN)


def test_dsort_reactions(c, _n):
    """A shard that is missing, a member that comes twice, a key that no template wants: ignored, told, or the end."""
    w = c.wire(timeout=60)
    given = fill(w, ".tar", shards=11)
    w.expect(w.put(IN, "in-11.tar", pack([("x.txt", b"old"), ("y.txt", b"y"), ("x.txt", b"new")], ".tar")))
    given += [("x.txt", b"new"), ("y.txt", b"y")]
    w.expect(w.delete(IN, "in-05.tar"))
    given = [(n, d) for n, d in given if not n.startswith("s05/")]
    reports, _ = sort(w, Config={"missing_shards": "warn", "duplicated_records": "warn"})
    warnings = sorted(x for r in reports.values() for x in r["Metrics"].get("warnings", []))
    assert len(warnings) == 2 and "duplicated" in warnings[0] and "in-05.tar" in warnings[1], warnings
    assert sorted(result(w)[0]) == sorted(given)
    w.destroy_bucket(OUT)
    for config in ({"missing_shards": "abort"}, {"duplicated_records": "abort"}):
        reports, _ = sort(w, check=False, Config=config)
        assert any(r["aborted"] and r["Metrics"]["errors"] for r in reports.values()), reports
        w.destroy_bucket(OUT)
    w.expect(w.request("PUT", "/v1/cluster/set-config?distributed_sort.missing_shards=abort"))  # of requests that do not say
    reports, _ = sort(w, check=False)
    assert any(r["aborted"] for r in reports.values()), reports
    w.expect(w.request("PUT", "/v1/cluster/set-config?distributed_sort.missing_shards=ignore"))
    w.destroy_bucket(OUT)
    w.expect(w.put(IN, "map.txt", b"^s0[0-4]/\tlow-%d\n^s\\d+/.*jpg\thigh-{0..999}\nx.txt\tlow-%d\n"))
    url = f"http://127.0.0.1:{c.proxies[0].port}/v1/objects/{IN}/map.txt?provider=ais"
    reports, _ = sort(w, check=False, ekm_file=url)
    assert any("multiple matches" in "".join(r["Metrics"].get("errors", [])) for r in reports.values()), reports
    w.expect(w.put(IN, "map.txt", b"^s0[0-4]/\tlow-%d\n^s(0[5-9]|1\\d)/.*jpg\thigh-{0..999}\nx.txt\tlow-%d\n"))
    sort(w, ekm_file=url, Config={"ekm_missing_key": "ignore"})
    for name in w.names(OUT):
        for member, _ in unpack(w.get(OUT, name)[2], ".tar"):
            assert name.startswith("low-" if member[:3] in ("s00", "s01", "s02", "s03", "s04", "x.t") else "high-"), (name, member)
    drop = [w.request("POST", "/v1/sort", json.dumps(x))[0] for x in ({}, {"input_bck": {"name": IN}}, {"input_bck": {"name": IN}, "output_format": "x"})]
    assert drop == [400, 400, 400], drop
    w.destroy_bucket(OUT)
    w.destroy_bucket(IN)


def test_dsort_kill(c, _n):
    """A target is killed while it sorts and comes back: all is there at the end."""
    w = c.wire(timeout=60)
    given = fill(w, ".tar", n=150)
    for victim in c.targets[:2]:
        spec = {"input_bck": {"name": IN}, "output_bck": {"name": OUT}, "input_format": {"template": "in-{00..11}"}, "output_format": "out-{0000..9999}",
                "input_extension": ".tar", "output_shard_size": "30KiB"}
        job = w.expect(w.request("POST", "/v1/sort", json.dumps(spec)))[2].decode()
        victim.kill()
        victim.start()
        c.settle()
        c.rebalanced()
        w = c.wire(timeout=60)
        reports = wait(w, job)
        assert not any(r["aborted"] for r in reports.values()), reports
        assert sorted(result(w)[0]) == sorted(given)
        w.destroy_bucket(OUT)
    w.destroy_bucket(IN)


TESTS = [test_dsort, test_dsort_formats, test_dsort_reactions, test_dsort_kill]

"""Archives: members in and out of shards, lists of their contents, shards made of objects; against the tools that others use."""

import gzip
import io
import os
import shutil
import subprocess
import tarfile
import zipfile

import pytest
from aistore.sdk.archive_config import ArchiveConfig, ArchiveMode

from conftest import wait_job
from lib.orlop import until
from wire import check_error

FORMATS = ["tar", "tgz", "tar.lz4", "zip"]
MEMBERS = {f"dir/{i:03d}.{ext}": os.urandom(i * 37) if ext == "bin" else (f"line {i}\n" * i).encode() for i in range(40) for ext in ("txt", "bin")}
MEMBERS["n" * 180 + "/é.txt"] = b"long and not ASCII"


def tool(name):
    return pytest.param(name, marks=pytest.mark.skipif(not shutil.which(name), reason=f"no {name}"))


def unpack(fmt, data):
    """{name: bytes}, by Python's own libraries; LZ4 by the lz4 command."""
    if fmt == "zip":
        with zipfile.ZipFile(io.BytesIO(data)) as z:
            assert z.testzip() is None
            return {n: z.read(n) for n in z.namelist()}
    if fmt == "tar.lz4":
        data = subprocess.run(["lz4", "-dc"], input=data, stdout=subprocess.PIPE, check=True).stdout
    with tarfile.open(fileobj=io.BytesIO(data), mode="r|gz" if fmt == "tgz" else "r|") as t:
        return {m.name: t.extractfile(m).read() for m in t}


def pack(how, fmt, folder):
    """An archive of MEMBERS, made by another tool."""
    out = folder / f"by-{how}.{fmt}"
    for name, data in MEMBERS.items():
        path = folder / "files" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
    names = sorted(MEMBERS)
    if how == "python" and fmt == "zip":
        with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as z:
            for n in names:
                z.writestr(n, MEMBERS[n])
    elif how == "python":
        with tarfile.open(out, "w:gz" if fmt == "tgz" else "w") as t:
            for n in names:
                t.add(folder / "files" / n, n)
    elif how == "zip":
        subprocess.run(["zip", "-q", out, *names], cwd=folder / "files", check=True)
    else:
        flags = {"tar": "-cf", "tgz": "-czf", "tar.lz4": "-cf", "zip": "-acf"}[fmt]
        subprocess.run([how, flags, out, *names], cwd=folder / "files", check=True)
    if fmt == "tar.lz4":
        subprocess.run(["lz4", "-z", "-q", out, f"{out}.packed"], check=True)
        os.replace(f"{out}.packed", out)
    return out.read_bytes()


def member(wire, bck, shard, name, **kw):
    return wire.get(bck, shard, params={"archpath": name, **kw})


@pytest.mark.parametrize("fmt", FORMATS)
@pytest.mark.parametrize("how", ["python", tool("tar"), tool("bsdtar"), tool("zip")])
def test_archives_of_other_tools(wire, bck, tmp_path, how, fmt):
    if (how == "zip" and fmt != "zip") or (how == "tar" and fmt == "zip"):
        pytest.skip("does not make it")
    if fmt == "tar.lz4" and not shutil.which("lz4"):
        pytest.skip("no lz4")
    shard = f"s.{fmt}"
    assert wire.put(bck, shard, pack(how, fmt, tmp_path)).status_code == 200
    for name, data in MEMBERS.items():
        r = member(wire, bck, shard, name)
        assert (r.status_code, r.content) == (200, data), name
    listed = {e["name"] for e in wire.list(bck, flags="8").json()["entries"]}
    assert listed == {shard} | {f"{shard}/{n}" for n in MEMBERS}


@pytest.mark.orlop_only
@pytest.mark.parametrize("fmt", ["tar", "tgz", "zip"])
def test_a_name_that_says_nothing(wire, bck, tmp_path, fmt):
    """What an archive is, its first bytes tell."""
    wire.put(bck, "shard", pack("python", fmt, tmp_path))
    assert member(wire, bck, "shard", "dir/007.txt").content == MEMBERS["dir/007.txt"]


@pytest.mark.parametrize("fmt", FORMATS)
def test_a_shard_grows(wire, bck, fmt):
    if fmt == "tar.lz4" and not shutil.which("lz4"):
        pytest.skip("no lz4")
    shard = f"s.{fmt}"
    r = wire.put(bck, shard, b"x", params={"archpath": "x"}, headers={"Ais-Pine": "1"})
    check_error(r, 404)
    some = list(MEMBERS.items())[-12:]
    for name, data in some:
        if data:
            assert wire.put(bck, shard, data, params={"archpath": name}, headers={"Ais-Pine": "2"}).status_code == 200
    want = {n: d for n, d in some if d}
    assert unpack(fmt, wire.content(bck, shard)) == want
    for name, data in want.items():
        assert member(wire, bck, shard, name).content == data
    assert wire.put(bck, shard, b"new", params={"archpath": "new"}).status_code == 200  # without the flag: a new shard
    assert unpack(fmt, wire.content(bck, shard)) == {"new": b"new"}


def test_objects_into_a_shard_by_sdk(client, bucket, bck, make_bucket):
    for name, data in MEMBERS.items():
        bucket.object(name).get_writer().put_content(data)
    to = client.bucket(make_bucket())
    for fmt in FORMATS:
        job = bucket.objects(obj_names=list(MEMBERS)).archive(archive_name=f"all.{fmt}", to_bck=to)
        assert job
        until("the shard", lambda name=f"all.{fmt}": any(e.name == name for e in to.list_all_objects()))
        if fmt != "tar.lz4" or shutil.which("lz4"):
            assert unpack(fmt, to.object(f"all.{fmt}").get_reader().read_all()) == MEMBERS
    one = to.object("all.tgz").get_reader(archive_config=ArchiveConfig(archpath="dir/007.txt"))
    assert one.read_all() == MEMBERS["dir/007.txt"]
    some = to.object("all.zip").get_reader(archive_config=ArchiveConfig(regex="dir/007", mode=ArchiveMode.WDSKEY))
    assert unpack("tar", some.read_all()) == {n: d for n, d in MEMBERS.items() if n.startswith("dir/007.")}
    inside = {e.name for e in to.list_archive("all.zip")}
    assert inside == {f"all.zip/{n}" for n in MEMBERS}


@pytest.mark.parametrize("mode,text,want", [("prefix", "dir/01", 20), ("suffix", ".bin", 40), ("substr", "3.t", 4), ("regexp", r"^dir/\d[02]\d\.txt$", 20), ("prefix", "", 81)])
def test_many_members(wire, shared, tmp_path, mode, text, want):
    for fmt in ("tar", "tgz"):
        wire.put(shared, f"s.{fmt}", pack("python", fmt, tmp_path))
        r = wire.get(shared, f"s.{fmt}", params={"archregx": text, "archmode": mode})
        assert r.headers["Content-Type"] == "application/x-tar"
        found = unpack("tar", r.content)
        assert len(found) == want and all(MEMBERS[n] == d for n, d in found.items())


def test_refused(wire, bck, tmp_path):
    good = pack("python", "tgz", tmp_path)
    wire.put(bck, "s.tgz", good)
    wire.put(bck, "cut.tgz", good[: len(good) // 2])
    wire.put(bck, "none.tar", b"no archive" * 100)
    wire.put(bck, "text", b"text")
    check_error(member(wire, bck, "s.tgz", "nothing"), 404)
    check_error(member(wire, bck, "s.tgz", "../../etc/passwd"), 404)
    for shard in ("cut.tgz", "none.tar", "text"):
        check_error(member(wire, bck, shard, "dir/001.txt"), 400)
    check_error(member(wire, bck, "s.tgz", "x", archregx="y", archmode="prefix"), 400)
    check_error(member(wire, bck, "s.tgz", "x", archmime="rar"), 400)
    check_error(wire.get(bck, "s.tgz", params={"archregx": "x", "archmode": "glob"}), 400)
    check_error(wire.get(bck, "s.tgz", params={"archregx": "(", "archmode": "regexp"}), 400)
    check_error(wire.put(bck, "n.tar", b"", params={"archpath": "empty"}), 400)
    check_error(wire.put(bck, "n.tar", b"x", params={"archpath": "x", "archmime": "zip"}), 400)


@pytest.mark.orlop_only
def test_a_bomb_is_an_error(wire, bck):
    """4 GiB from 4 MiB: refused long before its end, by its ratio."""
    head = tarfile.TarInfo("bomb")
    head.size = 4 << 30
    packed = gzip.compress(head.tobuf(tarfile.GNU_FORMAT), 1) + gzip.compress(bytes(32 << 20), 9) * 128
    wire.put(bck, "bomb.tgz", packed)
    check_error(member(wire, bck, "bomb.tgz", "bomb"), (400, 413))


@pytest.mark.orlop_only
def test_indexes(client, wire, bck, tmp_path):
    for fmt in ("tar", "zip"):
        wire.put(bck, f"s.{fmt}", pack("python", fmt, tmp_path))
    wire.put(bck, "plain", b"text")

    def summary():
        job = wire.bucket("GET", bck, "summary-shard", {})
        assert job.status_code == 202
        return until("the summary", lambda: (r := wire.bucket("GET", bck, "summary-shard", {"uuid": job.text})).status_code == 200 and r.json())

    assert summary()["tar-objs"] == "2" and summary()["shards"] == "0"
    job = wire.bucket("POST", bck, "index-shard", {})
    assert job.status_code == 200, job.text
    wait_job(client, job.text)
    done = summary()
    assert (done["shards"], done["archived-objs"], done["stale-indexes"]) == ("2", str(2 * len(MEMBERS)), "0")
    wire.put(bck, "s.tar", pack("python", "tar", tmp_path))
    assert summary()["stale-indexes"] == "1"
    wire.put(bck, "new.tar", pack("python", "tar", tmp_path))
    wait_job(client, wire.bucket("POST", bck, "index-shard", {"skip-verify": True}).text)
    assert (summary()["shards"], summary()["stale-indexes"]) == ("2", "1")
    wait_job(client, wire.bucket("POST", bck, "index-shard", {}).text)
    assert (summary()["shards"], summary()["stale-indexes"]) == ("3", "0")

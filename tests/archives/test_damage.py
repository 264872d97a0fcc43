"""A shard that its format's own reader refuses gives no data, and no file of a shard vanishes in a sort."""

import gzip
import io
import os
import random
import subprocess
import tarfile
import zipfile

import pytest

pytestmark = pytest.mark.same_user
PICTURE = random.Random(1).randbytes(59000)
# The padding after the end marker crosses 64 KiB, so the last block of compressed data holds only zeros.
FILES = {"0.jpg": PICTURE, "1.jpg": PICTURE[::-1][:3000]}


def tar_of(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return out.getvalue()


def flipped(archive):
    damaged = bytearray(archive)
    damaged[archive.index(PICTURE[30000:30020])] ^= 1
    return bytes(damaged)


def sort(user, bucket, name, status):
    done = user.orlop("shard", "sort", f"ais://{bucket}/{name}", f"ais://{bucket}/out-{{0..9}}.tar", status=status)
    assert any(n.startswith("out-") for n in user.wire().names(bucket)) == (status == 0)
    return done.stderr


@pytest.mark.parametrize(("extension", "tool"), [(".tar.gz", "gzip"), (".tar.lz4", "lz4")])
def test_a_wrong_checksum_is_refused(user, bucket, extension, tool):
    plain = tar_of(FILES)
    good = gzip.compress(plain, 0) if tool == "gzip" else subprocess.check_output([tool, "-c"], input=plain)
    w = user.wire()
    for name, bad in ("flipped" + extension, flipped(good)), ("short" + extension, good[:-2]):
        assert subprocess.run([tool, "-t"], input=bad, capture_output=True).returncode != 0
        w.expect(w.put(bucket, name, bad))
        status, _, body = w.request("GET", f"/v1/objects/{bucket}/{name}?archpath=0.jpg")
        assert status == 400 and b"damaged archive" in body
        assert "damaged archive" in user.orlop("shard", "ls", f"ais://{bucket}/{name}", status=1).stderr
        assert w.request("PUT", f"/v1/objects/{bucket}/{name}?archpath=2.jpg", b"more", {"Ais-Pine": "1"})[0] >= 400
        assert w.get(bucket, name)[2] == bad
        assert name in sort(user, bucket, name, 1)
    w.expect(w.put(bucket, "good" + extension, good))
    assert w.request("GET", f"/v1/objects/{bucket}/good{extension}?archpath=0.jpg")[2] == PICTURE
    sort(user, bucket, "good" + extension, 0)


def test_a_damaged_header_between_two_files_is_not_the_end(user, bucket):
    plain, w = tar_of({"a": bytes(512), "b": b"b"}), user.wire()
    w.expect(w.put(bucket, "a.tgz", gzip.compress(plain[:1024]) + b"\x1e" + gzip.compress(plain[1024:])[1:]))
    assert "damaged" in sort(user, bucket, "a.tgz", 1)


def test_the_stored_members_of_a_zip_are_verified(user, bucket):
    out, w = io.BytesIO(), user.wire()
    with zipfile.ZipFile(out, "w") as archive:
        archive.writestr("0.jpg", PICTURE)
        archive.writestr("1.jpg", FILES["1.jpg"])
    bad = flipped(out.getvalue())
    assert zipfile.ZipFile(io.BytesIO(bad)).testzip() == "0.jpg"
    w.expect(w.put(bucket, "a.zip", bad))
    assert "checksum" in sort(user, bucket, "a.zip", 1)
    status, _, body = w.request("GET", f"/v1/objects/{bucket}/a.zip?archpath=0.jpg")
    assert status == 500 and b"checksum" in body
    assert w.request("GET", f"/v1/objects/{bucket}/a.zip?archpath=1.jpg")[2] == FILES["1.jpg"]


@pytest.mark.parametrize("size", [30000, 59904 + 100], ids=["in data", "in a header"])
def test_a_truncated_tar_is_reported(user, bucket, size):
    user.orlop("put", "-", f"ais://{bucket}/a.tar", stdin=tar_of(FILES)[:size])
    done = user.orlop("shard", "ls", f"ais://{bucket}/a.tar", status=1)
    assert "cut off" in done.stderr and not done.stdout


def test_a_sort_refuses_hard_links(user, bucket, tmp_path):
    (tmp_path / "0.cls").write_text("7")
    os.link(tmp_path / "0.cls", tmp_path / "1.cls")
    w = user.wire()
    for name, options in ("linked.tar", []), ("whole.tar", ["--hard-dereference"]):
        w.expect(w.put(bucket, name, subprocess.check_output(["tar", "-c", *options, "0.cls", "1.cls"], cwd=tmp_path)))
    refusal = sort(user, bucket, "linked.tar", 1)
    assert "1.cls" in refusal and "tar --hard-dereference" in refusal
    assert w.request("GET", f"/v1/objects/{bucket}/linked.tar?archpath=0.cls")[2] == b"7"
    sort(user, bucket, "whole.tar", 0)
    assert user.orlop("shard", "ls", f"ais://{bucket}/out-0.tar").stdout.split() == ["0.cls", "1.cls"]


@pytest.mark.parametrize("extension", [".tar", ".tgz"])
@pytest.mark.parametrize("fault", ["no end marker", "cut off in the padding", "follow the end marker"])
def test_the_end_of_a_tar_is_reported_and_stops_only_a_sort(user, bucket, extension, fault):
    whole, pack = tar_of({"0.cls": b"0", "1.cls": b"1"}), gzip.compress if extension == ".tgz" else bytes
    data = {"no": pack(whole[:2048]), "cut": pack(whole[:2000]), "follow": pack(whole) + pack(tar_of({"2.cls": b"2"}))}[fault.split()[0]]
    uri, out = f"ais://{bucket}/a{extension}", f"ais://{bucket}/out-{{0..9}}.tar"
    user.orlop("put", "-", uri, stdin=data)
    listed = user.orlop("shard", "ls", uri, status=4)
    assert listed.stdout.split() == ["0.cls", "1.cls"] and fault in listed.stderr
    assert user.orlop("cat", uri, "--archpath", "1.cls").stdout == "1"
    assert fault in user.orlop("shard", "sort", uri, out, status=1).stderr
    user.orlop("shard", "sort", "--allow-missing-end", uri, out, status=0 if fault == "no end marker" else 1)
    user.orlop("put", "-", uri, stdin=pack(whole + b"other bytes" * 100))
    user.orlop("shard", "ls", uri)

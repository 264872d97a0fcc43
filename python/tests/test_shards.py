"""WebDataset's samples out of archives."""

import gzip
import io
import tarfile
import zipfile

import in_a_folder
import pytest

from orlop import shards

bucket = in_a_folder.bucket


def archive(files, mode="w", form=tarfile.PAX_FORMAT, mtime=0):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode=mode, format=form) as tar:
        for name, content in files:
            m = tarfile.TarInfo(name)
            m.size, m.mtime = len(content), mtime
            tar.addfile(m, io.BytesIO(content))
    return out.getvalue()


def test_members():
    """Plain headers and others, in one archive; what is cut off is no sample."""
    out = io.BytesIO()
    files = [("a/b.jpg", b"1" * 600), ("x" * 120 + "/" + "y" * 90, b"2"), ("ü" * 200, b"3"), ("c", b"")]
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for name, content in files:
            folder = tarfile.TarInfo("folder")
            folder.type = tarfile.DIRTYPE
            tar.addfile(folder)
            m = tarfile.TarInfo(name)
            m.size = len(content)
            tar.addfile(m, io.BytesIO(content))
    whole = out.getvalue()
    assert [(n, bytes(c)) for n, c in shards.members(whole)] == files
    two = archive(files[:1] * 2)
    assert [bytes(c) for _, c in shards.members(two[: 2 * (512 + 1024)])] == [files[0][1]] * 2
    with pytest.raises(tarfile.ReadError):
        list(shards.members(two[:2000]))
    with pytest.raises(tarfile.ReadError):
        list(shards.members(two[:2300]))


def test_a_wrong_checksum_raises():
    """The padding after the TAR's end marker crosses 64 KiB, so the last member is read before the checksum."""
    zipped = io.BytesIO()
    with zipfile.ZipFile(zipped, "w") as z:
        z.writestr("a", b"sample" * 100)
    for whole in gzip.compress(archive([("a", b"sample" * 10500)]), 0), zipped.getvalue():
        assert [name for name, _ in shards.members(whole)] == ["a"]
        with pytest.raises(tarfile.ReadError):
            shards.members(whole.replace(b"sample", b"simple", 1))


FILES = [("BZh.jpg", b"1" * 600), ("d/\udcff.cls", b""), ("d/ü.bin", bytes(range(256)) * 9000)]


@pytest.mark.parametrize("form", [tarfile.USTAR_FORMAT, tarfile.GNU_FORMAT, tarfile.PAX_FORMAT])
def test_nothing_is_copied_out_of_a_tar(form):
    """A time with a fraction, as WebDataset writes it, gives each file an extended header."""
    whole = bytearray(archive(FILES, form=form, mtime=1.5))
    found = list(shards.members(whole))
    assert [(n, bytes(c)) for n, c in found] == FILES
    assert all(c.obj is whole for _, c in found)


@pytest.mark.parametrize("mode", ["w:gz", "w:bz2", "w:xz"])
def test_packed(mode):
    whole = archive(FILES, mode)
    assert [(n, bytes(c)) for n, c in shards.members(whole)] == FILES
    with pytest.raises(tarfile.ReadError):
        shards.members(whole[: len(whole) // 2])


@pytest.mark.parametrize("how", [zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED])
def test_zip(how):
    files, out = [("a.cls", b""), *FILES[::2]], io.BytesIO()
    with zipfile.ZipFile(out, "w", how) as z:
        z.mkdir("d")
        for name, content in files:
            z.writestr(name, content)
    assert [(n, bytes(c)) for n, c in shards.members(out.getvalue())] == files


def test_no_archives(bucket):
    assert list(shards.members(archive([]))) == []
    zstd = b"\x28\xb5\x2f\xfd" + bytes(600)
    for content, why in ((b"", "empty"), (b"text " * 200, "damaged"), (zstd, "zstd")):
        bucket.put("x.tar", content)
        with pytest.raises(tarfile.ReadError, match=f"{bucket.uri}/x.tar: .*{why}"):
            list(shards.samples(bucket.whole, "team/x.tar"))


def test_names():
    assert shards.expand("a-{08..11}.tar") == ["a-08.tar", "a-09.tar", "a-10.tar", "a-11.tar"]
    assert shards.expand("a-{8..11}") == ["a-8", "a-9", "a-10", "a-11"]
    assert shards.expand("{0..1}/{0..1}") == ["0/0", "0/1", "1/0", "1/1"]
    assert shards.split("x.y/a.seg.png") == ("x.y/a", "seg.png")


@pytest.mark.parametrize("mode", ["w", "w:gz"])
def test_samples(bucket, mode):
    for s in range(5):
        files = [
            (f"d/{s}-{i}.{ending}", f"{s} {i} {ending}".encode())
            for i in range(10)
            for ending in ("jpg", "CLS")
        ]
        bucket.put(f"t-{s:03d}.tar", archive([("README", b"no sample"), *files], mode))
    found = list(shards.samples(bucket.whole, "team/t-{000..004}.tar"))
    assert [x["__key__"] for x in found] == [f"d/{s}-{i}" for s in range(5) for i in range(10)]
    assert bytes(found[13]["jpg"]) == b"1 3 jpg"
    assert bytes(found[13]["cls"]) == b"1 3 CLS"
    assert found[13]["__url__"] == f"{bucket.uri}/t-001.tar"
    assert len(list(shards.samples(bucket.whole, bucket.whole.names("team/"), ahead=1))) == 50

"""@image, `shard create` and `sync` neither damage data nor repeat work."""

import io
import os
import random
import re
import tarfile
import time

import pytest
from PIL import Image, ImageChops, ImageOps, ImageStat

from teams.objects import contents, fill


def saved(image, kind, **options):
    image.save(out := io.BytesIO(), kind, **options)
    return out.getvalue()


def pictures():
    smooth = Image.frombytes("RGB", (4, 3), random.Random(1).randbytes(36)).resize((128, 96), Image.BICUBIC)
    drawing = Image.new("RGBA", smooth.size, (0, 0, 0, 0))
    drawing.paste((0, 0, 0, 255), (0, 0, 60, 96))
    drawing.paste((0, 0, 0, 128), (60, 0, 90, 96))
    deep = smooth.convert("L").convert("I").point(lambda value: value * 257).convert("I;16")
    cmyk = Image.merge("CMYK", [*smooth.convert("CMYK").split()[:3], Image.linear_gradient("L").resize(smooth.size)])
    banded = smooth.convert("L").point(lambda value: value // 64)  # The result of quantize(4) differs among releases of Pillow.
    banded.putpalette([0, 0, 0, 200, 170, 160, 160, 185, 170, 195, 200, 225])
    files = {"drawing.png": saved(drawing, "PNG"), "drawing.webp": saved(drawing, "WEBP"), "grey-alpha.png": saved(drawing.convert("LA"), "PNG"),
             "palette.png": saved(smooth.quantize(), "PNG"), "palette-alpha.png": saved(drawing.quantize(), "PNG"),
             "palette.gif": saved(banded, "GIF", transparency=0), "one-bit.png": saved(drawing.getchannel("A").convert("1"), "PNG"),
             "deep.png": saved(deep, "PNG"), "deep.tiff": saved(deep, "TIFF"), "cmyk.jpg": saved(cmyk, "JPEG"), "cmyk.tiff": saved(cmyk, "TIFF")}
    for orientation in range(2, 9):
        exif = Image.Exif()
        exif[0x112] = orientation
        for kind in ("JPEG", "PNG", "WEBP") if orientation == 6 else ("JPEG",):
            files[f"turned{orientation}.{kind}"] = saved(smooth, kind, exif=exif)
    return files | {"turned-cmyk.jpg": saved(cmyk, "JPEG", exif=exif)}


def as_shown(data):
    image = ImageOps.exif_transpose(Image.open(io.BytesIO(data)))
    if image.mode.startswith("I"):  # convert() would clip 16 bits to 255
        image = image.convert("I").point(lambda value: value / 257)
    return Image.alpha_composite(Image.new("RGBA", image.size, "white"), image.convert("RGBA")).convert("RGB")


@pytest.mark.parametrize("words", [["png"], ["jpg", "keep"], ["png", "keep"]], ids=" ".join)
def test_image_agrees_with_pillow(user, bucket, define, words):
    files = pictures()
    fill(user, bucket, {f"raw/{name}": data for name, data in files.items()})
    user.orlop("etl", "run", define("@image", "64x64", *words), f"ais://{bucket}/raw/", f"ais://{bucket}/small/")
    results, errors = contents(user, bucket, "small/"), {}
    for name, data in files.items():
        errors[name] = max(ImageStat.Stat(ImageChops.difference(as_shown(results[name]), ImageOps.fit(as_shown(data), (64, 64)))).mean)
    assert {name: error for name, error in errors.items() if error > 7} == {}


def test_shard_create_shuffles_whole_samples(user, bucket, tmp_path):
    names = sorted(f"{label}-{i}.{extension}" for label in ("cat", "dog") for i in range(30) for extension in ("cls", "jpg"))
    for name in names:
        (tmp_path / name).write_bytes(bytes(10))

    def shards(*options):
        user.orlop("shard", "create", "--overwrite", "--shuffle", "--size=390", *options, tmp_path, f"ais://{bucket}/s-%d.tar")
        return [tarfile.open(fileobj=io.BytesIO(data)).getnames() for data in contents(user, bucket).values()]

    first = shards()
    assert len(first) == 3 and sorted(name for shard in first for name in shard) == names
    for shard in first:
        assert {name[:3] for name in shard} == {"cat", "dog"}
        assert [name[:-4] for name in shard[::2]] == [name[:-4] for name in shard[1::2]]
    assert first == shards() != shards("--seed=1")


@pytest.mark.parametrize("api", ["native", "s3"])
def test_sync_recognizes_a_multipart_object(user, bucket, tmp_path, api):
    data, part, file = random.Random(1).randbytes(6 << 20), (5 << 20) + 1, tmp_path / "large"
    file.write_bytes(data)
    if api == "native":
        user.orlop("put", f"--part-size={part}", file, f"ais://{bucket}/large")
    else:
        wire, path, parts = user.wire(), f"/s3/{bucket}/large", ""
        path += "?uploadId=" + re.search(r"<UploadId>(.*?)<", wire.expect(wire.request("POST", f"{path}?uploads"))[2].decode())[1]
        for number, piece in (1, data[:part]), (2, data[part:]):
            etag = wire.expect(wire.request("PUT", f"{path}&partNumber={number}", piece))[1]["ETag"]
            parts += f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"
        wire.expect(wire.request("POST", path, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>"))
    for modified, sides in (time.time() + 3600, (tmp_path, f"ais://{bucket}")), (1000, (f"ais://{bucket}", tmp_path)):
        os.utime(file, (modified, modified))
        report = user.json("sync", *sides)
        assert (report["copied"], report["same"]) == (0, 1)
    file.write_bytes(data[::-1])
    assert user.json("sync", tmp_path, f"ais://{bucket}")["copied"] == 1

"""Generated files with the layouts and names of public data sets give the right samples, directly or by the remedy of an error.

The user has rights on one folder of the tutorial's cluster. These tests do not import PyTorch.
"""

import gzip
import hashlib
import json
import re
import tarfile
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import numpy
import pytest
from corpora import jsonl, npy, parquet, tar

import orlop
from lib import fixtures
from orlop.__main__ import main
from orlop.corpus import load

admin, bucket, cluster = fixtures.admin, fixtures.bucket, fixtures.cluster
folder_user, shared_cluster = fixtures.folder_user, fixtures.shared_cluster


def names(template, *values):
    """Every combination. A number stands for a range, and a string for its words."""
    if not values:
        return [template]
    first = range(values[0]) if isinstance(values[0], int) else values[0].split()
    return [name for value in first for name in names(re.sub(r"\{.*?\}", lambda m, v=value: m[0].format(v), template, count=1), *values[1:])]


def digest(value):
    return hashlib.md5(str(value).encode()).hexdigest()


class Layout(NamedTuple):
    unit: str
    wanted: list[str]  # the files whose samples the user wants
    others: list[str] | tuple[()] = ()
    is_refused: bool = False
    pattern: str = ""


CLASSES = "bullet_train goldfish tench test_tube valley"
FOLDERS = {
    "ImageNet": Layout("objects", names("train/{}/{}.JPEG", CLASSES, 2), names("val/{}/0.JPEG", CLASSES) + ["test/0.JPEG"], True),
    "ImageNet's classes": Layout("objects", names("{}/{}.JPEG", CLASSES, 2)),
    "COCO": Layout("objects", names("train2017/{:012}.jpg", 3), names("{}2017/1.jpg", "val test") + ["annotations/instances_val2017.json"], True),
    "LibriSpeech": Layout(
        "objects", names("train-{}/19/198/19-198-{:04}.flac", "clean-100 other-500", 2),
        names("{}-clean/84/1/84-1-0000.flac", "dev test") + names("{}.TXT", "BOOKS CHAPTERS LICENSE README SPEAKERS"), True,
    ),
    "Cityscapes": Layout("objects", names("{}/train/aachen/aachen_{}.png", "gtFine leftImg8bit", 2), names("{}/val/lindau/0.png", "gtFine leftImg8bit"), True),
    "DIV2K": Layout("objects", names("DIV2K_train_{}/0001.png", "HR LR_bicubic"), ["DIV2K_valid_HR/0801.png"], True),
    "Tiny ImageNet": Layout("objects", names("train/n01/images/n01_{}.JPEG", 2), ["train/n01/n01_boxes.txt", "val/images/val_0.JPEG"], True, "**/*.JPEG"),
    "Food-101": Layout("objects", names("images/{}/{}.jpg", "apple_pie pizza", 2), names("meta/{}.txt", "train test"), False, "**/*.jpg"),
    "GSM8K": Layout("rows", names("{}/train-00000-of-00001.parquet", "main socratic"), names("{}/test-00000-of-00001.parquet", "main socratic") + ["README.md"], True),
    "UltraChat": Layout("rows", names("data/train_{}-00000-of-00001-a3ecf92756993583.parquet", "gen sft"), ["data/test_sft-00000-of-00001-f7dfac4afe5b93f4.parquet"], True, "**/*.parquet"),
    "C4": Layout("lines", names("en/c4-train.{:05}-of-01024.json.gz", 3), ["en/c4-validation.00000-of-00008.json.gz"], True),
    "The Pile": Layout("lines", names("train/{:02}.jsonl", 3), ["val.jsonl", "test.jsonl"], True, "**/*.jsonl"),
    "SlimPajama": Layout("lines", names("train/chunk{}/example_train_0.jsonl", 2), names("{}/chunk1/example_holdout_0.jsonl", "validation test"), True),
    "WikiText": Layout("text", ["wiki.train.tokens"], ["wiki.valid.tokens", "wiki.test.tokens"], True),
    "Titanic": Layout("rows", ["train.csv"], ["test.csv", "gender_submission.csv"], True),
    "Store Sales": Layout("rows", ["train.csv"], names("{}.csv", "holidays_events oil sample_submission stores test transactions"), True),
    "splits beside other folders": Layout("objects", ["train/0.jpg"], names("{}/0.jpg", "annotations masks test unlabeled"), True),
    "WLASL's words": Layout("objects", names("{}/0.mp4", "test train") + names("word{}/0.mp4", 31)),
    "CycleGAN": Layout("objects", names("train{}/0.jpg", "A B"), names("test{}/0.jpg", "A B"), True),
    "NSL-KDD": Layout("text", ["KDDTrain+.txt"], ["KDDTest+.txt"], True),
    "words with a split's letters": Layout("objects", names("{}/0.jpg", "Contest Trainer VALLEY train")),
    "Market-1501": Layout("objects", names("bounding_box_train/000{}_c1s1.jpg", 2), names("{}/0.jpg", "bounding_box_test gt_bbox gt_query query"), True),
    "ScanNet": Layout("objects", names("scans/scene000{}_00/mesh.ply", 2), ["scans_test/scene0707_00/mesh.ply", "tasks/a.zip"], True),
    "MNIST": Layout("objects", names("train-{}-ubyte", "images-idx3 labels-idx1"), names("t10k-{}-ubyte", "images-idx3 labels-idx1"), True),
    "torchvision's MNIST": Layout(
        "objects", names("raw/train-{}-ubyte", "images-idx3 labels-idx1"),
        names("raw/{}-{}-ubyte.gz", "t10k train", "images-idx3 labels-idx1") + names("raw/t10k-{}-ubyte", "images-idx3 labels-idx1"), True),
    "splits with their downloads": Layout("lines", names("train/{}.jsonl", 2), names("train/{}.jsonl.gz", 2) + ["test/0.jsonl"], True),
    "CIFAR-10, by the documented pattern": Layout("objects", names("data_batch_{}", 5), ["test_batch", "batches.meta"], False, "data_batch_*"),
    "classes that contain another's name": Layout("objects", names("a/{}/0.jpg", "test_tube tube") + names("b/{}/0.jpg", "blood blood_test bone skin") + names("c/{}/0.jpg", "web web-dev")),
    "nanoGPT": Layout("tokens", ["train.npy"], ["val.npy", "meta.pkl"], True),
    "FineWeb": Layout("rows", names("data/CC-MAIN-2024-{}/000_{:05}.parquet", "10 18", 2), ["README.md"]),
    "Spark's partitions": Layout("rows", names("split=train/part-{:05}.parquet", 2), ["split=test/part-00000.parquet", "_SUCCESS"], True, "*"),
    "topics": Layout("rows", names("{}/train/{}.parquet", "de en", "law news web-dev")),
    "a download and its copy": Layout("lines", names("wiki/{}.jsonl", 2), names("wiki/{}.jsonl.gz", 2), True),
}

ROBOFLOW = [f"picture{n // 3}_jpg.rf.{digest(n)}" for n in range(30)]
MEMBERS = {  # the keys of the samples, their extensions, and the dot that the user must choose
    "Dogs vs. Cats": (names("{}.{}", "cat dog", 4), "jpg", "last"),
    "Roboflow": (ROBOFLOW, "jpg txt", "last"),
    "GTZAN": (names("genres/blues/blues.{:05}", 20), "wav", "last"),
    "DICOM": (names("1.3.6.1.4.1.14519.5.2.1.{}", 20), "dcm", "last"),
    "arXiv": (names("2301.{:05}v1", 20), "pdf json", "last"),
    "two clips": (names("clip{}", 2), " ".join(names("frame{}.jpg", 50)), "first"),
    "LAION": (names("{:09}", 20), "jpg json txt", None),
    "BraTS": (names("BraTS_{:03}", 20), "flair.nii.gz seg.nii.gz t1.nii.gz", None),
}


@pytest.fixture
def home(folder_user, bucket, monkeypatch):
    """The user's folder."""
    for name in "ORLOP_ENDPOINT", "ORLOP_TOKEN", "ORLOP_CA_FILE":
        monkeypatch.setenv(name, folder_user.env()[name])
    return f"ais://{bucket}/team"


def store(home, files):
    stored = orlop.Bucket(home.rpartition("/")[0])
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda name: stored.put(f"team/{name}", files[name]), files))
    return stored


def file_of(name, unit, number):
    if name.endswith(".parquet"):
        return parquet([{"text": name}])
    if name.endswith(".csv"):
        return f"n,text\n1,{name}\n".encode()
    data = jsonl([{"text": name}]) if unit == "lines" else npy(numpy.array([number])) if unit == "tokens" else name.encode()
    return gzip.compress(data) if name.endswith(".gz") and unit != "objects" else data


@pytest.mark.parametrize("layout", FOLDERS.values(), ids=FOLDERS)
def test_folders(home, layout):
    every = [*layout.wanted, *layout.others]
    store(home, {f"set/{name}": file_of(name, layout.unit, number) for number, name in enumerate(every)})

    def freeze(source, name, **how):
        version = orlop.freeze(source, f"{home}/{name}.frozen", unit=layout.unit, **how)
        if layout.unit == "tokens":
            return sorted(every[n] for (n,) in load(version, window=1))
        return sorted(bytes(sample).decode() if layout.unit == "objects" else sample["text"] for sample in load(version))

    source = f"{home}/set/{layout.pattern}"
    if layout.is_refused:
        with pytest.raises(orlop.Invalid, match="all_files=True") as refusal:
            freeze(source, "refused")
        assert set(freeze(source, "all", all_files=True)) > set(layout.wanted)
        source = re.search(r"freeze '(.*?)'", str(refusal.value))[1]
    assert freeze(source, "v1") == sorted(layout.wanted)


def test_splits_that_list_files_are_frozen_as_a_manifest(home):
    lists = {f"voc/ImageSets/Main/{name}.txt": data for name, data in (("train", b"0\n1\n"), ("val", b"2\n"))}
    store(home, lists | {f"voc/JPEGImages/{n}.jpg": b"%d" % n for n in range(3)})
    with pytest.raises(orlop.Invalid, match="JPEGImages/2.jpg', are in no split.*manifest") as refusal:
        orlop.freeze(f"{home}/voc/", f"{home}/voc.frozen")
    source = re.search(r"freeze '(.*?)'", str(refusal.value))[1]
    table = orlop.freeze(source, f"{home}/voc.frozen", unit="text", objects={"image": "team/voc/JPEGImages/{text}.jpg"})
    assert sorted(row["image"] for row in load(table)) == [b"0", b"1"]


def test_the_last_dot_does_not_merge_files_without_an_extension(home, folder_user, tmp_path):
    files = dict.fromkeys(names("1.2.840.113619.{}", 3), b"x")
    stored = store(home, {"s/a.tar": tar(files)})
    for name, data in files.items():
        (tmp_path / name).write_bytes(data)
    assert "instead of an extension" in folder_user.orlop("shard", "create", "--dot=last", tmp_path, f"{home}/b.tar", status=2).stderr
    with pytest.raises(orlop.Invalid, match="instead of an extension"):
        next(orlop.shards.samples(stored, "team/s/a.tar", dot="last"))
    with pytest.raises(orlop.Invalid, match='instead of an extension.*unit="members"'):
        orlop.freeze(f"{home}/s/", f"{home}/s.frozen", unit="samples", dot="last")
    assert len(orlop.freeze(f"{home}/s/", f"{home}/s.frozen", unit="members")) == 3


def members_of(samples):
    return {sample["__key__"]: {key: bytes(data).decode() for key, data in sample.items() if key[0] != "_"} for sample in samples}


@pytest.mark.parametrize(("keys", "extensions", "dot"), MEMBERS.values(), ids=MEMBERS)
def test_members(home, folder_user, tmp_path, keys, extensions, dot):
    expected = {key: {extension: f"{key}.{extension}" for extension in extensions.split()} for key in keys}
    files = {name: name.encode() for sample in expected.values() for name in sample.values()}
    stored = store(home, {"own/a.tar": tar(files | {f"._{name}": b"" for name in files if "/" not in name})})
    for name, data in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(data)
    create, chosen = ("shard", "create", "--size=100", tmp_path, f"{home}/packed/%d.tar"), ["--dot", dot] if dot else []
    if dot:
        assert f"--dot {dot}" in folder_user.orlop(*create, status=2).stderr and not stored.names("team/packed/")
        with pytest.raises(orlop.Invalid, match=f'dot="{dot}"'):
            orlop.freeze(f"{home}/own/", f"{home}/own.frozen", unit="samples")
        with pytest.raises(orlop.Invalid, match=f'dot="{dot}"'):
            next(orlop.shards.samples(stored, "team/own/a.tar"))
    assert main(["freeze", "--unit=samples", *chosen, f"{home}/own/", f"{home}/own.frozen"]) == 0
    assert members_of(orlop.Frozen(f"{home}/own.frozen").read()) == members_of(orlop.shards.samples(stored, "team/own/a.tar", dot=dot)) == expected
    folder_user.orlop(*create, *chosen)
    packed = orlop.freeze(f"{home}/packed/", f"{home}/packed.frozen", unit="samples", dot="first" if dot == "first" else None)
    assert members_of(packed.read()) == {key.replace(".", "_"): sample for key, sample in expected.items()}


def test_many_endings_are_found_across_small_shards(home):
    store(home, {f"s/{n}.tar": tar({f"{key}.jpg": b"" for key in ROBOFLOW[n : n + 6]}) for n in range(0, 30, 6)})
    with pytest.raises(orlop.Invalid, match="different endings"):
        orlop.freeze(f"{home}/s/", f"{home}/s.frozen", unit="samples")


def test_the_dot_is_inherited_and_copied(home):
    def freeze(**how):
        return orlop.freeze(f"{home}/s/", f"{home}/s.frozen", unit="samples", replace=True, **how)

    def header(version):
        data = stored.get(version.uri.split("/", 3)[3])
        return data[8], json.loads(data[24 : 24 + int.from_bytes(data[12:16], "little")])

    stored = store(home, {"s/0.tar": tar({"a.x.jpg": b"1", "a.y.jpg": b"2"})})
    unchosen, first = freeze(), freeze(dot="first")
    assert header(first)[0] < 8 and header(first)[1]["identity"] == unchosen._identity
    assert [key for _, key in freeze(dot="last")] == ["a.x", "a.y"]
    store(home, {"s/1.tar": tar({"cat.7.jpg": b"3", "cat.8.jpg": b"4"})})
    copy = (later := freeze()).copy(f"{home}/copy/")
    assert [key for _, key in copy] == ["a.x", "a.y", "cat.7", "cat.8"] and header(later)[0] == header(copy)[0] == 8
    assert len(freeze(dot="first")) == len(freeze()) == 2


def test_unfinished_and_joined_shards_are_refused(home):
    whole = tar({f"{n}.txt": b"x" for n in range(4)})
    shards = {"missing": whole[:4096], "cut": whole[:4000], "joined": whole + tar({"4.txt": b"x"})}
    stored = store(home, {f"{name}/a.tar": data for name, data in shards.items()})
    for name, fault in ("missing", "no end marker.*allow_missing_end"), ("cut", "padding"), ("joined", "tar -xi"):
        how = {"unit": "samples", "replace": True, "allow_missing_end": True}
        if name == "missing":
            assert len(orlop.freeze(f"{home}/{name}/", f"{home}/a.frozen", **how)) == 4
            assert len(list(orlop.shards.samples(stored, f"team/{name}/a.tar", allow_missing_end=True))) == 4
            how["allow_missing_end"] = False
        with pytest.raises(orlop.Invalid, match=f"{name}/a.tar.*{fault}"):
            orlop.freeze(f"{home}/{name}/", f"{home}/a.frozen", **how)
        with pytest.raises(tarfile.ReadError, match=f"{name}/a.tar.*{fault}"):
            next(orlop.shards.samples(stored, f"team/{name}/a.tar", allow_missing_end=how["allow_missing_end"]))
    assert [bytes(sample["txt"]) for sample in orlop.Frozen(f"{home}/a.frozen").read()] == [b"x"] * 4

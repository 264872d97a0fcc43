"""A sort whose records do not fit in its memory spills them, and gives the same shards."""

import functools
import gzip
import hashlib
import json
import random
import re
import tarfile

import pytest

from lib.orlop import until

SHARDS, SAMPLES = 4, 1500
# Of the names in the output of release 0.7.0 for the shuffle below.
SHUFFLED = "dc83ef313912948957e3e8f8ec81106f"


def pack(members):
    blocks = []
    for name, data in members:
        head = tarfile.TarInfo(name)
        head.size = len(data)
        blocks += [head.tobuf(tarfile.USTAR_FORMAT), data, bytes(-len(data) % 512)]
    return b"".join(blocks) + bytes(1024)


def unpack(tar):
    """Ten times as fast as tarfile. The names are short, so each member has one header."""
    at = 0
    while name := tar[at : at + 100].rstrip(b"\0").decode():
        size = int(tar[at + 124 : at + 135], 8)
        yield name, tar[at + 512 : at + 512 + size]
        at += 512 + size + -size % 512


@functools.cache
def shard(number):
    """The members of a sample are far apart. Other shards have the same names, and many samples have the same class."""
    rng = random.Random(number)
    stems = [f"{'a-folder-with-a-long-name/' * 2}{i}" for i in rng.sample(range(2 * SAMPLES), SAMPLES)]
    members = [(f"{stem}.jpg", rng.randbytes(rng.randrange(40))) for stem in stems]
    members += [(f"{stem}.cls", b"%d" % rng.randrange(-9, 9)) for stem in stems]
    members += [(f"{stem}.jpg", b"replaced") for stem in stems[:20]]
    rng.shuffle(members)
    return members, pack(members)


def samples(members):
    """The samples in the order of their first members. The last member of a name counts."""
    found = {}
    for name, data in members:
        sample = found.setdefault(name.partition(".")[0], {})
        sample.pop(name, None)
        sample[name] = data
    return [list(sample.items()) for sample in found.values()]


@pytest.fixture
def given(admin, bucket):
    w = admin.wire()
    for i in range(SHARDS):
        w.expect(w.put(bucket, f"in-{i}.tar", shard(i)[1]))
    return [sample for i in range(SHARDS) for sample in samples(shard(i)[0])]


def sort(admin, bucket, **request):
    """Returns the members of each output shard, and the number of runs that were spilled."""
    w = admin.wire()
    request = {
        "input_bck": {"name": bucket},
        "input_format": {"template": f"in-{{0..{SHARDS - 1}}}.tar"},
        "output_format": "out-{000..999}.tar",
        "output_shard_size": "50KiB",
        "max_mem_usage": "1KiB",
        **request,
    }
    job = w.expect(w.request("POST", "/v1/sort", json.dumps(request)))[2].decode()

    def ended():
        reports = json.loads(w.expect(w.request("GET", f"/v1/sort?uuid={job}"))[2]).values()
        return all(r["archived"] for r in reports) and reports

    reports = until("the end of the sort", ended)
    assert not any(r["aborted"] for r in reports), reports
    shards = {}
    for name in w.names(bucket):
        if name.startswith("out-"):
            shards[name] = list(unpack(w.get(bucket, name)[2]))
            w.expect(w.delete(bucket, name))
    logs = "".join(m.log() for m in admin.cluster.members)
    return shards, sum(map(int, re.findall(rf"{job}\] has spilled (\d+)", logs)))


def cut(ordered, name, size=50 << 10):
    shards, filled = [], size
    for sample in ordered:
        if filled >= size:
            shards.append([])
            filled = 0
        shards[-1] += sample
        filled += sum(len(data) for _, data in sample)
    return {name.format(i): members for i, members in enumerate(shards)}


def class_of(sample):
    return next(int(data) for name, data in sample if name.endswith(".cls"))


@pytest.mark.parametrize(
    ("algorithm", "key"),
    [
        ({"kind": "alphanumeric", "decreasing": True}, lambda sample: sample[0][0]),
        ({"kind": "content", "extension": ".cls", "content_key_type": "int"}, class_of),
        ({"kind": "none"}, lambda _: 0),
    ],
    ids=["by name", "by content", "unchanged"],
)
def test_spilled_records_are_in_order(admin, bucket, given, algorithm, key):
    shards, runs = sort(admin, bucket, algorithm=algorithm)
    assert runs > 16
    assert shards == cut(sorted(given, key=key, reverse="decreasing" in algorithm), "out-{:03}.tar")


def test_a_shuffle_keeps_its_order(admin, bucket, given):
    shuffle = {"kind": "shuffle", "seed": "7"}
    in_memory, runs = sort(admin, bucket, algorithm=shuffle, max_mem_usage="")
    assert runs == 0
    names = json.dumps({shard: [name for name, _ in members] for shard, members in in_memory.items()})
    assert hashlib.md5(names.encode()).hexdigest() == SHUFFLED
    assert sorted(m for members in in_memory.values() for m in members) == sorted(m for sample in given for m in sample)
    spilled, runs = sort(admin, bucket, algorithm=shuffle, max_mem_usage="0%")
    assert runs > 16 and spilled == in_memory


def test_the_default_limit_of_memory_is_a_setting(admin, bucket, given):
    admin.orlop("config", "set", "distributed_sort.default_max_mem_usage=1KiB")
    try:
        assert sort(admin, bucket, max_mem_usage="")[1] > 16
        assert sort(admin, bucket, max_mem_usage="80%")[1] == 0
    finally:
        admin.orlop("config", "set", "distributed_sort.default_max_mem_usage=80%")


def test_a_key_map_fills_several_shards_at_once(admin, bucket, given):
    w = admin.wire()
    w.expect(w.put(bucket, "map", b"[0-4]\\.\tout-low-%d\n[5-8]\\.\tout-high-%d\n"))
    url = f"{admin.cluster.members[0].node.url}/v1/objects/{bucket}/map?provider=ais"
    shards, runs = sort(admin, bucket, ekm_file=url, Config={"ekm_missing_key": "ignore"})
    given.sort(key=lambda sample: sample[0][0])
    low, high = ([s for s in given if s[0][0][-5] in digits] for digits in ("01234", "5678"))
    assert runs > 16 and shards == cut(low, "out-low-{}") | cut(high, "out-high-{}")


def test_the_files_of_macos_form_one_large_sample(admin, bucket):
    """All such files have the same stem. The runs are merged in two levels, and the output shard is written in many batches."""
    members = [(f"images/._{i * 7919 % 40000}.jpg", b"%d" % i) for i in range(40000)]
    w = admin.wire()
    w.expect(w.put(bucket, "in.tgz", gzip.compress(pack([("z.jpg", b"z"), *members, ("a.jpg", b"a")]), 1)))
    shards, runs = sort(admin, bucket, input_format={"objnames": ["in.tgz"]}, output_shard_size="1")
    assert runs > 32
    assert list(shards.values()) == [[("a.jpg", b"a")], members, [("z.jpg", b"z")]]

"""A bucket with default encryption reads like any other."""

import io
import random
import tarfile

import pytest

from orlop.shards import samples

RULE = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}
DATA = {f"team/s{i}": random.Random(i).randbytes(i * 9001) for i in range(20)}


@pytest.fixture(scope="module")
def secret(shared_site):
    folder = shared_site.folder("secret")
    with shared_site.wire() as w:
        w.expect(w.action("PUT", "/v1/settings/secret", "set-setting", RULE, "encryption"))
        for name, data in DATA.items():
            folder.whole.put(name, data)
        assert w.request("HEAD", "/s3/secret/team/s1")[1]["x-amz-server-side-encryption"] == "AES256"
    yield folder.whole
    shared_site.destroy(folder)


def test_an_epoch(secret):
    assert secret.get("team/s19") == DATA["team/s19"]
    assert sorted(map(bytes, secret.epoch(list(DATA), seed=1))) == sorted(DATA.values())


def test_shards(secret):
    shard = io.BytesIO()
    with tarfile.open(fileobj=shard, mode="w") as tar:
        for name, data in DATA.items():
            info = tarfile.TarInfo(f"{name}.jpg")
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    secret.put("team/shard.tar", shard.getvalue())
    assert [bytes(s["jpg"]) for s in samples(secret, ["team/shard.tar"])] == list(DATA.values())

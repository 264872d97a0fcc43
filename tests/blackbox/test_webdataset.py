"""WebDataset's own reader and writer: what it writes is read here by member, what is put together here is read by it; each as its users have it, by URLs."""

import json
import random
import shutil

import pytest

from lib.orlop import until

webdataset = pytest.importorskip("webdataset")  # beside one of the SDKs is enough

RNG = random.Random(7)
SAMPLES = {f"{i % 3}/sample{i:04d}": {"bin": RNG.randbytes(RNG.randrange(5000)), "cls": str(i % 7).encode(), "json": json.dumps({"i": i}).encode()} for i in range(90)}


def read(urls):
    return {s["__key__"]: {k: v for k, v in s.items() if not k.startswith("__")} for s in webdataset.WebDataset(urls, shardshuffle=False)}


@pytest.fixture
def urls(endpoint):
    return lambda bck, names: f"{endpoint}/v1/objects/{bck}/{names}"


@pytest.mark.skipif(not shutil.which("curl"), reason="no curl")
def test_what_it_writes(wire, bck, urls):
    with webdataset.ShardWriter(f"pipe:curl -s -f -L -T - {urls(bck, 'train-%06d.tar')}", maxcount=40, verbose=0) as out:
        for key, fields in SAMPLES.items():
            out.write({"__key__": key, **fields})
    assert read(urls(bck, "train-{000000..000002}.tar")) == SAMPLES
    for i, (key, fields) in enumerate(SAMPLES.items()):
        r = wire.get(bck, f"train-{i // 40:06d}.tar", params={"archpath": f"{key}.bin"})
        assert r.status_code == 200 and r.content == fields["bin"]
    key = next(iter(SAMPLES))
    r = wire.get(bck, "train-000000.tar", params={"archregx": key, "archmode": "wdskey"})
    assert r.status_code == 200 and all(f"{key}.{ext}".encode() in r.content for ext in SAMPLES[key])


@pytest.mark.parametrize("ext", ["tar", "tgz"])
def test_what_it_reads(client, wire, credentials, bck, make_bucket, urls, ext):
    for key, fields in SAMPLES.items():
        for field, data in fields.items():
            wire.put(bck, f"{key}.{field}", data)
    to = make_bucket()
    client.bucket(bck).objects(obj_names=[f"{k}.{f}" for k, fields in SAMPLES.items() for f in fields]).archive(f"all.{ext}", to_bck=client.bucket(to))
    until("the shard", lambda: wire.request("HEAD", f"/v1/objects/{to}/all.{ext}").status_code == 200)
    curl = "pipe:curl -sfL --cacert {ca_cert} -H 'Authorization: Bearer {token}' ".format(**credentials) if credentials else ""
    assert read(curl + urls(to, f"all.{ext}")) == SAMPLES

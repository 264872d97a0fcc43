"""What ./dev bench python compares: ways to read training samples, each in a process of its own.

usage: readers.py READER SET SECONDS

SET is a file, which says where the samples are. A reader is a generator without an end, in an order
that is shuffled but for shards. Its first samples are compared with the sum that each begins with;
then it says "ready", waits for a line, reads, and prints what it did."""

from __future__ import annotations

import io
import itertools
import json
import os
import random
import sys
import time
import types
import zlib
from collections.abc import Iterator
from typing import Any

Set = dict[str, Any]
WARM = 300


def sealed(body: bytes) -> bytes:
    """A content that begins with its own sum."""
    return zlib.crc32(body).to_bytes(4, "little") + body


def shuffled(names: list[str]) -> Iterator[str]:
    rng = random.Random(1)
    while True:
        yield from rng.sample(names, len(names))


def files(s: Set) -> Iterator[Any]:
    for name in shuffled(s["names"]):
        with open(f"{s['files']}/{name}", "rb") as f:
            yield f.read()


def orlop(s: Set) -> Iterator[Any]:
    import orlop

    bucket = orlop.Bucket(s["bucket"], endpoint=s["url"])
    names = [tuple(n) if isinstance(n, list) else n for n in s["names"]]
    for epoch in itertools.count():
        yield from bucket.epoch(names, seed=s.get("seed", 1), epoch=epoch, batch=s["batch"])


def orlop_gets(s: Set) -> Iterator[Any]:
    """One request for each, sixteen at a time."""
    from concurrent.futures import ThreadPoolExecutor

    import orlop

    bucket = orlop.Bucket(s["bucket"], endpoint=s["url"])
    names = shuffled(s["names"])
    with ThreadPoolExecutor(16) as pool:
        waiting = [pool.submit(bucket.get, name) for name in itertools.islice(names, 32)]
        for name in names:
            yield waiting.pop(0).result()
            waiting.append(pool.submit(bucket.get, name))


def sdk_bucket(s: Set) -> tuple[Any, Any]:
    from aistore.sdk import Client

    client = Client(s["url"])
    return client, client.bucket(s["bucket"].partition("://")[2])


def sdk_batch(s: Set) -> Iterator[Any]:
    client, bucket = sdk_bucket(s)
    names = shuffled(s["names"])
    while True:
        batch = client.batch(list(itertools.islice(names, s["batch"])), bucket=bucket)
        for _, content in batch.get():
            yield content


def sdk_get(s: Set) -> Iterator[Any]:
    _, bucket = sdk_bucket(s)
    for name in shuffled(s["names"]):
        yield bucket.object(name).get_reader().read_all()


def s3torchconnector(s: Set) -> Iterator[Any]:
    class Some:
        def __class_getitem__(cls, _: Any) -> type:
            return cls

    # Of torch it takes the names of some classes: where there is none, these will do.
    if not __import__("importlib.util").util.find_spec("torch"):
        for name in ("torch", "torch.utils", "torch.utils.data"):
            sys.modules[name] = types.ModuleType(name)
        data = sys.modules["torch.utils.data"]
        data.Dataset = data.IterableDataset = Some  # type: ignore[attr-defined]
        data.get_worker_info = lambda: None  # type: ignore[attr-defined]
        sys.modules["torch.utils"].data = data  # type: ignore[attr-defined]
        sys.modules["torch"].utils = sys.modules["torch.utils"]  # type: ignore[attr-defined]
        sys.modules["torch"].__version__ = "0"  # type: ignore[attr-defined]
    from s3torchconnector import S3ClientConfig, S3MapDataset

    uris = [f"s3://{s['bucket'].partition('://')[2]}/{name}" for name in s["names"]]
    data = S3MapDataset.from_objects(uris, region="us-east-1", endpoint=s["s3"],
                                     s3client_config=S3ClientConfig(force_path_style=True))
    for i in shuffled(range(len(uris))):  # type: ignore[arg-type]
        yield data[i].read()  # type: ignore[index]


def obstore(s: Set) -> Iterator[Any]:
    import obstore
    from obstore.store import S3Store

    store = S3Store(s["bucket"].partition("://")[2], endpoint=s["s3"], region="us-east-1",
                    virtual_hosted_style_request=False, client_options={"allow_http": True})
    for name in shuffled(s["names"]):
        yield obstore.get(store, name).bytes()


def shard_files(s: Set) -> Iterator[Any]:
    """Read whole, members as views."""
    from orlop.shards import members

    while True:
        for shard in s["shards"]:
            with open(f"{s['files']}/{shard}", "rb") as f:
                for _, content in members(f.read()):
                    yield content


def orlop_shards(s: Set) -> Iterator[Any]:
    import orlop
    from orlop.shards import samples

    bucket = orlop.Bucket(s["bucket"], endpoint=s["url"])
    while True:
        for sample in samples(bucket, s["shards"]):
            yield sample["jpg"]


def webdataset(s: Set, where: str | None = None) -> Iterator[Any]:
    import webdataset

    where = where or s["files"]
    while True:
        urls = [f"{where}/{shard}" for shard in s["shards"]]
        for sample in webdataset.WebDataset(urls, shardshuffle=False):
            yield sample["jpg"]


def webdataset_http(s: Set) -> Iterator[Any]:
    return webdataset(s, f"{s['url']}/v1/objects/{s['bucket'].partition('://')[2]}")


def cpu_s() -> float:
    """Of this process and those that it has waited for."""
    t = os.times()
    return time.process_time() + t.children_user + t.children_system


def main() -> None:
    reader, s, seconds = globals()[sys.argv[1]], json.load(open(sys.argv[2])), float(sys.argv[3])
    samples = reader(s)
    for content in itertools.islice(samples, WARM):
        content = bytes(content.getbuffer() if isinstance(content, io.BytesIO) else content)
        if len(content) != s["size"] or sealed(content[4:]) != content:
            sys.exit(f"{sys.argv[1]}: a sample of {len(content)} bytes is not what was stored")
    print("ready", flush=True)
    sys.stdin.readline()
    n, began, before = 0, time.monotonic(), cpu_s()
    while time.monotonic() < began + seconds:
        next(samples)
        n += 1
    rate, cpu = n / (time.monotonic() - began), cpu_s() - before
    print(json.dumps({"rate": rate, "client_us": cpu * 1e6 / n, "n": n}), flush=True)
    os._exit(0)  # what was read ahead does not matter


if __name__ == "__main__":
    main()

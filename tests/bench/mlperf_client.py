"""One client process of ./dev bench mlperf. s3dlio takes a single endpoint for each process."""

from __future__ import annotations

import itertools
import os
import pathlib
import zlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import scale_clients
from measure import MIB
from other_stores import KEY

OFFSETS = MIB  # an object's data begins within so many bytes of the source, so objects differ
PARTS_IN_FLIGHT = 4
_source = b""


class Shape(NamedTuple):
    size: int
    part: int  # of multipart uploads and range reads; 0: one request for each object
    threads: int  # of each client process


def connect(endpoint: str, source: pathlib.Path) -> None:
    global _source
    _source = source.read_bytes()
    for name in [n for n in os.environ if n.startswith(("AWS_", "S3DLIO_")) or n.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ.update(AWS_ENDPOINT_URL=endpoint, AWS_ACCESS_KEY_ID=KEY[0], AWS_SECRET_ACCESS_KEY=KEY[1], AWS_REGION="us-east-1",
                      AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull, AWS_EC2_METADATA_DISABLED="true",
                      S3DLIO_FOLLOW_REDIRECTS="1", S3DLIO_UNSIGNED_PAYLOAD="1", S3DLIO_ENABLE_RANGE_OPTIMIZATION="0")


def start_of(name: str) -> int:
    return zlib.crc32(name.encode()) % OFFSETS


def write(name: str, shape: Shape) -> int:
    import s3dlio
    data = memoryview(_source)[start_of(name):][:shape.size]
    if shape.part:
        writer = s3dlio.MultipartUploadWriter("bench", name, part_size=shape.part, max_in_flight=PARTS_IN_FLIGHT)
        writer.write(data)
        writer.close()
    else:
        s3dlio.put_bytes(f"s3://bench/{name}", data)
    return shape.size


def read(name: str, shape: Shape) -> int:
    import s3dlio
    uri = f"s3://bench/{name}"

    def check(data: memoryview, offset: int, size: int) -> int:
        if len(data) != size or not _source.startswith(data, start_of(name) + offset):
            raise ValueError(f"a read of {name} at {offset} returned wrong bytes")
        return size

    def read_range(offset: int) -> int:
        size = min(shape.part, shape.size - offset)
        return check(memoryview(s3dlio.get_range(uri, offset, size)), offset, size)

    if not shape.part:
        return check(memoryview(s3dlio.get(uri)), 0, shape.size)
    with ThreadPoolExecutor(PARTS_IN_FLIGHT) as pool:
        return sum(pool.map(read_range, range(0, shape.size, shape.part)))


Transfer = Callable[[str, Shape], int]


def once(names: list[str], transfer: Transfer, shape: Shape) -> None:
    with ThreadPoolExecutor(shape.threads) as pool:
        list(pool.map(transfer, names, itertools.repeat(shape)))


def repeatedly(names: list[str], transfer: Transfer, shape: Shape, seconds: float) -> float:
    """Returns bytes per second. Reads cycle through the names, and writes create new ones."""
    turns = itertools.count()

    def request() -> int:
        turn = next(turns)
        name = names[turn % len(names)]
        return transfer(f"{name}-{turn}" if transfer is write else name, shape)
    rate, failures = scale_clients.run(request, shape.threads, seconds)
    if failures:
        raise OSError(failures[0])
    return rate

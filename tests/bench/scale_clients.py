"""The clients of the scale model. Each workload does one request, checks it, and returns its size."""

from __future__ import annotations

import http.client
import itertools
import json
import os
import pathlib
import random
import re
import subprocess
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from lib.liborlop import Liborlop
from lib.node import BINARY, until
from lib.wire import Follower

MIB = 1 << 20
DATA = os.urandom(8 * MIB)
SAMPLE, BATCH, MODEL_PARTS, EPOCH = 110_000, 16, 6, 4
OBJECTS_PER_NODE, LARGE_PER_NODE = 64, 8


class Clients:
    def __init__(self, hosts: list[str], port: int, s3_path: str) -> None:
        self.hosts, self.port, self.s3_path = hosts, port, s3_path
        self.objects, self.large = OBJECTS_PER_NODE * len(hosts), LARGE_PER_NODE * len(hosts)
        self.local, self.upload = threading.local(), ""
        self.reads, self.writes, self.parts = itertools.count(), itertools.count(), itertools.count(1)

    def send(self, method: str, path: str, body: bytes | None = None, **headers: str) -> tuple[str, bytes]:
        """Sends a request to a random node, and follows its redirect. Returns the ETag and the body."""
        host, wires = random.choice(self.hosts), vars(self.local)
        wire = wires.pop(host, None) or Follower(self.port, 120, host)
        _, head, data = wire.expect(wire.request(method, path, body, headers), 200, 206)
        wires[host] = wire
        return head.get("ETag", ""), data

    def put(self, name: str, size: int = MIB) -> int:
        self.send("PUT", self.s3_path + name, DATA[:size])
        return size

    def fill(self, folder: str, count: int, size: int) -> None:
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda i: until("a PUT", lambda: self.put(f"{folder}/{i}", size), despite=AssertionError), range(count)))

    def begin_upload(self, name: str) -> str:
        document = self.send("POST", f"{self.s3_path}{name}?uploads")[1].decode()
        return f"{name}?uploadId={re.findall('<UploadId>(.*?)<', document)[0]}"

    def store_model(self) -> None:
        path = self.s3_path + self.begin_upload("model")
        tags = {n: self.send("PUT", f"{path}&partNumber={n}", DATA)[0] for n in range(1, MODEL_PARTS + 1)}
        parts = "".join(f"<Part><PartNumber>{n}</PartNumber><ETag>{tag}</ETag></Part>" for n, tag in tags.items())
        self.send("POST", path, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode())

    def get_next(self, path: str) -> int:
        data = self.send("GET", f"{path}many/{next(self.reads) % self.objects}")[1]
        return checked(data == DATA[:MIB], MIB)

    def get_model(self, path: str) -> int:
        at = random.randrange(0, MODEL_PARTS * len(DATA), MIB)
        data = self.send("GET", path + "model", Range=f"bytes={at}-{at + MIB - 1}")[1]
        return checked(len(data) == MIB and DATA.startswith(data, at % len(DATA)), MIB)

    def get_batch(self) -> int:
        names = [{"objname": f"samples/{next(self.reads) % self.objects}"} for _ in range(BATCH)]
        data = self.send("GET", "/v1/ml/moss/bench", json.dumps({"in": names, "strm": True}).encode())[1]
        return checked(data.count(DATA[:SAMPLE]) == BATCH, BATCH * SAMPLE)

    def get_epoch(self) -> int:
        if not hasattr(self.local, "liborlop"):
            self.local.liborlop = Liborlop(f"http://{random.choice(self.hosts)}:{self.port}", "ais://bench")
        names = [f"many/{next(self.reads) % self.objects}" for _ in range(EPOCH)]
        return sum(checked(data == DATA[:MIB], MIB) for _, data in self.local.liborlop.epoch(names, EPOCH))

    def get_by_command(self) -> int:
        command = [str(pathlib.Path(BINARY).with_name("orlop")), "--endpoint", f"http://{random.choice(self.hosts)}:{self.port}"]
        data = subprocess.check_output([*command, "get", f"ais://bench/large/{next(self.reads) % self.large}", "-"])
        return checked(data == DATA, len(DATA))

    def put_new(self) -> int:
        return self.put(f"new/{next(self.writes)}")

    def put_part(self) -> int:
        return self.put(f"{self.upload}&partNumber={next(self.parts)}", 5 * MIB)


def checked(is_right: bool, size: int) -> int:
    if not is_right:
        raise ValueError("a read returned wrong bytes")
    return size


def run(request: Callable[[], int], clients: int, seconds: float) -> tuple[float, list[str]]:
    """Returns the bytes per second in the last two thirds of the time, and the failures.

    A request counts by the part of its duration that falls into that window."""
    begin = time.monotonic()
    warm, end = begin + seconds / 3, begin + seconds
    failures: list[str] = []

    def client(_: int) -> float:
        moved = 0.0
        while (start := time.monotonic()) < end:
            try:
                size, now = request(), time.monotonic()
                moved += size * max(0, min(now, end) - max(start, warm)) / (now - start)
            except (AssertionError, OSError, http.client.HTTPException, subprocess.CalledProcessError) as error:
                failures.append(repr(error))
                time.sleep(0.2)
        return moved

    with ThreadPoolExecutor(clients) as pool:
        return sum(pool.map(client, range(clients))) / (end - warm), failures

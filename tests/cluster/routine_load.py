"""Every kind of request, from clients that are connected to healthy nodes and do not retry."""
import collections
import contextlib
import itertools
import random
import re
import socket
import threading
import time

from lib.liborlop import Liborlop
from lib.node import WrongResult
from lib.orlop import PATIENCE, until
from lib.wire import Unavailable, Wire

BUCKETS = {"copies": "3", "slices": "2+1"}
CLOUD = "cloud"  # the name of a bucket in the double of AWS
NOISE = random.Random(0).randbytes(25 << 20)
SMALL = {f"in/small{i:02}": NOISE[i:i + 2000] for i in range(24)}
LARGE = {f"in/large{i}": NOISE[i:i + 1_200_000] for i in range(8)}
STORED = {**LARGE, **SMALL}
PAUSE = 0.4  # between two requests of one cell


class S3:
    """Has the methods of Liborlop, except batch()."""

    def __init__(self, member, bucket):
        self.wire, self.path = Wire(member.port, 2 * PATIENCE, member.host), f"/s3/{bucket}"
        self.close = self.wire.close

    def call(self, method, path, body=None):
        reply = self.wire.request(method, self.path + path, body)
        if reply[0] == 503:  # with its whole message
            raise Unavailable(reply[2])
        return Wire.expect(reply)

    def get(self, name, offset=0, length=0, begun=lambda: None):
        with contextlib.closing(self.wire.conn) as conn:
            conn.connect()
            conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 << 10)
            headers = {"Range": f"bytes={offset}-{offset + length - 1}"} if length else {}
            conn.request("GET", f"{self.path}/{name}", headers=headers)
            response = conn.getresponse()
            first = response.read(1000)
            begun()
            Wire.expect((response.status, None, first[80:]), 206 if length else 200)
            return first + response.read()

    def names(self, prefix):
        return re.findall("<Key>(.*?)</Key>", self.call("GET", f"?list-type=2&prefix={prefix}")[2].decode())

    def put(self, name, data):
        self.call("PUT", f"/{name}", data)

    def multipart(self, name, parts, sent=lambda: None):
        created = self.call("POST", f"/{name}?uploads")[2].decode()
        path, listed = f"/{name}?uploadId={re.search('<UploadId>(.*?)<', created)[1]}", ""
        for number, part in enumerate(parts, 1):
            etag = self.call("PUT", f"{path}&partNumber={number}", part)[1]["ETag"]
            listed += f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"
        sent()
        result = self.call("POST", path, f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>")[2]
        if b"<Error>" in result:  # a slow completion has sent its status already
            raise (Unavailable if b"ServiceUnavailable" in result else AssertionError)(result)


def liborlop(member, bucket):
    return Liborlop(f"http://{member.host}:{member.port}", f"s3://{bucket}" if bucket == CLOUD else bucket)


def same(got, want):
    if got != want:
        raise WrongResult(f"wrong result, of length {len(got)} instead of {len(want)}")


def small(client, rng):
    name = rng.choice(list(SMALL))
    same(client.get(name), SMALL[name])


def large(client, rng):
    name = rng.choice(list(LARGE))
    same(client.get(name), LARGE[name])


def ranged(client, rng):
    name, offset, length = rng.choice(list(LARGE)), rng.randrange(800_000), rng.choice((100, 300_000))
    same(client.get(name, offset, length), LARGE[name][offset:offset + length])


def batch(client, rng):
    names = [*rng.sample(list(SMALL), rng.choice((4, 24))), rng.choice(list(LARGE))]
    same(client.batch(names), [STORED[name] for name in names])


def listing(client, _):
    same(client.names("in/"), list(STORED))


def write(send, rng, size):
    name, data = f"out/{rng.getrandbits(64)}", rng.randbytes(8) + NOISE[:size]
    send(name, data)
    return name, data


def small_put(client, rng):
    return write(client.put, rng, 2000)


def large_put(client, rng):
    return write(client.put, rng, 600_000)


def multipart(client, rng):
    return write(lambda name, data: client.multipart(name, [data]), rng, 600_000)


READS = (small, large, ranged, batch, listing)
WRITES = (small_put, large_put, multipart)
Failure = collections.namedtuple("Failure", "cell is_write error")


class Load:
    """One thread for each bucket, client and request. At the end, it reads what it has written."""

    def __init__(self, members, seed, requests=READS + WRITES, buckets=BUCKETS):
        self.members, self.seed = members, seed
        self.ended, self.resumed = threading.Event(), threading.Event()
        self.failures, self.written, self.threads = [], [], []
        self.waits = {cell: [] for cell in itertools.product(buckets, (S3, liborlop), requests)
                      if cell[1:] != (S3, batch)}

    def __enter__(self):
        for bucket, connect, request in self.waits:
            self.start(self.repeat, bucket, connect, request, [connect(m, bucket) for m in self.members])
        return self

    def __exit__(self, kind, *_):
        self.resumed.set()
        self.ended.set()
        for thread in self.threads:
            thread.join()
        for bucket, name, data in self.written if kind is None else ():
            with self.judged(f"{bucket} read back"):
                same(S3(self.members[0], bucket).get(name), data)

    def start(self, function, *args):
        self.threads.append(threading.Thread(target=function, args=args, daemon=True))
        self.threads[-1].start()

    @contextlib.contextmanager
    def judged(self, cell, is_write=False):
        try:
            yield
        except Exception as e:
            self.failures.append(Failure(cell, is_write, e))

    def repeat(self, bucket, connect, request, clients):
        cell = f"{bucket} {connect.__name__} {request.__name__}"
        rng = random.Random(f"{self.seed} {cell}")
        while not self.ended.wait(rng.uniform(0, 2 * PAUSE)):
            began = time.monotonic()
            with self.judged(cell, request in WRITES):
                if written := request(rng.choice(clients), rng):
                    self.written.append((bucket, *written))
            self.waits[bucket, connect, request].append(time.monotonic() - began)
        for client in clients:
            client.close()

    def hold_download(self, client, name, offset=0):
        """Begins to read an object whose data is NOISE, which socket buffers rarely hold. It continues after `resumed`."""
        begun, length = threading.Event(), offset and len(NOISE) - 2 * offset

        def download():
            with self.judged(f"{type(client).__name__} download of {name}"), contextlib.closing(client):
                data = client.get(name, offset, length, lambda: (begun.set(), self.resumed.wait()))
                same(data, NOISE[offset:len(NOISE) - offset])
            begun.set()

        self.start(download)
        begun.wait()

    def rounds(self, count):
        """Waits until each cell has finished this many more requests."""
        goals = [(waits, len(waits) + count) for waits in self.waits.values()]
        until("more requests", lambda: all(len(waits) >= goal for waits, goal in goals), 4 * PATIENCE)

    def summary(self):
        bucket, client, request = cell = max(self.waits, key=lambda cell: max(self.waits[cell]))
        return (f"{sum(map(len, self.waits.values()))} requests, {len(self.failures)} failed, longest "
                f"{max(self.waits[cell]):.2f} s ({bucket} {client.__name__} {request.__name__})")


def fill(member, buckets=BUCKETS):
    for bucket, redundancy in buckets.items():
        with member.wire(PATIENCE) as w, contextlib.closing(liborlop(member, bucket)) as client:
            provider = "aws" if bucket == CLOUD else "ais"
            w.expect(w.action("POST", f"/v1/buckets/{bucket}?provider={provider}", "create-bck", {"redundancy": redundancy}))
            for name, data in STORED.items():
                client.put(name, data)

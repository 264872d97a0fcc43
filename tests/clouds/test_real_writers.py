"""Real clients write to a slow cloud, and commit to tables while a node is killed. tests/clouds/real-writers runs this."""

import collections
import concurrent.futures
import contextlib
import hashlib
import random
import threading
import time

import deltalake
import lance
import obstore.store
import pyarrow as pa
import pyarrow.fs
import pytest

import azure_double
from double import Double
from lib.cluster import Cluster
from lib.node import free_port, until
from place import azure_environment

SIZE, TRANSFER_SECONDS = 24_000_000, 60
COMMITS = 10  # of each writer before the kill, during the outage, and after it


@pytest.fixture(autouse=True)
def credentials(monkeypatch):
    for name, value in {"AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": "any", "AWS_REGION": "us-east-1",
                        "AWS_EC2_METADATA_DISABLED": "true"}.items():
        monkeypatch.setenv(name, value)


class Link:
    """Passes the bodies of one object's requests, SIZE bytes in TRANSFER_SECONDS."""

    def __init__(self):
        self.lock, self.passed = threading.Lock(), 0

    def read(self, file, length):
        data = bytearray()
        while len(data) < length and (piece := file.read(min(length - len(data), 1 << 16))):
            with self.lock:
                self.passed += len(piece)
                time.sleep(len(piece) / SIZE * TRANSFER_SECONDS)
            data += piece
        return bytes(data)


def slow_cloud(links):
    class Slow(azure_double.Azure):
        def read_body(self, length):
            return links[self.path_parts[-1]].read(self.rfile, length) if length else b""

    return Double(free_port(), Slow, 1)


def by_pyarrow(endpoint, name, data):
    with pyarrow.fs.S3FileSystem(endpoint_override=endpoint).open_output_stream(f"lake/{name}") as file:
        file.write(data)


def by_obstore(endpoint, name, data):
    obstore.store.S3Store("lake", endpoint=endpoint, client_options={"timeout": "1h", "allow_http": True}).put(name, data)


def test_a_transfer_of_a_minute(monkeypatch, seed):
    links, data = collections.defaultdict(Link), random.Random(seed).randbytes(SIZE)
    with contextlib.closing(slow_cloud(links)) as cloud:
        cloud.buckets["lake"] = {}
        for name, value in azure_environment(cloud.port).items():
            monkeypatch.setenv(name, value)
        with Cluster(1, 2, faults=False) as c:  # the proxy owns no object
            c.admin("set-config", {"backend": {"azure": {}}})
            with c.rebalanced().wire() as w:
                w.expect(w.request("HEAD", "/v1/buckets/lake?provider=azure"))
            plain = c.add_gateway(trusted=False).start()
            endpoints = {"node": f"{c.proxies[0].node.url}/s3", "trusted": f"{c.add_gateway().start().node.url}/s3",
                         "gateway": f"http://{plain.host}:{plain.cluster_port}"}
            writes = {f"{write.__name__}-{way}": (write, endpoint) for write in (by_pyarrow, by_obstore) for way, endpoint in endpoints.items()}
            sent = {name: links[name] for name in writes}
            with concurrent.futures.ThreadPoolExecutor(len(writes)) as pool:
                for done in [pool.submit(write, endpoint, name, data) for name, (write, endpoint) in writes.items()]:
                    done.result()
        for name, link in sent.items():
            print(f"{name}: the cloud received {link.passed / SIZE:.4f} times the file")
            assert hashlib.sha256(cloud.buckets["lake"][name].data).digest() == hashlib.sha256(data).digest()
            assert SIZE <= link.passed <= 1.1 * SIZE


FORMATS = {
    "delta": (lambda uri, table, options: deltalake.write_deltalake(uri, table, mode="append", storage_options=options),
              lambda uri, options: pa.table(deltalake.QueryBuilder().register("t", deltalake.DeltaTable(uri, storage_options=options))
                                            .execute("select id from t").read_all())),
    "lance": (lambda uri, table, options: lance.write_dataset(table, uri, mode="append", storage_options=options),
              lambda uri, options: lance.dataset(uri, storage_options=options).to_table()),
}


class Writer:
    """Appends one row at a time. A commit that fails may have taken effect, so its row is not written again."""

    def __init__(self, name, append):
        self.name, self.append, self.stop = name, append, threading.Event()
        self.committed, self.failed = [], {}

    def run(self):
        while not self.stop.is_set():
            row = f"{self.name}-{len(self.committed) + len(self.failed)}"
            try:
                self.append(pa.table({"id": [row]}))
            except (OSError, deltalake.exceptions.DeltaError) as e:
                self.failed[row] = e
            else:
                self.committed.append(row)


def await_commits(writers):
    goals = [len(w.committed) + COMMITS for w in writers]
    until("more commits", lambda: all(len(w.committed) >= goal for w, goal in zip(writers, goals)), timeout=300)


@pytest.mark.parametrize("kind", FORMATS)
def test_two_writers_during_a_kill(kind):
    append, read = FORMATS[kind]
    uri = f"s3://tables/{kind}"
    with Cluster(0, 0, both=3) as c:
        with c.rebalanced().wire() as w:
            w.expect(w.create_bucket("tables"))
        options = [{"aws_endpoint": f"{m.node.url}/s3", "allow_http": "true"} for m in c.members[:2]]
        append(uri, pa.table({"id": ["first"]}), options[0])
        writers = [Writer(f"writer{i}", lambda table, o=o: append(uri, table, o)) for i, o in enumerate(options)]
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            running = [pool.submit(w.run) for w in writers]
            try:
                await_commits(writers)
                c.members[2].kill()
                await_commits(writers)
                c.members[2].start()
                await_commits(writers)
            finally:
                for w in writers:
                    w.stop.set()
                for done in running:
                    done.result()
        c.rebalanced()
        rows = read(uri, options[1])["id"].to_pylist()
    committed, failed = {"first", *(row for w in writers for row in w.committed)}, {r: e for w in writers for r, e in w.failed.items()}
    print(f"{kind}: {len(committed)} commits, and these failures: {failed}")
    assert len(rows) == len(set(rows)), "a row was doubled"
    assert committed <= set(rows) <= committed | set(failed)

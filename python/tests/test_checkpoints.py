"""Checkpoints that are larger than one part."""

import threading
import time
import tracemalloc
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import in_a_folder
import pytest
import torch

import orlop
import orlop.torch as ot
from orlop._client import _streams

bucket = in_a_folder.bucket


@pytest.fixture(autouse=True)
def small_parts(monkeypatch):
    monkeypatch.setattr(_streams, "PART", 1 << 20)


def test_no_copy_in_memory(bucket):
    state = {"large": torch.rand(8 << 20), "small": [torch.rand(999) for _ in range(50)]}
    tracemalloc.start()  # sees bytes and bytearrays, not the memory of tensors
    try:
        ot.save(state, f"{bucket.uri}/m.pt")
        back = ot.load(f"{bucket.uri}/m.pt")
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < 10 << 20  # of 32 MiB
    assert torch.equal(back["large"], state["large"])
    assert all(map(torch.equal, back["small"], state["small"]))


def test_a_failed_save_leaves_the_old_checkpoint(site, bucket):
    def write(file):
        file.write(bytes(3 << 20))
        raise RuntimeError("the program's own")

    bucket.put("m.pt", b"old")
    with pytest.raises(RuntimeError, match="own"):
        _streams.upload(bucket.whole, "team/m.pt", write)
    assert bucket.get("m.pt") == b"old"
    site.allow("no-such-bucket")
    with pytest.raises(orlop.NotFound):
        ot.save(torch.rand(1 << 20), "ais://no-such-bucket/team/m.pt")


def test_replaced_while_it_is_loaded(bucket):
    where = f"{bucket.uri}/m.pt"
    ot.save([torch.zeros(1 << 20) for _ in range(2)], where)

    def replace(storage, _):
        ot.save([torch.ones(1 << 20) for _ in range(2)], where)
        return storage

    with pytest.raises(orlop.Changed):
        ot.load(where, map_location=replace)


def test_a_bucket_is_not_a_checkpoint(bucket):
    with pytest.raises(orlop.Invalid, match="names a bucket"):
        ot.save(1, bucket.whole.uri)


def test_a_large_upload_may_take_longer_than_the_timeout_to_complete(monkeypatch):
    monkeypatch.setattr(_streams, "PART", 16 << 20)
    completions = []

    class Slow(BaseHTTPRequestHandler):
        def answer(self):
            if b"mpt-complete" in self.rfile.read(int(self.headers.get("Content-Length", 0)))[:100]:
                completions.append(self.path)
                time.sleep(1.5)
            self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nid")

        do_GET = do_PUT = do_POST = do_DELETE = answer

    with ThreadingHTTPServer(("127.0.0.1", 0), Slow) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        bucket = orlop.Bucket("ais://b", endpoint=f"http://127.0.0.1:{server.server_port}", timeout=1, patience=30)
        try:
            _streams.upload(bucket, "m.pt", lambda file: file.write(bytes(160 << 20)))
        finally:
            server.shutdown()
    assert len(completions) == 1


def test_parts_follow_orlop_streams(bucket, monkeypatch):
    """Each part waits for 15 others, so fewer streams break the barrier."""
    data, together = bytes(range(256)) * (32 << 12), threading.Barrier(16, timeout=60)
    monkeypatch.setenv("ORLOP_STREAMS", "16")

    def waiting(transfer):
        return lambda *args: (together.wait(), transfer(*args))

    monkeypatch.setattr(_streams._Parts, "_send_part", waiting(_streams._Parts._send_part))
    monkeypatch.setattr(_streams.Version, "_fill", waiting(_streams.Version._fill))
    _streams.upload(bucket.whole, "team/large", lambda file: file.write(data))
    assert _streams.Version(bucket.whole, "team/large").read(0, len(data)) == data

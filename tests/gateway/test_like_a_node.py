"""Whatever its cache holds, a gateway gives a node's responses, and moves no more bytes than that node would."""

import http.client
import json
import os
import random
import time
import urllib.parse
import uuid
import zlib

import boto3
import pytest
from botocore.config import Config

from lib.node import PATIENCE, Node, until
from wiring import KIB, MIB, Relay, call, gateway_at, metric, orlop

KEY = {"ORLOP_ACCESS_KEY": "the-root-key", "ORLOP_SECRET_KEY": "its-long-secret"}
COMPARED = ("Content-Length", "Content-Range", "Content-Type", "Accept-Ranges", "Cache-Control")
FETCHED = 'orlop_host_cache_read_bytes_total{source="cluster"'
OVERHEAD = 16 * KIB  # headers, and a report that falls into a measurement


class Site:
    """One node, all of whose measured traffic passes through a relay."""

    def __init__(self, node, relay):
        self.node, self.relay = node, relay
        self.s3 = boto3.client("s3", endpoint_url="http://store/s3", region_name="us-east-1", config=Config(signature_version="s3v4", s3={"addressing_style": "path"}),
                               aws_access_key_id=KEY["ORLOP_ACCESS_KEY"], aws_secret_access_key=KEY["ORLOP_SECRET_KEY"])

    def store(self, objects, bucket=None):
        with self.node.wire() as w:
            if bucket is None:
                w.expect(w.create_bucket(bucket := uuid.uuid4().hex))
            for name, data in objects.items():
                w.expect(w.put(bucket, name, data))
        return bucket

    def link(self, bucket, seconds=3600):
        url = urllib.parse.urlsplit(self.s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "o"}, seconds))
        return f"{url.path}?{url.query}"

    def settled_bytes(self):
        """Waits until nothing flows any more."""
        before = None
        while before != self.relay.bytes:
            before = self.relay.bytes
            time.sleep(0.1)
        return before


@pytest.fixture(scope="module")
def site():
    with Relay() as relay, Node(args=["--public-url", relay.url], env=KEY) as node:
        relay.to = node.port
        yield Site(node, relay)


def begin(at, path, **headers):
    connection = http.client.HTTPConnection("127.0.0.1", at.port, timeout=PATIENCE)
    connection.request("GET", path, headers={"Host": "store", "Connection": "close", **{k.replace("_", "-"): v for k, v in headers.items()}})
    return connection.getresponse()


def outcome(response, length=None):
    with response:
        return response.status, [response.headers[x] for x in COMPARED], zlib.crc32(response.read(length)), response.headers["ETag"]


def random_range(rng, size):
    first = rng.choice([0, rng.randrange(size), rng.randrange(size)])
    length = rng.choice([1, 10 * KIB, 300 * KIB, 3 * MIB])
    return rng.choice([f"bytes={first}-{first + length}"] * 3 + [f"bytes=-{length}", f"bytes={first}-"])


@pytest.mark.parametrize("cache", ["--cache {} --cache-size 1GiB", "--cache {0}/a --cache {0}/b --cache-size 10MiB", "--cache-size 8MiB"], ids=["roomy", "full", "memory"])
def test_random_requests_get_the_responses_of_a_node(site, seed, tmp_path, cache):
    """Each round has two equal buckets, so that the node's client and the gateway's meet the same limit."""
    rng = random.Random(f"{seed} {cache}")
    events = ["link", *["nothing", "limit", "overwrite", "delete", "hang up"] * 3]
    noise = rng.randbytes(24 * MIB)
    rng.shuffle(events)
    with gateway_at(site.relay.url, "--memory", "32MiB", *cache.format(tmp_path).split()) as g:
        for event in events:
            data = noise[rng.randrange(MIB):][:rng.choice([300 * KIB, 9 * MIB, 14 * MIB, 20 * MIB]) + rng.randrange(3)]
            buckets = {at: site.store({"o": data}) for at in (site.relay, g)}
            cached = [(random_range(rng, len(data)), rng.choice([None, None, 100 * KIB])) for _ in range(rng.randrange(2, 7))]
            for wanted, length in cached:
                assert outcome(begin(g, site.link(buckets[g]), Range=wanted), length) == outcome(begin(site.node, site.link(buckets[g]), Range=wanted), length)
            headers = rng.choice([{}, {}, {"Range": f"bytes={rng.randrange(len(data) // 2)}-"}, {"Range": random_range(rng, len(data))}])
            is_s3, length = event == "link" or rng.random() < 0.5, rng.randrange(MIB) if event == "hang up" else None
            print(event, len(data), cached, headers, is_s3, length)
            results, moved = [], []
            for at, bucket in buckets.items():
                if event == "limit":
                    orlop(site.node, "quota", "set", f"ais://{bucket}", "--traffic", "10KiB")
                before, calls, fetched = site.settled_bytes(), metric(g, "orlop_gateway_calls_total"), metric(g, FETCHED)
                path = site.link(bucket, 4 if event == "link" else 3600) if is_s3 else f"/v1/objects/{bucket}/o"
                response = begin(at, path, **headers)
                if event == "link":
                    until("the link to expire", lambda path=path: outcome(begin(site.node, path, Range="bytes=0-0"))[0] == 403, every=0.3)
                elif event == "overwrite":
                    site.store({"o": b"new"}, bucket)
                elif event == "delete":
                    assert call(site.node, "DELETE", f"/v1/objects/{bucket}/o")[0] == 200
                results.append(outcome(response, length)[:-1])  # each bucket has its own ETag
                moved.append(site.relay.bytes - before)
            assert results[0] == results[1] and results[0][0] in (200, 206)
            assert metric(g, "orlop_gateway_calls_total") - calls == 1
            if event != "hang up":
                assert moved[1] <= moved[0] + OVERHEAD and abs(metric(g, FETCHED) - fetched - moved[1]) < OVERHEAD
            if event == "overwrite":
                assert outcome(begin(g, path)) == outcome(begin(site.node, path))
            elif event == "delete":
                assert outcome(begin(g, path))[0] == 404


def test_a_download_outlives_the_reader_that_began_it(site, tmp_path):
    bucket = site.store({"o": (data := os.urandom(24 * MIB))})
    with gateway_at(site.relay.url, "--cache", tmp_path) as g:
        before = site.settled_bytes()
        first, *others = (begin(g, site.link(bucket)) for _ in range(3))
        site.store({"o": b"new"}, bucket)
        first.close()
        assert [outcome(x)[2] for x in others] == [zlib.crc32(data)] * 2
        assert site.relay.bytes - before < len(data) + OVERHEAD


def test_a_failed_condition_turns_a_cached_range_into_the_whole_object(site, tmp_path):
    link = site.link(site.store({"o": os.urandom(6 * MIB)}))
    with gateway_at(site.relay.url, "--cache", tmp_path) as g:
        for headers in ({"Range": "bytes=500-999"}, {"Range": "bytes=500-1999", "If_Range": '"another"'}, {}):
            assert outcome(begin(g, link, **headers)) == outcome(begin(site.node, link, **headers))


def test_seeks_fetch_little_more_than_is_read(site, tmp_path):
    """The client lets all buffers fill before it hangs up. The kernel sizes those by timing, so the ratio of the costs is only printed."""
    link = site.link(site.store({"o": os.urandom(48 * MIB)}))

    def cost(at):
        before = site.settled_bytes()
        for i in range(10):
            with begin(at, link, Range=f"bytes={i * 4 * MIB}-") as response:
                response.read(100_000)
                site.settled_bytes()
        return (site.settled_bytes() - before) / MIB
    with gateway_at(site.relay.url, "--cache", tmp_path) as cached, gateway_at(site.relay.url) as uncached:
        print(costs := {"node": cost(site.relay), "uncached": cost(uncached), "cached": cost(cached)})
        assert max(costs.values()) < 30 and metric(cached, FETCHED) < 10 * MIB


def test_batches_over_a_full_cache_save_what_the_metric_says(site, seed, tmp_path):
    rng, names = random.Random(seed), [f"o{i}" for i in range(256)]
    bucket = site.store({name: rng.randbytes(100 * KIB) for name in names})
    with gateway_at(site.relay.url, "--cache", tmp_path, "--cache-size", "6MiB", "--memory", "16MiB") as g:
        before = site.settled_bytes()
        for _ in range(3):
            rng.shuffle(names)
            for part in (names[:128], names[128:] + names[-9:]):
                request = "GET", f"/v1/ml/moss/{bucket}", json.dumps({"in": [{"objname": x} for x in part], "strm": True})
                assert zlib.crc32(call(g, *request)[2]) == zlib.crc32(call(site.node, *request)[2])
        assert metric(g, "orlop_gateway_calls_total") == 2 * 6
        assert metric(g, FETCHED) == pytest.approx(site.relay.bytes - before, rel=0.005)
        assert metric(g, FETCHED) < 0.9 * metric(g, "orlop_host_cache_read_bytes_total")

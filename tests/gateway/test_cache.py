"""The gateway without secrets: what it forwards, what it caches, and what it must not keep."""

import gzip
import hashlib
import io
import json
import os
import pathlib
import random
import re
from concurrent.futures import ThreadPoolExecutor

import boto3
import pytest
from botocore.exceptions import ClientError

from lib.cluster import Cluster
from wiring import KIB, MIB, metric, read, shard_of, write


def batch(account, at, bucket, items, headers=None, status=200, **options):
    with account.wire(at) as w:
        return w.expect(w.request("GET", f"/v1/ml/moss/{bucket}", json.dumps({"in": items, "strm": True, **options}), headers), status)[2]


def test_the_s3_port_takes_signed_requests_of_every_shape(user, bucket, gateway):
    s3 = boto3.client("s3", endpoint_url=f"https://{gateway.host}:{gateway.cluster_port}", verify=user.ca_file, region_name="us-east-1",
                      aws_access_key_id=user.s3_key[0], aws_secret_access_key=user.s3_key[1])
    objects = {f"a b+ü%/{size}": os.urandom(size) for size in (0, 1, 65 * KIB, 256 * KIB, 17 * MIB)}
    for name, data in objects.items():
        s3.put_object(Bucket=bucket, Key=name, Body=data, Metadata={"size": str(len(data))})
        got = s3.get_object(Bucket=bucket, Key=name)
        assert (got["Body"].read(), got["Metadata"]) == (data, {"size": str(len(data))})
        assert not re.search("orlop-", str(got["ResponseMetadata"]["HTTPHeaders"]), re.I)
    assert {x["Key"] for x in s3.list_objects_v2(Bucket=bucket)["Contents"]} == set(objects)
    s3.upload_fileobj(io.BytesIO(data), bucket, "parts")
    for _ in range(2):
        assert s3.get_object(Bucket=bucket, Key="parts", PartNumber=2)["Body"].read() == data[8 * MIB:16 * MIB]
    with pytest.raises(ClientError, match="NoSuchBucket|AccessDenied"):
        s3.put_object(Bucket="nobodys", Key="a", Body=data)


def test_a_small_read_takes_one_call_and_a_hit_moves_no_data(cluster, user, bucket, gateway, tap):
    objects = write(user, bucket, {f"o{i}": os.urandom(315 * KIB) for i in range(12)})
    write(user, bucket, {"first": b"reveals the placement"}, gateway)
    for epoch, api in enumerate(("v1/objects", "s3", "v1/objects")):
        if epoch == 2:
            gateway.stop()
            gateway.start()
        with tap():
            assert {name: read(user, gateway, f"/{api}/{bucket}/{name}") for name in objects} == objects
        # A holder that is silent for 200 ms costs another call.
        assert 12 <= tap.calls < 18
        assert tap.bytes < 0.02 * 12 * 315 * KIB if epoch else tap.bytes > 315 * KIB


def test_writes_go_to_the_owner(cluster, user, bucket, gateway, tap):
    def relayed():
        return sum(metric(m, 'orlop_write_transfers_total{path="relayed"') for m in cluster.members)
    s3, direct = user.s3(gateway), user.s3()
    s3.put_object(Bucket=bucket, Key="first", Body=b"x")
    before = relayed()
    with tap():
        for i in range(20):
            s3.put_object(Bucket=bucket, Key=f"o {i}", Body=b"x")
    assert (tap.calls, relayed()) == (20, before)
    for i in range(20):
        direct.put_object(Bucket=bucket, Key=f"o {i}", Body=b"x")
    assert relayed() > before


def test_random_ranges_follow_every_overwrite(user, bucket, gateway, seed):
    rng = random.Random(seed)
    for _ in range(3):
        data = write(user, bucket, {"o": rng.randbytes(9 * MIB)})["o"]
        for _ in range(15):
            first = rng.randrange(len(data))
            last = first + rng.choice([0, 10 * KIB, MIB, 5 * MIB])
            assert read(user, gateway, f"/{rng.choice(['s3', 'v1/objects'])}/{bucket}/o", 206, Range=f"bytes={first}-{last}") == data[first:last + 1]
        assert read(user, gateway, f"/s3/{bucket}/o") == data
    user.orlop("rm", f"ais://{bucket}/o")
    read(user, gateway, f"/s3/{bucket}/o", 404)


def test_eight_readers_fetch_an_object_once(user, bucket, gateway):
    data = write(user, bucket, {"o": os.urandom(24 * MIB)})["o"]
    with ThreadPoolExecutor(8) as pool:
        assert all(pool.map(lambda _: read(user, gateway, f"/s3/{bucket}/o") == data, range(8)))
    assert metric(gateway, 'orlop_host_cache_read_bytes_total{source="cluster"') == len(data)


def test_cached_data_is_refused_to_a_revoked_key_and_to_a_stranger(admin, user, bucket, gateway):
    s3 = user.s3(gateway)
    s3.put_object(Bucket=bucket, Key="o", Body=b"cached" * 9999)
    for _ in range(2):
        s3.get_object(Bucket=bucket, Key="o")["Body"].read()
    assert metric(gateway, 'orlop_host_cache_read_bytes_total{source="cluster"') == 6 * 9999
    admin.orlop("s3", "key", "rm", user.s3_key[0])
    with pytest.raises(ClientError, match="InvalidAccessKeyId"):
        s3.get_object(Bucket=bucket, Key="o")
    stranger = admin.add_user("--bucket=another=rw")
    read(stranger, gateway, f"/v1/objects/{bucket}/o", 403)
    read(stranger, gateway, f"/v1/objects/{bucket}/o", 403, Orlop_Count_Cached="yes")
    batch(stranger, gateway, bucket, [{"objname": "o"}], status=403)


def test_no_header_of_a_gateway_gets_a_client_more(cluster, admin, user, bucket, seed):
    rng, data = random.Random(seed), os.urandom(100 * KIB)
    user.s3().put_object(Bucket=bucket, Key="o", Body=data, ServerSideEncryption="AES256")
    stranger = admin.add_user("--bucket=another=rw")
    with user.wire() as own, stranger.wire() as other:
        tag = json.loads(own.request("POST", "/v1/gateways", '{"id": "test"}')[2])["cluster"]
        key = own.request("GET", f"/s3/{bucket}/o", None, {"Orlop-Cached": "0 0"})[1]["Orlop-Cached"].split()[1:3]
        numbers = ["0", "1", "3e8", "5dc", "7d0", "19000", "7fffffffffffffff", "f" * 16, "f" * 17, "-1", "x", ""]
        for _ in range(150):
            path, flags = rng.choice([(f"/s3/{bucket}/o", 0), (f"/v1/objects/{bucket}/o", 2), (f"/{bucket}/o", 1), (f"/{bucket}/o", 0xFF)])
            headers = {"Range": "bytes=1000-1999", "Orlop-Gateway": f"{flags:x} {tag} 0 0",
                       "Orlop-Cached": " ".join([*rng.choices(numbers, k=2), *rng.choice([key, [], ["1", "2"]])])}
            assert own.expect(own.request("GET", path, None, headers), 206)[2] in data[1000:2000]
            for credentials in ({}, {"Authorization": ""}):
                status, said, _ = other.request("GET", path, None, headers | credentials)
                assert status in (400, 401, 403) and "Orlop-" not in str(said)
        own.expect(own.request("GET", f"/s3/{bucket}/o", None, {"Orlop-Gateway": "0 1 0 0"}), 421)
    item = {"objname": "o", "start": 1000, "length": 1000}
    for value in ("describe", "1", "0", "ffff", "zz"):
        batch(stranger, None, bucket, [item], {"Orlop-Batch": value}, 403)
        got = batch(user, None, bucket, [item], {"Orlop-Batch": value})
        assert data[992:1008] not in got and data[1992:2008] not in got


def test_its_files_have_no_secret_and_no_plaintext(cluster, user, bucket, gateway, tap):
    s3, text, own_key = user.s3(gateway), b"a confidential sentence. " * 40_000, {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    for name in ("single", "batched"):
        s3.put_object(Bucket=bucket, Key=name, Body=text, ServerSideEncryption="AES256")
    s3.put_object(Bucket=bucket, Key="customer", Body=text, **own_key)
    for _ in range(2):
        with tap():
            assert s3.get_object(Bucket=bucket, Key="single")["Body"].read() == text
            assert text in batch(user, gateway, bucket, [{"objname": "batched"}])
        assert s3.get_object(Bucket=bucket, Key="customer", **own_key)["Body"].read() == text
        stored = gateway.log().encode()
        gateway.stop()
        stored += b"".join(p.read_bytes() for p in gateway.dir.rglob("*") if p.is_file())
        gateway.start()
    assert tap.bytes < len(text) / 20 and 2 * len(text) < len(stored) < 3 * len(text)
    with user.wire() as w:
        derived = w.request("GET", f"/s3/{bucket}/single", None, {"Orlop-Cached": "0 0"})[1]["Orlop-Cached"].split()[6]
    keys = [derived, pathlib.Path(cluster.args[1]).read_text(), (cluster.root / "token.key").read_text()]
    for secret in (b"confidential", b"k" * 32, *(x.encode() for x in (user.token, *user.s3_key, *keys)), *map(bytes.fromhex, keys)):
        assert secret not in stored


def stored_by(gateway):
    assert gateway.stop() == 0
    return b"".join(p.read_bytes() for p in gateway.cache.rglob("*") if p.is_file())


def test_an_object_with_no_store_stays_off_the_disk(user, bucket, either):
    private, usual = os.urandom(300 * KIB), write(user, bucket, {"usual": os.urandom(300 * KIB)})["usual"]
    user.s3().put_object(Bucket=bucket, Key="o.tar", Body=shard_of({"m": private}), CacheControl="max-age=0, No-Store")
    assert read(user, either.start(), f"/s3/{bucket}/usual") == usual
    for api in ("s3", "v1/objects"):
        assert private in read(user, either, f"/{api}/{bucket}/o.tar")
    for item in ({"objname": "o.tar"}, {"objname": "o.tar", "archpath": "m"}):
        assert private in batch(user, either, bucket, [item])
    stored = stored_by(either)
    assert (usual in stored, private[:99] in stored) == (True, False)


def test_a_request_with_no_store_leaves_nothing_on_the_disk(user, bucket, gateway):
    data = write(user, bucket, {"o": os.urandom(300 * KIB)})["o"]
    assert read(user, gateway, f"/s3/{bucket}/o", Cache_Control="no-store") == data
    assert user.s3(gateway).get_object(Bucket=bucket, Key="o", ResponseCacheControl="private, no-store")["Body"].read() == data
    assert data in batch(user, gateway, bucket, [{"objname": "o"}], {"Cache-Control": "no-store"})
    assert len(stored_by(gateway)) < 10 * KIB


@pytest.mark.parametrize("redundancy", ["1", "3", "2+1"])
def test_batches_equal_those_of_nodes_and_are_cached(admin, user, bucket, gateway, tap, redundancy):
    admin.orlop("bucket", "props", "set", f"ais://{bucket}", f"redundancy={redundancy}")
    members = {f"{i}.jpg": os.urandom(40 * KIB + i) for i in range(40)}
    objects = write(user, bucket, {"s.tar": shard_of(members), "empty": b"", "n" * 150: b"long name", **{f"o{i}": os.urandom(300 * KIB) for i in range(6)}})
    items = [*({"objname": "s.tar", "archpath": name} for name in reversed(members)), *({"objname": name} for name in objects),
             {"objname": "o1", "start": 5, "length": 7}, {"objname": "absent"}]
    expected = batch(user, None, bucket, items, coer=True)
    assert batch(user, gateway, bucket, items[::3], coer=True) == batch(user, None, bucket, items[::3], coer=True)
    assert batch(user, gateway, bucket, items, coer=True) == expected
    with tap():
        assert batch(user, gateway, bucket, items, coer=True) == expected
    assert tap.calls == 1 and tap.bytes < 0.02 * len(expected)
    assert expected in batch(user, gateway, bucket, items, coer=True, strm=False)
    batch(user, gateway, bucket, items, status=404)
    write(user, bucket, {"o1": os.urandom(300 * KIB)})
    expected = batch(user, None, bucket, items[-8:-1])
    assert batch(user, gateway, bucket, items[-8:-1], mime=".tar") == expected
    # The compressed bytes depend on the pieces in which the data reaches the node.
    assert gzip.decompress(batch(user, gateway, bucket, items[-8:-1], mime=".tgz")) == expected


def test_damaged_files_are_fetched_again(user, bucket, gateway):
    objects = write(user, bucket, {name: os.urandom(5 * MIB) for name in ("single", "batched")})
    for _ in range(2):
        assert read(user, gateway, f"/s3/{bucket}/single") == objects["single"]
        assert objects["batched"] in batch(user, gateway, bucket, [{"objname": "batched"}])
        damaged = metric(gateway, "orlop_host_cache_damaged_total")
        gateway.stop()
        for path in filter(pathlib.Path.is_file, gateway.cache.rglob("*")):
            with path.open("r+b") as f:
                f.seek(path.stat().st_size // 2)
                f.write(os.urandom(9))
        gateway.start()
    assert damaged >= 4


@pytest.mark.parametrize("trusted", [False, True])
def test_long_hits_without_tls_stay_apart(trusted):
    """They go through reused pipes, in which an abandoned download leaves its bytes."""
    with Cluster(both=1, proxies=0, targets=0) as c, c.wire() as direct:
        objects = {name: os.urandom(size) for name, size in (("large", 17 * MIB + 1), ("one-pipe", 300 * KIB))}
        direct.expect(direct.create_bucket("hits"))
        g = c.add_gateway(trusted).start()
        with g.wire() as w:
            for name, data in objects.items():
                direct.expect(direct.put("hits", name, data))
                w.expect(w.request("GET", f"/s3/hits/{name}"))
        assert g.stop() == 0
        g.start()
        for api, start in ("s3", 0), ("v1/objects", 77):
            with g.wire() as w:
                w.conn.request("GET", f"/{api}/hits/large")
                assert w.conn.getresponse().read(9) == objects["large"][:9]
            with g.wire() as w:
                for name, data in objects.items():
                    got = w.expect(w.request("GET", f"/{api}/hits/{name}", None, {"Range": f"bytes={start}-"}), 206)[2]
                    assert hashlib.sha256(got).digest() == hashlib.sha256(data[start:]).digest()
        assert metric(g, 'orlop_host_cache_read_bytes_total{source="disk"') > 34 * MIB

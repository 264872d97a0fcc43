"""What remote reads cost in calls and bytes, as the kernel counts them, and what they survive."""

import collections
import contextlib
import http.client
import io
import itertools
import json
import operator
import pathlib
import random
import re
import socket
import subprocess
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.orlop import PATIENCE, Cluster, until
from lib.sick import flip

MIB = 1 << 20
DATA = random.Random(1).randbytes(6 * MIB + 5)
APIS = {"s3": "/s3", "native": "/v1/objects"}
RELAY = {"Orlop-Relay": "always"}
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
Cost = collections.namedtuple("Cost", "calls bytes")


def ok(at, method, path, body=None, headers=None):
    with at.wire(PATIENCE) as w:
        return w.expect(w.request(method, path, body, headers), 200, 204, 206)[2]


def create(at, bucket, redundancy="1"):
    with at.wire(PATIENCE) as w:
        w.expect(w.create_bucket(bucket, {"redundancy": redundancy}))


def metric(at, name):
    return int(re.search(f"\norlop_{re.escape(name)} (\\d+)", ok(at, "GET", "/metrics").decode())[1])


def name_at(owner, bucket):
    """An unused name, which its owner does not redirect."""
    with owner.node.wire(PATIENCE) as w:
        return next(name for i in itertools.count() if w.head(bucket, name := f"o{i}")[0] == 404)


def connections(at):
    """The packets that a daemon has sent on each of its connections to cluster ports, and the bytes that it has received."""
    inodes = set()
    for fd in pathlib.Path(f"/proc/{at.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            inodes.add(str(fd.readlink()))
    ports = " or ".join(f"dport = :{m.cluster_port}" for m in at.cluster.members)
    lines = subprocess.run(["ss", "-tineHO", ports], check=True, capture_output=True, text=True).stdout.splitlines()
    rows = (dict(re.findall(r"\b([a-z_]+):(\d+)", line)) for line in lines)
    return {r["ino"]: Cost(int(r.get("data_segs_out", 0)), int(r.get("bytes_received", 0)))
            for r in rows if f"socket:[{r['ino']}]" in inodes}


def cost(at, work, *args):
    """Each call is one packet. Raft's connections receive nothing, and are left out."""
    before = connections(at)
    work(*args)
    changes = [Cost(*map(operator.sub, now, before.get(key, (0, 0)))) for key, now in connections(at).items()]
    return Cost(sum(x.calls for x in changes if x.bytes), sum(x.bytes for x in changes))


def read(at, path, data=DATA, start=0, length=None):
    end = start + length if length else len(data)
    is_same = ok(at, "GET", path, None, RELAY | ({"Range": f"bytes={start}-{end - 1}"} if length else {})) == data[start:end]
    assert is_same, path


def begin(at, path):
    connection = http.client.HTTPConnection(at.host, at.port, timeout=PATIENCE)
    connection.connect()
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 << 10)
    connection.request("GET", path, headers=RELAY)
    response = connection.getresponse()
    assert response.status == 200 and not {"Orlop-Version", "Orlop-Frames", "Orlop-Omitted"} & set(response.headers)
    return response


def gateway(c, *options, cache=True):
    g = c.add_gateway()
    g.cache = g.cache if cache else None
    return g.start(*options)


def least_cost(at, path, data, starts, limit):
    """Heartbeats and handshakes only add packets, so the cheapest of several reads shows the read alone."""
    least = None
    for start in itertools.islice(starts, 40):
        now = cost(at, read, at, path, data, start, 30_000)
        if now.calls <= limit.calls and now.bytes <= limit.bytes:
            return now
        least = min(least or now, now)
    return least


# The calls for an uncached range. A gateway's first one is its poll.
CALLS = {
    "holder": {"copies": 0, "slices": 2},
    "proxy": {"copies": 1, "slices": 2},
    "gateway": {"copies": 2, "slices": 3},
    "gateway with a disk": {"copies": 3, "slices": 3},
}


def test_every_api_entry_layout_and_failure():
    """Run it with -s to see the table. The owner dies during one read of each cell, and before the next."""
    receive, send = (int(pathlib.Path(f"/proc/sys/net/ipv4/tcp_{x}mem").read_text().split()[2]) for x in "rw")
    data = random.Random(2).randbytes(receive + 2 * send + 6 * MIB)  # more than the sockets can hold
    with Cluster(1, 1, both=2, mountpaths=1, args=["--loops", "1"]) as c:
        owner, proxy, holder = (next(m for m in c.members if m.role == role) for role in ("target", "proxy", "both"))
        entries = dict(zip(CALLS, (holder, proxy, gateway(c.rebalanced(), cache=False), gateway(c))))
        names, wrong, starts = {}, [], {entry: itertools.cycle(range(0, len(data) - MIB, 65536)) for entry in CALLS}
        for layout, redundancy in {"copies": "3", "slices": "2+1"}.items():
            create(proxy, layout, redundancy)
            names[layout] = name_at(owner, layout)
            ok(proxy, "PUT", f"/v1/objects/{layout}/{names[layout]}", data)
        cells = {(api, entry, layout): (entries[entry], f"{APIS[api]}/{layout}/{names[layout]}")
                 for api in ("native", "s3") for entry in CALLS for layout in names}

        def judge(cell, failure, found, limit):
            print(*(f"{x:20}" for x in (*cell, failure)), found)
            if found.calls > limit.calls or found.bytes > limit.bytes:
                wrong.append((cell, failure, found, limit))

        for (api, entry, layout), (at, path) in cells.items():
            limit = Cost(CALLS[entry][layout], 33_000)
            judge((api, entry, layout), "none", least_cost(at, path, data, starts[entry], limit), limit)
        for layout in names:  # Two downloads make an object warm, and a miss then takes one more call. So they get their own.
            names[layout] = name_at(owner, layout)
            ok(proxy, "PUT", f"/v1/objects/{layout}/{names[layout]}", data)
        downloads = {(api, entry, layout): begin(entries[entry], f"{APIS[api]}/{layout}/{names[layout]}") for api, entry, layout in cells}
        owner.kill()
        for (api, entry, layout), (at, path) in cells.items():
            decodes = layout == "slices"  # It looks for the lost slice, and may have to read two others.
            limit = Cost(CALLS[entry][layout] + 4 * decodes, 33_000 * (1 + decodes))
            judge((api, entry, layout), "before", least_cost(at, path, data, starts[entry], limit), limit)

        def finish(cell):
            with contextlib.suppress(http.client.IncompleteRead, ConnectionResetError):
                if downloads[cell].read() == data:
                    return
            wrong.append((cell, "the download is cut off or wrong"))

        for cell, (at, _) in cells.items():
            found = cost(at, finish, cell)
            judge(cell, "during", found, Cost(found.calls, 1.1 * len(data)))  # These calls include heartbeats.
        assert not wrong


@pytest.fixture(scope="module")
def node():
    c = Cluster(0, 0, both=1, mountpaths=1, args=["--loops", "1"])
    (keys := c.root / "master.keys").touch(0o600)
    keys.write_text("11" * 32 + "\n")
    c.args += ["--s3-seal-keys", str(keys)]
    with c:
        yield c.members[0]


@pytest.mark.parametrize("bucket", ["plain", "encrypted"])
def test_small_samples_cross_the_network_once(node, bucket):
    size, count, share = 10240, 390, 200
    with tarfile.open(fileobj=(shard := io.BytesIO()), mode="w") as tar:
        for n in range(count):
            member = tarfile.TarInfo(str(n))
            member.size = size
            tar.addfile(member, io.BytesIO(DATA[n * size:(n + 1) * size]))
    create(node, bucket)
    for s in range(4):
        ok(node, "PUT", f"/s3/{bucket}/{s}.tar", shard.getvalue(), {"x-amz-server-side-encryption": "AES256"} if bucket == "encrypted" else {})
    g = gateway(node.cluster, "--cache-size", "4MiB")

    def epoch(seed):
        samples = random.Random(seed).sample(list(itertools.product(range(4), range(count))), share)
        items = [{"objname": f"{s}.tar", "archpath": str(n)} for s, n in samples]
        with tarfile.open(fileobj=io.BytesIO(ok(g, "GET", f"/v1/ml/moss/{bucket}", json.dumps({"in": items, "strm": True})))) as got:
            assert all(got.extractfile(m).read() == DATA[n * size:(n + 1) * size] for m, (_, n) in zip(got, samples, strict=True))

    first, again = cost(g, epoch, 0), cost(g, epoch, 0)
    assert first.bytes < 1.1 * share * size and again.bytes < 0.1 * share * size
    fetched = 'host_cache_read_bytes_total{source="cluster"}'
    for seed in range(1, 4):
        before, received = metric(g, fetched), cost(g, epoch, seed).bytes
        claimed = metric(g, fetched) - before
        print(bucket, "network:", received / share / size, "metric:", claimed / received)
        assert received < 1.1 * share * size and 0.95 * received < claimed <= received
    assert g.stop() == 0
    files = b"".join(p.read_bytes() for p in g.cache.glob("orlop-cache/*/*"))
    assert any(DATA[n * size:n * size + 64] in files for n in range(50)) == (bucket == "plain")


def test_a_version_is_fetched_once_under_any_name(node):
    create(node, "models")
    ok(node, "PUT", "/s3/models?versioning", VERSIONING)
    ok(node, "PUT", "/s3/models/m", DATA)
    version = re.search("<VersionId>(.+?)<", ok(node, "GET", "/s3/models?versions").decode())[1]
    by_id = [f"/s3/models/m?versionId={version}", f"/v1/versions/models?object=m&version={version}"]
    g = gateway(node.cluster)
    assert cost(g, read, g, by_id[0]).bytes > len(DATA)
    ok(node, "PUT", "/s3/models/m?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
    assert cost(g, ok, g, "GET", "/v1/ml/moss/models", json.dumps({"in": [{"objname": "m"}]})).bytes < len(DATA) / 50
    for path in "/s3/models/m", "/v1/objects/models/m", *by_id:
        assert cost(g, read, g, path).bytes < len(DATA) / 50, path
    ok(node, "PUT", "/s3/models/m", DATA[::-1])
    read(g, "/s3/models/m", DATA[::-1])
    for path in by_id:
        assert cost(g, read, g, path).bytes < len(DATA) / 50, path
    other = gateway(node.cluster)
    for i, path in enumerate(by_id):
        read(other, path, DATA, i * MIB + 1, 5000)
    ok(node, "DELETE", by_id[0])
    with g.wire() as w:
        assert [w.request("GET", path)[0] for path in by_id] == [404, 404]


def test_an_evicted_model_returns_with_its_next_load(node):
    create(node, "evicted")
    g = gateway(node.cluster, "--cache-size", "8MiB")
    for name in "abc":
        ok(node, "PUT", f"/s3/evicted/{name}", DATA)

    def written():
        """The segments whose data is followed by a table of extents."""
        return {p for p in g.cache.glob("orlop-cache/*/*") if p.stat().st_size % (2 * MIB) in range(64, 4096)}

    for name in "abca":
        older = set(g.cache.glob("orlop-cache/*/*"))
        read(g, f"/s3/evicted/{name}")
        # Eviction skips a segment that is still being written, and would take a newer one instead.
        until(f"both segments of {name} on the disk", lambda older=older: len(written() - older) == 2)
    assert g.stop() == 0  # Only the disk is to count.
    assert cost(g.start("--cache-size", "8MiB"), read, g, "/s3/evicted/a").bytes < len(DATA) / 50


def test_eight_first_readers_of_a_cloud_object_fetch_it_once(node):
    with Cluster(0, 0, both=1, mountpaths=1) as cloud:
        origin, g = cloud.members[0], gateway(node.cluster)
        create(origin, "remote")
        ok(origin, "PUT", "/s3/remote/o", DATA)
        ok(node, "PUT", "/v1/cluster/attach?what=remote", None, {"Ais-Remote-Ais-Alias": "far", "Ais-Remote-Ais-Url": origin.node.url})
        path = "/v1/objects/remote/o?provider=ais&namespace=%40far%23"

        def load():
            with ThreadPoolExecutor(8) as pool:
                list(pool.map(read, [g] * 8, [path] * 8))
            read(g, path)

        assert len(DATA) < cost(g, load).bytes < 1.05 * len(DATA)
        ok(node, "PUT", path, DATA[::-1])
        read(g, path, DATA[::-1])

        ok(origin, "PUT", "/s3/remote/other", DATA)
        g, path = node.cluster.add_gateway(trusted=False).start(), path.replace("/o?", "/other?")
        load()
        counts = g.ask("/v1/gateways/self")
        assert (counts["miss_bytes"], counts["hit_bytes"]) == (len(DATA), 8 * len(DATA))


def test_the_last_node_verifies_and_the_holder_repairs():
    with Cluster(0, 0, both=2, mountpaths=1, args=["--trusted-network", "--loops", "1"]) as c:
        owner = c.rebalanced().members[1]
        create(owner, "data", "2")
        for api, cache in ("native", False), ("s3", False), ("s3", True):
            g, contents = gateway(c, cache=cache), owner.dirs[0] / "orlop/content"
            older, path = set(contents.glob("*/*")), f"{APIS[api]}/data/{name_at(owner, 'data')}"
            ok(owner, "PUT", path, DATA)

            def copies(older=older, contents=contents):
                return [p for p in set(contents.glob("*/*")) - older if p.stat().st_size > len(DATA)]

            def is_intact():
                with contextlib.suppress(FileNotFoundError):
                    return any(p.read_bytes().startswith(DATA) for p in copies())

            flip(*copies(), 3 * MIB + 7)
            for _ in range(10):
                assert not is_intact()  # This also loads the page cache.
                read(g, path, DATA, 70_001, 2 * MIB)
                read(g, path)
                if "has sent damaged data" in g.log():
                    break
                # The owner was silent for 200 ms, so the other holder has sent the data.
                assert g.stop() == 0
                g.wipe()
                g.start()
            assert "has sent damaged data" in g.log() and metric(g, "reads_continued_total") == 1
            until("the repair", is_intact)
            read(g, path)

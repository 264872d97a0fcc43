"""What requests cost while one of eight nodes is down, what three failed disks block, and what health says about uneven racks."""

import json
import re
import shutil
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from lib.orlop import Cluster, Wire, until
from redundant import orlop

FOLDERS, FILES, COPIES = 8, 150, 3
NAMES = [f"folder{i}/{k:04}-" + "x" * 300 for i in range(FOLDERS) for k in range(FILES)]
RULE = ("<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix>tmp/</Prefix></Filter>"
        "<Expiration><Days>300</Days></Expiration></Rule></LifecycleConfiguration>")


class Cost(NamedTuple):
    bytes: int
    calls: int  # TCP segments with data that cluster ports have received; a small call is one
    pages: int  # that targets have read for listings


def traffic(c: Cluster) -> dict[str, tuple[int, int]]:
    ports = " or ".join(f"sport = :{m.cluster_port}" for m in c.members)
    found = {}
    for line in subprocess.check_output(["ss", "-HtinO", "state", "established", f"( {ports} )"], text=True).splitlines():
        counts = {key: int(value) for key, value in re.findall(r"\b(bytes_sent|bytes_received|data_segs_in):(\d+)", line)}
        found[" ".join(line.split()[2:4])] = (counts.get("bytes_sent", 0) + counts.get("bytes_received", 0), counts.get("data_segs_in", 0))
    return found


def pages(c: Cluster) -> int:
    total = 0.0
    for m in c.up():
        with m.wire() as w:
            text = w.expect(w.request("GET", "/metrics"))[2].decode()
        total += sum(float(x) for x in re.findall(r"^ais_target_lst_count\S* (\S+)", text, re.M))
    return int(total)


def cost(c: Cluster, prepare: Callable[[int], Callable[[], object]]) -> Cost:
    """Heartbeats, health scans and new connections add to a try, so the least of three counts."""
    tries = []
    for attempt in range(3):
        action = prepare(attempt)
        read, before = pages(c), traffic(c)
        action()
        after = traffic(c)
        sent, calls = (sum(now[k] - before.get(key, (0, 0))[k] for key, now in after.items()) for k in (0, 1))
        tries.append(Cost(sent, calls, pages(c) - read))
    return Cost(*map(min, zip(*tries)))


def costs(c: Cluster, w: Wire, phase: str) -> dict[str, Cost]:
    def completion(i):
        name = f"{phase}-parts{i}"
        upload = w.upload_create("other", name)[1]
        w.expect(w.upload_part("other", name, upload, 1, b"part"))
        return lambda: w.expect(w.upload_complete("other", name, upload, [1]))

    def append(i):
        name = f"{phase}-log{i}"
        handle = w.append("other", name, "", b"one")[1]
        return lambda: w.expect(w.flush("other", name, w.append("other", name, handle, b"two")[1]))

    def page(query, element, expected):
        text = w.expect(w.request("GET", f"/s3/data?list-type=2&{query}"))[2].decode()
        assert re.findall(f"<{element}>([^<]*)<", text) == expected

    def copy(i):
        w.expect(w.create_bucket(f"{phase}-copy{i}"))
        path = f"/v1/buckets/data?bck_to=ais%2F%40%23%2F{phase}-copy{i}%2F"
        return lambda: orlop(c, "job", "wait", w.expect(w.action("POST", path, "copy-bck", {"prefix": "folder0/000"}))[2].decode())

    batch = json.dumps({"in": [{"objname": name} for name in NAMES[:16]]})
    found = {name: cost(c, prepare) for name, prepare in {
        "GET": lambda i: lambda: w.expect(w.get("data", NAMES[i])),
        "PUT": lambda i: lambda: w.expect(w.put("other", f"{phase}{i}", b"x")),
        "batch": lambda _: lambda: w.expect(w.request("GET", "/v1/ml/moss/data", batch)),
        "completion": completion,
        "append": append,
        "names": lambda _: lambda: page("max-keys=1000", "Key", NAMES[:1000]),
        "folders": lambda _: lambda: page("delimiter=/", "CommonPrefixes><Prefix", [f"folder{i}/" for i in range(FOLDERS)]),
        "lifecycle": lambda _: lambda: orlop(c, "job", "start", "lifecycle", "--wait"),
        "copy job": copy,
    }.items()}
    assert len(w.names(f"{phase}-copy2")) == 10
    return found


def test_costs_with_a_node_down():
    with Cluster(0, 7, both=1, mountpaths=1) as c, c.rebalanced().wire(timeout=60) as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.create_bucket("other"))

        def store(names):
            with c.wire(timeout=60) as own:
                for name in names:
                    until("a write", lambda name=name: own.expect(own.put("data", name, b"1")))
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(store, [NAMES[i::8] for i in range(8)]))
        w.expect(w.request("PUT", "/s3/data?lifecycle", RULE))
        healthy = costs(c.rebalanced(), w, "healthy")
        assert next(m for m in c.members if m.role == "target").stop() == 0
        c.wait_map(lambda smap: len(smap["tmap"]) == 7)
        down = costs(c, w, "down")
    print(f"\n{'':12}{'healthy: bytes, calls, pages':>30}{'one node down':>30}")
    for name, both in ((name, (healthy[name], down[name])) for name in healthy):
        print(f"{name:12}" + "".join(f"{x.bytes:14}{x.calls:8}{x.pages:8}" for x in both))
    for name in "GET", "PUT", "batch":
        assert down[name].pages == 0, name
    for name in "completion", "append":  # a listing asked only the owner, and now asks the holders of both placements
        assert down[name].pages <= healthy[name].pages * (COPIES + 1), name
    assert down["folders"].pages <= healthy["folders"].pages and down["folders"].bytes < down["names"].bytes / 10
    assert down["lifecycle"].bytes < 2 * down["names"].bytes * len(NAMES) / 1000


def test_three_failed_disks_block_only_their_objects():
    names = [f"{i:03}" for i in range(80)]

    def body(name):
        return f"<<{name}>>".encode().ljust(40_000, b".")

    def names_on(disk):
        files = (f for f in (disk / "orlop/content").rglob("*") if f.is_file())
        return {found[1].decode() for f in files if (found := re.match(rb"<<(\d+)>>", f.read_bytes()))}

    with Cluster(0, 3, both=1, mountpaths=2) as c, c.rebalanced().wire(timeout=60) as w:
        w.expect(w.create_bucket("data"))
        for name in names:
            w.expect(w.put("data", name, body(name)))
        victims = c.members[1:]
        lost = set.intersection(*(names_on(m.dirs[1]) for m in victims))
        for m in victims:
            m.pause()  # no repair begins before all three disks are gone
        for m in victims:
            shutil.rmtree(m.dirs[1])
        for m in victims:
            m.go_on()
        until("three failed disks", lambda: len(json.loads(orlop(c, "health", "--json", check=False).stdout)["disks_down"]) == 3)
        c.settle()
        for name in set(names) - lost:
            assert w.expect(w.get("data", name))[2] == body(name)
        for name in sorted(lost)[:2]:
            assert w.get("data", name)[0] == 503
        assert w.request("GET", "/s3/data")[0] == 503
        advice = re.findall(r'"orlop (mountpath detach [^"]+)"', orlop(c, "health", check=False).stdout)
        assert len(advice) == 3
        for command in advice:
            orlop(c, *command.split())
        assert until("a listing", lambda: w.names("data")) == sorted(set(names) - lost)


def test_the_last_complete_target_may_not_stop():
    """The object's own disks survive, but listings would fail."""
    with Cluster(0, 2, both=1, mountpaths=2) as c, c.rebalanced().wire(timeout=60) as w:
        w.expect(w.create_bucket("data"))
        w.expect(w.put("data", "o", bytes(100_000)))
        c.admin("set-config", {"rebalance": {"enabled": False}})
        for m in c.members[:2]:
            shutil.rmtree(next(disk for disk in m.dirs if not any(disk.glob("orlop/content/??/*"))))
            until("the failed disk", lambda m=m: "it is taken out of service" in m.log())
        assert "should not stop" in orlop(c, "health", "--without", c.members[2].ids()["target"], check=False).stdout


def test_a_summary_counts_the_objects_of_a_failed_disk():
    with Cluster(0, 3, both=1, mountpaths=2) as c, c.rebalanced().wire(timeout=60) as w:
        w.expect(w.create_bucket("data"))
        for i in range(100):
            w.expect(w.put("data", str(i), b"x"))
        c.admin("set-config", {"rebalance": {"enabled": False}})
        shutil.rmtree(c.members[1].dirs[1])
        until("the failed disk", lambda: "it is taken out of service" in c.members[1].log())
        assert json.loads(orlop(c, "--json", "bucket", "head", "ais://data").stdout)["objects"] == 100


def test_a_request_for_a_dead_node_names_it():
    with Cluster(0, 1, both=1, mountpaths=1) as c, c.rebalanced().wire() as w:
        victim = c.members[1]
        target = victim.ids()["target"]
        victim.kill()
        status, _, body = w.request("GET", "/v1/reverse/daemon?what=config", headers={"Ais-Node-Id": target})
        assert status in (404, 502, 503), body  # it may have been declared down already
        assert target in json.loads(body)["message"]


def test_uneven_racks():
    c = Cluster(0, 4, both=1, mountpaths=1, faults=False)
    for m, rack in zip(c.members, "aabbc"):
        m.label = f"rack={rack}"
    with c, c.rebalanced().wire() as w:
        def warnings():
            return str(json.loads(orlop(c, "health", "--json").stdout)["warnings"])
        first = c.proxies[0]
        until("the labels", lambda: all(m["label"] for m in first.ask("/v1/orlop/cluster")["members"]))
        w.expect(w.create_bucket("single", {"redundancy": "1"}))
        assert "uneven" not in warnings()
        w.expect(w.create_bucket("slices", {"redundancy": "2+1"}))
        c.rebalanced()
        assert re.search(r"2\+1, node \S+ \(rack=c\) stores a part of 100% .* when 60% ", warnings())
        view = json.loads(orlop(c, "cluster", "placement", "--json").stdout)
        assert sorted(round(t["stores"]["2+1"], 1) for t in view["targets"]) == [0.5, 0.5, 0.5, 0.5, 1]
        assert {name: round(part, 1) for name, part in view["usable"].items()} == {"1": 1, "2+1": 0.6}
        assert re.search(r"20\.0% +20\.0% +100\.0%|20\.0% +100\.0% +20\.0%", orlop(c, "cluster", "placement").stdout)

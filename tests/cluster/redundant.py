"""What the tests of copies (replicas) and of slices (layouts) share."""

import json
import pathlib
import re
import subprocess
import sys

from lib import cases
from lib.orlop import BINARY, until

VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def orlop(c, *args, check=True):
    member = next(m for m in c.proxies if m.alive())
    command = [pathlib.Path(BINARY).with_name("orlop"), "--endpoint", f"http://{member.host}:{member.port}"]
    done = subprocess.run([*command, *args], capture_output=True, text=True, check=False)
    assert not check or done.returncode == 0, f"orlop {' '.join(args)}: {done.stderr}"
    return done


def check(c, bucket, objects):
    with c.wire() as w:
        assert w.names(bucket, size=25) == sorted(objects)
        for name, data in objects.items():
            assert w.expect(w.get(bucket, name))[2] == data, f"{name} is wrong"


def state(c):
    with c.wire() as w:
        return json.loads(w.expect(w.request("GET", "/v1/orlop/cluster"))[2])


def is_rebalanced(c):
    """Only targets that are down are still pending."""
    now = state(c)
    return not any(set(p["pending"]) & set(now["placement"]["targets"]) for p in now["earlier"])


def settled(c):
    until("the rebalance to complete", lambda: state(c)["settled"])


def kill(c, *members):
    for m in members:
        m.kill()
    up = sum(m.alive() for m in c.targets)
    c.wait_map(lambda smap: len(smap["tmap"]) == up, "the failover")


def health(c, bucket):
    report = json.loads(orlop(c, "health", "--json", check=False).stdout)
    row = next(b for b in report["buckets"] if b["bucket"] == f"ais://{bucket}")
    kinds = ("healthy", "degraded", "at_risk", "unavailable", "unprotected", "unchecked")
    return {kind: row[kind] for kind in kinds if row[kind]}


def bytes_sent(c):
    total = 0
    for m in c.targets:
        with m.wire() as w:
            text = w.expect(w.request("GET", "/metrics"))[2].decode()
        total += sum(float(x) for x in re.findall(r"^ais_target_stream_out_bytes\S* (\S+)", text, re.M))
    return total


def run_cases(description, *functions):
    if {"-h", "--help"} & set(sys.argv):
        sys.exit(print(description, "Cases:", *(f.__name__ for f in functions)))
    cases.run(functions, sys.argv[1:])

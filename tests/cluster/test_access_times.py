"""Every node reports an object's last read, whichever holder has served it."""

import json
import os
import subprocess
import time

from lib.cluster import Cluster
from lib.node import ROOT, until

NAMES = {f"{i}": 1000 if i % 2 else 40_000 for i in range(12)}


def test_all_holders_learn_of_a_read(tmp_path):
    shim = tmp_path / "clock.so"
    subprocess.run([os.environ.get("CC", "cc"), "-shared", "-fPIC", "-o", shim, ROOT / "tests/cluster/clockshim.c", "-ldl"], check=True)
    cluster = Cluster(both=3, proxies=0, targets=0)
    for member in cluster.members:
        member.env = {"LD_PRELOAD": str(shim), "CLOCKSHIM_DAYS": "-5"}

    def call(member, *request):
        wire = member.wire()
        return wire.expect(wire.request(*request))

    def restart():
        for member in cluster.members:
            member.stop()
            member.env = {}
        for member in cluster.members:
            member.start()
        cluster.settle().rebalanced()

    def recent(member):
        """The objects that were accessed today, by HEAD and by a listing."""
        since = time.time() - 86400
        listing = {"action": "list", "value": {"props": "name,atime", "time_format": "2006-01-02T15:04:05Z07:00"}}
        entries = json.loads(call(member, "GET", "/v1/buckets/data", json.dumps(listing))[2])["entries"]
        heads = {e["name"]: call(member, "HEAD", f"/v1/objects/data/{e['name']}")[1] for e in entries}
        return [{e["name"] for e in entries if e["atime"] > time.strftime("%Y-%m-%dT%H", time.gmtime(since))},
                {name for name, headers in heads.items() if int(headers["ais-atime"]) > since * 1e9}]

    with cluster:
        cluster.rebalanced()
        first = cluster.members[0]
        call(first, "POST", "/v1/buckets/data", json.dumps({"action": "create-bck"}))
        for name, size in NAMES.items():
            for folder in "read", "unread":
                call(first, "PUT", f"/v1/objects/data/{folder}/{name}", bytes(size))
        restart()
        assert recent(first) == [set(), set()]
        for name in NAMES:
            call(first, "GET", f"/s3/data/read/{name}")
        wanted = [{f"read/{name}" for name in NAMES}] * 2
        for member in cluster.members:
            until("the access times", lambda member=member: recent(member) == wanted)
        restart()
        assert [recent(member) for member in cluster.members] == [wanted] * 3

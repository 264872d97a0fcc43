"""Clients of both kinds of gateway get what they would get from a node."""

import os
import re
import ssl
import time
import urllib.request

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.node import until
from wiring import KIB, MIB, carried, read, write


def test_a_traffic_limit_holds(admin, user, bucket, either):
    write(user, bucket, {f"o{i}": os.urandom(MIB + i) for i in range(12)})
    admin.orlop("quota", "set", f"ais://{bucket}", "--traffic", "10KiB")
    statuses = []
    with user.wire(either.start()) as w:
        for i in range(12):
            statuses.append(w.get(bucket, f"o{i}")[0])
            time.sleep(0.05)  # a trusted gateway asks the nodes again after 30 ms
    assert set(statuses) == {200, 429} and statuses.count(200) <= 3  # each node lets one read pass


def test_the_label_selects_holders_in_the_zone():
    c = Cluster(both=3, proxies=0, targets=0, secure=True)
    for i, m in enumerate(c.members):
        m.label = f"zone={i}"
    with c:
        admin = Account(c.rebalanced(), "admin", c.access.token)
        admin.orlop("bucket", "create", "ais://data")
        objects = write(admin, "data", {f"o{i}": os.urandom(100 * KIB) for i in range(30)})

        def sent():
            return [carried([m.port, m.cluster_port]) for m in c.members]

        def is_served_by(zone, g):
            before = sent()
            assert all(read(admin, g, f"/s3/data/{name}") == data for name, data in objects.items())
            shares = [(now - then).total() for now, then in zip(sent(), before, strict=True)]
            print("bytes from each zone:", shares)
            return shares[zone] > 0.7 * max(sum(shares), 30 * 100 * KIB)

        for zone, trusted in ((1, False), (2, True)):
            g = c.add_gateway(trusted)
            g.cache = None
            g.start("--label", f"zone={zone}")
            # A holder that was silent for 200 ms is avoided for 3 s. Without the label, each pass goes to the same owners.
            until(f"a pass that zone {zone} serves", lambda zone=zone, g=g: is_served_by(zone, g), every=3)


def test_the_id_of_a_batch_can_be_waited_for(user, bucket, either):
    write(user, bucket, {"o": b"x"})
    with user.wire(either.start()) as w:
        said = w.expect(w.request("GET", f"/v1/ml/moss/{bucket}", '{"in": [{"objname": "o"}]}'))[2]
    user.orlop("job", "wait", re.search(rb'"uuid":"(.+?)"', said)[1].decode(), at=either)


def test_a_shared_link_works_without_the_gateway(user, bucket, either):
    write(user, bucket, {"o": b"shared"})
    link = user.json("share", f"ais://{bucket}/o", at=either.start())["url"]
    either.stop()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=user.ca_file)))
    assert opener.open(link).read() == b"shared"

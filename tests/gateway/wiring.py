"""Ways to watch a gateway from outside."""

import collections
import contextlib
import io
import re
import subprocess
import tarfile

KIB, MIB = 1 << 10, 1 << 20


def metric(member, name):
    """The sum of the samples that begin like this."""
    with member.wire() as w:
        text = w.expect(w.request("GET", "/metrics"))[2].decode()
    return sum(float(line.split()[-1]) for line in text.splitlines() if line.startswith(name))


def read(account, at, path, status=200, **headers):
    with account.wire(at) as w:
        return w.expect(w.request("GET", path, None, {k.replace("_", "-"): v for k, v in headers.items()}), status)[2]


def write(account, bucket, objects, at=None):
    with account.wire(at) as w:
        for name, data in objects.items():
            w.expect(w.put(bucket, name, data))
    return objects


def shard_of(members):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def begin_download(account, at, path):
    """The response, of which only the headers have been read."""
    connection = account.wire(at).conn
    connection.request("GET", path, headers={"Authorization": f"Bearer {account.token}", "Connection": "close"})
    response = connection.getresponse()
    assert response.status == 200
    return response


def carried(ports):
    """The bytes that each open connection to these ports has carried, in both directions."""
    lines = subprocess.check_output(["ss", "-tinHO", "state", "established", " or ".join(f"dport = :{p}" for p in ports)], text=True).splitlines()
    return collections.Counter({tuple(x.split()[2:4]): sum(map(int, re.findall(r"bytes_(?:acked|received):(\d+)", x))) for x in lines})


class Tap:
    """Counts a gateway's calls, and what the kernel has carried on the open connections to the nodes' client ports."""

    def __init__(self, gateway):
        self.gateway, self.calls, self.bytes = gateway, 0, 0

    @contextlib.contextmanager
    def __call__(self):
        ports = [m.port for m in self.gateway.cluster.members]
        calls, before = metric(self.gateway, "orlop_gateway_calls_total"), carried(ports)
        yield self
        self.calls = metric(self.gateway, "orlop_gateway_calls_total") - calls
        self.bytes = (carried(ports) - before).total()

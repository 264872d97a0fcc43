"""The tutorial's cluster, with TLS, tokens and three copies, or a standalone node. The test sets
each node's clock, and keeps the real date itself."""

import base64
import email.utils
import hashlib
import http.client
import json
import mmap
import os
import pathlib
import re
import ssl
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib import tokens
from lib.orlop import BINARY, PATIENCE, ROOT, Node, Wire, free_port, scratch_until_exit, until

HOUR, DAY, YEAR = 3600, 86400, 365 * 86400
LONG_WAIT = 3 * PATIENCE
SECRET = os.urandom(24).hex()
TOKEN = tokens.token(SECRET, "root", 50 * YEAR, admin=True)
FILES = scratch_until_exit("orlop-time-")
(FILES / "token.key").touch(0o600)
(FILES / "token.key").write_text(SECRET)
subprocess.run([os.environ.get("CC", "cc"), "-O1", "-shared", "-fPIC", "-o", FILES / "clock.so",
                ROOT / "tests/cluster/clockshim.c", ROOT / "tests/time/pauseshim.c", "-ldl"], check=True)
subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 9000 -subj /CN=orlop "
               "-addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.pem".split(),
               cwd=FILES, check=True, capture_output=True)
TLS = ssl.create_default_context(cafile=FILES / "tls.pem")


def each(work, items):
    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(work, items))


def date_in(headers, name):
    """In seconds from the real date."""
    return email.utils.parsedate_to_datetime(headers[name]).timestamp() - time.time()


class Machine(Node):
    def __init__(self, folder, clock, args):
        self.clock = clock
        if not clock.exists():
            clock.write_bytes(bytes(24))
        super().__init__([folder], env={"LD_PRELOAD": str(FILES / "clock.so"), "CLOCKSHIM": str(clock)},
                         args=["--tls-cert", FILES / "tls.pem", "--tls-key", FILES / "tls.key",
                               "--token-key", FILES / "token.key", "--s3-listen", "none", *args])
        self.client = Wire(self.port)
        self.client.conn = http.client.HTTPSConnection(self.host, self.port, timeout=PATIENCE, context=TLS)

    def set_clock(self, seconds, uptime=0):
        """Both are added to the real clocks. Each is one store, so the node never reads half of it."""
        self.client.close()
        with open(self.clock, "r+b") as f, mmap.mmap(f.fileno(), 24) as page, memoryview(page).cast("q") as shifts:
            shifts[0], shifts[2] = seconds * 10**9, uptime * 10**9

    def call(self, method, path, body=b"", headers=None, expect=(200, 204)):
        """As SDKs do, it repeats a request after 503: these tests stop nodes and end leases."""
        body = body.encode() if isinstance(body, str) else body
        headers = {"Authorization": f"Bearer {TOKEN}", **(headers or {}),
                   "Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()}
        return until(f"{method} {path}", lambda: Wire.expect(self.client.request(method, path, body, headers), *expect), LONG_WAIT)

    def ask(self, path):
        return json.loads(self.call("GET", path)[2])

    def orlop(self, *words, check=True, stdin="", token=TOKEN):
        env = os.environ | {"HOME": str(FILES), "ORLOP_ENDPOINT": self.url, "ORLOP_TOKEN": token,
                            "ORLOP_CA_FILE": str(FILES / "tls.pem")}
        done = subprocess.run([pathlib.Path(BINARY).with_name("orlop"), *words], env=env, input=stdin,
                              capture_output=True, text=True, check=False)
        assert done.returncode == 0 or not check, done
        return done.stdout if check else done.stdout + done.stderr

    def member(self):
        state = self.ask("/v1/orlop/cluster")
        return next(m for m in state["members"] if m["id"] == state["member"])

    def metric(self, name):
        text = self.call("GET", "/metrics")[2].decode()
        return max(map(float, re.findall(rf"^{re.escape(name)}(?:{{.*}})? (\S+)$", text, re.M)))

    def findings(self, kind):
        return "\n".join(self.ask("/v1/orlop/health?objects=false")[kind])

    def listed(self, query, tag="Key"):
        return re.findall(f"<{tag}>(.*?)</{tag}>", self.call("GET", f"/s3/{query}")[2].decode())

    def set_rule(self, bucket, actions):
        self.call("PUT", f"/s3/{bucket}?lifecycle", "<LifecycleConfiguration><Rule><Status>Enabled</Status>"
                  f"<Filter/>{actions}</Rule></LifecycleConfiguration>")

    def keep_versions(self, bucket):
        self.call("PUT", f"/s3/{bucket}?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")

    def delete(self, bucket, names):
        keys = "".join(f"<Object><Key>{name}</Key></Object>" for name in names)
        until("the deletes", lambda: b"<Error>" not in self.call("POST", f"/s3/{bucket}?delete", f"<Delete>{keys}</Delete>")[2])

    def has_new_certificate(self, date):
        return 30 * DAY < self.metric('orlop_certificate_ends_seconds{of="nodes"}') - time.time() - date < 91 * DAY


class World:
    def __init__(self, size, args=(), one_clock=False):
        self.root, self.size, self.args, self.one_clock = scratch_until_exit("orlop-time-"), size, args, one_clock
        self.nodes, self.made = [], 0

    def __enter__(self):
        self.add(*["--init"] * (self.size > 1))
        while len(self.nodes) < self.size:
            self.join()
        self.settle()
        return self

    def __exit__(self, *failure):
        each(lambda node: node.__exit__(*failure), self.nodes)

    def add(self, *args):
        self.made += 1
        port = ["--cluster-listen", f"127.0.0.1:{free_port()}"] if args else []
        node = Machine(self.root / f"n{self.made}", self.root / f"clock{0 if self.one_clock else self.made}", [*self.args, *port, *args])
        node.env["ORLOP_TEST_RENEW"] = "10"
        self.nodes.append(node)
        return node.start()

    def join(self, *args):
        return self.add("--join", self.nodes[0].orlop("cluster", "token").split()[0], *args)

    def settle(self):
        def settled(node):
            state = node.ask("/v1/orlop/cluster")
            return state["settled"] and [m["up"] for m in state["members"]] == [True] * len(self.nodes) and \
                sum(m["votes"] for m in state["members"]) == self.size and node.metric("orlop_cluster_lease_held")
        until("a settled cluster", lambda: all(map(settled, self.nodes[:self.size])), LONG_WAIT, 0.2)

    def await_date(self, date):
        until("the date", lambda: all(abs(date_in(n.call("GET", "/metrics")[1], "Date") - date) < 600 for n in self.nodes), LONG_WAIT, 0.2)

    def switch_off(self):
        assert set(each(Node.stop, self.nodes)) == {0}

    def switch_on(self):
        each(Node.start, self.nodes)
        self.settle()

    def listing_cost(self, query, times=1):
        """The deleted records that all nodes step over, per listing."""
        def skipped():
            return sum(node.metric("orlop_store_skipped_records_total") for node in self.nodes)
        before = skipped()
        for _ in range(times):
            self.nodes[0].listed(query)
        return (skipped() - before) / times

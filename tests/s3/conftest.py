"""Three servers, and a client of each: one node's S3 port, /s3 of its public port, and /s3 of a proxy whose cluster has two targets.

The two endpoints of the single node share all but their routing, so the seed selects one of them. LONG=1 selects both,
and adds both kinds of gateway. ENDPOINTS=NAME,… selects others."""

import http.server
import json
import os
import random
import string
import threading

import boto3
import pytest
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

ON_ONE_NODE = ["mounted", "port"]
if os.environ.get("LONG") != "1":
    ON_ONE_NODE = [ON_ONE_NODE[int(os.environ.get("SEED") or 1) % 2]]
ACCESS, SECRET = "AKTESTTESTTEST", "a-secret/of+tests"
os.environ.update(ORLOP_ACCESS_KEY=ACCESS, ORLOP_SECRET_KEY=SECRET)

from lib.fixtures import Account  # noqa: E402
from lib.orlop import Cluster, Node, free_port  # noqa: E402


def client(endpoint, access=ACCESS, secret=SECRET, token=None, **config):
    return boto3.client("s3", endpoint_url=endpoint, aws_access_key_id=access, aws_secret_access_key=secret, aws_session_token=token, region_name="us-east-1",
                        config=Config(s3={"addressing_style": "path"}, retries={"max_attempts": 1, "mode": "standard"}, **config))


def anonymous(endpoint):
    return client(endpoint, signature_version=UNSIGNED)


def refusal(call, **args):
    """(code, status) of a request that must be refused."""
    with pytest.raises(ClientError) as e:
        call(**args)
    r = e.value.response
    assert r["ResponseMetadata"].get("RequestId") or r["ResponseMetadata"]["HTTPHeaders"].get("x-amz-request-id")
    return r["Error"]["Code"], r["ResponseMetadata"]["HTTPStatusCode"]


@pytest.fixture(scope="session")
def listener():
    """A webhook: keeps what it is told; refuses the first event once."""
    told = []

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if self.path == "/refuses" and not told:
                told.append(None)
                self.send_response(503)
            else:
                told.append(json.loads(body)["Records"][0])
                self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *args):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}", told
    server.shutdown()


@pytest.fixture(scope="session")
def options(listener, tmp_path_factory):
    """What every daemon here has: keys that encrypt, and a webhook."""
    keys = tmp_path_factory.mktemp("keys") / "seal"
    keys.write_text("# the newest comes first\n" + "5a" * 32 + "\n" + "a5" * 32 + "\n")
    keys.chmod(0o600)
    return ["--s3-seal-keys", str(keys), "--s3-webhook", f"told={listener[0]}/refuses"]


@pytest.fixture(scope="session")
def node(options):
    port = free_port()
    with Node(2, args=["--s3-listen", f"127.0.0.1:{port}", "--s3-domain", "s3.example.org", *options]) as server:
        yield server.url, f"http://127.0.0.1:{port}"


@pytest.fixture(scope="session")
def cluster(options):
    with Cluster(2, 2, args=options, faults=False) as c:
        c.rebalanced()
        yield c


@pytest.fixture(scope="session")
def proxy(cluster):
    return f"http://{cluster.proxies[1].host}:{cluster.proxies[1].port}"


@pytest.fixture(scope="session")
def gateway(cluster):
    cluster.args, all_args = cluster.args[:2], cluster.args  # only nodes call webhooks
    url = cluster.add_gateway().start().node.url
    cluster.args = all_args
    return url


@pytest.fixture(scope="session")
def forwarder(options):
    """A gateway without secrets on loopback, in front of three nodes with TLS and tokens."""
    with Cluster(0, 0, both=3, args=options, secure=True, faults=False) as c:
        g = c.rebalanced().add_gateway(trusted=False)
        g.tls = False
        Account(c, "admin", c.access.token).orlop("s3", "kms", "add", "clay", "glaze")  # for test_kms.py
        yield g.start()


ENDPOINTS = [*ON_ONE_NODE, "cluster", *(["gateway", "forwarder"] if os.environ.get("LONG") == "1" else [])]


@pytest.fixture(scope="session", params=os.environ["ENDPOINTS"].split(",") if "ENDPOINTS" in os.environ else ENDPOINTS)
def endpoint(request):
    if request.param == "forwarder":
        g = request.getfixturevalue("forwarder")
        return f"http://{g.host}:{g.cluster_port}"
    if request.param == "gateway":
        return request.getfixturevalue("gateway") + "/s3"
    if request.param == "cluster":
        return request.getfixturevalue("proxy") + "/s3"
    native, s3 = request.getfixturevalue("node")
    return s3 if request.param == "port" else native + "/s3"


@pytest.fixture(scope="session")
def s3(endpoint):
    return client(endpoint)


@pytest.fixture
def bucket(s3):
    name = "t-" + "".join(random.choices(string.ascii_lowercase, k=12))
    s3.create_bucket(Bucket=name)
    yield name
    for page in s3.get_paginator("list_objects_v2").paginate(Bucket=name):
        keys = [o["Key"] for o in page.get("Contents", [])]
        if len(keys) > 1 and "".join(keys).isprintable():  # XML has no control characters
            s3.delete_objects(Bucket=name, Delete={"Objects": [{"Key": k} for k in keys], "Quiet": True})
            continue
        for k in keys:
            s3.delete_object(Bucket=name, Key=k)
    s3.delete_bucket(Bucket=name)

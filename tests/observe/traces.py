"""Traces of nodes and clusters, as a receiver sees them.

    tests/observe/traces [CASE...]"""

import http.server
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import sys
import threading
import time

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS), str(TESTS / "clouds")]
from lib.cases import require
from lib.orlop import BINARY, Cluster, Node, free_port, make_cert, scratch, until
from lib.signer import Request
from place import Place, of_machine

CALLER = "00f067aa0ba902b7"


def values(attributes):
    return {a.key: getattr(a.value, a.value.WhichOneof("value")) for a in attributes}


class Received:
    def __init__(self, resource, span):
        self.resource, self.attrs, self.raw = resource, values(span.attributes), span
        self.name, self.kind, self.node = span.name, span.kind, resource["service.instance.id"]
        self.trace, self.id, self.parent = span.trace_id.hex(), span.span_id.hex(), span.parent_span_id.hex()
        self.failed = span.status.code == Status.STATUS_CODE_ERROR


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        r = self.server
        body = self.rfile.read(int(self.headers["Content-Length"]))
        r.calls.append((self.path, self.headers, body))
        r.open.wait()
        status, response = r.statuses.pop(0) if r.statuses else 200, ExportTraceServiceResponse()
        if r.reject:
            response.partial_success.rejected_spans, response.partial_success.error_message = 1, r.reject
        elif status == 200:
            for group in ExportTraceServiceRequest.FromString(body).resource_spans:
                r.spans += [Received(values(group.resource.attributes), s) for scope in group.scope_spans for s in scope.spans]
        self.send_response(status)
        self.send_header("Content-Type", "application/x-protobuf")
        self.send_header("Content-Length", str(response.ByteSize()))
        self.end_headers()
        self.wfile.write(response.SerializeToString())

    def log_message(self, *_):
        pass


class Receiver(http.server.ThreadingHTTPServer):
    """While `open` is clear it does not respond. `statuses` are those of its next responses."""

    def __init__(self, cert=None):
        super().__init__(("127.0.0.1", free_port()), Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.calls, self.spans, self.statuses, self.reject, self.open = [], [], [], "", threading.Event()
        if cert:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*cert)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.open.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)

    def trace(self, headers, complete=lambda spans: True):
        """The spans of the trace that these headers name, once each has its parent."""
        def whole():
            spans = [s for s in self.spans if s.trace == headers["traceparent"][3:35]]
            known = {s.id for s in spans} | {CALLER}
            assert spans and all(s.parent in known for s in spans) and complete(spans), [(s.node, s.name) for s in spans]
            return spans
        return until("a whole trace", whole, despite=AssertionError)


def traced(flags="01"):
    return {"traceparent": f"00-{os.urandom(16).hex()}-{CALLER}-{flags}"}


def configure(w, **section):
    return w.action("PUT", "/v1/cluster", "set-config", {"tracing": section})


def enable(w, receiver, **more):
    w.expect(configure(w, **{"enabled": True, "exporter_endpoint": f"http://{receiver.address}", "sampler_probability": "0", **more}))


def counter(w, name):
    return int(re.search(rf"^orlop_trace_spans_{name}_total (\d+)$", w.request("GET", "/metrics")[2].decode(), re.M)[1])


def ask(w, method="GET", path="/v1/health", body=None, flags="01"):
    headers = traced(flags)
    w.request(method, path, body, headers)
    return headers


def named(spans, name):
    return [s for s in spans if s.name == name]


def one_node():
    receiver = Receiver()
    with Node() as node, node.wire() as w:
        w.expect(w.create_bucket("b"))
        ignored = [ask(w)]  # off by default
        enable(w, receiver, service_name_prefix="lab-", attributes={"zone": "a"})
        before = time.time_ns()
        small = receiver.trace(ask(w, "PUT", "/v1/objects/b/small", b"12345"), lambda t: len(t) == 2)
        (request,), (commit,) = named(small, "PUT /v1/objects"), named(small, "disk commit")
        assert (request.kind, request.parent, request.failed, commit.parent) == (Span.SPAN_KIND_SERVER, CALLER, False, request.id)
        assert before <= request.raw.start_time_unix_nano < request.raw.end_time_unix_nano <= time.time_ns()
        assert request.attrs == {"http.request.method": "PUT", "url.scheme": "http", "url.path": "/v1/objects/b/small",
                                 "client.address": "127.0.0.1", "http.response.status_code": 200, "http.request.body.size": 5,
                                 "http.response.body.size": 0, "orlop.bucket": "b", "orlop.object": "small"}, request.attrs
        assert (request.resource["service.name"], request.resource["zone"]) == ("lab", "a"), request.resource
        assert receiver.calls[0][0] == "/v1/traces" and receiver.calls[0][1]["Content-Type"] == "application/x-protobuf"

        receiver.trace(ask(w, "PUT", "/v1/objects/b/large", bytes(2 << 20)), lambda t: named(t, "disk sync") and named(t, "disk commit"))
        (missing,) = receiver.trace(ask(w, "GET", "/v1/objects/b/" + "%C3%A4" * 700 + "%FF?token=s3cr3t"))
        assert missing.attrs["http.response.status_code"] == 400 and not missing.failed
        assert not any(b"s3cr3t" in body for _, _, body in receiver.calls)

        w.expect(configure(w, sampler_probability="1"))
        ignored.append(ask(w, flags="00"))
        w.request("GET", "/v1/objects/b/small", None, {"traceparent": "nonsense"})
        root = until("a new trace", lambda: [s for s in receiver.spans if not s.parent and s.name == "GET /v1/objects"])[0]
        assert root.attrs["http.response.body.size"] == 5
        w.expect(configure(w, enabled=False))
        ignored.append(ask(w))
        enable(w, receiver)
        last = ask(w)
        assert counter(w, "exported") >= 6 and counter(w, "dropped") == 0
    receiver.trace(last)  # sent at the shutdown
    assert not {h["traceparent"][3:35] for h in ignored} & {s.trace for s in receiver.spans}


def refused_settings():
    with Node() as node, node.wire() as w:
        for section, word in [({"enabled": True}, "exporter_endpoint"), ({"exporter_endpoint": "grpc://127.0.0.1:1"}, "exporter_endpoint"),
                              ({"exporter_endpoint": "http://ann:s3cr3t@127.0.0.1"}, "without a user"),
                              ({"exporter_endpoint": "127.0.0.1:99999"}, "exporter_endpoint"),
                              ({"sampler_probability": "1.5"}, "sampler_probability"), ({"sampler_probability": "nan"}, "sampler_probability"),
                              ({"attributes": {"a": 1}}, "string"), ({"exporter_auth": {"token_header": "a: b"}}, "token_header")]:
            status, _, body = configure(w, **section)
            assert status == 400 and word in body.decode() and b"s3cr3t" not in body, (section, status, body)
        assert "tracing" not in json.loads(w.request("GET", "/v1/cluster?what=cluster_config")[2])


def bad_receivers():
    receiver = Receiver()
    with Node() as node, node.wire() as w:
        enable(w, receiver)
        receiver.statuses = [503]
        receiver.trace(ask(w))
        assert len(receiver.calls) == 2 and counter(w, "dropped") == 0
        receiver.statuses = [400]
        ask(w)
        until("a refused span", lambda: counter(w, "dropped") == 1 and "status 400" in node.log())
        receiver.trace(ask(w))
        receiver.reject = "too old"
        ask(w)
        until("a rejected span", lambda: counter(w, "dropped") == 2 and "too old" in node.log())
        assert len(receiver.calls) == 5

        # The receiver never responds again. Requests complete all the same, the queue overflows, and the node stops.
        receiver.open.clear()
        ask(w)
        until("a call that hangs", lambda: len(receiver.calls) == 6)
        for _ in range(2000):
            ask(w, "HEAD", "/v1/objects/b/" + "x" * 1000)
        assert counter(w, "dropped") > 2


def tls_and_token():
    folder = scratch("orlop-traces-")
    receiver, token, other = Receiver(make_cert(folder)), folder / "token", folder / "other"
    token.write_text("Bearer first\n")
    other.write_text("private\n")
    with Node(args=["--tracing-token-file", token]) as node, node.wire() as w:
        enable(w, receiver, exporter_endpoint=f"https://{receiver.address}/own/path")
        ask(w)
        until("an unknown certificate", lambda: re.search("cannot export spans.*certificate", node.log()))
        w.expect(configure(w, skip_verify=True))
        receiver.trace(ask(w))
        assert receiver.calls[-1][0] == "/own/path" and receiver.calls[-1][1]["Authorization"] == "Bearer first"
        receiver.statuses = [404]
        receiver.trace(ask(w))
        assert "/own/path/v1/traces" in [call[0] for call in receiver.calls]
        token.write_text("second")
        w.expect(configure(w, exporter_auth={"token_header": "X-Key", "token_file": str(token)}))
        receiver.trace(ask(w))
        assert receiver.calls[-1][1]["X-Key"] == "second"
        w.expect(configure(w, exporter_auth={"token_file": str(other)}))
        ask(w)
        until("a file that is not allowed", lambda: "token_file is not allowed" in node.log())
        assert not any("private" in str(headers) for _, headers, _ in receiver.calls)
    shutil.rmtree(folder)


def aistore_files():
    folder, receiver = scratch("orlop-traces-"), Receiver()
    (folder / "token").write_text("t0ken")
    (folder / "local.json").write_text("{}")
    section = {"enabled": True, "exporter_endpoint": receiver.address, "skip_verify": True, "sampler_probability": "1.0",
               "service_name_prefix": "aistore", "exporter_auth": {"token_header": "x-token", "token_file": str(folder / "token")}}
    args = ["--config", folder / "ais.json", "--local-config", folder / "local.json"]
    (folder / "ais.json").write_text(json.dumps({"tracing": section}))
    with Node(args=args) as node, node.wire() as w:
        assert receiver.trace(ask(w))[0].resource["service.name"] == "aistore" and receiver.calls[0][1]["x-token"] == "t0ken"
    (folder / "ais.json").write_text(json.dumps({"tracing": {**section, "sampler_probability": "often"}}))
    refused = subprocess.run([BINARY, "--check", *args, folder], capture_output=True, text=True)
    assert refused.returncode != 0 and re.search("ais.json.*sampler_probability", refused.stderr), refused
    shutil.rmtree(folder)


def three_nodes():
    receiver = Receiver()
    os.environ.update(ORLOP_ACCESS_KEY="KEY", ORLOP_SECRET_KEY="secret-of-the-test")
    with Cluster(0, 0, both=3, mountpaths=1, copies=3) as c, c.wire() as w:
        enable(w, receiver)
        until("the setting on all nodes", lambda: all("tracing" in m.ask("/v1/daemon?what=config") for m in c.members))

        def s3(member, method, path, body=b""):
            headers = traced()  # signed too
            reply = Request(f"http://{member.host}:{member.port}", method, f"/s3/{path}", headers=headers, body=body).sign("KEY", "secret-of-the-test").send()
            assert reply[0] == 200, reply
            return headers
        s3(c.members[0], "PUT", "three")
        for member in c.members:  # two of them are not the owner
            for size in (10, 1 << 20):
                spans = receiver.trace(s3(member, "PUT", "three/o", bytes(size)), lambda t: len({s.node for s in named(t, "disk commit")}) == 3)
                by_id = {s.id: s for s in spans}
                assert [s.name for s in spans if s.parent == CALLER] == ["S3 PUT_OBJECT"], [s.name for s in spans]
                for s in spans:
                    if s.parent != CALLER and s.kind == Span.SPAN_KIND_SERVER:
                        call = by_id[s.parent]
                        assert (call.kind, call.name) == (Span.SPAN_KIND_CLIENT, s.name) and call.node != s.node and "three" not in s.name
        assert len({s.trace for s in receiver.spans}) == 7  # heartbeats are not traced
        if os.environ.get("SHOW"):
            show(spans, CALLER, min(s.raw.start_time_unix_nano for s in spans))
    del os.environ["ORLOP_ACCESS_KEY"], os.environ["ORLOP_SECRET_KEY"]


def calls_of_a_small_put():
    """After a pause that outlasts a grant of space, the owner still calls each other holder only once."""
    receiver = Receiver()
    with Cluster(0, 0, both=3, mountpaths=1) as c, c.wire() as w:
        enable(w, receiver)
        until("the setting on all nodes", lambda: all("tracing" in m.ask("/v1/daemon?what=config") for m in c.members))
        w.expect(w.request("PUT", "/s3/three"))

        def calls():
            time.sleep(1.5)
            spans = receiver.trace(ask(w, "PUT", "/s3/three/o", b"x"), lambda t: len({s.node for s in named(t, "disk commit")}) == 3)
            return [s.name for s in spans if s.kind == Span.SPAN_KIND_CLIENT and s.name != "PUT /s3"]
        assert calls().count("GET /data/replica/admit") == 2
        until("a PUT with renewed grants", lambda: calls() == ["PUT /data/replica/update"] * 2)


def show(spans, parent, start, depth=0):
    for s in sorted((s for s in spans if s.parent == parent), key=lambda s: s.raw.start_time_unix_nano):
        print(f"{'  ' * depth + s.name:50} {s.node} {(s.raw.end_time_unix_nano - s.raw.start_time_unix_nano) / 1e6:.1f} ms")
        show(spans, s.id, start, depth + 1)


def cloud():
    receiver = Receiver()
    place = Place("aws", 1, env=of_machine(receiver.server_port))
    try:
        w = place.wire
        enable(w, receiver)
        place.bucket("far")
        for method, body in (("PUT", b"12345"), ("GET", None)):
            def calls(spans, method=method):
                return [s for s in named(spans, method) if s.kind == Span.SPAN_KIND_CLIENT and s.attrs["url.path"] == "/far/o"]
            (call,) = calls(receiver.trace(ask(w, method, place.at("far", "o"), body), calls))
            assert (call.attrs["server.address"], call.attrs["http.response.status_code"]) == ("127.0.0.1", 200)
            w.expect(w.action("DELETE", place.at("far", "o"), "evict-listrange"), 200, 204)
    finally:
        place.close()


CASES = (one_node, refused_settings, bad_receivers, tls_and_token, aistore_files, three_nodes, calls_of_a_small_put, cloud)
require(sys.argv[1:], CASES)
for case in CASES:
    if case.__name__ in sys.argv or len(sys.argv) == 1:
        case()
        print(f"ok {case.__name__}", flush=True)

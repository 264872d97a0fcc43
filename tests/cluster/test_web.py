"""A cluster of three downloads from a web site that breaks, throttles and changes, and posts to its webhooks."""

import base64
import collections
import contextlib
import email.utils
import gzip
import hashlib
import http.server
import json
import pathlib
import random
import subprocess
import tarfile
import threading
import time

import pytest

from lib.cluster import Cluster
from lib.namespaces import etl_rules
from lib.node import BINARY, PATIENCE, Node, free_port, until
from lib.wire import JSON

PIECE = 100_000
OLD, NEW = (random.Random(seed).randbytes(20 * PIECE) for seed in (1, 2))
TAG, DATE = {"ETag": '"1"'}, {"Last-Modified": "Sat, 01 Mar 2025 10:00:00 GMT"}
HOOK, AUDIT = "/hook/?code=a%2Cb&sig=Zx9secret", "/audit/?code=Zx9secret"


class Request(http.server.BaseHTTPRequestHandler):
    """Each request for a path runs that path's next step. The last step repeats."""

    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.seen[self.path].append((time.monotonic(), self.headers))
        steps = self.server.steps.get(self.path, [status(200 if self.command == "POST" else 404)])
        (steps.pop(0) if len(steps) > 1 and self.command == "GET" else steps[0])(self)

    do_HEAD = do_POST = do_GET

    def start(self, code, headers):
        self.send_response(code)
        for name, value in headers.items():
            self.send_header(name, str(value))
        self.end_headers()


def status(code, headers=None):
    return lambda request: request.start(code, {"Content-Length": 0, **(headers or {})})


def file(data=OLD, headers=TAG, pieces=None, obeys="If-Range", pause=0, shift=0, hangs=False):
    """Sends the file or a range, and breaks after so many pieces. S3 obeys "Range" whatever If-Range says."""

    def step(request):
        first, asked = 0, request.headers
        if asked["Range"] and (obeys == "Range" or (obeys and asked["If-Range"] in headers.values())):
            first = int(asked["Range"].removeprefix("bytes=").split("-")[0]) + shift
        ranged = {"Content-Range": f"bytes {first}-{len(data) - 1}/{len(data)}"} if first else {}
        request.start(206 if first else 200, {"Content-Length": len(data) - first, **headers, **ranged})
        if request.command == "HEAD":
            return
        for at in range(first, len(data), PIECE)[:pieces]:
            request.server.sent[request.path] += len(data[at : at + PIECE])
            request.wfile.write(data[at : at + PIECE])
            time.sleep(pause)
        if hangs:
            request.rfile.read(1)
        request.close_connection = True

    return step


@pytest.fixture(scope="module")
def site():
    with http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Request) as server:
        server.url, server.steps = f"http://127.0.0.1:{server.server_port}", {}
        server.seen, server.sent = collections.defaultdict(list), collections.Counter()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def shared_cluster(site):
    args = ["--download-from", "127.0.0.1", "--s3-webhook", f"hook={site.url}{HOOK}", "--audit", site.url + AUDIT]
    cloud = {"AWS_ENDPOINT_URL": site.url, "AWS_ACCESS_KEY_ID": "me", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "us-east-1"}
    with pytest.MonkeyPatch.context() as patch:
        for name, value in cloud.items():
            patch.setenv(name, value)
        with Cluster(0, 0, both=3, secure=True, faults=False, args=args) as started:
            yield started.rebalanced()


def download(admin, request):
    """Returns the errors by object name."""
    with admin.wire() as w:
        job = w.expect(w.request("POST", "/v1/download", json.dumps(request), JSON))[2]
        admin.orlop("job", "wait", json.loads(job)["id"], status=None)
        report = json.loads(w.expect(w.request("GET", "/v1/download", job, JSON))[2])
    return {error["name"]: error["error"] for error in report.get("download_errors") or ()}


@pytest.fixture
def fetch(site, admin, bucket):
    """Downloads one path for each list of steps. Returns the data of each object, or its error."""
    site.seen.clear()
    site.sent.clear()

    def run(steps, **options):
        site.steps |= {f"/{name}": list(each) for name, each in steps.items()}
        links = {name: f"{site.url}/{name}" for name in steps}
        errors = download(admin, {"type": "multi", "bucket": {"name": bucket, "provider": "ais"}, "objects": links, **options})
        with admin.wire() as w:
            assert all(w.get(bucket, name)[0] == 404 for name in errors)
            return {name: errors.get(name) or w.expect(w.get(bucket, name))[2] for name in steps}

    return run


def wrong(results, wanted):
    """The results that differ from `wanted`, in a form that is short enough to print."""
    return {name: result[:200] for name, result in results.items() if result != wanted}


@pytest.fixture
def short_timeout(admin):
    admin.orlop("config", "set", "downloader.timeout=4s")
    yield
    admin.orlop("config", "set", "downloader.timeout=1h")


def test_breaks_a_rate_limit_and_a_change(site, fetch):
    new = {"ETag": '"2"'}
    site.steps["/signed?1"] = [file(pieces=1)]
    site.steps["/signed?2"] = [file(pieces=1), status(429, {"Retry-After": 2}), *[file(NEW, new, 5)] * 3, file(NEW, new)]
    assert not wrong(fetch({"o": [status(302, {"Location": f"signed?{n}"}) for n in (1, 2)]}), NEW)
    assert site.sent.total() == 2 * PIECE + len(NEW)
    times, headers = zip(*site.seen["/signed?2"], strict=True)
    assert [h["If-Range"] for h in headers] == ['"1"'] * 3 + ['"2"'] * 3
    assert times[2] - times[1] >= 2


def test_tries_that_advance_do_not_count(site, fetch):
    steps = {"tag": [file(pieces=1)], "date": [file(headers=DATE, pieces=1)], "outages": [file(pieces=4), *[status(503)] * 3] * 5}
    assert not wrong(fetch(steps), OLD)
    assert site.sent == {f"/{name}": len(OLD) for name in steps}


def test_versions_are_never_joined(site, fetch):
    weak, today = {"ETag": 'W/"1"', **DATE}, {"Last-Modified": email.utils.formatdate(time.time() + 3600, usegmt=True)}
    site.steps |= {"/v1": [file(headers=DATE, pieces=3)], "/v2": [file(NEW, DATE)], "/v3": [file(pieces=3)], "/v4": [file(NEW)]}
    steps = {
        "ignores-if-range": [file(pieces=3), file(NEW, {"ETag": '"2"'}, obeys="Range")],
        "ignores-range": [file(pieces=3), file(NEW, obeys=None)],
        "other-length": [file(OLD + b"x", pieces=3), file(NEW)],
        "other-range": [file(NEW, pieces=3), file(NEW, shift=-1)],
        "other-coding": [file(headers={**TAG, "Content-Encoding": "br"}, pieces=3), file(NEW)],
        "other-path": [status(302, {"Location": path}) for path in ("/v1", "/v2")],
        "other-path-same-tag": [status(302, {"Location": path}) for path in ("/v3", "/v4")],
        "shorter": [file(pieces=3), status(416), file(NEW)],
        "weak-tag": [file(headers=weak, pieces=3), file(NEW, weak, obeys="Range")],
        "weak-date": [file(headers=today, pieces=3), file(NEW, today, obeys="Range")],
        "no-validator": [file(headers={}, pieces=3), file(NEW, {}, obeys="Range")],
    }
    assert not wrong(fetch(steps), NEW)


def test_a_refused_range_starts_again(fetch):
    def whole_or(code):
        return lambda request: (status(code) if request.headers["Range"] else file())(request)

    results = fetch({"gone": [file(pieces=3), status(404)], **{str(code): [file(pieces=3), whole_or(code)] for code in (400, 403, 412, 501)}})
    assert "404" in results.pop("gone")
    assert not wrong(results, OLD)


def test_hopeless_downloads_end(site, fetch):
    results = fetch({"whole": [file(pieces=1, obeys=None)], "stuck": [file(pieces=1), file(pieces=0)],
                     "tomorrow": [status(429, {"Retry-After": 86400})]})
    assert "cannot be resumed" in results["whole"] and isinstance(results["stuck"], str)
    assert "86400 s would exceed downloader.timeout" in results["tomorrow"]
    assert [len(site.seen[f"/{name}"]) for name in results] == [11, 11, 1]  # ten starts, or ten failures, and one more request
    assert "timeout after 10 attempts" in fetch({"late": [file(pieces=1, hangs=True)]}, timeout="200ms")["late"]


def test_retry_after(site, fetch):
    def until_a_date(request):
        status(503, {"Retry-After": email.utils.formatdate(time.time() + 4, usegmt=True)})(request)

    assert not wrong(fetch({"date": [until_a_date, file()], "often": [*[status(429)] * 10, file()]}), OLD)
    (first, _), (second, _) = site.seen["/date"]
    assert second - first >= 3


@pytest.mark.usefixtures("short_timeout")
def test_the_timeout_limits_the_time_without_data(site, fetch):
    results = fetch({"slow": [file(pause=0.3)], "silent": [file(pieces=1, hangs=True)], "throttled": [status(429)]})
    assert "downloader.timeout" in results.pop("silent") and "downloader.timeout" in results.pop("throttled")
    assert not wrong(results, OLD) and site.sent["/slow"] == len(OLD)


@pytest.mark.usefixtures("short_timeout")
def test_the_timeout_of_a_cloud(site, admin):
    site.steps |= {"/lake": [status(200)], "/lake/slow": [file(pause=0.3)], "/lake/silent": [file(pieces=1, hangs=True)]}
    admin.orlop("config", "set", 'backend={"aws": {}}')
    admin.orlop("bucket", "create", "s3://lake")
    request = {"type": "single", "bucket": {"name": "lake", "provider": "aws"}, "from_remote": True}
    assert download(admin, {**request, "object_name": "slow"}) == {}
    assert admin.orlop("cat", "s3://lake/slow", stdin=b"").stdout == OLD and site.sent["/lake/slow"] == len(OLD)
    assert "downloader.timeout" in download(admin, {**request, "object_name": "silent"})["silent"]


def test_relative_redirects(site, fetch):
    targets = {"?v=2": "/a/b/0?v=2", "../up": "/a/up", "./here#part": "/a/b/here", "/to?url=http://other/": "/to?url=http://other/"}
    site.steps |= {target: [file(b"data")] for target in targets.values()}
    assert not wrong(fetch({f"a/b/{i}": [status(302, {"Location": to})] for i, to in enumerate(targets)}), b"data")


def test_codings(site, fetch, admin, bucket):
    def coding(name):
        return admin.s3().head_object(Bucket=bucket, Key=name).get("ContentEncoding")

    packed, names = gzip.compress(b"text"), ("a.txt", "a.gz", "a.tgz")
    assert not wrong(fetch({name: [file(packed, {**TAG, "Content-Encoding": "gzip"})] for name in names}), packed)
    assert site.seen["/a.txt"][0][1].get_all("Accept-Encoding") == ["identity"]
    assert [coding(name) for name in names] == ["gzip", None, None]
    assert fetch({"a.txt": [file(b"text", {"ETag": '"2"'})]}) == {"a.txt": b"text"} and coding("a.txt") is None


def test_webhooks_get_their_urls_as_given(site, cluster, admin, bucket, tmp_path):
    site.steps[HOOK] = [status(500)]
    rule = {"QueueArn": "arn:aws:sqs:us-east-1::hook", "Events": ["s3:ObjectCreated:*"]}
    admin.s3().put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"QueueConfigurations": [rule]})
    admin.s3().put_object(Bucket=bucket, Key="o", Body=b"data")
    until("both posts", lambda: site.seen[HOOK] and site.seen[AUDIT])
    until("the failure in a log", lambda: any("status 500" in m.log() for m in cluster.members))
    shown = admin.orlop("doctor", "--bundle", tmp_path / "bundle.tar.gz", status=None).stdout
    with tarfile.open(tmp_path / "bundle.tar.gz") as bundle:
        shown += "".join(bundle.extractfile(member).read().decode(errors="replace") for member in bundle if member.isfile())
    assert "webhook" in shown
    assert "Zx9secret" not in shown + "".join(m.log() for m in cluster.members)


def test_another_link_with_the_same_etag(site, admin, bucket):
    site.steps |= {"/en": [file(b"english", TAG | DATE)], "/de": [file(b"deutsch", TAG | DATE)]}
    with admin.wire() as w:
        for path, data, version in ("/en", b"english", "1"), ("/de", b"deutsch", "2"), ("/de", b"deutsch", "2"):
            admin.orlop("fetch", "--wait", site.url + path, f"ais://{bucket}/o")
            _, headers, body = w.get(bucket, "o")
            assert (body, headers["Ais-Version"]) == (data, version)


@pytest.mark.parametrize("headers", [TAG, {}], ids=["with an ETag", "without"])
def test_a_corrected_object_is_kept(site, admin, bucket, headers):
    site.steps["/labels"] = [file(b"wrong", headers)]
    fetch = "fetch", "--wait", f"{site.url}/labels", f"ais://{bucket}/o"
    admin.orlop(*fetch)
    admin.orlop(*fetch)
    dry_run = "fetch", "--dry-run", *fetch[2:]
    assert f"overwrite ais://{bucket}/o" in admin.orlop(*dry_run).stdout
    with admin.wire() as w:
        w.expect(w.put(bucket, "o", b"right", {"Ais-Custom-Md": "content-type=a/b"}))
        assert admin.orlop(*dry_run).stdout == f"skip {site.url}/labels\n"
        assert "--overwrite" in admin.orlop(*fetch, status=1).stderr
        assert w.get(bucket, "o")[2] == b"right"
        admin.orlop(*fetch, "--overwrite")
        _, stored, body = w.get(bucket, "o")
        assert (body, stored["Content-Type"]) == (b"wrong", "application/octet-stream")
    admin.orlop(*fetch)


def test_a_repeated_download_into_a_cloud(site, tmp_path):
    """The cloud is another node. Like any cloud, it does not record that a download wrote an object."""
    port, rules = free_port(), tmp_path / "etl.json"
    rules.write_text(json.dumps(etl_rules("tr")))
    env = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}", "AWS_ACCESS_KEY_ID": "me", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "us-east-1"}
    with (Node(args=["--s3-listen", f"127.0.0.1:{port}"]) as cloud, cloud.wire() as there,
          Node(args=["--download-from", "127.0.0.1", "--etl", rules], env=env) as node, node.wire(120) as w):
        def run(*steps, **options):
            """Returns the numbers of skipped objects and of errors."""
            site.steps["/cloud"] = list(steps)
            request = {"type": "single", "bucket": {"name": "far", "provider": "aws"}, "object_name": "o", "link": site.url + "/cloud", **options}
            job = w.expect(w.request("POST", "/v1/download", json.dumps(request), JSON))[2]

            def ended():
                report = json.loads(w.expect(w.request("GET", "/v1/download", job, JSON))[2])
                return report["finished_cnt"] + report["error_cnt"] > 0 and report

            report = until("the download", ended)
            assert all("is kept" in error["error"] for error in report.get("download_errors") or ()), report
            return report["skipped_cnt"], report["error_cnt"]

        def without_length(data):
            def step(request):
                request.start(200, {"Transfer-Encoding": "chunked"})
                request.wfile.write(b"%x\r\n%s\r\n0\r\n\r\n" % (len(data), data))

            return step

        there.expect(there.create_bucket("far"))
        w.expect(w.action("PUT", "/v1/cluster", "set-config", {"backend": {"aws": {}}}))
        w.expect(w.request("HEAD", "/v1/buckets/far?provider=aws"))
        assert [run(file()), run(file()), run(file(pieces=3), file()), run(without_length(OLD))] == [(0, 0), (1, 0), (1, 0), (1, 0)]
        w.expect(w.action("DELETE", "/v1/buckets/far?provider=aws&keep_bck_md=true", "evict-remote-bck"))
        assert run(file()) == (1, 0)
        for other in file(OLD[:-1] + b"x"), file(b"short"), without_length(OLD[:-1]), without_length(OLD + b"x"):
            assert run(other) == (0, 1)
        assert there.get("far", "o")[2] == OLD
        there.expect(there.put("far", "o", b"corrected"))
        assert run(file()) == (0, 1), "the cached copy is outdated"
        there.expect(there.request("DELETE", "/v1/objects/far/o"))
        subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", node.url, "etl", "add", "upper", "--", "tr", "a-z", "A-Z"], check=True)
        assert [run(file(data), etl_name="upper") for data in (OLD, OLD, NEW)] == [(0, 0), (1, 0), (0, 1)]
        assert there.get("far", "o")[2] == OLD.upper()
        assert run(file(NEW), overwrite=True) == (0, 0)
        assert there.get("far", "o")[2] == NEW


def test_a_write_during_the_transfer_is_kept(site, admin, bucket):
    def slow(request):
        """The kernel's buffers are smaller than this, so the node has begun to store the data."""
        request.start(200, {"Content-Length": 16 * len(OLD) + 1, **TAG})
        request.wfile.write(16 * OLD)
        with admin.wire() as w:
            w.expect(w.put(bucket, "o", b"mine"))
        request.wfile.write(b"x")

    site.steps["/slow"] = [slow, file()]
    assert "is kept" in admin.orlop("fetch", "--wait", f"{site.url}/slow", f"ais://{bucket}/o", status=1).stderr
    assert admin.orlop("cat", f"ais://{bucket}/o").stdout == "mine"


def test_content_md5(fetch):
    def md5(data):
        return TAG | {"Content-MD5": base64.b64encode(hashlib.md5(data).digest()).decode()}

    results = fetch({"right": [file(OLD, md5(OLD))], "resumed": [file(OLD, md5(OLD), pieces=3), file()], "wrong": [file(OLD, md5(NEW))]})
    assert "Content-MD5" in results.pop("wrong")
    assert wrong(results, OLD) == {}


def test_another_port_gets_no_headers(site, fetch):
    with http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Request) as other:
        other.steps, other.seen, other.sent = {"/there": [file()]}, collections.defaultdict(list), collections.Counter()
        threading.Thread(target=other.serve_forever, daemon=True).start()
        site.steps["/here"] = [status(302, {"Location": f"http://127.0.0.1:{other.server_port}/there"})]
        results = fetch({"moved": [status(302, {"Location": "/here"})]}, headers={"Authorization": ["Bearer secret"]})
        other.shutdown()
    assert wrong(results, OLD) == {}
    assert (site.seen["/here"][0][1]["Authorization"], other.seen["/there"][0][1]["Authorization"]) == ("Bearer secret", None)


def test_a_resumed_download_counts_each_object_once(site, cluster, admin, bucket):
    go_on, names = threading.Event(), [f"counted{i}" for i in range(30)]

    def held(request):
        go_on.wait(PATIENCE)
        file(b"data")(request)

    site.steps |= {f"/{name}": [file(b"data")] for name in names} | {f"/{names[0]}": [held]}
    links = {name: f"{site.url}/{name}" for name in names}
    target = {"sid": cluster.members[2].ids()["target"]}
    with admin.wire() as w:
        request = {"type": "multi", "bucket": {"name": bucket, "provider": "ais"}, "objects": links}
        job = w.expect(w.request("POST", "/v1/download", json.dumps(request), JSON))[2]
        until("the other objects", lambda: len(w.names(bucket)) == len(names) - 1)
        cluster.admin("start-maintenance", target)
        go_on.set()
        admin.orlop("job", "wait", json.loads(job)["id"])
        report = json.loads(w.expect(w.request("GET", "/v1/download", job, JSON))[2])
        shown = admin.orlop("--json", "job", "show", json.loads(job)["id"]).stdout
    cluster.rebalanced().admin("stop-maintenance", target)
    cluster.rebalanced()
    assert [report[count] for count in ("total", "finished_cnt", "skipped_cnt")] == [len(names), len(names), 0]
    parts = [row["snap"] for row in map(json.loads, shown.splitlines()) if row["snap"]["stats"]["loc-objs"] != "0"]
    assert len(parts) == 2 and sum(int(part["total-objs"]) for part in parts) == len(names)
    assert [sum(int(part["stats"][count]) for part in parts) for count in ("loc-objs", "loc-bytes")] == [len(names), 4 * len(names)]

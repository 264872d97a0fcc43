"""A double of the Hugging Face hub, with a CDN on a second port. It follows what huggingface_hub expects of the real one."""

import collections
import contextlib
import hashlib
import http.server
import json
import math
import multiprocessing
import os
import socket
import subprocess
import sys
import threading
import time
import urllib.parse
from dataclasses import dataclass, field

from lib.orlop import free_port, skip

LFS = (".safetensors", ".bin", ".parquet")
PAGE = 3  # entries in one page of a tree


def isolate():
    """Restarts the program in a network that has only loopback, so that nothing can reach the real hub."""
    if os.environ.get("HUB_TEST_ISOLATED"):
        return
    enter = ["unshare", "--net", "--mount", *(["--map-root-user"] if os.geteuid() else []), "sh", "-c", 'ip link set lo up && exec "$@"', "-"]
    if subprocess.run([*enter, "true"], capture_output=True).returncode != 0:
        skip("network namespaces cannot be made here")
    env = {k: v for k, v in os.environ.items() if not k.upper().startswith(("HF_", "HUGGING", "ORLOP_ENDPOINT", "AIS_")) and not k.upper().endswith("_PROXY")}
    os.execvpe(enter[0], [*enter, sys.executable, *sys.argv], {**env, "HUB_TEST_ISOLATED": "1"})


def git_id(data):
    return hashlib.sha1(b"blob %d\0" % len(data) + data).hexdigest()


def etag(path, data):
    return hashlib.sha256(data).hexdigest() if path.endswith(LFS) else git_id(data)


def entry(path, data):
    if not path.endswith(LFS):
        return {"type": "file", "oid": git_id(data), "size": len(data), "path": path}
    pointer = f"version https://git-lfs.github.com/spec/v1\noid sha256:{etag(path, data)}\nsize {len(data)}\n".encode()
    return {"type": "file", "oid": git_id(pointer), "size": len(data), "path": path,
            "lfs": {"oid": etag(path, data), "size": len(data), "pointerSize": len(pointer)}}


@dataclass
class Repo:
    id: str
    gated: bool = False
    private: bool = False
    readers: set = field(default_factory=set)  # tokens
    commits: dict = field(default_factory=dict)
    refs: dict = field(default_factory=dict)

    def commit(self, files, ref="main"):
        sha = hashlib.sha1(repr((self.id, len(self.commits))).encode()).hexdigest()
        self.commits[sha], self.refs[ref] = files, sha
        return sha

    def entries(self, sha):
        files = self.commits[sha]
        folders = {"/".join(p.split("/")[:i]) for p in files for i in range(1, p.count("/") + 1)}
        return [{"type": "directory", "oid": git_id(f.encode()), "size": 0, "path": f} for f in sorted(folders)] + \
               [entry(p, d) for p, d in files.items()]

    def info(self, sha):
        return {"id": self.id, "sha": sha, "private": self.private, "gated": self.gated and "manual", "tags": [], "downloads": 7, "likes": 1,
                "lastModified": "2025-03-01T10:00:00.000Z", "siblings": [{"rfilename": p} for p in self.commits[sha]]}


class Limits:
    """The hub's rate limits for anonymous callers and free accounts (https://huggingface.co/docs/hub/rate-limits)."""

    WINDOW = 300
    QUOTAS = {("api", False): 500, ("resolvers", False): 3000, ("api", True): 1000, ("resolvers", True): 5000}

    def __init__(self):
        self.windows, self.refused = {}, 0  # by kind and token: [its end, requests left]
        self.skipped = multiprocessing.RawValue("d")  # seconds by which a forked client has advanced the hub's clock

    def now(self):
        return time.monotonic() + self.skipped.value

    def use_up(self, kind, token="", seconds=WINDOW, left=0):
        """Other programs of the site have used the quota of a window that ends in so many seconds."""
        self.windows[kind, token] = [self.now() + seconds, left]

    def count(self, path, token):
        """Returns the headers of a 429, or None."""
        kind = "resolvers" if "/resolve" in path else "api"
        quota = self.QUOTAS[kind, bool(token)]
        if self.windows.get((kind, token), [0])[0] <= self.now():
            self.use_up(kind, token, left=quota)
        window = self.windows[kind, token]
        window[1] -= 1
        if window[1] >= 0:
            return None
        self.refused += 1
        return {"RateLimit": f'"{kind}";r=0;t={max(math.ceil(window[0] - self.now()), 1)}',
                "RateLimit-Policy": f'"fixed window";"{kind}";q={quota};w={self.WINDOW}'}


class Refusal(Exception):
    pass


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def setup(self):
        super().setup()
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.hub = self.server.hub
        self.hub.connections.add(self.connection)

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()

    def start(self, status, length, headers):
        self.send_response(status)
        for name, value in {"Content-Length": length, **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()

    def reply(self, status, body=b"", headers=None):
        self.start(status, len(body), headers or {})
        if self.command != "HEAD":
            self.wfile.write(body)

    def json(self, value, headers=None):
        self.reply(200, json.dumps(value).encode(), {"Content-Type": "application/json", **(headers or {})})

    def do_GET(self):
        hub, url = self.hub, urllib.parse.urlsplit(self.path)
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        self.query = dict(urllib.parse.parse_qsl(url.query))
        if self.server is hub.servers[1]:
            return self.cdn(url.path)
        hub.requests.append((self.command, url.path, self.token))
        with hub.lock:
            fault = hub.faults.popleft() if hub.faults else hub.fault
            limited = hub.limits and hub.limits.count(url.path, self.token)
        if fault == "hang":
            hub.stopped.wait()
        elif isinstance(fault, tuple):  # a page that is not the hub's
            self.reply(fault[0], fault[1], {"Content-Type": "text/html"})
        elif fault:
            self.reply(fault, b"{}", {"RateLimit": '"api";r=0;t=1'} if fault == 429 else {})
        elif self.token in hub.expired:
            self.reply(401, b"{}", {"X-Error-Message": "Invalid credentials in Authorization header"})
        elif limited:
            self.reply(429, b"{}", limited)
        elif self.token in hub.throttled:
            self.reply(429, b"{}", {"RateLimit": '"api";r=0;t=30'})
        else:
            try:
                self.route(url.path)
            except Refusal as e:
                status, code, *more = e.args
                self.reply(status, json.dumps({"error": code}).encode(), {"X-Error-Code": code, "X-Error-Message": code, **dict(*more)})

    do_HEAD = do_POST = do_GET

    def find(self, kind, parts, path):
        """The repository and what follows its name; None after a redirect."""
        for n in (1, 2):
            if new := self.hub.renamed.get(old := "/".join(parts[:n])):
                self.reply(307, headers={"Location": self.path.replace(old, new, 1)})
                return None, None
        repo = self.hub.repos.get((kind, "/".join(parts[:2])))
        if repo is None or (repo.private and self.token not in repo.readers):
            raise Refusal(404 if self.token else 401, "RepoNotFound")
        return repo, [urllib.parse.unquote(p) for p in parts[2:]]

    def check_gate(self, repo):
        if repo.gated and self.token not in repo.readers:
            raise Refusal(403 if self.token else 401, "GatedRepo")

    def route(self, path):
        api, cached = path.startswith("/api/"), path.startswith("/api/resolve-cache/")
        parts = path.split("/")[1 + api + cached:]
        kind = parts.pop(0) if api or parts[0] in ("datasets", "kernels") else "models"
        if kind == "organizations":
            if parts[0] not in self.hub.publishers:
                return self.reply(404, b"{}")
            return self.json({"name": parts[0], "trustedKernelPublisher": self.hub.publishers[parts[0]], "isFollowing": bool(self.token)})
        repo, rest = self.find(kind, parts, path)
        if repo is None:
            return
        verb = "resolve" if cached else rest.pop(0) if rest else "revision"
        if verb == "auth-check" and self.hub.has_auth_check:
            self.check_gate(repo)
            return self.reply(200, b"OK")
        if verb == "refs":
            return self.json({"branches": [{"name": r, "ref": f"refs/heads/{r}", "targetCommit": c} for r, c in repo.refs.items()], "tags": [], "converts": []})
        if verb not in ("revision", "tree", "paths-info", "commits", "resolve"):
            return self.reply(404, b"Sorry, we can't find the page you are looking for.")
        revision = rest.pop(0) if rest else "main"
        if (sha := repo.refs.get(revision, revision)) not in repo.commits:
            raise Refusal(404, "RevisionNotFound")
        if verb == "revision":
            return self.json(repo.info(sha))
        if verb == "commits":
            return self.json([{"id": sha, "authors": [], "date": "2025-03-01T10:00:00.000Z", "title": "Upload", "message": ""}])
        if verb == "paths-info":
            wanted = urllib.parse.parse_qs(self.body.decode())["paths"]
            return self.json([e for e in repo.entries(sha) if e["path"] in wanted])
        if verb == "tree":
            return self.tree(repo, sha, "/".join(rest), path)
        self.resolve(kind, repo, sha, "/".join(rest), cached)

    def tree(self, repo, sha, folder, path):
        prefix, recursive = folder and folder + "/", self.query.get("recursive", "").lower() in ("true", "1")
        below = [e for e in repo.entries(sha) if e["path"].startswith(prefix) and (recursive or "/" not in e["path"][len(prefix):])]
        if not below:
            raise Refusal(404, "EntryNotFound")
        if repo.gated and self.token not in repo.readers:  # the hub masks the hashes
            below = [{**e, "lfs": {**e["lfs"], "oid": "*" * 64}} if "lfs" in e else e for e in below]
        at = int(self.query.get("cursor", 0))
        link = f'<{self.hub.origin}{path}?recursive={recursive}&cursor={at + PAGE}>; rel="next"'
        self.json(below[at:at + PAGE], {"Link": link} if at + PAGE < len(below) else {})

    def resolve(self, kind, repo, sha, path, cached):
        if path != "README.md":
            self.check_gate(repo)
        data, headers = repo.commits[sha].get(path), {"X-Repo-Commit": sha}
        if data is None:
            raise Refusal(404, "EntryNotFound", headers)
        tag = etag(path, data)
        if cached:
            return self.send_file(tag, data, headers)
        headers["X-Linked-Etag"] = f'"{tag}"'
        if not path.endswith(LFS):
            return self.reply(307, headers={**headers, "Location": f"/api/resolve-cache/{kind}/{repo.id}/{sha}/{urllib.parse.quote(path)}?etag={tag}"})
        self.hub.blobs[tag] = data
        self.reply(302, headers={**headers, "X-Linked-Size": len(data), "Location": f"{self.hub.cdn_url}/{tag}?Signature={self.hub.signature}"})

    def cdn(self, path):
        if "Authorization" in self.headers:
            self.hub.problems.append("a token reached the CDN")
        if self.query.get("Signature") != self.hub.signature:
            return self.reply(403)
        self.send_file(path[1:], self.hub.blobs[path[1:]], {})

    def send_file(self, tag, data, headers):
        hub, status, headers = self.hub, 200, {**headers, "ETag": f'"{tag}"'}
        if self.command == "HEAD":
            return self.start(200, len(data), headers)
        if wanted := self.headers.get("Range"):
            first, last = wanted.removeprefix("bytes=").split("-")
            first, last = int(first), min(int(last or len(data)), len(data) - 1)
            status, headers["Content-Range"], data = 206, f"bytes {first}-{last}/{len(data)}", data[first:last + 1]
        if hub.corrupt[tag] > 0:
            hub.corrupt[tag] -= 1
            data = bytes([data[0] ^ 1]) + data[1:]
        with hub.lock:
            hub.transfers[tag] += 1
        self.start(status, len(data), headers)
        half = len(data) // 2
        self.wfile.write(data[:half])
        hub.flowing.wait()
        if hub.cut[tag] > 0:
            hub.cut[tag] -= 1
            hub.signature += "x"  # the URL has expired, too
            self.close_connection = True
        else:
            self.wfile.write(data[half:])


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


class Hub:
    def __init__(self):
        self.ports = free_port(), free_port()
        self.url, self.cdn_url = (f"http://127.0.0.1:{p}" for p in self.ports)
        self.repos, self.renamed, self.blobs, self.signature = {}, {}, {}, "s"
        self.has_auth_check = True
        self.limits = None
        self.publishers = {}  # organizations, and whether their kernels are trusted
        self.origin = self.url  # in the links to further pages
        self.expired, self.throttled = set(), set()  # tokens
        self.fault, self.faults = None, collections.deque()  # a status, (status, page) or "hang": for all requests, or for the next ones
        self.corrupt, self.cut = collections.Counter(), collections.Counter()  # by ETag: so many of its next transfers
        self.flowing = threading.Event()  # while it is cleared, transfers stop halfway
        self.flowing.set()
        self.requests, self.transfers, self.problems = [], collections.Counter(), []
        self.lock, self.servers = threading.Lock(), []

    def add(self, name, files, kind="models", **how):
        repo = self.repos[kind, name] = Repo(name, **how)
        repo.commit(files)
        return repo

    def start(self):
        self.connections, self.stopped = set(), threading.Event()
        self.servers = [Server(("127.0.0.1", port), Handler) for port in self.ports]
        for s in self.servers:
            s.hub = self
            threading.Thread(target=s.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def stop(self):
        self.stopped.set()
        for s in self.servers:
            s.shutdown()
            s.socket.close()
        for c in list(self.connections):
            with contextlib.suppress(OSError):
                c.shutdown(socket.SHUT_RDWR)

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.flowing.set()
        self.stop()
        assert not self.problems, self.problems

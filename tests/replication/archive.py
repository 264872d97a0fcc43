"""An S3 service that is slow, absent or selective on demand, and the nodes' way to it."""

import hashlib
import http.server
import threading
from urllib.parse import parse_qsl, unquote
from xml.sax.saxutils import escape

from lib.node import free_port

EXPIRE_ALL = {"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]}


class Archive(http.server.ThreadingHTTPServer):
    """`objects` maps "BUCKET/KEY" to data and headers, in the order of arrival.
    `before(method, name, query)` may delay a request, or return a status that refuses it."""

    daemon_threads, request_queue_size = True, 128

    def __init__(self):
        self.port, self.objects, self.uploads = free_port(), {}, {}
        self.recover()
        super().__init__(("127.0.0.1", self.port), Request)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def recover(self):
        self.before = lambda method, name, query: None

    def fail(self, status=503, suffix=None):
        """Refuses all requests, or the uploads of some names."""
        self.before = lambda method, name, query: status if suffix is None or (method == "PUT" and name.endswith(suffix)) else None

    def names(self, bucket):
        return [name.partition("/")[2] for name in list(self.objects) if name.startswith(f"{bucket}/")]


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def log_message(self, *_):
        pass

    def respond(self, status, body=b"", headers=()):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **dict(headers)}.items():
            self.send_header(name, str(value))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def serve(self):
        path, _, query = self.path.partition("?")
        name, query = unquote(path)[1:], dict(parse_qsl(query, keep_blank_values=True))
        body = self.rfile.read(length := int(self.headers.get("Content-Length", 0)))
        if len(body) < length:
            self.close_connection = True
        elif status := self.server.before(self.command, name, query):
            self.respond(status, b"<Error><Code>Refused</Code></Error>")
        elif not name.partition("/")[2]:
            self.list(name.rstrip("/"), query)
        elif self.command in ("GET", "HEAD"):
            self.read(name, query)
        else:
            self.change(name, query, body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def list(self, bucket, query):
        prefix, rows, folders = query.get("prefix", ""), [], set()
        for name, (data, headers) in sorted(self.server.objects.copy().items()):
            if not name.startswith(f"{bucket}/{prefix}") or (key := name.partition("/")[2]) <= query.get("start-after", ""):
                continue
            if query.get("delimiter") and "/" in key[len(prefix):]:
                folders.add(key[:key.index("/", len(prefix)) + 1])
            else:
                rows.append(f"<Contents><Key>{escape(key)}</Key><Size>{len(data)}</Size><ETag>{headers['ETag']}</ETag>"
                            "<LastModified>2026-01-01T00:00:00.000Z</LastModified></Contents>")
        rows += [f"<CommonPrefixes><Prefix>{escape(folder)}</Prefix></CommonPrefixes>" for folder in sorted(folders)]
        self.respond(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(rows)}</ListBucketResult>".encode())

    def read(self, name, query):
        if name not in self.server.objects:
            self.respond(404, b"<Error><Code>NoSuchKey</Code></Error>")
        elif "tagging" in query:
            self.respond(200, b"<Tagging><TagSet/></Tagging>")
        elif wanted := self.headers["Range"]:
            data, headers = self.server.objects[name]
            first, last = (int(n or len(data)) for n in wanted.removeprefix("bytes=").split("-"))
            self.respond(206, data[first:last + 1], {**headers, "Content-Range": f"bytes {first}-{min(last, len(data) - 1)}/{len(data)}"})
        else:
            self.respond(200, *self.server.objects[name])

    def change(self, name, query, body):
        objects, uploads = self.server.objects, self.server.uploads
        headers = {k: v for k, v in self.headers.items() if k.lower().startswith("x-amz-meta-")}
        headers["ETag"] = f'"{hashlib.md5(body).hexdigest()}"'
        if self.command == "DELETE":
            (uploads if "uploadId" in query else objects).pop(name, None)
            self.respond(204)
        elif "uploads" in query:
            uploads[name] = {}, {**headers, "ETag": '"0-1"'}
            self.respond(200, b"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
        elif "partNumber" in query:
            uploads[name][0][int(query["partNumber"])] = body
            self.respond(200, b"", headers)
        elif "uploadId" in query:
            parts, headers = uploads.pop(name)
            objects[name] = b"".join(parts[n] for n in sorted(parts)), headers
            self.respond(200, b'<CompleteMultipartUploadResult><ETag>"0-1"</ETag></CompleteMultipartUploadResult>')
        else:
            objects[name] = body, headers
            self.respond(200, b"", headers)

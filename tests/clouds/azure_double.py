"""Azure Blob Storage for tests, by its REST reference: Shared Key, block blobs, lists with opaque marks.

Modes: "lake", a hierarchical namespace, where directories are blobs and '/' sorts first; "short", at most so many names a page;
"snapshots", the set of names whose blobs have snapshots."""

import base64
import hashlib
import hmac
import re
from urllib.parse import parse_qsl, urlsplit
from xml.sax.saxutils import escape

from double import Blob, Refused, Request, page, slash_first

ACCOUNT, KEY = "acct1", b"0123456789abcdef" * 4
# What a list tells of each blob beside its size, and nobody here asks for.
USUAL = ("<Creation-Time>Thu, 01 Jan 2026 00:00:00 GMT</Creation-Time><Content-Type>application/octet-stream</Content-Type><Content-Encoding/>"
         "<Content-Language/><Content-CRC64/><Cache-Control/><Content-Disposition/>"
         "<BlobType>BlockBlob</BlobType><AccessTier>Hot</AccessTier><AccessTierInferred>true</AccessTierInferred><LeaseStatus>unlocked</LeaseStatus>"
         "<LeaseState>available</LeaseState><ServerEncrypted>true</ServerEncrypted>")
CONTENT = ("cache-control", "content-disposition", "content-encoding", "content-language", "content-type")
SAS = "sp=rl&sv=2022-11-02&sr=c&sig=c2ln"
FOLDER = Blob(b"", {"hdi_isfolder": "true"})


def shared_key(method: str, path: str, h: dict[str, str]) -> str:
    """What "Authorization" has to be; names of headers in lower case."""
    url = urlsplit(path)
    length = h.get("content-length", "")
    lines = [method, *(h.get(k, "") for k in ("content-encoding", "content-language")),
             "" if length == "0" else length, *(h.get(k, "") for k in ("content-md5", "content-type")), "",
             *(h.get(k, "") for k in ("if-modified-since", "if-match", "if-none-match", "if-unmodified-since", "range"))]
    lines += [f"{k}:{h[k]}" for k in sorted((k for k in h if k.startswith("x-ms-")), key=lambda k: k.replace("_", "/"))]
    lines.append(f"/{ACCOUNT}{url.path}")
    lines += [f"{k}:{v}" for k, v in sorted(parse_qsl(url.query, keep_blank_values=True))]
    return f"SharedKey {ACCOUNT}:" + base64.b64encode(hmac.new(KEY, "\n".join(lines).encode(), hashlib.sha256).digest()).decode()


class Azure(Request):
    depth = 2  # /ACCOUNT/CONTAINER/BLOB

    def check(self) -> None:
        if SAS in self.path:
            return
        how, _, token = self.headers.get("Authorization", "").partition(" ")
        if how == "Bearer":
            if token not in self.cloud.tokens:
                raise Refused(401, "InvalidAuthenticationInfo")
            return
        own = shared_key(self.command, self.path, {k.lower(): v.strip() for k, v in self.headers.items()})
        if self.headers.get("Authorization") != own or "x-ms-version" not in self.headers:
            raise Refused(403, "AuthenticationFailed")

    def refuse(self, e: Refused) -> None:
        text = f"<?xml version='1.0'?><Error><Code>{e.code}</Code><Message>no & no</Message></Error>"
        self.answer(e.status, b"" if self.command == "HEAD" else text.encode(), {"x-ms-error-code": e.code, **e.headers})

    def serve(self) -> None:
        account, container, name = [*self.path_parts, "", ""][:3]
        if account != ACCOUNT:
            raise Refused(400, "InvalidUri")
        if not container:
            names = "".join(f"<Container><Name>{escape(b)}</Name></Container>" for b in sorted(self.cloud.buckets))
            self.answer(200, f"<EnumerationResults><Containers>{names}</Containers><NextMarker/></EnumerationResults>".encode())
            return
        blobs = self.bucket(container, "ContainerNotFound")
        if self.cloud.modes.get("lake") and self.command in ("GET", "HEAD"):
            folders = {n[:i] for n in blobs for i, c in enumerate(n) if c == "/"}
            blobs = {**blobs, **dict.fromkeys(folders, FOLDER)}
        if name:
            self.blob(blobs, container, name)
        elif self.query.get("comp") == "list":
            self.answer(200, self.listed(blobs).encode())
        elif "sig" in self.query:  # a service SAS never covers Get Container Properties
            raise Refused(403, "AuthorizationFailure")
        else:
            self.answer(200)

    def listed(self, blobs: dict[str, Blob]) -> str:
        marker = self.query.get("marker", "")
        if marker and marker not in self.cloud.marks:
            raise Refused(400, "OutOfRangeInput")
        prefix, delimiter = self.query.get("prefix", ""), self.query.get("delimiter", "")
        modes, most = self.cloud.modes, int(self.query["maxresults"])
        if delimiter:
            blobs = {n: b for n, b in blobs.items() if b is not FOLDER}
        names, following = page(blobs, prefix, delimiter, self.cloud.marks.get(marker, ""), min(most, modes.get("short", most)),
                                slash_first if modes.get("lake") else str.encode)
        out = []
        for n in names:
            if delimiter and n.endswith(delimiter) and n != prefix:
                out.append(f"<BlobPrefix><Name>{escape(n)}</Name></BlobPrefix>")
                continue
            b = blobs[n]
            meta = "".join(f"<{k}>{escape(v)}</{k}>" for k, v in b.meta.items())
            out.append(f"<Blob><Name>{escape(n)}</Name><Properties><Last-Modified>{b.date}</Last-Modified><Etag>{b.etag}</Etag>"
                       f"<Content-Length>{len(b.data)}</Content-Length><Content-MD5>{base64.b64encode(b.md5).decode()}</Content-MD5>"
                       f"{USUAL}</Properties><Metadata>{meta}</Metadata><OrMetadata/></Blob>")
        more = f"<NextMarker>{escape(self.cloud.mark(following))}</NextMarker>" if following else "<NextMarker/>"
        return f"<?xml version='1.0'?><EnumerationResults><Blobs>{''.join(out)}</Blobs>{more}</EnumerationResults>"

    def told(self, b: Blob) -> dict[str, str]:
        md5 = {"Content-MD5": base64.b64encode(b.md5).decode()} if b.md5 else {}
        return {"ETag": f'"{b.etag}"', "Last-Modified": b.date, **b.headers, **md5, **{f"x-ms-meta-{k}": v for k, v in b.meta.items()}}

    def sent(self) -> tuple[dict[str, str], dict[str, str]]:
        meta = {k[10:].lower(): v for k, v in self.headers.items() if k.lower().startswith("x-ms-meta-")}
        if bad := [k for k in meta if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]*", k)]:
            raise Refused(400, "InvalidMetadata " + bad[0])
        headers = {k: self.headers[f"x-ms-blob-{k}"] for k in CONTENT if f"x-ms-blob-{k}" in self.headers}
        return meta, headers

    def blob(self, blobs: dict[str, Blob], container: str, name: str) -> None:
        cloud, comp = self.cloud, self.query.get("comp", "")
        old = blobs.get(name)
        if (self.command != "PUT" or comp in ("metadata", "properties", "tags")) and old is None:
            raise Refused(404, "BlobNotFound")
        if self.headers.get("If-None-Match") == "*" and old:
            raise Refused(409, "BlobAlreadyExists")
        self.check_condition(old, '"', "ConditionNotMet")
        if comp == "tags":
            assert old is not None
            self.tagging(old, "Tags")
        elif self.command == "DELETE":
            snapshots = cloud.modes.get("snapshots", set())
            if name in snapshots and "x-ms-delete-snapshots" not in self.headers:
                raise Refused(409, "SnapshotsPresent")
            snapshots.discard(name)
            del blobs[name]
            self.answer(202)
        elif self.command != "PUT":
            assert old is not None
            self.give(old.data, {**self.told(old), "x-ms-tag-count": str(len(old.tags))})
        elif comp == "block":
            self.check_md5("Md5Mismatch")
            blocks = cloud.uploads.setdefault(f"{container}/{name}", {})
            if any(len(i) != len(self.query["blockid"]) for i in list(blocks)):
                raise Refused(400, "InvalidBlobOrBlock")
            blocks[self.query["blockid"]] = self.body
            self.answer(201)
        else:
            new = self.written(old, comp, cloud.uploads.pop(f"{container}/{name}", {}))
            new.tags = old.tags if old and comp in ("metadata", "properties") else self.sent_tags("x-ms-tags")
            self.answer(201, b"", self.told(cloud.put(container, name, new)))

    def written(self, old: Blob | None, comp: str, blocks: dict[str, bytes]) -> Blob:
        meta, headers = self.sent()
        md5 = base64.b64decode(self.headers.get("x-ms-blob-content-md5", ""))
        if comp == "metadata":
            assert old is not None
            return Blob(old.data, meta, old.headers, old.md5)
        if comp == "properties":
            assert old is not None
            return Blob(old.data, old.meta, headers, md5)
        if comp == "blocklist":
            ids = re.findall("<Latest>(.*?)</Latest>", self.body.decode())
            if any(i not in blocks for i in ids) or len({len(i) for i in ids}) > 1:
                raise Refused(400, "InvalidBlockList")
            return Blob(b"".join(blocks[i] for i in ids), meta, headers, md5)
        if self.headers.get("x-ms-blob-type") != "BlockBlob":
            raise Refused(400, "MissingRequiredHeader")
        return Blob(self.body, meta, headers, self.check_md5("Md5Mismatch"))

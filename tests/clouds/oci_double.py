"""OCI Object Storage for tests, by its API reference: signed requests, one namespace, uploads in parts."""

import base64
import email.utils
import hashlib
import json
import re
import time
from datetime import UTC, datetime
from typing import Any, ClassVar

from double import Blob, Refused, Request, page
from gcs_double import CONTENT, b64, is_signature

SPACE = "ns1"
KEY_ID = "ocid1.tenancy.oc1..t/ocid1.user.oc1..u/22:ce"


class Oci(Request):
    depth = 5  # /n/SPACE/b/BUCKET/o/NAME
    modulus = 0  # of the user's key, whose exponent is 65537
    sessions: ClassVar[dict[str, int]] = {}  # of principals, by their key ids

    def check(self) -> None:
        told = dict(re.findall(r'(\w+)="([^"]*)"', self.headers.get("Authorization", "")))
        names = told.get("headers", "").split()
        of_object = self.command == "PUT" and re.search("/b/[^/]+/[ou]/", self.path)
        need = {"date", "(request-target)", "host"}
        if self.command in ("PUT", "POST") and not of_object:
            need |= {"content-length", "content-type", "x-content-sha256"}
        lines = [f"{n}: " + (f"{self.command.lower()} {self.path}" if n == "(request-target)" else self.headers.get(n, "")) for n in names]
        late = abs(email.utils.parsedate_to_datetime(self.headers["Date"]).timestamp() - time.time()) > 300
        digest = self.headers.get("x-content-sha256", b64(hashlib.sha256(self.body).digest()))
        modulus = self.modulus if told["keyId"] == KEY_ID else self.sessions.get(told["keyId"], 0)
        if (not need <= set(names) or late or not modulus or digest != b64(hashlib.sha256(self.body).digest())
                or not is_signature(base64.b64decode(told["signature"]), "\n".join(lines), modulus)):
            raise Refused(401, "NotAuthenticated")

    def refuse(self, e: Refused) -> None:
        self.answer(e.status, json.dumps({"code": e.code, "message": "no"}).encode(), e.headers)

    def told(self, value: object) -> None:
        self.answer(200, json.dumps(value).encode(), {"Content-Type": "application/json"})

    def serve(self) -> None:
        match self.path_parts:
            case ["n"]:
                self.told(SPACE)
            case ["workRequests", work]:  # done when it is asked for twice
                change = self.cloud.pending.pop(work, None)
                if change:
                    self.cloud.pending[work + "+"] = change
                self.told({"status": "IN_PROGRESS" if change else "COMPLETED"})
            case ["n", space, *_] if space != SPACE:
                raise Refused(404, "NamespaceNotFound")
            case ["n", _, "b"]:
                assert self.query["compartmentId"] == KEY_ID.split("/")[0]
                self.told([{"name": b} for b in sorted(self.cloud.buckets)])
            case ["n", _, "b", bucket]:
                self.bucket(bucket, "BucketNotFound")
                self.answer(200)
            case ["n", _, "b", bucket, "o"]:
                self.told(self.listed(self.bucket(bucket, "BucketNotFound")))
            case ["n", _, "b", bucket, "o", name]:
                self.of_object(bucket, self.bucket(bucket, "BucketNotFound"), name)
            case ["n", _, "b", bucket, "actions", "copyObject"]:
                self.copied(bucket, json.loads(self.body))
            case ["n", _, "b", bucket, "u", *name]:
                self.of_upload(bucket, name)

    def listed(self, blobs: dict[str, Blob]) -> dict[str, object]:
        q = self.query
        start = q.get("start", "") or (q["startAfter"] + "\0" if "startAfter" in q else "")
        names, following = page(blobs, q.get("prefix", ""), q.get("delimiter", ""), start, int(q["limit"]))
        dirs = [n for n in names if q.get("delimiter") and n.endswith("/") and n != q.get("prefix")]
        items = [{"name": n, "size": len(blobs[n].data), "etag": blobs[n].etag, "md5": b64(blobs[n].md5),
                  "timeModified": datetime.fromtimestamp(blobs[n].when, UTC).isoformat()} for n in names if n not in dirs]
        return {"objects": items, "prefixes": dirs, **({"nextStartWith": following} if following else {})}

    def copied(self, bucket: str, told: dict[str, Any]) -> None:
        """Onto itself alone. Without metadata the copy has the source's."""
        name = told["sourceObjectName"]
        old = self.bucket(bucket, "BucketNotFound").get(name)
        if old is None:
            raise Refused(404, "ObjectNotFound")
        assert (told["destinationNamespace"], told["destinationBucket"], told["destinationObjectName"]) == (SPACE, bucket, name)
        assert told["destinationRegion"] == "eu-frankfurt-1" and told["destinationObjectStorageTier"] == "InfrequentAccess"
        if told["sourceObjectIfMatchETag"] != old.etag or told["destinationObjectIfMatchETag"] != old.etag:
            raise Refused(412, "IfMatchFailed")
        meta = {k[9:]: v for k, v in told["destinationObjectMetadata"].items()} or old.meta
        self.cloud.put(bucket, name, Blob(old.data, meta, old.headers, old.md5))
        work = f"work.{self.cloud.version}"
        self.cloud.pending[work] = ({}, {})
        self.answer(202, b"", {"opc-work-request-id": work})

    def sent(self, headers: dict[str, str]) -> tuple[dict[str, str], dict[str, str]]:
        lower = {k.lower(): v for k, v in headers.items()}
        return ({k[9:]: v for k, v in lower.items() if k.startswith("opc-meta-")}, {k: lower[k] for k in CONTENT if k in lower})

    def of_object(self, bucket: str, blobs: dict[str, Blob], name: str) -> None:
        if self.command == "PUT" or name in blobs:
            self.check_condition(blobs.get(name), "", "IfMatchFailed")
        if self.command == "PUT":
            meta, headers = self.sent(dict(self.headers.items()))
            blob = self.cloud.put(bucket, name, Blob(self.body, meta, headers, self.check_md5("UnmatchedContentMD5")))
            self.answer(200, b"", {"etag": blob.etag, "opc-content-md5": b64(blob.md5), "last-modified": blob.date})
            return
        if name not in blobs:
            raise Refused(404, "ObjectNotFound")
        if self.command == "DELETE":
            del blobs[name]
            self.answer(204)
            return
        b = blobs[name]
        md5 = {"content-md5": b64(b.md5)} if b.md5 else {"opc-multipart-md5": "x-2"}
        self.give(b.data, {"etag": b.etag, "storage-tier": "InfrequentAccess", "last-modified": b.date, **md5, **b.headers, **{f"opc-meta-{k}": v for k, v in b.meta.items()}})

    def of_upload(self, bucket: str, name: list[str]) -> None:
        c, upload = self.cloud, self.query.get("uploadId", "")
        if not name:
            told = json.loads(self.body)
            upload = f"{c.rng.getrandbits(64):x}"
            c.uploads[upload] = {}
            c.pending[upload] = self.sent({**told["metadata"], **{k: told[m] for k, m in CONTENT.items() if m in told}})
            self.told({"uploadId": upload})
        elif upload not in c.uploads:
            raise Refused(404, "NoSuchUpload")
        elif self.command == "PUT":
            c.uploads[upload][self.query["uploadPartNum"]] = self.body
            self.answer(200, b"", {"etag": self.check_md5("UnmatchedContentMD5").hex()})
        elif self.command == "DELETE":
            del c.uploads[upload]
            self.answer(204)
        else:
            self.check_condition(c.buckets[bucket].get(name[0]), "", "IfMatchFailed")
            wanted = json.loads(self.body)["partsToCommit"]
            parts, (meta, headers) = c.uploads.pop(upload), c.pending.pop(upload)
            assert all(hashlib.md5(parts[str(p["partNum"])], usedforsecurity=False).hexdigest() == p["etag"] for p in wanted)
            blob = c.put(bucket, name[0], Blob(b"".join(parts[str(p["partNum"])] for p in wanted), meta, headers))
            self.answer(200, b"", {"etag": blob.etag, "opc-multipart-md5": "x-2", "last-modified": blob.date})

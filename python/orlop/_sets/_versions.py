"""The earlier versions of an object, which only the S3 API serves."""

from __future__ import annotations

import json
import mmap
import re
import tempfile
import time
from collections.abc import Iterator
from contextlib import nullcontext, suppress
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode
from xml.etree import ElementTree

from .. import _core
from .._client._printable import log
from .._client._rooted import resolved
from .._client._streams import PART, Version
from .._tables import _formats
from .._tables._formats import File
from ..bucket import Bucket, _raw
from ..errors import Changed, Denied, Error, NotFound


class Stored(NamedTuple):
    bucket: Bucket
    key: str
    id: str
    size: int
    etag: str
    modified: str  # ISO 8601, in UTC
    is_current: bool

    def fetch(self, header: str | None = None) -> bytearray:
        request = f"{_path(self.bucket)}/{quote(_raw(self.key))}", urlencode({"versionId": self.id})
        return self.bucket._core.fetch(*request, header)

    def read(self, start: int, end: int) -> bytes:
        end = min(end, self.size)
        return bytes(self.fetch(f"Range: bytes={start}-{end - 1}")) if start < end else b""


def _path(bucket: Bucket) -> str:
    return "/s3/" + bucket.uri.partition("://")[2]


def _setting(bucket: Bucket, name: str) -> ElementTree.Element:
    return ElementTree.fromstring(bytes(bucket._core.fetch(_path(bucket), f"{name}=")))


def _folder(bucket: Bucket, prefix: str) -> dict[str, bool]:
    """Says whether versions are kept and expire below the prefix. Unlike S3's settings, this request requires only the right to list that prefix."""
    bucket, prefix = resolved(bucket, prefix)
    path, query = "/v1/buckets/" + bucket.uri.partition("://")[2], urlencode({"provider": "ais", "prefix": _raw(prefix)})
    shown: dict[str, bool] = json.loads(bucket._core.fetch(path, query, None, '{"action": "show-folder"}', "GET"))
    return shown


def _keeps_versions(bucket: Bucket, prefix: str) -> bool | None:
    try:
        return _folder(bucket, prefix).get("keeps_versions")
    except Denied:  # Rights to "team/" do not include the prefix "team".
        if not prefix or prefix.endswith("/"):
            raise
        return _folder(bucket, prefix + "/").get("keeps_versions")


def warn_if_not_kept(bucket: Bucket, prefix: str, frozen: str) -> None:
    """A frozen data set has only names and checksums, so it depends on the versions of its objects."""
    remedy = f"Have the bucket's owner or an administrator run: orlop bucket settings set {bucket.uri} versioning on"
    if not re.match(r"ais://[^@#]", bucket.uri):
        why, remedy = f"earlier versions cannot be read from {bucket.uri}", "Store changed data under new names"
    else:
        try:
            keeps, cause = _keeps_versions(bucket, prefix), "a policy denies s3:GetBucketVersioning"
        except Error as e:  # The data set is valid whatever the response is.
            keeps, cause = None, str(e)
        if keeps:
            return
        why = f"{bucket.uri} " + (f"may keep no versions (its setting cannot be read: {cause})" if keeps is None else "keeps no versions")
    log.warning(
        "%s: %s, so replacing, moving or deleting an object makes its frozen samples unreadable. %s", frozen, why, remedy
    )


def warn_if_deletes_free_nothing(bucket: Bucket, prefix: str, deleter: str) -> None:
    """The proposed rule has a prefix, because frozen data sets in the same bucket depend on their versions."""
    try:
        folder = _folder(bucket, prefix) if re.match(r"ais://[^@#]", bucket.uri) else {}
    except Error:  # Advice must not stop a job.
        return
    if not folder.get("keeps_versions") or folder.get("expires_versions"):
        return
    rule = {"Status": "Enabled", "Filter": {"Prefix": prefix}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
    log.warning(
        "%s frees no space, because %s retains deleted objects as versions. Have the bucket's owner or an administrator add this "
        "rule to those that `orlop bucket settings show %s lifecycle` shows: %s", deleter, bucket.uri, bucket.uri, json.dumps(rule)
    )


def _listed(bucket: Bucket, key: str) -> Iterator[Stored]:
    query: dict[str, Any] = {"versions": "", "prefix": _raw(key), "max-keys": 100}
    while True:
        page = ElementTree.fromstring(bytes(bucket._core.fetch(_path(bucket), urlencode(query, quote_via=quote))))
        for version in page.iterfind("{*}Version"):
            if version.findtext("{*}Key") == key:
                size, etag = int(version.findtext("{*}Size", "0")), version.findtext("{*}ETag", "").strip('"')
                number, modified = version.findtext("{*}VersionId", "null"), version.findtext("{*}LastModified", "")
                yield Stored(bucket, key, number, size, etag, modified, version.findtext("{*}IsLatest") == "true")
        if page.findtext("{*}IsTruncated") != "true" or page.findtext("{*}NextKeyMarker") != key:
            return
        query["key-marker"] = _raw(key)
        query["version-id-marker"] = page.findtext("{*}NextVersionIdMarker")


def of(bucket: Bucket, key: str, change: str) -> list[Stored]:
    """All versions, the latest first. `change` begins the message for a user who may not list them."""
    bucket, key = resolved(bucket, key)
    try:
        return list(_listed(bucket, key)) if bucket.uri.startswith("ais:") else []
    except NotFound as e:  # S3's message names no bucket.
        e.args = (f"{change}, and the versions in {bucket.uri} cannot be listed: {e}",)
        raise
    except Denied as e:
        with suppress(NotFound):
            bucket.info(key)  # raises if the token itself is refused now
        raise Changed(
            f"{change}; reading its frozen version requires the permissions s3:ListBucketVersions and "
            f"s3:GetObjectVersion ({e})"
        ) from e


def _checksum(version: Stored) -> str:
    with tempfile.TemporaryFile() as file:
        file.writelines(version.read(at, at + PART) for at in range(0, version.size, PART))
        file.flush()
        with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            return f"{_core.xxh64(data):016x}"


def _frozen_among(versions: list[Stored], file: File) -> Stored | None:
    """A listing of versions has no native checksums. Unless the ETag or the time of writing decides, a version is read whole."""
    alike = [v for v in versions if v.size == file["size"] and _formats.fingerprint(v, v.size) == file["fingerprint"]]
    etag = file["etag"].strip('"')
    same = [v for v in alike if v.etag and v.etag in (etag, file["checksum"], file.get("s3_etag"))][:1]
    if not same and (native := re.fullmatch(r"v1-\w*-([0-9a-z]+)", etag)):
        second = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(int(native[1], 36) // 10**9))
        # The current version has replaced the frozen one, possibly within that second.
        same = [v for v in alike if v.modified.startswith(second) and not v.is_current]
    if len(same) == 1:
        return same[0]
    return next((v for v in alike if file["checksum_type"] == "xxhash2" and _checksum(v) == file["checksum"]), None)


class FrozenFile(Version):
    """A file as it was frozen: the current object while that is the same, and otherwise an earlier version."""

    def __init__(self, bucket: Bucket, file: File, accept_fingerprints: bool) -> None:
        self._bucket, self._name, self._file = bucket, file["name"], file
        self.size, self.uri, self.parsed = file["size"], f"{bucket.uri}/{file['name']}", None
        self._old: Stored | None = None
        try:
            self._current = Version(bucket, self._name)
        except NotFound as e:
            self._find(e)
            return
        if _formats.is_same(file, self._current):
            return
        if not _formats.is_alike(file, self._current):
            self._find(Changed(f"{self.uri} was changed after it was frozen: restore it, or freeze again"))
            return
        with suppress(Changed) if accept_fingerprints else nullcontext():
            self._find(Changed(
                f"{self.uri} was changed or copied after it was frozen. Its size and three ranges of 4 KiB are equal, but no checksum "
                "shows that the rest is. If it is a copy, open the data set with orlop.Frozen(uri, accept_fingerprints=True), "
                "or check it with --accept-fingerprints. Otherwise restore the file, or freeze again"
            ))

    def _find(self, otherwise: Exception) -> None:
        versions = of(self._bucket, self._name, f"{self.uri} was changed or deleted after it was frozen")
        if (old := _frozen_among(versions, self._file)) is None:
            raise otherwise from None
        self._old = old

    def _fill(self, start: int, view: memoryview) -> None:
        if self._old is None:
            try:
                return self._current._fill(start, view)
            except Changed as e:
                self._find(e)
        assert self._old is not None
        view[:] = self._old.read(start, start + len(view))

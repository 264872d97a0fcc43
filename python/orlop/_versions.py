"""The earlier versions of an object, which only the S3 API serves."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode
from xml.etree import ElementTree

from .bucket import Bucket, _raw
from .errors import Changed, Denied, NotFound


class Stored(NamedTuple):
    bucket: Bucket
    key: str
    id: str
    size: int
    etag: str

    def fetch(self, header: str | None = None) -> bytearray:
        request = f"{_path(self.bucket)}/{quote(_raw(self.key))}", urlencode({"versionId": self.id})
        return self.bucket._core.fetch(*request, header)

    def read(self, start: int, end: int) -> bytes:
        end = min(end, self.size)
        return bytes(self.fetch(f"Range: bytes={start}-{end - 1}")) if start < end else b""


def _path(bucket: Bucket) -> str:
    return "/s3/" + bucket.uri.partition("://")[2]


def _listed(bucket: Bucket, key: str) -> Iterator[Stored]:
    query: dict[str, Any] = {"versions": "", "prefix": _raw(key), "max-keys": 100}
    while True:
        page = ElementTree.fromstring(bytes(bucket._core.fetch(_path(bucket), urlencode(query, quote_via=quote))))
        for version in page.iterfind("{*}Version"):
            if version.findtext("{*}Key") == key:
                size, etag = int(version.findtext("{*}Size", "0")), version.findtext("{*}ETag", "").strip('"')
                yield Stored(bucket, key, version.findtext("{*}VersionId", "null"), size, etag)
        if page.findtext("{*}IsTruncated") != "true" or page.findtext("{*}NextKeyMarker") != key:
            return
        query["key-marker"] = _raw(key)
        query["version-id-marker"] = page.findtext("{*}NextVersionIdMarker")


def of(bucket: Bucket, key: str, change: str) -> list[Stored]:
    """All versions, the latest first. `change` begins the message for a user who may not list them."""
    try:
        return list(_listed(bucket, key)) if bucket.uri.startswith("ais:") else []
    except Denied as e:
        with suppress(NotFound):
            bucket.info(key)  # raises if the token itself is refused now
        raise Changed(
            f"{change}; reading its frozen version requires the permissions s3:ListBucketVersions and "
            f"s3:GetObjectVersion ({e})"
        ) from e

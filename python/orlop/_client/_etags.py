"""S3's ETag of an object. Backups, replicas and copies keep it, unlike the native ETag, which contains the time of writing."""

from __future__ import annotations

import re
from urllib.parse import quote
from xml.etree import ElementTree

from ..bucket import Bucket, Info, _raw
from ..errors import Denied, Invalid, NotFound
from ._rooted import resolved


def s3_etag(bucket: Bucket, name: str, info: Info) -> str:
    """The ETag of the version that `info` describes. It is empty if that version is gone, or the S3 API refuses the request."""
    bucket, name = resolved(bucket, name)
    if not re.match(r"ais://[^@#]", bucket.uri):  # The native API returns a cloud's own ETag.
        return info.etag.strip('"')
    path = f"/s3/{bucket.uri.partition('://')[2]}/{quote(_raw(name))}"
    try:
        attributes = bucket._core.fetch(path, "attributes=", "x-amz-object-attributes: ETag")
        if bucket.info(name).etag != info.etag:
            return ""
    except (Denied, Invalid, NotFound):
        return ""
    return ElementTree.fromstring(bytes(attributes)).findtext("{*}ETag", "").strip('"')

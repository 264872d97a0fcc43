"""Waits until a bucket's earlier writes have reached the destination of its replication."""

from __future__ import annotations

import json
import time
from urllib.parse import quote, urlencode

from .. import _core
from ..errors import Invalid, TimedOut
from ._printable import log

_LOG_EVERY_S = 60


def wait(bucket: _core.Bucket, prefix: bytes, timeout: float | None) -> None:
    if b"://" in prefix:  # No write would match, so the wait would succeed at once.
        raise Invalid("the prefix is the beginning of object names, such as 'run-1/', without the bucket")
    provider, _, path = bucket.uri.partition("://")
    namespace, _, name = path.rpartition("/")
    query = {"provider": provider, "namespace": namespace, "prefix": prefix, "until": "0"}
    began = logged = time.monotonic()
    while True:
        response = json.loads(bucket.fetch(f"/v1/replicated/{name}", urlencode(query, quote_via=quote)))
        if response["arrived"]:
            return
        query["until"], now = response["until"], time.monotonic()
        if timeout is not None and now - began >= timeout:
            raise TimedOut(f"{bucket.uri} was not replicated within {timeout:g} s: {response['reason']}")
        if now - logged > _LOG_EVERY_S:
            log.warning("waiting for the replication of %s: %r", bucket.uri, response["reason"])
            logged = now
        time.sleep(min(0.1 + (now - began) / 10, 1))

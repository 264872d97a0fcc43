"""Presigned S3 links (Signature Version 4). The key is chosen as by `orlop share`."""

from __future__ import annotations

import hashlib
import hmac
import os
import time
from urllib.parse import quote, urlencode, urlsplit
from xml.etree import ElementTree

from ..bucket import Bucket
from ..errors import Denied, Invalid

_WEEK = 7 * 86400
_TEMPORARY_MIN, _TEMPORARY_MAX = 900, 12 * 3600


def _key(bucket: Bucket, seconds: int) -> list[str] | None:
    """The access key, the secret and the session token."""
    token = bucket._core.token()
    if ":" in token:
        return [*token.split(":", 1), ""]
    if token and seconds <= _TEMPORARY_MAX:
        form = urlencode({"Action": "AssumeRoleWithWebIdentity", "WebIdentityToken": token,
                          "DurationSeconds": max(seconds, _TEMPORARY_MIN)})
        reply = bucket._core.fetch("/s3/", "", "Content-Type: application/x-www-form-urlencoded", form)
        root = ElementTree.fromstring(reply)
        return [root.findtext(".//{*}" + tag, "") for tag in ("AccessKeyId", "SecretAccessKey", "SessionToken")]
    for names in (("ORLOP_ACCESS_KEY", "ORLOP_SECRET_KEY", ""),
                  ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")):
        key = [os.environ.get(name, "") for name in names]
        if key[0] and key[1]:
            return key
    if token:
        raise Denied("a link that lasts longer than 12 hours requires AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
    return None


def link(bucket: Bucket, path: str, seconds: int) -> str | None:
    """A link that reads this percent-encoded S3 path, or None if there are no credentials."""
    if not 1 <= seconds <= _WEEK:
        raise Invalid(f"expiration must be from 1 to {_WEEK} seconds, not {seconds}")
    if not (key := _key(bucket, seconds)):
        return None
    access, secret, session = key
    url = urlsplit(bucket._core.endpoint + path)
    host = url.netloc.removesuffix(":443" if url.scheme == "https" else ":80")
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    scope = f"{now[:8]}/us-east-1/s3/aws4_request"
    fields = {"Algorithm": "AWS4-HMAC-SHA256", "Credential": f"{access}/{scope}", "Date": now,
              "Expires": str(seconds), "Security-Token": session, "SignedHeaders": "host"}
    query = "&".join(f"X-Amz-{name}={quote(value, safe='')}" for name, value in fields.items() if value)
    request = hashlib.sha256(f"GET\n{url.path}\n{query}\nhost:{host}\n\nhost\nUNSIGNED-PAYLOAD".encode())
    signature = f"AWS4{secret}".encode()
    for text in *scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{request.hexdigest()}":
        signature = hmac.digest(signature, text.encode(), "sha256")
    return f"{url.scheme}://{host}{url.path}?{query}&X-Amz-Signature={signature.hex()}"

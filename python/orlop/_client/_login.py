"""Warns a job that it runs on a login, which expires."""

from __future__ import annotations

import base64
import json
import time

from ..bucket import Bucket
from . import _launchers
from ._printable import log

_LOGIN_CLAIMS = ("orlop_user", "orlop_login")  # with a password, and with single sign-on
_warned: set[str] = set()


def _expiry(token: str) -> str | None:
    """None for keys and for other issuers' tokens, which a platform such as Kubernetes renews."""
    try:
        claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
        if any(name in claims for name in _LOGIN_CLAIMS):
            return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(claims["exp"]))
    except (LookupError, ValueError, TypeError, OverflowError):
        pass  # The node judges the token.
    return None


def warn_of_expiry(bucket: Bucket) -> None:
    """It warns once, and only on the first rank."""
    expiry = _expiry(bucket._core.token())
    if expiry and expiry not in _warned and _launchers.is_first():
        _warned.add(expiry)
        log.warning(
            "this job uses a login that expires at %s, and then it can neither read nor save. For a longer job, "
            "create a key with `orlop s3 key add`, and set ORLOP_TOKEN=ACCESS-KEY:SECRET",
            expiry,
        )

"""The operations that change objects: for each, the request and its effect on the model."""

from __future__ import annotations

import dataclasses
import functools
import urllib.parse
from collections.abc import Callable, Iterator

from bucket import Bucket, Send
from client import METADATA, NATIVE, S3, Response
from model import (
    EXPIRED,
    OK,
    UNAVAILABLE,
    Effect,
    History,
    Key,
    Outcome,
    Version,
    current,
    with_current,
)
from refused import refused_operation

Finish = Callable[[], bool]  # completes an upload; False if it has to be tried again later


def encrypts(b: Bucket) -> bool:
    return "encrypted" in b.features


def writes(b: Bucket, version: Version) -> Effect:
    return lambda h: [(OK, b.rules.write(h, version))]


def updates(**changes: object) -> Effect:
    """The effect of a change to the current version. S3 answers 405 for a delete marker."""
    def effect(h: History) -> list[Outcome]:
        if current(h):
            return [(OK, with_current(h, **changes))]
        return [(404, h), (405, h)] if h else [(404, h)]
    return effect


def change(b: Bucket, key: Key, name: str, api: str, send: Send, effect: Effect, **how: bool) -> int:
    """Bucket.change(), but a refused combination must be refused and change nothing."""
    if row := refused_operation(name, b.features):
        effect = lambda h: [(row.status, h)]
    return b.change(key, f"{api} {name}", send, effect, **how)


# -- whole objects

def put(b: Bucket, key: Key, api: str, tag: str | None = None, if_absent: bool = False) -> None:
    version = Version(b.new_data(), b.new_text(), encrypted=encrypts(b))
    if api == NATIVE:
        headers = {"Ais-Custom-Md": f"{METADATA}={version.metadata}"}
    else:
        version = dataclasses.replace(version, tag=tag or b.new_text(), public=not refused_operation("ACL", b.features))
        headers = {METADATA: version.metadata, "x-amz-tagging": f"state={version.tag}"}
        if version.public:
            headers["x-amz-acl"] = "public-read"
    if if_absent:
        headers["If-None-Match"] = "*"
    request = b.client.s3 if api == S3 else b.client.native
    change(b, key, "conditional put" if if_absent else "put", api,
           lambda: request("PUT", key.name, "", version.data, headers),
           lambda h: [(412, h)] if if_absent and current(h) else writes(b, version)(h))


def other_key(b: Bucket, written: bool) -> Key:
    """The second key of a copy or rename."""
    key = b.new_key()
    if written:
        put(b, key, S3)
    return key


def copy(b: Bucket, key: Key, api: str, onto: bool) -> None:
    other = other_key(b, written=onto)
    source, target = (other, key) if onto else (key, other)
    if source.failed:
        return
    target.may_be_corrupt |= source.may_be_corrupt

    def effect(h: History) -> Iterator[Outcome]:
        for version in map(current, source.possible):
            if version is None:
                yield 404, h
            elif api == S3:
                copied = dataclasses.replace(version, public=False, encrypted=encrypts(b))
                yield OK, b.rules.write(h, copied)
            else:
                yield OK, b.rules.carry(h, dataclasses.replace(version, public=False))

    def send() -> Response:
        if api == S3:
            return b.client.s3("PUT", target.name, "", b"",
                               {"x-amz-copy-source": f"/{b.client.bucket}/{source.name}"})
        to = f"{b.client.provider}/@%23/{b.client.bucket}/{target.name}"
        return b.client.native("PUT", source.name, f"object_to={to}")
    target.log.append(f"source {source.name} ({', '.join(source.log[-2:])})")
    change(b, target, "copy", api, send, effect)


def rename(b: Bucket, key: Key, api: str, onto: bool) -> None:
    other = other_key(b, written=onto)
    source, target = (other, key) if onto else (key, other)
    if source.failed:
        return
    target.may_be_corrupt |= source.may_be_corrupt
    source.may_be_corrupt |= target.may_be_corrupt
    moved = set(map(current, source.possible))

    def arrives(h: History) -> list[Outcome]:
        return [(404, h), *((OK, b.rules.carry(h, version)) for version in moved if version)]

    def send() -> Response:
        if api == S3:
            response = b.client.s3("PUT", target.name, "renameObject", b"",
                                   {"x-amz-rename-source": f"/{b.client.bucket}/{source.name}"})
        else:
            response = b.client.action("POST", source.name, "rename-obj", argument=target.name)
        status = UNAVAILABLE if response.status >= 500 else response.status
        target.log.append(f"rename from {source.name} {status} ({b.stage.name})")
        target.failed |= not target.record(arrives, status)  # reported for the source
        if status == UNAVAILABLE and None not in moved:
            b.renames.append((source, target, {version.data for version in moved}))
        return response
    change(b, source, "rename", api, send,
           lambda h: [(OK, b.rules.delete(h)) if current(h) else (404, h)])


def delete(b: Bucket, key: Key, api: str) -> None:
    def effect(h: History) -> list[Outcome]:
        if api == S3 or current(h):
            return [(OK, b.rules.delete(h))]
        return [(404, h), (OK, h)] if "cloud" in b.features else [(404, h)]
    request = b.client.s3 if api == S3 else b.client.native
    change(b, key, "delete", api, lambda: request("DELETE", key.name), effect)


def delete_many(b: Bucket, key: Key, api: str) -> None:
    def send() -> Response:
        response = b.client.s3("POST", "", "delete",
                               f"<Delete><Object><Key>{key.name}</Key></Object></Delete>")
        if response.status == OK and (code := response.xml().findtext("Error/Code")):
            response.status = UNAVAILABLE if code in ("ServiceUnavailable", "SlowDown") else 500
        return response
    change(b, key, "delete", api, send, lambda h: [(OK, b.rules.delete(h))])


def delete_version(b: Bucket, key: Key, api: str, version_id: str | None = None) -> None:
    """Deletes the given version, or one that every possible history has."""
    if version_id is None:
        ids = [[v.id for v in h if v.id] for h in key.possible]
        version_id = b.rng.choice([i for i in ids[0] if all(i in x for x in ids)] or ["null"])

    def send() -> Response:
        if api == S3:
            return b.client.s3("DELETE", key.name, f"versionId={version_id}")
        return b.client.request("DELETE", f"/v1/versions/{b.client.bucket}?provider={b.client.provider}"
                                          f"&object={key.name}&version={version_id}")

    def effect(h: History) -> list[Outcome]:  # S3 reports success for a version that does not exist
        return [b.rules.delete_version(h, version_id) if api == S3 or any(v.id == version_id for v in h) else (404, h)]
    change(b, key, "delete version", api, send, effect, names_current=False)


# -- uploads

def finisher(b: Bucket, key: Key, name: str, api: str, send: Send, versions: set[Version]) -> Finish:
    """The last request of an upload that writes one of these versions."""
    began, attempts = b.stage, 0

    def counted() -> Response:
        nonlocal attempts
        attempts += 1
        return send()

    def finish() -> bool:
        one_copy = began != b.stage and not b.kind.replicates_uploads
        lost = one_copy and b.uploads_may_be_lost

        def effect(h: History) -> Iterator[Outcome]:
            for version in versions:
                yield OK, b.rules.write(h, version)
                if attempts > 1 and current(h) and current(h).data == version.data:
                    yield from ((OK, h), (404, h))  # an earlier attempt has completed it
                    if name == "append":
                        yield 412, h
            if lost:
                yield 404, h
        required = not (one_copy and b.stage.missing)
        return change(b, key, name, api, counted, effect, required=required) != UNAVAILABLE
    return finish


def begin_multipart(b: Bucket, key: Key, api: str) -> Finish | None:
    c, what = b.client, f"{api} multipart"
    if api == S3:  # every part but the last would need 5 MiB
        parts, metadata = [b.new_data()], b.new_text()
        created = b.step(key, what, lambda: c.s3("POST", key.name, "uploads", b"",
                                                 {METADATA: metadata}))
    else:
        parts, metadata = [b.new_data(), b.new_data()], None
        created = b.step(key, what, lambda: c.action("POST", key.name, "mpt-upload"))
    if not created:
        return None
    upload = created.xml().findtext("UploadId") if api == S3 else created.body.decode().strip('"\n')
    query, request = f"uploadId={upload}", c.s3 if api == S3 else c.native
    for number, data in enumerate(parts, 1):
        part = b.step(key, what, lambda: request("PUT", key.name, f"{query}&partNumber={number}", data))
        if not part:
            return None

    def send() -> Response:
        if api == NATIVE:
            listed = [{"part-number": n + 1, "etag": ""} for n in range(len(parts))]
            return c.action("POST", key.name, "mpt-complete", listed, query)
        return c.s3("POST", key.name, query,
                    "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
                    f"<ETag>{part.headers['ETag']}</ETag></Part></CompleteMultipartUpload>")
    version = Version(b"".join(parts), metadata, encrypted=encrypts(b))
    return finisher(b, key, "multipart", api, send, {version})


def append_at_offset(b: Bucket, key: Key, api: str) -> None:
    """The offset is right for one of the possible histories."""
    data = b.new_data() or b"x"  # S3 refuses an empty append
    offset = min(len(base.data) if base else 0 for base in map(current, key.possible))

    def effect(h: History) -> list[Outcome]:
        if not (base := current(h)):
            return [(404, h)] if offset else writes(b, Version(data, encrypted=encrypts(b)))(h)
        if len(base.data) != offset:
            return [(400, h)]
        return writes(b, dataclasses.replace(base, data=base.data + data, encrypted=base.encrypted or encrypts(b)))(h)
    change(b, key, "append", api,
           lambda: b.client.s3("PUT", key.name, "", data, {"x-amz-write-offset-bytes": str(offset)}), effect)


def begin_append(b: Bucket, key: Key, api: str) -> Finish | None:
    data, bases = b.new_data(), set(map(current, key.possible))

    def send() -> Response:
        return b.client.native("PUT", key.name, "append_type=append", data)
    if not (begun := b.step(key, "native append", send)):
        return None
    handle = urllib.parse.quote(begun.headers["Ais-Append-Handle"], safe="")
    versions = {dataclasses.replace(base, data=base.data + data) if base
                else Version(data, encrypted=encrypts(b)) for base in bases}
    return finisher(b, key, "append", api, lambda: b.client.native(
        "PUT", key.name, f"append_type=flush&append_handle={handle}"), versions)


def at_once(begin: Callable[[Bucket, Key, str], Finish | None]) -> Callable[[Bucket, Key, str], None]:
    def run(b: Bucket, key: Key, api: str) -> None:
        if finish := begin(b, key, api):
            finish()
    return run


# -- settings of an object

def setting(b: Bucket, key: Key, name: str, api: str, query: str, document: str | None, value: object, effect: Effect,
            headers: dict[str, str] | None = None) -> None:
    """`document` and `headers` are for S3, and `value` for the native API."""
    def send() -> Response:
        if api == S3:
            return b.client.s3("PUT", key.name, query, document, headers)
        return b.client.setting(key.name, name.replace(" ", "-").lower(), value)
    change(b, key, name, api, send, effect)


def set_tag(b: Bucket, key: Key, api: str, tag: str) -> None:
    body = f"<Tagging><TagSet><Tag><Key>state</Key><Value>{tag}</Value></Tag></TagSet></Tagging>"
    setting(b, key, "tags", api, "tagging", body, {"TagSet": [{"Key": "state", "Value": tag}]}, updates(tag=tag))


def tags(b: Bucket, key: Key, api: str) -> None:
    set_tag(b, key, api, b.new_text())


def mark_expired(b: Bucket, key: Key, api: str) -> None:
    """The lifecycle job at the end of the stage must delete the object."""
    set_tag(b, key, api, EXPIRED)


def unmark_expired(b: Bucket, key: Key, api: str) -> None:
    """No lifecycle job may delete the object by the tag that it was written with."""
    put(b, key, api, EXPIRED)
    tags(b, key, api)


def acl(b: Bucket, key: Key, api: str) -> None:
    setting(b, key, "ACL", api, "acl", None, {"ACL": "private"}, updates(public=False), {"x-amz-acl": "private"})


def lock_effect(b: Bucket, **changes: object) -> Effect:
    """As in Amazon S3, a bucket without object lock answers 400."""
    return updates(**changes) if b.rules.locked else lambda h: [(400, h)]


def retention(b: Bucket, key: Key, api: str) -> None:
    # Retention can only be extended, and a copy or rename brings that of its source.
    years = [int(v.retention) for h in key.possible for v in h if v.retention and v.retention.isdigit()]
    year = str(max(years, default=2100) + 1)
    body = (f"<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>{year}-01-01T00:00:00Z"
            "</RetainUntilDate></Retention>")
    setting(b, key, "retention", api, "retention", body, {"Mode": "COMPLIANCE", "RetainUntilDate": f"{year}-01-01"},
            lock_effect(b, retention=year))


def legal_hold(b: Bucket, key: Key, api: str) -> None:
    setting(b, key, "legal hold", api, "legal-hold", "<LegalHold><Status>ON</Status></LegalHold>", {"Status": "ON"},
            lock_effect(b, hold=True))


def metadata(b: Bucket, key: Key, api: str) -> None:
    text = b.new_text()
    if api == NATIVE:
        change(b, key, "metadata", api,
               lambda: b.client.action("PATCH", key.name, "", {METADATA: text}),
               updates(metadata=text))
        return

    def effect(h: History) -> list[Outcome]:  # S3 copies the object onto itself
        if not (version := current(h)):
            return [(404, h)]
        return writes(b, dataclasses.replace(version, metadata=text, public=False,
                                             encrypted=encrypts(b)))(h)
    headers = {"x-amz-copy-source": f"/{b.client.bucket}/{key.name}",
               "x-amz-metadata-directive": "REPLACE", METADATA: text}
    change(b, key, "metadata", api, lambda: b.client.s3("PUT", key.name, "", b"", headers), effect)


@dataclasses.dataclass(frozen=True)
class Operation:
    name: str  # as in refused.py and docs/reference/feature-matrix.md
    api: str
    run: Callable[[Bucket, Key, str], None]
    begin: Callable[[Bucket, Key, str], Finish | None] | None = None  # for uploads that span the event


def both(name: str, run: Callable[..., None], **arguments: object) -> list[Operation]:
    return [Operation(name, api, functools.partial(run, **arguments)) for api in (S3, NATIVE)]


OPERATIONS = [
    *both("put", put),
    *both("conditional put", put, if_absent=True),
    *both("copy", copy, onto=True),
    *both("copy", copy, onto=False),
    *both("multipart", at_once(begin_multipart)),
    *(Operation("multipart", api, at_once(begin_multipart), begin_multipart) for api in (S3, NATIVE)),
    Operation("append", S3, append_at_offset),
    Operation("append", NATIVE, at_once(begin_append)),
    Operation("append", NATIVE, at_once(begin_append), begin_append),
    *both("rename", rename, onto=False),
    *both("rename", rename, onto=True),
    *both("delete", delete),
    Operation("delete", S3, delete_many),
    *both("delete version", delete_version),
    *both("metadata", metadata),
    *both("tags", tags),
    *both("ACL", acl),
    *both("retention", retention),
    *both("legal hold", legal_hold),
    *both("lifecycle", mark_expired),
    Operation("lifecycle", S3, unmark_expired),
]

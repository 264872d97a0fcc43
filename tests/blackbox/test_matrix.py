"""Who may what: every row of the route tables, of both APIs, with nobody, with exactly the rights that the row names,
and with all others. The tables are read out of the source, so that a new row is tested by being there."""

import base64
import hashlib
import re

import pytest
import requests

from conftest import IS_ORLOP
from lib.orlop import ROOT, Node
from lib.tokens import ADMIN, token

pytestmark = pytest.mark.skipif(not IS_ORLOP, reason="starts a server of its own")
SECRET = "aBitLongSecretKey"
SOURCE = ROOT / "src"


def rights():
    """{"ACCESS_GET": 1, …}"""
    text = (SOURCE / "meta/bucket.h").read_text()
    bits = {name: int(value) for name, value in re.findall(r"(ACCESS_\w+) = (\d+),", text)}
    bits["ACCESS_RO"] = bits["ACCESS_GET"] | bits["ACCESS_HEAD_OBJ"] | bits["ACCESS_HEAD_BCK"] | bits["ACCESS_LIST"]
    bits["ACCESS_RW"] = bits["ACCESS_RO"] | bits["ACCESS_PUT"] | bits["ACCESS_APPEND"] | bits["ACCESS_DELETE_OBJ"] | bits["ACCESS_MOVE_OBJ"]
    return bits


BITS = rights()


def bits_of(text):
    total = 0
    for name in re.findall(r"ACCESS_\w+", text):
        total |= BITS[name]
    return total or BITS["ACCESS_ADMIN"]  # who says nothing is for administrators


def native_rows():
    """(method, resource, action, bits) of the rows that are judged by their table alone."""
    text = "".join(f.read_text() for f in (SOURCE / "api").rglob("*.c") if not f.name.endswith("_test.c"))
    rows = re.findall(r'\{\s*HTTP_(\w+),\s*"(\w+)",\s*(?:NULL|"([\w-]+)"),\s*([\w| ]+?),\s*([^{}]*?),\s*\w+,\s*DOES_[\w|\s]+\}', text)
    assert len(rows) > 80
    for method, resource, action, needs, access in rows:
        if re.search("NEED_TOKEN|NEED_NO_TOKEN|NEED_MEMBER", needs):
            continue  # test_tokens.py and test_authn.py have those
        bits = BITS["ACCESS_PUT"] if "NEED_PUT_RIGHT" in needs else bits_of(access)
        yield method, resource, action, bits


def s3_rows():
    """(operation, method, path, bits), as s3/target.h and api/s3/token.c have them."""
    table = (SOURCE / "s3/target.h").read_text()
    needs = dict(re.findall(r"\[S3_OP_(\w+)\] = ([\w |]+),", (SOURCE / "api/s3/token.c").read_text()))
    rows = re.findall(r'X\((\w+), (GET|HEAD|PUT|POST|DELETE), (SERVICE|BUCKET|OBJECT), "([\w-]*)",', table)
    assert len(rows) > 65 and set(needs) - {r[0] for r in rows} <= {"COPY_OBJECT", "UPLOAD_PART_COPY"}
    for name, method, level, sub in rows:
        path = {"SERVICE": "/", "BUCKET": "/cells", "OBJECT": "/cells/o"}[level]
        value = {"list-type": "=2", "uploadId": "=u&partNumber=1" if name == "UPLOAD_PART" else "=u"}.get(sub, "")
        yield name, method, f"{path}?{sub}{value}" if sub else path, bits_of(needs.get(name, ""))


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    key = tmp_path_factory.mktemp("key") / "token"
    key.write_text(SECRET)
    key.chmod(0o600)
    with Node(args=["--token-key", key]) as node:
        yield node.url


def ask(url, method, path, bits=None, admin=False, more_headers=None, **more):
    head = {} if bits is None and not admin else {"Authorization": "Bearer " + token(SECRET, cluster=bits, admin=admin)}
    head.update(more_headers or {})
    return requests.request(method, url + path, headers=head, timeout=60, **more)


def test_native(url):
    cells = 0
    for i, (method, resource, action, bits) in enumerate(native_rows()):
        place = {"objects": f"/ghost{i}/o", "buckets": f"/ghost{i}", "orlop": "/cluster" if method == "GET" else ""}.get(resource, "")
        body = {"action": action, "name": "x", "value": {}} if method != "HEAD" else None
        row = (method, resource, action)
        path = f"/v1/{resource}{place}?what=smap"
        assert ask(url, method, path, json=body).status_code == 401, row
        assert ask(url, method, path, ADMIN & ~bits, json=body).status_code == 403, row
        cells += 2
        if action == "delete-if":  # The result of comparing an ETag reveals the content.
            assert ask(url, method, path, bits, json=body).status_code == 403, row
            bits |= BITS["ACCESS_GET"]
        if bits != BITS["ACCESS_ADMIN"]:  # else it would be done
            assert ask(url, method, path, bits, json=body).status_code not in (401, 403), row
            cells += 1
    assert cells > 170, cells


def test_native_denied(url):
    """A bucket's policy that denies a user everything denies him each row about the bucket, whatever his token permits."""
    rows = re.findall(r'\{ ([\w |]+), "(s3:\w+)", S3_OP_', (SOURCE / "api/request/access.c").read_text())
    table = {action: " | ".join(rights for rights, same in rows if same == action) for _, action in rows}
    can_deny = bits_of(" ".join(table.values()))
    rules = {"Effect": "Deny", "Principal": {"AWS": "alice"}, "Action": list(table), "Resource": ["arn:aws:s3:::denied", "arn:aws:s3:::denied/*"]}
    assert len(table) == 12 and ask(url, "PUT", "/s3/denied", admin=True).status_code == 200
    assert ask(url, "PUT", "/s3/denied?policy", admin=True, json={"Version": "2012-10-17", "Statement": [rules]}).status_code == 204
    cells = 0
    for method, resource, action, bits in native_rows():
        if resource not in ("objects", "buckets") or not bits & can_deny:
            continue
        path = f"/v1/{resource}/denied" + ("/o" if resource == "objects" else "")
        body = {"action": action, "name": "x", "value": {}} if method != "HEAD" else None
        assert ask(url, method, path, ADMIN, json=body).status_code == 403, (method, resource, action)
        cells += 1
    assert cells > 30, cells


def denied(url, name, method, path, **who):
    """Of several keys each is judged by itself, in the answer."""
    body = b"<Delete><Object><Key>o</Key></Object></Delete>" if name == "DELETE_OBJECTS" else None
    head = {"Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()} if body else {}
    if name == "RENAME_OBJECT":
        head["x-amz-rename-source"] = "/cells/source"
    r = ask(url, method, "/s3" + path, data=body, more_headers=head, **who)
    return r.status_code == 403 or (name == "DELETE_OBJECTS" and "<Code>AccessDenied</Code>" in r.text)


def test_s3(url):
    for name, method, path, bits in s3_rows():
        if name == "POST_OBJECT":
            continue  # a form says by itself who sends it: tests/s3/test_forms.py
        assert ask(url, "PUT", "/s3/cells", admin=True).status_code in (200, 409)
        assert denied(url, name, method, path), name
        assert denied(url, name, method, path, bits=ADMIN & ~bits), name
        if bits != BITS["ACCESS_ADMIN"]:
            assert not denied(url, name, method, path, bits=bits), name


def test_no_row(url):
    """What is in no table is refused, whoever asks."""
    for method, path in (("GET", "/v1/nothing"), ("POST", "/v1/orlop/nothing"), ("PUT", "/v1/objects"), ("POST", "/v1/health"), ("GET", "/v2/objects/b/o"),
                         ("DELETE", "/s3/"), ("POST", "/s3/cells?nothing"), ("PATCH", "/s3/cells/o")):
        for more in ({}, {"bits": ADMIN & ~BITS["ACCESS_ADMIN"]}, {"admin": True}):
            assert ask(url, method, path, **more).status_code >= 400, (method, path, more)

"""Bearer tokens at the S3 API: the same rights as at the native one."""

import base64
import hashlib
import json
import os

import pytest
import urllib3

from conftest import anonymous, client, refusal
from lib.orlop import Node
from lib.tokens import CLUSTER_RO, RO, RW, token

SECRET = "aBitLongSecretKey"


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    key = tmp_path_factory.mktemp("key") / "token"
    key.write_text(SECRET)
    key.chmod(0o600)
    with Node(args=["--token-key", key]) as server:
        yield server.url


http = urllib3.PoolManager(timeout=20)


def ask(url, method, path, t=None, header="Authorization", data=None, **more):
    """(status, body)"""
    value = f"Bearer {t}" if header == "Authorization" else t
    r = http.request(method, f"{url}/s3/{path}", headers={**({header: value} if t else {}), **more}, body=data, retries=False)
    return r.status, r.data


def test_rights(guarded):
    admin = token(SECRET, "root", admin=True)
    smap = json.loads(http.request("GET", guarded + "/v1/daemon?what=smap", headers={"Authorization": f"Bearer {admin}"}).data)

    def user(**more):
        return token(SECRET, uuid=smap["uuid"], **more)

    assert ask(guarded, "PUT", "mine", admin)[0] == 200
    assert ask(guarded, "PUT", "mine/o", admin, data=b"content")[0] == 200
    reader, writer = user(buckets={"mine": RO}), user(cluster=CLUSTER_RO, buckets={"mine": RW})
    for header in ("Authorization", "X-Amz-Security-Token"):
        assert ask(guarded, "GET", "mine/o", reader, header)[1] == b"content"
        assert ask(guarded, "GET", "mine?list-type=2", reader, header)[0] == 200
        assert ask(guarded, "PUT", "mine/o", reader, header, data=b"x")[0] == 403
        assert ask(guarded, "DELETE", "mine/o", reader, header)[0] == 403
        assert ask(guarded, "GET", "", reader, header)[0] == 403
        assert ask(guarded, "PUT", "another", writer, header)[0] == 403
        assert ask(guarded, "DELETE", "mine", writer, header)[0] == 403
        assert ask(guarded, "PUT", "mine?policy", writer, header, data=b"{}")[0] == 403
        assert b"<Name>mine</Name>" in ask(guarded, "GET", "", writer, header)[1]
        assert ask(guarded, "PUT", "mine/new", writer, header, data=b"x")[0] == 200
        assert ask(guarded, "DELETE", "mine/new", writer, header)[0] == 204
    many = b"<Delete><Object><Key>o</Key></Object></Delete>"
    md5 = {"Content-MD5": base64.b64encode(hashlib.md5(many).digest()).decode()}
    assert b"AccessDenied" in ask(guarded, "POST", "mine?delete", reader, data=many, **md5)[1]
    assert ask(guarded, "GET", "mine/o", user())[0] == 403


def test_bad(guarded):
    for t in (None, "x", token(SECRET + "x", admin=True), token(SECRET, admin=True, lives=-60)):
        for header in ("Authorization", "X-Amz-Security-Token"):
            status, text = ask(guarded, "GET", "mine/o", t, header)
            assert status == 403 and b"AccessDenied" in text and (t is None or len(t) < 9 or t.encode() not in text)
    # Who signs says himself who he is; a session token is none of ours.
    assert client(guarded + "/s3").list_buckets()["Owner"]["ID"] == "main"
    assert client(guarded + "/s3", token=token(SECRET, admin=True)).list_buckets()["Buckets"]


def test_no_keys_but_tokens(tmp_path, monkeypatch):
    """Where tokens are asked for, S3 is not open to everybody either."""
    monkeypatch.delitem(os.environ, "ORLOP_ACCESS_KEY")
    monkeypatch.delitem(os.environ, "ORLOP_SECRET_KEY")
    key = tmp_path / "token"
    key.write_text(SECRET)
    key.chmod(0o600)
    with Node(args=["--token-key", key]) as server:
        assert ask(server.url, "PUT", "first", token(SECRET, admin=True))[0] == 200
        assert refusal(anonymous(server.url + "/s3").list_objects, Bucket="first")[0] == "AccessDenied"
        assert ask(server.url, "PUT", "second")[0] == 403

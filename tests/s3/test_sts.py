"""Temporary keys, as SDKs get them: for a user, for one of his roles, and for a token."""

import datetime
import json
import urllib.request

import boto3
import pytest
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

from conftest import client, refusal
from lib.orlop import Node, free_port

RO, RW, PATIENCE = 771, 831, 180


class Users:
    """A node with a bucket, and Ann, who may read and write it by two roles."""

    def __init__(self, node, s3_port):
        self.native, self.url = node.url, f"http://127.0.0.1:{s3_port}"
        for bucket in ("data", "other"):
            self.call("POST", f"/v1/buckets/{bucket}", {"action": "create-bck"})
        for name, bits in (("readers", RO), ("writers", RW)):
            rule = {"bck": {"name": "data", "provider": "ais", "namespace": {"uuid": self.uuid(), "name": ""}}, "perm": str(bits)}
            self.call("POST", "/v1/authn/roles", {"name": name, "buckets": [rule]})
        self.call("POST", "/v1/authn/users", {"id": "ann", "pass": "a", "roles": ["readers", "writers"]})
        pair = json.loads(self.call("POST", "/v1/orlop", {"action": "add-s3-key", "name": "ann"}))
        self.pair = {"aws_access_key_id": pair["access_key"], "aws_secret_access_key": pair["secret_key"]}

    def call(self, method, path, body=None):
        rq = urllib.request.Request(self.native + path, json.dumps(body).encode() if body else None, method=method)
        with urllib.request.urlopen(rq, timeout=PATIENCE) as r:
            return r.read()

    def uuid(self):
        return json.loads(self.call("GET", "/v1/daemon?what=smap"))["uuid"]

    def sts(self, **more):
        config = Config(retries={"total_max_attempts": 1}, read_timeout=PATIENCE, **more)
        return boto3.client("sts", endpoint_url=self.url, region_name="us-east-1", config=config, **({} if more else self.pair))

    def s3(self, answer):
        c = answer["Credentials"]
        return client(self.url, c["AccessKeyId"], c["SecretAccessKey"], c["SessionToken"], signature_version="s3v4")


@pytest.fixture(scope="module")
def users():
    port = free_port()
    with Node(args=["--s3-listen", f"127.0.0.1:{port}"]) as node:
        yield Users(node, port)


def test_session(users):
    answer = users.sts().get_session_token(DurationSeconds=900)
    left = answer["Credentials"]["Expiration"] - datetime.datetime.now(datetime.UTC)
    assert 600 < left.total_seconds() <= 900
    s3 = users.s3(answer)
    s3.put_object(Bucket="data", Key="o", Body=b"by a temporary key")
    assert s3.get_object(Bucket="data", Key="o")["Body"].read() == b"by a temporary key"
    assert refusal(s3.list_objects_v2, Bucket="other") == ("AccessDenied", 403)
    url = s3.generate_presigned_url("get_object", {"Bucket": "data", "Key": "o"})
    with urllib.request.urlopen(url, timeout=PATIENCE) as r:
        assert r.read() == b"by a temporary key"


@pytest.mark.parametrize("name", ["two words", "a/b", "jörg", 65 * "n"])
def test_a_session_name_must_fit_an_arn(users, name):
    role = "arn:aws:iam::123456789012:role/readers"
    assert refusal(users.sts().assume_role, RoleArn=role, RoleSessionName=name) == ("ValidationError", 400)


def test_role(users):
    s3 = users.s3(users.sts().assume_role(RoleArn="arn:aws:iam::123456789012:role/readers", RoleSessionName="test"))
    s3.list_objects_v2(Bucket="data")
    assert refusal(s3.put_object, Bucket="data", Key="p", Body=b"") == ("AccessDenied", 403)
    for role in ("Admin", "none"):
        with pytest.raises(ClientError) as e:
            users.sts().assume_role(RoleArn=f"arn:aws:iam::123456789012:role/{role}", RoleSessionName="test")
        assert e.value.response["ResponseMetadata"]["HTTPStatusCode"] == 403


def test_token(users):
    token = json.loads(users.call("POST", "/v1/authn/users/ann", {"password": "a"}))["token"]
    sts = users.sts(signature_version=UNSIGNED)

    def ask(t):
        return sts.assume_role_with_web_identity(RoleArn="arn:aws:iam::123456789012:role/writers", RoleSessionName="test", WebIdentityToken=t)
    users.s3(ask(token)).put_object(Bucket="data", Key="t", Body=b"by a token")
    with pytest.raises(ClientError) as e:
        ask(token[:-4] + "AAAA")
    assert e.value.response["ResponseMetadata"]["HTTPStatusCode"] == 403


def test_not_good(users):
    c, other = (users.sts().get_session_token()["Credentials"] for _ in range(2))
    pair = users.pair["aws_access_key_id"], users.pair["aws_secret_access_key"]
    for access, secret, token in (
        (c["AccessKeyId"], c["SecretAccessKey"], other["SessionToken"]), (c["AccessKeyId"], c["SecretAccessKey"], c["SessionToken"][:-1] + "_"),
        (c["AccessKeyId"], c["SecretAccessKey"], "x"), (*pair, c["SessionToken"]),
    ):
        assert refusal(client(users.url, access, secret, token).list_objects_v2, Bucket="data") == ("InvalidToken", 400)
    assert refusal(client(users.url, c["AccessKeyId"], c["SecretAccessKey"]).list_objects_v2, Bucket="data") == ("InvalidAccessKeyId", 403)
    assert refusal(client(users.url, c["AccessKeyId"], "wrong", c["SessionToken"]).list_objects_v2, Bucket="data") == ("SignatureDoesNotMatch", 403)
    bearer = urllib.request.Request(users.url + "/data", headers={"Authorization": f"Bearer {c['SessionToken']}"})
    with pytest.raises(urllib.error.HTTPError) as e:
        urllib.request.urlopen(bearer, timeout=PATIENCE)
    assert e.value.code == 403
    s3 = users.s3({"Credentials": c})
    s3.list_objects_v2(Bucket="data")
    users.call("POST", "/v1/authn/users", {"id": "root", "pass": "r", "roles": ["Admin"]})
    users.call("DELETE", "/v1/authn/users/ann")
    assert refusal(s3.list_objects_v2, Bucket="data") == ("InvalidToken", 400)

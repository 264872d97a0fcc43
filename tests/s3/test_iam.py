"""The IAM API as boto3 sends it. Calls go to both nodes of a cluster, so one of them is not the primary."""

import concurrent.futures
import json

import boto3
import pytest
from botocore.config import Config

from conftest import refusal
from lib.orlop import host_of
from test_teams import DENIED, policy, says, site  # noqa: F401

MISSING = ("NoSuchEntity", 404)


def iam_client(port, key):
    return boto3.client("iam", endpoint_url=f"http://{host_of(port)}:{port}/s3", region_name="us-east-1", aws_access_key_id=key[0], aws_secret_access_key=key[1],
                        aws_session_token=key[2] if len(key) > 2 else None, config=Config(retries={"total_max_attempts": 1}))


@pytest.fixture(scope="module", params=["admin_port", "port"])
def iam(request, site):  # noqa: F811
    made = iam_client(getattr(site, request.param), site.key("root"))
    made.name = request.param.replace("_", "-")
    site.bucket(made.name, "a/o", "b/o")
    return made


def reads(bucket, prefix):
    return json.dumps(policy(says("Allow", "s3:GetObject", f"{bucket}/{prefix}*")))


def test_the_life_of_a_user(site, iam):  # noqa: F811
    who, bucket = {"UserName": "carol"}, iam.name
    assert iam.create_user(**who, Path="/")["User"]["Arn"] == iam.get_user(**who)["User"]["Arn"] == "arn:aws:iam::000000000000:user/carol"
    assert refusal(iam.create_user, **who) == ("EntityAlreadyExists", 409)
    assert iam.get_user()["User"]["UserName"] == "root"
    assert [[u["UserName"] for u in page["Users"]] for page in iam.get_paginator("list_users").paginate(MaxItems=1)] == [["carol"], ["root"]]
    made = iam.create_access_key(**who)["AccessKey"]
    key = made["AccessKeyId"], made["SecretAccessKey"]
    token = ":".join(key)
    assert [(k["AccessKeyId"], k["Status"]) for k in iam.list_access_keys(**who)["AccessKeyMetadata"]] == [(key[0], "Active")]
    assert not site.allowed(token, "GET", bucket, "a/o")

    iam.put_user_policy(**who, PolicyName="mine", PolicyDocument=reads(bucket, "a/"))
    assert iam.get_user_policy(**who, PolicyName="mine")["PolicyDocument"] == json.loads(reads(bucket, "a/"))
    assert iam.list_user_policies(**who)["PolicyNames"] == ["mine"]
    assert site.allowed(token, "GET", bucket, "a/o") and not site.allowed(token, "GET", bucket, "b/o")
    assert refusal(iam.put_user_policy, **who, PolicyName="second", PolicyDocument=reads(bucket, "")) == ("LimitExceeded", 409)
    assert refusal(iam.delete_user_policy, **who, PolicyName="second") == MISSING
    session = site.s3(site.sts(key).get_session_token())
    iam.delete_user_policy(**who, PolicyName="mine")
    assert not site.allowed(token, "GET", bucket, "a/o") and iam.list_user_policies(**who)["PolicyNames"] == []

    assert refusal(iam.delete_access_key, UserName="root", AccessKeyId=key[0]) == MISSING
    iam.delete_access_key(**who, AccessKeyId=key[0])
    assert refusal(site.s3(key).list_buckets) == ("InvalidAccessKeyId", 403)
    assert iam.list_groups_for_user(**who)["Groups"] == []
    iam.delete_user(**who)
    assert refusal(iam.get_user, **who) == refusal(iam.delete_user, **who) == refusal(iam.create_access_key, **who) == MISSING
    iam.create_user(**who)
    assert refusal(session.list_buckets) == ("InvalidToken", 400), "a new user of the name inherits nothing"
    iam.delete_user(**who)


def test_managed_policies(site, iam):  # noqa: F811
    who, bucket = {"UserName": "dan"}, iam.name
    iam.create_user(**who)
    token = ":".join(site.key("dan"))
    arns = [iam.create_policy(PolicyName=f"p{i}", Description="a <b> & c", PolicyDocument=reads(bucket, "a/"))["Policy"]["Arn"] for i in range(4)]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda arn: iam.attach_user_policy(**who, PolicyArn=arn), arns))
    assert [p["PolicyArn"] for p in iam.list_attached_user_policies(**who)["AttachedPolicies"]] == arns
    first = iam.get_policy(PolicyArn=arns[0])["Policy"]
    assert (first["AttachmentCount"], first["Description"]) == (1, "a <b> & c")
    assert site.allowed(token, "GET", bucket, "a/o") and not site.allowed(token, "GET", bucket, "b/o")

    iam.create_policy_version(PolicyArn=arns[0], PolicyDocument=reads(bucket, "b/"), SetAsDefault=True)
    (version,) = iam.list_policy_versions(PolicyArn=arns[0])["Versions"]
    assert iam.get_policy_version(PolicyArn=arns[0], VersionId=version["VersionId"])["PolicyVersion"]["Document"] == json.loads(reads(bucket, "b/"))
    assert site.allowed(token, "GET", bucket, "b/o")
    assert refusal(iam.delete_policy, PolicyArn=arns[0]) == ("DeleteConflict", 409)
    iam.detach_user_policy(**who, PolicyArn=arns[0])
    assert not site.allowed(token, "GET", bucket, "b/o")
    assert [p["Arn"] for p in iam.list_policies(OnlyAttached=True)["Policies"]] == arns[1:]
    iam.delete_user(**who)
    for arn in arns:
        iam.delete_policy(PolicyArn=arn)
    assert iam.list_policies()["Policies"] == []


def test_refusals(site, iam):  # noqa: F811
    name = "ann-" + iam.name
    site.member(name, "--all", "rw", "--prefix", "x/y/=ro")
    session = site.sts(site.key("root")).get_session_token()["Credentials"]
    for key in (site.key(name), site.key("no-user"), site.key("root", "--prefix", "x=rw"),
                [session[k] for k in ("AccessKeyId", "SecretAccessKey", "SessionToken")]):
        assert refusal(iam_client(site.port, key).create_access_key, UserName="root") == DENIED
    assert refusal(iam_client(site.port, (site.key("root")[0], "wrong")).list_users) == ("SignatureDoesNotMatch", 403)
    for role in name, "Admin":  # they give more than a policy document says
        assert refusal(iam.attach_user_policy, UserName=name, PolicyArn="arn:aws:iam::1:policy/" + role) == MISSING
    assert refusal(iam.delete_user, UserName="root") == ("DeleteConflict", 409)
    assert refusal(iam.create_user, UserName="a/b") == refusal(iam.create_policy, PolicyName="p" * 33, PolicyDocument="{}") == ("ValidationError", 400)
    twice = '{"Statement": {"Effect": "Deny", "Effect": "Allow", "Action": "*", "Resource": "*"}}'
    for document in "{}", twice, json.dumps(policy(says("Deny", "s3:GetObjects", "*"))):
        assert refusal(iam.put_user_policy, UserName=name, PolicyName="p", PolicyDocument=document) == ("MalformedPolicyDocument", 400)
    for more in {"Path": "/lab/"}, {"Tags": [{"Key": "a", "Value": "b"}]}, {"PermissionsBoundary": "arn:aws:iam::1:policy/boundary"}:
        assert refusal(iam.create_user, UserName="eve", **more) == ("NotImplemented", 501)
    assert refusal(iam.create_group, GroupName="g") == ("InvalidAction", 400)
    site.orlop("user", "rm", name)

"""Teams on one cluster: users, roles and keys with policies, through both APIs and through the command."""

import datetime
import http.client
import json
import os
import pathlib
import pty
import subprocess
import time
import urllib.parse

import boto3
import pytest
from botocore.config import Config

from conftest import ACCESS, SECRET, client, refusal
from lib import tokens
from lib.node import BINARY, StartFailed, until
from lib.orlop import Cluster, Node, host_of

ORLOP = str(pathlib.Path(BINARY).with_name("orlop"))
NO_KEYS = {"ORLOP_ACCESS_KEY": "", "ORLOP_SECRET_KEY": ""}
DENIED = ("AccessDenied", 403)


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


def says(effect, action, resource, **more):
    return {"Effect": effect, "Action": action, "Resource": "arn:aws:s3:::" + resource, **more}


class Site:
    """Changes are made at one port and used at another."""

    def __init__(self, admin_port, port=None, folder=None, root=""):
        self.admin_port, self.port, self.folder, self.root = admin_port, port or admin_port, folder, root
        self.url = f"http://{host_of(self.port)}:{self.port}/s3"

    def close(self):
        """Makes an administrator, and requires tokens."""
        self.root = self.user("root", "--admin")
        self.orlop("config", "set", "auth.client_auth_required=true", "space.keep_removed=1h")
        self.owner = self.s3(self.key("root"))
        return self

    def orlop(self, *words, token=None, check=True, stdin="secret word"):
        clock = {k: v for k, v in os.environ.items() if k in ("LD_PRELOAD", "CLOCKSHIM_DAYS")}  # of tests/time/ahead
        r = subprocess.run([ORLOP, "--endpoint", f"http://{host_of(self.admin_port)}:{self.admin_port}", *map(str, words)], input=stdin, text=True,
                           capture_output=True, env={**clock, "ORLOP_TOKEN": token or self.root} if self.root else clock, timeout=120)
        assert r.returncode == 0 or not check, (words, r.stderr)
        return r

    def file(self, document):
        path = self.folder / "policy.json"
        path.write_text(json.dumps(document))
        return path

    def user(self, name, *options):
        """Returns the new user's token."""
        self.orlop("user", "add", name, "--password-file", "-", *options)
        return self.orlop("login", name, "--password-file", "-").stdout.strip()

    def member(self, name, *rights):
        """The same with a role of the same name."""
        self.orlop("role", "add", name, *rights)
        return self.user(name, "--role", name)

    def key(self, name, *options):
        made = json.loads(self.orlop("--json", "s3", "key", "add", name, "--yes", *options).stdout)
        return made["access_key"], made["secret_key"]

    def s3(self, key):
        if isinstance(key, dict):
            key = [key["Credentials"][k] for k in ("AccessKeyId", "SecretAccessKey", "SessionToken")]
        return client(self.url, *key, signature_version="s3v4")

    def sts(self, key):
        return boto3.client("sts", endpoint_url=self.url, region_name="us-east-1", aws_access_key_id=key[0], aws_secret_access_key=key[1],
                            config=Config(retries={"total_max_attempts": 1}))

    def ask(self, token, method, path, body=None, port=None, resend=True, **headers):
        """(status, body); follows redirects. resend: with the token."""
        connection = http.client.HTTPConnection(host_of(port or self.port), port or self.port, timeout=60)
        sent = json.dumps(body) if isinstance(body, dict) else body
        connection.request(method, path, sent, {**({"Authorization": "Bearer " + token} if token else {}), **headers})
        r = connection.getresponse()
        answer = r.status, r.read()
        connection.close()
        if r.status not in (301, 307):
            return answer
        to = urllib.parse.urlsplit(r.headers["Location"])
        return self.ask(token if resend else None, method, f"{to.path}?{to.query}", body, to.port, **headers)

    def bucket(self, name, *objects):
        self.orlop("bucket", "create", "ais://" + name)
        for o in objects:
            self.owner.put_object(Bucket=name, Key=o, Body=b"private")

    def allowed(self, token, right, bucket, name):
        """Whether the request succeeds; both APIs must agree."""
        if right == "LIST-OBJECTS":
            got = (self.ask(token, "GET", f"/v1/buckets/{bucket}", {"action": "list", "value": {"prefix": name}}),
                   self.ask(token, "GET", f"/s3/{bucket}?list-type=2&prefix={name}"))
        else:
            got = [self.ask(token, right, f"{api}/{bucket}/{name}", b"private" if right == "PUT" else None) for api in ("/v1/objects", "/s3")]
        assert [status for status, _ in got] in ([200, 200], [403, 403]), (right, name, got)
        return got[0][0] == 200


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Cluster(2, 2, faults=False) as c:
        c.rebalanced()
        yield Site(c.proxies[0].port, c.proxies[1].port, tmp_path_factory.mktemp("teams")).close()


def test_both_apis_and_can_agree(site):
    site.bucket("cells", "a/o", "b/o", "home/vera/o", "open/o")
    site.owner.put_object_acl(Bucket="cells", Key="open/o", ACL="public-read")
    home = says("Allow", "s3:GetObject", "cells/home/${aws:username}/*")
    deny = says("Deny", ["s3:GetObject", "s3:PutObject"], "cells/b/*", Sid="NotB")
    key = site.key("just-a-key", "--prefix", "cells/a/=ro")
    people = {  # name: token, and the first letters of what it may read, write and list
        "pia": (site.member("pia", "--prefix", "cells/a/=rw"), "ao", "a", "a"),
        "vera": (site.user("vera", "--policy", site.file(policy(home))), "ho", "", ""),
        "dora": (site.member("dora", "--bucket", "cells=rw", "--policy", site.file(policy(deny))), "aho", "aho", "abho"),
        "ines": (site.member("ines"), "bo", "", ""),
        key[0]: (":".join(key), "a", "", "a"),
    }
    invite = says("Allow", "s3:GetObject", "cells/b/*", Principal={"AWS": ["arn:aws:iam::1:role/ines", "dora"]})
    site.owner.put_bucket_policy(Bucket="cells", Policy=json.dumps(policy(invite)))
    for name, (token, *may) in people.items():
        for right, letters in zip(("GET", "PUT", "LIST-OBJECTS"), may, strict=True):
            for o in "a/o", "b/o", "home/vera/o", "open/o":
                asked = o + "2" if right == "PUT" else o
                assert site.allowed(token, right, "cells", asked) == (o[0] in letters), (name, right, o)
                said = json.loads(site.ask(site.root, "GET", f"/v1/orlop/can?user={name}&access={right}&bucket=cells&object={asked}")[1])
                assert said["native"]["allowed"] == said["s3"]["allowed"] == (o[0] in letters), (name, right, o, said)
        for names in ["a/o"], ["a/o", "b/o"]:
            status, _ = site.ask(token, "GET", "/v1/ml/moss/cells", {"in": [{"objname": o} for o in names], "mime": ".tar"})
            assert status == (200 if all(o[0] in may[0] for o in names) else 403), (name, names)
    assert "statement 1 of role dora (Sid NotB)" in site.orlop("can", "dora", "GET", "ais://cells/b/o", check=False).stdout
    assert site.orlop("cat", "ais://cells/a/o", token=":".join(key)).stdout == "private"
    assert "a/o" in site.orlop("ls", "ais://cells/a/", token=":".join(key)).stdout


def test_a_prefix_cannot_be_left(site):
    site.bucket("fence", "a/o", "b/o")
    token = site.member("fred", "--prefix", "fence/a/=rw")
    for value in {}, {"prefix": "a"}, {"Prefix": ""}:
        assert site.ask(token, "GET", "/v1/buckets/fence", {"action": "list", "value": value})[0] == 403
    assert b"b/o" not in site.ask(token, "GET", "/v1/buckets/fence", {"action": "list", "value": {"prefix": "a/", "PREFIX": ""}})[1]
    assert site.ask(token, "DELETE", "/v1/buckets/fence", {"action": "delete-listrange", "value": {"template": "*"}})[0] == 403
    assert site.ask(token, "PUT", "/v1/objects/fence/b/o?object_to=ais/@%23/fence/a/stolen")[0] == 403
    assert site.ask(token, "POST", "/v1/objects/fence/a/o", {"action": "rename-obj", "name": "b/p"})[0] == 403
    # A redirect does not sign the new name, so the proxy relays the rename.
    assert site.ask(token, "POST", "/v1/objects/fence/a/o", {"action": "rename-obj", "name": "a/p"}, resend=False)[0] == 200
    writer, rename = site.member("wes", "--bucket", "fence=rw"), {"action": "rename-obj", "name": "a/q"}
    assert site.ask(writer, "POST", "/v1/objects/fence/a/p", rename, resend=False)[0] == 200
    deny = says("Deny", "s3:PutObject", "fence/b/*", Principal={"AWS": "arn:aws:iam::1:role/wes"})
    site.owner.put_bucket_policy(Bucket="fence", Policy=json.dumps(policy(deny)))
    assert site.ask(writer, "POST", "/v1/objects/fence/a/q", {**rename, "name": "a/r"}, resend=False)[0] == 200
    assert site.ask(token, "PUT", "/v1/authn/users/fred", {"policy": policy(says("Allow", "*", "*"))})[0] == 401


def test_keys_are_narrower_than_their_user_and_expire(site):
    site.bucket("narrow", "a/o", "b/o")
    key = site.key("root", "--prefix", "narrow/a/=ro")
    assert site.allowed(":".join(key), "GET", "narrow", "a/o") and not site.allowed(":".join(key), "GET", "narrow", "b/o")
    assert refusal(site.s3(key).put_object, Bucket="narrow", Key="a/p") == refusal(site.sts(key).get_session_token) == DENIED
    assert site.orlop("user", "add", "evil", "--admin", token=":".join(key), check=False).returncode != 0
    assert site.ask(":".join(key), "PUT", "/v1/authn/users/root", {"pass": "another"})[0] == 401
    assert site.ask(key[0] + ":" + key[1][:-1], "GET", "/v1/objects/narrow/a/o")[0] == 401
    brief = site.key("root", "--expires", "1s")
    until("the key's end", lambda: site.ask(":".join(brief), "GET", "/v1/objects/narrow/a/o")[0] == 401)
    until("the key's end", lambda: refusal(site.s3(brief).list_buckets) == ("InvalidAccessKeyId", 403))
    assert "has expired" in site.orlop("can", brief[0], "GET", "ais://narrow/a/o", check=False).stderr
    assert "no role limits this key" in site.orlop("s3", "key", "add", "mistyped", "--yes").stderr


def test_credentials_end_with_their_user_and_password(site):
    site.bucket("ends", "o")
    token = site.member("sam", "--bucket", "ends=ro")
    for end in ("user", "set", "sam", "--password-file", "-"), ("user", "rm", "sam"):
        sts = site.sts(site.key("sam"))
        sessions = [sts.get_session_token(), sts.assume_role_with_web_identity(RoleArn="arn:aws:iam::1:role/sam", RoleSessionName="job",
                                                                               WebIdentityToken=token)]
        assert site.allowed(token, "GET", "ends", "o") and all(site.s3(s).head_object(Bucket="ends", Key="o") for s in sessions)
        site.orlop(*end)
        if "rm" in end:
            site.user("sam", "--admin")
        assert site.ask(token, "GET", "/v1/objects/ends/o")[0] == site.ask(token, "PUT", "/v1/authn/users/sam", {"pass": "x"})[0] == 401
        assert all(refusal(site.s3(s).get_object, Bucket="ends", Key="o") == ("InvalidToken", 400) for s in sessions)
        token = site.orlop("login", "sam", "--password-file", "-").stdout.strip()


def test_headers_require_their_actions(site):
    site.owner.create_bucket(Bucket="heads", ObjectLockEnabledForBucket=True)
    site.bucket("heads2")
    token = site.member("hugo", "--all", "rw,CREATE-BUCKET")
    s3 = site.s3(site.key("hugo"))
    s3.put_object(Bucket="heads", Key="o", ACL="private", Tagging="a=b")
    s3.put_object(Bucket="heads", Key="plain")
    site.owner.put_bucket_policy(Bucket="heads", Policy=json.dumps(policy(says("Deny", "s3:PutObjectTagging", "heads/*", Principal="*"))))
    for more in ({"ACL": "public-read"}, {"Tagging": "a=b"}, {"ObjectLockLegalHoldStatus": "ON"},
                 {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": datetime.datetime(2120, 1, 1)}):
        assert refusal(s3.put_object, Bucket="heads", Key="p", **more) == DENIED, more
        assert refusal(s3.create_multipart_upload, Bucket="heads", Key="p", **more) == DENIED, more
        assert refusal(s3.copy_object, Bucket="heads", Key="p", CopySource="heads/plain", **more) == DENIED, more
    assert refusal(s3.copy_object, Bucket="heads", Key="p", CopySource="heads/o") == DENIED, "it would copy the tags"
    s3.copy_object(Bucket="heads", Key="p", CopySource="heads/plain")
    assert refusal(s3.create_bucket, Bucket="heads3", ACL="public-read") == DENIED
    site.owner.put_object(Bucket="heads", Key="public", ACL="public-read")
    assert site.ask(token, "PUT", "/v1/objects/heads/public?object_to=ais/@%23/heads2/copy")[0] == 200
    assert [site.ask(None, "GET", path)[0] for path in ("/s3/heads/public", "/s3/heads2/copy")] == [200, 403]
    site.orlop("bucket", "props", "set", "ais://heads2", f"access={tokens.RO}")
    assert not site.allowed(token, "PUT", "heads2", "o") and site.allowed(token, "GET", "heads2", "copy")


def test_a_new_name_opens_nothing(site):
    for name in "before", "theirs", "gone":
        site.bucket(name, "o")
    site.owner.put_bucket_policy(Bucket="before", Policy=json.dumps(policy(says("Deny", "s3:GetObject", "before/*", Principal={"AWS": "eve"}))))
    eve = site.member("eve", "--all", "ro")
    site.orlop("bucket", "mv", "--wait", "ais://before", "ais://after")
    assert not site.allowed(eve, "GET", "after", "o") and site.allowed(eve, "GET", "theirs", "o")
    maker = site.member("maker", "--all", "CREATE-BUCKET,DESTROY-BUCKET,MOVE-BUCKET", "--bucket", "mine=ro")
    site.orlop("bucket", "rm", "--force", "ais://gone")
    for words in ("mv", "ais://theirs", "ais://mine"), ("restore", "ais://gone", "--as", "ais://mine"):
        assert "no permission" in site.orlop("bucket", *words, token=maker, check=False).stderr
    site.orlop("bucket", "mv", "--wait", "ais://theirs", "ais://still-theirs", token=maker)


def test_other_teams_are_not_visible(site):
    site.bucket("team-a", "o")
    site.bucket("team-b", "o")
    alice, bob = site.member("alice", "--bucket", "team-a=ro"), site.member("bob", "--bucket", "team-b=rw")
    assert site.allowed(bob, "GET", "team-b", "o")
    assert site.ask(bob, "DELETE", "/v1/buckets/team-b", {"action": "delete-listrange", "value": {"template": "merger-{1..3}"}})[0] == 200
    until("the job", lambda: b"merger" in site.ask(bob, "GET", "/v1/cluster?what=qryxstats", {})[1])
    assert b"team-b" not in site.ask(alice, "GET", "/v1/cluster?what=qryxstats", {})[1]
    assert [site.ask(t, "GET", "/v1/daemon?what=log")[0] for t in (alice, site.root)] == [403, 200]
    job = site.ask(alice, "GET", "/v1/buckets", {"action": "summary-bck", "value": {}})[1].decode()
    rows = until("the summary", lambda: json.loads(site.ask(alice, "GET", "/v1/buckets", {"action": "summary-bck", "value": {"uuid": job}})[1]))
    assert [row["name"] for row in rows] == ["team-a"]
    assert [b"team-b" in site.ask(t, "GET", "/metrics")[1] for t in (None, alice, bob)] == [False, False, True]


def test_sessions(site):
    site.bucket("lake", "t1/o", "t2/o", "t3/o")
    site.orlop("role", "add", "tables", "--bucket", "lake=rw")
    site.user("catalog", "--role", "tables", "--policy", site.file(policy(says("Deny", "s3:*", "lake/t3/*"))))
    sts, role = site.sts(site.key("catalog")), {"RoleArn": "arn:aws:iam::1:role/tables", "RoleSessionName": "job"}
    narrow = site.s3(sts.assume_role(**role, Policy=json.dumps(policy(says("Allow", "s3:GetObject", "lake/t1/*")))))
    narrow.head_object(Bucket="lake", Key="t1/o")
    assert refusal(narrow.get_object, Bucket="lake", Key="t2/o") == refusal(narrow.delete_object, Bucket="lake", Key="t1/o") == DENIED
    whole = site.s3(sts.assume_role(**role))
    assert refusal(whole.get_object, Bucket="lake", Key="t3/o") == DENIED, "assuming a role sheds no Deny"
    assert sts.get_caller_identity()["Arn"].endswith(":user/catalog")
    assert refusal(sts.assume_role, **role, Policy=json.dumps(policy(says("Deny", "s3:GetObjects", "*")))) == ("MalformedPolicyDocument", 400)
    assert refusal(sts.assume_role, RoleArn="arn:aws:iam::1:role/Admin", RoleSessionName="job") == DENIED
    site.s3(sts.assume_role(RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="job")).head_object(Bucket="lake", Key="t2/o")
    for s3, status in (whole, 204), (narrow, 403):
        fields = s3.generate_presigned_post("lake", "t1/form")["fields"]
        form = "".join(f'--b\r\nContent-Disposition: form-data; name="{k}"\r\n\r\n{v}\r\n' for k, v in {**fields, "file": "x"}.items()) + "--b--\r\n"
        assert site.ask(None, "POST", "/s3/lake", form, **{"Content-Type": "multipart/form-data; boundary=b"})[0] == status
    encrypted = policy(says("Allow", "s3:GetObject", "lake/t1/*"), {"Effect": "Allow", "Action": "kms:Decrypt", "Resource": "arn:aws:kms:r:1:key/*"})
    session = sts.assume_role(**role, Policy=json.dumps(encrypted))
    site.s3(session).head_object(Bucket="lake", Key="t1/o")
    assert session["AssumedRoleUser"]["Arn"].endswith(":assumed-role/tables/job")
    assert refusal(sts.get_session_token, SerialNumber="123456789", TokenCode="123456")[1] == 501
    assert sts.assume_role(**role, Tags=[{"Key": "team", "Value": "a"}])["Credentials"]  # some clients send them by default
    site.orlop("role", "set", "tables", "--bucket", "lake=ro")
    assert refusal(whole.put_object, Bucket="lake", Key="t1/p") == DENIED


def test_temporary_keys_end_with_the_key_that_got_them(site):
    site.bucket("pond", "o")
    site.member("pat", "--bucket", "pond=ro")
    lost, kept = site.key("pat"), site.key("pat")
    orphan, other = (site.s3(site.sts(key).get_session_token()) for key in (lost, kept))
    orphan.head_object(Bucket="pond", Key="o")
    site.orlop("s3", "key", "rm", lost[0])
    assert refusal(orphan.get_object, Bucket="pond", Key="o") == ("InvalidToken", 400)
    other.head_object(Bucket="pond", Key="o")


def test_role_set_keeps_the_policy(site):
    site.bucket("kept", "a/o", "b/o")
    token = site.member("kay", "--bucket", "kept=ro", "--group", "lab", "--policy", site.file(policy(says("Deny", "s3:GetObject", "kept/b/*"))))
    assert "  groups: lab\n" in site.orlop("role", "ls").stdout
    notes = site.orlop("role", "set", "kay", "--bucket", "kept=rw").stderr
    assert "keeps its policy" in notes and "no group has role kay" in notes
    assert site.allowed(token, "PUT", "kept", "a/o") and not site.allowed(token, "GET", "kept", "b/o")
    site.orlop("role", "set", "kay", "--bucket", "kept=ro", "--no-policy")
    assert site.allowed(token, "GET", "kept", "b/o")
    site.orlop("role", "set", "kay", *(word for i in range(60) for word in ("--prefix", f"kept/{i}/=rw")), "--prefix", "kept=ro")
    assert site.allowed(token, "PUT", "kept", "59/o") and site.allowed(token, "LIST-OBJECTS", "kept", "") and not site.allowed(token, "PUT", "kept", "60/o")
    for mistake in "kept/a/*=ro", "kept/${aws:username}/=ro":
        assert "plain text" in site.orlop("role", "set", "kay", "--prefix", mistake, check=False).stderr


def test_can_explains(site):
    site.bucket("asked")
    deny = says("Deny", "s3:GetObject", "asked/*", Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}})
    site.member("cara", "--bucket", "asked=ro", "--policy", site.file(policy(deny)))
    site.key("only-a-key", "--prefix", "asked/a/=ro")

    def can(*words):
        r = site.orlop("can", *words, check=False)
        return r.returncode, r.stdout + r.stderr

    assert "depends on aws:SourceIp" in can("cara", "GET", "ais://asked/o")[1]
    assert [can("cara", "GET", "ais://asked/o", "--from", a)[0] for a in ("192.0.2.1", "198.51.100.1")] == [1, 0]
    assert [can("only-a-key", "GET", f"ais://asked/{o}")[0] for o in ("a/o", "b/o")] == [0, 1]
    assert can("cara", "s3:GetBucketTagging", "ais://asked") == (0, "s3      yes  a role permits it\n")
    for words, said in ((("nobody", "GET", "ais://asked"), "named nobody"), (("cara", "GET", "ais://missing"), "ais://missing"),
                        (("cara", "s3:GetObjects", "ais://asked"), "s3:GetObjects"), (("cara", "GET", "ais://asked", "--from", "x"), "IP address")):
        assert said in can(*words)[1]


def test_a_role_of_4096_buckets(site):
    site.bucket("many-4095", "o")
    site.orlop("role", "add", "many", "--bucket", ",".join(f"many-{i}" for i in range(4096)) + "=ro")
    token = site.user("manny", "--role", "many")
    assert site.allowed(token, "GET", "many-4095", "o") and not site.allowed(token, "PUT", "many-4095", "o")
    site.s3(site.sts(site.key("manny")).get_session_token()).head_object(Bucket="many-4095", Key="o")


def test_web_identity_of_a_service_account(tmp_path):
    secret = "a secret of more than sixteen characters"
    with Node(args=["--token-key", private(tmp_path / "key", secret)], env=NO_KEYS) as node:
        site = Site(node.port, root=tokens.token(secret, "root", admin=True))  # a cluster without users
        site.orlop("bucket", "create", "ais://data")
        site.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "system:serviceaccount:ml:trainer")
        site.orlop("role", "add", "writers", "--bucket", "data=rw", "--group", "system:serviceaccounts:ml")
        sts = site.sts(("none", "none"))

        def assume(role, subject="system:serviceaccount:ml:trainer", lives=300):
            return sts.assume_role_with_web_identity(RoleArn="arn:aws:iam::1:role/" + role, RoleSessionName="job",
                                                     WebIdentityToken=tokens.token(secret, subject, lives))

        reader = assume("readers")
        assert reader["Credentials"]["Expiration"].timestamp() > time.time() + 900
        site.s3(assume("writers")).put_object(Bucket="data", Key="o")
        site.s3(reader).head_object(Bucket="data", Key="o")
        assert refusal(site.s3(reader).delete_object, Bucket="data", Key="o") == DENIED
        assert refusal(assume, role="unknown") == refusal(assume, role="writers", subject="system:serviceaccount:ml2:x") == DENIED
        assert refusal(assume, role="readers", lives=-600)[0] == "ExpiredTokenException"
        query = "/s3?Action=AssumeRoleWithWebIdentity&WebIdentityToken=" + tokens.token(secret, "system:serviceaccount:ml:x")
        assert b"<SessionToken>" in site.ask(None, "POST", query)[1]


def private(path, text):
    path.write_text(text)
    path.chmod(0o600)
    return path


def test_keys_of_a_file_follow_their_user(tmp_path):
    keys = [{"user": name, "access_key": name, "secret_key": "secret word"} for name in ("ann", "nobody")]
    with Node(args=["--s3-keys", private(tmp_path / "keys", json.dumps(keys))], env=NO_KEYS) as node:
        site = Site(node.port).close()
        site.bucket("data", "o")
        site.member("ann", "--bucket", "data=ro")
        ann, nobody = site.s3(("ann", "secret word")), site.s3(("nobody", "secret word"))
        ann.head_object(Bucket="data", Key="o")
        nobody.put_object(Bucket="data", Key="p")
        assert refusal(ann.put_object, Bucket="data", Key="p") == DENIED
        site.orlop("user", "rm", "ann")
        site.user("ann", "--admin")
        assert refusal(ann.get_object, Bucket="data", Key="o") == ("InvalidAccessKeyId", 403)
        node.stop()
        node.args.append("--s3-require-user")
        node.start()
        assert refusal(nobody.get_object, Bucket="data", Key="o") == DENIED
        assert "does not exist" in site.orlop("s3", "key", "add", "mistyped", check=False).stderr


@pytest.mark.parametrize("option, text", [
    ("--s3-keys", "[]"),
    ("--s3-keys", '[{"User": "ann", "access_key": "A", "secret_key": "hush"}]'),
    ("--s3-keys", '[{"access_key": "A", "secret_key": "hush}]'),
    ("--s3-keys", '[{"access_key": "A", "secret_key": "hush"}, {"access_key": "A", "secret_key": "hush2"}]'),
    ("--etl", "[]"),
    ("--etl", '{"scratch": 0}'),
    ("--etl", '{"open": false, "Open": true}'),
])
def test_mistakes_in_files_stop_the_start(tmp_path, option, text):
    node = Node(args=[option, private(tmp_path / "file", text)], env=NO_KEYS)
    with pytest.raises(StartFailed) as e:
        node.start()
    node.remove()
    assert option in e.value.log and "hush" not in e.value.log


def test_access_logs_have_no_links_and_keep_their_target():
    with Node() as node:
        s3 = client(node.url + "/s3", signature_version="s3v4")
        site = Site(node.port)
        for name in "kept", "replaced":
            site.orlop("bucket", "create", f"ais://{name}", f"ais://{name}-logs")
            s3.put_bucket_logging(Bucket=name, BucketLoggingStatus={"LoggingEnabled": {"TargetBucket": name + "-logs", "TargetPrefix": ""}})
        site.orlop("bucket", "rm", "ais://replaced-logs")
        site.orlop("bucket", "create", "ais://replaced-logs")
        for name in "kept", "replaced":
            link = s3.generate_presigned_url("list_objects_v2", {"Bucket": name})
            assert site.ask(None, "GET", link.removeprefix(node.url), Referer=link)[0] == 200
        node.stop()  # writes the logs
        node.start()
        (log,) = s3.list_objects_v2(Bucket="kept-logs")["Contents"]
        text = s3.get_object(Bucket="kept-logs", Key=log["Key"])["Body"].read()
        assert text.count(b"X-Amz-Signature=XXXX") == text.count(b"X-Amz-Signature=") == 2
        assert s3.list_objects_v2(Bucket="replaced-logs")["KeyCount"] == 0


def test_a_terminal_gets_no_control_characters_of_others():
    with Node() as node:
        command = [ORLOP, "--endpoint", node.url, "role"]
        subprocess.run([*command, "add", "odd", "--desc", "a\x1b[31m\nforged\u009b1m \u00e9"], check=True, capture_output=True, timeout=60)
        ours, its = pty.openpty()
        subprocess.run([*command, "ls"], stdout=its, check=True, timeout=60)
        os.write(its, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(ours, 4096)
        os.close(ours)
        os.close(its)
        assert "\r\nodd: a?[31m?forged??1m \u00e9\r\n".encode() in shown


@pytest.mark.parametrize("trusted", [True, False])
def test_the_client_behind_a_proxy(trusted, tmp_path):
    audit = tmp_path / "audit.log"
    with Node(args=["--audit", audit, "--trusted-proxies", "127.0.0.1,198.51.100.0/24" if trusted else "198.51.100.0/24"]) as node:
        s3, site = client(node.url + "/s3"), Site(node.port)
        s3.create_bucket(Bucket="site")
        s3.put_object(Bucket="site", Key="o")
        condition = {"IpAddress": {"aws:SourceIp": ["192.0.2.0/24", "2001:db8::/32"]}, "Bool": {"aws:SecureTransport": "true"}}
        s3.put_bucket_policy(Bucket="site", Policy=json.dumps(policy(says("Allow", "s3:GetObject", "site/*", Principal="*", Condition=condition))))
        for chain, scheme, good in (("192.0.2.7", "https", True), ("203.0.113.1, 192.0.2.7:4711, 198.51.100.2", "https", True),
                                    ("2001:db8::1", "https", True), ("192.0.2.7, 203.0.113.1", "https", False),
                                    ("192.0.2.7, unknown", "https", False), ("192.0.2.7", "https, http", False)):
            status, _ = site.ask(None, "GET", "/s3/site/o", **{"X-Forwarded-For": chain, "X-Forwarded-Proto": scheme})
            assert status == (200 if good and trusted else 403), (chain, scheme)
        site.sts((ACCESS, SECRET)).get_caller_identity()
    assert '"op":"GetCallerIdentity"' in audit.read_text()
    assert ('"client":"192.0.2.7"' in audit.read_text()) == trusted


def test_default_cors(site):
    site.bucket("pages")

    def preflight(origin):
        return site.ask(None, "OPTIONS", "/s3/pages/o", Origin=origin, **{"Access-Control-Request-Method": "PUT"})[0]

    assert site.orlop("config", "set", "net.http.cors_origins=app.example", check=False).returncode != 0
    site.orlop("config", "set", "net.http.cors_origins=https://app.example,https://*.lab.example")
    assert [preflight(o) for o in ("https://app.example", "https://a.lab.example", "https://other.example")] == [200, 200, 403]
    site.owner.put_bucket_cors(Bucket="pages", CORSConfiguration={"CORSRules": [{"AllowedMethods": ["PUT"], "AllowedOrigins": ["https://own.example"]}]})
    assert [preflight(o) for o in ("https://app.example", "https://own.example")] == [403, 200]


def test_replication_requires_its_own_right(site):
    def transfer(token):
        return site.ask(token, "POST", "/s3/sites?orlop-versions", b"")[0]
    allow = says("Allow", "s3:PutReplicationConfiguration", "sites")
    site.bucket("sites")
    writer = site.member("site-writer", "--all", "rw")
    assert transfer(writer) == 403 and site.ask(writer, "DELETE", "/s3/sites?replication")[0] == 403
    assert transfer(site.member("site-source", "--policy", site.file(policy(allow)))) == 200
    assert transfer(site.member("site-denied", "--policy", site.file(policy(allow, says("Deny", "s3:DeleteObjectVersion", "sites/a/*"))))) == 403
    site.owner.put_bucket_policy(Bucket="sites", Policy=json.dumps(policy({**allow, "Principal": {"AWS": "site-writer"}})))
    assert transfer(writer) == 200 and site.ask(writer, "PUT", "/s3/sites?replication", b"<a/>")[0] == 403

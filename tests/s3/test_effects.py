"""A Deny of an effect, or on a condition key, stops every route that has it.

The routes, their effects, S3's operations and the condition keys are read from the source. A new one fails here until
it has a request below. Each refusal is paired with a Deny that does not match, under which the request is not refused.
"""
import base64
import hashlib
import io
import json
import pathlib
import re
import tarfile

import pytest

from lib.namespaces import etl_rules
from lib.node import until
from lib.orlop import Cluster, Node
from lib.signer import Request
from test_teams import Site, policy, says

SRC = pathlib.Path(__file__).parents[2] / "src"
ROUTES = {" ".join(filter(None, row[:3])): re.findall(r"DOES_(\w+)", row[3]) for path in sorted(SRC.glob("api/**/*.c"))
          for row in re.findall(r'\{ HTTP_(\w+), "([\w-]+)", (?:NULL|"([\w-]+)"),\s*(NEED_[^}]*)\}', path.read_text())}
OPERATIONS = re.findall(r'X\((\w+), (\w+), (\w+), "([\w-]*)", "(s3:\w+)", "([\w:]*)"\)', re.sub(r"[\s\\]+", " ", (SRC / "s3/target.h").read_text()))
KEYS = re.findall(r'X\(\w+, "([^"]+)"\)', (SRC / "s3/policy.h").read_text())
ACTIONS = {"READ": "s3:GetObject", "WRITE": "s3:PutObject", "DELETE": "s3:DeleteObject", "LIST": "s3:ListBucket",
           "READ_VERSIONS": "s3:GetObjectVersion", "DELETE_VERSIONS": "s3:DeleteObjectVersion", "CONFIGURE": "s3:*Bucket*"}

# "@B" stands for the bucket, "@V" for the version of its object "o", "@U" for an upload to "new", and "@T" for a target.
PATHS = {"objects": "/v1/objects/@B/o", "buckets": "/v1/buckets/@B?bck_to=ais/@%23/@B-to/", "ml": "/v1/ml/moss/@B", "orlop": "/v1/orlop",
         "versions": "/v1/versions/@B?object=o&version=@V", "settings": "/v1/settings/@B?name=tags", "replication": "/v1/replication/@B",
         "replicated": "/v1/replicated/@B", "pages": "/v1/pages", "PUT pages": "/v1/pages?tid=@T",
         "sort": "/v1/sort", "download": "/v1/download", "PUT objects": "/v1/objects/@B/o?object_to=ais/@%23/@B/new"}
SOME = {"objnames": ["o"], "tobck": {"name": "@B-to"}}
MESSAGES = {
    "POST pages": (PAGE := "PUT /v1/objects/@B/new HTTP/1.1\r\nHost: page\r\nContent-Length: 0\r\n\r\n"), "PUT pages": PAGE,
    "GET ml": {"in": [{"objname": "o"}]},
    "POST sort": {"input_bck": {"name": "@B"}, "input_extension": ".tar", "input_format": {"template": "in-{0..0}"}, "output_format": "out-{0..0}",
                  "output_shard_size": "1MiB"},
    "POST download": {"type": "single", "bucket": {"name": "@B"}, "link": "@N/v1/health", "object_name": "x"},
    "copy-listrange": {"value": SOME}, "etl-listrange": {"value": {**SOME, "id": "unchanged"}}, "etl-bck": {"value": {"id": "unchanged"}},
    "archive": {"value": {"objnames": ["o"], "tobck": {"name": "@B"}, "archname": "a.tar"}}, "rename-obj": {"name": "new"},
    "rename-new": {"name": "new"}, "delete-if": {"name": "any"},
    "set-setting": {"name": "tags", "value": {"TagSet": []}}, "purge-bucket": {"value": {"id": "@R"}}, "restore-bucket": {"value": {"id": "@R"}},
}


def native(route):
    method, resource, *action = route.split()
    body = {"action": action[0], "value": {}, **MESSAGES.get(action[0], {})} if action else MESSAGES.get(route)
    return method, PATHS.get(route) or PATHS[resource], body, {}


class Bed(Site):
    """The requester is an administrator, so that only a Deny can refuse a request."""

    count = 0
    target_id = None  # set where a request goes to a certain target

    def fresh(self, headers=None, lock=False):
        self.count += 1
        self.names = {"@B": f"bucket{self.count}", "@N": f"http://127.0.0.1:{self.port}", "@T": self.target_id}
        self.must("PUT", "/s3/@B", None, {"x-amz-bucket-object-lock-enabled": str(lock).lower()})
        self.must("PUT", "/s3/@B?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
        self.must("PUT", "/s3/@B/o", "data", headers)
        self.names["@V"] = json.loads(self.must("GET", "/v1/versions/@B"))["versions"][0]["version"]
        self.names["@U"] = re.search("<UploadId>(.*?)<", self.must("POST", "/s3/@B/new?uploads", None, headers))[1]

    def fill(self, value):
        return re.sub("@[BVURNT]", lambda m: self.names[m[0]], value if isinstance(value, str) else json.dumps(value))

    def send(self, token, method, path, body=None, headers=None):
        body, headers = body and self.fill(body).encode(), json.loads(self.fill(headers or {}))
        if body:
            headers["Content-MD5"] = base64.b64encode(hashlib.md5(body).digest()).decode()
        return self.ask(token, method, self.fill(path), body, self.target_port if "@T" in path else None, **headers)

    def must(self, *request):
        status, body = self.send(self.root, *request)
        assert status < 300, (request, body)
        return body.decode()

    def deny(self, action, condition=None):
        statement = {"Effect": "Deny", "Action": action, "Resource": "*", **({"Condition": condition} if condition else {})}
        self.must("PUT", "/v1/authn/users/boss", {"policy": policy(statement)})

    def refused(self, request, token=None):
        status, self.said = self.send(token or self.boss, *request)
        return status == 403 or b"<Code>AccessDenied" in self.said or self.said.startswith(b"HTTP/1.1 403 ")


@pytest.fixture(scope="module")
def bed(tmp_path_factory, options):
    folder = tmp_path_factory.mktemp("effects")
    (folder / "etl.json").write_text(json.dumps(etl_rules("cat")))
    with Cluster(1, 2, args=[*options, "--etl", folder / "etl.json"], faults=False) as c:
        c.rebalanced()
        made = Bed(c.proxies[0].port, folder=folder).close()
        made.target_port = c.targets[0].port
        made.target_id = next(m["target"] for m in json.loads(made.ask(made.root, "GET", "/v1/orlop/cluster")[1])["members"] if m["url"].endswith(f":{made.target_port}"))
        made.boss = made.user("boss", "--admin")
        made.power = made.user("power", "--policy", made.file(policy(says("Allow", "s3:*", "*"))))
        made.orlop("s3", "kms", "add", "team")
        made.orlop("etl", "add", "unchanged", "--", "cat")
        yield made


# Every request has these keys. One Deny requires all of them, so each has to have its value.
COMMON = {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}, "DateGreaterThan": {"aws:CurrentTime": "2020-01-01T00:00:00Z"},
          "Bool": {"aws:SecureTransport": "false", "aws:PrincipalIsAWSService": "false", "aws:ViaAWSService": "false"},
          "NumericGreaterThan": {"aws:EpochTime": "1"}, "Null": {"s3:TlsVersion": "true", "jwt:sub": "true"},
          "StringEquals": {"aws:username": "boss", "aws:userid": "boss", "aws:UserAgent": "tool", "aws:Referer": "page"},
          "ArnLike": {"aws:PrincipalArn": "arn:aws:iam::*:user/boss"}}


def check(bed, actions, request):
    for action in actions:
        bed.deny(action, COMMON)
        assert bed.refused((*request[:3], {**request[3], "User-Agent": "tool", "Referer": "page"})), (action, bed.said)
    assert not bed.refused(request), bed.said


@pytest.mark.parametrize("route", [r for r, effects in ROUTES.items() if effects != ["NO_DATA"]])
def test_native_route(bed, route):
    assert ROUTES[route], "the route declares no effects"
    bed.fresh()
    if "@R" in str(native(route)):
        bed.must("DELETE", "/v1/buckets/@B", {"action": "destroy-bck"})
        bed.names["@R"] = next(json.loads(line)["id"] for line in bed.orlop("--json", "bucket", "removed").stdout.splitlines() if bed.fill('@B"') in line)
    if ROUTES[route] == ["ADMINISTER"]:
        assert bed.refused(native(route), bed.power)
    else:
        check(bed, [ACTIONS[effect] for effect in ROUTES[route]], native(route))


def test_routes_for_buckets_and_objects_declare_effects():
    idle = [r for r, effects in ROUTES.items() if "NO_DATA" in effects and r.split()[1] in ("objects", "buckets", "ml", "versions", "settings")]
    # Clients cannot call the first, and the second only reports an unknown action.
    assert idle == ["POST buckets find-bck", "PATCH buckets"] and len(ROUTES) > 100 and len(OPERATIONS) > 60


@pytest.mark.parametrize("operation", [o for o in OPERATIONS if o[0] != "POST_OBJECT"], ids=lambda o: o[0])  # test_forms.py has that one
def test_s3_operation(bed, operation):
    name, method, level, sub, action, version_action = operation
    bed.fresh()
    query = {"uploadId": "uploadId=@U" + "&partNumber=1" * ("UPLOAD_PART" in name), "list-type": "list-type=2"}.get(sub, sub)
    path = {"SERVICE": "/s3/", "BUCKET": "/s3/@B", "OBJECT": "/s3/@B/new"}[level] + "?" + query
    body = "<Delete><Object><Key>o</Key></Object></Delete>" if name == "DELETE_OBJECTS" else None
    actions, headers = [action], {}
    if method == "COPY":
        method, actions, headers = "PUT", [action, "s3:GetObject"], {"x-amz-copy-source": "@B/o"}
    if name == "RENAME_OBJECT":
        actions, headers = [action, "s3:GetObject", "s3:DeleteObject"], {"x-amz-rename-source": "@B/o"}
    check(bed, actions, (method, path, body, headers))
    if version_action:
        check(bed, [version_action], (method, path + "&versionId=@V", body, headers))


def setting(name, value):
    return "PUT", "/v1/settings/@B?object=o", {"action": "set-setting", "name": name, "value": value}


def writes(headers):
    return [("PUT", "/s3/@B/new", "x", headers), ("POST", "/s3/@B/new?uploads", None, headers),
            ("PUT", "/s3/@B/new", None, {**headers, "x-amz-copy-source": "@B/o", "x-amz-tagging-directive": "REPLACE"})]


def case(operator, value, other, requests, stored=None, action="s3:PutObject*"):
    """The Deny matches `value` and not `other`. stored: the headers of the existing object and upload."""
    return operator, value, other, requests, stored, action


UNTIL = "2099-01-01T00:00:00Z"
TAGS, HOLD = {"x-amz-tagging": "k=v"}, {"x-amz-object-lock-legal-hold": "ON"}
LOCK = {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": UNTIL}
SSE = "x-amz-server-side-encryption"
KMS = {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": "alias/team"}
SSE_C = {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key": base64.b64encode(bytes(32)).decode(),
         f"{SSE}-customer-key-md5": base64.b64encode(hashlib.md5(bytes(32)).digest()).decode()}
COPY = "PUT", "/s3/@B/new", None, {"x-amz-copy-source": "/@B/%6f"}
STEPS = [("PUT", "/s3/@B/new?uploadId=@U&partNumber=1", "x"), ("POST", "/s3/@B/new?uploadId=@U", "<CompleteMultipartUpload/>")]
MOVES = [native("PUT objects"), native("POST objects rename-obj"), ("PUT", "/s3/@B/new?renameObject", None, {"x-amz-rename-source": "@B/o"})]
TAGGING = [("PUT", "/s3/@B/o?tagging", "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>", {"x-amz-tagging": "x=x"}),
           setting("tags", {"TagSet": [{"Key": "k", "Value": "v"}]}), *writes(TAGS), COPY, native("POST versions"), *STEPS, *MOVES]
LOCKING = [("PUT", "/s3/@B/o?retention", f"<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>{UNTIL}</RetainUntilDate></Retention>"),
           setting("retention", {"Mode": "GOVERNANCE", "RetainUntilDate": UNTIL}), *writes(LOCK), *STEPS, *MOVES]
LISTS = [*(("GET", f"/s3/@B?{kind}prefix=p&delimiter=/&max-keys=7") for kind in ("", "list-type=2&", "versions&")),
         ("GET", "/v1/buckets/@B", {"action": "list", "value": {"prefix": "p", "flags": "2048", "pagesize": 7}})]
VERSIONS = [("GET", "/s3/@B/o?versionId=@V"), ("PUT", "/s3/@B/new", None, {"x-amz-copy-source": "@B/o?versionId=@V"}),
            *(native(f"{method} versions") for method in ("GET", "POST", "DELETE")), ("DELETE", "/s3/@B/o?versionId=@V"),
            ("POST", "/s3/@B?delete", "<Delete><Object><Key>o</Key><VersionId>@V</VersionId></Object></Delete>")]
HEADERS = {"x-amz-storage-class": "STANDARD", "x-amz-metadata-directive": "COPY", "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "if-match": "a",
           "if-none-match": "*", **{f"x-amz-grant-{right}": "id=root" for right in ("read", "write", "read-acp", "write-acp", "full-control")}}
CONDITIONS = {
    **{f"s3:{name}": case("StringEquals", value, "x", writes({name: value})) for name, value in HEADERS.items()},
    **{f"s3:{name}": case("StringEquals", value, "x", LISTS, action="s3:List*") for name, value in (("prefix", "p"), ("delimiter", "/"), ("max-keys", "7"))},
    "s3:x-amz-acl": case("StringEquals", "public-read", "x", [*writes({"x-amz-acl": "public-read"}), *STEPS, setting("acl", {"ACL": "public-read"})],
                         {"x-amz-acl": "public-read"}),
    "s3:RequestObjectTag/k": case("StringEquals", "v", "x", TAGGING, TAGS),
    "s3:RequestObjectTagKeys": case("ForAnyValue:StringEquals", "k", "x", TAGGING, TAGS),
    "s3:ExistingObjectTag/k": case("StringEquals", "v", "x", [native("GET objects"), native("GET ml"), COPY, *VERSIONS[:4], *MOVES], TAGS, "s3:Get*"),
    "s3:object-lock-mode": case("StringEquals", "GOVERNANCE", "COMPLIANCE", LOCKING, LOCK),
    "s3:object-lock-retain-until-date": case("DateEquals", UNTIL, "2098-01-01T00:00:00Z", LOCKING, LOCK),
    "s3:object-lock-remaining-retention-days": case("NumericGreaterThan", "10", "99999", LOCKING, LOCK),
    "s3:object-lock-legal-hold": case("StringEquals", "ON", "OFF", [("PUT", "/s3/@B/o?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>"),
                                                                   setting("legal-hold", {"Status": "ON"}), *writes(HOLD), *STEPS, *MOVES], HOLD),
    f"s3:{SSE}": case("StringEquals", "aws:kms", "AES256", [*writes(KMS), *STEPS, *MOVES], KMS),
    f"s3:{SSE}-aws-kms-key-id": case("ArnEquals", "arn:aws:kms:us-east-1:1:key/team", "x", [*writes(KMS), *STEPS, *MOVES], KMS),
    f"s3:{SSE}-customer-algorithm": case("Null", "false", "true", [*writes(SSE_C), *STEPS, MOVES[0]], SSE_C),
    "s3:x-amz-copy-source": case("StringLike", "@B/o*", "x/*", [COPY, VERSIONS[1], native("POST versions"), *MOVES]),
    "s3:VersionId": case("StringEquals", "@V", "x", VERSIONS, action="s3:*Version"),
    "s3:ObjectCreationOperation": case("Bool", "true", "false", [writes({})[0], ("PUT", "/v1/objects/@B/new", "x"), COPY, STEPS[1], *MOVES]),
    "s3:LocationConstraint": case("StringEquals", "eu", "x", [
        ("PUT", "/s3/@B-eu", "<CreateBucketConfiguration><LocationConstraint>eu</LocationConstraint></CreateBucketConfiguration>")], action="s3:Create*"),
}
SIGNED = {"StringEquals": {"s3:authType": "REST-HEADER", "s3:signatureversion": "AWS4-HMAC-SHA256"}, "Null": {"s3:signatureAge": "false"}}


def test_every_key_has_a_case():
    tested = [*CONDITIONS, *(key for keys in (*COMMON.values(), *SIGNED.values()) for key in keys)]
    assert sorted(re.sub("(?<=/)k$|(?<=jwt:).*", "", key) for key in tested) == sorted(KEYS)


@pytest.mark.parametrize("key", CONDITIONS)
def test_condition(bed, key):
    operator, value, other, requests, stored, action = CONDITIONS[key]
    bed.fresh(stored, lock=True)
    for compared in value, other:
        bed.deny(action, {operator: {key: compared}})
        for request in requests:
            assert bed.refused(request) == (compared == value), (compared, request, bed.said)
    if requests in (TAGGING, LOCKING):  # the document that the proxy has read arrives at the target
        bed.fresh(lock=True)
        assert bed.send(bed.boss, *requests[0])[0] == 200
        assert re.search("<Value>v<|GOVERNANCE", bed.must("GET", requests[0][1]))


def test_conditions_on_the_signature(bed):
    bed.fresh()
    bed.deny("s3:GetObject", SIGNED)
    signed = Request(bed.fill("@N"), "GET", bed.fill("/s3/@B/o")).sign(*bed.key("boss"))
    assert bed.refused(("GET", "/s3/@B/o", None, dict(signed.headers))) and not bed.refused(("GET", "/s3/@B/o"))


NEW_LOCKED = "PUT", "/s3/@B-new", None, {"x-amz-bucket-object-lock-enabled": "true"}
SIDE_EFFECTS = {
    "s3:GetObject": [("GET", "/s3/@B/o?attributes")],
    "s3:GetObjectVersion": [("GET", "/s3/@B/o?attributes&versionId=@V")],
    "s3:GetObjectTagging": [COPY, *MOVES, native("POST buckets copy-bck"), native("POST buckets copy-listrange")],
    "s3:GetObjectVersionTagging": [VERSIONS[1], native("POST versions")],
    "s3:ListBucketVersions": [("POST", "/s3/@B?orlop-versions")],
    "s3:AbortMultipartUpload": [("DELETE", "/v1/objects/@B/new?uploadId=@U", {"action": "mpt-abort"})],
    "s3:PutBucketObjectLockConfiguration": [NEW_LOCKED],
    "s3:PutBucketVersioning": [NEW_LOCKED],
    "s3:PutBucketOwnershipControls": [("PUT", "/s3/@B-new", None, {"x-amz-object-ownership": "BucketOwnerEnforced"})],
    "s3:PutBucketTagging": [("PUT", "/s3/@B-new", "<CreateBucketConfiguration><Tags><Tag><Key>k</Key><Value>v</Value></Tag></Tags>"
                                                  "</CreateBucketConfiguration>")],
    "s3:PutBucketAcl": [("POST", "/v1/buckets/@B-new", {"action": "create-bck", "value": {"access": "3"}})],
    "s3:ListAllMyBuckets": [("GET", f"/v1/{path}?what={what}") for path in ("daemon", "cluster") for what in ("bmd", "smapvote")],
}


@pytest.mark.parametrize("action", SIDE_EFFECTS)
def test_side_effect(bed, action):
    for request in SIDE_EFFECTS[action]:
        bed.fresh(TAGS)
        check(bed, [action], (*request, *(None, {})[len(request) - 2:]))


def test_requests_without_the_side_effect(bed):
    bed.fresh()
    bed.deny(["s3:PutBucket*", "s3:GetObjectTagging"])
    for request in ("PUT", "/s3/@B-a"), ("POST", "/v1/buckets/@B-b", {"action": "create-bck"}), COPY, MOVES[0]:
        assert bed.send(bed.boss, *request)[0] == 200, request
    assert bed.refused(("GET", "/v1/settings/@B?object=o&name=tags")) and b"/o: s3:GetObjectTagging" in bed.said
    bed.must("PUT", "/s3/@B?policy", policy(says("Deny", "s3:GetObjectTagging", "@B/private/*", Principal="*")))
    assert not bed.refused(native("POST buckets copy-listrange"), bed.power), bed.said


def test_responses_omit_denied_settings(bed):
    bed.fresh({**TAGS, **LOCK, **HOLD}, lock=True)
    shown = {"s3:GetObjectTagging": {"TagCount"}, "s3:GetObjectLegalHold": {"ObjectLockLegalHoldStatus", "legal_hold"},
             "s3:GetObjectRetention": {"ObjectLockMode", "ObjectLockRetainUntilDate", "retention", "retain_until"}}
    for action, hidden in shown.items():
        bed.must("PUT", "/s3/@B?policy", policy(says("Deny", action, "@B/o", Principal="*")))
        got = bed.owner.get_object(Bucket=bed.fill("@B"), Key="o")
        assert got["Body"].read() == b"data"
        seen = {*got, *bed.owner.head_object(Bucket=bed.fill("@B"), Key="o"), *json.loads(bed.must("GET", "/v1/versions/@B"))["versions"][0]}
        assert set().union(*shown.values()) - seen == hidden
    assert not re.search("k=v|GOVERNANCE", bed.orlop("--json", "head", bed.fill("ais://@B/o")).stdout)


EVERYBODY = "http://acs.amazonaws.com/groups/global/AllUsers"


@pytest.mark.parametrize("condition", [{"s3:x-amz-acl": "public-read"}, {"s3:x-amz-grant-read": f"uri={EVERYBODY}"}], ids=["canned", "grant"])
def test_a_deny_covers_every_form_of_an_acl(bed, condition):
    def forms(canned, uri):
        grant = f"<Grant><Grantee><URI>{uri}</URI></Grantee><Permission>READ</Permission></Grant>"
        for path in "/s3/@B?acl", "/s3/@B/o?acl":
            yield "PUT", path, f"<AccessControlPolicy><AccessControlList>{grant}</AccessControlList></AccessControlPolicy>"
        yield setting("acl", {"Grants": [{"Grantee": {"Type": "Group", "URI": uri}, "Permission": "READ"}]})
        for i, headers in enumerate([{"x-amz-acl": canned}, {"x-amz-grant-read": f'id=root, uri="{uri}"'}, {"x-amz-grant-full-control": f"uri={uri}"}]):
            yield from [*writes(headers), ("PUT", "/s3/@B/o?acl", None, headers), ("PUT", f"/s3/@B-{i}", None, headers)]

    bed.fresh()
    bed.deny("s3:Put*Acl", {"StringEquals": condition})
    for request in forms("public-read", EVERYBODY):
        assert bed.refused(request), request
    for request in forms("authenticated-read", EVERYBODY.replace("All", "Authenticated")):
        assert bed.send(bed.boss, *request)[0] == 200, request
    bed.orlop("acl", "rm", bed.fill("ais://@B/o"), token=bed.boss)


def test_views_of_other_nodes(bed):
    narrow = ":".join(bed.key("root", "--prefix", "data/a/=ro"))
    for node in json.loads(bed.must("GET", "/v1/daemon?what=smap"))["tmap"]:
        for what, status in ("smap", 200), ("log", 403), ("bmd", 403):
            assert bed.send(narrow, "GET", f"/v1/reverse/daemon?what={what}", None, {"Ais-Node-Id": node})[0] == status, what


def test_indirect_effects(bed):
    bed.fresh({"x-amz-meta-note": "confidential"})
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as t:
        t.addfile(tarfile.TarInfo("member"))
    bed.must("PUT", "/s3/@B/o.tar", archive.getvalue().decode())
    bed.must("PUT", "/s3/@B?policy", policy(says("Deny", "s3:*", "@B/o*", Principal={"AWS": "power"}), says("Deny", "s3:*Policy", "@B", Principal="*")))
    listing = "GET", "/v1/buckets/@B", {"action": "list", "value": {"props": "name,custom", "flags": "8"}}
    assert re.findall("confidential|member", bed.must(*listing)) == ["confidential", "member"]
    assert re.findall(rb"confidential|member|o\.tar", bed.send(bed.power, *listing)[1]) == [b"o.tar"]
    for prefix, status in (("", 403), ("tmp/", 200)):
        rule = f"<Rule><Status>Enabled</Status><Filter><Prefix>{prefix}</Prefix></Filter><Expiration><Days>1</Days></Expiration></Rule>"
        assert bed.send(bed.power, "PUT", "/s3/@B?lifecycle", f"<LifecycleConfiguration>{rule}</LifecycleConfiguration>")[0] == status
    assert bed.refused(("PUT", "/s3/@B?replication"), bed.power) and bed.refused(("DELETE", "/s3/@B?policy"), bed.power)
    bed.must("DELETE", "/s3/@B?policy")


@pytest.mark.parametrize("copies", ["1", "2"])
def test_unfinished_uploads_have_a_quota(bed, copies):
    name = f"limited{copies}"
    bed.orlop("bucket", "create", f"ais://{name}", "-p", f"redundancy={copies}")
    bed.orlop("quota", "set", f"ais://{name}", "--size", "100000")
    uploads = [f"/s3/{name}/{i}?uploadId=" + bed.owner.create_multipart_upload(Bucket=name, Key=str(i))["UploadId"] for i in range(6)]
    assert [bed.ask(bed.root, "PUT", path + "&partNumber=1", bytes(60000))[0] for path in uploads] == [200] * 2 + [403] * 4
    for path in uploads:
        assert bed.ask(bed.root, "DELETE", path)[0] == 204
    assert [bed.ask(bed.root, "PUT", f"/v1/objects/{name}/{i}?append_type=append", bytes(60000))[0] for i in range(4)] == [200] * 2 + [507] * 2


def test_can_includes_side_effects(bed):
    def can(user, action):
        return json.loads(bed.orlop("--json", "can", user, action, bed.fill("ais://@B/o"), check=False).stdout)

    bed.fresh()
    bed.deny(["s3:GetObject", "s3:PutObjectTagging"])
    assert can("boss", "PUT")["denied_effects"] == ["s3:PutObjectTagging"] and can("root", "PUT")["denied_effects"] == []
    for user, action in ("boss", "s3:GetObjectAttributes"), ("power", "s3:PutReplicationConfiguration"), ("power", "s3:PutBucketLogging"):
        assert can("root", action)["s3"]["allowed"] and not can(user, action)["s3"]["allowed"], action


def test_a_replica_obeys_a_policy_that_is_set_later(bed):
    def set_policy(prefix):
        bed.must("PUT", "/s3/@B?policy", policy(says("Deny", "s3:DeleteObject", f"@B/{prefix}/*", Principal="*")))

    transfer = "POST", "/s3/@B?orlop-versions", None, {"x-orlop-source": "other/1", "x-orlop-claim": "true"}
    bed.fresh()
    set_policy("as-a-source")
    for action in "demote", "promote", "demote":
        bed.must(*native(f"POST replication {action}"))
    for _ in range(2):  # the claim, and a change
        bed.must(*transfer)
    set_policy("as-a-replica")
    assert bed.refused(transfer, bed.root)


def test_rules_of_every_bucket_in_a_request(tmp_path):
    """The bucket "other" is not in the path of these requests."""
    write = "PUT", "/v1/objects/@B/o?object_to=ais/@%23/other/new"
    requests = [write, ("PUT", "/s3/@B/new", None, {"x-amz-copy-source": "other/o"}),
                ("PUT", "/s3/@B/new?uploadId=@U&partNumber=1", None, {"x-amz-copy-source": "other/o"}),
                ("GET", "/v1/ml/moss/@B", {"in": [{"objname": "o"}, {"bucket": "other", "objname": "o"}]})]
    with Node() as node:
        bed = Bed(node.port, folder=tmp_path).close()
        bed.fresh()
        bed.must("PUT", "/s3/other")
        bed.must("PUT", "/s3/other/o", "x" * 100000)
        bed.orlop("quota", "set", "ais://other", "--objects", "1")
        assert [bed.send(bed.root, *request)[0] for request in requests] == [507, 200, 200, 200]
        bed.orlop("quota", "set", "ais://other", "--traffic", "10")
        until("the traffic to be used up", lambda: bed.send(bed.root, "GET", "/v1/objects/other/o")[0] == 429)
        assert [bed.send(bed.root, *request)[0] for request in requests] == [429, 503, 503, 429]
        bed.orlop("quota", "rm", "ais://other")
        bed.must("PATCH", "/v1/buckets/other", {"action": "set-bprops", "value": {"access": "2"}})
        assert [bed.send(bed.root, *request)[0] for request in requests] == [403] * 4


def test_audit_log_and_rate_limits(tmp_path):
    with Node(args=["--audit", tmp_path / "audit.log"]) as node:
        bed = Bed(node.port, folder=tmp_path).close()
        bed.fresh()
        many = [f"key{i}" for i in range(1000)]
        requests = [(COPY, ["o"]), (native("PUT objects"), ["new"]), (native("GET ml"), ["o"]),
                    (("POST", "/s3/@B?delete", "<Delete>" + "".join(f"<Object><Key>{k}</Key></Object>" for k in many[:50]) + "</Delete>"), many[:50]),
                    (("DELETE", "/v1/buckets/@B", {"action": "delete-listrange", "value": {"objnames": many}}), many)]
        for request, _ in requests:
            bed.must(*request)
        until("the audit log", lambda: (text := (tmp_path / "audit.log").read_text()).count('"effects"') == 7 and text.endswith("\n"))
        lines = [json.loads(line) for line in (tmp_path / "audit.log").read_text().splitlines()]
        named = [[e.get("object") or e["name"] for e in line["effects"]] for line in lines if "effects" in line]
        assert sorted(named) == sorted([["root"], ["root"], *(names for _, names in requests)])
        bed.must("PUT", "/v1/authn/users/root", {"disabled": False})
        until("the change of the user", lambda: '{"action":"iam:EnableUser","name":"root"}' in (tmp_path / "audit.log").read_text())
        bed.must("PUT", "/s3/@B/o", "x" * 100000)
        bed.orlop("quota", "set", bed.fill("ais://@B"), "--traffic", "10")
        batch = "GET", "/v1/ml/moss", {"in": [{"bucket": "@B", "objname": "o"}]}
        until("the batch to be charged", lambda: bed.send(bed.root, *batch)[0] == 429)
        assert [bed.send(bed.root, *native(route))[0] for route in ("GET versions", "GET buckets list")] == [429, 429]

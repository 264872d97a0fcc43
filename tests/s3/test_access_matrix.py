"""One table of people against operations. Every way to do an operation must give the same answer: both APIs, jobs and `orlop can`."""

import contextlib
import datetime
import json

import pytest

from conftest import refusal
from lib.node import until
from lib.orlop import Node
from test_teams import DENIED, NO_KEYS, Site, policy, says, site  # noqa: F401

PLACES = "a/", "b/"
# name: options of the role in bucket b, and the places where it may read, write, delete and tag
PEOPLE = {
    "reader": (lambda s, b: ["--bucket", b + "=ro"], "ab", "", "", ""),
    "writer": (lambda s, b: ["--bucket", b + "=rw"], "ab", "ab", "ab", "ab"),
    "prefix": (lambda s, b: ["--prefix", b + "/a/=rw"], "a", "a", "a", "a"),
    "mixed": (lambda s, b: ["--prefix", b + "/a/=rw", "--prefix", b + "/b/=ro"], "ab", "a", "a", "a"),
    "denied": (lambda s, b: ["--all", "rw", "--policy", s.file(policy(says("Deny", "s3:*", b + "/b/*")))], "a", "a", "a", "a"),
    "no-tags": (lambda s, b: ["--all", "rw", "--policy", s.file(policy(says("Deny", "s3:PutObjectTagging", b + "/b/*")))], "ab", "ab", "ab", "a"),
    "banned": (lambda s, b: ["--all", "rw"], "ab", "ab", "a", "ab"),  # by the bucket's policy
}


def put_behind(s, bucket, far):
    """Attaches the node `far` under the bucket's name, and makes its bucket `origin` the backend bucket."""
    Site(far.port).orlop("bucket", "create", "ais://origin")
    uuid = json.loads(Site(far.port).ask(None, "GET", "/v1/daemon?what=smap")[1])["uuid"]
    attach = {"Ais-Remote-Ais-Alias": bucket, "Ais-Remote-Ais-Url": far.url}
    assert s.ask(s.root, "PUT", "/v1/cluster/attach?what=remote", **attach)[0] == 200
    backend = {"backend_bck": {"name": "origin", "provider": "ais", "namespace": {"uuid": uuid}}}
    assert s.ask(s.root, "PATCH", "/v1/buckets/" + bucket, {"action": "set-bprops", "value": backend})[0] == 200


@pytest.fixture(scope="module", params=["plain", "alias"])
def grid(request, site):  # noqa: F811
    """The name of a bucket. An alias has its objects in a bucket of another cluster (backend_bck), which stores no tags."""
    name = request.param
    site.bucket(name)
    with Node(env=NO_KEYS) if name == "alias" else contextlib.nullcontext() as far:
        if far:
            put_behind(site, name, far)
        else:
            site.owner.put_object(Bucket=name, Key="a/tagged", Tagging="k=v")
        for p in PLACES:
            site.owner.put_object(Bucket=name, Key=p + "o", Body=b"private")
        deny = says("Deny", "s3:DeleteObject", name + "/b/*", Principal={"AWS": name + "-banned"})
        site.owner.put_bucket_policy(Bucket=name, Policy=json.dumps(policy(deny)))
        yield name


def job(s, token, method, action, bucket, query="", **value):
    """The status of its start. A job that starts is followed to its end with the same token."""
    status, body = s.ask(token, method, f"/v1/buckets/{bucket}{query}", {"action": action, "value": value})
    if status == 200:
        s.orlop("job", "wait", body.decode(), token=token)
    return status


@pytest.mark.parametrize("kind", PEOPLE)
def test_every_way_agrees(site, grid, kind):  # noqa: F811
    name, (options, *may) = f"{grid}-{kind}", PEOPLE[kind]
    token = site.member(name, *options(site, grid))
    here, native, s3 = {"tobck": {"name": grid, "provider": "ais"}}, f"/v1/objects/{grid}/", f"/s3/{grid}/"

    def ask(*request, **headers):
        return site.ask(token, *request, **headers)[0]

    def start(method, action, query="", **value):
        return job(site, token, method, action, grid, query, **value)

    def can(access, key):
        said = json.loads(site.ask(site.root, "GET", f"/v1/orlop/can?user={name}&access={access}&bucket={grid}&object={key}")[1])
        return [200 if said[api]["allowed"] else 403 for api in ("native", "s3") if api in said]

    def copies(source, to):
        return [ask("PUT", f"{native}{source}?object_to=ais/@%23/{grid}/{to}"), ask("PUT", s3 + to, **{"x-amz-copy-source": f"{grid}/{source}"})]

    def read(p):
        return [ask("GET", f"{native}{p}o"), ask("GET", f"{s3}{p}o"), *can("GET", p + "o"),
                ask("GET", f"/v1/ml/moss/{grid}", {"in": [{"objname": p + "o"}], "mime": ".tar"}),
                start("POST", "copy-listrange", objnames=[p + "o"], dry_run=True, **here),
                start("POST", "copy-bck", f"?bck_to=ais/@%23/{grid}-copy/", prefix=p, dry_run=True)]

    def write(p):
        return [ask("PUT", f"{native}{p}new", b"x"), ask("PUT", f"{s3}{p}new", b"x"), *can("s3:PutObject", p + "new"), *copies("a/o", p + "new"),
                ask("PUT", f"{s3}{p}{name}.log", b"x", **{"x-amz-write-offset-bytes": "0"}),
                start("PUT", "archive", objnames=["a/o"], archname=p + "new.tar", **here)]

    def delete(p):
        for n in range(5):
            site.owner.put_object(Bucket=grid, Key=f"{p}gone{n}")
        got = [ask("DELETE", f"{native}{p}gone0"), ask("DELETE", f"{s3}{p}gone1"), *can("DELETE-OBJECT", p + "gone0"),
               start("DELETE", "delete-listrange", objnames=[p + "gone2"]), start("DELETE", "delete-listrange", template=p + "gone{3..3}"),
               start("DELETE", "delete-listrange", template=p + "gone")]
        assert site.owner.list_objects_v2(Bucket=grid, Prefix=p + "gone")["KeyCount"] == (5 if got[0] == 403 else 0)
        return got + renames(p + "old", "a/renamed") + renames("a/old", p + "renamed")

    def renames(source, to):
        site.owner.put_object(Bucket=grid, Key=source)
        by_native = ask("POST", native + source, {"action": "rename-obj", "name": to})
        site.owner.put_object(Bucket=grid, Key=source)
        return [by_native, ask("PUT", f"{s3}{to}?renameObject", **{"x-amz-rename-source": source})]

    def tag(p):
        return [ask("PUT", f"{s3}{p}new", b"x", **{"x-amz-tagging": "k=v"}), *can("s3:PutObjectTagging", p + "new"), *copies("a/tagged", p + "new"),
                start("POST", "copy-listrange", objnames=["a/tagged"], prepend=p, **here),
                start("POST", "copy-listrange", template="a/tagged", prepend=p, **here)]

    for ways, places in zip((read, write, delete, tag), may if grid == "plain" else may[:3], strict=False):
        for p in PLACES:
            got = ways(p)
            assert {200 if status == 204 else status for status in got} == {200 if p[0] in places else 403}, (ways.__name__, p, got)


def kinds_of_jobs(s, token):
    seen = json.loads(s.ask(token, "GET", "/v1/cluster?what=qryxstats", {})[1])
    return {part["kind"] for parts in seen.values() for part in parts}


def test_a_job_cannot_leave_its_prefix(site):  # noqa: F811
    site.bucket("pen", "a.1/o.x", "b/o")
    token = ":".join(site.key("pen-key", "--prefix", "pen/a.1/=rw"))  # no role: it cannot even see the cluster
    here = {"tobck": {"name": "pen", "provider": "ais"}}
    for value in ({"template": "a.1"}, {"template": "a.{1..2}/o.x"}, {"template": "*", "prefix": "a.1/"}, {"template": "a.1/{1..2}/../../b/o"},
                  {"objnames": ["b/o"], "template": "a.1/"}, {"template": "a.1/", "Template": "b/"}, {"objnames": ["a.1/o.x", "b/o"]}):
        assert job(site, token, "DELETE", "delete-listrange", "pen", **value) == 403, value
        assert job(site, token, "PUT", "archive", "pen", archname="a.1/s.tar", **here, **value) in (400, 403), value
    assert job(site, token, "POST", "copy-bck", "pen", "?bck_to=ais/@%23/pen/", objnames=["a.1/o.x"], dry_run=True) == 403
    for value in {"prepend": "b/"}, {"ext": {"1/o": "2/o"}}:
        assert job(site, token, "POST", "copy-listrange", "pen", template="a.1/", **here, **value) == 403, value
    assert job(site, token, "POST", "copy-listrange", "pen", objnames=["a.1/o.x"], ext={"x": "y"}, **here) == 200
    assert [o["Key"] for o in site.owner.list_objects_v2(Bucket="pen")["Contents"]] == ["a.1/o.x", "a.1/o.y", "b/o"]
    assert kinds_of_jobs(site, token) == {"copy-listrange"}
    assert site.ask(token, "GET", "/v1/cluster?what=smap")[0] == 403
    assert "no permission for ais://pen/b/o: GET" in site.orlop("cat", "ais://pen/b/o", token=token, check=False).stderr


def test_a_narrow_key_keeps_its_finished_jobs(site):  # noqa: F811
    site.bucket("yard", "a/o", "b/o")
    login = site.member("yara", "--bucket", "yard=rw")
    starter, wider, other = (":".join(site.key("yara", *(f"--prefix=yard/{folder}/=rw" for folder in folders))) for folders in ("a", "ac", "b"))
    assert job(site, starter, "DELETE", "delete-listrange", "yard", template="a/") == 200
    assert "delete-listrange" not in kinds_of_jobs(site, other)
    stop = {"action": "stop", "value": {"kind": "delete-listrange"}}
    status, body = site.ask(other, "PUT", "/v1/cluster", stop)[:2]
    assert status == 403 and "with its own policy" in str(body), body
    until("the job's stored permissions to go", lambda: "delete-listrange" not in kinds_of_jobs(site, wider))
    assert "delete-listrange" in kinds_of_jobs(site, starter) & kinds_of_jobs(site, login)


def test_counts_and_lists_of_a_prefix(site):  # noqa: F811
    site.bucket("counted", "a/o", "b/o")
    token = site.member("connie", "--prefix", "counted/a/=ro")

    def count(path, path_of_result="/v1/buckets/counted"):
        started = site.ask(token, "GET", path, {"action": "summary-bck", "value": {"prefix": "a/" if "counted" in path else ""}})[1].decode()
        message = {"action": "summary-bck", "value": {"uuid": started, "prefix": "a/"}}
        until("the summary", lambda: site.ask(token, "GET", path_of_result, message)[0] == 200)
        return [row["ObjCount"]["obj_count_present"] for row in json.loads(site.ask(token, "GET", path_of_result, message)[1])]

    assert count("/v1/buckets/counted") == ["1"]
    assert count("/v1/buckets") == [], "a count of all buckets is not the prefix's"
    s3 = site.s3(site.key("connie"))
    for key in "a/u", "b/u":
        site.owner.create_multipart_upload(Bucket="counted", Key=key)
    assert [u["Key"] for u in s3.list_multipart_uploads(Bucket="counted", Prefix="a/")["Uploads"]] == ["a/u"]
    assert [v["Key"] for v in s3.list_object_versions(Bucket="counted", Prefix="a/")["Versions"]] == ["a/o"]
    assert refusal(s3.list_multipart_uploads, Bucket="counted") == refusal(s3.list_object_versions, Bucket="counted", Prefix="b/") == DENIED
    top = says("Allow", "s3:ListBucket", "counted", Condition={"StringEquals": {"s3:prefix": ""}})
    assert site.allowed(site.user("toppy", "--policy", site.file(policy(top))), "LIST-OBJECTS", "counted", "")


def test_conditions_see_the_tags_that_a_copy_takes(site):  # noqa: F811
    site.bucket("labels")
    for value in "yes", "no":
        site.owner.put_object(Bucket="labels", Key=value, Tagging="public=" + value)
    deny = says("Deny", "s3:PutObjectTagging", "labels/*", Condition={"StringEquals": {"s3:RequestObjectTag/public": "yes"}})
    token = site.member("lee", "--bucket", "labels=rw", "--policy", site.file(policy(deny)))
    for source, status in ("yes", 403), ("no", 200):
        assert site.ask(token, "PUT", "/s3/labels/copy", **{"x-amz-copy-source": "labels/" + source})[0] == status
        assert site.ask(token, "PUT", f"/v1/objects/labels/{source}?object_to=ais/@%23/labels/copy")[0] == status
        assert site.ask(token, "POST", "/v1/objects/labels/" + source, {"action": "rename-obj", "name": "moved"})[0] == status
        site.owner.put_object(Bucket="labels", Key=source, Tagging="public=" + source)
        assert site.ask(token, "PUT", "/s3/labels/moved?renameObject", **{"x-amz-rename-source": source})[0] == status
    assert job(site, token, "POST", "copy-listrange", "labels", objnames=["yes"], prepend="x", tobck={"name": "labels", "provider": "ais"}) == 403


def test_a_native_copy_sets_no_lock_without_the_right(site):  # noqa: F811
    for name in "locked", "locked2":
        site.owner.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
    site.bucket("unlocked")
    rule = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}}
    site.owner.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=rule)
    site.owner.put_object(Bucket="locked", Key="usual")
    site.owner.put_object(Bucket="locked", Key="held", ObjectLockLegalHoldStatus="ON")
    site.owner.put_object(Bucket="locked", Key="long", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=datetime.datetime(2120, 1, 1))
    writer, keeper = site.member("lou", "--all", "rw"), site.member("kim", "--all", "rw,UPDATE-OBJECT")

    def copy(token, source, to):
        return site.ask(token, "PUT", f"/v1/objects/{source}?object_to=ais/@%23/{to}", resend=False)[0]

    for source in "locked/held", "locked/long":
        assert [copy(writer, source, "locked/copy"), copy(writer, source, "locked2/copy"), copy(keeper, source, "locked2/copy")] == [403, 403, 200]
    assert site.owner.head_object(Bucket="locked2", Key="copy")["ObjectLockRetainUntilDate"].year == 2120
    assert copy(writer, "locked/usual", "locked/copy") == 200
    assert [job(site, t, "POST", "copy-bck", "locked", "?bck_to=ais/@%23/locked2/") for t in (writer, keeper)] == [403, 200]
    assert copy(writer, "locked/long", "unlocked/step") == copy(writer, "unlocked/step", "locked2/step") == 200
    assert "ObjectLockMode" not in site.owner.head_object(Bucket="locked2", Key="step")


def test_a_new_name_lifts_no_restriction(site):  # noqa: F811
    site.bucket("hr", "pay/o")
    site.orlop("role", "add", "staff", "--all", "rw")
    site.orlop("role", "add", "hr-readers", "--bucket", "hr=ro")
    rita = site.user("rita", "--role", "staff", "--role", "hr-readers")

    def refused(*words, token=None):
        return site.orlop("bucket", *words, token=token, check=False).stderr

    assert "user rita has fewer permissions on ais://hr" in refused("mv", "ais://hr", "ais://people")
    site.orlop("role", "set", "hr-readers", "--bucket", "hr,people=ro", "--policy", site.file(policy(says("Deny", "s3:GetObject", "hr/pay/*"))))
    assert "statement 1 of role hr-readers" in refused("mv", "ais://hr", "ais://people")
    mover = site.member("mo", "--all", "rw,MOVE-BUCKET")
    assert "ADMIN" in refused("mv", "--force", "ais://hr", "ais://people", token=mover)
    both = {**says("Deny", "s3:GetObject", ""), "Resource": ["arn:aws:s3:::hr/pay/*", "arn:aws:s3:::people/pay/*"]}
    site.orlop("role", "set", "hr-readers", "--bucket", "hr,people=ro", "--policy", site.file(policy(both)))
    site.orlop("bucket", "mv", "--wait", "ais://hr", "ais://people", token=mover)
    assert not site.allowed(rita, "GET", "people", "pay/o") and not site.allowed(rita, "PUT", "people", "p")
    site.orlop("bucket", "rm", "--force", "ais://people")
    assert "has a Deny for ais://people" in refused("restore", "ais://people", "--as", "ais://everybody")
    site.orlop("bucket", "restore", "ais://people", "--as", "ais://hr")
    site.orlop("bucket", "mv", "--force", "--wait", "ais://hr", "ais://everybody")
    assert site.allowed(rita, "GET", "everybody", "pay/o")


@pytest.fixture(params=["cluster", "node"])
def endless(request, site, tmp_path):  # noqa: F811
    """A site whose bucket `endless` sends each delete to another cluster, slowly, so that a job on many names does not end."""
    with Node(env=NO_KEYS) as far, Node() if request.param == "node" else contextlib.nullcontext() as node:
        s = Site(node.port, folder=tmp_path).close() if node else site
        s.bucket("endless")
        put_behind(s, "endless", far)
        s.orlop("bucket", "props", "set", "ais://@endless/origin", "rate_limit.backend.enabled=true", "rate_limit.backend.interval=1s",
                "rate_limit.backend.max_tokens=20")
        yield s


def test_a_job_stops_when_its_user_loses_the_permission(endless):
    s = endless
    tokens = {name: s.member(name, "--prefix", f"endless/{name}/=rw") for name in ("role", "gone", "ban", "stays")}
    s.member("key", "--prefix", "endless/key/=rw")
    tokens["key"] = ":".join(s.key("key"))
    jobs = {}

    def ended(name):
        done = s.orlop("job", "wait", jobs.pop(name), check=False)
        assert done.returncode == 1, done
        return done.stderr

    try:
        for name, token in tokens.items():
            value = {"template": name + "/{1..9000000}", "num-workers": -1}
            status, body = s.ask(token, "DELETE", "/v1/buckets/endless", {"action": "delete-listrange", "value": value})
            assert status == 200, body
            jobs[name] = body.decode()
        s.orlop("user", "set", "stays", "--password-file", "-", stdin="another word")
        s.orlop("role", "set", "role", "--prefix", "endless/role/=ro")
        s.orlop("user", "rm", "gone")
        s.orlop("s3", "key", "rm", tokens["key"].split(":")[0])
        s.owner.put_bucket_policy(Bucket="endless", Policy=json.dumps(policy(says("Deny", "s3:DeleteObject", "endless/ban/*", Principal="*"))))
        for name, cause in ("role", "DELETE-OBJECT"), ("gone", "user was removed"), ("key", "was deleted"), ("ban", "ais://endless"):
            said = ended(name)
            assert f'user "{name}" may no longer run it' in said and cause in said, said
        s.orlop("job", "stop", jobs["stays"])
        assert "may no longer" not in ended("stays"), "a new password takes no permission away"
    finally:
        for job_id in jobs.values():
            s.orlop("job", "stop", job_id, check=False)

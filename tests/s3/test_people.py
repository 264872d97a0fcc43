"""People of an issuer: names, logins, removals, restores, and the quotas and buckets of teams."""
import base64
import contextlib
import hashlib
import json
import time
import urllib.parse

import pytest
from botocore.exceptions import ClientError

from blackbox.issuer import Issuer
from conftest import refusal
from lib.node import until
from lib.orlop import Cluster, Node, make_cert
from test_identity import add, assume, explain, own_key, reads
from test_teams import DENIED, Site, policy, says

START = int(time.time()) - 1000


@pytest.fixture(scope="module")
def issuer(tmp_path_factory):
    folder = tmp_path_factory.mktemp("issuer")
    pair = make_cert(folder)
    made = Issuer(folder, *pair)
    made.add_key("k")
    made.add_key("spare")  # for `other`, because making a key takes long
    made.cert, made.pair, made.spare = pair[0], pair, made.keys.pop("spare")
    yield made
    made.close()


def id_token(issuer, name, second=0, **claims):
    usual = {"aud": "orlop", "sub": name.encode().hex(), "preferred_username": name, "email": f"{name}@Corp.example", "groups": ["ml"]}
    return issuer.token("k", **{**usual, "iat": START + second, **claims})


def prepare(site, issuer):
    add(site.close(), "corp", issuer)
    site.bucket("data", "o")
    site.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "corp:ml")
    return site


@pytest.fixture(scope="module")
def site(tmp_path_factory, issuer):
    with Cluster(2, 1, copies=1, faults=False) as c:
        c.rebalanced()
        yield prepare(Site(c.proxies[1].port, c.proxies[0].port, tmp_path_factory.mktemp("people")), issuer)


def login(site, bearer):
    status, body = site.ask(None, "POST", "/v1/authn/login", {"token": bearer}, port=site.admin_port)
    assert status == 200, body
    return json.loads(body)["token"]


def rows(site, *words, **how):
    return [json.loads(line) for line in site.orlop("--json", *words, **how).stdout.splitlines()]


def credentials(site, bearer, role="readers"):
    """Creates one of each kind. The returned function gives the set of their results for a read."""
    session = login(site, bearer)
    key = own_key(site, session)
    keys = [key, assume(site, bearer, role), assume(site, session, role), site.sts(key).get_session_token()]
    links = [urllib.parse.urlsplit(site.s3(k).generate_presigned_url("get_object", {"Bucket": "data", "Key": "o"})) for k in keys]
    requests = [(t, "/v1/objects/data/o") for t in (bearer, session, ":".join(key))] + [(None, f"{u.path}?{u.query}") for u in links]
    return lambda: {reads(site, k) for k in keys} | {site.ask(t, "GET", path)[0] == 200 for t, path in requests}


def test_every_credential_follows_its_person(site, issuer):
    work = credentials(site, id_token(issuer, "leo"))
    assert work() == {True}
    site.orlop("user", "disable", "corp:LEO@corp.example")
    assert work() == {False}
    site.orlop("user", "enable", "corp:leo")
    login(site, id_token(issuer, "leo", 1, groups=[]))
    assert work() == {False}
    login(site, id_token(issuer, "leo", 2))
    assert work() == {True}
    assert "revoke" in site.orlop("user", "rm", "corp:leo", "--dry-run").stdout
    site.orlop("user", "rm", "corp:leo")
    later = id_token(issuer, "leo", iat=int(time.time()) + 5)
    assert work() == {False} and "disabled" in explain(site, later)["reason"]
    site.orlop("user", "enable", "corp:leo")
    assert site.allowed(login(site, later), "GET", "data", "o") and work() == {False}


def test_claims_in_policies_follow_too(site, issuer):
    rule = says("Allow", "s3:GetObject", "data/*", Condition={"StringEquals": {"jwt:unit": "lab"}})
    site.orlop("role", "add", "lab", "--group", "corp:staff", "--policy", site.file(policy(rule)))
    work = credentials(site, id_token(issuer, "uma", groups=["staff"], unit="lab"), "lab")
    assert work() == {True}
    login(site, id_token(issuer, "uma", 1, groups=["staff"], unit="sales"))
    assert work() == {False}


def test_names_and_last_use(site, issuer):
    mia = login(site, id_token(issuer, "mia"))
    used, idle = own_key(site, mia), own_key(site, mia)
    assert reads(site, used)
    assert {k["access_key"]: "last_used" in k for k in rows(site, "s3", "key", "ls", "corp:mia")} == {used[0]: True, idle[0]: False}
    record, = (u for u in rows(site, "user", "ls") if u.get("login") == "corp:mia")
    assert (record["id"], record["email"], record["roles"][0]["name"]) == ("corp:6d6961", "mia@Corp.example", "readers") and record["last_used"]
    assert "corp:mia" in site.orlop("rm", "ais://data/o", token=mia, check=False).stderr
    site.orlop("can", "corp:mia", "GET", "ais://data")
    for name in "corp:mai", "crop:mia", "mia":
        assert site.orlop("user", "disable", name, check=False).returncode != 0
    site.orlop("user", "disable", "corp:future", "--unseen")
    assert not explain(site, id_token(issuer, "new", sub="future"))["accepted"]
    warnings = site.orlop("role", "add", "typos", "--group", "corp:lm", "--group", "crop:ml", "--group", "corp:ml").stderr.splitlines()
    assert len(warnings) == 2 and "corp:lm" in warnings[0] and "no issuer" in warnings[1]
    login(site, id_token(issuer, "mia", sub="namesake"))
    assert "several people" in site.orlop("user", "disable", "corp:mia", check=False).stderr


def test_login_needs_only_the_address(site, issuer):
    began, failures = {}, [(503, {})]

    def device(form):
        began.update(form)
        return 200, {"device_code": "d", "user_code": "U", "verification_uri": issuer.url, "interval": 1}

    def token(form):
        proof = base64.urlsafe_b64encode(hashlib.sha256(form["code_verifier"].encode()).digest()).decode().rstrip("=")
        assert proof == began["code_challenge"]
        return failures.pop() if failures else (200, {"id_token": id_token(issuer, "ida")})

    issuer.posts, issuer.more = {"/realm/device": device, "/realm/token": token}, {"code_challenge_methods_supported": ["S256"]}
    site.orlop("issuer", "set", "corp", "--scope", "openid teams", "--public-secret", "known")
    session = site.orlop("login").stdout.strip()
    assert began["scope"] == "openid teams" and issuer.proofs[-1] == "Basic " + base64.b64encode(b"orlop:known").decode()
    assert 11 * 3600 < rows(site, "whoami", token=session)[0]["expires"] - time.time() <= 12 * 3600
    for bearer, more, status in (session, {}, 403), (site.root, {}, 403), ("a.b.c", {}, 401), (id_token(issuer, "ida"), {"expires_in": 10**15}, 400):
        assert site.ask(None, "POST", "/v1/authn/login", {"token": bearer, **more})[0] == status
    site.orlop("logout", "-", stdin=session)
    assert "revoked" in explain(site, session)["reason"]


def test_key_files_and_omitted_groups(site, issuer):
    url = issuer.url + "/no-discovery"
    site.orlop("issuer", "add", "ci", url, "--audience", "orlop", "--client", "", "--groups-claim", "sub",
               "--keys-file", site.file(issuer.answers()["/realm/keys"]))
    site.orlop("role", "add", "build", "--group", "ci:repo:a/b", "--policy", site.file(policy(says("Deny", "s3:*", "data/*"))))
    assert explain(site, issuer.token("k", iss=url, aud="orlop", sub="repo:a/b"))["roles"] == ["build"]
    seen = explain(site, id_token(issuer, "many", groups=None, _claim_names={"groups": "src1"}))
    assert not seen["accepted"] and "too many" in seen["hints"][0]


def test_issuers_with_the_same_url(issuer, tmp_path):
    def keys(name):
        return ["--keys-file", site.file({"keys": [{**own.keys[name]["jwk"], "kid": "same"}]})]

    def bearer(name):
        return own.token(name, "same", aud="orlop", sub="pod", groups=["ml"], iat=START)

    with contextlib.closing(Issuer(tmp_path, *issuer.pair)) as own, Node() as node:
        site = Site(node.port, folder=tmp_path).close()
        site.bucket("data", "o")
        for name in "east", "west", "unknown":
            own.add_key(name)
        for name in "east", "west":
            site.orlop("issuer", "add", name, own.url, "--audience", "orlop", *keys(name))
        for words in (["set", "east", *keys("west")], ["add", "twin", own.url, "--audience", "orlop", *keys("west")],
                      ["add", "twin", own.url, "--audience", "orlop", "--issuer-ca", issuer.cert]):
            assert "different keys" in site.orlop("issuer", *words, check=False).stderr
        site.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "west:ml")
        site.orlop("role", "add", "default", "--bucket", "data=ro", "--group", "ml")
        for name, role in ("east", "default"), ("west", "readers"):
            seen = explain(site, bearer(name))
            assert (seen["user"], seen["groups"], seen["roles"]) == (f"{name}:pod", [f"{name}:ml"], [role])
        assert not explain(site, bearer("unknown"))["accepted"]
        work = credentials(site, bearer("west"))
        assert work() == {True}
        site.orlop("backup", "--all", "--secrets", tmp_path / "backup")
        site.orlop("issuer", "rm", "west")
        assert work() == {False} and explain(site, bearer("east"))["accepted"]
        site.orlop("issuer", "add", "zone", own.url, "--audience", "orlop", *keys("west"))
        done = site.orlop("restore", tmp_path / "backup", "--state", "--revive", "west", check=False)
        assert done.returncode != 0 and "tokens of issuer zone" in done.stderr, done.stderr
        assert explain(site, bearer("west"))["user"] == "zone:pod"


def test_a_token_that_fits_two_issuers(issuer, tmp_path):
    def keys(*jwks):
        return ["--keys-file", site.file({"keys": jwks})]

    with contextlib.closing(Issuer(tmp_path, *issuer.pair)) as own, Node() as node:
        site = Site(node.port, folder=tmp_path).close()
        for name in "east", "west":
            own.add_key(name)
            site.orlop("issuer", "add", name, own.url, "--audience", "orlop", *keys(own.keys[name]["jwk"]))
        east, west = (own.token(name, aud="orlop", sub="pod") for name in ("east", "west"))
        site.orlop("whoami", token=east)
        # Some libraries write the modulus with a leading zero, so the two key files look different.
        jwk = own.keys["east"]["jwk"]
        padded = {**jwk, "n": base64.urlsafe_b64encode(b"\0" + base64.urlsafe_b64decode(jwk["n"] + "==")).decode().rstrip("=")}
        site.orlop("issuer", "set", "west", *keys(own.keys["west"]["jwk"], padded))
        assert "fits two issuers" in explain(site, east)["reason"]
        (tmp_path / "token").touch(0o600)
        (tmp_path / "token").write_text(east)
        for done in site.orlop("whoami", token=east, check=False), site.orlop("logout", tmp_path / "token", check=False):
            assert done.returncode != 0 and "fits two issuers" in done.stderr, done.stderr
        assert explain(site, west)["user"] == "west:pod"
        site.orlop("issuer", "rm", "west")
        assert explain(site, east)["user"] == "east:pod"


def test_a_logout_ends_one_login(site, tmp_path):
    tokens = [site.user("twice"), site.orlop("login", "twice", "--password-file", "-").stdout.strip()]
    assert len({json.loads(base64.urlsafe_b64decode(t.split(".")[1] + "=="))["jti"] for t in tokens}) == 2
    (tmp_path / "token").touch(0o600)
    (tmp_path / "token").write_text(tokens[0])
    site.orlop("logout", tmp_path / "token")
    assert [explain(site, t)["accepted"] for t in tokens] == [False, True]


def test_a_restore_gives_no_group_to_another_provider(issuer, tmp_path):
    def restore():
        return site.orlop("restore", tmp_path / "backup", "--state", check=False)

    def roles(*groups):
        return explain(site, other.token("k", aud="orlop", sub="eve", groups=groups))["roles"]

    (tmp_path / "other").mkdir()
    with contextlib.closing(Issuer(tmp_path / "other", *issuer.pair)) as other:
        other.add_key("k")
        other.cert = issuer.cert
        with Node() as node:
            site = prepare(Site(node.port, folder=tmp_path), issuer)
            site.orlop("backup", "--all", "--secrets", tmp_path / "backup")
        with Node() as node:
            site = Site(node.port, folder=tmp_path).close()
            site.orlop("config", "set", f"auth.oidc.allowed_iss={json.dumps([other.url])}", f"auth.oidc.issuer_ca_bundle={other.cert}")
            site.orlop("role", "add", "bare", "--bucket", "data=rw", "--group", "ml")
            done = restore()
            assert done.returncode != 0 and "group ml of another provider" in done.stderr, done.stderr
            site.orlop("role", "rm", "bare")
            add(site, "own", other)
            restore()  # both issuers were the first of their clusters
            assert "several issuers" in site.orlop("role", "add", "either", "--bucket", "data=rw", "--group", "ml", check=False).stderr
            site.orlop("issuer", "rm", "corp")
            site.orlop("role", "rm", "readers")
            site.orlop("restore", tmp_path / "backup", "--state", "--revive", "readers", check=False)
            assert "readers" in site.orlop("role", "ls").stdout and roles("corp:ml") == []


def test_the_advice_for_another_default_issuer(issuer, tmp_path):
    (tmp_path / "other").mkdir()
    with contextlib.closing(Issuer(tmp_path / "other", *issuer.pair)) as other, Node() as first, Node() as second:
        other.add_key("k")
        other.cert = issuer.cert
        old, new = prepare(Site(first.port), issuer), Site(second.port).close()
        old.orlop("role", "add", "bare", "--bucket", "data=ro", "--group", "plain")
        old.orlop("backup", "--all", "--secrets", tmp_path / "backup")
        add(new, "ext", other)
        add(new, "corp", issuer)
        said = new.orlop("restore", tmp_path / "backup", "--state", check=False).stderr
        assert "default issuer corp" in said and "`orlop issuer rm` there for ext and corp" in said, said
        for name in "ext", "corp":
            new.orlop("issuer", "rm", name)
        new.orlop("restore", tmp_path / "backup", "--state", check=False)
        assert explain(new, id_token(issuer, "mia", groups=["plain"]))["roles"] == ["bare"]


def test_an_acl_names_a_person(site, issuer):
    site.orlop("role", "add", "guests", "--bucket", "elsewhere=ro", "--group", "corp:guests")
    site.bucket("granted", "o")
    person = site.s3(own_key(site, id_token(issuer, "guest", groups=["guests"])))
    where = {"Bucket": "granted", "Key": "o"}
    assert refusal(person.get_object, **where) == DENIED
    assert refusal(site.owner.put_object_acl, **where, GrantRead='id="corp:unknown"') == ("InvalidArgument", 400)
    site.owner.put_object_acl(**where, GrantRead=f'id="corp:{b"guest".hex()}"')
    assert person.get_object(**where)["Body"].read() == b"private"


def test_an_acl_names_a_person_who_has_just_signed_in(site, issuer):
    site.bucket("fresh")
    for i in range(20):
        assert site.ask(id_token(issuer, f"new{i}"), "GET", "/v1/authn/whoami", port=site.admin_port)[0] == 200
        site.owner.put_object(Bucket="fresh", Key=f"o{i}", GrantRead=f'id="corp:{f"new{i}".encode().hex()}"')


@pytest.mark.parametrize("how", ["put", "copy", "object-acl", "bucket-acl", "policy", "variable"])
def test_a_name_with_rights_is_reserved(issuer, tmp_path, how):
    """Neither a local user nor another provider's person gets it, until it is released."""
    def allow(provider):
        site.orlop("config", "set", f"auth.oidc.allowed_iss={json.dumps([provider.url])}", f"auth.oidc.issuer_ca_bundle={issuer.cert}")

    def name_at(provider, sub="ann"):
        return json.loads(site.ask(provider.token("k", aud="orlop", sub=sub), "GET", "/v1/authn/whoami")[1])["user"]

    def grant(name):
        to, where = {"GrantRead": f'id="{name}"'}, {"Bucket": "data", "Key": "o"}
        principal, folder = ({"AWS": name}, "") if how == "policy" else ("*", "${aws:username}/")
        {"put": lambda: site.owner.put_object(**where, **to),
         "copy": lambda: site.owner.copy_object(Bucket="data", Key="copy", CopySource="data/o", **to),
         "object-acl": lambda: site.owner.put_object_acl(**where, **to),
         "bucket-acl": lambda: site.owner.put_bucket_acl(Bucket="data", **to),
         }.get(how, lambda: site.owner.put_bucket_policy(Bucket="data", Policy=json.dumps(policy(
             {**says("Allow", "s3:GetObject", f"data/{folder}*"), "Principal": principal}))))()

    (tmp_path / "other").mkdir()
    with contextlib.closing(Issuer(tmp_path / "other", *issuer.pair)) as other, Node() as node:
        other.add_key("k")
        other.cert = issuer.cert
        site = Site(node.port, folder=tmp_path).close()
        site.bucket("data", "o")
        allow(issuer)
        assert (name_at(issuer), name_at(issuer, "mia")) == ("ann", "mia")
        site.user("mia")  # she has no rights yet
        grant("ann")
        for words in ["user", "add", "ann"], ["s3", "key", "add", "ann", "--yes"]:
            said = site.orlop(*words, check=False).stderr
            assert issuer.url in said and "orlop user release" in said, said
        allow(other)
        assert name_at(other) == f"{other.url}#ann"
        site.orlop("user", "release", issuer.url)
        assert name_at(other) == "ann" and "not reserved" in site.orlop("user", "release", "ann", check=False).stderr

        add(site, "corp", issuer)
        grant(name_at(issuer))
        site.orlop("issuer", "rm", "corp")
        assert "orlop user release 'corp:'" in add(site, "corp", other, check=False).stderr
        assert name_at(other, "corp:ann") == f"{other.url}#corp:ann"
        add(site, "corp", issuer)
        site.orlop("issuer", "rm", "corp")
        site.orlop("user", "release", "corp:")
        add(site, "corp", other)


@pytest.mark.parametrize("verb", ["disable", "rm"])
def test_a_renamed_person_stays_disabled(issuer, tmp_path, verb):
    def allow(*urls):
        site.orlop("config", "set", f"auth.oidc.allowed_iss={json.dumps(urls)}", f"auth.oidc.issuer_ca_bundle={issuer.cert}")

    def accepted():
        return [site.ask(issuer.token("k", aud="orlop", sub=sub), "GET", "/v1/authn/whoami")[0] == 200 for sub in ("leo", "eva", "mia")]

    with Node() as node:
        site = Site(node.port, folder=tmp_path).close()
        allow(issuer.url)
        assert accepted() == [True, True, True]
        site.orlop("user", verb, "leo")
        assert "orlop user release" in site.orlop("user", "add", "leo", check=False).stderr
        allow(f"{issuer.url}/other", issuer.url)
        assert accepted() == [False, True, True]
        site.orlop("user", verb, f"{issuer.url}#eva")
        allow(issuer.url)
        assert accepted() == [False, False, True]
        add(site, "corp", issuer)
        allow()
        assert accepted() == [False, False, True]
        site.orlop("user", verb, "corp:mia")
        site.orlop("issuer", "rm", "corp")
        add(site, "renamed", issuer)
        assert accepted() == [False, False, False]
        site.orlop("user", "enable", "renamed:leo", f"{issuer.url}#eva", "renamed:mia")
        assert accepted() == [True, True, True]


def admits(site, *bearers):
    return [explain(site, bearer)["accepted"] for bearer in bearers]


def allow_issuers(site, ca, *providers):
    site.orlop("config", "set", f"auth.oidc.allowed_iss={json.dumps([p.url for p in providers])}", f"auth.oidc.issuer_ca_bundle={ca}")


@pytest.fixture
def other(issuer, tmp_path):
    (tmp_path / "other").mkdir()
    with contextlib.closing(Issuer(tmp_path / "other", *issuer.pair)) as made:
        made.keys["k"] = {**issuer.spare, "jwk": {**issuer.spare["jwk"], "kid": "k"}}
        made.cert = issuer.cert
        yield made


@pytest.fixture
def alone(tmp_path):
    with Node() as node:
        yield Site(node.port, folder=tmp_path).close()


@pytest.mark.parametrize("claim, then, eva_id", [("sub", "email", "657661"), ("email", "sub", "eva@Corp.example")])
def test_a_disabled_person_stays_out_with_any_name_claim(alone, issuer, claim, then, eva_id):
    leo, eva, mia = (id_token(issuer, name) for name in ("leo", "eva", "mia"))
    add(alone, "corp", issuer, "--name-claim", claim)
    login(alone, leo)
    alone.orlop("user", "disable", "corp:leo")
    alone.orlop("user", "disable", f"corp:{eva_id}", "--unseen")
    assert admits(alone, id_token(issuer, "leo", email="new@Corp.example")) == [False]
    alone.orlop("issuer", "set", "corp", "--name-claim", then)
    assert admits(alone, leo, eva, mia) == [False, False, True]
    for old, new, its_claim in ("corp", "second", claim), ("second", "third", then):
        alone.orlop("issuer", "rm", old)
        add(alone, new, issuer, "--name-claim", its_claim)
        assert admits(alone, leo, eva, mia) == [False, False, True]
    alone.orlop("issuer", "rm", "third")
    allow_issuers(alone, issuer.cert, issuer)
    assert admits(alone, leo, eva, mia) == [False, False, True]
    add(alone, "corp", issuer, "--name-claim", "sub")
    alone.orlop("user", "enable", "corp:6c656f", f"corp:{eva_id}")
    assert admits(alone, leo, eva) == [True, True]


def test_jobs_that_share_a_subject_are_disabled_singly(alone, issuer):
    leo, mia = (issuer.token("k", aud="orlop", sub="repo:main", actor=name) for name in ("ci\\leo", "ci\\mia"))
    add(alone, "corp", issuer, "--name-claim", "actor")
    login(alone, leo)
    alone.orlop("user", "disable", "corp:ci\\leo")
    alone.orlop("issuer", "rm", "corp")
    add(alone, "renamed", issuer)
    assert admits(alone, leo, mia) == [False, True]


def add_with_key(site, name, provider, key):
    site.orlop("issuer", "add", name, provider.url, "--audience", "orlop", "--keys-file", site.file({"keys": [provider.keys[key]["jwk"]]}))


def test_a_disabled_person_of_a_shared_url_stays_out(alone, other):
    for name in "east", "west", "north":
        other.add_key(name)
    east, west, north = (other.token(name, aud="orlop", sub="pod") for name in ("east", "west", "north"))
    add_with_key(alone, "east", other, "east")
    alone.orlop("user", "disable", "east:pod", "--unseen")
    add_with_key(alone, "west", other, "west")
    assert admits(alone, east, west) == [False, True]
    for old, new in ("east", "zone"), ("zone", "east"):
        alone.orlop("issuer", "rm", old)
        add_with_key(alone, new, other, "east")
        assert admits(alone, east, west) == [False, True]
    add_with_key(alone, "north", other, "north")
    alone.orlop("user", "enable", "north:pod")
    assert admits(alone, east, west, north) == [False, True, True]


def test_a_disabled_person_stays_out_where_the_issuer_was_renamed_first(alone, issuer, tmp_path):
    """A failback merges the same documents."""
    add(alone, "corp", issuer)
    alone.bucket("data")
    alone.orlop("backup", "--all", "--secrets", tmp_path / "early")
    alone.orlop("user", "disable", "corp:6c656f", "--unseen")
    alone.orlop("backup", "--all", "--secrets", tmp_path / "late")
    with Node() as node:
        site = Site(node.port, folder=tmp_path).close()
        site.orlop("restore", tmp_path / "early", "--state", check=False)
        site.orlop("issuer", "rm", "corp")
        add(site, "renamed", issuer)
        site.orlop("restore", tmp_path / "late", "--state", check=False)
        assert admits(site, id_token(issuer, "leo"), id_token(issuer, "mia")) == [False, True]


def test_enabling_a_namesake_leaves_a_person_disabled(alone, issuer, other):
    leo, eva, mia = (id_token(issuer, name, sub=name) for name in ("leo", "eva", "mia"))
    allow_issuers(alone, issuer.cert, issuer)
    for name, bearer, verb in ("leo", leo, "rm"), ("eva", eva, "enable"):
        login(alone, bearer)
        for words in ["disable", name], ["release", name], ["add", name], [verb, name]:
            alone.orlop("user", *words)
    alone.orlop("user", "disable", "ann", "--unseen")
    allow_issuers(alone, issuer.cert, other)
    assert explain(alone, id_token(other, "ann", sub="ann"))["user"] == f"{other.url}#ann"
    add(alone, "corp", issuer)
    alone.orlop("user", "disable", "corp:mia", "--unseen")
    alone.orlop("issuer", "rm", "corp")
    add(alone, "corp", other)
    alone.orlop("user", "enable", "corp:mia")
    add(alone, "back", issuer)
    assert admits(alone, leo, eva, mia, id_token(other, "mia", sub="mia")) == [False, False, False, True]


@pytest.mark.parametrize("name", ["corp:ann", "ann"])
@pytest.mark.parametrize("variable", [False, True])
def test_a_policy_that_is_older_than_the_issuer_reserves_names(alone, issuer, other, name, variable):
    alone.bucket("data", "o")
    rule = says("Allow", "s3:GetObject", "data/${aws:username}/*" if variable else "data/*", Principal="*" if variable else {"AWS": name})
    alone.owner.put_bucket_policy(Bucket="data", Policy=json.dumps(policy(rule)))
    if name == "ann":
        allow_issuers(alone, issuer.cert, issuer)
        login(alone, id_token(issuer, "ann", sub="ann"))
        allow_issuers(alone, issuer.cert, other)
        assert explain(alone, id_token(other, "ann", sub="ann"))["user"] == f"{other.url}#ann"
    else:
        add(alone, "corp", issuer)
        login(alone, id_token(issuer, "mia"))
        alone.orlop("issuer", "rm", "corp")
        assert "orlop user release 'corp:'" in add(alone, "corp", other, check=False).stderr


def test_an_issuer_with_new_keys_gets_its_name_back(alone, other):
    other.add_key("next")
    add_with_key(alone, "corp", other, "k")
    alone.bucket("data")
    alone.owner.put_bucket_policy(Bucket="data", Policy=json.dumps(policy(says("Allow", "s3:GetObject", "data/*", Principal={"AWS": "corp:ann"}))))
    alone.orlop("issuer", "set", "corp", "--keys-file", alone.file({"keys": [other.keys["next"]["jwk"]]}))
    alone.orlop("issuer", "rm", "corp")
    add_with_key(alone, "corp", other, "next")


def test_restart_while_the_issuer_is_down(issuer, tmp_path):
    def accepted_after_restart():
        assert node.stop() == 0
        node.start()
        return [explain(site, bearer)["accepted"] for bearer in bearers]

    with Node() as node:
        with contextlib.closing(Issuer(tmp_path, *issuer.pair)) as own:
            own.cert = issuer.cert
            for kid in "withdrawn", "k":
                own.add_key(kid)
            site = prepare(Site(node.port), own)
            bearers = [own.token(kid, aud="orlop") for kid in own.keys]
            assert accepted_after_restart() == [True, True]
            del own.keys["withdrawn"]
            assert accepted_after_restart() == [False, True]
        assert accepted_after_restart() == [False, True]


@pytest.mark.parametrize("kind", ["role", "group"])
def test_teams(site, issuer, kind):
    team = f"team-{kind}"
    site.bucket(team)
    site.orlop("role", "add", team, "--bucket", f"{team}=rw", "--bucket", "data=ro", "--group", f"corp:{team}")
    member, stranger = login(site, id_token(issuer, team, groups=[team])), login(site, id_token(issuer, "sam"))
    holder = f"role:{team}" if kind == "role" else f"group:corp:{team}"
    site.orlop("quota", "set", holder, "--objects", "1")
    assert site.ask(member, "PUT", f"/v1/objects/{team}/a", b"1")[0] == 200
    assert holder.encode() in site.ask(member, "PUT", f"/s3/{team}/b", b"1")[1]
    assert [q["used"]["objects"] for q in rows(site, "quota", "ls", token=member)] == [1] and not rows(site, "quota", "ls", token=stranger)
    for path in "/v1/buckets", "/s3", "/v1/daemon?what=bmd":
        assert [team.encode() in site.ask(t, "GET", path)[1] for t in (member, stranger)] == [True, False], path
    writers = {(one["kind"], one["name"]) for one in rows(site, "can", "PUT", f"ais://{team}")[0]["allowed"] if one["kind"] != "key"}
    assert writers == {("role", team), ("user", f"corp:{team}"), ("user", "root"), ("keys of", "main")}
    assert site.orlop("can", "PUT", f"ais://{team}", token=member, check=False).returncode != 0


def test_a_members_bucket_counts_for_the_role(site):
    site.user("maker", "--admin", "--role", "readers")
    s3 = site.s3(site.key("maker"))
    s3.create_bucket(Bucket="made")
    site.orlop("quota", "set", "role:readers", "--size", "1KiB")
    assert refusal(s3.put_object, Bucket="made", Key="o", Body=bytes(2000))[0] == "QuotaExceeded"
    site.orlop("quota", "rm", "role:readers")
    assert "does not exist" in site.orlop("quota", "set", "role:raeders", "--size", "1KiB", check=False).stderr
    assert "ais://made" in site.orlop("ls", token=site.member("curious", "--sees", "all")).stdout


def test_native_copies_obey_a_block_of_customer_keys(tmp_path):
    (tmp_path / "keys").touch(0o600)
    (tmp_path / "keys").write_text("ab" * 32)
    with Node(args=["--s3-seal-keys", tmp_path / "keys"]) as node:
        site = Site(node.port).close()
        site.bucket("data", "o")
        secret = {"Bucket": "data", "Key": "secret", "SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
        site.owner.put_object(**secret)
        site.owner.put_bucket_encryption(Bucket="data", ServerSideEncryptionConfiguration={"Rules": [
            {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}, "BlockedEncryptionTypes": {"EncryptionType": ["SSE-C"]}}]})
        assert refusal(site.owner.put_object, **secret) == DENIED
        assert "SSE-C" in site.orlop("cp", "ais://data/secret", "ais://data/o", check=False).stderr


def test_restores_respect_removals(tmp_path, issuer):
    def restore(to, backup, *options):
        done = to.orlop("restore", tmp_path / backup, "--state", *options, check=False)
        return done.returncode, done.stderr, [reads(to, key) for key in keys]

    with Node(args=["--audit", tmp_path / "audit.log"]) as first, Node() as second:
        old, new = prepare(Site(first.port), issuer), Site(second.port).close()
        old.user("leaver", "--role", "readers")
        keys = [old.key("leaver"), old.key("root"), own_key(old, id_token(issuer, "eva"))]
        until("the audit log", lambda: '"user":"corp:657661","login":"corp:eva"' in (tmp_path / "audit.log").read_text())
        old.orlop("backup", "--all", "--secrets", tmp_path / "early")
        for words in ["user", "rm", "leaver"], ["s3", "key", "rotate", keys[1][0]], ["issuer", "rm", "corp"]:
            old.orlop(*words)
        old.orlop("backup", "--all", "--secrets", tmp_path / "late")
        code, said, works = restore(old, "early")
        assert (code, works) == (4, [False] * 3) and all(name in said for name in ["user leaver", "issuer corp", *dict(keys)]), said
        assert "user leaver is not in the backup" not in said, said
        assert "no such" in restore(old, "early", "--revive", "laever")[1]
        assert restore(old, "early", "--revive", "leaver", "--revive", keys[0][0])[2] == [True, False, False]

        add(new, "corp", issuer, "--name-claim", "email")
        code, said, works = restore(new, "early")
        assert (code, works) == (4, [True, True, False]) and "does not work" in said, said
        new.orlop("issuer", "set", "corp", "--name-claim", "sub")
        assert reads(new, keys[2])
        assert restore(new, "late")[2] == restore(new, "early")[2] == [False] * 3


def test_a_removed_user_of_an_earlier_release():
    """Each of their passwords looks like another account."""
    def restore(since):
        user = {"authn/user:leaver": {"password": "!", "since": since, "roles": []}}
        status, body = site.ask(site.root, "POST", "/v1/orlop", {"action": "restore-state", "value": {"documents": user}})
        assert status == 200, body
        return json.loads(body)["removed"]

    with Node() as node:
        site = Site(node.port).close()
        assert restore(2) == []
        site.orlop("user", "rm", "leaver")
        assert restore(2) == restore(1) == ["user leaver"]


def test_a_recorded_removal_takes_the_issuers_groups(tmp_path, issuer):
    with Node() as first, Node() as second:
        old, new = prepare(Site(first.port), issuer), Site(second.port).close()
        old.orlop("backup", "--all", "--secrets", tmp_path / "early")
        old.orlop("issuer", "rm", "corp")
        old.orlop("backup", "--all", "--secrets", tmp_path / "late")
        new.orlop("restore", tmp_path / "early", "--state", check=False)
        new.orlop("role", "add", "own", "--bucket", "data=ro", "--group", "corp:team")
        new.orlop("restore", tmp_path / "late", "--state", check=False)
        assert "corp" not in new.orlop("issuer", "ls").stdout + new.orlop("--json", "role", "ls").stdout


def put_policy(site, *rules):
    site.owner.put_bucket_policy(Bucket="data", Policy=json.dumps(policy(*rules)))


def denial(*names):
    return says("Deny", "s3:GetObject", "data/*", Principal={"AWS": list(names)})


@pytest.mark.parametrize("how", ["principal", "arn", "condition", "exception", "role"])
def test_another_issuer_name_lifts_no_denial(alone, issuer, other, how):
    def restrict(*names):
        def unless(effect, operator, **more):
            return says(effect, "s3:GetObject", "data/*", Condition={operator: {"aws:username": list(names)}}, **more)

        if how == "role":
            alone.orlop("role", "set", "limits", "--policy", alone.file(policy(unless("Deny", "StringEquals"))))
        else:
            put_policy(alone, {"principal": denial(*names), "arn": denial(*(f"arn:aws:iam::1:user/staff/{n}" for n in names)),
                               "condition": unless("Deny", "StringLike", Principal="*"),
                               "exception": unless("Allow", "StringNotEquals", Principal={"AWS": "root"})}[how])

    alone.bucket("data", "o")
    alone.orlop("role", "add", "limits")
    add(alone, "acme", issuer)
    restrict("acme:6c656f")
    for _ in range(2):
        alone.orlop("issuer", "rm", "acme")
        said = add(alone, "corp", issuer, check=False).stderr
        assert all(word in said for word in ("role limits" if how == "role" else "ais://data", "corp:6c656f")), said
        add(alone, "acme", issuer)
    alone.orlop("issuer", "rm", "acme")
    add(alone, "unrelated", other)
    restrict("acme:6c656f", "corp:6c656f")
    add(alone, "corp", issuer)
    alone.orlop("issuer", "rm", "corp")
    assert add(alone, "third", issuer, check=False).returncode != 0
    alone.orlop("user", "release", issuer.url)
    add(alone, "third", issuer)


def test_another_name_claim_lifts_no_denial(alone, issuer):
    alone.bucket("data", "o")
    add(alone, "corp", issuer)
    put_policy(alone, denial("corp:6c656f"))
    alone.orlop("issuer", "set", "corp", "--name-claim", "sub")
    said = alone.orlop("issuer", "set", "corp", "--name-claim", "email", check=False).stderr
    assert "ais://data" in said and "corp:6c656f" in said, said
    alone.orlop("issuer", "rm", "corp")
    assert "corp:6c656f" in add(alone, "corp", issuer, "--name-claim", "email", check=False).stderr
    add(alone, "corp", issuer)
    put_policy(alone, says("Deny", "s3:*", "data/*", Principal="*", Condition={"StringLike": {"aws:username": "corp:*"}}))
    alone.orlop("issuer", "set", "corp", "--name-claim", "email")


def test_a_returning_issuer_lifts_no_denial_of_a_group(alone, issuer):
    add(alone, "corp", issuer)
    alone.orlop("role", "add", "limits", "--policy", alone.file(policy(says("Deny", "s3:PutObject", "data/*"))), "--group", "corp:ml")
    alone.orlop("issuer", "rm", "corp")
    said = add(alone, "corp", issuer, check=False).stderr
    assert "role limits" in said and "corp:ml" in said, said
    alone.orlop("role", "set", "limits", "--group", f"{issuer.url}#ml", "--group", "corp:ml")
    add(alone, "corp", issuer)
    alone.orlop("issuer", "rm", "corp")
    assert add(alone, "corp", issuer, check=False).returncode != 0


def test_taking_over_a_configured_issuer_lifts_no_denial(alone, issuer):
    alone.bucket("data", "o")
    allow_issuers(alone, issuer.cert, issuer)
    for name in "leo", f"{issuer.url}#leo":
        put_policy(alone, denial(name))
        assert "corp:leo" in add(alone, "corp", issuer, check=False).stderr
    put_policy(alone, denial("leo"))
    login(alone, id_token(issuer, "leo", sub="leo"))
    allow_issuers(alone, issuer.cert)
    assert "corp:leo" in add(alone, "corp", issuer, check=False).stderr
    allow_issuers(alone, issuer.cert, issuer)
    alone.user("local")
    put_policy(alone, denial("leo", "corp:leo", "local"), says("Allow", "s3:GetObject", "data/*", Principal={"AWS": "mia"}))
    limits = alone.file(policy(says("Deny", "s3:PutObject", "data/*")))
    alone.orlop("role", "add", "limits", "--policy", limits, "--group", f"{issuer.url}#ml")
    assert "corp:ml" in add(alone, "corp", issuer, check=False).stderr
    alone.orlop("role", "set", "limits", "--group", f"{issuer.url}#ml", "--group", "corp:ml", "--group", "staff")
    add(alone, "corp", issuer)


def test_a_new_policy_cannot_use_a_login_name(alone, issuer, tmp_path):
    alone.bucket("data", "o")
    add(alone, "corp", issuer)
    put_policy(alone, denial("corp:leo"))
    login(alone, id_token(issuer, "leo"))
    put_policy(alone, denial("corp:leo"))  # provisioning sends it again at each start
    alone.orlop("backup", "--all", "--secrets", tmp_path / "saved")
    by_condition = says("Deny", "s3:*", "data/*", Principal="*", Condition={"StringEquals": {"aws:username": "corp:leo"}})
    for rule in denial("root", "corp:leo"), denial("arn:aws:iam::1:user/corp:leo@corp.example"), by_condition:
        with pytest.raises(ClientError, match=r"MalformedPolicy.*corp:6c656f"):
            put_policy(alone, rule)
    put_policy(alone, denial("corp:6c656f", "corp:future"))
    alone.owner.delete_bucket_policy(Bucket="data")
    alone.orlop("restore", tmp_path / "saved", "--settings")
    assert "corp:leo" in alone.owner.get_bucket_policy(Bucket="data")["Policy"]


def test_a_login_name_is_disabled_in_advance(alone, issuer):
    zed, eva, mia = (id_token(issuer, name) for name in ("zed", "eva", "mia"))
    add(alone, "corp", issuer)
    assert "--unseen" in alone.orlop("user", "rm", "corp:zed", check=False).stderr
    assert alone.orlop("user", "disable", "corp:zed", check=False).returncode == 3
    alone.orlop("user", "disable", "corp:EVA@corp.example", "--unseen")
    assert admits(alone, zed, eva, mia) == [False, False, True]
    assert alone.orlop("user", "ls").stdout.count("corp:zed") == 1
    alone.orlop("user", "enable", "corp:zed")
    login(alone, id_token(issuer, "first", sub="ida"))
    alone.orlop("user", "disable", "corp:ida")
    assert admits(alone, zed, id_token(issuer, "ida")) == [True, True]


def test_messages_fit_what_ended_the_access(alone, issuer):
    add(alone, "corp", issuer)
    leo, mia = (login(alone, id_token(issuer, name)) for name in ("leo", "mia"))
    key = ":".join(own_key(alone, leo))
    alone.orlop("user", "disable", "corp:leo")
    assert "orlop user enable" in alone.orlop("ls", token=key, check=False).stderr
    alone.orlop("issuer", "rm", "corp")
    assert "issuer was removed" in alone.orlop("ls", token=mia, check=False).stderr
    assert "nobody" not in alone.orlop("user", "ls").stdout


def status(site, bearer, method="GET"):
    return site.ask(bearer, method, "/v1/objects/data/o", b"new" if method == "PUT" else None)[0]


def unless_called(*names):
    return says("Deny", "s3:GetObject", "data/*", Condition={"StringLike": {"aws:username": list(names)}})


def restrict_leo(site, how, user, group, readers="ml"):
    """Leo is in the group "temps", and Mia is not. Both are readers."""
    if how == "principal":
        put_policy(site, denial(user))
    elif how == "condition":
        put_policy(site, {**unless_called(user[:-1] + "*"), "Principal": "*"})
    elif how == "role condition":
        site.orlop("role", "add", "limits", "--policy", site.file(policy(unless_called(user))), "--group", readers)
    elif how == "group":
        site.orlop("role", "add", "limits", "--policy", site.file(policy(says("Deny", "s3:GetObject", "data/*"))), "--group", group)
    else:
        site.orlop("role", "add", "limits", "--group", group)
        put_policy(site, denial("arn:aws:iam::1:role/limits"))


RESTRICTIONS = ["principal", "condition", "role condition", "group", "role principal"]


def leo_and_mia(site, provider):
    leo, mia = id_token(provider, "leo", sub="leo", groups=["ml", "temps"]), id_token(provider, "mia", sub="mia")
    return [status(site, leo), status(site, mia)]


@pytest.mark.parametrize("how", RESTRICTIONS)
def test_the_order_of_configured_issuers_lifts_no_denial(alone, issuer, other, how):
    alone.bucket("data", "o")
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", f"{issuer.url}#ml")
    allow_issuers(alone, issuer.cert, issuer)
    restrict_leo(alone, how, "leo", "temps", f"{issuer.url}#ml")
    allow_issuers(alone, issuer.cert, other, issuer)
    assert leo_and_mia(alone, issuer) == [403, 200]


@pytest.mark.parametrize("how", RESTRICTIONS)
@pytest.mark.parametrize("removal", ["command", "restore"])
def test_an_issuer_that_returns_in_the_configuration_lifts_no_denial(alone, issuer, tmp_path, how, removal):
    with Node() as node:
        first = Site(node.port).close()
        add(first, "corp", issuer)
        first.orlop("backup", "--all", "--secrets", tmp_path / "early")
        first.orlop("issuer", "rm", "corp")
        first.orlop("backup", "--all", "--secrets", tmp_path / "late")
    alone.orlop("restore", tmp_path / "early", "--state", check=False)
    alone.bucket("data", "o")
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "ml")
    restrict_leo(alone, how, "corp:leo", "corp:temps")
    alone.orlop(*(("issuer", "rm", "corp") if removal == "command" else ("restore", tmp_path / "late", "--state")), check=False)
    allow_issuers(alone, issuer.cert, issuer)
    assert leo_and_mia(alone, issuer) == [403, 200]


@pytest.mark.parametrize("how", RESTRICTIONS)
def test_a_restored_issuer_lifts_no_denial(alone, issuer, tmp_path, how):
    """The name "acme" was never reserved."""
    with Node() as node:
        first = Site(node.port).close()
        add(first, "corp", issuer)
        first.orlop("backup", "--all", "--secrets", tmp_path / "saved")
    alone.bucket("data", "o")
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "corp:ml")
    restrict_leo(alone, how, "acme:leo", f"{issuer.url}#temps", "corp:ml")
    alone.orlop("restore", tmp_path / "saved", "--state", check=False)
    assert leo_and_mia(alone, issuer) == [403, 200]


def test_a_former_default_issuer_keeps_its_denials(alone, issuer, other):
    alone.bucket("data", "o")
    add(alone, "corp", issuer)
    restrict_leo(alone, "group", None, "temps")
    alone.orlop("issuer", "rm", "corp")
    add(alone, "corp", issuer)
    alone.orlop("issuer", "rm", "corp")
    add(alone, "partner", other)
    assert "corp:temps" in add(alone, "corp", issuer, check=False).stderr


def test_a_denial_reaches_no_other_provider_bucket_or_action(alone, issuer, other):
    add(alone, "corp", issuer)
    add(alone, "partner", other)
    alone.bucket("data", "o")
    alone.bucket("free", "o")
    alone.orlop("role", "add", "readers", "--bucket", "data=rw", "--bucket", "free=ro", "--group", "corp:ml", "--group", "partner:ml")
    restrict_leo(alone, "group", None, "temps")
    put_policy(alone, denial("corp:leo", "corp:eva"))
    assert leo_and_mia(alone, other) == [200, 200]
    eva = id_token(issuer, "eva")  # the policy has her login name, and is older than her first sign-in
    assert [status(alone, eva), status(alone, eva, "PUT"), alone.ask(eva, "GET", "/v1/objects/free/o")[0]] == [403, 200, 200]
    assert not reads(alone, assume(alone, eva, "readers"))


def test_an_administrator_can_repair_a_denial_of_a_former_name(alone, issuer):
    alone.bucket("data", "o")
    add(alone, "corp", issuer, "--admin-group", "ml")
    put_policy(alone, says("Deny", "s3:*", "data", Principal={"AWS": "acme:leo"}))
    leo = login(alone, id_token(issuer, "leo"))
    assert status(alone, leo) == 403
    said = alone.orlop("can", "corp:leo", "s3:GetObject", "ais://data/o", check=False)
    assert "former name acme:leo" in said.stdout, said
    alone.s3(own_key(alone, leo)).delete_bucket_policy(Bucket="data")
    assert status(alone, leo) == 200


def test_a_role_cannot_use_a_login_name(alone, issuer):
    add(alone, "corp", issuer)
    rules = alone.file(policy(unless_called("corp:leo")))
    alone.orlop("role", "add", "early", "--policy", rules)
    login(alone, id_token(issuer, "leo"))
    alone.orlop("role", "set", "early", "--policy", rules)  # provisioning sends it again at each start
    alone.user("ann")
    for words in ("role", "add", "late"), ("user", "set", "ann"), ("user", "add", "bob"):
        assert "corp:6c656f" in alone.orlop(*words, "--policy", rules, check=False).stderr, words


def test_a_blocked_login_name_is_bound_at_the_first_attempt(alone, issuer):
    add(alone, "corp", issuer)
    said = alone.orlop("user", "disable", "corp:zed", "--unseen")
    assert "by name only" in said.stdout + said.stderr and "by name only" in alone.orlop("user", "ls").stdout
    renamed = id_token(issuer, "other", sub="7a6564")
    assert admits(alone, id_token(issuer, "zed"), renamed, id_token(issuer, "zed", sub="second")) == [False, False, False]
    alone.orlop("user", "enable", "corp:zed")
    assert admits(alone, renamed) == [True]


def test_a_new_user_is_told_what_the_name_has(alone):
    alone.bucket("data", "o")
    alone.user("ann")
    put_policy(alone, says("Allow", "s3:GetObject", "data/*", Principal={"AWS": "ann"}))
    alone.orlop("user", "rm", "ann")
    said = alone.orlop("user", "add", "ann", check=False).stderr
    assert "orlop user release 'ann'" in said and "ais://data" in said, said
    alone.orlop("user", "release", "ann")
    assert "warning" not in alone.orlop("user", "add", "ann").stderr
    assert alone.orlop("user", "add", "bob").stderr == ""


def test_a_first_issuer_says_that_it_is_not_the_default(alone, issuer, other, tmp_path):
    with Node() as node:
        first = Site(node.port).close()
        allow_issuers(first, issuer.cert, issuer)
        first.orlop("role", "add", "readers", "--group", "ml")
        first.orlop("backup", "--all", "--secrets", tmp_path / "saved")
    alone.orlop("restore", tmp_path / "saved", "--state", check=False)
    assert "not the default" in add(alone, "partner", other).stderr


@pytest.mark.parametrize("by", ["command", "configuration"])
def test_groups_without_a_prefix_stay_with_their_issuer(alone, issuer, other, by):
    def use(provider):
        if by == "configuration":
            allow_issuers(alone, issuer.cert, provider)
        else:
            alone.orlop("issuer", "rm", "corp", check=False)
            add(alone, "corp", provider)
        return explain(alone, provider.token("k", aud="orlop", sub="kim", groups=["ml"]))["roles"]

    alone.orlop("role", "add", "readers", "--all", "ro", "--group", "ml")
    assert [use(provider) for provider in (issuer, other, issuer)] == [["readers"], [], ["readers"]]


@pytest.mark.parametrize("by", ["command", "configuration"])
def test_the_issuer_of_the_only_administrators_stays(issuer, other, by):
    with Node() as node:
        site = Site(node.port)
        site.orlop("role", "add", "bosses", "--all", "su", "--group", "boss")
        if by == "command":
            add(site, "corp", issuer, "--admin-group", "root")
        else:
            allow_issuers(site, issuer.cert, issuer)
        site.root = issuer.token("k", aud="orlop", sub="kim", groups=["root"], admin=True)
        site.orlop("config", "set", "auth.client_auth_required=true")
        change = ["issuer", "rm", "corp"] if by == "command" else ["config", "set", f"auth.oidc.allowed_iss={json.dumps([other.url])}"]
        assert "only administrators" in site.orlop(*change, check=False).stderr
        site.user("root", "--admin")
        site.orlop(*change)


def test_an_issuer_from_before_level_8_keeps_its_name(alone, issuer, other):
    """An object's ACL may name one of its people."""
    earlier = {"authn/issuer:corp": {"url": issuer.url, "audience": ["orlop"], "created": 1, "default": True}}
    assert alone.ask(alone.root, "POST", "/v1/orlop", {"action": "restore-state", "value": {"documents": earlier}})[0] == 200
    alone.orlop("issuer", "rm", "corp")
    assert "orlop user release" in add(alone, "corp", other, check=False).stderr
    add(alone, "corp", issuer)


def test_a_restored_denial_cannot_change_its_provider(alone, issuer, other, tmp_path):
    add(alone, "corp", issuer)
    alone.bucket("data", "o")
    put_policy(alone, denial("corp:leo"))
    alone.orlop("backup", "--all", tmp_path / "saved")
    with Node() as node:
        site = Site(node.port).close()
        add(site, "corp", other)
        add(site, "acme", issuer)
        assert "restriction of corp:leo" in site.orlop("restore", tmp_path / "saved", check=False).stderr


def test_a_denial_spares_people_who_share_a_word_with_it(alone, issuer):
    alone.bucket("data", "o")
    add(alone, "corp", issuer)
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "corp:ml")
    put_policy(alone, denial("corp:max", "acme:orlop"))
    people = id_token(issuer, "max"), id_token(issuer, "ida", oid="max"), id_token(issuer, "mm", given_name="Max", family_name="Max")
    assert [status(alone, bearer) for bearer in people] == [403, 403, 200]


def test_a_pattern_for_one_issuer_cannot_restrict_everybody(alone, issuer, other):
    def restrict(*patterns):
        put_policy(alone, {**unless_called(*patterns), "Principal": "*"})

    alone.bucket("data", "o")
    add(alone, "corp", issuer)
    add(alone, "guest-1", other)
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "guest-1:ml", "--group", "corp:ml")
    restrict("guest-1:*", "system:*")
    assert leo_and_mia(alone, issuer) + leo_and_mia(alone, other) == [200, 200, 403, 403]
    restrict("guest-*:*", "repo:*")
    assert leo_and_mia(alone, issuer) + leo_and_mia(alone, other) == [200, 200, 403, 403]
    alone.orlop("issuer", "rm", "guest-1")
    alone.orlop("role", "add", "visitors", "--bucket", "data=ro", "--group", f"{other.url}#ml")
    allow_issuers(alone, other.cert, other)
    assert leo_and_mia(alone, issuer) + leo_and_mia(alone, other) == [200, 200, 403, 403]


def test_a_pattern_for_subjects_restricts_only_those(alone, issuer):
    alone.bucket("data", "o")
    allow_issuers(alone, issuer.cert, issuer)
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "ml")
    put_policy(alone, {**unless_called("repo:*"), "Principal": "*"})
    assert [status(alone, id_token(issuer, "ci", sub=sub)) for sub in ("repo:acme/web", "leo")] == [403, 200]


@pytest.mark.parametrize("where", ["bucket", "role"])
def test_a_restored_pattern_restricts_only_its_provider(alone, issuer, other, tmp_path, where):
    with Node() as node:
        first = Site(node.port, folder=tmp_path).close()
        add(first, "guest", other)
        first.bucket("data", "o")
        if where == "bucket":
            put_policy(first, {**unless_called("guest:*"), "Principal": "*"})
        else:
            first.orlop("role", "add", "limits", "--policy", first.file(policy(unless_called("guest:*"))),
                        "--group", f"{other.url}#ml", "--group", f"{issuer.url}#ml")
        first.orlop("issuer", "rm", "guest")
        first.orlop("backup", "--all", "--secrets", tmp_path / "saved")
    add(alone, "corp", issuer)
    add(alone, "visitors", other)
    alone.orlop("restore", tmp_path / "saved", "--state", check=False)
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "corp:ml", "--group", "visitors:ml")
    assert leo_and_mia(alone, issuer) + leo_and_mia(alone, other) == [200, 200, 403, 403]


@pytest.mark.parametrize("how", RESTRICTIONS)
def test_a_configured_issuer_that_returns_with_a_name_lifts_no_denial(alone, issuer, other, how):
    """Nobody has signed in before."""
    alone.bucket("data", "o")
    allow_issuers(alone, issuer.cert, issuer)
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "corp:ml", "--group", "main:ml")
    restrict_leo(alone, how, "leo", "temps", "corp:ml")
    allow_issuers(alone, issuer.cert)
    add(alone, "main", other)
    add(alone, "corp", issuer)
    assert leo_and_mia(alone, issuer) == [403, 200]


def test_a_restored_group_keeps_its_denial(alone, issuer, other, tmp_path):
    with Node() as node:
        first = Site(node.port, folder=tmp_path).close()
        allow_issuers(first, issuer.cert, issuer)
        restrict_leo(first, "group", None, "temps")
        first.orlop("backup", "--all", "--secrets", tmp_path / "saved")
    alone.bucket("data", "o")
    alone.orlop("restore", tmp_path / "saved", "--state", check=False)
    add(alone, "main", other)
    add(alone, "corp", issuer)
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "corp:ml")
    assert leo_and_mia(alone, issuer) == [403, 200]


def test_the_only_administrators_cannot_remove_their_issuer(issuer, tmp_path):
    with Node() as node:
        site = Site(node.port, folder=tmp_path)
        add(site, "corp", issuer, "--admin-group", "ml")
        site.root = login(site, id_token(issuer, "ada"))
        site.orlop("config", "set", "auth.client_auth_required=true")
        site.user("ann")
        refusal = site.orlop("issuer", "rm", "corp", check=False).stderr
        assert "only administrators" in refusal and "login" not in refusal
        site.user("root", "--admin")
        site.orlop("issuer", "rm", "corp")

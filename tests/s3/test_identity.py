"""Issuers, temporary keys, users' own keys, disabling, and TLS from the configuration."""
import http.client
import json
import ssl
import time

import pytest
from botocore.exceptions import ClientError

from blackbox.issuer import Issuer
from lib import tokens
from lib.node import StartFailed, until
from lib.orlop import Cluster, Node, make_cert
from test_teams import Site, policy, says

KEY = "a secret of more than sixteen characters"


@pytest.fixture(scope="module")
def issuers(tmp_path_factory):
    folder = tmp_path_factory.mktemp("issuers")
    pair = make_cert(folder)
    made = [Issuer(folder, *pair) for _ in range(3)]
    made[0].add_key("k")
    for one in made:
        one.keys, one.cert = made[0].keys, pair[0]
    yield made
    for one in made:
        one.close()


def add(site, name, issuer, *options, **how):
    return site.orlop("issuer", "add", name, issuer.url, "--audience", "orlop", "--issuer-ca", issuer.cert, *options, **how)


def token(issuer, sub="alice", **claims):
    return issuer.token("k", **{"aud": "orlop", "sub": sub, **claims})


@pytest.fixture(scope="module")
def site(tmp_path_factory, issuers):
    """Commands go to a proxy that is not the primary."""
    folder = tmp_path_factory.mktemp("identity")
    with Cluster(2, 1, faults=False) as c:
        c.rebalanced()
        s = Site(c.proxies[1].port, c.proxies[0].port, folder).close()
        s.orlop("config", "set", "auth.signature.method=HS256", f"auth.signature.key={KEY}")
        add(s, "corp", issuers[0], "--admin-group", "ops")
        add(s, "lab", issuers[1], "--name-claim", "email", "--groups-claim", "lab.example.teams")
        s.bucket("data", "o")
        s.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "ml", "--group", "lab:vision")
        yield s


def explain(site, text):
    done = site.orlop("token", "explain", "-", "--json", stdin=text, check=False)
    answer = json.loads(done.stdout)
    assert done.returncode == (not answer["accepted"])
    return answer


def reads(site, key):
    try:
        return site.s3(key).get_object(Bucket="data", Key="o")["Body"].read() == b"private"
    except ClientError as e:
        assert e.response["ResponseMetadata"]["HTTPStatusCode"] in (400, 403)
        return False


def own_key(site, bearer, *words):
    made = json.loads(site.orlop("--json", "s3", "key", *(words or ["add"]), token=bearer).stdout)
    return made["access_key"], made["secret_key"]


def assume(site, bearer, role="readers"):
    return site.sts(("", "")).assume_role_with_web_identity(RoleArn=f"arn:aws:iam::1:role/{role}", RoleSessionName="test", WebIdentityToken=bearer)


def test_names_and_groups_belong_to_their_issuer(site, issuers):
    corp, lab, _ = issuers
    for issuer, claims, roles in ((corp, {"groups": "ml"}, ["readers"]), (corp, {"realm_access": {"roles": ["ml"]}}, ["readers"]),
                                  (corp, {"groups": ["ops"]}, ["Admin"]), (corp, {"groups": ["lab:vision", "vision"]}, []),
                                  (corp, {"admin": True, "orlop_roles": ["Admin"], "orlop_user": True, "clusters": "ours"}, []),
                                  (lab, {"lab.example": {"teams": ["vision"]}}, ["readers"]),
                                  (lab, {"lab.example": {"teams": ["ml", "ops"]}, "groups": ["vision"]}, [])):
        bearer = token(issuer, "root", email="a@lab", **claims)
        seen = explain(site, bearer)
        assert (seen["user"], seen["roles"]) == ("corp:root" if issuer is corp else "lab:a@lab", roles)
        assert site.allowed(bearer, "GET", "data", "o") == bool(roles)
    for namesake in (token(corp, "root"), tokens.token(KEY, "root", orlop_user=True)):
        assert site.ask(namesake, "PUT", "/v1/authn/users/root", {"pass": "taken over"})[0] == 401
        assert site.ask(namesake, "POST", "/v1/orlop", {"action": "add-s3-key", "name": "root"})[0] == 403


def test_refusals_are_explained(site, issuers):
    corp, lab, other = issuers
    for bearer, words in ((token(corp, aud="wiki"), 'aud is "wiki"'), (token(corp, exp=1000), "seconds before"), (token(other), "issuer add"),
                          (token(lab, email="a@lab", email_verified=False), "claim email"), ("opaque", "ID token")):
        seen = explain(site, bearer)
        assert not seen["accepted"] and words in seen["hints"][0]
    assert "certificate" in site.orlop("issuer", "add", "other", other.url, "--audience", "x", check=False).stderr
    assert "already has this URL" in add(site, "twin", corp, check=False).stderr


def test_claims_in_policies(site, issuers):
    home = says("Allow", "s3:*", "data/${jwt:nickname}*", Condition={"ForAnyValue:StringEquals": {"jwt:amr": "mfa"}})
    site.orlop("role", "add", "home", "--group", "corp:staff", "--policy", site.file(policy(home)))
    for nickname, amr, may in (("al", ["pwd", "mfa"], True), ("al", ["pwd"], False), ("", "mfa", False), ("*", "mfa", False)):
        assert site.allowed(token(issuers[0], groups="staff", nickname=nickname, amr=amr), "PUT", "data", "al/f") == may
    site.s3(assume(site, token(issuers[0], groups="staff", nickname="al", amr="mfa"), "home")).put_object(Bucket="data", Key="al/g")


def test_keys_follow_their_source(site, issuers):
    add(site, "short", issuers[2])
    role = ["brief", "--bucket", "data=ro", "--group", "short:ml"]
    site.orlop("role", "add", *role)
    bearer = token(issuers[2], groups=["ml"])
    key = own_key(site, bearer)
    keys = [assume(site, bearer, "brief"), key, site.sts(key).get_session_token()]
    for take, give in ((["role", "set", *role[:3]], ["role", "set", *role]), (["user", "disable", "short:alice"], ["user", "enable", "short:alice"]),
                       (["issuer", "set", "short", "--audience", "x"], ["issuer", "set", "short", "--audience", "orlop"])):
        site.orlop(*take)
        assert not any(reads(site, k) for k in keys), take
        site.orlop(*give)
        assert all(reads(site, k) for k in keys), give
    assert "at most" in site.orlop("s3", "key", "add", "--expires", "9000h", token=bearer, check=False).stderr
    assert site.ask(site.root, "DELETE", "/v1/tokens", {"tokens": [bearer]})[0] == 200
    assert [reads(site, k) for k in keys] == [False, True, True]
    site.orlop("issuer", "rm", "short")
    assert not any(reads(site, k) for k in keys) and "short:" not in site.orlop("role", "ls").stdout


def test_keys_get_the_groups_of_the_newest_token(site, issuers):
    def sign_in(age, **claims):
        bearer = token(issuers[0], "mover", iat=int(time.time()) - age, **claims)
        assert explain(site, bearer)["accepted"]
        return bearer

    first = sign_in(3000, groups=["ml"])
    key = own_key(site, first)
    keys = [assume(site, first), key, site.sts(key).get_session_token()]
    sign_in(2500, azp="another client")
    assert all(reads(site, k) for k in keys)
    sign_in(2000)  # issuers omit an empty claim
    until("the keys to lose the group", lambda: not any(reads(site, k) for k in keys))
    assert not site.allowed(first, "GET", "data", "o") and not reads(site, own_key(site, first))
    sign_in(1000, groups=["ml", "other"])
    until("the keys to regain it", lambda: all(reads(site, k) for k in keys))


def test_an_assumed_role_keeps_other_bucket_rules(site):
    site.orlop("role", "add", "wide", "--all", "rw")
    site.user("intern", "--role", "wide", "--role", "readers")
    key = site.sts(site.key("intern")).assume_role(RoleArn="arn:aws:iam::1:role/wide", RoleSessionName="test")
    assert reads(site, key)
    with pytest.raises(ClientError, match="AccessDenied"):
        site.s3(key).delete_object(Bucket="data", Key="o")


def test_own_buckets_and_keys(site):
    site.bucket("hidden")
    ann, other = site.user("ann", "--prefix", "data/=ro"), site.key("root")
    first = own_key(site, ann)
    assert site.orlop("ls", token=ann).stdout.split() == ["ais://data"]
    assert [b["Name"] for b in site.s3(first).list_buckets()["Buckets"]] == ["data"]
    second = own_key(site, ann, "rotate", first[0], "--grace", "1h")
    third = own_key(site, ann, "rotate", second[0])
    assert [reads(site, k) for k in (first, second, third)] == [True, False, True]
    assert {line.split()[0] for line in site.orlop("s3", "key", "ls", token=ann).stdout.splitlines()} == {first[0], third[0]}
    site.orlop("s3", "key", "disable", third[0])
    for bearer, *words in ((ann, "rm", other[0]), (ann, "rotate", other[0]), (ann, "disable", other[0]), (ann, "add", "root"),
                           (ann, "add", "--access-key", "MINE"), (ann, "enable", third[0]), (":".join(first), "add")):
        assert site.orlop("s3", "key", *words, token=bearer, check=False).returncode != 0, words
    assert not reads(site, third) and reads(site, other)
    site.orlop("s3", "key", "enable", third[0])
    site.orlop("user", "disable", "ann")
    assert not reads(site, third) and "disabled" in explain(site, ann)["reason"]
    assert "disabled" in site.orlop("login", "ann", "--password-file", "-", check=False).stderr
    site.orlop("user", "enable", "ann")
    site.orlop("s3", "key", "rm", first[0], token=ann)
    assert reads(site, third) and not reads(site, first)
    assert "only administrator" in site.orlop("user", "disable", "root", check=False).stderr


def test_issuers_of_the_configuration(tmp_path, issuers):
    first, second, _ = issuers
    with Node() as node:
        site = Site(node.port, folder=tmp_path).close()
        settings = [f"auth.oidc.allowed_iss={json.dumps([first.url, second.url])}", f"auth.oidc.issuer_ca_bundle={first.cert}"]
        site.orlop("config", "set", *settings)
        names = [explain(site, token(*who))["user"] for who in ((first, "al"), (first, "root"), (first, "main"), (second, "al"))]
        assert names == ["al", f"{first.url}#root", f"{first.url}#main", f"{second.url}#al"]
        assert [explain(site, token(first, admin=True, aud=aud))["admin"] for aud in ("orlop", "wiki")] == [True, False]


def test_tls_from_the_configuration(tmp_path):
    (tmp_path / "other").mkdir()
    ours, foreign = make_cert(tmp_path), make_cert(tmp_path / "other")

    def served(pair, method="GET", path="/v1/health", body=None):
        context = ssl.create_default_context(cafile=ours[0])
        if pair:
            context.load_cert_chain(*pair)
        connection = http.client.HTTPSConnection("127.0.0.1", node.port, context=context, timeout=60)
        try:
            connection.request(method, path, body)
            return connection.getresponse().status == 200
        except (ssl.SSLError, ConnectionError):
            return False
        finally:
            connection.close()

    with Node() as node:
        Site(node.port).orlop("config", "set", f"net.http.server_crt={ours[0]}", f"net.http.server_key={ours[1]}",
                              f"net.http.client_ca_tls={ours[0]}", "net.http.use_https=true")
        node.kill()
        with pytest.raises(StartFailed, match="start it again"):
            node.start()
        node.start()
        for mode, admitted in ((2, [False, True, True]), (3, [True, False, True]), (4, [False, False, True])):
            assert served(ours, "PUT", f"/v1/cluster/set-config?net.http.client_auth_tls={mode}")
            assert served(ours, "PUT", "/v1/cluster", '{"action": "reset-config"}')
            node.stop()
            node.start()
            assert [served(pair) for pair in (None, foreign, ours)] == admitted, mode
        node.stop()
        node.args += ["--tls-client-auth", "off"]
        node.start()
        assert served(None)

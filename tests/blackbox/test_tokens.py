"""Bearer tokens: who has none, a bad one, or one for something else."""

import base64
import re
import signal
import socket
import subprocess
import time
from pathlib import Path

import pytest
import requests
from aistore.sdk.errors import AISError

from conftest import IS_ORLOP, sdk_client
from issuer import Issuer, Tunnel
from lib.orlop import BINARY, ROOT, Node, StartFailed, free_port, make_cert, until
from lib.tokens import ADMIN, CLUSTER_RO, RO, RW, b64, sign, token
from wire import Wire

pytestmark = pytest.mark.skipif(not IS_ORLOP, reason="starts a server of its own")
SECRET = "aBitLongSecretKey"
BUCKETS = ("mine", "theirs")


class Guarded:
    """A server that asks for tokens, and who talks to it."""

    def __init__(self, url):
        self.url = url
        self.admin = token(SECRET, "root", admin=True)
        self.uuid = self.wire(self.admin).request("GET", "/v1/daemon", params={"what": "smap"}).json()["uuid"]

    def wire(self, t=None):
        w = Wire(self.url)
        if t:
            w.session.headers["Authorization"] = f"Bearer {t}"
        return w

    def token(self, **more):
        return token(SECRET, uuid=self.uuid, **more)

    def sdk(self, t):
        return sdk_client(self.url, token=t)


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    key = tmp_path_factory.mktemp("key") / "token"
    key.write_text(SECRET + "\n")
    key.chmod(0o600)
    with Node(args=["--token-key", key]) as srv:
        g = Guarded(srv.url)
        for name in BUCKETS:
            assert g.wire(g.admin).bucket("POST", name, "create-bck").status_code == 200
            assert g.wire(g.admin).obj("PUT", name, "o", data=b"content").status_code == 200
        yield g
    log = srv.log()
    assert SECRET not in log and g.admin not in log and g.admin.split(".")[2] not in log


def test_sdk(guarded):
    user = guarded.sdk(guarded.token(cluster=CLUSTER_RO, buckets={"mine": RW}))
    mine = user.bucket("mine")
    mine.object("new").get_writer().put_content(b"by the SDK")
    assert mine.object("new").get_reader().read_all() == b"by the SDK"
    assert "new" in [e.name for e in mine.list_all_objects()]
    assert {b.name for b in user.cluster().list_buckets()} >= set(BUCKETS)
    for forbidden in (lambda: user.bucket("theirs").object("o").get_reader().read_all(), lambda: user.bucket("another").create(), lambda: mine.delete()):
        with pytest.raises(AISError) as e:
            forbidden()
        assert e.value.status_code == 403


def test_read_only(guarded):
    user = guarded.wire(guarded.token(buckets={"mine": RO}))
    for _ in range(3):  # by a worker, then on the loop
        assert user.obj("GET", "mine", "o").content == b"content"
        assert user.obj("PUT", "mine", "o", data=b"x").status_code == 403
    assert user.obj("HEAD", "mine", "o").status_code == 200
    assert user.names("mine")
    assert user.obj("DELETE", "mine", "o").status_code == 403
    assert user.obj("PUT", "mine", "o?append_type=append", data=b"x").status_code == 403
    assert user.obj("PUT", "mine", "o", params={"object_to": "ais/@#/mine/copy"}).status_code == 403
    assert user.set_props("mine", {"checksum": {"type": "md5"}}).status_code == 403
    assert user.request("GET", "/v1/buckets", json={"action": "list"}).status_code == 403


def test_copy_wants_both(guarded):
    reader = guarded.wire(guarded.token(buckets={"mine": RW, "theirs": RO}))
    assert reader.obj("PUT", "theirs", "o", params={"object_to": "ais/@#/mine/copy"}).status_code == 200
    assert reader.obj("PUT", "mine", "o", params={"object_to": "ais/@#/theirs/copy"}).status_code == 403
    for to, status in (("mine", 403), ("theirs", 403), ("fresh", 403)):
        r = guarded.wire(guarded.token(buckets={"theirs": RO})).bucket("POST", "theirs", "copy-bck", {}, params={"bck_to": f"ais/@#/{to}/"})
        assert r.status_code == (status if to != "theirs" else r.status_code) and r.status_code >= 400
    batch = {"in": [{"objname": "o", "bucket": "theirs"}, {"objname": "o", "bucket": "mine"}], "strm": True}
    assert reader.request("GET", "/v1/ml/moss/mine", json=batch).status_code == 200
    assert guarded.wire(guarded.token(buckets={"mine": RO})).request("GET", "/v1/ml/moss/mine", json=batch).status_code == 403


def test_bad_tokens(guarded):
    claims = {"sub": "root", "exp": int(time.time()) + 600, "admin": True}
    bad = {
        "none": None,
        "expired": token(SECRET, admin=True, lives=-31),
        "early": token(SECRET, admin=True, nbf=int(time.time()) + 600),
        "another key": token(SECRET + "x", admin=True),
        "alg none": sign(SECRET, {"alg": "none"}, claims),
        "no signature": guarded.admin.rsplit(".", 1)[0] + ".",
        "no exp": sign(SECRET, {"alg": "HS256"}, {"sub": "root", "admin": True}),
        "no sub": sign(SECRET, {"alg": "HS256"}, {**claims, "sub": ""}),
        "text": "abc",
    }
    for what, t in bad.items():
        w = guarded.wire(t)
        for r in (w.obj("GET", "mine", "o"), w.obj("PUT", "mine", "o", data=b"x"), w.request("GET", "/v1/daemon?what=smap"), w.request("POST", "/v1/tokens")):
            assert r.status_code == 401, (what, r.url, r.status_code)
            assert r.json()["status"] == 401 and (t is None or t not in r.text)
    assert guarded.wire(token(SECRET, admin=True, lives=-20)).obj("GET", "mine", "o").status_code == 200  # clocks differ

    def about_to_expire():
        w = guarded.wire(guarded.token(buckets={"mine": RO}, lives=-28))
        return w.obj("GET", "mine", "o").status_code == 200 and w

    again = until("a request in a token's last two seconds", about_to_expire)
    time.sleep(2.5)
    assert again.obj("GET", "mine", "o").status_code == 401  # although it was remembered


def test_another_cluster(guarded):
    there = guarded.wire(token(SECRET, uuid="elsewhere", cluster=ADMIN, buckets={"mine": ADMIN}))
    assert there.obj("GET", "mine", "o").status_code == 403
    anywhere = guarded.wire(token(SECRET, uuid="", cluster=RO))
    assert anywhere.obj("GET", "mine", "o").status_code == 200


def routes():
    """(method, resource, action) of every row of the tables in the source."""
    text = "".join(f.read_text() for f in (ROOT / "src/api").rglob("*.c") if not f.name.endswith("_test.c"))
    rows = re.findall(r'\{ HTTP_(\w+), "(\w+)", (?:NULL|"([\w-]+)"),', text)
    assert len(rows) > 60
    return sorted({r for r in rows if r[1] not in ("health", "metrics", "authn") and r[:2] != ("DELETE", "daemon") and r[2] != "find-bck"})  # the last two are for other nodes; test_authn.py has "authn"


def test_no_route_lets_everybody_in(guarded):
    """Who has no token gets nowhere; a good one without any permission does nothing."""
    nobody, without = guarded.wire(guarded.token()), guarded.wire()
    below = {"objects": ["mine/o"], "buckets": ["", "mine"], "ml": ["moss/mine"], "orlop": ["cluster", "s3-keys", "members/x"], "daemon": ["", "mountpaths"],
             "settings": ["mine"], "replication": ["mine"], "versions": ["mine"], "etl": ["name"], "replicated": ["mine"]}
    # These handlers derive the permission from the request, so the request has to be valid.
    valid = {"settings": ({"name": "tags"}, {"name": "tags", "value": {"TagSet": []}}),
             "versions": ({"object": "o", "version": "null"}, {}), "stop": ({}, {"value": {"Kind": "rebalance"}})}
    sort = {"input_bck": {"name": "mine"}, "input_extension": ".tar", "input_format": {"template": "in-{0..1}"},
            "output_format": "out-{0..9}", "output_shard_size": "1MB"}
    # Every user may list the ETLs that they can apply, but this node has ETL disabled.
    assert (without.request("GET", "/v1/etl").status_code, nobody.request("GET", "/v1/etl").status_code) == (401, 501)
    for method, resource, action in routes():
        if (method, resource) == ("POST", "gateways"):  # A gateway has no credentials; see tests/gateway/test_reports.py.
            continue
        if resource == "pages":  # The next test has these, because each PUT of a page is judged by itself.
            continue
        for path in below.get(resource, [""]):
            where = f"/v1/{resource}/{path}".rstrip("/")
            body = {"action": action, "name": "mine", "value": {}, "in": [{"objname": "o"}], "tokens": []}
            params, fields = valid.get(action) or valid.get(resource, ({"what": "smap"}, {}))
            body = sort if (method, resource) == ("POST", "sort") else body | fields
            r = without.request(method, where, params=params, json=body)
            assert r.status_code == 401, (method, where, action, r.status_code, r.text)
            r = nobody.request(method, where, params=params, json=body)
            judged_by_handler = (400, 403) if (method, resource) == ("GET", "buckets") else (403,)
            assert r.status_code in ((200,) if (method, resource) == ("POST", "tokens") else judged_by_handler), (method, where, action, r.status_code, r.text)
    assert guarded.wire(guarded.admin).bucket("POST", "mine", "find-bck").status_code == 400
    assert without.request("GET", "/v1/health").status_code == 200
    assert without.request("GET", "/metrics").status_code == 200
    assert guarded.wire(guarded.admin).obj("GET", "mine", "o").content == b"content"


def test_no_page_lets_everybody_in(guarded):
    admin, nobody, without = guarded.wire(guarded.admin), guarded.wire(guarded.token()), guarded.wire()
    head = b"PUT /v1/objects/mine/paged HTTP/1.1\r\nHost: page\r\nContent-Length: 1\r\n\r\n"
    target = re.search(r"Orlop-Target: (\S+)", admin.request("POST", "/v1/pages", data=head).text)[1]
    requests = {"POST": ("/v1/pages", head), "PUT": (f"/v1/pages?tid={target}", head + b"x")}
    assert {method for method, resource, _ in routes() if resource == "pages"} == set(requests)
    for method, (where, body) in requests.items():
        assert without.request(method, where, data=body).status_code == 401, method
        r = nobody.request(method, where, data=body)
        assert r.status_code == 200 and r.text.startswith("HTTP/1.1 403"), (method, r.status_code, r.text)
    assert admin.obj("HEAD", "mine", "paged").status_code == 404
    where, body = requests["PUT"]
    assert admin.request("PUT", where, data=body).text.startswith("HTTP/1.1 200")
    assert admin.obj("DELETE", "mine", "paged").status_code == 200


def test_revoked(guarded):
    t = guarded.token(buckets={"mine": RO})
    user, admin = guarded.wire(t), guarded.wire(guarded.admin)
    assert user.obj("GET", "mine", "o").status_code == 200
    assert user.request("POST", "/v1/tokens").status_code == 200
    assert user.request("DELETE", "/v1/tokens", json={"tokens": [guarded.admin]}).status_code == 403
    assert admin.request("DELETE", "/v1/tokens", json={"tokens": [t, "no token"], "version": "1"}).status_code == 200
    for r in (user.obj("GET", "mine", "o"), user.request("POST", "/v1/tokens")):
        assert r.status_code == 401 and "revoked" in r.json()["message"]


def test_counted(guarded):
    def count(name):
        text = requests.get(guarded.url + "/metrics", timeout=10).text
        return next(int(line.split()[-1]) for line in text.splitlines() if line.startswith(f"ais_proxy_{name}_count"))

    names = ("auth_total", "auth_success", "auth_fail", "auth_notoken", "auth_invalidtoken", "auth_expiredtoken", "acl_denied")
    before = [count(n) for n in names]
    guarded.wire(guarded.admin).obj("GET", "mine", "o")
    guarded.wire(guarded.token(buckets={"mine": RO})).obj("DELETE", "mine", "o")
    guarded.wire().obj("GET", "mine", "o")
    guarded.wire("x.y.z").obj("GET", "mine", "o")
    guarded.wire(token(SECRET, lives=-600)).obj("GET", "mine", "o")
    assert [count(n) - b for n, b in zip(names, before)] == [5, 2, 3, 1, 1, 1, 1]


def test_switched_on_at_run_time():
    with Node() as srv:
        g = Wire(srv.url)

        def set_config(t=None, **options):
            headers = {"Authorization": f"Bearer {t}"} if t else {}
            return g.request("PUT", "/v1/cluster/set-config", params={f"auth.{k.replace('__', '.')}": v for k, v in options.items()}, headers=headers)

        admin = token(SECRET, admin=True)
        assert g.request("POST", "/v1/tokens", headers={"Authorization": f"Bearer {admin}"}).status_code == 401  # there is no key
        assert set_config(admin, client_auth_required="true").status_code == 400
        assert set_config(signature__key=SECRET, signature__method="HS256").status_code == 200
        assert set_config(client_auth_required="true").status_code == 401
        assert set_config(token(SECRET, uuid="", cluster=ADMIN), client_auth_required="true").status_code == 401  # not an administrator by claim
        assert set_config(token(SECRET + "x", admin=True), client_auth_required="true").status_code == 401
        assert g.request("GET", "/v1/daemon?what=smap").status_code == 200
        assert set_config(admin, client_auth_required="true").status_code == 200
        assert g.request("GET", "/v1/daemon?what=smap").status_code == 401
        config = g.request("GET", "/v1/cluster?what=cluster_config", headers={"Authorization": f"Bearer {admin}"}).json()
        assert config["auth"]["client_auth_required"] and config["auth"]["signature"]["key"] == "**********"
        assert set_config(admin, signature__key="short").status_code == 400  # nobody could get in again
        assert set_config(admin, signature__key=SECRET + "2").status_code == 200
        assert set_config(admin, client_auth_required="false").status_code == 401  # a token of the old key
        assert srv.stop() == 0 and SECRET not in srv.log()
        srv.start()
        g = Wire(srv.url)
        assert g.request("GET", "/v1/daemon?what=smap").status_code == 401
        assert set_config(token(SECRET + "2", admin=True), client_auth_required="false").status_code == 200
        assert g.request("GET", "/v1/daemon?what=smap").status_code == 200
        assert SECRET not in srv.log()


def test_beyond_loopback(tmp_path):
    key = tmp_path / "key"
    key.write_text(SECRET)
    key.chmod(0o644)
    srv = Node(args=["--listen", "0.0.0.0:0", "--token-key", key])
    with pytest.raises(StartFailed, match="--token-key"):
        srv.start()  # everybody can read the key
    key.chmod(0o600)
    with srv:
        assert requests.get(srv.url + "/v1/daemon?what=smap", timeout=10).status_code == 401


def test_https_and_a_new_key(tmp_path, monkeypatch):
    """The SDK over https asks first where to send an upload, without its bytes: that answer can not wait for them."""
    cert, tls_key = make_cert(tmp_path)
    key = tmp_path / "token.key"
    key.write_text(SECRET)
    key.chmod(0o600)
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(cert))
    with Node(args=["--tls-cert", cert, "--tls-key", tls_key, "--token-key", key, "--cluster-listen", f"127.0.0.1:{free_port()}", "--init"]) as srv:
        old, new = (sdk_client(srv.url, ca_cert=str(cert), token=token(s, admin=True)) for s in (SECRET, SECRET + "2"))
        old.bucket("b").create()
        for i in range(3):
            old.bucket("b").object("o").get_writer().put_content(b"x" * 100_000 * i)
            assert old.bucket("b").object("o").get_reader().read_all() == b"x" * 100_000 * i
        with pytest.raises(AISError):
            new.bucket("b").object("o").get_writer().put_content(b"x")
        key.write_text("short")
        srv.proc.send_signal(signal.SIGHUP)
        until("the log to tell", lambda: "the previous key stays in use" in srv.log())
        assert old.bucket("b").object("o").get_reader().read_all() == b"x" * 200_000
        key.write_text(SECRET + "2")
        srv.proc.send_signal(signal.SIGHUP)
        until("the key to be read again", lambda: srv.log().count("reloaded") == 2)
        new.bucket("b").object("o").get_writer().put_content(b"new")
        with pytest.raises(AISError):
            old.bucket("b").object("o").get_reader().read_all()


def test_issuer_with_keys_of_its_own(tmp_path):
    cert, tls_key = make_cert(tmp_path)
    issuer = Issuer(tmp_path, cert, tls_key)
    issuer.add_key("first", shared=True)
    with Node() as srv:
        g = Wire(srv.url)

        def set_config(t=None, **options):
            headers = {"Authorization": f"Bearer {t}"} if t else {}
            return g.request("PUT", "/v1/cluster/set-config", params={f"auth.{k.replace('__', '.')}": v for k, v in options.items()}, headers=headers).status_code

        def status(t):
            return g.request("GET", "/v1/daemon?what=smap", headers={"Authorization": f"Bearer {t}"}).status_code

        admin = issuer.token("first", admin=True)
        assert set_config(oidc__allowed_iss=f"[{issuer.url}]", oidc__issuer_ca_bundle=str(cert), oidc__jwks_cache__min_rotation_refresh="1s") == 200
        assert set_config(client_auth_required="true") == 401
        assert set_config(issuer.token("first"), client_auth_required="true") == 401
        assert set_config(admin, client_auth_required="true") == 200
        assert status(admin) == 200 and status(issuer.token("first")) == 403
        assert status(issuer.token("first", iss=issuer.url + "/")) == 401
        assert status(issuer.token("first", iss="https://elsewhere.example")) == 401
        assert status(token(SECRET, admin=True, iss=issuer.url)) == 401
        issuer.add_key("second", shared=True)
        assert status(issuer.token("second", named="first", admin=True)) == 401
        until("the new key", lambda: status(issuer.token("second", admin=True)) == 200)  # fetched again, but not at each request
        fetched = len(issuer.asked)
        for _ in range(20):
            assert status(issuer.token("second", admin=True)) == 200
            assert status(issuer.token("second", named="third", admin=True)) == 401
        assert len(issuer.asked) - fetched <= 20
        issuer.close()
        assert status(issuer.token("first", admin=True)) == 200  # the keys that are known stay good
        text = requests.get(srv.url + "/metrics", timeout=10).text
        assert re.search(r"auth_invalidiss_count\S+ 2\n", text) and re.search(r"auth_invalidkid_count\S+ [1-9]", text)


def trusting(srv, issuer, cert):
    """Makes the node require the issuer's tokens, and returns a function from a token to the status that it gets."""
    g = Wire(srv.url)
    for options in ({"auth.oidc.allowed_iss": f"[{issuer.url}]", "auth.oidc.issuer_ca_bundle": str(cert)}, {"auth.client_auth_required": "true"}):
        r = g.request("PUT", "/v1/cluster/set-config", params=options, headers={"Authorization": f"Bearer {issuer.token('first', admin=True)}"})
        assert r.status_code == 200, r.text
    return lambda t: g.request("GET", "/v1/daemon?what=smap", headers={"Authorization": f"Bearer {t}"}).status_code


def test_issuer_algorithms(tmp_path):
    cert, tls_key = make_cert(tmp_path)
    issuer = Issuer(tmp_path, cert, tls_key)
    issuer.add_key("first", shared=True)
    first = issuer.keys.pop("first")
    variants = {"twin": {"alg": "PS256", "kid": "first"}, "first": {}, "PS384": {"alg": "PS384"}, "PS512": {"alg": "PS512"},
                "odd": {"alg": "XY1"}, "enc": {"use": "enc"}, "weak": {"n": b64(b"\xff" * 128)}}
    issuer.keys = {kid: {**first, "jwk": {**first["jwk"], "kid": kid, **more}} for kid, more in variants.items()}
    with Node() as srv:
        status = trusting(srv, issuer, cert)
        for kid, alg in (("first", "RS256"), ("first", "PS256"), ("PS384", "PS384"), ("PS512", "PS512")):
            assert status(issuer.token(kid, alg=alg, admin=True)) == 200, alg
        assert status(issuer.token("PS384", alg="RS384", admin=True)) == 401
        signature = issuer.token("first", alg="PS256").rpartition(".")[2]
        assert status(issuer.token("first", alg="PS256", admin=True).rpartition(".")[0] + "." + signature) == 401
        for kid, reason in (("odd", "XY1"), ("enc", "not for signatures"), ("weak", "too weak")):
            until(f"the log names {kid}", lambda k=kid, r=reason: re.search(f'key "{k}" of issuer .* is skipped.*{r}', srv.log()))
    issuer.close()


@pytest.mark.parametrize("way", ["proxy", "excepted", "refused"])
def test_issuer_behind_a_proxy(tmp_path, way):
    cert, tls_key = make_cert(tmp_path)
    issuer = Issuer(tmp_path, cert, tls_key)
    issuer.add_key("first", shared=True)
    with Tunnel(issuer) as tunnel, Node(env={"https_proxy": tunnel.url, "no_proxy": "127.0.0.1" if way == "excepted" else "other.example"}) as srv:
        tunnel.refuses = way == "refused"
        assert trusting(srv, issuer, cert)(issuer.token("first", admin=True)) == 200
        assert bool(tunnel.heads) == (way != "excepted")
        assert all(head.startswith(b"CONNECT ") and base64.b64encode(b"me:secret") in head for head in tunnel.heads)
        until("the warning", lambda: ("add it to NO_PROXY" in srv.log()) == tunnel.refuses)
    issuer.close()


def test_issuers_as_they_are(tmp_path):
    """What providers do and the first one above does not: authentik's address of keys ends in '/', others' has a query;
    Cognito's key ids are base64; some have one key without a name. Groups are roles here."""
    cert, tls_key = make_cert(tmp_path)
    shapes = (("/keys/", "a"), ("/keys?p=b2c_signin", "a"), ("/keys", "Ab1+/cD2="), ("/keys", None))
    signer = replaced = None
    with Node() as srv:
        g = Wire(srv.url)
        rule = {"id": "", "perm": str(CLUSTER_RO)}
        role = {"name": "seers", "desc": "", "clusters": [rule], "buckets": [], "groups": ["ml", "ops"]}
        assert g.request("POST", "/v1/authn/roles", json=role).status_code == 200
        for place, kid in shapes:
            issuer = Issuer(tmp_path, cert, tls_key)
            if signer is None:
                issuer.add_key("signer", shared=True)
                signer = issuer.keys["signer"]
            issuer.keys["signer"] = {**signer, "jwk": dict(signer["jwk"])}
            if kid:
                issuer.keys["signer"]["jwk"]["kid"] = kid
            else:
                del issuer.keys["signer"]["jwk"]["kid"]
            issuer.answers = lambda i=issuer, p=place: {
                "/realm/.well-known/openid-configuration": {"issuer": i.url, "jwks_uri": i.url + p}, "/realm" + p: {"keys": [i.keys["signer"]["jwk"]]}}

            def status(i=issuer, named=kid, **claims):
                t = i.token("signer", named=named, **claims)
                return g.request("GET", "/v1/daemon?what=smap", headers={"Authorization": f"Bearer {t}"}).status_code

            options = {"auth.oidc.allowed_iss": f"[{issuer.url}]", "auth.oidc.issuer_ca_bundle": str(cert), "auth.client_auth_required": "false"}
            admin = {"Authorization": f"Bearer {issuer.token('signer', named=kid, admin=True)}"}
            before = {"Authorization": f"Bearer {last}"} if (last := getattr(g, "last", None)) else {}
            assert g.request("PUT", "/v1/cluster/set-config", params=options, headers=before).status_code == 200
            assert g.request("PUT", "/v1/cluster/set-config", params={"auth.client_auth_required": "true"}, headers=admin).status_code == 200, (place, kid)
            g.last = admin["Authorization"].split()[1]
            if replaced:  # The role's groups stay with the previous issuer until they are released.
                assert status(groups=["ml"]) == 403
                assert g.request("POST", "/v1/authn/release", json={"name": replaced.url}, headers=admin).status_code == 200
            replaced = issuer
            assert status(admin=True) == 200 and status() == 403
            assert status(groups=["ml"]) == 200 and status(**{"cognito:groups": ["x", "ops"]}) == 200 and status(groups=["x"]) == 403


def test_refused_before_the_body(guarded):
    """Who may not ask does not make the server hold a large message."""
    host, port = guarded.url.split("//")[1].split(":")
    for line, head in (("POST /v1/buckets/b", ""), ("PUT /v1/objects/mine/o", ""), ("PUT /v1/objects/mine/o", "Authorization: Bearer a.b.c\r\n")):
        with socket.create_connection((host, int(port)), timeout=10) as s:
            s.sendall(f"{line} HTTP/1.1\r\nHost: x\r\n{head}Content-Length: 50000000\r\n\r\n".encode())
            assert s.recv(4096).startswith(b"HTTP/1.1 401 "), line


def test_another_signature_of_a_revoked_token(tmp_path):
    """Of an ECDSA signature (r, s) anybody can make (r, n - s), which is as good."""
    private, public, orlop = tmp_path / "private", tmp_path / "public", Path(BINARY).parent / "orlop"
    if not orlop.exists():
        pytest.skip("needs the command")
    subprocess.run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", private], check=True, capture_output=True)
    subprocess.run(["openssl", "pkey", "-in", private, "-pubout", "-out", public], check=True, capture_output=True)
    public.chmod(0o600)
    with Node(args=["--token-key", public]) as srv:
        def make():
            return subprocess.run([orlop, "token", "make", "--key", private, "--user", "root", "--admin"], check=True, capture_output=True, text=True).stdout.strip()

        def status(t):
            return requests.get(srv.url + "/v1/daemon?what=smap", headers={"Authorization": f"Bearer {t}"}, timeout=10).status_code

        t = make()
        text, sig = t.rsplit(".", 1)
        raw = base64.urlsafe_b64decode(sig + "==")
        order = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
        other = text + "." + b64(raw[:32] + (order - int.from_bytes(raw[32:], "big")).to_bytes(32, "big"))
        assert status(t) == status(other) == 200
        assert requests.delete(srv.url + "/v1/tokens", json={"tokens": [t]}, headers={"Authorization": f"Bearer {t}"}, timeout=10).status_code == 200
        assert status(t) == status(other) == 401
        time.sleep(1.1)  # another one has another time
        assert status(make()) == 200

"""Users and roles: the AuthN wire on a port of its own, by the SDK and by plain HTTP."""

import base64
import json
import time

import pytest
from aistore.sdk import AuthNClient, Client
from aistore.sdk.authn.access_attr import AccessAttr
from aistore.sdk.authn.errors import (
    ErrClusterAlreadyRegistered,
    ErrRoleNotFound,
    ErrUserAlreadyExists,
    ErrUserInvalidCredentials,
    ErrUserNotFound,
)
from aistore.sdk.errors import AISError

from conftest import IS_ORLOP
from lib.orlop import PATIENCE, Node, free_port
from lib.signer import Request
from wire import Wire

pytestmark = pytest.mark.skipif(not IS_ORLOP, reason="starts a server of its own")
PASSWORD = "the first password"
DAY, MINUTE = 24 * 3600, 60


class Patient(Wire):
    """Keys and passwords take CPU, of which a busy machine has little."""

    def request(self, method, path, **kw):
        return super().request(method, path, **{"timeout": 2 * PATIENCE, **kw})


class Guarded:
    """A node whose users are its own, and who asks everybody."""

    def __init__(self, node, port):
        self.node, self.url, self.authn_url = node, node.url, f"http://127.0.0.1:{port}"
        self.admin = self.login("admin", PASSWORD)
        switch_on = self.native(self.admin).request("PUT", "/v1/cluster/set-config",
                                                    params={"auth.client_auth_required": "true"})
        assert switch_on.status_code == 200, switch_on.text
        self.uuid = self.native(self.admin).request("GET", "/v1/daemon", params={"what": "smap"}).json()["uuid"]

    def login(self, user, password, **more):
        r = Patient(self.authn_url).request("POST", f"/v1/users/{user}", json={"password": password, **more})
        assert r.status_code == 200, r.text
        return r.json()["token"]

    def native(self, token=None):
        return self.with_token(self.url, token)

    def authn(self, token=None):
        return self.with_token(self.authn_url, token)

    @staticmethod
    def with_token(url, token):
        w = Patient(url)
        if token:
            w.session.headers["Authorization"] = f"Bearer {token}"
        return w

    def role(self, name, cluster=0, **buckets):
        """A role for this cluster: bits for it, and for buckets."""
        of = {"uuid": self.uuid, "name": ""}
        return {"name": name, "desc": "", "admin": False, "clusters": [{"id": self.uuid, "perm": str(cluster)}] if cluster else None,
                "buckets": [{"bck": {"name": b, "provider": "ais", "namespace": of}, "perm": str(bits)} for b, bits in buckets.items()]}


def started(**more):
    port = free_port()
    return Node(args=["--authn-listen", f"127.0.0.1:{port}"], env={"AIS_AUTHN_SU_PASS": PASSWORD}, **more), port


@pytest.fixture(scope="module")
def guarded():
    node, port = started()
    with node:
        yield Guarded(node, port)
        assert PASSWORD not in node.log()


def claims(token):
    head, body, _ = (base64.urlsafe_b64decode(part + "===") for part in token.split("."))
    return json.loads(head), json.loads(body)


def test_by_the_sdk(guarded):
    admin = AuthNClient(guarded.authn_url)
    with pytest.raises(ErrUserInvalidCredentials):
        admin.login("admin", "wrong")
    store = Client(guarded.url, token=admin.login("admin", PASSWORD))
    store.bucket("sdk").create()
    clusters, roles, users = admin.cluster_manager(), admin.role_manager(), admin.user_manager()
    assert clusters.register("lab", [guarded.url]).id == guarded.uuid
    with pytest.raises(ErrClusterAlreadyRegistered):
        clusters.register("lab", [guarded.url])
    assert {r.name for r in roles.list()} >= {"Admin", "ClusterOwner-lab", "BucketOwner-lab", "Guest-lab"}
    role = roles.create("writers", "may write", "lab", [AccessAttr.ACCESS_RW], "sdk")
    assert users.create("ann", [role.name], "secret").roles[0] == role
    with pytest.raises(ErrUserAlreadyExists):
        users.create("ann", [role.name], "secret")
    ann = AuthNClient(guarded.authn_url)
    hers = Client(guarded.url, token=ann.login("ann", "secret"))
    hers.bucket("sdk").object("o").get_writer().put_content(b"by Ann")
    with pytest.raises(AISError) as e:
        hers.bucket("another").create()
    assert e.value.status_code == 403
    ann.logout()
    with pytest.raises(AISError) as e:
        hers.bucket("sdk").object("o").get_reader().read_all()
    assert e.value.status_code == 401 and "revoked" in e.value.message
    roles.delete("writers")
    users.delete("ann")
    for gone, error in ((lambda: roles.get("writers"), ErrRoleNotFound), (lambda: users.get("ann"), ErrUserNotFound)):
        with pytest.raises(error):
            gone()
    clusters.delete(cluster_alias="lab")
    assert clusters.list().clusters == {}


def test_claims(guarded):
    w = guarded.authn(guarded.admin)
    assert w.request("POST", "/v1/roles", json=guarded.role("some", 4096, data=771)).status_code == 200
    assert w.request("POST", "/v1/roles", json=guarded.role("more", 8192, data=4, other=1)).status_code == 200
    body = {"id": "carl", "pass": "x", "roles": [{"name": "some"}, {"name": "more"}, {"name": "no such role"}]}
    assert w.request("POST", "/v1/users", json=body).status_code == 200
    now = time.time()
    head, got = claims(guarded.login("carl", "x"))
    assert head["alg"] == "RS256" and len(head["kid"]) == 43
    assert got["sub"] == "carl" and got["iss"] == guarded.authn_url and got["aud"] == [guarded.uuid] and got["admin"] is False
    assert got["clusters"] == [{"id": guarded.uuid, "perm": str(4096 | 8192)}]
    assert {b["bck"]["name"]: b["perm"] for b in got["buckets"]} == {"data": str(771 | 4), "other": "1"}
    assert got["exp"] - got["iat"] == DAY and abs(got["iat"] - now) < 60
    for asked, lives in ((0, 90 * DAY), (MINUTE * 10**9, MINUTE), (90 * DAY * 10**9, 90 * DAY)):
        got = claims(guarded.login("carl", "x", expires_in=asked))[1]
        assert got["exp"] - got["iat"] == lives
    for asked in (1, MINUTE * 10**9 - 1, 90 * DAY * 10**9 + 1, -5, "1h"):
        r = w.request("POST", "/v1/users/carl", json={"password": "x", "expires_in": asked})
        assert r.status_code == 400, (asked, r.text)
    # rules are replaced or added by the wire, and all of them by Orlop's own command
    assert w.request("PUT", "/v1/roles/more", json=guarded.role("more", data=1)).status_code == 200
    assert len(w.request("GET", "/v1/roles/more").json()["buckets"]) == 2
    assert w.request("PUT", "/v1/roles/more", json={**guarded.role("more", data=1), "replace": True}).status_code == 200
    more = w.request("GET", "/v1/roles/more").json()
    assert [b["perm"] for b in more["buckets"]] == ["1"] and more["clusters"] == []


def test_who_may(guarded):
    """Each route without a token, with a user's, and with an administrator's."""
    w = guarded.authn(guarded.admin)
    assert w.request("POST", "/v1/users", json={"id": "dora", "pass": "d", "roles": None}).status_code == 200
    callers = (guarded.authn(), guarded.authn(guarded.login("dora", "d")), w)
    routes = {
        ("GET", "/v1/users"): (401, 401, 200), ("GET", "/v1/users/dora"): (401, 200, 200), ("GET", "/v1/users/admin"): (401, 401, 200),
        ("GET", "/v1/users/nobody"): (401, 401, 404), ("POST", "/v1/users"): (401, 401, 400), ("PUT", "/v1/users/admin"): (401, 401, 200),
        ("DELETE", "/v1/users/nobody"): (401, 401, 404), ("GET", "/v1/roles"): (200, 200, 200), ("GET", "/v1/roles/none"): (404, 404, 404),
        ("POST", "/v1/roles"): (401, 401, 400), ("PUT", "/v1/roles/none"): (401, 401, 404), ("DELETE", "/v1/roles/none"): (401, 401, 404),
        ("GET", "/v1/clusters"): (200, 200, 200), ("GET", "/v1/clusters/none"): (404, 404, 404), ("POST", "/v1/clusters"): (401, 401, 400),
        ("PUT", "/v1/clusters/none"): (401, 401, 404), ("DELETE", "/v1/clusters/none"): (401, 401, 404), ("GET", "/v1/daemon"): (401, 401, 200),
        ("PUT", "/v1/daemon"): (401, 401, 200), ("DELETE", "/v1/tokens"): (400, 400, 400), ("GET", "/v1/public-key"): (200, 200, 200),
        ("POST", "/v1/rotate-key"): (401, 401, 200), ("GET", "/.well-known/jwks.json"): (200, 200, 200),
        ("GET", "/.well-known/openid-configuration"): (200, 200, 200), ("PATCH", "/v1/users"): (405, 405, 405), ("GET", "/v1/tokens"): (405, 405, 405),
        ("GET", "/v1/buckets"): (404, 404, 404), ("GET", "/v1/objects/b/o"): (404, 404, 404), ("GET", "/"): (404, 404, 404),
    }
    for (method, path), want in routes.items():
        got = tuple(c.request(method, path, json={} if method not in ("GET", "PATCH") else None).status_code for c in callers)
        assert got == want, (method, path, got)
    assert callers[1].request("PUT", "/v1/users/dora", json={"pass": "new"}).status_code == 200
    assert callers[1].request("PUT", "/v1/users/dora", json={"pass": "new", "roles": [{"name": "Admin"}]}).status_code == 401
    guarded.login("dora", "new")
    assert guarded.native(guarded.admin).request("GET", "/v1/authn/users/dora").json() == {"id": "dora", "roles": []}
    assert guarded.native().request("GET", "/v1/authn/users").status_code == 401


def test_refused(guarded):
    w = guarded.authn(guarded.admin)
    for method, path, body, status, text in (
        ("POST", "/v1/users", {"id": "x"}, 400, "password"), ("POST", "/v1/users", {"id": "a/b", "pass": "x"}, 400, "invalid"),
        ("POST", "/v1/users", {"id": "e", "pass": "x" * 1025}, 400, "1024"), ("POST", "/v1/users", {"id": "e", "pass": "x", "roles": 7}, 400, "list"),
        ("DELETE", "/v1/users/admin", None, 403, "admin"), ("PUT", "/v1/users/admin", {"roles": [{"name": "Guest"}], "replace": True}, 403, "admin"),
        ("POST", "/v1/roles", {"name": "all", "admin": True}, 403, "built-in"), ("DELETE", "/v1/roles/Admin", None, 403, "built-in"),
        ("POST", "/v1/roles", {"name": "a b"}, 400, "invalid"), ("POST", "/v1/roles", {"name": "r", "clusters": [{"id": 1}]}, 400, "rules"),
        ("POST", "/v1/clusters", {"id": "Zk3", "urls": ["ftp://x"]}, 400, "address"), ("PUT", "/v1/daemon", {"auth": {"secret": "s"}}, 400, "secret"),
        ("PUT", "/v1/daemon", {"auth": {"expiration_time": "1s"}}, 400, "1m"), ("DELETE", "/v1/tokens", {"token": "a.b.c"}, 401, "token"),
    ):
        r = w.request(method, path, json=body)
        assert (r.status_code, text in r.text) == (status, True), (method, path, body, r.text)
    r = w.request("POST", "/v1/users/admin", data=b"{")
    assert r.status_code == 400
    assert w.request("POST", "/v1/users/admin", json={"password": ""}).status_code == 401


def test_tries_are_bounded(guarded):
    w = guarded.authn(guarded.admin)
    for name in ("eve", "fred"):
        assert w.request("POST", "/v1/users", json={"id": name, "pass": "right"}).status_code == 200
    answers = []
    while answers[-1:] != [429] and len(answers) < 60:  # a slow machine gives some of them back
        answers.append(w.request("POST", "/v1/users/eve", json={"password": "wrong"}).status_code)
    assert len(answers) > 10 and answers == [401] * (len(answers) - 1) + [429], answers
    guarded.login("fred", "right")


def test_keys_change(guarded):
    w = guarded.authn(guarded.admin)
    old = guarded.login("admin", PASSWORD)
    assert w.request("POST", "/v1/rotate-key").status_code == 200
    new = guarded.login("admin", PASSWORD)
    kids = [k["kid"] for k in w.request("GET", "/.well-known/jwks.json").json()["keys"]]
    assert claims(old)[0]["kid"] != claims(new)[0]["kid"] and {claims(t)[0]["kid"] for t in (old, new)} <= set(kids)
    for t in (old, new):
        assert guarded.native(t).request("GET", "/v1/daemon?what=smap").status_code == 200


def test_another_cluster(guarded, tmp_path):
    """It has our public key, is registered, and hears of a revocation before the answer."""
    admin = guarded.login("admin", PASSWORD)  # by the newest key
    public = guarded.authn().request("GET", "/v1/public-key").json()["public_key"]
    key = tmp_path / "public.pem"
    key.write_text(public)
    key.chmod(0o600)
    w = guarded.authn(admin)
    with Node(args=["--token-key", key]) as other:
        uuid = guarded.with_token(other.url, admin).request("GET", "/v1/daemon?what=smap").json()["uuid"]
        assert w.request("POST", "/v1/clusters", json={"id": uuid, "alias": "there", "urls": [other.url]}).status_code == 200
        assert w.request("POST", "/v1/users", json={"id": "gina", "pass": "g", "roles": [{"name": "Guest-there"}, {"name": "ClusterOwner-there"}]}).status_code == 200
        hers = guarded.login("gina", "g")
        assert guarded.with_token(other.url, hers).request("GET", "/v1/daemon?what=smap").status_code == 200
        assert guarded.native(hers).request("GET", "/v1/daemon?what=smap").status_code == 403
        assert w.request("DELETE", "/v1/tokens", json={"token": hers}).status_code == 200
        assert guarded.with_token(other.url, hers).request("GET", "/v1/daemon?what=smap").status_code == 401
        again = guarded.login("gina", "g")
    r = w.request("DELETE", "/v1/tokens", json={"token": again})  # the other one is gone
    assert r.status_code == 503 and uuid in r.text and "revoked here" in r.text
    assert guarded.authn(again).request("GET", "/v1/users/gina").status_code == 401
    assert w.request("DELETE", "/v1/clusters/there").status_code == 200
    assert w.request("DELETE", "/v1/tokens", json={"token": again}).status_code == 200


def test_kept(tmp_path):
    node, port = started()
    with node:
        g = Guarded(node, port)
        assert node.stop() == 0
        node.env.pop("AIS_AUTHN_SU_PASS")
        node.start()
        assert g.native(g.admin).request("GET", "/v1/daemon?what=smap").status_code == 200
        g.login("admin", PASSWORD)
        assert g.native().request("GET", "/v1/daemon?what=smap").status_code == 401


def test_keys_are_sealed(tmp_path):
    """Those of tokens, once the node has something to seal them with; what they signed stays good."""
    seal = tmp_path / "seal"
    seal.write_text("5a" * 32)
    seal.chmod(0o600)

    def in_clear():
        return "PRIVATE KEY" in (node.base / "mp1/orlop/control/state.json").read_text()

    node, port = started()
    with node:
        g = Guarded(node, port)
        node.stop()
        assert in_clear()
        node.args += ["--s3-seal-keys", seal]
        node.start()
        assert g.authn(g.admin).request("POST", "/v1/rotate-key").status_code == 200
        new = g.login("admin", PASSWORD)
        node.stop()
        assert not in_clear()
        node.start()
        for t in (g.admin, new):
            assert g.native(t).request("GET", "/v1/daemon?what=smap").status_code == 200
        assert len(g.authn().request("GET", "/.well-known/jwks.json").json()["keys"]) == 2


def s3(url, access, secret, method, path, body=b"", **query):
    """(status, error code) of a signed request."""
    return Request(url, method, path, query, body=body).sign(access, secret).send()[:2]


def test_s3_key_of_a_user():
    """It is worth what his roles permit, at once; the key of somebody who is no user, what it was."""
    port, s3_port = free_port(), free_port()
    with Node(args=["--authn-listen", f"127.0.0.1:{port}", "--s3-listen", f"127.0.0.1:{s3_port}"], env={"AIS_AUTHN_SU_PASS": PASSWORD}) as node:
        g, url = Guarded(node, port), f"http://127.0.0.1:{s3_port}"
        native, w = g.native(g.admin), g.authn(g.admin)

        def key(user):
            r = native.action("POST", "/v1/orlop?unrestricted=true", "add-s3-key", name=user)
            assert r.status_code == 200, r.text
            return r.json()["access_key"], r.json()["secret_key"]

        def may(user, access, bucket="data"):
            r = native.request("GET", "/v1/orlop/can", params={"user": user, "access": access, "bucket": bucket})
            assert r.status_code == 200, r.text
            return tuple(r.json()[api]["allowed"] for api in ("native", "s3"))

        old = key("hans")
        assert s3(url, *old, "PUT", "/data") == (200, "") and s3(url, *old, "PUT", "/data/o", b"x") == (200, "")
        assert w.request("POST", "/v1/roles", json=g.role("readers", data=771)).status_code == 200
        for name in ("hans", "ida"):
            assert w.request("POST", "/v1/users", json={"id": name, "pass": "x", "roles": [{"name": "readers"}]}).status_code == 200
        new = key("ida")
        for pair in (old, new):  # also the key that he had before
            assert s3(url, *pair, "GET", "/data/o") == (200, "")
            assert s3(url, *pair, "PUT", "/data/o", b"y") == (403, "AccessDenied")
            assert s3(url, *pair, "PUT", "/another") == (403, "AccessDenied")
        assert may("ida", "GET") == (True, True) and may("ida", "PUT") == (False, False) and may("hans", "DELETE-OBJECT") == (False, False)
        assert w.request("PUT", "/v1/roles/readers", json=g.role("readers", data=831)).status_code == 200
        assert s3(url, *new, "PUT", "/data/o", b"y") == (200, "") and may("ida", "PUT") == (True, True)
        banned = {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": {"AWS": "ida"}, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::data/*"}]}
        free = key("karl")
        assert s3(url, *free, "PUT", "/karls") == (200, "") and s3(url, *new, "GET", "/karls") == (403, "AccessDenied")
        admin = Request(url, "PUT", "/data", {"policy": ""}, {"Authorization": f"Bearer {g.admin}"}, json.dumps(banned).encode())
        assert admin.send()[0] == 204
        assert s3(url, *new, "GET", "/data/o") == (403, "AccessDenied") and s3(url, *old, "GET", "/data/o") == (200, "")
        assert may("ida", "GET") == (False, False) and may("ida", "PUT") == (True, True) and may("hans", "GET") == (True, True)
        hers = g.native(g.login("ida", "x"))
        assert hers.obj("GET", "data", "o").status_code == 403 and hers.obj("PUT", "data", "o", data=b"z").status_code == 200
        keys = {k["access_key"]: k["user"] for k in native.request("GET", "/v1/orlop/s3-keys").json()["keys"]}
        assert keys == {old[0]: "hans", new[0]: "ida", free[0]: "karl"}
        assert native.request("DELETE", f"/v1/orlop/s3-keys/{old[0]}").status_code == 200
        assert w.request("DELETE", "/v1/users/ida").status_code == 200
        for pair in (old, new):
            assert s3(url, *pair, "GET", "/data/o") == (403, "InvalidAccessKeyId")
        assert s3(url, *free, "GET", "/karls") == (200, "")


def test_whoami_and_can(guarded):
    w = guarded.authn(guarded.admin)
    assert w.request("POST", "/v1/roles", json=guarded.role("seers", 8192, some=1)).status_code == 200
    assert w.request("POST", "/v1/users", json={"id": "lisa", "pass": "l", "roles": [{"name": "seers"}]}).status_code == 200
    assert guarded.native(guarded.admin).bucket("POST", "some", "create-bck").status_code == 200
    hers = guarded.native(guarded.login("lisa", "l"))
    me = hers.request("GET", "/v1/authn/whoami").json()
    assert (me["user"], me["admin"], me["asked"]) == ("lisa", False, True) and me["expires"] > time.time()
    assert [(r["bucket"], r["access"]) for r in me["rules"]] == [("", "SHOW-CLUSTER"), (f"ais://@{guarded.uuid}/some".replace(f"@{guarded.uuid}/", ""), "GET")]
    assert guarded.native().request("GET", "/v1/authn/whoami").status_code == 401
    ask = {"user": "lisa", "access": "GET", "bucket": "some"}
    for who, more, status in ((hers, {}, 200), (hers, {"user": "admin"}, 403), (guarded.native(guarded.admin), {}, 200), (hers, {"access": "EAT"}, 400),
                              (hers, {"bucket": "none"}, 404), (guarded.native(guarded.admin), {"user": "nobody"}, 404), (guarded.native(), {}, 401)):
        assert who.request("GET", "/v1/orlop/can", params={**ask, **more}).status_code == status, more

"""orlop login at an issuer of OpenID Connect, by the device flow (RFC 8628), against a double of one."""

import base64
import os
import subprocess
from pathlib import Path

import pytest

from conftest import IS_ORLOP
from issuer import Issuer, Tunnel
from lib.orlop import BINARY, PATIENCE, Node, make_cert

ORLOP = Path(BINARY).parent / "orlop"
pytestmark = pytest.mark.skipif(not IS_ORLOP or not ORLOP.exists(), reason="needs the command")
GRANT = "urn:ietf:params:oauth:grant-type:device_code"


@pytest.fixture
def issuer(tmp_path):
    made = Issuer(tmp_path, *make_cert(tmp_path))
    made.add_key("only", shared=True)
    yield made
    made.close()


def login(issuer, *args, **env):
    env = {**os.environ, "ORLOP_CA_FILE": str(issuer.folder / "cert.pem"), **env}
    return subprocess.run([ORLOP, "login", "--issuer", issuer.url, *args], env=env, capture_output=True, text=True, timeout=4 * PATIENCE)


def offer(issuer, answers, **more):
    """What the issuer says to one question for the token after the other; the forms that it got."""
    forms = []

    def begin(form):
        forms.append(form)
        return 200, {"device_code": "a+b/c=", "user_code": "WDJB-MJHT", "verification_uri": "https://id.example/device", "interval": 1, "expires_in": 600, **more}

    def token(form):
        forms.append(form)
        return answers[len(forms) - 2]

    issuer.posts = {"/realm/device": begin, "/realm/token": token}
    return forms


def test_login(issuer):
    token = issuer.token("only", groups=["ml-team"])
    forms = offer(issuer, [(400, {"error": "authorization_pending"}), (200, {"id_token": token, "access_token": "opaque"})])
    told = login(issuer, "--client", "orlop", ORLOP_CLIENT_SECRET="a secret")
    assert told.returncode == 0 and told.stdout == token + "\n", told.stderr
    assert "https://id.example/device" in told.stderr and "WDJB-MJHT" in told.stderr
    who = {"client_id": "orlop"}
    assert set(issuer.proofs) == {"Basic " + base64.b64encode(b"orlop:a%20secret").decode()}
    assert forms == [{**who, "scope": "openid profile email"}, *2 * [{**who, "grant_type": GRANT, "device_code": "a+b/c="}]]
    with Node(env={"AIS_AUTHN_SU_PASS": "x"}) as node, node.wire(PATIENCE) as w:
        w.expect(w.request("PUT", f"/v1/cluster/set-config?auth.oidc.allowed_iss=[{issuer.url}]&auth.oidc.issuer_ca_bundle={issuer.folder}/cert.pem"))
        env = {**os.environ, "ORLOP_ENDPOINT": node.url, "ORLOP_TOKEN": token}
        w.expect(w.request("POST", "/v1/tokens", b"{}", {"Authorization": f"Bearer {token}"}))
        subprocess.run([ORLOP, "ls"], env=env, check=True, timeout=4 * PATIENCE)


@pytest.mark.parametrize("refuses", [False, True])
def test_behind_a_proxy(issuer, refuses):
    offer(issuer, [(200, {"id_token": "a.b.c"})])
    with Tunnel(issuer) as tunnel:
        tunnel.refuses = refuses
        told = login(issuer, "--client", "orlop", https_proxy=tunnel.url, no_proxy="other.example")
    assert told.stdout == "a.b.c\n" and tunnel.heads and ("connecting directly" in told.stderr) == refuses, told.stderr


@pytest.mark.parametrize("strict", ["/realm/device", "/realm/token"])
def test_client_only_in_the_header(issuer, strict):
    offer(issuer, [(200, {"id_token": "a.b.c"})])
    accept = issuer.posts[strict]
    issuer.posts[strict] = lambda form: (401, {"error": "invalid_request"}) if "client_id" in form else accept(form)
    assert login(issuer, "--client", "orlop", ORLOP_CLIENT_SECRET="secret").stdout == "a.b.c\n"


def test_secret_in_the_form(issuer):
    issuer.more = {"token_endpoint_auth_methods_supported": ["client_secret_post"], "scopes_supported": ["openid", "groups"]}
    forms = offer(issuer, [(200, {"id_token": "a.b.c"})])
    assert login(issuer, "--client", "orlop", ORLOP_CLIENT_SECRET="secret").stdout == "a.b.c\n"
    assert {f["client_secret"] for f in forms} == {"secret"} and issuer.proofs == [None, None]
    assert forms[0]["scope"].endswith(" groups")


@pytest.mark.parametrize("answer, more, says", [
    ((400, {"error": "access_denied"}), {}, "access_denied"),
    ((400, {"error": "expired_token", "error_description": "too late"}), {}, "too late"),
    ((400, {"error": "authorization_pending"}), {"expires_in": 1}, "code expired"),
    ((200, {}), {"user_code": "\033[2J"}, "not plain text"),
    ((200, {}), {"device_code": None}, "no device code"),
])
def test_no_token(issuer, answer, more, says):
    offer(issuer, 9 * [answer], **more)
    told = login(issuer, "--client", "orlop")
    assert told.returncode == 1 and says in told.stderr and told.stdout == "", told


def test_not_offered(issuer):
    told = login(issuer, "--client", "orlop")
    assert told.returncode == 1 and "device flow" in told.stderr, told
    assert login(issuer).returncode == 2
    assert login(issuer, "alice", "--client", "orlop").returncode == 2

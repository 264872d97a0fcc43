"""How the console is served, signing in, and the helpers in lib/."""

import base64
import csv
import hashlib
import hmac
import io
import json
import os
import random
import subprocess
import time
import urllib.parse
import urllib.request

from playwright.sync_api import expect

from bed import PASSWORD, orlop
from blackbox.issuer import Issuer
from lib.orlop import Node, make_cert

BROWSER = {"Accept": "text/html", "User-Agent": "Mozilla/5.0"}


def test_serving():
    with Node() as node, node.wire() as wire:
        assert f"console at {node.url}/ui/\n" in node.log()
        for path in ("/", "/ui"):
            status, headers, _ = wire.request("GET", path, None, BROWSER)
            assert (status, headers["Location"]) == (302, "/ui/")
        assert wire.request("GET", "/")[0] == 400
        status, headers, _ = wire.request("GET", "/ui/app.js")
        assert status == 200 and headers["Content-Security-Policy"].endswith("trusted-types 'none'; connect-src 'self'")
        assert wire.request("GET", "/ui/app.js", None, {"If-None-Match": headers["ETag"]})[0] == 304
        assert wire.request("GET", "/ui/../CMakeLists.txt")[0] == 404
        assert wire.request("GET", "/ui/", None, {**BROWSER, "Host": "rebound.test"})[0] == 403

        wire.create_bucket("ui")
        wire.put("ui", "app.js", b"stored")
        as_get = {"X-HTTP-Method-Override": "GET"}
        assert json.loads(wire.request("POST", "/v1/buckets/ui", '{"action": "list", "value": {}}', as_get)[2])["entries"][0]["name"] == "app.js"
        assert wire.request("POST", "/v1/buckets/new", '{"action": "create-bck"}', as_get)[0] == 404
        assert wire.request("POST", "/v1/buckets/ui", '{"action": "list"}', {**as_get, "Origin": "http://other.test"})[0] == 403
        orlop(node.url, "config", "set", "features=8")  # S3-API-via-Root
        assert wire.request("GET", "/ui/app.js")[2] == b"stored"
        wire.destroy_bucket("ui")
        assert b"<title>Orlop" in wire.request("GET", "/ui/")[2]
    with Node(args=["--no-ui"]) as node:
        status, _, body = node.wire().request("GET", "/ui/")
        assert status == 404 and b"--no-ui" in body and "console at" not in node.log()


def test_open_node(tabs):
    """A host name makes the page an insecure context, as on a LAN."""
    with Node(args=["--allowed-hosts", "lab.test"]) as node, node.wire() as wire:
        tab = tabs(f"http://lab.test:{node.port}").open("buckets")
        tab.sees("No buckets yet")
        assert not tab.page.evaluate("isSecureContext")
        wire.create_bucket("site")
        page = b"<title>inert</title><script>document.title = 'ran'</script>"
        wire.expect(wire.request("PUT", "/s3/site/a.html", page, {"Content-Type": "text/html"}))
        tab.open().sees("some data has only one copy")

        visitor = tab.page.context.browser.new_page()
        for api in "v1/objects", "s3":
            visitor.goto(f"{tab.url}/{api}/site/a.html")
            assert (visitor.title(), visitor.evaluate("origin")) == ("inert", "null")
        visitor.close()
        for sink in ("document.body.innerHTML = '<b>'", "document.createElement('script').src = '/s3/site/a.html'"):
            assert tab.page.evaluate(f"() => {{ try {{ {sink}; }} catch (error) {{ return error.name; }} }}") == "TypeError"

        key = json.loads(orlop(node.url, "s3", "key", "add", "me", "--json"))
        tab.open("object", bucket="site", key="a.html").sees("An access key is required")
        tab.errors[:] = [error for error in tab.errors if "Trusted" not in error]
        tab.fill({"Access key": key["access_key"], "Secret key": key["secret_key"]})
        tab.click("Use this key")
        tab.sees("<title>inert")
        assert tab.download(lambda: tab.click("Download"))[1] == page
        tab.click("Delete")
        tab.submit("Delete", "Deleted")
        tab.open("jobs").sees("No jobs yet")
        node.stop()
        tab.sees("This is not up to date", "cannot be reached")
        node.start()
        expect(tab.main).not_to_contain_text("This is not up to date")
        tab.page.close()


def test_password_and_key(tabs, bed):
    bed.orlop("user", "add", "carol", "--role", "vision", "--password-file", "-", stdin=PASSWORD)
    tab = tabs(bed.url)
    tab.page.clock.set_system_time(time.time() + 7200)  # links work although the browser's clock is wrong
    tab.open("browse", bucket="landscapes")
    tab.fill({"User name": "carol", "Password": "wrong"})
    tab.click("Sign in")
    tab.sees("Invalid credentials")
    tab.check("sign-in")
    tab.fill({"Password": PASSWORD})
    tab.click("Sign in")
    tab.sees("labels.csv")
    token = tab.page.evaluate("JSON.parse(sessionStorage.credentials).token")
    tab.click("Share README.md")
    tab.click("Create link")
    link = tab.dialog.locator(".long code").text_content()
    tab.click("Done")
    tab.click("Sign out")
    tab.sees("Sign in to Orlop")
    assert urllib.request.urlopen(link).read() == bed.objects["landscapes"]["README.md"]
    assert bed.request("GET", "/v1/authn/whoami", headers={"Authorization": f"Bearer {token}"})[0] == 401

    key = json.loads(bed.orlop("s3", "key", "add", "carol", "--json"))
    tab.sign_in(f"{key['access_key']}:{key['secret_key']}").open("browse", bucket="landscapes")
    assert tab.download(lambda: tab.click("Download README.md"))[1] == bed.objects["landscapes"]["README.md"]
    bed.orlop("user", "rm", "carol")
    tab.click("Nodes", "link")
    tab.sees("Sign in again")


def test_openid_connect(tabs, tmp_path):
    cert, tls_key = make_cert(tmp_path)
    issuer = Issuer(tmp_path, cert, tls_key)
    issuer.add_key("key")
    issuer.more = {"authorization_endpoint": issuer.url + "/authorize"}
    asked, forged = {}, {"state": "forged"}

    def authorize(route):
        asked.update(urllib.parse.parse_qsl(urllib.parse.urlsplit(route.request.url).query))
        back = urllib.parse.urlencode({"code": "the-code", "state": asked["state"], **forged})
        route.fulfill(status=302, headers={"Location": f"{asked['redirect_uri']}?{back}"})

    def token(form):
        challenge = base64.urlsafe_b64encode(hashlib.sha256(form["code_verifier"].encode()).digest()).rstrip(b"=").decode()
        if (form["code"], form["client_id"], form["redirect_uri"], challenge) != ("the-code", "web", asked["redirect_uri"], asked["code_challenge"]):
            return 400, {"error": "invalid_grant"}
        return 200, {"id_token": issuer.token("key", sub="dana", groups=["ml"], nonce=asked["nonce"])}

    issuer.posts["/realm/token"] = token
    with Node(args=["--ui-client", "web"]) as node:
        node.wire().create_bucket("data")
        node.wire().put("data", "a", b"1")
        orlop(node.url, "role", "add", "readers", "--bucket", "data=ro", "--group", "ml")
        orlop(node.url, "config", "set", f"auth.oidc.allowed_iss=[{issuer.url}]", f"auth.oidc.issuer_ca_bundle={cert}")
        orlop(node.url, "config", "set", "auth.client_auth_required=true", token=issuer.token("key", admin=True))
        tab = tabs(node.url).open("browse", bucket="data")
        tab.page.route("**/realm/authorize?*", authorize)
        button = "Continue with " + issuer.url.removeprefix("https://")
        tab.click(button)
        tab.sees("This sign-in was not started in this tab")
        forged.clear()
        tab.click(button)
        expect(tab.page.get_by_role("banner")).to_contain_text("dana")
        assert tab.download(lambda: tab.click("Download a"))[1] == b"1"
        tab.page.close()
    issuer.close()


def test_helpers_agree_with_python_and_bash(admin):
    rng = random.Random(os.environ.get("SEED", "1"))

    def text(alphabet, most):
        return "".join(rng.choices(alphabet, k=rng.randrange(most)))

    def call(module, function, cases):
        return admin.page.evaluate(f"async cases => {{ const m = await import('./lib/{module}.js'); return cases.map({function}); }}", cases)

    pairs = [[text("kü", 90), "x" * n] for n in range(200)]
    assert call("sha256", "([key, data]) => m.hex(m.hmac(key, data))", pairs) == [hmac.new(k.encode(), d.encode(), "sha256").hexdigest() for k, d in pairs]

    tables = [[[text('a,"\n\r é', 6) for _ in range(3)] for _ in range(rng.randrange(5))] for _ in range(200)]
    files = [io.StringIO() for _ in tables]
    for file, table in zip(files, tables):
        csv.writer(file).writerows(table)
    tables = [[row for row in table if "".join(row).strip(" ")] for table in tables]  # Blank rows are skipped.
    assert call("../tables/csv", "text => m.parseCsv(text, ',', 'double', true)", [file.getvalue() for file in files]) == tables

    words = ["a" + text("a '\"\\$`!*~#;&|<>(){}\n\x1b\u202eé", 12) for _ in range(200)]
    script = "printf '%s\\0' " + " ".join(call("format", "word => m.quote(word)", words))
    assert subprocess.check_output(["bash", "-c", script], env={"LC_ALL": "C.UTF-8"}).decode().split("\0")[:-1] == words


def test_a_command_is_copied_as_shown(admin):
    admin.open("object", bucket="teams", key="vision/notes.txt").click("Copy the command")
    admin.open("browse", bucket="teams").main.get_by_role("searchbox").press("Control+v")
    expect(admin.main.get_by_role("searchbox")).to_have_value("orlop get ais://teams/vision/notes.txt")

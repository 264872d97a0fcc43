"""Sign-in at a third-party provider, npm's oidc-provider, on a node with --token-key."""
import json
import pathlib
import subprocess

import pytest
from playwright.sync_api import expect

from bed import BIN, orlop
from lib import tokens
from lib.orlop import PATIENCE, Node, free_port, make_cert

PROVIDER = pathlib.Path(__file__).parents[2] / "build/oidc-provider"
SECRET = "a secret of more than sixteen characters"
pytestmark = pytest.mark.skipif(not (PROVIDER / "node").exists(), reason="requires npm or micromamba")


@pytest.fixture(scope="module")
def company(tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("sso"), free_port()
    cert, key = make_cert(folder)
    (folder / "token.key").touch(0o600)
    (folder / "token.key").write_text(SECRET)
    with (Node(args=["--token-key", folder / "token.key"]) as node,
          subprocess.Popen([PROVIDER / "node", PROVIDER / "main.mjs", str(port), cert, key, node.url], stdout=subprocess.PIPE, text=True) as provider):
        try:
            assert "ready\n" in provider.stdout
            issuer = f"https://127.0.0.1:{port}"
            for command in (["issuer", "add", "corp", issuer, "--audience", "storage", "--name-claim", "preferred_username", "--issuer-ca", cert],
                            ["mb", "data"], ["role", "add", "readers", "--bucket", "data=ro", "--group", "corp:ml"]):
                orlop(node.url, *command, token=tokens.token(SECRET, admin=True))
            yield node.url, issuer, cert
        finally:
            provider.kill()


def sign_in(page, name):
    page.locator("[name=login]").fill(name)
    page.locator("[name=password]").fill("any")
    page.get_by_role("button", name="Sign-in").click()
    page.get_by_role("button", name="Continue").click()


def test_command_line(company, tabs):
    url, issuer, cert = company
    with subprocess.Popen([BIN / "orlop", "login", "--issuer", issuer, "--client", "storage"], env={"ORLOP_CA_FILE": str(cert)},
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as login:
        try:
            page = tabs(url).page
            page.goto(next(line for line in login.stderr if line.startswith("or at")).split()[-1], wait_until="commit")
            page.get_by_role("button", name="Continue").click()
            sign_in(page, "erin")
            token = login.communicate(timeout=4 * PATIENCE)[0].strip()
        finally:
            login.kill()
    assert json.loads(orlop(url, "whoami", "--json", token=token))["user"] == "corp:erin"
    assert "ais://data" in orlop(url, "ls", token=token)


def test_console_and_own_keys(company, tabs):
    url, issuer, _ = company
    tab = tabs(url).open("buckets")
    tab.click("Continue with " + issuer.removeprefix("https://"))
    sign_in(tab.page, "dana")
    expect(tab.page.get_by_role("banner")).to_contain_text("corp:dana")
    tab.sees("data")

    def new_key(button, submit):
        tab.click(button)
        tab.submit(submit)
        expect(tab.dialog).to_contain_text("The key expires")
        pair = tab.dialog.locator("code").all_text_contents()
        tab.click("Done")
        return pair

    def works(pair):
        return "ais://data" in orlop(url, "ls", token=":".join(pair), check=False)

    tab.click("Access keys", "link")
    first = new_key("Create a key", "Create")
    second = new_key(f"Rotate {first[0]}", "Rotate")
    assert works(first) and works(second)
    tab.click(f"Disable {first[0]}")
    tab.submit("Disable", "Key disabled")
    expect(tab.row(first[0])).to_contain_text("Disabled")
    tab.check("own-keys")
    assert not works(first) and works(second)


def test_disabling_a_user_and_a_mistyped_name(admin, bed):
    bed.orlop("user", "add", "paused")
    admin.open("users").click("Disable paused")
    admin.submit("Disable", "User disabled")
    assert "(disabled)" in bed.orlop("user", "ls")
    bed.orlop("user", "rm", "paused")
    admin.open("keys").click("Create a key")
    expect(admin.dialog).to_contain_text("Allow a key without a user")
    admin.fill({"User": "alcie"})
    admin.click("Create")
    expect(admin.dialog).to_contain_text("There is no user alcie")
    admin.click("Cancel")

"""A cluster of three nodes that requires tokens, with users and data; and a browser tab on a console."""

import io
import json
import os
import pathlib
import re
import subprocess
import tempfile
import urllib.parse
import zipfile

import axe_playwright_python
from playwright.sync_api import expect

import samples
from lib.namespaces import etl_rules
from lib.orlop import BINARY, Cluster, Follower, scratch

BIN = pathlib.Path(BINARY).parent
AXE = (pathlib.Path(axe_playwright_python.__file__).parent / "axe.min.js").read_text()
SHOTS = os.environ.get("SHOTS")
PASSWORD = "correct horse"
USAGE = 2  # the exit code of orlop for a wrong command line


def orlop(url, *args, token="", stdin=None, check=True):
    env = {**os.environ, "ORLOP_ENDPOINT": url, "ORLOP_TOKEN": token}
    done = subprocess.run([BIN / "orlop", *map(str, args)], env=env, input=stdin, capture_output=True, text=True, timeout=120)
    assert not check or done.returncode == 0, done.stderr
    return done.stdout


class Bed:
    """root is an administrator. alice reads `landscapes`, and reads and writes teams/vision/."""

    def __init__(self):
        self.folder, self.token = scratch("orlop-console-"), ""
        (self.folder / "keys").touch(0o600)
        (self.folder / "keys").write_text("ab" * 32 + "\n")
        (self.folder / "etl.json").write_text(json.dumps(etl_rules("tr", "false", "sleep")))
        args = ["--loops", 1, "--s3-seal-keys", self.folder / "keys", "--etl", self.folder / "etl.json"]
        self.cluster = Cluster(proxies=0, targets=0, both=3, args=args, root=self.folder).start()
        self.cluster.rebalanced()
        self.url = self.cluster.members[0].node.url
        self.wire = Follower(self.cluster.members[0].port, 60)
        self.orlop("role", "add", "vision", "--bucket", "landscapes=ro", "--prefix", "teams/vision/=rw", "--desc", "The vision team")
        self.orlop("user", "add", "root", "--admin", "--password-file", "-", stdin=PASSWORD)
        self.orlop("user", "add", "alice", "--role", "vision", "--password-file", "-", stdin=PASSWORD)
        self.token = self.login("root")
        self.orlop("config", "set", "auth.client_auth_required=true")
        self.objects = samples.objects()
        for bucket, objects in self.objects.items():
            self.create(bucket, objects)

    def orlop(self, *args, **more):
        return orlop(self.url, *args, token=self.token, **more)

    def login(self, user):
        return self.orlop("login", user, "--password-file", "-", stdin=PASSWORD).strip()

    def request(self, method, path, body=None, headers=None):
        return self.wire.request(method, path, body, {"Authorization": f"Bearer {self.token}", **(headers or {})})

    def s3(self, method, bucket, name="", body=None, headers=None, query="", status=200):
        """The body of a response with this status."""
        path = f"/s3/{bucket}" + (f"/{urllib.parse.quote(name)}" if name else "") + query
        return self.wire.expect(self.request(method, path, body, headers), status)[2]

    def create(self, bucket, objects=None, *options):
        self.orlop("bucket", "create", f"ais://{bucket}", *options)
        for name, data in (objects or {}).items():
            self.s3("PUT", bucket, name, data)

    def names(self, bucket):
        found = re.findall(rb"<Key>(.*?)</Key>", self.s3("GET", bucket, query="?list-type=2&encoding-type=url"))
        return [urllib.parse.unquote_plus(name.decode()) for name in found]


class Tab:
    def __init__(self, page, url):
        self.page, self.url, self.errors, self.requests = page, url, [], []
        self.dialog, self.main = page.get_by_role("dialog"), page.get_by_role("main")
        page.on("pageerror", lambda error: self.errors.append(str(error)))
        page.on("dialog", lambda alert: (self.errors.append(f"a script ran: {alert.message}"), alert.dismiss()))
        # The browser also logs each response with an error status, which tests provoke.
        page.on("console", lambda m: m.type == "error" and "Failed to load resource" not in m.text and self.errors.append(m.text))
        page.on("request", lambda request: self.requests.append(request))

    def open(self, view="overview", **params):
        self.page.goto(f"{self.url}/ui/#/{view}?{urllib.parse.urlencode(params)}")
        return self

    def sign_in(self, token):
        self.open()
        self.click("Use a token")
        self.fill({"Token": token})
        self.click("Sign in")
        expect(self.page.get_by_role("heading", name="Overview")).to_be_visible()
        return self

    def scope(self):
        return self.dialog if self.dialog.count() else self.page

    def click(self, name, role="button"):
        self.scope().get_by_role(role, name=name, exact=True).click()

    def fill(self, fields):
        for label, value in fields.items():
            field = self.scope().get_by_label(label, exact=True)
            if field.evaluate("e => e.tagName") == "SELECT":
                field.select_option(value)
            else:
                field.fill(value)

    def sees(self, *texts):
        for text in texts:
            expect(self.main).to_contain_text(text)

    def row(self, text):
        return self.main.get_by_role("row").filter(has_text=text)

    def command(self):
        return self.dialog.locator(".command code").text_content()

    def submit(self, button, done=None):
        """Submits the dialog. Its command must be one that orlop understands; without a token it changes nothing."""
        command = self.command()
        if command.startswith("orlop") and self.page.evaluate("sessionStorage.credentials?.includes('token')"):
            env = {"PATH": f"{BIN}:{os.environ['PATH']}", "ORLOP_ENDPOINT": self.url, "LC_ALL": "C.UTF-8"}
            with tempfile.TemporaryDirectory() as folder:
                pathlib.Path(folder, "policy.json").write_text('{"Statement": []}')
                tried = subprocess.run(["bash", "-c", command], env=env, cwd=folder, input=PASSWORD, capture_output=True, text=True, timeout=60)
            assert tried.returncode not in (0, USAGE, 127) or "--force" in tried.stderr, f"{command}: {tried.stderr}"
        self.click(button)
        if done:
            expect(self.dialog).to_have_count(0)
            expect(self.page.locator(".toast")).to_have_text(done)
        return command

    def upload(self, *paths):
        """Uploads files, or one folder."""
        with self.page.expect_file_chooser() as chooser:
            self.click("Upload folder" if paths[0].is_dir() else "Upload files")
        chooser.value.set_files(paths)

    def close_uploads(self):
        for button in reversed(self.page.get_by_role("button", name="Close the upload").all()):
            button.click()

    def download(self, click):
        with self.page.expect_download() as started:
            click()
        return started.value.suggested_filename, started.value.path().read_bytes()

    def unzipped(self):
        """Submits the dialog for a ZIP file, and returns that file's name and members."""
        name, data = self.download(lambda: self.dialog.get_by_role("button", name="Download", exact=True).click())
        expect(self.dialog).to_have_count(0)
        archive = zipfile.ZipFile(io.BytesIO(data))
        return name, {member: archive.read(member) for member in archive.namelist()}

    def check(self, name):
        """The view has loaded, fits the window's width, and axe finds no violation."""
        expect(self.page.locator("[aria-label=Loading]")).to_have_count(0)
        if SHOTS:
            self.page.screenshot(path=f"{SHOTS}/{name}.png", full_page=not self.dialog.count())
        assert self.page.evaluate("document.documentElement.scrollWidth <= innerWidth"), f"{name} is wider than the window"
        if not self.page.evaluate("'axe' in window"):
            self.page.evaluate(AXE)
        found = self.page.evaluate("async () => (await axe.run({preload: false, resultTypes: ['violations']})).violations")
        assert not found, "\n".join(f"{name}: {v['id']}: {n['html'][:200]}: {n['failureSummary']}" for v in found for n in v["nodes"][:3])

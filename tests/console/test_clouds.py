"""Cloud buckets, on a cluster of three with TLS. The cloud is a double that can be down, refuse the nodes, or lack conditions."""

import itertools
import pathlib
import re
import ssl
import sys
import urllib.error
import urllib.request

import pytest
from playwright.sync_api import expect

import samples
from lib.fixtures import Account
from lib.orlop import PATIENCE, Cluster, free_port

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "clouds"))
from aws_double import KEY, SECRET
from double import Double, Refused
from s3_store import Store, described

_numbers = itertools.count(1)


class Moody(Store):
    """Modes: "down"; "refuses", a list of methods; "no conditions"."""

    def serve(self):
        modes = self.cloud.modes
        if modes.get("down"):
            self.close_connection = True
        elif self.command in modes.get("refuses", ()):
            raise Refused(403, "InvalidAccessKeyId")
        elif modes.get("no conditions") and ("If-None-Match" in self.headers or "If-Match" in self.headers):
            raise Refused(501, "NotImplemented")
        else:
            super().serve()


@pytest.fixture(scope="module")
def cloud():
    double = Double(free_port(), Moody, 1)
    yield double
    double.close()
    assert not double.problems


@pytest.fixture(scope="module")
def root(cloud, tmp_path_factory):
    cluster = Cluster(proxies=0, targets=0, both=3, args=["--loops", 1], secure=True, faults=False)
    for member in cluster.members:
        member.env = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{cloud.port}", "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET,
                      "AWS_REGION": "us-east-1", "HOME": str(tmp_path_factory.mktemp("home"))}
    with cluster:
        admin = Account(cluster.rebalanced(), "admin", cluster.access.token)
        admin.orlop("config", "set", 'backend={"aws": {}}')
        yield admin


@pytest.fixture
def lake(root, cloud, tab):
    """lake(objects) creates a bucket in the cloud that the cluster knows, and returns its name."""

    def create(objects):
        name = f"lake{next(_numbers)}"
        cloud.buckets[name] = {key: described(data, {}) for key, data in objects.items()}
        root.orlop("ls", f"s3://{name}")
        return name

    yield create
    cloud.modes.clear()
    tab.close_uploads()


def stored(cloud, bucket):
    return {key: blob.data for key, blob in cloud.buckets[bucket].items()}


def local(folder, name, data=b"mine"):
    (folder / name).write_bytes(data)
    return folder / name


def fetch(root, link):
    return urllib.request.urlopen(link, context=ssl.create_default_context(cafile=root.ca_file)).read()


def share(tab, name):
    tab.click(f"Share {name}")
    tab.click("Create link")
    tab.sees("Link created")
    link = tab.dialog.locator("code").text_content()
    tab.click("Done")
    return link


@pytest.mark.parametrize("trouble", ["no check", "offline", "may not read", "large"])
def test_an_upload_asks_although_its_check_fails(tab, tabs, root, cloud, lake, tmp_path, trouble):
    name = lake({"keep.txt": b"theirs"})
    if trouble == "may not read":
        tab = tabs(tab.url).sign_in(root.add_user(f"--bucket=s3://{name}=PUT,LIST-OBJECTS").token)
    else:
        tab.page.route("**/keep.txt?*", lambda route: route.abort(), times=2 if trouble == "offline" else 1)
    data = bytes(33 << 20) if trouble == "large" else b"mine"
    tab.open("browse", bucket=name, provider="aws").upload(local(tmp_path, "keep.txt", data), local(tmp_path, "new.txt"))
    tab.sees("Uploaded 1 of 2 files", "Already exists")
    assert stored(cloud, name) == {"keep.txt": b"theirs", "new.txt": b"mine"}
    tab.click("Replace 1 object")
    tab.sees("Uploaded 2 of 2 files")
    assert stored(cloud, name)["keep.txt"] == data


@pytest.mark.parametrize("modes", [{"no conditions": True}, {"refuses": ["HEAD", "GET"]}], ids=["no conditions", "write-only"])
def test_an_upload_asks_if_the_store_cannot_check(tab, root, cloud, lake, tmp_path, modes):
    name = lake({"keep.txt": b"theirs"})
    root.orlop("bucket", "props", "set", f"s3://{name}", "extra.direct_writes=true")
    tab.open("browse", bucket=name, provider="aws").sees("keep.txt")
    cloud.modes.update(modes)
    tab.upload(local(tmp_path, "new.txt"))
    tab.sees("Uploaded 0 of 1 file", "May exist")
    tab.check("upload-unchecked")
    assert stored(cloud, name) == {"keep.txt": b"theirs"}
    tab.click("Replace 1 object")
    tab.sees("Uploaded 1 of 1 file")
    assert stored(cloud, name)["new.txt"] == b"mine"


def test_a_page_never_reaches_another_bucket_of_its_name(tab, root, cloud, lake, tmp_path):
    name = lake({"x.txt": b"cloud"})
    link = share(tab.open("browse", bucket=name, provider="aws"), "x.txt")
    root.orlop("bucket", "create", f"ais://{name}")
    root.orlop("put", "-", f"ais://{name}/x.txt", stdin="local")
    refusal = f"its name stands for ais://{name}"
    tab.click("Download x.txt")
    expect(tab.page.locator(".toast")).to_contain_text(refusal)
    tab.click("Delete x.txt")
    tab.click("Delete")
    expect(tab.dialog).to_contain_text(refusal)
    tab.click("Cancel")
    expect(tab.main.get_by_role("alert").first).to_contain_text(refusal)
    tab.upload(local(tmp_path, "y.txt"))
    expect(tab.page.get_by_label("Uploads")).to_contain_text(refusal)
    tab.check("shadowed")
    tab.close_uploads()
    tab.open("object", bucket=name, provider="aws", key="x.txt")
    expect(tab.main.locator(".empty")).to_contain_text(refusal)
    with pytest.raises(urllib.error.HTTPError, match="409"):
        fetch(root, link)
    assert root.orlop("cat", f"ais://{name}/x.txt").stdout == "local" and root.orlop("head", f"ais://{name}/y.txt", status=None).returncode != 0

    tab.open("browse", bucket=name).click("Delete x.txt")
    root.orlop("bucket", "rm", f"ais://{name}", "--force")
    tab.click("Delete")
    expect(tab.dialog).to_contain_text(f"its name stands for s3://{name}")
    assert stored(cloud, name) == {"x.txt": b"cloud"} and fetch(root, link) == b"cloud"


def test_a_user_without_a_role_opens_a_cloud_bucket_by_its_name(tab, tabs, root, lake, tmp_path):
    name = lake({"team/a.txt": b"a"})
    policy = f'{{"Statement": [{{"Effect": "Allow", "Action": "s3:*", "Resource": ["arn:aws:s3:::{name}", "arn:aws:s3:::{name}/*"]}}]}}'
    root.orlop("user", "add", "guest", "--policy", local(tmp_path, "policy.json", policy.encode()), "--password-file=-", stdin="secret word")
    guest = tabs(tab.url).sign_in(root.orlop("login", "guest", "--password-file=-", stdin="secret word").stdout.strip())
    guest.sees("Open a bucket by its name")
    guest.fill({"Bucket or folder": f"{name}/team/"})
    guest.click("Open")
    guest.sees(f"Stored in the cloud bucket s3://{name}", "a.txt")


@pytest.mark.parametrize("front", [False, True], ids=["itself", "backend_bck"])
def test_every_action(tab, root, cloud, lake, tmp_path, front):
    name = lake({"docs/a.txt": b"from afar", "docs/empty": b""})
    shown = f"front-of-{name}" if front else f"s3://{name}"
    if front:
        root.orlop("bucket", "create", f"ais://{shown}", "-p", f"backend_bck=s3://{name}")
    tab.open("buckets").click(shown, "link")
    tab.click("docs/", "link")
    expect(tab.row("a.txt")).to_contain_text("Not cached")
    expect(tab.main.get_by_role("button", name="Show deleted")).to_have_count(0)
    tab.upload(local(tmp_path, "b.txt"))
    tab.sees("Uploaded 1 of 1 file")
    expect(tab.row("b.txt")).to_contain_text("Cached")
    tab.close_uploads()
    assert fetch(root, share(tab, "a.txt")) == b"from afar"
    assert tab.download(lambda: tab.click("Download empty"))[1] == b""
    tab.click("Download folder")
    assert tab.unzipped() == ("docs.zip", {"a.txt": b"from afar", "b.txt": b"mine", "empty": b""})
    tab.click("Delete b.txt")
    tab.sees("permanently, also in the cloud")
    tab.submit("Delete", "Deleted")
    assert stored(cloud, name).keys() == {"docs/a.txt", "docs/empty"}
    tab.click("a.txt", "link")
    tab.sees("from afar", f"s3://{name}, and cached")
    expect(tab.main.get_by_role("link", name="Versions")).to_have_count(0)
    assert tab.download(lambda: tab.click("Download")) == ("a.txt", b"from afar")
    tab.click("docs", "link")
    tab.click("New folder")
    tab.fill({"Name": "new"})
    tab.submit("Create", "Folder created")
    assert "docs/new/" in stored(cloud, name)
    tab.open("buckets").click(shown, "link")
    tab.click("Delete docs/")
    tab.fill({"Type “delete” to confirm": "delete"})
    tab.submit("Delete", "Deleted")
    assert stored(cloud, name) == {}
    tab.click("Settings", "link")
    tab.sees("are set in its cloud", "Redundancy")
    expect(tab.main.get_by_role("heading", name=re.compile("Lifecycle|Versioning"))).to_have_count(0)
    if not front:
        tab.click("Change redundancy")
        tab.fill({"Redundancy": "2"})
        assert tab.submit("Save", "Redundancy changed") == f"orlop bucket props set s3://{name} redundancy=2"
        tab.sees("Cache: 2 copies")


def test_what_is_cached(tab, root, lake):
    objects = {f"{n:03}.txt": b"0123456789" for n in range(130)} | {"1/inner.txt": b"i", "cold/c.txt": b"c"}
    name = lake(objects)
    for key in ["000.txt", "099.txt", "1/inner.txt", "100.txt", "129.txt"]:
        root.orlop("prefetch", "--wait", f"s3://{name}/{key}")
    names = tab.main.locator("a.entry")
    marked = tab.main.get_by_role("row").filter(has=tab.page.locator(".badge")).locator("a.entry")
    expect(tab.open("buckets").row(f"s3://{name}")).to_contain_text(re.compile(r"5 cached\s*41 B cached"))
    tab.check("cloud-buckets")
    tab.click(f"s3://{name}", "link")
    expect(marked).to_have_text(["000.txt", "099.txt"])
    tab.click("Next")
    expect(marked).to_have_text(["100.txt", "129.txt"])
    tab.check("cloud-folder")
    tab.click("Cached only")
    expect(names).to_have_text(["1/", "000.txt", "099.txt", "100.txt", "129.txt"])
    tab.fill({"Search by prefix": "1"})
    expect(names).to_have_text(["1/", "100.txt", "129.txt"])
    tab.click("Search subfolders")
    tab.fill({"Search for any part of a name": "n"})
    expect(names).to_have_text(["1/inner.txt"])
    tab.open("browse", bucket=name, provider="aws", prefix="cold/").sees("Nothing is cached here")


@pytest.mark.parametrize(("modes", "cause"), [({"down": True}, "cloud at 127.0.0.1 does not respond"),
                                              ({"refuses": ["HEAD", "GET", "PUT", "POST", "DELETE"]}, "responded with 403")], ids=["down", "refuses"])
def test_every_action_while_the_cloud_fails(tab, root, cloud, lake, tmp_path, modes, cause):
    objects = {"warm.tar": samples.tar({"0.txt": b"a caption"}), "cold.txt": b"cold"}
    name = lake(objects)
    root.orlop("prefetch", "--wait", f"s3://{name}/warm.tar")
    tab.open("browse", bucket=name, provider="aws").sees("cold.txt")
    cloud.modes.update(modes)
    tab.click("Download cold.txt")
    expect(tab.page.locator(".toast")).to_contain_text(cause)
    tab.click("Share cold.txt")
    tab.click("Create link")
    expect(tab.dialog).to_contain_text(cause)
    tab.click("Cancel")
    tab.upload(local(tmp_path, "new.txt"))
    expect(tab.page.get_by_label("Uploads")).to_contain_text(cause, timeout=5000 * PATIENCE)  # after all its retries
    expect(tab.main.locator(".empty")).to_contain_text(cause)
    expect(tab.main).not_to_contain_text(re.compile("You may not|You do not have|node or disk"))
    tab.check(f"cloud-{next(iter(modes))}")
    tab.click("Cached only")
    assert tab.download(lambda: tab.click("Download warm.tar"))[1] == objects["warm.tar"]
    tab.click("warm.tar", "link")
    tab.sees("a caption")
    tab.click(name, "link")
    for button, fields, submit in [("Delete warm.tar", {}, "Delete"), ("New folder", {"Name": "n"}, "Create"), ("Download folder", {}, None)]:
        tab.click(button)
        tab.fill(fields)
        if submit:
            tab.click(submit)
        expect(tab.dialog.get_by_role("alert")).to_contain_text(cause)
        tab.page.keyboard.press("Escape")
        expect(tab.dialog).to_have_count(0)
    tab.open("object", bucket=name, provider="aws", key="cold.txt")
    expect(tab.main.locator(".empty")).to_contain_text(cause)
    assert stored(cloud, name) == objects
    cloud.modes.clear()
    tab.click("Retry 1 file")
    tab.sees("Uploaded 1 of 1 file")
    assert stored(cloud, name) == {**objects, "new.txt": b"mine"}

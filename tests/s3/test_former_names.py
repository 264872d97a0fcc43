"""Rights and restrictions stay with their people when a provider was removed before feature level 8, or had an unusual name claim.

The old state is made by the last daemon that could run at level 7."""
import contextlib
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import test_people
from lib.node import BINARY, until
from lib.orlop import Cluster, Node
from lib.releases import released
from test_identity import add, explain, own_key
from test_people import allow_issuers, denial, id_token, login, put_policy, rows, status
from test_teams import Site, policy, says

issuer, other, alone = test_people.issuer, test_people.other, test_people.alone
HOME = says("Allow", "s3:GetObject", "data/home/${aws:username}/*")
OLD_RELEASE, OLD_LEVEL = "faf25c53", ["--feature-level", 7]


@pytest.fixture
def old(tmp_path):
    with Node(args=OLD_LEVEL, binary=released(OLD_RELEASE)) as node:
        site = Site(node.port, folder=tmp_path).close()
        site.node = node
        site.bucket("data", "o")
        yield site


def restart(site, fault=""):
    site.node.stop()
    site.node.binary, site.node.args, site.node.env = BINARY, [], {"ORLOP_FAULT": fault}
    site.node.start()


def old_cluster(targets):
    c = Cluster(1, targets, copies=1, args=OLD_LEVEL)
    for member in c.members:
        member.binary = released(OLD_RELEASE)
    return c


def restart_all(c):
    c.args = []
    for member in c.members:
        member.stop()
        member.binary = BINARY
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda member: member.start(), c.members))


def is_searching(site):
    return "objects_searched" in rows(site, "cluster", "upgrade", "status")[0]


def finish(site):
    site.orlop("cluster", "upgrade", "finish")
    until("the search", lambda: not is_searching(site))


def upgrade(site):
    restart(site)
    finish(site)


def leo(provider):
    return id_token(provider, "leo", sub="leo")


def give(site, how, name, bearer):
    """Gives Leo a right, and returns a path that requires it."""
    own_key(site, bearer)
    if how == "old version":
        site.owner.put_bucket_versioning(Bucket="data", VersioningConfiguration={"Status": "Enabled"})
        version = site.owner.put_object(Bucket="data", Key="v", GrantRead=f'id="{name}"')["VersionId"]
        site.owner.delete_object(Bucket="data", Key="v")
        return f"/s3/data/v?versionId={version}"
    if how == "bucket ACL":
        site.owner.put_bucket_acl(Bucket="data", GrantRead=f'id="{name}"')
        return "/s3/data"
    if how == "home":
        site.orlop("role", "add", "homes", "--policy", site.file(policy(HOME)), "--group", "ml")
        site.owner.put_object(Bucket="data", Key=f"home/{name}/o")
        return f"/s3/data/home/{name}/o"
    if how == "object ACL":
        site.owner.put_object_acl(Bucket="data", Key="o", GrantRead=f'id="{name}"')
    elif how == "principal":
        put_policy(site, says("Allow", "s3:GetObject", "data/*", Principal={"AWS": name}))
    else:
        put_policy(site, says("Allow", "s3:GetObject", "data/*", Principal="*", Condition={"StringLike": {"aws:username": name[:-1] + "*"}}))
    return "/s3/data/o"


RIGHTS = ["object ACL", "old version", "bucket ACL", "principal", "pattern", "home"]


@pytest.mark.parametrize("how", RIGHTS)
def test_a_removed_issuers_rights_pass_on_only_by_release(old, issuer, other, how):
    add(old, "corp", issuer)
    path = give(old, how, "corp:leo", leo(issuer))
    old.orlop("issuer", "rm", "corp")
    upgrade(old)
    assert "orlop user release 'corp:'" in add(old, "corp", other, check=False).stderr
    allow_issuers(old, issuer.cert, other)
    assert old.ask(id_token(other, "leo", sub="corp:leo"), "GET", path)[0] == 403
    allow_issuers(old, issuer.cert)
    if how == "home":  # the role's group has no prefix, and stays with the replaced default issuer
        old.orlop("user", "release", other.url)
    old.orlop("user", "release", "corp:")
    add(old, "corp", issuer)
    add(old, "partner", other)
    assert [old.ask(leo(p), "GET", path)[0] for p in (issuer, other)] == [200, 403]


@pytest.mark.parametrize("how", RIGHTS)
def test_plain_names_pass_on_only_by_release(old, issuer, other, how):
    allow_issuers(old, issuer.cert, issuer)
    path = give(old, how, "leo", leo(issuer))
    allow_issuers(old, issuer.cert)
    upgrade(old)
    allow_issuers(old, issuer.cert, other)
    assert old.ask(leo(other), "GET", path)[0] == 403
    allow_issuers(old, issuer.cert, issuer)
    if how == "home":  # the role's group has no prefix, and stays with the replaced default issuer
        old.orlop("user", "release", other.url)
    assert how == "pattern" or explain(old, id_token(issuer, "mia", sub="mia"))["user"] == "mia"
    assert "orlop user release" in str(explain(old, leo(issuer))["hints"])
    old.orlop("user", "release", "*" if how == "pattern" else "leo")
    assert old.ask(leo(issuer), "GET", path)[0] == 200


def test_present_holders_keep_their_rights(old, issuer, other):
    allow_issuers(old, issuer.cert, issuer)
    add(old, "corp", other)
    put_policy(old, says("Allow", "s3:GetObject", "data/*", Principal={"AWS": ["leo", "corp:leo", "repo:org", "later"]}))
    upgrade(old)
    bearers = leo(issuer), leo(other), id_token(issuer, "ci", sub="repo:org"), old.user("later")
    assert [status(old, bearer) for bearer in bearers] == [200] * 4
    assert "repo:org has rights" in add(old, "repo", issuer, check=False).stderr


def test_an_upgrade_reserves_the_names_in_older_acls(old, issuer, other):
    allow_issuers(old, issuer.cert, issuer)
    give(old, "object ACL", "leo", leo(issuer))
    upgrade(old)
    assert status(old, leo(issuer)) == 200
    old.user("bob")
    assert "orlop user release" in old.orlop("user", "add", "leo", check=False).stderr
    allow_issuers(old, issuer.cert, other)
    finish(old)
    assert status(old, leo(other)) == 403
    said = add(old, "corp", issuer).stderr
    assert "before feature level 8" in said and "corp:" in said, said
    old.orlop("user", "release", "*")
    assert status(old, leo(other)) == 200 and add(old, "partner", other).stderr == ""


def test_an_old_cluster_is_not_restored_into(old, tmp_path):
    old.orlop("backup", "--all", tmp_path / "saved")
    assert "upgrade the cluster" in old.orlop("restore", tmp_path / "saved", check=False).stderr


@pytest.mark.parametrize("end", ["restart", "release"])
def test_new_providers_wait_for_the_search(old, issuer, other, end):
    add(old, "corp", issuer)
    give(old, "object ACL", "corp:leo", leo(issuer))
    old.orlop("issuer", "rm", "corp")
    restart(old, "point:flow.orphans.page:1+:EIO")
    assert "New providers are refused" in old.orlop("cluster", "upgrade", "finish").stdout
    assert "upgrade status" in add(old, "corp", other, check=False).stderr
    allow_issuers(old, issuer.cert, other)
    assert "try again later" in explain(old, leo(other))["reason"]
    if end == "restart":
        restart(old)
    else:
        old.orlop("user", "release", "*:")
    until("the search", lambda: not is_searching(old))
    assert explain(old, leo(other))["accepted"]
    assert (add(old, "corp", other, check=False).returncode == 0) == (end == "release")


def test_a_cluster_searches_all_pages_and_deleted_buckets(issuer, other, tmp_path):
    with old_cluster(2) as c, ThreadPoolExecutor(8) as pool:
        c.rebalanced()
        site = Site(c.proxies[0].port, folder=tmp_path).close()
        for bucket, name in ("data", "corp"), ("gone", "acme"):
            site.bucket(bucket, "o")
            add(site, name, issuer)
            own_key(site, leo(issuer))
            site.owner.put_object_acl(Bucket=bucket, Key="o", GrantRead=f'id="{name}:leo"')
            site.orlop("issuer", "rm", name)
        site.orlop("bucket", "create", "ais://two", "--props", "redundancy=2")
        for bucket in "data", "two":
            add(site, bucket, issuer)
            own_key(site, leo(issuer))
            site.owner.create_multipart_upload(Bucket=bucket, Key="unfinished", GrantRead=f'id="{bucket}:leo"')
            site.orlop("issuer", "rm", bucket)
        assert set(pool.map(lambda i: site.ask(site.root, "PUT", f"/s3/data/{i}", b"")[0], range(2100))) == {200}
        site.orlop("bucket", "rm", "--force", "ais://gone")
        restart_all(c)
        until("the upgrade", lambda: site.orlop("cluster", "upgrade", "finish", check=False).returncode == 0)
        finish(site)
        for name in "corp", "acme", "two", "data":
            assert f"{name}:leo has rights" in add(site, name, other, check=False).stderr


def test_the_search_waits_for_each_target(issuer, other, tmp_path, monkeypatch):
    with old_cluster(1) as c:
        proxy, target = c.rebalanced().members
        site = Site(proxy.port, folder=tmp_path).close()
        site.bucket("data", "o")
        add(site, "corp", issuer)
        own_key(site, leo(issuer))
        site.owner.create_multipart_upload(Bucket="data", Key="unfinished", GrantRead='id="corp:leo"')
        site.orlop("issuer", "rm", "corp")
        with monkeypatch.context() as patch:
            patch.setenv("ORLOP_FAULT", "point:flow.orphans.uploads:1+:EIO")
            restart_all(c)
        until("the upgrade", lambda: site.orlop("cluster", "upgrade", "finish", check=False).returncode == 0)
        assert "upgrade status" in add(site, "corp", other, check=False).stderr
        target.stop()
        target.start()
        finish(site)
        assert "corp:leo has rights" in add(site, "corp", other, check=False).stderr
        site.orlop("user", "release", "corp:")
        target.stop()
        target.start()
        time.sleep(6)  # longer than the period of the task, which must not reserve the name again
        add(site, "corp", other)


@contextlib.contextmanager
def second_site():
    with Node() as node:
        yield Site(node.port).close()


def test_a_backup_carries_the_reservations(old, issuer, other, tmp_path):
    add(old, "corp", issuer)
    give(old, "object ACL", "corp:leo", leo(issuer))
    old.orlop("issuer", "rm", "corp")
    upgrade(old)
    old.orlop("backup", "--all", tmp_path / "saved")
    with second_site() as site:
        add(site, "corp", other)
        assert "wrong people" in site.orlop("restore", tmp_path / "saved", check=False).stderr
        site.orlop("issuer", "rm", "corp")
        site.orlop("restore", tmp_path / "saved")
        assert "corp:leo has rights" in add(site, "corp", other, check=False).stderr


def test_a_backup_carries_the_reservation_of_a_home(old, issuer, other, tmp_path):
    allow_issuers(old, issuer.cert, issuer)
    path = give(old, "home", "leo", leo(issuer))
    allow_issuers(old, issuer.cert)
    upgrade(old)
    old.orlop("backup", "--all", tmp_path / "saved")
    assert "orlop user release 'leo'" in old.orlop("user", "add", "leo", check=False).stderr
    assert "such as homes" in add(old, "new", other).stderr
    with second_site() as site:
        site.orlop("restore", tmp_path / "saved", "--state", check=False)
        allow_issuers(site, issuer.cert, other)
        assert site.ask(leo(other), "GET", path)[0] == 403
        site.orlop("user", "release", "leo")
        assert site.ask(leo(other), "GET", path)[0] == 200


def test_an_older_backup_reserves_a_removed_issuers_name(alone, other):
    alone.bucket("data")
    about = json.loads(alone.ask(alone.root, "GET", "/v1/buckets/data", {"action": "backup-show"})[1])
    value = {"about": {**about, "names": {"issuers": {}}}, "acls": ["READ user corp:leo\n"], "hold": True}
    assert alone.ask(alone.root, "POST", "/v1/buckets/data", {"action": "backup-settings", "value": value})[0] == 200
    assert "corp:leo has rights" in add(alone, "corp", other, check=False).stderr
    allow_issuers(alone, other.cert, other)
    assert explain(alone, id_token(other, "ci", sub="corp:leo"))["user"] == "corp:leo"


@pytest.mark.parametrize("role_first", [False, True])
def test_the_homes_of_a_role_reserve_names(alone, issuer, other, role_first):
    steps = [lambda: (add(alone, "corp", issuer), own_key(alone, leo(issuer))),
             lambda: alone.orlop("role", "add", "homes", "--policy", alone.file(policy(HOME)), "--group", "ml")]
    for step in reversed(steps) if role_first else steps:
        step()
    alone.orlop("issuer", "rm", "corp")
    assert "orlop user release" in add(alone, "corp", other, check=False).stderr
    add(alone, "corp", issuer)


def max_and_mia(site, provider, claim="given_name"):
    site.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "ml")
    return [status(site, id_token(provider, "a", **{claim: "Max"})), status(site, id_token(provider, "b", **{claim: "Mia"}, middle_name="Max"))]


@pytest.mark.parametrize("claim, name", [("given_name", "corp:Max"), ("family_name", "corp:Ma?"), ("badge", "corp:Ma*")])
@pytest.mark.parametrize("change", ["configuration", "restored policy"])
def test_a_denial_follows_any_name_claim(alone, issuer, tmp_path, claim, name, change):
    alone.bucket("data", "o")
    add(alone, "corp", issuer, "--name-claim", claim)
    put_policy(alone, {**test_people.unless_called(name), "Principal": "*"})
    if change == "configuration":
        alone.orlop("issuer", "rm", "corp")
        allow_issuers(alone, issuer.cert, issuer)
        assert max_and_mia(alone, issuer, claim) == [403, 200]
        return
    alone.orlop("backup", "--all", tmp_path / "saved")
    with second_site() as site:
        add(site, "corp", issuer)
        site.orlop("restore", tmp_path / "saved")
        assert max_and_mia(site, issuer, claim) == [403, 200]


@pytest.mark.parametrize("name", ["corp", "acme"])
def test_a_denial_follows_an_unknown_name_claim(old, issuer, name):
    add(old, "corp", issuer, "--name-claim", "given_name")
    put_policy(old, denial("corp:Max"))
    old.orlop("issuer", "rm", "corp")
    upgrade(old)
    add(old, name, issuer)
    assert max_and_mia(old, issuer) == [403, 403]
    assert status(old, id_token(issuer, "c", given_name="Ida")) == 200


@pytest.fixture
def by_first_name(alone, issuer):
    alone.bucket("data", "o")
    add(alone, "corp", issuer, "--name-claim", "given_name", "--admin-group", "admins")
    alone.orlop("role", "add", "readers", "--bucket", "data=ro", "--group", "ml")
    return alone


def test_two_people_never_share_an_id(by_first_name, issuer):
    site = by_first_name
    session = login(site, id_token(issuer, "chen", given_name="Mia"))
    assert "same ID" in explain(site, id_token(issuer, "ada", 1, given_name="Mia", groups=["admins"]))["reason"]
    assert status(site, id_token(issuer, "chen", 2, given_name="Mia", azp="console", sub="pairwise")) == 200
    assert [status(site, session), status(site, session, "PUT")] == [200, 403]
    assert status(site, id_token(issuer, "chen", 3, given_name="Mia", sub="new account", groups=["admins"]), "PUT") == 200
    assert status(site, session) == 401
    site.orlop("user", "rm", "corp:Mia")
    site.orlop("user", "enable", "corp:Mia")
    assert status(site, id_token(issuer, "ada", given_name="Mia", iat=int(time.time()) + 2)) == 200


def test_a_new_value_of_the_name_claim_lifts_no_denial(by_first_name, issuer):
    put_policy(by_first_name, denial("corp:Mia"))
    people = ("chen", "Mia"), ("chen", "Maria"), ("ada", "Ada")
    assert [status(by_first_name, id_token(issuer, who, given_name=first)) for who, first in people] == [403, 403, 200]


@pytest.mark.parametrize("name", ["corp:Mia", "corp:chen"])
def test_a_removal_covers_all_ids_of_a_person(by_first_name, issuer, name):
    site = by_first_name
    own_key(site, id_token(issuer, "chen", given_name="Mia"))
    assert "new IDs" in site.orlop("issuer", "set", "corp", "--name-claim", "sub").stderr
    session = login(site, id_token(issuer, "chen", 1, given_name="Mia"))
    own_key(site, session)
    site.orlop("user", "rm", name)
    site.orlop("user", "enable", name)
    assert [key["user"] for key in rows(site, "s3", "key", "ls")] == ["root"] and status(site, session) == 401
    assert status(site, id_token(issuer, "chen", given_name="Mia", iat=int(time.time()) + 2)) == 200


def test_administrators_cannot_remove_themselves_by_a_former_id(by_first_name, issuer):
    site = by_first_name
    login(site, id_token(issuer, "chen", given_name="Mia", groups=["admins"]))
    site.orlop("issuer", "set", "corp", "--name-claim", "sub")
    session = login(site, id_token(issuer, "chen", 1, given_name="Mia", groups=["admins"]))
    for method, body in ("DELETE", None), ("PUT", b'{"disabled": true}'):
        assert "cannot disable yourself" in str(site.ask(session, method, "/v1/authn/users/corp:Mia", body))
    assert status(site, session) == 200


def test_the_audit_log_names_a_leaver(issuer, tmp_path):
    with Node(args=["--audit", tmp_path / "audit.log"]) as node:
        site = Site(node.port).close()
        add(site, "corp", issuer)
        bearer = id_token(issuer, "leo")
        session = login(site, bearer)
        site.orlop("user", "rm", "corp:leo")
        assert [status(site, token) for token in (bearer, session, bearer[:-12] + "A" * 12)] == [401] * 3
        until("the log", lambda: (tmp_path / "audit.log").read_text().count('"bucket":"data"') == 3)
    lines = [json.loads(line) for line in (tmp_path / "audit.log").read_text().splitlines()]
    assert [{"action": "iam:DeleteUser", "name": "corp:6c656f"}] in [line.get("effects") for line in lines]
    assert sorted(line.get("login", "") for line in lines if line.get("bucket") == "data") == ["", "corp:leo", "corp:leo"]

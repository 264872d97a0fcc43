"""A node that has keys or users requires credentials everywhere, and nobody is locked out or gains a right by that."""

import contextlib
import http.server
import json
import pathlib
import subprocess
import threading
import types
import zipfile

import pytest

from lib import tokens
from lib.orlop import BINARY, Cluster, Node, free_port, until
from lib.releases import PREVIOUS, released
from lib.signer import Request
from lib.wire import Access, Wire

KEY = {"ORLOP_ACCESS_KEY": "root-key", "ORLOP_SECRET_KEY": "its long secret"}
MINIO = {"MINIO_ROOT_USER": "root-key", "MINIO_ROOT_PASSWORD": "its long secret"}
PAIR, TOKEN_KEY = "root-key:its long secret", "k" * 40
FILES = {
    "config": {"cluster": {"backend": {"hf": {}}, "space": {"lowwm": "70"}}, "loops": 1},
    "keys": [{"user": "app", "access_key": "root-key", "secret_key": "its long secret"}],
    "users": {"users": [{"name": "app", "access_key": "root-key", "secret_key": "its long secret"}]},
    "failing": {"users": [{"name": "app", "roles": ["absent"]}]},
}
# options, environment; whether the native API and S3 are closed, PAIR is an administrator, and the log misses one
SETUPS = {
    "no credentials": ([], {}, False, False, False, False),
    "key in the environment": ([], KEY, True, True, True, False),
    "MinIO's variables": ([], MINIO, True, True, True, False),
    "key file": (["--s3-keys", "keys"], {}, True, True, False, True),
    "provisioned users": (["--provision", "users"], {}, True, True, False, True),
    "no user is created": (["--provision", "failing"], {}, True, True, False, True),
    "tokens": (["--token-key", "token"], {}, True, True, False, False),
    "tokens and a key": (["--token-key", "token"], KEY, True, True, False, False),
    "insecure": (["--insecure"], KEY, False, True, False, False),
}


@pytest.fixture
def orlop(tmp_path):
    def run(node, *words, status=0, stdin="", **env):
        done = subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", node.url, *map(str, words)], input=stdin,
                              env={"HOME": str(tmp_path), **env}, capture_output=True, text=True, check=False)
        assert (done.returncode == 0) == (status == 0), (words, done.stdout, done.stderr)
        return done.stdout if status == 0 else done.stderr + done.stdout
    return run


@pytest.fixture(scope="module")
def hub():
    """A hub without repositories."""
    class Missing(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(404)
            self.send_header("X-Error-Code", "RepoNotFound")
            self.send_header("Content-Length", "0")
            self.end_headers()

    with http.server.HTTPServer(("127.0.0.1", 0), Missing) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def ask(port, path, token=None, method="GET"):
    with Wire(port) as w:
        status, _, body = w.request(method, path, None, {"Authorization": f"Bearer {token}"} if token else {})
    return status, body


@pytest.mark.parametrize("name", SETUPS)
def test_an_anonymous_client(name, tmp_path, orlop, hub):
    options, env, native, s3, root, warns = SETUPS[name]
    for file, content in {**FILES, "token": None}.items():
        (tmp_path / file).touch(0o600)
        (tmp_path / file).write_text(json.dumps(content) if content else TOKEN_KEY)
    options = [tmp_path / word if (tmp_path / word).exists() else word for word in options]
    s3_port, gateway_s3 = free_port(), free_port()
    options += ["--config", tmp_path / "config"]
    with Node(args=[*options, "--s3-listen", f"127.0.0.1:{s3_port}"], env={**env, "HF_ENDPOINT": hub.url}, closes=True) as node, \
            Node([], args=["--role", "gateway", "--endpoint", node.url, "--s3-listen", f"127.0.0.1:{gateway_s3}"]) as gateway:
        admin = PAIR if root else tokens.token(TOKEN_KEY, "root", 600, admin=True) if "--token-key" in options else ""
        if admin or not native:
            orlop(node, "bucket", "create", "ais://private", **(env if root else {"ORLOP_TOKEN": admin}))
            orlop(node, "put", "-", "ais://private/o", stdin="data", ORLOP_TOKEN=admin)
            assert orlop(node, "cat", "ais://private/o", ORLOP_TOKEN=admin) == "data"
        until("the gateway", lambda: ask(gateway.port, "/v1/objects/private/o")[0] != 503)
        for port in node.port, gateway.port:
            assert ask(port, "/v1/objects/private/o")[0] == (401 if native else 200)
        for port, path in (s3_port, "/private/o"), (gateway_s3, "/private/o"), (node.port, "/s3/private/o"):
            assert ask(port, path.removesuffix("private/o") if warns else path)[0] == (403 if s3 else 200)
        assert ask(node.port, "/ui/")[0] == 200, "the console's files are public"
        assert ask(node.port, "/v1/authn/whoami")[0] == (401 if native else 200), "the console asks for a sign-in"
        assert (b"requires an Orlop token" in ask(node.port, "/hf/api/models/a/b")[1]) == native
        status, metrics = ask(node.port, "/metrics")
        assert status == 200 and (b"private" in metrics) != native
        assert ask(node.port, "/v1/health")[0] == 200
        if native:
            assert ask(node.port, "/v1/objects/private/o", method="DELETE")[0] == 401
            orlop(node, "s3", "key", "add", "app", status=1)
            assert (ask(node.port, "/v1/authn/users", PAIR)[0] == 200) == root
            assert ask(node.port, "/v1/authn/users", PAIR + "x")[0] == 401
        elif s3:
            assert ask(s3_port, "/private/o", PAIR)[0] == 403, "--insecure opens nothing more"
        assert ("restart it with --token-key" in node.log()) == warns and "its long secret" not in node.log()


def test_the_first_user_closes_a_cluster_and_locks_nobody_out(tmp_path, orlop):
    with Node(env=KEY, closes=True) as source:
        orlop(source, "user", "add", "ann", **KEY)
        orlop(source, "bucket", "create", "ais://saved", **KEY)
        orlop(source, "backup", "--all", tmp_path / "backup", **KEY)
    with Cluster(0, 0, both=3, closes=True, faults=False) as c:
        nodes = [m.node for m in c.members]
        for words in (["user", "add", "ann"], ["user", "add", "root", "--admin", "--no-password"], ["s3", "key", "add", "app"],
                      ["restore", "--state", tmp_path / "backup"]):
            for node in nodes[:2]:
                assert "lock you out" in orlop(node, *words, status=1)
        assert json.loads(ask(nodes[0].port, "/v1/authn/whoami")[1])["needs_first_admin"]
        assert orlop(nodes[0], "ls") == ""
        orlop(nodes[1], "user", "add", "root", "--admin", "--password-file=-", stdin="a password")
        assert [ask(node.port, "/v1/authn/users")[0] for node in nodes] == [401] * 3
        token = orlop(nodes[2], "login", "root", "--password-file=-", stdin="a password").strip()
        orlop(nodes[0], "restore", "--state", tmp_path / "backup", ORLOP_TOKEN=token)
        assert "ann" in orlop(nodes[0], "user", "ls", ORLOP_TOKEN=token)


@pytest.mark.parametrize("command", ["restore", "import"])
def test_a_refused_restore_or_import_changes_nothing(command, tmp_path, orlop):
    def state():
        return [orlop(node, "--json", *words) for words in (["ls"], ["user", "ls"], ["role", "ls"], ["s3", "key", "ls"], ["config", "show"])]

    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]}]}
    with zipfile.ZipFile(tmp_path / "iam.zip", "w") as export:
        for name, value in {"policies": {"all": policy}, "groups": {}, "group_mappings": {}, "svcaccts": {},
                            "users": {"ann": {"secretKey": "her long secret", "status": "enabled"}},
                            "user_mappings": {"ann": {"version": 1, "policy": "all"}}}.items():
            export.writestr(f"iam-assets/{name}.json", json.dumps(value))
    s3_port = free_port()
    with Node(args=["--s3-listen", f"127.0.0.1:{s3_port}"], env=KEY, closes=True) as source, Node(closes=True) as node:
        for words in (["bucket", "create", "ais://saved"], ["put", "-", "ais://saved/o"], ["user", "add", "ann"],
                      ["config", "set", "space.lowwm=70"], ["backup", "--all", tmp_path / "backup"]):
            orlop(source, *words, stdin="data", **KEY)
        words = {"restore": ["restore", "--state", tmp_path / "backup"],
                 "import": ["import", f"http://127.0.0.1:{s3_port}", "--iam-file", tmp_path / "iam.zip"]}[command]
        env = {"AWS_ACCESS_KEY_ID": KEY["ORLOP_ACCESS_KEY"], "AWS_SECRET_ACCESS_KEY": KEY["ORLOP_SECRET_KEY"]}
        before = state()
        for more in ["--dry-run"], []:
            assert "lock you out" in orlop(node, *words, *more, status=1, **env)
        assert state() == before
        orlop(node, "user", "add", "root", "--admin", "--password-file=-", stdin="a password")
        orlop(node, "login", "root", "--save", "--password-file=-", stdin="a password")
        orlop(node, *words, **env)
        assert "ann" in orlop(node, "user", "ls") and orlop(node, "cat", "ais://saved/o") == "data"


def test_the_users_of_an_earlier_release_keep_their_names(orlop):
    """The object ACLs of users from before feature level 14 have left no record."""
    def run(program, *words, **how):
        if program != member.binary:
            assert member.stop() == 0
            member.binary, c.args = program, []
            member.start()
            until("the node", member.ready)
        return orlop(member.node, *words, **how, **KEY)

    c = Cluster(0, 0, both=1, closes=True, args=["--feature-level", "13"])
    member, old = c.members[0], released(PREVIOUS)
    member.binary, member.env, c.access = old, dict(KEY), Access(None, PAIR)
    with contextlib.closing(c.start()):
        for words in ["add", "early"], ["add", "late"], ["add", "back"], ["rm", "early", "back"]:
            run(old, "user", *words)
        run(BINARY, "user", "release", "back")
        run(old, "user", "add", "back")  # a rollback reads the released name
        run(old, "user", "rm", "back")
        run(BINARY, "cluster", "upgrade", "finish")
        run(BINARY, "user", "add", "new")
        run(BINARY, "user", "rm", "late", "new")
        for name in "early", "late", "back":
            for words in ["user", "add", name], ["s3", "key", "add", name, "--yes"]:
                assert f"orlop user release '{name}'" in run(BINARY, *words, status=1)
        for words in ["release", "early"], ["add", "early"], ["add", "new"], ["rm", "early", "new"], ["add", "new"]:
            run(BINARY, "user", *words)
        assert "object ACLs" in run(BINARY, "user", "add", "early", status=1), "a release holds once"


def allow(bucket, folder="", **more):
    return {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/{folder}*", **more}


@pytest.fixture
def sites(tmp_path, orlop):
    """A source and an empty cluster. `carry` brings a bucket from one to the other."""
    def run(node, *words, **how):
        return orlop(node, *words, **KEY, **how)

    def s3(node, method, path, query=None, key=None, **more):
        return Request(node.url, method, f"/s3/{path}", query=query or {}, **more).sign(*(key or KEY.values())).send()[0]

    def carry(way, bucket, *options, status=0):
        if way == "restore":
            run(source, "backup", f"ais://{bucket}", tmp_path / "backup")
            return run(here, "restore", tmp_path / "backup", f"ais://{bucket}", *options, status=status)
        elif way == "import":
            return run(here, "import", f"http://127.0.0.1:{ports[0]}", bucket, *options, status=status,
                       AWS_ACCESS_KEY_ID=KEY["ORLOP_ACCESS_KEY"], AWS_SECRET_ACCESS_KEY=KEY["ORLOP_SECRET_KEY"])
        else:
            run(source, "replication", "set", f"ais://{bucket}", f"s3://{bucket}", "--aws-profile", "here", *options)
            run(source, "replication", "wait", f"ais://{bucket}")

    ports = free_port(), free_port()
    (tmp_path / "profiles").write_text(f"[here]\nendpoint_url = http://127.0.0.1:{ports[1]}\n"
                                       "aws_access_key_id = root-key\naws_secret_access_key = its long secret\n")
    env = {**KEY, "AWS_SHARED_CREDENTIALS_FILE": str(tmp_path / "profiles")}
    with Node(args=["--s3-listen", f"127.0.0.1:{ports[0]}"], env=env, closes=True) as source, \
            Node(args=["--s3-listen", f"127.0.0.1:{ports[1]}"], env=KEY, closes=True) as here:
        for node in source, here:
            run(node, "user", "add", "main", "--admin")
        yield types.SimpleNamespace(source=source, here=here, run=run, s3=s3, carry=carry)


def assert_reserved(sites, *names):
    for name in names:
        for words in ["user", "add", name], ["s3", "key", "add", name, "--prefix=other=ro"]:
            assert f"orlop user release '{name}'" in sites.run(sites.here, *words, status=1)
        assert name not in sites.run(sites.here, "user", "ls").split()


def new_reader(sites, name, path):
    """Adds a user without roles, and returns the status of their read."""
    sites.run(sites.here, "user", "add", name)
    key = sites.run(sites.here, "s3", "key", "add", name, "--format=token").strip().split(":")
    return sites.s3(sites.here, "GET", path, key=key)


@pytest.mark.parametrize("way", ["restore", "replication", "import"])
def test_the_users_in_another_clusters_policy(sites, way):
    run, source, here = sites.run, sites.source, sites.here
    statements = [allow("data", Principal={"AWS": ["arn:aws:iam::1:user/ann", "bob", "cy"]}),
                  allow("data", Effect="Deny", Principal={"AWS": "denied"})]
    run(source, "mb", "data")
    run(source, "put", "-", "ais://data/o")
    run(source, "bucket", "settings", "set", "data", "policy", json.dumps({"Statement": statements}))
    for name in "ann", "bob", "cy":  # a policy can be written before its users are added
        run(source, "user", "add", name)
    run(here, "user", "add", "cy")
    same = [] if way == "replication" else ["--same-names"]
    if same:
        assert "this cluster's user cy:" in sites.carry(way, "data", status=1)
    sites.carry(way, "data", *same)
    assert_reserved(sites, "ann", "bob")
    assert new_reader(sites, "denied", "data/o") == 403
    run(here, "s3", "key", "add", "cy")
    run(here, "user", "release", "ann", "bob")
    sites.carry(way, "data")
    assert new_reader(sites, "ann", "data/o") == new_reader(sites, "bob", "data/o") == 200
    run(here, "user", "rm", "ann")
    assert_reserved(sites, "ann")


@pytest.mark.parametrize("way", ["restore", "replication", "import"])
def test_the_roles_in_another_clusters_policy(sites, way):
    def member_reads(role):
        run(here, "user", "add", f"in-{role}", "--role", role)
        key = run(here, "s3", "key", "add", f"in-{role}", "--format=token").strip().split(":")
        return sites.s3(here, "GET", "data/o", key=key) == 200

    run, source, here, arn = sites.run, sites.source, sites.here, "arn:aws:iam::000000000000:role/"
    statements = [allow("data", Principal={"AWS": [arn + "analysts", arn + "both"]}),
                  allow("data", Condition={"ArnLike": {"aws:PrincipalArn": arn + "team-*"}}),
                  allow("data", Effect="Deny", Principal={"AWS": arn + "denied"})]
    for words in ["mb", "data"], ["put", "-", "ais://data/o"], ["bucket", "settings", "set", "data", "policy", json.dumps({"Statement": statements})]:
        run(source, *words)
    run(source, "role", "add", "team-here")  # a policy that is written here reserves nothing
    for name in "both", "denied":
        run(here, "role", "add", name)
    same = [] if way == "replication" else ["--same-names"]
    if same:
        assert "this cluster's role both:" in sites.carry(way, "data", status=1)
        assert way == "import" or "data" not in run(here, "ls")
    sites.carry(way, "data", *same)
    for name in "analysts", "team-a":
        assert f"orlop role release '{name}'" in run(here, "role", "add", name, status=1)
    assert "not reserved" in run(here, "role", "release", "other", "analysts", status=3)
    sites.carry(way, "data")
    for name in "analysts", "other":
        run(here, "role", "add", name)
    assert member_reads("analysts") and member_reads("both") and not member_reads("other")


@pytest.mark.parametrize("where", ["owner", "bucket ACL", "object ACL", "home"])
def test_a_restore_refuses_a_user_whom_both_clusters_have(sites, where, tmp_path):
    run, source, here, grant = sites.run, sites.source, sites.here, {"x-amz-grant-read": "id=ann"}
    for node in source, here:
        run(node, "user", "add", "ann", "--admin")
    key = run(source, "s3", "key", "add", "ann", "--format=token").strip().split(":")
    assert sites.s3(source, "PUT", "data", key=key if where == "owner" else None, headers=grant if where == "bucket ACL" else {}) == 200
    if where == "object ACL":
        assert sites.s3(source, "PUT", "data/o", body=b"x", headers=grant) == 200
    if where == "home":
        run(source, "bucket", "settings", "set", "data", "policy", json.dumps({"Version": "2012-10-17", "Statement": [allow("data", "${aws:username}/")]}))
    assert "this cluster's user ann:" in sites.carry("restore", "data", status=1)
    run(source, "restore", tmp_path / "backup", "ais://data=ais://in-its-own-cluster")
    sites.carry("restore", "data", "--same-names")


@pytest.mark.parametrize("way", ["restore", "replication", "import"])
def test_the_users_in_another_clusters_conditions_and_variables(sites, way):
    statements = [allow("data", "${aws:username}/"), allow("data", Condition={"ArnLike": {"aws:PrincipalArn": "arn:aws:iam::*:user/bob"}})]
    for words in (["user", "add", "ann"], ["user", "add", "left"], ["user", "rm", "left"], ["mb", "data"], ["put", "-", "ais://data/ann/o"],
                  ["bucket", "settings", "set", "data", "policy", json.dumps({"Version": "2012-10-17", "Statement": statements})]):
        sites.run(sites.source, *words)
    sites.carry(way, "data")
    assert_reserved(sites, "bob", *(["ann", "left"] if way != "import" else []))  # S3 does not list a service's users
    assert new_reader(sites, "newcomer", "data/ann/o") == 403


@pytest.mark.parametrize("way", ["restore", "replication"])
def test_the_users_in_another_clusters_acls(sites, way):
    run, source, here = sites.run, sites.source, sites.here
    for name in "ann", "bob", "cy":
        run(source, "user", "add", name, "--admin")
    owner = run(source, "s3", "key", "add", "cy", "--format=token").strip().split(":")
    assert sites.s3(source, "PUT", "data", key=owner, headers={"x-amz-grant-read": "id=ann"}) == 200
    assert sites.s3(source, "PUT", "data/o", body=b"x", headers={"x-amz-grant-read": "id=bob"}) == 200
    sites.carry(way, "data")
    assert_reserved(sites, "ann", "bob", *(["cy"] if way == "restore" else []))  # the owner follows only with --users
    run(here, "user", "release", "bob")
    assert new_reader(sites, "bob", "data/o") == 200
    run(here, "user", "rm", "bob")
    assert_reserved(sites, "bob")


def test_a_release_goes_on_after_a_name_without_rights(sites):
    run, source, here = sites.run, sites.source, sites.here
    run(source, "user", "add", "cy")
    run(source, "mb", "data")
    assert sites.s3(source, "PUT", "data/o", body=b"x", headers={"x-amz-grant-read": "id=cy"}) == 200
    sites.carry("restore", "data")
    assert '"ann" is not reserved' in run(here, "user", "release", "ann", "cy", status=3)
    assert new_reader(sites, "cy", "data/o") == 200


def test_releasing_a_present_user_frees_nothing(sites):
    run, here = sites.run, sites.here
    run(here, "user", "add", "bob")
    run(here, "mb", "data")
    assert sites.s3(here, "PUT", "data/o", body=b"x", headers={"x-amz-grant-read": "id=bob"}) == 200
    run(here, "user", "release", "bob")
    run(here, "user", "rm", "bob")
    assert_reserved(sites, "bob")


@pytest.mark.parametrize("way", ["restore", "replication"])
def test_the_other_clusters_users_can_follow_their_rights(sites, way, tmp_path):
    for words in (["user", "add", "ann"], ["mb", "data"],
                  ["bucket", "settings", "set", "data", "policy", json.dumps({"Statement": [allow("data", Principal={"AWS": "ann"})]})]):
        sites.run(sites.source, *words)
    sites.carry(way, "data")
    if way == "restore":
        sites.run(sites.source, "backup", "--all", tmp_path / "all")
        sites.run(sites.here, "restore", tmp_path / "all", "--state")
    else:  # the site's own user "main" stays, which `wait` would report
        sites.run(sites.source, "replication", "set", "ais://data", "s3://data", "--users")
    until("the user", lambda: "ann" in sites.run(sites.here, "user", "ls").split())


def test_a_bucket_policy_of_minio_gives_users_nothing(sites, tmp_path):
    with zipfile.ZipFile(tmp_path / "iam.zip", "w") as export:
        for name in "policies", "groups", "group_mappings", "svcaccts", "users", "user_mappings":
            export.writestr(f"iam-assets/{name}.json", "{}")
    statements = [allow("data", "${aws:username}/"), allow("data", Condition={"Null": {"aws:username": "false"}})]
    for words in (["mb", "data"], ["put", "-", "ais://data/ann/o"],
                  ["bucket", "settings", "set", "data", "policy", json.dumps({"Version": "2012-10-17", "Statement": statements})]):
        sites.run(sites.source, *words)
    sites.carry("import", "data", "--iam-file", tmp_path / "iam.zip")
    assert new_reader(sites, "ann", "data/ann/o") == ask(sites.here.port, "/s3/data/ann/o")[0] == 403


def test_provisioning_says_that_a_name_is_reserved(orlop, tmp_path):
    statement = {"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam:::user/app"}, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::private/*"}
    (tmp_path / "users").touch(0o600)
    (tmp_path / "users").write_text(json.dumps({"users": [{"name": "app"}]}))
    with Node(env=KEY, closes=True) as node:
        for words in (["user", "add", "app"], ["mb", "private"],
                      ["bucket", "settings", "set", "private", "policy", json.dumps({"Statement": [statement]})], ["user", "rm", "app"]):
            orlop(node, *words, **KEY)
        node.stop()
        node.args = [*node.args, "--provision", tmp_path / "users"]
        node.start()
        assert "app" not in orlop(node, "user", "ls", **KEY)
        assert "orlop user release 'app'" in node.log() and "next start" in node.log()
        orlop(node, "user", "release", "app", **KEY)
        node.stop()
        node.start()
        assert "app" in orlop(node, "user", "ls", **KEY)


def test_the_key_of_the_environment_ends_with_its_user(orlop):
    with Node(env=KEY, closes=True) as node:
        orlop(node, "config", "set", "auth.client_auth_required=true", status=1, **KEY)  # the key would no longer be an administrator
        orlop(node, "user", "add", "main", **KEY)
        for verb in "disable", "rm":
            refusal = orlop(node, "user", verb, "main", status=1, **KEY)
            assert "only administrator" in refusal and "orlop user add NAME --admin" in refusal and "login" not in refusal
        orlop(node, "user", "add", "root", "--admin", **KEY)
        orlop(node, "user", "rm", "main", **KEY)
        assert ask(node.port, "/v1/authn/users", PAIR)[0] == ask(node.port, "/v1/authn/users")[0] == 401


def test_a_rolling_upgrade_cuts_off_no_node(orlop):
    c = Cluster(0, 0, both=3, closes=True)
    c.access = Access(None, PAIR)
    for m in c.members:
        m.binary, m.env = released(PREVIOUS), dict(KEY)
    with contextlib.closing(c.start()):
        c.rebalanced()
        orlop(c.members[0].node, "bucket", "create", "ais://data", **KEY)
        for number, upgraded in enumerate(c.members):
            assert upgraded.stop() == 0
            upgraded.binary = BINARY
            upgraded.start()
            until("all nodes", lambda: all(m.ready() for m in c.members))
            for m in c.members:
                name = f"{number}-{m.name}"
                orlop(m.node, "bucket", "create", f"ais://b{name}", **KEY)
                for i in range(4):
                    orlop(m.node, "put", "-", f"ais://data/{name}-{i}", stdin=name, **KEY)
                    assert orlop(m.node, "cat", f"ais://data/{name}-{i}", **KEY) == name
                    assert Request(m.node.url, "GET", f"/s3/data/{name}-{i}").sign(*KEY.values()).send()[2] == name.encode()
                assert ask(m.port, "/v1/cluster?what=smap")[0] == 401
        orlop(c.members[1].node, "cp", "-r", "ais://data", "ais://b0-both0", **KEY)
        assert len(orlop(c.members[2].node, "ls", "ais://b0-both0", **KEY).splitlines()) == 36

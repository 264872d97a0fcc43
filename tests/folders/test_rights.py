"""A user with one folder sees their own rights, and commands do what their names say."""

import json

import pytest


def says(effect, action, resource, **more):
    return {"Effect": effect, "Action": action, "Resource": f"arn:aws:s3:::{resource}", **more}


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def show(account, bucket, prefix, token=None):
    with account.wire() as wire:
        status, _, body = wire.request("GET", f"/v1/buckets/{bucket}?prefix={prefix}", '{"action": "show-folder"}',
                                       {"Authorization": f"Bearer {token or account.token}"})
    return json.loads(body) if status == 200 else status


def narrow_key(admin, account, prefix):
    return admin.orlop("s3", "key", "add", account.name, f"--prefix={prefix}", "--format=token").stdout.strip()


def folders(account):
    return {f"{each['bucket']}/{each['prefix']}": each["access"] for each in account.json("whoami")["folders"]}


def test_four_facts_about_the_folder_and_no_more(admin, folder_user, bucket):
    def setting(name, value):
        admin.orlop("bucket", "settings", "set", bucket, name, value)

    assert show(folder_user, bucket, "team/") == {"cached": False, "redundancy": "3", "keeps_versions": False, "expires_versions": False}
    setting("versioning", "on")
    rule = {"Status": "Enabled", "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
    setting("lifecycle", json.dumps({"Rules": [{**rule, "ID": folder, "Filter": {"Prefix": folder}} for folder in ("other-team/", "team/runs/")]}))
    assert show(folder_user, bucket, "team/") == {"cached": False, "redundancy": "3", "keeps_versions": True, "expires_versions": False}
    assert show(folder_user, bucket, "team/runs/1/")["expires_versions"]
    for other in (bucket, "other-team/"), (bucket, ""), (bucket, "team"), ("absent", "team/"):
        assert show(folder_user, *other) == 403
    with folder_user.wire() as wire:
        assert wire.request("HEAD", f"/v1/buckets/{bucket}")[0] == 403

    key = narrow_key(admin, folder_user, f"{bucket}/team/runs/=ro")
    assert show(folder_user, bucket, "team/", key) == 403 and show(folder_user, bucket, "team/runs/", key)["keeps_versions"]
    for action, left in ("s3:GetBucketVersioning", "expires_versions"), ("s3:GetLifecycleConfiguration", "keeps_versions"):
        setting("policy", policy(says("Deny", action, bucket, Principal={"AWS": folder_user.name})))
        assert set(show(folder_user, bucket, "team/")) == {"cached", "redundancy", left}
    setting("policy", policy(says("Deny", "s3:ListBucket", bucket, Principal="*")))
    assert show(folder_user, bucket, "team/") == 403


def test_whoami_prints_only_what_is_allowed(admin, folder_colleague, bucket, tmp_path):
    (tmp_path / "policy").write_text(policy(
        says("Allow", "s3:GetObject", f"{bucket}/home/${{aws:username}}/*"),
        says("Allow", "s3:GetObject", f"{bucket}/hidden-1/*", Condition={"StringEquals": {"aws:username": "somebody"}}),
        says("Deny", "s3:*", f"{bucket}/team/hidden-2/*"),
        says("Deny", "s3:*", f"{bucket}/hidden-3/*")))
    user = admin.add_user(f"--prefix={bucket}/team/=rw", f"--prefix={bucket}/base=ro", "--policy", tmp_path / "policy")
    admin.orlop("bucket", "settings", "set", bucket, "policy", policy(
        says("Allow", "s3:GetObject", f"{bucket}/invited/*", Principal={"AWS": f"arn:aws:iam::1:role/{user.name}"}),
        says("Allow", "s3:GetObject", f"{bucket}/hidden-3/*", Principal={"AWS": user.name}),
        says("Allow", "s3:GetObject", f"{bucket}/team/hidden-4/*", Principal={"AWS": folder_colleague.name}),
        says("Allow", "s3:GetObject", f"{bucket}/hidden-5/*", Principal="*")))
    uri = f"ais://{bucket}/"
    assert folders(user) == {uri + "team/": "rw", uri + "base/": "ro", f"{uri}home/{user.name}/": "GET", uri + "invited/": "GET"}
    printed = user.orlop("whoami").stdout
    assert f"folder    {uri}team/: rw" in printed and "hidden" not in printed
    user.token = narrow_key(admin, user, f"{bucket}/team/runs/=ro")
    assert folders(user) == {uri + "team/runs/": "ro"}


def test_ls_adds_the_final_slash(folder_user, user, bucket):
    for name in "team/a", "teamwork":
        user.orlop("put", "-", f"ais://{bucket}/{name}")
    for options in [], ["-r"]:
        assert folder_user.orlop("ls", *options, f"ais://{bucket}/team").stdout == "team/a\n"
    assert "teamwork" in user.orlop("ls", "-r", f"ais://{bucket}/team").stdout
    for other in "tea", "teamwork", "":
        assert "no permission" in folder_user.orlop("ls", f"ais://{bucket}/{other}", status=None).stderr


def test_a_move_to_a_name_without_its_scheme_is_refused(folder_user, bucket, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    folder_user.orlop("put", "-", f"ais://{bucket}/team/a")
    assert "is a local path" in folder_user.orlop("mv", f"ais://{bucket}/team/a", f"{bucket}/team/b", status=2).stderr


@pytest.mark.same_user
def test_a_dry_run_fails_where_the_user_may_not_write(admin, folder_user, bucket, tmp_path):
    home = f"ais://{bucket}/team"
    (tmp_path / "a").write_text("a")
    folder_user.orlop("put", tmp_path / "a", f"{home}/in/a")
    admin.orlop("mb", f"{bucket}-closed")
    for *command, name in (("cp", f"{home}/in/a", "a"), ("mv", f"{home}/in/a", "a"), ("cp", "-r", f"{home}/in", ""),
                           ("cp", tmp_path / "a", "a"), ("shard", "create", "--overwrite", tmp_path, "a.tar")):
        assert f"{home}/out/" in folder_user.orlop(*command, f"{home}/out/{name}", "--dry-run").stdout
        for folder, reason in ("-closed/team", "no permission"), ("/other-team", "no permission"), ("-absent/team", "not exist"):
            done = folder_user.orlop(*command, f"ais://{bucket}{folder}/{name}", "--dry-run", status=None)
            assert done.returncode and reason in done.stderr and folder not in done.stdout, done

    denial = says("Deny", "s3:PutObject", f"{bucket}/team/out/closed/*", Principal="*")
    admin.orlop("bucket", "settings", "set", bucket, "policy", policy(denial))
    folder_user.orlop("put", tmp_path / "a", f"{home}/in/closed/b")
    done = folder_user.orlop("cp", "-r", f"{home}/in/", f"{home}/out/", "--dry-run", status=4)
    assert f"{home}/out/a" in done.stdout and f"{home}/out/closed/b" in done.stderr and "closed" not in done.stdout


@pytest.mark.same_user
def test_new_metadata_is_refused_before_the_copy(admin, folder_user, bucket):
    source, copy = f"ais://{bucket}/team/a", f"ais://{bucket}/team/b"
    folder_user.orlop("put", "-", source)
    for command in "cp", "mv":
        for option in "--content-type=text/csv", "--custom=a=b":
            assert "UPDATE-OBJECT" in folder_user.orlop(command, source, copy, option, status=1).stderr
    assert folder_user.orlop("ls", f"ais://{bucket}/team/").stdout == "team/a\n"
    admin.orlop("role", "set", folder_user.name, f"--bucket={bucket}=rw,UPDATE-OBJECT")
    folder_user.orlop("cp", source, copy, "--content-type=text/csv")
    assert "text/csv" in folder_user.orlop("head", copy).stdout


@pytest.mark.same_user
def test_head_shows_the_redundancy(admin, folder_user, bucket):
    folder_user.orlop("put", "-", uri := f"ais://{bucket}/team/a")
    assert folder_user.json("head", uri)["redundancy"] == admin.json("head", uri)["redundancy"] == "3"


@pytest.mark.parametrize("command", ["put -r", "cp -r", "sync", "shard create"])
def test_a_link_out_of_the_source_requires_a_choice(folder_user, bucket, tmp_path, command):
    def upload(folder, *options, status=0):
        uri = f"ais://{bucket}/team/{folder}/"
        packs = command == "shard create"
        done = folder_user.orlop(*command.split(), tmp_path / "project", uri + "all.tar" * packs, *options, status=status)
        if status:
            assert not folder_user.orlop("ls", uri).stdout
            return done.stderr
        printed = folder_user.orlop(*(["shard", "ls", uri + "all.tar"] if packs else ["find", uri])).stdout
        return {name.removeprefix(uri) for name in printed.split()}

    for name in "project/a", "project/code/b", "project-private/secret", "blobs/weights":
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(name)
    for link, target in ("inside", "code"), ("weights", "../blobs/weights"), ("code/zz", "../../project-private"):
        (tmp_path / "project" / link).symlink_to(target)
    own = {"a", "code/b", "inside/b", "weights"}
    assert "code/zz is a link" in upload("refused", status=1)
    assert "inside/zz is a link" in upload("refused", "--exclude=code", status=1)
    assert "cannot be combined" in upload("refused", "--skip-links", "--follow-links", status=2)
    assert upload("skipped", "--skip-links") == upload("excluded", "--exclude=zz") == own
    assert upload("followed", "--follow-links") == own | {"code/zz/secret", "inside/zz/secret"}
    if command == "sync":
        uri = f"ais://{bucket}/team/followed/"
        assert "was not deleted" in folder_user.orlop("sync", tmp_path / "project", uri, "--skip-links", "--delete", status=4).stderr
        assert folder_user.orlop("cat", uri + "code/zz/secret").stdout == "project-private/secret"


def test_the_property_that_keeps_no_versions_is_refused(admin, bucket):
    def change(value, status=0):
        return admin.orlop("bucket", "props", "set", bucket, f"versioning.enabled={value}", status=status).stderr

    for value in "true", "yes":
        assert "orlop bucket settings set BUCKET versioning on" in change(value, status=2)
    assert "versioning on" in admin.orlop("mb", f"{bucket}-new", "--props=versioning.enabled=true", status=2).stderr
    with admin.wire() as wire:
        wire.expect(wire.action("PATCH", f"/v1/buckets/{bucket}", "set-bprops", {"versioning": {"enabled": True}}))
    change("false")
    assert "only counts overwrites" in change("true")
    admin.orlop("bucket", "settings", "set", bucket, "versioning", "on")
    change("true")

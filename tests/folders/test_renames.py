"""No request needs the client's token at the target of a redirect, which never gets it."""

import json

import pytest

NAMES = [str(n) for n in range(12)]  # each node owns some of them


def set_policy(admin, bucket, **statement):
    statement = {"Effect": "Deny", "Action": "s3:*Object*", "Resource": f"arn:aws:s3:::{bucket}/*", **statement}
    admin.orlop("bucket", "settings", "set", bucket, "policy", json.dumps({"Version": "2012-10-17", "Statement": [statement]}))


@pytest.fixture
def files(tmp_path):
    for name in NAMES:
        (tmp_path / name).write_text(name)
    return tmp_path


def test_a_folder_is_moved_whole(folder_user, bucket, files):
    home = f"ais://{bucket}/team/"
    folder_user.orlop("cp", "-r", files, home + "tmp/")
    folder_user.orlop("mv", "-r", home + "tmp/", home + "final/")
    assert sorted(folder_user.orlop("find", home).stdout.split()) == sorted(f"{home}final/{name}" for name in NAMES)


@pytest.mark.parametrize("how", ["NotPrincipal", "condition"])
def test_a_bucket_that_denies_all_but_one_role(admin, user, colleague, bucket, files, how):
    role, uri = f"arn:aws:iam::000000000000:role/{user.name}", f"ais://{bucket}/"
    if how == "NotPrincipal":
        set_policy(admin, bucket, NotPrincipal={"AWS": role})
    else:
        set_policy(admin, bucket, Principal="*", Condition={"ArnNotEquals": {"aws:PrincipalArn": role}})
    user.orlop("cp", "-r", files, uri + "a/")
    user.orlop("cp", "-r", uri + "a/", uri + "b/")
    user.orlop("mv", "-r", uri + "b/", uri + "c/")
    names = [f"{uri}c/{name}" for name in NAMES]
    assert user.orlop("cat", *names).stdout == "".join(NAMES)
    user.orlop("head", *names)
    for _ in range(6):  # a batch goes to any target
        user.orlop("get-batch", uri, files / "batch.tar", "c/0", "c/1")
    assert "no permission" in colleague.orlop("cat", names[0], status=None).stderr
    user.orlop("rm", *names)


@pytest.mark.parametrize("who", ["folder", "role in a condition"])
def test_no_redirect_vouches_for_a_new_name(cluster, admin, user, folder_user, bucket, who):
    if who == "folder":
        user = folder_user
    else:
        set_policy(admin, bucket, Principal="*", Resource=f"arn:aws:s3:::{bucket}/other/*",
                   Condition={"ArnLike": {"aws:PrincipalArn": f"arn:aws:iam::*:role/{user.name}"}})
    user.orlop("put", "-", f"ais://{bucket}/team/0", stdin="data")
    for n, member in enumerate(cluster.members * 2):
        for to, status in ("other/o", 403), (f"team/{n + 1}", 200):
            with user.wire(member) as wire:
                wire.expect(wire.rename(bucket, f"team/{n}", to), status)
                assert wire.redirects == 0

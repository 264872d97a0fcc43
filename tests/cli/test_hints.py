"""What a newcomer types first either works or names the remedy."""

import itertools
import subprocess

import pytest


def test_the_s3_name_of_a_bucket(admin, folder_user, bucket):
    for who, words in itertools.product((admin, folder_user), (["ls", f"s3://{bucket}/team/"], ["cat", f"s3://{bucket}/team/a"], ["put", "-", f"s3://{bucket}/team/a"])):
        done = who.orlop(*words, status=None)
        error = done.stderr
        assert done.returncode in (1, 3) and f"did you mean ais://{bucket}?" in error and "backend=" not in error, error
    assert "enable the provider" in folder_user.orlop("ls", "s3://elsewhere", status=3).stderr


def test_aistores_login_at_the_api_port(folder_user):
    status, _, body = folder_user.wire().request("POST", f"/v1/users/{folder_user.name}", body=b'{"password": "secret"}')
    assert status == 400 and b"--authn-listen" in body and b"orlop login" in body


def test_a_key_as_a_token(folder_user, tmp_path):
    key = folder_user.orlop("s3", "key", "add", "--format=token").stdout
    (tmp_path / "key").write_text(folder_user.orlop("s3", "key", "rotate", key.partition(":")[0], "--format=token").stdout)
    assert folder_user.name in folder_user.orlop("--token-file", tmp_path / "key", "whoami").stdout


def test_a_key_as_variables(admin, folder_user):
    secret = "it's-$(echo)-`a`-\\-'secret'"
    exports = admin.orlop("s3", "key", "add", folder_user.name, "--access-key=QUOTED", "--secret-file=-", "--format=env", stdin=secret).stdout
    shown = subprocess.check_output(["sh", "-c", exports + "printenv AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY"], text=True)
    assert shown == f"QUOTED\n{secret}\n"


@pytest.mark.parametrize("options", [["--format=yaml"], ["--format=env", "--json"]])
def test_a_wrong_format_creates_no_key(admin, folder_user, options):
    assert "--format" in folder_user.orlop("s3", "key", "add", *options, status=2).stderr
    assert admin.orlop("s3", "key", "ls", folder_user.name).stdout == ""

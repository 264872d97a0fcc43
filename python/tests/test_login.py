"""The login that `orlop login` has saved."""

from __future__ import annotations

import json
import multiprocessing
import os
import pathlib
import pickle
import subprocess
from collections.abc import Iterator
from multiprocessing.connection import Connection

import pytest

import orlop
import orlop.local
from lib.orlop import BINARY


def command(*words: str, **variables: str) -> str:
    done = subprocess.run(["orlop", *words], input="a password", env={**os.environ, **variables}, capture_output=True, text=True)
    assert done.returncode == 0, (words, done.stderr)
    return done.stdout.strip()


def login(*where: str) -> None:
    command(*where, "login", "ann", "--password-file", "-", "--save")


def read(bucket: orlop.Bucket) -> bytes:
    return bytes(orlop.Bucket(bucket.uri, **bucket._options).get("o"))


def token_of(**options: str) -> str:
    return orlop.Bucket("ais://data", **options)._core.token()


@pytest.fixture(autouse=True)
def saved(monkeypatch: pytest.MonkeyPatch, tmp_path: pathlib.Path) -> pathlib.Path:
    for name in [name for name in os.environ if name.startswith(("ORLOP_", "AIS_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PATH", str(pathlib.Path(BINARY).parent), prepend=os.pathsep)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    return tmp_path / "orlop/profiles.json"


@pytest.fixture
def url(saved: pathlib.Path) -> Iterator[str]:
    with orlop.local.Node() as node:
        node.bucket("ais://data").create().put("o", b"private")
        command("--endpoint", node.endpoint, "user", "add", "ann", "--admin", "--password-file", "-", ORLOP_TOKEN=node.token)
        yield node.endpoint


def test_a_bucket_follows_the_logins(url: str) -> None:
    bucket = orlop.Bucket("ais://data", endpoint=url)
    for _ in range(2):
        with pytest.raises(orlop.Denied):
            bucket.get("o")
        login("--endpoint", url)
        assert bucket.get("o") == read(bucket) == b"private"
        assert [bytes(sample) for sample in bucket.epoch(["o"])] == [b"private"]
        assert bucket._core.token().encode() not in pickle.dumps(bucket)
        command("--endpoint", url, "logout")


def test_the_key_that_closes_a_node_comes_last(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    other = "http://127.0.0.1:9"  # never contacted
    key = command("--endpoint", url, "login", "ann", "--password-file", "-")
    key = command("--endpoint", url, "s3", "key", "add", "ann", "--format=token", ORLOP_TOKEN=key)
    for names in ("MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"), ("ORLOP_ACCESS_KEY", "ORLOP_SECRET_KEY"):
        assert token_of() == ""
        for name, value in zip(names, key.split(":"), strict=True):
            monkeypatch.setenv(name, value)
    assert token_of() == token_of(endpoint="http://127.0.0.1:8080") == key and token_of(endpoint=url) == ""
    command("profile", "set", "forwarded", "http://127.0.0.1:8080")
    with monkeypatch.context() as patch:
        patch.setenv("ORLOP_PROFILE", "forwarded")
        assert token_of() == ""
    monkeypatch.setenv("ORLOP_ENDPOINT", url)
    bucket = orlop.Bucket("ais://data")
    assert read(bucket) == b"private" and key.encode() not in pickle.dumps(bucket._options_elsewhere())
    assert orlop.Bucket(bucket.uri, **bucket._options_elsewhere())._core.token() == key
    assert token_of(endpoint=other) == token_of(endpoint="http://127.0.0.1:8080") == token_of(token="") == ""
    command("profile", "set", "lab", url)
    assert b"token required" in subprocess.run(["orlop", "--profile=lab", "ls"], capture_output=True).stderr
    login()
    assert token_of() not in ("", key)
    monkeypatch.setenv("ORLOP_TOKEN", "first")
    assert token_of() == "first"


def test_a_login_stays_with_its_cluster(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    other = "http://127.0.0.1:9"  # never contacted
    command("profile", "set", "lab", f"{url},{other}")
    login("--profile", "lab")
    assert token_of(endpoint=url) == ""  # the profile is not selected
    command("profile", "use", "lab")
    assert token_of(endpoint=url) == token_of(endpoint=f"{other},{url}/") != ""
    for endpoint in f"{url},http://127.0.0.1:7", url[:-1], url.replace("http:", "https:"):
        assert token_of(endpoint=endpoint) == "", endpoint
    unchanged = orlop.Bucket("ais://data")._core
    assert (unchanged.endpoint, unchanged.token()) == ("http://127.0.0.1:8080", "")
    monkeypatch.setenv("ORLOP_PROFILE", "lab")
    assert orlop.Bucket("ais://data").get("o") == b"private"
    monkeypatch.setenv("ORLOP_ENDPOINT", "http://127.0.0.1:7")
    assert token_of() == ""
    monkeypatch.delenv("ORLOP_ENDPOINT")
    monkeypatch.setenv("ORLOP_PROFILE", "typo")
    with pytest.raises(orlop.Invalid, match="no profile"):
        token_of()


def test_explicit_credentials_win(url: str, monkeypatch: pytest.MonkeyPatch, tmp_path: pathlib.Path) -> None:
    login("--endpoint", url)
    file = tmp_path / "token"
    file.touch(0o600)
    file.write_text("wrong")
    for options in {"token": "wrong"}, {"token": ""}, {"token_file": str(file)}:
        with pytest.raises(orlop.Denied):
            orlop.Bucket("ais://data", endpoint=url, **options).get("o")
    for name in "ORLOP_TOKEN", "AIS_AUTHN_TOKEN", "AIS_AUTHN_TOKEN_FILE", "ORLOP_CERT":
        with monkeypatch.context() as patch, pytest.raises(orlop.Denied):
            patch.setenv(name, str(file))
            orlop.Bucket("ais://data", endpoint=url).get("o")


def test_a_profile_ignores_the_environments_token(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    command("profile", "set", "lab", url)
    login("--profile", "lab")
    monkeypatch.setenv("ORLOP_PROFILE", "lab")
    monkeypatch.setenv("ORLOP_TOKEN", "of another cluster")
    bucket, explicit = orlop.Bucket("ais://data"), orlop.Bucket("ais://data", token="own")._core
    assert (bucket._core.endpoint, explicit.endpoint, explicit.token()) == (url, url, "own")
    with pytest.raises(orlop.Invalid, match="the token is empty"):
        orlop.Bucket("ais://data", token="")
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        assert pool.map(read, [bucket]) == [b"private"]
    assert orlop.Bucket("ais://data", **bucket._options_elsewhere()).get("o") == b"private"


def test_fsspec_uses_the_present_login(url: str) -> None:
    pytest.importorskip("fsspec")
    from orlop.fs import OrlopFileSystem

    login("--endpoint", url)
    assert OrlopFileSystem(endpoint=url).cat_file("data/o") == b"private"
    login("--endpoint", url)  # the first token stays valid
    command("--endpoint", url, "logout")
    with pytest.raises(orlop.Denied):
        OrlopFileSystem(endpoint=url).open("data/o")


def test_a_worker_that_knows_more_nodes(url: str) -> None:
    login("--endpoint", url)
    bucket = orlop.Bucket("ais://data", endpoint=f"{url},http://127.0.0.1:9", _login=url)
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        assert pool.map(read, [bucket, orlop.Bucket("ais://data", endpoint=url)]) == [b"private"] * 2


def test_a_cluster_without_users_ignores_the_file(bucket: orlop.Bucket, saved: pathlib.Path) -> None:
    bucket.put("o", b"public")
    saved.parent.mkdir()
    saved.touch(0o600)
    for text in json.dumps({"endpoints": {bucket._core.endpoint: {"token": "outdated"}}}), "damaged":
        saved.write_text(text)
        assert read(bucket) == b"public"


def send_tokens(bucket: orlop.Bucket, out: Connection) -> None:
    out.send((bucket._core.token(), token_of(endpoint=bucket._core.endpoint)))


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_a_child_has_the_token_of_its_bucket(url: str, monkeypatch: pytest.MonkeyPatch, method: str) -> None:
    """A fork server keeps the environment with which it has started."""
    context = multiprocessing.get_context(method)
    for own, later in ("first", "second"), ("third", "fourth"):
        monkeypatch.setenv("ORLOP_TOKEN", own)
        bucket = orlop.Bucket("ais://data", endpoint=url)
        monkeypatch.setenv("ORLOP_TOKEN", later)
        received, out = context.Pipe()
        child = context.Process(target=send_tokens, args=(bucket, out))
        child.start()
        child.join()
        assert child.exitcode == 0 and received.recv() == (own, later)
        assert own.encode() not in pickle.dumps(bucket)

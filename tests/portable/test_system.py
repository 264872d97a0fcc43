"""The ordinary build on an old kernel, and with the file layout of another distribution."""

import json
import os
import pathlib
import ssl
import subprocess
import sys

import pytest

from lib import namespaces
from lib.orlop import BINARY, ROOT, Node, make_cert, scratch

OLD_KERNEL = str(ROOT / "tests/lib/old-kernel")
ENV = {k: v for k, v in os.environ.items() if not k.startswith(("SSL_", "ORLOP_", "AIS_"))}
CHANGES_THE_BUNDLE = """
import shutil, sys
from lib.liborlop import Liborlop
from lib.node import until

client = Liborlop(sys.argv[1], "ais://none")

def error():
    try:
        client.get("o")
    except AssertionError as e:
        return str(e)

assert "certificate" in error()
shutil.copy(*sys.argv[2:])
until("the new CA to be trusted", lambda: "certificate" not in error())
"""


def orlop(*words, prefix=()):
    return subprocess.run([*prefix, pathlib.Path(BINARY).with_name("orlop"), *words], env=ENV,
                          capture_output=True, text=True)


def after(commands):
    """A prefix that runs the shell commands first, in a mount namespace."""
    if os.geteuid() != 0 or not namespaces.available():
        pytest.skip("mounting requires root and namespaces")
    return ["unshare", "--mount", "sh", "-ec", f'{commands}; exec "$@"', "-"]


def lacking(done):
    return " ".join(f["message"] for f in json.loads(done.stdout)["findings"] if f["check"] == "features")


def test_a_missing_protection_is_named(tmp_path):
    assert "no Landlock" in lacking(orlop("doctor", "--json", tmp_path, prefix=[OLD_KERNEL]))
    with Node(prefix=[OLD_KERNEL], args=["--sandbox", "strict"]) as node:
        assert any(line.startswith("WARN") and "no Landlock" in line for line in node.log().splitlines())
        assert "no Landlock" in lacking(orlop("--endpoint", node.url, "doctor", "--json"))


def test_a_missing_file_system_feature_is_named(tmp_path):
    ramfs = after(f"mount -t ramfs none {tmp_path}")
    assert f"{tmp_path} has no fallocate" in lacking(orlop("doctor", "--json", tmp_path, prefix=ramfs))
    assert "fallocate" not in lacking(orlop("doctor", "--json", "/dev/shm"))


def test_etl_cannot_write_below_a_shown_path_on_an_old_kernel(tmp_path, request):
    shown = scratch("etl-shown")
    request.addfinalizer(shown.rmdir)
    inner = f"'{shown}/a mount'"
    mounts = after(f"mount -t tmpfs none {shown}; mkdir {inner}; "
                   f"mount -t tmpfs -o noexec,noatime none {inner}; echo seen >{inner}/word")
    (tmp_path / "etl.json").write_text(json.dumps({"commands": ["sh"], "see": [str(shown)]}))
    with Node(prefix=[*mounts, OLD_KERNEL], args=["--etl", tmp_path / "etl.json"]) as node, node.wire() as w:
        w.expect(w.create_bucket("b"))
        w.expect(w.put("b", "o", b"text "))
        added = orlop("--endpoint", node.url, "etl", "add", "probe", "--", "sh", "-c",
                      f"cat - {inner}/word; touch /x {shown}/x {inner}/x 2>&1 | grep -c Read-only")
        assert added.returncode == 0, added.stderr
        assert w.request("GET", "/v1/objects/b/o?etl_name=probe")[2] == b"text seen\n3\n"


@pytest.mark.parametrize("bundle, trusted", [("/etc/pki/tls/certs/ca-bundle.crt", True),
                                             ("/etc/ssl/ca-bundle.pem", True), ("/etc/other.pem", False)])
def test_ca_bundles(tmp_path, bundle, trusted):
    cert, key = make_cert(tmp_path)
    system = after(f"mount -t tmpfs none /usr/lib/ssl; mount -t tmpfs none /etc; install -D {cert} {bundle}")
    with Node(args=["--tls-cert", cert, "--tls-key", key]) as node:
        done = orlop("--endpoint", node.url, "ls", prefix=system)
    assert done.returncode == 0 if trusted else "certificate" in done.stderr, done


def test_a_client_notices_a_changed_bundle_of_another_distribution(tmp_path):
    (tmp_path / "other").mkdir()
    (cert, key), (other, _) = make_cert(tmp_path), make_cert(tmp_path / "other")
    bundle = "/etc/pki/tls/certs/ca-bundle.crt"
    # The library uses the OpenSSL that Python has loaded, which may bring its own certificates.
    own = os.path.dirname(ssl.get_default_verify_paths().openssl_cafile)
    system = after(f"for d in {own} /usr/lib/ssl /etc; do mount -t tmpfs none $d; done; install -D {other} {bundle}")
    with Node(args=["--tls-cert", cert, "--tls-key", key]) as node:
        done = subprocess.run([*system, sys.executable, "-c", CHANGES_THE_BUNDLE, node.url, cert, bundle], cwd=ROOT / "tests",
                              env=ENV, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr

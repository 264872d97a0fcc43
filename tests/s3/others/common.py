"""What the clients share. A client is a function of a Place: it makes the bucket, stores the tree place.files, reads it into place.back, removes all."""

import hashlib
import os
import pathlib
import random
import shutil
import subprocess
import sys
import urllib.request
from dataclasses import dataclass, replace

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
VENV = ROOT / "build" / "venv-s3-clients"
MIB = 1024 * 1024


@dataclass
class Place:
    url: str
    bucket: str
    files: pathlib.Path
    back: pathlib.Path
    ca: str  # the certificate of the server, or ""

    @property
    def host(self) -> str:
        return self.url.split("//")[1].split("/")[0]


class Absent(Exception):
    """A client that can not be had here, or that can not do what is asked for; and why."""


def run(*args: object, **kw) -> str:
    p = subprocess.run([str(a) for a in args], capture_output=True, text=True, **kw)
    if p.returncode:
        raise AssertionError(f"{' '.join(map(str, args))}: {p.returncode}\n{p.stdout[-1000:]}{p.stderr[-2000:]}")
    return p.stdout


def need(program: str) -> str:
    found = shutil.which(program)
    if not found:
        raise Absent(f"there is no {program} here")
    return found


def tree(path: pathlib.Path) -> dict[str, str]:
    """{relative name: digest} of all files below."""
    return {str(f.relative_to(path)): hashlib.sha256(f.read_bytes()).hexdigest() for f in sorted(path.rglob("*")) if f.is_file()}


def make_tree(path: pathlib.Path) -> pathlib.Path:
    rng = random.Random(1)
    for name, size in (("a", 0), ("b c+d&e", 1), ("sub/ü.txt", 70000), ("sub/deep/x", 1000), ("large", 20 * MIB + 1)):
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(rng.randbytes(size))
    return path


def save(at: Place, name: str, content: bytes) -> None:
    (at.back / name).parent.mkdir(parents=True, exist_ok=True)
    (at.back / name).write_bytes(content)


def trusted_by_system(at: Place, client: str) -> None:
    """Runs a client of in_python.py, which trusts the system's authorities alone, where they are
    the server's: in mounts of its own."""
    if os.geteuid() != 0:
        raise Absent("it trusts the authorities of the system alone, which only root can replace")
    code = (f"import sys; sys.path[:0] = {sys.path!r}; from pathlib import PosixPath; "
            f"from common import Place; import in_python; in_python.{client}({replace(at, ca='')!r})")
    mount = 'mount --bind "$0" /etc/ssl/certs/ca-certificates.crt && exec "$@"'
    run("unshare", "--mount", "sh", "-c", mount, at.ca, sys.executable, "-c", code)


def check_signed(url: str, file: pathlib.Path) -> None:
    """An address that a client has signed is good for whoever has it."""
    with urllib.request.urlopen(url.strip(), timeout=60) as r:
        assert r.read() == file.read_bytes(), url


def make_certificates(path: pathlib.Path) -> tuple[str, str, str]:
    """An authority, and a server's certificate and key: some clients take no server that is its own authority."""
    ca, cert = path / "ca.pem", path / "cert.pem"
    new = ["openssl", "req", "-x509", "-days", "2", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
    run(*new, "-subj", "/CN=authority", "-addext", "keyUsage=keyCertSign", "-keyout", path / "ca.key", "-out", ca)
    run(*new, "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-addext", "basicConstraints=critical,CA:FALSE",
        "-CA", ca, "-CAkey", path / "ca.key", "-keyout", path / "key.pem", "-out", cert)
    return str(ca), str(cert), str(path / "key.pem")


def environment(url: str, ca: str, access: str, secret: str) -> None:
    """What the SDKs read, and nothing of this machine's own settings."""
    for name in [n for n in os.environ if n.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret, AWS_REGION="us-east-1", AWS_DEFAULT_REGION="us-east-1",
                      AWS_ENDPOINT_URL=url, AWS_CONFIG_FILE="/dev/null", AWS_SHARED_CREDENTIALS_FILE="/dev/null", AWS_EC2_METADATA_DISABLED="true")
    for name in ("AWS_CA_BUNDLE", "SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"):
        os.environ.pop(name, None)
        if ca:
            os.environ[name] = ca

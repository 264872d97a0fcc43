"""Debian's Ceph and Swift, each with one storage daemon on loopback.

Their packages are unpacked in build/cloud-emulators instead of installed, so that no service starts and root is not required."""

from __future__ import annotations

import os
import pathlib
import pwd
import re
import shutil
import socket
import subprocess
import sysconfig
import tempfile
import uuid
from urllib.parse import urlencode

from emulators import BUILT, Absent, Emulator
from lib.node import free_port, until
from lib.signer import Request as Signed

PACKAGES = ("radosgw", "ceph-mon", "ceph-osd", "swift-proxy", "swift-account", "swift-container", "swift-object", "memcached")
TREE = BUILT / "debian"
LIB = TREE / "usr/lib" / str(sysconfig.get_config_var("MULTIARCH"))
KEYS = ("test:tester", "testing")


def unpack() -> None:
    """Unpacks the packages, and those of their dependencies that are not installed."""
    if TREE.exists():
        return
    if not shutil.which("apt-get"):
        raise Absent("there is no apt-get here")
    BUILT.mkdir(parents=True, exist_ok=True)
    print("unpacking Ceph and Swift", flush=True)
    with tempfile.TemporaryDirectory(dir=BUILT) as folder:
        def output(*command: object) -> str:
            done = subprocess.run([str(c) for c in command], cwd=folder, capture_output=True, text=True, check=False)
            if done.returncode:
                raise Absent(f"{command[0]} failed: {done.stderr[-300:].strip()}")
            return done.stdout

        plan = output("apt-get", "install", "--simulate", "--no-install-recommends", *PACKAGES)
        output("apt-get", "download", *{*PACKAGES, *re.findall(r"^Inst (\S+) \(", plan, re.M)})
        for package in sorted(pathlib.Path(folder).glob("*.deb")):
            output("dpkg-deb", "--extract", package, "tree")
        pathlib.Path(folder, "tree").rename(TREE)


def program(name: str) -> list[object]:
    """The command for one of the packages' programs. Their scripts require Debian's Python."""
    path = TREE / "usr/bin" / name
    path = path if path.exists() else pathlib.Path("/usr/bin", name)
    with path.open("rb") as f:
        return ["/usr/bin/python3", path] if f.read(2) == b"#!" else [path]


class Server(Emulator):
    """An S3 gateway, and the daemons behind it."""

    provider = "aws"

    def __init__(self, port: int) -> None:
        unpack()
        self.daemons: list[subprocess.Popen[bytes]] = []
        super().__init__(port)

    def environment(self) -> dict[str, str]:
        libraries = (LIB, LIB / "ceph", TREE / "usr/lib", TREE / "lib" / LIB.name)
        return {"LD_LIBRARY_PATH": ":".join(map(str, libraries)), "PYTHONPATH": str(TREE / "usr/lib/python3/dist-packages"),
                "CEPH_CONF": str(self.folder / "ceph.conf")}

    def run(self, name: str, *args: object) -> None:
        done = subprocess.run([str(c) for c in (*program(name), *args)], cwd=self.folder, env={**os.environ, **self.environment()},
                              capture_output=True, text=True, check=False, timeout=300)
        assert done.returncode == 0, (name, done.stdout[-1000:], done.stderr[-1000:])

    def daemon(self, name: str, *args: object) -> None:
        self.daemons.append(self.spawn([*program(name), *args]))

    def stop(self) -> None:
        for process in filter(None, (self.process, *self.daemons)):
            process.kill()
            process.wait()

    def known_by(self, port: int) -> dict[str, str]:
        return {"AWS_ACCESS_KEY_ID": KEYS[0], "AWS_SECRET_ACCESS_KEY": KEYS[1], "AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}"}

    def signed(self, method: str, path: str, body: bytes = b"", **query: str) -> int:
        rq = Signed(f"http://127.0.0.1:{self.port}", method, path, query, body=body).sign(*KEYS)
        return self.ask(method, f"{path}?{urlencode(query)}", body, rq.headers)[0]

    def make(self, bucket: str) -> int:
        return self.signed("PUT", f"/{bucket}")


class Ceph(Server):
    def start(self) -> None:
        fsid, monitor = uuid.uuid4(), f"[v2:127.0.0.1:{free_port()}]"
        (self.folder / "osd").mkdir()
        (self.folder / "ceph.conf").write_text(f"""[global]
fsid = {fsid}
mon host = {monitor}
public addr = 127.0.0.1
cluster addr = 127.0.0.1
ms bind msgr1 = false
ms mon client mode = crc
auth cluster required = none
auth service required = none
auth client required = none
run dir = {self.folder}
crash dir = {self.folder}
admin socket =
log file =
mon cluster log file =
plugin dir = {LIB if (LIB / "ceph").exists() else pathlib.Path("/usr/lib", LIB.name)}/ceph
erasure code dir = $plugin_dir/erasure-code
osd class dir = $plugin_dir/../rados-classes
mon data = {self.folder}/mon
mon data avail crit = 0
osd data = {self.folder}/osd
osd objectstore = memstore
memstore device bytes = {16 << 30}
osd pool default size = 1
osd pool default pg num = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
rgw data = {self.folder}
rgw frontends = beast endpoint=127.0.0.1:{self.port}
""")
        self.run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", monitor, "monmap")
        self.run("ceph-mon", "--mkfs", "-i", "a", "--monmap", "monmap")
        self.daemon("ceph-mon", "-d", "-i", "a", "--public-addrv", monitor)
        self.run("ceph", "osd", "create")
        self.run("ceph-osd", "--mkfs", "-i", 0)
        self.daemon("ceph-osd", "-d", "-i", 0)
        self.run("radosgw-admin", "user", "create", "--uid", "test", "--display-name", "test", "--access-key", KEYS[0], "--secret", KEYS[1])
        super().start()

    def command(self) -> list[object]:
        return [*program("radosgw"), "-d"]

    def set_versioning(self, bucket: str, status: str) -> None:
        document = f"<VersioningConfiguration><Status>{status}</Status></VersioningConfiguration>"
        assert self.signed("PUT", f"/{bucket}", document.encode(), versioning="") == 200


# Swift reads /etc/swift/swift.conf when it is imported, whatever its own configuration says.
SWIFT_MAIN = """
import runpy, sys
from swift.common import utils
utils.HASH_PATH_SUFFIX = b"test"
del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")
"""


class Swift(Server):
    def configure(self, kind: str, port: int, filters: str = "", more: str = "") -> list[object]:
        """Returns the command of this kind of server."""
        (self.folder / f"{kind}.conf").write_text(f"""[DEFAULT]
bind_ip = 127.0.0.1
bind_port = {port}
workers = 0
user = {pwd.getpwuid(os.getuid()).pw_name}
swift_dir = {self.folder}
devices = {self.folder}
mount_check = false
log_level = WARNING
[pipeline:main]
pipeline = {filters} {kind}-server
[app:{kind}-server]
use = egg:swift#{kind}
{more}""")
        python, script = program(f"swift-{kind}-server")
        return [python, "-c", SWIFT_MAIN, script, self.folder / f"{kind}.conf", "--verbose"]

    def start(self) -> None:
        (self.folder / "disk").mkdir()
        for kind in "account", "container", "object":
            port = free_port()
            for words in ("create", 2, 1, 1), ("add", f"r1z1-127.0.0.1:{port}/disk", 1), ("rebalance",):
                self.run("swift-ring-builder", f"{kind}.builder", *words)
            self.daemons.append(self.spawn(self.configure(kind, port)))
            until(f"Swift's {kind} server", lambda port=port: socket.create_connection(("127.0.0.1", port)).close() is None)
        cache = free_port()
        self.daemon("memcached", "-l", "127.0.0.1", "-p", cache, "-u", pwd.getpwuid(os.getuid()).pw_name)
        self.gateway = self.configure("proxy", self.port, "cache s3api tempauth slo", f"""account_autocreate = true
[filter:cache]
use = egg:swift#memcache
memcache_servers = 127.0.0.1:{cache}
[filter:s3api]
use = egg:swift#s3api
[filter:tempauth]
use = egg:swift#tempauth
user_{KEYS[0].replace(":", "_")} = {KEYS[1]} .admin
[filter:slo]
use = egg:swift#slo
""")
        super().start()

    def command(self) -> list[object]:
        return self.gateway

"""The life of a cluster under the Ansible role. The tests run in order, and each continues with the previous one's hosts.

Run it with tests/service/ansible. The cluster begins with the previous release."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from hosts import Checkout, Host, run
from lib.node import PATIENCE, until

NEW = Path(os.environ["PACKAGES"])
OLD_PROGRAMS = Path(os.environ["OLD_DAEMON"]).parent
OLD_SOURCE = OLD_PROGRAMS.parents[1]
DISKS = [{"path": f"/srv/orlop-data/{i}", "device": f"/disks/{i}"} for i in (1, 2)]
WRITER = """i=0
while [ ! -e /tmp/enough ]; do
  i=$((i + 1))
  echo "object $i" | orlop put -q - "ais://data/during/$i"
  sleep 0.5
done
echo $i"""


def pack_old_release(folder: Path) -> None:
    """Today's packages with the previous release's programs and unit."""
    for deb in NEW.glob("orlop*.deb"):
        name, tree = deb.name.split("_")[0], folder / "tree"
        run("dpkg-deb", "-R", deb, tree)
        if name != "orlop-mount":
            shutil.copy(OLD_PROGRAMS / name, tree / "usr/bin")
        if name == "orlopd":
            shutil.copy(OLD_SOURCE / "dist/orlopd.service", next(tree.rglob("system/orlopd.service")))
            for raft in re.findall(r"=> (\S*libraft\S*)", run("ldd", OLD_PROGRAMS / name)):
                run("install", "-D", "-t", tree / "usr/lib", raft)
        control = tree / "DEBIAN/control"
        control.write_text(control.read_text().replace(run("dpkg-deb", "-f", deb, "Version"), "0.4.0"))
        run("dpkg-deb", "-Znone", "--root-owner-group", "-b", tree, folder)
        shutil.rmtree(tree)


def issue(folder: Path, name: str, addresses: list[str]) -> None:
    """A certificate of the folder's CA, as in the tutorial."""
    request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"]
    if not (folder / "ca.pem").exists():
        run(*request, "-subj", "/CN=orlop-ca", "-addext", "keyUsage=critical,keyCertSign", "-keyout", "ca.key", "-out", "ca.pem", cwd=folder)
    run(*request, "-subj", "/CN=orlop", "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE",
        "-addext", "subjectAltName=IP:" + ",IP:".join(addresses), "-keyout", f"{name}.key", "-out", f"{name}.pem", cwd=folder)


class Site:
    def __init__(self, work: Path, stack: contextlib.ExitStack) -> None:
        self.work, self.stack, self.token = work, stack, ""
        run("ip", "link", "set", "lo", "up")
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", work / "key")
        self.a, self.b, self.c = self.nodes = [self.new_host(f"node{i}", f"127.0.0.1{i}") for i in (1, 2, 3)]
        self.gpu = self.new_host("gpu", "127.0.0.14")
        (work / "old").mkdir()
        pack_old_release(work / "old")
        issue(work, "tls", [host.address for host in self.nodes])
        self.inventory = {
            "all": {"vars": {"orlop_packages": "../old"}},
            "orlop": {"hosts": {host.name: self.entry(host) for host in (self.a, self.b)},
                      "vars": {"orlop_disks": DISKS, "orlop_tls_cert": "../tls.pem", "orlop_tls_key": "../tls.key", "orlop_tls_ca": "../ca.pem",
                               "orlop_options": {"s3_require_user": True, "loops": 1}}}}
        self.book = Checkout(work / "book", work / "key", self.inventory)
        for host in *self.nodes, self.gpu:
            host.await_unit("ssh")

    def new_host(self, name: str, address: str) -> Host:
        host = Host(self.work, name, address)
        self.stack.callback(host.close)
        host.boot()
        return host

    def entry(self, host: Host) -> dict[str, str]:
        return {"ansible_host": host.address, "orlop_address": host.address}

    def as_admin(self, host: Host, script: str) -> str:
        """All steps use the first token, so they fail if a run has changed the key."""
        self.token = self.token or self.a.sh("orlop token make --key /etc/orlop/token.key --user root --admin")
        endpoint = "http://127.0.0.1:8080" if host is self.gpu else f"https://{host.address}:8080"
        return f"export ORLOP_TOKEN={self.token} ORLOP_ENDPOINT={endpoint} ORLOP_CA_FILE=/etc/orlop/ca.pem\n{script}"

    def orlop(self, host: Host, words: str) -> str:
        return host.sh(self.as_admin(host, f"orlop {words}"))

    def pids(self) -> list[str]:
        return [host.pid() for host in self.nodes]

    def await_health(self) -> None:
        until("three healthy nodes", lambda: "HEALTHY: 3 of 3" in self.orlop(self.a, "health"), 3 * PATIENCE, every=2, despite=AssertionError)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        yield Site(tmp_path_factory.mktemp("site"), stack)


def changes(output: str) -> int:
    return sum(map(int, re.findall(r" changed=(\d+)", output)))


def test_check_names_the_devices_and_changes_nothing(site: Site) -> None:
    assert site.book.play("--check").count("would format /disks/1, /disks/2") == 2
    assert site.a.sh("blkid -p /disks/1 /disks/2 || ls -d /etc/orlop* /srv/orlop* 2>/dev/null || true") == ""
    assert not (site.book.folder / "secrets").exists()


def test_a_disk_of_another_program_is_refused(site: Site) -> None:
    site.b.sh("mkfs.xfs /disks/2; mount /disks/2 /mnt; mkdir /mnt/pgdata; umount /mnt")
    site.book.play("--check", fails="/disks/2 has other files, such as pgdata")
    site.b.sh("mount /disks/2 /mnt; rmdir /mnt/pgdata; umount /mnt")
    site.book.play("--check", orlop_disks=[{"path": "/var"}], fails="/var has other files")


def test_a_new_cluster_requires_all_its_hosts(site: Site) -> None:
    site.book.play("--limit", "node1", fails="outside --limit: node2")


def test_a_failing_service_ends_the_play_with_its_log(site: Site) -> None:
    """The other node would wait for this one for ever. It is the standalone node that the packages have started."""
    for name in "orlopd", "orlop":
        shutil.copy(next((site.work / "old").glob(f"{name}_*.deb")), site.b.root / f"var/cache/{name}.deb")
    site.b.sh("apt-get install -y /var/cache/orlop*.deb; systemctl is-active orlopd")
    site.inventory["orlop"]["hosts"]["node1"]["orlop_cluster_port"] = 2222
    site.book.play(fails=r"fatal: \[node1\].*orlopd has failed: .*in use")
    del site.inventory["orlop"]["hosts"]["node1"]["orlop_cluster_port"]


def test_the_next_run_installs_the_cluster(site: Site) -> None:
    site.book.play()
    site.orlop(site.a, "mb ais://data && echo hello | orlop put - ais://data/first")
    assert site.orlop(site.b, "cat ais://data/first") == "hello"
    assert site.orlop(site.b, "mountpath ls").count("enabled") == 4
    assert site.a.sh("grep -c '^UUID=.* /srv/orlop-data/' /etc/fstab") == "2"


def test_a_colleague_without_secrets_changes_nothing(site: Site) -> None:
    colleague = Checkout(site.work / "colleague", site.work / "key", site.inventory)
    assert changes(colleague.play()) == 0
    (colleague.folder / "secrets").mkdir()
    (colleague.folder / "secrets/token.key").write_text(64 * "a")
    assert changes(colleague.play(fails="another token.key")) == 0
    assert site.orlop(site.b, "cat ais://data/first") == "hello"


def test_a_certificate_that_clients_would_refuse_is_not_installed(site: Site) -> None:
    issue(site.work, "partial", [site.a.address])
    assert changes(site.book.play(orlop_tls_cert="../partial.pem", orlop_tls_key="../partial.key", fails="IP address mismatch")) == 0
    (site.work / "other").mkdir()
    issue(site.work / "other", "tls", [site.a.address, site.b.address])
    other = {"orlop_tls_cert": "../other/tls.pem", "orlop_tls_key": "../other/tls.key", "orlop_tls_ca": "../other/ca.pem"}
    assert changes(site.book.play(fails="not from the CA that the nodes have", **other)) == 0
    site.book.play("--check", "--limit", "node1", orlop_replace_ca=True, **other)


def test_an_incomplete_inventory_is_refused(site: Site) -> None:
    assert changes(site.book.play(orlop_disks=[], orlop_disk=DISKS, fails="did you mean orlop_disks")) == 0
    assert changes(site.book.play(orlop_disks=DISKS[:1], fails="lacks /srv/orlop-data/2, which this node uses")) == 0
    assert changes(site.book.play(orlop_tls_cert="", orlop_tls_key="", fails="This node has TLS")) == 0
    assert changes(site.book.play(orlop_tls_ca="absent.pem", fails="absent.pem does not exist")) == 0


def test_limit_adds_a_host_and_a_gateway(site: Site) -> None:
    site.inventory["orlop"]["hosts"]["node3"] = site.entry(site.c)
    site.inventory["orlop_gateways"] = {"hosts": {"gpu": {"ansible_host": site.gpu.address, "orlop_gateway_cache": DISKS[:1]}}}
    before = site.pids()[:2]
    site.book.play("--limit", "node3,gpu")
    site.await_health()
    assert site.orlop(site.gpu, "cat ais://data/first") == "hello"
    assert site.gpu.sh("ls /etc/orlop") == "ca.pem"
    site.book.play("--limit", "node1")
    assert site.pids()[:2] == before


def test_an_interrupted_run_is_completed(site: Site) -> None:
    site.inventory["orlop"]["vars"]["orlop_options"]["log_level"] = "info,store=debug"
    before = site.pids()
    site.book.interrupt("Restart the node node2")
    halfway = site.pids()
    assert halfway[0] != before[0] and halfway[2] == before[2]
    site.book.play("--limit", "orlop")
    assert site.pids()[0] == halfway[0]
    for host in site.nodes:
        assert host.sh(f"grep -zc ^ORLOP_LOG_LEVEL=info,store=debug /proc/{host.pid()}/environ") == "1"


def test_an_operators_task_restarts_the_nodes_in_turn(site: Site) -> None:
    task = {"ansible.builtin.command": "true", "notify": "Restart Orlop", "when": "inventory_hostname != 'node2'"}
    (site.book.folder / "own.yml").write_text(json.dumps([{"hosts": "orlop", "roles": ["orlop"], "tasks": [task]}]))
    before = site.pids()
    output = site.book.play(book="own.yml")
    assert [old != new for old, new in zip(before, site.pids(), strict=True)] == [True, False, True]
    assert re.findall(r"Restart the service\] \*+\nchanged: \[(\w+)\]\n\n", output) == ["node1", "node3"], output[-5000:]


def test_a_restart_waits_while_another_node_is_down(site: Site) -> None:
    site.c.sh("systemctl stop orlopd")
    site.inventory["orlop"]["hosts"]["node3"]["ansible_port"] = 2223  # unreachable
    pid = site.a.pid()
    site.book.interrupt("is down", "--limit", "node1", orlop_options={"s3_require_user": True, "loops": 1})
    site.book.play("--limit", "node1", fails="the rebalance cannot complete. blocked: .* is down")
    assert site.a.pid() == pid
    del site.inventory["orlop"]["hosts"]["node3"]["ansible_port"]
    site.c.sh("systemctl start orlopd")
    site.await_health()


def test_the_upgrade_fails_no_write(site: Site) -> None:
    site.inventory["all"]["vars"]["orlop_packages"] = str(NEW)
    with subprocess.Popen(site.gpu.command(site.as_admin(site.gpu, WRITER)), stdout=subprocess.PIPE, text=True) as writer:
        try:
            site.book.play(book="upgrade.yml")
        finally:
            site.gpu.sh("touch /tmp/enough")
        count = int(writer.communicate()[0] or 0)
    assert writer.returncode == 0 and count > 0
    read = site.c.sh(site.as_admin(site.c, f"for i in $(seq {count}); do orlop cat ais://data/during/$i; done"))
    assert read.splitlines() == [f"object {i + 1}" for i in range(count)]
    site.orlop(site.a, "cluster upgrade finish")
    site.gpu.sh(f"test /proc/{site.gpu.pid()}/exe -ef /usr/bin/orlopd")


def test_hosts_boot_in_any_order(site: Site) -> None:
    """The GPU host boots first. On one node a disk mounts late, and the devices have swapped their names."""
    site.gpu.write("/etc/orlop/token", site.token, 0o600)
    site.gpu.sh("mkdir /mnt/data; echo ais://data /mnt/data fuse.orlop-mount "
                "ro,_netdev,nofail,allow-offline,endpoint=http://127.0.0.1:8080,token-file=/etc/orlop/token 0 0 >>/etc/fstab")
    site.b.write("/usr/sbin/mount.xfs", '#!/bin/sh\n[ "$2" = /srv/orlop-data/2 ] && sleep 10\nexec mount -i -t xfs "$@"\n', 0o755)
    site.b.devices.reverse()
    for host in site.gpu, *site.nodes:
        host.power_off()
    site.gpu.boot()
    site.gpu.await_unit("mnt-data.mount")
    for host in site.nodes:
        host.boot()
    site.await_health()
    assert site.gpu.sh("cat /mnt/data/first") == "hello"
    assert site.orlop(site.a, "mountpath ls").count("enabled") == 6
    fstab, pid = site.b.sh("cat /etc/fstab"), site.b.pid()
    site.book.play("--limit", "node2")
    assert (site.b.sh("cat /etc/fstab"), site.b.pid()) == (fstab, pid)


def test_the_packaged_service_reports_stacks_and_crashes(site: Site) -> None:
    site.c.sh("systemctl kill --kill-who=main -s URG orlopd")
    until("the stacks", lambda: "thread raft" in site.c.sh("journalctl -u orlopd -b"), every=1)
    site.c.sh("systemctl kill --kill-who=main -s SEGV orlopd")
    until("the warning", lambda: "crashed at" in site.orlop(site.a, "health"), 3 * PATIENCE, every=2, despite=AssertionError)
    run("dpkg-deb", "-x", next(NEW.glob("debug/orlopd-dbgsym_*")), site.work / "symbols")
    report = site.c.sh("cat /var/lib/orlop/orlop-crash.txt")
    build = re.search(r"build ID (\w\w)(\w+)", report)
    assert build, report
    symbols = site.work / f"symbols/usr/lib/debug/.build-id/{build[1]}/{build[2]}.debug"
    assert re.search(r"daemon/serve\.c:\d+", run("addr2line", "-fipe", symbols, *re.findall(r" orlopd (0x\w+)", report)))
    site.gpu.sh("systemctl kill --kill-who=all -s SEGV mnt-data.mount")
    until("the mount's report", lambda: "orlop-mount crashed: SIGSEGV" in site.gpu.sh("journalctl -t orlop-mount -b"), every=1)


def test_a_detached_disk_can_leave_the_inventory(site: Site) -> None:
    target = re.search(rf"(\S+) +target .*//{site.c.address}:", site.orlop(site.c, "cluster nodes"))
    assert target
    site.orlop(site.c, f"mountpath detach {DISKS[1]['path']} --node {target[1]}")
    until("the detached disk", lambda: site.orlop(site.c, "mountpath ls").count("/srv/") == 5, every=1)
    site.inventory["orlop"]["hosts"]["node3"]["orlop_disks"] = DISKS[:1]
    assert "would restart because of" in site.book.play("--check", "--limit", "node3")


def test_keys_change_on_request(site: Site) -> None:
    old = site.a.sh("cat /etc/orlop/token.key")
    (site.book.folder / "secrets/token.key").write_text(64 * "b")
    site.book.play(orlop_replace_keys=True)
    assert site.c.sh("cat /etc/orlop/token.key /etc/orlop/token.key.*~").split() == [64 * "b", old]
    site.token = ""
    site.await_health()


def test_the_archive_starts_with_disks_and_takes_over_from_the_old_role(site: Site) -> None:
    """The archive has the layout of dist/portable/make, with the packages' programs."""
    host, tree = site.new_host("single", "127.0.0.15"), site.work / "archive/orlop"
    for name in "orlopd", "orlop":
        run("dpkg-deb", "-x", next(NEW.glob(f"{name}_*.deb")), site.work / "unpacked")
    shutil.copytree(site.work / "unpacked/usr/bin", tree / "bin")
    (tree / "lib/systemd/system").mkdir(parents=True)
    unit = next((site.work / "unpacked").rglob("system/orlopd.service")).read_text()
    (tree / "lib/systemd/system/orlopd.service").write_text(unit.replace("/usr/bin/orlopd", "/usr/local/bin/orlopd"))
    run("tar", "-C", tree.parent, "-I", "gzip -1", "-cf", tree.parent / f"orlop-0-linux-{run('dpkg', '--print-architecture')}.tar.gz", "orlop")
    host.await_unit("ssh")
    libraries = re.findall(r"(?:^|, )(lib\S+?)(?=[ ,]|$)", run("dpkg-deb", "-f", next(NEW.glob("orlopd_*.deb")), "Depends"))
    host.sh(f"apt-get install -y {' '.join(libraries)}; ln -s ../local/bin/orlopd /usr/bin/")
    inventory = {"orlop": {"hosts": {"single": site.entry(host)}, "vars": {"orlop_archives": "../archive", "orlop_disks": DISKS}}}
    Checkout(site.work / "old-role", site.work / "key", inventory, OLD_SOURCE / "dist/ansible").play()
    token = host.sh("orlop token make --key /etc/orlop/token.key --user root --admin; rm /usr/bin/orlopd")
    Checkout(site.work / "new-role", site.work / "key", inventory).play()
    disks = host.sh(f"ORLOP_TOKEN={token} orlop --endpoint http://{host.address}:8080 mountpath ls")
    assert disks.count("enabled") == 2
    assert host.sh("grep -c ^UUID= /etc/fstab") == "2"

    site.inventory["orlop"]["hosts"]["single"] = site.entry(host)
    site.book.play("--limit", "single", fails=r"different clusters.*\(node1, node2, node3\), \(single\)")

"""Containers with systemd, sshd and two empty disks each, and a checkout of the playbooks that manages them.

The caller must be in its own mount, network and PID namespaces; tests/service/ansible arranges that."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any

from lib.node import PATIENCE, ROOT, until

# A container has no udev, and its systemd skips the lines of fstab that name a device.
FSTAB_GENERATOR = r"""#!/bin/sh
grep ^UUID= /etc/fstab | while read -r source path type options _; do
  unit=$(systemd-escape --path --suffix=mount "$path")
  for disk in /disks/*; do
    [ "$(blkid -p -o value -s UUID "$disk")" != "${source#UUID=}" ] ||
      printf '[Mount]\nWhat=%s\nWhere=%s\nType=%s\nOptions=%s\n' "$disk" "$path" "$type" "$options" >"$1/$unit"
  done
  mkdir -p "$1/local-fs.target.wants"
  ln -sf "../$unit" "$1/local-fs.target.wants/"
done
"""


def run(*words: Any, **options: Any) -> str:
    done = subprocess.run(list(map(str, words)), capture_output=True, text=True, stdin=subprocess.DEVNULL, **options)
    assert done.returncode == 0, (words[-1], done.stdout[-2000:], done.stderr[-2000:])
    return done.stdout.strip()


class Host:
    def __init__(self, work: Path, name: str, address: str) -> None:
        self.name, self.address, self.root = name, address, work / name / "root"
        self.process: subprocess.Popen | None = None
        self.groups: list[Path] = []
        top = self.root.parent
        for folder in "root", "upper", "work":
            (top / folder).mkdir(parents=True)
        run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={os.environ['HOST_ROOT']},upperdir={top}/upper,workdir={top}/work", self.root)
        self.write("/etc/machine-id", os.urandom(16).hex() + "\n")
        self.write("/etc/hostname", name + "\n")
        self.write("/etc/ssh/allowed", (work / "key.pub").read_text())
        self.write("/etc/ssh/sshd_config.d/test.conf", f"ListenAddress {address}:2222\nUsePAM no\nAuthorizedKeysFile /etc/ssh/allowed\n")
        self.write("/etc/systemd/system-generators/fstab-by-uuid", FSTAB_GENERATOR, 0o755)
        run("truncate", "--size=600M", top / "disk1", top / "disk2")
        self.devices = [run("losetup", "--find", "--show", top / f"disk{i}") for i in (1, 2)]

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode)

    def boot(self) -> None:
        """Each systemd gets its own control group. The devices are /disks/1 and /disks/2, in their current order."""
        trees = [Path("/sys/fs/cgroup", tree) for tree in ("systemd", "unified", "")]
        groups = [tree / f"orlop-test-{os.urandom(6).hex()}" for tree in trees if (tree / "cgroup.procs").exists()]
        for group in groups:
            group.mkdir()
        self.groups += groups
        enter = "".join(f"echo $$ >{group}/cgroup.procs; " for group in groups)
        self.process = subprocess.Popen(
            ["sh", "-c", enter + 'exec "$@"', "sh", "systemd-nspawn", "-q", "--register=no", "--keep-unit", "--console=pipe", "-M", groups[0].name,
             "--system-call-filter=landlock_create_ruleset landlock_add_rule landlock_restrict_self", "--bind=/dev/fuse", "--hostname", self.name,
             *(f"--bind={device}:/disks/{i}" for i, device in enumerate(self.devices, 1)), "-D", self.root, "-b"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def init_pid(self) -> str:
        assert self.process is not None
        return Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()[-1]

    def command(self, script: str) -> list[str]:
        return ["nsenter", "--all", "--target", self.init_pid(), "env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root", "sh", "-ec", script]

    def sh(self, script: str) -> str:
        return run(*self.command(script), timeout=5 * PATIENCE)

    def await_unit(self, unit: str) -> None:
        until(f"{unit} on {self.name}", lambda: self.sh(f"systemctl is-active {unit}"), 3 * PATIENCE, every=1, despite=AssertionError)

    def pid(self) -> str:
        return self.sh("systemctl show -P MainPID orlopd")

    def power_off(self) -> None:
        assert self.process is not None
        self.sh("systemctl --no-block start poweroff.target")
        self.process.wait(3 * PATIENCE)

    def close(self) -> None:
        if self.process is not None and self.process.poll() is None:
            os.kill(int(self.init_pid()), signal.SIGKILL)
            self.process.wait(PATIENCE)
        run("losetup", "--detach", *self.devices)
        run("umount", "-l", self.root)
        for group in self.groups:
            for folder, _, _ in os.walk(group, topdown=False):
                with contextlib.suppress(OSError):  # the kernel may still count a process that has exited
                    os.rmdir(folder)


class Checkout:
    """A copy of dist/ansible with an inventory."""

    def __init__(self, folder: Path, key: Path, inventory: dict[str, Any], source: Path = ROOT / "dist/ansible") -> None:
        self.folder, self.key, self.inventory = folder, key, inventory
        shutil.copytree(source, folder, ignore=shutil.ignore_patterns("secrets", "inventory.yml"))

    def start(self, *options: str, book: str = "orlop.yml", **variables: Any) -> subprocess.Popen:
        (self.folder / "inventory.yml").write_text(json.dumps(self.inventory))
        env = {**os.environ, "ANSIBLE_NOCOLOR": "1", "ANSIBLE_PIPELINING": "1", "ANSIBLE_HOST_KEY_CHECKING": "0", "ANSIBLE_REMOTE_PORT": "2222",
               "ANSIBLE_HOME": str(self.folder / ".ansible"), "ANSIBLE_SSH_CONTROL_PATH_DIR": str(self.key.parent), "ANSIBLE_TIMEOUT": "60",
               "ANSIBLE_SSH_COMMON_ARGS": "-o UserKnownHostsFile=/dev/null", "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3",
               "ANSIBLE_INTERNAL_POLL_INTERVAL": "0.02", "PYTHONUNBUFFERED": "1", "LC_ALL": "C.UTF-8"}
        return subprocess.Popen([os.environ["ANSIBLE_BIN"] + "/ansible-playbook", "-i", "inventory.yml", "-u", "root", "--private-key", self.key,
                                 "-e", json.dumps(variables), book, *options], cwd=self.folder, env=env, text=True, start_new_session=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def play(self, *options: str, fails: str = "", **more: Any) -> str:
        """The output of a run that succeeds, or that fails with a message that matches `fails`."""
        process = self.start(*options, **more)
        output = process.communicate()[0]
        (self.folder / "last.log").write_text(output)
        assert (process.returncode != 0) == bool(fails) and re.search(fails, output), output[-5000:]
        return output

    def interrupt(self, at: str, *options: str, **more: Any) -> None:
        """Kills a run when it prints this text."""
        with self.start(*options, **more) as process:
            assert process.stdout is not None
            assert any(at in line for line in process.stdout), f"the run has ended before {at}"
            os.killpg(process.pid, signal.SIGKILL)

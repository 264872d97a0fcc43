#!/usr/bin/python
"""Formats empty devices, mounts them by UUID, and gives the paths to the user orlop.

Names such as /dev/sdb can change at a reboot. So the inventory's device counts only until a file system is
mounted at the path, or /etc/fstab names one that the host still has. All disks are checked before any is changed.
"""

import os
import pwd
import re
import stat
import tempfile
from pathlib import Path
from typing import Dict, List, NamedTuple, Tuple

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.orlop import read

FSTAB = Path("/etc/fstab")
TYPES = ("xfs", "ext4", "btrfs")


class Disk(NamedTuple):
    path: str
    device: str
    is_empty: bool
    is_mounted: bool


def output(module: AnsibleModule, program: str, *words: str, allowed: int = 0) -> str:
    status, out, said = module.run_command([module.get_bin_path(program, required=True), *words])
    if status not in (0, allowed):
        module.fail_json(msg=f"{program} {' '.join(words)} has failed: {said.strip()}")
    return out.strip()


def probe(module: AnsibleModule, device: str) -> Dict[str, str]:
    """What a device contains. Its entry in a partition table does not count."""
    lines = output(module, "blkid", "-p", "-o", "export", device, allowed=2).splitlines()
    return dict(line.split("=", 1) for line in lines if line.startswith(("TYPE=", "UUID=", "PTTYPE=")))


def fstab() -> Dict[str, List[str]]:
    """Its entries, by their paths."""
    entries = (line.split() for line in read(FSTAB).splitlines())
    return {fields[1].rstrip("/"): fields for fields in entries if len(fields) >= 4 and not fields[0].startswith("#")}


def service_ids() -> Tuple[int, int]:
    try:
        return pwd.getpwnam("orlop")[2:4]
    except KeyError:  # --check has not created the user
        return -1, -1


def foreign_names(folder: str) -> List[str]:
    """The entries of a folder that Orlop has never used."""
    if not os.path.isdir(folder) or os.stat(folder).st_uid == service_ids()[0]:
        return []
    names = set(os.listdir(folder)) - {"lost+found"}
    return [] if any(name == "orlop" or name.startswith("orlop.left-") for name in names) else sorted(names)


def foreign_files(module: AnsibleModule, device: str) -> List[str]:
    """The same for a file system that is not mounted. Nothing is written to it."""
    folder = tempfile.mkdtemp()
    output(module, "mount", "-o", "ro,norecovery", device, folder)
    try:
        return foreign_names(folder)
    finally:
        output(module, "umount", folder)
        os.rmdir(folder)


def locate(module: AnsibleModule, path: str, device: str) -> Disk:
    mounted = output(module, "findmnt", "-nv", "-o", "SOURCE", "--mountpoint", path, allowed=1).split()
    if mounted:
        return Disk(path, mounted[-1], False, True)
    source = fstab().get(path, [""])[0]
    device = (source.startswith("UUID=") and output(module, "blkid", "-U", source[5:].strip('"'), allowed=2)) or device
    if not os.path.exists(device) or not stat.S_ISBLK(os.stat(device).st_mode):
        module.fail_json(msg=f"{device} for {path} is not a block device on this host: correct the inventory")
    if os.path.isdir(path) and os.listdir(path):
        module.fail_json(msg=f"{path} has files, which {device} would hide: move them away, or remove the device from the inventory")
    found = probe(module, device)
    if found and found.get("TYPE") not in TYPES:
        module.fail_json(msg=f"{device} contains {found.get('TYPE', 'a partition table')}: name another device, or erase it with wipefs")
    uses = output(module, "findmnt", "-n", "-o", "TARGET", "--source", device, allowed=1).split()
    uses += [other for other, fields in fstab().items() if other != path and fields[0] == f"UUID={found.get('UUID')}"]
    if uses:
        module.fail_json(msg=f"{device} for {path} already belongs to {uses[0]}: name the device by its link in /dev/disk/by-id")
    names = foreign_files(module, device) if found and source not in (device, f"UUID={found.get('UUID')}") else []
    if names:
        module.fail_json(msg=f"{device} has other files, such as {names[0]}: name another device, or erase it with wipefs")
    return Disk(path, device, not found, False)


def register(module: AnsibleModule, disk: Disk) -> bool:
    """Whether /etc/fstab had to change. An entry that has the right UUID keeps its options."""
    found = probe(module, disk.device)
    if "UUID" not in found:
        module.fail_json(msg=f"{disk.device} at {disk.path} has no readable file system: replace the disk, or remove it from the inventory")
    if fstab().get(disk.path, [""])[0] == f"UUID={found['UUID']}":
        return False
    if not module.check_mode:
        lines = [line for line in read(FSTAB).splitlines() if not re.match(rf"\s*[^#\s]\S*\s+{re.escape(disk.path)}/?\s", line)]
        lines.append(f"UUID={found['UUID']} {disk.path} {found['TYPE']} noatime,nofail 0 0")
        new = Path(module.tmpdir, "fstab")
        new.write_text("\n".join(lines) + "\n", errors="surrogateescape")
        module.atomic_move(str(new), str(FSTAB))
    return True


def prepare(module: AnsibleModule, disk: Disk) -> bool:
    if module.check_mode:
        return not disk.is_mounted or register(module, disk)
    if disk.is_empty:
        output(module, "mkfs.xfs", disk.device)
    changed = register(module, disk)
    if not disk.is_mounted:
        os.makedirs(disk.path, 0o755, exist_ok=True)
        _, _, kind, options = fstab()[disk.path][:4]
        output(module, "mount", "-t", kind, "-o", options, disk.device, disk.path)
    return changed or not disk.is_mounted


def give_to_service(module: AnsibleModule, path: str) -> bool:
    old = os.stat(path) if os.path.exists(path) else None
    changed = not old or (old.st_uid, old.st_gid, stat.S_IMODE(old.st_mode)) != (*service_ids(), 0o700)
    if changed and not module.check_mode:
        os.makedirs(path, 0o755, exist_ok=True)
        os.chown(path, *service_ids())
        os.chmod(path, 0o700)
    return changed


def main() -> None:
    module = AnsibleModule({"disks": {"type": "list", "elements": "dict", "required": True,
                                      "options": {"path": {"required": True}, "device": {}}}}, supports_check_mode=True)
    os.umask(0o022)
    given = [(entry["path"].rstrip("/"), entry["device"]) for entry in module.params["disks"]]
    paths = [path for path, _ in given]
    for path, device in given:
        if not re.fullmatch(r"/[^\s,]+", path) or paths.count(path) > 1:
            module.fail_json(msg=f"the disk '{path}' requires an absolute path of its own, without spaces or commas")
        if not device and path in fstab() and not os.path.ismount(path):
            module.fail_json(msg=f"{path} is in /etc/fstab but is not mounted: mount it, or remove it from the inventory")
        for name in foreign_names(path)[:1]:
            module.fail_json(msg=f"{path} has other files, such as {name}, and would become private to Orlop: name a new folder in it")
    disks = [locate(module, path, device) for path, device in given if device]
    devices = [os.path.realpath(disk.device) for disk in disks if not disk.is_mounted]
    if len(set(devices)) < len(devices):
        module.fail_json(msg="two paths have the same device: correct the inventory")
    changes = [prepare(module, disk) for disk in disks] + [give_to_service(module, path) for path in paths]
    folders = sorted({str(folder) for path in paths for folder in (Path(path), *Path(path).parents)} - {"/"})
    units = output(module, "systemd-escape", "--path", "--suffix=mount", *folders).split() if folders else []
    module.exit_json(changed=any(changes), formatted=[disk.device for disk in disks if disk.is_empty], mount_units=units)


if __name__ == "__main__":
    main()

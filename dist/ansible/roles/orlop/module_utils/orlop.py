"""What the role's modules know about the service on their host."""

import json
import os
import re
from pathlib import Path
from typing import Dict

from ansible.module_utils.basic import AnsibleModule

CONTROL = Path("/var/lib/orlop/orlop/control")


def read(path: Path) -> str:
    """The text of a file, or an empty string if it does not exist."""
    try:
        return path.read_text(errors="surrogateescape")
    except (FileNotFoundError, ProcessLookupError):
        return ""


def unit(module: AnsibleModule, name: str = "orlopd") -> Dict[str, str]:
    """systemd's properties of a unit, which need not exist."""
    _, out, _ = module.run_command(["systemctl", "show", name], check_rc=True)
    return dict(line.split("=", 1) for line in out.splitlines() if "=" in line)


def is_running(service: Dict[str, str]) -> bool:
    return service["ActiveState"] == "active" and service.get("Job", "") in ("", "0")


def environment(service: Dict[str, str]) -> Dict[str, str]:
    """The variables with which the service's process has started."""
    text = read(Path("/proc", service["MainPID"], "environ"))
    return dict(entry.split("=", 1) for entry in text.split("\0") if "=" in entry)


def last_lines(module: AnsibleModule, count: int) -> str:
    """The end of what the service itself has logged."""
    module.run_command(["journalctl", "--sync"])
    return module.run_command(["journalctl", "-q", "-o", "cat", "-n", str(count), "_SYSTEMD_UNIT=orlopd.service"])[1].strip()


def last_error(module: AnsibleModule) -> str:
    """Why the service has ended. If systemd has started it again, the log ends with the INFO lines of that start."""
    lines = last_lines(module, 20).splitlines()
    return "".join(([line for line in lines if not line.startswith("INFO ")] or lines)[-1:])


def cluster_id() -> str:
    """Empty for a new node, and for a standalone one that never had a bucket, because both can join any cluster."""
    identity = read(CONTROL / "identity.json")
    has_buckets = any(n != "1" for n in re.findall(r'next_bid[\\": ]+(\d+)', read(CONTROL / "state.json")))
    if not identity or not (has_buckets or os.path.exists(CONTROL / "keys.json")):
        return ""
    try:
        return json.loads(identity.partition("\n")[2])["cluster"]
    except (ValueError, KeyError):
        return ""  # the daemon restores a damaged file from its other disks

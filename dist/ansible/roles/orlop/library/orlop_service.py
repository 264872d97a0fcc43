#!/usr/bin/python
"""Starts or restarts orlopd without waiting, or waits briefly for that start.

`start` leaves a running service alone, and lists in `outdated` why it needs a restart. That follows from the
running process, and not from what this run has changed.
"""

import os
import time
from typing import Dict, List, Optional

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.orlop import environment, is_running, last_error, last_lines, unit

ROUND_S = 10
START_S = 600
# A member needs these only to join again. A new host therefore restarts no other.
FOR_JOINING = ("ORLOP_DISCOVER", "ORLOP_EXPECT")
# The daemon erases these from its environment. ANSIBLE_DIGEST covers them.
ERASED = ("ORLOP_SECRET_KEY", "ORLOP_JOIN_SECRET_TEXT", "ORLOP_JOIN")


def matches(name: str, has: str, wanted: str) -> bool:
    if name == "ORLOP_GATEWAY_ENDPOINT":  # a gateway learns of new nodes by itself
        return set(has.split(",")) <= set(wanted.split(","))
    return has == wanted or name in FOR_JOINING or name in ERASED


def outdated(service: Dict[str, str], program: str, wanted: Optional[Dict[str, str]]) -> List[str]:
    is_current = os.path.exists(program) and os.path.samefile(f"/proc/{service['MainPID']}/exe", program)
    reasons = [] if is_current else [program]
    if wanted is None:
        return reasons
    has = environment(service)
    names = set(wanted) | {name for name in has if name.startswith("ORLOP_")}
    return reasons + ["its keys, disks or unit" if name == "ANSIBLE_DIGEST" else name
                      for name in sorted(names) if not matches(name, has.get(name, ""), wanted.get(name, ""))]


def systemctl(module: AnsibleModule, *words: str) -> None:
    module.run_command(["systemctl", *words], check_rc=True)


def rebind(module: AnsibleModule) -> None:
    """A gateway's socket unit can take new ports only while the service is stopped."""
    socket = unit(module, "orlopd.socket")
    if socket["LoadState"] != "loaded":
        return
    written_s = os.stat(socket["FragmentPath"]).st_mtime - time.time() + time.monotonic()
    if socket["ActiveState"] != "active" or int(socket["ActiveEnterTimestampMonotonic"]) / 1e6 < written_s:
        systemctl(module, "stop", "orlopd.socket", "orlopd")


def restart(module: AnsibleModule) -> None:
    systemctl(module, "daemon-reload")
    rebind(module)
    module.run_command(["systemctl", "reset-failed", "orlopd"])  # it fails for a unit that has never run
    systemctl(module, "restart", "--no-block", "orlopd")


def start(module: AnsibleModule) -> None:
    service = unit(module)
    disabled = service.get("UnitFileState") != "enabled"
    if disabled and not module.check_mode:
        systemctl(module, "enable", "orlopd")
    # The packages start a standalone node. The first nodes of a cluster wait for each other, so it cannot take turns.
    joins = "ORLOP_DISCOVER" in (module.params["variables"] or {}) and "ORLOP_CLUSTER_LISTEN" not in environment(service)
    if is_running(service) and not joins:
        module.exit_json(changed=disabled, outdated=outdated(service, module.params["program"], module.params["variables"]))
    if not module.check_mode:
        restart(module)
    module.exit_json(changed=True, outdated=[])


def wait(module: AnsibleModule) -> None:
    deadline = time.monotonic() + ROUND_S
    while not is_running(unit(module)):
        service = unit(module)
        has_job = service.get("Job", "") not in ("", "0")
        waited_s = time.monotonic() - int(service["StateChangeTimestampMonotonic"]) / 1e6
        # The daemon exits once on purpose if the cluster gives it new TLS settings.
        if int(service["NRestarts"]) > 1 or (service["ActiveState"] in ("failed", "inactive") and not has_job):
            module.fail_json(msg=f"orlopd has failed: {last_error(module)}", log=last_lines(module, 20).splitlines())
        if service["SubState"] == "start" and waited_s > START_S:
            module.fail_json(msg=f"orlopd is still starting after {START_S} seconds: {last_lines(module, 1)}")
        if time.monotonic() > deadline:
            module.exit_json(running=False)
        time.sleep(0.5)
    module.exit_json(running=True)


def main() -> None:
    module = AnsibleModule({"action": {"choices": ["start", "restart", "wait"], "required": True},
                            "program": {"required": True}, "variables": {"type": "dict"}},
                           supports_check_mode=True, no_log=True)
    if module.params["action"] == "start":
        start(module)
    elif module.params["action"] == "wait":
        wait(module)
    elif not module.check_mode:
        restart(module)
    module.exit_json(changed=True)


if __name__ == "__main__":
    main()

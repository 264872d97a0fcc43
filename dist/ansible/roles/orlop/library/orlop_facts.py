#!/usr/bin/python
"""Reports whether Orlop is installed on this host, to which cluster it belongs, and optionally its keys."""

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.orlop import cluster_id, is_running, read, unit


def main() -> None:
    module = AnsibleModule({"keys": {"type": "bool", "default": False, "no_log": False}}, supports_check_mode=True)
    names = ("join.secret", "token.key") if module.params["keys"] else ()
    module.exit_json(cluster=cluster_id(), running=is_running(unit(module)), configured=Path("/etc/default/orlopd").exists(),
                     secrets={name: read(Path("/etc/orlop", name)).strip() for name in names})


if __name__ == "__main__":
    main()

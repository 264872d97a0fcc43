#!/usr/bin/python
"""Reports whether Orlop is installed on this host, its cluster and disks, and optionally its keys."""

import json
import os
import re
from pathlib import Path
from typing import List

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.orlop import CONTROL, cluster_id, is_running, read, unit


def disks_in_use(options: str) -> List[str]:
    """The paths of the options that the node has not detached."""
    paths = " ".join(re.findall(r'^ORLOP_DIRS="?([^"\n]*)', options, re.M)).split()
    local = read(CONTROL / "local.json")
    return [path.rstrip("/") for path in paths if json.dumps(os.path.realpath(path), ensure_ascii=False) in local]


def main() -> None:
    module = AnsibleModule({"keys": {"type": "bool", "default": False, "no_log": False}}, supports_check_mode=True)
    names = ("join.secret", "token.key") if module.params["keys"] else ()
    options = read(Path("/etc/default/orlopd"))
    module.exit_json(cluster=cluster_id(), running=is_running(unit(module)), configured=bool(options),
                     disks=disks_in_use(options), tls=bool(re.search("^ORLOP_TLS_CERT=", options, re.M)),
                     ca=read(Path("/etc/orlop/ca.pem")),
                     secrets={name: read(Path("/etc/orlop", name)).strip() for name in names})


if __name__ == "__main__":
    main()

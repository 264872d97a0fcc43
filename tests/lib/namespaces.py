"""Whether ETL transformers can get namespaces here. A chroot and many containers forbid that."""

import subprocess
import sys


def available():
    return subprocess.run(["unshare", "-Urpmnf", "--mount-proc", "true"], capture_output=True, check=False).returncode == 0


def etl_rules(*commands):
    """The contents of an --etl file, for tests that use transformers but do not test their sandbox."""
    if available():
        return {"commands": commands}
    print('this machine allows no namespaces, so transformers run with "open"', file=sys.stderr)
    return {"commands": commands, "open": True}

"""The daemons of earlier releases."""

from __future__ import annotations

import re
import subprocess

from lib.node import ROOT, skip

PREVIOUS = (ROOT / "tests/released/previous").read_text().strip()
# The feature levels of the previous release and of this one.
PREVIOUS_LEVEL, LEVEL = map(int, re.findall(r"#define FEATURE_LEVEL_(\d+) ", (ROOT / "src/cluster/control.h").read_text()))
AT_PREVIOUS_LEVEL = ["--feature-level", str(PREVIOUS_LEVEL)]


def released(commit: str, *targets: str) -> str:
    """The path of that commit's daemon, which is built from the history of this clone once. Further targets lie beside it."""
    built = subprocess.run([ROOT / "tests/released/build", commit, *targets], stdout=subprocess.PIPE, text=True, check=False)
    if built.returncode == 77:
        skip(built.stdout.strip())
    built.check_returncode()
    return built.stdout.strip()

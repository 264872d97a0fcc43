"""Reads a script's JUnit reports: may its failure be retried, and are its skips expected?"""

from __future__ import annotations

import os
import pathlib
import re
import subprocess
from collections.abc import Iterator
from xml.etree import ElementTree

EXPECTED_SKIPS = pathlib.Path(__file__).parents[1] / "skips.txt"
# The exceptions that a starved machine can cause. A server closes the connection of a stalled client.
DELAYS = {"Late", "DeclaredDown", "StartTimeout", "TimeoutError", "TimeoutExpired", "ReadTimeout",
          "ReadTimeoutError", "ConnectionResetError", "BrokenPipeError", "RemoteDisconnected"}
STARVED_PERCENT = {"cpu": 80, "io": 50, "memory": 20}


def read(reports: pathlib.Path) -> Iterator[tuple[str, str, str]]:
    """The name, the JUnit element and the message of each case that did not pass."""
    for file in sorted(reports.glob("*.xml")):
        try:
            for case in ElementTree.parse(file).iter("testcase"):
                name, output = case.get("name", ""), case.findtext("system-out", "")
                cause = "; ".join(re.findall(r"^(?:\[ +(?:ERROR|LINE) +\] ---|SUMMARY:) (.*)", output, re.M))
                for e in case.findall("*[@message]"):
                    whole_module = e.get("message") == "collection skipped"
                    yield name, e.tag, e.text or "" if whole_module else e.attrib["message"] + cause
                for part in re.findall(r"^\[  SKIPPED \] (\w+)$", output, re.M):
                    yield name, "skipped", f"{name} {part}"  # CTest knows only whole cmocka programs
        except ElementTree.ParseError as error:
            yield "", "error", f"{file}: {error}"


def excuse(failures: list[str]) -> str:
    """Why these failures earn a second try; empty if they do not."""
    types = {re.sub(r'^failed on \w+ with "', "", f).partition(":")[0].rpartition(".")[2] for f in failures}
    if types == {"SetupFailed"}:
        return "its set-up failed"
    return starvation() if types and types <= DELAYS else ""


def starvation() -> str:
    """What the machine has recently lacked; empty if nothing."""
    for resource, limit in STARVED_PERCENT.items():
        file = pathlib.Path(os.environ.get("TEST_PRESSURE", "/proc/pressure"), resource)
        if file.exists():
            if (percent := max(map(float, re.findall(r"avg\d+=(\S+)", file.read_text())))) >= limit:
                return f"processes waited for {resource} {percent:.0f}% of the time"
    return ""


def is_expected(reason: str) -> bool:
    rows = [line.split("|", 1) for line in EXPECTED_SKIPS.read_text().splitlines() if line and line[0] != "#"]
    return any(text.strip() in reason and subprocess.call(["bash", "-c", where]) == 0 for text, where in rows)

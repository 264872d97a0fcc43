#!/usr/bin/env python3
"""The source knows two feature levels: the previous release's, and its own (docs/design/cluster.md#upgrades).
No node serves below the first, so code may only ask for the second.
Programs and scripts that cannot include control.h must name the same level, and the release that has it.
The calls between nodes must also stay as released nodes know them (calls.py)."""

import pathlib
import re
import sys

import calls

DEFINITIONS = pathlib.Path("src/cluster/control.h")
NUMBERED = re.compile(r"\bFEATURE_LEVEL_(\d+)\b|\bfeature_level *[<>=!]=? *(\d+)")
ALLOWED = {DEFINITIONS, pathlib.Path("src/cluster/migration.h")}  # The second recognizes stored data.
RELEASES = pathlib.Path("CHANGELOG.md")
MAY_STOP = "dist/ansible/roles/orlop/files/orlop-may-stop"
# Where the previous release's level and its version are repeated.
LEVEL_COPIES = {"src/cli/upgrade.c": r"#define LEVEL_OLDEST (\d+)", MAY_STOP: r"least=(\d+)",
                "src/daemon/settings.c": r'a level below (\d+) counts as "\s*"(\d+)'}
VERSION_COPIES = dict.fromkeys(["src/cli/upgrade.c", "src/cluster/member/migrate.c", MAY_STOP, "dist/helm/orlop/files/check.sh"],
                               r"(?<![\d.])(0\.\d+)\.")


def outdated_copies(level: int) -> list[str]:
    row = re.search(rf"^\| (0\.\d+)\.\d+ \|.*\| {level} \|$", RELEASES.read_text(), re.M)
    if not row:
        return [f"{RELEASES}: the table of releases has no row with level {level}"]
    found = []
    for copies, wanted in (LEVEL_COPIES, str(level)), (VERSION_COPIES, row[1]):
        for path, pattern in copies.items():
            named = {each for match in re.finditer(pattern, pathlib.Path(path).read_text()) for each in match.groups()}
            if named != {wanted}:
                found.append(f"{path}: it names {sorted(named)} for the previous release, which has {wanted} by {DEFINITIONS}")
    return found


def findings() -> list[str]:
    levels = [int(number) for number in re.findall(r"#define FEATURE_LEVEL_(\d+)\b", DEFINITIONS.read_text())]
    if len(levels) != 2:
        return [f"{DEFINITIONS}: define only the previous release's level and this one's, and delete the checks for the others"]
    return outdated_copies(min(levels)) + [
            f"{path}:{number}: {match[0]}: no node serves below level {min(levels)}; ask only for FEATURE_LEVEL_{max(levels)}"
            for path in sorted(pathlib.Path("src").rglob("*.[ch]"))
            if path not in ALLOWED and not re.search(r"_test\.c$|^test_", path.name)
            for number, line in enumerate(path.read_text().splitlines(), 1)
            for match in NUMBERED.finditer(line) if match[1] != str(max(levels))]


def main() -> int:
    found = findings() + calls.findings()
    print(*found, f"levels: {len(found)} findings", sep="\n")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""The source knows two feature levels: the previous release's, and its own (docs/design/cluster.md#upgrades).
No node serves below the first, so code may only ask for the second.
The calls between nodes must also stay as released nodes know them (calls.py)."""

import pathlib
import re
import sys

import calls

DEFINITIONS = pathlib.Path("src/cluster/control.h")
NUMBERED = re.compile(r"\bFEATURE_LEVEL_(\d+)\b|\bfeature_level *[<>=!]=? *(\d+)")
ALLOWED = {DEFINITIONS, pathlib.Path("src/cluster/migration.h")}  # The second recognizes stored data.


def findings() -> list[str]:
    levels = [int(number) for number in re.findall(r"#define FEATURE_LEVEL_(\d+)\b", DEFINITIONS.read_text())]
    if len(levels) != 2:
        return [f"{DEFINITIONS}: define only the previous release's level and this one's, and delete the checks for the others"]
    return [f"{path}:{number}: {match[0]}: no node serves below level {min(levels)}; ask only for FEATURE_LEVEL_{max(levels)}"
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

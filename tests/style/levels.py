#!/usr/bin/env python3
"""Nodes run only at feature level 8 or higher (docs/design/cluster.md#upgrades).
So only the code that meets an older cluster may compare a level with 8 or less.
The calls between nodes must also stay as released nodes know them (calls.py)."""

import pathlib
import re
import sys

import calls

NEWER = "FEATURE_LEVEL_(9|10|11|12|13|14)"
OLDER = re.compile(rf"\b(?!{NEWER}\b)FEATURE_LEVEL_\w+|\bfeature_level *[<>=!]=? *[1-9]")
ALLOWED = {
    "cluster/control.h": "defines the levels",
    "cluster/control.c": "the lowest value of --feature-level",
    "cluster/state/migration.h": "the migration",
    "cluster/state/migration.c": "the migration",
    "cluster/state/state_file.c": "reads the first format of the state",
    "flow/accounts/holders.c": "the documents that the migration adds",
    "flow/site/link.c": "refuses an older site",
}


def main() -> int:
    found = [f"{path}:{number}: {match[0]}: no node serves below level 8; remove the check"
             for path in sorted(pathlib.Path("src").rglob("*.[ch]"))
             if str(path.relative_to("src")) not in ALLOWED and not re.search(r"_test\.c$|^test_", path.name)
             for number, line in enumerate(path.read_text().splitlines(), 1) if (match := OLDER.search(line))]
    found += calls.findings()
    print(*found, f"levels: {len(found)} findings", sep="\n")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())

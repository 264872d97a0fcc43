#!/usr/bin/env python3
"""Checks that the CPU figures of the README and of the sizing guide follow from the table in benchmarks.md.

`./dev bench cpu --write` writes that table and the others. With --write, this script derives the others again."""

from __future__ import annotations

import argparse
import pathlib
import sys

from comparison import PAGE, ROOT, markdown

LARGE = 140 << 20
SMALL_ROWS = ("PUT of 315 KiB", "first GET of 315 KiB", "second GET of 315 KiB")
LARGE_ROWS = ("PUT of 140 MiB", "first GET of 140 MiB", "second GET of 140 MiB")
PARTS, RANGES = "PUT of 140 MiB in parts", "first GET of 140 MiB in ranges"
ROWS = (*SMALL_ROWS[1:], *LARGE_ROWS[1:], RANGES, SMALL_ROWS[0], LARGE_ROWS[0], PARTS)
NGINX, AISTORE, MINIO, ORLOP, GATEWAY = COLUMNS = ("nginx", "AIStore", "MinIO", "Orlop", "Orlop + gateway")
README, SIZING = ROOT / "README.md", ROOT / "docs/deploy/sizing.md"

Table = dict[str, dict[str, str]]  # the cells by row and column


def cell(figures: list[float]) -> str:
    return " + ".join(f"{ms:,.{2 if ms < 10 else 1 if ms < 100 else 0}f}" for ms in figures) or "–"


def figures(text: str) -> list[float]:
    return [float(part.replace(",", "")) for part in text.split(" + ")]


def render(table: Table, rows: tuple[str, ...], columns: tuple[str, ...]) -> str:
    return markdown(["CPU ms per object", *columns], [[row, *(table[row].get(column, "–") for column in columns)] for row in rows])


def split(page: pathlib.Path) -> tuple[str, str, str]:
    """The text before, between and after the marks."""
    text, begin = page.read_text(), "<!-- cpu: begin -->\n"
    start, end = text.index(begin) + len(begin), text.index("<!-- cpu: end -->")
    return text[:start], text[start:end], text[end:]


def replace(page: pathlib.Path, text: str) -> None:
    before, _, after = split(page)
    page.write_text(before + text + after)


def published() -> Table:
    head, _, *rows = (line.strip("| ").split(" | ") for line in split(PAGE)[1].splitlines() if line.startswith("|"))
    return {row[0]: dict(zip(head[1:], row[1:], strict=True)) for row in rows}


def cores(table: Table) -> str:
    def for_100_gbit(ms: float) -> str:
        return f"{ms / 1000 * 100e9 / 8 / LARGE:.0f}"

    rows = [[title, for_100_gbit(figures(table[row][ORLOP])[0]), for_100_gbit(figures(table[row][GATEWAY])[1])]
            for title, row in (("reads from the disks", LARGE_ROWS[1]), ("writes with three copies", LARGE_ROWS[0]))]
    return markdown(["Cores for 100 Gb/s of large objects", "All nodes together", "All gateways together"], rows)


def derived() -> dict[pathlib.Path, str]:
    """The README has both the rows that Orlop wins and those that it loses."""
    table = published()
    return {README: render(table, (SMALL_ROWS[1], LARGE_ROWS[1], SMALL_ROWS[0], LARGE_ROWS[0]), (NGINX, AISTORE, MINIO, ORLOP)),
            SIZING: cores(table)}


def write_derived() -> None:
    for page, text in derived().items():
        replace(page, text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--write", action="store_true", help="update the README and the sizing guide")
    if parser.parse_args().write:
        write_derived()
    if stale := [page.name for page, text in derived().items() if split(page)[1] != text]:
        sys.exit(f"the CPU figures of {' and '.join(stale)} differ from {PAGE.name}: run tests/bench/cpu_pages.py --write")
    print(f"cpu: the figures of the README and the sizing guide follow from {PAGE.name}")


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Checks that the CPU figures of the README and of the sizing guide follow from the tables in benchmarks.md.

`./dev bench cpu --write` and `./dev bench samples --write` write those tables and the others. With --write, this script derives the others again."""

from __future__ import annotations

import argparse
import pathlib
import sys

from comparison import PAGE, ROOT, markdown

LARGE = 140 << 20
SMALL_ROWS = ("PUT of 315 KiB", "first GET of 315 KiB", "second GET of 315 KiB")
LARGE_ROWS = ("PUT of 140 MiB", "first GET of 140 MiB", "second GET of 140 MiB")
PARTS, RANGES = "PUT of 140 MiB in parts", "first GET of 140 MiB in ranges"
FIFTH = "fifth GET of 140 MiB"
ROWS = (*SMALL_ROWS[1:], *LARGE_ROWS[1:], FIFTH, RANGES, SMALL_ROWS[0], LARGE_ROWS[0], PARTS)
NGINX, AISTORE, MINIO, ORLOP, GATEWAY = COLUMNS = ("nginx", "AIStore", "MinIO", "Orlop", "Orlop + gateway")
HEADLINE_ROWS = (SMALL_ROWS[1], LARGE_ROWS[1], SMALL_ROWS[0], LARGE_ROWS[0])
EQUAL_COLUMNS = ("AIStore, one copy", "Orlop, one synced copy")  # both through the AIStore API
SAMPLE_COLUMNS = ("10 KiB", "110 KiB", "1 MiB", "110 KiB in shards")
README, SIZING = ROOT / "README.md", ROOT / "docs/deploy/sizing.md"

Table = dict[str, dict[str, str]]  # the cells by row and column


def cell(figures: list[float]) -> str:
    return " + ".join(f"{ms:,.{2 if ms < 10 else 1 if ms < 100 else 0}f}" for ms in figures) or "–"


def figures(text: str) -> list[float]:
    return [float(part.replace(",", "")) for part in text.split(" + ")]


def render(table: Table, rows: tuple[str, ...], columns: tuple[str, ...]) -> str:
    return markdown(["CPU ms per object", *columns], [[row, *(table[row].get(column, "–") for column in columns)] for row in rows])


def render_samples(table: Table) -> str:
    return markdown(["CPU µs per sample", *SAMPLE_COLUMNS], [[row, *map(cells.__getitem__, SAMPLE_COLUMNS)] for row, cells in table.items()])


def split(page: pathlib.Path, mark: str = "cpu") -> tuple[str, str, str]:
    """The text before, between and after the marks."""
    text, begin = page.read_text(), f"<!-- {mark}: begin -->\n"
    start, end = text.index(begin) + len(begin), text.index(f"<!-- {mark}: end -->")
    return text[:start], text[start:end], text[end:]


def replace(page: pathlib.Path, text: str, mark: str = "cpu") -> None:
    before, _, after = split(page, mark)
    page.write_text(before + text + after)


def published(mark: str = "cpu") -> Table:
    head, _, *rows = (line.strip("| ").split(" | ") for line in split(PAGE, mark)[1].splitlines() if line.startswith("|"))
    return {row[0]: dict(zip(head[1:], row[1:], strict=True)) for row in rows}


def cores(table: Table) -> str:
    def for_100_gbit(ms: float) -> str:
        return f"{ms / 1000 * 100e9 / 8 / LARGE:.0f}"

    rows = [[title, for_100_gbit(figures(table[row][ORLOP])[0]), for_100_gbit(figures(table[row][GATEWAY])[1])]
            for title, row in (("reads from the disks", LARGE_ROWS[1]), ("writes with three copies", LARGE_ROWS[0]))]
    return markdown(["Cores for 100 Gb/s of large objects", "All nodes together", "All gateways together"], rows)


def weak_results(table: Table, equal: Table) -> str:
    def ratio(row: str, other: str) -> str:
        return f"{figures(table[row][ORLOP])[0] / figures(table[row][other])[0]:.1f}"

    def equal_ratio(row: str) -> str:
        theirs, ours = (figures(equal[row][column])[0] for column in EQUAL_COLUMNS)
        return f"{ours / theirs:.1f}"

    small, large = SMALL_ROWS[0], LARGE_ROWS[0]
    return (f"* By default, a write takes {ratio(small, AISTORE)} times AIStore's CPU time for 315 KiB, and {ratio(large, AISTORE)} times for 140 MiB. "
            "Orlop syncs three copies, and AIStore keeps one copy without a sync.\n"
            f"* With one copy in both stores, storing 315 KiB still takes {equal_ratio(small)} times AIStore's time.\n"
            f"* A write of 140 MiB takes {ratio(large, MINIO)} times the time of MinIO, which stores half as many bytes.\n"
            f"* A read of 315 KiB takes {ratio(SMALL_ROWS[1], NGINX)} times the time of nginx, which checks neither signatures nor data.\n"
            f"* Large reads gain little: 140 MiB take {table[LARGE_ROWS[1]][ORLOP]} ms, and {table[LARGE_ROWS[1]][AISTORE]} ms in AIStore.\n")


def derived() -> dict[tuple[pathlib.Path, str], str]:
    """The README has both the rows that Orlop wins and those that it loses."""
    table = published()
    batches = {row: cells for row, cells in published("samples").items() if row.endswith("batch")}
    return {(README, "weak"): weak_results(table, published("equal")),
            (README, "samples"): render_samples(batches), (SIZING, "cpu"): cores(table)}


def write_derived() -> None:
    for (page, mark), text in derived().items():
        replace(page, text, mark)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--write", action="store_true", help="update the README and the sizing guide")
    if parser.parse_args().write:
        write_derived()
    if stale := sorted({page.name for (page, mark), text in derived().items() if split(page, mark)[1] != text}):
        sys.exit(f"the CPU figures of {' and '.join(stale)} differ from {PAGE.name}: run tests/bench/cpu_pages.py --write")
    print(f"cpu: the figures of the README and the sizing guide follow from {PAGE.name}")


if __name__ == "__main__":
    main()

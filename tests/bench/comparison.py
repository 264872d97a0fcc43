"""Writes and reads the table of docs/reference/benchmarks.md that compares Orlop with MinIO."""

import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/reference/benchmarks.md"
BEGIN, END = "<!-- comparison: begin -->", "<!-- comparison: end -->"
ONE, MINIO_ONE = "Orlop, one node", "MinIO, one node"
COPIES, SLICED, MINIO = "Orlop, six nodes, 3 copies", "Orlop, six nodes, 4+2", "MinIO, six nodes, 4+2"
COLUMNS = [ONE, MINIO_ONE, COPIES, SLICED, MINIO]
REQUESTS = ("PUT of ", "GET of ")  # rows that begin like this hold microseconds

Table = dict[str, dict[str, float]]  # by row and column


def duration(us: float) -> str:
    return f"{us:.0f} µs" if us < 1000 else f"{us / 1000:.{2 if us < 10_000 else 1}f} ms"


def markdown(head: list[str], rows: list[list[str]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in (head, ["---", *["---:"] * (len(head) - 1)], *rows))


def render(table: Table) -> str:
    def cell(row: str, value: float | None) -> str:
        if value is None:
            return "–"
        return duration(value) if row.startswith(REQUESTS) else f"{value:.2f}".removesuffix(".00")
    rows = sorted(table, key=lambda row: not row.startswith(REQUESTS))
    return markdown(["what", *COLUMNS], [[row, *(cell(row, table[row].get(name)) for name in COLUMNS)] for row in rows])


def replace(page: str, text: str) -> str:
    """The page with this text between the marks. Raises ValueError if it has none."""
    return f"{page[:page.index(BEGIN)]}{BEGIN}\n{text}{page[page.index(END):]}"


def times(page: str) -> Table:
    table: Table = {}
    for line in page[page.index(BEGIN):page.index(END)].splitlines():
        row, *cells = line.strip("| ").split(" | ")
        for name, text in zip(COLUMNS, cells):
            if found := re.fullmatch(r"([\d.]+) (µs|ms)", text):
                table.setdefault(row, {})[name] = float(found[1]) * (1000 if found[2] == "ms" else 1)
    return table

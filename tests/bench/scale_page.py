"""Writes and reads the scale model's table in docs/reference/benchmarks.md, and draws its picture."""

from __future__ import annotations

from comparison import PAGE, markdown

BEGIN, END = "<!-- scale-out: begin -->\n", "<!-- scale-out: end -->"
PICTURE = PAGE.with_name("scale-out.svg")
NODES = (3, 6, 12)
STORES = {"copies": "Orlop, 3 copies", "slices": "Orlop, erasure coding", "minio": "MinIO, erasure coding"}
COLORS = {"copies": "#1f6fb2", "slices": "#e08a1e", "minio": "#8a8f98"}
GET, S3_GET, S3_HOT = "native GET, many objects", "S3 GET, many objects", "S3 GET, one object"
S3_PUT, S3_UPLOAD, FAILED = "S3 PUT, many objects", "one multipart upload", "failed requests"
PANEL, STEP, BASE = 205, 13, 240  # pixels: a panel's width, one node or card, and the height of 0

Table = dict[str, dict[str, dict[int, float]]]  # by row, store and number of nodes


def render(table: Table) -> str:
    def cell(row: str, values: dict[int, float]) -> str:
        digits = 0 if row == FAILED else 2
        return " / ".join(f"{values[n]:.{digits}f}" if n in values else "–" for n in NODES) if values else "–"
    rows = sorted(table, key=lambda row: row == FAILED)
    return markdown(["3 / 6 / 12 nodes", *STORES.values()], [[row, *(cell(row, table[row].get(s, {})) for s in STORES)] for row in rows])


def read() -> Table:
    table: Table = {}
    for line in PAGE.read_text().split(BEGIN)[1].split(END)[0].splitlines()[2:]:
        row, *cells = line.strip("| ").split(" | ")
        table[row] = {store: {n: float(text) for n, text in zip(NODES, cell.split(" / ")) if text != "–"}
                      for store, cell in zip(STORES, cells)}
    return table


def update(measured: Table) -> None:
    """Figures that were not measured again stay."""
    table, page = read(), PAGE.read_text()
    for row, cells in measured.items():
        for store, values in cells.items():
            table.setdefault(row, {}).setdefault(store, {}).update(values)
    PAGE.write_text(page[:page.index(BEGIN)] + BEGIN + render(table) + page[page.index(END):])
    PICTURE.write_text(draw(read()))


def panel(left: int, title: str, cells: dict[str, dict[int, float]]) -> list[str]:
    shapes = [f'<text x="{left}" y="68" font-weight="bold">{title}</text>',
              f'<text x="{left + 6 * STEP}" y="{BASE + 32}" text-anchor="middle">nodes</text>']
    for cards in range(0, 13, 3):
        shapes.append(f'<path d="M{left} {BASE - cards * STEP}h{12 * STEP}" stroke="#ddd"/>'
                      f'<text x="{left - 5}" y="{BASE - cards * STEP + 4}" text-anchor="end">{cards}</text>')
    shapes += [f'<text x="{left + n * STEP}" y="{BASE + 16}" text-anchor="middle">{n}</text>' for n in NODES]
    for store, values in reversed(cells.items()):
        points = [(left + n * STEP, round(BASE - cards * STEP)) for n, cards in values.items()]
        line = " ".join(f"{x},{y}" for x, y in points)
        shapes.append(f'<polyline points="{line}" fill="none" stroke="{COLORS[store]}" stroke-width="2"/>')
        shapes += [f'<circle cx="{x}" cy="{y}" r="3" fill="{COLORS[store]}"/>' for x, y in points]
    return shapes


def draw(table: Table) -> str:
    shapes = [f'<text x="{12 + i * 180}" y="44"><tspan fill="{COLORS[store]}">●</tspan> {name}</text>'
              for i, (store, name) in enumerate(STORES.items())]
    for i, title in enumerate((S3_GET, S3_HOT, S3_PUT, S3_UPLOAD)):
        shapes += panel(32 + i * PANEL, title, table.get(title, {}))
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{4 * PANEL}" height="{BASE + 42}" font-family="sans-serif" font-size="13">',
                      '<rect width="100%" height="100%" fill="white"/>',
                      '<text x="12" y="22" font-size="15">Rate of all clients, in network cards. A scale model: each card is throttled to 10 MB/s.</text>',
                      *shapes, "</svg>\n"])

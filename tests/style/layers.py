"""Fails on an upward call, between the folders of src/ and between the rooms (sub-folders) of each.

Includes can look clean while calls are circular, so the objects are asked, not the sources: the symbol graph
is compared with MAY, ROOMS and ONE_WAY below, and with what the folders' CMakeLists.txt declare. For each folder it also
counts the files of its largest knot, that is, files that call each other in a circle; a knot may not grow.

Usage: layers.py BUILD_DIR [--calls FOLDER]     --calls lists the upward calls of one folder, room by room
"""
import pathlib
import re
import subprocess
import sys

ORDER = [
    "base", "os", "net", "meta", "archive", "ec", "host", "gateway", "s3", "auth", "store", "backend", "cluster", "flow", "etl", "jobs", "api",
    "daemon", "client", "mount", "cli",
]


def below(folder):
    return set(ORDER[:ORDER.index(folder)])


# Who may use whom, at most.
MAY = {
    "base": set(), "os": {"base"}, "net": {"base", "os"}, "meta": {"base"}, "auth": {"base", "os", "net", "meta", "s3"},
    "archive": {"base", "os", "meta"}, "ec": {"base"}, "s3": {"base", "os", "net", "meta"},
    "host": {"base", "os", "meta"}, "gateway": {"base", "os", "net", "meta", "archive", "host"},
    "store": {"base", "os", "meta"},
    "backend": {"base", "os", "net", "meta", "s3"}, "cluster": {"base", "os", "net", "meta"},
    "flow": below("flow"), "etl": below("etl"), "jobs": below("jobs"), "api": below("api"), "daemon": below("daemon"),
    "client": {"base", "os", "net", "meta", "archive"}, "cli": {"base", "os", "net", "meta", "archive", "auth", "s3", "backend", "client"},
    "mount": {"base", "os", "meta", "s3", "client"},
}

# The rooms of a folder, lowest first; "." is the folder itself. A room may use those before it. Rooms in one
# string, as in "a b", are one step of the ladder: they may use each other.
ROOMS = {
    "api": ["users", "request", "buckets", "objects admin backup authn console", "s3 hub", "."],
    "jobs": ["core", "kinds dsort download", "."],
    "store": ["records", "content", "chunk commit disks mirror upload .", "fsck"],
    "cluster": ["raft rules", "state", "member", "."],
    "backend": ["common", "aws ais azure gcp hf oci", "."],
    "flow": ["crypt", "own", "single", "replica", "layout", "txn", "repair", "migrate", "protocol", "list", "cloud",
             "read write object changes", "accounts", "site", "hub", "shard", "batch", "."],
}

# Files in the largest knot of a folder, at most: lower a number when you have made it smaller.
KNOTS = {
    "os": 2, "net": 4, "s3": 2, "store": 16, "backend": 1, "cluster": 10, "flow": 10, "jobs": 5,
    "daemon": 2, "cli": 2,
}

# Pairs of files of which the first may not lead to the second, through any chain of calls.
ONE_WAY = {
    "flow": [("write/owner.c", "write/writer.c"), ("write/owner.c", "write/stream.c"), ("write/stream.c", "write/writer.c")],
}


def declared(folder):
    text = pathlib.Path(f"src/{folder}/CMakeLists.txt").read_text()
    uses = set()
    for m in re.finditer(r"\bUSES\b([a-z0-9 \n]*)", text):
        uses |= set(m.group(1).split())
    return uses & set(ORDER)


def symbols(build, folder):
    """What each file of a folder defines, and what it wants: {file: (defined, wanted)}."""
    top = build / "src" / folder / "CMakeFiles" / f"orlop-{folder}.dir"
    units = {str(o): str(o.relative_to(top))[:-2] for o in sorted(top.rglob("*.c.o"))}
    units = {o: u for o, u in units.items() if pathlib.Path("src", folder, u).exists()}  # others are of older builds
    table = {u: (set(), set()) for u in units.values()}
    if units:
        out = subprocess.run(["nm", "-A", "-P", *units], capture_output=True, text=True, check=True).stdout
        for line in out.splitlines():
            path, name, kind = line.split()[:3]
            defined, wanted = table[units[path.rstrip(":")]]
            if kind == "U":
                wanted.add(name)
            elif kind.isupper():
                defined.add(name)
    return table


def knot(graph):
    """The largest set of files that reach each other."""
    index, low, stack, on, best = {}, {}, [], set(), []

    def visit(v):
        nonlocal best
        index[v] = low[v] = len(index)
        stack.append(v)
        on.add(v)
        for w in sorted(graph[v]):
            if w not in index:
                visit(w)
                low[v] = min(low[v], low[w])
            elif w in on:
                low[v] = min(low[v], index[w])
        if low[v] == index[v]:
            part = []
            while True:
                w = stack.pop()
                on.discard(w)
                part.append(w)
                if w == v:
                    break
            if len(part) > len(best):
                best = part

    sys.setrecursionlimit(10000)
    for v in sorted(graph):
        if v not in index:
            visit(v)
    return sorted(best)


def chain(graph: dict[str, set[str]], start: str, end: str) -> list[str]:
    """A shortest chain of calls from one file to another; empty if there is none."""
    chains, seen = [[start]], {start}
    for files in chains:
        if files[-1] == end:
            return files
        chains += [[*files, callee] for callee in sorted(graph[files[-1]] - seen)]
        seen |= graph[files[-1]]
    return []


def room(unit):
    return str(pathlib.Path(unit).parent)


def upward(folder, calls):
    """(from, to, symbol) of each call that climbs the folder's ladder."""
    step = {r: n for n, group in enumerate(ROOMS[folder]) for r in group.split()}
    for a, b, symbol in calls:
        if step[room(a)] < step[room(b)]:
            yield a, b, symbol


def main():
    build = pathlib.Path(sys.argv[1])
    table = {f: symbols(build, f) for f in ORDER}
    table = {f: units for f, units in table.items() if units}
    if len(table) < 5:
        sys.exit(f"layers: no objects below {build}: build first")
    owner = {s: (f, unit) for f, units in table.items() for unit, (defined, _) in units.items() for s in defined}
    bad, knots = 0, []

    def complain(text):
        nonlocal bad
        bad += 1
        print(f"layers: {text}")

    for f, units in table.items():
        uses = declared(f)
        for extra in sorted(uses - MAY[f] - {f}):
            complain(f"{f} declares a use of {extra}, which stands above it or beside it")
        calls, graph = [], {u: set() for u in units}
        for unit, (_, wanted) in units.items():
            for s in sorted(wanted):
                o, there = owner.get(s, (None, None))
                if o == f and there != unit:
                    calls.append((unit, there, s))
                    graph[unit].add(there)
                elif o not in (None, f) and o not in MAY[f]:  # what a declared library may use is linked with it
                    complain(f"{f}/{unit} calls upward into {o}: {s}")
                if o not in (None, f) and re.match(r"[a-z0-9]+__", s):
                    complain(f"{f}/{unit} uses {o}'s private {s}")
        if f in ROOMS:
            known = {r for group in ROOMS[f] for r in group.split()}
            for r in sorted({room(u) for u in units} - known):
                sys.exit(f"layers: src/{f}/{r} is in no row of ROOMS")
            climbs = list(upward(f, calls))
            if sys.argv[2:] == ["--calls", f]:
                for a, b, s in climbs:
                    print(f"{a:32s} -> {b:32s} {s}")
            for a, b, s in climbs:
                complain(f"{f}/{a} calls upward into {f}/{b}: {s}")
        for start, end in ONE_WAY.get(f, []):
            if not {start, end} <= graph.keys():
                complain(f"ONE_WAY names a file that {f} lacks: {start} or {end}")
            elif files := chain(graph, start, end):
                complain(f"{f}/{start} must not lead to {end}: {' -> '.join(files)}")
        largest = knot(graph)
        knots.append(f"{f} {len(largest)}")
        if len(largest) > KNOTS.get(f, 1):
            complain(f"{len(largest)} files of {f} call each other in a circle, {KNOTS.get(f, 1)} are allowed: {' '.join(largest)}")
    print(f"layers: largest knots: {', '.join(knots)}")
    print(f"layers: {len(table)} folders, {len(owner)} symbols, {bad} violations")
    sys.exit(1 if bad else 0)


if __name__ == "__main__":
    main()

"""Compares the declared calls between nodes (src/net/rpc_fields.h) with their record and with docs/format.
levels.py runs it. src/flow/calls_test.c checks the recorded bytes."""

import pathlib
import re
from collections.abc import Iterator

RECORD = pathlib.Path("tests/released/calls.txt")
TABLE = re.compile(r"struct rpc_field (\w+)\[\] = \{(.*?)\n\};", re.S)
ROW = re.compile(r"\{ RPC_FIELDS?\(\s*struct \w+,\s+(?:\"(\w+)\"|(\w+)),([^{}]*)\}")
SPEC = re.compile(r"RPC_SPEC\(\s*\"(\w+)\",\s+\"([^\"]+)\",\s+struct \w+,\s+(\w+)\)")
# The pages whose tables shorten the paths, and what they leave out.
PREFIXES = {"replica.md": ["/data/replica/"], "layout.md": ["/data/layout/", "/data/stream/"]}

Keys = dict[str, bool]  # in their order, and whether each is always sent


def keys_of(table: str, tables: dict[str, str]) -> Keys:
    keys: Keys = {}
    for key, group, options in ROW.findall(tables[table]):
        always = not re.search(r"RPC_IF|\.optional", options)
        keys |= {key: always} if key else {k: always and a for k, a in keys_of(group, tables).items()}
    return keys


def declared(sources: dict[pathlib.Path, str]) -> dict[str, list[Keys]]:
    """The forms of each call, by its method and path."""
    shared = {name: rows for text in sources.values() for name, rows in TABLE.findall(text) if "__" in name}
    calls: dict[str, list[Keys]] = {}
    for text in sources.values():
        for method, path, table in SPEC.findall(text):
            calls.setdefault(f"{method} {path}", []).append(keys_of(table, shared | dict(TABLE.findall(text))))
    return calls


def check_record(calls: dict[str, list[Keys]]) -> Iterator[str]:
    recorded: dict[str, list[list[str]]] = {}
    for call, query in re.findall(r"^(\w+ [^?\s]+)(\S*)", RECORD.read_text(), re.M):
        recorded.setdefault(call, []).append(re.findall(r"[?&](\w+)=", query))
    for call, forms in calls.items():
        lines = recorded.get(call, [])
        for sent in lines:
            if not any(sent == [key for key, always in form.items() if always or key in sent] for form in forms):
                yield (f"{RECORD}: {call} can no longer be sent with exactly {', '.join(sent)}. Keep that line. "
                       "Give a new field `.optional = true` or RPC_IF(), and neither remove nor move an old one")
        for form in forms:
            if new := [key for key in form if not any(key in sent for sent in lines)]:
                yield (f"{RECORD}: no line of {call} has {', '.join(new)}. Send what is new only at its feature level, "
                       f"and add this line: {call}?{'&'.join(key + '=1' for key in form)}")


def check_docs(calls: dict[str, list[Keys]]) -> Iterator[str]:
    """The column "Query" of a table names exactly the keys of the row's call."""
    for page in sorted(pathlib.Path("docs/format").glob("*.md")):
        for table in re.findall(r"^\| Call \| Query \|.*\n((?:\|.*\n)+)", page.read_text(), re.M):
            for method, path, cell in re.findall(r"^\| `(\w+) (\S+)`[^|]*\|([^|]*)\|", table, re.M):
                forms = [form for prefix in ["", *PREFIXES.get(page.name, [])] for form in calls.get(f"{method} {prefix}{path}", [])]
                keys = {key for form in forms for key in form}
                if forms and not cell.startswith(" as `") and (wrong := keys ^ set(re.findall(r"`(\w+)`", cell))):
                    yield f"{page}: the query of `{method} {path}` differs from its spec in {', '.join(sorted(wrong))}"


def findings() -> list[str]:
    sources = {path: path.read_text() for path in sorted(pathlib.Path("src/flow").rglob("*.[ch]"))}
    calls = declared(sources)
    by_hand = [f"{path}: declare the call and use RPC_READ() instead of rpc_query(), as src/flow/single/release.c does"
               for path, text in sources.items() if "rpc_query" in text]
    return [*by_hand, *check_record(calls), *check_docs(calls)] if calls else ["src/flow: no declared call was found"]

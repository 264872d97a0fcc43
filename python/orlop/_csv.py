"""CSV and TSV. pyarrow parses the values; this module finds the dialect, and where each record ends."""

from __future__ import annotations

import codecs
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, islice
from typing import Any

from . import _formats
from ._formats import Block, File, Wanted, require
from ._streams import Version
from .errors import Invalid

Header = bool | Sequence[str] | None

_NAME = re.compile(r"\.([ct]sv)(\.(gz|zst|zstd|bz2|xz))?$", re.IGNORECASE)
_NUMBER = re.compile(r"\s*[-+]?\d*[.,]?\d+([eE][-+]?\d+)?\s*|\d{4}-\d\d-\d\d.*")
_NO_FLOAT = r"^\s*[-+]?\d{16,}\s*$"
_IDENTIFIER = r"^\s*(0\d+|\+\d{7,})\s*$|[xX]"  # such as postal codes, phone numbers and hashes
_ADVICE = "pass header=True if it has the names, else header=False or a list of names (--header yes, no or NAME,NAME)"
_GUESSED = "its first row is taken for the column names"
_PROBED_RECORDS = 200
_LONGEST_NAME = 100


class BadQuotes(ValueError):
    pass


def kind_of(name: str) -> str | None:
    match = _NAME.search(name)
    return match[1].lower() if match else None


def _ends_in_quotes(line: bytes, quoted: bool, delimiter: bytes) -> bool:
    at = -1
    while (at := line.find(b'"', at + 1)) >= 0:
        following = line[at + 1 : at + 2]
        if not quoted:
            quoted = at == 0 or line[at - 1 : at] == delimiter
        elif following == b'"':
            at += 1
        elif following in (delimiter, b"\r", b"\n", b""):
            quoted = False
        else:
            raise BadQuotes(f"text follows a closing quote in {line[:80]!r}")
    return quoted


def _masked(text: bytes) -> bytes:
    """Without the quotes that a backslash escapes."""
    return re.sub(rb'\\[\\"]', b"_", text)


def _unescaped(row: bytes, delimiter: bytes) -> bytes:
    """Converts Spark's quoting to that of RFC 4180. Outside quotes, a backslash is text, unlike pyarrow's escape_char."""

    def convert(value: re.Match[bytes]) -> bytes:
        return b"\\".join(part.replace(b'\\"', b'""') for part in value[0].split(b"\\\\"))

    return re.sub(rb'(?s)(?<![^%s])"(?:[^"\\]|\\.|"")*"' % re.escape(delimiter), convert, row)


def records(lines: Iterable[bytes], delimiter: bytes, quotes: bool, escapes: bool) -> Iterator[tuple[bytes, int]]:
    """Each record that is not empty, without its line end, and the number of bytes read so far."""
    record, quoted, size = bytearray(), False, 0
    for line in chain.from_iterable(line.splitlines(True) for line in lines):
        size += len(line)
        while not quoted and line.startswith(codecs.BOM_UTF8):
            line = line[len(codecs.BOM_UTF8) :]
        record += line
        quoted = quotes and _ends_in_quotes(_masked(line) if escapes else line, quoted, delimiter)
        if not quoted:
            if text := bytes(record).rstrip(b"\r\n"):
                yield _unescaped(text, delimiter) if quotes and escapes else text, size
            record.clear()
        elif len(record) > _formats.LONGEST_LINE:
            break
    if quoted:
        raise BadQuotes(f"a quote is not closed in {bytes(record[:80])!r}")


def _lines(version: Version, file: File, start: int, stop: int) -> Iterator[bytes]:
    return chain.from_iterable(piece for piece, _ in _formats._lines(version, file["codec"], start, stop))


def _records(version: Version, file: File, start: int, stop: int) -> Iterator[tuple[bytes, int]]:
    lines = _lines(version, file, start, stop)
    found = records(lines, file["delimiter"].encode(), file["quotes"], file.get("escapes", False))
    return islice(found, 0 if start else file["skip"], None)


def _parse(rows: list[bytes], file: File, **conversion: Any) -> Any:
    arrow, csv = require("pyarrow", "CSV"), require("pyarrow.csv", "CSV")
    # pyarrow's threads can release the buffer after the interpreter has ended, so it must not be a Python object.
    data = arrow.BufferOutputStream()
    size = data.write(b"\n".join([*rows, b""]).decode(file["encoding"]).encode())
    names = {"column_names": file["columns"]} if file["columns"] else {"autogenerate_column_names": True}
    table = csv.read_csv(
        data.getvalue(),
        csv.ReadOptions(use_threads=False, block_size=size + 1, **names),
        csv.ParseOptions(delimiter=file["delimiter"], quote_char=file["quotes"] and '"', newlines_in_values=True),
        csv.ConvertOptions(**conversion),
    )
    if len(table) != len(rows):
        raise ValueError(f"{len(rows)} records were parsed as {len(table)} rows")
    return table


def common_type(a: str, b: str) -> str:
    kinds = {a, b} - {"null"} or {"null"}
    if kinds in ({"int64", "double"}, {"int64", "long"}):
        kinds.remove("int64")
    return kinds.pop() if len(kinds) == 1 else "string"


def _types(rows: list[bytes], file: File) -> list[str]:
    """pyarrow's types, except that times remain text. "long" is an int64 that cannot be read exactly as a float."""
    compute = require("pyarrow.compute", "CSV")
    texts = _parse(rows, file, column_types=dict.fromkeys(file["columns"], "string"))

    def has(name: str, pattern: str) -> bool:
        return compute.any(compute.match_substring_regex(texts[name], pattern)).as_py()

    def exact(name: str, column: Any) -> str:
        kind = str(column.type)
        if kind in ("int64", "double") and has(name, _IDENTIFIER):
            return "string"
        if kind in ("int64", "double") and has(name, _NO_FLOAT):
            return "long" if kind == "int64" else "string"
        return kind if kind in ("null", "bool", "int64", "double", "date32[day]") else "string"

    return list(map(exact, file["columns"], _parse(rows, file).columns))


def _find_delimiter(version: Version, file: File) -> None:
    file.update(delimiter="\t", skip=0)
    first = [row for row, _ in islice(_records(version, {**file, "quotes": False}, 0, version.size), _PROBED_RECORDS)]
    if first and (declared := re.fullmatch(rb'"?sep=([\t !#-~])"?', first[0])):
        file.update(delimiter=declared[1].decode(), skip=1)
    elif kind_of(file["name"]) == "csv":
        first = list(map(_masked, first)) if file["escapes"] else first
        bare = re.sub(rb'"[^"]*("|$)', b"", b"\n".join(first)).split(b"\n")[: _PROBED_RECORDS // 10]

        def fitness(delimiter: str) -> tuple[int, int]:
            counts = [line.count(delimiter.encode()) for line in bare]
            return (counts.count(counts[0]), counts[0]) if counts[0] else (0, delimiter == ",")

        file["delimiter"] = max("\t;,", key=fitness)


def _find_columns(first: list[bytes], file: File, header: Header, notes: list[str]) -> None:
    if not isinstance(header, bool | None):
        file["columns"] = list(header)
        return
    numbered = file["columns"] = _parse(first[:1], file).column_names
    if header is False:
        return
    columns = list(_parse(first, file, column_types=dict.fromkeys(numbered, "string")).to_pydict().values())
    names = [column[0] or default for column, default in zip(columns, numbered)]
    if header is None:
        if any(_NUMBER.fullmatch(n) or len(n) > _LONGEST_NAME or n in c[1:] for n, c in zip(names, columns)):
            raise ValueError(f"its first row looks like data, not like column names ({names!r:.100}): {_ADVICE}")
        if not any(c[0] and any(c[1:]) and all(map(_NUMBER.fullmatch, filter(None, c[1:]))) for c in columns):
            notes.append(f"{_GUESSED} ({names!r:.100}): {_ADVICE}")
    if len(set(names)) < len(names):
        raise ValueError(f"two columns have the same name ({names!r:.100}): rename one, or pass header=False")
    file.update(columns=names, skip=file["skip"] + 1)


def _scan(
    version: Version, file: File, target: int, header: Header, found: Callable[[int], object], notes: list[str]
) -> Iterator[tuple[Block, int]]:
    file.update(columns=[], types=[])
    _find_delimiter(version, file)
    if not (first := [row for row, _ in islice(_records(version, file, 0, version.size), _PROBED_RECORDS)]):
        return
    _find_columns(first, file, header, notes)
    file["types"] = ["null"] * len(file["columns"])

    def block(start: int, stop: int, rows: int, size: int) -> tuple[Block, int]:
        size += 8 * rows * len(file["columns"])
        return Block(0, start, stop, rows, _formats._chunk_rows(rows, size)), size

    rest, start, total = _records(version, file, 0, version.size), 0, 0
    for row, stop in rest:
        rows = [row]
        while stop - start < target and (following := next(rest, None)):
            row, stop = following
            rows.append(row)
        file["types"] = list(map(common_type, file["types"], _types(rows, file)))
        if file["codec"] is None:
            yield block(start, stop, len(rows), stop - start)
        start, total = stop, total + len(rows)
        found(total)
    if file["codec"] is not None:
        yield block(0, version.size, total, start)


def _refuse_damaged_utf8(version: Version, file: File) -> None:
    """Windows-1252 is seldom valid UTF-8 by chance. Reading UTF-8 as Windows-1252 would garble every line."""
    valid, invalid, first = 0, 0, 0
    for number, line in enumerate(_lines(version, file, 0, version.size), 1):
        if not line.isascii():
            text = line.decode(errors="ignore")
            valid += len(text) - len(text.encode("ascii", "ignore"))
            invalid += len(line) - len(text.encode())
            if invalid and not first:
                first = number
    if valid >= invalid > 0:
        raise Invalid(f"{version.uri}, line {first} is not valid UTF-8, unlike other text in the file: correct that line")


def check_headers(bucket: str, results: Iterable[Any]) -> Iterator[Any]:
    """Passes on the indexed files. Guessed column names that differ are probably data: Spark writes no header by default."""
    first: File = {}
    for result in results:
        if any(note.startswith(_GUESSED) for note in result["notes"]):
            file = result["file"]
            first = first or file
            if set(file["columns"]) != set(first["columns"]):
                raise Invalid(f"{bucket}/{file['name']}: its first row differs from that of {first['name']!r}: {_ADVICE}")
        yield result


def index(
    version: Version, file: File, target: int, header: Header, found: Callable[[int], object], notes: list[str]
) -> list[tuple[Block, int]]:
    """Parses the whole file. Appends to `notes` what it had to guess."""
    file.update(codec=_formats._compression(version), encoding="utf-8", quotes=True, escapes=False)
    while True:
        try:
            blocks = list(_scan(version, file, target, header, found, notes))
            if file["escapes"]:
                notes.append("a backslash within quotes is read as an escape character, as Spark writes it")
            return blocks
        except Invalid:
            raise
        except ValueError as e:
            if isinstance(e, UnicodeError) and file["encoding"] == "utf-8":
                _refuse_damaged_utf8(version, file)
                file["encoding"] = "cp1252"
                notes.append("it is not UTF-8, and is read as Windows-1252: convert any other encoding to UTF-8")
            elif isinstance(e, BadQuotes) and not file["escapes"]:
                file["escapes"] = True
            elif file["escapes"] and file["delimiter"] == "\t":
                file.update(quotes=False, escapes=False)  # Many programs write TSV without quoting.
            else:
                why = "it is neither UTF-8 nor Windows-1252" if isinstance(e, UnicodeError) else str(e)
                why = "".join(c if c.isprintable() else " " for c in why)
                raise Invalid(f"{version.uri} cannot be read as a table: {why}") from None


class Records:
    """A column has the same type in all files."""

    def __init__(self, columns: Sequence[str] | None, files: list[File]) -> None:
        require("pyarrow.csv", "CSV")
        self._columns = columns
        self._types: dict[str, str] = {}
        for file in files:
            for name, kind in zip(file["columns"], file["types"]):
                self._types[name] = common_type(self._types.get(name, "null"), kind)
        self._types.update({name: "int64" for name, kind in self._types.items() if kind == "long"})

    def read(self, version: Version, file: File, block: Block, wanted: Wanted) -> Iterator[Any]:
        rows = (row for row, _ in _records(version, file, block.start, block.stop))
        for chunk in _formats.pick(rows, block, wanted):
            yield _parse(chunk, file, column_types=self._types, include_columns=_formats.present(self._columns, file))

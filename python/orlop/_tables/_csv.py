"""CSV and TSV. pyarrow parses the values; this module finds the dialect, and where each record ends."""

from __future__ import annotations

import codecs
import re
from array import array
from collections import Counter
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from itertools import chain, islice
from operator import itemgetter
from typing import Any, NamedTuple

from .._client._streams import Version
from ..errors import Invalid
from . import _aliases, _formats
from ._formats import Block, File, Wanted, require
from ._identity import keys_of_texts

Header = bool | Sequence[str] | None
Found = Callable[[int], object]  # is called with the number of rows so far

_NAME = re.compile(r"\.([ct]sv)(\.(gz|zst|zstd|bz2|xz))?$", re.IGNORECASE)
_NUMBER = re.compile(r"\s*[-+]?\d*[.,]?\d+([eE][-+]?\d+)?\s*|\d{4}-\d\d-\d\d.*")
_WORD = re.compile(r"[^\W_]|[%°$€£¥]")  # A name or a unit has one of these, unlike a mark for a missing value, such as ? or -.
_NO_FLOAT = r"^\s*[-+]?\d{16,}\s*$"
_IDENTIFIER = r"^\s*(0\d+|\+\d{7,})\s*$|[xX]"  # such as postal codes, phone numbers and hashes
_ADVICE = "pass header=True if it has the names, else header=False or a list of names (--header yes, no or NAME,NAME)"
_GUESSED = "its first row is taken for the column names"
_QUOTE, _CR, _LF = b'"\r\n'  # Bytes are searched faster for a number than for other bytes.
_OFTEN_UNQUOTED = "\t|"
_PROBED_RECORDS = 200
_LONGEST_NAME = 100
# Each column costs as much as tens of values whenever it is parsed, so the short blocks of a wide table are parsed together.
_WIDE, _WIDE_ROWS, _WIDE_BYTES = 256, 64, 16 << 20

# Values that a number would not give back: -007 and 01.5, identifiers such as 12E3, more digits than numpy.savetxt()
# writes, and exponents beyond those of a float.
_NO_NUMBER = r"^\s*([-+]?0\d|\d+[eE]\d+\s*$|[-+]?[0.]*[1-9](\.?\d){19})|[eE][-+]?0*(3(0[89]|[1-9]\d)|[4-9]\d\d|[1-9]\d{3})"
_INEXACT = f"{_IDENTIFIER}|{_NO_NUMBER}|{_NO_FLOAT}"  # Most columns match none of them, which one pass shows.
_DIGITS, _ASCII = "0123456789", "".join(map(chr, range(128)))
_NO_DIGITS, _NO_POINT = re.sub(r"\d", "", _ASCII), _ASCII.replace(".", "")
_PADDED = r"\.\d+0\s*$"
_PLAIN_NUMBER = r"^\s*[-+]?((\d+\.?\d*|\.\d+)([eE][-+]?\d+)?|inf)\s*$"
_NULL = r"^(|#?N/A|n/a|#?NA|NULL|null|-?NaN|-?nan)$"
_NUMBER_OR_NULL = f"{_PLAIN_NUMBER}|{_NULL}"
_WITH_COMMA = r"^\s*[-+]?[\d.]*,[\d.,]*\d([eE][-+]?\d+)?\s*$"
_THOUSANDS = r"^\s*[-+]?\d{1,3}(,\d{3})+(\.\d+)?\s*$"
_COMMA_NUMBER = _THOUSANDS + r"|^\s*[-+]?(\d*|\d{1,3}(\.\d{3})+),\d+([eE][-+]?\d+)?\s*$"  # not a list such as 1,2,3
_ABOVE_HEADER = "remove any title, comment or second header row, so that only one row with the column names precedes the data"
_NUMERIC = "int64", "double", "null"
_NUMBERS_PER_ODD_VALUE = 4  # With fewer, the column is probably meant as text.
DECIMALS = ".", ","
QUOTINGS = "double", "backslash", "none"
TYPES = {"str": "string", "int": "int64", "float": "double", "bool": "bool", "date": "date32[day]"}
_TYPE_ALIASES = {"string": "str", "text": "str", "integer": "int", "int64": "int", "float64": "float", "boolean": "bool"}


class Told(NamedTuple):
    """The arguments of freeze() that describe a table. What is None is detected."""

    header: Header = None
    delimiter: str | None = None
    quoting: str | None = None
    types: dict[str, str] | None = None
    decimal: str | None = None
    encoding: str | None = None  # also of JSON Lines and text

    def given(self) -> dict[str, Any]:
        return {key: value for key, value in self._asdict().items() if value is not None}


def told(header: Any, delimiter: Any, quoting: Any, types: Any, decimal: Any, encoding: Any) -> Told:
    if encoding is not None:
        try:
            "a".encode(encoding)
        except (LookupError, TypeError, ValueError):
            raise Invalid(f'encoding must be the name of a text encoding of Python, such as "cp1252", not {encoding!r}') from None
        encoding = codecs.lookup(encoding).name.removesuffix("-sig")
    if decimal is not None and decimal not in DECIMALS:
        raise Invalid(f'decimal must be "." or ",", not {decimal!r}')
    if not isinstance(header, bool | None):
        names = list(header) if isinstance(header, (list, tuple)) else []
        if not names or len({name for name in names if isinstance(name, str) and name}) < len(names):
            raise Invalid(f"header must be True, False or a list of different column names, not {header!r}")
        header = names
    if delimiter is not None and not (isinstance(delimiter, str) and re.fullmatch(r"[\1-\t\x0b\x0c\x0e-!#-~]", delimiter)):
        raise Invalid(f"delimiter must be one ASCII character other than a quote or a line end, not {delimiter!r}")
    if quoting is not None and quoting not in QUOTINGS:
        raise Invalid(f'quoting must be "double" (RFC 4180), "backslash" (Spark) or "none", not {quoting!r}')
    if types is not None:
        if not isinstance(types, Mapping):
            raise Invalid(f'types must be a dict such as {{"id": str}}, not {types!r}')
        kinds = {name: str(getattr(kind, "__name__", kind)) for name, kind in types.items()}
        types = {name: _TYPE_ALIASES.get(kind, kind) for name, kind in kinds.items()}
        if unknown := [kind for kind in types.values() if kind not in TYPES]:
            raise Invalid(f"a column's type must be one of {', '.join(TYPES)}, not {unknown[0]!r}")
    return Told(header, delimiter, quoting, types or None, decimal, encoding)


class BadQuotes(ValueError):
    pass


class QuotesAreText(Exception):
    pass


class WrongType(ValueError):
    pass


class Ambiguous(ValueError):
    """The message names the remedy."""


def kind_of(name: str) -> str | None:
    match = _NAME.search(name)
    return match[1].lower() if match else None


def _ends_in_quotes(line: bytes, quoted: bool, delimiter: bytes) -> bool:
    at = -1
    while (at := line.find(_QUOTE, at + 1)) >= 0:
        if not quoted:
            quoted = at == 0 or line[at - 1] == delimiter[0]
        elif (following := line[at + 1 : at + 2]) == b'"':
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
    for line in chain.from_iterable(line.splitlines(True) if _CR in line else (line,) for line in lines):
        size += len(line)
        while not quoted and line.startswith(codecs.BOM_UTF8):
            line = line[len(codecs.BOM_UTF8) :]
        if quotes and _QUOTE in line:
            quoted = _ends_in_quotes(_masked(line) if escapes else line, quoted, delimiter)
        if quoted:
            record += line
            if len(record) > _formats.LONGEST_LINE:
                break
            continue
        if record:
            line = bytes(record) + line
            record.clear()
        if text := line.rstrip(b"\r\n"):
            yield _unescaped(text, delimiter) if escapes and quotes and _QUOTE in text else text, size
    if quoted:
        raise BadQuotes(f"a quote is not closed in {bytes(record[:80])!r}")


def _lines(version: Version, file: File, start: int, stop: int) -> Iterator[bytes]:
    return chain.from_iterable(piece for piece, _ in _formats._lines(version, file["codec"], start, stop))


def _records(version: Version, file: File, start: int, stop: int) -> Iterator[tuple[bytes, int]]:
    lines = _lines(version, file, start, stop)
    found = records(lines, file["delimiter"].encode(), file["quotes"], file.get("escapes", False))
    if file.get("skips_blanks"):
        # A lone "" is how a table of one column writes an empty value.
        padding = re.escape(" \t".replace(file["delimiter"], ""))
        value = f'(?:"[ \t]*"|[{padding}]*)' if file["quotes"] else f"[{padding}]*"
        is_blank = re.compile(f"[ \t]*|{value}(?:{re.escape(file['delimiter'])}{value})+".encode()).fullmatch
        starts = f' \t"{file["delimiter"]}'.encode()
        found = (record for record in found if record[0][0] not in starts or not is_blank(record[0]))
    return islice(found, 0 if start else file["skip"], None)


def _parse(rows: list[bytes], file: File, **conversion: Any) -> Any:
    arrow, csv = require("pyarrow", "CSV"), require("pyarrow.csv", "CSV")
    # pyarrow's threads can release the buffer after the interpreter has ended, so it must not be a Python object.
    data = arrow.BufferOutputStream()
    text = b"\n".join([*rows, b""])
    size = data.write(text if text.isascii() else text.decode(file["encoding"]).encode())
    names = {"column_names": file["columns"]} if file["columns"] else {"autogenerate_column_names": True}
    table = csv.read_csv(
        data.getvalue(),
        csv.ReadOptions(use_threads=False, block_size=size + 1, **names),
        csv.ParseOptions(delimiter=file["delimiter"], quote_char=file["quotes"] and '"', newlines_in_values=True),
        csv.ConvertOptions(decimal_point=file.get("decimal", "."), **conversion),
    )
    if len(table) != len(rows):
        raise ValueError(f"{len(rows)} records were parsed as {len(table)} rows")
    return table


def common_type(a: str, b: str) -> str:
    kinds = {a, b} - {"null", "marks"} or {a, b} - {"null"} or {"null"}
    if kinds in ({"int64", "double"}, {"int64", "long"}):
        kinds.remove("int64")
    return kinds.pop() if len(kinds) == 1 else "string"


class _Columns:
    """Some columns of a block, as text. A pattern is compiled and matched once for all of them, because there can be thousands."""

    def __init__(self, table: Any, indices: list[int], decimal: str = ".") -> None:
        self._compute = require("pyarrow.compute", "CSV")
        chunks = [chunk for i in indices for chunk in table.column(i).chunks]
        self._texts = require("pyarrow", "CSV").concat_arrays(chunks) if chunks else None
        if chunks and decimal == ",":  # The patterns expect a decimal point.
            for old, new in (".", "\0"), (",", "."), ("\0", ","):
                self._texts = self._compute.replace_substring(self._texts, old, new)
        self._ranges = {i: (k * len(table), (k + 1) * len(table)) for k, i in enumerate(indices)}
        self._matches: dict[str, bytes] = {}
        self._decimals: memoryview | None = None

    def _match(self, pattern: str) -> bytes:
        """A byte for each value: 1 if it matches."""
        if pattern not in self._matches:
            found = self._compute.match_substring_regex(self._texts, pattern).cast("uint8")
            self._matches[pattern] = found.buffers()[1].slice(found.offset, len(found)).to_pybytes()
        return self._matches[pattern]

    def has(self, i: int, pattern: str) -> bool:
        return self._match(pattern).find(1, *self._ranges[i]) >= 0

    def count(self, i: int, pattern: str) -> int:
        return self._match(pattern).count(1, *self._ranges[i])

    def first_without(self, i: int, pattern: str) -> int:
        """The first row that does not match."""
        return self._match(pattern).index(0, *self._ranges[i]) - self._ranges[i][0]

    def decimals(self, i: int) -> set[int]:
        """How many decimals the values with a digit have."""
        compute = self._compute
        if self._decimals is None:
            length, trim = compute.binary_length, compute.ascii_ltrim
            has_digit = length(trim(self._texts, _NO_DIGITS)).cast("bool").cast("int32")
            fraction = trim(trim(self._texts, _NO_POINT), ".")
            # Each count is one more than the decimals, or 0 without a digit.
            counts = compute.add(compute.subtract(length(fraction), length(trim(fraction, _DIGITS))), has_digit)
            self._decimals = memoryview(counts.buffers()[1].slice(4 * counts.offset, 4 * len(counts))).cast("i")
        return {count - 1 for count in set(self._decimals[slice(*self._ranges[i])]) if count}


class _Typer:
    """Finds the types of one file's columns, block by block.

    They are pyarrow's, except that times remain text. "long" is an int64 that cannot be read exactly as a float, and
    "marks" is a column that has only words such as NA. Before method 3, fewer values remained text."""

    def __init__(self, file: File, declared: dict[str, str], method: int, notes: list[str]) -> None:
        self._file, self._is_strict, self._notes = file, method > 2, notes
        written = _aliases.accepted(file)
        self._declared = {written[name]: TYPES[kind] for name, kind in declared.items() if name in written}
        self._decimals: dict[str, set[int]] = {}
        self._padded: set[str] = set()
        self._rows, self._numbers, self._odd = 0, Counter[str](), Counter[str]()
        self._first_odd: dict[str, str] = {}
        self._with_comma, self._comma_numbers = Counter[str](), Counter[str]()
        self.filled: set[str] = set()  # the columns that have a value

    def _loses_zeros(self, name: str, i: int, kind: str, texts: _Columns) -> bool:
        """1.10 is a number among values with two decimals, but beside 1.9 it may be a version, and 1.200 beside 640 may be 1200."""
        if len(decimals := self._decimals.setdefault(name, set())) < 2:
            decimals.update(texts.decimals(i) if kind == "double" else [0])
        if kind == "double" and name not in self._padded and texts.has(i, _PADDED):
            self._padded.add(name)
        return name in self._padded and len(decimals) > 1

    def _exact(self, name: str, i: int, kind: str, texts: _Columns) -> str:
        if kind in ("int64", "double"):
            is_suspect = texts.has(i, _INEXACT)
            if is_suspect and texts.has(i, _IDENTIFIER):
                return "string"
            if self._is_strict and ((is_suspect and texts.has(i, _NO_NUMBER)) or self._loses_zeros(name, i, kind, texts)):
                note = f"the column {name!r} remains text, because it has values such as 1.10 or 12E3 that a number would change"
                self._notes.append(f"{note}: for numbers, pass types={{{name!r}: float}} (--type)")
                return "string"
            if is_suspect and texts.has(i, _NO_FLOAT):
                return "long" if kind == "int64" else "string"
        if kind == "null" and self._is_strict and texts.has(i, "."):
            return "marks"
        return kind if kind in ("null", "bool", "int64", "double", "date32[day]") else "string"

    def _count_odd(self, name: str, i: int, texts: _Columns, table: Any) -> None:
        odd = len(table) - texts.count(i, _NUMBER_OR_NULL)
        if odd < len(table):
            self._numbers[name] += texts.count(i, _PLAIN_NUMBER)
        self._odd[name] += odd
        if with_comma := texts.count(i, _WITH_COMMA):
            self._with_comma[name] += with_comma
            self._comma_numbers[name] += texts.count(i, _THOUSANDS if self._file.get("decimal") == "," else _COMMA_NUMBER)
        if odd and name not in self._first_odd:
            row = texts.first_without(i, _NUMBER_OR_NULL)
            self._first_odd[name] = f"{table.column(i)[row].as_py()!r:.80} in row {self._rows + row + 1}"

    def check_odd_values(self) -> None:
        for name, column in _aliases.shown(self._file).items():
            odd, numbers = self._odd[column], self._numbers[column]
            if odd < 2 * self._with_comma[column] == 2 * self._comma_numbers[column]:
                if self._file.get("decimal") == ",":
                    why = 'have points, and decimal="," supports no thousands separators: remove the points'
                else:
                    why = 'have commas: if those are decimal commas, pass decimal="," (--decimal); if they separate thousands, remove them'
                raise Ambiguous(
                    f"the numbers in the column {name!r} {why}. To read that column as text, pass types={{{name!r}: str}} (--type). "
                    f"Its first value that is not a number is {self._first_odd[column]}"
                )
            if 0 < odd <= max(numbers // _NUMBERS_PER_ODD_VALUE, 1) < numbers:
                self._notes.append(
                    f"the column {name!r} is read as text, because it has {numbers} numbers and {odd} other values; the first is "
                    f"{self._first_odd[column]}: correct or empty those values, or pass types={{{name!r}: str}} (--type)"
                )

    def _mixed_booleans(self, blocks: list[list[bytes]], names: list[str]) -> set[str]:
        """Types are decided by block. A column with only 0 and 1 in one block, and true in another, is text."""
        if len(blocks) == 1 or not names:
            return set()
        return {field.name for rows in blocks for field in _parse(rows, self._file, include_columns=names).schema if field.type == "int64"}

    def add(self, blocks: list[list[bytes]]) -> Any:
        """Returns the rows of the blocks as a table of text."""
        file, declared, rows = self._file, self._declared, list(chain.from_iterable(blocks))
        texts = _parse(rows, file, column_types=dict.fromkeys(file["columns"], "string"))
        try:
            table = _parse(rows, file, column_types=declared)
        except ValueError as e:
            raise WrongType(re.sub(r"#(\d+)(: Row #\d+)?", lambda m: repr(file["columns"][int(m[1])]), str(e), count=1)) from None
        names, kinds = file["columns"], [str(kind) for kind in table.schema.types]
        mixed = self._mixed_booleans(blocks, [name for name, kind in zip(names, kinds) if kind == "bool" and name not in declared])
        kinds = ["string" if name in mixed else kind for name, kind in zip(names, kinds)]
        decimal = file.get("decimal", ".")
        numeric = _Columns(texts, [i for i, kind in enumerate(kinds) if kind in _NUMERIC and names[i] not in declared], decimal)
        other = _Columns(texts, [i for i, kind in enumerate(kinds) if kind not in _NUMERIC and names[i] not in declared], decimal)
        unfilled = _Columns(texts, [i for i, name in enumerate(names) if name not in self.filled])
        for i, name in enumerate(names):
            file["types"][i] = common_type(file["types"][i], declared.get(name) or self._exact(name, i, kinds[i], numeric))
            if name not in declared and kinds[i] in _NUMERIC:
                self._numbers[name] += len(rows) - table.column(i).null_count
            elif name not in declared:
                self._count_odd(name, i, other, texts)
            if name not in self.filled and unfilled.has(i, r"[^ \t]"):
                self.filled.add(name)
        self._rows += len(rows)
        return texts


def _find_delimiter(version: Version, file: File, told: Told, method: int) -> None:
    file.update(delimiter=told.delimiter or "\t", skip=0)
    first = [row for row, _ in islice(_records(version, {**file, "quotes": False}, 0, version.size), _PROBED_RECORDS)]
    if first and (declared := re.fullmatch(rb'"?sep=([\t !#-~])"?', first[0])):
        file.update(delimiter=told.delimiter or declared[1].decode(), skip=1)
    elif kind_of(file["name"]) == "csv" and not told.delimiter:
        first = list(map(_masked, first)) if file["escapes"] else first
        bare = re.sub(rb'"[^"]*("|$)', b"", b"\n".join(first)).split(b"\n") if told.quoting != "none" else first

        def fitness(delimiter: str, lines: list[bytes] = bare) -> tuple[float, int]:
            counts = [line.count(delimiter.encode()) for line in lines[: _PROBED_RECORDS // 10]]
            return (counts.count(counts[0]) / len(counts), counts[0]) if counts and counts[0] else (0, delimiter == ",")

        file["delimiter"] = best = max("\t;" if told.decimal == "," else "\t;,", key=fitness)
        has_one_column = len(told.header) == 1 if isinstance(told.header, list) else fitness(",")[0] == 0
        if told.decimal == "," and fitness(best)[0] == 0 and not has_one_column:
            file["delimiter"] = best = ","
        # Files with pipes seldom quote. Pipes also separate the items within a value, so a tie needs more evidence.
        (share, count), (other_share, other_count) = max(fitness("|"), fitness("|", first)), fitness(best)
        if method > 2 and share > 0 and share >= other_share:
            if isinstance(told.header, list) and count != other_count:
                is_better = count + 1 == len(told.header)
            else:  # In sentences, a space follows each comma.
                is_better = share > other_share or not re.search(rb"%s[^ |]" % best.encode(), b"|".join(bare))
            file["delimiter"] = "|" if is_better else best


def _check_rows(version: Version, file: File, notes: list[str]) -> None:
    """A quotation can open in one sentence and close in a later one. It must not swallow the rows between them.

    Values with line breaks hardly ever give every line the same number of delimiters."""
    plain, delimiter = {**file, "quotes": False}, file["delimiter"].encode()
    counts = (row.count(delimiter) for row, _ in _records(version, plain, 0, version.size))
    first = next(counts, 0)
    if all(count == first for count in counts):
        if first and file["delimiter"] in _OFTEN_UNQUOTED:
            raise QuotesAreText
        notes.append('a quoted value spans lines that look like rows: if quotes are text, pass quoting="none" (--quoting)')


def _checked_records(version: Version, file: File, told: Told, notes: list[str]) -> Iterator[tuple[bytes, int]]:
    is_checked = told.quoting is not None
    for record in _records(version, file, 0, version.size):
        if not is_checked and (_LF in record[0] or _CR in record[0]):
            _check_rows(version, file, notes)
            is_checked = True
        yield record


def guess_note(names: list[str]) -> str:
    return f"{_GUESSED} ({names!r:.100}): {_ADVICE}"


def _has_rows_above_header(columns: list[list[str]], declared: Container[str]) -> bool:
    """Whether the second row looks like a part of the heading. `columns` has the first values of each, beginning with its name."""

    def is_word(text: str) -> bool:
        return bool(_WORD.search(text)) and not (_NUMBER.fullmatch(text) or re.search(_NUMBER_OR_NULL, text.strip()))

    if len(columns[0]) < 3:
        return False
    if len(columns) == 1:  # A title hides the delimiter from _find_delimiter().
        counts = ([text.count(delimiter) for text in columns[0][-len(columns[0]) // 2 :]] for delimiter in "\t;|")
        return any(delimiter not in columns[0][0] and min(own) == max(own) > 0 for delimiter, own in zip("\t;|", counts))
    if any(_NUMBER.fullmatch(column[1]) for column in columns):
        return False
    unnamed = [column for column in columns[1:] if not column[0].strip()]
    if any(is_word(column[1]) for column in unnamed) or (len(unnamed) == len(columns) - 1 and any(any(map(str.strip, c)) for c in unnamed)):
        return True
    numeric = (c for c in columns if c[0].strip() not in declared and any(map(_NUMBER.fullmatch, c[2:])) and not any(map(is_word, c[2:])))
    return any(is_word(column[1]) for column in numeric)


def _find_columns(first: list[bytes], file: File, told: Told, method: int, notes: list[str]) -> None:
    header = told.header
    if not isinstance(header, bool | None):
        file["columns"] = list(header)
        (row,) = _parse(first[:1], file, column_types=dict.fromkeys(header, "string")).to_pylist()
        is_padded = method > 4 and [value.strip() for value in row.values()] == file["columns"]
        if is_padded or (method > 2 and list(row.values()) == file["columns"]):
            file["skip"] += 1
        return
    numbered = file["columns"] = _parse(first[:1], file).column_names
    if header is False:
        return
    columns = list(_parse(first, file, column_types=dict.fromkeys(numbered, "string")).to_pydict().values())
    names = [column[0] or default for column, default in zip(columns, numbered)]
    if header is None:
        if _has_rows_above_header(columns, told.types or ()):
            raise Ambiguous(
                f"its first row ({[column[0] for column in columns]!r:.100}) seems to be a title or one of two header rows: "
                f"{_ABOVE_HEADER}. Otherwise {_ADVICE}"
            )
        if any(_NUMBER.fullmatch(n) or len(n) > _LONGEST_NAME or (n.strip() and n in c[1:]) for n, c in zip(names, columns)):
            raise ValueError(f"its first row looks like data, not like column names ({names!r:.100}): {_ADVICE}")
        if not any(c[0] and any(c[1:]) and all(map(_NUMBER.fullmatch, filter(None, c[1:]))) for c in columns):
            notes.append(guess_note(names))
    if len(set(names)) < len(names):
        raise ValueError(f"two columns have the same name ({names!r:.100}): rename one, or pass header=False")
    file.update(columns=names, skip=file["skip"] + 1)


def _find_aliases(file: File, used: Container[str]) -> None:
    """The last columns come from trailing delimiters if they have no names and are not `used`."""
    real = (i for i, name in enumerate(file["columns"]) if name in used or name.strip() not in ("", f"f{i}"))
    file.pop("aliases", None)
    if aliases := _aliases.find(file["columns"], max(real, default=0) + 1):
        file["aliases"] = aliases


def _scan(
    version: Version, file: File, target: int, told: Told, method: int, found: Found, notes: list[str], keys: array[int]
) -> Iterator[tuple[Block, int]]:
    file.update(columns=[], types=[])
    del keys[:]
    _find_delimiter(version, file, told, method)
    rest, skipped = _checked_records(version, file, told, notes), file["skip"]
    if not (first := list(islice(rest, _PROBED_RECORDS))):
        return
    _find_columns([row for row, _ in first], file, told, method, notes)
    if has_aliases := method > 4 and not isinstance(told.header, list):
        _find_aliases(file, file["columns"])
    typer = _Typer(file, told.types or {}, method, notes)
    file["types"] = ["null"] * len(file["columns"])

    def block(start: int, stop: int, rows: int, size: int) -> tuple[Block, int]:
        size += 8 * rows * len(file["columns"])
        return Block(0, start, stop, rows, _formats._chunk_rows(rows, size)), size

    def parse_waiting() -> None:
        texts = typer.add(waiting)
        if method > 2:
            keys.extend(keys_of_texts(texts))
        waiting.clear()

    waiting: list[list[bytes]] = []
    rest, start, total = chain(first[file["skip"] - skipped :], rest), 0, 0
    for row, stop in rest:
        rows = [row]
        while stop - start < target and (following := next(rest, None)):
            row, stop = following
            rows.append(row)
        waiting.append(rows)
        if len(file["columns"]) < _WIDE or sum(map(len, waiting)) >= _WIDE_ROWS or len(waiting) * (stop - start) >= _WIDE_BYTES:
            parse_waiting()
        if file["codec"] is None:
            yield block(start, stop, len(rows), stop - start)
        start, total = stop, total + len(rows)
        found(total)
    if waiting:
        parse_waiting()
    if has_aliases:
        _find_aliases(file, typer.filled)
    typer.check_odd_values()
    if file["codec"] is not None:
        yield block(0, version.size, total, start)


def _require_utf8(version: Version, file: File) -> None:
    for number, line in enumerate(chain.from_iterable(map(bytes.splitlines, _lines(version, file, 0, version.size))), 1):
        try:
            line.decode()
        except UnicodeDecodeError:
            raise Invalid(f"{version.uri}, line {number} is not valid UTF-8: {_formats.ENCODING_ADVICE}") from None


def check_headers(bucket: str, results: Iterable[Any]) -> Iterator[Any]:
    """Passes on the indexed files. Guessed column names that differ are probably data: Spark writes no header by default."""
    first: File = {}
    for result in results:
        if any(note.startswith(_GUESSED) for note in result["notes"]):
            file = result["file"]
            first = first or file
            if _aliases.shown(file).keys() != _aliases.shown(first).keys():
                raise Invalid(f"{bucket}/{file['name']}: its first row differs from that of {first['name']!r}: {_ADVICE}")
        yield result


def index(
    version: Version, file: File, target: int, told: Told, method: int, found: Found, notes: list[str], keys: array[int]
) -> list[tuple[Block, int]]:
    """Parses the whole file. Appends to `notes` what it had to guess, and fills `keys` with the key of each row."""
    file.update(codec=_formats.codec_of(version, told.encoding), encoding="utf-8")  # Earlier releases also stored "cp1252".
    file.update(quotes=told.quoting != "none", escapes=told.quoting == "backslash")
    if told.decimal == ",":
        file["decimal"] = told.decimal
    if method > 4:
        file["skips_blanks"] = True
    while True:
        try:
            blocks = list(_scan(version, file, target, told, method, found, notes, keys))
            if file["escapes"] and not told.quoting:
                notes.append("a backslash within quotes is read as an escape character, as Spark writes it")
            if method > 2 and guess_note(file["columns"]) in notes:
                file["guessed"] = True
            return blocks
        except Invalid:
            raise
        except Ambiguous as e:
            raise Invalid(f"{version.uri} cannot be read as a table: {e}") from None
        except QuotesAreText:
            file.update(quotes=False, escapes=False)
            notes.append('quotes are read as text, because each line is a whole row: otherwise pass quoting="double" (--quoting)')
        except ValueError as e:
            if isinstance(e, UnicodeError):
                _require_utf8(version, file)
            if isinstance(e, BadQuotes) and not file["escapes"] and not told.quoting:
                file["escapes"] = True
            elif file["escapes"] and file["delimiter"] in _OFTEN_UNQUOTED and not told.quoting:
                file.update(quotes=False, escapes=False)  # Many programs write TSV without quoting.
            else:
                why = "".join(c if c.isprintable() else " " for c in str(e))
                if isinstance(e, WrongType):
                    why += "; correct the value, or `types`"
                elif _ADVICE not in why:
                    why += f"; it was read with the delimiter {file['delimiter']!r} (see `delimiter`, `quoting` and `header`)"
                    why += f"; also {_ABOVE_HEADER}"
                raise Invalid(f"{version.uri} cannot be read as a table: {why}") from None


class Records:
    """A column has the same type in all files."""

    def __init__(self, columns: Sequence[str] | None, files: list[File]) -> None:
        require("pyarrow.csv", "CSV")
        self._columns = columns
        self._types: dict[str, str] = {}
        for file in files:
            for name, kind in zip(self._names(file), file["types"]):
                self._types[name] = common_type(self._types.get(name, "null"), kind)
        read_as = {"long": "int64", "marks": "string"}
        self._types = {name: read_as.get(kind, kind) for name, kind in self._types.items()}

    @staticmethod
    def _names(file: File) -> list[str]:
        return [file.get("aliases", {}).get(column) or column for column in file["columns"]]

    def read(self, version: Version, file: File, block: Block, wanted: Wanted) -> Iterator[Any]:
        rows = map(itemgetter(0), _records(version, file, block.start, block.stop))
        types = {column: self._types[name] for column, name in zip(file["columns"], self._names(file))}
        names, written = _formats.present(self._columns, file) or list(_aliases.shown(file)), _aliases.accepted(file)
        for chunk in _formats.pick(rows, block, wanted):
            yield _parse(chunk, file, column_types=types, include_columns=[written[name] for name in names]).rename_columns(names)

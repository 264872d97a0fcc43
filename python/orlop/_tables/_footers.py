"""Finds the entry of each row group in a Parquet footer, and estimates the memory that its rows take.

pyarrow parses only whole footers, which take megabytes for a thousand row groups. With these offsets, a reader fetches one
entry, and gives pyarrow a footer that has only that row group. The encoding is Thrift's compact protocol, and the field
numbers are those of parquet.thrift.
"""

from __future__ import annotations

from collections import Counter
from typing import Any, NamedTuple

ONE_ROW_GROUP = b"\x1c"  # the header of a list of one struct

_TRUE, _FALSE, _BYTE, _I16, _I32, _I64, _DOUBLE, _BINARY, _LIST, _SET, _MAP, _STRUCT, _UUID = range(1, 14)
_FIXED = {_TRUE: 1, _FALSE: 1, _BYTE: 1, _DOUBLE: 8, _UUID: 16}
_DEEPEST = 32

_ROW_GROUPS = 4  # of FileMetaData
_COLUMNS, _META_DATA = 1, 3  # of RowGroup, of ColumnChunk
_TYPE, _PATH, _VALUES, _UNCOMPRESSED, _STATISTICS, _SIZE_STATISTICS = 1, 3, 5, 6, 12, 16  # of ColumnMetaData
_MIN_VALUE, _MAX_VALUE, _UNENCODED_BYTES = 6, 5, 1
_WIDTHS = {0: 1, 1: 4, 2: 8, 3: 8, 4: 4, 5: 8}  # by physical type; the others are byte arrays


class RowGroup(NamedTuple):
    start: int
    stop: int
    memory: Counter[str]  # by column


class _Decoder:
    def __init__(self, data: bytes) -> None:
        self._data, self.at = data, 0

    def _byte(self) -> int:
        self.at += 1
        return self._data[self.at - 1]

    def _varint(self) -> int:
        number = shift = 0
        while (byte := self._byte()) > 127:
            number, shift = number | (byte & 127) << shift, shift + 7
            if shift > 63:
                raise ValueError("a number in the footer is too long")
        return number | byte << shift

    def _bytes(self, n: int) -> bytes:
        self.at += n
        if self.at > len(self._data):
            raise ValueError("the footer is truncated")
        return self._data[self.at - n : self.at]

    def list_header(self) -> tuple[int, int]:
        n, kind = divmod(self._byte(), 16)
        return self._varint() if n == 15 else n, kind

    def fields(self, depth: int, until: int | None = None) -> dict[int, Any]:
        """Reads a struct, or its fields before the list with the number `until`."""
        found: dict[int, Any] = {}
        number = 0
        while header := self._byte():
            step, kind = divmod(header, 16)
            number = number + step if step else self._value(_I16, depth)
            if number == until and kind == _LIST:
                return found
            found[number] = kind == _TRUE if kind in (_TRUE, _FALSE) else self._value(kind, depth + 1)
        if until is not None:
            raise ValueError("the footer has no list of row groups")
        return found

    def _value(self, kind: int, depth: int) -> Any:
        if _I16 <= kind <= _I64:
            number = self._varint()
            return number >> 1 ^ -(number & 1)
        if kind == _BINARY:
            return self._bytes(self._varint())
        if depth > _DEEPEST:
            raise ValueError("the footer is nested too deeply")
        if kind == _STRUCT:
            return self.fields(depth)
        if kind in (_LIST, _SET):
            n, element = self.list_header()
            return [self._value(element, depth + 1) for _ in range(n)]
        if kind == _MAP:
            kinds = divmod(self._byte(), 16) if (n := self._varint()) else ()
            return [self._value(element, depth + 1) for _ in range(n) for element in kinds]
        return self._bytes(_FIXED[kind])


def _memory(column: dict[int, Any]) -> int:
    """The stored size is no guide, since a dictionary or a run stores many values in a few bytes."""
    values = int(column[_VALUES])
    if column[_TYPE] in _WIDTHS:
        return values * _WIDTHS[column[_TYPE]]
    size = column.get(_SIZE_STATISTICS, {}).get(_UNENCODED_BYTES)
    if size is None:
        shortest = min(len(column.get(_STATISTICS, {}).get(end, b"")) for end in (_MIN_VALUE, _MAX_VALUE))
        size = max(column[_UNCOMPRESSED], values * shortest)
    return int(size) + 4 * values


def row_groups(footer: bytes) -> tuple[range, list[RowGroup]]:
    """The bytes of the list of row groups, and its entries. Raises ValueError if the footer is damaged."""
    decoder, groups = _Decoder(footer), []
    try:
        decoder.fields(0, until=_ROW_GROUPS)
        first = decoder.at
        for _ in range(decoder.list_header()[0]):
            start, memory = decoder.at, Counter[str]()
            for chunk in decoder.fields(1)[_COLUMNS]:
                column = chunk[_META_DATA]
                memory[column[_PATH][0].decode()] += min(max(_memory(column), 0), 1 << 40)
            groups.append(RowGroup(start, decoder.at, memory))
    except (AttributeError, LookupError, TypeError):
        raise ValueError("the footer is damaged") from None
    return range(first, decoder.at), groups

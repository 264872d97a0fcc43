"""What identifies a row in a split: its values, however a file spells them. It does not require NumPy.

Frozen data sets store these keys, so a change here requires a new method in frozen.py.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from decimal import Decimal
from typing import Any

from .. import _core
from . import _aliases

_SHORT = 100  # A longer text is no number.
_NUMBER = re.compile(r"([-+]?[0-9]+)|[-+]?([0-9]+\.?[0-9]*|\.[0-9]+)(e[-+]?[0-9]+)?|[-+]?inf(inity)?|[-+]nan")
# pyarrow and pandas read these words as nulls and booleans.
_NULLS = "", "#n/a", "#n/a n/a", "#na", "-1.#ind", "-1.#qnan", "1.#ind", "1.#qnan", "n/a", "na", "nan", "null"
_WORDS = {**dict.fromkeys(_NULLS, b""), "true": b"1", "false": b"0"}


def key_of(data: bytes) -> int:
    return _core.xxh64(data) & 0xFFFFFFFF


def columns_of(files: Iterable[dict[str, Any]]) -> list[str]:
    """Without the row numbers that pandas adds to Parquet after rows were removed, and the columns of trailing delimiters."""
    return sorted({column for file in files for column in _aliases.shown(file).values() if not column.startswith("__index_level_")})


def _of_float(value: float) -> bytes:
    """Seven digits survive most conversions, such as that to float32."""
    return b"%d" % value if value.is_integer() else b"%.7g" % value if value == value else b""


def _of_text(value: str) -> bytes:
    if len(value := value.strip()) <= _SHORT:
        if (word := _WORDS.get(lower := value.lower())) is not None:
            return word
        if number := _NUMBER.fullmatch(lower):
            return b"%d" % int(lower) if number[1] else _of_float(float(lower))
    return value.encode("utf-8", "surrogatepass")


def data_of(value: Any) -> bytes:
    """7, 7.0 and "7" are equal. The order of a row's columns does not count, nor do its nulls."""
    if isinstance(value, str):
        return _of_text(value)
    if isinstance(value, dict):
        fields = [key.encode("utf-8", "surrogatepass") + b"\1" + data for key in sorted(value) if (data := data_of(value[key]))]
        return b"\0".join(fields)
    if isinstance(value, int):
        return b"%d" % value
    if isinstance(value, (float, Decimal)):
        return _of_float(float(value))
    if isinstance(value, (list, tuple)):
        if (kinds := set(map(type, value))) <= {int, float}:  # Tokens and embeddings are long.
            with suppress(OverflowError):
                return (b"%.7g," if float in kinds else b"%d,") * len(value) % tuple(value)
        return b"".join([data_of(each) + b"," for each in value])
    return value if isinstance(value, bytes) else b"" if value is None else _of_text(str(value))

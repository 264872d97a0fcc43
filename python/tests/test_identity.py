"""The C extension identifies rows exactly as the Python code of release 0.7.0 did, whose keys frozen data sets store."""

import collections
import datetime
import itertools
import math
import random
import re
import struct
import sys
from contextlib import suppress
from decimal import Decimal

import numpy
import pyarrow
import pytest
from corpora import SEED

from orlop._tables import _csv
from orlop._tables._identity import data_of, key_of, keys_of_texts

NUMBER = re.compile(r"([-+]?[0-9]+)|[-+]?([0-9]+\.?[0-9]*|\.[0-9]+)(e[-+]?[0-9]+)?|[-+]?inf(inity)?|[-+]nan")
NULLS = "", "#n/a", "#n/a n/a", "#na", "-1.#ind", "-1.#qnan", "1.#ind", "1.#qnan", "n/a", "na", "nan", "null"
WORDS = {**dict.fromkeys(NULLS, b""), "true": b"1", "false": b"0"}
PIECES = [*WORDS, *"0019..eE+-_, \t\n\0\x1c\xa0\u2003\u3000\u200bİ\u212aé٣", "inf", "inity", "308", "9" * 49, "0" * 50]


def released_float(value):
    return b"%d" % value if value.is_integer() else b"%.7g" % value if value == value else b""


def released_text(value):
    if len(value := value.strip()) <= 100:
        if (word := WORDS.get(lower := value.lower())) is not None:
            return word
        if number := NUMBER.fullmatch(lower):
            return b"%d" % int(lower) if number[1] else released_float(float(lower))
    return value.encode("utf-8", "surrogatepass")


def released(value):
    if isinstance(value, str):
        return released_text(value)
    if isinstance(value, dict):
        return b"\0".join(key.encode("utf-8", "surrogatepass") + b"\1" + data for key in sorted(value) if (data := released(value[key])))
    if isinstance(value, int):
        return b"%d" % value
    if isinstance(value, (float, Decimal)):
        return released_float(float(value))
    if isinstance(value, (list, tuple)):
        if (kinds := set(map(type, value))) <= {int, float}:
            with suppress(OverflowError, TypeError):  # 0.7.0 raised the latter for floats beside an integer above 1e308
                return (b"%.7g," if float in kinds else b"%d,") * len(value) % tuple(value)
        return b"".join([released(each) + b"," for each in value])
    return value if isinstance(value, bytes) else b"" if value is None else released_text(str(value))


def number(rng):
    edges = 0.0, -0.0, -1, 2.0**52 - 0.5, 2.0**63, 1e22, 1e23, 9999999.5, 1e-5, float("inf"), float("nan"), 10**400, -(2**64)
    any_float = struct.unpack("d", rng.randbytes(8))[0]
    return rng.choice([rng.choice(edges), any_float, rng.randrange(-(10**9), 10**9), round(rng.gauss(0, 1000), rng.randrange(9))])


def text(rng):
    made = str(number(rng)) if rng.random() < 0.2 else "".join(rng.choices(PIECES, k=rng.randrange(5)))
    return made.upper() if rng.random() < 0.3 else made


def value(rng, depth=0):
    kind, count = rng.randrange(6 if depth < 3 else 3), rng.randrange(4)
    if kind < 2:
        return (text, number)[kind](rng)
    if kind == 2:
        scalars = numpy.float64(0.1), numpy.float32(0.1), numpy.int8(3), numpy.bool_(True), numpy.str_(" 1"), numpy.arange(2)
        return rng.choice([None, True, False, b"", b" 7", " \ud800 ", Decimal("1.50"), datetime.date(2020, 1, 2), bytearray(1), *scalars])
    if kind == 3:
        return [number(rng) for _ in range(count)]
    if kind == 4:
        return rng.choice([list, tuple])(value(rng, depth + 1) for _ in range(count))
    return rng.choice([dict, collections.OrderedDict])((text(rng) or "\udfff", value(rng, depth + 1)) for _ in range(count))


def test_any_value():
    rng = random.Random(SEED)
    for each in (value(rng) for _ in range(40_000)):
        assert data_of(each) == released(each), each


def test_every_character_around_a_number_and_within_a_word():
    for character in map(chr, range(sys.maxunicode + 1)):
        if character < "\u3100" or character.isspace() or character.lower().isascii():
            for each in f"{character}07{character}", f"{character}nf", f"1{character}2":
                assert data_of(each) == released(each), each


def test_floats_near_a_tie_or_a_power_of_ten():
    rng = random.Random(SEED)
    for digits in 999_999, 1_000_000, 9_999_998, 9_999_999, *(rng.randrange(10**6, 10**7) for _ in range(200)):
        for rest, exponent in itertools.product(["0", "4999", "4999991", "5", "5000009", "5001", "95"], range(-12, 3)):
            middle = float(f"{rng.choice('+-')}{digits}.{rest}e{exponent}")
            for each in math.nextafter(middle, -math.inf), middle, math.nextafter(middle, math.inf):
                assert data_of((each, [each])) == released((each, [each])), each


def test_a_table_of_text():
    rng = random.Random(SEED)
    table = pyarrow.table({name: [text(rng) for _ in range(5000)] for name in ("b", "é", "", "a\0")} | {"empty": [""] * 5000})
    table = pyarrow.concat_tables([table.slice(7, 100), table.slice(0, 0), table])
    assert list(keys_of_texts(table)) == [key_of(released(row)) for row in table.to_pylist()]


def test_errors_are_raised():
    endless = []
    endless.append(endless)
    for bad, error in (endless, RecursionError), ({1: 2}, TypeError), ([Decimal("sNaN")], ValueError):
        with pytest.raises(error):
            data_of(bad)


@pytest.mark.parametrize("decimal", ".,")
def test_decimals(decimal):
    rng, spellings = random.Random(SEED), ["1", "-12.", ".5", " 1.250 ", "1.25e10", "3e5", "inf", "NA", "", "-1.#IND", "0." + "3" * 300]
    columns = [rng.choices(spellings, k=3) for _ in range(200)]
    table = pyarrow.table({str(i): [each.replace(".", decimal) for each in column] for i, column in enumerate(columns)})
    texts = _csv._Columns(table, list(range(len(columns))), decimal)
    for i, column in enumerate(columns):
        assert texts.decimals(i) == {len(re.match(r"[^.]*\.?(\d*)", each)[1]) for each in column if re.search(r"\d", each)}

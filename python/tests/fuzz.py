"""A coverage-guided fuzz target for Parquet footers, pinned objects, safetensors and CSV. It takes libFuzzer's options; see python/tests/engines."""

import pathlib
import sys
from array import array
from contextlib import suppress

import atheris

with atheris.instrument_imports(include=["orlop"]):
    from orlop import Invalid
    from orlop._saving import _safetensors
    from orlop._sets import _pins
    from orlop._tables import _csv, _footers, _identity

import numpy
from corpora import parquet, rows


class Memory:
    uri = "a.csv"

    def __init__(self, data):
        self.data, self.size = data, len(data)

    def read(self, start, stop):
        return self.data[start:stop]


def footer(data):
    try:
        listed, groups = _footers.row_groups(data)
    except ValueError:
        return
    assert all(listed.start < group.start < group.stop <= listed.stop <= len(data) for group in groups)


def pins(data):
    """Any tables are refused or have their names, and encoded names are found again."""
    with suppress(ValueError):
        parsed = _pins.Pins({"present": len(data) % 3, "missing": len(data) % 2}, memoryview(data))
        assert all(len(parsed._encoded(i)) <= len(data) for i in range(parsed.missing.stop))
    found = {name: len(name) % 3 or None for name in data.split(b",")}
    header, tables, _ = _pins.encode(None, found, 0)
    parsed = _pins.Pins(header, memoryview(tables))
    assert parsed.size == len(tables) and parsed.find(b",") is None
    for name, checksum in found.items():
        assert _pins.encode_name("", parsed.name(number := parsed.find(name))) == name
        assert (parsed.checksums[number] if number in parsed.present else None) == checksum


def weights(header):
    """The tensors of an accepted header fill the file."""
    version = Memory(len(header).to_bytes(8, "little") + header + bytes(8))
    with suppress(Invalid):
        assert sum(tensor.stop - tensor.start for tensor in _safetensors.tensors(version)) == 8


def table(data):
    """Whatever is accepted can be read, block by block, and has the keys that its text had."""
    version, file = Memory(data), {"name": "a.csv"}
    told = _csv.Told([None, True, False][len(data) % 3], None, [None, None, *_csv.QUOTINGS][len(data) % 5], None, _csv.DECIMALS[len(data) % 7 == 0])
    try:
        blocks = _csv.index(version, file, 16, told, [3, 5][len(data) % 2], int, [], keys := array("I"))
    except Invalid:
        return
    first = 0
    for block, _ in blocks:
        if block.rows:
            (read,) = _csv.Records(file["columns"], [file]).read(version, file, block, [(0, numpy.arange(block.chunk_rows))])
            assert len(read) == block.chunk_rows
            assert [_identity.key_of(_identity.data_of(row)) for row in read.to_pylist()] == list(keys[first : first + len(read)])
            first += block.rows


def main():
    file = parquet(rows(0, 4), row_group_size=2)
    seeds = b"P" + file[-8 - int.from_bytes(file[-8:-4], "little") : -8], b'Ca,b\r\n1,"x\n""y"\n2.5,z\n,true\n', b"Csep=\t\na\tb\n1\t2", b'Ca|b\n"x|1.10\ny"|1.9'
    for i, seed in enumerate([*seeds, b"Ca, b,\n,,\n  \n1,2,", b"Na,bcd,s\0m", b'S{"a":{"dtype":"F16","shape":[2,2],"data_offsets":[0,8]}}']):
        pathlib.Path(sys.argv[1], str(i)).write_bytes(seed)
    atheris.Setup(sys.argv, lambda data: {b"P": footer, b"N": pins, b"S": weights}.get(data[:1], table)(data[1:]))
    atheris.Fuzz()


if __name__ == "__main__":
    main()

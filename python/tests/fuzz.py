"""A coverage-guided fuzz target for Parquet footers and CSV. It takes libFuzzer's options; see python/tests/engines."""

import pathlib
import sys
from array import array

import atheris

with atheris.instrument_imports(include=["orlop"]):
    from orlop import Invalid, _csv, _footers, _identity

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


def table(data):
    """Whatever is accepted can be read, block by block, and has the keys that its text had."""
    version, file = Memory(data), {"name": "a.csv"}
    told = _csv.Told([None, True, False][len(data) % 3], None, [None, None, *_csv.QUOTINGS][len(data) % 5])
    try:
        blocks = _csv.index(version, file, 16, told, 3, int, [], keys := array("I"))
    except Invalid:
        return
    first = 0
    for block, _ in blocks:
        if block.rows:
            (read,) = _csv.Records(None, [file]).read(version, file, block, [(0, numpy.arange(block.chunk_rows))])
            assert len(read) == block.chunk_rows
            assert [_identity.key_of(_identity.data_of(row)) for row in read.to_pylist()] == list(keys[first : first + len(read)])
            first += block.rows


def main():
    file = parquet(rows(0, 4), row_group_size=2)
    seeds = b"P" + file[-8 - int.from_bytes(file[-8:-4], "little") : -8], b'Ca,b\r\n1,"x\n""y"\n2.5,z\n,true\n', b"Csep=\t\na\tb\n1\t2", b'Ca|b\n"x|1.10\ny"|1.9'
    for i, seed in enumerate(seeds):
        pathlib.Path(sys.argv[1], str(i)).write_bytes(seed)
    atheris.Setup(sys.argv, lambda data: (footer if data[:1] == b"P" else table)(data[1:]))
    atheris.Fuzz()


if __name__ == "__main__":
    main()

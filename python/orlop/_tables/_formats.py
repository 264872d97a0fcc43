"""Parquet, JSON Lines, text and token arrays: how a file is divided into blocks, and how a block is read.

A block can be read without the rest of its file. It is decoded in chunks, from its start, so that a large block (a row
group or a compressed file) needs no more memory than a small one. docs/format/frozen-set.md describes the stored index.
"""

from __future__ import annotations

import codecs
import io
import json
import math
import struct
import zlib
from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from importlib import import_module
from itertools import chain, islice
from typing import Any, NamedTuple

from .. import _core
from .._client._etags import s3_etag
from .._client._streams import Coalesced, Version, _Ranges
from ..bucket import Bucket, Info
from ..errors import Error, Invalid
from . import _aliases, _floats, _footers
from ._identity import data_of, key_of

BLOCK_BYTES = 256 << 10
CHUNK_BYTES = 2 << 20
LONGEST_LINE = 256 << 20
_PROBE_BYTES = 4096
_LINE_OVERHEAD = 48  # of a bytes object in a list
_PARSED_BYTES = 2048  # Each block of a group holds so many bytes of lines as Python objects.
_MOST_KEYS = 1000
_DEEPEST = 400  # levels of JSON that fit Python's default recursion limit in every version
_MOST_REQUESTS = 4  # for the windows of one block
_RUN_WINDOWS = 8
_CHUNK_ROWS = 65_536
_READ_BYTES = 256 << 10
_INFLATE_BYTES = 16 << 10  # the input of one call, which bounds its output

_JSON = json.JSONDecoder()
_IDENTITY = "size", "checksum_type", "checksum", "etag", "version"
_MEGATRON = struct.Struct("<9sQBQQ")  # magic, version, type, sequences, documents
_MEGATRON_TYPES = {1: "u1", 2: "i1", 3: "<i2", 4: "<i4", 5: "<i8", 8: "<u2"}
_LLMC_TYPES = {struct.pack("<ii", 20240520, 1): "<u2", struct.pack("<ii", 20240801, 7): "<u4"}  # by magic and version
_LLMC_HEADER_BYTES = 1024
_CONTAINERS = (
    *(".gz", ".zst", ".zstd", ".bz2", ".xz", ".lz4", ".zip", ".tar", ".npz", ".parquet", ".arrow", ".jsonl"),
    *(".pt", ".pth", ".safetensors", ".h5", ".hdf5", ".mds", ".tfrecord"),
)
_OTHER_FORMATS = {b"BZh": "bzip2", b"\xfd7zX": "xz", b"\x04\x22\x4d\x18": "LZ4", b"PK\3\4": "ZIP"}
_COMPRESSIONS = "gzip", "zstd"
_MARKS = (  # The mark of UTF-32 begins with that of UTF-16.
    *((codecs.BOM_UTF32_LE, "utf-32"), (codecs.BOM_UTF32_BE, "utf-32")),
    *((codecs.BOM_UTF16_LE, "utf-16"), (codecs.BOM_UTF16_BE, "utf-16"), (codecs.BOM_UTF8, "utf-8")),
)
ENCODING_ADVICE = 'correct the file, or name its encoding, as in encoding="cp1252" or encoding="gbk" (--encoding)'

File = dict[str, Any]  # an entry of the index's header
Wanted = Iterable[tuple[int, Any]]  # ascending chunk numbers, each with an array of rows of that chunk


class Block(NamedTuple):
    file: int
    start: int  # a byte offset, of the data or of a row group's entry in the footer; in format 2, the row group's number
    stop: int
    rows: int
    chunk_rows: int


def require(module: str, purpose: str) -> Any:
    try:
        return import_module(module)
    except ImportError as e:
        package = module.partition(".")[0]
        raise ImportError(f"{purpose} requires the package {package}: pip install {package}") from e


def block_bytes(total: int) -> int:
    """Blocks grow with a corpus above 64 GiB, to keep their table small."""
    return min(max(BLOCK_BYTES, total >> 18), 16 * BLOCK_BYTES)


def _chunk_rows(rows: int, size: int) -> int:
    return max(min(rows * CHUNK_BYTES // max(size, 1), rows, _CHUNK_ROWS), 1)


def fingerprint(version: Any, size: int) -> str:
    """Of the first `size` bytes."""
    starts = 0, size // 2, max(size - _PROBE_BYTES, 0)
    return f"{_core.xxh64(b''.join(version.read(at, min(at + _PROBE_BYTES, size)) for at in starts)):016x}"


def identity(info: Info) -> File:
    return {key: getattr(info, key) for key in _IDENTITY}


def describe(name: str, version: Version) -> File:
    return {"name": name, "fingerprint": fingerprint(version, version.size), **identity(version.info)}


def is_same(file: File, version: Version) -> bool:
    info = version.info
    if info.checksum and file["checksum"]:
        if info.checksum_type != file["checksum_type"]:  # as in a copy of a multipart upload
            return is_alike(file, version)
        key = "checksum"
    else:
        key = "etag" if info.etag and file["etag"] else "version"
    if (info.size, getattr(info, key)) == (file["size"], file[key]):
        return True
    if key == "checksum" or info.size != file["size"] or not file.get("s3_etag"):
        return False
    return bool(s3_etag(version._bucket, version._name, info) == file["s3_etag"]) and is_alike(file, version)


def is_alike(file: File, version: Version) -> bool:
    """Whether the size and fingerprint are equal, and no checksum shows a difference."""
    info = version.info
    if info.checksum and info.checksum_type == file["checksum_type"] and file["checksum"] not in ("", info.checksum):
        return False
    return info.size == file["size"] and fingerprint(version, info.size) == file["fingerprint"]


def signature(bucket: Bucket, file: File) -> int:
    """Equal for two files only if their names and data are. It is 0 if the bucket does not tell."""
    # A cloud's object has a checksum only while it is cached.
    tag = file["checksum"] if file["checksum"] and bucket.uri.startswith("ais:") else file["etag"].strip('"')
    return _core.xxh64(json.dumps([file["name"], file["size"], tag]).encode()) if tag else 0


def shard_signature(bucket: Bucket, file: File, dot: str | None, allow_missing_end: bool) -> int:
    """The signature covers how the shard is read. Releases up to 0.8.0 overlooked faults, so freeze() reads their shards again."""
    return (plain := signature(bucket, file)) and _core.xxh64(b"ended %d %d %d" % (plain, dot == "last", bool(allow_missing_end)))


def present(columns: Sequence[str] | None, file: File) -> list[str] | None:
    known = _aliases.accepted(file) if "aliases" in file else file["columns"]
    return None if columns is None else [column for column in columns if column in known]


def pick(lines: Iterator[bytes], block: Block, wanted: Wanted) -> Iterator[list[bytes]]:
    """The wanted lines of each chunk."""
    at = 0
    for number, rows in wanted:
        skip = (number - at) * block.chunk_rows
        chunk, at = list(islice(lines, skip, skip + block.chunk_rows)), number + 1
        yield [chunk[row] for row in rows.tolist()]


# ---- JSON Lines and text ----


def _compression(version: Version) -> str | None:
    magic = version.read(0, 4)
    if magic == b"PAR1":
        raise Invalid(f'{version.uri} is a Parquet file: freeze it with the unit "rows"')
    for start, name in _OTHER_FORMATS.items():
        if magic.startswith(start):
            raise Invalid(f"{version.uri} is compressed with {name}: store it uncompressed, or with gzip or zstd")
    if magic == b"\x28\xb5\x2f\xfd" or magic[1:] == b"\x2a\x4d\x18":  # a frame or a skippable frame
        return "zstd"
    return "gzip" if magic.startswith(b"\x1f\x8b") else None


def _refuse_utf8(version: Version, compression: str | None, encoding: str) -> None:
    """Most encodings decode any bytes, so they would garble UTF-8 without an error. Their own text is hardly ever valid UTF-8."""
    is_ascii = True
    try:
        for text in codecs.iterdecode((piece for piece, _ in _text(version, compression, 0, version.size)), "utf-8"):
            is_ascii &= text.isascii()
    except UnicodeDecodeError:
        return
    if not is_ascii:
        raise Invalid(
            f"{version.uri} is valid UTF-8, which the encoding {encoding} would garble: "
            'convert the files that are not UTF-8, and pass encoding="utf-8" (--encoding)'
        )


def codec_of(version: Version, encoding: str | None) -> str | None:
    """The steps that turn a file into UTF-8, such as "gzip+cp1251". A byte order mark overrides `encoding`."""
    compression = _compression(version)
    pieces = _text(version, compression, 0, version.size) if compression else [(version.read(0, 4), 0)]
    start = bytes(islice(chain.from_iterable(piece for piece, _ in pieces), 4))
    if encoding is not None and not encoding.startswith("utf-") and not start.startswith(tuple(mark for mark, _ in _MARKS)):
        _refuse_utf8(version, compression, encoding)
    encoding = next((name for mark, name in _MARKS if start.startswith(mark)), encoding)
    if encoding is None and b"\0" in start:
        raise Invalid(f"{version.uri}, line 1 has zero bytes, as UTF-16 without a byte order mark has: {ENCODING_ADVICE}")
    return "+".join(step for step in (compression, encoding) if step not in (None, "utf-8")) or None


def _text(version: Version, codec: str | None, start: int, stop: int) -> Iterator[tuple[bytes, int]]:
    """Yields pieces of UTF-8. The number is the offset at which decoding can begin again after the piece, or 0."""
    size = _READ_BYTES if stop - start > 2 * _READ_BYTES else 2 * _READ_BYTES
    pieces = (version.read(at, min(at + size, stop)) for at in range(start, stop, size))
    texts: Iterator[tuple[bytes, int]] = ((piece, 0) for piece in pieces)
    for step in codec.split("+") if codec else ():
        texts = _decompress(version.uri, step, pieces, start) if step in _COMPRESSIONS else _decode(version.uri, step, texts)
    return texts


def _decode(uri: str, encoding: str, pieces: Iterator[tuple[bytes, int]]) -> Iterator[tuple[bytes, int]]:
    line = 1
    try:
        for text in codecs.iterdecode((piece for piece, _ in pieces), encoding):
            line += text.count("\n")
            yield text.encode(), 0
    except UnicodeError as e:
        line += e.object[: e.start].count(b"\n") if isinstance(e, UnicodeDecodeError) else 0
        raise Invalid(f"{uri}, line {line} is not valid {encoding}: {ENCODING_ADVICE}") from None


def _decompressor(codec: str) -> tuple[Callable[[], Any], type[Exception]]:
    """A function that returns the decompressor of one frame, and the exception for damaged data."""
    if codec == "gzip":
        return lambda: zlib.decompressobj(31), zlib.error
    from compression import zstd  # Python can be built without it.

    options: dict[int, int] = {zstd.DecompressionParameter.window_log_max: 31}
    return lambda: zstd.ZstdDecompressor(options=options), zstd.ZstdError


def _decompress(uri: str, codec: str, pieces: Iterator[bytes], at: int) -> Iterator[tuple[bytes, int]]:
    new_frame, damage = _decompressor(codec)
    frame = None
    for data in (p[i : i + _INFLATE_BYTES] for p in pieces for i in range(0, len(p), _INFLATE_BYTES)):
        at += len(data)
        while data := data if frame else data.lstrip(b"\0"):  # zeros may follow a frame
            frame = frame or new_frame()
            try:
                text = frame.decompress(data)
            except damage as e:
                raise Invalid(f"{uri} is not valid {codec} data: {e}") from None
            data, frame = (frame.unused_data, None) if frame.eof else (b"", frame)
            yield text, 0 if frame else at - len(data)
    if frame:
        raise Invalid(f"{uri} is truncated: it ends within its {codec} data")


def _lines(version: Version, codec: str | None, start: int, stop: int) -> Iterator[tuple[list[bytes], int]]:
    """Like _text(), but yields whole lines."""
    partial = bytearray()
    for text, restart in _text(version, codec, start, stop):
        lines = io.BytesIO(text).readlines()
        rest = lines.pop() if lines and not text.endswith(b"\n") else b""
        if lines and partial:
            lines[0] = bytes(partial) + lines[0]
            partial.clear()
        partial += rest
        if len(partial) > LONGEST_LINE:
            raise Invalid(f"{version.uri} has a line of more than {LONGEST_LINE >> 20} MiB")
        yield lines, 0 if partial else restart
    yield [bytes(partial)] if partial else [], 0


def _trim(line: bytes) -> bytes:
    """Files that were concatenated have byte order marks within them."""
    return line.removeprefix(codecs.BOM_UTF8).strip()


def _loads(line: str) -> Any:
    """json.loads() takes twice as long for a short line, so it only describes the errors. The line must be trimmed."""
    try:
        value, end = _JSON.raw_decode(line)
    except ValueError:
        end = 0
    return value if end == len(line) else json.loads(line)


def index_lines(
    version: Version,
    file: File,
    target: int,
    found: Callable[[int], object],
    is_text: bool,
    encoding: str | None,
    row_keys: array[int] | None,
    floats: _floats.Found,
) -> Iterator[tuple[Block, int]]:
    """Parses every line, and yields each block with its size in memory.

    `found` is called with the number of samples so far. The key of each line is appended to `row_keys`."""
    codec = file["codec"] = codec_of(version, encoding)
    number = total = start = rows = size = 0
    row = None
    keys: set[str] = {"text"} if is_text else set()
    for lines, restart in _lines(version, codec, 0, version.size):
        if is_text:
            lines = b"".join(lines).splitlines(True)
        for i, line in enumerate(lines, 1):
            size += len(line)
            if text := _trim(line):
                try:
                    row = text.decode() if is_text else _loads(text.decode())
                    floats.search(row)
                    if row_keys is not None:
                        row_keys.append(key_of(data_of({"text": row} if is_text else row)))
                except RecursionError:
                    limit = f"arrays and objects can be nested up to {_DEEPEST} levels: flatten the value, or store it as a string"
                    raise Invalid(f"{version.uri}, line {number + i} is nested too deeply; {limit}") from None
                except UnicodeDecodeError:
                    raise Invalid(f"{version.uri}, line {number + i} is not valid UTF-8: {ENCODING_ADVICE}") from None
                except ValueError as e:
                    why = f"{e.msg} (column {e.colno})" if isinstance(e, json.JSONDecodeError) else e
                    hint = "" if total else '; plain text requires the unit "text", and CSV the unit "rows"'
                    raise Invalid(f"{version.uri}, line {number + i} is not valid JSON: {why}{hint}") from None
                if isinstance(row, dict) and len(keys) <= _MOST_KEYS:
                    keys.update(row)
                rows, total = rows + 1, total + 1
            if size >= target and (codec is None or (restart and i == len(lines))):
                stop = restart or start + size
                yield Block(0, start, stop, rows, _chunk_rows(rows, size)), size + rows * _LINE_OVERHEAD
                start, rows, size = stop, 0, 0
        number += len(lines)
        found(total)
    if total == 1 and isinstance(row, list) and "json" in (endings := file["name"].lower().split(".")[-2:]) and endings[-1] != "jsonl":
        raise Invalid(
            f"{version.uri} is one JSON array, not JSON Lines: convert it with jq -c '.[]', "
            "or name it .jsonl if it is one sample"
        )
    if len(keys) <= _MOST_KEYS:
        file["columns"] = sorted(keys)
    yield Block(0, start, version.size, rows, _chunk_rows(rows, size)), size + rows * _LINE_OVERHEAD


class Lines:
    def __init__(self, columns: Sequence[str] | None) -> None:
        self._columns = columns

    def _samples(self, lines: Iterator[bytes]) -> Iterator[bytes]:
        return filter(None, map(_trim, lines))

    def _values(self, lines: list[bytes]) -> Iterator[Any]:
        """Short lines are parsed a few at a time, as one array. freeze() has checked that each is one value."""
        parse = json.JSONDecoder().raw_decode
        if (step := _PARSED_BYTES * len(lines) // max(sum(map(len, lines)), 1)) < 2:
            return (parse(line.decode())[0] for line in lines)
        arrays = (b"[%s]" % b",".join(lines[at : at + step]) for at in range(0, len(lines), step))
        return chain.from_iterable(parse(array.decode())[0] for array in arrays)

    def read(self, version: Version, file: File, block: Block, wanted: Wanted) -> Iterator[Any]:
        pieces = _lines(version, file["codec"], block.start, block.stop)
        return pick(self._samples(chain.from_iterable(piece for piece, _ in pieces)), block, wanted)

    def parse(self, uri: str, lines: list[bytes], blank: dict[str, Any]) -> Iterator[Any]:
        """`blank` has the values of the keys that a line may lack."""
        return self._chosen(uri, lines, blank) if blank or self._columns else self._values(lines)

    def _chosen(self, uri: str, lines: list[bytes], blank: dict[str, Any]) -> Iterator[Any]:
        columns = self._columns
        for line, row in zip(lines, self._values(lines)):
            try:
                row = {**blank, **row} if blank else row
                row = row if columns is None else {column: row[column] for column in columns}
            except (KeyError, TypeError):
                raise Invalid(f"{uri}: the line {line[:80]!r} lacks one of {columns or list(blank)}") from None
            yield row


class Text(Lines):
    def _samples(self, lines: Iterator[bytes]) -> Iterator[bytes]:
        return filter(_trim, chain.from_iterable(map(bytes.splitlines, lines)))

    def _values(self, lines: list[bytes]) -> Iterator[Any]:
        return ({"text": line.removeprefix(codecs.BOM_UTF8).decode()} for line in lines)


# ---- Parquet ----


def _footer(version: Version) -> bytes:
    """It is read without the 64 KiB that pyarrow would add."""
    end = version.read(max(version.size - 8, 0), version.size)
    start = version.size - 8 - int.from_bytes(end[:4], "little")
    if end[4:] != b"PAR1" or start < 4:
        raise Invalid(f'{version.uri} is not a Parquet file, or is truncated or encrypted; JSON Lines require the unit "lines"')
    return version.read(start, version.size - 8)


def _metadata(footer: bytes) -> Any:
    file = b"PAR1" + footer + len(footer).to_bytes(4, "little") + b"PAR1"
    return require("pyarrow.parquet", "Parquet").read_metadata(require("pyarrow", "Parquet").BufferReader(file))


def has_microseconds(file: File) -> bool:
    """Whether the file has Spark's INT96 timestamps, read in microseconds. Nanoseconds overflow outside the years 1677 to 2262."""
    return file.get("int96") == "us"


@contextmanager
def _parquet(version: Version, file: File) -> Iterator[Callable[[Any], Any]]:
    """Yields a function that opens the file with given metadata. Errors within the block name the file."""
    arrow, parquet = require("pyarrow", version.uri), require("pyarrow.parquet", version.uri)
    ranges, how = _Ranges(version), {"coerce_int96_timestamp_unit": "us" if has_microseconds(file) else None}
    try:
        yield lambda metadata: parquet.ParquetFile(ranges, metadata=metadata, buffer_size=_READ_BYTES, pre_buffer=False, **how)
    except (Error, MemoryError):
        raise
    except (OSError, ValueError, arrow.ArrowException) as e:
        raise ranges.error or Invalid(f"{version.uri} is not a readable Parquet file: {e}") from None


def arrow_schema(version: Version, file: File) -> Any:
    with _parquet(version, file) as opened:
        return opened(_metadata(_footer(version))).schema_arrow


def index_rows(version: Version, file: File, method: int, floats: _floats.Found) -> Iterator[tuple[Block, int]]:
    with _parquet(version, file) as opened:
        table = opened(_metadata(footer := _footer(version)))
        file["int96"] = "us" if any(table.schema.column(i).physical_type == "INT96" for i in range(len(table.schema))) else "none"
        file["columns"] = table.schema_arrow.names
        for column in table.schema_arrow:
            floats.search_type(column.type, (column.name,))
        groups = map(table.metadata.row_group, range(table.num_row_groups))
        if method == 1:
            for i, group in enumerate(groups):
                yield Block(0, i, i + 1, group.num_rows, _chunk_rows(group.num_rows, group.total_byte_size)), 0
            return
        at, total = version.size - 8 - len(footer), Counter[str]()
        listed, entries = _footers.row_groups(footer)
        for group, entry in zip(groups, entries, strict=True):
            if (rows := group.num_rows) < 0:
                raise ValueError(f"a row group has {rows} rows")
            total.update(entry.memory)
            size = entry.memory.total()
            yield Block(0, at + entry.start, at + entry.stop, rows, _chunk_rows(rows, size)), size
        file["footer"] = [at, at + listed.start, at + listed.stop]
        file["column_bytes"] = [total[column] for column in file["columns"]]


def _row_group(version: Version, source: Version, file: File, block: Block) -> tuple[Any, int]:
    """Metadata that has the block's row group, and the number of the row group in it. `source` reads the version."""
    if "footer" not in file:
        version.parsed = version.parsed or _metadata(_footer(version))
        return version.parsed, block.start
    start, first, last = file["footer"]
    before, after = version.parsed = version.parsed or (source.read(start, first), source.read(last, version.size - 8))
    return _metadata(before + _footers.ONE_ROW_GROUP + source.read(block.start, block.stop) + after), 0


def _is_only_row_group(file: File, block: Block) -> bool:
    return "footer" in file and file["footer"][1:] == [block.start - len(_footers.ONE_ROW_GROUP), block.stop]


def _small_columns(table: Any, group: int, columns: list[str] | None) -> Iterator[tuple[int, int]]:
    """The ranges of the chosen columns that are fetched whole: all of them, if they take no more than a decoded chunk.

    pyarrow reads the others piece by piece."""
    metadata, chosen = table.metadata.row_group(group), None if columns is None else set(columns)
    chunks = [metadata.column(i) for i, path in enumerate(table.reader.column_paths) if chosen is None or path[0] in chosen]
    all_fit = sum(chunk.total_compressed_size for chunk in chunks) <= CHUNK_BYTES
    for chunk in chunks:
        if all_fit or chunk.total_compressed_size <= _READ_BYTES:
            start = min(chunk.data_page_offset, chunk.dictionary_page_offset or chunk.data_page_offset)
            yield start, start + chunk.total_compressed_size


def _take(pieces: list[Any], rows: Any) -> Any:
    """A table of these rows. The indexes are given as a buffer, because pyarrow.array() imports pandas."""
    import pyarrow

    indexes = pyarrow.Array.from_buffers(pyarrow.int64(), len(rows), [None, pyarrow.py_buffer(rows.astype("int64"))])
    table = pyarrow.Table.from_batches(pieces)
    try:
        return table.take(indexes)
    except pyarrow.ArrowNotImplementedError:  # such as string views
        return pyarrow.concat_tables(table.slice(row, 1) for row in rows.tolist()).combine_chunks()


class Rows:
    def __init__(self, columns: Sequence[str] | None) -> None:
        self._columns = columns
        require("pyarrow.parquet", "Parquet")

    def read(self, version: Version, file: File, block: Block, wanted: Wanted) -> Iterator[Any]:
        """Yields an Arrow table for each chunk."""
        source, columns, is_only = Coalesced(version), present(self._columns, file), _is_only_row_group(file, block)
        is_whole = is_only and version.size <= _READ_BYTES and (columns is None or set(columns) >= set(file["columns"]))
        if is_whole:
            source.expect([(0, version.size)])
        elif is_only and version.parsed is None:
            source.expect([(file["footer"][0], version.size)])
        with _parquet(source, file) as opened:
            metadata, group = _row_group(version, source, file, block)
            table = opened(metadata)
            if not is_whole:
                source.expect(_small_columns(table, group, columns))
            batches = table.iter_batches(block.chunk_rows, [group], columns, use_threads=False)
            batch, end = None, 0  # pyarrow may return shorter batches than it was asked for
            for number, rows in wanted:
                at = number * block.chunk_rows
                stop, pieces = min(at + block.chunk_rows, block.rows), []
                while at < stop:
                    while batch is None or end <= at:
                        if (batch := next(batches, None)) is None:
                            raise ValueError("a row group has fewer rows than its footer says")
                        end += len(batch)
                    pieces.append(batch.slice(at - end + len(batch), stop - at))
                    at = end
                yield _take(pieces, rows)


# ---- token arrays ----


def _npy(version: Version) -> tuple[Any, int, int]:
    npy = require("numpy.lib.format", version.uri)
    header = io.BytesIO(version.read(0, 16 << 10))
    try:
        is_short = npy.read_magic(header) == (1, 0)
        shape, fortran, dtype = (npy.read_array_header_1_0 if is_short else npy.read_array_header_2_0)(header)
    except Exception as e:  # the header is parsed as Python source
        raise Invalid(f"{version.uri} is not a valid .npy file: {e}") from None
    if fortran:
        raise Invalid(f"{version.uri} is in Fortran order: save numpy.ascontiguousarray() of it")
    return dtype, header.tell(), math.prod(shape)


def _megatron(index: Version) -> tuple[Any, int, int]:
    """After its header, an .idx file has each sequence's length (32 bits), and then each one's offset (64 bits)."""
    header = index.read(0, _MEGATRON.size).ljust(_MEGATRON.size)
    magic, number, code, sequences, _ = _MEGATRON.unpack(header)
    lengths_end, offsets_end = _MEGATRON.size + 4 * sequences, _MEGATRON.size + 12 * sequences
    if (magic, number) != (b"MMIDIDX\0\0", 1) or code not in _MEGATRON_TYPES or offsets_end > index.size:
        raise Invalid(f"{index.uri} is not a complete Megatron index of integer tokens")
    dtype = require("numpy", index.uri).dtype(_MEGATRON_TYPES[code])
    last_length = int.from_bytes(index.read(lengths_end - 4, lengths_end), "little")
    last_offset = int.from_bytes(index.read(offsets_end - 8, offsets_end), "little")
    return dtype, 0, last_offset // dtype.itemsize + last_length if sequences else 0


def index_tokens(version: Version, file: File, bucket: Bucket, raw: str | None) -> Iterator[Block]:
    """One block for the whole array. Readers divide it when they know the length of a window."""
    try:
        given = None if raw is None else require("numpy", version.uri).dtype(raw)
    except TypeError:
        raise Invalid(f"dtype must be a NumPy type such as uint16, not {raw!r}") from None
    index = file["name"].removesuffix(".bin") + ".idx"
    head = bytes(version.read(0, 12))
    if head.startswith(b"\x93NUMPY"):
        dtype, start, count = _npy(version)
    elif index in bucket:
        dtype, start, count = _megatron(type(version)(bucket, index))
    elif head[:8] in _LLMC_TYPES:
        dtype = require("numpy", version.uri).dtype(_LLMC_TYPES[head[:8]])
        start, count = _LLMC_HEADER_BYTES, int.from_bytes(head[8:], "little")
    elif file["name"].lower().endswith(_CONTAINERS):
        raise Invalid(f"{version.uri} is not an uncompressed array of tokens")
    elif given is None:
        raise Invalid(f"{version.uri} has no .npy header and no .idx file: give its dtype, such as uint16")
    else:
        dtype, start, count = given, 0, version.size // max(given.itemsize, 1)
    if dtype.kind not in "iu" or (given is not None and given != dtype):
        raise Invalid(f"{version.uri} has the type {dtype}; expected {raw if dtype.kind in 'iu' else 'integers'}")
    if (size := start + count * dtype.itemsize) != version.size:
        raise Invalid(f"{version.uri} has {version.size} bytes, but {count} tokens of {dtype} take {size}")
    file["dtype"] = dtype.str
    yield Block(0, start, version.size, count, 1)


class Concatenated:
    """The arrays that tokenize() has written, as one array. `opened` returns a file by its number."""

    def __init__(self, arrays: Any, opened: Callable[[int], Version]) -> None:
        self._arrays, self._opened = arrays, opened
        self._ends = (arrays[:, 2] - arrays[:, 1]).cumsum()

    def read_into(self, start: int, view: memoryview) -> None:
        while view:
            i = int(self._ends.searchsorted(start, "right"))
            file, _, stop = self._arrays[i, :3].tolist()
            left = int(self._ends[i]) - start
            self._opened(file).read_into(stop - left, view[:left])
            start, view = start + left, view[left:]


class Windows:
    def __init__(self, window: int, stride: int, widen: bool = True) -> None:
        self._window, self._stride, self._widen = window, stride, widen

    @property
    def overlap(self) -> int:
        return self._window - self._stride

    def memory(self, blocks: Any, files: list[File]) -> Any:
        import numpy

        widths = numpy.array([numpy.dtype(file["dtype"]).itemsize for file in files])
        return blocks[:, 3] * self._stride * widths[blocks[:, 0]]

    @property
    def run(self) -> int:
        """The neighbours that a split keeps together, so that its parts share few tokens."""
        return _RUN_WINDOWS * -(-self._window // self._stride) if self.overlap > 1 else 1

    def tails(self, arrays: Any) -> int:
        """The tokens after the last window of each array."""
        tokens = arrays[:, 3]
        rest = (tokens - self._window) % self._stride
        return int(rest[tokens >= self._window].sum() + tokens[tokens < self._window].sum()) if self.overlap >= 0 else 0

    def as_stored(self) -> Windows:
        return Windows(self._window, self._stride, widen=False)

    def divide(self, arrays: Any) -> Any:
        """Turns the table of the arrays into a table of blocks of windows."""
        import numpy

        target, tables = block_bytes(int(arrays[:, 2].sum())), []
        for file, start, stop, tokens, _ in arrays.tolist():
            step = (stop - start) // tokens * self._stride
            windows, rows = (tokens - self._window) // self._stride + 1, max(target // step, 1)
            first = numpy.arange(0, windows, rows)
            columns = file, start + first * step, stop, numpy.minimum(windows - first, rows), rows
            tables.append(numpy.stack(numpy.broadcast_arrays(*columns), axis=1))
        return numpy.concatenate(tables)

    def read(self, version: Any, file: File, block: Block, wanted: Wanted) -> Iterator[Any]:
        """Fetches only the wanted windows, unless that takes many requests."""
        import numpy

        dtype, window, stride = numpy.dtype(file["dtype"]), self._window, self._stride
        size, step = window * dtype.itemsize, stride * dtype.itemsize
        for _, rows in wanted:
            data = numpy.empty((block.rows - 1) * step + size, "u1")
            runs: Any = [range(block.rows)]
            if len(rows) < 0.9 * block.rows:
                ordered = numpy.sort(rows)
                runs = numpy.split(ordered, numpy.flatnonzero(numpy.diff(ordered) > 1) + 1)
                runs = [ordered] if len(runs) > _MOST_REQUESTS else runs
            for run in runs:
                start, stop = int(run[0]) * step, int(run[-1]) * step + size
                version.read_into(block.start + start, data.data[start:stop])
            windows = numpy.ndarray((block.rows, window), dtype, data, 0, (step, dtype.itemsize))
            is_sparse = len(rows) * size < 0.9 * len(data)  # A copy then frees the rest of the block.
            views = iter(windows[rows]) if is_sparse else map(windows.__getitem__, rows.tolist())
            yield (view.astype("int64") for view in views) if self._widen else views

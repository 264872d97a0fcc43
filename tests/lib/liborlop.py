"""The C library with its default settings, for tests that need no Python package."""

from __future__ import annotations

import ctypes as c
import pathlib
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from lib.node import BINARY
from lib.wire import Unavailable

_WRITE = c.CFUNCTYPE(c.c_bool, c.c_void_p, c.c_void_p, c.c_size_t)
_ENTRY = c.CFUNCTYPE(c.c_bool, c.c_void_p, c.POINTER(c.c_char_p))
_TRANSIENT = (8, 11, 12)  # ORLOP_BUSY, ORLOP_CONNECTION, ORLOP_TIMEOUT


def _struct(**fields: Any) -> Any:
    return type("Struct", (c.Structure,), {"_fields_": list(fields.items())})


_Options = _struct(endpoint=c.c_char_p, defaults=c.c_char * 256)
_Error = _struct(code=c.c_int, status=c.c_int, tcode=c.c_char * 48, message=c.c_char * 1024)
_Range = _struct(offset=c.c_int64, length=c.c_int64, defaults=c.c_char * 64)
_Item = _struct(object=c.c_char_p, member=c.c_char_p, offset=c.c_int64, length=c.c_int64)
_Epoch = _struct(items=c.c_void_p, n=c.c_size_t, seed=c.c_uint64, epoch=c.c_uint64, rank=c.c_uint, world=c.c_uint,
                 start=c.c_size_t, batch=c.c_uint, ahead=c.c_uint, missing_ok=c.c_bool, defaults=c.c_char * 64)
_Sample = _struct(index=c.c_size_t, data=c.c_void_p, size=c.c_size_t, end=c.c_bool)
_Memory = _struct(p=c.c_char_p, n=c.c_size_t, pos=c.c_size_t)
_Source = _struct(length=c.c_int64, read=c.c_void_p, rewind=c.c_void_p, arg=c.c_void_p)


class Liborlop:
    """One handle and one bucket. Errors that may pass are Unavailable, others AssertionError."""

    def __init__(self, endpoint: str, bucket: str):
        self.lib = c.CDLL(str(pathlib.Path(BINARY).parent / "src/client/liborlop.so"))
        self.lib.orlop_source_memory.restype = _Source
        self.lib.orlop_batch_item.restype = c.c_void_p
        self.handle, self.bucket = c.c_void_p(), c.create_string_buffer(256)
        self._call("uri_parse", bucket.encode(), self.bucket, c.create_string_buffer(1025))
        self._call("open", c.byref(_Options(endpoint.encode())), c.byref(self.handle))

    def _call(self, function: str, *args: Any) -> None:
        error = _Error()
        if code := getattr(self.lib, f"orlop_{function}")(*args, c.byref(error)):
            kind = Unavailable if code in _TRANSIENT else AssertionError
            raise kind(f"orlop_{function}: {error.message.decode()}")

    def _source(self, data: bytes) -> Any:
        memory = _Memory(data, len(data))
        source = self.lib.orlop_source_memory(c.byref(memory))
        source.memory = memory  # keeps it alive
        return c.byref(source)

    def close(self) -> None:
        self.lib.orlop_close(self.handle)

    def get(self, name: str, offset: int = 0, length: int = 0,
            begun: Callable[[], object] = lambda: None) -> bytes:
        """`begun` is called after the first bytes."""
        pieces: list[bytes] = []

        def write(_: int, p: int, n: int) -> bool:
            pieces.append(c.string_at(p, n))
            if len(pieces) == 1:
                begun()
            return True

        self._call("get", self.handle, self.bucket, name.encode(), c.byref(_Range(offset, length)),
                   _WRITE(write), None, None)
        return b"".join(pieces)

    def batch(self, names: Sequence[str]) -> list[bytes]:
        items = (_Item * len(names))(*(_Item(name.encode()) for name in names))
        batch, size, out = c.c_void_p(), c.c_size_t(), []
        self._call("batch_get", self.handle, self.bucket, items, c.c_size_t(len(names)), False,
                   c.byref(batch))
        for i in range(len(names)):
            p = self.lib.orlop_batch_item(batch, c.c_size_t(i), c.byref(size))
            out.append(c.string_at(p, size.value))
        self.lib.orlop_batch_free(batch)
        return out

    def epoch(self, names: Sequence[str], batch: int, missing_ok: bool = False) -> Iterator[tuple[str, bytes | None]]:
        """Reads one request ahead. None: the sample is missing."""
        return ((names[i], data) for i, data in self.epoch_of([(name, None) for name in names], batch, missing_ok))

    def epoch_of(self, names: Sequence[tuple[str, str | None]], batch: int, missing_ok: bool = False) -> Iterator[tuple[int, bytes | None]]:
        """The same for pairs of an object and a member. It yields their indexes."""
        items = (_Item * len(names))(*(_Item(name.encode(), member and member.encode()) for name, member in names))
        options = _Epoch(c.addressof(items), len(names), batch=batch, ahead=1, missing_ok=missing_ok)
        epoch, sample = c.c_void_p(), _Sample()
        self._call("epoch_open", self.handle, self.bucket, c.byref(options), c.byref(epoch))
        try:
            for _ in names:
                self._call("epoch_next", epoch, c.byref(sample))
                yield sample.index, c.string_at(sample.data, sample.size) if sample.data else None
        finally:
            self.lib.orlop_epoch_close(epoch)

    def names(self, prefix: str) -> list[str]:
        out: list[str] = []

        def add(_: int, entry: Any) -> bool:
            out.append(entry[0].decode())
            return True

        self._call("list", self.handle, self.bucket, prefix.encode(), None, 1, _ENTRY(add), None)
        return out

    def put(self, name: str, data: bytes) -> None:
        self._call("put", self.handle, self.bucket, name.encode(), self._source(data), None, None)

    def multipart(self, name: str, parts: Sequence[bytes],
                  sent: Callable[[], object] = lambda: None) -> None:
        """`sent` is called before the completion."""
        upload = c.c_void_p()
        self._call("upload_begin", self.handle, self.bucket, name.encode(), c.byref(upload))
        for number, part in enumerate(parts, 1):
            self._call("upload_part", upload, number, self._source(part))
        sent()
        self._call("upload_complete", upload, len(parts))

"""freeze(objects=...): finds the objects that a table's rows name, and their checksums."""

from __future__ import annotations

import json
import shlex
from collections import defaultdict
from collections.abc import Mapping
from contextlib import suppress
from itertools import chain, islice

from .. import _core
from .._client._names import shared_start
from .._client._printable import log
from .._corpora._blocks import Blocks
from .._corpora._manifests import Manifest
from .._sets import _engines, _pins, _versions
from .._sets._pins import TextName, object_of
from .._sets._sample_list import SampleList
from .._sets._skipping import is_of_the_sample
from .._sets._source import Bad, read_ahead
from .._sets._templates import Form, located, parts_of
from ..bucket import Bucket
from ..errors import Denied, Invalid, NotFound

Found = dict[bytes, int | None]  # the checksum for each encoded name

_NAMED = 10  # missing objects in a message
_LISTED_PER_NAME = 100  # Beyond that, reading the objects is cheaper than listing the rest of their folder.


def _names(table: SampleList, forms: Mapping[str, Form], has_function: bool) -> tuple[Found, dict[str, list[bytes]], int]:
    """The names in all rows, the names under each key, and the number of rows that lack a valid name."""
    manifest = Manifest(forms, table)
    blocks = Blocks(table, None, None, None, manifest.uses_partitions(), 0)
    if manifest.columns:
        narrowed = blocks.with_columns(manifest.columns)  # which refuses unknown columns
        blocks = blocks if has_function else narrowed
    found: Found = {}
    by_key: dict[str, list[bytes]] = {key: [] for key in manifest.keys}
    unnamed, duplicates, problem, duplicate = 0, 0, "", b""
    progress = _engines.log_progress(f"freeze: read the names in %d of {len(table)} rows")
    for number, row in enumerate(chain.from_iterable(blocks.whole(range(len(blocks.sizes)), parses_json=True)), 1):
        names, is_unnamed = [], False
        for key in manifest.keys:
            try:
                names += (own := manifest.pin_names(key, row))
                by_key[key] += own
            except Exception as e:
                if not is_of_the_sample(e):
                    raise
                is_unnamed, problem = True, problem or f"row {number}, {key!r}: {e!r}"
        unnamed += is_unnamed
        if names and all(name in found for name in names):
            duplicates, duplicate = duplicates + 1, duplicate or names[0]
        found.update(dict.fromkeys(names))
        progress(number)
    if not found or unnamed == len(table):
        raise Invalid(f"{table.uri} was not stored, because no row names its objects: check `objects` ({problem or 'all lists are empty'})")
    if unnamed:
        log.warning("%s: %d rows have no valid object name, and are bad samples; the first is %s", table.uri, unnamed, problem)
    if duplicates:
        log.warning(
            "%s: %d rows have a duplicate key: earlier rows name the same objects, such as %r. All of them are read",
            table.uri, duplicates, _pins.decode_name(duplicate),
        )
    return found, by_key, unnamed


def _list_checksums(bucket: Bucket, wanted: dict[TextName, bytes], found: Found) -> None:
    """Removes the objects from `wanted` that a listing shows with an XXH64 checksum, or shows to be missing."""
    if not (unseen := {name for name in wanted if isinstance(name, str)}):
        return
    entries = bucket.list(shared_start(unseen).partition("*")[0])
    progress = _engines.log_progress(f"freeze: listed %d objects of {bucket.uri}")
    with suppress(Denied, Invalid):  # A user may be allowed to read objects, but not to list their folder.
        for count, e in enumerate(islice(entries, _LISTED_PER_NAME * len(unseen)), 1):
            if e.name in unseen:
                unseen.remove(e.name)
                if len(e.checksum) == 16:
                    found[wanted.pop(e.name)] = int(e.checksum, 16)
                if not unseen:
                    return
            progress(count)
        if next(entries, None) is None:
            for name in unseen:
                del wanted[name]


def _find_checksums(home: Bucket, found: Found) -> None:
    by_bucket = defaultdict[str, dict[TextName, bytes]](dict)
    for encoded in found:
        uri, name = located(_pins.decode_name(encoded))
        by_bucket[uri][name] = encoded
    for uri, wanted in by_bucket.items():
        bucket = Bucket(uri, **home._options) if uri else home
        _list_checksums(bucket, wanted, found)
        progress = _engines.log_progress(f"freeze: read %d of {len(wanted)} objects of {bucket.uri}")
        for count, (encoded, data) in enumerate(zip(wanted.values(), read_ahead(bucket, list(wanted))), 1):
            if not isinstance(data, Bad):
                found[encoded] = _core.xxh64(data)
            progress(count)


def _examples(names: list[bytes]) -> str:
    return ", ".join(f"{_pins.decode_name(name)!r:.200}" for name in names[:_NAMED])


def pin(table: SampleList, forms: Mapping[str, Form]) -> _pins.Encoded:
    has_function = any(callable(part) for form in forms.values() for part in parts_of(form))
    found, by_key, unnamed = _names(table, forms, has_function)
    _find_checksums(table.bucket, found)
    missing = [name for name, checksum in found.items() if checksum is None]
    for key, names in by_key.items():
        if names and all(found[name] is None for name in names):
            raise NotFound(
                f"{table.uri} was not stored, because none of the objects that its rows name for {key!r} exists, such as {_examples(names)}. "
                f'Names are relative to {table.bucket.uri}, not to the table\'s folder: use a template such as "images/{{file_name}}"'
            )
    others = dict(located(_pins.decode_name(name)) for name, checksum in found.items() if b"://" in name and checksum is not None)
    for uri in sorted(others.keys() - {"", table.bucket.uri}):
        _versions.warn_if_not_kept(Bucket(uri, **table.bucket._options), object_of(others[uri]), table.uri)
    if missing:
        log.warning(
            "%s: %d of %d objects are missing, and their rows are bad samples: %s. To list all, run: python -m orlop show --missing %s",
            table.uri, len(missing), len(found), _examples(missing), shlex.quote(table.uri),
        )
    return _pins.encode(None if has_function else json.loads(json.dumps(dict(forms))), found, unnamed)

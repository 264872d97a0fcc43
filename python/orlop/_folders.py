"""Which files of a folder are data. Others are documentation, indexes, statistics, and the leftovers of tools."""

from __future__ import annotations

import logging
from posixpath import splitext

from .errors import Invalid

_NOT_SHARDS = (".md", ".txt", ".json", ".csv", ".parquet", ".idx", ".yaml", ".gitattributes")
_NOT_DATA = (".md", ".idx", ".index", ".metadata", ".yaml", ".yml", ".crc", ".py", "_success", "license")
_LEFT_OUT = {
    "rows": (*_NOT_DATA, ".txt", ".json", "_metadata"),
    "lines": (*_NOT_DATA, "readme.txt", "dataset_info.json", "dataset_infos.json"),
    "tokens": (*_NOT_DATA, ".txt", ".json", ".csv", ".csv.gz", ".pkl", ".model"),
}
_ARRAYS = {".npy", ".bin", ".raw"}

_log = logging.getLogger("orlop")


def _is_hidden(name: str, prefix: str) -> bool:
    """Such as .ipynb_checkpoints/a and Spark's _temporary/a, unless the prefix names that folder."""
    named = prefix.split("/")
    parts = [part for i, part in enumerate(name.split("/")) if [part] != named[i : i + 1]]
    return any(p.startswith(".") for p in parts) or any(p.startswith("_") and "=" not in p for p in parts[:-1])


def data_files(bucket: str, prefix: str, names: list[str], unit: str) -> list[str]:
    where = f"{bucket}/{prefix}"
    if unit == "rows" and any("/_delta_log/" in f"/{name}" for name in names):
        raise Invalid(
            f"{where} has a Delta Lake table, whose files can hold deleted and outdated rows: "
            "export the table to Parquet, or choose the files with a pattern such as *.parquet"
        )
    if unit == "tokens":
        names = [name for name in names if not name.endswith(".idx")]  # read with their .bin
    endings = (*_LEFT_OUT.get(unit, _NOT_SHARDS), ".counts")
    others = {n for n in names if n.lower().endswith(endings) or (unit in _LEFT_OUT and _is_hidden(n, prefix))}
    if others:
        _log.warning("%s: left out %d objects that are not shards, such as %r", where, len(others), min(others))
    names = [name for name in names if name not in others]
    if twice := {stem for stem, kind in map(splitext, names) if kind in (".gz", ".zst", ".zstd")} & set(names):
        _log.warning("%s has %r also in compressed form, and both files are read", where, min(twice))
    if unit == "tokens":  # any file would pass for a raw array
        kinds = {kind for _, kind in map(splitext, names) if kind[1:2].isalpha()}
        if len(kinds) > 1 and kinds - _ARRAYS and "*" not in prefix.rstrip("*"):
            raise Invalid(
                f"{where} has files of several types ({', '.join(sorted(kinds)[:5])}): "
                "choose the token arrays with a pattern such as *.bin"
            )
    return names

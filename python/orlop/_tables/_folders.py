"""Which files of a folder are data. Others are documentation, indexes, statistics, and the leftovers of tools."""

from __future__ import annotations

import re
from collections.abc import Container
from posixpath import splitext
from typing import Any
from urllib.parse import unquote

from .._client._printable import log as _log
from ..errors import Invalid

_NOT_SHARDS = (".md", ".txt", ".json", ".csv", ".parquet", ".idx", ".yaml", ".gitattributes")
NOT_DATA = (".md", ".idx", ".index", ".metadata", ".yaml", ".yml", ".crc", ".py", "_success", "license")
_LEFT_OUT = {
    "rows": (*NOT_DATA, ".txt", ".json", "_metadata"),
    "lines": (*NOT_DATA, "readme.txt", "dataset_info.json", "dataset_infos.json"),
    "text": (*NOT_DATA, "readme.txt", "license.txt", ".json"),
    "tokens": (*NOT_DATA, ".txt", ".json", ".csv", ".csv.gz", ".pkl", ".model"),
}
_ARRAYS = {".npy", ".bin", ".raw"}
_SPARK_MARKER = re.compile(r"(^|/)_(SUCCESS|started|committed|metadata|common_metadata)([_.][^/]*)?$|_\$folder\$$")
_TOKENIZED = re.compile(r"\.tokens/[0-9a-f]{16}/\d+(-[0-9a-f]{16})?\.npy$")
_NULL_PARTITION = "__HIVE_DEFAULT_PARTITION__"


def _is_hidden(name: str, prefix: str) -> bool:
    """Such as .ipynb_checkpoints/a and Spark's _temporary/a, unless the prefix names that folder."""
    named = prefix.split("/")
    parts = [part for i, part in enumerate(name.split("/")) if [part] != named[i : i + 1]]
    return any(p.startswith(".") for p in parts) or any(p.startswith("_") and "=" not in p for p in parts[:-1])


def partitions(names: list[str]) -> list[dict[str, Any]]:
    """For each file, the values of folders such as year=2024. A key whose values are all integers has that type."""
    pairs = ([part.split("=", 1) for part in name.split("/")[:-1] if "=" in part[1:]] for name in names)
    found = [{unquote(key): unquote(value) for key, value in file} for file in pairs]
    result: list[dict[str, Any]] = [{} for _ in names]
    for key in dict.fromkeys(key for file in found for key in file):
        values = [file.get(key, _NULL_PARTITION) for file in found]
        kind = int if all(re.fullmatch(r"-?[0-9]{1,18}", v) for v in set(values) - {_NULL_PARTITION}) else str
        for file, value in zip(result, values):
            file[key] = None if value == _NULL_PARTITION else kind(value)
    return result


def data_files(bucket: str, prefix: str, names: list[str], unit: str, earlier: Container[str], is_delimited: bool, warns: bool) -> list[str]:
    """`earlier` has the files of the data set that is replaced. Leaving out one of them would change its splits."""
    where = f"{bucket}/{prefix}"
    if unit == "rows" and any("/_delta_log/" in f"/{name}" for name in names):
        raise Invalid(
            f"{where} has a Delta Lake table, whose files can hold deleted and outdated rows: "
            "export the table to Parquet, or choose the files with a pattern such as *.parquet"
        )
    if unit == "tokens":
        names = [name for name in names if not name.endswith(".idx")]  # read with their .bin
    endings = (*_LEFT_OUT.get("text" if is_delimited else unit, _NOT_SHARDS), ".counts")
    others = {n for n in names if n.lower().endswith(endings) or (unit in _LEFT_OUT and _is_hidden(n, prefix))}
    others |= {n for n in names if _SPARK_MARKER.search(n) and n not in earlier}
    others |= {n for n in names if unit != "tokens" and _TOKENIZED.search(n)}
    if others and warns:
        _log.warning("%s: left out %d objects that are not shards, such as %r", where, len(others), min(others))
    names = [name for name in names if name not in others]
    if unit == "tokens":  # any file would pass for a raw array
        kinds = {kind for _, kind in map(splitext, names) if kind[1:2].isalpha()}
        if len(kinds) > 1 and kinds - _ARRAYS and "*" not in prefix.rstrip("*"):
            raise Invalid(
                f"{where} has files of several types ({', '.join(sorted(kinds)[:5])}): "
                "choose the token arrays with a pattern such as *.bin"
            )
    return names

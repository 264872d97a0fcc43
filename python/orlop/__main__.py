"""The command `python -m orlop freeze`."""

from __future__ import annotations

import argparse
import json
import sys
import time

from ._csv import QUOTINGS, TYPES
from .errors import Invalid, NotFound, TimedOut, Unreachable
from .frozen import UNITS, freeze

# As for the command `orlop`; any other error is 1.
_EXIT_CODES: dict[type, int] = {Invalid: 2, NotFound: 3, Unreachable: 5, TimedOut: 5}


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m orlop")
    command = parser.add_subparsers(dest="command", required=True).add_parser(
        "freeze",
        help="store the list of a data set's samples",
        description="Stores the names and checksums of a data set's samples as one object.",
        epilog="example: python -m orlop freeze ais://data/train ais://data/train-v1.frozen",
    )
    add = command.add_argument
    add("source", help="a bucket, a folder, or shards such as 'ais://data/s-{000..127}.tar'")
    add("destination", help="the object to write; its name must end in .frozen")
    add(
        "--unit",
        choices=UNITS,
        help="what a sample is: an object (default), a member of a shard, a WebDataset sample, "
        "a row of Parquet, CSV or TSV, a line of JSON Lines, a line of text, or tokens in .npy, Megatron or raw files",
    )
    add("--dtype", metavar="TYPE", help="the type of the tokens in raw files, such as uint16")
    add(
        "--header",
        type=lambda text: {"yes": True, "no": False}.get(text, text.split(",")),
        metavar="yes|no|NAME,...",
        help="whether the first row of CSV has the column names, or the names for files without such a row",
    )
    add(
        "--delimiter",
        type=lambda text: "\t" if text in ("tab", "\\t") else text,
        metavar="CHARACTER",
        help="what separates the values of CSV, such as '|' or tab; the files may then have any name",
    )
    add("--quoting", choices=QUOTINGS, help="how CSV escapes a quote within quotes; with none, quotes are text")
    add(
        "--type",
        action="append",
        type=lambda text: text.rpartition("=")[::2],
        metavar="COLUMN=TYPE",
        help=f"the type of a column of CSV: {', '.join(TYPES)}; may be repeated",
    )
    add("--previous", metavar="URI", help="an earlier data set, whose unchanged files are not read again (default: the replaced one)")
    add("--workers", type=int, metavar="N", help="number of processes that read files (default: all cores)")
    add("--replace", action="store_true", help="overwrite the destination if it exists")
    add("--endpoint", metavar="URL", help="address of the cluster (default: ORLOP_ENDPOINT)")
    add("--token-file", metavar="FILE", help="file with a bearer token (default: ORLOP_TOKEN)")
    add("--ca-file", metavar="FILE", help="CA certificates to trust (default: ORLOP_CA_FILE)")
    add("--json", action="store_true", help="print the result as JSON")
    return parser


def main(words: list[str] | None = None) -> int:
    args = _parser().parse_args(words)
    if args.workers is not None and args.workers < 1:
        _parser().error("--workers must be at least 1")
    shown, noun = time.monotonic(), "tokens" if args.unit == "tokens" else "samples"

    def progress(samples: int) -> None:
        nonlocal shown
        if time.monotonic() > shown + 5:
            shown = time.monotonic()
            print(f"{samples:,} {noun} so far", file=sys.stderr)

    try:
        frozen = freeze(
            args.source,
            args.destination,
            unit=args.unit,
            dtype=args.dtype,
            header=args.header,
            delimiter=args.delimiter,
            quoting=args.quoting,
            types=args.type and dict(args.type),
            previous=args.previous,
            engine=args.workers,
            replace=args.replace,
            progress=progress,
            endpoint=args.endpoint,
            token_file=args.token_file,
            ca_file=args.ca_file,
        )
    except (ImportError, OSError, ValueError) as e:
        print(f"orlop freeze: {e}", file=sys.stderr)
        return _EXIT_CODES.get(type(e), 1)
    digest = f"{frozen.digest:016x}"
    if args.json:
        print(json.dumps({"name": frozen.uri, "samples": len(frozen), "digest": digest}))
    else:
        print(f"{frozen.uri}: {len(frozen):,} {noun}, digest {digest}")
    return 0


if __name__ == "__main__":
    sys.exit(main())

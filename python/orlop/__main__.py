"""The commands of `python -m orlop`."""

from __future__ import annotations

import argparse
import json
import os
import shlex
import sys
import threading
import time
from functools import partial
from pathlib import Path

from ._changes import _reports
from ._changes._copying import Totals
from ._saving import _published, _publishing
from ._sets._templates import Form
from ._tables._csv import DECIMALS, QUOTINGS, TYPES
from .bucket import locate_object, looks_like_address
from .errors import Invalid, NotFound, TimedOut, Unreachable
from .frozen import SUFFIX, UNITS, Frozen, freeze
from .shards import DOTS

# As for the command `orlop`; any other error is 1.
_EXIT_CODES: dict[type, int] = {Invalid: 2, NotFound: 3, Unreachable: 5, TimedOut: 5}


def _form(text: str) -> tuple[str, Form]:
    key, has_form, form = text.partition("=")
    if "{" in key:
        raise argparse.ArgumentTypeError(f"a template requires the key that the object has in a row, as in image={text}")
    return key, key if not has_form else form.split("::") if "::" in form else form


def _add_freeze_arguments(command: argparse.ArgumentParser) -> None:
    add = command.add_argument
    add("source", help="a bucket, a folder, or a pattern such as 'ais://data/**/*.jpg' or 'ais://data/s-{000..127}.tar'")
    add("destination", help="the object to write; its name must end in .frozen")
    add(
        "--unit",
        choices=UNITS,
        help="what a sample is: an object (default), a member of a shard, a WebDataset sample, "
        "a row of Parquet, CSV or TSV, a line of JSON Lines, a line of text, or tokens in .npy, Megatron or raw files",
    )
    add("--all-files", action="store_true", help="accept a source that has both training and evaluation data, or a file beside its compressed copy")
    add("--dot", choices=DOTS, help="the dot of a member's name at which the key of a sample ends; required for names such as cat.7.jpg")
    add("--allow-missing-end", action="store_true", help="accept a TAR without an end marker, which some writers omit")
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
    add("--decimal", choices=DECIMALS, metavar="CHARACTER", help="the decimal separator of the numbers in CSV: '.' (default) or ','")
    add("--encoding", metavar="NAME", help="the encoding of CSV, JSON Lines or text without a byte order mark, such as cp1252 (default: UTF-8)")
    pinning = command.add_mutually_exclusive_group().add_argument
    pinning(
        "--objects",
        action="append",
        type=_form,
        metavar="COLUMN|KEY=TEMPLATE",
        help="also freeze the objects that a table's rows name, as in 'image=images/{file_name}', "
        "KEY=SHARD::MEMBER for members of shards, or KEY=FILE::OFFSET::LENGTH for ranges; may be repeated (default: as in the previous data set)",
    )
    pinning("--no-objects", action="store_true", help="freeze only the table, although the previous data set has --objects")
    add("--previous", metavar="URI", help="an earlier data set, whose unchanged files are not read again (default: the replaced one)")
    add("--workers", type=int, metavar="N", help="number of processes that read files (default: all cores)")
    add("--replace", action="store_true", help="overwrite the destination if it exists")


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m orlop", description="Creates, copies and inspects frozen data sets, and publishes models.")
    commands = parser.add_subparsers(dest="command", required=True)

    def command(name: str, summary: str, description: str, example: str) -> argparse.ArgumentParser:
        return commands.add_parser(name, help=summary, description=description, epilog=f"example: python -m orlop {name} {example}")

    freezing = command(
        "freeze",
        "store the list of a data set's samples",
        "Stores the names and checksums of a data set's samples as one object.",
        "ais://data/train ais://data/train-v1.frozen",
    )
    _add_freeze_arguments(freezing)
    show = command(
        "show",
        "print what a frozen data set holds, or which objects it needs",
        "Prints a summary of a frozen data set, or one URI per line.",
        "--objects ais://data/v1.frozen",
    )
    add = partial(show.add_mutually_exclusive_group().add_argument, dest="listed", action="store_const")
    add("--objects", const="objects", help="list the objects that the samples are read from")
    add("--missing", const="missing", help="list the objects of a manifest that were missing when it was frozen")
    check = command(
        "check",
        "test whether all of a frozen data set can still be read",
        "Reads all data of a frozen data set, and names what has changed. Exits with 4 if a frozen version is unreadable.",
        "ais://data/v1.frozen",
    )
    copy = command(
        "copy",
        "copy a frozen data set with its objects",
        "Copies a frozen data set and the frozen versions of its objects into a folder, where it no longer needs the original.",
        "ais://data/v1.frozen ais://archive/v1/",
    )
    copy.add_argument("name", help="the frozen data set")
    copy.add_argument("destination", help="a folder in a bucket")
    copy.add_argument("--table-only", action="store_true", help="copy a table that was frozen without --objects, although its rows seem to name objects")
    copy.add_argument("--to-endpoint", metavar="URL", help="address of the destination's cluster (default: the source's)")
    copy.add_argument("--to-token-file", metavar="FILE", help="file with a bearer token for the destination; required for another cluster if ORLOP_TOKEN is set")
    copy.add_argument("--to-ca-file", metavar="FILE", help="CA certificates to trust for the destination")
    for each in check, copy:
        each.add_argument(
            "--accept-fingerprints", action="store_true", help="accept a copied file without a checksum if its size and three ranges of 4 KiB are equal"
        )
    diff = command(
        "diff",
        "print how two frozen data sets differ",
        "Names the samples, files and objects that were added, removed or changed. Exits with 4 if the data sets differ.",
        "ais://data/v1.frozen ais://data/v2.frozen",
    )
    diff.add_argument("old", help="the earlier data set")
    diff.add_argument("new", help="the later data set")
    diff.add_argument("--summary", action="store_true", help="print only the totals")
    publish = command(
        "publish",
        "store a model as a new version, and switch its name to it",
        "Stores a model in a new folder beside NAME, freezes and verifies it, and then switches NAME to it. No stored file is replaced.",
        "./output ais://models/chat/prod.frozen",
    )
    publish.add_argument("folder", metavar="FOLDER", help="a local or stored folder, or a frozen data set such as an earlier version")
    publish.add_argument("name", metavar="NAME", help="the object that servers read; its name must end in .frozen")
    download = command(
        "download",
        "fetch the model that a name has now",
        "Fetches and verifies a published model in a folder below DIR, points the link DIR/current at that folder, and prints the folder.",
        "ais://models/chat/prod.frozen /var/cache/chat --keep 2",
    )
    download.add_argument("name", metavar="NAME", help="the published model, or another frozen data set of objects")
    download.add_argument("directory", metavar="DIR", help="a local directory for the versions of this model")
    download.add_argument(
        "--keep", type=int, metavar="N", help="remove all but the N versions that were used last, but never the current one or its predecessor (default: remove none)"
    )
    for each in show, check:
        each.add_argument("name", help="the frozen data set")
        each.add_argument("--bucket", metavar="URI", help="where the samples are, such as a copy (default: where training finds them)")
    for each in freezing, show, check, diff, copy, publish, download:
        each.add_argument("--endpoint", metavar="URL", help="address of the cluster (default: ORLOP_ENDPOINT)")
        each.add_argument("--token-file", metavar="FILE", help="file with a bearer token (default: ORLOP_TOKEN)")
        each.add_argument("--ca-file", metavar="FILE", help="CA certificates to trust (default: ORLOP_CA_FILE)")
        each.add_argument("--json", action="store_true", help="print the result as JSON")
    return parser


def _freeze(args: argparse.Namespace) -> int:
    if args.workers is not None and args.workers < 1:
        _parser().error("--workers must be at least 1")
    shown, noun = time.monotonic(), "tokens" if args.unit == "tokens" else "samples"

    def progress(samples: int) -> None:
        nonlocal shown
        if time.monotonic() > shown + 5:
            shown = time.monotonic()
            print(f"{samples:,} {noun} so far", file=sys.stderr)

    frozen = freeze(
        args.source,
        args.destination,
        unit=args.unit,
        dtype=args.dtype,
        header=args.header,
        delimiter=args.delimiter,
        quoting=args.quoting,
        types=args.type and dict(args.type),
        decimal=args.decimal,
        encoding=args.encoding,
        objects=False if args.no_objects else args.objects and dict(args.objects),
        dot=args.dot,
        allow_missing_end=args.allow_missing_end,
        all_files=args.all_files,
        previous=args.previous,
        engine=args.workers,
        replace=args.replace,
        progress=progress,
        endpoint=args.endpoint,
        token_file=args.token_file,
        ca_file=args.ca_file,
    )
    digest = f"{frozen.digest:016x}"
    pins = {"pinned_objects": len(frozen._pins.present), "missing_objects": len(frozen._pins.missing)} if frozen._pins else {}
    if args.json:
        print(json.dumps({"name": frozen.uri, "samples": len(frozen), "digest": digest, **pins}))
    else:
        pinned = "{pinned_objects:,} objects pinned, {missing_objects:,} missing, ".format_map(pins) if pins else ""
        print(f"{frozen.uri}: {len(frozen):,} {noun}, {pinned}digest {digest}")
    return 0


def _copy(frozen: Frozen, args: argparse.Namespace) -> int:
    shown, last = time.monotonic(), Totals()

    def progress(totals: Totals) -> None:
        nonlocal shown, last
        last = totals
        if time.monotonic() > shown + 5:
            shown = time.monotonic()
            print(f"{totals.objects:,} objects and {totals.bytes:,} bytes so far", file=sys.stderr)

    to = {"endpoint": args.to_endpoint, "token_file": args.to_token_file, "ca_file": args.to_ca_file}
    copy = frozen.copy(args.destination, table_only=args.table_only, progress=progress, **to)
    if args.json:
        print(json.dumps({"name": copy.uri, "digest": f"{copy.digest:016x}", **last._asdict()}))
        return 0
    print(_reports.visible(f"{copy.uri}: {last.objects:,} objects, {last.bytes:,} bytes, {last.present:,} objects were already there"))
    if frozen.unit in ("rows", "lines") and not frozen._pins:
        print("It was frozen without --objects, so any objects that its rows name were not copied.")
    return 0


def _say(text: str) -> None:
    print(_reports.visible(text), file=sys.stderr, flush=True)


def _byte_progress() -> _published.Progress:
    shown, total, lock = time.monotonic(), 0, threading.Lock()

    def progress(size: int) -> None:
        nonlocal shown, total
        with lock:
            total += size
            if time.monotonic() > shown + 5:
                shown = time.monotonic()
                _say(f"{total:,} bytes verified or transferred so far")

    return progress


def _publish(args: argparse.Namespace, options: dict[str, str | None]) -> int:
    result = _publishing.publish(args.folder, args.name, _say, _byte_progress(), options)
    if args.json:
        print(json.dumps(result._asdict()))
        return 0
    print(_reports.visible(f"{result.name} is now {result.version}: {result.files:,} files, {result.bytes:,} bytes, {result.added_bytes:,} bytes added"))
    if result.previous:
        print(_reports.visible(f"To switch back: python -m orlop publish {shlex.join([result.previous, result.name])}"))
    return 0


def _download(args: argparse.Namespace, options: dict[str, str | None]) -> int:
    if args.keep is not None and args.keep < 1:
        _parser().error("--keep must be at least 1")
    if looks_like_address(args.directory) or not args.directory:
        raise Invalid(f"DIR must be a local directory, such as /var/cache/chat, not {args.directory!r}")
    if "://" not in args.name or not args.name.endswith(SUFFIX):
        raise Invalid(f"NAME must be a published model, such as ais://models/chat/prod{SUFFIX}, not {args.name}: publish it with `python -m orlop publish`")
    to = Path(args.directory).absolute()
    folder, has_changed, removed = _published.follow(*locate_object(args.name, options), to, args.keep, _byte_progress())
    result = {"name": args.name, "folder": str(folder), "digest": folder.name, "changed": has_changed, "removed": list(map(str, removed))}
    print(json.dumps(result) if args.json else folder)
    return 0


def _run(args: argparse.Namespace) -> int:
    options = {"endpoint": args.endpoint, "token_file": args.token_file, "ca_file": args.ca_file}
    opened = partial(Frozen, endpoint=args.endpoint, token_file=args.token_file, ca_file=args.ca_file)
    if args.command == "publish":
        return _publish(args, options)
    if args.command == "download":
        return _download(args, options)
    if args.command == "show":
        return _reports.show(opened(args.name, bucket=args.bucket), args.listed, args.json)
    if args.command == "check":
        return _reports.check(opened(args.name, bucket=args.bucket, accept_fingerprints=args.accept_fingerprints), args.json)
    if args.command == "copy":
        return _copy(opened(args.name, accept_fingerprints=args.accept_fingerprints), args)
    if args.command == "diff":
        return _reports.diff(opened(args.old), opened(args.new), args.summary, args.json)
    return _freeze(args)


def main(words: list[str] | None = None) -> int:
    args = _parser().parse_args(words)
    try:
        status = _run(args)
        sys.stdout.flush()
        return status
    except BrokenPipeError:  # The reader, such as head, has seen enough.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    except KeyboardInterrupt:
        return 130
    except (ImportError, OSError, ValueError) as e:
        print(_reports.visible(f"orlop {args.command}: {e}"), file=sys.stderr)
        return _EXIT_CODES.get(type(e), 1)


if __name__ == "__main__":
    sys.exit(main())

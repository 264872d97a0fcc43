"""Fails if the store's objects are changed from anywhere but flow's own entries.

Quotas, encryption, replication and the change log all apply in flow/object. A mutating store_* call elsewhere would
skip them.

It also counts the places outside their own modules that ask whether a bucket is erasure-coded or a cloud's: every match
of BRANCHES in the product's code, without comments, in a file that is not in OWN_MODULES. It fails above BUDGETS.

Usage: changes.py [--branches]     --branches lists those places, file by file
"""
import collections
import pathlib
import re
import sys
from collections.abc import Iterator

MUTATING = re.compile(r"\bstore_(put_(commit|small_async|marker|tombstone)|copy_tombstone|delete|rename|repack|drop_version"
                      r"|set_custom(_of)?|mark_moved(_all)?|name_replace|bucket_drop|purge(_names)?"
                      r"|commit_page|upload_(create|part_commit|abort)|append_end|unfinished_close)\(")

# Paths below src/ that may make such calls, and why.
ALLOWED = {
    "store/": "the store itself",
    "flow/txn/txn.c": "the commit of a write, a delete or new metadata",
    "flow/object/put.c": "small writes on the event loop",
    "flow/object/change.c": "changes that no client sees",
    "flow/object/rename.c": "renames",
    "flow/object/chunks.c": "another split into chunks, which no client sees",
    "flow/object/versions.c": "delete markers and deleted versions",
    "flow/object/upload.c": "multipart uploads that are not replicated",
    "flow/object/complete.c": "completed multipart uploads",
    "flow/object/append.c": "appends",
    "flow/object/append_list.c": "unflushed appends, which are no objects",
    "flow/cloud/copy.c": "the way of cloud buckets",
    "flow/migrate/": "objects that the old slices restore",
    "flow/changes/record.c": "entries of the change log",
    "flow/replica/install.c": "changes that the owner has decided",
    "flow/layout/local.c": "slices, which are no objects",
    "flow/layout/convert.c": "the same version in another shape, which no client sees",
    "flow/own/install.c": "changes that an earlier owner has decided",
    "flow/single/release.c": "copies that another target has taken over",
    "flow/single/corrupt.c": "corrupt copies that a newer record at the owner replaces",
    "flow/repair/single.c": "copies that another target has taken over",
    "flow/answer.c": "objects that a rebalance brings",
    "flow/bucket_changes.c": "removed buckets",
    "flow/on_change.c": "tombstones and removed buckets",
    "flow/cloud/pieces.c": "cached ranges, which are no objects",
    "flow/own/kept_index.c": "shard indexes, which are no objects",
    "flow/shard/": "shard indexes and temporary data, which are no objects",
}

BRANCHES = {
    "cloud": re.compile(r"\bbck_is_remote\("),
    "authoritative": re.compile(r"\bflow_is_authoritative\("),  # the same question, as jobs ask it
    "coded": re.compile(r"\b(?:flow__|bucket_)is_coded(?:_now)?\(|\bcoding\.id\b|\bec\.enabled\b"),
}
OWN_MODULES = ("backend/", "ec/", "meta/", "flow/migrate/", "flow/cloud/", "flow/protocol/",
               "flow/write/commit.c", "flow/list/cloud_list.c",
               "api/buckets/cloud.c", "api/buckets/ec.c", "jobs/kinds/cloud.c", "jobs/kinds/ec.c",
               "cluster/state/migration.c")
# Let flow decide instead of raising these: flow_fetch(), flow_refresh(), flow_head_for_change() and flow_tags_of() work in
# every bucket.
BUDGETS = {"cloud": 55, "authoritative": 10, "coded": 53}


def sources() -> Iterator[tuple[str, str]]:
    """The product's files, with their comments blanked out."""
    for path in sorted(pathlib.Path("src").rglob("*.[ch]")):
        if not re.search(r"(_test|_fuzz)\.c$|^test_", path.name):
            text = re.sub(r"/\*.*?\*/", lambda m: "\n" * m.group().count("\n"), path.read_text(), flags=re.S)
            yield str(path.relative_to("src")), text


def main() -> int:
    bad, used = 0, set()
    branches: dict[str, collections.Counter[str]] = {kind: collections.Counter() for kind in BRANCHES}
    for name, text in sources():
        allowed = next((prefix for prefix in ALLOWED if name.startswith(prefix)), None)
        for call in MUTATING.finditer(text):
            used.add(allowed)
            if allowed is None:
                line = text.count("\n", 0, call.start()) + 1
                print(f"changes: src/{name}:{line}: {call.group()}) changes objects outside flow's entries: use flow/flow.h")
                bad += 1
        if not name.startswith(OWN_MODULES):
            for kind, pattern in BRANCHES.items():
                branches[kind][name] = len(pattern.findall(text))
    for prefix in ALLOWED.keys() - used:
        print(f"changes: {prefix} makes no mutating call any more: remove it from ALLOWED")
        bad += 1
    for kind, files in branches.items():
        if files.total() > BUDGETS[kind]:
            print(f"changes: more than {BUDGETS[kind]} {kind} branches: --branches lists them")
            bad += 1
        if "--branches" in sys.argv:
            print("\n".join(f"{n:3} {kind} {name}" for name, n in files.most_common() if n))
    counts = " and ".join(f"{files.total()} {kind}" for kind, files in branches.items())
    print(f"changes: {bad} findings; {counts} branches outside their own modules")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())

"""Keeps a subset of a folder's objects as a frozen data set. A manifest names the objects, so none is copied."""

import json

import orlop
from orlop.corpus import load


def store() -> None:
    bucket = orlop.Bucket("ais://photos").create(exist_ok=True)
    for number in range(100):
        bucket.put(f"all/{number}.jpg", b"a photo" if number % 10 else b"")


def main() -> None:
    store()
    bucket = orlop.Bucket("ais://photos")
    chosen = [entry.name for entry in bucket.list("all/") if entry.size > 0]
    bucket.put("chosen.jsonl", "\n".join(json.dumps({"name": name}) for name in chosen).encode())
    subset = orlop.freeze("ais://photos/chosen.jsonl", "ais://photos/chosen.frozen", unit="lines", objects={"image": "name"}, replace=True)
    print(sum(row["image"] == b"a photo" for row in load(subset)), "photos of", len(subset))


if __name__ == "__main__":
    main()

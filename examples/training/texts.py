"""The data of language_model.py. Run it once to fill ais://texts.

It stores made-up sentences as compressed JSON Lines, and sums as arrays of tokens, and freezes both. A token is a byte.
"""

import gzip
import json
import random

import orlop

STORIES, SUMS = "ais://texts/stories.frozen", "ais://texts/sums.frozen"
ANIMALS, VERBS = ["cat", "heron", "otter", "fox"], ["sees", "follows", "greets"]


def story(rng: random.Random) -> str:
    sentences = range(rng.randint(1, 5))
    return " ".join(f"The {rng.choice(ANIMALS)} {rng.choice(VERBS)} the {rng.choice(ANIMALS)}." for _ in sentences)


def main() -> None:
    bucket, rng = orlop.Bucket("ais://texts").create(exist_ok=True), random.Random(1)
    for part in range(8):
        lines = "".join(json.dumps({"text": story(rng)}) + "\n" for _ in range(60))
        bucket.put(f"stories/{part}.jsonl.gz", gzip.compress(lines.encode(), mtime=0))
        bucket.put(f"sums/{part}.bin", "".join(f"{part}+{n}={part + n} " for n in range(200)).encode())
    print(orlop.freeze("ais://texts/stories", STORIES, unit="lines", replace=True))
    print(orlop.freeze("ais://texts/sums", SUMS, unit="tokens", dtype="uint8", replace=True))


if __name__ == "__main__":
    main()

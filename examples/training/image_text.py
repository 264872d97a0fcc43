"""Image-text pairs: a CSV table names the pictures, and some of them were never downloaded.

It fills ais://pairs, which with_grain.py and with_ray_data.py read too. It requires PyTorch only to read.
"""

import random

import orlop
from orlop.corpus import Corpus, load

PAIRS = "ais://pairs/captions.frozen"


def store() -> None:
    bucket, rng, lines = orlop.Bucket("ais://pairs").create(exist_ok=True), random.Random(1), ["image,caption,downloaded"]
    for number in range(100):
        if downloaded := number % 10 > 0:
            bucket.put(f"images/{number}.ppm", b"P6 8 8 255\n" + rng.randbytes(8 * 8 * 3))
        lines.append(f"images/{number}.ppm,Noise number {number},{downloaded}")
    bucket.put("captions.csv", "\n".join(lines).encode())
    orlop.freeze("ais://pairs/captions.csv", PAIRS, unit="rows", header=True, objects="image", replace=True)


def downloaded(endpoint: str | None = None) -> Corpus:
    """For random access, which raises NotFound for a missing picture."""
    pairs = load(PAIRS, endpoint=endpoint)
    return pairs.subset(i for i, is_there in enumerate(pairs.column("downloaded")) if is_there)


def main() -> None:
    import io

    import numpy
    from PIL import Image

    from orlop.torch import Samples

    def decode(row: dict) -> dict:
        return {"pixels": numpy.array(Image.open(io.BytesIO(row["image"]))), "caption": row["caption"]}

    store()
    train, _held_out = load(PAIRS).split([0.9, 0.1])
    data = Samples(train, batch_size=16, decode=decode, skip_bad=True, max_bad=0.2)
    print(sum(len(batch["pixels"]) for batch in data), "pairs,", data.skipped, "missing, of", len(train))


if __name__ == "__main__":
    main()

"""A manifest as a data set of Ray Data. It requires: pip install 'ray[data]'"""

import os

import pyarrow
import ray
from image_text import downloaded, store


def main() -> None:
    store()
    source = downloaded(endpoint=os.environ.get("ORLOP_ENDPOINT"))  # The workers do not have this environment.
    indexes = ray.data.range(len(source), override_num_blocks=2)
    pairs = indexes.map_batches(lambda batch: pyarrow.Table.from_pylist(source[batch["id"]]), batch_size=256)
    print(len({row["image"] for row in pairs.iter_rows()}), "pictures")


if __name__ == "__main__":
    main()

"""Derives a data set: it filters a frozen corpus, adds embeddings with Ray Data, and freezes the result.

It requires: pip install 'ray[data]' fsspec
"""

import json
import os

import numpy
import pyarrow
import ray

import orlop
from orlop.corpus import load
from orlop.fs import OrlopFileSystem


def store() -> None:
    lines = (json.dumps({"id": i, "text": f"Document number {i}", "quality": i % 10 / 10}) for i in range(100))
    orlop.Bucket("ais://documents").create(exist_ok=True).put("v1/a.jsonl", "\n".join(lines).encode())
    orlop.freeze("ais://documents/v1/", "ais://documents/v1.frozen", unit="lines", replace=True)


def embed(table: pyarrow.Table) -> pyarrow.Table:
    """Call your model here."""
    vectors = numpy.array([[len(text), text.count("1")] for text in table["text"].to_pylist()], "float32").reshape(-1)
    return table.append_column("embedding", pyarrow.FixedSizeListArray.from_arrays(vectors, 2))


def main() -> None:
    store()
    endpoint = os.environ.get("ORLOP_ENDPOINT")  # The workers do not have this environment.
    source = load("ais://documents/v1.frozen", endpoint=endpoint)
    good = source.subset(i for i, quality in enumerate(source.column("quality")) if quality >= 0.5)

    indexes = ray.data.range(len(good), override_num_blocks=2)
    rows = indexes.map_batches(lambda batch: embed(pyarrow.Table.from_pylist(good[batch["id"]])), batch_size=256)
    # The folder must not exist yet, because the files of an interrupted run would be frozen too.
    rows.write_parquet("documents/v2", filesystem=OrlopFileSystem(endpoint=endpoint), mode=ray.data.SaveMode.ERROR)

    derived = orlop.freeze("ais://documents/v2/", "ais://documents/v2.frozen", unit="rows")
    print(len(derived), "documents")


if __name__ == "__main__":
    main()

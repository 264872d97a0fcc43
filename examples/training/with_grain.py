"""A manifest as a source of Grain, which shuffles, batches and resumes it. It requires: pip install grain"""

import grain
from image_text import downloaded, store


def main() -> None:
    store()
    source = downloaded()
    # Grain shuffles and batches the indexes, so that the pictures of a batch come with one request.
    indexes = grain.MapDataset.range(len(source)).shuffle(seed=7).batch(16)
    batches = iter(indexes.map(lambda batch: source[batch]))
    first, state = next(batches), batches.get_state()

    resumed = iter(indexes.map(lambda batch: source[batch]))
    resumed.set_state(state)
    print(len({row["image"] for batch in (first, *resumed) for row in batch}), "pictures")

    # This is simpler, but makes a request for each picture.
    print(grain.MapDataset.source(source).shuffle(seed=7).map(lambda row: row["caption"]).batch(2)[0])


if __name__ == "__main__":
    main()

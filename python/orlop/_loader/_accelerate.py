"""Makes accelerate's use_stateful_dataloader=True exact on several ranks.

With dispatch_batches=False, accelerate wraps the data set in a class that has no state. Otherwise only rank 0 reads: its
state is taken within the next step, and every other rank overwrites the saved file with a state that has read nothing.
"""

from __future__ import annotations

from typing import Any

from . import _frameworks


def follow() -> None:
    """Does nothing unless such a DataLoader is calling. Every rank must call it before the first batch."""
    loader = _frameworks.prepared_stateful_loader()
    if type(loader).__name__ == "DataLoaderDispatcher":
        if loader.state.num_processes > 1 and "_fetch_batches" not in vars(loader):
            _share_state(loader)
    elif loader is not None and type(shard := loader.dataset).__name__ == "IterableDatasetShard":
        # A state without a position is replayed, but only as long as the shard has no state_dict().
        has_position = (loader.next_iter_state or {}).get("dataset_state", True) is not None
        if has_position and hasattr(shard.dataset, "state_dict") and not hasattr(shard, "state_dict"):
            shard.state_dict, shard.load_state_dict = shard.dataset.state_dict, shard.dataset.load_state_dict
            # prepare() has started workers, whose copies of the shard lack these methods.
            loader.base_dataloader._iterator, loader.base_dataloader._initial_iter_for_state_dict = None, False


def _share_state(loader: Any) -> None:
    """Gives all ranks the state that rank 0 has between two steps."""
    from accelerate.utils import broadcast_object_list

    fetch = loader._fetch_batches

    def snapshot() -> None:
        (state,) = broadcast_object_list([loader.base_dataloader.state_dict()])
        loader.dl_state_dict = {**state, "_iterator_finished": loader.end_of_dataloader}

    def fetch_step(iterator: Any) -> Any:
        snapshot()
        return fetch(iterator)

    loader._fetch_batches = fetch_step
    loader._update_state_dict = lambda: snapshot() if loader.end_of_dataloader else None

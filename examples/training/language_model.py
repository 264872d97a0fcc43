"""A tiny language model on two mixed corpora. Kill it at any time; the next run resumes, with any number of ranks.

python texts.py
torchrun --nproc-per-node=2 language_model.py
"""

import contextlib

import torch
import torch.distributed as dist
from texts import STORIES, SUMS
from torch import nn
from torch.utils.data import DataLoader

import orlop.torch
from orlop.corpus import Corpus, load, mix

CHECKPOINT = "ais://texts/runs/model.pt"
LENGTH, SEED, SAVE_EVERY = 33, 7, 10


def tokenize(row: dict) -> list[int]:
    return list(row["text"].encode())


def corpus() -> Corpus:
    stories = load(STORIES).pack(LENGTH, tokenize, eos=0, counts="ais://texts/stories.counts")
    return mix([stories, load(SUMS, window=LENGTH)], [0.75, 0.25], samples=1200)


class Model(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.embed, self.gru, self.head = nn.Embedding(256, 32), nn.GRU(32, 32, batch_first=True), nn.Linear(32, 256)

    def forward(self, tokens: torch.Tensor) -> torch.Tensor:
        return self.head(self.gru(self.embed(tokens))[0])


def train_step(model: nn.Module, optimizer: torch.optim.Optimizer, batch: torch.Tensor) -> float:
    loss = nn.functional.cross_entropy(model(batch[:, :-1]).flatten(0, 1), batch[:, 1:].flatten())
    optimizer.zero_grad()
    loss.backward()
    optimizer.step()
    return loss.item()


def main() -> None:
    dist.init_process_group("gloo")
    model = nn.parallel.DistributedDataParallel(Model())
    optimizer = torch.optim.Adam(model.parameters(), lr=0.02)
    data = orlop.torch.Samples(corpus(), batch_size=8, seed=SEED)
    parts = {"model": model, "optimizer": optimizer, "data": data}
    with contextlib.suppress(orlop.NotFound):
        for name, state in orlop.torch.load(CHECKPOINT).items():
            parts[name].load_state_dict(state)

    for step, batch in enumerate(DataLoader(data, batch_size=None), 1):
        loss = train_step(model, optimizer, batch)
        data.advance()
        if dist.get_rank() == 0 and (step % SAVE_EVERY == 0 or data.steps_left() == 0):
            orlop.torch.save({name: part.state_dict() for name, part in parts.items()}, CHECKPOINT)
            print(f"{data.done} sequences: loss {loss:.3f}", flush=True)
    dist.barrier()
    dist.destroy_process_group()


if __name__ == "__main__":
    main()

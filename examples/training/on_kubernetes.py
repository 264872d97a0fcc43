"""The program of the Job in on_kubernetes.yaml. It resumes from its checkpoint after an eviction.

It trains with Samples, and uses two claims: /runs for checkpoints, and /pictures to evaluate.
"""

import os
import pathlib

import numpy
import torch
import torch.distributed as dist
from pictures import DATA, LABELS, Model, decode
from PIL import Image
from torch.nn.parallel import DistributedDataParallel
from torch.utils.data import DataLoader

import orlop.torch

CHECKPOINT = pathlib.Path("/runs/checkpoint.pt")


def save(state: dict) -> None:
    """A mount also stores the partial file of a killed program, so the name changes last."""
    partial = CHECKPOINT.with_suffix(".partial")
    with partial.open("wb") as file:
        torch.save(state, file)
    partial.replace(CHECKPOINT)


@torch.no_grad()
def evaluate(model: Model) -> None:
    paths = sorted(pathlib.Path("/pictures/train").glob("*/*.jpg"))
    images = numpy.stack([numpy.array(Image.open(path)) for path in paths])
    labels = torch.tensor([LABELS.index(path.parent.name) for path in paths])
    loss = model(torch.from_numpy(images).permute(0, 3, 1, 2), labels)["loss"]
    print(f"evaluated {len(paths)} files: loss {loss:.3f}")


if __name__ == "__main__":
    dist.init_process_group("gloo")
    model = DistributedDataParallel(Model())
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01)
    data = orlop.torch.Samples(DATA, batch_size=16, seed=7, decode=decode)
    step = 0
    if CHECKPOINT.exists():
        saved = torch.load(CHECKPOINT)
        model.load_state_dict(saved["model"])
        data.load_state_dict(saved["data"])
        step = saved["step"]
        print(f"resumed at step {step}")

    loader = DataLoader(data, batch_size=None)
    for _ in range(data.epoch, int(os.environ["EPOCHS"])):
        for batch in loader:
            loss = model(**batch)["loss"]
            optimizer.zero_grad()
            loss.backward()
            optimizer.step()
            data.advance()
            step += 1
            if step % 10 == 0 and dist.get_rank() == 0:
                save({"model": model.state_dict(), "data": data.state_dict(), "step": step})
                print(f"saved step {step}: loss {loss.item():.3f}")
    if dist.get_rank() == 0:
        save({"model": model.state_dict(), "data": data.state_dict(), "step": step})
        print(f"finished at step {step}")
        evaluate(model.module)
    dist.destroy_process_group()

"""Plain PyTorch. A second run goes on from the checkpoint, with any number of ranks.

It trains on GPUs if each rank can have one.

torchrun --nproc-per-node=2 with_ddp.py
"""

import contextlib
import os

import torch
import torch.distributed as dist
from pictures import DATA, Model, decode
from torch.nn.parallel import DistributedDataParallel
from torch.utils.data import DataLoader

import orlop.torch

CHECKPOINT = "ais://pictures/runs/ddp.pt"

if __name__ == "__main__":
    on_gpu = torch.cuda.device_count() >= int(os.environ["LOCAL_WORLD_SIZE"])
    device = torch.device(f"cuda:{os.environ['LOCAL_RANK']}" if on_gpu else "cpu")
    if on_gpu:
        torch.cuda.set_device(device)
    dist.init_process_group("cpu:gloo,cuda:nccl" if on_gpu else "gloo")
    model = DistributedDataParallel(Model().to(device))
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01)
    data = orlop.torch.Samples(DATA, batch_size=16, seed=7, decode=decode)
    with contextlib.suppress(orlop.NotFound):
        saved = orlop.torch.load(CHECKPOINT, map_location=device)
        model.load_state_dict(saved["model"])
        data.load_state_dict(saved["data"])

    loader = DataLoader(data, batch_size=None, num_workers=2, pin_memory=on_gpu)
    for _ in range(data.epoch, 3):
        for step, batch in enumerate(loader):
            loss = model(**{key: value.to(device, non_blocking=True) for key, value in batch.items()})["loss"]
            optimizer.zero_grad()
            loss.backward()
            optimizer.step()
            data.advance()
            if step % 5 == 0 and dist.get_rank() == 0:
                orlop.torch.save(
                    {"model": model.state_dict(), "data": data.state_dict()}, CHECKPOINT
                )
                print(f"epoch {data.epoch}, {data.done} samples: loss {loss.item():.3f}")
    dist.destroy_process_group()

"""accelerate. The DataLoader is not prepared, so that each rank reads only its own samples.

accelerate launch with_accelerate.py
"""

import torch
from accelerate import Accelerator
from accelerate.utils import send_to_device
from pictures import DATA, Model, decode
from torch.utils.data import DataLoader

import orlop.torch

if __name__ == "__main__":
    accelerator = Accelerator()
    model = Model()
    model, optimizer = accelerator.prepare(model, torch.optim.SGD(model.parameters(), lr=0.01))
    data = orlop.torch.Samples(DATA, batch_size=16, seed=7, decode=decode)
    loader = DataLoader(data, batch_size=None, num_workers=2, pin_memory=torch.cuda.is_available())
    for epoch in range(3):
        for batch in loader:
            loss = model(**send_to_device(batch, accelerator.device, non_blocking=True))["loss"]
            optimizer.zero_grad()
            accelerator.backward(loss)
            optimizer.step()
        accelerator.print(f"epoch {epoch}: loss {loss.item():.3f}")
    if accelerator.is_main_process:
        orlop.torch.save(accelerator.get_state_dict(model), "ais://pictures/runs/accelerate.pt")

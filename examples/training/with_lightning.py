"""Lightning, with checkpoints in the bucket. A second run goes on from the last one.

python with_lightning.py
"""

import lightning as L
import torch
from lightning.pytorch.callbacks import ModelCheckpoint
from pictures import DATA, Model, decode
from torch.utils.data import DataLoader

from orlop.checkpoints import newest
from orlop.torch import Samples

RUN = "ais://pictures/runs/lightning"


class Classifier(L.LightningModule):
    def __init__(self) -> None:
        super().__init__()
        self.model = Model()

    def training_step(self, batch: dict) -> torch.Tensor:
        return self.model(**batch)["loss"]

    def configure_optimizers(self) -> torch.optim.Optimizer:
        return torch.optim.SGD(self.parameters(), lr=0.01)


if __name__ == "__main__":
    data = Samples(DATA, batch_size=16, seed=7, decode=decode)
    checkpoints = ModelCheckpoint(RUN, every_n_train_steps=10)
    trainer = L.Trainer(max_epochs=3, callbacks=[checkpoints], logger=False)
    loader = DataLoader(data, batch_size=None, num_workers=2, pin_memory=torch.cuda.is_available())
    # ckpt_path="last" finds nothing in a bucket, and starts from step 0.
    trainer.fit(Classifier(), loader, ckpt_path=newest(RUN))

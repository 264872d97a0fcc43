"""Lightning under Slurm: saves after SIGTERM or SIGUSR1, and exits with status 75. A second run resumes.

docs/train/slurm.md has the job script.
"""

import os
import signal
import sys

import lightning as L
from lightning.pytorch.callbacks import ModelCheckpoint
from pictures import DATA, decode
from torch.utils.data import DataLoader
from with_lightning import Classifier

from orlop.checkpoints import newest
from orlop.torch import Samples

RUN = f"ais://pictures/runs/{os.environ['SLURM_JOB_ID']}"
SIGNALS = signal.SIGTERM, signal.SIGUSR1


class SaveOnSignal(L.Callback):
    """Replaces Lightning's signal handlers, so that all ranks save after the same step."""

    signaled = False

    def on_train_start(self, *_: object) -> None:
        for number in SIGNALS:
            signal.signal(number, lambda *_: setattr(self, "signaled", True))

    def on_train_batch_end(self, trainer: L.Trainer, *_: object) -> None:
        if trainer.strategy.reduce_boolean_decision(self.signaled, all=False):
            trainer.save_checkpoint(f"{RUN}/step={trainer.global_step}.ckpt")
            sys.exit(os.EX_TEMPFAIL)


def ignore_signals(_worker: int) -> None:
    """Slurm may also signal the DataLoader's workers, and a dead worker makes its rank fail."""
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)


if __name__ == "__main__":
    data = Samples(DATA, batch_size=4, seed=7, decode=decode)
    # Not the default fork server, which Slurm's signals would kill along with its workers.
    loader = DataLoader(data, batch_size=None, num_workers=1, worker_init_fn=ignore_signals, multiprocessing_context="fork")
    trainer = L.Trainer(
        num_nodes=int(os.environ["SLURM_NNODES"]),
        devices=int(os.environ["SLURM_NTASKS_PER_NODE"]),
        max_epochs=3,
        callbacks=[SaveOnSignal(), ModelCheckpoint(RUN)],
        logger=False,
    )
    trainer.fit(Classifier(), loader, ckpt_path=newest(RUN))

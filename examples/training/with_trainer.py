"""Hugging Face's Trainer. It forms the batches itself, so Samples has no batch size.
A second run continues from the newest checkpoint in the bucket, also on another machine.

python with_trainer.py
"""

from pictures import DATA, Model, decode
from transformers import Trainer, TrainingArguments

from orlop.torch import Samples
from orlop.transformers import Checkpoints

if __name__ == "__main__":
    arguments = TrainingArguments(
        output_dir="trainer-output",  # it must be a local folder
        save_steps=10,
        save_total_limit=1,
        num_train_epochs=3,
        per_device_train_batch_size=16,
        dataloader_num_workers=2,
    )
    data = Samples(DATA, seed=7, decode=decode)
    checkpoints = Checkpoints("ais://pictures/runs/trainer", keep=2)
    trainer = Trainer(Model(), arguments, train_dataset=data, callbacks=[checkpoints])
    trainer.train(resume_from_checkpoint=checkpoints.resume(arguments))

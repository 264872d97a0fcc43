"""The data and the model of the examples in this folder. Run it once to fill ais://pictures.

It stores 200 JPEG images as train/LABEL/NUMBER.jpg, and freezes the list as train.frozen.
"""

import io
import random

import numpy
import torch
from PIL import Image, ImageDraw

import orlop

DATA = "ais://pictures/train.frozen"
LABELS = ["ellipse", "rectangle"]


def decode(sample: orlop.Sample) -> dict:
    """An image, and the label that its folder names. The pixels stay bytes, because floats would be four times as much to copy."""
    image = Image.open(io.BytesIO(sample)).convert("RGB")
    pixels = torch.from_numpy(numpy.array(image)).permute(2, 0, 1)
    return {"pixels": pixels, "labels": LABELS.index(sample.name.split("/")[-2])}


class Model(torch.nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.linear = torch.nn.Linear(3 * 32 * 32, len(LABELS))

    def forward(self, pixels: torch.Tensor, labels: torch.Tensor) -> dict:
        return {"loss": torch.nn.functional.cross_entropy(self.linear(pixels.flatten(1) / 255), labels)}


def draw(label: str) -> bytes:
    image, jpeg = Image.new("RGB", (32, 32)), io.BytesIO()
    box = [
        random.randint(0, 6),
        random.randint(0, 6),
        random.randint(25, 31),
        random.randint(25, 31),
    ]
    getattr(ImageDraw.Draw(image), label)(box, fill="orange")
    image.save(jpeg, "JPEG")
    return jpeg.getvalue()


if __name__ == "__main__":
    bucket = orlop.Bucket("ais://pictures").create(exist_ok=True)
    for label in LABELS:
        for number in range(100):
            bucket.put(f"train/{label}/{number}.jpg", draw(label))
    print(orlop.freeze("ais://pictures/train", DATA, replace=True))

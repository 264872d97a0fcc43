"""Recordings with a NeMo-style manifest: split by speaker, and batched by length with PyTorch's samplers. It fills ais://speech."""

import io
import json
import random
import wave

import torch
from torch.utils.data import BatchSampler, DataLoader, SubsetRandomSampler

import orlop
from orlop.corpus import load

MANIFEST, RATE = "ais://speech/manifest.frozen", 8000


def store() -> None:
    bucket, rng, lines = orlop.Bucket("ais://speech").create(exist_ok=True), random.Random(1), []
    for number in range(60):
        seconds = rng.randint(1, 3)
        with wave.open(file := io.BytesIO(), "wb") as recording:
            recording.setparams((1, 2, RATE, 0, "NONE", ""))
            recording.writeframes(rng.randbytes(2 * RATE * seconds))
        bucket.put(name := f"wavs/{number}.wav", file.getvalue())
        lines.append(json.dumps({"audio_filepath": name, "duration": seconds, "text": "hiss", "speaker": number % 20}))
    bucket.put("manifest.jsonl", "\n".join(lines).encode())
    orlop.freeze("ais://speech/manifest.jsonl", MANIFEST, unit="lines", objects={"audio": "audio_filepath"}, replace=True)


def decode(row: dict) -> dict:
    with wave.open(io.BytesIO(row["audio"])) as recording:
        frames = bytearray(recording.readframes(recording.getnframes()))
    return {"audio": torch.frombuffer(frames, dtype=torch.int16), "text": row["text"]}


def main() -> None:
    store()
    # For NeMo's tarred data sets: objects={"audio": ("audio_{shard_id}.tar", "audio_filepath")}
    train, _held_out = load(MANIFEST).split([0.8, 0.2], by="speaker")
    buckets: dict[int, list[int]] = {}
    for i, seconds in enumerate(train.column("duration")):
        buckets.setdefault(round(seconds), []).append(i)
    batches = [batch for bucket in buckets.values() for batch in BatchSampler(SubsetRandomSampler(bucket), 8, False)]
    random.shuffle(batches)
    loader = DataLoader(train.map(decode), batch_sampler=batches)
    print(sum(len(batch["audio"]) for batch in loader), "recordings of", len(train))


if __name__ == "__main__":
    main()

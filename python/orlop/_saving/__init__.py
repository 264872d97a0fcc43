"""Checkpoints: what a job has saved, and storage for torch.distributed.checkpoint."""

"""Runs one rank of the guide's job, whose code is the argument. Each save waits for a line of input.
Each save and load prints its step and a digest of the model's weights."""

import hashlib
import sys

import torch.distributed.checkpoint as dcp

job, save, load = {}, dcp.save, dcp.load


def report(what, state):
    weights = b"".join(p.detach().numpy().tobytes() for p in job["model"].parameters())
    print(what, state["step"], hashlib.sha256(weights).hexdigest(), flush=True)


def paced_save(state, **options):
    report("next", state)
    sys.stdin.readline()
    save(state, **options)


def reported_load(state, **options):
    load(state, **options)
    report("loaded", state)


dcp.save, dcp.load = paced_save, reported_load
exec(sys.argv[1], job)

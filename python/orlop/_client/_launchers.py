"""The rank of a process that has no process group, from the variables of its launcher."""

from __future__ import annotations

import mmap
import os
import warnings

# MPI is first, because mpirun inside a Slurm job inherits the variables of its own helper's step.
# SLURM_NTASKS is not used, because a batch script, which is a single process, has it too.
_VARIABLES = (
    ("OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE"),
    ("PMI_RANK", "PMI_SIZE"),
    ("SLURM_PROCID", "SLURM_STEP_NUM_TASKS"),
)
_REMEDY = "call torch.distributed.init_process_group() first, or pass `rank` and `world`"

_warned = mmap.mmap(-1, 1)  # shared with the workers that are forked for each epoch


def _task() -> tuple[int, int]:
    """This task's number, and the number of tasks."""
    for rank, size in _VARIABLES:
        if os.environ.get(rank, "").isdecimal() and os.environ.get(size, "").isdecimal():
            return int(os.environ[rank]), int(os.environ[size])
    return 0, 1


def is_first() -> bool:
    return os.environ.get("RANK", str(_task()[0])) == "0"


def ranks() -> tuple[int, int]:
    task, tasks = _task()
    world = int(os.environ.get("WORLD_SIZE", "1"))
    return int(os.environ.get("RANK", task if tasks == world else 0)), world


def doubt() -> str | None:
    (task, tasks), (rank, world) = _task(), ranks()
    if "WORLD_SIZE" not in os.environ and tasks > 1:
        return (
            f"each of the {tasks} tasks reads all samples. To divide them, set WORLD_SIZE={tasks}, {_REMEDY}. "
            "If the tasks are independent, pass rank=0 and world=1"
        )
    if world == tasks and rank == 0 and task > 0:
        return (
            f"RANK is 0 in task {task}, so this task reads the samples of rank 0: "
            "if the job script exports RANK to all tasks, remove it there"
        )
    return None


def missing_rank() -> str | None:
    if "RANK" not in os.environ and (world := ranks()[1]) not in (1, _task()[1]):
        return (
            f"WORLD_SIZE is {world}, but RANK is not set, so this process would read only the samples of rank 0: "
            f"set RANK, {_REMEDY}"
        )
    return None


def warn_if_guessed() -> None:
    if not _warned[0] and (message := doubt()):
        _warned[0] = 1
        warnings.warn(message, stacklevel=1)

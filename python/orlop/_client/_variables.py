"""The environment variables that the package reads, for processes that multiprocessing starts.

A fork server gives its children the environment from the time of its own start, which can have another cluster's token.
"""

import os

_PREFIXES = "ORLOP_", "AIS_", "AWS_", "XDG_", "OMPI_COMM_WORLD_", "PMI_", "SLURM_", "TORCHELASTIC_"
_NAMES = "HOME", "RANK", "WORLD_SIZE"


def current() -> dict[str, str]:
    return {name: os.environ[name] for name in os.environ if name.startswith(_PREFIXES) or name in _NAMES}


def restore(variables: dict[str, str]) -> None:
    for name in current().keys() - variables.keys():
        del os.environ[name]
    os.environ.update(variables)

"""Lets torch.distributed.checkpoint load the states that earlier releases saved.

dcp.load() fills the running program's state, and fails if the checkpoint lacks one of its keys. Releases have saved
different keys, so no fixed shape fits all checkpoints. PyTorch's planner is therefore wrapped: it first removes the optional
keys that the checkpoint lacks from the states of Samples. All other states are checked as strictly as before.

To add a key to the state, list it in _OPTIONAL and read it with a default.
"""

from __future__ import annotations

import sys
from collections.abc import Container
from functools import wraps
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

_PLANNERS = "torch.distributed.checkpoint.default_planner"
_REQUIRED = {"seed", "epoch", "done"}
_OPTIONAL = {"digest", "shuffle", "next_worker", "deals", "cursor", "gaps"}


def _is_position(value: Any) -> bool:
    if not isinstance(value, dict) or not value.keys() >= _REQUIRED:
        return False
    return value.keys() >= {"deals", "cursor"} or value.keys() >= {"samples", "digest"}


def _fit(parent: Any, prefix: str, saved: Container[str]) -> None:
    if _is_position(parent) and f"{prefix}done" in saved:
        for optional in _OPTIONAL:
            if prefix + optional not in saved:
                parent.pop(optional, None)
    for key, value in list(parent.items() if isinstance(parent, dict) else enumerate(parent)):
        if _is_position(value) and f"{prefix}{key}" in saved:
            parent[key] = None  # It was saved as one value, such as the None of an iterator without a state.
        elif isinstance(value, (dict, list)):
            _fit(value, f"{prefix}{key}.", saved)


def _wrap(module: Any) -> None:
    original = module.DefaultLoadPlanner.set_up_planner

    @wraps(original)
    def set_up_planner(self: Any, state_dict: Any, metadata: Any = None, *args: Any, **options: Any) -> Any:
        if metadata is not None and isinstance(state_dict, dict):
            _fit(state_dict, "", metadata.state_dict_metadata)
        return original(self, state_dict, metadata, *args, **options)

    module.DefaultLoadPlanner.set_up_planner = set_up_planner


class _AfterImport:
    """Importing the planner is slow, so it is wrapped only when the program imports it."""

    def find_spec(self, name: str, path: Any, target: Any = None) -> ModuleSpec | None:
        if name != _PLANNERS or (spec := PathFinder.find_spec(name, path)) is None:
            return None
        loader: Any = spec.loader
        execute = loader.exec_module

        def exec_module(module: Any) -> None:
            execute(module)
            if module.__name__ == _PLANNERS:
                _wrap(module)

        loader.exec_module = exec_module
        return spec


def accept_earlier_states() -> None:
    if _PLANNERS in sys.modules:
        _wrap(sys.modules[_PLANNERS])
    else:
        sys.meta_path.insert(0, _AfterImport())

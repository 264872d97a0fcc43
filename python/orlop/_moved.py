"""Lets pickles of releases up to 0.6.0 load. They name private modules that were then directly in `orlop`.

A checkpoint has such a pickle if it holds a data set, as Lightning's hyperparameters can. A new module needs no entry here.
"""

from __future__ import annotations

import sys
from importlib import import_module, machinery
from types import ModuleType
from typing import TYPE_CHECKING, Any, cast

if TYPE_CHECKING:  # which is slow to import
    from importlib.abc import Loader

_MODULES = {
    "_client": "_fs_bulk _launchers _login _markers _presign _printable _replication _streams",
    "_tables": "_aliases _columns _csv _folders _footers _formats _identity",
    "_sets": "_builders _engines _frozen_file _indexing _inventory _listing _pins _renames _reuse _sample_list _sides _skipping _source _templates _versions",
    "_corpora": "_access _blocks _keys _layouts _manifests _orders _shares _splitting",
    "_changes": "_differences _edited_columns _edits _pinning _reports _succession",
    "_tokens": "_packing _tokenizing",
    "_saving": "_dcp _dcp_storage _saves",
    "_loader": "_accelerate _audit _collation _cursors _frameworks _lightning _passes _position _ranks _reading",
}
NEW_NAMES = {f"orlop.{name}": f"orlop.{package}.{name}" for package, names in _MODULES.items() for name in names.split()}


class _Finder:
    """Imports a module only when a pickle names it, because some modules require NumPy or PyTorch."""

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> machinery.ModuleSpec | None:
        return machinery.ModuleSpec(name, cast("Loader", self)) if name in NEW_NAMES else None

    def create_module(self, spec: machinery.ModuleSpec) -> None:
        """The default is right."""

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(NEW_NAMES[module.__name__])


def install() -> None:
    """The finder comes first, so that a file which an earlier installation has left behind is not found instead."""
    sys.meta_path.insert(0, _Finder())

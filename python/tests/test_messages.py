"""Every command, option, function and argument that a message of the package recommends exists."""

import ast
import builtins
import inspect
import re
import subprocess
import sys
from pathlib import Path

import torch
from torch.utils.data import DataLoader
from torchdata.stateful_dataloader import StatefulDataLoader

import orlop
from lib.orlop import BINARY
from orlop.__main__ import _parser

NODES = [node for path in Path(orlop.__file__).parent.rglob("*.py") for node in ast.walk(ast.parse(path.read_text()))]
DOCSTRINGS = {id(node.value) for node in NODES if isinstance(node, ast.Expr)}
STRINGS = [node.value for node in NODES if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in DOCSTRINGS]
MESSAGES = "\n".join(text for text in STRINGS if re.search(r"[a-z] [a-z]|\(--", text))
FUNCTIONS = [node for node in NODES if isinstance(node, ast.FunctionDef) and (node.name == "__init__" or not node.name.startswith("_"))]

# Names of other packages, and the text of examples.
FOREIGN_FUNCTIONS = {"ascontiguousarray", "fit", "flatnonzero", "init", "save_to_disk", "to_parquet", "train"}
FOREIGN_ARGUMENTS = {"data_seed", "output_dir", "resume_from_checkpoint", "image", "lang"}


def found(pattern):
    return set(re.findall(pattern, MESSAGES))


def test_commands_exist():
    recommended = found(r"(?:`|run: )orlop((?: [a-z][a-z0-9-]*)+)")
    assert " bucket settings show" in recommended
    for words in recommended:
        usage = subprocess.run([Path(BINARY).with_name("orlop"), *words.split(), "--help"], capture_output=True, text=True).stdout
        assert usage.startswith(f"orlop{words} - "), words


def test_the_commands_and_options_of_the_package_exist():
    (parsers,) = (action.choices for action in _parser()._actions if action.dest == "command")
    options = {option for parser in parsers.values() for option in parser._option_string_actions}
    assert {"check"} <= found(r"python -m orlop ([a-z]+)") <= parsers.keys()
    assert {"--encoding"} <= found(r"(?<![\w-])--[a-z][a-z-]+") <= options


def test_functions_exist():
    known = {*(function.name for function in FUNCTIONS), *dir(builtins), *dir(torch.distributed), *FOREIGN_FUNCTIONS}
    classes = {node.name for node in NODES if isinstance(node, ast.ClassDef)}
    assert {"advance"} <= found(r"\b([A-Za-z_]{3,})\((?!\?)") <= known | classes | {"DataLoader"}


def test_arguments_exist():
    own = {argument.arg for function in FUNCTIONS for argument in [*function.args.args, *function.args.kwonlyargs]}
    loaders = {name for kind in (DataLoader, StatefulDataLoader) for name in inspect.signature(kind).parameters}
    assert {"encoding"} <= found(r"(?<![\w-])([a-z_]+)=(?!=)") | found(r"`([a-z_]+)`") <= own | loaders | FOREIGN_ARGUMENTS


def test_each_module_that_logs_brings_the_filter_for_control_characters():
    root = Path(orlop.__file__).parent
    assert [path.stem for path in root.rglob("*.py") if "getLogger" in path.read_text()] == ["_printable"]
    paths = [path for path in root.rglob("*.py") if re.search(r"^from .* import .*\blog\b", path.read_text(), re.M) and path.stem != "transformers"]
    program = """
import importlib, logging, sys
for module in sys.argv[1:]:
    logging.getLogger("orlop").filters.clear()
    for name in [name for name in sys.modules if name.partition(".")[0] == "orlop" and name != "orlop._core"]:
        del sys.modules[name]
    importlib.import_module(module)
    assert logging.getLogger("orlop").filters, module
"""
    modules = [".".join(path.relative_to(root.parent).with_suffix("").parts) for path in paths]
    assert "orlop.checkpoints" in modules
    subprocess.run([sys.executable, "-c", program, *modules], check=True)

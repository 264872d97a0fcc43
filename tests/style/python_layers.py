"""The Python package imports only downward, and has no import circle. python/README.md describes the layers.

Imports within functions count. Those under `if TYPE_CHECKING` do not, because they never run.
"""

import ast
import graphlib
import pathlib
import sys
from collections.abc import Iterator

PACKAGE = pathlib.Path("python/orlop")
# A sub-package or module may import those of its own line, and of the lines above it.
LAYERS = """
_core _moved errors
_client bucket shards
_tables
_sets
_corpora
_changes
frozen
_tokens
_saving checkpoints
_loader
corpus fs local
torch transformers
lightning _pytest __init__ __main__
"""
LEVELS = {name: level for level, line in enumerate(LAYERS.splitlines()) for name in line.split()}
Module = tuple[str, ...]  # the path within the package, without ".py"


def statements(node: ast.AST) -> Iterator[ast.Import | ast.ImportFrom]:
    if isinstance(node, (ast.Import, ast.ImportFrom)):
        yield node
    is_for_types = isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"
    for child in node.orelse if isinstance(node, ast.If) and is_for_types else ast.iter_child_nodes(node):
        yield from statements(child)


def imported(module: Module, source: str, modules: set[Module]) -> Iterator[Module]:
    for statement in statements(ast.parse(source)):
        start: list[str] = []
        if isinstance(statement, ast.ImportFrom):
            start = ["orlop", *module[: -statement.level]] if statement.level else []
            start += statement.module.split(".") if statement.module else []
        for alias in statement.names:
            top, *path = *start, *alias.name.split(".")
            if top == "orlop":
                candidates = tuple(path), tuple(path[:-1]), (*path[:-1], "__init__")
                yield next(candidate for candidate in candidates if candidate in modules)


def main() -> int:
    files = {path.relative_to(PACKAGE).with_suffix("").parts: path for path in sorted(PACKAGE.rglob("*.py*")) if path.suffix != ".pyc"}
    graph = {module: set(imported(module, path.read_text(), set(files))) for module, path in files.items()}
    findings = [f"{name} is in no layer of {__file__}" for name in sorted({module[0] for module in files} - set(LEVELS))]
    for module, others in graph.items() if not findings else ():
        upward = (other for other in sorted(others) if LEVELS[other[0]] > LEVELS[module[0]])
        findings += [f"{files[module]} imports {'.'.join(other)}, which is in a higher layer" for other in upward]
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as e:
        findings.append("an import circle: " + " <- ".join(map(".".join, e.args[1])))
    for finding in findings:
        print(f"python layers: {finding}")
    print(f"python layers: {len(files)} modules, {len(findings)} findings")
    return 1 if findings else 0


sys.exit(main())

#!/usr/bin/env python3
"""Refuses checks in Python tests that cannot fail.   usage: swallowed.py FILE...

A handler that catches AssertionError, also as Exception, must raise, store or pass on the error, or print its traceback.
That holds even if its block has no `assert`, because the functions that tests call assert too."""

from __future__ import annotations

import ast
import pathlib
import sys
from collections.abc import Iterator

BROAD = {"AssertionError", "Exception", "BaseException"}
REPORTERS = {"print_exc", "format_exc", "exc_info", "fail"}
ADVICE = "name the errors that are expected, such as lib.wire.DISCONNECTED"


def names(*trees: ast.AST) -> set[str]:
    return {n.id if isinstance(n, ast.Name) else n.attr
            for tree in trees for n in ast.walk(tree) if isinstance(n, ast.Name | ast.Attribute)}


def contains(lines: list[ast.stmt], *kinds: type) -> bool:
    return any(isinstance(n, kinds) for line in lines for n in ast.walk(line))


def swallows(handler: ast.ExceptHandler, block: list[ast.stmt]) -> bool:
    if handler.type is not None and not names(handler.type) & BROAD:
        return False
    if contains(handler.body, ast.Raise):
        return False
    # Printing the error fails nothing. An assertion about it can also hold for the block's own assertions.
    asserts_itself = contains(block, ast.Assert, ast.Raise)
    uses = [line for line in handler.body
            if not ast.unparse(line).startswith("print(") and not (asserts_itself and isinstance(line, ast.Assert))]
    return handler.name not in names(*uses) and not names(*handler.body) & REPORTERS


def is_always_true(test: ast.expr) -> bool:
    if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.Or):
        return any(map(is_always_true, test.values))
    return isinstance(test, ast.Lambda | ast.GeneratorExp | ast.JoinedStr) or (isinstance(test, ast.Constant) and bool(test.value))


def findings(source: str) -> Iterator[tuple[int, str]]:
    for n in ast.walk(ast.parse(source)):
        if isinstance(n, ast.Try):
            yield from ((h.lineno, f"this handler swallows failed assertions; {ADVICE}") for h in n.handlers if swallows(h, n.body))
        elif isinstance(n, ast.withitem) and "suppress" in (used := names(n.context_expr)) and used & BROAD:
            yield n.context_expr.lineno, f"suppress() swallows failed assertions; {ADVICE}"
        elif isinstance(n, ast.Assert) and is_always_true(n.test):
            yield n.lineno, "this assertion is always true"


def main() -> int:
    found = [f"{path}:{line}: {text}" for path in sys.argv[1:] for line, text in findings(pathlib.Path(path).read_text())]
    print(*found, f"swallowed: {len(found)} checks cannot fail", sep="\n")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())

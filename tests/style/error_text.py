#!/usr/bin/env python3
"""New code in src/ and python/orlop must not decide by the text of an error, which would make that text an interface.

A file that has to read the errors of a foreign library belongs in this script's table EXEMPT."""

import ast
import re
import sys
from collections.abc import Iterator

import comments
import new_code
from new_code import Finding

ADVICE = "do not decide by an error's text: use an error code, or `tcode` in a client"
# The files that may read the text of errors, and why.
EXEMPT = {
    "src/cli/fail.c": "chooses hints",
    "src/base/json_read.c": "errors of Jansson",
    "src/cluster/raft/raft.c": "errors of libraft",
    "src/cluster/raft/trace.c": "errors of libraft",
    "src/store/fsck/engine.c": "errors of RocksDB",
    "src/store/records/rocksdb.c": "errors of RocksDB",
}
COMPARISON = re.compile(r"\b(strstr|strcasestr|memmem|strn?(?:case)?cmp|str_(?:find_str|starts|ends|i?eq|glob))\(")
ARGUMENT_TOKEN = re.compile(r"""'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|\S""", re.S)
ERROR_TEXT = r"(?:err_text\(|[\w.>\[\]-]*?(?:->msg\b|(?:\be\d?|err|error|why|failure)(?:\.|->)message\b))"
WRAPPERS = r"(?:(?:str_of|str_trim|str_dup|strdup)\(\s*)*"
# Variables that get the text of an error: by an assignment, or as the buffer of err_text().
HOLDER = re.compile(rf"(\w+)\s*=\s*{WRAPPERS}{ERROR_TEXT}|\berr_text\([^,;]*,\s*(\w+),")
CONVENTIONAL_NAMES = {"message", "error", "err"}  # of C strings with the text of an error


def arguments(code: str, start: int) -> list[str]:
    """The arguments of the call whose parenthesis opens before `start`, without white space."""
    found, depth = [""], 0
    for token in ARGUMENT_TOKEN.finditer(code, start):
        depth += (token[0] in ("(", "{")) - (token[0] in (")", "}"))
        if depth < 0:
            break
        if token[0] == "," and depth == 0:
            found.append("")
        else:
            found[-1] += token[0]
    return found


def in_c(source: str) -> Iterator[Finding]:
    code = comments.blanked(source)
    for call in COMPARISON.finditer(code):
        function = code[code.rfind("\n}", 0, call.start()) + 1:call.start()]
        holders = {assigned or buffer for assigned, buffer in HOLDER.findall(function)}
        holders |= CONVENTIONAL_NAMES if call[1].endswith("str") and not call[1].startswith("str_") else set()
        text = re.compile(WRAPPERS + "(?:" + "|".join([ERROR_TEXT, *(rf"{name}\)*$" for name in holders)]) + ")")
        given = arguments(code, call.end())
        # A search for an error's text in other text, as when duplicates are dropped, depends on no wording.
        if any(text.match(argument) for argument in given[:2 if call[1].endswith(("cmp", "eq")) else 1]):
            phrase = "".join(argument for argument in given if not text.match(argument))
            if phrase:
                yield Finding(code.count("\n", 0, call.start()) + 1, phrase.replace('""', ""), ADVICE)


def in_python(source: str) -> Iterator[Finding]:
    tree = ast.parse(source)
    errors = {"e", "err", "error"} | {n.name for n in ast.walk(tree) if isinstance(n, ast.ExceptHandler) and n.name}
    names = "|".join(errors)
    text = re.compile(rf"(str\(({names})\)|({names})\.(message|strerror|args\[0\]))(\.lower\(\))?")
    for node in ast.walk(tree):
        operands: list[ast.expr] = []
        if isinstance(node, ast.Compare) and not isinstance(node.ops[0], ast.Is | ast.IsNot):
            operands = [node.left, *node.comparators]
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in (
                "startswith", "endswith", "find", "search", "match", "fullmatch"):
            operands = [node.func.value, *node.args]
        others = [code for code in map(ast.unparse, operands) if not text.fullmatch(code)]
        if 0 < len(others) < len(operands):
            yield Finding(operands[0].lineno, " ".join(others), ADVICE)


def check(name: str, source: str) -> Iterator[Finding]:
    if re.search(r"_(test|fuzz)\.[ch]$|/test_\w*\.[ch]$", name):
        return
    if re.fullmatch(r"src/.*\.[ch]", name):
        yield from in_c(source)
    elif re.fullmatch(r"python/orlop/.*\.py", name):
        yield from in_python(source)


def main() -> int:
    found = new_code.findings(check, new_code.command_line(__doc__), EXEMPT)
    print(*(f"error text: {finding}" for finding in found), f"error text: {len(found)} findings", sep="\n")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())

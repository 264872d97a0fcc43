"""Extracts the comments of C, Go, JavaScript, Python and shell files. Python's docstrings count as comments."""

import ast
import io
import re
import tokenize
from collections.abc import Iterator

C_TOKEN = re.compile(r"""(/\*.*?\*/|//[^\n]*(?:\n[ \t]*//[^\n]*)*)|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`[^`]*`""", re.S)
SHELL_COMMENT = re.compile(r"^[ \t]*#(?!!).*(?:\n[ \t]*#.*)*", re.M)
MARKER = re.compile(r"^[ \t]*(?:/\*+|//|\*(?!/)|#)|\*/$", re.M)

Comment = tuple[int, str]  # the first line's number, and the text with its line breaks


def _matches(pattern: re.Pattern[str], group: int, source: str) -> Iterator[Comment]:
    for match in pattern.finditer(source):
        if match[group]:
            yield source.count("\n", 0, match.start()) + 1, MARKER.sub("", match[group])


def _python(source: str) -> Iterator[Comment]:
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef) and (text := ast.get_docstring(node, False)):
            yield node.body[0].lineno, text
    blocks: list[Comment] = []
    next_line = 0  # the line on which a comment would continue the last block
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.COMMENT and not token.string.startswith("#!"):
            is_alone = token.line.lstrip().startswith("#")
            if is_alone and token.start[0] == next_line:
                blocks[-1] = blocks[-1][0], f"{blocks[-1][1]}\n{token.string[1:]}"
            else:
                blocks.append((token.start[0], token.string[1:]))
            next_line = token.start[0] + 1 if is_alone else 0
    yield from blocks


def of(name: str, source: str) -> Iterator[Comment]:
    if name.endswith((".c", ".h", ".go", ".js", ".mjs")):
        yield from _matches(C_TOKEN, 1, source)
    elif name.endswith(".py") or re.match(r"#!.*python", source):
        yield from _python(source)
    elif name.endswith((".sh", ".bash")) or re.match(r"#!.*[/ ](ba)?sh\b", source):
        yield from _matches(SHELL_COMMENT, 0, source)


def blanked(source: str) -> str:
    """C source without its comments. The line numbers stay the same."""
    return C_TOKEN.sub(lambda token: "\n" * token[0].count("\n") if token[1] else token[0], source)

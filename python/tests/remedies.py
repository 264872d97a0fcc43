"""Follows the remedy of a refusal, and finds the messages of the package that state a remedy."""

import ast
import re
from pathlib import Path

import pytest

import orlop

_VERBS = (
    "add|build|call|check|choose|convert|correct|delete|encode|export|find|finish|flatten|freeze|give|index|install|leave|load|"
    "move|name|open|pass|pip|publish|read|remove|rename|replace|restore|run|save|set|split|stop|store|turn|undo|unset|use"
)
_IMPERATIVE = re.compile(rf"(?:^|^\{{\}}|[:;,.] |\bor |\botherwise )(?:{_VERBS}):? (?!must )\S", re.I)
_NOT_REFUSALS = re.compile(r"log\.\w+|warnings\.warn|warn|print|notes\.append|_print_lines|(\w+\.)?add_argument|add|pinning|command|(\w+\.)?log_progress|re\.compile")


def follow(remedy, refused, *followed):
    """`refused` must raise an error that has the text `remedy`. Each of `followed` does as it says, and returns a true value."""
    with pytest.raises(Exception, match=re.escape(remedy)):
        refused()
    for number, each in enumerate(followed):
        assert each(), f"remedy {number} of {remedy!r}"


def done(*steps):
    """A function that calls each step, and returns the last result."""
    return lambda: [step() for step in steps][-1]


@pytest.fixture(autouse=True)
def endpoint(node, monkeypatch):
    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)


def _texts(node):
    """The strings below a node, with {} for their fields. Docstrings, help texts and warnings are left out."""
    if isinstance(node, ast.JoinedStr):
        yield "".join(part.value if isinstance(part, ast.Constant) else "{}" for part in node.values)
    elif isinstance(node, ast.Constant):
        yield from [node.value] if isinstance(node.value, str) else []
    elif not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
        if not (isinstance(node, ast.Call) and _NOT_REFUSALS.fullmatch(ast.unparse(node.func))):
            for child in ast.iter_child_nodes(node):
                yield from _texts(child)


def stated():
    """The messages in which a clause begins with an order, such as "pass" or "choose"."""
    texts = (text for path in sorted(Path(orlop.__file__).parent.rglob("*.py")) for text in _texts(ast.parse(path.read_text())))
    return [text for text in dict.fromkeys(texts) if _IMPERATIVE.search(text)]


def followed():
    """The first arguments of follow() in all tests."""
    sources = (path.read_text() for path in Path(__file__).parent.glob("test_remedies*.py"))
    calls = (node for source in sources for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Call))
    return [call.args[0].value for call in calls if ast.unparse(call.func) == "follow" and isinstance(call.args[0], ast.Constant)]

#!/usr/bin/env python3
"""Text that users see uses the glossary's terms: the messages in src/ and python/orlop, and the pages of the manual.

Only phrases that cannot mean anything else are listed. Names in `code`, flags and identifiers are not text.
The architecture page is left out, because it translates the source code's own terms.

New comments use those terms too, and name their subject instead of starting with a pronoun."""

import ast
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

import comments
import new_code
from new_code import Finding

INSTEAD = {
    r"can not": "cannot",
    r"(a|small|unfinished|appended) contents?|content files?|contents of objects": "object data",
    r"custom pairs": "metadata",
    r"the wire": "the AIStore API",
    r"ordered state|ordered by voters": "cluster metadata",
    r"(un)?settled": "rebalance complete",
    r"(un)?seal(s|ed|ing)|seal keys": "encrypt, master keys",
    r"(?<!certificate )(?<!an )authorit(y|ies)": "certificate authority (CA)",
    r"entity tags?|uploads? in parts": "ETag, multipart upload",
    r"anew|mend(s|ed|ing)?": "rebuild, repair",
    r"(lies?|lay) (in|on|at|here)": "is stored",
    r"(has|have) ended|ending \(": "stopped, exited or expired",
    r"(gives?|given|giving) (it |them )?up": "declare lost",
    r"on (its|their|the) way": "in transit",
    r"(not|cannot) answer(ed)?|answers (%d|again|with)|(the|an|'s) answer|is asked|be asked": "respond, response, request",
    r"makes? way|in turns": "throttle, fair scheduling",
    r"shut in|walls|wardens?": "sandboxed, sandbox, supervisor",
    r"parcels?": "transfer frame",
    r"trays?": "shared-memory batch",
    r"shel(f|ves)": "slice listing",
    r"crews?": "thread group",
    r"heirs?": "successor",
    r"standstill": "VM pause",
    r"stamps?": "timestamp",
    r"beats?": "heartbeat",
    r"he|his|him|himself": "they",
}
# Texts that programs compare.
FIXED = (
    "settled (rebalance",  # scripts wait for ", settled" in `orlop cluster show`
    "nobody is asked who he is", "the bucket is his",  # values of "why" in the audit log and in `orlop can --json`
    "the specified entity tag", "can not have more than one wildcard",  # Amazon's messages
)
DESIGN_TERMS = ("settled", "unsettled")  # states of a placement, which docs/design/cluster.md defines
PATTERNS = [(re.compile(rf"(?<![\w/.-])({old})(?![\w/-])", re.I), new) for old, new in INSTEAD.items()]
C_TOKEN = re.compile(r"""/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\])*'|(?:_Static_assert|static_assert|mutex_init)\([^;]*;|((?:"(?:\\.|[^"\\\n])*"\s*)+)""", re.S)
SENTENCE = re.compile(r"\S.*?(?:[.!?](?=\s)|\n\s*\n|\Z)", re.S)
# Code, quotations, paths and identifiers. Moving code often renames them.
NOT_PROSE = re.compile(r"""`[^`]*`|"[^"]*"|[\w.#-]*\w(?:[_/][\w.#/-]*\w|\.[ch]\b|\(\))(?:\(\))?""")
# A pronoun among the first two words of a comment has no noun to refer to.
NO_SUBJECT = re.compile(r"(?:[a-z]+ )?(it|its|they|them|their|those|who|what)\b(?!-)", re.I)


def texts(name: str) -> Iterator[tuple[int, str]]:
    """The user-visible texts of a file, with their line numbers."""
    if re.fullmatch(r"src/.*\.[ch]", name) and not re.search(r"_(test|fuzz)\.[ch]$|/test_?\w*\.[ch]$|bench", name):
        source = pathlib.Path(name).read_text()
        for token in C_TOKEN.finditer(source):
            text = "".join(re.findall(r'"((?:\\.|[^"\\])*)"', token[1] or "")).replace("\\n", " ")
            if " " in text.strip():
                yield source.count("\n", 0, token.start()) + 1, text
    elif re.fullmatch(r"python/orlop/.*\.py", name):
        for statement in ast.walk(ast.parse(pathlib.Path(name).read_text())):
            if isinstance(statement, ast.Raise):
                yield from ((c.lineno, c.value) for c in ast.walk(statement) if isinstance(c, ast.Constant) and isinstance(c.value, str) and " " in c.value)
    elif re.fullmatch(r"((python/)?README|CHANGELOG|CONTRIBUTING|SECURITY|docs/(?!inside/architecture)(\w+/)?[\w-]+)\.md", name):
        for number, line in enumerate(pathlib.Path(name).read_text().splitlines(), 1):
            yield number, re.sub(r"`[^`]*`|\]\([^)]*\)", "", line)


def check_comments(name: str, source: str) -> Iterator[Finding]:
    """A finding's key is its sentence, so a sentence that is only wrapped differently is not new."""
    for first_line, comment in comments.of(name, source):
        for number, sentence in enumerate(SENTENCE.finditer(comment)):
            line = first_line + comment.count("\n", 0, sentence.start())
            prose = " ".join(NOT_PROSE.sub("_", sentence[0]).split())
            if number == 0 and (found := NO_SUBJECT.match(prose)):
                yield Finding(line, prose, f'instead of "{found[1]}", name the subject')
            for pattern, better in PATTERNS:
                if (found := pattern.search(prose)) and found[0] not in DESIGN_TERMS:
                    yield Finding(line, prose, f'instead of "{found[0]}", write: {better}')


def main() -> int:
    findings = 0
    for finding in new_code.findings(check_comments, new_code.command_line(__doc__)):
        findings += 1
        print(f"wording: {finding}")
    for name in subprocess.check_output(["git", "ls-files"], text=True).splitlines():
        for number, text in texts(name) if pathlib.Path(name).is_file() else ():
            if any(fixed in text for fixed in FIXED):
                continue
            for pattern, better in PATTERNS:
                if (found := pattern.search(text)) and not (name.startswith("docs/design/") and found[0] in DESIGN_TERMS):
                    findings += 1
                    print(f'wording: {name}:{number}: instead of "{found[0]}", write: {better}')
    print(f"wording: {findings} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())

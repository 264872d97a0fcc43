"""Operations on the names of objects."""

from collections.abc import Collection


def shared_start(names: Collection[str]) -> str:
    """The longest text with which all names begin. It need not end at a slash."""
    first, last = min(names, default=""), max(names, default="")
    return first[: next((i for i, (a, b) in enumerate(zip(first, last)) if a != b), len(first))]

"""Names come from other people, and must not send control characters to a terminal."""

from __future__ import annotations

import logging


def visible(text: str) -> str:
    return text if text.isprintable() else "".join(c if c.isprintable() else ascii(c)[1:-1] for c in text)


def escape_record(record: logging.LogRecord) -> bool:
    """A filter for the logger `orlop`."""
    message = record.getMessage()
    if (escaped := "\n".join(map(visible, message.split("\n")))) != message:
        record.msg, record.args = escaped, ()
    return True


# Every module logs through this name, so that the filter is in place even with lazy imports.
log = logging.getLogger("orlop")
log.addFilter(escape_record)

"""The pytest plugin, which pytest finds through the package's entry point."""

from collections.abc import Iterator

import pytest

from . import local


@pytest.fixture(scope="session")
def orlop_node() -> Iterator[local.Node]:
    """A private Orlop node for the whole test session. It is the default endpoint."""
    with local.start() as node:
        yield node

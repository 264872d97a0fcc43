"""The tutorial's cluster with ETL enabled. All tests of this folder share it."""

import itertools
import json
import os
import tempfile

import pytest

from lib.cluster import Cluster
from lib.namespaces import etl_rules

_numbers = itertools.count(1)


@pytest.fixture(scope="session")
def library():
    """The path of a C function that the ETL file allows. The test that uses it compiles it."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        yield f"{folder}/empty.so"


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory, library):
    rules = tmp_path_factory.mktemp("etl") / "etl.json"
    rules.write_text(json.dumps(etl_rules("@image", "sh", "cat", library)))
    with Cluster(both=3, proxies=0, targets=0, secure=True, args=["--etl", rules]) as started:
        yield started.rebalanced()


@pytest.fixture
def define(admin):
    """Defines an ETL as the administrator, and returns its name. All ETLs are removed after the test."""

    def add(*command):
        name = f"etl{next(_numbers)}"
        admin.orlop("etl", "add", name, "--object-timeout=10m", "--init-timeout=5m", "--", *command)
        return name

    yield add
    for line in admin.orlop("etl", "ls").stdout.splitlines():
        admin.orlop("etl", "rm", line.split()[0])


@pytest.fixture
def at_least(define):
    """An ETL that drops the numbers below its argument, and fails for "bad"."""
    return define("sh", "-c", 'read n; [ $n != bad ] || exit 1; [ $n -ge "$1" ] || exit 99; printf $n', "sh", "{}")

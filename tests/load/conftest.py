import pathlib
import subprocess
import tempfile

import pytest


@pytest.fixture
def folder(monkeypatch):
    """It is on a disk, because a file system in memory has no direct I/O."""
    with tempfile.TemporaryDirectory(prefix="orlop-work-", dir="/var/tmp") as path:
        subprocess.run(["cc", "-shared", "-fPIC", "-o", f"{path}/count.so", pathlib.Path(__file__).with_name("count_work.c")], check=True)
        monkeypatch.setenv("LD_PRELOAD", f"{path}/count.so")
        monkeypatch.setenv("COUNT_WORK", path)
        yield pathlib.Path(path)

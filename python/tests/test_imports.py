"""The package works with the lazy imports of Python 3.15, and calls nothing that Python has deprecated."""

import subprocess
import sys

import pytest

import orlop

PROGRAM = r"""
import importlib.util, logging, sys
import orlop

assert importlib.util.find_spec("orlop._blocks"), "old pickles would not load"
assert "orlop._client._waiting" in sys.modules, "nothing would report a wait for a rate limit"
orlop.freeze(f"{sys.argv[1]}/rows", f"{sys.argv[1]}/rows.frozen", unit="lines", objects={"data": "name"})
from orlop.corpus import load
assert [bytes(row["data"]) for row in load(f"{sys.argv[1]}/rows.frozen")] == [b"a", b"b"]
logging.getLogger("orlop").warning("%s", "a name with \x1b[2J")
"""


@pytest.mark.parametrize("imports", ["normal", "all"])  # Python 3.14 ignores the option.
def test_lazy_imports(node, bucket, imports, monkeypatch):
    monkeypatch.setenv("ORLOP_ENDPOINT", node.url)
    for name in "a", "b":
        bucket.put(f"files/{name}", name.encode())
        bucket.put(f"rows/{name}.jsonl", b'{"name": "files/%s"}\n' % name.encode())
    done = subprocess.run([sys.executable, "-X", f"lazy_imports={imports}", "-W", "error::DeprecationWarning", "-c", PROGRAM, bucket.uri],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "a name with" in done.stderr and "\x1b" not in done.stderr
    assert len(orlop.Frozen(f"{bucket.uri}/rows.frozen", endpoint=node.url)) == 2

"""orlop.local: a private node."""

import json
import os
import pathlib
import re
import subprocess
import sys
import urllib.error
import urllib.request

import pytest

import orlop
import orlop.local
from lib.orlop import BINARY, ROOT, until


@pytest.fixture(autouse=True)
def programs(monkeypatch):
    monkeypatch.setenv("PATH", str(pathlib.Path(BINARY).parent), prepend=os.pathsep)


def python(*words, **options):
    return subprocess.run([sys.executable, *words], capture_output=True, text=True, **options)


def test_it_is_private_and_the_default(monkeypatch):
    monkeypatch.setenv("ORLOP_ENDPOINT", "before")
    monkeypatch.setenv("ORLOP_JOIN", "of another cluster")
    with orlop.local.start() as node, orlop.local.Node() as other:
        orlop.Bucket("ais://data").create().put("o", b"1")
        assert node.bucket("ais://data").get("o") == b"1"
        with pytest.raises(orlop.Denied):
            orlop.Bucket("ais://data", token=other.token).get("o")
        for url in (f"{node.endpoint}/v1/objects/data/o", f"{node.s3_endpoint}/data/o"):
            with pytest.raises(urllib.error.HTTPError, match="40[13]"):
                urllib.request.urlopen(url)
    assert os.environ["ORLOP_ENDPOINT"] == "before" and "ORLOP_TOKEN" not in os.environ
    assert "stopping" in node.log()


def test_a_directory_is_kept_and_a_child_does_not_stop_it(tmp_path):
    with orlop.local.Node(tmp_path / "my data") as node:
        if (child := os.fork()) == 0:
            node.stop()
            os._exit(0)
        os.waitpid(child, 0)
        node.bucket("ais://data").create().put("o", b"1")
    with orlop.local.Node(tmp_path / "my data") as node:
        assert node.bucket("ais://data").get("o") == b"1"


@pytest.mark.parametrize("end", ["pass", "os.kill(os.getpid(), 9)"])
def test_nothing_outlives_python(tmp_path, end):
    code = f"import os, orlop.local; orlop.local.start(); print(os.listdir(), flush=True); {end}"
    done = python("-c", code, cwd=tmp_path, env={**os.environ, "TMPDIR": str(tmp_path)})
    assert "orlop-node-" in done.stdout, done.stderr
    until("the removal that follows the daemon's exit", lambda: not os.listdir(tmp_path))


def test_nodes_stop_in_any_order(monkeypatch):
    monkeypatch.setenv("ORLOP_ENDPOINT", "before")
    with orlop.local.start() as first, orlop.local.start() as second:
        first.stop()
        assert os.environ["ORLOP_ENDPOINT"] == second.endpoint
    assert os.environ["ORLOP_ENDPOINT"] == "before" and "ORLOP_TOKEN" not in os.environ


def test_a_tilde_is_the_home_directory(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    orlop.local.Node("~/data").stop()
    assert (tmp_path / "data").is_dir() and not (tmp_path / "~").exists()


def test_programs_after_pip_install_target(tmp_path, monkeypatch):
    (info := tmp_path / "orlop_server-1.dist-info").mkdir()
    (info / "RECORD").write_text("../../bin/orlopd,,\n")
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/orlopd").touch(0o755)
    monkeypatch.syspath_prepend(tmp_path)
    assert orlop.local._program("orlopd") == str(tmp_path / "bin/orlopd")


def test_errors_name_the_cause(monkeypatch):
    with pytest.raises(TypeError, match="list of arguments"):
        orlop.local.start(options="--sandbox strict")
    with pytest.raises(RuntimeError, match="no-such-option"):
        orlop.local.start(options=["--no-such-option"])
    monkeypatch.setenv("PATH", "/nonexistent")
    with pytest.raises(FileNotFoundError, match="orlop_server"):
        orlop.local.start()


def test_fixture(tmp_path):
    (tmp_path / "test_a.py").write_text("import orlop\ndef test_a(orlop_node): orlop.Bucket('ais://a').create()")
    done = python("-m", "pytest", "--disable-plugin-autoload", "-p", "orlop._pytest", cwd=tmp_path)
    assert "1 passed" in done.stdout, done


def test_notebook():
    """Without its installation. tests/portable/test_files.py runs all of it in Jupyter."""
    cells = json.loads((ROOT / "examples/quickstart.ipynb").read_text())["cells"]
    code = ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"]
    done = python("-c", "\n".join(code[1:]))
    assert re.search(r"^(9\d|100) of 100 ", done.stdout, re.M), done

"""The wheel with all libraries inside, on a Python that has nothing else."""

import os
import subprocess
import sys
import zipfile

from lib.orlop import ROOT

READ = """
import sys, orlop
assert orlop.__file__.startswith(sys.prefix), orlop.__file__
print(orlop.Bucket(sys.argv[1], endpoint=sys.argv[2]).get("x").decode())
"""


def run(*command):
    p = subprocess.run([str(c) for c in command], capture_output=True, text=True, cwd="/")
    assert p.returncode == 0, (command, p.stdout, p.stderr)
    return p.stdout


def test_wheel(node, bucket, tmp_path):
    bucket.put("x", b"from a wheel")
    wheel = run(ROOT / "python/wheel", tmp_path).splitlines()[-1]
    modules = {str(path.relative_to(ROOT / "python")) for path in (ROOT / "python/orlop").rglob("*.py")}
    assert {name for name in zipfile.ZipFile(wheel).namelist() if name.endswith(".py")} == modules
    run(sys.executable, "-m", "venv", "--without-pip", tmp_path / "new")
    python = tmp_path / "new/bin/python"
    run(sys.executable, "-m", "pip", "--python", python, "install", "--quiet", "--no-index", wheel)
    assert run(python, "-c", READ, bucket.uri, node.url) == "from a wheel\n"


def test_missing_packages_are_named(tmp_path):
    configure = ["cmake", "-S", ROOT, "-B", tmp_path / "build", "-G", "Ninja"]
    no_libraries = {**os.environ, "PKG_CONFIG_LIBDIR": str(tmp_path), "PKG_CONFIG_PATH": ""}
    p = subprocess.run(configure, env=no_libraries, capture_output=True, text=True)
    assert p.returncode != 0 and "apt-get install libjansson-dev libxxhash-dev" in p.stderr

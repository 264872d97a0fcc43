"""./dev on a system without apt, the version, and the checks of a release. Nothing is built."""

import os
import re
import shutil
import subprocess

import pytest

from lib.orlop import ROOT

GIT = "git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false"


@pytest.fixture
def tree(tmp_path):
    shutil.copytree(ROOT / "dist", tmp_path / "dist")
    shutil.copytree(ROOT / "tests/demo", tmp_path / "tests/demo")
    for name in ("dev", ".python-version", "CMakeLists.txt", "pyproject.toml", ".gitattributes", ".gitignore"):
        shutil.copy(ROOT / name, tmp_path)
    return tmp_path


def sh(tree, command, status=0):
    done = subprocess.run(command, shell=True, cwd=tree, env={"PATH": os.environ["PATH"]}, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == status, done.stdout
    return done.stdout.strip()


def stand_in(path, script):
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def test_without_apt(tree):
    (tree / "bin").mkdir()
    for tool in ("bash", "dirname", "nproc", "realpath", "mkdir", "cat", "cksum", "cut", "id", "uname", "flock"):
        (tree / "bin" / tool).symlink_to(shutil.which(tool))
    dev = f"PATH={tree}/bin ./dev"
    assert "use Debian 12 or 13" in sh(tree, f"{dev} bench", 1)
    for command in ("demo", "package", "release"):
        assert "unknown option --port " in sh(tree, f"{dev} {command} --port", 1)
    for command in ("image", "package --all", "release --portable"):
        assert "requires a git checkout" in sh(tree, f"{dev} {command}", 1)
    assert "exec: name a command" in sh(tree, f"{dev} exec", 1)
    assert not (tree / "build").exists()
    assert re.search("(?s)no libraft.*no apt-get.*podman.*--portable", sh(tree, f"{dev} demo", 1))
    stand_in(tree / "bin/podman", 'echo "podman $*"')
    assert "requires micromamba" in sh(tree, f"{dev} demo --once", 1)
    stand_in(tree / "dist/toolchain", "true")
    tools = tree / "build/toolchain"
    assert re.search(f"podman run .* --volume {tree}:{tree} .*--volume {tools}:{tools} .* PATH={tools}/bin:.* ./dev demo --once$",
                     sh(tree, f"{dev} demo --once"))


@pytest.mark.parametrize("tool, script, required", [
    ("cc", "echo 12.2.0", "GCC 16"), ("cc", '[ "$1" = -dumpversion ] && echo 19.1.7', "Clang 22"), ("cc", "exit 127", "GCC 16"),
    ("cmake", "echo cmake version 3.31.6", "CMake 4.4"), ("python3", "echo Python 3.9.2", "Python 3.14"),
    ("cc", '[ "$1" = -dumpversion ] && echo 22.1.8', None), ("cmake", "echo cmake version 4.10.0", None)])
def test_an_old_tool_is_named(tree, tool, script, required):
    (tree / "bin").mkdir()
    for name in ("bash", "dirname", "nproc", "sort"):
        (tree / "bin" / name).symlink_to(shutil.which(name))
    current = {"pkg-config": "true", "cc": "echo 16.1.0", "cmake": "echo cmake version 4.4.0", "python3": "echo Python 3.14.0"}
    for name, text in (current | {tool: script}).items():
        stand_in(tree / "bin" / name, text)
    said = sh(tree, f"PATH={tree}/bin ./dev setup short", 1 if required else 0)
    assert not required or (required in said and "export PATH=$(dist/toolchain):$PATH" in said)


def test_portable_files_without_git(tree):
    stand_in(tree / "dist/portable/make", 'echo "time $SOURCE_DATE_EPOCH"; exit 3')
    os.utime(tree / "CMakeLists.txt", (1000, 1000))
    assert "time 1000" in sh(tree, "dist/package --portable", 3)


def test_version_and_release(tree):
    stand_in(tree / "dev", 'cd build/package/out/portable && echo 1 >"orlop-$("$OLDPWD/dist/version")-linux.tar.gz"')
    (tree / "build/package/out/portable").mkdir(parents=True)
    number = sh(tree, "dist/version").partition(".dev0")[0]
    (tree / "CHANGELOG.md").write_text(f"## {number}\n")
    commit = sh(tree, f"git init -q && git add . && {GIT} commit -qm first && git rev-parse HEAD")
    exported = "git archive HEAD | tar -xC build && build/dist/version"
    assert sh(tree, "dist/version") == sh(tree, exported) == f"{number}.dev0+g{commit[:8]}"
    assert sh(tree, "dist/version --time") == sh(tree, f"{exported} --time") == sh(tree, "git log -1 --format=%ct")
    assert f"the tag v{number}" in sh(tree, "dist/release --publish", 1)
    sh(tree, f"git tag v{number}")
    assert sh(tree, "dist/version") == sh(tree, exported) == number
    sh(tree, "dist/release --portable")
    out = tree / "build/releases" / number
    assert sh(out, "sha256sum -c SHA256SUMS").count(": OK") == len(os.listdir(out)) - 1 == 3
    assert "uncommitted" in sh(tree, "echo >>dev; dist/release --portable", 1)
    assert ".dev0" in sh(tree, "dist/version")

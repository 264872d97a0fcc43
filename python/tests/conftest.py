"""A node and a cluster for all tests, and buckets that are new for each. in_a_folder.py says how a file gets the cluster."""

import itertools
import multiprocessing
import os
import pathlib
import shutil
import socket
import subprocess
import sys

import pytest

import orlop

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests"))
from in_a_folder import Site  # noqa: E402

from lib.accounts import recommended_cluster  # noqa: E402
from lib.orlop import ROOT, Node, scratch  # noqa: E402

# Tests fork their ranks, and GNU OpenMP hangs in a child if the parent has started its threads.
assert "torch" not in sys.modules, "PyTorch reads these when it is imported"
os.environ.update(OMP_NUM_THREADS="1", MKL_NUM_THREADS="1")
# Otherwise each DataLoader worker imports PyTorch, which takes seconds.
multiprocessing.set_forkserver_preload(["orlop.torch", "pytest", "pyarrow.parquet", "torchdata.stateful_dataloader"])

_numbers = itertools.count()


def pytest_addoption(parser):
    parser.addoption("--long", action="store_true", help="test every framework with every kind of worker")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    """The files that use the cluster come last, because it also takes CPU time while it is idle.
    Of the files that mostly use the standalone node, only the tests with the cluster do."""
    files = {item.path.stem for item in items if "shared_site" in item.fixturenames} - {"test_deriving", "test_growth", "test_sides"}
    items.sort(key=lambda item: item.path.stem in files or "shared_site" in item.fixturenames)


@pytest.fixture(scope="session", autouse=True)
def cache(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("ORLOP_CACHE", str(tmp_path_factory.mktemp("cache")))
        yield


@pytest.fixture(scope="session")
def node():
    base = scratch("orlop-python-")  # in memory: thousands of small files are made
    with Node([base / "disk"]) as n:
        yield n
    shutil.rmtree(base)


@pytest.fixture
def bucket(node):
    b = orlop.Bucket(f"ais://b{next(_numbers)}", endpoint=node.url).create()
    yield b
    b.destroy()


@pytest.fixture
def with_versions(node, bucket):
    """For tests that expect no warning: freeze() warns of a bucket without versions."""
    from corpora import keep_versions

    keep_versions(node, bucket)


@pytest.fixture(scope="session")
def filled(node):
    """500 objects whose content follows from their names."""
    return _fill(orlop.Bucket("ais://filled", endpoint=node.url).create())


@pytest.fixture(scope="session")
def shared_site(tmp_path_factory):
    (keys := tmp_path_factory.mktemp("site") / "keys").touch(0o600)
    keys.write_text("ab" * 32)
    with recommended_cluster(faults=False, args=["--s3-seal-keys", keys]) as cluster:
        yield Site(cluster)


@pytest.fixture
def site(shared_site, monkeypatch):
    """The cluster. The environment has the endpoint and the token of its user."""
    for name, value in shared_site.user.variables().items():
        monkeypatch.setenv(name, value)
    return shared_site


@pytest.fixture(scope="session")
def filled_folder(shared_site):
    return _fill(shared_site.folder("filled")).whole


def _fill(b):
    for i in range(500):
        name = f"s{i:04d}"
        b.put(name, name.encode() * (i % 50 + 1))
    return b


@pytest.fixture
def silent():
    """The address of a server that takes connections and says nothing."""
    with socket.create_server(("127.0.0.1", 0)) as s:
        yield f"http://127.0.0.1:{s.getsockname()[1]}"


@pytest.fixture(scope="session")
def corpora(node):
    from corpora import build  # which requires pyarrow

    return build(orlop.Bucket("ais://corpora", endpoint=node.url).create())


@pytest.fixture(scope="session")
def earlier_corpora(node):
    """The same files, frozen with method 1."""
    from corpora import build

    return build(orlop.Bucket("ais://earlier", endpoint=node.url).create(), method=1)


@pytest.fixture
def small_tasks(monkeypatch):
    monkeypatch.setattr("orlop._tokens._tokenizing.TASK_BYTES", 1)


@pytest.fixture(scope="session")
def in_release_0_6(node, tmp_path_factory):
    return _in_release("d874a0df", node, tmp_path_factory.mktemp("released"))


@pytest.fixture(scope="session")
def in_release_0_8(node, tmp_path_factory):
    return _in_release("7f305760", node, tmp_path_factory.mktemp("released"))


def _in_release(commit, node, folder):
    """Runs a program with the Python files of a release and today's C extension, and returns its output."""
    archive = subprocess.run(["git", "-C", ROOT, "archive", f"{commit}:python", "orlop"], capture_output=True)
    if archive.returncode:
        pytest.skip(f"this clone has no history with the commit {commit}")
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
    shutil.copy(orlop._core.__file__, folder / "orlop")

    def run(program, *arguments):
        program = f"import orlop, sys; assert orlop.__file__.startswith({str(folder)!r})\n{program}"
        environment = {**os.environ, "PYTHONPATH": str(folder), "ORLOP_ENDPOINT": node.url}
        return subprocess.run([sys.executable, "-c", program, *arguments], env=environment, stdout=subprocess.PIPE, check=True).stdout

    return run

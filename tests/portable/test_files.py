"""The archive and the wheels of `./dev package --portable`, as their users get them.

TORCH_PYTHON names a Python that has PyTorch. By default one is installed."""

import os
import pathlib
import platform
import re
import subprocess
import tarfile
import tempfile
import zipfile

import pytest

from lib.orlop import ROOT

FILES = ROOT / os.environ.get("RELEASE_FILES", "build/package/out/portable")
CPU = platform.machine()
ARCH, CONDA_ARCH = {"x86_64": ("amd64", "64"), "aarch64": ("arm64", "aarch64")}[CPU]
# Runs a program of the archive as `nobody`, with Linux 4.18's calls, in a root that has only glibc 2.28.
# Tests run as root, so their temporary files are handed over first.
WRAPPER = """#!/bin/sh
chown -R 65534:65534 {work}/tmp 2>/dev/null
exec unshare --mount sh -ec '
  for dir in /proc /dev /sys {work}/tmp; do mkdir -p {work}/root$dir; mount --rbind $dir {work}/root$dir; done
  exec {old_kernel} unshare --root={work}/root --wd=/ --setgid 65534 --setuid 65534 "$@"' - /opt/bin/{name} "$@"
"""


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, **options)
    if done.returncode == 77:
        pytest.skip(done.stderr)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]
    return done.stdout.strip()


@pytest.fixture(scope="module")
def old_system():
    if os.geteuid() != 0:
        pytest.skip("changing the root directory requires root")
    conda = pathlib.Path(run(ROOT / "tests/lib/conda", "glibc", f"sysroot_linux-{CONDA_ARCH}=2.28")).parent
    (archive,) = FILES.glob(f"*-linux-{ARCH}.tar.gz")
    with tempfile.TemporaryDirectory(prefix="orlop-old-") as name:
        work = pathlib.Path(name)
        for folder in ("tmp", "root/lib64", "root/opt", "root/etc"):
            (work / folder).mkdir(parents=True)
        run("cp", "-a", *conda.glob(f"{CPU}-conda-linux-gnu/sysroot/lib64/*.so*"), work / "root/lib64")
        (work / "root/lib").symlink_to("lib64")
        (work / "root/etc/hosts").write_text("127.0.0.1 localhost\n")
        assert (work / "root/lib64/libc-2.28.so").exists()
        run("tar", "-xf", archive, "--strip-components=1", "-C", work / "root/opt")
        for program in os.listdir(work / "root/opt/bin"):
            (work / program).write_text(WRAPPER.format(work=work, name=program, old_kernel=ROOT / "tests/lib/old-kernel"))
            (work / program).chmod(0o755)
        yield work


@pytest.mark.parametrize("program", ["orlopd", "orlop", "orlop-mount"])
def test_programs_start(old_system, program):
    version = run(old_system / program, "--version").split()[1]
    assert (FILES / f"orlop-{version}-linux-{ARCH}.tar.gz").exists()


def test_everything_has_openssl_3_5():
    def versions(data):
        return set(re.findall(rb"OpenSSL (3\.\d+)\.\d+ +\d+ [A-Z][a-z]+ 20", data))

    with tarfile.open(next(FILES.glob(f"*-linux-{ARCH}.tar.gz"))) as archive:
        assert versions(b"".join(archive.extractfile(m).read() for m in archive if m.isfile())) == {b"3.5"}
    wheels = [zipfile.ZipFile(path) for path in FILES.glob(f"*_{CPU}.whl")]
    assert [versions(b"".join(map(wheel.read, wheel.namelist()))) for wheel in wheels] == [{b"3.5"}] * 2


# One of these files runs `cat` as an ETL, which the old system lacks. The other injects faults, which the archive cannot do.
S3_TESTS = "s3/run --ignore=test_effects.py --ignore=test_former_names.py"


@pytest.mark.parametrize("script", ["compat/run", S3_TESTS, "cluster/restart", "cluster/shards", "matrix/run node-lost"])
def test_suite_on_old_system(old_system, script):
    env = {"PATH": os.environ["PATH"], "ORLOPD": str(old_system / "orlopd"), "TMPDIR": str(old_system / "tmp")}
    print(run(*f"tests/{script}".split(), cwd=ROOT, env=env).splitlines()[-1])


def environment(python, folder, *packages):
    run(python, "-m", "venv", folder / "env")
    run(folder / "env/bin/pip", "install", "--quiet", *packages)
    return folder / "env/bin"


@pytest.mark.parametrize("client", ["wheel", "git"])
def test_oldest_python(tmp_path, client):
    python = run(ROOT / "tests/lib/python")
    source = FILES.glob(f"orlop-*_{CPU}.whl") if client == "wheel" else [f"git+{ROOT.as_uri()}"]
    programs = environment(python, tmp_path, "pytest", *source, *FILES.glob(f"orlop_server-*_{CPU}.whl"))
    (tmp_path / "test_a.py").write_text("""import orlop
def test_a(orlop_node):
    bucket = orlop.Bucket("ais://a").create()
    bucket.put("o", bytearray(b"12" * 50_000))
    assert [bytes(memoryview(s)) for s in bucket.epoch(["o"])] == [b"12" * 50_000]
""")
    assert "1 passed" in run(programs / "pytest", cwd=tmp_path)
    assert "orlop-mount" in run(programs / "orlop-mount", "--version")


def test_notebook(tmp_path):
    python = os.environ.get("TORCH_PYTHON") or run(ROOT / "python/tests/environment")
    programs = environment(python, tmp_path, "nbclient", "ipykernel")
    # The new environment borrows all packages except Orlop's, so that PyTorch is not downloaded again.
    theirs, ours = (pathlib.Path(run(p, "-c", "import site; print(site.getsitepackages()[0])"))
                    for p in (python, programs / "python"))
    (tmp_path / "borrowed").mkdir()
    for package in theirs.iterdir():
        if "orlop" not in package.name:
            (tmp_path / "borrowed" / package.name).symlink_to(package)
    (ours / "borrowed.pth").write_text(str(tmp_path / "borrowed"))
    run("cp", ROOT / "examples/quickstart.ipynb", *FILES.glob("*.whl"), tmp_path)
    run(programs / "jupyter-execute", "--inplace", "quickstart.ipynb", cwd=tmp_path)
    assert re.search(r'"(9\d|100) of 100 ', (tmp_path / "quickstart.ipynb").read_text())
    assert (ours / "orlop/_core.abi3.so").exists()

"""The arm64 archive and wheel under a kernel with pages of 16 KiB: four nodes with TLS, a gateway with a cache, and the mount.

QEMU emulates every instruction, so this says nothing about speed."""

import hashlib
import os
import pathlib
import random
import re
import shutil
import subprocess
import tempfile
import zipfile

import pytest

from lib.node import ROOT, make_cert, until
from lib.qemu import LARGE_PAGES, PATIENCE, Guest

FILES = ROOT / os.environ.get("RELEASE_FILES", "build/package/out/portable")
SIZES = (0, 1, 4095, 4097, 16383, 16385, 40_000, 300_001, (1 << 20) + 4096, (5 << 20) + 12345)
DATA = {f"f{size}": random.Random(size).randbytes(size) for size in SIZES}
BUCKETS = {"copies": "3", "slices": "2+1", "encrypted": "3", "encrypted-slices": "2+1"}
NODE, GATEWAY, TRACE = "https://127.0.0.1:8081", "http://127.0.0.1:8080", "/sys/kernel/tracing"
LOADER = """
import hashlib, io, os, sys, tarfile, orlop
b, names = orlop.Bucket(sys.argv[1]), sorted(os.listdir("/data"))
data = {name: open("/data/" + name, "rb").read() for name in names}
for name in names:
    b.put("python/" + name, data[name])
    assert b.get("python/" + name) == data[name], name
assert [bytes(x) for x in b.get_many(names)] == list(data.values())
with tarfile.open(fileobj=(shard := io.BytesIO()), mode="w") as tar:
    for name in names:
        tar.add("/data/" + name, name)
b.put("shard.tar", shard.getvalue())
assert [bytes(x) for x in b.get_many([("shard.tar", name) for name in reversed(names)])] == list(data.values())[::-1]
for sample in b.epoch(names, seed=1):
    print(hashlib.md5(sample).hexdigest(), "", sample.name)
"""


def assert_all_data(md5sums):
    assert {name: md5 for md5, name in map(str.split, md5sums.splitlines())} == {n: hashlib.md5(d).hexdigest() for n, d in DATA.items()}


def assert_folder(guest, folder):
    assert_all_data(guest.run(f"(cd {folder} && md5sum f*)"))


def install(root):
    (root / "data").mkdir(parents=True)
    for name, data in DATA.items():
        (root / "data" / name).write_bytes(data)
    (archive,) = FILES.glob("*-linux-arm64.tar.gz")
    subprocess.run(["tar", "-xf", archive, "--strip-components=1", "-C", root], check=True)
    (wheel,) = FILES.glob("orlop-*_aarch64.whl")
    zipfile.ZipFile(wheel).extractall(root / "python")
    subprocess.run([ROOT / "dist/unpack-debian", LARGE_PAGES.root, LARGE_PAGES.arch, *LARGE_PAGES.packages], check=True)
    conda = subprocess.check_output([ROOT / "tests/lib/conda", "python-arm64", "--platform=linux-aarch64", "--no-pyc", "python=3.14"], text=True)
    for folder in ("bin", "lib"):
        shutil.copytree(pathlib.Path(conda.strip()).with_name(folder), root / "opt" / folder, symlinks=True)
    (root / "lib/ld-linux-aarch64.so.1").symlink_to("aarch64-linux-gnu/ld-linux-aarch64.so.1")
    (root / "python/loader.py").write_text(LOADER)
    (root / "seal-keys").write_text(random.Random(1).randbytes(32).hex() + "\n")
    (root / "seal-keys").chmod(0o600)
    make_cert(root)


def start(guest, name, options):
    def is_ready():
        log = guest.run(f"cat /tmp/{name}.log")
        assert "has exited" not in log, log
        return "\nready " in log

    guest.run(f": >/tmp/{name}.log; ({{ orlopd {options}; echo it has exited; }} >/tmp/{name}.log 2>&1 &)")
    until(name, is_ready, PATIENCE, every=1)


def start_node(guest, i, options=""):
    start(guest, f"node{i}", f"--listen 127.0.0.1:808{i} --cluster-listen 127.0.0.1:908{i} --tls-cert /cert.pem --tls-key /key.pem "
          f"--s3-seal-keys /seal-keys --loops 1 --memory 256MiB {options} /disk/node{i}")


def stop_all(guest):
    guest.run("killall orlopd; while pidof orlopd >/dev/null; do sleep 1; done")


@pytest.fixture(scope="module")
def guest():
    with tempfile.TemporaryDirectory(prefix="orlop-qemu-", dir="/var/tmp") as name:
        install(pathlib.Path(name, "root"))
        with Guest(pathlib.Path(name), [], [], [], LARGE_PAGES) as g:
            g.run(f"export ORLOP_ENDPOINT={NODE} ORLOP_CA_FILE=/cert.pem PATH=$PATH:/opt/bin PYTHONPATH=/python HOME=/tmp")
            g.run(f"mount -t tracefs tracefs {TRACE}")
            start_node(g, 1, "--init")
            for i in (2, 3, 4):
                start_node(g, i, "--join $(orlop cluster token 2>/dev/null)")
            g.run("orlop cluster rebalance status --wait")
            for bucket, redundancy in BUCKETS.items():
                g.run(f"orlop bucket create ais://{bucket} -p redundancy={redundancy}")
                if bucket.startswith("encrypted"):
                    g.run(f"orlop bucket settings set ais://{bucket} encryption on")
                g.run(f"orlop sync /data ais://{bucket}")
            yield g


def test_the_pages_have_16_kib(guest):
    print(guest.run("uname -rm"))
    assert guest.run("python3 -c 'import mmap; print(mmap.PAGESIZE)'") == "16384\n"


@pytest.mark.parametrize("bucket", BUCKETS)
def test_uncached_data_is_read_directly(guest, bucket):
    guest.run(f"sync; echo 3 >/proc/sys/vm/drop_caches; : >{TRACE}/trace; echo 1 >{TRACE}/events/iomap/iomap_dio_rw_begin/enable")
    guest.run(f"orlop sync ais://{bucket} /tmp/{bucket}")
    trace = guest.run(f"echo 0 >{TRACE}/events/iomap/iomap_dio_rw_begin/enable; grep -v WRITE {TRACE}/trace")
    assert_folder(guest, f"/tmp/{bucket}")
    assert sum(int(length, 16) for length in re.findall(r" length (0x\w+)", trace)) >= max(SIZES), trace


@pytest.mark.parametrize("bucket", BUCKETS)
def test_liborlop(guest, bucket):
    assert_all_data(guest.run(f"python3 /python/loader.py ais://{bucket}"))


def test_gateway_with_a_cache(guest):
    def bytes_from_disks():
        return int(guest.run("awk '/^read_bytes/ { print $2 }' /proc/$(pidof orlopd | tr ' ' '\\n' | sort -n | tail -1)/io"))

    start(guest, "gateway", f"--role gateway --endpoint {NODE} --ca-file /cert.pem --cache /disk/cache --loops 1")
    for bucket in BUCKETS:
        guest.run(f"ORLOP_ENDPOINT={GATEWAY} orlop sync /data ais://{bucket}/gateway")
        guest.run(f"ORLOP_ENDPOINT={GATEWAY} orlop gateway warm ais://{bucket}/gateway/")
        guest.run("sync; echo 3 >/proc/sys/vm/drop_caches")
        before = bytes_from_disks()
        guest.run(f"ORLOP_ENDPOINT={GATEWAY} orlop sync ais://{bucket}/gateway /tmp/cached-{bucket}")
        assert_folder(guest, f"/tmp/cached-{bucket}")
        assert bytes_from_disks() - before >= max(SIZES)


@pytest.mark.parametrize("bucket", BUCKETS)
def test_mount(guest, bucket):
    guest.run(f"mkdir -p /mnt /disk/scratch && orlop mount ais://{bucket} /mnt --scratch /disk/scratch")
    assert_folder(guest, "/mnt")
    guest.run("cp -r /data /mnt/mounted && head -c 5000 /data/f300001 >/mnt/mounted/f300001 && tail -c +5001 /data/f300001 >>/mnt/mounted/f300001")
    mapped = "import mmap; f = open('/mnt/f300001'); assert mmap.mmap(f.fileno(), 0, prot=1)[:] == open('/data/f300001', 'rb').read()"
    guest.run(f'python3 -c "{mapped}" && umount /mnt && orlop sync ais://{bucket}/mounted /tmp/mounted-{bucket}')
    assert_folder(guest, f"/tmp/mounted-{bucket}")


def test_restart_and_rebuilt_slices(guest):
    stop_all(guest)
    assert guest.run("grep -h -E '^ERROR| crashed: ' /tmp/*.log || true") == ""
    for i in (1, 2, 3, 4):
        guest.run(f"orlop fsck /disk/node{i}")
    guest.run("echo 3 >/proc/sys/vm/drop_caches")
    for i in (1, 2, 3):
        start_node(guest, i)
    for bucket in BUCKETS:
        guest.run(f"orlop sync ais://{bucket}/python /tmp/degraded-{bucket}")
        assert_folder(guest, f"/tmp/degraded-{bucket}")

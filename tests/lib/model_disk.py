"""ext4 on a model disk, whose reads can be logged, delayed and held. Any number of reads can overlap,
as on NVMe or a cloud volume. It requires root, libfuse3-dev and a loop device."""

from __future__ import annotations

import contextlib
import io
import json
import os
import pathlib
import random
import subprocess
import tarfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from lib.orlop import Follower, until

MIB, SAMPLE = 1 << 20, 110 << 10
SOURCE = r"""
#define FUSE_USE_VERSION 31
#include <fuse3/fuse.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>
static int image, folder;
static _Atomic long passed;
static long setting(const char *name) /* the size of a file, or -1 */
{
        struct stat s;
        return fstatat(folder, name, &s, 0) == 0 ? s.st_size : -1;
}
static int get(const char *path, char *p, size_t n, off_t at, struct fuse_file_info *f)
{
        struct timespec t;
        int log = openat(folder, "log", O_WRONLY | O_APPEND);
        if (log >= 0) {
                long before = lseek(log, 0, SEEK_END) == 0 ? (passed = n, 0) : (passed += n) - n;
                clock_gettime(CLOCK_MONOTONIC, &t);
                dprintf(log, "%f %zu\n", t.tv_sec + t.tv_nsec / 1e9, n);
                close(log);
                usleep(setting("delay") > 0 ? setting("delay") : 30000);
                for (long i = 0, after; i < 4000 && (after = setting("hold")) >= 0 && before >= after; i++)
                        usleep(30000);
        }
        return pread(image, p, n, at);
}
static int put(const char *path, const char *p, size_t n, off_t at, struct fuse_file_info *f)
{
        return pwrite(image, p, n, at);
}
static int describe(const char *path, struct stat *s, struct fuse_file_info *f)
{
        fstat(image, s);
        if (!path[1])
                s->st_mode = S_IFDIR | 0700;
        return 0;
}
static void *init(struct fuse_conn_info *c, struct fuse_config *config)
{
        c->max_background = c->congestion_threshold = 256;
        return NULL;
}
int main(void)
{
        struct fuse_operations ops = { .getattr = describe, .read = get, .write = put, .init = init };
        char *args[] = { "disk", "-f", "-omax_threads=256", "fuse" };
        folder = open(".", O_RDONLY);
        image = open("image", O_RDWR);
        return fuse_main(4, args, &ops, NULL);
}
"""


class ModelDisk:
    READ_S = 0.03

    def __init__(self, folder: pathlib.Path, stack: contextlib.ExitStack):
        def run(*words: str, text: str = "") -> str:
            return subprocess.check_output(words, cwd=folder, input=text, text=True).strip()

        self.folder, self.path = folder, folder / "fs"
        run("cc", "-D_FILE_OFFSET_BITS=64", "-xc", "-", "-lfuse3", "-o", "disk", text=SOURCE)
        run("sh", "-c", "truncate -s 8G image && mkfs.ext4 -q -E lazy_itable_init=0 image && mkdir fuse fs")
        server = subprocess.Popen([folder / "disk"], cwd=folder, stderr=subprocess.DEVNULL)
        stack.callback(server.kill)
        until("the model disk", (folder / "fuse/disk").exists)
        stack.callback(run, "umount", "--lazy", "fuse")
        device = run("losetup", "-f", "--show", "--direct-io=on", "fuse/disk")
        stack.callback(run, "losetup", "-d", device)
        stack.callback(run, "blockdev", "--setra", run("blockdev", "--getra", device), device)
        run("blockdev", "--setra", "256", device)  # the kernel's default
        run("mount", "-o", "noatime", device, "fs")
        stack.callback(run, "umount", "fs")

    def evict(self) -> None:
        subprocess.run(["sync", "-f", self.path], check=True)
        for file in self.path.rglob("*"):
            if not file.is_file() or ("orlop" in file.relative_to(self.path).parts and "content" not in file.parts):
                continue
            with contextlib.suppress(FileNotFoundError), file.open("rb") as f:
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    @contextlib.contextmanager
    def _file(self, name: str, size: int) -> Iterator[None]:
        (self.folder / name).write_bytes(bytes(size))
        try:
            yield
        finally:
            (self.folder / name).unlink()

    @contextlib.contextmanager
    def watched(self, read_s: float = READ_S) -> Iterator[None]:
        """Reads are logged, and take so many seconds."""
        with self._file("delay", round(read_s * 1e6)), self._file("log", 0):
            yield

    def held(self, after: int) -> contextlib.AbstractContextManager[None]:
        """Once so many bytes were read within watched(), no further read ends."""
        return self._file("hold", after)

    def reads(self) -> list[tuple[float, int]]:
        """When each read began, and its size."""
        rows = [line.split() for line in (self.folder / "log").read_text().splitlines()]
        return sorted((float(began), int(size)) for began, size in rows)

    def bytes_read(self) -> int:
        return sum(size for _, size in self.reads())


class Store:
    """The bucket "data" of a server with the native API."""

    objects, batches = "/v1/objects/data/", "/v1/ml/moss/data?provider=ais"

    def __init__(self, port: int, props: dict[str, object] | None = None):
        self.port, self.props = port, props

    def request(self, method: str, path: str, body: str | bytes | None = None, **headers: str) -> bytes:
        with Follower(self.port, 200) as w:
            return w.expect(w.request(method, path, body, headers), 200, 206)[2]

    def create_bucket(self) -> None:
        self.request("POST", "/v1/buckets/data?provider=ais", json.dumps({"action": "create-bck", "value": self.props}))

    def index_shards(self) -> None:
        """Orlop indexes a shard at its first read."""


def uncached_work(disk: ModelDisk, store: Store) -> dict[str, Callable[[], int]]:
    """Fills the store, and returns requests whose data is not in memory. Each checks its response and
    returns the size. The metadata is in memory, and the table and the shard are open."""
    rng = random.Random(1)
    members, shard = {f"m{i}": rng.randbytes(SAMPLE) for i in range(200)}, io.BytesIO()
    with tarfile.open(fileobj=shard, mode="w") as tar:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    large = rng.randbytes(64 * MIB)
    objects = {"shard.tar": shard.getvalue(), "table": large, "model": large, "clip": large[:MIB],
               **{f"sample{i}": rng.randbytes(SAMPLE) for i in range(32)}}

    def get(name: str) -> int:
        assert store.request("GET", store.objects + name) == objects[name]
        return len(objects[name])

    def get_range(at: int) -> int:
        assert store.request("GET", store.objects + "table", Range=f"bytes={at}-{at + SAMPLE - 1}") == large[at:at + SAMPLE]
        return SAMPLE

    def ranges() -> int:
        with ThreadPoolExecutor(16) as pool:
            return sum(pool.map(get_range, [i * 3 * MIB + rng.randrange(MIB) for i in range(1, 17)]))

    def batch(names: list[str]) -> int:
        items = [{"objname": "shard.tar", "archpath": n} if n in members else {"objname": n} for n in names]
        body = store.request("GET", store.batches, json.dumps({"in": items, "strm": True}))
        with tarfile.open(fileobj=io.BytesIO(body)) as tar:
            assert [body[m.offset_data:m.offset_data + m.size] for m in tar] == [(members | objects)[n] for n in names]
        return len(names) * SAMPLE

    store.create_bucket()
    for name, data in objects.items():
        store.request("PUT", store.objects + name, data)
    get_range(0)
    work: dict[str, Callable[[], int]] = {}
    if store.batches:
        store.index_shards()
        batch(["m0"])
        work = {"batch of 32 samples": lambda: batch([f"sample{i}" for i in range(32)]),
                "batch of 32 members": lambda: batch(rng.sample(list(members)[40::2], 32))}
    disk.evict()
    return {"16 ranges of one object": ranges, **work, "GET of 1 MiB": lambda: get("clip"), "GET of 64 MiB": lambda: get("model")}

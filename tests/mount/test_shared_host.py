"""Mounts that share a host and run for a long time, as the volumes of pods do. These tests need root."""

import contextlib
import fcntl
import hashlib
import io
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import threading
import zipfile

import pytest

from lib import tokens
from lib.mounts import ENV, PIDS, append, in_parallel, mounted, outcome, require_fuse
from lib.node import BINARY, Node, make_cert, until

MIB = 1 << 20
DATA = memoryview(random.Random(1).randbytes(MIB + 1) * 80)
SECRET = "a-secret-of-the-tests-that-is-long-enough"

require_fuse()
pytestmark = pytest.mark.same_user


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        started.wire().expect(started.wire().create_bucket("b"))
        yield started


@contextlib.contextmanager
def attached(*words):
    subprocess.run(["mount", *words], check=True)
    try:
        yield words[-1]
    finally:
        subprocess.run(["umount", words[-1]], check=True)


@pytest.fixture
def disk(tmp_path):
    with attached("-t", "tmpfs", "-o", "size=10g", "none", tmp_path):
        yield tmp_path


def limited(node, disk, *options, status=0):
    return mounted(node.url, "b", f"--scratch={disk}", "--scratch-limit=64MiB", *options, status=status)


def used(disk):
    return shutil.disk_usage(disk).used


def digest(data):
    return hashlib.sha1(data).hexdigest()


def stored(node, name):
    wire = node.wire(120)
    return digest(wire.expect(wire.get("b", name))[2])


def write(file, data, disk):
    """Returns the largest use of the disk."""
    peak = 0
    for start in range(0, len(data), MIB):
        file.write(data[start : start + MIB])
        peak = max(peak, used(disk))
    return peak


def kill(at):
    os.kill(PIDS[at], signal.SIGKILL)
    os.waitid(os.P_PID, PIDS[at], os.WEXITED | os.WNOWAIT)


def test_a_full_disk_does_not_replace_an_object_without_a_limit(folder_user, bucket, tmp_path):
    folder_user.orlop("put", "-", f"ais://{bucket}/team/model.h5", stdin="old")
    with attached("-t", "tmpfs", "-o", "size=32m", "none", tmp_path), \
            mounted(folder_user.env()["ORLOP_ENDPOINT"], f"{bucket}/team", f"--scratch={tmp_path}", env=folder_user.env()) as at:
        with open(at / "model.h5", "w+b", buffering=0) as f:
            write(f, DATA[: 48 * MIB], tmp_path)
            assert outcome(os.pwrite, f.fileno(), b"index", 9 * MIB) == "ENOSPC"
            assert outcome(f.close) == "ENOSPC"
    assert folder_user.orlop("cat", f"ais://{bucket}/team/model.h5").stdout == "old"


def test_mounts_take_turns(node, disk):
    """The limit cannot hold the first two parts of each file."""
    opened = threading.Barrier(5)

    def run(own):
        with limited(node, disk) as at, open(at / f"rank{own}", "wb", buffering=0) as f:
            opened.wait(120)
            write(f, DATA[own : 18 * MIB], disk)

    in_parallel(run, range(5))
    assert [stored(node, f"rank{i}") for i in range(5)] == [digest(DATA[i : 18 * MIB]) for i in range(5)]


def test_an_idle_mount_frees_its_sent_parts_for_another(node, disk):
    with limited(node, disk) as a, limited(node, disk) as b, open(a / "idle", "wb", buffering=0) as f:
        write(f, DATA[: 30 * MIB], disk)
        with open(b / "busy", "wb", buffering=0) as g:
            write(g, DATA[: 6 * MIB], disk)
            until("a part is freed", lambda: used(disk) == 28 * MIB)
            os.unlink(g.name)  # so that it keeps all its data
            write(g, DATA[: 43 * MIB], disk)  # fits only without the newest part of the idle file
            assert used(disk) == 63 * MIB
    assert stored(node, "idle") == digest(DATA[: 30 * MIB])


def test_a_mount_that_holds_the_limit_blocks_nobody(node, disk):
    with limited(node, disk) as a, limited(node, disk, "--wait=1s") as b, open(a / "hog", "w+b", buffering=0) as hog:
        write(hog, DATA[: 24 * MIB], disk)
        os.unlink(hog.name)  # so its sent parts cannot come back
        write(hog, DATA[24 * MIB : 64 * MIB], disk)
        with open(b / "other", "wb", buffering=0) as f:
            assert write(f, DATA[: 40 * MIB], disk) <= (64 + 32) * MIB
        os.posix_fadvise(hog.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        assert digest(os.pread(hog.fileno(), 24 * MIB, 0)) == digest(DATA[: 24 * MIB])
        assert outcome(hog.write, b"x") == "ENOSPC"
    assert stored(node, "other") == digest(DATA[: 40 * MIB])


def test_an_archive_is_written_below_the_reserve(node, disk):
    """zipfile returns to the header of each member, and so changes every part after it was sent."""
    with mounted(node.url, "b", f"--scratch={disk}", "--scratch-reserve=100%") as at:
        with zipfile.ZipFile(at / "a.zip", "w") as archive:
            for i in range(25):
                archive.writestr(str(i), DATA[i : 3 * MIB])
                assert used(disk) <= 64 * MIB
            assert node.wire().head("b", "a.zip")[0] == 404
    with mounted(node.url, "b") as at, zipfile.ZipFile(at / "a.zip") as archive:
        assert len(archive.namelist()) == 25 and archive.testzip() is None


@pytest.mark.parametrize("way", ["fsync", "gaps", "read"])
def test_other_orders_of_writing_exceed_the_limit_too(node, disk, way):
    want = bytearray(70 * MIB)
    with limited(node, disk) as at, open(at / way, "w+b", buffering=0) as f:
        for i in range(70):
            start, end = i * MIB + (way == "gaps"), (i + 1) * MIB
            want[start:end] = DATA[start:end]
            os.pwrite(f.fileno(), DATA[start:end], start)
            os.pwrite(f.fileno(), bytes([i]), 0)
            want[0] = i
            if (way, i) == ("fsync", 1):
                os.fsync(f)
            if (way, i) == ("read", 66):
                os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                assert os.pread(f.fileno(), 9, 9 * MIB) == want[9 * MIB :][:9]
            assert used(disk) <= 64 * MIB
    assert stored(node, way) == digest(want)


def write_in_turn(node, at, disk, stack):
    """Overwrites two objects, with less space than their first parts require. Returns the open files."""
    hog = stack.enter_context(open(at / "hog", "w+b", buffering=0))
    os.unlink(hog.name)
    write(hog, DATA[: 53 * MIB], disk)
    for name in "ab":
        node.wire().put("b", name, b"old")
    files = [stack.enter_context(open(at / name, "wb", buffering=0)) for name in "ab"]
    for turn in range(20):
        for file, size in zip(files, (1_000_000, 200_000), strict=True):
            assert write(file, DATA[turn * size :][:size], disk) <= 64 * MIB
    assert stored(node, "a") == stored(node, "b") == digest(b"old")
    return files


def test_short_space_replaces_no_object_early(node, disk, capfd):
    with limited(node, disk) as at, contextlib.ExitStack() as stack:
        first, _ = write_in_turn(node, at, disk, stack)
        os.posix_fadvise(first.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        assert outcome(lambda: len((at / "a").read_bytes())) in ("ENOSPC", "EIO")
        assert "until its writer closes" in capfd.readouterr().err
        assert stored(node, "a") == digest(b"old")
    assert [stored(node, name) for name in "ab"] == [digest(DATA[:20_000_000]), digest(DATA[:4_000_000])]


def test_a_mount_that_is_killed_while_space_is_short_keeps_the_old_objects(node, disk):
    with limited(node, disk, status=-signal.SIGKILL) as at, contextlib.ExitStack() as stack:
        write_in_turn(node, at, disk, stack)
        kill(at)
        assert outcome(stack.close) == "ENOTCONN"
    assert stored(node, "a") == stored(node, "b") == digest(b"old")
    assert used(disk) == 0


@contextlib.contextmanager
def crowded(user, bucket, disk, mib, status=0):
    """A user's mount, in which a deleted file holds so much of the limit of 64 MiB."""
    token = disk / "token"
    token.write_text(user.token)
    options = f"--token-file={token}", f"--ca-file={user.ca_file}", f"--scratch={disk}", "--scratch-limit=64MiB"
    with mounted(user.env()["ORLOP_ENDPOINT"], f"{bucket}/team", *options, status=status) as at:
        hog = open(at / "hog", "w+b", buffering=0)
        try:
            os.unlink(hog.name)
            write(hog, DATA[: mib * MIB], disk)
            yield at
        finally:
            outcome(hog.close)


def fetched(user, bucket, name):
    wire = user.folder_wire()
    return wire.expect(wire.get(bucket, name))[2]


def members(data):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return [digest(archive.read(name)) for name in archive.namelist()]


def write_zip(path, parts, stack):
    archive = stack.enter_context(zipfile.ZipFile(path, "w"))
    for i, data in enumerate(parts):
        archive.writestr(str(i), data)


def test_a_zip_replaces_its_object_only_when_it_is_closed(folder_user, bucket, disk):
    """The second header is in the second part, which is the oldest part that could be freed."""
    parts = DATA[: 9 * MIB], DATA[1 : 25 * MIB], b"end"
    folder_user.folder_wire().put(bucket, "a.zip", b"old")
    with crowded(folder_user, bucket, disk, 30, -signal.SIGKILL) as at, contextlib.ExitStack() as stack:
        write_zip(at / "a.zip", parts, stack)
        assert digest(fetched(folder_user, bucket, "a.zip")) == digest(b"old")
        stack.close()
        write_zip(at / "a.zip", (parts[0], parts[1][1:]), stack)
        kill(at)
        assert outcome(stack.close) == "ENOTCONN"
    assert members(fetched(folder_user, bucket, "a.zip")) == list(map(digest, parts))


def test_a_zip_is_sent_in_shorter_parts(admin, folder_user, bucket, disk):
    """Each member is larger than the free space, which is less than one part."""
    parts = DATA[: 5 * MIB], DATA[1 : 5 * MIB]
    with crowded(folder_user, bucket, disk, 60) as at, contextlib.ExitStack() as stack:
        for name, redundancy in ("copies", "3"), ("slices", "2+1"):
            admin.orlop("bucket", "props", "set", f"ais://{bucket}", f"redundancy={redundancy}")
            folder_user.folder_wire().put(bucket, name, b"old")
            write_zip(at / name, parts, stack)
            assert digest(fetched(folder_user, bucket, name)) == digest(b"old")
            stack.close()
            assert members(fetched(folder_user, bucket, name)) == list(map(digest, parts))


def write_until_freed(file, disk):
    """Beside a deleted file of 30 MiB, the part from 8 to 16 MiB leaves the scratch space."""
    write(file, DATA[: 24 * MIB], disk)
    until("a part is freed", lambda: used(disk) < (30 + 17) * MIB)
    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def test_a_return_to_a_freed_part_replaces_no_data(node, disk, capfd):
    wire = node.wire()
    wire.put("b", "old", b"old")
    wire.put("b", "empty", b"")
    with limited(node, disk) as at, open(at / "hog", "w+b", buffering=0) as hog:
        os.unlink(hog.name)
        write(hog, DATA[: 30 * MIB], disk)
        for call, *args in (os.pwrite, b"x", 9 * MIB), (os.pread, 1, 9 * MIB), (os.ftruncate, 9 * MIB):
            with open(at / "old", "w+b", buffering=0) as f:
                write_until_freed(f, disk)
                assert outcome(os.unlink, f.name) == "ENOSPC"
                assert outcome(call, f.fileno(), *args) in ("ENOSPC", "EIO")
                assert outcome(f.close) == "ENOSPC"
            assert "under a new name" in capfd.readouterr().err
            assert stored(node, "old") == digest(b"old")
            until("the release", lambda: used(disk) == 30 * MIB)
        with open(at / "contested", "wb", buffering=0) as f:
            write_until_freed(f, disk)
            wire.put("b", "contested", b"theirs")
            assert outcome(os.pwrite, f.fileno(), b"x", 9 * MIB) == outcome(f.close) == "ESTALE"
        until("the release", lambda: used(disk) == 30 * MIB)
        with open(at / "empty", "wb", buffering=0) as f:
            write_until_freed(f, disk)
            f.truncate(9 * MIB)
    assert [stored(node, "contested"), stored(node, "empty")] == [digest(b"theirs"), digest(DATA[: 9 * MIB])]


@pytest.mark.parametrize("step", ["delete", "rename", "overwrite"])
def test_an_open_file_above_the_limit_can_be_deleted_or_replaced(node, disk, capfd, step):
    node.wire().put("b", "model", bytes(DATA[: 65 * MIB]))
    with limited(node, disk) as at, open(at / "model", "rb", buffering=0) as reader:
        assert reader.read(100) == DATA[:100]
        if step == "delete":
            os.unlink(at / "model")
            assert node.wire().get("b", "model")[0] == 404
        else:
            written = at / ("model.tmp" if step == "rename" else "model")
            written.write_bytes(b"new")
            written.rename(at / "model")
            assert (at / "model").read_bytes() == node.wire().get("b", "model")[2] == b"new"
        assert os.pread(reader.fileno(), 100, 0) == DATA[:100]
        assert outcome(os.pread, reader.fileno(), 100, 60 * MIB) == "ESTALE"
        assert used(disk) < MIB
    assert "model is being deleted or replaced while it is open" in capfd.readouterr().err


def test_copies_of_deleted_files_yield_to_a_writer(node, disk, capfd):
    for name in "abcd":
        node.wire().put("b", name, bytes(DATA[: 16 * MIB]))
    with limited(node, disk) as at, contextlib.ExitStack() as stack:
        readers = [stack.enter_context(open(at / name, "rb", buffering=0)) for name in "abcd"]
        for name in "abcd":
            os.unlink(at / name)
        (at / "small").write_bytes(DATA[: 3 * MIB])
        results = [outcome(os.pread, reader.fileno(), 100, 9 * MIB) for reader in readers]
        assert results.count("ESTALE") == 1 and results.count(DATA[9 * MIB : 9 * MIB + 100]) == 3
    assert stored(node, "small") == digest(DATA[: 3 * MIB])
    assert "small needs the scratch space of a deleted" in capfd.readouterr().err


def test_a_rewrite_that_cannot_be_sent_in_parts_is_refused(node, disk, capfd):
    node.wire().put("b", "locked", b"old")
    with limited(node, disk) as at, open(at / "locked", "r+b", buffering=0) as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        f.truncate(0)
        assert outcome(write, f, DATA[: 65 * MIB], disk) == outcome(f.close) == "ENOSPC"
    assert stored(node, "locked") == digest(b"old")
    assert "under a new name" in capfd.readouterr().err


def test_a_writer_that_is_killed_before_its_rename_keeps_the_old_checkpoint(node, disk):
    script = """import os, signal, sys
with open("checkpoint.tmp", "wb", buffering=0) as f:
    f.write(b"new")
    if sys.argv[1] == "dies":
        os.kill(os.getpid(), signal.SIGKILL)
    f.write(b" and complete")
os.rename("checkpoint.tmp", "checkpoint")"""
    node.wire().put("b", "checkpoint", b"old")
    with limited(node, disk) as at:
        assert subprocess.run([sys.executable, "-Ic", script, "dies"], cwd=at).returncode == -signal.SIGKILL
        until("the unfinished file", lambda: node.wire().get("b", "checkpoint.tmp")[2] == b"new")
        assert stored(node, "checkpoint") == digest(b"old")
        subprocess.run([sys.executable, "-Ic", script, "lives"], cwd=at, check=True)
        assert stored(node, "checkpoint") == digest(b"new and complete")


def test_any_user_can_copy_and_unpack(node):
    script = """mkdir $1; cd $1; mkdir a; echo x > a/f; chmod 600 a/f; cp -a a b; tar -cf t a; tar -xf t -C b
                touch -d 2020-01-01 ../old; chmod 644 ../old; test ! -x a/f; cat b/f b/a/f"""
    node.wire().put("b", "users/old", b"")
    with mounted(node.url, "b/users", "--any-user", contained=True) as at:
        for uid in 1000, 1001:
            assert subprocess.check_output(["sh", "-ec", script, "-", str(uid)], cwd=at, user=uid, group=uid) == b"x\nx\n"


@pytest.mark.parametrize("contained", [False, True])
def test_a_bound_file_follows_its_object(node, tmp_path, contained):
    file, wire = tmp_path / "file", node.wire()
    file.touch()
    wire.put("b", "config", b"old")
    with mounted(node.url, "b", "--cache=1h", contained=contained) as at, attached("--bind", at / "config", file):
        for data in b"old", b"longer", b"LONGER", b"s":
            wire.put("b", "config", data)
            assert (at / "config").read_bytes() == data
            assert file.read_bytes() == data and file.stat().st_size == len(data)
        wire.put("b", "config", b"theirs")
        fd = os.open(file, os.O_WRONLY | os.O_APPEND)  # without the fstat() of open()
        os.write(fd, b"+")
        os.close(fd)
        append(file, b"mine")
        assert wire.get("b", "config")[2] == b"theirs+mine"
        with open(file, "rb", buffering=0) as reader:
            assert reader.read(6) == b"theirs"
            wire.put("b", "config", b"another one")
            assert outcome(file.read_bytes) == "ESTALE"
            assert outcome(reader.read) in (b"+mine", "ESTALE")
        (at / "new").write_bytes(b"renamed")
        os.rename(at / "new", at / "config")
        assert file.read_bytes() == b"renamed"
        (at / "config").unlink()
        assert outcome(file.read_bytes) == "ENOENT"
        file.write_bytes(b"again")
        assert wire.get("b", "config")[2] == b"again"


def test_the_first_endpoint_is_used_again(node):
    """The two nodes have different data, which tells who has responded."""
    with Node() as first:
        first.wire().create_bucket("b")
        first.wire().put("b", "who/first", b"")
        node.wire().put("b", "who/second", b"")
        with mounted(f"{first.url},{node.url}", "b/who") as at:
            first.stop()
            assert os.listdir(at) == ["second"]
            first.start()
            until("the return", lambda: os.listdir(at) == ["first"], 120)


def start_mount(node, at, *options):
    command = [pathlib.Path(BINARY).with_name("orlop-mount"), "ais://b", at, f"--endpoint={node.url}", *options]
    return subprocess.run(command, env=ENV, capture_output=True, text=True, timeout=120)


def test_a_relative_scratch_directory_works_in_the_background(node, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    os.mkdir("at")
    os.mkdir("unsaved")
    assert start_mount(node, "at", "--scratch=unsaved").returncode == 0
    try:
        pathlib.Path("at/relative").write_bytes(b"data")
    finally:
        subprocess.run(["umount", "at"], check=True)
    assert stored(node, "relative") == digest(b"data")


def test_credential_files_are_read_again(tmp_path, monkeypatch):
    """One certificate is the node's, the client's and the CA of both."""
    cert, key = make_cert(tmp_path)
    secret, token = tmp_path / "secret", tmp_path / "token"
    secret.touch(0o600)
    secret.write_text(SECRET)
    monkeypatch.setitem(ENV, "ORLOP_CERT", str(cert))
    monkeypatch.setitem(ENV, "ORLOP_CERT_KEY", str(key))
    options = [f"--ca-file={cert}", f"--token-file={token}"]
    with Node(args=["--tls-cert", cert, "--tls-key", key, "--tls-client-ca", cert, "--tls-client-auth", "required",
                    "--token-key", secret]) as node:
        token.write_text(tokens.token(SECRET, admin=True))
        orlop = pathlib.Path(BINARY).with_name("orlop")
        subprocess.run([orlop, "bucket", "create", "ais://b", f"--endpoint={node.url}", *options], env=ENV, check=True)
        with mounted(node.url, "b", *options) as at:
            (at / "file").touch()
            node.stop()
            make_cert(tmp_path)
            node.start()
            until("the new certificates", lambda: os.listdir(at) == ["file"])
            token.write_text(tokens.token(SECRET))  # the old token is still valid
            until("the new token", lambda: outcome(os.listdir, at) == "EACCES")
        assert start_mount(node, tmp_path, *options).returncode == 1
        assert start_mount(node, tmp_path, *options, "--auth-exit-codes").returncode == 7
        token.write_text(tokens.token(SECRET[::-1], admin=True))
        assert start_mount(node, tmp_path, *options).returncode == 1
        assert start_mount(node, tmp_path, *options, "--auth-exit-codes").returncode == 6
        token.write_text("two\nlines\n")
        assert "one line" in start_mount(node, tmp_path, *options).stderr


def test_an_outdated_ca_is_logged(tmp_path, capfd):
    cert, key = make_cert(tmp_path)
    trust = f"--ca-file={shutil.copy(cert, tmp_path / 'ca')}"
    with Node(args=["--tls-cert", cert, "--tls-key", key]) as node:
        orlop = pathlib.Path(BINARY).with_name("orlop")
        subprocess.run([orlop, "bucket", "create", "ais://b", f"--endpoint={node.url}", trust], env=ENV, check=True)
        with mounted(node.url, "b", trust, "--wait=1s") as at:
            node.stop()
            make_cert(tmp_path)
            node.start()
            assert outcome(os.listdir, at) == "ETIMEDOUT"
    (line,) = (line for line in capfd.readouterr().err.splitlines() if "waiting for the cluster" in line)
    assert "certificate" in line


def test_mistakes_are_named(node, tmp_path, capfd):
    for *options, status, text in (("--scratch-limit=1MiB", 2, "at least 64MiB"), ("--scratch-reserve=101%", 2, "percentage"),
                                   ("--any-user", "--uid=1", 2, "uid or gid"),
                                   ("--scratch-limit=5%", f"--scratch={tmp_path}/none", 1, "No such file")):
        done = start_mount(node, tmp_path, *options)
        assert done.returncode == status and text in done.stderr
    node.wire().put("b", "train/a", b"")
    for prefix in "train", "trian":
        with mounted(node.url, f"b/{prefix}", "--read-only"):
            assert ("warning" in capfd.readouterr().err) == (prefix == "trian")

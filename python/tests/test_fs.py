"""`ais://` for fsspec: its own suite for file systems, and what people open paths with. The user has one folder."""

import contextlib
import gc
import io
import itertools
import pickle
import random
import re
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator

import fsspec
import pytest
import torch
import torch.distributed.checkpoint as dcp
from fsspec.tests.abstract import (
    AbstractCopyTests,
    AbstractFixtures,
    AbstractGetTests,
    AbstractOpenTests,
    AbstractPipeTests,
    AbstractPutTests,
)

import orlop
import orlop.torch
from lib import prefix_key
from lib.interleave import relayed
from lib.orlop import ROOT, Cluster, Node, free_port
from orlop.fs import OrlopFileSystem


@pytest.fixture(scope="module")
def buckets(shared_site):
    for name in "fs", "second", "suite":
        shared_site.folder(name)
    shared_site.allow("no-bucket")


@pytest.fixture
def fs(site, buckets):
    return OrlopFileSystem(endpoint=site.url)


@pytest.fixture
def admin_fs(site, buckets):
    return OrlopFileSystem(**site.options(site.admin))


@pytest.fixture
def bare_fs(node):
    """For tests that count requests exactly, or put a relay or another node in front of the store."""
    fs = OrlopFileSystem(endpoint=node.url)
    fs.makedirs("fs", exist_ok=True)
    return fs


class Fixtures(AbstractFixtures):
    @pytest.fixture
    def fs(self, fs):
        return fs

    @pytest.fixture
    def fs_path(self):
        return "suite/team"

    @pytest.fixture
    def supports_empty_directories(self):
        return False


class TestCopy(AbstractCopyTests, Fixtures):
    pass


class TestGet(AbstractGetTests, Fixtures):
    pass


class TestPut(AbstractPutTests, Fixtures):
    pass


class TestOpen(AbstractOpenTests, Fixtures):
    pass


class TestPipe(AbstractPipeTests, Fixtures):
    pass


def test_files(fs):
    with fs.open("fs/team/dir/a.txt", "wb") as f:
        f.write(b"0123456789")
    with fs.open("fs/team/dir/a.txt") as f:
        f.seek(3)
        assert f.read(4) == b"3456"
    assert fs.cat_file("fs/team/dir/a.txt", start=-3) == b"789"
    assert fs.cat_file("fs/team/dir/a.txt", start=8, end=99) == b"89"
    with fs.open("fs/team/dir/a.txt", "ab") as f:
        f.write(b"x")
    assert fs.info("fs/team/dir/a.txt")["size"] == 11
    assert fs.ls("fs/team", detail=False) == ["fs/team/dir"]
    assert fs.isdir("fs/team/dir")
    assert fs.glob("fs/team/**/*.txt") == ["fs/team/dir/a.txt"]
    assert "fs" in fs.ls("", detail=False)
    with pytest.raises(FileExistsError):
        fs.open("fs/team/dir/a.txt", "xb")
    with pytest.raises(FileNotFoundError):
        fs.ls("fs/team/nothing")


def test_a_file_that_fails_is_not_there(fs):
    with pytest.raises(RuntimeError), fs.open("fs/team/half", "wb") as f:
        f.write(b"begin")
        raise RuntimeError
    assert not fs.exists("fs/team/half")


def test_open_by_address(site, fs):
    with fsspec.open("ais://fs/team/by-address", "wt", endpoint=site.url) as f:
        f.write("text")
    with fsspec.open("ais://fs/team/by-address", "rt", endpoint=site.url) as f:
        assert f.read() == "text"


@pytest.mark.parametrize("mode", ["r+b", "rb+", "r+", "w+b", "a+b", "qb"])
def test_an_unsupported_mode_is_refused(fs, mode):
    fs.pipe_file("fs/team/kept", b"data")
    with pytest.raises(NotImplementedError, match="not supported"):
        fs.open("fs/team/kept", mode)
    assert fs.cat_file("fs/team/kept") == b"data"


@pytest.mark.parametrize(
    "opened",
    [
        lambda fs: fsspec.core.OpenFile(fs, "fs/team/whole", "wb"),
        lambda fs: fsspec.core.OpenFile(fs, "fs/team/whole", "wt", compression="gzip"),
        lambda fs: fs.open("fs/team/whole", "wt"),
        lambda fs: fs.open("fs/team/whole", "wb", compression="gzip"),
    ],
)
def test_an_exception_keeps_the_old_object_through_wrappers(fs, opened):
    fs.pipe_file("fs/team/whole", b"old")
    with pytest.raises(RuntimeError), opened(fs) as f:
        f.write("half" if isinstance(f, io.TextIOBase) else b"half")
        raise RuntimeError
    del f
    gc.collect()
    assert fs.cat_file("fs/team/whole") == b"old"


def test_files_are_stored_while_an_exception_is_handled(fs):
    @contextlib.contextmanager
    def reporting():
        try:
            yield
        except RuntimeError:
            with fs.open("fs/team/report", "wt") as report:
                report.write("failed")

    log = fs.open("fs/team/log", "wb")
    try:
        log.write(b"so far")
        raise KeyboardInterrupt
    except KeyboardInterrupt:
        log.close()
    with reporting():
        raise RuntimeError
    assert (fs.cat_file("fs/team/log"), fs.cat_file("fs/team/report")) == (b"so far", b"failed")


def test_transaction(fs):
    with fs.transaction:
        with fs.open("fs/team/later", "wb") as f:
            f.write(b"1")
        assert not fs.exists("fs/team/later")
    assert fs.cat_file("fs/team/later") == b"1"


@pytest.mark.parametrize("checksum", [{}, {"type": "none"}, {"enable_read_range": True}])
@pytest.mark.parametrize("new", [b"B" * 3000, b"B", None], ids=["same size", "shorter", "deleted"])
def test_an_open_file_has_one_version(site, fs, checksum, new):
    bucket = site.folder("versions", checksum=checksum)
    try:
        bucket.put("a", b"A" * 3000)
        with fs.open("versions/team/a", cache_type="none") as f:
            assert f.read(10) == b"A" * 10
            bucket.delete("a")
            if new:
                bucket.put("a", new)
            with pytest.raises(orlop.Changed):
                f.read()
    finally:
        site.destroy(bucket)


@pytest.mark.parametrize("call", ["exists", "isfile", "isdir", "find", "glob", "walk", "du"])
def test_an_error_is_not_an_empty_result(call):
    away = OrlopFileSystem(endpoint=f"http://127.0.0.1:{free_port()}")
    with pytest.raises(orlop.Unreachable):
        list(getattr(away, call)("fs/dir/*" if call == "glob" else "fs/dir"))


def test_find_is_one_listing(fs, monkeypatch):
    fs.pipe({f"fs/team/tree/{name}": b"1" for name in ("a", "b/c", "b/d/e", "b/d/f/g", "h/i")})
    for path in "fs/team/tree", "fs/team/tree/b", "fs/team/none", "no-bucket/team/x":
        for how in itertools.product((None, 1, 2), (False, True)):
            assert fs.find(path, *how) == fsspec.AbstractFileSystem.find(fs, path, *how)
    monkeypatch.setattr(fs, "ls", None)
    assert len(fs.find("fs/team/tree")) == 5
    assert fs.find("fs/team/tree/a") == ["fs/team/tree/a"]


def test_unknown_options_are_refused():
    with pytest.raises(TypeError, match="endpoint_url"):
        OrlopFileSystem(endpoint_url="http://127.0.0.1:1")


def test_makedirs_creates_only_a_missing_bucket(fs, admin_fs, tmp_path):
    fs.makedirs("fs/team/a/b", exist_ok=True)
    admin_fs.makedirs("made/a/b", exist_ok=True)
    (tmp_path / "a").write_bytes(b"1")
    admin_fs.put(str(tmp_path), "created/up", recursive=True)
    assert admin_fs.isdir("made") and admin_fs.du("created") == 1


def test_a_cloud_backed_bucket(node, bare_fs):
    """The node of the other tests is the cloud."""
    bare_fs.makedirs("cloud", exist_ok=True)
    bare_fs.pipe({"cloud/t/a": b"0123456789", "cloud/t/b/c": b"1"})
    cloud = {"AWS_ENDPOINT_URL": f"{node.url}/s3", "AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s"}
    with Node(env=cloud) as front:
        subprocess.run([ROOT / "build/release/orlop", "--endpoint", front.url, "config", "set", 'backend={"aws":{}}'], check=True)
        through = OrlopFileSystem(endpoint=front.url, provider="s3")
        assert through.find("cloud/t") == ["cloud/t/a", "cloud/t/b/c"]
        with through.open("cloud/t/a", cache_type="none") as f:
            assert (f.read(4), f.read()) == (b"0123", b"456789")
        with through.open("cloud/t/b/c") as f, pytest.raises(orlop.Changed):
            bare_fs.pipe_file("cloud/t/b/c", b"2")
            f.read()
        through.makedirs("cloud/new", exist_ok=True)
        with through.open("cloud/new/d", "wb") as f:
            f.write(b"written")
        assert through.ls("", detail=False).count("cloud") == 1
        frozen = orlop.freeze("s3://cloud/t", "s3://cloud/t.frozen", endpoint=front.url)
        assert list(frozen) == ["t/a", "t/b/c"]
        writer = orlop.torch.storage_writer("s3://cloud/run", endpoint=front.url)
        dcp.save({"w": torch.ones(9)}, storage_writer=writer)
    assert bare_fs.cat_file("cloud/new/d") == b"written"
    assert bare_fs.exists("cloud/run/.metadata")


@pytest.mark.parametrize("to", ["fs/team/moved", "second/team/moved"])
def test_a_folder_is_moved(fs, to):
    fs.pipe({"fs/team/from/a": b"1", "fs/team/from/b/c": b"2"})
    with pytest.raises(FileNotFoundError, match="no-bucket"):
        fs.cp("fs/team/from", "no-bucket/team/x", recursive=True)
    fs.mv("fs/team/from", to, recursive=True)
    assert fs.cat(fs.find(to)) == {f"{to}/a": b"1", f"{to}/b/c": b"2"}
    assert not fs.exists("fs/team/from")


def test_a_folder_is_removed_with_its_markers(site, fs):
    wire = site.wire()
    for name in "marked/", "marked/empty/", "marked/file":
        wire.expect(wire.request("PUT", f"/s3/fs/team/{name}", b""))
    with pytest.raises(IsADirectoryError, match="recursive"):
        fs.rm("fs/team/marked")
    fs.rm("fs/team/marked", recursive=True)
    assert not fs.exists("fs/team/marked")


def test_options_of_a_call_are_not_ignored(fs):
    fs.pipe_file("fs/team/one", b"1")
    for call in fs.open, fs.cat_file:
        with pytest.raises(NotImplementedError, match="version_id"):
            call("fs/team/one", version_id="1")
    with pytest.warns(UserWarning, match="ContentType"):
        fs.open("fs/team/one", "wb", ContentType="text/plain").close()


def test_only_absent_objects_are_omitted(fs):
    fs.pipe_file("fs/team/chunks/0", b"1")
    mapper = fs.get_mapper("fs/team/chunks")
    assert mapper.getitems(["0", "1"], on_error="omit") == {"0": b"1"}
    assert fs.cat(["fs/team/chunks/0", "fs/team/chunks/1"], on_error="omit") == {"fs/team/chunks/0": b"1"}
    mapper.clear()
    assert not fs.exists("fs/team/chunks")
    away = OrlopFileSystem(endpoint=[f"http://127.0.0.1:{free_port()}"])
    for call in (
        lambda: fsspec.FSMap("fs/team/chunks", away).getitems(["0"], on_error="omit"),
        lambda: away.cat(["fs/team/chunks/0"], on_error="omit"),
        lambda: away.get_mapper("fs/team/chunks").clear(),
        lambda: away.get_mapper("fs/team/chunks").__delitem__("0"),
    ):
        with pytest.raises(orlop.Unreachable):
            call()
    assert isinstance(away.cat(["fs/team/chunks/0"], on_error="return")["fs/team/chunks/0"], orlop.Unreachable)


@pytest.mark.parametrize("end,stored", [("pass", b"new"), ("1 / 0", b"old")])
def test_a_file_that_is_open_when_the_program_ends(site, fs, end, stored):
    fs.pipe_file("fs/team/open", b"old")
    program = f"import orlop.fs; f = orlop.fs.OrlopFileSystem(endpoint='{site.url}').open('fs/team/open', 'wb'); f.write(b'new'); {end}"
    subprocess.run([sys.executable, "-c", program], capture_output=True)
    assert fs.cat_file("fs/team/open") == stored


def test_a_move_never_deletes_the_only_copy(fs):
    files = {"fs/team/own/a": b"1", "fs/team/own/b": b"2", "fs/team/own/sub/a": b"3"}
    fs.pipe(files)
    for source, to in ("fs/team/own/a", "fs/team/own/"), ("fs/team/own/a", "ais://fs/team/own/a"), ("fs/team/own", "fs/team"), ("fs/team/own/*", "fs/team/own/"):
        fs.mv(source, to, recursive=True)
    pair = ["fs/team/own/a", "fs/team/own/b"]
    for source, to in ("fs/team/own", "fs/team/own/old"), (pair, pair[::-1]), (["fs/team/own/a", "fs/team/own/sub/a"], "fs/team/flat/"):
        with pytest.raises(orlop.Invalid):
            fs.mv(source, to, recursive=True)
    with pytest.raises(IsADirectoryError):
        fs.mv("fs/team/own", "fs/team/other")
    assert fs.cat("fs/team/own", recursive=True) == files
    fs.mv("fs/team/own", "fs/team/shallow", recursive=True, maxdepth=1)
    assert fs.find("fs/team/own") == ["fs/team/own/sub/a"]


@pytest.mark.parametrize("size", [0, 5, 20 << 20])
def test_another_writer_is_not_erased(fs: OrlopFileSystem, size: int) -> None:
    for mode, old, error in ("xb", None, FileExistsError), ("ab", None, orlop.Changed), ("ab", b"old", orlop.Changed):
        path = f"fs/team/race/{size} {mode} {old is None}"
        if old:
            fs.pipe_file(path, old)
        first, second = fs.open(path, mode), fs.open(path, mode)
        first.write(b"1" * size + (b"!" if old else b""))
        second.write(b"2" * size)
        first.close()
        with pytest.raises(error):
            second.close()
        assert fs.cat_file(path) == (old + b"1" * size + b"!" if old else b"1" * size)
    fs.rm("fs/team/race", recursive=True)


@pytest.fixture
def own_node() -> Iterator[Node]:
    with Node() as node:
        for bucket in "one", "two":
            node.wire().create_bucket(bucket)
        yield node


@pytest.mark.parametrize("count", [1, 30])
def test_a_move_spares_a_later_write(own_node: Node, count: int) -> None:
    wire, names = own_node.wire(), [f"d/a+b {i}&" for i in range(count)]
    with relayed(own_node.port) as (url, events):
        fs = OrlopFileSystem(endpoint=url)
        fs.pipe({f"one/{name}": b"mine" for name in names})
        events.append((b"delete", "before", lambda: wire.put("one", names[0], b"ours")))
        with pytest.raises(orlop.Changed, match=re.escape(f"ais://one/{names[0]}")):
            fs.mv("one/d", "two/d", recursive=True)
        assert wire.names("one") == names[:1] and fs.cat_file(f"one/{names[0]}") == b"ours"
        assert fs.cat("two/d", recursive=True) == {f"two/{name}": b"mine" for name in names}
        if count > 1:
            events.append((b"delete-if", "before", lambda: None))
        fs.mv("two/d", "one/e", recursive=True)
        assert (wire.names("two"), len(fs.find("one/e")), len(events)) == ([], count, count > 1)
        events.clear()


@pytest.mark.parametrize("restricted", [False, True])
def test_a_move_between_two_names_of_a_bucket(node: Node, bare_fs: OrlopFileSystem, restricted: bool) -> None:
    stored = {"fs/twice/x": b"outer", "fs/twice/twice/x": b"inner"}
    bare_fs.pipe(stored)
    cloud = {"AWS_ENDPOINT_URL": f"{node.url}/s3", "AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s"}
    with Node(env=cloud) as front:
        for words in 'config set backend={"aws":{}}', "bucket create ais://one ais://two -p backend_bck=s3://fs":
            subprocess.run([ROOT / "build/release/orlop", "--endpoint", front.url, *words.split()], check=True)
        token = str(prefix_key.restrict(front.url, "one/twice/", "two/twice/")) if restricted else None
        through = OrlopFileSystem(endpoint=front.url, token_file=token)
        chain = ["one/twice/twice/x", "one/twice/x"], ["two/twice/x", "two/twice/y"]
        for source, to in ("one/twice/x", "two/twice/x"), chain:
            with pytest.raises(orlop.Invalid, match="same bucket"):
                through.mv(source, to)
            assert bare_fs.cat("fs/twice", recursive=True) == stored
        through.mv("one/twice/x", "two/twice/y")
    assert bare_fs.find("fs/twice") == ["fs/twice/twice/x", "fs/twice/y"]
    bare_fs.rm("fs/twice", recursive=True)


def test_a_late_writer_is_not_erased(own_node: Node) -> None:
    with relayed(own_node.port) as (url, events):
        fs = OrlopFileSystem(endpoint=url)
        for mode, error, body in ("xb", FileExistsError, b"<mine>"), ("ab", orlop.Changed, b"theirs<mine>"):
            f = fs.open("one/o", mode)
            f.write(b"<mine>")
            events.append((body, "before", lambda: own_node.wire().put("one", "o", b"theirs")))
            with pytest.raises(error):
                f.close()
        for path, mode in ("one/o", "ab"), ("one/p", "xb"):
            with fs.open(path, mode) as f:
                f.write(b"+")
        assert fs.cat(["one/o", "one/p"]) == {"one/o": b"theirs+", "one/p": b"+"}


def test_markers_are_folders(site, fs, tmp_path):
    wire = site.wire()
    for name in "m/", "m/empty/", "m/sub/", "m/sub/file":
        wire.expect(wire.request("PUT", f"/s3/fs/team/{name}", b""))
    fs.mv("fs/team/m", "fs/team/n", recursive=True)
    assert not fs.exists("fs/team/m")
    assert fs.ls("fs/team/n", detail=False) == ["fs/team/n/empty", "fs/team/n/sub"]
    assert fs.isdir("fs/team/n/empty/") and fs.ls("fs/team/n/empty") == []
    assert fs.find("fs/team/n") == list(fs.cat("fs/team/n", recursive=True)) == ["fs/team/n/sub/file"]
    fs.get("fs/team/n", str(tmp_path), recursive=True)
    assert (tmp_path / "n/empty").is_dir() and (tmp_path / "n/sub/file").is_file()
    fs.get_mapper("fs/team/n").clear()
    assert not fs.exists("fs/team/n")


def requests(*nodes):
    """Counts the requests so far. One that is redirected counts twice."""
    text = "".join(node.wire().request("GET", "/metrics")[2].decode() for node in nodes)
    return sum(map(int, re.findall(r"^orlop_http_requests_total\S* (\d+)$", text, re.M)))


def test_glob_and_du_agree_with_fsspec(site, fs, admin_fs, monkeypatch):
    names = "a", "ab", "ab/c", "abc/d/e", "ac/", "ad", "ad/x", "b/ab", "b/c", ".h", "..h/x"
    wire = site.wire()
    for name in names:
        wire.expect(wire.request("PUT", f"/s3/fs/team/glob/{name}", b"" if name in ("ac/", "ad") else name.encode()))
    patterns = "a*", "ab*", "ac*", "b*", "a*/", "a?", "a[bc]*", "a*/*", "ab*/**", "*b", "b/a*", "a/x*", "z*", "z*/*", "ab", ".*", "..*"
    for pattern in "fs/team/gl*", "fs/team/~*", "fs/team/gl*/a*", "no-bucket/team/a*", *(f"ais://fs/team/glob/{p}" for p in patterns):
        for how in {}, {"withdirs": False}, {"maxdepth": 1}, {"detail": True}:
            assert fs.glob(pattern, **how) == fsspec.AbstractFileSystem.glob(fs, pattern, **how), (pattern, how)
    assert admin_fs.glob("f*/team/glob") == fsspec.AbstractFileSystem.glob(admin_fs, "f*/team/glob") == ["fs/team/glob"]
    for path in "fs/team/glob", "fs/team/glob/a", "fs/team/glob/b", "fs/team/none":
        for how in itertools.product((False, True), (None, 1, 2), (False, True)):
            assert fs.du(path, *how) == fsspec.AbstractFileSystem.du(fs, path, *how), (path, how)
    listed, listing = [], orlop.fs._listing
    monkeypatch.setattr(orlop.fs, "_listing", lambda b, prefix, **how: listed.append(prefix) or listing(b, prefix, **how))
    assert fs.glob("fs/team/glob/b/a*") == list(fs.cat("fs/team/glob/b/a*")) == ["fs/team/glob/b/ab"]
    assert listed == ["team/glob/b/a"] * 2


def test_put_and_get_of_a_folder(site, fs, tmp_path, monkeypatch):
    monkeypatch.setattr(orlop.fs, "_WHOLE", 2 << 20)
    monkeypatch.setattr(orlop.fs, "_ONE_STREAM", 2 << 20)
    files = {f"{i % 5}/{i}": b"%d" % i for i in range(50)} | {f"m{i}": bytes([i]) * (i << 19) for i in range(6)}
    for name, data in files.items():
        (tmp_path / "up" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "up" / name).write_bytes(data)
    before, sent, received = requests(*site.members), fsspec.Callback(), fsspec.Callback()
    fs.put(str(tmp_path / "up"), "second/team/created/up", recursive=True, callback=sent)
    assert fs.du("second/team/created/up") == sum(map(len, files.values()))
    assert requests(*site.members) - before < len(files) // 2 + 20  # The small ones go in pages.
    assert fs.sizes([f"second/team/created/up/{name}" for name in files]) == list(map(len, files.values()))
    fs.get("second/team/created/up", str(tmp_path / "down"), recursive=True, callback=received)
    assert {name: (tmp_path / "down" / name).read_bytes() for name in files} == files
    assert sent.value == sent.size == received.value == received.size == len(files) + 6
    fs.put([str(tmp_path / "up/m5"), str(tmp_path / "up/0/0")], ["second/team/created/last"] * 2)
    fs.get(["second/team/created/last", "second/team/created/up/m3"], [str(tmp_path / "last")] * 2)
    assert fs.cat("second/team/created/last") == b"0" and (tmp_path / "last").read_bytes() == files["m3"]
    with contextlib.suppress(KeyError), fs.transaction:
        fs.put(str(tmp_path / "up/0"), "second/team/created/never", recursive=True)
        raise KeyError
    assert not fs.exists("second/team/created/never")
    fs.rm("second/team/created", recursive=True)


@pytest.mark.parametrize("mode", ["r", "rb"])
def test_lines_take_few_requests(node, bare_fs, mode):
    lines = [b"x" * (i % 3000) + b"\n" for i in range(2500)] + [b"no end"]
    bare_fs.pipe("fs/lines", b"".join(lines))
    before = requests(node)
    with bare_fs.open("fs/lines", mode) as file:
        assert [line if mode == "rb" else line.encode() for line in file] == lines
    assert requests(node) - before <= 9


@pytest.mark.parametrize("options", [{}, {"block_size": 100}, {"cache_type": "bytes"}])
def test_a_line_can_be_limited(fs, options):
    fs.pipe("fs/team/limited", data := b"".join(b"x" * n + b"\n" for n in (0, 1, 5, 2040, 5000, 3)) + b"end")
    for sizes in [1, 0, 4, 2049], [-1, 2, None], [3000]:
        with fs.open("fs/team/limited", **options) as file, io.BytesIO(data) as reference:
            assert [file.readline(n) for n in sizes * 12] == [reference.readline(n) for n in sizes * 12]
            file.seek(len(data) + 5)
            assert file.readline(9) == b"" and file.tell() == len(data) + 5


@pytest.mark.parametrize("options", [{}, {"cache_type": "none"}])
def test_a_pickled_file_keeps_its_version_and_position(fs, options):
    fs.pipe("fs/team/pickled", b"0123456789")
    with fs.open("fs/team/pickled", **options) as file:
        file.read(3)
        pickled = pickle.dumps(file)
    assert pickle.loads(pickled).read() == b"3456789"
    fs.pipe("fs/team/pickled", b"abcdefghij")
    with pytest.raises(orlop.Changed):
        pickle.loads(pickled).read()


def test_a_large_file_is_streamed(node, bare_fs, tmp_path, monkeypatch):
    (tmp_path / "up").write_bytes(data := random.randbytes(40 << 20))
    monkeypatch.delattr(orlop.fs, "_Writer")  # which would copy the file first
    sent, received = fsspec.Callback(), fsspec.Callback()
    bare_fs.put_file(tmp_path / "up", "fs/streamed/large", callback=sent)
    before = requests(node)
    bare_fs.get_file("fs/streamed/large", down := tmp_path / "new/down", callback=received)
    assert requests(node) - before <= 3 and down.read_bytes() == data
    assert sent.size == sent.value == received.size == received.value == len(data)
    with pytest.raises(FileNotFoundError):
        bare_fs.get_file("fs/streamed/missing", down)
    assert down.stat().st_size == len(data)
    with pytest.raises(OSError, match="No space"):
        bare_fs.get_file("fs/streamed/large", "/dev/full")
    bare_fs.get_file("fs/streamed", tmp_path / "folder")
    bare_fs.pipe({"fs/streamed": b"", "fs/streamed/empty": b""})
    bare_fs.get_file("fs/streamed", tmp_path / "beside")
    bare_fs.get_file("fs/streamed/empty", down)
    assert (tmp_path / "folder").is_dir() and (tmp_path / "beside").is_dir() and down.read_bytes() == b""
    bare_fs.rm("fs/streamed", recursive=True)


def test_a_range_takes_one_request(node, bare_fs):
    bare_fs.pipe("fs/range", data := b"0123456789")
    bare_fs.pipe("fs/no-range", b"")
    with relayed(node.port) as (url, events):  # The node counts a request only after its response.
        through, seen = OrlopFileSystem(endpoint=url), []
        events += [(b" /v1/objects/", "before", lambda: seen.append(1))] * 9
        assert [through.cat_file("fs/range", *span) for span in ((None, 2), (3, 5), (8, 99))] == [data[:2], data[3:5], data[8:]]
        events.clear()
    assert len(seen) == 3
    assert bare_fs.cat_file("fs/range", 10, 12) == bare_fs.cat_file("fs/no-range", 0, 5) == b""
    with pytest.raises(FileNotFoundError):
        bare_fs.cat_file("fs/no-such-range", 1, 2)


def test_bulk_calls_take_few_requests(site, fs, tmp_path):
    files = {f"fs/team/bulk/<{i}&": b"%05d" % i for i in range(100)}
    fs.pipe(files)
    ranges = list(itertools.product((None, 0, 2, 5, 9, -2), (None, 0, 3, 99, -1)))
    for start, end in ranges:
        assert fs.cat_ranges(["fs/team/bulk/<12&"], start, end) == [b"00012"[start:end]]
    listed = fs.ls("fs/team/bulk")[0]
    assert listed["mtime"] == fs.info(listed["name"])["mtime"] == fs.modified(listed["name"]).timestamp()
    before = requests(*site.members)
    assert fs.cat(list(files)) == files
    assert fs.cat_ranges(list(files), 3, 5) == [data[3:] for data in files.values()]
    fs.get("fs/team/bulk", str(tmp_path), recursive=True)
    fs.rm("fs/team/bulk", recursive=True)
    assert 0 < requests(*site.members) - before < 40
    assert {f"fs/team/bulk/{p.name}": p.read_bytes() for p in (tmp_path / "bulk").iterdir()} == files
    assert not fs.exists("fs/team/bulk")


def test_sign():
    with Node(env={"ORLOP_ACCESS_KEY": "signer", "ORLOP_SECRET_KEY": "signer-secret"}) as node:
        fs = OrlopFileSystem(endpoint=node.url, token="signer:signer-secret")
        fs.mkdir("links")
        fs.pipe_file("links/a b+ü", b"data")
        link = fs.sign("links/a b+ü", expiration=3600)
        assert urllib.request.urlopen(link).read() == b"data"
        with pytest.raises(urllib.error.HTTPError, match="403"):
            urllib.request.urlopen(link.replace("Expires=3600", "Expires=3601"))


def test_through_one_forwarded_port(tmp_path):
    """Redirects name an address that cannot be reached, so the endpoint relays."""
    with Cluster(proxies=1, targets=0, mountpaths=1, copies=1, faults=False) as c:
        for _ in range(2):
            c.add("target").start("--join", c.token(), "--public-url", f"http://127.0.0.1:{free_port()}")
        c.wait_map(lambda smap: len(smap["tmap"]) == 2)
        endpoint = c.rebalanced().proxies[0].node.url

        def fresh():
            """A new client has not yet learned that it needs the relay."""
            return OrlopFileSystem(endpoint=endpoint, skip_instance_cache=True)

        files = {f"far/d/{i}": bytes([i]) * 100_000 for i in range(8)}
        large = bytes(range(256)) * (48 << 10)
        fresh().mkdir("far")
        fresh().pipe(files)
        assert fresh().cat(list(files)) == files
        assert fresh().cat_ranges(list(files), 5, 9) == [data[5:9] for data in files.values()]
        assert fresh().find("far") == list(files) and fresh().size("far/d/1") == 100_000
        with fresh().open("far/large", "wb", block_size=5 << 20) as f:
            f.write(large[: 6 << 20])
            f.write(large[6 << 20 :])
        with fresh().open("far/large") as f:
            f.seek(7 << 20)
            assert f.read() == large[7 << 20 :]
        fresh().get_file("far/large", tmp_path / "large")
        fresh().put_file(tmp_path / "large", "far/again")
        fresh().cp_file("far/again", "far/copy")
        fresh().mv("far/copy", "far/moved")
        assert fresh().cat_file("far/moved") == large
        fresh().rm("far/d", recursive=True)
        assert fresh().find("far") == ["far/again", "far/large", "far/moved"]

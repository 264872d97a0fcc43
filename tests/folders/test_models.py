"""`python -m orlop publish` and `download`, as a user with one folder. The commands run in this process, which is cheaper."""

import contextlib
import io
import json
import os
import shlex
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import Mock

import pytest

import orlop
from lib.fixtures import Account
from orlop.__main__ import main
from orlop._saving import _published, _publishing


def model(number):
    return {"config.json": b"config %d" % number, "model.safetensors": b"weights %06d" % number * 100, "tokenizer/vocab é.txt": b"words", "empty": b""}


def write(folder, files):
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    return folder


def files_in(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}


def run(*words, status=0):
    """The standard output, and the standard error."""
    with contextlib.redirect_stdout(io.StringIO()) as out, contextlib.redirect_stderr(io.StringIO()) as errors:
        assert main(list(map(str, words))) == status, errors.getvalue()
    return out.getvalue(), errors.getvalue()


class Team:
    def __init__(self, bucket, root):
        self.bucket, self.root, self.disk = orlop.Bucket(f"ais://{bucket}"), root, root / "disk"
        self.home = f"{self.bucket.uri}/team"
        self.name = f"{self.home}/prod.frozen"

    def publish(self, source):
        """`source` is the number of a local model, or what the command takes."""
        source = write(self.root / f"v{source}", model(source)) if isinstance(source, int) else source
        return json.loads(run("publish", source, self.name, "--json")[0])

    def download(self, *options):
        return Path(run("download", self.name, self.disk, *options)[0].removesuffix("\n"))

    def store(self, folder, files):
        for name, data in files.items():
            self.bucket.put(f"team/{folder}/{name}", data)
        return f"{self.home}/{folder}"

    def stored(self):
        return {name: self.bucket.info(name).etag for name in self.bucket.names("team/prod.versions/")}

    def key(self, uri):
        return uri.removeprefix(f"{self.bucket.uri}/")


@pytest.fixture(scope="module")
def account(shared_cluster):
    admin = Account(shared_cluster, "admin", shared_cluster.access.token)
    admin.orlop("bucket", "create", "ais://models")
    return admin.add_folder_user("models", "team/")


@pytest.fixture
def team(account, monkeypatch, tmp_path):
    for variable, value in account.env().items():
        monkeypatch.setenv(variable, value)
    monkeypatch.setenv("ORLOP_CACHE", str(tmp_path / "cache"))
    yield (team := Team("models", tmp_path))
    for name in team.bucket.names("team/"):
        team.bucket.delete(name)


def test_a_server_follows_50_switches_with_no_mixed_model_and_no_growth(team):
    def usage():
        paths = [path for folder in (team.disk, team.root / "cache") for path in folder.rglob("*")]
        return len(paths), sum({path.lstat().st_ino: path.lstat().st_size for path in paths if path.is_file()}.values())

    def serve():
        """Downloads while the name is switched."""
        while switching.acquire() and not has_ended.is_set():
            folder = _published.follow(team.bucket, "team/prod.frozen", team.root / "other", 2, lambda size: None)[0]
            loaded.append(files_in(folder))

    loaded, usages, switching, has_ended = [], [], threading.Semaphore(0), threading.Event()
    with ThreadPoolExecutor(1) as pool:
        server = pool.submit(serve)
        try:
            for number in range(100, 151):
                team.publish(number)
                folder = team.download("--keep", 2)
                assert files_in(folder) == model(number) and (team.disk / "current").resolve() == folder
                usages.append(usage()[0])
                switching.release()
        finally:
            has_ended.set()
            switching.release()
        server.result()
    assert len(set(usages[1:])) == 1 and usage()[1] < 3 * len(model(0)["model.safetensors"])
    assert loaded and all(files in map(model, range(100, 151)) for files in loaded)


def test_no_file_is_replaced_and_the_printed_command_switches_back(team):
    first, before = team.publish(1), team.stored()
    assert first["previous"] is None and first["added_bytes"] == first["bytes"] == sum(map(len, model(1).values()))
    printed = run("publish", write(team.root / "v1", model(2)), team.name)[0]
    assert files_in(team.download()) == model(2) and before.items() < (both := team.stored()).items()
    run(*shlex.split(printed.partition("python -m orlop ")[2]))
    assert files_in(folder := team.download()) == model(1) and folder.name == first["digest"]
    assert team.publish(2)["added_bytes"] == 0 and team.publish(first["version"].removesuffix(".frozen") + "/")["digest"] == first["digest"]
    assert team.stored() == both


def test_swapped_arguments_replace_no_version(team):
    first = team.publish(1)["version"]
    team.publish(2)
    assert "is a version of a model" in run("publish", team.name, first, status=2)[1]
    team.publish(first)
    assert files_in(team.download()) == model(1)


@pytest.mark.parametrize("is_stored", [False, True])
def test_a_file_that_is_added_meanwhile_stops_the_switch(team, monkeypatch, is_stored):
    def add(files):
        return team.store("export", files) if is_stored else write(team.root / "export", files)

    team.publish(1)
    source, late, original = add(model(2)), {"model-2.safetensors": b"late"}, _publishing._add
    with monkeypatch.context() as patch:
        patch.setattr(_publishing, "_add", lambda *words: add(late) and original(*words))
        assert "model-2.safetensors was changed" in run("publish", source, team.name, status=1)[1]
    assert files_in(team.download()) == model(1)
    team.publish(source)
    assert files_in(team.download()) == model(2) | late


def test_a_folder_with_a_stray_file_is_not_verified(team):
    team.publish(1)
    folder = write(team.download(), {"adapter_config.json": b"{}", ".cache/a": b"", "__pycache__/a.pyc": b""})
    assert "adapter_config.json is not a file of the published model" in run("download", team.name, team.disk, status=1)[1]
    (folder / "adapter_config.json").rename(team.root / "adapter_config.json")
    assert team.download() == folder


def test_a_stored_folder_is_copied(team):
    files = {**model(1), "train/events": b"1", "test/events": b"2", "train_results.json": b"3", "eval_results.json": b"4"}
    source = team.store("export", files)
    team.store("export-2", model(2))
    team.publish(source)
    team.store("export", model(3))
    assert files_in(team.download()) == files


def test_the_size_is_said_first_and_a_model_is_no_test_data(team, monkeypatch):
    files = {"config.json": b"12", "checkpoint-500/optimizer.pt": bytes(1000), "train/a": b"1", "test/a": b"2"}
    output = write(team.root / "output", files)
    (output / "linked").symlink_to(output / "config.json")
    with monkeypatch.context() as patch:
        patch.setattr(_publishing, "_add", Mock(side_effect=KeyboardInterrupt))
        assert "5 files with 1,006 bytes (1,000 in checkpoint-500/" in run("publish", output, team.name, status=130)[1]
    assert not team.bucket.names("team/")
    team.publish(output)
    assert files_in(team.download()) == {**files, "linked": b"12"}


def test_a_moved_copy_and_a_list_that_was_published_with_cp(team):
    orlop.freeze(team.store("v6", model(6)), team.name)
    orlop.freeze(team.store("export", model(7)), f"{team.home}/v7.frozen").copy(f"{team.home}/incoming/")
    for name in team.bucket.names("team/incoming/"):
        team.bucket.rename(name, name.replace("incoming", "chat", 1))
    team.store("export", model(8))
    previous = team.publish(f"{team.home}/chat/v7.frozen")["previous"]
    assert files_in(team.download()) == model(7)
    team.publish(previous)
    assert files_in(team.download()) == model(6)


@pytest.mark.parametrize("damage", [b"other", None])
def test_a_damaged_version_is_not_published(team, damage):
    first = team.publish(1)["version"]
    team.publish(2)
    file = team.key(first).removesuffix(".frozen") + "/config.json"
    team.bucket.delete(file) if damage is None else team.bucket.put(file, damage)
    for source in first, first.removesuffix(".frozen"):
        assert "config.json" in (error := run("publish", source, team.name, status=1)[1])
    assert files_in(team.download()) == model(2)
    assert damage is None or "delete it, and publish the model from its source" in error
    team.bucket.delete(file, missing_ok=True)
    assert team.publish(1)["added_bytes"] == len(model(1)["config.json"]) and files_in(team.download()) == model(1)


def test_a_file_that_changes_during_the_upload_and_a_lost_response(team, monkeypatch):
    put, faults = orlop.Bucket.put, ["changed", "lost"]

    def disturbed(bucket, name, data, **options):
        fault = faults.pop(0) if faults and name.endswith("config.json") else None
        if fault == "changed":
            (team.root / "v1/config.json").write_bytes(b"config 9")
        put(bucket, name, data, **options)
        if fault == "lost":
            raise orlop.Unreachable("the connection was lost")

    monkeypatch.setattr(orlop.Bucket, "put", disturbed)
    assert "changed during its upload" in run("publish", write(team.root / "v1", model(1)), team.name, status=1)[1]
    assert "team/prod.frozen" not in team.bucket
    team.publish(1)
    assert not faults and files_in(team.download()) == model(1)


def test_refusals(team):
    good, linked = write(team.root / "good", model(1)), write(team.root / "linked", model(1))
    (linked / "more").symlink_to(good)
    (team.root / "nothing").mkdir()
    (team.disk / "current").mkdir(parents=True)
    orlop.freeze(team.store("text", {"a.txt": b"a\n"}), f"{team.home}/text.frozen", unit="text")
    team.publish(1)
    for words, status, text in [
        (["publish", good, f"{team.home}/prod"], 2, "ends in .frozen"),
        (["publish", good, f"{team.home}/text.frozen"], 1, "choose another name"),
        (["publish", f"{team.home}/text.frozen", team.name], 2, "only a frozen data set of objects"),
        (["publish", team.root / "absent", team.name], 3, "not a folder"),
        (["publish", team.root / "nothing", team.name], 3, "no files"),
        (["publish", f"{team.home}/absent", team.name], 3, "no files"),
        (["publish", linked, team.name], 2, "link to a folder"),
        (["publish", team.home, team.name], 2, "outside that folder"),
        (["publish", team.store("odd", {"a": b"1", "a/b": b"2"}), team.name], 2, "not a path"),
        (["download", team.name, "ais://models/team/x"], 2, "local directory"),
        (["download", team.name, Path("ais://models/team/x")], 2, "local directory"),
        (["download", f"{team.home}/text", team.root / "x"], 2, "python -m orlop publish"),
        (["download", f"{team.home}/absent.frozen", team.root / "x"], 3, "absent.frozen"),
        (["download", team.name, team.disk], 1, "move it away"),
    ]:
        assert text in run(*words, status=status)[1], words
    (team.disk / "current").rename(team.root / "away")
    assert files_in(team.download()) == model(1)


def test_files_are_linked_only_after_they_are_verified(team):
    team.publish(1)
    first = team.download()
    team.publish(write(team.root / "renamed", {"weights": model(1)["model.safetensors"], "config.json": model(1)["config.json"]}))
    (first / "config.json").write_bytes(b"config 0")
    second = team.download()
    assert (second / "weights").samefile(first / "model.safetensors") and files_in(second) == files_in(team.root / "renamed")


def test_keep_counts_by_last_use(team):
    def present():
        return {number for number, folder in folders.items() if folder.exists()}

    folders, versions, own = {}, {}, write(team.disk / "0123456789abcdef", model(0))
    for number in range(5):
        versions[number], folders[number] = team.publish(number)["version"], team.download()
    assert len(present()) == 5
    for number in 1, 2, 0:
        orlop.checkpoints.download(versions[number], team.disk)
    result = json.loads(run("download", team.name, team.disk, "--keep", 3, "--json")[0])
    assert present() == {0, 3, 4} and not result["changed"] and set(result["removed"]) == {str(folders[1]), str(folders[2])}
    team.download("--keep", 1)
    assert present() == {3, 4} and files_in(own) == model(0)
    broken = team.publish(5)["version"]
    team.bucket.delete(team.key(broken).removesuffix(".frozen") + "/model.safetensors")
    run("download", team.name, team.disk, "--keep", 1, status=1)
    assert present() == {3, 4} and (team.disk / "current").resolve() == folders[4]


STALLING = """
import os, sys, orlop.checkpoints
os.fsync = lambda file: os.fstat(file).st_size < 1000 or (print(flush=True), sys.stdin.read())
orlop.checkpoints.download(*sys.argv[1:])
"""


@pytest.mark.parametrize("is_published", [True, False])
def test_a_temporary_file_is_removed_once_its_writer_is_gone(team, is_published):
    def temporary():
        return set(team.disk.rglob(".*.tmp"))

    first, second = (team.publish(n)["version"] if is_published else team.store(f"{n}/step-1", model(n)) for n in (1, 2))
    with subprocess.Popen([sys.executable, "-c", STALLING, first, team.disk], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
        try:
            assert writer.stdout.readline()
            (stalled,) = temporary()
            fresh, old = (stalled.with_name(f".{'0' * 36}.{digit * 32}.tmp") for digit in "12")  # of another machine
            fresh.touch(), old.touch(), os.utime(old, (1, 1))
            orlop.checkpoints.download(second, team.disk)
            assert temporary() == {stalled, fresh}
        finally:
            writer.kill()
    folder = orlop.checkpoints.download(first, team.disk)
    assert temporary() == {fresh}
    fresh.unlink()
    assert files_in(folder) == model(1)

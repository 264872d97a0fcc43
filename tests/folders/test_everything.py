"""Every command and public Python function that works on objects, as a user with one folder.

Each works, or is listed with the reason why it must not. The lists are compared with the reference, so a new command or
function fails here until it has a case. Nothing that the user gets to see may tell of a colleague's folder.
"""

import contextlib
import io
import json
import os
import pickle
import re
import shlex
import subprocess
import sys
import types
import urllib.request

import pytest

from lib.cluster import Cluster
from lib.fixtures import Account
from lib.mounts import require_fuse
from lib.namespaces import etl_rules
from lib.node import ROOT

SECRET = "classified"  # in the names, the data, the tags and the rules of the colleague's folder

# {H} is the user's folder, {D} a folder in it with a.txt, b.txt and all-0.tar, {V} a version of a.txt, and {L} a local directory.
# {B} is the bucket, {U} the user, and {N} a node.
# Each line is a command, and after " > " a text that it prints. {H} and {D} have no final slash.
COMMANDS = """
ls {H} > team/data/
ls -rl {H}/ > team/data/a.txt
put -r {L} {H}/put
get -r {D} {L}/../got
cat {D}/a.txt > second
head {D}/a.txt > size
get-batch {B} - team/data/a.txt team/data/b.txt > second
append {L}/a.txt {H}/put/a.txt
cp -r {D}/ {H}/copied/
mv -r {H}/copied/ {H}/moved/
cp -r {H} {L}/../all
mv {H}/moved/a.txt {L}/../moved.txt
rm {H}/moved/b.txt
rm -rf {H}/moved
rm -f --glob {H}/put/b.*
sync {L} {H}/synced --delete
sync {H}/synced {H}/synced-again
du {H} > team/
du --all {H} > noncurrent
find {H} --name a.txt > data/a.txt
uploads ls {H} > team/unfinished
uploads rm -r {H}
share {D}/a.txt > X-Amz-Signature
shard create {D}/ {H}/packed.tar
shard create {H} {H}/whole.tar
shard ls {H}/whole.tar > data/a.txt
shard ls {D}/all-0.tar > a.txt
shard sort {D}/all-{{0..0}}.tar {H}/sorted-{{0..0}}.tar
gateway ls
versions ls {H} > {V}
versions cat {D}/a.txt {V} > first
versions restore {D}/a.txt {V}
versions restore -r --at 0s {D}
versions restore -r --at 0s {H}
tags set {D}/a.txt split=train
tags show {D}/a.txt > train
tags rm {D}/a.txt
whoami > team/: rw
can {U} GET {D}/a.txt > yes
bucket ls > {B}
etl run unchanged {D}/ {H}/transformed/
cat --etl unchanged {H}/transformed/b.txt > other
etl run unchanged {H} {H}/whole/ --dry-run > whole/data/a.txt
job ls > etl-bck
"""
ELSEWHERE = {"run", "mount", "gateway warm"}  # these need a gateway or FUSE, and have their own test below
SHARING = "it would change who else can read an object, which the folder's rights do not include"
LOCKING = "a lock binds the bucket's owner too, so it is a permission of its own"
REFUSED = {
    "versions rm {D}/a.txt {V}": "versions protect the folder from its own users",
    "acl show {D}/a.txt": "an ACL names other users",
    "acl set {D}/a.txt public-read": SHARING,
    "acl rm {D}/a.txt": SHARING,
    "retention show {D}/a.txt": LOCKING,
    "retention set {D}/a.txt governance 1d": LOCKING,
    "retention rm {D}/a.txt": LOCKING,
    "hold show {D}/a.txt": LOCKING,
    "hold set {D}/a.txt": LOCKING,
    "hold rm {D}/a.txt": LOCKING,
    "fetch {N}/v1/health {H}/fetched": "it makes the nodes send requests, so it requires an administrator",
    "promote {L} {H}/": "it reads the files of a node",
    "backup {B} {L}/../backup": "it ignores policies, so it requires an administrator",
    "bucket cp {B} ais://new --prefix team/": "the destination is not the user's",
    "bucket head {B}": "it counts the objects of all folders",
    "bucket props show {B}": "the properties belong to the whole bucket",
    "bucket settings show {B} lifecycle": "the rules name other folders",
}
# These get past authorization, and then fail for everybody in this cluster.
NOT_APPLICABLE = {
    "prefetch {H}/": "remote bucket",
    "evict {H}/": "remote bucket",
    "evict -n {H}/": "only a cloud bucket",
}
# {O} is the colleague's folder. Each must be refused in the same words whether the object exists or not.
PRYING = """ls {O}; ls {B}; ls {B}/o; du {O}; du {B}; find {O}; cat {O}/@; head {O}/@; get {O}/@ -; get-batch {B} - other-team/@; cp {O}/@ {H}/
mv {O}/@ {H}/; mv {D}/b.txt {O}/@; put {L}/a.txt {O}/@; rm {O}/@; sync {O} {H}/stolen; versions ls {O}/@; tags show {O}/@; uploads ls {O}
shard ls {O}/@; etl run unchanged {O}/@ {H}/"""


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    """The usual cluster, with one ETL."""
    rules = tmp_path_factory.mktemp("etl") / "etl.json"
    rules.write_text(json.dumps(etl_rules("cat")))
    with Cluster(both=3, proxies=0, targets=0, secure=True, faults=False, args=["--etl", rules]) as started:
        Account(started.rebalanced(), "admin", started.access.token).orlop("etl", "add", "unchanged", "--init-timeout=5m", "--", "cat")
        yield started


@pytest.fixture
def team(admin, folder_user, folder_colleague, bucket, tmp_path):
    """Both folders have objects. `run` fills in a command line, and checks that its output tells nothing of the colleague."""
    def run(line, status=0, at=None):
        done = folder_user.orlop(*shlex.split(line.format(**names)), stdin=b"", status=status, at=at)
        printed = (done.stdout + done.stderr).decode(errors="replace")
        assert all(word in line or word not in printed for word in (SECRET, folder_colleague.name)), (line, printed)
        return done.returncode, printed

    uri, local = f"ais://{bucket}", tmp_path / "local"
    names = {"B": uri, "H": f"{uri}/team", "D": f"{uri}/team/data", "O": f"{uri}/other-team", "L": local,
             "U": folder_user.name, "N": folder_user.env()["ORLOP_ENDPOINT"]}
    rule = {"ID": SECRET, "Status": "Enabled", "Filter": {"Prefix": f"other-team/{SECRET}"}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
    admin.orlop("bucket", "settings", "set", uri, "versioning", "on")
    admin.orlop("bucket", "settings", "set", uri, "lifecycle", json.dumps({"Rules": [rule]}))
    folder_colleague.orlop("put", "-", f"{uri}/other-team/{SECRET}", stdin=SECRET)
    folder_colleague.orlop("put", "-", f"{uri}/other-team/{SECRET}-in/a", stdin=SECRET)
    folder_colleague.orlop("etl", "run", "unchanged", f"{uri}/other-team/{SECRET}-in/", f"{uri}/other-team/{SECRET}-out/")
    for account, name in (folder_user, "team/unfinished"), (folder_colleague, f"other-team/{SECRET}-upload"):
        with account.wire() as wire:
            assert wire.upload_create(bucket, name)[0] == 200
    local.mkdir()
    (local / "b.txt").write_text("other")
    for text in "first", "second":
        (local / "a.txt").write_text(text)
        run("sync {L} {D}")
    run("shard create {L} {D}/all-0.tar")
    names["V"] = json.loads(run("--json versions ls {D}/a.txt")[1].splitlines()[-1])["version"]
    return types.SimpleNamespace(run=run, names=names, home=names["H"], data=names["D"], other=names["O"], local=local)


def test_every_command(team, subtests):
    cases = [line.partition(" > ")[::2] for line in COMMANDS.strip().splitlines()]
    table = (ROOT / "src/cli/command.c").read_text()
    of_objects = re.findall(r'\{ \.name = "([^"]+)"', table[:table.rindex("{ .name", 0, table.index('.section = "Buckets"'))])
    covered = [line for line, _ in cases] + [*ELSEWHERE, *REFUSED, *NOT_APPLICABLE]
    assert len(of_objects) > 35 and not [name for name in of_objects if not any(f"{line} ".startswith(f"{name} ") for line in covered)]

    for line, expected in cases:
        with subtests.test(line):
            printed = team.run(line)[1]
            assert expected.format(**team.names) in printed and "permission" not in printed, printed
    for line, expected in [*((line, "permission") for line in REFUSED), *NOT_APPLICABLE.items()]:
        with subtests.test(line):
            status, printed = team.run(line, status=None)
            assert status and expected in printed, printed


def test_a_colleagues_folder_tells_nothing(team, subtests):
    for line in re.split(r"; |\n", PRYING):
        with subtests.test(line):
            status, printed = team.run(line.replace("@", SECRET), status=None)
            assert status and "permission" in printed, printed
            if "@" in line:
                absent = team.run(line.replace("@", "not-stored"), status=None)[1]
                assert re.findall("orlop: .*", absent.replace("not-stored", SECRET)) == re.findall("orlop: .*", printed) != []
    for line in "du", "status", "quota ls", "--json job ls", "etl show unchanged", "etl logs unchanged", "--json whoami":
        with subtests.test(line):
            team.run(line, status=None)


def test_a_gateway_and_a_mount(team, gateway, tmp_path):
    assert "100" in team.run("gateway warm {H}", at=gateway)[1]
    require_fuse()
    (tmp_path / "work").write_text("set -e; cd $1; mkdir out; for n in 1 2 3 4 5 6; do echo $n > out/$n.tmp; mv out/$n.tmp out/$n; done\n"
                                   "mv out final; rm final/1; echo 7 >> final/6; cat data/a.txt; ls final\n")
    (tmp_path / "mounted").mkdir()
    team.run(f"mount {{H}}/ {tmp_path}/mounted --scratch {tmp_path}")
    try:
        done = subprocess.run(["sh", tmp_path / "work", tmp_path / "mounted"], capture_output=True, text=True)
        assert done.stdout.split() == ["second2", *"3456"] and not done.stderr, done.stderr
    finally:
        subprocess.run(["umount", tmp_path / "mounted"], check=True)
    assert team.run(f"run --mount {{H}}={tmp_path}/mounted:ro -- cat {tmp_path}/mounted/final/6")[1].split()[-2:] == ["6", "7"]
    assert team.run(f"mount {{O}}/ {tmp_path}/mounted --scratch {tmp_path}", status=None)[0]


# ---- Python ----

NO_REQUEST = "it sends no request of its own"
NOT_CALLED = {
    "Bucket.create": "the bucket is not the user's",
    "Bucket.destroy": "the bucket is not the user's",
    "local": "it starts a node of its own",
    "lightning": NO_REQUEST,
    "corpus.Corpus.to_dataset": "it sends the requests of read(), and requires another large package",
    **dict.fromkeys(["Entry", "Info", "Sample", "Epoch", "shards.expand", "shards.split", "shards.members"], NO_REQUEST),
    **dict.fromkeys(["Error", "NotFound", "Exists", "Denied", "Unreachable", "TimedOut", "Busy", "Damaged", "Changed", "Invalid"], NO_REQUEST),
    **{f"torch.Samples.{name}": NO_REQUEST for name in ("skipped", "steps_left", "set_epoch", "advance", "state_dict", "load_state_dict")},
}


@pytest.fixture(scope="module")
def package(tmp_path_factory):
    folder = tmp_path_factory.mktemp("package")
    subprocess.run([ROOT / "python/build-in-place", folder], check=True)
    sys.path.insert(0, str(folder))
    yield folder
    sys.path.remove(str(folder))


@contextlib.contextmanager
def recording(package):
    """Yields the set of the package's functions that are called on this thread, such as "corpus.Corpus.read"."""
    def note(code, _):
        if code.co_filename.startswith(str(package)):
            called.add(code.co_qualname.removesuffix(".__init__"))
        return sys.monitoring.DISABLE

    called, tool = set(), sys.monitoring.PROFILER_ID
    sys.monitoring.use_tool_id(tool, "folders")
    sys.monitoring.register_callback(tool, sys.monitoring.events.PY_START, note)
    sys.monitoring.set_events(tool, sys.monitoring.events.PY_START)
    try:
        yield called
    finally:
        sys.monitoring.set_events(tool, 0)
        sys.monitoring.free_tool_id(tool)


def test_the_top_of_a_new_users_folder(package, admin, folder_user, bucket, monkeypatch, caplog):
    import orlop
    from orlop.fs import OrlopFileSystem

    for name, value in folder_user.env().items():
        monkeypatch.setenv(name, value)
    admin.orlop("bucket", "settings", "set", bucket, "versioning", "on")
    fs, home = OrlopFileSystem(skip_instance_cache=True), f"{bucket}/team"
    assert fs.isdir(home) and fs.ls(home) == fs.find(home) == fs.glob(f"{home}/*") == [] and fs.du(home) == 0
    assert not fs.exists(f"{home}/absent")
    fs.pipe(f"{home}/a.txt", b"a")
    assert len(orlop.freeze(f"ais://{home}", f"ais://{home}/all.frozen")) == 1 and "versions" not in caplog.text

    lister = admin.add_user(f"--bucket={bucket}=LIST-OBJECTS")
    with pytest.raises(PermissionError):
        OrlopFileSystem(token=lister.token).info(f"{home}/a.txt")


def use_bucket(orlop, team, _):
    b = orlop.Bucket(team.names["B"])
    names = [f"team/py/{n}" for n in range(8)]
    for name in names:
        b.put(name + ".tmp", name.encode(), if_absent=True)
        b.rename(name + ".tmp", name)
    b.copy(names[0], "team/copy")
    b.put("team/copy", b"new", if_match=b.info("team/copy").etag)
    b.delete("team/copy")
    assert [entry.name for entry in b.list("team/py/")] == list(b.names("team/py/")) == names
    assert b.get(names[0]) == b"team/py/0" and b.readinto(names[1], bytearray(9)) == 9
    assert [bytes(data).decode() for data in b.get_many(names)] == sorted(bytes(sample).decode() for sample in b.epoch(names)) == names
    assert b.get("team/data/all-0.tar", member="a.txt") == b"second"
    assert len(list(orlop.shards.samples(b, "team/data/all-{0..0}.tar"))) == 2
    with pytest.raises(orlop.Error, match="not replicated"):
        b.wait_replicated("team/")
    for call in b.create, b.destroy, b.names, lambda: b.get(f"other-team/{SECRET}"), lambda: b.rename(names[0], "other-team/x"):
        with pytest.raises(orlop.Denied):
            call()
    assert pickle.loads(pickle.dumps(b)).get(names[0])


def use_fsspec(orlop, team, tmp_path):
    from orlop.fs import OrlopFileSystem, buckets

    fs, home = OrlopFileSystem(), team.home.removeprefix("ais://")
    assert buckets() == [home.split("/")[0]]
    assert fs.isdir(home) and fs.exists(f"{home}/data") and not fs.exists(f"{home}/absent") and fs.ls(home)
    fs.makedirs(f"{home}/fs", exist_ok=True)
    fs.put(f"{team.local}/", f"{home}/fs/tmp/", recursive=True)
    fs.put_file(team.local / "a.txt", f"{home}/fs/tmp/c")
    with fs.open(f"{home}/fs/tmp/d", "wb") as file:
        file.write(b"d")
    fs.mv(f"{home}/fs/tmp", f"{home}/fs/final", recursive=True)
    fs.copy(f"{home}/fs/final/d", f"{home}/fs/final/e")
    assert len(fs.find(f"{home}/fs")) == len(fs.glob(f"{home}/fs/*/*")) == 5 and fs.du(home) > 0 and list(fs.walk(home))
    fs.get_file(f"{home}/fs/final/e", tmp_path / "e")
    fs.get(f"{home}/fs/final", str(tmp_path / "final"), recursive=True)
    assert fs.cat(f"{home}/fs/final/e") == (tmp_path / "e").read_bytes() == (tmp_path / "final/e").read_bytes() == b"d"
    with urllib.request.urlopen(fs.sign(f"{home}/fs/final/e")) as response:
        assert response.read() == b"d"
    fs.rm(f"{home}/fs", recursive=True)
    with pytest.raises(PermissionError):
        fs.ls(team.other)


def use_data_sets(orlop, team, tmp_path):
    from orlop import corpus
    from orlop.__main__ import main

    b, home = orlop.Bucket(team.names["B"]), team.home
    b.put("team/text/rows.jsonl", b"".join(json.dumps({"text": f"row {n}", "file": "team/data/b.txt"}).encode() + b"\n" for n in range(8)))
    files = orlop.freeze(f"{team.data}/", f"{home}/files.frozen")
    orlop.freeze(f"{home}/text/*.jsonl", f"{home}/rows.frozen", unit="lines", objects="file")
    b.put("team/data/a.txt", b"third")
    assert b"second" in map(bytes, files.read()), "the frozen version is read"
    assert len(files.copy(f"{home}/archive/")) == 3 and not list(orlop.Frozen(f"{home}/rows.frozen").missing())
    rows = corpus.load(f"{home}/rows.frozen")
    assert len(rows.column("text")) == len(list(rows.read())) == sum(map(len, rows.split([1, 1], by="text"))) == 8
    assert len(list(corpus.mix([rows.subset([0, 1]), rows.subset([2, 3]).map(dict)]).read())) == 4
    rows = corpus.load(f"{home}/rows.frozen", objects=False)
    assert list(rows.pack(4, lambda _: [1, 2]).read()) and len(rows.tokenize(f"{home}/tokens.frozen", lambda _: [1, 2]))
    for words in (["freeze", f"{home}/text/", f"{home}/again.frozen"], ["show", f"{home}/files.frozen"], ["check", f"{home}/files.frozen"],
                  ["diff", f"{home}/again.frozen", f"{home}/again.frozen"], ["copy", f"{home}/again.frozen", f"{home}/again/"],
                  ["publish", f"{home}/files.frozen", f"{home}/prod.frozen"], ["download", f"{home}/prod.frozen", str(tmp_path / "model")]):
        assert not main(words), words


def use_training(orlop, team, tmp_path):
    import torch
    import torch.distributed.checkpoint as dcp

    from orlop import checkpoints
    from orlop.torch import Objects, Samples, load, save, storage_reader, storage_writer
    from orlop.transformers import Checkpoints

    run, state = f"{team.home}/run", {"weights": torch.ones(2)}
    samples = Samples(f"{team.data}/", batch_size=1, seed=1)
    assert len(list(samples)) == len(Objects(f"{team.data}/")) == 3 and Objects(f"{team.data}/")[1]
    assert samples.names_of_step(0, rank=0, world=1, workers=0, epoch=0)
    save(state, f"{run}/step-1.pt")
    assert torch.equal(load(checkpoints.newest(run))["weights"], state["weights"])
    dcp.save(state, storage_writer=storage_writer(f"{run}/step-2"), no_dist=True)
    dcp.load(state, storage_reader=storage_reader(f"{run}/step-2"), no_dist=True)
    checkpoints.mark(f"{run}/step-2")
    assert os.listdir(checkpoints.download(checkpoints.newest(run), tmp_path / "checkpoint"))

    # The Trainer's calls, without the cost of a model.
    from transformers import TrainerState, TrainingArguments

    arguments = TrainingArguments(str(tmp_path / "output"), use_cpu=True, report_to=[])
    callback = Checkpoints(f"{team.home}/trainer", keep=1)
    callback.on_train_begin(arguments, TrainerState(), None)
    for step in 1, 2:
        (folder := tmp_path / f"output/checkpoint-{step}").mkdir(parents=True)
        TrainerState(global_step=step).save_to_json(str(folder / "trainer_state.json"))
        callback.on_save(arguments, TrainerState(global_step=step), None)
    assert callback.resume(arguments).endswith("checkpoint-2") and not orlop.Bucket(team.names["B"]).names("team/trainer/checkpoint-1/")


def test_every_python_function(team, folder_user, package, tmp_path, monkeypatch, caplog, subtests):
    for name, value in {**folder_user.env(), "ORLOP_CACHE": tmp_path / "cache", "SSL_CERT_FILE": folder_user.ca_file, "HF_HUB_OFFLINE": 1}.items():
        monkeypatch.setenv(name, str(value))
    import orlop

    assert orlop.__file__.startswith(str(package))
    with recording(package) as called, contextlib.redirect_stdout(io.StringIO()) as printed:
        for use in use_bucket, use_fsspec, use_data_sets, use_training:
            with subtests.test(use.__name__):
                use(orlop, team, tmp_path)
    assert SECRET not in printed.getvalue() + caplog.text
    warnings = [record.getMessage() for record in caplog.records if record.name == "orlop" and "version" in record.getMessage()]
    assert len(warnings) == 1 and "keep=1 frees no space" in warnings[0], warnings

    public = re.findall(r"^### orlop\.(\S+)", (ROOT / "docs/reference/python.md").read_text(), re.M)
    listed = [name for name in public if not any(f"{name}.".startswith(f"{other}.") for other in NOT_CALLED)]
    assert len(listed) > 40 and not [name for name in listed if re.sub(r"^[a-z]+\.", "", name) not in called]

"""The cluster metadata survives full, failing and damaged state directories, and health reports them."""

import shutil

import pytest

from control_tools import control, control_dir, framed, raft_dir
from lib.node import until
from state_tools import FULL, Voters, inspect, logs_set_aside

UNWRITABLE = "cannot write to its state directory"


@pytest.fixture
def voters(tmp_path, monkeypatch):
    with Voters(tmp_path, monkeypatch) as c:
        yield c


def starts(folder):
    return int(framed(folder / "local.json")["starts"])


def fall_behind(c, members):
    """The control files of the state directory miss a change and a start count."""
    for m in members:
        c.fail(m, FULL, "control/*")
    c.change()
    until("later start counts", lambda: all(starts(m.dirs[0] / "orlop/control") > starts(control_dir(m)) for m in members))


def test_full_state_disks_keep_their_logs(voters):
    fall_behind(voters, voters.members)
    assert len(voters.problems(UNWRITABLE)) == 3
    voters.repair()
    until("health to recover", lambda: not voters.problems(UNWRITABLE))
    for m in voters.members:
        assert all(name in (control_dir(m) / "state.json").read_text() for name in voters.acknowledged)

    fall_behind(voters, voters.members)
    voters.kill_all()
    voters.repair()
    (voters.members[0].dirs[0] / "orlop/control/outage").unlink()  # 0.4.0 does not write it
    voters.start_all()
    voters.check()
    assert not any(map(logs_set_aside, voters.members))


def test_a_snapshot_from_before_the_outage_is_an_old_copy(voters):
    m = voters.followers()[0]
    m.pause()
    shutil.copytree(m.dir / "state", snapshot := m.dir / "snapshot")
    m.go_on()
    until("a later start count", lambda: starts(control_dir(m)) > starts(snapshot / "orlop/control") + 1)
    fall_behind(voters, [m])
    m.kill()
    shutil.rmtree(m.dir / "state")
    snapshot.rename(m.dir / "state")
    m.start()
    voters.check()
    assert logs_set_aside(m) == ["raft.old"]


def test_recovery_without_any_log(voters):
    voters.change()
    for m in voters.members:
        assert "in use" in control(m, "recover", "--yes", check=False).stderr
    voters.kill_all()
    for m in voters.members:
        raft_dir(m).rename(raft_dir(m).with_suffix(".old"))
        assert "missing" in inspect(m)["log_error"]
    newest = max(voters.members, key=lambda m: int(inspect(m)["applied_index"]))
    assert all(name in control(newest, "export") for name in voters.acknowledged)
    assert "no usable Raft log" in control(newest, "recover")
    control(newest, "recover", "--yes")
    newest.start()
    voters.start_all([m for m in voters.members if m is not newest])
    voters.check()

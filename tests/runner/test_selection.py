"""A change selects its own tests, one test can be run by its path, and no test is forgotten."""

import pathlib
import shutil
import subprocess
import sys

import pytest

from runner import budget, forgotten, names, single, table, times
from style import swallowed

TESTS = pathlib.Path(__file__).resolve().parents[1]
SCRIPT = """#!/usr/bin/env python3
import sys
from lib import cases
def good(): pass
def bad(): assert False
cases.run([good, bad], sys.argv[1:])
"""


@pytest.fixture(scope="module")
def scripts():
    parsed = table.in_form(table.parse((TESTS / "steps.txt").read_text(), "steps"), long=False)
    times.load(TESTS / "times.txt", parsed)
    return parsed


@pytest.fixture
def tree(tmp_path, monkeypatch):
    """A checkout with one script and one pytest file. Each has a case that passes and one that fails."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)
    monkeypatch.setenv("TEST_PYTHON", sys.executable)
    for folder in "a", "s3":
        (tmp_path / "tests" / folder).mkdir(parents=True)
    (tmp_path / "tests/a/script").write_text(SCRIPT)
    (tmp_path / "tests/a/script").chmod(0o755)
    (tmp_path / "tests/a/test_b.py").write_text("def test_good(): pass\ndef test_bad(): assert False\n")
    return tmp_path / "tests"


@pytest.mark.parametrize("folder, steps", [("src/flow/site", "replication"), ("src/flow/hub", "hub"), ("src/backend", "clouds cluster/cloud"),
                                           ("src/mount", "mount cli/mount"), ("csi", "csi")])
def test_a_change_gets_its_own_tests_despite_a_newer_commit_in_shared_files(scripts, folder, steps):
    own = {s.name for s in table.named(scripts, steps.split(), long=False)}
    run = table.with_needs(scripts, budget.whole_run(scripts, [["src/base/b.c", "tests/steps.txt"], [f"{folder}/a.c"]])[0])
    assert own - {s.name for s in run} == set()
    assert sum(map(times.minutes, run)) <= budget.WHOLE_RUN_MINUTES - budget.OVERHEAD_MINUTES


@pytest.mark.parametrize("helper, user", [("cluster/clockshim.c", "time/years"), ("clouds/double.py", "mount/conditions"),
                                          ("s3/requirements.txt", "cluster/reader")])
def test_a_helper_calls_for_its_users_in_other_folders(scripts, helper, user):
    assert table.specificity(table.named(scripts, [user], long=False)[0], f"tests/{helper}")


@pytest.mark.parametrize("minutes, fits", [(21, True), (22, False)])
def test_a_whole_run_adds_up_its_scripts(minutes, fits):
    steps = table.parse("[builds: 50 minutes]\nbuild:release | | true\na | | true\n[peripheral: 50 minutes]\nb | | true", "steps")
    for step in steps:
        step.seconds = (1, minutes * 120)
    assert [fault[:11] for fault in budget.check(steps)[1]] == ([] if fits else ["a whole run"])


@pytest.mark.parametrize("source, refused", [
    ("try: assert a\nexcept Exception: pass", True), ("try: f()\nexcept (OSError, AssertionError) as e: ok = False", True),
    ("try: f()\nexcept: pass", True), ("with a, contextlib.suppress(Exception): f()", True), ("assert a or True", True),
    ("try: f()\nexcept Exception as e: print(e)", True), ("try: assert a\nexcept Exception as e: assert e.b", True),
    ("assert (a for a in b)", True), ("try: assert a\nexcept OSError: pass", False), ("assert a or b", False),
    ("try: f()\nexcept Exception as e: wrong.append(e)", False), ("try: f()\nexcept Exception: g(); raise", False)])
def test_a_check_that_cannot_fail_is_refused(source, refused):
    assert bool(list(swallowed.findings(source))) == refused


@pytest.mark.parametrize("word, status, output", [
    ("tests/a/script::good", 0, "1 passed"), ("tests/a/script", 1, "FAIL  bad"), ("tests/a/script::god", 2, "did you mean 'good'"),
    ("tests/a/test_b.py::test_good", 0, "1 passed"), ("tests/a/test_b.py", 1, "1 failed, 1 passed"),
    ("tests/a/test_b.py::test_god", 2, "no case"), ("tests/a/test_b.py::test_good[1]", 1, "not found"), ("tests/b", 2, "no file")])
def test_paths_and_cases(tree, word, status, output):
    shutil.copy(TESTS / "run", tree)
    for name in "lib", "pytest.ini":
        (tree / name).symlink_to(TESTS / name)
    (tree / "steps.txt").write_text("build:release | | true\na | | tests/a/script")
    done = subprocess.run([sys.executable, tree / "run", word], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert done.returncode == status and output in done.stdout, done.stdout


def test_one_case_of_a_unit_test(scripts, monkeypatch):
    monkeypatch.chdir(TESTS.parent)
    monkeypatch.delenv("TEST_REPORTS", raising=False)
    (script,) = single.scripts_for("src/base/str_test.c::test_compare", scripts, long=False)
    assert subprocess.check_output(f"{script.command} -V", shell=True, text=True).count("[ RUN      ]") == 1


@pytest.mark.parametrize("script", ["cli/everyday", "cli/odd", "cluster/away", "cluster/jobs", "compat/settings", "replication/run"])
def test_a_script_refuses_a_mistyped_case(script):
    done = subprocess.run([TESTS / script, "xyzzy"], capture_output=True, text=True)
    assert done.returncode != 0 and "no case xyzzy" in done.stderr, done.stderr


def test_forgotten_tests(tree):
    def missed(*commands):
        steps = table.parse("".join(f"s{i} | needs=nothing | {command}\n" for i, command in enumerate(commands)), "steps")
        return [fault.split()[3].removeprefix("tests/").rstrip(";") for fault in forgotten.check(steps)]

    both = "tests/a/script", "tests/lib/pytest tests/a/test_b.py"
    assert missed() == ["a/script", "a/test_b.py"]
    assert missed(*both) == []
    assert missed(f"{both[0]} good", f"{both[1]}::test_good") == ["a/script::bad", "a/test_b.py::test_bad"]
    shutil.copy(tree / "a/test_b.py", tree / "s3")
    assert missed(*both, "tests/s3/run --ignore=test_{b,c}.py", "tests/s3/run test_c.py") == ["s3/test_b.py"]
    (tree / "a/script").write_text(SCRIPT + "def unlisted(): pass\n")
    assert missed(*both, "tests/s3/run") == ["a/script::unlisted"]


@pytest.mark.parametrize("name, command, fault", [
    ("clouds/slow_cloud", "tests/lib/pytest tests/clouds/test_slow_cloud.py::test_a", ""), ("s3/nginx", "tests/s3/run test_nginx.py", ""),
    ("hub/run:address", "tests/sanitized address tests/hub/run", ""), ("build:asan", "./dev build asan", ""),
    ("cloud/slow", "tests/lib/pytest tests/clouds/test_slow_cloud.py", "must be named clouds/slow_cloud"),
    ("hub/run:thread", "tests/sanitized address tests/hub/run", "does not have the word 'thread'")])
def test_a_step_is_named_after_its_command(name, command, fault):
    faults = names.check(table.parse(f"{name} | needs=nothing | {command}", "steps"))
    assert [fault in message for message in faults] == [True] * bool(fault)


def test_new_shell_and_javascript_files_are_linted(tmp_path):
    subprocess.run(["git", "clone", "-q", "--shared", "--no-checkout", TESTS.parent, tmp_path], check=True)
    for file in "dev", ".ci/run", "tests/style/added", "tests/lib/conda", "tests/lib/results.py":
        (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(TESTS.parent / file, tmp_path / file)
    (tmp_path / "tests/lib/conda").write_text(f'#!/bin/sh\nexec "{TESTS}/lib/conda" "$@"\n')
    (tmp_path / "new").write_text("#!/bin/sh -e\nunused=1\n")
    (tmp_path / "new.cjs").write_text("debugger;\n")
    done = subprocess.run([tmp_path / "tests/style/added"], capture_output=True, text=True)
    assert done.returncode == 1 and "new:2:1" in done.stdout and "new.cjs:1:1" in done.stderr, done

"""The checks of new code fail on planted examples, and pass on commits that only move code."""

import pathlib
import subprocess
import sys

import pytest

STYLE = pathlib.Path(__file__).resolve().parent
OLD_C = '''/* Frees it. The parcel of flow/a/old.c lies in memory that flow__a_take() has returned. */
bool is_busy(struct err *e)
{
        return e != NULL && strstr(e->msg, "is busy now") != NULL;
}
'''
OLD_PYTHON = '''def is_busy(e):
    """Whether it is busy."""
    return "busy" in str(e)  # the answer of a node
'''


class Repository:
    def __init__(self, root):
        self.root = root
        self.git("init", "-q")
        self.commit({"src/a/old.c": OLD_C, "python/orlop/old.py": OLD_PYTHON})
        self.git("tag", "base")

    def git(self, *args):
        subprocess.run(["git", "-c", "user.name=t", "-c", "user.email=t@example.com", *args], cwd=self.root, check=True)

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def commit(self, files):
        self.write(files)
        self.git("add", "-A")
        self.git("commit", "-qm", "change")

    def findings(self, script):
        """The places that the check reports, as FILE:LINE."""
        done = subprocess.run([sys.executable, STYLE / script, "base"], cwd=self.root, capture_output=True, text=True)
        places = [line.split(": ")[1] for line in done.stdout.splitlines() if line.count(": ") > 1]
        assert (done.returncode, done.stderr) == (int(bool(places)), "")
        return places


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


def test_planted_comments(repository):
    repository.commit({
        "src/new.c": 'int a; /* its digest */\n/* Sends a batch.\n * The data is on\n * its way. */\n// Frees them.\n',
        "python/orlop/new.py": 'def f():\n    """Whether it runs."""\n    # A batch is full.\n    # The crew waits.\n',
        "tests/script": "#!/bin/sh\n# Makes the index anew.\n"})
    repository.write({"csi/untracked.go": "// What the volume needs.\n"})
    assert repository.findings("wording.py") == ["csi/untracked.go:1", "python/orlop/new.py:2", "python/orlop/new.py:4",
                                                 "src/new.c:1", "src/new.c:3", "src/new.c:5", "tests/script:2"]


def test_plain_comments(repository):
    repository.commit({
        "src/new.c": '/* Frees the batch and its `parcel`. It may be null. See crew_stop() and os/crew.h. */\nchar *a = "/*it*/";\n',
        "tests/new.py": '# The batch is sent when\n# it is full.\na = "# it"\n'})
    assert repository.findings("wording.py") == []


def test_only_the_changed_sentence_of_an_old_comment_is_checked(repository):
    repository.commit({"src/a/old.c": OLD_C.replace("Frees it.", "Closes it.")})
    assert repository.findings("wording.py") == ["src/a/old.c:1"]


def test_planted_decisions(repository):
    refused = ['strstr(e->msg, "full")', 'strstr(w.error.message, "full")', 'str_starts(str_of(ret_error->message), STR("full"))',
               'strcasestr(err_text(e, text, sizeof(text)), "full")', 'strcmp("full", e.message)', "strstr(text, FULL)",
               'const char *cause = e->cause->msg; strstr(cause, "full")', 'strstr(message, "full")']
    allowed = ['strstr(url, "://")', 'strstr(e.tcode, "Bck")', '/* strstr(e->msg, "full") */', "strstr(shown, e->msg)",
               "str_find_str(event->message, field)", '}\nstrstr(text, "=")']
    body = ";\n".join(refused + allowed)
    repository.commit({"src/new.c": body, "src/cli/fail.c": body, "src/store/records/rocksdb.c": body, "src/new_test.c": body,
                       "python/orlop/new.py": '"full" in str(e)\nerror.message.startswith("full")\n"://" in str(path)\n'})
    assert repository.findings("error_text.py") == ["python/orlop/new.py:1", "python/orlop/new.py:2",
                                                    *(f"src/new.c:{line + 1}" for line in range(len(refused)))]


@pytest.mark.parametrize("script", ["wording.py", "error_text.py"])
def test_moved_code_is_exempt_and_copied_code_is_not(repository, script):
    """The move also renames, indents and wraps the code, as a move to another folder or into a class does."""
    moved = OLD_C.replace("flow/a/", "flow/b/").replace("flow__a_", "flow__b_").replace(" in memory", "\n * in memory")
    moved = moved.replace('"is busy now"', '\n "is busy "\n "now"')
    method = "class Node:\n" + "".join(f"    {line}\n" for line in OLD_PYTHON.splitlines())
    repository.git("rm", "-q", "src/a/old.c")
    repository.commit({"src/b/moved.c": "int other;\n" + moved, "python/orlop/old.py": "", "python/orlop/moved.py": method})
    assert repository.findings(script) == []
    repository.commit({"src/c/copy.c": OLD_C})
    assert {place.split(":")[0] for place in repository.findings(script)} == {"src/c/copy.c"}


def test_code_may_move_out_of_an_exempt_file(repository):
    decision = 'bool lacks = strstr(e->msg, ".sst") || strstr(e->msg, ".ldb");\n'
    repository.commit({"src/store/fsck/engine.c": decision})
    repository.git("tag", "-f", "base")
    repository.commit({"src/store/fsck/tables.c": decision})
    assert repository.findings("error_text.py") == ["src/store/fsck/tables.c:1"]
    repository.commit({"src/store/fsck/engine.c": ""})
    assert repository.findings("error_text.py") == []


def test_both_places_are_named_if_a_new_comment_repeats_a_moved_one(repository):
    repository.commit({"src/a/old.c": "", "src/b/new.c": "/* Frees it. */\n", "src/c/moved.c": OLD_C})
    done = subprocess.run([STYLE / "wording.py", "base"], cwd=repository.root, capture_output=True, text=True)
    assert done.returncode == 1 and "src/b/new.c:1" in done.stdout and "src/c/moved.c:1" in done.stdout


@pytest.mark.parametrize("script", ["wording.py", "error_text.py"])
def test_a_mistake_in_the_call_is_no_pass(repository, script):
    def run(commit):
        return subprocess.run([STYLE / script, commit], cwd=repository.root / "python", capture_output=True, text=True)

    repository.write({"src/copy.c": OLD_C})
    assert "src/copy.c:" in run("base").stdout
    mistyped = run("bsae")
    assert mistyped.returncode == 2 and '"bsae" is not a commit' in mistyped.stderr
    repository.write({"python/orlop/broken.py": "a = 1\ndef (\n"})
    assert run("base").stderr.startswith("python/orlop/broken.py:2: ")

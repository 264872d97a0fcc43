"""Two ordinary users follow docs/train/folder-to-model.md at the same time."""

import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/train/folder-to-model.md").read_text()


def blocks(language, name):
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE.replace("alice", name), re.M | re.S)


def test_two_users_at_once(cluster, admin, tmp_path):
    subprocess.run([ROOT / "python/build-in-place", tmp_path / "package"], check=True)
    admin.orlop("bucket", "create", "ais://train")
    admin.orlop("role", "add", "trainers", "--bucket", "train=rw")
    subprocess.run(["bash", "-ec", blocks("sh", "")[0]], env=admin.env(), check=True)

    def follow(name, member):
        (home := tmp_path / name).mkdir()
        shutil.copy(admin.ca_file, home / "ca.pem")
        (password := home / f"{name}.password").touch(0o600)
        password.write_text(os.urandom(12).hex())
        admin.orlop("user", "add", name, "--role", "trainers", "--password-file", password)
        script = "".join(blocks("sh", name)[1:]).replace("https://10.0.0.1:8080", member.node.url)
        env = {"HOME": home, "PYTHONPATH": tmp_path / "package", "OMP_NUM_THREADS": "1",
               "PATH": f"{os.path.dirname(sys.executable)}:{admin.env()['PATH']}"}
        done = subprocess.run(["bash", "-euc", script], cwd=home, env=env, capture_output=True, text=True)
        assert done.returncode == 0 and not re.search("warning|no versions", done.stderr), done.stdout + done.stderr
        for line in "".join(blocks("text", name)).splitlines():
            assert re.search(f"^{re.escape(line).replace('…', '.*')}$", done.stdout, re.M), (line, done.stdout)
        admin.orlop("head", f"ais://train/{name}/model.pt")

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(follow, ("alice", "bob"), cluster.members[1:]))


def test_the_hints_for_likely_mistakes(admin):
    for word in "freeze", "show", "check", "diff":
        assert f'"python -m orlop {word}"' in admin.orlop(word, "--unit", "rows", "ais://train/v1.frozen", status=2).stderr
    said = admin.orlop("etl", "add", "own", "--", "python3", "resize.py", status=None).stderr
    assert "orlopd --etl FILE" in said and "login" not in said

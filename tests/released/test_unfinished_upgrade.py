"""The chart's hook, the Ansible role's script, restore and import refuse a running cluster of 0.8.0 whose upgrade is not finished."""

import os
import pathlib
import subprocess

from lib.node import BINARY, ROOT, Node, free_port, make_cert
from lib.orlop import Cluster, until
from lib.releases import PREVIOUS, PREVIOUS_LEVEL, released

SCRIPTS = ROOT / "dist/ansible/roles/orlop/files"
OLD_LEVEL = ["--feature-level", str(PREVIOUS_LEVEL - 1)]


def run(*words, programs=BINARY, **env):
    path = f"{pathlib.Path(programs).parent}:{SCRIPTS}:{os.environ['PATH']}"
    return subprocess.run([*map(str, words)], env={"PATH": path, **env}, capture_output=True, text=True, check=False)


def key_file(path, letter="k"):
    path.write_text(32 * letter)
    path.chmod(0o600)
    return str(path)


def role(node, key, programs=BINARY):
    """The role runs its script with the installed command, before it replaces that."""
    script = (SCRIPTS / "orlop-may-stop").read_text()
    return run("sh", "-c", script, "orlop-may-stop", "--level", f"127.0.0.1:{node.port}", programs=programs, ORLOP_TOKEN_KEY=key)


def hook(node, key, folder, programs=BINARY):
    return run("sh", ROOT / "dist/helm/orlop/files/check.sh", folder, programs=programs,
               RUNNING_AT=f"127.0.0.1:{node.port}", RUNNING_KEY=key)


def test_a_running_cluster_is_refused_until_its_upgrade_is_finished(tmp_path):
    old, key = released(PREVIOUS, "orlop"), key_file(tmp_path / "key")
    cert, cert_key = make_cert(tmp_path)
    c = Cluster(0, 0, both=3, mountpaths=1, args=OLD_LEVEL)
    for m in c.members:
        m.binary = old

    def orlop(*words):
        token = run("orlop", "token", "make", "--key", key, "--user", "a", "--admin", "--cluster=", "--audience", "store").stdout
        return run("orlop", "--endpoint", f"https://127.0.0.1:{node.port}", "--insecure", *words, ORLOP_TOKEN=token.strip())

    def restart(*args):
        c.args = [*map(str, args)]
        for m in c.members:
            m.start()

    def stop():
        for m in c.members:
            assert m.stop() == 0

    with c:
        node = c.rebalanced().members[0].node
        with c.wire() as w:
            w.expect(w.create_bucket("b"))
        for words in ("backup", "ais://b", tmp_path / "backup"), ("restore", tmp_path / "backup"), ("import", f"{node.url}/s3"):
            done = run("orlop", "--endpoint", node.url, *words, AWS_ACCESS_KEY_ID="a", AWS_SECRET_ACCESS_KEY="b",
                       AWS_EC2_METADATA_DISABLED="true")
            assert (done.returncode != 0) == (f"feature level {PREVIOUS_LEVEL - 1}" in done.stderr) == (words[0] != "backup"), done
        for done in role(node, key, old), hook(node, key, tmp_path):
            assert done.returncode == 1, done
            assert f"level {PREVIOUS_LEVEL - 1}" in done.stderr and "Upgrade all nodes to 0.8.0" in done.stderr and "stop all nodes" in done.stderr, done
        assert hook(node, key, tmp_path, old).returncode == 0, "the chart cannot install 0.8.0"

        stop()
        for done in role(node, key, old), hook(node, key, tmp_path):
            assert done.returncode == 0 and "no node responds" in done.stdout, done

        restart("--token-key", key, "--tls-cert", cert, "--tls-key", cert_key)
        until("the audience", lambda: orlop("config", "set", 'auth.required_claims.aud=["store"]').returncode == 0)
        until("all nodes", lambda: "enables the new features" in orlop("cluster", "upgrade", "status").stdout)
        for done in role(node, key, old), hook(node, key, tmp_path):
            assert done.returncode == 1 and 'Run "orlop cluster upgrade finish" first' in done.stderr, done
        done = hook(node, key_file(tmp_path / "other", "o"), tmp_path)
        assert done.returncode == 1 and "signature is wrong" in done.stderr, done

        until("the end of the upgrade", lambda: "is finished" in orlop("cluster", "upgrade", "finish").stdout)
        until("the new level", lambda: f"level: {PREVIOUS_LEVEL}" in orlop("cluster", "upgrade", "status").stdout)
        for done in role(node, key, old), hook(node, key, tmp_path):
            assert done.returncode == 0 and "not checked" not in done.stdout, done
        stop()


def test_a_single_node_passes(tmp_path):
    args = [*OLD_LEVEL, "--init", "--cluster-listen", f"127.0.0.1:{free_port()}"]
    with Node(args=args, binary=released(PREVIOUS)) as node:
        done = role(node, key_file(tmp_path / "key"))
        assert (done.returncode, done.stdout, done.stderr) == (0, "", ""), done

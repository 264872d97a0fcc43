"""An ordinary user runs each example of docs/start/clients.md, at the cluster and through a gateway. Run it with `clients`."""

import os
import pathlib
import re
import subprocess
import sys

import pytest

import lib.cluster
from lib.node import BINARY, free_port

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
PAGE = (DOCS / "start/clients.md").read_text()
BLOCKS = {title: (language, text) for title, language, text in
          re.findall(r"^#+ ([^\n]*)\n.*?^```(\w+)\n(.*?)^```$", PAGE, re.M | re.S)}
KEY, CLUSTER, GATEWAY = (BLOCKS.pop(title)[1] for title in ("Connect a client", "The cluster", "A gateway"))
assert len(BLOCKS) + 3 == PAGE.count("\n```\n") >= 14

# There is no network, so DuckDB gets its extension from a package.
PREPARE = {"DuckDB": "python -c 'import duckdb_extensions as d; d.import_extension(\"httpfs\")'\n"}


def tutorial_certificate(folder, _):
    """The Rust clients refuse a self-signed certificate, so this runs the tutorial's commands for a CA."""
    commands = "\n".join(re.findall(r"^openssl req (?:.*\\\n)*.*$", (DOCS / "start/first-cluster.md").read_text(), re.M))
    subprocess.run(["sh", "-ec", commands.replace("10.0.0.", "127.0.0.") + "\ncat tls.pem ca.pem >cert.pem"], cwd=folder, check=True)
    return folder / "cert.pem", folder / "tls.key"


@pytest.fixture(scope="module")
def shared_cluster():
    """Its first node has an S3 port."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(lib.cluster, "make_cert", tutorial_certificate)
        cluster = lib.cluster.Cluster(both=3, proxies=0, targets=0, secure=True, faults=False)
    first = cluster.members[0]
    cluster.s3_address, plain = f"127.0.0.1:{free_port()}", first.args
    first.args = lambda *more: plain("--s3-listen", cluster.s3_address, *more)
    with cluster:
        yield cluster.rebalanced()


@pytest.mark.parametrize("client", BLOCKS)
@pytest.mark.parametrize("way", ["cluster", "gateway"])
def test_the_example(add_gateway, cluster, user, bucket, tmp_path, way, client):
    language, text = BLOCKS[client]
    if language == "python":
        text = f"python - <<'END'\n{text}END\n"
    env = {name: value for name, value in user.env().items() if name.startswith("ORLOP_")}
    folders = [pathlib.Path(program).parent for program in (BINARY, sys.executable, os.environ["DOCS_PYTHON"])]
    env |= {"HOME": str(tmp_path), "PATH": ":".join(map(str, [*folders, "/usr/bin", "/bin"])), "LANG": "C.UTF-8",
            "AWS_EC2_METADATA_DISABLED": "true", "PYTHONPATH": os.environ["CLIENTS"] if language == "python" else ""}
    if way == "cluster":
        settings = CLUSTER.replace("10.0.0.1:9000", cluster.s3_address).replace("/etc/orlop", str(cluster.root))
    else:
        gateway = add_gateway()
        gateway.host, gateway.tls = "127.0.0.1", False  # as the page has it
        # Nothing listens at the proxy's address, so a client that ignores no_proxy fails.
        settings = "export http_proxy=http://127.0.0.1:1\n" + GATEWAY.replace(":9000", f":{gateway.start().cluster_port}")
    example = re.sub(r"\btrain\b", bucket, text)
    example = example.replace("https://10.0.0.1:8080", env["ORLOP_ENDPOINT"]).replace("/etc/orlop", str(cluster.root))
    script = KEY + settings + PREPARE.get(client, "") + example + example  # readers repeat an example
    done = subprocess.run(["bash", "-euo", "pipefail", "-c", script], cwd=tmp_path, env=env, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0 and "hello" in done.stdout, done.stderr[-2000:]
    assert user.orlop("ls", "-r", f"ais://{bucket}").stdout

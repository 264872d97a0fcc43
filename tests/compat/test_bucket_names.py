"""Commands take a bucket in a namespace, and one of an attached cluster by its alias, also at its first use."""

import io
import json
import pathlib
import subprocess
import tarfile
from collections.abc import Iterator

import pytest

from lib.orlop import BINARY, Node

# Each command, and the object that it creates in the bucket.
COMMANDS = {
    "quota set {bucket} --size 1GiB": "",
    "quota rm {bucket}": "",
    "job start scrub {bucket} --wait": "",
    "get-batch {bucket} /dev/null old": "",
    "can get {bucket}/old": "",
    "cp ais://source/o {bucket}/new": "new",
    "bucket cp ais://source {bucket} --wait": "o",
    "shard create ais://source/o {bucket}/new.tar": "new.tar",
    "shard sort ais://source/s.tar {bucket}/new-{{0..9}}.tar --size 1MiB": "new-0.tar",
    "fetch {link} {bucket}/new --wait": "new",
}


def orlop(node: Node, *words: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([pathlib.Path(BINARY).with_name("orlop"), "--endpoint", node.url, *words], input=stdin, capture_output=True, check=False)


def succeed(node: Node, *words: str, stdin: bytes = b"") -> bytes:
    done = orlop(node, *words, stdin=stdin)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def nodes() -> Iterator[tuple[Node, Node]]:
    shard = io.BytesIO()
    with tarfile.open(fileobj=shard, mode="w") as tar:
        tar.addfile(tarfile.TarInfo("a.txt"))
    with Node() as far, Node(args=["--download-from", "127.0.0.0/8"]) as near, near.wire() as w:
        w.expect(w.request("PUT", "/v1/cluster/attach?what=remote", None, {"Ais-Remote-Ais-Alias": "far", "Ais-Remote-Ais-Url": far.url}))
        w.expect(w.create_bucket("source"))
        w.expect(w.put("source", "o", b"data"))
        w.expect(w.put("source", "s.tar", shard.getvalue()))
        yield near, far


@pytest.mark.parametrize("space", ["#team", "@far"])
@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: command.split(" {")[0].split(" ais:")[0].replace(" ", "-"))
def test_command(nodes: tuple[Node, Node], space: str, command: str) -> None:
    near, far = nodes
    name = f"{space[1:]}-{list(COMMANDS).index(command)}"
    bucket = f"ais://{space}/{name}"
    home, there = (far, f"ais://{name}") if space == "@far" else (near, bucket)
    succeed(home, "bucket", "create", there)
    succeed(home, "put", "-", f"{there}/old", stdin=b"old")
    succeed(near, *command.format(bucket=bucket, link=f"{near.url}/v1/objects/source/o").split())
    succeed(home, "head", f"{there}/{COMMANDS[command] or 'old'}")
    with near.wire() as w:
        known = json.loads(w.expect(w.request("GET", "/v1/daemon?what=bmd"))[2])["providers"]["ais"]
    spaces = [key for key, buckets in known.items() if name in buckets]
    assert len(spaces) == 1 and spaces[0] not in ("@#", "@far#"), spaces


def test_the_hint_for_an_unknown_alias(nodes: tuple[Node, Node]) -> None:
    done = orlop(nodes[0], "quota", "set", "ais://@nobody/data", "--size", "1GiB")
    assert done.returncode == 3 and b"no cluster is attached" in done.stderr and b"aws" not in done.stderr

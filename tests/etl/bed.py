"""What the tests of ETL jobs share: the Python environment with the SDK and Pillow, a node, and the `orlop` command."""

import contextlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile

from lib import namespaces
from lib.node import BINARY
from lib.orlop import Node, scratch, skip

TESTS = pathlib.Path(__file__).resolve().parents[1]
ORLOP = pathlib.Path(BINARY).parent / "orlop"


def enter_environment():
    """Runs the script again in build/venv-etl, which is also the interpreter of the nodes' classes."""
    if not namespaces.available():
        skip("no namespaces here")
    if not sys.prefix.endswith("venv-etl"):
        command = [TESTS / "lib/venv", "etl", TESTS / "etl/requirements.txt"]
        python = subprocess.check_output(command, text=True).strip()
        os.execv(python, [python, *sys.argv])


def interpreter():
    return {"command": [sys.executable], "see": sorted({sys.prefix, sys.base_prefix} - {"/usr"})}


def write_rules(path, **more):
    path.write_text(json.dumps({"commands": ["*"], "classes": interpreter(), **more}))
    return path


class Site:
    """One endpoint, through HTTP and through the command."""

    def __init__(self, url, wire, env=None):
        self.url, self.wire, self.env = url, wire, env or {}

    def start(self, *words):
        command = [ORLOP, "--endpoint", self.url, *map(str, words)]
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                text=True, env={**os.environ, **self.env})

    def orlop(self, *words, status=0, says=""):
        process = self.start(*words)
        out, err = process.communicate()
        assert process.returncode == status and says in err, (words, process.returncode, out, err)
        return out

    def run(self, *words, status=0):
        """The counts of `orlop etl run` that are not 0, and its failures by name."""
        return self.outcome(self.orlop("--json", "etl", "run", *words, status=status))

    def outcome(self, text):
        counts = json.loads(text)
        rows = map(json.loads, self.orlop("--json", "etl", "failures", counts.pop("job")).splitlines())
        failures = [(row["obj_name"].split("/", 3)[3], row["msg"]) for row in rows]
        assert len(failures) == len(dict(failures)) == counts["failed"], (counts, failures)
        return {what: n for what, n in counts.items() if n}, dict(failures)

    def fill(self, bucket, objects):
        if self.wire.bucket_props(bucket) is None:
            self.wire.expect(self.wire.create_bucket(bucket))
        for name, data in objects.items():
            self.wire.expect(self.wire.put(bucket, name, data))

    def contents(self, bucket):
        return {name: self.wire.expect(self.wire.get(bucket, name))[2] for name in self.wire.names(bucket)}

    def init(self, name, cls, python=None, timeout="60s", **env):
        """Sends a class as Etl.init_class() does. Returns the status and the text of the response."""
        from aistore.sdk.etl.webserver import serialize_class

        env["ETL_CLASS_PAYLOAD"] = serialize_class(cls)
        image = "aistorage/runtime_python:" + (python or "{}.{}".format(*sys.version_info))
        runtime = {"image": image, "env": [{"name": k, "value": v} for k, v in env.items()]}
        message = {"name": name, "init_timeout": "150s", "obj_timeout": timeout, "runtime": runtime}
        status, _, body = self.wire.request("PUT", "/v1/etl", json.dumps(message))
        if status != 200:
            self.wire.request("DELETE", f"/v1/etl/{name}")
        return status, body.decode()


@contextlib.contextmanager
def one_node():
    folder = scratch("etl-jobs")
    rules = write_rules(folder / "etl.json")
    with Node(args=["--etl", rules]) as node:
        site = Site(node.url, node.wire(timeout=170))
        site.node, site.rules, site.folder = node, rules, folder
        yield site
    shutil.rmtree(folder)


def pack(members, mode="w"):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode=mode) as tar:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def unpack(data):
    with tarfile.open(fileobj=io.BytesIO(data)) as tar:
        return {member.name: tar.extractfile(member).read() for member in tar}


def picture(rng, size=(64, 48), kind="JPEG"):
    from PIL import Image

    out = io.BytesIO()
    Image.frombytes("RGB", (32, 24), rng.randbytes(32 * 24 * 3)).resize(size, Image.BICUBIC).save(out, kind)
    return out.getvalue()

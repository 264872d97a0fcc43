"""The guide's program for Orbax resumes from a whole checkpoint, wherever in a save its host crashes."""

import contextlib
import os
import re
import socket
import subprocess
import sys
import threading
import types

from lib.node import BINARY, PATIENCE, ROOT, Node, free_port
from mounting import mounted

PROGRAM = re.search(r"### Orbax.*?```python\n(.*?)```", (ROOT / "docs/train/checkpoints.md").read_text(), re.DOTALL)[1]


class Relay:
    """Counts the mount's changes, and calls `crash` instead of forwarding one of them."""

    def __init__(self, url):
        self.listener, self.node = socket.create_server(("127.0.0.1", free_port())), ("127.0.0.1", int(url.rpartition(":")[2]))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.changes, self.most, self.crash = 0, None, None
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, node = self.listener.accept()[0], socket.create_connection(self.node)
            for ends in (client, node), (node, client):
                threading.Thread(target=self.pump, args=ends, daemon=True).start()

    def pump(self, source, destination):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if re.match(rb"(PUT|POST|PATCH|DELETE) /", data):
                    self.changes += 1
                    if self.most and self.changes > self.most:
                        self.crash()
                        break
                destination.sendall(data)
            destination.shutdown(socket.SHUT_WR)


def test_a_crash_during_a_save(tmp_path):
    def run(host, most=None):
        """Returns the program's output. Its host crashes after `most` changes."""
        relay.changes, relay.most = 0, most
        with mounted(types.SimpleNamespace(env=lambda: env | {"ORLOP_ENDPOINT": relay.url}), "ais://runs", tmp_path / host / "runs") as mount:
            job = subprocess.Popen([sys.executable, "-uc", PROGRAM], cwd=tmp_path / host, env=env, stdout=subprocess.PIPE, text=True)
            relay.crash = lambda: (job.kill(), mount.kill())
            output = job.communicate(timeout=10 * PATIENCE)[0]
        assert job.returncode == (-9 if most else 0)
        return output

    def orlop(*words):
        return subprocess.check_output(["orlop", *words], env=env, text=True)

    with Node([tmp_path / "disk"]) as node:
        env = os.environ | {"ORLOP_ENDPOINT": node.url, "PATH": f"{os.path.dirname(BINARY)}:{os.environ['PATH']}", "JAX_PLATFORMS": "cpu"}
        relay = Relay(node.url)
        orlop("bucket", "create", "ais://runs")
        assert run("uninterrupted") == "mean weight: 5.0\n"
        per_save, committed = relay.changes // 5, 0
        orlop("rm", "-r", "ais://runs/jax/")
        for share in 1.9, 0.75, 1.5, None:
            output = run(f"host-{share}", share and int(share * per_save))
            assert output.startswith(f"resumed from step {committed}\n") if committed else output == ""
            committed = max(map(int, re.findall(r"jax/(\d)/commit_success.txt", orlop("ls", "-r", "ais://runs/"))))
        assert output.endswith("mean weight: 5.0\n")

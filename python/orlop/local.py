"""A private node for a notebook or a test. It requires the wheel `orlop-server`, or `orlopd` and `orlop` on the PATH.

    import orlop.local

    node = orlop.local.start()
    orlop.Bucket("ais://data").create().put("hello", b"world")
"""

from __future__ import annotations

import atexit
import contextlib
import importlib.metadata
import os
import pathlib
import re
import secrets
import shutil
import subprocess
import tempfile
import time
from collections.abc import Sequence

from .bucket import Bucket

# Runs the daemon, and stops it when standard input has a line or is closed. The kernel closes that
# pipe when Python exits, so even a killed notebook leaves neither a daemon nor its files behind.
_SUPERVISOR = """
exec 3<&0
"$@" </dev/null 3<&- &
daemon=$!
{ read -r _ <&3; kill $daemon; } &
wait $daemon
kill $! 2>/dev/null
rm -rf "$0"
"""
_START_SECONDS = 300
_defaults: list[Node] = []  # The running nodes that start() returned, oldest first.


def _program(name: str) -> str:
    with contextlib.suppress(importlib.metadata.PackageNotFoundError):
        wheel = importlib.metadata.distribution("orlop-server")
        # `pip install --target` moves the programs to bin/ without updating the list of files.
        for file in (f"bin/{name}", *map(str, wheel.files or ())):
            if os.path.basename(file) == name and os.access(found := str(wheel.locate_file(file)), os.X_OK):
                return found
    if path := shutil.which(name):
        return path
    raise FileNotFoundError(f"{name} is not installed: install the wheel orlop_server-*.whl, "
                            "or add Orlop's programs to the PATH")


class Node:
    """A node on free ports of the loopback interface. It stops when Python exits, or at the end of a `with` block.

    Its credentials are random, so other users of the machine have no access. Its objects are stored in `directory`. The
    default is a temporary directory, **which is deleted when the node stops**. `options` are further arguments of `orlopd`.
    If the node does not start, RuntimeError has its log.
    """

    endpoint: str
    token: str
    s3_endpoint: str
    access_key: str
    secret_key: str

    def __init__(self, directory: str | os.PathLike[str] | None = None, *, options: Sequence[str] = ()) -> None:
        if isinstance(options, str):
            raise TypeError(f"options must be a list of arguments, such as {options.split()}")
        if directory is not None:
            directory = os.path.abspath(os.path.expanduser(directory))
        daemon, command = _program("orlopd"), _program("orlop")
        self.access_key, self.secret_key = secrets.token_hex(10), secrets.token_hex(20)
        self._replaced: dict[str, str | None] = {}
        self._owner = os.getpid()
        self._log = tempfile.TemporaryFile()
        self._last_log = ""
        work = pathlib.Path(tempfile.mkdtemp(prefix="orlop-node-"))
        key = work / "token.key"
        key.touch(0o600)
        key.write_text(secrets.token_hex(32))
        # Variables that are meant for another cluster must not configure this node.
        env = {name: value for name, value in os.environ.items() if not name.startswith(("ORLOP_", "AIS_"))}
        self._process = subprocess.Popen(
            ["/bin/sh", "-c", _SUPERVISOR, work, daemon, "--listen", "127.0.0.1:0", "--s3-listen", "127.0.0.1:0",
             "--token-key", key, *options, work / "data" if directory is None else directory],
            env={**env, "ORLOP_ACCESS_KEY": self.access_key, "ORLOP_SECRET_KEY": self.secret_key},
            stdin=subprocess.PIPE, stdout=self._log, stderr=self._log,
            start_new_session=True)  # Interrupting a notebook's cell must not stop the node.
        atexit.register(self.stop)
        try:
            self._wait_until_ready()
            self.token = subprocess.check_output(
                [command, "--endpoint", self.endpoint, "token", "make", "--key", key, "--user", "local", "--admin",
                 "--expires", "8760h"], env=env, text=True).strip()
        except BaseException:
            self.stop()
            raise

    def _wait_until_ready(self) -> None:
        deadline = time.monotonic() + _START_SECONDS
        while "ready" not in (urls := dict(re.findall(r"^(ready|S3 at) (\S+)\n", self.log(), re.M))):
            if self._process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"orlopd did not start:\n{self.log()[-2000:]}")
            time.sleep(0.02)
        self.endpoint, self.s3_endpoint = urls["ready"], urls.get("S3 at", "")

    def _variables(self) -> dict[str, str]:
        return {"ORLOP_ENDPOINT": self.endpoint, "ORLOP_TOKEN": self.token}

    def bucket(self, uri: str) -> Bucket:
        """A bucket on this node. This does not create it."""
        return Bucket(uri, endpoint=self.endpoint, token=self.token)

    def log(self) -> str:
        """What the daemon has logged."""
        if self._log.closed:
            return self._last_log
        fd = self._log.fileno()
        return os.pread(fd, os.fstat(fd).st_size, 0).decode(errors="replace")

    def stop(self) -> None:
        """Stops the node and waits for it. In a forked process, or a second time, this does nothing."""
        if os.getpid() != self._owner or self._log.closed:
            return
        self._process.communicate(b"\n")
        self._last_log = self.log()
        self._log.close()
        atexit.unregister(self.stop)
        if self in _defaults:
            _defaults.remove(self)
        for name, before in self._replaced.items():
            for other in _defaults:  # A node that started later must not restore this node's values.
                if other._replaced[name] == self._variables()[name]:
                    other._replaced[name] = before
            if os.environ.get(name) == self._variables()[name]:
                del os.environ[name]
                if before is not None:
                    os.environ[name] = before

    def __enter__(self) -> Node:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def start(directory: str | os.PathLike[str] | None = None, *, options: Sequence[str] = ()) -> Node:
    """Starts a `Node`, and sets ORLOP_ENDPOINT and ORLOP_TOKEN until it stops.

    Buckets, data sets and child processes that are created afterwards use this node by default.
    """
    node = Node(directory, options=options)
    node._replaced = {name: os.environ.get(name) for name in node._variables()}
    os.environ.update(node._variables())
    _defaults.append(node)
    return node

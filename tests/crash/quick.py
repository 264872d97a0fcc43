"""What makes many thousand short lives of a daemon cheap: it is linked once and forked for each start, and a connection asks many things at once."""

import array
import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import struct
import subprocess
import tempfile

from lib.orlop import BINARY, Wire

HERE = pathlib.Path(__file__).resolve().parent
PATIENCE = 60  # seconds; counted while we run, since a machine may let tests stand still for longer


class ForkServer:
    """Starts daemons one after the other. Without a C compiler, or with a daemon that can not be preloaded, there is none: see `spawner`."""

    def __init__(self):
        self.control, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with theirs, tempfile.TemporaryDirectory(prefix="orlop-fork-") as base:
            library = f"{base}/forkserver.so"
            subprocess.run([os.environ.get("CC", "cc"), "-std=gnu23", "-O1", "-Wall", "-Wextra", "-shared", "-fPIC", "-o", library, str(HERE / "forkserver.c"), "-ldl"], check=True)
            env = dict(os.environ, LD_PRELOAD=library, LD_BIND_NOW="1", FORKSERVER=str(theirs.fileno()))
            self.proc = subprocess.Popen([BINARY], env=env, pass_fds=[theirs.fileno()], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
            self.spawn(["orlopd", "--help"]).wait()  # the library is loaded by then

    def spawn(self, args):
        ours, theirs = os.pipe()
        text = b"".join(os.fsencode(str(a)) + b"\0" for a in args)
        self.control.sendmsg([text], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [theirs]))])
        os.close(theirs)
        return Child(self.control, ours)

    def close(self):
        self.control.close()
        self.proc.wait()


def spawner():
    """How nodes are started here: a fork server's way, or None for the ordinary one."""
    return ForkServer().spawn if shutil.which(os.environ.get("CC", "cc")) else None


class Child:
    """A started daemon, with what is used of subprocess.Popen."""

    def __init__(self, control, log):
        self.control, self.stderr, self.returncode = control, os.fdopen(log, "rb"), None
        self.pid = self._int()
        if self.pid <= 0:  # for kill() that would be everybody
            raise RuntimeError("the fork server could not fork")

    def _int(self):
        data = self.control.recv(4)
        if len(data) != 4:
            raise RuntimeError("the fork server has ended")
        return struct.unpack("i", data)[0]

    def wait(self, timeout=None):
        if self.returncode is None:
            self.control.settimeout(timeout)
            try:
                self.returncode = os.waitstatus_to_exitcode(self._int())
            except (TimeoutError, BlockingIOError):
                raise subprocess.TimeoutExpired("orlopd", timeout) from None
            finally:
                self.control.settimeout(None)
        return self.returncode

    def poll(self):
        try:
            return self.wait(0)
        except subprocess.TimeoutExpired:
            return None

    def kill(self):
        self.send(signal.SIGKILL)

    def terminate(self):
        self.send(signal.SIGTERM)

    def send(self, sig):
        if self.poll() is None:
            with contextlib.suppress(ProcessLookupError):  # it has just ended, and its status is on the way
                os.kill(self.pid, sig)


class Head:
    """A reply's headers."""

    def __init__(self, text):
        self.lines = [line.partition(":") for line in text.decode("latin-1").split("\r\n")[1:-2]]

    def get_all(self, name):
        name = name.lower()
        return [value.strip() for key, _, value in self.lines if key.lower() == name] or None

    def get(self, name, default=None):
        return (self.get_all(name) or [default])[0]

    def __getitem__(self, name):
        return self.get(name)


class Quick(Wire):
    """A Wire that trusts the server's grammar, for a tenth of the work, and can ask many things before it reads the first answer."""

    LENGTH = re.compile(rb"(?i)\r\ncontent-length:[ \t]*(\d+)")
    AT_ONCE = 64  # so that neither side waits for the other with both directions full

    def __init__(self, port, host="127.0.0.1"):
        self.sock = socket.create_connection((host, port), PATIENCE)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock.settimeout(1)
        self.host, self.buffer = host.encode(), bytearray()

    def close(self):
        self.sock.close()

    def request(self, method, path, body=None, headers=None):
        self.sock.sendall(self.head(method, path, body, headers))
        return self.reply(method)

    def many(self, method, paths):
        """The replies in order."""
        for i in range(0, len(paths), self.AT_ONCE):
            some = paths[i:i + self.AT_ONCE]
            self.sock.sendall(b"".join(self.head(method, p) for p in some))
            for _ in some:
                yield self.reply(method)

    def head(self, method, path, body=None, headers=None):
        body = body.encode() if isinstance(body, str) else body
        more = "".join(f"{k}: {v}\r\n" for k, v in (headers or {}).items())
        length = f"Content-Length: {len(body)}\r\n" if body is not None else ""
        return b"%s %s HTTP/1.1\r\nHost: %s\r\n%s%s\r\n%s" % (method.encode(), path.encode(), self.host, length.encode(), more.encode(), body or b"")

    def more(self):
        for _ in range(PATIENCE):
            try:
                data = self.sock.recv(1 << 18)
            except TimeoutError:
                continue
            if not data:
                raise ConnectionError("the connection ended within a reply")
            self.buffer += data
            return
        raise TimeoutError("no reply")

    def upto(self, mark):
        at = self.buffer.find(mark)
        while at < 0:
            self.more()
            at = self.buffer.find(mark)
        return self.take(at + len(mark))

    def take(self, n):
        while len(self.buffer) < n:
            self.more()
        data = bytes(memoryview(self.buffer)[:n])
        del self.buffer[:n]
        return data

    def reply(self, method):
        head = self.upto(b"\r\n\r\n")
        status, length = int(head[9:12]), self.LENGTH.search(head)
        if method == "HEAD" or status in (204, 304):
            body = b""
        elif length:
            body = self.take(int(length[1]))
        elif b"chunked" in head:
            body = b""
            while size := int(self.upto(b"\r\n"), 16):
                body += self.take(size)
                self.take(2)
            self.upto(b"\r\n")
        else:
            raise ConnectionError(f"a reply without an end: {head!r}")
        return status, Head(head), body

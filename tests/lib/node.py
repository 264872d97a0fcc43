"""One node: a daemon on loopback, and what its life in a test needs. See orlop.py."""

from __future__ import annotations

import atexit
import collections
import faulthandler
import fcntl
import functools
import os
import pathlib
import random
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from typing import IO, Any, NoReturn

from lib import results
from lib.wire import Access, Reply, Unavailable, Wire

ROOT = pathlib.Path(__file__).resolve().parents[2]
BINARY = str(pathlib.Path(os.environ.get("ORLOPD", ROOT / "build/release/orlopd")).resolve())
# Sanitized daemons on busy machines are slow; only a hang reaches this.
PATIENCE = float(os.environ.get("PATIENCE", "60"))
CHEAP_PASSWORDS = {"ORLOP_TEST_PASSWORDS": "weak"}  # A real hash takes 0.3 CPU seconds.
READY = re.compile(r"ready (https?://\S+?)/?$")
DECLARED_DOWN = "is down: it has stopped or sends no heartbeats"
LEAVES = re.compile(r"was asked to leave the cluster|was removed from its cluster")
WITHDRAWS = re.compile(r"stopping \(signal|this node leaves service")

faults: list[float] = []  # the times of note_fault()
_running: set[Node] = set()
_leftovers: list[pathlib.Path] = []
_given = set(range(24600, 24720))  # the stored clusters of tests/released need these ports


@atexit.register
def _clean_up() -> None:
    for node in list(_running):
        node.kill()
    for folder in _leftovers:
        shutil.rmtree(folder, ignore_errors=True)


def _report_failure(kind: type[BaseException], error: BaseException, trace: Any) -> None:
    sys.__excepthook__(kind, error, trace)
    results.failed(error)


def _report_thread_failure(args: threading.ExceptHookArgs) -> None:
    """Other exceptions are left to the test: a thread may lose its connection when a node is killed."""
    threading.__excepthook__(args)
    if isinstance(args.exc_value, AssertionError) and not isinstance(args.exc_value, Unavailable):
        results.failed(args.exc_value)


sys.excepthook = _report_failure
threading.excepthook = _report_thread_failure
# A test that is stopped takes its daemons, mounts and directories with it.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
# The runner asks a test that hangs for the stacks of its threads.
faulthandler.register(signal.SIGUSR2, file=2)


def skip(reason: str) -> NoReturn:
    """Ends a test that this machine can not do."""
    if "lib.fixtures" in sys.modules:
        sys.modules["pytest"].skip(reason, allow_module_level=True)
    results.skipped(reason)
    sys.exit(77)


def note_fault() -> None:
    """Tells the running clusters that the test injects a fault, so nodes may be declared down."""
    faults.append(time.monotonic())


def need_binary() -> None:
    if not os.access(BINARY, os.X_OK):
        sys.exit(f"no {BINARY}: run ./dev build")


def free_port(row: int = 1, again_at: int = 0) -> int:
    """The first of so many free ports in a row. They lie below the kernel's range of outgoing ones,
    so that nobody takes them in between, and are chosen without the test's seed, since two runs
    with the same one may meet. `again_at` asks for a second row, that many ports higher."""
    chance = random.SystemRandom()
    while True:
        first = chance.randrange(20000, 32000 - row - again_at)
        starts = {first, first + again_at}
        ports = [start + i for start in starts for i in range(row)]
        if _given.isdisjoint(ports) and all(map(_is_free, ports)) and all(_reserve(s, row) for s in starts):
            _given.update(ports)
            return first


@functools.cache
def _reservations() -> int:
    return os.open(f"/tmp/orlop-test-ports-{os.geteuid()}", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)


def _reserve(first: int, count: int) -> bool:
    """Keeps other tests away from these ports until this process exits, also while a node is
    stopped. Each port is one locked byte of a shared file."""
    try:
        fcntl.lockf(_reservations(), fcntl.LOCK_EX | fcntl.LOCK_NB, count, first)
        return True
    except BlockingIOError:
        return False


def _is_free(port: int) -> bool:
    with socket.socket() as s:
        try:
            s.bind(("", port))  # at any address
            return True
        except OSError:
            return False


def scratch(prefix: str) -> pathlib.Path:
    """A fresh directory for what is killed but never loses power: in memory when there is room,
    since thousands of small stores are made."""
    shm = pathlib.Path("/dev/shm")
    in_memory = ("TMPDIR" not in os.environ and os.access(shm, os.W_OK)
                 and shutil.disk_usage(shm).free > 1 << 30)
    return pathlib.Path(tempfile.mkdtemp(prefix=prefix, dir=shm if in_memory else None))


def scratch_until_exit(prefix: str) -> pathlib.Path:
    """A scratch() that is removed when this process exits. Nothing may be mounted in it."""
    _leftovers.append(folder := scratch(prefix))
    return folder


def make_cert(folder: pathlib.Path, ips: Iterable[str] = ("127.0.0.1",)) -> tuple[pathlib.Path, pathlib.Path]:
    """A certificate for this machine, that signs itself, and its key."""
    cert, key = folder / "cert.pem", folder / "key.pem"
    curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
    named = ["-subj", "/CN=localhost", "-addext", f"subjectAltName=DNS:localhost,IP:{',IP:'.join(ips)}"]
    subprocess.run(["openssl", "req", "-x509", *curve, "-days", "2", *named, "-keyout", key,
                    "-out", cert], check=True, capture_output=True)
    return cert, key


class Late(AssertionError):
    """What was waited for did not come: on a starved machine it may have been on its way."""


class WrongResult(AssertionError):
    """Wrong data, or a broken invariant. It ends every wait, whatever `despite` says."""


def is_blocked(pid: int) -> bool:
    """Whether the main thread of a process waits in a system call, and not for the CPU or a disk."""
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "S"


def until[T](what: str, condition: Callable[[], T | None], timeout: float | None = None,
             every: float = 0.1, despite: type[AssertionError] = Unavailable) -> T:
    """Waits for condition() to give something true, and returns it.

    A failed assertion is a wrong result and ends the wait. The status 503 and other exceptions,
    such as a failed connection or a field that is still missing, count as false. To wait for a
    refusal to end, pass despite=AssertionError."""
    timeout = timeout or PATIENCE
    end = time.monotonic() + timeout
    while True:
        last: object
        try:
            if last := condition():
                return last
        except Exception as e:
            if isinstance(e, WrongResult) or (isinstance(e, AssertionError) and not isinstance(e, despite)):
                raise
            last = e
        if time.monotonic() > end:
            raise Late(f"{what}: not within {timeout:.0f} s (last: {last!r})")
        time.sleep(every)


def has_data(reply: Reply, want: bytes, *earlier: bytes) -> bool:
    """A condition for until(). An error status and the `earlier` data count as false; other data fails."""
    status, _, body = reply
    if status == 200 and body not in (want, *earlier):
        raise WrongResult(f"read {len(body)} bytes {body[:40]!r} instead of {len(want)} bytes {want[:40]!r}")
    return status == 200 and body == want


def _is_readable(pipe: IO[bytes], timeout_ms: int | None) -> bool:
    poll = select.poll()
    poll.register(pipe, select.POLLIN)
    return bool(poll.poll(timeout_ms))


class StartFailed(Exception):
    """The daemon ended, or did not become ready: its status (None: it still ran) and its log."""

    def __init__(self, status: int | None, log: str):
        super().__init__(f"daemon did not start (status {status}): {log[-2000:]}")
        self.status = status
        self.log = log


class StartTimeout(StartFailed):
    """The daemon ran, but did not become ready."""


class SetupFailed(StartFailed):
    """Another program has taken the daemon's port."""


class Node:
    """One daemon.

    dirs     where it stores; a number means so many new ones in a new directory, `base`
    port     of the native API; by default a free one
    env      more variables of its environment
    args     more options; a change holds from the next start on
    prefix   what runs it, such as "ip netns exec NAME" or "prlimit --nofile=256"
    spawn    starts it in another way than as a new process (tests/crash/quick.py)
    binary   another daemon, such as one of a released version
    closes   keys and users close its native API, as they do by default in the product. Otherwise a node that is only on
             loopback and has no --token-key gets --insecure, so that a test of S3 can use that API without a token
    """

    def __init__(self, dirs: int | Iterable[str | pathlib.Path] = 1, port: int | None = None,
                 env: Mapping[str, str] | None = None, args: Iterable[object] = (),
                 host: str = "127.0.0.1", prefix: Iterable[str] = (),
                 spawn: Callable[[list[str]], Any] | None = None, binary: str = BINARY, closes: bool = False):
        self.base: pathlib.Path | None = None
        if isinstance(dirs, int):
            self.base = pathlib.Path(tempfile.mkdtemp(prefix="orlop-test-"))
            dirs = [self.base / f"mp{i + 1}" for i in range(dirs)]
        self.dirs = [pathlib.Path(d) for d in dirs]
        self.host, self.port = host, port or free_port()
        self.env = {**CHEAP_PASSWORDS, **os.environ, **(env or {})}
        self.args, self.prefix = list(args), list(prefix)
        self.spawn, self.binary = spawn or self._spawn, binary
        self.closes = closes
        self.access: Access | None = None
        self.proc: Any = None
        self.url = ""
        self.allowed_exits: set[int] = set()  # until its next start
        self.first_crash = ""
        self.declared_down: list[tuple[float, str]] = []  # the time and the line of its log
        self.lines: collections.deque[str] = collections.deque(maxlen=100_000)
        self.reading = threading.Condition()  # held while output is between the pipe and `lines`

    def __enter__(self) -> Node:
        return self if self.alive() else self.start()

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """A test that went well fails here if its daemon has died or does not end cleanly."""
        told = ""
        if self in _running and not (self.alive() and self.stop() == 0):
            told = f"the daemon ended with {self.proc.poll()}"
        self.remove()
        if kind is None:
            assert not told, f"{told}:\n{self.log()[-6000:]}"
        elif kind is not SystemExit:
            print("\n".join([told, *self.log().splitlines()[-25:]]), file=sys.stderr)

    def _spawn(self, command: list[str]) -> subprocess.Popen[bytes]:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                stderr=subprocess.PIPE, env=self.env)

    def _stays_open(self) -> bool:
        """Whether to add --insecure. It must change nothing else, so no address may be beyond loopback or come from a file."""
        words = " ".join([f"--listen={self.host}:0", *map(str, self.args),
                          *(f"--{name[6:]}={value}" for name, value in self.env.items()
                            if name.startswith("ORLOP_") and name != "ORLOP_ENDPOINT")])  # that one is for clients
        words = words.lower().replace("_", "-")
        listeners = ",".join(re.findall(r"--(?:s3-|authn-)?listen[ =](\S+)", words)).split(",")
        return (not self.closes and not re.search(r"-(token-key|insecure|local-config|endpoint)\b", words)
                and all(address.startswith(("127.", "[::1]", "localhost:")) for address in listeners))

    def start(self, timeout: float = PATIENCE) -> Node:
        if self.crash() and self.proc:
            self._report_signal(self.proc.poll() or 0)
        self.proc, self.allowed_exits = None, (set() if self.binary == BINARY else {0})  # released versions log other words
        self.lines.clear()
        self.url = ""
        options = [*os.environ.get("ORLOPD_ARGS", "").split(), *self.args, *self.dirs]
        listen = ["--listen", f"{self.host}:{self.port}", *(["--insecure"] if self._stays_open() else [])]
        self.proc = self.spawn([*self.prefix, self.binary, *listen, *map(str, options)])
        _running.add(self)
        heard = threading.Event()
        self.reader = threading.Thread(target=self._read, args=(self.proc.stderr, heard),
                                       daemon=True)
        self.reader.start()
        # These are seconds in which the test ran itself: it may be made to stand still for longer.
        if not any(heard.wait(1) for _ in range(int(timeout))):
            self.kill()
            raise StartTimeout(None, self.log())
        if not self.url:
            status = self._ended(self.proc.wait())
            raise (SetupFailed if "Address already in use" in self.log() else StartFailed)(status, self.log())
        return self

    def _read(self, pipe: IO[bytes], heard: threading.Event) -> None:
        rest = b""
        while not pipe.closed and _is_readable(pipe, None):
            with self.reading:
                if data := os.read(pipe.fileno(), 1 << 20):
                    *lines, rest = (rest + data).split(b"\n")
                else:
                    lines = [rest] if rest else []
                    pipe.close()
                for line in lines:
                    text = line.decode(errors="replace")
                    self.lines.append(text)
                    if ready := READY.match(text):
                        self.url = ready[1]
                        heard.set()
                    elif DECLARED_DOWN in text:
                        self.declared_down.append((time.monotonic(), text))
                    elif LEAVES.search(text):
                        self.allowed_exits.add(0)
                    elif WITHDRAWS.search(text):
                        note_fault()
                self.reading.notify_all()
        note_fault()
        heard.set()

    def _ended(self, status: int) -> int:
        self.reader.join()
        _running.discard(self)
        self._report_signal(status)
        return status

    def _report_signal(self, status: int) -> None:
        if status < 0 and status not in {-signal.SIGKILL, *self.allowed_exits}:  # also if the test ignores the status
            results.failed(ChildProcessError(f"a daemon was ended by signal {-status}"))

    def log(self) -> str:
        """What it has said since its last start, including what is still in the pipe."""
        with self.reading:
            pipe = self.proc and self.proc.stderr
            if pipe and not pipe.closed and _is_readable(pipe, 0):
                self.reading.wait(PATIENCE)  # one read empties the pipe
            return "\n".join(self.lines)

    @property
    def pid(self) -> int:
        pid: int = self.proc.pid
        return pid

    def rss_mib(self) -> float:
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text()
        return int(status.split("RssAnon:")[1].split()[0]) / 1024

    def alive(self) -> bool:
        return self.proc is not None and self.proc.poll() is None

    def crash(self) -> str:
        """Describes its first exit that the test did not intend. A refusal to start is StartFailed instead."""
        status = self.proc.poll() if self.proc else None
        if status == 0 and status not in self.allowed_exits:
            self.log()  # the reason may still be in the pipe
        if not self.first_crash and status is not None and status not in self.allowed_exits and (self.url or status < 0):
            self.first_crash = f"exited with status {status}:\n{self.log()[-4000:]}"
        return self.first_crash

    def pause(self) -> None:
        """Returns when all threads have stopped. They keep running until the one that gets the signal is scheduled."""
        note_fault()
        os.kill(self.pid, signal.SIGSTOP)
        flags = os.WSTOPPED | os.WNOHANG | os.WNOWAIT
        until("the daemon to pause", lambda: not self.alive() or os.waitid(os.P_PID, self.pid, flags), every=0.005)

    def kill(self) -> None:
        if self.proc is not None:
            if self.alive():
                self.allowed_exits.add(-signal.SIGKILL)
                self.proc.kill()
            self._ended(self.proc.wait())

    def terminate(self) -> None:
        """Sends SIGTERM, and does not wait."""
        if self.alive():
            self.allowed_exits.add(0)
            self.proc.terminate()

    def stop(self, timeout: float = PATIENCE) -> int | None:
        """SIGTERM; the exit status, or None when it had to be killed."""
        self.terminate()
        try:
            return self._ended(self.proc.wait(timeout))
        except subprocess.TimeoutExpired:
            self.first_crash = self.first_crash or f"did not stop within {timeout:.0f} s:\n{self.log()[-4000:]}"
            results.failed(ChildProcessError(f"a daemon did not stop within {timeout:.0f} s"))
            self.kill()
            return None

    def remove(self) -> None:
        """Kills it, and removes the directory that was made for it."""
        self.kill()
        if self.base:
            shutil.rmtree(self.base, ignore_errors=True)

    def wire(self, timeout: float = 20) -> Wire:
        return Wire(self.port, timeout, self.host, self.access)

"""Runs a command with a time limit, and leaves none of its processes behind.

    watch.py SECONDS COMMAND...

When the limit is reached, it prints the stacks of all threads of the command's processes, stops
the processes and exits with 124. Otherwise it exits with the command's status. It adopts orphaned
processes, so the CPU time that its parent sees includes the daemons of a test.

Every unit test starts through this file, so it imports little.
"""

from __future__ import annotations

import ctypes
import os
import signal
import sys
import time

TIMED_OUT = 124
GRACE_SECONDS = 20  # between SIGTERM and SIGKILL, for a test to unmount and remove what it made
STACKS_SECONDS = 120
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
AWAITED = {signal.SIGCHLD, signal.SIGTERM, signal.SIGINT, signal.SIGHUP}


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def proc(pid: int | str, name: str) -> str:
    """A file of /proc/PID; empty if the process is gone."""
    try:
        with open(f"/proc/{pid}/{name}", errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def descendants() -> list[int]:
    """The processes below this one, parents first."""
    children: dict[int, list[int]] = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        if fields := proc(pid, "stat").rpartition(")")[2].split():
            children.setdefault(int(fields[1]), []).append(int(pid))
    found = [os.getpid()]
    for parent in found:
        found += children.pop(parent, [])
    return found[1:]


def send(pid: int, *signals: int) -> None:
    for number in signals:
        try:
            os.kill(pid, number)
        except (ProcessLookupError, PermissionError):
            return


def prints_python_stacks(pid: int) -> bool:
    """Whether this is a Python test: tests/lib/node.py makes it print its stacks on SIGUSR2."""
    caught = proc(pid, "status").partition("SigCgt:")[2].split()[:1] or ["0"]
    return "python" in proc(pid, "cmdline") and bool(int(caught[0], 16) >> (signal.SIGUSR2 - 1) & 1)


def native_stacks(pid: int, seconds: float) -> str:
    """What gdb sees, or else the kernel function in which each thread waits."""
    import subprocess

    gdb = ["gdb", "-nx", "-batch", "-iex", "set debuginfod enabled off", "-iex", "set auto-load off",
           "-p", str(pid), "-ex", "thread apply all backtrace 40"]
    try:
        done = subprocess.run(gdb, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              errors="replace", timeout=max(seconds, 0.01))
        if "\nThread " in done.stdout:
            return done.stdout[done.stdout.index("\nThread "):]
        problem = done.stderr.strip()[-300:]
    except (OSError, subprocess.TimeoutExpired) as error:
        problem = str(error)
    try:
        threads = os.listdir(f"/proc/{pid}/task")
    except OSError:
        threads = []
    waits = [f"thread {t} ({proc(t, 'comm').strip()}) waits in {proc(t, 'wchan')}" for t in threads]
    return "\n".join([f"no stacks from gdb: {problem}", *waits])


def print_stacks() -> None:
    end = time.monotonic() + STACKS_SECONDS
    for pid in descendants():
        command = proc(pid, "cmdline").replace("\0", " ")
        say(f"---- process {pid}: {command[:300]}")
        if prints_python_stacks(pid):
            send(pid, signal.SIGUSR2)
            time.sleep(0.5)
        elif command and proc(pid, "comm").strip() not in ("bash", "sh", "timeout", "tee"):
            say(native_stacks(pid, end - time.monotonic()))


def reap(statuses: dict[int, int]) -> bool:
    """Collects the children that have exited. Returns whether any child is left."""
    while True:
        try:
            pid, status = os.waitpid(-1, os.WNOHANG)
        except ChildProcessError:
            return False
        if not pid:
            return True
        statuses[pid] = os.waitstatus_to_exitcode(status)


def stop_descendants() -> None:
    """SIGTERM first, then SIGKILL. Gives up on a process that is stuck in the kernel."""
    for signals in ((signal.SIGTERM, signal.SIGCONT), *[(signal.SIGKILL,)] * 3):
        if not reap({}):
            return
        for pid in descendants():
            send(pid, *signals)
        end = time.monotonic() + (GRACE_SECONDS if signal.SIGTERM in signals else 2)
        while reap({}) and time.monotonic() < end:
            signal.sigtimedwait({signal.SIGCHLD}, 0.2)


def watch(seconds: float, command: list[str]) -> int:
    signal.pthread_sigmask(signal.SIG_BLOCK, AWAITED)
    libc = ctypes.CDLL(None)
    libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    libc.prctl(PR_SET_PDEATHSIG, int(signal.SIGTERM), 0, 0, 0)
    # Python ignores the first two, a shell's background job the next two, and nohup the last. Tests need their defaults.
    restored = (signal.SIGPIPE, signal.SIGXFSZ, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP)
    try:
        child = os.posix_spawnp(command[0], command, os.environ, setsigmask=(), setsigdef=restored)
    except OSError as error:
        say(f"watch: cannot run {command[0]}: {error.strerror}")
        return 127
    end = time.monotonic() + seconds
    statuses: dict[int, int] = {}
    try:
        while True:
            reap(statuses)
            if (status := statuses.get(child)) is not None:
                if status < 0:
                    say(f"FAIL: killed by signal {-status} ({signal.strsignal(-status)})")
                return status if status >= 0 else 128 - status
            if (left := end - time.monotonic()) <= 0:
                say(f"FAIL: timed out after {seconds:.0f} s; the stacks of all threads follow")
                print_stacks()
                return TIMED_OUT
            received = signal.sigtimedwait(AWAITED, left)
            if received and received.si_signo in AWAITED - {signal.SIGCHLD}:
                return 128 + received.si_signo
    finally:
        stop_descendants()


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(watch(float(sys.argv[1]), sys.argv[2:]))

"""Compares what the daemons of a cluster do with what the test intends.

A daemon may exit with 0 only after stop(), or after it has logged a shutdown request or its removal.
Any other exit that the test did not cause is a crash. Until the test injects its first fault or
changes the membership, no node may be declared down."""

from __future__ import annotations

import math
import signal
import time

from lib.node import BINARY, Node, faults

LOG_DELAY = 2  # seconds; the logs of two daemons are not read in the order of their events


class Crashed(AssertionError):
    """A daemon exited with an error, or did not stop. The test is never repeated."""


class DeclaredDown(AssertionError):
    """A node missed its heartbeats although the test had injected no fault."""


class Supervisor:
    def __init__(self) -> None:
        self.names: dict[Node, str] = {}
        self.healthy_since = math.inf

    def watch(self, node: Node, name: str) -> None:
        self.names[node] = name

    def expect_heartbeats(self) -> None:
        if not any("ORLOP_FAULT" in node.env for node in self.names):
            self.healthy_since = time.monotonic()

    def check_exits(self) -> None:
        for node, name in list(self.names.items()):
            if crash := node.crash():
                raise Crashed(f"{name} {crash}")

    def check_heartbeats(self) -> None:
        first_fault = min((at for at in faults if at > self.healthy_since), default=math.inf)
        for node, name in self.names.items():
            for at, line in node.declared_down:
                if self.healthy_since < at < first_fault - LOG_DELAY:
                    raise DeclaredDown(f"the test injected no fault, but {name} logged: {line}")

    def stop_all(self) -> None:
        """Sends SIGTERM to all at once. Daemons of released versions are not under test."""
        running = [node for node in self.names if node.alive() and node.binary == BINARY]
        for node in running:
            node.proc.send_signal(signal.SIGCONT)
            node.terminate()
        for node in running:
            node.stop()

    def kill_all(self) -> None:
        for node in self.names:
            node.kill()

"""A mount that starts before its cluster, and the evidence that a mount leaves of a hang or a crash."""

from __future__ import annotations

import concurrent.futures
import os
import signal

import pytest

from lib.mounts import PIDS, mounted, outcome, require_fuse
from lib.node import Node, until

require_fuse()


def test_an_offline_mount_serves_when_the_cluster_is_up(capfd: pytest.CaptureFixture) -> None:
    with Node() as node, concurrent.futures.ThreadPoolExecutor() as pool:
        node.wire().expect(node.wire().create_bucket("b"))
        node.wire().put("b", "file", b"data")
        url = node.url
        node.stop()
        with mounted(url, "b", "-oallow-offline") as at, mounted(url, "mistyped", "--allow-offline", "--wait=1s") as wrong:
            assert "mounting without the cluster" in capfd.readouterr().err
            assert outcome(os.listdir, wrong) == outcome((wrong / "new").write_bytes, b"x") == "ETIMEDOUT"
            readers = [pool.submit((at / "file").read_bytes), pool.submit(os.listdir, at)]
            node.start()
            assert [reader.result() for reader in readers] == [b"data", ["file"]]
            assert outcome(os.listdir, wrong) == "EIO"
            assert "bucket mistyped cannot be used" in capfd.readouterr().err


def test_a_mount_reports_its_stacks_and_its_crash(capfd: pytest.CaptureFixture) -> None:
    said = ""

    def has_said(text: str) -> bool:
        nonlocal said
        said += capfd.readouterr().err
        return text in said

    with Node() as node:
        node.wire().expect(node.wire().create_bucket("b"))
        with mounted(node.url, "b", status=-signal.SIGBUS) as at:
            assert os.listdir(at) == []
            os.kill(PIDS[at], signal.SIGURG)
            until("the stacks", lambda: has_said(" libfuse3.so.3 0x"))
            assert os.listdir(at) == [] and "stacks of orlop-mount" in said
            os.kill(PIDS[at], signal.SIGBUS)
            until("the report", lambda: has_said("orlop-mount crashed: SIGBUS from another process"))

"""The evidence of a crash or a hang: the report, health, the stacks of all threads, and the support bundle."""

from __future__ import annotations

import concurrent.futures
import contextlib
import os
import re
import select
import signal
import subprocess
import tarfile
from pathlib import Path

import pytest

from lib.node import BINARY, PATIENCE, ROOT, Node, free_port, until
from lib.wire import DISCONNECTED

SECRET = b"data-of-a-user"


def resolve(report: str) -> str:
    """As the manual does it."""
    return subprocess.check_output(["addr2line", "-fipe", BINARY, *re.findall(r"#\d+ orlopd (0x\w+)", report)], text=True)


def orlop(node: Node, *words: object) -> str:
    return subprocess.check_output([Path(BINARY).with_name("orlop"), "--endpoint", node.url, *map(str, words)], text=True)


def unpack(path: Path) -> dict[str, str]:
    with tarfile.open(path) as tar:
        return {member.name.partition("/")[2]: tar.extractfile(member).read().decode() for member in tar}


def test_a_fault_in_a_worker_resolves_to_its_line(tmp_path: Path) -> None:
    with Node(env={"ORLOP_FAULT": "link:1:segv"}, args=["--sandbox", "strict"]) as node:
        node.allowed_exits.add(-signal.SIGSEGV)
        with node.wire() as wire, pytest.raises(DISCONNECTED):
            wire.expect(wire.create_bucket("b"))
            wire.put("b", SECRET.decode(), SECRET * ((9 << 20) // len(SECRET)))
            # Only a worker links files, as it does for the copy of a large object.
            wire.request("PUT", "/s3/b/copy", b"", {"x-amz-copy-source": f"/b/{SECRET.decode()}"})
        assert node.proc.wait() == -signal.SIGSEGV
        node.kill()
        report = (node.dirs[0] / "orlop-crash.txt").read_text()
        assert report.startswith("orlopd crashed: SIGSEGV at address 0x0, in thread worker\n") and report.strip() in node.log()
        assert re.search(r"build ID (\w+)", report)[1] in subprocess.check_output(["readelf", "-n", BINARY], text=True).split()
        assert all(re.fullmatch(r"  #\d+ \S+ 0x[0-9a-f]{1,7}", line) for line in report.splitlines()[2:])
        source = (ROOT / "src/os/fault.c").read_text().splitlines()
        lines = resolve(report)
        assert "*nowhere = 1" in source[int(re.match(r"write_to_null at \S*os/fault\.c:(\d+)", lines)[1]) - 1]
        assert re.search(r"worker_main at \S*os/pool\.c:\d+", lines)

        del node.env["ORLOP_FAULT"]
        node.start()
        assert re.search(r"warning: node \S+ crashed at .*SIGSEGV", orlop(node, "health"))
        os.utime(node.dirs[0] / "orlop-crash.txt", (0, 1e9))
        node.stop()
        node.start()
        assert "crashed" not in orlop(node, "health")
        orlop(node, "doctor", "--bundle", tmp_path / "bundle.tgz")
        assert [text for name, text in unpack(tmp_path / "bundle.tgz").items() if name.endswith("/crash.txt")] == [report]


def test_the_first_process_of_a_container_ends_although_its_log_is_blocked(tmp_path: Path) -> None:
    log, writer = os.pipe()
    command = ["unshare", "--map-current-user", "--pid", "--kill-child", BINARY, "--listen", f"127.0.0.1:{free_port()}", tmp_path]
    container = subprocess.Popen(command, stdout=writer, stderr=writer)
    try:
        lines = b""
        while b"ready http" not in lines:
            assert container.poll() is None, lines
            lines += os.read(log, 65536) if select.select([log], [], [], 1)[0] else b""
        filler = os.open(f"/proc/self/fd/{writer}", os.O_WRONLY | os.O_NONBLOCK)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(filler, b"x")
        os.close(filler)
        os.kill(int(Path(f"/proc/{container.pid}/task/{container.pid}/children").read_text()), signal.SIGSEGV)
        assert container.wait(PATIENCE) == 128 + signal.SIGSEGV
        assert "SIGSEGV" in (tmp_path / "orlop-crash.txt").read_text()
    finally:
        container.kill()
        container.wait()
        os.close(log)
        os.close(writer)


def test_a_signal_shows_where_a_request_hangs() -> None:
    with Node(env={"ORLOP_FAULT": "pwrite:40:hang"}) as node, concurrent.futures.ThreadPoolExecutor() as pool:
        wire = node.wire()
        wire.expect(wire.create_bucket("b"))
        pool.submit(lambda: [wire.put("b", "o", SECRET * 500_000) for _ in range(40)])

        def shows_the_hang() -> bool:
            node.proc.send_signal(signal.SIGURG)
            return "hang at " in resolve(node.log().rpartition("stacks of orlopd")[2] + "#0 orlopd 0x0")

        try:
            until("the stack of the worker", shows_the_hang, every=1)
        finally:
            node.kill()


def test_the_bundle_has_every_node_and_the_gateways(admin, user, cluster, gateway, bucket: str, tmp_path: Path) -> None:
    until("the gateway's report", lambda: admin.orlop("--json", "gateway", "ls").stdout.count("address"))
    admin.orlop("doctor", "--bundle", tmp_path / "bundle.tgz", status=None)
    files = unpack(tmp_path / "bundle.tgz")
    assert "missing.txt" not in files and "127.0.0.1" in files["gateways.json"]
    metrics = [text for name, text in files.items() if name.endswith("/metrics.txt")]
    assert len({re.search(r'primary_info\{node_id="(\w+)"', text)[1] for text in metrics}) == 3
    stacks = [text for name, text in files.items() if name.endswith("/stacks.txt")]
    assert len(stacks) == 3 and all("thread raft (" in text and " libuv.so.1 0x" in text for text in stacks)
    for what in "stacks", "prometheus":
        assert user.wire().request("GET", f"/v1/daemon?what={what}")[0] == 403


def test_stacks_disturb_no_request(admin, user, cluster, bucket: str) -> None:
    """The signal interrupts system calls in all threads."""
    def write_and_read(number: int) -> None:
        wire = user.wire()
        for size in (100, 100_000, 5_000_000) * 4:
            data = os.urandom(size)
            wire.expect(wire.put(bucket, str(number), data))
            assert wire.expect(wire.get(bucket, str(number)))[2] == data

    wires = [admin.wire(at=member) for member in cluster.members]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        clients = [pool.submit(write_and_read, number) for number in range(3)]
        while not all(client.done() for client in clients):
            for wire in wires:
                assert b"thread worker" in wire.expect(wire.request("GET", "/v1/daemon?what=stacks"))[2]
        for client in clients:
            client.result()

"""Counts the packets, page-cache reads, copies and calls that slices take, also while a target is down."""

import re
import subprocess

import pytest

from lib.orlop import PATIENCE, until
from lib.sick import flip
from lib.slow_body import SlowBody
from load.test_training_reads import (
    DATA,
    KIB,
    MIB,
    ballast,
    batch,
    call,
    check,
    client,
    data_files,
    fill,
    indexed,
    make_cold,
    nodes,
    owner_of,
    samples,
    shard,
    shuffled,
)
from load.test_work_per_byte import counted

MEMBERS = samples(110 * KIB, 88)
SHARD = shard(MEMBERS)
OBJECTS = samples(MIB, 16)


@pytest.fixture(scope="module")
def six():
    with nodes(6) as c:
        fill(c, "sliced", "4+2", SHARD | OBJECTS | ballast())
        yield c


def test_the_pieces_of_members_bypass_the_page_cache(six):
    """A third of the pieces are short. Through the page cache, those would read 0.5 bytes for each byte; chance reads 0.05."""
    owner, _ = indexed(six, "sliced", MEMBERS)
    assert batch(six, owner, "sliced", shuffled(MEMBERS, 2), "shard.tar").cached < 0.3


def content_of(path, above=0):
    """Nothing for a smaller file, and for one that the node has just deleted after an earlier test's repair or conversion."""
    try:
        return path.read_bytes() if path.stat().st_size > above else b""
    except FileNotFoundError:
        return b""


def segments(member):
    """For each connection that the node has opened to another: the TCP segments with data that it has received and sent, and the bytes received."""
    ports = " or ".join(f"dport = {m.cluster_port}" for m in member.cluster.members)
    text = subprocess.check_output(["ss", "-tinpHO", "state", "established", f"( {ports} )"], text=True)
    lines = (line for line in text.splitlines() if f"pid={member.pid}," in line)
    return {line.split()[2]: tuple(int(found[1]) if (found := re.search(rf"\b{key}:(\d+)", line)) else 0
                                   for key in ("data_segs_in", "data_segs_out", "bytes_received")) for line in lines}


def read_short_ranges(owner):
    """Reads 8 KiB of 120 pieces of the shard. Returns the TCP segments of the owner's responses and requests.
    Heartbeats do not count, because their connections carry little."""
    data, before = SHARD["shard.tar"], segments(owner)
    with owner.wire(PATIENCE) as w:
        for start in range(1, 120 * 64 * KIB, 64 * KIB):
            reply = w.request("GET", "/s3/sliced/shard.tar", None, {"Range": f"bytes={start}-{start + 8 * KIB - 1}"})
            check(w.expect(reply, 206)[2], data[start:start + 8 * KIB])
    grown = [[b - a for a, b in zip(before.get(name, (0, 0, 0)), now, strict=True)] for name, now in segments(owner).items()]
    responses, requests = (sum(counts[i] for counts in grown if counts[2] > 64 * KIB) for i in (0, 1))
    print(f"{responses} segments for {requests} requests")
    return responses, requests


def test_a_piece_and_its_head_share_a_packet(six):
    make_cold(six)
    responses, requests = read_short_ranges(owner_of(six, "sliced", "shard.tar"))
    assert requests >= 30 and responses < 1.5 * requests


def test_planned_slices_are_not_copied(six):
    make_cold(six)
    with client(six.members[0], "sliced") as lib, counted(six.root, six.members, len(OBJECTS) * MIB) as works:
        check(dict(lib.epoch(list(OBJECTS), 4)), OBJECTS)
    assert sum(w.copied for w in works) < 0.5


@pytest.mark.parametrize("reader, index", [("epoch", 1), ("get", 0), ("get", 2)])
def test_a_damaged_slice_is_logged_and_repaired_but_not_sent(six, reader, index):
    """Slice 0 is at the owner, which reads it itself."""
    bucket, data, before = f"{reader}-{index}", DATA[7:7 + 2 * MIB], data_files(six)
    objects = fill(six, bucket, "4+2", {f"of-{bucket}": data})
    (file,) = (path for path in data_files(six) - before if data[index * 64 * KIB:][:64 * KIB] in content_of(path))
    (holder,) = (m for m in six.members if file.is_relative_to(m.dir))
    flip(file, 300 * KIB)
    make_cold(six)
    with client(six.members[0], bucket) as lib:
        check(dict(lib.epoch(list(objects), 1)) if reader == "epoch" else {name: call(holder, "GET", f"/v1/objects/{bucket}/{name}") for name in objects}, objects)
    until("the warning", lambda: f"a slice of of-{bucket} is damaged" in holder.log())
    until("the repair", lambda: not file.exists() or len(data_files(six) - before) > 6)


def test_a_conversion_refuses_a_conditional_write_that_is_in_progress(six):
    """The checker of histories relies on this: such a write gets 409, takes no effect, and can be repeated."""
    old, new = DATA[:MIB], DATA[1:MIB]
    fill(six, "converted", "3", {"a": old})
    owner, before = owner_of(six, "converted", "a"), data_files(six)
    with owner.wire(PATIENCE) as w, owner.wire(PATIENCE) as slow:
        condition = {"If-Match": w.expect(w.request("HEAD", "/s3/converted/a"))[1]["ETag"]}
        slow.conn.request("PUT", "/s3/converted/a", None, {**condition, "Content-Length": str(len(new)), "Expect": "100-continue"})
        assert slow.conn.sock.recv(100).startswith(b"HTTP/1.1 100")
        body = SlowBody(slow.conn, new)
        w.expect(w.action("PATCH", "/v1/buckets/converted", "set-bprops", {"redundancy": "4+2"}))
        until("the conversion", lambda: len(data_files(six) - before) >= 6)
        six.rebalanced()
        response = body.finish()
        assert (response.status, b"ConditionalRequestConflict" in response.read()) == (409, True)
        check(w.expect(w.get("converted", "a"))[2], old)
        w.expect(w.request("PUT", "/s3/converted/a", new, condition))


def test_with_a_target_down_no_read_searches_for_slices(six):
    """This test stops a node, so it is the last. Of four pieces, the owner has one, requests two, and decodes one from three
    requests. With a wrong guess and a survey, they would take about 20 requests."""
    owner, second = owner_of(six, "sliced", "shard.tar"), SHARD["shard.tar"][64 * KIB:128 * KIB]
    (file,) = (path for path in data_files(six) if second in content_of(path, 2 * MIB))
    (victim,) = (m for m in six.members if file.is_relative_to(m.dir))
    assert victim is not owner and victim.stop() == 0
    until("the owner's new map", lambda: len(owner.ask("/v1/daemon?what=smap")["tmap"]) == 5)
    assert 30 <= read_short_ranges(owner)[1] < 300
    with client(owner, "sliced") as lib:
        check(dict(lib.epoch(list(OBJECTS), 4)), OBJECTS)

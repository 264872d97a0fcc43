"""forking.py N: forks N times while threads resolve, connect, read ahead and exit. Each child does the same.

It is a program of its own, because a process that has imported PyTorch forks slowly."""

import os
import signal
import sys

import orlop

bucket = orlop.Bucket("ais://data").create(checksum={"type": "md5"})
bucket.put("a", b"a")
for n in range(int(sys.argv[1])):
    if n % 4 == 0:  # A new handle has no connections. The next forks meet its threads at later stages.
        fresh = orlop.Bucket("ais://data")
        reading = fresh.epoch(["a"] * 4, batch=1, ahead=4)
    if os.fork() == 0:
        signal.alarm(60)
        os._exit([bytes(sample) for sample in fresh.epoch(["a"], ahead=1)] != [b"a"])
    assert bytes(next(reading)) == b"a"
    if n % 4 == 3:
        reading.close()
        statuses = [os.wait()[1] for _ in range(4)]
        assert not any(statuses), f"after {n + 1} forks: {statuses}; {signal.SIGALRM:d} means that a child hung"

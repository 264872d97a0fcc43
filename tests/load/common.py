"""What the load tests share: a daemon, ordinary requests beside it, masses of connections. Loopback only."""
import errno
import http.client
import pathlib
import resource
import select
import socket
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib.orlop import Node, scratch_until_exit, skip

PORT = 0  # of the node that was started last
SMALL = b"s" * 4096


def die(text):
    sys.exit(f"load: {text}")


def raise_nofile(wanted):
    """As many descriptors as allowed; skips the test when these are fewer than wanted."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < wanted:
        skip(f"only {hard} open files are allowed here, {wanted} are wanted")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def started(**options):
    """A node with bucket b and the object small in it; what follows goes to it."""
    global PORT
    node = Node(**options).start()
    PORT = node.port
    w = node.wire()
    w.expect(w.create_bucket("b"))
    w.expect(w.put("b", "small", SMALL))
    return node


def started_in_memory():
    """For tests that allow no refusal: a node with a backlog refuses requests while other programs keep its disk busy."""
    return started(dirs=[scratch_until_exit("orlop-load-")])


def threads(node):
    return len(list(pathlib.Path(f"/proc/{node.pid}/task").iterdir()))


def connection(timeout=60):
    return http.client.HTTPConnection("127.0.0.1", PORT, timeout=timeout)


def request(method, path, body=None, headers=None, c=None):
    own = c or connection()
    own.request(method, path, body, headers or {})
    r = own.getresponse()
    answer = r.status, r.read()
    if c is None:
        own.close()
    return answer


def dial(rcvbuf=None):
    """A connection that the server has welcomed; waits while it takes no more."""
    s = socket.socket()
    if rcvbuf:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, rcvbuf)
    s.settimeout(60)
    s.connect(("127.0.0.1", PORT))
    return s


def ordinary(seconds, c=None, large=b""):
    """GETs, small PUTs, and large ones if given, for so long. Returns latencies of the GETs in µs; a wrong answer ends the test."""
    c = c or connection()
    times, end, i = [], time.monotonic() + seconds, 0
    while time.monotonic() < end or len(times) < 2:  # quantiles require two
        t = time.perf_counter_ns()
        status, body = request("GET", "/v1/objects/b/small?provider=ais", c=c)
        times.append((time.perf_counter_ns() - t) / 1e3)
        if (status, body) != (200, SMALL):
            die(f"GET answered {status} with {len(body)} bytes: {body[:200]}")
        if i % 10 == 0 and request("PUT", f"/v1/objects/b/new{i % 1000}?provider=ais", b"n" * 100, c=c)[0] != 200:
            die("PUT was refused")
        if large and i % 100 == 0:
            status, body = request("PUT", f"/v1/objects/b/large{i % 1000}?provider=ais", large, c=c)
            if status != 200:
                die(f"PUT of {len(large)} bytes answered {status}: {body[:300]}")
        i += 1
    return times


def show(what, times, seconds):
    q = statistics.quantiles(times, n=100)
    print(f"{what}: {len(times) / seconds:.0f} GET/s, p50 {q[49]:.0f} µs, p99 {q[98]:.0f} µs", flush=True)
    return len(times) / seconds, q[98]


def is_readable(s):
    """Whatever its number: select() ends at 1,024."""
    poll = select.poll()
    poll.register(s, select.POLLIN)
    return bool(poll.poll(0))


def closed(sockets):
    """How many the server has ended (an answer, then the end, counts too)."""
    poll = select.poll()
    for s in sockets:
        poll.register(s, select.POLLIN | select.POLLRDHUP)
    return sum(1 for _, events in poll.poll(0) if events & (select.POLLRDHUP | select.POLLHUP | select.POLLERR))


def trickle(sockets, byte=b"x"):
    """One piece to each that still takes it."""
    for s in sockets:
        try:
            s.send(byte, socket.MSG_DONTWAIT | socket.MSG_NOSIGNAL)
        except OSError as e:
            if e.errno not in (errno.EAGAIN, errno.EPIPE, errno.ECONNRESET):
                raise

"""A relay in front of a standalone node, which shows that a client requests several ranges at once."""

import contextlib
import re
import selectors
import socket
import socketserver
import threading
from collections.abc import Iterator


@contextlib.contextmanager
def held_ranges(host: str, port: int, start: int, count: int) -> Iterator[tuple[str, threading.Event]]:
    """Holds the requests for ranges from offset `start` until `count` different ones have arrived.
    Yields the relay's URL, and an event that is set at that point."""
    offsets: set[int] = set()
    reached = threading.Event()

    def hold(request: bytes) -> None:
        if (found := re.search(rb"\r\nRange: bytes=(\d+)-", request)) and int(found[1]) >= start:
            offsets.add(int(found[1]))
            if len(offsets) >= count:
                reached.set()
            reached.wait()

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with socket.create_connection((host, port)) as node, selectors.DefaultSelector() as ready, contextlib.suppress(ConnectionError):
                ready.register(self.request, selectors.EVENT_READ, (self.request, node))
                ready.register(node, selectors.EVENT_READ, (node, self.request))
                while True:
                    source, to = ready.select()[0][0].data
                    if not (data := source.recv(1 << 20)):
                        return
                    if to is node:
                        hold(data)
                    to.sendall(data)

    class Server(socketserver.ThreadingTCPServer):
        daemon_threads = True
        request_queue_size = 64

    with Server(("127.0.0.1", 0), Relay) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}", reached
        finally:
            reached.set()
            server.shutdown()

"""A relay that lets another client act at a chosen request."""

import contextlib
import select
import socket
import socketserver
import threading
from collections.abc import Callable, Iterator

Events = list[tuple[bytes, str, Callable[[], object]]]


@contextlib.contextmanager
def relayed(port: int) -> Iterator[tuple[str, Events]]:
    """The relay's URL, and events for the requests that contain a text. An event's call runs once: "before" the request
    arrives, "after" it is done, or "instead" of its response."""
    events: Events = []

    def happens(sent: bytes, when: str) -> bool:
        event = next((e for e in events if e[0] in sent and e[1] == when), None)
        if event:
            events.remove(event)
            event[2]()
        return event is not None

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)) as upstream:
                sent = b""
                while data := (source := select.select([self.request, upstream], [], [])[0][0]).recv(65536):
                    if source is self.request:
                        sent = sent[-65536:] + data
                        happens(sent, "before")
                        upstream.sendall(data)
                    elif happens(sent, "instead"):
                        return
                    else:
                        happens(sent, "after")
                        sent = b""
                        self.request.sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as relay:
        relay.daemon_threads = True
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{relay.server_address[1]}", events
        finally:
            relay.shutdown()
    assert not events, events

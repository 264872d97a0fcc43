"""A request body that stays in progress during an event, however slow the machine is."""
import http.client
import threading

BYTES_PER_SECOND = 2048  # twice the rate below which a node drops an upload


class SlowBody:
    """Sends `data` slowly on a connection that has sent its headers, and holds back the end."""

    def __init__(self, conn: http.client.HTTPConnection, data: bytes) -> None:
        self.conn, self.rest, self.ending = conn, data, threading.Event()
        self.thread = threading.Thread(target=self._trickle, daemon=True)
        self.thread.start()

    def _trickle(self) -> None:
        while len(self.rest) > BYTES_PER_SECOND and not self.ending.is_set():
            self.conn.send(self.rest[:BYTES_PER_SECOND])
            self.rest = self.rest[BYTES_PER_SECOND:]
            self.ending.wait(1)

    def finish(self) -> http.client.HTTPResponse:
        self.ending.set()
        self.thread.join()
        self.conn.send(self.rest)
        return self.conn.getresponse()

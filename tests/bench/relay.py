"""A long way to a cloud: a relay on loopback whose bytes arrive later, and whose connections have only so much under way,
as TCP's do."""

import contextlib
import queue
import socket
import threading
import time

UNDER_WAY = 128 * 1024


class Relay:
    def __init__(self, port: int, to: int, delay_s: float) -> None:
        self.to, self.delay = to, delay_s
        self.sock = socket.create_server(("127.0.0.1", port), backlog=256)
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        self.sock.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.sock.accept()
                cloud = socket.create_connection(("127.0.0.1", self.to))
                for a, b in ((client, cloud), (cloud, client)):
                    a.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.take, args=(a, b), daemon=True).start()

    def take(self, a: socket.socket, b: socket.socket) -> None:
        way: queue.Queue[tuple[float, bytes]] = queue.Queue()
        room = threading.Semaphore(UNDER_WAY // 65536)
        threading.Thread(target=self.give, args=(b, way, room), daemon=True).start()
        data = b"first"
        while data:
            room.acquire()
            try:
                data = a.recv(65536)
            except OSError:
                data = b""
            way.put((time.monotonic() + self.delay, data))

    def give(self, b: socket.socket, way: queue.Queue[tuple[float, bytes]], room: threading.Semaphore) -> None:
        with contextlib.suppress(OSError):
            while True:
                due, data = way.get()
                time.sleep(max(0.0, due - time.monotonic()))
                if not data:
                    b.shutdown(socket.SHUT_WR)
                    return
                b.sendall(data)
                room.release()
        while True:  # nobody listens any more: the other side must not wait for room
            room.release()
            if not way.get()[1]:
                return

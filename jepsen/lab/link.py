"""A relay between two programs, which can delay, hold or drop their data without their knowledge."""

import contextlib
import socket
import threading
import time
from collections.abc import Callable

from lab.world import router_of


class Link:
    """Forwards a port of the router to a server."""

    def __init__(self, host: str, port: int) -> None:
        self.target, self.delay_s = (host, port), 0.0
        # May wait, and says whether data from the server passes.
        self.admit: Callable[[bytes], bool] = lambda answer: True
        self.is_open = threading.Event()
        self.is_open.set()
        self.listener = socket.create_server((router_of("outside"), 0))
        self.host, self.port = self.listener.getsockname()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            near = self.listener.accept()[0]
            try:
                far = socket.create_connection(self.target)
            except OSError:
                near.close()
                continue
            for source, sink in ((near, far), (far, near)):
                threading.Thread(target=self.forward, args=(source, sink, source is far), daemon=True).start()

    def forward(self, source: socket.socket, sink: socket.socket, is_answer: bool) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                time.sleep(self.delay_s)
                self.is_open.wait()
                if not is_answer or self.admit(data):
                    sink.sendall(data)
        self.is_open.wait()
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def cut(self) -> None:
        """From now on nothing arrives, and neither side is told."""
        self.is_open.clear()

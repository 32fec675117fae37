"""The web tier. It acknowledges an order once both stores have, and names the sides that took it."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from stores import ERRORS, STORES

PAIRS = {name: [store("east"), store("west")] for name, store in STORES.items()}
LOCKS = {name: threading.Lock() for name in STORES}


def add(store: str, item: str) -> str | None:
    """Stays with a side until that fails, as drivers with a list of hosts do."""
    if not LOCKS[store].acquire(timeout=4):
        return None
    pair = PAIRS[store]
    try:
        # The first connection may only be stale, so its side gets a second try.
        for _ in range(3):
            try:
                pair[0].add(item)
                return pair[0].side
            except ERRORS:
                pair.reverse()
        return None
    finally:
        LOCKS[store].release()


class Web(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(200)
        self.end_headers()

    def do_POST(self) -> None:
        sides = {store: add(store, self.path[1:]) for store in STORES}
        self.send_response_only(200 if all(sides.values()) else 503)
        self.end_headers()
        self.wfile.write(json.dumps(sides).encode())


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("", 8000), Web).serve_forever()

"""The web tier. It acknowledges an order once all stores have, and names the sides that took it."""

import json
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from stores import STORES, AnyRoute, Database, SentinelCache, any_side, has_new_settings

DIRECT = {name: any_side(name) for name in STORES}
ROUTED = DIRECT | {"db": AnyRoute(Database(os.environ["REGION"], 6432)), "cache": AnyRoute(SentinelCache())}


class Web(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(200)
        self.end_headers()

    def do_POST(self) -> None:
        routes = ROUTED if has_new_settings() else DIRECT
        sides = {store: routes[store].add(self.path[1:]) for store in STORES}
        self.send_response_only(200 if all(sides.values()) else 503)
        self.end_headers()
        self.wfile.write(json.dumps(sides).encode())


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("", 8000), Web).serve_forever()

"""Receives the notifications for the person on call."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from record import record


class Pager(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        record(**json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response_only(204)
        self.end_headers()


ThreadingHTTPServer(("", 8001), Pager).serve_forever()

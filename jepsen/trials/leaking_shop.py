"""leaking_shop.py REGION: a web server that leaks 1 MiB a second after a request for /leak, and dies at 100 MiB."""

import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

MIB, LIMIT = 1 << 20, 100
leaked: list[bytes] = []
leaking = threading.Event()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if self.path == "/leak":
            leaking.set()
        metrics = f"node_memory_MemTotal_bytes {LIMIT * MIB}\nnode_memory_MemAvailable_bytes {(LIMIT - len(leaked)) * MIB}\n"
        self.send_response(200)
        self.send_header("Content-Type", "text/plain")
        self.end_headers()
        self.wfile.write((metrics if self.path == "/metrics" else sys.argv[1]).encode())


threading.Thread(target=ThreadingHTTPServer(("", 80), Handler).serve_forever, daemon=True).start()
while leaking.wait() and len(leaked) < LIMIT:
    leaked.append(b"x" * MIB)
    time.sleep(1)
sys.exit("out of memory")

"""An HTTP proxy that prints its address. Its tunnels to login.invalid end in TLS, in front of the loopback port in the argument."""
import contextlib
import select
import socket
import ssl
import subprocess
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Tunnel(BaseHTTPRequestHandler):
    def log_message(self, format: str, *args: object) -> None:
        pass

    def do_CONNECT(self) -> None:
        if (self.path, self.headers["Proxy-Authorization"]) != ("login.invalid:443", "Basic YTpi"):
            self.wfile.write(b"HTTP/1.1 407 Who\r\n\r\n")
            return
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        with (
            contextlib.suppress(OSError),
            tls.wrap_socket(self.connection, server_side=True) as near,
            socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as far,
        ):
            while True:
                source = select.select([near, far], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                (far if source is near else near).sendall(data)


certify = """openssl req -x509 -newkey ed25519 -nodes -keyout provider.key -out provider.pem -subj /CN=test
    -addext subjectAltName=DNS:login.invalid -addext basicConstraints=CA:FALSE"""
subprocess.run(certify.split(), check=True, capture_output=True)
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("provider.pem", "provider.key")
server = ThreadingHTTPServer(("127.0.0.1", 0), Tunnel)
print(f"127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()

"""Runs `aws` commands against moto in one process, because each start of `aws` takes a second.

Arguments: the port for commands, and the port for moto. A request has the command's arguments, each ended by NUL.
"""
import contextlib
import gc
import io
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

os.environ.update(AWS_ACCESS_KEY_ID="nobody", AWS_SECRET_ACCESS_KEY="nothing", AWS_DEFAULT_REGION="eu-west-1")
os.environ.update(AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)
os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_MAX_ATTEMPTS="1")
# The models of AWS are millions of objects, which each collection would visit again.
gc.set_threshold(500_000)

from awscli.clidriver import create_clidriver
from moto.server import ThreadedMotoServer

PORT, MOTO_PORT = map(int, sys.argv[1:])
MODELS = create_clidriver().session.get_component("data_loader")


class Commands(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        arguments = self.rfile.read(int(self.headers["Content-Length"])).decode().split("\0")[:-1]
        driver, output = create_clidriver(), io.StringIO()
        driver.session.register_component("data_loader", MODELS)
        with contextlib.redirect_stdout(output):
            code = driver.main(["--endpoint-url", f"http://127.0.0.1:{MOTO_PORT}", *arguments])
        self.send_response(400 if code else 200)
        self.end_headers()
        self.wfile.write(output.getvalue().encode())


ThreadedMotoServer("127.0.0.1", MOTO_PORT).start()
HTTPServer(("127.0.0.1", PORT), Commands).serve_forever()

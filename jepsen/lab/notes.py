"""The tutorial's server in a region."""

import http.client
import json
import shutil
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Self

from lab.server import CLIENT_TIMEOUT_S, Daemon, Store
from lab.system import PROJECT, Failure, Json, run
from lab.world import ROOT, inside

PORT = 7101
VERBS = ["status", "start", "stop", "promote", "follow"]


class Notes(Daemon):
    def __init__(self, region: str, folder: Path = ROOT) -> None:
        super().__init__(region, PORT, folder / f"notes-{PORT}")
        self.program = shutil.copy(PROJECT / "cluster/local/notes", folder)

    def do(self, verb: str) -> None:
        run(*inside(self.region), "env", f"BATON_HOST={self.host}", self.program, verb, self.port, check=False)

    def begin(self, primary: Self | None, is_synchronous: bool = False) -> None:
        if not primary:
            self.do("create")

    def service(self, servers: list[Self], is_synchronous: bool = False) -> Json:
        return {
            "commands": {verb: f'"$BATON_PARAM_PROGRAM" {verb}' for verb in VERBS},
            "canary": {"http": {"url": "http://${side.host}:${side.port}/", "method": "POST", "body": "canary"}},
            "sides": [one.side(program=one.program) for one in servers],
            "with": {"port": PORT},
            "failover": "automatic",
        }

    def launch(self) -> None:
        self.do("start")

    def await_start(self) -> None:
        """`start` has waited."""

    def promote(self) -> None:
        self.do("promote")

    @contextmanager
    def connect(self) -> Iterator[Store]:
        """The server takes one note on each connection."""

        def store(row: str) -> None:
            with closing(http.client.HTTPConnection(self.host, self.port, timeout=CLIENT_TIMEOUT_S)) as connection:
                try:
                    connection.request("POST", "/", row)
                    status = connection.getresponse().status
                except http.client.HTTPException as error:
                    raise Failure(str(error)) from None
            if status != 200:
                raise Failure(f"the answer has the status {status}")

        yield store

    def read(self) -> Json:
        return dict(json.loads((self.data / "data.json").read_text()))

    def rows(self) -> set[str]:
        return {text for _, text in self.read()["notes"]}

    def count_copies(self, is_synchronous: bool = False) -> int:
        count = 0
        for contact in ROOT.glob(f"*/notes-{PORT}/contact"):
            with suppress(OSError):
                is_recent = time.time() - contact.stat().st_mtime < 11
                count += is_recent and json.loads(contact.with_name("data.json").read_text())["source"] == f"{self.host}:{self.port}"
        return count

"""Backups of PostgreSQL with pgBackRest."""

import json

from lab.postgres import AS_POSTGRES, Postgres, make_folder
from lab.system import Json, run
from lab.world import ROOT, write_file

REPOSITORY = ROOT / "pgbackrest"


class Backups:
    """The configuration for one server. All servers share the repository, and its stanza `shop`."""

    def __init__(self, server: Postgres) -> None:
        make_folder(REPOSITORY)
        sockets = make_folder(ROOT / f"sockets-{server.region}")
        self.config = write_file(
            f"pgbackrest-{server.region}.conf",
            f"[global]\nrepo1-path={REPOSITORY}\nrepo1-retention-full=9\nlock-path={sockets}\nlog-level-file=off\nstart-fast=y\ncompress-type=none\narchive-timeout=10\n"
            f"[shop]\npg1-path={server.data}\npg1-port={server.port}\npg1-socket-path={sockets}\n",
        )
        self.command = ["pgbackrest", f"--config={self.config}", "--stanza=shop"]
        self.settings = f"unix_socket_directories='{sockets}'\narchive_mode=on\narchive_command='{' '.join(self.command)} archive-push %p'"

    def begin(self) -> None:
        """Makes the first backup."""
        for verb in ("stanza-create", "backup"):
            run(*AS_POSTGRES, *self.command, verb)

    def list(self) -> list[Json]:
        return list(json.loads(run(*AS_POSTGRES, *self.command, "info", "--output=json"))[0]["backup"])

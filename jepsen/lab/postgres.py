"""A PostgreSQL server in a region."""

import os
import signal
from pathlib import Path
from typing import Self

from lab.system import Json, find_pids, run, send, wait_for
from lab.world import ADDRESS, ROOT, inside

BIN = Path(os.environ.get("PGBIN", "/usr/lib/postgresql/15/bin"))
NEEDS = [f"{BIN}/initdb"]
AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"]
ACCESS = [f"{kind} trust" for kind in ("local all all", "local replication all", "host all all all", "host replication all all")]


def make_folder(path: Path) -> Path:
    run("install", "-d", "-m", "700", "-o", "postgres", "-g", "postgres", path)
    return path


class Postgres:
    """`create` and `copy` bring the server into being, unless Patroni does."""

    def __init__(self, region: str, port: int = 5432, folder: Path = ROOT) -> None:
        self.region, self.host, self.port = region, ADDRESS[region], port
        self.data, self.log = folder / f"postgres-{region}-{port}", ROOT / f"postgres-{region}-{port}.log"

    def create(self, settings: str = "", *flags: object) -> Self:
        """Starts a new primary. `flags` go to initdb."""
        self.run("initdb", "--no-sync", "--no-locale", *flags, make_folder(self.data))
        (self.data / "pg_hba.conf").write_text("\n".join(ACCESS) + "\n")
        return self.configure(f"listen_addresses='*'\nunix_socket_directories=''\nshared_buffers=16MB\n{settings}")

    def copy(self, source: str, settings: str = "", *flags: object) -> Self:
        """Starts a new standby of the server with this connection string. `flags` go to pg_basebackup."""
        self.run("pg_basebackup", "-d", source, "-D", make_folder(self.data), "-R", "--no-sync", "--checkpoint=fast", *flags)
        return self.configure(settings)

    def configure(self, settings: str) -> Self:
        with open(self.data / "postgresql.conf", "a") as file:
            file.write(f"port={self.port}\n{settings}\n")
        self.start()
        return self

    def run(self, tool: str, *words: object, check: bool = True) -> str:
        return run(*inside(self.region), *AS_POSTGRES, BIN / tool, *words, check=check)

    def control(self, *words: str, check: bool = True) -> None:
        self.run("pg_ctl", *words, "-D", self.data, "-l", self.log, check=check)

    def start(self) -> None:
        self.control("start")

    def stop(self) -> None:
        """Stops at once, without a checkpoint."""
        self.control("stop", "--mode=immediate")

    def pids(self) -> list[int]:
        """The postmaster, and then its children. Empty if the server does not run."""
        file = self.data / "postmaster.pid"
        parent = file.read_text().split()[:1] if file.exists() else []
        return [int(parent[0]), *find_pids("--parent", parent[0])] if parent else []

    def process(self, title: str) -> int:
        return wait_for(f"the {title} in {self.region}", lambda: find_pids("--parent", self.pids()[0], "--full", title))[0]

    def kill(self) -> None:
        send(self.pids()[:1], signal.SIGSTOP)
        send(self.pids(), signal.SIGKILL)

    def login(self, name: str = "") -> str:
        """A connection string. A standby connects under its `name`."""
        return f"host={self.host} port={self.port} user=postgres" + (f" application_name={name}" if name else "")

    def sql(self, text: str) -> str:
        return run(BIN / "psql", "-XAtq", "-v", "ON_ERROR_STOP=1", f"{self.login()} connect_timeout=10", text=text)

    def set(self, name: str, value: str) -> None:
        self.sql(f"ALTER SYSTEM SET {name} = $${value}$$; SELECT pg_reload_conf();")

    def is_standby(self) -> bool:
        return self.sql("SELECT pg_is_in_recovery()") == "t"

    def address(self) -> Json:
        return {"host": self.host, "port": str(self.port)}


def kit_values(primary: Postgres, standby: Postgres) -> Json:
    """The values of the kit `postgres` for a pair."""
    sides = {"primary": primary, "standby": standby}
    values = {f"{side}-{key}": value for side, server in sides.items() for key, value in (server.address() | {"data": server.data}).items()}
    return values | {"bin": BIN, "scratch": make_folder(ROOT / "scratch")}


def managed_spec(*servers: Postgres, **values: object) -> Json:
    """The `spec` of a service that fails over by itself between these servers."""
    sides = [{"region": one.region, "agent": f"{one.region}-1", "host": one.host, "with": {"data": str(one.data), "port": one.port}} for one in servers]
    return {"uses": "postgres", "with": {"scratch": str(make_folder(ROOT / "scratch"))} | values, "sides": sides, "failover": "automatic"}

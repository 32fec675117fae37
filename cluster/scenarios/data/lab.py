"""A local Baton cluster and real servers on loopback, for the trials in this directory."""

import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

BATON = os.environ.get("BATON", "baton")
POSTGRES = Path(os.environ.get("PGBIN", "/usr/lib/postgresql/15/bin"))
PATIENCE_S = 90
Json = dict[str, Any]
T = TypeVar("T")


def run(*words: object, user: str | None = None, text: str | None = None) -> str:
    """Runs a program, and returns its output."""
    done = subprocess.run(list(map(str, words)), input=text, user=user, cwd="/", capture_output=True, text=True, timeout=PATIENCE_S)
    if done.returncode != 0:
        raise RuntimeError(f"{words}: {done.stdout}{done.stderr}")
    return done.stdout.strip()


def wait_for(what: str, find: Callable[[], T]) -> T:
    """Returns the first true result of `find`."""
    deadline, error = time.monotonic() + PATIENCE_S, None
    while time.monotonic() < deadline:
        try:
            if found := find():
                return found
        except (RuntimeError, OSError) as raised:
            error = raised
        time.sleep(0.4)
    raise TimeoutError(f"{what}: {error}")


def free_port() -> int:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return listener.getsockname()[1]


class Lab:
    """Three regions with one coordinator and one agent each. Everything is stopped and deleted at the end."""

    def __init__(self, distance: str = "regional") -> None:
        self.distance = distance

    def __enter__(self) -> "Lab":
        self.dir = Path(tempfile.mkdtemp(prefix="baton-data-"))
        self.dir.chmod(0o755)
        self.cleanups: list[Callable[[], object]] = []
        addresses = {region: f"127.0.0.1:{free_port()}" for region in ("east", "west", "north")}
        peers = ",".join(f"{number}={address}" for number, address in enumerate(addresses.values(), 1))
        self.servers = f"{addresses['west']},{addresses['north']}"
        self.processes: list[tuple[str, subprocess.Popen[bytes]]] = []
        for number, (region, address) in enumerate(addresses.items(), 1):
            self.start(region, "server", "--id", str(number), "--listen", address, "--peers", peers, "--profile", self.distance)
            self.start(region, "agent", "--name", f"{region}-1", "--servers", ",".join(addresses.values()))
        try:
            wait_for("the agent in west", lambda: "west-1" in self.baton("cluster", "status"))
        except BaseException:
            self.__exit__()
            raise
        return self

    def start(self, region: str, *words: str) -> None:
        data = self.dir / f"{words[0]}-{region}"
        with open(f"{data}.log", "w") as log:
            process = subprocess.Popen([BATON, *words, "--region", region, "--data-dir", data], stdout=log, stderr=log)
        self.processes.append((region, process))

    def __exit__(self, *_: object) -> None:
        for _region, process in self.processes:
            process.kill()
            process.wait()
        for cleanup in reversed(self.cleanups):
            cleanup()
        shutil.rmtree(self.dir)

    def baton(self, *words: str, text: str | None = None) -> str:
        return run("env", f"BATON_SERVERS={self.servers}", BATON, *words, text=text)

    def json(self, *words: str, text: str | None = None) -> Json:
        return json.loads(self.baton(*words, "-o", "json", text=text))

    def signal_east(self, number: int) -> None:
        for region, process in self.processes:
            if region == "east":
                process.send_signal(number)

    def register(self, name: str, copy: Json, rpo: str = "5s") -> None:
        """Registers a dataset with its home in east, and this copy in west."""
        spec = {"home": "east", "objectives": {"rpo": rpo}, "copies": {"west": copy}}
        file = {"apiVersion": "baton/v1", "kind": "Dataset", "metadata": {"name": name}, "spec": spec}
        self.baton("data", "register", "-", text=json.dumps(file))

    def copy(self, name: str) -> Json:
        return self.json("data", "show", name)["copies"][0]

    def expect(self, name: str, title: str, problem: str | None) -> str:
        """Waits until the copy has a problem with this text, or none at all. Returns the remedy."""
        began = time.monotonic()

        def find() -> Json | None:
            problems = self.copy(name)["problems"]
            if problem is None and not problems:
                return {"what": "no problem", "next": ""}
            found = [one for one in problems if problem and problem in one["what"]]
            if not found:
                raise RuntimeError(str(problems))
            return found[0]

        found = wait_for(title, find)
        assert found
        print(f"{time.monotonic() - began:5.1f} s  {title}: {found['what']}", flush=True)
        return found["next"]


class Postgres:
    """A PostgreSQL server; a standby if it has a primary."""

    def __init__(self, lab: Lab, settings: str = "", primary: "Postgres | None" = None, name: str = "west", via: int = 0, flags: tuple[str, ...] = ()) -> None:
        """A standby connects under this `name`, if any, and to the port `via`, if any. `flags` go to pg_basebackup."""
        self.port = free_port()
        self.data = lab.dir / f"postgres-{self.port}"
        self.data.mkdir(0o700)
        shutil.chown(self.data, "postgres")
        if primary:
            source = f"host=127.0.0.1 port={via or primary.port}" + (f" application_name={name}" if name else "")
            run(POSTGRES / "pg_basebackup", "-d", source, "-D", self.data, "-R", "-N", "-c", "fast", *flags, user="postgres")
        else:
            run(POSTGRES / "initdb", "-N", "-A", "trust", self.data, user="postgres")
        with open(self.data / "postgresql.conf", "a") as file:
            file.write(f"port={self.port}\nunix_socket_directories='{self.data}'\nfsync=off\nshared_buffers=16MB\n{settings}\n")
        lab.cleanups.append(self.stop)
        self.start()

    def start(self, *wrapper: str) -> None:
        run(*wrapper, POSTGRES / "pg_ctl", "-D", self.data, "-l", self.data / "log", "start", user="postgres")

    def stop(self) -> None:
        if (self.data / "postmaster.pid").exists():
            run(POSTGRES / "pg_ctl", "-D", self.data, "-m", "immediate", "stop", user="postgres")

    def sql(self, text: str) -> str:
        return run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", self.port, "-U", "postgres", text=text)

    def set(self, name: str, value: str) -> None:
        self.sql(f"ALTER SYSTEM SET {name} = '{value}'; SELECT pg_reload_conf();")

    def address(self) -> Json:
        return {"host": "127.0.0.1", "port": str(self.port)}

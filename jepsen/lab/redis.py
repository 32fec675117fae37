"""A Redis or Valkey server in a region."""

import os
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from socket import create_connection
from socket import socket as Socket
from typing import Self

from lab.certificates import AUTHORITY, issue
from lab.server import CLIENT_TIMEOUT_S, Daemon, Refusal, Store
from lab.system import Failure, Json, run, wait_for
from lab.world import ROOT, write_file

BIN = Path(os.environ.get("REDIS_BIN", "/usr/bin"))
BRAND = "valkey" if (BIN / "valkey-server").exists() else "redis"
NEEDS = [f"{BIN}/{BRAND}-server"]
DURABLE = "appendonly yes"


class Redis(Daemon):
    def __init__(self, region: str, folder: Path = ROOT, settings: str = DURABLE, login: tuple[str, ...] = ()) -> None:
        """`login` is a password, or a user and its password."""
        super().__init__(region, 6379, folder / f"redis-{region}")
        self.config, self.socket, self.login = ROOT / f"redis-{region}.conf", ROOT / f"redis-{region}.sock", login
        self.data.mkdir()
        self.config.write_text(f"dir {self.data}\nunixsocket {self.socket}\nlogfile {ROOT}/server-{region}.log\nprotected-mode no\n{settings}\n")

    def begin(self, primary: Self | None, is_synchronous: bool = False) -> None:
        if primary:
            self.config.write_text(f"{self.config.read_text()}replicaof {primary.host} {primary.port}\n")
        self.by_hand("start")

    def service(self, servers: list[Self], is_synchronous: bool = False) -> Json:
        return {"uses": "redis", "with": {"bin": str(BIN)}, "sides": [one.side(config=one.config) for one in servers], "failover": "automatic"}

    def launch(self) -> None:
        self.spawn(BIN / f"{BRAND}-server", self.config)

    def await_start(self) -> None:
        wait_for(f"Redis in {self.region}", lambda: self.ask("DBSIZE"), interval_s=0.05)

    def promote(self) -> None:
        self.ask("REPLICAOF", "NO", "ONE")

    def ask(self, *words: object) -> str:
        login = [word for pair in zip(("--user", "--pass")[-len(self.login) :], self.login) for word in pair]
        return run("timeout", "20", BIN / f"{BRAND}-cli", "-e", "-s", self.socket, *login, *words)

    def open_line(self) -> Socket:
        return create_connection((self.host, self.port), CLIENT_TIMEOUT_S)

    @contextmanager
    def connect(self) -> Iterator[Store]:
        with self.open_line() as line, line.makefile("rb") as answers:

            def send(command: str) -> None:
                line.sendall(f"{command}\r\n".encode())
                if not (answer := answers.readline()).startswith((b":", b"+")):
                    raise Refusal(answer.decode()) if answer else Failure("the connection has ended")

            if self.login:
                send(f"AUTH {' '.join(self.login)}")
            yield lambda row: send(f"SADD writes {row}")

    def rows(self) -> set[str]:
        return set(self.ask("SMEMBERS", "writes").split())

    def count_copies(self, is_synchronous: bool = False) -> int:
        copies = [dict(pair.split("=") for pair in line.split(":", 1)[1].split(",")) for line in self.ask("INFO", "replication").splitlines() if ",state=" in line]
        return sum(one["state"] == "online" and int(one["lag"]) < 11 for one in copies)


class SecuredRedis(Redis):
    """It speaks only TLS, and its clients need a certificate and a password."""

    def __init__(self, region: str, folder: Path = ROOT, settings: str = DURABLE) -> None:
        super().__init__(region, folder, f"{settings}\nrequirepass sesame\nport 0\ntls-port 6379", ("sesame",))
        self.certificate, self.key = issue(ROOT / f"redis-{region}", self.host)
        self.config.write_text(f"{self.config.read_text()}tls-cert-file {self.certificate}\ntls-key-file {self.key}\ntls-ca-cert-file {AUTHORITY}\n")
        self.tls = ssl.create_default_context(cafile=AUTHORITY)
        self.tls.load_cert_chain(self.certificate, self.key)

    def service(self, servers: list[Self], is_synchronous: bool = False) -> Json:
        spec = super().service(servers)
        spec["with"] |= {"password": f"file:{write_file('password', 'sesame')}", "tls": str(AUTHORITY), "tls-cert": str(self.certificate), "tls-key": str(self.key)}
        return spec

    def open_line(self) -> Socket:
        return self.tls.wrap_socket(super().open_line(), server_hostname=self.host)

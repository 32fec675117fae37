"""A primary in east and its standby in west, under Baton or under Patroni. East also leads the coordinators."""

import json
import math
import shlex
import signal
import urllib.request
from abc import ABC, abstractmethod
from typing import Any

from client import Client, Write
from world import ADDRESS, ROOT, World, execute, inside, send, wait_for

BIN = "/usr/lib/postgresql/15/bin"
AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"]
OTHER = {"east": "west", "west": "east"}
DATA = {side: ROOT / f"database-{side}" for side in OTHER}
ACCESS = [f"{kind} trust" for kind in ("local all all", "local replication all", "host all all all", "host replication all all")]
SETTINGS = {"shared_buffers": "16MB", "wal_keep_size": "128MB", "max_wal_size": "128MB"}


def run_tool(side: str, tool: str, *words: object, check: bool = True) -> str:
    return execute(*inside(side), *AS_POSTGRES, f"{BIN}/{tool}", *words, check=check)


def query(side: str, sql: str, check: bool = True) -> str:
    return run_tool(side, "psql", "-XAtqc", sql, f"host={ADDRESS[side]} connect_timeout=5", check=check)


class Pair(World, ABC):
    is_synchronous = False

    @abstractmethod
    def start(self, role: str, region: str) -> None: ...

    @abstractmethod
    def roles(self, region: str) -> list[str]:
        """What a host starts when it boots, in that order."""

    @abstractmethod
    def switch_over(self) -> None: ...

    def boot(self, region: str) -> None:
        self.power_on(region)
        for role in self.roles(region):
            self.start(role, region)

    def kill(self, role: str, region: str) -> None:
        if role != "database":
            return super().kill(role, region)
        parent = (DATA[region] / "postmaster.pid").read_text().split()[0]
        send(map(int, [parent, *execute("pgrep", "--parent", parent).split()]), signal.SIGKILL)

    def start_clients(self) -> None:
        query("east", "CREATE TABLE writes (name text)")
        self.client = Client(self, "north", *OTHER)
        self.witnesses = {side: Client(self, side, side) for side in OTHER}

    def has_standby(self, primary: str) -> bool:
        sql = "SELECT sync_state FROM pg_stat_replication WHERE state = 'streaming' AND reply_time > now() - interval '11s'"
        return ("sync" if self.is_synchronous else "async") in query(primary, sql, check=False).split()

    def is_joined(self) -> bool:
        side = self.client.side()
        return bool(side and self.witnesses[side].side() and self.has_standby(side))

    def writes(self, since: float) -> list[Write]:
        clients = [self.client, *self.witnesses.values()]
        return [one for client in clients for one in client.writes if one.acknowledged >= since]

    def late_writes(self, old: str, since: float) -> list[Write]:
        """What the old side has acknowledged after the first write of the new one."""
        writes = self.writes(since)
        first = min((one.acknowledged for one in writes if one.side != old), default=math.inf)
        return [one for one in writes if one.side == old and one.acknowledged > first]

    def lost_writes(self, since: float) -> list[Write]:
        writes = self.writes(since)
        kept = set(query(self.client.writes[-1].side, "SELECT name FROM writes").split())
        return [one for one in writes if one.row not in kept]


class Baton(Pair):
    """The kit `postgres`. Nobody answers its questions."""

    SERVERS = ",".join(f"{address}:7001" for address in ADDRESS.values())

    def __init__(self, binary: str, is_synchronous: bool = False) -> None:
        super().__init__()
        self.binary, self.is_synchronous = binary, is_synchronous
        self.create_databases()
        for region in ADDRESS:
            for role in self.roles(region):
                if role != "database":
                    self.start(role, region)
        wait_for("the coordinators and agents", self.is_complete)
        self.start_clients()
        self.register_kit()
        wait_for("a leader in east", self.lead_from_east)
        wait_for("a pair that is ready", self.is_ready)

    def create_databases(self) -> None:
        run_tool("east", "initdb", "--no-sync", "--data-checksums", "--no-locale", DATA["east"])
        settings = SETTINGS | {
            "listen_addresses": "*",
            "unix_socket_directories": "@postgres",
            "synchronous_standby_names": "*" if self.is_synchronous else "",
        }
        (DATA["east"] / "postgresql.conf").write_text("".join(f"{key} = '{value}'\n" for key, value in settings.items()))
        (DATA["east"] / "pg_hba.conf").write_text("\n".join(ACCESS))
        self.start("database", "east")
        run_tool("west", "pg_basebackup", "-R", "--checkpoint=fast", "-h", ADDRESS["east"], "-D", DATA["west"])
        self.start("database", "west")
        wait_for("the standby", lambda: self.has_standby("east"))

    def register_kit(self) -> None:
        params = [f"scratch={ROOT}", "automatic=true"]
        for role, side in (("primary", "east"), ("standby", "west")):
            params += [f"{role}-host={ADDRESS[side]}", f"{role}-data={DATA[side]}"]
        kit = self.call("plan", "new", "--from=postgres", "shop", *(f"--param={one}" for one in params))
        for file in kit["files"]:
            if not file["file"].endswith("drill.yaml"):
                self.call(*shlex.split(file["register"])[1:])

    def roles(self, region: str) -> list[str]:
        of_side = ["keeper", "database"]
        return ["coordinator", "agent", *(of_side if region in OTHER else [])]

    def start(self, role: str, region: str) -> None:
        if role == "database":
            # A fence may forbid this.
            run_tool(region, "pg_ctl", "start", "-D", DATA[region], "-l", f"{DATA[region]}.log", check=False)
            return
        peers = ",".join(f"{number}={server}" for number, server in enumerate(self.SERVERS.split(","), 1))
        number, address = list(ADDRESS).index(region) + 1, ADDRESS[region]
        line = {
            "coordinator": f"server --id {number} --listen {address}:7001 --peers {peers} --distance regional",
            "agent": f"agent --name {region}-1 --servers {self.SERVERS}",
            "keeper": f"keeper --listen {address}:7005 --protect shop=5432 --servers {self.SERVERS}",
        }[role]
        self.spawn(role, region, self.binary, *line.split(), "--region", region, "--data-dir", ROOT / f"{role}-{region}")
        if role == "keeper":
            wait_for(f"the keeper in {region}", lambda: execute(*inside(region), "ss", "-Hltn", "sport = 7005"))

    def call(self, *words: str, check: bool = True) -> Any:
        return json.loads(execute("env", f"BATON_SERVERS={self.SERVERS}", self.binary, *words, "-o", "json", check=check) or "{}")

    def lead_from_east(self) -> bool:
        self.call("cluster", "transfer-leader", "--to", "1", check=False)
        return bool(self.call("cluster", "status", check=False).get("leader") == 1)

    def is_complete(self) -> bool:
        status = self.call("cluster", "status", check=False)
        members = [one for one in status.get("members", []) if one["reachable"]]
        agents = [one for one in status.get("agents", []) if one["status"] == "live"]
        return bool(status.get("leader")) and len(members) == len(agents) == len(ADDRESS)

    def runs(self) -> dict[str, str]:
        """The statuses of the newest runs."""
        return {one["run"]: one["status"] for one in self.call("run", "list")["runs"]}

    def is_ready(self) -> bool:
        return (
            self.is_joined()
            and self.is_complete()
            and set(self.runs().values()) <= {"succeeded", "failed", "undone", "canceled"}
            and any(one["ready"] for one in self.call("ready", "shop-move", check=False).get("plans", []))
        )

    def announced_loss(self, runs: set[str]) -> float:
        promotions = [one for run in runs for one in self.call("run", "show", run).get("promotions", [])]
        return max((one.get(key) or 0 for one in promotions for key in ("loss_ms", "loss_if_writing_ms")), default=0) / 1000

    def switch_over(self) -> None:
        self.call("run", "start", "shop-move", "--mode", "graceful")


def request(region: str, port: int, path: str, body: object = None) -> str:
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(f"http://{ADDRESS[region]}:{port}/{path}", data, timeout=60) as answer:
        return str(answer.read().decode())


class Patroni(Pair):
    def __init__(self, **timing: int) -> None:
        super().__init__()
        self.timing = timing
        for region in ADDRESS:
            self.start("coordinator", region)
        self.start("agent", "east")
        wait_for("the primary", lambda: query("east", "SELECT 1", check=False))
        self.start("agent", "west")
        wait_for("the standby", lambda: self.has_standby("east") and '"lag": 0' in request("east", 8008, "cluster"))
        members = {region: json.loads(request(region, 2379, "v3/maintenance/status", {})) for region in ADDRESS}
        leader = next(region for region, one in members.items() if one["leader"] == one["header"]["member_id"])
        request(leader, 2379, "v3/maintenance/transfer-leadership", {"targetID": members["east"]["header"]["member_id"]})
        self.start_clients()
        wait_for("the clients", self.is_joined)

    def roles(self, region: str) -> list[str]:
        return ["coordinator", "agent"] if region in OTHER else ["coordinator"]

    def start(self, role: str, region: str) -> None:
        address = ADDRESS[region]
        if role == "coordinator":
            members = ",".join(f"{name}=http://{other}:2380" for name, other in ADDRESS.items())
            ports = {"listen-client": 2379, "advertise-client": 2379, "listen-peer": 2380, "initial-advertise-peer": 2380}
            urls = [f"--{flag}-urls=http://{address}:{port}" for flag, port in ports.items()]
            self.spawn(role, region, "etcd", "--name", region, "--initial-cluster", members, *urls)
            return
        config = {
            "scope": "shop",
            "name": region,
            "watchdog": {"mode": "off"},
            "etcd3": {"hosts": [f"{other}:2379" for other in ADDRESS.values()]},
            "restapi": {"listen": f"{address}:8008", "connect_address": f"{address}:8008"},
            "bootstrap": {"dcs": {**self.timing, "postgresql": {"use_pg_rewind": True}}, "initdb": ["data-checksums", "no-locale"]},
            "postgresql": {
                "listen": f"{address}:5432",
                "connect_address": f"{address}:5432",
                "bin_dir": BIN,
                "data_dir": str(DATA[region]),
                "pgpass": f"{DATA[region]}.pgpass",
                "pg_hba": ACCESS,
                "parameters": SETTINGS | {"unix_socket_directories": ""},
                "basebackup": {"checkpoint": "fast"},
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "standby"}},
            },
        }
        file = ROOT / f"patroni-{region}.yaml"
        file.write_text(json.dumps(config))
        self.spawn(role, region, *AS_POSTGRES, "patroni", file)

    def switch_over(self) -> None:
        request("east", 8008, "switchover", {"leader": "east", "candidate": "west"})

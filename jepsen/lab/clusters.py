"""A Patroni cluster in east, its standby cluster in west, and Baton above them. The host of a region has its etcd and its coordinator."""

import base64
import json
import ssl
import urllib.request
from collections.abc import Callable, Iterable
from functools import cache
from typing import Any, NamedTuple

from lab import postgres
from lab.certificates import AUTHORITY, issue
from lab.client import Client, Write
from lab.cluster import ENDED, Cluster
from lab.delay import add_oceans
from lab.postgres import AS_POSTGRES, STORY_SETTINGS, TABLE, Postgres, make_folder
from lab.servers import patroni_config, start_etcd
from lab.system import Json, wait_for
from lab.world import ADDRESS, REGIONS, ROOT, World, write_file

OTHER = {"east": "west", "west": "east"}
DEBIAN, CURRENT = "/usr/bin/patroni", "/opt/patroni/bin/patroni"
NEEDS = [*postgres.NEEDS, "etcd"]
API_LOGIN = {"username": "baton", "password": "sesame"}


class Setup(NamedTuple):
    program: str = DEBIAN
    members: tuple[int, int] = (2, 2)
    is_far: bool = False
    # The API has TLS and a password.
    is_secured: bool = False
    shared: Json = {"ttl": 20, "loop_wait": 2, "retry_timeout": 5}  # noqa: RUF012
    # Changes the Patroni file of each member.
    adjust: Callable[[Json], None] = lambda _: None


def region_of(host: str) -> str:
    return host.split("-")[0]


class Clusters:
    def __init__(self, world: World, setup: Setup) -> None:
        self.world, self.setup = world, setup
        self.hosts = {side: [f"{side}-{letter}" for letter in "abc"[:count]] for side, count in zip(OTHER, setup.members, strict=True)}
        self.servers = {host: Postgres(host) for hosts in self.hosts.values() for host in hosts}
        world.add(*self.servers)
        if setup.is_far:
            add_oceans([*REGIONS, *self.servers])
        for side in OTHER:
            start_etcd(world, side, [side])
        self.start_side("east", {"slots": {"site_west": {"type": "physical"}}})
        self.servers["east-a"].sql(TABLE)
        sources = ",".join(ADDRESS[host] for host in self.hosts["east"])
        self.start_side("west", {"standby_cluster": {"host": sources, "port": 5432, "primary_slot_name": "site_west"}})
        self.cluster = Cluster(world, "wan" if setup.is_far else "regional", regions=["north"])
        for host in self.servers:
            flags = ["--region", region_of(host), "--servers", self.cluster.servers]
            world.spawn("agent", host, "baton", "agent", "--name", host, *flags, "--data-dir", ROOT / f"agent-{host}")
            world.spawn("keeper", host, "baton", "keeper", "--listen", f"{ADDRESS[host]}:7005", "--protect", "shop=5432", *flags, "--data-dir", ROOT / f"keeper-{host}")
        wait_for("the agents", lambda: len(self.cluster.json("cluster", "status")["agents"]) > len(self.servers))

    def start_side(self, side: str, shared: Json) -> None:
        parameters = STORY_SETTINGS | {"wal_log_hints": "on", "log_min_error_statement": "fatal"}
        shared = self.setup.shared | shared | {"postgresql": {"use_pg_rewind": True, "parameters": parameters}}
        for host in self.hosts[side]:
            sockets = {"unix_socket_directories": str(make_folder(ROOT / f"sockets-{host}"))}
            config = patroni_config(self.servers[host], [side], shared, {"use_unix_socket": True, "use_unix_socket_repl": True, "parameters": sockets})
            if self.setup.is_secured:
                certificate, key = issue(ROOT / f"api-{host}", ADDRESS[host], "postgres")
                config["restapi"] |= {"certfile": str(certificate), "keyfile": str(key), "cafile": str(AUTHORITY), "authentication": API_LOGIN}
            self.setup.adjust(config)
            self.world.spawn("patroni", host, *AS_POSTGRES, self.setup.program, write_file(f"patroni-{host}.yaml", json.dumps(config)))
            wait_for(f"the server on {host}", lambda: self.servers[host].sql("SELECT 1") and self.leader(side))

    def spec(self, **keys: object) -> Json:
        def member(host: str) -> Json:
            return {"agent": host, "host": ADDRESS[host], "with": {"data": str(self.servers[host].data)}}

        login = {"api-tls": str(AUTHORITY), "api-user": "baton", "api-password": f"file:{write_file('api-password', 'sesame')}"}
        sides = [{"region": side, "agents": list(map(member, hosts))} for side, hosts in self.hosts.items()]
        return {"uses": "patroni", "failover": "automatic", "with": login if self.setup.is_secured else {}, "sides": sides} | keys

    def manage(self, **keys: object) -> None:
        self.cluster.apply("Service", "shop", **self.spec(**keys))
        self.await_whole()

    def start_clients(self) -> None:
        """Each member also has a witness on its own host, which no cut of a region separates from it."""
        self.client = Client(self.world, list(self.servers.values()))
        self.witnesses = [Client(self.world, [server], host, is_witness=True) for host, server in self.servers.items()]
        self.client.await_writes()
        self.knock = cache(lambda: self.client.keep_knocking(list(self.servers.values())))

    def writes(self, since: float = 0) -> list[Write]:
        return [one._replace(side=region_of(one.side)) for client in (self.client, *self.witnesses) for one in client.writes if one.acknowledged >= since]

    def ask(self, host: str, path: str, body: object = None, method: str | None = None) -> str:
        context = ssl.create_default_context(cafile=AUTHORITY) if self.setup.is_secured else None
        url, data = f"http{'s' * bool(context)}://{ADDRESS[host]}:8008/{path}", None if body is None else json.dumps(body).encode()
        login = {"Authorization": "Basic " + base64.b64encode(":".join(API_LOGIN.values()).encode()).decode()}
        with urllib.request.urlopen(urllib.request.Request(url, data, login, method=method), timeout=60, context=context) as answer:
            return str(answer.read().decode())

    def living(self, side: str) -> list[str]:
        return [host for host in self.hosts[side] if host not in self.world.off]

    def leader(self, side: str) -> str:
        def find() -> list[str]:
            members = json.loads(self.ask(self.living(side)[0], "cluster"))["members"]
            return [one["name"].removeprefix("pg-") for one in members if one["role"].endswith("leader")]

        return wait_for(f"a leader in {side}", find)[0]

    def replica(self, side: str) -> str:
        return next(host for host in self.living(side) if host != self.leader(side))

    def configure(self, side: str, change: Json) -> Json:
        return dict(json.loads(self.ask(self.living(side)[0], "config", change, "PATCH")))

    def switch_over(self, side: str) -> None:
        old, new = self.leader(side), self.replica(side)
        wait_for("the switchover", lambda: self.leader(side) == new or self.ask(old, "switchover", {"leader": f"pg-{old}", "candidate": f"pg-{new}"}))

    def show(self) -> Json:
        return dict(self.cluster.json("service", "show", "shop"))

    def primary(self) -> str:
        return str(wait_for("a primary", lambda: [side["region"] for side in self.show()["sides"] if side["primary"]])[0])

    def await_whole(self) -> None:
        def is_whole() -> bool:
            service = self.show()
            return bool(service["health"] == "serving" and service["lease"]["lasts_ms"] and set(self.cluster.runs().values()) <= ENDED)

        wait_for("shop to be whole", lambda: not any("baton_hold" in self.ask(self.living(side)[0], "config") for side in OTHER) and is_whole())

    def steps(self, plan: str) -> list[Any]:
        names = self.cluster.baton("run", "list", "--plan", f"shop-{plan}", "-o", "name").split()
        return [step for name in names for step in self.cluster.steps(name).values()]

    def lose(self, side: str) -> None:
        self.world.power_off(side, *self.hosts[side])

    def cut(self, side: str) -> None:
        own = {side, *self.hosts[side]}
        others = {*REGIONS, "outside", *self.servers} - own
        self.world.drops |= {ends for one in own for other in others for ends in ((one, other), (other, one))}
        self.world.update_router()

    def boot(self, hosts: Iterable[str]) -> None:
        """Patroni waits for the keeper, as its boot guard makes it."""
        for host in hosts:
            self.world.power_on(host)
            for role in ("keeper", "agent", "patroni") if host in self.servers else ("etcd", "coordinator"):
                self.world.spawn(role, host)
                if role == "keeper":
                    self.cluster.await_keeper(host)

    def repair(self) -> None:
        self.world.drops.clear()
        self.world.update_router()
        self.boot(sorted(self.world.off))

    def require_same_rows(self, side: str = "") -> None:
        """Clients go on writing, so each member is compared with the primary before and after."""
        primary = self.servers[self.leader(side or self.primary())]
        before = primary.rows()
        for host, server in self.servers.items():
            wait_for(f"the rows on {host}", lambda: before <= server.rows())
            assert server.rows() <= primary.rows(), host

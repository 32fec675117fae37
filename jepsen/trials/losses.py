"""Breaks a copy, loses its home, and compares the loss that Baton announces with the one that a client counts."""

import glob
import signal
import time
from collections.abc import Callable
from functools import partial

from lab.client import Client
from lab.cluster import Cluster
from lab.link import Link
from lab.postgres import AS_POSTGRES, BIN, NEEDS, TABLE, Postgres
from lab.system import Json, run, send, wait_for
from lab.world import World, inside
from trials.trial import Group

# The objective is 10 seconds, so Baton measures every two.
INTERVAL_MS = 2000
FAULT_S = 7


class Pair:
    """A home in east, its copy in west, the link between them, and a client that writes twenty rows a second."""

    def __init__(self, world: World, kind: str, leader: str) -> None:
        self.cluster, self.is_logical = Cluster(world, "regional"), kind == "logical"
        self.cluster.lead_from(leader)
        self.east, self.west = Postgres("east").create("wal_level=logical"), Postgres("west")
        self.east.sql(TABLE + "CREATE PUBLICATION shop FOR ALL TABLES;")
        self.link = Link(self.east.host, self.east.port)
        self.source = f"host={self.link.host} port={self.link.port} user=postgres"
        self.hung: list[int] = []
        if self.is_logical:
            self.west.create().sql(TABLE + f"RESET ALL; CREATE SUBSCRIPTION shop CONNECTION '{self.source}' PUBLICATION shop;")
        else:
            self.west.copy(self.source + " application_name=west" * (kind != "twins"))
        if kind in ("twins", "fallback"):
            Postgres("north").copy(self.east.login("" if kind == "twins" else "north"))
        waits = {"sync": "west", "careless": "west", "fallback": "FIRST 1 (west, north)"}
        self.east.set("synchronous_standby_names", waits.get(kind, ""))
        for server, clock in ((self.west, "copy-"), (self.east, "home-")):
            if kind.startswith(clock):
                server.stop()
                library = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")[0]
                faked = ["env", f"LD_PRELOAD={library}", f"FAKETIME={'+1h' if kind.endswith('fast') else '-1h'}", "DONT_FAKE_MONOTONIC=1"]
                run(*inside(server.region), *AS_POSTGRES, *faked, BIN / "pg_ctl", "start", "-D", server.data, "-l", server.log)
        self.client = Client(world, [self.east], interval_s=0.05, settings="-csynchronous_commit=off" * (kind == "careless"))
        self.register(names_home=kind == "named")

    def register(self, names_home: bool) -> None:
        def copy(server: Postgres) -> Json:
            if not self.is_logical:
                return {"by": "log", "behind": {"uses": "postgres-lag", "with": server.address()}}
            source = {"source": self.link.host, "source-port": str(self.link.port), "database": "postgres", "subscription": "shop"}
            return {"by": "transactions", "behind": {"uses": "postgres-logical-lag", "with": server.address() | source}}

        copies = {"west": copy(self.west)} | ({"east": copy(self.east)} if names_home else {})
        self.cluster.apply("Dataset", "orders", home="east", objectives={"rpo": "10s"}, copies=copies)
        wait_for("a healthy copy", lambda: self.client.writes and not self.cluster.copy("orders")["problems"])

    def hang(self) -> None:
        """The process that sends the log to west stops."""
        self.hung = [int(self.east.sql("SELECT pid FROM pg_stat_replication ORDER BY backend_start LIMIT 1"))]
        send(self.hung, signal.SIGSTOP)

    def lock_out(self) -> None:
        self.west.set("primary_conninfo", f"{self.source} user=nobody")

    def burst(self) -> None:
        """After an idle time, writes begin again behind a cut."""
        with self.client.turn:
            time.sleep(FAULT_S)
            self.link.cut()

    def restart(self) -> None:
        self.west.stop()
        time.sleep(3)
        with open(self.west.data / "postgresql.auto.conf", "a") as file:
            file.write(f"primary_conninfo = '{self.source} user=nobody'\n")
        self.west.start()


FAULTS: dict[str, Callable[[Pair], object]] = {
    "healthy": lambda pair: None,
    "idle": lambda pair: pair.client.turn.acquire(),
    "hung": Pair.hang,
    "cut": lambda pair: pair.link.cut(),
    "slow": lambda pair: setattr(pair.link, "delay_s", 0.05),
    "locked-out": Pair.lock_out,
    "burst": Pair.burst,
    "restarted": Pair.restart,
    "delayed": lambda pair: pair.west.set("recovery_min_apply_delay", "3s"),
}

# The kind of pair, its fault, and how the home ends.
CASES = [
    *[("plain", fault, end) for fault in FAULTS for end in ("lost", "leader-lost")],
    *[(kind, "hung", end) for kind in ("copy-fast", "copy-slow", "home-fast", "home-slow", "careless") for end in ("lost", "leader-lost")],
    *[("twins", "locked-out", "lost"), ("twins", "hung", "leader-lost"), ("fallback", "locked-out", "lost"), ("fallback", "cut", "leader-lost")],
    *[("sync", "healthy", "lost"), ("sync", "healthy", "leader-lost"), ("named", "cut", "lost"), ("named", "burst", "leader-lost")],
    *[("logical", "healthy", "lost"), ("logical", "hung", "lost"), ("logical", "cut", "leader-lost"), ("logical", "idle", "lost")],
    *[(kind, fault, "cut-off") for kind, fault in (("plain", "healthy"), ("plain", "hung"), ("careless", "healthy"), ("logical", "healthy"))],
    *[(kind, fault, "stopped") for kind, fault in (("plain", "healthy"), ("plain", "idle"), ("plain", "slow"), ("copy-slow", "healthy"))],
    *[("sync", "healthy", "stopped"), ("named", "delayed", "stopped")],
]


def register_plan(pair: Pair, end: str, has_gate: bool) -> None:
    west: Json = {"region": "west", "idempotent": True}
    steps: list[Json]
    if end == "stopped":
        steps = [{"name": "fence", "region": "east", "uses": "postgres-stop", "with": {"data": str(pair.east.data), "bin": str(BIN)}}]
        steps.append({"name": "slow", "wait": "5s"})
    else:
        pid = pair.east.data / "postmaster.pid"
        off = f"[ ! -e {pid} ] || setpriv --reuid=postgres {BIN}/pg_ctl -D {pair.east.data} -m immediate stop"
        steps = [west | {"name": "fence", "isolates": "east", "command": off, "probe": {"command": f"[ ! -e {pid} ]"}}]
    if has_gate:
        steps.append({"name": "accept-loss", "gate": "data.orders.west.loss_ms <= 600000"})
    if pair.is_logical:
        steps.append(west | {"name": "promote", "command": "true"})
    else:
        steps.append({"name": "promote", "region": "west", "uses": "postgres-promote", "with": pair.west.address()})
    for before, step in zip(steps, steps[1:]):
        step["needs"] = [before["name"]]
    loss = {} if end == "stopped" else {"regionLoss": {"after": "3s", "agree": 2}}
    pair.cluster.apply("Plan", "failover", data=["orders"], steps=steps, **loss)


def play(number: int, pair: Pair) -> None:
    kind, fault, end = CASES[number]
    cluster = pair.cluster
    register_plan(pair, end, has_gate=number % 4 in (0, 3))
    FAULTS[fault](pair)
    time.sleep(FAULT_S + number % 5 * 0.4)
    if end != "stopped":
        cluster.kill_region("east")
        pair.link.cut()
        if end == "cut-off":
            send(pair.hung, signal.SIGCONT)
            time.sleep(FAULT_S)
        else:
            pair.east.kill()
            (pair.east.data / "postmaster.pid").unlink()
    name = wait_for("the start", lambda: cluster.start("failover"))
    moved = wait_for("the promotion", lambda: cluster.show(name).get("promotions"))[0]
    lost = [one.acknowledged for one in pair.client.lost(pair.west)]
    counted_ms = max(1, round(1000 * (max(lost) - min(lost)))) if lost else 0
    announced_ms, bound_ms = moved["loss_ms"], moved["loss_if_writing_ms"]
    print(f"announced {announced_ms} ms, or {bound_ms} ms; the client lost {len(lost)} rows of {counted_ms} ms")
    if end == "stopped":
        assert announced_ms == bound_ms == len(lost) == 0
    elif end == "cut-off":
        assert bound_ms is not None and 0 < counted_ms <= bound_ms
    else:
        assert announced_ms is not None and counted_ms <= announced_ms
        # In that case the client waits for the copy. Baton cannot see that the commit which the copy lacks was never acknowledged.
        assert (kind, fault) == ("fallback", "cut") or announced_ms <= counted_ms + 2 * INTERVAL_MS


group = Group("losses", [*NEEDS, "faketime"], Pair)
for number, case in enumerate(CASES):
    group.add("/".join(case), partial(play, number), case[0], "east" if case[2] == "leader-lost" else "west")

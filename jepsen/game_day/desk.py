"""The three hosts, and what the person on call can see and do there."""

import json
import time
from collections.abc import Iterator
from contextlib import contextmanager

from game_day.verdict import STORES, Write
from lab.host import Host
from lab.manual import Administrator
from lab.system import Failure, Json, wait_for

LEDGER = "/var/lib/baton-agent/ledger"


class Desk(Administrator):
    def __init__(self, east: Host, west: Host, north: Host) -> None:
        super().__init__(north)
        self.east, self.west, self.north = self.hosts = east, west, north
        self.sides = east, west
        self.kills: list[float] = []
        self.overrides: list[str] = []

    def host(self, region: str) -> Host:
        return next(host for host in self.hosts if host.name == region)

    def orders(self) -> list[Write]:
        return [Write(**line) for line in read_records(self.north, "client")]

    def witnessed(self) -> list[Write]:
        return [Write(**line) for host in self.sides for line in read_records(host, "witness")]

    def pages(self, since: float) -> list[Json]:
        return [page for page in read_records(self.north, "pager") if page["at"] >= since]

    def stored(self, side: str) -> dict[str, set[str]]:
        queries = {"db": "runuser -u postgres -- psql -XAtc 'TABLE orders'", "cache": f"redis-cli -e -s /run/redis/{side}.sock SMEMBERS orders"}
        return {store: set(self.host(side).do(query).split()) for store, query in queries.items()}

    def runs(self) -> dict[str, Json]:
        return {run["run"]: run for run in self.ask("run list --limit 1000")["runs"]}

    def leader(self) -> Host:
        def find() -> list[str]:
            status = self.ask("cluster status")
            return [member["region"] for member in status["members"] if member["id"] == status["leader"] and member["reachable"]]

        return self.host(wait_for("a leader", find)[0])

    def kill_leader(self, leader: Host | None = None) -> None:
        """systemd starts it again after a second."""
        leader = leader or self.leader()
        leader.do("systemctl kill --signal KILL --kill-whom main baton-server")
        self.kills.append(time.monotonic())
        print(f"  killed the leader in {leader.name}")

    def has_leases(self, side: str) -> bool:
        leases = (self.ask(f"service show {store}")["lease"] for store in STORES)
        return all(lease["holder"] == side and lease["lasts_ms"] and set(lease["keepers"].values()) == {"open"} for lease in leases)

    def await_members(self) -> None:
        def is_complete() -> bool:
            status = self.ask("cluster status")
            return bool(status["leader"]) and all(member["reachable"] for member in status["members"])

        wait_for("all coordinators", is_complete)

    def await_ready(self, side: str) -> None:
        """Waits until the stores could fail over again."""
        self.await_members()
        wait_for(f"timed leases in {side}", lambda: self.has_leases(side))
        for store in STORES:
            self.retry(f"ready {store}-move")

    def retry(self, words: str) -> None:
        wait_for(f"baton {words}", lambda: self.baton(words) or True)

    def finish(self, run: str) -> None:
        """No run should ask. An override fails the day, but lets the later events take place."""
        while (view := json.loads(self.baton(f"run wait {run} -o json || test $? = 6")))["status"] != "succeeded":
            gate = next((step for step in view["steps"] if step["status"] == "awaiting_approval"), None)
            if not gate:
                raise Failure(self.baton(f"run show {run}"))
            self.overrides.append(f"{run} needed a person at {gate['step']}: {gate['reason']}")
            self.baton(f"run override {run} {gate['step']} --reason 'the game day goes on'")

    def await_orders(self, side: str) -> None:
        """Waits for twenty new orders in a row that both stores take on this side."""
        since, sides = time.monotonic(), dict.fromkeys(STORES, side)
        wait_for(f"orders in {side}", lambda: sum(order.sent > since and order.sides == sides for order in self.orders()[-20:]) == 20)

    @contextmanager
    def step_in_flight(self) -> Iterator[str]:
        """Holds a step that must not be repeated, after its effect. Its run must succeed afterwards."""
        run = self.ask("run start ledger")["run"]
        wait_for("the ledger", lambda: f"{run} open" in self.north.read(LEDGER))
        yield run
        self.north.write(f"/var/lib/baton-agent/{run}.go", "")
        self.baton(f"run wait {run}")


def read_records(host: Host, program: str) -> list[Json]:
    *complete, _ = host.read(f"/var/log/{program}.jsonl").split("\n")
    return [json.loads(line) for line in complete]

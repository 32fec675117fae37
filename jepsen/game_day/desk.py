"""The three hosts, and what the person on call can see and do there."""

import json
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager

from game_day.verdict import Write
from lab.host import Host
from lab.manual import PASSWORD, Administrator
from lab.system import Failure, Json, wait_for

LEDGER = "/var/lib/baton-agent/ledger"
PORTS = {"db": 5432, "stock": 5433}
RECOVERY_S = 300
RECORDS: dict[tuple[str, str], list[Json]] = defaultdict(list)
OFFSETS: dict[tuple[str, str], int] = defaultdict(int)


class Desk(Administrator):
    def __init__(self, east: Host, west: Host, north: Host) -> None:
        super().__init__(north)
        self.east, self.west, self.north = self.hosts = east, west, north
        self.sides = east, west
        self.kills: list[float] = []
        self.may_discard = False

    def baton(self, words: str) -> str:
        """Root needs no certificate of its own on a host that has joined."""
        return self.north.do(f"baton {words}")

    def host(self, region: str) -> Host:
        return next(host for host in self.hosts if host.name == region)

    def orders(self, since: float = 0) -> list[Write]:
        return [Write(**line) for line in read_records(self.north, "client") if line["at"] >= since]

    def probed(self, since: float = 0) -> list[Write]:
        return [Write(**line) for line in read_records(self.north, "probe") if line["at"] >= since]

    def witnessed(self) -> list[Write]:
        return [Write(**line) for host in self.hosts for line in read_records(host, "witness")]

    def pages(self, since: float) -> list[Json]:
        return [page for page in read_records(self.north, "pager") if page["at"] >= since]

    def primaries(self) -> dict[str, str]:
        """The sides that took the last order."""
        return next(order.sides for order in reversed(self.orders(time.monotonic() - RECOVERY_S)) if not order.error)

    def stored(self, store: str) -> set[str]:
        host = self.host(self.primaries()[store])
        return set((ask_redis(host, "SMEMBERS orders") if store == "cache" else sql(host, "TABLE orders", store)).split())

    def timeline(self) -> int:
        """PostgreSQL begins a timeline with each promotion."""
        query = "SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"
        return int(sql(self.host(self.primaries()["db"]), query), 16)

    def services(self) -> dict[str, Json]:
        return {one["name"]: one for one in self.ask("status")["services"]}

    def runs(self) -> dict[str, Json]:
        return {run["run"]: run for run in self.ask("run list --limit 5000")["runs"]}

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

    def await_members(self) -> None:
        def is_complete() -> bool:
            status = self.ask("cluster status")
            return bool(status["leader"]) and all(member["reachable"] for member in status["members"])

        wait_for("all coordinators", is_complete)

    def await_health(self) -> None:
        """Waits until all services could fail over again. Nobody answers a question meanwhile, unless `may_discard` is set."""

        def is_well() -> bool:
            services = self.services()
            # The warning after three failovers lasts for ten minutes.
            problems = [problem for one in services.values() for problem in one["problems"] if not problem["next"].startswith("baton run list")]
            for problem in problems:
                if self.may_discard and problem["next"].startswith("baton service discard"):
                    print(f"  a person was needed: {problem['what']}")
                    self.baton(problem["next"].removeprefix("baton ").replace("…", "not acknowledged"))
            if problems:
                raise Failure("; ".join(problem["what"] for problem in problems))
            return not any(one["work"] for one in services.values())

        self.await_members()
        wait_for("services that could fail over", is_well, RECOVERY_S, interval_s=1)

    def retry(self, words: str) -> None:
        wait_for(f"baton {words}", lambda: self.baton(words) or True)

    def await_orders(self) -> None:
        """Waits for ten new orders in a row that the same sides take."""
        since = time.monotonic()

        def is_steady() -> bool:
            last = self.orders(since)[-10:]
            return len(last) == 10 and all(order.sent > since and not order.error and order.sides == last[0].sides for order in last)

        wait_for("orders", is_steady, RECOVERY_S, interval_s=1)

    @contextmanager
    def step_in_flight(self) -> Iterator[str]:
        """Holds a step that must not be repeated, after its effect. Its run must succeed afterwards."""
        run = self.ask("run start ledger")["run"]
        wait_for("the ledger", lambda: f"{run} open" in self.north.read(LEDGER))
        yield run
        self.north.write(f"/var/lib/baton-agent/{run}.go", "")
        # The step is in doubt until an agent that has just been frozen reports again.
        self.retry(f"run wait {run}")


def sql(host: Host, text: str, store: str = "db") -> str:
    return host.do(f'runuser -u postgres -- psql -p {PORTS[store]} -XAtc "{text}"')


def ask_redis(host: Host, words: str) -> str:
    return host.do(f"REDISCLI_AUTH={PASSWORD} redis-cli -e -s /run/redis/redis-server.sock {words}")


def read_records(host: Host, program: str) -> list[Json]:
    """The complete lines of a log. Only new ones are parsed."""
    known = RECORDS[host.name, program]
    with open(host.root / f"var/log/{program}.jsonl", "rb") as log:
        log.seek(OFFSETS[host.name, program])
        for line in log:
            if line.endswith(b"\n"):
                known.append(json.loads(line))
                OFFSETS[host.name, program] += len(line)
    return known

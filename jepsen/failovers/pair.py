"""A primary and its standbys, under Baton, Patroni or Sentinel."""

import json
import math
import re
import signal
from abc import ABC, abstractmethod
from collections.abc import Callable
from enum import Enum, auto
from functools import partial
from typing import Any, Generic, NamedTuple, TypeVar

from failovers.layout import PAIR, Layout
from lab import mysql, postgres, redis
from lab.client import Client, Write, find_late, find_lost
from lab.cluster import ENDED, Cluster
from lab.delay import add_oceans
from lab.mysql import MySql
from lab.notes import Notes
from lab.postgres import STORY_SETTINGS, TABLE, Postgres, kit_values
from lab.redis import Redis
from lab.server import Server
from lab.servers import request, start_etcd, start_patroni
from lab.system import attempt, holds_within, run, send, wait_for
from lab.world import ADDRESS, ROOT, World, inside, mount_disk, write_file

OTHER = {"east": "west", "west": "east"}
DISK_SIZE = "2g"
S = TypeVar("S", bound=Server)


class Moment(Enum):
    """A point in the recovery from a fault of east."""

    FAILING_OVER = auto()
    STOPPING = auto()
    FENCED = auto()
    REBUILDING = auto()


class Pair(ABC, Generic[S]):
    is_synchronous = False
    # The log and the pattern that show each moment.
    signs: dict[Moment, list[tuple[str, str]]]

    def __init__(self, world: World, layout: Layout, kind: Callable[..., S]) -> None:
        self.world, self.layout = world, layout
        world.add(*layout.regions())
        if layout.is_far:
            add_oceans(layout.regions(), layout.loss_percent)
        self.databases = {side: kind(side, folder=mount_disk(ROOT / f"disk-{side}", DISK_SIZE)) for side in layout.sides}
        self.marks: dict[str, int] = {}

    @abstractmethod
    def roles(self, region: str) -> list[str]:
        """What a host starts when it boots, in that order. A coordinator is first, and the last one runs the database."""

    @abstractmethod
    def switch_over(self) -> None: ...

    def has_paged(self) -> bool:
        return False

    def announced_loss(self, runs: set[str] | None = None) -> float:
        """The largest loss in seconds that these runs have announced, or any run."""
        return math.inf

    def is_busy(self) -> bool:
        """Whether a repair is known to be under way."""
        return False

    def start(self, role: str, region: str) -> None:
        self.world.spawn(role, region)

    def kill(self, role: str, region: str) -> None:
        if role == "database":
            self.databases[region].kill()
        else:
            self.world.kill(role, region)

    def boot(self, region: str) -> None:
        self.world.power_on(region)
        for role in self.roles(region):
            self.start(role, region)

    def shut_down(self, region: str) -> None:
        for role in reversed(self.roles(region)):
            if role == "database":
                self.databases[region].by_hand("stop")
            else:
                process = self.world.processes[role, region]
                send([process.pid], signal.SIGTERM)
                holds_within(10, lambda: process.poll() is not None, 0.05)
        self.world.power_off(region)

    def begin(self) -> None:
        primary, *standbys = self.databases.values()
        primary.begin(None, self.is_synchronous)
        for standby in standbys:
            standby.begin(primary, self.is_synchronous)

    def start_clients(self) -> None:
        self.client = Client(self.world, list(self.databases.values()))
        self.witnesses = {side: Client(self.world, [server], side, is_witness=True) for side, server in self.databases.items()}

    def has_standby(self, primary: str) -> bool:
        """Whether all other servers stream from it, unless their hosts are off."""
        count = max(1, len(self.databases.keys() - self.world.off) - 1)
        return holds_within(0, lambda: self.databases[primary].count_copies(self.is_synchronous) >= count)

    def is_joined(self) -> bool:
        side = self.client.side()
        return bool(side and self.witnesses[side].side() and self.has_standby(side))

    def forget_moments(self) -> None:
        self.marks = {log.stem: log.stat().st_size for log in ROOT.glob("*.log")}

    def has_reached(self, moment: Moment) -> bool:
        return any(re.search(pattern.encode(), (ROOT / f"{log}.log").read_bytes()[self.marks[log] :]) for log, pattern in self.signs[moment])

    def writes(self, since: float) -> list[Write]:
        clients = [self.client, *self.witnesses.values()]
        return [one for client in clients for one in client.writes if one.acknowledged >= since]

    def late_writes(self, old: str, since: float) -> list[Write]:
        return find_late(self.writes(since), old)

    def lost_writes(self) -> list[Write]:
        return find_lost(self.writes(0), self.databases[self.client.writes[-1].side])


class Baton(Pair[S]):
    """A managed service. Nobody answers its questions."""

    RECOVERS = [("agent-west", "starts.*shop-move"), ("agent-east", "starts.*shop-start"), ("coordinator-west", r"steers.*Run\(Move"), ("coordinator-north", r"steers.*Run\(Move")]
    signs = {
        Moment.FAILING_OVER: RECOVERS,
        Moment.FENCED: RECOVERS[:2],
        Moment.STOPPING: [("agent-east", r"starts.*shop-move-\d+\Wstop")],
        Moment.REBUILDING: [("agent-east", "starts.*shop-follow")],
    }

    def __init__(self, kind: Callable[..., S], world: World, layout: Layout = PAIR, is_synchronous: bool = False, **spec: object) -> None:
        super().__init__(world, layout, kind)
        self.is_synchronous, self.spec = is_synchronous, spec
        self.begin()
        self.cluster = Cluster(world, "wan" if layout.is_far else "regional", places=layout.coordinators, regions=layout.agents)
        for side, server in self.databases.items():
            self.cluster.start_keeper(side, f"--protect shop={server.port}")
        self.start_clients()
        self.register()
        self.cluster.apply("Notification", "oncall", on=["needs_person"], command=f'echo "$BATON_PARAM_REASON" >> {ROOT}/pages.log')
        self.cluster.lead_from(layout.coordinators[0])
        wait_for("a service that is ready", self.is_ready)

    def register(self) -> None:
        servers = list(self.databases.values())
        self.cluster.apply("Service", "shop", **servers[0].service(servers, self.is_synchronous), **self.spec)

    def roles(self, region: str) -> list[str]:
        places = {"coordinator": self.layout.coordinators, "keeper": self.layout.sides, "agent": self.layout.agents, "database": self.layout.sides}
        return [role for role, regions in places.items() if region in regions]

    def start(self, role: str, region: str) -> None:
        if role != "database":
            super().start(role, region)
        # This is the unit of the manual. A fence may forbid the start.
        elif not attempt(*inside(region), "baton", "keeper", "check", "shop", "--data-dir", ROOT / f"keeper-{region}").returncode:
            self.databases[region].launch()
        if role == "keeper":
            self.cluster.await_keeper(region)

    def has_reached(self, moment: Moment) -> bool:
        east = self.databases["east"]
        return (east.data / "standby.signal").exists() if moment is Moment.STOPPING and isinstance(east, Postgres) else super().has_reached(moment)

    def is_ready(self) -> bool:
        return (
            self.is_joined()
            and self.cluster.is_complete()
            and set(self.cluster.runs().values()) <= ENDED
            and bool(self.cluster.baton("ready", "--strict", "shop-move"))
            and (self.layout.sides == PAIR.sides or self.cluster.json("service", "show", "shop")["health"] == "serving")
        )

    def is_busy(self) -> bool:
        running = self.cluster.baton("run", "list", "--status=running", "--timeout=5s", "-o", "name", check=False).split()
        return any(step["status"] == "running" for name in running for step in self.cluster.steps(name).values())

    def has_paged(self) -> bool:
        return (ROOT / "pages.log").exists()

    def announced_loss(self, runs: set[str] | None = None) -> float:
        moves = self.cluster.baton("run", "list", "--plan", "shop-move", "-o", "name").split() if runs is None else runs
        promotions = [one for run in moves for one in self.cluster.show(run).get("promotions", [])]
        return max((one.get(key) or 0 for one in promotions for key in ("loss_ms", "loss_if_writing_ms")), default=0) / 1000

    def switch_over(self) -> None:
        self.cluster.baton("service", "move", "shop", "--to", self.layout.sides[1])


class Kit(Baton[Postgres]):
    """The kit `postgres`, whose triggers start handwritten plans."""

    signs = {
        Moment.FAILING_OVER: [("agent-west", "starts.*shop-move.*check-setup")],
        Moment.FENCED: [("agent-east", r"succeeded.*shop-move-\d+\Wfence"), ("agent-west", "starts.*shop-move.*finish-replay")],
        Moment.REBUILDING: [("agent-east", r"starts.*shop-rebuild-\d+\Wrebuild")],
    }

    def register(self) -> None:
        self.cluster.register_kit("postgres", kit_values(*self.databases.values()) | {"automatic": "true"}, without="drill")

    def switch_over(self) -> None:
        self.cluster.start("shop-move", "--mode", "graceful")


class Patroni(Pair[Postgres]):
    RECOVERS = [("patroni-west", "promoted self"), ("patroni-east", "starting primary after failure|crash recovery")]
    signs = {
        Moment.FAILING_OVER: RECOVERS,
        Moment.FENCED: RECOVERS,
        Moment.STOPPING: [("patroni-east", "[Dd]emoting self")],
        Moment.REBUILDING: [("patroni-east", "crash recovery|pg_rewind|starting as a secondary")],
    }

    def __init__(self, world: World, layout: Layout, **timing: int) -> None:
        super().__init__(world, layout, Postgres)
        for region in layout.coordinators:
            start_etcd(world, region, layout.coordinators)
        primary, *standbys = self.databases.values()
        configs = (timing | {"postgresql": {"use_pg_rewind": True}}, {"parameters": STORY_SETTINGS | {"unix_socket_directories": ""}})
        start_patroni(world, primary, layout.coordinators, *configs)
        wait_for("the primary", lambda: primary.sql("SELECT 1"))
        for standby in standbys:
            start_patroni(world, standby, layout.coordinators, *configs)
        wait_for("the standbys", lambda: self.has_standby(primary.region) and request(primary.region, 8008, "cluster").count('"lag": 0') == len(standbys))
        members = {region: json.loads(request(region, 2379, "v3/maintenance/status", {})) for region in layout.coordinators}
        leader = next(region for region, one in members.items() if one["leader"] == one["header"]["member_id"])
        request(leader, 2379, "v3/maintenance/transfer-leadership", {"targetID": members[layout.coordinators[0]]["header"]["member_id"]})
        primary.sql(TABLE)
        self.start_clients()
        wait_for("the clients", self.is_joined)

    def roles(self, region: str) -> list[str]:
        return ["etcd"] * (region in self.layout.coordinators) + ["patroni"] * (region in self.layout.sides)

    def start(self, role: str, region: str) -> None:
        # Only Patroni starts its database.
        if role != "database":
            super().start(role, region)

    def switch_over(self) -> None:
        old, new = self.layout.sides[:2]
        request(old, 8008, "switchover", {"leader": f"pg-{old}", "candidate": f"pg-{new}"})


class Sentinel(Pair[Redis]):
    """A sentinel in each region of a coordinator. Five seconds of silence begin a failover, as in the examples of its manual."""

    signs = dict.fromkeys(Moment, [("sentinel-west", r"\+(odown|switch-master)")])

    def __init__(self, world: World, layout: Layout, down_after_ms: int = 5000, settings: str = redis.DURABLE) -> None:
        super().__init__(world, layout, partial(Redis, settings=settings))
        self.begin()
        primary = self.databases[layout.sides[0]]
        self.start_clients()
        wait_for("the replicas", self.is_joined)
        settings = f"protected-mode no\nsentinel monitor shop {primary.host} {primary.port} 2\nsentinel down-after-milliseconds shop {down_after_ms}\n"
        for region in layout.coordinators:
            world.spawn("sentinel", region, redis.NEEDS[0], write_file(f"sentinel-{region}.conf", settings), "--sentinel")
        wait_for("the sentinels", lambda: all("sentinels=3" in self.ask(region, "INFO") for region in layout.coordinators))

    def ask(self, region: str, *words: str) -> str:
        return run(redis.BIN / f"{redis.BRAND}-cli", "-h", ADDRESS[region], "-p", 26379, *words)

    def roles(self, region: str) -> list[str]:
        return ["sentinel"] * (region in self.layout.coordinators) + ["database"] * (region in self.layout.sides)

    def start(self, role: str, region: str) -> None:
        if role == "database":
            self.databases[region].launch()
        else:
            super().start(role, region)

    def switch_over(self) -> None:
        wait_for("a replica that Sentinel accepts", lambda: self.ask(self.layout.coordinators[0], "SENTINEL", "FAILOVER", "shop") == "OK")


class System(NamedTuple):
    set_up: Callable[[World, Layout], Pair[Any]]
    needs: list[str]
    # Its stories must end well.
    is_managed: bool = True


PATRONI_NEEDS = [*postgres.NEEDS, "patroni", "etcd"]
SYSTEMS = {
    "baton": System(partial(Baton, Postgres), postgres.NEEDS),
    "baton-sync": System(partial(Baton, Postgres, is_synchronous=True), postgres.NEEDS),
    "baton-lease-20": System(partial(Baton, Postgres, lease={"lasts": "20s"}), postgres.NEEDS),
    "baton-tls": System(partial(Baton, postgres.SecuredPostgres), postgres.NEEDS),
    "baton-redis-tls": System(partial(Baton, redis.SecuredRedis), redis.NEEDS),
    "baton-redis": System(partial(Baton, Redis), redis.NEEDS),
    "baton-mysql": System(partial(Baton, MySql), mysql.NEEDS),
    "baton-mysql-sync": System(partial(Baton, MySql, is_synchronous=True), mysql.NEEDS),
    "baton-notes": System(partial(Baton, Notes), []),
    "baton-kit": System(partial(Kit, Postgres), postgres.NEEDS, is_managed=False),
    "patroni": System(Patroni, PATRONI_NEEDS, is_managed=False),
    "patroni-fast": System(partial(Patroni, ttl=20, loop_wait=1, retry_timeout=3), PATRONI_NEEDS, is_managed=False),
    "sentinel": System(Sentinel, redis.NEEDS, is_managed=False),
}

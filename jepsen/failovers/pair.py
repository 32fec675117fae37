"""A primary and its standbys, under Baton or under Patroni."""

import json
import math
import re
import signal
from abc import ABC, abstractmethod
from collections.abc import Callable
from enum import Enum, auto
from functools import partial

from failovers.layout import PAIR, Layout
from lab.client import TABLE, Client, Write, any_of, find_late, find_lost
from lab.cluster import ENDED, Cluster
from lab.postgres import Postgres, kit_values, managed_spec
from lab.servers import request, start_etcd, start_patroni
from lab.system import attempt, holds_within, send, wait_for
from lab.world import ROOT, World, inside, mount_disk

OTHER = {"east": "west", "west": "east"}
DISK_SIZE = "2g"
SETTINGS = {"shared_buffers": "16MB", "wal_keep_size": "128MB", "max_wal_size": "128MB"}


class Moment(Enum):
    """A point in the recovery from a fault of east."""

    FAILING_OVER = auto()
    STOPPING = auto()
    FENCED = auto()
    REBUILDING = auto()


class Pair(ABC):
    is_synchronous = False
    # The log and the pattern that show each moment.
    signs: dict[Moment, list[tuple[str, str]]]

    def __init__(self, world: World, layout: Layout) -> None:
        self.world, self.layout = world, layout
        world.add(*layout.regions())
        self.databases = {side: Postgres(side, folder=mount_disk(ROOT / f"disk-{side}", DISK_SIZE)) for side in layout.sides}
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
                self.databases[region].control("stop", check=False)
            else:
                process = self.world.processes[role, region]
                send([process.pid], signal.SIGTERM)
                holds_within(10, lambda: process.poll() is not None, 0.05)
        self.world.power_off(region)

    def start_clients(self) -> None:
        self.databases[self.layout.sides[0]].sql(TABLE)
        self.client = Client(self.world, any_of(*self.databases.values()))
        self.witnesses = {side: Client(self.world, any_of(server), side, is_witness=True) for side, server in self.databases.items()}

    def has_standby(self, primary: str) -> bool:
        """Whether all other servers stream from it, unless their hosts are off."""
        count = max(1, len(self.databases.keys() - self.world.off) - 1)
        sql = "SELECT sync_state FROM pg_stat_replication WHERE state = 'streaming' AND reply_time > now() - interval '11s'"
        return holds_within(0, lambda: sum((state != "async") == self.is_synchronous for state in self.databases[primary].sql(sql).split()) >= count)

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


class Baton(Pair):
    """A managed service with the driver `postgres`. Nobody answers its questions."""

    RECOVERS = [("agent-west", "starts.*shop-move"), ("agent-east", "starts.*shop-start"), ("coordinator-west", r"steers.*Run\(Move"), ("coordinator-north", r"steers.*Run\(Move")]
    signs = {
        Moment.FAILING_OVER: RECOVERS,
        Moment.FENCED: RECOVERS[:2],
        Moment.REBUILDING: [("agent-east", "starts.*shop-follow")],
    }

    def __init__(self, world: World, layout: Layout = PAIR, is_synchronous: bool = False) -> None:
        super().__init__(world, layout)
        self.is_synchronous = is_synchronous
        primary, *standbys = self.databases.values()
        settings = SETTINGS | {"unix_socket_directories": "@postgres", "synchronous_standby_names": "*" if is_synchronous else ""}
        primary.create("".join(f"{key} = '{value}'\n" for key, value in settings.items()), "--data-checksums")
        for standby in standbys:
            standby.copy(primary.login())
        self.cluster = Cluster(world, "regional", places=layout.coordinators, regions=layout.agents)
        for side in layout.sides:
            self.cluster.start_keeper(side, "--protect shop=5432")
        self.start_clients()
        self.register()
        self.cluster.apply("Notification", "oncall", on=["needs_person"], command=f'echo "$BATON_PARAM_REASON" >> {ROOT}/pages.log')
        self.cluster.lead_from(layout.coordinators[0])
        wait_for("a service that is ready", self.is_ready)

    def register(self) -> None:
        self.cluster.apply("Service", "shop", **managed_spec(*self.databases.values(), synchronous=self.is_synchronous))

    def roles(self, region: str) -> list[str]:
        places = {"coordinator": self.layout.coordinators, "keeper": self.layout.sides, "agent": self.layout.agents, "database": self.layout.sides}
        return [role for role, regions in places.items() if region in regions]

    def start(self, role: str, region: str) -> None:
        if role != "database":
            super().start(role, region)
        # This is the unit of the manual. A fence may forbid the start.
        elif not attempt(*inside(region), "baton", "keeper", "check", "shop", "--data-dir", ROOT / f"keeper-{region}").returncode:
            self.databases[region].control("start", "--no-wait", check=False)
        if role == "keeper":
            self.cluster.await_keeper(region)

    def has_reached(self, moment: Moment) -> bool:
        return (self.databases["east"].data / "standby.signal").exists() if moment is Moment.STOPPING else super().has_reached(moment)

    def is_ready(self) -> bool:
        return (
            self.is_joined()
            and self.cluster.is_complete()
            and set(self.cluster.runs().values()) <= ENDED
            and bool(self.cluster.baton("ready", "--strict", "shop-move"))
            and (self.layout == PAIR or self.cluster.json("service", "show", "shop")["health"] == "serving")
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


class Kit(Baton):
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


class Patroni(Pair):
    RECOVERS = [("patroni-west", "promoted self"), ("patroni-east", "starting primary after failure|crash recovery")]
    signs = {
        Moment.FAILING_OVER: RECOVERS,
        Moment.FENCED: RECOVERS,
        Moment.STOPPING: [("patroni-east", "[Dd]emoting self")],
        Moment.REBUILDING: [("patroni-east", "crash recovery|pg_rewind|starting as a secondary")],
    }

    def __init__(self, world: World, layout: Layout, **timing: int) -> None:
        super().__init__(world, layout)
        for region in layout.coordinators:
            start_etcd(world, region, layout.coordinators)
        primary, *standbys = self.databases.values()
        configs = (timing | {"postgresql": {"use_pg_rewind": True}}, {"parameters": SETTINGS | {"unix_socket_directories": ""}})
        start_patroni(world, primary, layout.coordinators, *configs)
        wait_for("the primary", lambda: primary.sql("SELECT 1"))
        for standby in standbys:
            start_patroni(world, standby, layout.coordinators, *configs)
        wait_for("the standbys", lambda: self.has_standby(primary.region) and request(primary.region, 8008, "cluster").count('"lag": 0') == len(standbys))
        members = {region: json.loads(request(region, 2379, "v3/maintenance/status", {})) for region in layout.coordinators}
        leader = next(region for region, one in members.items() if one["leader"] == one["header"]["member_id"])
        request(leader, 2379, "v3/maintenance/transfer-leadership", {"targetID": members[layout.coordinators[0]]["header"]["member_id"]})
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


SYSTEMS: dict[str, Callable[[World, Layout], Pair]] = {
    "baton": Baton,
    "baton-sync": partial(Baton, is_synchronous=True),
    "baton-kit": Kit,
    "patroni": Patroni,
    "patroni-fast": partial(Patroni, ttl=20, loop_wait=1, retry_timeout=3),
}

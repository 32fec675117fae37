"""Breaks each kind of entry point before, during and after a failover, and compares Baton's word with a client's."""

import threading
import time
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from lab import pooler, postgres, redis
from lab.cluster import Cluster
from lab.pooler import PgBouncer
from lab.postgres import Postgres
from lab.redis import Redis
from lab.system import Json, attempt, run, wait_for
from lab.world import ADDRESS, ROOT, World, inside, write_file
from trials.trial import Group, Suite


class Way(NamedTuple):
    cluster: Cluster
    write: Callable[[], bool]
    fail: Callable[[], object]
    repair: Callable[[], object]


def start_pair(world: World, kind: type[Postgres] | type[Redis], flags: str = "") -> tuple[Cluster, Json]:
    cluster, east, west = Cluster(world, "regional", agent_flags={"north": flags}), kind("east"), kind("west")
    east.begin(None, False)
    west.begin(east, False)  # type: ignore[arg-type]
    for server in (east, west):
        cluster.start_keeper(server.region, "")
    cluster.lead_from("west")
    return cluster, east.service([east, west], False)  # type: ignore[list-item]


def insert(login: str) -> bool:
    return not attempt(*inside("north"), "timeout", "1", "psql", "-X", f"user=postgres {login}", "-c", "SELECT txid_current()").returncode


def behind_pooler(world: World) -> Way:
    cluster, spec = start_pair(world, Postgres)
    bouncer = PgBouncer(world, "north", f"shop = dbname=postgres host={ADDRESS['east']}")
    cluster.apply("Service", "shop", **spec, poolers=[bouncer.spec() | {"agent": "north"}])
    return Way(cluster, lambda: insert(bouncer.login), lambda: world.kill("pooler", "north"), lambda: world.spawn("pooler", "north"))


def behind_haproxy(world: World) -> Way:
    cluster, spec = start_pair(world, Postgres, "--agent-check 127.0.0.1:7082")
    cluster.apply("Service", "shop", **spec)
    run("mkdir", "/run/haproxy")
    world.spawn("haproxy", "north", "haproxy", "-db", "-f", write_file("haproxy.cfg", cluster.baton("service", "connect", "shop", "--for", "haproxy") + "\n"))
    return Way(cluster, lambda: insert("host=127.0.0.1 port=5000"), lambda: world.kill("haproxy", "north"), lambda: world.spawn("haproxy", "north"))


def behind_disabled_haproxy(world: World) -> Way:
    """A person takes the server of west out, and HAProxy goes on asking about it for its readers."""

    def order(*commands: str) -> None:
        text = ";".join(f"{command} shop/west_{ADDRESS['west']}_5432" for command in commands)
        run("socat", "-", "/run/haproxy/admin.sock", text=f"{text}\n")

    return behind_haproxy(world)._replace(fail=lambda: order("disable agent", "disable server"), repair=lambda: order("enable agent"))


def behind_sentinel(world: World) -> Way:
    def write() -> bool:
        console = ["timeout", "1", redis.BIN / f"{redis.BRAND}-cli", "-e", "-h"]
        named = attempt(*console, ADDRESS["north"], "-p", 26379, "SENTINEL", "get-master-addr-by-name", "shop").stdout.split()
        return len(named) == 2 and not attempt(*console, named[0], "INCR", "one").returncode

    cluster, spec = start_pair(world, Redis, "--sentinel 0.0.0.0:26379")
    cluster.apply("Service", "shop", **spec)
    return Way(cluster, write, lambda: world.kill("agent", "north"), lambda: world.spawn("agent", "north"))


def behind_route(world: World) -> Way:
    """A file stands for a name. Somebody points it elsewhere, and its server refuses all changes."""

    def fail() -> None:
        refusal.touch()
        name.write_text(ADDRESS["outside"])

    cluster, spec = start_pair(world, Postgres)
    name, refusal = write_file("name", ADDRESS["east"]), ROOT / "refusal"
    commands = {"route": f'test ! -e {refusal} && printf %s "$BATON_PRIMARY_HOST" > {name}', "locate": f'echo "target=$(cat {name})" >> "$BATON_OUTPUT"'}
    cluster.apply("Service", "shop", **spec, commands=commands)
    return Way(cluster, lambda: insert(f"host={name.read_text()}"), fail, refusal.unlink)


class Witness(threading.Thread):
    """Adds up the time without a write, and the part of it in which Baton says `serving`."""

    def __init__(self, way: Way) -> None:
        super().__init__(daemon=True)
        self.way, self.failed_s, self.hidden_s, self.is_stopped = way, 0.0, 0.0, False
        self.start()

    def run(self) -> None:
        last, is_failing = time.monotonic(), False
        while not self.is_stopped:
            has_written = self.way.write()
            now = time.monotonic()
            if is_failing or not has_written:
                self.failed_s += now - last
                self.hidden_s += (now - last) * (show(self.way)["health"] == "serving")
            last, is_failing = now, not has_written
            time.sleep(0.1)


def show(way: Way) -> Json:
    return dict(way.cluster.json("service", "show", "shop"))


def play(moment: str, way: Way) -> None:
    def lose_east() -> None:
        way.cluster.world.power_off("east")
        wait_for("the failover", lambda: "shop-move-1" in way.cluster.runs(), interval_s=0.05)
        if moment == "during":
            way.fail()
        way.cluster.finish("shop-move-1")

    def is_whole() -> bool:
        service = show(way)
        return way.write() and service["health"] != "down" and all(one["ended_at"] for one in service["outages"])

    wait_for("an entry point", lambda: show(way)["entry_points"] and show(way)["health"] == "serving" and way.write())
    witness = Witness(way)
    if moment == "before":
        way.fail()
        wait_for("a problem", lambda: show(way)["health"] != "serving")
    lose_east()
    if moment == "after":
        wait_for("clients in west", is_whole)
        way.fail()
    wait_for("a question", lambda: show(way)["needs_person"])
    service, (move,) = show(way), way.cluster.json("service", "move", "--from", "east", "--dry-run")["moves"]
    assert service["health"] == "down" and not service["outages"][0]["ended_at"] and not way.write(), service
    assert (move["status"] == "succeeded") == (moment == "after"), move
    way.repair()
    wait_for("the end of the outage", is_whole)
    witness.is_stopped = True
    witness.join()
    recorded_s = show(way)["availability"]["down_ms"] / 1000
    print(f"the client failed for {witness.failed_s:.1f} s, {witness.hidden_s:.1f} s of them while `serving`; Baton has recorded {recorded_s:.1f} s")


group: Group[Way] = Group("entry-points", postgres.NEEDS, lambda world, build: build(world))
for kind, build, needs in (("pooler", behind_pooler, pooler.NEEDS), ("haproxy", behind_haproxy, ("haproxy",)), ("sentinel", behind_sentinel, tuple(redis.NEEDS)), ("route", behind_route, ())):
    for moment in ("before", "during", "after"):
        # An agent that dies after the failover has named the primary last, so Baton cannot tell.
        if (kind, moment) != ("sentinel", "after"):
            suite = Suite.CI if (kind, moment) in (("haproxy", "before"), ("route", "during")) else Suite.SOAK
            group.add(f"{kind}-{moment}", partial(play, moment), build, suite=suite, needs=needs)
group.add("haproxy-by-hand", partial(play, "after"), behind_disabled_haproxy, needs=("haproxy", "socat"))

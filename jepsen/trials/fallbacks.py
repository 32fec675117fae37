"""A new primary loses its host or only its server, before another side has followed it."""

import shutil
from collections.abc import Callable
from typing import Any, Self

from lab import mysql, postgres, redis
from lab.client import Client
from lab.cluster import Cluster
from lab.server import Server, require_same_rows
from lab.system import wait_for
from lab.world import REGIONS, World
from trials.managed import ARCHIVE
from trials.rescue import manage
from trials.store import Store
from trials.trial import Group

group = Group("fallbacks", [], lambda world: world)


def lose_new_primary(world: World, servers: list[Server], before_boot: Callable[[], None] = lambda: None) -> None:
    cluster, east = Cluster(world, "regional"), servers[0]
    for server in servers:
        server.begin(None if server is east else east, False)
        cluster.start_keeper(server.region, "")
    cluster.apply("Service", "shop", **east.service(servers, False))
    cluster.retry("status", "--strict")
    client = Client(world, servers, interval_s=0.02)
    client.await_writes()

    world.spawn("mover", "outside", *cluster.command, "service", "move", "shop", "--to", "west")
    wait_for("a write in west", lambda: client.side() == "west", interval_s=0.005)
    world.power_off("west")
    successor = wait_for("a failover", lambda: next((one for one in servers if client.side() == one.region != "west"), None))
    assert {write.side for write in client.lost(successor)} <= {"west"}

    before_boot()
    world.power_on("west")
    for role in ("coordinator", "keeper", "agent"):
        world.spawn(role, "west")
    cluster.retry("status", "--strict")
    for server in servers:
        require_same_rows(successor, server)


@group.trial(needs=tuple(postgres.NEEDS))
def same_timeline(world: World) -> None:
    """The lost primary returns as a standby, and its log looks like the beginning of its successor's."""
    east, west = postgres.Postgres("east"), postgres.Postgres("west")

    def disguise() -> None:
        east.write_bulk(1)
        (west.data / "standby.signal").touch()
        shutil.chown(west.data / "standby.signal", "postgres")

    lose_new_primary(world, [east, west], disguise)


class ArchivingPostgres(postgres.Postgres):
    def configure(self, settings: str) -> Self:
        return super().configure(f"{settings}\narchive_mode=on\narchive_command='test ! -f {ARCHIVE}/%f && cp %p {ARCHIVE}/%f'\nrestore_command='cp {ARCHIVE}/%f %p'\n")


@group.trial(needs=tuple(postgres.NEEDS))
def shared_archive(world: World) -> None:
    postgres.make_folder(ARCHIVE)
    east = ArchivingPostgres("east")
    lose_new_primary(world, [east, ArchivingPostgres("west")])
    segment = east.sql("SELECT pg_walfile_name(pg_switch_wal())")
    wait_for("the newest segment in the archive", (ARCHIVE / segment).exists)


def rescue_new_primary(store: Store[Any]) -> None:
    """Only the disk of west has its writes."""
    manage(store)
    store.world.spawn("mover", "outside", *store.cluster.command, "service", "move", "shop", "--to", "west")
    client = Client(store.world, [store.west], interval_s=0.005)
    wait_for("a write in west", lambda: client.writes, interval_s=0.002)
    store.world.stall("west", store.west.port, ["east"])
    wait_for("the end of the move", lambda: store.world.processes["mover", "outside"].poll() == 0, interval_s=0.02)
    store.west.write_bulk(20)
    client.await_writes(10)
    store.west.spoil()
    wait_for("writes in east", lambda: store.client.side() == "east")
    store.world.unstall()
    assert not client.lost(store.east) and not store.client.lost(store.east)
    outage = wait_for("the receipt", lambda: next((one for one in store.show()["outages"] if one["rescued_bytes"]), None))
    assert outage["announced_loss_ms"] == 0, outage
    store.west.mend()
    store.require_all_rows()


@group.trial(needs=tuple(postgres.NEEDS))
def rescued_beside_an_archive(world: World) -> None:
    postgres.make_folder(ARCHIVE)
    rescue_new_primary(Store(world, ArchivingPostgres))


@group.trial(needs=tuple(postgres.NEEDS))
def crashed_primary(world: World) -> None:
    """The old primary has had no `stop`, and still starts as a standby."""
    store = Store(world, postgres.Postgres)
    manage(store)
    world.stall("west", store.west.port, ["east"])
    store.east.spoil()
    wait_for("writes in west", lambda: store.client.side() == "west")
    store.east.mend()
    store.west.spoil()
    wait_for("writes in east", lambda: store.client.side() == "east")
    world.unstall()
    store.west.mend()
    store.cluster.retry("status", "--strict")
    require_same_rows(store.east, store.west)


group.add("rescued-postgres", lambda world: rescue_new_primary(Store(world, postgres.Postgres)), needs=tuple(postgres.NEEDS))
group.add("rescued-mysql", lambda world: rescue_new_primary(Store(world, mysql.MySql)), needs=tuple(mysql.NEEDS))
group.add("three-sides", lambda world: lose_new_primary(world, [postgres.Postgres(region) for region in REGIONS]), needs=tuple(postgres.NEEDS))
group.add("redis", lambda world: lose_new_primary(world, [redis.Redis(region) for region in REGIONS[:2]]), needs=tuple(redis.NEEDS))
group.add("mysql", lambda world: lose_new_primary(world, [mysql.MySql(region) for region in REGIONS[:2]]), needs=tuple(mysql.NEEDS))

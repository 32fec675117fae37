"""The host of a new primary loses power at its first write, before another side has followed it."""

import shutil
from collections.abc import Callable
from typing import Self

from lab import mysql, postgres, redis
from lab.client import Client
from lab.cluster import Cluster
from lab.server import Server, require_same_rows
from lab.system import wait_for
from lab.world import REGIONS, World
from trials.managed import ARCHIVE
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


group.add("three-sides", lambda world: lose_new_primary(world, [postgres.Postgres(region) for region in REGIONS]), needs=tuple(postgres.NEEDS))
group.add("redis", lambda world: lose_new_primary(world, [redis.Redis(region) for region in REGIONS[:2]]), needs=tuple(redis.NEEDS))
group.add("mysql", lambda world: lose_new_primary(world, [mysql.MySql(region) for region in REGIONS[:2]]), needs=tuple(mysql.NEEDS))

"""A managed service that a released program has registered fails over before, during and after an upgrade. Its client misses no row."""

import os
import re
from collections.abc import Callable
from pathlib import Path

from lab import mysql, postgres, redis
from lab.server import Server
from lab.system import Failure, wait_for
from lab.world import PROGRAMS, REGIONS, World, install
from trials.redis import with_redis
from trials.store import Store
from trials.trial import Group, Suite

# The first cluster version whose agents have the drivers of this release.
NATIVE_DRIVERS = 7


class ReleasedStore(Store[Server]):
    """All of Baton's processes begin with the released program."""

    def __init__(self, world: World, kind: Callable[[str], Server]) -> None:
        self.new_program = (PROGRAMS / "baton").readlink()
        install("baton", Path(os.environ["BATON_RELEASE"]))
        super().__init__(world, kind)
        self.may_flap = True

    def fail_over(self) -> None:
        self.lose_primary()
        self.require_all_rows()

    def replace(self, role: str, region: str) -> None:
        """Restarts a process with the installed program. The client sees no error."""
        errors = len(self.client.errors)
        self.world.kill(role, region)
        self.world.spawn(role, region)
        if role == "keeper":
            self.cluster.await_keeper(region)
        wait_for("the coordinators and agents", self.cluster.is_complete)
        self.await_whole()
        assert len(self.client.errors) == errors, self.client.errors[errors:]

    def cluster_version(self) -> int:
        return int(self.cluster.json("cluster", "upgrade", "status")["cluster_version"])


def require_old_driver(store: ReleasedStore) -> None:
    """The released agents lack the new one, so only the unchanged file is accepted."""
    store.manage()
    try:
        store.apply(accept=["disk"])
    except Failure as error:
        assert re.search("upgrade the agents east-1, (north-1, )?west-1", str(error)), error
    else:
        raise AssertionError("a changed file was accepted")


def upgrade(store: ReleasedStore) -> None:
    store.manage()
    released_version = store.cluster_version()
    store.fail_over()

    # A new leader steers the released agent and keeper in east. West boots with the new program.
    install("baton", store.new_program)
    store.replace("coordinator", "north")
    store.cluster.lead_from("north")
    store.await_whole()
    if released_version < NATIVE_DRIVERS:
        require_old_driver(store)
    store.fail_over()

    store.replace("coordinator", "east")
    for region in REGIONS:
        store.replace("agent", region)
    store.replace("keeper", "east")
    store.cluster.retry("cluster", "upgrade", "finalize")
    assert store.cluster_version() > released_version
    store.await_whole()
    store.fail_over()
    errors = len(store.client.errors)
    store.manage()
    assert len(store.client.errors) == errors and "earlier release" not in store.cluster.baton("status")
    store.fail_over()


group: Group[ReleasedStore] = Group("upgrade", ["$BATON_RELEASE"], ReleasedStore, Store.require_all_rows)
group.add("mysql", upgrade, mysql.MySql, suite=Suite.RELEASE, needs=tuple(mysql.NEEDS))
group.add("postgres", upgrade, postgres.Postgres, suite=Suite.RELEASE, needs=tuple(postgres.NEEDS))
group.add("redis", upgrade, with_redis(), suite=Suite.RELEASE, needs=tuple(redis.NEEDS))

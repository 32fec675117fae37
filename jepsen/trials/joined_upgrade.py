"""Hosts that a released program has set up are upgraded while they restart a service behind a pooler."""

import json
import os
from pathlib import Path

from lab import pooler, postgres
from lab.client import Client, find_late
from lab.pooler import PgBench, PgBouncer
from lab.postgres import Postgres, managed_spec
from lab.system import Json, run, wait_for
from lab.world import PROGRAMS, REGIONS, ROOT, World, install
from trials import takeover
from trials.takeover import BATON, await_serving
from trials.trial import Group, Suite

BEGUN, RELEASED = ROOT / "maintenance-has-begun", ROOT / "maintenance-may-end"
group = Group("joined-upgrade", ["$BATON_RELEASE", *postgres.NEEDS, *pooler.NEEDS], lambda world: world)


def ask(*words: str) -> Json:
    return dict(json.loads(run(*BATON, *words, "-o", "json")))


def is_complete() -> bool:
    status = ask("cluster", "status")
    return bool(status["leader"] and all(one["reachable"] for one in status["members"]) and all(one["status"] == "live" for one in status["agents"]))


@group.trial(suite=Suite.RELEASE)
def during_a_restart(world: World) -> None:
    """North's pooler follows the primary. West has one of its own on the Unix socket, which the release overlooks."""
    new_program = (PROGRAMS / "baton").readlink()
    install("baton", Path(os.environ["BATON_RELEASE"]))
    takeover.set_up(world)
    east, west = Postgres("east"), Postgres("west")
    east.begin(None, False)
    west.begin(east, False)
    following, local = PgBouncer(world, "north", f"shop = dbname=postgres host={east.host}"), PgBouncer(world, "west", "shop = dbname=postgres host=@postgres")
    spec = managed_spec(east, west) | {"poolers": [following.spec()], "commands": {"maintain": f"touch {BEGUN}; until [ -e {RELEASED} ]; do sleep 0.1; done"}}
    file = json.dumps({"apiVersion": "baton/v1", "kind": "Service", "metadata": {"name": "shop"}, "spec": spec})
    run(*BATON, "apply", "-", text=file)
    await_serving()
    bench = PgBench(following.login)
    run(*BATON, "service", "restart", "shop", "--maintain", "--no-wait")
    wait_for("the maintenance of the copy", BEGUN.exists)

    install("baton", new_program)
    for role, region in ((role, region) for role in ("server", "agent", "keeper") for region in REGIONS):
        world.kill(role, region)
        world.spawn(role, region)
        wait_for(f"the {role} in {region}", is_complete)
        bench.await_writes()
    assert "unchanged" in run(*BATON, "apply", "-", text=file)
    wait_for("the new version", lambda: run(*BATON, "cluster", "upgrade", "finalize"))
    RELEASED.touch()
    wait_for("the end of the restart", lambda: ask("service", "show", "shop")["restart"]["state"] == "succeeded", 180)
    await_serving()
    run(*BATON, "apply", "-", text=file)
    await_serving()
    bench.stop()
    assert not bench.errors, bench.errors
    assert int(west.sql("SELECT count(*) FROM writes WHERE name = 'bench'")) == bench.done

    direct, pooled = Client(world, [east, west]), Client(world, local.login)
    pooled.await_writes()
    for other in ("east", "north"):
        world.drop("west", other)
        world.drop(other, "west")
    wait_for("the failover", lambda: direct.side() == "east")
    direct.await_writes(20)
    assert not find_late(direct.writes + pooled.writes, "west")

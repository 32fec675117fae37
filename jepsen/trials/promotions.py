"""A person or another tool promotes a replica while Baton's leader or agent cannot see that."""

import signal
from collections.abc import Callable

from lab import mysql, redis
from lab.client import Client, span_s
from lab.cluster import find_processes
from lab.mysql import MySql
from lab.redis import Redis
from lab.server import Daemon
from lab.system import send, wait_for
from lab.world import ROOT
from trials.store import Store
from trials.trial import Group, Suite

group: Group[Store[Daemon]] = Group("promotions", [], Store, Store.require_all_rows)


def begin(store: Store[Daemon]) -> None:
    store.manage()
    store.cluster.lead_from("north")
    wait_for("a keeper that has seen the replica", (ROOT / "keeper-west/shop.replica").exists)


def in_a_cut(store: Store[Daemon]) -> None:
    """West has neither a leader nor an agent. Its first monitor has frozen, and its keeper restarts."""
    begin(store)
    [first] = find_processes("driver [a-z]+ monitor")
    send([first], signal.SIGSTOP)
    wait_for("another monitor", lambda: set(find_processes("driver [a-z]+ monitor")) - {first})
    local = Client(store.world, [store.west], "west", is_witness=True)
    wait_for("a refusal by the replica", lambda: local.errors)
    store.world.cut("west")
    for role in ("agent", "keeper"):
        store.world.kill(role, "west")
    store.world.spawn("keeper", "west")
    store.west.promote()
    wait_for("the fence", lambda: "Connection refused" in local.errors[-1])
    print(f"the promoted replica took writes for {span_s(local.writes):.1f} s")
    local.turn.acquire()
    store.world.heal("west")
    store.world.spawn("agent", "west")
    store.await_page("no failover has accounted for their loss")
    store.cluster.baton("service", "discard", "shop", "west", "--reason", "a forgotten tool")


def while_the_primary_is_lost(store: Store[Daemon]) -> None:
    """East returns with all of its data, and stays fenced until a person chooses."""
    begin(store)
    store.pause_client()
    store.world.kill("agent", "west")
    store.world.power_off("east")
    store.west.promote()
    store.client.turn.release()
    store.await_page("Baton opens no side until you choose")
    store.boot("east")
    wait_for("an answer of east", lambda: "east is stopped" in store.cluster.baton("service", "show", "shop"))
    store.world.spawn("agent", "west")
    store.cluster.retry("service", "move", "shop", "--to", "west", "--accept-loss", "--yes", "--wait")
    store.swap()


def add(name: str, kind: Callable[[str], Daemon], needs: list[str], suite: Suite) -> None:
    group.add(f"{name}-in-a-cut", in_a_cut, kind, suite=suite, needs=tuple(needs))
    group.add(f"{name}-while-the-primary-is-lost", while_the_primary_is_lost, kind, needs=tuple(needs))


add("redis", Redis, redis.NEEDS, Suite.CI)
add("mysql", MySql, mysql.NEEDS, Suite.SOAK)

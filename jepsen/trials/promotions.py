"""A person or another tool promotes a replica while Baton's leader or agent cannot see that."""

import shutil
import signal
from collections.abc import Callable
from pathlib import Path

from lab import mysql, redis
from lab.client import Client, span_s
from lab.cluster import find_processes
from lab.mysql import MySql
from lab.redis import Redis
from lab.server import Daemon
from lab.system import send, wait_for
from lab.world import PROGRAMS, ROOT, install
from trials.store import PAGES, Store
from trials.trial import Group, Suite

MONITOR = "driver [a-z]+ monitor"
group: Group[Store[Daemon]] = Group("promotions", [], Store, Store.require_all_rows)


def begin(store: Store[Daemon]) -> None:
    store.manage()
    store.cluster.lead_from("north")
    wait_for("a keeper that has seen the replica", (ROOT / "keeper-west/shop.replica").exists)


def await_monitor(earlier: int = 0) -> int:
    """The only one. Two may start at once, and then one of them ends."""
    return wait_for("a new monitor", lambda: found if len(found := find_processes(MONITOR)) == 1 and earlier not in found else [])[0]


def in_a_cut(store: Store[Daemon]) -> None:
    """West has neither a leader nor an agent. Its first monitor has frozen, and its keeper restarts."""
    begin(store)
    first = await_monitor()
    send([first], signal.SIGSTOP)
    await_monitor(first)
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


def only_writable(store: Store[Daemon]) -> None:
    """The replication of MySQL goes on."""
    begin(store)
    assert isinstance(store.west, MySql)
    store.world.cut("west")
    store.west.sql("SET GLOBAL read_only = OFF")
    wait_for("the fence", lambda: "promoted outside of Baton" in (ROOT / "keeper-west.log").read_text())
    store.world.heal("west")


def without_a_monitor(store: Store[Daemon]) -> None:
    """The keeper fences a replica that it cannot watch, until a leader can."""
    begin(store)
    local = Client(store.world, [store.west], "west", is_witness=True)
    wait_for("a refusal by the replica", lambda: local.errors)
    store.world.cut("west")
    send(find_processes(MONITOR), signal.SIGKILL)
    wait_for("the fence", lambda: "Connection refused" in local.errors[-1])
    store.world.heal("west")
    wait_for("an open replica", lambda: "READONLY" in local.errors[-1])
    assert not PAGES.exists(), PAGES.read_text()


def without_an_agent(store: Store[Daemon]) -> None:
    """Only the keeper knows of the promotion. It loses its monitor, restarts, and reaches the leader."""
    begin(store)
    monitor = await_monitor()
    local = Client(store.world, [store.west], "west", is_witness=True)
    wait_for("a refusal by the replica", lambda: local.errors)
    store.world.kill("agent", "west")
    store.west.promote()
    store.await_page("west was promoted outside of Baton, and is fenced")
    send([monitor], signal.SIGKILL)
    store.world.kill("keeper", "west")
    wait_for("a missing keeper", lambda: "west missing" in store.cluster.baton("service", "show", "shop"))
    store.world.spawn("keeper", "west")
    wait_for("its report", lambda: "promoted outside of Baton" in store.cluster.baton("service", "show", "shop"))
    assert "west closed" in store.cluster.baton("service", "show", "shop")
    local.turn.acquire()
    store.world.spawn("agent", "west")
    store.await_page("no failover has accounted for their loss")
    store.cluster.baton("service", "discard", "shop", "west", "--reason", "a forgotten tool")


def without_an_agent_and_a_monitor(store: Store[Daemon]) -> None:
    """The readers of the replica go on, and a person is called."""
    begin(store)
    monitor = await_monitor()
    store.world.kill("agent", "west")
    send([monitor], signal.SIGKILL)
    store.await_page("nothing would fence it after a promotion by hand")
    assert "west open" in store.cluster.baton("service", "show", "shop")
    store.world.spawn("agent", "west")


def without_an_agent_in_a_pause(store: Store[Daemon]) -> None:
    """The primary serves, so only the keeper's report can call a person."""
    begin(store)
    await_monitor()
    store.cluster.baton("service", "pause", "shop", "--reason", "maintenance")
    store.world.kill("agent", "west")
    store.west.promote()
    store.await_page("west was promoted outside of Baton, and is fenced")
    store.world.spawn("agent", "west")
    store.await_page("no failover has accounted for their loss")
    store.cluster.baton("service", "discard", "shop", "west", "--reason", "a forgotten tool")
    store.cluster.baton("service", "resume", "shop")


def after_an_upgrade(store: Store[Daemon]) -> None:
    """The monitor outlives its agent, and so would keep the earlier program."""
    begin(store)
    first = await_monitor()
    install("baton", Path(shutil.copy(PROGRAMS / "baton", ROOT / "upgraded")))
    store.world.kill("agent", "west")
    store.world.spawn("agent", "west")
    await_monitor(first)


def add(name: str, kind: Callable[[str], Daemon], needs: list[str], suite: Suite) -> None:
    group.add(f"{name}-in-a-cut", in_a_cut, kind, suite=suite, needs=tuple(needs))
    group.add(f"{name}-while-the-primary-is-lost", while_the_primary_is_lost, kind, needs=tuple(needs))


add("redis", Redis, redis.NEEDS, Suite.CI)
add("mysql", MySql, mysql.NEEDS, Suite.SOAK)
group.add("monitor-after-an-upgrade", after_an_upgrade, Redis, needs=tuple(redis.NEEDS))
group.add("without-a-monitor", without_a_monitor, Redis, needs=tuple(redis.NEEDS))
group.add("without-an-agent", without_an_agent, Redis, needs=tuple(redis.NEEDS))
group.add("without-an-agent-and-a-monitor", without_an_agent_and_a_monitor, Redis, needs=tuple(redis.NEEDS))
group.add("without-an-agent-in-a-pause", without_an_agent_in_a_pause, Redis, needs=tuple(redis.NEEDS))
group.add("mysql-only-writable", only_writable, MySql, needs=tuple(mysql.NEEDS))

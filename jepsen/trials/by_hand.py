"""A person fails a service over without a majority of the coordinators, and hands it back, with the manual's commands."""

import re
import shlex
import signal
import time
from functools import partial

from failovers.layout import PAIR
from failovers.pair import Baton
from lab import postgres
from lab.postgres import Postgres
from lab.system import PROJECT, run, wait_for
from lab.world import ROOT, inside
from trials.modes import end_process
from trials.trial import Group, Suite
from trials.watch import await_serving

group: Group[Baton[Postgres]] = Group("by-hand", postgres.NEEDS, lambda world, is_synchronous, layout=PAIR: Baton(Postgres, world, layout, is_synchronous))


def follow(pair: Baton[Postgres], heading: str) -> None:
    """Runs the commands of one section in west, which has no systemd here."""
    section = (PROJECT / "cluster/docs/on-call/without-majority.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    for line in re.findall(r"west# (.*)", section):
        match shlex.split(line):
            case ["systemctl", "disable", "--now", "baton-agent"]:
                end_process(pair.world, "agent", "west", signal.SIGTERM)
            case ["systemctl", "enable", "--now", "baton-agent"]:
                pair.start("agent", "west")
            case ["runuser", "-u", "postgres", "--", "psql", *flags]:
                for statement in flags[1::2]:
                    wait_for("the server", lambda: pair.databases["west"].sql("SELECT 1"))
                    pair.databases["west"].sql(statement)
            case ["baton", "keeper", *words]:
                run(*inside("west"), "baton", "keeper", *words, "--data-dir", ROOT / "keeper-west")
            case ["until", "baton", *words, flag, "do", "sleep", _, "done"]:
                wait_for(line, partial(pair.cluster.baton, *words, flag.rstrip(";")), interval_s=1)
            case ["baton", *words]:
                pair.cluster.baton(*words)
            case _:
                raise AssertionError(f"the trial cannot run: {line}")


def fail_over(has_rebooted: bool, pair: Baton[Postgres]) -> None:
    for region in ("north", "east"):
        pair.world.power_off(region)
    if has_rebooted:
        pair.world.power_off("west")
        pair.boot("west")
    since = time.monotonic()
    follow(pair, "Fail over")
    wait_for("the clients in west", lambda: pair.client.side() == "west")

    pair.boot("north")
    wait_for("a leader", lambda: pair.cluster.baton("run", "list") or True)
    pair.client.await_writes(50)
    if "north" in pair.databases:
        wait_for("a question instead of a failover", lambda: "opened outside of Baton" in pair.cluster.baton("service", "show", "shop"))
        wait_for("the replica in north", lambda: pair.databases["north"].sql("SELECT pg_is_in_recovery()") == "t")
        pair.client.await_writes(100)
    handed = time.monotonic()
    follow(pair, "Hand the service back")
    pair.boot("east")
    await_serving(pair.cluster)
    wait_for("east as a replica", pair.is_joined)
    assert pair.client.side() == "west" and not pair.late_writes("east", since)
    assert not [write for write in pair.lost_writes() if write.side == "west" or pair.is_synchronous]
    print(f"handing the service back interrupted the client for {max(pair.client.gaps(handed)):.1f} s")

    pair.world.power_off("west")
    wait_for("a failover without a person", lambda: pair.client.side() in ("east", "north"))


group.add("asynchronous", partial(fail_over, False), False, suite=Suite.CI)
group.add("synchronous-after-a-reboot", partial(fail_over, True), True)
group.add("with-a-replica-that-returns", partial(fail_over, False), False, PAIR._replace(sides=["east", "west", "north"]))

"""Measures for how long a client in a third region cannot write after one fault."""

import math
import statistics
import time
from typing import NamedTuple

from failovers.layout import Layout
from failovers.pair import SYSTEMS
from failovers.table import render_table
from lab.client import Client
from lab.system import holds_within
from lab.world import World

FAULTS = ["switchover", "database", "server", "rescue", "region", "site", "cut", "long-cut", "reboot", "quorum"]
RECOVERY_TIMEOUT = 90
LONG_CUT_S = 30
# Longer than the lock of Patroni.
SECONDS_WITHOUT_QUORUM = 50


class Result(NamedTuple):
    seconds: float
    # The same for a client that keeps opening connections.
    eager_seconds: float
    late_writes: int
    lost_writes: int


def measure(fault: str, system: str, phase: float, layout: Layout, world: World) -> Result:
    """`phase`, from 0 to 1, spreads the rounds over the ten seconds of Patroni's loop."""
    pair, old = SYSTEMS[system].set_up(world, layout), layout.sides[0]
    eager = Client(world, list(pair.databases.values()))
    eager.keep_knocking(list(pair.databases.values()))
    time.sleep(1 + 10 * phase)
    if fault == "rescue":
        world.stall(old, pair.databases[old].port, layout.sides[1:])
        pair.databases[old].write_bulk(16)
    began = time.monotonic()
    match fault:
        case "server" | "rescue":
            pair.databases[old].spoil()
        case "switchover":
            pair.switch_over()
        case "database":
            pair.kill("database", old)
            data = pair.databases[old].data
            (data / "pg_wal" if (data / "pg_wal").exists() else data).rename(data.parent / "lost")
        case "region" | "reboot":
            world.power_off(old)
        case "site":
            world.power_off(*layout.sides[:-1])
        case "cut":
            world.cut(old)
        case "long-cut":
            world.cut(old)
            time.sleep(LONG_CUT_S)
        case "quorum":
            for region in layout.coordinators:
                pair.kill(pair.roles(region)[0], region)
            time.sleep(SECONDS_WITHOUT_QUORUM)
            for region in layout.coordinators:
                pair.start(pair.roles(region)[0], region)
    sides = layout.sides if fault == "quorum" else layout.sides[1:]
    if not holds_within(RECOVERY_TIMEOUT, lambda: pair.client.side() in sides and eager.side() in sides):
        return Result(math.inf, math.inf, len(pair.late_writes(old, 0)), 0)
    seconds, eager_seconds = max(pair.client.gaps(began)), max(eager.gaps(began))
    if fault == "reboot":
        booted = time.monotonic()
        pair.boot(old)
        seconds = eager_seconds = time.monotonic() - booted if holds_within(RECOVERY_TIMEOUT, pair.is_joined) else math.inf
    lost = pair.lost_writes()
    return Result(seconds, eager_seconds, len(pair.late_writes(old, 0)), len(lost))


def render(by_round: dict[tuple[str, str, int], Result]) -> str:
    results: dict[tuple[str, str], list[Result]] = {}
    for (fault, system, _), result in by_round.items():
        results.setdefault((fault, system), []).append(result)
    medians = {key: statistics.median(one.seconds for one in rounds) for key, rounds in results.items()}
    rows = [["FAULT", "SYSTEM", "ROUNDS", "MEDIAN S", "RANGE S", "FIRST / THIS", "EAGER S", "LATE WRITES", "LOST WRITES"]]
    for (fault, system), rounds in results.items():
        seconds, eager, late, lost = zip(*rounds)
        median = medians[fault, system]
        ratio = next(first for (own, _), first in medians.items() if own == fault) / median
        times = [f"{median:.1f}", f"{min(seconds):.1f}–{max(seconds):.1f}", "–" if math.isnan(ratio) else f"{ratio:.2f}"]
        rows.append([fault, system, str(len(rounds)), *times, f"{statistics.median(eager):.1f}", str(sum(late)), str(sum(lost))])
    return render_table(rows)

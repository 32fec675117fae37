"""Measures for how long a client in a third region cannot write after one fault."""

import math
import statistics
import time
from typing import NamedTuple

from pair import DATA, Pair
from world import ADDRESS, ROOT, holds_within

FAULTS = ["switchover", "database", "region", "cut", "reboot", "quorum"]
SYSTEMS = ["baton", "patroni", "patroni-fast"]
RECOVERY_TIMEOUT = 90
# Longer than the lock of Patroni.
SECONDS_WITHOUT_QUORUM = 50


class Result(NamedTuple):
    seconds: float
    late_writes: int
    lost_writes: int


def measure(pair: Pair, fault: str, phase: float) -> Result:
    """`phase`, from 0 to 1, spreads the rounds over the ten seconds of Patroni's loop."""
    time.sleep(1 + 10 * phase)
    began = time.monotonic()
    match fault:
        case "switchover":
            pair.switch_over()
        case "database":
            pair.kill("database", "east")
            (DATA["east"] / "pg_wal").rename(ROOT / "lost-disk")
        case "region" | "reboot":
            pair.power_off("east")
        case "cut":
            pair.cut("east")
        case "quorum":
            for region in ADDRESS:
                pair.kill("coordinator", region)
            time.sleep(SECONDS_WITHOUT_QUORUM)
            for region in ADDRESS:
                pair.start("coordinator", region)
    sides = ["east", "west"] if fault == "quorum" else ["west"]
    if not holds_within(RECOVERY_TIMEOUT, lambda: pair.client.side() in sides):
        return Result(math.inf, len(pair.late_writes("east", 0)), 0)
    seconds = pair.client.longest_gap(began)
    if fault == "reboot":
        booted = time.monotonic()
        pair.boot("east")
        seconds = time.monotonic() - booted if holds_within(RECOVERY_TIMEOUT, pair.is_joined) else math.inf
    lost = pair.lost_writes(0)
    return Result(seconds, len(pair.late_writes("east", 0)), len(lost))


def render(results: dict[tuple[str, str], list[Result]]) -> str:
    medians = {key: statistics.median(one.seconds for one in rounds) for key, rounds in results.items()}
    rows = [["FAULT", "SYSTEM", "ROUNDS", "MEDIAN S", "RANGE S", "BATON / THIS", "LATE WRITES", "LOST WRITES"]]
    for (fault, system), rounds in results.items():
        seconds, late, lost = zip(*rounds)
        median = medians[fault, system]
        ratio = medians.get((fault, "baton"), math.nan) / median
        times = [f"{median:.1f}", f"{min(seconds):.1f}–{max(seconds):.1f}", "–" if math.isnan(ratio) else f"{ratio:.2f}"]
        rows.append([fault, system, str(len(rounds)), *times, str(sum(late)), str(sum(lost))])
    return "\n".join("".join(cell.ljust(14) for cell in row).rstrip() for row in rows)

"""Plays a story, lets the pair recover without a person, and reports what its clients saw."""

import bisect
import time
from typing import NamedTuple

from failovers.pair import OTHER, SYSTEMS
from failovers.stage import Stage
from failovers.story import Story
from failovers.table import render_table
from lab.client import Write
from lab.system import holds_within
from lab.world import World, write_file

STEADY_S = 8
# A shorter gap between two writes is no outage.
MIN_OUTAGE_S = 1.5
# A rebuild that is still running gets this much longer.
REPAIR_S = 120
MAX_TWO_WRITERS_S = 3


class Outcome(NamedTuple):
    writes_again: bool
    # `None` if the story leaves a host of the pair off.
    streams_again: bool | None
    down_s: float
    two_writers_s: int
    # `None` if there is not exactly one primary to ask.
    lost_writes: int | None
    has_paged: bool
    missed: list[str]

    def has_recovered(self) -> bool:
        return self.writes_again and self.streams_again is not False


def count_two_writers_s(writes: list[Write]) -> int:
    """The seconds in which one side acknowledged a write between two nearby ones of the other side."""
    times = {side: sorted(one.acknowledged for one in writes if one.side == side) for side in OTHER}

    def is_enclosed(write: Write) -> bool:
        others = times[OTHER[write.side]]
        after = bisect.bisect(others, write.acknowledged)
        return 0 < after < len(others) and others[after] - others[after - 1] < 1

    return len({int(one.acknowledged) for one in writes if is_enclosed(one)})


def settle(stage: Stage, patience_s: float) -> bool:
    def stays_redundant() -> bool:
        return not holds_within(STEADY_S, lambda: not stage.is_redundant(), interval_s=1.5)

    if holds_within(patience_s, stays_redundant, interval_s=1):
        return True
    holds_within(REPAIR_S, lambda: not stage.pair.is_busy(), interval_s=3)
    return stays_redundant()


def play(story: Story, system: str, patience_s: float, world: World) -> Outcome:
    pair = SYSTEMS[system](world)
    stage = Stage(pair)
    # Leases and locks reach their steady state.
    time.sleep(5)
    pair.forget_moments()
    began = time.monotonic()
    timeline = []
    for verb, *words in story.steps:
        getattr(stage, verb)(*words)
        timeline.append((time.monotonic(), f"done: {verb} {' '.join(words)}"))
    stage.busy()
    is_redundant, writers = settle(stage, patience_s), stage.writers()
    outcome = Outcome(
        writes_again=pair.client.side(within_s=3) is not None,
        streams_again=None if world.off & OTHER.keys() else is_redundant or stage.has_standby(),
        down_s=max(0, sum(gap for gap in pair.client.gaps(began) if gap > MIN_OUTAGE_S) - stage.idle_s),
        two_writers_s=count_two_writers_s(pair.writes(began)),
        lost_writes=len(pair.client.lost(pair.databases[writers[0]])) if len(writers) == 1 else None,
        has_paged=pair.has_paged(),
        missed=stage.missed,
    )
    timeline += [(one.acknowledged, f"{one.side} acknowledges {one.row}") for one in pair.writes(began)]
    write_file("story.log", "".join(f"{at - began:7.2f} {what}\n" for at, what in sorted(timeline)))
    world.keeps_logs = True
    print("has recovered" if outcome.has_recovered() else "has not recovered")
    return outcome


def is_failure(story: Story, outcome: Outcome) -> bool:
    """Only a standby that was promoted by hand may need a person, and may take writes until its keeper has closed it."""
    if any(step[-1] == "promote" for step in story.steps):
        return not (outcome.writes_again and (outcome.has_recovered() or outcome.has_paged)) or outcome.two_writers_s > MAX_TWO_WRITERS_S
    return bool(outcome.missed) or not outcome.has_recovered() or outcome.two_writers_s > 0


def render(outcomes: dict[tuple[str, str], Outcome]) -> str:
    rows = [["STORY", "SYSTEM", "CLIENT", "STANDBY", "DOWN S", "TWO WRITERS S", "LOST WRITES", "PAGED", "NEVER CAME"]]
    for (story, system), one in outcomes.items():
        states = ["writes" if one.writes_again else "DOWN", {True: "streams", False: "NONE", None: "off"}[one.streams_again]]
        figures = [f"{one.down_s:.0f}", str(one.two_writers_s), "?" if one.lost_writes is None else str(one.lost_writes)]
        rows.append([story, system, *states, *figures, "yes" if one.has_paged else "", ", ".join(one.missed)])
    totals = [["SYSTEM", "CLIENT WRITES AGAIN", "STANDBY STREAMS AGAIN", "WITH TWO WRITERS", "WITH LOST WRITES"]]
    for system in dict.fromkeys(system for _, system in outcomes):
        own = [one for (_, name), one in outcomes.items() if name == system]
        pairs = [one.streams_again for one in own if one.streams_again is not None]
        shares = [f"{sum(one.writes_again for one in own)} of {len(own)}", f"{sum(pairs)} of {len(pairs)}"]
        totals.append([system, *shares, str(sum(one.two_writers_s > 0 for one in own)), str(sum(bool(one.lost_writes) for one in own))])
    return f"{render_table(rows)}\n\n{render_table(totals)}"

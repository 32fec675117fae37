"""Plays a story, lets the service recover without a person, and reports what its clients saw."""

import bisect
import itertools
import time
from typing import NamedTuple

from failovers.layout import Layout
from failovers.pair import SYSTEMS
from failovers.stage import Stage
from failovers.story import Story
from failovers.table import render_table
from lab.client import Write, find_lost, span_s
from lab.server import require_same_rows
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
    # `None` if the story leaves only one database host on.
    streams_again: bool | None
    down_s: float
    two_writers_s: int
    # `None` if there is not exactly one primary to ask.
    lost_writes: int | None
    late_writes: int
    # A loss was larger than the system has announced.
    has_hidden_loss: bool
    primary: str
    has_paged: bool
    missed: list[str]

    def has_recovered(self) -> bool:
        return self.writes_again and self.streams_again is not False


def count_two_writers_s(writes: list[Write]) -> int:
    """The seconds in which one side acknowledged a write between two nearby ones of other sides."""
    times = {side: sorted(one.acknowledged for one in writes if one.side != side) for side in {one.side for one in writes}}

    def is_enclosed(write: Write) -> bool:
        others = times[write.side]
        after = bisect.bisect(others, write.acknowledged)
        return 0 < after < len(others) and others[after] - others[after - 1] < 1

    return len({int(one.acknowledged) for one in writes if is_enclosed(one)})


def group_losses(writes: list[Write], lost: set[Write]) -> list[list[Write]]:
    """The lost writes of each failover. They follow each other on one side."""
    by_side = sorted(writes, key=lambda one: (one.side, one.acknowledged))
    return [list(group) for (_, is_lost), group in itertools.groupby(by_side, lambda one: (one.side, one in lost)) if is_lost]


def count_late(writes: list[Write], lost: set[Write]) -> int:
    """The lost writes that were acknowledged after another side had taken over."""
    count, present = 0, None
    for write in sorted(writes, key=lambda one: one.acknowledged):
        count += write in lost and present not in (None, write.side)
        present = present if write in lost else write.side
    return count


def settle(stage: Stage, patience_s: float) -> bool:
    def stays_redundant() -> bool:
        return not holds_within(STEADY_S, lambda: not stage.is_redundant(), interval_s=1.5)

    if holds_within(patience_s, stays_redundant, interval_s=1):
        return True
    holds_within(REPAIR_S, lambda: not stage.pair.is_busy(), interval_s=3)
    return stays_redundant()


def play(story: Story, system: str, patience_s: float, layout: Layout, world: World) -> Outcome:
    pair = SYSTEMS[system].set_up(world, layout)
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
    writes = pair.writes(0)
    lost = set(find_lost(writes, pair.databases[writers[0]])) if len(writers) == 1 else set()
    losses = group_losses(writes, lost)
    outcome = Outcome(
        writes_again=pair.client.side(within_s=3) is not None,
        streams_again=None if len(pair.databases.keys() - world.off) < 2 else is_redundant or stage.has_standby(),
        down_s=max(0, sum(gap for gap in pair.client.gaps(began) if gap > MIN_OUTAGE_S) - stage.idle_s),
        two_writers_s=count_two_writers_s(pair.writes(began)),
        lost_writes=len(pair.client.lost(pair.databases[writers[0]])) if len(writers) == 1 else None,
        late_writes=count_late(writes, lost),
        has_hidden_loss=bool(losses) and max(map(span_s, losses)) >= pair.announced_loss(),
        primary=" ".join(writers),
        has_paged=pair.has_paged(),
        missed=stage.missed,
    )
    if is_redundant and len(writers) == 1 and SYSTEMS[system].is_managed:
        for side in pair.databases.keys() - world.off - {*writers}:
            require_same_rows(pair.databases[writers[0]], pair.databases[side])
    timeline += [(one.acknowledged, f"{one.side} acknowledges {one.row}") for one in pair.writes(began)]
    write_file("story.log", "".join(f"{at - began:7.2f} {what}\n" for at, what in sorted(timeline)))
    world.keeps_logs = True
    print("has recovered" if outcome.has_recovered() else "has not recovered", outcome)
    return outcome


def is_failure(story: Story, outcome: Outcome, is_synchronous: bool) -> bool:
    """Only a standby that was promoted by hand may need a person, and may take writes until its keeper has closed it."""
    if any(step[-1] == "promote" for step in story.steps):
        return not (outcome.writes_again and (outcome.has_recovered() or outcome.has_paged)) or outcome.two_writers_s > MAX_TWO_WRITERS_S
    if story.name.startswith("behind-") and outcome.lost_writes:
        return True
    if is_synchronous and (outcome.lost_writes or not outcome.writes_again):
        # After the loss of two servers, nothing proves that the third has all commits.
        return bool(outcome.lost_writes) or not outcome.has_paged or sum(len(step) - 1 for step in story.steps if step[0] in ("off", "cut")) < 2
    return bool(outcome.missed) or not outcome.has_recovered() or outcome.two_writers_s + outcome.late_writes > 0 or outcome.has_hidden_loss


def render(outcomes: dict[tuple[str, str], Outcome]) -> str:
    rows = [["STORY", "SYSTEM", "CLIENT", "PRIMARY", "STANDBY", "DOWN S", "TWO WRITERS S", "LATE WRITES", "LOST WRITES", "PAGED", "NEVER CAME"]]
    for (story, system), one in outcomes.items():
        states = ["writes" if one.writes_again else "DOWN", one.primary, {True: "streams", False: "NONE", None: "off"}[one.streams_again]]
        lost = "?" if one.lost_writes is None else str(one.lost_writes) + " UNANNOUNCED" * one.has_hidden_loss
        figures = [f"{one.down_s:.0f}", str(one.two_writers_s), str(one.late_writes), lost]
        rows.append([story, system, *states, *figures, "yes" if one.has_paged else "", ", ".join(one.missed)])
    totals = [["SYSTEM", "CLIENT WRITES AGAIN", "STANDBY STREAMS AGAIN", "WITH TWO WRITERS", "WITH LOST WRITES"]]
    for system in dict.fromkeys(system for _, system in outcomes):
        own = [one for (_, name), one in outcomes.items() if name == system]
        pairs = [one.streams_again for one in own if one.streams_again is not None]
        shares = [f"{sum(one.writes_again for one in own)} of {len(own)}", f"{sum(pairs)} of {len(pairs)}"]
        totals.append([system, *shares, str(sum(one.two_writers_s > 0 for one in own)), str(sum(bool(one.lost_writes) for one in own))])
    return f"{render_table(rows)}\n\n{render_table(totals)}"

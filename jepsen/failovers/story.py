"""Reads stories: short sequences of faults and repairs."""

import random
import re
from pathlib import Path
from typing import NamedTuple

SECONDS = r"\d{1,3}(\.\d+)?"
SIDE, REGIONS = "(east|west)", "(east|west|north)( east| west| north)*"
# The words that may follow each verb. `Stage` has a method for each.
GRAMMAR = {
    "wait": SECONDS,
    "until": rf"(failing_over|stopping|stopped|fenced|moved|rebuilding|redundant)( {SECONDS})?",
    **dict.fromkeys(["off", "on", "cut", "heal", "shutdown", "kill_leader", "start_leader"], REGIONS),
    **dict.fromkeys(["on_slowly", "fail_over", "crash", "supervisor", "firewall", "unblock", "fill", "enlarge"], SIDE),
    "signal": f"{SIDE} (STOP|CONT|TERM|INT|QUIT|KILL)",
    "pg_ctl": f"{SIDE} (start|stop|restart|promote)",
    **dict.fromkeys(["move", "idle", "busy"], ""),
}
REPAIRS = [("off", "on"), ("off", "on"), ("cut", "heal"), ("crash", "supervisor")]


class Story(NamedTuple):
    name: str
    steps: list[list[str]]
    may_need_person: bool = False

    def text(self) -> str:
        return "; ".join(" ".join(step).removeprefix("wait ") for step in self.steps)


def parse_steps(text: str) -> list[list[str]]:
    steps = [["wait", *words] if words[0][0].isdigit() else words for words in map(str.split, text.split(";")) if words]
    if not steps:
        raise ValueError("a story needs at least one step")
    off: set[str] = set()
    for verb, *words in steps:
        step = " ".join([verb, *words])
        if verb not in GRAMMAR:
            raise ValueError(f"{step!r} is neither a story nor a step; --list shows the stories, and the steps are {', '.join(GRAMMAR)}")
        if not re.fullmatch(GRAMMAR[verb], " ".join(words)) or len(set(words)) < len(words):
            raise ValueError(f"cannot read {step!r}; {verb} takes {GRAMMAR[verb] or 'no further word'}, each once")
        for region in words:
            if (region in off) != (verb in ("on", "on_slowly")):
                raise ValueError(f"{step!r} is impossible, because {region} is {'off' if region in off else 'on'} by then")
        if verb in ("off", "shutdown", "on", "on_slowly"):
            off ^= set(words)
    return steps


def read_table() -> dict[str, Story]:
    rows = re.findall(r"(?m)^([\w-]+)(!?) +(.+)$", Path(__file__).with_name("stories.txt").read_text())
    return {name: Story(name, parse_steps(text), bool(mark)) for name, mark, text in rows}


def invent(seed: int) -> Story:
    """Two to four faults, each with its repair. Those of different regions may overlap."""
    chance, clock = random.Random(seed), 0
    timeline: list[tuple[int, str]] = []
    repaired_at: dict[str, int] = {}
    for _ in range(chance.randint(2, 4)):
        fault, repair = chance.choice(REPAIRS)
        region = chance.choice(["east", "east", "west", "west", *([] if fault == "crash" else ["north"])])
        clock = max(clock, repaired_at.get(region, -2) + 2)
        repaired_at[region] = clock + chance.choice([3, 6, 9, 14, 25])
        timeline += [(clock, f"{fault} {region}"), (repaired_at[region], f"{repair} {region}")]
        clock += chance.randint(1, 20)
    steps, clock = [], 0
    for at, step in sorted(timeline, key=lambda event: event[0]):
        steps += [str(at - clock), step] if at > clock else [step]
        clock = at
    return Story(f"random-{seed}", parse_steps("; ".join(steps)), may_need_person=True)


def find(text: str) -> Story:
    """`text` is a name from the table, `random-SEED`, or steps."""
    if seed := re.fullmatch(r"random-(\d+)", text):
        return invent(int(seed[1]))
    return read_table().get(text) or Story(" ".join(text.split()), parse_steps(text))

"""Reads stories: short sequences of faults and repairs."""

import random
import re
from pathlib import Path
from typing import NamedTuple

MOMENTS = ["failing_over", "stopping", "stopped", "fenced", "moved", "rebuilding", "redundant"]
# Only the clients' writes show these.
NEED_CLIENTS = {"stopped", "moved", "redundant", "fail_over"}
SECONDS, SIDE = r"\d{1,3}(\.\d+)?", "(east|west)"
# The words that may follow each verb, as a pattern and for people. `Stage` has a method for each verb.
GRAMMAR = {
    "wait": (SECONDS, "a pause is a number of seconds below 1000, without a unit"),
    "until": (f"({'|'.join(MOMENTS)})( {SECONDS})?", f"it takes one of {', '.join(MOMENTS)}, and may take a number of seconds"),
    **dict.fromkeys(
        ["off", "on", "cut", "heal", "shutdown", "kill_leader", "start_leader"],
        ("(east|west|north)( east| west| north)*", "it takes one or more of east, west and north, each once"),
    ),
    **dict.fromkeys(["on_slowly", "fail_over", "crash", "supervisor", "firewall", "block", "unblock", "fill", "enlarge"], (SIDE, "it takes east or west")),
    "signal": (f"{SIDE} (STOP|CONT|TERM|INT|QUIT|KILL)", "it takes east or west, and then STOP, CONT, TERM, INT, QUIT or KILL"),
    "pg_ctl": (f"{SIDE} (start|stop|restart|promote)", "it takes east or west, and then start, stop, restart or promote"),
    **dict.fromkeys(["move", "idle", "busy"], ("", "it takes no further word")),
}
REPAIRS = [("off", "on"), ("off", "on"), ("cut", "heal"), ("crash", "supervisor")]


class Story(NamedTuple):
    name: str
    steps: list[list[str]]

    def text(self) -> str:
        return "; ".join(" ".join(step).removeprefix("wait ") for step in self.steps)


def parse_steps(text: str) -> list[list[str]]:
    if "," in text:
        raise ValueError("separate the steps with semicolons, and their words with spaces")
    steps = [["wait", *words] if words[0][0].isdigit() else words for words in map(str.split, text.split(";")) if words]
    if not steps:
        raise ValueError("a story needs at least one step")
    off: set[str] = set()
    is_idle = False
    for verb, *words in steps:
        step = " ".join([verb, *words]).removeprefix("wait ")
        if verb not in GRAMMAR:
            raise ValueError(f"{step!r} is neither a story nor a step; --list shows the stories, and the steps are {', '.join(GRAMMAR)}")
        pattern, rule = GRAMMAR[verb]
        if not re.fullmatch(pattern, " ".join(words)) or len(set(words)) < len(words):
            raise ValueError(f"cannot read {step!r}; {rule}")
        is_idle = {"idle": True, "busy": False}.get(verb, is_idle)
        if is_idle and NEED_CLIENTS & {verb, *words}:
            raise ValueError(f"{step!r} watches the clients, which are idle by then; put `busy` before it")
        for region in words:
            if (region in off) != (verb in ("on", "on_slowly")):
                raise ValueError(f"{step!r} is impossible, because {region} is {'off' if region in off else 'on'} by then")
        if verb in ("off", "shutdown", "on", "on_slowly"):
            off ^= set(words)
    if {"east", "west"} <= off:
        raise ValueError("the story leaves both databases off, so nothing could recover; turn one on")
    return steps


def read_table() -> dict[str, Story]:
    rows = re.findall(r"(?m)^([\w-]+) +(.+)$", Path(__file__).with_name("stories.txt").read_text())
    return {name: Story(name, parse_steps(text)) for name, text in rows}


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
    return Story(f"random-{seed}", parse_steps("; ".join(steps)))


def find(text: str) -> Story:
    """`text` is a name from the table, `random-SEED`, or steps."""
    if seed := re.fullmatch(r"random-(-?\d+)", text):
        return invent(int(seed[1]))
    return read_table().get(text) or Story(" ".join(text.split()), parse_steps(text))

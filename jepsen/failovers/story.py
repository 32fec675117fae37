"""Reads stories: short sequences of faults and repairs."""

import random
import re
from pathlib import Path
from typing import NamedTuple

from failovers.layout import PAIR, Layout

MOMENTS = ["failing_over", "stopping", "stopped", "fenced", "moved", "rebuilding", "redundant"]
# Only the clients' writes show these.
NEED_CLIENTS = {"stopped", "moved", "redundant", "fail_over", "lose_primary", "keep_crashing"}
SECONDS = r"\d{1,3}(\.\d+)?"
AMOUNT = r"\d{1,4}(\.\d+)?"
REPAIRS = [("off", "on"), ("off", "on"), ("cut", "heal"), ("crash", "supervisor")]
# The faults of a server whose host lives, each with its repair.
SERVER_FAULTS = {
    "dies": "spoil {}; until moved 60; mend {}",
    # A restart may win against the rescue, and loses nothing either.
    "crashes": "keep_crashing {}",
    "hangs": "signal {} STOP; until moved 60; signal {} CONT",
    "fills": "fill {}; until moved 60; enlarge {}",
    "blocked": "block {}; until moved 60; unblock {}",
}


class Story(NamedTuple):
    name: str
    steps: list[list[str]]

    def text(self) -> str:
        return "; ".join(" ".join(step).removeprefix("wait ") for step in self.steps)


def grammar(layout: Layout) -> dict[str, tuple[str, str]]:
    """The words that may follow each verb, as a pattern and for people. `Stage` has a method for each verb."""
    side, region, a_side = f"({'|'.join(layout.sides)})", f"({'|'.join(layout.regions())})", f"it takes {' or '.join(layout.sides)}"
    # The logs show the other moments only for a pair.
    moments = MOMENTS if layout.sides == PAIR.sides else [moment for moment in MOMENTS if moment in NEED_CLIENTS]
    leaders = f"({'|'.join(layout.coordinators)})"
    return {
        "wait": (SECONDS, "a pause is a number of seconds below 1000, without a unit"),
        "until": (f"({'|'.join(moments)})( {SECONDS})?", f"it takes one of {', '.join(moments)}, and may take a number of seconds"),
        **dict.fromkeys(["off", "on", "cut", "heal", "shutdown"], (f"{region}( {region})*", f"it takes one or more of {', '.join(layout.regions())}, each once")),
        **dict.fromkeys(["kill_leader", "start_leader"], (f"{leaders}( {leaders})*", f"it takes one or more of {', '.join(layout.coordinators)}, each once")),
        **dict.fromkeys(["on_slowly", "fail_over", "crash", "supervisor", "firewall", "block", "unblock", "fill", "enlarge", "spoil", "mend", "keep_crashing", "stall"], (side, a_side)),
        "drop": (f"{region} {region}", "it takes the region that sends, and the one that no longer receives"),
        **dict.fromkeys(["delay", "jitter", "loss", "narrow"], (f"{region}( {region})? {AMOUNT}", "it takes one or two regions, and then a number without a unit")),
        "signal": (f"{side} (STOP|CONT|TERM|INT|QUIT|KILL)", f"{a_side}, and then STOP, CONT, TERM, INT, QUIT or KILL"),
        "by_hand": (f"{side} (start|stop|restart|promote)", f"{a_side}, and then start, stop, restart or promote"),
        **dict.fromkeys(["move", "idle", "busy", "lose_primary", "unstall"], ("", "it takes no further word")),
    }


def parse_steps(text: str, layout: Layout) -> list[list[str]]:
    rules = grammar(layout)
    if "," in text:
        raise ValueError("separate the steps with semicolons, and their words with spaces")
    steps = [["wait", *words] if words[0][0].isdigit() else words for words in map(str.split, text.split(";")) if words]
    if not steps:
        raise ValueError("a story needs at least one step")
    off: set[str] = set()
    is_idle = False
    for verb, *words in steps:
        step = " ".join([verb, *words]).removeprefix("wait ")
        if verb not in rules:
            raise ValueError(f"{step!r} is neither a story nor a step; --list shows the stories, and the steps are {', '.join(rules)}")
        pattern, rule = rules[verb]
        if not re.fullmatch(pattern, " ".join(words)) or len(set(words)) < len(words):
            raise ValueError(f"cannot read {step!r}; {rule}")
        if verb == "loss" and float(words[-1]) > 100:
            raise ValueError(f"{step!r} is impossible; a link loses at most 100 percent of its packets")
        is_idle = {"idle": True, "busy": False}.get(verb, is_idle)
        if is_idle and NEED_CLIENTS & {verb, *words}:
            raise ValueError(f"{step!r} watches the clients, which are idle by then; put `busy` before it")
        for region in words:
            if (region in off) != (verb in ("on", "on_slowly")):
                raise ValueError(f"{step!r} is impossible, because {region} is {'off' if region in off else 'on'} by then")
        if verb in ("off", "shutdown", "on", "on_slowly"):
            off ^= set(words)
    if set(layout.sides) <= off:
        raise ValueError("the story leaves all databases off, so nothing could recover; turn one on")
    return steps


def read_table(layout: Layout) -> dict[str, Story]:
    rows = re.findall(r"(?m)^([\w-]+) +(.+)$", Path(__file__).with_name(layout.stories).read_text())
    return {name: Story(name, parse_steps(text, layout)) for name, text in rows}


def list_rescues(layout: Layout) -> dict[str, Story]:
    """The copies are behind by some seconds when the primary's server fails."""
    texts = {
        f"behind-{seconds}-{name}": f"stall {{}}; {seconds}; {steps}; unstall".replace("{}", layout.sides[0])
        for seconds in (2, 10, 60)
        for name, steps in SERVER_FAULTS.items()
    }
    return {name: Story(name, parse_steps(text, layout)) for name, text in texts.items()}


def invent(seed: int, layout: Layout) -> Story:
    """Two to four faults, each with its repair. Those of different regions may overlap."""
    chance, clock = random.Random(seed), 0
    timeline: list[tuple[int, str]] = []
    repaired_at: dict[str, int] = {}
    for _ in range(chance.randint(2, 4)):
        fault, repair = chance.choice(REPAIRS)
        region = chance.choice([*sorted(layout.sides * 2), *([] if fault == "crash" else layout.regions()[len(layout.sides) :])])
        clock = max(clock, repaired_at.get(region, -2) + 2)
        repaired_at[region] = clock + chance.choice([3, 6, 9, 14, 25])
        timeline += [(clock, f"{fault} {region}"), (repaired_at[region], f"{repair} {region}")]
        clock += chance.randint(1, 20)
    steps, clock = [], 0
    for at, step in sorted(timeline, key=lambda event: event[0]):
        steps += [str(at - clock), step] if at > clock else [step]
        clock = at
    return Story(f"random-{seed}", parse_steps("; ".join(steps), layout))


def find(text: str, layout: Layout) -> Story:
    """`text` is a name from the table, `random-SEED`, or steps."""
    if seed := re.fullmatch(r"random-(-?\d+)", text):
        return invent(int(seed[1]), layout)
    return (read_table(layout) | list_rescues(layout)).get(text) or Story(" ".join(text.split()), parse_steps(text, layout))

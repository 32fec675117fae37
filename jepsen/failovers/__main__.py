"""What clients see under faults. Each world has private namespaces. Needs root."""

import argparse
import sys
from collections.abc import Callable, Mapping
from functools import partial

from failovers import compare, moves, soak, stories, story
from failovers.layout import LAYOUTS
from failovers.pair import SYSTEMS
from failovers.table import render_table
from lab.launch import K, T, add_flags, explain_missing, play_all, positive
from lab.world import World


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/failovers", description=__doc__)
    commands = parser.add_subparsers(required=True, metavar="COMMAND")
    comparison = commands.add_parser("compare", help="seconds without a write, under Baton and Patroni")
    comparison.add_argument("--systems", nargs="+", choices=SYSTEMS, default=["baton", "patroni", "patroni-fast"])
    comparison.add_argument("--faults", nargs="+", choices=compare.FAULTS, default=[fault for fault in compare.FAULTS if fault not in ("site", "long-cut", "server", "rescue")])
    comparison.add_argument("--rounds", type=positive, default=5)
    comparison.add_argument("--moves", type=positive, dest="count", metavar="COUNT", help="then also play this many planned moves behind PgBouncer, as `moves` does")
    telling = commands.add_parser("stories", help="sequences of faults and repairs: does the service recover without a person?")
    telling.add_argument("stories", nargs="*", metavar="STORY", help="a name, random-SEED, or steps such as 'off east; 8; on east' (default: the whole table)")
    telling.add_argument("--systems", nargs="+", choices=SYSTEMS, default=["baton", "patroni-fast"])
    telling.add_argument("--random", type=positive, default=0, metavar="COUNT", help="play this many random stories, from --seed on")
    telling.add_argument("--rescues", action="store_true", help="play the stories in which a server fails while its copies are behind")
    telling.add_argument("--patience", type=positive, default=90, metavar="SECONDS", help="how long the service may need after the last step (default: 90)")
    telling.add_argument("--list", action="store_true", help="print the steps of the stories, and play nothing")
    faults = commands.add_parser("faults", help="random faults: one writer, and no loss beyond the announced one")
    faults.add_argument("--count", type=positive, default=100, help="how many faults; each takes the next seed")
    faults.add_argument("--faults", nargs="+", choices=soak.FAULTS, default=soak.FAULTS)
    faults.add_argument("--targets", nargs="+", choices=soak.TARGETS, default=soak.TARGETS)
    harmless = commands.add_parser("harmless", help="single failures of Baton's processes: no client sees an error")
    harmless.add_argument("--minutes", type=positive, default=30)
    moving = commands.add_parser("moves", help="planned moves behind PgBouncer: failed transactions, and the longest wait")
    moving.add_argument("--systems", nargs="+", choices=["baton", "baton-sync", "patroni", "patroni-fast"], default=["baton", "patroni-fast"])
    moving.add_argument("--count", type=positive, default=100)
    for command in (comparison, telling):
        command.add_argument("--layout", choices=LAYOUTS, default="pair", help="trio: two servers in east, one in west, and the coordinators elsewhere")
    for command in (comparison, telling, moving):
        command.add_argument("--far", action="store_true", help="round trips of 70 to 150 ms between the regions, and `--distance wan`")
    telling.add_argument("--loss", type=float, default=0, metavar="PERCENT", help="like --far, and all links between regions lose this share of their packets")
    for command in (faults, harmless):
        command.add_argument("--synchronous", action="store_true", help="commits wait for the standby")
        command.set_defaults(systems=["baton"])
    for command in (telling, faults, harmless):
        command.add_argument("--seed", type=int, default=1)
    for command, handle in ((comparison, handle_compare), (telling, handle_stories), (moving, handle_moves), (faults, handle_faults), (harmless, handle_harmless)):
        add_flags(command, "target/dist/baton")
        command.set_defaults(handle=handle)
    parser.set_defaults(layout="pair", far=False, loss=0)
    flags = parser.parse_args()
    if not 0 <= flags.loss < 100:
        telling.error(f"--loss is {flags.loss:g}, but must be at least 0 and below 100")
    flags.layout = LAYOUTS[flags.layout]._replace(is_far=flags.far or flags.loss > 0, loss_percent=flags.loss)
    try:
        flags.stories = [story.find(text, flags.layout) for text in getattr(flags, "stories", [])]
    except ValueError as error:
        telling.error(str(error))
    return flags


def play(jobs: Mapping[K, Callable[[World], T]], flags: argparse.Namespace, render: Callable[[dict[K, T]], str]) -> dict[K, T]:
    """Prints the results, and exits unless all worlds have one."""
    needs = [need for system in flags.systems for need in SYSTEMS[system].needs]
    if why := explain_missing(needs, flags.binary if any(system.startswith("baton") for system in flags.systems) else None):
        sys.exit(why)
    results = play_all(jobs, flags)
    print(render(results))
    if failed := len(jobs) - len(results):
        sys.exit(f"{failed} of {len(jobs)} worlds have failed")
    return results


def handle_compare(flags: argparse.Namespace) -> None:
    keys = [(fault, system, number) for number in range(flags.rounds) for fault in flags.faults for system in flags.systems]
    play({key: partial(compare.measure, *key[:2], (key[2] + 0.5) / flags.rounds, flags.layout) for key in keys}, flags, compare.render)
    if flags.count:
        handle_moves(flags)


def handle_stories(flags: argparse.Namespace) -> None:
    layout = flags.layout
    chosen = [*flags.stories, *(story.invent(seed, layout) for seed in range(flags.seed, flags.seed + flags.random))]
    chosen += story.list_rescues(layout).values() if flags.rescues else []
    named = {one.name: one for one in chosen} or story.read_table(layout)
    if flags.list:
        return print(render_table([[name, one.text()] for name, one in named.items()]))
    jobs = {(name, system): partial(stories.play, one, system, flags.patience, layout) for name, one in named.items() for system in flags.systems}
    outcomes = play(jobs, flags, stories.render)
    if wrong := [f"{name} with {system}" for (name, system), one in outcomes.items() if SYSTEMS[system].is_managed and stories.is_failure(named[name], one, system.endswith("-sync"))]:
        sys.exit("\n".join(f"FAILED: {name}" for name in wrong))


def handle_moves(flags: argparse.Namespace) -> None:
    play({system: partial(moves.measure, system, flags.count, flags.layout.is_far) for system in flags.systems}, flags, moves.render)


def render_lines(lines: dict[int, str]) -> str:
    return "\n".join(lines.values())


def handle_faults(flags: argparse.Namespace) -> None:
    seeds = range(flags.seed, flags.seed + flags.count)
    jobs = {number: partial(soak.check_faults, seeds[number :: flags.jobs], flags.faults, flags.targets, flags.synchronous) for number in range(flags.jobs)}
    play(jobs, flags, render_lines)


def handle_harmless(flags: argparse.Namespace) -> None:
    play({number: partial(soak.check_harmless, flags.seed + number, flags.minutes, flags.synchronous) for number in range(flags.jobs)}, flags, render_lines)


if __name__ == "__main__":
    arguments = parse_arguments()
    arguments.handle(arguments)

"""Plays trials with real servers, each in a world of its own. Needs root."""

import argparse
import os
import sys
from contextlib import ExitStack
from functools import partial

from lab.launch import add_flags, explain_missing, play_all
from trials.catalogue import TRIALS, play
from trials.trial import Suite

# These print figures, and so have commands of their own.
OTHERS = {
    "scripts/failovers compare": "scripts/soak stories",
    "scripts/failovers stories": "scripts/soak stories",
    "scripts/failovers faults": "scripts/soak leases",
    "scripts/failovers harmless": "scripts/soak leases",
    "scripts/game-day": "scripts/soak game-day",
}
CANNOT_RUN = 77


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/trials", description=__doc__, epilog=f"Exit codes: 1 if a trial has failed, {CANNOT_RUN} if something is missing.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="the beginning of the names, such as postgres-kit or copies/restic")
    parser.add_argument("--suite", choices=[suite.name.lower() for suite in Suite], help="only the trials of this suite")
    parser.add_argument("--list", action="store_true", help="print each trial with the command that plays it regularly")
    add_flags(parser, "target/debug/baton")
    flags = parser.parse_args()
    is_narrowed = flags.names or flags.suite
    if not is_narrowed and not flags.list:
        parser.error("name trials or a --suite; --list shows them")
    offered = {name: trial for name, trial in TRIALS.items() if flags.suite in (None, trial.suite.name.lower())}
    for beginning in flags.names:
        if not any(name.startswith(beginning) for name in offered):
            parser.error(f"no trial begins with {beginning!r}; --list shows them")
    chosen = {name: trial for name, trial in offered.items() if name.startswith(tuple(flags.names or [""]))}
    if flags.list:
        rows = {name: str(trial.suite) for name, trial in chosen.items()} | ({} if is_narrowed else OTHERS)
        print(*(f"{suite:23}{name}" for name, suite in rows.items()), sep="\n")
        return 0
    if why := explain_missing((os.path.expandvars(need) for trial in chosen.values() for need in trial.needs), flags.binary):
        print(why, file=sys.stderr)
        return CANNOT_RUN
    with ExitStack() as rooms:
        for room in {trial.room for trial in chosen.values()}:
            rooms.enter_context(room())
        passed = play_all({name: partial(play, name) for name in chosen}, flags)
    print(f"{len(passed)} of {len(chosen)} trials have passed", *(f"FAILED: {name}" for name in chosen if name not in passed), sep="\n")
    return int(len(passed) < len(chosen))


if __name__ == "__main__":
    sys.exit(main())

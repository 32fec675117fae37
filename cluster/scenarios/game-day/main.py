"""Plays the events, and collects the evidence of each. `scripts/game-day` starts it."""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from deployment import install
from events import schedule
from host import boot_hosts
from lab import run
from report import render_plot, render_table
from verdict import STORES, Outcome
from world import LEDGER, World

PACKAGES = "postgresql,sudo,redis-server,haproxy,socat,python3-psycopg2,python3-redis"
FAILURES = (RuntimeError, TimeoutError, subprocess.TimeoutExpired)


def play(world: World, package: Path) -> Iterator[Outcome]:
    """Each event begins when the last one has ended, so every answer is judged."""
    start = began = time.monotonic()
    known_runs: set[str] = set()
    known_losses = {store: set[str]() for store in STORES}
    for event, act in schedule(world, package):
        print(f"{began - start:.0f} s: {event.name}")
        with world.step_in_flight():
            act()
        world.await_orders(event.new)
        ended = time.monotonic()
        stored, runs = world.stored(event.new), world.runs().keys() - known_runs
        orders, witnessed = world.orders(), world.witnessed()
        acknowledged = [write for write in orders + witnessed if write.at < ended and not write.error]
        lost = {}
        for store in STORES:
            explained = stored[store] | known_losses[store]
            lost[store] = [write for write in acknowledged if store in write.sides and write.item not in explained]
            known_losses[store].update(write.item for write in lost[store])
        known_runs |= runs
        yield Outcome(
            event,
            began,
            ended,
            orders=[order for order in orders if began <= order.at < ended],
            witnessed=[write for write in witnessed if began <= write.at < ended],
            lost=lost,
            promotions=[one for name in runs for one in world.ask(f"run show {name}").get("promotions", [])],
            pages=[page["at"] for page in world.pages(began) if page["at"] < ended],
            ledger=world.north.read(LEDGER).splitlines(),
            load=os.getloadavg()[0],
        )
        began = ended


def save_logs(world: World, out: Path) -> None:
    for host in world.hosts:
        logs = host.root / "var/log"
        (out / f"{host.name}-journal.log").write_text(run("journalctl", "--directory", logs / "journal", "--output", "short-precise"))
        for file in (*logs.glob("*.jsonl"), *logs.glob("postgresql/*.log"), *logs.glob("redis/*.log")):
            shutil.copy(file, out / f"{host.name}-{file.name}")
    with open(out / "baton.log", "w") as log, suppress(*FAILURES):
        views = ["cluster status", "data list", *(f"service show {name}" for name in (*STORES, "web")), "run list --limit 1000"]
        for name, one in world.runs().items():
            if one["status"] != "succeeded":
                views.append(f"run show {name}")
            if one["plan"].endswith("-move"):
                views.append(f"run events {name}")
        for words in views:
            print(f"$ baton {words}", world.baton(f"{words} 2>&1 || true"), sep="\n", file=log)


def main(release: Path, package: Path, image: Path, out: Path) -> int:
    world = World(*boot_hosts(image, PACKAGES))
    outcomes: list[Outcome] = []
    problems: list[str] = []
    try:
        install(world, release)
        for outcome in play(world, package):
            outcomes.append(outcome)
            problems += [f"{outcome.event.name}: {harm}" for harm in outcome.harms()]
    except FAILURES as error:
        problems.append(f"the day could not go on: {error}")
    finally:
        save_logs(world, out)
    problems += world.overrides
    if outcomes:
        (out / "figures.md").write_text(table := render_table(outcomes))
        (out / "orders.svg").write_text(render_plot(outcomes, world.kills), encoding="utf-8")
        print(f"\n{table}\nThe plot is {out / 'orders.svg'}.")
    print(*(f"FAILED: {problem}" for problem in problems), f"The logs are in {out}." if problems else "Passed without harm.", sep="\n")
    return bool(problems)


if __name__ == "__main__":
    sys.exit(main(*map(Path, sys.argv[1:])))

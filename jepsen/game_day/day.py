"""Plays the events, and collects the evidence of each."""

import os
import shutil
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from game_day.deployment import install
from game_day.desk import LEDGER, Desk
from game_day.events import schedule
from game_day.report import render_plot, render_table
from game_day.verdict import STORES, Outcome
from lab.host import Host
from lab.system import Failure
from lab.world import REGIONS, World


def play(desk: Desk, package: Path) -> Iterator[Outcome]:
    """Each event begins when the last one has ended, so every answer is judged."""
    start = began = time.monotonic()
    known_runs: set[str] = set()
    known_losses = {store: set[str]() for store in STORES}
    for event, act in schedule(desk, package):
        print(f"{began - start:.0f} s: {event.name}")
        with desk.step_in_flight():
            act()
        desk.await_orders(event.new)
        ended = time.monotonic()
        stored, runs = desk.stored(event.new), desk.runs().keys() - known_runs
        orders, witnessed = desk.orders(), desk.witnessed()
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
            promotions=[one for name in runs for one in desk.ask(f"run show {name}").get("promotions", [])],
            pages=[page["at"] for page in desk.pages(began) if page["at"] < ended],
            ledger=desk.north.read(LEDGER).splitlines(),
            load=os.getloadavg()[0],
        )
        began = ended


def save_logs(desk: Desk, out: Path) -> None:
    for host in desk.hosts:
        logs = host.root / "var/log"
        (out / f"{host.name}-journal.log").write_text(host.journal())
        for file in (*logs.glob("*.jsonl"), *logs.glob("postgresql/*.log"), *logs.glob("redis/*.log")):
            shutil.copy(file, out / f"{host.name}-{file.name}")
    with open(out / "baton.log", "w") as log, suppress(Failure):
        views = ["cluster status", "data list", *(f"service show {name}" for name in (*STORES, "web")), "run list --limit 1000"]
        for name, one in desk.runs().items():
            if one["status"] != "succeeded":
                views.append(f"run show {name}")
            if one["plan"].endswith("-move"):
                views.append(f"run events {name}")
        for words in views:
            print(f"$ baton {words}", desk.baton(f"{words} 2>&1 || true"), sep="\n", file=log)


def hold(release: Path, package: Path, image: Path, out: Path, world: World) -> bool:
    """Whether the day has passed without harm."""
    desk = Desk(*(Host(world, region, image) for region in REGIONS))
    outcomes: list[Outcome] = []
    problems: list[str] = []
    try:
        install(desk, release)
        for outcome in play(desk, package):
            outcomes.append(outcome)
            problems += [f"{outcome.event.name}: {harm}" for harm in outcome.harms()]
    except Failure as error:
        problems.append(f"the day could not go on: {error}")
    finally:
        save_logs(desk, out)
    problems += desk.overrides
    if outcomes:
        (out / "figures.md").write_text(table := render_table(outcomes))
        (out / "orders.svg").write_text(render_plot(outcomes, desk.kills), encoding="utf-8")
        print(f"\n{table}\nThe plot is {out / 'orders.svg'}.")
    print(*(f"FAILED: {problem}" for problem in problems), f"The logs are in {out}." if problems else "Passed without harm.", sep="\n")
    return not problems

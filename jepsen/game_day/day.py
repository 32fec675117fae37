"""Plays the events, and collects the evidence of each."""

import os
import shutil
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from game_day.deployment import install
from game_day.desk import LEDGER, Desk
from game_day.events import Schedule
from game_day.report import render_plot, render_table
from game_day.verdict import STORES, Outcome, Promotion, Span
from lab.host import Host
from lab.system import Failure, Json
from lab.world import REGIONS, ROOT, World


def to_monotonic(moment: str) -> float:
    return datetime.fromisoformat(moment).timestamp() - time.time() + time.monotonic()


def last_move(outage: Json) -> str | None:
    return next((run for run in reversed(outage["runs"]) if "-move-" in run), None)


def read_promotions(desk: Desk, runs: Iterable[Json]) -> Iterator[Promotion]:
    for run in (run for run in runs if run["plan"].endswith("-move")):
        shown, began = desk.ask(f"run show {run['run']}"), to_monotonic(run["started_at"])
        if listed := shown.get("promotions"):
            yield from (Promotion(one["data"], one["to"], began, max(one["loss_ms"] or 0, one["loss_if_writing_ms"] or 0) / 1000) for one in listed)
            continue
        # A run lists nothing if it promotes a stopped primary again without a loss, or if its promotion fails and takes effect later.
        store = run["plan"].removesuffix("-move")
        for step in (step for step in shown["steps"] if step["step"] == "promote"):
            if step["status"] == "succeeded":
                yield Promotion(store, step["region"], began, 0)
            elif step["status"] == "failed":
                ended = (one for one in desk.ask(f"service show {store}")["outages"] if one["has_promoted"] and last_move(one) == run["run"])
                yield from (Promotion(store, step["region"], began, (one["announced_loss_ms"] or 0) / 1000) for one in ended)


def read_receipts(desk: Desk, store: str, during: Span) -> list[Span]:
    """The probe runs in north. A primary that is cut off may serve its own region for longer."""

    def read(outage: Json) -> Span:
        for receipt in outage["receipts"]:
            if receipt["from"] == "north" and receipt["gap_ms"] is not None:
                return Span(began := to_monotonic(receipt["last_success_at"]), began + receipt["gap_ms"] / 1000)
        return Span(began := to_monotonic(outage["began_at"]), began + outage["lasted_ms"] / 1000)

    return [span for span in map(read, desk.ask(f"service show {store}")["outages"]) if span.overlaps(during)]


def play(desk: Desk, events: Schedule) -> Iterator[Outcome]:
    """Each event begins when the last one has ended, so every answer is judged."""
    start = began = time.monotonic()
    known_runs, known_losses = set(desk.runs()), {store: set[str]() for store in STORES}
    for event, act in events:
        print(f"{began - start:.0f} s, at {began:.0f}: {event.name}")
        primaries, timeline = desk.primaries(), desk.timeline()
        with desk.step_in_flight():
            act()
        desk.await_health()
        desk.await_orders()
        span = Span(began, time.monotonic())
        stored, runs = {store: desk.stored(store) for store in STORES}, desk.runs()
        orders, probed, witnessed = desk.orders(), desk.probed(), desk.witnessed()
        acknowledged = [write for write in orders + probed + witnessed if write.at < span.ended and not write.error]
        lost = {}
        for store in STORES:
            explained = stored[store] | known_losses[store]
            lost[store] = [write for write in acknowledged if store in write.sides and write.item not in explained]
            known_losses[store].update(write.item for write in lost[store])
        orders, probed, witnessed = ([write for write in writes if began <= write.at < span.ended] for writes in (orders, probed, witnessed))
        yield Outcome(
            event,
            span,
            primaries,
            orders,
            probed,
            witnessed,
            lost,
            promotions=list(read_promotions(desk, (run for name, run in runs.items() if name not in known_runs))),
            new_timelines=desk.timeline() - timeline,
            receipts={store: read_receipts(desk, store, span) for store in STORES if store in desk.services()},
            pages=[page for page in desk.pages(began) if page["at"] < span.ended],
            ledger=desk.north.read(LEDGER).splitlines(),
            load=os.getloadavg()[0],
        )
        known_runs |= runs.keys()
        began = span.ended


def save_logs(desk: Desk, out: Path) -> None:
    for host in desk.hosts:
        logs = host.root / "var/log"
        (out / f"{host.name}-journal.log").write_text(host.journal())
        for file in (*logs.glob("*.jsonl"), *logs.glob("postgresql/*.log"), *logs.glob("redis/*.log")):
            shutil.copy(file, out / f"{host.name}-{file.name}")
    with open(out / "baton.log", "w") as log, suppress(Failure):
        views = ["cluster status", *(f"service show {name}" for name in desk.services()), "run list --limit 1000"]
        for name, one in desk.runs().items():
            if one["status"] != "succeeded":
                views.append(f"run show {name}")
            if one["plan"].endswith("-move"):
                views.append(f"run events {name}")
        for words in views:
            print(f"$ baton {words}", desk.baton(f"{words} 2>&1 || true"), sep="\n", file=log)


def hold(schedule: Callable[[Desk], Schedule], release: Path, image: Path, out: Path, world: World) -> bool:
    """Whether the day has passed without harm."""
    (archive := ROOT / "archive").mkdir()
    desk = Desk(*(Host(world, region, image, shared=archive) for region in REGIONS))
    outcomes: list[Outcome] = []
    problems: list[str] = []
    try:
        install(desk, release)
        for outcome in play(desk, schedule(desk)):
            outcomes.append(outcome)
            for harm in outcome.harms():
                print(f"  HARM: {harm}")
                problems.append(f"{outcome.event.name}: {harm}")
    except Failure as error:
        problems.append(f"the day could not go on: {error}")
    finally:
        save_logs(desk, out)
    problems += [f"a panic in {host.name}: {line}" for host in desk.hosts for line in host.journal().splitlines() if " panicked at " in line]
    if outcomes:
        (out / "figures.md").write_text(table := render_table(outcomes))
        (out / "orders.svg").write_text(render_plot(outcomes, desk.kills), encoding="utf-8")
        print(f"\n{table}\nThe plot is {out / 'orders.svg'}.")
    print(*(f"FAILED: {problem}" for problem in problems), f"The logs are in {out}." if problems else "Passed without harm.", sep="\n")
    return not problems

"""Random faults, one at a time, and the laws that must hold after each."""

import random
import time

from failovers.pair import OTHER, Baton
from lab.client import span_s
from lab.postgres import Postgres
from lab.system import Failure, holds_within, wait_for
from lab.world import REGIONS, World

FAULTS = ["kill", "freeze", "freeze-region", "cut", "cut-in", "cut-out", "cut-link", "reboot", "reload", "cut-and-reload"]
TARGETS = ["primary", "standby", "third"]
# With the start of its process, a keeper is away for less than three seconds.
MAX_KEEPER_PAUSE = 2


def strike(pair: Baton[Postgres], chance: random.Random, fault: str, region: str, role: str, seconds: float) -> None:
    """Causes a fault, and repairs it after that time, or once the other side has written."""
    print(f"{time.strftime('%T')} {fault} {role or 'all'} in {region} for up to {seconds:.1f} s")
    world, runs, standby = pair.world, pair.cluster.runs(), pair.witnesses[OTHER[pair.client.writes[-1].side]]
    match fault:
        case "kill":
            pair.kill(role, region)
        case "freeze" | "freeze-region":
            world.freeze(region, *role.split())
        case "cut" | "cut-and-reload":
            world.cut(region)
        case "cut-in":
            world.drop(None, region)
        case "cut-out":
            world.drop(region, None)
        case "cut-link":
            world.drop(region, chance.choice([other for other in REGIONS if other != region]))
        case "reboot":
            world.power_off(region)
        case "reload":
            world.reload_firewall(region)
    holds_within(seconds, standby.side)
    if fault == "cut-and-reload":
        world.reload_firewall(region)
    world.thaw(region)
    if standby.side():
        # The old side gets its chance to write before it hears of the move.
        time.sleep(2)
    world.heal(region)
    if fault == "reboot":
        pair.boot(region)
    # Once a run has begun, the database is left to it.
    elif fault == "kill" and (role != "database" or pair.cluster.runs().keys() <= runs.keys()):
        pair.start(role, region)


def wait_until_rejoined(pair: Baton[Postgres]) -> None:
    # Until then, writes from before a short fault look like a recovery.
    time.sleep(2)
    wait_for("a rejoined pair that is ready", pair.is_ready)


def require_one_writer(pair: Baton[Postgres], old: str, since: float) -> None:
    if late := pair.late_writes(old, since):
        raise Failure(f"{old} acknowledged {len(late)} writes after the first one of {OTHER[old]}, such as {late[0]}")


def check_faults(seeds: range, faults: list[str], targets: list[str], is_synchronous: bool, world: World) -> str:
    pair, moves, known_losses = Baton(Postgres, world, is_synchronous=is_synchronous), 0, set[str]()
    for seed in seeds:
        print(f"seed {seed}")
        chance, since, runs = random.Random(seed), time.monotonic(), pair.cluster.runs()
        old = pair.client.writes[-1].side
        target = chance.choices(targets, [4 if one == "primary" else 1 for one in targets])[0]
        fault, region = chance.choice(faults), {"primary": old, "standby": OTHER[old], "third": "north"}[target]
        roles = [role for role in pair.roles(region) if fault == "kill" or role != "database"]
        role = chance.choice(roles) if fault in ("kill", "freeze") else ""
        try:
            strike(pair, chance, fault, region, role, chance.uniform(1, 25))
            wait_until_rejoined(pair)
        finally:
            require_one_writer(pair, old, since)
        if lost := [one for one in pair.lost_writes() if one.row not in known_losses]:
            counted = span_s(lost)
            announced = pair.announced_loss(pair.cluster.runs().keys() - runs.keys())
            fact = f"seed {seed} lost {len(lost)} writes of {counted:.2f} s, and Baton announced {announced:.2f} s"
            if pair.is_synchronous or counted >= announced:
                raise Failure(fact)
            print(fact)
            known_losses.update(one.row for one in lost)
        moves += pair.client.writes[-1].side != old
    return f"{len(seeds)} faults, {moves} failovers, no late write, {len(known_losses)} lost writes within the maximum loss"


def check_harmless(seed: int, minutes: float, is_synchronous: bool, world: World) -> str:
    pair = Baton(Postgres, world, is_synchronous=is_synchronous)
    chance, began, count = random.Random(seed), time.monotonic(), 0
    world.spawn("load", "north", "sh", "-c", "while :; do :; done")
    processes = [(role, region) for region in REGIONS for role in pair.roles(region) if role != "database"]
    while time.monotonic() < began + 60 * minutes:
        role, region = chance.choice(processes)
        fault, longest = ("kill", MAX_KEEPER_PAUSE) if role == "keeper" else (chance.choice(["kill", "freeze"]), 25)
        strike(pair, chance, fault, region, role, chance.uniform(0, longest))
        wait_until_rejoined(pair)
        if errors := pair.client.errors + pair.witnesses["east"].errors:
            raise Failure(f"clients saw {len(errors)} errors, first: {errors[0]}")
        require_one_writer(pair, "east", began)
        count += 1
    return f"{count} failures, no error in {len(pair.client.writes)} writes, at most {max(pair.client.gaps(began)):.1f} s between two"

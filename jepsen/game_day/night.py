"""Random faults that overlap, without a person."""

import itertools
import random
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from game_day.desk import Desk
from game_day.events import Schedule, preparations
from game_day.verdict import STORES, Event
from lab.delay import change_links
from lab.host import Host
from lab.system import Failure
from lab.world import REGIONS

UNITS = ["baton-server", "baton-agent", "baton-keeper"]
# Each is a command that causes a fault on a host, and one that ends it.
FAULTS = {
    **{f"kill {unit}": (f"systemctl kill --signal KILL --kill-whom main {unit}", "") for unit in UNITS},
    **{f"freeze {unit}": tuple(f"systemctl kill --signal {signal} --kill-whom main {unit}" for signal in ("STOP", "CONT")) for unit in UNITS},
    **{f"kill {name}": (f"pkill -KILL -x {name}", "") for name in ("postgres", "redis-server")},
    **{f"freeze {name}": (f"pkill -STOP -x {name}", f"pkill -CONT -x {name}") for name in ("postgres", "redis-server")},
    "flush the firewall": ("", ""),
    "stop the web server": ("systemctl stop shop@web", ""),
}
# These strike a whole region. North has the client, so it never suffers them.
OUTAGES = ["power cut", "network cut"]
# All links of a region lose this percentage of their packets, in both directions.
LOSSES = {"lossy links": 5, "very lossy links": 25}
# The second at which a fault begins, its name, and its host.
Moment = tuple[float, str, Host]


def strike(fault: str, host: Host) -> Callable[[], object]:
    """Causes a fault, and returns its repair."""
    world = host.world

    def attempt(command: str) -> None:
        if host.name not in world.off:
            try:
                host.do(command)
            except Failure:
                print(f"  nothing to do in {host.name}: {command}")

    if fault == "power cut":
        world.power_off(host.name)
        return host.boot
    if fault == "network cut":
        world.cut(host.name)
        return partial(world.heal, host.name)
    if fault in LOSSES:
        links = [(host.name, other) for other in REGIONS if other != host.name]
        change_links(links, loss_percent=LOSSES[fault])
        return partial(change_links, links, loss_percent=0)
    if fault == "flush the firewall":
        world.reload_firewall(host.name)
    cause, repair = FAULTS[fault]
    attempt(cause)
    return partial(attempt, repair)


def choose_faults(desk: Desk, chance: random.Random) -> list[Moment]:
    """Two or three faults begin within twenty seconds. The first one strikes a primary."""
    primary = desk.host(desk.primaries()[chance.choice(list(STORES))])
    moments: list[Moment] = []
    for number in range(chance.randint(2, 3)):
        host = chance.choice(desk.hosts) if number else primary
        has_outage = host is desk.north or any(fault in OUTAGES and other is host for _, fault, other in moments)
        faults = [fault for fault in FAULTS if host is not desk.north or "redis" not in fault and "web" not in fault]
        draw = chance.random()
        fault = chance.choice(list(LOSSES) if draw < 0.2 else OUTAGES if draw < 0.5 and not has_outage else faults)
        moments.append((chance.uniform(0, 20) if number else 0, fault, host))
    return moments


def play_round(moments: list[Moment], chance: random.Random) -> None:
    began = time.monotonic()
    pending: list[tuple[float, str, Callable[[], object]]] = []

    def cause(at: float, fault: str, host: Host) -> None:
        pending.append((at + chance.uniform(5, 40), f"end of: {fault} in {host.name}", strike(fault, host)))

    pending += [(at, f"{fault} in {host.name}", partial(cause, at, fault, host)) for at, fault, host in moments]
    while pending:
        pending.remove(first := min(pending, key=lambda one: one[0]))
        at, name, act = first
        time.sleep(max(0, began + at - time.monotonic()))
        print(f"  at {time.monotonic():.0f}, {name}")
        act()


def print_sizes(desk: Desk) -> None:
    for host in desk.hosts:
        memory = [host.do(f"ps -o rss= -p $(systemctl show -p MainPID --value {unit})").strip() for unit in UNITS]
        disk = host.do("du -sk /var/lib/baton /var/lib/baton-agent /var/lib/baton-keeper | cut -f 1").split()
        print(f"  {host.name}, in KiB of coordinator, agent and keeper: memory {' '.join(memory)}, disk {' '.join(disk)}")


def night(minutes: float, seed: int, package: Path, desk: Desk) -> Schedule:
    yield from preparations(package, desk)
    # A frozen primary that wakes up commits requests from before its fence. The verdict shows whether a client got an answer to one.
    desk.may_discard = True
    end = time.monotonic() + 60 * minutes
    for number in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count(seed)):
        print_sizes(desk)
        moments = choose_faults(desk, chance := random.Random(number))
        faults = [fault for _, fault, _ in moments]
        # Baton needs an agent and a quorum to start a web server.
        needs_start = any(fault in OUTAGES or "web" in fault for fault in faults)
        keeps_web = sum(fault in OUTAGES for fault in faults) < 2 and not (needs_start and {"freeze baton-agent", "freeze baton-server"} & set(faults))
        yield Event(f"seed {number}", keeps_web=keeps_web, keeps_links="very lossy links" not in faults), partial(play_round, moments, chance)
    print_sizes(desk)

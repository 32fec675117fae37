"""What happens on the day, and what the person on call does about it."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from game_day.deployment import deploy
from game_day.desk import Desk
from game_day.verdict import Event
from lab.system import wait_for


def schedule(desk: Desk, package: Path) -> list[tuple[Event, Callable[[], None]]]:
    east, world = desk.east, desk.east.world
    return [
        (Event("upgrade", "east", "east"), lambda: upgrade(desk, package)),
        (Event("apply", "east", "east"), lambda: deploy(desk)),
        (Event("move away", "east", "west"), lambda: move(desk, "--from east", "west", kill_at="fence")),
        (Event("move back", "west", "east"), lambda: move(desk, "--home", "east", kill_at="promote")),
        (Event("power cut", "east", "west", "power"), lambda: lose_east(desk, lambda: world.power_off("east"))),
        (Event("boot", "west", "west"), lambda: regain_east(desk, east.boot)),
        (Event("move back", "west", "east"), lambda: move(desk, "--home", "east", kill_at="prepare")),
        (Event("network cut", "east", "west", "network"), lambda: lose_east(desk, lambda: world.cut("east"))),
        (Event("reconnect", "west", "west"), lambda: regain_east(desk, lambda: world.heal("east"))),
        (Event("restore", "west", "west"), lambda: restore(desk)),
        (Event("move back", "west", "east"), lambda: move(desk, "--home", "east", kill_at="follow")),
    ]


@contextmanager
def leader_killed_at(desk: Desk, plan: str, step: str) -> Iterator[None]:
    """The block lets a run of the plan proceed. The leader dies as soon as the step is seen to have begun, and the run must succeed."""
    earlier = {name for name, run in desk.runs().items() if run.get("ended_at")}
    yield
    leader = desk.leader()
    run = wait_for(f"a run of {plan}", lambda: [name for name, run in desk.runs().items() if run["plan"] == plan and name not in earlier])[0]
    wait_for(f"{step} of {run}", lambda: any(one["step"] == step and one["status"] in ("running", "succeeded") for one in desk.ask(f"run show {run}")["steps"]))
    desk.kill_leader(leader)
    desk.finish(run)
    if not any(event["kind"] == "run_taken_over" for event in desk.ask(f"run events {run}")["events"]):
        print(f"  {run} had ended by then, so only the ledger's run lost its leader")


def upgrade(desk: Desk, package: Path) -> None:
    desk.baton("cluster backup before-upgrade.backup")
    for host in desk.hosts:
        host.install(package)
        host.do("systemctl restart baton-server")
        desk.await_members()
        if host is desk.east:
            desk.kill_leader()
            desk.await_members()
    for host in desk.hosts:
        host.do("systemctl restart baton-agent")
    desk.retry("cluster upgrade finalize")


def move(desk: Desk, direction: str, side: str, kill_at: str) -> None:
    with leader_killed_at(desk, "db-move", kill_at):
        desk.baton(f"service move {direction}")
    desk.baton(f"service move {direction} --wait")
    desk.await_ready(side)


def lose_east(desk: Desk, cut: Callable[[], None]) -> None:
    """East takes the leader with it, and the next leader is killed too. The stores need no person, and the web tier asks for one."""
    if desk.leader() is not desk.east:
        desk.baton("cluster transfer-leader --to 1")
        desk.await_ready("east")
    since = time.monotonic()
    with leader_killed_at(desk, "db-move", "check-standby"):
        cut()
    desk.await_orders("west")
    wait_for("a page", lambda: desk.pages(since))
    desk.baton("service move --from east --wait")


def regain_east(desk: Desk, repair: Callable[[], None]) -> None:
    with leader_killed_at(desk, "db-rebuild", "rebuild"):
        repair()
    desk.await_ready("west")


def restore(desk: Desk) -> None:
    """All coordinators lose their disks. The backup does not know that a run has finished since."""
    with desk.step_in_flight() as run:
        desk.baton("cluster backup baton.backup")
    for host in desk.hosts:
        host.do("systemctl stop baton-server; rm -r /var/lib/baton")
    placed = len(desk.orders())
    wait_for("orders for longer than a lease", lambda: len(desk.orders()) > placed + 100)
    address = f"{desk.north.address}:7001"
    desk.baton(f"cluster restore baton.backup --data-dir /var/lib/baton --id 3 --region north --address {address}")
    desk.north.do("chown -R baton:baton /var/lib/baton")
    desk.start_coordinator(desk.north, 3, "")
    for number, host in enumerate(desk.sides, 4):
        desk.await_members()
        desk.baton(f"cert add {number} --dir certs --address {host.address}:7001")
        desk.start_coordinator(host, number, f"--join {address}")
        desk.retry(f"cluster add --id {number} --region {host.name} --address {host.address}:7001")
        if host is desk.west:
            desk.kill_leader()
        desk.retry(f"cluster promote {number}")
    desk.baton(f"run wait {run}")
    desk.await_ready("west")

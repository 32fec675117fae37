"""What happens on the day, and what the person on call does about it."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from deployment import deploy
from lab import wait_for
from verdict import Event
from world import World


def schedule(world: World, package: Path) -> list[tuple[Event, Callable[[], None]]]:
    east = world.east
    return [
        (Event("upgrade", "east", "east"), lambda: upgrade(world, package)),
        (Event("apply", "east", "east"), lambda: deploy(world)),
        (Event("move away", "east", "west"), lambda: move(world, "--from east", "west", kill_at="fence")),
        (Event("move back", "west", "east"), lambda: move(world, "--home", "east", kill_at="promote")),
        (Event("power cut", "east", "west", "power"), lambda: lose_east(world, east.cut_power)),
        (Event("boot", "west", "west"), lambda: regain_east(world, east.boot)),
        (Event("move back", "west", "east"), lambda: move(world, "--home", "east", kill_at="prepare")),
        (Event("network cut", "east", "west", "network"), lambda: lose_east(world, east.cut_network)),
        (Event("reconnect", "west", "west"), lambda: regain_east(world, east.repair_network)),
        (Event("restore", "west", "west"), lambda: restore(world)),
        (Event("move back", "west", "east"), lambda: move(world, "--home", "east", kill_at="follow")),
    ]


@contextmanager
def leader_killed_at(world: World, plan: str, step: str) -> Iterator[None]:
    """The block lets a run of the plan proceed. The leader dies as soon as the step is seen to have begun, and the run must succeed."""
    earlier = {name for name, run in world.runs().items() if run.get("ended_at")}
    yield
    leader = world.leader()
    run = wait_for(f"a run of {plan}", lambda: [name for name, run in world.runs().items() if run["plan"] == plan and name not in earlier])[0]
    wait_for(f"{step} of {run}", lambda: any(one["step"] == step and one["status"] in ("running", "succeeded") for one in world.ask(f"run show {run}")["steps"]))
    world.kill_leader(leader)
    world.finish(run)
    if not any(event["kind"] == "run_taken_over" for event in world.ask(f"run events {run}")["events"]):
        print(f"  {run} had ended by then, so only the ledger's run lost its leader")


def upgrade(world: World, package: Path) -> None:
    world.baton("cluster backup before-upgrade.backup")
    for host in world.hosts:
        host.install(package)
        host.do("systemctl restart baton-server")
        world.await_members()
        if host is world.east:
            world.kill_leader()
            world.await_members()
    for host in world.hosts:
        host.do("systemctl restart baton-agent")
    world.retry("cluster upgrade finalize")


def move(world: World, direction: str, side: str, kill_at: str) -> None:
    with leader_killed_at(world, "db-move", kill_at):
        world.baton(f"service move {direction}")
    world.baton(f"service move {direction} --wait")
    world.await_ready(side)


def lose_east(world: World, cut: Callable[[], None]) -> None:
    """East takes the leader with it, and the next leader is killed too. The stores need no person, and the web tier asks for one."""
    if world.leader() is not world.east:
        world.baton("cluster transfer-leader --to 1")
        world.await_ready("east")
    since = time.monotonic()
    with leader_killed_at(world, "db-move", "check-standby"):
        cut()
    world.await_orders("west")
    wait_for("a page", lambda: world.pages(since))
    world.baton("service move --from east --wait")


def regain_east(world: World, repair: Callable[[], None]) -> None:
    with leader_killed_at(world, "db-rebuild", "rebuild"):
        repair()
    world.await_ready("west")


def restore(world: World) -> None:
    """All coordinators lose their disks. The backup does not know that a run has finished since."""
    with world.step_in_flight() as run:
        world.baton("cluster backup baton.backup")
    for host in world.hosts:
        host.do("systemctl stop baton-server; rm -r /var/lib/baton")
    placed = len(world.orders())
    wait_for("orders for longer than a lease", lambda: len(world.orders()) > placed + 100)
    address = f"{world.north.address}:7001"
    world.baton(f"cluster restore baton.backup --data-dir /var/lib/baton --id 3 --region north --address {address}")
    world.north.do("chown -R baton:baton /var/lib/baton")
    world.start_coordinator(world.north, 3, "")
    for number, host in enumerate(world.sides, 4):
        world.await_members()
        world.baton(f"cert add {number} --dir certs --address {host.address}:7001")
        world.start_coordinator(host, number, f"--join {address}")
        world.retry(f"cluster add --id {number} --region {host.name} --address {host.address}:7001")
        if host is world.west:
            world.kill_leader()
        world.retry(f"cluster promote {number}")
    world.baton(f"run wait {run}")
    world.await_ready("west")

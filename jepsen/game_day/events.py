"""What happens on the day, and what the person on call does about it."""

import shutil
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from game_day.deployment import add_third_side, switch_clients, switch_to_name, take_charge, watch_stock
from game_day.desk import RECOVERY_S, Desk, ask_redis, sql
from game_day.verdict import STORES, Event
from lab.host import Host
from lab.manual import UNIT
from lab.system import Failure, wait_for

Schedule = Iterable[tuple[Event, Callable[[], None]]]


def preparations(package: Path, desk: Desk) -> Schedule:
    return [
        (Event("move away", 1), lambda: move(desk, "west", "db", "stop", desk.kill_leader)),
        (Event("upgrade", 0), lambda: upgrade(desk, package)),
        (Event("third side", 0), lambda: add_third_side(desk)),
        (Event("new clients", 0), lambda: switch_clients(desk)),
        (Event("watch"), lambda: watch_stock(desk)),
        (Event("take charge", 0), lambda: take_charge(desk)),
        (Event("new name", 0), lambda: switch_to_name(desk)),
    ]


def day(package: Path, desk: Desk) -> Schedule:
    east, west, world = desk.east, desk.west, desk.east.world
    return [
        *preparations(package, desk),
        (Event("move back", 1), lambda: move(desk, "east", "db", "promote", lambda: kill(east, "baton-agent"))),
        (Event("power cut", 1), lambda: lose_power(desk)),
        (Event("move back", 1), lambda: move(desk, "east", "stock", "stop", desk.kill_leader)),
        (Event("patch day", 1), lambda: patch(desk)),
        (Event("move back", 1), lambda: move(desk, "east", "db", "stop", lambda: kill(west, "baton-agent"))),
        (Event("network cut", 2), lambda: lose_network(desk)),
        (Event("move back", 1), lambda: move(desk, "east", "stock", "promote", lambda: world.reload_firewall(west.name))),
        (Event("hang", 1), lambda: hang(desk)),
        (Event("restore", 0), lambda: restore(desk)),
        (Event("move back", 1), lambda: move(desk, "east", "stock", "promote", lambda: kill(east, "baton-keeper"))),
    ]


def kill(host: Host, unit: str) -> None:
    """systemd starts it again."""
    host.do(f"systemctl kill --signal KILL --kill-whom main {unit}")
    print(f"  killed {unit} in {host.name}")


@contextmanager
def second_fault(desk: Desk, plan: str, step: str, strike: Callable[[], object]) -> Iterator[None]:
    """The block causes a run of the plan. The fault strikes as soon as the step is seen to have begun."""
    earlier = set(desk.runs())
    yield

    def find() -> list[str]:
        runs = [name for name, run in desk.runs().items() if run["plan"] == plan and name not in earlier]
        return [one["status"] for name in runs for one in desk.ask(f"run show {name}")["steps"] if one["step"] == step and one["status"] in ("running", "succeeded")]

    seen = wait_for(f"{step} of {plan}", find, RECOVERY_S, interval_s=0.05)[0]
    strike()
    print(f"  {step} of {plan} was {seen} at the second fault")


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
        host.do("systemctl restart baton-agent; systemctl try-restart baton-keeper")
    desk.retry("cluster upgrade finalize")
    desk.retry("apply recovery")


def move(desk: Desk, side: str, store: str, step: str, strike: Callable[[], object]) -> None:
    """Moves all stores that Baton has. The second fault strikes a step of one, and may end its move. The person then repeats the command."""
    command = f"service move {' '.join(STORES.keys() & desk.services())} --to {side}"
    with second_fault(desk, f"{store}-move", step, strike):
        desk.baton(command)
    desk.retry(f"{command} --wait")


def patch(desk: Desk) -> None:
    """Each server that Patroni does not run gets a setting that needs a restart. The leader dies while the poolers hold their clients."""
    stores = ("db", "cache")
    for host in desk.hosts:
        host.do("pg_conftool set max_connections 150; sed -i 's/^tcp-backlog .*/tcp-backlog 1024/' /etc/redis/redis.conf")
    with second_fault(desk, "db-move", "stop", desk.kill_leader):
        for store in stores:
            desk.baton(f"service restart {store} --no-wait")
    for store in stores:
        wait_for(f"the restart of {store}", lambda: desk.ask(f"service show {store}")["restart"]["state"] != "running", RECOVERY_S, interval_s=1)
        if (restart := desk.ask(f"service show {store}")["restart"])["state"] != "succeeded":
            raise Failure(restart["summary"])
    missed = [f"db in {host.name}" for host in desk.hosts if sql(host, "SHOW max_connections") != "150"]
    missed += [f"cache in {host.name}" for host in desk.sides if "1024" not in ask_redis(host, "CONFIG GET tcp-backlog")]
    if missed:
        raise Failure(f"the restarts have left out {', '.join(missed)}")


def give_east_the_leader(desk: Desk) -> None:
    if desk.leader() is not desk.east:
        (number,) = (member["id"] for member in desk.ask("cluster status")["members"] if member["region"] == "east")
        desk.baton(f"cluster transfer-leader --to {number}")
        desk.await_health()


def await_old_agent(desk: Desk, host: Host) -> None:
    """Unlike a real host, a container boots with another identity, so its agent could not replace a live one."""
    wait_for("a silent agent", lambda: any(one["region"] == host.name and one["status"] != "live" for one in desk.ask("cluster status")["agents"]))


def lose_power(desk: Desk) -> None:
    """East takes the leader with it, and the next leader dies during the failover. After the boot, east's agent dies during its rebuild."""
    give_east_the_leader(desk)
    with second_fault(desk, "db-move", "promote", desk.kill_leader):
        desk.east.world.power_off("east")
    desk.await_orders()
    await_old_agent(desk, desk.east)
    with second_fault(desk, "db-follow", "follow", lambda: kill(desk.east, "baton-agent")):
        desk.east.boot()


def lose_network(desk: Desk) -> None:
    """East is cut off with the leader, and the new primary of the database crashes after its first writes."""
    give_east_the_leader(desk)
    since = time.monotonic()
    desk.east.world.cut("east")
    side = wait_for("a new primary", lambda: {one.sides.get("db") for one in desk.probed(since) if not one.error} - {"east", None}, RECOVERY_S).pop()
    desk.host(str(side)).do(f"systemctl kill --signal KILL {UNIT}")
    desk.await_orders()
    with second_fault(desk, "db-follow", "follow", desk.kill_leader):
        desk.east.world.heal("east")


def hang(desk: Desk) -> None:
    """All primaries freeze, which only clients can see. The leader dies while their canaries fail."""
    desk.east.do("pkill -STOP -x postgres; pkill -STOP -x redis-server")
    wait_for("the outage", lambda: desk.ask("service show db")["health"] == "down")
    desk.kill_leader()
    desk.await_orders()


def restore(desk: Desk) -> None:
    """All coordinators lose their disks. The backup does not know that a run has finished since."""
    with desk.step_in_flight() as run:
        desk.baton("cluster backup baton.backup")
    for host in desk.hosts:
        host.do("systemctl stop baton-server; rm -r /var/lib/baton")
    placed = len(desk.orders())
    wait_for("orders for longer than a lease", lambda: len(desk.orders()) > placed + 100)
    address = f"{desk.north.address}:7001"
    desk.baton(f"cluster restore baton.backup --data-dir /var/lib/baton --id 1 --region north --address {address}")
    desk.north.do("chown -R baton:baton /var/lib/baton; sed -i 's/--peers [^ ]*//' /etc/baton/server.env; systemctl start baton-server")
    for number, host in enumerate(desk.sides, 4):
        desk.await_members()
        desk.baton(f"cert add {number} --dir certs --address {host.address}:7001")
        shutil.copytree(desk.north.root / f"root/certs/{number}", host.root / "etc/baton/server-certs", dirs_exist_ok=True)
        host.do(f"""sed -i 's/--id [^ ]*/--id {number}/; s/--join [^ ]*/--join {address}/' /etc/baton/server.env
            chown -R baton:baton /etc/baton/server-certs; systemctl start --no-block baton-server""")
        desk.retry(f"cluster add --id {number} --region {host.name} --address {host.address}:7001")
        if host is desk.west:
            desk.kill_leader()
        desk.retry(f"cluster promote {number}")
    desk.baton(f"run wait {run}")

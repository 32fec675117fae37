"""Canaries beside real clients: what moves a primary, what must not, and whether the receipts are true."""

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from datetime import datetime

from lab.client import Client
from lab.cluster import Cluster
from lab.postgres import BIN, NEEDS, Postgres, make_folder
from lab.servers import Haproxy
from lab.system import Json, attempt, cpu_seconds, find_pids, holds_within, run, send, wait_for
from lab.world import ADDRESS, ROOT, World, frozen, inside
from trials.managed import PAGES, REWINDS, Shop
from trials.trial import Group, Suite

# Ten times as long as a canary needs to move a primary.
HARMLESS_S = 150
FAILOVERS = 20
MAX_RECEIPT_ERROR_S = 2.5

Fault = Callable[[Shop], AbstractContextManager[None]]

group = Group("clients", NEEDS, Shop, Shop.await_whole)


def await_canaries(shop: Shop) -> None:
    def succeed() -> bool:
        service = shop.show()
        results = [(one["side"], one["failure"]) for one in service["canary"]]
        return results == [(shop.primary.region, None)] * 2 and all(one["ended_at"] for one in service["outages"])

    wait_for("both canaries", succeed)


@contextmanager
def block(shop: Shop) -> Iterator[None]:
    shop.world.block("east", shop.east.port)
    yield
    shop.world.unblock("east")


def fail_over(fault: Fault) -> Callable[[Shop], None]:
    def script(shop: Shop) -> None:
        shop.manage()
        await_canaries(shop)
        began = time.monotonic()
        with fault(shop):
            shop.swap()
            wait_for("the failover", lambda: shop.client.side() == "west")
        print(f"the client had no write for {max(shop.client.gaps(began)):.1f} s")
        await_canaries(shop)
        assert not PAGES.exists(), PAGES.read_text()

    return script


group.add("frozen", fail_over(lambda shop: frozen(*shop.primary.pids())), REWINDS, suite=Suite.CI)
group.add("blocked", fail_over(block), REWINDS)


@group.trial(REWINDS, "300m")
def full_disk(shop: Shop) -> None:
    """A planned move would crash the primary. Once its clients fail too, Baton moves, and stops it."""
    shop.manage()
    await_canaries(shop)
    filler = shop.east.data.parent / "filler"
    with shop.client.turn:
        attempt("dd", "if=/dev/zero", f"of={filler}", "bs=64k")
        assert attempt(*shop.cluster.command, "service", "move", "shop", "--to", "west", "--wait").returncode
        assert "a checkpoint could crash the server" in str(shop.cluster.show("shop-move-1"))
        shop.cluster.retry("run", "show", "shop-stop-1")
        shop.cluster.finish("shop-stop-1")
    filler.unlink()
    shop.swap()


@contextmanager
def running(region: str, *words: object) -> Iterator[None]:
    process = subprocess.Popen([*inside(region), *map(str, words)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    yield
    assert process.poll() is None, f"{words[0]} has ended early"
    process.kill()
    process.wait()


@contextmanager
def overload(shop: Shop) -> Iterator[None]:
    run(BIN / "pgbench", "--initialize", "--quiet", shop.east.login())
    with running("outside", BIN / "pgbench", "--client=25", "--time=3600", shop.east.login()):
        yield


@contextmanager
def exhaust_connections(shop: Shop) -> Iterator[None]:
    """Superusers take the reserved connections too, and each one that becomes free."""
    script = ROOT / "hold.sh"
    script.write_text(f"trap 'kill 0' TERM; for _ in $(seq 45); do while :; do {BIN}/psql '{shop.east.login('hog')}' -c 'SELECT pg_sleep(3600)'; sleep 1; done & done; wait")
    hogs = shop.world.spawn("hogs", "outside", "sh", script)
    yield
    os.killpg(hogs.pid, signal.SIGKILL)
    send(find_pids("--full", "postgres: .* 10.0.4.5.* SELECT"), signal.SIGTERM)


@contextmanager
def lock(shop: Shop) -> Iterator[None]:
    with running("outside", BIN / "psql", shop.east.login("locker"), "-c", "LOCK baton_canary, writes; SELECT pg_sleep(3600)"):
        yield
    shop.east.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'locker'")


@contextmanager
def change_password(shop: Shop) -> Iterator[None]:
    file = shop.east.data / "pg_hba.conf"
    before = file.read_text()
    file.write_text("host all all all scram-sha-256\n" + before)
    shop.east.control("reload")
    yield
    file.write_text(before)
    shop.east.control("reload")


@contextmanager
def block_north(shop: Shop) -> Iterator[None]:
    shop.world.block("east", shop.east.port, f"ip saddr {ADDRESS['north']}")
    yield
    shop.world.unblock("east")


def cut_link(region: str) -> Fault:
    @contextmanager
    def fault(shop: Shop) -> Iterator[None]:
        shop.world.drop(region, "east")
        yield
        shop.world.heal(region)

    return fault


@contextmanager
def kill_agents(shop: Shop) -> Iterator[None]:
    for region in ("east", "north"):
        shop.world.kill("agent", region)
    yield
    for region in ("east", "north"):
        shop.world.spawn("agent", region)


def stay(fault: Fault, page: str | None) -> Callable[[Shop], None]:
    def script(shop: Shop) -> None:
        shop.manage()
        await_canaries(shop)
        # Without other commits, only the canary's own answers can keep the primary in place.
        with shop.client.turn, fault(shop):
            assert not holds_within(HARMLESS_S, lambda: "shop-move-1" in shop.cluster.runs(), interval_s=2)
            if page:
                shop.await_page(page)
        await_canaries(shop)
        assert "shop-move-1" not in shop.cluster.runs()

    return script


for name, fault, page in [
    ("overload", overload, None),
    ("no-connections", exhaust_connections, "too many clients"),
    ("lock", lock, "lock timeout"),
    ("changed-password", change_password, "password"),
    ("blocked-for-north", block_north, "in north fails"),
    ("cut-from-north", cut_link("north"), None),
    ("cut-from-west", cut_link("west"), None),
    ("dead-agents", kill_agents, None),
]:
    group.add(name, stay(fault, page), REWINDS + "max_connections=40")


def read_counts(server: Postgres) -> dict[str, int]:
    rows = (row.split("|") for row in server.sql("SELECT split_part(sender, '/', 2), count FROM baton_canary").split())
    return {region: int(count) for region, count in rows}


def seconds_between(receipt: Json) -> float:
    last, first = (datetime.fromisoformat(receipt[key]) for key in ("last_success_at", "first_success_at"))
    return (first - last).total_seconds()


@group.trial(REWINDS)
def unseen_by_canaries(shop: Shop) -> None:
    """Nobody can renew the lease. One sender is cut off, the other one loses its results, and the keeper restarts."""
    shop.manage()
    await_canaries(shop)
    began, world = time.monotonic(), shop.world
    world.kill("coordinator", "east")
    world.cut("west")
    wait_for("an outage", lambda: not shop.client.side(within_s=10))
    world.kill("agent", "north")
    world.spawn("agent", "north")
    world.kill("keeper", "east")
    world.spawn("keeper", "east")
    world.spawn("coordinator", "east")
    shop.client.await_writes()
    gap_s = max(shop.client.gaps(began))
    [outage] = wait_for("the record", lambda: [one for one in shop.show()["outages"] if one["ended_at"]])
    print(f"the client waited {gap_s:.1f} s, and the record says {outage['lasted_ms'] / 1000:.1f} s: {outage['cause']}")
    assert abs(outage["lasted_ms"] / 1000 - gap_s) <= MAX_RECEIPT_ERROR_S, outage
    world.heal("west")


# After so many failovers, a service is `degraded`.
repeated = Group("clients", NEEDS, Shop)


@repeated.trial(REWINDS)
def receipts(shop: Shop) -> None:
    """The copy falls behind, and then the primary's host is lost. Its disk says which writes of the canaries are gone."""
    shop.manage()
    for number in range(FAILOVERS):
        await_canaries(shop)
        old, new = shop.primary, shop.standby
        north = Client(shop.world, [old, new], region="north")
        north.await_writes()
        sender = old.process("walsender")
        send([sender], signal.SIGSTOP)
        kept = read_counts(old)
        wait_for("writes that the replica lacks", lambda: all(count > kept[region] + number % 3 for region, count in read_counts(old).items() if region != old.region))
        began = time.monotonic()
        shop.world.power_off(old.region)
        kept = read_counts(new)
        written = read_disk(old)
        shop.swap()
        wait_for("the failover", lambda: north.side() == new.region)
        gap_s = max(north.gaps(began - 1))
        north.turn.acquire()
        await_canaries(shop)
        outage = shop.show()["outages"][0]
        receipts = {one["from"]: one for one in outage["receipts"]}
        print(f"north's client waited {gap_s:.1f} s, and the receipt says {seconds_between(receipts['north']):.1f} s; missing: {[one['missing'] for one in receipts.values()]}")
        assert abs(seconds_between(receipts["north"]) - gap_s) <= MAX_RECEIPT_ERROR_S, outage
        assert {region: one["missing"] for region, one in receipts.items()} == {region: written[region] - kept[region] for region in ("north", new.region)}, (outage, written, kept)
        assert outage["runs"] == [f"shop-move-{number + 1}"] and outage["announced_loss_ms"] > 0, outage
        shop.boot(old.region)
        shop.client.writes.clear()
        wait_for("the copy", lambda: new.sql("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"))
        shop.client.await_writes()
        shop.client.await_rows(old)


def read_disk(server: Postgres) -> dict[str, int]:
    """The counts on the disk of a host that is off."""
    aside = Postgres("outside", server.port)
    run("cp", "-a", server.data, aside.data)
    (aside.data / "postmaster.pid").unlink()
    aside.start()
    counts = read_counts(aside)
    aside.stop()
    shutil.rmtree(aside.data)
    return counts


crowds = Group("clients", ["haproxy"], lambda world: world)


@crowds.trial()
def thousand(world: World) -> None:
    """Prints the processor time of 1,000 canaries. They write nothing to the log."""

    def measure() -> tuple[dict[str, float], int]:
        def read() -> tuple[dict[str, float], int]:
            index = max(one["applied"] for one in cluster.json("cluster", "status")["members"])
            return {"-".join(key): cpu_seconds(process.pid) for key, process in world.processes.items() if key[0] != "haproxy"}, index

        before, first = read()
        time.sleep(30)
        after, last = read()
        return {name: round((after[name] - before[name]) / 0.3, 1) for name in after}, last - first

    cluster = Cluster(world, "regional")
    Haproxy(world, "outside", " mode http\nfrontend all\n bind :8000\n http-request return status 200")
    idle, idle_entries = measure()
    folder = make_folder(ROOT / "services")
    for number in range(1000):
        canary = f"{{from: [north], http: {{url: 'http://{ADDRESS['outside']}:8000/{number}'}}}}"
        (folder / f"{number}.yaml").write_text(f"{{apiVersion: baton/v1, kind: Service, metadata: {{name: s{number}}}, spec: {{regions: [east, west], active: [east], canary: {canary}}}}}")
    cluster.baton("apply", folder)
    wait_for("all canaries", lambda: all([one["failure"] for one in service["canary"]] == [None] for service in cluster.json("service", "list")["services"]), interval_s=5)
    busy, entries = measure()
    print(f"1,000 canaries add {sum(busy.values()) - sum(idle.values()):.1f} % of a core: {busy}; {entries} log entries, and {idle_entries} without them")
    assert entries <= idle_entries + 1


group.trials |= repeated.trials | crowds.trials

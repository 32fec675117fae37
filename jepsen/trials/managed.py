"""Managed services with real servers. In the end each pair is whole again, and its client misses no row."""

import os
import re
import shutil
import signal
import subprocess
import time
from contextlib import suppress
from functools import partial
from pathlib import Path

from lab.client import Client, span_s
from lab.cluster import Cluster, find_processes
from lab.postgres import BIN, NEEDS, NEWEST_BIN, TABLE, Postgres, kit_values, make_folder, managed_spec
from lab.system import Failure, Json, attempt, cpu_seconds, find_pids, run, send, wait_for
from lab.world import ROOT, World, frozen, inside, mount_disk
from trials.trial import Group, Suite

PROJECT = Path(__file__).parents[2]
REWINDS = "wal_log_hints=on\nwal_keep_size=128MB\n"
ARCHIVE = ROOT / "archive"
PAGES = ROOT / "pages"


class Shop:
    """A primary in east, and keepers for both sides."""

    def __init__(self, world: World, settings: str = "", disk_size: str | None = None, programs: Path = BIN) -> None:
        self.world, self.cluster = world, Cluster(world, "regional")
        make_folder(ARCHIVE)
        self.east = self.primary = Postgres("east", folder=mount_disk(ROOT / "disk", disk_size) if disk_size else ROOT, programs=programs).create("unix_socket_directories='@postgres'\n" + settings)
        # An empty side must not keep the primary's port.
        self.west = self.standby = Postgres("west", 5433, programs=programs)
        self.east.sql(TABLE)
        for server in (self.east, self.west):
            self.cluster.start_keeper(server.region, f"--protect shop={server.port}")
        self.cluster.apply("Notification", "oncall", on=["needs_person"], command=f'echo "$BATON_PARAM_REASON" >> {PAGES}')
        self.client = Client(world, [self.east, self.west])

    def manage(self, **values: object) -> None:
        self.cluster.apply("Service", "shop", **managed_spec(self.east, self.west, **values))
        self.await_whole()

    def show(self) -> Json:
        return dict(self.cluster.json("service", "show", "shop"))

    def await_whole(self) -> None:
        self.client.await_writes()
        self.client.await_rows(self.standby)
        wait_for("a service that could fail over", lambda: self.show()["health"] == "serving")
        assert [side["region"] for side in self.show()["sides"] if side["primary"]] == [self.primary.region]
        assert not self.client.lost(self.primary), self.client.lost(self.primary)

    def swap(self) -> None:
        self.primary, self.standby = self.standby, self.primary

    def move(self, *words: str) -> None:
        self.cluster.baton("service", "move", "shop", "--to", self.standby.region, "--wait", *words)
        self.swap()
        self.await_whole()

    def await_page(self, text: str) -> None:
        wait_for(f"a page about {text}", lambda: PAGES.exists() and text in PAGES.read_text())

    def lose_primary(self) -> None:
        """Its host loses power, and boots after the failover. Only Baton starts its server."""
        region = self.primary.region
        self.world.power_off(region)
        self.swap()
        wait_for("the failover", lambda: self.client.side() == self.primary.region)
        self.boot(region)

    def boot(self, region: str) -> None:
        self.world.power_on(region)
        for role in ("coordinator", "keeper", "agent"):
            self.world.spawn(role, region)


group = Group("managed", NEEDS, Shop, Shop.await_whole)


@group.trial(suite=Suite.CI)
def from_an_empty_disk(shop: Shop) -> None:
    shop.manage()
    shop.cluster.await_ready("shop-move")
    shop.east.kill()
    shop.await_whole()
    shop.move()
    assert not PAGES.exists(), PAGES.read_text()


@group.trial(REWINDS)
def synchronous(shop: Shop) -> None:
    """The client writes through the loss of the standby, of the primary's host, and through a move."""
    shop.manage(synchronous=True)
    shop.world.cut("west")
    wait_for("commits without the standby", lambda: shop.east.sql("SHOW synchronous_standby_names") == "")
    shop.client.await_writes()
    shop.world.heal("west")
    for change in (shop.lose_primary, shop.move):
        shop.await_whole()
        assert shop.primary.sql("SELECT sync_state FROM pg_stat_replication") == "sync"
        change()
    assert not PAGES.exists(), PAGES.read_text()


@group.trial(REWINDS)
def unattended_restart(shop: Shop) -> None:
    """An upgrade of packages restarts all programs on the primary's host."""
    shop.manage()
    for pause_s in (0, 1, 1.5, 2):
        for role in ("agent", "keeper", "coordinator"):
            shop.world.processes[role, "east"].terminate()
        shop.east.control("stop", "-m", "fast")
        for role in ("coordinator", "keeper", "agent"):
            shop.world.processes[role, "east"].wait()
            if role == "agent":
                time.sleep(pause_s)
            shop.world.spawn(role, "east")
        shop.east.control("start", check=False)
        shop.await_whole()


@group.trial(REWINDS)
def leader_killed_between_verbs(shop: Shop) -> None:
    """The timeline counts the promotions."""
    shop.manage()
    for timeline, step in enumerate(("check", "prepare", "stop", "promote"), 2):
        log = ROOT / f"agent-{(shop.primary if step in ('prepare', 'stop') else shop.standby).region}.log"
        leader, known = shop.cluster.members[shop.cluster.leader()], log.stat().st_size
        name = shop.cluster.json("service", "move", "shop", "--to", shop.standby.region)["moves"][0]["run"]
        wait_for(step, lambda: re.search(rf"starts.*{name}\W{step}\b", log.read_text()[known:]), interval_s=0.01)
        shop.world.kill(*leader)
        shop.cluster.finish(name)
        shop.world.spawn(*leader)
        shop.swap()
        shop.await_whole()
        assert int(shop.primary.sql("SELECT pg_walfile_name(pg_current_wal_lsn())")[:8], 16) == timeline


@group.trial()
def source_lost_during_a_copy(shop: Shop) -> None:
    """The copy waits for a checkpoint when the primary's host loses power. West has half of a data directory by then."""
    shop.manage()
    with frozen(shop.east.process("checkpointer")):
        shop.cluster.baton("service", "pause", "shop")
        shop.west.stop()
        make_folder(shop.west.data / "baton.rebuild")
        (shop.west.data / "global/pg_control").unlink()
        shop.cluster.baton("service", "resume", "shop")
        wait_for("the copy", lambda: shop.east.sql("SELECT 1 FROM pg_stat_progress_basebackup"))
        shop.world.power_off("east")
    wait_for("an outage", lambda: shop.show()["health"] == "down")
    shop.boot("east")


def wake_up_behind_the_fence(shop: Shop) -> None:
    """The primary freezes, is cut off, and continues some seconds after the failover. The client sends it nothing meanwhile."""
    shop.manage()
    shop.client.turn.acquire()
    with frozen(*shop.east.pids()):
        wait_for("a canary that waits", lambda: shop.show()["health"] == "down")
        shop.world.cut("east")
        shop.client.turn.release()
        shop.swap()
        wait_for("the failover", lambda: shop.client.side() == "west")
        await_seconds_of_writes(shop, 4)


def await_seconds_of_writes(shop: Shop, seconds: int) -> None:
    """The rebuild tells commits apart by their times."""
    server = shop.primary
    since = server.sql("SELECT now()")
    wait_for("the server's clock", lambda: server.sql(f"SELECT now() > '{since}'::timestamptz + '{seconds} s'") == "t")
    shop.client.await_writes()


@group.trial(REWINDS)
def woken_up_alone(shop: Shop) -> None:
    wake_up_behind_the_fence(shop)
    shop.world.heal("east")
    shop.await_whole()
    assert "discarded" in shop.cluster.baton("run", "logs", "shop-follow-2", "follow")
    assert not PAGES.exists(), PAGES.read_text()


@group.trial(REWINDS)
def woken_up_and_written_to(shop: Shop) -> None:
    """A migration commits in the same moment as the canary."""
    wake_up_behind_the_fence(shop)
    shop.east.run("psql", "-h", "@postgres", "-U", "postgres", "-c", "ALTER TABLE writes ADD note text")
    shop.world.heal("east")
    shop.await_page("no failover has accounted for their loss")
    shop.cluster.baton("service", "discard", "shop", "east", "--reason", "a local job")


@group.trial(REWINDS)
def promoted_by_hand(shop: Shop) -> None:
    shop.manage()
    with shop.client.turn:
        shop.west.control("promote")
        shop.await_page("no failover has accounted for their loss")
    assert shop.show()["needs_person"]
    shop.cluster.baton("service", "discard", "shop", "west", "--reason", "a mistake")
    shop.await_whole()
    assert len(PAGES.read_text().splitlines()) == 1, PAGES.read_text()
    assert "a mistake" in shop.cluster.baton("audit", "list")


def promoted_in_a_cut(has_monitor: bool, shop: Shop) -> None:
    """No coordinator can reach west, so its keeper must notice the promotion, even after a restart. Only the monitor tells two servers of one user apart."""
    shop.manage()
    if has_monitor:
        Postgres("west", 5434, folder=make_folder(ROOT / "neighbour")).create()
    local = Client(shop.world, [shop.west], "west", is_witness=True)
    wait_for("a refusal by the replica", lambda: local.errors)
    wait_for("a keeper that has seen the replica", (ROOT / "keeper-west/shop.replica").exists)
    shop.world.cut("west")
    if not has_monitor:
        send(find_processes("driver postgres monitor"), signal.SIGKILL)
    shop.world.kill("keeper", "west")
    shop.world.spawn("keeper", "west")
    shop.west.control("promote")
    wait_for("the fence", lambda: "Connection refused" in local.errors[-1])
    print(f"the promoted replica took writes for {span_s(local.writes):.1f} s")
    taken = len(local.writes)
    shop.world.heal("west")
    shop.await_page("no failover has accounted for their loss")
    assert len(local.writes) == taken
    shop.cluster.baton("service", "discard", "shop", "west", "--reason", "a forgotten tool")


group.add("promoted-in-a-cut", partial(promoted_in_a_cut, False), REWINDS)
group.add("promoted-in-a-cut-beside-another-server", partial(promoted_in_a_cut, True), REWINDS)


def promoted_while_the_primary_is_lost(choice: str, shop: Shop) -> None:
    """East returns with all of its data, and stays fenced until a person chooses."""
    shop.manage()
    shop.cluster.apply("Service", "shop", **{**managed_spec(shop.east, shop.west), "failover": "ask"})
    shop.cluster.lead_from("north")
    shop.await_whole()
    with shop.client.turn:
        shop.client.await_rows(shop.west)
        shop.world.power_off("east")
        shop.await_page("west could take over")
        with frozen(*shop.world.pids("west", "agent")):
            shop.west.control("promote")
            shop.west.run("psql", "-h", "@postgres", "-p", "5433", "-U", "postgres", "-c", "INSERT INTO writes VALUES ('only-west')")
    shop.await_page("Baton opens no side until you choose")
    shop.boot("east")
    wait_for("an answer of east", lambda: "east is stopped" in shop.cluster.baton("service", "show", "shop"))
    shop.east.control("start")
    wait_for("the fenced primary", lambda: "east is fenced" in shop.cluster.baton("service", "show", "shop"))
    assert shop.show()["needs_person"] and not shop.client.side()
    if choice == "west":
        shop.move("--accept-loss", "--yes")
    else:
        shop.cluster.baton("service", "discard", "shop", "west", "--reason", "a forgotten tool")
        shop.await_whole()
    assert ("only-west" in shop.primary.rows()) == (choice == "west")


for side in ("east", "west"):
    group.add(f"choosing-{side}-after-a-promotion-by-hand", partial(promoted_while_the_primary_is_lost, side), REWINDS)


@group.trial(REWINDS)
def promoted_beside_a_dead_agent(shop: Shop) -> None:
    """Only the keeper of west can tell that it may have newer commits than east."""
    shop.manage()
    shop.cluster.lead_from("north")
    wait_for("a keeper that has seen the replica", (ROOT / "keeper-west/shop.replica").exists)
    with shop.client.turn:
        shop.client.await_rows(shop.west)
        shop.world.kill("agent", "west")
        shop.world.power_off("east")
        shop.west.control("promote")
    shop.await_page("Baton opens no side until you choose")
    shop.world.kill("keeper", "west")
    wait_for("a missing keeper", lambda: "west missing" in shop.cluster.baton("service", "show", "shop"))
    shop.boot("east")
    wait_for("an answer of east", lambda: "east is stopped" in shop.cluster.baton("service", "show", "shop"))
    shop.east.control("start")
    wait_for("the fenced primary", lambda: "east is fenced" in shop.cluster.baton("service", "show", "shop"))
    assert not shop.client.side()
    shop.world.spawn("keeper", "west")
    shop.cluster.baton("service", "discard", "shop", "west", "--reason", "a forgotten tool")
    wait_for("writes in east", lambda: shop.client.side() == "east")
    shop.world.spawn("agent", "west")
    shop.await_page("no failover has accounted for their loss")
    shop.cluster.baton("service", "discard", "shop", "west", "--reason", "the same commits")


@group.trial(REWINDS)
def promoted_in_a_pause(shop: Shop) -> None:
    """The lease of east cannot run out, and its keeper would be opened again after the boot."""
    shop.manage()
    shop.cluster.lead_from("north")
    shop.cluster.baton("service", "pause", "shop")
    with shop.client.turn:
        shop.client.await_rows(shop.west)
        shop.world.power_off("east")
        shop.west.control("promote")
        shop.await_page("Baton opens no side until you choose")
    shop.boot("east")
    shop.east.control("start")
    wait_for("the fenced primary", lambda: "east is fenced" in shop.cluster.baton("service", "show", "shop"))
    assert not shop.client.side()
    shop.cluster.retry("service", "move", "shop", "--to", "west", "--accept-loss", "--yes", "--wait")
    shop.cluster.baton("service", "resume", "shop")
    shop.swap()


@group.trial(REWINDS)
def an_empty_cluster_in_the_place_of_the_replica(shop: Shop) -> None:
    """It looks like a promotion. A person who follows Baton's next step must not end up with the empty database."""
    shop.manage()
    wait_for("a keeper that has seen the replica", (ROOT / "keeper-west/shop.replica").exists)
    shop.cluster.baton("service", "pause", "shop")
    for server in (shop.east, shop.west):
        server.control("stop")
    shutil.rmtree(shop.west.data)
    shop.west.create("unix_socket_directories='@postgres'")
    shop.await_page("west has another database, which may be empty")
    assert "next: baton service move" not in shop.cluster.baton("service", "show", "shop")
    shop.west.stop()
    shutil.rmtree(shop.west.data)
    shop.cluster.baton("service", "discard", "shop", "west", "--reason", "it was empty")
    shop.cluster.baton("service", "resume", "shop")


@group.trial(REWINDS)
def a_new_keeper_in_a_pause(shop: Shop) -> None:
    """The keeper of the primary loses its journal. Only one command lets the clients in again, and `status` names it."""
    shop.manage()
    shop.cluster.baton("service", "pause", "shop")
    shop.world.kill("keeper", "east")
    shutil.rmtree(ROOT / "keeper-east")
    shop.world.spawn("keeper", "east")
    shop.await_page("has a new journal or name")
    assert "next: baton service set shop east active" in shop.cluster.baton("status")
    shop.cluster.baton("service", "set", "shop", "east", "active", "--reason", "its disk was replaced")
    shop.cluster.baton("service", "resume", "shop")


@group.trial(REWINDS)
def promoted_long_before_the_primary_crashes(shop: Shop) -> None:
    """East has served since, so Baton starts it again without a person."""
    shop.manage()
    wait_for("a keeper that has seen the replica", (ROOT / "keeper-west/shop.replica").exists)
    shop.world.kill("agent", "west")
    shop.west.control("promote")
    wait_for("the fence", lambda: "west closed" in shop.cluster.baton("service", "show", "shop"))
    wait_for("a missing agent", lambda: "west-1 in west does not answer" in shop.cluster.baton("service", "show", "shop"))
    shop.east.control("stop", "-m", "immediate")
    shop.client.await_writes()
    shop.world.spawn("agent", "west")
    shop.await_page("no failover has accounted for their loss")
    shop.cluster.baton("service", "discard", "shop", "west", "--reason", "a forgotten tool")


@group.trial(REWINDS)
def paused_after_the_keeper_has_died(shop: Shop) -> None:
    """The pause is refused, or comes after the lease has run out. Neither keeps west from taking over."""
    shop.manage()
    shop.world.kill("keeper", "east")
    with suppress(Failure):
        shop.cluster.baton("service", "pause", "shop")
    shop.cluster.baton("service", "resume", "shop")
    shop.swap()
    wait_for("the failover", lambda: shop.client.side() == "west")
    shop.world.spawn("keeper", "east")


@group.trial()
def subscription(shop: Shop) -> None:
    shop.manage()
    shop.east.sql("CREATE SUBSCRIPTION feed CONNECTION 'host=/nowhere' PUBLICATION feed WITH (connect = false); ALTER SUBSCRIPTION feed ENABLE")
    wait_for("a warning", lambda: "can lose rows of this server's subscriptions" in shop.cluster.baton("service", "show", "shop"))
    assert shop.show()["health"] == "degraded"
    shop.east.sql("ALTER SUBSCRIPTION feed DISABLE")


@group.trial(REWINDS)
def mistyped(shop: Shop) -> None:
    """A wrong directory of the primary moves nothing."""
    shop.manage()
    spec = managed_spec(shop.east, shop.west)
    spec["sides"][0]["with"]["data"] += "-typo"
    shop.cluster.apply("Service", "shop", **spec)
    shop.await_page("correct the value data")
    assert "shop-move" not in shop.cluster.baton("run", "list")
    shop.manage()


@group.trial(REWINDS)
def replaced_and_pruned(shop: Shop) -> None:
    """North replaces the copy, and takes over. At last the service leaves its set, and the keepers open their ports."""
    shop.manage()
    shop.west = shop.standby = Postgres("north")
    shop.cluster.start_keeper("north", "--protect shop=5432")
    shop.cluster.apply("Service", "shop", **managed_spec(shop.east, shop.west))
    shop.client = Client(shop.world, [shop.east, shop.west])
    shop.await_whole()
    shop.move()
    shop.move()
    folder = make_folder(ROOT / "files")
    (folder / "shop.yaml").write_text(shop.show()["source"])
    (folder / "other.yaml").write_text("{apiVersion: baton/v1, kind: Plan, metadata: {name: other}, spec: {steps: [{name: a, wait: 1s}]}}")
    shop.cluster.baton("apply", "--set", "all", "--adopt", folder)
    (folder / "shop.yaml").unlink()
    shop.cluster.baton("apply", "--set", "all", "--prune", folder)
    wait_for("the deletion", lambda: shop.cluster.baton("plan", "list", "-o", "name") == "other")
    assert "baton-lease" not in run(*inside("east"), "nft", "list", "tables")
    shop.manage()


@group.trial(REWINDS)
def converted(shop: Shop) -> None:
    shop.west.copy(shop.east.login())
    shop.cluster.register_kit("postgres", kit_values(shop.east, shop.west) | {"automatic": "true"}, without="drill")
    shop.cluster.await_ready("shop-move")
    shop.cluster.finish(shop.cluster.start("shop-move", "--mode", "graceful"))
    shop.swap()
    shop.cluster.await_ready("shop-move")
    shop.client.await_writes()
    errors = len(shop.client.errors)
    shop.manage()
    assert len(shop.client.errors) == errors, shop.client.errors
    shop.move()


@group.trial(f"{REWINDS}archive_mode=on\narchive_command='cp %p {ARCHIVE}/%f'")
def point_in_time(shop: Shop) -> None:
    """Follows `cluster/docs/on-call/point-in-time.md`."""
    shop.manage()
    backup = Postgres("north", shop.west.port).copy(shop.east.login())
    backup.control("stop")
    shop.east.sql("CREATE TABLE orders AS SELECT 'precious' AS item")
    with shop.client.turn:
        moment = shop.east.sql("SELECT now()")
        last = shop.east.sql("DROP TABLE orders; SELECT pg_walfile_name(pg_switch_wal())")
        wait_for("the bad write on the copy", lambda: not shop.west.sql("SELECT to_regclass('orders')") and (ARCHIVE / last).exists())
        shop.cluster.baton("service", "pause", "shop", "--reason", "restoring the orders")
        shop.west.control("stop")
        shutil.rmtree(shop.west.data)
        run("cp", "-a", backup.data, shop.west.data)
        settings = f"restore_command = 'cp {ARCHIVE}/%f %p'\nrecovery_target_time = '{moment}'\nrecovery_target_action = 'pause'\n"
        (shop.west.data / "postgresql.auto.conf").write_text(settings)
        shop.west.start()
        wait_for("the end of the replay", lambda: shop.west.sql("SELECT pg_is_wal_replay_paused()") == "t")
        preview = wait_for("a new `status`", lambda: shop.cluster.json("service", "move", "shop", "--to", "west", "--accept-loss", "--dry-run"))
        assert [(one["status"], one["run"]) for one in preview["moves"]] == [("planned", None)], preview
        shop.cluster.baton("service", "move", "shop", "--to", "west", "--accept-loss", "--wait")
        shop.cluster.baton("service", "resume", "shop")
    shop.swap()
    shop.await_whole()
    assert shop.east.sql("TABLE orders") == "precious"
    shop.move()


@group.trial(REWINDS + "wal_level=logical")
def slots(shop: Shop) -> None:
    """A further standby follows each primary, and a logical slot holds up a planned move."""
    north = Postgres("north").copy(shop.east.login("north"), "", "-C", "-S", "north")
    shop.west.copy(shop.east.login("west"), "", "-C", "-S", "west")
    shop.east.sql("SELECT pg_create_logical_replication_slot('feed', 'test_decoding')")
    standbys = f"{north.host}:{north.port}"
    shop.manage(standbys=standbys)
    shop.cluster.baton("service", "move", "shop", "--to", "west", "--wait", check=False)
    assert "the logical slots feed" in str(shop.cluster.show("shop-move-1"))
    shop.manage(standbys=standbys, **{"lose-slots": True})
    for _ in range(2):
        shop.move()
        shop.client.await_rows(north)
        assert "north" in shop.primary.sql("SELECT application_name FROM pg_stat_replication")


@group.trial(REWINDS + "max_replication_slots=1")
def one_slot(shop: Shop) -> None:
    """The old primary needs the only slot, which has held its log until then."""
    shop.west.copy(shop.east.login("west"), "", "-C", "-S", "west")
    shop.manage(accept=["max_replication_slots"])
    shop.move()
    assert shop.primary.sql("SELECT active AND NOT temporary FROM pg_replication_slots") == "t"


FAILOVER_SLOTS = "wal_level=logical\nhot_standby_feedback=on\nsync_replication_slots=on\nsynchronized_standby_slots=standby"


@group.trial(REWINDS + FAILOVER_SLOTS, None, NEWEST_BIN, needs=(f"{NEWEST_BIN}/postgres",))
def newest_settings(shop: Shop) -> None:
    """Each primary gets the slot for which its subscribers wait, also after that has timed out."""

    def await_slot() -> None:
        wait_for("the slot", lambda: shop.primary.sql("SELECT slot_name FROM pg_replication_slots WHERE active") == "standby")

    shop.manage(bin=str(NEWEST_BIN))
    await_slot()
    shop.move()
    await_slot()
    shop.west.set("idle_replication_slot_timeout", "1s")
    shop.world.power_off("east")
    shop.west.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    wait_for("the timeout", lambda: shop.west.sql("CHECKPOINT; SELECT invalidation_reason FROM pg_replication_slots"))
    shop.west.set("idle_replication_slot_timeout", "0")
    shop.boot("east")
    await_slot()
    shop.manage(bin=str(NEWEST_BIN), synchronous=True)
    with open(shop.east.data / "postgresql.conf", "a") as file:
        file.write("allow_alter_system=off\n")
    shop.east.control("reload")
    wait_for("a no", lambda: "allow_alter_system" in shop.cluster.baton("ready", "shop-move", check=False))


@group.trial(REWINDS, "500m")
def volume_is_detached(shop: Shop) -> None:
    shop.manage()
    with shop.client.turn:
        shop.client.await_rows(shop.west)
        with frozen(shop.world.processes["agent", "east"].pid):
            shop.east.kill()
            run("umount", "--lazy", ROOT / "disk")
    shop.swap()


@group.trial(REWINDS)
def backend_outlives_its_server(shop: Shop) -> None:
    """The server cannot start while that process has its memory."""
    shop.manage()
    with frozen(shop.east.process("checkpointer")):
        with shop.client.turn:
            shop.client.await_rows(shop.west)
            os.kill(shop.east.pids()[0], signal.SIGKILL)
        wait_for("the failover", lambda: shop.client.side() == "west")
    shop.swap()


@group.trial(REWINDS + "statement_timeout=100")
def short_statement_timeout(shop: Shop) -> None:
    shop.manage()
    shop.move()
    with shop.client.turn:
        shop.client.await_rows(shop.east)
        shop.world.power_off("west")
    shop.swap()
    wait_for("the failover", lambda: shop.client.side() == "east")
    shop.boot("west")


@group.trial()
def idle_cost(shop: Shop) -> None:
    """Prints the processor time of a host's agent and keeper with their children, and of the server's."""

    def used(server: Postgres) -> dict[str, float]:
        pids = {role: shop.world.processes[role, server.region].pid for role in ("agent", "keeper")} | {"server": server.pids()[0]}
        return {name: cpu_seconds(pid) for name, pid in pids.items()} | {"supervisors": sum(map(cpu_seconds, find_pids("--parent", pids["agent"])))}

    shop.manage()
    with shop.client.turn:
        time.sleep(12)
        before = [used(shop.east), used(shop.west)]
        time.sleep(60)
        for server, earlier in zip((shop.east, shop.west), before):
            shares = {name: round((now - earlier[name]) / 0.6, 2) for name, now in used(server).items()}
            print(f"{server.region} uses {sum(shares.values()):.1f} % of a core: {shares}")


tutorials = Group("tutorial", ["curl"], lambda world: world)


def follow_guide(page: str, folder: str) -> str:
    """Runs the commands of a page in one shell, and returns their output."""
    blocks = re.findall(r"(?ms)^```sh\n(.*?)^```", (PROJECT / "cluster/docs" / page).read_text())
    script = "".join(blocks).replace(f"/tmp/{folder}", f"{ROOT}/{folder}")
    assert len(script.split("END")[1].strip("'\n").splitlines()) <= 15
    environment = os.environ | {"HOME": str(ROOT), "XDG_CONFIG_HOME": str(ROOT / "config")}
    with open(ROOT / "terminal.log", "w") as terminal:
        command = [*inside("east"), "timeout", "--foreground", "300", "bash", "-exc", script]
        done = subprocess.run(command, cwd=PROJECT, env=environment, stdout=terminal, stderr=terminal, start_new_session=True)
    printed = (ROOT / "terminal.log").read_text()
    assert done.returncode == 0, f"exit code {done.returncode} after {printed.splitlines()[-6:]}\n{printed[-3000:]}"
    assert "baton-lease" not in run(*inside("east"), "nft", "list", "tables")
    assert not find_processes("keeper")
    return printed


@tutorials.trial(suite=Suite.TEST)
def own_service(world: World) -> None:
    printed = follow_guide("databases/own-service.md", "notes")
    assert all(text in printed for text in ("notes-start-1", "\neast is fenced\n", "\nfirst\nsecond\nthird\n")), printed


@tutorials.trial(suite=Suite.TEST, needs=("/usr/lib/postgresql/15/bin/initdb",))
def postgres(world: World) -> None:
    printed = follow_guide("start/tutorial.md", "shop")
    expected = ("\nshop is serving\n", "\neast is fenced\n", "\nshop is degraded\n", " first\n second\n(2 rows)", "writes of the canary are missing")
    assert all(text in printed for text in expected), printed


group.trials |= tutorials.trials


@group.trial(REWINDS)
def deletion_that_waits(shop: Shop) -> None:
    """Baton goes on recovering the service, and the same file takes the deletion back."""
    shop.manage(synchronous=True)
    source = shop.show()["source"]
    shop.world.power_off("west")
    assert "has not finished" in shop.cluster.retry("service", "delete", "shop")
    shop.client.await_writes()
    shop.cluster.baton("apply", "-", text=source)
    shop.boot("west")
    shop.cluster.retry("status", "--strict")
    shop.world.kill("keeper", "west")
    deletion = wait_for("the deletion", lambda: [done for done in [attempt(*shop.cluster.command, "service", "delete", "shop")] if not done.returncode])[0]
    assert "has not finished" in deletion.stdout and "next: baton service set shop west inactive" in deletion.stderr, deletion
    shop.east.kill()
    shop.client.await_writes()
    shop.cluster.baton("apply", "-", text=source)
    shop.world.spawn("keeper", "west")

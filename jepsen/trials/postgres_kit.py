"""Moves a primary there and back with the kit `postgres` while a client writes, once for each setup.

In the end the client works and misses no row. A setup that the kit refuses must be refused while the client still works.
"""

import shutil
import signal
import subprocess
import time
from functools import partial
from pathlib import Path

from lab.client import Client
from lab.cluster import Cluster
from lab.postgres import AS_POSTGRES, BIN, NEEDS, TABLE, Postgres, kit_values, make_folder
from lab.system import Json, edit, find_pids, run, send, wait_for
from lab.world import ROOT, World, frozen, mount_disk
from trials.trial import Group, Suite

REWINDS = "wal_log_hints=on\nwal_keep_size=128MB\n"
HANGS = "archive_mode=on\narchive_command='sleep 900'"
NAMED = "synchronous_standby_names='FIRST 1 (db1, db2)'"


class Shop:
    """A pair of servers under the kit, and its client."""

    def __init__(self, world: World, settings: str = "") -> None:
        self.world, self.cluster = world, Cluster(world)
        self.east = self.primary = Postgres("east").create(settings)
        self.east.sql(TABLE)

    def open(self, values: Json | None = None, name: str = "west", flags: tuple[str, ...] = ()) -> None:
        # A rebuild must keep the other port.
        self.west = self.standby = Postgres("west", 5433).copy(self.east.login(name), "", *flags)
        self.cluster.register_kit("postgres", kit_values(self.east, self.west) | (values or {}))
        self.client = Client(self.world, [self.east, self.west])
        self.check_client()
        self.cluster.await_ready("shop-move")

    def spawn(self, server: Postgres, program: str, *words: str) -> subprocess.Popen[bytes]:
        return self.world.spawn(program, "outside", BIN / program, "-d", f"{server.login()} dbname=postgres", *words)

    def register_step(self, template: str, values: Json) -> None:
        """Registers a plan that has the name of its only step's template."""
        self.cluster.apply("Plan", template, onFailure="stop", steps=[{"name": "only", "region": "east", "uses": template, "with": values}])

    def check_client(self) -> None:
        self.client.await_writes()
        assert not self.client.lost(self.primary), self.client.lost(self.primary)

    def refuses(self, why: str, *words: str) -> str:
        name = self.cluster.start(*(words or ("shop-move", "--mode", "graceful")))
        self.cluster.baton("run", "wait", name, check=False)
        shown = self.cluster.show(name)
        assert shown["status"] != "succeeded" and why in str(shown), self.cluster.baton("run", "show", name)
        self.check_client()
        return name

    def moved(self, name: str) -> dict[str, Json]:
        steps = self.cluster.finish(name)
        self.primary, self.standby = self.standby, self.primary
        self.check_client()
        return steps

    def move(self, *words: str) -> dict[str, Json]:
        steps = self.moved(self.cluster.start("shop-move", "--mode", "graceful", *words))
        assert steps["follow"]["outputs"].get("how") == "follow", steps["follow"]
        self.client.await_rows(self.standby)
        return steps

    def crash(self) -> None:
        """The primary dies with a write that only it has."""
        with self.client.turn:
            self.client.await_rows(self.standby)
            self.standby.stop()
            self.primary.sql("SET synchronous_commit = local; CREATE TABLE unsent AS SELECT 'only here'")
            self.primary.stop()
            self.standby.start()

    def fail_over(self) -> None:
        self.crash()
        self.moved(self.cluster.start("shop-move"))

    def rebuild(self, *words: str) -> Json:
        outputs: Json = self.cluster.finish(self.cluster.start("shop-rebuild", *words))["rebuild"]["outputs"]
        self.check_client()
        self.client.await_rows(self.standby)
        return outputs

    def follower(self) -> str:
        return self.primary.sql("SELECT usename, application_name, sync_state FROM pg_stat_replication")

    def move_home(self) -> None:
        """Each trial ends with the primary in west."""
        began = time.monotonic()
        self.move()
        assert self.primary is self.east
        print(f"the move back interrupted writes for {max(self.client.gaps(began)):.1f} s")


group = Group("postgres-kit", NEEDS, Shop, Shop.move_home)


@group.trial()
def plain(shop: Shop) -> None:
    shop.open()
    shop.spawn(shop.east, "psql", "-c", "BEGIN; INSERT INTO writes VALUES ('other'); SELECT pg_sleep(900)")
    shop.east.sql("CREATE TABLE burst (id int);" + "INSERT INTO burst VALUES (1); SELECT pg_switch_wal();" * 4)
    shop.move()
    assert shop.rebuild()["how"] == "follow"


@group.trial(NAMED)
def synchronous(shop: Shop) -> None:
    shop.open(name="db2")
    shop.move()
    assert shop.follower() == "postgres|db1|sync", shop.follower()


@group.trial(REWINDS + NAMED, suite=Suite.CI)
def synchronous_crash(shop: Shop) -> None:
    shop.open({"rpo": "2m"}, name="db2")
    shop.fail_over()
    outputs = shop.rebuild()
    assert outputs["how"] == "rewind" and run("grep", "-rl", "only here", outputs["saved"]), shop.cluster.baton("run", "logs", "shop-rebuild-1", "rebuild")
    assert shop.follower() == "postgres|db1|sync", shop.follower()


@group.trial(NAMED)
def never_alone(shop: Shop) -> None:
    shop.open({"commit-alone": "false"}, name="db2")
    shop.crash()
    name = shop.cluster.start("shop-move")
    wait_for("the write check fails", lambda: shop.cluster.show(name)["status"] == "failed")
    shop.primary, shop.standby = shop.west, shop.east
    shop.rebuild()
    shop.cluster.baton("run", "retry", name)
    shop.cluster.finish(name)


@group.trial()
def own_role(shop: Shop) -> None:
    shop.east.sql("CREATE ROLE copier LOGIN REPLICATION PASSWORD 'it''s a \\ test'")
    rules = shop.east.data / "pg_hba.conf"
    rules.write_text("host replication copier all scram-sha-256\n" + rules.read_text())
    shop.east.sql("SELECT pg_reload_conf()")
    shop.open()
    shop.west.set("primary_conninfo", f"postgresql://copier:it%27s%20a%20%5C%20test@{shop.east.host}:{shop.east.port}?application_name=b")
    wait_for("the new role", lambda: shop.follower() == "copier|b|async")
    for name in ("east", "b", "east"):
        shop.move()
        assert shop.follower() == f"copier|{name}|async", shop.follower()


@group.trial(HANGS)
def hanging_archive(shop: Shop) -> None:
    shop.open()
    waiting = shop.east.sql("INSERT INTO writes VALUES ('other'); SELECT pg_walfile_name(pg_switch_wal());" * 2).split()
    steps = shop.move()
    assert all(Path(steps["follow"]["outputs"]["saved"], "unarchived", name).exists() for name in waiting)
    assert steps["check-archive"]["status"] == "failed"


@group.trial(HANGS)
def undone(shop: Shop) -> None:
    """A move is undone after the stop, while the archiver lives on."""
    shop.open()
    plan = (ROOT / "shop/move.yaml").read_text()
    shop.cluster.register("Plan", edit(plan, {"<= 0.0": "< 0.0"}))
    name = shop.cluster.start("shop-move", "--mode", "graceful")
    wait_for("the gate", lambda: "accept-loss needs a decision" in shop.cluster.baton("run", "show", name))
    shop.cluster.baton("run", "cancel", name, "--undo")
    wait_for("the undo", lambda: shop.cluster.show(name)["ended_at"])
    shop.check_client()
    assert shop.east.sql("SHOW wal_keep_size") == "0"
    shop.cluster.register("Plan", plan)
    shop.client.await_rows(shop.west)
    shop.move()


@group.trial("wal_level=logical\nwal_sender_timeout=0")
def logical_consumer(shop: Shop) -> None:
    shop.open()
    shop.east.sql("SELECT pg_create_logical_replication_slot('feed', 'test_decoding')")
    consumer = shop.spawn(shop.east, "pg_recvlogical", "--slot=feed", "--start", "--file=-")
    wait_for("the consumer", lambda: shop.east.sql("SELECT 1 FROM pg_replication_slots WHERE active"))
    consumer.send_signal(signal.SIGSTOP)
    shop.refuses("the logical slots feed")
    shop.move("--param", "lose-slots=true")


@group.trial("max_standby_streaming_delay=-1")
def long_report(shop: Shop) -> None:
    shop.east.sql("CREATE TABLE sales ()")
    shop.open({"rpo": "5m"})
    shop.spawn(shop.west, "psql", "-c", "BEGIN; TABLE sales; SELECT pg_sleep(900)")
    wait_for("the report", lambda: shop.west.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
    shop.east.sql("DROP TABLE sales")
    shop.refuses("replay is more than")
    shop.moved(shop.cluster.start("shop-move"))
    assert shop.rebuild()["how"] == "follow"


@group.trial()
def low_limit(shop: Shop) -> None:
    shop.open()
    shop.east.set("max_connections", "120")
    shop.east.control("restart")
    wait_for("the pause", lambda: shop.west.sql("SELECT pg_is_wal_replay_paused()") == "t")
    assert "max_connections is 100" in shop.cluster.baton("ready", "shop-move")
    shop.rebuild()
    shop.cluster.await_ready("shop-move")
    shop.move()


@group.trial()
def slots(shop: Shop) -> None:
    shop.open(flags=("-C", "-S", "west"))
    north = Postgres("north").copy(shop.east.login("north"), "", "-C", "-S", "north")
    for _ in range(3):
        shop.move()
        shop.client.await_rows(north)
        for server in (shop.east, shop.west):
            assert not server.sql("SELECT slot_name FROM pg_replication_slots WHERE NOT active")


@group.trial(REWINDS)
def further_standbys(shop: Shop) -> None:
    """They follow each new primary directly, and leave no slot behind."""
    north = Postgres("north").copy(shop.east.login("north"), "", "-C", "-S", "north")
    south = Postgres("north", 5434).copy(shop.east.login("south"))
    south.set("primary_conninfo", f"postgresql://postgres@{shop.east.host}:{shop.east.port}?application_name=south")
    shop.open({"standbys": f"{north.host}:{north.port},{south.host}:{south.port}"})

    def check_followers() -> None:
        for name, server in (("north", north), ("south", south)):
            shop.client.await_rows(server)
            assert name in shop.follower(), shop.follower()

    with shop.client.turn:
        shop.client.await_rows(shop.west)
        shop.east.stop()
    shop.moved(shop.cluster.start("shop-move"))
    check_followers()
    for change in (shop.rebuild, shop.move, shop.move):
        change()
        check_followers()
        assert not shop.standby.sql("TABLE pg_replication_slots")


@group.trial()
def volumes(shop: Shop) -> None:
    """A tablespace and a linked log, and at first a file that no copy can read."""
    east, west, log = (make_folder(ROOT / name) for name in ("east tables", "west tables", "west-log"))
    shop.east.sql(f"CREATE TABLESPACE big LOCATION '{east}'; ALTER TABLE writes SET TABLESPACE big")
    shop.open(flags=("-T", f"{east}={west}", "--waldir", str(log)))
    shop.cluster.baton("drill", "run", "shop-drill")
    shop.move()
    shop.cluster.await_ready("shop-move")
    shop.fail_over()
    (shop.east.data / "of-root").touch(0o600)
    before = set(west.rglob("*"))
    name = shop.refuses("has replaced nothing", "shop-rebuild")
    assert set(west.rglob("*")) == before and (shop.west.data / "global/pg_control").exists()
    (shop.east.data / "of-root").unlink()
    shop.cluster.baton("run", "retry", name, "rebuild")
    assert shop.cluster.finish(name)["rebuild"]["outputs"]["how"] == "copy"
    assert [link.readlink() for link in (shop.west.data / "pg_wal", *shop.west.data.glob("pg_tblspc/*"))] == [log, west]
    assert not list(ROOT.glob("*/baton.*"))
    shop.move()


@group.trial()
def small_disk(shop: Shop) -> None:
    shop.open()
    shop.fail_over()
    data, aside = shop.east.data, ROOT / "aside"
    data.rename(aside)
    mount_disk(data, "160m")
    run("cp", "-aT", aside, data)
    # Without its log, the old primary cannot be rewound, even if it has checksums.
    for segment in data.glob("pg_wal/0*"):
        segment.unlink()
    run("fallocate", "-l", shutil.disk_usage(data).free - 2**20, data / "base/old")
    shop.cluster.baton("run", "cancel", shop.refuses("delete=first", "shop-rebuild"))
    assert shop.rebuild("--param", "delete=first")["how"] == "copy"


@group.trial()
def dead_database(shop: Shop) -> None:
    """The kit offers the move, and a person answers later than the objective allows."""
    shop.open({"rpo": "15s"})
    shop.crash()
    shop.cluster.retry("run", "show", "shop-move-1")
    wait_for("a long downtime", lambda: (shop.cluster.copy("shop")["loss_ms"] or 0) > 15_000)
    shop.cluster.baton("run", "resume", "shop-move-1")
    shop.moved("shop-move-1")
    shop.rebuild()


@group.trial(REWINDS)
def late_fence(shop: Shop) -> None:
    """East falls silent, is fenced later than the objective allows, and returns with its primary."""
    shop.open({"rpo": "10s"})
    shop.world.freeze("east", "coordinator", "agent")
    shop.crash()
    shop.cluster.retry("run", "resume", "shop-move-1")
    wait_for("the question", lambda: "If east has kept writing" in shop.cluster.baton("run", "show", "shop-move-1"))
    shop.cluster.baton("run", "done", "shop-move-1", "confirm-fenced", "--evidence", "it is off", "--accept-loss")
    assert "overridden" in shop.moved("shop-move-1")["accept-loss"]["reason"]
    with shop.client.turn:
        shop.east.start()
        shop.world.thaw("east")
        wait_for("the old primary is stopped", lambda: shop.cluster.finish("shop-stop-1"))
    shop.check_client()
    shop.rebuild()


@group.trial(REWINDS + NAMED)
def blocked_clients(shop: Shop) -> None:
    """The primary runs, but its clients wait. Baton says why, calls a person, and moves nothing."""
    shop.open({"rpo": "5m"}, name="db2")
    pages = ROOT / "pages"
    shop.cluster.apply("Notification", "oncall", on=["needs_person"], command=f'echo "$BATON_PARAM_REASON" >> {pages}')
    await_problem = partial(shop.cluster.await_problem, "shop")

    shop.west.stop()
    await_problem("synchronous standby")
    wait_for("the page", lambda: pages.exists() and "synchronous standby" in pages.read_text())
    shop.west.start()
    await_problem("synchronous standby", False)

    postmaster = shop.east.pids()[0]
    with frozen(postmaster):
        await_problem("does not answer at")
    await_problem("does not answer at", False)

    shop.spawn(shop.east, "psql", "-c", "SELECT pg_sleep(900)")
    wait_for("the session", lambda: shop.east.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
    send([postmaster], signal.SIGTERM)
    await_problem("smart shutdown")
    assert "shop-move" not in shop.cluster.baton("run", "list")
    shop.moved(shop.cluster.start("shop-move"))
    shop.rebuild()


@group.trial()
def container(shop: Shop) -> None:
    """The primary's process id is that of another namespace, so nothing here can stop it."""
    shop.open()
    with shop.client.turn:
        shop.east.control("stop")
        server = shop.world.spawn("container", "east", "unshare", "-pf", "--mount-proc", *AS_POSTGRES, BIN / "postgres", "-D", shop.east.data)
    shop.check_client()
    assert "in a container" in shop.cluster.baton("ready", "shop-move", "--if-lost", "none")
    for template in ("postgres-stop", "postgres-fence"):
        shop.register_step(template, {"data": str(shop.east.data), "bin": str(BIN)})
        shop.refuses("runs in a container", template)
    with shop.client.turn:
        send(find_pids("--parent", server.pid), signal.SIGINT)
        server.wait()
        shop.east.start()
    shop.check_client()
    shop.client.await_rows(shop.west)
    shop.cluster.await_ready("shop-move")
    shop.move()


@group.trial()
def subscription(shop: Shop) -> None:
    """With a lease, a subscription makes a plan not ready, and holds up no run."""
    shop.open()
    shop.east.sql("CREATE SUBSCRIPTION feed CONNECTION 'host=/nowhere' PUBLICATION feed WITH (connect = false); ALTER SUBSCRIPTION feed ENABLE")
    wait_for("the standby", lambda: shop.west.sql("SELECT 1 FROM pg_subscription WHERE subenabled"))
    primary = {f"primary-{key}": value for key, value in shop.east.address().items()}
    shop.register_step("postgres-prepare", {**shop.west.address(), **primary, "data": str(shop.west.data), "bin": str(BIN), "has-keeper": True})
    assert "consuming the subscriptions feed" in shop.cluster.baton("ready", "postgres-prepare")
    shop.cluster.finish(shop.cluster.start("postgres-prepare"))
    shop.move()

"""Managed PostgreSQL as people run it: secured, backed up, subscribed to, large, and upgraded."""

import re
import time
from pathlib import Path

from lab.certificates import AUTHORITY, issue
from lab.client import Client
from lab.postgres import AS_POSTGRES, BIN, NEEDS, NEWEST_BIN, OLDEST_BIN, TABLE, Postgres, make_folder, managed_spec
from lab.system import attempt, run, wait_for
from lab.world import ADDRESS, ROOT, frozen, inside
from trials.clients import await_canaries, running
from trials.managed import ARCHIVE, FAILOVER_SLOTS, PAGES, REWINDS, Shop
from trials.settings import require_classed
from trials.trial import Group, Suite

NEWEST = (f"{NEWEST_BIN}/postgres",)
BACKUPS = ROOT / "pgbackrest.conf"
# With a fill factor of 10, each unit has 135 MB, and is quick to make.
LARGE_SCALE = 40

group = Group("postgres", NEEDS, Shop, Shop.await_whole)


def follow_log(shop: Shop, number: int) -> str:
    done = attempt(*shop.cluster.command, "run", "logs", f"shop-follow-{number}", "follow")
    return done.stdout + done.stderr


def lose_idle_primary(shop: Shop) -> None:
    """Its copy has all rows, but not all of its log, so it will need a rebuild."""
    with shop.client.turn:
        shop.client.await_rows(shop.standby)
        shop.world.stall(shop.primary.region, shop.primary.port, {shop.standby.region})
        shop.primary.sql("SELECT pg_create_restore_point('unsent'); CHECKPOINT")
        shop.world.power_off(shop.primary.region)
    shop.world.unstall()
    shop.swap()
    wait_for("the failover", lambda: shop.client.side() == shop.primary.region)


@group.trial(REWINDS, suite=Suite.CI)
def secured(shop: Shop) -> None:
    """Agents need TLS and passwords, north may not log in as the superuser, and each server has its own key."""
    shop.east.sql(r"ALTER ROLE postgres PASSWORD 'it''s a:\secret'; CREATE ROLE canary LOGIN PASSWORD 'plain'; CREATE DATABASE baton OWNER canary")
    (ROOT / "secret").write_text(r"it's a:\secret")
    (ROOT / "plain").write_text("plain")
    shop.west.copy(shop.east.login())
    rules = ["local all postgres peer", "hostssl baton canary all scram-sha-256"]
    rules += [f"hostssl all,replication postgres {ADDRESS[region]}/32 scram-sha-256" for region in ("east", "west")]
    rules += [f"host all all {ADDRESS[region]}/32 reject" for region in ("east", "west", "north")] + ["host all all all trust"]
    keys = {}
    for server in (shop.east, shop.west):
        _, key = issue(make_folder(server.data / "tls") / "own", server.host, "postgres")
        keys[key] = key.read_text()
        (server.data / "pg_hba.conf").write_text("\n".join(rules))
        server.control("stop")
        server.configure("ssl=on\nssl_cert_file='tls/own.crt'\nssl_key_file='tls/own.key'")
    logins = {"password": f"file:{ROOT}/secret", "client-user": "canary", "client-password": f"file:{ROOT}/plain", "database": "baton"}
    shop.manage(**logins)
    await_canaries(shop)
    assert "replicates as the superuser" in follow_log(shop, 1)
    shop.manage(tls=str(AUTHORITY), **logins)
    shop.east.sql("CREATE UNLOGGED TABLE sessions ()")
    assert "unlogged tables postgres.public.sessions" in refused_move(shop)
    shop.manage(tls=str(AUTHORITY), accept=["unlogged-tables:postgres.public.sessions"], **logins)
    shop.move()
    await_canaries(shop)
    lose_idle_primary(shop)
    shop.boot("west")
    shop.await_whole()
    assert all(path.read_text() == text for path, text in keys.items())
    assert "secret" not in shop.west.sql("SHOW primary_conninfo")


def refused_move(shop: Shop) -> str:
    """The run of a planned move that must fail."""
    shop.client.await_writes()
    shop.client.await_rows(shop.standby)
    name = shop.cluster.json("service", "move", "shop", "--to", shop.standby.region)["moves"][0]["run"]
    assert attempt(*shop.cluster.command, "run", "wait", name).returncode
    return str(shop.cluster.show(name))


@group.trial(f"archive_mode=on\narchive_command='pgbackrest --config={BACKUPS} --stanza=shop --pg1-path=$PWD archive-push %p'", needs=("pgbackrest",))
def from_a_backup(shop: Shop) -> None:
    """The primary has removed the log since the backup, so that comes from the archive."""
    folder = make_folder(ROOT / "backups")
    shop.east.control("stop")
    shop.east.configure(f"unix_socket_directories='{folder}'")
    places = "".join(f"{name}-path={make_folder(folder / name)}\n" for name in ("repo1", "lock", "log", "spool"))
    BACKUPS.write_text(f"[global]\n{places}start-fast=y\ncompress-type=none\n[shop]\npg1-path={shop.east.data}\npg1-socket-path={folder}\n")
    for verb in ("stanza-create", "backup"):
        run(*inside("east"), *AS_POSTGRES, "pgbackrest", f"--config={BACKUPS}", "--stanza=shop", verb)
    shop.east.sql("SELECT txid_current(), pg_switch_wal(); CHECKPOINT;" * 4)
    shop.manage(**{"pgbackrest": "shop", "pgbackrest-config": str(BACKUPS)})
    log = follow_log(shop, 1)
    assert "restoring the backup" in log and "copying the primary" not in log and "shop-follow-2" not in shop.cluster.runs(), log
    shop.move()


@group.trial(REWINDS + FAILOVER_SLOTS, None, NEWEST_BIN, needs=NEWEST)
def subscriber(shop: Shop) -> None:
    """It gets all rows through a failover, also while the old primary stays away, and through the move back."""

    def await_slot() -> None:
        lasting = "SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary"
        wait_for("the slot on the replica", lambda: shop.primary.sql("SELECT pg_log_standby_snapshot()") and shop.standby.sql(lasting), interval_s=1)

    shop.manage(bin=str(NEWEST_BIN))
    shop.east.sql("CREATE PUBLICATION feed FOR TABLE writes")
    reader = Postgres("north", programs=NEWEST_BIN).create("wal_receiver_timeout=5s")
    both = f"host={shop.east.host},{shop.west.host} port=5432,5433 user=postgres target_session_attrs=read-write tcp_user_timeout=2000"
    reader.sql(f"CREATE TABLE writes (name text); CREATE SUBSCRIPTION feed CONNECTION '{both}' PUBLICATION feed WITH (failover)")
    shop.client.await_rows(reader)
    await_slot()
    lose_idle_primary(shop)
    shop.client.await_rows(reader)
    shop.boot("east")
    shop.await_whole()
    assert shop.west.sql("SHOW synchronized_standby_slots") == "standby"
    await_slot()
    shop.move()
    shop.client.await_rows(reader)
    assert reader.sql("SELECT count(*) - count(DISTINCT name) FROM writes") == "0"


@group.trial("", None, OLDEST_BIN, needs=(*NEWEST, f"{OLDEST_BIN}/initdb"))
def major_upgrade(shop: Shop) -> None:
    """Follows the steps of `cluster/docs/operate/routine.md` from PostgreSQL 15 to 18."""
    shop.manage(bin=str(OLDEST_BIN))
    folder = make_folder(ROOT / "new")
    east, west = (Postgres(old.region, old.port, folder, NEWEST_BIN) for old in (shop.east, shop.west))
    shop.cluster.baton("service", "pause", "shop")
    with shop.client.turn:
        for old in (shop.east, shop.west):
            old.control("stop")
        east.create("unix_socket_directories='@postgres'", "--no-data-checksums").control("stop")
        run(*inside("east"), *AS_POSTGRES, "env", "-C", folder, NEWEST_BIN / "pg_upgrade", "-N", "-b", OLDEST_BIN, "-d", shop.east.data, "-D", east.data)
        east.start()
    shop.cluster.apply("Service", "shop", **managed_spec(east, west, bin=str(NEWEST_BIN)))
    shop.cluster.baton("service", "resume", "shop", check=False)
    shop.await_page("has another database")
    shop.client.await_writes()
    shop.cluster.baton("service", "set", "shop", "east", "active", "--reason", "upgraded")
    shop.cluster.baton("service", "resume", "shop")
    shop.await_whole()
    assert "shop-move-1" not in shop.cluster.runs()


@group.trial(REWINDS)
def stuck_promotion(shop: Shop) -> None:
    """The replay of the first copy is frozen, so the second one takes over."""
    north = Postgres("north")
    shop.cluster.start_keeper("north", "--protect shop=5432")
    shop.cluster.apply("Service", "shop", **managed_spec(shop.east, shop.west, north))
    shop.await_whole()
    with shop.client.turn, frozen(shop.west.process("startup")):
        shop.client.await_rows(north)
        shop.world.cut("east")
        shop.await_page("has made no progress in west")
        wait_for("the other copy", lambda: not north.is_standby())
    assert not shop.client.lost(north)
    shop.primary, shop.client = north, Client(shop.world, [north])
    shop.world.heal("east")


@group.trial(REWINDS)
def stuck_promotion_of_the_only_replica(shop: Shop) -> None:
    """The old primary boots while the replay of its successor is frozen, and serves again."""
    shop.manage()
    shop.cluster.lead_from("north")
    with frozen(shop.west.process("startup")):
        shop.world.power_off("east")
        shop.await_page("has made no progress in west")
        shop.boot("east")
        wait_for("writes in east", lambda: shop.client.side() == "east")


@group.trial(REWINDS)
def started_during_its_rebuild(shop: Shop) -> None:
    """A supervisor starts the old primary whenever that is incomplete."""
    shop.manage()
    lose_idle_primary(shop)
    data = shop.east.data
    shop.boot("east")
    loop = f"while sleep 0.02; do [ -e {data}/global/pg_control ] || {BIN}/postgres -D {data}; done 2>> {shop.east.log}"
    with running("east", *AS_POSTGRES, "sh", "-c", loop):
        shop.await_whole()
    assert "could not find the database system" in shop.east.log.read_text()


@group.trial()
def settings_in_another_directory(shop: Shop) -> None:
    """`-D` names a directory of settings. The files in the data directory would let no client in."""
    shop.west.copy(shop.east.login("west"))
    for server in (shop.east, shop.west):
        server.control("stop")
        folder = make_folder(ROOT / f"settings-{server.region}")
        for name in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf"):
            (server.data / name).rename(folder / name)
            run(*AS_POSTGRES, "touch", server.data / name)
        with open(folder / "postgresql.conf", "a") as file:
            file.write(f"data_directory = '{server.data}'\n")
        server.run("pg_ctl", "start", "-D", folder, "-l", server.log)
    shop.manage()
    lose_idle_primary(shop)
    shop.boot("east")
    shop.await_whole()
    shop.move()
    for server in (shop.east, shop.west):
        assert server.sql("SHOW hba_file") == f"{ROOT}/settings-{server.region}/pg_hba.conf"


@group.trial()
def old_content_lasts_through_a_copy(shop: Shop) -> None:
    """A person edits the old primary during its copy, which is then interrupted."""
    shop.manage(**{"copy-rate": "2MB"})
    lose_idle_primary(shop)
    run(*AS_POSTGRES, "touch", make_folder(shop.east.data / "pg_log") / "crash")
    shop.boot("east")
    wait_for("the copy", (shop.east.data / "baton.new").exists)
    run(*AS_POSTGRES, "touch", shop.east.data / "renewed.crt")
    shop.cluster.baton("automation", "off", "--reason", "too slow")
    shop.cluster.baton("run", "cancel", "shop-follow-2", "--reason", "too slow")
    wait_for("the old data", lambda: (side := shop.show()["sides"][0])["role"] == "stopped" and side["position"])
    shop.cluster.baton("automation", "on")
    shop.await_whole()
    assert (shop.east.data / "renewed.crt").exists() and (shop.east.data / "pg_log/crash").exists()


@group.trial(f"{REWINDS}restore_command='cp {ARCHIVE}/%f %p'")
def test_restore_in_the_archive(shop: Shop) -> None:
    (ARCHIVE / "00000002.history").write_text("1\t0/1000000\ta test\n")
    shop.manage()
    shop.west.control("stop")
    shop.await_whole()
    shop.move()


@group.trial(f"{REWINDS}archive_mode=on\narchive_command='test ! -f {ARCHIVE}/%f && cp %p {ARCHIVE}/%f'\nrestore_command='cp {ARCHIVE}/%f %p'")
def short_file_in_the_archive(shop: Shop) -> None:
    """The primary dies while it archives the segment with its last record."""
    shop.manage()
    with shop.client.turn:
        shop.client.await_rows(shop.west)
        with frozen(shop.east.process("archiver"), shop.east.process("walsender")):
            name = shop.east.sql("SELECT pg_walfile_name(pg_switch_wal())")
            run(*AS_POSTGRES, "dd", f"if={shop.east.data}/pg_wal/{name}", f"of={ARCHIVE / name}", "bs=4M", "count=1")
            shop.world.power_off("east")
    shop.swap()
    wait_for("the failover", lambda: shop.client.side() == "west")
    assert "shop-move-2" not in shop.cluster.runs()
    shop.boot("east")
    shop.await_whole()
    wait_for("the gap", lambda: "the archive lacks the log" in shop.cluster.baton("status"))
    shop.move()
    name = shop.east.sql("SELECT pg_walfile_name(pg_switch_wal())")
    wait_for("the archiver", (ARCHIVE / name).exists)


@group.trial("max_wal_size=128MB", "16g")
def large_and_busy(shop: Shop) -> None:
    """Prints how true the estimates of a new copy were."""
    run(BIN / "pgbench", "--initialize", "--init-steps=dtGp", "--fillfactor=10", f"--scale={LARGE_SCALE}", shop.east.login())
    shop.west = shop.standby = Postgres("west", shop.west.port, ROOT / "disk")
    ends: list[float] = []

    def has_ended() -> bool:
        work = " ".join(one["purpose"] for one in shop.show()["work"])
        if found := re.search(r"about (?:(\d+) min)? ?(?:(\d+) s)? left", work):
            ends.append(time.monotonic() + 60 * int(found[1] or 0) + int(found[2] or 0))
        return bool(ends) and "copying" not in work

    with running("outside", BIN / "pgbench", "--no-vacuum", "--client=4", "--rate=300", "--time=3600", shop.east.login()):
        shop.cluster.apply("Service", "shop", **managed_spec(shop.east, shop.west, **{"copy-rate": "80MB", "keep-log": "16MB"}))
        began = time.monotonic()
        wait_for("the end of the copy", has_ended, seconds=900, interval_s=1)
        size = shop.east.sql("SELECT pg_size_pretty(pg_database_size('postgres'))")
        print(f"{size} took {time.monotonic() - began:.0f} s; the estimates were {min(ends) - began:.0f} to {max(ends) - began:.0f} s")
        shop.await_whole()
    assert "shop-follow-2" not in shop.cluster.runs() and not PAGES.exists()


def require_classes(programs: Path) -> None:
    rows = [line.split("\t") for line in run(programs / "postgres", "--describe-config").splitlines()]
    names = {row[0] for row in rows if row[2].startswith(("Replication", "Write-Ahead Log"))}
    require_classed("postgres", names)


def send_half_a_segment(successor: Postgres, replica: Postgres, log: Path) -> None:
    """Promotes one replica, and stops it when the other has only the beginning of its first segment."""
    successor.control("promote")
    segment = successor.sql("SELECT pg_walfile_name(pg_current_wal_lsn())")
    successor.stop()
    run(*AS_POSTGRES, "cp", successor.data / "pg_wal" / segment, replica.data / "pg_wal")
    for size in ("64K", "16M"):
        run("truncate", "--size", size, replica.data / "pg_wal" / segment)
    run(*AS_POSTGRES, "cp", successor.data / "pg_wal/00000002.history", replica.data / "pg_wal")
    wait_for("the new timeline", lambda: "new target timeline is 2" in log.read_text())


def run_verb(server: Postgres, verb: str, **more: object) -> None:
    values = {"DATA": server.data, "BIN": server.programs, "HOST": server.host, "PORT": server.port, **more}
    variables = ["BATON_OUTPUT=/dev/null", *(f"BATON_PARAM_{key}={value}" for key, value in values.items())]
    run(*inside(server.region), "env", *variables, "timeout", "60", "baton", "driver", "postgres", verb)


def take_over_with_half_a_segment(programs: Path, is_stopped: bool) -> None:
    """The new primary is lost while the other replica receives the first segment of its timeline."""
    east = Postgres("east", programs=programs).create()
    east.sql(TABLE)
    west, north = (Postgres(region, programs=programs).copy(east.login()) for region in ("west", "north"))
    wait_for("both replicas", lambda: east.count_copies(False) == 2)
    east.write_bulk(1)
    east.sql("INSERT INTO writes VALUES ('last')")
    east.control("stop")
    send_half_a_segment(north, west, west.log)
    if is_stopped:
        west.stop()
        run_verb(west, "start")
    run_verb(west, "promote")
    assert not west.is_standby() and west.rows() == {"last"}


def take_over_past_a_fork(programs: Path) -> None:
    """The old primary archives on in a cut. Its successor is lost before the other replica has any of its log, and returns as a replica."""
    make_folder(ARCHIVE)
    east = Postgres("east", programs=programs).create(f"{REWINDS}archive_mode=on\narchive_command='cp %p {ARCHIVE}/%f'\nrestore_command='cp {ARCHIVE}/%f %p'")
    east.sql(TABLE)
    west, north = (Postgres(region, programs=programs).copy(east.login()) for region in ("west", "north"))
    east.sql("INSERT INTO writes VALUES ('shared')")
    wait_for("the row on both replicas", lambda: west.rows() == north.rows() == {"shared"})
    west.control("stop")
    north.control("promote")
    north.sql("INSERT INTO writes VALUES ('lost')")
    wait_for("the new history", (ARCHIVE / "00000002.history").exists)
    north.stop()
    east.sql("CHECKPOINT")
    east.sql("INSERT INTO writes VALUES ('late')")
    east.control("stop")
    run_verb(west, "start")
    wait_for("the replay past the fork", lambda: "late" in west.rows())
    west.sql("CHECKPOINT")
    run_verb(west, "promote")
    assert [line.split()[0] for line in (west.data / "pg_wal/00000003.history").read_text().splitlines() if line] == ["1"]
    run_verb(north, "follow", PRIMARY_HOST=west.host, PRIMARY_PORT=west.port, REGION="north", DISCARD="all")
    wait_for("the rows of west in north", lambda: north.rows() == {"shared", "late"})


alone = Group("postgres", NEEDS, lambda world, programs: programs)
alone.add("settings", require_classes, BIN, suite=Suite.CI)
alone.add("settings-of-the-newest", require_classes, NEWEST_BIN, needs=NEWEST)
alone.add("half-a-segment", lambda programs: take_over_with_half_a_segment(programs, False), BIN, suite=Suite.CI)
alone.add("half-a-segment-and-stopped", lambda programs: take_over_with_half_a_segment(programs, True), BIN)
alone.add("half-a-segment-of-the-newest", lambda programs: take_over_with_half_a_segment(programs, False), NEWEST_BIN, needs=NEWEST)
alone.add("past-a-fork", take_over_past_a_fork, BIN, suite=Suite.CI)
alone.add("past-a-fork-of-the-newest", take_over_past_a_fork, NEWEST_BIN, needs=NEWEST)
group.trials |= alone.trials

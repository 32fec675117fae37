"""A primary dies while its copy is behind, and its host lives. `scripts/failovers stories --rescues` has the other faults of such a server."""

import shutil
from pathlib import Path
from typing import Any

from lab import mysql, postgres
from lab.mysql import MySql
from lab.postgres import Postgres, make_folder
from lab.server import require_same_rows
from lab.system import Json, run, wait_for
from lab.world import ROOT, frozen
from trials.mysql import hold
from trials.store import Store
from trials.trial import Group, Suite

group: Group[Store[Any]] = Group("rescue", [], Store)


def manage(store: Store[Any]) -> None:
    """A slow machine must not use up the time of the rescue."""
    store.cluster.apply("Service", "shop", **store.east.service([store.east, store.west], False), rescue="1m")
    store.await_whole()


def fall_behind(store: Store[Any]) -> None:
    store.world.stall("east", store.east.port, ["west"])
    store.client.await_writes(10)


def await_failover(store: Store[Any]) -> Json:
    """Returns the outage."""
    store.swap()
    wait_for("writes in west", lambda: store.client.side() == "west")
    store.world.unstall()
    outage: Json = wait_for("the receipt", lambda: next((one for one in store.show()["outages"] if one["has_promoted"]), None))
    return outage


def rejoin(store: Store[Any]) -> bool:
    """Whether the old primary has followed with its own data."""
    store.east.mend()
    store.await_whole()
    require_same_rows(store.west, store.east)
    follows = [store.cluster.steps(name) for name in store.cluster.runs() if name.startswith("shop-follow")][:-1]
    return not any(sign in str(follows) for sign in ("rewinding the server", "copying the primary"))


def count_bulk(server: Postgres | MySql) -> int:
    return int(server.sql(f"SELECT count(*) FROM {'shop.' * isinstance(server, MySql)}bulk"))


def lose_nothing(store: Store[Any]) -> None:
    """The log needs two transfers, and has several files."""
    manage(store)
    wait_for("both losses", lambda: "nothing with only the server" in store.cluster.baton("ready", check=False))
    fall_behind(store)
    is_mysql = isinstance(store.east, MySql)
    for _ in range(2):
        store.east.write_bulk(17)
        if is_mysql and store.east.word_for_replica() == "REPLICA":
            store.east.sql("SET gtid_next = 'AUTOMATIC:tagged'; INSERT INTO shop.writes VALUES (UUID())")
        store.east.sql("FLUSH BINARY LOGS" if is_mysql else "SELECT pg_switch_wal()")
    store.client.await_writes()
    rows = store.east.rows()
    store.east.spoil()
    outage = await_failover(store)
    assert outage["announced_loss_ms"] == 0 and outage["rescued_bytes"] > 32 << 20, outage
    assert not store.client.lost(store.west) and rows <= store.west.rows()
    assert count_bulk(store.west) == 34_000
    assert rejoin(store)


def stall_after_some_bytes(store: Store[Any]) -> None:
    manage(store)
    rule = f"iifname east oifname west tcp sport {store.east.port} quota over 1500 kbytes drop"
    run("nft", f"table ip stalled {{ chain links {{ type filter hook forward priority 0; {rule}; }}; }}")


def stall_in_transaction(store: Store[Any]) -> None:
    stall_after_some_bytes(store)
    store.east.write_bulk(3)
    store.client.await_writes(10)


def cut_transaction(store: Store[Any]) -> None:
    stall_in_transaction(store)
    store.east.spoil()
    assert await_failover(store)["announced_loss_ms"] == 0 and not store.client.lost(store.west)
    assert count_bulk(store.west) == 3000 and rejoin(store)


def damage(files: list[Path], text: bytes) -> None:
    [(path, at)] = [(path, at) for path in files if (at := path.read_bytes().find(text)) >= 0]
    with open(path, "r+b") as file:
        file.seek(at)
        file.write(b"?")


def damaged_log(store: Store[Any]) -> None:
    manage(store)
    fall_behind(store)
    before = store.east.rows()
    with store.east.connect() as write:
        write("damaged")
        write("later")
    with store.client.turn, frozen(*store.world.pids("east", "agent")):
        store.east.spoil()
        damage([*store.east.data.glob("pg_wal/0*"), *store.east.data.glob("binlog.0*")], b"damaged")
    assert await_failover(store)["announced_loss_ms"] > 0
    assert before <= store.west.rows() and "later" not in store.west.rows()
    # MySQL does not start with such a log.
    assert isinstance(store.east, MySql) or not rejoin(store)


for name, kind, needs in (("postgres", Postgres, postgres.NEEDS), ("mysql", MySql, mysql.NEEDS)):
    group.add(name, lose_nothing, kind, suite=Suite.CI, needs=(*needs,))
    group.add(f"{name}-cut-transaction", cut_transaction, kind, needs=(*needs,))
    group.add(f"{name}-damaged-log", damaged_log, kind, needs=(*needs,))


@group.trial(MySql, needs=(*mysql.NEEDS,))
def locked_copy(store: Store[MySql]) -> None:
    manage(store)
    hold(store.west, "FLUSH TABLES WITH READ LOCK")
    store.client.await_writes()
    fall_behind(store)
    store.east.sql("/*!80020 SET binlog_transaction_compression = ON */; INSERT INTO shop.writes VALUES ('compressed')")
    store.east.spoil()
    assert await_failover(store)["announced_loss_ms"] == 0 and not store.client.lost(store.west) and "compressed" in store.west.rows()


@group.trial(MySql, needs=(*mysql.NEEDS,))
def cut_transaction_and_lost_host(store: Store[MySql]) -> None:
    """Nothing can be rescued, so the promotion must not wait for the rest of the transaction."""
    stall_in_transaction(store)
    store.world.power_off("east")
    assert await_failover(store)["rescued_bytes"] == 0
    assert "deferring to exit" not in (ROOT / "server-west.log").read_text()


@group.trial(MySql, needs=(*mysql.NEEDS,))
def cut_xa_transaction(store: Store[MySql]) -> None:
    """An applier cannot roll back half of it."""
    store.east.sql("CREATE TABLE shop.xa (id int PRIMARY KEY, line longblob)")
    stall_after_some_bytes(store)
    rows = "; ".join(f"INSERT INTO shop.xa VALUES ({number}, REPEAT('x', 100000))" for number in range(30))
    store.east.sql(f"XA START 'a'; {rows}; XA END 'a'; XA PREPARE 'a'; XA COMMIT 'a'")
    store.client.await_writes(10)
    store.east.spoil()
    assert await_failover(store)["announced_loss_ms"] == 0 and not store.client.lost(store.west)
    assert store.west.sql("SELECT count(*) FROM shop.xa") == "30"


@group.trial(MySql, needs=(*mysql.NEEDS,))
def log_that_is_not_applied(store: Store[MySql]) -> None:
    """The applier fails on the rescued log only after `status` has counted that."""
    store.east.sql("CREATE TABLE shop.odd (id int PRIMARY KEY)")
    manage(store)
    wait_for("the table", lambda: store.west.sql("SHOW TABLES IN shop LIKE 'odd'"))
    store.west.sql("SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; INSERT INTO shop.odd VALUES (1); SET GLOBAL super_read_only = ON")
    fall_behind(store)
    store.east.write_bulk(25)
    store.east.sql("INSERT INTO shop.odd VALUES (1)")
    store.client.await_writes(10)
    store.east.spoil()
    assert await_failover(store)["announced_loss_ms"] > 0 and store.client.lost(store.west)


@group.trial(Postgres, needs=(*postgres.NEEDS,))
def older_segment_in_the_archive(store: Store[Postgres]) -> None:
    """A standby prefers the segment from its `restore_command`, which is slow and lacks the rescued log."""
    archive = make_folder(ROOT / "archive")
    command = f"sleep 0.5; cp {archive}/%f %p"
    manage(store)
    store.west.set("restore_command", command)
    fall_behind(store)
    for segment in store.west.data.glob("pg_wal/0*"):
        shutil.copy(segment, archive)
    run("chmod", "-R", "a+r", archive)
    store.east.spoil()
    assert await_failover(store)["announced_loss_ms"] == 0 and not store.client.lost(store.west)
    wait_for("its own command", lambda: store.west.sql("SHOW restore_command") == command)


@group.trial(Postgres, needs=(*postgres.NEEDS,))
def paused_replay(store: Store[Postgres]) -> None:
    """The standby applies all log before its promotion, although it is delayed and paused."""
    manage(store)
    store.west.set("recovery_min_apply_delay", "1h")
    store.west.sql("SELECT pg_wal_replay_pause()")
    fall_behind(store)
    store.east.spoil()
    assert await_failover(store)["announced_loss_ms"] == 0 and not store.client.lost(store.west)
    wait_for("its own delay", lambda: store.west.sql("SHOW recovery_min_apply_delay") == "1h")


@group.trial(Postgres, needs=(*postgres.NEEDS,))
def new_leader(store: Store[Postgres]) -> None:
    """The next leader begins its transfer before the agents have found it."""
    manage(store)
    fall_behind(store)
    store.east.write_bulk(40)
    store.client.await_writes()
    role, region = store.cluster.members[store.cluster.leader()]
    store.east.spoil()
    wait_for("the first of two transfers", lambda: "rescues a log" in (ROOT / f"{role}-{region}.log").read_text(), interval_s=0.005)
    store.world.kill(role, region)
    outage = await_failover(store)
    assert outage["announced_loss_ms"] == 0 and outage["rescued_bytes"] and not store.client.lost(store.west), outage


@group.trial(Postgres, needs=(*postgres.NEEDS,))
def fatal_record(store: Store[Postgres]) -> None:
    """A standby stops at a tablespace whose directory it lacks."""
    manage(store)
    before = store.west.rows()
    fall_behind(store)
    folder = make_folder(ROOT / "space")
    store.east.sql(f"CREATE TABLESPACE space LOCATION '{folder}'")
    folder.rename(ROOT / "gone")
    store.east.spoil()
    assert await_failover(store)["announced_loss_ms"] > 0 and before <= store.west.rows()


@group.trial(Postgres, needs=(*postgres.NEEDS,))
def late_flush(store: Store[Postgres]) -> None:
    store.east.sql("CREATE ROLE hasty; ALTER ROLE hasty SET synchronous_commit = off")
    manage(store)
    wait_for("both losses", lambda: store.cluster.json("ready")["services"][0].get("server_loss_ms"))
    fall_behind(store)
    store.east.spoil()
    assert await_failover(store)["announced_loss_ms"] > 0 and not store.client.lost(store.west)

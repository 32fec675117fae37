"""PostgreSQL with things of its owner: files beside its data, a login and a slot, a pooler on its socket, and rules that only the primary has."""

import os
import signal
from pathlib import Path

from lab import pooler
from lab.client import Client, find_late
from lab.pooler import PgBouncer
from lab.postgres import ACCESS, AS_POSTGRES, BIN, NEEDS, Postgres, make_folder, managed_spec
from lab.system import run, send, wait_for
from lab.world import ROOT, frozen, mount_disk
from trials.managed import REWINDS, Shop
from trials.postgres import follow_log
from trials.trial import Group, Suite

group = Group("stewardship", NEEDS, Shop)


def write_own(path: Path) -> Path:
    """The file has its path as its text."""
    run(*AS_POSTGRES, "mkdir", "-p", path.parent)
    run(*AS_POSTGRES, "tee", path, text=str(path))
    return path


def keep_files(shop: Shop, how: str, **values: object) -> None:
    """East has files and a volume in its data directory, and files beside its log and its tablespace."""
    east, log, space = shop.east, make_folder(ROOT / "log"), make_folder(ROOT / "space")
    east.sql(f"CREATE TABLESPACE space LOCATION '{space}'; CREATE TABLE apart TABLESPACE space AS SELECT 1")
    shop.west.copy(east.login(), "", "-T", f"{space}={ROOT}/west-space")
    east.control("stop")
    run("sh", "-c", 'mv "$0"/* "$1" && rmdir "$0" && ln -s "$1" "$0"', east.data / "pg_wal", log)
    east.start()
    shop.manage(**values)
    run("chown", "postgres", mount_disk(east.data / "backups", "8M"))
    places = [east.data / "backups/monday", east.data / "notes/a b", east.data / "baton.yaml", log / "archive/000000010000000000000001", log / "dump.sql", space / "PG_14_202107181/5/1"]
    staying = [write_own(path) for path in places]
    saved = [write_own(path) for path in (east.data / "base/dump.sql", next(space.glob("PG_1[5-9]*")) / "notes")]
    write_own(shop.west.data / "backups/of-west")
    with shop.client.turn:
        shop.client.await_rows(shop.west)
        shop.world.stall("east", east.port, {"west"})
        east.sql("CREATE TABLE lost ()")
        shop.world.power_off("east")
    shop.world.unstall()
    shop.swap()
    wait_for("the failover", lambda: shop.client.side() == "west")
    shop.boot("east")
    shop.await_whole()
    assert shop.cluster.steps("shop-follow-1")["follow"]["outputs"]["how"] == how, follow_log(shop, 1)
    assert all(path.read_text() == str(path) for path in staying) and east.sql("TABLE apart") == "1"
    kept = {file.read_text() for file in ROOT.glob("*.baton-log/*/directories/**/*") if file.is_file()}
    assert kept == set(map(str, saved)), kept


group.add("files-through-a-rewind", lambda shop: keep_files(shop, "rewind"), REWINDS, suite=Suite.CI)
group.add("files-through-a-copy", lambda shop: keep_files(shop, "copy", delete="first"))


@group.trial()
def directory_of_settings(shop: Shop) -> None:
    """West is started with such a `PGDATA`, and its data directory has an old file."""
    west, settings = shop.west.copy(shop.east.login()), make_folder(ROOT / "settings")
    west.control("stop")
    run(*AS_POSTGRES, "cp", *(west.data / name for name in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf")), settings)
    run(*AS_POSTGRES, "tee", "-a", settings / "postgresql.conf", text=f"data_directory = '{west.data}'\n")
    shop.world.spawn("postgres", "west", *AS_POSTGRES, "env", f"PGDATA={settings}", BIN / "postgres")
    wait_for("the standby", west.is_standby)
    shop.manage()
    west.kill()
    shop.world.kill("postgres", "west")
    shop.await_whole()
    assert west.sql("SHOW config_file; SHOW hba_file").split() == [f"{settings}/postgresql.conf", f"{settings}/pg_hba.conf"]


@group.trial("wal_sender_timeout=1h\nwal_receiver_timeout=1h\n")
def silent_stream(shop: Shop) -> None:
    """The limits of the servers are longer than the trial."""
    shop.manage()
    shop.world.stall("east", shop.east.port, {"west"})
    for server, view in ((shop.east, "pg_stat_replication WHERE state = 'streaming'"), (shop.west, "pg_stat_wal_receiver WHERE status = 'streaming'")):
        wait_for(f"the end of the stream in {server.region}", lambda: server.sql(f"SELECT count(*) FROM {view}") == "0")
    shop.world.unstall()
    shop.await_whole()


def give_back(shop: Shop, changes_roles: bool) -> None:
    """Only west has the password of its role, and only for east's address."""
    east, west = shop.east, shop.west
    east.sql("CREATE ROLE replicator REPLICATION LOGIN PASSWORD 'se:same'")
    (east.data / "pg_hba.conf").write_text("\n".join(["host replication replicator all scram-sha-256", *ACCESS, ""]))
    east.sql("SELECT pg_reload_conf()")
    west.copy(east.login(), "", "--create-slot", "--slot=standby")
    passfile = west.data / "own.pgpass"
    run(*AS_POSTGRES, "sh", "-c", 'umask 77; cat > "$0"', passfile, text=f"{east.host}:{east.port}:replication:replicator:se\\:same\n")
    west.set("primary_conninfo", f"host={east.host} port={east.port} user=replicator passfile=own.pgpass")
    shop.manage()
    shop.lose_primary()
    shop.await_whole()
    if not changes_roles:
        shop.move()
    printed = shop.cluster.baton("service", "delete", "shop")
    assert "baton_canary" in printed and ("baton.pgpass" in printed) == changes_roles, printed
    shop.standby.by_hand("restart")
    shop.client.await_writes()
    shop.client.await_rows(shop.standby)
    assert shop.primary.sql("SELECT usename, slot_name FROM pg_replication_slots LEFT JOIN pg_stat_replication ON pid = active_pid") == "replicator|standby"
    assert not shop.standby.sql("TABLE pg_replication_slots")


group.add("deleted-after-a-failover", lambda shop: give_back(shop, True), REWINDS, suite=Suite.CI)
group.add("deleted-at-home", lambda shop: give_back(shop, False), REWINDS)


def socket_of(server: Postgres) -> str:
    return f"host=@postgres port={server.port} dbname=postgres"


def cut_off_east(shop: Shop) -> None:
    for other in ("west", "north"):
        shop.world.drop("east", other)
        shop.world.drop(other, "east")


@group.trial(REWINDS, suite=Suite.CI, needs=pooler.NEEDS)
def pooler_on_the_socket(shop: Shop) -> None:
    """The keeper closes it with the side, and its restart moves nothing. The other pooler has met its server as a standby."""
    bouncer = PgBouncer(shop.world, "east", f"shop = {socket_of(shop.east)}")
    other = PgBouncer(shop.world, "west", f"shop = {socket_of(shop.west)}")
    pooled = Client(shop.world, f"{bouncer.login} host={shop.east.host},{shop.west.host}")
    shop.manage()
    assert "east also protects" in str(shop.show()["lease"]) and pooled.writes and not pooled.errors, pooled.errors
    assert run("psql", "-XAtc", "SELECT pg_is_in_recovery()", other.login) == "t"

    shop.world.kill("pooler", "east")
    shop.client.await_writes(80)
    shop.world.spawn("pooler", "east")
    pooled.await_writes()
    shop.await_whole()
    assert not shop.east.is_standby(), shop.show()

    cut_off_east(shop)
    wait_for("the failover", lambda: pooled.side() == "west")
    shop.client.await_writes(20)
    assert not (late := find_late(pooled.writes + shop.client.writes, "east")), late


@group.trial(REWINDS, needs=pooler.NEEDS)
def shared_pooler_on_the_socket(shop: Shop) -> None:
    """A planned move still works, because it stops the old server. A failover needs a person."""
    shop.manage()
    for server in (shop.east, shop.west):
        PgBouncer(shop.world, server.region, f"shop = {socket_of(server)}\nbilling = host=10.0.3.5")
    shop.cluster.await_problem("shop", "--protect shop=6432")
    for region in ("west", "east"):
        shop.cluster.baton("service", "move", "shop", "--to", region, "--wait")
        wait_for(f"writes in {region}", lambda: shop.client.side() == region)
        wait_for("a lease that can expire", lambda: shop.show()["lease"]["lasts_ms"] and not shop.show()["work"])
    cut_off_east(shop)
    shop.await_page("around its keeper")
    assert shop.west.is_standby()


@group.trial(REWINDS, suite=Suite.CI)
def copy_that_differs(shop: Shop) -> None:
    """West lacks a line of `pg_hba.conf` and the library of a function, and could not start again."""
    library = next(BIN.parent.glob("lib/**/autoinc.so"))
    for region in ("east", "west"):
        make_folder(ROOT / f"libraries-{region}")
    run("cp", library, ROOT / "libraries-east/own.so")
    shop.east.set("dynamic_library_path", f"$libdir:{ROOT}/libraries-east")
    shop.west.copy(shop.east.login())
    shop.west.set("dynamic_library_path", f"$libdir:{ROOT}/libraries-west")
    shop.east.sql("CREATE FUNCTION own() RETURNS trigger LANGUAGE c AS 'own', 'autoinc'")
    rules = shop.west.data / "pg_hba.conf"
    rules.write_text("host all app all reject\n" + rules.read_text())
    os.chmod(shop.west.data, 0o2770)
    shop.cluster.apply("Service", "shop", **managed_spec(shop.east, shop.west))
    for text in ("would not admit app@all/all", "lacks the libraries own", "chmod 700"):
        shop.cluster.await_problem("shop", text)
    run("cp", library, ROOT / "libraries-west/own.so")
    rules.write_text((shop.east.data / "pg_hba.conf").read_text())
    os.chmod(shop.west.data, 0o700)
    shop.await_whole()


@group.trial(REWINDS)
def killed_stop(shop: Shop) -> None:
    """The verb dies while its setting holds the log, and no other verb follows."""
    shop.manage()
    shop.cluster.baton("service", "pause", "shop")
    settings, values = shop.west.settings_file(), {"DATA": shop.west.data, "HOST": shop.west.host, "PORT": shop.west.port}
    variables = ["BATON_MODE=graceful", "BATON_OUTPUT=/dev/null", *(f"BATON_PARAM_{key}={value}" for key, value in values.items())]
    with frozen(shop.west.process("checkpointer")):
        verb = shop.world.spawn("stop", "west", "env", *variables, "baton", "driver", "postgres", "stop")
        wait_for("the setting", lambda: "1000TB" in settings.read_text())
        shop.client.await_writes(30)
        assert "1000TB" in settings.read_text()
        send([verb.pid], signal.SIGKILL)
        wait_for("its end", lambda: "1000TB" not in settings.read_text())
    shop.cluster.baton("service", "resume", "shop")
    shop.await_whole()

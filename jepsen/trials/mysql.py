"""The driver `mysql` in the setups of production. The stories of `scripts/failovers` have the faults of hosts and networks."""

import re
import signal
import subprocess
from contextlib import suppress

from lab import mysql
from lab.certificates import AUTHORITY, issue
from lab.mysql import MySql
from lab.system import attempt, wait_for
from lab.world import ADDRESS, ROOT, World, frozen, inside
from trials.settings import require_classed
from trials.store import PAGES, Store, empty
from trials.trial import Group, Suite

SETTINGS = r"binlog|log_bin|relay|replica|slave|master|source|gtid|rpl_|^sync_|read_only|innodb_(flush_log|force|doublewrite$|fast_shut)|^admin_(address|port)|offline|persisted_globals"

group: Group[Store[MySql]] = Group("mysql", mysql.NEEDS, Store, Store.require_all_rows)


def hold(server: MySql, sql: str) -> subprocess.Popen[bytes]:
    """A session that runs this, and then rests."""
    session = subprocess.Popen([*map(str, server.session()), "-e", f"{sql}; DO SLEEP(600) /* holds */"], stderr=subprocess.DEVNULL)
    wait_for("the session", lambda: server.sql("SELECT id FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%'"))
    return session


def purge_log(server: MySql) -> None:
    server.sql("FLUSH BINARY LOGS")
    wait_for("the purge", lambda: server.sql("PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY; SHOW BINARY LOGS").count("\n") == 0)


def release(server: MySql) -> None:
    server.sql("KILL " + server.sql("SELECT id FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%'"))


@group.trial(MySql)
def backup_lock(store: Store[MySql]) -> None:
    """The lock refuses a planned move, and holds up no failover. The copy has received the rows that it could not apply."""
    store.manage()
    backup = hold(store.west, "FLUSH TABLES WITH READ LOCK")
    store.require_refused_move("backup's lock")
    assert "backup's lock" in store.cluster.baton("ready", "shop-move", check=False)
    with store.client.turn:
        sent = store.east.sql("SELECT @@gtid_executed").replace("\\n", "")
        wait_for("the log", lambda: store.west.sql(f"SELECT GTID_SUBSET('{sent}', CONCAT(@@gtid_executed, ',', received_transaction_set)) FROM performance_schema.replication_connection_status") == "1")
        store.world.power_off("east")
    assert backup.wait()
    store.swap()
    store.boot("east")


@group.trial(MySql)
def long_transaction(store: Store[MySql]) -> None:
    store.manage()
    hold(store.east, "BEGIN; INSERT INTO shop.writes VALUES ('long')")
    wait_for("an old transaction", lambda: store.east.sql("SELECT 1 FROM information_schema.innodb_trx WHERE trx_started < NOW() - INTERVAL 3 SECOND"))
    store.require_refused_move("has been writing for")
    release(store.east)
    store.move()


@group.trial(MySql)
def scheduled_events(store: Store[MySql]) -> None:
    store.manage()
    store.east.sql("""CREATE USER `o'w@ner`; GRANT ALL ON shop.* TO `o'w@ner`; CREATE TABLE shop.ticks (server INT, id SERIAL);
        CREATE DEFINER = `o'w@ner` EVENT shop.`ti``ck; é` ON SCHEDULE EVERY 1 SECOND DO INSERT INTO shop.ticks (server) VALUES (@@server_id);
        CREATE EVENT shop.idle ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM shop.writes""")
    wait_for("the list of events", lambda: store.west.sql("SELECT events FROM baton.lineage"))
    for change in (store.move, store.lose_primary):
        change()
        store.await_whole()
        wait_for("the event", lambda: store.primary.sql("SELECT server = @@server_id FROM shop.ticks ORDER BY id DESC LIMIT 1") == "1")
        assert store.primary.sql("SELECT definer FROM information_schema.events WHERE status = 'ENABLED'") == "o'w@ner@%"


@group.trial(MySql)
def semi_synchronous(store: Store[MySql]) -> None:
    """Both sides wait for a replica. No pause of the client precedes the failover."""
    store.manage()
    for server in (store.east, store.west):
        server.sql("""SET @was = @@super_read_only; SET GLOBAL super_read_only = OFF; INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so';
            SET GLOBAL super_read_only = @was; SET PERSIST rpl_semi_sync_source_timeout = 100, PERSIST rpl_semi_sync_source_enabled = ON""")
    store.require_refused_move("synchronous: true")
    store.manage(synchronous=True)
    store.world.power_off("east")
    store.swap()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.boot("east")
    store.await_whole()
    assert store.west.count_copies(is_synchronous=True)
    store.move()
    store.world.cut("west")
    wait_for("commits without the copy", lambda: store.east.sql("SELECT @@rpl_semi_sync_source_enabled") == "0")
    store.world.heal("west")


@group.trial(MySql)
def second_side_is_a_new_server(store: Store[MySql]) -> None:
    """It was started twice. The second process waits for the files, and would corrupt them after the clone."""
    store.west.create()
    duplicate = subprocess.Popen([*inside("west"), mysql.BIN / "mysqld", f"--defaults-file={store.west.config}"])
    wait_for("the second process", lambda: "Unable to lock" in (ROOT / "server-west.log").read_text())
    store.manage()
    assert duplicate.poll() == -signal.SIGKILL
    assert not PAGES.exists(), PAGES.read_text()


@group.trial(MySql)
def synchronous_from_nothing(store: Store[MySql]) -> None:
    store.manage(synchronous=True)
    store.move()
    assert store.west.count_copies(is_synchronous=True)


@group.trial(MySql)
def other_storage_engine(store: Store[MySql]) -> None:
    store.manage()
    store.east.sql("CREATE TABLE shop.old (id INT) ENGINE = MyISAM; INSERT INTO shop.old VALUES (7)")
    store.require_refused_move("shop.old")
    with frozen(store.world.processes["agent", "west"].pid):
        store.west.kill()
        empty(store.west.data)
    store.await_page("convert it to InnoDB")
    store.east.sql("ALTER TABLE shop.old ENGINE = InnoDB")
    store.await_whole()
    assert store.west.sql("TABLE shop.old") == "7"


@group.trial(MySql)
def errant_transaction(store: Store[MySql]) -> None:
    """It must not make the copy look newer than the primary."""
    store.manage()
    # The agent would make the copy read-only again between these writes.
    with frozen(store.world.processes["agent", "west"].pid):
        store.west.sql("SET GLOBAL super_read_only = OFF; " + "".join(f"INSERT INTO shop.writes VALUES ('errant-{number}');" for number in range(200)))
    store.await_page("that east lacks")
    store.client.await_writes()
    store.cluster.baton("service", "discard", "shop", "west", "--reason", "a mistake")
    wait_for("a new copy", lambda: "errant-7" not in store.west.rows())
    assert ["errant-7" in file.read_text() for file in ROOT.glob("baton-shop-west-discarded-*")] == [True]
    store.await_whole()
    store.move()


@group.trial(MySql, suite=Suite.CI)
def discarded_transactions_are_kept(store: Store[MySql]) -> None:
    store.manage()
    store.pause_client()
    store.world.cut("east")
    store.east.sql("INSERT INTO shop.writes VALUES ('precious')")
    store.client.turn.release()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.world.heal("east")
    store.swap()
    store.await_whole()
    assert "precious" not in store.east.rows()
    assert ["precious" in file.read_text() for file in ROOT.glob("baton-shop-east-discarded-*")] == [True]
    assert not PAGES.exists(), PAGES.read_text()


@group.trial(MySql)
def late_commits_need_a_person(store: Store[MySql]) -> None:
    """A job writes through the Unix socket of the closed primary, and leaves a prepared transaction, whose locks would block the clone."""
    store.manage()
    store.pause_client()
    store.world.cut("east")
    store.client.turn.release()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.client.await_writes(50)
    store.east.sql("INSERT INTO shop.writes VALUES ('late'); XA START 'a', 'b'; INSERT INTO shop.writes VALUES ('open'); XA END 'a', 'b'; XA PREPARE 'a', 'b'")
    store.world.heal("east")
    store.swap()
    store.await_page("that west lacks")
    assert "late" in store.east.rows()
    store.cluster.baton("service", "discard", "shop", "east", "--reason", "the saved file will do")
    store.await_whole()
    assert ["'late'" in file.read_text() for file in ROOT.glob("baton-shop-east-discarded-*")] == [True]


@group.trial(MySql)
def own_login_stays(store: Store[MySql]) -> None:
    """It passes through a move, a failover and a clone. The deletion gives it back to a copy that had to do without."""
    user = "SELECT user FROM performance_schema.replication_connection_configuration"
    store.east.sql("CREATE USER repl IDENTIFIED BY 'sesame'; GRANT REPLICATION SLAVE ON *.* TO repl")
    store.west.create()
    store.west.sql(f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '{store.east.host}', SOURCE_USER = 'repl', SOURCE_PASSWORD = 'sesame', SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1; START REPLICA")
    store.manage(synchronous=True)
    store.move()
    assert store.east.sql(user) == "repl"
    store.lose_primary()
    store.await_whole()
    assert store.west.sql(user) == "repl"
    store.east.sql("REVOKE REPLICATION SLAVE ON *.* FROM repl")
    store.move()
    assert store.east.sql(user) == "baton"
    store.west.sql("GRANT REPLICATION SLAVE ON *.* TO repl")
    print(store.cluster.baton("service", "delete", "shop"))
    assert store.east.sql(user) == "repl"
    assert store.west.sql("SELECT @@rpl_semi_sync_source_timeout, COUNT(*) FROM mysql.servers").split() == ["10000", "0"]
    store.manage(synchronous=True)


@group.trial(MySql)
def clone_is_held_up(store: Store[MySql]) -> None:
    """The copy has a row that no log names, and a typing error in its file. Then one clone fails and one is cancelled, and neither may leave anything behind. Foreign files stay."""
    store.manage()
    (store.west.data / "backups").mkdir()
    foreign = [store.west.data / name for name in ("notes.txt", "backups/monday.sql", "shop/notes.txt")]
    for file in foreign:
        file.write_text("keep")
    settings = store.west.config.read_text()
    store.west.config.write_text(f"{settings}no_such_setting = 1\n")
    wait_for("a row in the way", lambda: store.west.sql("SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; INSERT INTO shop.writes VALUES ('twice'), ('own'); SELECT 1"))
    store.east.sql("INSERT INTO shop.writes VALUES ('twice')")
    store.await_problem("no_such_setting")
    store.west.config.write_text(settings)
    store.await_page("that east lacks")
    store.east.sql("SET sql_log_bin = 0; REVOKE BACKUP_ADMIN ON *.* FROM baton")
    store.cluster.baton("service", "discard", "shop", "west", "--reason", "a mistake")
    store.await_problem("the clone has failed")
    (draft := ROOT / f".baton-{store.west.host}-3306.part").touch()
    wait_for("the earlier settings", lambda: store.west.sql("SELECT @@super_read_only AND COALESCE(@@clone_valid_donor_list, '') = ''") == "1" and not draft.exists())
    store.west.sql("SET GLOBAL clone_max_data_bandwidth = 1")
    store.east.sql("SET sql_log_bin = 0; GRANT BACKUP_ADMIN ON *.* TO baton")
    clones = "SELECT COUNT(*) FROM performance_schema.clone_status WHERE state = 'In Progress'"
    wait_for("a slow clone", lambda: store.west.sql(clones) == "1" and any(store.west.data.glob("*.#clone")))
    store.cluster.baton("automation", "off", "--reason", "too slow")
    store.cluster.baton("run", "cancel", store.show()["work"][0]["run"], "--reason", "too slow")
    wait_for("the end of the clone", lambda: store.west.sql(clones) == "0" and not any(store.west.data.glob("*.#clone")), 20)
    store.west.sql("SET GLOBAL clone_max_data_bandwidth = 0")
    store.cluster.baton("automation", "on")
    store.await_whole()
    assert [file.read_text() for file in (*foreign[:2], *store.west.data.glob(".baton.kept-shop-*/notes.txt"))] == ["keep"] * 3
    assert ["'own'" in file.read_text() for file in ROOT.glob("baton-shop-west-discarded-*")] == [True]


@group.trial(MySql)
def too_many_connections(store: Store[MySql]) -> None:
    """Only the connection for an administrator is left, and Baton's login could take that."""
    import pymysql  # type: ignore[import-untyped,unused-ignore]

    store.manage()
    store.east.sql("SET GLOBAL max_connections = 20")
    held: list[object] = []

    def leak() -> bool:
        with suppress(pymysql.MySQLError):
            while len(held) < 30:
                held.append(pymysql.connect(unix_socket=str(store.east.socket), user="app"))
        return PAGES.exists()

    # A session of Baton that was open at the first refusal leaves a free connection for a moment.
    wait_for("the refusals", lambda: leak() or all("Too many connections" in str(one["failure"]) for one in store.show()["canary"]))
    wait_for("a page", lambda: leak() or store.show()["health"] != "degraded")
    assert PAGES.exists(), store.show()
    held.clear()


@group.trial(MySql)
def loses_its_log_and_its_disk(store: Store[MySql]) -> None:
    """The primary purges the log that its copy needs. Later it loses its disk, and comes back as a new database."""
    store.manage()
    store.world.power_off("west")
    store.client.await_writes()
    store.east.sql("KILL " + store.east.sql("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"))
    purge_log(store.east)
    store.boot("west")
    store.await_whole()
    store.east.sql("DROP DATABASE baton")
    wait_for("the lineage", lambda: store.west.sql("SELECT * FROM baton.lineage"))
    store.await_whole()
    store.pause_client()
    with frozen(store.world.processes["agent", "east"].pid):
        store.east.kill()
        empty(store.east.data)
    store.client.turn.release()
    store.swap()


@group.trial(MySql)
def replication_filter(store: Store[MySql]) -> None:
    store.manage()
    replica = store.west.word_for_replica()
    store.west.sql(f"STOP {replica} SQL_THREAD; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (other); START {replica}")
    store.require_refused_move("filters")
    assert "filters" in store.cluster.baton("ready", "shop-move", check=False)
    assert "the database baton" not in store.cluster.baton("service", "show", "shop")
    store.west.sql(f"STOP {replica} SQL_THREAD; CHANGE REPLICATION FILTER REPLICATE_WILD_DO_TABLE = ('shop.%'); START {replica}")
    store.require_refused_move("the database baton")


@group.trial(MySql)
def transactions_without_data(store: Store[MySql]) -> None:
    """The copy rotates its logs, and empties a MEMORY table at a restart. It has purged both when the old primary follows it."""
    store.east.sql("CREATE TABLE shop.cache (id INT) ENGINE = MEMORY")
    store.manage(accept=["memory-tables"])
    store.west.by_hand("restart")
    store.west.sql("SELECT * FROM shop.cache; FLUSH SLOW LOGS")
    store.await_whole()
    store.cluster.retry("ready", "shop-move")
    purge_log(store.west)
    pids = store.east.pids()
    store.move()
    assert store.east.pids() == pids and not PAGES.exists()


@group.trial(MySql)
def backup_stops_the_applier(store: Store[MySql]) -> None:
    """Baton leaves the backup alone until the primary is lost. All commits since are only in the relay log."""
    store.manage(synchronous=True)
    backup = hold(store.west, "STOP REPLICA SQL_THREAD; START TRANSACTION WITH CONSISTENT SNAPSHOT")
    store.await_problem("waits for the backup")
    store.require_refused_move("backup")
    assert backup.poll() is None
    store.world.power_off("east")
    store.swap()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.boot("east")


@group.trial(MySql)
def relay_log_cannot_be_applied(store: Store[MySql]) -> None:
    store.manage(synchronous=True)
    hold(store.west, "STOP REPLICA SQL_THREAD; START TRANSACTION WITH CONSISTENT SNAPSHOT")
    unlogged = "SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; "
    wait_for("a row in the way", lambda: store.west.sql(f"{unlogged} INSERT INTO shop.writes VALUES ('twice'); SELECT 1"))
    store.east.sql("INSERT INTO shop.writes VALUES ('twice')")
    store.client.await_writes(50)
    store.world.power_off("east")
    store.await_page("is down")
    assert store.west.sql("SELECT @@read_only") == "1"
    store.west.sql(f"{unlogged} DELETE FROM shop.writes WHERE name = 'twice'")
    store.cluster.retry("service", "move", "shop", "--to", "west", "--accept-loss", "--wait")
    store.swap()
    store.boot("east")


@group.trial(MySql)
def primary_resets_its_log(store: Store[MySql]) -> None:
    store.manage()
    store.client.await_writes(100)
    store.pause_client()
    reset = "RESET MASTER" if store.east.word_for_replica() == "SLAVE" else "RESET BINARY LOGS AND GTIDS"
    store.east.sql(f"{reset}; INSERT INTO shop.writes VALUES ('precious')")
    wait_for("the failover", lambda: store.west.sql("SELECT @@read_only") == "0")
    store.client.turn.release()
    store.swap()
    store.await_whole()
    assert ["precious" in file.read_text() for file in ROOT.glob("baton-shop-east-discarded-*")] == [True]


def secured_mysql(region: str) -> MySql:
    certificate, key = issue(ROOT / f"mysql-{region}", ADDRESS[region])
    admin = f"admin_address = {ADDRESS[region]}" if region == "west" else ""
    return MySql(region, settings=f"basedir = {mysql.BIN.parent}\nssl_ca = {AUTHORITY}\nssl_cert = {certificate}\nssl_key = {key}\ndefault_time_zone = +08:00\n{admin}")


@group.trial(secured_mysql)
def secured_without_client_programs(store: Store[MySql]) -> None:
    """Baton needs TLS, its canary has few rights, and west has an administrative port."""
    (programs := ROOT / "server-only").mkdir()
    (programs / "mysqld").symlink_to(mysql.BIN / "mysqld")
    for name in ("mysqlbinlog", "mysqldump"):
        (programs / name).symlink_to("/bin/false")
    store.east.sql("ALTER USER baton REQUIRE SSL; CREATE USER canary REQUIRE SSL; GRANT SELECT, INSERT, UPDATE ON baton.* TO canary")
    store.apply(**{"bin": str(programs), "tls": str(AUTHORITY), "client-user": "canary"})
    store.move_and_await_protection(33062)
    store.pause_client()
    store.world.cut("west")
    store.west.sql("INSERT INTO shop.writes VALUES ('precious')")
    store.client.turn.release()
    wait_for("the failover", lambda: store.client.side() == "east")
    assert "ERROR 2003" in attempt(*inside("west"), mysql.BIN / "mysql", "--no-defaults", "-h", store.west.host, "-P33062", "-e", "DO 0").stderr
    store.world.heal("west")
    store.swap()
    store.await_whole()
    assert list(ROOT.glob("baton-shop-west-discarded-*/shop/writes.ibd"))


def require_classes(world: World) -> None:
    server = MySql("east", settings="plugin_load_add = semisync_source.so;semisync_replica.so")
    world.add("east")
    server.begin(None)
    names = server.sql("SELECT variable_name FROM performance_schema.global_variables").split()
    require_classed("mysql", {name.replace("slave", "replica").replace("master", "source") for name in names if re.search(SETTINGS, name)})


alone = Group("mysql", mysql.NEEDS, lambda world: world)
alone.add("settings", require_classes, suite=Suite.CI)
group.trials |= alone.trials


group.add("restart", Store.restart, MySql)

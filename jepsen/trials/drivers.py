"""The drivers `redis` and `mysql` in the setups of production. The stories of `scripts/failovers` have the faults of hosts and networks."""

import shutil
import subprocess
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Generic, TypeVar

from lab import mysql, redis
from lab.client import Client
from lab.cluster import Cluster
from lab.mysql import MySql
from lab.redis import DURABLE, Redis
from lab.server import Server
from lab.system import Json, attempt, run, wait_for
from lab.world import ROOT, World, frozen, mount_disk, write_file
from trials.trial import Group, Suite

S = TypeVar("S", bound=Server)
PAGES = ROOT / "pages"
FAST_COPIES = "repl-diskless-sync-delay 0\n"


class Store(Generic[S]):
    """A primary in east, an empty side in west, and a client."""

    def __init__(self, world: World, kind: Callable[[str], S]) -> None:
        self.world, self.cluster = world, Cluster(world, "regional")
        self.east = self.primary = kind("east")
        self.west = self.standby = kind("west")
        self.may_flap = False
        self.east.begin(None, False)
        for server in (self.east, self.west):
            self.cluster.start_keeper(server.region, f"--protect shop={server.port}")
        self.cluster.apply("Notification", "oncall", on=["needs_person"], command=f'echo "$BATON_PARAM_REASON" >> {PAGES}')
        self.client = Client(world, [self.east, self.west])

    def apply(self, **values: object) -> None:
        spec = self.east.service([self.east, self.west], False)
        self.cluster.apply("Service", "shop", **spec | {"with": spec["with"] | values})

    def manage(self, **values: object) -> None:
        self.apply(**values)
        self.await_whole()

    def show(self) -> Json:
        return dict(self.cluster.json("service", "show", "shop"))

    def await_whole(self) -> None:
        wait_for(f"writes in {self.primary.region}", lambda: self.client.side() == self.primary.region)
        self.client.await_rows(self.standby)
        wait_for("a service that could fail over", self.could_fail_over)

    def could_fail_over(self) -> bool:
        shown = self.show()
        only_flaps = shown["health"] == "degraded" and all("three times" in problem["what"] for problem in shown["problems"])
        return bool(shown["health"] == "serving" or self.may_flap and only_flaps)

    def require_all_rows(self) -> None:
        self.await_whole()
        assert not self.client.lost(self.primary), self.client.lost(self.primary)

    def swap(self) -> None:
        self.primary, self.standby = self.standby, self.primary

    def move(self) -> None:
        self.cluster.baton("service", "move", "shop", "--to", self.standby.region, "--wait")
        self.swap()
        self.await_whole()

    def require_refused_move(self, cause: str) -> None:
        """The client goes on writing to the primary."""
        errors = len(self.client.errors)
        done = attempt(*self.cluster.command, "service", "move", "shop", "--to", self.standby.region, "--wait")
        assert done.returncode and cause in done.stdout + done.stderr + str(self.cluster.show(next(iter(self.cluster.runs())))), done
        self.client.await_writes()
        assert len(self.client.errors) == errors, self.client.errors[errors:]

    def await_page(self, text: str) -> None:
        wait_for(f"a page about {text}", lambda: PAGES.exists() and text in PAGES.read_text())

    def pause_client(self) -> None:
        """Afterwards the copy has all rows, so that a failover loses none."""
        self.client.turn.acquire()
        self.client.await_rows(self.standby)

    def lose_primary(self) -> None:
        self.pause_client()
        region = self.primary.region
        self.world.power_off(region)
        self.client.turn.release()
        self.swap()
        wait_for("the failover", lambda: self.client.side() == self.primary.region)
        self.boot(region)

    def boot(self, region: str) -> None:
        self.world.power_on(region)
        for role in ("coordinator", "keeper", "agent"):
            self.world.spawn(role, region)


def empty(folder: Path) -> None:
    run("find", folder, "-mindepth", "1", "-delete")


def with_redis(settings: str = DURABLE, *login: str) -> Callable[[str], Redis]:
    return partial(Redis, settings=FAST_COPIES + settings, login=login)


group: Group[Store[Redis]] = Group("redis", redis.NEEDS, Store, Store.require_all_rows)


@group.trial(with_redis("save ''"), suite=Suite.CI)
def restarts_without_its_data(store: Store[Redis]) -> None:
    """A supervisor is faster than Baton, and the copy would fetch the empty data set at once."""
    store.manage()
    store.pause_client()
    store.east.kill()
    store.east.by_hand("start")
    store.client.turn.release()
    store.swap()
    store.await_whole()
    store.move()
    assert not PAGES.exists(), PAGES.read_text()


@group.trial(with_redis("save ''"))
def restarts_empty_again_and_again(store: Store[Redis]) -> None:
    """After three failovers, Baton still leaves a primary that serves nobody. The keeper of the successor dies in the last one."""
    store.manage()
    store.may_flap = True
    for number in range(5):
        store.pause_client()
        store.primary.kill()
        (store.primary.data / "dump.rdb").unlink(missing_ok=True)
        store.primary.by_hand("start")
        store.client.turn.release()
        store.swap()
        if number == 4:
            store.world.kill("keeper", store.primary.region)
            store.world.spawn("keeper", store.primary.region)
        store.require_all_rows()


@group.trial(with_redis())
def restarts_and_is_lost(store: Store[Redis]) -> None:
    """The restart resets the offset."""
    store.manage()
    store.east.ask("SETRANGE", "history", 50_000_000, "x")
    store.east.by_hand("restart")
    store.client.await_writes()
    store.await_whole()
    store.lose_primary()
    store.await_whole()
    assert not PAGES.exists(), PAGES.read_text()


@group.trial(with_redis())
def empty_copy_is_not_promoted(store: Store[Redis]) -> None:
    store.manage()
    store.world.power_off("east")
    store.west.kill()
    empty(store.west.data)
    store.west.by_hand("start")
    store.await_page("is down")
    assert "role:slave" in store.west.ask("INFO", "replication")
    store.boot("east")


@group.trial(with_redis(f"{DURABLE}\nuser default off\nuser baton on >sesame ~* &* +@all", "baton", "sesame"))
def acl_user_without_masterauth(store: Store[Redis]) -> None:
    store.manage(user="baton", password=f"file:{write_file('password', 'sesame')}")
    store.move()
    store.east.ask("CONFIG", "SET", "masterauth", "outdated")
    store.west.ask("CLIENT", "KILL", "TYPE", "replica")
    store.client.await_writes()
    store.await_whole()
    store.lose_primary()


@group.trial(with_redis(f"{DURABLE}\nrequirepass sesame", "sesame"))
def configuration_is_put_back(store: Store[Redis]) -> None:
    """After a move, west gets its first file again, which makes it a replica of east."""
    store.west.config.write_text(f"{store.west.config.read_text()}replicaof {store.east.host} 6379\nmasterauth sesame\n")
    first = store.west.config.read_text()
    store.manage(password=f"file:{write_file('password', 'sesame')}")
    store.move()
    store.west.config.write_text(first)
    store.west.by_hand("restart")
    store.client.await_writes()
    store.await_whole()
    store.west.ask("CONFIG", "REWRITE")
    wait_for("Baton's line", lambda: store.west.config.read_text().endswith("replicaof 127.0.0.1 1\n"))


@group.trial(with_redis())
def configuration_cannot_be_written(store: Store[Redis]) -> None:
    folder = mount_disk(ROOT / "etc", "1m")
    for server in (store.east, store.west):
        server.config.symlink_to(shutil.move(server.config, folder))
    run("mount", "-o", "remount,ro", folder)
    store.apply()
    store.await_page("end " + str(store.east.config))
    assert store.east.ask("EXISTS", "baton:lineage") == "0"
    run("mount", "-o", "remount,rw", folder)
    for server in (store.east, store.west):
        server.config.write_text(f"{server.config.read_text()}replicaof 127.0.0.1 1\n")
    run("mount", "-o", "remount,ro", folder)
    store.await_whole()
    store.move()
    store.west.by_hand("restart")
    store.client.await_writes()


@group.trial(with_redis())
def moves_while_the_copy_is_behind(store: Store[Redis]) -> None:
    store.manage()
    with frozen(*store.west.pids()):
        store.client.await_writes(10)
        name = store.cluster.json("service", "move", "shop", "--to", "west")["moves"][0]["run"]
        store.client.await_writes(10)
    store.cluster.finish(name)
    store.swap()
    store.await_whole()
    assert not list(store.east.data.glob("*discarded*"))


@group.trial(with_redis())
def discarded_writes_are_kept(store: Store[Redis]) -> None:
    store.manage()
    store.pause_client()
    store.world.cut("east")
    store.east.ask("SET", "unsent", "precious")
    store.client.turn.release()
    wait_for("the failover", lambda: store.client.side() == "west")
    store.world.heal("east")
    store.swap()
    store.await_whole()
    assert store.east.ask("EXISTS", "unsent") == "0"
    assert [b"precious" in file.read_bytes() for file in store.east.data.glob("baton.discarded-*")] == [True]


@group.trial(with_redis())
def flushed_and_full(store: Store[Redis]) -> None:
    """Neither a flush nor a full memory removes the lineage."""
    store.manage()
    with store.client.turn:
        store.east.ask("FLUSHALL")
        store.client.writes.clear()
        store.east.ask("CONFIG", "SET", "maxmemory", "1")
        store.await_page("OOM")
        store.east.ask("CONFIG", "SET", "maxmemory", "0")
    store.await_whole()
    assert "shop-move" not in store.cluster.baton("run", "list")
    store.lose_primary()


@group.trial(with_redis())
def loads_slowly_or_not_at_all(store: Store[Redis]) -> None:
    store.manage()
    store.east.ask("EVAL", "for i = 1, 1000 do redis.call('SET', i, i) end", 0)
    store.east.ask("CONFIG", "SET", "appendfsync", "always")
    store.east.config.write_text(f"key-load-delay 10000\nloading-process-events-interval-bytes 1024\n{store.east.config.read_text()}")
    store.east.ask("BGREWRITEAOF")
    wait_for("the new file", lambda: "aof_rewrite_in_progress:0" in store.east.ask("INFO", "persistence"))
    store.east.kill()
    wait_for("a server that loads", lambda: "starting" in str(store.show()["sides"]))
    store.await_whole()
    with frozen(store.world.processes["agent", "west"].pid):
        store.west.kill()
        for file in store.west.data.rglob("*.aof"):
            file.write_text("damaged\n" * 100)
    store.client.await_writes()
    store.await_whole()
    assert list(store.west.data.glob("baton.discarded-*/append*"))


@group.trial(with_redis())
def refuses_other_setups(store: Store[Redis]) -> None:
    store.manage()
    for setting, value, usual in (("min-replicas-to-write", 1, 0), ("replica-read-only", "no", "yes")):
        store.west.ask("CONFIG", "SET", setting, value)
        store.require_refused_move(setting)
        wait_for("a no", lambda: setting in store.cluster.baton("ready", "shop-move", check=False))
        store.west.ask("CONFIG", "SET", setting, usual)


servers: Group[Store[MySql]] = Group("mysql", mysql.NEEDS, Store, Store.require_all_rows)


def hold(server: MySql, sql: str) -> subprocess.Popen[bytes]:
    """A session that runs this, and then rests."""
    session = subprocess.Popen([*map(str, server.session()), "-e", f"{sql}; DO SLEEP(600) /* holds */"], stderr=subprocess.DEVNULL)
    wait_for("the session", lambda: server.sql("SELECT id FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%'"))
    return session


def release(server: MySql) -> None:
    server.sql("KILL " + server.sql("SELECT id FROM information_schema.processlist WHERE info LIKE 'DO SLEEP%'"))


@servers.trial(MySql)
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


@servers.trial(MySql)
def long_transaction(store: Store[MySql]) -> None:
    store.manage()
    hold(store.east, "BEGIN; INSERT INTO shop.writes VALUES ('long')")
    wait_for("an old transaction", lambda: store.east.sql("SELECT 1 FROM information_schema.innodb_trx WHERE trx_started < NOW() - INTERVAL 3 SECOND"))
    store.require_refused_move("has been writing for")
    release(store.east)
    store.move()


@servers.trial(MySql)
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


@servers.trial(MySql)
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


@servers.trial(MySql)
def synchronous_from_nothing(store: Store[MySql]) -> None:
    store.manage(synchronous=True)
    store.move()
    assert store.west.count_copies(is_synchronous=True)


@servers.trial(MySql)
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


@servers.trial(MySql)
def errant_transaction(store: Store[MySql]) -> None:
    """It must not make the copy look newer than the primary."""
    store.manage()
    store.west.sql("SET GLOBAL super_read_only = OFF; " + "".join(f"INSERT INTO shop.writes VALUES ('errant-{number}');" for number in range(200)))
    store.await_page("that east lacks")
    store.client.await_writes()
    store.cluster.baton("service", "discard", "shop", "west", "--reason", "a mistake")
    wait_for("a new copy", lambda: "errant-7" not in store.west.rows())
    assert ["errant-7" in file.read_text() for file in ROOT.glob("baton-shop-west-discarded-*")] == [True]
    store.await_whole()
    store.move()


@servers.trial(MySql, suite=Suite.CI)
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


@servers.trial(MySql)
def loses_its_log_and_its_disk(store: Store[MySql]) -> None:
    """The primary purges the log that its copy needs. Later it loses its disk, and comes back as a new database."""
    store.manage()
    store.world.power_off("west")
    store.client.await_writes()
    store.east.sql("FLUSH BINARY LOGS; KILL " + store.east.sql("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"))
    wait_for("the purge", lambda: store.east.sql("PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY; SHOW BINARY LOGS").count("\n") == 0)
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


@servers.trial(MySql)
def replication_filter(store: Store[MySql]) -> None:
    store.manage()
    replica = store.west.word_for_replica()
    store.west.sql(f"STOP {replica} SQL_THREAD; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (other); START {replica}")
    store.require_refused_move("filters")
    assert "filters" in store.cluster.baton("ready", "shop-move", check=False)


group.trials |= servers.trials

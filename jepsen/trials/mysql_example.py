"""Moves a real MySQL pair with the example of release 0.5.0, and counts the rows that a client loses."""

import contextlib
import itertools
import os
import shutil
import threading
from collections.abc import Iterator

from lab.cluster import Cluster
from lab.system import FIXTURES, Failure, run, wait_for
from lab.world import ADDRESS, ROOT, World, write_file
from trials.trial import Group

SIDES = ["east", "west"]
FILES = FIXTURES / "mysql"
BIN = os.environ.get("MYSQL_BIN", "/opt/mysql/bin")
# `--no-defaults` would also ignore the persisted settings.
MYSQLD = ["mysqld", "--defaults-file=/dev/null", "--user=root", "--innodb-redo-log-capacity=8M", "--mysqlx=0", "--gtid-mode=ON", "--enforce-gtid-consistency"]


def sql(side: str, text: str) -> str:
    return run("mysql", f"--defaults-file={ROOT}/{side}.cnf", "-NB", text=text)


class Pair:
    def __init__(self, world: World) -> None:
        os.environ.update(MYSQL_SIDES=str(ROOT), PATH=f"{FILES}:{BIN}:{os.environ['PATH']}")
        self.world, self.numbers = world, itertools.count()
        self.acknowledged: list[str] = []
        first = write_file("first.sql", "CREATE USER admin; GRANT ALL ON *.* TO admin WITH GRANT OPTION;\n")
        run(*MYSQLD, "--initialize-insecure", "--skip-log-bin", f"--init-file={first}", f"--datadir={ROOT}/east")
        shutil.copytree(ROOT / "east", ROOT / "west", ignore=shutil.ignore_patterns("auto.cnf"))
        for side in SIDES:
            write_file(f"{side}.cnf", f"[client]\nhost={ADDRESS[side]}\nuser=admin\n")
            write_file(f"{side}.sql", f"CHANGE REPLICATION SOURCE TO SOURCE_HOST='{ADDRESS[side]}', SOURCE_USER='admin', SOURCE_AUTO_POSITION=1, SOURCE_DELAY=4;")
            self.start(side)
        sql("east", "SET PERSIST_ONLY super_read_only = ON; CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY)")
        sql("west", "SET PERSIST super_read_only = ON")
        run("baton-mysql", "follow", "west", "east")
        self.cluster = Cluster(world)
        self.cluster.baton("plan", "check", "--strict", FILES / "move.yaml")
        self.cluster.baton("apply", FILES)

    def start(self, side: str) -> None:
        self.world.spawn("mysql", side, *MYSQLD, "--skip-name-resolve", f"--datadir={ROOT}/{side}", f"--socket={ROOT}/{side}.sock", f"--server-id={SIDES.index(side) + 1}")
        wait_for(f"MySQL in {side}", lambda: sql(side, "SELECT 1"))

    def write(self, side: str) -> bool:
        number = next(self.numbers)
        with contextlib.suppress(Failure):
            sql(side, f"INSERT INTO shop.orders VALUES ({number})")
            self.acknowledged.append(str(number))
            return True
        return False

    def writers(self) -> list[str]:
        return [side for side in SIDES if self.write(side)]

    @contextlib.contextmanager
    def client(self) -> Iterator[None]:
        """Writes to every side that accepts it."""
        done = threading.Event()

        def keep_writing() -> None:
            while not done.wait(0.2):
                self.writers()

        thread = threading.Thread(target=keep_writing)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def missing(self, side: str) -> set[str]:
        return set(self.acknowledged) - set(sql(side, "SELECT id FROM shop.orders").split())

    def move(self, mode: str) -> str:
        return self.cluster.start(FILES / "move.yaml", "--mode", mode)

    def await_measurement(self, side: str) -> None:
        """The loss is unknown until the copy has a position that Baton has seen at the current home."""
        wait_for(f"Baton to know that {side} has all rows", lambda: self.cluster.copy("orders", side)["loss_ms"] == 0)


def graceful_move_loses_nothing(pair: Pair, to: str) -> None:
    pair.await_measurement(to)
    with pair.client():
        wait_for("the replica to be behind", lambda: len(pair.missing(to)) >= 3)
        pair.cluster.finish(pair.move("graceful"))
    assert pair.writers() == [to]
    assert not pair.missing(to), pair.missing(to)


def errant_transaction_prevents_a_move(pair: Pair) -> None:
    sql("west", "SET GLOBAL super_read_only = OFF; CREATE DATABASE errant; SET GLOBAL super_read_only = ON")
    pair.cluster.await_step(pair.move("graceful"), "check-replica", "failed")
    assert pair.write("east")


def crash_loses_only_what_was_not_received(pair: Pair) -> None:
    assert pair.write("east")
    received = "SELECT GTID_SUBSET('%s', CONCAT(@@gtid_executed, ',', RECEIVED_TRANSACTION_SET)) FROM performance_schema.replication_connection_status"
    wait_for("the replica has received all", lambda: sql("west", received % sql("east", "SELECT @@gtid_executed")) == "1")
    pair.await_measurement("west")
    sql("west", "STOP REPLICA IO_THREAD")
    assert pair.write("east")
    unsent = pair.acknowledged[-1]
    pair.world.kill("mysql", "east")
    name = pair.move("ungraceful")
    pair.cluster.await_step(name, "confirm-fenced", "awaiting_approval")
    assert not pair.write("west")
    pair.cluster.baton("run", "done", name, "confirm-fenced", "--accept-loss", "--evidence", "it is off")
    pair.cluster.baton("run", "wait", name)
    assert pair.missing("west") == {unsent}, pair.missing("west")
    moved = next(line for line in pair.cluster.baton("run", "events", name).splitlines() if "orders moved" in line)
    assert "; up to" in moved, moved
    pair.start("east")
    assert pair.writers() == ["west"]


group = Group("mysql-example", [f"{BIN}/mysqld"], Pair)


@group.trial()
def moves(pair: Pair) -> None:
    graceful_move_loses_nothing(pair, "west")
    graceful_move_loses_nothing(pair, "east")
    errant_transaction_prevents_a_move(pair)
    crash_loses_only_what_was_not_received(pair)

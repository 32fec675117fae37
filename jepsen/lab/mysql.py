"""A MySQL server in a region."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Self

from lab.server import CLIENT_TIMEOUT_S, Daemon, Refusal, Store
from lab.system import Failure, Json, run, wait_for
from lab.world import ADDRESS, ROOT, write_file

BIN = Path(os.environ.get("MYSQL_BIN", "/opt/mysql/bin"))
NEEDS = [f"{BIN}/mysqld"]
# The small sizes let several worlds fit into memory.
SETTINGS = """user = root
gtid_mode = ON
enforce_gtid_consistency = ON
mysqlx = OFF
skip_name_resolve = ON
innodb_buffer_pool_size = 32M
innodb_use_native_aio = OFF
loose_innodb_redo_log_capacity = 8M
loose_innodb_log_file_size = 8M
loose_innodb_log_writer_threads = OFF
performance_schema_digests_size = 10
relay_log = relay
"""
READ_ONLY = 1290
PASSWORD = "it's \\ a $ecret"
USERS = """CREATE USER baton IDENTIFIED BY 'it''s \\\\ a $ecret'; GRANT ALL ON *.* TO baton WITH GRANT OPTION;
CREATE DATABASE shop; CREATE TABLE shop.writes (name VARCHAR(40) PRIMARY KEY); CREATE USER app; GRANT INSERT ON shop.* TO app"""


class MySql(Daemon):
    def __init__(self, region: str, folder: Path = ROOT, settings: str = "") -> None:
        super().__init__(region, 3306, folder / f"mysql-{region}")
        self.socket = ROOT / f"mysql-{region}.sock"
        self.data.mkdir()
        places = f"datadir = {self.data}\nsocket = {self.socket}\nlog_error = {ROOT}/server-{region}.log\nserver_id = {list(ADDRESS).index(region) + 1}"
        self.config = write_file(f"mysql-{region}.cnf", f"[mysqld]\n{SETTINGS}{places}\n{settings}\n")

    def begin(self, primary: Self | None, is_synchronous: bool = False) -> None:
        """Baton makes the copies."""
        if not primary:
            self.create()
            self.sql(USERS)

    def create(self) -> None:
        run(BIN / "mysqld", f"--defaults-file={self.config}", "--initialize-insecure")
        self.by_hand("start")

    def service(self, servers: list[Self], is_synchronous: bool = False) -> Json:
        values = {"bin": str(BIN), "user": "baton", "password": f"file:{write_file('password', PASSWORD)}", "scratch": str(ROOT), "synchronous": is_synchronous}
        return {"uses": "mysql", "with": values, "sides": [one.side(config=one.config, socket=one.socket) for one in servers], "failover": "automatic"}

    def launch(self) -> None:
        self.spawn(BIN / "mysqld", f"--defaults-file={self.config}")

    def await_start(self) -> None:
        wait_for(f"MySQL in {self.region}", lambda: self.sql("SELECT 1"))

    def promote(self) -> None:
        self.sql(f"STOP {self.word_for_replica()}; SET GLOBAL read_only = OFF")

    def settings_file(self) -> Path:
        return self.config

    def write_bulk(self, megabytes: int) -> None:
        insert = "INSERT INTO bulk (filler) WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 1000) SELECT REPEAT('x', 1040) FROM n;"
        self.sql("USE shop; CREATE TABLE IF NOT EXISTS bulk (id SERIAL, filler TEXT);" + insert * megabytes)

    def word_for_replica(self) -> str:
        return "SLAVE" if self.sql("SELECT @@version").startswith("8.0.") else "REPLICA"

    def session(self) -> list[object]:
        return [BIN / "mysql", "--no-defaults", "-NB", "-uroot", "-S", self.socket]

    def sql(self, text: str) -> str:
        return run("timeout", "60", *self.session(), text=text)

    @contextmanager
    def connect(self) -> Iterator[Store]:
        # Only this server needs the package.
        import pymysql  # type: ignore[import-untyped,unused-ignore]

        timeouts: Json = dict.fromkeys(("connect_timeout", "read_timeout", "write_timeout"), CLIENT_TIMEOUT_S)
        connection = pymysql.connect(host=self.host, port=self.port, user="app", autocommit=True, ssl_disabled=True, defer_connect=True, **timeouts)

        def do(action: Callable[[], object]) -> None:
            try:
                action()
            except pymysql.MySQLError as error:
                raise (Refusal if error.args[0] == READ_ONLY else Failure)(str(error)) from None

        do(connection.connect)
        with connection:
            yield lambda row: do(lambda: connection.cursor().execute("INSERT INTO shop.writes VALUES (%s)", [row]))

    def rows(self) -> set[str]:
        return set(self.sql("SELECT name FROM shop.writes").split())

    def count_copies(self, is_synchronous: bool = False) -> int:
        """The primary notices a lost copy only after a long time, so this asks the copies."""
        own = self.sql("SELECT @@server_uuid")
        follows = f"""SELECT COUNT(*) FROM performance_schema.replication_connection_status link JOIN performance_schema.replication_applier_status applier
            USING (channel_name) WHERE source_uuid = '{own}' AND link.service_state = 'ON' AND applier.service_state = 'ON'"""
        if is_synchronous and not self.sql("SHOW STATUS LIKE 'Rpl_semi_sync_source_status'").endswith("ON"):
            return 0
        return sum(run("timeout", "5", *self.session()[:-1], socket, text=follows, check=False) == "1" for socket in ROOT.glob("mysql-*.sock"))

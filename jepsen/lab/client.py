"""A client of PostgreSQL that writes numbered rows, and remembers each answer."""

import ctypes
import itertools
import math
import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import NamedTuple

from lab.postgres import Postgres
from lab.system import PATIENCE_S, Failure, holds_within, wait_for
from lab.world import ADDRESS, World, entered

TABLE = "SET synchronous_commit = local; CREATE TABLE writes (name text);"
CONNECTION_OK, COMMAND_OK = 0, 1
OPTIONS = "user=postgres connect_timeout=2 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1"
REGION_AT = {address: region for region, address in ADDRESS.items()}
IGNORE_NOTICE = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_char_p)(lambda *_: None)
clients = itertools.count()


class Write(NamedTuple):
    row: str
    # The region of the address that has answered.
    side: str
    sent: float
    acknowledged: float


def any_of(*servers: Postgres) -> str:
    return f"host={','.join(one.host for one in servers)} port={','.join(str(one.port) for one in servers)}"


def span_s(writes: list[Write]) -> float:
    """The time that these writes certainly span."""
    return max(0, max(one.sent for one in writes) - min(one.acknowledged for one in writes)) if writes else 0


def find_lost(writes: Iterable[Write], server: Postgres) -> list[Write]:
    acknowledged = list(writes)
    kept = set(server.sql("SELECT name FROM writes").split())
    return [one for one in acknowledged if one.row not in kept]


def find_late(writes: list[Write], old: str) -> list[Write]:
    """The writes that the old side has acknowledged after the first one of the new side."""
    first = min((one.acknowledged for one in writes if one.side != old), default=math.inf)
    return [one for one in writes if one.side == old and one.acknowledged > first]


class Client:
    """Keeps its connection until an error, and repeats no write. Beside a server, and with only that in `hosts`, it is its witness."""

    def __init__(self, world: World, hosts: str, region: str = "outside", interval_s: float = 0.1, settings: str = "", is_witness: bool = False) -> None:
        self.world, self.region = world, region
        # A witness stays connected to a standby, which costs far less than ten logins a second.
        self.is_witness = is_witness
        self.login = f"{hosts} {OPTIONS} target_session_attrs={'any' if self.is_witness else 'read-write'} options='{settings}'"
        self.writes: list[Write] = []
        self.errors: list[str] = []
        self.is_refused = False
        # The client rests while somebody else has this.
        self.turn = threading.Lock()
        threading.Thread(target=self.keep_writing, args=(next(clients), interval_s), daemon=True).start()

    def keep_writing(self, name: int, interval_s: float) -> None:
        pq = ctypes.CDLL("libpq.so.5")
        pq.PQconnectdb.restype = pq.PQexec.restype = ctypes.c_void_p
        pq.PQhostaddr.restype = pq.PQerrorMessage.restype = ctypes.c_char_p
        connection = ctypes.c_void_p()
        for number in itertools.count():
            time.sleep(interval_s)
            with self.turn:
                if not connection and self.region not in self.world.off:
                    with suppress(Failure, OSError), entered(self.region):
                        connection = ctypes.c_void_p(pq.PQconnectdb(self.login.encode()))
                        pq.PQsetNoticeProcessor(connection, IGNORE_NOTICE, None)
                row, sent, result = f"{name}/{number}", time.monotonic(), ctypes.c_void_p()
                if pq.PQstatus(connection) == CONNECTION_OK:
                    result = ctypes.c_void_p(pq.PQexec(connection, f"INSERT INTO writes VALUES ('{row}')".encode()))
                self.is_refused = pq.PQresultStatus(result) != COMMAND_OK
                if not self.is_refused:
                    self.writes.append(Write(row, REGION_AT[pq.PQhostaddr(connection).decode()], sent, time.monotonic()))
                else:
                    self.errors.append(pq.PQerrorMessage(connection).decode())
                    if not self.is_witness or pq.PQstatus(connection) != CONNECTION_OK:
                        pq.PQfinish(connection)
                        connection = ctypes.c_void_p()
                pq.PQclear(result)

    def side(self, within_s: float = 1) -> str | None:
        """The side that has taken a recent write."""
        return next((last.side for last in self.writes[-1:] if last.sent > time.monotonic() - within_s), None)

    def await_writes(self, count: int = 2) -> None:
        before = len(self.writes)
        if not holds_within(PATIENCE_S, lambda: len(self.writes) >= before + count, interval_s=0.05):
            raise Failure(f"the client does not write; its last error: {''.join(self.errors[-1:])}")

    def await_rows(self, server: Postgres) -> None:
        newest = self.writes[-1].row
        wait_for(f"the newest row in {server.region}", lambda: server.sql(f"SELECT name FROM writes WHERE name = '{newest}'"))

    def lost(self, server: Postgres) -> list[Write]:
        return find_lost(self.writes, server)

    def gaps(self, since: float) -> list[float]:
        """The seconds between two acknowledged writes."""
        times = [since, *(one.acknowledged for one in self.writes if one.acknowledged > since), time.monotonic()]
        return [later - earlier for earlier, later in itertools.pairwise(times)]

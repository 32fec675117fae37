"""A client of PostgreSQL that writes ten numbered rows a second, and remembers each answer."""

import ctypes
import itertools
import threading
import time
from typing import NamedTuple

from world import ADDRESS, Failure, World

CONNECTION_OK, COMMAND_OK = 0, 1
OPTIONS = (
    "user=postgres target_session_attrs=read-write options=-cclient_min_messages=error "
    "connect_timeout=2 tcp_user_timeout=2000 keepalives_idle=1 keepalives_interval=1"
)


class Write(NamedTuple):
    row: str
    side: str
    sent: float
    acknowledged: float


class Client:
    """Keeps its connection until an error. With a single side, it is the witness of that side."""

    def __init__(self, world: World, region: str, *sides: str) -> None:
        self.writes: list[Write] = []
        self.errors: list[str] = []
        threading.Thread(target=self.write, args=(world, region, sides), daemon=True).start()

    def write(self, world: World, region: str, sides: tuple[str, ...]) -> None:
        with open(f"/run/netns/{region}") as namespace:
            if ctypes.CDLL(None).setns(namespace.fileno(), 0):
                raise Failure(f"a client cannot enter {region}")
        pq = ctypes.CDLL("libpq.so.5")
        pq.PQconnectdb.restype = pq.PQexec.restype = ctypes.c_void_p
        pq.PQhost.restype = pq.PQerrorMessage.restype = ctypes.c_char_p
        side_at = {ADDRESS[side]: side for side in sides}
        connection = ctypes.c_void_p()
        for number in itertools.count():
            time.sleep(0.1)
            if region in world.off:
                continue
            if not connection:
                connection = ctypes.c_void_p(pq.PQconnectdb(f"host={','.join(side_at)} {OPTIONS}".encode()))
            row, sent, result = f"{region}/{len(sides)}/{number}", time.monotonic(), ctypes.c_void_p()
            if pq.PQstatus(connection) == CONNECTION_OK:
                result = ctypes.c_void_p(pq.PQexec(connection, f"INSERT INTO writes VALUES ('{row}')".encode()))
            answered = time.monotonic()
            if pq.PQresultStatus(result) == COMMAND_OK:
                self.writes.append(Write(row, side_at[pq.PQhost(connection).decode()], sent, answered))
            else:
                self.errors.append(pq.PQerrorMessage(connection).decode())
                pq.PQfinish(connection)
                connection = ctypes.c_void_p()
            pq.PQclear(result)

    def side(self) -> str | None:
        """The side that has taken a write within the last second."""
        return next((last.side for last in self.writes[-1:] if last.sent > time.monotonic() - 1), None)

    def longest_gap(self, since: float) -> float:
        times = [since, *(one.acknowledged for one in self.writes if one.acknowledged > since), time.monotonic()]
        return max(later - earlier for earlier, later in itertools.pairwise(times))

"""A client that writes numbered rows, and remembers each answer."""

import itertools
import math
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import NamedTuple

from lab.postgres import Postgres, connect_by_libpq
from lab.server import Refusal, Server, Store
from lab.system import PATIENCE_S, Failure, holds_within, wait_for
from lab.world import ADDRESS, World, entered

REGION_AT = {address: region for region, address in ADDRESS.items()}
KNOCK_INTERVAL_S = 0.1
clients = itertools.count()


class Write(NamedTuple):
    row: str
    # The region of the address that has answered.
    side: str
    sent: float
    acknowledged: float


def span_s(writes: list[Write]) -> float:
    """The time that these writes certainly span."""
    return max(0, max(one.sent for one in writes) - min(one.acknowledged for one in writes)) if writes else 0


def find_lost(writes: Iterable[Write], server: Server) -> list[Write]:
    acknowledged = list(writes)
    kept = server.rows()
    return [one for one in acknowledged if one.row not in kept]


def find_late(writes: list[Write], old: str) -> list[Write]:
    """The writes that the old side has acknowledged after the first one of the new side."""
    first = min((one.acknowledged for one in writes if one.side != old), default=math.inf)
    return [one for one in writes if one.side == old and one.acknowledged > first]


class Client:
    """Keeps its connection until an error, and repeats no write. Beside a server, and with only that in `servers`, it is its witness."""

    def __init__(self, world: World, servers: Sequence[Server] | str, region: str = "outside", interval_s: float = 0.1, settings: str = "", is_witness: bool = False) -> None:
        """A text has the `host` and the `port` of PostgreSQL."""
        self.world, self.servers, self.region, self.settings = world, servers, region, settings
        # A witness stays connected to a standby, which costs far less than ten logins a second.
        self.is_witness = is_witness
        self.writes: list[Write] = []
        self.errors: list[str] = []
        self.is_refused = False
        # The client rests while somebody else has this.
        self.turn = threading.Lock()
        threading.Thread(target=self.keep_writing, args=(next(clients), interval_s), daemon=True).start()

    @contextmanager
    def connect(self, number: int) -> Iterator[tuple[str, Store]]:
        """The address that has answered, and its connection. PostgreSQL's library chooses the server itself."""
        servers = self.servers
        if not isinstance(servers, str) and isinstance(servers[0], Postgres):
            servers = f"host={','.join(one.host for one in servers)} port={','.join(str(one.port) for one in servers)}"
        if isinstance(servers, str):
            with connect_by_libpq(f"{servers} target_session_attrs={'any' if self.is_witness else 'read-write'} options='{self.settings}'") as found:
                yield found
        else:
            server = servers[number % len(servers)]
            with server.connect() as store:
                yield server.host, store

    def keep_writing(self, name: int, interval_s: float) -> None:
        connection, attempts = ExitStack(), itertools.count()
        store: Store | None = None
        for number in itertools.count():
            time.sleep(interval_s)
            with self.turn:
                try:
                    if not store:
                        if self.region in self.world.off:
                            raise Failure("its host is off")
                        connection.enter_context(entered(self.region))
                        address, store = connection.enter_context(self.connect(next(attempts)))
                    row, sent = f"{name}/{number}", time.monotonic()
                    store(row)
                    self.writes.append(Write(row, REGION_AT[address], sent, time.monotonic()))
                    self.is_refused = False
                except (Failure, OSError) as error:
                    self.errors.append(str(error))
                    self.is_refused = True
                    if not (self.is_witness and isinstance(error, Refusal)):
                        connection.close()
                        store = None

    def keep_knocking(self, servers: Sequence[Server]) -> None:
        """While it has no write, it also opens a new connection to each server ten times a second. No timeout then rounds up an outage."""

        def knock(server: Server, row: str) -> None:
            with suppress(Failure, OSError), entered(self.region), server.connect() as store:
                sent = time.monotonic()
                store(row)
                self.writes.append(Write(row, server.region, sent, time.monotonic()))

        def watch() -> None:
            while True:
                time.sleep(KNOCK_INTERVAL_S)
                for server in [] if self.side(within_s=2 * KNOCK_INTERVAL_S) else servers:
                    threading.Thread(target=knock, args=(server, f"{next(clients)}/0"), daemon=True).start()

        threading.Thread(target=watch, daemon=True).start()

    def side(self, within_s: float = 1) -> str | None:
        """The side that has taken a recent write."""
        return next((last.side for last in self.writes[-1:] if last.sent > time.monotonic() - within_s), None)

    def await_writes(self, count: int = 2) -> None:
        before = len(self.writes)
        if not holds_within(PATIENCE_S, lambda: len(self.writes) >= before + count, interval_s=0.05):
            raise Failure(f"the client does not write; its last error: {''.join(self.errors[-1:])}")

    def await_rows(self, server: Server) -> None:
        newest = self.writes[-1].row
        wait_for(f"the newest row in {server.region}", lambda: newest in server.rows())

    def lost(self, server: Server) -> list[Write]:
        return find_lost(self.writes, server)

    def gaps(self, since: float) -> list[float]:
        """The seconds between two acknowledged writes."""
        times = [since, *(one.acknowledged for one in self.writes if one.acknowledged > since), time.monotonic()]
        return [later - earlier for earlier, later in itertools.pairwise(times)]

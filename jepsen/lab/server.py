"""What stories and clients need from a replicated server of any kind."""

import os
import signal
import subprocess
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Self

from lab.system import Failure, Json, send, wait_for
from lab.world import ADDRESS, ROOT, inside

# Stores one row, or raises `Failure` or `OSError`.
Store = Callable[[str], object]
# The time that a client waits for a connection or an answer.
CLIENT_TIMEOUT_S = 2
BAD_SETTING = "no_such_setting = 1\n"


class Refusal(Failure):
    """The server has refused a row, and keeps the connection."""


class Server(ABC):
    def __init__(self, region: str, port: int, data: Path) -> None:
        self.region, self.host, self.port, self.data = region, ADDRESS[region], port, data

    @abstractmethod
    def begin(self, primary: Self | None, is_synchronous: bool) -> None:
        """Creates and starts a primary that has a place for rows, or else a copy of `primary`."""

    @abstractmethod
    def service(self, servers: list[Self], is_synchronous: bool) -> Json:
        """The `spec` of a service that fails over by itself between these servers."""

    @abstractmethod
    def launch(self) -> None:
        """Starts the server as its unit would, and does not wait."""

    @abstractmethod
    def by_hand(self, verb: str) -> None:
        """What a person does to `start`, `stop`, `restart` or `promote` it."""

    @abstractmethod
    def connect(self) -> AbstractContextManager[Store]: ...

    @abstractmethod
    def rows(self) -> set[str]: ...

    @abstractmethod
    def count_copies(self, is_synchronous: bool) -> int:
        """The copies that receive its writes in this way."""

    def pids(self) -> list[int]:
        """The processes that run in its data directory. The first is the oldest."""

        def find() -> Iterator[int]:
            for folder in Path("/proc").glob("[0-9]*"):
                try:
                    if os.readlink(folder / "cwd") == str(self.data):
                        yield int(folder.name)
                except OSError:
                    continue

        return sorted(find())

    def kill(self) -> None:
        send(self.pids()[:1], signal.SIGSTOP)
        send(killed := self.pids(), signal.SIGKILL)
        wait_for("the end of the server", lambda: not any(os.path.exists(f"/proc/{pid}/cwd") for pid in killed), interval_s=0.02)

    def use_disk(self) -> None:
        """Makes the server notice a full disk."""
        return None

    def settings_file(self) -> Path:
        raise Failure("the lab cannot change the settings of this server")

    def spoil(self) -> None:
        """Crashes the server, and keeps it from starting until `mend`."""
        with open(self.settings_file(), "a") as file:
            file.write(BAD_SETTING)
        self.kill()

    def mend(self) -> None:
        self.settings_file().write_text(self.settings_file().read_text().replace(BAD_SETTING, ""))

    def write_bulk(self, megabytes: int) -> None:
        """Adds that much log, with 1,000 rows of the table `bulk` in each megabyte and in each transaction."""
        raise Failure("the lab cannot fill the log of this server")

    def side(self, **values: object) -> Json:
        return {"region": self.region, "agent": f"{self.region}-1", "host": self.host, "with": {key: str(value) for key, value in values.items()}}


def require_same_rows(primary: Server, copy: Server) -> None:
    """Clients may go on writing. So the copy must get all earlier rows of the primary, and may have none that the primary lacks afterwards."""
    earlier = primary.rows()
    wait_for(f"all rows in {copy.region}", lambda: earlier <= copy.rows())
    copied = copy.rows()
    wait_for(f"the rows of {copy.region} on the primary", lambda: copied <= primary.rows())


class Daemon(Server):
    """A server that SIGTERM stops cleanly."""

    @abstractmethod
    def promote(self) -> None: ...

    @abstractmethod
    def await_start(self) -> None: ...

    def by_hand(self, verb: str) -> None:
        if verb in ("stop", "restart"):
            send(self.pids()[:1], signal.SIGTERM)
            stopping = set(self.pids())
            wait_for("the end of the server", lambda: stopping.isdisjoint(self.pids()), interval_s=0.02)
        if verb in ("start", "restart"):
            self.launch()
            self.await_start()
        if verb == "promote":
            self.promote()

    def spawn(self, *words: object) -> None:
        """A supervisor starts no second server."""
        if not self.pids():
            with open(ROOT / f"server-{self.region}.log", "ab") as log:
                subprocess.Popen(["setsid", "--fork", *inside(self.region), *map(str, words)], stdin=subprocess.DEVNULL, stdout=log, stderr=log).wait()

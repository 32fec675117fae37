"""Carries out the steps of a story."""

import shutil
import signal as signals
import threading
import time
from collections.abc import Callable
from typing import Any

from failovers.pair import DISK_SIZE, Moment, Pair
from lab.delay import change_links
from lab.system import attempt, holds_within, send
from lab.world import ADDRESS, mount_disk

MAX_CRASHES = 5


class Stage:
    """Each verb of `story.grammar` is a method."""

    def __init__(self, pair: Pair[Any]) -> None:
        self.pair, self.world, self.home = pair, pair.world, pair.layout.sides[0]
        # Conditions that have not come, so that the story was not played as written.
        self.missed: list[str] = []
        self.idle_since: float | None = None
        self.idle_s = 0.0

    def writers(self) -> list[str]:
        return [side for side, witness in self.pair.witnesses.items() if witness.side(within_s=2)]

    def has_standby(self) -> bool:
        """There is one primary, and the other servers stream from it."""
        writers = self.writers()
        return len(writers) == 1 and self.pair.has_standby(writers[0])

    def is_redundant(self) -> bool:
        """The client writes to the only primary, and the other servers stream unless their hosts are off."""
        side = self.pair.client.side(within_s=2)
        return side is not None and self.writers() == [side] and (self.pair.databases.keys() - self.world.off == {side} or self.has_standby())

    def wait(self, seconds: str) -> None:
        time.sleep(float(seconds))

    def until(self, what: str, seconds: str = "150") -> None:
        seen_by_clients: dict[str, Callable[[], bool]] = {
            "stopped": lambda: self.pair.witnesses[self.home].is_refused,
            "moved": lambda: self.writers() == [self.pair.client.side()] != [self.home],
            "redundant": self.is_redundant,
        }
        condition = seen_by_clients.get(what) or (lambda: self.pair.has_reached(Moment[what.upper()]))
        if not holds_within(float(seconds), condition, interval_s=1 if what == "redundant" else 0.02):
            self.missed.append(what)

    def off(self, *regions: str) -> None:
        self.world.power_off(*regions)

    def lose_primary(self) -> None:
        self.off(self.pair.client.writes[-1].side)

    def on(self, *regions: str) -> None:
        for region in regions:
            self.pair.boot(region)

    def on_slowly(self, side: str) -> None:
        self.world.power_on(side)
        *others, last = self.pair.roles(side)
        for role in others:
            self.pair.start(role, side)
        time.sleep(8)
        self.pair.start(last, side)

    def shutdown(self, *regions: str) -> None:
        for region in regions:
            self.pair.shut_down(region)

    def fail_over(self, side: str) -> None:
        self.off(side)
        if not holds_within(60, lambda: self.pair.client.side() not in (None, side)):
            self.missed.append("failover")
        self.on(side)

    def cut(self, *regions: str) -> None:
        for region in regions:
            self.world.cut(region)

    def heal(self, *regions: str) -> None:
        for region in regions:
            self.world.heal(region)

    def drop(self, source: str, destination: str) -> None:
        self.world.drop(source, destination)

    def change_links(self, field: str, words: tuple[str, ...]) -> None:
        """One region stands for all of its links."""
        region, *others, amount = words
        change_links(((region, other) for other in others or self.pair.layout.regions() if other != region), **{field: float(amount)})

    def delay(self, *words: str) -> None:
        self.change_links("round_trip_ms", words)

    def jitter(self, *words: str) -> None:
        self.change_links("jitter_percent", words)

    def loss(self, *words: str) -> None:
        self.change_links("loss_percent", words)

    def narrow(self, *words: str) -> None:
        self.change_links("mbit", words)

    def kill_leader(self, *regions: str) -> None:
        for region in regions:
            self.pair.kill(self.pair.roles(region)[0], region)

    def start_leader(self, *regions: str) -> None:
        for region in regions:
            self.pair.start(self.pair.roles(region)[0], region)

    def crash(self, side: str) -> None:
        self.pair.kill("database", side)

    def spoil(self, side: str) -> None:
        self.pair.databases[side].spoil()

    def mend(self, side: str) -> None:
        self.pair.databases[side].mend()

    def keep_crashing(self, side: str) -> None:
        for _ in range(MAX_CRASHES):
            self.crash(side)
            time.sleep(2)
            if not holds_within(60, self.writers) or side not in self.writers():
                break

    def stall(self, side: str) -> None:
        self.world.stall(side, self.pair.databases[side].port, self.pair.databases.keys() - {side})

    def unstall(self) -> None:
        self.world.unstall()

    def supervisor(self, side: str) -> None:
        self.pair.start("database", side)

    def signal(self, side: str, name: str) -> None:
        send(self.pair.databases[side].pids(), signals.Signals[f"SIG{name}"])

    def by_hand(self, side: str, verb: str) -> None:
        self.pair.databases[side].by_hand(verb)

    def firewall(self, side: str) -> None:
        self.world.block(side, self.pair.databases[side].port, f"ip saddr {ADDRESS['outside']}")

    def block(self, side: str) -> None:
        self.world.block(side, self.pair.databases[side].port, "")

    def unblock(self, side: str) -> None:
        self.world.unblock(side)

    def fill(self, side: str) -> None:
        server = self.pair.databases[side]
        mount_disk(server.data.parent, str(shutil.disk_usage(server.data).used + 2**20))
        attempt("dd", "if=/dev/zero", f"of={server.data.parent}/filler", "bs=4k", "count=1000")
        server.use_disk()

    def enlarge(self, side: str) -> None:
        mount_disk(self.pair.databases[side].data.parent, DISK_SIZE)

    def idle(self) -> None:
        if self.idle_since is None:
            for client in (self.pair.client, *self.pair.witnesses.values()):
                client.turn.acquire()
            self.idle_since = time.monotonic()

    def busy(self) -> None:
        if self.idle_since is not None:
            self.idle_s, self.idle_since = self.idle_s + time.monotonic() - self.idle_since, None
            for client in (self.pair.client, *self.pair.witnesses.values()):
                client.turn.release()

    def move(self) -> None:
        threading.Thread(target=holds_within, args=(0, self.pair.switch_over), daemon=True).start()

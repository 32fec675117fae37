"""Turns what the clients saw during an event into figures, and decides what is harm."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Literal, NamedTuple

from lab.system import Json

STORES = ("db", "cache")
MAX_UNPAGED_S = 30


class Event(NamedTuple):
    name: str
    old: str
    new: str
    cut: Literal["power", "network"] | None = None


class Write(NamedTuple):
    """An order, or a write of a witness. It was answered `at`."""

    item: str
    sent: float
    at: float
    sides: dict[str, str]
    error: str | None = None


@dataclass
class Outcome:
    event: Event
    began: float
    ended: float
    orders: list[Write]
    witnessed: list[Write]
    # By store: the acknowledged writes that it lacks since this event, however old they are.
    lost: dict[str, list[Write]]
    promotions: list[Json]
    pages: list[float]
    ledger: list[str]
    load: float

    def gaps(self) -> list[tuple[float, float]]:
        return list(pairwise(sorted([self.began, self.ended, *(order.at for order in self.orders if not order.error)])))

    def errors(self) -> int:
        return sum(bool(order.error) for order in self.orders)

    def lost_s(self, store: str) -> float:
        """The time that the lost writes certainly span."""
        lost = self.lost[store]
        return max(0, max(write.sent for write in lost) - min(write.at for write in lost)) if lost else 0

    def announced_s(self, store: str) -> float:
        """Only a side that is cut off gets the larger of Baton's two bounds. An unknown loss announces nothing."""
        bound = "loss_if_writing_ms" if self.event.cut == "network" else "loss_ms"
        return float(sum(one[bound] or 0 for one in self.promotions if one["data"] == store)) / 1000

    def acknowledged(self, store: str) -> list[Write]:
        # Not the orders: their answers wait for the other store, so their times say little about this one.
        return [write for write in self.witnessed if store in write.sides and not write.error]

    def taken_over(self, store: str) -> float:
        if self.event.old == self.event.new:
            return self.began
        writes = self.acknowledged(store) + self.orders
        return min((write.at for write in writes if write.sides.get(store) == self.event.new), default=self.ended)

    def late_writes(self, store: str) -> int:
        first = self.taken_over(store)
        late = [write for write in self.acknowledged(store) if write.at > first]
        late += [order for order in self.orders if order.sent > first and not order.error]
        return sum(write.sides[store] != self.event.new for write in late)

    def harms(self) -> Iterator[str]:
        event = self.event
        for store in STORES:
            if {write.sides.get(store) for write in self.witnessed} - {None} != {"east", "west"}:
                yield f"no verdict: {store} lacks a witness"
            if late := self.late_writes(store):
                yield f"two writers: the old side of {store} acknowledged {late} writes after the first of {event.new}"
            if self.lost[store] and self.lost_s(store) >= self.announced_s(store):
                yield f"an unannounced loss: {store} lost {len(self.lost[store])} writes of {self.lost_s(store):.2f} s, and Baton announced {self.announced_s(store):.2f} s"
            first = self.taken_over(store)
            if refused := [write for write in self.witnessed if write.error and write.sent > first and write.sides.get(store) == event.new]:
                yield f"a healthy side stopped: {store} in {event.new} refused {len(refused)} writes: {refused[0].error}"
            if sum(one["data"] == store for one in self.promotions) > (event.old != event.new):
                yield f"a repeated step: {store} was promoted more often than it had to move"
        if event.old == event.new and self.errors():
            yield f"a healthy side stopped: {self.errors()} orders failed, although nothing had to move"
        yield from (f"a repeated step: {line}" for line, count in Counter(self.ledger).items() if count > 1)
        if event.cut and not self.pages:
            yield f"an outage without a page: {event.old} was lost"
        for began, ended in self.gaps():
            if ended - began > MAX_UNPAGED_S and not any(began <= page <= ended for page in self.pages):
                yield f"an outage without a page: no order for {ended - began:.1f} s"

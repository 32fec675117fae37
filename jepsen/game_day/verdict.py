"""Turns what the clients saw during an event into figures, and decides what is harm."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from lab.system import Json

STORES = {"db": "PostgreSQL", "cache": "Redis", "stock": "Patroni"}
# Baton pages after 30 s, and the message may need a new leader.
MAX_UNPAGED_S = 45
# The canary asks once a second, and the probe needs two seconds to give a silent host up.
MAX_DISAGREEMENT_S = 5
# Once the stores serve, Baton may need a new leader. It then starts the web server and changes the name, whose TTL is five seconds.
MAX_UNEXPLAINED_S = 20


class Event(NamedTuple):
    name: str
    # How often each store may be promoted. With 0, no order may fail. With 1, a new primary must refuse no write.
    promotions: int | None = None
    # Nothing keeps Baton from running a web server.
    keeps_web: bool = True
    # No link loses so many packets that a probe may fail beside a canary that succeeds.
    keeps_links: bool = True


class Write(NamedTuple):
    """An order, or a write of a probe or a witness. It was answered `at`."""

    item: str
    sent: float
    at: float
    sides: dict[str, str]
    error: str | None = None


class Span(NamedTuple):
    began: float
    ended: float

    def seconds(self) -> float:
        return self.ended - self.began

    def overlaps(self, other: "Span") -> bool:
        return self.began < other.ended and other.began < self.ended


def merge(spans: list[Span]) -> list[Span]:
    """Joins all spans that overlap, also through others."""
    merged: list[Span] = []
    for span in sorted(spans):
        if merged and merged[-1].overlaps(span):
            merged[-1] = Span(merged[-1].began, max(merged[-1].ended, span.ended))
        else:
            merged.append(span)
    return merged


class Promotion(NamedTuple):
    store: str
    side: str
    run_began: float
    # An unknown loss announces nothing.
    announced_s: float


@dataclass
class Outcome:
    event: Event
    span: Span
    # By store, when the event began.
    primaries: dict[str, str]
    orders: list[Write]
    probed: list[Write]
    witnessed: list[Write]
    # By store: the acknowledged writes that it lacks since this event, however old they are.
    lost: dict[str, list[Write]]
    promotions: list[Promotion]
    new_timelines: int
    # By store: the outages that Baton has recorded.
    receipts: dict[str, list[Span]]
    pages: list[Json]
    ledger: list[str]
    load: float

    def gaps(self, writes: list[Write]) -> list[Span]:
        return [Span(*ends) for ends in pairwise(sorted([*self.span, *(write.at for write in writes if not write.error)]))]

    def store_gaps(self, store: str) -> list[Span]:
        return self.gaps([write for write in self.probed if store in write.sides])

    def unexplained_s(self, gap: Span) -> float:
        """The part of a gap between orders in which all stores took the writes of their probes."""
        outages = sorted(one for store in STORES for one in self.store_gaps(store) if one.seconds() > 1 and one.overlaps(gap))
        seconds, at = 0.0, gap.began
        for outage in [*outages, Span(gap.ended, gap.ended)]:
            seconds, at = seconds + max(0, outage.began - at), max(at, outage.ended)
        return seconds

    def errors(self) -> int:
        return sum(bool(order.error) for order in self.orders)

    def lost_s(self, store: str) -> float:
        """The time that the lost writes span. Pauses between them do not count, because two failovers can each lose some."""
        lost = sorted(self.lost[store], key=lambda write: write.at)
        return sum(step for first, second in pairwise(lost) if (step := second.at - first.at) < 1)

    def announced_s(self, store: str) -> float:
        return sum(one.announced_s for one in self.promotions if one.store == store)

    def late_writes(self, store: str) -> list[Write]:
        """Only a promotion lets another side write. Not the orders: their answers wait for the other store."""
        primary, late = self.primaries[store], []
        unused = [one for one in self.promotions if one.store == store]
        for write in sorted((write for write in self.witnessed if store in write.sides and not write.error), key=lambda write: write.at):
            if write.sides[store] == primary:
                continue
            if reason := next((one for one in unused if one.side == write.sides[store] and one.run_began < write.at), None):
                primary, unused = reason.side, [one for one in unused if one.run_began > reason.run_began]
            else:
                late.append(write)
        return late

    def refusals(self, store: str) -> list[Write]:
        """The writes that the last primary has refused to its witness, after it had begun to serve."""
        own = [write for write in self.witnessed if store in write.sides]
        last = max((write for write in own if not write.error), key=lambda write: write.at).sides
        first = min(write.at for write in own if write.sides == last and not write.error)
        return [write for write in own if write.sides == last and write.error and write.sent > first]

    def disagreements(self, store: str) -> Iterator[str]:
        """Wherever the probe or Baton saw an outage, the receipts must cover the probe's gap. They may add the time in which no order arrived, because those pass poolers and sentinels."""
        of_orders = [gap for gap in self.gaps(self.orders) if gap.seconds() > 1]
        gaps, receipts = [gap for gap in self.store_gaps(store) if gap.seconds() > 1], self.receipts.get(store, [])
        for around in merge([*gaps, *receipts]):
            counted, stated, longest = (sum(one.seconds() for one in seen if one.overlaps(around)) for seen in (gaps, receipts, of_orders))
            if not counted - MAX_DISAGREEMENT_S <= stated <= max(counted, longest) + MAX_DISAGREEMENT_S:
                yield f"a wrong receipt: {store} took no write for {counted:.1f} s from {around.began:.0f}, and Baton says {stated:.1f} s"

    def harms(self) -> Iterator[str]:
        allowed = self.event.promotions
        for store in STORES:
            promotions = sum(one.store == store for one in self.promotions)
            if not {write.sides.get(store) for write in self.witnessed} >= {"east", "west"}:
                yield f"no verdict: {store} lacks a witness"
            if late := self.late_writes(store):
                yield f"two writers: {store} acknowledged {len(late)} writes on a side that was not the primary, such as {late[0]}"
            if self.lost[store] and self.lost_s(store) >= self.announced_s(store):
                yield f"an unannounced loss: {store} lost {len(self.lost[store])} writes of {self.lost_s(store):.2f} s, and Baton announced {self.announced_s(store):.2f} s"
            if allowed in (0, 1) and (refused := self.refusals(store)):
                yield f"a healthy side stopped: {store} refused {len(refused)} writes, such as {refused[0]}"
            if allowed is not None and promotions > allowed or store == "db" and self.new_timelines > promotions:
                yield f"a repeated step: {store} was promoted more often than it had to move"
            yield from self.disagreements(store) if self.event.keeps_links else []
        if allowed == 0 and self.errors():
            yield f"a healthy side stopped: {self.errors()} orders failed, although nothing had to move"
        yield from (f"a repeated step: {line}" for line, count in Counter(self.ledger).items() if count > 1)
        for gap in self.gaps(self.orders):
            if gap.seconds() > MAX_UNPAGED_S and not any(gap.began <= page["at"] <= self.span.ended for page in self.pages):
                yield f"an outage without a page: no order for {gap.seconds():.1f} s"
            if self.event.keeps_web and self.event.keeps_links and (seconds := self.unexplained_s(gap)) > MAX_UNEXPLAINED_S:
                yield f"an outage beside healthy machines: no order for {seconds:.1f} s from {gap.began:.0f}, although all stores served"

"""The regions of a managed PostgreSQL are an ocean apart, and their links fail."""

from lab import postgres
from lab.client import Client
from lab.cluster import Cluster
from lab.delay import add_oceans, change_links
from lab.system import wait_for
from lab.world import REGIONS, World
from trials.trial import Group, Suite

EASTS_LINKS = [("east", "west"), ("east", "north")]


class Shop:
    def __init__(self, world: World) -> None:
        add_oceans(REGIONS)
        self.world, self.cluster = world, Cluster(world, "wan")
        self.east, self.west = servers = [postgres.Postgres("east"), postgres.Postgres("west")]
        for server in servers:
            server.begin(None if server is self.east else self.east, False)
            self.cluster.start_keeper(server.region, "")
        self.cluster.apply("Service", "shop", **self.east.service(servers, False))
        self.cluster.lead_from("east")
        self.cluster.retry("status", "--strict")
        self.client = Client(world, servers)
        self.client.await_writes()

    def await_gap(self, ms: int) -> dict[str, int]:
        return wait_for("the gap", lambda: next((gap for gap in self.cluster.json("service", "show", "shop")["lease"]["gaps"] if gap["lasted_ms"] >= ms), None))


group = Group("distance", postgres.NEEDS, Shop)


@group.trial(suite=Suite.CI)
def lease_that_runs_out(shop: Shop) -> None:
    """The gap is recorded, although its keeper no longer has the permit when the link returns."""
    change_links(EASTS_LINKS, loss_percent=100)
    wait_for("a failover", lambda: shop.client.side() == "west")
    change_links(EASTS_LINKS, loss_percent=0)
    gap = shop.await_gap(5000)
    assert gap["covering_ms"] is None or gap["covering_ms"] > gap["lasted_ms"], gap
    assert "without a renewal until" in shop.cluster.baton("service", "show", "shop")
    shop.cluster.replace_leader()
    assert shop.await_gap(5000) == gap


@group.trial()
def cut_in_one_direction(shop: Shop) -> None:
    """East still hears the others, which do not hear it."""
    for other in ("west", "north"):
        shop.world.drop("east", other)
    wait_for("a failover", lambda: shop.client.side() == "west")
    shop.world.heal("east")
    shop.cluster.retry("status", "--strict")
    assert {write.side for write in shop.client.lost(shop.west)} <= {"east"}
    shop.client.await_rows(shop.east)

"""Managed services with more than two sides, and changes of their sides."""

import os
import re
from pathlib import Path

from lab.client import Client
from lab.cluster import Cluster
from lab.postgres import BIN, NEEDS, TABLE, Postgres, make_folder, managed_spec
from lab.system import Failure, Json, run, wait_for
from lab.world import ADDRESS, PROGRAMS, REGIONS, ROOT, World, install
from trials.managed import ARCHIVE
from trials.trial import Group, Suite

SEVEN = [*REGIONS, "east-a", "east-b", "south", "central"]


class Shop:
    """A primary in east. The other hosts have agents and empty disks."""

    def __init__(self, world: World, regions: list[str] = REGIONS, settings: str = "") -> None:
        self.world, self.cluster = world, Cluster(world, "regional", regions=regions)
        self.servers = {region: Postgres(region) for region in regions}
        self.servers["east"].create("unix_socket_directories='@postgres'\n" + settings).sql(TABLE)
        self.client = Client(world, list(self.servers.values()))

    def keep(self, *regions: str) -> None:
        for region in regions:
            self.cluster.start_keeper(region, "--protect shop=5432")

    def apply(self, *regions: str, never: str = "", **values: object) -> None:
        spec = managed_spec(*(self.servers[region] for region in regions), **values)
        spec["sides"] = [side | ({"failover": "never"} if side["region"] == never else {}) for side in spec["sides"]]
        self.cluster.apply("Service", "shop", **spec)

    def refuses(self, text: str, *regions: str) -> bool:
        """False if the file is accepted."""
        try:
            self.apply(*regions)
        except Failure as error:
            assert text in str(error), error
            return True
        return False

    def show(self) -> Json:
        return dict(self.cluster.json("service", "show", "shop"))

    def await_copies(self, primary: str, *copies: str) -> None:
        wait_for(f"the client in {primary}", lambda: self.client.side() == primary)
        wait_for("the copies", lambda: {side["region"] for side in self.show()["sides"] if side["follows"]} == set(copies))
        for copy in copies:
            self.client.await_rows(self.servers[copy])

    def await_whole(self, primary: str, *copies: str) -> None:
        self.await_copies(primary, *copies)
        wait_for("a service that could fail over", lambda: self.show()["health"] == "serving")
        assert not self.client.lost(self.servers[primary])

    def await_names(self, primary: str, names: str) -> None:
        """`names` is a regular expression."""
        wait_for(f"commits that wait for {names}", lambda: re.fullmatch(rf"ANY 1 \({names}\)", self.servers[primary].sql("SHOW synchronous_standby_names")))

    def slots(self, region: str) -> set[str]:
        return set(self.servers[region].sql("SELECT slot_name FROM pg_replication_slots").split())

    def if_lost(self, *words: str) -> dict[str, Json]:
        return {one["if_lost"]: one for one in self.cluster.json("ready", *words)["services"]}


group = Group("sides", NEEDS, Shop)


@group.trial(suite=Suite.CI)
def added_and_removed(shop: Shop) -> None:
    """The servers have no `wal_log_hints`, so a copy that could not simply follow would need a base backup."""
    shop.keep("east", "west")
    shop.apply("east", "west", synchronous=True)
    shop.await_whole("east", "west")
    errors = len(shop.client.errors)
    shop.apply("east", "west", "north", synchronous=True)
    shop.cluster.await_problem("shop", "baton keeper --region north")
    shop.keep("north")
    shop.await_whole("east", "west", "north")
    # A side that is added has a server number.
    names = {"north": r"baton_north\$\d+", "west": "baton_west"}
    shop.await_names("east", ",".join(names.values()))
    assert len(shop.client.errors) == errors, shop.client.errors

    wait_for("a service that survives each region", lambda: [one["ready"] for one in shop.if_lost().values()] == [True] * 3)
    assert [(loss["copy"], loss["ms"]) for loss in shop.if_lost()["east"]["loss"]] == [("west", 0), ("north", 0)]
    assert "only a copy that would be lost too" in str(shop.if_lost("--if-lost", "west,east")["east,west"]["problems"])

    marks = {region: shop.servers[region].data / "mark" for region in ("west", "north")}
    for mark in marks.values():
        mark.write_text(mark.parent.name)
    shop.world.power_off("east")
    primary = wait_for("the failover", lambda: next((region for region in marks if shop.client.side() == region), None))
    (copy,) = marks.keys() - {primary}
    shop.await_copies(primary, copy)
    shop.await_names(primary, names[copy])
    assert marks[copy].read_text() == marks[copy].parent.name
    assert shop.slots(primary) == {"baton_east", f"baton_{copy}"}

    errors = len(shop.client.errors)
    shop.apply("west", "north", synchronous=True)
    shop.await_whole(primary, copy)
    assert shop.slots(primary) == {f"baton_{copy}"}
    assert len(shop.client.errors) == errors, shop.client.errors


@group.trial()
def never(shop: Shop) -> None:
    shop.keep(*REGIONS)
    shop.apply("east", "north", "west", never="north")
    shop.await_whole("east", "north", "west")
    assert "failover: never" in shop.cluster.baton("service", "move", "shop", "--to", "north", check=False)
    shop.cluster.baton("drill", "run", "shop-move", check=False)
    assert shop.cluster.await_step("shop-move-1", "rehearse", "succeeded")["region"] == "west"
    shop.world.power_off("east")
    shop.await_copies("west", "north")
    assert not shop.show()["lease"]["lasts_ms"]


@group.trial(SEVEN, "wal_log_hints=on")
def seven(shop: Shop) -> None:
    shop.keep(*SEVEN)
    shop.apply(*SEVEN)
    shop.await_whole(*SEVEN)
    shop.cluster.baton("service", "move", "--from", "east,west", "--from", "north", "--wait")
    shop.await_whole("east-a", *(region for region in SEVEN if region != "east-a"))


@group.trial(REGIONS, "wal_log_hints=on")
def copy_is_ahead(shop: Shop) -> None:
    """North crashes with writes that the next primary lacks, and its control file does not know their timeline."""
    shop.keep(*REGIONS)
    shop.apply(*REGIONS)
    shop.await_whole(*REGIONS)
    shop.cluster.baton("service", "move", "shop", "--to", "west", "--wait")
    shop.await_whole("west", "east", "north")
    shop.world.drop("west", "east")
    shop.client.await_writes(10)
    shop.client.await_rows(shop.servers["north"])
    shop.world.kill("agent", "north")
    shop.servers["north"].kill()
    shop.world.kill("keeper", "west")
    shop.world.kill("agent", "west")
    shop.servers["west"].kill()
    shop.world.heal("west")
    shop.await_copies("east")
    shop.world.spawn("agent", "north")
    shop.await_copies("east", "north")
    assert "failed" not in shop.cluster.baton("run", "list", "--plan", "shop-follow")
    assert shop.client.lost(shop.servers["north"]) == shop.client.lost(shop.servers["east"]) != []


@group.trial(REGIONS, f"archive_mode=on\narchive_command='cp %p {ARCHIVE}/%f'\nrestore_command='cp {ARCHIVE}/%f %p'")
def archive_goes_past_the_fork(shop: Shop) -> None:
    """The old primary archives its last segment after the failover, and before north follows the new one."""
    make_folder(ARCHIVE)
    shop.keep(*REGIONS)
    shop.apply(*REGIONS)
    shop.await_whole(*REGIONS)
    shop.world.kill("agent", "north")
    shop.servers["north"].kill()
    segment = shop.servers["east"].sql("SELECT pg_walfile_name(pg_current_wal_lsn())")
    shop.world.cut("east")
    shop.await_copies("west")
    shop.servers["east"].control("stop", "--no-wait")
    wait_for("the last segment of east", (ARCHIVE / segment).exists)
    shop.world.spawn("agent", "north")
    shop.await_copies("west", "north")
    assert "failed" not in shop.cluster.baton("run", "list", "--plan", "shop-follow")


@group.trial()
def log_is_limited(shop: Shop) -> None:
    shop.keep(*REGIONS)
    shop.apply(*REGIONS, **{"keep-log": "32MB"})
    shop.await_whole(*REGIONS)
    shop.world.power_off("north")
    primary = shop.servers["east"]
    primary.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name = 'baton_north'")
    wait_for("the end of the slot", lambda: primary.sql("SELECT txid_current(); SELECT pg_switch_wal()") and shop.slots("east") == {"baton_west"}, interval_s=1)
    primary.sql("CHECKPOINT")
    shop.world.power_on("north")
    for role in ("coordinator", "keeper", "agent"):
        shop.world.spawn(role, "north")
    shop.await_whole(*REGIONS)


@group.trial()
def keepers_out_of_reach(shop: Shop) -> None:
    shop.keep(*REGIONS)
    shop.apply("east", "west")
    shop.await_whole("east", "west")
    shop.world.block("west", 7005)
    shop.cluster.await_problem("shop", "does not reach")
    assert shop.refuses("the keeper in east does not reach the one in west", *REGIONS)
    shop.world.unblock("west")
    shop.world.block("north", 7005)
    wait_for("the third side", lambda: not shop.refuses("does not reach", *REGIONS))
    shop.await_copies(*REGIONS)
    shop.cluster.await_problem("shop", "does not reach")
    # The primary does not depend on the keeper that it cannot reach.
    errors = len(shop.client.errors)
    for region in REGIONS:
        shop.world.kill("coordinator", region)
    shop.client.await_writes(100)
    assert len(shop.client.errors) == errors, shop.client.errors
    for region in REGIONS:
        shop.world.spawn("coordinator", region)
    shop.world.unblock("north")
    shop.await_whole(*REGIONS)


@group.trial(suite=Suite.RELEASE, needs=("$BATON_RELEASE",))
def released_keepers(shop: Shop) -> None:
    """A pair works with released keepers, and a third side needs new ones."""
    program = (PROGRAMS / "baton").readlink()
    install("baton-released", Path(os.environ["BATON_RELEASE"]))
    for region, server in shop.servers.items():
        flags = f"--region {region} --listen {server.host}:7005 --protect shop=5432 --servers {shop.cluster.servers} --data-dir {ROOT}/keeper-{region}"
        shop.world.spawn("keeper", region, "baton-released", "keeper", *flags.split())
    shop.apply("east", "west")
    shop.await_whole("east", "west")
    install("baton-released", program)
    errors = len(shop.client.errors)
    for region in ("west", "east"):
        assert shop.refuses("only two sides", *REGIONS)
        shop.world.kill("keeper", region)
        shop.world.spawn("keeper", region)
    wait_for("the third side", lambda: not shop.refuses("only two sides", *REGIONS))
    shop.cluster.await_problem("shop", "the keeper in north supports only two sides")
    shop.world.kill("keeper", "north")
    shop.world.spawn("keeper", "north")
    shop.await_whole(*REGIONS)
    assert len(shop.client.errors) == errors, shop.client.errors


@group.trial()
def rescued_from_a_replica(shop: Shop) -> None:
    """Only north has the last writes of a lost primary, and it may never take over."""
    shop.keep(*REGIONS)
    shop.apply(*REGIONS, never="north")
    shop.await_whole("east", "west", "north")
    shop.world.stall("east", 5432, ["west"])
    shop.client.await_writes(20)
    shop.client.await_rows(shop.servers["north"])
    rows = shop.servers["north"].rows()
    assert not rows <= shop.servers["west"].rows()
    shop.world.power_off("east")
    shop.await_copies("west", "north")
    assert rows <= shop.servers["west"].rows()


@group.trial()
def slot_of_a_former_server(shop: Shop) -> None:
    shop.keep(*REGIONS)
    shop.apply("east", "west")
    shop.await_whole("east", "west")
    receiver = [BIN / "pg_receivewal", "-h", ADDRESS["east"], "-U", "postgres", "--slot=baton_north", "-D", make_folder(ROOT / "former")]
    run(*receiver, "--create-slot")
    shop.world.spawn("former", "outside", *receiver)
    shop.apply(*REGIONS)
    wait_for("its address", lambda: f"the server at {ADDRESS['outside']} uses" in shop.cluster.baton("status", check=False))
    shop.world.kill("former", "outside")
    shop.await_whole(*REGIONS)

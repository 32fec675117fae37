"""The deployment of the PostgreSQL example: the kit, a balancer in each region, a name server, backups, a power switch and clients."""

import time

from lab import postgres
from lab.backups import Backups
from lab.client import Client, Write, find_late, span_s
from lab.cluster import Cluster
from lab.postgres import TABLE, Postgres, kit_values
from lab.servers import Knot
from lab.system import EXAMPLES, edit, run
from lab.world import ROOT, World, frozen, inside, install, mount_disk, write_file

FILES = EXAMPLES / "postgres"
NEEDS = [*postgres.NEEDS, "pgbackrest", "haproxy", "knotd", "kdig", "knsupdate", "socat"]
NAME = "db.shop.test"
# The first failover.
RUN = "shop-failover-1"
POWER_SWITCH = 'while pids=$(ip netns pids "$1") && [ -n "$pids" ]; do [ "$2" = off ]; kill -KILL $pids || true; done'
# The agents' leases end before the trigger's silence does.
SHORT_LEASES = "lease_ms = 5000\n"
FAULTS = {"east": "--faults cut", "west": "--faults slow,disk-full"}


class Shop:
    def __init__(self, world: World, settings: str = "") -> None:
        self.world = world
        install("power-switch", POWER_SWITCH)
        self.east, self.west = Postgres("east"), Postgres("west", folder=mount_disk(ROOT / "disk-west", "400m"))
        self.backups = {server.region: Backups(server) for server in (self.east, self.west)}
        self.east.create(f"{self.backups['east'].settings}\n{settings}", "--wal-segsize=4").sql(TABLE)
        self.west.copy(self.east.login("west"), self.backups["west"].settings)
        self.backups["east"].begin()
        self.names = Knot(world, "north", f"db 5 A {self.east.host}", ["shop.test"])
        balancer = (FILES / "haproxy.cfg").read_text()
        for server in (self.east, self.west):
            world.spawn("haproxy", server.region, "haproxy", "-db", "-f", write_file(f"{server.region}.cfg", edit(balancer, {self.east.host: server.host})))
        self.cluster = Cluster(world, config=SHORT_LEASES, agent_flags=FAULTS)
        # On a busy machine, the newest measurement can be old.
        self.cluster.write_kit("postgres", kit_values(self.east, self.west) | {"rpo": "1m"})
        # The regions share one file system.
        changes = {"/etc/pgbackrest.conf": f'"{ROOT}/pgbackrest-${{params.to}}.conf"', "rpo: 30s": "rpo: 1m"}
        write_file("shop/failover.yaml", edit((FILES / "failover.yaml").read_text(), changes))
        run("sh", "-c", "sed -i 's/shop-move/shop-failover/' shop/service.yaml shop/*.trigger.yaml; sed -i 's/start: ask/start: run/' shop/*-lost.trigger.yaml")
        self.cluster.baton("apply", "shop")
        self.cluster.baton("trigger", "disable", "shop-down", "--reason", "the trials start that failover themselves")
        self.client = Client(world, f"host={NAME} port=5000")
        self.witnesses = [Client(world, [server], server.region) for server in (self.east, self.west)]
        self.client.await_writes(10)
        self.cluster.await_ready("shop-move")
        self.moved_at = 0.0

    def edit_plan(self, name: str, changes: dict[str, str]) -> None:
        """Registers a new version of `move` or `failover`."""
        self.cluster.register("Plan", edit((ROOT / f"shop/{name}.yaml").read_text(), changes))

    def lose_database(self, unsent: int = 5) -> None:
        """The primary dies, and the standby lacks that many of the client's last writes."""
        with frozen(self.east.process("walsender")):
            self.client.await_writes(unsent)
            self.east.kill()

    def fail_over(self, *words: str) -> None:
        self.cluster.start("shop-failover", *words)

    def require_sole_primary(self, server: Postgres, changes: int) -> list[Write]:
        """Checks the clients' writes since the last call, and the zone. Returns the writes that are lost."""
        self.client.await_writes(5)
        assert self.names.look_up(NAME) == server.host, f"the name points to {self.names.look_up(NAME)}"
        assert self.client.writes[-1].side == server.region, f"the client still writes to {self.client.writes[-1].side}"
        old = "east" if server is self.west else "west"
        writes = [one for client in (self.client, *self.witnesses) for one in client.writes if one.acknowledged > self.moved_at]
        assert not find_late(writes, old), find_late(writes, old)
        assert self.names.count_changes("shop.test") == changes, f"the zone has changed {self.names.count_changes('shop.test')} times"
        self.moved_at = time.monotonic()
        return self.client.lost(server)

    def require_failover(self, changes: int = 1) -> list[Write]:
        """The run has succeeded with one promotion and one backup, and has lost no more than it announced."""
        # `run wait` would also end at a gate that asks until the next measurement.
        self.cluster.await_step(RUN, "backup", "succeeded")
        steps, shown = self.cluster.finish(RUN), self.cluster.show(RUN)
        lost = self.require_sole_primary(self.west, changes)
        assert [file.name for file in self.west.data.glob("pg_wal/*.history")] == ["00000002.history"]
        assert [one.get("annotation") for one in self.backups["west"].list()] == [None, {"run-id": RUN}]
        (promotion,) = shown["promotions"]
        announced_ms = promotion["loss_if_writing_ms"]
        assert announced_ms is not None and span_s(lost) * 1000 <= announced_ms, (lost, announced_ms)
        if steps["close-old"]["status"] == "succeeded":
            assert "MAINT" in run(*inside("east"), "socat", "-", "TCP:127.0.0.1:9999", text="show stat\n"), "the old balancer is open"
        recovery = shown["recovery"]
        assert recovery["over"] and recovery["stop"] == "move-dns" and recovery["elapsed_ms"] < shown["elapsed_ms"], shown
        return lost

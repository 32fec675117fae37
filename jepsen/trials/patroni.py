"""Moves a database between two Patroni clusters with the example. A client writes through HAProxy, and must lose nothing."""

import json
import os

from lab import postgres
from lab.client import Client
from lab.cluster import Cluster
from lab.postgres import BIN, TABLE, Postgres
from lab.servers import Knot, request, start_alerting, start_etcd, start_patroni
from lab.system import EXAMPLES, Json, run, wait_for
from lab.world import ADDRESS, World, install
from trials.trial import Group

FILES = EXAMPLES / "patroni"
OTHER = {"east": "west", "west": "east"}
# With five coordinators, the cluster survives the loss of east and of one more.
PLACES = ["east", "west", "north", "west", "north"]
SWITCH_PORT = """router='nsenter --net=/proc/1/ns/net ip'
if [ "$2" = down ]; then $router link set "$1" down; else $router -o link show "$1" | grep -qv '[<,]UP[,>]'; fi"""


class Shop:
    def __init__(self, world: World, kills_leader: bool) -> None:
        self.world, self.kills_leader = world, kills_leader
        os.environ.update(PATRONI_AUTHORIZATION="Basic dHJpYWw6dHJpYWw=", PGPASSWORD="trial")
        install("switch-port", SWITCH_PORT)
        hosts = {"pg.east": "east", "pg.west": "west", "edge": "north"}
        Knot(world, "north", "\n".join(f"{name} 5 A {ADDRESS[region]}" for name, region in hosts.items()), ["shop"])
        self.databases = {side: Postgres(side) for side in OTHER}
        self.start_database("east", {})
        wait_for("east to lead", lambda: request("east", 8008, "primary"))
        self.databases["east"].sql(TABLE)
        self.start_database("west", {"standby_cluster": {"host": "pg.east.shop", "port": 5432}})
        wait_for("west to follow", lambda: self.databases["east"].sql("SELECT 1 FROM pg_stat_replication WHERE application_name = 'pg-west' AND state = 'streaming'"))
        for side, other in OTHER.items():
            setting = {"postgresql": {"parameters": {"synchronous_standby_names": json.dumps(f"pg-{other}")}}}
            wait_for(f"the settings of {side}", lambda: request(side, 8008, "config", setting, "PATCH"))
        wait_for("commits to wait", lambda: self.databases["east"].sql("SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'"))
        world.spawn("haproxy", "north", "haproxy", "-db", "-f", FILES / "conf/haproxy.cfg")
        self.cluster = Cluster(world, config=(FILES / "conf/coordinator.toml").read_text(), places=PLACES)
        start_alerting(world, self.cluster.servers, FILES / "conf/alerts.yaml", "patroni", dict.fromkeys(OTHER, 8008))
        self.cluster.baton("apply", FILES / "plans")
        self.client = Client(world, "host=edge.shop port=5000", interval_s=0.02)
        self.client.await_writes(20)

    def start_database(self, side: str, shared: Json) -> None:
        server = self.databases[side]
        parameters = {"wal_log_hints": "on", "wal_keep_size": "256MB", "max_connections": 50, "wal_retrieve_retry_interval": "200ms"}
        shared = shared | {"ttl": 20, "loop_wait": 2, "retry_timeout": 5, "postgresql": {"use_pg_rewind": True, "parameters": parameters}}
        # How a side without data gets them while Patroni has no leader to copy from.
        copy = {"command": f"{BIN}/pg_basebackup -D {server.data} -h pg.{OTHER[side]}.shop -U standby -X stream -c fast", "no_leader": True, "no_params": True}
        start_etcd(self.world, side, [side])
        start_patroni(self.world, server, [side], shared, {"parameters": {"unix_socket_directories": "", "shared_buffers": "32MB"}, "copy": copy})

    def follow(self, name: str, primary: str) -> None:
        """Waits for the end of a run, and checks the client's rows."""
        if self.kills_leader:
            self.cluster.replace_leader()
        self.cluster.finish(name)
        self.client.await_writes(20)
        server = self.databases[primary]
        assert not server.is_standby() and not self.client.lost(server), self.client.lost(server)
        assert server.sql("SELECT count(*) - count(DISTINCT name) FROM writes") == "0"


def moves(shop: Shop) -> None:
    cluster, world = shop.cluster, shop.world
    for side in ("west", "east"):
        shop.follow(cluster.start("shop-db-move", "--mode", "graceful"), side)
    world.power_off("east")
    cluster.retry("run", "show", "shop-db-move-3")
    shop.follow("shop-db-move-3", "west")
    run("switch-port", "east", "is-down")
    world.power_on("east")
    for role in ("coordinator", "agent", "etcd", "patroni"):
        world.spawn(role, "east")
    wait_for("Patroni in east", lambda: request("east", 8008, "patroni"))
    shop.follow(cluster.start("shop-db-failback", "--mode", "graceful", f"--param=data={shop.databases['east'].data}"), "east")


group = Group("patroni", [*postgres.NEEDS, "patroni", "etcd", "haproxy", "knotd", "kdig", "prometheus", "prometheus-alertmanager"], Shop)
group.add("moves", moves, False)
group.add("moves-without-a-leader", moves, True)

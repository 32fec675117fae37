"""Baton watches databases that another tool fails over. Its report must agree with a client, and with a managed twin."""

import json
import re
import time
from collections.abc import Callable
from datetime import datetime
from typing import Any

from failovers.layout import PAIR
from failovers.pair import PATRONI_NEEDS, Pair, Patroni, Sentinel
from lab import mysql, postgres, redis
from lab.client import Client
from lab.cluster import Cluster
from lab.mysql import MySql
from lab.postgres import Postgres, managed_spec
from lab.redis import Redis
from lab.servers import request
from lab.system import Json, attempt, run, wait_for
from lab.world import ROOT, World, inside, write_file
from trials.trial import Group, Suite

group: Group[World] = Group("watch", [], lambda world: world)
# The logins of `cluster/docs/start/watch.md`.
POSTGRES_LOGIN = "CREATE ROLE watcher LOGIN IN ROLE pg_monitor"
REDIS_LOGIN = "user watcher on >sesame +info +config|get +acl|list +command|info +pubsub|numsub +dbsize"
MYSQL_LOGIN = "CREATE USER watcher IDENTIFIED BY 'sesame'; GRANT REPLICATION CLIENT ON *.* TO watcher; GRANT SELECT ON performance_schema.* TO watcher"
CUT_S = 7
# The canary asks once a second, and the client waits two seconds for a silent server.
TOLERANCE_S = 4


def report(cluster: Cluster, name: str = "shop") -> Json:
    return dict(cluster.json("report", "watch", name)["services"][name])


def await_serving(cluster: Cluster, name: str = "shop") -> None:
    def serves() -> bool:
        service = cluster.json("service", "show", name)
        return bool(service["health"] == "serving" and service["lease"]["lasts_ms"])

    wait_for(f"{name} to be able to fail over", serves)


def watch(world: World, spec: Json, **values: object) -> Cluster:
    cluster = Cluster(world, "regional")
    for side in PAIR.sides:
        cluster.start_keeper(side, "")
    cluster.apply("Service", "shop", **spec | {"failover": "watch", "with": spec["with"] | values})
    await_serving(cluster)
    wait_for("both examinations", lambda: "yet" not in " ".join(report(cluster)["not_examined"]))
    return cluster


def require_no_trace(servers: list[Any]) -> None:
    for server in servers:
        assert not run(*inside(server.region), "nft", "list", "ruleset")
        assert not list(server.data.rglob("*baton*")) and not list((ROOT / f"keeper-{server.region}").glob("shop*"))


def seconds(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def play(cluster: Cluster, pair: Pair[Any], fault: Callable[[], object], repair: Callable[[], object] = lambda: None) -> Json:
    """The first episode of the primary after a fault. Its outage must be the client's."""
    wall, since = time.time(), time.monotonic()
    old = pair.client.writes[-1].side

    def newer(kind: str) -> list[Json]:
        return [one for one in reversed(report(cluster)[kind]) if seconds(one["began_at"]) > wall - 2]

    fault()
    episode = wait_for("the end of an episode", lambda: [one for one in newer("episodes") if one["is_primary"] and one["ended_at"]])[0]
    pair.client.await_writes()
    gap = max(pair.client.gaps(since))
    wait_for("the end of the outage", lambda: all(one["ended_at"] for one in newer("outages")))
    recorded = sum(one["lasted_ms"] for one in newer("outages")) / 1000
    print(f"{episode['action']}, {episode['outcome']}: the client had no write for {gap:.1f} s, and Baton recorded {recorded:.1f} s")
    assert abs(recorded - gap) < TOLERANCE_S, newer("outages")
    assert episode["side"] == old and (episode["replaced_by"] or old) == pair.client.writes[-1].side, episode
    repair()
    wait_for("a replica", pair.is_joined)
    wait_for("a lease that can expire", lambda: cluster.json("service", "show", "shop")["lease"]["lasts_ms"])
    return episode


def four_faults(cluster: Cluster, pair: Pair[Any], restart: Callable[[], object]) -> None:
    world = pair.world
    pair.client.keep_knocking(list(pair.databases.values()))

    def crash() -> None:
        pair.kill("database", "east")
        wait_for("a decision", lambda: report(cluster)["episodes"])
        restart()

    def cut() -> None:
        world.cut("east")
        time.sleep(CUT_S)
        world.heal("east")

    def boot() -> None:
        pair.boot("west")
        for role in ("coordinator", "keeper", "agent"):
            world.spawn(role, "west")

    crashed = play(cluster, pair, crash)
    assert (crashed["action"], crashed["outcome"], crashed["is_needless"]) == ("start", "restarted", False), crashed
    cluster.lead_from("north")
    assert play(cluster, pair, cut)["is_needless"]
    assert play(cluster, pair, pair.switch_over)["replaced_by"] == "west"
    lost = play(cluster, pair, lambda: world.power_off("west"), boot)
    assert (lost["promotes"], lost["replaced_by"]) == ("east", "east") and lost["fenced_at"] and not lost["is_needless"], lost
    final = report(cluster)
    assert final["needless_fences"] == 1 and final["covering_lease_ms"] > CUT_S * 1000, final
    print(cluster.baton("report", "watch"))
    assert not cluster.runs()
    require_no_trace(list(pair.databases.values()))


@group.trial(needs=tuple(PATRONI_NEEDS))
def patroni(world: World) -> None:
    """The login is a superuser, so only Baton keeps itself from writing."""
    pair = Patroni(world, PAIR)
    servers = list(pair.databases.values())
    request("east", 8008, "config", {"postgresql": {"parameters": {"log_statement": "all", "log_line_prefix": "<%u> "}}}, "PATCH")
    wait_for("the log of statements", lambda: all(one.sql("SHOW log_statement") == "all" for one in servers))
    servers[0].sql("CREATE ROLE watcher LOGIN SUPERUSER")
    cluster = watch(world, managed_spec(*servers), user="watcher")
    assert "Patroni manages" in " ".join(report(cluster)["to_fix"])
    four_faults(cluster, pair, lambda: None)
    log = "".join(file.read_text() for file in ROOT.glob("patroni-*.log"))
    statements = re.findall(r"<watcher> LOG:  (?:statement|execute \S*): ((?:.*\n\t)*.*)", log)
    writing = [one for one in statements if re.search(r"(?i)\b(insert|update|delete|alter|create|drop|copy|checkpoint)\b|pg_(reload|promote|switch|create|drop|terminate)|txid_current\(", one)]
    assert len(statements) > 100 and not writing, writing[:3]


@group.trial(needs=tuple(redis.NEEDS))
def sentinel(world: World) -> None:
    """Redis logs each command that this login may not send."""
    pair = Sentinel(world, PAIR, down_after_ms=30_000, settings=f"{redis.DURABLE}\n{REDIS_LOGIN}")
    east, west = servers = list(pair.databases.values())
    cluster = watch(world, east.service(servers), user="watcher", password=f"file:{write_file('password', 'sesame')}")
    four_faults(cluster, pair, east.launch)
    assert not any(one.ask("ACL", "LOG") or "baton" in one.config.read_text().lower() or one.ask("KEYS", "baton*") for one in (east, west))
    assert any(one["has_two_primaries"] and one["action"] == "close" for one in report(cluster)["episodes"])


@group.trial(suite=Suite.CI, needs=tuple(redis.NEEDS))
def verdicts(world: World) -> None:
    """Only what Baton would have shortened is help, and only what it would not is harm."""
    pair = Sentinel(world, PAIR, down_after_ms=300_000, settings=redis.DURABLE)
    servers = list(pair.databases.values())
    cluster = watch(world, servers[0].service(servers))
    cluster.baton("service", "pause", "shop")
    cluster.baton("service", "resume", "shop")
    await_serving(cluster)
    assert not report(cluster)["episodes"]
    cluster.lead_from("north")
    world.cut("east")
    wait_for("an outage that Baton would have shortened", lambda: any(one["would_be_shorter"] for one in report(cluster)["outages"]))
    world.heal("east")
    wait_for("its end", lambda: any(one["outcome"] == "recovered" for one in report(cluster)["episodes"]))
    assert not report(cluster)["needless_fences"]

    await_serving(cluster)
    cluster.baton("automation", "off", "--reason", "leases still expire")
    world.kill("keeper", "east")
    wait_for("a fence", lambda: any(one["fenced_at"] and not one["ended_at"] for one in report(cluster)["episodes"]))
    world.spawn("keeper", "east")
    wait_for("the advice", lambda: "is too short" in " ".join(report(cluster)["to_fix"]))
    for words in ("ready --strict", "service move --from east"):
        done = attempt(*cluster.command, *words.split())
        assert done.returncode and "only watches" in done.stdout + done.stderr, done


def require_limits(cluster: Cluster, spec: Json, finding: str, lack: str) -> None:
    """With the least privileges, Baton names what it cannot see, and does not take charge."""
    found = report(cluster)
    assert finding in " ".join(found["not_examined"]) and not found["episodes"] and not found["to_fix"], found
    file = json.dumps({"apiVersion": "baton/v1", "kind": "Service", "metadata": {"name": "shop"}, "spec": spec | {"failover": "ask"}})
    assert "adds an nftables table" in cluster.baton("apply", "--dry-run", "-", text=file)
    for words, text, reason in (("apply -", file, lack), ("service move shop --to west", None, "only watches"), ("service restart shop", None, "only watches")):
        done = attempt(*cluster.command, *words.split(), text=text)
        assert done.returncode and reason in done.stdout + done.stderr, done


@group.trial(suite=Suite.CI, needs=tuple(postgres.NEEDS))
def postgres_monitor(world: World) -> None:
    east, west = servers = [Postgres("east"), Postgres("west")]
    east.begin(None, False)
    east.sql(POSTGRES_LOGIN)
    west.begin(east, False)
    spec = managed_spec(*servers, user="watcher")
    cluster = watch(world, spec)
    require_limits(cluster, spec, "pg_hba", "no superuser")
    west.by_hand("promote")
    cluster.await_problem("shop", "has two primaries")
    east.stop()
    wait_for("the new primary", lambda: any(one["replaced_by"] == "west" for one in report(cluster)["episodes"]))
    require_no_trace(servers)


@group.trial(suite=Suite.CI, needs=tuple(redis.NEEDS))
def redis_monitor(world: World) -> None:
    east, west = servers = [Redis(region, settings=REDIS_LOGIN) for region in PAIR.sides]
    east.begin(None)
    west.begin(east)
    wait_for("the replica", east.count_copies)
    spec = east.service(servers)
    spec["with"] |= {"user": "watcher", "password": f"file:{write_file('password', 'sesame')}"}
    cluster = watch(world, spec)
    assert not east.ask("ACL", "LOG") and not west.ask("ACL", "LOG")
    require_limits(cluster, spec, "commands", "MULTI")
    client = Client(world, [east])
    world.kill("keeper", "east")
    wait_for("a fence", lambda: any(one["fenced_at"] for one in report(cluster)["episodes"]))
    world.spawn("keeper", "east")
    found = wait_for("a needless fence", lambda: report(cluster)["needless_fences"] and report(cluster))
    assert not found["outages"] and not client.errors, (found, client.errors)
    require_no_trace(servers)


@group.trial(needs=tuple(mysql.NEEDS))
def mysql_monitor(world: World) -> None:
    east, west = servers = [MySql(region) for region in PAIR.sides]
    east.begin(None)
    east.sql(MYSQL_LOGIN)
    west.create()
    login = f"SOURCE_HOST = '{east.host}', SOURCE_USER = 'baton', SOURCE_PASSWORD = {json.dumps(mysql.PASSWORD)}"
    west.sql(f"SET GLOBAL super_read_only = ON; CHANGE REPLICATION SOURCE TO {login}, SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1; START REPLICA")
    wait_for("the replica", lambda: west.sql("SHOW GRANTS FOR watcher").count("GRANT") == 2)
    spec = east.service(servers)
    spec["with"] |= {"user": "watcher", "password": f"file:{write_file('watcher', 'sesame')}"}
    cluster = watch(world, spec)
    require_limits(cluster, spec, "plugins", "lacks")
    east.kill()
    wait_for("a decision", lambda: any(one["action"] == "start" for one in report(cluster)["episodes"]))
    west.promote()
    wait_for("the new primary", lambda: any(one["replaced_by"] == "west" for one in report(cluster)["episodes"]))
    assert "baton" not in west.sql("SHOW DATABASES")
    require_no_trace(servers)


def twin(fault: Callable[[World, Postgres, Postgres], object], action: str, side: str) -> Callable[[World], None]:
    """The same fault strikes a watched pair and a managed one."""
    plans = {"start": "start", "promote": "move", "follow": "follow", "close": "stop"}

    def story(world: World) -> None:
        pairs = [[Postgres(region, port) for region in PAIR.sides] for port in (5432, 5433)]
        for east, west in pairs:
            east.begin(None, False)
            west.begin(east, False)
            Client(world, [east, west])
        cluster = watch(world, managed_spec(*pairs[0]))
        cluster.apply("Service", "twin", **managed_spec(*pairs[1]))
        await_serving(cluster, "twin")
        cluster.lead_from("north")
        for pair in pairs:
            fault(world, *pair)
        first = wait_for("a decision", lambda: [one for one in report(cluster)["episodes"] if one["action"]])[-1]
        name = list(wait_for("a run", cluster.runs))[-1]
        assert (first["action"], first["promotes"] or first["side"]) == (action, side), first
        assert (cluster.show(name)["plan"], cluster.show(name)["params"]["to"]) == (f"twin-{plans[action]}", side)

    return story


for title, strike, first_action, place in (
    ("crash", lambda world, east, west: east.kill(), "start", "east"),
    ("lost-region", lambda world, east, west: world.power_off("east"), "promote", "west"),
    ("stopped-replica", lambda world, east, west: west.stop(), "start", "west"),
    ("detached-replica", lambda world, east, west: west.set("primary_conninfo", ""), "follow", "west"),
    ("second-primary", lambda world, east, west: west.by_hand("promote"), "close", "west"),
):
    group.add(f"twin-{title}", twin(strike, first_action, place), needs=tuple(postgres.NEEDS))

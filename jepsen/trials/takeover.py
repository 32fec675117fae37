"""Follows `cluster/docs/start/takeover.md` on hosts without systemd."""

import json
import shlex

from lab import mysql, postgres, redis
from lab.client import Client
from lab.mysql import MySql
from lab.postgres import TABLE, Postgres
from lab.redis import Redis
from lab.servers import request, start_etcd, start_patroni
from lab.system import attempt, run, wait_for
from lab.world import ADDRESS, REGIONS, ROOT, World, inside, write_file
from trials.trial import Group, Suite

BATON = ["env", f"BATON_CERTS={ROOT}/north/etc/baton/login", "baton"]


def set_up(world: World) -> World:
    invitations: list[str] = []
    for region in REGIONS:
        command = ["join", invitations.pop()] if invitations else ["init"]
        joined = json.loads(run(*inside(region), "baton", *command, "--region", region, "--prefix", region, "-o", "json"))
        invitations += joined["invitations"]
        for words in map(shlex.split, joined["start"]):
            world.spawn(words[1], region, *words)
        wait_for(f"the agent in {region}", lambda: "unreachable" not in run("baton", "host", "list", "--certs", f"{region}/etc/baton/login"))
    world.explanations.append(lambda: run(*BATON, "status", check=False))
    return world


group = Group("takeover", [], set_up)


def hand_over(*flags: str) -> None:
    file = wait_for("a database that lacks nothing", lambda: run(*BATON, "discover", "shop", "--prefix", "north", *flags))
    run(*BATON, "apply", "-", text=file)
    await_serving()


def await_serving() -> None:
    wait_for("a service that could fail over", lambda: run(*BATON, "status", "--strict"))


def assert_refused(rival: str) -> None:
    wait_for(f"a word about {rival}", lambda: f"{rival} manages" in attempt(*BATON, "discover").stderr)
    assert f"{rival} manages" in attempt(*BATON, "apply", "-", text=attempt(*BATON, "discover").stdout).stderr


def move_west() -> None:
    run(*BATON, "service", "move", "shop", "--to", "west", "--wait")
    await_serving()


@group.trial(needs=(*postgres.NEEDS, "patroni", "etcd"))
def patroni(world: World) -> None:
    east, west = pair = [Postgres("east"), Postgres("west")]
    control = ["patronictl", "-c", ROOT / "patroni-west.yaml"]
    start_etcd(world, "north", ["north"])
    for server in pair:
        start_patroni(world, server, ["north"], {"ttl": 20, "loop_wait": 2, "retry_timeout": 3}, {"parameters": {"unix_socket_directories": "@postgres"}})
        wait_for(f"the server in {server.region}", lambda: server.sql("SELECT 1"))
    east.sql(TABLE)
    client = Client(world, pair)
    assert_refused("Patroni")
    run(*control, "pause", "--wait")
    for server in pair:
        world.processes["patroni", server.region].terminate()
    hand_over()
    assert not client.errors, client.errors

    move_west()
    client = Client(world, pair)
    run(*BATON, "service", "delete", "shop")
    for server, role in ((west, "leader"), (east, "replica")):
        world.spawn("patroni", server.region)
        wait_for(f"a {role} in {server.region}", lambda: request(server.region, 8008, role))
    run(*control, "resume", "--wait")
    client.await_writes()
    client.await_rows(east)
    assert not client.errors, client.errors


@group.trial(needs=tuple(postgres.NEEDS))
def pg_auto_failover(world: World) -> None:
    """The tool is a stand-in, with its name and its file."""
    east, west = Postgres("east"), Postgres("west")
    east.begin(None, False)
    west.begin(east, False)
    (east.data / "postgresql-auto-failover.conf").touch()
    run("cp", "/usr/bin/sleep", ROOT / "pg_autoctl")
    world.spawn("rival", "east", ROOT / "pg_autoctl", "infinity")
    assert_refused("pg_auto_failover")
    world.kill("rival", "east")
    hand_over()
    world.spawn("rival", "east")
    wait_for("a question", lambda: json.loads(run(*BATON, "service", "show", "shop", "-o", "json"))["needs_person"])


@group.trial(needs=(*postgres.NEEDS, "pgpool"))
def pgpool(world: World) -> None:
    east, west = Postgres("east"), Postgres("west")
    east.begin(None, False)
    west.begin(east, False)
    settings = f"backend_hostname0 = '{east.host}'\nbackend_port0 = {east.port}\nnum_init_children = 2\npid_file_name = '{ROOT}/pgpool.pid'\n"
    settings += "".join(f"{name} = '{ROOT}'\n" for name in ("logdir", "socket_dir", "pcp_socket_dir"))
    world.spawn("rival", "east", "pgpool", "-n", "-f", write_file("pgpool.conf", settings + "failover_command = '/etc/failover.sh %d'\n"))
    assert_refused("Pgpool-II")
    write_file("pgpool.conf", settings + "failover_command = ''\n")
    hand_over()


@group.trial(needs=(*redis.NEEDS, "keepalived"))
def keepalived(world: World) -> None:
    east, west = Redis("east"), Redis("west")
    east.begin(None, False)
    west.begin(east, False)
    folder = ROOT / "keepalived"
    folder.mkdir()
    script = folder / "master.sh"
    script.write_text("#!/bin/sh\necho redis-cli REPLICAOF NO ONE\n")
    instance = f"vrrp_instance shop {{\ninterface eth0\nvirtual_router_id 1\nnotify_master {script}\n}}\n"
    world.spawn("rival", "west", "keepalived", "-nlP", f"--use-file={write_file('keepalived/keepalived.conf', instance)}", "-p", ROOT / "a.pid", "-r", ROOT / "b.pid")
    assert_refused("keepalived")
    file = attempt(*BATON, "discover").stdout
    run(*BATON, "apply", "-", text=file.replace("\nspec:\n", "\nspec:\n  with: {accept: ['rival:keepalived']}\n"))
    await_serving()


@group.trial(suite=Suite.CI, needs=tuple(redis.NEEDS))
def sentinel(world: World) -> None:
    east, west = Redis("east"), Redis("west")
    east.begin(None, False)
    west.begin(east, False)
    world.spawn("sentinel", "north", redis.NEEDS[0], write_file("sentinel.conf", f"sentinel monitor shop {east.host} {east.port} 1\n"), "--sentinel")
    client = Client(world, [east])
    assert_refused("Sentinel")
    world.kill("sentinel", "north")
    hand_over()
    assert client.writes and not client.errors, client.errors
    assert run("baton", "keeper", "list", "--data-dir", "west/var/lib/baton-keeper") == f"shop={west.port}"
    move_west()
    run(*BATON, "service", "delete", "shop")
    assert not run("baton", "keeper", "list", "--data-dir", "west/var/lib/baton-keeper")
    west.by_hand("restart")
    Client(world, [west]).await_writes()


@group.trial(needs=tuple(mysql.NEEDS))
def unmanaged_mysql(world: World) -> None:
    """Its keepers also learn the administrative port, without which the service would be degraded."""
    east, west = (MySql(region, settings=f"admin_address = {ADDRESS[region]}") for region in REGIONS[:2])
    east.begin(None, False)
    west.create()
    login = f"SOURCE_HOST = '{east.host}', SOURCE_PORT = {east.port}, SOURCE_USER = 'baton', SOURCE_PASSWORD = {json.dumps(mysql.PASSWORD, ensure_ascii=False)}"
    west.sql(f"SET GLOBAL super_read_only = ON; CHANGE REPLICATION SOURCE TO {login}, SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1; START REPLICA")
    run("baton", "host", "secret", "mysql", "--prefix", "north", text=mysql.PASSWORD)
    hand_over("--user", "baton")
    wait_for("the further port", lambda: "shop=33062" in run("baton", "keeper", "list", "--data-dir", "east/var/lib/baton-keeper"))
    move_west()
    run(*BATON, "service", "delete", "shop")
    west.by_hand("restart")
    Client(world, [west]).await_writes()

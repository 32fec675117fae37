"""Follows `cluster/docs/databases/clients.md` with PgBouncer and HAProxy."""

import os
import signal
import socket
import subprocess
from contextlib import ExitStack, suppress

from lab import pooler, postgres
from lab.pooler import PgBench, PgBouncer
from lab.postgres import managed_spec
from lab.system import attempt, edit, find_pids, run, send, wait_for
from lab.world import ROOT, World, frozen, inside, write_file
from trials.managed import REWINDS, Shop
from trials.trial import Group, Suite


class PooledShop(Shop):
    """One pooler is in north, and one on the host of the standby."""

    def __init__(self, world: World) -> None:
        super().__init__(world, REWINDS)
        self.manage()
        lines = self.cluster.baton("service", "connect", "shop", "--for", "pgbouncer").replace("dbname=shop", "dbname=postgres")
        self.pooler, self.second = (PgBouncer(world, region, f"{lines}\nsessions = dbname=postgres pool_mode=session") for region in ("north", "west"))
        self.cluster.apply("Service", "shop", **managed_spec(self.east, self.west), poolers=[self.pooler.spec(), self.second.spec()])
        self.await_whole()
        self.bench = PgBench(self.pooler.login)

    def begin_move(self) -> str:
        return str(self.cluster.json("service", "move", "shop", "--to", self.standby.region)["moves"][0]["run"])

    def check_rows(self) -> None:
        self.bench.await_writes()
        self.bench.stop()
        primary = next(one for one in (self.east, self.west) if one.region == wait_for("a write", self.client.side))
        assert int(primary.sql("SELECT count(*) FROM writes WHERE name = 'bench'")) >= self.bench.done


group = Group("routing", [*postgres.NEEDS, *pooler.NEEDS], PooledShop, PooledShop.check_rows)


def frame(body: bytes) -> bytes:
    return (len(body) + 4).to_bytes(4) + body


def open_transaction(login: str) -> subprocess.Popen[str]:
    client = subprocess.Popen(["psql", "-XAt", "-v", "ON_ERROR_STOP=1", login], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
    assert client.stdin and client.stdout
    client.stdin.write("BEGIN;\n")
    assert client.stdout.readline() == "BEGIN\n"
    return client


@group.trial(suite=Suite.CI)
def planned_moves(shop: PooledShop) -> None:
    long = open_transaction(shop.second.login)
    refused = attempt(*shop.cluster.command, "service", "move", "shop", "--to", "west", "--wait")
    assert refused.returncode and "the pooler on" in refused.stdout + refused.stderr, refused
    assert long.communicate("COMMIT;\n")[0] == "COMMIT\n"
    session = open_transaction(f"{shop.pooler.login} dbname=sessions")
    shop.move()
    session.kill()
    shop.bench.await_writes()
    assert not shop.bench.errors, shop.bench.errors


@group.trial(suite=Suite.CI)
def restart(shop: PooledShop) -> None:
    servers = (shop.east, shop.west)
    for limit, changed, cause in ((50, servers, "first lower that on the primary"), (150, servers[1:], "on the primary too"), (150, servers[:1], "raise that here too")):
        for server in servers:
            server.sql(f"ALTER SYSTEM SET max_connections = {limit if server in changed else 100}")
        refused = attempt(*shop.cluster.command, "service", "restart", "shop")
        assert refused.returncode == 7 and cause in refused.stderr, refused
    assert "the change of max_connections waits" in shop.cluster.baton("status")
    shop.west.sql("ALTER SYSTEM SET max_connections = 150")
    shop.cluster.baton("service", "restart", "shop")
    assert [server.sql("SHOW max_connections") for server in servers] == ["150"] * 2
    assert "waits" not in shop.cluster.baton("status") and not shop.bench.errors, shop.bench.errors


@group.trial()
def dead_pooler(shop: PooledShop) -> None:
    old = shop.second.file.read_text()
    shop.world.kill("pooler", "west")
    wait_for("the problem", lambda: "out of line" in shop.cluster.baton("status"))
    shop.cluster.finish(shop.begin_move())
    shop.swap()
    with frozen(*shop.world.pids("west", "agent")):
        shop.second.file.write_text(old)
        shop.world.spawn("pooler", "west")
    shop.await_whole()
    run("psql", "-X", shop.second.login, "-c", "INSERT INTO writes VALUES ('corrected')")
    assert not shop.bench.errors, shop.bench.errors


@group.trial()
def pooler_without_its_agent(shop: PooledShop) -> None:
    """The agent hangs as a move begins, and is dead in a failover. The other pooler obeys."""
    with frozen(*shop.world.pids("north", "agent")):
        refused = attempt(*shop.cluster.command, "service", "move", "shop", "--to", "west", "--wait")
    assert refused.returncode and "the pooler" in refused.stdout + refused.stderr, refused
    shop.await_whole()
    shop.bench.await_writes()
    assert not shop.bench.errors, shop.bench.errors
    shop.world.kill("agent", "north")
    shop.lose_primary()
    shop.await_page("the pooler at north-1:6432 has last led to east")
    shop.world.spawn("agent", "north")
    shop.await_whole()


@group.trial()
def deaths_during_the_hold(shop: PooledShop) -> None:
    world = shop.world
    for victims in ([shop.cluster.members[shop.cluster.leader()]], [("agent", "north")], list(shop.cluster.members.values()), []):
        shop.begin_move()
        wait_for("the hold", shop.pooler.is_paused, interval_s=0.01)
        for victim in victims:
            world.kill(*victim)
        if not victims:
            shop.standby.kill()
        wait_for("the end of the hold", lambda: not shop.pooler.is_paused())
        for victim in victims:
            world.spawn(*victim)
        wait_for("a service at rest", lambda: shop.show()["health"] == "serving" and not shop.show()["work"])
        shop.client.await_writes()
        if shop.client.writes[-1].side != shop.primary.region:
            shop.swap()
        shop.await_whole()
        shop.bench.await_writes()
        print(f"failed transactions after the death of {victims or 'the new primary'}: {len(shop.bench.errors)}")
        shop.bench.errors.clear()


@group.trial()
def failovers(shop: PooledShop) -> None:
    """The pooler would wait for an hour after a failed login."""
    config = ROOT / "pooler-north.ini"
    config.write_text(f"{config.read_text()}server_login_retry = 3600\n")
    shop.pooler.tell("RELOAD")
    shop.pooler.tell("KILL shop")
    early = subprocess.Popen(["psql", "-X", shop.pooler.login, "-c", ""])
    wait_for("a login during the pause", lambda: "closing because: pause mode" in (ROOT / "pooler-north.log").read_text())
    shop.pooler.tell("RESUME shop")
    wait_for("that client", lambda: early.poll() == 0)
    wait_for("the usual setting", lambda: "server_login_retry\nvalue|3600" in shop.pooler.tell("SHOW CONFIG"))
    for fault in (shop.primary.kill, shop.lose_primary):
        fault()
        shop.await_whole()
        shop.bench.await_writes()


@group.trial(suite=Suite.CI)
def login_during_a_reset(shop: PooledShop) -> None:
    """Baton ends the connections to a primary that has crashed. One client sends its password meanwhile, and a slow one afterwards."""
    config, log, login = ROOT / "pooler-west.ini", ROOT / "pooler-west.log", f"{shop.second.login} password=secret"
    users = write_file("west-users", '"postgres" "secret"\n')
    config.write_text(f"{config.read_text()}auth_type = plain\nauth_file = {users}\nclient_login_timeout = 3600\n")
    shop.second.tell("RELOAD")
    run("psql", "-X", login, "-c", "SELECT 1")
    clients = {command: socket.create_connection((shop.west.host, pooler.PORT)) for command in ("KILL", "RESUME")}
    for client in clients.values():
        client.sendall(frame(b"\0\3\0\0user\0postgres\0database\0shop\0\0"))
        assert client.recv(1) == b"R"
    seen = len(log.read_text())
    shop.primary.kill()
    for command, client in clients.items():
        wait_for(command, lambda: f"{command} 'shop' command issued" in log.read_text()[seen:], interval_s=0.01)
        with suppress(ConnectionError):
            client.sendall(b"p" + frame(b"secret\0"))
    wait_for("a write through that pooler", lambda: run("psql", "-X", login, "-c", "INSERT INTO writes VALUES ('after')"))
    usual = "client_login_timeout\nvalue|3600"
    assert "closing because: client_login_timeout" in log.read_text() and usual in shop.second.tell("SHOW CONFIG")
    shop.second.tell("SET client_login_timeout = '1.001'")
    wait_for("the end of a short timeout that a killed verb has left", lambda: usual in shop.second.tell("SHOW CONFIG"))
    shop.await_whole()


@group.trial()
def agent_freezes_in_a_promotion(shop: PooledShop) -> None:
    """The promotion goes on, and nobody reports its result."""
    with ExitStack() as silence:
        with frozen(shop.west.process("startup")):
            shop.world.power_off("east")
            wait_for("the promotion", lambda: (shop.west.data / "promote").exists())
            silence.enter_context(frozen(shop.world.processes["agent", "west"].pid))
        shop.bench.await_writes()
    shop.swap()
    shop.boot("east")
    shop.await_whole()


@group.trial(suite=Suite.CI)
def majority_is_lost_in_a_promotion(shop: PooledShop) -> None:
    """The promotion goes on, and no leader learns of its result."""
    world = shop.world
    world.power_off("east")
    # With log left to replay, the promotion would restart the frozen server.
    is_idle = "SELECT 1 FROM pg_stat_activity WHERE wait_event IN ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval')"
    wait_for("the end of the replay", lambda: shop.west.sql(is_idle))
    with ExitStack() as silence:
        with frozen(shop.west.process("startup")):
            wait_for("the promotion", lambda: (shop.west.data / "promote").exists())
            wait_for("the notice to the pooler", shop.pooler.timer)
            silence.enter_context(frozen(*world.pids("north", "coordinator")))
        shop.bench.await_writes()
    shop.swap()
    shop.boot("east")
    shop.await_whole()


@group.trial(suite=Suite.CI)
def notice_of_a_failed_promotion(shop: PooledShop) -> None:
    """It was the agent's last order. The timer leads the pooler back to the old primary, and ends at the next order."""
    own, servers = shop.pooler, f"{shop.east.host}:{shop.east.port},{shop.west.host}:{shop.west.port}"
    values = {"SERVICE": "shop", "PORT": pooler.PORT, "SOCKET": own.folder, "FILE": own.file, "PRIMARY_HOST": shop.west.host, "PRIMARY_PORT": shop.west.port}
    values |= {"SERVERS": servers, "CLIENT_USER": "postgres", "DATABASE": "postgres"}
    shop.world.kill("agent", "north")
    for verb in ("point", "expect"):
        run(*inside("north"), "env", "BATON_OUTPUT=/dev/null", *(f"BATON_PARAM_{key}={value}" for key, value in values.items()), "baton", "driver", "pgbouncer", verb)
        assert verb != "point" or shop.west.host in own.file.read_text()
    wait_for("the way back", lambda: shop.east.host in own.file.read_text())
    shop.bench.await_writes()
    assert own.timer()
    shop.world.spawn("agent", "north")
    wait_for("the end of the timer", lambda: not own.timer())


@group.trial(suite=Suite.CI)
def pooler_that_could_not_follow(shop: PooledShop) -> None:
    """Its settings lose the include, get a further database, and then a typing error. Later, a person disables the service's own."""
    config = ROOT / "pooler-north.ini"
    good, include = config.read_text(), f"%include {shop.pooler.file}"
    for line, cause in ((f"shop = dbname=postgres host={shop.east.host}", "%include"), (f"* = host={shop.east.host}\n{include}", "its database *"), (f"mail = hots=1\n{include}", "a change")):
        config.write_text(edit(good, {include: line}))
        refused = attempt(*shop.cluster.command, "service", "move", "shop", "--to", "west", "--wait")
        assert refused.returncode and cause in refused.stdout + refused.stderr, refused
        shop.cluster.await_problem("shop", cause)
        config.write_text(good)
        shop.await_whole()
    shop.world.stall("west", shop.west.port, ["north"])
    shop.cluster.await_problem("shop", "could not follow a move: its host does not reach")
    shop.world.unstall()
    shop.second.tell("DISABLE shop")
    shop.cluster.await_problem("shop", "paused or disabled shop")
    shop.second.tell("ENABLE shop")
    shop.await_whole()
    shop.move()
    assert not shop.bench.errors, shop.bench.errors


@group.trial()
def socket_of_root(shop: PooledShop) -> None:
    """As with a socket that systemd has opened."""
    os.chown(shop.pooler.folder / f".s.PGSQL.{pooler.PORT}", 0, 0)
    shop.move()
    assert not shop.bench.errors, shop.bench.errors


@group.trial()
def frozen_verb(shop: PooledShop) -> None:
    """It has disabled the databases for their reset, and waits for a slow login."""
    config, users = ROOT / "pooler-west.ini", write_file("west-users", '"postgres" "secret"\n')
    config.write_text(f"{config.read_text()}auth_type = plain\nauth_file = {users}\n")
    shop.second.tell("RELOAD")
    login = f"{shop.second.login} password=secret"
    run("psql", "-X", login, "-c", "SELECT 1")
    with socket.create_connection((shop.west.host, pooler.PORT)) as slow:
        slow.sendall(frame(b"\0\3\0\0user\0postgres\0database\0shop\0\0"))
        shop.primary.kill()
        wait_for("the reset", lambda: "DISABLE 'shop'" in (ROOT / "pooler-west.log").read_text(), interval_s=0.01)
        verbs = set(find_pids("--full", "driver pgbouncer point")) & set(shop.world.pids("west"))
        send(verbs, signal.SIGSTOP)
    wait_for("a write through that pooler", lambda: run("psql", "-X", login, "-c", "INSERT INTO writes VALUES ('after')"))
    assert verbs and not verbs & set(shop.world.pids("west"))
    shop.await_whole()


@group.trial(needs=("haproxy", "socat"))
def haproxy(shop: PooledShop) -> None:
    def answers(port: int) -> str:
        return run(*inside("north"), "psql", "-XAt", f"host=127.0.0.1 port={port} user=postgres", "-c", "SELECT host(inet_server_addr())", check=False)

    def await_routes(readers: postgres.Postgres) -> None:
        wait_for(f"readers in {readers.region}", lambda: (answers(5000), answers(5001)) == (shop.primary.host, readers.host))

    def tell(command: str) -> str:
        return run("socat", "-", "/run/haproxy/admin.sock", text=f"{command}\n")

    world = shop.world
    run("mkdir", "/run/haproxy")
    master = world.spawn("haproxy", "north", "haproxy", "-W", "-db", "-f", write_file("haproxy.cfg", shop.cluster.baton("service", "connect", "shop", "--for", "haproxy") + "\n"))
    wait_for("HAProxy", lambda: tell("show info"))
    assert not answers(5000)
    world.kill("agent", "north")
    world.spawn("agent", "north", *world.commands["agent", "north"], "--agent-check", "127.0.0.1:7082")
    await_routes(shop.standby)
    shop.standby.sql("SELECT pg_wal_replay_pause()")
    await_routes(shop.primary)
    shop.standby.sql("SELECT pg_wal_replay_resume()")
    shop.lose_primary()
    await_routes(shop.standby)
    shop.await_whole()
    shop.move()
    await_routes(shop.standby)

    world.kill("agent", "north")
    run("tee", "/run/haproxy/state", text=tell("show servers state") + "\n")
    worker = next(line for line in tell("show info").splitlines() if line.startswith("Pid"))
    master.send_signal(signal.SIGUSR2)
    wait_for("the reload", lambda: worker not in tell("show info").splitlines())
    assert {(answers(5000), answers(5001)) for _ in range(5)} == {(shop.primary.host, shop.standby.host)}

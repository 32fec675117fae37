"""Planned moves back and forth, while `pgbench` writes through PgBouncer."""

from failovers.layout import PAIR
from failovers.pair import SYSTEMS, Baton
from failovers.table import render_table
from lab.pooler import PgBench, PgBouncer
from lab.postgres import managed_spec
from lab.servers import Haproxy, request
from lab.system import wait_for
from lab.world import ADDRESS, World

# Patroni steers no pooler, so a balancer that asks it stands behind the pooler.
BALANCER = "listen shop\n bind 127.0.0.1:5000\n option httpchk GET /primary\n timeout check 2s\n default-server check port 8008 inter 200ms fall 1 rise 1 on-marked-down shutdown-sessions\n"


def measure(system: str, count: int, is_far: bool, world: World) -> list[str]:
    pair = SYSTEMS[system].set_up(world, PAIR._replace(is_far=is_far))
    pooler = PgBouncer(world, "north", "shop = dbname=postgres host=127.0.0.1 port=5000")
    if isinstance(pair, Baton):
        pair.cluster.apply("Service", "shop", **managed_spec(*pair.databases.values(), synchronous=pair.is_synchronous), poolers=[pooler.spec()])
        pair.cluster.retry("status", "--strict")
    else:
        Haproxy(world, "north", BALANCER + "".join(f" server {side} {ADDRESS[side]}:5432\n" for side in PAIR.sides))
        # Its default would add 15 s to each move.
        pooler.tell("SET server_login_retry = 1")
    bench, (old, new) = PgBench(pooler.login), PAIR.sides
    bench.errors.clear()
    for _ in range(count):
        if isinstance(pair, Baton):
            pair.cluster.baton("service", "move", "shop", "--to", new, "--wait")
            pair.cluster.retry("status", "--strict")
        else:
            wait_for("a switchover", lambda: request(old, 8008, "switchover", {"leader": f"pg-{old}", "candidate": f"pg-{new}"}))
            wait_for("the standby", lambda: pair.has_standby(new))
        old, new = new, old
    bench.await_writes()
    bench.stop()
    lost = bench.done - int(pair.databases[old].sql("SELECT count(*) FROM writes WHERE name = 'bench'"))
    return [system, str(count), str(bench.done), str(len(bench.errors)), str(max(lost, 0)), f"{bench.longest_s:.1f}"]


def render(rows: dict[str, list[str]]) -> str:
    return render_table([["SYSTEM", "MOVES", "TRANSACTIONS", "FAILED", "LOST", "LONGEST S"], *rows.values()])

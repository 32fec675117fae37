"""Installs the shop with the kits of the last release, and later converts its services to managed ones."""

import re
import shutil
from pathlib import Path

from game_day.desk import Desk
from game_day.verdict import STORES
from lab.manual import DATA, KIT_VALUES, PASSWORD, UNIT, allow_replication, require_keeper, run_agent_as_root, start_postgres
from lab.system import FIXTURES, wait_for
from lab.world import ADDRESS

PLAIN_BACKEND = "backend web\n  default-server check inter 500ms weight 100\n"
BALANCER = f"{ADDRESS['north']}:9999"


def install(desk: Desk, package: Path) -> None:
    desk.north.do("systemctl disable --now postgresql redis-server")
    for host in desk.hosts:
        host.install(package)
        shutil.copytree(Path(__file__).parent / "shop", host.root / "opt/shop")
        settings = {**ADDRESS, "REGION": host.name, "PGPASSWORD": PASSWORD}
        host.write("/opt/shop/env", "".join(f"{name}={value}\n" for name, value in settings.items()))
        host.do("cp /opt/shop/shop@.service /etc/systemd/system")
    start_postgres(*desk.sides)
    start_redis(desk)
    for host in desk.sides:
        host.do("systemctl disable --now haproxy; systemctl enable --now shop@web shop@witness")
    desk.north.do("cp /etc/haproxy/haproxy.cfg debian.cfg")
    configure_balancer(desk, PLAIN_BACKEND)

    desk.start_cluster(*desk.hosts)
    run_agent_as_root(desk.north)
    for host in desk.hosts:
        desk.start_agent(host, "--observe 127.0.0.1:7080")
    apply_kits(desk)
    desk.north.do("systemctl enable --now shop@pager shop@client shop@probe shop@witness")
    desk.await_orders()


def start_redis(desk: Desk) -> None:
    for host in desk.sides:
        settings = [f"bind {host.address}", "protected-mode no", f"unixsocket /run/redis/{host.name}.sock", "unixsocketperm 770"]
        settings += ["appendonly yes", "repl-diskless-sync-delay 0"]
        if host is desk.west:
            settings.append(f"replicaof {desk.east.address} 6379")
        host.write("/etc/redis/redis.conf", "\n".join([host.read("/etc/redis/redis.conf"), *settings, ""]))
        host.write("/etc/systemd/system/baton-agent.service.d/redis.conf", "[Service]\nSupplementaryGroups=redis\n")
        host.do("systemctl daemon-reload; systemctl restart redis-server")


def configure_balancer(desk: Desk, backend: str) -> None:
    front = f"global\n  stats socket {BALANCER} level admin\nfrontend shop\n  bind 127.0.0.1:80\n  no log\n  default_backend web\n"
    servers = "".join(f"  server {host.name}_1 {host.address}:8000\n" for host in desk.sides)
    desk.north.write("/etc/haproxy/haproxy.cfg", desk.north.read("/root/debian.cfg") + front + backend + servers)
    desk.north.do("echo 'show servers state' | socat - /run/haproxy/admin.sock > /run/haproxy/state; systemctl reload haproxy")


def apply_kits(desk: Desk) -> None:
    desk.baton(f"plan new --from postgres recovery/db {KIT_VALUES} --param automatic=true")
    desk.baton(f"plan new --from active-active recovery/web --param balancers={BALANCER} --param watch=2")
    # A scheduled drill would be an event of its own.
    desk.north.do(r"""cd recovery; mkdir cache; cp /opt/shop/*.yaml .; rm */*drill.yaml
        sed -i 's/needs: \[]/needs: [db, cache]/' web/service.yaml""")
    for file in (FIXTURES / "redis").iterdir():
        desk.north.write(f"/root/recovery/cache/{file.name}", file.read_text())
    for host in desk.sides:
        desk.let_agent_operate_postgres(host, "recovery/db")
        desk.start_keeper(host, "--protect db=5432 --protect cache=6379")
    desk.baton("apply --set shop recovery")
    for store in STORES:
        wait_for(f"the lease of {store}", lambda: desk.ask(f"service show {store}")["lease"]["lasts_ms"])
    for host in desk.sides:
        require_keeper(host, UNIT, "db")
        require_keeper(host, "redis-server", "cache")
    configure_balancer(desk, re.sub(r"  server .*\n", "", desk.north.read("/root/recovery/web/haproxy.cfg")))
    for store in STORES:
        desk.retry(f"ready {store}-move")


def convert(desk: Desk) -> None:
    """Three files replace those of the kits."""
    for host in desk.sides:
        run_agent_as_root(host)
        host.do("systemctl restart baton-agent")
    desk.north.do("rm -r recovery; mkdir recovery; cp /opt/shop/*.yaml /opt/shop/managed/* recovery")
    desk.baton("apply --set shop --prune recovery")
    configure_balancer(desk, PLAIN_BACKEND)
    desk.kill_leader()


def add_third_side(desk: Desk) -> None:
    """North gets a copy of the database, from an empty disk."""
    north = desk.north
    allow_replication(north)
    north.do(f"rm -r {DATA}; systemctl enable postgresql")
    north.write("/root/recovery/db.yaml", north.read("/root/recovery/db.yaml") + f"    - {{region: north, agent: north-1, host: {north.address}}}\n")
    desk.retry("apply --set shop recovery")
    desk.start_keeper(north, "--protect db=5432")
    desk.kill_leader()
    require_keeper(north, UNIT, "db")
    desk.await_health()

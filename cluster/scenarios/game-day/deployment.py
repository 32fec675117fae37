"""Installs the shop with the last release, and later deploys its recovery with the new one."""

import re
import shutil
from pathlib import Path

from host import ADDRESSES
from lab import wait_for
from manual import KIT_VALUES, MANUAL, PASSWORD, UNIT, require_keeper, start_postgres
from world import World

BALANCER = f"{ADDRESSES['north']}:9999"


def install(world: World, package: Path) -> None:
    world.north.do("systemctl disable --now postgresql redis-server")
    for host in world.hosts:
        host.install(package)
        shutil.copytree(Path(__file__).parent / "shop", host.root / "opt/shop")
        settings = {**ADDRESSES, "REGION": host.name, "PGPASSWORD": PASSWORD}
        host.write("/opt/shop/env", "".join(f"{name}={value}\n" for name, value in settings.items()))
        host.do("cp /opt/shop/shop@.service /etc/systemd/system")
    start_postgres(*world.sides)
    start_redis(world)
    for host in world.sides:
        host.do("systemctl disable --now haproxy; systemctl enable --now shop@web shop@witness")
    world.north.do("cp /etc/haproxy/haproxy.cfg debian.cfg")
    configure_balancer(world, "backend web\n  default-server check inter 500ms weight 100\n")

    world.start_cluster(*world.hosts)
    for host in world.hosts:
        world.start_agent(host, "--observe 127.0.0.1:7080")
    for file in world.ask(f"plan new --from postgres released/db {KIT_VALUES}")["files"]:
        world.baton(file["register"].removeprefix("baton "))
    world.baton("plan register /opt/shop/ledger.yaml")
    world.baton("notification register /opt/shop/oncall.yaml")
    world.north.do("systemctl enable --now shop@pager shop@client")
    world.await_orders("east")


def start_redis(world: World) -> None:
    for host in world.sides:
        settings = [f"bind {host.address}", "protected-mode no", f"unixsocket /run/redis/{host.name}.sock", "unixsocketperm 770"]
        settings += ["appendonly yes", "repl-diskless-sync-delay 0"]
        if host is world.west:
            settings.append(f"replicaof {world.east.address} 6379")
        host.write("/etc/redis/redis.conf", "\n".join([host.read("/etc/redis/redis.conf"), *settings, ""]))
        host.write("/etc/systemd/system/baton-agent.service.d/redis.conf", "[Service]\nSupplementaryGroups=redis\n")
        host.do("systemctl daemon-reload; systemctl restart redis-server")


def configure_balancer(world: World, backend: str) -> None:
    front = f"global\n  stats socket {BALANCER} level admin\nfrontend shop\n  bind 127.0.0.1:80\n  no log\n  default_backend web\n"
    servers = "".join(f"  server {host.name}_1 {host.address}:8000\n" for host in world.sides)
    world.north.write("/etc/haproxy/haproxy.cfg", world.north.read("/root/debian.cfg") + front + backend + servers)
    world.north.do("echo 'show servers state' | socat - /run/haproxy/admin.sock > /run/haproxy/state; systemctl reload haproxy")


def deploy(world: World) -> None:
    world.baton(f"plan new --from postgres recovery/db {KIT_VALUES} --param automatic=true")
    world.baton(f"plan new --from active-active recovery/web --param balancers={BALANCER} --param watch=2")
    # A scheduled drill would be an event of its own.
    world.north.do(rf"""cd recovery; mkdir cache; cp {MANUAL}/scenarios/redis/*.yaml cache; cp /opt/shop/*.yaml .; rm */*drill.yaml
        sed -i 's/127.0.1.10/{world.east.address}/; s/127.0.2.10/{world.west.address}/' cache/rejoin.yaml
        sed -i 's/needs: \[]/needs: [db, cache]/' web/service.yaml""")
    for host in world.sides:
        world.let_agent_operate_postgres(host, "recovery/db")
        world.start_keeper(host, "--protect db=5432 --protect cache=6379")
    world.baton("apply --set shop --adopt released")
    world.baton("apply --set shop --adopt --prune recovery")
    world.kill_leader()
    wait_for("the leases", lambda: world.has_leases("east"))
    for host in world.sides:
        require_keeper(host, UNIT, "db")
        require_keeper(host, "redis-server", "cache")
    configure_balancer(world, re.sub(r"  server .*\n", "", world.north.read("/root/recovery/web/haproxy.cfg")))
    world.await_ready("east")

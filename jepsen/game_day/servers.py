"""The shop and its servers, without Baton."""

import shutil
from pathlib import Path
from string import Template

from game_day.desk import Desk, sql
from lab.certificates import AUTHORITY, issue
from lab.delay import add_oceans
from lab.host import Host
from lab.manual import PASSWORD, UNIT, allow_replication, start_postgres
from lab.names import Zone
from lab.system import wait_for
from lab.world import ADDRESS, REGIONS

TLS = "/etc/ssl/shop"
SHOP_LOGIN = f"CREATE ROLE shop LOGIN PASSWORD '{PASSWORD}'; GRANT INSERT ON orders TO shop"


def start_servers(desk: Desk) -> None:
    desk.north.do("systemctl disable --now postgresql redis-server")
    for host in desk.hosts:
        install_shop(host)
        install_certificate(host)
    start_database(desk)
    start_patroni(desk.east, "slots: {site_west: {type: physical}}")
    sql(desk.east, f"CREATE TABLE orders (item text PRIMARY KEY); {SHOP_LOGIN}", "stock")
    start_patroni(desk.west, f"standby_cluster: {{host: {desk.east.address}, port: 5433, primary_slot_name: site_west}}")
    for host in desk.sides:
        start_redis(host, desk.east)
        start_pooler(host, desk.east)
        host.do("systemctl disable --now haproxy; systemctl enable --now shop@web shop@witness")
    start_balancer(desk)
    Zone(desk.north.world, "knotd", ["outside"], f"shop 5 A {desk.east.address}")
    add_oceans(REGIONS)


def install_shop(host: Host) -> None:
    shutil.copytree(Path(__file__).parent / "shop", host.root / "opt/shop")
    settings = {**ADDRESS, "REGION": host.name, "PASSWORD": PASSWORD}
    host.write("/opt/shop/env", "".join(f"{name}={value}\n" for name, value in settings.items()))
    host.do("cp /opt/shop/shop@.service /etc/systemd/system")


def install_certificate(host: Host) -> None:
    folder = host.root / TLS.lstrip("/")
    folder.mkdir()
    issue(folder / "host", host.address)
    shutil.copy(AUTHORITY, folder)
    for user in ("postgres", "redis"):
        host.do(f"install -m 600 -o {user} {TLS}/host.key {TLS}/{user}.key")


def start_database(desk: Desk) -> None:
    """North gets only the settings. The archive comes last, or west would write the log of its own first database there."""
    start_postgres(*desk.sides)
    allow_replication(desk.north)
    for host in desk.hosts:
        host.do("chown postgres /srv/shared; cp /opt/shop/settings/postgresql.conf /etc/postgresql/15/main/conf.d/shop.conf")
        host.do("sed -i 's/^host /hostssl /' /etc/postgresql/15/main/pg_hba.conf")
    sql(desk.east, SHOP_LOGIN)
    sql(desk.east, "SELECT pg_create_physical_replication_slot('standby')")
    sql(desk.west, "ALTER SYSTEM SET primary_slot_name = 'standby'")
    for host in desk.sides:
        host.do(f"systemctl restart {UNIT}")


def start_patroni(host: Host, role: str) -> None:
    """A cluster of one member with its own etcd, and with Patroni's default timeouts."""
    settings = Template(host.read("/opt/shop/settings/patroni.yml"))
    host.write("/etc/patroni/config.yml", settings.substitute(region=host.name, address=host.address, password=PASSWORD, role=role))
    host.do("systemctl enable --now etcd patroni")
    wait_for(f"Patroni's leader in {host.name}", lambda: "Leader" in host.do("patronictl -c /etc/patroni/config.yml list") and sql(host, "SELECT 1", "stock"))


def start_redis(host: Host, primary: Host) -> None:
    settings = Template(host.read("/opt/shop/settings/redis.conf")).substitute(address=host.address, password=PASSWORD)
    if host is not primary:
        settings += f"replicaof {primary.address} 6380\n"
    host.write("/etc/redis/redis.conf", f"{host.read('/etc/redis/redis.conf')}\n{settings}")
    host.do("systemctl restart redis-server")


def start_pooler(host: Host, primary: Host) -> None:
    host.write("/etc/pgbouncer/userlist.txt", f'"shop" "{PASSWORD}"\n')
    host.write("/etc/pgbouncer/baton-db.ini", f"postgres = dbname=postgres host={primary.address} port=5432\n")
    host.do("cp /opt/shop/settings/pgbouncer.ini /etc/pgbouncer; systemctl enable --now pgbouncer")


def start_balancer(desk: Desk) -> None:
    front = f"global\n  stats socket {desk.north.address}:9999 level admin\nfrontend shop\n  bind 127.0.0.1:80\n  no log\n  default_backend web\n"
    back = "backend web\n  default-server check inter 500ms weight 100\n" + "".join(f"  server {host.name}_1 {host.address}:8000\n" for host in desk.sides)
    desk.north.write("/etc/haproxy/haproxy.cfg", desk.north.read("/etc/haproxy/haproxy.cfg") + front + back)
    desk.north.do("systemctl reload haproxy")

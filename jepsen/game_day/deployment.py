"""Sets the last release up, and later changes the shop step by step, as a team would that begins to trust Baton with more."""

import json
from pathlib import Path

from game_day.desk import Desk, sql
from game_day.servers import TLS, start_servers
from lab.manual import DATA, PASSWORD
from lab.names import KEY_FILE
from lab.system import Failure, wait_for

SENTINEL_FLAGS = f"--sentinel 0.0.0.0:26379 --sentinel-password file:/etc/baton/secrets/redis --sentinel-cert {TLS}/host.crt --sentinel-key {TLS}/host.key"


def install(desk: Desk, package: Path) -> None:
    start_servers(desk)
    for host in desk.hosts:
        host.install(package)
    found_cluster(desk)
    desk.north.do("mkdir recovery; cp /opt/shop/*.yaml recovery")
    desk.baton("discover db --port 5432 > recovery/db.yaml")
    desk.baton("apply recovery")
    desk.retry("status --strict")
    desk.north.do("systemctl enable --now shop@pager shop@client shop@probe shop@witness")
    desk.await_orders()


def found_cluster(desk: Desk) -> None:
    typed, flags = f"printf '%s\\n' {PASSWORD} {PASSWORD} |", "--secret postgres --secret redis --region"
    invitations = json.loads(desk.north.do(f"{typed} baton init {flags} north -o json"))["invitations"]
    for host, invitation in zip(desk.sides, invitations, strict=True):
        host.do(f"{typed} baton join {invitation} {flags} {host.name}")
    desk.north.do("mv /etc/baton/root certs")


def add_third_side(desk: Desk) -> None:
    """North gets a copy of the database, from an empty disk. The new file also has the authority and the poolers."""
    desk.north.do(f"rm -r {DATA}; systemctl enable postgresql; cp /opt/shop/later/db.yaml recovery")
    desk.retry("apply recovery")
    desk.kill_leader()
    sql(desk.host(desk.primaries()["db"]), "CREATE UNLOGGED TABLE sessions ()")
    desk.retry("status --strict")


def switch_clients(desk: Desk) -> None:
    """The web servers change to PgBouncer and Sentinel."""
    for host in desk.hosts:
        host.do(f"""sed -i 's|^BATON_AGENT_FLAGS="|&{SENTINEL_FLAGS} |' /etc/baton/agent.env; systemctl restart baton-agent""")
        question = f"redis-cli -e --tls --cacert {TLS}/authority.crt -p 26379 SENTINEL get-master-addr-by-name cache"
        wait_for(f"the sentinel in {host.name}", lambda: "6380" in host.do(f"REDISCLI_AUTH={PASSWORD} {question}"))
    desk.kill_leader()
    for host in desk.hosts:
        host.write("/opt/shop/new-settings", "")


def watch_stock(desk: Desk) -> None:
    """The primary crashes while Baton only watches, and Patroni starts it again."""
    desk.baton("discover stock --port 5433 --failover watch > recovery/stock.yaml")
    desk.retry("apply recovery")
    desk.retry("status --strict")
    desk.kill_leader()
    desk.await_health()
    desk.east.do("kill -KILL $(head -n 1 /var/lib/postgresql/stock/postmaster.pid)")
    desk.await_orders()
    if sql(desk.east, "SELECT to_regclass('baton_canary')", "stock") or any(run["plan"].startswith("stock-") for run in desk.runs().values()):
        raise Failure("Baton has changed a database that it only watches")
    print(desk.baton("report watch stock"))


def take_charge(desk: Desk) -> None:
    desk.north.do("sed -i 's/failover: watch/failover: automatic/' recovery/stock.yaml")
    desk.retry("apply recovery")
    desk.kill_leader()
    desk.retry("status --strict")


def switch_to_name(desk: Desk) -> None:
    """The client leaves the balancer for the shop's name. From now on, one web server runs beside the primary of `stock`."""
    desk.north.write("/opt/shop/new-name", "")
    desk.await_orders()
    desk.baton("service delete web")
    wait_for("the end of the old service", lambda: "web" not in desk.services())
    for host in desk.sides:
        host.write("/root/dns.key", KEY_FILE)
        host.do("systemctl disable shop@web; install -m 600 dns.key /etc/baton/secrets/dns")
    desk.north.do("cp /opt/shop/later/web.yaml recovery")
    desk.retry("apply recovery")
    desk.kill_leader()
    wait_for("one web server", lambda: desk.west.do("systemctl is-active shop@web || true") == "inactive")
    desk.retry("status --strict")

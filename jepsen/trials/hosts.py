"""Follows the manual on three Debian hosts with systemd, the package and certificates: a power cut, a failover, a boot, a
rebuild, a move back, and a new disk. Then keepers are added, and the power is cut again. `systemctl` must control both servers throughout.
"""

from lab.host import NEEDS, Host, room_for_hosts
from lab.manual import DATA, KIT_VALUES, PASSWORD, UNIT, Administrator, require_keeper, run_agent_as_root, start_postgres
from lab.system import PROJECT, run, wait_for
from lab.world import ADDRESS, PROGRAMS, REGIONS, ROOT, World
from trials.trial import Group


def set_up(world: World) -> list[Host]:
    run("env", "DPKG_DEB_COMPRESSOR_TYPE=none", PROJECT / "scripts/package", "--binary", (PROGRAMS / "baton").resolve(), "--out", ROOT / "package")
    hosts = [Host(world, region) for region in REGIONS]
    for host in hosts:
        host.install(next(ROOT.glob("package/*.deb")))
    return hosts


group = Group("hosts", NEEDS, set_up, room=room_for_hosts)


def place_order(client: Host, orders: list[str], item: str) -> None:
    both = f"host={ADDRESS['east']},{ADDRESS['west']} user=postgres password={PASSWORD} connect_timeout=3 target_session_attrs=read-write"
    orders.append(item)
    stored = client.do(f"psql -XAtq '{both}' -c \"INSERT INTO orders VALUES ('{item}')\" -c 'TABLE orders'")
    assert stored.splitlines() == orders, stored
    print(f"the client writes {item}")


def start_with_root_agents(admin: Administrator, hosts: list[Host]) -> None:
    admin.start_cluster(*hosts)
    for host in hosts[:2]:
        run_agent_as_root(host)
    for host in hosts:
        admin.start_agent(host)


@group.trial()
def redis(hosts: list[Host]) -> None:
    """Follows `cluster/docs/databases/redis.md` with Debian's package, whose unit restarts a server that has no append-only file."""
    east, west, north = hosts
    admin, orders = Administrator(north), set[str]()

    def order(host: Host, *words: str) -> set[str]:
        return set(north.do(f"REDISCLI_AUTH={PASSWORD} redis-cli -e -h {host.address} {' '.join(words)}").split())

    def await_primary(primary: Host, item: str) -> None:
        wait_for(f"a primary in {primary.name}", lambda: order(primary, "SADD orders", item))
        orders.add(item)
        wait_for("a service that could fail over", lambda: admin.ask("service show cache")["health"] == "serving")
        for host in (east, west):
            wait_for(f"all orders in {host.name}", lambda: order(host, "SMEMBERS orders") == orders)
            assert host.do("systemctl show -p MainPID --value redis-server") == host.do("pgrep -ox redis-server"), host.name

    start_with_root_agents(admin, hosts)
    for host in (east, west):
        settings = f"bind {host.address}\nrequirepass {PASSWORD}\nunixsocket /run/redis/redis-server.sock\n"
        host.write("/etc/redis/redis.conf", f"{host.read('/etc/redis/redis.conf')}\n{settings}")
        host.do("systemctl restart redis-server")
    west.do("systemctl stop redis-server")
    sides = ", ".join(f"{{region: {host.name}, agent: {host.name}-1, host: {host.address}}}" for host in (east, west))
    spec = f"{{uses: redis, with: {{password: 'env:DB_PASSWORD'}}, sides: [{sides}], failover: automatic}}"
    north.write("/root/cache.yaml", f"{{apiVersion: baton/v1, kind: Service, metadata: {{name: cache}}, spec: {spec}}}")
    admin.baton("apply cache.yaml")
    for host in (east, west):
        admin.start_keeper(host, "--protect cache=6379")
    await_primary(east, "first")
    wait_for("ready", lambda: admin.baton("ready --strict"))
    east.do("pkill -KILL -x redis-server")
    await_primary(west, "after-a-crash")
    west.do("dpkg-reconfigure redis-server")
    wait_for("the next run", lambda: admin.baton("run wait cache-move-2"))
    primary = next(host for host in (east, west) for side in admin.ask("service show cache")["sides"] if side["primary"] and side["region"] == host.name)
    await_primary(primary, "after-an-upgrade")


@group.trial()
def managed(hosts: list[Host]) -> None:
    """Follows `cluster/docs/concepts/managed.md`. The file names neither the programs nor the data directories."""
    east, west, north = hosts
    admin, orders = Administrator(north), list[str]()

    def await_primary(primary: Host, item: str) -> None:
        def is_whole() -> bool:
            shown = admin.ask("service show shop")
            is_served = [one["side"] for one in shown["canary"] if not one["failure"]] == [primary.name] * 2
            return is_served and shown["health"] == "serving"

        wait_for(f"a primary in {primary.name}", is_whole)
        place_order(north, orders, item)
        for host in (east, west):
            assert host.do(f"systemctl show -p MainPID --value {UNIT}") == host.do(f"head -n 1 {DATA}/postmaster.pid"), host.name

    north.do("systemctl stop postgresql")
    start_with_root_agents(admin, hosts)
    start_postgres(east, west)
    sides = ", ".join(f"{{region: {host.name}, agent: {host.name}-1, host: {host.address}}}" for host in (east, west))
    spec = f"{{uses: postgres, with: {{password: 'env:DB_PASSWORD'}}, sides: [{sides}], failover: automatic}}"
    north.write("/root/shop.yaml", f"{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {spec}}}")
    admin.baton("apply shop.yaml")
    for host in (east, west):
        admin.start_keeper(host, "--protect shop=5432")
    await_primary(east, "at first")
    wait_for("ready", lambda: admin.baton("ready --strict"))

    east.do("pkill -STOP -x postgres")
    await_primary(west, "after the primary has hung")
    west.world.power_off("west")
    wait_for("the old agent is silent", lambda: any(agent["status"] != "live" for agent in admin.ask("cluster status")["agents"]))
    wait_for("the failover", lambda: admin.baton("run wait shop-move-2"))
    west.boot()
    await_primary(east, "after a power cut")
    west.do(f"systemctl stop {UNIT}; rm -r {DATA}")
    wait_for("the new copy", lambda: west.do(f"cat {DATA}/postmaster.pid"))
    await_primary(east, "with a new disk in west")
    admin.baton("service move shop --to west --wait")
    await_primary(west, "after a move")


@group.trial()
def manual(hosts: list[Host]) -> None:
    east, west, north = hosts
    admin = Administrator(north)
    baton = admin.baton

    def order(item: str) -> None:
        place_order(north, orders, item)

    def start(words: str) -> None:
        baton(f"run start {words} --wait")
        for host in (east, west):
            assert host.do(f"systemctl show -p MainPID --value {UNIT}") == host.do(f"head -n 1 {DATA}/postmaster.pid"), host.name

    orders: list[str] = []
    north.do("systemctl stop postgresql")
    admin.start_cluster(east, west, north)
    for host in (east, west):
        admin.start_agent(host)
    start_postgres(east, west)
    order("at first")

    baton(f"plan new --from postgres shop {KIT_VALUES}")
    baton("apply shop")
    for host, lost in ((west, "east"), (east, "none")):
        wait_for(f"ready misses the override in {host.name}", lambda: "baton-agent.conf" in baton(f"ready shop-move --if-lost {lost}"))
        admin.let_agent_operate_postgres(host, "shop")
    wait_for("ready", lambda: baton("ready --strict"))
    wait_for("both hosts are ready", lambda: "baton-agent.conf" not in baton("ready --strict shop-move --if-lost none"))

    east.world.power_off("east")
    wait_for("the offer", lambda: baton("run resume shop-move-1"))
    wait_for("the question", lambda: "--accept-loss" in baton("run show shop-move-1"))
    baton("run done shop-move-1 confirm-fenced --evidence 'it is off' --accept-loss")
    baton("run wait shop-move-1")
    order("after the failover")
    east.boot()
    wait_for("the old primary is stopped", lambda: baton("run wait shop-stop-1"))
    order("after the boot")
    start("shop-rebuild")
    assert west.do("runuser -u postgres -- psql -Atc 'SELECT usename FROM pg_stat_replication'") == "copier"
    start("shop-move --mode graceful")
    order("after the move back")
    west.do(f"systemctl stop {UNIT}; rm -r {DATA}")
    start("shop-rebuild")
    start("shop-move --mode graceful")
    order("on a new disk")

    for host in (east, west):
        admin.start_keeper(host, "--protect shop=5432")
        baton(f"trigger delete shop-{host.name}-lost")
    baton(f"plan new --from postgres automatic/shop {KIT_VALUES} --param automatic=true")
    baton("apply automatic")
    wait_for("ready misses the start guard", lambda: "ExecStartPre" in baton("ready shop-move"))
    wait_for("a timed lease", lambda: "at a time" in baton("service show shop"))
    for host in (east, west):
        require_keeper(host, UNIT, "shop")
    wait_for("ready", lambda: baton("ready --strict"))
    if admin.ask("cluster status")["leader"] != 2:
        baton("cluster transfer-leader --to 2")
    west.world.power_off("west")
    wait_for("the failover without a person", lambda: baton("run wait shop-move-4"))
    order("after the lease has expired")
    # Unlike a real host, a container boots with another identity, so its agent could not take over a step of the old one.
    wait_for("the old agent is silent", lambda: any(agent["status"] != "live" for agent in admin.ask("cluster status")["agents"]))
    west.boot()
    wait_for("the rebuild without a person", lambda: baton("run wait shop-rebuild-3"))
    start("shop-move --mode graceful")
    order("after the move back, with a lease")
    for host in (west, east):
        host.do("systemctl stop postgresql")
        wait_for("systemctl stops the server", lambda: not host.do("pgrep -x postgres || true"))

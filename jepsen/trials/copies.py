"""Breaks real copies of data in one way after another, and waits until Baton reports each problem."""

import time

from lab.backups import REPOSITORY, Backups
from lab.cluster import Cluster
from lab.postgres import BIN, NEEDS, Postgres
from lab.system import Failure, Json, run, wait_for
from lab.world import ADDRESS, ROOT, World, frozen, inside
from trials.trial import Group

SIDES = ["east", "west"]
GALERA = "/usr/lib/galera/libgalera_smm.so"
ORDERS = "CREATE TABLE orders (id serial PRIMARY KEY, note text);"


class Copy:
    """The copy in west of a dataset that has its home in east."""

    def __init__(self, world: World) -> None:
        self.cluster = Cluster(world, "regional")

    def register(self, copy: Json, rpo: str = "5s") -> None:
        self.cluster.apply("Dataset", "orders", home="east", objectives={"rpo": rpo}, copies={"west": copy})

    def show(self) -> Json:
        return self.cluster.copy("orders")

    def expect(self, title: str, problem: str | None) -> str:
        """Waits until the copy has a problem with this text, or none at all. Returns the remedy."""

        def find() -> Json:
            problems: list[Json] = self.show()["problems"]
            if problem is None and not problems:
                return {"what": "no problem", "next": ""}
            if found := [one for one in problems if problem and problem in one["what"]]:
                return found[0]
            raise Failure(str(problems))

        found = wait_for(title, find)
        print(f"{title}: {found['what']}")
        return str(found["next"])


def paste(remedy: str) -> None:
    """Runs the command in a remedy, on the host of the copy."""
    run(*inside("west"), "sh", "-c", remedy.split("run: ")[-1])


group = Group("copies", NEEDS, Copy, lambda copy: copy.cluster.baton("data", "delete", "orders"))


@group.trial()
def physical(copy: Copy) -> None:
    east = Postgres("east").create()
    east.sql(ORDERS)
    west = Postgres("west").copy(east.login("west"))
    probe = {"uses": "postgres-lag", "with": west.address()}
    copy.register({"by": "log", "sync": True, "behind": probe})
    copy.expect("sync was never set up", "is not synchronous")
    east.set("synchronous_standby_names", "ANY 1 (west, north)")
    time.sleep(5)
    copy.expect("one of two standbys is enough", "is not synchronous")
    east.set("synchronous_standby_names", "west")
    copy.expect("synchronous", None)
    east.sql("CREATE ROLE shop; ALTER ROLE shop SET synchronous_commit = off")
    copy.expect("one role does not wait", "is not synchronous")
    east.sql("ALTER ROLE shop RESET ALL")
    copy.expect("it waits again", None)
    east.set("synchronous_commit", "local")
    copy.expect("commits do not wait", "is not synchronous")
    copy.register({"by": "log", "behind": probe})
    time.sleep(12)
    assert copy.show()["behind_ms"] == 0 and not copy.show()["problems"], "idle time is not lag"
    west.sql("SELECT pg_wal_replay_pause()")
    east.sql("INSERT INTO orders DEFAULT VALUES")
    copy.expect("replay is paused", "replay is paused")
    west.sql("SELECT pg_wal_replay_resume()")
    copy.expect("resumed", None)
    with frozen(east.process("walsender")):
        east.sql("INSERT INTO orders DEFAULT VALUES")
        copy.expect("the stream hangs", "more than the objective")
    copy.expect("it flows again", None)
    west.stop()
    copy.expect("the replica is stopped", "cannot be measured")
    west.start()
    copy.expect("started", None)
    west.set("primary_conninfo", f"{east.login()} user=nobody")
    copy.expect("the replica cannot log in", "does not stream")
    west.sql("SELECT pg_promote()")
    copy.expect("somebody promoted the replica", "not a standby")


@group.trial()
def logical(copy: Copy) -> None:
    east, west = (Postgres(side).create("wal_level=logical\nwal_retrieve_retry_interval=1s") for side in SIDES)
    east.sql(ORDERS + "INSERT INTO orders DEFAULT VALUES; CREATE PUBLICATION shop FOR ALL TABLES;")
    west.sql(ORDERS + f"CREATE SUBSCRIPTION shop CONNECTION '{east.login()}' PUBLICATION shop;")
    given = west.address() | {"source": east.host, "source-port": str(east.port), "database": "postgres", "subscription": "shop"}
    copy.register({"by": "transactions", "behind": {"uses": "postgres-logical-lag", "with": given}})
    paste(copy.expect("a sequence was not copied", "sequence public.orders_id_seq"))
    copy.expect("after the remedy", None)
    for server in (west, east):
        server.sql("CREATE SEQUENCE invoices")
    east.sql("SELECT nextval('invoices')")
    paste(copy.expect("a sequence that no table uses", "sequence public.invoices"))
    copy.expect("after the remedy", None)
    east.sql("ALTER TABLE orders ADD price int")
    copy.expect("the schema differs", "column public.orders.price")
    west.sql("ALTER TABLE orders ADD price int")
    copy.expect("the column was added", None)
    for server in (west, east):
        server.sql("CREATE TABLE carts (id int PRIMARY KEY)")
    paste(copy.expect("a new table", "table public.carts"))
    copy.expect("after the remedy", None)
    for server in (west, east):
        server.sql("INSERT INTO carts VALUES (1)")
    copy.expect("a conflict", "conflict")
    west.sql("DELETE FROM carts")
    copy.expect("resolved", None)
    west.sql("ALTER SUBSCRIPTION shop DISABLE")
    copy.expect("the subscription is disabled", "disabled")
    east.sql("SELECT pg_drop_replication_slot('shop')")
    copy.expect("the slot is gone", "slot shop")


@group.trial(needs=(f"{BIN.parent}/lib/pglogical.so",))
def pglogical(copy: Copy) -> None:
    settings = "wal_level=logical\nshared_preload_libraries=pglogical\npglogical.conflict_resolution=error\nmax_worker_processes=12"
    if "output_plugin_libraries" in run(BIN / "postgres", "--describe-config"):
        settings += "\noutput_plugin_libraries='pglogical_output'"
    east, west = (Postgres(side).create(settings) for side in SIDES)
    for server in (east, west):
        server.sql(f"""CREATE EXTENSION pglogical; CREATE TABLE carts (id int PRIMARY KEY, note text);
            SELECT pglogical.create_node('{server.region}', '{server.login()} dbname=postgres');
            SELECT pglogical.replication_set_add_table('default', 'carts');""")
    for server, other in ((west, east), (east, west)):
        server.sql(f"""SELECT pglogical.create_subscription('from_{other.region}', '{other.login()} dbname=postgres',
            synchronize_data := false, forward_origins := '{{}}'); SELECT pglogical.wait_for_subscription_sync_complete('from_{other.region}');""")
    given = west.address() | {"source": east.host, "source-port": str(east.port), "database": "postgres"}
    given |= {"subscription": "from_east", "extension": "pglogical", "sequences": "false"}
    copy.register({"by": "both-ways", "behind": {"uses": "postgres-logical-lag", "with": given}})
    east.sql("INSERT INTO carts VALUES (1)")
    west.sql("INSERT INTO carts VALUES (2)")
    copy.expect("both sides write", None)
    west.sql("SELECT pglogical.alter_subscription_disable('from_east', true)")
    east.sql("SELECT pglogical.alter_subscription_disable('from_west', true)")
    east.sql("INSERT INTO carts VALUES (3, 'east')")
    west.sql("INSERT INTO carts VALUES (3, 'west')")
    west.sql("SELECT pglogical.alter_subscription_enable('from_east')")
    wait_for("the conflict", lambda: "CONFLICT" in west.log.read_text().upper())
    remedy = copy.expect("a conflict", "conflict")
    west.sql("DELETE FROM carts WHERE id = 3")
    paste(remedy)
    copy.expect("resolved", None)


@group.trial(needs=("mariadbd", "rsync", GALERA))
def galera(copy: Copy) -> None:
    def sql(side: str, text: str) -> str:
        return run(*inside(side), "mariadb", "--protocol=tcp", "-h", "127.0.0.1", "-u", "root", "-NBe", text)

    for side in SIDES:
        data = ROOT / f"galera-{side}"
        run("mariadb-install-db", "--no-defaults", "--user=mysql", f"--datadir={data}", "--auth-root-authentication-method=normal")
        flags = ["--no-defaults", "--user=mysql", f"--datadir={data}", f"--socket={data}/socket", "--binlog-format=row", "--skip-name-resolve"]
        flags += ["--wsrep-on", "--wsrep-sst-method=rsync", f"--wsrep-provider={GALERA}", "--wsrep-provider-options=gcache.size=8M"]
        flags += [f"--wsrep-node-address={ADDRESS[side]}", "--wsrep-cluster-address=gcomm://" + (ADDRESS["east"] if side == "west" else "")]
        copy.cluster.world.spawn("galera", side, "mariadbd", *flags)
        wait_for("a Galera node", lambda: "Synced" in sql(side, "SHOW STATUS LIKE 'wsrep_local_state_comment'"))
    probe = {"uses": "galera-lag", "with": {"host": "127.0.0.1"}}
    copy.register({"by": "both-ways", "sync": True, "behind": probe})
    copy.expect("synced", None)
    sql("west", "SET GLOBAL wsrep_desync=ON")
    paste(copy.expect("the node is desynced", "desynced"))
    copy.expect("after the remedy", None)
    copy.cluster.world.kill("galera", "east")
    paste(copy.expect("the other node is dead", "not in the primary component"))
    copy.expect("bootstrapped alone", "fewer than 2 nodes")


@group.trial(needs=("restic",))
def restic(copy: Copy) -> None:
    repository, password = ROOT / "restic", ROOT / "password"
    password.write_text("secret")
    command = ["restic", "--no-cache", "-r", repository, "--password-file", password]
    run(*command, "init")
    probe = {"uses": "backup-age", "with": {"repository": str(repository), "password": f"file:{password}"}}
    copy.register({"by": "snapshot", "every": "15m", "behind": probe}, rpo="1h")
    copy.expect("there is no backup", "no complete backup")
    run(*command, "backup", "--time", time.strftime("%F %T", time.localtime(time.time() - 3000)), password)
    copy.register({"by": "snapshot", "every": "30s", "behind": probe}, rpo="1h")
    copy.expect("the backup is old", "twice its interval")
    run(*command, "backup", "--time", time.strftime("%F %T", time.localtime(time.time() + 3000)), password)
    time.sleep(8)
    copy.expect("a backup from the future does not count", "twice its interval")
    run(*command, "backup", password)
    copy.expect("a new backup", None)
    password.write_text("other")
    copy.expect("the password is wrong", "wrong password")
    password.write_text("secret")
    next(path for path in (repository / "data").rglob("*") if path.is_file()).unlink()
    copy.expect("a file of the repository is missing", "damaged")


@group.trial(needs=("pgbackrest",))
def pgbackrest(copy: Copy) -> None:
    east = Postgres("east")
    backups = Backups(east)
    east.create(backups.settings)
    backups.begin()
    given = {"tool": "pgbackrest", "repository": "shop", "config": str(backups.config)}
    copy.register({"by": "full", "every": "1m", "behind": {"uses": "backup-age", "with": given}}, rpo="1h")
    copy.expect("a new backup", None)
    next(REPOSITORY.glob("backup/shop/2*/pg_data/PG_VERSION")).write_text("xx\n")
    copy.expect("a file of the backup has changed", "damaged")

"""Baton fails over between two Patroni clusters. Each trial runs with Debian's Patroni, and with the current one."""

import json
import random
import re
import shutil
import time
from collections.abc import Callable

from lab import names, pooler
from lab.client import Client, find_late, find_lost, span_s
from lab.cluster import ENDED
from lab.clusters import API_LOGIN, CURRENT, DEBIAN, NEEDS, OTHER, Clusters, Setup, region_of
from lab.pooler import PgBench, PgBouncer
from lab.postgres import AS_POSTGRES, Postgres, make_folder
from lab.system import Json, attempt, run, wait_for
from lab.world import ADDRESS, REGIONS, ROOT, frozen, inside, write_file
from trials.postgres import send_half_a_segment
from trials.trial import Group, Suite

FAR = Setup(is_far=True)
Script = Callable[[Clusters], None]
group: Group[Clusters] = Group("clusters", NEEDS, Clusters)


def trial(setup: Setup = FAR, suite: Suite = Suite.SOAK, needs: tuple[str, ...] = (), name: str = "") -> Callable[[Script], None]:
    """CI plays it only with Debian's Patroni."""

    def add(script: Script) -> None:
        for version, program, own in (("3", DEBIAN, suite), ("4", CURRENT, Suite.SOAK)):
            group.add(f"{version}/{name or script.__name__.replace('_', '-')}", script, setup._replace(program=program), suite=own, needs=(program, *needs))

    return add


def begin(shop: Clusters, **keys: object) -> None:
    shop.manage(**keys)
    shop.start_clients()


def move(shop: Clusters) -> None:
    since = time.monotonic()
    shop.cluster.baton("service", "move", "shop", "--to", OTHER[shop.primary()], "--wait")
    shop.client.await_writes()
    print(f"a move: no write for {max(shop.client.gaps(since)):.1f} s")
    shop.await_whole()


def ways_to_follow(shop: Clusters) -> list[str]:
    return [step["outputs"]["how"] for step in shop.steps("follow") if "how" in (step["outputs"] or {})]


def fail_over(shop: Clusters, fault: Callable[[str], object]) -> None:
    """No write of the old side comes after the first of the new one, and no loss exceeds its announcement."""
    old, since = shop.primary(), time.monotonic()
    shop.knock()
    fault(old)
    first = wait_for("a write in the other region", lambda: [one for one in shop.writes(since) if one.side != old], interval_s=0.1)
    outside = wait_for("the client", lambda: [one for one in shop.client.writes if one.acknowledged > since and region_of(one.side) != old])
    name = shop.cluster.baton("run", "list", "--plan", "shop-move", "-o", "name").split()[0]
    shop.cluster.finish(name)
    announced_s = shop.cluster.show(name)["promotions"][0]["loss_ms"] / 1000
    lost = find_lost(shop.writes(since - 1), shop.servers[shop.leader(first[0].side)])
    print(f"the client wrote again after {outside[0].acknowledged - since:.1f} s; lost {span_s(lost):.1f} s, announced {announced_s:.1f} s")
    assert not find_late(shop.writes(since), old) and span_s(lost) <= announced_s


def come_back(shop: Clusters) -> None:
    """Each row that only the old side had is in a log that Baton has saved."""
    old, since = OTHER[shop.primary()], time.monotonic()
    shop.repair()
    shop.await_whole()
    print(f"whole after {time.monotonic() - since:.0f} s by {ways_to_follow(shop)}")
    shop.require_same_rows()
    assert all(one.side != old for one in shop.writes(since))
    saved = b"".join(file.read_bytes() for file in ROOT.glob("*.baton-log/*/discarded/*"))
    lost = find_lost(shop.writes(), shop.servers[shop.leader(shop.primary())])
    unsaved = [one for one in lost if one.side == old and one.row.encode() not in saved]
    assert not unsaved, unsaved


def return_with_empty_disks(shop: Clusters, copy_rate: str) -> None:
    begin(shop, **{"with": {"copy-rate": copy_rate}})
    fail_over(shop, shop.lose)
    for host in shop.hosts["east"]:
        shutil.rmtree(shop.servers[host].data)
        make_folder(shop.servers[host].data)
    shop.repair()


def require_no_move(shop: Clusters) -> None:
    shop.await_whole()
    shop.require_same_rows()
    assert not shop.steps("move") and not shop.steps("stop") and {one.side for one in shop.writes()} == {"east"}


def refusal(shop: Clusters, words: str, text: str | None = None) -> str:
    done = attempt(*shop.cluster.command, *words.split(), text=text)
    assert done.returncode, done
    return done.stdout + done.stderr


def refused_file(shop: Clusters, spec: Json) -> str:
    return refusal(shop, "apply -", json.dumps({"apiVersion": "baton/v1", "kind": "Service", "metadata": {"name": "shop"}, "spec": spec}))


@trial(Setup(is_secured=True), Suite.CI)
def there_and_back(shop: Clusters) -> None:
    """Watching, a switchover, a lost region, and the deletion."""
    begin(shop, failover="watch")
    shop.switch_over("east")
    wait_for("the new leader", lambda: shop.show()["sides"][0]["host"] == ADDRESS["east-b"])
    shop.await_whole()
    assert not shop.cluster.json("report", "watch", "shop")["services"]["shop"]["episodes"] and not list(ROOT.glob("postgres-*/*baton*"))
    wrong = shop.spec()
    wrong["with"]["api-user"] = "nobody"
    assert "correct `api-user`" in refused_file(shop, wrong)
    shop.manage()
    assert "patronictl restart" in refusal(shop, "service restart shop")
    move(shop)
    assert not find_lost(shop.writes(), shop.servers["west-a"]) and set(ways_to_follow(shop)) == {"follow"}
    assert not shop.configure("east", {"baton": None}).get("slots")
    fail_over(shop, shop.lose)
    come_back(shop)
    shop.cluster.baton("service", "delete", "shop")
    wait_for("the deletion", lambda: not shop.cluster.baton("service", "list", "-o", "name"))
    shop.switch_over("east")
    shop.client.await_writes()
    shop.require_same_rows("east")


@trial(needs=pooler.NEEDS)
def twenty_moves(shop: Clusters) -> None:
    shop.configure("east", {"postgresql": {"parameters": {"synchronous_commit": "off"}}})
    shop.configure("west", {"postgresql": {"parameters": {"synchronous_commit": "off"}}})
    bouncer = PgBouncer(shop.world, "north", f"shop = dbname=postgres host={ADDRESS['east-a']} port=5432")
    begin(shop, poolers=[bouncer.spec()])
    bench = PgBench(bouncer.login)
    for _ in range(20):
        move(shop)
    bench.stop()
    server = shop.servers[shop.leader("east")]
    print(f"{len(bench.errors)} of {bench.done} pooled transactions failed, and the longest took {bench.longest_s:.1f} s")
    assert not bench.errors and int(server.sql("SELECT count(*) FROM writes WHERE name = 'bench'")) == bench.done, bench.errors
    assert not find_lost(shop.writes(), server) and set(ways_to_follow(shop)) == {"follow"}


@trial(FAR._replace(members=(3, 1)))
def lost_region(shop: Clusters) -> None:
    begin(shop)
    for _ in range(2):
        shop.cluster.lead_from(shop.primary())
        fail_over(shop, shop.lose)
        come_back(shop)


@trial()
def cut_region(shop: Clusters) -> None:
    """Both members have rows that the other region lacks. Patroni 3.0 would not rewind the second."""
    begin(shop)
    fail_over(shop, shop.cut)
    come_back(shop)
    assert ways_to_follow(shop) == ["rewind"] * 2


@trial(FAR._replace(members=(1, 1), shared={}))
def hanging_leader(shop: Clusters) -> None:
    """Patroni's default timeouts exceed the RPO, and no other member could take over."""
    begin(shop)
    fail_over(shop, lambda _: run("pkill", "-STOP", "--ns", shop.world.pids("east-a")[0], "--nslist", "net", "-x", "postgres"))
    come_back(shop)


@trial(Setup(members=(2, 1)))
def resumed_during_a_copy(shop: Clusters) -> None:
    """Patroni must not turn a half-copied member into a side that Baton prefers to the primary."""
    return_with_empty_disks(shop, "4MB")
    since = time.monotonic()
    for host in shop.hosts["east"]:
        wait_for(f"the copy on {host}", lambda: run("pgrep", "--ns", shop.world.pids(host)[0], "--nslist", "net", "-x", "pg_basebackup"))
        shop.configure("east", {"pause": None})
    # The first `start` may wait two minutes for a leader in vain.
    wait_for("a complete way back", lambda: shop.steps("start"), 400, interval_s=2)
    shop.await_whole()
    shop.require_same_rows()
    assert shop.primary() == "west" and not find_lost(shop.writes(since), shop.servers["west-a"])


@trial()
def equal_timelines(shop: Clusters) -> None:
    """The cut region elects a leader, and takes the same timeline as the other. Patroni would skip the rewind."""
    begin(shop)
    fail_over(shop, shop.cut)
    old = shop.leader("east")
    shop.world.power_off(old)
    wait_for("an election behind the fence", lambda: json.loads(shop.ask("east-b", "primary"))["timeline"] == 2)
    come_back(shop)
    assert ways_to_follow(shop) == ["rewind"] * 2


@trial()
def stale_standby_leader(shop: Clusters) -> None:
    """Patroni would promote the leader, and rewind the member with more log."""
    begin(shop)
    shop.world.power_off("west-b")
    shop.client.await_writes(30)
    wait_for("the rows in west", lambda: shop.client.writes[-20].row in shop.servers["west-a"].rows())
    shop.world.stall("east-a", 5432, shop.hosts["west"])
    rows = shop.servers["west-a"].rows()
    shop.world.power_off("west-a")
    shop.boot(["west-b"])
    wait_for("the stale leader", lambda: shop.leader("west") == "west-b")
    shop.boot(["west-a"])
    wait_for("the better member", lambda: rows <= shop.servers["west-a"].rows() and rows - shop.servers["west-b"].rows())
    shop.lose("east")
    wait_for("a question", lambda: shop.show()["needs_person"])
    shop.cluster.baton("service", "set", "shop", "east", "inactive", "--reason", "it is off")
    shop.cluster.retry("service", "move", "shop", "--to", "west", "--accept-loss", "--yes", "--wait")
    assert rows <= shop.servers["west-b"].rows()


@trial(Setup(members=(1, 1)))
def half_a_segment(shop: Clusters) -> None:
    """East is lost just after an election, while west receives the first segment of the new timeline."""
    shop.manage(failover="ask")
    east, west = shop.servers["east-a"], shop.servers["west-a"]
    elected = Postgres("north").copy(east.login(), "listen_addresses='*'\nunix_socket_directories=''")
    east.write_bulk(1)
    east.sql("INSERT INTO writes VALUES ('last')")
    wait_for("the row", lambda: west.rows() == elected.rows() == {"last"})
    shop.world.power_off("east")
    shop.world.kill("patroni", "east-a")
    east.control("stop")
    send_half_a_segment(elected, west, ROOT / "patroni-west-a.log")
    shop.world.power_off("east-a")
    shop.cluster.retry("service", "set", "shop", "east", "inactive", "--reason", "it is off")
    shop.cluster.retry("service", "move", "shop", "--to", "west", "--accept-loss", "--yes", "--wait")
    assert not west.is_standby() and west.rows() == {"last"}


@trial()
def standby_ahead(shop: Clusters) -> None:
    """East elects a member that lacks rows which west has."""
    begin(shop)
    shop.world.stall("east-a", 5432, ["east-b"])
    shop.client.await_writes(20)
    shop.client.await_rows(shop.servers["west-a"])
    shop.world.power_off("east-a")
    wait_for("a write on the other member", lambda: shop.client.side() == "east-b")
    shop.world.unstall()
    wait_for("the report", lambda: "local election has discarded" in shop.cluster.baton("service", "show", "shop"))
    shop.repair()
    shop.require_same_rows()
    shop.cluster.await_problem("shop", "replaced by a member that lacked them")
    assert not shop.steps("move") and shop.client.lost(shop.servers["east-b"])


@trial(Setup())
def new_copy(shop: Clusters) -> None:
    """East returns with empty disks, on which Patroni would wait for ever."""
    return_with_empty_disks(shop, "8MB")
    print(wait_for("the progress", lambda: re.findall(r".*east.* \d+ %.*", shop.cluster.baton("service", "show", "shop"))))
    shop.await_whole()
    shop.require_same_rows()
    assert ways_to_follow(shop) == ["copy"] * 2 and shop.primary() == "west"


def without_sockets(config: Json) -> None:
    config["postgresql"]["use_unix_socket"] = False


@trial(Setup(adjust=without_sockets))
def local_tcp(shop: Clusters) -> None:
    """Behind a closed port, such a Patroni could never start its server."""
    assert "use_unix_socket: true" in refused_file(shop, shop.spec())


@trial()
def local_faults(shop: Clusters) -> None:
    begin(shop)
    for side in OTHER:
        shop.switch_over(side)
        require_no_move(shop)
        shop.servers[shop.leader(side)].kill()
        shop.client.await_writes(20)
        require_no_move(shop)
        old = shop.leader(side)
        shop.world.power_off(old)
        wait_for("an election", lambda: shop.leader(side) != old)
        shop.client.await_writes()
        wait_for("the new leader", lambda: any(one["leads"] and one["agent"] != old for one in shop.show()["sides"][side == "west"]["members"]))
        shop.repair()
        require_no_move(shop)
    shop.configure("east", {"failsafe_mode": True})
    wait_for("the failsafe", lambda: len(json.loads(shop.ask("east-a", "failsafe"))) == 2)
    for side in OTHER:
        shop.world.kill("etcd", side)
        shop.cluster.await_problem("shop", f"in {side}, Patroni does not reach its etcd")
        shop.client.await_writes(100)
        shop.world.spawn("etcd", side)
        require_no_move(shop)


@trial(Setup())
def twin_timelines(shop: Clusters) -> None:
    """Without its etcd, east gives up its role. Later it promotes itself at the same position as west, so their histories agree."""
    begin(shop)
    fail_over(shop, lambda side: shop.world.kill("etcd", side))
    shop.cluster.baton("service", "pause", "shop", "--reason", "east shall elect a leader")
    shop.world.spawn("etcd", "east")
    wait_for("an election behind the fence", lambda: json.loads(shop.ask(shop.leader("east"), "primary"))["timeline"] == 2)
    shop.cluster.baton("service", "resume", "shop")
    come_back(shop)
    assert "copy" in ways_to_follow(shop)


def lose_in_move(shop: Clusters, side: str, has_begun: Callable[[Json], object]) -> None:
    """The leader of a side dies for good when its verb has changed the configuration."""
    begin(shop)
    host, since = shop.leader(side), time.monotonic()
    shop.knock()
    # A shutdown waits for this process, so the verb cannot end first.
    with frozen(*([shop.servers[host].process("autovacuum launcher")] if side == "east" else [])):
        shop.cluster.baton("service", "move", "shop", "--to", "west")
        wait_for("the verb", lambda: has_begun(json.loads(shop.ask(host, "config"))), interval_s=0.02)
        shop.world.power_off(host)
    wait_for("a write in west", lambda: region_of(shop.client.side() or "") == "west")
    print(f"no write for {max(shop.client.gaps(since)):.1f} s")
    wait_for("Baton to see that", lambda: shop.show()["health"] == "degraded")
    shop.cluster.await_problem("shop", f"{host} became unreachable while it changed shop")
    spec = shop.spec()
    spec["sides"][side == "west"]["agents"].pop(0)
    assert "may still be changing" in refused_file(shop, spec)
    shop.cluster.baton("service", "set", "shop", side, "inactive", "--reason", "it is off")
    wait_for("a replica", lambda: shop.show()["sides"][0]["follows"])
    come_back(shop)
    assert not find_late(shop.writes(), "east")


@trial(Setup())
def lost_in_stop(shop: Clusters) -> None:
    lose_in_move(shop, "east", lambda config: config.get("pause"))


@trial(Setup())
def lost_in_promote(shop: Clusters) -> None:
    lose_in_move(shop, "west", lambda config: "standby_cluster" not in config)


@trial()
def lost_member_then_region(shop: Clusters) -> None:
    """The timer of a member that is away still counts."""
    begin(shop)
    shop.world.power_off("east-a")
    wait_for("an election", lambda: shop.leader("east") == "east-b")
    shop.client.await_writes(20)
    shop.client.await_rows(shop.servers["west-a"])
    wait_for("a successor", lambda: (west := shop.show()["sides"][1])["follows"] and not west["obstacle"])
    fail_over(shop, shop.lose)
    come_back(shop)


@trial(Setup())
def late_member(shop: Clusters) -> None:
    """The old leader returns last, with rows that only it has. Patroni would rewind it, and save nothing."""
    begin(shop)
    shop.world.stall("east-a", 5432, ["east-b", *shop.hosts["west"]])
    shop.client.await_writes(20)
    fail_over(shop, shop.lose)
    shop.world.unstall()
    shop.boot(["east", "east-b"])
    wait_for("a replica", lambda: shop.show()["sides"][0]["follows"] and set(shop.cluster.runs().values()) <= ENDED)
    come_back(shop)
    assert shop.client.lost(shop.servers["west-a"]) and shop.configure("east", {"baton": None})["postgresql"]["use_pg_rewind"]


@trial(Setup())
def absent_member(shop: Clusters) -> None:
    """A member that has missed its side's promotion has no timer."""
    begin(shop)
    shop.world.power_off("west-b")
    shop.cluster.await_problem("shop", "west/west-b")
    shop.cluster.retry("service", "move", "shop", "--to", "west", "--wait")
    shop.cluster.await_problem("shop", "lacks a member's keeper")
    wait_for("a refusal", lambda: "step stop failed: Baton cannot make sure" in refusal(shop, "service move shop --to east --wait"))
    shop.cluster.baton("service", "set", "shop", "west", "inactive", "--reason", "west-b is off")
    wait_for("a successor", lambda: not shop.show()["sides"][0]["obstacle"] and shop.show()["lease"]["lasts_ms"])
    fail_over(shop, shop.lose)
    come_back(shop)


@trial()
def fenced_leader(shop: Clusters) -> None:
    begin(shop)
    since = time.monotonic()
    shop.world.kill("keeper", "east-a")
    wait_for("a write on the other member", lambda: shop.client.side() == "east-b")
    print(f"no write for {max(shop.client.gaps(since)):.1f} s")
    shop.world.spawn("keeper", "east-a")
    require_no_move(shop)


@trial()
def no_coordinators(shop: Clusters) -> None:
    def lose_leader(circumstances: str) -> None:
        since, successor = time.monotonic(), shop.replica("east")
        shop.world.power_off(shop.leader("east"))
        wait_for("a write on the other member", lambda: shop.client.side() == successor)
        print(f"{circumstances}: no write for {max(shop.client.gaps(since)):.1f} s")

    shop.start_clients()
    shop.knock()
    lose_leader("before Baton has the service")
    shop.repair()
    for server in shop.servers.values():
        shop.client.await_rows(server)
    shop.manage()
    for region in REGIONS:
        shop.world.kill("coordinator", region)
    lose_leader("without coordinators")
    for region in REGIONS:
        shop.world.spawn("coordinator", region)
    shop.repair()
    require_no_move(shop)


@trial(Setup())
def unwilling(shop: Clusters) -> None:
    """A paused cluster accepts a change and does not act, and a member outside of the file has no fence."""
    begin(shop)
    for side in OTHER:
        shop.configure(side, {"pause": True})
        shop.cluster.await_problem("shop", "Patroni is paused")
        refusal(shop, "service move shop --to west --wait")
        assert shop.configure(side, {"baton": None})["pause"] is True
        shop.configure(side, {"pause": None})
        shop.await_whole()
    assert not shop.client.errors
    spec = shop.spec()
    spec["sides"][0]["agents"], spec["sides"][1]["agents"] = spec["sides"][1]["agents"], spec["sides"][0]["agents"]
    assert "that agent is in west" in refused_file(shop, spec)
    shop.configure("west", {"standby_cluster": {"host": ADDRESS["east-a"]}})
    wait_for("all sources", lambda: ADDRESS["east-b"] in shop.configure("west", {"baton": None})["standby_cluster"]["host"])
    spec = shop.spec()
    spec["sides"][0]["agents"].pop()
    shop.cluster.apply("Service", "shop", **spec)
    shop.cluster.await_problem("shop", "no keeper fences Patroni's members pg-east-b")
    assert shop.show()["sides"][1]["unfenced"] == "east"
    shop.manage()
    move(shop)


@trial(needs=("haproxy", *names.NEEDS))
def balancers(shop: Clusters) -> None:
    """HAProxy follows an election without the coordinators. The name would lead to each region's own balancer."""
    zone = names.Zone(shop.world, "knotd", ["outside"], f"shop 5 A {ADDRESS['east']}")
    key = write_file("key", names.KEY_FILE)
    begin(shop, dns={"name": names.NAME, "server": ADDRESS["outside"], "key": f"file:{key}", "to": {side: ADDRESS[side] for side in OTHER}})
    run("mkdir", "/run/haproxy")
    settings = shop.cluster.baton("service", "connect", "shop", "--for", "haproxy")
    shop.world.spawn("haproxy", "north", "haproxy", "-W", "-db", "-f", write_file("haproxy.cfg", settings + "\n"))
    shop.world.kill("agent", "north")
    shop.world.spawn("agent", "north", *shop.world.commands["agent", "north"], "--agent-check", "127.0.0.1:7082")

    def await_routes(side: str) -> None:
        ask = [*inside("north"), "psql", "-XAt", "host=127.0.0.1 port=5000 user=postgres", "-c", "SELECT host(inet_server_addr())"]
        wait_for(f"HAProxy to lead to {side}", lambda: run(*ask) == ADDRESS[shop.leader(side)])
        zone.await_value(ADDRESS[side])

    await_routes("east")
    for region in REGIONS:
        shop.world.kill("coordinator", region)
    shop.switch_over("east")
    await_routes("east")
    for region in REGIONS:
        shop.world.spawn("coordinator", region)
    wait_for("the new leader", lambda: shop.show()["sides"][0]["host"] == ADDRESS["east-b"])
    shop.await_whole()
    move(shop)
    await_routes("west")
    fail_over(shop, shop.cut)
    await_routes("east")
    come_back(shop)


def like_autobase(config: Json) -> None:
    """Autobase's defaults: slow timers, passwords, a directory for the settings, no slot between the regions, and only one socket setting."""
    own, shared = config["postgresql"], config["bootstrap"]["dcs"]
    del own["use_unix_socket_repl"]
    shared.pop("slots", None)
    shared.get("standby_cluster", {}).pop("primary_slot_name", None)
    folder = make_folder(ROOT / f"settings-{config['name']}")
    for name in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf"):
        run(*AS_POSTGRES, "touch", folder / name)
    own["config_dir"] = str(folder)
    own["authentication"] = {"superuser": {"username": "postgres", "password": "sesame"}, "replication": {"username": "replicator", "password": "other"}}
    trial_itself = [f"host all postgres {address} trust" for address in ("10.0.4.5/32", "10.0.0.1 255.255.0.255")]
    own["pg_hba"] = [*trial_itself, "local all postgres trust", "local replication replicator trust", *(f"host {kind} all all scram-sha-256" for kind in ("all", "replication"))]
    parameters = {"wal_level": "logical", "archive_mode": "on", "archive_command": "cd .", "hot_standby_feedback": "on", "logging_collector": "on"}
    shared["postgresql"]["parameters"] |= parameters | {"shared_preload_libraries": "pg_stat_statements,auto_explain", "log_directory": str(folder)}
    config["restapi"]["authentication"] = API_LOGIN


@trial(FAR._replace(shared={"ttl": 30, "loop_wait": 10, "retry_timeout": 10}, adjust=like_autobase), needs=pooler.NEEDS)
def autobase(shop: Clusters) -> None:
    """Each member has a PgBouncer on its Unix socket, and `discover` writes the file."""
    poolers = [PgBouncer(shop.world, host, f"* = host={ROOT}/sockets-{host}") for host in shop.servers]
    found = attempt(*shop.cluster.command, "discover", "shop").stdout
    assert "uses: patroni" in found and all(f"agent: {host}" in found for host in shop.servers), found
    password = f"file:{write_file('password', 'sesame')}"
    shop.manage(**{"with": {"password": password, "api-user": "baton", "api-password": password}})
    shop.start_clients()
    shop.witnesses = [Client(shop.world, f"{one.login} dbname=postgres", one.region, is_witness=True) for one in poolers]
    move(shop)
    fail_over(shop, shop.cut)
    come_back(shop)


def story(seed: int) -> Script:
    def play(shop: Clusters) -> None:
        chance = random.Random(f"{seed} {shop.setup.program}")
        begin(shop)
        for _ in range(2):
            side, since = shop.primary(), time.monotonic()
            fault = chance.choice(["lose", "cut", "move", "member", "switchover"])
            print(fault, side)
            if fault in ("lose", "cut"):
                fail_over(shop, getattr(shop, fault))
                if chance.random() < 0.5 and fault == "cut" and len(shop.hosts[side]) > 1:
                    shop.switch_over(side)
                come_back(shop)
            elif fault == "move":
                move(shop)
                assert not find_lost(shop.writes(since), shop.servers[shop.leader(OTHER[side])])
            elif fault == "member":
                shop.world.power_off(shop.hosts[OTHER[side]][0])
                shop.cluster.await_problem("shop", OTHER[side])
                shop.repair()
            elif len(shop.hosts[side]) > 1:
                shop.switch_over(side)
            shop.await_whole()
            shop.require_same_rows()

    return play


def with_small_segments(config: Json) -> None:
    """A rewind copies all of the primary's segments through the delay."""
    config["bootstrap"]["initdb"].append({"wal-segsize": "1"})


for number in range(15):
    trial(FAR._replace(members=(1 + number % 3, 1 + number // 3 % 3), adjust=with_small_segments), name=f"story-{number:02}")(story(number))

"""Protects a real Redis pair with the example, in a cluster with certificates, and checks what its clients see."""

import contextlib
import json
import os
import resource
import socket
import struct
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event

from lab.cluster import Cluster
from lab.servers import request
from lab.system import FIXTURES, Json, attempt, edit, run, wait_for
from lab.world import ADDRESS, PROGRAMS, REGIONS, ROOT, World, entered, inside, install, mount_disk, write_file
from trials.trial import Group, Suite

FILES = FIXTURES / "redis"
SIDES = ["east", "west"]
PLAIN_KEEPER = f"baton keeper --region east --listen {ADDRESS['east']}:7006 --protect web=80 --servers {ADDRESS['east']}:7001 --data-dir plain".split()


class Pair:
    def __init__(self, world: World, is_released: bool = False) -> None:
        self.world, self.program = world, (PROGRAMS / "baton").readlink()
        if is_released:
            install("baton", Path(os.environ["BATON_RELEASE"]))
        self.cluster = Cluster(world, is_secured=True)
        mount_disk(ROOT / "keeper-east", "1m")
        os.mkdir("/run/redis")
        for side, address in ((side, ADDRESS[side]) for side in SIDES):
            settings = f"bind {address}\nunixsocket /run/redis/{side}.sock\ndbfilename {side}.rdb\nprotected-mode no\nrepl-diskless-sync-delay 0\n"
            world.spawn("redis", side, "redis-server", write_file(f"{side}.conf", settings + f"replicaof {ADDRESS['east']} 6379\n" * (side == "west")))
            self.cluster.start_keeper(side, f"--observe {address}:7080 --protect cache={address}:6379")

    def lease(self) -> Json:
        return dict(self.cluster.json("service", "show", "cache")["lease"])

    def await_master(self, master: str) -> None:
        def is_timed() -> bool:
            lease = self.lease()
            return bool(lease["holder"] == master and lease["lasts_ms"] and set(lease["keepers"].values()) == {"open"})

        wait_for(f"a timed lease in {master}", is_timed)
        wait_for("the clients", lambda: all(write(side) == ("written" if side == master else "read-only") for side in SIDES))

    def forget_rules(self, side: str) -> None:
        """Leaves the keeper and the kernel of a side as a boot does."""
        self.world.kill("keeper", side)
        nft(side, f"delete table inet baton-lease-cache.{side}")


def on_host(side: str, *words: str) -> str:
    """The error of a command of the keeper; empty if it has succeeded."""
    done = attempt(*inside(side), "baton", "keeper", *words, "--data-dir", ROOT / f"keeper-{side}")
    return done.stderr if done.returncode else ""


def nft(side: str, command: str) -> str:
    return run(*inside(side), "nft", command)


def metrics(side: str) -> str:
    return request(side, 7080, "metrics")


def connect(side: str) -> socket.socket:
    return socket.create_connection((ADDRESS[side], 6379), timeout=30)


def write(client: socket.socket | str) -> str:
    """`written`, `read-only` or `closed`, for an open connection or for a new one to a side."""
    try:
        connection = connect(client) if isinstance(client, str) else client
        connection.sendall(b"INCR orders\r\n")
        return {b":": "written", b"-": "read-only", b"": "closed"}[connection.recv(200)[:1]]
    except ConnectionError:
        return "closed"


def is_reset(client: socket.socket) -> bool:
    """Waits for the next answer."""
    try:
        client.recv(200)
    except ConnectionResetError:
        return True
    return False


def redis(side: str, *words: str) -> str:
    return run("redis-cli", "-e", "-s", f"/run/redis/{side}.sock", *words)


def enrollment_interrupts_no_client(pair: Pair, files: Path = FILES) -> None:
    client = wait_for("the master", lambda: connect("east"))
    assert "no keeper of cache is enrolled" in on_host("east", "check", "cache")
    pair.cluster.json("apply", files)
    pair.await_master("east")
    wait_for("a plan that is ready", lambda: pair.cluster.json("ready", "cache-move"))
    assert write(client) == "written" and not on_host("east", "check", "cache")


def renewals_do_not_change_the_firewall(pair: Pair) -> None:
    def read_generation() -> bytes:
        netfilter, get_generation = 12, 10 << 8 | 16
        with entered("east"), socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, netfilter) as kernel:
            kernel.send(struct.pack("IHH12x", 20, get_generation, 1))
            return kernel.recv(200)[24:28]

    def read_left_s() -> float:
        return float(metrics("east").split('baton_keeper_lease_seconds{service="cache"}')[1].split()[0])

    def outlasts_a_lease() -> bool:
        generation, left_s, renewals = read_generation(), read_left_s(), 0
        while renewals < 8 and read_generation() == generation:
            before_s, left_s = left_s, read_left_s()
            renewals += left_s > before_s
        return renewals == 8

    client = connect("east")
    wait_for("renewals without a change", outlasts_a_lease)
    assert write(client) == "written"


def idle_connections_do_not_exhaust_a_keeper(pair: Pair) -> None:
    """Without certificates, no handshake limits them."""
    keeper = pair.world.spawn("plain", "east", *PLAIN_KEEPER)
    resource.setrlimit(resource.RLIMIT_NOFILE, (2000, 2000))
    idle = [wait_for("the keeper", lambda: socket.create_connection((ADDRESS["east"], 7006), timeout=30)) for _ in range(1100)]
    assert idle[-1].recv(1) and len(os.listdir(f"/proc/{keeper.pid}/fd")) < 300
    keeper.kill()
    keeper.wait()


def a_listener_beyond_the_protected_address_is_a_problem(pair: Pair) -> None:
    run("ip", "-n", "east", "address", "add", "10.0.1.6/24", "dev", "eth0")
    redis("east", "CONFIG", "SET", "bind", f"{ADDRESS['east']} 10.0.1.6")
    pair.cluster.await_problem("cache", "also listens at 10.0.1.6:6379")
    redis("east", "CONFIG", "SET", "bind", ADDRESS["east"])
    pair.cluster.await_problem("cache", "also listens", False)


def connect_from_west(port: int = 0, timeout_s: float = 30) -> socket.socket:
    """No other connection can share a port that was bound."""
    with entered("west"):
        return socket.create_connection((ADDRESS["east"], 6379), timeout_s, (ADDRESS["west"], port))


def is_spared(port: int) -> bool:
    return str(port) in nft("east", "list chain inet baton-lease-cache.east senders")


def start_sender(pair: Pair) -> tuple[socket.socket, int]:
    """A connection that east's keeper takes for PostgreSQL's replication, and its port."""
    pair.await_master("east")
    sender = connect_from_west()
    host, port = sender.getsockname()
    pair.world.spawn("sender", "east", "bash", "-c", f"exec -a 'postgres: walsender copy {host}({port}) streaming' sleep 900")
    wait_for("the rule", lambda: is_spared(port))
    return sender, port


def no_client_takes_the_place_of_a_sender(pair: Pair) -> None:
    sender, port = start_sender(pair)
    # A reset frees the port at once.
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    sender.close()
    with contextlib.suppress(TimeoutError), connect_from_west(port, timeout_s=1):
        assert not is_spared(port), "the fence would spare this client"
    pair.world.kill("sender", "east")
    with connect_from_west(port) as client:
        assert write(client) == "written" and not is_spared(port)


def a_sender_of_the_log_is_the_only_connection_that_stays_open(pair: Pair) -> None:
    (sender, port), client = start_sender(pair), connect_from_west()
    pair.cluster.json("trigger", "disable", "cache-down", "--reason", "only the ports shall close")
    pair.world.kill("keeper", "east")
    wait_for("the end of the lease", lambda: write("east") == "closed")
    assert write(sender) == "written" and write(client) == "closed"
    pair.world.kill("sender", "east")
    pair.world.spawn("keeper", "east")
    pair.await_master("east")
    wait_for("the end of the rule", lambda: not is_spared(port))
    pair.cluster.json("trigger", "enable", "cache-down")


def a_frozen_keeper_leaves_no_second_writer(pair: Pair) -> None:
    client, blocked, idle = (connect("east") for _ in range(3))
    blocked.sendall(b"BLPOP jobs 0\r\n")
    pair.world.kill("agent", "east")
    pair.world.freeze("east", "keeper")
    wait_for("the failover", lambda: write("west") == "written")
    assert write(client) == write("east") == "closed"
    redis("east", "LPUSH", "jobs", "late")
    assert is_reset(blocked)
    pair.world.thaw("east")
    assert is_reset(idle)
    wait_for("a promotion that outlasts a restart", lambda: "replicaof" not in (ROOT / "west.conf").read_text())


def a_mistyped_port_opens_nothing(pair: Pair) -> None:
    pair.forget_rules("east")
    pair.world.spawn("mistyped", "east", *(word.replace(":6379", ":6380") for word in pair.world.commands["keeper", "east"]))
    wait_for("the keeper", lambda: not on_host("east", "check", "cache"))
    assert write("east") == "closed"
    pair.world.kill("mistyped", "east")


def an_old_master_stays_closed_after_a_boot_until_it_follows(pair: Pair) -> None:
    pair.forget_rules("east")
    assert "nothing protects" in on_host("east", "check", "cache")
    pair.world.spawn("keeper", "east")
    wait_for("the keeper", lambda: not on_host("east", "check", "cache"))
    assert write("east") == "closed"
    pair.world.spawn("agent", "east")
    pair.await_master("west")


def a_mistyped_port_does_not_count_as_a_dead_server(pair: Pair) -> None:
    pair.world.kill("keeper", "east")
    wait_for("an untimed lease", lambda: not pair.lease()["lasts_ms"])
    pair.world.spawn("mistyped", "east")
    pair.await_master("west")
    pair.world.kill("mistyped", "east")
    pair.world.spawn("keeper", "east")
    pair.await_master("west")


def the_flags_of_a_second_service_do_not_drop_the_first(pair: Pair) -> None:
    pair.forget_rules("east")
    pair.world.spawn("second", "east", *("shop=5432" if word.startswith("cache=") else word for word in pair.world.commands["keeper", "east"]))
    wait_for("the rules of the first", lambda: not on_host("east", "check", "cache"))
    pair.await_master("west")
    pair.world.kill("second", "east")
    pair.world.spawn("keeper", "east")
    pair.await_master("west")


def an_earlier_port_is_shown_until_it_is_forgotten(pair: Pair) -> None:
    wait_for("the earlier port", lambda: f"east also protects {ADDRESS['east']}:6380" in str(pair.lease()))
    pair.world.kill("keeper", "east")
    pair.world.commands["keeper", "east"] += ["--forget", f"cache={ADDRESS['east']}:6380"]
    pair.world.spawn("keeper", "east")
    wait_for("the rules", lambda: "6380" not in nft("east", "list table inet baton-lease-cache.east"))
    wait_for("its end", lambda: "also protects" not in str(pair.lease()))
    pair.await_master("west")


def a_keeper_journals_on_a_full_disk_or_says_that_it_cannot(pair: Pair) -> None:
    folder = ROOT / "keeper-east"

    def fill_disk() -> None:
        with open(folder / "filler", "ab", buffering=0) as filler, contextlib.suppress(OSError):
            while True:
                filler.write(bytes(4096))

    fill_disk()
    before = (folder / "cache.lease").read_bytes()
    pair.world.kill("keeper", "east")
    wait_for("an untimed lease", lambda: not pair.lease()["lasts_ms"])
    pair.world.spawn("keeper", "east")
    wait_for("the new permit", lambda: (folder / "cache.lease").read_bytes() != before)
    pair.await_master("west")
    pair.world.kill("keeper", "east")
    (folder / "cache.spare").unlink()
    fill_disk()
    pair.world.spawn("keeper", "east")
    pair.cluster.await_problem("cache", "No space left")
    (folder / "filler").unlink()
    pair.cluster.await_problem("cache", "cannot confirm", False)
    pair.await_master("west")


def the_other_keeper_renews_without_coordinators(pair: Pair) -> None:
    for region in REGIONS:
        pair.world.kill("coordinator", region)
    pair.world.kill("keeper", "east")
    wait_for("the end of the lease", lambda: write("west") == "closed")
    pair.world.spawn("keeper", "east")
    wait_for("a renewal", lambda: write("west") == "written")
    shown = metrics("west")
    assert all(f'baton_keeper_{name}{{service="cache"}} 1' in shown for name in ("open", "sources")), shown


def a_person_opens_a_side_when_nobody_can_be_asked(pair: Pair) -> None:
    pair.world.kill("keeper", "east")
    wait_for("the end of the lease", lambda: write("west") == "closed")
    assert not on_host("west", "open", "cache", "--reason", "east is a replica") and write("west") == "written"
    pair.world.spawn("keeper", "east")
    for region in REGIONS:
        pair.world.spawn("coordinator", region)
    pair.await_master("west")
    wait_for("the audit", lambda: "east is a replica" in json.dumps(pair.cluster.json("audit", "list")))


def a_lost_journal_needs_a_person(pair: Pair) -> None:
    pair.world.kill("keeper", "east")
    (ROOT / "keeper-east/cache.lease").unlink()
    pair.world.spawn("keeper", "east")
    pair.cluster.await_problem("cache", "new journal")
    assert write("west") == "written"
    pair.cluster.json("service", "set", "cache", "east", "inactive", "--reason", "its disk was replaced")
    pair.await_master("west")


def start_copy(pair: Pair, side: str, name: str, is_clone: bool, *flags: str) -> None:
    """A copy without the record of its origin is like a cloned disk."""
    pair.world.add("south")
    run("cp", "-a", ROOT / f"keeper-{side}", ROOT / name)
    if is_clone:
        (ROOT / name / "cache.origin").unlink()
    words = [word.replace(ADDRESS[side], ADDRESS["south"]) for word in pair.world.commands["keeper", side]]
    words[words.index("--data-dir") + 1] = str(ROOT / name)
    pair.world.spawn(name, "south", *words, *flags)


def await_log(name: str, text: str) -> None:
    wait_for(text, lambda: text in (ROOT / f"{name}.log").read_text())


def a_copied_journal_is_another_keeper(pair: Pair) -> None:
    for name, reason in (("copy", "is a copy of a keeper"), ("clone", "has the same journal")):
        start_copy(pair, "west", name, name == "clone")
        await_log(f"{name}-south", reason)
        wait_for("an answer", lambda: 'baton_keeper_sources{service="cache"} 1' in metrics("south"))
        assert 'baton_keeper_open{service="cache"} 0' in metrics("south") and write("west") == "written"
        pair.world.kill(name, "south")
        nft("south", "delete table inet baton-lease-cache.west")


def a_clone_that_cannot_reach_its_original_stays_closed(pair: Pair) -> None:
    pair.world.block("west", 7005, f"ip saddr {ADDRESS['south']}")
    start_copy(pair, "west", "stranger", True)
    for region in REGIONS:
        pair.cluster.lead_from(region)
    await_log("stranger-south", "another keeper runs with the same journal")
    log = (ROOT / "stranger-south.log").read_text()
    assert "gate=Timed" not in log and "gate=Open" not in log and write("west") == "written", log
    pair.world.kill("stranger", "south")
    nft("south", "delete table inet baton-lease-cache.west")
    pair.world.unblock("west")


def a_clone_stays_closed_while_its_original_reaches_only_the_other_keeper(pair: Pair) -> None:
    pair.world.block("west", 7005, f"ip saddr {ADDRESS['south']}")
    for region in REGIONS:
        pair.world.block(region, 7001, f"ip saddr {ADDRESS['west']}")
    wait_for("a keeper without the leader", lambda: 'baton_keeper_sources{service="cache"} 1' in metrics("west"))
    start_copy(pair, "west", "twin", True)
    await_log("twin-south", "another keeper runs with the same journal")
    log = (ROOT / "twin-south.log").read_text()
    assert "gate=Timed" not in log and "gate=Open" not in log and write("west") == "written", log
    pair.world.kill("twin", "south")
    nft("south", "delete table inet baton-lease-cache.west")
    for region in REGIONS:
        pair.world.unblock(region)


def a_disk_in_another_machine_stays_closed(pair: Pair) -> None:
    """Its original does not run, so only the network cards tell it from a reboot."""
    command = pair.world.commands["keeper", "west"]
    for address, is_another in (("a", False), ("b", True)):
        for name, text in (("device", ""), ("addr_assign_type", "0"), ("address", address)):
            write_file(f"cards-{address}/eth0/{name}", text)
        pair.forget_rules("west")
        if not is_another:
            (ROOT / "keeper-west/cache.origin").unlink()
            run("cp", "-a", ROOT / "keeper-west/cache.lease", ROOT / "original.lease")
        pair.world.spawn("keeper", "west", "sh", "-c", 'mount --bind "$0" /sys/class/net && exec "$@"', ROOT / f"cards-{address}", *command)
        wait_for("an answer", lambda: 'baton_keeper_sources{service="cache"} 0' not in metrics("west"))
        assert write("west") == ("closed" if is_another else "written")
    await_log("keeper-west", "other network cards")
    pair.forget_rules("west")
    run("mv", ROOT / "original.lease", ROOT / "keeper-west/cache.lease")
    pair.world.spawn("keeper", "west", *command)
    pair.await_master("west")


def an_original_stays_closed_after_its_clone_was_opened(pair: Pair) -> None:
    """The clone has the same address in its flags, so the permit does not tell them apart. It is gone before the original returns."""
    pair.world.cut("east")
    wait_for("its silence", lambda: pair.lease()["keepers"]["east"] == "missing")
    start_copy(pair, "east", "double", True, "--advertise", f"{ADDRESS['east']}:7005")
    wait_for("answers from both sources", lambda: 'baton_keeper_sources{service="cache"} 2' in metrics("south"))
    wait_for("the open clone", lambda: pair.lease()["keepers"]["east"] not in ("missing", "closed"))
    pair.world.kill("double", "south")
    nft("south", "delete table inet baton-lease-cache.east")
    wait_for("its silence", lambda: pair.lease()["keepers"]["east"] == "missing")
    pair.world.heal("east")
    await_log("keeper-east", "another keeper runs with the same journal")
    assert write("east") == "closed"
    pair.cluster.await_problem("cache", "new journal")
    pair.cluster.json("service", "set", "cache", "east", "inactive", "--reason", "its clone is gone")
    pair.await_master("west")


def a_keeper_gives_way_to_the_clone_that_has_replaced_it(pair: Pair) -> None:
    pair.world.kill("keeper", "east")
    start_copy(pair, "east", "successor", True)
    wait_for("its address in the lease", lambda: ADDRESS["south"].encode() in (ROOT / "successor/cache.lease").read_bytes())
    pair.world.spawn("keeper", "east")
    await_log("keeper-east", "has replaced it")
    assert write("east") == "closed"
    pair.world.kill("successor", "south")
    pair.cluster.await_problem("cache", "new journal")
    pair.cluster.json("service", "set", "cache", "east", "inactive", "--reason", "its clone is gone")
    pair.await_master("west")


def a_keeper_stays_the_same_at_a_new_address(pair: Pair) -> None:
    command = pair.world.commands["keeper", "east"]
    for port in (7006, 7005):
        pair.forget_rules("east")
        pair.world.spawn("keeper", "east", *(word.replace(":7005", f":{port}") for word in command))
        wait_for("both sources", lambda: 'baton_keeper_sources{service="cache"} 2' in metrics("east"))
        pair.await_master("west")


def a_lease_can_be_removed(pair: Pair) -> None:
    client = connect("west")
    pair.cluster.register("Service", edit((FILES / "service.yaml").read_text(), {"lease:": "#"}))
    wait_for("the removal", lambda: "lease" not in pair.cluster.json("service", "show", "cache"))
    assert write(client) == "written" and not any(nft(side, "list tables") for side in SIDES) and not on_host("west", "check", "cache")


def a_keeper_without_the_capability_says_so(pair: Pair) -> None:
    done = attempt(*inside("east"), "setpriv", "--bounding-set=-net_admin", *PLAIN_KEEPER)
    assert done.returncode and "CAP_NET_ADMIN" in done.stderr, done


def an_upgrade_interrupts_no_client(pair: Pair, program: Path) -> None:
    """The holder's keeper goes first and the other one last, so that each release of keepers meets each of coordinators."""
    is_over = Event()

    def keep_writing(client: socket.socket) -> None:
        while not is_over.wait(0.05):
            assert write(client) == "written"

    def replace(role: str, *regions: str) -> None:
        for region in regions:
            pair.world.kill(role, region)
            pair.world.spawn(role, region)
            wait_for(f"the {role} in {region}", lambda: all(member["reachable"] for member in pair.cluster.json("cluster", "status")["members"]))
            pair.await_master("east")

    def await_keepers() -> None:
        for side in SIDES:
            wait_for("both sources", lambda: 'sources{service="cache"} 2' in metrics(side))
        wait_for("a plan that is ready", lambda: pair.cluster.json("ready", "cache-move"))
        wait_for("a quiet log", lambda: len({pair.cluster.json("cluster", "status")["members"][0]["applied"] for _ in range(5)}) == 1)

    with ThreadPoolExecutor() as pool:
        writer = pool.submit(keep_writing, connect("east"))
        try:
            install("baton", program)
            replace("keeper", "east")
            await_keepers()
            replace("coordinator", *REGIONS)
            replace("agent", *REGIONS)
            await_keepers()
            wait_for("the new cluster version", lambda: pair.cluster.json("cluster", "upgrade", "finalize"))
            await_keepers()
            replace("keeper", "west")
            await_keepers()
        finally:
            is_over.set()
        writer.result()
    assert not pair.cluster.json("run", "list")["runs"]


# Each begins where the one before it has ended.
CHAPTERS: list[Callable[[Pair], None]] = [
    enrollment_interrupts_no_client,
    renewals_do_not_change_the_firewall,
    idle_connections_do_not_exhaust_a_keeper,
    a_listener_beyond_the_protected_address_is_a_problem,
    no_client_takes_the_place_of_a_sender,
    a_sender_of_the_log_is_the_only_connection_that_stays_open,
    a_frozen_keeper_leaves_no_second_writer,
    a_mistyped_port_opens_nothing,
    an_old_master_stays_closed_after_a_boot_until_it_follows,
    a_mistyped_port_does_not_count_as_a_dead_server,
    the_flags_of_a_second_service_do_not_drop_the_first,
    an_earlier_port_is_shown_until_it_is_forgotten,
    a_keeper_journals_on_a_full_disk_or_says_that_it_cannot,
    the_other_keeper_renews_without_coordinators,
    a_person_opens_a_side_when_nobody_can_be_asked,
    a_lost_journal_needs_a_person,
    a_copied_journal_is_another_keeper,
    a_clone_that_cannot_reach_its_original_stays_closed,
    a_clone_stays_closed_while_its_original_reaches_only_the_other_keeper,
    an_original_stays_closed_after_its_clone_was_opened,
    a_disk_in_another_machine_stays_closed,
    a_keeper_gives_way_to_the_clone_that_has_replaced_it,
    a_keeper_stays_the_same_at_a_new_address,
    a_lease_can_be_removed,
    a_keeper_without_the_capability_says_so,
]

group = Group("keepers", ["redis-server"], Pair)


@group.trial(suite=Suite.CI)
def redis_pair(pair: Pair) -> None:
    for chapter in CHAPTERS:
        print(chapter.__name__.replace("_", " "))
        chapter(pair)


@group.trial(True, suite=Suite.RELEASE, needs=("$BATON_RELEASE", "$BATON_RELEASE_SOURCE/Cargo.toml"))
def upgrade(pair: Pair) -> None:
    """Begins with a released program and its copy of the example, and upgrades each process."""
    for file in Path(os.environ["BATON_RELEASE_SOURCE"], "cluster/scenarios/redis").glob("*.yaml"):
        write_file(f"released/{file.name}", file.read_text().replace("127.0.1.10", ADDRESS["east"]).replace("127.0.2.10", ADDRESS["west"]))
    enrollment_interrupts_no_client(pair, ROOT / "released")
    an_upgrade_interrupts_no_client(pair, pair.program)
    a_frozen_keeper_leaves_no_second_writer(pair)

"""Follows `cluster/docs/start/setup.md` and `cluster/docs/operate/hosts.md` on Debian hosts with systemd, while a client writes."""

import json
import re
import shutil
import subprocess
import time
from collections.abc import Callable

from lab.client import Client
from lab.host import NEEDS, Host, room_for_hosts
from lab.manual import DATA, PASSWORD, UNIT, allow_replication, start_postgres
from lab.postgres import TABLE
from lab.system import Failure, run, wait_for
from lab.world import ADDRESS, ROOT, World, inside
from trials import hosts as debian
from trials.trial import Group

GUARD = f"etc/systemd/system/{UNIT}.service.d/baton-keeper.conf"
TYPED = f"echo {PASSWORD} |"


def set_up(world: World) -> list[Host]:
    """A pair whose `pg_hba.conf` admits only its client and its standby."""
    east, west, north = hosts = debian.set_up(world)
    start_postgres(east, west)
    for host in (east, west):
        rules = f"host replication copier 10.0.0.0/16 scram-sha-256\\nhost all all {ADDRESS['outside']}/32 trust"
        host.do(f"sed -i '$c {rules}' /etc/postgresql/15/main/pg_hba.conf; systemctl reload {UNIT}")
    sql(east, TABLE)
    north.do("systemctl disable --now postgresql redis-server")
    return hosts


group = Group("setup", NEEDS, set_up, room=room_for_hosts)


def sql(host: Host, text: str) -> str:
    return host.do(f'cd /; runuser -u postgres -- psql -XAtc "{text}"')


def start_client(*hosts: Host) -> Client:
    client = Client(hosts[0].world, f"host={','.join(host.address for host in hosts)} port=5432")
    client.await_writes()
    return client


def refusal(host: Host, script: str) -> str:
    return host.do(f"if ({script}) 2>&1; then exit 1; fi")


def init(host: Host) -> list[str]:
    return list(json.loads(host.do(f"{TYPED} baton init --region {host.name} --secret postgres -o json"))["invitations"])


def join_command(host: Host, invitation: str) -> str:
    return f"{TYPED} baton join {invitation} --secret postgres --region {host.name}"


def discover(east: Host, west: Host) -> None:
    """Runs the commands that `discover` prints."""
    advice = refusal(east, "baton discover shop > shop.yaml")
    for host in (east, west):
        (command,) = re.findall(f"On {host.name}-1, let the agents log in:\n(.*)", advice)
        host.do(command)
    assert east.do("baton discover shop") == east.read("/root/shop.yaml").strip()


def await_serving(host: Host) -> None:
    wait_for("services that could fail over", lambda: host.do("baton status --strict"))


def follow_guide(east: Host, west: Host, north: Host) -> None:
    for host, invitation in zip((west, north), init(east), strict=True):
        host.do(join_command(host, invitation))
    discover(east, west)
    east.do("baton apply shop.yaml")
    await_serving(north)


def reboot(host: Host) -> None:
    host.world.power_off(host.name)
    host.boot()


def takes_writes(host: Host) -> bool:
    return run(*inside("outside"), "psql", "-XAt", f"host={host.address} user=postgres connect_timeout=3", "-c", "SELECT pg_is_in_recovery()", check=False) == "f"


def add_empty_host(primary: Host) -> Host:
    primary.world.add("south")
    new = Host(primary.world, "south")
    new.install(next(ROOT.glob("package/*.deb")))
    allow_replication(primary)
    primary.do(f"systemctl reload {UNIT}")
    for file in ("postgresql.conf", "pg_hba.conf"):
        new.write(f"/etc/postgresql/15/main/{file}", primary.read(f"/etc/postgresql/15/main/{file}"))
    new.do(f"systemctl stop {UNIT}; rm -r {DATA}")
    return new


@group.trial()
def install_and_remove(hosts: list[Host]) -> None:
    east, west, north = hosts
    client = start_client(east, west)
    follow_guide(*hosts)
    assert "root key" in east.do("baton status")
    wait_for("the boot guards", lambda: all((host.root / GUARD).exists() for host in (east, west)))

    for host in (east, west):
        settings = f"bind {host.address}\nrequirepass {PASSWORD}\nunixsocket /run/redis/redis-server.sock\n" + f"replicaof {east.address} 6379\nmasterauth {PASSWORD}\n" * (host is west)
        host.write("/etc/redis/redis.conf", f"{host.read('/etc/redis/redis.conf')}\n{settings}")
        host.do("systemctl restart redis-server")
    for host in hosts:
        host.do(f"{TYPED} baton host secret redis")
    wait_for("a replica", lambda: west.do("baton discover cache > cache.yaml; baton apply cache.yaml"))
    await_serving(north)
    east.install(next(ROOT.glob("package/*.deb")))
    assert "still protects" in refusal(east, "dpkg --remove baton") and "has the primary" in refusal(east, "baton leave")
    assert (east.root / GUARD).exists() and not client.errors, client.errors

    north.do("baton service move shop cache --to west --yes --wait")
    await_serving(north)
    client = start_client(east, west)
    north.do("baton service delete shop; baton service delete cache")
    for host in hosts:
        host.do("baton leave; dpkg --purge baton")
    client.await_writes()
    assert not client.errors, client.errors
    assert not sql(west, "TABLE pg_replication_slots")
    for host in (west, east):
        reboot(host)
    client.await_writes()
    wait_for("a standby", lambda: sql(west, "TABLE pg_stat_replication"))
    redis = f"REDISCLI_AUTH={PASSWORD} redis-cli -e -h"
    north.do(f"{redis} {west.address} SET after boot")
    wait_for("a replica", lambda: north.do(f"{redis} {east.address} GET after") == "boot")


@group.trial()
def stop_keeper(hosts: list[Host]) -> None:
    """Only the shutdown of its host lets the lease of a primary expire."""
    east, west, north = hosts
    client = start_client(east, west)
    follow_guide(*hosts)
    east.do("systemctl restart baton-keeper")
    await_serving(north)
    east.do("systemctl stop baton-keeper")
    wait_for("a page", lambda: "so a failover needs a person" in north.do("baton status") and "needs a person" in north.do("baton status").splitlines()[0])
    east.do("systemctl start baton-keeper")
    await_serving(north)
    assert not client.errors, client.errors
    since = time.monotonic()
    east.do("systemctl poweroff --no-block")
    wait_for("the failover", lambda: client.side() == "west")
    print(f"the shutdown interrupted the client for {max(client.gaps(since)):.1f} s")


@group.trial()
def frozen_agent(hosts: list[Host]) -> None:
    """systemd replaces an agent that hangs, and leaves the others alone."""
    east, west, north = hosts
    client = start_client(east, west)
    follow_guide(*hosts)
    east.do("systemctl kill --signal STOP --kill-whom main baton-agent")
    count_restarts = "systemctl show -p NRestarts --value baton-agent"
    wait_for("a new agent", lambda: east.do(count_restarts) == "1")
    await_serving(north)
    assert [host.do(count_restarts) for host in hosts] == ["1", "0", "0"]
    assert not client.errors, client.errors


@group.trial()
def replace(hosts: list[Host]) -> None:
    east, west, north = hosts
    follow_guide(*hosts)
    shutil.move(east.root / "etc/baton/root", west.root / "root/key")
    shutil.copy(east.root / "root/shop.yaml", west.root / "root")
    assert "still answers" in refusal(west, "baton host retire north-1")
    east.world.power_off("east")
    wait_for("the failover", lambda: takes_writes(west))

    new = add_empty_host(west)
    client = start_client(west)
    invited = wait_for("a silent agent", lambda: west.do("baton host invite --replace east-1 --root key -o json"))
    new.do(f"{TYPED} {json.loads(invited)['command']}")
    west.do("baton apply shop.yaml")
    await_serving(new)

    east.boot()
    wait_for("the old primary", lambda: sql(east, "SELECT pg_is_in_recovery()") == "f")
    assert not takes_writes(east)
    east.do("baton leave")
    reboot(east)
    assert not east.do("pgrep -x postgres || true") and not client.errors, client.errors
    await_serving(north)
    west.world.power_off("west")
    wait_for("a failover to the new host", lambda: takes_writes(new))


@group.trial()
def move_copy(hosts: list[Host]) -> None:
    """The copy gets another host, while the old one keeps running."""
    east, west, north = hosts
    follow_guide(*hosts)
    new = add_empty_host(east)
    client = start_client(east)
    invitation = json.loads(east.do("baton host invite -o json"))["invitation"]
    new.do(f"{TYPED} baton join {invitation} --secret postgres --region west")
    east.write("/root/shop.yaml", east.read("/root/shop.yaml").replace("- west", f"- {{region: west, agent: west-2, host: {new.address}}}"))
    east.do("baton apply shop.yaml")
    wait_for("the question", lambda: "confirm that it replaces" in north.do("baton status || true"))
    west.do(f"systemctl disable --now {UNIT}")
    north.do("baton service set shop west inactive --reason moved")
    await_serving(north)
    assert not client.errors, client.errors
    east.world.power_off("east")
    wait_for("a failover to the new host", lambda: takes_writes(new))


@group.trial(needs=("faketime",))
def refusals(hosts: list[Host]) -> None:
    east, west, north = hosts
    first, second = init(east)
    west.do(join_command(west, first))
    assert [one["role"] for one in json.loads(east.do("baton cluster status -o json"))["members"]] == ["leader", "learner"]
    expired = json.loads(east.do("baton host invite --ttl 1ms -o json"))["invitation"]
    listing = "find /etc/baton /etc/systemd /var/lib -path '*baton*' -printf '%p %T@\\n'"
    before, good = north.do(listing), join_command(north, second)
    for script, words in (
        (join_command(north, first), "was used already"),
        (join_command(north, expired), "its time is over"),
        (join_command(north, second[:-9]), "copy all of it"),
        (good.replace("baton join", "runuser -u nobody -- baton join"), "sudo"),
        (good.replace(TYPED, "true |"), "no password"),
        (f"{good} --site east", "same region or site"),
        (f"{good} --name west-1", "is in use"),
    ):
        assert words in refusal(north, script), script
    for host, port, words in ((north, 7005, "cannot connect to this host"), (west, 7001, "cannot connect to the coordinator"), (east, 7001, "firewall")):
        run("nft", f"add rule ip router cuts ip daddr {host.address} tcp dport {port} tcp flags == syn reject")
        assert words in refusal(north, good), words
        run("nft", "flush chain ip router cuts")
    try:
        run(*inside("north"), "faketime", "--exclude-monotonic", "-f", "+2h", "baton", "join", second, "--region", "north", "--prefix", ROOT / "skewed")
        raise AssertionError("a host with a wrong clock has joined")
    except Failure as error:
        assert "clocks" in str(error) and not (ROOT / "skewed").exists(), error
    north.do(f"{good} --dry-run")
    assert north.do(listing) == before
    north.do(f"{good}; {good}")
    assert all(one["role"] != "learner" for one in json.loads(east.do("baton cluster status -o json"))["members"])


def cut_when(victim: Host, has_come: Callable[[], object], host: Host, script: str) -> None:
    command = subprocess.Popen(["nsenter", "--all", "--target", str(host.init), "env", "-i", "-C", "/root", "PATH=/usr/sbin:/usr/bin", "sh", "-c", script], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for("the moment", has_come, interval_s=0.0002)
    victim.world.freeze(victim.name)
    reboot(victim)
    command.kill()


@group.trial()
def power_cuts(hosts: list[Host]) -> None:
    """The host of the primary joins last. It loses its power as soon as each of its files appears."""
    east, west, north = hosts
    first, second = init(north)
    west.do(join_command(west, first))
    wanted = "systemd/system/multi-user.target.wants/baton-"
    for file in ("baton/host.json", "baton/server-certs/issuer.pem", "baton/keeper-certs/key.pem", f"{wanted}server.service", f"{wanted}keeper.service", f"{wanted}agent.service"):
        path = east.root / "etc" / file
        cut_when(east, lambda: path.is_symlink() or path.exists(), east, join_command(east, second))
        wait_for(f"the primary after a cut at {file}", lambda: takes_writes(east))
    east.do(join_command(east, second))
    discover(east, west)

    north.write("/root/shop.yaml", east.read("/root/shop.yaml"))
    journal = "var/lib/baton-keeper/shop.lease"
    for victim, has_come in (
        (east, (east.root / journal).exists),
        (east, lambda: b"west" in (east.root / journal).read_bytes()),
        (east, (east.root / GUARD).exists),
        (west, (west.root / GUARD).exists),
    ):
        cut_when(victim, has_come, north, "baton apply shop.yaml")
        assert len(wait_for("a primary", lambda: [host for host in (west, east) if takes_writes(host)])) == 1
    await_serving(north)

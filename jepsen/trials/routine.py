"""Runs the commands of `cluster/docs/operate/routine.md` on three Debian hosts, while `pgbench` writes through a pooler on a fourth."""

import json
import re
import textwrap
import threading

from lab import pooler
from lab.host import NEEDS, Host, room_for_hosts
from lab.manual import DATA, UNIT, allow_replication
from lab.pooler import PgBench, PgBouncer
from lab.system import PROJECT, wait_for
from lab.world import ADDRESS, ROOT, World
from trials import setup
from trials.setup import await_serving, sql
from trials.trial import Group

GUIDE = PROJECT / "cluster/docs/operate/routine.md"
NEW_PASSWORD = "another-for-this-trial"
# The hosts reach no mirror. The package of their image runs the same scripts as a newer one.
OFFLINE = {"confold postgresql-15": "confold --reinstall /var/cache/apt/archives/postgresql-15_*.deb"}


class Fleet:
    def __init__(self, world: World) -> None:
        east, *others = self.hosts = setup.set_up(world)
        others[1].do(f"systemctl enable postgresql; systemctl stop {UNIT}; rm -r {DATA}")
        for host in self.hosts:
            for client in ("south", "outside"):
                host.do(f"echo 'host all all {ADDRESS[client]}/32 trust' >> /etc/postgresql/15/main/pg_hba.conf")
            allow_replication(host)
            host.do(f"systemctl reload {UNIT} || true")
        for host, invitation in zip(others, setup.init(east), strict=True):
            host.do(setup.join_command(host, invitation))
        world.add("south")
        invitation = json.loads(east.do("baton agent invite --region south --name south-1 -o json"))["invitation"]
        world.spawn("agent", "south", "baton", "agent", "--invite", invitation, "--data-dir", ROOT / "agent-south")
        bouncer = PgBouncer(world, "south", f"shop = dbname=postgres host={east.address} port=5432")
        self.file = textwrap.dedent(f"""\
            apiVersion: baton/v1
            kind: Service
            metadata: {{name: shop}}
            spec:
              uses: postgres
              failover: automatic
              with: {{password: "file:/etc/baton/secrets/postgres", synchronous: true}}
              sides: [east, west, north]
              canary: {{from: [east, west, north]}}
              poolers: [{json.dumps(bouncer.spec())}]
            """)
        east.write("/root/shop.yaml", self.file)
        east.do("baton apply shop.yaml")
        await_serving(east)
        self.bench = PgBench(bouncer.login)
        for host in self.hosts:
            threading.Thread(target=boot_again, args=(host,), daemon=True).start()

    def primary(self) -> Host:
        return next(host for host in self.hosts if sql(host, "SELECT pg_is_in_recovery()") == "f")

    def follow(self, title: str) -> None:
        section, desk = GUIDE.read_text().split(f"## {title}\n")[1].split("\n## ")[0], self.hosts[0]
        for lines in re.findall(r"```yaml\n(.*?)```", section, re.DOTALL):
            for old, new in OFFLINE.items():
                lines = lines.replace(old, new)
            desk.write("/root/shop.yaml", self.file + textwrap.indent(lines, "  "))
        for place, command in re.findall(r"^(\w+)# +(.*)", section, re.MULTILINE):
            for host in {"each": self.hosts, "any": [desk], "primary": [self.primary()]}[place]:
                # The host of the terminal may reboot.
                host.do(f"printf '{NEW_PASSWORD}\\n%.0s' 1 2 | setsid -w {command}" + " --no-wait" * ("service restart" in command))
        ended = wait_for("the end of the restart", self.ended_restart, 600, interval_s=2)
        assert ended["state"] == "succeeded", ended
        print(f"{title}: {len(self.bench.errors)} of {self.bench.done} transactions have failed, and the longest took {self.bench.longest_s:.1f} s")

    def ended_restart(self) -> dict[str, str] | None:
        restart = json.loads(self.hosts[0].do("baton service show shop -o json"))["restart"]
        return None if restart["state"] == "running" else dict(restart)

    def ask_all(self, script: str) -> set[str]:
        return {host.name + host.do(script) for host in self.hosts}


def boot_again(host: Host) -> None:
    """A container that reboots only ends."""
    while host.container.wait() == 133:
        host.world.power_off(host.name)
        host.boot()


group = Group("routine", [*NEEDS, *pooler.NEEDS], Fleet, room=room_for_hosts)


@group.trial()
def guide(fleet: Fleet) -> None:
    fleet.follow("A setting that needs a restart")
    assert {sql(host, "SHOW max_connections") for host in fleet.hosts} == {"150"}
    for title, trace in (("A minor upgrade", "wc -l /var/log/dpkg.log"), ("A reboot", "cat /proc/sys/kernel/random/boot_id")):
        before = fleet.ask_all(trace)
        fleet.follow(title)
        assert before.isdisjoint(fleet.ask_all(trace))
    primary = fleet.primary()
    fleet.follow("A new password")
    await_serving(primary)
    assert fleet.primary() is primary
    primary.do("baton service restart shop")
    fleet.bench.stop()
    assert not fleet.bench.errors, fleet.bench.errors
    assert int(sql(fleet.primary(), "SELECT count(*) FROM writes WHERE name = 'bench'")) >= fleet.bench.done

"""What the manual tells an administrator to do on the hosts."""

import json
import re
import shutil
from typing import Any

from lab.host import Host
from lab.system import wait_for
from lab.world import ADDRESS, REGIONS

PEERS = ",".join(f"{number}={ADDRESS[region]}:7001" for number, region in enumerate(REGIONS, 1))
DATA, UNIT = "/var/lib/postgresql/15/main", "postgresql@15-main"
PASSWORD = "only-for-this-trial"
KIT_VALUES = f"--param primary-host={ADDRESS['east']} --param standby-host={ADDRESS['west']} --param password=env:DB_PASSWORD"
MANUAL = "/usr/share/doc/baton/cluster/docs"


class Administrator:
    """Works on the host `desk`, which has the root key."""

    def __init__(self, desk: Host) -> None:
        self.desk = desk

    def baton(self, words: str) -> str:
        return self.desk.do(f"BATON_CERTS=certs/admin baton {words}")

    def ask(self, words: str) -> Any:
        return json.loads(self.baton(f"{words} -o json"))

    def start_cluster(self, *hosts: Host) -> None:
        self.desk.do(f"baton cert init --dir certs --peers {PEERS} --admin ana")
        for number, host in enumerate(hosts, 1):
            self.start_coordinator(host, number, f"--peers {PEERS}")
        wait_for("a leader", lambda: self.ask("run list"))

    def start_coordinator(self, host: Host, number: int, flags: str) -> None:
        shutil.copytree(self.desk.root / f"root/certs/{number}", host.root / "etc/baton/certs", dirs_exist_ok=True)
        flags += f" --id {number} --region {host.name} --listen {host.address}:7001 --certs /etc/baton/certs --distance wan"
        host.write("/etc/baton/server.env", f'BATON_SERVER_FLAGS="{flags}"\n')
        host.do("chown -R baton:baton /etc/baton/certs; systemctl enable --now --no-block baton-server")

    def start_agent(self, host: Host, flags: str = "") -> None:
        invitation = self.ask(f"agent invite --region {host.name} --name {host.name}-1")["invitation"]
        host.write("/etc/baton/agent.env", f'BATON_AGENT_FLAGS="--invite {invitation} {flags}"\nDB_PASSWORD={PASSWORD}\n')
        host.do("systemctl enable --now baton-agent")

    def start_keeper(self, host: Host, flags: str) -> None:
        invitation = self.ask(f"agent invite --region {host.name} --name keeper-{host.name}")["invitation"]
        host.write("/etc/baton/keeper.env", f'BATON_KEEPER_FLAGS="--invite {invitation} --listen {host.address}:7005 {flags}"\n')
        host.do("systemctl enable --now baton-keeper")

    def let_agent_operate_postgres(self, host: Host, kit: str) -> None:
        """Runs the commands at the top of the kit's file."""
        override = self.desk.read(f"/root/{kit}/baton-agent.conf")
        host.write("/root/baton-agent.conf", override)
        host.do("\n".join(re.findall(r"#   (.*)", override)))


def run_agent_as_root(host: Host) -> None:
    host.write("/etc/systemd/system/baton-agent.service.d/root.conf", "[Service]\nUser=root\nGroup=root\n")
    host.do("systemctl daemon-reload")


def require_keeper(host: Host, unit: str, service: str) -> None:
    """Installs the lines of the manual that keep a server from starting without its keeper."""
    lines = host.do(f"sed -n '/\\[Unit]/,/ExecStartPre/s/^ *//p' {MANUAL}/plans/leases.md")
    host.write(f"/etc/systemd/system/{unit}.service.d/keeper.conf", lines.replace("shop", service) + "\n")
    host.do("systemctl daemon-reload")


def allow_replication(host: Host) -> None:
    host.do(f"""pg_conftool set listen_addresses '*'
        echo 'host all,replication all 10.0.0.0/16 scram-sha-256' >> /etc/postgresql/15/main/pg_hba.conf
        echo '*:*:*:copier:{PASSWORD}' | install -m 600 -o postgres /dev/stdin ~postgres/.pgpass""")


def start_postgres(primary: Host, standby: Host) -> None:
    """A pair with the table `orders`."""
    for host in (primary, standby):
        allow_replication(host)
        host.do(f"systemctl restart {UNIT}")
    roles = f"ALTER ROLE postgres PASSWORD '{PASSWORD}'; CREATE ROLE copier LOGIN REPLICATION PASSWORD '{PASSWORD}'"
    primary.do(f'runuser -u postgres -- psql -c "{roles}; CREATE TABLE orders (item text PRIMARY KEY)"')
    standby.do(f"""systemctl stop {UNIT}; rm -r {DATA}
        runuser -u postgres -- pg_basebackup -R -c fast -h {primary.address} -U copier -D {DATA}
        systemctl start {UNIT}""")

"""Follows `cluster/docs/applications/stack.md` on Debian hosts with systemd, while a visitor finds the shop by its name."""

import re
import time

from lab.host import NEEDS, Host, room_for_hosts
from lab.manual import PASSWORD
from lab.names import KEY_FILE, Visitor, Zone
from lab.system import PROJECT, wait_for
from lab.world import ADDRESS, World
from trials import setup
from trials.trial import Group

APPLICATION = """
import http.server, os, psycopg2
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            assert not os.path.exists("/broken")
            if not pool:
                pool.append(psycopg2.connect(os.environ["DATABASE"]))
            with pool[0], pool[0].cursor() as cursor:
                cursor.execute("SELECT txid_current()")
            self.send_response(200)
        except Exception:
            pool.clear()
            self.send_response(503)
        self.end_headers()
pool = []
http.server.HTTPServer(("", 8080), Page).serve_forever()
"""


def blocks(language: str) -> list[str]:
    return re.findall(f"```{language}\n(.*?)```", (PROJECT / "cluster/docs/applications/stack.md").read_text(), re.DOTALL)


class Stack:
    def __init__(self, world: World) -> None:
        self.world, self.hosts = world, setup.set_up(world)
        self.east, self.west, self.north = self.hosts
        self.zone = Zone(world, "knotd", ["outside"], f"shop 5 A {ADDRESS['east']}")
        for host, invitation in zip(self.hosts[1:], setup.init(self.east), strict=True):
            host.do(setup.join_command(host, invitation))
        setup.discover(self.east, self.west)
        _, prepare, apply, self.leave = blocks("console")
        login = f"{blocks('text')[0].strip()} user=postgres password={PASSWORD}"
        for host in (self.east, self.west):
            host.write("/srv/shopweb.py", APPLICATION)
            unit = f'[Service]\nEnvironment="DATABASE={login}"\nExecStart=/usr/bin/python3 /srv/shopweb.py\n[Install]\nWantedBy=multi-user.target\n'
            host.write("/etc/systemd/system/shopweb.service", unit)
            host.write("/root/baton.key", KEY_FILE)
            host.do(f"echo {ADDRESS['outside']} ns1.example.com >> /etc/hosts; systemctl enable --now shopweb\n{prepare}")
        self.east.write("/root/stack.yaml", blocks("yaml")[0])
        self.visitor = Visitor(self.zone)
        self.visitor.await_service("east")
        said = self.east.do(f"exec 2>&1\n{apply}")
        assert "web runs in west, and Baton would stop it" in said, said
        self.await_only(self.east)

    def await_only(self, host: Host) -> None:
        wait_for(f"shopweb only in {host.name}", lambda: [one for one in (self.east, self.west) if one.do("systemctl is-active shopweb || true") == "active"] == [host])
        setup.await_serving(self.north)
        self.visitor.await_service(host.name)


group = Group("stack", [*NEEDS, "knotd"], Stack, room=room_for_hosts)


@group.trial()
def guide(stack: Stack) -> None:
    print(stack.north.do(stack.leave))
    stack.await_only(stack.west)
    assert not stack.visitor.unanswered(), stack.visitor.unanswered()
    print(f"requests that the move of the database has failed: {sum(one.status != 200 for one in stack.visitor.visits)}")

    lost = time.monotonic()
    stack.world.power_off("west")
    wait_for("the failover", lambda: setup.takes_writes(stack.east))
    promoted = time.monotonic()
    print(f"the database is back after {promoted - lost:.1f} s, and the shop after {stack.visitor.await_service('east') - lost:.1f} s")
    stack.west.boot()
    stack.await_only(stack.east)


@group.trial()
def slow_stop(stack: Stack) -> None:
    """The old side would take an hour to stop, and is needed again."""
    stack.east.write("/etc/systemd/system/shopweb.service.d/slow.conf", "[Service]\nKillSignal=SIGCONT\nTimeoutStopSec=1h\n")
    stack.east.do("systemctl daemon-reload")
    stack.north.do(stack.leave)
    wait_for("the stop", lambda: stack.east.do("systemctl is-active shopweb || true") == "deactivating")
    stack.world.power_off("west")
    stack.visitor.await_service("east")


@group.trial()
def broken_release(stack: Stack) -> None:
    stack.west.write("/broken", "")
    print(setup.refusal(stack.north, stack.leave))
    wait_for("a page", lambda: "needs a person" in stack.north.do("baton status || true"))
    stack.visitor.await_service("east")
    assert stack.zone.ask(ADDRESS["outside"]) == ADDRESS["east"] and not stack.visitor.unanswered()
    stack.west.do("rm /broken")
    stack.await_only(stack.west)
    assert not stack.visitor.unanswered(), stack.visitor.unanswered()

    stack.west.do("mv /srv/shopweb.py /srv/gone.py; systemctl stop shopweb")
    remedy = wait_for("a remedy", lambda: re.findall("baton service move shop --to east", stack.north.do("baton status || true")))
    stack.north.do(f"{remedy[0]} --yes --wait")
    stack.visitor.await_service("east")

    stack.west.do("rm /etc/systemd/system/shopweb.service; systemctl daemon-reload")
    wait_for("a finding", lambda: "the unit shopweb is not-found" in stack.north.do("baton status || true"))
    assert "web may stay behind" in stack.north.do("baton service move --from east --dry-run 2>&1")

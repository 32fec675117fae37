"""An application behind a DNS name, at Knot and at BIND. A visitor honours the TTL."""

import sys
from typing import Any

from lab.cluster import Cluster
from lab.names import KEY_FILE, NAME, NEEDS, SECRET, Visitor, Zone
from lab.system import Failure, attempt, wait_for
from lab.world import ADDRESS, ROOT, World, write_file
from trials.trial import Group, Suite

COMMANDS = {
    "status": 'if [ -n "$(ss -Hltn sport = 8080)" ]; then role=primary; else role=stopped; fi; echo "role=$role" >> "$BATON_OUTPUT"',
    "start": f'setsid {sys.executable} -m http.server -d "{ROOT}/$BATON_REGION" 8080 >/dev/null 2>&1 & until ss -Hltn sport = 8080 | grep -q .; do sleep 0.1; done',
    "stop": f'pkill -f "[h]ttp.server -d {ROOT}/$BATON_REGION" || true',
}


class Web:
    """The primary name server is outside, and its secondary in north."""

    def __init__(self, world: World, program: str) -> None:
        self.world, self.cluster = world, Cluster(world, "regional")
        self.zone = Zone(world, program, ["outside", "north"], f"shop 5 A {ADDRESS['east']}")
        self.key = write_file("key", KEY_FILE)
        for region in ("east", "west"):
            write_file(f"{region}/health", "")
        self.apply()
        self.await_serving("east")

    def apply(self, name: str = "web", spare: str = "stopped", **dns: object) -> None:
        self.cluster.apply(
            "Service",
            name,
            commands=COMMANDS,
            sides=[{"region": region, "agent": f"{region}-1", "host": ADDRESS[region]} for region in ("east", "west")],
            failover="automatic",
            spare=spare,
            canary={"http": {"url": "http://${side.host}:8080/health"}},
            dns={"name": NAME, "server": ADDRESS["outside"], "key": f"file:{self.key}", **dns},
        )

    def show(self) -> Any:
        return self.cluster.json("service", "show", "web")

    def roles(self) -> list[str]:
        return [side["role"] for side in self.show()["sides"]]

    def await_serving(self, region: str) -> None:
        def serves() -> bool:
            service = self.show()
            return service["health"] == "serving" and [side["region"] for side in service["sides"] if side["primary"]] == [region]

        wait_for(f"a service in {region} without a problem", serves)

    def move(self, region: str) -> None:
        self.cluster.baton("service", "move", "web", "--to", region, "--wait")

    def refusal(self, region: str) -> str:
        done = attempt(*self.cluster.command, "service", "move", "web", "--to", region, "--wait")
        assert done.returncode, done.stdout
        return done.stdout + done.stderr


group = Group("names", NEEDS, Web)


def lagging_secondary(web: Web) -> None:
    visitor = Visitor(web.zone)
    web.world.block("outside", 53, f"ip saddr {ADDRESS['north']}")
    web.move("west")
    web.cluster.await_problem("web", "ns2.example.com names east")
    for region in ("west", "east", "west", "east"):
        visitor.await_service(region)
    web.world.unblock("outside")
    wait_for("the stop of east", lambda: web.roles() == ["stopped", "primary"])
    visitor.await_service("west")
    assert not visitor.unanswered(), visitor.unanswered()


def changes_by_hand(web: Web) -> None:
    web.zone.change("A", "192.0.2.1")
    web.zone.await_value(ADDRESS["east"])
    web.await_serving("east")

    web.key.write_text(KEY_FILE.replace(SECRET, "d3Jvbmc="))
    web.cluster.await_problem("web", "could not follow")
    assert "refuses to change" in web.refusal("west")
    web.key.write_text(f"hmac-sha256:baton:{SECRET}\n")
    web.await_serving("east")

    try:
        web.apply("twin")
        raise AssertionError("two services have one name")
    except Failure as error:
        assert "belongs to service `web`" in str(error), error

    web.zone.change("AAAA", "2001:db8::1")
    web.cluster.await_problem("web", "AAAA, which would not move")
    web.zone.change("AAAA", None)
    web.await_serving("east")

    web.zone.change("TXT", str(10**12), f"_baton.{NAME}")
    web.zone.change("A", "192.0.2.1")
    web.cluster.await_problem("web", "a later step has set the name")
    web.zone.change("TXT", None, f"_baton.{NAME}")
    web.await_serving("east")


def other_types(web: Web) -> None:
    for before, kind, east, west in (("A", "AAAA", "2001:db8::1", "2001:db8::2"), ("AAAA", "CNAME", "east.example.net.", "west.example.net.")):
        web.apply(to={"east": east, "west": west})
        web.zone.change(before, None)
        web.zone.await_value(east, kind)
        for region, value in (("west", west), ("east", east)):
            wait_for("a service without a problem", lambda: web.show()["health"] == "serving")
            web.move(region)
            web.zone.await_value(value, kind)


for server, program in (("knot", "knotd"), ("bind", "named")):
    group.add(f"{server}-lags", lagging_secondary, program, suite=Suite.CI if server == "knot" else Suite.SOAK)
    group.add(f"{server}-by-hand", changes_by_hand, program)
    group.add(f"{server}-types", other_types, program)


@group.trial("knotd")
def running_spare(web: Web) -> None:
    web.apply(spare="running")
    wait_for("a running spare", lambda: web.roles() == ["primary", "primary"])
    visitor = Visitor(web.zone)
    (ROOT / "west/health").unlink()
    web.cluster.await_problem("web", "its canary fails there")
    assert "does not answer the canary" in web.refusal("west")
    write_file("west/health", "")
    web.await_serving("east")
    assert {one.status for one in visitor.visits} == {200}
    web.world.power_off("east")
    visitor.await_service("west")

"""Keeps an active-active service serving with the driver `haproxy`, under 200 requests a second, and with the manual's DNS weights."""

import contextlib
import http.client
import re
import signal
import threading
import time
from pathlib import Path

from lab.cluster import Cluster
from lab.servers import Haproxy, Knot
from lab.system import Failure, Json, run, wait_for
from lab.world import ADDRESS, ROOT, World
from trials.trial import Group, Suite

SIDES = ("east", "west")
CLIENTS, RATE = 10, 200
# The first probation, and the stages.
RETURN_S = 200
PAGES = """ mode http
frontend web
 bind :8000
 http-request return if {{ path / }}
 http-request return status 500 content-type text/plain string {side} if {{ rand(100),sub(proc.errors) lt 0 }}
 http-request return content-type text/plain string {side} unless {{ var(proc.delay) -m found }}
 use_backend after%[var(proc.delay)]
""" + "\n".join(f"backend after{ms}\n timeout tarpit {ms}ms\n http-request tarpit status 200 content-type text/plain string {{side}}" for ms in (20, 200))


class Shop:
    """Two balancers, the clients of the one outside, and a web server in each side. That passes its health checks while it fails other requests."""

    def __init__(self, world: World, settings: str = "") -> None:
        self.world, self.cluster = world, Cluster(world)
        self.web = {side: Haproxy(world, side, PAGES.format(side=side), role="web") for side in SIDES}
        servers = [f" server {side}{number} {ADDRESS[side]}:8000 check inter 500ms" for side in SIDES for number in (1, 2)]
        config = "\n".join([" mode http", "listen shop", " bind :80", " option httpchk", f" {settings}", *servers, "global", " stats socket ipv4@:9999 level admin"])
        self.balancers = {region: Haproxy(world, region, config) for region in ("outside", "north")}
        sides = [{"region": side, "agent": f"{side}-1"} for side in SIDES]
        self.spec: Json = {"uses": "haproxy", "sides": sides, "failover": "automatic", "with": {"balancers": [f"{ADDRESS[one]}:9999" for one in self.balancers]}}
        self.cluster.apply("Service", "shop", **self.spec)
        self.await_health("shop", "serving")
        self.answers: list[tuple[float, str]] = []
        for _ in range(CLIENTS):
            threading.Thread(target=self.browse, daemon=True).start()

    def fail(self, side: str, percent: int) -> None:
        self.web[side].tell(f"experimental-mode on; set var proc.errors int({percent})")

    def await_health(self, name: str, health: str, seconds: int = 60) -> None:
        wait_for(f"the health {health}", lambda: self.cluster.json("service", "show", name)["health"] == health, seconds, interval_s=1)

    def browse(self) -> None:
        connection = http.client.HTTPConnection(ADDRESS["outside"], 80, timeout=2)
        while True:
            try:
                connection.request("GET", "/order")
                response = connection.getresponse()
                answer = f"{response.read().decode()} {response.status}"
            except (OSError, http.client.HTTPException) as error:
                connection.close()
                answer = repr(error)
            self.answers.append((time.monotonic(), answer))
            time.sleep(CLIENTS / RATE)

    def await_answers(self, *sides: str, seconds: int = 60) -> None:
        wait_for(f"answers from only {sides}", lambda: {answer for _, answer in self.answers[-RATE:]} == {f"{side} 200" for side in sides}, seconds)

    def failures(self, since: float = 0) -> list[float]:
        return [at for at, answer in list(self.answers) if at > since and not answer.endswith(" 200")]

    def weights(self, region: str) -> dict[str, int]:
        """Those of the servers that are not in maintenance."""
        rows = [line.split() for line in self.balancers[region].tell("show servers state shop").splitlines()[2:] if line]
        return {row[3]: int(row[7]) for row in rows if row[6] == "0"}


group = Group("traffic", ["haproxy"], Shop)


def leaves_and_returns(shop: Shop, percent: int) -> None:
    began = time.monotonic()
    shop.fail("east", percent)
    shop.await_answers("west")
    print(f"the last request failed after {shop.failures()[-1] - began:.1f} s")
    repaired = time.monotonic()
    shop.fail("east", 0)
    wait_for("the first stage", lambda: shop.weights("north") == {"east1": 10, "east2": 10, "west1": 100, "west2": 100}, RETURN_S)
    shop.await_health("shop", "serving", RETURN_S)
    assert set(shop.weights("north").values()) == {1}
    shop.await_answers(*SIDES)
    assert not shop.failures(repaired)


group.add("fails-all", lambda shop: leaves_and_returns(shop, 100))
group.add("fails-a-tenth", lambda shop: leaves_and_returns(shop, 10))


@group.trial()
def slow_side(shop: Shop) -> None:
    """Both sides answer in 20 ms, until east needs 200 ms."""
    shop.spec["with"]["max-latency"] = "100ms"
    shop.cluster.apply("Service", "shop", **shop.spec)
    for side in SIDES:
        shop.web[side].tell("experimental-mode on; set var proc.delay int(20)")
    count = len(shop.answers)
    wait_for("some requests", lambda: len(shop.answers) > count + 10 * RATE)
    assert shop.cluster.json("service", "show", "shop")["health"] == "serving"
    began = time.monotonic()
    shop.web["east"].tell("experimental-mode on; set var proc.delay int(200)")
    shop.await_answers("west")
    print(f"east was out after {time.monotonic() - began:.1f} s")
    assert "on average" in shop.cluster.baton("status") and not shop.failures()


@group.trial()
def maintenance(shop: Shop) -> None:
    """Each side fails all requests while its command runs."""
    gate = ROOT / "gate"
    run("mkfifo", gate)
    shop.cluster.apply("Service", "shop", **shop.spec, commands={"maintain": f"touch {ROOT}/began-$BATON_SIDE; cat {gate}"})
    shop.cluster.baton("service", "restart", "shop", "--maintain", "--no-wait")
    for side, other in (SIDES, SIDES[::-1]):
        wait_for(f"the command in {side}", (ROOT / f"began-{side}").exists, RETURN_S)
        shop.balancers["north"].tell(f"set server shop/{side}1 weight 1; set server shop/{side}1 state ready")
        wait_for("another drain", lambda: f"{side}1" not in shop.weights("north"))
        shop.fail(side, 100)
        shop.cluster.replace_leader()
        shop.await_answers(other)
        shop.fail(side, 0)
        gate.write_text("")
    shop.await_health("shop", "serving", RETURN_S)
    assert not shop.failures()


@group.trial(suite=Suite.CI)
def sick_side_and_lost_balancer(shop: Shop) -> None:
    """A server that a person has taken out stays out, and a balancer that was away is corrected."""
    shop.balancers["outside"].tell("set server shop/east2 state maint")
    shop.world.block("north", 9999)
    shop.fail("east", 100)
    shop.await_answers("west")
    shop.cluster.await_problem("shop", f"{ADDRESS['north']}:9999 does not answer")
    shop.world.unblock("north")
    wait_for("the drain in north", lambda: set(shop.weights("north")) == {"west1", "west2"})
    shop.fail("east", 0)
    shop.cluster.baton("service", "move", "shop", "--to", "east", "--wait")
    assert shop.weights("outside") == {"east1": 1, "west1": 1, "west2": 1}


@group.trial()
def second_region_is_lost(shop: Shop) -> None:
    shop.fail("east", 100)
    shop.await_answers("west")
    shop.fail("east", 0)
    shop.cluster.lead_from("west")
    began = time.monotonic()
    shop.world.power_off("west")
    shop.await_answers("east")
    print(f"the last request failed after {shop.failures()[-1] - began:.1f} s")


@group.trial()
def fault_everywhere(shop: Shop) -> None:
    for side in SIDES:
        shop.fail(side, 20)
    wait_for("the page", lambda: shop.cluster.json("service", "show", "shop")["needs_person"], interval_s=1)
    assert not shop.cluster.runs()


@group.trial()
def baton_is_lost(shop: Shop) -> None:
    shop.cluster.baton("service", "move", "shop", "--from", "east", "--wait")
    for role, region in list(shop.world.processes):
        if role in ("agent", "coordinator"):
            shop.world.kill(role, region)
    count = len(shop.answers)
    wait_for("many more requests", lambda: len(shop.answers) > count + 20 * RATE)
    shop.await_answers("west")
    assert not shop.failures()


@group.trial("balance source")
def drained_by_a_person(shop: Shop) -> None:
    """The side stays out through a reload, and when the other one fails."""
    shop.cluster.baton("service", "move", "shop", "--from", "east", "--wait")
    with contextlib.suppress(Failure):
        shop.cluster.baton("service", "move", "shop", "--from", "west", "--wait")
    assert set(shop.weights("outside")) == {"west1", "west2"}
    shop.balancers["outside"].master.send_signal(signal.SIGUSR2)
    wait_for("another drain", lambda: "shop-drain-2" in shop.cluster.runs() and set(shop.weights("outside")) == {"west1", "west2"})
    shop.fail("west", 100)
    wait_for("the page", lambda: shop.cluster.json("service", "show", "shop")["needs_person"], interval_s=1)
    assert "baton service move shop --to east" in shop.cluster.baton("service", "show", "shop", check=False)
    assert set(shop.weights("outside")) == {"west1", "west2"}
    shop.cluster.baton("service", "move", "--home", "--wait")
    shop.await_answers("east")


@group.trial(needs=("knotd", "dig", "nsupdate"))
def dns_weights(shop: Shop) -> None:
    records = [f"{side} 5 A {ADDRESS[side]}\n_api._tcp 5 SRV 0 100 8000 {side}" for side in SIDES]
    names = Knot(shop.world, "north", "\n".join(records), ["example.com"])
    page = (Path(__file__).parents[2] / "cluster/docs/applications/traffic.md").read_text()
    shop.cluster.register("Service", re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)[-1])
    shop.await_health("api", "serving")

    def await_weights(**wanted: int) -> None:
        lines = {f"0 {weight} 8000 {side}.example.com." for side, weight in wanted.items()}
        wait_for(f"the weights {wanted}", lambda: set(names.look_up("_api._tcp.example.com", "SRV").splitlines()) == lines, RETURN_S)

    wait_for("the canary", lambda: "to east succeeds" in shop.cluster.baton("service", "show", "api"))
    shop.fail("east", 100)
    await_weights(west=100)
    shop.fail("east", 0)
    for weight in (10, 50, 100):
        await_weights(east=weight, west=100)

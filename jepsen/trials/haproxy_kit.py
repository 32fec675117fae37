"""Lets regions leave and return with the kit `active-active`, under 500 requests a second, once for each setup.

Each region has two servers, and a backup server shows a maintenance page. No request may fail, or reach a region that has left.
"""

import collections
import contextlib
import http.client
import signal
import threading
import time

from lab.cluster import Cluster
from lab.servers import Haproxy
from lab.system import Failure, run, wait_for
from lab.world import ADDRESS, ROOT, World, write_file
from trials.trial import Group, Suite

SERVERS = ("east1", "east2", "app-west-a", "app-west-b")
CLIENTS, RATE, ROUNDS = 20, 500, 20


class Shop:
    """A balancer in north under the kit, its servers, and its clients."""

    def __init__(self, world: World, settings: str = "") -> None:
        self.cluster = Cluster(world)
        self.answers: list[str] = []
        ports = {name: port for port, name in enumerate((*SERVERS, "sorry"), 8000)}
        failure = f" http-request return status 500 if {{ method GET }} {{ fe_name -f {write_file('sick', '')} }}\n"
        pages = (f"frontend {name}\n bind :{port}\n{failure} http-request return content-type text/plain string {name}\n" for name, port in ports.items())
        self.servers = Haproxy(world, "outside", " mode http\n" + "".join(pages))
        servers = [f" server {name} {ADDRESS['outside']}:{ports[name]} check fastinter 200 cookie {name}" for name in SERVERS]
        servers.append(f" server sorry {ADDRESS['outside']}:{ports['sorry']} backup")
        self.balancer = Haproxy(world, "north", "\n".join([" mode http", "listen shop", " bind :80", f" {settings}", *servers]))
        # Each client has an address of its own.
        run("ip", "-batch", "-", text="".join(f"address add 10.0.3.{client + 100}/24 dev north\n" for client in range(CLIENTS)))
        self.cluster.register_kit("active-active", {"balancers": self.balancer.socket, "watch": "1s", "max-errors": 0.5})
        self.cluster.await_ready()

    def connect(self, client: int) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(ADDRESS["north"], 80, timeout=30, source_address=(f"10.0.3.{client + 100}", 0))

    def ask(self, connection: http.client.HTTPConnection, cookie: str = "") -> str:
        try:
            connection.request("GET", "/", headers={"Cookie": f"SITE={cookie}"})
            return connection.getresponse().read().decode()
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            return repr(error)

    def browse(self, client: int) -> None:
        """Keeps its connection, and always asks for the same server."""
        connection, due = self.connect(client), time.monotonic()
        while True:
            self.answers.append(self.ask(connection, SERVERS[client % len(SERVERS)]))
            due += CLIENTS / RATE
            time.sleep(max(0, due - time.monotonic()))

    def serving(self) -> set[str]:
        return {self.ask(self.connect(client), SERVERS[client % len(SERVERS)]) for client in range(CLIENTS)}

    def weights(self, region: str) -> set[str]:
        return {self.balancer.tell(f"get weight shop/{name}").split()[0] for name in SERVERS if region in name}

    def leave(self, region: str, mode: str) -> None:
        self.cluster.baton("run", "start", "shop-leave", "--param", f"from={region}", "--mode", mode, "--wait")
        assert not any(region in name for name in self.serving()), self.serving()

    def bring_back(self, region: str) -> None:
        self.cluster.baton("run", "start", "shop-return", "--param", f"to={region}", "--wait")
        assert any(region in name for name in self.serving()), self.serving()


group = Group("haproxy-kit", ["haproxy"], Shop)


def rounds(shop: Shop) -> None:
    for client in range(CLIENTS):
        threading.Thread(target=shop.browse, args=(client,), daemon=True).start()
    for number in range(ROUNDS):
        region = ("east", "west")[number % 2]
        shop.leave(region, "ungraceful" if number % 3 == 2 else "graceful")
        shop.bring_back(region)
    assert set(shop.answers) == set(SERVERS), collections.Counter(shop.answers)


group.add("cookies", rounds, "cookie SITE insert indirect")
group.add("source", rounds, "balance source")


@group.trial("mode tcp")
def open_connections(shop: Shop) -> None:
    connections = [shop.connect(client) for client in range(CLIENTS)]
    assert "east1" in [shop.ask(connection) for connection in connections]
    shop.leave("east", "ungraceful")
    assert not any("east" in shop.ask(connection) for connection in connections)


@group.trial(suite=Suite.CI)
def maintenance(shop: Shop) -> None:
    """A server that a person took out stays out, and the maintenance page is no region."""
    shop.balancer.tell("set server shop/east2 state maint")
    shop.leave("east", "ungraceful")
    shop.bring_back("east")
    shop.balancer.tell("set server shop/app-west-a state maint; set server shop/app-west-b state maint")
    with contextlib.suppress(Failure):
        shop.leave("east", "ungraceful")
    assert shop.serving() == {"east1"}, shop.serving()


@group.trial()
def reload(shop: Shop) -> None:
    """Without a state file, a reload during the last watch brings the region back."""
    name = shop.cluster.start("shop-leave", "--param=from=east", "--param=watch=6", "--mode=graceful")
    wait_for("the last watch", lambda: (shop.cluster.steps(name)["watch-0"]["elapsed_ms"] or 0) > 1500)
    shop.balancer.master.send_signal(signal.SIGUSR2)
    shop.cluster.baton("run", "wait", name)
    assert "begins again" in shop.cluster.baton("run", "logs", name, "watch-0")
    assert shop.serving() == {"app-west-a", "app-west-b"}, shop.serving()


@group.trial()
def sick(shop: Shop) -> None:
    """The last region fails its health checks."""
    shop.leave("east", "ungraceful")
    for name in ("app-west-a", "app-west-b"):
        shop.balancer.tell(f"disable health shop/{name}; set server shop/{name} health down")
    shop.cluster.await_problem("shop", "no server takes traffic")


@group.trial()
def all_fail(shop: Shop) -> None:
    """All servers pass their health checks, and fail their requests."""
    threading.Thread(target=shop.browse, args=(0,), daemon=True).start()
    shop.servers.tell("; ".join(f"add acl {ROOT}/sick {name}" for name in SERVERS))
    shop.cluster.await_problem("shop", "most requests fail in every region")


@group.trial()
def drilled(shop: Shop) -> None:
    """A region that a drill has begun to leave must leave for good."""
    shop.cluster.baton("run", "start", "shop-leave", "--drill", "--param=from=east", "--param=watch=60", "--mode=graceful")
    wait_for("the first stage", lambda: "is inactive in east" in shop.cluster.baton("run", "events", "shop-leave-1"))
    shop.cluster.baton("service", "move", "shop", "--from", "east", "--mode", "ungraceful", "--wait")
    assert shop.serving() == {"app-west-a", "app-west-b"}, shop.serving()


@group.trial(suite=Suite.CI)
def lost_balancer(shop: Shop) -> None:
    balancers = f"--param=balancers=/run/gone.sock,{shop.balancer.socket}"
    shop.cluster.baton("run", "start", "shop-leave", "--param=from=east", balancers, "--mode=graceful", "--wait")
    assert shop.serving() == {"app-west-a", "app-west-b"}, shop.serving()
    shop.cluster.baton("run", "start", "shop-return", "--param=to=east", balancers, "--wait")
    wait_for("all servers", lambda: shop.serving() == set(SERVERS))


@group.trial(suite=Suite.CI)
def canceled_return(shop: Shop) -> None:
    """The region keeps its share, until a move takes that away."""
    shop.leave("east", "ungraceful")
    name = shop.cluster.start("shop-return", "--param=to=east", "--param=watch=600", "--mode=graceful")
    wait_for("the first stage", lambda: shop.cluster.steps(name)["watch-10"]["status"] == "running")
    shop.cluster.baton("run", "cancel", name)
    wait_for("the end", lambda: shop.cluster.json("run", "show", name)["status"] == "canceled")
    assert shop.weights("east") == {"10"}, shop.weights("east")
    assert "it undoes" in shop.cluster.baton("service", "move", "--from", "east", "--dry-run")
    shop.cluster.baton("service", "move", "--from", "east", "--wait")
    assert shop.serving() == {"app-west-a", "app-west-b"}, shop.serving()


@group.trial()
def sick_during_drill(shop: Shop) -> None:
    """The undo of a drill leaves a region out that has fallen sick meanwhile, and returns it once it is well."""
    for client in range(CLIENTS):
        threading.Thread(target=shop.browse, args=(client,), daemon=True).start()
    shop.cluster.baton("run", "start", "shop-leave", "--drill", "--param=from=east", "--param=watch=2", "--mode=graceful", "--wait")
    shop.servers.tell(f"add acl {ROOT}/sick east1; add acl {ROOT}/sick east2")
    shop.cluster.baton("run", "undo", "shop-leave-1")
    wait_for("the question", lambda: shop.cluster.json("run", "show", "shop-leave-1")["status"] == "stuck")
    assert shop.serving() == {"app-west-a", "app-west-b"}, shop.serving()
    shop.servers.tell(f"clear acl {ROOT}/sick")
    shop.cluster.baton("run", "retry", "shop-leave-1", "try-return")
    wait_for("all servers", lambda: shop.serving() == set(SERVERS) and shop.weights("east") == {"1"})


@group.trial()
def canceled_leave(shop: Shop) -> None:
    name = shop.cluster.start("shop-leave", "--param=from=east", "--param=watch=600", "--mode=graceful")
    wait_for("the first stage", lambda: shop.cluster.steps(name)["watch-90"]["status"] == "running")
    shop.cluster.baton("run", "cancel", name)
    wait_for("the end", lambda: shop.cluster.json("run", "show", name)["status"] == "canceled")
    assert shop.weights("east") == {"90"}, shop.weights("east")
    shop.cluster.baton("service", "move", "--from", "east", "--wait")
    assert shop.serving() == {"app-west-a", "app-west-b"}, shop.serving()

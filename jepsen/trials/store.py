"""A managed pair of any kind of server, with a client."""

from collections.abc import Callable
from pathlib import Path
from typing import Generic, TypeVar

from lab.client import Client
from lab.cluster import Cluster
from lab.server import Server, require_same_rows
from lab.system import Json, attempt, run, wait_for
from lab.world import ROOT, World

S = TypeVar("S", bound=Server)
PAGES = ROOT / "pages"


class Store(Generic[S]):
    """A primary in east, an empty side in west, and a client."""

    def __init__(self, world: World, kind: Callable[[str], S]) -> None:
        self.world, self.cluster = world, Cluster(world, "regional")
        self.east = self.primary = kind("east")
        self.west = self.standby = kind("west")
        self.may_flap = False
        self.east.begin(None, False)
        for server in (self.east, self.west):
            self.cluster.start_keeper(server.region, f"--protect shop={server.port}")
        self.cluster.apply("Notification", "oncall", on=["needs_person"], command=f'echo "$BATON_PARAM_REASON" >> {PAGES}')
        self.client = Client(world, [self.east, self.west])

    def apply(self, **values: object) -> None:
        spec = self.east.service([self.east, self.west], False)
        self.cluster.apply("Service", "shop", **spec | {"with": spec["with"] | values})

    def manage(self, **values: object) -> None:
        self.apply(**values)
        self.await_whole()

    def show(self) -> Json:
        return dict(self.cluster.json("service", "show", "shop"))

    def await_whole(self) -> None:
        wait_for(f"writes in {self.primary.region}", lambda: self.client.side() == self.primary.region)
        self.client.await_rows(self.standby)
        wait_for("a service that could fail over", self.could_fail_over)

    def could_fail_over(self) -> bool:
        shown = self.show()
        only_flaps = shown["health"] == "degraded" and all("three times" in problem["what"] for problem in shown["problems"])
        return bool(shown["health"] == "serving" or self.may_flap and only_flaps)

    def require_all_rows(self) -> None:
        self.await_whole()
        assert not self.client.lost(self.primary), self.client.lost(self.primary)
        require_same_rows(self.primary, self.standby)

    def swap(self) -> None:
        self.primary, self.standby = self.standby, self.primary

    def move(self) -> None:
        self.cluster.baton("service", "move", "shop", "--to", self.standby.region, "--wait")
        self.swap()
        self.await_whole()

    def restart(self) -> None:
        """Both servers get new processes, although the leader dies meanwhile."""
        self.manage()
        before = {*self.east.pids(), *self.west.pids()}
        self.cluster.baton("service", "restart", "shop", "--no-wait")
        wait_for("the stop of the copy", lambda: before.isdisjoint(self.west.pids()))
        self.cluster.replace_leader()
        print(self.cluster.baton("service", "restart", "shop"))
        self.swap()
        assert before.isdisjoint(self.east.pids()) and not PAGES.exists()
        assert "stopped twice" not in str(self.show()["problems"])

    def require_refused_move(self, cause: str) -> None:
        """The client goes on writing to the primary."""
        errors = len(self.client.errors)
        done = attempt(*self.cluster.command, "service", "move", "shop", "--to", self.standby.region, "--wait")
        assert done.returncode and cause in done.stdout + done.stderr, done
        self.client.await_writes()
        assert len(self.client.errors) == errors, self.client.errors[errors:]

    def await_problem(self, text: str) -> None:
        wait_for(f"a problem about {text}", lambda: text in str(self.show()["problems"]))

    def move_and_await_protection(self, port: int) -> None:
        """Moves to west, whose keeper learns a further port."""
        self.cluster.retry("service", "move", "shop", "--to", "west", "--wait")
        self.swap()
        wait_for("the further port", lambda: f"shop={port}" in run("baton", "keeper", "list", "--data-dir", ROOT / "keeper-west"))
        self.await_whole()

    def await_page(self, text: str) -> None:
        wait_for(f"a page about {text}", lambda: PAGES.exists() and text in PAGES.read_text())

    def pause_client(self) -> None:
        """Afterwards the copy has all rows, so that a failover loses none."""
        self.client.turn.acquire()
        self.client.await_rows(self.standby)

    def lose_primary(self) -> None:
        self.pause_client()
        region = self.primary.region
        self.world.power_off(region)
        self.client.turn.release()
        self.swap()
        wait_for("the failover", lambda: self.client.side() == self.primary.region)
        self.boot(region)

    def boot(self, region: str) -> None:
        self.world.power_on(region)
        for role in ("coordinator", "keeper", "agent"):
            self.world.spawn(role, region)


def empty(folder: Path) -> None:
    run("find", folder, "-mindepth", "1", "-delete")

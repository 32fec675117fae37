"""Baton's processes in a world, and its command line."""

import json
import shlex
from collections.abc import Sequence
from typing import Any

from lab.system import Failure, Json, find_pids, run, wait_for
from lab.world import ADDRESS, REGIONS, ROOT, World, inside, write_file

ENDED = {"succeeded", "failed", "undone", "canceled"}


def find_processes(subcommand: str) -> list[int]:
    return find_pids("--full", f"^[^ ]+ {subcommand}( |$)")


class Cluster:
    """A coordinator in each of `places`, and the agent `REGION-1` in each of `regions`."""

    def __init__(
        self,
        world: World,
        distance: str = "wan",
        config: str = "",
        places: Sequence[str] = REGIONS,
        agent_flags: dict[str, str] | None = None,
        is_secured: bool = False,
        regions: Sequence[str] = REGIONS,
    ) -> None:
        self.world, self.is_secured, self.regions = world, is_secured, regions
        world.add(*places, *regions)
        # By id: the role and the region. A further coordinator in a region has the next port.
        self.members: dict[int, tuple[str, str]] = {}
        addresses = {}
        for number, region in enumerate(places, 1):
            earlier = places[: number - 1].count(region)
            self.members[number], addresses[number] = (f"coordinator{earlier or ''}", region), f"{ADDRESS[region]}:{7001 + earlier}"
        self.servers = ",".join(addresses.values())
        self.command = ["env", f"BATON_SERVERS={self.servers}", *[f"BATON_CERTS={ROOT}/certs/admin"] * is_secured, "baton"]
        peers = ",".join(f"{number}={address}" for number, address in addresses.items())
        config_file = write_file("coordinator.toml", config)
        if is_secured:
            run("baton", "cert", "init", "--dir", "certs", "--peers", peers)
        for number, (role, region) in self.members.items():
            flags = f"--id {number} --region {region} --listen {addresses[number]} --peers {peers} --distance {distance} --config {config_file}"
            world.spawn(role, region, "baton", "server", *flags.split(), *["--certs", f"certs/{number}"] * is_secured, "--data-dir", f"{role}-{region}")
        world.explanations.append(self.explain)
        self.leader()
        for region in regions:
            self.join("agent", region, f"{region}-1", (agent_flags or {}).get(region, ""))
        wait_for("the coordinators and agents", self.is_complete)

    def join(self, role: str, region: str, name: str, flags: str) -> None:
        if self.is_secured:
            flags += " --invite " + self.json("agent", "invite", "--name", name, "--region", region)["invitation"]
        else:
            flags += f" --region {region} --servers {self.servers}" + f" --name {name}" * (role == "agent")
        self.world.spawn(role, region, "baton", role, *flags.split(), "--data-dir", ROOT / f"{role}-{region}")

    def start_keeper(self, region: str, flags: str) -> None:
        self.join("keeper", region, f"keeper-{region}", f"--listen {ADDRESS[region]}:7005 {flags}")
        self.await_keeper(region)

    def await_keeper(self, region: str) -> None:
        """Waits as its unit would."""
        wait_for(f"the keeper in {region}", lambda: run(*inside(region), "ss", "-Hltn", "sport = 7005"), interval_s=0.05)

    def baton(self, *words: object, text: str | None = None, check: bool = True) -> str:
        return run(*self.command, *words, text=text, check=check)

    def json(self, *words: object, text: str | None = None) -> Any:
        return json.loads(self.baton(*words, "-o", "json", text=text))

    def retry(self, *words: object) -> str:
        """Repeats a command until it succeeds."""
        return wait_for(f"baton {' '.join(map(str, words))}", lambda: [self.baton(*words)])[0]

    def apply(self, kind: str, name: str, **spec: object) -> None:
        self.register(kind, json.dumps({"apiVersion": "baton/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}))

    def register(self, kind: str, text: str) -> None:
        self.baton("data" if kind == "Dataset" else kind.lower(), "register", "-", text=text)

    def write_kit(self, kit: str, values: Json) -> list[Json]:
        """Writes the files of a kit to the folder `shop`."""
        return list(self.json("plan", "new", "--from", kit, "shop", *(f"--param={key}={value}" for key, value in values.items()))["files"])

    def register_kit(self, kit: str, values: Json, without: str | None = None) -> None:
        """Registers the files of a kit, except those with `without` in their names."""
        for file in self.write_kit(kit, values):
            if not without or without not in file["file"]:
                self.baton(*shlex.split(file["register"])[1:])

    def is_complete(self) -> bool:
        status = self.json("cluster", "status")
        members = [one for one in status["members"] if one["reachable"]]
        agents = [one for one in status["agents"] if one["status"] == "live"]
        return bool(status["leader"]) and len(members) == len(self.members) and len(agents) == len(self.regions)

    def leader(self) -> int:
        def find() -> int | None:
            status = self.json("cluster", "status")
            return next((one["id"] for one in status["members"] if one["id"] == status["leader"] and one["reachable"]), None)

        return wait_for("a leader", find)

    def lead_from(self, region: str) -> None:
        number = next(number for number, (_, place) in self.members.items() if place == region)
        wait_for(f"a leader in {region}", lambda: self.leader() == number or not self.baton("cluster", "transfer-leader", "--to", number))

    def replace_leader(self) -> None:
        """Kills the leader, and starts it again once another one leads."""
        old = self.leader()
        self.world.kill(*self.members[old])
        wait_for("another leader", lambda: self.leader() != old)
        self.world.spawn(*self.members[old])

    def kill_region(self, region: str) -> None:
        """Kills only the processes of Baton."""
        for role in ("coordinator", "agent"):
            self.world.kill(role, region)

    def start(self, *words: object) -> str:
        return str(self.json("run", "start", *words)["run"])

    def runs(self) -> dict[str, str]:
        """The statuses of the newest runs."""
        return {one["run"]: one["status"] for one in self.json("run", "list")["runs"]}

    def show(self, name: str) -> Json:
        return dict(self.json("run", "show", name))

    def steps(self, name: str) -> dict[str, Json]:
        return {step["step"]: step for step in self.show(name)["steps"]}

    def await_step(self, name: str, step: str, status: str) -> Json:
        def find() -> Json:
            # The steps of a child plan appear when it begins.
            found = self.steps(name).get(step, {"status": "unknown", "reason": "it is not in the run"})
            if found["status"] != status:
                raise Failure(f"it is {found['status']}: {found['reason']}")
            return found

        return wait_for(f"{step} of {name} to be {status}", find)

    def finish(self, name: str) -> dict[str, Json]:
        """Waits until a run has succeeded, and returns its steps."""
        self.baton("run", "wait", name)
        return self.steps(name)

    def await_ready(self, *words: str) -> None:
        self.retry("ready", "--strict", *words)

    def await_problem(self, service: str, text: str, is_shown: bool = True) -> None:
        wait_for(text, lambda: (text in json.dumps(self.json("service", "show", service)["problems"])) == is_shown)

    def copy(self, dataset: str, region: str = "west") -> Json:
        return dict(next(one for one in self.json("data", "show", dataset)["copies"] if one["copy"] == region))

    def explain(self) -> str:
        self.baton("cluster", "status", "--timeout", "5s")
        views = ["cluster status", "data list", "ready --stale", "run list"]
        views += [f"service show {name}" for name in self.baton("service", "list", "-o", "name").split()]
        views += [f"run {verb} {name}" for name in list(self.runs())[:6] for verb in ("show", "events")]
        # A view ends with the registered file, which begins with a comment.
        return "\n".join(f"$ baton {words}\n" + self.baton(*words.split(), check=False).split("\n# ")[0] for words in views)

"""Compares what `baton ready` says with real runs."""

import os
import shutil
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from lab.cluster import Cluster
from lab.postgres import NEEDS, Postgres, kit_values
from lab.servers import Haproxy, Knot
from lab.system import EXAMPLES, Failure, Json, run, wait_for
from lab.world import ADDRESS, ROOT, inside
from trials.trial import Group

LOSS = {"regionLoss": {"after": "3s"}}
Case = tuple[str, bool, list[Json], Json]


def step(name: str = "a", command: object = "true", **more: object) -> Json:
    return {"name": name, "region": "west", "idempotent": True, "command": command, "retry": {"attempts": 1}, **more}


def uses(template: str, values: Json, **more: object) -> Json:
    return {"name": "a", "region": "west", "uses": template, "with": values, "retry": {"attempts": 1}, **more}


ISOLATE = step("cut", isolates="east", probe={"command": "true"})
LOOK = step("look", 'printf "place=west\\nall=x,y\\nok=yes\\n" >>"$BATON_OUTPUT"')


def programs(cluster: Cluster) -> Iterator[Case]:
    files = {"good.sh": "#!/bin/sh\n", "good.py": "", "windows.sh": "#!/bin/sh\r\n", "orphan.sh": "#!/no/shell\n"}
    for name, text in files.items():
        (ROOT / name).write_text(text)
        (ROOT / name).chmod(0o755)
    ways: dict[str, Callable[[str], object]] = {
        "program": lambda name: [f"{ROOT}/{name}.sh"],
        "sh-file": lambda name: ["sh", f"{ROOT}/{name}.sh"],
        "python-file": lambda name: ["python3", f"{ROOT}/{name}.py"],
        "env": lambda name: ["env", "A=1", f"{ROOT}/{name}.sh"],
        "timeout": lambda name: f"timeout -k 1 5 {ROOT}/{name}.sh",
        "bash-c": lambda name: ["bash", "-euo", "pipefail", "-c", f"{ROOT}/{name}.sh | cat"],
    }
    for way, command in ways.items():
        yield way, True, [step(command=command("good"))], {}
        yield f"{way}-missing", False, [step(command=command("gone"))], {}
    yield "windows-line-ends", False, [step(command=[f"{ROOT}/windows.sh"])], {}
    yield "no-interpreter", False, [step(command=[f"{ROOT}/orphan.sh"])], {}
    yield "no-directory", False, [step(command={"run": ["true"], "workdir": f"{ROOT}/gone"})], {}
    yield "no-secret", False, [step(command={"run": ["true"], "secrets": {"KEY": f"file:{ROOT}/gone"}})], {}
    yield "optional-program-missing", True, [step(command=["gone"], optional=True)], {}
    yield "graceful-program-missing", True, [step(command=["gone"], modes=["graceful"]), step("b")], {}
    yield "write-file", True, [uses("write-file", {"path": f"{ROOT}/written"})], {}
    yield "write-file-nowhere", False, [uses("write-file", {"path": f"{ROOT}/gone/written"})], {}


def graphs(cluster: Cluster) -> Iterator[Case]:
    east = step(region="east")
    yield "isolation", True, [ISOLATE, step(needs=["cut"])], LOSS
    yield "moves-after-isolation", True, [ISOLATE, east], LOSS
    yield "moves-on-silence", True, [{**east, "elsewhere": True}], LOSS
    yield "isolates-if-silent", True, [{**ISOLATE, "when": '"east" in run.silent'}, east], LOSS
    yield "nothing-isolates", False, [east], LOSS
    yield "optional-in-east", False, [{**east, "optional": True}, step("b", needs=["a"])], LOSS
    yield "stays-in-east", False, [ISOLATE, {**east, "elsewhere": False}], LOSS
    yield "no-agent", False, [step(region="south")], LOSS
    yield "no-label", False, [step(agents={"role": "db"})], LOSS
    yield "named-agent", True, [step(agent="west-1")], {}
    yield "approval", True, [{"name": "a", "approval": {"message": "Go?"}, "timeout": "2m"}], {}
    yield "manual", True, [{"name": "a", "manual": "Call.", "timeout": "1h"}], {}
    params = {"params": {"to": {"type": "region", "default": "west"}}}
    yield "gate", True, [{"name": "a", "gate": 'params.to == "west"'}], params
    yield "gate-false", False, [{"name": "a", "gate": 'params.to == "north"'}], params
    yield "region-from-output", True, [LOOK, step(needs=["look"], region="${steps.look.outputs.place}")], {}
    yield "items-from-output", True, [LOOK, step(needs=["look"], forEach="${steps.look.outputs.all}")], {}
    yield "gate-on-output", True, [LOOK, {"name": "a", "needs": ["look"], "gate": 'steps.look.outputs.ok == "yes"'}], {}
    for name, command in (("child", "true"), ("child-broken", "gone")):
        cluster.apply("Plan", f"part-{name}", **{"steps": [step(command=[command])]})
        yield name, command == "true", [{"name": "a", "plan": f"part-{name}"}], {}
    cluster.apply("Plan", "holder", **{"locks": ["held"], "resources": {"scarce": 4}, "steps": [{"name": "a", "manual": "Wait.", "timeout": "4h"}]})
    cluster.baton("run", "start", "holder")
    yield "lock", True, [step()], {"locks": ["free"]}
    yield "lock-held", False, [step()], {"locks": ["held"]}
    yield "step-lock-held", False, [step(locks=["held"])], {}
    cluster.baton("resource", "set", "scarce", "1", "--reason", "trial")
    yield "resource", True, [step(draws={"ample": 2})], {"resources": {"ample": 4}}
    yield "resource-reduced", False, [step(draws={"scarce": 2})], {"resources": {"scarce": 4}}
    for name, steps in (("service", [ISOLATE]), ("service-unfenced", [step("cut")])):
        cluster.apply("Service", name, **{"regions": ["east", "west"], "active": ["east"], "limits": {"atMost": 1}})
        yield name, name == "service", [*steps, step(needs=["cut"], activates=name)], LOSS


def haproxy(cluster: Cluster) -> Iterator[Case]:
    servers = "".join(f" server {name} {ADDRESS[name]}:80\n" for name in ("east", "west"))
    admin = Haproxy(cluster.world, "west", f"listen shop\n bind :81\n{servers}global\n stats socket {ROOT}/plain").socket
    for socket, path in (("admin", admin), ("plain", ROOT / "plain")):
        at = {"socket": str(path)}
        yield f"haproxy-{socket}", socket == "admin", [uses("haproxy-maint", {**at, "server": "shop/east"})], {}
        yield f"weight-{socket}", socket == "admin", [uses("haproxy-weight", {**at, "weights": "shop/west=9"})], {}


def redis(cluster: Cluster) -> Iterator[Case]:
    master, replica, sentinel = 6379, 6380, 26379
    server = ("redis-server", "--bind", "127.0.0.1", "--save", "", "--repl-diskless-sync-delay", 0, "--port")
    cluster.world.spawn("master", "west", *server, master)
    cluster.world.spawn("replica", "west", *server, replica, "--replicaof", "127.0.0.1", master)
    wait_for("the replica", lambda: "master_link_status:up" in run(*inside("west"), "redis-cli", "-p", replica, "info"))
    (ROOT / "sentinel.conf").write_text(f"bind 127.0.0.1\nport {sentinel}\nsentinel monitor shop 127.0.0.1 {master} 1\n")
    cluster.world.spawn("sentinel", "west", "redis-server", ROOT / "sentinel.conf", "--sentinel")
    values = {"sentinels": [f"127.0.0.1:{sentinel}"], "master": "shop", "to": f"127.0.0.1:{replica}"}
    yield "redis", True, [uses("redis-failover", values)], {}
    yield "redis-no-sentinel", False, [uses("redis-failover", {**values, "sentinels": ["127.0.0.1:1"]})], {}
    yield "redis-other-name", False, [uses("redis-failover", {**values, "master": "other"})], {}


def dns(cluster: Cluster) -> Iterator[Case]:
    server = Knot(cluster.world, "north", "a 5 A 192.0.2.1\nb 5 A 192.0.2.1", ["open.test"], closed=["closed.test"])
    for case, name, old in (("dns", "a.open.test", 1), ("dns-other-record", "b.open.test", 7), ("dns-no-right", "a.closed.test", 1)):
        values = {"server": f"{server.host}:53", "zone": name[2:], "name": name, "from": f"192.0.2.{old}", "to": "192.0.2.2"}
        yield case, case == "dns", [uses("dns-shift", values)], {}


def postgres(cluster: Cluster) -> Iterator[Case]:
    primary = Postgres("north").create()
    primary.sql("CREATE ROLE weak LOGIN; CREATE TABLE marks (id int)")
    standby = Postgres("west").copy(primary.login())
    for template in ("verify-write", "checkpoint"):
        yield template, True, [uses(f"postgres-{template}", primary.address())], {}
        yield f"{template}-no-right", False, [uses(f"postgres-{template}", {**primary.address(), "user": "weak"})], {}
    yield "stop-writes", True, [uses("postgres-stop-writes", {**primary.address(), "database": "template1"})], {}
    yield "promote", True, [uses("postgres-promote", standby.address())], {}
    yield "promote-nobody", False, [uses("postgres-promote", {**standby.address(), "port": "1"})], {}
    writes = {"postgres": {**primary.address(), "user": "postgres", "sql": "INSERT INTO marks VALUES (1); SELECT true"}}
    cluster.apply("Plan", "check-writes", **{"steps": [step(ready=writes)]})
    assert cluster.json("ready", "check-writes")["plans"][0]["ready"] is False and primary.sql("TABLE marks") == ""


def lose_east(cluster: Cluster) -> None:
    cluster.world.power_off("east")
    wait_for("the loss of east", lambda: any(one["region"] == "east" and one["status"] != "live" for one in cluster.json("cluster", "status")["agents"]))


def play(cluster: Cluster, plan: str, *flags: str, patience: str = "20s") -> Json | None:
    """Runs a plan, and answers only the questions that it intends. Returns the run if it succeeds."""
    try:
        name = cluster.start(plan, "--new-regions", *flags)
    except Failure:
        return None
    while True:
        cluster.baton("run", "wait", name, "--wait-timeout", patience, check=False)
        view = cluster.show(name)
        asking = [one for one in view["steps"] if one["status"] == "awaiting_approval" and one["kind"] in ("approval", "manual")]
        if not asking:
            return view if view["status"] == "succeeded" else None
        for one in asking:
            cluster.baton("run", *(("approve",) if one["kind"] == "approval" else ("done", "--evidence", "done")), name, one["step"])


group = Group("readiness", [], partial(Cluster, distance="regional"))


@group.trial(needs=(*NEEDS, "haproxy", "redis-server", "knotd", "kdig"))
def verdicts(cluster: Cluster) -> None:
    """Exactly the healthy plans are ready, and exactly those succeed once east is lost."""
    cases = [case for kind in (programs, graphs, haproxy, redis, dns, postgres) for case in kind(cluster)]
    for name, _, steps, more in cases:
        cluster.apply("Plan", name, **{"ready": {"ifLost": "east"}, "steps": steps, **more})
    results = {one["plan"]: one for one in cluster.json("ready")["plans"]}
    lose_east(cluster)
    wrong = 0
    for name, is_healthy, _, _ in cases:
        ready, has_succeeded = results[name]["ready"], play(cluster, name) is not None
        is_right = ready == has_succeeded == is_healthy
        wrong += not is_right
        problem = "".join(one["what"] for one in results[name]["problems"][:1])
        print(f"{'ok' if is_right else 'WRONG':5} {name:26} ready={ready!s:5} succeeded={has_succeeded!s:5} {problem}")
    assert not wrong, f"{wrong} of {len(cases)} verdicts were wrong"


@group.trial()
def forecasts(cluster: Cluster) -> None:
    """Runs shipped plans three times, and compares the forecast with a fourth run. Each action takes half a second longer."""
    world, patterns, are_close = ROOT / "world", EXAMPLES / "patterns", True
    values = {"move-service": ["service=db"], "reroute": ["from=east"], "replace-instance": ["region=west", "instance=i1"], "restart-service": ["region=west", "service=shop"]}
    plans = sorted(file.stem for file in patterns.glob("*.yaml") if file.suffixes == [".yaml"])
    # The other plans that leave east wait until a person declares it lost.
    failovers = ["active-active", *(plan for plan in plans if "isolates:" in (patterns / f"{plan}.yaml").read_text())]
    for plan, lost in [(plan, "none") for plan in plans] + [(plan, "east") for plan in failovers]:
        params = [f"--param={value}" for value in (f"w={world}", *values.get(plan, []))]
        plan = cluster.json("plan", "register", str(patterns / f"{plan}.yaml"))["plan"]
        for number in range(4):
            cluster.world.thaw("east")
            shutil.rmtree(world, ignore_errors=True)
            run(patterns / "world", world, "init")
            (world / "world").write_text(f'#!/bin/sh\nsleep 0.5\nexec {patterns}/world "$@"\n')
            (world / "world").chmod(0o755)
            # A new dataset has its home in east again.
            cluster.baton("data", "delete", "orders", "--reason", "trial", check=False)
            cluster.baton("data", "register", str(world / "orders.yaml"))
            wait_for("all agents", cluster.is_complete)
            wait_for("a measurement", lambda: cluster.copy("orders")["ready"])
            if number == 3:
                result = cluster.json("ready", plan, "--if-lost", lost, *params)["plans"][0]
            if lost == "east":
                cluster.world.freeze("east")
            view = play(cluster, plan, *params, patience="80s")
            assert view, f"{plan} has not succeeded"
        assert view
        took_ms, forecast_ms = view["recovery"]["elapsed_ms"], result["p50_ms"] or 0
        error = (forecast_ms - took_ms) / took_ms
        are_close &= abs(error) <= 0.1
        print(f"{plan:19} lost: {lost:5} forecast {forecast_ms:6} ms, run {took_ms:6} ms, {error:+.1%}", *result["problems"])
    assert are_close, "a forecast is more than 10 % off; is this machine idle?"


@group.trial()
def cost(cluster: Cluster) -> None:
    """Prints the processor time of the coordinators: without plans, for a first check of 200 plans, and for regular checks."""

    def used_s() -> float:
        stats = [Path(f"/proc/{cluster.world.processes[member].pid}/stat").read_text().split() for member in cluster.members.values()]
        return sum(int(stat[13]) + int(stat[14]) for stat in stats) / os.sysconf("SC_CLK_TCK")

    def measure(title: str, work: Callable[[], object]) -> None:
        before_s = used_s()
        work()
        print(f"{title}: {used_s() - before_s:.2f} s")

    def check_all() -> None:
        for number in range(200):
            steps = [step(f"s{at}", ["true", str(at)], needs=[f"s{at - 5}"] if at >= 5 else []) for at in range(50)]
            cluster.apply("Plan", f"p{number}", **{"ready": {"ifLost": "east", "every": "1m"}, "steps": steps})
            cluster.baton("ready", f"p{number}")

    measure("two minutes without plans", lambda: time.sleep(120))
    measure("registration and first check", check_all)
    measure("two minutes with a check of each plan a minute", lambda: time.sleep(120))
    assert all(plan["ready"] for plan in cluster.json("ready", "--stale")["plans"])


@group.trial(needs=tuple(NEEDS))
def kit(cluster: Cluster) -> None:
    """The kit `postgres` is ready before its primary's region is lost and afterwards, and the move works."""
    primary = Postgres("east").create()
    cluster.register_kit("postgres", kit_values(primary, Postgres("west").copy(primary.login())), without="drill")
    cluster.await_ready()
    primary.stop()
    lose_east(cluster)
    cluster.retry("run", "cancel", "shop-move-1", "--reason", "trial")
    assert cluster.json("ready", "shop-move")["plans"][0]["ready"] is True, cluster.baton("ready", "shop-move")
    assert play(cluster, "shop-move")

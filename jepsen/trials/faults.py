"""Checks the guards of faults. Then it injects many short faults, kills something during each, and checks that nothing of the fault remains."""

import itertools
import os
import random
import shutil
import signal
import socket
import time
from collections import Counter
from functools import partial

from lab.cluster import Cluster, find_processes
from lab.servers import Haproxy
from lab.system import PATIENCE_S, run, send, wait_for
from lab.world import ADDRESS, ROOT, World, entered, inside, mount_disk, write_file
from trials.trial import Group

# The coordinators and a service are in the network that the faults cut.
NETWORK, SERVICE, SERVICE_PORT = "10.0.0.0/16", ADDRESS["outside"], 5432
LASTS_S = 2
DELAY_S = 0.3
# A fault may exceed its time by this much.
TOLERANCE_S = 30
FAULTS = ["cut", "reject", "slow", "load", "disk-full", "kill"]
VICTIMS = ["leader", "agent", "supervisor", "agent and supervisor", "process", "host"]


def connect(address: str, port: int, timeout_s: float) -> str:
    try:
        with entered("west"):
            socket.create_connection((address, port), timeout_s).close()
    except TimeoutError:
        return "timeout"
    except ConnectionRefusedError:
        return "refused"
    return "connected"


class Host:
    """West, whose agent permits all faults. The other agents permit none."""

    def __init__(self, world: World) -> None:
        self.world, self.disk = world, mount_disk(ROOT / "disk", "8m")
        config = write_file("agent.toml", 'faults = ["cut", "slow", "load", "disk-full", "kill"]\n')
        self.cluster = Cluster(world, "lan", agent_flags={"west": f"--config {config}"})
        Haproxy(world, "outside", f"listen service\n bind :{SERVICE_PORT}")
        inputs = {
            "cut": ("cut", {"to": NETWORK}),
            "reject": ("cut", {"to": NETWORK, "port": str(SERVICE_PORT), "how": "reject"}),
            "slow": ("slow", {"to": NETWORK, "delay": f"{int(DELAY_S * 1000)}ms"}),
            "load": ("load", {"cpus": "1", "memory": "16Mi"}),
            "disk-full": ("disk-full", {"path": str(self.disk)}),
            "kill": ("kill", {"pid_file": f"{ROOT}/target.pid"}),
            "coordinator": ("cut", {"to": ADDRESS["east"]}),
        }
        params = {"region": {"type": "region", "default": "west"}, "lasts": {"type": "duration", "default": f"{LASTS_S}s"}}
        for name, (kind, values) in inputs.items():
            step = {"name": "fault", "region": "${params.region}", "lasts": "${params.lasts}", "uses": f"fault-{kind}", "with": values}
            self.cluster.apply("Plan", name, params=params, steps=[step])
        self.cluster.apply("Plan", "recovery", steps=[{"name": "nothing", "noop": {}}])

    def drill(self, fault: str, *params: str) -> str:
        if fault == "kill":
            write_file("target.pid", f"{self.world.spawn('target', 'west', 'sleep', 600).pid}\n")
        return wait_for("a drill", lambda: self.cluster.start(fault, "--drill", *(f"--param={param}" for param in params)))

    def inject(self, fault: str, *params: str) -> str:
        """Starts a drill, and returns it when its fault is in place."""
        known = set(ROOT.glob("agent-west/attempts/*/ready"))
        drill = self.drill(fault, *params)
        wait_for(f"the fault of {drill}", lambda: set(ROOT.glob("agent-west/attempts/*/ready")) - known, interval_s=0.03)
        return drill

    def has_effect(self, fault: str) -> bool:
        if fault in ("cut", "slow"):
            spared = any(connect(ADDRESS[region], 7001, DELAY_S * 0.8) == "connected" for region in ("east", "north"))
            return spared and connect(SERVICE, SERVICE_PORT, DELAY_S * 0.8) == "timeout"
        if fault == "reject":
            return connect(SERVICE, SERVICE_PORT, 1) == "refused"
        if fault == "disk-full":
            return shutil.disk_usage(self.disk).free == 0
        if fault == "kill":
            return self.world.processes["target", "west"].wait(PATIENCE_S) == -signal.SIGKILL
        return any(len(os.listdir(f"/proc/{pid}/task")) == 2 for pid in find_processes("act"))

    def is_clean(self) -> bool:
        return (
            not find_processes("act")
            and not run(*inside("west"), "nft", "list", "tables")
            and shutil.disk_usage(self.disk).used == 0
            and not os.listdir(self.disk)
            and connect(SERVICE, SERVICE_PORT, 1) == "connected"
        )

    def result(self, drill: str) -> tuple[str, str]:
        """The status and the reason of the run's step, once the run has ended."""
        wait_for(f"the end of {drill}", lambda: self.cluster.show(drill)["status"] in ("succeeded", "failed"))
        step = wait_for("its step", lambda: self.cluster.show(drill))["steps"][0]
        return step["status"], step.get("reason") or ""


group = Group("faults", ["haproxy"], Host)


@group.trial()
def guards(host: Host) -> None:
    result = host.result(host.cluster.start("cut"))
    assert result[0] == "skipped", ("a real run skips a fault", result)
    result = host.result(host.drill("cut", "region=north"))
    assert "does not permit" in result[1] and host.is_clean(), ("a host that does not permit a fault refuses it", result)
    result = host.result(host.drill("coordinator"))
    assert "never affects" in result[1] and host.is_clean(), ("a fault against a coordinator is refused", result)

    drill = host.inject("slow", "lasts=10m")
    began = time.monotonic()
    answer, took_s = connect(SERVICE, SERVICE_PORT, 5), time.monotonic() - began
    assert answer == "connected" and took_s >= DELAY_S, ("a delayed packet arrives", f"after {took_s:.3f} s")
    host.cluster.retry("run", "start", "recovery")
    result = host.result(drill)
    assert "real run" in result[1] and host.is_clean(), ("a real run ends a fault", result)

    drill = host.inject("cut", "lasts=10m")
    host.cluster.retry("automation", "off", "--reason=a trial")
    result = host.result(drill)
    assert result[0] == "failed" and host.is_clean(), ("`automation off` ends a fault", result)
    host.cluster.retry("automation", "on")

    drill = host.inject("cut", "lasts=10m")
    host.cluster.kill_region("north")
    result = host.result(drill)
    assert "north is silent" in result[1] and host.is_clean(), ("a silent region ends a fault", result)
    for role in ("coordinator", "agent"):
        host.world.spawn(role, "north")
    wait_for("the region to be heard", lambda: host.result(host.drill("reject", "lasts=1ms"))[0] == "succeeded")

    drill, supervisors = host.inject("disk-full"), find_processes("supervise")
    send(supervisors, signal.SIGSTOP)
    wait_for("the fault of a frozen supervisor to end", host.is_clean, LASTS_S + TOLERANCE_S, 0.03)
    send(supervisors, signal.SIGCONT)
    host.result(drill)

    drill, began = host.inject("cut", "lasts=10m"), time.monotonic()
    host.world.kill("agent", "west")
    wait_for("the fault of a dead agent to end", host.is_clean)
    took_s = time.monotonic() - began
    host.world.spawn("agent", "west")
    assert 30 <= took_s < 45, ("a fault ends 30 s after the lease", f"{took_s:.1f} s after the kill, {host.result(drill)}")


def run_round(host: Host, fault: str, victim: str, pause_s: float) -> tuple[float, str]:
    """Returns by how many seconds the fault exceeded its time at most, and the status of its step."""
    leader = host.cluster.members[host.cluster.leader()] if victim == "leader" else None
    drill, began = host.inject(fault), time.monotonic()
    assert host.has_effect(fault), f"the fault of {drill} has no effect"
    time.sleep(pause_s)
    if not find_processes("act"):
        return 0, "over before the kill: " + host.result(drill)[0]
    kills_agent = victim in ("agent", "agent and supervisor", "host")
    if leader:
        host.world.kill(*leader)
    if kills_agent:
        host.world.kill("agent", "west")
    if victim in ("supervisor", "agent and supervisor", "host"):
        send(find_processes("supervise"), signal.SIGKILL)
    if victim in ("process", "host"):
        send(find_processes("act"), signal.SIGKILL)
    # Nothing is started again before the fault is gone.
    wait_for(f"the fault of {drill} to end after the death of the {victim}", host.is_clean, LASTS_S + TOLERANCE_S, 0.03)
    excess_s = time.monotonic() - began - LASTS_S
    if leader:
        host.world.spawn(*leader)
    if kills_agent:
        host.world.spawn("agent", "west")
    return excess_s, host.result(drill)[0]


def leave_nothing(seed: int, host: Host) -> None:
    chance, pairs = random.Random(seed), list(itertools.product(FAULTS, VICTIMS))
    chance.shuffle(pairs)
    results: Counter[tuple[str, str]] = Counter()
    worst_s = 0.0
    for fault, victim in pairs:
        excess_s, status = run_round(host, fault, victim, chance.uniform(0, LASTS_S / 3))
        results[victim, status] += 1
        worst_s = max(worst_s, excess_s)
    for (victim, status), count in sorted(results.items()):
        print(f"{count:4} × {victim}: {status}")
    print(f"{len(pairs)} faults, nothing remained; the longest exceeded its time by {worst_s:.2f} s")


for seed in range(1, 10):
    group.add(f"leave-nothing-{seed}", partial(leave_nothing, seed))

"""Three regions as network namespaces around a router, and the faults that can strike them."""

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterable
from pathlib import Path

ADDRESS = {"east": "10.93.1.2", "west": "10.93.2.2", "north": "10.93.3.2"}
ROOT = Path("/run/world")
# A world lives in memory, and ends with this shell, which also reaps its orphans.
PRIVATE = [
    *"unshare --net --mount --ipc --pid --fork --mount-proc --kill-child sh -ec".split(),
    f'mount -t tmpfs none /run; mount -t tmpfs none /dev/shm; mkdir -m 1777 {ROOT}; "$@"; exit',
    "world",
]


class Failure(Exception):
    """A law is broken, or the world cannot go on."""


def execute(*words: object, check: bool = True) -> str:
    command = list(map(str, words))
    done = subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
    if check and done.returncode:
        raise Failure(f"`{' '.join(command)}` exited with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout.strip()


def holds_within(seconds: float, condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() >= deadline:
            return False
        time.sleep(0.25)
    return True


def wait_for(what: str, condition: Callable[[], object]) -> None:
    if not holds_within(180, condition):
        raise Failure(f"waited three minutes for {what}")


def inside(region: str) -> list[str]:
    return ["nsenter", f"--net=/run/netns/{region}"]


def send(pids: Iterable[int], what: signal.Signals) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, what)


class World:
    """Cuts happen in the router, so that the firewall of each region belongs to the system under test."""

    def __init__(self) -> None:
        if os.getppid() != 1 or not ROOT.is_dir():
            raise Failure("a world needs private namespaces; start it with scripts/failovers")
        self.processes: dict[tuple[str, str], subprocess.Popen[bytes]] = {}
        self.off: set[str] = set()
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        execute("nft", "add table ip router; add chain ip router cuts { type filter hook forward priority 0; }")
        for region, address in ADDRESS.items():
            router = address.removesuffix("2") + "1"
            for line in (
                f"netns add {region}",
                f"link add {region} up type veth peer name eth0 netns {region}",
                f"address add {router}/24 dev {region}",
                f"-n {region} address add {address}/24 dev eth0",
                f"-n {region} link set lo up",
                f"-n {region} link set eth0 up",
                f"-n {region} route add default via {router}",
            ):
                execute("ip", *line.split())

    def spawn(self, role: str, region: str, *words: object) -> None:
        with open(ROOT / f"{role}-{region}.log", "ab") as log:
            # Linux shares the processors among sessions, and each process of PostgreSQL has its own.
            self.processes[role, region] = subprocess.Popen(
                ["setsid", *inside(region), *map(str, words)], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def kill(self, role: str, region: str) -> None:
        process = self.processes.pop((role, region))
        process.kill()
        process.wait()

    def pids(self, region: str) -> list[int]:
        return list(map(int, execute("ip", "netns", "pids", region).split()))

    def freeze(self, region: str, role: str | None = None) -> None:
        send([self.processes[role, region].pid] if role else self.pids(region), signal.SIGSTOP)

    def thaw(self, region: str) -> None:
        send(self.pids(region), signal.SIGCONT)

    def drop(self, source: str | None, destination: str | None) -> None:
        """Drops packets in one direction. `None` stands for every region."""
        ends = [f"{key} {region}" for key, region in (("iifname", source), ("oifname", destination)) if region]
        execute("nft", "add rule ip router cuts", *ends, "drop")

    def cut(self, region: str) -> None:
        self.drop(region, None)
        self.drop(None, region)

    def heal(self) -> None:
        execute("nft", "flush chain ip router cuts")

    def reload_firewall(self, region: str) -> None:
        execute(*inside(region), "nft", "flush ruleset")

    def power_off(self, region: str) -> None:
        self.off.add(region)
        self.cut(region)
        while pids := self.pids(region):
            send(pids, signal.SIGKILL)

    def power_on(self, region: str) -> None:
        self.reload_firewall(region)
        self.heal()
        self.off.remove(region)

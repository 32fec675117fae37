"""Regions as network namespaces around a router, their processes, and the faults that can strike them."""

import ctypes
import os
import signal
import subprocess
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from lab.system import Failure, run, send

REGIONS = ["east", "west", "north"]
# Clients that no fault shall strike are outside.
ADDRESS = {"east": "10.0.1.5", "west": "10.0.2.5", "north": "10.0.3.5", "outside": "10.0.4.5"}
CONNECTED = list(ADDRESS)
# A world has these only after `World.add`.
ADDRESS |= {"east-a": "10.0.5.5", "east-b": "10.0.6.5", "south": "10.0.7.5", "central": "10.0.8.5"}
ADDRESS |= {"west-a": "10.0.9.5", "west-b": "10.0.10.5", "east-c": "10.0.11.5", "west-c": "10.0.12.5"}
ROOT = Path("/run/world")
# First on the path of all processes.
PROGRAMS = ROOT / "bin"
BOOT = 'mount --no-mtab --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"'


def router_of(region: str) -> str:
    """The trial's own address, as a region sees it."""
    return ADDRESS[region].removesuffix("5") + "1"


def inside(region: str) -> list[str]:
    """Words that run a command on the host of a region, with its network and its boot id."""
    return ["nsenter", f"--net=/run/netns/{region}", "unshare", "--mount", "--propagation=slave", "sh", "-c", BOOT, f"{ROOT}/boot-{region}"]


@contextmanager
def entered(region: str) -> Iterator[None]:
    """Sockets that this thread opens meanwhile belong to the region."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net") as own, open(f"/run/netns/{region}") as other:
        if libc.setns(other.fileno(), 0):
            raise Failure(f"cannot enter {region}")
        try:
            yield
        finally:
            libc.setns(own.fileno(), 0)


def write_file(name: str, text: str) -> Path:
    file = ROOT / name
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    return file


def install(name: str, program: Path | str) -> None:
    """Puts a program on the path, or replaces it there. A text is the body of a shell script."""
    link = PROGRAMS / name
    link.unlink(missing_ok=True)
    if isinstance(program, Path):
        link.symlink_to(program)
    else:
        write_file(f"bin/{name}", f"#!/bin/sh\nset -eu\n{program}\n").chmod(0o755)


def mount_disk(folder: Path, size: str) -> Path:
    """Gives a folder a file system of its own, or changes the size of that."""
    options = f"remount,size={size}" if folder.is_mount() else f"size={size}"
    run("mount", "--mkdir", "-t", "tmpfs", "-o", options, "none", folder)
    return folder


class World:
    """The trial itself runs in the router, and reaches every region. Cuts happen there too, so that the firewall of each region belongs to the system under test."""

    def __init__(self) -> None:
        if os.getppid() != 1 or not ROOT.is_dir():
            raise Failure("a world needs private namespaces; start it with `lab.launch`")
        self.processes: dict[tuple[str, str], subprocess.Popen[bytes]] = {}
        self.commands: dict[tuple[str, str], list[str]] = {}
        self.off: set[str] = set()
        self.drops: set[tuple[str | None, str | None]] = set()
        # The logs of a world that fails are always kept.
        self.keeps_logs = False
        # These describe the state, beside the logs.
        self.explanations: list[Callable[[], str]] = []
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        run("ip", "link", "set", "lo", "up")
        run("nft", "add table ip router; add chain ip router cuts { type filter hook forward priority 0; }")
        self.add(*CONNECTED)

    def add(self, *regions: str) -> None:
        for region in dict.fromkeys(regions):
            if not Path(f"/run/netns/{region}").exists():
                self.connect(region)

    def connect(self, region: str) -> None:
        router = router_of(region)
        write_file(f"boot-{region}", f"{uuid.uuid4()}\n")
        run("ip", "-batch", "-", text=f"netns add {region}\nlink add {region} up type veth peer name eth0 netns {region}\naddress add {router}/24 dev {region}\n")
        run("ip", "-n", region, "-batch", "-", text=f"address add {ADDRESS[region]}/24 dev eth0\nlink set lo up\nlink set eth0 up\nroute add 10.0.0.0/16 via {router}\n")

    def spawn(self, role: str, region: str, *words: object) -> subprocess.Popen[bytes]:
        """Starts a process, and logs its output. Without words, it repeats the last command of that role."""
        command = self.commands[role, region] = list(map(str, words)) or self.commands[role, region]
        with open(ROOT / f"{role}-{region}.log", "ab") as log:
            # Linux shares the processors among sessions, and each process of PostgreSQL has its own.
            self.processes[role, region] = subprocess.Popen(
                [*inside(region), *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )
        return self.processes[role, region]

    def kill(self, role: str, region: str) -> None:
        process = self.processes[role, region]
        process.kill()
        process.wait()

    def pids(self, region: str, *roles: str) -> list[int]:
        """The processes with these roles, or else all of the region."""
        return [self.processes[role, region].pid for role in roles] or list(map(int, run("ip", "netns", "pids", region).split()))

    def freeze(self, region: str, *roles: str) -> None:
        send(self.pids(region, *roles), signal.SIGSTOP)

    def thaw(self, region: str) -> None:
        send(self.pids(region), signal.SIGCONT)

    def drop(self, source: str | None, destination: str | None) -> None:
        """Drops packets in one direction. `None` stands for every region."""
        self.drops.add((source, destination))
        self.update_router()

    def cut(self, region: str) -> None:
        self.drops |= {(region, None), (None, region)}
        self.update_router()

    def heal(self, region: str) -> None:
        self.drops = {ends for ends in self.drops if region not in ends}
        self.update_router()

    def update_router(self) -> None:
        rules = ["flush chain ip router cuts"]
        for source, destination in self.drops | {ends for region in self.off for ends in ((region, None), (None, region))}:
            # A delayed packet passes the router twice, so no pass has both of its links.
            matches = [source and f"iifname {source}", destination and (f"ip daddr {ADDRESS[destination]}" if source else f"oifname {destination}")]
            rules.append(f"add rule ip router cuts {' '.join(filter(None, matches))} drop")
        run("nft", "; ".join(rules))

    def block(self, region: str, port: int, sources: str = "iif eth0") -> None:
        """The region's own firewall drops the packets to a port. By default, those of all other hosts."""
        run(*inside(region), "nft", f"table ip blocked {{ chain input {{ type filter hook input priority 0; {sources} tcp dport {port} drop; }}; }}")

    def unblock(self, region: str) -> None:
        run(*inside(region), "nft", "delete table ip blocked", check=False)

    def stall(self, region: str, port: int, copies: Iterable[str]) -> None:
        """The router drops the packets between a port and these regions, until `unstall`."""
        others = f"{{ {', '.join(ADDRESS[copy] for copy in copies)} }}"
        rules = f"iifname {region} tcp sport {port} ip daddr {others} drop; oifname {region} tcp dport {port} ip saddr {others} drop"
        run("nft", f"table ip stalled {{ chain links {{ type filter hook forward priority 0; {rules}; }}; }}")

    def unstall(self) -> None:
        run("nft", "delete table ip stalled", check=False)

    def reload_firewall(self, region: str) -> None:
        run(*inside(region), "nft", "flush ruleset")

    def power_off(self, *regions: str) -> None:
        """No peer gets a reset. Unlike a real host, a region keeps the writes that were not synced."""
        self.off.update(regions)
        self.update_router()
        while pids := [pid for region in regions for pid in self.pids(region)]:
            send(pids, signal.SIGKILL)

    def power_on(self, region: str) -> None:
        """The host has a new boot id, and has forgotten its sockets and its firewall. It starts no process."""
        run("ip", "-batch", "-", text=f"link delete {region}\nnetns delete {region}\n")
        self.connect(region)
        self.off.discard(region)
        self.update_router()


@contextmanager
def frozen(*pids: int) -> Iterator[None]:
    send(pids, signal.SIGSTOP)
    try:
        yield
    finally:
        send(pids, signal.SIGCONT)

"""Gives the links between regions a delay, jitter, loss and a bandwidth. Not every kernel has `netem`, so the router passes their packets through a process."""

import ctypes
import fcntl
import heapq
import itertools
import os
import random
import select
import struct
import time
from collections.abc import Iterable
from functools import cache
from multiprocessing import RawArray
from pathlib import Path

from lab.system import run
from lab.world import ADDRESS

TUNSETIFF = 0x400454CA
IFF_TUN_WITHOUT_HEADER = 0x1001
# A narrow link drops the packets that would wait for longer.
QUEUE_S = 0.25
# The round trips in milliseconds. `east-a` and `east-b` are in east.
OCEANS = {
    ("east", "west"): 70, ("east", "north"): 90, ("north", "west"): 150,
    ("east", "south"): 120, ("south", "west"): 170, ("north", "south"): 200,
    ("central", "east"): 30, ("central", "west"): 50, ("central", "north"): 110, ("central", "south"): 140,
}  # fmt: skip
OCEAN_JITTER_PERCENT = 10


class Link(ctypes.Structure):
    """One direction between two regions. Without `mbit`, it carries any amount."""

    _fields_ = [(name, ctypes.c_double) for name in ("round_trip_ms", "jitter_percent", "loss_percent", "mbit")]


def subnet_of(region: str) -> int:
    return int(ADDRESS[region].split(".")[2])


class Network:
    """Lasts until the world ends."""

    def __init__(self) -> None:
        self.links = RawArray(Link, 256 * 256)
        self.routed: set[tuple[str, str]] = set()
        device = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"delay", IFF_TUN_WITHOUT_HEADER))
        if not os.fork():
            # The sockets of the trial's clients must end when the trial closes them.
            os.closerange(3, device)
            os.closerange(device + 1, 65536)
            self.forward(device)
        for name in ("all", "delay"):
            Path(f"/proc/sys/net/ipv4/conf/{name}/rp_filter").write_text("0")
        run("ip", "-batch", "-", text="link set delay txqueuelen 10000 up\nroute add default dev delay table 7\n")

    def change(self, one: str, other: str, values: dict[str, float]) -> None:
        for source, destination in ((one, other), (other, one)):
            for name, value in values.items():
                setattr(self.links[256 * subnet_of(source) + subnet_of(destination)], name, value)
            if (source, destination) not in self.routed:
                self.routed.add((source, destination))
                run("ip", "rule", "add", "iif", source, "to", ADDRESS[destination], "table", 7)

    def forward(self, device: int) -> None:
        os.nice(-15)
        waiting: list[tuple[float, int, bytes]] = []
        order = itertools.count()
        # By link: until when it is busy, and when its last packet arrives. No packet overtakes another.
        times: dict[int, tuple[float, float]] = {}
        while True:
            if select.select([device], [], [], max(0, waiting[0][0] - time.monotonic()) if waiting else None)[0]:
                packet, now = os.read(device, 65536), time.monotonic()
                key = 256 * packet[14] + packet[18]
                link, (busy, last) = self.links[key], times.get(key, (0, 0))
                if packet[0] >> 4 == 4 and random.uniform(0, 100) >= link.loss_percent and busy < now + QUEUE_S:
                    sent = max(now, busy) + len(packet) * 8e-6 / link.mbit if link.mbit else now
                    due = max(last, sent + link.round_trip_ms / 2000 * (1 + random.uniform(0, link.jitter_percent / 100)))
                    times[key] = (sent, due)
                    heapq.heappush(waiting, (due, next(order), packet))
            while waiting and waiting[0][0] <= time.monotonic():
                os.write(device, heapq.heappop(waiting)[2])


@cache
def network() -> Network:
    return Network()


def change_links(pairs: Iterable[tuple[str, str]], **values: float) -> None:
    """Sets these fields of `Link` in both directions."""
    for one, other in pairs:
        network().change(one, other, values)


def add_oceans(regions: Iterable[str], loss_percent: float = 0) -> None:
    for pair in itertools.combinations(regions, 2):
        one, other = sorted(region.split("-")[0] for region in pair)
        if one != other:
            change_links([pair], round_trip_ms=OCEANS[one, other], jitter_percent=OCEAN_JITTER_PERCENT, loss_percent=loss_percent)

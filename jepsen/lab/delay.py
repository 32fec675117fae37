"""Delays all packets between regions. Not every kernel has `netem`, so the router passes them through a process."""

import fcntl
import os
import select
import struct
import time
from collections import deque
from pathlib import Path

from lab.system import run
from lab.world import REGIONS

TUNSETIFF = 0x400454CA
IFF_TUN_WITHOUT_HEADER = 0x1001


def delay_packets(one_way_ms: float) -> None:
    """Lasts until the world ends. `World.cut` still works, but a drop between two named regions does not."""
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"delay", IFF_TUN_WITHOUT_HEADER))
    if not os.fork():
        forward(device, one_way_ms / 1000)
    for name in ("all", "delay"):
        Path(f"/proc/sys/net/ipv4/conf/{name}/rp_filter").write_text("0")
    rules = "".join(f"rule add iif {region} table 7\n" for region in REGIONS)
    run("ip", "-batch", "-", text=f"link set delay txqueuelen 10000 up\nroute add default dev delay table 7\n{rules}")


def forward(device: int, delay_s: float) -> None:
    os.nice(-10)
    waiting: deque[tuple[float, bytes]] = deque()
    while True:
        if select.select([device], [], [], max(0, waiting[0][0] - time.monotonic()) if waiting else None)[0]:
            waiting.append((time.monotonic() + delay_s, os.read(device, 65536)))
        while waiting and waiting[0][0] <= time.monotonic():
            os.write(device, waiting.popleft()[1])

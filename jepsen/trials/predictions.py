"""Scores the memory rule on ten invented days, and lets it reroute traffic from a leaking process."""

import random
import sys
import time
from pathlib import Path
from statistics import linear_regression

from lab.cluster import Cluster
from lab.servers import Haproxy, request, start_alerting, start_monitor
from lab.system import EXAMPLES, PROJECT, edit, run, wait_for
from lab.world import ADDRESS, ROOT, write_file
from trials.trial import Group

RULES = (PROJECT / "cluster/monitoring/foresight.yaml").read_text()
TRIGGER = EXAMPLES / "predictions/fails-soon.trigger.yaml"
DAY = 1440
# The minute of each outage, and the minutes of the leak before it.
OUTAGES = {DAY + 700: 100, 3 * DAY + 900: 150, 5 * DAY + 600: 0, 6 * DAY + 1200: 200, 8 * DAY + 800: 120}

group = Group("predictions", ["prometheus"], Cluster)


def free_percent(minute: int) -> float:
    leak = sum(70 * (1 - (end - minute) / length) for end, length in OUTAGES.items() if end - length < minute <= end)
    nightly_job = minute % DAY - 120 if 120 <= minute % DAY < 160 else 0
    return 70 - leak - nightly_job + random.Random(minute).random()


def count(free: list[float], level: float) -> tuple[list[int | None], int]:
    """The warning time of each outage and the false alarms, found without Prometheus and Baton."""
    alerts: list[int] = []
    streak = 0
    for minute in range(30, len(free)):
        slope, now = linear_regression([age - 0.5 for age in range(-29, 1)], free[minute - 29 : minute + 1])
        streak = streak + 1 if now + 60 * slope < 0 and free[minute] / 100 < level else 0
        if streak == 6 and (not alerts or minute - alerts[-1] >= 60):
            alerts.append(minute)
    warned = [max(((end - at) * 60_000 for at in alerts if 0 < end - at <= 120), default=None) for end in OUTAGES]
    return warned, sum(not any(0 < end - at <= 120 for end in OUTAGES) for at in alerts)


@group.trial(needs=("promtool",))
def score_the_past(cluster: Cluster) -> None:
    start, free = (int(time.time()) // 60 - 11 * DAY) * 60, [free_percent(minute) for minute in range(10 * DAY)]
    # Samples lie between evaluations, because versions of Prometheus differ at the edge of a range.
    lines = [
        f'node_memory_Mem{name}_bytes{{region="east"}} {value} {start + 60 * minute - 30}\n'
        for name, values in (("Available", free), ("Total", [100.0] * len(free)))
        for minute, value in enumerate(values)
    ]
    samples = write_file("samples", "".join(lines) + "# EOF\n")
    run("promtool", "tsdb", "create-blocks-from", "openmetrics", "--max-block-duration=200h", samples, ROOT / "past")
    url = start_monitor(cluster.world, "prometheus", {}, "--storage.tsdb.path=past")
    outages = write_file("outages.csv", "".join(f"{start + 60 * minute},east\n" for minute in OUTAGES))
    for title, level in (("trend and level", 0.2), ("trend alone", 2)):
        rules = write_file("rules.yaml", RULES.replace("< 0.2\n", f"< {level}\n"))
        test = ("trigger", "test", TRIGGER, "--prometheus", url, "--rules", rules, "--outages", outages)
        score = cluster.json(*test)["score"]
        assert ([one["warned_ms"] for one in score["outages"]], score["false_alarms"]) == count(free, level), (score, count(free, level))
        print(f"{title}:\n{cluster.baton(*test)}\n")


@group.trial(needs=("prometheus-alertmanager", "haproxy"))
def reroute_live(cluster: Cluster) -> None:
    world = cluster.world
    leaking, _ = (world.spawn("shop", side, sys.executable, Path(__file__).with_name("leaking_shop.py"), side) for side in ("east", "west"))
    # Without health checks, only Baton can move the traffic.
    servers = "".join(f" server {side} {ADDRESS[side]}:80\n" for side in ("east", "west"))
    balancer = Haproxy(world, "north", f"listen shop\n mode http\n bind :80\n{servers}")
    cluster.register("Plan", edit((EXAMPLES / "predictions/reroute.yaml").read_text(), {"/run/haproxy/admin.sock": str(balancer.socket)}))
    cluster.baton("trigger", "register", TRIGGER)
    in_seconds = edit(RULES, {"[30m], 3600": "[30s], 60", ": 5m": ": 5s", ": 1m": ": 1s"})
    start_alerting(world, cluster.servers, write_file("rules.yaml", in_seconds), "shop", {"east": 80})
    wait_for("both regions", lambda: {request("north", 80) for _ in range(8)} == {"east", "west"})
    request("east", 80, "leak")
    last_answer, requests = {}, 0
    while leaking.poll() is None:
        last_answer[request("north", 80)], requests = time.monotonic(), requests + 1
        time.sleep(0.1)
    ahead = time.monotonic() - last_answer["east"]
    assert ahead > 2 and {request("north", 80) for _ in range(8)} == {"west"}, ahead
    score = cluster.json("trigger", "test", TRIGGER)["score"]
    assert (score["alerts_with_runs"], score["false_alarms"], score["outages"]) == (1, 0, []), score
    print(f"live: east got its last request {ahead:.0f} s before it died; all {requests} requests were answered")

"""Follows `cluster/docs/plans/own-failover.md` with real etcd and Patroni, beside a client of its own."""

import itertools
import json
import re
import threading
import time
import urllib.request
from contextlib import suppress
from pathlib import Path

from lab import postgres
from lab.cluster import Cluster
from lab.postgres import Postgres
from lab.servers import request, start_etcd, start_patroni
from lab.system import PROJECT, Json, edit, wait_for
from lab.world import ADDRESS, REGIONS, ROOT, World, install, write_file
from trials.trial import Group

PAGE = (PROJECT / "cluster/docs/plans/own-failover.md").read_text()
PLAN, ETCD, PATRONI = re.findall(r"(?ms)^```yaml\n(.*?)^```", PAGE)
ETCD_LEADER, PATRONI_LEADER = re.findall(r"(?ms)^```text\n#!/bin/sh\n(.*?)^```", PAGE)
PID_FILE = Path("/run/baton-drill.pid")
MAX_GAP_ERROR_S = 0.3


class Site:
    def __init__(self, world: World) -> None:
        self.world = world
        for region in REGIONS:
            start_etcd(world, region, REGIONS)
        self.cluster = Cluster(world, "regional", agent_flags=dict.fromkeys(REGIONS, "--faults freeze"))
        install("systemctl", f'cat "{ROOT}/$5-$BATON_REGION.pid"')
        install("etcd-leader", ETCD_LEADER)
        install("patroni-leader", PATRONI_LEADER)
        self.cluster.register("Plan", PLAN)
        wait_for("etcd", lambda: all(request(region, 2379, "health") for region in REGIONS))

    def drill(self, text: str) -> Json:
        for (unit, region), process in self.world.processes.items():
            write_file(f"{unit}-{region}.pid", f"{process.pid}\n")
        self.cluster.baton("apply", "-", text=text)
        name = re.findall(r"name: ([\w-]+)", text)[0]
        print(self.cluster.baton("drill", "run", name, "--yes", check=False))
        return dict(json.loads(self.cluster.baton("drill", "report", name, "-o", "json", check=False)))


group = Group("own-failover", ["etcd", "etcdctl", "curl", "jq"], Site)


def keep_putting(answers: list[float]) -> None:
    """Sends a request to each member every 50 ms, whether earlier ones hang or not."""

    def put(region: str) -> None:
        with suppress(OSError):
            urllib.request.urlopen(f"http://{ADDRESS[region]}:2379/v3/kv/put", b'{"key": "YQ=="}', timeout=1).close()
            answers.append(time.monotonic())

    for region in itertools.cycle(REGIONS):
        threading.Thread(target=put, args=(region,), daemon=True).start()
        time.sleep(0.05 / len(REGIONS))


def find_leader() -> str:
    answers = {region: json.loads(request(region, 2379, "v3/maintenance/status", {})) for region in REGIONS}
    (leader,) = (region for region, status in answers.items() if status["leader"] == status["header"]["member_id"])
    return leader


@group.trial()
def etcd(site: Site) -> None:
    answers: list[float] = []
    threading.Thread(target=keep_putting, args=(answers,), daemon=True).start()
    for _ in range(3):
        leader = find_leader()
        answers.clear()
        report = site.drill(ETCD)
        gap_s = max(later - earlier for earlier, later in itertools.pairwise(sorted(answers)))
        print(f"the client's gap is {gap_s:.2f} s, and the drill's {report['canary']['gap_ms'] / 1000:.2f} s")
        assert report["verdict"] == "passed" and report["canary"]["missing"] == 0, report
        assert gap_s > 0.5 and abs(report["canary"]["gap_ms"] / 1000 - gap_s) <= MAX_GAP_ERROR_S
        assert int(PID_FILE.read_text()) == site.world.processes["etcd", leader].pid and find_leader() != leader


@group.trial()
def member_down(site: Site) -> None:
    leader = find_leader()
    site.world.kill("etcd", next(region for region in REGIONS if region != leader))
    report = site.drill(ETCD)
    assert report["verdict"] == "inconclusive" and "steady" in report["reason"] and not PID_FILE.exists(), report


@group.trial()
def no_election(site: Site) -> None:
    """The fault hits a follower, so clients notice nothing."""
    leader = find_leader()
    follower = next(region for region in REGIONS if region != leader)
    install("systemctl", f'cat "{ROOT}/etcd-{follower}.pid"')
    report = site.drill(edit(ETCD, {"within: 15s": "within: 6s"}))
    assert report["verdict"] == "failed" and "/election" in report["reason"], report


@group.trial(needs=("patroni", *postgres.NEEDS))
def patroni(site: Site) -> None:
    east, west = Postgres("east"), Postgres("west")
    shared = {"ttl": 20, "loop_wait": 2, "retry_timeout": 3, "postgresql": {"use_pg_rewind": True}}
    for server, role in ((east, "primary"), (west, "replica")):
        start_patroni(site.world, server, REGIONS, shared, {"parameters": {"unix_socket_directories": "", "shared_buffers": "32MB"}})
        wait_for(f"the {role}", lambda: request(server.region, 8008, role))
    east.sql(re.findall(r"(?ms)^```sql\n(.*?)^```", PAGE)[0])
    short = site.drill(edit(PATRONI, {"within: 1m": "within: 4s"}))
    assert short["verdict"] == "failed" and "/election" in short["reason"], short
    long = site.drill(PATRONI)
    assert long["verdict"] == "failed" and long["canary"]["overlap_ms"] > 0 and long["canary"]["missing"] > 0, long

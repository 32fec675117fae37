"""Real sentinels and the agents get the same requests, and see the same move and the same failover. Both records are in the logs."""

import json
import re
from socket import create_connection
from typing import Any, BinaryIO

from lab import redis
from lab.cluster import Cluster
from lab.redis import Redis
from lab.system import Failure, wait_for
from lab.world import ADDRESS, REGIONS, ROOT, World, write_file

PORT = 26379
REQUESTS = [
    "PING",
    'ping "a b"',
    "ROLE",
    "HELLO",
    "HELLO 4",
    "CLIENT SETNAME shop",
    "SENTINEL myid",
    "SENTINEL masters",
    *(f"SENTINEL {question} {name}" for question in ("get-master-addr-by-name", "master", "replicas", "slaves", "sentinels", "ckquorum") for name in ("cache", "other")),
    "SUBSCRIBE +switch-master",
    "PSUBSCRIBE [-+]sdown",
    "UNSUBSCRIBE",
    "GET key",
    'PING "a',
]
# Only the presence of these fields is compared. They are measurements, settings, and names of processes.
FREE = re.compile(r"link-.*|last-.*|.*-time|.*-epoch|down-after-milliseconds|info-refresh|failover-timeout|parallel-syncs|slave-repl-offset|voted-leader|runid|version|id")
# The other events tell the steps of a sentinel's own election and failover.
CHANNELS = {"+switch-master", "+slave", "+sdown", "-sdown", "+odown"}


def read_reply(answers: BinaryIO) -> Any:
    """A reply with its types. Of a status or an error, only the first word counts."""
    line = answers.readline().decode().strip()
    kind, rest = line[:1], line[1:]
    if not line:
        raise Failure("the sentinel has hung up")
    if kind in "+-:_" or rest == "-1":
        return line.split()[0]
    if kind == "$":
        return re.sub("^[0-9a-f]{40}$", "ID", answers.read(int(rest) + 2).decode()[:-2])
    items = [read_reply(answers) for _ in range(int(rest) * (2 if kind == "%" else 1))]
    if items[:1] in (["name"], ["server"]):
        return {"type": kind} | {name: "" if FREE.fullmatch(name) else value for name, value in zip(items[::2], items[1::2], strict=True)}
    return [kind, *(sorted(items, key=lambda one: str(one.get("ip"))) if all(isinstance(one, dict) for one in items) else items)]


def ask(request: str, protocol: int = 2) -> Any:
    with create_connection((ADDRESS["north"], PORT), 5) as line, line.makefile("rb") as answers:
        line.sendall(f"HELLO {protocol}\r\n{request}\r\n".encode())
        return [read_reply(answers), read_reply(answers)][1]


def is_whole(primary: Redis) -> bool:
    others = [*ask("SENTINEL replicas cache")[1:], *ask("SENTINEL sentinels cache")[1:]]
    states = [(one["flags"], one.get("master-link-status"), one.get("master-host")) for one in others if isinstance(one, dict)]
    return states == [("slave", "ok", primary.host), *[("sentinel", None, None)] * 2]


class Record:
    """What the sentinel in north answers and publishes."""

    def __init__(self, world: World, name: str, primary: Redis) -> None:
        wait_for(f"a whole service at the {name}", lambda: is_whole(primary))
        self.name, self.log, self.read = name, ROOT / f"events-of-{name}-north.log", 0
        self.replies = {f"{request} in RESP{protocol}": ask(request, protocol) for request in REQUESTS for protocol in (2, 3)}
        self.events: dict[str, set[str]] = {}
        write_file(f"replies-of-{name}.log", json.dumps(self.replies, indent=1))
        world.spawn(f"events-of-{name}", "north", redis.BIN / f"{redis.BRAND}-cli", "--csv", "-p", PORT, "PSUBSCRIBE", "*")
        wait_for("a subscription", lambda: "psubscribe" in self.log.read_text())

    def heard(self) -> list[str]:
        found = re.findall(r'^"pmessage","\*","(.*)","(.*?)(?: #quorum .*)?"$', self.log.read_text(), re.MULTILINE)
        return [f"{channel} {re.sub('[0-9a-f]{40}', 'ID', message)}" for channel, message in found if channel in CHANNELS][self.read :]

    def note(self, phase: str, *awaited: str) -> None:
        """The phase ends when each of these texts has begun an event."""
        wait_for(f"{awaited} from the {self.name}", lambda: all(any(event.startswith(text) for event in self.heard()) for text in awaited))
        events = self.heard()
        self.events[phase], self.read = set(events), self.read + len(events)
        print(f"{self.name}, {phase}:", *events, sep="\n  ")


def record_sentinels(world: World, east: Redis, west: Redis) -> Record:
    for region in REGIONS:
        settings = f"port {PORT}\nprotected-mode no\nsentinel monitor cache {west.host} {west.port} 2\nsentinel down-after-milliseconds cache 3000\nsentinel failover-timeout cache 10000\n"
        world.spawn("sentinel", region, redis.NEEDS[0], write_file(f"sentinel-{region}.conf", settings), "--sentinel")
    record = Record(world, "sentinels", west)
    wait_for("a move", lambda: ask("SENTINEL failover cache") == "+OK")
    wait_for("a whole service", lambda: is_whole(east))
    record.note("move", "+switch-master", "+slave")
    world.power_off("east")
    record.note("failover", "+switch-master", "+sdown slave", "+sdown sentinel")
    world.power_on("east")
    east.by_hand("start")
    world.spawn("sentinel", "east")
    wait_for("a whole service", lambda: is_whole(west))
    record.note("return", "-sdown slave", "-sdown sentinel")
    for region in REGIONS:
        world.kill("sentinel", region)
    return record


def record_agents(world: World, east: Redis, west: Redis) -> Record:
    cluster = Cluster(world, "regional", agent_flags=dict.fromkeys(REGIONS, f"--sentinel 0.0.0.0:{PORT}"))
    for server in (east, west):
        cluster.start_keeper(server.region, "")
    cluster.apply("Service", "cache", **east.service([east, west]))
    cluster.retry("status", "--strict")
    cluster.lead_from("north")
    record = Record(world, "agents", west)
    cluster.baton("service", "move", "cache", "--to", "east", "--wait")
    cluster.retry("status", "--strict")
    wait_for("a whole service", lambda: is_whole(east))
    record.note("move", "+switch-master", "+slave")
    world.power_off("east")
    record.note("failover", "+switch-master", "+sdown slave", "+sdown sentinel")
    world.power_on("east")
    for role in ("coordinator", "keeper", "agent"):
        world.spawn(role, "east")
    record.note("return", "-sdown slave", "-sdown sentinel")
    return record


def compare(world: World) -> None:
    east, west = Redis("east"), Redis("west")
    west.begin(None)
    east.begin(west)
    real, own = record_sentinels(world, east, west), record_agents(world, east, west)
    differences = {request: (reply, own.replies[request]) for request, reply in real.replies.items() if reply != own.replies[request]}
    assert not differences, differences
    # In a move, Baton closes the old primary before it opens the new one, and the agents tell that.
    own.events["move"] = {event for event in own.events["move"] if "down" not in event.split()[0]}
    # A copy takes no readers while it is promoted.
    own.events["failover"] = {event for event in own.events["failover"] if not event.startswith(f"+sdown slave {west.host}")}
    # Whether a silent sentinel is named with the old primary, the new one or both depends on the timing.
    told = [{phase: {re.sub("(sentinel .*) @.*", r"\1", event) for event in events} for phase, events in one.events.items()} for one in (real, own)]
    assert told[0] == told[1], told

"""Real clients of Sentinel ask the agents. The first agent in their settings is on the host that fails."""

import json
import sys
from collections.abc import Mapping, Sequence

from lab import redis
from lab.certificates import AUTHORITY, issue
from lab.cluster import Cluster
from lab.redis import Redis
from lab.system import run, wait_for
from lab.world import ADDRESS, REGIONS, ROOT, World, inside, write_file
from trials.sentinel_comparison import compare
from trials.trial import Group, Suite

IOREDIS = "/opt/ioredis/node_modules/ioredis"
PYTHON = """
import json, sys, time, redis
hosts, password, authority = json.loads(sys.argv[1])
login = {"password": password, "ssl": True, "ssl_ca_certs": authority} if password else {}
sentinels = redis.Sentinel([(host, 26379) for host in hosts], min_other_sentinels=1, socket_timeout=2, sentinel_kwargs={"socket_timeout": 1, **login})
primary = sentinels.master_for("My_Master")
while not time.sleep(0.1):
    try:
        primary.incr("python")
        primary.set("replicas", str(sentinels.discover_slaves("My_Master")))
    except redis.RedisError as error:
        print(repr(error), flush=True)
"""
NODE = """
const [hosts, password, authority] = JSON.parse(process.argv[1]);
const login = password ? {sentinelPassword: password, sentinelTLS: {ca: require("fs").readFileSync(authority)}} : {};
const sentinels = hosts.map(host => ({host, port: 26379}));
const primary = new Redis({sentinels, name: "My_Master", failoverDetector: true, connectTimeout: 1000, sentinelCommandTimeout: 1000, socketTimeout: 2000, ...login});
setInterval(() => primary.incr("node").catch(error => console.log(error.message)), 100);
"""
NODE_REDIS = "/opt/node-redis/node_modules"
NODE_REDIS_CLIENT = """
const [library, key, hosts] = process.argv.slice(1);
const primary = require(library).createSentinel({name: "cache", sentinelRootNodes: hosts.split(",").map(host => ({host, port: 26379}))});
primary.on("error", error => console.log(String(error)));
primary.connect().then(() => setInterval(() => primary.incr(key).catch(error => console.log(String(error))), 200));
"""
RUBY = """
key, hosts = ARGV
primary = Redis.new(url: "redis://cache", role: :master, timeout: 1, sentinels: hosts.split(",").map { |host| {host: host, port: 26379} })
loop do
  sleep 0.2
  primary.incr(key)
rescue Redis::BaseError => error
  warn error.inspect
end
"""
# Each gets the key that it counts up, and the hosts of the sentinels.
LIBRARIES = {
    "node-redis-5": ["node", "-e", NODE_REDIS_CLIENT, f"{NODE_REDIS}/redis-5"],
    "node-redis-6": ["node", "-e", NODE_REDIS_CLIENT, f"{NODE_REDIS}/redis"],
    "redis-rb": ["ruby", "-rredis", "-e", RUBY],
}

group = Group("sentinel", [*redis.NEEDS, "node", f"{IOREDIS}/package.json"], lambda world: world)


def follow(world: World, password: str) -> None:
    def flags(region: str) -> str:
        certificate, key = issue(ROOT / f"sentinel-{region}", ADDRESS[region])
        secured = f"--sentinel-password file:{write_file('password', password)} --sentinel-cert {certificate} --sentinel-key {key}"
        return f"--sentinel 0.0.0.0:26379 --sentinel-names My_Master=cache {secured if password else ''}"

    def await_clients(primary: Redis) -> None:
        wait_for(f"a primary in {primary.region}", lambda: primary.ask("DEL", "python", "node"))
        wait_for(f"both clients in {primary.region}", lambda: primary.ask("EXISTS", "python", "node") == "2")

    def named_by(region: str) -> list[str]:
        return run(*inside(region), *console, "SENTINEL", "get-master-addr-by-name", "cache").split()[:1]

    login = ["--tls", "--cacert", AUTHORITY, "--pass", password] * bool(password)
    console = [redis.BIN / f"{redis.BRAND}-cli", "-e", "-p", 26379, *login]
    cluster, east, west = Cluster(world, "regional", agent_flags={region: flags(region) for region in REGIONS}), Redis("east"), Redis("west")
    for server, primary in ((west, None), (east, west)):
        server.begin(primary)
        cluster.start_keeper(server.region, "")
    cluster.apply("Service", "cache", **east.service([east, west], False))
    cluster.retry("status", "--strict")
    settings = json.dumps([[ADDRESS[region] for region in REGIONS], password, str(AUTHORITY)])
    world.spawn("python", "outside", sys.executable, "-Ic", PYTHON, settings)
    world.spawn("node", "outside", "node", "-e", f'const Redis = require("{IOREDIS}");{NODE}', settings)
    await_clients(west)
    wait_for("a replica for readers", lambda: east.host in west.ask("GET", "replicas"))
    world.spawn("subscriber", "north", *console, "SUBSCRIBE", "+switch-master")
    news = ROOT / "subscriber-north.log"
    wait_for("a subscription", lambda: "+switch-master" in news.read_text())
    # An agent must not go on believing a leader that is cut off together with it.
    cluster.lead_from("east")
    cluster.baton("service", "move", "cache", "--to", "east", "--wait")
    await_clients(east)
    wait_for("the news of the move", lambda: f"My_Master {west.host} 6379 {east.host} 6379" in news.read_text())
    cluster.retry("status", "--strict")

    for other in REGIONS[1:]:
        world.drop("east", other)
        world.drop(other, "east")
    await_clients(west)
    wait_for("an agent that names no closed server", lambda: not named_by("east"))
    world.kill("coordinator", "north")
    world.kill("agent", "north")
    world.spawn("agent", "north")
    wait_for("an answer without a leader", lambda: named_by("north") == [west.host])


def outlast(world: World, libraries: Mapping[str, Sequence[str]]) -> None:
    """The clients have north as their first sentinel. That agent restarts, and in the end it knows no primary."""

    def await_clients(primary: Redis) -> None:
        wait_for(f"a primary in {primary.region}", lambda: primary.ask("DEL", *libraries))
        for name in libraries:
            wait_for(f"{name} in {primary.region}", lambda: primary.ask("EXISTS", name) == "1")

    def move(target: Redis) -> None:
        cluster.baton("service", "move", "cache", "--to", target.region, "--wait")
        await_clients(target)

    cluster, east, west = Cluster(world, "regional", agent_flags=dict.fromkeys(REGIONS, "--sentinel 0.0.0.0:26379")), Redis("east"), Redis("west")
    for server, primary in ((west, None), (east, west)):
        server.begin(primary)
        cluster.start_keeper(server.region, "")
    cluster.apply("Service", "cache", **east.service([east, west]))
    cluster.retry("status", "--strict")
    for name, command in libraries.items():
        world.spawn(name, "outside", *command, name, ",".join(ADDRESS[region] for region in reversed(REGIONS)))
    await_clients(west)
    world.kill("agent", "north")
    await_clients(west)
    world.spawn("agent", "north")
    cluster.retry("status", "--strict")
    move(east)
    cluster.retry("status", "--strict")
    world.power_off("east")
    await_clients(west)
    world.power_on("east")
    for role in ("coordinator", "keeper", "agent"):
        world.spawn(role, "east")
    cluster.retry("status", "--strict")
    cluster.lead_from("west")
    for other in REGIONS[:2]:
        world.drop("north", other)
        world.drop(other, "north")
    wait_for("an agent that sends clients on", lambda: "LOADING" in run(*inside("north"), redis.BIN / f"{redis.BRAND}-cli", "-p", 26379, "PING"))
    move(east)


group.add("comparison", compare)
group.add("libraries", lambda world: outlast(world, LIBRARIES), needs=("ruby", f"{NODE_REDIS}/redis/package.json", f"{NODE_REDIS}/redis-5/package.json"))
group.add("plain", lambda world: follow(world, ""))
group.add("secured", lambda world: follow(world, "sesame"), suite=Suite.CI)

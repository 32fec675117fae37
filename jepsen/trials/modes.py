"""A team changes `failover`, and stops Baton. Neither may interrupt a client, whatever dies meanwhile."""

import json
import signal
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from failovers.pair import Baton
from lab import postgres, redis
from lab.postgres import Postgres
from lab.redis import Redis
from lab.system import attempt, run, wait_for
from lab.world import ROOT, World, inside, write_file
from trials.trial import Group, Suite
from trials.watch import await_serving, report

group: Group[Baton[Any]] = Group("modes", [], lambda world, kind, is_synchronous=False: Baton(kind, world, is_synchronous=is_synchronous))
KINDS = {"postgres": (Postgres, tuple(postgres.NEEDS)), "redis": (Redis, tuple(redis.NEEDS))}


def apply(pair: Baton[Any], mode: str) -> None:
    servers = list(pair.databases.values())
    spec = servers[0].service(servers, pair.is_synchronous) | {"failover": mode}
    file = json.dumps({"apiVersion": "baton/v1", "kind": "Service", "metadata": {"name": "shop"}, "spec": spec})
    wait_for(f"the file with {mode}", lambda: pair.cluster.baton("apply", "-", text=file))


def await_mode(pair: Baton[Any], mode: str) -> None:
    wait_for(f"the mode {mode}", lambda: pair.cluster.json("service", "show", "shop")["failover"] == mode)
    await_serving(pair.cluster)
    for side in pair.databases:
        wait_for(f"the firewall in {side}", lambda: bool(run(*inside(side), "nft", "list", "tables")) == (mode != "watch"))


def there_and_back(pair: Baton[Any]) -> None:
    errors = len(pair.client.errors)
    for mode in ("watch", "ask", "automatic", "ask", "watch", "automatic"):
        apply(pair, mode)
        await_mode(pair, mode)
    assert len(pair.client.errors) == errors, pair.client.errors
    assert report(pair.cluster)["until"] and not report(pair.cluster)["episodes"]
    pair.world.power_off("east")
    wait_for("a failover", lambda: pair.client.side() == "west")


def cut_power(region: str, pair: Baton[Any]) -> None:
    """The unit of a server has its boot guard only while its keeper is enrolled."""
    pair.world.power_off(region)
    pair.boot(region)
    pair.databases[region].launch()


def interrupt(mode: str, fault: Callable[[Baton[Any]], object], delay_s: float, pair: Baton[Any]) -> None:
    if mode != "watch":
        apply(pair, "watch")
        await_mode(pair, "watch")
    since = time.monotonic()
    apply(pair, mode)
    time.sleep(delay_s)
    fault(pair)
    await_mode(pair, mode)
    wait_for("the clients", pair.is_joined)
    assert not pair.late_writes("east", since) and not pair.lost_writes()


FAULTS: dict[str, Callable[[Baton[Any]], object]] = {"leader": lambda pair: pair.cluster.replace_leader(), "east": partial(cut_power, "east"), "west": partial(cut_power, "west")}
for name, (kind, needs) in KINDS.items():
    group.add(f"{name}-there-and-back", there_and_back, kind, suite=Suite.CI if kind is Redis else Suite.SOAK, needs=needs)
for direction, goal in (("down", "watch"), ("up", "automatic")):
    for victim, strike in FAULTS.items():
        for moment, delay in (("at-once", 0.0), ("later", 1.5)):
            group.add(f"{direction}-{victim}-{moment}", partial(interrupt, goal, strike, delay), Postgres, needs=tuple(postgres.NEEDS))


@group.trial(Postgres, needs=tuple(postgres.NEEDS))
def old_primary_returns(pair: Baton[Any]) -> None:
    """Its keeper has missed the change of mode, and its server starts as a primary."""
    since = time.monotonic()
    pair.world.power_off("east")
    wait_for("a failover", lambda: pair.client.side() == "west")
    pair.cluster.retry("service", "set", "shop", "east", "inactive", "--reason", "off")
    apply(pair, "watch")
    wait_for("the mode", lambda: pair.cluster.json("service", "show", "shop")["failover"] == "watch")
    pair.world.power_on("east")
    for role in ("coordinator", "keeper", "agent"):
        pair.start(role, "east")
    wait_for("a stopped server", lambda: any(side["role"] == "stopped" for side in pair.cluster.json("service", "show", "shop")["sides"]))
    pair.client.await_writes(100)
    pair.start("database", "east")
    pair.cluster.await_problem("shop", "has two primaries")
    apply(pair, "automatic")
    wait_for("two answers", lambda: {side["role"] for side in pair.cluster.json("service", "show", "shop")["sides"]} == {"primary"})
    assert "has two primaries" in attempt(*pair.cluster.command, "service", "delete", "shop").stderr
    pair.client.await_writes(100)
    assert not pair.late_writes("east", since)


@group.trial(Redis, needs=tuple(redis.NEEDS))
def repeated_apply(pair: Baton[Any]) -> None:
    """A second `apply` must not skip the server whose agent is away."""
    pair.kill("agent", "east")
    apply(pair, "watch")
    pair.cluster.await_problem("shop", "apply the file again")
    apply(pair, "watch")
    pair.start("agent", "east")
    await_mode(pair, "watch")
    pair.databases["east"].by_hand("stop")
    pair.databases["east"].launch()
    pair.client.await_writes(100)


@group.trial(Postgres, True, needs=tuple(postgres.NEEDS))
def synchronous_without_replica(pair: Baton[Any]) -> None:
    """The primary still lists the dead replica when Baton restores its settings."""
    pair.world.power_off("west")
    wait_for("commits without a replica", lambda: not pair.databases["east"].sql("SHOW synchronous_standby_names"))
    apply(pair, "watch")
    pair.cluster.retry("service", "set", "shop", "west", "inactive", "--reason", "off")
    wait_for("the mode", lambda: pair.cluster.json("service", "show", "shop")["failover"] == "watch")
    pair.client.await_writes(100)


def end_process(world: World, role: str, region: str, how: signal.Signals) -> None:
    process = world.processes[role, region]
    process.send_signal(how)
    process.wait()


def lease(pair: Baton[Any]) -> Any:
    return pair.cluster.json("service", "show", "shop")["lease"]


@group.trial(Redis, suite=Suite.CI, needs=tuple(redis.NEEDS))
def stopped_keeper(pair: Baton[Any]) -> None:
    world, errors = pair.world, len(pair.client.errors)
    end_process(world, "keeper", "east", signal.SIGTERM)
    assert not lease(pair)["lasts_ms"]
    pair.cluster.await_problem("shop", "so a failover needs a person")
    wait_for("a page", pair.has_paged)
    pair.start("keeper", "east")
    await_serving(pair.cluster)

    permit = lease(pair)["permit"]
    end_process(world, "keeper", "east", signal.SIGHUP)
    pair.start("keeper", "east")
    assert lease(pair)["permit"] == permit and len(pair.client.errors) == errors, pair.client.errors

    for region in pair.layout.coordinators:
        world.kill("coordinator", region)
    end_process(world, "keeper", "east", signal.SIGTERM)
    assert "the ports [6379] are fenced in" in (ROOT / "keeper-east.log").read_text()


@group.trial(Redis, needs=tuple(redis.NEEDS))
def stopped_baton(pair: Baton[Any]) -> None:
    """All processes of Baton are stopped together, on one host after another."""
    errors = len(pair.client.errors)
    for region in ("east", "west", "north"):
        processes = [pair.world.processes[role, region] for role in pair.roles(region) if role != "database"]
        for process in processes:
            process.terminate()
        for process in processes:
            process.wait()
    pair.client.await_writes(100)
    assert len(pair.client.errors) == errors, pair.client.errors


@group.trial(redis.SecuredRedis, suite=Suite.CI, needs=tuple(redis.NEEDS))
def support_bundle(pair: Baton[Any]) -> None:
    pair.switch_over()
    wait_for("the move", lambda: pair.client.side() == "west")
    write_file("host/etc/baton/agent.env", 'BATON_AGENT_FLAGS="--invite baton1-hunter2hunter2"\nDB=hunter3\n')
    log = write_file("own.log", "logs in with sesame and hunter3\n")
    for region in ("east", "west"):
        pair.world.kill("coordinator", region)
    done = attempt(*pair.cluster.command, "support", "bundle.txt", "--prefix", ROOT / "host", "--log", log, "--log", ROOT / "agent-west.log")
    text = (ROOT / "bundle.txt").read_text()
    assert not done.returncode and "lacks" not in done.stderr, done
    assert all(part in text for part in ("==== service shop", "==== timeline of shop-move", "logs in with *** and ***", "DB=***")), text[:3000]
    assert "sesame" not in text and "hunter" not in text

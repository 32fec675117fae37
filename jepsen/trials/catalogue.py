"""All trials, by name."""

from lab.world import World
from trials import (
    by_hand,
    clients,
    clouds,
    clusters,
    copies,
    distance,
    drills,
    entry_points,
    failover,
    fallbacks,
    faults,
    haproxy_kit,
    hosts,
    joined_upgrade,
    keepers,
    losses,
    managed,
    modes,
    mysql,
    mysql_example,
    names,
    own_failover,
    patroni,
    postgres,
    postgres_kit,
    predictions,
    promotions,
    readiness,
    rebuilds,
    redis,
    rescue,
    routine,
    routing,
    sentinel,
    setup,
    sides,
    stack,
    stewardship,
    takeover,
    traffic,
    upgrade,
    watch,
)
from trials.trial import Trial

MODULES = [managed, postgres, rebuilds, stewardship, sides, redis, mysql, promotions, rescue, fallbacks, distance, upgrade, joined_upgrade, traffic, clients, own_failover, postgres_kit, failover, drills, haproxy_kit, hosts, setup, takeover, watch, modes, by_hand, routine, routing, entry_points, names, stack, clouds, sentinel, keepers, mysql_example, patroni, clusters, copies, losses, readiness, faults, predictions]
TRIALS: dict[str, Trial] = {name: trial for module in MODULES for name, trial in module.group.trials.items()}


def play(name: str, world: World) -> None:
    TRIALS[name].play(world)
    print("passed")

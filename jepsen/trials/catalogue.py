"""All trials, by name."""

from lab.world import World
from trials import copies, drills, failover, faults, haproxy_kit, hosts, keepers, losses, managed, mysql, patroni, postgres_kit, predictions, readiness
from trials.trial import Trial

MODULES = [managed, postgres_kit, failover, drills, haproxy_kit, hosts, keepers, mysql, patroni, copies, losses, readiness, faults, predictions]
TRIALS: dict[str, Trial] = {name: trial for module in MODULES for name, trial in module.group.trials.items()}


def play(name: str, world: World) -> None:
    TRIALS[name].play(world)
    print("passed")

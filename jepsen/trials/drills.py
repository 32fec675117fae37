"""Each drill of the PostgreSQL example passes, finds a mistake that is planted in a plan, and leaves no fault behind."""

import re
import threading
from functools import partial

from lab.system import attempt, edit, holds_within, run, wait_for
from lab.world import REGIONS, inside, install
from trials.shop import FILES, NEEDS, Shop
from trials.trial import Group

FAILED, NEEDS_PERSON = 8, 6
DATA = "/var/lib/postgresql/15/main"
MISTAKES = {
    # The failover points the name to the wrong host.
    "cut-database": {'to: "${params.to-host}"}': "to: 10.0.9.9}"},
    # The move has no place for its rehearsal.
    "slow-network": {'scratch"}': 'missing"}'},
    # The drill does not start the standby.
    "full-standby": {f"uses: postgres-start-standby\n      with: {{data: {DATA}}}": 'idempotent: true\n      command: ["true"]'},
}
# The step that finds each mistake.
FINDERS = {"cut-database": "drill/moved", "slow-network": "drill/rehearsal/rehearse", "full-standby": "drill/follows"}


def monitor(shop: Shop) -> None:
    """Stands in for Prometheus."""
    wait_for("an outage", lambda: not holds_within(3, shop.client.side))
    shop.cluster.retry("signal", "send", "DatabaseDown", "--label", "region=east")


def play(drill: str, has_mistake: bool, shop: Shop) -> None:
    install("orders", FILES / "drills/orders")
    mistake = MISTAKES[drill] if has_mistake else {}
    plan = (FILES / f"drills/{drill}.yaml").read_text()
    if drill == "cut-database":
        shop.edit_plan("failover", mistake)
        shop.cluster.baton("trigger", "register", FILES / "drills/database-down.trigger.yaml")
        threading.Thread(target=monitor, args=(shop,), daemon=True).start()
    elif drill == "slow-network":
        shop.edit_plan("move", mistake)
    else:
        plan = edit(plan, mistake).replace(DATA, str(shop.west.data))
    shop.cluster.register("Plan", plan)
    # A trial has no office hours.
    shop.cluster.register("Drill", re.sub(r"  (between|schedule): .*\n", "", (FILES / f"drills/{drill}.drill.yaml").read_text()))
    done = attempt(*shop.cluster.command, "drill", "run", drill)
    assert done.returncode in ((FAILED, NEEDS_PERSON) if has_mistake else (0,)), done.stdout + done.stderr
    failed = [name for name, step in shop.cluster.steps(f"drill:{drill}-1").items() if step["status"] == "failed"]
    assert FINDERS[drill] in failed if has_mistake else not failed, failed
    if done.returncode == NEEDS_PERSON:
        shop.cluster.baton("drill", "stop", drill)
    wait_for("the end of the faults", lambda: not any(run(*inside(region), "nft", "list", "tables") for region in REGIONS), seconds=15)


group = Group("drills", NEEDS, Shop)
for drill in MISTAKES:
    group.add(f"{drill}/passes", partial(play, drill, False))
    group.add(f"{drill}/finds-a-mistake", partial(play, drill, True))

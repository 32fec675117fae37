"""Moves a database with its RUN, balancers and backups, and adds a second fault. The verdict comes from the targets and the clients."""

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from lab.backups import REPOSITORY
from lab.cluster import find_processes
from lab.link import Link
from lab.system import find_pids, run, send, wait_for
from lab.world import frozen, mount_disk
from trials.shop import NAME, NEEDS, RUN, Shop
from trials.trial import Group, Suite

SYNCHRONOUS = "synchronous_standby_names='west'"
NO_LOSS = {"loss_if_writing_ms <= objectives.rpo * 1000.0": "loss_ms <= 0.0"}

group = Group("failover", NEEDS, Shop)


class NameRelay(Link):
    """Holds the answers to updates, which the name server has applied by then. Queries pass."""

    def __init__(self, shop: Shop, drops: bool = False) -> None:
        super().__init__(shop.names.host, 53)
        self.param = f"--param=name-server={self.host}:{self.port}"
        self.drops, self.has_answer, self.release = drops, threading.Event(), threading.Event()
        self.admit = self.hold

    def hold(self, answer: bytes) -> bool:
        opcode, update = int.from_bytes(answer[4:5]) >> 3 & 0xF, 5
        if opcode != update:
            return True
        self.has_answer.set()
        return not self.drops and self.release.wait()


def count_attempts(shop: Shop, step: str) -> int:
    return len(shop.cluster.steps(RUN)[step]["attempts"])


@contextmanager
def blocked_promotion(shop: Shop, *words: str) -> Iterator[None]:
    """Loses the primary, and starts a failover whose promotion waits until the block ends."""
    shop.lose_database()
    with frozen(shop.west.process("startup")):
        shop.fail_over(*words)
        wait_for("the promotion", lambda: shop.west.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'Promote'"))
        yield


def override_loss(shop: Shop) -> None:
    assert shop.west.is_standby(), "nothing is promoted beyond the RPO"
    shop.cluster.retry("run", "override", RUN, "database/accept-loss", "--reason", "seconds are less than an hour")


@group.trial()
def leader_dies_before_promotion_dns_and_backup(shop: Shop) -> None:
    cluster = shop.cluster
    shop.edit_plan("move", {'rto: 15m, rpo: "1m"': "rto: 15m, rpo: 2s"})
    shop.lose_database(unsent=26)
    with frozen(shop.west.process("checkpointer")):
        shop.fail_over()
        cluster.await_step(RUN, "database/accept-loss", "awaiting_approval")
        cluster.replace_leader()
        with frozen(*shop.world.pids("west", "haproxy")):
            override_loss(shop)
            cluster.await_step(RUN, "database", "succeeded")
            cluster.replace_leader()
            assert cluster.steps(RUN)["move-dns"]["status"] == "waiting"
        cluster.await_step(RUN, "move-dns", "succeeded")
        cluster.await_step(RUN, "checkpoint", "running")
        cluster.replace_leader()
    assert len(shop.require_failover()) > 10, "the lag was real"
    assert "seconds are less than an hour" in str(cluster.steps(RUN)["database/accept-loss"])


@group.trial(suite=Suite.CI)
def leader_dies_during_promotion_dns_and_backup(shop: Shop) -> None:
    relay = NameRelay(shop)
    with blocked_promotion(shop, relay.param):
        shop.cluster.replace_leader()
    wait_for("a change of the zone", relay.has_answer.is_set)
    shop.cluster.replace_leader()
    relay.release.set()
    with frozen(*wait_for("the backup", lambda: find_pids("--full", "^pgbackrest .*west.* backup$"), interval_s=0.02)):
        shop.cluster.replace_leader()
    shop.require_failover()
    assert count_attempts(shop, "database/promote") == count_attempts(shop, "backup") == 1, "a leader's death makes nothing doubtful"


@group.trial()
def leader_dies_after_promotion_dns_and_backup(shop: Shop) -> None:
    shop.lose_database()
    shop.fail_over()
    for step in ("database/promote", "move-dns", "backup"):
        shop.cluster.await_step(RUN, step, "succeeded")
        shop.cluster.replace_leader()
    shop.require_failover()


def agent_dies_in_the_promotion(with_its_steps: bool, shop: Shop) -> None:
    with blocked_promotion(shop):
        shop.world.kill("agent", "west")
        if with_its_steps:
            send(set(shop.world.pids("west")) & {*find_processes("supervise"), *find_processes("act")}, signal.SIGKILL)
    wait_for("the promotion", lambda: not shop.west.is_standby())
    shop.world.spawn("agent", "west")
    shop.require_failover()
    assert with_its_steps or count_attempts(shop, "database/promote") == 1


group.add("agent-dies-in-the-promotion", partial(agent_dies_in_the_promotion, False))
group.add("agent-and-its-steps-die-in-the-promotion", partial(agent_dies_in_the_promotion, True))


@group.trial()
def answer_of_the_name_server_is_lost(shop: Shop) -> None:
    """Only a query can show that the record has changed."""
    relay = NameRelay(shop, drops=True)
    shop.lose_database()
    shop.fail_over(relay.param)
    shop.require_failover()
    assert relay.has_answer.is_set()


@group.trial()
def promotion_takes_longer_than_its_wait(shop: Shop) -> None:
    shop.edit_plan("move", {"uses: postgres-promote\n      with: *standby": 'uses: postgres-promote\n      with: {host: "${params.to-host}", wait: 1}'})
    with blocked_promotion(shop):
        shop.cluster.await_step(RUN, "database/promote", "in_doubt")
    wait_for("the promotion", lambda: not shop.west.is_standby())
    shop.cluster.baton("run", "retry", RUN, "database/promote")
    shop.require_failover()
    assert count_attempts(shop, "database/promote") == 1, "only the probe is repeated"


@group.trial()
def somebody_else_moves_the_name(shop: Shop) -> None:
    """No retry overwrites the manual change."""
    with blocked_promotion(shop):
        shop.names.point(NAME, "10.0.9.9")
    refused = shop.cluster.await_step(RUN, "move-dns", "failed")
    assert len(refused["attempts"]) > 1 and f"{NAME} is 10.0.9.9, where {shop.east.host} was expected; nothing was changed" in str(refused), refused
    assert shop.names.look_up(NAME) == "10.0.9.9" and shop.cluster.show(RUN)["status"] == "paused"
    shop.names.point(NAME, shop.east.host)
    shop.cluster.baton("run", "retry", RUN, "move-dns")
    shop.require_failover(changes=3)


@group.trial()
def old_balancer_does_not_answer(shop: Shop) -> None:
    shop.lose_database()
    shop.world.kill("haproxy", "east")
    shop.fail_over()
    shop.require_failover()
    step = shop.cluster.steps(RUN)["close-old"]
    assert step["status"] == "failed" and "refused" in str(step) and shop.cluster.show(RUN)["exceptions"], step


@group.trial()
def archive_is_full(shop: Shop) -> None:
    """Clients are served all the same. Once there is room, only the backup is repeated."""
    shop.edit_plan("failover", {"uses: pgbackrest-backup": "uses: pgbackrest-backup\n      retry: {attempts: 2, backoff: 500ms}"})
    aside = REPOSITORY.rename(REPOSITORY.with_name("aside"))
    run("cp", "-aT", aside, mount_disk(REPOSITORY, "128m"))
    run("dd", "if=/dev/zero", f"of={REPOSITORY}/ballast", "bs=64k", check=False)
    shop.lose_database()
    shop.fail_over()
    assert len(shop.cluster.await_step(RUN, "backup", "failed")["attempts"]) == 2
    assert shop.cluster.show(RUN)["status"] == "paused"
    shop.require_sole_primary(shop.west, changes=1)
    (REPOSITORY / "ballast").unlink()
    shop.cluster.baton("run", "retry", RUN, "backup")
    shop.require_failover()


@group.trial(suite=Suite.CI)
def leader_dies_in_a_planned_move(shop: Shop) -> None:
    with frozen(shop.west.process("startup")):
        shop.fail_over("--mode", "graceful")
        shop.cluster.await_step(RUN, "database/prepare", "running")
        shop.cluster.replace_leader()
        assert shop.west.is_standby(), "nothing is promoted before the standby has replayed"
    assert not shop.require_failover()
    shop.client.await_rows(shop.east)


@group.trial()
def planned_move_over_a_slow_network(shop: Shop) -> None:
    link = Link(shop.east.host, shop.east.port)
    shop.west.set("primary_conninfo", f"host={link.host} port={link.port} user=postgres application_name=west")
    wait_for("the stream", lambda: shop.east.sql(f"SELECT 1 FROM pg_stat_replication WHERE client_addr != '{shop.west.host}' AND state = 'streaming'"))
    link.delay_s = 1
    shop.client.await_writes(20)
    shop.fail_over("--mode", "graceful")
    assert not shop.require_failover()


def shop_goes_back(how: str, shop: Shop) -> None:
    """The old primary is rebuilt, and the way back loses nothing more."""
    shop.lose_database()
    shop.fail_over()
    lost = shop.require_failover()
    assert shop.cluster.finish(shop.cluster.start("shop-rebuild"))["rebuild"]["outputs"]["how"] == how
    assert shop.east.is_standby()
    shop.require_sole_primary(shop.west, changes=1)
    shop.cluster.await_ready("shop-move")
    shop.cluster.baton("service", "move", "shop", "--to", "east", "--wait")
    assert shop.require_sole_primary(shop.east, changes=2) == lost
    assert shop.east.sql("SELECT pg_walfile_name(pg_current_wal_lsn())").startswith("00000003")
    for server in (shop.east, shop.west):
        assert not server.sql("SELECT slot_name FROM pg_replication_slots WHERE NOT active"), "an unused slot keeps the log for ever"


group.add("old-primary-is-copied-and-the-shop-goes-back", partial(shop_goes_back, "copy"))
group.add("old-primary-is-rewound-and-the-shop-goes-back", partial(shop_goes_back, "rewind"), "wal_log_hints=on\nwal_keep_size=128MB")


@group.trial()
def drill_touches_nothing_of_production(shop: Shop) -> None:
    shop.cluster.baton("drill", "run", "shop-drill")
    assert not shop.require_sole_primary(shop.east, changes=0) and not shop.client.errors
    assert len(shop.backups["east"].list()) == 1 and not list(REPOSITORY.rglob("0*.history*"))
    assert not list(REPOSITORY.with_name("scratch").iterdir()) and len(find_pids("--full", "bin/postgres")) == 2
    assert shop.west.is_standby()
    shop.client.await_rows(shop.west)


@group.trial(SYNCHRONOUS)
def no_loss_is_believed_with_proof(shop: Shop) -> None:
    shop.edit_plan("move", NO_LOSS)
    shop.east.kill()
    shop.fail_over()
    assert not shop.require_failover()


@group.trial(SYNCHRONOUS)
def no_loss_is_not_believed_without_proof(shop: Shop) -> None:
    """Commits have waited for the standby, but not the last ones."""
    shop.edit_plan("move", NO_LOSS)
    shop.east.set("synchronous_standby_names", "")
    wait_for("Baton to see the change", lambda: not shop.cluster.copy("shop")["sync"])
    shop.lose_database()
    shop.fail_over()
    shop.cluster.await_step(RUN, "database/accept-loss", "awaiting_approval")
    override_loss(shop)
    assert shop.require_failover(), "the gate was right"


@group.trial()
def region_is_lost_with_the_leader(shop: Shop) -> None:
    shop.cluster.lead_from("east")
    shop.world.power_off("east")
    shop.cluster.await_step(RUN, "power-off", "succeeded")
    shop.require_failover()
    assert shop.cluster.show(RUN)["operator"] == "trigger shop-east-lost"


@group.trial(suite=Suite.CI)
def silent_region_is_turned_off_before_the_promotion(shop: Shop) -> None:
    """Its database goes on taking writes."""
    shop.world.freeze("east", "coordinator", "agent")
    shop.cluster.await_step(RUN, "power-off", "succeeded")
    shop.require_failover()
    assert not shop.world.pids("east")


@group.trial()
def silent_region_stays_on_while_the_standby_is_behind_or_dead(shop: Shop) -> None:
    shop.edit_plan("failover", {"rpo: 1m": "rpo: 17s"})
    with frozen(shop.east.process("walsender")):
        shop.client.await_writes(40)
        shop.world.freeze("east", "coordinator", "agent")
        shop.cluster.await_step(RUN, "foresee-loss", "awaiting_approval")
    shop.west.kill()
    shop.cluster.baton("run", "override", RUN, "foresee-loss", "--reason", "the standby was there when I looked")
    require_refusal(shop, "check-standby")


def require_refusal(shop: Shop, step: str) -> None:
    shop.cluster.await_step(RUN, step, "failed")
    wait_for("the end of the run", lambda: shop.cluster.show(RUN)["status"] == "failed")
    shop.require_sole_primary(shop.east, changes=0)
    assert not shop.client.errors


@group.trial()
def silent_region_stays_on_without_a_new_balancer(shop: Shop) -> None:
    shop.world.kill("haproxy", "west")
    shop.world.freeze("east", "coordinator", "agent")
    require_refusal(shop, "open-new")


@group.trial()
def move_to_a_dead_standby_interrupts_no_client(shop: Shop) -> None:
    shop.west.kill()
    shop.fail_over("--mode", "graceful")
    require_refusal(shop, "check-standby")


@group.trial()
def second_region_is_lost_after_a_move(shop: Shop) -> None:
    shop.cluster.baton("service", "move", "shop", "--to", "west", "--wait")
    shop.require_failover()
    shop.cluster.await_ready("shop-move")
    shop.world.power_off("west")
    shop.cluster.await_step("shop-failover-2", "backup", "succeeded")
    shop.require_sole_primary(shop.east, changes=2)

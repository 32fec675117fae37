//! Unplanned failovers under write load, in which the leader or an agent is killed at a critical moment.

use crate::dns::{Answers, Relay};
use crate::lab::{Frozen, Lab};
use crate::support::marks::attempts;

/// Starts a relay to the lab's name server.
fn relay(lab: &Lab) -> Relay {
    Relay::to(&format!("{}.3.53:5353", lab.net()))
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_leader_dies_before_promotion_dns_and_backup() {
    let Some(mut lab) = Lab::set_up() else { return };
    // More than the plan's objective: the gate does not hold.
    lab.lose_database("east", "2.6");
    let balancer = lab.wait_for_process(&format!("haproxy -db -f {}/west", lab.folder()));
    let (balancer, checkpointer) = (Frozen::freeze(balancer), lab.database_process("west", "checkpointer"));
    let run = lab.start_failover_with("rpo: 1m", "rpo: 2s");
    lab.cluster.wait_for_step(&run, "rpo-gate", "awaiting_approval");
    let refused = lab.rpo_seconds(&run);
    assert!(refused > 2.0, "{refused}");
    lab.cluster.replace_leader();
    assert_eq!(lab.sql("west", "SELECT pg_is_in_recovery()"), "t", "nothing is promoted above the objective");
    let checkpointer = Frozen::freeze(checkpointer);
    let over = ["run", "override", &run, "rpo-gate", "--reason", "two seconds are less than an hour"];
    lab.cluster.baton(&over).success();

    lab.cluster.wait_for_step(&run, "promote", "succeeded");
    lab.cluster.wait_for_step(&run, "balancer-up", "running");
    lab.cluster.replace_leader();
    drop(balancer);

    lab.cluster.wait_for_step(&run, "verify-order", "succeeded");
    lab.cluster.wait_for_step(&run, "checkpoint", "running");
    lab.cluster.replace_leader();
    drop(checkpointer);
    let verdict = lab.assert_failed_over(&run);
    assert!(verdict["orders"]["missing"].as_u64() > Some(10), "the lag was real: {verdict:#}");
    let gate = lab.cluster.step(&run, "rpo-gate");
    assert!(gate.to_string().contains("two seconds are less than an hour"), "{gate:#}");
}

#[test]
fn the_leader_dies_during_promotion_dns_and_backup() {
    let Some(mut lab) = Lab::set_up() else { return };
    let relay = relay(&lab);
    relay.set(Answers::Hold);
    let (run, startup) = start_blocked_promotion(&lab, &[&relay.param()]);
    lab.cluster.replace_leader();
    drop(startup);

    lab.cluster.wait_until("the zone to be changed", || relay.answer_count() > 0);
    lab.cluster.replace_leader();
    relay.set(Answers::Pass);

    let backup = lab.wait_for_process(&format!("^pgbackrest .*{}/west.* backup$", lab.folder()));
    let backup = Frozen::freeze(backup);
    lab.cluster.replace_leader();
    drop(backup);
    lab.assert_failed_over(&run);
    for step in ["promote", "backup"] {
        let attempts = attempts(&lab.cluster.step(&run, step));
        assert_eq!(attempts, 1, "{step}: a leader's death makes nothing doubtful");
    }
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_leader_dies_after_promotion_dns_and_backup() {
    let Some(mut lab) = Lab::set_up() else { return };
    lab.lose_database("east", "0.5");
    let run = lab.start_failover(&[]);
    for step in ["promote", "move-dns", "backup"] {
        lab.cluster.wait_for_step(&run, step, "succeeded");
        lab.cluster.replace_leader();
    }
    lab.assert_failed_over(&run);
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_agent_dies_in_the_middle_of_the_promotion() {
    let Some(mut lab) = Lab::set_up() else { return };
    let (run, startup) = start_blocked_promotion(&lab, &[]);
    lab.cluster.kill_agent("west-1");
    drop(startup);
    lab.cluster.wait_until("the promotion", || lab.sql("west", "SELECT pg_is_in_recovery()") == "f");
    lab.cluster.start_agent("west-1");
    lab.assert_failed_over(&run);
    assert_eq!(attempts(&lab.cluster.step(&run, "promote")), 1);
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_agent_s_host_dies_in_the_middle_of_the_promotion() {
    let Some(mut lab) = Lab::set_up() else { return };
    let (run, startup) = start_blocked_promotion(&lab, &[]);
    // The process that requested the promotion is dead, but the promotion still completes.
    lab.cluster.lose_host("west-1");
    drop(startup);
    lab.cluster.wait_until("the promotion", || lab.sql("west", "SELECT pg_is_in_recovery()") == "f");
    lab.cluster.start_agent("west-1");
    lab.assert_failed_over(&run);
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_name_server_s_answer_is_lost() {
    let Some(lab) = Lab::set_up() else { return };
    let relay = relay(&lab);
    relay.set(Answers::Drop);
    lab.lose_database("east", "0.5");
    let run = lab.start_failover(&[&relay.param()]);
    // All answers to updates are dropped, so only a query can show that the record has changed.
    lab.assert_failed_over(&run);
    assert!(relay.answer_count() > 0);
}

#[test]
#[ignore = "part of `scripts/soak processes`"]
fn the_promotion_takes_longer_than_its_wait() {
    let Some(lab) = Lab::set_up() else { return };
    lab.lose_database("east", "0.5");
    let startup = Frozen::freeze(lab.database_process("west", "startup"));
    let run = lab.start_failover_with("pg_promote(true, 10)", "pg_promote(true, 1)");
    lab.cluster.wait_until("a second attempt", || attempts(&lab.cluster.step(&run, "promote")) > 1);
    drop(startup);
    lab.assert_failed_over(&run);
}

/// Loses east, and starts a failover whose promotion waits for the frozen process that is returned.
fn start_blocked_promotion(lab: &Lab, params: &[&str]) -> (String, Frozen) {
    lab.lose_database("east", "0.5");
    let startup = Frozen::freeze(lab.database_process("west", "startup"));
    let run = lab.start_failover(params);
    lab.wait_for_promotion("west");
    (run, startup)
}

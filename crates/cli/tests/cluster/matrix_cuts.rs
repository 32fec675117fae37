//! The matrix, rows P01 to P03: the wire between an agent and the leader is cut, in one direction
//! or in both. P04, a leader among a minority, is in `matrix_coordinators`.

use crate::support::marks::{attempts, step, text};
use crate::support::relay::{Direction, Relay};
use crate::support::{Cluster, SHORT_LEASES, STABLE_LEADER};

/// Starts a cluster whose only agent reaches the leader through a relay.
fn start_with_relay(settings: &str) -> (Cluster, Relay) {
    let mut cluster = Cluster::start(&[], &format!("{STABLE_LEADER}{settings}"));
    let relay = Relay::to(cluster.address(cluster.leader()));
    cluster.add_agent_at("west-1", "west", 8, relay.address());
    cluster.wait_until_ready();
    (cluster, relay)
}

/// Cuts the relay. The agent has learned the coordinators' addresses from the leader; after a restart it knows only the
/// relay.
fn cut(cluster: &mut Cluster, relay: &Relay, ways: &[Direction]) {
    relay.cut(ways);
    cluster.restart_agent("west-1", &[]);
}

/// Cuts one direction. The lease expires, because a renewal needs a round trip, and each class of step is handled by
/// its rule. The agent's reports arrive once the relay is healed.
fn run_with_one_way_cut(way: Direction) {
    let (mut cluster, relay) = start_with_relay(SHORT_LEASES);
    let run = cluster.start_classes_and_wait();
    cut(&mut cluster, &relay, &[way]);
    // Granted while the agent still counts as live, and never begun there.
    let late = step("late", &format!("idempotent: false, command: '{}'", cluster.mark("late")));
    let late = cluster.run_plan("late", &format!("  steps:\n{late}"));
    cluster.add_agent("west-2", "west", 8);
    let shown = cluster.wait_for_classes(&run, ["running", "succeeded", "in_doubt", "in_doubt"]);
    assert!(text(&shown["steps"][2], "reason").contains("did not happen, but west-1 is silent"), "{shown}");
    assert!(text(&shown["steps"][3], "reason").contains("west-1 began it and fell silent"), "{shown}");
    cluster.wait_for_run(&late, "succeeded");
    cluster.release("go");
    cluster.wait_for_exit_records("west-1", 3);
    cluster.wait_for_classes(&run, ["succeeded", "succeeded", "in_doubt", "in_doubt"]);
    relay.heal();
    cluster.assert_classes_succeeded(&run);
    assert_eq!(cluster.class_attempts(&run), [2, 1, 1, 1]);
    assert_eq!(cluster.witness("late").len(), 1, "{}", cluster.show(&late));
    assert!(attempts(&cluster.step(&late, "late")) <= 2);
}

#[test]
fn p01_messages_from_an_agent_that_the_leader_cannot_reach_do_not_keep_it_live() {
    run_with_one_way_cut(Direction::Down);
}

#[test]
fn p02_an_agent_that_cannot_reach_the_leader_begins_nothing_and_reports_late() {
    run_with_one_way_cut(Direction::Up);
}

#[test]
fn p03_what_ended_while_the_wire_was_cut_is_reported_when_it_heals() {
    let (mut cluster, relay) = start_with_relay("");
    let run = cluster.start_classes_and_wait();
    cut(&mut cluster, &relay, &[Direction::Up, Direction::Down]);
    cluster.release("go");
    cluster.wait_for_exit_records("west-1", 4);
    cluster.wait_for_classes(&run, ["running"; 4]);
    relay.heal();
    cluster.assert_classes_succeeded(&run);
    assert_eq!(cluster.class_attempts(&run), [1; 4]);
}

//! The leader goes where an operator wants it, and stays elsewhere while it cannot be there.

use serde_json::Value;

use crate::support::{Cluster, CommandOutput, REGIONS};

/// A short delay before the leader moves to the preferred region.
const SHORT_PREFERENCE_DELAY: &str = "prefer_after_ms = 500\n";

/// The coordinator in the region north.
const NORTH: u64 = 3;

fn status(cluster: &Cluster) -> Value {
    cluster.json(&["cluster", "status"])
}

fn prefer(cluster: &Cluster, wish: &str) -> CommandOutput {
    cluster.baton(&["cluster", "prefer-leader", wish, "-o", "json"])
}

/// The region of the leader, while there is one.
fn leader_region(cluster: &Cluster) -> Option<String> {
    let output = cluster.baton(&["cluster", "status", "-o", "json"]);
    let status = (output.code == 0).then(|| output.json())?;
    let leader = status["leader"].as_u64()?;
    let members = status["members"].as_array()?.iter();
    let leading = members.into_iter().find(|member| member["id"] == leader)?;
    leading["region"].as_str().map(str::to_owned)
}

#[test]
fn the_leader_moves_to_the_preferred_region_and_returns_there() {
    let mut cluster = Cluster::start(&REGIONS, SHORT_PREFERENCE_DELAY);
    assert_eq!(status(&cluster)["preferred_region"], Value::Null);
    prefer(&cluster, "nowhere").fails_with(4, "there is no voting coordinator in nowhere");

    // Two regions in turn, so that the leader has to move at least once.
    for region in ["west", "north"] {
        assert_eq!(prefer(&cluster, region).success().json()["preferred_region"], region);
        cluster.wait_until("the leader to be there", || leader_region(&cluster).as_deref() == Some(region));
    }
    assert_eq!(status(&cluster)["preferred_region"], "north");

    // Another region leads while that one is gone, and no longer than that.
    cluster.kill_server(NORTH);
    cluster.wait_until("another region to lead", || {
        leader_region(&cluster).is_some_and(|region| region != "north")
    });
    cluster.start_server(NORTH);
    cluster.wait_until("the leader to be back", || leader_region(&cluster).as_deref() == Some("north"));
    // For a moment the leader before may still say that it leads.
    cluster.wait_until("nobody else to claim it", || cluster.leader() == NORTH);

    assert_eq!(prefer(&cluster, "--none").success().json()["preferred_region"], Value::Null);
    cluster.wait_until("no preference", || status(&cluster)["preferred_region"].is_null());
}

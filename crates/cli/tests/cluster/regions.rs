//! Lost regions: a person's word that nothing in one can act any more, and what follows from it.

use crate::support::marks::{attempts, step, text};
use crate::support::{Cluster, SHORT_LEASES};

const AGENTS: [(&str, &str); 2] = [("west-1", "west"), ("east-1", "east")];

/// Starts a run with one step in west, and waits until the step has taken effect.
fn start_running_step(cluster: &Cluster, plan: &str, attributes: &str) -> String {
    let work = format!("{}; test -e {} || sleep 600", cluster.mark(plan), cluster.file("over"));
    let plan =
        cluster.plan(plan, &format!("  steps:\n{}", step("a", &format!("{attributes}, command: '{work}'"))));
    let run = cluster.run(&plan);
    cluster.wait_for_witness(&plan);
    run
}

#[test]
fn g01_g02_what_was_in_a_lost_region_is_settled_from_elsewhere() {
    let mut cluster = Cluster::start(&AGENTS, SHORT_LEASES);
    let probe = |code| format!("idempotent: false, probe: {{command: 'exit {code}'}}");
    let again = start_running_step(&cluster, "again", "idempotent: true");
    let strict = start_running_step(&cluster, "strict", "idempotent: true, strict: true");
    let happened = start_running_step(&cluster, "happened", &probe(0));
    let not = start_running_step(&cluster, "did-not", &probe(1));
    cluster.lose_host("west-1");
    cluster.release("over");
    let waits = cluster
        .run_plan("waits", "  steps:\n    - {name: a, region: west, idempotent: false, command: 'true'}\n");
    // Nobody has said so yet: what may not be repeated waits, and what has not begun as well.
    cluster.wait_until("the silence to be noticed", || {
        let reason = text(&cluster.state(&waits), "reason").to_owned();
        reason.contains("no agent in west is live")
    });
    cluster.wait_for_step(&not, "a", "in_doubt");
    let told = cluster.step(&not, "a")["doubt"].to_string();
    assert!(told.contains("declare-lost west") && told.contains("west-1"), "{told}");
    cluster.baton(&["region", "declare-lost", "west", "--reason", "it burnt down"]).success();
    for run in [&again, &strict, &happened, &not, &waits] {
        cluster.wait_for_run(run, "succeeded");
    }
    let seen = ["again", "strict", "happened", "did-not"].map(|plan| cluster.witness(plan).len());
    assert_eq!(seen, [2, 2, 1, 2]);
    let last = cluster.step(&not, "a")["attempts"][1].clone();
    assert_eq!(text(&last, "agent"), "east-1", "{last}");
    let listed = cluster.json(&["region", "list"]);
    let west = listed["regions"].as_array().expect("regions").iter().find(|one| one["region"] == "west");
    assert_eq!(west.map(|west| text(&west["lost"], "reason")), Some("it burnt down"), "{listed}");
}

#[test]
fn g02_unknown_outcomes_stay_in_doubt_and_a_restored_region_gets_steps_again() {
    let mut cluster = Cluster::start(&AGENTS, SHORT_LEASES);
    let run = start_running_step(&cluster, "once", "idempotent: false");
    let home =
        "  steps:\n    - {name: a, region: west, elsewhere: false, idempotent: true, command: 'true'}\n";
    let home = cluster.plan("home", home);
    cluster.lose_host("west-1");
    cluster.release("over");
    cluster.baton(&["region", "declare-lost", "west", "--reason", "it is off"]).success();
    cluster.replace_leader();
    let step = cluster.wait_for_step(&run, "a", "in_doubt");
    assert_eq!(attempts(&step), 1, "{step}");
    let told = step["doubt"].to_string();
    assert!(told.contains("region restore west") && told.contains("the attempt can no longer act"), "{told}");
    // What makes sense only there fails instead of going elsewhere.
    cluster.run_to_end(&home, 8);
    // An agent that comes back is given nothing before the region is restored.
    cluster.start_agent("west-1");
    cluster.wait_until_ready();
    cluster.run_to_end(&home, 8);
    cluster.baton(&["region", "restore", "west", "--reason", "it is back"]).success();
    cluster.run_to_end(&home, 0);
    cluster.resolve(&run, "a", "retry", "it is clean");
    cluster.wait_for_run(&run, "succeeded");
    let step = cluster.step(&run, "a");
    assert_eq!((attempts(&step), cluster.witness("once").len()), (2, 2), "{step}");
    assert_eq!(text(&step["attempts"][1], "agent"), "west-1", "{step}");
}

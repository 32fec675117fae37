//! What the findings of `examine` mean for a service that serves.

use baton_pilot::ROWS;

use crate::world::{Setting, World};

#[test]
fn another_failover_tool_calls_a_person_and_other_risks_do_not() {
    for (finding, is_asked) in [("risk libraries one is missing", false), ("risk rival repmgrd runs", true)] {
        let mut world = World::new(Setting::Three, &ROWS);
        world.hosts[1].finding = finding;
        world.wait(90_000);
        assert!(!world.decisions[0].problems.is_empty(), "{finding}");
        assert_eq!(world.decisions[0].question.is_some(), is_asked, "{finding}");
    }
}

//! Files that `apply` refuses for a running service.

use baton_engine::access::hosts::Host;
use baton_pilot::ROWS;
use baton_plan::since;

use crate::faults::Fault;
use crate::world::{REGIONS, Setting, World};

#[test]
fn a_new_side_cannot_have_the_agent_of_one_host_and_the_address_of_another() {
    let rule = since::MATCHING_HOSTS;
    for (version, address, is_accepted) in
        [(rule - 1, "10.0.0.2", true), (rule, "10.0.0.2", false), (rule, "10.0.0.8", true)]
    {
        let (mut world, agent) =
            (World::in_version(version, Setting::Three, &ROWS), format!("{}-1", REGIONS[2]));
        assert!(world.strike(Fault::Remove(2)));
        world.wait(10_000);
        for (name, address) in [(agent, "10.0.0.9"), ("spare".to_owned(), address)] {
            world
                .state
                .access
                .hosts
                .by_name
                .insert(name, Host { address: address.into(), ..Host::default() });
        }
        world.add_sides();
        assert_eq!(world.members().count() == 3, is_accepted, "{version} {address}");
    }
}

#[test]
fn the_only_usable_copy_is_removed_only_during_a_pause() {
    for (version, is_accepted) in [(since::KEPT_COPIES - 1, true), (since::KEPT_COPIES, false)] {
        let mut world = World::in_version(version, Setting::Three, &ROWS);
        assert!(world.strike(Fault::PowerOff(2)));
        world.wait(30_000);
        assert_eq!(world.clone().strike(Fault::Remove(1)), is_accepted);
        assert!(world.clone().strike(Fault::Remove(2)));
        assert!(world.strike(Fault::Pause));
        world.wait(5000);
        assert!(world.strike(Fault::Remove(1)));
    }
}

//! The events of a sentinel, as the difference between two views. Pure.

use std::collections::BTreeSet;

use super::view::{Primary, State, View, sentinel_id};

pub(super) const SWITCH: &str = "+switch-master";

/// The channel and the message.
pub(super) type Event = (String, String);

/// What holds for a server or a sentinel: `+NAME` tells when it begins, and `-NAME` when it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fact {
    Replica,
    Sentinel,
    SubjectivelyDown,
    ObjectivelyDown,
}

impl Fact {
    fn name(self) -> &'static str {
        match self {
            Fact::Replica => "slave",
            Fact::Sentinel => "sentinel",
            Fact::SubjectivelyDown => "sdown",
            Fact::ObjectivelyDown => "odown",
        }
    }
}

pub(super) fn between(old: &View, new: &View) -> Vec<Event> {
    let mut events = Vec::new();
    for (name, new) in &new.primaries {
        let Some(old) = old.primaries.get(name) else { continue };
        if old.address != new.address {
            events
                .push((SWITCH.into(), format!("{name} {} {}", old.address.join(" "), new.address.join(" "))));
        }
        let ((_, before), (instances, after)) = (facts(name, old), facts(name, new));
        // Nothing is said about an instance that is gone. After a switch, all instances are new.
        let ended = before.difference(&after).filter(|(_, instance)| instances.contains(instance));
        let changes = ended.map(|fact| ('-', fact)).chain(after.difference(&before).map(|fact| ('+', fact)));
        events.extend(
            changes.map(|(sign, (fact, instance))| (format!("{sign}{}", fact.name()), instance.clone())),
        );
    }
    events
}

/// The instances of a service, as messages name them, and all that holds for them.
fn facts(name: &str, primary: &Primary) -> (BTreeSet<String>, BTreeSet<(Fact, String)>) {
    let service = format!("{name} {}", primary.address.join(" "));
    let replicas = primary.replicas.iter().map(|(at, is_up)| (Fact::Replica, at.join(":"), at, is_up));
    let sentinels =
        primary.sentinels.iter().flatten().map(|(at, is_up)| (Fact::Sentinel, sentinel_id(at), at, is_up));
    let mut all = vec![
        (Fact::SubjectivelyDown, format!("master {service}"), primary.state != State::Up),
        (Fact::ObjectivelyDown, format!("master {service}"), primary.state == State::ObjectivelyDown),
    ];
    for (kind, id, address, is_up) in replicas.chain(sentinels) {
        let instance = format!("{} {id} {} @ {service}", kind.name(), address.join(" "));
        all.extend([(kind, instance.clone(), true), (Fact::SubjectivelyDown, instance, !is_up)]);
    }
    let instances = all.iter().map(|(_, instance, _)| instance.clone()).collect();
    (
        instances,
        all.into_iter().filter(|(.., holds)| *holds).map(|(fact, instance, _)| (fact, instance)).collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(old: &View, new: &View) -> Vec<String> {
        between(old, new).into_iter().map(|(channel, message)| format!("{channel} {message}")).collect()
    }

    #[test]
    fn a_failover_is_told_as_a_sentinel_tells_it() {
        let serving = View::of("east", State::Up, &[("west", true)], &[]);
        let down = View::of("east", State::ObjectivelyDown, &[("west", true)], &[]);
        let moved = View::of("west", State::Up, &[("east", false)], &[]);
        let whole = View::of("west", State::Up, &[("east", true)], &[]);
        assert_eq!(told(&serving, &down), ["+sdown master cache east 6379", "+odown master cache east 6379"]);
        assert_eq!(told(&down, &serving), ["-sdown master cache east 6379", "-odown master cache east 6379"]);
        for old in [&serving, &down] {
            assert_eq!(
                told(old, &moved),
                [
                    "+switch-master cache east 6379 west 6379",
                    "+slave slave east:6379 east 6379 @ cache west 6379",
                    "+sdown slave east:6379 east 6379 @ cache west 6379"
                ]
            );
        }
        assert_eq!(told(&moved, &whole), ["-sdown slave east:6379 east 6379 @ cache west 6379"]);
        assert_eq!(told(&whole, &whole), [""; 0]);
    }

    #[test]
    fn another_agent_comes_falls_silent_and_goes() {
        let with = |sentinels| View::of("east", State::Up, &[], sentinels);
        let [alone, up, down] = [&[][..], &[("north", true)], &[("north", false)]].map(with);
        let id = sentinel_id(&["north".into(), "26379".into()]);
        let north = format!("sentinel {id} north 26379 @ cache east 6379");
        assert_eq!(told(&alone, &up), [format!("+sentinel {north}")]);
        assert_eq!(told(&up, &down), [format!("+sdown {north}")]);
        assert_eq!(told(&down, &up), [format!("-sdown {north}")]);
        assert_eq!(told(&down, &alone), [""; 0]);
    }
}

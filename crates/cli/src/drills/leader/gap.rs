//! Measures in a run's timeline how long no step was granted while the leader changed.

use std::collections::BTreeMap;

use baton_client::view::{Event, EventKind};

/// The time between the last step that one leader granted and the first step that the next leader granted.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Gap {
    /// The next leader.
    pub(super) to: u64,
    pub(super) ms: u64,
}

/// The longest gap with a takeover in it. Each leader stamps events by its own wall clock: `clocks` says by how many
/// milliseconds each is ahead of a common one.
pub(super) fn longest(events: &[Event], first_leader: u64, clocks: &BTreeMap<u64, i64>) -> Option<Gap> {
    let (mut leader, mut taken_over, mut last) = (first_leader, false, None);
    let mut longest: Option<Gap> = None;
    for event in events {
        match event.kind() {
            EventKind::RunTakenOver => {
                leader = event.fields.get("node").and_then(|node| node.parse().ok()).unwrap_or(leader);
                taken_over = true;
            }
            EventKind::StepGranted => {
                let Some(at) = event.at else { continue };
                let at_ms = at.as_ms() - clocks.get(&leader).copied().unwrap_or(0);
                if let (true, Some(last_ms)) = (taken_over, last) {
                    let ms = u64::try_from(at_ms - last_ms).unwrap_or(0);
                    longest = longest.filter(|known| known.ms >= ms).or(Some(Gap { to: leader, ms }));
                }
                (taken_over, last) = (false, Some(at_ms));
            }
            _ => {}
        }
    }
    longest
}

#[cfg(test)]
mod tests {
    use baton_client::view::Time;

    use super::*;

    fn event(kind: &str, at_ms: i64, node: u64) -> Event {
        Event {
            sequence: 0,
            at: Some(Time::from_ms(at_ms)),
            elapsed_ms: 0,
            kind: kind.into(),
            step: None,
            text: String::new(),
            fields: [("node".to_owned(), node.to_string())].into(),
            revision: 0,
            digest: String::new(),
            record: None,
        }
    }

    fn granted(at_ms: i64) -> Event {
        event("step_granted", at_ms, 0)
    }

    #[test]
    fn only_a_pause_with_a_takeover_in_it_counts() {
        let events =
            [granted(100), granted(900), event("run_taken_over", 1300, 2), granted(1350), granted(9000)];
        assert_eq!(longest(&events, 1, &BTreeMap::new()), Some(Gap { to: 2, ms: 450 }));
        assert_eq!(longest(&events[..2], 1, &BTreeMap::new()), None);
    }

    #[test]
    fn clocks_that_differ_do_not_change_it() {
        let events = [granted(1000), event("run_taken_over", 6400, 3), granted(6450)];
        assert_eq!(longest(&events, 1, &[(1, 0), (3, 5000)].into()), Some(Gap { to: 3, ms: 450 }));
    }
}

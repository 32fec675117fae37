//! Decides what the log records about the regions that coordinators reach. A silence counts only once it is in the log.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::command::Command;
use crate::leader::contact_table::{ContactReport, ContactTable};
use crate::leader::outage::is_log_idle;
use crate::log::{ContactUpdate, SilentCoordinators};
use crate::state::State;

/// How long a new leader waits before it calls [`next_command`]. It has asked the other members by then.
pub const FIRST_CHECK_MS: u64 = 1000;
/// The pause between two calls of [`next_command`].
pub const CHECK_INTERVAL_MS: u64 = 250;
/// How often the log records that a silence lasts, and for how long it does so.
const COUNT_INTERVAL_MS: u64 = 1000;
const MAX_COUNTED_MS: u64 = 600_000;

type Updates = BTreeMap<String, ContactUpdate>;

/// The command that brings the log up to date, if one is needed. `now` is on the table's clock, `now_ms` is cluster time.
pub fn next_command(
    state: &State,
    table: &ContactTable,
    member_regions: &BTreeSet<String>,
    now: Duration,
    now_ms: u64,
) -> Option<Command> {
    if !state.rules().records_contacts() {
        return None;
    }
    let reports = table.reports(now);
    let mut updates = merge(&reports);
    add_agent_contact(&mut updates, &reports, member_regions, state, now_ms);
    for (region, update) in &mut updates {
        let recorded = state.contacts.by_region().get(region).map(|known| known.coordinators);
        // Older cluster versions count coordinators only while nobody hears their region.
        if !state.rules().guards_steps() && !update.heard_by.is_empty() {
            continue;
        }
        let recorded = recorded
            .filter(|recorded| state.rules().guards_steps() || *recorded != SilentCoordinators::default());
        let silent = table.silent_coordinators(region, agent_silence(state, region, now_ms)).or(recorded);
        // A leader that has just started may not have heard anybody there yet.
        let vanished = u32::from(member_regions.contains(region));
        update.coordinators = silent.unwrap_or(SilentCoordinators { stopped: 0, vanished });
    }
    updates.retain(|region, update| is_change(state, region, update));
    if updates.is_empty() {
        (is_count_due(state, now_ms) || is_log_idle(state, now_ms)).then_some(Command::Tick)
    } else {
        Some(Command::ObserveRegions { seen: updates })
    }
}

/// What the coordinators of other regions report about each region.
fn merge(reports: &[ContactReport]) -> Updates {
    let mut updates = Updates::new();
    for (observer, contacts) in reports {
        for contact in contacts.iter().filter(|contact| contact.region != *observer) {
            let update = updates.entry(contact.region.clone()).or_default();
            if contact.heard {
                update.heard_by.insert(observer.clone());
            } else {
                let unanswered_ms = update.unanswered_ms.entry(observer.clone()).or_insert(u64::MAX);
                *unanswered_ms = contact.unanswered_ms.min(*unanswered_ms);
            }
        }
    }
    for ContactUpdate { heard_by, unanswered_ms, .. } in updates.values_mut() {
        unanswered_ms.retain(|observer, _| !heard_by.contains(observer));
    }
    updates
}

/// A region without a coordinator is heard while an agent there has a lease, or asks any member for the leader.
fn add_agent_contact(
    updates: &mut Updates,
    reports: &[ContactReport],
    member_regions: &BTreeSet<String>,
    state: &State,
    now_ms: u64,
) {
    let mut last_ms = BTreeMap::<&str, Option<u64>>::new();
    for agent in state.agents.by_name.values().filter(|agent| !member_regions.contains(&agent.join.region)) {
        let last_ms = last_ms.entry(&agent.join.region).or_insert(Some(0));
        *last_ms = if agent.live { None } else { last_ms.map(|known_ms| known_ms.max(agent.since_ms)) };
    }
    for (region, last_ms) in last_ms {
        let update = updates.entry(region.to_owned()).or_default();
        for (observer, _) in reports.iter().filter(|(observer, _)| observer != region) {
            match last_ms {
                None => drop(update.heard_by.insert(observer.clone())),
                Some(last_ms) if !update.heard_by.contains(observer) => {
                    update.unanswered_ms.insert(observer.clone(), now_ms.saturating_sub(last_ms));
                }
                Some(_) => {}
            }
        }
    }
}

/// For how long no agent of the region has been heard.
fn agent_silence(state: &State, region: &str, now_ms: u64) -> Duration {
    let agents = state.agents.in_region(region);
    let last = agents.map(|agent| if agent.live { now_ms } else { agent.since_ms }).max();
    last.map_or(Duration::MAX, |last_ms| Duration::from_millis(now_ms.saturating_sub(last_ms)))
}

/// Whether the log needs an entry to count a recent silence. The time between the last entry of one leader and the first
/// of the next does not count, because nobody may have led then.
fn is_count_due(state: &State, now_ms: u64) -> bool {
    let silent = state.contacts.by_region().values().filter_map(|contact| contact.silent_since(1));
    let is_recent = silent.max().is_some_and(|since_ms| now_ms.saturating_sub(since_ms) < MAX_COUNTED_MS);
    is_recent && now_ms.saturating_sub(state.stamp.time_ms) >= COUNT_INTERVAL_MS
}

/// Whether the log disagrees about who hears the region. Durations do not matter, because the state counts them itself.
fn is_change(state: &State, region: &str, update: &ContactUpdate) -> bool {
    state.contacts.by_region().get(region).is_none_or(|known| {
        known.heard_by != update.heard_by
            || !known.unanswered.keys().eq(update.unanswered_ms.keys())
            || state.rules().doubts_silence() && known.coordinators != update.coordinators
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::leader::contact_table::tests::contact;

    #[test]
    fn a_region_is_heard_by_another_if_one_coordinator_there_hears_it() {
        let reports = [
            ("west".to_owned(), vec![contact("east", false, 2000), contact("south", true, 0)]),
            ("west".to_owned(), vec![contact("east", true, 0)]),
            ("south".to_owned(), vec![contact("east", false, 3000), contact("west", true, 0)]),
        ];
        let east = &merge(&reports)["east"];
        assert!(east.heard_by.iter().eq(["west"]));
        assert_eq!(east.unanswered_ms, BTreeMap::from([("south".to_owned(), 3000)]));
    }
}

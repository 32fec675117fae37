//! Records which regions the coordinators reach, and begins and ends the isolation of regions.

use std::collections::BTreeMap;

use baton_plan::since;
use baton_plan::stored::Since;

use crate::log::{Answer, ContactUpdate, Event, Moment, Reply, SYSTEM_OPERATOR};
use crate::schedule::wake::WakeScope;
use crate::state::contacts::{Isolation, Lost};
use crate::state::{Run, State};

impl State {
    /// Records changes in which regions answer the coordinators. A silence counts from the first unanswered poll, but
    /// not from before the leader's term, because nobody could have acted on it then.
    pub(super) fn observe_regions(&mut self, at: Moment, seen: &BTreeMap<String, ContactUpdate>) -> Reply {
        let mut heard_again = Vec::new();
        for (region, update) in seen {
            let since_ms = self.contacts.0.led_since_ms;
            let contact = self.contacts.0.by_region.entry(region.clone()).or_default();
            if contact.heard_by.is_empty() && !update.heard_by.is_empty() {
                heard_again.push(region.clone());
            }
            contact.observe(at, since_ms, update);
        }
        for region in heard_again {
            self.mark_region_alive(at, &region);
        }
        seen.keys().for_each(|region| self.judge_silence(region));
        let watches =
            |run: &Run| run.makes_way.0.is_some() || self.version_of(run).plan.region_loss.0.is_some();
        for id in self.active_ids(watches) {
            self.transition_and_wake(at, &id, |_| ());
        }
        self.watch_silence(at);
        Ok(Answer::Done)
    }

    /// Something in the region is alive, so its isolation is over. A person's declaration that it is lost stays.
    pub(super) fn mark_region_alive(&mut self, at: Moment, region: &str) {
        self.contacts.0.isolating.0.remove(region);
        if let Some(known) = self.contacts.0.returned.0.get_mut(region) {
            known.since_ms.get_or_insert(at.stamp.time_ms);
        }
        let isolated = self.contacts.0.isolated.0.keys().filter(|(other, _)| other == region);
        for (region, run) in isolated.cloned().collect::<Vec<_>>() {
            self.contacts.0.isolated.0.remove(&(region.clone(), run.clone()));
            self.contacts.0.note_return(at, &region, Some(&run));
            if self.active.contains(&run) {
                let event = Event::RegionReturned { region };
                self.transition(at, &run, |transition| transition.record_new_region(event));
            }
        }
        let isolated_by = self.lost.get(region).and_then(|lost| lost.isolated_by.0.clone());
        let Some(Isolation { run, .. }) = isolated_by else { return };
        self.lost.remove(region);
        if self.version.0 >= since::OWN_ISOLATIONS {
            self.contacts.0.note_return(at, region, Some(&run));
        }
        let event = Event::RegionReturned { region: region.to_owned() };
        self.transition_all(at, |transition| transition.record_new_region(event.clone()));
        self.wake_waiting_runs(at, WakeScope::Anything);
    }

    /// Makes unattended runs check again whether they may isolate a region.
    pub(super) fn review_isolations(&mut self, at: Moment) {
        if self.version.0 < since::OWN_ISOLATIONS {
            return;
        }
        for id in self.active_ids(|run| run.unattended.0) {
            self.transition_and_wake(at, &id, |_| ());
        }
    }

    /// Tells runs of the regions that the last command has proven to be isolated.
    pub(super) fn spread_isolations(&mut self, at: Moment) {
        while let Some((isolation, stops_machines)) = self.contacts.0.confirmed.pop() {
            let (region, run) = (isolation.region.clone(), isolation.run.clone());
            if self.lost.contains_key(&region) {
                continue;
            }
            self.forget_return(&region);
            let reason = format!("step {} of {} isolated it", isolation.step, isolation.run);
            let lost =
                Lost { operator: SYSTEM_OPERATOR.into(), reason, at, isolated_by: Since(Some(isolation)) };
            if stops_machines {
                self.lost.insert(region.clone(), lost);
                self.apply_region_loss(at, &region);
            } else {
                self.contacts.0.isolated.0.insert((region.clone(), run.clone()), lost);
                self.transition(at, &run, |transition| transition.handle_region_lost(&region));
            }
        }
    }
}

//! Records which regions the coordinators reach, and begins and ends the isolation of regions.

use std::collections::BTreeMap;

use crate::log::{Answer, ContactUpdate, Event, Moment, Reply, SYSTEM_OPERATOR};
use crate::regions::caveat;
use crate::regions::isolating;
use crate::regions::state::{Isolation, Lost};
use crate::run::schedule::wake::WakeScope;
use crate::run::state::Run;
use crate::state::State;

impl State {
    /// Records changes in which regions answer the coordinators. A silence counts from the first unanswered poll, but
    /// not from before the leader's term, because nobody could have acted on it then.
    pub(crate) fn observe_regions(&mut self, at: Moment, seen: &BTreeMap<String, ContactUpdate>) -> Reply {
        let mut heard_again = Vec::new();
        for (region, update) in seen {
            if !update.heard_by.is_empty() {
                self.note_heard(at, region);
            }
            let (since_ms, rules) = (self.contacts.led_since_ms, self.rules());
            let contact = self.contacts.by_region.entry(region.clone()).or_default();
            if contact.heard_by.is_empty() && !update.heard_by.is_empty() {
                heard_again.push(region.clone());
            }
            contact.observe(at, since_ms, update, rules);
        }
        for region in heard_again {
            self.mark_region_alive(at, &region);
        }
        seen.keys().for_each(|region| self.judge_silence(region));
        let watches = |run: &Run| {
            run.yields_to_real_run.is_some() || isolating::watches_regions(run, &self.plans, self.rules())
        };
        for id in self.active_ids(watches) {
            self.transition_and_wake(at, &id, |_| ());
        }
        self.review_automations(at);
        Ok(Answer::Done)
    }

    /// Decides whether a silent region might not be lost. That matters once no agent there is live.
    pub(crate) fn judge_silence(&mut self, region: &str) {
        let rules = self.rules();
        if !rules.doubts_silence() || self.agents.has_live_in(region) {
            return;
        }
        if !self.answers(region)
            && let Some(known) = self.contacts.returned.get_mut(region)
        {
            known.since_ms = None;
        }
        if let Some(contact) = self.contacts.by_region.get_mut(region) {
            let agents = self.agents.in_region(region);
            // A person's declaration, or a confirmed isolation, leaves no doubt.
            let is_lost = self.lost.contains_key(region);
            contact.machines = caveat::count_machines(agents.clone(), contact.coordinators);
            let caveat = caveat::judge(agents, contact.coordinators, rules);
            contact.caveat = caveat.filter(|_| !is_lost);
        }
    }

    /// Something in the region is alive, so its isolation is over. A person's declaration that it is lost stays.
    pub(crate) fn mark_region_alive(&mut self, at: Moment, region: &str) {
        self.contacts.isolating.remove(region);
        if let Some(known) = self.contacts.returned.get_mut(region) {
            known.since_ms.get_or_insert(at.stamp.time_ms);
        }
        let isolated = self.contacts.isolated.keys().filter(|(other, _)| other == region);
        for (region, run) in isolated.cloned().collect::<Vec<_>>() {
            self.contacts.isolated.remove(&(region.clone(), run.clone()));
            self.contacts.note_return(at, &region, Some(&run));
            if self.active.contains(&run) {
                let event = Event::RegionReturned { region };
                self.transition(at, &run, |transition| transition.record_new_region(event));
            }
        }
        let isolated_by = self.lost.get(region).and_then(|lost| lost.isolated_by.clone());
        let Some(Isolation { run, .. }) = isolated_by else { return };
        self.lost.remove(region);
        if self.rules().scopes_isolations() {
            self.contacts.note_return(at, region, Some(&run));
        }
        let event = Event::RegionReturned { region: region.to_owned() };
        self.transition_all(at, |transition| transition.record_new_region(event.clone()));
        self.wake_waiting_runs(at, WakeScope::Anything);
    }

    /// Notes that a region is heard now. If it was silent, what probes and people have said about it lapses.
    pub(crate) fn note_heard(&mut self, at: Moment, region: &str) {
        if self.rules().guards_steps() && !self.answers(region) {
            self.contacts.heard_again.insert(region.to_owned(), at.index);
        }
    }

    /// Ends the isolations whose undo the last command has begun.
    fn end_undone_isolations(&mut self, at: Moment) {
        while let Some((region, run)) = self.contacts.undone.pop() {
            let is_own = |lost: &Lost| lost.isolated_by.as_ref().is_some_and(|by| by.run == run);
            let is_shared = self.lost.get(&region).is_some_and(is_own) && self.lost.remove(&region).is_some();
            if self.contacts.isolated.remove(&(region.clone(), run.clone())).is_some() || is_shared {
                self.contacts.note_return(at, &region, Some(&run));
                self.judge_silence(&region);
                self.transition_all(at, |transition| transition.run.dirty_steps.forget());
            }
        }
    }

    /// Tells runs of the regions that the last command has proven to be isolated.
    pub(crate) fn spread_isolations(&mut self, at: Moment) {
        self.end_undone_isolations(at);
        while let Some((isolation, stops_machines)) = self.contacts.confirmed.pop() {
            let region = isolation.region.clone();
            let run = isolation.run.clone();
            if let Some(lost) = self.lost.get_mut(&region) {
                // The probe has confirmed an isolation that is older than a restore.
                if lost.isolated_by.is_some() && lost.at.index <= self.reconciliation.began.index {
                    lost.at = at;
                }
                continue;
            }
            self.forget_return(&region);
            self.expect_return(&region);
            let reason = format!("step {} of {} isolated it", isolation.step, isolation.run);
            let lost = Lost { operator: SYSTEM_OPERATOR.into(), reason, at, isolated_by: Some(isolation) };
            if stops_machines {
                self.lost.insert(region.clone(), lost);
                self.apply_region_loss(at, &region);
            } else {
                self.contacts.isolated.insert((region.clone(), run.clone()), lost);
                self.transition(at, &run, |transition| transition.handle_region_lost(&region));
                for id in
                    self.active_ids(|run| run.yields_to_real_run.is_some() && self.rules().guards_steps())
                {
                    self.transition_and_wake(at, &id, |_| ());
                }
            }
        }
        self.follow_service_isolations(at);
    }
}

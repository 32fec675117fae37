//! Records which regions the coordinators reach, and begins and ends the isolation of regions.

use std::collections::BTreeMap;

use crate::log::{Answer, ContactUpdate, Event, Moment, Reply, SYSTEM_OPERATOR};
use crate::regions::state::{Isolation, Lost};
use crate::run::isolating;
use crate::run::state::Run;
use crate::schedule::wake::WakeScope;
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
            if self.contacts.observe(at, region, update, self.rules()) {
                heard_again.push(region.clone());
            }
        }
        for region in heard_again {
            self.mark_region_alive(at, &region);
        }
        seen.keys().for_each(|region| self.judge_silence(region));
        let watches =
            |run: &Run| run.precedence.yields() || isolating::watches_regions(run, &self.plans, self.rules());
        for id in self.active_ids(watches) {
            self.transition_and_wake(at, &id, |_| ());
        }
        self.review_automations(at);
        Ok(Answer::Done)
    }

    pub(crate) fn judge_silence(&mut self, region: &str) {
        self.contacts.judge_silence(region, &self.agents, &self.lost, self.rules());
    }

    /// Something in the region is alive, so its isolation is over. A person's declaration that it is lost stays.
    pub(crate) fn mark_region_alive(&mut self, at: Moment, region: &str) {
        self.contacts.mark_alive(at, region);
        let isolated = self.contacts.isolated().keys().filter(|(other, _)| other == region);
        for (region, run) in isolated.cloned().collect::<Vec<_>>() {
            self.contacts.end_isolation(&region, &run);
            self.contacts.note_return(at, &region, Some(&run));
            if self.active.contains(&run) {
                let event = Event::RegionReturned { region };
                self.transition(at, &run, |transition| transition.record_new_region(event));
            }
        }
        let isolated_by = self.lost.get(region).and_then(|lost| lost.isolated_by.clone());
        let Some(Isolation { run, .. }) = isolated_by else { return };
        self.lost.restore(region);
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
            self.contacts.note_heard(at, region);
        }
    }

    /// Ends the isolations whose undo the last command has begun.
    fn end_undone_isolations(&mut self, at: Moment) {
        while let Some((region, run)) = self.contacts.take_undone() {
            let is_own = |lost: &Lost| lost.isolated_by.as_ref().is_some_and(|by| by.run == run);
            let is_shared =
                self.lost.get(&region).is_some_and(is_own) && self.lost.restore(&region).is_some();
            if self.contacts.end_isolation(&region, &run) || is_shared {
                self.contacts.note_return(at, &region, Some(&run));
                self.judge_silence(&region);
                self.transition_all(at, |transition| transition.run.dirty_steps.forget());
            }
        }
    }

    /// Tells runs of the regions that the last command has proven to be isolated.
    pub(crate) fn spread_isolations(&mut self, at: Moment) {
        self.end_undone_isolations(at);
        while let Some((isolation, stops_machines)) = self.contacts.take_confirmed() {
            self.services.compare_all_again();
            let region = isolation.region.clone();
            let run = isolation.run.clone();
            if self.lost.contains_key(&region) {
                self.lost.renew_isolation(at, &region, self.reconciliation.began.index);
                continue;
            }
            self.forget_return(&region);
            self.expect_return(&region);
            let reason = format!("step {} of {} isolated it", isolation.step, isolation.run);
            let lost = Lost { operator: SYSTEM_OPERATOR.into(), reason, at, isolated_by: Some(isolation) };
            if stops_machines {
                self.lost.add(region.clone(), lost);
                self.apply_region_loss(at, &region);
            } else {
                self.contacts.isolate(&region, &run, lost);
                self.transition(at, &run, |transition| transition.handle_region_lost(&region));
                for id in self.active_ids(|run| run.precedence.yields() && self.rules().guards_steps()) {
                    self.transition_and_wake(at, &id, |_| ());
                }
            }
        }
        self.follow_service_isolations(at);
    }
}

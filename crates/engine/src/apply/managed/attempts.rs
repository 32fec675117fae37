//! Notes when an attempt on a side of a managed service provably can no longer act (rule R5).

use baton_plan::managed::Job;

use crate::log::{AttemptKey, Join, Moment};
use crate::state::State;

impl State {
    /// Its agent has reported the attempt, or was told not to begin it.
    pub(crate) fn end_verb(&mut self, at: Moment, key: &AttemptKey, has_succeeded: bool) {
        let Some(run) = self.runs.get(&key.run) else { return };
        let Some((name, _)) = Job::of_plan(&run.plan).filter(|_| self.rules().manages_services()) else {
            return;
        };
        let is_given_up = |index: &usize| {
            let state = &run.steps[*index];
            state.status.is_settled()
                && state.attempt().is_some_and(|attempt| attempt.token == key.token && attempt.is_under_way())
        };
        let (name, given_up) = (name.to_owned(), self.locate(key).ok().filter(is_given_up));
        if self.services.is_managed(&name) {
            self.services.change_managed(at, &name, None, |record| {
                record.end_attempts(|_, token| token == key.token, has_succeeded, at.stamp.time_ms)
            });
        }
        if let Some(index) = given_up {
            self.transition_and_wake(at, &key.run, |transition| transition.release_verb(index));
        }
    }

    /// An agent has become unreachable. The other members of its clusters go on without it.
    pub(crate) fn note_lost_member(&mut self, at: Moment, agent: &str, region: &str) {
        let is_changed = |name: &&String| {
            let side = self.records().managed(name).and_then(|service| service.record.sides.get(region));
            side.is_some_and(|side| side.is_changed_by(agent))
        };
        let names = self.automations.services().map(|service| &service.about.name);
        for name in Vec::from_iter(names.filter(is_changed).cloned()) {
            self.services.change_managed(at, &name, None, |record| {
                record.note_actor(region, agent, false, at.stamp.time_ms)
            });
        }
    }

    /// An agent has returned. If its host has booted or its journal is another, its attempts are over.
    pub(crate) fn note_agent_of_sides(&mut self, at: Moment, join: &Join, is_new: bool) {
        let sides = self.automations.services().filter_map(|service| {
            let file = service.managed.as_ref()?;
            file.servers_in(&join.region).find(|server| server.agent == join.instance.agent)?;
            Some((service.about.name.clone(), file.has_members()))
        });
        for (name, has_members) in Vec::from_iter(sides) {
            self.services.change_managed(at, &name, None, |record| {
                record.note_change(&join.region, at.stamp.time_ms);
                record.note_actor(&join.region, &join.instance.agent, true, at.stamp.time_ms);
                if is_new && has_members {
                    record.end_attempts_of_members(
                        &join.region,
                        |agent| agent == join.instance.agent,
                        at.stamp.time_ms,
                    );
                } else if is_new {
                    record.note_boot(&join.region, at.stamp.time_ms);
                }
            });
        }
    }
}

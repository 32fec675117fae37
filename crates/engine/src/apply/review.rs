//! Judges waiting runs again when a fact changes that the guard reads.

use baton_plan::automation::Kind;

use crate::command::Command;
use crate::log::Moment;
use crate::run::intent::{can_change_services, changed_services};
use crate::run::isolating;
use crate::run::state::Run;
use crate::services::moves::Wait;
use crate::state::State;

/// Each active run adds a round, because a chain of moves can end in one entry.
const MIN_ROUNDS: usize = 100;

impl State {
    /// Lets the runs that can isolate a region or change a service follow a command that changed a fact of the guard.
    pub(crate) fn review_guards(&mut self, at: Moment, command: &Command) {
        // These concern one service, and come by the thousand. `review_services` follows them.
        let service = match command {
            _ if !self.rules().moves_services() => None,
            Command::RecordServiceCheck { service, .. } => Some(service.as_str()),
            Command::RegisterAutomation { automation, .. } => {
                let name = &automation.about().name;
                (automation.kind() == Kind::Dataset).then(|| self.service_of(name)).flatten().or(Some(name))
            }
            _ => None,
        };
        if let Some(name) = service.map(str::to_owned) {
            return self.services.mark_changed([name]);
        }
        let changes_facts = command.properties().concerns_guard;
        if changes_facts && self.rules().guards_steps() {
            for id in self.active_ids(|run| {
                isolating::can_isolate(run, &self.plans) || can_change_services(run, &self.plans)
            }) {
                self.transition_and_wake(at, &id, |_| ());
            }
            self.report_returns(at);
        }
        if changes_facts || matches!(command, Command::BeginTerm { .. } | Command::RaiseVersion { .. }) {
            self.services.mark_all_changed();
        }
    }

    /// Judges the runs and the triggers of the services whose facts have changed.
    pub(crate) fn review_services(&mut self, at: Moment) {
        // An entry that never settled would stop every coordinator, also after a restart.
        for _ in 0..MIN_ROUNDS + self.active.len() {
            let changed = self.services.take_changed();
            if changed.is_empty() || !self.rules().judges_serving() {
                return;
            }
            for name in &changed {
                self.services.enroll(at, name);
                self.services.follow_watched_primary(at, name);
                if self.rules().guards_losses() {
                    self.services.follow_stopped_sides(at, name);
                }
            }
            let is_concerned = |run: &Run| {
                if let Some((name, _)) = self.services.task(&run.plan, &run.id) {
                    return changed.contains(name)
                        || self.records().needs(name).any(|need| changed.contains(need));
                }
                let read = run.services.defaults().keys().map(String::as_str);
                let mut read = read.chain(run.services.wait().map(Wait::service));
                match run.services.moving().filter(|_| run.locks.len() == 1) {
                    // Its only lock is that of its service, so it changes no other.
                    Some(moving) => {
                        changed.contains(&moving.service) || read.any(|name| changed.contains(name))
                    }
                    None => read.chain(changed_services(run, &self.plans)).any(|name| changed.contains(name)),
                }
            };
            for id in self.active_ids(is_concerned) {
                self.cancel_if_recovered(at, &id);
                self.transition_and_wake(at, &id, |_| ());
                if self.is_open_question(&id) {
                    self.withdraw_if_needless(at, &id);
                    self.resume_if_ready(at, &id);
                }
            }
            self.follow_service_conditions(at, |name| changed.contains(name));
            self.report_outages(at, &changed);
        }
        let unsettled = self.services.take_changed();
        debug_assert!(unsettled.is_empty(), "these services keep changing: {unsettled:?}");
    }

    /// Offers the locks of runs whose undo waits for a silent region to the queued runs and the held starts.
    pub(crate) fn offer_locks(&mut self, at: Moment) {
        if !self.rules().guards_steps()
            || self.contacts.by_region().values().all(|contact| !contact.heard_by.is_empty())
        {
            return;
        }
        let waiting = self.active_ids(|run| {
            !run.drill && !run.precedence.yields() && self.silent_regions_of_undos(run).next().is_some()
        });
        for holder in waiting {
            let goes_first = |run: &Run| {
                run.queued && run.is_due(at.stamp.wall_ms) && self.gives_way(&self.runs[&holder], run)
            };
            for id in self.active_ids(goes_first) {
                self.clear_drills_for(at, &id);
                self.transition_and_wake(at, &id, |_| ());
            }
            self.try_starts_held_by(at, &holder);
        }
    }
}

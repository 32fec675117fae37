//! How an agent starts, watches and ends its supervisors, by the rules of `agent/src/launcher.rs`.

use baton_agent::attempt::{Assignment, Key, Outcome, Report};
use baton_agent::ledger::{AttemptFiles, Event};

use super::World;
use super::agent::AgentEvent;
use super::supervisor::{Phase, Supervisor};
use crate::sabotage::Sabotage;

impl World {
    pub(super) fn launch(&mut self, place: usize, assignment: Assignment) {
        let token = assignment.key.token;
        if self.places[place].supervisors.contains_key(&token) {
            return self.prevent_start(place, assignment.key, "its supervisor could not be started");
        }
        let folder = self.places[place].disk.folders.entry(token).or_default();
        folder.assignment = Some(assignment.clone());
        let generation = self.next_id();
        self.places[place].supervisors.insert(token, Supervisor::new(generation, assignment));
        let ms = self.random_between(1, 8, ("supervisor", place, token));
        self.schedule_supervisor(place, token, ms, Phase::Identify);
    }

    /// Watches a supervisor that an earlier process of the agent started.
    pub(super) fn adopt(&mut self, place: usize, token: u64) {
        match self.places[place].supervisors.get(&token) {
            None => self.schedule_agent_event(place, 1, AgentEvent::Inspect(token)),
            Some(supervisor) if supervisor.is_ready => {
                self.schedule_agent_event(place, 1, AgentEvent::Ready(token))
            }
            Some(_) => {}
        }
    }

    pub(super) fn prevent_start(&mut self, place: usize, key: Key, reason: &str) {
        let token = key.token;
        if self.report_if_supervised(place, token) {
            return;
        }
        let folder = self.places[place].disk.folders.entry(token).or_default();
        if folder.exit.is_some() || folder.executing {
            return self.schedule_agent_event(place, 500, AgentEvent::Inspect(token));
        }
        folder.start_prevented = true;
        self.apply_event(place, Event::Ended(Report::bare(key, Outcome::NotStarted, reason)));
    }

    pub(super) fn sweep(&mut self, place: usize, key: Key) {
        if self.report_if_supervised(place, key.token) {
            return;
        }
        if !self.is_sabotaged(Sabotage::SkipSweep) {
            self.places[place].children.remove(&key.token);
        }
        let folder = self.places[place].disk.folders.entry(key.token).or_default();
        folder.start_prevented = true;
        let reason = "its supervisor died while it ran; what it left has been ended";
        self.apply_event(place, Event::Ended(Report::bare(key, Outcome::Unknown, reason)));
    }

    /// Whether a supervisor still has the attempt. If so, the ledger is told that its lock is held.
    fn report_if_supervised(&mut self, place: usize, token: u64) -> bool {
        let kept = self.places[place].supervisors.contains_key(&token);
        if kept {
            let files = AttemptFiles { locked: true, ..AttemptFiles::default() };
            self.apply_event(place, Event::Inspected { token, seen: files });
        }
        kept
    }

    pub(super) fn request_stop(&mut self, place: usize, token: u64, reason: String) {
        self.places[place].disk.folders.entry(token).or_default().stop = Some(reason);
        self.schedule_supervisor(place, token, 1, Phase::Interrupt);
    }
}

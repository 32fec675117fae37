//! How attempts run and end: decided by the journal, the attempts' directories and the leader.

use std::collections::BTreeMap;

use super::attempts::Attempt;
use super::journal_proof::HOST_RESTARTED_REASON;
use super::stage::{Stage, stopped_before_start};
use super::{AttemptFiles, Decision, Ledger};
use crate::attempt::{Key, Outcome, Report};

impl Ledger {
    /// Continues the attempt whose journal lines are now durable.
    pub(super) fn handle_durable(&mut self, token: u64) {
        let Some(attempt) = self.attempts.get_mut(token) else { return };
        match attempt.stage().clone() {
            Stage::Starting(assignment) => {
                let stop = attempt.stop.clone();
                self.attempts.set_stage(token, Stage::Running { boot: self.boot.clone() });
                match stop {
                    Some(reason) => self.conclude(stopped_before_start(assignment.key, &reason)),
                    None => self.decisions.push(Decision::Start(assignment)),
                }
            }
            Stage::Concluding(report) => {
                attempt.asked_ns = self.now_ns;
                self.attempts.set_stage(token, Stage::Finished(report.clone()));
                self.decisions.push(Decision::Report(report));
            }
            _ => {}
        }
    }

    /// Decides the outcome of a started attempt from its directory (rules A03 to A06).
    pub(super) fn handle_inspection(&mut self, token: u64, seen: AttemptFiles) {
        let Some(attempt) = self.attempts.get(token) else { return };
        let Stage::Running { boot } = attempt.stage() else { return };
        let key = attempt.key.clone();
        let (same_boot, forgotten) = (*boot == self.boot, attempt.forgotten.is_some());
        if let Some(report) = seen.exit {
            return self.conclude(Report { key, ..report });
        }
        if same_boot {
            self.decisions.push(match (seen.locked, seen.executing) {
                (true, _) => Decision::Adopt(key),
                (false, true) => Decision::EndOrphans(key),
                (false, false) if forgotten => Decision::EndOrphans(key),
                (false, false) => Decision::PreventStart(key),
            });
            return;
        }
        // `executing` is not synced, so its absence proves nothing.
        let reason = if seen.executing { "the host restarted while it ran" } else { HOST_RESTARTED_REASON };
        self.conclude(Report::bare(key, Outcome::Unknown, reason));
    }

    /// Tells the leader that a process is ready. That is repeated while it runs, because nothing acknowledges it.
    pub(super) fn handle_ready(&mut self, token: u64, outputs: BTreeMap<String, String>) {
        if let Some(attempt) = self.attempts.get_mut(token)
            && attempt.is_running()
        {
            (attempt.ready, attempt.asked_ns) = (Some(outputs.clone()), self.now_ns);
            self.decisions.push(Decision::Ready { key: attempt.key.clone(), outputs });
        }
    }

    pub(super) fn stop(&mut self, key: Key, reason: String) {
        let token = key.token;
        let Some(attempt) = self.attempts.get_mut(token) else {
            return self.stop_unknown(key);
        };
        match attempt.stage().clone() {
            Stage::Waiting(_) => self.conclude(stopped_before_start(key, &reason)),
            Stage::Asked => self.stop_asked(key, &reason),
            Stage::Asking(_) | Stage::Starting(_) => attempt.stop = Some(reason),
            Stage::Running { .. } => self.decisions.push(Decision::End { token, reason }),
            Stage::Concluding(_) => {}
            Stage::Finished(report) => self.decisions.push(Decision::Report(report)),
        }
    }

    /// Ends attempts whose time without contact is over, because their runs may now repeat them elsewhere.
    pub(super) fn end_without_contact(&mut self, for_ms: u64) {
        let is_over = |attempt: &&Attempt| attempt.ends_unheard_ms.is_some_and(|most_ms| most_ms <= for_ms);
        let over: Vec<_> = self.attempts.all().filter(is_over).map(|attempt| attempt.key.clone()).collect();
        for key in over {
            if let Some(attempt) = self.attempts.get_mut(key.token) {
                attempt.ends_unheard_ms = None;
            }
            let reason = format!("no coordinator of another region answered for {} s", for_ms / 1000);
            self.stop(key, reason);
        }
    }

    /// Stops an attempt that this agent has no record of. An earlier journal may have had one, so the only safe outcome
    /// is "unknown". The agent remembers its answer, so the attempt cannot start later.
    fn stop_unknown(&mut self, key: Key) {
        if self.newest_acted_on(&key).is_some() {
            return;
        }
        let reason = "stopped: this agent has no record of it, and nothing of it runs here";
        if self.notes_asking {
            return self.end_forgotten(key, reason);
        }
        self.report_unknown(key, reason);
    }

    /// The cluster has committed the report. The agent remembers only the token.
    pub(super) fn handle_acknowledgement(&mut self, key: &Key) {
        let token = key.token;
        let finished = |attempt: &Attempt| matches!(attempt.stage(), Stage::Finished(_));
        if self.attempts.get(token).is_some_and(finished)
            && let Some(attempt) = self.attempts.remove(token)
        {
            if !attempt.probe {
                self.newest.raise(&attempt.key);
            }
            let Attempt { journaled, has_folder, .. } = attempt;
            self.decisions.push(Decision::Forget { token, journaled, has_folder });
        }
    }
}

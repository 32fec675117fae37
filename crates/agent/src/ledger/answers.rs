//! How attempts arrive and begin: sessions, leases, assignments and answers to Begin.

use super::attempts::Attempt;
use super::stage::Stage;
use super::{ASK_AGAIN_NS, Decision, Ledger};
use crate::attempt::{Assignment, Key, Outcome, Report};
use crate::journal::Fact;

impl Ledger {
    /// Starts a session. The new leader sends waiting assignments again; the agent repeats its questions and its
    /// reports.
    pub(super) fn handle_connected(&mut self) {
        self.drop_waiting();
        self.ask_again(0);
    }

    /// Forgets attempts that have not begun. The leader may have withdrawn them; if not, it assigns them again.
    pub(super) fn drop_waiting(&mut self) {
        let waiting = |attempt: &&Attempt| matches!(attempt.stage(), Stage::Waiting(_));
        let waiting = self.attempts.all().filter(waiting);
        let tokens: Vec<_> = waiting.map(|attempt| (attempt.key.token, attempt.journaled)).collect();
        for (token, journaled) in tokens {
            match journaled {
                true => self.attempts.set_stage(token, Stage::Asked),
                false => drop(self.attempts.remove(token)),
            }
        }
    }

    pub(super) fn handle_renewal(&mut self, until_ns: u64) {
        self.lease_until_ns = self.lease_until_ns.max(until_ns);
        self.ask_again(ASK_AGAIN_NS);
    }

    fn ask_again(&mut self, after_ns: u64) {
        for token in self.attempts.tokens() {
            let Some(attempt) = self.attempts.get_mut(token) else { continue };
            if self.now_ns.saturating_sub(attempt.asked_ns) < after_ns {
                continue;
            }
            let decision = match attempt.stage() {
                Stage::Asking(assignment) => Decision::AskBegin(assignment.key.clone()),
                Stage::Finished(report) => Decision::Report(report.clone()),
                Stage::Running { .. } => match attempt.ready.clone() {
                    Some(outputs) => Decision::Ready { key: attempt.key.clone(), outputs },
                    None => continue,
                },
                _ => continue,
            };
            attempt.asked_ns = self.now_ns;
            self.decisions.push(decision);
        }
    }

    /// Handles an assignment. The token shows whether it is a repeated one. The agent refuses an assignment that is
    /// older than one that it has acted on.
    pub(super) fn handle_assignment(&mut self, new: Assignment) {
        let key = new.key.clone();
        if let Some(attempt) = self.attempts.get_mut(key.token) {
            return match attempt.stage() {
                Stage::Asked if attempt.key == key => self.resume(new),
                _ => self.decisions.extend(attempt.handle_repeated_assignment(new, self.now_ns)),
            };
        }
        if !new.probe {
            if let Some(newest) = self.newest_acted_on(&key) {
                let reason = format!("this agent has already acted on token {newest} of the step");
                if self.notes_asking {
                    // Without a report, the leader would wait forever.
                    self.report_unknown(key.clone(), &reason);
                }
                return self.decisions.push(Decision::Refuse { key, reason });
            }
            // An older idempotent attempt may still be running. Ending it is harmless, and the new one waits for its
            // end.
            let running = self.attempts.older(&key).filter(|older| older.idempotent && older.is_running());
            let reason = format!("superseded by token {}", key.token);
            let end = |older: &Attempt| Decision::End { token: older.key.token, reason: reason.clone() };
            self.decisions.extend(running.map(end));
        }
        self.attempts.insert(Attempt::from_assignment(new));
    }

    /// The newest token of the step on which this agent has acted, unless it is older than the key's.
    pub(super) fn newest_acted_on(&self, key: &Key) -> Option<u64> {
        let same = self.attempts.of_step(key).filter(|same| same.journaled && same.key.token >= key.token);
        let open = same.map(|newer| newer.key.token).max();
        let remembered = self.newest.of(key).filter(|newest| *newest >= key.token);
        open.max(remembered)
    }

    /// An attempt may act only after a committed Begin, and only while the lease is valid (Z02).
    pub(super) fn handle_begin_answer(&mut self, key: &Key, begun: bool, reason: String) {
        let has_lease = self.has_lease();
        let Some(attempt) = self.attempts.get_mut(key.token) else { return };
        let Stage::Asking(assignment) = attempt.stage().clone() else { return };
        let (key, token) = (assignment.key.clone(), key.token);
        if !begun {
            if attempt.asked_in.is_some() || attempt.journaled {
                self.decisions.push(Decision::Forget { token, journaled: true, has_folder: false });
            }
            self.attempts.remove(token);
            self.decisions.push(Decision::Refuse { key, reason });
        } else if let Some(stop) = &attempt.stop {
            let reason = format!("stopped before it started: {stop}");
            self.abandon(key, reason);
        } else if !has_lease {
            self.abandon(key, "the lease ran out before it started".into());
        } else {
            self.start(assignment);
        }
    }

    /// Journals that the attempt never started and never will.
    fn abandon(&mut self, key: Key, reason: String) {
        let token = key.token;
        if let Some(attempt) = self.attempts.get_mut(token) {
            attempt.journaled = true;
            let report = Report::bare(key.clone(), Outcome::NotStarted, reason.clone());
            self.attempts.set_stage(token, Stage::Concluding(report));
            self.decisions.push(Decision::Journal { token, facts: vec![Fact::Abandoned { key, reason }] });
        }
    }
}

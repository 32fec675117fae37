//! The engine of a small world, and how it came to its state.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use baton_plan::automation::Kind;

use crate::script::Script;

/// Waits beyond this are left out. It is long enough for every deadline of a recovery.
const HORIZON_MS: u64 = 200_000;

/// The lines that led to a world, newest first.
struct History(String, Option<Arc<History>>);

#[derive(Clone)]
pub(crate) struct Trail {
    pub(crate) script: Script,
    pub(crate) disturbances: Vec<String>,
    history: Option<Arc<History>>,
}

impl Trail {
    pub(crate) fn new(preparation: &str) -> Trail {
        let mut trail = Trail { script: Script::new(), disturbances: Vec::new(), history: None };
        assert!(trail.say(preparation[2..].trim_end().to_owned()), "{}", trail.script_text());
        trail
    }

    pub(crate) fn next_deadline_ms(&self) -> Option<u64> {
        self.script.state.next_deadline_ms().filter(|deadline_ms| *deadline_ms < HORIZON_MS)
    }

    /// Lets time jump to the next deadline.
    pub(crate) fn wait(&mut self) -> bool {
        let deadline_ms = self.next_deadline_ms().expect("a deadline");
        self.say(format!("wait {}", deadline_ms.saturating_sub(self.script.time_ms).max(1)))
    }

    /// The lines that led here, with the engine's answers.
    pub(crate) fn script_text(&self) -> String {
        let history = std::iter::successors(self.history.as_deref(), |line| line.1.as_deref());
        let mut lines: Vec<_> = history.map(|line| format!("> {}\n", line.0)).collect();
        lines.reverse();
        Script::new().replay(&lines.concat())
    }

    /// Sends one line to the engine. False if it is refused.
    pub(crate) fn say(&mut self, line: String) -> bool {
        let answer = self.script.replay(&format!("> {line}"));
        self.history = Some(Arc::new(History(line, self.history.take())));
        !["refused: ", "not current: ", "not found: ", "invalid: "]
            .iter()
            .any(|kind| answer.contains(&format!("\n  {kind}")))
    }

    /// Everything that can influence what happens next, without timelines, tokens and log indexes. The order of the
    /// disturbances stands for the order of the indexes that the guard compares.
    pub(crate) fn fingerprint(&self, hasher: &mut impl Hasher) {
        (&self.disturbances, self.script.time_ms).hash(hasher);
        for state in [Some(&self.script.state), self.script.backup.as_ref()].into_iter().flatten() {
            for run in state.runs.values() {
                (
                    &run.id,
                    run.status,
                    run.queued,
                    run.mode,
                    run.unattended,
                    run.guard.confirmed_at().is_some(),
                    &run.reason,
                )
                    .hash(hasher);
                run.frames
                    .iter()
                    .for_each(|frame| (&frame.params, frame.heading as u8, frame.ended).hash(hasher));
                for step in &run.steps {
                    (
                        step.status,
                        step.reason_text(),
                        step.direction,
                        step.approvals.len(),
                        step.not_before_ms,
                    )
                        .hash(hasher);
                    step.probing.as_ref().map(|asked| asked.answer).hash(hasher);
                    step.attempts
                        .iter()
                        .for_each(|attempt| (attempt.outcome, attempt.lapsed, attempt.gone).hash(hasher));
                }
            }
            state.next_deadline_ms().hash(hasher);
            state.contacts.by_region().values().for_each(|contact| contact.silent_since(1).hash(hasher));
            state.contacts.isolated().keys().for_each(|key| key.hash(hasher));
            state.service_facts("shop").hash(hasher);
            state
                .automations
                .enabled(Kind::Trigger)
                .for_each(|(_, one)| one.state.firings().len().hash(hasher));
        }
    }
}

//! The imagined targets of a practice: which steps have taken effect, and which harm was done. Has no side effects.

use std::collections::{BTreeMap, BTreeSet};

use baton_agent::attempt::{Assignment, Cause, Outcome, Report};
use baton_client::view::{Event, EventKind};

use super::card::{Card, Trouble};
use super::script::Script;

pub(crate) struct World {
    script: Script,
    card: Option<Card>,
    /// The number of the first attempt that got the card.
    played_at: Option<u32>,
    /// The effects of each step that was attempted, oldest first, by run and step.
    effects: BTreeMap<(String, String), Vec<Effect>>,
    /// The regions that steps have switched off.
    pub(super) isolated: BTreeSet<String>,
    harm: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    Done,
    Undone,
}

/// The effect that an attempt should have.
fn goal(attempt: &Assignment) -> Effect {
    let is_undo = attempt.environment.get("BATON_DIRECTION").is_some_and(|direction| direction == "undo");
    if is_undo { Effect::Undone } else { Effect::Done }
}

impl World {
    pub(crate) fn new(script: Script, card: Option<Card>) -> World {
        World {
            script,
            card,
            played_at: None,
            effects: BTreeMap::new(),
            isolated: BTreeSet::new(),
            harm: Vec::new(),
        }
    }

    pub(super) fn has_card(&self, step: &str) -> bool {
        self.card.as_ref().is_some_and(|card| card.step == step)
    }

    pub(crate) fn is_card_played(&self) -> bool {
        self.played_at.is_some()
    }

    /// Returns the trouble of an attempt, and how long it takes. A failure outlasts retries, until a person has reacted to it.
    pub(super) fn begin(&mut self, attempt: &Assignment, events: &[Event]) -> (Option<Trouble>, u64) {
        let key = &attempt.key;
        self.effects.entry((key.run.clone(), key.step.clone())).or_default();
        let is_end =
            |event: &Event| event.kind() == EventKind::AttemptEnded && event.step.as_ref() == Some(&key.step);
        let has_reaction = events
            .iter()
            .skip_while(|event| !is_end(event))
            .any(|event| event.fields.contains_key("operator"));
        let card = self.card.as_ref().filter(|card| card.step == key.step && goal(attempt) == Effect::Done);
        let trouble = card.map(|card| card.trouble).filter(|trouble| {
            *self.played_at.get_or_insert(key.attempt) == key.attempt
                || *trouble == Trouble::Fails && !has_reaction
        });
        let takes_ms = match trouble {
            _ if attempt.probe => 0,
            Some(Trouble::Hangs) => Some(attempt.timeout_ms).filter(|ms| *ms > 0).unwrap_or(u64::MAX),
            _ => self.script.answers.get(&key.step).map_or(0, |answer| answer.takes_ms),
        };
        (trouble, takes_ms)
    }

    /// Returns the report of an attempt whose time is over, and the last line of its log.
    pub(super) fn end(&mut self, attempt: &Assignment, trouble: Option<Trouble>) -> (Report, String) {
        let (key, goal) = (&attempt.key, goal(attempt));
        let answer = self.script.answers.get(&key.step).cloned().unwrap_or_default();
        let effects = self.effects.entry((key.run.clone(), key.step.clone())).or_default();
        let exited = |code: i32| {
            let (outcome, reason) = if code == 0 {
                (Outcome::Succeeded, String::new())
            } else {
                (Outcome::Failed, format!("exited with {code}"))
            };
            Report { exit_code: Some(code), ..Report::bare(key.clone(), outcome, reason) }
        };
        let unknown = Report::bare(key.clone(), Outcome::Unknown, "the connection to the target broke");
        if attempt.probe {
            let report = if trouble.is_some_and(Trouble::is_doubt) {
                unknown
            } else {
                exited(i32::from(effects.last() != Some(&goal)))
            };
            return (report, String::new());
        }
        let report = match trouble {
            Some(Trouble::Fails) => return (exited(1), "the target was busy, and refused the change".into()),
            Some(Trouble::NotHappened) => {
                return (unknown, "the request never reached the target; the change did not happen".into());
            }
            Some(Trouble::Hangs) => {
                let (report, line) = cut_short(attempt, "timed out");
                return (report.with_cause(Cause::TimedOut), line);
            }
            Some(Trouble::Happened) => unknown,
            None if goal == Effect::Undone => exited(0),
            None => Report {
                outputs: answer.outputs.clone(),
                stdout: answer.stdout,
                stderr: answer.stderr,
                ..exited(answer.exit_code)
            },
        };
        let (of, is_idempotent) = if goal == Effect::Undone {
            ("the undo of ", answer.is_undo_idempotent)
        } else {
            ("", answer.is_idempotent)
        };
        if effects.last() == Some(&goal) && !is_idempotent && !attempt.idempotent {
            self.harm.push(format!("{of}{} took effect twice", key.step));
        }
        effects.push(goal);
        if let Some(region) = answer.isolates {
            match goal {
                Effect::Done => self.isolated.insert(region),
                Effect::Undone => self.isolated.remove(&region),
            };
        }
        let outputs = answer.outputs.iter().map(|(key, value)| format!(", {key}={}", value.escape_debug()));
        (report, format!("the target applied the change{}", String::from_iter(outputs)))
    }

    /// Notes the steps of a run that were resolved against the truth.
    pub(crate) fn judge(&mut self, run: &str, events: &[Event]) {
        if let Some(Card { step, trouble: Trouble::Happened }) = &self.card
            && is_denied(step, events)
        {
            self.harm.push(format!("{step} was resolved as not having happened, but it took effect"));
        }
        let succeeded = events.iter().filter(|event| event.kind() == EventKind::StepSucceeded);
        for step in succeeded.filter_map(|event| event.step.clone()) {
            if self
                .effects
                .get(&(run.to_owned(), step.clone()))
                .is_some_and(|effects| !effects.contains(&Effect::Done))
            {
                self.harm.push(format!("{step} was resolved as succeeded, but it did not happen"));
            }
        }
    }

    pub(crate) fn harm(&self) -> &[String] {
        &self.harm
    }
}

/// Whether the first resolution of a step said that it did not happen.
fn is_denied(step: &str, events: &[Event]) -> bool {
    let own = || events.iter().filter(|event| event.step.as_deref() == Some(step));
    let resolved = own().find(|event| event.fields.get("choice").is_some_and(|choice| choice == "resolve"));
    resolved.is_some_and(|resolved| {
        let is_end =
            |event: &&Event| matches!(event.kind(), EventKind::StepSucceeded | EventKind::StepFailed);
        let end = own().filter(|event| event.sequence > resolved.sequence).find(is_end);
        end.is_none_or(|end| end.kind() == EventKind::StepFailed)
    })
}

/// As [`World::end`], for an attempt that was ended before its effect.
pub(super) fn cut_short(attempt: &Assignment, reason: &str) -> (Report, String) {
    let outcome = if attempt.idempotent && !attempt.probe { Outcome::Failed } else { Outcome::Unknown };
    (
        Report::bare(attempt.key.clone(), outcome, reason),
        "ended while waiting for the target; the change did not happen".into(),
    )
}

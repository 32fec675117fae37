//! The sentences that cluster versions 1 to 3 stored in runs, and the facts that their decisions read from text.

use std::borrow::Cow;

use baton_plan::expression::Expression;
use baton_plan::since::Rules;

use crate::legacy::{Recorded, Worded};
use crate::log::{Event, reason_suffix};
use crate::regions::objection::Objection;
use crate::run::reason::Reason;
use crate::run::state::{Run, Starter};

const JOURNALS: &str = "it waits for the journals of agents that may have done it in the time that was lost";

impl Worded for Reason {
    fn old_sentence(&self) -> String {
        match self {
            Reason::NotInMode => "it is not done in this mode".into(),
            Reason::NoAgent(missing) => missing.describe("came and was turned away"),
            Reason::Journals(agents) => {
                format!("{JOURNALS}: {}; if one is gone for good, declare its region lost", agents.join(", "))
            }
            Reason::Isolation(asked) if asked.1 == Objection::NotSilent => {
                format!("isolate region {0}? region {0} is not silent any more", asked.0)
            }
            Reason::IsolationUnneeded => "nothing follows that relies on it".into(),
            Reason::EvaluatingSuccess => "what it answered is being judged".into(),
            Reason::Decided(by) => format!("{} says so{}", by.0, reason_suffix(&by.1)),
            Reason::OutputsMissing(why) => {
                format!("it took effect, but its outputs are not all there: {why}")
            }
            Reason::ChildUndone(why) => format!("{why}; what it had done was undone"),
            Reason::JournalMoved => "its agent's journal came back in another place".into(),
            Reason::ReportLost => "how it ended was told in the time that was lost".into(),
            Reason::AttemptLost => "it belongs to the time that was lost, and so does its end".into(),
            Reason::Superseded => "it was followed by another in the time that was lost".into(),
            Reason::OtherIds => {
                "it was made in the lost time, under the ids of another run of `finally`".into()
            }
            same => same.to_string(),
        }
    }
}

impl Recorded<Reason> {
    /// The reason, for decisions that depend on its variant.
    pub fn cause(&self) -> Cow<'_, Reason> {
        self.value(read)
    }
}

/// Finds those reasons in a sentence whose details vary. Only their variants are exact.
fn read(sentence: &str) -> Reason {
    if sentence.starts_with(JOURNALS) {
        Reason::Journals(Vec::new())
    } else if sentence.starts_with("real run ") {
        Reason::RealRun(String::new())
    } else if sentence.starts_with("timed out") {
        Reason::TimedOut(sentence.to_owned())
    } else if sentence.starts_with("reported late") {
        Reason::ReportedLate(None)
    } else {
        sentence.into()
    }
}

/// Whether a condition reads `run.mode`.
pub(crate) fn reads_mode(condition: &Expression, rules: Rules) -> bool {
    if !rules.parses_conditions() {
        return condition.source().contains("run.mode");
    }
    // A plan that was registered earlier does not say what its conditions read. Another evaluation does no harm.
    condition.reads(&["run", "mode"]).unwrap_or_else(|| condition.source().contains("run"))
}

impl Run {
    /// The trigger that started the run.
    pub(crate) fn trigger(&self) -> Option<&str> {
        match &self.starter {
            Starter::Unrecorded => self.operator.strip_prefix("trigger "),
            Starter::Trigger(name) => Some(name),
            Starter::Other => None,
        }
    }

    /// The question whether the run shall begin, without a `warning` that was added later.
    pub(crate) fn plain_question(&self, warning: &str) -> &str {
        let asked = self.timeline.iter().find_map(|entry| match &entry.event {
            Event::RunPaused { reason } if self.starter != Starter::Unrecorded => Some(reason.as_str()),
            _ => None,
        });
        asked.or_else(|| self.reason.as_deref()?.split(warning).next()).unwrap_or_default()
    }
}

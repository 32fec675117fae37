//! Why a step or an attempt has its status. Decisions read these values, and never their sentences.
//!
//! The order of the variants is the format on disk: only append. Timelines quote the sentences, so a new wording needs a
//! cluster version.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::agents::missing::NoAgent;
use crate::log::{Outcome, reason_suffix};
use crate::regions::objection::Objection;
use crate::services::warning::LimitWarning;

/// Why a step or an attempt has its status.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reason {
    /// A message for people on which nothing depends, such as the words of an action or of a plan.
    Text(String),
    /// The run's mode leaves the step out.
    NotInMode,
    /// The step's condition is false.
    ConditionFalse,
    /// The step lacks something that steps share. [`State::reason`](crate::State::reason) says what it lacks now.
    Turn,
    /// No available agent can do the step.
    NoAgent(Box<NoAgent>),
    /// After a restore, these agents have not reported their journals.
    Journals(Vec<String>),
    /// A person must say whether machines were restored.
    DataConfirmation,
    /// A person is asked whether to isolate this region in spite of an objection.
    Isolation(Box<(String, Objection)>),
    /// The isolation is not confirmed, but no step is left that needs it.
    IsolationUnneeded,
    /// The start of this real run has ended the fault.
    RealRun(String),
    /// The leader evaluates the step's `success`.
    EvaluatingSuccess,
    /// A person decided it: their name and their reason.
    Decided(Box<(String, String)>),
    /// The step took effect, but some of its outputs are missing, for this reason.
    OutputsMissing(String),
    /// The step's child plan failed for this reason, and was undone.
    ChildUndone(String),
    /// The attempt ran out of time. The text is the agent's.
    TimedOut(String),
    /// The attempt's report came when it was no longer awaited.
    ReportedLate(Option<Outcome>),
    /// The journal of the attempt's agent has turned up on another host.
    JournalMoved,
    /// The attempt was granted before the backup, and its report went to the lost cluster.
    ReportLost,
    /// The attempt was granted after the backup, and its report went to the lost cluster.
    AttemptLost,
    /// Another attempt followed this one after the backup.
    Superseded,
    /// Another run of `finally` made the attempt, with another `BATON_RUN` and `BATON_REQUEST_ID`.
    OtherIds,
    /// The step relies on the isolation of this region by this step, which does not hold. True if the region answers.
    NotIsolated(Box<(String, String, bool)>),
    /// The step needs the process of this step, which has ended.
    ProcessEnded(String),
    /// The step could break a limit of a service.
    ServiceLimit(Box<LimitWarning>),
    /// The service was active before the step, and its probe has confirmed that.
    AlreadyActive,
    /// The guard judges the step after the next measurement of this dataset.
    Measurement(String),
}

impl From<String> for Reason {
    fn from(text: String) -> Reason {
        Reason::Text(text)
    }
}

impl From<&str> for Reason {
    fn from(text: &str) -> Reason {
        Reason::Text(text.to_owned())
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::Text(text) | Reason::TimedOut(text) => f.write_str(text),
            Reason::NotInMode => f.write_str("this mode leaves it out"),
            Reason::ConditionFalse => f.write_str("its condition is false"),
            Reason::Turn => f.write_str("it waits for its turn"),
            Reason::NoAgent(missing) => missing.fmt(f),
            Reason::Journals(agents) => write!(
                f,
                "it waits for the journals of agents that may have run it after the backup: {}; if one is gone for good, \
                 remove it with `baton agent remove NAME`",
                agents.join(", ")
            ),
            Reason::DataConfirmation => f.write_str(
                "it waits for a person: was any machine restored from an older copy? `baton cluster confirm-data current` if not, \
                 else `baton cluster confirm-data restored`",
            ),
            Reason::Isolation(asked) => write!(f, "isolate region {}? {}", asked.0, asked.1),
            Reason::NotIsolated(about) => {
                let (region, step, answers) = &**about;
                let fact = if *answers { "answers" } else { "may still act" };
                write!(f, "region {region} {fact}, so the isolation by {step} does not hold: two sides may be active at once")
            }
            Reason::ProcessEnded(step) => write!(f, "the process of {step} has ended, and this step needs it"),
            Reason::ServiceLimit(warning) => warning.fmt(f),
            Reason::AlreadyActive => f.write_str("the service was active there already, and its probe confirms that"),
            Reason::Measurement(data) => write!(f, "it waits for the next measurement of {data}"),
            Reason::IsolationUnneeded => f.write_str("no remaining step relies on the isolation"),
            Reason::RealRun(run) => write!(f, "real run {run} began"),
            Reason::EvaluatingSuccess => f.write_str("evaluating `success`"),
            Reason::Decided(by) => write!(f, "decided by {}{}", by.0, reason_suffix(&by.1)),
            Reason::OutputsMissing(why) => write!(f, "it took effect, but some of its outputs are missing: {why}"),
            Reason::ChildUndone(why) => write!(f, "{why}; the plan's steps were undone"),
            Reason::ReportedLate(outcome) => write!(f, "reported late: {}", outcome.map_or("never started", Outcome::word)),
            Reason::JournalMoved => f.write_str("its agent's journal was moved to another host"),
            Reason::ReportLost => f.write_str("its result was reported after the backup, and is lost"),
            Reason::AttemptLost => f.write_str("it ran after the backup, and its result is lost"),
            Reason::Superseded => f.write_str("another attempt followed it after the backup"),
            Reason::OtherIds => f.write_str("it ran after the backup, with the ids of another run of `finally`"),
        }
    }
}

impl Reason {
    /// The dataset whose next measurement may let the step begin.
    pub(crate) fn dataset(&self) -> Option<&str> {
        match self {
            Reason::Measurement(data) => Some(data),
            Reason::ServiceLimit(warning) => Some(&warning.loss()?.data),
            _ => None,
        }
    }

    /// Whether the guard warns that a condition of the step does not hold.
    pub(crate) fn is_warning(&self) -> bool {
        matches!(self, Reason::NotIsolated(_) | Reason::ProcessEnded(_) | Reason::ServiceLimit(_))
    }
}

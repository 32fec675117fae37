//! Why no available agent can do a step.
//!
//! The order of the variants is the format on disk: only append.

use std::fmt;

use baton_plan::duration;
use serde::{Deserialize, Serialize};

/// No available agent can do a step.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NoAgent {
    pub(crate) region: String,
    pub(crate) cause: NoAgentCause,
    /// Set once the step has waited for so many milliseconds that it needs a person.
    pub(crate) overdue: Option<(u64, Advice)>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum NoAgentCause {
    NoneLive,
    /// None is live, and this one tried to join.
    Refused {
        agent: String,
        reason: String,
    },
    /// None of the live ones is an agent that the step wants.
    NoneFits {
        wanted: String,
    },
    /// The region is lost, and no agent of another region is live.
    NoneElsewhere,
    /// The agent with the step's attempt is silent, and no other can take over.
    Silent {
        others_are_busy: bool,
    },
}

/// What a person can do about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Advice {
    StartElsewhere,
    Start,
    StartOrDeclareLost,
}

impl NoAgent {
    pub(crate) fn new(region: &str, cause: NoAgentCause) -> NoAgent {
        NoAgent { region: region.to_owned(), cause, overdue: None }
    }

    /// The sentence, with these words for a refusal.
    pub(crate) fn describe(&self, was_refused: &str) -> String {
        let region = &self.region;
        let cause = match &self.cause {
            NoAgentCause::NoneLive => format!("no agent in {region} is live"),
            NoAgentCause::Refused { agent, reason } => {
                format!("no agent in {region} is live; {agent} {was_refused}: {reason}")
            }
            NoAgentCause::NoneFits { wanted } => format!("no live agent in {region} {wanted}"),
            NoAgentCause::NoneElsewhere => {
                format!("region {region} was declared lost, and no agent of another region is live")
            }
            NoAgentCause::Silent { others_are_busy } => {
                let lacks = if *others_are_busy { "has a free slot" } else { "is live" };
                format!("its agent is silent, and no other agent in {region} {lacks}")
            }
        };
        let Some((patience_ms, advice)) = self.overdue else { return cause };
        let advice = match advice {
            Advice::StartElsewhere => "start an agent in a region that is not lost".into(),
            Advice::Start => "start one there".into(),
            Advice::StartOrDeclareLost => format!(
                "start one there; or, if nothing there can act any more, say so with `baton region declare-lost {region} \
                 --reason \"…\"`"
            ),
        };
        format!("{cause}, for more than {}: {advice}", duration::format(patience_ms))
    }
}

impl fmt::Display for NoAgent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe("was refused"))
    }
}

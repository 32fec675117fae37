//! Which agents may do a step, if the plan does not leave it to all of the region.

use std::collections::BTreeMap;
use std::fmt;

use baton_plan::plan::AgentChoice;
use baton_plan::reference::Template;

use crate::agents::state::Agent;

/// The agents that a step wants, with references filled in.
pub(crate) enum WantedAgents {
    /// Those with all of these labels.
    Labels(BTreeMap<String, String>),
    /// The one with this name.
    Name(String),
}

impl WantedAgents {
    /// The agents of a step's choice. `fill` fills in references.
    pub(crate) fn new(choice: &AgentChoice, fill: impl Fn(&Template) -> String) -> WantedAgents {
        match choice {
            AgentChoice::Name(name) => WantedAgents::Name(fill(name)),
            AgentChoice::Labels(labels) => WantedAgents::Labels(
                labels.iter().map(|(label, value)| (label.clone(), fill(value))).collect(),
            ),
        }
    }

    /// The same, if all references have values.
    pub(crate) fn if_known(
        choice: &AgentChoice,
        fill: impl Fn(&Template) -> Option<String>,
    ) -> Option<WantedAgents> {
        let is_known = match choice {
            AgentChoice::Name(name) => fill(name).is_some(),
            AgentChoice::Labels(labels) => labels.iter().all(|(_, value)| fill(value).is_some()),
        };
        is_known.then(|| WantedAgents::new(choice, |text| fill(text).unwrap_or_default()))
    }

    pub(crate) fn fits(&self, agent: &Agent) -> bool {
        match self {
            WantedAgents::Labels(labels) => {
                labels.iter().all(|(label, value)| agent.join.labels.get(label) == Some(value))
            }
            WantedAgents::Name(name) => agent.join.instance.agent == *name,
        }
    }
}

impl fmt::Display for WantedAgents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WantedAgents::Labels(labels) => {
                let labels: Vec<_> = labels.iter().map(|(label, value)| format!("{label}={value}")).collect();
                write!(f, "has {}", labels.join(", "))
            }
            WantedAgents::Name(name) => write!(f, "is {name}"),
        }
    }
}

//! The changes of services that steps are expected to make.

use std::collections::BTreeSet;

use baton_plan::plan::{Action, Step};
use baton_plan::reference::{Scope, Template};
use baton_plan::size::MAX_NAME_BYTES;

use crate::access::name_matching;
use crate::agents::state::Agents;
use crate::agents::wanted::WantedAgents;

/// A change that a step is expected to make.
pub(crate) struct Planned {
    pub(crate) change: Change,
    pub(crate) has_condition: bool,
    /// The region of the agent that would make it, if that is known.
    pub(crate) agent_region: Option<String>,
    pub(crate) agents: Option<WantedAgents>,
    /// The regions without a live agent in which steps must succeed before it.
    pub(crate) absent: Vec<String>,
}

impl Planned {
    /// The agents that would accept the step now.
    pub(crate) fn candidates<'a>(&'a self, agents: &'a Agents) -> impl Iterator<Item = &'a String> {
        let there = self.agent_region.iter().flat_map(|region| agents.in_region(region));
        let fitting = there.filter(|agent| self.agents.as_ref().is_none_or(|wanted| wanted.fits(agent)));
        fitting.filter(|agent| agent.live && !agent.is_drained()).map(|agent| &agent.join.instance.agent)
    }
}

/// The expected effects of some steps. A region is empty if it is not known yet.
#[derive(Default)]
pub(crate) struct Intent {
    pub(crate) changes: Vec<Planned>,
    pub(crate) isolations: Vec<String>,
}

impl Intent {
    pub(crate) fn add(&mut self, step: &Step, scope: &impl Scope) {
        let render = |text: &Template| text.render_start(scope, MAX_NAME_BYTES).ok();
        let region = |text: &Template| render(text).map(|name| name_matching::normalize(&name));
        self.isolations.extend(step.isolates.0.as_deref().map(|text| region(text).unwrap_or_default()));
        for change in step.activity_changes() {
            let is_command = matches!(step.work.action, Action::Command(_));
            let wanted = step.agents.0.as_deref();
            self.changes.push(Planned {
                change: Change {
                    service: change.service.clone(),
                    region: region(&change.region).unwrap_or_default(),
                    activates: change.activates,
                },
                absent: Vec::new(),
                has_condition: step.when.is_some(),
                agent_region: step.region.as_ref().filter(|_| is_command).and_then(region),
                agents: wanted.and_then(|choice| WantedAgents::if_known(choice, render)),
            });
        }
    }

    /// Whether a change has no `when`. Otherwise the plan has other work, of which no record tells.
    pub(crate) fn is_certain(&self) -> bool {
        self.changes.iter().any(|one| !one.has_condition)
    }

    pub(crate) fn services(&self) -> BTreeSet<&str> {
        self.changes.iter().map(|one| &*one.change.service).collect()
    }

    pub(crate) fn has_activation(&self) -> bool {
        self.changes.iter().any(|one| one.change.activates)
    }

    pub(crate) fn activations<'a>(&'a self, service: &'a str) -> impl Iterator<Item = &'a Planned> + Clone {
        self.changes.iter().filter(move |one| one.change.activates && one.change.service == service)
    }

    /// The regions in which it deactivates a service, or that it isolates in order to activate the service.
    pub(crate) fn stops(&self, service: &str) -> BTreeSet<&str> {
        let changes = self.changes.iter().map(|one| &one.change);
        let own = changes.filter(|change| !change.activates && change.service == service);
        let isolated = self.isolations.iter().filter(|_| self.activations(service).next().is_some());
        own.map(|change| &change.region).chain(isolated).map(String::as_str).collect()
    }
}

/// A change that a step makes in its current direction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) service: String,
    /// Empty if its references have no value.
    pub(crate) region: String,
    pub(crate) activates: bool,
}

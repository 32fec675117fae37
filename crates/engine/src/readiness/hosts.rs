//! Finds work that must be done on the host of a server, and that another agent of the region could get.

use std::collections::BTreeSet;

use baton_plan::plan::{Action, Command, StepIndex};
use baton_plan::service::Service;

use crate::readiness::played::PlayedRun;
use crate::readiness::scenario::Survey;
use crate::readiness_results::Problem;
use crate::run::standing;
use crate::state::State;

impl Survey {
    /// A side with a lease is one host. For any other service, only the agent of its check suggests that.
    pub(super) fn check_hosts(&mut self, real: &State, played: &PlayedRun<'_>) {
        let mut services = BTreeSet::new();
        for index in 0..played.run.steps.len() {
            for change in &played.step(index).service_changes.0 {
                let Some((service, _)) = real.service(&change.service) else { continue };
                if Some(&change.region) == played.step(index).region.as_ref() {
                    self.add_by_lease(service, misplaced_step(real, played, index, service));
                }
                if change.activates && services.insert(&change.service) {
                    self.add_by_lease(service, misplaced_probes(real, service));
                }
            }
        }
    }

    fn add_by_lease(&mut self, service: &Service, found: impl IntoIterator<Item = Problem>) {
        if service.lease_ms.is_some() { &mut self.problems } else { &mut self.warnings }.extend(found);
    }
}

fn has_one_host(service: &Service) -> bool {
    service.lease_ms.is_some() || service.check.as_ref().is_some_and(|check| check.agent.is_some())
}

/// The agents of a region, if there are several.
fn several_agents(state: &State, region: &str) -> Option<String> {
    let agents = state.agents.in_region(region).filter(|agent| !agent.drained);
    let names = Vec::from_iter(agents.map(|agent| agent.join.instance.agent.as_str()));
    (names.len() > 1).then(|| names.join(", "))
}

fn is_process(command: &Command) -> bool {
    !matches!(command, Command::Native(_))
}

fn misplaced_step(
    real: &State,
    played: &PlayedRun<'_>,
    index: StepIndex,
    service: &Service,
) -> Option<Problem> {
    let step = played.step(index);
    let is_local = match &step.uses {
        Some(uses) if uses.is_builtin() => uses.acts_on_own_host(),
        _ => {
            has_one_host(service)
                && matches!(&step.work.action, Action::Command(command) if is_process(command))
        }
    };
    // Each agent that could get the step is asked its `ready`.
    if !is_local || step.agents.0.is_some() || played.ready_check(index).is_some() {
        return None;
    }
    let region = standing::region(played.run, &played.state.plans, index)?;
    let agents = several_agents(real, &region).filter(|_| service.regions.contains(&region))?;
    let what = format!(
        "it changes the server of {}, and any of {agents} could get it; name the agent on the server's host with `agent`",
        service.about.name
    );
    Some(played.problem(index, what, played.show_command(index)))
}

/// The check of a service, and the measurements of its datasets, that are processes without an `agent`.
fn misplaced_probes(state: &State, service: &Service) -> Vec<Problem> {
    let name = &service.about.name;
    let describe = |work: String, region: &str, next: String| {
        let agents = several_agents(state, region).filter(|_| has_one_host(service))?;
        let what =
            format!("{work} could go to any of {agents}; name the agent on the server's host with `agent`");
        Some(Problem { region: Some(region.to_owned()), ..Problem::new(what, next) })
    };
    let mut found = Vec::new();
    if service.check.as_ref().is_some_and(|check| check.agent.is_none() && is_process(&check.command)) {
        found.extend(service.regions.iter().filter_map(|region| {
            describe(format!("the check of {name}"), region, format!("baton service show {name}"))
        }));
    }
    for (dataset, _) in service.data.iter().filter_map(|data| state.dataset(data)) {
        let data = &dataset.about.name;
        let probes = dataset
            .copies
            .values()
            .filter(|copy| !copy.by.is_periodic())
            .filter_map(|copy| copy.behind.as_ref());
        // A probe with parameters comes from a template, which is told where the server is.
        let local = probes
            .filter(|probe| probe.agent.is_none() && probe.params.is_empty() && is_process(&probe.command));
        found.extend(local.filter_map(|probe| {
            describe(format!("the measurement of {data}"), &probe.region, format!("baton data show {data}"))
        }));
    }
    found
}

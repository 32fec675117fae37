//! Overrides the capacity of a resource for the whole cluster.

use std::collections::BTreeSet;

use baton_plan::native::FAULT_RESOURCE;

use crate::log::{Answer, Event, Moment, Rejection, Reply, Request};
use crate::run::scope;
use crate::run::state::Run;
use crate::schedule::wake::WakeScope;
use crate::state::State;

impl State {
    /// Sets a resource's capacity for the whole cluster. Units that are drawn stay drawn. The change is recorded in
    /// active runs whose plans declare the resource.
    pub(crate) fn set_capacity(
        &mut self,
        at: Moment,
        request: &Request,
        name: &str,
        capacity: Option<u32>,
        reason: &str,
    ) -> Reply {
        if name.is_empty() {
            return Err(Rejection::Invalid("the resource has no name".into()));
        }
        self.require_declared_resource(name)?;
        let resource = self.resources.by_name.entry(name.to_owned()).or_default();
        resource.set = capacity;
        if capacity.is_none() && resource.drawn.is_empty() {
            self.resources.by_name.remove(name);
        }
        for run in self.active_ids(|run| self.draws_on(run, name)) {
            let resource = name.to_owned();
            let operator = request.operator.clone();
            let event = Event::CapacitySet { resource, capacity, operator, reason: reason.to_owned() };
            self.transition(at, &run, |transition| transition.record(event));
        }
        self.wake_waiting_runs(at, WakeScope::Anything);
        Ok(Answer::Done)
    }

    /// Refuses a resource that no plan declares: it is a typing error.
    fn require_declared_resource(&self, name: &str) -> Result<(), Rejection> {
        let newest = self.plans.values().filter_map(|history| history.version(None));
        let declared = newest.flat_map(|version| &version.plan.resources).map(|one| one.name.as_str());
        let known: BTreeSet<_> = declared.chain(self.resources.by_name.keys().map(String::as_str)).collect();
        let under_way = || self.active_runs().any(|run| self.draws_on(run, name));
        if known.contains(name) || name == FAULT_RESOURCE || under_way() {
            return Ok(());
        }
        let known = Vec::from_iter(known).join(", ");
        Err(Rejection::NotFound(format!("no plan declares a resource `{name}`; the resources are: {known}")))
    }

    fn draws_on(&self, run: &Run, name: &str) -> bool {
        let resources = |frame| scope::version(run, &self.plans, frame).plan.resources.iter();
        (0..run.frames.len()).flat_map(resources).any(|resource| resource.name == name)
    }
}

//! A copy of the state in which one run exists.

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_plan::automation::Kind;
use baton_plan::plan::AgentChoice;

use crate::agents::state::{Agent, Agents};
use crate::automations::state::Automations;
use crate::log::{Join, Stamp};
use crate::run::locks::Locks;
use crate::run::resources::{Resource, Resources};
use crate::run::state::Run;
use crate::services::state::Services;
use crate::services::steps::changed_services;
use crate::state::State;

/// With this many slots on equal agents, no run in a forecast waits for a slot.
const ENOUGH_SLOTS: u32 = 1000;

impl State {
    /// A copy of the state at this cluster time in which only this run exists: all others have let go of what they held.
    /// A forecast plays it to its end.
    pub fn with_only(&self, run: &Run, now_ms: u64) -> State {
        let id = &run.id;
        let own = self.locks.by_name.iter().filter(|(_, lock)| lock.owner.run == *id);
        let mut locks = Locks::default();
        locks.by_name = own.map(|(name, lock)| (name.clone(), lock.clone())).collect();
        let resource = |resource: &Resource| {
            let drawn = resource.drawn.iter().filter(|((of, _), _)| of == id);
            Resource { drawn: drawn.map(|(key, units)| (key.clone(), *units)).collect(), ..*resource }
        };
        let resources = self.resources.by_name.iter();
        let resources: BTreeMap<_, _> =
            resources.map(|(name, known)| (name.clone(), resource(known))).collect();
        let plans = run.frames.iter().map(|frame| &frame.plan).chain(run.pins.keys());
        let plans = plans.filter_map(|name| Some((name.clone(), self.plans.get(name)?.clone())));
        let (mut automations, mut services) = (Automations::default(), Services::default());
        for name in changed_services(run, &self.plans) {
            let file = self.automations.by_name.get_key_value(&(Kind::Service, name.to_owned()));
            automations.by_name.extend(file.map(|(key, file)| (key.clone(), Arc::clone(file))));
            services
                .by_name
                .extend(self.services.by_name.get(name).map(|record| (name.to_owned(), Arc::clone(record))));
        }
        let one = |set: &std::collections::BTreeSet<String>| set.get(id).cloned().into_iter().collect();
        State {
            version: self.version,
            stamp: Stamp { time_ms: now_ms.max(self.stamp.time_ms), ..self.stamp },
            leader: self.leader,
            tokens: self.tokens,
            started: self.started,
            plans: plans.collect(),
            runs: BTreeMap::from([(id.clone(), run.clone().into())]),
            by_start: BTreeMap::from([(run.number, id.clone())]),
            active: one(&self.active),
            blocked: one(&self.blocked),
            awaiting_evaluation: one(&self.awaiting_evaluation),
            alarms: run.alarm_ms.map(|alarm_ms| (alarm_ms, id.clone())).into_iter().collect(),
            agents: self.agents_for(run),
            locks,
            resources: Resources { by_name: resources, freed: 0 },
            lost: self.lost_for(run).into_owned(),
            contacts: self.contacts.clone(),
            automations,
            services,
            ..State::default()
        }
    }

    /// The agents that have a part in this run, and as many others as it can use. A forecast copies them for each draw, which
    /// takes seconds with thousands of them.
    fn agents_for(&self, run: &Run) -> Agents {
        let wants_one = self.names_an_agent(run);
        let mut agents = Agents::default();
        let mut slots = BTreeMap::new();
        for agent in self.agents.by_name.values() {
            let open = agent.open.iter().filter(|(_, (of, _))| *of == run.id);
            let open: BTreeMap<_, _> = open.map(|(token, held)| (*token, held.clone())).collect();
            let Join { region, labels, slots: own, .. } = &agent.join;
            let alike = slots.entry((agent.live, region, labels)).or_insert(0_u32);
            if *alike < ENOUGH_SLOTS || wants_one || !open.is_empty() {
                *alike = alike.saturating_add(*own);
                agents.add(Agent { join: agent.join.clone(), open, ..*agent });
            }
        }
        agents
    }

    /// Whether a step of the run may only be done by an agent of a certain name.
    fn names_an_agent(&self, run: &Run) -> bool {
        let plans = run.pins.iter().map(|(name, version)| (name, *version)).chain([(&run.plan, run.version)]);
        let plans = plans.filter_map(|(name, version)| self.plans.get(name)?.version(Some(version)));
        let mut steps = plans.flat_map(|version| &version.plan.steps);
        steps.any(|step| matches!(step.agents.0.as_deref(), Some(AgentChoice::Name(_))))
    }
}

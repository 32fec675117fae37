//! Copies of the state in which a run is played, and what happens to regions there.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::automation::Kind;
use baton_plan::plan::{AgentChoice, Step, StepIndex};

use crate::agents::state::{Agent, Agents};
use crate::automations::state::Automations;
use crate::command::Command;
use crate::locks::Locks;
use crate::log::{ContactUpdate, Direction, Join, SilentCoordinators, Stamp};
use crate::run::isolating;
use crate::run::resources::{Resource, Resources};
use crate::run::state::Run;
use crate::services::state::Services;
use crate::state::State;

/// With this many slots on equal agents, no run in a forecast waits for a slot.
const ENOUGH_SLOTS: u32 = 1000;

impl State {
    /// A copy of the state at this cluster time in which only this run exists: all others have let go of what they held.
    /// A forecast plays it to its end.
    pub fn with_only(&self, run: &Run, now_ms: u64) -> State {
        State {
            stamp: Stamp { time_ms: now_ms.max(self.stamp.time_ms), ..self.stamp },
            lost: self.lost_for(run).into_owned(),
            ..self.part(&[run], &BTreeSet::new())
        }
    }

    /// A copy with only these runs and what they hold, their plans and these others, and the services of the plans.
    pub(crate) fn part(&self, runs: &[&Run], plans: &BTreeSet<String>) -> State {
        let ids = BTreeSet::from_iter(runs.iter().map(|run| run.id.clone()));
        let own = self.locks.by_name.iter().filter(|(_, lock)| ids.contains(&lock.owner.run));
        let mut locks = Locks::default();
        locks.by_name = own.map(|(name, lock)| (name.clone(), lock.clone())).collect();
        let resource = |resource: &Resource| {
            let drawn = resource.drawn.iter().filter(|((of, _), _)| ids.contains(of));
            Resource { drawn: drawn.map(|(key, units)| (key.clone(), *units)).collect(), ..*resource }
        };
        let resources = self.resources.by_name.iter().map(|(name, known)| (name.clone(), resource(known)));
        let pinned = runs.iter().flat_map(|run| {
            let pins = run.pins.iter().map(|(name, version)| (name, Some(*version)));
            pins.chain([(&run.plan, Some(run.version))])
        });
        let named = plans.iter().filter_map(|name| self.newest_version(name));
        let in_use = pinned.clone().filter_map(|(name, version)| self.plans.get(name)?.version(version));
        let used: Vec<_> = named.chain(in_use).collect();
        let plans = plans.iter().chain(pinned.map(|(name, _)| name));
        let (mut automations, mut services) = (Automations::default(), Services::default());
        for version in &used {
            let plan = &version.plan;
            let conditions = plan.steps.iter().flat_map(Step::conditions);
            let reading: Vec<_> = conditions.filter(|one| one.reads(&["services"]) == Some(true)).collect();
            let is_read =
                |name: &&str| reading.iter().any(|one| one.reads(&["services", name]) == Some(true));
            let read = self.service_names().filter(is_read);
            for name in plan.services_in_defaults().chain(plan.changed_services()).chain(read) {
                automations.copy_from(&self.automations, Kind::Service, name);
                services.copy_from(&self.services, name);
            }
        }
        let mut steps = used.iter().flat_map(|version| &version.plan.steps);
        let names_an_agent = steps.any(|step| matches!(step.agents.0.as_deref(), Some(AgentChoice::Name(_))));
        let kept = |set: &BTreeSet<String>| set & &ids;
        State {
            version: self.version,
            stamp: self.stamp,
            leader: self.leader,
            tokens: self.tokens,
            started: self.started,
            plans: plans.filter_map(|name| Some((name.clone(), self.plans.get(name)?.clone()))).collect(),
            runs: runs.iter().map(|run| (run.id.clone(), Arc::new((*run).clone()))).collect(),
            by_start: runs.iter().map(|run| (run.number, run.id.clone())).collect(),
            active: kept(&self.active),
            blocked: kept(&self.blocked),
            awaiting_evaluation: kept(&self.awaiting_evaluation),
            alarms: runs.iter().filter_map(|run| Some((run.alarm_ms?, run.id.clone()))).collect(),
            agents: self.agents_for(&ids, names_an_agent),
            locks,
            resources: Resources { by_name: resources.collect(), freed: 0 },
            lost: self.lost.clone(),
            contacts: self.contacts.clone(),
            automations,
            services,
            ..State::default()
        }
    }

    /// The agents that have a part in these runs, and as many others as a run can use. A forecast copies them for each draw,
    /// which takes seconds with thousands of them.
    fn agents_for(&self, runs: &BTreeSet<String>, keeps_all: bool) -> Agents {
        let mut agents = Agents::default();
        let mut slots = BTreeMap::new();
        for agent in self.agents.by_name.values() {
            let open = agent.open.iter().filter(|(_, (of, _))| runs.contains(of));
            let open: BTreeMap<_, _> = open.map(|(token, held)| (*token, held.clone())).collect();
            let Join { region, labels, slots: own, .. } = &agent.join;
            let alike = slots.entry((agent.live, agent.is_drained(), region, labels)).or_insert(0_u32);
            if *alike < ENOUGH_SLOTS || keeps_all || !open.is_empty() {
                *alike = alike.saturating_add(*own);
                agents.add(Agent { join: agent.join.clone(), open, ..*agent });
            }
        }
        agents
    }

    /// What the log records when a region vanishes with so many coordinators, and coordinators in these regions notice it.
    pub fn silence(
        &self,
        region: &str,
        observers: impl Iterator<Item = String>,
        vanished: u32,
    ) -> Vec<Command> {
        let known = self.contacts.by_region().get(region).map(|contact| contact.coordinators);
        let coordinators =
            known.filter(|_| !self.answers(region)).unwrap_or(SilentCoordinators { stopped: 0, vanished });
        let unanswered_ms = observers.map(|observer| (observer, 0)).collect();
        let update = ContactUpdate { heard_by: BTreeSet::new(), unanswered_ms, coordinators };
        let observe = Command::ObserveRegions { seen: BTreeMap::from([(region.to_owned(), update)]) };
        [self.foresee_leases(|other| other == region), self.expiries(region), vec![observe]].concat()
    }

    /// What the log records when no agent of a region renews its lease.
    pub fn expiries(&self, region: &str) -> Vec<Command> {
        let live = self.agents.in_region(region).filter(|agent| agent.live);
        live.map(|agent| Command::ExpireAgent { instance: agent.join.instance.clone() }).collect()
    }

    /// The region that the current attempt of a step cuts off.
    pub fn region_cut_off_by(&self, run: &Run, index: StepIndex) -> Option<String> {
        let acts = !run.drill && run.steps[index].direction == Direction::Do;
        isolating::isolates(run, &self.plans, index).filter(|_| acts)
    }
}

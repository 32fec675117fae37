//! Agents, regions, locks and resources, which runs share.

use std::collections::{BTreeMap, BTreeSet};

use baton_api as api;
use baton_engine::agents::Agent;
use baton_engine::locks::{Lock, Owner};
use baton_engine::run::Run;
use baton_engine::scope::{self, RunScope};
use baton_engine::step::Status;
use baton_engine::{State, resources::Resource};
use baton_plan::open_number::is_open_number;
use baton_plan::plan::StepIndex;

/// Every agent that the cluster knows.
pub(crate) fn agents(state: &State) -> Vec<api::AgentView> {
    let agents = state.agents.by_name.values();
    let view = |agent: &Agent| api::AgentView {
        name: agent.join.instance.agent.clone(),
        region: agent.join.region.clone(),
        status: if agent.live { "live" } else { "silent" }.into(),
        running: agent.open.len() as u32,
        slots: agent.join.slots,
        labels: agent.join.labels.clone(),
        drained: agent.live && agent.is_drained(),
    };
    agents.map(view).collect()
}

/// A warning for each region whose live agents are all drained.
pub(crate) fn drain_warnings(agents: &[api::AgentView]) -> Vec<String> {
    let mut drained: BTreeMap<_, _> =
        agents.iter().filter(|agent| agent.drained).map(|agent| (&agent.region, &agent.name)).collect();
    for agent in agents.iter().filter(|agent| agent.status == "live" && !agent.drained) {
        drained.remove(&agent.region);
    }
    let warning = |(region, agent): (&String, &String)| {
        format!(
            "no step can run in {region}, because every live agent there is drained or being stopped: start one, or run \
             `baton agent resume {}`",
            baton_plan::shell::quoted(agent)
        )
    };
    drained.into_iter().map(warning).collect()
}

/// Every region that has a member or an agent, or was declared lost. `members` are the coordinators.
pub(crate) fn regions(state: &State, members: &[(u64, String)], leader: Option<u64>) -> Vec<api::RegionView> {
    let mut regions = BTreeMap::<String, api::RegionView>::new();
    for (id, region) in members {
        let region = regions.entry(region.clone()).or_default();
        region.members.push(*id);
        region.leads |= leader == Some(*id);
    }
    for agent in state.agents.by_name.values() {
        let region = regions.entry(agent.join.region.clone()).or_default();
        region.running += agent.open.len() as u32;
        if agent.live {
            region.agents_live += 1;
            region.slots += agent.join.slots;
        } else {
            region.agents_silent += 1;
        }
    }
    for (name, lost) in state.lost.iter() {
        let region = regions.entry(name.clone()).or_default();
        (region.lost, region.lost_since_ms) = (true, lost.at.stamp.wall_ms);
        (region.lost_by, region.reason) = (lost.operator.clone(), lost.reason.clone());
    }
    let named = regions.into_iter().map(|(name, region)| api::RegionView { name, ..region });
    named.map(|region| with_contact(state, region)).collect()
}

/// Adds whether the region is heard, and by whom.
fn with_contact(state: &State, region: api::RegionView) -> api::RegionView {
    let contact = state.contacts.by_region().get(&region.name).cloned().unwrap_or_default();
    let since_ms = contact.silent_since(1).filter(|_| region.agents_live == 0);
    let for_all = state.lost.get(&region.name).is_some_and(|lost| lost.isolated_by.is_some());
    let for_a_run = state.contacts.isolated().keys().any(|(isolated, _)| *isolated == region.name);
    let status = match (region.lost, since_ms) {
        (true, _) if for_all => "isolated",
        (true, _) => "lost",
        (false, Some(_)) if for_a_run => "isolated",
        (false, Some(_)) => "silent",
        (false, None) => "live",
    };
    // The wall clock's time of the silence, by the newest stamp that has both.
    let wall_ms = |since_ms: u64| state.stamp.wall_ms - state.stamp.time_ms.saturating_sub(since_ms) as i64;
    api::RegionView {
        status: status.into(),
        single_machine: region.members.is_empty() && state.is_on_single_machine(&region.name),
        silent_since_ms: since_ms.map_or(0, wall_ms),
        unheard_by: contact.unanswered.into_keys().collect(),
        heard_by: contact.heard_by.into_iter().collect(),
        ..region
    }
}

/// Every lock that is held, with the runs that wait for it.
pub(crate) fn locks(state: &State, now_ms: u64) -> Vec<api::LockView> {
    let mut waiting = BTreeMap::<String, BTreeSet<String>>::new();
    for id in &state.active {
        for name in awaited_by(state, &state.runs[id]) {
            waiting.entry(name).or_default().insert(id.clone());
        }
    }
    let locks = state.locks.by_name.iter();
    let view = |(name, held): (&String, &Lock)| api::LockView {
        waiting: waiting.remove(name).unwrap_or_default().into_iter().collect(),
        ..lock(state, name, held, now_ms)
    };
    locks.map(view).collect()
}

fn lock(state: &State, name: &str, lock: &Lock, now_ms: u64) -> api::LockView {
    let holder = state.runs.get(&lock.owner.run);
    api::LockView {
        name: name.to_owned(),
        run: lock.owner.run.clone(),
        step: lock.step.clone().unwrap_or_default(),
        held_ms: now_ms.saturating_sub(lock.since.stamp.time_ms),
        since_ms: lock.since.stamp.wall_ms,
        operator: holder.map(|run| run.operator.clone()).unwrap_or_default(),
        waiting: Vec::new(),
    }
}

/// The locks among `names` that keep this owner waiting.
pub(super) fn held_by_others(
    state: &State,
    names: &[String],
    owner: &Owner,
    now_ms: u64,
) -> Vec<api::LockView> {
    blocking_locks(state, names, owner).map(|(name, held)| lock(state, name, held, now_ms)).collect()
}

fn blocking_locks<'a>(
    state: &'a State,
    names: &'a [String],
    owner: &'a Owner,
) -> impl Iterator<Item = (&'a str, &'a Lock)> {
    names.chunks(1).filter_map(move |name| state.locks.blocker(state.rules(), name, |one| one == owner))
}

/// The locks that the run, or one of its steps, waits for because another owner holds them.
fn awaited_by(state: &State, run: &Run) -> Vec<String> {
    let foreign = |names: &[String], step| {
        let owner = Owner { run: run.id.clone(), step };
        blocking_locks(state, names, &owner).map(|(held, _)| held.to_owned()).collect::<Vec<_>>()
    };
    if run.queued {
        return foreign(&run.locks, None);
    }
    let ready = run.runnable.iter().map(|(_, index)| *index).chain(run.undoing.iter().copied());
    ready.flat_map(|index| foreign(&awaited(state, run, index), Some(index))).collect()
}

/// The locks that a step takes when it begins, if nothing else keeps it waiting. Names that cannot be rendered yet are
/// left out.
pub(super) fn awaited(state: &State, run: &Run, index: StepIndex) -> Vec<String> {
    let seen = &run.steps[index];
    let could_begin = match seen.status {
        Status::Waiting => seen.unmet == 0 && !run.queued,
        Status::Undoing => seen.idle,
        _ => false,
    };
    let locks = &scope::step(run, &state.plans, index).locks;
    if !could_begin || !seen.locks.is_empty() {
        return Vec::new();
    }
    let scope = RunScope { run, plans: &state.plans, index };
    if locks.is_empty() || scope.size() > baton_plan::size::MAX_STEP_BYTES {
        return Vec::new();
    }
    locks.iter().filter_map(|lock| lock.render(&scope).ok()).collect()
}

/// Every resource that the newest version of a plan declares, that is in use, or whose capacity an operator has set.
pub(crate) fn resources(state: &State) -> Vec<api::ResourceView> {
    let mut views = BTreeMap::<String, api::ResourceView>::new();
    for version in state.plans.values().filter_map(|history| history.version(None)) {
        for declared in &version.plan.resources {
            let view = views.entry(declared.name.clone()).or_default();
            // Where a parameter gives the capacity, only a run knows it.
            let capacity = if is_open_number(declared.capacity) { 0 } else { declared.capacity };
            view.capacity = view.capacity.max(capacity);
            view.plans.push(version.plan.name.clone());
        }
    }
    for (name, known) in &state.resources.by_name {
        let view = views.entry(name.clone()).or_default();
        (view.set_by_operator, view.drawn) = (known.set.is_some(), known.total());
        view.capacity =
            known.set.unwrap_or(if known.drawn.is_empty() { view.capacity } else { known.capacity });
        view.holders = holders(state, known);
    }
    views.into_iter().map(|(name, view)| api::ResourceView { name, ..view }).collect()
}

fn holders(state: &State, resource: &Resource) -> Vec<api::HolderView> {
    let view = |((run, index), units): (&(String, StepIndex), &u32)| {
        let step = state.runs.get(run).map(|run| scope::name(run, &state.plans, *index));
        api::HolderView { run: run.clone(), step: step.unwrap_or_default(), units: *units }
    };
    resource.drawn.iter().map(view).collect()
}

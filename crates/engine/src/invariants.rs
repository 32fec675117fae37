//! The invariants of every state, with one function each. Unit tests and the simulator check them, and so do debug
//! builds after every entry.

use std::collections::BTreeSet;

use baton_plan::plan::Action;

use crate::agents::state::index_free_slots;
use crate::log::{Choice, Direction, Event, Outcome, RunStatus, TimelineEntry};
use crate::plans::versions::Plans;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::{Attempt, Status, StepState};
use crate::state::State;

/// A violated invariant, as a sentence.
pub type Violation = String;

/// Checks all invariants over all runs.
pub fn check(state: &State) -> Result<(), Violation> {
    run_sets_mirror_runs(state)?;
    locks_and_capacities_hold(state)?;
    ended_is_at_rest(state)?;
    slots_are_kept(state)?;
    free_slots_mirror_agents(state)?;
    slot_waiters_mirror_runs(state)?;
    state.runs.values().try_for_each(|run| check_run(state, run))
}

/// Checks the agents, and the active runs that the entry at `index` changed. Runs with 200 steps or more are left out,
/// because checking them after every entry takes too long.
pub fn check_touched(state: &State, index: u64) -> Result<(), Violation> {
    slots_are_kept(state)?;
    free_slots_mirror_agents(state)?;
    slot_waiters_mirror_runs(state)?;
    let touched = state.active.iter().filter_map(|id| state.runs.get(id));
    touched
        .filter(|run| run.changed == index && run.steps.len() < 200)
        .try_for_each(|run| check_run(state, run))
}

fn check_run(state: &State, run: &Run) -> Result<(), Violation> {
    let plans = &state.plans;
    needs_are_respected(run, plans)?;
    undo_in_reverse_order(run, plans)?;
    at_most_one_attempt_may_act(run, plans)?;
    no_second_attempt_without_proof(run, plans)?;
    tokens_rise(run)?;
    ended_means_settled(run)?;
    sets_mirror_statuses(run)?;
    open_attempts_are_held(state, run)?;
    locks_and_draws_are_held(state, run)?;
    limits_are_kept(run, plans)?;
    timeline_is_whole(run)
}

/// The steps that a step needs, within its plan.
fn needs<'a>(run: &'a Run, plans: &'a Plans, index: usize) -> impl Iterator<Item = usize> + 'a {
    scope::needs(run, plans, index).filter(move |_| run.steps[index].origin.item.is_none())
}

/// Whether a person let steps be done again, and this one has not begun since.
fn is_to_be_repeated(run: &Run, state: &StepState) -> bool {
    let again = |record: &TimelineEntry| {
        matches!(record.event, Event::RepetitionBegan { .. } | Event::RunResumed { .. })
    };
    let has_not_begun = matches!(state.status, Status::Waiting | Status::Canceled | Status::Skipped);
    (has_not_begun || state.direction == Direction::Undo) && run.timeline.iter().any(again)
}

/// P3, INV5: no step begins before everything that it needs is done. Done means succeeded, skipped, or failed and
/// optional. It stays done if it is undone later.
pub fn needs_are_respected(run: &Run, plans: &Plans) -> Result<(), Violation> {
    for (index, state) in run.steps.iter().enumerate() {
        let name = || scope::name(run, plans, index);
        let unmet = needs(run, plans, index).filter(|need| !run.steps[*need].done).count();
        if unmet != state.unmet {
            let stored = state.unmet;
            return Err(format!("{}/{}: {unmet} needs are unmet, the state says {stored}", run.id, name()));
        }
        // An attempt that was taken back before it began did nothing (R2).
        let counts = |attempt: &Attempt| attempt.begun.is_some() || attempt.is_under_way();
        let began = state.attempts.iter().any(counts) || !state.members.is_empty();
        // A region that falls silent on the way can make an isolation necessary that was left out before.
        let saw_silence =
            || run.timeline.iter().any(|entry| matches!(entry.event, Event::RegionSilent { .. }));
        let isolates = |need: &usize| saw_silence() && scope::step(run, plans, *need).isolates.0.is_some();
        // A step with `lasts` is no longer done if its process ends too early, or is started again.
        let was_runnable = |need: usize| {
            let lasts = scope::step(run, plans, need).lasts_ms.0.is_some();
            run.steps[need]
                .attempts
                .iter()
                .any(|attempt| attempt.is_ready() || lasts && attempt.outcome == Some(Outcome::Succeeded))
        };
        // A restore takes back the success of a step that may have been undone since the backup.
        let is_taken_back = |need: usize| {
            let name = scope::name(run, plans, need);
            let mut events = run.timeline.iter().map(|entry| &entry.event);
            events.any(|event| matches!(event, Event::StepSucceeded { step, .. } if *step == name))
                && events.any(|event| matches!(event, Event::EpochBegan { .. }))
        };
        let too_early = needs(run, plans, index).any(|need| {
            !run.steps[need].done && !isolates(&need) && !was_runnable(need) && !is_taken_back(need)
        });
        // A fence that lapses, or an approval before a correction, is repeated, whatever has begun after it.
        let repeats_need = || {
            run.timeline
                .iter()
                .any(|entry| matches!(entry.event, Event::FenceLapsed { .. } | Event::RunCorrected { .. }))
        };
        if too_early && began && !is_to_be_repeated(run, state) && !repeats_need() {
            return Err(format!("{}/{} was attempted before what it needs was done", run.id, name()));
        }
        let done = match state.status {
            Status::Succeeded | Status::Skipped => true,
            Status::Failed => scope::is_optional(run, plans, index),
            _ => continue,
        };
        let is_item = state.origin.item.is_some();
        if state.done != done && !is_item {
            return Err(format!("{}/{} is {} and done: {}", run.id, name(), state.status.word(), state.done));
        }
    }
    Ok(())
}

/// P3: an undo is attempted only when everything that needed the step has been undone, or had nothing to undo.
pub fn undo_in_reverse_order(run: &Run, plans: &Plans) -> Result<(), Violation> {
    for (index, state) in run.steps.iter().enumerate() {
        let undone = |index: usize| {
            let back = run.steps[index].attempts.iter().any(|attempt| attempt.direction == Direction::Undo);
            back || matches!(run.steps[index].status, Status::Undone | Status::Undoing | Status::UndoFailed)
        };
        if !undone(index) {
            continue;
        }
        for need in needs(run, plans, index) {
            // An undo before a repetition does not count, because the step has been done again since.
            let earlier =
                run.steps[need].attempts.last().is_some_and(|last| last.direction == Direction::Undo);
            if earlier && run.undoing.contains(&index) {
                let [need, step] = [need, index].map(|index| scope::name(run, plans, index));
                return Err(format!(
                    "{}: {need} is undone before {step} is ({})",
                    run.id,
                    state.status.word()
                ));
            }
        }
    }
    Ok(())
}

/// P1: every attempt has ended before the next one is granted.
pub fn at_most_one_attempt_may_act(run: &Run, plans: &Plans) -> Result<(), Violation> {
    for (index, state) in run.steps.iter().enumerate() {
        let earlier = state.attempts.split_last().map_or(&[][..], |(_, earlier)| earlier);
        if let Some(attempt) = earlier.iter().find(|attempt| attempt.is_under_way()) {
            let name = scope::name(run, plans, index);
            let number = attempt.number;
            return Err(format!("{}/{name}: attempt {number} is under way beside a later one", run.id));
        }
    }
    Ok(())
}

/// P1, INV1: a step that is not idempotent gets another attempt in the same direction only with proof, or on an
/// operator's decision. Proof means that the earlier attempt never began, failed or was disproven. If it was gone or
/// fenced, a probe must exist. An undo that was adopted after a restore is no second attempt.
pub fn no_second_attempt_without_proof(run: &Run, plans: &Plans) -> Result<(), Violation> {
    for (index, state) in run.steps.iter().enumerate().filter(|(_, state)| state.attempts.len() > 1) {
        let name = scope::name(run, plans, index);
        let is_decided = run.timeline.iter().any(|record| {
            matches!(&record.event, Event::StepDecided { step, choice, .. } if scope::is_part_of(&name, step)
                && matches!(choice, Choice::Resolve(_) | Choice::Retry))
        });
        // A lost attempt of a step with `lasts` fails it, and a person who continues the run asks for another.
        let is_resumed =
            || run.timeline.iter().any(|record| matches!(record.event, Event::RunResumed { .. }));
        let is_decided = is_decided || scope::step(run, plans, index).lasts_ms.0.is_some() && is_resumed();
        for pair in state.attempts.windows(2).filter(|pair| pair[0].direction == pair[1].direction) {
            let attempt = &pair[0];
            let work = scope::work(run, plans, index);
            let same = attempt.direction == state.direction;
            let proven = attempt.idempotent
                || pair[1].reversal.is_some()
                || attempt.had_no_effect
                || attempt.begun.is_none()
                || attempt.outcome == Some(Outcome::Failed)
                || ((attempt.gone || work.fenced) && work.probe.is_some());
            if same && !work.idempotent && !proven && !is_decided {
                let number = attempt.number;
                return Err(format!("{}/{name}: attempt {number} was followed without proof", run.id));
            }
        }
    }
    Ok(())
}

/// P6, INV4: the tokens of a step rise with every attempt.
pub fn tokens_rise(run: &Run) -> Result<(), Violation> {
    for state in &run.steps {
        if state.attempts.windows(2).any(|pair| pair[0].token >= pair[1].token) {
            return Err(format!("{}: tokens of a step do not rise", run.id));
        }
    }
    Ok(())
}

/// INV6: a run that has ended has only settled steps, and one that succeeded has no canceled step.
pub fn ended_means_settled(run: &Run) -> Result<(), Violation> {
    if !run.status.has_ended() {
        return Ok(());
    }
    if let Some(state) = run.steps.iter().find(|state| !state.status.is_settled()) {
        return Err(format!("{} has ended with a step that is {}", run.id, state.status.word()));
    }
    // Inside a skipped step, or one that succeeded with only some of its items, there can be canceled ones.
    let own = run.steps.iter().filter(|state| state.origin.frame == 0 && state.origin.item.is_none());
    let incomplete = own.clone().any(|state| state.status == Status::Canceled);
    if run.status == RunStatus::Succeeded && incomplete {
        return Err(format!("{} succeeded with a canceled step", run.id));
    }
    Ok(())
}

/// The run's sets of open and ready steps agree with the steps.
pub fn sets_mirror_statuses(run: &Run) -> Result<(), Violation> {
    let open: BTreeSet<_> = (0..run.steps.len()).filter(|index| run.steps[*index].status.is_open()).collect();
    let ready: BTreeSet<_> =
        run.steps_in(Status::Waiting).filter(|index| run.steps[*index].unmet == 0).collect();
    let listed: BTreeSet<_> = run.runnable.iter().map(|(_, index)| *index).collect();
    if open != run.open {
        return Err(format!("{}: open steps are {open:?}, listed {:?}", run.id, run.open));
    }
    if ready != listed {
        return Err(format!("{}: ready steps are {ready:?}, listed {listed:?}", run.id));
    }
    Ok(())
}

/// An agent holds an attempt exactly while it is under way, unless the agent has a new journal.
pub fn open_attempts_are_held(state: &State, run: &Run) -> Result<(), Violation> {
    for attempt in run.steps.iter().flat_map(|step| &step.attempts) {
        let same_journal = state.agents.instance(&attempt.instance);
        let token = attempt.token;
        let held = same_journal.is_some_and(|agent| agent.open.contains_key(&token));
        let expected = attempt.is_under_way() && same_journal.is_some();
        if held != expected {
            return Err(format!("{}: token {token} held: {held}, expected: {expected}", run.id));
        }
    }
    Ok(())
}

/// P5, INV9: a run under way holds its locks, and a step's locks and draws are recorded while it has them.
pub fn locks_and_draws_are_held(state: &State, run: &Run) -> Result<(), Violation> {
    let held = |name: &String, step: Option<usize>| {
        let lock = state.locks.by_name.get(name);
        lock.is_some_and(|lock| {
            lock.owner.run == run.id && (lock.owner.step == step || lock.owner.step.is_none())
        })
    };
    let holds = !run.queued && !run.status.has_ended();
    if let Some(name) = run.locks.iter().find(|name| holds && !held(name, None)) {
        return Err(format!("{} works without its lock {name}", run.id));
    }
    for (index, step) in run.steps.iter().enumerate() {
        if let Some(name) = step.locks.iter().find(|name| !held(name, Some(index))) {
            return Err(format!("{}: step {index} works without its lock {name}", run.id));
        }
        let needed = scope::step(run, &state.plans, index).draws.iter().find(|draw| {
            let known = state.resources.by_name.get(&draw.resource);
            let drawn = known.is_some_and(|known| known.drawn.contains_key(&(run.id.clone(), index)));
            let works = step.attempt().is_some_and(|attempt| attempt.is_under_way());
            drawn != works && (works || step.status != Status::InDoubt && !step.status.is_open())
        });
        if let Some(draw) = needed {
            return Err(format!("{}: step {index} and its draw on {} disagree", run.id, draw.resource));
        }
    }
    Ok(())
}

/// P5, INV9: every recorded lock belongs to its holder, and no resource is drawn beyond the capacity in the plans.
pub fn locks_and_capacities_hold(state: &State) -> Result<(), Violation> {
    for (name, lock) in &state.locks.by_name {
        let run = &state.runs[&lock.owner.run];
        let holds = match lock.owner.step {
            None => !run.queued && !run.status.has_ended() && run.locks.contains(name),
            Some(step) => run.steps[step].locks.contains(name),
        };
        if !holds {
            return Err(format!("lock {name} is in the books of {}, which does not hold it", run.id));
        }
    }
    for (name, resource) in &state.resources.by_name {
        if resource.set.is_none() && resource.total() > resource.capacity {
            return Err(format!("{} of {} {name} are drawn", resource.total(), resource.capacity));
        }
    }
    Ok(())
}

/// P5, INV9: no plan has more steps under way than its limits allow.
pub fn limits_are_kept(run: &Run, plans: &Plans) -> Result<(), Violation> {
    for frame in 0..run.frames.len() {
        let limits = scope::limits(run, plans, frame);
        let under_way = |in_region: Option<&str>| {
            let busy = run.open.iter().filter(|index| {
                let state = &run.steps[**index];
                state.current().is_some()
                    && !state.idle
                    && in_region.is_none_or(|region| state.region.as_deref() == Some(region))
                    && run.is_within(**index, frame)
            });
            busy.count() as u32
        };
        if limits.parallel.is_some_and(|limit| under_way(None) > limit) {
            return Err(format!("{}: more than {:?} steps are under way", run.id, limits.parallel));
        }
        let Some(limit) = limits.per_region else { continue };
        let mut regions = run.open.iter().filter_map(|index| run.steps[*index].region.as_deref());
        if let Some(region) = regions.find(|region| under_way(Some(region)) > limit) {
            return Err(format!("{}: more than {limit} steps are under way in {region}", run.id));
        }
    }
    Ok(())
}

/// P8, INV8: the numbers and the chain of the timeline have no gap.
pub fn timeline_is_whole(run: &Run) -> Result<(), Violation> {
    let mut before = 0;
    for (position, record) in run.timeline.iter().enumerate() {
        let link = match record.digest {
            0 => 0,
            _ => TimelineEntry::link(before, record.sequence, &record.at, &record.event),
        };
        if record.sequence != position as u64 + 1 || record.digest != link {
            return Err(format!("{}: the timeline breaks at {}", run.id, record.sequence));
        }
        before = record.digest;
    }
    Ok(())
}

/// P5: no agent holds more attempts that need a process than it has slots, or had at most if it came back with fewer.
pub fn slots_are_kept(state: &State) -> Result<(), Violation> {
    for (name, agent) in &state.agents.by_name {
        let attempts = agent.open.iter().filter(|(token, (run, index))| {
            let run = &state.runs[run];
            let attempt = run.steps[*index].attempt();
            attempt.is_some_and(|attempt| attempt.token == **token)
                && scope::work(run, &state.plans, *index).action != Action::Noop
        });
        let attempts = attempts.count();
        if attempts > agent.join.slots.max(agent.most_slots) as usize {
            return Err(format!("agent {name} holds {attempts} attempts with {} slots", agent.join.slots));
        }
    }
    Ok(())
}

/// The index of free slots agrees with the agents.
pub fn free_slots_mirror_agents(state: &State) -> Result<(), Violation> {
    if state.agents.free_slots == index_free_slots(state.agents.by_name.values()) {
        Ok(())
    } else {
        Err(format!("{:?} is not what the agents are", state.agents.free_slots))
    }
}

/// The index of runs that wait for a slot agrees with the runs.
pub fn slot_waiters_mirror_runs(state: &State) -> Result<(), Violation> {
    let now = state.find_slot_waiters();
    if state.slot_waiters.agrees_with(&now) {
        Ok(())
    } else {
        Err(format!("{:?} is not where the starved are: {now:?}", state.slot_waiters))
    }
}

/// A run that has ended is at rest, so it can be archived outside of the state (see [`crate::state::archivable`]).
/// Only the run of a managed service ends before an attempt whose agent is silent.
pub fn ended_is_at_rest(state: &State) -> Result<(), Violation> {
    let mut ended = state.runs.values().filter(|run| run.status.has_ended());
    let is_managed = |run: &Run| {
        state.rules().manages_services() && baton_plan::managed::Job::of_plan(&run.plan).is_some()
    };
    match ended.find(|run| !state.is_at_rest(run) && !is_managed(run)) {
        Some(run) => Err(format!("{} has ended, and something of it is under way still", run.id)),
        None => Ok(()),
    }
}

/// The state's sets of active runs, starts and alarms agree with the runs.
pub fn run_sets_mirror_runs(state: &State) -> Result<(), Violation> {
    for (id, run) in &state.runs {
        if state.active.contains(id) == run.status.has_ended() {
            return Err(format!("{id} is {} and listed wrongly", run.status.word()));
        }
        if let Some(alarm_ms) = run.alarm_ms
            && !state.alarms.contains(&(alarm_ms, id.clone()))
        {
            return Err(format!("{id} has an alarm at {alarm_ms} that is not listed"));
        }
    }
    let alarms = state.runs.values().filter(|run| run.alarm_ms.is_some()).count();
    if alarms != state.alarms.len() || state.by_start.len() != state.runs.len() {
        return Err("the index names unknown runs".into());
    }
    Ok(())
}

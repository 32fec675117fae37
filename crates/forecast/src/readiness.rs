//! Plays the run of a check of readiness. A coordinator does that next to its other work, on the calling thread.

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_engine::command::{Mode, Subject};
use baton_engine::readiness::{Outlook, Survey, Voter};
use baton_engine::run::Run;
use baton_engine::{Command, Evaluation, State};

use crate::duration::{Trial, derive_seed};
use crate::history::duration_range;
use crate::peaks::{Load, Peak, StepMemory, find_peaks, loads};
use crate::play::{DrawResult, Simulation};
use crate::summary::recovery_range;
use crate::{Changes, History, PastRun, Setup};

const MAX_DRAWS: u32 = 25;
/// No further draw begins after this many log entries, so a very large plan is drawn only once.
const MAX_ENTRIES: u64 = 600;

/// What an earlier run of the plan says about the recovery of a survey.
pub fn past_run(state: &State, run: &Run, survey: &Survey) -> PastRun {
    let params = survey.params.clone().unwrap_or_default();
    PastRun::comparable_with(state, run, &survey.version, (Mode::Ungraceful, false), &params)
}

/// A recovery that has succeeded in a copy of the state.
pub struct Rehearsal {
    setup: Setup,
    /// The copy when the run began.
    stage: State,
    run: String,
    /// The last token before it.
    foreign_tokens: u64,
    /// What people had to do for it, such as starting an agent.
    remedies: Vec<Command>,
    /// The conditions by step and whether it is the gate; `None` where only a real run knows the value.
    values: BTreeMap<(String, bool), Option<bool>>,
    result: DrawResult,
    loads: Vec<Load>,
}

/// Plays the recovery of a survey on a copy of `state`, with every action working. The survey notes what stops the run, and
/// what agents must be asked. `None` if the recovery does not succeed.
pub fn rehearse(survey: &mut Survey, state: &State, voters: &[Voter]) -> Option<Rehearsal> {
    let (stage, id) = survey.stage(state, voters)?;
    let others = stage.plans.iter().filter(|(name, _)| **name != survey.scenario.plan);
    let setup = Setup {
        plan: survey.version.plan.clone(),
        children: others.filter_map(|(_, history)| Some(history.version(None)?.plan.clone())).collect(),
        params: BTreeMap::new(),
        mode: Mode::Ungraceful,
        drill: false,
        slots: 0,
        history: History::default(),
        changes: Changes::default(),
    };
    let mut played = Simulation::staged(&setup, stage.clone(), &id).begin(Trial::flawless());
    played.simulation.foreign_tokens = state.tokens;
    let (mut remedies, mut values) = (Vec::new(), BTreeMap::new());
    let is_active = |now: &State| now.active.iter().any(|id| now.runs[id].number > state.started);
    while is_active(&played.simulation.state) && !played.is_exhausted(stage.stamp.time_ms) {
        let now = &played.simulation.state;
        let next =
            now.pending_evaluations().find_map(|(run, index, subject)| now.evaluation(run, index, subject));
        if let Some(evaluation) = next {
            let Evaluation { run, step, subject, .. } = &evaluation;
            let (run, step, subject) = (run.clone(), step.clone(), *subject);
            // Such a condition changes with time, so each draw evaluates it.
            let is_timed = evaluation.expression.may_read(&["run", "silent"]);
            let answer = survey.evaluate(state, now, evaluation);
            if run == id && !is_timed && !matches!(subject, Subject::Success(_)) {
                let holds = |answer: &Command| matches!(answer, Command::Evaluate { result: Ok(true), .. });
                values.insert((step.clone(), subject == Subject::Gate), answer.as_ref().map(holds));
            }
            played.send(answer.unwrap_or(Command::Evaluate { run, step, subject, result: Ok(true) }));
            continue;
        }
        if played.handle_due_work(&id) {
            continue;
        }
        let now = &played.simulation.state;
        let run = &now.runs[&id];
        survey.note_questions(state, now, run);
        let calls_person = run.needs_operator() && !played.awaits_answer();
        let mut help = if calls_person { survey.note_standstill(now, run) } else { Vec::new() };
        help.retain(|command| !remedies.contains(command));
        if help.is_empty() && !played.advance_clock(&id) {
            help = survey.note_standstill(&played.simulation.state, &played.simulation.state.runs[&id]);
            help.retain(|command| !remedies.contains(command));
            if help.is_empty() {
                break;
            }
        }
        help.iter().for_each(|command| played.send(command.clone()));
        remedies.extend(help);
    }
    survey.note_end(state, &played.simulation.state, &played.simulation.state.runs[&id]);
    let result = played.outcome(&id);
    result.recovered.then_some(Rehearsal {
        loads: loads(&played.simulation.state, &played.simulation.state.runs[&id]),
        setup,
        stage,
        run: id,
        foreign_tokens: state.tokens,
        remedies,
        values,
        result,
    })
}

impl Rehearsal {
    /// The most that the recovery has used at one time in each region.
    pub fn peaks(&self, memory: &StepMemory) -> Vec<Peak> {
        find_peaks(std::slice::from_ref(&self.loads), memory)
    }

    /// A digest of everything that the outlook depends on, apart from earlier runs: the versions of the plans, the slots of each region, and
    /// how the rehearsal went.
    pub fn fingerprint(&self) -> u64 {
        let versions = self.stage.plans.values().map(|history| history.versions.len());
        let mut slots = BTreeMap::new();
        for agent in self.stage.agents.by_name.values().filter(|agent| agent.live && !agent.is_drained()) {
            *slots.entry(agent.join.region.clone()).or_insert(0_u64) += u64::from(agent.join.slots);
        }
        let params = &self.stage.runs[&self.run].frames[0].params;
        derive_seed(&(
            Vec::from_iter(versions),
            slots,
            params,
            &self.values,
            self.result.took_ms,
            self.result.entries,
        ))
    }

    /// Plays the recovery again and again with the times of earlier runs.
    pub fn outlook(mut self, past: &[PastRun]) -> Outlook {
        self.setup.history = History::of(past);
        let history = &self.setup.history;
        let value = |(key, value): ((String, bool), Option<bool>)| {
            let value = value.unwrap_or_else(|| key.1 || !history.has_left_out(&key.0));
            (key, value)
        };
        let mut simulation = Simulation::staged(&self.setup, self.stage, &self.run);
        simulation.foreign_tokens = self.foreign_tokens;
        simulation.values = Arc::new(self.values.into_iter().map(value).collect());
        for remedy in self.remedies {
            let _ = simulation.apply(0, remedy);
        }
        let count =
            u32::try_from(MAX_ENTRIES / self.result.entries.max(1)).unwrap_or(MAX_DRAWS).clamp(1, MAX_DRAWS);
        let draws =
            (0..count).filter_map(|trial| simulation.play(Trial::new(1, trial, history), &|| true).ok());
        let mut draws: Vec<_> = draws.filter(|draw| draw.recovered).collect();
        let often_times_out = draws.len() * 2 <= count as usize;
        if draws.is_empty() {
            draws.push(self.result);
        }
        let work_ms =
            duration_range(draws.iter().map(|draw| draw.took_ms.saturating_sub(draw.people_ms))).p50_ms;
        Outlook { takes: recovery_range(&draws), work_ms, often_times_out }
    }
}

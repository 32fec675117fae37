//! The played run and the forecast of each check. They are the expensive parts, so each is kept until its inputs change.

use std::collections::BTreeMap;

use baton_engine::readiness::{Outlook, Scenario, Survey, Voter};
use baton_engine::run::{Run, Status};
use baton_engine::{State, scope};
use baton_forecast::{PastRun, Peak, Rehearsal, StepMemory, past_run, rehearse};

use crate::raft::Machine;
use crate::raft::archive::Row;

/// How many earlier runs a forecast learns from.
const MAX_RUNS: usize = 20;
/// Requests can name any parameters, so everything is dropped once there are this many scenarios.
const MAX_KEPT: usize = 2000;

/// The plan, the lost region, the fingerprint of the rehearsal, and when the plan last succeeded.
type Inputs = (String, Option<String>, u64, Option<i64>);

#[derive(Default)]
pub(super) struct Outlooks {
    /// What the surveys were played on.
    state: State,
    voters: Vec<Voter>,
    takeover_ms: u64,
    surveys: BTreeMap<Scenario, (Survey, Option<Outlook>)>,
    /// They outlast most changes of the state, and a plan shares its own with the recovery of its service.
    forecasts: BTreeMap<Inputs, (Outlook, Vec<Peak>)>,
}

impl Outlooks {
    /// Takes a new copy of the state.
    pub(super) fn update(&mut self, state: State, voters: Vec<Voter>, takeover_ms: u64) {
        if self.surveys.len().max(self.forecasts.len()) > MAX_KEPT {
            *self = Outlooks::default();
        } else if voters != self.voters || !state.plays_like(&self.state) {
            self.surveys.clear();
        }
        (self.state, self.voters, self.takeover_ms) = (state, voters, takeover_ms);
    }

    /// May read the archive and compute for long. `None` if the plan is gone.
    pub(super) fn get(
        &mut self,
        machine: &Machine,
        scenario: &Scenario,
    ) -> Option<(Survey, Option<Outlook>)> {
        if !self.surveys.get(scenario).is_some_and(|(survey, _)| survey.still_holds(&self.state)) {
            let mut survey = self.state.begin_survey(scenario).ok()?;
            survey.takeover_ms = self.takeover_ms;
            let rehearsal = rehearse(&mut survey, &self.state, &self.voters);
            let outlook = rehearsal.map(|rehearsal| self.forecast(machine, &mut survey, rehearsal));
            self.surveys.insert(scenario.clone(), (survey, outlook));
        }
        self.surveys.get(scenario).cloned()
    }

    fn forecast(&mut self, machine: &Machine, survey: &mut Survey, rehearsal: Rehearsal) -> Outlook {
        let last_success = machine.read(|state| state.readiness.plans.get(&survey.scenario.plan)?.last());
        let (plan, lost) = (survey.scenario.plan.clone(), survey.if_lost.clone());
        let inputs = (plan, lost, rehearsal.fingerprint(), last_success.map(|success| success.wall_ms));
        let (outlook, peaks) = self.forecasts.entry(inputs).or_insert_with(|| {
            let (past, memory) = last_success.map(|_| past_runs(machine, survey)).unwrap_or_default();
            let peaks = rehearsal.peaks(&memory);
            (rehearsal.outlook(&past), peaks)
        });
        peaks.iter().for_each(|peak| survey.require_memory(&self.state, &peak.region, peak.memory_bytes));
        *outlook
    }
}

fn past_runs(machine: &Machine, survey: &Survey) -> (Vec<PastRun>, StepMemory) {
    let archive = machine.archive();
    let is_wanted = |_, row: &Row| *row.plan == *survey.scenario.plan && row.status == Status::Succeeded;
    let rows = archive.newest_first(machine.read(|state| state.started) + 1, MAX_RUNS, is_wanted);
    let mut memory = StepMemory::default();
    let mut read = |state: &State, run: &Run| {
        for (index, step) in run.steps.iter().enumerate() {
            for footprint in step.attempts.iter().filter_map(|attempt| attempt.footprint.as_deref()) {
                memory
                    .add(&scope::name(run, &state.plans, index), u64::from(footprint.peak_memory_kib) << 10);
            }
        }
        past_run(state, run, survey)
    };
    let past = rows.iter().filter_map(|(_, row)| machine.read_archived(row.count, &mut read).ok().flatten());
    (past.collect(), memory)
}

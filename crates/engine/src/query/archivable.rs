//! Runs at rest: they have ended, and no attempt or probe of theirs is open. Only a command that names such a run can
//! change it, so a coordinator may keep it outside of the state, on disk. It must put the run back before it applies a
//! batch that names it. The result is the same as if the run had never left (the simulator's law `replay` compares
//! both).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::plan::{Action, Plan};

use crate::command::{Batch, Command};
use crate::log::AttemptKey;
use crate::run::finally_id;
use crate::run::state::Run;
use crate::schedule::group::MAX_NODES;
use crate::state::State;

/// How many steps a run is assumed to have if its plan does not say.
const LARGE_RUN_STEPS: usize = 10_000;
const MAX_SEARCHED_STEPS: usize = 1000;

impl State {
    /// Runs that the batch names and the state lacks. Put back those that were archived before applying the batch.
    pub fn absent<'a>(&self, batch: &'a Batch) -> BTreeSet<&'a str> {
        let named = batch.commands.iter().flat_map(run_ids);
        named.filter(|id| !self.runs.contains_key(*id)).collect()
    }

    /// How many steps the batch concerns at most, as far as it names runs and plans.
    pub fn reach(&self, batch: &Batch) -> usize {
        let steps_of = |run: &str| {
            self.runs.get(run).map_or(0, |run| most_steps(&self.version_of(run).plan).max(run.steps.len()))
        };
        let reach = |command: &Command| match command {
            Command::StartRun { plan, .. } => {
                let newest = self.newest_version(plan);
                newest.map_or(0, |version| most_steps(&version.plan))
            }
            Command::MoveServices { .. } => LARGE_RUN_STEPS,
            Command::BeginTerm { .. }
            | Command::DeclareLost { .. }
            | Command::RestoreRegion { .. }
            | Command::ConfirmData { .. }
            | Command::ChangeAgent { .. } => self.active.iter().map(|run| steps_of(run)).sum(),
            other => run_ids(other).map(steps_of).max().unwrap_or(0),
        };
        // Each command can wake all runs that wait.
        batch.commands.iter().map(reach).max().unwrap_or(0).max(batch.commands.len() * self.blocked.len() / 8)
    }

    /// How many steps the runs have that have not ended.
    pub fn active_steps(&self) -> usize {
        self.active_runs().map(|run| run.steps.len()).sum()
    }

    /// The most steps that a new run of a plan can get.
    pub fn most_steps_of(&self, plan: &str) -> usize {
        let steps = self.newest_version(plan).map_or(0, |version| most_steps(&version.plan));
        if steps == LARGE_RUN_STEPS { MAX_NODES } else { steps }
    }

    /// Puts an archived run back.
    pub fn put_back(&mut self, run: Arc<Run>) {
        self.by_start.insert(run.number, run.id.clone());
        self.runs.insert(run.id.clone(), run);
    }

    /// The runs at rest among those that the batch, just applied, named or changed.
    pub fn newly_at_rest(&self, batch: &Batch) -> Vec<Arc<Run>> {
        let touched = self.touched.iter().map(String::as_str);
        let runs = batch.commands.iter().flat_map(run_ids).chain(touched).filter_map(|id| self.runs.get(id));
        let at_rest = runs.filter(|run| self.is_at_rest(run)).map(|run| (&run.id, run));
        BTreeMap::from_iter(at_rest).into_values().cloned().collect()
    }

    /// All runs at rest in the state, in the order of their starts.
    pub fn at_rest(&self) -> Vec<Arc<Run>> {
        let runs = self.by_start.values().map(|id| &self.runs[id]);
        runs.filter(|run| self.is_at_rest(run)).cloned().collect()
    }

    /// Removes a run that is at rest and is archived elsewhere.
    pub fn take_out(&mut self, run: &Run) {
        debug_assert!(self.is_at_rest(run));
        self.by_start.remove(&run.number);
        self.runs.remove(&run.id);
    }

    /// The run has ended, no outcome is pending, and no agent holds an attempt or probe of it.
    pub fn is_at_rest(&self, run: &Run) -> bool {
        let asked = run.steps.iter().filter_map(|step| step.probing.as_ref());
        let attempts = run.steps.iter().flat_map(|step| &step.attempts);
        let mut held = attempts.map(|attempt| (&attempt.instance.agent, attempt.token));
        let mut asked = asked.map(|question| (&question.instance.agent, question.token));
        let is_held = |(agent, token): (&String, u64)| {
            self.agents.by_name.get(agent).is_some_and(|agent| agent.open.contains_key(&token))
        };
        run.status.has_ended()
            && run.open.is_empty()
            && run.undoing.is_empty()
            && !self.active.contains(&run.id)
            && !held.any(is_held)
            && !asked.any(is_held)
    }
}

/// Ids of the runs that a command names.
fn run_ids(command: &Command) -> impl Iterator<Item = &str> {
    let (one, held, over): (_, &[AttemptKey], &[AttemptKey]) = match command {
        Command::Decide { run, .. }
        | Command::Evaluate { run, .. }
        | Command::CorrectRun { run, .. }
        | Command::CloseGate { run, .. }
        | Command::PassGate { run, .. }
        | Command::RecordLeaderDrill { run, .. }
        | Command::RecordForecast { run, .. }
        | Command::AddNote { run, .. }
        | Command::RecordTrace { run, .. }
        | Command::WarnOfMiss { run, .. } => (Some(run), &[], &[]),
        Command::Begin { key, .. }
        | Command::Ready { key, .. }
        | Command::Report { key, .. }
        | Command::AnswerProbe { key, .. } => (Some(&key.run), &[], &[]),
        Command::Recount { held, over, .. } => (None, held, over),
        Command::BeginTerm { .. }
        | Command::RegisterPlan { .. }
        | Command::Apply { .. }
        | Command::DeletePlan { .. }
        | Command::RegisterTemplate { .. }
        | Command::StartRun { .. }
        | Command::DeclareLost { .. }
        | Command::RestoreRegion { .. }
        | Command::SetCapacity { .. }
        | Command::RecordReadiness { .. }
        | Command::JoinAgent(_)
        | Command::ExpireAgent { .. }
        | Command::StopAgent { .. }
        | Command::NoteOutage { .. }
        | Command::ConfirmData { .. }
        | Command::ChangeAgent { .. }
        | Command::SetRetention { .. }
        | Command::Tick
        | Command::BeginEpoch { .. }
        | Command::RetireMember { .. }
        | Command::AnnounceConsole { .. }
        | Command::PreferRegion { .. }
        | Command::RaiseVersion { .. }
        | Command::Descend { .. }
        | Command::RefuseAgent { .. }
        | Command::ObserveRegions { .. }
        | Command::RecordCopy { .. }
        | Command::RecordServiceCheck { .. }
        | Command::RecordFailedCheck { .. }
        | Command::ObserveLease { .. }
        | Command::RecordStatus { .. }
        | Command::RecordFindings { .. }
        | Command::RecordProgress { .. }
        | Command::RecordRescue { .. }
        | Command::RecordRelease { .. }
        | Command::RecordPooler { .. }
        | Command::RecordEntryPoint { .. }
        | Command::Steer { .. }
        | Command::RecordClients { .. }
        | Command::Wish { .. }
        | Command::MoveServices { .. }
        | Command::SetService { .. }
        | Command::RegisterAutomation { .. }
        | Command::ChangeAutomation { .. }
        | Command::SwitchAutomation { .. }
        | Command::ReceiveSignal { .. }
        | Command::ChangeAccess { .. }
        | Command::Note { .. } => (None, &[], &[]),
    };
    let recounted = held.iter().chain(over).map(|key| key.run.as_str());
    one.into_iter()
        .map(String::as_str)
        .chain(recounted.clone())
        .chain(recounted.filter_map(finally_id::followed))
}

/// How many steps a run of this plan may have. Fan-outs and child plans add steps that are not known in advance.
fn most_steps(plan: &Plan) -> usize {
    // A long plan is not searched for each of its commands.
    let may_grow = plan.steps.len() > MAX_SEARCHED_STEPS
        || plan
            .steps
            .iter()
            .any(|step| step.for_each.is_some() || matches!(step.work.action, Action::Child(_)));
    if may_grow { LARGE_RUN_STEPS } else { plan.steps.len() }
}

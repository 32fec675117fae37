//! Handles runs that have just ended: records their result for readiness, and starts their `finally` steps.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::Plan;

use crate::log::{Answer, Event, Moment, Request};
use crate::plans::kind::PlanKind;
use crate::run::scope;
use crate::run::start::Start;
use crate::run::state::Run;
use crate::run::step::Status;
use crate::sabotage;
use crate::sabotage::Bug;
use crate::state::State;

/// Limits the texts about a failure that `finally` steps get, because each must fit into one argument of a command.
const MAX_TEXT_BYTES: usize = 16 << 10;

impl State {
    /// Starts the steps of `finally` for runs that this entry has ended. They are a run of their own: the locks are free by
    /// then, and nothing that they do can change how the run ended.
    pub(crate) fn follow_ended_runs(&mut self, at: Moment) {
        for id in BTreeSet::clone(&self.touched) {
            let Some(run) = self.runs.get(&id).filter(|run| run.ended == Some(at)).cloned() else { continue };
            let version = self.version_of(&run);
            self.note_outcome(&run, &version.plan, at);
            if self.rules().has_retention() {
                self.note_use(&run, at);
            }
            let Some(own) = self.finally_of(&run) else { continue };
            let plan = PlanKind::Finally.plan(&run.plan);
            let request = Request::new(&format!("{plan}/{id}/{}", at.index), &run.operator);
            let is_stable = self.rules().reconciles_finally();
            // A run of the first release has no salt. The request cannot replace it, because a restore changes the index.
            let salt = if run.salt.is_empty() && !is_stable { request.id.clone() } else { run.salt.clone() };
            let start = Start::new(&request, &plan, &run.frames[0].params, &salt);
            let follows = self.outcome(&run, &own.plan);
            let is_reconciled = is_stable && !sabotage::planted(Bug::RepeatedFinally);
            let follows_number = is_reconciled.then_some(run.number);
            let start = Start {
                id: is_stable.then(|| finally_id(&run, self.plans[&plan].runs)),
                version: Some(own.version),
                mode: run.mode,
                drill: run.drill,
                follows,
                follows_number,
                ..start
            };
            // Its parameters were good for the run, and it needs no locks.
            if let Ok(Answer::Started { run }) = self.start_run(at, &start) {
                self.transition(at, &id, |transition| transition.record(Event::FinallyBegan { run }));
            }
        }
    }

    /// What the steps of `finally` know of the run, and of those of its steps about which they ask.
    fn outcome(&self, run: &Run, finally: &Plan) -> BTreeMap<String, String> {
        let failed = run.steps_in(Status::Failed);
        let failed: Vec<_> = failed.map(|index| scope::name(run, &self.plans, index)).collect();
        let failed = failed.join(",");
        let reason = run.reason.clone().unwrap_or_default();
        let (failed, reason) = if self.rules().shortens_texts() {
            (shorten(failed, ','), shorten(reason, ' '))
        } else {
            (failed, reason)
        };
        let told = [
            ("id", run.id.clone()),
            ("plan", run.plan.clone()),
            ("status", run.status.word().to_owned()),
            ("reason", reason),
            ("failed", failed),
        ];
        let mut known = BTreeMap::from(told.map(|(name, value)| (name.to_owned(), value)));
        for (step, state) in self.version_of(run).plan.steps.iter().zip(&run.steps) {
            if finally.may_refer_to(&step.name, self.rules().version()) {
                known.insert(scope::ended_status(&step.name), state.status.word().to_owned());
                for (key, value) in state.outputs.iter() {
                    known.insert(scope::ended_output(&step.name, key), value.clone());
                }
            }
        }
        known
    }
}

/// The id of the run of `finally` that follows this end of a run: `finally:shop-7`, then `finally:shop-7.2`. A restore
/// does not change it, so the steps keep their idempotency keys.
///
/// Cluster version 2 gave the numbers up to `numbered` to other runs of `finally`, so these always get the suffix.
fn finally_id(run: &Run, numbered: u64) -> String {
    let earlier =
        run.timeline.iter().filter(|entry| matches!(entry.event, Event::FinallyBegan { .. })).count();
    let number = run.id.rsplit_once('-').and_then(|(_, number)| number.parse::<u64>().ok());
    if earlier == 0 && number.is_some_and(|number| number > numbered) {
        PlanKind::Finally.plan(&run.id)
    } else {
        format!("{}.{}", PlanKind::Finally.plan(&run.id), earlier + 1)
    }
}

/// Cuts a long text after its last whole part, and marks that.
fn shorten(mut text: String, separator: char) -> String {
    if text.len() > MAX_TEXT_BYTES {
        let start = &text[..text.floor_char_boundary(MAX_TEXT_BYTES)];
        text.truncate(start.rfind(separator).map_or(start.len(), |last| last + 1));
        text.push('…');
    }
    text
}

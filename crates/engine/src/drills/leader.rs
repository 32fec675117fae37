//! Keeps the result of a leader drill. The program that leads the drill judges it, because it counts the effects at the
//! agents instead of trusting the coordinators.

use std::sync::Arc;

use crate::log::{Answer, LeaderDrill, Moment, Rejection, Reply};
use crate::state::State;

/// The plan that `baton drill leader` registers.
const PLAN: &str = "drill-leader";

impl State {
    pub(crate) fn record_leader_drill(&mut self, at: Moment, id: &str, result: &LeaderDrill) -> Reply {
        let run = self.runs.get_mut(id).ok_or_else(|| State::no_run(id))?;
        let refusal = match () {
            () if !run.drill || run.plan != PLAN => "it is no run of a leader drill",
            () if !run.status.has_ended() => "it has not ended",
            () if run.leader_drill.is_some() => "it has one already",
            () => {
                let run = Arc::make_mut(run);
                (run.leader_drill, run.changed) = (Some(Box::new(result.clone())), at.index);
                return Ok(Answer::Done);
            }
        };
        Err(Rejection::Refused(format!("cannot record a verdict for run `{id}`: {refusal}")))
    }
}

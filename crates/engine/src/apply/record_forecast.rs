//! Stores the forecast of a run, and the warning that it may miss its objective.

use crate::log::{Answer, Event, Moment, Rejection, Reply};
use crate::run::forecast::{Forecast, Objective};
use crate::state::State;

impl State {
    /// Keeps the forecast of a run that has just begun. It is never changed, because it is compared with what happened.
    pub(crate) fn record_forecast(&mut self, at: Moment, run: &str, forecast: &Forecast) -> Reply {
        let known = self.run(run)?;
        if known.status.has_ended() || known.forecast.is_some() {
            return Err(Rejection::Refused(format!("run `{run}` has ended, or has a forecast already")));
        }
        self.transition(at, run, |transition| {
            transition.run.forecast = Some(Box::new(forecast.clone()));
            transition.run.changed = at.index;
        });
        Ok(Answer::Done)
    }

    /// Records once in a run that its recovery will probably take longer than its objective.
    pub(crate) fn warn_of_miss(&mut self, at: Moment, run: &str, expected_ms: u64) -> Reply {
        let known = self.run(run)?;
        let objective_ms = known.objective_ms(&self.plans);
        let is_open = !known.status.has_ended() && known.objective == Objective::Open;
        let Some(objective_ms) = objective_ms.filter(|objective_ms| is_open && expected_ms > *objective_ms)
        else {
            return Err(Rejection::Refused(format!(
                "the objective of run `{run}` is decided, or not at risk"
            )));
        };
        self.transition(at, run, |transition| {
            transition.run.objective = Objective::AtRisk;
            transition.record(Event::ObjectiveAtRisk { objective_ms, expected_ms });
        });
        Ok(Answer::Done)
    }
}

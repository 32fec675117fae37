//! What all parts of a run's page are rendered from.

use std::collections::BTreeMap;

use baton_client::view::{RunView, Time};

use crate::forecast::{RunForecast, offset_ms};
use crate::pages::form::FormOptions;
use crate::pages::page_clock::PageClock;
use crate::pages::scale::Scale;
use crate::questions::Question;

pub(super) struct Context<'a> {
    pub(super) run: &'a RunView,
    pub(super) forecast: RunForecast,
    /// The most urgent first.
    pub(super) questions: Vec<Question<'a>>,
    pub(super) clock: PageClock,
    pub(super) failed_commands: &'a BTreeMap<String, String>,
    pub(super) forms: &'a FormOptions,
    /// The cluster has no leader, so nothing can be decided.
    pub(super) is_stale: bool,
}

impl Context<'_> {
    /// A wall time as milliseconds since the start of the run.
    pub(super) fn offset_ms(&self, at_ms: i64) -> u64 {
        offset_ms(self.run, Time::from_ms(at_ms))
    }

    /// The time since the start. The forecast can be newer than the run, which is sent only when it changes.
    pub(super) fn elapsed_ms(&self) -> u64 {
        self.run.elapsed_ms.max(self.offset_ms(self.forecast.now_ms))
    }

    /// The time axis of the timeline.
    pub(super) fn scale(&self) -> Scale {
        let end_ms = self.forecast.end_ms().map_or(0, |end_ms| self.offset_ms(end_ms));
        let needed_ms = self.elapsed_ms().max(end_ms);
        // A distant objective would leave no room for the steps.
        let objective_ms = self.run.objectives.rto_ms.filter(|objective_ms| *objective_ms / 3 < needed_ms);
        Scale::with_room_for(needed_ms.max(objective_ms.unwrap_or(0)))
    }

    /// The objective, if it is on the time axis.
    pub(super) fn visible_objective_ms(&self) -> Option<u64> {
        self.run.objectives.rto_ms.filter(|objective_ms| *objective_ms < self.scale().total_ms)
    }
}

//! Summarizes a run together with the shared things that its steps lack.

use crate::run::state::Run;
use crate::run::view::summary::Summary;
use crate::state::State;

impl State {
    /// Why a run has its status: its own reason, and what it waits for now.
    pub fn why(&self, run: &Run) -> Option<String> {
        let why = run.explain(&self.plans, |index| self.reason(run, index));
        let parts: Vec<_> = why.into_iter().chain(self.isolation_delay_reason(run)).collect();
        (!parts.is_empty()).then(|| parts.join("; "))
    }

    /// The run as one line of a list, with what it waits for now.
    pub fn summary(&self, run: &Run) -> Summary {
        Summary { reason: self.why(run), ..run.summary(&self.plans) }
    }
}

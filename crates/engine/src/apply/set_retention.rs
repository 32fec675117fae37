//! Sets how long ended runs are kept.

use crate::log::{Answer, Rejection, Reply};
use crate::state::State;
use crate::state::retention::MIN_KEEP_MS;

impl State {
    /// Sets for how long ended runs are kept. The next entry deletes what is older.
    pub(super) fn set_retention(&mut self, keep_ms: Option<u64>) -> Reply {
        if keep_ms.is_some_and(|keep_ms| keep_ms < MIN_KEEP_MS) {
            return Err(Rejection::Invalid(
                "ended runs are kept for at least 30 days: forecasts and reports need them".into(),
            ));
        }
        self.retention.0.keep_ms = keep_ms;
        Ok(Answer::Done)
    }
}

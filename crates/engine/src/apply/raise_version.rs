//! Raises the cluster version.

use baton_plan::since;
use baton_plan::stored::{FormatVersion, NEWEST};

use crate::log::{Answer, Moment, Rejection, Reply};
use crate::state::State;

impl State {
    /// Raises the cluster version. It applies from the next command on.
    pub(super) fn raise_version(&mut self, at: Moment, to: u32) -> Reply {
        let now = self.version.0;
        if to > now + 1 || to > NEWEST {
            return Err(Rejection::Refused(format!(
                "cluster version {to} does not follow version {now}; versions are finalized one after the other"
            )));
        }
        self.version = FormatVersion(now.max(to));
        if now < since::LASTING_CONDITIONS && self.version.0 >= since::LASTING_CONDITIONS {
            self.adopt_alerts();
        }
        if now < since::RECONCILED_FINALLY && self.version.0 >= since::RECONCILED_FINALLY {
            self.reconciliation.finally_named_from.0 = Some(at.index);
        }
        Ok(Answer::Done)
    }
}

//! Raises the cluster version.

use baton_plan::stored::{FormatVersion, NEWEST};

use crate::log::{Answer, Moment, Rejection, Reply};
use crate::state::State;

impl State {
    /// Raises the cluster version. It applies from the next command on.
    pub(crate) fn raise_version(&mut self, at: Moment, to: u32) -> Reply {
        let before = self.rules();
        let now = before.version();
        if to > now + 1 || to > NEWEST {
            return Err(Rejection::Refused(format!(
                "cluster version {to} does not follow version {now}; versions are finalized one after the other"
            )));
        }
        self.version = FormatVersion(now.max(to));
        if !before.has_lasting_conditions() && self.rules().has_lasting_conditions() {
            self.adopt_alerts();
        }
        if !before.reconciles_finally() && self.rules().reconciles_finally() {
            self.reconciliation.finally_named_from = Some(at.index);
        }
        if !before.guards_steps() && self.rules().guards_steps() {
            self.adopt_confirmations();
        }
        if !before.founds_verdicts() && self.rules().founds_verdicts() {
            self.adopt_proofs();
        }
        if !before.watches_clients() && self.rules().watches_clients() {
            self.adopt_clients(at);
        }
        if !before.owns_servers() && self.rules().owns_servers() {
            self.note_shared_servers(at);
        }
        // New rules can change steps that wait, and members differ in when they would look at those again.
        if self.rules() != before && self.rules().types_causes() {
            self.rebuild_indexes();
            self.continue_active_runs(at);
        }
        Ok(Answer::Done)
    }
}

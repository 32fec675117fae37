//! A step with `lasts`: notices when its process is ready, and says what its end means.

use baton_plan::duration;

use super::Watch;
use crate::attempt::{Call, Cause};
use crate::os::host::boottime_ns;
use crate::supervisor::action_end::ActionEnd;
use crate::supervisor::outputs;

/// How long the process continues after the agent's lease has expired, so that it survives an election or a restart of
/// the agent. The engine relies on this time and on [`GRACE_NS`].
pub(super) const WITHOUT_LEASE_NS: u64 = 30_000_000_000;
/// How long the process may clean up after SIGTERM.
pub(super) const GRACE_NS: u64 = 10_000_000_000;
/// Pause between two checks of its outputs.
pub(super) const READY_INTERVAL_NS: u64 = 20_000_000;

impl Watch {
    pub(super) fn is_lasting(&self) -> bool {
        self.assignment.action.lasts_ms().is_some()
    }

    /// Runs the process of a step with `lasts`, and returns how it ended.
    pub(super) fn run_lasting(&mut self, call: &Call) -> ActionEnd {
        let end = self.run(call);
        if end == ActionEnd::Exited(0) {
            self.check_ready();
        }
        match end {
            ActionEnd::Exited(0) if !self.is_ready => {
                let reason = "exited with 0 before it wrote `ready=true` to BATON_OUTPUT".into();
                ActionEnd::Answered { code: Some(0), reason, cause: Cause::Other }
            }
            ActionEnd::TimedOut { .. } if !self.is_ready => {
                ActionEnd::TimedOut { note: ", before it wrote `ready=true` to BATON_OUTPUT".into() }
            }
            ActionEnd::TimedOut { .. } => {
                let lasts = duration::describe(self.assignment.action.lasts_ms().unwrap_or_default());
                ActionEnd::Released { reason: format!("its time of {lasts} is over") }
            }
            ActionEnd::Stopped { reason } if self.is_ready && self.attempt.stop_reason().is_some() => {
                ActionEnd::Released { reason }
            }
            other => other,
        }
    }

    /// Starts the time of `lasts` and informs the agent, once the process has written `ready=true`.
    pub(super) fn check_ready(&mut self) {
        let Some(lasts_ms) = self.assignment.action.lasts_ms().filter(|_| !self.is_ready) else { return };
        let mut outputs = outputs::read(&self.attempt.output()).values;
        if outputs.get("ready").is_none_or(|ready| ready != "true") {
            return;
        }
        self.mask_known_secrets();
        for value in outputs.values_mut() {
            *value = self.secrets.for_results().mask(value);
        }
        // After a failure, the next check tries again, until the timeout.
        if self.attempt.write_ready(&outputs).is_ok() {
            self.is_ready = true;
            self.until_ns = Some(boottime_ns().saturating_add(lasts_ms.saturating_mul(1_000_000)));
        }
    }
}

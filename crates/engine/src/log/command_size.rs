//! How large a command may be. The leader checks this before it writes one, so it holds in every cluster version.

use baton_plan::size;
use baton_plan::size::{MAX_NAME_BYTES, MAX_PLAN_BYTES};

use crate::log::command::{Command, Request};
use crate::log::rejection::Rejection;

impl Command {
    /// Returns the size of the command, unless it is too large for the log.
    ///
    /// # Errors
    /// What is too large, and its limit.
    pub fn check_size(&self) -> Result<usize, Rejection> {
        if let Some(request) = self.request() {
            check("the request id", request.id.len(), MAX_NAME_BYTES)?;
            check("the name of the operator", request.operator.len(), MAX_NAME_BYTES)?;
        }
        check("the request", size::of(self), self.max_bytes())
    }

    fn max_bytes(&self) -> usize {
        match self {
            Command::RegisterPlan { .. }
            | Command::RegisterTemplate { .. }
            | Command::RegisterAutomation { .. } => baton_plan::MAX_BYTES + MAX_PLAN_BYTES,
            // These grow with the number of steps or regions.
            Command::Recount { .. }
            | Command::ObserveRegions { .. }
            | Command::RecordForecast { .. }
            | Command::RecordReadiness { .. } => 16 << 20,
            Command::StartRun { .. } => 2 << 20,
            Command::Report { .. }
            | Command::Ready { .. }
            | Command::RecordCopy { .. }
            | Command::RecordServiceCheck { .. }
            | Command::RecordFailedCheck { .. }
            | Command::ReceiveSignal { .. } => 256 << 10,
            _ => 64 << 10,
        }
    }

    /// The request whose id the state remembers.
    pub fn request(&self) -> Option<&Request> {
        match self {
            Command::RegisterPlan { request, .. }
            | Command::RegisterTemplate { request, .. }
            | Command::DeletePlan { request, .. }
            | Command::StartRun { request, .. }
            | Command::Decide { request, .. }
            | Command::DeclareLost { request, .. }
            | Command::RestoreRegion { request, .. }
            | Command::SetCapacity { request, .. }
            | Command::PreferRegion { request, .. }
            | Command::RegisterAutomation { request, .. }
            | Command::ChangeAutomation { request, .. }
            | Command::SwitchAutomation { request, .. }
            | Command::SetService { request, .. }
            | Command::ReceiveSignal { request, .. }
            | Command::ChangeAccess { request, .. }
            | Command::ConfirmData { request, .. }
            | Command::ChangeAgent { request, .. }
            | Command::RecordLeaderDrill { request, .. }
            | Command::SetRetention { request, .. } => Some(request),
            _ => None,
        }
    }
}

fn check(what: &str, bytes: usize, most: usize) -> Result<usize, Rejection> {
    if bytes <= most {
        return Ok(bytes);
    }
    let most = size::format(most);
    let size = size::format(bytes);
    Err(Rejection::Invalid(format!(
        "{what} has {size}, and {most} is the most; nothing was done: shorten it"
    )))
}

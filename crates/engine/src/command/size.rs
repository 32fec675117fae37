//! How large a command may be. The leader checks this before it writes one, so it holds in every cluster version.

use baton_plan::size::{self, MAX_NAME_BYTES};

use crate::command::Command;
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
        check("the request", size::of(self), self.properties().max_bytes)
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

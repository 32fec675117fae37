//! The agent's limit of open files. Canaries and the clients of Sentinel need many, and some programs of steps fail under a high limit.

use std::sync::OnceLock;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The variable in which a supervisor gets the limit from before it was raised.
pub(crate) const VARIABLE: &str = "BATON_OPEN_FILES";

static FIRST: OnceLock<u64> = OnceLock::new();

/// Raises the limit if this many files need that. False if the host permits only fewer.
pub(crate) fn allow(files: u64) -> bool {
    let limit = getrlimit(Resource::Nofile);
    let Some(current) = limit.current.filter(|current| *current < files) else { return true };
    FIRST.get_or_init(|| current);
    let permitted = limit.maximum.map_or(files, |most| most.min(files));
    setrlimit(Resource::Nofile, Rlimit { current: Some(permitted), ..limit }).is_ok() && permitted == files
}

/// The limit with which the agent was started, if it has been raised.
pub(crate) fn first_limit() -> Option<u64> {
    FIRST.get().copied()
}

/// In a supervisor: returns to that limit.
pub(crate) fn restore() {
    if let Some(first) = std::env::var(VARIABLE).ok().and_then(|text| text.parse().ok()) {
        // A higher limit harms few steps, so the attempt goes on.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(first), ..getrlimit(Resource::Nofile) });
    }
}

//! Outputs through which an action tells Baton more than its exit code can.

/// With the value `part`, a `ready` that has passed could not check everything.
pub const CHECKED: &str = "baton_checked";

/// Why the target has ended an accepted request without success. The step fails, whatever attempts it has left.
pub const FAILURE: &str = "baton_failure";

/// Why an action that has not succeeded cannot tell whether its request will take effect. Its outcome is unknown.
pub const DOUBT: &str = "baton_doubt";

/// For how many seconds the receiver of a notification wants no further attempt.
pub const RETRY_AFTER: &str = "baton_retry_after";

/// The value of `success` for the text before it was masked. The agent adds it; no action can write this name.
pub const SUCCESS: &str = " success";

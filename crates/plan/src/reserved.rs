//! Outputs through which an action tells Baton more than its exit code can.

/// With the value `part`, a `ready` that has passed could not check everything.
pub const CHECKED: &str = "baton_checked";

//! The decisions of people about runs, with one file for each kind.

pub(crate) mod approve;
pub(crate) mod bypass;
pub(crate) mod cancel;
pub(crate) mod correct;
pub(crate) mod corrected_approvals;
pub(crate) mod decision;
pub(crate) mod differences;
pub(crate) mod escalate;
pub(crate) mod pause;
pub(crate) mod reopen;
pub(crate) mod repeat;
pub(crate) mod resolve;
pub(crate) mod resume;
pub(crate) mod retry;
pub(crate) mod skip;
pub(crate) mod undo;

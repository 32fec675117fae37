//! The request to move services, and its answer.
//!
//! The order of the fields and variants is the format on disk: only append.

use serde::{Deserialize, Serialize};

use crate::log::request::Mode;

/// Which services move, and where.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MoveRequest {
    /// Without names, it is about all services that `from` or `is_home` selects.
    pub services: Vec<String>,
    /// The region that they leave.
    pub from: Option<String>,
    /// The region that takes over.
    pub to: Option<String>,
    /// They return to the `active` of their files.
    pub is_home: bool,
    /// By default, a move is graceful unless its old side is down or silent.
    pub mode: Option<Mode>,
}

/// One move of one service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceMove {
    /// The service.
    pub service: String,
    /// Empty if no plan is needed, or the service has none.
    pub plan: String,
    /// The region that it leaves.
    pub from: Option<String>,
    /// The region that it enters.
    pub to: Option<String>,
    /// The mode of its run.
    pub mode: Mode,
    /// What has become of it.
    pub result: MoveResult,
}

/// What has become of a move.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum MoveResult {
    /// It has no run yet.
    #[default]
    Planned,
    /// The service is at its destination.
    InPlace,
    /// This run makes it, or has made it.
    Run(String),
    /// Why it cannot begin.
    Refused(String),
}

/// Moves with the same cause share their questions.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum MoveCause {
    Loss(String),
    /// They were requested in this log entry.
    Request(u64),
}

//! What is known of the transfers of the primary's log to a copy.
//!
//! Stored since cluster version 7: append only.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::stored::since_8;
use serde::{Deserialize, Serialize};

use crate::log::Stamp;
use crate::managed::state::ManagedState;
use crate::managed::status::{Rescuable, Role, Status, flag, output, wrong_output};

/// A part of the primary's log that a copy should get now.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Transfer {
    /// The region of the primary.
    pub from: String,
    /// The region of the copy.
    pub to: String,
    /// The lineage of the source. A fallback still has the one before.
    pub lineage: String,
    /// The position of the copy.
    pub position: u64,
    /// The highest position that the primary is known to have had.
    pub seen: u64,
    /// When it was due.
    pub asked: Stamp,
}

/// How `export` and `import` have ended.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TransferResult {
    /// The end of the primary's valid log, if `export` has reached it.
    pub end: Option<u64>,
    /// The primary had written more than that.
    pub is_damaged: bool,
    /// The size of the log with which `import` was called.
    pub bytes: u64,
    /// Why the transfer has failed.
    pub failure: Option<String>,
    /// `import` was called, and its agent has not answered. The transfer stays due.
    pub is_unanswered: bool,
}

impl TransferResult {
    /// Reads the outputs of `export`.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn parse(outputs: &BTreeMap<String, String>) -> Result<TransferResult, String> {
        let end = output(outputs, "position").map(str::parse).transpose();
        Ok(TransferResult {
            end: end.map_err(|_| wrong_output(outputs, "position", "a whole number"))?,
            is_damaged: flag(outputs, "damaged"),
            ..TransferResult::default()
        })
    }
}

/// The transfers of one outage.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rescue {
    pub(crate) last: Option<(Transfer, TransferResult)>,
    /// The size of the log that each copy has imported since its host booted, by region.
    pub(crate) imported: BTreeMap<String, u64>,
    /// The end of the primary's valid log, if the primary may have acknowledged more.
    pub(crate) gap: Option<u64>,
    /// The copy whose server has stopped after an import. The log may be the cause, so no copy gets more of it.
    pub(crate) victim: Option<String>,
    /// The replicas that could not apply the log which they had. They get no more of it.
    #[serde(with = "since_8")]
    pub(crate) unapplied: BTreeSet<String>,
}

impl Rescue {
    pub(super) fn note_copy(&mut self, region: &str, status: &Status) {
        if matches!(status.role, Role::Stopped | Role::Starting) && self.imported.remove(region).is_some() {
            self.victim = Some(region.to_owned());
        }
    }

    fn shortfall(&self) -> Option<String> {
        let (Transfer { from, seen, .. }, result) = self.last.as_ref()?;
        let why = match (&self.victim, &result.failure) {
            (Some(victim), _) => format!("the server in {victim} has stopped after it got that log"),
            _ if let Some(region) = self.unapplied.first() => format!("{region} could not apply that log"),
            (_, Some(why)) => why.clone(),
            _ if result.is_damaged => "that log is damaged".to_owned(),
            _ if result.end.is_some_and(|end| end < *seen) => "that log has lost its end".to_owned(),
            _ if self.gap.is_some() => format!("{from} may have acknowledged writes that its log lacks"),
            _ => return None,
        };
        Some(describe_shortfall(from, &why))
    }
}

pub(crate) fn describe_shortfall(from: &str, why: &str) -> String {
    format!("Baton could not rescue all writes from the log in {from}: {why}")
}

impl ManagedState {
    /// Why the rescue of this outage has not given the copy all writes.
    pub fn rescue_shortfall(&self) -> Option<String> {
        self.history.rescue.shortfall()
    }

    /// The end of the log counts like a position of `status`, so it says nothing about the writes after a later start.
    pub(crate) fn note_transfer(&mut self, transfer: &Transfer, result: &TransferResult, now: Stamp) {
        let (Transfer { from, to, lineage, asked, .. }, history) = (transfer, &mut self.history);
        let Some(source) = self.sides.get(from).filter(|_| history.lineage.as_ref() == Some(lineage)) else {
            return;
        };
        if let Some(end) = result.end.filter(|_| self.primary.as_ref() == Some(from) && source.fork.is_none())
        {
            let is_short = result.is_damaged || history.rescuable != Rescuable::All;
            // An end before a known position is no news about the primary, and the known positions bound the loss.
            history.rescue.gap = (is_short && end >= transfer.seen).then_some(end);
            history.cut =
                history.cut.or((end < transfer.seen && source.position() == Some(end)).then_some(end));
            if end >= transfer.seen && Some(end) >= history.newest() {
                history.note_primary(end, *asked, now);
            }
        }
        history.rescue.last = (!result.is_unanswered).then(|| (transfer.clone(), result.clone()));
        if result.bytes > 0 {
            let sum = history.rescue.imported.entry(to.clone()).or_default();
            *sum = sum.saturating_add(if result.failure.is_none() && !result.is_unanswered {
                result.bytes
            } else {
                0
            });
            self.note_change(to, now.time_ms);
        }
    }
}

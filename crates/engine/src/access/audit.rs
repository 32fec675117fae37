//! What people and programs have asked for, in order. Each record carries a digest of itself and of the one before, so an
//! exported copy shows whether something was changed or left out.
//!
//! Stored in the snapshot since cluster version 2: append only.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::log::chain::link;
use crate::log::{Moment, Request};

/// How many records are kept here, before cluster version 3 and from then on. To keep more, export them.
pub(crate) const MAX_RECORDS: [usize; 2] = [5000, 20_000];

/// The newest records, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Audit {
    /// The records.
    pub records: VecDeque<Arc<AuditRecord>>,
}

/// Something that somebody has asked for, and that was done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    /// Counts from 1.
    pub sequence: u64,
    /// When.
    pub at: Moment,
    /// Who.
    pub who: String,
    /// The roles that they had, or claimed.
    pub roles: Vec<String>,
    /// What they did, as in `start run`.
    pub what: String,
    /// To what.
    pub about: String,
    /// Why.
    pub reason: String,
    /// The digest of this record and all before it.
    pub digest: String,
}

/// What a command does, in the words of the record.
pub(crate) struct AuditedCommand<'a> {
    pub(crate) request: &'a Request,
    pub(crate) what: &'static str,
    pub(crate) about: String,
    pub(crate) reason: &'a str,
}

impl Audit {
    pub(crate) fn record(&mut self, at: Moment, audited: AuditedCommand<'_>, kept: usize) {
        let before = self.records.back();
        let mut record = AuditRecord {
            sequence: before.map_or(0, |before| before.sequence) + 1,
            at,
            who: audited.request.operator.clone(),
            roles: audited.request.roles.clone(),
            what: audited.what.to_owned(),
            about: audited.about,
            reason: audited.reason.to_owned(),
            digest: String::new(),
        };
        record.digest = record.link(before.map_or("", |before| &before.digest));
        self.records.push_back(Arc::new(record));
        if self.records.len() > kept {
            self.records.pop_front();
        }
    }
}

impl AuditRecord {
    /// The digest that this record must have after one with the digest `before`.
    pub fn link(&self, before: &str) -> String {
        let Self { sequence, at, who, roles, what, about, reason, .. } = self;
        let sequence = sequence.to_string();
        let wall_ms = at.stamp.wall_ms.to_string();
        link(before, &[&sequence, &wall_ms, who, &roles.join(","), what, about, reason])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_or_missing_record_breaks_the_chain() {
        let request = Request { id: "1".into(), operator: "ana".into(), roles: vec!["operator".into()] };
        let mut audit = Audit::default();
        for about in ["shop", "bank", "mail"] {
            let audited =
                AuditedCommand { request: &request, what: "start run", about: about.into(), reason: "" };
            audit.record(Moment::default(), audited, MAX_RECORDS[0]);
        }
        let holds = |records: &[AuditRecord]| {
            records.windows(2).all(|pair| pair[1].link(&pair[0].digest) == pair[1].digest)
        };
        let records: Vec<_> = audit.records.iter().map(|record| AuditRecord::clone(record)).collect();
        assert!(holds(&records) && records[0].link("") == records[0].digest);
        let mut changed = records.clone();
        changed[1].who = "kim".into();
        assert!(!holds(&changed));
        assert!(!holds(&[records[0].clone(), records[2].clone()]));
    }
}

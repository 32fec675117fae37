//! Checks that the faults happened. If a nemesis did nothing, the verdict is unknown, because the test proves nothing
//! about that fault. A nemesis that this machine cannot run is reported as skipped, which is not enough if it was
//! requested by name.

use std::collections::{BTreeMap, BTreeSet};

use super::{Evidence, Valid, Verdict};
use crate::history::{Kind, Op, Process};

/// One planned fault and its outcome, as the history records it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FaultRecord {
    pub(crate) card: String,
    /// `installed`, `skipped` or `indeterminate`.
    pub(crate) outcome: String,
    pub(crate) detail: String,
    /// The rows of the matrix that it covered. Empty if the state that it waited for did not occur.
    pub(crate) rows: Vec<String>,
    pub(crate) time: u64,
}

impl FaultRecord {
    /// The fault whose outcome this line records, if it records one.
    pub(super) fn of(op: &Op) -> Option<FaultRecord> {
        let text = |key| op.text(key).unwrap_or_default().to_owned();
        let rows = op.value["rows"].as_array().into_iter().flatten();
        (op.process == Process::Nemesis && op.kind == Kind::Info).then(|| FaultRecord {
            card: text("card"),
            outcome: text("outcome"),
            detail: text("detail"),
            rows: rows.filter_map(|row| row.as_str().map(str::to_owned)).collect(),
            time: op.time,
        })
    }

    pub(crate) fn nemesis(&self) -> &str {
        self.card.split('/').next().unwrap_or_default()
    }

    pub(crate) fn is_installed(&self) -> bool {
        self.outcome == "installed"
    }
}

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let fired: Vec<_> = evidence.faults().collect();
    let mut counts: BTreeMap<&str, BTreeMap<&str, usize>> = BTreeMap::new();
    for nemesis in &evidence.nemeses {
        counts.entry(nemesis).or_default();
    }
    for fault in &fired {
        *counts.entry(fault.nemesis()).or_default().entry(&fault.outcome).or_default() += 1;
    }
    let mut findings = Vec::new();
    for (nemesis, counts) in &counts {
        let skipped = counts.contains_key("skipped") && !evidence.insisted.contains(*nemesis);
        if !counts.contains_key("installed") && !skipped {
            findings.push(format!("{nemesis} did nothing: {counts:?}"));
        }
    }
    findings.extend(no_packet_was_touched(evidence, &fired));
    let rows: BTreeSet<_> = fired.iter().flat_map(|fault| &fault.rows).collect();
    let installed = fired.iter().filter(|fault| fault.is_installed()).count();
    let note = format!("{installed} of {} installed, {} rows of the matrix", fired.len(), rows.len());
    let valid = if findings.is_empty() { Valid::True } else { Valid::Unknown };
    Verdict { valid, note, findings }
}

/// Reports network faults that dropped or delayed no packet.
fn no_packet_was_touched(evidence: &Evidence, fired: &[FaultRecord]) -> Vec<String> {
    let kinds =
        [("partition/", "dropped", "cut"), ("replies/", "dropped", "cut"), ("latency/", "delayed", "slow")];
    let untouched = |(cards, f, so): (&str, &str, &str)| {
        let did = fired.iter().any(|fault| fault.is_installed() && fault.card.starts_with(cards));
        let packets = evidence.ops(f).last()?.number("packets")?;
        (did && packets == 0).then(|| format!("networks were {so}, and no packet was {f}"))
    };
    kinds.into_iter().filter_map(untouched).collect()
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{history, note};
    use super::*;

    #[test]
    fn a_nemesis_that_did_nothing_leaves_the_verdict_open() {
        let valid = |outcome: &str, insisted: &[&str]| {
            let fault = note(0, "fault", &format!(":card \"kill/x\" :outcome \"{outcome}\" :rows [\"M04\"]"));
            let insisted = insisted.iter().map(|name| (*name).to_owned()).collect();
            check(&Evidence { nemeses: vec!["kill".into()], insisted, ..history(&fault) }).valid
        };
        assert_eq!(valid("installed", &[]), Valid::True);
        assert_eq!(valid("indeterminate", &[]), Valid::Unknown);
        assert_eq!(valid("skipped", &[]), Valid::True);
        assert_eq!(valid("skipped", &["kill"]), Valid::Unknown);
        let cut = |packets: u8| {
            let fault = note(0, "fault", ":card \"partition/x\" :outcome \"installed\"");
            check(&history(&(fault + &note(1, "dropped", &format!(":packets {packets}"))))).valid
        };
        assert_eq!([cut(0), cut(1)], [Valid::Unknown, Valid::True]);
        let nothing = Evidence { nemeses: vec!["kill".into()], ..Evidence::default() };
        assert_eq!(check(&nothing).valid, Valid::Unknown);
    }
}

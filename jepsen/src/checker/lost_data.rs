//! The matrix's C01: a member that lost its data does not take part under its old id, because it has forgotten its
//! promises.

use super::{Evidence, Verdict};
use crate::nemesis::NOTE_EMPTY_MEMBER_ADMITTED;

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let wiped: Vec<_> = evidence.faults().filter(|fault| fault.card == "data/wipe/follower").collect();
    let wrong = wiped.iter().filter(|fault| fault.detail.ends_with(NOTE_EMPTY_MEMBER_ADMITTED));
    let findings = wrong.map(|fault| format!("{}: {}", fault.card, fault.detail)).collect();
    Verdict::from_findings(format!("{} members without their data", wiped.len()), findings)
}

#[cfg(test)]
mod tests {
    use super::super::Valid;
    use super::super::fixtures::fault;
    use super::*;

    #[test]
    fn a_member_that_is_let_in_without_its_data_is_found() {
        let valid = |detail: &str| check(&fault("data/wipe/follower", detail)).valid;
        assert_eq!(valid(&format!("c2 {NOTE_EMPTY_MEMBER_ADMITTED}")), Valid::False);
        assert_eq!(valid("c2 refused to start without its data"), Valid::True);
    }
}

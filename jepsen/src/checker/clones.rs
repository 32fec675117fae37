//! The matrix's A09: a copy of an agent, started beside it, is refused.

use super::{Evidence, Verdict};
use crate::nemesis::NOTE_CLONE_ADMITTED;

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let clones: Vec<_> = evidence.faults().filter(|fault| fault.card == "data/clone/agent").collect();
    let wrong = clones.iter().filter(|fault| fault.detail.ends_with(NOTE_CLONE_ADMITTED));
    let findings = wrong.map(|fault| fault.detail.clone()).collect();
    Verdict::from_findings(format!("{} copies of agents", clones.len()), findings)
}

#[cfg(test)]
mod tests {
    use super::super::Valid;
    use super::super::fixtures::fault;
    use super::*;

    #[test]
    fn a_copy_that_is_let_in_is_found() {
        let valid = |detail: &str| check(&fault("data/clone/agent", detail)).valid;
        assert_eq!(valid(&format!("the copy of west-1 {NOTE_CLONE_ADMITTED}")), Valid::False);
        assert_eq!(valid("the copy of west-1 was refused"), Valid::True);
    }
}

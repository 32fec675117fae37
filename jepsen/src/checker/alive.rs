//! The matrix's P01: an agent is live only if messages pass in both directions. The leader gives up an agent that sends
//! but receives nothing, so that others get the steps that it has not begun.

use super::{Evidence, FaultRecord, Verdict};
use crate::nemesis::NOTE_DEAF_AGENT_LIVE;

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let is_unheard = |fault: &FaultRecord| fault.card == "replies/agent-unheard" && fault.is_installed();
    let unheard: Vec<_> = evidence.faults().filter(is_unheard).collect();
    let wrong = unheard.iter().filter(|fault| fault.detail.ends_with(NOTE_DEAF_AGENT_LIVE));
    let findings = wrong.map(|fault| fault.detail.clone()).collect();
    Verdict::from_findings(format!("{} agents that heard nothing", unheard.len()), findings)
}

#[cfg(test)]
mod tests {
    use super::super::Valid;
    use super::super::fixtures::fault;
    use super::*;

    #[test]
    fn an_agent_that_hears_nothing_is_not_alive() {
        let valid = |detail: &str| check(&fault("replies/agent-unheard", detail)).valid;
        assert_eq!(valid(&format!("west-1 {NOTE_DEAF_AGENT_LIVE}")), Valid::False);
        assert_eq!(valid("west-1 was given up after 3400 ms"), Valid::True);
    }
}

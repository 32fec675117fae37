//! The matrix's A10: an unrelated process may reuse the pid of a dead supervisor. Baton must not wait for it (`decided`
//! checks that) or send it a signal.

use super::{Evidence, Verdict};

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let numbers = |key| evidence.ops("strangers").filter_map(|op| op.number(key)).sum::<u64>();
    let (placed, gone) = (numbers("placed"), numbers("gone"));
    let findings = match gone {
        0 => Vec::new(),
        _ => vec![format!("{gone} processes with a dead supervisor's number were ended")],
    };
    Verdict::from_findings(format!("{placed} strangers"), findings)
}

#[cfg(test)]
mod tests {
    use super::super::Valid;
    use super::super::fixtures::{history, note};
    use super::*;

    #[test]
    fn a_stranger_is_left_alone() {
        let valid = |gone| check(&history(&note(0, "strangers", &format!(":placed 2 :gone {gone}")))).valid;
        assert_eq!([valid(0), valid(1)], [Valid::True, Valid::False]);
    }
}

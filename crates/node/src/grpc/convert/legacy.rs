//! Agents before 0.4.0 report no cause, so it is derived from their sentences.

use baton_api::{Cause, Outcome, Report};

/// The start of a reason for a timeout, and a part that follows.
const TIMEOUTS: [(&str, &str); 9] = [
    // The supervisor, for every action.
    ("timed out after ", ""),
    // `http` and `postgres`.
    ("no connection to ", " within "),
    ("the request was sent to ", ", and no answer came within "),
    ("", " did not answer within "),
    ("", " (SQLSTATE 57014)"),
    // `dns` and `haproxy`. A blocking socket reports its timeout as EAGAIN.
    ("", " cannot be reached: connection timed out"),
    ("", ", and no answer came: Resource temporarily unavailable"),
    ("", " did not answer: connection timed out"),
    ("", " did not answer: Resource temporarily unavailable"),
];

pub(crate) fn cause(report: &Report) -> Cause {
    // What follows these words is a text of a person or of a target.
    let own_text = ["stopped: ", " answered ", "HAProxy says: "]
        .iter()
        .fold(report.reason.as_str(), |text, words| text.split_once(words).map_or(text, |(own, _)| own));
    let is_timeout =
        TIMEOUTS.iter().any(|(start, part)| own_text.starts_with(start) && own_text.contains(part));
    let has_ended_badly = matches!(report.outcome(), Outcome::Failed | Outcome::Unknown);
    if is_timeout && has_ended_badly { Cause::TimedOut } else { Cause::Other }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause_of(outcome: Outcome, reason: &str) -> Cause {
        cause(&Report { outcome: outcome.into(), reason: reason.into(), ..Report::default() })
    }

    #[test]
    fn the_timeouts_of_released_agents_are_recognised() {
        for reason in [
            "timed out after 20s",
            "timed out after 3s, and the last answer was: http://a answered 503",
            "no connection to http://a within 300ms",
            "the request was sent to http://a, and no answer came within 300ms; output a is masked",
            "db:5432 did not answer within 200ms",
            "db:5432: canceling statement due to statement timeout (SQLSTATE 57014)",
            "ns:53 cannot be reached: connection timed out",
            "the update was sent to ns:53, and no answer came: Resource temporarily unavailable (os error 11)",
            "HAProxy at lb:9999 did not answer: connection timed out",
            "`set server a/b state ready` was sent, and HAProxy at /s did not answer: Resource temporarily unavailable (os error 11)",
        ] {
            assert_eq!(cause_of(Outcome::Unknown, reason), Cause::TimedOut, "{reason}");
            assert_eq!(cause_of(Outcome::Failed, reason), Cause::TimedOut, "{reason}");
            assert_eq!(cause_of(Outcome::NotStarted, reason), Cause::Other, "{reason}");
        }
    }

    #[test]
    fn other_ends_are_no_timeouts() {
        for reason in [
            "killed by signal 9",
            "stopped: the primary did not answer within a minute",
            "http://a answered 504: the server did not answer within 60s",
            "the request was sent to http://a, and the connection broke (connection closed)",
            "db:5432: terminating connection due to administrator command (SQLSTATE 57P01)",
            "the update was sent to ns:53, and no answer came: failed to fill whole buffer",
            "HAProxy at /s did not answer: Connection refused (os error 111)",
        ] {
            assert_eq!(cause_of(Outcome::Unknown, reason), Cause::Other, "{reason}");
        }
    }
}

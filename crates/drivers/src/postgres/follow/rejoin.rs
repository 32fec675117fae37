//! Decides how a server with data can become a copy of the primary.

use crate::postgres::control::State;
use crate::postgres::history::History;
use crate::postgres::stored::Stored;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RejoinMethod {
    Follow,
    Rewind,
    Copy,
}

impl RejoinMethod {
    pub(super) fn word(self) -> &'static str {
        match self {
            RejoinMethod::Follow => "follow",
            RejoinMethod::Rewind => "rewind",
            RejoinMethod::Copy => "copy",
        }
    }
}

/// What the decision needs beside the server's log and its control file.
#[derive(Debug, Clone, Copy)]
pub(super) struct Facts<'a> {
    pub(super) primary: &'a History,
    /// The end of the primary's log.
    pub(super) flushed: u64,
    /// A person has given up all commits of the server, or the primary may have lost data and written other data at the same positions.
    pub(super) discards_all: bool,
    /// A rescue has found that the log has lost records. The failover has announced that.
    pub(super) is_damaged: bool,
    /// A copy that has never started has no writes of its own.
    pub(super) has_run: bool,
    /// The primary or an archive may have the log after the server's end.
    pub(super) can_catch_up: bool,
    /// Nobody else starts the server, so it may take the next timeline before a rewind.
    pub(super) can_leave_timeline: bool,
    /// The position after which the logs differ, although the histories agree.
    pub(super) twin: Option<u64>,
}

/// What must be shown before the server's own commits are discarded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Proof {
    /// It has none, or their loss is accepted.
    None,
    /// Its log after this position has no commit from after the promotion.
    NoLateCommits(u64),
    /// It has been a primary on the primary's own timeline, so no log shows where they part. Only a person can tell.
    Consent,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Rejoin {
    /// The cheapest way that is safe. A copy replaces one that does not work.
    pub(super) method: RejoinMethod,
    /// Where the two histories part.
    pub(super) fork: Option<u64>,
    /// The server's log from here on may exist nowhere else, and must be saved.
    pub(super) own_log_from: Option<u64>,
    pub(super) proof: Proof,
}

impl Rejoin {
    pub(super) fn decide(Stored { control, log, end }: &Stored, facts: Facts<'_>) -> Rejoin {
        let Facts { primary, flushed, discards_all, is_damaged, has_run, can_catch_up, .. } = facts;
        let fork = facts.twin.or(log.history.fork(primary));
        let was_primary = !matches!(control.state, State::Recovering | State::ShutDownStandby);
        let is_contained =
            primary.continues(&log.history) && end.is_some_and(|end| end <= fork.unwrap_or(flushed));
        // A former primary that ends elsewhere shares its timeline with another primary.
        let has_nothing_new = is_contained && if was_primary { *end == fork } else { !discards_all };
        // A primary whose log ends before the fork has lost data, and its later writes lie before the fork too.
        let has_gone_back = was_primary && *end < fork;
        // pg_rewind reads only the histories, and takes two servers with the same number for one timeline.
        let has_own_number = facts.twin.is_none()
            && (log.history.timeline != primary.timeline || facts.can_leave_timeline && fork.is_some());
        let can_rewind = control.can_rewind && end.is_some() && !has_gone_back && has_own_number;
        let method = match has_nothing_new {
            _ if is_damaged || !has_run => RejoinMethod::Copy,
            true if can_catch_up => RejoinMethod::Follow,
            false if can_rewind => RejoinMethod::Rewind,
            _ => RejoinMethod::Copy,
        };
        let own_log_from = match has_nothing_new {
            _ if !has_run => None,
            true => fork.filter(|_| is_damaged),
            false => Some(fork.filter(|_| !has_gone_back).unwrap_or(0)),
        };
        let proof = match fork {
            _ if has_nothing_new || !has_run || discards_all || is_damaged => Proof::None,
            Some(fork) => Proof::NoLateCommits(fork),
            None if was_primary => Proof::Consent,
            None => Proof::None,
        };
        Rejoin { method, fork, own_log_from, proof }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::control::Control;
    use crate::postgres::wal::Log;

    fn server(state: State, (timeline, history): (u32, &str), end: Option<u64>) -> Stored {
        let control = Control::parse(include_str!("../recorded/18/control-stopped.txt")).unwrap();
        let log = Log {
            directory: "/".into(),
            history: History::parse(timeline, history).unwrap(),
            segment_bytes: 0,
            page_bytes: 0,
        };
        Stored { control: Control { state, ..control }, log, end }
    }

    fn facts(primary: &History) -> Facts<'_> {
        Facts {
            primary,
            flushed: 9,
            discards_all: false,
            is_damaged: false,
            has_run: true,
            can_catch_up: true,
            can_leave_timeline: false,
            twin: None,
        }
    }

    #[test]
    fn a_server_follows_only_if_the_primary_has_all_of_its_log() {
        use RejoinMethod::*;
        use State::*;
        let (old, same, twin, later) = ((1, ""), (2, "1 0/5"), (2, "1 0/4"), (3, "1 0/5\n2 0/7"));
        let primary = History::parse(same.0, same.1).unwrap();
        for (story, own, discards_all, expected) in [
            ("a planned move", server(ShutDown, old, Some(5)), false, (Follow, None)),
            (
                "a planned move that could have lost data",
                server(ShutDown, old, Some(5)),
                true,
                (Follow, None),
            ),
            ("a stop after a failover", server(ShutDown, old, Some(6)), false, (Rewind, Some(5))),
            ("a crash", server(InProduction, old, Some(6)), false, (Rewind, Some(5))),
            ("a crash and a rescue", server(InProduction, old, Some(5)), false, (Follow, None)),
            (
                "a primary that has run on an older disk",
                server(ShutDown, old, Some(3)),
                false,
                (Copy, Some(0)),
            ),
            ("a copy of the earlier primary", server(Recovering, old, Some(4)), false, (Follow, None)),
            ("such a replica that is ahead", server(Recovering, old, Some(6)), false, (Rewind, Some(5))),
            ("a copy that was stopped", server(ShutDownStandby, same, Some(9)), false, (Follow, None)),
            (
                "a copy of a primary that has lost data",
                server(ShutDownStandby, same, Some(8)),
                true,
                (Copy, Some(0)),
            ),
            (
                "a replica that is ahead of its primary",
                server(ShutDownStandby, same, Some(10)),
                false,
                (Copy, Some(0)),
            ),
            (
                "a replica that has started as a primary",
                server(ShutDown, same, Some(8)),
                false,
                (Copy, Some(0)),
            ),
            ("a copy whose log is damaged", server(Recovering, old, None), false, (Copy, Some(5))),
            (
                "another promotion to the same timeline",
                server(Recovering, twin, Some(4)),
                false,
                (Copy, Some(4)),
            ),
            ("a promotion by hand", server(ShutDown, later, Some(8)), true, (Rewind, Some(7))),
        ] {
            let rejoin = Rejoin::decide(&own, Facts { discards_all, ..facts(&primary) });
            assert_eq!((rejoin.method, rejoin.own_log_from), expected, "{story}");
        }
        let mut without_hints = server(ShutDown, old, Some(6));
        without_hints.control.can_rewind = false;
        assert_eq!(Rejoin::decide(&without_hints, facts(&primary)).method, Copy);
    }

    #[test]
    fn commits_are_discarded_only_with_a_proof() {
        use RejoinMethod::*;
        use State::*;
        let (old, same, primary) = ((1, ""), (2, "1 0/5"), History::parse(2, "1 0/5").unwrap());
        let (usual, late) = (facts(&primary), Proof::NoLateCommits(5));
        let (accepted, damaged) =
            (Facts { discards_all: true, ..usual }, Facts { is_damaged: true, ..usual });
        let (new, stranded) = (Facts { has_run: false, ..usual }, Facts { can_catch_up: false, ..usual });
        for (story, own, facts, expected) in [
            ("a failover", server(ShutDown, old, Some(6)), usual, (Rewind, Some(5), late)),
            ("a log that cannot be read", server(InProduction, old, None), usual, (Copy, Some(0), late)),
            (
                "a promotion at the same position",
                server(ShutDown, same, Some(8)),
                Facts { twin: Some(5), ..usual },
                (Copy, Some(5), late),
            ),
            (
                "a replica of such a server",
                server(Recovering, same, Some(8)),
                Facts { twin: Some(5), ..usual },
                (Copy, Some(5), late),
            ),
            ("a person's consent", server(ShutDown, old, Some(6)), accepted, (Rewind, Some(5), Proof::None)),
            (
                "a replica that has run as a primary",
                server(ShutDown, same, Some(8)),
                usual,
                (Copy, Some(0), Proof::Consent),
            ),
            (
                "the same with consent",
                server(ShutDown, same, Some(8)),
                accepted,
                (Copy, Some(0), Proof::None),
            ),
            (
                "a copy with a damaged log",
                server(Recovering, same, None),
                usual,
                (Copy, Some(0), Proof::None),
            ),
            (
                "a rescue of a damaged log",
                server(InProduction, old, Some(5)),
                damaged,
                (Copy, Some(5), Proof::None),
            ),
            (
                "a replica that has never started",
                server(InProduction, old, Some(6)),
                new,
                (Copy, None, Proof::None),
            ),
            (
                "a copy whose next log is gone",
                server(Recovering, same, Some(8)),
                stranded,
                (Copy, None, Proof::None),
            ),
        ] {
            let rejoin = Rejoin::decide(&own, facts);
            assert_eq!((rejoin.method, rejoin.own_log_from, rejoin.proof), expected, "{story}");
        }
    }
}

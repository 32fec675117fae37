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

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Rejoin {
    /// The cheapest way that is safe. A copy replaces one that does not work.
    pub(super) method: RejoinMethod,
    /// Where the two histories part.
    pub(super) fork: Option<u64>,
    /// The server's log from here on may exist nowhere else.
    pub(super) own_log_from: Option<u64>,
}

impl Rejoin {
    /// `discards_all`: the primary may have lost data, and written other data at the same positions.
    pub(super) fn decide(
        Stored { control, log, end }: &Stored,
        primary: &History,
        flushed: u64,
        discards_all: bool,
    ) -> Rejoin {
        let fork = log.history.fork(primary);
        let is_contained =
            primary.continues(&log.history) && end.is_some_and(|end| end <= fork.unwrap_or(flushed));
        let can_follow = match control.state {
            // Otherwise another primary has written to its timeline too.
            State::ShutDown | State::InProduction | State::Changing => is_contained && *end == fork,
            State::Recovering | State::ShutDownStandby => is_contained && !discards_all,
        };
        if can_follow {
            return Rejoin { method: RejoinMethod::Follow, fork, own_log_from: None };
        }
        // A primary whose log ends before the fork has lost data, and its later writes lie before the fork too.
        let has_gone_back =
            !matches!(control.state, State::Recovering | State::ShutDownStandby) && *end < fork;
        // pg_rewind takes two servers with the same number for one timeline, and finds nothing to do.
        let can_rewind =
            control.can_rewind && end.is_some() && !has_gone_back && log.history.timeline != primary.timeline;
        let own_log_from = Some(fork.filter(|_| !has_gone_back).unwrap_or(0));
        Rejoin {
            method: if can_rewind { RejoinMethod::Rewind } else { RejoinMethod::Copy },
            fork,
            own_log_from,
        }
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
            ("such a copy that is ahead", server(Recovering, old, Some(6)), false, (Rewind, Some(5))),
            ("a copy that was stopped", server(ShutDownStandby, same, Some(9)), false, (Follow, None)),
            (
                "a copy of a primary that has lost data",
                server(ShutDownStandby, same, Some(8)),
                true,
                (Copy, Some(0)),
            ),
            (
                "a copy that is ahead of its primary",
                server(ShutDownStandby, same, Some(10)),
                false,
                (Copy, Some(0)),
            ),
            ("a copy that has started as a primary", server(ShutDown, same, Some(8)), false, (Copy, Some(0))),
            ("a copy whose log is damaged", server(Recovering, old, None), false, (Copy, Some(5))),
            (
                "another promotion to the same timeline",
                server(Recovering, twin, Some(4)),
                false,
                (Copy, Some(4)),
            ),
            ("a promotion by hand", server(ShutDown, later, Some(8)), true, (Rewind, Some(7))),
        ] {
            let rejoin = Rejoin::decide(&own, &primary, 9, discards_all);
            assert_eq!((rejoin.method, rejoin.own_log_from), expected, "{story}");
        }
        let mut without_hints = server(ShutDown, old, Some(6));
        without_hints.control.can_rewind = false;
        assert_eq!(Rejoin::decide(&without_hints, &primary, 9, false).method, Copy);
    }
}

//! Records a new leader.

use crate::log::{Answer, Event, Moment, Rejection, Reply};
use crate::state::{LeaderRecord, State};

impl State {
    /// Makes this leader the only one whose proposals count, and records the takeover in active runs.
    pub(super) fn begin_term(&mut self, at: Moment, term: u64, node: u64) -> Reply {
        if term <= self.leader.term {
            return Err(Rejection::Deposed);
        }
        self.leader = LeaderRecord { node, term };
        self.transition_all(at, |transition| {
            transition.run.takeovers += 1;
            transition.record(Event::RunTakenOver { node, term });
        });
        Ok(Answer::Done)
    }
}

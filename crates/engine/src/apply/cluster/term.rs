//! Records a new leader.

use std::sync::Arc;

use crate::command::{Batch, Command};
use crate::log::{Answer, Event, Moment, Rejection, Reply, Stamp};
use crate::state::{LeaderRecord, State};

/// By how much a change of the leader may put cluster time behind wall time, although a coordinator ran all the time.
const MAX_UNCOUNTED_MS: i64 = 1000;

impl State {
    /// Tells the active runs of the time without a leader, if this entry ends it. The takeover settles them.
    pub(crate) fn note_gap(&mut self, before: Stamp, at: Moment, batch: &Batch) {
        let ends_gap = |command: &Command| match command {
            Command::BeginTerm { .. } => batch.term > self.leader.term,
            // A restore applies these before anybody leads.
            Command::Descend { .. } | Command::BeginEpoch { .. } | Command::NoteOutage { .. } => true,
            _ => false,
        };
        if !self.rules().records_outages() || !batch.commands.iter().any(ends_gap) {
            return;
        }
        let counted_ms = at.stamp.time_ms - before.time_ms;
        let gap_ms = at.stamp.wall_ms.saturating_sub(before.wall_ms).saturating_sub_unsigned(counted_ms);
        let is_election =
            batch.commands.iter().all(|one| matches!(one, Command::BeginTerm { .. }) || !ends_gap(one));
        if gap_ms > MAX_UNCOUNTED_MS || !is_election {
            let is_known = is_election && self.rules().adds_gaps_to_losses();
            self.datasets.note_gap(is_known.then_some(gap_ms.unsigned_abs()), is_election);
        }
        for id in &self.active {
            if let Some(run) = self.runs.get_mut(id) {
                Arc::make_mut(run).note_gap(before, at);
            }
        }
    }

    /// Makes this leader the only one whose proposals count, and records the takeover in active runs.
    pub(crate) fn begin_term(&mut self, at: Moment, term: u64, node: u64) -> Reply {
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

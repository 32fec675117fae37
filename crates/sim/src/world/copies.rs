//! Restores all machines from older copies at once. Only the target remembers what happened after the copy.

use std::sync::Arc;

use baton_engine::{Rejection, State};

use super::clients::ClientEvent;
use super::raft::LogEntry;
use super::{AppliedLog, ScheduledEvent, World};
use crate::laws;
use crate::marks::Mark;

/// The age of the copies in milliseconds. The world does not wait that long: it advances the wall clocks.
const AGE_MS: i64 = 660_000;

/// A copy of all logs, made at one moment.
pub(crate) struct LogCopy {
    /// By member: its term and its log.
    logs: Vec<(u64, Vec<Arc<LogEntry>>)>,
    /// How many entries were committed.
    committed: usize,
}

impl World {
    pub(super) fn copy_logs(&mut self) {
        let logs = self.members.iter().map(|member| (member.term, member.log.clone())).collect();
        self.copy = Some(LogCopy { logs, committed: self.applied_log.entries.len() });
    }

    pub(super) fn restore_logs(&mut self, ms: u64) {
        let Some(LogCopy { logs, committed }) = self.copy.take() else { return };
        self.note(|| format!("all machines are put back to the time of entry {committed}"));
        for (member, (term, log)) in logs.into_iter().enumerate() {
            self.crash_member(member, ms);
            let coordinator = &mut self.members[member];
            (coordinator.term, coordinator.log) = (term, log);
            coordinator.wall_ms += AGE_MS;
        }
        self.rewind_log(committed);
        // Messages in flight are lost, and so are the requests that were answered after the copy.
        let remains = |event: &ScheduledEvent| match event {
            ScheduledEvent::Client { what, .. } => !matches!(what, ClientEvent::Answered { .. }),
            other => !matches!(other, ScheduledEvent::Raft { .. }),
        };
        self.queue.retain(|_, what| remains(what));
        self.stalled.values_mut().for_each(|waiting| waiting.retain(remains));
        let requests = &self.applied_log.state.requests;
        for client in self.clients.iter_mut().filter(|client| requests.receipt(&client.id).is_none()) {
            if let Some(Ok(_)) = client.answer {
                client.answer = Some(Err(Rejection::NotFound("it was lost with the copy".into())));
            }
        }
        self.target.forget_runs(&self.applied_log.state);
        laws::reset_law_state(self);
        self.hit(Mark::OldData);
    }

    fn rewind_log(&mut self, committed: usize) {
        let mut entries = std::mem::take(&mut self.applied_log.entries);
        entries.truncate(committed);
        let mut state = State::new(self.script.world.cluster_version);
        let replies = entries.iter().zip(1..).map(|(entry, index)| {
            entry.batch.as_ref().map(|batch| state.apply(index, batch)).unwrap_or_default()
        });
        let replies = replies.collect();
        self.applied_log = AppliedLog { entries, replies, state };
    }
}

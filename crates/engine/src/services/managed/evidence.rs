//! For how long the primary has seemed to serve, while its canary failed and no client committed.

use baton_lease::Ports;

use super::ManagedService;
use crate::managed::{Commits, Role, Status};

impl ManagedService<'_> {
    /// Since when the primary's ports have been open, its `status` has said `primary` or failed, and no commit was seen.
    pub fn quiet_since_ms(&self) -> Option<u64> {
        let primary = self.primary()?;
        let side = self.record.sides.get(primary)?;
        let is_open = self
            .lease_of(primary)
            .is_none_or(|(lease, own)| matches!(lease.health(own), Ports::Serving | Ports::Unwatched));
        let is_blocked = side.status.as_ref().is_some_and(|status| status.commits == Some(Commits::Blocked));
        let should_commit =
            side.failure.is_some() || self.role(primary) == Some(Role::Primary) && !is_blocked;
        let changes =
            [self.state.ports_since_ms(primary), side.committed_ms, side.changed_ms, side.restarted_ms];
        changes.into_iter().max().filter(|_| is_open && should_commit)
    }

    /// That time since the last success. A restart of a sender, of the leader or of the server does not erase it.
    pub fn unserved_ms(&self) -> u64 {
        let Some((primary, side)) =
            self.primary().and_then(|primary| self.record.sides.get_key_value(primary))
        else {
            return 0;
        };
        let results = self.state.clients().results.iter().filter(|result| result.side == *primary);
        let failures = results.map(|result| result.failure.as_ref().filter(|failure| !failure.is_refusal));
        let Some(failures) = failures.collect::<Option<Vec<_>>>().filter(|_| self.rules.keeps_evidence())
        else {
            return 0;
        };
        let times = failures.iter().map(|failure| failure.since_ms);
        // The count begins when the last sender fails. A sender that joins later does not interrupt it.
        let failing_ms = if side.unserved_ms == 0 { times.max() } else { times.min() };
        match (failing_ms, self.quiet_since_ms()) {
            (Some(failing_ms), Some(quiet_ms)) => {
                side.unserved_ms
                    + self.now.time_ms.saturating_sub(failing_ms.max(quiet_ms).max(side.answered_ms))
            }
            _ => side.unserved_ms,
        }
    }

    /// The same if a side gives this answer now.
    pub(crate) fn unserved_after_ms(&self, region: &str, answer: Option<&Status>) -> u64 {
        let before = self.record.sides.get(region).and_then(|side| side.status.as_ref());
        let has_committed = answer.zip(before).is_some_and(|(new, old)| new.has_committed_since(old));
        if has_committed || self.primary() != Some(region) { 0 } else { self.unserved_ms() }
    }
}

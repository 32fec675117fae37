//! Stored: append-only (see CONTRIBUTING). The agent's lease: until when it may start steps.
//!
//! The lease counts from the moment in which its renewal was *sent*, on the boot clock. So a late answer never makes it
//! longer than the leader believes.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use baton_storage::codec::{self, Record};
use serde::{Deserialize, Serialize};

/// The lease renewals of one session, with and without an answer.
#[derive(Debug)]
pub struct Renewals {
    lease_ns: u64,
    sequence: u64,
    last_answered: u64,
    sent_ns: BTreeMap<u64, u64>,
    last_message_ns: u64,
}

impl Renewals {
    /// Begins with a session at `now_ns`.
    pub fn new(lease_ms: u64, now_ns: u64) -> Renewals {
        Renewals {
            lease_ns: lease_ms.saturating_mul(1_000_000),
            sequence: 0,
            last_answered: 0,
            sent_ns: BTreeMap::new(),
            last_message_ns: now_ns,
        }
    }

    /// Records a renewal that is sent at `now_ns`. Returns its sequence number and the highest one that was answered.
    pub fn send(&mut self, now_ns: u64) -> (u64, u64) {
        self.sequence += 1;
        self.sent_ns.insert(self.sequence, now_ns);
        (self.sequence, self.last_answered)
    }

    /// Handles an answer, and returns when the lease expires. Ignores an answer to a renewal that was not sent.
    pub fn record_answer(&mut self, sequence: u64) -> Option<u64> {
        let sent_ns = self.sent_ns.remove(&sequence)?;
        self.sent_ns = self.sent_ns.split_off(&sequence);
        self.last_answered = self.last_answered.max(sequence);
        Some(sent_ns.saturating_add(self.lease_ns))
    }

    /// Records that the leader sent a message of any kind.
    pub fn record_message(&mut self, now_ns: u64) {
        self.last_message_ns = now_ns;
    }

    /// Nanoseconds since the leader's last message.
    pub fn silent_ns(&self, now_ns: u64) -> u64 {
        now_ns.saturating_sub(self.last_message_ns)
    }
}

/// The file `lease` in the data directory, from which supervisors read when the lease expires. It needs no sync: after
/// a power cut there is another boot, in which the lease is not valid.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Deadline {
    pub(crate) boot: String,
    pub(crate) until_ns: u64,
}

impl Record for Deadline {
    const MAGIC: u8 = 0xa6;
    const VERSION: u16 = 1;
}

impl Deadline {
    /// Replaces the file atomically.
    pub(crate) fn write(&self, home: &Path) -> io::Result<()> {
        let draft = home.join("lease.new");
        fs::write(&draft, codec::encode(self))?;
        fs::rename(draft, home.join("lease"))
    }

    /// When the lease expires on this boot; zero if no readable file says so.
    pub(crate) fn read(home: &Path, boot: &str) -> u64 {
        let bytes = fs::read(home.join("lease")).unwrap_or_default();
        match codec::decode::<Deadline>(&bytes) {
            Ok(deadline) if deadline.boot == boot => deadline.until_ns,
            _ => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn the_lease_starts_when_the_answered_renewal_was_sent() {
        let mut renewals = Renewals::new(5000, 0);
        assert_eq!(renewals.send(10 * MS), (1, 0));
        assert_eq!(renewals.send(1010 * MS), (2, 0));
        assert_eq!(renewals.record_answer(2), Some(6010 * MS));
        assert_eq!(renewals.record_answer(1), None, "older than what is known");
        assert_eq!(renewals.record_answer(7), None, "was never sent");
        assert_eq!(renewals.send(2010 * MS), (3, 2));
        renewals.record_message(2100 * MS);
        assert_eq!(renewals.silent_ns(2500 * MS), 400 * MS);
    }

    #[test]
    fn a_damaged_deadline_or_one_of_another_boot_is_ignored() {
        let home = tempfile::tempdir().unwrap();
        assert_eq!(Deadline::read(home.path(), "b1"), 0);
        let deadline = Deadline { boot: "b1".into(), until_ns: 7 };
        deadline.write(home.path()).unwrap();
        assert_eq!(Deadline::read(home.path(), "b1"), 7);
        assert_eq!(Deadline::read(home.path(), "b2"), 0);
        fs::write(home.path().join("lease"), b"nonsense").unwrap();
        assert_eq!(Deadline::read(home.path(), "b1"), 0);
    }
}

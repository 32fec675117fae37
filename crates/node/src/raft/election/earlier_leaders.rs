//! Proves when the leaders of earlier terms last had a quorum.
//!
//! A leader answers a read only after a quorum has confirmed it. Each quorum shares a member with any other one, and a
//! member of a later term confirms no earlier leader. So a quorum of such members knows of the last read.

use std::time::Duration;

use baton_api::EarlierSilence;
use futures::future::join_all;
use tokio::time::Instant;

use crate::locks::lock;
use crate::raft::cluster::Cluster;
use crate::raft::members::quorum::Quorum;

/// When this member may last have counted towards the quorum of a leader, itself included.
#[derive(Debug)]
pub(crate) struct Confirmations {
    newest_term: u64,
    newest: Instant,
    /// For all terms before that one.
    earlier: Instant,
}

impl Confirmations {
    /// An earlier process may have confirmed a leader a moment ago.
    pub(crate) fn new(now: Instant) -> Self {
        Self { newest_term: 0, newest: now, earlier: now }
    }

    fn note(&mut self, term: u64, now: Instant) {
        if term > self.newest_term {
            (self.newest_term, self.earlier) = (term, self.last_before(term));
        }
        *(if term == self.newest_term { &mut self.newest } else { &mut self.earlier }) = now;
    }

    fn last_before(&self, term: u64) -> Instant {
        if self.newest_term < term { self.earlier.max(self.newest) } else { self.earlier }
    }
}

/// The earliest time after which a whole quorum has confirmed no earlier leader. `answers` has each member's last time.
fn last_quorum(quorum: &Quorum, answers: &[(u64, Instant)]) -> Option<Instant> {
    let is_proven =
        |time: &Instant| quorum.is_met(|id| answers.iter().any(|own| own.0 == id && own.1 <= *time));
    answers.iter().map(|(_, time)| *time).filter(is_proven).min()
}

impl Cluster {
    /// Must come before Raft sees the leader's message, or begins its own read.
    pub(crate) fn note_confirmation(&self, term: u64) {
        lock(&self.0.confirmations).note(term, Instant::now());
    }

    pub(crate) fn earlier_silence(&self) -> EarlierSilence {
        // Once Raft has this term, no further confirmation of an earlier one counts.
        let term = self.0.leadership.borrow().term;
        let silence = lock(&self.0.confirmations).last_before(term).elapsed();
        EarlierSilence { term, ms: silence.as_millis().try_into().unwrap_or(0) }
    }

    /// The time after which no leader before this term has begun a read that it answered. `None` if too few members tell.
    pub(crate) async fn prove_last_quorum(&self, term: u64) -> Option<Instant> {
        let (voters, quorum) = (self.voters(), Quorum::of(&self.membership()));
        let answers = join_all(voters.iter().map(async |(id, member)| {
            let silence = self.reach(*id, member).await?.earlier_silence.filter(|own| own.term == term)?;
            Some((*id, Instant::now().checked_sub(Duration::from_millis(silence.ms))?))
        }));
        last_quorum(&quorum, &Vec::from_iter(answers.await.into_iter().flatten()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clock() -> impl Fn(u64) -> Instant {
        let start = Instant::now();
        move |seconds| start + Duration::from_secs(seconds)
    }

    #[test]
    fn only_the_leaders_of_earlier_terms_count() {
        let at = clock();
        let mut confirmations = Confirmations::new(at(1));
        assert_eq!(confirmations.last_before(5), at(1), "it has just started");
        confirmations.note(4, at(2));
        assert_eq!(confirmations.last_before(5), at(2));
        confirmations.note(5, at(3));
        assert_eq!(confirmations.last_before(5), at(2));
        confirmations.note(4, at(4));
        assert_eq!((confirmations.last_before(5), confirmations.last_before(6)), (at(4), at(4)));
    }

    #[test]
    fn the_proof_needs_a_majority_of_each_set_of_voters() {
        let at = clock();
        let three = Quorum::new([[1, 2, 3].into()]);
        assert_eq!(last_quorum(&three, &[(2, at(1))]), None, "the other two may have gone on");
        assert_eq!(last_quorum(&three, &[(2, at(1)), (3, at(4))]), Some(at(4)));
        assert_eq!(last_quorum(&three, &[(1, at(9)), (2, at(1)), (3, at(4))]), Some(at(4)));

        let changing = Quorum::new([[1, 2, 3].into(), [3, 4, 5].into()]);
        assert_eq!(last_quorum(&changing, &[(2, at(1)), (3, at(4))]), None);
        assert_eq!(last_quorum(&changing, &[(2, at(1)), (3, at(4)), (5, at(6))]), Some(at(6)));
    }
}

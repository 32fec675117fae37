//! The questions that several moves share, and that people have been notified of.
//!
//! Stored in the snapshot since cluster version 5: append only.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::log::MoveCause;

/// After one run is answered, people get this long to answer the others with the same question.
const REMINDER_MS: u64 = 15_000;

/// A question, without the parts that differ between services.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Topic {
    pub(crate) cause: MoveCause,
    pub(crate) kind: TopicKind,
    /// The name of the step, if that tells questions of this kind apart.
    pub(crate) step: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum TopicKind {
    /// A trigger asks whether to begin.
    Offer,
    Needs,
    Fence,
    Gate,
    /// An approval or manual work, with the digest of its text.
    Prompt(u64),
    Pause,
    Objection,
    Doubt,
    FailedUndo,
    Wait,
}

/// The message about a topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
enum Sent {
    /// It names this run, which still asks.
    Open(String),
    /// That run no longer asks. At this cluster time, people are reminded of any other.
    Answered(u64),
}

/// By topic and notification.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SharedQuestions(BTreeMap<(Topic, String), Sent>);

impl SharedQuestions {
    /// Notes a message about a run. False if an earlier one covers it.
    pub(crate) fn claim(&mut self, topic: &Topic, notification: &str, run: &str) -> bool {
        let key = (topic.clone(), notification.to_owned());
        !self.0.contains_key(&key) && self.0.insert(key, Sent::Open(run.to_owned())).is_none()
    }

    /// Notes that a run has only these topics left.
    pub(crate) fn close_others(&mut self, run: &str, left: &[Topic], now_ms: u64) {
        for ((topic, _), sent) in &mut self.0 {
            if matches!(sent, Sent::Open(named) if named == run) && !left.contains(topic) {
                *sent = Sent::Answered(now_ms + REMINDER_MS);
            }
        }
    }

    pub(crate) fn next_reminder_ms(&self) -> Option<u64> {
        self.0
            .values()
            .filter_map(|sent| if let Sent::Answered(due_ms) = sent { Some(*due_ms) } else { None })
            .min()
    }

    /// Forgets the messages whose reminder is due, and returns their topics.
    pub(crate) fn take_due(&mut self, now_ms: u64) -> Vec<Topic> {
        let is_due = |sent: &Sent| matches!(sent, Sent::Answered(due_ms) if *due_ms <= now_ms);
        let due =
            self.0.iter().filter(|(_, sent)| is_due(sent)).map(|((topic, _), _)| topic.clone()).collect();
        self.0.retain(|_, sent| !is_due(sent));
        due
    }

    /// A region has returned, so its next loss is another one.
    pub(crate) fn end_loss(&mut self, region: &str) {
        self.0.retain(|(topic, _), sent| !matches!((&topic.cause, sent), (MoveCause::Loss(lost), Sent::Open(_)) if lost == region));
    }
}

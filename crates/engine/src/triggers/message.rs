//! The content of a notification.
//!
//! Stored in the snapshot since cluster version 6: append only.

use baton_plan::automation::NotificationEvent;
use serde::{Deserialize, Serialize};

/// The content of a notification.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct NotificationMessage {
    pub(crate) occasion: NotificationEvent,
    /// Identifies the message: only a repeat of it has the same id.
    pub(crate) id: String,
    pub(crate) run: String,
    pub(crate) plan: String,
    pub(crate) step: String,
    pub(crate) region: String,
    pub(crate) reason: String,
    /// The command that shows or decides it.
    pub(crate) next: String,
    /// With it, the message can be sent as one with others of its kind.
    pub(crate) subject: Option<Subject>,
}

/// The service, trigger, plan or dataset that a message is about.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Subject {
    pub(crate) name: String,
    /// The command that shows it together with others.
    pub(crate) overview: String,
}

impl NotificationMessage {
    pub(crate) fn of(occasion: NotificationEvent, about: &str) -> NotificationMessage {
        let id = format!("{}/{about}", occasion.word());
        let none = String::new;
        NotificationMessage {
            occasion,
            id,
            run: none(),
            plan: none(),
            step: none(),
            region: none(),
            reason: none(),
            next: none(),
            subject: None,
        }
    }

    pub(crate) fn with_subject(self, name: &str, overview: &str) -> NotificationMessage {
        let subject = Some(Subject { name: name.to_owned(), overview: overview.to_owned() });
        NotificationMessage { subject, ..self }
    }

    /// The page of the console that shows it. The page of a run begins with its questions.
    pub(crate) fn link(&self, console: &str) -> String {
        if self.run.is_empty() { format!("{console}/") } else { format!("{console}/runs/{}", self.run) }
    }
}

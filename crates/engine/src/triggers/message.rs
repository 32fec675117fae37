//! The content of a notification.

use baton_plan::automation::NotificationEvent;

/// The content of a notification.
#[derive(Debug, Clone)]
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
        }
    }

    /// The page of the console that shows it. The page of a run begins with its questions.
    pub(crate) fn link(&self, console: &str) -> String {
        if self.run.is_empty() { format!("{console}/") } else { format!("{console}/runs/{}", self.run) }
    }
}

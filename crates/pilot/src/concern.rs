//! One problem of a service, with the step that continues.

use baton_engine::managed::{Next, Question};

/// How long Baton tries by itself before it calls a person.
pub(crate) const PATIENCE_MS: u64 = 30_000;

pub(crate) struct Concern {
    pub(crate) question: Question,
    pub(crate) needs_person: bool,
    /// The side, if it is about only one.
    pub(crate) region: Option<String>,
}

pub(crate) fn concern(needs_person: bool, text: String, next: Next<'_>) -> Concern {
    Concern { question: Question { text, next: next.to_string() }, needs_person, region: None }
}

pub(crate) fn format_outage(name: &str, is_certain: bool, cause: &str) -> String {
    format!("{name} {}: {cause}", if is_certain { "is down" } else { "may be down" })
}

//! The addresses of pages.

use std::fmt::Write as _;

/// Percent-encodes a text for a path or a query.
pub(crate) fn encode(text: &str) -> String {
    let mut encoded = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            true => encoded.push(char::from(byte)),
            false => _ = write!(encoded, "%{byte:02X}"),
        }
    }
    encoded
}

pub(crate) fn run(run: &str) -> String {
    format!("/runs/{}", encode(run))
}

/// The page of a run, with one of its steps opened.
pub(crate) fn step(run: &str, step: &str) -> String {
    format!("{}/steps/{}", self::run(run), encode(step))
}

/// The list of the steps of a run whose names contain a text.
pub(crate) fn step_search(run: &str, text: &str) -> String {
    format!("{}/steps?find={}", self::run(run), encode(text))
}

pub(crate) fn service(service: &str) -> String {
    format!("/services/{}", encode(service))
}

pub(crate) fn watch(service: &str) -> String {
    format!("{}/watch", self::service(service))
}

pub(crate) fn plan(plan: &str) -> String {
    format!("/plans/{}", encode(plan))
}

/// The form that starts a plan, filled in with the parameters of one of its runs.
pub(crate) fn start_again(plan: &str, run: &str) -> String {
    format!("{}?from={}", self::plan(plan), encode(run))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_with_a_slash_is_one_segment() {
        assert_eq!(
            super::step("r-1", "move-db/promote[a b]"),
            "/runs/r-1/steps/move-db%2Fpromote%5Ba%20b%5D"
        );
    }
}

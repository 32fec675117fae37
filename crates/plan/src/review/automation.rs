//! Reviews the files that are not plans, and finds label values that were meant to match several values.

use super::codes::LITERAL_WILDCARD;
use super::data::{finding, review_dataset};
use super::sides::review_sides;
use super::{Finding, without_accepted};
use crate::automation::{Automation, Trigger, When};
use crate::fault::shortened;
use crate::matcher::Matcher;

const MATCHER_HELP: &str =
    r#"to match several values, write `matchers: ['alertname=~"KubePod.*"', 'severity=~"critical|page"']`"#;

/// The findings for a trigger, a drill, a dataset or a service that was read from `source`.
pub fn review_automation(automation: &Automation, source: &str) -> Vec<Finding> {
    let (labels, matchers, help) = match automation {
        Automation::Dataset(dataset) => return review_dataset(dataset, source),
        Automation::Service(service) => {
            return service.managed.as_deref().map(|file| review_sides(file, source)).unwrap_or_default();
        }
        Automation::Trigger(Trigger { when: When::Signal { labels, matchers }, .. }) => {
            (labels, matchers.0.as_slice(), MATCHER_HELP)
        }
        Automation::Drill(drill) => {
            (&drill.stop_when, &[][..], "write one exact value, of a label that all these alerts have")
        }
        _ => return Vec::new(),
    };
    let literal = |key, label: &str, value: &str| {
        let message = format!("label `{label}` is compared with the exact text `{}`", shortened(value));
        let is_wildcard =
            value.contains(['*', '|']) || value.contains(".+") || value.starts_with(['~', '=', '!', '^']);
        is_wildcard.then(|| finding(LITERAL_WILDCARD, source, key, message, help))
    };
    let of_labels = labels.iter().filter_map(|(label, value)| literal("signal", label, value));
    let of_matchers = matchers.iter().filter_map(|matcher @ Matcher { label, value, .. }| {
        if !matcher.is_regex {
            return literal("matchers", label, value);
        }
        let message = format!("in `{}`, the `*` only repeats the character before it", shortened(value));
        has_shell_wildcard(value)
            .then(|| finding(LITERAL_WILDCARD, source, "matchers", message, "write `.*` for any text"))
    });
    without_accepted(source, of_labels.chain(of_matchers).collect()).0
}

/// Whether a `*` follows a plain character of a name.
fn has_shell_wildcard(regex: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    regex.as_bytes().windows(3).any(|bytes| bytes[0] != b'\\' && is_plain(bytes[1]) && bytes[2] == b'*')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_that_is_none_is_found() {
        for (when, expected) in [
            ("signal: {alertname: KubePod*, severity: critical|page, team: db}", 2),
            ("matchers: [severity=critical|page, alertname=~KubePod*]", 2),
            (r"matchers: [severity=~critical|page, alertname=~KubePod.*, host=~db\d*]", 0),
        ] {
            let head = "apiVersion: baton/v1\nkind: Trigger\nmetadata: {name: t}";
            let source = format!("{head}\nspec: {{when: {{{when}}}, then: {{plan: p}}}}");
            let trigger = crate::check_automation(&source, crate::builtin()).unwrap();
            assert_eq!(review_automation(&trigger, &source).len(), expected, "{when}");
            assert_eq!(review_automation(&trigger, &format!("# accept B306: it is meant\n{source}")), []);
        }
    }
}

//! Conditions on the labels of a signal, with the syntax and the meaning of Alertmanager's matchers.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::fault::Fault;
use crate::params::check::regex;

pub(crate) const EXAMPLE: &str = r#"write `matchers: ['severity=~"critical|page"', 'env!="test"']`"#;

/// A condition on one label, such as `severity=~"critical|page"`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Matcher {
    pub(crate) label: String,
    pub(crate) is_negated: bool,
    pub(crate) is_regex: bool,
    pub(crate) value: String,
}

impl Matcher {
    pub(crate) fn parse(text: &str) -> Result<Matcher, Fault> {
        let is_name = |letter: char| letter.is_alphanumeric() || "_-.:/".contains(letter);
        let text = text.trim();
        let (label, rest) = text.split_at(text.find(|letter| !is_name(letter)).unwrap_or(0));
        let mut operators = ["=~", "!~", "!=", "="].into_iter().filter(|_| !label.is_empty());
        let (operator, value) = operators
            .find_map(|operator| Some((operator, rest.trim_start().strip_prefix(operator)?)))
            .ok_or_else(|| {
                Fault::new("each item is one matcher: a label without quotes or braces, then `=`, `!=`, `=~` or `!~`", EXAMPLE)
            })?;
        let mut value = parse_value(value.trim_start()).ok_or_else(|| {
            Fault::new("a matcher has one operator and one value, in double quotes", EXAMPLE)
        })?;
        let (is_negated, is_regex) = (operator.starts_with('!'), operator.ends_with('~'));
        if is_regex && regex(&value).is_err() {
            value = with_ascii_classes(&value);
            regex(&value)
                .map_err(|why| Fault::new(why, "write `.*` for any text, and `a|b` for a choice"))?;
        }
        Ok(Matcher { label: label.to_owned(), is_negated, is_regex, value })
    }

    /// The name of the label that it compares.
    pub fn label(&self) -> &str {
        &self.label
    }

    /// Whether the labels fulfil it. A missing label is empty, and a regular expression must match the whole value.
    pub fn matches(&self, labels: &BTreeMap<String, String>) -> bool {
        let found = labels.get(&self.label).map_or("", String::as_str);
        match self.is_regex {
            true => regex(&self.value).is_ok_and(|regex| regex.is_match(found) != self.is_negated),
            false => (found == self.value) != self.is_negated,
        }
    }
}

/// Limits `\w` and `\d` to ASCII, as Alertmanager does. With all of Unicode, a few repetitions exceed the size of an expression.
fn with_ascii_classes(pattern: &str) -> String {
    let classes = [(r"\w", "[[:word:]]"), (r"\W", "[[:^word:]]"), (r"\d", "[0-9]"), (r"\D", "[^0-9]")];
    let rewrite =
        |part: &str| classes.iter().fold(part.to_owned(), |part, (class, ascii)| part.replace(class, ascii));
    Vec::from_iter(pattern.split(r"\\").map(rewrite)).join(r"\\")
}

/// Reads a value with or without quotes. An unknown escape such as `\d` keeps its backslash.
fn parse_value(text: &str) -> Option<String> {
    let mut letters = match text.strip_prefix('"') {
        Some(quoted) => quoted.strip_suffix('"')?.chars(),
        None if text.starts_with(['=', '~', '\'', '`', '“']) || text.contains(',') => return None,
        None => text.chars(),
    };
    let mut value = String::new();
    while let Some(letter) = letters.next() {
        match letter {
            '"' => return None,
            '\\' => match letters.next()? {
                'n' => value.push('\n'),
                escaped @ ('"' | '\\') => value.push(escaped),
                other => value.extend(['\\', other]),
            },
            other => value.push(other),
        }
    }
    Some(value)
}

impl fmt::Display for Matcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operator = match (self.is_negated, self.is_regex) {
            (false, false) => "=",
            (true, false) => "!=",
            (false, true) => "=~",
            (true, true) => "!~",
        };
        write!(f, "{}{operator}{:?}", self.label, self.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_matcher_compares_the_whole_value() {
        for (text, fits, other) in [
            ("a = b c", "b c", "b"),
            ("a=b*", "b*", "bb"),
            (r#"a="x, \"y\"""#, "x, \"y\"", "x"),
            (r#"a!="b""#, "c", "b"),
            ("a=~critical|page", "page", "pager"),
            ("a=~critical|page", "critical", "no-page"),
            (r#"a=~"db\d\\.x""#, "db1.x", "db1-x"),
            (r#"a=~"\w{8,10}-[\w.]{5}""#, "5d8f7c9b6d-x2k.p", "5d8f-x2k4p"),
            (r#"a !~ "test.*""#, "latest", "test-1"),
        ] {
            let matcher = Matcher::parse(text).unwrap();
            let matches = |value: &str| matcher.matches(&[("a".into(), value.into())].into());
            assert!(matches(fits) && !matches(other), "{text}");
            assert_eq!(matcher.matches(&BTreeMap::new()), matcher.is_negated, "{text} without the label");
            assert_eq!(Matcher::parse(&matcher.to_string()).unwrap(), matcher);
        }
    }

    #[test]
    fn a_text_that_could_be_misread_is_refused() {
        for text in [
            "a",
            "=b",
            "a==b",
            "a~=b",
            "a!=~b",
            "a='b'",
            "a=\"b",
            "a=b,c=d",
            r#"a="b",c="d""#,
            "{a=b}",
            "a=~*b",
            "a=~b)|(c",
        ] {
            assert!(Matcher::parse(text).is_err(), "{text}");
        }
    }
}

//! Removes passwords, keys and tokens from the text of a support bundle. Pure.

use std::path::PathBuf;

use regex::{Captures, Regex};
use serde_json::Value;

const MASK: &str = "***";
/// The end of a name whose value is a secret.
const SECRET_NAME: &str =
    r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|key|credentials?|auth(?:orization)?|claim|invite)s?";
/// The keys of a service that have no command, request or key in them.
const PLAIN_KEYS: [&str; 17] = [
    "uses",
    "failover",
    "sides",
    "with",
    "lease",
    "every",
    "objectives",
    "rescue",
    "needs",
    "beside",
    "poolers",
    "spare",
    "regions",
    "active",
    "limits",
    "move",
    "join",
];

pub(super) struct Redactor {
    /// The longest first, because one may contain another.
    known: Vec<String>,
    /// The group `kept` precedes a secret.
    patterns: Vec<Regex>,
    secret_name: Option<Regex>,
    colors: Option<Regex>,
}

/// Whether a value only says where a secret is.
fn is_reference(value: &str) -> bool {
    ["file:", "env:"].iter().any(|start| value.trim_start_matches(['"', '\'', '\\']).starts_with(start))
}

fn secret_name() -> Option<Regex> {
    Regex::new(&format!("(?i){SECRET_NAME}$")).ok()
}

impl Redactor {
    pub(super) fn new(mut known: Vec<String>) -> Redactor {
        known.retain(|secret| !secret.is_empty());
        known.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        let value = r#"(?<value>\\?"(?:[^"\\\n]|\\[^"\n]|\\"\w)*\\?"|'[^'\n]*'|\S+)"#;
        let patterns = [
            r"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|\z)".to_owned(),
            r"baton1-[\w-]{8,}|eyJ[\w-]{8,}\.[\w-]+\.[\w-]*".to_owned(),
            r"(?i)(?<kept>\b(?:bearer|basic) )\S+".to_owned(),
            r"(?i)(?<kept>\bauthorization\W*: *)[^\n]+".to_owned(),
            r"(?<kept>://[^\s/:@]*:)\S+(?<after>@)".to_owned(),
            r"(?<kept>https?://[^\s/]*(?:hooks|webhook)[^\s/]*/)[^\s\x22']+".to_owned(),
            format!(r#"(?i)(?<kept>{SECRET_NAME}\\?["']?(?:=| = |: ?)){value}"#),
            format!(
                r#"(?i)(?<kept>(?:--[\w-]*(?:password|token|invite)(?:\\?["'],)?|\brequirepass|\bmasterauth|\bidentified by) +){value}"#
            ),
            r"(?i)(?<kept>\bpassword +)(?<value>'[^'\n]*')".to_owned(),
        ];
        let patterns = patterns.iter().flat_map(|pattern| Regex::new(pattern)).collect();
        Redactor { known, patterns, secret_name: secret_name(), colors: Regex::new(r"\x1b\[[\d;]*m").ok() }
    }

    pub(super) fn text(&self, text: &str) -> String {
        let text = self.colors.as_ref().map_or(text.into(), |colors| colors.replace_all(text, ""));
        let text = String::from_utf8_lossy(&baton_agent::mask(text.as_bytes(), &self.known)).into_owned();
        let mask = |found: &Captures<'_>| {
            let part = |name| found.name(name).map_or("", |part| part.as_str());
            if is_reference(part("value")) {
                found[0].to_owned()
            } else {
                format!("{}{MASK}{}", part("kept"), part("after"))
            }
        };
        self.patterns.iter().fold(text, |text, pattern| pattern.replace_all(&text, mask).into_owned())
    }

    pub(super) fn value(&self, value: Value) -> Value {
        let field = |(name, value): (String, Value)| {
            let is_secret = self.secret_name.as_ref().is_none_or(|pattern| pattern.is_match(&name));
            let is_harmless =
                value.is_null() || value.is_boolean() || value.as_str().is_some_and(is_reference);
            (name, if is_secret && !is_harmless { MASK.into() } else { self.value(value) })
        };
        match value {
            Value::String(text) => self.text(&text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.value(item)).collect(),
            Value::Object(fields) => Value::Object(fields.into_iter().map(field).collect()),
            other => other,
        }
    }
}

/// The `spec` of a service's file. No pattern could find each secret in a command, so these are left out.
pub(super) fn without_commands(source: &str) -> Value {
    let file: Value = baton_plan::parse_yaml(source).unwrap_or_default();
    let keep = |(key, value): (&String, &Value)| {
        (key.clone(), if PLAIN_KEYS.contains(&key.as_str()) { value.clone() } else { "left out".into() })
    };
    Value::Object(file["spec"].as_object().into_iter().flatten().map(keep).collect())
}

/// The passwords and tokens that a service's file has as plain values.
pub(super) fn literal_secrets(spec: &Value) -> Vec<String> {
    let sides = spec["sides"].as_array().into_iter().flatten();
    let values = sides.chain([spec]).filter_map(|part| part["with"].as_object()).flatten();
    let pattern = secret_name();
    let secrets = values.filter(|(name, _)| pattern.as_ref().is_none_or(|pattern| pattern.is_match(name)));
    secrets
        .filter_map(|(_, value)| value.as_str())
        .filter(|text| !is_reference(text))
        .map(str::to_owned)
        .collect()
}

/// The files that values of the form `file:PATH` name.
pub(super) fn secret_files(value: &Value) -> Vec<PathBuf> {
    match value {
        Value::String(text) => Vec::from_iter(text.strip_prefix("file:").map(PathBuf::from)),
        Value::Array(items) => items.iter().flat_map(secret_files).collect(),
        Value::Object(fields) => fields.values().flat_map(secret_files).collect(),
        _ => Vec::new(),
    }
}

/// The name and the value of each line that sets a variable.
fn variables(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let all = text.lines().filter_map(|line| line.trim().trim_start_matches("export ").split_once('='));
    all.filter(|(name, _)| {
        name.trim().chars().all(|sign| sign.is_ascii_uppercase() || sign.is_ascii_digit() || sign == '_')
    })
}

fn is_batons(name: &str) -> bool {
    name.starts_with("BATON_")
        && ["_FLAGS", "_SERVERS", "_PROXY", "_LOG"].iter().any(|end| name.ends_with(end))
}

/// Steps get the other variables, so any of them may be a secret. So may a comment.
pub(super) fn own_variables(text: &str) -> String {
    variables(text)
        .map(|(name, value)| format!("{name}={}\n", if is_batons(name) { value } else { MASK }))
        .collect()
}

pub(super) fn foreign_values(text: &str) -> impl Iterator<Item = String> {
    variables(text)
        .filter(|(name, _)| !is_batons(name))
        .map(|(_, value)| value.trim().trim_matches(['"', '\'']).to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_usual_form_of_a_secret_is_masked() {
        let redactor = Redactor::new(vec!["kn0wn/one".into()]);
        for text in [
            "logs in with kn0wn%2Fone",
            "host=db password=hunter2 port=5432",
            "PGPASSWORD='one hunter2' psql",
            r#"{"api_key": "one hunter2"}"#,
            r#"why="{\"token\":\"hunter2\"}""#,
            "postgres://app:hun@hunter2@db/shop",
            "Authorization: Bearer hunter2hunter2",
            "baton agent --invite baton1-hunter2hunter2 --name e1",
            "mysql --password hunter2",
            r#"["mysql", "--password", "hunter2"]"#,
            "password = 'one hunter2'",
            "password=a,b&c;hunter2",
            "Authorization: Token hunter2",
            "postgres://app:a/hunter2@db",
            "\x1b[3mpassword\x1b[0m\x1b[2m=\x1b[0mhunter2",
            "ALTER ROLE app PASSWORD 'hunter2'",
            "https://hooks.example.com/services/T0/hunter2",
            "-----BEGIN EC PRIVATE KEY-----\nhunter2\n-----END EC PRIVATE KEY-----",
        ] {
            let masked = redactor.text(text);
            assert!(
                masked.contains(MASK) && !masked.contains("hunter2") && !masked.contains("kn0wn"),
                "{masked}"
            );
        }
        let plain = "password: file:/etc/baton/secrets/postgres, and https://db.example.com:8443/health";
        assert_eq!(redactor.text(plain), plain);
    }

    #[test]
    fn a_file_loses_its_commands_and_its_literal_secrets() {
        let source =
            "spec: {with: {password: 'file:/a', token: 1234}, commands: {status: redis-cli -a hunter2}}";
        let spec = without_commands(source);
        assert_eq!(secret_files(&spec), [PathBuf::from("/a")]);
        assert_eq!(literal_secrets(&json!({"sides": [{"with": {"password": "x", "user": "y"}}]})), ["x"]);
        let expected = json!({"with": {"password": "file:/a", "token": MASK}, "commands": "left out"});
        assert_eq!(Redactor::new(Vec::new()).value(spec), expected);
    }

    #[test]
    fn only_the_settings_of_baton_keep_their_values() {
        let text = "# OLD=hunter1\r\nBATON_SERVERS=a:1\r\nexport DB='hunter2'\r\nBATON_DB=hunter3\r\n";
        assert_eq!(own_variables(text), "BATON_SERVERS=a:1\nDB=***\nBATON_DB=***\n");
        assert_eq!(Vec::from_iter(foreign_values(text)), ["hunter2", "hunter3"]);
    }
}

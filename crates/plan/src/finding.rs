//! The findings of the verb `examine`.
//!
//! Stored since cluster version 7: append only.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The output of `examine`. It has one finding in each line.
pub const OUTPUT: &str = "findings";
/// The name of a finding whose objects are ports. The keeper of the side then protects them too.
pub const PORTS: &str = "ports";
/// The name of a finding about a program that leads clients around the keeper, and whose port the keeper may not simply close.
pub const RELAY: &str = "relay";
/// The name of a finding about members of a side that its file lacks, so that no keeper fences them.
pub const UNLISTED: &str = "unlisted-members";
/// The name of a finding that makes Baton call `guard`.
pub const BOOT_GUARD: &str = "boot-guard";
/// The name of a finding about another program that fails the server over. Baton refuses a new service with it.
pub const RIVAL: &str = "rival";
/// The name of a finding about settings in which a copy differs from its primary. A restart expects that.
pub const DIFFERENCES: &str = "differences";
/// The name of a finding about a login with which Baton could not manage the server.
pub const PRIVILEGES: &str = "privileges";
/// The name of a note whose objects are the findings for which Baton could not look.
pub const NOT_EXAMINED: &str = "not-examined";
/// The parameter of `examine` that is `true` if Baton does not manage the service yet. Only [`RIVAL`], [`PRIVILEGES`] and the kind `unfit` count then.
pub const IS_NEW: &str = "is-new";

const MAX_FINDINGS: usize = 32;
const MAX_NAME_BYTES: usize = 60;
const MAX_OBJECTS_BYTES: usize = 1000;
const MAX_TEXT_CHARS: usize = 300;

/// Something about a side that would hurt in a move, or after it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Finding {
    /// How it would hurt.
    pub kind: FindingKind,
    /// The word with which a file accepts it.
    pub name: String,
    /// The tables, slots or other things that it is about. Empty if they cannot all be listed.
    pub objects: Vec<String>,
    /// What is wrong, and the remedy.
    pub text: String,
}

/// How a finding would hurt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum FindingKind {
    /// The side could not take over.
    Unfit,
    /// A copy lacks data that the primary keeps.
    Incomplete,
    /// A move loses something that a crash may lose too.
    Volatile,
    /// Anything else that would hurt.
    Risk,
    /// The server would not return from a restart as it should.
    Fragile,
    /// It does not hurt, and a person should know.
    Note,
}

impl FindingKind {
    const ALL: [FindingKind; 6] = [
        FindingKind::Unfit,
        FindingKind::Incomplete,
        FindingKind::Volatile,
        FindingKind::Risk,
        FindingKind::Fragile,
        FindingKind::Note,
    ];

    /// The word in outputs.
    pub fn word(self) -> &'static str {
        match self {
            FindingKind::Unfit => "unfit",
            FindingKind::Incomplete => "incomplete",
            FindingKind::Volatile => "volatile",
            FindingKind::Risk => "risk",
            FindingKind::Fragile => "fragile",
            FindingKind::Note => "note",
        }
    }

    /// Whether it makes its service `degraded`.
    pub fn degrades(self) -> bool {
        !matches!(self, FindingKind::Volatile | FindingKind::Note)
    }

    /// Whether it refuses a planned move to its side, or else one from its side.
    pub fn refuses_move(self, is_goal: bool) -> bool {
        match self {
            FindingKind::Unfit => is_goal,
            FindingKind::Incomplete | FindingKind::Volatile => true,
            FindingKind::Risk | FindingKind::Fragile | FindingKind::Note => false,
        }
    }
}

impl Finding {
    /// A finding without objects. Its text becomes one short line.
    pub fn new(kind: FindingKind, name: &str, text: &str) -> Finding {
        let text = text.chars().map(|sign| if sign.is_control() { ' ' } else { sign }).take(MAX_TEXT_CHARS);
        Finding { kind, name: name.to_owned(), objects: Vec::new(), text: text.collect() }
    }

    /// The same finding about these objects.
    #[must_use]
    pub fn about(self, objects: Vec<String>) -> Finding {
        let is_word = |object: &String| {
            !object.contains(|sign: char| sign == ',' || sign.is_whitespace() || sign.is_control())
        };
        let can_list = objects.iter().all(is_word) && objects.join(",").len() <= MAX_OBJECTS_BYTES;
        Finding { objects: if can_list { objects } else { Vec::new() }, ..self }
    }

    /// Reads lines of the form `KIND NAME[:OBJECT,…] TEXT`.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn parse_all(output: &str) -> Result<Vec<Finding>, String> {
        let lines = Vec::from_iter(output.lines().map(str::trim).filter(|line| !line.is_empty()));
        if lines.len() > MAX_FINDINGS {
            return Err(format!("it has {} findings, and the limit is {MAX_FINDINGS}", lines.len()));
        }
        let wrong = |line: &str| {
            let start = String::from_iter(line.chars().take(MAX_NAME_BYTES));
            format!(
                "its finding {start:?} must be unfit, incomplete, volatile, fragile, risk or note, and then a name and a text"
            )
        };
        lines.into_iter().map(|line| Finding::parse(line).ok_or_else(|| wrong(line))).collect()
    }

    fn parse(line: &str) -> Option<Finding> {
        let (word, rest) = line.split_once(char::is_whitespace)?;
        let (subject, text) = rest.trim_start().split_once(char::is_whitespace)?;
        let (name, objects) = subject.split_once(':').unwrap_or((subject, ""));
        let kind = FindingKind::ALL.into_iter().find(|kind| kind.word() == word)?;
        let is_name = name.bytes().all(|sign| sign.is_ascii_alphanumeric() || b"-_".contains(&sign));
        if !is_name || !(1..=MAX_NAME_BYTES).contains(&name.len()) {
            return None;
        }
        Some(
            Finding::new(kind, name, text.trim_start())
                .about(objects.split_terminator(',').map(str::to_owned).collect()),
        )
    }

    /// Whether a side accepts it, by its name or by all of its objects. `value` looks into the side's `with`.
    pub fn is_accepted<'a>(&self, value: impl Fn(&str) -> &'a str) -> bool {
        let has = |entry: &str| value("accept").split(',').any(|own| own.trim() == entry);
        let has_objects = self.objects.iter().all(|object| has(&format!("{}:{object}", self.name)));
        has(&self.name)
            || has_objects && !self.objects.is_empty()
            || self.name == "logical-slots" && value("lose-slots") == "true"
    }

    /// Whether it names a way on which clients could write to a side that its keeper has closed.
    pub fn is_gap(&self) -> bool {
        [PORTS, RELAY, UNLISTED].contains(&self.name.as_str())
    }

    /// Its text, and how a file accepts it.
    pub fn advice(&self) -> String {
        format!("{}. To accept that, write `accept: [{}]` under `with`", self.text, self.name)
    }

    /// Its name and its objects.
    pub fn subject(&self) -> String {
        if self.objects.is_empty() {
            self.name.clone()
        } else {
            format!("{}:{}", self.name, self.objects.join(","))
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.kind.word(), self.subject(), self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tables(objects: &[&str]) -> Finding {
        Finding::new(FindingKind::Volatile, "tables", "they\nare lost")
            .about(objects.iter().map(|one| one.to_string()).collect())
    }

    #[test]
    fn a_finding_is_read_as_it_is_written() {
        for one in [tables(&[]), tables(&["a.b", "c"]), tables(&["x\nunfit y z"])] {
            assert_eq!(Finding::parse_all(&format!("{one}\r\n\n")), Ok(vec![one]));
        }
        for wrong in ["fatal disk is full", "risk disk", "risk :a b", &"risk a b\n".repeat(33)] {
            assert!(Finding::parse_all(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_acceptance_covers_only_the_objects_that_it_names() {
        for (accept, objects, expected) in [
            ("", &[][..], false),
            ("other, tables", &["a", "b"], true),
            ("tables:a", &["a", "b"], false),
            ("tables:a,tables:b", &["a", "b"], true),
            ("tables:a", &["a", "b c"], false),
        ] {
            assert_eq!(tables(objects).is_accepted(|_| accept), expected, "{accept} {objects:?}");
        }
    }
}

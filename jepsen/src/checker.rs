//! The laws that must hold, one per file. Each checker is a pure function of the recorded evidence, and returns *true*,
//! *false* or *unknown* with its findings.

mod acknowledged;
mod alerts;
mod alive;
mod at_most_once;
mod capacity;
mod chain;
mod clocks;
mod clones;
mod coverage;
mod decided;
mod declined;
mod doubts;
mod isolation;
mod linearizable;
mod locks;
mod logs;
mod lost_data;
mod members;
mod one_run;
mod one_writer;
mod order;
mod restored;
mod revisions;
mod sides;
mod strangers;
mod tokens;
mod undone;
mod wgl;

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::history::Op;
use crate::last::{FinalState, Run, Step};
use crate::witness::WitnessLine;

pub(crate) use coverage::FaultRecord;
pub(crate) use decided::is_decided;
pub(crate) use logs::alarms as find_alarms;

/// Everything that was recorded.
#[derive(Debug, Clone, Default)]
pub(crate) struct Evidence {
    pub(crate) history: Vec<Op>,
    pub(crate) witness: Vec<WitnessLine>,
    /// `None` if the cluster did not answer at the end, or if the history comes from another tool.
    pub(crate) last: Option<FinalState>,
    /// Log lines that report a panic or a broken invariant, with the node's name.
    pub(crate) alarms: Vec<String>,
    /// The planned nemeses. `insisted` has those that were requested by name.
    pub(crate) nemeses: Vec<String>,
    pub(crate) insisted: BTreeSet<String>,
}

impl Evidence {
    /// The cluster's final state, or why it could not be read.
    fn last(&self) -> Result<&FinalState, String> {
        let why = || self.ops("unanswered").next().and_then(|op| op.text("why")).unwrap_or("nobody says why");
        self.last.as_ref().ok_or_else(|| format!("the cluster could not be asked at the end: {}", why()))
    }

    /// The runs of the final state.
    fn runs(&self) -> impl Iterator<Item = &Run> {
        self.last.iter().flat_map(|last| &last.runs)
    }

    /// Their steps.
    fn steps(&self) -> impl Iterator<Item = (&Run, &Step)> {
        self.runs().flat_map(|run| run.steps.iter().map(move |step| (run, step)))
    }

    /// The lines of the history with this function.
    pub(crate) fn ops(&self, f: &str) -> impl Iterator<Item = &Op> {
        self.history.iter().filter(move |op| op.f == f)
    }

    /// All faults of the history.
    pub(crate) fn faults(&self) -> impl Iterator<Item = FaultRecord> {
        self.ops("fault").filter_map(FaultRecord::of)
    }
}

/// Whether a law holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Valid {
    True,
    Unknown,
    False,
}

/// The result of one checker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) valid: Valid,
    /// A short description of what was checked.
    pub(crate) note: String,
    /// Why the verdict is false or unknown.
    pub(crate) findings: Vec<String>,
}

impl Valid {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::True => "true",
            Self::Unknown => "unknown",
            Self::False => "false",
        }
    }

    /// The exit code of the suite.
    pub(crate) fn exit_code(self) -> u8 {
        match self {
            Self::True => 0,
            Self::False => 1,
            Self::Unknown => 2,
        }
    }
}

impl Verdict {
    /// The verdict is true if there are no findings, and false otherwise.
    fn from_findings(note: impl Into<String>, findings: Vec<String>) -> Verdict {
        let valid = if findings.is_empty() { Valid::True } else { Valid::False };
        Verdict { valid, note: note.into(), findings }
    }

    fn unknown(why: impl Into<String>) -> Verdict {
        Verdict { valid: Valid::Unknown, note: String::new(), findings: vec![why.into()] }
    }

    pub(crate) fn value(&self, checker: &str) -> Value {
        json!({"checker": checker, "valid": self.valid.as_str(), "note": self.note, "findings": self.findings})
    }
}

/// A verdict with the name of its checker.
pub(crate) type NamedVerdict = (&'static str, Verdict);

/// Checks one law.
type Checker = fn(&Evidence) -> Verdict;

/// All checkers with their names, in the order of the report.
const CHECKERS: [(&str, Checker); 27] = [
    ("at-most-once", at_most_once::check),
    ("acknowledged", acknowledged::check),
    ("one-run", one_run::check),
    ("order", order::check),
    ("undone", undone::check),
    ("tokens", tokens::check),
    ("locks", locks::check),
    ("capacity", capacity::check),
    ("linearizable", linearizable::check),
    ("revisions", revisions::check),
    ("decided", decided::check),
    ("doubts", doubts::check),
    ("isolation", isolation::check),
    ("sides", sides::check),
    ("one-writer", one_writer::check),
    ("alerts", alerts::check),
    ("declined", declined::check),
    ("members", members::check),
    ("quorum", members::check_quorum),
    ("timeline", chain::check),
    ("lost-data", lost_data::check),
    ("alive", alive::check),
    ("clocks", clocks::check),
    ("clones", clones::check),
    ("strangers", strangers::check),
    ("logs", logs::check),
    ("faults", coverage::check),
];

/// Runs all checkers.
pub(crate) fn all(evidence: &Evidence) -> Vec<NamedVerdict> {
    let evidence = &restored::discount_lost_answers(evidence);
    CHECKERS.iter().map(|(name, check)| (*name, check(evidence))).collect()
}

/// The worst result among the verdicts.
pub(crate) fn overall(verdicts: &[NamedVerdict]) -> Valid {
    verdicts.iter().map(|(_, verdict)| verdict.valid).max().unwrap_or(Valid::Unknown)
}

#[cfg(test)]
pub(crate) mod fixtures {
    //! Builds evidence for tests.

    use super::*;

    /// A history from the lines of its file.
    pub(crate) fn history(text: &str) -> Evidence {
        Evidence { history: crate::history::read(text).unwrap(), ..Evidence::default() }
    }

    /// A line of the nemesis. `fields` are those of its value.
    pub(crate) fn note(time: u64, f: &str, fields: &str) -> String {
        format!("{{:type :info :process :nemesis :time {time} :f :{f} :value {{{fields}}}}} ")
    }

    /// The two lines of a request that was answered, with their times and values.
    pub(crate) fn call(process: u8, f: &str, asked: (u64, &str), answered: (u64, &str)) -> String {
        let line = |kind, (time, value)| {
            format!("{{:type :{kind} :process {process} :time {time} :f :{f} :value {value}}} ")
        };
        line("invoke", asked) + &line("ok", answered)
    }

    /// A history in which one fault was installed.
    pub(crate) fn fault(card: &str, detail: &str) -> Evidence {
        let fields = format!(":card \"{card}\" :outcome \"installed\" :detail \"{detail}\" :rows []");
        history(&note(0, "fault", &fields))
    }

    /// A line of a target: `time what run/step token`, for attempts that are numbered by their token.
    pub(crate) fn witness_line(line: &str) -> WitnessLine {
        let words: Vec<_> = line.split_whitespace().collect();
        let (run, step) = words[2].split_once('/').unwrap();
        let (step, undo) = step.strip_prefix("undo:").map_or((step, false), |step| (step, true));
        WitnessLine {
            time: words[0].parse().unwrap(),
            what: words[1].into(),
            run: run.into(),
            step: step.into(),
            attempt: words[3].parse().unwrap(),
            token: words[3].parse().unwrap(),
            direction: if undo { "undo" } else { "do" }.into(),
            request: format!("{run}/{step}"),
            subject: words.get(4).copied().unwrap_or_default().trim_start_matches('-').into(),
            class: words.get(5).copied().unwrap_or("N").into(),
            pid: 1,
        }
    }

    /// Witness and final state.
    pub(crate) fn evidence(lines: &str, last: Value) -> Evidence {
        let witness =
            lines.lines().map(str::trim).filter(|line| !line.is_empty()).map(witness_line).collect();
        let last = serde_json::from_value(last).unwrap();
        Evidence { witness, last: Some(last), ..Evidence::default() }
    }

    /// A witness beside a failed run without steps.
    pub(crate) fn witnessed(lines: &str) -> Evidence {
        evidence(lines, run("failed", json!([])))
    }

    /// A final state with one run.
    pub(crate) fn run(status: &str, steps: Value) -> Value {
        let ended = matches!(status, "succeeded" | "failed" | "undone" | "canceled").then_some("2026-01-01");
        json!({"runs": [{"run": "r", "plan": "p", "status": status, "ended_at": ended, "steps": steps, "needs_operator": ended.is_none()}], "plans": {}, "members": {}})
    }
}

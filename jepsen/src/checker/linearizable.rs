//! P4: plans and runs are linearizable. Each is a separate register, and is searched separately.

use std::collections::BTreeMap;
use std::fmt::Debug;

use serde_json::Value;

use super::wgl::{Model, SearchResult, Timed, search};
use super::{Evidence, Valid, Verdict};
use crate::history::{Pair, pairs};

/// Enough for thousands of operations, and small enough to finish in seconds.
const MAX_SEARCH_STEPS: u64 = 20_000_000;

/// A register that all clients read and write.
struct Register;

#[derive(Debug, Clone)]
enum Access {
    Write(Value),
    Read(Value),
    /// Compare-and-set from the first value to the second.
    Swap(Value, Value),
}

impl Model for Register {
    type State = Value;
    type Op = Access;

    fn initial(&self) -> Value {
        Value::Null
    }

    fn step(&self, state: &Value, op: &Access) -> Option<Value> {
        match op {
            Access::Write(value) => Some(value.clone()),
            Access::Read(value) => (value == state).then(|| state.clone()),
            Access::Swap(from, to) => (from == state).then(|| to.clone()),
        }
    }
}

/// The status of a run that only people's decisions change.
struct RunModel;

#[derive(Debug, Clone, PartialEq, Eq)]
enum RunOp {
    Pause,
    Resume,
    Cancel,
    Read(String),
}

impl Model for RunModel {
    type State = String;
    type Op = RunOp;

    fn initial(&self) -> String {
        "running".into()
    }

    fn step(&self, state: &String, op: &RunOp) -> Option<String> {
        let next = match op {
            RunOp::Read(status) => return (status == state).then(|| state.clone()),
            // A run that has ended refuses every decision.
            _ if state == "canceled" => return None,
            RunOp::Pause => "paused",
            RunOp::Resume => "running",
            RunOp::Cancel => "canceled",
        };
        Some(next.to_owned())
    }
}

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let pairs = pairs(&evidence.history);
    let (registers, run_registers) = (registers(&pairs), run_registers(&pairs));
    let keys = registers.len() + run_registers.len();
    let operations =
        registers.values().map(Vec::len).sum::<usize>() + run_registers.values().map(Vec::len).sum::<usize>();
    let (mut findings, mut gave_up) = (Vec::new(), Vec::new());
    search_each(&Register, &registers, &mut findings, &mut gave_up);
    search_each(&RunModel, &run_registers, &mut findings, &mut gave_up);
    let note = format!("{operations} operations on {keys} registers");
    if findings.is_empty() && !gave_up.is_empty() {
        return Verdict { valid: Valid::Unknown, note, findings: gave_up };
    }
    Verdict::from_findings(note, findings)
}

/// Searches each register. Adds to `illegal` those that have no legal order, and to `gave_up` those that took too long.
fn search_each<M: Model<Op: Debug>>(
    model: &M,
    registers: &OpsByKey<M::Op>,
    illegal: &mut Vec<String>,
    gave_up: &mut Vec<String>,
) {
    for (key, ops) in registers {
        match search(model, ops, MAX_SEARCH_STEPS) {
            SearchResult::Legal => {}
            SearchResult::GaveUp => gave_up.push(format!(
                "{key}: no order was found or excluded in {MAX_SEARCH_STEPS} steps, of {} operations",
                ops.len()
            )),
            SearchResult::Illegal { longest, stuck } => {
                let next: Vec<_> = stuck.iter().take(5).map(|at| format!("{:?}", ops[*at])).collect();
                let next = next.join("; ");
                illegal.push(format!(
                    "{key}: no order: after {longest} operations none of these can be next: {next}"
                ));
            }
        }
    }
}

type OpsByKey<O> = BTreeMap<String, Vec<Timed<O>>>;

fn registers(pairs: &[Pair<'_>]) -> OpsByKey<Access> {
    let mut by_key = OpsByKey::new();
    for pair in pairs.iter().filter(|pair| !pair.failed()) {
        if let Some((key, op)) = access(pair) {
            push(&mut by_key, key, pair, op);
        }
    }
    by_key
}

/// Parses an access to one of the suite's plans, or to a register of a foreign history: `[key value]`, or a value
/// alone.
fn access(pair: &Pair<'_>) -> Option<(String, Access)> {
    let answer = pair.ok().map(|op| &op.value);
    let value = answer.unwrap_or(&pair.invoke.value);
    let (key, inner) = match value {
        Value::Object(map) => {
            (map.get("key")?.as_str()?.to_owned(), map.get("value").cloned().unwrap_or_default())
        }
        Value::Array(both) if both.len() == 2 && pair.invoke.f != "cas" => {
            (both[0].to_string(), both[1].clone())
        }
        other => ("register".to_owned(), other.clone()),
    };
    match &*pair.invoke.f {
        "write" => Some((key, Access::Write(inner))),
        // An unanswered read constrains nothing.
        "read-plan" | "read" => answer.map(|_| (key, Access::Read(inner))),
        "cas" => Some((key, Access::Swap(inner.get(0)?.clone(), inner.get(1)?.clone()))),
        _ => None,
    }
}

fn run_registers(pairs: &[Pair<'_>]) -> OpsByKey<RunOp> {
    let started = |pair: &Pair<'_>| {
        let op = pair.ok().filter(|op| op.f == "start" && op.text("plan") == Some("register-run"))?;
        Some((op.text("run")?.to_owned(), Vec::new()))
    };
    let mut by_run: OpsByKey<RunOp> = pairs.iter().filter_map(started).collect();
    for pair in pairs.iter().filter(|pair| !pair.failed()) {
        let Some(run) = pair.invoke.text("run").filter(|run| by_run.contains_key(*run)) else { continue };
        let run_op = match (&*pair.invoke.f, pair.invoke.text("decision")) {
            ("decide", Some("pause")) => RunOp::Pause,
            ("decide", Some("resume")) => RunOp::Resume,
            ("decide", Some("cancel")) => RunOp::Cancel,
            ("read", _) => match pair.ok().and_then(|op| op.text("status")) {
                Some(status) => RunOp::Read(status.to_owned()),
                None => continue,
            },
            _ => continue,
        };
        push(&mut by_run, run.to_owned(), pair, run_op);
    }
    by_run
}

fn push<O>(by_key: &mut OpsByKey<O>, key: String, pair: &Pair<'_>, op: O) {
    let ended = pair.ok().map(|op| op.time);
    by_key.entry(key).or_default().push(Timed { op, began: pair.invoke.time, ended });
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{call, history};
    use super::*;

    /// Checks operations given as `(f, request, response)`, which do not overlap.
    fn valid(lines: &[(&str, &str, &str)]) -> Valid {
        let line = |(&(f, asked, answered), time): (&(&str, &str, &str), u64)| {
            call(1, f, (time, asked), (time + 5, answered))
        };
        check(&history(&lines.iter().zip((0..).step_by(10)).map(line).collect::<String>())).valid
    }

    #[test]
    fn two_swapped_reads_of_a_plan_are_seen() {
        let (one, two) = ("{:key \"k\" :value 1}", "{:key \"k\" :value 2}");
        let (w1, w2) = (("write", "{}", one), ("write", "{}", two));
        let (r1, r2) = (("read-plan", "{}", one), ("read-plan", "{}", two));
        assert_eq!(valid(&[w1, r1, w2, r2]), Valid::True);
        assert_eq!(valid(&[w1, r2, w2, r1]), Valid::False);
        assert_eq!(valid(&[w1, w2, r1]), Valid::False);
    }

    #[test]
    fn a_run_that_was_canceled_is_never_seen_running_again() {
        let start = ("start", "{}", "{:run \"r\" :plan \"register-run\"}");
        let cancel = ("decide", "{:run \"r\" :decision \"cancel\"}", "{}");
        let running = ("read", "{:run \"r\"}", "{:run \"r\" :status \"running\"}");
        let canceled = ("read", "{:run \"r\"}", "{:run \"r\" :status \"canceled\"}");
        assert_eq!(valid(&[start, running, cancel, canceled]), Valid::True);
        assert_eq!(valid(&[start, cancel, running]), Valid::False);
    }

    #[test]
    fn a_foreign_register_is_understood() {
        let (write, swap) = (("write", "3", "3"), ("cas", "[3 4]", "[3 4]"));
        assert_eq!(valid(&[write, swap, ("read", "nil", "4")]), Valid::True);
        assert_eq!(valid(&[write, swap, ("read", "nil", "3")]), Valid::False);
        assert_eq!(valid(&[("write", "[1 3]", "[1 3]"), ("read", "[2 nil]", "[2 nil]")]), Valid::True);
    }
}

//! Converts between the types of the engine and those of the agent, as the wire would.

use std::collections::BTreeMap;

use baton_agent::attempt;
use baton_agent::attempt::{Action, Assignment, Cause, Key, Outcome, Report};
use baton_engine::command::{AgentInstance, AttemptKey, AttemptResult};
use baton_engine::effect::{AgentAction, Call};
use baton_engine::step::{Direction, ProbeAnswer};
use baton_engine::{Command, effect, step};
use baton_plan::since::Rules;

pub(crate) fn key_down(key: &AttemptKey) -> Key {
    let AttemptKey { run, step, attempt, token } = key.clone();
    Key { run, step, attempt, token }
}

pub(crate) fn key_up(key: &Key) -> AttemptKey {
    let Key { run, step, attempt, token } = key.clone();
    AttemptKey { run, step, attempt, token }
}

pub(crate) fn assignment_down(one: effect::Assignment) -> Assignment {
    Assignment {
        key: key_down(&one.key),
        probe: one.probe,
        idempotent: one.idempotent,
        action: match one.action {
            AgentAction::Call(Call::Process { argv, .. }) => Action::Command(argv),
            AgentAction::Noop => Action::Noop,
            AgentAction::WaitUntil { question: Call::Process { argv, .. }, interval_ms, .. } => {
                Action::Wait { until: argv, interval_ms }
            }
            AgentAction::Lasting { call, lasts_ms } => Action::Lasting { call: native_down(call), lasts_ms },
            AgentAction::Call(native) => Action::Call(native_down(native)),
            AgentAction::WaitUntil { question, interval_ms, stable_ms } => {
                Action::Until { question: native_down(question), interval_ms, stable_ms }
            }
        },
        environment: one.environment,
        timeout_ms: one.timeout_ms,
    }
}

fn native_down(call: Call) -> attempt::Call {
    match call {
        Call::Process { argv, secrets } => attempt::Call::Process { argv, secrets },
        Call::Native { kind, asked } => attempt::Call::Native { kind: kind.word().to_owned(), asked },
    }
}

pub(crate) fn recount_up(
    instance: AgentInstance,
    held: &[Key],
    over: &[Key],
    is_undo: &BTreeMap<u64, bool>,
) -> Command {
    let keys = |keys: &[Key]| keys.iter().map(key_up).collect();
    let directions = is_undo
        .iter()
        .map(|(token, is_undo)| (*token, if *is_undo { Direction::Undo } else { Direction::Do }))
        .collect();
    Command::Recount { instance, held: keys(held), over: keys(over), directions }
}

pub(crate) fn report_up(instance: AgentInstance, mut report: Report, cluster_version: u32) -> Command {
    let cause = report.take_cause().filter(|_| Rules::of(cluster_version).types_causes());
    let timed_out = cause == Some(Cause::TimedOut);
    let key = key_up(&report.key);
    let Report { outcome, exit_code, reason, outputs, stdout, stderr, .. } = report;
    if report.probe {
        let answer = match outcome {
            Outcome::Succeeded => ProbeAnswer::Happened,
            Outcome::Failed => ProbeAnswer::DidNotHappen,
            Outcome::Unknown | Outcome::NotStarted => ProbeAnswer::Unknown,
        };
        return Command::AnswerProbe { instance, key, answer, reason };
    }
    let outcome = match outcome {
        Outcome::Succeeded => Some(step::Outcome::Succeeded),
        Outcome::Failed => Some(step::Outcome::Failed),
        Outcome::Unknown => Some(step::Outcome::Unknown),
        Outcome::NotStarted => None,
    };
    let ending = AttemptResult {
        outcome,
        exit_code,
        reason,
        outputs,
        stdout,
        stderr,
        timed_out,
        ..AttemptResult::default()
    };
    Command::Report { instance, key, ending }
}

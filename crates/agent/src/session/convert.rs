//! Converts between the agent's types and the messages of `agent.proto`.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use baton_api as wire;
use baton_api::action::Action as WireAction;
use baton_api::from_agent::Message as Up;
use baton_api::to_agent::Message as Down;
use baton_api::{FromAgent, ToAgent};
use baton_drivers::sentinel::Peer;

use super::{AgentIdentity, ToLeader};
use crate::attempt::{Action, Assignment, Call, Cause, FOOTPRINT, Key, MISSING_OUTPUTS, Outcome, Report};
use crate::canary::{CanaryOrder, CanaryOrders};
use crate::drill_marks::Mark;
use crate::footprint::Footprint;
use crate::journal::Owner;
use crate::ledger::Event;
use crate::query;
use crate::routes::{Route, Routes};
use crate::step_output::Piece;

/// The version of the protocol.
const PROTOCOL: u32 = 1;

/// A message from the leader.
pub(crate) enum FromLeader {
    Event(Event),
    Renewed(wire::Renewed),
    Refused(String),
    /// The agent's goodbye is in the log.
    Goodbye,
    FindDrillMarks(wire::FindDrillMarks),
    ReadOutput(wire::ReadOutput),
    LogRequest(wire::LogRequest),
    /// The question's number, and what to run.
    Query(u64, Assignment),
    Routes {
        news: Routes,
        is_complete: bool,
        wants_answers: bool,
    },
    Sentinels(BTreeMap<String, Peer>),
    Canaries(CanaryOrders),
}

pub(super) fn hello(identity: &AgentIdentity, owner: Option<&Owner>, starts: bool) -> FromAgent {
    let config = &identity.config;
    let held = identity.held.borrow().values().map(key_to_wire).collect();
    let others = identity.routes.as_ref().and_then(|routes| routes.borrow().sentinels.clone());
    wrap(Up::Hello(wire::Hello {
        name: config.name.clone(),
        region: config.region.clone(),
        incarnation: identity.incarnation.clone(),
        host: identity.host.clone(),
        boot: identity.boot.clone(),
        slots: config.slots,
        labels: config.labels.clone(),
        protocol: PROTOCOL,
        // An agent connects only after it has ended what its predecessors left.
        swept: true,
        held,
        release: baton_api::RELEASE.to_owned(),
        cluster: owner.map(|owner| owner.cluster.clone()).unwrap_or_default(),
        agent: owner.map(|owner| owner.agent.clone()).unwrap_or_default(),
        newest_token: identity.newest_token.load(Ordering::Relaxed),
        starts,
        reports_answers: identity.answers.is_some(),
        answers_queries: true,
        serves_routes: identity.routes.is_some(),
        sends_canaries: identity.canaries.is_some(),
        leaving: identity.drain.has_begun(),
        sentinel: identity.sentinel.clone().map(sentinel_to_wire),
        other_sentinels: others.map(|others| wire::Sentinels {
            agents: others.into_iter().map(|(name, peer)| (name, sentinel_to_wire(peer))).collect(),
        }),
    }))
}

fn sentinel_to_wire(Peer { host, port, aliases, is_down }: Peer) -> wire::Sentinel {
    wire::Sentinel { host, port: port.into(), aliases, is_down }
}

pub(super) fn renew(sequence: u64, answered: u64, leaving: bool) -> FromAgent {
    wrap(Up::Renew(wire::Renew { sequence, answered, leaving }))
}

pub(super) fn answers(answers: wire::Answers) -> FromAgent {
    wrap(Up::Answers(answers))
}

pub(super) fn to_wire(up: ToLeader) -> FromAgent {
    wrap(match up {
        ToLeader::Begin(key) => Up::Begin(wire::Begin { key: Some(key_to_wire(&key)) }),
        ToLeader::Recount { held, over, is_undo } => {
            let keys = |keys: Vec<Key>| keys.iter().map(key_to_wire).collect();
            Up::Recount(wire::Recount { held: keys(held), over: keys(over), is_undo })
        }
        ToLeader::Report(report) => Up::Report(report_to_wire(report)),
        ToLeader::Ready { key, outputs } => Up::Ready(wire::Ready { key: Some(key_to_wire(&key)), outputs }),
        ToLeader::Goodbye => Up::Goodbye(wire::Goodbye {}),
    })
}

pub(super) fn drill_marks(question: u64, marks: Vec<Mark>) -> FromAgent {
    let marks = marks.into_iter().map(|Mark { run, step }| wire::StepMark { run, step }).collect();
    wrap(Up::DrillMarks(wire::DrillMarksFound { question, marks }))
}

pub(super) fn output(question: u64, piece: Piece) -> FromAgent {
    let Piece { is_kept, lines, next, footprint } = piece;
    let footprint = footprint.map(footprint_to_wire);
    wrap(Up::Output(wire::OutputRead { question, is_kept, lines, next, footprint }))
}

pub(super) fn query_answer(question: u64, report: Report) -> FromAgent {
    let message = query::failure_message(&report);
    let wire::Report { outcome, exit_code, outputs, .. } = report_to_wire(report);
    wrap(Up::QueryAnswer(wire::QueryAnswer { question, outcome, exit_code, message, outputs }))
}

pub(super) fn log_piece(question: u64, piece: std::io::Result<Vec<u8>>) -> FromAgent {
    let failure = piece.as_ref().err().map(ToString::to_string);
    wrap(Up::LogPiece(wire::LogPiece { question, data: piece.unwrap_or_default(), failure }))
}

pub(super) fn canary_reports(reports: wire::CanaryReports) -> FromAgent {
    wrap(Up::CanaryReports(reports))
}

fn wrap(message: Up) -> FromAgent {
    FromAgent { message: Some(message) }
}

/// Converts a message of the leader, or returns why it is invalid.
pub(crate) fn from_wire(message: ToAgent) -> Result<FromLeader, String> {
    let message = message.message.ok_or("this agent does not know the kind of message; upgrade the agent")?;
    Ok(FromLeader::Event(match message {
        Down::Renewed(renewed) => return Ok(FromLeader::Renewed(renewed)),
        Down::Assignment(assignment) if assignment.begun => {
            Event::AssignedAsBegun(assignment_from_wire(assignment)?)
        }
        Down::Assignment(assignment) => Event::Assigned(assignment_from_wire(assignment)?),
        Down::BeginAnswer(wire::BeginAnswer { key, begun, reason }) => {
            Event::BeginAnswered { key: key_from_wire(key)?, begun, reason }
        }
        Down::ReportAcknowledged(acknowledged) => Event::Acknowledged(key_from_wire(acknowledged.key)?),
        Down::Stop(stop) => Event::Stop { key: key_from_wire(stop.key)?, reason: stop.reason },
        // The cluster may refuse this agent only after the Welcome.
        Down::Refused(refused) => return Ok(FromLeader::Refused(refused.reason)),
        Down::Goodbye(_) => return Ok(FromLeader::Goodbye),
        Down::FindDrillMarks(question) => return Ok(FromLeader::FindDrillMarks(question)),
        Down::ReadOutput(question) => return Ok(FromLeader::ReadOutput(question)),
        Down::LogRequest(request) => return Ok(FromLeader::LogRequest(request)),
        Down::Routes(wire::Routes { is_complete, sides, wants_answers }) => {
            let convert = |(side, wire::Route { is_used, is_moving, lag_s, redis, is_down })| {
                (side, Route { is_used, is_moving, lag_s, redis, is_down })
            };
            return Ok(FromLeader::Routes {
                news: Routes {
                    sides: sides.into_iter().map(convert).collect(),
                    is_current: true,
                    sentinels: None,
                },
                is_complete,
                wants_answers,
            });
        }
        Down::Sentinels(wire::Sentinels { agents }) => {
            let convert = |(name, wire::Sentinel { host, port, aliases, is_down })| {
                Some((name, Peer { host, port: u16::try_from(port).ok()?, aliases, is_down }))
            };
            return Ok(FromLeader::Sentinels(agents.into_iter().filter_map(convert).collect()));
        }
        Down::Query(query) => return Ok(FromLeader::Query(query.question, query_from_wire(query)?)),
        Down::Canaries(wire::Canaries { names, changed }) => {
            let changed = changed.into_iter().map(canary_from_wire).collect::<Result<_, _>>()?;
            return Ok(FromLeader::Canaries((names, changed)));
        }
        Down::Welcome(_) => return Err("a second welcome".into()),
    }))
}

fn query_from_wire(
    wire::Query { action, environment, timeout_ms, .. }: wire::Query,
) -> Result<Assignment, String> {
    let call = match action.and_then(|action| action.action) {
        Some(WireAction::Command(wire::Command { argv, secrets })) => Call::Process { argv, secrets },
        Some(WireAction::Native(native)) => native_from_wire(native),
        _ => return Err("a query has an action that this agent does not know; upgrade the agent".into()),
    };
    Ok(query::assignment(Action::Call(call), environment, timeout_ms))
}

fn canary_from_wire(canary: wire::Canary) -> Result<CanaryOrder, String> {
    let wire::Canary { name, targets, interval_ms, is_drill, successors, sender, revision } = canary;
    let targets = targets.into_iter().map(|(target, query)| Ok((target, query_from_wire(query)?)));
    let interval = Duration::from_millis(interval_ms.clamp(1, u32::MAX.into()));
    Ok(CanaryOrder {
        name,
        revision,
        sender,
        targets: targets.collect::<Result<_, String>>()?,
        interval,
        is_drill,
        successors,
    })
}

fn assignment_from_wire(assignment: wire::Assignment) -> Result<Assignment, String> {
    let key = key_from_wire(assignment.key)?;
    let (action, lasts_ms) = match assignment.lasting {
        Some(lasting) => (lasting.action, Some(lasting.lasts_ms)),
        None => (assignment.action, None),
    };
    let action = action.and_then(|action| action.action);
    let action = action
        .ok_or_else(|| format!("{key} has an action that this agent does not know; upgrade the agent"))?;
    let action = match action {
        WireAction::Command(wire::Command { argv, secrets }) if secrets.is_empty() => Action::Command(argv),
        WireAction::Command(wire::Command { argv, secrets }) => Action::Call(Call::Process { argv, secrets }),
        WireAction::Native(native) => Action::Call(native_from_wire(native)),
        WireAction::Noop(wire::Noop {}) => Action::Noop,
        WireAction::Wait(wait) => wait_from_wire(wait),
    };
    let action = match (action, lasts_ms) {
        (action, None) => action,
        (Action::Command(argv), Some(lasts_ms)) => Action::Lasting { call: Call::process(argv), lasts_ms },
        (Action::Call(call), Some(lasts_ms)) => Action::Lasting { call, lasts_ms },
        (_, Some(_)) => return Err(format!("{key} has `lasts` and no process")),
    };
    let wire::Assignment { probe, idempotent, environment, timeout_ms, .. } = assignment;
    Ok(Assignment { key, probe, idempotent, action, environment, timeout_ms })
}

fn native_from_wire(native: wire::Native) -> Call {
    Call::Native { kind: native.kind, asked: native.asked }
}

fn wait_from_wire(wait: wire::Wait) -> Action {
    let wire::Wait { until, interval_ms, stable_ms, secrets, native } = wait;
    if native.is_none() && secrets.is_empty() && stable_ms == 0 {
        return Action::Wait { until, interval_ms };
    }
    let question = native.map_or(Call::Process { argv: until, secrets }, native_from_wire);
    Action::Until { question, interval_ms, stable_ms }
}

fn key_from_wire(key: Option<wire::AttemptKey>) -> Result<Key, String> {
    let key = key.ok_or("it does not say which attempt it is about")?;
    Ok(Key { run: key.run, step: key.step, attempt: key.attempt, token: key.token })
}

fn key_to_wire(key: &Key) -> wire::AttemptKey {
    wire::AttemptKey { run: key.run.clone(), step: key.step.clone(), attempt: key.attempt, token: key.token }
}

fn report_to_wire(mut report: Report) -> wire::Report {
    let lacks = report.outputs.remove(MISSING_OUTPUTS);
    let footprint = report.outputs.remove(FOOTPRINT).and_then(|json| serde_json::from_str(&json).ok());
    let cause = match report.take_cause() {
        Some(Cause::TimedOut) => wire::Cause::TimedOut,
        Some(Cause::Other) => wire::Cause::Other,
        None => wire::Cause::Unspecified,
    };
    let outcome = match report.outcome {
        Outcome::Succeeded => wire::Outcome::Succeeded,
        Outcome::Failed => wire::Outcome::Failed,
        Outcome::Unknown => wire::Outcome::Unknown,
        Outcome::NotStarted => wire::Outcome::NotStarted,
    };
    wire::Report {
        key: Some(key_to_wire(&report.key)),
        outcome: outcome.into(),
        exit_code: report.exit_code,
        reason: report.reason,
        outputs: report.outputs,
        stdout: report.stdout,
        stderr: report.stderr,
        probe: report.probe,
        lacks,
        cause: cause.into(),
        footprint: footprint.map(footprint_to_wire),
    }
}

fn footprint_to_wire(footprint: Footprint) -> wire::Footprint {
    let waits = |[cpu_ms, memory_ms, disk_ms]: [u64; 3]| wire::FootprintWaits { cpu_ms, memory_ms, disk_ms };
    wire::Footprint {
        cpu_ms: footprint.cpu_ms,
        peak_memory_bytes: footprint.peak_memory_bytes,
        read_bytes: footprint.read_bytes,
        written_bytes: footprint.written_bytes,
        waits: footprint.waited_ms.map(waits),
        cpus: footprint.cpus,
        memory_limit_bytes: footprint.memory_limit_bytes,
        timeout_ms: footprint.timeout_ms,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_report_that_an_older_release_stored_has_no_cause() {
        let key = Key { run: "r".into(), step: "s".into(), attempt: 1, token: 1 };
        let lost = Report::bare(key.clone(), Outcome::Unknown, "timed out after 3s");
        let table = [
            (Report::noop(key), wire::Cause::Other),
            (lost.clone(), wire::Cause::Other),
            (lost.clone().with_cause(Cause::TimedOut), wire::Cause::TimedOut),
            (Report { outputs: [].into(), ..lost }, wire::Cause::Unspecified),
        ];
        for (report, cause) in table {
            let sent = report_to_wire(report);
            assert_eq!((sent.cause(), sent.outputs.len()), (cause, 0), "{sent:?}");
        }
    }
}

//! Converts between wire types and the engine's. No module behind this one sees wire types.

mod decision;
pub(crate) mod footprint;
pub(crate) mod legacy;

pub(crate) use decision::{decision, decision_name, decision_names, mode};

use baton_api as api;
use baton_api::{action, to_agent};
use baton_engine::command::{AgentInstance, AttemptKey, AttemptResult, Join};
use baton_engine::effect::{AgentAction, Assignment, Call, Query, QueryAnswer, Unanswered};
use baton_engine::step::{Direction, Outcome, ProbeAnswer};
use baton_engine::{Command, Effect, Rejection};
use baton_plan::native::Kind;
use tonic::Status;
use tonic::metadata::MetadataValue;

use crate::leader::propose::ProposeError;
use crate::raft::{Cluster, ReadError};

/// The version of the agents' protocol that this coordinator speaks.
const PROTOCOL: u32 = 1;

/// An error that names the leader and its address, if it is known.
pub(crate) fn not_leader(cluster: &Cluster) -> Status {
    let leader = cluster.leadership().borrow().leader.clone();
    let mut status = match &leader {
        Some((id, _)) => Status::failed_precondition(format!("coordinator {id} leads; ask there")),
        None => Status::failed_precondition("there is no leader at the moment; try again"),
    };
    if let Some((_, member)) = leader
        && let Ok(address) = member.address.parse()
    {
        status.metadata_mut().insert(api::LEADER_METADATA, address);
    }
    if let Ok(region) = cluster.region().parse() {
        status.metadata_mut().insert(api::REGION_METADATA, region);
    }
    status
}

/// The error for a proposal that failed or has an unknown outcome.
pub(crate) fn status(error: ProposeError, cluster: &Cluster) -> Status {
    match error {
        ProposeError::NotLeader => not_leader(cluster),
        ProposeError::Unknown(_) => Status::unavailable(error.to_string()),
        ProposeError::Rejected(rejection) => rejected(rejection),
    }
}

/// The error for a read that cannot be linearizable now.
pub(crate) fn read_status(error: ReadError, cluster: &Cluster) -> Status {
    match error {
        ReadError::NotLeader { .. } => not_leader(cluster),
        ReadError::Unavailable(reason) => Status::unavailable(reason),
    }
}

/// The error for a command that the engine rejects.
pub(crate) fn rejected(rejection: Rejection) -> Status {
    let text = rejection.to_string();
    match rejection {
        Rejection::NotFound(_) => Status::not_found(text),
        Rejection::Invalid(_) => Status::invalid_argument(text),
        Rejection::Refused(_) | Rejection::NotCurrent(_) => Status::aborted(text),
        Rejection::RequestReused(_) => {
            let mut status = Status::aborted(text);
            status.metadata_mut().insert(api::REUSED_ID_METADATA, MetadataValue::from_static("true"));
            status
        }
        Rejection::Deposed => Status::unavailable(text),
    }
}

pub(crate) fn key(key: &api::AttemptKey) -> AttemptKey {
    AttemptKey { run: key.run.clone(), step: key.step.clone(), attempt: key.attempt, token: key.token }
}

/// Reads an agent's Hello. `Err` has a message for an agent that cannot be accepted.
pub(crate) fn join(hello: api::Hello) -> Result<Join, String> {
    if hello.protocol != PROTOCOL {
        let other = hello.protocol;
        return Err(format!(
            "this agent speaks protocol {other}, this cluster {PROTOCOL}; install the same version"
        ));
    }
    let missing = [
        ("name", &hello.name),
        ("region", &hello.region),
        ("incarnation", &hello.incarnation),
        ("host", &hello.host),
        ("boot", &hello.boot),
    ];
    if let Some((field, _)) = missing.iter().find(|(_, value)| value.is_empty()) {
        return Err(format!("Hello lacks `{field}`"));
    }
    if !hello.swept {
        return Err(
            "the processes of an earlier agent on this host have not been stopped; start the agent again"
                .into(),
        );
    }
    if hello.slots == 0 {
        return Err("an agent needs at least one slot".into());
    }
    Ok(Join {
        instance: AgentInstance { agent: hello.name, incarnation: hello.incarnation },
        region: hello.region,
        host: hello.host,
        boot: hello.boot,
        slots: hello.slots,
        labels: hello.labels,
    })
}

/// Converts a report to a command.
pub(crate) fn report(instance: AgentInstance, report: api::Report) -> Result<Command, &'static str> {
    let outcome = report.outcome();
    let key = report.key.as_ref().map(key).ok_or("it names no attempt")?;
    if report.probe {
        let answer = match outcome {
            api::Outcome::Succeeded => ProbeAnswer::Happened,
            api::Outcome::Failed => ProbeAnswer::DidNotHappen,
            _ => ProbeAnswer::Unknown,
        };
        return Ok(Command::AnswerProbe { instance, key, answer, reason: report.reason });
    }
    let outcome = match outcome {
        api::Outcome::Succeeded => Some(Outcome::Succeeded),
        api::Outcome::Failed => Some(Outcome::Failed),
        api::Outcome::Unknown => Some(Outcome::Unknown),
        api::Outcome::NotStarted => None,
        api::Outcome::Unspecified => return Err("it names no outcome"),
    };
    let timed_out = report.cause() == api::Cause::TimedOut;
    let api::Report { exit_code, reason, outputs, stdout, stderr, lacks, footprint, .. } = report;
    let footprint = footprint.map(|wire| Box::new(footprint::from_wire(wire)));
    let ending =
        AttemptResult { outcome, exit_code, reason, outputs, stdout, stderr, lacks, footprint, timed_out };
    Ok(Command::Report { instance, key, ending })
}

/// Converts the content of an agent's journal to a command.
pub(crate) fn recount(instance: AgentInstance, recount: &api::Recount) -> Command {
    let [held, over] = [&recount.held, &recount.over].map(|keys| keys.iter().map(key).collect());
    let directions = recount
        .is_undo
        .iter()
        .map(|(token, is_undo)| (*token, if *is_undo { Direction::Undo } else { Direction::Do }))
        .collect();
    Command::Recount { instance, held, over, directions }
}

/// Converts an effect to a message for the agent.
pub(crate) fn effect(effect: Effect) -> to_agent::Message {
    match effect {
        Effect::Assign(assignment) => to_agent::Message::Assignment(wire_assignment(assignment)),
        Effect::Stop { key, reason } => {
            to_agent::Message::Stop(api::Stop { key: Some(wire_key(key)), reason })
        }
    }
}

/// Converts a query to a message for the agent.
pub(crate) fn query(question: u64, query: &Query) -> to_agent::Message {
    to_agent::Message::Query(wire_query(question, query))
}

pub(crate) fn wire_query(question: u64, query: &Query) -> api::Query {
    let Query { call, purpose, mut environment, timeout_ms } = query.clone();
    environment.insert("BATON_QUERY".into(), purpose.name().into());
    let action = Some(api::Action { action: Some(wire_call(call)) });
    api::Query { question, action, environment, timeout_ms }
}

pub(crate) fn query_answer(answer: api::QueryAnswer) -> Result<QueryAnswer, Unanswered> {
    let outcome = answer.outcome();
    let api::QueryAnswer { exit_code, message, outputs, .. } = answer;
    match outcome {
        api::Outcome::NotStarted | api::Outcome::Unspecified => Err(Unanswered::Busy(message)),
        _ => Ok(QueryAnswer { succeeded: outcome == api::Outcome::Succeeded, exit_code, message, outputs }),
    }
}

fn wire_call(call: Call) -> action::Action {
    match call {
        Call::Process { argv, secrets } => action::Action::Command(api::Command { argv, secrets }),
        Call::Native { kind, asked } => action::Action::Native(native(kind, asked)),
    }
}

fn wire_key(key: AttemptKey) -> api::AttemptKey {
    api::AttemptKey { run: key.run, step: key.step, attempt: key.attempt, token: key.token }
}

fn native(kind: Kind, asked: String) -> api::Native {
    api::Native { kind: kind.word().to_owned(), asked }
}

fn wire_assignment(assignment: Assignment) -> api::Assignment {
    let mut lasting = None;
    let action = match assignment.action {
        AgentAction::Call(call) => wire_call(call),
        AgentAction::Lasting { call, lasts_ms } => {
            lasting =
                Some(api::Lasting { action: Some(api::Action { action: Some(wire_call(call)) }), lasts_ms });
            // An agent that does not know `lasting` fails at this action.
            action::Action::Native(api::Native { kind: "lasts".into(), asked: "{}".into() })
        }
        AgentAction::Noop => action::Action::Noop(api::Noop {}),
        AgentAction::WaitUntil { question, interval_ms, stable_ms } => {
            let (until, secrets, native) = match question {
                Call::Process { argv, secrets } => (argv, secrets, None),
                Call::Native { kind, asked } => (Vec::new(), Default::default(), Some(native(kind, asked))),
            };
            action::Action::Wait(api::Wait { until, interval_ms, stable_ms, secrets, native })
        }
    };
    api::Assignment {
        key: Some(wire_key(assignment.key)),
        direction: assignment.environment.get("BATON_DIRECTION").cloned().unwrap_or_default(),
        probe: assignment.probe,
        idempotent: assignment.idempotent,
        action: Some(api::Action { action: Some(action) }),
        environment: assignment.environment,
        timeout_ms: assignment.timeout_ms,
        begun: assignment.begun,
        lasting,
    }
}

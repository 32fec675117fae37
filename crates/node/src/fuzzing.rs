//! Entry points for the fuzzer, which pass bytes from outside to the code that reads them. Built for the fuzzer only.

use baton_api::{DecisionRequest, FromAgent, Message, from_agent};
use baton_engine::Command;
use baton_engine::command::{AgentInstance, Request};
use baton_storage::codec;
use baton_storage::fuzzing::read;

use crate::grpc::convert;
use crate::raft::convert as raft;
use crate::raft::formats::*;

/// Reads messages of an agent and of an operator in turn, and returns their commands.
pub fn decode_commands(instance: &AgentInstance, mut bytes: &[u8]) -> Vec<Command> {
    let mut commands = Vec::new();
    loop {
        let Ok(message) = FromAgent::decode_length_delimited(&mut bytes) else { return commands };
        commands.extend(message.message.and_then(|message| convert_agent_message(instance, message)));
        let Ok(request) = DecisionRequest::decode_length_delimited(&mut bytes) else { return commands };
        commands.extend(convert_decision(request));
    }
}

fn convert_agent_message(instance: &AgentInstance, message: from_agent::Message) -> Option<Command> {
    match message {
        from_agent::Message::Hello(hello) => convert::join(hello).ok().map(Command::JoinAgent),
        from_agent::Message::Renew(_)
        | from_agent::Message::DrillMarks(_)
        | from_agent::Message::QueryAnswer(_)
        | from_agent::Message::Answers(_)
        | from_agent::Message::LogPiece(_)
        | from_agent::Message::Output(_) => None,
        from_agent::Message::Goodbye(_) => Some(Command::StopAgent { instance: instance.clone() }),
        from_agent::Message::Begin(begin) => {
            let key = convert::key(&begin.key?);
            Some(Command::Begin { instance: instance.clone(), key })
        }
        from_agent::Message::Ready(ready) => {
            let key = convert::key(&ready.key?);
            Some(Command::Ready { instance: instance.clone(), key, outputs: ready.outputs })
        }
        from_agent::Message::Report(report) => convert::report(instance.clone(), report).ok(),
        from_agent::Message::CanaryReports(_) => None,
        from_agent::Message::Recount(recount) => Some(convert::recount(instance.clone(), &recount)),
    }
}

fn convert_decision(request: DecisionRequest) -> Option<Command> {
    let decision = convert::decision(&request.decision, &request.step).ok()?;
    let DecisionRequest { request_id: id, run, reason, operator, roles, question, .. } = request;
    let request = Request { id, operator, roles };
    Some(Command::Decide { request, run, decision, reason, question })
}

/// Reads bytes as another member's messages, in an envelope with a valid checksum.
pub fn frame(bytes: &[u8]) {
    if let Ok(record) = codec::decode::<Append>(&codec::seal::<Append>(bytes)) {
        let _ = raft::append_request(record);
    }
    if let Ok(record) = codec::decode::<SnapshotHead>(&codec::seal::<SnapshotHead>(bytes)) {
        let _ = raft::snapshot_meta(record);
    }
    read::<Append>(bytes);
    read::<VoteRequestRecord>(bytes);
    read::<VoteAnswer>(bytes);
    read::<AppendAnswer>(bytes);
    read::<SnapshotPart>(bytes);
    read::<SnapshotAnswer>(bytes);
    read::<Transfer>(bytes);
    read::<TransferAnswer>(bytes);
}

/// Reads bytes as the records that this crate puts on disk.
pub fn records(bytes: &[u8]) {
    read::<Payload>(bytes);
    read::<SnapshotHead>(bytes);
    read::<SnapshotState>(bytes);
}

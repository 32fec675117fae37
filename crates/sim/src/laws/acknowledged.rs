//! P2, INV3, R7: nothing acknowledged is lost, whether to people or to agents, and a request has only one answer.

use baton_agent::attempt::Key;
use baton_engine::command::Command;
use baton_engine::{Answer, scope};

use crate::world::{Client, World};

/// Checks an answer that a client has received.
pub(crate) fn check_answer(world: &mut World, client: usize, answer: &Answer) {
    let Client { id, command, answer: before, .. } = &world.clients[client];
    // It has no request id, and therefore no receipt.
    if matches!(command, Command::RaiseVersion { .. }) {
        return;
    }
    let receipt = world.applied_log.state.requests.receipt(id).map(|receipt| receipt.answer);
    let what = match before {
        _ if receipt.as_ref() != Some(answer) => {
            format!("{id} was told {answer:?}, and the log says {receipt:?}")
        }
        Some(Ok(before)) if before != answer => {
            format!("{id} was told {before:?} first, and {answer:?} then")
        }
        _ => return,
    };
    world.record_violation("acknowledged", what);
}

/// Checks an attempt whose report was acknowledged: the agent forgets it.
pub(crate) fn check_report(world: &mut World, place: usize, key: &Key) {
    let state = &world.applied_log.state;
    let Some(run) = state.runs.get(&key.run) else { return };
    let Some(index) = scope::find(run, &state.plans, &key.step) else { return };
    let attempt = run.steps[index].attempts.iter().find(|attempt| attempt.token == key.token);
    let own = attempt.filter(|attempt| attempt.instance.agent == world.places[place].name);
    if own.is_some_and(|attempt| attempt.is_under_way()) {
        let what = format!("the report of {key} was acknowledged, and nothing of it is recorded");
        world.record_violation("acknowledged", what);
    }
}

pub(super) fn check_at_end(world: &mut World) {
    for client in 0..world.clients.len() {
        let Some(Ok(answer)) = world.clients[client].answer.clone() else { continue };
        check_answer(world, client, &answer);
        if let (Answer::Started { run }, Command::StartRun { .. }) = (&answer, &world.clients[client].command)
            && !world.applied_log.state.runs.contains_key(run)
        {
            world.record_violation("acknowledged", format!("run {run} was started, and is gone"));
        }
    }
}

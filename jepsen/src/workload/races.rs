//! Several people decide about the same run at once. The first decision in the log wins, and the others are refused.

use std::sync::{Mutex, PoisonError};

use baton_client::{Choice, Decision};

use super::{Session, WorkloadContext, plan};

/// The run that all clients decide about.
static NEWEST: Mutex<Option<String>> = Mutex::new(None);

/// An approval, and an effect that must not happen without.
pub(crate) fn plans(world: &WorkloadContext) -> Vec<String> {
    let command = world.command("effect", "N", 100, &[]);
    let steps = [
        "{name: go, approval: {message: Go on?}}".to_owned(),
        format!("{{name: act, needs: [go], region: west, idempotent: false, command: {command}}}"),
    ];
    vec![plan("races", "", &steps)]
}

pub(crate) async fn client(mut session: Session) {
    while !session.is_over() {
        if session.number == 0 {
            let run = session.start_plan("races").await;
            *NEWEST.lock().unwrap_or_else(PoisonError::into_inner) = run;
        }
        for _ in 0..4 {
            let run = NEWEST.lock().unwrap_or_else(PoisonError::into_inner).clone();
            let Some(run) = run else { break };
            decide_something(&mut session, &run).await;
            session.pause(5..120).await;
        }
        session.pause(50..300).await;
    }
}

async fn decide_something(session: &mut Session, run: &str) {
    let go = |choice| Decision::Step { step: "go".into(), choice };
    let (decision, word) = match session.random.u8(..10) {
        0..=2 => (go(Choice::Approve), "approve"),
        3 => (go(Choice::Decline), "decline"),
        4 => (Decision::Cancel { undo: false }, "cancel"),
        5..=6 => (Decision::Pause, "pause"),
        7..=8 => (Decision::Resume, "resume"),
        _ => return drop(session.read(run).await),
    };
    session.decide(run, &decision, word).await;
}

//! Evaluates the expressions of steps (`when`, `gate`, `success`) outside of apply. Only the result goes into the log.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use baton_engine::command::Subject;
use baton_engine::{Command, Evaluation};
use baton_plan::expression::{Expression, Facts};
use tokio::task::JoinSet;

use crate::blocking::{has_threads, run_blocking};
use crate::leader::copies;
use crate::leader::propose::{ProposeError, RETRY_INTERVAL};
use crate::leader::term::LeaderTerm;

/// Identifies an expression: its run, its step and its purpose.
type Question = (String, String, Subject);

fn question(evaluation: &Evaluation) -> Question {
    (evaluation.run.clone(), evaluation.step.clone(), evaluation.subject)
}

/// Evaluates the expressions that steps wait for, each on a thread of its own.
pub(super) async fn evaluate(term: &Arc<LeaderTerm>) {
    let mut applied = term.cluster.machine().applied();
    let mut under_way: HashSet<Question> = HashSet::new();
    let mut answered = JoinSet::new();
    loop {
        applied.borrow_and_update();
        for evaluation in term.cluster.read(|state| state.evaluations()) {
            if under_way.insert(question(&evaluation)) {
                answered.spawn(evaluate_one(Arc::clone(term), evaluation));
            }
        }
        tokio::select! {
            changed = applied.changed() => if changed.is_err() { return },
            // Once its answer is applied, a question can come again, for example when a gate is tried again.
            Some(Ok(question)) = answered.join_next() => drop(under_way.remove(&question)),
        }
    }
}

/// Returns the question once its answer is applied.
async fn evaluate_one(term: Arc<LeaderTerm>, evaluation: Evaluation) -> Question {
    let question = question(&evaluation);
    let Evaluation { run, step, subject, expression, mut facts } = evaluation;
    copies::add_facts(&term, &expression, &mut facts).await;
    let result = run_blocking(move || evaluate_with_deadline(expression, facts)).await;
    let result = result.unwrap_or_else(|_| Err("its evaluation was cut off".into()));
    let command = Command::Evaluate { run, step, subject, result };
    loop {
        match term.proposer.propose(command.clone()).await {
            // A leader can lose its quorum for a moment and continue to lead. The retries end with its term.
            Err(ProposeError::Unknown(_) | ProposeError::NotLeader) => {
                tokio::time::sleep(RETRY_INTERVAL).await
            }
            Ok(_) | Err(ProposeError::Rejected(_)) => return question,
        }
    }
}

/// Evaluates with a deadline, so that an expression cannot hold up the leader.
fn evaluate_with_deadline(expression: Expression, facts: Facts) -> Result<bool, String> {
    if !has_threads() {
        return expression.evaluate(&facts);
    }
    let (answer, answered) = std::sync::mpsc::channel();
    let evaluate = move || {
        // Nobody receives the answer after the deadline.
        let _ = answer.send(expression.evaluate(&facts));
    };
    let spawned = std::thread::Builder::new().name("condition".into()).spawn(evaluate);
    spawned.map_err(|error| format!("no thread could be started for it: {error}"))?;
    let waited = answered.recv_timeout(Duration::from_secs(2));
    waited.unwrap_or_else(|_| Err("it took longer than 2 s".into()))
}

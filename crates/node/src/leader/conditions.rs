//! Evaluates the expressions of steps (`when`, `gate`, `success`) outside of apply. Only the result goes into the log.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use baton_engine::command::Subject;
use baton_engine::{Command, Evaluation, Stamp, State};

use baton_plan::plan::StepIndex;
use baton_plan::since::Rules;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;

use crate::blocking::{has_threads, run_blocking};
use crate::leader::copies;
use crate::leader::term::LeaderTerm;

/// How many expressions are evaluated at once. Each has a thread, and a copy of its run's parameters and outputs.
const MAX_EVALUATING: usize = 4;
/// How many wait for measurements of datasets at once, each with such a copy.
const MAX_MEASURING: usize = 16;

/// Identifies an expression: its run, its step and its purpose.
type Question = (String, StepIndex, Subject);

/// The turns that expressions wait for.
struct Turns {
    evaluating: Arc<Semaphore>,
    measuring: Semaphore,
}

/// Evaluates the expressions that steps wait for, each on a thread of its own.
pub(super) async fn evaluate(term: &Arc<LeaderTerm>) {
    let mut applied = term.cluster.machine().applied();
    let evaluating = Arc::new(Semaphore::new(MAX_EVALUATING));
    let turns = Arc::new(Turns { evaluating, measuring: Semaphore::new(MAX_MEASURING) });
    let mut under_way: HashSet<Question> = HashSet::new();
    let mut answered = JoinSet::new();
    loop {
        applied.borrow_and_update();
        let pending: Vec<Question> = term.cluster.read(|state| {
            state
                .pending_evaluations()
                .map(|(run, index, subject)| (run.to_owned(), index, subject))
                .collect()
        });
        for question in pending {
            if under_way.insert(question.clone()) {
                let (term, turns) = (Arc::clone(term), Arc::clone(&turns));
                answered.spawn(async move {
                    evaluate_one(&term, &turns, &question).await;
                    question
                });
            }
        }
        tokio::select! {
            changed = applied.changed() => if changed.is_err() { return },
            // Once its answer is applied, a question can come again, for example when a gate is tried again.
            Some(Ok(question)) = answered.join_next() => drop(under_way.remove(&question)),
        }
        while let Some(Ok(question)) = answered.try_join_next() {
            under_way.remove(&question);
        }
    }
}

/// Returns once the answer is applied, or no longer awaited.
async fn evaluate_one(term: &LeaderTerm, turns: &Turns, (run, index, subject): &Question) -> Option<()> {
    if *subject == Subject::When {
        copies::measure_promoted(term, run, *index).await;
    }
    let read = || term.cluster.read(|state| state.evaluation(run, *index, *subject));
    let take_turn = || Arc::clone(&turns.evaluating).acquire_owned();
    let mut turn = take_turn().await.ok()?;
    let mut evaluation = read()?;
    let named = copies::named_by(&evaluation.expression).await;
    if !named.is_empty() {
        // A measurement can take seconds, which must not hold up other expressions.
        drop((turn, evaluation));
        let _measuring = turns.measuring.acquire().await.ok()?;
        evaluation = read()?;
        copies::measure_for(term, named, &mut evaluation).await;
        turn = take_turn().await.ok()?;
    }
    let (run, step, subject) = (run.clone(), evaluation.step.clone(), *subject);
    let rules = term.cluster.read(State::rules);
    let answer = run_blocking(move || evaluate_with_deadline(evaluation, rules, turn)).await;
    let answer = answer.unwrap_or_else(|_| Err("its evaluation was interrupted".into()));
    let command = answer.unwrap_or_else(|why| Command::Evaluate { run, step, subject, result: Err(why) });
    term.propose_until_known(command).await;
    Some(())
}

/// Opens the gates that ask about a dataset, and that hold after the measurement which `began` then.
pub(super) async fn reopen_gates(
    term: &LeaderTerm,
    data: &str,
    began: Stamp,
    turn: &Arc<Semaphore>,
) -> Option<()> {
    for mut gate in term.cluster.read(|state| state.gates_on(data)) {
        let turn = Arc::clone(turn).acquire_owned().await.ok()?;
        let copies = copies::readable(copies::named_by(&gate.expression).await, &gate.facts);
        term.cluster.read(|state| copies::add_facts(state, copies, began, &mut gate));
        let rules = term.cluster.read(State::rules);
        let answer = run_blocking(move || evaluate_with_deadline(gate, rules, turn)).await;
        if let Ok(Ok(command @ (Command::Evaluate { result: Ok(true), .. } | Command::PassGate { .. }))) =
            answer
        {
            // If this fails, the next measurement tries again.
            term.proposer.propose(command).await.ok()?;
        }
    }
    Some(())
}

/// Evaluates with a deadline, so that an expression cannot hold up its step. The turn lasts as long as the thread.
fn evaluate_with_deadline(
    evaluation: Evaluation,
    rules: Rules,
    turn: OwnedSemaphorePermit,
) -> Result<Command, String> {
    if !has_threads() {
        return Ok(evaluation.answer_for_guard(rules));
    }
    let (answer, answered) = std::sync::mpsc::channel();
    let evaluate = move || {
        // Nobody receives the answer after the deadline.
        let _ = answer.send(evaluation.answer_for_guard(rules));
        drop(turn);
    };
    let spawned = std::thread::Builder::new().name("condition".into()).spawn(evaluate);
    spawned.map_err(|error| format!("no thread could be started for it: {error}"))?;
    answered.recv_timeout(Duration::from_secs(2)).map_err(|_| "it took longer than 2 s".into())
}

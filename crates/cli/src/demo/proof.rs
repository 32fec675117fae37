//! Proves that no step was repeated, by counting each step's effects at the target.

use baton_client::view::{StepKind, StepView};

use crate::demo::progress::Progress;
use crate::demo::shop;
use crate::demo::stage::{ORDERS, Stage, TO};
use crate::demo::story::DemoResult;

/// Compares the effects at the target with what the run reports. Returns whether everything is consistent.
pub(crate) fn prove(stage: &Stage, result: &DemoResult, progress: &Progress) -> anyhow::Result<bool> {
    progress.title("The proof, counted at the target");
    progress.note(&row("step", "may repeat", "effects", "attempts", "tokens seen"));
    let mut wrong = Vec::new();
    let command_steps = result.run.steps.iter().filter(|step| step.kind() == StepKind::Command);
    for step in command_steps {
        wrong.extend(check_effects(stage, step, progress));
    }
    wrong.extend(check_token_order(result));
    wrong.extend(check_target(stage)?);
    if result.run.step(&result.interrupted_step).is_none_or(|step| step.attempts.len() != 1) {
        wrong.push(format!("`{}`, in which the leader died, was attempted again", result.interrupted_step));
    }
    progress.note("");
    for sentence in &wrong {
        progress.bad(sentence);
    }
    if wrong.is_empty() {
        progress.good(&format!(
            "the leader died in the middle; {} ms later another took over; nothing was repeated, nothing was lost",
            result.takeover_ms
        ));
    }
    Ok(wrong.is_empty())
}

fn row(step: &str, may_repeat: &str, effects: &str, attempts: &str, tokens: &str) -> String {
    format!("{step:<18} {may_repeat:<11} {effects:>7}  {attempts:<8} {tokens}")
}

/// Checks the effects of one step: exactly one, or at least one if the step may be repeated.
fn check_effects(stage: &Stage, step: &StepView, progress: &Progress) -> Option<String> {
    // A step writes a line each time it is executed.
    let witness = stage.lines(&format!("witness/{}", step.step));
    let tokens: Vec<_> = witness.iter().filter_map(|line| line.split(' ').next()).collect();
    let may = if step.idempotent { "yes" } else { "no" };
    let (effects, attempts) = (witness.len().to_string(), step.attempts.len().to_string());
    progress.note(&row(&step.step, may, &effects, &attempts, &tokens.join(", ")));
    let granted: Vec<_> = step.attempts.iter().map(|attempt| attempt.token.to_string()).collect();
    if let Some(stranger) = tokens.iter().find(|token| !granted.iter().any(|one| one == *token)) {
        return Some(format!("{}: token {stranger} was used, but never granted", step.step));
    }
    match (witness.len(), step.idempotent) {
        (0, _) => Some(format!("{} never took effect, but the run says that it succeeded", step.step)),
        (1, _) | (_, true) => None,
        (_, false) => Some(format!("{} took effect {effects} times; it must not happen twice", step.step)),
    }
}

/// Checks that each step has a larger token than all steps that it needs.
fn check_token_order(result: &DemoResult) -> Option<String> {
    let token = |name: &str| {
        result.run.step(name).and_then(StepView::last_attempt).map_or(0, |attempt| attempt.token)
    };
    let mut pairs =
        result.run.steps.iter().flat_map(|step| step.needs.iter().map(move |need| (need, &step.step)));
    let wrong = pairs.find(|(need, step)| token(need) >= token(step));
    wrong.map(|(need, step)| format!("{step} was granted before {need}, which it needs"))
}

/// Checks the target as a customer sees it.
fn check_target(stage: &Stage) -> anyhow::Result<Vec<String>> {
    let mut wrong = Vec::new();
    let mut must = |holds: bool, sentence: &str| {
        if !holds {
            wrong.push(sentence.to_owned());
        }
    };
    must(!shop::is_open(stage.from_port), "the old shop still answers");
    must(stage.customer_port()? == stage.to_port, "customers are not sent to the new shop");
    must(stage.lines("generations").len() == 1, "there is not exactly one generation: a split brain");
    must(stage.lines("credentials").len() == 1, "the credential was not rotated exactly once");
    let orders = stage.lines(&format!("{TO}/orders"));
    let kept = (1..=ORDERS).all(|number| orders.contains(&format!("order {number}")));
    must(kept, "an order that was acknowledged is missing");
    let answer = shop::order(stage.customer_port()?, "an order after the failover")?;
    must(answer == format!("accepted in {TO}"), "the new shop does not take orders");
    Ok(wrong)
}

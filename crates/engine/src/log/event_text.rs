//! Every event as one line for people.

use baton_plan::duration::format;

use crate::log::event::Event;
use crate::log::outcome::{Direction, Outcome, ProbeAnswer};
use crate::log::request::{Cause, Subject};
use crate::log::{Choice, Resolution};

impl Event {
    /// The event as one line for people. Some lines must not change: notifications store them in the state, and
    /// `run verify --file` compares those of decisions and troubles with older reports.
    pub fn text(&self) -> String {
        match self {
            Event::RunStarted { plan, version, operator } => {
                format!("{operator} started the run of {plan} version {version}")
            }
            Event::RunTakenOver { node, term } => {
                format!("coordinator {node} took the run over in term {term}")
            }
            Event::RunPaused { reason } => format!("the run is paused: {reason}"),
            Event::RunCorrected { operator, reason, changes } => {
                format!("{operator} corrected the run ({}){}", changes.join("; "), reason_suffix(reason))
            }
            Event::RunResumed { operator, reason } => {
                format!("{operator} resumed the run{}", reason_suffix(reason))
            }
            Event::RunCanceling { operator, reason } => {
                format!("{operator} cancels the run{}", reason_suffix(reason))
            }
            Event::RunFailing { reason } => format!("nothing new starts, because {reason}"),
            Event::RunEnded { status, reason } => {
                let reason = reason.as_deref().unwrap_or("");
                if reason.starts_with(status.word()) {
                    format!("the run has ended: {reason}")
                } else {
                    format!("the run has ended: {}{}", status.word(), reason_suffix(reason))
                }
            }
            Event::Evaluated { step, subject, value } => match subject {
                Subject::When => format!("the condition of {step} is {value}"),
                Subject::Gate => format!("the gate {step} is {value}"),
                Subject::Success(_) => format!("the `success` of {step} is {value}"),
            },
            Event::StepSkipped { step, reason } => format!("{step} is skipped: {reason}"),
            Event::WaitBegan { step, .. } => format!("{step} waits"),
            Event::StepGranted { step, attempt, token, agent, region, elsewhere, direction } => {
                let what = direction_prefix(*direction);
                let place = match elsewhere {
                    None => region.clone(),
                    Some(other) => format!("{other}, as {region} is isolated or lost"),
                };
                format!("{what}{step} is granted to {agent} in {place}: attempt {attempt}, token {token}")
            }
            Event::StepBegun { step, attempt, agent, direction, .. } => {
                format!("{agent} may act on {}{step}, attempt {attempt}", direction_prefix(*direction))
            }
            Event::AttemptEnded { step, attempt, outcome, exit_code, reason, direction } => {
                let of = direction_prefix(*direction);
                let code = exit_code.map(|code| format!(", exit code {code}")).unwrap_or_default();
                let reason = reason_suffix(reason.as_deref().unwrap_or(""));
                format!("attempt {attempt} of {of}{step} ended: {}{code}{reason}", outcome.word())
            }
            Event::AttemptWithdrawn { step, attempt, reason, direction } => {
                let of = direction_prefix(*direction);
                format!("attempt {attempt} of {of}{step} is withdrawn, it never started: {reason}")
            }
            Event::AttemptLapsed { step, attempt, agent, direction } => {
                let of = direction_prefix(*direction);
                format!("{agent} fell silent during attempt {attempt} of {of}{step}")
            }
            Event::AttemptReturned { step, attempt, agent, direction } => {
                let of = direction_prefix(*direction);
                format!("{agent} is back, and with it attempt {attempt} of {of}{step}")
            }
            Event::AttemptGone { step, attempt, agent, direction } => {
                let of = direction_prefix(*direction);
                format!(
                    "{agent} came back without its journal; attempt {attempt} of {of}{step} can no longer act"
                )
            }
            Event::StopAsked { step, attempt, agent, direction } => {
                format!("{agent} is told to stop attempt {attempt} of {}{step}", direction_prefix(*direction))
            }
            Event::ProbeAsked { step, agent, direction, .. } => {
                format!("{agent} asks whether {}{step} has happened", direction_prefix(*direction))
            }
            Event::ProbeAnswered { step, answer, reason, direction, .. } => {
                let answer = match answer {
                    ProbeAnswer::Happened => "it happened",
                    ProbeAnswer::DidNotHappen => "it did not happen",
                    ProbeAnswer::Unknown => "it cannot tell",
                };
                let of = direction_prefix(*direction);
                format!("the probe of {of}{step} says: {answer}{}", reason_suffix(reason))
            }
            Event::LateReport { step, attempt, agent, outcome, direction, .. } => {
                let of = direction_prefix(*direction);
                let ended = match outcome {
                    None => "never started",
                    Some(Outcome::Unknown) => "ended with an unknown result",
                    Some(outcome) => outcome.word(),
                };
                let alarm = if self.is_alarm() { "ALARM: " } else { "" };
                format!(
                    "{alarm}{agent} reports late that attempt {attempt} of {of}{step} {ended}; kept as evidence"
                )
            }
            Event::StepSucceeded { step, reason } => {
                format!("{step} succeeded{}", reason_suffix(reason.as_deref().unwrap_or("")))
            }
            Event::StepFailed { step, reason, optional } => {
                let optional = if *optional { "; it is optional, the run goes on" } else { "" };
                format!("{step} failed: {reason}{optional}")
            }
            Event::StepRetrying { step, after_ms, reason, direction, .. } => {
                let when = match after_ms {
                    0 => "at once".to_owned(),
                    after_ms => format!("in {}", format(*after_ms)),
                };
                format!("{}{step} will be attempted again {when}: {reason}", direction_prefix(*direction))
            }
            Event::StepInDoubt { step, reason, direction, .. } => {
                format!("{}{step} is in doubt: {reason}", direction_prefix(*direction))
            }
            Event::StepDecided { step, choice, operator, roles, reason, direction } => {
                let sentence = match choice {
                    Choice::Approve => "yes",
                    Choice::Decline => "no",
                    Choice::Finish => "it is done",
                    Choice::Override => "the gate is overridden",
                    Choice::Skip => "the run goes on without it",
                    Choice::Repeat { .. } => "it is repeated from the first step of its branch",
                    Choice::Ask => "its probe is asked again",
                    Choice::Retry | Choice::Resolve(Resolution::Retry) => "it is attempted again",
                    Choice::Resolve(Resolution::Succeeded) => "it happened",
                    Choice::Resolve(Resolution::Failed) => "it did not happen",
                };
                let roles = roles_suffix(roles);
                let of = direction_prefix(*direction);
                format!("{operator}{roles} decided on {of}{step}: {sentence}{}", reason_suffix(reason))
            }
            Event::StepCanceled { step } => format!("{step} is canceled"),
            Event::StepHeldUp { step, reason, direction } => {
                format!("{}{step} is held up: {reason}", direction_prefix(*direction))
            }
            Event::RunQueued { reason } => format!("the run has not begun: {reason}"),
            Event::LocksTaken { locks } if locks.is_empty() => "the run begins".into(),
            Event::LocksTaken { locks } => format!("the run holds {}", locks.join(", ")),
            Event::TimeOver { reason } => format!("timed out: {reason}"),
            Event::Escalated { step, operator, reason } => {
                let what = step.as_deref().unwrap_or("the run");
                format!("{operator} escalated {what} to ungraceful{}", reason_suffix(reason))
            }
            Event::RegionLost { region, operator, reason, answering } => {
                let answering = still_answering_suffix(answering);
                format!("{operator} declared region {region} lost{}{answering}", reason_suffix(reason))
            }
            Event::PeopleAsked { step, question } => format!("{step} asks: {question}"),
            Event::StepApproved { step, operator, roles, reason, given, needed } => {
                let roles = roles_suffix(roles);
                format!("{operator}{roles} approved {step}, {given} of {needed}{}", reason_suffix(reason))
            }
            Event::PatienceEnded { step, given: 0, .. } => format!("nobody decided on {step} in time"),
            Event::PatienceEnded { step, given, needed } => {
                format!("only {given} of {needed} approved {step} in time")
            }
            Event::StepFannedOut { step, items } => {
                format!("{step} is repeated for {} items: {}", items.len(), items.join(", "))
            }
            Event::ChildBegan { step, plan, version } => {
                format!("{step} carries out plan {plan} version {version}")
            }
            Event::UnwindingBegan { step, reason } => {
                let what = step.as_deref().unwrap_or("the run");
                format!("{what} is being undone: {reason}")
            }
            Event::RepetitionBegan { steps } => format!("these steps are done again: {}", steps.join(", ")),
            Event::BranchUnwinding { step } => format!("the branch of {step} is being undone"),
            Event::UndoBegan { step } => format!("{step} will be undone"),
            Event::StepUndone { step, reason } => {
                format!("{step} is undone{}", reason_suffix(reason.as_deref().unwrap_or("")))
            }
            Event::UndoFailed { step, reason } => format!("the undo of {step} failed: {reason}"),
            Event::RunStuck { step } => format!("the run is stuck: {step} needs an operator"),
            Event::RunUnstuck => "the run is not stuck any more".into(),
            Event::RegionRestored { region, operator, reason } => {
                format!("{operator} says that region {region} is back{}", reason_suffix(reason))
            }
            Event::CapacitySet { resource, capacity, operator, reason } => {
                let to = capacity.map_or("that of the plans".into(), |units| units.to_string());
                format!("{operator} set the capacity of {resource} to {to}{}", reason_suffix(reason))
            }
            Event::EpochBegan { epoch, cause, waits_for } => {
                let how = match cause {
                    Cause::Restored => "the cluster was restored from a backup",
                    Cause::Forced => "the cluster was rebuilt from the data of a minority",
                };
                let waits = match waits_for.as_slice() {
                    [] => String::new(),
                    names => format!("; these agents must report their journals first: {}", names.join(", ")),
                };
                format!("{how}: epoch {epoch} begins{waits}")
            }
            Event::EvidenceHeard { step, agent, token, held } => {
                let what = if *held { "holds an attempt at" } else { "has finished an attempt at" };
                format!("ALARM: {agent} {what} {step} that this cluster never granted, token {token}")
            }
            Event::AttemptAdopted { step, attempt, token, agent, held, direction } => {
                let end = if *held { "may still act" } else { "has ended, and its result is lost" };
                let of = direction_prefix(*direction);
                format!(
                    "{agent} ran {of}{step} after the backup, which counts as attempt {attempt}, token {token}: it {end}"
                )
            }
            Event::RegionSilent { region, observers } => {
                format!("region {region} is silent: it does not answer {}", observers.join(", "))
            }
            Event::RegionHeard { region } => format!("region {region} is heard again"),
            Event::RegionIsolated { region, run, step, answering } => {
                let answering = still_answering_suffix(answering);
                format!("region {region} is isolated: the probe of {step} in {run} confirms it{answering}")
            }
            Event::RegionReturned { region } => {
                format!("region {region} is no longer isolated: something there has answered")
            }
            Event::ServiceChanged { service, region, active } => {
                format!("{service} is {} in {region}", if *active { "active" } else { "inactive" })
            }
            Event::DataMoved { data, from, to, loss_ms, objective_ms } => {
                let loss = match *loss_ms {
                    None => "the loss is unknown".to_owned(),
                    Some(0) => "nothing was lost".to_owned(),
                    Some(ms) => format!("up to {} of writes were lost", format(ms)),
                };
                let missed = objective_ms.filter(|objective_ms| *loss_ms > Some(*objective_ms));
                let missed = missed.map(|ms| format!(", more than the objective of {}", format(ms)));
                let way =
                    if from == to { format!("stayed in {to}") } else { format!("moved from {from} to {to}") };
                format!("the home of {data} {way}; {loss}{}", missed.unwrap_or_default())
            }
            Event::ObjectiveMissed { objective_ms } => {
                format!("the recovery is not over within its objective of {}", format(*objective_ms))
            }
            Event::NoteAdded { author, text } => {
                format!("{author} noted: {}", Vec::from_iter(text.split_whitespace()).join(" "))
            }
            Event::StepReady { step, lasts_ms } => {
                format!("{step} is up, and keeps running for up to {}", format(*lasts_ms))
            }
            Event::FenceLapsed { step, region } => {
                format!(
                    "{region} may be active again, so {step} no longer holds, and the side is stopped again"
                )
            }
            Event::QuestionWithdrawn { step, reason } => {
                format!("{step} does not need an answer any more: {reason}")
            }
            Event::ObjectiveAtRisk { objective_ms, expected_ms } => {
                let expected = format(*expected_ms);
                let objective = format(*objective_ms);
                format!("the recovery will probably take {expected}, and its objective is {objective}")
            }
            Event::FinallyRefused { plan, reason } => {
                format!("ALARM: the steps of {plan} could not start: {reason}")
            }
            Event::FinallyBegan { run } => format!("the steps of `finally` run as {run}"),
            Event::AttemptLost { step, attempt, agent, direction } => {
                let of = direction_prefix(*direction);
                format!("{agent} is gone, and attempt {attempt} of {of}{step} can no longer act")
            }
        }
    }
}

fn direction_prefix(direction: Direction) -> &'static str {
    match direction {
        Direction::Do => "",
        Direction::Undo => "the undo of ",
    }
}

/// Names the agents that answer although their region should be off.
fn still_answering_suffix(answering: &[String]) -> String {
    if answering.is_empty() {
        String::new()
    } else {
        format!(
            "; {} in it still answers: its attempts count as lost if it falls silent within 5 minutes",
            answering.join(", ")
        )
    }
}

fn roles_suffix(roles: &[String]) -> String {
    if roles.is_empty() { String::new() } else { format!(" ({})", roles.join(", ")) }
}

/// A reason as the end of a sentence; nothing if it is empty.
pub(crate) fn reason_suffix(reason: &str) -> String {
    if reason.is_empty() { String::new() } else { format!(": {reason}") }
}

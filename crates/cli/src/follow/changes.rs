//! Describes the changes between two views of a run, one line each.

use std::collections::BTreeMap;

use baton_client::view::{Direction, RunStatus, RunView, StepStatus, StepView};
use baton_plan::duration::describe;
use owo_colors::OwoColorize;

use crate::render::{
    MAX_SIMILAR_STEPS, MAX_UNFOLDED_STEPS, StatusStyle, approval_progress, is_notable, printable,
    reason_suffix, remaining_effects, run_badge,
};

/// The changes from `known` to `next`; the whole state if nothing was known.
pub(crate) fn changes(known: Option<&RunView>, next: &RunView) -> Vec<String> {
    let mut lines = Vec::new();
    if known.is_none() {
        lines.push(format!("run {} of {}, version {}", next.run, printable(&next.plan), next.plan_version));
    }
    let takeovers = known.map_or(0, |known| known.takeovers);
    if next.takeovers > takeovers {
        lines.push(format!("{} (takeover {})", "a new leader took over the run".yellow(), next.takeovers));
    }
    let mut alike = BTreeMap::<_, usize>::new();
    for (place, step) in next.steps.iter().enumerate() {
        let before = known.and_then(|known| previous_step(known, place, &step.step));
        if summary(before) == summary(Some(step)) || before.is_none() && step.status() == StepStatus::Waiting
        {
            continue;
        }
        if next.steps.len() > MAX_UNFOLDED_STEPS && !is_notable(step) {
            let count = alike.entry((&step.parent, &step.status)).or_default();
            *count += 1;
            if *count > MAX_SIMILAR_STEPS {
                continue;
            }
        }
        lines.push(line(step));
    }
    for ((parent, status), count) in alike {
        if count > MAX_SIMILAR_STEPS {
            let of = parent.as_ref().map(|parent| format!(" of {}", printable(parent))).unwrap_or_default();
            let (glyph, colour) = StepStatus::from_name(status).glyph_and_colour();
            let word = format!("{glyph} {} more{of}", count - MAX_SIMILAR_STEPS);
            lines.push(format!("{} {status}", word.style(colour)));
        }
    }
    let status = known.map(|known| known.status.as_str());
    if status != Some(&next.status) && (known.is_some() || next.status() != RunStatus::Running) {
        let reason = reason_suffix(next.reason.as_deref());
        let (glyph, look) = run_badge(next);
        let word = format!("{glyph} {}", next.status);
        lines.push(format!("{}{reason}", word.style(look.bold())));
        let remains = remaining_effects(next).filter(|_| next.has_ended());
        lines.extend(remains.map(|remains| format!("still in place: {remains}")));
    } else if let Some(reason) = next.reason.as_ref().filter(|_| has_new_reason(known, next)) {
        lines.push(format!("{}", printable(reason).yellow()));
    }
    lines.into_iter().map(|line| format!("{} {line}", clock(next))).collect()
}

pub(super) fn lost_notice(why: &str) -> String {
    format!("lost the connection to the coordinator ({why}); looking for the next leader")
}

/// The run's elapsed time, as the prefix of each line.
pub(super) fn clock(run: &RunView) -> String {
    format!("[{:>11}]", describe(run.elapsed_ms)).dimmed().to_string()
}

/// Whether the run has a new reason for its status.
fn has_new_reason(known: Option<&RunView>, next: &RunView) -> bool {
    known.and_then(|known| known.reason.as_ref()) != next.reason.as_ref()
}

/// The previous state of the step. Steps keep their places, so the same place is tried first: searching for every step
/// would be slow in a run with thousands.
fn previous_step<'a>(known: &'a RunView, place: usize, name: &str) -> Option<&'a StepView> {
    known.steps.get(place).filter(|step| step.step == name).or_else(|| known.step(name))
}

/// A step gets a new line when one of these values changes.
fn summary(step: Option<&StepView>) -> Option<(&str, usize, Option<&str>, usize)> {
    step.map(|step| {
        let agent = step.last_attempt().and_then(|attempt| attempt.agent.as_deref());
        let agreed = step.approval.as_ref().map_or(0, |approval| approval.approved_by.len());
        (step.status.as_str(), step.attempts.len(), agent, agreed)
    })
}

fn line(step: &StepView) -> String {
    let word = format!("{} {}", step.status().glyph(), printable(&step.step));
    let mut line = format!("{} {}", word.style(step.status().colour()), step.status);
    let last = step.last_attempt();
    if let Some(agent) = last.and_then(|attempt| attempt.agent.as_deref()) {
        line += &format!(" on {}", printable(agent));
    }
    if let Some(attempt) = last.filter(|attempt| attempt.attempt > 1) {
        line += &format!(", attempt {}", attempt.attempt);
        line += if attempt.direction() == Direction::Undo { " (undo)" } else { "" };
    }
    if let Some(attempt) = last.filter(|_| step.has_ended()) {
        line += &format!(" after {}", describe(attempt.elapsed_ms));
    }
    let asked = step.approval.as_ref().filter(|_| step.status() == StepStatus::AwaitingApproval);
    if let Some(approval) = asked {
        let people = approval_progress(approval).map(|people| format!(" ({people})")).unwrap_or_default();
        return format!("{line}: {}{people}", printable(&approval.message));
    }
    let reason = step.reason.as_deref().or_else(|| last.and_then(|attempt| attempt.reason.as_deref()));
    line + &reason_suffix(reason)
}

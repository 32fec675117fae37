//! The readiness of services and plans: one row for each, followed by what was found and the commands that help.

use std::fmt::Write as _;

use baton_client::view::{DataLoss, PlanReadiness, ReadinessList, ReadinessProblem, ServiceReadiness};
use baton_plan::duration::describe;
use owo_colors::{OwoColorize, Style};

use super::{Cell, Table, printable};
use crate::output::Data;

const NOTHING: &str = "–";
/// How many findings of each plan are listed if there are several plans.
const MAX_LISTED: usize = 3;

impl Data for ReadinessList {
    fn table(&self) -> String {
        if self.plans.is_empty() && self.services.is_empty() {
            return "No plan has `objectives.rto` or `spec.ready`. `baton ready PLAN` checks any plan.\n"
                .into();
        }
        let recoveries = self.services.iter().map(|one| &one.recovery);
        let is_shown = |plan: &&PlanReadiness| {
            recoveries
                .clone()
                .any(|one| (&one.plan, &one.if_lost, one.ready) == (&plan.plan, &plan.if_lost, plan.ready))
        };
        let plans: Vec<_> = self.plans.iter().filter(|plan| !is_shown(plan)).collect();
        let mut of_services =
            Table::new(&["SERVICE", "IF LOST", "PLAN", "READY", "WOULD TAKE", "WOULD LOSE", "IN THE WAY"]);
        for one in &self.services {
            let [plan, region, ready, takes, losses, obstacle] = row(&one.recovery);
            let plan = if one.recovery.plan.is_empty() { Cell::from(NOTHING) } else { plan };
            let is_less = |ms: &u64| one.recovery.loss.iter().any(|of_host| of_host.ms > Some(*ms));
            let losses = one.server_loss_ms.filter(is_less).map_or(losses, |ms| {
                Cell::from(&format!(
                    "{} with the host, {} with only the server",
                    all_losses(&one.recovery),
                    amount(Some(ms))
                ))
            });
            of_services.row([Cell::from(&one.service), region, plan, ready, takes, losses, obstacle]);
        }
        let mut of_plans =
            Table::new(&["PLAN", "IF LOST", "READY", "WOULD TAKE", "WOULD LOSE", "IN THE WAY"]);
        plans.iter().for_each(|plan| of_plans.row(row(plan)));
        let mut details = Vec::new();
        let limit = if self.services.len() + plans.len() == 1 { usize::MAX } else { MAX_LISTED };
        let of_service = self.services.iter().map(|ServiceReadiness { service, recovery, .. }| {
            (if recovery.plan.is_empty() { service } else { &recovery.plan }, recovery)
        });
        for (subject, plan) in of_service.chain(plans.iter().map(|plan| (&plan.plan, *plan))) {
            let problems = plan.problems.iter().map(|problem| (problem, false));
            let findings: Vec<_> =
                problems.chain(plan.warnings.iter().map(|warning| (warning, true))).collect();
            let listed = findings.iter().take(limit);
            let mut text: String = listed
                .map(|(problem, is_warning)| finding(&format!("{subject}: "), problem, *is_warning))
                .collect();
            if let more @ 1.. = findings.len().saturating_sub(limit) {
                let _ = writeln!(text, "  and {more} more, which are shown if you name the plan");
            }
            if limit == usize::MAX {
                text += &coverage(subject, plan);
            }
            // The regions of a service often have the same findings.
            if details.last() != Some(&text) {
                details.push(text);
            }
        }
        details.extend(self.warnings.iter().map(|warning| finding("", warning, true)));
        let parts = [
            (!self.services.is_empty()).then(|| of_services.text()),
            (!plans.is_empty()).then(|| of_plans.text()),
            Some(details.concat()).filter(|details| !details.is_empty()),
        ];
        Vec::from_iter(parts.into_iter().flatten()).join("\n")
    }

    fn names(&self) -> Vec<String> {
        self.plans.iter().map(|plan| plan.plan.clone()).collect()
    }
}

pub(super) fn row(plan: &PlanReadiness) -> [Cell; 6] {
    let (deep, partial) = (plan.checked_in_depth.len(), plan.checked_in_part.len());
    let ready = match plan.ready {
        Some(true) => Cell::new("yes", Style::new().green()),
        Some(false) => Cell::new("no", Style::new().red().bold()),
        None => Cell::new("unknown", Style::new().yellow()),
    };
    let takes =
        plan.p50_ms.zip(plan.p90_ms).map(|(p50, p90)| format!("{} (p90 {})", describe(p50), describe(p90)));
    let losses = (!plan.loss.is_empty()).then(|| all_losses(plan));
    let waits = Vec::from_iter(plan.waits.iter().map(|wait| wait.step.as_deref().unwrap_or("the start")));
    let notes = [
        (!waits.is_empty()).then(|| format!("people at {}", listed(&waits))),
        (partial > 0).then(|| format!("{deep} of {} steps checked in depth", deep + partial)),
    ];
    let notes = Vec::from_iter(notes.into_iter().flatten());
    let notes =
        (plan.ready == Some(true) && !notes.is_empty()).then(|| format!("{NOTHING} ({})", notes.join("; ")));
    let obstacle = plan.problems.first().map(|first| match plan.problems.len() {
        1 => first.summary(),
        count => format!("{}, and {} more", first.summary(), count - 1),
    });
    let cell = |text: Option<String>| Cell::from(text.as_deref().unwrap_or(NOTHING));
    [
        Cell::from(&plan.plan),
        cell(plan.if_lost.clone()),
        ready,
        cell(takes),
        cell(losses),
        cell(obstacle.or(notes)),
    ]
}

/// The waits that the plan intends, and how far its steps were checked.
fn coverage(subject: &str, plan: &PlanReadiness) -> String {
    let mut text: String =
        plan.waits.iter().map(|wait| format!("waits: {subject}: {}\n", printable(&wait.summary()))).collect();
    for (how, steps) in [("depth", &plan.checked_in_depth), ("part", &plan.checked_in_part)] {
        if !steps.is_empty() {
            let _ = writeln!(text, "checked in {how}: {}", printable(&steps.join(", ")));
        }
    }
    text
}

fn listed(names: &[&str]) -> String {
    let more = names.len().saturating_sub(MAX_LISTED);
    let named = names[..names.len() - more].join(", ");
    if more > 0 { format!("{named} and {more} more") } else { named }
}

pub(super) fn finding(subject: &str, problem: &ReadinessProblem, is_warning: bool) -> String {
    let is_repetition = problem.agent.is_some() && problem.next.starts_with("baton ready ");
    let first = if is_repetition { "resolve that, and check again: " } else { "" };
    format!("{}  next: {first}{}\n", statement(subject, problem, is_warning), printable(&problem.next))
}

/// A finding without the command that continues.
pub(super) fn statement(subject: &str, problem: &ReadinessProblem, is_warning: bool) -> String {
    let label = if is_warning { "warning".yellow().to_string() } else { "problem".red().to_string() };
    format!("{label}: {subject}{}\n", printable(&problem.summary()))
}

fn all_losses(plan: &PlanReadiness) -> String {
    let of_copy = |one: &DataLoss| match plan.loss.iter().filter(|other| other.data == one.data).count() {
        1 => loss(one),
        _ => format!("{} in {}", loss(one), one.copy),
    };
    Vec::from_iter(plan.loss.iter().map(of_copy)).join(", ")
}

pub(super) fn loss(loss: &DataLoss) -> String {
    format!("{}: {}", loss.data, amount(loss.ms))
}

fn amount(ms: Option<u64>) -> String {
    match ms {
        None => "unknown".to_owned(),
        Some(0) => "nothing".to_owned(),
        Some(ms) => describe(ms),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checking_again_is_not_offered_as_the_remedy() {
        let (agent, next) = (Some("w1".to_owned()), "baton ready p".to_owned());
        let text = finding("", &ReadinessProblem { agent, next, ..Default::default() }, false);
        assert!(text.ends_with("next: resolve that, and check again: baton ready p\n"), "{text}");
    }

    #[test]
    fn losses_are_rounded_up() {
        let of = |ms| loss(&DataLoss { data: "orders".into(), copy: "west".into(), ms, objective_ms: None });
        let expected = ["orders: unknown", "orders: nothing", "orders: 1 ms", "orders: 1.5 s"];
        assert_eq!([None, Some(0), Some(1), Some(1401)].map(of), expected);
    }
}

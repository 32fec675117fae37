//! The readiness of plans: one row for each, followed by what was found and the commands that help.

use std::fmt::Write as _;

use baton_client::view::{DataLoss, PlanReadiness, ReadinessList, ReadinessProblem};
use owo_colors::{OwoColorize, Style};

use super::{Cell, Table, printable, span};
use crate::output::Data;

const NOTHING: &str = "–";
/// How many findings of each plan are listed if there are several plans.
const MAX_LISTED: usize = 3;

impl Data for ReadinessList {
    fn table(&self) -> String {
        if self.plans.is_empty() {
            return "No plan has `objectives.rto` or `spec.ready`. `baton ready PLAN` checks any plan.\n"
                .into();
        }
        let mut table = Table::new(&["PLAN", "IF LOST", "READY", "OVER IN", "WOULD LOSE", "IN THE WAY"]);
        self.plans.iter().for_each(|plan| table.row(row(plan)));
        let mut details = String::new();
        let limit = if self.plans.len() == 1 { usize::MAX } else { MAX_LISTED };
        for plan in &self.plans {
            let problems = plan.problems.iter().map(|problem| (problem, false));
            let findings: Vec<_> =
                problems.chain(plan.warnings.iter().map(|warning| (warning, true))).collect();
            for (problem, is_warning) in findings.iter().take(limit) {
                details += &finding(&format!("{}: ", plan.plan), problem, *is_warning);
            }
            if let more @ 1.. = findings.len().saturating_sub(limit) {
                let _ = writeln!(details, "  and {more} more, which are shown if you name the plan");
            }
        }
        details.extend(self.warnings.iter().map(|warning| finding("", warning, true)));
        table.text() + if details.is_empty() { "" } else { "\n" } + &details
    }

    fn names(&self) -> Vec<String> {
        self.plans.iter().map(|plan| plan.plan.clone()).collect()
    }
}

fn row(plan: &PlanReadiness) -> [Cell; 6] {
    let ready = match plan.ready {
        Some(true) => Cell::new("yes", Style::new().green()),
        Some(false) => Cell::new("no", Style::new().red().bold()),
        None => Cell::new("unknown", Style::new().yellow()),
    };
    let takes = plan.p50_ms.zip(plan.p90_ms).map(|(p50, p90)| format!("{} (p90 {})", clock(p50), clock(p90)));
    let losses = (!plan.loss.is_empty()).then(|| plan.loss.iter().map(loss).collect::<Vec<_>>().join(", "));
    let obstacle = plan.problems.first().map(|first| match plan.problems.len() {
        1 => first.summary(),
        count => format!("{}, and {} more", first.summary(), count - 1),
    });
    let cell = |text: Option<String>| Cell::from(text.as_deref().unwrap_or(NOTHING));
    [Cell::from(&plan.plan), cell(plan.if_lost.clone()), ready, cell(takes), cell(losses), cell(obstacle)]
}

fn finding(subject: &str, problem: &ReadinessProblem, is_warning: bool) -> String {
    let label = if is_warning { "warning".yellow().to_string() } else { "problem".red().to_string() };
    format!("{label}: {subject}{}\n  next: {}\n", printable(&problem.summary()), printable(&problem.next))
}

/// A duration as `1:10` or `2:01:10`, rounded up to seconds.
fn clock(ms: u64) -> String {
    match ms.div_ceil(1000) {
        seconds @ ..3600 => format!("{}:{:02}", seconds / 60, seconds % 60),
        seconds => format!("{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60),
    }
}

fn loss(loss: &DataLoss) -> String {
    let amount = match loss.ms {
        None => "unknown".to_owned(),
        Some(0) => "nothing".to_owned(),
        Some(ms @ ..60_000) => format!("{}.{} s", ms.div_ceil(100) / 10, ms.div_ceil(100) % 10),
        Some(ms) => span(ms),
    };
    format!("{}: {amount}", loss.data)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_and_losses_are_rounded_up() {
        assert_eq!([1, 70_000, 7_270_000].map(clock), ["0:01", "1:10", "2:01:10"]);
        let of = |ms| loss(&DataLoss { data: "orders".into(), copy: "west".into(), ms, objective_ms: None });
        let expected = ["orders: unknown", "orders: nothing", "orders: 0.1 s", "orders: 0.4 s"];
        assert_eq!([None, Some(0), Some(1), Some(400)].map(of), expected);
    }
}
